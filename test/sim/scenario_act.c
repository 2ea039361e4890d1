/* scenario_act.c - what each command of a scenario does. */
#include "sim/scenario.h"

#include "base/mem.h"
#include "front/once.h"
#include "sim/flip.h"
#include "sim/oracle.h"

#include <stdio.h>
#include <stdlib.h>

#define CALL_MS     2000u
#define STOP_MS     5000u
#define FILL_KEYS   10u
#define FILL_BYTES  400u
#define REPLY_BYTES 256u

/* ---- life --------------------------------------------------------------------------------------------- */

void scenario_init(struct scenario *s, const struct sim_options *options)
{
    *s = (struct scenario){
        .sim = {.options = *options},
        .nodes = 3,
        .shards = 1,
        .replicas = 3,
        .seed = 1,
        .lowest = 1,
    };
}

void scenario_fini(struct scenario *s)
{
    if (s->sim.world != NULL) {
        world_free(s->sim.world);
        oracle_free(s->sim.oracle);
    }
    for (size_t i = 0; i < s->begun_n; i++) {
        mem_free(s->begun[i]);
    }
    for (size_t i = 0; i < SCENARIO_SESSIONS_MAX; i++) {
        token_fini(&s->sessions[i].seen);
    }
    buf_fini(&s->out);
}

static void on_down(void *ctx, uint32_t node)
{
    struct scenario *s = ctx;
    oracle_down(s->sim.oracle, node);
}

struct world *scenario_stage(struct scenario *s)
{
    if (s->sim.world != NULL) {
        return s->sim.world;
    }
    struct world *w = world_new(s->seed, s->nodes, s->replicas, s->shards);
    uint32_t lowest = MAP_FEATURE_LEVEL;
    for (uint32_t i = 1; i <= s->nodes; i++) {
        lowest = s->levels[i] != 0 && s->levels[i] < lowest ? s->levels[i] : lowest;
    }
    world_set_level(w, lowest);
    w->guards_off = s->sim.options.guards_off;
    w->floor.bytes = s->floor;
    w->drift_check_ms = s->drift_check_ms;
    w->piece_bytes = s->piece_bytes == 0 ? w->piece_bytes : s->piece_bytes;
    w->ctx = s;
    w->on_down = on_down;
    s->sim.world = w;
    s->sim.rng.state = s->seed;
    s->sim.oracle = oracle_new(&s->sim);
    return w;
}

/* ---- words -------------------------------------------------------------------------------------------- */

uint32_t scenario_number(const char *word)
{
    return (uint32_t)strtoul(word, NULL, 10);
}

uint64_t scenario_duration(const char *word)
{
    char *unit = NULL;
    uint64_t n = strtoull(word, &unit, 10);
    return strcmp(unit, "h") == 0 ? n * 3600000 : strcmp(unit, "s") == 0 ? n * 1000 : n;
}

static uint32_t first_follower(struct world *w, uint32_t shard)
{
    uint32_t leader = world_leader(w, shard);
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (i != leader && w->hosts[i].up && node_replica(w->hosts[i].node, shard) != NULL) {
            return i;
        }
    }
    return 0;
}

/* 0: no such node. */
uint32_t scenario_node(struct scenario *s, const char *word)
{
    struct world *w = scenario_stage(s);
    uint32_t n = scenario_number(word + 1);
    switch (word[0]) {
    case '@':
        return world_leader(w, n);
    case '%':
        return first_follower(w, n);
    case 'n':
        return n <= w->node_count ? n : 0;
    default:
        return 0;
    }
}

/* The name of a node; of one that there is not, the word itself. */
static const char *name_of(struct scenario *s, const char *word)
{
    uint32_t node = scenario_node(s, word);
    return node == 0 ? word : map_node(s->sim.world->map, node)->name;
}

static const char *word_behind(const char *word, char **words, size_t n)
{
    for (size_t i = 1; i + 1 < n; i++) {
        if (strcmp(words[i], word) == 0) {
            return words[i + 1];
        }
    }
    return NULL;
}

