/* chaos_nodes.c - the nodes of a run as processes, and the relay through which they call each other.
 *
 * Node i listens for its peers at its own port, and is called at the relay's: its address in
 * --initial-cluster. So a network can be cut without rights that only root has. The relay is a process of its
 * own, a copy of this one: it has to go on while this one waits.
 *
 * A fault only says what is to be. The turn makes it so: a node that is wanted and does not run is started
 * once the former process has let go of its data directory. */
#include "base/mem.h"
#include "base/rng.h"
#include "chaos/relay.h"
#include "dkvctl/chaos.h"
#include "dkvctl/session.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define NODES_UP_MS    30000u
#define NODES_DOWN_MS  10000u
#define NODES_POLL_MS  20u
#define NODES_YOUNG_US 5000000u /* with sanitizers, on a busy machine */
#define PORT_FIRST     10000u   /* below the range from which the kernel takes ports for callers */
#define PORT_LAST      32000u
#define PORT_TRIES     200u
#define PORT_KINDS     4u /* http, client, peer, relay */
#define RELAY_LINE_MAX 128u
#define DRIFT_CHECK    "--drift-check=1s"
#define SNAPSHOTS      "--snapshot-bytes=4M" /* so that there are some in a minute */

/* ---- the relay ---------------------------------------------------------------------------------------- */

/* One command; its answer is "ok". A relay that is gone has taken the cluster's network with it: that is seen
 * by the load. */
static void relay_tell(struct chaos_nodes *n, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void relay_tell(struct chaos_nodes *n, const char *format, ...)
{
    char line[RELAY_LINE_MAX];
    char answer[RELAY_LINE_MAX];
    if (n->relay == 0) {
        return;
    }
    va_list list;
    va_start(list, format);
    int len = vsnprintf(line, sizeof line, format, list);
    va_end(list);
    ensure(len > 0 && (size_t)len < sizeof line);
    if (write(n->relay_in, line, (size_t)len) != len || read(n->relay_out, answer, sizeof answer) <= 0) {
        buf_put_text(&n->lost, "the relay between the nodes has ended; ");
        n->relay = 0;
    }
}

_Noreturn static void relay_become(const struct chaos_nodes *n, uint64_t port, const int in[2],
                                   const int out[2])
{
    static char words[NODES_MAX + 1][64];
    char *argv[NODES_MAX + 2] = {words[0]};
    int argc = 1;
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        snprintf(words[i], sizeof words[i], "n%u=%" PRIu64 ":%" PRIu64, i, port + i - 1,
                 n->local.peer_port + i - 1);
        argv[argc++] = words[i];
    }
    setsid(); /* Ctrl-C is for the run, which ends this one */
    bool ready = dup2(in[0], STDIN_FILENO) >= 0 && dup2(out[1], STDOUT_FILENO) >= 0;
    close(in[1]);
    close(out[0]);
    _exit(ready ? relay_main(argc, argv) : EXIT_FAILURE);
}

static dkv_err relay_start(struct chaos_nodes *n, uint64_t port, struct buf *why)
{
    int in[2];
    int out[2] = {-1, -1};
    fflush(NULL);
    n->relay = pipe2(in, O_CLOEXEC) < 0 || pipe2(out, O_CLOEXEC) < 0 ? -1 : fork();
    if (n->relay < 0) {
        buf_printf(why, "no relay: %s", strerror(errno));
        n->relay = 0;
        return DKV_IO;
    }
    if (n->relay == 0) {
        relay_become(n, port, in, out);
    }
    close(in[0]);
    close(out[1]);
    n->relay_in = in[1];
    n->relay_out = out[0];
    return DKV_OK;
}

/* ---- begin -------------------------------------------------------------------------------------------- */

/* The first of so many free ones in a row; 0: none found. */
static uint64_t ports_find(uint64_t count)
{
    struct rng rng = {.state = session_now_us() ^ (uint64_t)getpid()};
    for (unsigned try = 0; try < PORT_TRIES; try++) {
        uint64_t first = PORT_FIRST + rng_below(&rng, PORT_LAST - PORT_FIRST - count);
        uint64_t i = 0;
        while (i < count && local_port_is_free(first + i)) {
            i++;
        }
        if (i == count) {
            return first;
        }
    }
    return 0;
}

