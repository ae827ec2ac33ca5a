/*
 * metadata.h - how often a cluster loses its metadata. It is a formula; nothing is simulated.
 *
 * Each metadata server has a whole copy on one disk of its own control host, and one surviving copy is enough to
 * recover. The hosts are spread evenly over the zones, and fail at the same rates as those of the data servers.
 */
#ifndef DFS_SIM_RISK_METADATA_H
#define DFS_SIM_RISK_METADATA_H

#include "sim/risk/estimate.h"

/* The expected number of times in a year that the last copy fails before another one has been replaced. `servers` and
 * `zones` are at least 1. */
double sim_risk_metadata_losses(uint32_t servers, uint32_t zones, const struct sim_risk_options *options);

#endif
