/* server.c - see server.h.
 *
 * Start, in steps: lock the data directory; replay the journal; listen on the three ports; run.
 *
 * The end on SIGTERM or SIGINT, in steps (a second signal ends at once, but not within SECOND_SIGNAL_MS):
 *   1. STOP_HAND_OVER  every local leadership goes to another node; requests are still taken
 *   2. STOP_DRAIN      what is in flight is answered, what comes is answered "unavailable, not applied"
 *   3. STOP_CLOSE      connections, links and journal close; the process ends with 0
 * Each step has a time limit, so that a cluster that lost its majority can be stopped, too. */
#include "dkvd/server.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/mem.h"
#include "dkvd/defrag.h"
#include "dkvd/machine.h"
#include "front/door.h"
#include "front/http.h"
#include "net/lockfile.h"
#include "net/net.h"
#include "net/process.h"
#include "shard/node.h"
#include "store/events.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#define EXIT_ERROR  1
#define EXIT_CONFIG 2
#define EXIT_IN_USE 5

#define FILES_RESERVED  64u  /* open files that are neither a client's connection nor a link */
#define FILES_PER_NODE  8u   /* links in both directions, and those that are just being made */
#define FILES_STRANGERS 512u /* at the peer port, silent or refused: asked for, but no condition */

#define DIAL_TIMEOUT_MS  1000u
#define HAND_OVER_MS_MAX 1000u /* else the heir is gone, and this node's end brings the election sooner */
#define DRAIN_MS_MIN     100u  /* requests on their way to us still get an answer */
#define DRAIN_MS_MAX     2000u
#define SECOND_SIGNAL_MS 500u /* timeout(1) and make(1) send one to a process and again to its group */
#define TURN_ROUNDS_MAX  8    /* router and node feed each other; then the loop looks at the world again */

enum stop { STOP_NOT, STOP_HAND_OVER, STOP_DRAIN, STOP_CLOSE };

struct server {
    struct options *options;
    int argc; /* to read the options again */
    char **argv;
    uint32_t conns; /* that the process may have, at its start */
    struct net *net;
    struct disk *disk;  /* data-dir/journal */
    struct disk *files; /* data-dir/snapshots */
    struct lockfile directory;
    struct lockfile lock;
    struct node *node;
    struct router *router;
    struct door *door;
    struct http *http;
    struct net_web *web; /* the port of http */
    struct net_timer *timer;
    uint64_t due_ms; /* when the next turn should begin at the latest */
    struct machine_pace pace;
    struct defrag defrag;
    struct net_listener *clients;
    struct net_listener *peers;
    enum stop stop;
    uint64_t stop_since_ms; /* when the present step began */
    uint64_t stop_told_ms;  /* when the first signal came */
    unsigned closing;       /* parts not closed yet */
};

/* ---- what the node is handed -------------------------------------------------------------------------- */

static uint64_t server_now(void *ctx)
{
    const struct server *s = ctx;
    return net_now_ms(s->net);
}

static uint64_t server_clock(void *ctx)
{
    (void)ctx;
    return clock_us();
}

struct dialing {
    struct server *server;
    uint32_t node;
};

static void server_on_dialed(void *ctx, struct dial_result result)
{
    struct dialing *d = ctx;
    node_dialed(d->server->node, d->node, result); /* also while closing: the node waits for it */
    mem_free(d);
}

static void server_dial(void *ctx, uint32_t node, const struct address *to)
{
    struct server *s = ctx;
    struct dialing *d = mem_alloc(sizeof *d);
    ensure(d != NULL); /* mem_abort_when_out() */
    *d = (struct dialing){.server = s, .node = node};
    dkv_err err = net_dial(s->net, to, DIAL_TIMEOUT_MS, server_on_dialed, d);
    ensure(err == DKV_OK); /* fails for want of memory only */
}

static void server_on_request(void *ctx, uint32_t from, uint64_t id, struct slice body)
{
    struct server *s = ctx;
    router_forwarded(s->router, from, id, body);
}

static void server_on_change(void *ctx)
{
    struct server *s = ctx;
    if (s->router != NULL) {
        router_changed(s->router);
    }
}