static bool nodes_add_flag(struct local *l, struct slice flag)
{
    char *copy = mem_text(flag);
    if (copy != NULL) {
        l->flags[l->flag_count++] = copy;
    }
    return copy != NULL;
}

/* What every node gets; of two flags the later one counts. */
static bool nodes_add_flags(struct local *l, uint64_t relay_port)
{
    struct buf members = {0};
    buf_put_text(&members, "--initial-cluster=");
    for (unsigned i = 1; i <= l->nodes; i++) {
        buf_printf(&members, "%sn%u=127.0.0.1:%" PRIu64, i > 1 ? "," : "", i, relay_port + i - 1);
    }
    bool good = buf_ok(&members) && nodes_add_flag(l, buf_slice(&members)) &&
                nodes_add_flag(l, slice_str(DRIFT_CHECK)) && nodes_add_flag(l, slice_str(SNAPSHOTS));
    buf_fini(&members);
    return good;
}

static dkv_err nodes_wait_ready(struct chaos_nodes *n, struct buf *why)
{
    uint64_t end_us = session_now_us() + UINT64_C(1000) * NODES_UP_MS;
    while (!local_is_ready(&n->local)) {
        chaos_nodes_turn(n, NULL, 0);
        if (n->lost.len > 0 || session_now_us() >= end_us) {
            buf_put_text(why, "the cluster does not come up; see the logs of its nodes. ");
            buf_put(why, buf_slice(&n->lost));
            return DKV_UNAVAILABLE;
        }
        local_sleep_ms(NODES_POLL_MS);
    }
    return DKV_OK;
}

dkv_err chaos_nodes_make(struct chaos_nodes *n, const char *dir, struct buf *why)
{
    struct local *l = &n->local;
    uint64_t port = ports_find(PORT_KINDS * l->nodes);
    n->own = true;
    l->bound = true;
    l->replicas = l->nodes < 3 ? 1 : 3;
    l->http_port = port;
    l->client_port = port + l->nodes;
    l->peer_port = port + 2 * l->nodes;
    uint64_t relay_port = port + 3 * l->nodes;
    if (port == 0) {
        buf_put_text(why, "there are not enough free ports in a row");
        return DKV_IO;
    }
    if (!nodes_add_flags(l, relay_port)) {
        return DKV_NO_MEMORY;
    }
    dkv_err err = local_check(l, why);
    err = err == DKV_OK ? local_save(dir, l, why) : err;
    err = err == DKV_OK ? relay_start(n, relay_port, why) : err;
    for (unsigned i = 1; i <= l->nodes; i++) {
        n->all[i].wanted = err == DKV_OK;
    }
    return err == DKV_OK ? nodes_wait_ready(n, why) : err;
}

dkv_err chaos_nodes_take(struct chaos_nodes *n, const char *dir, struct buf *why)
{
    dkv_err err = local_load(dir, &n->local, why);
    if (err != DKV_OK) {
        return err;
    }
    if (n->local.nodes > FAULT_NODES_MAX) {
        buf_printf(why, "faults are for clusters of up to %u nodes", FAULT_NODES_MAX);
        return DKV_CONFIG;
    }
    if (!local_is_ready(&n->local)) {
        buf_put_text(why, "the cluster is not well to begin with (dkvctl cluster status)");
        return DKV_UNAVAILABLE;
    }
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        n->all[i] = (struct chaos_node){.wanted = true, .running = true};
    }
    return DKV_OK;
}

/* ---- faults ------------------------------------------------------------------------------------------- */

static bool fault_has(const struct fault *f, unsigned i)
{
    return (f->nodes & (1u << (i - 1))) != 0;
}

/* Is what k sends to i part of the fault? */
static bool fault_cuts(const struct fault *f, unsigned i, unsigned k)
{
    bool hearing = fault_has(f, i) && !fault_has(f, k) && (f->kind != FAULT_ONE_WAY || f->deaf);
    bool heard = fault_has(f, k) && !fault_has(f, i) && (f->kind != FAULT_ONE_WAY || !f->deaf);
    return hearing || heard;
}

