/* web_head.c - see web_head.h.
 *
 * libmicrohttpd 0.9.75 takes more for a head than HTTP/1.1 allows (RFC 9112): lines that end in a bare LF,
 * fields that go on in the next line, bytes behind a NUL, which it does not show, and a line that begins with
 * a NUL as the end of the head. A proxy in front may read each of these otherwise, and then one client's
 * bytes become another's request. None of them can be switched off, but all leave a trace: the library keeps
 * the head as one piece of memory and shows where in it each name and value is. In a sound head nothing lies
 * between a value and the next name but CR and LF. So the places are added up; nothing is read through them.
 *
 * From 1.0 on it leaves no such trace, for it joins the lines of a field where they lie. But it can be told
 * to refuse all of these itself. */
#include "net/web_head.h"

#include "base/mem.h"

#include <microhttpd.h>

#define WEB_LINE_END 2u /* CR LF */

bool web_library_is_strict(void)
{
    return MHD_get_version()[0] != '0';
}

struct web_walk {
    struct web_head *head;
    struct web_field *fields;
    uint32_t room;
    uintptr_t at; /* where the next name has to begin */
};

/* NOLINTNEXTLINE(readability-function-size): the library chose the parameters */
static enum MHD_Result web_on_field(void *cls, enum MHD_ValueKind kind, const char *name, size_t name_bytes,
                                    const char *value, size_t value_bytes)
{
    struct web_walk *w = cls;
    struct web_head *head = w->head;
    (void)kind;
    if (head->field_count == w->room) {
        return MHD_NO; /* cannot be: they were counted */
    }
    w->fields[head->field_count++] =
        (struct web_field){slice_of(name, name_bytes), slice_of(value, value_bytes)};
    head->sound = head->sound && (uintptr_t)name == w->at && (uintptr_t)value > (uintptr_t)name + name_bytes;
    w->at = (uintptr_t)value + value_bytes + WEB_LINE_END;
    return MHD_YES;
}

static size_t web_head_bytes(struct MHD_Connection *inner)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(inner, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);
    return info == NULL ? 0 : info->header_size;
}

dkv_err web_head_read(struct MHD_Connection *inner, const struct web_line *line, struct web_head *out)
{
    int n = MHD_get_connection_values_n(inner, MHD_HEADER_KIND, NULL, NULL);
    struct web_walk w = {.head = out, .room = n < 0 ? 0 : (uint32_t)n};
    w.fields = mem_alloc(w.room * sizeof *w.fields);
    if (w.fields == NULL) {
        return DKV_NO_MEMORY;
    }
    out->method = slice_str(line->method);
    out->fields = w.fields;
    out->field_count = 0;
    out->bytes = web_head_bytes(inner);
    out->is_1_0 = strcmp(line->version, "HTTP/1.0") == 0;
    /* One blank on either side of the target. */
    out->sound = (uintptr_t)line->target == (uintptr_t)line->method + out->method.len + 1 &&
                 (uintptr_t)line->version == (uintptr_t)line->target + line->target_bytes + 1;
    w.at = (uintptr_t)line->version + strlen(line->version) + WEB_LINE_END;
    MHD_get_connection_values_n(inner, MHD_HEADER_KIND, web_on_field, &w);
    out->sound = out->sound && w.at + WEB_LINE_END == (uintptr_t)line->method + out->bytes;
    out->sound = out->sound || web_library_is_strict();
    return DKV_OK;
}
