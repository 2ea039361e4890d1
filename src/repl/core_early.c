/* core_early.c - G17: an election as soon as the leader's process is known to be dead, not an election
 * timeout later; and a candidate that stood in vain stands again soon.
 *
 * The owner has evidence (peer/peers.h); every voter that has it does the same on its own:
 *   1. core_leader_died() forgets that leader, so that this voter grants what others ask for, and sets a
 *      time, by rank, so that two voters do not collide;
 *   2. at that time guard_early() moves the election timer, and the tick lets the library stand: a pre-vote
 *      first, as in any election;
 *   3. without a leader it stands again after a pause that doubles, until its timer runs out anyway.
 *
 * A candidate that stood in vain because its timer ran out by itself stands again in the same way. The first
 * voter whose timer runs out is denied by those who wait for the leader a little longer; were it to wait for
 * another timeout, and its log the only one that can win, then a shard would be without a leader for up to
 * four of them. Votes that nobody has denied are given the whole timeout: a disk may be slow. If that was not
 * enough the next ones are given twice as much, EARLY_PATIENCE times at most, and so are the pauses after a
 * denied one: a vote is told when it is durable, and with slow disks each one would come when the next
 * election has begun, or find that its voter has just stood itself.
 *
 * Such haste would spoil every election where disks or links take longer than a pause. So no time counts
 * while this replica's term and vote are on their way to the disk (core_vote_stored). Then it is calm for as
 * long as the votes of others should take, judged by its own write and by the first answer to its pre-vote:
 * it does not stand early, and passes over the pre-votes of all but its own candidate, or the loser of two
 * would depose the winner. And where ranks are too close for the links, so that two ask at once and would
 * both vote for themselves, the worse one makes no use of what it is granted for half a timeout.
 *
 * A voter that begins and hears of no leader for a rest and a heartbeat stands then, by rank: when all began
 * together, as after a power cut, nobody has to wait for a timeout. And a leader that stepped down because it
 * did not hear from a majority stands soon: if it can be heard again, its followers may have taken its last
 * heartbeats for fresh ones. They believe it that it leads no more. A leader that is deposed by a rival it
 * has not voted for stands soon, too: one who stood a moment too late lacks its first entry, and may not win.
 *
 * What can go wrong: entries that are not stored (the library would stay follower and wait for a whole
 * timeout): the time passes, and storing them is what starts it. Somebody else's election is under way: it is
 * given a pause (core_early_yield). The dead leader comes back into the library's memory by an offer of a
 * snapshot that was fetched meanwhile: forgotten again after every event. The evidence was wrong: the leader
 * is heard in that same term, and it is void.
 *
 * Why this is as safe as without: a leader is forgotten and a timer runs out early, and Raft's safety rests
 * on neither. Terms, votes and logs are checked as ever, and votes are told when they are durable. The worst
 * that wrong evidence does is an election that the pre-vote of a majority must allow, and whoever has no
 * evidence of his own denies it for as long as he hears the leader. */
#include "repl/core_internal.h"

#include "base/deadline.h"

#define EARLY_RANK_MS   15u /* between one voter's time and the next one's: most elections take less */
#define EARLY_JITTER_MS 5u
#define EARLY_PATIENCE  3u

/* Before the second attempt, up to twice that; doubled with each one. For pre-votes in vain no further than
 * EARLY_ASK_MS: a voter that comes back is to be asked soon. */
#define EARLY_PAUSE_MS 20u
#define EARLY_ASK_MS   640u

/* The leader this follower has is the dead one. Another one of the same term there never was. */
static bool early_holds_dead(const struct core *c)
{
    return c->early.dead != 0 && c->raft.state == RAFT_FOLLOWER &&
           c->raft.follower_state.current_leader.id == c->early.dead && c->raft.current_term == c->early.term;
}

/* This one's place among the voters but the dead one, in the order of the configuration, which is the same
 * everywhere; the first is the one that is meant to lead. Without that one each group begins with another, so
 * that one node does not stand for all groups first. */
static uint64_t early_rank(const struct core *c)
{
    uint64_t place = 0;
    uint64_t voters = 0;
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        if (server->role == RAFT_VOTER && server->id != c->early.dead) {
            place = server->id == c->config.self ? voters : place;
            voters++;
        }
    }
    ensure(voters > 0); /* this one */
    return c->early.dead == 0 ? place : (place + c->config.group) % voters;
}

