/* cmd_cluster.c - cluster up, down, status, kill, pause, resume, logs: a cluster on this machine. */
#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/local.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "dkvctl/words.h"
#include "net/lockfile.h"
#include "net/net.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLUSTER_DIR       "./dkv-local"
#define CLUSTER_UP_MS     30000u
#define CLUSTER_DOWN_MS   10000u
#define CLUSTER_FAIL_MS   1000u /* for the other nodes to fail as one did */
#define CLUSTER_LOCK_MS   1000u /* for the lock of the directory, before its holder is killed again */
#define CLUSTER_POLL_MS   50u
#define CLUSTER_TOLD      3u /* endpoints; who has found one node learns of the others */
#define CLUSTER_LOG_LINES 10
#define CLUSTER_LOG_BYTES 4096 /* of the end of a log, shown when a node dies */

static struct arg cluster_dir_row(const char **dir)
{
    return (struct arg){.name = "dir",
                        .kind = ARG_TEXT,
                        .value = "DIR",
                        .preset = CLUSTER_DIR,
                        .help = "where the cluster lives",
                        .text = dir};
}

static int cluster_refuse(const struct ctl *ctl, const char *dir, dkv_err err, struct buf *why)
{
    struct buf shown = {0};
    text_escape(slice_str(dir), 200, &shown);
    out_error("%s: %s: %s", ctl->command->name, buf_text(&shown), buf_text(why));
    buf_fini(&shown);
    return err == DKV_NOT_FOUND ? 1 : err_exit_code(err);
}

/* CTL_GO: l is loaded, to be finished by the caller. */
static int cluster_load(const struct ctl *ctl, const char *dir, struct local *l)
{
    struct buf why = {0};
    dkv_err err = local_load(dir, l, &why);
    int code = err == DKV_OK ? CTL_GO : cluster_refuse(ctl, dir, err, &why);
    if (err != DKV_OK) {
        local_fini(l);
    }
    buf_fini(&why);
    return code;
}

/* The common begin: flags, --dir and own (NULL: none), operands, settings. CTL_GO: as cluster_load(). */
static int cluster_open(struct ctl *ctl, struct arg_input *in, int operands, const struct arg *own,
                        struct local *l)
{
    const char *dir = CLUSTER_DIR;
    struct arg rows[2] = {cluster_dir_row(&dir)};
    if (own != NULL) {
        rows[1] = *own;
    }
    int code = ctl_parse(ctl, rows, own == NULL ? 1 : 2, in);
    code = code == CTL_GO ? ctl_count_operands(ctl, in, operands, operands) : code;
    return code == CTL_GO ? cluster_load(ctl, dir, l) : code;
}

/* What a cluster up holds while it is at work. No node has a file of that name, so none is taken for one. */
static bool cluster_lock_path(const char *dir, char out[PATH_MAX])
{
    return snprintf(out, PATH_MAX, "%s/cluster.lock", dir) < PATH_MAX;
}

/* ---- status ------------------------------------------------------------------------------------------- */

static const char *cluster_state_name(enum local_state state)
{
    static const char *const names[] = {
        [LOCAL_DOWN] = "down", [LOCAL_UNKNOWN] = "unknown", [LOCAL_UP] = "up", [LOCAL_PAUSED] = "paused"};
    return names[state];
}

static struct json *cluster_node_json(const struct local *l, unsigned i)
{
    pid_t pid = 0;
    char text[32];
    enum local_state state = local_state(l, i, &pid);
    struct json *node = json_new_object();
    snprintf(text, sizeof text, "n%u", i);
    json_set(node, "name", json_new_text(text));
    json_set(node, "state", json_new_text(cluster_state_name(state)));
    json_set(node, "pid", local_is_found(state) ? json_new_number((uint64_t)pid) : json_new_null());
    snprintf(text, sizeof text, "127.0.0.1:%" PRIu64, l->http_port + i - 1);
    json_set(node, "http", json_new_text(text));
    snprintf(text, sizeof text, "127.0.0.1:%" PRIu64, l->client_port + i - 1);
    json_set(node, "client", json_new_text(text));
    snprintf(text, sizeof text, "127.0.0.1:%" PRIu64, l->peer_port + i - 1);
    json_set(node, "peer", json_new_text(text));
    return node;
}

