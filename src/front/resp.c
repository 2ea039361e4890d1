/* resp.c - the protocol of Redis at the client port: from requests to commands, and from the store's answers
 * to theirs. */
#include "front/resp_internal.h"

#include "base/log.h"
#include "front/router_internal.h"
#include "topo/ring.h"

#define SAYS_ARGS_MAX 1024u /* of a command that is answered at once: nobody else is, meanwhile */

void resp_hall_fini(struct resp_hall *hall)
{
    ensure(hall->multi_bytes == 0);
    ensure(hall->bundled.expected == 0);
    order_fini(&hall->keys);
    cursors_fini(&hall->cursors);
    buf_fini(&hall->line);
}

/* ---- commands ----------------------------------------------------------------------------------------- */

static void resp_fail_arity(const struct resp_call *call, const char *group)
{
    bool is_put = text_is(slice_str(call->command->name), "put") && call->out.version == RESP_LINES;
    resp_fail(&call->out, "wrong number of arguments for '%s%s%s' command%s", group == NULL ? "" : group,
              group == NULL ? "" : "|", call->command->name,
              is_put ? " (quote a value that has blanks)" : "");
}

static bool resp_has_arity(const struct resp_command *command, uint32_t n)
{
    return command->arity > 0 ? n == (uint32_t)command->arity : n >= (uint32_t)-command->arity;
}

/* A command of two words: true, and call is that. False: there is none, and that was told. */
static bool resp_take_sub(struct resp_call *call)
{
    const char *group = call->command->name;
    struct resp_args args = call->args;
    struct slice name = resp_next(&args);
    for (const struct resp_command *sub = call->command->subs; sub->name != NULL; sub++) {
        if (text_is(name, sub->name)) {
            call->command = sub;
            if (!resp_has_arity(sub, call->args.n + 1)) {
                resp_fail_arity(call, group);
                return false;
            }
            call->args = args;
            return true;
        }
    }
    struct buf why = {0};
    buf_put_text(&why, "unknown subcommand '");
    text_escape(name, RESP_SHOWN, &why);
    buf_put_text(&why, "'; there are:");
    for (const struct resp_command *sub = call->command->subs; sub->name != NULL; sub++) {
        buf_printf(&why, " %s", sub->name);
    }
    resp_put_error(&call->out, "ERR", buf_slice(&why));
    buf_fini(&why);
    return false;
}

/* One that is answered here, or cannot be carried out. */
static void resp_answer(struct resp_call *call, uint32_t n)
{
    if (!resp_has_arity(call->command, n)) {
        resp_fail_arity(call, NULL);
    } else if (n > SAYS_ARGS_MAX) {
        resp_fail(&call->out, "'%s' takes up to %u arguments", call->command->name, SAYS_ARGS_MAX - 1);
    } else if (call->command->subs == NULL || call->args.n == 0 || resp_take_sub(call)) {
        call->command->say(call);
    }
}

static bool resp_writes(const struct resp_command *command)
{
    return (command->flags & RESP_WRITES) != 0;
}

/* How many keys a command is about that has n arguments behind its name; 0: as if it were all there are. EXEC
 * waits for every read before it, for that may find a watched key changed (multi_look). */
static uint32_t resp_count_keys(const struct resp_multi *multi, const struct resp_command *command,
                                uint32_t n)
{
    if (command->ask == resp_exec_ask) {
        return multi->watches > 0 ? 0 : multi->ops;
    }
    return command->keys.first == 0 ? 0 : command->keys.last > 0 ? 1 : n / (uint32_t)command->keys.step;
}

/* The part in the order of a command about so many keys. */
static struct resp_turn resp_turn(const struct resp_command *command, uint32_t keys)
{
    bool is_wide = keys == 0 || keys > ORDER_KEYS_MAX;
    return (struct resp_turn){.writes = resp_writes(command), .is_wide = is_wide, .keys = is_wide ? 0 : keys};
}

bool resp_take_keys(struct resp_ask *a, const struct resp_out *out)
{
    struct resp_args args = a->args; /* the first is a key, if any is */
    uint32_t step = (uint32_t)a->command->keys.step;
    uint32_t last = a->command->keys.last < 0 ? args.n : (uint32_t)a->command->keys.last;
    for (uint32_t i = 0; i < last; i++) {
        struct slice key = resp_next(&args);
        if (i % step != 0) {
            continue;
        }
        if (key.len == 0 || key.len > KEY_BYTES_MAX) {
            resp_fail(out, "a key has 1 to %u bytes", KEY_BYTES_MAX);
            return false;
        }
        if (i / step < a->turn.keys) {
            a->keys[i / step].hash = ring_position(key);
        }
    }
    return true;
}

