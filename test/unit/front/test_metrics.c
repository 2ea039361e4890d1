/* test_metrics.c - each sample grows when it should, the text is what Prometheus reads, and INFO counts. */
#include "base/mem.h"
#include "front/door.h"
#include "proto/native.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>

#define NODES  3u
#define CLIENT 4u /* a place in the simulated network where no node is */
#define SHARD  1u
#define FLOOR  100000u

/* A cluster, and a door of a node that does not lead SHARD. */
static struct world *world;
static uint32_t here;
static struct door *door;
static struct stream *client;
static struct buf text; /* the last one asked for, ended by a NUL */

static void on_data(struct stream *s, struct slice bytes)
{
    (void)s;
    (void)bytes;
}

static void on_close(struct stream *s, dkv_err err)
{
    (void)s;
    (void)err;
    client = NULL;
}

static const struct stream_events events = {.on_data = on_data, .on_close = on_close};

static void pass(uint64_t ms)
{
    uint64_t end = world->now_ms + ms;
    while (world->now_ms < end) {
        while (net_sim_deliver(world->net, CLIENT)) {
        }
        door_turn(door);
        world_step(world, world->now_ms + 1);
        door_turn(door);
    }
}

/* drift: states are compared now and then, which goes on by itself. */
static void begin(bool drift)
{
    struct stream *at_door = NULL;
    world = world_new(5, NODES, NODES, 2);
    world->drift_check_ms = drift ? 500 : 0;
    world->floor.bytes = FLOOR;
    for (uint32_t id = 1; id <= NODES; id++) {
        world_start(world, id);
    }
    pass_ms(world, 8000); /* leaders are where they are meant to be */
    uint32_t leader = world_leader(world, SHARD);
    ck_assert_uint_ne(leader, 0);
    here = leader == 1 ? 2 : 1;
    door = door_new(world->hosts[here].router);
    net_sim_pair(world->net, CLIENT, here, &client, &at_door);
    client->events = &events;
    door_accept(door, at_door);
}

static void on_door_gone(void *ctx)
{
    *(bool *)ctx = true;
}

static void teardown(void)
{
    bool gone = false;
    door_close(door, on_door_gone, &gone);
    for (int i = 0; i < 100000 && (!gone || client != NULL); i++) {
        while (net_sim_deliver(world->net, CLIENT)) {
        }
        world_step(world, world->now_ms + 1);
    }
    ck_assert(gone && client == NULL);
    world_free(world);
    buf_fini(&text);
}

/* ---- the text ----------------------------------------------------------------------------------------- */

static dkv_err text_err;

static void on_text(struct router_call *call, const struct reply *reply)
{
    (void)call;
    text_err = reply->err;
    buf_reset(&text);
    buf_put(&text, reply->value);
    buf_put_u8(&text, 0);
}

static const char *fetch(void)
{
    struct router_call call = {.request = {.op = OP_METRICS}, .cb = on_text};
    buf_reset(&text);
    router_submit(world->hosts[here].router, &call);
    while (text.len == 0) {
        world_step(world, world->now_ms + 1);
    }
    ck_assert_int_eq(text_err, DKV_OK);
    return (const char *)text.data;
}

/* Of all samples with that name whose labels contain that, the sum; in thousandths. */
static uint64_t sum(const char *name, const char *labels)
{
    uint64_t total = 0;
    char begin[96];
    snprintf(begin, sizeof begin, "\n%s{", name);
    for (const char *at = fetch(); (at = strstr(at, begin)) != NULL; at++) {
        const char *end = strstr(at, "} ");
        const char *found = strstr(at, labels);
        ck_assert_ptr_nonnull(end);
        if (found != NULL && found < end) {
            total += (uint64_t)(strtod(end + 2, NULL) * 1000 + 0.5);
        }
    }
    return total;
}

/* ---- what is done ------------------------------------------------------------------------------------- */

static void send(const struct request *q)
{
    struct buf message = {0};
    native_put_request(&message, 1, q);
    client->ops->write(client, &message);
    pass(1000);
}

