/* floor.h - is the disk of a node fit for leading? Pure; node_disk.c asks the disk and carries it out.
 *
 * Full: less than the floor is free. At once when it is seen; over again only after FLOOR_WELL_LOOKS looks in
 * a row saw enough, so that a disk at the very floor does not go to and fro.
 * Slow: a write and its sync take longer than half an election timeout. Time is counted turn by turn and a
 * long turn counts little, so that a process that was stopped does not blame its disk. The verdict stands for
 * PACE_HOLD_MS after the last slow write: leaderships do not come back at once. */
#ifndef DKV_SHARD_FLOOR_H
#define DKV_SHARD_FLOOR_H

#include <stdbool.h>
#include <stdint.h>

#define FLOOR_LOOK_MS    250u
#define FLOOR_LOOK_PART  16u
#define FLOOR_WELL_LOOKS 4u
#define FLOOR_PART_MIN   (UINT64_C(128) << 20) /* puts under way and two segments fit into half of it */
#define FLOOR_PART_MAX   (UINT64_C(4) << 30)   /* a large disk, nearly full, may have room for years */
#define PACE_HOLD_MS     10000u

/* --disk-floor: the larger of both; both 0: none. A part is no more than FLOOR_PART_MAX, and no less than
 * FLOOR_PART_MIN or a quarter of the disk, whichever is less: a smaller floor leaves deletes no way out. */
struct floor_rule {
    uint64_t bytes;
    unsigned percent; /* of the file system */
};

/* Bytes that must be free where there are total. */
uint64_t floor_bytes(const struct floor_rule *rule, uint64_t total);

/* All-zero: nothing was seen yet, all is well. */
struct floor_level {
    bool below;
    unsigned well; /* looks in a row that saw enough, while below */
};

/* A look at the disk saw that much free. */
void floor_look(struct floor_level *l, uint64_t free, uint64_t floor);

/* All-zero: nothing was written yet. */
struct pace {
    uint64_t write;         /* which one is on its way (journal_writing()) */
    uint64_t taken_ms;      /* so far */
    uint64_t turn_ms;       /* last turn */
    uint64_t slow_until_ms; /* 0: never was slow */
};

/* A loop turn: that write is on its way (0: none); longer than limit_ms is slow. */
void pace_turn(struct pace *p, uint64_t write, uint64_t now_ms, uint64_t limit_ms);
bool pace_is_slow(const struct pace *p, uint64_t now_ms);

/* It is slow, and in the first half of the time for which that stands. */
bool pace_was_slow_lately(const struct pace *p, uint64_t now_ms);

/* When pace_turn() wants to be called next; UINT64_MAX: no need. */
uint64_t pace_deadline(const struct pace *p, uint64_t limit_ms);

#endif
