/*
 * exposure.h - which disks, hosts and zones hold all remaining replicas of some block. It reads the simulated disks'
 * contents as sim/replicas knows them, never the metadata server's view.
 */
#ifndef DFS_SIM_RISK_EXPOSURE_H
#define DFS_SIM_RISK_EXPOSURE_H

#include "sim/replicas/copies.h"
#include "sim/world/state.h"

/* What fails as a whole. A disk is one data server. */
enum sim_unit_kind { SIM_UNIT_DISK, SIM_UNIT_HOST, SIM_UNIT_ZONE, SIM_UNIT_KINDS };

const char *sim_unit_name(enum sim_unit_kind kind);

/* The number of the unit to which this data server (0 is d1) belongs; below the number of data servers. */
uint32_t sim_unit_of(const struct sim_run *run, enum sim_unit_kind kind, uint32_t data);

/* Units with a running server. */
struct sim_exposure {
    uint32_t fatal[SIM_UNIT_KINDS]; /* whose failure would lose a block */
    uint32_t safe[SIM_UNIT_KINDS];
    bool is_whole; /* every block that still exists has all its replicas */

    /* The blocks that lack a replica, by the number of replicas that they still have (from 1). */
    uint32_t degraded[SIM_COPIES_PLACES_MAX + 1];
};

struct sim_exposures;

/* For a run that has begun, and whose set of blocks does not change. */
struct sim_exposures *sim_exposures_new(struct sim_run *run);
void sim_exposures_free(struct sim_exposures *exposures);

/* O(blocks). */
struct sim_exposure sim_exposures_look(struct sim_exposures *exposures);

/* Selects one of the last look's safe units, of which there must be one. `share` is a random number from 0 to below 1.
 * Large units matter most, so they are preferred; *ret_weight corrects for that in a mean over all safe units. */
uint32_t sim_exposures_select(const struct sim_exposures *exposures, enum sim_unit_kind kind, double share,
                              double *ret_weight);

#endif