uint32_t scenario_node_at(struct scenario *s, char **words, size_t n)
{
    const char *at = word_behind("at", words, n);
    return at == NULL ? 0 : scenario_node(s, at);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

struct asked {
    struct router_call call;
    bool done;
    bool repeated;
    dkv_err err;
    char value[REPLY_BYTES];
    char detail[REPLY_BYTES];
    struct token *seen; /* goes on with what the answer shows; NULL: it wants none */
};

static void copy_text(char *to, struct slice from)
{
    size_t len = from.len < REPLY_BYTES - 1 ? from.len : REPLY_BYTES - 1;
    if (len > 0) {
        memcpy(to, from.data, len);
    }
    to[len] = '\0';
}

static void on_asked(struct router_call *call, const struct reply *reply)
{
    struct asked *a = CONTAINER(call, struct asked, call);
    a->done = true;
    a->err = reply->err;
    a->repeated = reply->repeated;
    copy_text(a->value, reply->value);
    copy_text(a->detail, reply->detail);
    struct token shown;
    if (a->seen != NULL && token_decode(reply->token, &shown) == DKV_OK) {
        token_merge(a->seen, &shown);
        token_fini(&shown);
    }
}

/* Ask and let time pass until the answer is there. False: the node is down. */
static bool ask_in(struct scenario *s, uint32_t node, const struct request *request, struct token *seen,
                   struct asked *a)
{
    struct world *w = scenario_stage(s);
    if (node == 0 || !w->hosts[node].up) {
        scenario_say(s, "that node is down");
        return false;
    }
    *a = (struct asked){.call = {.request = *request, .cb = on_asked}, .seen = seen};
    a->call.request.timeout_ms = CALL_MS;
    router_submit(w->hosts[node].router, &a->call);
    while (!a->done) {
        world_step(w, w->now_ms + 1);
    }
    return true;
}

static bool ask(struct scenario *s, uint32_t node, const struct request *request, struct asked *a)
{
    return ask_in(s, node, request, NULL, a);
}

/* The request carries what the session of that name has seen, encoded into bytes. Returns where its answer
 * adds to that; NULL: it has no session. */
static struct token *request_join(struct scenario *s, const char *name, struct request *q, struct buf *bytes)
{
    struct scenario_session *session = s->sessions;
    if (name == NULL) {
        return NULL;
    }
    while (session->name[0] != '\0' && strcmp(session->name, name) != 0) {
        session++;
        ensure(session < s->sessions + SCENARIO_SESSIONS_MAX);
    }
    snprintf(session->name, sizeof session->name, "%s", name);
    token_encode(&session->seen, bytes);
    q->consistency = READ_SESSION;
    q->token = buf_slice(bytes);
    q->want_token = true;
    return &session->seen;
}

/* As write number N of one client, good for as long as if it had been begun when the first of that number
 * was.
 */
static void request_identify(struct scenario *s, uint32_t node, uint32_t number, struct request *q)
{
    struct world *w = scenario_stage(s);
    ensure(number > 0);
    ensure(number < SCENARIO_WRITES_MAX);
    if (node == 0 || !w->hosts[node].up || !once_counts(w->hosts[node].node)) {
        return;
    }
    if (s->begun_ms[number] == 0) {
        s->begun_ms[number] = w->now_ms;
    }
    uint64_t lowest = number < s->lowest ? number : s->lowest; /* a late copy does not disown itself */
    q->id = (struct write_id){.client = "scenario", .sequence = number, .lowest_unanswered = lowest};
    q->until = w->hosts[node].clock_ms + s->begun_ms[number] + WRITE_LIFE_MS;
}

static enum consistency request_consistency(struct scenario *s, const struct request *q, uint32_t node,
                                            bool stale)
{
    if (q->op == OP_GET && node != 0 && s->sim.world->hosts[node].up && s->sim.options.without_rounds) {
        const struct replica *r = node_replica(s->sim.world->hosts[node].node, 1);
        stale = stale || (r != NULL && replica_status(r)->ready);
    }
    return stale ? READ_STALE : READ_LINEARIZABLE;
}

static bool act_request(struct scenario *s, char **words, size_t n)
{
    struct asked a;
    struct request q = {.op = op_find(slice_str(words[0]))};
    size_t operands = q.op == OP_PUT ? 3 : 2;
    if (n < operands + 2) {
        return false;
    }
    const char *ttl = word_behind("ttl", words, n);
    const char *within = word_behind("within", words, n);
    const char *as = word_behind("as", words, n);
    const char *max = word_behind("max", words, n);
    struct buf token = {0};
    uint32_t node = scenario_node_at(s, words, n);
    q.key = slice_str(words[1]);
    q.value = slice_str(q.op == OP_PUT ? words[2] : "");
    q.delta = q.op == OP_INCR;
    q.ttl_ms = ttl == NULL ? TTL_NONE : scenario_duration(ttl);
    q.max_stale_ms = max == NULL ? 0 : scenario_duration(max);
    q.consistency = request_consistency(s, &q, node, max != NULL || strcmp(words[n - 1], "stale") == 0);
    struct token *seen = request_join(s, word_behind("session", words, n), &q, &token);
    if (as != NULL) {
        request_identify(s, node, scenario_number(as), &q);
    }
    uint64_t begin = scenario_stage(s)->now_ms;
    if (ask_in(s, node, &q, seen, &a)) {
        bool late = within != NULL && s->sim.world->now_ms - begin > scenario_duration(within);
        bool valued = (q.op == OP_GET || q.op == OP_INCR) && a.err == DKV_OK;
        scenario_say(s, "%s%s%s", valued ? a.value : err_text(a.err), a.repeated ? ", as before" : "",
                     late ? ", but late" : "");
    }
    buf_fini(&token);
    return true;
}

static bool act_disown(struct scenario *s, char **words, size_t n)
{
    s->lowest = n == 2 ? scenario_number(words[1]) : s->lowest;
    return n == 2;
}

static bool act_clock(struct scenario *s, char **words, size_t n)
{
    uint32_t node = n == 3 ? scenario_node(s, words[1]) : 0;
    if (node == 0 || s->sim.world->hosts[node].up) {
        return false;
    }
    s->sim.world->hosts[node].clock_ms = scenario_duration(words[2]);
    return true;
}

/* begin KEY at NODE: a read that is waited for by "end". */
static bool act_begin(struct scenario *s, char **words, size_t n)
{
    uint32_t node = scenario_node_at(s, words, n);
    if (n != 4 || node == 0 || !s->sim.world->hosts[node].up || s->begun_n == SCENARIO_BEGUN_MAX) {
        return false;
    }
    struct asked *a = mem_zalloc(1, sizeof *a);
    ensure(a != NULL);
    copy_text(a->detail, slice_str(words[1]));
    a->call = (struct router_call){.cb = on_asked};
    a->call.request = (struct request){.op = OP_GET, .key = slice_str(a->detail), .timeout_ms = CALL_MS};
    s->begun[s->begun_n++] = a;
    router_submit(s->sim.world->hosts[node].router, &a->call);
    return true;
}

/* The answer to the oldest of them. */
static bool act_end_read(struct scenario *s, char **words, size_t n)
{
    (void)words;
    if (n != 1 || s->begun_n == 0) {
        return false;
    }
    struct asked *a = s->begun[0];
    while (!a->done) {
        world_step(s->sim.world, s->sim.world->now_ms + 1);
    }
    scenario_say(s, "%s", a->err == DKV_OK ? a->value : err_text(a->err));
    s->begun_n--;
    memmove(s->begun, s->begun + 1, s->begun_n * sizeof(struct asked *));
    mem_free(a);
    return true;
}

static bool act_fill(struct scenario *s, char **words, size_t n)
{
    struct asked a;
    char key[16];
    char value[FILL_BYTES + 1];
    struct rng filler = {.state = s->seed};
    unsigned done = 0;
    bool fine = n == 4 || (n == 6 && strcmp(words[4], "over") == 0);
    uint32_t keys = n == 6 ? scenario_number(words[5]) : FILL_KEYS;
    uint32_t node = scenario_node_at(s, words, 4);
    for (uint32_t i = 0; fine && i < scenario_number(words[1]); i++) {
        snprintf(key, sizeof key, "fill-%u", i % keys);
        for (size_t j = 0; j < FILL_BYTES; j++) {
            value[j] = (char)('!' + rng_below(&filler, 90));
        }
        struct request q = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(value, FILL_BYTES)};
        if (!ask(s, node, &q, &a)) {
            return true;
        }
        done += a.err == DKV_OK;
    }
    scenario_say(s, "%u written", done);
    return fine;
}

