/*
 * swarm.h - draws a scenario from a seed: cluster, settings, workload, network, disks and faults.
 *
 * A seed is drawn as the words of a scenario file and read like one. The rows of the language's tables say what is drawn
 * for a key (SIM_DRAWN), or why it is left out; what hangs together, such as faults, is drawn here.
 *
 * README.md describes the kinds of seeds, and the combinations that are not drawn.
 */
#ifndef DFS_SIM_SWARM_SWARM_H
#define DFS_SIM_SWARM_SWARM_H

#include "sim/scenario/scenario.h"

/* Fills *scenario, which needs no initialisation, with the scenario of this seed. Close it with sim_scenario_close.
 * `metadata` is the number of metadata servers; 0: the seed decides. */
void sim_swarm_draw(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario);

/* The same before it is read: as sim_scenario_text writes it, with `repeat` and the like. It cannot be run. */
void sim_swarm_words(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario);

/* Sets the name, and the first sentence of the description, to those of this seed. */
void sim_swarm_name(uint64_t seed, struct sim_scenario *scenario);

#endif
