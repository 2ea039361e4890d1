/* snapshot_due.c - whose snapshot is taken next: of a group that was asked for, that holds back the journal,
 * whose log fills the memory, or whose file would become smaller on a full disk.
 *
 * How much disk a node needs. L: keys and values of all replicas here, or of each its snapshot if that is
 * larger; F: the largest of them; H: what the journal may hold back, the larger of --snapshot-bytes and
 * L - F / 2.
 *
 *   journal      H and two segments: the one that is being written and the spare one
 *   snapshots    L at most, compressed, one file a group
 *   on their way F + 32 MiB, and L at most: new files whose predecessors are still there
 *   meanwhile    what is written while the groups that pin the oldest segment write theirs; H / 2 may stay
 *
 * With the default, 64 MiB, and segments of 16 MiB: while H is that, this is 96 MiB + 2 L at most, beyond it
 * 64 MiB + 2 L + F / 2. So there is room for L + 32 MiB, or for L / 2 + 64 MiB, of writing meanwhile before
 * 3 L + 128 MiB is full. For that a snapshot has to be written at least twice as fast as the log grows: when
 * a quarter of H more is held back than should be, it is written as fast as the disk allows, and the next
 * ones do not wait for it. And as H bytes of log go between two snapshots of all groups, these cost about as
 * much as is written to the log anyway; twice as much where one group has all the data.
 *
 * All groups that write pin the oldest segment, so their snapshots come in a round that frees all of H at
 * once. Unless room is short, the journal keeps those files for the next round, and of those written
 * meanwhile as many as the room above has in either case. */
#include "shard/snapshots_internal.h"

#include "base/log.h"

/* So many keys are gone that a new file would be half as large at most, and there is room for it. */
static bool snapshots_shrinks(const struct snapshots *s, struct replica *r)
{
    const struct state *state = replica_state(r);
    uint64_t bytes = state == NULL ? UINT64_MAX : state_memory(state);
    return bytes < s->node->health.files_free && bytes < s->marked[replica_shard(r)].words.bytes / 2;
}

/* Does nothing stand in the way of one of that group? Whether there is anything new is another question. */
static bool snapshots_may_take(const struct snapshots *s, uint32_t group, uint64_t now_ms)
{
    struct replica *r = node_replica(s->node, group);
    return r != NULL && now_ms >= s->marked[group].retry_at_ms && !replica_in_doubt(r) &&
           !fetch_has(&s->fetch, group) && (node_disk_lets_snapshot(s->node, r) || snapshots_shrinks(s, r));
}

static bool snapshots_try(struct snapshots *s, uint32_t group, uint32_t pace, uint64_t now_ms)
{
    return snapshots_may_take(s, group, now_ms) && take_begin(s, node_replica(s->node, group), pace, now_ms);
}

/* Of those that were asked for, the first that has something to take; with many, as many as there is room
 * for. One whose group has another under way, or pauses, stays asked for. */
static void snapshots_take_asked(struct snapshots *s, bool many, uint64_t now_ms)
{
    for (uint32_t group = 0; group < s->groups && s->asked_n > 0; group++) {
        uint32_t pace = s->asked[group];
        if (pace == 0 || take_has(s, group) || now_ms < s->marked[group].retry_at_ms) {
            continue;
        }
        if (many ? !take_has_room(s) : !take_is_idle(s)) {
            return;
        }
        s->asked[group] = 0;
        s->asked_n--;
        struct replica *r = node_replica(s->node, group);
        if (snapshots_try(s, group, pace, now_ms)) {
            continue;
        }
        scrub_in_place_of_take(s, group);
        s->marked[group].failures = 0; /* it is not asked for again, so no success would end them */
        if (r != NULL && !node_disk_lets_snapshot(s->node, r) && log_is_due(&s->no_room_ms, now_ms)) {
            log_warn("event=snapshot_no_room shard=%u", group);
        }
    }
}

/* ---- for the journal ---------------------------------------------------------------------------------- */

/* What the journal may hold back however small the states are; a full disk cannot afford much. */
static uint64_t snapshots_least_hold(const struct snapshots *s)
{
    return node_disk_health(s->node) == DISK_FULL ? s->hold_bytes / 4 : s->hold_bytes;
}

/* H. A state of few keys can have much else in it: without the files' bytes each would be written again for a
 * little log, and a follower that fetches one would find the log behind it gone each time. */
static uint64_t snapshots_hold(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t states = 0;
    uint64_t largest = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct state *state = seat_state(&n->seats[i]);
        uint64_t file = s->marked[n->seats[i].shard].words.bytes;
        uint64_t bytes = state == NULL ? 0 : state_bytes(state);
        bytes = bytes > file ? bytes : file;
        states += bytes;
        largest = bytes > largest ? bytes : largest;
    }
    uint64_t hold = states - largest / 2;
    uint64_t least = snapshots_least_hold(s);
    return least > hold ? least : hold;
}

uint64_t snapshots_reserve(const struct snapshots *s)
{
    return snapshots_hold(s) / 2 * 3;
}

