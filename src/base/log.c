/* log.c - one line per event, handed to the kernel whole so that lines of threads and processes do not mix.
 *
 * What can go wrong: nobody reads stderr. One line waits for LOG_WAIT_MS; from then on lines are counted and
 * dropped until there is room, for a node must not stand still with its log collector. */
#include "base/log.h"

#include "base/log_json.h"
#include "base/text.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define LOG_MESSAGE_MAX 1024
#define LOG_PREFIX_MAX  64 /* the time and the level */
#define LOG_WAIT_MS     100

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

/* Can something be written without waiting long? */
static bool log_has_room(void)
{
    struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};
    int wait_ms = atomic_load(&log_dropped) > 0 ? 0 : LOG_WAIT_MS;
    return poll(&p, 1, wait_ms) > 0;
}

/* False: not all was taken. A terminal or a full disk may take a part; the next line ends that first. */
static bool log_write(enum log_level level, const char *text, size_t len)
{
    enum log_form form = (enum log_form)atomic_load_explicit(&log_form_now, memory_order_relaxed);
    char line[1 + LOG_PREFIX_MAX + LOG_JSON_BYTES(LOG_MESSAGE_MAX) + 2];
    line[0] = '\n';
    size_t n = 1 + log_put_prefix(form, level, line + 1);
    n += log_put_event(form, text, len, line + n);
    line[n++] = '\n';
    size_t done = atomic_load(&log_is_torn) ? 0 : 1;
    while (done < n && log_has_room()) {
        ssize_t written = write(STDERR_FILENO, line + done, n - done);
        if (written <= 0) {
            break;
        }
        done += (size_t)written;
        atomic_store(&log_is_torn, line[done - 1] != '\n');
    }
    return done == n;
}

static void log_tell_dropped(void)
{
    char text[64];
    unsigned long dropped = atomic_exchange(&log_dropped, 0);
    size_t len = (size_t)snprintf(text, sizeof text, "event=log_dropped lines=%lu", dropped);
    if (dropped > 0 && !log_write(LOG_WARN, text, len)) {
        atomic_fetch_add(&log_dropped, dropped);
    }
}

void log_line(enum log_level level, const char *format, ...)
{
    if (!log_is_on(level)) {
        return;
    }
    int saved_errno = errno;
    char text[LOG_MESSAGE_MAX + 1];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    ensure(len >= 0);

    if (atomic_load(&log_dropped) > 0 && log_has_room()) {
        log_tell_dropped();
    }
    if (!log_write(level, text, len > LOG_MESSAGE_MAX ? LOG_MESSAGE_MAX : (size_t)len)) {
        atomic_fetch_add(&log_dropped, 1);
    }
    errno = saved_errno;
}
