/* test_direct.c - a client that knows the map: which node it asks, and what it does when that was wrong. */
#include "rig.h"
#include "suites.h"

#include "lib/asserts.h"
#include "proto/native.h"
#include "topo/map.h"
#include "topo/ring.h"

#include <stdio.h>

#define TOWN_NODES  RIG_ENDPOINTS
#define TOWN_DOORS  (RIG_ENDPOINTS + 3) /* a greeting names two more, where somebody passes all on */
#define TOWN_SHARDS 6
#define PENDING_MAX 64

/* What listens at the endpoints: a cluster of nodes n1 to n3, each at its endpoint. */
struct town {
    struct rig rig;
    struct map *map;
    struct ring *ring;
    uint32_t leader[TOWN_SHARDS + 1]; /* a node; 0: none, then nothing is applied */
    bool down[TOWN_DOORS];            /* refuses connections */
    bool hangs[TOWN_DOORS];           /* accepts, and says nothing more */
    bool cut_off[TOWN_DOORS];         /* reaches no leader, and says so */
    bool full[TOWN_DOORS];            /* refuses what is of a key with DKV_LIMIT */
    bool is_busy;                     /* every leader is */
    struct {
        struct rig_sent sent;
        enum op op;
        uint32_t shard;
    } pending[PENDING_MAX];
    unsigned pending_count;
    unsigned rings; /* requests for the map, */
    unsigned members;
    struct buf ring_body; /* instead of the map, if there is any */
};

static uint32_t town_node(const struct town *t, unsigned conn)
{
    return (uint32_t)t->rig.conns[conn].endpoint + 1;
}

static void town_on_request(struct rig *r, const struct rig_sent *sent, const struct request *req)
{
    struct town *t = r->ctx;
    ck_assert_uint_lt(t->pending_count, PENDING_MAX);
    t->pending[t->pending_count].sent = *sent;
    t->pending[t->pending_count].op = req->op;
    t->pending[t->pending_count++].shard = req->key.len > 0 ? ring_find(t->ring, req->key) : 0;
    t->rings += req->op == OP_RING;
    t->members += req->op == OP_MEMBERS;
}

static struct map *town_map(uint32_t replicas)
{
    const struct map_plan plan = {.initial_cluster = "n1=h:1,n2=h:2,n3=h:3",
                                  .token = "",
                                  .shards = TOWN_SHARDS,
                                  .replicas = replicas,
                                  .vnodes = 16};
    struct map *map = NULL;
    struct buf why = {0};
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    return map;
}

static void town_init(struct town *t, size_t endpoints, uint32_t replicas)
{
    *t = (struct town){.map = town_map(replicas)};
    t->ring = ring_new(t->map);
    for (uint32_t i = 1; i <= TOWN_SHARDS; i++) {
        t->leader[i] = t->map->shards[i].replicas[0].node;
    }
    rig_init_direct(&t->rig, endpoints, true);
    t->rig.ctx = t;
    t->rig.on_request = town_on_request;
    t->rig.knows_once = true;
    t->rig.once = true;
}

static void town_fini(struct town *t)
{
    rig_fini(&t->rig);
    ring_free(t->ring);
    map_free(t->map);
    buf_fini(&t->ring_body);
}

/* ---- what nodes answer -------------------------------------------------------------------------------- */

static void town_put_members(struct buf *body)
{
    char text[32];
    pack_put_map(body, 1);
    pack_put_str(body, "members");
    pack_put_array(body, TOWN_NODES);
    for (unsigned i = 1; i <= TOWN_NODES; i++) {
        pack_put_map(body, 2);
        pack_put_str(body, "name");
        snprintf(text, sizeof text, "n%u", i);
        pack_put_str(body, text);
        pack_put_str(body, "client");
        snprintf(text, sizeof text, "127.0.0.1:%u", 5000 + i);
        pack_put_str(body, text);
    }
}