/* A key of SHARD. */
static const char *key(void)
{
    static char k[16];
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(k, sizeof k, "key%u", i);
        if (ring_find(node_ring(world->hosts[here].node), slice_str(k)) == SHARD) {
            break;
        }
    }
    return k;
}

static void do_put(void)
{
    struct request q = put(key(), "value");
    send(&q);
}

/* So that what it takes is told, in thousandths of a second. */
static void do_ten_puts(void)
{
    for (unsigned i = 0; i < 10; i++) {
        do_put();
    }
}

static void do_get_of_nothing(void)
{
    struct request q = get("nothing", READ_LINEARIZABLE);
    send(&q);
}

static void do_stale_get(void)
{
    struct request q = get(key(), READ_STALE);
    q.max_stale_ms = 5000;
    send(&q);
}

static void do_put_twice(void)
{
    struct request q = put(key(), "value");
    q.id = (struct write_id){.client = "0123456789abcde", .sequence = 1, .lowest_unanswered = 1};
    q.until = world_clock(&world->hosts[here]) + 20000;
    send(&q);
    send(&q);
}

static void do_snapshot(void)
{
    struct request q = {.op = OP_SNAPSHOT};
    do_put();
    send(&q);
    pass(3000);
}

static void do_slow_the_network(void)
{
    net_sim_set_rtt(world->net, 1234567);
}

static void do_overload_a_link(void)
{
    static const uint8_t body[VALUE_BYTES_MAX];
    net_sim_narrow(world->net, 3, 100000);
    ck_assert(peers_send(node_peers(world->hosts[here].node), 3,
                         &(struct frame){.kind = FRAME_REPLY, .body = slice_of(body, sizeof body)}, false));
}

/* 0xc1 is no msgpack. */
static void do_say_nonsense(void)
{
    struct buf b = {0};
    buf_put_u8(&b, 0x94);
    buf_put_u8(&b, 0xc1);
    client->ops->write(client, &b);
    pass(1000);
}

static void do_claim_too_much(void)
{
    struct buf b = {0};
    buf_put_u8(&b, 0x94);
    buf_put(&b, slice_of("\xc6\xff\xff\xff\xff", 5)); /* a bin of 4 GiB */
    client->ops->write(client, &b);
    pass(1000);
}

static void do_never_end(void)
{
    struct buf b = {0};
    buf_put_u8(&b, 0x94);
    client->ops->write(client, &b);
    pass(CONN_MESSAGE_MS + 3000);
}

static void do_a_bad_frame(void)
{
    peers_note_bad_frame(node_peers(world->hosts[here].node), here == 1 ? 2 : 1, "test");
}

static void do_nothing(void)
{
    pass(3000);
}

static void do_lead(void)
{
    char name[8];
    snprintf(name, sizeof name, "n%u", here);
    struct request q = handover(SHARD, name);
    send(&q);
    ck_assert_uint_eq(world_leader(world, SHARD), here);
}

static void do_kill_the_leader(void)
{
    world_kill(world, world_leader(world, SHARD), false);
    pass(3000);
}

static void do_kill_all_others(void)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        if (id != here) {
            world_kill(world, id, false);
        }
    }
    pass(3000);
}

static void do_leave_a_follower_behind(void)
{
    do_lead();
    world->hosts[here == 3 ? 2 : 3].pause_until = world->now_ms + 60000;
    do_put();
}

static void do_fill_the_disk(void)
{
    struct memdisk *d = world->hosts[here].disk;
    world_leave_room(d, FLOOR / 2);
    pass(2000);
}

static void do_slow_the_disk(void)
{
    world->hosts[here].write_ms = WORLD_ELECTION_MS * 3 / 4;
    for (int i = 0; i < 8; i++) {
        do_put();
    }
}

#ifdef DKV_DEBUG
static void do_flip_a_bit(void)
{
    do_put();
    ck_assert(node_flip_bit(world->hosts[here].node, slice_str(key())));
    for (int i = 0; i < 2000 && !node_is_in_doubt(world->hosts[here].node, SHARD); i++) {
        pass(1);
    }
}
#endif

