/* web_head.h - the head of a request as libmicrohttpd has parsed it, and whether it was one. */
#ifndef DKV_NET_WEB_HEAD_H
#define DKV_NET_WEB_HEAD_H

#include "base/err.h"
#include "base/web.h"

struct MHD_Connection;

/* Does the library, given MHD_OPTION_STRICT_FOR_CLIENT, refuse every head that is not sound? Asked of the
 * one that runs, which may be newer than the one dkv was built with. */
bool web_library_is_strict(void);

/* What the library hands over of the first line: pointers into the head, where it has it. */
struct web_line {
    const char *method;
    const char *target;
    size_t target_bytes;
    const char *version;
};

/* Everything but the target, which the library has taken apart by now. The fields, to be freed by the caller,
 * and what they say live as long as the request. DKV_NO_MEMORY. */
dkv_err web_head_read(struct MHD_Connection *inner, const struct web_line *line,
                      struct web_head *out) MUST_CHECK;

#endif