/* What the journal holds back, but for the segment it is writing. */
static uint64_t snapshots_held(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t segment = n->config.segment_bytes;
    uint64_t held = journal_held(n->journal);
    return held > segment ? held - segment : 0;
}

bool snapshots_are_urgent(const struct snapshots *s)
{
    uint64_t held = snapshots_held(s);
    return held >= s->hold_bytes && held >= snapshots_hold(s) / 4 * 5;
}

/* How much more than it may the journal holds: 0, 1, or 2 for more than twice as much. */
static unsigned snapshots_over(const struct snapshots *s)
{
    uint64_t held = snapshots_held(s);
    if (held < snapshots_least_hold(s)) {
        return 0; /* most often so, and then the states need not be counted */
    }
    uint64_t hold = snapshots_hold(s);
    return held >= 2 * hold ? 2 : held >= hold ? 1 : 0;
}

/* Carrying has to free twice what it writes, or what no group can commit would be written again for ever. */
static bool snapshots_may_carry(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct replica *r = n->seats[i].replica;
        bytes += r == NULL ? 0 : group_tail_bytes(replica_group(r));
    }
    return 2 * bytes <= snapshots_held(s);
}

/* A group that somebody fetches from is left alone for a while: behind a newer snapshot the log for that
 * follower is kept only as far as memory allows (take_trailing()). One that has no quorum may have nothing to
 * take, and holds back the journal all the same. */
static void snapshots_take_pinning(struct snapshots *s, uint64_t now_ms)
{
    uint32_t group = 0;
    unsigned over = snapshots_over(s);
    if (over > 0 && journal_pinned_by(s->node->journal, 0, &group) &&
        (over == 2 || !serve_has(s, group, now_ms))) {
        s->reuses = true;
        if (snapshots_try(s, group, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms)) {
            return;
        }
        struct replica *r = node_replica(s->node, group);
        if (r != NULL && snapshots_may_carry(s)) {
            replica_carry(r);
        }
    }
    s->look_ms = now_ms + SNAPSHOT_LOOK_MS;
}

/* A round that is urgent goes on with the next groups while those before them are under way; first those that
 * were asked for. One that gives way to a fetch, or cannot be taken, is left to snapshots_take_pinning(). On
 * a full disk none goes ahead: each must fit into what the one before has left. */
static void snapshots_take_ahead(struct snapshots *s, uint64_t now_ms)
{
    if (!take_has_room(s) || node_disk_health(s->node) == DISK_FULL || !snapshots_are_urgent(s)) {
        return;
    }
    snapshots_take_asked(s, true, now_ms);
    uint32_t group = 0;
    for (uint32_t from = 0; journal_pinned_by(s->node->journal, from, &group); from = group + 1) {
        if (!take_has(s, group) && (!take_has_room(s) || serve_has(s, group, now_ms) ||
                                    !snapshots_try(s, group, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms))) {
            return;
        }
    }
}

/* ---- for memory --------------------------------------------------------------------------------------- */

uint64_t snapshots_trailing_bytes(const struct snapshots *s)
{
    uint64_t share = s->node->memory_max / SNAPSHOT_TRAILING_SHARE / s->node->seat_count;
    return share < SNAPSHOT_TRAILING_BYTES ? share : SNAPSHOT_TRAILING_BYTES;
}

/* What a group's log takes in memory beyond what is kept behind a snapshot anyway. */
static uint64_t snapshots_log_bytes(const struct snapshots *s, const struct seat *seat)
{
    uint64_t bytes = seat->replica == NULL ? 0 : group_log_bytes(replica_group(seat->replica));
    uint64_t kept = snapshots_trailing_bytes(s);
    return bytes > kept ? bytes - kept : 0;
}

/* Has that log outlived a snapshot for somebody who fetches an older one? */
static bool snapshots_keep_log(const struct snapshots *s, const struct seat *seat)
{
    return seat->replica != NULL &&
           group_slowest_fetcher(replica_group(seat->replica)) < s->marked[seat->shard].id.index;
}

/* As snapshots_log_bytes() after a start, which reads all of it whole, also what is stripped now; but not
 * what is kept for a fetcher. */
static uint64_t snapshots_replay_bytes(const struct snapshots *s, const struct seat *seat)
{
    uint64_t shed = seat->replica == NULL ? 0 : group_log_shed(replica_group(seat->replica));
    uint64_t bytes = snapshots_log_bytes(s, seat);
    if (bytes > 0 && snapshots_keep_log(s, seat)) {
        const struct group_status *status = replica_status(seat->replica);
        bytes = bytes / (status->last + 1 - status->whole) * (status->last - status->snapshot);
    }
    return bytes + shed;
}

/* Would a start take more memory than there is, much of it for what is stripped and could go (shed)? It has
 * one log twice, at worst that of this seat. */
