/* cmd_watch.c - watch: print what becomes of keys, or run a command for each change.
 *
 * Long polls one after the other, each from where the last one ended. The cursor of a line is the place right
 * behind its event, so whoever has dealt with that line goes on from there and misses nothing. */
#include "base/mem.h"
#include "dkvctl/child.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/token.h"
#include "proto/value.h"
#include "proto/watched.h"

#include <inttypes.h>
#include <stdio.h>

#define TELL_AGAIN_US 60000000u
#define AGAIN_MS      200u

struct watching {
    struct ctl *ctl;
    struct request req;
    struct token cursor;
    struct buf encoded;    /* of the cursor, for the request */
    char **argv;           /* of the command to run; NULL: events are printed */
    struct child *running; /* that command; NULL: none is */
    struct pack_doc *doc;
    bool started;            /* a node has answered */
    uint64_t quiet_until_us; /* then it is said again why no node answers */
    struct client_call call;
    struct reply reply;
    struct buf keep; /* of reply */
    bool done;
    int code; /* CTL_GO, or how it ends */
};

static const char *const watch_names[] = {
    [WATCHED_PUT] = "PUT", [WATCHED_DELETE] = "DELETE", [WATCHED_EXPIRE] = "EXPIRE"};

static void watch_format_cursor(const struct watching *w, struct buf *text)
{
    struct buf bytes = {0};
    token_encode(&w->cursor, &bytes);
    token_format(buf_slice(&bytes), text);
    buf_fini(&bytes);
}

/* For whoever goes on later; not one that may lack a place, for lack of memory. */
static void watch_tell_cursor(const struct watching *w)
{
    struct buf text = {0};
    watch_format_cursor(w, &text);
    const char *cursor = buf_text(&text);
    if (text.len > 0 && !mem_has_failed()) {
        fprintf(stderr, "dkvctl: watch: --since %s goes on from here\n", cursor);
    }
    buf_fini(&text);
}

/* ---- events ------------------------------------------------------------------------------------------- */

static void watch_print_json(const struct watching *w, const struct watched *e)
{
    struct buf cursor = {0};
    watch_format_cursor(w, &cursor);
    struct json *root = json_new_object();
    json_set(root, "event", json_new_text(watch_names[e->kind]));
    json_set(root, "key", json_new_bytes(e->key));
    if (e->kind == WATCHED_PUT) {
        json_set(root, "value", json_new_bytes(e->value));
    }
    json_set(root, "id", json_new_number(e->id));
    json_set(root, "version", json_new_number(e->version));
    json_set(root, "shard", json_new_number(e->shard));
    json_set(root, "cursor", json_new_bytes(buf_slice(&cursor)));
    out_json(root);
    buf_fini(&cursor);
}

static void watch_print(const struct watching *w, const struct watched *e)
{
    if (out_is_json(w->ctl)) {
        watch_print_json(w, e);
        return;
    }
    out_printf("%s ", watch_names[e->kind]);
    data_print_text(w->ctl, e->key);
    if (e->kind == WATCHED_PUT) {
        out_printf(" ");
        data_print_text(w->ctl, value_unmarked(e->value));
    }
    out_printf("\n");
}

/* Run the command for one event. Returns its exit code. */
static int watch_run(struct watching *w, const struct watched *e)
{
    char version[24];
    uv_loop_t *loop = session_loop(w->ctl);
    struct child c = {.argv = w->argv, .has_input = true, .input = value_unmarked(e->value)};
    snprintf(version, sizeof version, "%" PRIu64, e->version);
    child_set(&c, "DKV_EVENT", slice_str(watch_names[e->kind]));
    child_set(&c, "DKV_KEY", e->key);
    child_set(&c, "DKV_VERSION", slice_str(version));
    int code = child_start(&c, loop);
    w->running = &c;
    while (!c.gone) {
        uv_run(loop, UV_RUN_ONCE);
    }
    w->running = NULL;
    child_fini(&c);
    return code == 0 ? c.code : code;
}