static const struct {
    void (*act)(void);
    const char *name;
    const char *labels;
    bool drift;
} cases[] = {
    {do_put, "dkv_requests_total", "proto=\"native\",op=\"put\",code=\"0\"", false},
    {do_put, "dkv_request_duration_seconds_count", "op=\"put\"", false},
    {do_put, "dkv_request_duration_seconds_sum", "op=\"put\"", false},
    {do_put, "dkv_forwarded_total", "", false},
    {do_put, "dkv_memory_bytes", "", false},
    {do_slow_the_network, "dkv_peer_rtt_seconds", "peer=\"n3\"", false},
    {do_overload_a_link, "dkv_peer_backlog_bytes", "peer=\"n3\"", false},
    {do_say_nonsense, "dkv_bad_input_total", "iface=\"native\",kind=\"malformed\"", false},
    {do_claim_too_much, "dkv_bad_input_total", "iface=\"native\",kind=\"too_large\"", false},
    {do_never_end, "dkv_bad_input_total", "iface=\"native\",kind=\"too_slow\"", false},
    {do_a_bad_frame, "dkv_bad_input_total", "iface=\"peer\",kind=\"frame\"", false},
    {do_put, "dkv_wal_write_bytes_total", "", false},
    {do_put, "dkv_wal_fsync_duration_seconds_count", "", false},
    {do_ten_puts, "dkv_wal_fsync_duration_seconds_sum", "", false},
    {do_put, "dkv_raft_commit_index", "shard=\"1\"", false},
    {do_put, "dkv_raft_applied_index", "shard=\"1\"", false},
    {do_put, "dkv_store_keys", "shard=\"1\"", false},
    {do_put, "dkv_store_bytes", "shard=\"1\"", false},
    {do_get_of_nothing, "dkv_requests_total", "op=\"get\",code=\"10\"", false},
    {do_get_of_nothing, "dkv_request_duration_seconds_count", "op=\"get\",consistency=\"linearizable\"",
     false},
    {do_stale_get, "dkv_request_duration_seconds_count", "consistency=\"stale\"", false},
    {do_stale_get, "dkv_read_staleness_seconds_count", "", false},
    {do_put_twice, "dkv_dedup_hits_total", "", false},
    {do_snapshot, "dkv_snapshot_duration_seconds_count", "op=\"take\"", false},
    {do_nothing, "dkv_drift_checks_total", "result=\"equal\"", true},
    {do_lead, "dkv_raft_is_leader", "shard=\"1\"", false},
    {do_lead, "dkv_raft_term", "shard=\"1\"", false},
    {do_lead, "dkv_raft_leader_changes_total", "shard=\"1\"", false},
    {do_kill_the_leader, "dkv_raft_leader_changes_total", "shard=\"1\"", false},
    {do_kill_the_leader, "dkv_failover_duration_seconds_count", "", false},
    {do_kill_the_leader, "dkv_failover_duration_seconds_sum", "", false},
    {do_kill_all_others, "dkv_shards_without_leader", "", false},
    {do_leave_a_follower_behind, "dkv_raft_follower_lag_entries", "peer=\"n", false},
    {do_fill_the_disk, "dkv_disk_full", "", false},
    {do_slow_the_disk, "dkv_disk_slow", "", false},
#ifdef DKV_DEBUG
    {do_flip_a_bit, "dkv_shard_quarantined", "shard=\"1\"", true},
    {do_flip_a_bit, "dkv_drift_checks_total", "result=\"differs\"", true},
#endif
};

START_TEST(a_sample_grows_with_what_it_counts)
{
    begin(cases[_i].drift);
    uint64_t before = sum(cases[_i].name, cases[_i].labels);
    pass(3000);
    if (!cases[_i].drift) { /* not by itself, that is */
        ck_assert_uint_eq(sum(cases[_i].name, cases[_i].labels), before);
    }
    cases[_i].act();
    uint64_t after = sum(cases[_i].name, cases[_i].labels);
    ck_assert_msg(after > before, "%s{%s}: %u thousandths, then %u", cases[_i].name, cases[_i].labels,
                  (unsigned)before, (unsigned)after);
}
END_TEST

static bool is_elected(uint32_t id)
{
    return world->hosts[id].up &&
           replica_status(node_replica(world->hosts[id].node, SHARD))->role == ROLE_LEADER;
}

