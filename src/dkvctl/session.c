/* session.c - one client on one loop.
 *
 * A call runs the loop until its callback has fired. The signals that end a command are blocked meanwhile,
 * and read from a signalfd(2); between calls they end the process by themselves. With handlers of libuv, one
 * that came in the last turn of the loop would be lost. */
#include "dkvctl/session.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/hello.h"
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"
#include "dkvctl/watchdog.h"
#include "net/process.h"
#include "proto/member_view.h"
#include "proto/shard_view.h"
#include "topo/map.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>
#include <uv.h>

#define SESSION_SILENT_MS 1000u /* at a terminal it is said then that there is no answer yet */

struct session {
    uv_loop_t loop;
    sigset_t ends;            /* the signals that end a command, */
    int signal_fd;            /* where they are read while they are blocked, */
    uv_poll_t signals;        /* and its handle */
    struct watchdog watchdog; /* runs while they are blocked */
    uv_timer_t silence;
    struct client *client;
    struct ctl *ctl; /* of the command that is guarded */
    struct client_call call;
    struct reply reply;
    struct buf keep;  /* of reply */
    struct buf token; /* of the call's request */
    bool done;
    bool asked;                  /* a call was made before */
    uint64_t deadline_us;        /* of the running command; 0: not begun */
    session_signal_cb on_signal; /* see session_catch(); NULL: none is blocked */
    void *signal_ctx;
    bool (*on_interrupt)(void *ctx); /* see session_guard() */
    void *interrupt_ctx;
};

uint64_t session_now_us(void)
{
    return clock_us(); /* a lease that ends while this machine sleeps is over */
}

static void session_read_signals(struct session *s)
{
    struct signalfd_siginfo info;
    while (s->on_signal != NULL && read(s->signal_fd, &info, sizeof info) == sizeof info) {
        s->on_signal(s->signal_ctx, (int)info.ssi_signo);
    }
}

static void session_on_signals(uv_poll_t *handle, int status, int events)
{
    (void)status;
    (void)events;
    session_read_signals(CONTAINER(handle, struct session, signals));
}

/* False: there is no descriptor, and no handle. */
static bool session_open_signals(struct session *s)
{
    sigemptyset(&s->ends);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (process_is_told_to_end_by(process_end_signals[i])) {
            sigaddset(&s->ends, process_end_signals[i]);
            (void)signal(process_end_signals[i], SIG_DFL); /* else ignored between calls, but not in them */
        }
    }
    s->signal_fd = signalfd(-1, &s->ends, SFD_NONBLOCK | SFD_CLOEXEC);
    if (s->signal_fd < 0) {
        return false;
    }
    if (uv_poll_init(&s->loop, &s->signals, s->signal_fd) != 0) {
        close(s->signal_fd);
        return false;
    }
    uv_poll_start(&s->signals, UV_READABLE, session_on_signals);
    uv_unref((uv_handle_t *)&s->signals);
    return true;
}

static struct session *session_new(const struct ctl *ctl)
{
    struct session *s = mem_zalloc(1, sizeof *s);
    if (s == NULL || uv_loop_init(&s->loop) != 0) {
        mem_free(s);
        return NULL;
    }
    if (!session_open_signals(s)) {
        ensure(uv_loop_close(&s->loop) == 0);
        mem_free(s);
        return NULL;
    }
    uv_timer_init(&s->loop, &s->silence);
    s->silence.data = s;
    const struct client_config config = {.endpoints = ctl->endpoints,
                                         .endpoint_count = ctl->endpoint_count,
                                         .timeout_ms = ctl->timeout_ms,
                                         .learn = true,
                                         .direct = true,
                                         .excuses_pauses = true};
    s->client = client_uv_new(&s->loop, &config);
    return s;
}

static void session_free(struct session *s)
{
    if (s->client != NULL) {
        client_close(s->client, NULL, NULL);
    }
    uv_close((uv_handle_t *)&s->signals, NULL);
    close(s->signal_fd);
    uv_close((uv_handle_t *)&s->silence, NULL);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&s->loop) == 0);
    buf_fini(&s->keep);
    buf_fini(&s->token);
    mem_free(s);
}

/* The session, opened by its first use. NULL: no memory. */
static struct session *session_of(struct ctl *ctl)
{
    if (ctl->session == NULL) {
        struct session *s = session_new(ctl);
        if (s != NULL && s->client == NULL) {
            session_free(s);
            s = NULL;
        }
        ctl->session = s;
    }
    return ctl->session;
}

void session_close(struct ctl *ctl)
{
    if (ctl->session != NULL) {
        session_free(ctl->session);
        ctl->session = NULL;
    }
}

void *session_loop(struct ctl *ctl)
{
    struct session *s = session_of(ctl);
    return s == NULL ? NULL : &s->loop;
}

struct client *session_client(struct ctl *ctl)
{
    struct session *s = session_of(ctl);
    return s == NULL ? NULL : s->client;
}

void session_renew(struct ctl *ctl)
{
    if (ctl->session != NULL) {
        ctl->session->deadline_us = 0;
    }
}