static void town_answer(struct town *t, unsigned i)
{
    struct buf body = {0};
    struct buf out = {0};
    const struct rig_sent sent = t->pending[i].sent;
    uint32_t shard = t->pending[i].shard;
    uint32_t leader = t->leader[shard];
    struct reply rep = {.epoch = t->map->epoch, .shard = shard, .node = slice_str("n1")};
    if (t->pending[i].op == OP_RING && t->ring_body.len > 0) {
        buf_put(&body, buf_slice(&t->ring_body));
    } else if (t->pending[i].op == OP_RING) {
        map_encode(t->map, &body);
    } else if (t->pending[i].op == OP_MEMBERS) {
        town_put_members(&body);
    } else if (shard != 0 && (leader == 0 || t->cut_off[town_node(t, sent.conn)])) {
        rep.err = DKV_UNAVAILABLE;
    } else if (shard != 0 && t->full[town_node(t, sent.conn)]) {
        rep.err = DKV_LIMIT;
    } else if (shard != 0) {
        rep.leader = slice_str(t->map->nodes[leader - 1].name);
        rep.node = rep.leader;
        rep.busy = t->is_busy;
        rep.err = t->is_busy ? DKV_UNAVAILABLE : DKV_OK;
        rep.forwarded = leader != town_node(t, sent.conn);
    }
    rep.value = buf_slice(&body);
    native_put_reply(&out, sent.id, &rep);
    rig_bytes(&t->rig, sent.conn, buf_slice(&out));
    buf_fini(&out);
    buf_fini(&body);
}

/* Whatever the nodes have to say now. */
static bool town_step(struct town *t)
{
    struct rig *r = &t->rig;
    for (unsigned i = 0; i < r->core.conn_count; i++) {
        enum client_conn_state state = r->core.conns[i].state;
        if (r->conns[i].open && state == CONN_DIALING && t->down[town_node(t, i)]) {
            rig_close(r, i, "connection refused");
            return true;
        }
        if (r->conns[i].open && state == CONN_DIALING) {
            rig_connect(r, i);
            return true;
        }
        if (r->conns[i].open && r->hello_out[i] && !t->hangs[town_node(t, i)]) {
            rig_greet(r, i, RIG_CLUSTER);
            return true;
        }
    }
    for (unsigned i = 0; i < t->pending_count; i++) {
        unsigned conn = t->pending[i].sent.conn;
        if (r->conns[conn].open && t->hangs[town_node(t, conn)]) {
            continue;
        }
        if (r->conns[conn].open) {
            town_answer(t, i);
        }
        t->pending[i] = t->pending[--t->pending_count];
        return true;
    }
    return false;
}

/* Let everybody talk until the clock has to move on. */
static void town_talk(struct town *t)
{
    do {
        rig_tick(&t->rig);
    } while (town_step(t));
}

static void town_on_reply(struct client_call *call)
{
    ck_assert_uint_eq(CONTAINER(call, struct probe, call)->fired, 0);
    probe_on_reply(call);
}

static void town_begin(struct town *t, struct probe *p, const struct request *req)
{
    *p = (struct probe){.call = {.request = *req, .cb = town_on_reply}};
    client_core_call(&t->rig.core, &p->call, t->rig.now_ms);
    town_talk(t);
}

/* For its end, which comes in time. */
static void town_wait(struct town *t, const struct probe *p)
{
    uint64_t end_ms = t->rig.now_ms + RIG_TIMEOUT;
    while (p->fired == 0) {
        t->rig.now_ms = t->rig.wake_ms > t->rig.now_ms ? t->rig.wake_ms : t->rig.now_ms;
        ck_assert_uint_le(t->rig.now_ms, end_ms);
        town_talk(t);
    }
}

/* Returns the node that answered. */
static uint32_t town_ask(struct town *t, const struct request *req, dkv_err err)
{
    struct probe p;
    town_begin(t, &p, req);
    town_wait(t, &p);
    ck_assert_int_eq(p.err, err);
    return p.call.endpoint->port - 5000u;
}

/* A key of a shard. */
static struct slice town_key(const struct town *t, uint32_t shard)
{
    static char keys[TOWN_SHARDS + 1][16];
    char *key = keys[shard];
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(key, sizeof keys[0], "key-%u", i);
        if (ring_find(t->ring, slice_str(key)) == shard) {
            return slice_str(key);
        }
    }
    ck_abort_msg("shard %u has no key", shard);
}

static uint32_t town_put(struct town *t, uint32_t shard)
{
    return town_ask(t, &(struct request){.op = OP_PUT, .key = town_key(t, shard)}, DKV_OK);
}

