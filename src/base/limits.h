/* limits.h - every bound in one place, tied to its neighbours.
 *
 * A bound that a flag can change names the flag; the figure here is its default. */
#ifndef DKV_BASE_LIMITS_H
#define DKV_BASE_LIMITS_H

/* data */
#define KEY_BYTES_MAX   4096u                         /* --max-key */
#define VALUE_BYTES_MAX (1u << 20)                    /* --max-value */
#define TTL_MS_MAX      (100ull * 366 * 86400 * 1000) /* a hundred years: no sum with log time overflows */

/* one log entry of a shard: none applies for more than about a millisecond */
#define TXN_COMPARES_MAX       128u
#define TXN_OPS_MAX            512u            /* of then and else each; a shard's part of an mput, too */
#define TXN_MIXED_MAX          256u            /* when puts or deletes are among gets or incrs */
#define TXN_BYTES_MAX          VALUE_BYTES_MAX /* a body, as encoded; its results no more than that, either */
#define TXN_RESULT_BYTES       64u             /* the result of any operation but a get takes less */
#define MGET_KEYS_MAX          SCAN_KEYS_MAX
#define DELETE_PREFIX_KEYS_MAX 500u
#define EXPIRE_KEYS_MAX        64u

/* exactly once: what a shard remembers of writes */
#define SHARD_CLIENTS_MAX  262144u      /* clients of a shard */
#define CLIENT_ANSWERS_MAX 4096u        /* kept for one client: its window of unanswered writes */
#define ANSWERS_BYTES_MAX  (128u << 20) /* of all clients of a shard */
#define WRITE_LIFE_MS      60000u       /* a write may be applied no later than this after it was begun */
#define ANSWER_KEPT_MS     120000u      /* log time; an answer nobody disowned is kept for so long at least */
#define LOG_TIME_AHEAD_MS  30000u       /* what a leader tells is at most so far ahead of its log */
#define NODE_IDENTITIES    64u          /* of a node, for writes that bring none, */
#define NODE_WINDOW        1024u        /* and numbers of each that shards may have to remember */

/* watches and locks */
#define EVENTS_BYTES_ALL (128u << 20) /* of the rings of all shards: keys, values and 27 bytes an event; */
#define EVENTS_BYTES_MAX (4u << 20)   /* but of one no more than this, */
#define EVENTS_BYTES_MIN (512u << 10) /* nor less */
#define WATCH_EVENTS_MAX SCAN_KEYS_MAX
#define WATCH_PARTS_MAX  (NODE_PENDING_MAX / 2) /* shards waited for at a node, over all watches */
#define WATCH_ASKS_MAX   WATCH_PARTS_MAX        /* questions to other nodes, for a watch or none */
#define SHARD_LOCKS_MAX  65536u                 /* of a shard */
#define LOCKS_FEW        1024u                  /* given also over --max-memory; each shard has its part */
#define LOCK_TTL_MS_MAX  3600000u
#define CLOCK_SKEW_PART  10u   /* of any time, what a clock may lose on another: chrony slews by a twelfth */
#define LOCK_WAITERS_MAX 1024u /* in the queue of one */
#define LOCK_PLACE_MS    5000u /* without asking again: a pause, and the time to leave a frozen node */

/* cluster */
#define NODES_MAX     64u
#define NODE_NAME_MAX 63u
#define ADDRESS_MAX   255u /* host:port */
#define SHARDS_MAX    4096u
#define REPLICAS_MAX  7u
#define VNODES_MAX    1024u
#define META_GROUP    0u /* group 0 holds the map; shards are 1..n */

/* one request */
#define PACK_DEPTH_MAX     16u
#define PACK_ITEMS_MAX     131072u      /* items of one msgpack message: a status of all shards fits */
#define SCAN_KEYS_MAX      1000u        /* of one page */
#define SCAN_BYTES_MAX     (512u << 10) /* of one page, at least one item */
#define REQUEST_BYTES_MAX  (VALUE_BYTES_MAX + 2 * KEY_BYTES_MAX + 65536u)
#define REPLY_BYTES_MAX    (SCAN_BYTES_MAX + VALUE_BYTES_MAX + 2 * KEY_BYTES_MAX + 65536u)
#define METRICS_BYTES_MAX  (SCAN_BYTES_MAX + VALUE_BYTES_MAX) /* of one text */
#define TIMEOUT_MS_MAX     600000u
#define TIMEOUT_MS_DEFAULT 5000u /* --timeout, ?timeout= */

