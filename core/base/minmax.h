/* minmax.h - the smaller and the larger of two sizes or offsets. */
#ifndef DFS_CORE_BASE_MINMAX_H
#define DFS_CORE_BASE_MINMAX_H

#include <stdint.h>

static inline uint64_t dfs_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t dfs_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
