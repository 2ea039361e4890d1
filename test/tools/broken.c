/* broken.c - a dkvd that breaks one promise, so that whoever judges it can be seen to notice
 * (test/integration/chaos-can-fail.sh). $DKV_BROKEN says which, or several:
 *
 *   reads    every replica answers every read from what it has, and asks nobody; it says that they are stale,
 *            which is no excuse
 *   quorum   a read is confirmed by the leader's word alone
 *   age      no replica admits that its state may be older than half a second
 *   acks     a leader acknowledges puts when it has proposed them, not when they are committed
 *   backlog  a node that was started again takes no entries of its shards
 *   syncs    nothing is synced to the disk
 *   journal  what stands behind the first damage in the journal is taken for never written
 *   expiry   no key expires
 *   cursors  a watch that brings a cursor is refused
 *
 * The calls that matter are wrapped by the linker (-Wl,--wrap, local.mk), so that nothing of this is in dkvd.
 */
#include "front/promise.h"
#include "front/router.h"
#include "net/direct.h"
#include "shard/node_internal.h"
#include "shard/replica_internal.h"
#include "wal/batch.h"

#include <stdlib.h>
#include <unistd.h>

static bool broken(const char *promise)
{
    const char *which = getenv("DKV_BROKEN");
    return which != NULL && strstr(which, promise) != NULL;
}

/* The linker's names: __real_ is dkvd's own, __wrap_ is what everybody else calls.
 * NOLINTBEGIN(bugprone-reserved-identifier) */
bool __real_replica_wants_round(const struct replica *r, bool rested);
bool __wrap_replica_wants_round(const struct replica *r, bool rested);
void __real_promise_make(struct router_call *call, struct replica *replica, enum consistency given);
void __wrap_promise_make(struct router_call *call, struct replica *replica, enum consistency given);
void __real_replica_round_begin(struct replica *r, uint64_t now_ms, uint64_t round);
void __wrap_replica_round_begin(struct replica *r, uint64_t now_ms, uint64_t round);
bool __real_age_tell(const struct age *a, uint64_t applied, uint64_t now_ms, uint64_t *stale_ms);
bool __wrap_age_tell(const struct age *a, uint64_t applied, uint64_t now_ms, uint64_t *stale_ms);
void __real_replica_drain(struct replica *r, uint64_t now_ms);
void __wrap_replica_drain(struct replica *r, uint64_t now_ms);
void __real_node_disk_admit(const struct node *n, const struct replica *r, struct message *m);
void __wrap_node_disk_admit(const struct node *n, const struct replica *r, struct message *m);
int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);
int __real_fsync(int fd);
int __wrap_fsync(int fd);
bool __real_direct_write(struct direct *d, int fd, const struct disk_write *req, uint64_t now_ms, void *ctx);
bool __wrap_direct_write(struct direct *d, int fd, const struct disk_write *req, uint64_t now_ms, void *ctx);
bool __real_batch_decode(struct slice at, uint32_t seed, uint64_t generation, struct batch_header *out);
bool __wrap_batch_decode(struct slice at, uint32_t seed, uint64_t generation, struct batch_header *out);
bool __real_batch_find(struct slice at, uint64_t *offset, uint32_t seed, uint64_t generation,
                       struct batch_header *out);
bool __wrap_batch_find(struct slice at, uint64_t *offset, uint32_t seed, uint64_t generation,
                       struct batch_header *out);
bool __real_batch_has_body(struct slice at, const struct batch_header *h);
bool __wrap_batch_has_body(struct slice at, const struct batch_header *h);
uint64_t __real_state_next_expiry(const struct state *s);
uint64_t __wrap_state_next_expiry(const struct state *s);
void __real_watch_route(struct router_call *call);
void __wrap_watch_route(struct router_call *call);

