/* log.h - one event, one line on stderr: "2026-11-20T11:38:01.123Z info event=move_done shard=7 ms=812".
 *
 * error: someone must act. warn: someone may have to. info: a change of state. debug: the rest. Never values
 * or secrets; text from outside goes through text_escape(). Level and form are the process's only mutable
 * settings. */
#ifndef DKV_BASE_LOG_H
#define DKV_BASE_LOG_H

#include "base/err.h"
#include "base/slice.h"

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG };
enum log_form { LOG_TEXT, LOG_JSON };

/* Lines above this level are dropped; LOG_INFO at first. */
void log_set_level(enum log_level level);
dkv_err log_parse_level(struct slice s, enum log_level *out) MUST_CHECK; /* error warn info debug */
const char *log_level_name(enum log_level level);
bool log_is_on(enum log_level level);

/* LOG_TEXT at first. LOG_JSON: each line is an object,
 * {"time":"...","level":"info","event":"move_done","shard":7} (base/log_json.h). */
void log_set_form(enum log_form form);
dkv_err log_parse_form(struct slice s, enum log_form *out) MUST_CHECK; /* text json */

/* format begins with "event=..."; no newline. At most 1,024 bytes are kept. One write(2) per line. Of lines
 * that stderr did not take, event=log_dropped says afterwards how many. */
void log_line(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* From now on a thread writes the lines, so that nobody waits for stderr; if none can be made, all stays as
 * it was. Once, in a process that does not fork. */
void log_start_writer(void);

/* Before the process ends: wait until all lines are written; after a second only for errors, and after
 * another not even for those. */
void log_flush(void);

#define LOG_ABORT (-1) /* in place of an exit code: by abort() */

/* Last words: an error line, log_flush(), and the end of the process with that exit code. The calling thread
 * does nothing else meanwhile, and nothing is cleaned up. */
_Noreturn void log_fatal(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* For what may come very often: true once a second at most. *last_ms is when it was; 0: never yet. */
static inline bool log_is_due(uint64_t *last_ms, uint64_t now_ms)
{
    bool due = *last_ms == 0 || now_ms - *last_ms >= 1000;
    *last_ms = due ? now_ms : *last_ms;
    return due;
}

#define log_error(...) log_line(LOG_ERROR, __VA_ARGS__)
#define log_warn(...)  log_line(LOG_WARN, __VA_ARGS__)
#define log_info(...)  log_line(LOG_INFO, __VA_ARGS__)
#define log_debug(...)                                                                                       \
    do {                                                                                                     \
        if (log_is_on(LOG_DEBUG)) {                                                                          \
            log_line(LOG_DEBUG, __VA_ARGS__);                                                                \
        }                                                                                                    \
    } while (0)

#endif
