/* process.c - see process.h. */
#include "net/process.h"

#include "base/slice.h"
#include "base/text.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define FIELD_STATE   3
#define FIELD_PARENT  4
#define FIELD_FLAGS   9
#define FIELD_THREADS 20
#define FIELD_START   22
#define FIELD_PAGES   24
#define STAT_BYTES    1024
#define FLAG_EXITING  4u /* PF_EXITING of the kernel */

const int process_end_signals[PROCESS_END_SIGNALS] = {SIGINT, SIGTERM, SIGHUP};

/* Field 2 is the program's name in parentheses and may hold anything, so they are counted from its end. */
static struct slice process_field(const char *stat, int number)
{
    const char *at = strrchr(stat, ')');
    for (int field = 2; at != NULL && field < number; field++) {
        at = strchr(at + 1, ' ');
    }
    return at == NULL ? slice_of(NULL, 0) : slice_of(at + 1, strcspn(at + 1, " \n"));
}

/* Empty, if it cannot be read. */
static void process_read(const char *path, char stat[STAT_BYTES])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, stat, STAT_BYTES - 1);
    if (fd >= 0) {
        close(fd);
    }
    stat[got < 0 ? 0 : got] = '\0';
}

struct process process_look(pid_t pid)
{
    char path[64];
    char stat[STAT_BYTES];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    process_read(path, stat);
    struct slice state = process_field(stat, FIELD_STATE);
    uint64_t parent = 0;
    uint64_t flags = 0;
    uint64_t threads = 0;
    uint64_t start = 0;
    if (state.len != 1 || text_parse_u64(process_field(stat, FIELD_PARENT), &parent) != DKV_OK ||
        text_parse_u64(process_field(stat, FIELD_FLAGS), &flags) != DKV_OK ||
        text_parse_u64(process_field(stat, FIELD_THREADS), &threads) != DKV_OK ||
        text_parse_u64(process_field(stat, FIELD_START), &start) != DKV_OK) {
        return (struct process){0};
    }
    struct process p = {.state = (char)state.data[0], .parent = (pid_t)parent, .start_ticks = start};
    bool is_over = (p.state == 'Z' || p.state == 'X') && threads <= 1; /* the state is its first thread's */
    p.is_ending = (flags & FLAG_EXITING) != 0 && !is_over;
    return p;
}

uint64_t process_resident(void)
{
    char stat[STAT_BYTES];
    uint64_t pages = 0;
    process_read("/proc/self/stat", stat);
    bool is_told = text_parse_u64(process_field(stat, FIELD_PAGES), &pages) == DKV_OK;
    return is_told ? pages * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

uint64_t process_allow_files(uint64_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return 0;
    }
    if (limit.rlim_cur < wanted) {
        rlim_t before = limit.rlim_cur;
        limit.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
        if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
            return before;
        }
    }
    return limit.rlim_cur;
}

bool process_sees_itself(void)
{
    char self[16] = "";
    uint64_t pid = 0;
    return readlink("/proc/self", self, sizeof self - 1) > 0 &&
           text_parse_u64(slice_str(self), &pid) == DKV_OK && (pid_t)pid == getpid();
}

bool process_is_nohup(void)
{
    struct sigaction now;
    return sigaction(SIGHUP, NULL, &now) == 0 && now.sa_handler == SIG_IGN;
}

bool process_is_told_to_end_by(int number)
{
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (number == process_end_signals[i]) {
            return number != SIGHUP || !process_is_nohup();
        }
    }
    return false;
}

/* `from` began at `ticks`: what is older cannot descend from it, and is not asked for its parents. */
static bool process_descends(pid_t pid, pid_t from, uint64_t ticks)
{
    do {
        struct process p = process_look(pid);
        pid = p.start_ticks < ticks ? 0 : p.parent;
    } while (pid != 0 && pid != from);
    return pid == from;
}

static bool process_has_children(void)
{
    siginfo_t info;
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

void process_signal_descendants(int number)
{
    DIR *all = process_has_children() && process_sees_itself() ? opendir("/proc") : NULL;
    if (all == NULL) {
        return;
    }
    pid_t self = getpid();
    uint64_t ticks = process_look(self).start_ticks;
    for (const struct dirent *e = readdir(all); e != NULL; e = readdir(all)) {
        uint64_t pid = 0;
        if (text_parse_u64(slice_str(e->d_name), &pid) == DKV_OK &&
            process_descends((pid_t)pid, self, ticks) && kill((pid_t)pid, number) == 0) {
            (void)kill((pid_t)pid, SIGCONT);
        }
    }
    closedir(all);
}
