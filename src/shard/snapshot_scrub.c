/* snapshot_scrub.c - reading back the file of a group that has nothing new to take, or cannot take it.
 *
 * Nobody else reads it before the next start, or before a follower needs it. If it was removed or has rotted
 * by then it is too late, though the state that it stands for was in memory all the time. So whoever asks for
 * a snapshot gets a good one: a job reads the file from the disk, for a cache would hide rot, one group after
 * the other. One that is not what was written becomes suspect, and is written once more (snapshot_take.c).
 *
 * What can go wrong: the file is replaced meanwhile: the result is of no interest; no memory: nothing is
 * known about it. */
#include "shard/snapshots_internal.h"

#include "base/hash.h"

static dkv_err scrub_on_bytes(void *ctx, struct slice bytes)
{
    hash64_add(ctx, bytes);
    return DKV_OK;
}

static void scrub_work(struct job *job)
{
    struct scrub *c = CONTAINER(CONTAINER(job, struct snapshot_job, job), struct scrub, job);
    struct hash64 *hash = hash64_new();
    snapfile_uncache(c->job.owner->disk, &c->id);
    c->err = hash == NULL ? DKV_NO_MEMORY : snapfile_read(c->job.owner->disk, &c->id, scrub_on_bytes, hash);
    if (c->err == DKV_OK && hash64_end(hash) != c->hash) {
        c->err = DKV_CORRUPT;
    }
    hash64_free(hash);
}

static void scrub_on_read(struct snapshot_job *j);

static void scrub_begin(struct snapshots *s, struct snapshot_marked *m)
{
    m->unscrubbed = false;
    s->scrub = (struct scrub){.busy = true, .id = m->id, .hash = m->words.hash};
    snapshots_submit(s, &s->scrub.job, scrub_work, scrub_on_read);
}

static void scrub_on_read(struct snapshot_job *j)
{
    struct snapshots *s = j->owner;
    struct scrub *c = &s->scrub;
    c->busy = false;
    if (s->closing) {
        return;
    }
    struct snapshot_marked *m = snapshots_marked(s, &c->id);
    if (m != NULL && m->words.hash == c->hash && c->err != DKV_OK && c->err != DKV_NO_MEMORY) {
        snapshots_log_unread(&c->id, c->err);
        m->suspect = true;
        snapshots_ask(s, c->id.group); /* whatever is under way: unlike a follower, nobody asks again */
    }
    for (uint32_t i = 1; i <= s->groups && !c->busy; i++) { /* round about: new requests starve no group */
        m = &s->marked[(c->id.group + i) % s->groups];
        if (m->unscrubbed) {
            scrub_begin(s, m);
        }
    }
}

static void scrub_queue(struct snapshots *s, uint32_t group)
{
    struct snapshot_marked *m = &s->marked[group];
    s->suspicions[group].is_owed = false;
    m->unscrubbed = m->id.index != 0;
    if (m->unscrubbed && !s->scrub.busy) {
        scrub_begin(s, m);
    }
}

void scrub_ask(struct snapshots *s, uint32_t group)
{
    struct group_snapshot about;
    struct replica *r = group < s->groups && !s->closing ? node_replica(s->node, group) : NULL;
    if (r != NULL && group_is_at_snapshot(replica_group(r), &about)) {
        scrub_queue(s, group);
    } else if (r != NULL) {
        s->suspicions[group].is_owed = true;
    }
}

void scrub_in_place_of_take(struct snapshots *s, uint32_t group)
{
    if (s->suspicions[group].is_owed) {
        scrub_queue(s, group);
    }
}
