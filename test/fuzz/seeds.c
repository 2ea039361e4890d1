/* seeds.c - writes what the fuzzers begin with: good messages, frames, segments and files, made by our own
 * encoders, and the well-known bad ones.
 *
 * seeds FOLDER puts them into the folders archive, command, native, resp, peer, journal, snapshot, config and
 * http of FOLDER, which exist.
 */
#include "backup/archive.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "fuzz/fuzz.h"
#include "lib/memdisk.h"
#include "lib/ring_of.h"
#include "peer/frame.h"
#include "peer/greeting.h"
#include "shard/drift_wire.h"
#include "proto/command.h"
#include "proto/native.h"
#include "proto/token.h"
#include "proto/txn.h"
#include "repl/members.h"
#include "repl/message.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "topo/ring.h"
#include "wal/journal.h"
#include "wal/segment.h"

#include <stdio.h>
#include <stdlib.h>

static const char *root;
static unsigned serial;

static void store(const char *target, struct slice bytes)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s/seed-%03u", root, target, serial++);
    FILE *file = fopen(path, "wb");
    if (file == NULL || fwrite(bytes.data, 1, bytes.len, file) != bytes.len || fclose(file) != 0) {
        perror(path);
        exit(EXIT_FAILURE);
    }
}

/* ---- client protocol ---------------------------------------------------------------------------------- */

static void store_native(const void *bytes, size_t len)
{
    struct buf b = {0};
    buf_put_u16(&b, 0); /* splits, bound */
    buf_put(&b, slice_of(bytes, len));
    store("native", buf_slice(&b));
    buf_fini(&b);
}

static const struct request requests[] = {
    {.op = OP_HELLO},
    {.op = OP_GET, .key = {(const uint8_t *)"key", 3}, .consistency = READ_STALE, .timeout_ms = 1500},
    {.op = OP_PUT,
     .key = {(const uint8_t *)"\0\n\xff", 3},
     .value = {(const uint8_t *)"value", 5},
     .id = {.client = "0123456789abcde", .sequence = 7, .lowest_unanswered = 5},
     .until = 99999},
    {.op = OP_DELETE, .key = {(const uint8_t *)"{tag}key", 8}, .forwarded = true},
    {.op = OP_SCAN,
     .key = {(const uint8_t *)"pre", 3},
     .from = {(const uint8_t *)"prefix", 6},
     .limit = 1000,
     .limit_bytes = 4096,
     .shard = 4096,
     .keys_only = true},
    {.op = OP_STATUS},
    {.op = OP_MEMBERS},
    {.op = OP_RING},
    {.op = OP_HEALTH},
    {.op = OP_METRICS},
    {.op = OP_READ_INDEX, .shard = 3},
    {.op = OP_SNAPSHOT, .shard = 2},
    {.op = OP_TRANSFER, .shard = 2, .key = {(const uint8_t *)"n2", 2}},
    {.op = OP_BALANCE, .forwarded = true},
    {.op = OP_REPLACE, .key = {(const uint8_t *)"n3", 2}},
    {.op = OP_PUT,
     .key = {(const uint8_t *)"{a}k", 4},
     .condition = CONDITION_ID,
     .condition_number = 12,
     .ttl_ms = 30000,
     .want_previous = true,
     .fence = {(const uint8_t *)"{a}lock", 7},
     .number = 9,
     .id = {.client = "0123456789abcde", .sequence = 8, .not_after = 99999},
     .forwarded = true},
    {.op = OP_PUT, .key = {(const uint8_t *)"k", 1}, .condition = CONDITION_ABSENT, .ttl_ms = TTL_KEEP},
    {.op = OP_DELETE, .key = {(const uint8_t *)"k", 1}, .condition = CONDITION_VERSION},
    {.op = OP_GET,
     .key = {(const uint8_t *)"k", 1},
     .consistency = READ_SESSION,
     .token = {(const uint8_t *)"token", 5},
     .want_token = true},
    {.op = OP_SCAN,
     .to = {(const uint8_t *)"z", 1},
     .reverse = true,
     .consistency = READ_STALE,
     .max_stale_ms = 200},
    {.op = OP_INCR, .key = {(const uint8_t *)"k", 1}, .delta = INT64_MIN},
    {.op = OP_TOUCH, .key = {(const uint8_t *)"k", 1}, .ttl_ms = 1},
    {.op = OP_DELETE_PREFIX, .key = {(const uint8_t *)"p", 1}, .shard = 3},
    {.op = OP_TXN, .value = {(const uint8_t *)"body", 4}},
    {.op = OP_MGET, .value = {(const uint8_t *)"body", 4}},
    {.op = OP_MPUT, .value = {(const uint8_t *)"body", 4}},
    {.op = OP_WATCH, .by_prefix = true, .token = {(const uint8_t *)"cursor", 6}, .limit = 10},
    {.op = OP_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000, .number = 9},
    {.op = OP_UNLOCK, .key = {(const uint8_t *)"l", 1}, .number = 9},
    {.op = OP_READ_SNAPSHOT,
     .shard = 1,
     .key = {(const uint8_t *)"n1", 2},
     .file = 5,
     .at_least = 6,
     .offset = 7},
};

