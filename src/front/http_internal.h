/* http_internal.h - what the files of the HTTP door share: a request on its way through them.
 *
 * A struct http_call lives from when its request is whole until it is answered. Each function that returns
 * bool returns false when it has answered it: then the call is gone. */
#ifndef DKV_FRONT_HTTP_INTERNAL_H
#define DKV_FRONT_HTTP_INTERNAL_H

#include "base/spares.h"
#include "front/http.h"
#include "front/http_target.h"

#define FIELDS_KEPT 4096u /* memory of more is given back */

struct http {
    struct http_config config;
    struct link streams; /* answers in pieces */
    struct spares calls; /* memory for the next ones */
    struct buf fields;   /* of the answer that is being made */
    size_t writing;      /* writes under way */
    uint64_t warned_ms;  /* bad input is logged once a second at most */
    bool stopped;
};

struct http_call;

struct http_route {
    const char *method; /* GET stands for HEAD, too */
    const char *path;   /* when it ends in '/', a key follows */
    unsigned params;    /* that its query may have, as bits */
    void (*go)(struct http_call *c);
};

/* A reply of the router: answer it. */
typedef void (*http_reply_fn)(struct http_call *c, const struct reply *reply);

struct http_call {
    struct http *http;
    struct web_request *web;
    struct http_target target;
    const struct http_route *route;
    struct slice key; /* what stands behind the route's path */
    struct buf value; /* for the router: a value or a body */
    struct buf token; /* for the router: of the session, or a cursor */
    bool by_match;    /* the condition was given as If-Match or If-None-Match */
    struct router_call call;
    http_reply_fn on_reply;
    bool all_replies; /* on_reply gets errors, too */

    /* of an answer in pieces (http_watch.c) */
    struct link link; /* in http->streams */
    bool resumes;     /* a browser has come back for it */
    bool streams;     /* it has begun */
    bool polling;     /* the router is asked */
    bool gone;        /* nobody is there any more */
};

/* ---- http_head.c -------------------------------------------------------------------------------------- */

/* Why a head is refused, and with which status; NULL: it is not. */
const char *http_head_judge(const struct http_config *config, const struct web_head *head, unsigned *status);

/* Does a browser say that a page of another origin is behind it? Without TLS it does so only to loopback. */
bool http_head_is_foreign(const struct web_head *head);

/* The value of a field, without blanks around it. False: there is none. A field that may come only once does
 * so in every head that is not refused. */
bool http_head_get(const struct web_head *head, const char *name, struct slice *value);

/* The body is announced as JSON. */
bool http_head_is_json(const struct web_head *head);

/* ---- http_params.c ------------------------------------------------------------------------------------ */

/* Its query has nothing that the route does not take. */
bool http_check_params(struct http_call *c);

static inline bool http_has(const struct http_call *c, enum http_param param)
{
    return (c->target.given & 1u << param) != 0;
}

/* A parameter as a number or a time, if it was given; else *out stays. */
bool http_take_number(struct http_call *c, enum http_param param, uint64_t min, uint64_t max, uint64_t *out);
bool http_take_ms(struct http_call *c, enum http_param param, uint64_t max, uint64_t *out);
/* With no value: true. */
bool http_take_switch(struct http_call *c, enum http_param param, bool *out);
/* As a key, or the beginning of one. */
bool http_take_key(struct http_call *c, enum http_param param, struct slice *out);

/* ---- http_body.c --------------------------------------------------------------------------------------- */

/* The body is an object of JSON. */
bool http_check_body(struct http_call *c);

/* The texts of its members with these names, which end with NULL. Values are empty before, and stay so where
 * there is none. None comes twice, and there is no other: what is misspelled would be left undone. */
bool http_find_members(struct http_call *c, const char *const *names, struct slice *values);

/* ---- http_answer.c ------------------------------------------------------------------------------------ */

/* Answer with the fields that were put so far. The call lives on. */
void http_send(struct http_call *c, struct web_answer answer);

/* Each of these answers, and frees the call. */
void http_answer(struct http_call *c, unsigned status, const char *type, struct buf *body); /* takes body */
void http_answer_json(struct http_call *c, unsigned status, struct buf *body);              /* takes body */
void http_answer_detail(struct http_call *c, unsigned status, const char *detail);
/* 422: what is wrong with a part of the request. where is its place, as the inside of a JSON array: "query"
 * and a name, or "body" and so on. Returns false. */
