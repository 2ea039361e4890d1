/* native_field.c - fields of the native protocol, written and read by kind. */
#include "proto/native_field.h"

#include "base/ensure.h"
#include "proto/request.h"

#include <inttypes.h>

#define NATIVE_FIELDS_MAX   64u
#define NATIVE_NAMES_MAX    64u /* of a map, known or not */
#define NATIVE_CLIENT_BYTES sizeof(((struct write_id *)NULL)->client)

/* What a field is on the wire. */
static enum pack_kind native_wire(const struct native_field *f)
{
    static const uint8_t kinds[] = {
        [NATIVE_BIN] = PACK_BIN,         [NATIVE_TEXT] = PACK_STR,   [NATIVE_U32] = PACK_NUMBER,
        [NATIVE_U64] = PACK_NUMBER,      [NATIVE_I64] = PACK_SIGNED, [NATIVE_BOOL] = PACK_BOOL,
        [NATIVE_CONSISTENCY] = PACK_STR, [NATIVE_CLIENT] = PACK_BIN, [NATIVE_IF] = PACK_BOOL,
        [NATIVE_IF_THIS] = PACK_NUMBER,  [NATIVE_TTL] = PACK_NUMBER, [NATIVE_KEEP] = PACK_BOOL,
        [NATIVE_BOUND] = PACK_NUMBER,
    };
    return (enum pack_kind)kinds[f->kind];
}

static bool native_has_length(enum pack_kind kind)
{
    return kind == PACK_BIN || kind == PACK_STR;
}

/* ---- what a struct says ------------------------------------------------------------------------------- */

static bool native_is_zero(const uint8_t *p, size_t len)
{
    uint8_t any = 0;
    for (size_t i = 0; i < len; i++) {
        any |= p[i];
    }
    return any == 0;
}

/* What the field says, and whether that is worth saying. */
static bool native_say(const struct native_field *f, const void *base, struct pack_item *s)
{
    const void *p = (const char *)base + f->offset;
    switch (f->kind) {
    case NATIVE_BIN:
    case NATIVE_TEXT:
        s->bytes = *(const struct slice *)p;
        return s->bytes.len > 0;
    case NATIVE_U32:
        s->number = *(const uint32_t *)p;
        return s->number != 0;
    case NATIVE_U64:
    case NATIVE_I64:
        s->number = *(const uint64_t *)p;
        return s->number != 0;
    case NATIVE_BOOL:
        s->number = *(const bool *)p;
        return s->number != 0;
    case NATIVE_CONSISTENCY:
        s->bytes = slice_str(consistency_name(*(const enum consistency *)p));
        return *(const enum consistency *)p != READ_LINEARIZABLE;
    case NATIVE_CLIENT:
        s->bytes = slice_of(p, NATIVE_CLIENT_BYTES);
        return !native_is_zero(p, NATIVE_CLIENT_BYTES);
    case NATIVE_IF:
        s->number = true;
        return *(const enum condition *)p == f->max;
    case NATIVE_IF_THIS:
        s->number = ((const struct request *)base)->condition_number;
        return *(const enum condition *)p == f->max;
    case NATIVE_TTL:
        s->number = *(const uint64_t *)p;
        return s->number != TTL_NONE && s->number != TTL_KEEP;
    case NATIVE_KEEP:
        s->number = true;
        return *(const uint64_t *)p == TTL_KEEP;
    case NATIVE_BOUND:
        s->number = ((const struct reply *)base)->stale_ms;
        return *(const bool *)p;
    }
    return false;
}

/* ---- what a struct hears ------------------------------------------------------------------------------ */

/* One that is false says nothing; two that say something contradict each other. */
static bool native_hear_condition(const struct native_field *f, const struct pack_item *s,
                                  struct request *req)
{
    bool holds = f->kind == NATIVE_IF_THIS || s->number != 0;
    if (holds && req->condition != CONDITION_NONE) {
        return false;
    }
    if (f->kind == NATIVE_IF_THIS) {
        req->condition_number = s->number;
    }
    req->condition = holds ? (enum condition)f->max : req->condition;
    return true;
}

