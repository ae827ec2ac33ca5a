/*
 * layout.h - the disk, host and zone of every server of a scenario.
 */
#ifndef DFS_SIM_RISK_LAYOUT_H
#define DFS_SIM_RISK_LAYOUT_H

#include "sim/scenario/scenario.h"

struct sim_layout_server {
    struct sim_has has;
    uint32_t disk; /* see sim_layout_disk_of */
    uint32_t host; /* the number of the first server on its machine */
    uint32_t zone; /* SIM_ZONE_NONE: unknown */
};

struct sim_layout {
    const struct sim_scenario *scenario;
    struct sim_host_counts counts;
    struct sim_layout_server *servers; /* by their numbers in the scenario, which include the clients */
    uint32_t count;
    uint32_t zones; /* with data servers */
    bool has_data[DFS_ZONES_MAX];
};

/* The scenario must outlive the layout. */
void sim_layout_init(struct sim_layout *layout, const struct sim_scenario *scenario);
void sim_layout_close(struct sim_layout *layout);

bool sim_layout_is_data(const struct sim_layout *layout, uint32_t number);

/* The number of the first data server with the same "filesystem", or else `number`. */
uint32_t sim_layout_disk_of(const struct sim_scenario *scenario, uint32_t number);

#endif
