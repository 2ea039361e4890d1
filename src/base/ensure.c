/* ensure.c - the last words of a process that found its own bug. */
#include "base/ensure.h"

#include "base/log.h"

_Noreturn void ensure_failed(const char *condition, const char *file, int line)
{
    log_fatal(LOG_ABORT, "event=bug file=%s line=%d broken=\"%s\"", file, line, condition);
}
