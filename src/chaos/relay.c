/* relay.c - see relay.h. */
#include "chaos/relay.h"

#include "base/clock.h"
#include "base/ensure.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/text.h"
#include "peer/greeting.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define ROUTES_MAX      16u
#define CONNECTIONS_MAX 256u
#define CHUNK_BYTES     (64u << 10)
#define LINE_BYTES_MAX  256u

/* On the way in one direction at most; then nothing more is read. With a delay it is what the delay can hold.
 */
#define PIPE_BYTES_MAX  (256u << 10)
#define DELAY_BYTES_MAX (32u << 20)

/* Of the kernel's, on the side that is read: so much a stalled or slow reader takes before the sender feels
 * it. */
#define RECEIVE_BYTES (256 << 10)

/* A rate may be used up ahead by so many ms of it. */
#define RATE_BURST_MS 20u

/* How often a target that is to be called again is tried. */
#define TARGET_POLL_MS 5u

enum direction { DIRECTION_IN, DIRECTION_OUT, DIRECTIONS };

struct disturbance {
    uint64_t delay_ms;
    uint64_t rate; /* bytes a second; 0: any */
    bool stalled;
};

struct chunk {
    struct link link;
    uint64_t due_ms;
    size_t len;
    size_t sent;
    uint8_t data[];
};

/* One direction of a connection. */
struct pipe {
    const struct disturbance *by;
    const bool *cut;  /* NULL: nobody knows who calls */
    uint64_t *passed; /* the route's count */
    int from;
    int to;
    struct link chunks; /* oldest first */
    size_t bytes;       /* in them */
    bool ended;         /* nothing more will be read */
    bool shut;          /* and the other end was told */
    uint64_t credit;    /* bytes that the rate allows */
    uint64_t credit_ms; /* as of then */
};

struct connection {
    struct link link; /* in the relay's */
    struct route *route;
    bool greeted; /* its first bytes were looked at */
    int caller;
    int target;
    struct pipe pipes[DIRECTIONS];
};

struct route {
    char name[32];
    uint16_t port;
    uint16_t target;
    int listener; /* -1: callers are refused, */
    bool returns; /* until the target listens */
    struct disturbance by[DIRECTIONS];
    bool cut[ROUTES_MAX]; /* nothing comes from these */
    uint64_t passed[DIRECTIONS];
};

struct relay {
    struct route routes[ROUTES_MAX];
    size_t route_count;
    struct link connections;
    size_t connection_count;
    char line[LINE_BYTES_MAX]; /* the beginning of a command */
    size_t line_len;
    bool over;
};

static struct route *relay_find(struct relay *r, const char *name)
{
    for (size_t i = 0; i < r->route_count; i++) {
        if (strcmp(r->routes[i].name, name) == 0) {
            return &r->routes[i];
        }
    }
    return NULL;
}

/* ---- one direction ------------------------------------------------------------------------------------ */

static bool pipe_is_held(const struct pipe *p)
{
    return p->by->stalled || (p->cut != NULL && *p->cut);
}

static bool pipe_wants_input(const struct pipe *p)
{
    size_t most = p->by->delay_ms > 0 ? DELAY_BYTES_MAX : PIPE_BYTES_MAX;
    return !p->ended && !pipe_is_held(p) && p->bytes < most;
}

/* When there will be something to write; UINT64_MAX: when something was read or the disturbance changes. */
static uint64_t pipe_due(const struct pipe *p, uint64_t now)
{
    if (pipe_is_held(p) || list_empty(&p->chunks)) {
        return UINT64_MAX;
    }
    uint64_t due = CONTAINER(p->chunks.next, struct chunk, link)->due_ms;
    if (due <= now && p->by->rate > 0 && p->credit == 0) {
        return now + 1; /* the rate is paid out every ms */
    }
    return due;
}