/* It is called in every turn, for every replica. */
bool __wrap_replica_wants_round(const struct replica *r, bool rested)
{
    struct replica *own = (struct replica *)(uintptr_t)r; /* to change, which this call never does */
    if (broken("reads") && !list_empty(&own->reads_next)) {
        struct link *item;
        while ((item = list_pop(&own->reads_next)) != NULL) {
            list_push(&own->reads_apply, item);
        }
        replica_serve_reads(own);
    }
    return __real_replica_wants_round(r, rested);
}

void __wrap_promise_make(struct router_call *call, struct replica *replica, enum consistency given)
{
    __real_promise_make(call, replica, broken("reads") ? READ_STALE : given);
}

void __wrap_replica_round_begin(struct replica *r, uint64_t now_ms, uint64_t round)
{
    __real_replica_round_begin(r, now_ms, round);
    if (broken("quorum")) {
        struct round_answer own = replica_confirms(r, now_ms, &r->question);
        r->round_yes = UINT32_MAX;
        replica_round_answer(r, now_ms, round, &own);
    }
}

/* Not replica_bound(): its own file calls that, too. */
bool __wrap_age_tell(const struct age *a, uint64_t applied, uint64_t now_ms, uint64_t *stale_ms)
{
    bool is_known = __real_age_tell(a, applied, now_ms, stale_ms);
    if (broken("age") && is_known && *stale_ms > 500) {
        *stale_ms = 500;
    }
    return is_known;
}

/* It is called behind every proposal. */
void __wrap_replica_drain(struct replica *r, uint64_t now_ms)
{
    struct link *next;
    for (struct link *item = r->proposed.next; broken("acks") && item != &r->proposed; item = next) {
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        next = item->next;
        if (op->command.op == COMMAND_PUT) {
            list_remove(item);
            op->result = (struct state_result){.id = op->index};
            op->log_time = image_log_time(&r->image);
            op->cb(op, DKV_OK);
        }
    }
    __real_replica_drain(r, now_ms);
}

void __wrap_node_disk_admit(const struct node *n, const struct replica *r, struct message *m)
{
    if (broken("backlog") && m->kind == MESSAGE_APPEND && m->group != META_GROUP &&
        !journal_is_new(n->journal)) {
        message_drop_entries(m);
    }
    __real_node_disk_admit(n, r, m);
}

int __wrap_fdatasync(int fd)
{
    return broken("syncs") ? 0 : __real_fdatasync(fd);
}

int __wrap_fsync(int fd)
{
    return broken("syncs") ? 0 : __real_fsync(fd);
}

bool __wrap_direct_write(struct direct *d, int fd, const struct disk_write *req, uint64_t now_ms, void *ctx)
{
    return !broken("syncs") && __real_direct_write(d, fd, req, now_ms, ctx);
}

/* The segment in which there was damage. */
static uint64_t damaged;

bool __wrap_batch_decode(struct slice at, uint32_t seed, uint64_t generation, struct batch_header *out)
{
    bool good = __real_batch_decode(at, seed, generation, out);
    damaged = good || !broken("journal") ? damaged : generation;
    return good;
}

bool __wrap_batch_find(struct slice at, uint64_t *offset, uint32_t seed, uint64_t generation,
                       struct batch_header *out)
{
    return damaged != generation && __real_batch_find(at, offset, seed, generation, out);
}

bool __wrap_batch_has_body(struct slice at, const struct batch_header *h)
{
    bool good = __real_batch_has_body(at, h);
    damaged = good || !broken("journal") ? damaged : h->generation;
    return good;
}

uint64_t __wrap_state_next_expiry(const struct state *s)
{
    return broken("expiry") ? UINT64_MAX : __real_state_next_expiry(s);
}

void __wrap_watch_route(struct router_call *call)
{
    if (broken("cursors") && call->request.token.len > 0) {
        router_fail(call, DKV_UNAVAILABLE, NULL);
    } else {
        __real_watch_route(call);
    }
}
/* NOLINTEND(bugprone-reserved-identifier) */
