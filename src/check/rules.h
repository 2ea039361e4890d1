/* rules.h - do the facts of a history (check/facts.h) agree with each other and with what was promised?
 *
 *   id       one id of a key names one value, one version, one shard
 *   value    text that is read of a key is what one of its writes put, or may have; none put it twice
 *   session  a session read is not older than its token; an answered token covers what was sent and seen
 *   causal   whoever read a value gets a token that covers what the value's writer had seen
 *   bound    a read said to be at most so old misses nothing acknowledged before that
 *   page     what a scan or mget says of one shard is of one moment; a linearizable one misses nothing that
 *            was acknowledged, or read as linearizable, before its call;
 *            a scan has the keys that were asked for, each once, in order, and gets further
 *   sum      numbers put in one transaction, and since then only moved by transactions, have their sum on
 *            every page that has them all
 *   refusal  a transaction that was refused found another id than it had compared
 *   ttl      no key goes before the time to live of its put, or of its last touch, is over, and none comes
 *            back: what a linearizable page has missed stays gone. (A read that misses it too early breaks
 *            the rule of its consistency.)
 *   watch    every change once, in order, none left out, each version after the one before
 *   lock     the tokens of a lock rise, and no two holders' leases overlap
 *   fence    no write passed with the token of a lock that had a newer holder
 *
 * Each rule is only as sharp as what was recorded: a member that is missing binds nothing. Unknown outcomes
 * never make a violation. None of it asks for a search: sorting, then one look at each fact, or at each pair
 * of a page and a key. */
#ifndef DKV_CHECK_RULES_H
#define DKV_CHECK_RULES_H

#include "base/err.h"
#include "check/facts.h"

#define RULES_FINDINGS_MAX 20u /* kept; the others are only counted */
#define RULES_LINES_MAX    2u

struct finding {
    const char *rule;
    uint32_t lines[RULES_LINES_MAX]; /* of the file, ascending; 0: none */
    struct buf text;                 /* one sentence */
};

struct rules {
    uint32_t broken; /* out: how often */
    uint32_t n;      /* out: findings kept */
    struct finding findings[RULES_FINDINGS_MAX];

    const struct history *history; /* private, as is the rest */
    const struct facts *facts;
    uint32_t *writes; /* FACT_WRITE with an id, by key, then id */
    uint32_t write_count;
    uint32_t *begin;   /* of each key's in writes, and the end */
    uint64_t *soonest; /* beside writes: the earliest return of that one and the later ones of its key */
    uint64_t *ends;    /* beside writes: from when on it may have made its key go, as it was touched last */
    const struct fact_page **missed; /* beside writes: the first linearizable page to miss its key after it */
    uint64_t *may_go;                /* by key: from when on it may go by a change that has no id */
};

/* Look at all facts of a history, which must be ok and stay as it is. DKV_NO_MEMORY: it says nothing. Finish
 * it in any case. */
dkv_err rules_run(struct rules *r, const struct history *h) MUST_CHECK;
void rules_fini(struct rules *r);

#endif
