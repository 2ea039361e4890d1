/* ensure.c - the last words of a process that found its own bug. */
#include "base/ensure.h"

#include "base/log.h"

#include <stdlib.h>

_Noreturn void ensure_failed(const char *condition, const char *file, int line)
{
    log_error("event=bug file=%s line=%d broken=\"%s\"", file, line, condition);
    log_flush();
    abort();
}
