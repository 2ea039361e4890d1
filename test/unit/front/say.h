/* say.h - requests and their answers as one line of text each, for tables of cases.
 *
 *   a reply   "ok", then what it has: the value, v<version>, n<count>, more, ttl, again (repeated)
 *   a page    its keys, or key=value, then "| <next>" if there is one
 *   results   "then" or "else", then per key the value ("<bytes>" of a long one), "." where
 *             there is none, or "!<error>"
 *   an error  "!<error> <detail>"
 */
#ifndef DKV_TEST_UNIT_FRONT_SAY_H
#define DKV_TEST_UNIT_FRONT_SAY_H

#include "sim/world.h"

struct said {
    struct router_call call;
    bool done;
    dkv_err err;
    uint64_t id;
    bool repeated;
    size_t bytes; /* of the reply's value */
    struct buf next;
    char text[2048];
};

void said_done(struct router_call *call, const struct reply *reply);
void said_fini(struct said *s);

/* Begin to ask that node; and go on until it has answered. */
void say_begin(struct world *w, uint32_t node, const struct request *q, struct said *s);
void say_wait(struct world *w, struct said *s);

/* Both; returns s->text. */
const char *say(struct world *w, uint32_t node, const struct request *q, struct said *s);

/* Bodies. Keys by blanks: "a b"; puts: "a=1 b=2"; transactions: "a absent, b is v | put a 1, get b | del c",
 * where comparisons are "k absent", "k present", "k is v", "k version n", and operations "get k", "put k v",
 * "del k", "incr k n". */
void mget_body(struct buf *out, const char *keys);
void mput_body(struct buf *out, const char *puts);
void txn_body(struct buf *out, const char *text);

/* The value of a request: the text, or, if that operation has a body, the one written for it to body. */
struct slice value_for(enum op op, const char *text, struct buf *body);

#endif
