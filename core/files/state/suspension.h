/*
 * suspension.h - what the modules of a mount need to know while it prepares a handover (core/files/handover.h).
 */
#ifndef DFS_CORE_FILES_STATE_SUSPENSION_H
#define DFS_CORE_FILES_STATE_SUSPENSION_H

#include "core/files/files_internal.h"
#include "core/files/handover.h"

struct files_suspension {
    uint64_t id; /* of the SUSPEND */
    enum dfs_files_suspension phase;
    struct client_timer timer;
    dfs_time_ns begun_at;
    dfs_time_ns attempt_at;       /* a pause that takes too long is abandoned, and another attempt begins */
    dfs_time_ns prepared_at;      /* when the changes and calls from before `attempt_at` were complete; 0: not yet */
    dfs_time_ns paused_at;        /* 0: it is serving */
    dfs_duration_ns pause_max_ns; /* of this attempt */
    uint64_t store_to;            /* the changes up to this one must leave the stage */
    uint64_t invalidated;         /* files->invalidations.ended at the last step */
    dfs_time_ns stalls_since;     /* invalidations have run since then, and none has ended; 0: none runs */
    char refusal[DFS_WORDS_BYTES_MAX]; /* "": none */
};

/* Whether programs are waiting for the handover. */
static inline bool dfs_files_is_pausing(const struct dfs_files *files)
{
    return files->suspension != NULL && files->suspension->phase != DFS_FILES_SERVING;
}

/* Ends the suspension, if there is one, after this step. The first reason counts. `node` may be NULL. */
void dfs_files_suspension_refuse(struct dfs_files *files, const struct files_node *node, const char *reason);

#endif
