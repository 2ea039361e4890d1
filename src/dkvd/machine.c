/* machine.c - what the control group allows, else the kernel. */
#include "dkvd/machine.h"

#include "base/slice.h"
#include "base/text.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define MEMORY_PERCENT 80u          /* at most, since the bounds of buffers grow with what is counted */
#define MEMORY_BUFFERS (256u << 20) /* what they take however little that is; of a small machine half */

#define PACE_LOOK_MS   250u
#define PACE_BUSY_PART 4u  /* from this part of a processor on it works in batches, */
#define PACE_REST_PART 10u /* and down to this one */

/* The number at the beginning of a file; UINT64_MAX: there is no such file, or it says "max". */
static uint64_t machine_number(const char *path)
{
    char text[32];
    uint64_t number = UINT64_MAX;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return UINT64_MAX;
    }
    ssize_t n = read(fd, text, sizeof text);
    close(fd);
    size_t digits = 0;
    while ((ssize_t)digits < n && text[digits] >= '0' && text[digits] <= '9') {
        digits++;
    }
    return text_parse_u64(slice_of(text, digits), &number) == DKV_OK ? number : UINT64_MAX;
}

/* The least of what that file says in a group and in those above it; group is cut short on the way. */
static uint64_t machine_least(const char *root, const char *mount, char *group, const char *file)
{
    uint64_t least = UINT64_MAX;
    for (char *end = strchr(group, '\n'); end != NULL; end = strrchr(group, '/')) {
        char path[2 * PATH_MAX];
        *end = '\0';
        snprintf(path, sizeof path, "%s%s%s/%s", root, mount, group, file);
        uint64_t limit = machine_number(path);
        least = limit < least ? limit : least;
    }
    return least;
}

/* A line of /proc/self/cgroup, see cgroups(7). A container may see its own group as the topmost. */
static uint64_t machine_group_memory(const char *root, char *line)
{
    char *v1 = strstr(line, ":memory:");
    if (strncmp(line, "0::", 3) == 0) {
        return machine_least(root, "/sys/fs/cgroup", line + 3, "memory.max");
    }
    return v1 == NULL ? UINT64_MAX
                      : machine_least(root, "/sys/fs/cgroup/memory", v1 + strlen(":memory:"),
                                      "memory.limit_in_bytes");
}

uint64_t machine_memory(const char *root)
{
    long pages = sysconf(_SC_PHYS_PAGES);
    long page = sysconf(_SC_PAGESIZE);
    uint64_t bytes = pages > 0 && page > 0 ? (uint64_t)pages * (uint64_t)page : UINT64_MAX;
    char line[PATH_MAX];
    snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *groups = fopen(line, "re");
    if (groups == NULL) {
        return bytes;
    }
    while (fgets(line, sizeof line, groups) != NULL) {
        uint64_t limit = machine_group_memory(root, line);
        bytes = limit < bytes ? limit : bytes;
    }
    (void)fclose(groups);
    return bytes;
}

uint64_t machine_memory_for_data(uint64_t bytes, uint64_t replicas)
{
    if (bytes == UINT64_MAX) {
        return UINT64_MAX;
    }
    uint64_t buffers = bytes / 2 < MEMORY_BUFFERS ? bytes / 2 : MEMORY_BUFFERS;
    uint64_t rest = bytes - buffers;
    uint64_t data = replicas == 0 ? rest : rest / (replicas + 1) * replicas;
    uint64_t most = bytes / 100 * MEMORY_PERCENT;
    return data < most ? data : most;
}

/* Of all threads that have the first policy. */
static void machine_change_policy(int from, int to)
{
    const struct sched_param none = {0};
    DIR *threads = opendir("/proc/self/task");
    for (struct dirent *t = NULL; threads != NULL && (t = readdir(threads)) != NULL;) {
        uint64_t id = 0;
        if (text_parse_u64(slice_str(t->d_name), &id) == DKV_OK && sched_getscheduler((pid_t)id) == from) {
            (void)sched_setscheduler((pid_t)id, to, &none); /* what cannot be had is done without */
        }
    }
    if (threads != NULL) {
        closedir(threads);
    }
}

void machine_keep_pace(struct machine_pace *p, uint64_t now_ms)
{
    uint64_t passed = now_ms - p->seen_ms;
    struct timespec cpu = {0};
    p->chosen = p->chosen || (p->seen_ms == 0 && sched_getscheduler(0) == SCHED_BATCH);
    if (p->chosen || passed < PACE_LOOK_MS || clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) != 0) {
        return;
    }
    uint64_t cpu_ms = (uint64_t)cpu.tv_sec * 1000 + (uint64_t)cpu.tv_nsec / 1000000;
    bool is_busy = (cpu_ms - p->cpu_ms) * (p->batches ? PACE_REST_PART : PACE_BUSY_PART) >= passed;
    if (is_busy != p->batches) {
        machine_change_policy(p->batches ? SCHED_BATCH : SCHED_OTHER, is_busy ? SCHED_BATCH : SCHED_OTHER);
    }
    *p = (struct machine_pace){.seen_ms = now_ms, .cpu_ms = cpu_ms, .batches = is_busy};
}