static void cluster_print_json(const struct ctl *ctl, const struct local *l)
{
    struct json *root = json_new_object();
    struct json *nodes = json_new_array();
    for (unsigned i = 1; i <= l->nodes; i++) {
        json_add(nodes, cluster_node_json(l, i));
    }
    json_set(root, "dir", json_new_text(l->dir));
    json_set(root, "nodes", nodes);
    out_json_list(ctl, root, "nodes");
}

static void cluster_print(const struct ctl *ctl, const struct local *l)
{
    static const char *const headings[] = {"NODE", "STATE", "PID", "HTTP", "CLIENT", "PEER", "LOG"};
    struct table t;
    if (out_is_json(ctl)) {
        cluster_print_json(ctl, l);
        return;
    }
    table_init(&t, headings, 7);
    for (unsigned i = 1; i <= l->nodes; i++) {
        char log[PATH_MAX];
        pid_t pid = 0;
        enum local_state state = local_state(l, i, &pid);
        local_path(l, i, "log", log);
        table_printf(&t, "n%u", i);
        table_put(&t, slice_str(cluster_state_name(state)));
        table_printf(&t, local_is_found(state) ? "%d" : "-", (int)pid);
        table_printf(&t, "127.0.0.1:%" PRIu64, l->http_port + i - 1);
        table_printf(&t, "127.0.0.1:%" PRIu64, l->client_port + i - 1);
        table_printf(&t, "127.0.0.1:%" PRIu64, l->peer_port + i - 1);
        table_put(&t, slice_str(log));
    }
    table_print(ctl, &t);
    table_fini(&t);
}

int cmd_cluster_status(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct local l;
    int code = cluster_open(ctl, &in, 0, NULL, &l);
    if (code != CTL_GO) {
        return code;
    }
    cluster_print(ctl, &l);
    local_fini(&l);
    return 0;
}

/* ---- up ----------------------------------------------------------------------------------------------- */

#define NOT_GIVEN UINT64_MAX

struct up {
    struct ctl *ctl;
    const char *dir;
    struct buf dir_flag; /* for hints: " --dir DIR", or nothing at the usual place */
    struct local wanted; /* NOT_GIVEN: not given */
    struct local l;
    bool is_new;                  /* its settings were written by this command */
    pid_t started[NODES_MAX + 1]; /* by this command; 0: not */
};

/* The settings of a new cluster: what was given, and the defaults. */
static dkv_err up_settle(struct up *u, struct buf *why)
{
    struct local *w = &u->wanted;
    w->nodes = w->nodes != NOT_GIVEN ? w->nodes : 3;
    w->shards = w->shards != NOT_GIVEN ? w->shards : 8;
    w->replicas = w->replicas != NOT_GIVEN ? w->replicas : w->nodes < 3 ? 1 : 3;
    w->http_port = w->http_port != NOT_GIVEN ? w->http_port : LOCAL_HTTP_PORT;
    w->client_port = w->client_port != NOT_GIVEN ? w->client_port : 5000;
    w->peer_port = w->peer_port != NOT_GIVEN ? w->peer_port : 7000;
    if (net_random(&w->token, sizeof w->token) != DKV_OK) {
        buf_put_text(why, "the kernel gives no random numbers");
        return DKV_IO;
    }
    return local_check(w, why);
}

static bool up_differs(uint64_t wanted, uint64_t has)
{
    return wanted != NOT_GIVEN && wanted != has;
}

