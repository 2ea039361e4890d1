/* resp_internal.h - the commands of Redis clients: one line each in resp_commands.c, and here what their
 * functions are given.
 *
 * A command is answered here (say), or asks the store (ask) and tells what that answered (tell). What the
 * store refused is told in one place, resp_put_refusal(). */
#ifndef DKV_FRONT_RESP_INTERNAL_H
#define DKV_FRONT_RESP_INTERNAL_H

#include "base/text.h"
#include "front/door_internal.h"

/* What clients look at to know what they may ask: the release whose answers these are. */
#define RESP_LIKE "7.0.0"

#define RESP_SHOWN 128u /* bytes of a word that an error repeats */

struct resp_command;
struct resp_many;

/* A command that came. */
struct resp_call {
    struct conn *conn;
    const struct resp_command *command;
    struct resp_args args; /* behind the name */
    struct resp_out out;
};

/* A command that asks the store. */
struct resp_ask {
    struct ask ask; /* first */
    const struct resp_command *command;
    struct resp_turn turn;
    enum resp_version version; /* of the connection when it asked */
    enum consistency consistency;
    struct resp_args args; /* those not taken yet */
    uint64_t until_ms;     /* of one that compares and sets: when it gives up; 0: it has not begun */
    uint64_t number;       /* SCAN: the cursor; of several keys: those counted so far */

    /* resp_many.c */
    const struct resp_many *many;
    uint32_t asked; /* keys of the request that is on its way */
    uint32_t most;  /* of the next one */
    bool has_begun; /* a part is done, or was told */

    struct resp_key keys[]; /* turn.keys of them */
};

enum resp_flag {
    RESP_READS = 1, /* READONLY makes it stale */
    RESP_WRITES = 2,
    RESP_HEARS_ALL = 4, /* its tell is given refusals, too */
    RESP_NO_MULTI = 8,  /* a transaction cannot have it */
    RESP_AT_ONCE = 16,  /* it is carried out between MULTI and EXEC, too */
};

struct resp_command {
    const char *name; /* in lower case */
    int arity;        /* how many arguments with the name; below 0: at least as many */
    unsigned flags;   /* enum resp_flag */
    struct {
        int first; /* arguments that are keys: from here; 0: none */
        int last;  /* to here; -1: to the end */
        int step;
    } keys;
    const char *takes; /* the arguments, for people: as in dkvd(8) */
    const char *does;  /* for people */
    void (*say)(struct resp_call *call);
    /* Set the request. False: it was answered instead, at out. */
    bool (*ask)(struct resp_ask *a, const struct resp_out *out);
    /* As the protocol's. reply->err is DKV_OK, DKV_NOT_FOUND, DKV_CONDITION or DKV_NOT_A_NUMBER. */
    enum told (*tell)(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
    const struct resp_command *subs; /* commands in two words, up to one without a name; NULL: none */
};

/* The end of a command's line: it is answered here, asks the store, or has more words. */
#define RESP_SAYS(say)       (say), NULL, NULL, NULL
#define RESP_ASKS(ask, tell) NULL, (ask), (tell), NULL
#define RESP_HAS(say, subs)  (say), NULL, NULL, (subs)

/* All of them, sorted by name. */
const struct resp_command *resp_commands(size_t *n);
const struct resp_command *resp_find(struct slice name); /* in any case; NULL: there is none */

/* A command that Redis knows and the store has nothing for: why; NULL: Redis does not know it either. */
const char *resp_explain_missing(struct slice name);

/* Are the keys legal? False: one is not, and that was told. Those with a place among a->keys are hashed. */
bool resp_take_keys(struct resp_ask *a, const struct resp_out *out);

/* Answers that many have. */
void resp_ok(const struct resp_out *out);
void resp_fail(const struct resp_out *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void resp_put_refusal(const struct resp_out *out, enum op op, const struct reply *reply);

/* What the command makes of a reply, or what the store refused. */
enum told resp_tell_reply(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
#define RESP_NO_NUMBER "value is not an integer or out of range"

/* The next argument as a number; false: it is none, and that was told. */
bool resp_take_number(struct resp_args *args, int64_t *number, const struct resp_out *out);

/* What time it is; if nobody knows that, how long the machine runs. */
uint64_t resp_now_ms(const struct door *d);

/* Of commands that read, then write if nothing has changed since: true as long as there is time for another
 * attempt; else that was told. */
bool resp_may_repeat(struct resp_ask *a, const struct resp_out *out);

/* resp_session.c: the connection itself */
void resp_ping(struct resp_call *call);
void resp_echo(struct resp_call *call);
void resp_select(struct resp_call *call);
void resp_quit(struct resp_call *call);
void resp_hello(struct resp_call *call);
void resp_auth(struct resp_call *call);
void resp_readonly(struct resp_call *call);
void resp_readwrite(struct resp_call *call);
void resp_wait(struct resp_call *call);
extern const struct resp_command resp_client_subs[];

/* resp_strings.c: one key and its value */
bool resp_get_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_change_ask(struct resp_ask *a, const struct resp_out *out); /* first a get, then a put */
bool resp_set_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_setnx_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_setex_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_getset_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_getdel_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_getex_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_incr_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_incrby_ask(struct resp_ask *a, const struct resp_out *out);
enum told resp_value_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_length_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_set_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_append_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_incr_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);

/* The reply to an increment that was part of a transaction: if it could not be done, what is there came with
 * it, and both are as if resp_incr_tell() had asked for that. */
void resp_incr_see(struct request *q, struct reply *reply);

/* resp_keys.c: keys without their values */
bool resp_key_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_expire_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_persist_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_dbsize_ask(struct resp_ask *a, const struct resp_out *out);
enum told resp_type_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_ttl_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_done_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_dbsize_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);

#define RESP_SECONDS 1u /* units of a time to live; else milliseconds */
#define RESP_MOMENT  2u /* since 1970; else from now on */

/* A time to live that was given in that unit, in ms from now on; 0 or less: it is over. False: out of range.
 */
bool resp_ttl(const struct resp_ask *a, int64_t number, unsigned unit, int64_t *ttl_ms);

/* resp_many.c: several keys */
bool resp_many_ask(struct resp_ask *a, const struct resp_out *out);
enum told resp_many_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);

/* resp_multi.c: transactions */
void resp_multi(struct resp_call *call);
void resp_discard(struct resp_call *call);
void resp_unwatch(struct resp_call *call);
bool resp_watch_ask(struct resp_ask *a, const struct resp_out *out);
bool resp_exec_ask(struct resp_ask *a, const struct resp_out *out);
enum told resp_watch_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);
enum told resp_exec_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);

/* A command with the right number of arguments came between MULTI and EXEC: queue it, or say why not. */
void multi_queue(struct resp_call *call, struct slice request);

/* A request was answered. It may have found a watched key changed, or changed it. */
void multi_look(struct resp_multi *multi, const struct request *q, const struct reply *reply);

/* Forget everything: the transaction is over. */
void multi_end(struct conn *c);

/* resp_scan.c */
bool resp_scan_ask(struct resp_ask *a, const struct resp_out *out);
enum told resp_scan_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out);

/* resp_info.c: what clients ask about the server and its commands */
void resp_info(struct resp_call *call);
void resp_command(struct resp_call *call);
extern const struct resp_command resp_command_subs[];
extern const struct resp_command resp_config_subs[];

/* resp_cluster.c */
extern const struct resp_command resp_cluster_subs[];

#endif
