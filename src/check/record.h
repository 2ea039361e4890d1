/* record.h - one operation as one line of JSON, and back.
 *
 *   {"client":"c1","op":"put","key":"k","value":"v","call":10,"return":20,"outcome":"ok"}
 *
 * dkvctl(1) says what each member may be; those that speak of places in logs, and lines that are no operation
 * on one register, are read by check/record_fact.h. Members may stand in any order; one whose name begins
 * with "x_" is for the recorder's own use; any other unknown one is refused, so that a checker too old for a
 * history says so instead of judging what it does not understand. */
#ifndef DKV_CHECK_RECORD_H
#define DKV_CHECK_RECORD_H

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "check/history.h"

/* A cas of the largest values with every byte written as \u00xx. */
#define RECORD_LINE_MAX (6u * (2 * KEY_BYTES_MAX + 2 * VALUE_BYTES_MAX) + 4096u)

struct json;

struct record_reader {
    struct history *history; /* in: what lines are added to, and its facts (check/record_fact.h) */
    struct buf scratch;      /* private */
};

/* Add the operation of a line. DKV_MALFORMED: why says what is wrong, and nothing was added. DKV_NO_MEMORY.
 */
dkv_err record_read(struct record_reader *r, struct slice line, uint32_t number, struct buf *why) MUST_CHECK;

/* The outcome and the client of a line; for check/record_fact.c. */
dkv_err record_read_outcome(const struct json *v, enum model_outcome *out, struct buf *why) MUST_CHECK;
dkv_err record_read_client(struct record_reader *r, const struct json *v, uint32_t *client,
                           struct buf *why) MUST_CHECK;
void record_reader_fini(struct record_reader *r);

/* The line of an operation, with its newline. DKV_NO_MEMORY: out is as it was. */
dkv_err record_put(const struct history *h, uint32_t handle, struct buf *out) MUST_CHECK;

#endif
