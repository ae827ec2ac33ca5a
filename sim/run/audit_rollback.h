/*
 * audit_rollback.h - finds the acknowledged names that a rollback of the history has taken.
 *
 * After a restore, or a power cut with asynchronous commits, each name that is missing or has older content is marked.
 * The mark stays until the whole content is replaced, and returns if the older content is restored. A refused change,
 * an APPEND or an edit in place keeps it. Other changes that the backup lacks are listed as unchecked.
 */
#ifndef DFS_SIM_RUN_AUDIT_ROLLBACK_H
#define DFS_SIM_RUN_AUDIT_ROLLBACK_H

#include "sim/world/state.h"

/* Adds the listener, which keeps `is_rolled_back` of the ledger's paths up to date. */
void sim_audit_rollback_listen(struct sim_run *run);

#endif
