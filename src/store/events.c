/* events.c - the ring as a tree of pages, in the order of the places that they begin with.
 *
 * Key: the place of the page's first event, [8 index][4 ordinal], both big-endian. Value: [8 index][4
 * ordinal] of the event before that one, then the page's events, each [8 index][4 ordinal][1 kind][8
 * version][2 key length][4 value length][key][value]. What went from the front is thus told by the first page
 * that is still there. The record of place (0, 0) is there since the ring began: [8 index up to which it
 * knows nothing].
 *
 * An event is written behind the others of the newest page, where it lies, so that most cost no allocation
 * and no search. A page that a view sees, or that was made without room, is copied first. Where one page ends
 * and the next begins depends on the events alone: all replicas have the same ones. */
#include "store/events.h"

#include "base/le.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/reader.h"
#include "store/order.h"

#define EVENTS_PLACE_BYTES 12u
#define EVENTS_FIXED_BYTES 27u   /* of an event, before its key */
#define EVENTS_PAGE_BYTES  4096u /* of a page's value; one event that is larger has a page of its own */

struct events_place {
    uint64_t index;
    uint32_t ordinal;
};

struct events {
    struct tree *tree;
    uint64_t bytes_max; /* of the tree */
    bool begun;
    uint64_t began_behind;     /* knows nothing of entries up to here */
    struct events_place last;  /* of the newest event */
    const struct record *page; /* the newest; NULL: there is none */
    size_t room;               /* bytes for more events behind those it has */
};

uint64_t events_bytes_max(uint32_t shards)
{
    uint64_t share = EVENTS_BYTES_ALL / shards;
    return share > EVENTS_BYTES_MAX ? EVENTS_BYTES_MAX : share < EVENTS_BYTES_MIN ? EVENTS_BYTES_MIN : share;
}

struct events *events_new(uint32_t shards)
{
    struct events *e = mem_zalloc(1, sizeof *e);
    if (e == NULL) {
        return NULL;
    }
    e->bytes_max = events_bytes_max(shards);
    e->tree = tree_new();
    if (e->tree == NULL) {
        events_free(e);
        return NULL;
    }
    return e;
}

void events_free(struct events *e)
{
    if (e != NULL) {
        tree_free(e->tree);
        mem_free(e);
    }
}

struct tree *events_tree(struct events *e)
{
    return e->tree;
}

bool events_sweep(struct events *e, struct sweep *sweep)
{
    bool has_more = tree_sweep(e->tree, sweep);
    if (e->page != NULL) {
        struct tree_cursor end;
        tree_seek_end(e->tree, &end);
        const struct record *page = tree_prev(&end);
        e->room = page == e->page ? e->room : 0;
        e->page = page;
    }
    return has_more;
}

/* A page has its full size from the third on, however little is in it. */
uint64_t events_memory(const struct events *e)
{
    uint64_t written = tree_bytes(e->tree);
    uint64_t pages = tree_keys(e->tree) * EVENTS_PAGE_BYTES;
    bool is_small = tree_keys(e->tree) <= 3 || pages <= written;
    return tree_memory(e->tree) + (is_small ? 0 : pages - written);
}

static struct slice events_key(struct events_place place, uint8_t key[EVENTS_PLACE_BYTES])
{
    order_put_u64(key, place.index);
    order_put_u32(key + 8, place.ordinal);
    return slice_of(key, EVENTS_PLACE_BYTES);
}

static struct events_place events_place(const struct record *r)
{
    return (struct events_place){order_u64(r->bytes), order_u32(r->bytes + 8)};
}

static bool events_is_before(struct events_place a, struct events_place b)
{
    return a.index < b.index || (a.index == b.index && a.ordinal < b.ordinal);
}

static bool events_is_same(struct events_place a, struct events_place b)
{
    return a.index == b.index && a.ordinal == b.ordinal;
}

static struct events_place events_read_place(struct reader *in)
{
    uint64_t index = reader_u64(in);
    return (struct events_place){index, reader_u32(in)};
}

/* ---- writing ------------------------------------------------------------------------------------------ */

/* Put a record of that place, with room for more bytes of value. NULL: no memory. */
static const struct record *events_put(struct events *e, struct events_place place, struct slice value,
                                       size_t room)
{
    uint8_t key[EVENTS_PLACE_BYTES];
    struct record *r = record_new_with_room(events_key(place, key), value, room);
    if (r == NULL) {
        return NULL;
    }
    r->id = place.index;
    r->version = 1;
    return tree_put(e->tree, r) == DKV_OK ? r : NULL;
}