/* Until it knows the map and has a connection to every node. */
static void town_settle(struct town *t)
{
    for (unsigned round = 0; round < 2 + CLIENT_DETOURS; round++) {
        for (uint32_t shard = 1; shard <= TOWN_SHARDS; shard++) {
            town_put(t, shard);
        }
    }
    ck_assert_uint_eq(t->rings, 1);
    ck_assert_uint_eq(t->members, 1);
}

/* ---- tests -------------------------------------------------------------------------------------------- */

START_TEST(after_some_detours_each_key_is_asked_for_at_its_leader)
{
    struct town t;
    town_init(&t, 1, 3);
    town_settle(&t);
    for (uint32_t shard = 1; shard <= TOWN_SHARDS; shard++) {
        ck_assert_uint_eq(town_put(&t, shard), t.leader[shard]);
        struct slice key = town_key(&t, shard);
        ck_assert_uint_eq(town_ask(&t, &(struct request){.op = OP_GET, .key = key}, DKV_OK), t.leader[shard]);
    }
    ck_assert_uint_eq(t.rig.dials, TOWN_NODES);
    town_fini(&t);
}
END_TEST

START_TEST(who_asks_once_does_not_ask_for_the_map)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    for (uint32_t i = 0; i < CLIENT_DETOURS - 1; i++) {
        town_put(&t, 2);
    }
    town_put(&t, 1); /* the node asked leads it */
    town_put(&t, 1);
    town_talk(&t);
    ck_assert_uint_eq(t.rings, 0);
    ck_assert_uint_eq(t.rig.dials, 1);
    town_fini(&t);
}
END_TEST

START_TEST(who_asks_for_one_key_finds_its_leader_without_a_ring)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    for (uint32_t i = 0; i < 3 * CLIENT_DETOURS; i++) {
        town_put(&t, 2);
    }
    ck_assert_uint_eq(town_put(&t, 2), 2);
    t.leader[2] = 1;
    ck_assert_uint_eq(town_put(&t, 2), 2); /* passed on by the old one */
    ck_assert_uint_eq(town_put(&t, 2), 1);
    ck_assert_ptr_null(t.rig.core.route.ring);
    ck_assert_uint_eq(town_put(&t, 5), 2);
    town_fini(&t);
}
END_TEST

START_TEST(an_answer_tells_of_a_new_leader)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    town_settle(&t);
    t.leader[2] = 3;
    ck_assert_uint_eq(town_put(&t, 2), 2); /* passed on by the old one */
    ck_assert_uint_eq(town_put(&t, 2), 3);
    ck_assert_uint_eq(t.rings, 1);
    town_fini(&t);
}
END_TEST

START_TEST(what_comes_to_nothing_at_the_leader_is_repeated_at_home)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    town_settle(&t);
    ck_assert_uint_eq(t.rig.core.home, 0);
    t.hangs[2] = true;
    uint64_t begun_ms = t.rig.now_ms;
    t.leader[2] = 3; /* as the others have found */
    ck_assert_uint_eq(town_put(&t, 2), 1);
    ck_assert_uint_le(t.rig.now_ms, begun_ms + t.rig.core.patience_ms + BACKOFF_MAX_MS);
    ck_assert_uint_eq(t.rig.core.home, 0);
    ck_assert_uint_eq(town_put(&t, 2), 3);

    t.leader[5] = 0; /* nobody leads for a while: all say so, and nobody is left for it */
    unsigned dials = t.rig.dials;
    town_ask(&t, &(struct request){.op = OP_PUT, .key = town_key(&t, 5), .timeout_ms = 500}, DKV_UNAVAILABLE);
    ck_assert_uint_eq(t.rig.dials, dials + 3); /* the one that hangs, and the two doors that were not tried */
    town_fini(&t);
}
END_TEST

START_TEST(a_watch_goes_to_a_node_that_has_room_and_is_refused_when_none_has)
{
    struct town t;
    struct probe p;
    town_init(&t, TOWN_NODES, 3);
    const struct request watch = {.op = OP_WATCH, .key = town_key(&t, 1)};
    t.full[1] = t.full[2] = true;
    ck_assert_uint_eq(town_ask(&t, &(struct request){.op = OP_PUT, .key = watch.key}, DKV_LIMIT), 1);
    ck_assert_uint_eq(town_ask(&t, &watch, DKV_OK), 3);
    memset(t.full, true, sizeof t.full);
    town_begin(&t, &p, &watch);
    town_wait(&t, &p);
    ck_assert_int_eq(p.err, DKV_LIMIT);
    ck_assert_uint_eq(p.call.attempts, t.rig.core.endpoint_count);
    town_fini(&t);
}
END_TEST