bool http_refuse(struct http_call *c, const char *where, const char *wrong, const char *type);
/* A reply that is an error. */
void http_answer_error(struct http_call *c, const struct reply *reply);
bool http_error_may_pass(dkv_err err); /* the same read may succeed later */

/* A field of the answer; and those that every answer has. */
void http_put_field(struct buf *fields, const char *name, const char *value);
void http_put_common(struct buf *fields, const char *type);
/* The connection has to end behind the answer. */
bool http_is_last(const struct http_call *c);
/* The fields that say what a reply of the router was. */
void http_describe(struct http_call *c, const struct reply *reply);

/* Answer a head that is refused; the connection ends behind it. */
void http_answer_head(struct web_request *r, unsigned status, const char *why);

/* ---- http.c ------------------------------------------------------------------------------------------- */

/* Ask the router for call.request; on_reply answers, later. Errors are answered for it, or in the second case
 * are its own affair. */
void http_ask(struct http_call *c, http_reply_fn on_reply);
void http_ask_all(struct http_call *c, http_reply_fn on_reply);
void http_call_free(struct http_call *c);

/* ---- http_routes.c ------------------------------------------------------------------------------------ */

/* The route of a path and method, and the key behind it. NULL: none; allowed has the methods of that path
 * then, nothing when there is no such path. */
const struct http_route *http_route_find(struct slice method, struct slice path, struct slice *key,
                                         struct buf *allowed);

/* ---- http_pages.c ------------------------------------------------------------------------------------- */

/* A file for browsers with the path of the call, if there is one and it is asked for: then it is answered.
 * allowed has its methods if it was another one. */
bool http_answer_page(struct http_call *c, struct buf *allowed);

/* ---- http_terms.c: what requests for data have in common ---------------------------------------------- */

bool http_terms_timeout(struct http_call *c); /* how long the answer may take */
bool http_terms_origin(struct http_call *c);  /* no page of another origin has led here */
bool http_terms_read(struct http_call *c);    /* that; consistency, age, session */
bool http_terms_write(struct http_call *c);   /* conditions, identity, session */
/* As http_answer(), of the value that a get found: 200; 304, without the body, if the client has it
 * (If-None-Match); 412 if it wants another (If-Match). */
void http_answer_value(struct http_call *c, const struct reply *reply, const char *type, struct buf *body);

/* ---- routes: each takes its call to an answer ---------------------------------------------------------- */

void http_get_key(struct http_call *c);      /* /kv/ and /key/: the value alone, as JSON */
void http_put_key(struct http_call *c);      /* the same */
void http_delete_key(struct http_call *c);   /* the same */
void http_get_value(struct http_call *c);    /* /v1/kv/: with all there is to say of it, or as bytes */
void http_put_value(struct http_call *c);    /* the same, of bytes */
void http_delete_value(struct http_call *c); /* the same */
void http_scan(struct http_call *c);         /* a page of keys */
void http_watch(struct http_call *c);        /* events, one after the other */
void http_txn(struct http_call *c);          /* several keys of one shard, at one moment */
void http_incr(struct http_call *c);         /* add to a number */
void http_status(struct http_call *c);       /* every shard as its leader sees it */
void http_shards(struct http_call *c);       /* the same in short */
void http_members(struct http_call *c);      /* the nodes */
void http_ring(struct http_call *c);         /* which shard owns what */
void http_locate(struct http_call *c);       /* the same of one key */
void http_leader(struct http_call *c);       /* a shard's leader hands over */
void http_health(struct http_call *c);       /* is this node well? */
void http_livez(struct http_call *c);        /* does the process run? */
void http_readyz(struct http_call *c);       /* may requests be sent here? */
void http_metrics(struct http_call *c);      /* for Prometheus */
void http_version(struct http_call *c);      /* of the program */

/* Of http_watch(): its client took all; went away; the node stops. */
void http_watch_on_drain(struct http_call *c);
void http_watch_on_gone(struct http_call *c);
void http_watch_stop(struct http *h);

#endif