/* The loop does not turn again, so nothing more is acknowledged. */
static void server_on_fatal(void *ctx, enum fatal code, const char *why)
{
    const struct server *s = ctx;
    log_fatal((int)code, "event=fatal node=%s exit=%d reason=\"%s\"", s->options->name, (int)code, why);
}

/* ---- the end ------------------------------------------------------------------------------------------ */

static void server_part_closed(void *ctx)
{
    struct server *s = ctx;
    if (--s->closing == 0) {
        net_timer_close(s->timer);
        net_stop(s->net);
    }
}

static void server_close(struct server *s)
{
    s->closing = 3;
    net_listener_close(s->clients);
    net_listener_close(s->peers);
    door_close(s->door, server_part_closed, s);
    node_cancel(s->node);
    while (router_turn(s->router)) { /* whoever would go on hears that the router has stopped */
    }
    net_web_close(s->web, server_part_closed, s);
    node_close(s->node, server_part_closed, s);
}

static void server_stop_move(struct server *s, enum stop to)
{
    static const char *const names[] = {"running", "hand_over", "drain", "close"};
    s->stop = to;
    s->stop_since_ms = net_now_ms(s->net);
    log_info("event=stopping step=%s", names[to]);
}

static void server_stop_step(struct server *s)
{
    uint64_t age = net_now_ms(s->net) - s->stop_since_ms;
    switch (s->stop) {
    case STOP_NOT:
    case STOP_CLOSE:
        break;
    case STOP_HAND_OVER:
        if (node_hand_over(s->node) || age > s->options->settings.election_ms || age > HAND_OVER_MS_MAX) {
            server_stop_move(s, STOP_DRAIN);
            http_stop(s->http);
            router_stop(s->router);
        }
        break;
    case STOP_DRAIN:
        if (age > DRAIN_MS_MAX || (age >= DRAIN_MS_MIN && router_is_idle(s->router) &&
                                   door_is_idle(s->door) && net_web_is_idle(s->web))) {
            server_stop_move(s, STOP_CLOSE);
            server_close(s);
        }
        break;
    }
}

/* ---- limits ------------------------------------------------------------------------------------------- */

/* HTTP has its own connections, half as many, so that a flood at one port leaves the other to its clients. */
static uint32_t server_web_conns(uint32_t conns)
{
    return conns / 2 + 1;
}

/* How many connections each of the two ports for clients may have: as many as asked for if given, else as
 * many of them as the limit of open files allows. 0: too few; why is in the log. */
static uint32_t server_fit_conns(const struct options *o)
{
    uint64_t wanted = o->settings.max_conns;
    uint64_t other = FILES_RESERVED + (uint64_t)FILES_PER_NODE * o->map->node_count;
    uint64_t files =
        process_allow_files(wanted + server_web_conns((uint32_t)wanted) + other + FILES_STRANGERS);
    uint64_t fit = files <= other ? 0 : (files - other) * 2 / 3;
    if (fit >= wanted) {
        return (uint32_t)wanted;
    }
    if (o->conns_given || fit == 0) {
        log_error("event=config_refused reason=\"max-conns: %llu: the limit of open files, %llu, allows %llu "
                  "(ulimit -Hn, LimitNOFILE=)\"",
                  (unsigned long long)wanted, (unsigned long long)files, (unsigned long long)fit);
        return 0;
    }
    log_warn("event=conns_fewer max_conns=%llu reason=\"the limit of open files is %llu\"",
             (unsigned long long)fit, (unsigned long long)files);
    return (uint32_t)fit;
}

static uint64_t server_fit_memory(const struct options *o, uint64_t replicas)
{
    uint64_t machine = machine_memory("");
    uint64_t safe = machine_memory_for_data(machine, replicas);
    if (o->settings.max_memory > safe) {
        log_warn("event=memory_exceeds max_memory=%llu default=%llu machine=%llu reason=\"the kernel may end "
                 "this process before the limit is reached\"",
                 (unsigned long long)o->settings.max_memory, (unsigned long long)safe,
                 (unsigned long long)machine);
    }
    return o->settings.max_memory == 0 ? safe : o->settings.max_memory;
}

