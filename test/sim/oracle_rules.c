/* oracle_rules.c - what is held against each effect and each status of a replica. */
#include "sim/oracle_internal.h"

#include "base/limits.h"
#include "lib/seeds.h"
#include "sim/faults.h"

typedef unsigned long long ull;

#define VIOLATION(l, format, ...)                                                                            \
    sim_violation((l)->o->sim, "node %u, group %u: " format, (l)->shadow->node, (l)->group, __VA_ARGS__)

/* States are compared at every so many applied entries, and whenever one was not made by applying. */
#define STILL_MS    2000u /* more than a process stands still alone */
#define STATE_EVERY 8u    /* entries, and a sixteenth of all: what there is to compare grows with them */

void rule_vote(const struct looked *l, uint64_t term, uint64_t vote)
{
    const struct shadow *s = l->shadow;
    const struct shadow_vote *last = s->pending_n > 0 ? &s->pending[s->pending_n - 1] : &s->durable;
    if (term < last->term || (term == last->term && last->vote != 0 && vote != last->vote)) {
        VIOLATION(l, "votes %llu in term %llu after %llu in %llu", (ull)vote, (ull)term, (ull)last->vote,
                  (ull)last->term);
    }
}

/* ---- logs --------------------------------------------------------------------------------------------- */

/* A command of a version that some node might not know is not even written. */
void rule_version(const struct looked *l, const struct entry *e)
{
    unsigned version = e->type == ENTRY_COMMAND && e->data.len > 0 ? e->data.data[0] : 0;
    unsigned *highest = &l->o->sim->command_version;
    *highest = version > *highest ? version : *highest;
    if (version >= 2 && oracle_level(l->o) < MAP_LEVEL_COMMANDS_2) {
        VIOLATION(l, "writes a command of version %u in a cluster of feature level %u", version,
                  oracle_level(l->o));
    }
}

/* Two logs with the same term at an index are the same up to there. */
void rule_match(const struct looked *l, uint64_t index)
{
    const struct shadow_entry *mine = shadow_at(l->shadow, index);
    for (size_t i = 0; i < l->twin->shadows_n; i++) {
        const struct shadow_entry *other = shadow_at(l->twin->shadows[i], index);
        if (other != NULL && other->term == mine->term && other->hash != mine->hash) {
            VIOLATION(l, "entry %llu of term %llu is not that of node %u (log matching)", (ull)index,
                      (ull)mine->term, l->twin->shadows[i]->node);
        }
    }
}

/* What a replica holds of the committed log it never gives up. */
void rule_cut(const struct looked *l, uint64_t first)
{
    const struct shadow *s = l->shadow;
    if (first <= s->applied) {
        VIOLATION(l, "cuts applied entries from %llu, applied is %llu", (ull)first, (ull)s->applied);
    }
    for (uint64_t i = first; i <= s->n && i <= l->twin->n; i++) {
        if (s->log[i - 1].hash == l->twin->applied[i - 1].entry.hash) {
            VIOLATION(l, "cuts the committed entry %llu", (ull)i);
        }
    }
}

void rule_install(const struct looked *l, uint64_t index, uint64_t term)
{
    const struct shadow *s = l->shadow;
    if (index <= s->applied) {
        VIOLATION(l, "installs a snapshot up to %llu, applied is %llu", (ull)index, (ull)s->applied);
    }
    if (index > l->twin->n || l->twin->applied[index - 1].entry.term != term) {
        VIOLATION(l, "installs a snapshot up to %llu of term %llu, which was never applied", (ull)index,
                  (ull)term);
    }
    const struct shadow_entry *held = shadow_at(s, index);
    if (held != NULL && held->hash == l->twin->applied[index - 1].entry.hash) {
        rule_cut(l, index + 1);
    }
}

/* ---- messages ----------------------------------------------------------------------------------------- */

static bool rule_is_durable(const struct looked *l, const struct shadow *s, uint64_t index, uint64_t hash)
{
    const struct shadow_entry *e = shadow_at(s, index);
    return e != NULL && e->hash == hash && e->batch <= l->o->watches[s->node].durable;
}

/* A vote of an earlier term than the durable one cannot be given again either. */
static void rule_send_vote(const struct looked *l, const struct message *m)
{
    const struct shadow_vote *vote = &l->shadow->durable;
    uint64_t candidate = m->kind == MESSAGE_VOTE ? l->shadow->replica : m->to;
    if (vote->term < m->term || (vote->term == m->term && vote->vote != candidate)) {
        VIOLATION(l, "speaks of its vote for %llu in term %llu, durable is %llu in %llu", (ull)candidate,
                  (ull)m->term, (ull)vote->vote, (ull)vote->term);
    }
}

