/* resp_info.c - what clients ask about the server and its commands: INFO, CONFIG GET, COMMAND. */
#include "base/glob.h"
#include "front/resp_internal.h"
#include "front/router_internal.h"
#include "shard/node_stats.h"

#include <inttypes.h>

#define GLOB_STEPS 65536u
#define DAY_S      86400u

/* ---- INFO --------------------------------------------------------------------------------------------- */

static void info_server(const struct door *d, struct buf *out)
{
    buf_printf(out, "redis_version:" RESP_LIKE "\r\nredis_mode:cluster\r\ndkv_version:%s\r\ndkv_node:%s\r\n",
               d->router->config.version, node_name(d->router->config.node));
    uint64_t up_s = router_uptime_s(d->router);
    buf_printf(out, "uptime_in_seconds:%" PRIu64 "\r\nuptime_in_days:%" PRIu64 "\r\n", up_s, up_s / DAY_S);
}

static void info_clients(const struct door *d, struct buf *out)
{
    buf_printf(out, "connected_clients:%u\r\nmaxclients:%u\r\nblocked_clients:0\r\n", d->conn_count,
               d->conns_max);
}

static void info_memory(const struct door *d, struct buf *out)
{
    uint64_t used = router_memory(d->router);
    uint64_t limit = router_memory_limit(d->router);
    buf_printf(out, "used_memory:%" PRIu64 "\r\nused_memory_human:%.2fM\r\nmaxmemory:%" PRIu64 "\r\n", used,
               (double)used / (1 << 20), limit == UINT64_MAX ? 0 : limit);
    buf_printf(out, "used_memory_rss:%" PRIu64 "\r\n", router_resident(d->router));
}

static void info_persistence(const struct door *d, struct buf *out)
{
    (void)d;
    buf_put_text(out, "loading:0\r\naof_enabled:1\r\n");
}

static void info_stats(const struct door *d, struct buf *out)
{
    buf_printf(out, "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64 "\r\n",
               d->resp.last_id, d->resp.commands);
    buf_printf(out, "evicted_clients:%" PRIu64 "\r\n", d->evictions);
}

static void info_replication(const struct door *d, struct buf *out)
{
    (void)d;
    buf_put_text(out, "role:master\r\nconnected_slaves:0\r\n");
}

static void info_cluster(const struct door *d, struct buf *out)
{
    (void)d;
    buf_put_text(out, "cluster_enabled:1\r\n");
}

/* Of this node's replicas. Clients expect avg_ttl; 0 is what Redis says when it has no estimate. */
static void info_keyspace(const struct door *d, struct buf *out)
{
    const struct node *n = d->router->config.node;
    uint64_t keys = node_sum(n, state_keys);
    if (keys > 0) {
        buf_printf(out, "db0:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n", keys,
                   node_sum(n, state_keys_expiring));
    }
}

static const struct {
    const char *name;
    void (*put)(const struct door *d, struct buf *out);
} info_sections[] = {
    {"Server", info_server},           {"Clients", info_clients},   {"Memory", info_memory},
    {"Persistence", info_persistence}, {"Stats", info_stats},       {"Replication", info_replication},
    {"Cluster", info_cluster},         {"Keyspace", info_keyspace},
};

/* Nothing asked for is all. */
static bool info_is_wanted(const char *section, struct resp_args args)
{
    bool is_wanted = args.n == 0;
    while (args.n > 0 && !is_wanted) {
        struct slice word = resp_next(&args);
        is_wanted = text_is(word, section) || text_is(word, "all") || text_is(word, "default") ||
                    text_is(word, "everything");
    }
    return is_wanted;
}

void resp_info(struct resp_call *call)
{
    struct buf text = {0};
    for (size_t i = 0; i < sizeof info_sections / sizeof info_sections[0]; i++) {
        if (info_is_wanted(info_sections[i].name, call->args)) {
            buf_printf(&text, "%s# %s\r\n", text.len == 0 ? "" : "\r\n", info_sections[i].name);
            info_sections[i].put(call->conn->door, &text);
        }
    }
    resp_put_verbatim(&call->out, buf_slice(&text));
    buf_fini(&text);
}

/* ---- CONFIG GET --------------------------------------------------------------------------------------- */

/* What clients and redis-benchmark look for, in the words that Redis has for it. */
static const struct {
    const char *name;
    const char *value; /* NULL: of the door */
} config_values[] = {
    {"appendfsync", "always"},    {"appendonly", "yes"}, {"cluster-enabled", "yes"},
    {"databases", "1"},           {"maxclients", NULL},  {"maxmemory-policy", "noeviction"},
    {"proto-max-bulk-len", NULL}, {"save", ""},          {"timeout", "0"},
};

