/* pool.c - which connection takes a call.
 *
 * Home takes every call. A client that is to ask directly counts the answers that took a detour; after some
 * of them it asks for the map and for the nodes' addresses, two small requests like any other, and from then
 * on sends each call first to the node that leads its shard. Later detours make it ask for the addresses, as
 * a node may have moved, but for the map only if the answers are of a newer one.
 *
 * What can go wrong: there is no connection there yet, or none can be had: home takes the call meanwhile; the
 * call comes to nothing there: it is repeated at home, unless the leader was only busy; the map or a leader
 * is out of date: whoever is asked passes the call on, and its answer tells who leads now, and if there is a
 * newer map; home is left for one shard's trouble, and the next one is frozen: until that has greeted, new
 * calls go where they can, and after a moment all endpoints are dialed and all calls do; nodes that are cut
 * off keep their connections and refuse all: so one that was left is not preferred for that. */
#include "client/client_internal.h"

#include <stdio.h>

/* ---- connections -------------------------------------------------------------------------------------- */

void pool_move(struct client_conn *conn, enum client_conn_state to)
{
    static const unsigned next[CONN_STATES] = {
        [CONN_NONE] = BIT(CONN_DIALING),
        [CONN_DIALING] = BIT(CONN_NONE) | BIT(CONN_RESOLVING) | BIT(CONN_GREETING),
        [CONN_RESOLVING] = BIT(CONN_NONE) | BIT(CONN_DIALING) | BIT(CONN_OVERDUE),
        [CONN_OVERDUE] = BIT(CONN_NONE) | BIT(CONN_DIALING),
        [CONN_GREETING] = BIT(CONN_NONE) | BIT(CONN_UP),
        [CONN_UP] = BIT(CONN_NONE) | BIT(CONN_GREETING) | BIT(CONN_LEAVING),
        [CONN_LEAVING] = BIT(CONN_NONE),
    };
    ensure(next[conn->state] & BIT(to));
    conn->state = to;
}

static bool pool_counts_on(const struct client_conn *conn)
{
    return conn->state != CONN_NONE && conn->state != CONN_OVERDUE && conn->state != CONN_LEAVING;
}

struct client_conn *pool_at(struct client_core *core, size_t endpoint)
{
    for (unsigned i = 0; i < core->conn_count; i++) {
        struct client_conn *conn = &core->conns[i];
        if (conn->endpoint == endpoint && pool_counts_on(conn)) {
            return conn;
        }
    }
    return NULL;
}

struct client_conn *pool_home(struct client_core *core)
{
    return pool_at(core, core->home);
}

bool pool_is_home(const struct client_core *core, const struct client_conn *conn)
{
    return conn->endpoint == core->home && pool_counts_on(conn);
}

struct client_conn *pool_dial(struct client_core *core, size_t endpoint, uint64_t now_ms)
{
    unsigned i = 0;
    while (i < CLIENT_CONNS && core->conns[i].state != CONN_NONE) {
        i++;
    }
    if (i == CLIENT_CONNS) {
        return NULL;
    }
    core->conn_count = core->conn_count > i ? core->conn_count : i + 1;
    struct client_conn *conn = &core->conns[i];
    conn->endpoint = endpoint;
    conn->heard_ms = now_ms;
    conn->dial = true;
    conn->has_greeted = false;
    list_init(&conn->inflight);
    pool_move(conn, CONN_DIALING);
    return conn;
}

struct client_conn *pool_any_up(struct client_core *core)
{
    for (unsigned i = 0; i < core->conn_count; i++) {
        if (core->conns[i].state == CONN_UP) {
            return &core->conns[i];
        }
    }
    return NULL;
}

bool pool_is_leaving(const struct client_core *core)
{
    for (unsigned i = 0; i < core->conn_count; i++) {
        if (core->conns[i].state == CONN_LEAVING) {
            return true;
        }
    }
    return false;
}

bool pool_is_overdue(const struct client_core *core, size_t endpoint)
{
    for (unsigned i = 0; i < core->conn_count; i++) {
        if (core->conns[i].state == CONN_OVERDUE && core->conns[i].endpoint == endpoint) {
            return true;
        }
    }
    return false;
}

