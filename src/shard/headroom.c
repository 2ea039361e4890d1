/* headroom.c - see headroom.h. */
#include "shard/headroom.h"

#include "base/reader.h"
#include "shard/node_internal.h"
#include "shard/snapshots.h"

/* Can it store deletes, and get rid of its log? */
static bool headroom_can_make_room(const struct node *n)
{
    return node_disk_health(n) != DISK_FULL && node_disk_waited_ms(n) < HEADROOM_TELL_MS &&
           snapshots_are_well(n->snapshots);
}

/* States that are being freed are left out: they go whatever the others do. */
static void headroom_tell(struct node *n)
{
    n->headroom.told = n->memory;
    if (n->memory_max == UINT64_MAX || !headroom_can_make_room(n)) {
        return;
    }
    struct buf body = {0};
    buf_put_u64(&body, n->memory);
    buf_put_u64(&body, n->memory_max);
    const struct frame word = {.kind = FRAME_MEMORY, .body = buf_slice(&body)};
    for (uint32_t id = 1; id <= node_map(n)->node_count && buf_ok(&body); id++) {
        if (node_knows_level(n, id, MAP_LEVEL_COMMANDS_2)) {
            peers_send(n->peers, id, &word, true); /* lost: said again */
        }
    }
    buf_fini(&body);
}

void headroom_turn(struct node *n, uint64_t now_ms)
{
    struct headroom *h = &n->headroom;
    uint64_t change = n->memory > h->told ? n->memory - h->told : h->told - n->memory;
    if (now_ms >= h->tell_ms) {
        h->tell_ms = now_ms + HEADROOM_TELL_MS;
        for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
            h->heard[id].periods -= h->heard[id].periods > 0;
        }
        headroom_tell(n);
    } else if (change > n->memory_max / HEADROOM_STEP_PART) {
        headroom_tell(n);
    }
}

uint64_t headroom_deadline(const struct node *n)
{
    return n->memory_max == UINT64_MAX ? UINT64_MAX : n->headroom.tell_ms; /* to forget, any turn will do */
}

void headroom_hear(struct node *n, uint32_t from, struct slice body)
{
    struct reader r = reader_of(body);
    struct headroom_word word = {.periods = HEADROOM_MISSED_MAX + 1};
    word.used = reader_u64(&r);
    word.max = reader_u64(&r);
    if (!reader_done(&r)) {
        peers_note_bad_frame(n->peers, from, "memory");
        return;
    }
    n->headroom.heard[from] = word;
}

struct node_excess node_excess_elsewhere(const struct node *n, uint32_t shard, uint64_t bytes)
{
    const struct map_shard *s = map_shard(node_map(n), shard);
    struct node_excess worst = {.bytes = 0};
    for (uint32_t i = 0; i < s->replica_count; i++) {
        const struct headroom_word *w = &n->headroom.heard[s->replicas[i].node];
        if (w->periods == 0 || w->used + bytes <= w->max) {
            continue;
        }
        uint64_t over = w->used + bytes - w->max;
        uint64_t slack = w->max / HEADROOM_SLACK_PART;
        if (over > slack + worst.bytes && node_is_up(n, s->replicas[i].node)) {
            worst = (struct node_excess){
                .bytes = over - slack, .node = s->replicas[i].node, .used = w->used, .max = w->max};
        }
    }
    return worst;
}