/* 0 says nothing, and a time beside keep_ttl contradicts it. */
static bool native_hear_ttl(const struct native_field *f, const struct pack_item *s, uint64_t *ttl_ms)
{
    if (*ttl_ms == TTL_KEEP) {
        return s->number == 0;
    }
    *ttl_ms = s->number;
    return s->number >= f->min && s->number <= f->max;
}

static bool native_hear_keep(const struct pack_item *s, uint64_t *ttl_ms)
{
    if (s->number != 0 && *ttl_ms != TTL_NONE) {
        return false;
    }
    *ttl_ms = s->number != 0 ? TTL_KEEP : *ttl_ms;
    return true;
}

/* Take over what was said; false: it is out of range. Of bytes and text the length is not checked here. */
static bool native_hear(const struct native_field *f, const struct pack_item *s, void *base)
{
    void *p = (char *)base + f->offset;
    bool in_range = s->number >= f->min && s->number <= f->max;
    switch (f->kind) {
    case NATIVE_BIN:
    case NATIVE_TEXT:
        *(struct slice *)p = s->bytes;
        return true;
    case NATIVE_U32:
        *(uint32_t *)p = (uint32_t)s->number;
        return in_range;
    case NATIVE_U64:
        *(uint64_t *)p = s->number;
        return in_range;
    case NATIVE_TTL:
        return native_hear_ttl(f, s, p);
    case NATIVE_I64:
        *(uint64_t *)p = s->number;
        return true;
    case NATIVE_BOOL:
        *(bool *)p = s->number != 0;
        return true;
    case NATIVE_CONSISTENCY:
        return consistency_parse(s->bytes, p);
    case NATIVE_CLIENT:
        if (s->bytes.len == NATIVE_CLIENT_BYTES) {
            memcpy(p, s->bytes.data, NATIVE_CLIENT_BYTES);
        }
        return s->bytes.len == NATIVE_CLIENT_BYTES;
    case NATIVE_IF:
    case NATIVE_IF_THIS:
        return native_hear_condition(f, s, base);
    case NATIVE_KEEP:
        return native_hear_keep(s, p);
    case NATIVE_BOUND:
        *(bool *)p = true;
        ((struct reply *)base)->stale_ms = s->number;
        return true;
    }
    return false;
}

/* ---- refusing ----------------------------------------------------------------------------------------- */

/* What a right value of the field is. */
static void native_put_allowed(const struct native_field *f, struct buf *why)
{
    switch (f->kind) {
    case NATIVE_BIN:
    case NATIVE_TEXT:
        buf_printf(why, "%" PRIu64 " to %" PRIu64 " bytes", f->min, f->max);
        return;
    case NATIVE_U32:
    case NATIVE_U64:
    case NATIVE_TTL:
        if (f->min > 0) {
            buf_printf(why, "a whole number from %" PRIu64 " to %" PRIu64, f->min, f->max);
            return;
        }
        buf_printf(why, "a whole number up to %" PRIu64, f->max);
        return;
    case NATIVE_I64:
        buf_printf(why, "a whole number from %" PRId64 " to %" PRId64, INT64_MIN, INT64_MAX);
        return;
    case NATIVE_BOOL:
        buf_put_text(why, "true or false");
        return;
    case NATIVE_IF:
        buf_put_text(why, "true or false, and the only condition");
        return;
    case NATIVE_IF_THIS:
        buf_put_text(why, "a whole number, and the only condition");
        return;
    case NATIVE_KEEP:
        buf_put_text(why, "true or false, and not beside a ttl_ms");
        return;
    case NATIVE_CONSISTENCY:
        buf_put_text(why, "linearizable, stale or session");
        return;
    case NATIVE_CLIENT:
        buf_printf(why, "%zu bytes", NATIVE_CLIENT_BYTES);
        return;
    case NATIVE_BOUND:
        buf_put_text(why, "a whole number");
        return;
    }
}

