/* test_jobs.c - jobs on the thread pool. */
#include "fixture.h"

#include "base/jobs.h"
#include "lib/asserts.h"
#include "net/net_internal.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

Suite *jobs_suite(void);

#define TASKS 50

struct task {
    struct job job;
    uint64_t sum;
    unsigned done;
    unsigned again; /* how often to submit it once more */
};

static struct net *net;
static unsigned left; /* dones until the loop is stopped */
static uv_thread_t loop_thread;

static void on_work(struct job *job)
{
    struct task *t = CONTAINER(job, struct task, job);
    uv_thread_t self = uv_thread_self();
    ck_assert(!uv_thread_equal(&self, &loop_thread));
    for (uint64_t i = 1; i <= 1000; i++) {
        t->sum += i;
    }
}

static void on_done(struct job *job)
{
    struct task *t = CONTAINER(job, struct task, job);
    uv_thread_t self = uv_thread_self();
    ck_assert(uv_thread_equal(&self, &loop_thread));
    t->done++;
    ck_assert_uint_eq(t->sum, t->done * 500500ull); /* its work has returned */
    if (t->again > 0) {
        t->again--;
        net_jobs(net)->ops->submit(net_jobs(net), job);
        return;
    }
    left--;
    if (left == 0) {
        net_stop(net);
    }
}

static void submit_all(struct task *tasks, unsigned n, job_work work, unsigned again)
{
    loop_thread = uv_thread_self();
    left = n;
    for (unsigned i = 0; i < n; i++) {
        tasks[i] = (struct task){.job = {.work = work, .done = on_done}, .again = again};
        net_jobs(net)->ops->submit(net_jobs(net), &tasks[i].job);
        ck_assert_uint_eq(tasks[i].done, 0); /* never from inside the call */
    }
}

START_TEST(every_job_is_done_once_on_the_loop_after_its_work)
{
    net = fixture_loop();
    struct task tasks[TASKS];
    submit_all(tasks, TASKS, on_work, 2);
    net_run(net);
    for (unsigned i = 0; i < TASKS; i++) {
        ck_assert_uint_eq(tasks[i].done, 3);
    }
    fixture_free(net);
}
END_TEST

START_TEST(jobs_submitted_before_and_while_the_loop_stops_are_done)
{
    net = fixture_loop();
    struct task tasks[TASKS];
    submit_all(tasks, TASKS, on_work, 0);
    net_stop(net);
    struct task late = {.job = {.work = on_work, .done = on_done}, .again = 3};
    left++;
    net_jobs(net)->ops->submit(net_jobs(net), &late.job);
    net_run(net);
    ck_assert_uint_eq(left, 0);
    ck_assert_uint_eq(late.done, 4);
    fixture_free(net);
}
END_TEST

/* Two jobs that each wait for the other: only at the same time can they end. */
static atomic_uint met;

static void on_meet(struct job *job)
{
    CONTAINER(job, struct task, job)->sum = 500500;
    atomic_fetch_add(&met, 1);
    while (atomic_load(&met) < 2) {
        uv_sleep(1);
    }
}

START_TEST(jobs_run_at_the_same_time)
{
    net = fixture_loop();
    atomic_store(&met, 0);
    struct task tasks[2];
    submit_all(tasks, 2, on_meet, 0);
    net_run(net);
    ck_assert_uint_eq(left, 0);
    fixture_free(net);
}
END_TEST

static uv_sem_t worked;

/* The first two hold the threads until all are submitted. */
static void on_work_when_all_wait(struct job *job)
{
    while (atomic_load(&met) < NET_JOBS_IN_A_ROW) {
        uv_sleep(1);
    }
    on_work(job);
    uv_sem_post(&worked);
}

