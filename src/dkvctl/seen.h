/* seen.h - what the commands of one dkvctl have seen: its session token, and the file of --session that
 * carries it from one run to the next.
 *
 * There is a session with --session FILE or --consistency session; without either, requests carry no token.
 * The file holds the token's text and a newline. It is read once and replaced as a whole (outfile.h) after
 * each command that saw something new; what another dkvctl put there meanwhile is merged. */
#ifndef DKV_DKVCTL_SEEN_H
#define DKV_DKVCTL_SEEN_H

#include "proto/request.h"
#include "proto/token.h"

struct ctl;

struct seen {
    struct token token;
    bool fresh;  /* something that the file does not have */
    bool warned; /* that a node gives no tokens */
};

/* Begin, or go on where FILE left off; nothing happens if it was begun, or there is no session. Returns
 * CTL_GO, or says what is wrong and returns the exit code. */
int seen_open(struct ctl *ctl);

/* Let a read or write of data carry it; the request points into bytes, whose former content goes.
 * False: no memory. The request is not to be sent then: a write would not tell what it depends on. */
bool seen_give(const struct ctl *ctl, struct request *req, struct buf *bytes) MUST_CHECK;

/* The answer to a request that was given it. */
void seen_take(struct ctl *ctl, const struct request *req, const struct reply *rep);

/* Keep it in FILE, if there is one, or tell the prompt. Returns 0, or says what is wrong and returns 1: the
 * exit codes that tell more would also tell that a write was not applied. */
int seen_save(struct ctl *ctl);

/* In the middle of a command, for a program that it runs with the same FILE: each gets what the other has
 * seen. Returns as seen_save(). */
int seen_share(struct ctl *ctl);

/* For the prompt: take over what a command told. */
void seen_hear(struct ctl *ctl, int fd);

/* Forget the session; the file stays as it was saved. */
void seen_close(struct ctl *ctl);

#endif
