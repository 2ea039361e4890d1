/* group_flow.c - what each of the others was sent, and shall be.
 *
 * The library believes that every append arrives at once: it counts on from there, and every heartbeat sends
 * all that was not answered again to whoever was silent meanwhile. To a peer that is slow, or late, this
 * would be the whole backlog again and again. Links lose nothing and change no order as long as they stand,
 * so here is kept how far each peer was sent the log, and an append of the library only says how far it shall
 * get. Going back is for two cases: the peer said that something is missing, or the link broke
 * (group_lost()).
 *
 * As entries for a peer are only a range of the log, one whose link is full costs no memory (group_hold()).
 */
#include "base/limits.h"
#include "repl/group_internal.h"

#define ENTRY_OVERHEAD_BYTES 16u /* of an entry in an append, rounded up */

/* A peer not heard of for so many heartbeats beyond a rest, or of which it is not known yet how much of the
 * log it has, gets one entry until it answers: nobody may be there to take more. */
#define SILENT_HEARTBEATS 2u

/* A follower that for so many heartbeats, and so many times, only rejects what it has acknowledged does not
 * have it any more. Single such rejections may have been under way for long (G5). */
#define DENIAL_HEARTBEATS 30u
#define DENIALS           10u

/* All places are taken: the first of one that is no member, or no longer. A group has fewer others. */
static size_t flow_spare_place(struct group *g)
{
    struct members members = {.n = 0};
    uint64_t index;
    size_t i = 0;
    (void)group_members(g, &members, &index); /* a change may be on its way */
    while (i < REPLICAS_MAX - 1 && members_find(&members, g->peers[i].id) != NULL) {
        i++;
    }
    return i;
}

struct peer *group_peer(struct group *g, uint64_t id)
{
    size_t i = 0;
    while (i < REPLICAS_MAX && g->peers[i].id != 0) { /* they are taken in order and never given back */
        if (g->peers[i].id == id) {
            return &g->peers[i];
        }
        i++;
    }
    i = i < REPLICAS_MAX ? i : flow_spare_place(g);
    g->peers[i] = (struct peer){.id = id};
    return &g->peers[i];
}

/* Does that rejection say that the follower lacks what it has acknowledged? Appends of an earlier leadership
 * may trickle in for long after this one's heartbeats have overtaken them. An older program rejects them with
 * their index and no hint, not as MESSAGE_OLD_TERM. */
static bool flow_denies(const struct message *m, uint64_t match)
{
    uint64_t rejected = m->append_result.rejected;
    return rejected == match || (rejected < match && m->append_result.last_index != 0);
}

/* Does that acceptance leave open what was missing? A notice of a commit is accepted whatever is. */
static bool flow_is_no_news(const struct group *g, const struct peer *p, const struct message *m)
{
    uint64_t match;
    uint64_t has = m->append_result.last_index;
    return has < p->sent && core_match(g->core, p->id, &match) && has <= match;
}

void group_note_heard(struct group *g, const struct message *m)
{
    struct peer *peer = group_peer(g, m->from);
    uint64_t match = 0;
    peer->heard = true;
    peer->heard_ms = g->now;
    if (m->kind != MESSAGE_APPEND_RESULT || m->append_result.rejected == MESSAGE_OLD_TERM) {
        return;
    }
    bool rejects = m->append_result.rejected != 0;
    bool known = rejects && core_match(g->core, m->from, &match);
    bool stale = known && m->append_result.rejected <= match; /* nothing will be sent again for it (G5) */
    if (rejects && !stale) {
        peer->rejected = true;
    } else if (!rejects && peer->rejected) {
        peer->rejected = flow_is_no_news(g, peer, m);
    }
    /* The later parts of a backlog are rejected, too: they neither count nor end the count, and they bring no
     * verdict, or one burst of late rejections would be enough. */
    bool counts = known && m->term == g->term && match > 0;
    bool denies = counts && flow_denies(m, match);
    peer->denials = counts ? peer->denials + denies : 0;
    peer->denies_ms = peer->denials > 1 ? peer->denies_ms : g->now;
    bool insists = denies && g->now - peer->denies_ms >= DENIAL_HEARTBEATS * g->heartbeat_ms;
    peer->forgot = peer->denials >= DENIALS && (insists || peer->forgot);
}

/* NULL: nothing was heard of it, or sent to it. */
static const struct peer *flow_find(const struct group *g, uint64_t id)
{
    for (size_t i = 0; i < REPLICAS_MAX; i++) {
        if (g->peers[i].id == id) {
            return &g->peers[i];
        }
    }
    return NULL;
}

bool group_has_forgotten(const struct group *g, uint64_t replica)
{
    const struct peer *peer = flow_find(g, replica);
    return peer != NULL && peer->forgot;
}

bool group_is_in_step(const struct group *g, uint64_t id, uint64_t *match)
{
    const struct peer *peer = flow_find(g, id);
    uint64_t silent_ms = (g->rest + SILENT_HEARTBEATS) * g->heartbeat_ms;
    return peer != NULL && peer->heard && g->now - peer->heard_ms <= silent_ms &&
           core_match(g->core, id, match) && *match > 0;
}