/* It asks who would vote for it, and no more; or somebody has voted for another one in this term. */
static bool early_stands_in_vain(const struct core *c)
{
    return c->raft.state == RAFT_CANDIDATE &&
           (c->raft.candidate_state.in_pre_vote || c->early.denied == c->raft.current_term);
}

static bool early_awaits_votes(const struct core *c)
{
    return c->raft.state == RAFT_CANDIDATE && !c->raft.candidate_state.in_pre_vote;
}

/* It led this term, or the one before and has neither followed nor voted for anybody since. */
static bool early_led_last(const struct core *c)
{
    uint64_t term = c->raft.current_term;
    return c->lead_term == term || (c->lead_term != 0 && c->lead_term + 1 == term && c->raft.voted_for == 0);
}

/* It began and has heard of no leader yet, or led until now. */
static bool early_is_alone(const struct core *c)
{
    return c->raft.state == RAFT_FOLLOWER && c->raft.follower_state.current_leader.id == 0 &&
           (c->early.fresh || early_led_last(c));
}

/* Stand at that time, and again until the timer runs out. */
static void early_begin(struct core *c, uint64_t dead, uint64_t at_ms)
{
    c->early = (struct early){.dead = dead,
                              .term = c->raft.current_term,
                              .denied = c->early.denied,
                              .until_ms = raft_timeout(&c->raft),
                              .pause_ms = EARLY_PAUSE_MS << c->vacancy.patience};
    c->early.at_ms = at_ms < c->early.until_ms ? at_ms : c->early.until_ms;
}

void core_early_start(struct core *c)
{
    if (!core_guarded(c, GUARD_EARLY) || c->raft.state != RAFT_FOLLOWER ||
        raft_role(&c->raft) != RAFT_VOTER) {
        return;
    }
    uint64_t wait = (c->config.rest + 1) * c->config.heartbeat_ms + early_rank(c) * EARLY_RANK_MS;
    early_begin(c, 0, c->now + wait + rng_below(&c->rng, EARLY_JITTER_MS + 1));
    c->early.fresh = true;
}

void core_leader_died(struct core *c, uint64_t now_ms, uint64_t leader)
{
    core_clock(c, now_ms);
    if (!core_guarded(c, GUARD_EARLY) || leader == 0 || c->raft.state != RAFT_FOLLOWER ||
        c->raft.follower_state.current_leader.id != leader) {
        return;
    }
    c->early = (struct early){.dead = leader, .term = c->raft.current_term, .at_ms = UINT64_MAX};
    core_forget_leader(c);
    if (raft_role(&c->raft) == RAFT_VOTER) { /* else it votes when it is asked (G14), but never stands */
        early_begin(c, leader,
                    c->now + early_rank(c) * EARLY_RANK_MS + rng_below(&c->rng, EARLY_JITTER_MS + 1));
    }
}

uint64_t core_early_deadline(const struct core *c)
{
    if (c->early.at_ms == UINT64_MAX || c->installing || c->raft.last_stored != core_last(c)) {
        return UINT64_MAX;
    }
    return deadline_later(c->early.at_ms, c->vacancy.calm_ms);
}

void guard_early(struct core *c)
{
    uint64_t due = raft_timeout(&c->raft);
    if (c->now < core_early_deadline(c)) {
        return;
    }
    if (due > c->now) {
        c->raft.election_timer_start -= due - c->now; /* with less the library stays follower */
    }
    if (c->now >= c->early.until_ms) {
        c->early.at_ms = UINT64_MAX;
        return;
    }
    c->early.at_ms = c->now + c->early.pause_ms + rng_below(&c->rng, c->early.pause_ms + 1);
    c->early.pause_ms *= early_awaits_votes(c) || c->early.pause_ms < EARLY_ASK_MS ? 2 : 1;
    if (c->early.at_ms > c->early.until_ms) {
        c->early.at_ms = c->early.until_ms;
    }
}

void core_early_yield(struct core *c)
{
    uint64_t pause = c->now + EARLY_PAUSE_MS + rng_below(&c->rng, EARLY_PAUSE_MS + 1);
    if (c->early.at_ms < pause) {
        c->early.at_ms = pause;
    }
}

void core_early_heard(struct core *c, const struct message *m)
{
    if (m->from == c->early.dead && m->term == c->early.term) {
        c->early = (struct early){.at_ms = UINT64_MAX};
    }
}