void pool_leave_home(struct client_core *core, uint64_t now_ms)
{
    size_t left = core->home;
    core->endpoints[left].avoided_ms = now_ms + core->timeout_ms;
    core->home = (left + 1) % core->endpoint_count;
    for (size_t i = 1; i < core->endpoint_count; i++) {
        size_t endpoint = (left + i) % core->endpoint_count;
        uint64_t avoided_ms = core->endpoints[endpoint].avoided_ms;
        const struct client_conn *conn = pool_at(core, endpoint);
        if (conn != NULL && conn->state == CONN_UP && now_ms >= avoided_ms) {
            core->home = endpoint;
            return;
        }
        core->home = avoided_ms < core->endpoints[core->home].avoided_ms ? endpoint : core->home;
    }
}

void pool_shun(struct client_core *core, const struct client_conn *conn, uint64_t now_ms)
{
    core->endpoints[conn->endpoint].shunned_ms = now_ms + CLIENT_SHUN_MS;
}

/* The connection to the node that leads the call's shard. NULL: it is not known, or not up. */
static struct client_conn *pool_direct(struct client_core *core, const struct client_call *call,
                                       uint64_t now_ms)
{
    size_t endpoint = route_find(&core->route, &call->request, core->home);
    if (endpoint == ROUTE_ANY || endpoint == core->home) {
        return NULL;
    }
    struct client_conn *conn = pool_at(core, endpoint);
    if (conn == NULL && now_ms >= core->endpoints[endpoint].shunned_ms) {
        pool_dial(core, endpoint, now_ms); /* for the calls to come */
    }
    return conn != NULL && conn->state == CONN_UP ? conn : NULL;
}

/* From when on calls no longer wait for home to greet. UINT64_MAX: it has, or is not dialed yet. */
static uint64_t pool_grace_end(const struct client_conn *home)
{
    return home == NULL || home->has_greeted ? UINT64_MAX : home->heard_ms + CLIENT_GRACE_MS;
}

struct client_conn *pool_choose(struct client_core *core, const struct client_call *call, uint64_t now_ms)
{
    bool is_free = core->direct && (call->attempts == 0 || call->met_busy);
    struct client_conn *leader = is_free ? pool_direct(core, call, now_ms) : NULL;
    if (leader != NULL) {
        return leader;
    }
    struct client_conn *home = pool_home(core);
    if (home != NULL && home->has_greeted) {
        return home->state == CONN_UP ? home : NULL;
    }
    return is_free || now_ms >= pool_grace_end(home) ? pool_any_up(core) : NULL;
}

uint64_t pool_hedge(struct client_core *core, uint64_t now_ms)
{
    uint64_t end_ms = list_empty(&core->waiting) ? UINT64_MAX : pool_grace_end(pool_home(core));
    if (now_ms < end_ms) {
        return end_ms;
    }
    for (size_t i = 0; core->direct && i < core->endpoint_count; i++) {
        if (pool_at(core, i) == NULL && now_ms >= core->endpoints[i].shunned_ms) {
            pool_dial(core, i, now_ms);
        }
    }
    return UINT64_MAX;
}

/* ---- endpoints ---------------------------------------------------------------------------------------- */

