/* plan.c - see plan.h. */
#include "recover/plan.h"

#include "base/mem.h"
#include "topo/map.h"

#define PLAN_NOWHERE SIZE_MAX

static uint32_t plan_life(const struct map *map, uint32_t node)
{
    const struct map_node *n = map_node(map, node);
    return n == NULL ? 0 : n->life;
}

bool plan_is_current(const struct plan *p, size_t directory)
{
    const struct found *f = &p->at[directory];
    return f->life == 0 || f->life >= plan_life(p->map, f->node); /* above: the map is an old one */
}

static const struct found_log *plan_log(const struct plan *p, uint32_t shard, size_t directory)
{
    const struct found *f = &p->at[directory];
    return shard < f->map->shard_count ? &f->logs[shard] : NULL;
}

/* The replica that the newest map has there; 0: none. */
static uint64_t plan_replica(const struct plan *p, uint32_t shard, size_t directory)
{
    const struct map_replica *r = map_replica_on(map_shard(p->map, shard), p->at[directory].node);
    return r == NULL ? 0 : r->id;
}

/* All but which one is chosen. */
static enum plan_use plan_judge(const struct plan *p, uint32_t shard, size_t directory)
{
    const struct found_log *log = plan_log(p, shard, directory);
    uint64_t replica = plan_replica(p, shard, directory);
    bool former = log != NULL && log->replica != 0 && log->replica < replica; /* ids ascend */
    if (!plan_is_current(p, directory) || former) {
        return PLAN_GIVEN_UP;
    }
    if (log == NULL || log->last == 0) {
        return PLAN_EMPTY;
    }
    return log->usable == DKV_OK ? PLAN_SPARE : PLAN_BROKEN;
}

bool plan_use(const struct plan *p, uint32_t shard, size_t directory, enum plan_use *out)
{
    const struct plan_shard *s = &p->shards[shard];
    const struct found_log *log = plan_log(p, shard, directory);
    *out = plan_judge(p, shard, directory);
    if (*out == PLAN_SPARE && s->loss != PLAN_ALL && s->from == directory) {
        *out = PLAN_CHOSEN;
    }
    return plan_replica(p, shard, directory) != 0 || (log != NULL && log->last != 0);
}

/* Is the log of the first directory further than that of the second? Of two alike the one whose state is not
 * in doubt, else the one whose journal is whole. */
static bool plan_is_further(const struct plan *p, uint32_t shard, size_t first, size_t second)
{
    const struct found_log *a = plan_log(p, shard, first);
    const struct found_log *b = plan_log(p, shard, second);
    if (a->term != b->term) {
        return a->term > b->term;
    }
    if (a->last != b->last) {
        return a->last > b->last;
    }
    if (a->in_doubt != b->in_doubt) {
        return b->in_doubt;
    }
    return found_is_damaged(&p->at[second]) && !found_is_damaged(&p->at[first]);
}

/* An empty log does not count: what it had may have been lost, and that is why the node does not vote. Nor
 * does any of a journal that is damaged, or that a snapshot has overtaken: what came later may be lost. */
static bool plan_votes(const struct plan *p, uint32_t shard, size_t directory, const struct members *members)
{
    if (plan_judge(p, shard, directory) != PLAN_SPARE || p->at[directory].overtaken ||
        found_is_damaged(&p->at[directory])) {
        return false;
    }
    uint64_t id = plan_log(p, shard, directory)->replica; /* it may be newer than all maps here */
    const struct member *m = members_find(members, id != 0 ? id : plan_replica(p, shard, directory));
    return m != NULL && m->role == MEMBER_VOTER;
}

static void plan_choose(const struct plan *p, struct plan_shard *s)
{
    s->from = PLAN_NOWHERE;
    for (size_t i = 0; i < p->n; i++) {
        const struct found_log *log = plan_log(p, s->id, i);
        enum plan_use use = plan_judge(p, s->id, i);
        if (use == PLAN_SPARE && (s->from == PLAN_NOWHERE || plan_is_further(p, s->id, i, s->from))) {
            s->from = i;
        }
        if (log != NULL && use != PLAN_GIVEN_UP && log->commit > s->commit) {
            s->commit = log->commit;
        }
    }
}