/* A request or an answer up to here is short: it is served at once, and also when the memory for long ones is
 * used up. A connection that holds no more is never closed for what it holds. */
#define SHORT_BYTES (16u << 10)

/* connections of clients */
#define CONNS_MAX             10000u     /* --max-conns */
#define CONN_INFLIGHT_MAX     1024u      /* requests; then reading stops */
#define CONN_INFLIGHT_FEW     8u         /* the same for one that is answered in order, */
#define CONNS_INFLIGHT_MANY   49152u     /* while all together have so many */
#define CONN_INFLIGHT_BYTES   (8u << 20) /* of requests in flight; then reading stops */
#define CONN_OUTPUT_BYTES_MAX (8u << 20) /* unread replies; then reading stops */
#define CONN_FIRST_BYTE_MS    10000u /* one that never spoke keeps its place for; an HTTP head comes within */
#define CONN_MESSAGE_MS       30000u /* a message begun is whole after, and 1 ms more for each byte of it */
#define CONN_WRITE_STALL_MS   60000u /* a client that does not read is closed after */
#define CONN_PROBE_S          300u   /* of silence; then the kernel asks whether the other end is there */
#define CONNS_MEMORY_PART     8u     /* all of them together take up to this part of --max-memory beside it */
#define CURSORS_MAX           1024u  /* scans of Redis clients whose places a node remembers */
#define LOOKUPS_LEFT_MAX      64u    /* of names, in a client's process, that were given up and still hang */

/* HTTP */
#define WEB_HEAD_BYTES_MAX   (16u << 10)
#define WEB_TARGET_BYTES_MAX (8u << 10) /* path and query */
#define WEB_FIELDS_MAX       100u
#define WEB_JSON_GROWTH      6u /* bytes that JSON may take for one */
#define WEB_BODY_BYTES_MAX   (WEB_JSON_GROWTH * (KEY_BYTES_MAX + VALUE_BYTES_MAX) + 65536u)
#define WEB_HELD_BYTES_MAX   (64u << 20) /* bodies and answers of all connections; then only short ones */
#define WEB_TURN_BYTES       (1u << 20)  /* of bodies in one turn of the loop; the next ones wait, */
#define WEB_TINY_BYTES       1024u       /* but for those of no more than this */
#define WEB_TURN_MS          25u         /* those wait when the port has been at work for so long */
#define WEB_IDLE_MS          60000u      /* a connection that has had an answer may be silent for */

/* settings file */
#define CONF_FILE_BYTES_MAX (1u << 20)
#define CONF_LINE_BYTES_MAX (32u << 10) /* an --initial-cluster of NODES_MAX nodes fits */

/* between nodes */
#define FRAME_BYTES_MAX       (2u << 20)
#define APPEND_BYTES_MAX      (1u << 20) /* entries of one AppendEntries, at least one entry */
#define APPEND_ENTRIES_MAX    4096u
#define LINK_APPENDS_BYTES    (4u << 20)  /* entries on their way to a node: shard/node_flow.c */
#define LINK_READS_BYTES      (8u << 20)  /* over it long reads of that node wait; appends alone stay below */
#define LINK_WATCH_BYTES      (16u << 20) /* over it its watches wait, too; reads stay below */
#define LINK_QUEUE_BYTES_MAX  (64u << 20) /* over it bulk is dropped: answers, requests, snapshots */
#define LINK_URGENT_BYTES_MAX (4u << 20)
#define HANDSHAKE_MS          5000u
#define LINK_RETRY_MS         100u
#define LINK_STALL_MS         5000u /* a connection whose other end takes nothing is given up after */
#define LINK_PROBE_S          2u    /* in which nothing was sent; then the kernel asks */
#define LINK_ALIVE_MS         1000u /* a node shows every other one that it runs */
#define LINK_ALIVE_MISSED_MAX 3u    /* one of which nothing comes for so many of them is silent */
#define LINK_HURRY_MS         5u    /* between the first dials after a link was lost */

