/* import_send.c - the requests of an import: gathered, sealed, sent, answered. */
#include "dkvctl/import_internal.h"

#include "base/hash.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"
#include "proto/txn.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- answers ------------------------------------------------------------------------------------------ */

void import_fail(struct import *m, int code)
{
    m->report->code = data_worse(m->report->code, code);
    m->report->stopped = m->report->stopped || !m->ctl->keep_going;
}

void import_stop(struct import *m, int code)
{
    import_fail(m, code);
    m->report->stopped = true;
}

static void import_count(struct import *m, dkv_err err, uint64_t lines)
{
    uint64_t *to = err == DKV_OK        ? &m->report->stored
                   : err == DKV_UNKNOWN ? &m->report->unknown
                                        : &m->report->failed;
    *to += lines;
}

/* All its lines from this one on had the same end. */
static void import_take_rest(struct import *m, const struct part *p, uint32_t from, const struct reply *rep)
{
    char what[96];
    import_count(m, rep->err, p->n - from);
    if (rep->err == DKV_OK) {
        return;
    }
    if (p->n - from == 1) {
        snprintf(what, sizeof what, "%s: line %" PRIu64, m->plan->what, p->lines[from]);
    } else {
        snprintf(what, sizeof what, "%s: lines %" PRIu64 " to %" PRIu64, m->plan->what, p->lines[from],
                 p->lines[p->n - 1]);
    }
    progress_wipe(&m->progress);
    import_fail(m, out_failed(what, rep));
}

static void import_take_one(struct import *m, uint64_t line, struct slice key, dkv_err err)
{
    char what[64];
    import_count(m, err, 1);
    if (err != DKV_OK) {
        snprintf(what, sizeof what, "%s: line %" PRIu64, m->plan->what, line);
        progress_wipe(&m->progress);
        import_fail(m, data_key_failed(what, key, err));
    }
}

/* What became of each key of a batch. Returns of how many the answer tells. */
static uint32_t import_take_each(struct import *m, const struct part *p, struct slice answer)
{
    struct txn_reader keys;
    struct txn_results results;
    struct txn_result result = {0};
    txn_reader_init(&keys, buf_slice(&p->text));
    if (txn_results_init(&results, answer) != DKV_OK || results.n != p->n) {
        return 0;
    }
    for (uint32_t i = 0; i < p->n; i++) {
        if (txn_next_result(&results, &result) != DKV_OK) {
            return i;
        }
        import_take_one(m, p->lines[i], txn_next_op(&keys).key, result.err);
    }
    return p->n;
}

static void import_on_answer(struct client_call *call)
{
    struct part *p = CONTAINER(call, struct part, call);
    struct import *m = p->import;
    const struct reply lost = {.err = DKV_UNKNOWN, .detail = slice_str("the answer is malformed")};
    seen_take(m->ctl, &call->request, &call->reply);
    session_trace(m->ctl, call, p->place.begun_us);
    uv_stop(session_loop(m->ctl)); /* this may be a deadline, before the loop waits */
    if (call->request.op == OP_PUT || call->reply.err != DKV_OK) {
        import_take_rest(m, p, 0, &call->reply);
    } else {
        uint32_t told = import_take_each(m, p, call->reply.value);
        if (told < p->n) {
            import_take_rest(m, p, told, &lost);
        }
    }
    window_leave(&m->window, &p->place, call->reply.err, session_now_us());
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* Both have a key, or two that look alike. */
static bool part_overlaps(const struct part *a, const struct part *b)
{
    for (uint32_t i = 0, k = 0; i < a->n && k < b->n;) {
        if (a->hashes[i] == b->hashes[k]) {
            return true;
        }
        if (a->hashes[i] < b->hashes[k]) {
            i++;
        } else {
            k++;
        }
    }
    return false;
}

static int part_compare(const void *a, const void *b)
{
    const uint64_t *left = a;
    const uint64_t *right = b;
    return *left < *right ? -1 : *left > *right;
}

/* A free one to gather lines in; NULL: none is. */
static struct part *import_open(struct import *m)
{
    for (unsigned i = 0; i < m->part_count; i++) {
        struct part *p = &m->parts[i];
        if (!window_is_taken(&p->place)) {
            p->n = 0;
            p->call = (struct client_call){.cb = import_on_answer};
            buf_reset(&p->text);
            return p;
        }
    }
    return NULL;
}

void import_seal(struct import *m)
{
    struct part *p = m->open;
    m->sealed = true;
    if (p->call.request.op == OP_MPUT) {
        txn_put_counts(&p->text, &(struct txn_counts){.then_ops = p->n});
        buf_put(&p->text, buf_slice(&m->ops));
        p->call.request.value = buf_slice(&p->text);
        qsort(p->hashes, p->n, sizeof p->hashes[0], part_compare);
    }
    if (!buf_ok(&p->text) || !buf_ok(&m->ops)) {
        import_stop(m, out_no_memory());
    }
}

/* The held line as a request of its own: there are no batches, or none has room for it. */
static void part_put(struct part *p, const struct line_pair *pair)
{
    buf_put(&p->text, pair->key);
    buf_put(&p->text, pair->value);
    p->call.request = (struct request){.op = OP_PUT,
                                       .key = slice_of(p->text.data, pair->key.len),
                                       .value = slice_of(p->text.data + pair->key.len, pair->value.len)};
}

bool import_gather(struct import *m)
{
    size_t bytes = TXN_OP_OVERHEAD + m->held.key.len + m->held.value.len;
    bool alone = m->plan->batch == 1 || TXN_BODY_OVERHEAD + bytes > TXN_BYTES_MAX;
    if (m->open == NULL) {
        m->open = import_open(m);
        buf_reset(&m->ops);
    }
    struct part *p = m->open;
    if (p == NULL) {
        return false;
    }
    if (p->n > 0 && (alone || TXN_BODY_OVERHEAD + m->ops.len + bytes > TXN_BYTES_MAX)) {
        import_seal(m); /* and the line goes into the next one */
        return true;
    }
    p->hashes[p->n] = hash64(m->held.key);
    p->lines[p->n++] = m->line;
    if (alone) {
        part_put(p, &m->held);
    } else {
        p->call.request.op = OP_MPUT;
        txn_put_op(&m->ops, &(struct txn_op){.kind = TXN_PUT, .key = m->held.key, .value = m->held.value});
    }
    m->held = (struct line_pair){0};
    if (alone || p->n == m->plan->batch) {
        import_seal(m);
    }
    return true;
}

bool import_send(struct import *m)
{
    struct part *p = m->open;
    uint64_t now_us = session_now_us();
    if (!window_has_room(&m->window, p->text.len, now_us)) {
        return false;
    }
    for (unsigned i = 0; i < m->part_count; i++) {
        if (window_is_taken(&m->parts[i].place) && part_overlaps(&m->parts[i], p)) {
            return false;
        }
    }
    if (!seen_give(m->ctl, &p->call.request, &p->token)) {
        import_stop(m, out_no_memory());
        return false;
    }
    m->open = NULL;
    m->sealed = false;
    window_enter(&m->window, &p->place, p->text.len, now_us);
    p->call.request.timeout_ms = (uint32_t)m->ctl->timeout_ms;
    if (p->call.request.op == OP_MPUT) { /* a put each would have a shard remember too many of one client */
        session_identify(m->ctl, &p->call.request);
    }
    client_call(session_client(m->ctl), &p->call);
    return true;
}
