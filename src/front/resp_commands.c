/* resp_commands.c - the commands of Redis clients, one line each, and why others are missing. */
#include "front/resp_internal.h"

#include <stdio.h>
#include <strings.h>

/* Which arguments are keys, and what becomes of them. */
/* clang-format off */
#define NO_KEY       0,                                           {0, 0, 0}
#define READS_ALL    RESP_READS | RESP_NO_MULTI,                  {0, 0, 0}
#define ENDS_MULTI   RESP_WRITES | RESP_HEARS_ALL | RESP_AT_ONCE, {0, 0, 0}
#define WATCHES_KEYS RESP_HEARS_ALL | RESP_AT_ONCE,               {1, -1, 1}
#define READS_KEY    RESP_READS,                                  {1, 1, 1}
#define READS_KEYS   RESP_READS | RESP_HEARS_ALL,                 {1, -1, 1}
#define WRITES_KEY   RESP_WRITES,                                 {1, 1, 1}
#define WRITES_KEYS  RESP_WRITES | RESP_HEARS_ALL,                {1, -1, 1}
#define WRITES_PAIRS RESP_WRITES | RESP_HEARS_ALL,                {1, -1, 2}
/* clang-format on */

static const struct resp_command commands[] = {
    {"append", 3, RESP_NO_MULTI | WRITES_KEY, "KEY VALUE", "Lengthen a value",
     RESP_ASKS(resp_change_ask, resp_append_tell)},
    {"auth", -2, RESP_NO_MULTI | NO_KEY, "[USER] PASSWORD", "Say who you are", RESP_SAYS(resp_auth)},
    {"client", -2, RESP_NO_MULTI | NO_KEY, "ID | GETNAME | SETNAME NAME | INFO | LIST", "About connections",
     RESP_HAS(NULL, resp_client_subs)},
    {"cluster", -2, RESP_NO_MULTI | NO_KEY, "SLOTS | SHARDS | NODES | INFO | MYID | KEYSLOT KEY",
     "Where to connect", RESP_HAS(NULL, resp_cluster_subs)},
    {"command", -1, RESP_NO_MULTI | NO_KEY, "[COUNT | DOCS | GETKEYS | INFO | LIST]", "About commands",
     RESP_HAS(resp_command, resp_command_subs)},
    {"config", -2, RESP_NO_MULTI | NO_KEY, "GET PATTERN...", "Settings, to look at",
     RESP_HAS(NULL, resp_config_subs)},
    {"dbsize", 1, READS_ALL, "", "How many keys there are", RESP_ASKS(resp_dbsize_ask, resp_dbsize_tell)},
    {"decr", 2, WRITES_KEY, "KEY", "Take 1 from a number", RESP_ASKS(resp_incr_ask, resp_incr_tell)},
    {"decrby", 3, WRITES_KEY, "KEY N", "Take so much from a number",
     RESP_ASKS(resp_incrby_ask, resp_incr_tell)},
    {"del", -2, WRITES_KEYS, "KEY...", "Delete keys", RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"delete", -2, WRITES_KEYS, "KEY...", "The same as DEL", RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"discard", 1, RESP_AT_ONCE | NO_KEY, "", "Forget what is queued", RESP_SAYS(resp_discard)},
    {"echo", 2, NO_KEY, "TEXT", "Say the same", RESP_SAYS(resp_echo)},
    {"exec", 1, ENDS_MULTI, "", "Carry out what is queued, all at once",
     RESP_ASKS(resp_exec_ask, resp_exec_tell)},
    {"exists", -2, READS_KEYS, "KEY...", "How many of these keys there are",
     RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"exit", 1, RESP_AT_ONCE | NO_KEY, "", "The same as QUIT", RESP_SAYS(resp_quit)},
    {"expire", -3, WRITES_KEY, "KEY SECONDS [NX|XX|GT|LT]", "A key lives so many seconds",
     RESP_ASKS(resp_expire_ask, resp_done_tell)},
    {"expireat", -3, WRITES_KEY, "KEY SECONDS [NX|XX|GT|LT]", "A key lives up to that second",
     RESP_ASKS(resp_expire_ask, resp_done_tell)},
    {"get", 2, READS_KEY, "KEY", "The value of a key", RESP_ASKS(resp_get_ask, resp_value_tell)},
    {"getdel", 2, WRITES_KEY, "KEY", "Delete a key and say its value",
     RESP_ASKS(resp_getdel_ask, resp_value_tell)},
    {"getex", -2, WRITES_KEY, "KEY [EX S|PX MS|EXAT S|PXAT MS|PERSIST]",
     "Say a value, and how long it lives on", RESP_ASKS(resp_getex_ask, resp_value_tell)},
    {"getset", 3, WRITES_KEY, "KEY VALUE", "Set a key and say its old value",
     RESP_ASKS(resp_getset_ask, resp_set_tell)},
    {"hello", -1, RESP_NO_MULTI | NO_KEY, "[2|3 [AUTH USER PASSWORD] [SETNAME NAME]]",
     "Choose version 2 or 3 of the protocol", RESP_SAYS(resp_hello)},
    {"incr", 2, WRITES_KEY, "KEY", "Add 1 to a number", RESP_ASKS(resp_incr_ask, resp_incr_tell)},
    {"incrby", 3, WRITES_KEY, "KEY N", "Add so much to a number", RESP_ASKS(resp_incrby_ask, resp_incr_tell)},
    {"info", -1, RESP_NO_MULTI | NO_KEY, "[SECTION...]", "About this node", RESP_SAYS(resp_info)},
    {"mget", -2, READS_KEYS, "KEY...", "The values of several keys",
     RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"mset", -3, WRITES_PAIRS, "{KEY VALUE}...", "Set several keys",
     RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"multi", 1, RESP_AT_ONCE | NO_KEY, "", "Queue what follows, for EXEC", RESP_SAYS(resp_multi)},
    {"persist", 2, WRITES_KEY, "KEY", "Let a key live for ever", RESP_ASKS(resp_persist_ask, resp_done_tell)},
    {"pexpire", -3, WRITES_KEY, "KEY MS [NX|XX|GT|LT]", "A key lives so many ms",
     RESP_ASKS(resp_expire_ask, resp_done_tell)},
    {"pexpireat", -3, WRITES_KEY, "KEY MS [NX|XX|GT|LT]", "The same in milliseconds",
     RESP_ASKS(resp_expire_ask, resp_done_tell)},
    {"ping", -1, NO_KEY, "[TEXT]", "Are you there?", RESP_SAYS(resp_ping)},
    {"psetex", 4, WRITES_KEY, "KEY MS VALUE", "Set a key for so many milliseconds",
     RESP_ASKS(resp_setex_ask, resp_set_tell)},
    {"pttl", 2, READS_KEY, "KEY", "How many ms a key lives", RESP_ASKS(resp_key_ask, resp_ttl_tell)},
    {"put", 3, WRITES_KEY, "KEY VALUE", "Set a key", RESP_ASKS(resp_set_ask, resp_set_tell)},
    {"quit", -1, RESP_AT_ONCE | NO_KEY, "", "End the connection", RESP_SAYS(resp_quit)},
    {"readonly", 1, RESP_NO_MULTI | NO_KEY, "", "Read what this node has, be it old",
     RESP_SAYS(resp_readonly)},
    {"readwrite", 1, RESP_NO_MULTI | NO_KEY, "", "Read the newest again", RESP_SAYS(resp_readwrite)},
    {"scan", -2, READS_ALL, "CURSOR [MATCH PATTERN] [COUNT N] [TYPE T]", "All keys, page by page, in order",
     RESP_ASKS(resp_scan_ask, resp_scan_tell)},
    {"select", 2, NO_KEY, "0", "Database 0 is the only one", RESP_SAYS(resp_select)},
    {"set", -3, WRITES_KEY, "KEY VALUE [NX|XX] [GET] [EX S|PX MS|EXAT S|PXAT MS|KEEPTTL]", "Set a key",
     RESP_ASKS(resp_set_ask, resp_set_tell)},
    {"setex", 4, WRITES_KEY, "KEY SECONDS VALUE", "Set a key for so many seconds",
     RESP_ASKS(resp_setex_ask, resp_set_tell)},
    {"setnx", 3, WRITES_KEY, "KEY VALUE", "Set a key that is not there",
     RESP_ASKS(resp_setnx_ask, resp_done_tell)},
    {"strlen", 2, READS_KEY, "KEY", "How long a value is", RESP_ASKS(resp_get_ask, resp_length_tell)},
    {"ttl", 2, READS_KEY, "KEY", "How many seconds a key lives", RESP_ASKS(resp_key_ask, resp_ttl_tell)},
    {"type", 2, READS_KEY, "KEY", "string, or none", RESP_ASKS(resp_key_ask, resp_type_tell)},
    {"unlink", -2, WRITES_KEYS, "KEY...", "The same as DEL", RESP_ASKS(resp_many_ask, resp_many_tell)},
    {"unwatch", 1, RESP_NO_MULTI | NO_KEY, "", "Watch no keys any more", RESP_SAYS(resp_unwatch)},
    {"wait", 3, RESP_NO_MULTI | NO_KEY, "N MS", "On how many more nodes my writes are", RESP_SAYS(resp_wait)},
    {"watch", -2, WATCHES_KEYS, "KEY...", "EXEC does nothing if one of them changes",
     RESP_ASKS(resp_watch_ask, resp_watch_tell)},
};

