/* copy.c - see copy.h. */
#include "backup/copy.h"

#include "base/limits.h"
#include "base/mem.h"
#include "store/snapshot.h"

/* A node that has nothing yet, and gets no further, is left for the next after COPY_STALL_MS. */
#define COPY_STALL_MS   10000u
#define COPY_PAUSE_MS   200u /* after a failure */
#define COPY_LOSSES_MAX 16u  /* parts that were begun in vain */

struct copy {
    struct copy_source from;
    struct archive_writer *to;
    bool has_index;
    uint64_t at_least; /* index */
    uint64_t log_time; /* the shard's when that was confirmed, ms */
    size_t node;       /* that is asked */
    uint64_t since_ms; /* when the node was asked first, or got further last */
    uint64_t progress; /* what it said of that */

    struct snapshot_reader *reader; /* of what it gives; NULL: nothing came yet */
    uint64_t file;
    uint64_t index;
    uint64_t bytes;  /* of the file, */
    uint64_t offset; /* and how many of them came */
    uint64_t now;    /* the shard's log time at the cut, ms */
    bool damaged;    /* the file is: its node is told so before it is left */

    uint64_t moved_ms; /* when the last piece came, or the copy began */
    unsigned failures; /* nodes in a row of which nothing came */
    unsigned parts;    /* begun */
    unsigned losses;
    struct buf why;
};

struct copy *copy_new(const struct copy_source *from, struct archive_writer *to, uint64_t now_ms)
{
    ensure(from->node_count >= 1);
    ensure(from->node_count <= COPY_NODES_MAX);
    struct copy *c = mem_zalloc(1, sizeof *c);
    if (c != NULL) {
        c->from = *from;
        c->to = to;
        c->since_ms = now_ms;
        c->moved_ms = now_ms;
    }
    return c;
}

void copy_free(struct copy *c)
{
    if (c != NULL) {
        snapshot_reader_free(c->reader);
        buf_fini(&c->why);
        mem_free(c);
    }
}

uint32_t copy_ask(const struct copy *c, struct request *out)
{
    if (!c->has_index) {
        *out = (struct request){.op = OP_READ_INDEX, .shard = c->from.shard};
        return 0;
    }
    *out = (struct request){
        .op = OP_READ_SNAPSHOT,
        .shard = c->from.shard,
        .key = c->from.nodes[c->node],
        .at_least = c->at_least,
        .file = c->file,
        .offset = c->damaged ? 0 : c->offset,
        .rate = c->from.rate,
    };
    return c->failures > 0 ? COPY_PAUSE_MS : 0;
}

struct slice copy_why(const struct copy *c)
{
    return buf_slice(&c->why);
}

unsigned copy_losses(const struct copy *c)
{
    return c->losses;
}

/* ---- what is in the snapshot -------------------------------------------------------------------------- */

static dkv_err copy_on_head(void *ctx, const struct snapshot_head *head)
{
    struct copy *c = ctx;
    if (head->cluster != c->from.cluster || head->group != c->from.shard || head->index != c->index) {
        return DKV_CORRUPT;
    }
    /* Log time goes on while nothing is written, and the snapshot knows that of its last command only. But
     * later entries may be of another leader, which went on from that command, not from what was told. */
    bool is_told = head->index == c->at_least && c->log_time > head->log_time;
    c->now = is_told ? c->log_time : head->log_time;
    archive_begin(c->to, c->index);
    return DKV_OK;
}

static uint64_t copy_ttl(const struct copy *c, uint64_t expires)
{
    uint64_t left = state_ttl(expires, c->now);
    return left < TTL_MS_MAX ? left : TTL_MS_MAX;
}

static dkv_err copy_on_item(void *ctx, const struct state_item *item)
{
    struct copy *c = ctx;
    if (item->table == STATE_KEYS) {
        archive_put(c->to, &(struct archive_key){
                               .key = item->key, .value = item->value, .ttl_ms = copy_ttl(c, item->expires)});
    }
    return DKV_OK;
}

static dkv_err copy_on_map(void *ctx, struct slice encoded)
{
    (void)ctx;
    (void)encoded;
    return DKV_CORRUPT; /* no shard has one */
}

/* ---- failures ----------------------------------------------------------------------------------------- */

static void copy_explain(struct copy *c, dkv_err err, struct slice detail)
{
    buf_reset(&c->why);
    buf_printf(&c->why, "shard %u", c->from.shard);
    if (c->has_index) {
        buf_put_text(&c->why, " at node ");
        buf_put(&c->why, c->from.nodes[c->node]);
    }
    buf_put_text(&c->why, ": ");
    buf_put(&c->why, slice_or(detail, err_text(err)));
}