static void config_put_value(const struct resp_call *call, size_t i)
{
    const struct door *d = call->conn->door;
    struct buf text = {0};
    if (config_values[i].value != NULL) {
        buf_put_text(&text, config_values[i].value);
    } else {
        buf_printf(&text, "%u",
                   text_is(slice_str(config_values[i].name), "maxclients") ? d->conns_max
                                                                           : d->router->config.limits.value);
    }
    resp_put_bytes(&call->out, buf_slice(&text));
    buf_fini(&text);
}

static bool config_is_wanted(const char *name, struct resp_args args)
{
    bool is_wanted = false;
    uint64_t steps = GLOB_STEPS;
    while (args.n > 0 && !is_wanted && steps > 0) {
        is_wanted = glob_match(resp_next(&args), slice_str(name), &steps);
    }
    return is_wanted;
}

static void config_get(struct resp_call *call)
{
    uint32_t n = 0;
    for (size_t i = 0; i < sizeof config_values / sizeof config_values[0]; i++) {
        n += config_is_wanted(config_values[i].name, call->args);
    }
    resp_put_map(&call->out, n);
    for (size_t i = 0; i < sizeof config_values / sizeof config_values[0]; i++) {
        if (config_is_wanted(config_values[i].name, call->args)) {
            resp_put_text(&call->out, config_values[i].name);
            config_put_value(call, i);
        }
    }
}

static void config_set(struct resp_call *call)
{
    resp_fail(&call->out, "a node is configured by its flags and its file: see dkvd(8) and dkv.conf(5)");
}

const struct resp_command resp_config_subs[] = {
    {"get", -3, 0, {0, 0, 0}, "PATTERN...", "Some settings, in the words of Redis", RESP_SAYS(config_get)},
    {"set",
     -4,
     0,
     {0, 0, 0},
     "NAME VALUE",
     "Refused: a node is configured by flags and a file",
     RESP_SAYS(config_set)},
    {0},
};

/* ---- COMMAND ------------------------------------------------------------------------------------------ */

static uint32_t command_count_subs(const struct resp_command *command)
{
    uint32_t n = 0;
    while (command->subs != NULL && command->subs[n].name != NULL) {
        n++;
    }
    return n;
}

static void command_put_flags(const struct resp_out *out, unsigned flags)
{
    static const struct {
        unsigned flag;
        const char *name;
    } names[] = {{RESP_READS, "readonly"}, {RESP_WRITES, "write"}, {RESP_NO_MULTI, "no_multi"}};
    resp_put_set(out, (uint32_t)__builtin_popcount(flags & (RESP_READS | RESP_WRITES | RESP_NO_MULTI)));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if ((flags & names[i].flag) != 0) {
            resp_put_word(out, names[i].name);
        }
    }
}

static void command_put_name(const struct resp_out *out, const struct resp_command *command,
                             const char *group)
{
    struct buf name = {0};
    buf_printf(&name, "%s%s%s", group == NULL ? "" : group, group == NULL ? "" : "|", command->name);
    resp_put_bytes(out, buf_slice(&name));
    buf_fini(&name);
}

/* name, arity, flags, first key, last key, step, and four more: categories, tips, key specifications, and the
 * commands of two words that begin with it. */
static void command_put_head(const struct resp_out *out, const struct resp_command *command,
                             const char *group)
{
    resp_put_array(out, 10);
    command_put_name(out, command, group);
    resp_put_number(out, command->arity);
    command_put_flags(out, command->flags);
    resp_put_number(out, command->keys.first);
    resp_put_number(out, command->keys.last);
    resp_put_number(out, command->keys.step);
    resp_put_set(out, 0);
    resp_put_array(out, 0);
    resp_put_array(out, 0);
}

static void command_put(const struct resp_out *out, const struct resp_command *command)
{
    uint32_t subs = command_count_subs(command);
    command_put_head(out, command, NULL);
    resp_put_array(out, subs);
    for (uint32_t i = 0; i < subs; i++) {
        command_put_head(out, &command->subs[i], command->name);
        resp_put_array(out, 0);
    }
}

void resp_command(struct resp_call *call)
{
    size_t n = 0;
    const struct resp_command *commands = resp_commands(&n);
    resp_put_array(&call->out, (uint32_t)n);
    for (size_t i = 0; i < n; i++) {
        command_put(&call->out, &commands[i]);
    }
}

static void command_count(struct resp_call *call)
{
    size_t n = 0;
    (void)resp_commands(&n);
    resp_put_number(&call->out, (int64_t)n);
}