#define COMMANDS (sizeof commands / sizeof commands[0])

#define NAME_BYTES 16u /* no name is so long */

const struct resp_command *resp_commands(size_t *n)
{
    *n = COMMANDS;
    return commands;
}

const struct resp_command *resp_find(struct slice name)
{
    char word[NAME_BYTES] = "";
    size_t low = 0;
    size_t high = COMMANDS;
    if (name.len >= NAME_BYTES) {
        return NULL;
    }
    memcpy(word, name.len > 0 ? name.data : (const uint8_t *)"", name.len);
    if (strlen(word) != name.len) {
        return NULL; /* it has a 0 within, or at its end */
    }
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcasecmp(word, commands[middle].name);
        if (order == 0) {
            return &commands[middle];
        }
        low = order > 0 ? middle + 1 : low;
        high = order < 0 ? middle : high;
    }
    return NULL;
}

/* ---- what is missing ---------------------------------------------------------------------------------- */

#define MISSING_BYTES 20u /* no name is longer */

/* Names between blanks. */
static const struct {
    const char *names;
    const char *why;
} missing[] = {
    {" blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange "
     "lrem lset "
     "ltrim rpop rpoplpush rpush rpushx ",
     "values are strings, there are no lists"},
    {" hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx "
     "hstrlen "
     "hvals ",
     "values are strings, there are no hashes"},
    {" sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove spop "
     "srandmember "
     "srem sscan sunion sunionstore ",
     "values are strings, there are no sets"},
    {" bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard zinterstore "
     "zlexcount "
     "zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem "
     "zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank "
     "zscan zscore "
     "zunion zunionstore geoadd geodist geohash geopos georadius georadiusbymember geosearch geosearchstore ",
     "values are strings, there are no sorted sets"},
    {" xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid "
     "xtrim ",
     "there are no streams; dkvctl watch tells of changes"},
    {" pfadd pfcount pfmerge bitcount bitfield bitfield_ro bitop bitpos getbit setbit ",
     "values are strings, there are no bits and counters in them"},
    {" eval evalsha eval_ro evalsha_ro fcall fcall_ro function script ",
     "there are no scripts; see dkvctl lock and dkvctl txn"},
    {" subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe publish spublish pubsub "
     "monitor ",
     "there are no channels; dkvctl watch tells of changes"},
    {" flushall flushdb keys ", "it would touch every key at once; see SCAN, and dkvctl delete --prefix"},
    {" move swapdb ", "there is database 0 alone"},
    {" acl bgrewriteaof bgsave debug failover latency memory migrate module psync replconf replicaof reset "
     "restore "
     "role save lastsave shutdown slaveof slowlog sync ",
     "nodes are looked after with dkvctl and dkvd"},
    {" copy dump expiretime getrange incrbyfloat lcs msetnx object pexpiretime randomkey rename "
     "renamenx "
     "setrange sort sort_ro substr time touch ",
     "the store has no such operation"},
};

const char *resp_explain_missing(struct slice name)
{
    char word[MISSING_BYTES + 3];
    if (name.len == 0 || name.len > MISSING_BYTES || memchr(name.data, ' ', name.len) != NULL) {
        return NULL;
    }
    snprintf(word, sizeof word, " %.*s ", (int)name.len, (const char *)name.data);
    for (size_t i = 0; i < sizeof missing / sizeof missing[0]; i++) {
        if (strcasestr(missing[i].names, word) != NULL) {
            return missing[i].why;
        }
    }
    return NULL;
}
