/* rehearsal.h - tells the leader whether this server could start again (REHEARSED). */
#ifndef DFS_CORE_DATA_MEMBER_REHEARSAL_H
#define DFS_CORE_DATA_MEMBER_REHEARSAL_H

#include "core/data/member/control.h"

/* Begins as zeros. */
struct data_rehearsal {
    struct dfs_obstacle of_daemon;
    struct dfs_obstacle sent;
    uint64_t sent_on; /* the control connection; 0: nothing was ever sent */
};

/* DFS_DATA_SET_OBSTACLE */
void data_rehearsal_on_command(struct data_rehearsal *rehearsal, const struct dfs_env *env,
                               const struct dfs_event *event);
void data_rehearsal_step(struct data_rehearsal *rehearsal, struct data_control *control);

#endif