START_TEST(a_leader_that_cannot_commit_counts_as_none)
{
    begin(false);
    world_kill(world, world_leader(world, SHARD), false);
    while (!is_elected(here)) {
        world_step(world, world->now_ms + 1);
        here = here % NODES + 1;
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        world->hosts[id].pause_until = id == here ? 0 : world->now_ms + 500;
    }
    uint64_t without = sum("dkv_shards_without_leader", "") / 1000;
    for (uint32_t shard = 0; shard <= 2; shard++) {
        without -= node_leader(world->hosts[here].node, shard) == 0;
    }
    ck_assert(is_elected(here));
    ck_assert_uint_ge(without, 1);
}
END_TEST

START_TEST(a_refused_or_failed_request_does_not_count_as_well_done)
{
    struct request q = get("nothing", READ_LINEARIZABLE);
    begin(false);
    send(&q);
    ck_assert_uint_eq(sum("dkv_requests_total", "op=\"get\",code=\"0\""), 0);
    ck_assert_uint_eq(sum("dkv_requests_total", "op=\"get\",code=\"10\""), 1000);
}
END_TEST

START_TEST(a_request_that_was_passed_on_counts_where_it_came_in)
{
    begin(false);
    uint32_t leader = world_leader(world, SHARD);
    do_put();
    ck_assert_uint_eq(sum("dkv_requests_total", "op=\"put\",code=\"0\""), 1000);
    here = leader;
    ck_assert_uint_eq(sum("dkv_requests_total", "op=\"put\""), 0);
}
END_TEST

/* ---- the format --------------------------------------------------------------------------------------- */

static bool is_line(const char *line, const char *pattern)
{
    regex_t r;
    ck_assert_int_eq(regcomp(&r, pattern, REG_EXTENDED | REG_NOSUB), 0);
    bool yes = regexec(&r, line, 0, NULL, 0) == 0;
    regfree(&r);
    return yes;
}

#define LABEL "[a-z]+=\"[^\"\\\\]*\""

static void check_sample(const char *line, const char *family, bool histogram)
{
    size_t len = strlen(family);
    ck_assert_msg(is_line(line, "^dkv_[a-z_]+\\{" LABEL "(," LABEL ")*\\} [0-9]+(\\.[0-9]+)?$"), "%s", line);
    ck_assert_msg(strncmp(line, family, len) == 0, "%s below the TYPE of %s", line, family);
    ck_assert_msg(
        is_line(line + len, histogram ? "^_(bucket\\{.*,le=\"[^\"]+\"|sum\\{[^=]*|count\\{[^=]*)" : "^\\{"),
        "%s", line);
}

/* The series of a line or the family it speaks of: it must not come twice. */
static void check_new(char *const *lines, size_t n)
{
    size_t len = strcspn(lines[n], "}");
    len = lines[n][0] == '#' ? 7 + strcspn(lines[n] + 7, " ") : len;
    for (size_t i = 0; i < n; i++) {
        ck_assert_msg(strncmp(lines[i], lines[n], len + 1) != 0, "twice: %s", lines[n]);
    }
}

START_TEST(the_text_is_what_prometheus_reads)
{
    static char *lines[4096];
    char family[96] = "";
    char type[16] = "";
    size_t n = 0;
    begin(false);
    do_put();
    do_stale_get();
    do_lead();
    fetch();
    ck_assert_int_eq(text.data[text.len - 2], '\n');
    char *rest = NULL;
    for (char *line = strtok_r((char *)text.data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest), n++) {
        ck_assert_uint_lt(n, 4096);
        lines[n] = line;
        check_new(lines, n);
        if (strncmp(line, "# TYPE ", 7) == 0) {
            ck_assert_int_eq(sscanf(line, "# TYPE %95s %15s", family, type), 2);
            ck_assert_msg(is_line(type, "^(counter|gauge|histogram)$"), "%s", line);
        } else if (line[0] == '#') {
            ck_assert_msg(is_line(line, "^# HELP dkv_[a-z_]+ [^\\\\]+\\.$"), "%s", line);
        } else {
            check_sample(line, family, strcmp(type, "histogram") == 0);
        }
    }
    ck_assert_uint_gt(n, 100);
}
END_TEST