dkv_err events_begin(struct events *e, uint64_t index)
{
    uint8_t value[8];
    ensure(!e->begun);
    le_put(value, index, sizeof value);
    if (events_put(e, (struct events_place){0}, slice_of(value, sizeof value), 0) == NULL) {
        return DKV_NO_MEMORY;
    }
    e->begun = true;
    e->began_behind = index;
    return DKV_OK;
}

bool events_begun(const struct events *e)
{
    return e->begun;
}

/* The newest page is to be one with room for an event of that size: a copy of it, or a new one. The first two
 * grow with what is in them, as most shards of a quiet cluster never have more. */
static dkv_err events_make_room(struct events *e, struct events_place place, size_t bytes)
{
    uint8_t before[EVENTS_PLACE_BYTES];
    le_put(le_put(before, e->last.index, 8), e->last.ordinal, 4);
    struct slice value = slice_of(before, sizeof before);
    if (e->page != NULL && e->page->value_len + bytes <= EVENTS_PAGE_BYTES) {
        place = events_place(e->page);
        value = record_value(e->page);
    }
    size_t len = value.len + bytes;
    size_t whole = tree_keys(e->tree) > 2 || 2 * len > EVENTS_PAGE_BYTES ? EVENTS_PAGE_BYTES : 2 * len;
    size_t room = (whole > len ? whole : len) - value.len;
    const struct record *page = events_put(e, place, value, room);
    if (page == NULL) {
        return DKV_NO_MEMORY;
    }
    e->page = page;
    e->room = room;
    return DKV_OK;
}

static void events_write(uint8_t *at, const struct event *event)
{
    at = le_put(at, event->index, 8);
    at = le_put(at, event->ordinal, 4);
    at = le_put(at, event->kind, 1);
    at = le_put(at, event->version, 8);
    at = le_put(at, event->key.len, 2);
    at = le_put(at, event->value.len, 4);
    memcpy(at, event->key.data, event->key.len);
    if (event->value.len > 0) {
        memcpy(at + event->key.len, event->value.data, event->value.len);
    }
}

/* The first page, in front of which at then stands; NULL: there is none. */
static const struct record *events_first(const struct events *e, struct tree_cursor *at)
{
    tree_seek_begin(e->tree, at);
    (void)tree_next(at); /* what the ring begins with */
    return tree_peek(at);
}

/* The ring has too much, and its first page has nothing of that entry: at then stands in front of it. */
static bool events_is_over(const struct events *e, uint64_t index, struct tree_cursor *at)
{
    if (tree_bytes(e->tree) <= e->bytes_max) {
        return false;
    }
    (void)events_first(e, at);
    struct tree_cursor behind = *at;
    (void)tree_next(&behind);
    const struct record *second = tree_next(&behind);
    if (second == NULL) {
        return false;
    }
    struct reader in = reader_of(record_value(second));
    return events_read_place(&in).index < index; /* of the last event in front of it */
}