START_TEST(jobs_do_not_wait_for_a_turn_of_the_loop)
{
    net = fixture_loop();
    atomic_store(&met, 0);
    ck_assert_int_eq(uv_sem_init(&worked, 0), 0);
    struct task tasks[NET_JOBS_IN_A_ROW];
    submit_all(tasks, NET_JOBS_IN_A_ROW, on_work_when_all_wait, 0);
    atomic_store(&met, NET_JOBS_IN_A_ROW);
    for (unsigned i = 0; i < NET_JOBS_IN_A_ROW; i++) {
        uv_sem_wait(&worked);
    }
    net_run(net);
    ck_assert_uint_eq(left, 0);
    fixture_free(net);
    uv_sem_destroy(&worked);
}
END_TEST

/* Jobs that hold their threads until they are released. */
static atomic_bool released;

static void on_hold_thread(uv_work_t *work)
{
    (void)work;
    while (!atomic_load(&released)) {
        uv_sleep(1);
    }
}

static void on_hold(struct job *job)
{
    CONTAINER(job, struct task, job)->sum = 500500;
    on_hold_thread(NULL);
}

static void on_written(struct disk_write *req, dkv_err err)
{
    (void)req;
    ck_assert_int_eq(err, DKV_OK);
    atomic_store(&released, true);
}

START_TEST(a_write_does_not_wait_behind_any_number_of_jobs)
{
    char dir[256];
    fixture_mkdir(dir, sizeof dir);
    net = fixture_loop();
    struct disk *disk = NULL;
    struct disk_file *f = NULL;
    struct buf why = {0};
    ck_assert_int_eq(net_disk_open(net, dir, &disk, &why), DKV_OK);
    ck_assert_int_eq(disk->ops->create(disk, "f", &f), DKV_OK);
    atomic_store(&released, false);
    struct task tasks[TASKS];
    submit_all(tasks, TASKS, on_hold, 0);
    struct disk_write req = {.data = slice_of("x", 1), .cb = on_written};
    f->ops->write(f, &req);
    net_run(net);
    ck_assert_uint_eq(left, 0);
    f->ops->close(f);
    net_disk_close(disk);
    fixture_free(net);
    fixture_rmdir(dir);
}
END_TEST

static void on_release(uv_work_t *work)
{
    (void)work;
    atomic_store(&released, true);
}

static void on_work_a_moment(struct job *job)
{
    (void)job;
    uv_sleep(1);
}

static void on_done_again_until_released(struct job *job)
{
    if (!atomic_load(&released)) {
        net_jobs(net)->ops->submit(net_jobs(net), job);
    } else if (--left == 0) {
        net_stop(net);
    }
}

START_TEST(jobs_without_end_let_others_into_a_pool_that_is_full)
{
    net = fixture_loop();
    atomic_store(&released, false);
    uv_work_t lookups[2];
    uv_work_t write;
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(uv_queue_work(&net->loop, &lookups[i], on_hold_thread, NULL), 0);
    }
    left = TASKS;
    struct job jobs[TASKS];
    for (int i = 0; i < TASKS; i++) {
        jobs[i] = (struct job){.work = on_work_a_moment, .done = on_done_again_until_released};
        net_jobs(net)->ops->submit(net_jobs(net), &jobs[i]);
    }
    ck_assert_int_eq(uv_queue_work(&net->loop, &write, on_release, NULL), 0);
    net_run(net);
    ck_assert_uint_eq(left, 0);
    fixture_free(net);
}
END_TEST

static void on_done_release(struct job *job)
{
    atomic_store(&released, true);
    on_done(job);
}

START_TEST(a_done_does_not_wait_for_the_jobs_behind_it)
{
    net = fixture_loop();
    atomic_store(&released, false);
    loop_thread = uv_thread_self();
    left = TASKS;
    struct task tasks[TASKS];
    for (int i = 0; i < TASKS; i++) {
        tasks[i] = (struct task){.job = {.work = on_hold, .done = on_done}};
    }
    tasks[0].job = (struct job){.work = on_work, .done = on_done_release};
    for (int i = 0; i < TASKS; i++) {
        net_jobs(net)->ops->submit(net_jobs(net), &tasks[i].job);
    }
    net_run(net);
    ck_assert_uint_eq(left, 0);
    fixture_free(net);
}
END_TEST

