/* swarm_s3.h - seeds with S3 gateways. */
#ifndef DFS_SIM_SWARM_SWARM_S3_H
#define DFS_SIM_SWARM_SWARM_S3_H

#include "sim/swarm/swarm_internal.h"

/* May add gateways, their faults, and other users of their files. Call it when all else is drawn. */
void sim_swarm_s3(struct swarm *swarm);

/* Adds gateways without faults, and often mounts and clients that use their files. */
void sim_swarm_gateways(struct swarm *swarm);

#endif
