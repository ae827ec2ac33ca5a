/* swarm_pages.h - bursts of listings whose pages are full, as a parallel walk of a wide tree causes them. */
#ifndef DFS_SIM_SWARM_SWARM_PAGES_H
#define DFS_SIM_SWARM_SWARM_PAGES_H

#include "sim/swarm/swarm_internal.h"

/* Adds them to some seeds. Call it after the rest of the workload is drawn. */
void sim_swarm_pages(struct swarm *swarm);

#endif
