/* defrag.h - keeps holes in the heap from taking a node far over --max-memory.
 *
 * Once the process has more than that limit, the states of all replicas are swept (store/sweep.h), a part in
 * each turn. A sweep is worth it for an eighth of the limit, 64 MiB at least:
 *
 *   calm     deletes seem to have left so many holes. A part takes a quarter as long as the rest of its turn.
 *   urgent   the process has reached a new peak, and counts so much less than it has: writes find no room in
 *            the holes. A part takes four times as long as the rest.
 *
 * Urgent ones alone would cost a little growth each time, for the wide holes stay with the process. Either
 * way a node that has nothing else to do sweeps with a whole processor.
 *
 * Long values and buffers leave holes, too, unless each is mapped by itself; but that costs a page fault for
 * every 4 KiB of every copy. So the heap grows for them while the process is a GiB below the limit.
 *
 * What can go wrong: buffers and views make a process grow, too, and no sweep helps; as each needs a new
 * peak, few are in vain. Views keep what is moved; when those of one state keep as much as a sweep is worth,
 * it waits for their end. Without /proc there are no sweeps, and long pieces are mapped.
 * Figures: doc/notes/store.md; doc/notes/tuning.md, "Long values". */
#ifndef DKV_DKVD_DEFRAG_H
#define DKV_DKVD_DEFRAG_H

#include "front/router.h"
#include "store/sweep.h"

enum defrag_pace { DEFRAG_IDLE, DEFRAG_CALM, DEFRAG_URGENT };

/* All-zero at first; private but for its test. */
struct defrag {
    uint64_t looked_ms;
    uint64_t peak;          /* bytes resident, when last that had risen by a step */
    struct sweep_load most; /* seen over the limit, since the last sweep began */
    enum defrag_pace pace;
    bool is_ample; /* what mem_keep_long() was told last */

    /* of a sweep */
    uint64_t began_ms;
    uint64_t paused_us; /* when its last part ended */
    uint32_t replica;   /* whose state it is in; behind the last: the originals are being freed */
    struct sweep sweep;
};

/* End of a loop turn: nobody holds a slice of a state. True: the next turn is to begin at once. */
bool defrag_turn(struct defrag *d, const struct router *r, uint64_t now_ms);

void defrag_fini(struct defrag *d); /* also in the midst of a sweep */

#endif
