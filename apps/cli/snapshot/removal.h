/* removal.h - quotas, snapshots and schedules belong to a directory, and no snapshot brings them back. */
#ifndef DFS_APPS_CLI_SNAPSHOT_REMOVAL_H
#define DFS_APPS_CLI_SNAPSHOT_REMOVAL_H

#include "apps/cli/snapshot/diff.h"

/* Whether no directory that only the old side has, has one of them in the live tree. Prints those that do. */
bool removal_is_safe(const struct diff *diff) DFS_MUST_CHECK;

#endif
