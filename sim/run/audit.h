/*
 * audit.h - the end of a run: clients read back everything that was acknowledged to any writer.
 *
 * Each pass lists the files (audit_list.c), reads them (audit_read.c) and judges the results (audit_judge.c). A file
 * is then verified, lost (run->unread) or unchecked (run->unchecked). A fault may explain a loss, but does not remove
 * it from the list; only an expectation lets such a run pass.
 */
#ifndef DFS_SIM_RUN_AUDIT_H
#define DFS_SIM_RUN_AUDIT_H

#include "sim/run/run.h"

/* The passes, in this order. */
enum sim_audit_pass {
    SIM_AUDIT_CURRENT, /* current versions; if the run is at rest, also directories, fsck and reads through a mount */
    SIM_AUDIT_TRASH,   /* it may find bad replicas and start repairs, so decide expectations that count them first */
    SIM_AUDIT_LAST     /* both again, with the files that `exercise`, the operator or the script have written */
};

/* Runs the world. */
void sim_audit(struct sim_run *run, enum sim_audit_pass pass);
void sim_audit_free(struct sim_run *run); /* after the world */

/* Called when the time to come to rest is over. Takes the first block that lacks copies, and adds to the run's reason:
 * which servers have it, what metadata says of it, and which hosts have a fault. */
void sim_audit_stuck(struct sim_run *run);

/* Counts as lost each version that only snapshots keep, if a block of it has no intact replica on any disk or, with
 * `needs_server`, on any server that can serve it. The audit does this too, but the operator has deleted its snapshots
 * by then. */
void sim_audit_snapshots(struct sim_run *run, bool needs_server);

/* Whether the lost version is an older one that a snapshot kept. */
bool sim_audit_is_of_snapshot(const struct sim_run *run, const struct sim_unread *unread);

#endif
