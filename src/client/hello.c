/* hello.c - reads the body of a HELLO answer. */
#include "client/hello.h"

static void hello_take_endpoints(const struct pack_value *list, struct hello *out)
{
    uint32_t n = 0;
    out->endpoint_count = 0;
    if (!pack_get_array(list, &n)) {
        return;
    }
    for (uint32_t i = 0; i < n && out->endpoint_count < NODES_MAX; i++) {
        struct slice text;
        if (pack_get_bytes(pack_at(list, i), &text) &&
            text_parse_address(text, &out->endpoints[out->endpoint_count]) == DKV_OK) {
            out->endpoint_count++;
        }
    }
}

dkv_err hello_decode(struct pack_doc *doc, struct slice body, struct hello *out)
{
    const struct pack_value *map = NULL;
    dkv_err err = pack_parse(doc, body, &map);
    if (err != DKV_OK) {
        return err;
    }
    if (!pack_get_u64(pack_find(map, "cluster"), &out->cluster) ||
        !pack_get_bytes(pack_find(map, "node"), &out->node)) {
        return DKV_MALFORMED;
    }
    if (!pack_get_bytes(pack_find(map, "version"), &out->version)) {
        out->version = (struct slice){0};
    }
    out->now = 0;
    out->exactly_once = pack_get_u64(pack_find(map, "now"), &out->now) &&
                        pack_get_bool(pack_find(map, "exactly_once"), &out->exactly_once) &&
                        out->exactly_once;
    hello_take_endpoints(pack_find(map, "endpoints"), out);
    return DKV_OK;
}

static bool hello_is_local(const struct address *at)
{
    return text_is_loopback(at) || text_is_wildcard(at);
}

bool hello_may_lead_there(const struct address *told, const struct address *teller)
{
    return !hello_is_local(told) || hello_is_local(teller);
}