static void watch_take_event(void *ctx, const struct watched *e)
{
    struct watching *w = ctx;
    if (w->code != CTL_GO) {
        return;
    }
    int code = w->argv == NULL ? 0 : watch_run(w, e);
    if (code != 0) {
        w->code = code; /* the cursor stays before this event */
        return;
    }
    token_add(&w->cursor, (struct token_place){.shard = e->shard, .index = e->id, .ordinal = e->ordinal + 1});
    if (w->argv == NULL) {
        watch_print(w, e); /* with the cursor behind it */
    }
}

/* ---- polls -------------------------------------------------------------------------------------------- */

static void watch_on_reply(struct client_call *call)
{
    struct watching *w = CONTAINER(call, struct watching, call);
    client_keep_reply(call, &w->reply, &w->keep);
    w->done = true;
    uv_stop(session_loop(w->ctl));
}

static void watch_ask(struct watching *w)
{
    uint64_t begun_us = session_now_us();
    w->req.token = buf_slice(&w->encoded);
    /* A poll takes so long only while its answer is coming in; and there is no way past a long event. */
    w->req.timeout_ms = w->req.token.len > 0 ? TIMEOUT_MS_MAX : 0;
    w->call = (struct client_call){.request = w->req, .cb = watch_on_reply};
    w->done = false;
    client_call(session_client(w->ctl), &w->call);
    while (!w->done) {
        uv_run(session_loop(w->ctl), UV_RUN_ONCE);
    }
    w->call.reply = w->reply;
    session_trace(w->ctl, &w->call, begun_us);
}

static void watch_on_pause(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, NULL);
}

static void watch_pause(struct watching *w)
{
    uv_loop_t *loop = session_loop(w->ctl);
    uv_timer_t timer;
    uv_timer_init(loop, &timer);
    uv_timer_start(&timer, watch_on_pause, AGAIN_MS, 0);
    while (!uv_is_closing((uv_handle_t *)&timer)) {
        uv_run(loop, UV_RUN_ONCE);
    }
    uv_run(loop, UV_RUN_NOWAIT); /* closed only then */
}

/* The cursor that came with an answer covers what was in it, and more where nothing was for us. */
static void watch_take_cursor(struct watching *w)
{
    struct token next;
    if (token_decode(w->reply.token, &next) == DKV_OK) {
        token_take(&w->cursor, &next);
    }
    token_fini(&next);
}

/* What came with this answer may be lost: whoever goes on does so where it was asked for. */
static int watch_lost_output(struct watching *w)
{
    token_fini(&w->cursor);
    if (token_decode(buf_slice(&w->encoded), &w->cursor) == DKV_OK) {
        session_hear(w->ctl); /* a signal may be the reason: then it ends here, and tells the same */
    }
    return 1; /* out_finish() says why */
}

static void watch_take(struct watching *w)
{
    w->started = true;
    w->quiet_until_us = 0;
    if (watched_each(w->doc, w->reply.value, watch_take_event, w) != DKV_OK) {
        out_error("watch: the answer makes no sense");
        w->code = err_exit_code(DKV_MALFORMED);
    }
    if (w->code == CTL_GO) {
        watch_take_cursor(w);
    }
    if (!out_flush()) {
        w->code = watch_lost_output(w);
    }
}

/* The new cursor may lie before the old one: that may be of logs which were since set back. */
static void watch_compacted(struct watching *w)
{
    w->started = true;
    token_fini(&w->cursor);
    watch_take_cursor(w);
    out_error("watch: events since then are gone (a shard keeps only the last ones), or the cursor is of "
              "other keys, another cluster or logs that were set back: scan the keys, then go on with the "
              "cursor below");
    w->code = 1;
}