static void resp_ask(struct conn *c, const struct resp_command *command, const struct resp_turn *turn,
                     struct slice request)
{
    struct resp_ask *a = door_new_ask(c, sizeof *a + turn->keys * sizeof a->keys[0], request);
    if (a == NULL) {
        return;
    }
    struct buf *to = door_say(c);
    const struct resp_out out = {.to = to, .version = c->as.resp.version};
    a->command = command;
    a->version = out.version;
    a->args = resp_args_of(a->ask.copy);
    (void)resp_next(&a->args);
    a->turn = *turn;
    bool is_stale = c->as.resp.stale && (command->flags & RESP_READS) != 0 && c->as.resp.multi.watches == 0;
    a->consistency = is_stale ? READ_STALE : READ_LINEARIZABLE;
    if (!resp_take_keys(a, &out) || !command->ask(a, &out)) {
        ask_free(&a->ask);
        door_said(c, to);
        return;
    }
    a->ask.call.request.consistency = a->consistency;
    order_begin(a);
}

/* Redis shows the first arguments, too. */
static void resp_fail_unknown(const struct resp_out *out, struct slice name, struct resp_args args)
{
    const char *why = resp_explain_missing(name);
    struct buf text = {0};
    buf_put_text(&text, "unknown command '");
    text_escape(name, RESP_SHOWN, &text);
    buf_put_text(&text, why == NULL ? "', with args beginning with: " : "': ");
    buf_put_text(&text, why == NULL ? "" : why);
    for (size_t end = text.len + RESP_SHOWN; why == NULL && args.n > 0 && text.len < end;) {
        buf_put_text(&text, "'");
        text_escape(resp_next(&args), end - text.len, &text);
        buf_put_text(&text, "' ");
    }
    resp_put_error(out, "ERR", buf_slice(&text));
    buf_fini(&text);
}

/* False: it waits for commands before it. */
static bool resp_run(struct conn *c, struct slice request)
{
    struct resp_guest *guest = &c->as.resp;
    struct resp_args args = resp_args_of(request);
    uint32_t n = args.n;
    if (n == 0) {
        return true;
    }
    struct slice name = resp_next(&args);
    const struct resp_command *command = resp_find(name);
    bool is_right = command != NULL && resp_has_arity(command, n);
    bool is_queued = is_right && guest->multi.is_open && (command->flags & RESP_AT_ONCE) == 0;
    bool asks = is_right && !is_queued && command->ask != NULL;
    struct resp_turn turn = {.writes = false};
    if (asks) {
        turn = resp_turn(command, resp_count_keys(&guest->multi, command, args.n));
    }
    if (guest->multi.is_watching || (asks && !order_allows(&guest->order, &turn))) {
        return false;
    }
    c->door->resp.commands++;
    guest->spoke = true;
    if (asks) {
        resp_ask(c, command, &turn, request);
        return true;
    }
    struct buf *to = door_say(c);
    struct resp_call call = {
        .conn = c, .command = command, .args = args, .out = {.to = to, .version = guest->version}};
    guest->multi.is_refused = guest->multi.is_refused || !is_right;
    if (command == NULL) {
        resp_fail_unknown(&call.out, name, args);
    } else if (is_queued) {
        multi_queue(&call, request);
    } else {
        resp_answer(&call, n);
    }
    door_said(c, to);
    return true;
}

/* ---- lines -------------------------------------------------------------------------------------------- */

static struct slice resp_first_word(struct slice line)
{
    size_t end = 0;
    while (end < line.len && strchr(" \t\r\n", line.data[end]) == NULL) {
        end++;
    }
    return slice_of(line.data, end);
}

/* A browser that was led here by a page of somebody else: it may not even try. */
static bool resp_is_http(struct slice line)
{
    size_t end = line.len;
    while (end > 0 && strchr(" \t\r\n", line.data[end - 1]) != NULL) {
        end--;
    }
    size_t last = end;
    while (last > 0 && strchr(" \t", line.data[last - 1]) == NULL) {
        last--;
    }
    struct slice word = slice_of(line.data + last, end - last);
    struct slice first = resp_first_word(line);
    return (word.len == 8 && slice_has_prefix(word, slice_str("HTTP/1."))) || text_is(first, "post") ||
           text_is(first, "host:");
}

/* Does a person speak, in the few words that the store always had? */
static bool resp_is_person(struct slice line)
{
    static const char *const words[] = {"PUT", "GET", "DELETE", "EXIT"};
    struct slice first = resp_first_word(line);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (text_is(first, words[i])) {
            return true;
        }
    }
    return false;
}

