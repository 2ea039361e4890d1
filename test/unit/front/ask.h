/* ask.h - requests to the nodes of a simulated cluster, each waited for. */
#ifndef DKV_TEST_UNIT_FRONT_ASK_H
#define DKV_TEST_UNIT_FRONT_ASK_H

#include "sim/world.h"

struct asked {
    struct router_call call;
    bool done;
    struct reply reply; /* without its slices */
    char value[64];
    char node[NODE_NAME_MAX + 1];
    char detail[256];
    uint8_t token[128];
    size_t token_len;
    uint32_t items; /* of a page */
    char next[64];
};

/* The callback of a call within a struct asked. */
void asked_done(struct router_call *call, const struct reply *reply);

/* Ask that node; no time passes. */
void ask_begin(struct world *w, uint32_t node, struct request request, struct asked *a);

/* The same, and let time pass until it answers. */
void ask(struct world *w, uint32_t node, const struct request *request, struct asked *a);

/* Put the key k through that node: what it answers. */
dkv_err put_at(struct world *w, uint32_t node);

/* The same of a delete of that key. */
dkv_err delete_at(struct world *w, uint32_t node, const char *key);

/* Ask that node for "member replace" of the one of that name: it has to be done. */
void give_up(struct world *w, uint32_t node, const char *name);

/* n words that do not compress. */
void fill_noise(struct rng *rng, uint64_t *words, size_t n);

/* Put so many keys, k0 and on, through that node, each with a value that does not compress. */
void put_noise(struct world *w, uint32_t node, unsigned keys, size_t bytes);

/* 7, or DKV_TEST_SEED: a test is to hold for any. */
uint64_t test_seed(void);

/* A cluster of that seed in which every shard is led by its first replica. One message in 50 is up to 60 ms
 * late, so who counts on times calls net_sim_calm(). */
struct world *running(uint32_t nodes, uint32_t shards);

/* Its two steps, for who changes a setting between them. */
struct world *unstarted(uint32_t nodes, uint32_t shards);
struct world *started(struct world *w);

/* One with journals that take large values and keep as much as those of the server do. */
struct world *running_large(uint32_t nodes, uint32_t shards);

/* Let time pass. */
void pass_ms(struct world *w, uint64_t ms);

/* Two nodes lose sight of each other, or one of all others; or they find each other again. */
void cut_link(struct world *w, uint32_t a, uint32_t b, bool is_cut);
void cut_off(struct world *w, uint32_t node, bool is_cut);

/* A node hears from another, as from the shard's leader, of a snapshot so far ahead of its log. There is no
 * such file. */
void offer_snapshot(struct world *w, uint32_t to, uint32_t shard, uint32_t from, uint64_t ahead);

/* The last entry in the log of that key's shard, as node 1 hears it. */
uint64_t index_of(struct world *w, const char *key);

struct request put(const char *key, const char *value);
struct request get(const char *key, enum consistency consistency);
struct request replacement(const char *node);
struct request handover(uint32_t shard, const char *node);

/* A key of that shard, written to key. */
const char *key_in(const struct world *w, uint32_t shard, char key[16]);

/* The token of an answer, for the next request. It points into a. */
struct slice asked_token(const struct asked *a);

#endif