static bool snapshots_start_is_short(const struct snapshots *s, const struct seat *seat, uint64_t shed)
{
    const struct node *n = s->node;
    uint64_t bytes = snapshots_replay_bytes(s, seat);
    return n->memory + n->shed + bytes >= n->memory_max && shed > n->memory / SNAPSHOT_LOG_SHARE;
}

/* Can there be a snapshot of that seat now? A log that cannot go is no reason to leave the others. */
static bool snapshots_frees_some(const struct snapshots *s, const struct seat *seat, uint64_t now_ms)
{
    struct group_snapshot snapshot;
    return snapshots_may_take(s, seat->shard, now_ms) &&
           group_may_snapshot(replica_group(seat->replica), &snapshot);
}

/* The journal compresses what lies in memory as it is: entries that compress well would fill the memory, now
 * or at the next start, long before they fill what the journal may hold. */
static void snapshots_take_longest(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    uint64_t most = SNAPSHOT_LOG_FACTOR * s->hold_bytes;
    const struct seat *longest = NULL;
    uint64_t length = 0;
    uint64_t sum = 0;
    uint64_t shed = 0;
    if (n->memory < most && n->shed == 0) {
        return; /* logs and states together: no need to look at each */
    }
    for (uint32_t i = 0; i < n->seat_count; i++) {
        uint64_t bytes = snapshots_replay_bytes(s, &n->seats[i]);
        if (bytes > 0 && snapshots_frees_some(s, &n->seats[i], now_ms)) {
            longest = bytes > length ? &n->seats[i] : longest;
            length = bytes > length ? bytes : length;
            sum += bytes;
            shed += n->seats[i].shed;
        }
    }
    if (longest == NULL || (sum < 2 * most && serve_has(s, longest->shard, now_ms))) {
        return;
    }
    if ((sum >= most && sum >= SNAPSHOT_LOG_FACTOR * snapshots_hold(s)) ||
        snapshots_start_is_short(s, longest, shed)) {
        (void)snapshots_try(s, longest->shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms);
    }
}

/* Of that seat: can there be a snapshot, and would it free much for what it costs? */
static bool snapshots_frees_much(const struct snapshots *s, const struct seat *seat, uint64_t now_ms)
{
    struct state *state = seat_state(seat);
    return state != NULL && snapshots_log_bytes(s, seat) > state_bytes(state) / SNAPSHOT_LOG_SHARE &&
           snapshots_frees_some(s, seat, now_ms);
}

/* The memory is nearly full. What the journal may hold back does not matter then: else the log could fill a
 * small memory for good, for once puts are refused it does not grow, and no snapshot would ever be due. It
 * may be the data alone that fills it, so each such snapshot is followed by ten times as long without one,
 * unless puts are about to be refused. */
static void snapshots_make_room(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    const struct seat *longest = NULL;
    if (s->early_ms != 0) {
        s->rested_ms = now_ms + 10 * (now_ms - s->early_ms);
        s->early_ms = 0;
    }
    uint64_t enough = now_ms < s->rested_ms ? n->memory_max / 16 * 15 : n->memory_max / 16 * 14;
    if (n->memory < enough) {
        return;
    }
    for (uint32_t i = 0; i < n->seat_count; i++) {
        const struct seat *seat = &n->seats[i];
        bool is_spared = serve_has(s, seat->shard, now_ms) && !snapshots_keep_log(s, seat);
        if (!is_spared && snapshots_frees_much(s, seat, now_ms) &&
            (longest == NULL || snapshots_log_bytes(s, seat) > snapshots_log_bytes(s, longest))) {
            longest = seat;
        }
    }
    if (longest != NULL && snapshots_try(s, longest->shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms)) {
        s->early_ms = now_ms;
    }
}

/* ---- all reasons -------------------------------------------------------------------------------------- */

/* The disk is full: after deletes the files can become smaller before the journal is long. */
static void snapshots_shrink(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    if (node_disk_health(n) != DISK_FULL) {
        return;
    }
    for (uint32_t i = 0; i < n->seat_count && take_is_idle(s); i++) {
        struct replica *r = n->seats[i].replica;
        if (r != NULL && snapshots_shrinks(s, r)) {
            (void)snapshots_try(s, n->seats[i].shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms);
        }
    }
}

/* The first that has a reason. Those that make room come before those that take it. */
static void snapshots_look(struct snapshots *s, uint64_t now_ms)
{
    snapshots_shrink(s, now_ms);
    snapshots_take_asked(s, false, now_ms);
    if (take_is_idle(s)) {
        snapshots_take_pinning(s, now_ms);
    }
    if (take_is_idle(s)) {
        snapshots_take_longest(s, now_ms);
    }
}

void snapshots_take_due(struct snapshots *s, uint64_t now_ms)
{
    if (take_is_idle(s) && now_ms >= s->look_ms) {
        snapshots_look(s, now_ms);
    } else if (now_ms >= s->look_ms) {
        snapshots_take_ahead(s, now_ms);
    }
    if (take_is_idle(s) && now_ms >= s->retry_at_ms) {
        snapshots_make_room(s, now_ms);
    }
}