static void session_leave(struct ctl *ctl)
{
    fflush(stdout);
    seen_save(ctl);
}

void session_hurry(struct ctl *ctl)
{
    watchdog_tell(&ctl->session->watchdog);
}

void session_end_by(struct ctl *ctl, int number)
{
    session_leave(ctl);
    raise(number);
    pthread_sigmask(SIG_UNBLOCK, &ctl->session->ends, NULL);
    _Exit(128 + number); /* process 1 outlives the signal */
}

static void session_on_signal(void *ctx, int number)
{
    struct session *s = ctx;
    session_hurry(s->ctl);
    if (!s->on_interrupt(s->interrupt_ctx)) {
        session_end_by(s->ctl, number);
    }
    out_error("interrupted: the write may have happened or may yet happen");
    session_leave(s->ctl);
    _Exit(err_exit_code(DKV_UNKNOWN));
}

void session_catch(struct ctl *ctl, session_signal_cb on_signal, void *ctx)
{
    struct session *s = session_of(ctl);
    if (s != NULL) {
        s->ctl = ctl;
        s->on_signal = on_signal;
        s->signal_ctx = ctx;
        watchdog_start(&s->watchdog);
        pthread_sigmask(SIG_BLOCK, &s->ends, NULL);
    }
}

void session_guard(struct ctl *ctl, bool (*on_interrupt)(void *ctx), void *ctx)
{
    struct session *s = session_of(ctl);
    if (s != NULL) {
        s->on_interrupt = on_interrupt;
        s->interrupt_ctx = ctx;
        session_catch(ctl, session_on_signal, s);
    }
}

void session_hear(struct ctl *ctl)
{
    session_read_signals(ctl->session);
}

void session_unguard(struct ctl *ctl)
{
    if (ctl->session != NULL) {
        session_read_signals(ctl->session);
        ctl->session->on_signal = NULL;
        pthread_sigmask(SIG_UNBLOCK, &ctl->session->ends, NULL);
        watchdog_stop(&ctl->session->watchdog);
    }
}

bool session_has_sent(const struct ctl *ctl)
{
    return ctl->session->call.attempts > 0;
}

void session_trace(const struct ctl *ctl, const struct client_call *call, uint64_t begun_us)
{
    const struct reply *rep = &call->reply;
    if (ctl->trace) {
        struct buf text = {0};
        buf_printf(&text, "trace: op=%s outcome=\"%s\" endpoint=", op_name(call->request.op),
                   err_text(rep->err));
        if (call->endpoint != NULL) {
            buf_put_text(&text, text_of_address(call->endpoint).text);
        }
        buf_put_text(&text, " node=");
        text_escape(rep->node, NODE_NAME_MAX, &text);
        buf_put_text(&text, " leader=");
        text_escape(slice_or(rep->leader, "-"), NODE_NAME_MAX, &text);
        uint64_t us = session_now_us() - begun_us;
        buf_printf(&text, " shard=%u hops=%d attempts=%u index=%llu epoch=%llu latency=%llu.%03llums\n",
                   (unsigned)rep->shard, rep->forwarded ? 1 : 0, call->attempts,
                   (unsigned long long)rep->index, (unsigned long long)rep->epoch,
                   (unsigned long long)us / 1000, (unsigned long long)us % 1000);
        fwrite(text.data, 1, text.len, stderr);
        buf_fini(&text);
    } else if (ctl->verbose && call->attempts > 1) {
        bool given_up = rep->err == DKV_UNAVAILABLE || rep->err == DKV_UNKNOWN;
        out_note(ctl, "%s was %s attempt %u, %s %s", op_name(call->request.op),
                 given_up ? "given up after" : "answered at", call->attempts, given_up ? "at" : "by",
                 text_of_address(call->endpoint).text);
    }
}

static void session_on_reply(struct client_call *call)
{
    struct session *s = CONTAINER(call, struct session, call);
    client_keep_reply(call, &s->reply, &s->keep);
    s->done = true;
    uv_stop(&s->loop); /* a call can end at its deadline, before the loop waits */
}

/* Of an answer that is there, nobody was told yet. */
static bool session_on_interrupt(void *ctx)
{
    const struct session *s = ctx;
    bool may_be_done = s->done ? s->reply.err == DKV_OK || s->reply.err == DKV_UNKNOWN : s->call.sent;
    return may_be_done && op_is_change(s->call.request.op);
}

/* What is left of the command's time, at least a moment. */
static uint32_t session_left_ms(struct session *s, uint64_t timeout_ms)
{
    uint64_t now_us = session_now_us();
    if (s->deadline_us == 0) {
        s->deadline_us = now_us + timeout_ms * 1000;
    }
    uint64_t left_ms = s->deadline_us > now_us ? (s->deadline_us - now_us) / 1000 : 0;
    return left_ms < 1 ? 1 : left_ms > TIMEOUT_MS_MAX ? TIMEOUT_MS_MAX : (uint32_t)left_ms;
}

dkv_err session_status(struct ctl *ctl, struct status_view *s, struct reply *rep)
{
    if (session_call(ctl, &(struct request){.op = OP_STATUS}, rep) == DKV_OK) {
        rep->err = status_view_read(s, rep);
    }
    return rep->err;
}

