/* web.h - the web seam kept with memory: requests of HTTP as text, answers as text, no socket and no library.
 *
 * A request is written as people write it, with "\n" for each end of a line; what a backend checks (lengths,
 * chunks) is not looked at, but Content-Length and Transfer-Encoding are believed. */
#ifndef DKV_TEST_UNIT_FRONT_WEB_H
#define DKV_TEST_UNIT_FRONT_WEB_H

#include "front/http.h"
#include "sim/world.h"

#define WEB_TEST_FIELDS 128u

struct web_asked {
    struct web_request request;
    struct web_field fields[WEB_TEST_FIELDS];
    unsigned status; /* 0: not answered yet */
    bool last;
    bool more;       /* not ended yet */
    struct buf told; /* the fields of the answer */
    struct buf body; /* of the answer, or its pieces so far */
    char text[8192]; /* "STATUS BODY" */
};

/* What room there is for an answer; SIZE_MAX at first. */
extern size_t web_room_bytes;
extern uint64_t web_age; /* of all requests, ms */

/* The door of a node; ctx of http_events. Its port is on loopback, and told to others as dkv.example:80. */
struct http *web_open(struct world *w, uint32_t node);

/* Parse the request and hand it over, as far as the door wants it. text stays the caller's, and has to live
 * on. */
void web_begin(struct http *h, const char *text, struct web_asked *a);

/* The head alone; http_events.on_request() brings the body. */
void web_begin_head(struct http *h, const char *text, struct web_asked *a);

/* Let time pass until it is answered, for 20 s at most. Returns a->text. */
const char *web_wait(struct world *w, struct web_asked *a);

/* Both. */
const char *web_ask(struct world *w, struct http *h, const char *text, struct web_asked *a);

/* A field of the answer; "": it has none. */
const char *web_field(const struct web_asked *a, const char *name);

/* The client has taken all pieces so far. */
void web_drain(struct http *h, struct web_asked *a);

void web_fini(struct web_asked *a);

/* Text like the pattern, in which '*' stands for anything. */
bool web_is_like(const char *text, const char *pattern);

#endif
