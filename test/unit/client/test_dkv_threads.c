/* test_dkv_threads.c - libdkv from many threads, in a child process, and when the client is closed. A suite
 * of its own, which scripts/test also runs under ThreadSanitizer. */
#include "answerer.h"
#include "suites.h"

#include <pthread.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

static struct dkv_call *begin_get(struct dkv *db)
{
    return dkv_get(db, dkv_str("key"), NULL);
}

static struct dkv_call *begin_put(struct dkv *db)
{
    return dkv_put(db, dkv_str("key"), dkv_str("value"), NULL);
}

#define THREADS 8

struct worker {
    struct dkv *db;
    pthread_t thread;
    unsigned calls;
    unsigned good;
    dkv_err last;
    int cancels; /* its state, at the end */
};

static void *worker_run(void *arg)
{
    struct worker *w = arg;
    for (unsigned i = 0; i < w->calls; i++) {
        struct dkv_call *both[2] = {begin_get(w->db), begin_put(w->db)};
        for (unsigned k = 0; k < 2; k++) {
            const struct dkv_reply *r = dkv_wait(both[k]);
            w->good += r->error == DKV_OK;
            w->last = r->error;
            dkv_free(r);
        }
    }
    return NULL;
}

static void workers_start(struct worker *all, struct dkv *db, unsigned calls)
{
    for (unsigned i = 0; i < THREADS; i++) {
        all[i] = (struct worker){.db = db, .calls = calls};
        ck_assert_int_eq(pthread_create(&all[i].thread, NULL, worker_run, &all[i]), 0);
    }
}

START_TEST(threads_share_a_client)
{
    struct worker all[THREADS];
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.session = true, .timeout_ms = 60000});
    workers_start(all, db, 200);
    for (unsigned i = 0; i < THREADS; i++) {
        pthread_join(all[i].thread, NULL);
        ck_assert_uint_eq(all[i].good, 2 * all[i].calls);
    }
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

struct waiter {
    struct dkv *db;
    pthread_t thread;
    pthread_barrier_t *begun;
    dkv_err err;
};

static void *waiter_run(void *arg)
{
    struct waiter *w = arg;
    struct dkv_call *call = begin_put(w->db);
    pthread_barrier_wait(w->begun);
    const struct dkv_reply *r = dkv_wait(call); /* before, while or after the client is closed */
    w->err = r->error;
    dkv_free(r);
    return NULL;
}

START_TEST(closing_ends_what_others_wait_for)
{
    struct waiter all[THREADS];
    struct answerer a;
    pthread_barrier_t begun;
    answerer_start(&a, ANSWERER_SILENT);
    pthread_barrier_init(&begun, NULL, THREADS + 1);
    for (unsigned round = 0; round < 20; round++) {
        struct dkv *db = dkv_at(&a, &(struct dkv_options){.timeout_ms = 60000});
        ck_assert_int_eq(dkv_then(begin_get(db), NULL, NULL), DKV_OK); /* forgotten */
        for (unsigned i = 0; i < THREADS; i++) {
            all[i] = (struct waiter){.db = db, .begun = &begun};
            ck_assert_int_eq(pthread_create(&all[i].thread, NULL, waiter_run, &all[i]), 0);
        }
        pthread_barrier_wait(&begun);
        for (unsigned i = 0; i < round * 100; i++) {
            sched_yield();
        }
        dkv_close(db);
        for (unsigned i = 0; i < THREADS; i++) {
            pthread_join(all[i].thread, NULL);
            ck_assert(all[i].err == DKV_CANCELED || all[i].err == DKV_UNKNOWN); /* it may have been sent */
        }
    }
    pthread_barrier_destroy(&begun);
    answerer_stop(&a);
}
END_TEST

START_TEST(a_deadline_comes_in_time_whoever_polls)
{
    struct worker patient;
    struct answerer a;
    answerer_start(&a, ANSWERER_SILENT);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.timeout_ms = 3000});
    patient = (struct worker){.db = db, .calls = 1};
    ck_assert_int_eq(pthread_create(&patient.thread, NULL, worker_run, &patient), 0);
    uint64_t begun = uv_hrtime();
    for (unsigned i = 0; i < 10; i++) {
        const struct dkv_read hasty = {.timeout_ms = 50};
        const struct dkv_reply *r = dkv_wait(dkv_get(db, dkv_str("key"), &hasty));
        ck_assert_int_eq(r->error, DKV_UNAVAILABLE);
        dkv_free(r);
    }
    ck_assert_uint_lt(uv_hrtime() - begun, UINT64_C(2500000000)); /* 500 ms, and the machine may be busy */
    pthread_join(patient.thread, NULL);
    ck_assert_int_eq(patient.last, DKV_UNKNOWN); /* a put */
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