/* A settled town, and a put of so many bytes that waits at the leader of that shard. */
static void town_init_waiting(struct town *t, struct probe *p, uint32_t shard, size_t bytes)
{
    static const uint8_t value[SHORT_BYTES + 1];
    town_init(t, TOWN_NODES, 3);
    town_settle(t);
    t->hangs[t->leader[shard]] = true;
    town_begin(t, p,
               &(struct request){.op = OP_PUT, .key = town_key(t, shard), .value = slice_of(value, bytes)});
}

/* The leader of the last copy says after so long that it is busy. */
static void town_refuse_after(struct town *t, uint64_t ms)
{
    bool *hangs = &t->hangs[town_node(t, t->rig.last.conn)];
    rig_pass(&t->rig, ms);
    t->is_busy = true;
    *hangs = false;
    town_talk(t);
    t->is_busy = false;
    *hangs = true;
}

START_TEST(a_long_write_rests_and_goes_to_a_busy_leader_again_while_there_is_time)
{
    const uint64_t waited_ms = RIG_TIMEOUT / 4;
    const uint32_t shard = 1 + (uint32_t)_i; /* led at home, or elsewhere */
    struct town t;
    struct probe p;
    town_init_waiting(&t, &p, shard, SHORT_BYTES + 1);
    town_refuse_after(&t, waited_ms);
    uint64_t refused_ms = t.rig.now_ms;
    ck_assert(rig_until_request(&t.rig));
    ck_assert_uint_ge(t.rig.now_ms, refused_ms + waited_ms / 2);
    ck_assert_uint_le(t.rig.now_ms, refused_ms + waited_ms + BACKOFF_MIN_MS);
    ck_assert_uint_eq(town_node(&t, t.rig.last.conn), t.leader[shard]);
    ck_assert_uint_eq(t.rig.core.home, 0);

    /* The next rest would end well before the deadline, but less than a wait before it. */
    town_refuse_after(&t, (p.call.deadline_ms - t.rig.now_ms) * 2 / 5);
    town_wait(&t, &p);
    ck_assert_int_eq(p.err, DKV_UNAVAILABLE);
    ck_assert_uint_eq(p.call.attempts, 2);
    town_fini(&t);
}
END_TEST

/* Else it would hear nothing before its deadline. */
START_TEST(a_rest_takes_half_of_the_time_that_is_left_at_most)
{
    const struct client_call call = {
        .request.op = OP_PUT, .attempts = 1, .in_doubt = true, .met_busy = true, .deadline_ms = 5000};
    struct rng rng = {1};
    ck_assert_uint_le(backoff_until(&rng, &call, 5000, 4000), 4500 + BACKOFF_MIN_MS);
}
END_TEST

START_TEST(a_short_write_does_not_rest_for_a_busy_leader)
{
    struct town t;
    struct probe p;
    town_init_waiting(&t, &p, 2, SHORT_BYTES);
    town_refuse_after(&t, RIG_TIMEOUT / 4);
    uint64_t refused_ms = t.rig.now_ms;
    town_wait(&t, &p);
    ck_assert_int_eq(p.err, DKV_OK);
    ck_assert_uint_le(t.rig.now_ms, refused_ms + BACKOFF_MIN_MS);
    town_fini(&t);
}
END_TEST

START_TEST(a_leader_that_was_busy_and_then_hangs_is_left)
{
    struct town t;
    struct probe p;
    town_init_waiting(&t, &p, 2, SHORT_BYTES + 1);
    town_refuse_after(&t, 100);
    t.leader[2] = 3; /* as the others have found */
    ck_assert(rig_until_request(&t.rig));
    uint64_t sent_ms = t.rig.now_ms;
    town_wait(&t, &p);
    ck_assert_uint_le(t.rig.now_ms, sent_ms + t.rig.core.patience_ms + BACKOFF_MAX_MS);
    ck_assert_int_eq(p.err, DKV_OK);
    ck_assert_uint_eq(p.call.attempts, 3);
    town_fini(&t);
}
END_TEST

