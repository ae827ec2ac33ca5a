/* swarm_stream.h - seeds in which the leader streams the journal to the standbys. */
#ifndef DFS_SIM_SWARM_SWARM_STREAM_H
#define DFS_SIM_SWARM_SWARM_STREAM_H

#include "sim/swarm/swarm_internal.h"

/* Enables the stream in most seeds with failover and features, and adds incidents of its own. Call it last. */
void sim_swarm_stream(struct swarm *swarm);

#endif