/* The last changes of shards count as memory, and no delete makes them fewer. */
static void server_check_memory(const struct options *o, uint64_t replicas, uint64_t limit)
{
    uint64_t rings = 2 * replicas * events_bytes_max(o->map->shard_count - 1);
    if (limit < rings) {
        log_warn(
            "event=memory_small max_memory=%llu last_changes=%llu reason=\"the last changes of the shards "
            "may take all of it, and then puts are refused however little data there is\"",
            (unsigned long long)limit, (unsigned long long)rings);
    }
}

/* Put the limits of the options into force, with that many connections, and what they say of single requests.
 */
static void server_limit(struct server *s, uint32_t conns)
{
    const struct settings *settings = &s->options->settings;
    uint32_t replicas = map_count_replicas(s->options->map, s->options->self);
    struct router_limits limits = {
        .key = (uint32_t)settings->max_key,
        .value = (uint32_t)settings->max_value,
        .memory = server_fit_memory(s->options, replicas),
    };
    server_check_memory(s->options, replicas, limits.memory);
    router_set_limits(s->router, &limits);
    router_set_log(s->router, settings->log_requests, settings->slow_ms);
    door_set_conns_max(s->door, conns);
    if (s->web != NULL) {
        net_web_set_conns_max(s->web, server_web_conns(conns));
    }
    log_info("event=limits max_conns=%u max_memory=%llu max_key=%u max_value=%u", conns,
             (unsigned long long)limits.memory, limits.key, limits.value);
}

static void server_adopt(struct server *s, const struct options *fresh, uint32_t conns)
{
    struct buf changed = {0};
    struct buf kept = {0};
    enum log_level before = s->options->log_level;
    options_adopt(s->options, fresh, &changed, &kept);
    log_set_form(fresh->log_form);
    /* The more talkative level tells of the change. */
    log_set_level(fresh->log_level > before ? fresh->log_level : before);
    if (changed.len > 0) {
        log_info("event=reloaded %s", buf_text(&changed));
        server_limit(s, conns);
    } else {
        log_info("event=reloaded note=\"nothing has changed\"");
    }
    if (kept.len > 0) {
        log_warn("event=reload_ignored settings=%s reason=\"they change with a restart only\"",
                 buf_text(&kept));
    }
    log_set_level(fresh->log_level);
    buf_fini(&changed);
    buf_fini(&kept);
}

/* All or nothing: whatever is wrong leaves the settings as they were. */
static void server_reload(struct server *s)
{
    struct options fresh;
    struct buf why = {0};
    struct buf shown = {0};
    uint32_t conns = 0;
    if (options_parse(s->argc, s->argv, &fresh, &why) != DKV_OK) {
        text_escape(buf_slice(&why), SIZE_MAX, &shown);
        log_error("event=reload_failed reason=\"%s\"", buf_text(&shown));
    } else {
        conns = server_fit_conns(&fresh); /* says itself what is wrong */
    }
    if (conns > 0) {
        server_adopt(s, &fresh, conns);
    }
    options_fini(&fresh);
    buf_fini(&why);
    buf_fini(&shown);
}

#ifdef DKV_DEBUG
/* SIGUSR2 makes a bit of the value of $DKV_TEST_FLIP wrong in this node's memory (test/integration/drift.sh).
 */
static void server_flip(struct server *s)
{
    const char *key = getenv("DKV_TEST_FLIP");
    bool flipped = key != NULL && node_flip_bit(s->node, slice_str(key));
    log_warn("event=test_flip flipped=%d", flipped);
}
#endif

