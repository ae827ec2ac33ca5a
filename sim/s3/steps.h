/*
 * steps.h - the single requests of a scenario's "steps". They have their own bucket, with versioning and object lock.
 *
 * A step fails the run if its status is not the expected one, or if it reads other bytes than were stored. It makes
 * the run vacuous if it cannot be sent, or if it allows any status and never succeeds. The checker s3_versions and the
 * model of the tree judge it as they judge the vault.
 */
#ifndef DFS_SIM_S3_STEPS_H
#define DFS_SIM_S3_STEPS_H

#include "sim/s3/internal.h"

#define STEPS_BUCKET "steps"

/* Adds its listener. NULL: the scenario has no steps. The other functions accept that. */
struct sim_s3_steps *sim_s3_steps_new(struct sim_s3 *s3);
void sim_s3_steps_free(struct sim_s3_steps *steps);

bool sim_s3_steps_are_pending(const struct sim_s3_steps *steps);

/* Reports the steps that were not sent or not answered. */
void sim_s3_steps_finish(struct sim_s3_steps *steps);

#endif