/* What was given is what the cluster has. */
static bool up_agrees(const struct up *u)
{
    const struct local *w = &u->wanted;
    const struct local *has = &u->l;
    bool flags = w->flag_count == 0 || w->flag_count == has->flag_count;
    for (size_t i = 0; flags && i < w->flag_count; i++) {
        flags = strcmp(w->flags[i], has->flags[i]) == 0;
    }
    return flags && !up_differs(w->nodes, has->nodes) && !up_differs(w->shards, has->shards) &&
           !up_differs(w->replicas, has->replicas) && !up_differs(w->client_port, has->client_port) &&
           !up_differs(w->peer_port, has->peer_port) && !up_differs(w->http_port, has->http_port);
}

static int up_prepare(struct up *u)
{
    struct buf why = {0};
    int code = CTL_GO;
    dkv_err err = local_load(u->dir, &u->l, &why);
    if (err == DKV_OK && !up_agrees(u)) {
        buf_put_text(&why,
                     "has a cluster with other settings; only the flags for dkvd can change, in the lines "
                     "flag= of cluster.conf there");
        err = DKV_CONFIG;
    } else if (err == DKV_NOT_FOUND) {
        buf_reset(&why);
        err = up_settle(u, &why);
        err = err == DKV_OK ? local_save(u->dir, &u->wanted, &why) : err;
        u->is_new = err == DKV_OK;
        u->l = u->wanted;
        u->wanted.flag_count = 0; /* they are the cluster's now */
    }
    if (err != DKV_OK) {
        code = cluster_refuse(u->ctl, u->dir, err, &why);
    }
    buf_fini(&why);
    return code;
}

/* Before any node is started: whoever listens on a port of ours would be taken for the node that could not,
 * and what the others had begun would bind the next try. */
static bool up_has_ports(const struct up *u)
{
    bool all = true;
    for (unsigned i = 1; i <= u->l.nodes; i++) {
        pid_t pid = 0;
        uint64_t taken = local_is_found(local_state(&u->l, i, &pid)) ? 0 : local_taken_port(&u->l, i);
        if (taken != 0) {
            out_error("cluster up: n%u cannot start: port %" PRIu64 " is in use", i, taken);
            all = false;
        }
    }
    return all;
}

static void up_tell_paused(struct up *u)
{
    for (unsigned i = 1; i <= u->l.nodes; i++) {
        pid_t pid = 0;
        if (local_state(&u->l, i, &pid) == LOCAL_PAUSED) {
            out_note(u->ctl, "n%u is paused; dkvctl cluster resume%s n%u lets it go on", i,
                     buf_text(&u->dir_flag), i);
        }
    }
}

/* Start what is down and was not started yet: later that is a node which was about to stop at first. */
static int up_start_down(struct up *u)
{
    struct buf why = {0};
    int code = CTL_GO;
    for (unsigned i = 1; i <= u->l.nodes && code == CTL_GO; i++) {
        pid_t pid = 0;
        if (u->started[i] == 0 && !local_is_found(local_state(&u->l, i, &pid)) &&
            local_start(&u->l, i, &u->started[i], &why) != DKV_OK) {
            out_error("cluster up: n%u cannot start: %s", i, buf_text(&why));
            u->started[i] = 0;
            code = 1;
        }
    }
    buf_fini(&why);
    return code;
}