/* What an operator asks: transfer SHARD [NODE], balance NODE, snapshot NODE, replace NODE at NODE. */
static bool act_operator(struct scenario *s, char **words, size_t n)
{
    struct asked a;
    struct request q = {.op = op_find(slice_str(words[0]))};
    if (n < 2) {
        return false;
    }
    uint32_t node = 0;
    if (q.op == OP_TRANSFER) {
        q.shard = scenario_number(words[1]);
        node = world_leader(scenario_stage(s), q.shard);
        q.key = slice_str(n > 2 ? name_of(s, words[2]) : "");
    } else if (q.op == OP_REPLACE) {
        q.key = slice_str(name_of(s, words[1]));
        node = scenario_node_at(s, words, n);
    } else {
        node = scenario_node(s, words[1]);
    }
    if (ask(s, node, &q, &a)) {
        scenario_say(s, "%s%s%s", err_text(a.err), a.err != DKV_OK && a.detail[0] != '\0' ? ": " : "",
                     a.err != DKV_OK ? a.detail : "");
    }
    return true;
}

/* ---- nodes and disks ---------------------------------------------------------------------------------- */

static void start_one(struct scenario *s, uint32_t node)
{
    struct host *h = &scenario_stage(s)->hosts[node];
    if (h->up) {
        return;
    }
    h->level = s->levels[node];
    world_start(s->sim.world, node);
    if (!h->up) {
        scenario_say(s, "n%u ended with exit code %u: %s", node, h->ended, h->why);
    }
}

