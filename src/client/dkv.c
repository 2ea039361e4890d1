/* dkv.c - clients of libdkv: how they begin and end, and how a call gets from an operation to its reply.
 *
 * Happy path: an operation makes a call (call_new) and gives it to the client; the client's callback makes
 * the reply; dkv_wait() or the function given to dkv_then() hands it out, and dkv_free() ends it.
 *
 * What can go wrong: a call in a child process, after fork(): nothing of the client is touched, for its lock
 * may be held and its connections are the parent's; dkv_close() with calls under way: the client cancels
 * them, and those that nobody waits for are freed. */
#include "client/dkv_internal.h"

#include "base/limits.h"
#include "base/mem.h"

#include <pthread.h>
#include <unistd.h>

static const struct refusal child = {DKV_CANCELED,
                                     "the client belongs to the process that opened it, not to its child"};
static const struct dkv_reply without_memory = {
    .error = DKV_NO_MEMORY, .message = "out of memory", .value = {"", 0}, .node = "", .leader = ""};

#define NO_WAIT "a client on a loop answers through dkv_then(), and cannot be waited for"

/* The call goes on all the same, so a write may happen. */
static const struct dkv_reply without_wait = {
    .error = DKV_BAD_REQUEST, .message = NO_WAIT, .value = {"", 0}, .node = "", .leader = ""};
static const struct dkv_reply write_without_wait = {
    .error = DKV_UNKNOWN, .message = NO_WAIT, .value = {"", 0}, .node = "", .leader = ""};

const char *dkv_error_text(dkv_err error)
{
    return err_text(error);
}

static void dkv_enter(const struct dkv *db)
{
    if (db->crew != NULL) {
        crew_enter(db->crew);
    }
}

static void dkv_leave(const struct dkv *db)
{
    if (db->crew != NULL) {
        crew_leave(db->crew);
    }
}

static bool dkv_is_ours(const struct dkv *db)
{
    return db->pid == getpid();
}

/* ---- clients ------------------------------------------------------------------------------------------ */

static void dkv_release(struct dkv *db)
{
    if (db->crew != NULL) {
        crew_free(db->crew);
    }
    token_fini(&db->session);
    pack_doc_free(db->doc);
    mem_free(db);
}

static dkv_err dkv_connect(struct dkv *db, const char *endpoints, const struct dkv_options *options)
{
    struct address list[NODES_MAX];
    uint32_t timeout_ms = options->timeout_ms == 0 ? TIMEOUT_MS_DEFAULT : options->timeout_ms;
    struct client_config config = {
        .endpoints = list, .timeout_ms = timeout_ms, .learn = !options->only_listed, .direct = true};
    if (text_parse_addresses(slice_str(endpoints), list, NODES_MAX, &config.endpoint_count) != DKV_OK) {
        return DKV_BAD_REQUEST;
    }
    if (options->loop != NULL) {
        db->client = client_uv_new(options->loop, &config);
    } else {
        db->crew = crew_new(&config);
        db->client = db->crew == NULL ? NULL : crew_client(db->crew);
    }
    return db->client == NULL ? DKV_NO_MEMORY : DKV_OK;
}

dkv_err dkv_open(struct dkv **db, const char *endpoints, const struct dkv_options *options)
{
    static const struct dkv_options usual;
    const struct dkv_options *o = options == NULL ? &usual : options;
    *db = NULL;
    if (endpoints == NULL || o->timeout_ms > TIMEOUT_MS_MAX || !ASK_IS_USUAL(o)) {
        return DKV_BAD_REQUEST;
    }
    struct dkv *made = mem_zalloc(1, sizeof *made);
    if (made == NULL) {
        return DKV_NO_MEMORY;
    }
    made->keepers = 1;
    made->pid = getpid();
    made->has_session = o->session;
    made->doc = pack_doc_new();
    dkv_err err = made->doc == NULL ? DKV_NO_MEMORY : dkv_connect(made, endpoints, o);
    if (err != DKV_OK) {
        dkv_release(made);
        return err;
    }
    *db = made;
    return DKV_OK;
}

static void dkv_on_closed(void *ctx)
{
    dkv_release(ctx); /* after the callbacks of all calls */
}

/* Inside: leave, and keep the client no longer. */
static void dkv_leave_for_good(struct dkv *db)
{
    bool last = --db->keepers == 0;
    dkv_leave(db);
    if (last && db->crew != NULL) {
        dkv_release(db);
    }
}

