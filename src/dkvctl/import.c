/* import.c - see import.h.
 *
 * Happy path, all on the session's loop:
 *   1. a line is read and held, then gathered into the open part;
 *   2. a part that is full is sealed, and sent when there is room;
 *   3. its answer frees it for other lines.
 *
 * What can go wrong: a line is broken, then what stands before it is sent first; a pipe is slow, then it is
 * waited for in the loop, so that answers do not wait for input. */
#include "dkvctl/import.h"

#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/import_internal.h"
#include "dkvctl/output.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define IMPORT_STEPS_MAX 4096u /* without a turn of the loop */

/* ---- lines -------------------------------------------------------------------------------------------- */

static void import_on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct import *m = CONTAINER(poll, struct import, poll);
    uv_poll_stop(poll); /* a read tells what happened */
    m->polling = false;
    m->ready = true;
}

/* Read on. False: nothing is there yet, the loop watches for it. */
static bool import_fill(struct import *m)
{
    if (m->polled && !m->ready) {
        if (!m->polling) {
            m->polling = uv_poll_start(&m->poll, UV_READABLE | UV_DISCONNECT, import_on_ready) == 0;
        }
        return !m->polling;
    }
    m->ready = false;
    input_fill(&m->in);
    if (m->in.failed) {
        m->trouble = 1;
        buf_printf(&m->why, "line %" PRIu64 " cannot be read: %s", m->line + 1, strerror(m->in.error));
    }
    return true;
}

static void import_take_line(struct import *m, struct slice line)
{
    struct buf why = {0};
    dkv_err err = line_read(&m->reader, line, ++m->line, &m->held, &why);
    if (err == DKV_NO_MEMORY) {
        import_stop(m, out_no_memory());
    } else if (err != DKV_OK && err != DKV_NOT_FOUND) {
        m->held = (struct line_pair){0};
        m->trouble = err == DKV_TOO_LARGE ? err_exit_code(err) : CTL_EXIT_USAGE;
        buf_printf(&m->why, "line %" PRIu64 ": ", m->line);
        buf_put(&m->why, buf_slice(&why));
    }
    buf_fini(&why);
}

/* Read a line, or what there is of it. False: not now, or there is none any more. */
static bool import_read(struct import *m)
{
    struct slice line;
    dkv_err err = m->skipping ? input_skip_line(&m->in) : input_next_line(&m->in, LINE_BYTES_MAX, &line);
    if (err == DKV_MORE) {
        return import_fill(m);
    }
    if (err == DKV_NOT_FOUND) {
        m->ended = true;
        return m->open != NULL; /* the last ones go, too */
    }
    if (err == DKV_TOO_LARGE) {
        m->skipping = true;
        m->trouble = err_exit_code(err);
        buf_printf(&m->why, "line %" PRIu64 ": the line has more than %u bytes", ++m->line, LINE_BYTES_MAX);
    } else if (m->skipping) {
        m->skipping = false;
    } else {
        import_take_line(m, line);
    }
    return true;
}