static const struct reply replies[] = {
    {.err = DKV_OK},
    {.value = {(const uint8_t *)"value", 5},
     .id = 12,
     .version = 3,
     .shard = 4,
     .index = 1ull << 40,
     .epoch = 1,
     .node = {(const uint8_t *)"n1", 2},
     .leader = {(const uint8_t *)"n2", 2},
     .consistency = READ_STALE,
     .forwarded = true},
    {.err = DKV_UNAVAILABLE, .detail = {(const uint8_t *)"no leader", 9}, .shard = 4},
    {.ttl_ms = 5, .count = 500, .more = true, .repeated = true, .log_time = 9},
    {.consistency = READ_SESSION, .has_bound = true, .token = {(const uint8_t *)"token", 5}},
};

static void seed_native_words(void)
{
    static const struct {
        const char *bytes;
        size_t len;
    } cases[] = {
        {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", 27},
        {"*1\r\n$4\r\nPING\r\n", 14},
        {"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11},
        {"\x94\x00\x01\xa3zap\x80", 8},
        {"\x94\x00\x01\xa3get\x81\xa3key\xc4\x00", 14},
        {"\x94\x00\x01\xa3get\x82\xa3key\xa1k\xa3key\xa1k", 20},
        {"\xdd\xff\xff\xff\xff", 5},
        {"\x94\x00\x01\xdb\xff\xff\xff\xff", 8},
        {"\x94\x00\x01\xa3put\xdf\x10\x00\x00\x00", 12},
        {"\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x01", 18},
        {"\xc1", 1},
        {"\xd6\xff\x00\x00\x00\x00", 6},
        {"\xcb\x7f\xf8\x00\x00\x00\x00\x00\x00", 9},
        {"\x94\x00\xd3\xff\xff\xff\xff\xff\xff\xff\xff\xa3get\x80", 16},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        store_native(cases[i].bytes, cases[i].len);
    }
}

static void seed_native(void)
{
    struct buf all = {0};
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        struct buf b = {0};
        native_put_request(&b, (uint32_t)i << 10, &requests[i]);
        store_native(b.data, b.len);
        buf_put(&all, buf_slice(&b));
        buf_fini(&b);
    }
    for (size_t i = 0; i < sizeof replies / sizeof replies[0]; i++) {
        struct buf b = {0};
        native_put_reply(&b, (uint32_t)i, &replies[i]);
        store_native(b.data, b.len);
        buf_fini(&b);
    }
    store_native(all.data, all.len);
    buf_fini(&all);
    seed_native_words();
}

/* ---- commands and bodies ------------------------------------------------------------------------------ */

/* After the byte that says what it is. */
static void store_command(uint8_t what, struct buf *body)
{
    struct buf b = {0};
    buf_put_u8(&b, what);
    buf_put(&b, buf_slice(body));
    store("command", buf_slice(&b));
    buf_fini(&b);
    buf_reset(body);
}

static void put_body(struct buf *out)
{
    struct slice key = slice_str("{a}k");
    txn_put_counts(out, &(struct txn_counts){.compares = 3, .then_ops = 3, .else_ops = 1});
    txn_put_compare(out, &(struct txn_compare){.key = key, .condition = CONDITION_ABSENT});
    txn_put_compare(out, &(struct txn_compare){.key = key, .condition = CONDITION_ID, .number = 12});
    txn_put_compare(out, &(struct txn_compare){.key = key, .by_value = true, .value = slice_str("v")});
    txn_put_op(out, &(struct txn_op){.kind = TXN_PUT, .key = key, .value = slice_str("v"), .ttl_ms = 5});
    txn_put_op(out, &(struct txn_op){.kind = TXN_DELETE, .key = key});
    txn_put_op(out, &(struct txn_op){.kind = TXN_INCR, .key = key, .delta = -1});
    txn_put_op(out, &(struct txn_op){.kind = TXN_GET, .key = key});
}

/* One command of each operation, with all that it may have. */
static void seed_commands(struct buf *body)
{
    struct buf txn = {0};
    put_body(&txn);
    struct slice key = slice_str("{a}k");
    const struct command all[] = {
        {.version = 1, .op = COMMAND_PUT, .id = requests[2].id, .key = key, .value = slice_str("v")},
        {.version = 2,
         .op = COMMAND_PUT,
         .id = requests[2].id,
         .key = key,
         .value = slice_str("v"),
         .condition = CONDITION_ID,
         .condition_number = 12,
         .ttl_ms = 30000,
         .want_previous = true,
         .fence = slice_str("{a}l"),
         .number = 9,
         .token = slice_str("token")},
        {.version = 2, .op = COMMAND_DELETE, .key = key, .condition = CONDITION_PRESENT},
        {.version = 2, .op = COMMAND_INCR, .key = key, .delta = -1},
        {.version = 2, .op = COMMAND_TOUCH, .key = key, .ttl_ms = 5},
        {.version = 2, .op = COMMAND_DELETE_PREFIX, .key = key},
        {.version = 2, .op = COMMAND_TXN, .value = buf_slice(&txn)},
        {.version = 2, .op = COMMAND_EXPIRE, .log_time = 5},
        {.version = 2, .op = COMMAND_LOCK, .key = key, .ttl_ms = 5, .number = 9},
        {.version = 2, .op = COMMAND_UNLOCK, .key = key, .number = 9},
        {.version = 2, .op = COMMAND_HASH},
        {.version = 2, .op = COMMAND_VERDICT, .value = slice_str("v")},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        command_encode(&all[i], body);
        store_command(0, body);
    }
    buf_fini(&txn);
}

static void seed_command(void)
{
    struct buf body = {0};
    seed_commands(&body);
    put_body(&body);
    store_command(1, &body);
    txn_put_counts(&body, &(struct txn_counts){.then_ops = 1});
    txn_put_op(&body, &(struct txn_op){.kind = TXN_GET, .key = slice_str("k")});
    store_command(1, &body);
    txn_put_results(&body, true, 2);
    txn_put_result(&body, &(struct txn_result){.id = 12, .version = 3, .value = slice_str("v")});
    txn_put_result(&body, &(struct txn_result){.err = DKV_NOT_FOUND});
    store_command(2, &body);
    buf_fini(&body);
}

/* ---- peer port ---------------------------------------------------------------------------------------- */

static const struct peer_identity somebody = {
    .cluster = 0xC0FFEE,
    .node = 1,
    .name = "n1",
    .incarnation = "incarnation 123",
    .boot = 5,
    .epoch = 1,
    .life = 1,
    .feature_level = 2,
    .voting = true,
    .client = "127.0.0.1:5000",
};

static void store_frame(enum frame_kind kind, struct buf *body)
{
    struct buf b = {0};
    buf_put_u16(&b, 0); /* checksums, splits */
    frame_encode(&(struct frame){.kind = kind, .id = 9, .body = buf_slice(body)}, &b);
    store("peer", buf_slice(&b));
    buf_fini(&b);
    buf_reset(body);
}

static void put_map(struct buf *out)
{
    struct map_plan plan = {
        .initial_cluster = "n1=127.0.0.1:7000,n2=[::1]:7001,n3=host:7002",
        .token = "seed",
        .shards = 2,
        .replicas = 3,
        .vnodes = 16,
    };
    struct map *map = NULL;
    struct buf why = {0};
    ensure(map_bootstrap(&plan, &map, &why) == DKV_OK);
    map_encode(map, out);
    map_free(map);
    buf_fini(&why);
}

static void seed_greetings(struct buf *body)
{
    greeting_encode(&(struct hello){.to = 2, .who = somebody}, body);
    store_frame(FRAME_HELLO, body);
    welcome_encode(&(struct welcome){.who = somebody, .knew = true}, body);
    store_frame(FRAME_WELCOME, body);
    refuse_encode(&(struct refuse){.who = somebody, .err = DKV_REFUSED, .detail = slice_str("not you")},
                  body);
    store_frame(FRAME_REFUSE, body);
}

static void seed_append(struct buf *body)
{
    struct buf data[4] = {{0}};
    struct buf map = {0};
    put_map(&map);
    struct members members = {.n = 3, .at = {{1, MEMBER_VOTER}, {2, MEMBER_STANDBY}, {3, MEMBER_SPARE}}};
    command_encode(&(struct command){.version = 1,
                                     .op = COMMAND_PUT,
                                     .log_time = 4,
                                     .id = requests[2].id,
                                     .key = slice_str("key"),
                                     .value = slice_str("value")},
                   &data[0]);
    command_encode(&(struct command){.version = 1, .op = COMMAND_DELETE, .key = slice_str("key")}, &data[1]);
    command_encode(&(struct command){.version = 1, .op = COMMAND_MAP, .value = buf_slice(&map)}, &data[2]);
    members_encode(&members, &data[3]);
    struct entry entries[5] = {{.term = 3, .type = ENTRY_BARRIER}};
    for (size_t i = 0; i < 4; i++) {
        enum entry_type type = i == 3 ? ENTRY_CHANGE : ENTRY_COMMAND;
        entries[i + 1] = (struct entry){.term = 3 + i, .type = type, .data = buf_slice(&data[i])};
    }
    struct message m = {.kind = MESSAGE_APPEND, .group = 1, .from = 2, .to = 3, .term = 9};
    m.append.prev_index = 5;
    m.append.prev_term = 2;
    m.append.commit = 5;
    m.append.entries = entries;
    for (m.append.n = 0; m.append.n <= 5; m.append.n++) {
        message_encode(&m, body);
        store_frame(FRAME_RAFT, body);
    }
    for (size_t i = 0; i < 4; i++) {
        buf_fini(&data[i]);
    }
    buf_fini(&map);
}

static void seed_messages(struct buf *body)
{
    for (int kind = MESSAGE_APPEND_RESULT; kind <= MESSAGE_TIMEOUT_NOW; kind++) {
        struct message m = {.kind = (enum message_kind)kind, .group = 1, .from = 2, .to = 3, .term = 9};
        if (m.kind == MESSAGE_VOTE) {
            m.vote.candidate = 2;
        }
        message_encode(&m, body);
        store_frame(FRAME_RAFT, body);
    }
}

static void seed_peer(void)
{
    struct buf body = {0};
    struct buf map = {0};
    seed_greetings(&body);
    seed_append(&body);
    seed_messages(&body);
    drift_report_encode(&(struct drift_report){.group = 1, .replica = 2, .index = 9, .hash = 7}, &body);
    store_frame(FRAME_HASH, &body);
    drift_plea_encode(&(struct drift_plea){.group = 1, .replica = 2, .least = 9}, &body);
    store_frame(FRAME_REBUILD, &body);
    for (size_t i = 0; i < 36; i++) {
        buf_put_u8(&body, (uint8_t)i);
    }
    store_frame(FRAME_READ_ROUND, &body);
    store_frame(FRAME_READ_ANSWER, &body);
    native_put_forward(&body, &requests[2]);
    store_frame(FRAME_REQUEST, &body);
    put_map(&map);
    put_map(&body);
    store_frame(FRAME_MAP, &body);
    native_put_answer(&body, &(struct reply){.value = buf_slice(&map)});
    store_frame(FRAME_REPLY, &body);
    buf_fini(&body);
    buf_fini(&map);
}

/* ---- journal ------------------------------------------------------------------------------------------ */

static void on_end(void *ctx, dkv_err err)
{
    (void)ctx;
    ensure(err == DKV_OK);
}

static struct journal *open_journal(struct memdisk *disk)
{
    struct journal_config config = {
        .disk = memdisk_disk(disk),
        .cluster = 0xC0FFEE,
        .node = 7,
        .incarnation = "an incarnation",
        .segment_bytes = SEGMENT_BYTES_LEAST,
        .on_failure = on_end,
    };
    struct journal_replay replay = {0}; /* nothing to replay */
    struct journal *j = NULL;
    struct buf why = {0};
    ensure(journal_open(&config, &replay, &j, &why) == DKV_OK);
    buf_fini(&why);
    return j;
}

static void drain(struct memdisk *disk)
{
    while (memdisk_step(disk)) {
    }
}

/* One turn with a record of each kind. */
static void turn(struct memdisk *disk, struct journal *j, uint64_t index, size_t len)
{
    uint8_t data[2048] = {'d', 'a', 't', 'a'};
    struct entry entries[2] = {
        {.term = 2, .type = ENTRY_COMMAND, .data = slice_of(data, len)},
        {.term = 2, .type = ENTRY_BARRIER},
    };
    journal_put_vote(j, 1, index, 2);
    journal_put_entries(j, 1, index, entries, 2);
    journal_put_note(j, 3, slice_str("a note"));
    journal_put_mark(j, 1, &(struct journal_mark){.index = index, .term = 2, .anew = index % 3 == 0});
    if (index % 5 == 0) {
        journal_put_replica(j, 1, index);
    }
    journal_set_commit(j, 1, index);
    journal_turn(j, index, 0);
    drain(disk);
    journal_release(j, 1, index); /* so that segments are let go */
}

/* As the target's raw form draws it. */
static void store_segments(struct memdisk *disk, unsigned options)
{
    struct buf b = {0};
    char name[SEGMENT_NAME_BYTES];
    for (uint64_t i = 1; i <= 64; i++) {
        segment_name(i, name);
        struct slice image = memdisk_get(disk, name);
        if (image.data == NULL) {
            continue; /* let go, or not yet made */
        }
        if (b.len == 0) {
            buf_put_u8(&b, (uint8_t)(options | (options == 1 ? (i - 1) << 2 : 0)));
        }
        size_t used = segment_used(image);
        buf_put_u16(&b, (uint16_t)used);
        buf_put_u16(&b, (uint16_t)(image.len / 8));
        buf_put(&b, slice_of(image.data, used));
    }
    store("journal", buf_slice(&b));
    buf_fini(&b);
}

/* A journal of that many turns, as it is on disk afterwards and after a crash in the midst of the next one.
 */
static void seed_segments(uint64_t turns, size_t len)
{
    struct memdisk *disk = memdisk_new();
    ensure(disk != NULL);
    struct journal *j = open_journal(disk);
    journal_start(j, on_end);
    drain(disk);
    for (uint64_t i = 1; i <= turns; i++) {
        turn(disk, j, i, len);
    }
    store_segments(disk, 1);
    for (uint64_t seed = 0; seed < 3; seed++) {
        struct memdisk *copy = memdisk_clone(disk);
        ensure(copy != NULL);
        memdisk_crash(copy, seed);
        store_segments(copy, 3);
        memdisk_free(copy);
    }
    journal_close(j, on_end, NULL);
    drain(disk);
    store_segments(disk, 1);
    memdisk_free(disk);
}

static void seed_journal(void)
{
    /* Built: a batch with a vote, a seal, another batch with a commit mark, a flipped bit. */
    static const char built[] = "\0\0\0\3\2\0\0\0\1\0\0\0\5\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"
                                "\1\0\0\2\5\0\0\0\1\0\0\0\1\0\0\0\0\0\0\0\4\7\3";
    for (size_t len = 10; len < sizeof built; len += 7) {
        store("journal", slice_of(built, len));
    }
    seed_segments(0, 0);
    seed_segments(1, 0);
    seed_segments(2, 8);
    seed_segments(6, 300);
    seed_segments(5, 1500);
    seed_segments(40, 500);
    /* A long batch of votes, packed; a floor; the first segments gone; what should be packed and is not. */
    struct buf b = {0};
    buf_put(&b, slice_of("\0\11\0\40", 4));
    for (unsigned i = 0; i < 32; i++) {
        buf_put(&b, slice_of("\2\0\0\0\1\0\0\0", 8));
    }
    buf_put(&b, slice_of("\1\13\1\14\2\0\0\2\10\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\12\0\1\10\0\0\0\4\0\0\0", 35));
    store("journal", buf_slice(&b));
    buf_fini(&b);
}

/* ---- snapshots ---------------------------------------------------------------------------------------- */

static void store_snapshot(struct snapshot_writer *w)
{
    struct buf b = {0};
    ensure(w != NULL);
    buf_put_u16(&b, 0); /* checksums, pieces */
    for (bool done = false; !done;) {
        ensure(snapshot_write(w, &b, &done) == DKV_OK);
    }
    store("snapshot", buf_slice(&b));
    buf_fini(&b);
    snapshot_writer_free(w);
}

/* Of a shard with so many keys, of values that compress and values that do not. */
static void seed_shard_snapshot(const struct ring *ring, const struct snapshot_head *head, uint64_t keys)
{
    struct state *s = state_new(1, ring);
    ensure(s != NULL);
    for (uint64_t i = 1; i <= keys; i++) {
        char key[16];
        int len = snprintf(key, sizeof key, "k%02u", (unsigned)i);
        const char *value = i % 2 == 0 ? "value" : "again and again and again and again and again";
        struct command c = {.op = COMMAND_PUT, .key = slice_of(key, (size_t)len), .value = slice_str(value)};
        struct state_result out;
        state_apply(s, i, &c, &out);
    }
    struct state_view *view = state_view_open(s);
    ensure(view != NULL);
    store_snapshot(snapshot_writer_new(head, view, (struct slice){0}));
    while (!state_view_close(view)) {
    }
    state_free(s);
}

static void seed_apply(struct state *s, uint64_t index, struct command c)
{
    struct state_result out;
    c.version = 2;
    c.log_time = index;
    state_apply(s, index, &c, &out);
    ensure(out.err == (c.queue ? DKV_CONDITION : DKV_OK));
}

/* Of a shard with something in every table. */
static void seed_tables_snapshot(const struct ring *ring, const struct snapshot_head *head)
{
    struct state *s = state_new(1, ring);
    struct token token = {0};
    struct buf encoded = {0};
    ensure(s != NULL);
    token_add(&token, (struct token_place){.shard = 2, .index = 3});
    token_encode(&token, &encoded);
    struct write_id id = {.client = "c", .sequence = 2, .lowest_unanswered = 1, .not_after = 100};
    seed_apply(s, 1, (struct command){.op = COMMAND_PUT, .key = slice_str("k"), .ttl_ms = 9, .id = id});
    seed_apply(s, 2,
               (struct command){.op = COMMAND_INCR, .key = slice_str("n"), .token = buf_slice(&encoded)});
    seed_apply(s, 3, (struct command){.op = COMMAND_LOCK, .key = slice_str("l"), .ttl_ms = 9});
    seed_apply(s, 4, (struct command){.op = COMMAND_LOCK, .key = slice_str("l"), .ttl_ms = 9, .queue = true});
    struct state_view *view = state_view_open(s);
    ensure(view != NULL);
    store_snapshot(snapshot_writer_new(head, view, (struct slice){0}));
    while (!state_view_close(view)) {
    }
    token_fini(&token);
    buf_fini(&encoded);
    state_free(s);
}

static void seed_snapshot(void)
{
    struct snapshot_head head = {.cluster = 0xC0FFEE,
                                 .group = 1,
                                 .index = 99,
                                 .term = 3,
                                 .log_time = 7,
                                 .conf_index = 2,
                                 .members = slice_str("members")};
    struct ring *ring = ring_of(1, 1);
    static const uint64_t keys[] = {0, 1, 2, 20};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        seed_shard_snapshot(ring, &head, keys[i]);
    }
    seed_tables_snapshot(ring, &head);
    struct buf encoded = {0};
    put_map(&encoded);
    head.group = META_GROUP;
    store_snapshot(snapshot_writer_new(&head, NULL, buf_slice(&encoded)));
    buf_fini(&encoded);
    ring_free(ring);
}