static bool resp_run_line(struct conn *c, struct slice line)
{
    struct resp_guest *guest = &c->as.resp;
    struct buf *request = &c->door->resp.line;
    if (resp_is_http(line)) {
        log_debug("event=bad_input iface=resp kind=http peer=%s", c->stream->peer);
        door_break(c);
        return true;
    }
    if (!guest->spoke && resp_is_person(line)) {
        guest->version = RESP_LINES;
    }
    buf_reset(request);
    dkv_err err = resp_put_line(request, line);
    if (err == DKV_OK && buf_ok(request)) {
        return resp_run(c, buf_slice(request));
    }
    guest->scan.why = err == DKV_MALFORMED ? "unbalanced quotes in request" : "out of memory";
    if (guest->version == RESP_LINES) {
        struct buf *to = door_say(c);
        resp_fail(&(struct resp_out){.to = to}, "%s", guest->scan.why);
        door_said(c, to);
        guest->scan.why = NULL;
        guest->multi.is_refused = true;
    } else {
        door_bad_input(c, err);
    }
    return true;
}

/* ---- the protocol ------------------------------------------------------------------------------------- */

static void resp_enter(struct conn *c)
{
    struct resp_hall *hall = &c->door->resp;
    if (hall->keys.secret == 0) {
        memcpy(&hall->keys.secret, c->door->router->config.identity, sizeof hall->keys.secret);
        hall->keys.secret |= 1;
    }
    uint64_t now = router_now(c->door->router);
    c->as.resp = (struct resp_guest){.version = RESP_2, .id = ++hall->last_id, .entered_ms = now};
}

static dkv_err resp_cut(struct conn *c, struct slice in, size_t *len)
{
    return resp_scan(&c->as.resp.scan, in, REQUEST_BYTES_MAX, len);
}

static bool resp_begin(struct conn *c, struct slice request)
{
    return resp_is_line(request) ? resp_run_line(c, request) : resp_run(c, request);
}

static void resp_over(struct ask *ask)
{
    order_end(CONTAINER(ask, struct resp_ask, ask));
}

/* TOLD: the answer keeps the order, and may be. */
static enum told resp_hear(struct resp_ask *a, const struct reply *reply)
{
    static const enum told then[] = {[ORDER_KEPT] = TOLD, [ORDER_OLD] = TOLD_ASK, [ORDER_EARLY] = TOLD_HELD};
    bool was_read = reply->err == DKV_OK || reply->err == DKV_NOT_FOUND;
    bool has_all = a->turn.keys == 1 || a->asked == a->turn.keys; /* in one request */
    if (a->turn.writes || a->consistency != READ_LINEARIZABLE || !was_read) {
        return TOLD;
    }
    return then[order_hear(a, has_all ? reply->index : 0)];
}

enum told resp_tell_reply(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    if (reply->err == DKV_OK || reply->err == DKV_NOT_FOUND || reply->err == DKV_CONDITION ||
        reply->err == DKV_NOT_A_NUMBER || (a->command->flags & RESP_HEARS_ALL) != 0) {
        return a->command->tell(a, reply, out);
    }
    resp_put_refusal(out, a->ask.call.request.op, reply);
    return TOLD;
}

static enum told resp_tell(struct ask *ask, const struct reply *reply, struct buf *to)
{
    struct resp_ask *a = CONTAINER(ask, struct resp_ask, ask);
    const struct resp_out out = {.to = to, .version = a->version};
    enum told told = resp_hear(a, reply);
    if (told != TOLD) {
        return told;
    }
    multi_look(&ask->conn->as.resp.multi, &ask->call.request, reply);
    return resp_tell_reply(a, reply, &out);
}

static void resp_refuse(struct conn *c, dkv_err err)
{
    struct buf why = {0};
    struct buf *to = door_say(c);
    const struct resp_out out = {.to = to, .version = c->as.resp.version};
    (void)err; /* the scan says it better */
    buf_put_text(&why, "Protocol error: ");
    resp_explain(&c->as.resp.scan, &why);
    resp_put_error(&out, "ERR", buf_slice(&why));
    door_said(c, to);
    buf_fini(&why);
}

const struct protocol resp_protocol = {
    .name = "resp",
    .proto = PROTO_RESP,
    .in_order = true,
    .hears_out = true,
    .enter = resp_enter,
    .cut = resp_cut,
    .begin = resp_begin,
    .tell = resp_tell,
    .over = resp_over,
    .refuse = resp_refuse,
    .leave = multi_end,
};
