/*
 * exclusions.h - the names that were recalled singly, and which replies therefore must not be cached.
 *
 * Other hosts may change such a name for DFS_EXCLUDED_NS without another recall. What counts is when a request was
 * sent, because its reply may arrive at any time. Exclusions are not kept in nodes, which a lease outlives.
 */
#ifndef DFS_CORE_FILES_STATE_EXCLUSIONS_H
#define DFS_CORE_FILES_STATE_EXCLUSIONS_H

#include "core/base/time.h"

#include <stdint.h>

#define FILES_EXCLUSIONS_MAX 256

struct files_exclusion {
    uint64_t folder;
    uint64_t hash; /* of the name; a collision only costs requests */
    dfs_time_ns until;
};

/* Begin with zeros. */
struct files_exclusions {
    struct files_exclusion ring[FILES_EXCLUSIONS_MAX];
    uint64_t added;
    dfs_time_ns forgotten_until; /* of the last one that was overwritten */
};

/* Returns when the exclusion ends; 0: there is no room for it. */
dfs_time_ns dfs_files_exclusions_add(struct files_exclusions *exclusions, uint64_t folder, const char *name,
                                     dfs_time_ns now);

/* Whether the name may have changed since the reply to a request of that time. NULL: any name in the directory. */
bool dfs_files_exclusions_cover(const struct files_exclusions *exclusions, uint64_t folder, const char *name,
                                dfs_time_ns asked_at);

#endif
