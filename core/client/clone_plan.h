/*
 * clone_plan.h - the ranges of a clone, and which of their bytes are copied instead of shared.
 *
 * A *position* is an offset in the concatenation of the sources. The copied bytes form the source of one PUT.
 */
#ifndef DFS_CORE_CLIENT_CLONE_PLAN_H
#define DFS_CORE_CLIENT_CLONE_PLAN_H

#include "core/client/client.h"

struct client_clone_plan {
    struct dfs_w_source *sources;
    uint64_t *ends; /* the position after each */
    uint32_t sources_count;
    uint64_t bytes;

    struct dfs_w_span *copies; /* by position, ascending */
    uint64_t *copied_ends;     /* the offset in the PUT's source after each */
    uint32_t copies_count;
    uint64_t copied_bytes;
};

/* false: the sum of the lengths and `wanted->offset` exceeds INT64_MAX. Close it in any case. */
[[nodiscard]] bool dfs_client_plan_init(struct client_clone_plan *plan, const struct dfs_client_clone *wanted);
void dfs_client_plan_close(struct client_clone_plan *plan);

void dfs_client_plan_copy_nothing(struct client_clone_plan *plan);
/* false: the range is empty, begins before the last one ends, or ends beyond the clone. */
[[nodiscard]] bool dfs_client_plan_copy(struct client_clone_plan *plan, uint64_t from, uint64_t to);

/* The stored bytes that lie at this offset of the PUT's source, as far as they are contiguous and at most `most`. */
struct dfs_w_source dfs_client_plan_find(const struct client_clone_plan *plan, uint64_t offset, uint64_t most);

struct client_clone_patches {
    struct dfs_w_patch *at;
    uint32_t count;
    struct dfs_w_source *sources;
    uint32_t sources_count;
};

/* Describes a commit in which position 0 lies at `offset`. The caller frees both arrays. */
struct client_clone_patches dfs_client_plan_patches(const struct client_clone_plan *plan, uint64_t offset);

/* Whether more than `ranges` separate ranges lie within some `bytes` of what is copied. */
bool dfs_client_plan_is_scattered(const struct client_clone_plan *plan, uint32_t ranges, uint64_t bytes);

#endif
