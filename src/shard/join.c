/* join.c - verdicts on other nodes, and the count of those who know this one. */
#include "shard/join.h"

void join_init(struct join *j, const struct map *map, uint32_t self)
{
    *j = (struct join){.map = map, .self = self};
}

void join_remember(struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES],
                   uint32_t life)
{
    if (node == 0 || node > j->map->node_count) {
        return; /* a node of a later map than this one */
    }
    j->nodes[node].known = true;
    j->nodes[node].life = life;
    memcpy(j->nodes[node].incarnation, incarnation, PEER_INCARNATION_BYTES);
}

void join_disown(struct join *j, uint32_t node)
{
    memset(j->nodes[node].incarnation, 0, PEER_INCARNATION_BYTES);
}

bool join_is_disowned(const struct join *j, uint32_t node)
{
    static const uint8_t nobody[PEER_INCARNATION_BYTES];
    return j->nodes[node].known && memcmp(j->nodes[node].incarnation, nobody, sizeof nobody) == 0;
}

void join_describe(const struct join *j, struct peer_identity *me)
{
    me->epoch = j->map->epoch;
    me->life = j->voting ? j->life : map_node(j->map, j->self)->life;
    me->voting = j->voting || j->announced == me->life;
}

static bool join_is_recorded(const struct join *j, uint32_t node, const uint8_t *incarnation)
{
    return j->nodes[node].known &&
           memcmp(j->nodes[node].incarnation, incarnation, PEER_INCARNATION_BYTES) == 0;
}

bool join_is_taken(const struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES],
                   uint32_t life)
{
    return j->nodes[node].known && !join_is_recorded(j, node, incarnation) && j->nodes[node].life >= life;
}

/* The life that the caller's directory is of, or will be of when it begins to vote. */
static uint32_t join_life_of(const struct join *j, const struct peer_identity *who)
{
    return who->voting ? who->life : map_node(j->map, who->node)->life;
}

enum join_verdict join_judge(const struct join *j, const struct peer_identity *who)
{
    if (who->cluster != j->map->cluster) {
        return JOIN_OTHER_CLUSTER;
    }
    const struct map_node *node = map_node(j->map, who->node);
    if (node == NULL || who->node == j->self || strcmp(node->name, who->name) != 0) {
        return JOIN_UNKNOWN_NODE;
    }
    uint32_t life = join_life_of(j, who);
    if (life < node->life) {
        return JOIN_REPLACED;
    }
    if (join_is_taken(j, who->node, who->incarnation, life)) {
        return JOIN_IMPOSTOR;
    }
    if (join_is_recorded(j, who->node, who->incarnation) && j->nodes[who->node].life >= life) {
        return JOIN_WELCOME;
    }
    return who->voting ? JOIN_RECORD : JOIN_WELCOME;
}

bool join_knows(const struct join *j, uint32_t node, const uint8_t incarnation[PEER_INCARNATION_BYTES])
{
    return join_is_recorded(j, node, incarnation) && j->nodes[node].life >= map_node(j->map, node)->life;
}

bool join_hears(const struct join *j, const struct peer_identity *who)
{
    if (who == NULL || who->node == 0 || who->node > j->map->node_count) {
        return false;
    }
    return join_knows(j, who->node, who->incarnation);
}

void join_meet(struct join *j, const struct peer_identity *who)
{
    if (!j->voting && !who->voting) {
        j->nodes[who->node].has_met = true;
        memcpy(j->nodes[who->node].met, who->incarnation, PEER_INCARNATION_BYTES);
    }
}

bool join_vouches(const struct join *j, const struct peer_identity *who)
{
    bool has_met = j->nodes[who->node].has_met &&
                   memcmp(j->nodes[who->node].met, who->incarnation, PEER_INCARNATION_BYTES) == 0;
    return join_hears(j, who) || (has_met && map_node(j->map, j->self)->life == 1);
}

void join_answered(struct join *j, const struct peer_identity *who, bool knows_us)
{
    bool is_new = !who->voting && who->life == 1; /* one that replaces another shows that there is a past */
    enum join_answer answer = is_new ? JOIN_NEW : who->voting && knows_us ? JOIN_KNOWS_US : JOIN_STRANGER;
    uint32_t life = map_node(j->map, j->self)->life;
    bool is_recorded_now = knows_us && life == j->announced; /* else merely met, or for an earlier life */
    j->nodes[who->node].answer = answer;
    j->nodes[who->node].knows_life = is_recorded_now ? life : 0;
    j->epoch = who->epoch > j->epoch ? who->epoch : j->epoch;
}

void join_refused(struct join *j, uint32_t node)
{
    j->nodes[node].answer = JOIN_KNOWS_ANOTHER;
}

void join_link(struct join *j, uint32_t node, bool up)
{
    j->nodes[node].up = up;
}

bool join_is_replaced(const struct join *j)
{
    return j->voting && j->life < map_node(j->map, j->self)->life;
}

bool join_may_vote(const struct join *j)
{
    uint32_t answered = 1; /* this node */
    uint32_t agreed = 1;   /* of those: new, or they know us */
    bool stranger = false; /* someone reachable votes and has never heard of us */
    for (uint32_t id = 1; id <= j->map->node_count; id++) {
        if (id == j->self || j->nodes[id].answer == JOIN_SILENT) {
            continue;
        }
        if (j->nodes[id].answer == JOIN_KNOWS_ANOTHER) {
            return false;
        }
        answered++;
        agreed += j->nodes[id].answer != JOIN_STRANGER;
        stranger = stranger || (j->nodes[id].up && j->nodes[id].answer == JOIN_STRANGER);
    }
    if (j->map->epoch < j->epoch) {
        return false; /* the replicas this map names may be those of a former life */
    }
    if (answered == j->map->node_count) {
        return true;
    }
    return !stranger && agreed > j->map->node_count / 2;
}

bool join_is_known(const struct join *j)
{
    uint32_t knowing = 1; /* this node */
    for (uint32_t id = 1; id <= j->map->node_count; id++) {
        knowing += j->nodes[id].knows_life == map_node(j->map, j->self)->life;
    }
    return knowing > j->map->node_count / 2;
}
