/* scenario_show.c - commands that let time go by, and those that say what there is. */
#include "front/info.h"
#include "shard/balance.h"
#include "shard/drift.h"
#include "shard/snapshots_internal.h"
#include "sim/oracle.h"
#include "sim/scenario.h"

#include <stdarg.h>
#include <stdio.h>

#define SETTLE_MS 20000u

void scenario_say(struct scenario *s, const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    buf_printf(&s->out, "  %s\n", line);
}

/* ---- time --------------------------------------------------------------------------------------------- */

/* What is missing until all replicas are equal; NULL: nothing. */
static const char *lacks(struct scenario *s, const struct map_shard *shard)
{
    struct world *w = s->sim.world;
    struct replica *leader = world_replica(w, world_leader(w, shard->id), shard->id);
    if (leader == NULL) {
        return "no leader";
    }
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        struct replica *r = world_replica(w, shard->replicas[i].node, shard->id);
        struct members m;
        uint64_t index;
        if (r == NULL || replica_self(r) != shard->replicas[i].id ||
            replica_status(r)->applied != oracle_applied(s->sim.oracle, shard->id)) {
            return "a replica is behind";
        }
        if (!group_members(replica_group(r), &m, &index) || members_voters(&m) != shard->replica_count) {
            return "a replica does not vote yet";
        }
        if (r != leader && !balance_is_close(leader, replica_self(r), BALANCE_CLOSE)) {
            return "the leader takes a replica to be far behind";
        }
    }
    return NULL;
}

static bool act_settle(struct scenario *s)
{
    struct world *w = scenario_stage(s);
    const char *what = "";
    for (uint64_t end = w->now_ms + SETTLE_MS; what != NULL && w->now_ms < end;) {
        for (uint64_t next = w->now_ms + 10; w->now_ms < next;) {
            world_step(w, next);
        }
        const struct map *map = world_map(w);
        what = NULL;
        for (uint32_t i = 0; i < map->shard_count && what == NULL; i++) {
            what = lacks(s, &map->shards[i]);
        }
    }
    scenario_say(s, "%s", what == NULL ? "all equal" : what);
    return true;
}

static uint64_t pieces_to(const struct world *w, uint32_t node)
{
    uint64_t sum = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        sum += net_sim_frames(w->net, i, node, FRAME_PIECE);
    }
    return sum;
}

static size_t in_doubt(const struct world *w, uint32_t shard)
{
    size_t n = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        n += w->hosts[i].up && node_is_in_doubt(w->hosts[i].node, shard);
    }
    return n;
}

static void until_doubt(struct scenario *s, uint32_t shard, bool any)
{
    struct world *w = s->sim.world;
    for (uint64_t end = w->now_ms + SETTLE_MS; (in_doubt(w, shard) > 0) != any && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    scenario_say(s, (in_doubt(w, shard) > 0) == any ? "so it is" : "not in all that time");
}

bool scenario_act_time(struct scenario *s, char **words, size_t n)
{
    struct world *w = scenario_stage(s);
    if (strcmp(words[0], "settle") == 0) {
        return act_settle(s);
    }
    if (strcmp(words[0], "until") == 0 && n == 3 && strcmp(words[1], "piece") != 0) {
        until_doubt(s, scenario_number(words[2]), strcmp(words[1], "doubt") == 0);
        return true;
    }
    if (strcmp(words[0], "until") == 0) {
        uint32_t node = n == 3 ? scenario_node(s, words[2]) : 0;
        uint64_t before = pieces_to(w, node);
        for (uint64_t end = w->now_ms + SETTLE_MS; pieces_to(w, node) == before && w->now_ms < end;) {
            world_step(w, w->now_ms + 1);
        }
        scenario_say(s, pieces_to(w, node) > before ? "a piece is on its way" : "no piece in all that time");
        return true;
    }
    for (uint64_t end = w->now_ms + (n > 1 ? scenario_duration(words[1]) : 0); w->now_ms < end;) {
        world_step(w, end);
    }
    return n > 1;
}

/* ---- what there is to see ----------------------------------------------------------------------------- */

static bool act_status(struct scenario *s)
{
    struct world *w = scenario_stage(s);
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct host *h = &w->hosts[i];
        if (h->up) {
            const struct map *map = node_map(h->node);
            scenario_say(s, "n%u up, %s, program of level %u, map of level %u, epoch %llu", i,
                         node_is_voting(h->node) ? "voting" : "not voting",
                         h->level == 0 ? MAP_FEATURE_LEVEL : h->level, map->feature_level,
                         (unsigned long long)map->epoch);
        } else if (h->ended != 0) {
            scenario_say(s, "n%u ended with exit code %u: %s", i, h->ended, h->why);
        } else {
            scenario_say(s, "n%u down", i);
        }
    }
    return true;
}

