/*
 * plan.h - which bytes of a file are sent when it is stored. The rest are blocks that the version before it has.
 */
#ifndef DFS_CORE_FILES_DIRTY_PLAN_H
#define DFS_CORE_FILES_DIRTY_PLAN_H

#include "core/files/dirty/layout.h"

/* Bytes that are sent. */
struct files_range {
    uint64_t from;
    uint64_t to;
};

struct files_plan {
    struct files_range *ranges; /* in order */
    uint32_t ranges_count;
    struct dfs_client_part *parts; /* of the PUT */
    uint32_t appended;             /* the last so many parts hold the appended bytes */
    uint32_t parts_count;          /* 0: the whole file is sent */
    /* For patch.h, instead of parts. Of `edit`, only the fields about patches are set. */
    bool is_patch;
    struct dfs_w_patch *patches;
    uint32_t patches_count;
    struct dfs_w_edit edit;
};

/* What a plan is made from. */
struct files_plan_input {
    const struct files_layout *layout; /* of the base version */
    uint64_t append_from;              /* the bytes from here on get blocks of their own, because they may move */
    uint64_t size_bytes;
    uint64_t most_bytes; /* new blocks are not longer than this, or than the longest old one */
};

/* For a file without changes at an offset: sends what follows the old blocks, or all if none can be reused. */
void dfs_files_plan_changes(struct files_plan *ret_plan, const struct files_plan_input *input);
/* For a file that was only appended to: also merges the small blocks at its end. false: that would gain nothing. */
bool dfs_files_plan_compaction(struct files_plan *ret_plan, const struct files_plan_input *input);
/* Sends these bytes, and reuses nothing. */
void dfs_files_plan_range(struct files_plan *ret_plan, uint64_t from, uint64_t to);
void dfs_files_plan_close(struct files_plan *plan);

#endif
