/* test_memjobs.c - jobs in memory keep the contract of the seam. */
#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/memjobs.h"

Suite *memjobs_suite(void);

struct task {
    struct job job;
    unsigned worked;
    unsigned done;
    unsigned order; /* when its done came */
    struct jobs *again;
};

static unsigned dones;

static void on_work(struct job *job)
{
    CONTAINER(job, struct task, job)->worked++;
}

static void on_done(struct job *job)
{
    struct task *t = CONTAINER(job, struct task, job);
    t->done++;
    t->order = ++dones;
    if (t->again != NULL) {
        struct jobs *jobs = t->again;
        t->again = NULL;
        jobs->ops->submit(jobs, job);
    }
}

static struct memjobs *submit(struct task *tasks, size_t n)
{
    struct memjobs *m = memjobs_new();
    ck_assert_ptr_nonnull(m);
    dones = 0;
    for (size_t i = 0; i < n; i++) {
        tasks[i] = (struct task){.job = {.work = on_work, .done = on_done}};
        memjobs_jobs(m)->ops->submit(memjobs_jobs(m), &tasks[i].job);
    }
    return m;
}

START_TEST(jobs_wait_for_their_step_and_run_in_order)
{
    struct task tasks[3];
    struct memjobs *m = submit(tasks, 3);
    ck_assert_uint_eq(memjobs_pending(m), 3);
    ck_assert_uint_eq(tasks[0].worked, 0);
    for (unsigned i = 0; i < 3; i++) {
        ck_assert(memjobs_step(m));
        ck_assert_uint_eq(tasks[i].worked, 1);
        ck_assert_uint_eq(tasks[i].order, i + 1);
        ck_assert_uint_eq(memjobs_pending(m), 2 - i);
    }
    ck_assert(!memjobs_step(m));
    memjobs_free(m);
}
END_TEST

START_TEST(work_and_done_can_come_apart_and_each_comes_once)
{
    struct task tasks[2];
    struct memjobs *m = submit(tasks, 2);
    ck_assert(memjobs_work(m));
    ck_assert(memjobs_work(m));
    ck_assert(!memjobs_work(m));
    ck_assert_uint_eq(tasks[1].worked, 1);
    ck_assert_uint_eq(tasks[0].done, 0);
    ck_assert_uint_eq(memjobs_pending(m), 2);
    ck_assert(memjobs_step(m));
    ck_assert(memjobs_step(m));
    ck_assert_uint_eq(tasks[0].worked + tasks[1].worked, 2);
    ck_assert_uint_eq(tasks[0].done + tasks[1].done, 2);
    memjobs_free(m);
}
END_TEST

START_TEST(a_done_may_submit_its_job_again)
{
    struct task task;
    struct memjobs *m = submit(&task, 1);
    task.again = memjobs_jobs(m);
    ck_assert(memjobs_step(m));
    ck_assert_uint_eq(memjobs_pending(m), 1);
    ck_assert(memjobs_step(m));
    ck_assert(!memjobs_step(m));
    ck_assert_uint_eq(task.worked, 2);
    ck_assert_uint_eq(task.done, 2);
    memjobs_free(m);
}
END_TEST

static unsigned dropped;

static void on_drop(struct job *job)
{
    mem_free(CONTAINER(job, struct task, job));
    dropped++;
}

START_TEST(dropped_jobs_are_handed_back_and_never_run)
{
    struct memjobs *m = memjobs_new();
    dones = 0;
    dropped = 0;
    for (int i = 0; i < 3; i++) {
        struct task *t = mem_alloc(sizeof *t);
        ck_assert_ptr_nonnull(t);
        *t = (struct task){.job = {.work = on_work, .done = on_done}};
        memjobs_jobs(m)->ops->submit(memjobs_jobs(m), &t->job);
    }
    ck_assert(memjobs_work(m)); /* also when its work has run */
    memjobs_drop(m, on_drop);
    ck_assert_uint_eq(dropped, 3);
    ck_assert_uint_eq(dones, 0);
    ck_assert_uint_eq(memjobs_pending(m), 0);
    ck_assert(!memjobs_step(m));
    ck_assert(!memjobs_work(m));
    memjobs_free(m);
}
END_TEST

Suite *memjobs_suite(void)
{
    Suite *s = suite_create("memjobs");
    TCase *t = tcase_create("memjobs");
    tcase_add_test(t, jobs_wait_for_their_step_and_run_in_order);
    tcase_add_test(t, work_and_done_can_come_apart_and_each_comes_once);
    tcase_add_test(t, a_done_may_submit_its_job_again);
    tcase_add_test(t, dropped_jobs_are_handed_back_and_never_run);
    suite_add_tcase(s, t);
    return s;
}
