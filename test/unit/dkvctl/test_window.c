/* test_window.c - the window of import and restore, before a link that carries one request at a time. */
#include "dkvctl/window.h"
#include "suites.h"

#define TIMEOUT_MS 5000u
#define SECOND_US  UINT64_C(1000000)
#define REQUESTS   4096u

static struct window window;

static void setup(void)
{
    window_init(&window, TIMEOUT_MS);
}

struct way {
    uint64_t rate; /* bytes a second */
    uint64_t round_trip_us;
    size_t bytes; /* of a request */
};

struct outcome {
    uint64_t longest_us; /* of one request */
    uint64_t all_us;
};

static uint64_t way_carry_us(const struct way *way)
{
    return way->bytes * SECOND_US / way->rate;
}

/* Each of REQUESTS is sent as soon as the window lets it. */
static struct outcome send_all(const struct way *way)
{
    static struct window_place places[REQUESTS];
    static uint64_t answered_us[REQUESTS];
    struct outcome o = {0};
    uint64_t free_us = 0; /* of the link */
    for (unsigned sent = 0, answered = 0; answered < REQUESTS; answered++) {
        for (; sent < REQUESTS && window_has_room(&window, way->bytes, o.all_us); sent++) {
            window_enter(&window, &places[sent], way->bytes, o.all_us);
            free_us = (free_us > o.all_us ? free_us : o.all_us) + way_carry_us(way);
            answered_us[sent] = free_us + way->round_trip_us;
        }
        ck_assert_uint_gt(sent, answered);
        ck_assert_uint_le(window.flying, WINDOW_BYTES_MAX);
        o.all_us = answered_us[answered];
        uint64_t took_us = o.all_us - places[answered].begun_us;
        o.longest_us = took_us > o.longest_us ? took_us : o.longest_us;
        window_leave(&window, &places[answered], DKV_OK, o.all_us);
    }
    ck_assert_uint_eq(window.flying, 0);
    return o;
}

static const struct way ways[] = {
    {16000, 50000, 1000},                /* 128 kbit/s */
    {250000, 20000, 3000},               /* 2 Mbit/s */
    {250000, 300000, 40000},             /* and far away */
    {1000000, 20000, VALUE_BYTES_MAX},   /* 8 Mbit/s */
    {125000000, 50000, VALUE_BYTES_MAX}, /* 1 Gbit/s to another country */
    {12500000, 300000, 100000},          /* 100 Mbit/s to another continent */
};

/* Each time that it waits for a late request the link stands still for a round trip. */
START_TEST(the_link_is_filled_and_no_request_comes_near_its_timeout)
{
    struct outcome o = send_all(&ways[_i]);
    ck_assert_uint_le(o.longest_us, TIMEOUT_MS * UINT64_C(1000) * 3 / 4);
    ck_assert_uint_le(o.all_us, REQUESTS * way_carry_us(&ways[_i]) * 7 / 6);
}
END_TEST

/* From a hundredth to three quarters of the timeout for each request. */
START_TEST(no_size_of_request_makes_it_overshoot)
{
    struct outcome o = send_all(&(struct way){250000, 0, (size_t)_i * 12500});
    ck_assert_uint_le(o.longest_us, TIMEOUT_MS * UINT64_C(1000) * 3 / 4);
}
END_TEST

START_TEST(slow_disks_do_not_keep_it_small)
{
    send_all(&(struct way){125000000, 2 * SECOND_US, 10000});
    ck_assert_uint_eq(window.size, WINDOW_BYTES_MAX);
}
END_TEST

START_TEST(a_window_shrinks_when_the_link_has_become_narrow)
{
    send_all(&(struct way){125000000, 50000, 100000});
    ck_assert_uint_eq(window.size, WINDOW_BYTES_MAX);
    send_all(&(struct way){250000, 50000, 100000});
    ck_assert_uint_le(window.size, 250000 * TIMEOUT_MS / 1000 / 2);
}
END_TEST

/* Lines that drip from a pipe say nothing of what the link would carry. */
START_TEST(a_window_that_is_not_used_does_not_grow)
{
    for (unsigned i = 0; i < REQUESTS; i++) {
        struct window_place place;
        window_enter(&window, &place, 1000, i);
        window_leave(&window, &place, DKV_OK, i + 1);
    }
    ck_assert_uint_eq(window.size, WINDOW_BYTES_MIN);
}
END_TEST

/* The others would go on taking the link from its connection, however promptly they are answered. */
START_TEST(nothing_is_sent_beside_a_request_that_is_late)
{
    const uint64_t late_us = TIMEOUT_MS * UINT64_C(1000) / 4;
    struct window_place starved;
    window_enter(&window, &starved, 1000, 0);
    ck_assert(window_has_room(&window, 1000, late_us / 2));
    ck_assert(!window_has_room(&window, 1000, late_us));
    window_leave(&window, &starved, DKV_OK, late_us);
    ck_assert(window_has_room(&window, 1000, late_us));
}
END_TEST

/* With --keep-going the keys of a shard that is down are to wait out their timeout together. */
START_TEST(a_shard_that_is_down_is_no_narrow_link)
{
    struct window_place place;
    send_all(&(struct way){125000000, 50000, 100000});
    window_enter(&window, &place, 100000, 0);
    window_leave(&window, &place, DKV_UNAVAILABLE, TIMEOUT_MS * UINT64_C(1000));
    ck_assert_uint_eq(window.size, WINDOW_BYTES_MAX);
}
END_TEST

Suite *window_suite(void)
{
    Suite *s = suite_create("window");
    TCase *t = tcase_create("window");
    tcase_add_checked_fixture(t, setup, NULL);
    tcase_add_loop_test(t, the_link_is_filled_and_no_request_comes_near_its_timeout, 0,
                        sizeof ways / sizeof ways[0]);
    tcase_add_loop_test(t, no_size_of_request_makes_it_overshoot, 1, 76);
    tcase_add_test(t, slow_disks_do_not_keep_it_small);
    tcase_add_test(t, a_window_shrinks_when_the_link_has_become_narrow);
    tcase_add_test(t, a_window_that_is_not_used_does_not_grow);
    tcase_add_test(t, nothing_is_sent_beside_a_request_that_is_late);
    tcase_add_test(t, a_shard_that_is_down_is_no_narrow_link);
    suite_add_tcase(s, t);
    return s;
}
