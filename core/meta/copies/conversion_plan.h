/*
 * conversion_plan.h - chooses all targets of a conversion before it begins. Otherwise half-converted blocks could take
 * the last space of full disks, and none would be finished.
 */
#ifndef DFS_CORE_META_COPIES_CONVERSION_PLAN_H
#define DFS_CORE_META_COPIES_CONVERSION_PLAN_H

#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/*
 * Sets the stripe's goal and targets. If it sets no goal, the result says why, with the remedy. `coming` has, by data
 * server, the bytes that other conversions are yet to send. Shards that cannot be completed beside complete replicas
 * get the opposite goal.
 */
const char *meta_plan_conversion(struct dfs_meta *meta, struct meta_stripe *stripe, bool to_shards,
                                 const uint64_t *coming);

/* Adds what a stripe's conversion is yet to send. */
void meta_plan_add_coming(const struct dfs_meta *meta, const struct meta_stripe *stripe, uint64_t *coming);

#endif
