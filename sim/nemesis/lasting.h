/* lasting.h - what faults have left behind, for the audit and the final steps. */
#ifndef DFS_SIM_NEMESIS_LASTING_H
#define DFS_SIM_NEMESIS_LASTING_H

#include "sim/world/state.h"

/* Whether the host has been given an empty disk, and never gets its own back. */
bool sim_lasting_is_wiped(const struct sim_run *run, uint32_t host);

/* Whether the only metadata server may be unable to load its state again, whatever it still has in memory. */
bool sim_lasting_metadata_is_damaged(const struct sim_run *run);

/* Whether a `quota` fault without an end has limited this account; NULL: any account or directory. */
bool sim_lasting_has_quota(const struct sim_run *run, const char *account);

#endif
