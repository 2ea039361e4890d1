/* twin.c - a naive twin of a journal that lets go. */
#include "unit/wal/twin.h"

#include "lib/asserts.h"
#include "wal/segment.h"

/* ---- the list ---------------------------------------------------------------------------------------- */

/* Behind the last entry there is never one. */
static void sum_cut(struct sum_group *g, uint64_t from)
{
    for (uint64_t i = from; i <= g->last; i++) {
        g->terms[i] = 0;
    }
    g->last = from - 1;
}

static void sum_apply(struct sum *s, const struct op *op)
{
    struct sum_group *g = &s->groups[op->kind == OP_NOTE ? 0 : op->group];
    switch (op->kind) {
    case OP_VOTE:
        g->term = op->term;
        g->vote = op->a;
        break;
    case OP_ENTRY:
        sum_cut(g, op->a);
        g->terms[op->a] = op->term;
        g->last = op->a;
        break;
    case OP_MARK:
        if (op->anew) {
            sum_cut(g, 1);
            g->last = op->a;
            g->released = op->a;
        }
        g->mark = op->a;
        g->mark_term = op->term;
        break;
    case OP_REPLICA:
        if (op->anew) {
            *g = (struct sum_group){0};
        }
        g->replica = op->a;
        break;
    case OP_NOTE:
        s->notes[op->group] = op->a;
        break;
    case OP_RELEASE:
        g->released = op->a > g->released ? op->a : g->released;
        break;
    case OP_COMMIT_SEEN:
        g->commit = op->a > g->commit ? op->a : g->commit;
        break;
    }
}

static struct op op_at(const struct twin *t, size_t i)
{
    struct op op;
    memcpy(&op, t->ops.data + i * sizeof op, sizeof op);
    return op;
}

static size_t op_count(const struct twin *t)
{
    return t->ops.len / sizeof(struct op);
}

static void twin_add(struct twin *t, struct op op)
{
    buf_put(&t->ops, slice_of(&op, sizeof op));
    ck_assert(buf_ok(&t->ops));
    sum_apply(&t->now, &op);
}

/* What the list up to that batch comes to. */
static void twin_sum(const struct twin *t, uint64_t batch, struct sum *out)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < op_count(t); i++) {
        struct op op = op_at(t, i);
        if (op.batch <= batch) {
            sum_apply(out, &op);
        }
    }
}

void twin_forget(struct twin *t, uint64_t batch)
{
    size_t kept = 0;
    for (size_t i = 0; i < op_count(t); i++) {
        struct op op = op_at(t, i);
        if (op.batch <= batch) {
            memcpy(t->ops.data + kept++ * sizeof op, &op, sizeof op);
        }
    }
    buf_truncate(&t->ops, kept * sizeof(struct op));
    twin_sum(t, batch, &t->now);
}

/* ---- the replay -------------------------------------------------------------------------------------- */

/* The data of the entry of that term: of half of the terms it can be packed. */
static size_t twin_data(uint64_t term, uint8_t into[1024])
{
    struct rng rng = {term};
    size_t len = rng_below(&rng, 4) == 0 ? 1000 : rng_below(&rng, 200);
    for (size_t i = 0; i < len; i++) {
        into[i] = (uint8_t)(term % 2 == 0 ? rng_next(&rng) : term + i % 7);
    }
    return len;
}

static dkv_err see(void *ctx, struct op op)
{
    sum_apply(&((struct twin *)ctx)->seen, &op);
    return DKV_OK;
}

static dkv_err see_replica(void *ctx, uint32_t group, uint64_t replica, bool anew)
{
    return see(ctx, (struct op){.kind = OP_REPLICA, .group = group, .a = replica, .anew = anew});
}

static dkv_err see_vote(void *ctx, uint32_t group, uint64_t term, uint64_t vote)
{
    return see(ctx, (struct op){.kind = OP_VOTE, .group = group, .a = vote, .term = term});
}

