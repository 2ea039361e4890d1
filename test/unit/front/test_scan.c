/* test_scan.c - pages in both directions, of one shard and of all, against a sorted list. */
#include "base/mem.h"
#include "base/rng.h"
#include "front/many.h"
#include "front/scan.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- a sorted list ------------------------------------------------------------------------------------ */

#define KEYS    240u
#define KEY_MAX 16u

struct twin {
    char keys[KEYS][KEY_MAX]; /* ascending */
    uint32_t n;
};

static int twin_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Random short keys over few letters, so that many share prefixes. */
static void twin_fill(struct twin *t, struct rng *rng)
{
    t->n = 0;
    while (t->n < KEYS) {
        char *key = t->keys[t->n];
        uint64_t len = 1 + rng_below(rng, 5);
        for (uint64_t i = 0; i < len; i++) {
            key[i] = (char)('a' + rng_below(rng, 4));
        }
        key[len] = '\0';
        bool known = false;
        for (uint32_t i = 0; i < t->n; i++) {
            known = known || strcmp(t->keys[i], key) == 0;
        }
        t->n += !known;
    }
    qsort(t->keys, t->n, sizeof t->keys[0], twin_order);
}

static bool twin_has(const struct request *q, struct slice key)
{
    struct slice low = q->reverse ? q->to : q->from;
    struct slice high = q->reverse ? q->from : q->to;
    return slice_has_prefix(key, q->key) && (low.len == 0 || slice_cmp(key, low) >= 0) &&
           (high.len == 0 || slice_cmp(key, high) < 0);
}

/* What a scan of any number of pages is to give; shard 0: of all. */
static void twin_scan(const struct twin *t, const struct ring *ring, const struct request *q, struct buf *out)
{
    for (uint32_t i = 0; i < t->n; i++) {
        const char *key = t->keys[q->reverse ? t->n - 1 - i : i];
        bool of_shard = q->shard == 0 || ring_find(ring, slice_str(key)) == q->shard;
        if (of_shard && twin_has(q, slice_str(key))) {
            buf_printf(out, "%s ", key);
        }
    }
    buf_put_u8(out, 0);
}

/* ---- the store ---------------------------------------------------------------------------------------- */

/* All pages in turn, each from another node; every one but the last has keys and no more than the limit. */
static void scan_all(struct world *w, struct request q, struct buf *out)
{
    struct said s = {0};
    struct buf from = {0};
    for (uint32_t page = 0;; page++) {
        say(w, 1 + page % w->node_count, &q, &s);
        ck_assert_msg(s.err == DKV_OK, "%s", s.text);
        char *next = strstr(s.text, " | ");
        if (next != NULL) {
            *next = '\0';
            ck_assert_uint_gt(strlen(s.text), 0);
        }
        uint32_t n = s.text[0] != '\0';
        for (const char *at = s.text; *at != '\0'; at++) {
            n += *at == ' ';
        }
        ck_assert_uint_le(n, q.limit == 0 ? SCAN_KEYS_MAX : q.limit);
        buf_printf(out, "%s%s", s.text, n > 0 ? " " : "");
        if (s.next.len == 0) {
            break;
        }
        buf_reset(&from);
        buf_put(&from, buf_slice(&s.next));
        q.from = buf_slice(&from);
    }
    buf_put_u8(out, 0);
    buf_fini(&from);
    said_fini(&s);
}

static void fill(struct world *w, const struct twin *t)
{
    struct said s = {0};
    for (uint32_t i = 0; i < t->n; i += 120) {
        struct buf text = {0};
        struct buf body = {0};
        for (uint32_t k = i; k < i + 120 && k < t->n; k++) {
            buf_printf(&text, "%s%s=%s", k == i ? "" : " ", t->keys[k], t->keys[k]);
        }
        mput_body(&body, buf_text(&text));
        struct request q = {.op = OP_MPUT, .value = buf_slice(&body)};
        say(w, 1, &q, &s);
        ck_assert_msg(s.err == DKV_OK && strchr(s.text, '!') == NULL, "%s", s.text);
        buf_fini(&text);
        buf_fini(&body);
    }
    said_fini(&s);
}

