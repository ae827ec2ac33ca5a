/*
 * conversions.h - changes the form of blocks between replicas and shards, as their labels ask (labels.h).
 *
 * A conversion gives the block's stripe a goal, and repair makes the new form. A comparison then proves it (compare.h),
 * and only after that is the old form deleted. Each of these orders is checked again when it is sent (deletion.h).
 * A reversal also begins with a proof. Nothing is journaled: a new leader finds both forms, and proves again.
 *
 * Conversions share rebalance_bandwidth with moves. Those to shards wait while a data server is absent, because the
 * limit of shards per host must hold for the whole cluster.
 */
#ifndef DFS_CORE_META_COPIES_CONVERSIONS_H
#define DFS_CORE_META_COPIES_CONVERSIONS_H

#include "core/meta/server/server.h"

/* Why the waiting blocks are not being converted, with the remedy. NULL: they are, or none waits. */
const char *meta_conversions_obstacle(const struct dfs_meta *meta);
/* Whether a conversion is under way, or the next one waits only for the bandwidth. */
bool meta_conversions_are_busy(const struct dfs_meta *meta);

extern const struct dfs_gate meta_conversion_gate;

#endif
