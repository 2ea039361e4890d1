/* cursors.c - see cursors.h. A number is [count][which scan]; the count begins with the time and rises by one
 * with each place, so that a later start begins above what an earlier one reached. The counts of two nodes
 * begin years apart. */
#include "front/cursors.h"

#include "base/limits.h"
#include "base/mem.h"

#define CURSOR_BITS  10u
#define CURSOR_COUNT ((UINT64_C(1) << (53 - CURSOR_BITS)) - 1)
_Static_assert(CURSORS_MAX == 1u << CURSOR_BITS, "a number tells which scan it is of");

struct cursor {
    struct link link;
    struct {
        uint64_t number; /* 0: none */
        struct buf key;
    } places[2]; /* the newest one first */
};

void cursors_fini(struct cursors *c)
{
    for (uint32_t i = 0; c->scans != NULL && i < CURSORS_MAX; i++) {
        buf_fini(&c->scans[i].places[0].key);
        buf_fini(&c->scans[i].places[1].key);
    }
    mem_free(c->scans);
    *c = (struct cursors){0};
}

/* The scan that remembers number, and as which of its places; NULL: none does. */
static struct cursor *cursors_look(struct cursors *c, uint64_t number, unsigned *place)
{
    if (c->scans == NULL || number == 0) {
        return NULL;
    }
    struct cursor *scan = &c->scans[number % CURSORS_MAX];
    *place = scan->places[0].number == number ? 0 : 1;
    return scan->places[*place].number == number ? scan : NULL;
}

bool cursors_find(struct cursors *c, uint64_t number, struct slice *place)
{
    unsigned i = 0;
    const struct cursor *scan = cursors_look(c, number, &i);
    if (scan != NULL) {
        *place = buf_slice(&scan->places[i].key);
    }
    return scan != NULL;
}

static bool cursors_begin(struct cursors *c, uint32_t node, uint64_t now_ms)
{
    if (c->scans != NULL) {
        return true;
    }
    c->scans = mem_zalloc(CURSORS_MAX, sizeof *c->scans);
    if (c->scans == NULL) {
        return false;
    }
    list_init(&c->moved);
    for (uint32_t i = 0; i < CURSORS_MAX; i++) {
        list_push(&c->moved, &c->scans[i].link);
    }
    c->last = now_ms + node * (CURSOR_COUNT / NODES_MAX);
    return true;
}

uint64_t cursors_move(struct cursors *c, uint64_t number, struct slice place, uint32_t node, uint64_t now_ms)
{
    unsigned at = 0;
    if (!cursors_begin(c, node, now_ms)) {
        return 0;
    }
    struct cursor *scan = cursors_look(c, number, &at);
    if (scan == NULL) {
        scan = CONTAINER(c->moved.next, struct cursor, link);
        scan->places[1].number = 0;
    } else if (at == 0) {
        struct buf spare = scan->places[1].key;
        scan->places[1] = scan->places[0];
        scan->places[0].key = spare;
    }
    buf_reset(&scan->places[0].key);
    buf_put(&scan->places[0].key, place);
    c->last = (c->last + 1) & CURSOR_COUNT;
    scan->places[0].number =
        buf_ok(&scan->places[0].key) ? c->last * CURSORS_MAX + (uint64_t)(scan - c->scans) : 0;
    list_remove(&scan->link);
    list_push(&c->moved, &scan->link);
    return scan->places[0].number;
}

void cursors_end(struct cursors *c, uint64_t number)
{
    unsigned at = 0;
    struct cursor *scan = cursors_look(c, number, &at);
    if (scan != NULL) {
        list_remove(&scan->link);
        list_push(c->moved.next, &scan->link); /* in front of the first */
    }
}