/* Of two that ask for pre-votes at the same time: the one with the newer log, or else the lower id. */
static bool early_is_better(const struct core *c, const struct message *m)
{
    uint64_t last = core_last(c);
    if (m->vote.last_term != core_term_at(c, last)) {
        return m->vote.last_term > core_term_at(c, last);
    }
    return m->vote.last_index != last ? m->vote.last_index > last : m->from < c->config.self;
}

bool core_early_asked(struct core *c, const struct message *m)
{
    if (!core_guarded(c, GUARD_EARLY) || m->term <= c->raft.current_term) {
        return true;
    }
    if (c->raft.state == RAFT_FOLLOWER && c->raft.follower_state.current_leader.id == m->from) {
        core_forget_leader(c); /* whoever asks for a later term does not lead this one */
    }
    if (!m->vote.pre_vote) {
        return true;
    }
    if (c->now < c->vacancy.calm_ms && c->raft.voted_for != m->from) {
        return false;
    }
    if (c->raft.state == RAFT_CANDIDATE && c->vacancy.deferred_term != m->term && early_is_better(c, m)) {
        c->vacancy.deferred_term = m->term; /* once: that one may not hear the answers */
        c->vacancy.deferred_ms = c->now + c->config.election_ms / 2;
    }
    return true;
}

bool core_early_answered(struct core *c, const struct message *m)
{
    struct vacancy *v = &c->vacancy;
    if (v->stood_ms != 0 && !v->answered) {
        uint64_t waited_ms = c->now - v->stood_ms;
        v->answered = true;
        v->trip_ms = waited_ms < c->config.election_ms / 2 ? waited_ms : 0; /* so long is no link */
    }
    if (!m->vote_result.granted && !m->vote_result.pre_vote) {
        c->early.denied = m->term;
    }
    bool defers = m->term == v->deferred_term && c->now < v->deferred_ms;
    return !(defers && m->vote_result.granted && m->vote_result.pre_vote);
}

void core_early_late(struct core *c)
{
    c->vacancy.stood_ms = c->vacancy.stood_ms == 0 ? c->now : c->vacancy.stood_ms;
    if (early_awaits_votes(c) && c->vacancy.patience < EARLY_PATIENCE) {
        c->vacancy.patience++;
    }
}

static void early_give_time(struct core *c)
{
    if (early_awaits_votes(c) && c->asked_term != c->raft.current_term) {
        c->asked_term = c->raft.current_term;
        c->raft.candidate_state.randomized_election_timeout <<= c->vacancy.patience;
    }
}

static bool early_is_led(const struct core *c)
{
    return c->raft.state == RAFT_LEADER ||
           (c->raft.state == RAFT_FOLLOWER && c->raft.follower_state.current_leader.id != 0);
}

void core_vote_stored(struct core *c, uint64_t now_ms, uint64_t took_ms)
{
    core_clock(c, now_ms);
    if (early_is_led(c)) {
        return;
    }
    uint64_t answer_ms = c->vacancy.trip_ms + took_ms;
    uint64_t wait_ms = answer_ms + took_ms + rng_below(&c->rng, answer_ms + 1); /* a write may be ahead */
    uint64_t most_ms = 2 * c->config.election_ms;
    c->vacancy.calm_ms = c->now + (wait_ms < most_ms ? wait_ms : most_ms);
    c->raft.election_timer_start = c->now;
}

void core_early_settle(struct core *c)
{
    if (early_holds_dead(c)) {
        core_forget_leader(c);
    }
    if (early_is_led(c)) {
        c->early = (struct early){.at_ms = UINT64_MAX};
        c->vacancy = (struct vacancy){0};
        c->lead_term = c->raft.state == RAFT_LEADER ? c->lead_term : 0;
        return;
    }
    early_give_time(c);
    if (c->early.dead == 0 && !early_stands_in_vain(c) && !early_is_alone(c)) {
        c->early.at_ms = UINT64_MAX;
    } else if (core_guarded(c, GUARD_EARLY) && c->early.at_ms == UINT64_MAX &&
               raft_role(&c->raft) == RAFT_VOTER) {
        uint64_t pause = EARLY_PAUSE_MS << c->vacancy.patience;
        early_begin(c, 0, c->now + pause + rng_below(&c->rng, pause + 1));
    }
}
