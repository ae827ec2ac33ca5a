/*
 * metadata.h - how often a cluster loses its metadata. It is a formula; nothing is simulated.
 *
 * Each metadata server has a whole copy on a disk of its own, and one surviving copy is enough to recover. Their hosts
 * and zones fail at the same rates as those of the data servers.
 */
#ifndef DFS_SIM_RISK_METADATA_H
#define DFS_SIM_RISK_METADATA_H

#include "sim/risk/estimate.h"

/* Hosts whose zone is unknown are spread evenly over the zones of the data servers. */
struct sim_risk_control sim_risk_control_of(const struct sim_scenario *scenario);

/* The expected number of times in a year that the last copy fails before another one has been replaced. */
double sim_risk_metadata_losses(const struct sim_risk_control *control, const struct sim_risk_options *options);

#endif