/* The end of a log: its last lines, on stderr. */
static void cluster_print_log_end(const struct local *l, unsigned i)
{
    char path[PATH_MAX];
    char text[CLUSTER_LOG_BYTES];
    local_path(l, i, "log", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    off_t from = size > CLUSTER_LOG_BYTES ? size - CLUSTER_LOG_BYTES : 0;
    ssize_t n = size < 0 ? -1 : pread(fd, text, sizeof text, from);
    if (fd >= 0) {
        close(fd);
    }
    ssize_t at = n > 0 ? n - 1 : 0; /* the last newline ends a line, it does not begin one */
    for (int lines = 0; at > 0 && lines < CLUSTER_LOG_LINES; at--) {
        lines += text[at - 1] == '\n';
        if (lines == CLUSTER_LOG_LINES) {
            break;
        }
    }
    if (n > 0) {
        fwrite(text + at, 1, (size_t)(n - at), stderr);
    }
}

/* True when a node that was started is gone again; it is said which and why. */
static bool up_lost_one(struct up *u)
{
    bool lost = false;
    for (unsigned i = 1; i <= u->l.nodes; i++) {
        int status = 0;
        if (u->started[i] == 0 || waitpid(u->started[i], &status, WNOHANG) != u->started[i]) {
            continue;
        }
        u->started[i] = 0;
        lost = true;
        if (WIFEXITED(status)) {
            out_error("cluster up: n%u exited with %d; the end of its log:", i, WEXITSTATUS(status));
        } else {
            out_error("cluster up: n%u was killed by signal %d; the end of its log:", i, WTERMSIG(status));
        }
        cluster_print_log_end(&u->l, i);
    }
    return lost;
}

static uint64_t up_limit_ms(const struct up *u)
{
    return u->ctl->timeout_given_ms == UINT64_MAX ? CLUSTER_UP_MS : u->ctl->timeout_ms;
}

/* Start what is down, and wait until all is well. */
static int up_bring_up(struct up *u)
{
    uint64_t limit_ms = up_limit_ms(u);
    uint64_t end_us = session_now_us() + limit_ms * 1000;
    for (;;) {
        if (up_lost_one(u) || up_start_down(u) != CTL_GO) {
            return 1;
        }
        if (local_is_ready(&u->l)) {
            return 0;
        }
        if (session_now_us() >= end_us) {
            out_error("cluster up: after %" PRIu64
                      " ms a node is not well or a shard has no leader: dkvctl health --cluster says more",
                      limit_ms);
            return err_exit_code(DKV_UNAVAILABLE);
        }
        local_sleep_ms(CLUSTER_POLL_MS);
    }
}

/* Whether a node of this command still runs after the others had a moment to fail as the first did. */
static bool up_has_one(struct up *u)
{
    unsigned running = 0;
    for (unsigned waited = 0; waited <= CLUSTER_FAIL_MS; waited += CLUSTER_POLL_MS) {
        up_lost_one(u);
        running = 0;
        for (unsigned i = 1; i <= u->l.nodes; i++) {
            running += u->started[i] != 0;
        }
        if (running == 0) {
            return false;
        }
        local_sleep_ms(CLUSTER_POLL_MS);
    }
    return true;
}

/* A node has begun a journal, which is bound to the cluster token of these settings. */
static bool up_has_journal(const struct up *u)
{
    bool found = false;
    for (unsigned i = 1; i <= u->l.nodes; i++) {
        char path[PATH_MAX];
        local_path(&u->l, i, "data/journal", path);
        found = found || access(path, F_OK) == 0;
    }
    return found;
}

/* Settings with which no node has ever come up bind nobody: the next try may come with others. */
static bool up_forget(struct up *u)
{
    if (!u->is_new || up_has_one(u) || up_has_journal(u)) {
        return false;
    }
    local_forget(&u->l);
    out_error("cluster up: no node came up; its settings are forgotten, try again with others");
    return true;
}

/* Without this dkvctl asks n1 alone, at the usual port. */
static void up_tell_endpoints(const struct up *u)
{
    struct buf list = {0};
    for (unsigned i = 0; i < u->l.nodes && i < CLUSTER_TOLD; i++) {
        buf_printf(&list, "%s127.0.0.1:%" PRIu64, i > 0 ? "," : "", u->l.client_port + i);
    }
    out_note(u->ctl, "use it with: export DKVCTL_ENDPOINTS=%s", buf_text(&list));
    buf_fini(&list);
}

static int up_run_locked(struct up *u)
{
    int code = up_prepare(u);
    if (code != CTL_GO) {
        return code;
    }
    up_tell_paused(u);
    code = up_has_ports(u) ? up_bring_up(u) : err_exit_code(DKV_ADDRESS_IN_USE);
    if (code != 0 && up_forget(u)) {
        return code;
    }
    cluster_print(u->ctl, &u->l);
    up_tell_endpoints(u);
    out_note(u->ctl, "stop it with: dkvctl cluster down%s", buf_text(&u->dir_flag));
    return code;
}

/* Where a cluster down finds this process, to end it. */
static int up_run_signed(struct up *u)
{
    char path[PATH_MAX];
    struct lockfile own;
    if (!cluster_lock_path(u->dir, path) || lockfile_take(&own, path) != DKV_OK) {
        struct buf why = {0};
        buf_put_text(&why, "cannot be written");
        int refused = cluster_refuse(u->ctl, u->dir, DKV_IO, &why);
        buf_fini(&why);
        return refused;
    }
    int code = up_run_locked(u);
    unlink(path); /* nobody else makes one as long as we hold the directory */
    lockfile_drop(&own);
    return code;
}

static int up_run(struct up *u)
{
    struct lockfile lock = {.fd = -1};
    struct buf why = {0};
    if (mkdir(u->dir, 0700) != 0 && errno != EEXIST) {
        out_error("cluster up: cannot make %s: %s", u->dir, strerror(errno));
        return 1;
    }
    if (strcmp(u->dir, CLUSTER_DIR) != 0) {
        buf_put_text(&u->dir_flag, " --dir ");
        words_quote(u->dir, &u->dir_flag);
    }
    dkv_err err = local_lock(u->dir, up_limit_ms(u), &lock, &why);
    int code = err == DKV_OK ? up_run_signed(u) : cluster_refuse(u->ctl, u->dir, err, &why);
    lockfile_drop(&lock);
    if (code != 0) {
        (void)rmdir(u->dir); /* if it was made in vain there is nothing in it */
    }
    buf_fini(&why);
    return code;
}

/* The flag of this command for what that one says to dkvd; NULL: it has none, or it is no flag. */
static const char *up_own_flag(const char *flag)
{
    static const char *const own[][2] = {
        {"--name", "--nodes"},
        {"--data-dir", "--dir"},
        {"--http", "--http-port"},
        {"--client", "--client-port"},
        {"--peer", "--peer-port"},
        {"--shards", "--shards"},
        {"--initial-cluster", "--nodes"},
        {"--replicas", "--replicas"},
    };
    size_t len = strcspn(flag, "=");
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (strlen(own[i][0]) == len && strncmp(flag, own[i][0], len) == 0) {
            return own[i][1];
        }
    }
    return NULL;
}

