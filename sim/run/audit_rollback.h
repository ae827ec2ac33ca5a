/*
 * audit_rollback.h - finds the acknowledged names that a metadata backup has taken back.
 *
 * When the metadata server is ready on an older copy of its disk, each name that is missing or has older content is
 * marked. The mark stays until the name is written again or its older content is removed. A refused change or an APPEND
 * does neither.
 */
#ifndef DFS_SIM_RUN_AUDIT_ROLLBACK_H
#define DFS_SIM_RUN_AUDIT_ROLLBACK_H

#include "sim/world/state.h"

/* Adds the listener if the scenario restores a backup. At the end it sets `is_rolled_back` of the marked paths. */
void sim_audit_rollback_listen(struct sim_run *run);

#endif