static dkv_err see_mark(void *ctx, uint32_t group, const struct journal_mark *mark)
{
    return see(
        ctx, (struct op){
                 .kind = OP_MARK, .group = group, .a = mark->index, .term = mark->term, .anew = mark->anew});
}

static dkv_err see_entry(void *ctx, uint32_t group, uint64_t index, const struct entry *e)
{
    struct twin *t = ctx;
    uint8_t data[1024];
    size_t len = twin_data(e->term, data);
    t->broken = t->broken || !slice_eq(e->data, slice_of(data, len));
    return see(ctx, (struct op){.kind = OP_ENTRY, .group = group, .a = index, .term = e->term});
}

static dkv_err see_commit(void *ctx, uint32_t group, uint64_t index)
{
    return see(ctx, (struct op){.kind = OP_COMMIT_SEEN, .group = group, .a = index});
}

static dkv_err see_note(void *ctx, uint32_t key, struct slice value)
{
    uint64_t v = 0;
    memcpy(&v, value.data, sizeof v);
    return see(ctx, (struct op){.kind = OP_NOTE, .group = key, .a = v});
}

const struct journal_replay twin_seeing = {
    .replica = see_replica,
    .vote = see_vote,
    .mark = see_mark,
    .entry = see_entry,
    .commit = see_commit,
    .note = see_note,
};

/* What is wrong with what was seen; NULL: it is what want says. */
static const char *sum_compare(const struct sum_group *want, const struct sum_group *seen)
{
    for (uint64_t i = want->released + 1; i < INDEX_MOST; i++) {
        if (want->terms[i] != seen->terms[i]) {
            return want->terms[i] == 0 ? "an entry too many" : "an entry is missing or another";
        }
    }
    for (uint64_t i = 1; i <= want->released; i++) {
        if (seen->terms[i] != 0 && seen->terms[i] != want->terms[i]) {
            return "a released entry is another";
        }
    }
    if (seen->replica != want->replica) {
        return "replica";
    }
    if (seen->term != want->term || seen->vote != want->vote) {
        return "vote";
    }
    if (seen->mark != want->mark || seen->mark_term != want->mark_term) {
        return "mark";
    }
    return seen->commit < want->commit ? "commit" : NULL;
}

void twin_compare(const struct twin *t, uint64_t batch, uint64_t seed)
{
    struct sum want;
    twin_sum(t, batch, &want);
    for (uint32_t g = 0; g < RIG_GROUPS; g++) {
        const char *wrong = sum_compare(&want.groups[g], &t->seen.groups[g]);
        ck_assert_msg(wrong == NULL, "seed %llu group %u batch %llu: %s", (unsigned long long)seed, g,
                      (unsigned long long)batch, wrong);
    }
    for (uint32_t key = 0; key < NOTE_KEYS; key++) {
        ck_assert_msg(want.notes[key] == t->seen.notes[key], "seed %llu note %u", (unsigned long long)seed,
                      key);
    }
    ck_assert(!t->broken);
}

uint64_t twin_open(struct twin *t, uint64_t seed)
{
    struct journal_replay replay = twin_seeing;
    replay.ctx = t;
    memset(&t->seen, 0, sizeof t->seen);
    buf_reset(&t->rig.why);
    t->rig.starts = 0;
    dkv_err err = journal_open(&t->rig.config, &replay, &t->rig.journal, &t->rig.why);
    buf_put_u8(&t->rig.why, '\0');
    ck_assert_msg(err == DKV_OK, "seed %llu: %s", (unsigned long long)seed, (const char *)t->rig.why.data);
    uint64_t last = journal_durable(t->rig.journal);
    ck_assert_uint_ge(last, t->rig.durable);
    twin_compare(t, last, seed);
    return last;
}

/* ---- putting ----------------------------------------------------------------------------------------- */

static void twin_submit(struct jobs *jobs, struct job *job)
{
    struct twin *t = CONTAINER(jobs, struct twin, jobs);
    ck_assert_ptr_null(t->job);
    t->job = job;
}

