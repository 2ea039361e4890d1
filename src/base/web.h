/* web.h - the web seam: requests of HTTP come in whole, answers go out now or later, at once or in pieces.
 *
 * net/web.c keeps it with sockets and libmicrohttpd, tests with memory. The backend speaks the protocol:
 * lines, bodies, connections and their deadlines. What a request means is its owner's business, and so are
 * all refusals but those of bytes that are no request.
 *
 *   on_head -> on_request -> answer
 *                            answer with more -> put... -> end
 *
 * A request is void once it is answered, or ended if there was more; it is answered exactly once. Until then
 * it is not noticed whether the client is still there, but for an answer with more (on_gone). */
#ifndef DKV_BASE_WEB_H
#define DKV_BASE_WEB_H

#include "base/buf.h"

struct web_field {
    struct slice name; /* as it came, up to the colon */
    struct slice value;
};

#define WEB_LENGTH_UNKNOWN UINT64_MAX /* the body comes in chunks */

/* What stands before the body. Nothing is decoded, and nothing was checked but what sound says. */
struct web_head {
    struct slice method;
    struct slice target; /* path and query */
    const struct web_field *fields;
    uint32_t field_count;
    size_t bytes;         /* of all of it */
    uint64_t body_length; /* of what follows */
    bool is_1_0;          /* HTTP/1.0, where Host may be missing */
    bool sound;           /* each line ends in CR LF, none goes on in the next or has a NUL in it */
};

struct web_answer {
    unsigned status;
    const struct buf *fields; /* each name and each value with a NUL behind it */
    struct buf *body;         /* taken; NULL: none */
    bool more;                /* put() and end() follow: the length is not known yet */
    bool last;                /* the connection ends behind it */
};

struct web_request;

struct web_ops {
    /* So long an answer finds room now. */
    size_t (*room)(const struct web_request *r);
    /* Since the last bytes of its connection came; the request may be older. It may have waited for this
     * process. */
    uint64_t (*age_ms)(const struct web_request *r);
    void (*answer)(struct web_request *r, const struct web_answer *a);
    void (*put)(struct web_request *r, struct buf *data); /* takes data */
    void (*end)(struct web_request *r);
};

struct web_request {
    const struct web_ops *ops;
    void *owner;          /* the owner's to set */
    struct web_head head; /* valid until the answer, like the body */
    struct slice body;
    size_t body_max;  /* the owner's to set in on_head: a body that grows longer is refused by the backend */
    char peer[64];    /* the other end's address, for logs */
    uint64_t came_ms; /* the owner's to set */
};

struct web_events {
    /* A head has come. May be answered here: then the body is not read, and the connection ends behind the
     * answer. If not, and the client goes before the body is whole, nothing more is heard of it. */
    void (*on_head)(void *ctx, struct web_request *r);
    /* The body is whole, too: to be answered here or later. */
    void (*on_request)(void *ctx, struct web_request *r);
    /* Of an answer with more: what was put has left, or nearly. */
    void (*on_drain)(void *ctx, struct web_request *r);
    /* Of an answer with more: nobody is there any more. A client that closes its connection, or only its
     * sending half, is missed in about a second, also while nothing is put. end() is still due. */
    void (*on_gone)(void *ctx, struct web_request *r);
};

#endif