/* Nothing comes of this node any more: the next one. DKV_MORE, or err when none is left to try. */
static dkv_err copy_lose(struct copy *c, dkv_err err, struct slice detail, uint64_t now_ms)
{
    copy_explain(c, err, detail);
    c->losses++;
    c->failures++;
    snapshot_reader_free(c->reader);
    c->reader = NULL;
    c->file = 0;
    c->offset = 0;
    c->damaged = false;
    c->progress = 0;
    c->since_ms = now_ms;
    c->node = (c->node + 1) % c->from.node_count;
    bool tried_all = c->failures >= c->from.node_count && now_ms - c->moved_ms >= c->from.patience_ms;
    return tried_all || c->parts >= COPY_LOSSES_MAX ? err : DKV_MORE;
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* There is no snapshot yet. The node says how much it has written of this one and whatever comes before it.
 */
static dkv_err copy_wait(struct copy *c, const struct reply *reply, uint64_t now_ms)
{
    if (reply->count != c->progress) {
        c->progress = reply->count;
        c->since_ms = now_ms;
    }
    if (now_ms - c->since_ms < COPY_STALL_MS) {
        return DKV_MORE;
    }
    return copy_lose(c, DKV_UNAVAILABLE, slice_str("it does not get to write a snapshot"), now_ms);
}

/* The first piece tells which file it is of. */
static dkv_err copy_begin(struct copy *c, const struct reply *reply)
{
    const struct snapshot_sink sink = {
        .ctx = c, .head = copy_on_head, .item = copy_on_item, .map = copy_on_map};
    if (reply->index < c->at_least || reply->id == 0) {
        return DKV_MALFORMED;
    }
    c->file = reply->id;
    c->index = reply->index;
    c->bytes = reply->count;
    c->parts++;
    c->reader = snapshot_reader_new(&sink);
    return c->reader == NULL ? DKV_NO_MEMORY : DKV_OK;
}

static dkv_err copy_read(struct copy *c, const struct reply *reply)
{
    dkv_err err = c->reader == NULL ? copy_begin(c, reply) : DKV_OK;
    if (err != DKV_OK) {
        return err;
    }
    if (reply->value.len == 0 || reply->id != c->file || reply->count != c->bytes ||
        reply->value.len > c->bytes - c->offset) {
        return DKV_MALFORMED;
    }
    err = snapshot_read(c->reader, reply->value);
    c->offset += reply->value.len;
    if (err != DKV_OK || c->offset < c->bytes) {
        return err == DKV_OK ? DKV_MORE : err;
    }
    return snapshot_is_whole(c->reader) ? DKV_OK : DKV_CORRUPT;
}

static dkv_err copy_take_piece(struct copy *c, const struct reply *reply, uint64_t now_ms)
{
    dkv_err err = copy_read(c, reply);
    if (err == DKV_OK) {
        archive_end(c->to);
    } else if (err == DKV_MORE) {
        c->failures = 0;
        c->moved_ms = now_ms;
    } else if (err == DKV_NO_MEMORY || err == DKV_UNSUPPORTED) {
        copy_explain(c, err, (struct slice){0}); /* another node cannot help */
    } else if (err == DKV_CORRUPT) {
        c->damaged = true;
        return DKV_MORE;
    } else {
        return copy_lose(c, err, slice_str("its answer makes no sense"), now_ms);
    }
    return err;
}

/* The leader has enough to do: it is asked last of those that are not doubtful. */
static void copy_spare(struct copy *c, struct slice leader)
{
    struct slice *nodes = c->from.nodes;
    for (size_t i = 0; i + 1 < c->from.node_count - c->from.doubtful; i++) {
        if (slice_eq(nodes[i], leader)) {
            struct slice next = nodes[i + 1];
            nodes[i + 1] = nodes[i];
            nodes[i] = next;
        }
    }
}

static dkv_err copy_take_index(struct copy *c, const struct reply *reply, uint64_t now_ms)
{
    if (reply->err != DKV_OK) {
        copy_explain(c, reply->err, reply->detail);
        return reply->err;
    }
    copy_spare(c, reply->leader);
    c->has_index = true;
    c->at_least = reply->index;
    c->log_time = reply->log_time;
    c->since_ms = now_ms;
    return DKV_MORE;
}

dkv_err copy_take(struct copy *c, const struct reply *reply, uint64_t now_ms)
{
    if (!c->has_index) {
        return copy_take_index(c, reply, now_ms);
    }
    if (c->damaged) {
        return copy_lose(c, DKV_CORRUPT, slice_str("its snapshot is damaged"), now_ms);
    }
    if (reply->err == DKV_NOT_FOUND && c->reader != NULL) {
        c->moved_ms = now_ms; /* it has a newer one: the time since the last piece was the caller's */
    }
    if (reply->err != DKV_OK) {
        return copy_lose(c, reply->err, reply->detail, now_ms);
    }
    return reply->more ? copy_wait(c, reply, now_ms) : copy_take_piece(c, reply, now_ms);
}
