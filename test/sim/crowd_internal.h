/* crowd_internal.h - shared by crowd.c, where clients act, crowd_check.c, where what they saw is noted and
 * judged, and crowd_promise.c, where it is what the answers said of themselves. */
#ifndef DKV_TEST_SIM_CROWD_INTERNAL_H
#define DKV_TEST_SIM_CROWD_INTERNAL_H

#include "check/history.h"
#include "front/once.h"
#include "proto/token.h"
#include "sim/crowd.h"

#define CLIENTS_MAX  16u
#define KEYS_MAX     16u
#define KEY_NAME_MAX 24u
#define NOTHING      UINT32_MAX

/* How an operation ended. */
enum ending { ENDING_NONE, ENDING_OK, ENDING_CONDITION, ENDING_REFUSED, ENDING_UNKNOWN };

/* One operation; its number is its place in the list of all. */
struct operation {
    enum op op;
    bool if_absent; /* a put */
    enum consistency consistency;
    uint64_t max_stale_ms;
    enum ending ending;
    uint32_t client;
    uint32_t key;    /* the first key_count are of puts, the others of counters */
    uint32_t saw;    /* a get of a put's key that ended OK: the put it saw; NOTHING: no such key */
    int64_t sum;     /* an incr or a get of a counter that ended OK */
    uint32_t handle; /* in the history, of which only linearizable reads are part */
    uint64_t called; /* counts calls and answers: the order of events */
    uint64_t ended;
    uint64_t called_ms; /* of its first copy */
};

/* One copy of a request, at one node. */
struct attempt {
    struct router_call call;
    struct crowd *crowd;
    struct client *client; /* NULL: it was given up, its answer goes nowhere */
    uint32_t node;
    bool counts; /* the node takes identities */
    uint64_t sent_ms;
    struct buf value;
    struct buf token;
};

struct client {
    bool busy;
    uint32_t number; /* of its operation */
    uint64_t again_ms;
    uint64_t sequence;
    uint64_t deadline_ms;
    struct attempt *attempt; /* NULL: none on its way */
    uint64_t give_up_ms;     /* on it */
    uint64_t retry_ms;
    bool in_doubt; /* a copy given up, or unknown */
    uint64_t doubt_ms;
    uint64_t sent_ms;
    bool has_session;
    bool nameless; /* its writes bring no identity: it waits for their answers */
    struct token seen;
};

struct crowd {
    struct sim *sim;
    struct client all[CLIENTS_MAX + 1]; /* the last one reads at the end */
    uint32_t count;
    char keys[2 * KEYS_MAX][KEY_NAME_MAX];
    uint32_t key_count; /* of puts, and as many of counters */
    uint64_t think_ms;
    uint64_t reset_one_in; /* of so many attempts one loses its connection */
    uint32_t value_max;
    struct operation *operations; /* or on its way */
    size_t n;
    size_t cap;
    uint64_t events;
    uint32_t attempts;       /* on their way, given up or not */
    struct history *history; /* what the checker judges */
    bool stopped;
};

/* crowd_check.c */

/* A new one, which the client begins. */
struct operation *crowd_note(struct crowd *c, struct client *client);
void crowd_note_call(struct crowd *c, struct operation *o);
void crowd_note_end(struct crowd *c, struct operation *o, const struct reply *reply); /* o->ending is set */

/* "NUMBER:" and bytes that follow from the number, some of them more than others. */
void crowd_put_value(const struct crowd *c, uint32_t number, struct buf *out);
bool crowd_counts(const struct crowd *c, const struct operation *o); /* it is of a counter */

/* crowd_promise.c */

/* The attempt carries the client's session, if it has one and the node knows sessions. */
void crowd_give_token(const struct crowd *c, const struct client *client, struct attempt *a);

/* The client's operation was answered from a state; what it saw has been noted. */
void crowd_note_promise(struct crowd *c, struct client *client, const struct attempt *a,
                        const struct reply *reply);
void crowd_note_lost(struct crowd *c, const struct operation *o); /* a delete of unknown outcome */

#endif
