/* log.c - one line per event, handed to the kernel whole so that lines of threads and processes do not mix.
 *
 * What can go wrong: stderr is a pipe that nobody reads, or a file on a disk that stands still. No call tells
 * beforehand that a file will make its writer wait, and a node that is silent for a second is taken for dead:
 * hence a thread. While its queue is full lines are counted and dropped. What is in the queue is lost if a
 * signal ends the process. */
#include "base/log.h"

#include "base/log_json.h"
#include "base/text.h"
#include "base/thread.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define LOG_MESSAGE_MAX  1024
#define LOG_PREFIX_MAX   64 /* the time and the level */
#define LOG_LINE_MAX     (LOG_PREFIX_MAX + LOG_JSON_BYTES(LOG_MESSAGE_MAX) + 2)
#define LOG_BATCH_BYTES  (1u << 20)  /* some 8,000 lines */
#define LOG_SPARED_BYTES (16u << 10) /* of it, for errors: the last words of a process are among them */

static atomic_ulong log_dropped;
static atomic_bool log_is_torn; /* the last line has no end */
static atomic_int log_level_now = LOG_INFO;
static atomic_int log_form_now = LOG_TEXT;

static const char *const log_names[] = {
    [LOG_ERROR] = "error",
    [LOG_WARN] = "warn",
    [LOG_INFO] = "info",
    [LOG_DEBUG] = "debug",
};

void log_set_level(enum log_level level)
{
    atomic_store_explicit(&log_level_now, (int)level, memory_order_relaxed);
}

dkv_err log_parse_level(struct slice s, enum log_level *out)
{
    for (int i = LOG_ERROR; i <= LOG_DEBUG; i++) {
        if (slice_eq(s, slice_str(log_names[i]))) {
            *out = (enum log_level)i;
            return DKV_OK;
        }
    }
    return DKV_CONFIG;
}

const char *log_level_name(enum log_level level)
{
    return log_names[level];
}

void log_set_form(enum log_form form)
{
    atomic_store_explicit(&log_form_now, (int)form, memory_order_relaxed);
}

dkv_err log_parse_form(struct slice s, enum log_form *out)
{
    bool json = slice_eq(s, slice_str("json"));
    *out = json ? LOG_JSON : LOG_TEXT;
    return json || slice_eq(s, slice_str("text")) ? DKV_OK : DKV_CONFIG;
}

bool log_is_on(enum log_level level)
{
    return (int)level <= atomic_load_explicit(&log_level_now, memory_order_relaxed);
}

/* "2026-11-20T11:38:01.123Z info ", or the same as the beginning of an object. */
static size_t log_put_prefix(enum log_form form, enum log_level level, char *line)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    struct tm tm = {0};
    char second[32] = "";
    gmtime_r(&now.tv_sec, &tm);
    (void)strftime(second, sizeof second, "%Y-%m-%dT%H:%M:%S", &tm);
    int ms = (int)(now.tv_nsec / 1000000);
    int n = form == LOG_JSON ? snprintf(line, LOG_PREFIX_MAX, "{\"time\":\"%s.%03dZ\",\"level\":\"%s\"",
                                        second, ms, log_names[level])
                             : snprintf(line, LOG_PREFIX_MAX, "%s.%03dZ %s ", second, ms, log_names[level]);
    ensure(n > 0 && n < LOG_PREFIX_MAX);
    return (size_t)n;
}

/* A line break or a terminal escape that slipped in must not forge a second event. */
static void log_tame(char *text, size_t len)
{
    size_t i = 0;
    while (i < len) {
        struct slice rest = slice_of(text + i, len - i);
        size_t n = text_char_len(rest);
        bool is_c1 = n == 2 && rest.data[0] == 0xC2 && rest.data[1] < 0xA0;
        if (n == 0 || rest.data[0] < ' ' || rest.data[0] == 0x7f || is_c1) {
            text[i] = '?';
            n = 1; /* the second byte of two is none by itself */
        }
        i += n;
    }
}

static size_t log_put_event(enum log_form form, const char *text, size_t len, char *out)
{
    if (form == LOG_JSON) {
        size_t n = log_json_put(slice_of(text, len), out);
        out[n] = '}';
        return n + 1;
    }
    memcpy(out, text, len);
    log_tame(out, len);
    return len;
}

/* The whole line, with its end. Returns its length. */
static size_t log_put_line(enum log_level level, const char *text, size_t len, char line[LOG_LINE_MAX])
{
    enum log_form form = (enum log_form)atomic_load_explicit(&log_form_now, memory_order_relaxed);
    size_t n = log_put_prefix(form, level, line);
    n += log_put_event(form, text, len, line + n);
    line[n] = '\n';
    return n + 1;
}

/* ---- standard error ----------------------------------------------------------------------------------- */

/* Blocks. False: not all was taken, as on a full disk. */
static bool log_write(const char *bytes, size_t n)
{
    size_t done = 0;
    while (done < n) {
        ssize_t written = write(STDERR_FILENO, bytes + done, n - done);
        if (written > 0) {
            done += (size_t)written;
            atomic_store(&log_is_torn, bytes[done - 1] != '\n');
        } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
            (void)poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
        } else {
            return false;
        }
    }
    return true;
}

