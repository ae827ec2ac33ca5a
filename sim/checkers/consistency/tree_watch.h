/*
 * tree_watch.h - what the checker `tree` must read from the leader's private state, because no message shows it: which
 * requests are parked or refused, when a session leaves a reservation, and which inode a restore has revived.
 */
#ifndef DFS_SIM_CHECKERS_CONSISTENCY_TREE_WATCH_H
#define DFS_SIM_CHECKERS_CONSISTENCY_TREE_WATCH_H

#include "core/meta/meta.h"
#include "sim/model/tree.h"

#define SIM_WATCH_SESSIONS_MAX 64

struct sim_watch_hold {
    uint64_t session;
    uint64_t entry;
};

struct sim_watch {
    uint64_t sessions[SIM_WATCH_SESSIONS_MAX]; /* those that have asked for a reservation; a holder is a bit by place */
    uint32_t sessions_count;
    uint64_t ended;               /* holders whose end has been reported */
    struct sim_watch_hold *holds; /* the reservations after the previous step */
    size_t holds_count;
    size_t holds_room;
};

void sim_watch_close(struct sim_watch *watch);

/* The leader has changed, or its journal. */
void sim_watch_restart(struct sim_watch *watch);

/* The bit of a session, which gets one if `adds` and there is room. 0: it has none. */
uint64_t sim_watch_holder(struct sim_watch *watch, uint64_t session, bool adds);

/* Calls `left` with a LEAVE request for each session that has ended since the previous call. If `may_leave`, it also
 * does so for each single reservation that was left. Any other loss of a reservation remains for the model to find. */
void sim_watch_step(struct sim_watch *watch, const struct dfs_meta *meta, bool may_leave,
                    void (*left)(void *arg, const struct sim_tree_request *leave), void *arg);

/* Whether a request with this ID, for this operation or file, is parked. */
bool sim_watch_is_parked(const struct dfs_meta *meta, uint32_t request, const struct dfs_id *operation);

/* Whether the leader has recorded an outcome for this operation or file. */
bool sim_watch_is_decided(const struct dfs_meta *meta, const struct dfs_id *operation);

/* Whether the leader has accepted an upload for this operation. */
bool sim_watch_has_upload(const struct dfs_meta *meta, const struct dfs_id *operation);

/* Whether the leader's upload for this operation is that of this file. */
bool sim_watch_uploads(const struct dfs_meta *meta, const struct dfs_id *operation, const struct dfs_id *file);

/* After the step that has decided a RESTORE or COMMIT: the entry of its file if that has only one name; otherwise 0. */
uint64_t sim_watch_sole_entry(const struct dfs_meta *meta, const struct sim_tree_request *request);

#endif