/* False: the connection is broken. */
static bool pipe_read(struct pipe *p, uint64_t now)
{
    static uint8_t came[CHUNK_BYTES];
    ssize_t n = read(p->from, came, sizeof came);
    if (n <= 0) {
        p->ended = p->ended || n == 0;
        return n == 0 || errno == EAGAIN || errno == EINTR;
    }
    struct chunk *c = mem_zalloc(1, sizeof *c + (size_t)n);
    ensure(c != NULL);
    memcpy(c->data, came, (size_t)n);
    c->len = (size_t)n;
    c->due_ms = now + p->by->delay_ms;
    p->bytes += c->len;
    list_push(&p->chunks, &c->link);
    return true;
}

static void pipe_pay(struct pipe *p, uint64_t now)
{
    uint64_t most = p->by->rate * RATE_BURST_MS / 1000 + 1;
    p->credit += p->by->rate * (now - p->credit_ms) / 1000;
    p->credit = p->credit > most ? most : p->credit;
    p->credit_ms = now;
}

/* Write what is due and allowed. False: the connection is broken. */
static bool pipe_write(struct pipe *p, uint64_t now)
{
    pipe_pay(p, now);
    while (pipe_due(p, now) <= now) {
        struct chunk *c = CONTAINER(p->chunks.next, struct chunk, link);
        size_t most = c->len - c->sent;
        most = p->by->rate > 0 && p->credit < most ? (size_t)p->credit : most;
        ssize_t n = write(p->to, c->data + c->sent, most);
        if (n < 0) {
            return errno == EAGAIN || errno == EINTR;
        }
        c->sent += (size_t)n;
        p->bytes -= (size_t)n;
        p->credit -= p->by->rate > 0 ? (uint64_t)n : 0;
        *p->passed += (uint64_t)n;
        if (c->sent == c->len) {
            list_remove(&c->link);
            mem_free(c);
        }
    }
    if (p->ended && list_empty(&p->chunks) && !p->shut) {
        p->shut = true;
        shutdown(p->to, SHUT_WR);
    }
    return true;
}

static void pipe_drop(struct pipe *p)
{
    struct link *l;
    while ((l = list_pop(&p->chunks)) != NULL) {
        mem_free(CONTAINER(l, struct chunk, link));
    }
}

/* ---- connections -------------------------------------------------------------------------------------- */

static void connection_close(struct relay *r, struct connection *c, bool reset)
{
    struct linger hard = {.l_onoff = 1};
    int fds[] = {c->caller, c->target};
    for (size_t i = 0; i < 2; i++) {
        if (reset) {
            setsockopt(fds[i], SOL_SOCKET, SO_LINGER, &hard, sizeof hard);
        }
        close(fds[i]);
        pipe_drop(&c->pipes[i]);
    }
    list_remove(&c->link);
    r->connection_count--;
    mem_free(c);
}

/* A socket that is connected to the target; -1: it does not listen. Blocks, which on one machine is short. */
static int route_call(const struct route *route)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(route->target)};
    int size = RECEIVE_BYTES;
    int yes = 1;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes); /* as in client/uv_socket.c */
    }
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static void socket_prepare(int fd)
{
    int yes = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    fcntl(fd, F_SETFL, O_NONBLOCK);
}

static void route_accept(struct relay *r, struct route *route, uint64_t now)
{
    int caller = accept4(route->listener, NULL, NULL, SOCK_CLOEXEC);
    if (caller < 0) {
        return;
    }
    int target = r->connection_count < CONNECTIONS_MAX ? route_call(route) : -1;
    if (target < 0) {
        struct linger hard = {.l_onoff = 1};
        setsockopt(caller, SOL_SOCKET, SO_LINGER, &hard, sizeof hard);
        close(caller);
        return;
    }
    struct connection *c = mem_zalloc(1, sizeof *c);
    ensure(c != NULL);
    *c = (struct connection){.route = route, .caller = caller, .target = target};
    for (size_t i = 0; i < DIRECTIONS; i++) {
        c->pipes[i] = (struct pipe){.by = &route->by[i], .passed = &route->passed[i], .credit_ms = now};
        c->pipes[i].from = i == DIRECTION_IN ? caller : target;
        c->pipes[i].to = i == DIRECTION_IN ? target : caller;
        list_init(&c->pipes[i].chunks);
    }
    socket_prepare(caller);
    socket_prepare(target);
    list_push(&r->connections, &c->link);
    r->connection_count++;
}

