/* dialed.c - the link to one peer, over the connection this node dials.
 *
 * The happy path: dialed_tick() asks for a connection, dialed_take() gets it and says HELLO, WELCOME comes
 * (dialed_on_welcome), frames are queued and flushed.
 *
 * What can go wrong: the dial fails, the stream breaks, no answer in HANDSHAKE_MS: idle, then dial again.
 * REFUSE, or an answer that is none, or of another node than the one expected: the same, with a longer pause.
 * Every one passes through dialed_close() and dialed_on_close(). */
#include "peer/peers_internal.h"

#include "base/log.h"
#include "base/mem.h"

#define LINK_TWIN_RETURNS 4u

static const unsigned dialed_next[DIALED_STATES] = {
    [DIALED_IDLE] = BIT(DIALED_DIALING),
    [DIALED_DIALING] = BIT(DIALED_GREETING) | BIT(DIALED_IDLE),
    [DIALED_GREETING] = BIT(DIALED_UP) | BIT(DIALED_CLOSING),
    [DIALED_UP] = BIT(DIALED_CLOSING),
    [DIALED_CLOSING] = BIT(DIALED_IDLE),
};

static void dialed_move(struct dialed *d, enum dialed_state to)
{
    ensure(dialed_next[d->state] & BIT(to));
    d->state = to;
}

struct dialed *dialed_new(struct peers *p, uint32_t node)
{
    struct dialed *d = mem_zalloc(1, sizeof *d);
    if (d != NULL) {
        d->peers = p;
        d->node = node;
        queue_init(&d->queue);
    }
    return d;
}

void dialed_free(struct dialed *d)
{
    ensure(d->stream == NULL);
    queue_drop(&d->queue);
    buf_fini(&d->input);
    mem_free(d);
}

void dialed_close(struct dialed *d, uint64_t retry_ms, const char *reason)
{
    if (d->state == DIALED_GREETING || d->state == DIALED_UP) {
        dialed_move(d, DIALED_CLOSING);
        d->retry_ms = retry_ms;
        d->reason = reason;
        d->stream->ops->close(d->stream, false);
    } else if (d->state == DIALED_IDLE) {
        d->at_ms = d->dialed_ms + retry_ms;
    }
}

/* The end of the stream, or of the hope for one. The pause counts from when the last dial ended: a link that
 * has stood for long is dialed again at once, so that a dead process shows itself by refusing. If it was
 * young, or its port outlived it a little, the next few dials follow soon. */
static void dialed_be_idle(struct dialed *d, uint64_t retry_ms)
{
    dialed_move(d, DIALED_IDLE);
    if (d->hurries > 0 && d->has_identity && !d->dead && retry_ms == LINK_RETRY_MS) {
        d->hurries--;
        retry_ms = LINK_HURRY_MS;
    }
    d->at_ms = d->dialed_ms + retry_ms;
}

/* An attempt has ended before the link was up. */
static void dialed_note_failure(struct dialed *d, const char *reason)
{
    uint64_t now_ms = d->peers->now_ms;
    if (d->warn_ms == 0) {
        d->warn_ms = now_ms + UNREACHABLE_AFTER_MS;
    } else if (now_ms >= d->warn_ms) {
        d->warn_ms = now_ms + UNREACHABLE_EVERY_MS;
        log_warn("event=unreachable node=%s address=%s reason=\"%s\"", d->name, text_of_address(&d->to).text,
                 reason);
    }
}

static void dialed_on_close(struct stream *s, dkv_err err)
{
    struct dialed *d = s->owner;
    struct peers *p = d->peers;
    if (d->state != DIALED_CLOSING) {
        dialed_move(d, DIALED_CLOSING);
        d->retry_ms = LINK_RETRY_MS;
        d->reason = peers_explain_close(s, err);
    }
    d->stream = NULL;
    buf_fini(&d->input);
    queue_drop(&d->queue);
    dialed_be_idle(d, d->retry_ms);
    if (d->announced) {
        d->announced = false;
        d->downs++;
        if (!p->closing) {
            log_info("event=link node=%s up=0 reason=\"%s\"", d->name, d->reason);
            p->config.on_link(p->config.ctx, d->node, false);
        }
    } else if (!p->closing && d->retry_ms > 0) { /* 0: peers_rehello(), which is no failure */
        dialed_note_failure(d, d->reason);
    }
    peers_stream_gone(p);
}

static void dialed_refuse(struct dialed *d, const char *what)
{
    peers_note_bad_input(d->peers, d->stream, what);
    dialed_close(d, REFUSED_RETRY_MS, what);
}

/* Is it the node we meant to call? */
static bool dialed_is_expected(const struct dialed *d, const struct peer_identity *who)
{
    return who->node == d->node && strcmp(who->name, d->name) == 0;
}

