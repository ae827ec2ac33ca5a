/*
 * swarm.h - draws a scenario from a seed: cluster, settings, workload, network, disks and faults.
 *
 * A seed is drawn as the words of a scenario file and read like one. The rows of the language's tables say what is drawn
 * for a key (SIM_DRAWN), or why it is left out; what hangs together, such as faults, is drawn here.
 *
 * Clusters have 3 to 7 data servers, zones, clients, 2 or 3 copies and small disks. Some have sites, narrow uplinks, hosts
 * that are not like the others or join later, and files from the beginning. Settings are drawn within limits:
 * small frames, pages, reports and batches, unusual timeouts, short leases. One in eight internal limits of the
 * machines (bounds.h of each role) is drawn too, down to one. Every kind of fault of the language occurs, except
 * restart and random: crashes that end and several faults together stand for them. In most seeds a server is away long
 * enough to be evicted.
 *
 *   - Within the budget: at most replication - 1 data servers fail at a time. The next one fails only when the cluster
 *     had time to repair, and as many servers as there are copies stay for good. So no acknowledged file may be lost.
 *     Metadata, auth and clients also crash and stall, and sometimes the power fails for all hosts.
 *   - Four seeds in ten have a day that operators know (swarm_days.c): metadata starts on a backup or an empty
 *     directory, all disks vanish for a moment, a drained server is switched off. Copies may then be out of reach
 *     everywhere, but only destroyed within the budget.
 *   - A quarter have a storm (swarm_storm.c): temporary faults without a budget, aimed at state transitions and at
 *     background work. Some others have a loss from which an operator recovers (swarm_recoveries.c), also with standbys
 *     that lag or are damaged.
 *   - Operators change settings, replication, control hosts and quotas (swarm_control.c). Programs continue after the
 *     refusals that a quota causes.
 *   - One in ten tests only mounts (swarm_mounts.c): small caches, lost sessions, errors of their disks.
 *   - One in ten also has S3 gateways, whose paths mounts and other clients use too (swarm_s3.c).
 *   - In one of 25, a client asks for many full pages of a listing at once (swarm_pages.c).
 *   - In one of 25, data servers stay partly broken for over a minute (swarm_partial.c).
 *   - One in 25 restores three metadata backups in a row (swarm_backups.c).
 *   - A quarter end with the operator's lifecycle (sim/operator/lifecycle.h), if no server is left with a fault.
 *     Most of these runs also use ACLs, other extended attributes and unnamed files.
 *   - One seed in ten goes beyond the budget: as many servers as there are copies, or more, are lost for good within an
 *     interval. Reading a file that only they had must give DATA_LOST, and fsck must name it. All others must be
 *     readable.
 *   - When the workload ends, most faults end too. Lost servers stay down, and some stay cut off, paused or slow. The
 *     rest must finish within `settle`. If it does not (exit 4), the reason names the operation or block, its holders,
 *     the explanation of metadata, and the hosts with faults.
 */
#ifndef DFS_SIM_SWARM_SWARM_H
#define DFS_SIM_SWARM_SWARM_H

#include "sim/scenario/scenario.h"

/* Fills *scenario, which needs no initialisation, with the scenario of this seed. Close it with sim_scenario_close. */
void sim_swarm_draw(uint64_t seed, uint32_t metadata, struct sim_scenario *scenario);

/* Gives the drawn scenario so many metadata servers. Several have troubles of their own, which depend on the seed too. */
void sim_swarm_metadata(uint64_t seed, uint32_t servers, struct sim_scenario *scenario);

/* The same before it is read: as sim_scenario_text writes it, with `repeat` and the like. It cannot be run. */
void sim_swarm_words(uint64_t seed, struct sim_scenario *scenario);

/* Sets the name and description to those of this seed. */
void sim_swarm_name(uint64_t seed, struct sim_scenario *scenario);

#endif