/* A node says who it is with its first bytes (PROTOCOL.md, "Greeting"), in one piece. */
static void connection_look(struct relay *r, struct connection *c)
{
    struct pipe *in = &c->pipes[DIRECTION_IN];
    struct frame f;
    struct hello hello;
    size_t used = 0;
    if (c->greeted || list_empty(&in->chunks)) {
        return;
    }
    c->greeted = true;
    const struct chunk *first = CONTAINER(in->chunks.next, struct chunk, link);
    if (frame_decode(slice_of(first->data, first->len), &used, &f) != DKV_OK || f.kind != FRAME_HELLO ||
        greeting_decode(f.body, &hello) != DKV_OK) {
        return;
    }
    struct route *caller = relay_find(r, hello.who.name);
    if (caller != NULL) {
        in->cut = &c->route->cut[caller - r->routes];
        c->pipes[DIRECTION_OUT].cut = &caller->cut[c->route - r->routes];
    }
}

/* What both directions want of a socket. */
static short connection_events(const struct connection *c, enum direction reads, uint64_t now)
{
    const struct pipe *in = &c->pipes[reads];
    const struct pipe *out = &c->pipes[reads == DIRECTION_IN ? DIRECTION_OUT : DIRECTION_IN];
    short events = pipe_wants_input(in) ? POLLIN : 0;
    return pipe_due(out, now) <= now ? events | POLLOUT : events;
}

static void connection_work(struct relay *r, struct connection *c, const struct pollfd *fds, uint64_t now)
{
    bool fine = true;
    for (size_t i = 0; i < DIRECTIONS && fine; i++) {
        struct pipe *p = &c->pipes[i];
        bool readable = (fds[i].revents & (POLLIN | POLLERR | POLLHUP)) != 0;
        fine = !readable || !pipe_wants_input(p) || pipe_read(p, now);
        connection_look(r, c);
        fine = fine && pipe_write(p, now);
    }
    bool over = c->pipes[DIRECTION_IN].shut && c->pipes[DIRECTION_OUT].shut;
    if (!fine || over) {
        connection_close(r, c, !fine);
    }
}

/* ---- commands ----------------------------------------------------------------------------------------- */

static void relay_reset(struct relay *r, const struct route *route)
{
    struct link *next;
    for (struct link *l = r->connections.next; l != &r->connections; l = next) {
        next = l->next;
        struct connection *c = CONTAINER(l, struct connection, link);
        if (c->route == route) {
            connection_close(r, c, true);
        }
    }
}

static bool route_listen(struct route *route)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(route->port)};
    int yes = 1;
    int size = RECEIVE_BYTES; /* callers' sockets inherit it */
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    route->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return route->listener >= 0 &&
           setsockopt(route->listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
           setsockopt(route->listener, SOL_SOCKET, SO_RCVBUF, &size, sizeof size) == 0 &&
           bind(route->listener, (const struct sockaddr *)&at, sizeof at) == 0 &&
           listen(route->listener, SOMAXCONN) == 0;
}

static void route_refuse(struct route *route)
{
    if (route->listener >= 0) {
        close(route->listener);
    }
    route->listener = -1;
    route->returns = false;
}

/* Those that refuse until their target listens: has it begun to? */
static void relay_return(struct relay *r)
{
    for (size_t i = 0; i < r->route_count; i++) {
        struct route *route = &r->routes[i];
        int target = route->returns ? route_call(route) : -1;
        if (target >= 0) {
            close(target);
            route->returns = !route_listen(route);
        }
    }
}

