/*
 * scale.h - what `scale` does to the sizes and rates that the machines are configured with.
 *
 * The machines see files that are `scale` times smaller, so whatever they compare with bytes of files shrinks too.
 * Links and disks count each byte `scale` times, and keep their rates.
 */
#ifndef DFS_SIM_SCENARIO_SCALE_H
#define DFS_SIM_SCENARIO_SCALE_H

#include "core/conf/settings.h"

/* Rounded up, so that only 0 becomes 0. */
static inline int64_t sim_scaled(int64_t bytes, int64_t scale)
{
    return (bytes + scale - 1) / scale;
}

void sim_settings_scale(struct dfs_settings *settings, int64_t scale);

#endif