void session_note_silence(const struct ctl *ctl, const char *what, const struct status_view *s)
{
    uint32_t heard = 0;
    if (pack_get_array(s->nodes, &heard) && heard <= s->node_count / 2) {
        struct buf asked = {0};
        out_put_detail(s->node, &asked);
        out_note(ctl, "%s: %s hears %" PRIu32 " of %" PRIu64 " nodes; if it is cut off, others know better",
                 what, buf_text(&asked), heard, s->node_count);
        buf_fini(&asked);
    }
}

dkv_err session_members(struct ctl *ctl, struct pack_doc *doc, struct member_list *list, struct reply *rep)
{
    if (session_call(ctl, &(struct request){.op = OP_MEMBERS}, rep) == DKV_OK) {
        rep->err = member_list_read(list, doc, rep);
    }
    return rep->err;
}

dkv_err session_map(struct ctl *ctl, struct map **map, struct reply *rep)
{
    if (session_call(ctl, &(struct request){.op = OP_RING}, rep) == DKV_OK) {
        rep->err = map_decode(rep->value, map);
        if (rep->err == DKV_UNSUPPORTED) {
            rep->detail = slice_str("the cluster makes use of more than this dkvctl knows: take a newer one");
        }
    }
    return rep->err;
}

void session_identify(struct ctl *ctl, struct request *req)
{
    if (op_is_write(req->op) && ctl->request_id.sequence != 0) {
        req->id = ctl->request_id;
        ctl->request_id.sequence++;
    }
}

static void session_on_silence(uv_timer_t *timer)
{
    const struct session *s = timer->data;
    out_note(s->ctl, "no answer yet, still trying");
}

/* Run the loop until the call is over. A terminal hears of a long silence only with the first call: later
 * there is somebody, and perhaps a line of progress. */
static void session_wait(struct session *s)
{
    if (!s->asked && isatty(STDERR_FILENO) == 1) {
        uv_update_time(&s->loop);
        uv_timer_start(&s->silence, session_on_silence, SESSION_SILENT_MS, 0);
    }
    s->asked = true;
    while (!s->done) {
        uint64_t from_us = session_now_us();
        uv_run(&s->loop, UV_RUN_ONCE);
        uint64_t turn_us = session_now_us() - from_us;
        s->deadline_us += turn_us / 1000 > CLIENT_PAUSE_MS ? turn_us : 0; /* excused, as for the call */
    }
    uv_timer_stop(&s->silence);
}

dkv_err session_call(struct ctl *ctl, const struct request *req, struct reply *rep)
{
    struct session *s = session_of(ctl);
    if (s == NULL) {
        *rep = (struct reply){.err = DKV_NO_MEMORY};
        return rep->err;
    }
    uint64_t begun_us = session_now_us();
    s->call = (struct client_call){.request = *req, .cb = session_on_reply};
    s->call.request.timeout_ms = session_left_ms(s, ctl->timeout_ms);
    s->call.request.max_stale_ms = req->consistency == READ_STALE ? ctl->max_stale_ms : 0;
    if (!seen_give(ctl, &s->call.request, &s->token)) {
        *rep = (struct reply){.err = DKV_NO_MEMORY};
        return rep->err;
    }
    session_identify(ctl, &s->call.request);
    s->done = false;
    bool guards = s->on_signal == NULL;
    if (guards) {
        session_guard(ctl, session_on_interrupt, s);
    }
    client_call(s->client, &s->call);
    session_wait(s);
    s->call.reply = s->reply;
    seen_take(ctl, &s->call.request, &s->reply);
    if (guards) {
        session_unguard(ctl);
    }
    session_trace(ctl, &s->call, begun_us);
    if (s->reply.repeated && s->call.attempts == 1 && ctl->request_id.sequence != 0) {
        out_note(ctl, "a write with this --request-id was applied before: the answer is that one's");
    }
    *rep = s->reply;
    return rep->err;
}

static bool session_has(const struct address *list, size_t n, const struct address *at)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i].port == at->port && strcmp(list[i].host, at->host) == 0) {
            return true;
        }
    }
    return false;
}

size_t session_endpoints(struct ctl *ctl, struct address *out, size_t max, size_t *nodes)
{
    struct reply rep;
    struct hello hello = {0};
    struct pack_doc *doc = pack_doc_new();
    size_t n = 0;
    for (; n < ctl->endpoint_count && n < max; n++) {
        out[n] = ctl->endpoints[n];
    }
    bool told = doc != NULL && session_call(ctl, &(struct request){.op = OP_HELLO}, &rep) == DKV_OK &&
                hello_decode(doc, rep.value, &hello) == DKV_OK;
    for (size_t i = 0; told && i < hello.endpoint_count && n < max; i++) {
        if (!session_has(out, n, &hello.endpoints[i]) && hello_may_lead_there(&hello.endpoints[i], &out[0])) {
            out[n++] = hello.endpoints[i];
        }
    }
    *nodes = told && hello.endpoint_count > 0 ? hello.endpoint_count : n;
    pack_doc_free(doc);
    return n;
}
