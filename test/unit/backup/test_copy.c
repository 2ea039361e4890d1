/* test_copy.c - a shard gets into an archive from nodes that fail in every way at every moment; what is there
 * in the end is the whole of one of them. */
#include "suites.h"

#include "backup/copy.h"
#include "base/mem.h"
#include "lib/ring_of.h"
#include "store/snapshot.h"

#include <stdio.h>

#define CLUSTER  7u
#define NODES    3u
#define KEYS     300u
#define PIECE    2048u
#define LOG_TIME 5000u /* of the last command in the snapshots; a second later nothing had been written */
#define PATIENCE 5000u

enum fault {
    FAULT_NONE,
    FAULT_DEAD,     /* no answer any more */
    FAULT_GONE,     /* the file is not there any more */
    FAULT_DAMAGED,  /* a wrong byte */
    FAULT_OTHER,    /* a piece of another file */
    FAULT_NO_SPACE, /* no more snapshots */
    FAULTS,
};

/* A node: its snapshot is of index KEYS + its number, which stands in every value. */
struct host {
    struct buf file;
    uint64_t index;
    unsigned not_yet; /* answers to come before there is a snapshot; it gets further with each */
    enum fault fault; /* from now on */
};

struct cluster {
    struct host hosts[NODES];
    uint64_t now_ms;
    unsigned asked; /* requests so far */
    enum fault fault;
    unsigned fault_at; /* the request at which it happens to the node that is asked */
    struct buf piece;
};

static struct ring *ring;

static void host_fill(struct host *h, unsigned number)
{
    struct state *s = state_new(1, ring);
    char key[16];
    char value[160];
    for (unsigned i = 0; i < KEYS; i++) {
        struct state_result result;
        snprintf(key, sizeof key, "k%05u", i);
        snprintf(value, sizeof value, "%u %u %u %u", number, i * 7919, i * 104729, i * 15485863);
        struct command c = {.version = 2, .op = COMMAND_PUT, .log_time = LOG_TIME};
        c.key = slice_str(key);
        c.value = slice_str(value);
        c.ttl_ms = i == 0 ? 60000 : i == 1 ? 500 : 0;
        state_apply(s, i + 1, &c, &result);
        ck_assert_int_eq(result.err, DKV_OK);
    }
    h->index = KEYS + number;
    state_skip(s, h->index);
    struct state_view *view = state_view_open(s);
    const struct snapshot_head head = {
        .cluster = CLUSTER, .group = 1, .index = h->index, .term = 1, .log_time = LOG_TIME};
    struct snapshot_writer *w = snapshot_writer_new(&head, view, (struct slice){0});
    for (bool done = false; !done;) {
        ck_assert_int_eq(snapshot_write(w, &h->file, &done), DKV_OK);
    }
    snapshot_writer_free(w);
    while (!state_view_close(view)) {
    }
    state_free(s);
}

static void cluster_begin(struct cluster *c)
{
    *c = (struct cluster){0};
    for (unsigned i = 0; i < NODES; i++) {
        host_fill(&c->hosts[i], i + 1);
    }
}