static void dialed_tell_death(struct dialed *d)
{
    struct peers *p = d->peers;
    if (d->has_identity && !d->dead && !p->closing) {
        d->dead = true;
        p->config.on_died(p->config.ctx, d->node);
    }
}

/* Two processes that greet in turn are both alive. A late greeting of a dead one looks so too, but not for
 * long. */
static void dialed_note_change(struct dialed *d, uint64_t boot)
{
    d->returns = boot == d->former_boot ? d->returns + 1 : 0;
    d->former_boot = d->identity.boot;
    if (d->returns == LINK_TWIN_RETURNS) {
        log_error("event=node_runs_twice node=%s reason=\"two processes greet as this node: stop the one "
                  "that was started from a copy of its data directory\"",
                  d->name);
    }
}

/* Of ALIVE, and of fragments. */
static bool dialed_both_know(const struct dialed *d)
{
    return d->identity.feature_level >= FRAME_ALIVE_LEVEL &&
           d->peers->self.feature_level >= FRAME_ALIVE_LEVEL;
}

void dialed_meet(struct dialed *d, const struct peer_identity *who)
{
    if (d->has_identity && d->identity.boot != who->boot) {
        dialed_note_change(d, who->boot);
        dialed_tell_death(d);
    }
    d->has_identity = true;
    d->dead = false;
    d->identity = *who;
    d->queue.splits = dialed_both_know(d);
}

/* Not at each time the link comes up: one that comes and goes is dialed no faster than before. */
static void dialed_grant_hurries(struct dialed *d)
{
    if (d->hurries < LINK_HURRIES && d->dialed_ms >= d->renewed_ms + LINK_RETRY_MS) {
        d->hurries = LINK_HURRIES;
        d->renewed_ms = d->dialed_ms;
    }
}

/* The periods of all links begin together, so that an idle node wakes once for them. */
static uint64_t dialed_next_period(const struct dialed *d)
{
    return (d->peers->now_ms / LINK_ALIVE_MS + 1) * LINK_ALIVE_MS;
}

static void dialed_on_welcome(struct dialed *d, const struct frame *f)
{
    struct peers *p = d->peers;
    struct welcome w;
    if (welcome_decode(f->body, &w) != DKV_OK) {
        dialed_refuse(d, "malformed WELCOME");
        return;
    }
    if (!dialed_is_expected(d, &w.who) || w.who.cluster != p->self.cluster) {
        dialed_refuse(d, "WELCOME of another node than was called");
        return;
    }
    dialed_move(d, DIALED_UP);
    d->at_ms = dialed_next_period(d);
    d->unheard_periods = 0;
    dialed_grant_hurries(d);
    dialed_meet(d, &w.who);
    if (d->state != DIALED_UP) {
        return; /* the owner closed it all */
    }
    d->announced = true;
    d->warn_ms = 0;
    log_info("event=link node=%s up=1", d->name);
    p->config.on_link(p->config.ctx, d->node, true);
    if (!p->closing) {
        struct peer_answer answer = {.who = &w.who, .knew = w.knew};
        p->config.on_answer(p->config.ctx, d->node, &answer);
    }
}

static void dialed_on_refuse(struct dialed *d, const struct frame *f)
{
    struct peers *p = d->peers;
    struct refuse r;
    if (refuse_decode(f->body, &r) != DKV_OK) {
        dialed_refuse(d, "malformed REFUSE");
        return;
    }
    if (!dialed_is_expected(d, &r.who)) {
        dialed_refuse(d, "REFUSE of another node than was called");
        return;
    }
    p->stats.refused_by++;
    dialed_close(d, REFUSED_RETRY_MS, "it refuses this node");
    struct peer_answer answer = {.who = &r.who, .err = r.err, .detail = r.detail};
    p->config.on_answer(p->config.ctx, d->node, &answer);
}

/* One answer is all that may come this way: what the peer has to say later comes over the connection it
 * dials. */
static bool dialed_on_frame(void *side, const struct frame *f)
{
    struct dialed *d = side;
    bool greeting = d->state == DIALED_GREETING;
    if (greeting && f->kind == FRAME_WELCOME) {
        dialed_on_welcome(d, f);
    } else if (greeting && f->kind == FRAME_REFUSE) {
        dialed_on_refuse(d, f);
    } else {
        dialed_refuse(d, "unexpected frame on a dialed connection");
    }
    return d->state == DIALED_UP;
}

