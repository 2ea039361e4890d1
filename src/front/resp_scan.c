/* resp_scan.c - SCAN: pages of keys in order, over all shards.
 *
 * The number that a client is given stands for the key with which the next page begins (cursors.h). Of a
 * pattern that begins with plain text only the keys that do so, too, are looked at. */
#include "base/glob.h"
#include "front/resp_internal.h"

#include <inttypes.h>
#include <stdio.h>

#define SCAN_KEYS_USUAL 10u        /* COUNT, if nobody says */
#define SCAN_STEPS_MAX  (1u << 20) /* of matching, for one page: about a millisecond */
#define SCAN_STEPS_TURN (1u << 24) /* for all pages of one turn, as many may come from other nodes; */
#define SCAN_STEPS_FEW  (1u << 12) /* then each has so many, and may be empty */

/* What SCAN may say behind the cursor. */
struct scan_terms {
    struct slice pattern;
    struct slice type;
    int64_t count;
};

/* False: a word that is none, or no number; that was told. */
static bool scan_take_terms(struct scan_terms *terms, struct resp_args args, const struct resp_out *out)
{
    *terms =
        (struct scan_terms){.pattern = slice_str("*"), .type = slice_str("string"), .count = SCAN_KEYS_USUAL};
    while (args.n > 0) {
        struct slice word = resp_next(&args);
        bool is_count = text_is(word, "count") && args.n > 0;
        if (is_count && !resp_take_number(&args, &terms->count, out)) {
            return false;
        }
        if (text_is(word, "match") && args.n > 0) {
            terms->pattern = resp_next(&args);
        } else if (text_is(word, "type") && args.n > 0) {
            terms->type = resp_next(&args);
        } else if (!is_count || terms->count < 1) {
            resp_fail(out, "syntax error");
            return false;
        }
    }
    return true;
}

static void scan_put_page(const struct resp_out *out, uint64_t cursor, const struct buf *keys, uint32_t n)
{
    char number[24];
    snprintf(number, sizeof number, "%" PRIu64, cursor);
    resp_put_array(out, 2);
    resp_put_text(out, number);
    resp_put_array(out, n);
    buf_put(out->to, buf_slice(keys));
}

/* The key with which the page begins, kept in the body; empty: the first. False: nobody knows, and that was
 * told. */
static bool scan_find_place(struct resp_ask *a, const struct resp_out *out)
{
    struct door *d = a->ask.conn->door;
    struct slice place;
    if (text_parse_u64(resp_next(&a->args), &a->number) != DKV_OK) {
        resp_fail(out, "invalid cursor");
        return false;
    }
    if (a->number == 0) {
        return true;
    }
    if (!cursors_find(&d->resp.cursors, a->number, &place)) {
        resp_fail(out, "invalid cursor: node %s does not remember this one (any more): begin again with 0",
                  node_name(router_node(d->router)));
        return false;
    }
    buf_put(&a->ask.body, place);
    return true;
}

/* COUNT is a hint, as in Redis. Each page asks every shard, so of many it has at least a key for each. */
static uint32_t scan_limit(const struct door *d, int64_t count)
{
    int64_t shards = node_map(router_node(d->router))->shard_count - 1;
    int64_t limit = shards > SCAN_KEYS_USUAL && shards > count ? shards : count;
    return limit < SCAN_KEYS_MAX ? (uint32_t)limit : SCAN_KEYS_MAX;
}

bool resp_scan_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct scan_terms terms;
    if (!scan_find_place(a, out) || !scan_take_terms(&terms, a->args, out)) {
        return false;
    }
    if (!text_is(terms.type, "string")) {
        scan_put_page(out, 0, &(struct buf){0}, 0); /* there is no other */
        return false;
    }
    struct slice prefix = glob_prefix(terms.pattern);
    a->ask.call.request = (struct request){
        .op = OP_SCAN,
        .key = slice_of(prefix.data, prefix.len < KEY_BYTES_MAX ? prefix.len : KEY_BYTES_MAX),
        .from = buf_slice(&a->ask.body),
        .limit = scan_limit(a->ask.conn->door, terms.count),
        .keys_only = true,
    };
    return true;
}

/* ---- telling ------------------------------------------------------------------------------------------ */

/* Keys of the page that match, as a part of the answer. */
struct scan_found {
    struct buf keys;
    uint32_t n;
    struct slice next; /* where the next page begins; empty: this was the last */
    uint64_t steps;    /* that are left */
    bool is_stuck;     /* the steps did not suffice for the first key */
};

static void scan_match(struct scan_found *found, const struct pack_value *page, struct slice pattern,
                       enum resp_version version)
{
    const struct resp_out out = {.to = &found->keys, .version = version};
    const struct pack_value *items = pack_find(page, "items");
    uint32_t n = 0;
    (void)pack_get_array(items, &n);
    (void)pack_get_bytes(pack_find(page, "next"), &found->next);
    for (uint32_t i = 0; i < n; i++) {
        struct slice key = {0};
        (void)pack_get_bytes(pack_at(pack_at(items, i), 0), &key);
        bool matches = glob_match(pattern, key, &found->steps);
        if (found->steps == 0) {
            found->next = key;
            found->is_stuck = i == 0;
            return;
        }
        if (matches) {
            resp_put_bytes(&out, key);
            found->n++;
        }
    }
}

enum told resp_scan_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct door *d = a->ask.conn->door;
    uint64_t steps = d->resp.scan_steps < SCAN_STEPS_TURN ? SCAN_STEPS_MAX : SCAN_STEPS_FEW;
    struct scan_found found = {.steps = steps};
    struct scan_terms terms;
    const struct pack_value *page = NULL;
    uint64_t cursor = 0;
    (void)scan_take_terms(&terms, a->args, out); /* it could before */
    if (pack_parse(d->doc, reply->value, &page) != DKV_OK) {
        resp_fail(out, "the page made no sense");
        return TOLD;
    }
    scan_match(&found, page, terms.pattern, out->version);
    d->resp.scan_steps += steps - found.steps;
    if (found.is_stuck && steps == SCAN_STEPS_MAX) {
        resp_fail(out, "this pattern takes too long to match");
        buf_fini(&found.keys);
        return TOLD;
    }
    if (found.next.len > 0) {
        uint32_t self = node_self(router_node(d->router));
        cursor = cursors_move(&d->resp.cursors, a->number, found.next, self, resp_now_ms(d));
    } else {
        cursors_end(&d->resp.cursors, a->number);
    }
    scan_put_page(out, cursor, &found.keys, found.n);
    if (!buf_ok(&found.keys) || (cursor == 0 && found.next.len > 0)) {
        out->to->failed = true; /* keys would be missing: the connection ends */
    }
    buf_fini(&found.keys);
    return TOLD;
}