/* Cut or join the ways between the fault's nodes and the others. */
static void nodes_part(struct chaos_nodes *n, const struct fault *f, bool cut)
{
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        for (unsigned k = 1; k <= n->local.nodes; k++) {
            if (fault_cuts(f, i, k)) {
                relay_tell(n, "n%u %s n%u\n", i, cut ? "cut" : "join", k);
            }
        }
    }
}

static void nodes_signal(struct chaos_nodes *n, const struct fault *f, int number)
{
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        if (fault_has(f, i) && local_signal(&n->local, i, number) != DKV_OK) {
            buf_printf(&n->lost, "n%u could not be signalled; ", i);
        }
    }
}

/* Their pids are known from before they stop until they go on. */
static void nodes_freeze(struct chaos_nodes *n, const struct fault *f, bool frozen)
{
    if (n->frozen == frozen) {
        return;
    }
    n->frozen = frozen;
    for (unsigned i = 1; frozen && i <= n->local.nodes; i++) {
        pid_t pid = 0;
        n->all[i].frozen_pid = fault_has(f, i) && local_is_found(local_state(&n->local, i, &pid)) ? pid : 0;
    }
    nodes_signal(n, f, frozen ? SIGSTOP : SIGCONT);
    for (unsigned i = 1; !frozen && i <= n->local.nodes; i++) {
        n->all[i].frozen_pid = 0;
    }
}

void chaos_nodes_thaw(const struct chaos_nodes *n)
{
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        if (n->all[i].frozen_pid != 0) {
            kill(n->all[i].frozen_pid, SIGCONT);
        }
    }
}

/* Its port refuses callers from now on, as that of a dead process does. */
static void nodes_leave(struct chaos_nodes *n, const struct fault *f, int number)
{
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        if (fault_has(f, i)) {
            n->all[i].wanted = false;
            n->all[i].told = true;
            if (number == SIGKILL) {
                relay_tell(n, "n%u refuse\n", i);
            }
        }
    }
    nodes_signal(n, f, number);
}

void chaos_nodes_hurt(struct chaos_nodes *n, const struct fault *f)
{
    switch (f->kind) {
    case FAULT_KILL:
    case FAULT_KILL_ALL:
        nodes_leave(n, f, SIGKILL);
        break;
    case FAULT_RESTART:
        nodes_leave(n, f, SIGTERM);
        break;
    case FAULT_PAUSE:
        nodes_freeze(n, f, true);
        break;
    case FAULT_PARTITION:
    case FAULT_ONE_WAY:
    case FAULT_FLAPPING:
        nodes_part(n, f, true);
        break;
    case FAULT_SLOW_LINK:
        relay_tell(n, "n%u in delay %u\n", (unsigned)__builtin_ctz(f->nodes) + 1, FAULT_SLOW_MS);
        break;
    case FAULT_SUSPEND:
        nodes_freeze(n, f, true);
        nodes_part(n, f, true);
        break;
    case FAULT_KINDS:
        break;
    }
}