/* What stands behind "--" is for dkvd. Of what this command sets itself it would know nothing, and wait for
 * ports and shards that are not there. */
static int up_check_flags(const struct up *u, int n, char **flags)
{
    if (n > 0 && flags[0][0] != '-') {
        return ctl_usage_error(u->ctl, "flags for dkvd begin with --");
    }
    for (int i = 0; i < n; i++) {
        const char *own = up_own_flag(flags[i]);
        if (own != NULL) {
            return ctl_usage_error(u->ctl, "%.*s cannot stand behind --; use %s before it",
                                   (int)strcspn(flags[i], "="), flags[i], own);
        }
        const char *file = strncmp(flags[i], "--config=", 9) == 0           ? flags[i] + 9
                           : strcmp(flags[i], "--config") == 0 && i + 1 < n ? flags[i + 1]
                                                                            : "/";
        if (file[0] != '/') {
            return ctl_usage_error(u->ctl,
                                   "--config needs an absolute path: nodes are started again from elsewhere");
        }
    }
    return CTL_GO;
}

static bool up_take_flags(struct up *u, int n, char **flags)
{
    for (int i = 0; i < n; i++) {
        bool bad = u->wanted.flag_count == LOCAL_FLAGS_MAX || strchr(flags[i], '\n') != NULL;
        char *copy = bad ? NULL : mem_text(slice_str(flags[i]));
        if (copy == NULL) {
            return false;
        }
        u->wanted.flags[u->wanted.flag_count++] = copy;
    }
    return true;
}