/* ---- settings ----------------------------------------------------------------------------------------- */

static void seed_config(void)
{
    static const char *const files[] = {
        "",
        "# nothing\n\n",
        "name = n1\nclient = 127.0.0.1:5000\npeer = [::1]:7000\n",
        "initial-cluster = n1=127.0.0.1:7000,n2=host.example:7000\nelection-timeout = 1s\nheartbeat=100ms\n",
        "cluster-token = \" with blanks \"\nmax-value = 64K\nshards = 8\n",
        "log-level = debug\nlog-level = info\n",
        "name = n1\r\n",
        "\xEF\xBB\xBFname = n1\n",
        "name = n1",
        "= n1\n",
        "name\n",
        "name = \x01\n",
        "name = \xc0\xaf\n",
        "max-key = 1e3\nmax-key = -1\nmax-key = 18446744073709551616\n",
        "hex = 00ff0a\nbase64 = AAECAw==\n",
        "client = [fe80::1%eth0]:5000\nclient = host:65536\nclient = :0\n",
    };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        store("config", slice_str(files[i]));
    }
}

/* ---- the protocol of Redis ---------------------------------------------------------------------------- */

static void seed_resp(void)
{
    static const char *const streams[] = {
        "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$0\r\n\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
        "*0\r\n*-1\r\n\r\nPING\r\n",
        "set k \"a \\x41\\n\\\"b\" 'it\\'s'\n",
        "set k \"a\"b\nget 'a\n",
        "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        "*2\r\n$8\r\nu*[a-c]?\r\n$5\r\nuserb\r\n",
        "*2\r\n$6\r\n*a*b\\*\r\n$4\r\naab*\r\n",
        "*2147483648\r\n",
        "*1\r\n$-1\r\n",
        "*1\r\n$999999999999\r\n",
        "*1\r\n$ 3\r\n",
        "*1\r\n:3\r\n",
        "%1\r\n+a\r\n:1\r\n",
        "\x16\x03\x01\x02",
    };
    for (size_t i = 0; i < sizeof streams / sizeof streams[0]; i++) {
        struct buf b = {0};
        buf_put_u16(&b, 0); /* splits, bound */
        buf_put_text(&b, streams[i]);
        store("resp", buf_slice(&b));
        buf_fini(&b);
    }
}

