/*
 * audit_rollback.h - finds the acknowledged names that a metadata backup has taken back.
 *
 * When the metadata server is ready on an older copy of its disk, each name that is missing or has older content is
 * marked. The mark stays until the whole content is replaced or removed, and returns if that content is restored. A
 * refused change, an APPEND or an edit in place keeps it. Other changes that the backup lacks are listed as unchecked.
 */
#ifndef DFS_SIM_RUN_AUDIT_ROLLBACK_H
#define DFS_SIM_RUN_AUDIT_ROLLBACK_H

#include "sim/world/state.h"

/* Adds the listener if the scenario restores a backup. At the end it sets `is_rolled_back` of the marked paths. */
void sim_audit_rollback_listen(struct sim_run *run);

#endif
