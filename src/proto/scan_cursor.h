/* scan_cursor.h - where a scan goes on, as text for people and URLs.
 *
 * Any bytes are a place among keys, so the text carries a checksum, also of prefix and direction: a word like
 * "null", or the cursor of another scan, would else give an empty page that passes for the last one. */
#ifndef DKV_PROTO_SCAN_CURSOR_H
#define DKV_PROTO_SCAN_CURSOR_H

#include "base/buf.h"
#include "base/err.h"

/* Append the text for place, the "next" of a page. Check buf_ok(). */
void scan_cursor_format(struct slice prefix, bool reverse, struct slice place, struct buf *text);

/* Back, into an empty buffer. DKV_MALFORMED: it is none of such a scan. DKV_NO_MEMORY. */
dkv_err scan_cursor_parse(struct slice prefix, bool reverse, struct slice text, struct buf *place) MUST_CHECK;

#endif
