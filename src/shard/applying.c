/* applying.c - see applying.h. */
#include "shard/applying.h"

#include "shard/node_internal.h"

void applying_turn(struct node *n, uint64_t now_ms)
{
    struct applying *a = &n->applying;
    uint32_t left = applying_is_spent(a) ? n->seat_count : 0;
    a->spent_ms = 0;
    for (; left > 0 && !applying_is_spent(a); left--) {
        struct replica *r = n->seats[a->next].replica;
        a->next = (a->next + 1) % n->seat_count;
        if (r != NULL) {
            replica_resume(r, now_ms);
        }
    }
}
