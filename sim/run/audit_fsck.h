/*
 * audit_fsck.h - runs fsck at the end of a run, and compares its reply with the disks.
 */
#ifndef DFS_SIM_RUN_AUDIT_FSCK_H
#define DFS_SIM_RUN_AUDIT_FSCK_H

#include "sim/run/run.h"

/* Adds the listener that sim_audit_fsck needs. */
void sim_audit_fsck_listen(struct sim_run *run);

/* Each page is judged when the metadata server sends it, because servers may be evicted while it is in flight. */
void sim_audit_fsck(struct sim_run *run, uint32_t client);

#endif