/* Around all that runs the loop of a crew: a thread that ended in it would keep the lock, or count as the one
 * that polls, for ever. Returns what to give to dkv_allow_cancel(). */
static int dkv_forbid_cancel(void)
{
    int before;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    return before;
}

static void dkv_allow_cancel(int before)
{
    pthread_setcancelstate(before, &before);
}

void dkv_close(struct dkv *db)
{
    if (db == NULL || !dkv_is_ours(db)) {
        return;
    }
    if (db->crew != NULL) {
        int before = dkv_forbid_cancel();
        dkv_enter(db);
        crew_close(db->crew);
        dkv_leave_for_good(db);
        dkv_allow_cancel(before);
    } else {
        client_close(db->client, dkv_on_closed, db);
    }
}

/* ---- sessions ----------------------------------------------------------------------------------------- */

dkv_err dkv_session(struct dkv *db, char *text, size_t size)
{
    struct buf bytes = {0};
    struct buf line = {0};
    if (!db->has_session || !dkv_is_ours(db)) {
        return DKV_BAD_REQUEST;
    }
    dkv_enter(db);
    token_encode(&db->session, &bytes);
    dkv_leave(db);
    token_format(buf_slice(&bytes), &line);
    buf_put_u8(&line, '\0');
    dkv_err err = !buf_ok(&bytes) || !buf_ok(&line) ? DKV_NO_MEMORY
                  : line.len > size                 ? DKV_TOO_LARGE
                                                    : DKV_OK;
    if (err == DKV_OK) {
        memcpy(text, line.data, line.len);
    }
    buf_fini(&line);
    buf_fini(&bytes);
    return err;
}

dkv_err dkv_join_session(struct dkv *db, const char *text)
{
    struct buf bytes = {0};
    struct token seen = {0};
    if (!db->has_session || !dkv_is_ours(db)) {
        return DKV_BAD_REQUEST;
    }
    dkv_err err = token_parse(slice_str(text), &bytes);
    err = !buf_ok(&bytes) ? DKV_NO_MEMORY : err == DKV_OK ? token_decode(buf_slice(&bytes), &seen) : err;
    if (err == DKV_OK) {
        dkv_enter(db);
        err = token_is_foreign(&db->session, seen.cluster) ? DKV_BAD_REQUEST : DKV_OK;
        token_merge(&db->session, &seen);
        dkv_leave(db);
    }
    token_fini(&seen);
    buf_fini(&bytes);
    return err == DKV_MALFORMED ? DKV_BAD_REQUEST : err;
}

/* ---- calls -------------------------------------------------------------------------------------------- */

void call_free(struct dkv_call *c)
{
    buf_fini(&c->sent);
    buf_fini(&c->seen);
    buf_fini(&c->cursor);
    buf_fini(&c->got);
    mem_free(c->items);
    mem_free(c);
}

static struct refusal call_measure(const struct request *q)
{
    bool has_body = q->op == OP_MGET || q->op == OP_MPUT || q->op == OP_TXN;
    if (has_body && q->value.len > VALUE_BYTES_MAX) {
        return (struct refusal){DKV_TOO_LARGE,
                                "the keys and values of one request have up to 1 MiB together"};
    }
    bool fits = q->key.len <= KEY_BYTES_MAX && q->fence.len <= KEY_BYTES_MAX &&
                q->from.len <= KEY_BYTES_MAX && q->to.len <= KEY_BYTES_MAX &&
                q->value.len <= VALUE_BYTES_MAX && q->token.len <= VALUE_BYTES_MAX;
    return fits ? (struct refusal){DKV_OK, NULL} : (struct refusal){DKV_TOO_LARGE, CLIENT_TOO_LARGE};
}

/* Copy what the request points to. */
static struct refusal call_keep(struct dkv_call *c)
{
    struct request *q = &c->inner.request;
    struct slice *const parts[] = {&q->key, &q->value, &q->fence, &q->from, &q->to, &q->token};
    size_t len = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        len += parts[i]->len;
    }
    uint8_t *at = buf_extend(&c->sent, len);
    if (at == NULL) {
        return (struct refusal){DKV_NO_MEMORY, NULL};
    }
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        size_t part = parts[i]->len;
        if (part > 0) {
            memcpy(at, parts[i]->data, part);
        }
        *parts[i] = slice_of(at, part);
        at += part;
    }
    c->kept = true;
    return (struct refusal){DKV_OK, NULL};
}

