/* brute.h - linearizability by its definition alone, and histories to try it on.
 *
 * Every subset of the writes of unknown outcome, every order that keeps to real time: nothing is remembered
 * and nothing pruned but what has already failed. The register is written a second time here, over texts. */
#ifndef DKV_TEST_CHECK_BRUTE_H
#define DKV_TEST_CHECK_BRUTE_H

#include "base/rng.h"
#include "check/history.h"

#define BRUTE_OPS_MAX 12u

/* One operation, values as texts; NULL is a missing key. */
struct brute_op {
    enum model_verb verb;
    enum model_outcome outcome;
    const char *a; /* put: value; get: value read; cas: expected */
    const char *b; /* cas: new */
    long long by;
    long long result;
    unsigned call;
    unsigned ret; /* not looked at when the outcome is unknown */
};

/* How random histories are made. */
struct brute_mix {
    unsigned ops_max;
    unsigned values;     /* different texts; fewer make more overlap */
    unsigned moments;    /* calls and returns fall on these; fewer make more overlap */
    unsigned liar_in;    /* one answer of so many is made up; 0: none */
    unsigned unknown_in; /* one outcome of so many is unknown; 0: none */
    bool chains;         /* most are a cas or an incr that goes on from the one before, in doubt or not */
};

/* A history of one key, as a register with these overlaps would have answered, but for the liars. Returns
 * the number of operations, 1 to ops_max. */
unsigned brute_make(struct rng *rng, const struct brute_mix *mix, struct brute_op ops[BRUTE_OPS_MAX]);

/* Is there an order? */
bool brute_is_ordered(const struct brute_op *ops, unsigned n);

/* The same operations for the checker; one client each. */
struct history *brute_record(const struct brute_op *ops, unsigned n);

/* On stderr, for when the two disagree. */
void brute_print(const struct brute_op *ops, unsigned n);

#endif
