/*
 * suspend.h - brings a mount to a state that can be saved: nothing is in progress, and no change is only in the stage.
 */
#ifndef DFS_CORE_FILES_HANDOVER_SUSPEND_H
#define DFS_CORE_FILES_HANDOVER_SUSPEND_H

#include "core/files/state/suspension.h"

void dfs_files_on_suspend(struct dfs_files *files, uint64_t id);

/* Ends the suspension, if there is one, and answers its command. */
void dfs_files_suspension_end(struct dfs_files *files);

/* Each step of a suspension calls both. The first decides whether programs wait, and starts what must finish. The
 * second follows when that work has settled. */
void dfs_files_suspension_advance(struct dfs_files *files);
void dfs_files_suspension_conclude(struct dfs_files *files);

/* A restored machine has its credentials, and begins to contact the servers. */
void dfs_files_take_over(struct dfs_files *files);

#endif