static const struct jobs_ops twin_jobs = {.submit = twin_submit};

void twin_work(struct twin *t)
{
    struct job *job = t->job;
    if (job != NULL) {
        t->job = NULL;
        job->work(job);
        job->done(job);
    }
}

void twin_init(struct twin *t, uint64_t seed)
{
    memset(t, 0, sizeof *t);
    t->rng = (struct rng){seed};
    t->jobs.ops = &twin_jobs;
    rig_init(&t->rig, SEGMENT_BYTES_LEAST + 8 * rng_below(&t->rng, 500));
    t->rig.config.jobs = rng_below(&t->rng, 2) == 0 ? NULL : &t->jobs;
    memdisk_disk(t->rig.disk)->page_bytes = seed % 3 * 512;
}

void twin_fini(struct twin *t)
{
    buf_fini(&t->ops);
    rig_fini(&t->rig);
}

void twin_entry(struct twin *t, uint32_t group, uint64_t index)
{
    uint8_t data[1024];
    struct entry e = {.term = ++t->terms, .type = ENTRY_COMMAND};
    if (index < INDEX_MOST) {
        size_t len = twin_data(e.term, data);
        e.data = slice_of(data, len);
        uint64_t batch = journal_put_entries(t->rig.journal, group, index, &e, 1);
        twin_add(t,
                 (struct op){.kind = OP_ENTRY, .group = group, .a = index, .term = e.term, .batch = batch});
    }
}

void twin_carry(struct twin *t, uint32_t group)
{
    const struct sum_group *g = &t->now.groups[group];
    struct entry entries[64];
    uint8_t data[64][1024];
    size_t n = g->last > g->released ? (size_t)(g->last - g->released) : 0;
    bool whole = n > 0 && n <= 64;
    for (size_t i = 0; i < n && whole; i++) {
        uint64_t term = g->terms[g->released + 1 + i];
        whole = term != 0;
        entries[i] = (struct entry){.term = term, .type = ENTRY_COMMAND};
        entries[i].data = slice_of(data[i], twin_data(term, data[i]));
    }
    if (whole) { /* what the list comes to stays the same */
        t->carried += journal_carry_entries(t->rig.journal, group, g->released + 1, entries, n);
    }
}

void twin_vote(struct twin *t, uint32_t group)
{
    struct op op = {.kind = OP_VOTE, .group = group, .a = rng_below(&t->rng, 5), .term = ++t->terms};
    op.batch = journal_put_vote(t->rig.journal, group, op.term, op.a);
    twin_add(t, op);
}

void twin_mark(struct twin *t, uint32_t group, uint64_t index, bool anew)
{
    struct journal_mark mark = {.index = index, .term = ++t->terms, .anew = anew};
    if (index < INDEX_MOST / 2) {
        struct op op = {.kind = OP_MARK, .group = group, .a = index, .term = mark.term, .anew = anew};
        op.batch = journal_put_mark(t->rig.journal, group, &mark);
        twin_add(t, op);
    }
}

void twin_replica(struct twin *t, uint32_t group)
{
    struct op op = {.kind = OP_REPLICA, .group = group, .a = ++t->terms, .anew = true};
    op.batch = journal_put_replica(t->rig.journal, group, op.a);
    twin_add(t, op);
}

void twin_note(struct twin *t, uint32_t key)
{
    struct op op = {.kind = OP_NOTE, .group = key, .a = ++t->terms};
    op.batch = journal_put_note(t->rig.journal, key, slice_of(&op.a, sizeof op.a));
    twin_add(t, op);
}

void twin_release(struct twin *t, uint32_t group)
{
    struct op op = {.kind = OP_RELEASE, .group = group};
    for (size_t i = 0; i < op_count(t); i++) {
        struct op o = op_at(t, i);
        if (o.group == group && o.kind == OP_REPLICA) {
            op.a = 0;
        } else if (o.group == group && o.kind == OP_MARK && o.batch <= journal_durable(t->rig.journal)) {
            op.a = o.a;
        }
    }
    if (op.a > t->now.groups[group].released) {
        op.batch = op_at(t, op_count(t) - 1).batch; /* what rests on it is in that batch or a later one */
        journal_release(t->rig.journal, group, op.a);
        twin_add(t, op);
    }
}

