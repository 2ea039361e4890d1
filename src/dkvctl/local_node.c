/* local_node.c - the nodes of a local cluster as processes. */
#include "base/mem.h"
#include "dkvctl/local.h"
#include "net/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define LOCAL_OWN_FLAGS 16 /* words that every node gets */
#define LOCAL_POLL_MS   20u

void local_sleep_ms(unsigned ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000}, NULL);
}

void local_path(const struct local *l, unsigned i, const char *name, char out[PATH_MAX])
{
    int len = snprintf(out, PATH_MAX, "%s/n%u%s%s", l->dir, i, name[0] != '\0' ? "/" : "", name);
    if (len >= PATH_MAX) {
        out[0] = '\0'; /* nothing is found there, and nothing made */
    }
}

/* The node, or else the process that is to become it. DKV_LOCKED: held, but not signed (yet). */
static dkv_err local_holder(const struct local *l, unsigned i, pid_t *pid)
{
    char path[PATH_MAX];
    local_path(l, i, "data/LOCK", path);
    dkv_err node = lockfile_holder(path, pid);
    if (node == DKV_OK) {
        return DKV_OK;
    }
    local_path(l, i, "LOCK", path);
    dkv_err started = lockfile_holder(path, pid);
    return started == DKV_NOT_FOUND ? node : started;
}

/* To be asked after its holder: in the other order one that ends in between would seem to be gone. */
static bool local_is_ending(const struct local *l, unsigned i)
{
    char path[PATH_MAX];
    local_path(l, i, "data/LOCK", path);
    return lockfile_signer_is_ending(path);
}

enum local_state local_state(const struct local *l, unsigned i, pid_t *pid)
{
    dkv_err err = local_holder(l, i, pid);
    bool has_ended = local_is_ending(l, i) && local_wait_down(l, i, LOCAL_END_MS);
    if (has_ended || err == DKV_NOT_FOUND) {
        return LOCAL_DOWN;
    }
    if (err != DKV_OK) {
        return LOCAL_UNKNOWN;
    }
    return process_look(*pid).state == 'T' ? LOCAL_PAUSED : LOCAL_UP;
}

dkv_err local_signal(const struct local *l, unsigned i, int number)
{
    pid_t pid = 0;
    dkv_err err = local_holder(l, i, &pid);
    if (err == DKV_OK && kill(pid, number) < 0) {
        err = errno == ESRCH ? DKV_NOT_FOUND : DKV_IO;
    }
    return err;
}

bool local_wait_down(const struct local *l, unsigned i, uint64_t ms)
{
    for (uint64_t waited = 0;; waited += LOCAL_POLL_MS) {
        pid_t pid = 0;
        if (local_holder(l, i, &pid) == DKV_NOT_FOUND && !local_is_ending(l, i)) {
            return true;
        }
        if (waited >= ms) {
            return false;
        }
        local_sleep_ms(LOCAL_POLL_MS);
    }
}

/* 0, or the errno. */
static int local_look(const char *dir, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return access(path, R_OK) == 0 ? 0 : errno;
}

dkv_err local_lock(const char *dir, uint64_t ms, struct lockfile *lock, struct buf *why)
{
    int number = local_look(dir, ".");
    if (number != 0) {
        buf_put_text(why, number == ENOENT ? "there is no cluster" : strerror(number));
        return number == ENOENT ? DKV_NOT_FOUND : DKV_IO;
    }
    if (local_look(dir, "snapshots/map") == 0 && local_look(dir, "cluster.conf") != 0) {
        buf_put_text(why, "there is no cluster: it is the data directory of one node");
        return DKV_NOT_FOUND;
    }
    dkv_err err = lockfile_take_directory(lock, dir, ms);
    if (err != DKV_OK) {
        buf_put_text(why, err == DKV_LOCKED ? "another cluster up or down is at work there"
                                            : "the directory cannot be locked");
    }
    return err == DKV_UNSUPPORTED ? DKV_IO : err;
}

/* The program to start: $DKVD, else dkvd beside this program, else the one in PATH. */
static void local_program(char out[PATH_MAX])
{
    const char *given = getenv("DKVD");
    if (given != NULL && given[0] != '\0') {
        snprintf(out, PATH_MAX, "%s", given);
        return;
    }
    static const char name[] = "dkvd";
    ssize_t len = readlink("/proc/self/exe", out, PATH_MAX - sizeof name);
    while (len > 0 && out[len - 1] != '/') {
        len--;
    }
    memcpy(out + (len > 0 ? len : 0), name, sizeof name);
    if (access(out, X_OK) != 0) {
        memcpy(out, name, sizeof name); /* execvp looks in PATH */
    }
}

/* ---- ports -------------------------------------------------------------------------------------------- */

bool local_port_is_free(uint64_t port)
{
    static const int on = 1; /* as dkvd does: what is left of former connections does not matter */
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_free = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                   bind(fd, (const struct sockaddr *)&at, sizeof at) == 0;
    if (fd >= 0) {
        close(fd);
    }
    return is_free;
}

uint64_t local_taken_port(const struct local *l, unsigned i)
{
    const uint64_t ports[] = {l->http_port + i - 1, l->client_port + i - 1, l->peer_port + i - 1};
    for (size_t k = 0; k < sizeof ports / sizeof ports[0]; k++) {
        if (!local_port_is_free(ports[k])) {
            return ports[k];
        }
    }
    return 0;
}

/* ---- starting ----------------------------------------------------------------------------------------- */

/* The words of a node's command line, all in one buffer. */
struct local_command {
    struct buf text;
    size_t count;
    char *argv[LOCAL_OWN_FLAGS + LOCAL_FLAGS_MAX + 1];
};