static void relay_stats(const struct relay *r, const struct route *route)
{
    size_t open = 0;
    for (struct link *l = r->connections.next; l != &r->connections; l = l->next) {
        open += CONTAINER(l, struct connection, link)->route == route;
    }
    printf("%zu %llu %llu\n", open, (unsigned long long)route->passed[DIRECTION_IN],
           (unsigned long long)route->passed[DIRECTION_OUT]);
}

static bool disturb(struct disturbance *d, const char *what, uint64_t figure, bool has_figure)
{
    if (strcmp(what, "delay") == 0 && has_figure) {
        d->delay_ms = figure;
    } else if (strcmp(what, "rate") == 0 && has_figure) {
        d->rate = figure;
    } else if (strcmp(what, "stall") == 0 && !has_figure) {
        d->stalled = true;
    } else if (strcmp(what, "heal") == 0 && !has_figure) {
        *d = (struct disturbance){0};
    } else {
        return false;
    }
    return true;
}

/* False: no such command. */
static bool route_disturb(struct route *route, const char *direction, const char *what, const char *figure)
{
    bool both = strcmp(direction, "both") == 0;
    bool in = both || strcmp(direction, "in") == 0;
    bool out = both || strcmp(direction, "out") == 0;
    uint64_t number = 0;
    if ((!in && !out) || (*figure != '\0' && text_parse_u64(slice_str(figure), &number) != DKV_OK)) {
        return false;
    }
    return (!in || disturb(&route->by[DIRECTION_IN], what, number, *figure != '\0')) &&
           (!out || disturb(&route->by[DIRECTION_OUT], what, number, *figure != '\0'));
}

/* Those without a direction. False: no such command. */
static bool relay_command(struct relay *r, struct route *route, const char *what, const char *name)
{
    const struct route *other = relay_find(r, name);
    if (strcmp(what, "reset") == 0 && *name == '\0') {
        relay_reset(r, route);
    } else if (strcmp(what, "refuse") == 0 && *name == '\0') {
        route_refuse(route);
    } else if (strcmp(what, "return") == 0 && *name == '\0') {
        route->returns = route->listener < 0;
    } else if (strcmp(what, "cut") == 0 && other != NULL) {
        route->cut[other - r->routes] = true;
    } else if (strcmp(what, "join") == 0 && other != NULL) {
        route->cut[other - r->routes] = false;
    } else {
        return false;
    }
    return true;
}

static void relay_obey(struct relay *r, const char *line)
{
    char words[4][32] = {{0}};
    int n = sscanf(line, "%31s %31s %31s %31s", words[0], words[1], words[2], words[3]);
    struct route *route = n > 0 ? relay_find(r, words[0]) : NULL;
    if (route != NULL && n == 2 && strcmp(words[1], "stats") == 0) {
        relay_stats(r, route);
    } else {
        bool done = route != NULL && ((n >= 2 && n <= 3 && relay_command(r, route, words[1], words[2])) ||
                                      (n >= 3 && route_disturb(route, words[1], words[2], words[3])));
        puts(done ? "ok" : "error");
    }
    fflush(stdout);
}

static void relay_listen_to_commands(struct relay *r)
{
    ssize_t n = read(STDIN_FILENO, r->line + r->line_len, sizeof r->line - 1 - r->line_len);
    if (n <= 0) {
        r->over = true;
        return;
    }
    r->line_len += (size_t)n;
    r->line[r->line_len] = '\0';
    char *end;
    while ((end = strchr(r->line, '\n')) != NULL) {
        *end = '\0';
        relay_obey(r, r->line);
        r->line_len -= (size_t)(end + 1 - r->line);
        memmove(r->line, end + 1, r->line_len + 1);
    }
    if (r->line_len == sizeof r->line - 1) {
        puts("error");
        fflush(stdout);
        r->over = true;
    }
}

/* ---- loop --------------------------------------------------------------------------------------------- */