bool group_follows_log(const struct group *g, uint64_t id, uint64_t *match)
{
    return group_is_in_step(g, id, match) && *match + 1 >= entrylog_whole_from(&g->log);
}

/* What there is to know of what it was sent belongs to one leadership. */
static bool flow_counts(const struct group *g, const struct peer *p)
{
    return p->term != 0 && p->term == g->term && p->sent >= g->log.base;
}

/* To a peer with all in flight that is allowed the library sends an empty append for every proposal. One per
 * heartbeat is enough: there is nothing in them that it does not get with what is under way. */
static bool flow_is_idle_talk(struct group *g, struct peer *p, const struct message *m)
{
    uint64_t match;
    bool full = m->append.n == 0 && m->append.prev_index < g->log.last &&
                core_match(g->core, p->id, &match) && match > 0; /* else it is a probe, and waited for */
    if (full && g->now - p->spoken_ms < g->heartbeat_ms) {
        return true;
    }
    p->spoken_ms = m->append.n == 0 ? g->now : p->spoken_ms;
    return false;
}

/* Entries that go as soon as they may need no append of their own. But a peer that is held would hear
 * nothing, as the library takes them for its heartbeat: it gets an empty one in their place. */
static bool flow_goes_later(const struct group *g, struct peer *p, const struct message *m)
{
    bool later = m->append.n > 0 && p->want > p->sent && p->sent >= g->log.stripped;
    if (later && p->held && g->now - p->spoken_ms >= g->heartbeat_ms) {
        p->spoken_ms = g->now;
        return false;
    }
    return later;
}

/* Begin where the library begins. False: no better than the last time, a moment ago. */
static bool flow_rewind(struct group *g, struct peer *p, const struct message *m)
{
    bool again = flow_counts(g, p) && m->append.prev_index <= p->rewound_to &&
                 g->now - p->rewound_ms < g->heartbeat_ms;
    p->term = m->term;
    p->sent = m->append.prev_index;
    p->sent_term = m->append.prev_term;
    p->want = p->sent;
    p->rewound_to = p->sent;
    p->rewound_ms = g->now;
    p->rejected = false;
    return !again;
}

/* What a peer has on its way to the disk it acknowledges later, and the library may have gone back for it
 * meanwhile. If those entries are stripped they never go, and neither would any behind them. */
static void flow_skip_acknowledged(const struct group *g, struct peer *p)
{
    uint64_t match;
    if (p->sent < g->log.stripped && core_match(g->core, p->id, &match) && match > p->sent) {
        p->sent = match;
        p->sent_term = group_term_at(g, match);
        p->want = p->want > match ? p->want : match;
    }
}

/* How far a peer may be sent the log that does not answer, or answers again and again that something is
 * missing: one entry beyond what it has, or is thought to have. */
static uint64_t flow_probe(const struct group *g, const struct peer *p)
{
    uint64_t match;
    bool known = core_match(g->core, p->id, &match) && match > p->rewound_to;
    return (known ? match : p->rewound_to) + 1;
}

/* Ask what of all that is under way has arrived. A peer that has said that something is missing is asked as
 * the library would: while it probes, it takes only a rejection of the very index it has in mind. */
static void flow_ask(const struct peer *p, struct message *m)
{
    m->append.n = 0;
    if (!p->rejected) {
        m->append.prev_index = p->sent;
        m->append.prev_term = p->sent_term;
    }
}

bool group_flow_append(struct group *g, struct message *m)
{
    struct peer *p = group_peer(g, m->to);
    uint64_t end = m->append.prev_index + m->append.n;
    if (flow_is_idle_talk(g, p, m)) {
        return false;
    }
    uint64_t match;
    bool trusted = group_is_in_step(g, p->id, &match);
    bool back = p->rejected && m->append.prev_index < p->sent;
    if (m->append.n > 0 && (back || !flow_counts(g, p))) {
        trusted = flow_rewind(g, p, m) && trusted;
    }
    if (!flow_counts(g, p)) {
        return true; /* a heartbeat */
    }
    flow_skip_acknowledged(g, p);
    end = trusted || end < flow_probe(g, p) ? end : flow_probe(g, p);
    p->want = end > p->want ? end : p->want;
    if (flow_goes_later(g, p, m)) {
        return false;
    }
    if (m->append.n > 0 || m->append.prev_index > p->sent) {
        flow_ask(p, m);
    }
    return true;
}

/* The library sends them, too, but to a peer that it did not hear of between its last two heartbeats only
 * with the next one (B14). While a member is away its timer is no longer in step with what the others were
 * sent, and a peer that answers everything is taken for silent. */
void group_flow_on(struct group *g, uint64_t last)
{
    for (size_t i = 0; i < REPLICAS_MAX && g->peers[i].id != 0; i++) {
        struct peer *p = &g->peers[i];
        uint64_t match;
        if (flow_counts(g, p) && p->sent == last && group_is_in_step(g, p->id, &match) && match == last) {
            p->want = g->log.last;
        }
    }
}

