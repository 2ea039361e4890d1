/* scan_cursor.c - see scan_cursor.h. */
#include "proto/scan_cursor.h"

#include "base/crc32c.h"
#include "base/limits.h"
#include "base/text.h"
#include "proto/token.h"

#include <inttypes.h>

void scan_cursor_format(struct slice prefix, bool reverse, struct slice place, struct buf *text)
{
    uint32_t sum = crc32c_more(crc32c_more(crc32c(prefix), slice_str(reverse ? "<" : ">")), place);
    token_format(place, text);
    buf_printf(text, ".%08" PRIx32, sum);
}

dkv_err scan_cursor_parse(struct slice prefix, bool reverse, struct slice text, struct buf *place)
{
    struct slice rest = text;
    struct slice digits;
    if (!slice_cut(&rest, '.', &digits) || token_parse(digits, place) != DKV_OK ||
        place->len > KEY_BYTES_MAX) {
        return DKV_MALFORMED;
    }
    struct buf again = {0};
    scan_cursor_format(prefix, reverse, buf_slice(place), &again);
    dkv_err err = slice_eq(buf_slice(&again), text) ? DKV_OK : DKV_MALFORMED;
    err = buf_ok(place) && buf_ok(&again) ? err : DKV_NO_MEMORY;
    buf_fini(&again);
    return err;
}
