/* import_internal.h - the state of an import, for import.c (reading lines) and import_send.c (requests). */
#ifndef DKV_DKVCTL_IMPORT_INTERNAL_H
#define DKV_DKVCTL_IMPORT_INTERNAL_H

#include "dkvctl/input.h"
#include "dkvctl/import.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"
#include "dkvctl/window.h"

#include <uv.h>

#define IMPORT_PARTS       512u /* requests of one line in flight, */
#define IMPORT_BATCH_PARTS 8u   /* and of many */

struct import;

/* A request: gathered, then in flight. */
struct part {
    struct client_call call;
    struct import *import;
    uint32_t n;       /* lines */
    uint64_t *lines;  /* owned: their numbers */
    uint64_t *hashes; /* owned: of their keys, ascending when it is sealed */
    struct window_place place;
    struct buf text;  /* of a put key and value, else the body, when it is sealed */
    struct buf token; /* the session that its request carries */
};

struct import {
    struct ctl *ctl;
    const struct import_plan *plan;
    struct import_report *report;
    struct line_reader reader;
    struct input in;
    bool polled; /* the input is waited for in the loop */
    bool polling;
    bool ready;    /* a read will not block */
    bool skipping; /* the rest of a line that is too long */
    bool ended;
    uv_poll_t poll;
    uv_timer_t tick; /* of the progress line */
    struct progress progress;
    uint64_t line;         /* number of the line read last */
    struct line_pair held; /* read and not yet gathered; no key: none */
    int trouble;           /* exit code of the line read last, which cannot be stored; 0: none */
    struct buf why;        /* with it */
    struct buf ops;        /* of the open part, if it is a batch */
    struct part *open;     /* NULL: none */
    bool sealed;           /* it is full, and waits for room */
    struct window window;
    unsigned part_count;
    struct part parts[IMPORT_PARTS];
};

/* A failure of that exit code, which was told: the end, unless --keep-going. */
void import_fail(struct import *m, int code);

/* One that --keep-going cannot help. */
void import_stop(struct import *m, int code);

/* Put the held line into the open part, or seal that when it has no room. False: no part is free. */
bool import_gather(struct import *m);

/* Nothing more goes into the open part. */
void import_seal(struct import *m);

/* Send the sealed part. False: it has to wait, for room or for a key that is in flight; or the import has
 * stopped. */
bool import_send(struct import *m);

#endif