static bool act_start(struct scenario *s, char **words, size_t n)
{
    for (uint32_t i = 1; n == 1 && i <= scenario_stage(s)->node_count; i++) {
        start_one(s, i);
    }
    if (n > 1) {
        start_one(s, scenario_node(s, words[1]));
    }
    return true;
}

static bool act_level(struct scenario *s, char **words, size_t n)
{
    if (n != 3 || scenario_number(words[1] + 1) >= WIRE_NODES_MAX) {
        return false;
    }
    uint32_t level = scenario_number(words[2]);
    s->levels[scenario_number(words[1] + 1)] = level == MAP_FEATURE_LEVEL ? 0 : level;
    return true;
}

static bool act_end(struct scenario *s, char **words, size_t n)
{
    struct world *w = scenario_stage(s);
    uint32_t node = n > 1 ? scenario_node(s, words[1]) : 0;
    if (node == 0 || !w->hosts[node].up) {
        scenario_say(s, "that node is down");
        return n > 1;
    }
    if (strcmp(words[0], "stop") == 0) {
        world_stop(w, node);
        for (uint64_t end = w->now_ms + STOP_MS;
             (w->hosts[node].up || w->hosts[node].closing) && w->now_ms < end;) {
            world_step(w, end);
        }
        scenario_say(s, w->hosts[node].up || w->hosts[node].closing ? "does not end" : "ended");
    } else if (strcmp(words[0], "lose-disk") == 0) {
        world_kill(w, node, true);
        oracle_lost(s->sim.oracle, node);
        world_wipe(w, node);
    } else {
        world_kill(w, node, n > 2 && strcmp(words[2], "power") == 0);
    }
    return true;
}

static bool act_mount(struct scenario *s, char **words, size_t n)
{
    struct world *w = scenario_stage(s);
    uint32_t node = n > 1 ? scenario_node(s, words[1]) : 0;
    bool mounts = strcmp(words[0], "mount") == 0;
    if (node == 0 || mounts != (w->hosts[node].unmounted[0] != NULL)) {
        return false;
    }
    if (w->hosts[node].up) {
        world_kill(w, node, false);
    }
    (mounts ? world_mount : world_unmount)(w, node);
    return true;
}

static bool act_hurt(struct scenario *s, char **words, size_t n)
{
    uint32_t node = n > 1 ? scenario_node(s, words[1]) : 0;
    if (node == 0) {
        return false;
    }
    struct host *h = &s->sim.world->hosts[node];
    if (strcmp(words[0], "fail-disk") == 0) {
        memdisk_fail_write(h->disk, 0, DKV_IO);
    } else if (strcmp(words[0], "fill-disk") == 0) {
        uint32_t room = n == 3 ? scenario_number(words[2]) : 0;
        world_leave_room(h->disk, room);
        world_leave_room(h->files, room);
    } else if (strcmp(words[0], "free-disk") == 0) {
        memdisk_limit(h->disk, UINT64_MAX);
        memdisk_limit(h->files, UINT64_MAX);
    } else if (strcmp(words[0], "slow-disk") == 0) {
        h->write_ms = n == 3 ? scenario_duration(words[2]) : 0;
    } else if (n == 3 && strcmp(words[0], "sleep") == 0) {
        world_sleep(s->sim.world, node, scenario_duration(words[2]));
    } else if (n == 3) {
        h->pause_until = s->sim.world->now_ms + scenario_duration(words[2]);
    }
    return true;
}