static void *canceled_run(void *arg)
{
    struct worker *w = arg;
    pthread_cancel(pthread_self());
    const struct dkv_reply *r = dkv_wait(begin_get(w->db));
    w->last = r->error;
    dkv_free(r);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &w->cancels);
    return NULL;
}

/* Else it would leave with the client's lock, or as the one that polls for all. */
START_TEST(a_thread_is_not_canceled_while_it_waits)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct worker w = {.db = dkv_at(&a, NULL), .last = DKV_CANCELED};
    ck_assert_int_eq(pthread_create(&w.thread, NULL, canceled_run, &w), 0);
    pthread_join(w.thread, NULL);
    ck_assert_int_eq(w.last, DKV_OK);
    ck_assert_int_eq(w.cancels, PTHREAD_CANCEL_ENABLE); /* but afterwards */
    dkv_close(w.db);
    answerer_stop(&a);
}
END_TEST

START_TEST(a_child_process_has_no_part_in_its_parents_client)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.session = true});
    dkv_free(dkv_wait(begin_put(db)));
    struct dkv_call *begun = begin_get(db);
    struct dkv_call *unwanted = begin_get(db);
    pid_t child = fork();
    if (child == 0) {
        char text[DKV_SESSION_BYTES];
        struct dkv *own = NULL;
        const struct dkv_reply *r = dkv_wait(begun);
        bool good = r->error == DKV_CANCELED && dkv_then(unwanted, NULL, NULL) == DKV_CANCELED;
        dkv_free(r);
        r = dkv_wait(begin_put(db));
        good = good && r->error == DKV_CANCELED && dkv_session(db, text, sizeof text) == DKV_BAD_REQUEST;
        dkv_free(r);
        dkv_close(db);
        good = good && dkv_open(&own, a.endpoint, NULL) == DKV_OK;
        r = dkv_wait(begin_put(own));
        good = good && r->error == DKV_OK;
        _exit(good ? 0 : 1);
    }
    int status = 1;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
    ck_assert_int_eq(dkv_then(unwanted, NULL, NULL), DKV_OK);
    const struct dkv_reply *r = dkv_wait(begun);
    ck_assert_int_eq(r->error, DKV_OK);
    dkv_free(r);
    r = dkv_wait(begin_put(db));
    ck_assert_int_eq(r->error, DKV_OK);
    ck_assert_uint_eq(r->attempts, 1);
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

/* With few to spare, and with those of standard input and output among the free ones. */
START_TEST(no_lack_of_descriptors_ends_the_program)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    pid_t child = fork();
    if (child == 0) {
        struct dkv *db = NULL;
        struct rlimit limit;
        dkv_err err = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? DKV_NO_MEMORY : DKV_UNKNOWN;
        close(STDIN_FILENO);
        close(STDOUT_FILENO);
        for (limit.rlim_cur = 3; err == DKV_NO_MEMORY && setrlimit(RLIMIT_NOFILE, &limit) == 0;
             limit.rlim_cur++) {
            err = dkv_open(&db, a.endpoint, NULL);
        }
        bool good =
            err == DKV_OK && dkv_wait(begin_put(db))->error == DKV_OK && dup(STDERR_FILENO) == STDIN_FILENO;
        dkv_close(db);
        _exit(good ? 0 : 1);
    }
    int status = 1;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
    answerer_stop(&a);
}
END_TEST

Suite *dkv_threads_suite(void)
{
    Suite *s = suite_create("dkv_threads");
    TCase *t = tcase_create("threads");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, threads_share_a_client);
    tcase_add_test(t, closing_ends_what_others_wait_for);
    tcase_add_test(t, a_deadline_comes_in_time_whoever_polls);
    tcase_add_test(t, a_thread_is_not_canceled_while_it_waits);
    tcase_add_test(t, a_child_process_has_no_part_in_its_parents_client);
    tcase_add_test(t, no_lack_of_descriptors_ends_the_program);
    suite_add_tcase(s, t);
    return s;
}
