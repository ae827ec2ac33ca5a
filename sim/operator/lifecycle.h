/*
 * lifecycle.h - a few files pass through all features, one step at a time.
 *
 * Two accounts link, rename, remove, restore, open, edit and annotate them with commands, mounts and libdfs. Meanwhile
 * quotas and settings change, and servers crash in the middle of requests. Each fault is shorter than a client retries,
 * so each step has an exact result, which sim/model/inodes.h predicts. At the end every retained version is read.
 *
 * A second phase enables ACLs and starts new programs, some of them mounts with --posix. It adds steps with ACLs,
 * capabilities, trusted attributes and unnamed files to the others.
 */
#ifndef DFS_SIM_OPERATOR_LIFECYCLE_H
#define DFS_SIM_OPERATOR_LIFECYCLE_H

#include "sim/operator/console.h"

struct sim_lifecycle *sim_lifecycle_new(struct sim_run *run); /* adds its listener */
void sim_lifecycle_free(struct sim_lifecycle *life);          /* after the world; NULL is allowed */

/* Runs the world. `owner` has the administrator's login. Reports violations as the checker `lifecycle`. */
void sim_lifecycle_run(struct sim_lifecycle *life, struct sim_console *owner, uint32_t steps, uint32_t acl_steps);

#endif