static void rule_send_result(const struct looked *l, const struct message *m)
{
    uint64_t last = m->append_result.last_index;
    const struct shadow_entry *e = shadow_at(l->shadow, last);
    if (m->append_result.rejected == 0 && last > 0 &&
        (e == NULL || e->batch > l->o->watches[l->shadow->node].durable)) {
        VIOLATION(l, "acknowledges %llu, which is not durable there", (ull)last);
    }
}

/* The snapshot that is offered is the applied prefix, with the configuration in force there. */
static void rule_send_snapshot(const struct looked *l, const struct message *m)
{
    uint64_t index = m->snapshot.last_index;
    const struct shadow_entry *e =
        index >= 1 && index <= l->twin->n ? &l->twin->applied[index - 1].entry : NULL;
    struct members members;
    if (e == NULL || e->term != m->snapshot.last_term || e->changed != m->snapshot.conf_index ||
        members_decode(m->snapshot.members, &members) != DKV_OK ||
        twin_hash_members(&members) != e->members) {
        VIOLATION(l, "offers a snapshot up to %llu of term %llu with the configuration of %llu", (ull)index,
                  (ull)m->snapshot.last_term, (ull)m->snapshot.conf_index);
    }
}

static void rule_trace(const struct looked *l, const struct message *m)
{
    static const char *const kinds[] = {"?",           "append",      "append_result", "vote",
                                        "vote_result", "timeout_now", "snapshot"};
    uint64_t a = 0;
    uint64_t b = 0;
    switch (m->kind) {
    case MESSAGE_APPEND:
        a = m->append.prev_index;
        b = m->append.n;
        break;
    case MESSAGE_APPEND_RESULT:
        a = m->append_result.rejected;
        b = m->append_result.last_index;
        break;
    case MESSAGE_VOTE_RESULT:
        a = m->vote_result.granted;
        b = m->vote_result.pre_vote;
        break;
    case MESSAGE_SNAPSHOT:
        a = m->snapshot.last_index;
        b = m->snapshot.last_term;
        break;
    case MESSAGE_VOTE:
    case MESSAGE_TIMEOUT_NOW:
        break;
    }
    sim_trace(l->o->sim, "group %u: replica %llu to %llu term %llu %s %llu %llu", m->group, (ull)m->from,
              (ull)m->to, (ull)m->term, kinds[m->kind], (ull)a, (ull)b);
}

void rule_send(const struct looked *l, struct slice body)
{
    struct message m;
    if (message_decode(body, &m, l->o->entries, APPEND_ENTRIES_MAX) != DKV_OK) {
        VIOLATION(l, "sends %zu bytes that cannot be read", body.len);
    }
    rule_trace(l, &m);
    bool pre_vote = (m.kind == MESSAGE_VOTE && m.vote.pre_vote) ||
                    (m.kind == MESSAGE_VOTE_RESULT && m.vote_result.pre_vote);
    if (m.term > l->shadow->durable.term && !pre_vote) {
        VIOLATION(l, "speaks in term %llu, durable is %llu", (ull)m.term, (ull)l->shadow->durable.term);
    }
    if (!pre_vote && (m.kind == MESSAGE_VOTE || (m.kind == MESSAGE_VOTE_RESULT && m.vote_result.granted))) {
        rule_send_vote(l, &m);
    }
    if (m.kind == MESSAGE_APPEND_RESULT) {
        rule_send_result(l, &m);
    }
    if (m.kind == MESSAGE_SNAPSHOT) {
        rule_send_snapshot(l, &m);
    }
}

/* ---- applying ----------------------------------------------------------------------------------------- */

/* However few vote while nodes are replaced, it is also one of as many replicas as the map has. */
static bool rule_majority(const struct looked *l, uint64_t index, uint64_t hash, uint64_t config)
{
    const struct members *m = twin_members(l->twin, config);
    size_t replicas = map_shard(l->o->sim->world->map, l->group)->replica_count;
    size_t holders = 0;
    if (m == NULL) {
        return false;
    }
    for (size_t i = 0; i < m->n; i++) {
        const struct shadow *s = oracle_shadow(l->twin, m->at[i].id);
        holders += m->at[i].role == MEMBER_VOTER && s != NULL && rule_is_durable(l, s, index, hash);
    }
    return holders > members_voters(m) / 2 && holders > replicas / 2;
}

/* The first to take entries for committed is their leader: a majority of the voters has each, those of the
 * configuration then in use. That may stand behind the entry, or the entry may have been committed by the one
 * before. It is judged then: the first to apply it may be a follower that has not got that configuration. */