void chaos_nodes_heal(struct chaos_nodes *n, const struct fault *f)
{
    switch (f->kind) {
    case FAULT_KILL:
    case FAULT_KILL_ALL:
    case FAULT_RESTART:
        for (unsigned i = 1; i <= n->local.nodes; i++) {
            n->all[i].wanted = n->all[i].wanted || fault_has(f, i);
        }
        break;
    case FAULT_PAUSE:
        nodes_freeze(n, f, false);
        break;
    case FAULT_PARTITION:
    case FAULT_ONE_WAY:
    case FAULT_FLAPPING:
        nodes_part(n, f, false);
        break;
    case FAULT_SLOW_LINK:
        relay_tell(n, "n%u in heal\n", (unsigned)__builtin_ctz(f->nodes) + 1);
        break;
    case FAULT_SUSPEND:
        nodes_freeze(n, f, false); /* if it ends early */
        nodes_part(n, f, false);
        break;
    case FAULT_KINDS:
        break;
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* It has ended. Unless it was told to, and did as it was told, that is what the run is to find. One that has
 * just begun may not listen for signals yet: then SIGTERM ends it as SIGKILL does. */
static void node_ended(struct chaos_nodes *n, unsigned i, int status)
{
    struct chaos_node *node = &n->all[i];
    bool young = session_now_us() - node->begun_us < NODES_YOUNG_US;
    bool killed =
        WIFSIGNALED(status) && (WTERMSIG(status) == SIGKILL || (WTERMSIG(status) == SIGTERM && young));
    if (WIFEXITED(status) && (!node->told || WEXITSTATUS(status) != 0)) {
        buf_printf(&n->lost, "n%u exited with %d; ", i, WEXITSTATUS(status));
    } else if (WIFSIGNALED(status) && !(node->told && killed)) {
        buf_printf(&n->lost, "n%u was killed by signal %d; ", i, WTERMSIG(status));
    }
    node->running = false;
    node->told = false;
}

/* Of a node that is no child only that it is gone can be known. */
static void node_look(struct chaos_nodes *n, unsigned i)
{
    struct chaos_node *node = &n->all[i];
    int status = 0;
    if (node->pid != 0 && waitpid(node->pid, &status, WNOHANG) == node->pid) {
        node->pid = 0;
        node_ended(n, i, status);
    } else if (node->pid == 0 && node->running && local_wait_down(&n->local, i, 0)) {
        node_ended(n, i, 0);
    }
}

static void node_start(struct chaos_nodes *n, unsigned i)
{
    struct chaos_node *node = &n->all[i];
    struct buf why = {0};
    if (local_start(&n->local, i, &node->pid, &why) != DKV_OK) {
        buf_printf(&n->lost, "n%u cannot start: %s; ", i, buf_text(&why));
        node->wanted = false;
    }
    node->running = node->wanted;
    node->begun_us = session_now_us();
    relay_tell(n, "n%u return\n", i);
    buf_fini(&why);
}

void chaos_nodes_turn(struct chaos_nodes *n, const struct fault *f, uint64_t since_ms)
{
    for (unsigned i = 1; i <= n->local.nodes; i++) {
        struct chaos_node *node = &n->all[i];
        node_look(n, i);
        if (node->wanted && !node->running && n->lost.len == 0 && local_wait_down(&n->local, i, 0)) {
            node_start(n, i);
        }
    }
    if (f != NULL && f->kind == FAULT_FLAPPING) {
        nodes_part(n, f, since_ms / FAULT_FLAP_MS % 2 == 0);
    }
    if (f != NULL && f->kind == FAULT_SUSPEND && since_ms + FAULT_ALONE_MS >= f->for_ms) {
        nodes_freeze(n, f, false);
    }
}

/* ---- end ---------------------------------------------------------------------------------------------- */

/* Send a signal, unless it is down. */
static bool node_tell(const struct chaos_nodes *n, unsigned i, int number)
{
    return local_signal(&n->local, i, number) == DKV_OK;
}

/* False: it had to be killed. */
static bool node_end(struct chaos_nodes *n, unsigned i)
{
    bool tidy = local_wait_down(&n->local, i, NODES_DOWN_MS);
    if (!tidy) {
        node_tell(n, i, SIGKILL);
        local_wait_down(&n->local, i, NODES_DOWN_MS);
    }
    node_look(n, i);
    return tidy;
}

bool chaos_nodes_end(struct chaos_nodes *n)
{
    bool tidy = true; /* of nodes that were somebody else's nothing is asked */
    for (unsigned i = 1; n->own && i <= n->local.nodes; i++) {
        n->all[i].wanted = false;
        n->all[i].told = true;
        node_tell(n, i, SIGTERM);
        node_tell(n, i, SIGCONT); /* it may be paused */
    }
    for (unsigned i = 1; n->own && i <= n->local.nodes; i++) {
        tidy = node_end(n, i) && tidy;
    }
    if (n->relay != 0) {
        close(n->relay_in); /* it ends with its input */
        close(n->relay_out);
        waitpid(n->relay, NULL, 0);
        n->relay = 0;
    }
    local_fini(&n->local);
    return tidy;
}
