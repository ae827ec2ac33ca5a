/*
 * trash_backup.h - the part of the checker "trash" that follows the blocks of the newest backup's files.
 *
 * If one of them leaves the leader's map, the backup must count as incomplete. It may become so only after a purge or
 * a write that lacked space, or if no next backup is expected. The blocks are noted when the backup is taken, so this
 * does not rely on the leader's idea of what a backup lists.
 */
#ifndef DFS_SIM_CHECKERS_ADMINISTRATION_TRASH_BACKUP_H
#define DFS_SIM_CHECKERS_ADMINISTRATION_TRASH_BACKUP_H

#include "sim/checkers/checkers.h"

struct sim_backup_blocks {
    uint64_t taken_ms; /* 0: there is no such backup */
    struct dfs_block_id *at;
    size_t count;
};

struct sim_trash_backup {
    struct sim_backup_blocks begun;
    struct sim_backup_blocks newest;
    bool has_purged;
    bool had_no_trash;  /* trash_keep was 0 */
    bool is_incomplete; /* `newest`, and that was judged */
    /* Of the leader, after its previous step: */
    uint64_t pinned;
    uint64_t sequence;
    uint64_t expired;
};

void sim_trash_backup_close(struct sim_run *run, void *state);
void sim_trash_backup_on_purge(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_trash_backup_on_metadata(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change);
void sim_trash_backup_after_step(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                                 dfs_time_ns deadline);

#endif
