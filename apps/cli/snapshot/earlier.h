/* earlier.h - reads the mirrors of release 0.4. Only the files that load a mirror's state include this. */
#ifndef DFS_APPS_CLI_SNAPSHOT_EARLIER_H
#define DFS_APPS_CLI_SNAPSHOT_EARLIER_H

#include "apps/cli/snapshot/copies.h"

/* Adds what an earlier `state` does not record to the copies that were decoded from it. */
void earlier_complete_copies(struct copies *copies, const json_t *state);

/* Adds what an interrupted run has left in the lock of a mirror in a cluster. `lease_value` may be NULL. */
void earlier_take_over_work(struct copies *copies, const json_t *lease_value);

/* Removes what an interrupted run has left in the open directory of a local mirror. */
void earlier_remove_progress(int directory);

#endif