static void rule_committed(const struct looked *l, uint64_t commit)
{
    const struct shadow *s = l->shadow;
    while (l->twin->committed < commit) {
        uint64_t index = ++l->twin->committed;
        const struct shadow_entry *e = shadow_at(s, index);
        if (e == NULL) {
            VIOLATION(l, "commits entry %llu, which it has not", (ull)index);
        }
        if (index > 1 && !rule_majority(l, index, e->hash, e->members) && /* all start with entry 1 */
            !rule_majority(l, index, e->hash, s->log[s->n - 1].members)) {
            VIOLATION(l, "commits entry %llu of term %llu, which is durable on no majority", (ull)index,
                      (ull)e->term);
        }
    }
}

void rule_apply(const struct looked *l, uint64_t index, const struct entry *entry)
{
    struct shadow *s = l->shadow;
    const struct shadow_entry *mine = shadow_at(s, index);
    if (index != s->applied + 1 || mine == NULL || mine->term != entry->term) {
        VIOLATION(l, "applies %llu after %llu", (ull)index, (ull)s->applied);
    }
    s->applied = index;
    if (index <= l->twin->n) {
        if (l->twin->applied[index - 1].entry.hash != mine->hash) {
            VIOLATION(l, "applies another entry at %llu (state machine safety)", (ull)index);
        }
        return;
    }
    rule_committed(l, index);
    uint64_t term = s->durable.term > mine->term ? s->durable.term : mine->term;
    twin_apply(l->o, l->group, mine, entry, term);
}

/* ---- after an event ----------------------------------------------------------------------------------- */

/* A leader has every entry that was committed in an earlier term. The hash of an entry is that of all before
 * it, too. */
static void rule_complete(const struct looked *l, uint64_t term)
{
    uint64_t i = l->twin->n;
    while (i > 0 && l->twin->applied[i - 1].in_term >= term) {
        i--;
    }
    const struct shadow_entry *e = shadow_at(l->shadow, i);
    if (i > 0 && (e == NULL || e->hash != l->twin->applied[i - 1].entry.hash)) {
        VIOLATION(l, "leads term %llu without the committed entry %llu (leader completeness)", (ull)term,
                  (ull)i);
    }
}

static void rule_leader(const struct looked *l, uint64_t term)
{
    struct twin *t = l->twin;
    t->leaders = seed_grow(t->leaders, &t->leaders_cap, (size_t)term + 1, sizeof *t->leaders);
    if (t->leaders[term] != 0 && t->leaders[term] != l->shadow->replica) {
        VIOLATION(l, "replica %llu leads term %llu, which %llu has led", (ull)l->shadow->replica, (ull)term,
                  (ull)t->leaders[term]);
    }
    t->leaders[term] = l->shadow->replica;
    if (l->shadow->lead_term != term) {
        l->shadow->lead_term = term;
        l->o->sim->totals.elections++;
        sim_trace(l->o->sim, "group %u: n%u leads term %llu", l->group, l->shadow->node, (ull)term);
        rule_complete(l, term);
    }
}

static void rule_config(const struct looked *l, const struct group *g)
{
    struct members members;
    uint64_t index = 0;
    const struct shadow_entry *last = shadow_at(l->shadow, l->shadow->n);
    group_members(g, &members, &index);
    uint64_t want = last == NULL ? 0 : last->changed;
    if (index != want || (want != 0 && twin_hash_members(&members) != last->members)) {
        VIOLATION(l, "uses the configuration of %llu, the latest in its log is %llu", (ull)index, (ull)want);
    }
}

void rule_status(const struct looked *l, const struct group *g)
{
    struct shadow *s = l->shadow;
    struct group_status status;
    group_status(g, &status);
    if (status.commit < s->commit) {
        VIOLATION(l, "commit index back from %llu to %llu", (ull)s->commit, (ull)status.commit);
    }
    s->commit = status.commit;
    rule_committed(l, status.commit);
    if (status.last != s->n || status.applied != s->applied) {
        VIOLATION(l, "says its log ends at %llu and is applied up to %llu, seen was %zu and %llu",
                  (ull)status.last, (ull)status.applied, s->n, (ull)s->applied);
    }
    if (status.role == ROLE_LEADER) {
        rule_leader(l, status.term);
    }
    rule_config(l, g);
    const struct host *h = &l->o->sim->world->hosts[s->node];
    uint64_t now = world_monotonic(h);
    const struct faults *faults = l->o->sim->faults;
    uint64_t still_ms = (STILL_MS + (faults == NULL ? 0 : faults_still_ms(faults))) * (100 + h->gains) / 100;
    if (status.role == ROLE_LEADER && now > group_deadline(g) + still_ms) {
        VIOLATION(l, "has a deadline long past: %llu", (ull)group_deadline(g));
    }
}