static bool pool_is_same(const struct address *a, const struct address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

/* CLIENT_ENDPOINTS_MAX: none. */
static size_t pool_find_address(const struct client_core *core, const struct address *at)
{
    for (size_t i = 0; i < core->endpoint_count; i++) {
        if (pool_is_same(&core->endpoints[i].at, at)) {
            return i;
        }
    }
    return CLIENT_ENDPOINTS_MAX;
}

static bool pool_is_told(const struct address *at, const struct hello *hello)
{
    size_t i = 0;
    while (i < hello->endpoint_count && !pool_is_same(at, &hello->endpoints[i])) {
        i++;
    }
    return i < hello->endpoint_count;
}

/* The place for a new endpoint: that of a learned one which is neither told any more nor in use, for nodes
 * move; else the next. CLIENT_ENDPOINTS_MAX: none. */
static size_t pool_find_room(struct client_core *core, const struct hello *hello)
{
    size_t i = hello == NULL ? core->endpoint_count : core->listed;
    while (i < core->endpoint_count &&
           (pool_is_told(&core->endpoints[i].at, hello) || pool_at(core, i) != NULL)) {
        i++;
    }
    return i;
}

/* hello: all that the teller knows of; NULL: it has told this one alone. */
static void pool_learn(struct client_core *core, const struct address *at, const struct address *teller,
                       const struct hello *hello)
{
    bool is_new = core->learn && hello_may_lead_there(at, teller) &&
                  pool_find_address(core, at) == CLIENT_ENDPOINTS_MAX;
    size_t i = is_new ? pool_find_room(core, hello) : CLIENT_ENDPOINTS_MAX;
    if (i < CLIENT_ENDPOINTS_MAX) {
        core->endpoints[i] = (struct client_endpoint){.at = *at};
        core->endpoint_count += i == core->endpoint_count;
    }
}

void pool_note_greeting(struct client_core *core, const struct client_conn *conn, const struct hello *hello)
{
    struct client_endpoint *endpoint = &core->endpoints[conn->endpoint];
    struct slice node = hello->node;
    bool is_alone = hello->endpoint_count == 1; /* that would be this node under another name */
    for (size_t i = 0; i < hello->endpoint_count && !is_alone; i++) {
        pool_learn(core, &hello->endpoints[i], &endpoint->at, hello);
    }
    snprintf(endpoint->node, sizeof endpoint->node, "%.*s", (int)node.len, (const char *)node.data);
    route_place(&core->route, node, conn->endpoint);
}

/* An endpoint where that node has greeted is better than the address that it tells of itself. */
static void pool_place(struct client_core *core, struct slice node, struct slice client)
{
    struct address at;
    for (size_t i = 0; i < core->endpoint_count; i++) {
        if (slice_eq(slice_str(core->endpoints[i].node), node)) {
            route_place(&core->route, node, i);
            return;
        }
    }
    if (text_parse_address(client, &at) != DKV_OK) {
        return; /* nobody knows yet */
    }
    pool_learn(core, &at, core->ask.endpoint, NULL);
    size_t i = pool_find_address(core, &at);
    if (i < CLIENT_ENDPOINTS_MAX) {
        route_place(&core->route, node, i);
    }
}

/* ---- the map ------------------------------------------------------------------------------------------ */

static void pool_take_members(struct client_core *core, struct slice body)
{
    const struct pack_value *map = NULL;
    uint32_t n = 0;
    if (pack_parse(core->doc, body, &map) != DKV_OK) {
        return;
    }
    const struct pack_value *members = pack_find(map, "members");
    if (!pack_get_array(members, &n)) {
        return;
    }
    for (uint32_t i = 0; i < n && i < NODES_MAX; i++) {
        struct slice name;
        struct slice client;
        if (pack_get_bytes(pack_find(pack_at(members, i), "name"), &name) &&
            pack_get_bytes(pack_find(pack_at(members, i), "client"), &client)) {
            pool_place(core, name, client);
        }
    }
}

static void pool_on_told(struct client_call *call)
{
    struct client_core *core = CONTAINER(call, struct client_core, ask);
    core->asking = false;
    if (call->reply.err != DKV_OK) {
        return; /* asked again when it is missed again */
    }
    if (call->request.op == OP_MEMBERS) {
        pool_take_members(core, call->reply.value);
    } else if (route_take_map(&core->route, call->reply.value) == DKV_OK) {
        core->wanted = OP_MEMBERS;
    }
}

void pool_ask(struct client_core *core, uint64_t now_ms)
{
    if (core->wanted == 0 || core->asking || core->stopped) {
        return;
    }
    core->ask = (struct client_call){.request = {.op = core->wanted}, .cb = pool_on_told};
    core->wanted = (enum op)0;
    core->asking = true;
    client_core_call(core, &core->ask, now_ms);
}

void pool_note_answer(struct client_core *core, const struct client_call *call, const struct reply *rep,
                      uint64_t now_ms)
{
    if (!core->direct) {
        return;
    }
    route_note(&core->route, &call->request, rep);
    bool led_here = rep->leader.len == 0 || (!rep->forwarded && slice_eq(rep->leader, rep->node));
    core->detours += route_needs_leader(&call->request) && !led_here;
    uint64_t epoch = route_epoch(&core->route);
    bool outdated = epoch != 0 && rep->epoch > epoch;
    if ((outdated || core->detours >= CLIENT_DETOURS) && now_ms >= core->map_at_ms) {
        core->wanted = epoch == 0 || outdated ? OP_RING : OP_MEMBERS;
        core->detours = 0;
        core->map_at_ms = now_ms + CLIENT_MAP_MS;
    }
}
