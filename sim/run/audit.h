/*
 * audit.h - the end of a run. All files that must exist are read, and metadata is asked about them. If a run does not
 * come to rest, the audit finds out why.
 */
#ifndef DFS_SIM_RUN_AUDIT_H
#define DFS_SIM_RUN_AUDIT_H

#include "sim/run/run.h"

/* Called when everything is at rest. Answers to reads and to FSCK must agree with the disks: a lost file must not be
 * called whole, nor a whole one lost. */
void sim_audit(struct sim_run *run);

/* Reads the versions in the trash. That may find bad replicas and start repairs, so decide the expectations first. */
void sim_audit_trash(struct sim_run *run);

/* Called when the time to come to rest is over. Takes the first block that lacks copies, and adds to the run's reason:
 * which servers have it, what metadata says of it, and which hosts have a fault. */
void sim_audit_stuck(struct sim_run *run);

#endif