void rule_state(const struct looked *l)
{
    struct shadow *s = l->shadow;
    const struct host *h = &l->o->sim->world->hosts[s->node];
    struct replica *r = h->node == NULL ? NULL : node_replica(h->node, l->group);
    if (r == NULL || replica_self(r) != s->replica || s->applied == s->compared ||
        (s->applied < s->compared + s->compared / 16 + STATE_EVERY && s->applied != s->snapshot)) {
        return;
    }
    s->compared = s->applied;
    uint64_t hash = twin_state_hash(replica_state(r), replica_meta(r));
    if (s->applied > 0 && !l->twin->flipped && hash != l->twin->applied[s->applied - 1].state) {
        VIOLATION(l, "its state is not what the entries up to %llu make", (ull)s->applied);
    }
}

/* ---- states in doubt ---------------------------------------------------------------------------------- */

bool rule_is_sound(const struct oracle *o, const struct twin *t, const struct shadow *s, uint32_t group)
{
    struct replica *r = world_replica(o->sim->world, s->node, group);
    if (r == NULL || replica_self(r) != s->replica) {
        return !s->doubted;
    }
    uint64_t index = state_index(replica_state(r));
    return !replica_in_doubt(r) &&
           (index == 0 || twin_state_hash(replica_state(r), NULL) == t->applied[index - 1].state);
}

/* How many voters but that one (NULL: none) have drifted or are in doubt; all: how many there are. */
static size_t rule_drifted(const struct looked *l, const struct shadow *but, size_t *all)
{
    size_t drifted = 0;
    *all = 0;
    for (size_t i = 0; i < l->twin->shadows_n; i++) {
        const struct shadow *s = l->twin->shadows[i];
        *all += !s->lost;
        drifted += !s->lost && s != but && !rule_is_sound(l->o, l->twin, s, l->group);
    }
    return drifted;
}

/* Half of the voters or more have drifted: a snapshot carried it from one to the other before it was found.
 */
static bool rule_is_outvoted(const struct looked *l)
{
    size_t all = 0;
    size_t drifted = rule_drifted(l, NULL, &all);
    return 2 * drifted >= all;
}

bool oracle_is_outvoted(struct oracle *o, uint32_t shard)
{
    struct looked l = {.o = o, .twin = &o->twins[shard], .group = shard};
    return l.twin->flipped && rule_is_outvoted(&l);
}

void rule_doubt(const struct looked *l, bool begins)
{
    const struct host *h = &l->o->sim->world->hosts[l->shadow->node];
    struct replica *r = node_replica(h->node, l->group);
    uint64_t index = state_index(replica_state(r));
    l->shadow->doubted = begins;
    if (!l->twin->flipped) {
        VIOLATION(l, "is in doubt at %llu, and no bit was flipped", (ull)index);
    }
    if (twin_state_hash(replica_state(r), NULL) == l->twin->applied[index - 1].state) {
        /* Made anew; or what was wrong has been written over since; or it is the others that are wrong, which
         * cannot be seen later if they are down by then. */
        size_t all = 0;
        size_t others = rule_drifted(l, l->shadow, &all);
        l->o->sim->totals.outvoted |= begins && 2 * others > all;
        return;
    }
    if (rule_is_outvoted(l)) {
        l->o->sim->totals.outvoted = 1;
    } else if (!begins) {
        VIOLATION(l, "its state was made anew, and is not what the entries up to %llu make", (ull)index);
    }
}

/* ---- after a start ------------------------------------------------------------------------------------ */

void rule_found(const struct looked *l, const struct group_saved *saved, const struct shadow *was)
{
    const struct shadow *s = l->shadow;
    if (saved->term < was->durable.term ||
        (saved->term == was->durable.term && was->durable.vote != 0 && saved->vote != was->durable.vote)) {
        VIOLATION(l, "lost a durable vote: term %llu, was %llu", (ull)saved->term, (ull)was->durable.term);
    }
    if (saved->snapshot.index < was->marked) {
        VIOLATION(l, "lost its snapshot: %llu, was %llu", (ull)saved->snapshot.index, (ull)was->marked);
    }
    for (size_t i = saved->snapshot.index; i < was->n && was->log[i].batch == 0; i++) {
        if (i >= s->n || s->log[i].hash != was->log[i].hash) {
            VIOLATION(l, "lost the durable entry %zu", i + 1);
        }
    }
    for (uint64_t i = 1; i <= s->n; i++) {
        rule_match(l, i);
    }
    const struct shadow_entry *at = shadow_at(s, saved->snapshot.index);
    if (saved->snapshot.index > 0 && at->hash != l->twin->applied[saved->snapshot.index - 1].entry.hash) {
        VIOLATION(l, "its log before its snapshot up to %llu is not what was applied",
                  (ull)saved->snapshot.index);
    }
}
