#include "sim/scenario/scale.h"

/* Smaller frames cost time and show nothing. */
#define FRAME_BYTES_LEAST 1000

void sim_settings_scale(struct dfs_settings *settings, int64_t scale)
{
    int64_t *const of_files[] = {&settings->block_min_bytes, &settings->block_max_bytes, &settings->frame_bytes,
                                 &settings->repair_bandwidth_bytes_per_s, &settings->rebalance_bandwidth_bytes_per_s};

    if (scale == 1)
        return;
    for (size_t i = 0; i < sizeof of_files / sizeof of_files[0]; i++)
        *of_files[i] = sim_scaled(*of_files[i], scale);
    if (settings->frame_bytes < FRAME_BYTES_LEAST)
        settings->frame_bytes = FRAME_BYTES_LEAST;
}