/* A job that gives a file of its own its content and its name, and removes another. */
struct filing {
    struct job job;
    struct disk *disk;
    char part[16], name[16], old[16];
    dkv_err err;
};

static void on_file(struct job *job)
{
    struct filing *w = CONTAINER(job, struct filing, job);
    struct disk_file *f = NULL;
    w->err = w->disk->ops->create(w->disk, w->part, &f);
    for (int i = 0; w->err == DKV_OK && i < 10; i++) {
        w->err = f->ops->append(f, slice_str("ten bytes."));
    }
    if (w->err == DKV_OK) {
        w->err = f->ops->publish(f, w->name);
    }
    if (w->err == DKV_OK) {
        w->err = w->disk->ops->remove(w->disk, w->old);
    }
    if (f != NULL) {
        f->ops->close(f);
    }
}

static void on_filed(struct job *job)
{
    (void)job;
    left--;
    if (left == 0) {
        net_stop(net);
    }
}

START_TEST(files_are_written_published_and_removed_by_several_jobs_at_a_time)
{
    char dir[256];
    fixture_mkdir(dir, sizeof dir);
    net = fixture_loop();
    struct disk *disk = NULL;
    struct buf why = {0};
    ck_assert_int_eq(net_disk_open(net, dir, &disk, &why), DKV_OK);
    struct filing filings[8];
    left = 8;
    for (unsigned i = 0; i < 8; i++) {
        struct filing *w = &filings[i];
        *w = (struct filing){.job = {.work = on_file, .done = on_filed}, .disk = disk};
        snprintf(w->part, sizeof w->part, "%u.part", i);
        snprintf(w->name, sizeof w->name, "%u.name", i);
        snprintf(w->old, sizeof w->old, "%u.old", i);
        struct disk_file *old = NULL;
        ck_assert_int_eq(disk->ops->create(disk, w->old, &old), DKV_OK);
        old->ops->close(old);
        net_jobs(net)->ops->submit(net_jobs(net), &w->job);
    }
    net_run(net);
    struct buf names = {0};
    ck_assert_int_eq(disk->ops->list(disk, &names), DKV_OK);
    ck_assert_uint_eq(names.len, 8 * sizeof "0.name");
    buf_fini(&names);
    for (unsigned i = 0; i < 8; i++) {
        struct disk_file *f = NULL;
        uint64_t bytes = 0;
        ck_assert_int_eq(filings[i].err, DKV_OK);
        ck_assert_int_eq(disk->ops->open(disk, filings[i].name, &f), DKV_OK);
        ck_assert_int_eq(f->ops->size(f, &bytes), DKV_OK);
        ck_assert_uint_eq(bytes, 100);
        f->ops->close(f);
    }
    net_disk_close(disk);
    fixture_free(net);
    fixture_rmdir(dir);
}
END_TEST

Suite *jobs_suite(void)
{
    Suite *s = suite_create("jobs");
    TCase *t = tcase_create("jobs");
    tcase_add_test(t, every_job_is_done_once_on_the_loop_after_its_work);
    tcase_add_test(t, jobs_submitted_before_and_while_the_loop_stops_are_done);
    tcase_add_test(t, jobs_run_at_the_same_time);
    tcase_add_test(t, jobs_do_not_wait_for_a_turn_of_the_loop);
    tcase_add_test(t, a_write_does_not_wait_behind_any_number_of_jobs);
    tcase_add_test(t, jobs_without_end_let_others_into_a_pool_that_is_full);
    tcase_add_test(t, a_done_does_not_wait_for_the_jobs_behind_it);
    tcase_add_test(t, files_are_written_published_and_removed_by_several_jobs_at_a_time);
    suite_add_tcase(s, t);
    return s;
}
