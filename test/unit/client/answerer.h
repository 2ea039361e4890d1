/* answerer.h - a node for tests of libdkv, in a process of its own: it shares no memory with the client under
 * test, so that allocations can be made to fail there alone.
 *
 * It stores nothing, but answers every operation with something that makes sense, or in its mood:
 *
 *   get            the key as value; id 7, version 3, ttl 1000
 *   scan           two pages of two keys
 *   watch          first a cursor, then one event a time
 *   mget mput txn  OK for each operation of "then"; what is got has its key as value */
#ifndef DKV_TEST_CLIENT_ANSWERER_H
#define DKV_TEST_CLIENT_ANSWERER_H

#include "base/err.h" /* before dkv.h, which then leaves the errors to it */
#include "dkv.h"
#include "lib/asserts.h"

#include <stdint.h>
#include <sys/types.h>

enum answerer_mood {
    ANSWERER_HONEST,
    ANSWERER_RUBBISH, /* bodies and numbers make no sense */
    ANSWERER_SILENT,  /* greets, and answers nothing more */
    ANSWERER_CLOSES,  /* closes at every request, after half of the answer */
};

struct answerer {
    pid_t pid;
    uint16_t port;
    char endpoint[32];
};

void answerer_start(struct answerer *a, enum answerer_mood mood);
void answerer_stop(struct answerer *a);

static inline struct dkv *dkv_at(const struct answerer *a, const struct dkv_options *options)
{
    struct dkv *db = NULL;
    ck_assert_int_eq(dkv_open(&db, a->endpoint, options), DKV_OK);
    return db;
}

#endif