/* Commands, listeners, then two of each connection. Returns how many. */
static size_t relay_watch(const struct relay *r, struct pollfd *fds, uint64_t now)
{
    size_t n = 0;
    fds[n++] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    for (size_t i = 0; i < r->route_count; i++) {
        fds[n++] = (struct pollfd){.fd = r->routes[i].listener, .events = POLLIN};
    }
    for (struct link *l = r->connections.next; l != &r->connections; l = l->next) {
        const struct connection *c = CONTAINER(l, struct connection, link);
        int both[] = {c->caller, c->target};
        for (enum direction i = 0; i < DIRECTIONS; i++) {
            short events = connection_events(c, i, now);
            fds[n++] = (struct pollfd){.fd = events == 0 ? -1 : both[i], .events = events};
        }
    }
    return n;
}

static int relay_patience(const struct relay *r, uint64_t now)
{
    uint64_t due = now + 60000;
    for (size_t i = 0; i < r->route_count; i++) {
        due = r->routes[i].returns ? now + TARGET_POLL_MS : due;
    }
    for (struct link *l = r->connections.next; l != &r->connections; l = l->next) {
        const struct connection *c = CONTAINER(l, struct connection, link);
        for (size_t i = 0; i < DIRECTIONS; i++) {
            uint64_t at = pipe_due(&c->pipes[i], now);
            due = at > now && at < due ? at : due; /* what is due by now waits for the socket */
        }
    }
    return (int)(due - now);
}

static void relay_turn(struct relay *r)
{
    static struct pollfd fds[1 + ROUTES_MAX + 2 * CONNECTIONS_MAX];
    size_t connections = r->connection_count;
    uint64_t now = clock_us() / 1000;
    size_t n = relay_watch(r, fds, now);
    poll(fds, n, relay_patience(r, now));
    now = clock_us() / 1000;
    const struct pollfd *at = fds + 1 + r->route_count;
    struct link *next;
    struct link *l = r->connections.next;
    for (size_t i = 0; i < connections; i++, at += 2, l = next) {
        next = l->next;
        connection_work(r, CONTAINER(l, struct connection, link), at, now);
    }
    for (size_t i = 0; i < r->route_count; i++) {
        if (fds[1 + i].revents != 0) {
            route_accept(r, &r->routes[i], now);
        }
    }
    if (fds[0].revents != 0) {
        relay_listen_to_commands(r);
    }
    relay_return(r);
}

static bool relay_parse_port(const char *text, uint16_t *port)
{
    uint64_t number = 0;
    bool good = text_parse_u64(slice_str(text), &number) == DKV_OK && number >= 1 && number <= UINT16_MAX;
    *port = (uint16_t)number;
    return good;
}

/* NAME=PORT:TARGET */
static bool relay_add(struct relay *r, const char *text)
{
    struct route *route = &r->routes[r->route_count];
    char port[8];
    char target[8];
    if (r->route_count == ROUTES_MAX ||
        sscanf(text, "%31[a-z0-9]=%7[0-9]:%7[0-9]", route->name, port, target) != 3 ||
        !relay_parse_port(port, &route->port) || !relay_parse_port(target, &route->target)) {
        fprintf(stderr, "usage: relay NAME=PORT:TARGET...\n");
        return false;
    }
    r->route_count++;
    if (!route_listen(route)) {
        perror(text);
        return false;
    }
    return true;
}

int relay_main(int argc, char **argv)
{
    static struct relay r;
    signal(SIGPIPE, SIG_IGN);
    list_init(&r.connections);
    for (int i = 1; i < argc; i++) {
        if (!relay_add(&r, argv[i])) {
            return EXIT_FAILURE;
        }
    }
    while (!r.over && r.route_count > 0) {
        relay_turn(&r);
    }
    while (!list_empty(&r.connections)) {
        connection_close(&r, CONTAINER(r.connections.next, struct connection, link), false);
    }
    return EXIT_SUCCESS;
}