static void call_on_reply(struct client_call *inner)
{
    struct dkv_call *c = CONTAINER(inner, struct dkv_call, inner);
    call_take(c, &inner->reply);
    if (c->db->crew != NULL && !c->forgotten) {
        crew_done(c->db->crew, &c->wait);
        return;
    }
    c->db->keepers--; /* never the last: whoever is closing is one */
    if (c->then != NULL) {
        c->then(&c->reply, c->ctx);
    } else {
        call_free(c);
    }
}

/* What the client has seen goes with it. False: no memory. */
static bool call_give_session(struct dkv_call *c)
{
    struct request *q = &c->inner.request;
    if (!c->db->has_session || q->op == OP_WATCH) {
        return true;
    }
    buf_reset(&c->seen);
    token_encode(&c->db->session, &c->seen);
    q->token = buf_slice(&c->seen);
    q->want_token = true;
    return buf_ok(&c->seen);
}

static void call_begin(struct dkv_call *c)
{
    struct dkv *db = c->db;
    if (!dkv_is_ours(db)) {
        call_refuse(c, child);
        return;
    }
    dkv_enter(db);
    if (call_give_session(c)) {
        c->stillborn = false;
        c->wait = (struct crew_wait){0};
        c->inner.cb = call_on_reply;
        db->keepers++;
        client_call(db->client, &c->inner);
    } else {
        call_refuse(c, (struct refusal){DKV_NO_MEMORY, NULL});
    }
    dkv_leave(db);
}

struct dkv_call *call_new(struct dkv *db, const struct request *req, struct refusal wrong)
{
    struct dkv_call *c = mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    c->db = db;
    c->inner.request = *req;
    wrong = wrong.err == DKV_OK ? call_measure(req) : wrong;
    wrong = wrong.err == DKV_OK ? call_keep(c) : wrong;
    if (wrong.err == DKV_OK) {
        call_begin(c);
    } else {
        call_refuse(c, wrong);
    }
    return c;
}

const struct dkv_reply *dkv_wait(struct dkv_call *call)
{
    if (call == NULL) {
        return &without_memory;
    }
    struct dkv *db = call->db;
    if (call->stillborn) {
        return &call->reply;
    }
    if (!dkv_is_ours(db)) { /* it was begun by the parent */
        call_refuse(call, child);
        return &call->reply;
    }
    if (db->crew == NULL) { /* it is freed when it is answered */
        return op_is_change(call->inner.request.op) ? &write_without_wait : &without_wait;
    }
    int before = dkv_forbid_cancel();
    dkv_enter(db);
    crew_wait(db->crew, &call->wait);
    dkv_leave_for_good(db);
    dkv_allow_cancel(before);
    return &call->reply;
}

/* Of a client without a loop. */
static void call_forget(struct dkv_call *c)
{
    struct dkv *db = c->db;
    dkv_enter(db);
    if (c->wait.done) {
        call_free(c);
        dkv_leave_for_good(db);
    } else {
        c->forgotten = true;
        dkv_leave(db);
    }
}

dkv_err dkv_then(struct dkv_call *call, dkv_reply_cb then, void *ctx)
{
    if (call == NULL) {
        return DKV_NO_MEMORY;
    }
    if (!call->stillborn && !dkv_is_ours(call->db)) { /* it was begun by the parent */
        call_refuse(call, child);
    }
    if (call->stillborn) {
        dkv_err err = call->reply.error;
        call_free(call);
        return err;
    }
    if (call->db->crew != NULL) {
        dkv_err misuse = op_is_change(call->inner.request.op) ? DKV_UNKNOWN : DKV_BAD_REQUEST;
        call_forget(call);
        return then == NULL ? DKV_OK : misuse;
    }
    call->then = then;
    call->ctx = ctx;
    return DKV_OK;
}

struct dkv_call *dkv_next(const struct dkv_reply *reply)
{
    struct dkv_call *c = reply->call;
    if (c == NULL) {
        return NULL; /* there was no memory, nor is there now */
    }
    enum op op = c->inner.request.op;
    if (op != OP_SCAN && op != OP_WATCH) {
        call_refuse(c, (struct refusal){DKV_BAD_REQUEST, "only scans and watches go on"});
    } else if (c->at_end) {
        call_refuse(c, (struct refusal){DKV_NOT_FOUND, "that was the last page"});
    } else if (c->kept) { /* else nothing has changed */
        call_begin(c);
    }
    return c;
}

void dkv_free(const struct dkv_reply *reply)
{
    if (reply != NULL && reply->call != NULL) {
        call_free(reply->call);
    }
}