static void import_tell_trouble(struct import *m)
{
    progress_wipe(&m->progress);
    out_error("%s: %s", m->plan->what, buf_text(&m->why));
    buf_reset(&m->why);
    if (m->in.failed) {
        import_stop(m, m->trouble);
    } else {
        m->report->refused++;
        import_fail(m, m->trouble);
    }
    m->trouble = 0;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

/* Do one thing. False: nothing can be done before something happens. */
static bool import_step(struct import *m)
{
    if (m->sealed) {
        return import_send(m);
    }
    if (m->held.key.len > 0) {
        return import_gather(m);
    }
    if (m->open != NULL && (m->trouble != 0 || m->ended)) {
        import_seal(m); /* what stands before it goes first */
        return true;
    }
    if (m->trouble != 0) {
        import_tell_trouble(m);
        return true;
    }
    return !m->ended && import_read(m);
}

static void import_loop(struct import *m, uv_loop_t *loop)
{
    for (;;) {
        for (unsigned n = 1; !m->report->stopped && import_step(m); n++) {
            if (n % IMPORT_STEPS_MAX == 0) {
                /* Lines that are all refused never wait, but Ctrl-C is to be heard. */
                uv_run(loop, UV_RUN_NOWAIT);
            }
        }
        if (window_is_empty(&m->window) && (m->report->stopped || m->ended)) {
            return;
        }
        uv_run(loop, UV_RUN_ONCE);
    }
}

static void import_on_tick(uv_timer_t *timer)
{
    struct import *m = CONTAINER(timer, struct import, tick);
    progress_show(&m->progress, m->in.taken, m->report->stored, session_now_us());
}

/* The last line that was looked at: what is gathered or held was not sent. */
static uint64_t import_last_line(const struct import *m)
{
    return m->open != NULL ? m->open->lines[0] - 1 : m->held.key.len > 0 ? m->line - 1 : m->line;
}

/* Called at Ctrl-C: tell how far it came. What is in flight may be stored yet. */
static bool import_on_interrupt(void *ctx)
{
    struct import *m = ctx;
    struct import_report *r = m->report;
    bool at_risk = false;
    for (unsigned i = 0; i < m->part_count; i++) {
        const struct part *p = &m->parts[i];
        if (window_is_taken(&p->place)) {
            r->unknown += p->call.sent ? p->n : 0;
            r->failed += p->call.sent ? 0 : p->n;
            at_risk = at_risk || p->call.sent;
        }
    }
    r->lines = import_last_line(m);
    r->stopped = true;
    r->code = CTL_EXIT_INTERRUPT;
    progress_wipe(&m->progress);
    import_tell(m->plan, r);
    return at_risk;
}

/* How many bytes there are to read; 0: not known. */
static uint64_t import_size(const struct stat *st, int fd)
{
    off_t at = S_ISREG(st->st_mode) ? lseek(fd, 0, SEEK_CUR) : -1;
    return at >= 0 && st->st_size > at ? (uint64_t)(st->st_size - at) : 0;
}

static void import_run(struct import *m, uv_loop_t *loop)
{
    struct stat st = {0};
    int flags = fcntl(m->in.fd, F_GETFL);
    /* What epoll does not take (files, devices) can be read without waiting long. */
    m->polled =
        fstat(m->in.fd, &st) == 0 && !S_ISREG(st.st_mode) && uv_poll_init(loop, &m->poll, m->in.fd) == 0;
    (void)fcntl(m->in.fd, F_SETFL, flags); /* libuv has made it non-blocking, also for whoever shares it */
    uint64_t begun_us = session_now_us();
    progress_begin(&m->progress, m->ctl, "keys", import_size(&st, m->in.fd), begun_us);
    uv_timer_init(loop, &m->tick);
    /* Also without a terminal: a loop with nothing to wait for does not look for Ctrl-C. */
    uv_timer_start(&m->tick, import_on_tick, PROGRESS_EVERY_MS, PROGRESS_EVERY_MS);
    session_guard(m->ctl, import_on_interrupt, m);
    import_loop(m, loop);
    session_unguard(m->ctl);
    progress_wipe(&m->progress);
    m->report->us = session_now_us() - begun_us;
    m->report->lines = import_last_line(m);
    uv_close((uv_handle_t *)&m->tick, NULL);
    if (m->polled) {
        uv_close((uv_handle_t *)&m->poll, NULL);
    }
    uv_run(loop, UV_RUN_NOWAIT); /* the handles are closed before their memory goes */
}

static void import_free(struct import *m)
{
    if (m == NULL) {
        return;
    }
    for (unsigned i = 0; i < m->part_count; i++) {
        mem_free(m->parts[i].lines);
        mem_free(m->parts[i].hashes);
        buf_fini(&m->parts[i].text);
        buf_fini(&m->parts[i].token);
    }
    line_reader_fini(&m->reader);
    input_fini(&m->in);
    buf_fini(&m->ops);
    buf_fini(&m->why);
    mem_free(m);
}

/* NULL: no memory. */
static struct import *import_new(struct ctl *ctl, const struct import_plan *plan,
                                 struct import_report *report)
{
    struct import *m = mem_zalloc(1, sizeof *m);
    if (m == NULL) {
        return NULL;
    }
    m->ctl = ctl;
    m->plan = plan;
    m->report = report;
    window_init(&m->window, ctl->timeout_ms);
    m->reader.format = plan->format;
    m->part_count = plan->batch == 1 ? IMPORT_PARTS : IMPORT_BATCH_PARTS;
    for (unsigned i = 0; i < m->part_count; i++) {
        struct part *p = &m->parts[i];
        p->import = m;
        p->lines = mem_zalloc(plan->batch, sizeof p->lines[0]);
        p->hashes = mem_zalloc(plan->batch, sizeof p->hashes[0]);
        if (p->lines == NULL || p->hashes == NULL) {
            import_free(m);
            return NULL;
        }
    }
    return m;
}

int import_file(struct ctl *ctl, const struct import_plan *plan, struct import_report *out)
{
    *out = (struct import_report){0};
    int code = data_fence_refuse(ctl);
    if (code != CTL_GO) {
        return code;
    }
    int fd = input_open(plan->path);
    if (fd < 0) {
        return 1;
    }
    struct import *m = import_new(ctl, plan, out);
    if (m == NULL || session_client(ctl) == NULL) {
        code = out_no_memory();
    } else {
        m->in.fd = fd;
        import_run(m, session_loop(ctl));
    }
    import_free(m);
    if (fd != STDIN_FILENO) {
        close(fd);
    }
    return code;
}

struct json *import_json(const struct import_report *r)
{
    struct json *root = json_new_object();
    json_set(root, "stored", json_new_number(r->stored));
    json_set(root, "lines", json_new_number(r->lines));
    json_set(root, "refused", json_new_number(r->refused));
    json_set(root, "not_applied", json_new_number(r->failed));
    json_set(root, "unknown", json_new_number(r->unknown));
    return root;
}

void import_tell(const struct import_plan *plan, const struct import_report *r)
{
    if (r->code == 0) {
        return;
    }
    out_error("%s: %s line %" PRIu64 "; of the lines so far %" PRIu64 " are stored, %" PRIu64
              " malformed, %" PRIu64 " not applied, %" PRIu64 " of unknown outcome",
              plan->what, r->stopped ? "stopped after" : "went on to", r->lines, r->stored, r->refused,
              r->failed, r->unknown);
}
