/* jobs.c - base/jobs.h on libuv's thread pool.
 *
 * The pool is first in, first out, and a write of the journal must find a free thread behind any number of
 * jobs. So jobs wait here, and only a few runners are in the pool. A runner takes one job after the other
 * without asking the loop: under overload that has a turn every 50 ms, and many short jobs would each wait
 * for one. After some it goes to the end of the pool's queue, for lookups may hold the other threads.
 *
 *   submit --> waiting --> runner: work --> finished --> loop: done
 *
 * Nothing here needs memory, so a submit cannot fail. The loop does not end before the last job has had its
 * done: net_run() goes on while the pool has a runner, and the end of one leaves no job without another. */
#include "net/net_internal.h"

static void queue_push(struct net_jobs *j, struct job_queue *q, struct job *job)
{
    job->backend = NULL;
    uv_mutex_lock(&j->lock);
    if (q->first == NULL) {
        q->first = job;
    } else {
        q->last->backend = job;
    }
    q->last = job;
    uv_mutex_unlock(&j->lock);
}

/* NULL: it is empty. */
static struct job *queue_pop(struct net_jobs *j, struct job_queue *q)
{
    uv_mutex_lock(&j->lock);
    struct job *job = q->first;
    q->first = job == NULL ? NULL : job->backend;
    uv_mutex_unlock(&j->lock);
    return job;
}

/* The oldest job, which links the others. */
static struct job *queue_take_all(struct net_jobs *j, struct job_queue *q)
{
    uv_mutex_lock(&j->lock);
    struct job *job = q->first;
    q->first = NULL;
    uv_mutex_unlock(&j->lock);
    return job;
}

static bool queue_is_empty(struct net_jobs *j, const struct job_queue *q)
{
    uv_mutex_lock(&j->lock);
    bool is_empty = q->first == NULL;
    uv_mutex_unlock(&j->lock);
    return is_empty;
}

/* On a thread of the pool. */
static void jobs_on_run(uv_work_t *runner)
{
    struct net_jobs *j = runner->data;
    struct job *job;
    for (unsigned n = 0; n < NET_JOBS_IN_A_ROW && (job = queue_pop(j, &j->waiting)) != NULL; n++) {
        job->work(job);
        queue_push(j, &j->finished, job);
        uv_async_send(&j->bell);
    }
}

/* Only those that are finished now: a done may submit its job again, and the loop has more to do. */
static void jobs_on_bell(uv_async_t *bell)
{
    struct net_jobs *j = bell->data;
    struct job *next = queue_take_all(j, &j->finished);
    while (next != NULL) {
        struct job *job = next;
        next = job->backend;
        job->done(job); /* last: it may free the job */
    }
}

static void jobs_on_ran(uv_work_t *runner, int status);

/* One more runner, unless all are in the pool. */
static void jobs_run(struct net_jobs *j)
{
    for (size_t i = 0; i < NET_JOBS_AT_ONCE; i++) {
        if (j->runners[i].data == NULL) {
            j->runners[i].data = j;
            int rc = uv_queue_work(j->bell.loop, &j->runners[i], jobs_on_run, jobs_on_ran);
            ensure(rc == 0);
            return;
        }
    }
}

static void jobs_on_ran(uv_work_t *runner, int status)
{
    (void)status; /* never canceled */
    struct net_jobs *j = runner->data;
    runner->data = NULL;
    if (!queue_is_empty(j, &j->waiting)) {
        jobs_run(j);
    }
    jobs_on_bell(&j->bell); /* the loop would not stay for the bell alone */
}

static void jobs_submit(struct jobs *seam, struct job *job)
{
    struct net_jobs *j = CONTAINER(seam, struct net_jobs, seam);
    queue_push(j, &j->waiting, job);
    jobs_run(j);
}

static const struct jobs_ops jobs_ops = {.submit = jobs_submit};

void jobs_init(struct net_jobs *j, uv_loop_t *loop)
{
    *j = (struct net_jobs){.seam.ops = &jobs_ops};
    int rc = uv_mutex_init(&j->lock);
    ensure(rc == 0);
    rc = uv_async_init(loop, &j->bell, jobs_on_bell); /* it shares the descriptor that the loop has already */
    ensure(rc == 0);
    j->bell.data = j;
    uv_unref((uv_handle_t *)&j->bell);
}

void jobs_close(struct net_jobs *j)
{
    uv_mutex_destroy(&j->lock);
    uv_close((uv_handle_t *)&j->bell, NULL);
}

struct jobs *net_jobs(struct net *n)
{
    return &n->jobs.seam;
}