uint64_t group_flow_before(const struct group *g, uint64_t to)
{
    uint64_t match;
    if (!core_match(g->core, to, &match)) {
        return 0;
    }
    const struct peer *p = match == 0 ? flow_find(g, to) : NULL;
    return p != NULL && flow_counts(g, p) ? p->rewound_to : match;
}

static bool flow_has_more(const struct group *g, const struct peer *p)
{
    return !p->held && flow_counts(g, p) && p->want > p->sent;
}

bool group_flow_is_barred(const struct group *g, const struct peer *p)
{
    return p->sent < g->log.stripped && flow_has_more(g, p);
}

bool group_flow_is_even(struct group *g, uint64_t to, uint64_t index)
{
    const struct peer *p = group_peer(g, to);
    bool counts = flow_counts(g, p);
    if (p->held) {
        return counts && index <= p->sent;
    }
    return !counts || p->want == p->sent || group_flow_is_barred(g, p);
}

/* One part of what a peer shall have: as many entries as lie together and fit a message. */
static void flow_part(struct group *g, struct peer *p, struct message *m)
{
    uint64_t most = p->want - p->sent < APPEND_ENTRIES_MAX ? p->want - p->sent : APPEND_ENTRIES_MAX;
    size_t n;
    const struct entry *entries = entrylog_run(&g->log, p->sent + 1, (size_t)most, &n);
    ensure(n > 0);
    size_t bytes = entries[0].data.len + ENTRY_OVERHEAD_BYTES;
    size_t part = 1;
    while (part < n && bytes + entries[part].data.len + ENTRY_OVERHEAD_BYTES <= APPEND_BYTES_MAX) {
        bytes += entries[part].data.len + ENTRY_OVERHEAD_BYTES;
        part++;
    }
    *m = (struct message){
        .kind = MESSAGE_APPEND, .group = g->id, .from = g->self, .to = p->id, .term = p->term};
    m->append.prev_index = p->sent;
    m->append.prev_term = p->sent_term;
    m->append.commit = g->commit;
    m->append.entries = entries;
    m->append.n = (uint32_t)part;
    p->sent += part;
    p->sent_term = entries[part - 1].term;
}

bool group_flow_next(struct group *g, struct message *m)
{
    for (size_t i = 0; i < REPLICAS_MAX && g->peers[i].id != 0; i++) {
        struct peer *p = &g->peers[i];
        if (flow_has_more(g, p) && p->sent >= g->log.stripped) {
            flow_part(g, p, m);
            return true;
        }
    }
    return false;
}

uint64_t group_slowest(const struct group *g)
{
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < REPLICAS_MAX && g->peers[i].id != 0; i++) {
        uint64_t match = 0;
        if (group_follows_log(g, g->peers[i].id, &match) && match < least) {
            least = match;
        }
    }
    return least;
}

void group_note_fetch(struct group *g, uint64_t replica, uint64_t index)
{
    uint64_t match;
    if (core_match(g->core, replica, &match)) {
        group_peer(g, replica)->fetches = index;
    }
}

uint64_t group_slowest_fetcher(const struct group *g)
{
    uint64_t whole = entrylog_whole_from(&g->log); /* its last entry is needed, too, for the term */
    uint64_t least = UINT64_MAX;
    for (const struct peer *p = g->peers; p < g->peers + REPLICAS_MAX && p->id != 0; p++) {
        uint64_t has = 0;
        if (p->fetches != 0 && g->now - p->heard_ms < SNAPSHOT_SERVE_IDLE_MS &&
            core_match(g->core, p->id, &has)) {
            has = has >= whole ? has : p->fetches;
            least = has >= whole && has < least ? has : least;
        }
    }
    return least;
}

void group_end_fetches(struct group *g, uint64_t index)
{
    for (struct peer *p = g->peers; p < g->peers + REPLICAS_MAX && p->id != 0; p++) {
        uint64_t match;
        if (!core_match(g->core, p->id, &match) || match >= index) {
            p->fetches = 0;
        }
    }
}

bool group_lacks(const struct group *g)
{
    bool lacks = g->needs_newer;
    bool stripped = g->log.stripped > g->log.base; /* else a snapshot has all that was */
    for (size_t i = 0; stripped && i < REPLICAS_MAX && g->peers[i].id != 0; i++) {
        lacks = lacks || group_flow_is_barred(g, &g->peers[i]);
    }
    return lacks;
}

void group_hold(struct group *g, uint64_t replica)
{
    group_peer(g, replica)->held = true;
}

uint64_t group_awaited(const struct group *g, uint64_t replica)
{
    const struct peer *p = flow_find(g, replica);
    uint64_t match = 0;
    bool awaited = p != NULL && flow_counts(g, p) && !p->rejected && group_is_in_step(g, replica, &match) &&
                   match < p->sent;
    return awaited ? p->sent : 0;
}

void group_lost(struct group *g, uint64_t replica)
{
    struct peer *p = group_peer(g, replica);
    p->term = 0;
    p->held = false;
    p->denials = 0;
    p->heard = false; /* another process may be there now */
}
