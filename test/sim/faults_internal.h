/* faults_internal.h - shared by faults.c, which chooses what goes wrong, faults_lasting.c, whose faults do
 * not heal, and faults_loss.c, which follows a lost disk until its node is whole again. */
#ifndef DKV_TEST_SIM_FAULTS_INTERNAL_H
#define DKV_TEST_SIM_FAULTS_INTERNAL_H

#include "sim/faults.h"

/* Of a node that lost its disk. */
enum loss_stage {
    LOSS_NONE,
    LOSS_SEEMS,  /* it is only not mounted, and will be again; nobody is told */
    LOSS_FRESH,  /* down; the cluster does not know yet */
    LOSS_ASKING, /* it is being told */
    LOSS_TOLD,   /* the node may start */
    LOSS_BACK,   /* it is up; its replicas are not voters yet */
};

struct loss {
    enum loss_stage stage;
    bool cut_off;     /* it has its disk still, and perhaps runs, and is given up all the same */
    uint64_t step_ms; /* the next step of it */
};

/* A fault that a node keeps. */
struct lasting {
    uint32_t kind;
    uint32_t dice;     /* which links, how slow */
    uint64_t step_ms;  /* of one that comes again and again: the next time */
    uint64_t reset_ms; /* when connections over its cut links are next given up */
};

struct faults {
    struct sim *sim;
    uint32_t selection; /* bit i: kinds[i] happens */
    uint32_t hurt;      /* bit i: the disk of node i failed or was full once */
    uint64_t next_ms;
    uint64_t hurry_ms; /* until then faults come thick: the first handshakes are over in moments */
    uint64_t heal_ms;  /* of a cut; 0: none */
    uint64_t still_ms; /* for so long most nodes stood still */
    uint64_t full_ms[WIRE_NODES_MAX]; /* by node: until when its disk is full; 0: it is not */
    uint32_t voted;                   /* bit i: the directory of node i has begun to vote */
    bool healed;
    bool has_unlike_timings;
    struct loss losses[WIRE_NODES_MAX]; /* by node */
    uint32_t spoiled;                   /* bit i: node i keeps lasting[i] */
    struct lasting lasting[WIRE_NODES_MAX];
};

uint64_t faults_below(const struct faults *f, uint64_t n);
uint32_t faults_any_node(const struct faults *f);
uint32_t faults_victim(const struct faults *f);           /* a leader's node more often than another */
void faults_kill(struct faults *f, uint32_t node);        /* if it is up */
void faults_repair_disk(struct faults *f, uint32_t node); /* it is not full, and no write is to fail */

/* faults_lasting.c */
void lasting_turn(struct faults *f);

/* faults_loss.c */
void loss_begin(struct faults *f);
void loss_unmount(struct faults *f);
bool loss_is_at(const struct faults *f, uint32_t node);     /* it is not whole again yet */
bool loss_is_untold(const struct faults *f, uint32_t node); /* nor does the cluster know */
void loss_turn(struct faults *f);

#endif
