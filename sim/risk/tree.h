/*
 * tree.h - one first failure, and the further failures that can follow it before the repair has finished.
 */
#ifndef DFS_SIM_RISK_TREE_H
#define DFS_SIM_RISK_TREE_H

#include "sim/risk/episode.h"
#include "sim/risk/estimate.h"

/* It must be in memory that forked processes share. */
struct sim_risk_tree {
    enum sim_unit_kind kind; /* of the first failure */
    double share;            /* selects the unit, as in sim_episode_fail */
    uint64_t random;

    /* The results. `losses` are probabilities here, given the first failure. */
    struct sim_risk_causes causes[SIM_RISK_BLOCK_PARTS];
    double repair_s;
    bool is_stuck;  /* a repair did not finish */
    bool is_broken; /* a process could not be started, or has aborted */
};

/* Adds to the cause with the same failures. If the list is full, its last cause also stands for all further ones. */
void sim_risk_cause_add(struct sim_risk_causes *causes, const struct sim_risk_cause *cause);

/* A number from 0 to below 1. */
double sim_risk_draw(uint64_t *random);

/* Fills in the results. It changes the episode, so call it in a forked process. */
void sim_risk_tree_grow(struct sim_risk_tree *tree, struct sim_episode *episode,
                        const struct sim_risk_options *options);

#endif
