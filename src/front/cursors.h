/* cursors.h - numbers that stand for places in scans.
 *
 * A client of Redis is told by a number where its SCAN goes on; here that place is a key. So the node
 * remembers the places of the CURSORS_MAX scans that moved last: the newest one of each and the one before,
 * for a client that did not hear its last answer and asks again. Numbers stay below 2^53, because some
 * clients keep them as floats, and are not used again by a later start of the node, nor by another node.
 *
 * Rejected: an order by hash, which would need a second index of all keys; a number made of the key's first
 * bytes, which many keys share. */
#ifndef DKV_FRONT_CURSORS_H
#define DKV_FRONT_CURSORS_H

#include "base/buf.h"
#include "base/list.h"

struct cursor; /* opaque: one scan */

/* All zero: none. */
struct cursors {
    struct cursor *scans;
    struct link moved; /* the one that moved last is last */
    uint64_t last;
};

void cursors_fini(struct cursors *c); /* leaves none */

/* The place that a number stands for, until the next call. False: it is not remembered. */
bool cursors_find(struct cursors *c, uint64_t number, struct slice *place);

/* The scan that was asked with number (0: it began) goes on at place: the number for that; 0: no memory.
 * node, the id of this one, and now_ms tell nodes and their starts apart. */
uint64_t cursors_move(struct cursors *c, uint64_t number, struct slice place, uint32_t node, uint64_t now_ms);

/* It is at its end: its place is the first to be given away. */
void cursors_end(struct cursors *c, uint64_t number);

#endif
