/* dkv_internal.h - what is behind include/dkv.h: clients (dkv.c), the requests that its operations make
 * (dkv_ask.c), and replies (dkv_take.c).
 *
 * A call and its reply are one piece of memory, from the operation to dkv_free(). Until its reply is handed
 * out a call is in the list of its client. One that makes no sense, or for which there is no memory, never
 * begins: it is done at once and in no list. */
#ifndef DKV_CLIENT_DKV_INTERNAL_H
#define DKV_CLIENT_DKV_INTERNAL_H

#include "client/client.h"
#include "client/uv_crew.h"
#include "proto/pack.h"
#include "proto/token.h"

#include "dkv.h"

#include <sys/types.h>

struct dkv {
    struct crew *crew; /* NULL: on the caller's loop */
    struct client *client;
    pid_t pid; /* of the process that it belongs to */
    bool has_session;
    struct token session;
    struct pack_doc *doc;
    unsigned keepers; /* calls whose reply is not handed out, and the client itself until it is closed */
};

struct dkv_call {
    struct client_call inner;
    struct dkv *db;
    struct crew_wait wait; /* of a client without a loop */
    bool stillborn;        /* it never began */
    bool forgotten;        /* nobody will ask for the reply */
    dkv_reply_cb then;
    void *ctx;

    struct buf sent;   /* what the request points to, */
    bool kept;         /* if there was memory for it, */
    struct buf seen;   /* but for the session's token */
    struct buf cursor; /* and the place where a scan or watch goes on */
    bool at_end;       /* of a scan */

    struct dkv_reply reply;
    struct buf got; /* what the reply points to, */
    struct dkv_item *items;
    char node[NODE_NAME_MAX + 1]; /* and what it has also without memory */
    char leader[NODE_NAME_MAX + 1];
};

/* ---- dkv.c -------------------------------------------------------------------------------------------- */

/* Why a request is not even sent; all-zero: it is. */
struct refusal {
    dkv_err err;
    const char *why; /* NULL: there is no more to say */
};

/* A call for that request, of which everything is copied. NULL: no memory. */
struct dkv_call *call_new(struct dkv *db, const struct request *req, struct refusal wrong);
void call_free(struct dkv_call *c);

/* ---- dkv_take.c --------------------------------------------------------------------------------------- */

/* Make the reply of what a node answered, or of what the core made of its silence. */
void call_take(struct dkv_call *c, const struct reply *from);

/* Make one of nothing: the call does not begin. */
void call_refuse(struct dkv_call *c, struct refusal wrong);

/* ---- dkv_ask.c ---------------------------------------------------------------------------------------- */

#define ASK_IS_USUAL(s) ask_is_zero((s)->reserved, sizeof(s)->reserved / sizeof(s)->reserved[0])

/* True: nobody wrote into the reserved words of a caller's struct. */
bool ask_is_zero(const uint64_t *words, size_t n);

#endif