START_TEST(a_leader_that_cannot_be_reached_is_asked_by_way_of_home)
{
    struct town t;
    town_init(&t, 1, 3);
    t.down[2] = true;
    town_settle(&t);
    unsigned dials = t.rig.dials;
    for (unsigned i = 0; i < 20; i++) {
        ck_assert_uint_eq(town_put(&t, 2), 1);
    }
    ck_assert_uint_eq(t.rig.dials, dials); /* not at every request */
    t.down[2] = false;
    t.rig.now_ms += CLIENT_SHUN_MS;
    town_put(&t, 2);
    ck_assert_uint_eq(town_put(&t, 2), 2);
    town_fini(&t);
}
END_TEST

START_TEST(a_node_that_refused_one_call_takes_others_while_the_next_home_is_silent)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    t.hangs[2] = true;
    t.leader[5] = 0;
    struct probe refused;
    town_begin(&t, &refused, &(struct request){.op = OP_PUT, .key = town_key(&t, 5)});
    ck_assert_uint_eq(t.rig.core.home, 1);

    uint64_t begun_ms = t.rig.now_ms;
    ck_assert_uint_eq(town_put(&t, 1), 1);
    ck_assert_uint_eq(t.rig.now_ms, begun_ms);

    t.hangs[2] = false; /* the refused one has waited for it, and from now on all go there */
    t.leader[5] = 2;
    t.rig.now_ms += BACKOFF_MAX_MS;
    town_talk(&t);
    ck_assert(refused.fired == 1 && refused.err == DKV_OK);
    ck_assert_uint_eq(refused.call.attempts, 2);
    ck_assert_uint_eq(town_put(&t, 1), 2);
    town_fini(&t);
}
END_TEST

START_TEST(a_call_gets_past_a_node_that_refuses_it_and_another_that_is_no_good)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    t.cut_off[1] = true;
    t.cut_off[2] = _i == 0;
    t.down[2] = _i == 1;
    t.hangs[2] = _i == 2;
    ck_assert_uint_eq(town_put(&t, 1), 3);
    town_fini(&t);
}
END_TEST

START_TEST(so_it_does_wherever_home_has_been_before)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    for (unsigned step = 0; step < 20; step++) {
        uint32_t well = 1 + (step + (uint32_t)_i * step * step) % TOWN_NODES;
        for (uint32_t node = 1; node < TOWN_DOORS; node++) {
            t.cut_off[node] = node != well;
        }
        struct probe p;
        town_begin(&t, &p, &(struct request){.op = OP_PUT, .key = town_key(&t, 1)});
        town_wait(&t, &p);
        ck_assert_int_eq(p.err, DKV_OK);
        ck_assert_uint_le(p.call.attempts, TOWN_DOORS); /* its leader, and each as home once */
        t.rig.now_ms += RIG_TIMEOUT;
    }
    town_fini(&t);
}
END_TEST

START_TEST(a_call_that_was_refused_does_not_wait_long_for_a_silent_home)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    t.hangs[2] = true;
    t.leader[5] = 0;
    uint64_t begun_ms = t.rig.now_ms;
    struct probe p;
    town_begin(&t, &p, &(struct request){.op = OP_PUT, .key = town_key(&t, 5)});
    t.leader[5] = 3;
    town_wait(&t, &p);
    ck_assert_int_eq(p.err, DKV_OK);
    ck_assert_uint_lt(t.rig.now_ms, begun_ms + t.rig.core.patience_ms / 2);
    town_fini(&t);
}
END_TEST

START_TEST(silent_endpoints_are_not_waited_for_one_after_the_other)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    t.hangs[1] = true;
    t.hangs[2] = true;
    uint64_t begun_ms = t.rig.now_ms;
    ck_assert_uint_eq(town_put(&t, 3), 3);
    ck_assert_uint_eq(t.rig.now_ms, begun_ms + CLIENT_GRACE_MS);
    town_fini(&t);
}
END_TEST

