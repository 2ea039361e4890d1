/* test_route.c - when a route builds its ring, and what it says without memory. test_direct.c uses routes. */
#include "suites.h"

#include "base/mem.h"
#include "client/route.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "proto/txn.h"

#define THERE 7 /* the endpoint of the only node */

static const struct request put = {.op = OP_PUT, .key = {(const uint8_t *)"{a}1", 4}};

/* With memory for so many allocations; -1: for all. */
static dkv_err take(struct route *r, const struct map *map, int allocations)
{
    struct buf body = {0};
    map_encode(map, &body);
    mem_fail_after(allocations);
    dkv_err err = route_take_map(r, buf_slice(&body));
    mem_fail_after(-1);
    buf_fini(&body);
    ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
    return err;
}

START_TEST(while_no_node_has_a_place_home_is_asked)
{
    struct route route = {0};
    struct map *map = map_of_one_node(6, 16);
    ck_assert_int_eq(take(&route, map, -1), DKV_OK);
    ck_assert_uint_eq(route_find(&route, &put, 0), ROUTE_ANY);
    route_fini(&route);
    map_free(map);
}
END_TEST

START_TEST(without_memory_for_the_map_or_the_ring_home_is_asked)
{
    struct route route = {0};
    struct map *map = map_of_one_node(6, 16);
    for (int n = 0; take(&route, map, n) != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        ck_assert_uint_eq(route_epoch(&route), 0);
        ck_assert_uint_eq(route_find(&route, &put, 0), ROUTE_ANY);
    }
    ck_assert_uint_eq(route_epoch(&route), 1);
    route_place(&route, slice_str("n1"), THERE);
    mem_fail_after(0);
    size_t endpoint = route_find(&route, &put, 0);
    mem_fail_after(-1);
    ck_assert_uint_eq(endpoint, ROUTE_ANY);
    ck_assert_uint_eq(route_find(&route, &put, 0), THERE);
    route_fini(&route);
    map_free(map);
}
END_TEST

START_TEST(a_ring_is_built_only_for_another_tag_than_was_answered)
{
    struct route route = {0};
    struct map *map = map_of_one_node(6, 16);
    struct buf body = {0};
    txn_put_counts(&body, &(struct txn_counts){.then_ops = 1});
    txn_put_op(&body, &(struct txn_op){.kind = TXN_GET, .key = put.key});
    const struct request txn = {.op = OP_TXN, .value = buf_slice(&body)};
    route_note(&route, _i == 0 ? &put : &txn, &(struct reply){.shard = 3});
    buf_fini(&body);
    route_note(&route, &put, &(struct reply){.err = DKV_LIMIT}); /* before it was routed */
    route_note(&route, &(struct request){.op = OP_DELETE_PREFIX}, &(struct reply){.shard = 4});
    ck_assert_int_eq(take(&route, map, -1), DKV_OK);
    route_place(&route, slice_str("n1"), THERE);
    ck_assert_uint_eq(route_find(&route, &(struct request){.op = OP_GET, .key = slice_str("{a}2")}, 0),
                      THERE);
    ck_assert_ptr_null(route.ring);
    ck_assert_uint_eq(route_find(&route, &(struct request){.op = OP_GET, .key = slice_str("{b}1")}, 0),
                      THERE);
    ck_assert_ptr_nonnull(route.ring);
    route_fini(&route);
    map_free(map);
}
END_TEST

START_TEST(a_ring_is_built_anew_only_for_other_points)
{
    struct route route = {0};
    struct map *map = map_of_one_node(6, 16);
    ck_assert_int_eq(take(&route, map, -1), DKV_OK);
    route_place(&route, slice_str("n1"), THERE);
    ck_assert_uint_eq(route_find(&route, &put, 0), THERE);
    const struct ring *first = route.ring;
    ck_assert_ptr_nonnull(first);
    map->epoch++;
    map->vnodes += _i == 1;
    map->shard_count -= _i == 2;
    for (int n = 0; take(&route, map, n) != DKV_OK; n++) {
        ck_assert_ptr_eq(route.ring, first);
    }
    ck_assert_ptr_eq(route.ring, _i == 0 ? first : NULL);
    ck_assert_uint_eq(route_find(&route, &put, 0), THERE);
    ck_assert(ring_is_of(route.ring, map));
    route_fini(&route);
    map_free(map);
}
END_TEST

Suite *route_suite(void)
{
    Suite *s = suite_create("route");
    TCase *t = tcase_create("core");
    tcase_add_test(t, while_no_node_has_a_place_home_is_asked);
    tcase_add_test(t, without_memory_for_the_map_or_the_ring_home_is_asked);
    tcase_add_loop_test(t, a_ring_is_built_only_for_another_tag_than_was_answered, 0, 2);
    tcase_add_loop_test(t, a_ring_is_built_anew_only_for_other_points, 0, 3);
    suite_add_tcase(s, t);
    return s;
}
