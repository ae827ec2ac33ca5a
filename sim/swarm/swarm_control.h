/* swarm_control.h - draws changes of the settings, the data secrets, the control hosts and the leader. */
#ifndef DFS_SIM_SWARM_SWARM_CONTROL_H
#define DFS_SIM_SWARM_SWARM_CONTROL_H

#include "sim/swarm/swarm_internal.h"

/* Call both after all other faults are drawn. The second is for several metadata servers. */
void sim_swarm_control(const struct swarm *swarm);
void sim_swarm_control_metadata(const struct swarm *swarm);

#endif