START_TEST(buckets_add_up_to_the_count)
{
    begin(false);
    do_put();
    do_put();
    uint64_t below = 0;
    for (const char *at = fetch(); (at = strstr(at, "seconds_bucket{")) != NULL; at++) {
        const char *value = strstr(at, "} ");
        uint64_t count = strtoull(value + 2, NULL, 10);
        const char *le = strstr(at, "le=\"");
        ck_assert_uint_ge(count, below);
        below = count;
        if (strncmp(le, "le=\"+Inf\"", 9) == 0) {
            const char *total = strstr(strstr(at, "seconds_count{"), "} ");
            ck_assert_uint_eq(strtoull(total + 2, NULL, 10), count);
            below = 0;
        }
    }
}
END_TEST

START_TEST(a_text_survives_every_failed_allocation)
{
    begin(false);
    text_err = DKV_NO_MEMORY;
    for (int n = 0; text_err != DKV_OK; n++) {
        struct router_call call = {.request = {.op = OP_METRICS}, .cb = on_text};
        ck_assert_int_lt(n, 100); /* it succeeds in the end */
        router_submit(world->hosts[here].router, &call);
        text.len = 0;
        buf_put_u8(&text, 0); /* so that the test itself allocates nothing */
        mem_fail_after(n);
        router_turn(world->hosts[here].router);
        mem_fail_after(-1);
        ck_assert(text_err == DKV_OK || text_err == DKV_NO_MEMORY);
    }
}
END_TEST

START_TEST(uptime_counts_from_the_last_start)
{
    struct hall hall;
    struct guest guest;
    begin(false);
    world_kill(world, NODES, false); /* not the one that is asked for metrics */
    world_start(world, NODES);
    pass(2500);
    ck_assert_uint_eq(sum("dkv_uptime_seconds", ""), 10000);
    hall_open(&hall, world, NODES);
    guest_call(&guest, &hall);
    ck_assert_ptr_nonnull(strstr(guest_ask(&guest, "INFO server"), "uptime_in_seconds:2 uptime_in_days:0 "));
    guest_fini(&guest);
    hall_close(&hall);
}
END_TEST

START_TEST(info_counts_keys_and_those_that_expire_but_no_locks)
{
    struct world *w = running(1, 4);
    struct asked a;
    struct hall hall;
    struct guest guest;
    ask(w, 1, &(struct request){.op = OP_LOCK, .key = slice_str("l"), .ttl_ms = 60000}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    ck_assert_str_eq(guest_ask(&guest, "SET a 1"), "+OK");
    ck_assert_str_eq(guest_ask(&guest, "SET b 1 EX 100"), "+OK");
    ck_assert_str_eq(guest_ask(&guest, "SET c 1 EX 100"), "+OK");
    ck_assert_ptr_nonnull(strstr(guest_ask(&guest, "INFO keyspace"), "db0:keys=3,expires=2,"));
    ck_assert_str_eq(guest_ask(&guest, "SET c 1"), "+OK");
    ck_assert_ptr_nonnull(strstr(guest_ask(&guest, "INFO keyspace"), "db0:keys=3,expires=1,"));
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
}
END_TEST

Suite *metrics_suite(void)
{
    Suite *s = suite_create("metrics");
    TCase *t = tcase_create("metrics");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_loop_test(t, a_sample_grows_with_what_it_counts, 0, (int)(sizeof cases / sizeof cases[0]));
    tcase_add_test(t, a_refused_or_failed_request_does_not_count_as_well_done);
    tcase_add_test(t, a_leader_that_cannot_commit_counts_as_none);
    tcase_add_test(t, a_request_that_was_passed_on_counts_where_it_came_in);
    tcase_add_test(t, the_text_is_what_prometheus_reads);
    tcase_add_test(t, uptime_counts_from_the_last_start);
    tcase_add_test(t, buckets_add_up_to_the_count);
    tcase_add_test(t, a_text_survives_every_failed_allocation);
    suite_add_tcase(s, t);
    t = tcase_create("info");
    tcase_add_test(t, info_counts_keys_and_those_that_expire_but_no_locks);
    suite_add_tcase(s, t);
    return s;
}