START_TEST(there_is_a_connection_for_each_of_the_most_endpoints)
{
    struct rig r;
    struct probe p = {.call = {.request = {.op = OP_GET, .key = slice_str("k")}, .cb = town_on_reply}};
    bool dialed[CLIENT_ENDPOINTS_MAX] = {false};
    rig_init_direct(&r, CLIENT_ENDPOINTS_MAX, false);
    client_core_call(&r.core, &p.call, r.now_ms);
    rig_tick(&r);
    rig_pass(&r, CLIENT_GRACE_MS + 1);
    for (size_t i = 0; i < CLIENT_CONNS; i++) {
        dialed[r.conns[i].endpoint] |= r.conns[i].open;
    }
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        ck_assert(dialed[i]);
    }
    rig_fini(&r);
}
END_TEST

START_TEST(when_home_breaks_a_connection_that_stands_is_home)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    town_settle(&t);
    t.down[1] = true;
    t.down[2] = true;
    unsigned dials = t.rig.dials;
    for (unsigned i = 0; i < t.rig.core.conn_count; i++) {
        if (t.rig.conns[i].open && t.down[town_node(&t, i)]) {
            rig_close(&t.rig, i, "killed");
        }
    }
    ck_assert_uint_eq(t.rig.core.home, 2);
    ck_assert_uint_eq(town_ask(&t, &(struct request){.op = OP_SCAN}, DKV_OK), 3);
    ck_assert_uint_eq(t.rig.dials, dials);
    town_fini(&t);
}
END_TEST

START_TEST(a_newer_map_is_asked_for_but_not_all_the_time)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    town_settle(&t);
    for (unsigned round = 2; round < 5; round++) {
        struct map *next = map_replace_node(t.map, 3);
        map_free(t.map);
        t.map = next;
        town_put(&t, 1);
        town_put(&t, 1);
        ck_assert_uint_eq(t.rings, round - 1);
        t.rig.now_ms += CLIENT_MAP_MS;
        town_put(&t, 1);
        town_put(&t, 1);
        ck_assert_uint_eq(t.rings, round);
        ck_assert_uint_eq(route_epoch(&t.rig.core.route), t.map->epoch);
    }
    ck_assert_uint_eq(town_put(&t, 2), 2);
    town_fini(&t);
}
END_TEST

START_TEST(after_a_failover_it_asks_where_the_nodes_are_but_not_for_the_same_map)
{
    struct town t;
    town_init(&t, TOWN_NODES, 3);
    town_settle(&t);
    t.rig.now_ms += CLIENT_MAP_MS;
    for (uint32_t shard = 1; shard <= TOWN_SHARDS; shard++) {
        t.leader[shard] = t.leader[shard] % TOWN_NODES + 1;
        town_put(&t, shard);
    }
    ck_assert_uint_eq(t.members, 2);
    ck_assert_uint_eq(t.rings, 1);
    town_fini(&t);
}
END_TEST

START_TEST(reads_that_any_replica_may_answer_stay_at_home_if_it_has_one)
{
    for (uint32_t replicas = 1; replicas <= 3; replicas += 2) {
        struct town t;
        town_init(&t, TOWN_NODES, replicas);
        town_settle(&t);
        struct request req = {.op = OP_GET, .key = town_key(&t, 2), .consistency = READ_STALE};
        ck_assert_uint_eq(town_ask(&t, &req, DKV_OK), replicas == 1 ? 2 : 1);
        town_fini(&t);
    }
}
END_TEST

START_TEST(a_map_that_makes_no_sense_changes_nothing)
{
    static const char *const bodies[] = {"x", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", "\x02"};
    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        struct town t;
        town_init(&t, TOWN_NODES, 3);
        buf_put_text(&t.ring_body, bodies[i]);
        for (unsigned n = 0; n < 3 * CLIENT_DETOURS; n++) {
            ck_assert_uint_eq(town_put(&t, 2), 1);
        }
        ck_assert_uint_eq(t.rings, 1);
        ck_assert_uint_eq(t.members, 0);
        town_fini(&t);
    }
}
END_TEST

/* Whatever happens to nodes and leaders: every call ends, in its time, and the client comes back to asking
 * the leaders. */