/* Say what is wrong with a field and what would be right. */
static dkv_err native_refuse(dkv_err err, const struct native_field *f, const char *wrong, struct buf *why)
{
    if (why != NULL) {
        buf_printf(why, "%.*s %s: it must be ", (int)f->name.len, (const char *)f->name.data, wrong);
        native_put_allowed(f, why);
    }
    return err;
}

/* s: NULL if it was of another type. */
static dkv_err native_take(const struct native_field *f, const struct pack_item *s, void *base,
                           struct buf *why)
{
    if (s == NULL || !native_hear(f, s, base)) {
        return native_refuse(DKV_BAD_REQUEST, f, "is of the wrong type or out of range", why);
    }
    if (f->kind != NATIVE_BIN && f->kind != NATIVE_TEXT) {
        return DKV_OK;
    }
    if (s->bytes.len < f->min) {
        return native_refuse(DKV_BAD_REQUEST, f, "is too short", why);
    }
    return s->bytes.len <= f->max ? DKV_OK : native_refuse(DKV_TOO_LARGE, f, "is too long", why);
}

/* ---- fields that are sent ----------------------------------------------------------------------------- */

static void native_put_value(enum pack_kind kind, const struct pack_item *s, struct buf *out)
{
    if (kind == PACK_BIN) {
        pack_put_bin(out, s->bytes);
    } else if (kind == PACK_STR) {
        pack_put_text(out, s->bytes);
    } else if (kind == PACK_BOOL) {
        pack_put_bool(out, s->number != 0);
    } else if (kind == PACK_SIGNED) {
        pack_put_i64(out, (int64_t)s->number);
    } else {
        pack_put_u64(out, s->number);
    }
}

static void native_put_plain(enum pack_kind kind, const struct pack_item *s, struct buf *out)
{
    if (native_has_length(kind)) {
        buf_put_blob(out, s->bytes);
    } else {
        buf_put_u64(out, s->number);
    }
}

/* Those that have something to say, and required ones: with their names, for clients, or without, for nodes.
 * Returns a bit for the row of each. */
static uint64_t native_put_each(const struct native_table *table, const void *base, bool named,
                                struct buf *out)
{
    uint64_t rows = 0;
    uint64_t row = 1;
    struct pack_item s = {0};
    ensure(table->end - table->fields <= NATIVE_FIELDS_MAX);
    for (const struct native_field *f = table->fields, *end = table->end; f < end; f++, row <<= 1) {
        if ((f->ops & table->ops) == 0 || (!native_say(f, base, &s) && !f->required)) {
            continue;
        }
        rows |= row;
        if (named) {
            pack_put_text(out, f->name);
            native_put_value(native_wire(f), &s, out);
        } else {
            native_put_plain(native_wire(f), &s, out);
        }
    }
    return rows;
}

void native_put_fields(const struct native_table *table, const void *base, struct buf *out)
{
    size_t head = pack_begin_map(out);
    pack_end_map(out, head, (uint32_t)__builtin_popcountll(native_put_each(table, base, true, out)));
}

void native_put_rows(const struct native_table *table, const void *base, struct buf *out)
{
    size_t head = out->len;
    buf_put_u64(out, 0);
    uint64_t rows = native_put_each(table, base, false, out);
    if (buf_ok(out)) {
        le_put(out->data + head, rows, 8);
    }
}

/* ---- fields that came --------------------------------------------------------------------------------- */

static bool native_is_right(enum pack_kind kind, const struct pack_item *item)
{
    if (native_has_length(kind)) {
        return native_has_length(item->kind);
    }
    return item->kind == kind ||
           (kind == PACK_SIGNED && item->kind == PACK_NUMBER && item->number <= INT64_MAX);
}

/* The field of that name; NULL: nobody knows it. Looking begins at f: fields sent in the order of the table,
 * as native_put_fields() sends them, are found in one pass. */