/* A damaged journal may have lost the notes that show it to be of another history than the voters here. */
static void plan_weigh(const struct plan *p, struct plan_shard *s)
{
    if (s->from == PLAN_NOWHERE) {
        s->loss = PLAN_ALL;
        s->voters = map_shard(p->map, s->id)->replica_count;
        return;
    }
    const struct found_log *chosen = plan_log(p, s->id, s->from);
    s->voters = (uint32_t)members_voters(&chosen->members);
    for (size_t i = 0; i < p->n; i++) {
        s->here += plan_votes(p, s->id, i, &chosen->members);
    }
    bool elected = s->here > s->voters / 2 && s->commit <= chosen->last && !found_is_damaged(&p->at[s->from]);
    s->loss = elected ? PLAN_NONE : PLAN_UNKNOWN;
}

/* One that has lost the note of its life has to be the directory of the present one; one that has lost all
 * its headers is taken for it. */
static bool plan_is_stranger(const struct plan *p, const struct found *to, const struct found *f)
{
    uint32_t life = f->life == 0 && found_is_damaged(f) ? plan_life(p->map, f->node) : f->life;
    const struct found_peer *known = f->node <= to->map->node_count ? &to->peers[f->node - 1] : NULL;
    return known != NULL && !f->headless && life != 0 && known->life == life &&
           memcmp(known->incarnation, f->incarnation, sizeof f->incarnation) != 0;
}

/* Of two that have a say: do they go together? */
static bool plan_match(const struct plan *p, struct plan_clash *clash)
{
    const struct found *first = &p->at[clash->first];
    const struct found *second = &p->at[clash->second];
    if (first->node == second->node) {
        clash->kind = PLAN_TWINS;
        return false;
    }
    clash->kind = PLAN_STRANGER;
    return !plan_is_stranger(p, first, second);
}

static dkv_err plan_match_all(const struct plan *p, struct plan_clash *clash)
{
    for (size_t i = 0; i < p->n; i++) {
        for (size_t j = 0; j < p->n; j++) {
            *clash = (struct plan_clash){.first = i, .second = j};
            if (i != j && plan_is_current(p, i) && plan_is_current(p, j) && !plan_match(p, clash)) {
                return DKV_CONFIG;
            }
        }
    }
    return DKV_OK;
}

dkv_err plan_make(const struct found *at, size_t n, struct plan *out, struct plan_clash *clash)
{
    *out = (struct plan){.at = at, .n = n, .map = at[0].map};
    for (size_t i = 1; i < n; i++) {
        if (at[i].cluster != at[0].cluster) {
            *clash = (struct plan_clash){.kind = PLAN_CLUSTERS, .first = 0, .second = i};
            return DKV_CONFIG;
        }
        out->map = at[i].map->epoch > out->map->epoch ? at[i].map : out->map;
    }
    dkv_err err = plan_match_all(out, clash);
    if (err != DKV_OK) {
        return err;
    }
    out->shards = mem_zalloc(out->map->shard_count, sizeof *out->shards);
    if (out->shards == NULL) {
        return DKV_NO_MEMORY;
    }
    for (uint32_t i = 0; i < out->map->shard_count; i++) {
        out->shards[i].id = i;
        plan_choose(out, &out->shards[i]);
        plan_weigh(out, &out->shards[i]);
    }
    return DKV_OK;
}

void plan_fini(struct plan *p)
{
    mem_free(p->shards);
    *p = (struct plan){0};
}

uint32_t plan_count(const struct plan *p, enum plan_loss loss)
{
    uint32_t n = 0;
    for (uint32_t i = META_GROUP + 1; i < p->map->shard_count; i++) {
        n += p->shards[i].loss == loss;
    }
    return n;
}

uint64_t plan_unsure(const struct plan *p, uint32_t shard)
{
    const struct plan_shard *s = &p->shards[shard];
    if (s->loss == PLAN_ALL) {
        return 0;
    }
    uint64_t last = plan_log(p, shard, s->from)->last;
    return last > s->commit ? last - s->commit : 0;
}