static void twin_put(struct twin *t)
{
    uint32_t group = (uint32_t)rng_below(&t->rng, RIG_GROUPS);
    const struct sum_group *g = &t->now.groups[group];
    uint64_t low = g->released > g->mark ? g->released : g->mark; /* never cut below */
    uint64_t live = g->last > low ? g->last - low : 0;
    switch (rng_below(&t->rng, 20)) {
    case 0:
        twin_vote(t, group);
        break;
    case 1:
        twin_note(t, (uint32_t)rng_below(&t->rng, NOTE_KEYS));
        break;
    case 2:
    case 3:
        if (live > 0) {
            twin_mark(t, group, low + 1 + rng_below(&t->rng, live), false);
        }
        break;
    case 4:
    case 5:
    case 6:
        twin_release(t, group);
        break;
    case 8:
        if (rng_below(&t->rng, 4) == 0) {
            twin_mark(t, group, g->last + rng_below(&t->rng, 9), true);
        }
        break;
    case 9:
        if (rng_below(&t->rng, 6) == 0) {
            twin_replica(t, group);
        }
        break;
    case 10:
        journal_set_commit(t->rig.journal, group, low + rng_below(&t->rng, live + 1));
        break;
    case 7:
    case 11:
        twin_entry(t, group, low + 1 + rng_below(&t->rng, live + 1)); /* over another */
        break;
    case 12:
        twin_carry(t, group);
        break;
    default:
        twin_entry(t, group, g->last + 1);
    }
}

void twin_step(struct twin *t)
{
    switch (rng_below(&t->rng, 8)) {
    case 0:
    case 1:
    case 2:
        twin_put(t);
        break;
    case 3:
    case 4:
        rig_turn(&t->rig);
        break;
    case 5:
        t->rig.now_ms += rng_below(&t->rng, 20);
        rig_turn(&t->rig);
        break;
    case 6:
        twin_work(t);
        break;
    default:
        memdisk_step(t->rig.disk);
    }
}

void twin_look_after_crash(struct twin *t, uint64_t seed)
{
    struct memdisk *disk = t->rig.disk;
    struct journal *journal = t->rig.journal;
    t->rig.disk = memdisk_clone(disk);
    t->rig.config.disk = memdisk_disk(t->rig.disk);
    memdisk_crash(t->rig.disk, rng_next(&t->rng));
    twin_open(t, seed);
    journal_abandon(t->rig.journal);
    memdisk_free(t->rig.disk);
    t->rig.disk = disk;
    t->rig.journal = journal;
    t->rig.config.disk = memdisk_disk(disk);
}

unsigned twin_lowest_segment(const struct twin *t)
{
    for (unsigned i = 1; i < 1000; i++) {
        if (memdisk_get(t->rig.disk, rig_segment(i)).data != NULL) {
            return i;
        }
    }
    return 1000;
}

void twin_end_life(struct twin *t)
{
    t->job = NULL; /* it never ran */
    if (rng_below(&t->rng, 2) == 0) {
        rig_kill(&t->rig, rng_next(&t->rng));
    } else {
        rig_crash(&t->rig, rng_next(&t->rng));
    }
}

void twin_begin_life(struct twin *t, uint64_t last)
{
    twin_forget(t, last);
    for (uint32_t g = 0; g < RIG_GROUPS; g++) {
        const struct sum_group *seen = &t->seen.groups[g];
        twin_add(t, (struct op){.kind = OP_COMMIT_SEEN, .group = g, .a = seen->commit, .batch = last});
        journal_release(t->rig.journal, g, t->now.groups[g].released);
    }
    rig_start(&t->rig);
    ck_assert_int_eq(t->rig.start_err, DKV_OK);
}