static int up_parse(struct up *u, struct arg_input *in)
{
    struct local *w = &u->wanted;
    w->nodes = w->shards = w->replicas = w->http_port = w->client_port = w->peer_port = NOT_GIVEN;
    const struct arg rows[] = {
        cluster_dir_row(&u->dir),
        {.name = "nodes",
         .letter = 'n',
         .kind = ARG_U64,
         .value = "N",
         .help = "number of nodes [3]",
         .number = &w->nodes},
        {.name = "shards",
         .kind = ARG_U64,
         .value = "N",
         .help = "number of shards [8]",
         .number = &w->shards},
        {.name = "replicas",
         .kind = ARG_U64,
         .value = "N",
         .help = "replicas of a shard [3, or 1 with fewer nodes]",
         .number = &w->replicas},
        {.name = "http-port",
         .kind = ARG_U64,
         .value = "PORT",
         .help = "of n1, the others follow [8000]",
         .number = &w->http_port},
        {.name = "client-port",
         .kind = ARG_U64,
         .value = "PORT",
         .help = "of n1, the others follow [5000]",
         .number = &w->client_port},
        {.name = "peer-port",
         .kind = ARG_U64,
         .value = "PORT",
         .help = "of n1, the others follow [7000]",
         .number = &w->peer_port},
    };
    int code = ctl_parse(u->ctl, rows, sizeof rows / sizeof rows[0], in);
    code = code == CTL_GO ? up_check_flags(u, in->operands, in->argv + 1) : code;
    if (code == CTL_GO && !up_take_flags(u, in->operands, in->argv + 1)) {
        return ctl_usage_error(u->ctl, "at most %d flags for dkvd, without newlines", LOCAL_FLAGS_MAX);
    }
    return code;
}

int cmd_cluster_up(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct up *u = mem_zalloc(1, sizeof *u);
    if (u == NULL) {
        return out_no_memory();
    }
    u->ctl = ctl;
    int code = up_parse(u, &in);
    code = code == CTL_GO ? up_run(u) : code;
    local_fini(&u->wanted);
    local_fini(&u->l);
    buf_fini(&u->dir_flag);
    mem_free(u);
    return code;
}

/* ---- down --------------------------------------------------------------------------------------------- */

static int down_node(const struct ctl *ctl, const struct local *l, unsigned i)
{
    if (local_wait_down(l, i, CLUSTER_DOWN_MS)) {
        out_note(ctl, "n%u is down", i);
        return 0;
    }
    out_note(ctl, "n%u did not stop within %u s, killing it", i, CLUSTER_DOWN_MS / 1000);
    dkv_err err = local_signal(l, i, SIGKILL);
    if ((err == DKV_OK || err == DKV_NOT_FOUND) && local_wait_down(l, i, LOCAL_END_MS)) {
        return 0;
    }
    out_error("cluster down: n%u cannot be stopped", i);
    return 1;
}

static int down_all(const struct ctl *ctl, const struct local *l)
{
    int code = 0;
    bool was_up[NODES_MAX + 1] = {false};
    for (unsigned i = 1; i <= l->nodes; i++) {
        dkv_err err = local_signal(l, i, SIGTERM);
        was_up[i] = err != DKV_NOT_FOUND || !local_wait_down(l, i, 0); /* or was just killed */
        if (err == DKV_OK && local_signal(l, i, SIGCONT) == DKV_IO) {  /* a paused one has to hear of it */
            code = 1;
        }
    }
    for (unsigned i = 1; i <= l->nodes; i++) {
        code = was_up[i] && down_node(ctl, l, i) != 0 ? 1 : code;
    }
    return code;
}

/* A cluster up at work would start again what is stopped here, or more. It may hang, or be stopped itself. */
static void down_end_up(const struct ctl *ctl, const char *dir)
{
    char path[PATH_MAX];
    pid_t pid = 0;
    if (cluster_lock_path(dir, path) && lockfile_holder(path, &pid) == DKV_OK && kill(pid, SIGKILL) == 0) {
        out_note(ctl, "a cluster up was at work there; it was ended");
    }
}