dkv_err events_add(struct events *e, const struct event *event)
{
    struct events_place place = {event->index, event->ordinal};
    size_t bytes = EVENTS_FIXED_BYTES + event->key.len + event->value.len;
    ensure(e->begun);
    ensure(events_is_before(e->last, place));
    uint8_t *at = bytes <= e->room ? tree_extend(e->tree, e->page, bytes) : NULL;
    if (at == NULL) {
        if (events_make_room(e, place, bytes) != DKV_OK) {
            return DKV_NO_MEMORY;
        }
        at = tree_extend(e->tree, e->page, bytes);
        ensure(at != NULL); /* no view can see it yet */
    }
    events_write(at, event);
    e->room -= bytes;
    e->last = place;
    dkv_err err = DKV_OK;
    struct tree_cursor first;
    while (err == DKV_OK && events_is_over(e, event->index, &first)) {
        err = tree_del_at(e->tree, &first);
    }
    return err;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

/* The next event of a page. False: that is none. */
static bool events_read(struct reader *in, struct event *out)
{
    struct events_place place = events_read_place(in);
    uint8_t kind = reader_u8(in);
    *out = (struct event){.kind = (enum event_kind)kind, .index = place.index, .ordinal = place.ordinal};
    out->version = reader_u64(in);
    size_t key_len = reader_u16(in);
    size_t value_len = reader_u32(in);
    out->key = reader_bytes(in, key_len);
    out->value = reader_bytes(in, value_len);
    return reader_ok(in) && kind >= EVENT_PUT && kind <= EVENT_EXPIRE && key_len > 0 &&
           key_len <= KEY_BYTES_MAX && value_len <= (kind == EVENT_PUT ? VALUE_BYTES_MAX : 0) &&
           out->version > 0;
}

/* The place of the newest event that went; (0, 0): none did. */
static struct events_place events_gone_place(const struct events *e)
{
    struct tree_cursor at;
    const struct record *r = events_first(e, &at);
    if (r == NULL) {
        return (struct events_place){0};
    }
    struct reader in = reader_of(record_value(r));
    return events_read_place(&in);
}

/* False: visit had enough. */
static bool events_visit(const struct record *page, struct events_place from, event_visit_fn visit, void *ctx)
{
    struct reader in = reader_of(record_value(page));
    (void)events_read_place(&in);
    while (in.in.len > 0) {
        struct event event;
        bool sound = events_read(&in, &event);
        ensure(sound);
        struct events_place place = {event.index, event.ordinal};
        if (!events_is_before(place, from) && !visit(ctx, &event)) {
            return false;
        }
    }
    return true;
}

bool events_each(const struct events *e, uint64_t index, uint32_t ordinal, event_visit_fn visit, void *ctx)
{
    struct events_place from = {index, index == 0 ? 1 : ordinal}; /* what the ring begins with is at (0, 0) */
    struct events_place gone = events_gone_place(e);
    bool known = e->begun && (index > e->began_behind || e->began_behind == 0);
    if (!known || (gone.index > 0 && !events_is_before(gone, from))) {
        return false;
    }
    uint8_t key[EVENTS_PLACE_BYTES];
    struct tree_cursor at;
    tree_seek(e->tree, events_key(from, key), &at);
    (void)tree_prev(&at); /* a page that begins before that place may reach beyond it */
    for (const struct record *r = tree_next(&at); r != NULL; r = tree_next(&at)) {
        bool is_page = events_place(r).index > 0;
        if (is_page && !events_visit(r, from, visit, ctx)) {
            break;
        }
    }
    return true;
}

uint64_t events_gone(const struct events *e)
{
    struct events_place gone = events_gone_place(e);
    return gone.index > e->began_behind ? gone.index : e->began_behind;
}

/* ---- from a snapshot ---------------------------------------------------------------------------------- */

/* The record of place (0, 0). */
static dkv_err events_load_begin(struct events *e, const struct record *r, uint64_t index)
{
    struct reader in = reader_of(record_value(r));
    e->began_behind = reader_u64(&in);
    e->begun = reader_done(&in);
    return e->begun && r->id == 0 && e->began_behind <= index ? DKV_OK : DKV_MALFORMED;
}

static dkv_err events_load_page(struct events *e, const struct record *r, uint64_t index)
{
    struct reader in = reader_of(record_value(r));
    struct events_place before = events_read_place(&in);
    struct events_place next = events_place(r); /* of its first event, and then at least that */
    if (!e->begun || r->id != next.index || next.index <= e->began_behind || in.in.len == 0 ||
        !events_is_before(before, next) || (e->page != NULL && !events_is_same(before, e->last))) {
        return DKV_MALFORMED;
    }
    for (unsigned n = 0; in.in.len > 0; n++) {
        struct event event;
        bool sound = events_read(&in, &event);
        struct events_place place = {event.index, event.ordinal};
        bool ordered = n == 0 ? events_is_same(place, next) : events_is_before(e->last, place);
        if (!sound || !ordered || place.index > index || (n > 0 && r->value_len > EVENTS_PAGE_BYTES)) {
            return DKV_MALFORMED;
        }
        e->last = place;
    }
    e->page = r;
    return DKV_OK;
}

dkv_err events_loaded(struct events *e, uint64_t index)
{
    struct tree_cursor at;
    dkv_err err = DKV_OK;
    tree_seek_begin(e->tree, &at);
    for (const struct record *r = tree_next(&at); r != NULL && err == DKV_OK; r = tree_next(&at)) {
        if (r->key_len != EVENTS_PLACE_BYTES || r->version != 1 || r->expires != 0) {
            return DKV_MALFORMED;
        }
        struct events_place place = events_place(r);
        bool begin = events_is_same(place, (struct events_place){0});
        err = begin ? events_load_begin(e, r, index) : events_load_page(e, r, index);
    }
    return err == DKV_OK && tree_bytes(e->tree) > EVENTS_BYTES_MAX ? DKV_MALFORMED : err;
}
