/* trace_internal.h - what requests and their lines both know of the bank and of values. */
#ifndef DKV_CHAOS_TRACE_INTERNAL_H
#define DKV_CHAOS_TRACE_INTERNAL_H

#include "chaos/trace.h"

#define TRACE_BALANCE 100 /* of each account at first */
#define TRACE_FILLING '+' /* behind this a value is random bytes */

/* key becomes that of the account. */
void trace_account(const struct trace *tr, uint64_t number, struct buf *key);

#endif
