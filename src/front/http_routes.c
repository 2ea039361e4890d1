/* http_routes.c - what there is: methods, paths, and the parameters that each takes. */
#include "front/http_internal.h"

#define BIT_OF(param) (1u << PARAM_##param)
#define READS         (BIT_OF(CONSISTENCY) | BIT_OF(MAX_STALE) | BIT_OF(TIMEOUT))
#define WRITES        (BIT_OF(CAS) | BIT_OF(IF_ID) | BIT_OF(TIMEOUT))

static const struct http_route http_routes[] = {
    {"GET", "/kv/", READS, http_get_key},
    {"PUT", "/kv/", WRITES | BIT_OF(TTL), http_put_key},
    {"DELETE", "/kv/", WRITES, http_delete_key},
    {"GET", "/key/", READS, http_get_key},
    {"PUT", "/key/", WRITES | BIT_OF(TTL), http_put_key},
    {"DELETE", "/key/", WRITES, http_delete_key},
    {"GET", "/v1/kv/", READS | BIT_OF(RAW), http_get_value},
    {"PUT", "/v1/kv/", WRITES | BIT_OF(TTL), http_put_value},
    {"DELETE", "/v1/kv/", WRITES, http_delete_value},
    {"GET", "/v1/scan",
     READS | BIT_OF(PREFIX) | BIT_OF(FROM) | BIT_OF(TO) | BIT_OF(LIMIT) | BIT_OF(CURSOR) | BIT_OF(REVERSE) |
         BIT_OF(KEYS_ONLY),
     http_scan},
    {"GET", "/v1/watch", BIT_OF(KEY) | BIT_OF(PREFIX) | BIT_OF(SINCE), http_watch},
    {"POST", "/v1/txn", BIT_OF(TIMEOUT), http_txn},
    {"POST", "/v1/incr/", BIT_OF(BY) | BIT_OF(TIMEOUT), http_incr},
    {"GET", "/v1/status", 0, http_status},
    {"GET", "/v1/shards", 0, http_shards},
    {"GET", "/v1/members", 0, http_members},
    {"GET", "/v1/ring", 0, http_ring},
    {"GET", "/v1/ring/", 0, http_locate},
    {"POST", "/v1/leader", BIT_OF(TIMEOUT), http_leader},
    {"GET", "/health", 0, http_health},
    {"GET", "/livez", 0, http_livez},
    {"GET", "/readyz", BIT_OF(VERBOSE), http_readyz},
    {"GET", "/metrics", 0, http_metrics},
    {"GET", "/version", 0, http_version},
};
#define HTTP_ROUTES (sizeof http_routes / sizeof http_routes[0])

/* Does the path belong to the route, with a key if it takes one? */
static bool http_route_matches(const struct http_route *r, struct slice path, struct slice *key)
{
    size_t len = strlen(r->path);
    if (len == 1 || r->path[len - 1] != '/') {
        return slice_eq(path, slice_str(r->path));
    }
    if (path.len <= len || !slice_has_prefix(path, slice_str(r->path))) {
        return false;
    }
    *key = slice_of(path.data + len, path.len - len);
    return true;
}

const struct http_route *http_route_find(struct slice method, struct slice path, struct slice *key,
                                         struct buf *allowed)
{
    for (size_t i = 0; i < HTTP_ROUTES; i++) {
        const struct http_route *r = &http_routes[i];
        if (!http_route_matches(r, path, key)) {
            continue;
        }
        /* Behind the head of a stream libmicrohttpd sends its last chunk, also if only the head is wanted. */
        bool has_head = strcmp(r->method, "GET") == 0 && r->go != http_watch;
        if (slice_eq(method, slice_str(r->method)) || (has_head && slice_eq(method, slice_str("HEAD")))) {
            return r;
        }
        buf_printf(allowed, "%s%s%s", allowed->len == 0 ? "" : ", ", r->method, has_head ? ", HEAD" : "");
    }
    return NULL;
}