/* one group */
#define ELECTION_HEARTBEATS    3u    /* of any node, or one more (rest.h): every election timeout is longer */
#define GROUP_INFLIGHT_ENTRIES 8192u /* proposed and not yet committed */
#define GROUP_INFLIGHT_BYTES   (7u << 20)
#define GROUP_SCRATCH_BYTES    (16u << 10) /* a larger buffer is freed after use: nothing counts it */

/* entries that may take long to apply: shard/applying.h */
#define APPLY_TURN_MS        10u   /* of a turn, for all replicas of a node */
#define APPLY_LITTLE_MS      2u    /* as much again is for those that need less than this */
#define APPLY_CHOKED_ENTRIES 16u   /* with more that wait a replica takes no further ones */
#define APPLY_BEHIND_ENTRIES 1024u /* a node whose replicas together lack more is not healthy */

/* one node; a part is one of --max-memory, and beyond it only short ones are taken */
#define NODE_PENDING_MAX    65536u      /* requests that wait, of all kinds */
#define NODE_PENDING_PART   3u          /* for their bytes */
#define NODE_GATHERED_PART  8u          /* for answers that scans and mgets are putting together */
#define NODE_PART_BYTES_MIN (64u << 20) /* no part is less */

/* Groups led at a node share JOURNAL_BACKLOG_BYTES of entries in flight; this part of it each has anyway. */
#define NODE_INFLIGHT_OWN_PART 256u

/* journal */
#define SEGMENT_BYTES         (16u << 20)
#define BATCH_BYTES_MAX       (8u << 20)
#define JOURNAL_IDLE_MS       10u
#define JOURNAL_BACKLOG_BYTES (16u << 20) /* not yet durable; then see replica_is_choked() */

/* snapshots */
#define SNAPSHOT_BYTES              (64u << 20) /* --snapshot-bytes */
#define SNAPSHOT_LOG_FACTOR         2u /* the log in memory may be so many times what the journal may hold */
#define SNAPSHOT_LOG_SHARE          8u /* with memory short, a log may take this part of its state */
#define SNAPSHOT_BEHIND_FACTOR      2u /* for who fetches one, the log may be so many times the state */
#define SNAPSHOT_TRAILING_ENTRIES   1024u      /* kept in memory behind one, for followers a little behind, */
#define SNAPSHOT_TRAILING_BYTES     (4u << 20) /* as far as that many average ones take no more than this, */
#define SNAPSHOT_TRAILING_SHARE     16u        /* nor those of all groups more than this part of the memory */
#define SNAPSHOT_TRAILING_ALL_BYTES (64u << 20) /* nor, but for those of busy groups, more than this; */
#define START_TRAILING_BYTES        (8u << 20)  /* at a start, which knows no limit of memory yet */

#define LOG_SPARE_ENTRIES 4096u       /* applied, yet whole in memory, for followers that come back, */
#define LOG_SPARE_BYTES   (32u << 20) /* as far as they take no more than this, */
#define LOG_SPARE_SHARE   16u         /* and never less than this part of the state */

