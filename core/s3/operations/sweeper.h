/*
 * sweeper.h - visits the settings of all buckets at every sweep_ns. It removes those of deleted buckets, reports those
 * that do not work, and applies lifecycle rules once a day.
 */
#ifndef DFS_CORE_S3_OPERATIONS_SWEEPER_H
#define DFS_CORE_S3_OPERATIONS_SWEEPER_H

#include "core/s3/server/gateway.h"

struct s3_sweeper *s3_sweeper_new(struct dfs_s3 *s3);
void s3_sweeper_free(struct s3_sweeper *sweeper);

/* Begins the sweeps, once the gateway has its login. */
void s3_sweeper_start(struct s3_sweeper *sweeper);
/* Visits one bucket soon, and applies its rules. `deleted_inode`: the bucket was deleted, and had this inode; or 0. */
void s3_sweeper_visit(struct s3_sweeper *sweeper, const char *bucket, uint64_t deleted_inode);
/* A request has met a setting that fails, or has replaced one. Sweeps now if the last count may be outdated. */
void s3_sweeper_note(struct s3_sweeper *sweeper, bool fails);

/* Sweeps and visits that are running or waiting. */
uint32_t s3_sweeper_jobs(const struct s3_sweeper *sweeper);
/* The settings that did not work in the last sweep. Each was logged. */
uint32_t s3_sweeper_failures(const struct s3_sweeper *sweeper);

#endif