START_TEST(it_finds_back_to_the_leaders_after_anything)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct town t;
        struct probe p;
        struct rng rng = {.state = seed};
        town_init(&t, 1 + rng_below(&rng, TOWN_NODES), 3);
        for (unsigned step = 0; step < 100; step++) {
            uint32_t node =
                2 + (uint32_t)rng_below(&rng, TOWN_NODES - 1); /* the first may be the only one told */
            t.down[node] = rng_below(&rng, 4) == 0;
            t.hangs[node] = rng_below(&rng, 4) == 0;
            t.leader[1 + rng_below(&rng, TOWN_SHARDS)] = 1 + (uint32_t)rng_below(&rng, TOWN_NODES);
            unsigned conn = (unsigned)rng_below(&rng, t.rig.core.conn_count + 1);
            if (rng_below(&rng, 3) == 0 && t.rig.conns[conn].open) {
                rig_close(&t.rig, conn, "reset");
            }
            uint32_t shard = 1 + (uint32_t)rng_below(&rng, TOWN_SHARDS);
            town_begin(&t, &p, &(struct request){.op = OP_PUT, .key = town_key(&t, shard)});
            town_wait(&t, &p);
            ck_assert(p.err == DKV_OK || p.err == DKV_UNKNOWN || p.err == DKV_UNAVAILABLE);
            t.rig.now_ms += rng_below(&rng, 100);
        }
        for (uint32_t node = 1; node <= TOWN_NODES; node++) {
            t.down[node] = false;
            t.hangs[node] = false;
        }
        for (unsigned round = 0; round < 4; round++) {
            t.rig.now_ms += CLIENT_MAP_MS;
            for (uint32_t shard = 1; shard <= TOWN_SHARDS; shard++) {
                town_put(&t, shard);
            }
        }
        for (uint32_t shard = 1; shard <= TOWN_SHARDS; shard++) {
            ck_assert_msg(town_put(&t, shard) == t.leader[shard], "seed %llu: shard %u",
                          (unsigned long long)seed, shard);
        }
        town_fini(&t);
    }
}
END_TEST

Suite *direct_suite(void)
{
    Suite *s = suite_create("direct");
    TCase *t = tcase_create("core");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, after_some_detours_each_key_is_asked_for_at_its_leader);
    tcase_add_test(t, who_asks_once_does_not_ask_for_the_map);
    tcase_add_test(t, who_asks_for_one_key_finds_its_leader_without_a_ring);
    tcase_add_test(t, an_answer_tells_of_a_new_leader);
    tcase_add_test(t, what_comes_to_nothing_at_the_leader_is_repeated_at_home);
    tcase_add_test(t, a_watch_goes_to_a_node_that_has_room_and_is_refused_when_none_has);
    tcase_add_loop_test(t, a_long_write_rests_and_goes_to_a_busy_leader_again_while_there_is_time, 0, 2);
    tcase_add_test(t, a_rest_takes_half_of_the_time_that_is_left_at_most);
    tcase_add_test(t, a_short_write_does_not_rest_for_a_busy_leader);
    tcase_add_test(t, a_leader_that_was_busy_and_then_hangs_is_left);
    tcase_add_test(t, a_leader_that_cannot_be_reached_is_asked_by_way_of_home);
    tcase_add_test(t, a_node_that_refused_one_call_takes_others_while_the_next_home_is_silent);
    tcase_add_loop_test(t, a_call_gets_past_a_node_that_refuses_it_and_another_that_is_no_good, 0, 3);
    tcase_add_loop_test(t, so_it_does_wherever_home_has_been_before, 0, 3);
    tcase_add_test(t, a_call_that_was_refused_does_not_wait_long_for_a_silent_home);
    tcase_add_test(t, silent_endpoints_are_not_waited_for_one_after_the_other);
    tcase_add_test(t, there_is_a_connection_for_each_of_the_most_endpoints);
    tcase_add_test(t, when_home_breaks_a_connection_that_stands_is_home);
    tcase_add_test(t, a_newer_map_is_asked_for_but_not_all_the_time);
    tcase_add_test(t, after_a_failover_it_asks_where_the_nodes_are_but_not_for_the_same_map);
    tcase_add_test(t, reads_that_any_replica_may_answer_stay_at_home_if_it_has_one);
    tcase_add_test(t, a_map_that_makes_no_sense_changes_nothing);
    tcase_add_test(t, it_finds_back_to_the_leaders_after_anything);
    suite_add_tcase(s, t);
    return s;
}
