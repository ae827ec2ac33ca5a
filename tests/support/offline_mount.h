/* offline_mount.h - enough to restore a mount's machine that is never stepped. */
#ifndef DFS_TESTS_SUPPORT_OFFLINE_MOUNT_H
#define DFS_TESTS_SUPPORT_OFFLINE_MOUNT_H

#include "core/files/handover.h"

#include <string.h>

static inline void offline_random(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    (void)ctx, (void)purpose;
    memset(bytes, 7, count);
}

static inline void offline_trace(void *ctx, const struct dfs_trace *trace)
{
    (void)ctx, (void)trace;
}

static const struct dfs_env offline_env = {.rng = &(const struct dfs_rng_ops){.random = offline_random},
                                           .trace = &(const struct dfs_trace_ops){.trace = offline_trace}};
static const struct dfs_files_config offline_config = {
    .client = {.parallel = 1, .frame_bytes = DFS_CHUNK_BYTES}, .is_mount = true, .memory_bytes = 1 << 20};

#endif