#define SNAPSHOT_JOB_BYTES          (4u << 20)   /* written by one job, */
#define SNAPSHOT_URGENT_JOB_BYTES   (16u << 20)  /* or while the journal holds back far too much */
#define SNAPSHOT_TAKES_MAX          64u          /* under way then, being written or ending; */
#define SNAPSHOT_TAKES_BYTES        (32u << 20)  /* no further one begins when their states take so much */
#define SNAPSHOT_TAKE_BYTES_PER_MS  (128u << 10) /* written no faster, for the journal's sake, */
#define SNAPSHOT_CALM_BYTES_PER_MS  (1u << 10)   /* nor slower, whatever a backup asks for */
#define SNAPSHOT_PIECE_BYTES        (512u << 10) /* of one frame to a follower that fetches, */
#define SNAPSHOT_PIPELINE_MAX       8u           /* and so many of them under way at most */
#define SNAPSHOT_FETCH_BYTES_PER_MS (64u << 10)  /* fetched no faster: other groups go on */
#define SNAPSHOT_FETCH_RETRY_MS     1000u        /* a question without an answer is asked again */
#define SNAPSHOT_FETCH_STALL_MS     30000u       /* one without progress is given up; */
#define SNAPSHOT_FETCH_AWAY_MS      2000u        /* for another's offer, if its node is out of reach */
#define SNAPSHOT_SERVE_IDLE_MS      30000u /* a file nobody asked for is closed, and may be replaced, after */
#define SNAPSHOT_SERVED_MAX         8u     /* files being fetched from a node at once, */
#define SNAPSHOT_READ_MAX           4u     /* and of these by clients */
#define SNAPSHOT_RETRY_MS           1000u  /* after a failed write; doubled with each one, up to */
#define SNAPSHOT_RETRY_MS_MAX       60000u
#define SNAPSHOT_SUSPECT_MS         5000u /* a group's file is written anew for being damaged no more often */
#define SNAPSHOT_FAILURES_ILL       3u    /* of one group in a row: then the node is unhealthy */
#define SNAPSHOT_LOOK_MS            100u  /* one that cannot be taken now is looked at again after */

_Static_assert(ANSWER_KEPT_MS > WRITE_LIFE_MS + LOG_TIME_AHEAD_MS,
               "a copy of a write could outlive its answer");
_Static_assert(LOG_TIME_AHEAD_MS < WRITE_LIFE_MS, "an idle shard could refuse a write for ever");
_Static_assert(WATCH_ASKS_MAX < NODE_PENDING_MAX, "watches would leave no room to pass writes on");
_Static_assert(CONNS_INFLIGHT_MANY < NODE_PENDING_MAX, "Redis clients would be refused, not slowed down");
_Static_assert(NODE_WINDOW <= CLIENT_ANSWERS_MAX, "a shard could not remember what a node numbers");
_Static_assert(NODE_IDENTITIES *NODE_WINDOW >= NODE_PENDING_MAX,
               "writes that wait could lack a number, though none is slow");
_Static_assert(NODE_IDENTITIES *NODES_MAX <= SHARD_CLIENTS_MAX / 8, "nodes would take the place of clients");
_Static_assert(SHARD_CLIENTS_MAX / (ANSWER_KEPT_MS / 1000) >= 2000,
               "an ordinary load of writes with Idempotency-Keys would lock out all new clients");
_Static_assert(KEY_BYTES_MAX + VALUE_BYTES_MAX + 65536u <= FRAME_BYTES_MAX,
               "a legal put does not fit a frame");
_Static_assert(1024u + NODES_MAX * (NODE_NAME_MAX + ADDRESS_MAX + 2) <= CONF_LINE_BYTES_MAX,
               "a legal --initial-cluster does not fit a line of a settings file");
_Static_assert(SCAN_BYTES_MAX + KEY_BYTES_MAX + VALUE_BYTES_MAX + 65536u <= FRAME_BYTES_MAX,
               "a page does not fit a frame");
_Static_assert(METRICS_BYTES_MAX + 65536u <= REPLY_BYTES_MAX, "a text of metrics does not fit an answer");
_Static_assert(APPEND_BYTES_MAX + 65536u <= FRAME_BYTES_MAX, "an AppendEntries does not fit a frame");
_Static_assert(LINK_APPENDS_BYTES + FRAME_BYTES_MAX <= LINK_QUEUE_BYTES_MAX / 2,
               "appends leave no room for answers");
_Static_assert(BATCH_BYTES_MAX < SEGMENT_BYTES, "a batch does not fit a segment");
_Static_assert(GROUP_INFLIGHT_BYTES + 64u * GROUP_INFLIGHT_ENTRIES < BATCH_BYTES_MAX,
               "what is not committed does not fit a batch");
_Static_assert(FRAME_BYTES_MAX <= GROUP_INFLIGHT_BYTES, "the longest entry could never be proposed");
_Static_assert(SNAPSHOT_PIECE_BYTES + 65536u <= FRAME_BYTES_MAX,
               "a piece of a snapshot does not fit a frame");
_Static_assert(FRAME_BYTES_MAX < BATCH_BYTES_MAX, "a frame's entries do not fit a batch");

#endif