/* An empty slice, or a key of the list, or one next to it. */
static struct slice random_bound(const struct twin *t, struct rng *rng, char *out)
{
    const char *key = t->keys[rng_below(rng, t->n)];
    switch (rng_below(rng, 4)) {
    case 0:
        return slice_of(NULL, 0);
    case 1:
        snprintf(out, KEY_MAX + 1, "%s!", key);
        break;
    default:
        snprintf(out, KEY_MAX + 1, "%s", key);
        break;
    }
    return slice_str(out);
}

static void check_scans(struct world *w, const struct twin *t, struct rng *rng, unsigned rounds)
{
    static const char *const prefixes[] = {"", "", "a", "bc", "d", "abcd", "x"};
    const struct ring *ring = node_ring(w->hosts[1].node);
    for (unsigned i = 0; i < rounds; i++) {
        char from[KEY_MAX + 1];
        char to[KEY_MAX + 1];
        struct buf got = {0};
        struct buf want = {0};
        struct request q = {
            .op = OP_SCAN,
            .key = slice_str(prefixes[rng_below(rng, 7)]),
            .reverse = rng_below(rng, 2) == 0,
            .keys_only = true,
            .limit = (uint32_t)(1 + rng_below(rng, 60)),
            .limit_bytes = rng_below(rng, 3) == 0 ? (uint32_t)(1 + rng_below(rng, 2000)) : 0,
            .shard = rng_below(rng, 3) == 0 ? (uint32_t)(1 + rng_below(rng, w->map->shard_count - 1)) : 0,
            .from = random_bound(t, rng, from),
            .to = random_bound(t, rng, to),
        };
        twin_scan(t, ring, &q, &want);
        scan_all(w, q, &got);
        ck_assert_msg(strcmp((const char *)got.data, (const char *)want.data) == 0,
                      "round %u: prefix \"%.*s\" from \"%.*s\" to \"%.*s\"%s shard %u limit %u bytes %u\n "
                      "got: %s\nwant: %s",
                      i, (int)q.key.len, (const char *)q.key.data, (int)q.from.len, (const char *)q.from.data,
                      (int)q.to.len, (const char *)q.to.data, q.reverse ? " reverse" : "", q.shard, q.limit,
                      q.limit_bytes, (const char *)got.data, (const char *)want.data);
        buf_fini(&got);
        buf_fini(&want);
    }
}

START_TEST(pages_in_both_directions_are_those_of_a_sorted_list)
{
    static const struct {
        uint32_t nodes;
        uint32_t shards;
        unsigned rounds;
    } cases[] = {{1, 1, 200}, {3, 5, 120}, {5, 40, 60}}; /* more shards than are asked at once */
    static struct twin t;
    struct world *w = running(cases[_i].nodes, cases[_i].shards);
    struct rng rng = {77 + (uint64_t)_i};
    twin_fill(&t, &rng);
    fill(w, &t);
    check_scans(w, &t, &rng, cases[_i].rounds);
    world_free(w);
}
END_TEST

START_TEST(a_page_has_values_unless_only_keys_are_wanted)
{
    struct world *w = running(3, 4);
    struct said s = {0};
    const char *keys[] = {"a", "b", "c"};
    for (size_t i = 0; i < 3; i++) {
        struct request p = put(keys[i], keys[2 - i]);
        say(w, 1, &p, &s);
    }
    struct request q = {.op = OP_SCAN, .limit = 2};
    ck_assert_str_eq(say(w, 2, &q, &s), "a=c b=b | c");
    q.reverse = true;
    ck_assert_str_eq(say(w, 3, &q, &s), "c=a b=b | b");
    q.keys_only = true;
    ck_assert_str_eq(say(w, 1, &q, &s), "c b | b");
    q.from = slice_str("b");
    ck_assert_str_eq(say(w, 1, &q, &s), "a");
    said_fini(&s);
    world_free(w);
}
END_TEST

START_TEST(a_page_of_large_values_stays_within_its_bytes_and_has_at_least_one)
{
    enum { LARGE = 30 };
    static char value[300 * 1024];
    struct world *w = running_large(1, 20);
    struct said s = {0};
    unsigned pages = 0;
    for (int i = 0; i < LARGE; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%d", i);
        struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(value, sizeof value)};
        say(w, 1, &p, &s);
        ck_assert_int_eq(s.err, DKV_OK);
    }
    struct request q = {.op = OP_SCAN, .reverse = _i == 1};
    struct buf from = {0};
    do {
        q.from = buf_slice(&from);
        say(w, 1, &q, &s);
        ck_assert_int_eq(s.err, DKV_OK);
        ck_assert_uint_ge(s.bytes, sizeof value);
        ck_assert_uint_le(s.bytes, SCAN_BYTES_MAX + sizeof value + 4096);
        buf_reset(&from);
        buf_put(&from, buf_slice(&s.next));
        pages++;
    } while (from.len > 0);
    ck_assert_uint_ge(pages, LARGE / 2); /* two fill one; some end before, where a shard's share did */
    ck_assert_uint_lt(pages, LARGE);
    buf_fini(&from);
    said_fini(&s);
    world_free(w);
}
END_TEST