static void command_info(struct resp_call *call)
{
    if (call->args.n == 0) {
        resp_command(call);
        return;
    }
    resp_put_array(&call->out, call->args.n);
    while (call->args.n > 0) {
        const struct resp_command *command = resp_find(resp_next(&call->args));
        if (command == NULL) {
            resp_put_nothing(&call->out);
        } else {
            command_put(&call->out, command);
        }
    }
}

static void command_list(struct resp_call *call)
{
    size_t n = 0;
    const struct resp_command *commands = resp_commands(&n);
    resp_put_array(&call->out, (uint32_t)n);
    for (size_t i = 0; i < n; i++) {
        resp_put_text(&call->out, commands[i].name);
    }
}

/* Each word is an argument of its own, because redis-cli shows those that are still to be typed. */
static void command_put_arguments(const struct resp_out *out, const char *takes)
{
    struct slice left = slice_str(takes);
    uint32_t n = left.len > 0;
    for (size_t i = 0; i < left.len; i++) {
        n += left.data[i] == ' ';
    }
    resp_put_text(out, "arguments");
    resp_put_array(out, n);
    for (; n > 0; n--) {
        struct slice name;
        slice_cut(&left, ' ', &name);
        resp_put_map(out, 2);
        resp_put_text(out, "name");
        resp_put_bytes(out, name);
        resp_put_text(out, "type");
        resp_put_text(out, "string");
    }
}

static void command_put_fields(const struct resp_out *out, const struct resp_command *command, uint32_t more)
{
    resp_put_map(out, 4 + more);
    resp_put_text(out, "summary");
    resp_put_text(out, command->does);
    resp_put_text(out, "since");
    resp_put_text(out, "1.0.0");
    resp_put_text(out, "group");
    resp_put_text(out, command->keys.first > 0 ? "string" : "server");
    command_put_arguments(out, command->takes);
}

static void command_put_docs(const struct resp_out *out, const struct resp_command *command)
{
    uint32_t subs = command_count_subs(command);
    resp_put_text(out, command->name);
    command_put_fields(out, command, subs > 0);
    if (subs > 0) {
        resp_put_text(out, "subcommands");
        resp_put_map(out, subs);
    }
    for (uint32_t i = 0; i < subs; i++) {
        command_put_name(out, &command->subs[i], command->name);
        command_put_fields(out, &command->subs[i], 0);
    }
}

/* redis-cli asks for all of it when it starts, for its hints. */
static void command_docs(struct resp_call *call)
{
    size_t n = 0;
    const struct resp_command *commands = resp_commands(&n);
    struct resp_args args = call->args;
    uint32_t found = 0;
    while (args.n > 0) {
        found += resp_find(resp_next(&args)) != NULL;
    }
    resp_put_map(&call->out, call->args.n == 0 ? (uint32_t)n : found);
    for (size_t i = 0; i < n && call->args.n == 0; i++) {
        command_put_docs(&call->out, &commands[i]);
    }
    for (args = call->args; args.n > 0;) {
        const struct resp_command *command = resp_find(resp_next(&args));
        if (command != NULL) {
            command_put_docs(&call->out, command);
        }
    }
}

/* The keys of a command as it would be sent. */
static void command_getkeys(struct resp_call *call)
{
    const struct resp_command *command = resp_find(resp_next(&call->args));
    int n = (int)call->args.n;
    if (command == NULL || command->keys.first == 0) {
        resp_fail(&call->out,
                  command == NULL ? "Invalid command specified" : "The command has no key arguments");
        return;
    }
    int last = command->keys.last < 0 ? n + 1 + command->keys.last : command->keys.last;
    last = last < n ? last : n;
    resp_put_array(&call->out, last < 1 ? 0 : (uint32_t)((last - 1) / command->keys.step + 1));
    for (int i = 0; i < last; i++) {
        struct slice arg = resp_next(&call->args);
        if (i % command->keys.step == 0) {
            resp_put_bytes(&call->out, arg);
        }
    }
}

const struct resp_command resp_command_subs[] = {
    {"count", 2, 0, {0, 0, 0}, "", "How many commands there are", RESP_SAYS(command_count)},
    {"docs", -2, 0, {0, 0, 0}, "[COMMAND...]", "What commands do", RESP_SAYS(command_docs)},
    {"getkeys",
     -4,
     0,
     {0, 0, 0},
     "COMMAND ARGUMENT...",
     "Which words of a command are keys",
     RESP_SAYS(command_getkeys)},
    {"info", -2, 0, {0, 0, 0}, "[COMMAND...]", "Arity, keys and so on of commands", RESP_SAYS(command_info)},
    {"list", -2, 0, {0, 0, 0}, "", "The names of all commands", RESP_SAYS(command_list)},
    {0},
};