/* Nobody answered this time. Once started it goes on for ever: the cursor loses nothing. */
static void watch_missed(struct watching *w)
{
    if (!w->started) {
        w->code = out_failed("watch", &w->reply);
        return;
    }
    if (session_now_us() >= w->quiet_until_us) {
        struct buf why = {0};
        out_put_detail(slice_or(w->reply.detail, err_text(w->reply.err)), &why);
        out_note(w->ctl, "watch: %s; trying again", buf_text(&why));
        buf_fini(&why);
        w->quiet_until_us = session_now_us() + TELL_AGAIN_US;
    }
    watch_pause(w);
}

static void watch_step(struct watching *w)
{
    buf_reset(&w->encoded);
    token_encode(&w->cursor, &w->encoded);
    if (mem_has_failed()) { /* a cursor that lacks a place would pass over events */
        w->code = out_no_memory();
        return;
    }
    watch_ask(w);
    if (w->reply.err == DKV_OK) {
        watch_take(w);
    } else if (w->reply.err == DKV_COMPACTED) {
        watch_compacted(w);
    } else if (w->reply.err == DKV_UNAVAILABLE || w->reply.err == DKV_LIMIT) {
        watch_missed(w);
    } else {
        w->code = out_failed("watch", &w->reply);
    }
}

/* Called at Ctrl-C: nothing is at risk. The cursor stands before the event of a command that is cut short. */
static bool watch_on_interrupt(void *ctx)
{
    struct watching *w = ctx;
    if (w->running != NULL) {
        child_signal(w->running, SIGTERM);
    }
    watch_tell_cursor(w);
    return false;
}

static int watch_follow(struct watching *w)
{
    w->doc = pack_doc_new();
    if (w->doc == NULL || session_client(w->ctl) == NULL) {
        pack_doc_free(w->doc);
        return out_no_memory();
    }
    session_guard(w->ctl, watch_on_interrupt, w);
    for (w->code = CTL_GO; w->code == CTL_GO;) {
        watch_step(w);
    }
    session_unguard(w->ctl);
    if (w->started) {
        watch_tell_cursor(w);
    }
    pack_doc_free(w->doc);
    return w->code;
}

/* ---- the command -------------------------------------------------------------------------------------- */

static int watch_since(struct watching *w, const char *since)
{
    struct buf bytes = {0};
    dkv_err err = since == NULL ? DKV_OK : token_parse(slice_str(since), &bytes);
    err = err == DKV_OK ? token_decode(buf_slice(&bytes), &w->cursor) : err;
    buf_fini(&bytes);
    if (err == DKV_OK && !w->cursor.now) {
        return CTL_GO;
    }
    if (err == DKV_NO_MEMORY) {
        return out_no_memory();
    }
    return ctl_usage_error(w->ctl, "--since takes a cursor as watch prints it");
}

int cmd_watch(struct ctl *ctl, int argc, char **argv)
{
    const char *prefix = NULL;
    const char *since = NULL;
    const struct arg rows[] = {
        {.name = "prefix",
         .kind = ARG_TEXT,
         .value = "P",
         .help = "all keys that begin with P",
         .text = &prefix,
         .once = true},
        {.name = "since",
         .kind = ARG_TEXT,
         .value = "CURSOR",
         .help = "go on from there; not given: from now on",
         .text = &since},
    };
    struct watching w = {.ctl = ctl, .req = {.op = OP_WATCH}};
    w.argv = child_command(&argc, argv);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands != (prefix == NULL ? 1 : 0) || (prefix == NULL && argv[1][0] == '\0')) {
        return ctl_usage_error(ctl, "one KEY or --prefix P is watched");
    }
    if (w.argv != NULL && w.argv[0] == NULL) {
        return ctl_usage_error(ctl, "a command belongs behind --");
    }
    w.req.key = slice_str(prefix == NULL ? argv[1] : prefix);
    w.req.by_prefix = prefix != NULL;
    code = watch_since(&w, since);
    code = code == CTL_GO ? watch_follow(&w) : code;
    token_fini(&w.cursor);
    buf_fini(&w.encoded);
    buf_fini(&w.keep);
    return code;
}
