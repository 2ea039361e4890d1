/* balance.h - leaders where the map would have them.
 *
 * The first replica of a shard in the map is meant to lead it; the first map puts as many first replicas on
 * one node as on another. A node that sees another one lead a shard meant for itself asks that one to hand it
 * over, as soon as it would lead it well: it has seen a leader there for BALANCE_SETTLE_MS, its disk has been
 * well for as long (shard/node_disk.h), it reaches as many voters as that leader (shard/room.h), and its
 * replica votes, is not in doubt, and has applied all that it knows to be committed. So leaders spread after
 * a start, and come back after a restart, a pause or a full disk, whoever led meanwhile. A node that keeps
 * losing them asks later each time.
 *
 * What it gave away by node_transfer() or node_await_transfer(), at an operator's word or because it cannot
 * read its snapshots, the node does not ask for, until it is started anew, leads that shard again for another
 * reason, or leaders are to be spread on request. */
#ifndef DKV_SHARD_BALANCE_H
#define DKV_SHARD_BALANCE_H

#include "base/err.h"
#include "shard/forward.h"

#include <stdbool.h>
#include <stdint.h>

#define BALANCE_SETTLE_MS  3000u
#define BALANCE_EVERY_MS   100u
#define BALANCE_BURST      4u     /* questions in that time: few shards wait at once */
#define BALANCE_PAUSE_MS   24000u /* between two questions for one shard, at most; */
#define BALANCE_TRIES      10u    /* behind so many in a row */
#define BALANCE_IN_VAIN_MS 3600000u
#define BALANCE_CALM_MS    60000u /* after such a time without a question the next pause is short again */
#define BALANCE_CLOSE      1024u  /* entries that an heir may lack: they arrive within some milliseconds */

struct node;
struct replica;
struct seat;

/* What a node knows of its right to lead a shard. All of it private. */
struct claim {
    bool open;         /* the shard is meant for this node, another one leads it, and nobody wanted that */
    bool given_away;   /* somebody did */
    uint64_t given_ms; /* when this node was told to hand it over; 0: never */
    uint64_t lost_ms;  /* when another leader was seen first */
    uint64_t asked_ms; /* the last question, */
    uint64_t pause_ms; /* the time to the next one, */
    unsigned tries;    /* questions in a row, */
    bool asked;        /* and whether its answer is awaited */
    struct forward question;
};

/* The leader of the shard in that seat may be another one. */
void balance_role(struct node *n, struct seat *seat);

/* Does that replica answer its leader r, and lack no more than so many committed entries, all of which can be
 * sent from the log? A snapshot takes long, and may never come from a disk that is full or hangs. */
bool balance_is_close(struct replica *r, uint64_t heir, uint64_t entries);

/* Hand the leadership of that replica to the voter with the most of the log whose node is up, and which is
 * close if any is. DKV_UNAVAILABLE: there is none, or this one does not lead. */
dkv_err balance_hand_over(struct node *n, struct replica *r, uint64_t now_ms);

/* End of a loop turn. */
void balance_turn(struct node *n, uint64_t now_ms);

#endif