/* ---- backups ------------------------------------------------------------------------------------------- */

static void seed_archive(void)
{
    for (unsigned keys = 0; keys < 4; keys++) {
        struct archive_writer *w = archive_writer_new(0xC0FFEE, 1700000000000, 1 + keys % 3);
        ensure(w != NULL);
        for (unsigned shard = 0; shard <= keys % 3; shard++) {
            archive_begin(w, 5);
            archive_begin(w, 7); /* the first one was lost */
            for (unsigned i = 0; i < keys; i++) {
                const char key[] = {(char)('a' + i), '\0'};
                archive_put(w,
                            &(struct archive_key){slice_str(key), slice_str("value value value"), i * 1000});
            }
            archive_end(w);
        }
        ensure(archive_finish(w) == DKV_OK);
        struct buf b = {0};
        buf_put_u16(&b, 0); /* checksums, pieces */
        buf_put(&b, buf_slice(archive_output(w)));
        store("archive", buf_slice(&b));
        buf_fini(&b);
        archive_writer_free(w);
    }
}

/* ---- HTTP --------------------------------------------------------------------------------------------- */

static void seed_http(void)
{
    static const char *const texts[] = {
        "\0{\"key\":\"mykey\",\"value\":\"hello \\u00e9\\ud83d\\ude00\\n\"}",
        "\0[1.10e-3,{\"a\":[null,true,false]},{\"base64\":\"aGk=\"},\"5\\n\\n\"]",
        "\0{\"base64\":\"aGk=\"}",
        "\0"
        "5\n\n",
        "\1{\"compare\":[{\"key\":\"a\",\"exists\":false},{\"key\":\"b\",\"id\":7},{\"key\":\"c\",\"value\":"
        "\"v\"}],"
        "\"then\":[{\"op\":\"put\",\"key\":\"a\",\"value\":1,\"ttl\":\"30s\"},{\"op\":\"incr\",\"key\":\"n\","
        "\"by\":-2}],"
        "\"else\":[{\"op\":\"get\",\"key\":\"a\"},{\"op\":\"delete\",\"key\":\"b\"}]}",
        "\2/v1/kv/a%2Fb%00/c?ttl=30s&cas=1&raw",
        "\2/v1/scan?prefix=a+b&limit=10&cursor=YQ&reverse&keys_only=false&consistency=stale&max_stale=1s",
        "\3PUT /kv/k\nHost: localhost:8000\nContent-Type: application/json\nOrigin: http://localhost:8000\n"
        "Transfer-Encoding: chunked\nIf-Match: \"1-2\"",
        "\3GET /\nHost: [::1]:8000\nContent-Length: 0",
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        store("http", slice_of(texts[i],
                               1 + strlen(texts[i] + 1))); /* the first byte says what it is, and may be 0 */
    }
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "usage: seeds FOLDER\n");
        return EXIT_FAILURE;
    }
    root = argv[1];
    log_set_level(LOG_ERROR);
    seed_archive();
    seed_command();
    seed_native();
    seed_resp();
    seed_peer();
    seed_journal();
    seed_snapshot();
    seed_config();
    seed_http();
    return EXIT_SUCCESS;
}