/* No merge cuts it: a larger one would fit no frame. */
START_TEST(a_page_of_one_shard_stays_within_its_bytes_however_many_are_asked_for)
{
    enum { BYTES = SCAN_BYTES_MAX / 2 };
    struct world *w = running_large(1, 1);
    struct asked a;
    put_noise(w, 1, 3, BYTES);
    struct request q = {.op = OP_SCAN, .shard = 1, .limit_bytes = UINT32_MAX};
    ask(w, 1, &q, &a);
    ck_assert_uint_eq(a.items, 2);
    ck_assert_str_eq(a.next, "k2");
    q.keys_only = true; /* values that are not shown take no room */
    ask(w, 1, &q, &a);
    ck_assert_uint_eq(a.items, 3);
    world_free(w);
}
END_TEST

START_TEST(a_scan_without_one_of_the_shards_fails_and_says_which)
{
    struct world *w = running(5, 4);
    struct said s = {0};
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    pass_ms(w, 3000);
    struct request q = {.op = OP_SCAN};
    for (uint32_t node = 1; node <= 5; node += node == 1 ? 3 : 1) {
        say(w, node, &q, &s);
        ck_assert_msg(
            strcmp(s.text, "!30 shard 1: the shard has no leader that can be reached (missing: n2, n3)") ==
                    0 ||
                strcmp(s.text,
                       "!30 shard 2: the shard has no leader that can be reached (missing: n2, n3)") == 0,
            "%s", s.text);
    }
    q.shard = 3;
    ck_assert_str_eq(say(w, 1, &q, &s), "");
    q.shard = 1;
    q.consistency = READ_STALE;
    ck_assert_str_eq(say(w, 1, &q, &s), "");
    world_free(w);
}
END_TEST

START_TEST(a_body_without_memory_is_known_to_be_none)
{
    static struct twin t;
    struct world *w = running(1, 1);
    struct rng rng = {5};
    twin_fill(&t, &rng);
    fill(w, &t);
    const struct state *state = replica_state(node_replica(w->hosts[1].node, 1));
    struct buf keys = {0};
    mget_body(&keys, "a b c d aa bb cc dd");
    struct request scan = {.op = OP_SCAN};
    struct request mget = {.op = OP_MGET, .value = buf_slice(&keys)};
    bool ok[2] = {false, false};
    for (int n = 0; !ok[0] || !ok[1]; n++) {
        struct buf page = {0};
        struct buf values = {0};
        ck_assert_int_lt(n, 100); /* it succeeds in the end */
        mem_fail_after(n);
        scan_shard(&scan, state, &page);
        mem_fail_after(n);
        many_read(&mget, state, &values);
        mem_fail_after(-1);
        ok[0] = buf_ok(&page);
        ok[1] = buf_ok(&values);
        ck_assert(n > 0 || (!ok[0] && !ok[1]));
        buf_fini(&page);
        buf_fini(&values);
    }
    buf_fini(&keys);
    world_free(w);
}
END_TEST

Suite *scan_suite(void)
{
    Suite *s = suite_create("scan");
    TCase *t = tcase_create("scan");
    tcase_set_timeout(t, 120);
    tcase_add_loop_test(t, pages_in_both_directions_are_those_of_a_sorted_list, 0, 3);
    tcase_add_test(t, a_page_has_values_unless_only_keys_are_wanted);
    tcase_add_loop_test(t, a_page_of_large_values_stays_within_its_bytes_and_has_at_least_one, 0, 2);
    tcase_add_test(t, a_body_without_memory_is_known_to_be_none);
    tcase_add_test(t, a_scan_without_one_of_the_shards_fails_and_says_which);
    tcase_add_test(t, a_page_of_one_shard_stays_within_its_bytes_however_many_are_asked_for);
    suite_add_tcase(s, t);
    return s;
}