static bool act_flip(struct scenario *s, char **words, size_t n)
{
    uint32_t node = scenario_node_at(s, words, n);
    scenario_say(s, n == 4 && flip_key(&s->sim, node, slice_str(words[1])) ? "flipped"
                                                                           : "there is no such value");
    return n == 4;
}

/* ---- the network -------------------------------------------------------------------------------------- */

static bool act_cut(struct scenario *s, char **words, size_t n)
{
    struct world *w = scenario_stage(s);
    uint32_t a = n > 1 ? scenario_node(s, words[1]) : 0;
    uint32_t b = n > 2 ? scenario_node(s, words[2]) : 0;
    if (strcmp(words[0], "heal") == 0) {
        net_sim_heal(w->net);
    } else if (strcmp(words[0], "isolate") == 0) {
        for (uint32_t i = 1; i <= w->node_count; i++) {
            net_sim_cut(w->net, a, i, i != a);
            net_sim_cut(w->net, i, a, i != a);
        }
    } else if (strcmp(words[0], "reset") == 0) {
        net_sim_reset(w->net, a, b);
    } else {
        net_sim_cut(w->net, a, b, true);
        net_sim_cut(w->net, b, a, n > 3 && strcmp(words[3], "both") == 0);
    }
    return true;
}

static bool act_narrow(struct scenario *s, char **words, size_t n)
{
    if (n == 3) {
        net_sim_narrow(scenario_stage(s)->net, scenario_node(s, words[1]), scenario_number(words[2]));
    }
    return n == 3;
}

/* ---- sizes -------------------------------------------------------------------------------------------- */

/* Of the cluster to come. */
static bool act_size(struct scenario *s, char **words, size_t n)
{
    if (n != 2 || s->sim.world != NULL) {
        return false;
    }
    switch (words[0][0]) {
    case 'p':
        s->piece_bytes = scenario_number(words[1]);
        break;
    case 'n':
        s->nodes = scenario_number(words[1]);
        break;
    case 'r':
        s->replicas = scenario_number(words[1]);
        break;
    case 'd':
        s->drift_check_ms = scenario_duration(words[1]);
        break;
    case 'f':
        s->floor = scenario_number(words[1]);
        break;
    default:
        if (strcmp(words[0], "seed") == 0) {
            s->seed = scenario_number(words[1]);
        } else {
            s->shards = scenario_number(words[1]);
        }
        break;
    }
    return true;
}

/* ---- dispatch ----------------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    bool (*act)(struct scenario *s, char **words, size_t n);
} commands[] = {
    {"nodes", act_size},
    {"floor", act_size},
    {"piece", act_size},
    {"drift-check", act_size},
    {"shards", act_size},
    {"replicas", act_size},
    {"seed", act_size},
    {"level", act_level},
    {"start", act_start},
    {"kill", act_end},
    {"stop", act_end},
    {"lose-disk", act_end},
    {"unmount", act_mount},
    {"mount", act_mount},
    {"fail-disk", act_hurt},
    {"fill-disk", act_hurt},
    {"free-disk", act_hurt},
    {"slow-disk", act_hurt},
    {"pause", act_hurt},
    {"sleep", act_hurt},
    {"flip", act_flip},
    {"cut", act_cut},
    {"isolate", act_cut},
    {"heal", act_cut},
    {"reset", act_cut},
    {"narrow", act_narrow},
    {"put", act_request},
    {"get", act_request},
    {"delete", act_request},
    {"begin", act_begin},
    {"end", act_end_read},
    {"incr", act_request},
    {"disown", act_disown},
    {"clock", act_clock},
    {"fill", act_fill},
    {"transfer", act_operator},
    {"balance", act_operator},
    {"snapshot", act_operator},
    {"replace", act_operator},
    {"run", scenario_act_time},
    {"settle", scenario_act_time},
    {"until", scenario_act_time},
    {"leader", scenario_act_show},
    {"leaders", scenario_act_show},
    {"term", scenario_act_show},
    {"status", scenario_act_show},
    {"installed", scenario_act_show},
    {"pieces", scenario_act_show},
    {"log", scenario_act_show},
    {"doubt", scenario_act_show},
    {"disk", scenario_act_show},
    {"health", scenario_act_show},
    {"journal", scenario_act_show},
    {"commands", scenario_act_show},
};

bool scenario_act(struct scenario *s, char **words, size_t n)
{
    sim_trace(&s->sim, "> %s %s", words[0], n > 1 ? words[1] : "");
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(commands[i].name, words[0]) == 0) {
            return commands[i].act(s, words, n);
        }
    }
    return false;
}