static const struct native_field *native_find(const struct native_table *table, struct slice name,
                                              const struct native_field *f)
{
    const struct native_field *first = f == table->end ? table->fields : f;
    f = first;
    do {
        if (slice_eq(f->name, name) && (f->ops & table->ops) != 0 && name.len > 0) {
            return f;
        }
        f = f + 1 == table->end ? table->fields : f + 1;
    } while (f != first);
    return NULL;
}

static dkv_err native_refuse_map(struct buf *why)
{
    if (why != NULL) {
        buf_printf(why, "the params are no map of at most %u different text keys", NATIVE_NAMES_MAX);
    }
    return DKV_BAD_REQUEST;
}

/* The first required field that is not among those seen. */
static dkv_err native_check_missing(const struct native_table *table, uint64_t seen, struct buf *why)
{
    for (const struct native_field *f = table->fields; f < table->end; f++) {
        if (f->required && (f->ops & table->ops) != 0 && (seen >> (f - table->fields) & 1) == 0) {
            return native_refuse(DKV_BAD_REQUEST, f, "is missing", why);
        }
    }
    return DKV_OK;
}

/* A map that is being taken. */
struct native_taking {
    const struct native_table *table;
    void *base;
    struct buf *why;
    uint64_t seen;                   /* a bit for each field */
    const struct native_field *next; /* behind the field seen last */
};

/* A name and its value. */
static dkv_err native_take_pair(struct native_taking *t, struct slice *in)
{
    struct pack_item item;
    if (!pack_next(in, &item)) {
        return DKV_MALFORMED;
    }
    const struct native_field *f = item.kind == PACK_STR ? native_find(t->table, item.bytes, t->next) : NULL;
    uint64_t row = f == NULL ? 0 : UINT64_C(1) << (f - t->table->fields);
    if (item.kind != PACK_STR || (t->seen & row) != 0) {
        return native_refuse_map(t->why);
    }
    if (f == NULL) {
        return pack_pass(in) ? DKV_OK : DKV_MALFORMED;
    }
    t->next = f + 1;
    t->seen |= row;
    if (!pack_next(in, &item)) {
        return DKV_MALFORMED;
    }
    return native_take(f, native_is_right(native_wire(f), &item) ? &item : NULL, t->base, t->why);
}

dkv_err native_take_fields(const struct native_table *table, struct slice *in, void *base, struct buf *why)
{
    struct pack_item map;
    struct native_taking taking = {.table = table, .base = base, .why = why, .next = table->fields};
    ensure(table->end - table->fields <= NATIVE_FIELDS_MAX);
    if (!pack_next(in, &map)) {
        return DKV_MALFORMED;
    }
    if (map.kind != PACK_MAP || map.number > NATIVE_NAMES_MAX) {
        return native_refuse_map(why);
    }
    dkv_err err = DKV_OK;
    for (uint64_t i = 0; i < map.number && err == DKV_OK; i++) {
        err = native_take_pair(&taking, in);
    }
    return err == DKV_OK ? native_check_missing(table, taking.seen, why) : err;
}

/* ---- as rows, for nodes ------------------------------------------------------------------------------- */

dkv_err native_take_rows(const struct native_table *table, struct reader *in, void *base)
{
    const uint64_t rows = reader_u64(in);
    const int count = (int)(table->end - table->fields);
    for (uint64_t left = rows; left != 0; left &= left - 1) {
        int row = __builtin_ctzll(left);
        if (row >= count) {
            (void)reader_bytes(in, in->in.len); /* all that is left belongs to new rows */
            break;
        }
        const struct native_field *f = &table->fields[row];
        struct pack_item s = {0};
        if (native_has_length(native_wire(f))) {
            s.bytes = reader_blob(in, UINT32_MAX);
        } else {
            s.number = reader_u64(in);
        }
        bool is_known = (f->ops & table->ops) != 0;
        dkv_err err = is_known && reader_ok(in) ? native_take(f, &s, base, NULL) : DKV_MALFORMED;
        if (err != DKV_OK) {
            return err;
        }
    }
    return reader_done(in) ? native_check_missing(table, rows, NULL) : DKV_MALFORMED;
}
