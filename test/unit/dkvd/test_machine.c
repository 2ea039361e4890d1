/* test_machine.c - what the kernel says of memory, and is told of us. */
#include "dkvd/machine.h"
#include "suites.h"

#include <ftw.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

START_TEST(memory_is_known_and_plausible)
{
    ck_assert_uint_gt(machine_memory(""), 16u << 20);
    ck_assert_uint_lt(machine_memory(""), 1ull << 50);
}
END_TEST

/* With the directories that lead to it. */
static void put_file(const char *root, const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *end = strchr(path + 1, '/'); end != NULL; end = strchr(end + 1, '/')) {
        *end = '\0';
        (void)mkdir(path, 0700);
        *end = '/';
    }
    FILE *f = fopen(path, "w");
    ck_assert_ptr_nonnull(f);
    ck_assert_int_ge(fputs(text, f), 0);
    ck_assert_int_eq(fclose(f), 0);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *where)
{
    (void)st, (void)kind, (void)where;
    return remove(path);
}

static const struct {
    const char *groups;
    const char *file; /* says 1000 */
    bool counts;
} limits[] = {
    {"0::/a.slice/b.service\n", "sys/fs/cgroup/a.slice/b.service/memory.max", true},
    {"0::/a.slice/b.service\n", "sys/fs/cgroup/a.slice/memory.max", true},
    {"0::/a.slice/b.service\n", "sys/fs/cgroup/a.slice/c.service/memory.max", false},
    {"0::/\n", "sys/fs/cgroup/memory.max", true},
    {"5:cpu:/c\n4:memory:/a/b\n0::/\n", "sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", true},
    {"5:cpu:/c\n4:memory:/a/b\n0::/\n", "sys/fs/cgroup/memory/c/memory.limit_in_bytes", false},
    {"4:memory:/docker/0123\n", "sys/fs/cgroup/memory/memory.limit_in_bytes", true},
};

START_TEST(the_limit_of_its_control_group_counts_and_those_above_it)
{
    char root[] = "/tmp/dkv-machine.XXXXXX";
    ck_assert_ptr_nonnull(mkdtemp(root));
    const uint64_t all = machine_memory(root);
    put_file(root, "proc/self/cgroup", limits[_i].groups);
    put_file(root, "sys/fs/cgroup/a.slice/b.service/memory.max", "max\n");
    put_file(root, limits[_i].file, "1000\n");
    const uint64_t bytes = machine_memory(root);
    ck_assert_int_eq(nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
    ck_assert_uint_eq(bytes, limits[_i].counts ? 1000 : all);
}
END_TEST

static const struct {
    uint64_t machine_mib;
    uint64_t replicas;
    uint64_t data_mib;
} shares[] = {
    {1024, 0, 768}, {128, 8, 56},     {512, 8, 227},     {1024, 8, 682},    {4096, 8, 3276},
    {1024, 1, 384}, {16384, 1, 8064}, {16384, 3, 12096}, {16384, 4, 12902}, {16384, 1024, 13107},
};

START_TEST(data_leaves_room_for_buffers_and_for_one_more_shard)
{
    uint64_t bytes = machine_memory_for_data(shares[_i].machine_mib << 20, shares[_i].replicas);
    ck_assert_uint_eq(bytes >> 20, shares[_i].data_mib);
    ck_assert_uint_eq(machine_memory_for_data(UINT64_MAX, shares[_i].replicas), UINT64_MAX);
}
END_TEST

/* Takes so much processor time. */
static void work_ms(uint64_t ms)
{
    struct timespec t;
    uint64_t end = 0;
    do {
        ck_assert_int_eq(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t), 0);
        uint64_t now = (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
        end = end == 0 ? now + ms : end;
        if (now >= end) {
            return;
        }
    } while (true);
}

START_TEST(who_is_busy_works_in_batches_until_there_is_little_to_do)
{
    const struct sched_param none = {0};
    struct machine_pace pace = {0};
    ck_assert_int_eq(sched_setscheduler(0, SCHED_OTHER, &none), 0);
    machine_keep_pace(&pace, 1000000);
    ck_assert_int_eq(sched_getscheduler(0), SCHED_OTHER);
    work_ms(100);
    machine_keep_pace(&pace, 1000300); /* a third of the time */
    ck_assert_int_eq(sched_getscheduler(0), SCHED_BATCH);
    work_ms(50);
    machine_keep_pace(&pace, 1000600); /* a sixth: still */
    ck_assert_int_eq(sched_getscheduler(0), SCHED_BATCH);
    machine_keep_pace(&pace, 1001600);
    ck_assert_int_eq(sched_getscheduler(0), SCHED_OTHER);
}
END_TEST

START_TEST(a_chosen_policy_is_left_alone)
{
    const struct sched_param none = {0};
    struct machine_pace pace = {0};
    machine_keep_pace(&pace, 1000000);
    work_ms(100);
    ck_assert_int_eq(sched_setscheduler(0, SCHED_IDLE, &none), 0);
    machine_keep_pace(&pace, 1000300);
    int left = sched_getscheduler(0);
    (void)sched_setscheduler(0, SCHED_OTHER, &none); /* or this process waits while any other works */
    ck_assert_int_eq(left, SCHED_IDLE);
}
END_TEST

/* That one, too, which it would have chosen itself. */
START_TEST(a_chosen_policy_stays_when_there_is_little_to_do)
{
    const struct sched_param none = {0};
    struct machine_pace pace = {0};
    ck_assert_int_eq(sched_setscheduler(0, SCHED_BATCH, &none), 0);
    machine_keep_pace(&pace, 1000000);
    work_ms(100);
    machine_keep_pace(&pace, 1000300);
    machine_keep_pace(&pace, 1001600);
    int left = sched_getscheduler(0);
    (void)sched_setscheduler(0, SCHED_OTHER, &none);
    ck_assert_int_eq(left, SCHED_BATCH);
}
END_TEST

Suite *machine_suite(void)
{
    Suite *suite = suite_create("machine");
    TCase *cases = tcase_create("machine");
    tcase_add_test(cases, memory_is_known_and_plausible);
    tcase_add_loop_test(cases, the_limit_of_its_control_group_counts_and_those_above_it, 0,
                        sizeof limits / sizeof limits[0]);
    tcase_add_loop_test(cases, data_leaves_room_for_buffers_and_for_one_more_shard, 0,
                        sizeof shares / sizeof shares[0]);
    tcase_add_test(cases, who_is_busy_works_in_batches_until_there_is_little_to_do);
    tcase_add_test(cases, a_chosen_policy_is_left_alone);
    tcase_add_test(cases, a_chosen_policy_stays_when_there_is_little_to_do);
    suite_add_tcase(suite, cases);
    return suite;
}