/* A line that was cut is ended first. */
static bool log_write_line(const char *line, size_t n)
{
    return (!atomic_load(&log_is_torn) || log_write("\n", 1)) && log_write(line, n);
}

static void log_tell_dropped(void)
{
    char text[64];
    char line[LOG_LINE_MAX];
    unsigned long dropped = atomic_exchange(&log_dropped, 0);
    if (dropped == 0) {
        return;
    }
    size_t len = (size_t)snprintf(text, sizeof text, "event=log_dropped lines=%lu", dropped);
    size_t n = log_put_line(LOG_WARN, text, len, line);
    if (!log_write_line(line, n)) {
        atomic_fetch_add(&log_dropped, dropped);
    }
}

static void log_emit(const char *line, size_t n)
{
    log_tell_dropped();
    if (!log_write_line(line, n)) {
        atomic_fetch_add(&log_dropped, 1);
    }
}

/* ---- the writer --------------------------------------------------------------------------------------- */

struct log_batch {
    size_t len;
    unsigned long dropped;       /* lines that found no room in it */
    char lines[LOG_BATCH_BYTES]; /* each behind a byte with its level */
};

static struct log_batch log_batches[2];

/* One batch is filled while the writer has the other. */
static struct {
    atomic_bool has_writer;
    atomic_bool hurries; /* only errors are still written */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct log_batch *filled;
    bool is_writing;
} log_queue = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct log_batch *log_take_batch(void)
{
    pthread_mutex_lock(&log_queue.lock);
    log_queue.is_writing = false;
    while (log_queue.filled->len == 0) {
        pthread_cond_broadcast(&log_queue.changed);
        pthread_cond_wait(&log_queue.changed, &log_queue.lock);
    }
    struct log_batch *taken = log_queue.filled;
    log_queue.filled = &log_batches[taken == log_batches];
    log_queue.is_writing = true;
    pthread_mutex_unlock(&log_queue.lock);
    return taken;
}

static void log_write_batch(struct log_batch *b)
{
    for (size_t at = 0; at < b->len;) {
        const char *line = b->lines + at + 1;
        size_t n = (size_t)((const char *)memchr(line, '\n', b->len - at - 1) - line) + 1;
        if (b->lines[at] == LOG_ERROR || !atomic_load(&log_queue.hurries)) {
            log_emit(line, n);
        } else {
            atomic_fetch_add(&log_dropped, 1);
        }
        at += 1 + n;
    }
    atomic_fetch_add(&log_dropped, b->dropped);
    log_tell_dropped();
    b->len = 0;
    b->dropped = 0;
}

static void *log_writer(void *unused)
{
    for (;;) {
        log_write_batch(log_take_batch());
    }
    return unused;
}

void log_start_writer(void)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&log_queue.changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    log_queue.filled = log_batches;

    pthread_t writer;
    atomic_store(&log_queue.has_writer, thread_start(&writer, log_writer, NULL));
}

static void log_enqueue(enum log_level level, const char *line, size_t n)
{
    size_t spared = level == LOG_ERROR ? 0 : LOG_SPARED_BYTES;
    pthread_mutex_lock(&log_queue.lock);
    struct log_batch *b = log_queue.filled;
    if (b->len + 1 + LOG_LINE_MAX + spared <= LOG_BATCH_BYTES) {
        b->lines[b->len] = (char)level;
        memcpy(b->lines + b->len + 1, line, n);
        b->len += 1 + n;
        pthread_cond_broadcast(&log_queue.changed);
    } else {
        b->dropped++;
    }
    pthread_mutex_unlock(&log_queue.lock);
}

/* False: after a second some lines are still not written. */
static bool log_await_writer(void)
{
    struct timespec until = {0};
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    int rc = 0;
    pthread_mutex_lock(&log_queue.lock);
    while (rc == 0 && (log_queue.filled->len > 0 || log_queue.is_writing)) {
        rc = pthread_cond_timedwait(&log_queue.changed, &log_queue.lock, &until);
    }
    pthread_mutex_unlock(&log_queue.lock);
    return rc == 0;
}

void log_flush(void)
{
    if (atomic_load(&log_queue.has_writer) && !log_await_writer()) {
        atomic_store(&log_queue.hurries, true);
        (void)log_await_writer();
    }
}

/* ---- lines -------------------------------------------------------------------------------------------- */

__attribute__((format(printf, 2, 0))) static void log_say(enum log_level level, const char *format,
                                                          va_list args)
{
    char text[LOG_MESSAGE_MAX + 1];
    char line[LOG_LINE_MAX];
    int len = vsnprintf(text, sizeof text, format, args);
    ensure(len >= 0);

    size_t n = log_put_line(level, text, len > LOG_MESSAGE_MAX ? LOG_MESSAGE_MAX : (size_t)len, line);
    if (atomic_load(&log_queue.has_writer)) {
        log_enqueue(level, line, n);
    } else {
        log_emit(line, n);
    }
}

void log_line(enum log_level level, const char *format, ...)
{
    if (!log_is_on(level)) {
        return;
    }
    int saved_errno = errno;
    va_list args;
    va_start(args, format);
    log_say(level, format, args);
    va_end(args);
    errno = saved_errno;
}

_Noreturn void log_fatal(int code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    log_say(LOG_ERROR, format, args);
    va_end(args);
    log_flush();
    if (code == LOG_ABORT) {
        abort();
    }
    _exit(code);
}