static void cluster_end(struct cluster *c)
{
    for (unsigned i = 0; i < NODES; i++) {
        buf_fini(&c->hosts[i].file);
    }
    buf_fini(&c->piece);
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static struct reply host_piece(struct cluster *c, const struct host *h, const struct request *q)
{
    size_t left = h->file.len - q->offset;
    buf_reset(&c->piece);
    buf_put(&c->piece, slice_of(h->file.data + q->offset, left < PIECE ? left : PIECE));
    if (h->fault == FAULT_DAMAGED) {
        c->piece.data[c->piece.len / 2] ^= 1;
    }
    return (struct reply){.id = h->index + (h->fault == FAULT_OTHER && q->file != 0),
                          .index = h->index,
                          .count = h->file.len,
                          .value = buf_slice(&c->piece)};
}

static struct reply host_answer(struct cluster *c, struct host *h, const struct request *q)
{
    if (h->fault == FAULT_DEAD) {
        c->now_ms += PATIENCE; /* the client tried all the time */
        return (struct reply){.err = DKV_UNAVAILABLE};
    }
    if (h->fault == FAULT_GONE && q->file != 0) {
        h->fault = FAULT_NONE;
        return (struct reply){.err = DKV_NOT_FOUND};
    }
    if (h->fault == FAULT_NO_SPACE) {
        return (struct reply){.err = DKV_NO_SPACE, .detail = slice_str("disk full")};
    }
    if (h->not_yet > 0) {
        return (struct reply){.more = true, .count = 1000 - --h->not_yet};
    }
    ck_assert(q->file == 0 || q->file == h->index);
    ck_assert_uint_le(q->at_least, h->index);
    ck_assert_uint_eq(q->at_least, KEYS + 1);
    return host_piece(c, h, q);
}

static struct reply cluster_answer(struct cluster *c, const struct request *q)
{
    c->now_ms += 10;
    if (q->op == OP_READ_INDEX) {
        return (struct reply){.index = KEYS + 1, .log_time = LOG_TIME + 1000};
    }
    ck_assert_int_eq(q->op, OP_READ_SNAPSHOT);
    struct host *h = &c->hosts[q->key.data[1] - '1'];
    if (c->fault != FAULT_NONE && c->asked++ == c->fault_at) {
        h->fault = c->fault;
    }
    return host_answer(c, h, q);
}

/* ---- copies ------------------------------------------------------------------------------------------- */

struct result {
    dkv_err err;
    unsigned losses;
    unsigned asked;
    char why[128];
    uint64_t index;
};

/* All values are of one node, and all are there. */
struct seen {
    unsigned keys;
    char number;
    uint64_t ttls[2];
};

static dkv_err on_key(void *ctx, const struct archive_key *key)
{
    struct seen *s = ctx;
    s->number = s->keys == 0 ? (char)key->value.data[0] : s->number;
    ck_assert_int_eq(key->value.data[0], s->number);
    if (s->keys < 2) {
        s->ttls[s->keys] = key->ttl_ms;
    }
    s->keys++;
    return DKV_OK;
}

static void check_archive(struct archive_writer *w, struct result *r)
{
    struct seen seen = {0};
    ck_assert_int_eq(archive_finish(w), DKV_OK);
    struct slice all = buf_slice(archive_output(w));
    struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
    ck_assert_int_eq(archive_read(first, all), DKV_OK);
    ck_assert(archive_is_whole(first));
    struct archive_reader *second = archive_reader_new(archive_found(first), on_key, &seen);
    ck_assert_int_eq(archive_read(second, all), DKV_OK);
    r->index = archive_found(first)->shards[0].index;
    ck_assert_uint_eq(seen.keys, KEYS);
    ck_assert_uint_eq(r->index, KEYS + (uint64_t)(seen.number - '0'));
    if (r->index == KEYS + 1) {
        ck_assert_uint_eq(seen.ttls[0], 59000); /* a second had passed since the last command */
        ck_assert_uint_eq(seen.ttls[1], 1);     /* due, but still there */
    } else {                                    /* of a later leader, which does not know of that second */
        ck_assert_uint_eq(seen.ttls[0], 60000);
        ck_assert_uint_eq(seen.ttls[1], 500);
    }
    archive_reader_free(first);
    archive_reader_free(second);
}

static struct result copy_all(struct cluster *c)
{
    struct copy_source from = {.cluster = CLUSTER,
                               .shard = 1,
                               .nodes = {slice_str("n1"), slice_str("n2"), slice_str("n3")},
                               .node_count = NODES,
                               .patience_ms = PATIENCE};
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_new(&from, w, c->now_ms);
    struct result r = {.err = DKV_MORE};
    while (r.err == DKV_MORE) {
        struct request q;
        ck_assert_uint_lt(r.asked++, 10000);
        c->now_ms += copy_ask(copy, &q);
        struct reply reply = cluster_answer(c, &q);
        r.err = copy_take(copy, &reply, c->now_ms);
    }
    r.losses = copy_losses(copy);
    snprintf(r.why, sizeof r.why, "%.*s", (int)copy_why(copy).len, (const char *)copy_why(copy).data);
    if (r.err == DKV_OK) {
        check_archive(w, &r);
    }
    copy_free(copy);
    archive_writer_free(w);
    return r;
}

START_TEST(the_first_node_gives_it_when_nothing_goes_wrong)
{
    struct cluster c;
    cluster_begin(&c);
    c.hosts[0].not_yet = 900;
    struct result r = copy_all(&c);
    ck_assert_int_eq(r.err, DKV_OK);
    ck_assert_uint_eq(r.losses, 0);
    ck_assert_uint_eq(r.index, KEYS + 1);
    ck_assert_str_eq(r.why, "");
    cluster_end(&c);
}
END_TEST

START_TEST(another_node_goes_on_from_any_moment_and_nothing_is_mixed)
{
    bool happened = true;
    for (unsigned at = 0; happened; at++) {
        struct cluster c;
        cluster_begin(&c);
        c.fault = (enum fault)_i;
        c.fault_at = at;
        struct result r = copy_all(&c);
        happened = c.asked > at;
        ck_assert_int_eq(r.err, DKV_OK);
        ck_assert_uint_eq(r.losses, happened);
        ck_assert_uint_eq(r.index, KEYS + 1 + r.losses);
        cluster_end(&c);
    }
}
END_TEST

START_TEST(a_node_that_gets_no_further_is_left)
{
    struct cluster c;
    cluster_begin(&c);
    c.hosts[0].not_yet = UINT32_MAX;
    struct copy_source from = {.cluster = CLUSTER, .shard = 1, .node_count = 2};
    from.nodes[0] = slice_str("n1");
    from.nodes[1] = slice_str("n2");
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_new(&from, w, 0);
    struct reply reply = {.index = KEYS};
    struct request q;
    ck_assert_int_eq(copy_take(copy, &reply, 0), DKV_MORE);
    for (uint64_t now = 0; copy_losses(copy) == 0; now += 250) {
        ck_assert_uint_le(now, 30000);
        reply = (struct reply){.more = true, .count = now < 10000 ? now : 10000};
        ck_assert_int_eq(copy_take(copy, &reply, now), DKV_MORE);
        ck_assert(now >= 20000 || copy_losses(copy) == 0); /* not while it does, nor soon after */
    }
    reply = (struct reply){.more = true};
    ck_assert_int_eq(copy_take(copy, &reply, 20250), DKV_MORE); /* the next one has its own time */
    copy_ask(copy, &q);
    ck_assert(slice_eq(q.key, slice_str("n2")));
    copy_free(copy);
    archive_writer_free(w);
    cluster_end(&c);
}
END_TEST

START_TEST(the_leader_is_asked_last_but_before_those_that_failed_before)
{
    static const char *const wanted[] = {"n2", "n1", "n3"};
    struct copy_source from = {.cluster = CLUSTER, .shard = 1, .node_count = 3, .doubtful = 1};
    for (size_t i = 0; i < 3; i++) {
        from.nodes[i] = slice_str((const char *[]){"n1", "n2", "n3"}[i]);
    }
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_new(&from, w, 0);
    struct reply reply = {.index = KEYS, .leader = slice_str("n1")};
    struct request q;
    ck_assert_int_eq(copy_take(copy, &reply, 0), DKV_MORE);
    for (size_t i = 0; i < 3; i++) {
        copy_ask(copy, &q);
        ck_assert(slice_eq(q.key, slice_str(wanted[i])));
        reply = (struct reply){.err = DKV_UNAVAILABLE};
        ck_assert_int_eq(copy_take(copy, &reply, 1), i < 2 ? DKV_MORE : DKV_UNAVAILABLE);
    }
    copy_free(copy);
    archive_writer_free(w);
}
END_TEST

START_TEST(when_no_node_can_give_it_the_last_reason_is_told)
{
    static const struct {
        enum fault fault;
        dkv_err err;
        const char *why;
    } cases[] = {
        {FAULT_DEAD, DKV_UNAVAILABLE, "shard 1 at node n3: unavailable"},
        {FAULT_NO_SPACE, DKV_NO_SPACE, "disk full"},
        {FAULT_DAMAGED, DKV_CORRUPT, "its snapshot is damaged"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct cluster c;
        cluster_begin(&c);
        for (unsigned n = 0; n < NODES; n++) {
            c.hosts[n].fault = cases[i].fault;
        }
        struct result r = copy_all(&c);
        ck_assert_int_eq(r.err, cases[i].err);
        ck_assert_msg(strstr(r.why, cases[i].why) != NULL, "%s", r.why);
        cluster_end(&c);
    }
}
END_TEST

/* From the node n1 alone, which has told that index at the time 0. */
static struct copy *copy_of_one(struct copy_source from, uint64_t index, struct archive_writer *w)
{
    from.nodes[0] = slice_str("n1");
    from.node_count = 1;
    struct copy *copy = copy_new(&from, w, 0);
    ck_assert_int_eq(copy_take(copy, &(struct reply){.index = index}, 0), DKV_MORE);
    return copy;
}

START_TEST(a_whole_snapshot_that_is_not_the_one_asked_for_is_refused)
{
    static const struct {
        uint64_t cluster;
        uint32_t shard;
        uint64_t at_least, said; /* its index is KEYS + 1 */
        dkv_err err;
    } cases[] = {
        {CLUSTER, 1, KEYS + 1, KEYS + 1, DKV_OK},
        {CLUSTER, 1, KEYS + 2, KEYS + 1, DKV_MALFORMED}, /* it lacks what was acknowledged */
        {CLUSTER, 1, KEYS + 2, KEYS + 2, DKV_CORRUPT},
        {CLUSTER, 2, KEYS + 1, KEYS + 1, DKV_CORRUPT},
        {CLUSTER + 1, 1, KEYS + 1, KEYS + 1, DKV_CORRUPT},
    };
    struct host h = {0};
    host_fill(&h, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct copy_source from = {.cluster = cases[i].cluster, .shard = cases[i].shard};
        struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
        struct copy *copy = copy_of_one(from, cases[i].at_least, w);
        struct reply all = {
            .id = 1, .index = cases[i].said, .count = h.file.len, .value = buf_slice(&h.file)};
        dkv_err err = copy_take(copy, &all, 1);
        ck_assert_int_eq(err == DKV_MORE ? copy_take(copy, &all, 2) : err, cases[i].err);
        copy_free(copy);
        archive_writer_free(w);
    }
    buf_fini(&h.file);
}
END_TEST

START_TEST(patience_begins_anew_with_each_piece_but_parts_are_not_begun_for_ever)
{
    struct copy_source from = {.cluster = CLUSTER, .shard = 1, .patience_ms = PATIENCE};
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_of_one(from, KEYS, w);
    struct reply piece = {.id = 1, .index = KEYS, .count = 100, .value = slice_str("x")};
    struct request q;
    dkv_err failure = _i == 0 ? DKV_NOT_FOUND : DKV_UNAVAILABLE;
    dkv_err err = DKV_MORE;
    for (uint64_t now = 0; err == DKV_MORE; now += PATIENCE) {
        ck_assert_uint_lt(copy_losses(copy), 100);
        ck_assert_int_eq(copy_take(copy, &piece, now), DKV_MORE);
        ck_assert_uint_eq(copy_ask(copy, &q), 0);
        err = copy_take(copy, &(struct reply){.err = failure}, now + PATIENCE - 1);
    }
    ck_assert_int_eq(err, failure);
    ck_assert_uint_gt(copy_losses(copy), 3);
    copy_free(copy);
    archive_writer_free(w);
}
END_TEST

START_TEST(the_only_node_is_asked_for_its_new_file_when_the_old_one_went_during_a_pause)
{
    struct copy_source from = {.cluster = CLUSTER, .shard = 1, .patience_ms = PATIENCE};
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_of_one(from, KEYS, w);
    struct reply piece = {.id = 1, .index = KEYS, .count = 100, .value = slice_str("x")};
    struct reply gone = {.err = DKV_NOT_FOUND};
    struct request q;
    ck_assert_int_eq(copy_take(copy, &piece, 0), DKV_MORE);
    ck_assert_int_eq(copy_take(copy, &gone, 10 * PATIENCE), DKV_MORE);
    (void)copy_ask(copy, &q);
    ck_assert(q.file == 0 && q.offset == 0);
    ck_assert_int_eq(copy_take(copy, &gone, 11 * PATIENCE), DKV_NOT_FOUND);
    copy_free(copy);
    archive_writer_free(w);
}
END_TEST

START_TEST(a_piece_that_is_empty_or_does_not_fit_the_file_is_refused)
{
    static const struct {
        const char *bytes;
        uint64_t count;
    } second[] = {{"", 3}, {"xxx", 3}, {"x", 4}};
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_of_one((struct copy_source){.cluster = CLUSTER, .shard = 1}, KEYS, w);
    struct reply piece = {.id = 1, .index = KEYS, .count = 3, .value = slice_str("x")};
    ck_assert_int_eq(copy_take(copy, &piece, 1), DKV_MORE);
    piece.value = slice_str(second[_i].bytes);
    piece.count = second[_i].count;
    ck_assert_int_eq(copy_take(copy, &piece, 2), DKV_MALFORMED);
    copy_free(copy);
    archive_writer_free(w);
}
END_TEST

START_TEST(without_an_index_there_is_no_copy)
{
    struct copy_source from = {.shard = 1, .nodes = {slice_str("n1")}, .node_count = 1};
    struct archive_writer *w = archive_writer_new(CLUSTER, 1, 1);
    struct copy *copy = copy_new(&from, w, 0);
    struct reply reply = {.err = DKV_UNAVAILABLE, .detail = slice_str("no leader")};
    ck_assert_int_eq(copy_take(copy, &reply, 1), DKV_UNAVAILABLE);
    ck_assert(slice_eq(copy_why(copy), slice_str("shard 1: no leader")));
    copy_free(copy);
    archive_writer_free(w);
}
END_TEST

static void setup(void)
{
    ring = ring_of(1, 1);
}

static void teardown(void)
{
    ring_free(ring);
}

Suite *copy_suite(void)
{
    Suite *s = suite_create("copy");
    TCase *t = tcase_create("copy");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, the_first_node_gives_it_when_nothing_goes_wrong);
    tcase_add_loop_test(t, another_node_goes_on_from_any_moment_and_nothing_is_mixed, FAULT_DEAD, FAULTS);
    tcase_add_test(t, a_node_that_gets_no_further_is_left);
    tcase_add_test(t, the_leader_is_asked_last_but_before_those_that_failed_before);
    tcase_add_test(t, when_no_node_can_give_it_the_last_reason_is_told);
    tcase_add_test(t, a_whole_snapshot_that_is_not_the_one_asked_for_is_refused);
    tcase_add_loop_test(t, patience_begins_anew_with_each_piece_but_parts_are_not_begun_for_ever, 0, 2);
    tcase_add_test(t, the_only_node_is_asked_for_its_new_file_when_the_old_one_went_during_a_pause);
    tcase_add_loop_test(t, a_piece_that_is_empty_or_does_not_fit_the_file_is_refused, 0, 3);
    tcase_add_test(t, without_an_index_there_is_no_copy);
    suite_add_tcase(s, t);
    return s;
}