static bool act_leaders(struct scenario *s)
{
    const struct map *map = world_map(s->sim.world);
    uint32_t led = 0;
    uint32_t shards = 0;
    for (uint32_t i = 0; i < map->shard_count; i++) {
        if (map->shards[i].id != META_GROUP) {
            shards++;
            led += world_leader(s->sim.world, map->shards[i].id) != 0;
        }
    }
    scenario_say(s, "%u of %u", led, shards);
    return true;
}

/* The highest that any of its replicas knows. */
static void act_term(struct scenario *s, uint32_t shard)
{
    const struct world *w = s->sim.world;
    uint64_t term = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct replica *r = world_replica(w, i, shard);
        term = r != NULL && replica_status(r)->term > term ? replica_status(r)->term : term;
    }
    scenario_say(s, s->term == 0 ? "noted" : term == s->term ? "the same" : "another");
    s->term = term;
}

static void act_doubt(struct scenario *s, uint32_t shard)
{
    const struct world *w = s->sim.world;
    const struct host *leader = &w->hosts[world_leader(w, shard)];
    struct drift_status status = {.in_doubt = false};
    if (leader->id != 0) {
        node_drift(leader->node, shard, &status);
    }
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (w->hosts[i].up && node_is_in_doubt(w->hosts[i].node, shard)) {
            scenario_say(s, "n%u is in doubt%s", i, i == leader->id ? ", and leads" : "");
        }
    }
    scenario_say(s, "%s; %s",
                 oracle_is_sound(s->sim.oracle, shard) ? "all states are right" : "a state is wrong",
                 status.undecided ? "undecided" : "no alarm");
}

/* What a node says of disks in its health. */
static void act_disk(struct scenario *s, uint32_t node)
{
    struct buf words = {0};
    const struct host *h = node == 0 ? NULL : &s->sim.world->hosts[node];
    if (h == NULL || !h->up) {
        buf_put_text(&words, "that node is down");
    } else {
        node_explain_disk(h->node, &words);
    }
    scenario_say(s, "%.*s", words.len == 0 ? 4 : (int)words.len,
                 words.len == 0 ? "well" : (const char *)words.data);
    buf_fini(&words);
}

/* The first check of its health that fails. */
static void act_health(struct scenario *s, uint32_t node)
{
    struct info_check check = {0};
    const struct host *h = node == 0 ? NULL : &s->sim.world->hosts[node];
    if (h == NULL || !h->up) {
        scenario_say(s, "that node is down");
        return;
    }
    info_first_failure(h->router, &check);
    scenario_say(s, "%s", check.reason.len == 0 ? "healthy" : buf_text(&check.reason));
    buf_fini(&check.reason);
}

/* A journal that lets go of nothing grows with every write. */
static void act_journal(struct scenario *s, uint32_t node)
{
    const struct host *h = node == 0 ? NULL : &s->sim.world->hosts[node];
    if (h == NULL || !h->up) {
        scenario_say(s, "that node is down");
        return;
    }
    bool much = snapshots_are_urgent(h->node->snapshots);
    scenario_say(s, much ? "holds back more than it may" : "lets go of what is not needed");
}

bool scenario_act_show(struct scenario *s, char **words, size_t n)
{
    const struct world *w = scenario_stage(s);
    if (strcmp(words[0], "status") == 0) {
        return act_status(s);
    }
    if (strcmp(words[0], "commands") == 0) {
        scenario_say(s, "of version %u", s->sim.command_version);
        return true;
    }
    if (strcmp(words[0], "leaders") == 0) {
        return act_leaders(s);
    }
    if (n < 2) {
        return false;
    }
    if (strcmp(words[0], "disk") == 0) {
        act_disk(s, scenario_node(s, words[1]));
    } else if (strcmp(words[0], "health") == 0) {
        act_health(s, scenario_node(s, words[1]));
    } else if (strcmp(words[0], "journal") == 0) {
        act_journal(s, scenario_node(s, words[1]));
    } else if (strcmp(words[0], "doubt") == 0) {
        act_doubt(s, scenario_number(words[1]));
    } else if (strcmp(words[0], "term") == 0) {
        act_term(s, scenario_number(words[1]));
    } else if (strcmp(words[0], "leader") == 0) {
        uint32_t leader = world_leader(w, scenario_number(words[1]));
        scenario_say(s, leader == 0 ? "none" : "n%u", leader);
    } else if (strcmp(words[0], "pieces") == 0) {
        scenario_say(s, "%llu", (unsigned long long)pieces_to(w, scenario_node(s, words[1])));
    } else if (strcmp(words[0], "installed") == 0) {
        uint32_t node = scenario_node(s, words[1]);
        scenario_say(s, oracle_has_installed(s->sim.oracle, node) ? "yes" : "no");
    } else {
        uint32_t node = scenario_node_at(s, words, n);
        struct replica *r = world_replica(w, node, scenario_number(words[1]));
        scenario_say(s, r == NULL                       ? "no replica there"
                        : replica_status(r)->first == 1 ? "begins with its first entry"
                                                        : "begins later");
    }
    return true;
}