static int down_run(const struct ctl *ctl, const char *dir)
{
    struct local l = {0};
    struct buf why = {0};
    struct lockfile lock = {.fd = -1};
    dkv_err err = DKV_LOCKED;
    uint64_t end_us = session_now_us() + CLUSTER_UP_MS * UINT64_C(1000);
    while (err == DKV_LOCKED && session_now_us() < end_us) {
        buf_reset(&why);
        down_end_up(ctl, dir);
        err = local_lock(dir, CLUSTER_LOCK_MS, &lock, &why);
    }
    int code = err == DKV_OK ? cluster_load(ctl, dir, &l) : cluster_refuse(ctl, dir, err, &why);
    if (code == CTL_GO) {
        code = down_all(ctl, &l);
        local_fini(&l);
    }
    lockfile_drop(&lock);
    buf_fini(&why);
    return code;
}

int cmd_cluster_down(struct ctl *ctl, int argc, char **argv)
{
    const char *dir = CLUSTER_DIR;
    const struct arg row = cluster_dir_row(&dir);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, &row, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 0) : code;
    return code == CTL_GO ? down_run(ctl, dir) : code;
}

/* ---- kill, pause, resume ------------------------------------------------------------------------------ */

static int cluster_signal(struct ctl *ctl, int argc, char **argv, int number)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct local l;
    int code = cluster_open(ctl, &in, 1, NULL, &l);
    if (code != CTL_GO) {
        return code;
    }
    unsigned i = local_find(&l, argv[1]);
    dkv_err err = i == 0 ? DKV_CONFIG : local_signal(&l, i, number);
    code = err_exit_code(err);
    if (err == DKV_CONFIG) {
        out_error("%s: nodes are n1 to n%" PRIu64, ctl->command->name, l.nodes);
    } else if (err == DKV_NOT_FOUND) {
        out_error("%s: n%u is down", ctl->command->name, i);
        code = 1;
    } else if (err != DKV_OK) {
        out_error("%s: n%u cannot be signalled: %s", ctl->command->name, i, err_text(err));
    } else if (number == SIGKILL && !local_wait_down(&l, i, LOCAL_END_MS)) {
        out_error("%s: n%u does not go away", ctl->command->name, i);
        code = 1;
    }
    local_fini(&l);
    return code;
}

int cmd_cluster_kill(struct ctl *ctl, int argc, char **argv)
{
    return cluster_signal(ctl, argc, argv, SIGKILL);
}

int cmd_cluster_pause(struct ctl *ctl, int argc, char **argv)
{
    return cluster_signal(ctl, argc, argv, SIGSTOP);
}

int cmd_cluster_resume(struct ctl *ctl, int argc, char **argv)
{
    return cluster_signal(ctl, argc, argv, SIGCONT);
}

/* ---- logs --------------------------------------------------------------------------------------------- */

static int logs_print(const char *path, bool follow)
{
    char text[16384];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        out_error("cluster logs: %s", errno == ENOENT ? "there is no log yet" : strerror(errno));
        return 1;
    }
    ssize_t n = 0;
    do {
        n = read(fd, text, sizeof text);
        out_bytes(slice_of(text, n > 0 ? (size_t)n : 0));
        if (n == 0 && follow) {
            local_sleep_ms(CLUSTER_POLL_MS * 4);
        }
    } while ((n > 0 || (n == 0 && follow)) && out_flush());
    close(fd);
    return n < 0 ? 1 : 0;
}

int cmd_cluster_logs(struct ctl *ctl, int argc, char **argv)
{
    bool follow = false;
    const struct arg row = {.name = "follow",
                            .letter = 'f',
                            .kind = ARG_SWITCH,
                            .help = "go on with what is added",
                            .on = &follow};
    struct arg_input in = {.argc = argc, .argv = argv};
    struct local l;
    char path[PATH_MAX];
    int code = cluster_open(ctl, &in, 1, &row, &l);
    if (code != CTL_GO) {
        return code;
    }
    unsigned i = local_find(&l, argv[1]);
    if (i == 0) {
        out_error("cluster logs: nodes are n1 to n%" PRIu64, l.nodes);
        code = CTL_EXIT_USAGE;
    } else {
        local_path(&l, i, "log", path);
        code = logs_print(path, follow);
    }
    local_fini(&l);
    return code;
}
