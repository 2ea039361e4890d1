/* world_look.c - what there is to see of a world, for those who judge it. */
#include "sim/world.h"

struct world_usage world_disk_usage(struct memdisk *m)
{
    struct disk *d = memdisk_disk(m);
    struct buf names = {0};
    struct world_usage usage = {0};
    dkv_err err = d->ops->list(d, &names);
    ensure(err == DKV_OK);
    for (size_t at = 0; at < names.len;) {
        const char *name = (const char *)names.data + at;
        uint64_t bytes = memdisk_get(m, name).len;
        usage.files++;
        usage.bytes += bytes;
        usage.largest = bytes > usage.largest ? bytes : usage.largest;
        at += strlen(name) + 1;
    }
    buf_fini(&names);
    return usage;
}

struct replica *world_replica(const struct world *w, uint32_t node, uint32_t shard)
{
    const struct host *h = &w->hosts[node];
    return node != 0 && h->up ? node_replica(h->node, shard) : NULL;
}

uint32_t world_leader(const struct world *w, uint32_t shard)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct replica *r = world_replica(w, i, shard);
        if (r != NULL && replica_status(r)->ready && replica_status(r)->term > term) {
            leader = i;
            term = replica_status(r)->term;
        }
    }
    return leader;
}