static void server_on_signal(void *ctx, int number)
{
    struct server *s = ctx;
#ifdef DKV_DEBUG
    if (number == SIGUSR2) {
        server_flip(s);
        return;
    }
#endif
    if (number == SIGHUP) {
        if (s->stop != STOP_CLOSE) { /* else what it would set is gone */
            server_reload(s);
        }
        return;
    }
    uint64_t now_ms = net_now_ms(s->net);
    if (s->stop == STOP_NOT) {
        s->stop_told_ms = now_ms;
        server_stop_move(s, STOP_HAND_OVER);
    } else if (now_ms - s->stop_told_ms >= SECOND_SIGNAL_MS) {
        log_fatal(EXIT_ERROR, "event=stopping step=now reason=\"second signal\"");
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* The others only see that this node is silent. What they do about it is explained here or nowhere. */
static void server_note_stall(const struct server *s, uint64_t now_ms)
{
    if (now_ms > s->due_ms && now_ms - s->due_ms > s->options->settings.election_ms / 2) {
        log_warn("event=stalled ms=%llu reason=\"this process was stopped, waited for a processor or for "
                 "memory, or had too much to do\"",
                 (unsigned long long)(now_ms - s->due_ms));
    }
}

static void server_on_turn(void *ctx)
{
    struct server *s = ctx;
    if (s->stop == STOP_CLOSE) {
        return;
    }
    uint64_t began_ms = net_now_ms(s->net);
    server_note_stall(s, began_ms);
    machine_keep_pace(&s->pace, began_ms);
    bool more = true;
    for (int i = 0; more && i < TURN_ROUNDS_MAX; i++) {
        more = router_turn(s->router);
        node_turn(s->node);
        more = more || router_has_fresh(s->router);
    }
    door_turn(s->door);
    net_web_turn(s->web);
    server_stop_step(s);
    if (s->stop == STOP_CLOSE) {
        return;
    }
    uint64_t at = deadline_earlier(node_deadline(s->node), router_deadline(s->router));
    at = deadline_earlier(at, door_deadline(s->door));
    at = deadline_earlier(at, net_web_deadline(s->web));
    if (s->stop != STOP_NOT) {
        at = deadline_earlier(at, net_now_ms(s->net) + 10);
    } else if (defrag_turn(&s->defrag, s->router, began_ms)) {
        at = 0;
    }
    s->due_ms = at > began_ms ? at : began_ms;
    net_timer_set(s->timer, at);
}

static void server_on_timer(void *ctx)
{
    (void)ctx; /* it only ends the loop's wait: the turn does the work */
}

/* ---- start -------------------------------------------------------------------------------------------- */

static void server_on_client(void *ctx, struct stream *stream)
{
    struct server *s = ctx;
    door_accept(s->door, stream);
}

static void server_on_peer(void *ctx, struct stream *stream)
{
    struct server *s = ctx;
    node_accepted(s->node, stream);
}

static int server_lock(struct server *s)
{
    struct buf path = {0};
    if (mkdir(s->options->settings.data_dir, 0700) != 0 && errno != EEXIST) {
        log_error("event=start_failed reason=\"cannot make the data directory %s: %s\"",
                  s->options->settings.data_dir, strerror(errno));
        return EXIT_ERROR;
    }
    buf_printf(&path, "%s/LOCK", s->options->settings.data_dir);
    dkv_err err = lockfile_take_directory(&s->directory, s->options->settings.data_dir, LOCKFILE_WAIT_MS);
    if (err != DKV_LOCKED) { /* where no directory can be locked, the file is all there is */
        err = lockfile_take(&s->lock, buf_text(&path));
    }
    buf_fini(&path);
    if (err == DKV_LOCKED) {
        log_error("event=start_failed reason=\"another dkvd uses the data directory %s\"",
                  s->options->settings.data_dir);
        return FATAL_LOCKED;
    }
    if (err != DKV_OK) {
        log_error("event=start_failed reason=\"cannot lock the data directory %s: %s\"",
                  s->options->settings.data_dir, err_text(err));
        return EXIT_ERROR;
    }
    return 0;
}

static int server_open_disks(struct server *s)
{
    const struct settings *settings = &s->options->settings;
    struct buf journal = {0};
    struct buf files = {0};
    struct buf why = {0};
    buf_printf(&journal, "%s/journal", settings->data_dir);
    buf_printf(&files, "%s/snapshots", settings->data_dir);
    dkv_err err = net_sync_directory(settings->data_dir, &why);
    if (err == DKV_OK) {
        err = net_disk_open_journal(s->net, buf_text(&journal), !settings->no_io_uring, &s->disk, &why);
    }
    if (err == DKV_OK) {
        err = net_disk_open(s->net, buf_text(&files), &s->files, &why);
    }
    if (err != DKV_OK) {
        log_error("event=start_failed reason=\"%s\"", buf_text(&why));
    }
    buf_fini(&journal);
    buf_fini(&files);
    buf_fini(&why);
    return err == DKV_OK ? 0 : FATAL_STORAGE;
}

static int open_exit_code(dkv_err err)
{
    return err == DKV_LOCKED ? FATAL_LOCKED : err == DKV_UNSUPPORTED ? FATAL_VERSION : FATAL_STORAGE;
}

static int server_open_node(struct server *s)
{
    const struct options *o = s->options;
    struct buf why = {0};
    struct node_config config = {
        .self = o->self,
        .map = o->map,
        .disk = s->disk,
        .files = s->files,
        .jobs = net_jobs(s->net),
        .snapshot_bytes = o->settings.snapshot_bytes,
        .drift_check_ms = o->settings.drift_check_ms,
        .floor = o->floor,
        .election_ms = o->settings.election_ms,
        .heartbeat_ms = o->settings.heartbeat_ms,
        .client_address = o->advertise_client,
        .http_address = o->advertise_http,
        .ctx = s,
        .now_ms = server_now,
        .clock_us = server_clock,
        .dial = server_dial,
        .on_request = server_on_request,
        .on_change = server_on_change,
        .on_fatal = server_on_fatal,
    };
    if (net_random(&config.seed, sizeof config.seed) != DKV_OK ||
        net_random(&config.boot, sizeof config.boot) != DKV_OK ||
        net_random(config.incarnation, sizeof config.incarnation) != DKV_OK) {
        log_error("event=start_failed reason=\"the kernel gives no random numbers\"");
        return EXIT_ERROR;
    }
    dkv_err err = node_open(&config, &s->node, &why);
    if (err != DKV_OK) {
        log_error("event=start_failed err=\"%s\" reason=\"%s\"", err_text(err), buf_text(&why));
    }
    buf_fini(&why);
    return err == DKV_OK ? 0 : open_exit_code(err);
}

static int server_open_doors(struct server *s)
{
    struct router_config config = {
        .node = s->node,
        .election_ms = s->options->settings.election_ms,
        .version = DKV_VERSION,
        .ctx = s,
        .now_ms = server_now,
        .resident = process_resident,
    };
    if (net_random(config.identity, sizeof config.identity) != DKV_OK) {
        log_error("event=start_failed reason=\"the kernel gives no random numbers\"");
        return EXIT_ERROR;
    }
    s->router = router_new(&config);
    struct http_config http = {.router = s->router, .at = s->options->http};
    dkv_err err = text_parse_address(slice_str(s->options->advertise_http), &http.advertised);
    ensure(err == DKV_OK); /* the options were checked */
    s->door = s->router == NULL ? NULL : door_new(s->router);
    s->http = s->door == NULL ? NULL : http_new(&http);
    s->timer = net_timer_new(s->net, server_on_timer, s);
    if (s->http == NULL || s->timer == NULL) {
        return EXIT_ERROR;
    }
    door_set_clock(s->door, net_unix_ms);
    return 0;
}

/* err: of listening at that place. */
static int server_listened(dkv_err err, const char *what, const struct address *at)
{
    if (err == DKV_OK) {
        return 0;
    }
    log_error("event=start_failed reason=\"cannot listen on --%s %s: %s\"", what, text_of_address(at).text,
              err_text(err));
    return err == DKV_ADDRESS_IN_USE ? EXIT_IN_USE : err == DKV_CONFIG ? EXIT_CONFIG : EXIT_ERROR;
}

static int server_listen(struct server *s)
{
    const struct options *o = s->options;
    dkv_err err = net_listen(s->net, &o->client, server_on_client, s, &s->clients);
    int code = server_listened(err, "client", &o->client);
    if (code == 0) {
        err = net_listen(s->net, &o->peer, server_on_peer, s, &s->peers);
        code = server_listened(err, "peer", &o->peer);
    }
    if (code == 0) {
        err = net_web_open(s->net, &o->http, &http_events, s->http, &s->web);
        code = server_listened(err, "http", &o->http);
    }
    return code;
}

static int server_start(struct server *s)
{
    int code = server_lock(s);
    if (code == 0) {
        code = server_open_disks(s);
    }
    if (code == 0) {
        code = server_open_node(s);
    }
    if (code == 0) {
        code = server_open_doors(s);
    }
    if (code == 0) {
        code = server_listen(s);
    }
    if (code == 0) {
        server_limit(s, s->conns);
    }
    return code;
}

static void server_fini(struct server *s)
{
    defrag_fini(&s->defrag);
    http_free(s->http);
    router_free(s->router);
    if (s->disk != NULL) {
        net_disk_close(s->disk);
    }
    if (s->files != NULL) {
        net_disk_close(s->files);
    }
    net_free(s->net);
    lockfile_drop(&s->directory); /* first: who waits for the end looks at the file */
    lockfile_drop(&s->lock);
}

static void server_nothing_closed(void *ctx)
{
    (void)ctx;
}

/* A start that was refused: nothing is under way yet, so everything closes within these calls. */
static void server_give_up(struct server *s)
{
    net_listener_close(s->clients);
    net_listener_close(s->peers);
    net_timer_close(s->timer);
    if (s->door != NULL) {
        door_close(s->door, server_nothing_closed, NULL);
    }
    if (s->node != NULL) {
        node_abandon(s->node, server_nothing_closed, NULL);
    }
    server_fini(s);
}

static bool server_is_wildcard(const char *address)
{
    struct address at;
    return text_parse_address(slice_str(address), &at) == DKV_OK && text_is_wildcard(&at);
}

/* What is allowed, but should be known. */
static void server_warn(const struct options *o)
{
    struct buf strangers = {0};
    options_strangers(&strangers);
    for (struct slice rest = buf_slice(&strangers); rest.len > 0;) {
        struct slice line;
        slice_cut(&rest, '\n', &line);
        log_warn("event=config_ignored reason=\"%.*s\"", (int)line.len, (const char *)line.data);
    }
    buf_fini(&strangers);
    if (!text_is_loopback(&o->client) || !text_is_loopback(&o->peer) || !text_is_loopback(&o->http)) {
        log_warn("event=insecure reason=\"whoever reaches these ports can read and write all data\"");
    }
    if (server_is_wildcard(o->advertise_client)) {
        log_warn("event=advertise reason=\"clients are told %s, which is no address of this host: give "
                 "--advertise-client\"",
                 o->advertise_client);
    }
}

int server_run(int argc, char **argv, struct options *options)
{
    struct server s = {.options = options,
                       .due_ms = UINT64_MAX,
                       .argc = argc,
                       .argv = argv,
                       .directory = {.fd = -1},
                       .lock = {.fd = -1}};
    log_set_level(options->log_level);
    log_set_form(options->log_form);
    server_warn(options);
    s.conns = server_fit_conns(options);
    if (s.conns == 0) {
        return EXIT_CONFIG;
    }
    s.net = net_new();
    if (s.net == NULL) {
        return EXIT_ERROR;
    }
    int code = server_start(&s);
    if (code != 0) {
        server_give_up(&s);
        return code;
    }
    log_info("event=started node=%s http=%s client=%s peer=%s shards=%u cluster=%016llx version=%s",
             options->name, text_of_address(&options->http).text, text_of_address(&options->client).text,
             text_of_address(&options->peer).text, options->map->shard_count - 1,
             (unsigned long long)options->map->cluster, DKV_VERSION);
    net_on_signal(s.net, server_on_signal, &s);
    net_on_turn(s.net, server_on_turn, &s);
    node_start(s.node);
    net_run(s.net);
    server_fini(&s);
    log_info("event=stopped node=%s", options->name);
    return 0;
}