static void local_command_end_word(struct local_command *c)
{
    buf_put_u8(&c->text, '\0');
    c->count++;
}

static void local_command_members(const struct local *l, struct local_command *c)
{
    buf_put_text(&c->text, "--initial-cluster=");
    for (unsigned k = 1; k <= l->nodes; k++) {
        buf_printf(&c->text, "%sn%u=127.0.0.1:%" PRIu64, k > 1 ? "," : "", k, l->peer_port + k - 1);
    }
    local_command_end_word(c);
}

static bool local_command_build(const struct local *l, unsigned i, struct local_command *c)
{
    char data[PATH_MAX];
    local_path(l, i, "data", data);
    buf_put_text(&c->text, "dkvd");
    local_command_end_word(c);
    buf_printf(&c->text, "--name=n%u", i);
    local_command_end_word(c);
    buf_printf(&c->text, "--data-dir=%s", data);
    local_command_end_word(c);
    buf_printf(&c->text, "--http=127.0.0.1:%" PRIu64, l->http_port + i - 1);
    local_command_end_word(c);
    buf_printf(&c->text, "--client=127.0.0.1:%" PRIu64, l->client_port + i - 1);
    local_command_end_word(c);
    buf_printf(&c->text, "--peer=127.0.0.1:%" PRIu64, l->peer_port + i - 1);
    local_command_end_word(c);
    local_command_members(l, c);
    buf_printf(&c->text, "--shards=%" PRIu64, l->shards);
    local_command_end_word(c);
    buf_printf(&c->text, "--replicas=%" PRIu64, l->replicas);
    local_command_end_word(c);
    if (l->token != 0) {
        buf_printf(&c->text, "--cluster-token=%" PRIu64, l->token);
        local_command_end_word(c);
    }
    for (size_t k = 0; k < l->flag_count; k++) {
        buf_put_text(&c->text, l->flags[k]);
        local_command_end_word(c);
    }
    if (!buf_ok(&c->text)) {
        return false;
    }
    char *word = (char *)c->text.data;
    for (size_t k = 0; k < c->count; k++) {
        c->argv[k] = word;
        word += strlen(word) + 1;
    }
    c->argv[c->count] = NULL;
    return true;
}

struct local_birth {
    char program[PATH_MAX];
    char lock[PATH_MAX];
    char **argv;
    int log;
    pid_t parent; /* to end with; 0: it outlives us */
};

/* From now on whoever looks for the node finds this process. */
static bool local_sign(const char *path)
{
    struct lockfile lock;
    dkv_err err = lockfile_take(&lock, path);
    if (err != DKV_OK) {
        errno = err == DKV_LOCKED ? EBUSY : EIO; /* the node's log says more */
        return false;
    }
    lockfile_keep(&lock);
    return true;
}

/* In the child: become the node. Tells errno through the pipe when it cannot. */
_Noreturn static void local_become(const struct local_birth *b, int tell)
{
    setsid();
    if (b->parent != 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != b->parent)) {
        _exit(EXIT_FAILURE); /* it has ended already */
    }
    /* A lock or a pipe of whoever started us would stay open as long as the node lives. Since Linux 5.11. */
    (void)close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
    int in = open("/dev/null", O_RDONLY | O_CLOEXEC);
    signal(SIGPIPE, SIG_DFL); /* an ignored signal would stay ignored */
    if (in >= 0 && dup2(in, STDIN_FILENO) >= 0 && dup2(b->log, STDOUT_FILENO) >= 0 &&
        dup2(b->log, STDERR_FILENO) >= 0 && local_sign(b->lock)) {
        execvp(b->program, b->argv);
    }
    int number = errno;
    ssize_t told = write(tell, &number, sizeof number);
    _exit(told == sizeof number ? 127 : 126);
}

/* Fork and wait for the exec: the pipe closes by it, or brings the errno of its failure. */
static int local_spawn(const struct local_birth *b, pid_t *pid)
{
    int ends[2];
    int number = 0;
    if (pipe2(ends, O_CLOEXEC) < 0) {
        return errno;
    }
    *pid = fork();
    if (*pid == 0) {
        local_become(b, ends[1]);
    }
    number = *pid < 0 ? errno : 0;
    close(ends[1]);
    if (*pid > 0 && read(ends[0], &number, sizeof number) == sizeof number) {
        waitpid(*pid, NULL, 0);
    }
    close(ends[0]);
    return number;
}

static dkv_err local_refuse(struct buf *why, const char *what, int number)
{
    buf_printf(why, "%s: %s", what, strerror(number));
    return DKV_IO;
}

dkv_err local_start(const struct local *l, unsigned i, pid_t *pid, struct buf *why)
{
    char path[PATH_MAX];
    struct local_birth b = {.parent = l->bound ? getpid() : 0};
    struct local_command command = {0};
    if (!process_sees_itself()) {
        buf_put_text(why, "it could not be stopped again: /proc is missing, or of another pid namespace");
        return DKV_IO;
    }
    local_path(l, i, "", path);
    if (mkdir(path, 0700) < 0 && errno != EEXIST) {
        return local_refuse(why, path, errno);
    }
    local_path(l, i, "log", path);
    b.log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (b.log < 0) {
        return local_refuse(why, path, errno);
    }
    local_path(l, i, "LOCK", b.lock);
    local_program(b.program);
    bool built = local_command_build(l, i, &command);
    b.argv = command.argv;
    int number = built ? local_spawn(&b, pid) : ENOMEM;
    close(b.log);
    buf_fini(&command.text);
    return number == 0 ? DKV_OK : local_refuse(why, b.program, number);
}
