/* log_limit.h - keeps a peer that retries from filling the log. The first line is written, and then one a minute. */
#ifndef DFS_APPS_COMMON_LOG_LIMIT_H
#define DFS_APPS_COMMON_LOG_LIMIT_H

#include "core/env/env.h"

#define DFS_LOG_LIMIT_NS (60 * DFS_SECONDS)
#define DFS_LOG_LIMIT_KEYS 64

/* Zeros are a valid start. */
struct dfs_log_limit {
    struct dfs_log_limit_slot {
        uint64_t key;
        dfs_time_ns quiet_until;
        uint64_t omitted;
    } slots[DFS_LOG_LIMIT_KEYS + 1]; /* the last is shared by the keys that find no other */
};

/* Whether a line with this key may be written now. If so, *ret_omitted counts those since the previous one. */
bool dfs_log_limit_admits(struct dfs_log_limit *limit, uint64_t key, dfs_time_ns now, uint64_t *ret_omitted);

#endif
