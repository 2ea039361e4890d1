/* join.h - who may speak in this cluster, and when this node may vote.
 *
 * A data directory gets a random incarnation on first start; every other node keeps it durably with the
 * node's name. So a node that lost its disk and comes back under its old name is known for another, and is
 * refused: a lost disk never votes as its former self. An empty directory begins to vote only when no one can
 * have known a former self:
 *
 *   a majority of all nodes (this one counted) is new or vouches for this very incarnation, and so is or does
 *   everyone who can be reached;
 *   or every other node has answered;
 *   and in either case none has said that it knows another one.
 *
 * Whoever knew a former self may have lost its own disk since. So a directory that may vote first says that
 * it does, upon which the others record it, and begins when a majority of all nodes has (join_is_known()):
 * one of them outlives the loss of any minority.
 *
 * Only a directory that says that it votes is recorded. An empty one may be a mistake, such as a volume that
 * is not mounted: whoever took it for the node of that name would refuse the real one. Founders must not
 * become strangers to each other by being quicker, though. So a node that has met an empty directory before
 * it voted itself, and would have counted as new for it, vouches for it from then on. That is in memory only,
 * and refuses nobody. One that replaces another shows that there is a past: it is not new, and does not
 * vouch.
 *
 * The same holds for a directory that has lost some of what it had: an older copy put back, or a disk that
 * did not keep what it had synced. A leader sees it when the replica rejects what it has acknowledged; then
 * its node disowns the directory. (An older copy that meets no leader from before is not noticed.)
 *
 * Lives. "member replace" gives a node up: in the next map it has one more life, and new replica ids. A
 * directory is of one life: that of the map it had when it began to vote. What is recorded of a node is the
 * incarnation and its life; for a later life another incarnation is recorded anew, and a node that votes with
 * a directory of an earlier life than the map's is refused. An empty directory that is to begin a new life
 * must not start the replicas of the old one, whose ids are in the map it begins with. Hence the last
 * condition of join_may_vote(): its map is as new as any that was named by a node that answered. Why that is
 * enough: a node that ever counted a vote of a former directory has recorded it before. It lets the new one
 * in only by a map in which the node has a later life, and then that map's epoch stands in its answer; with
 * an older map it refuses. So of the nodes that count as having answered, each either never heard a former
 * directory, or made this one wait for a map without the former replicas. That leaves those who did not
 * answer, of whom the rule above speaks.
 *
 * Pure decisions; node_join.c carries them out. */
#ifndef DKV_SHARD_JOIN_H
#define DKV_SHARD_JOIN_H

#include "base/err.h"
#include "base/limits.h"
#include "peer/peers.h"
#include "topo/map.h"

enum join_answer { JOIN_SILENT, JOIN_NEW, JOIN_KNOWS_US, JOIN_STRANGER, JOIN_KNOWS_ANOTHER };

struct join {
    const struct map *map; /* the current one; borrowed */
    uint32_t self;
    bool voting;
    uint32_t life;      /* of this directory, once it votes */
    uint32_t announced; /* the life in which its hellos say that it votes, before it does; 0: none */
    uint64_t epoch;     /* the highest that was named by a node that answered */
    struct {
        bool known;
        uint8_t incarnation[PEER_INCARNATION_BYTES];
        uint32_t life;           /* of that directory */
        enum join_answer answer; /* to our last hello that was answered */
        uint32_t knows_life;     /* of ours, for which by that answer it has us on record; 0: none */
        bool up;                 /* the link we asked over still stands */
        bool has_met;            /* an empty directory of that name, before this one voted; the last: */
        uint8_t met[PEER_INCARNATION_BYTES];
    } nodes[NODES_MAX + 1]; /* by node id */
};

/* The caller's memory; nobody is known yet, save self. */
void join_init(struct join *j, const struct map *map, uint32_t self);

/* What the journal remembers. */
void join_remember(struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES],
                   uint32_t life);

/* The node's directory lost what it had acknowledged: known is from now on the incarnation of no directory,
 * all zero, for the same life. */
void join_disown(struct join *j, uint32_t node);
bool join_is_disowned(const struct join *j, uint32_t node);

/* What this node's handshakes say of it now: sets epoch, life and voting. */
void join_describe(const struct join *j, struct peer_identity *me);

enum join_verdict {
    JOIN_WELCOME,       /* known, or empty and not to be recorded: then join_meet() */
    JOIN_RECORD,        /* welcome once its incarnation is durable: then join_remember() */
    JOIN_OTHER_CLUSTER, /* refuse: another cluster id */
    JOIN_UNKNOWN_NODE,  /* refuse: no node of this map has that name and id */
    JOIN_IMPOSTOR,      /* refuse: the name is known with another incarnation */
    JOIN_REPLACED,      /* refuse: the directory votes in a life that is over */
};

/* Judge a node by what its handshake says. */
enum join_verdict join_judge(const struct join *j, const struct peer_identity *who);

/* Another incarnation of that node than the one that is to be recorded came first. */
bool join_is_taken(const struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES],
                   uint32_t life);

/* That incarnation of a node of the map is recorded, and its life is not over. */
bool join_knows(const struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES]);

/* May Raft messages of who be heard: it is known so. NULL is fine. */
bool join_hears(const struct join *j, const struct peer_identity *who);

/* A handshake with who was judged JOIN_WELCOME. */
void join_meet(struct join *j, const struct peer_identity *who);

/* What who is told of itself: it is known so, or is empty and was met in time. */
bool join_vouches(const struct join *j, const struct peer_identity *who);

/* Our hello was answered by who; knows_us: it vouched for our incarnation. */
void join_answered(struct join *j, const struct peer_identity *who, bool knows_us);
void join_refused(struct join *j, uint32_t node); /* instead: it knows another directory of this node */
void join_link(struct join *j, uint32_t node, bool up);

/* Is this directory's life over? Then the process must end. */
bool join_is_replaced(const struct join *j);

/* True when a node that does not vote yet cannot have had a former self in this life. */
bool join_may_vote(const struct join *j);

/* Does a majority of all nodes, this one counted, have this directory on record for the life that it is to
 * begin? Only answers that came after that life was announced tell. */
bool join_is_known(const struct join *j);

#endif