static void dialed_on_data(struct stream *s, struct slice bytes)
{
    struct dialed *d = s->owner;
    if (d->state == DIALED_CLOSING) {
        return;
    }
    dkv_err err = peers_input(&d->input, bytes, dialed_on_frame, d);
    if (err == DKV_OK && d->input.len > GREETING_FRAME_MAX) {
        err = DKV_TOO_LARGE;
    }
    if (err != DKV_OK && d->state != DIALED_CLOSING) {
        /* The first bytes of another protocol, read as the length of a frame, are far too many. */
        bool foreign = d->state == DIALED_GREETING && err == DKV_TOO_LARGE;
        dialed_refuse(d, foreign ? "what answers is no peer port of dkv" : err_text(err));
    }
}

static const struct stream_events dialed_events = {
    .on_data = dialed_on_data,
    .on_close = dialed_on_close,
};

static void dialed_say_hello(struct dialed *d)
{
    struct hello hello = {.to = d->node, .who = d->peers->self};
    struct buf body = {0};
    struct buf out = {0};
    greeting_encode(&hello, &body);
    struct frame f = {.kind = FRAME_HELLO, .body = buf_slice(&body)};
    frame_encode(&f, &out);
    if (buf_ok(&body) && buf_ok(&out)) {
        d->stream->ops->write(d->stream, &out);
    } else {
        dialed_close(d, LINK_RETRY_MS, err_text(DKV_NO_MEMORY)); /* there may be some later */
    }
    buf_fini(&body);
    buf_fini(&out);
}

bool dialed_is_silent(const struct dialed *d)
{
    return d->state == DIALED_UP && d->unheard_periods > LINK_ALIVE_MISSED_MAX;
}

void dialed_hear(struct dialed *d)
{
    if (dialed_is_silent(d)) {
        log_info("event=silent node=%s silent=0", d->name);
    }
    d->unheard_periods = 0;
}

void dialed_unheard(struct dialed *d)
{
    struct peers *p = d->peers;
    if (d->state != DIALED_UP) {
        queue_drop(&d->queue); /* answers that waited for the link */
    }
    if (!p->closing) {
        p->config.on_unheard(p->config.ctx, d->node);
    }
}

void dialed_fail(struct dialed *d, bool refused, const char *reason)
{
    d->dialed_ms = d->peers->now_ms;
    dialed_note_failure(d, reason);
    if (refused && d->heard == NULL) {
        dialed_tell_death(d); /* this link is down, or there would be no dial */
    }
    dialed_be_idle(d, LINK_RETRY_MS);
}

void dialed_take(struct dialed *d, struct stream *s)
{
    d->dialed_ms = d->peers->now_ms;
    dialed_move(d, DIALED_GREETING);
    d->at_ms = d->dialed_ms + HANDSHAKE_MS;
    d->stream = s;
    s->owner = d;
    s->events = &dialed_events;
    d->peers->streams++;
    dialed_say_hello(d);
}

static void dialed_begin_period(struct dialed *d)
{
    d->at_ms = dialed_next_period(d);
    if (!dialed_is_silent(d) && ++d->unheard_periods > LINK_ALIVE_MISSED_MAX) {
        log_warn("event=silent node=%s silent=1", d->name);
    }
    dialed_send(d, &(struct frame){.kind = FRAME_ALIVE}, true); /* no room: then enough is on its way */
}

void dialed_tick(struct dialed *d)
{
    struct peers *p = d->peers;
    if (p->now_ms < dialed_deadline(d)) {
        return;
    }
    if (d->state == DIALED_UP) {
        dialed_begin_period(d);
        return;
    }
    if (d->state == DIALED_GREETING) {
        dialed_close(d, LINK_RETRY_MS, "connected, but the greeting is not answered");
        return;
    }
    dialed_move(d, DIALED_DIALING);
    p->dials++;
    p->config.dial(p->config.ctx, d->node, &d->to);
}

uint64_t dialed_deadline(const struct dialed *d)
{
    if (d->state == DIALED_UP) {
        return dialed_both_know(d) ? d->at_ms : UINT64_MAX;
    }
    return d->state == DIALED_IDLE || d->state == DIALED_GREETING ? d->at_ms : UINT64_MAX;
}

static bool dialed_takes(const struct dialed *d, const struct frame *f)
{
    bool waits = f->kind == FRAME_REPLY && d->heard != NULL && d->state != DIALED_CLOSING;
    return d->state == DIALED_UP || waits;
}

bool dialed_send(struct dialed *d, const struct frame *f, bool urgent)
{
    if (!dialed_takes(d, f)) {
        return false;
    }
    dkv_err err = queue_put(&d->queue, f, urgent);
    if (err == DKV_NO_MEMORY) {
        queue_drop(&d->queue); /* half a frame may be in it */
        dialed_close(d, LINK_RETRY_MS, err_text(err));
    }
    if (err != DKV_OK) {
        peers_note_drop(d->peers, d, f->body.len);
    }
    return err == DKV_OK;
}
