/* swarm_stream.h - seeds in which the leader streams the journal to the standbys. */
#ifndef DFS_SIM_SWARM_SWARM_STREAM_H
#define DFS_SIM_SWARM_SWARM_STREAM_H

#include "sim/swarm/swarm_internal.h"

/* Enables the stream in some seeds with two metadata servers, and adds incidents of the stream. Call it last. */
void sim_swarm_stream(struct swarm *swarm);

/* Whether the metadata servers can have further faults, beside those that are drawn. */
bool sim_swarm_takes_incident(const struct swarm *swarm, bool loses_disk);

#endif
