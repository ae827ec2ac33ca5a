/* damage.h - the fault `bit_rot` with `startup`: damage that only the server's next start would meet. */
#ifndef DFS_SIM_NEMESIS_DAMAGE_H
#define DFS_SIM_NEMESIS_DAMAGE_H

#include "net_sim/disk_sim.h"

/* Flips a bit in each journal segment, checkpoint, file of accounts and marker, so that no older file can replace the
 * newest. Returns the number of files. */
uint64_t sim_damage_startup(struct sim_disk *disk, uint64_t salt);

#endif
