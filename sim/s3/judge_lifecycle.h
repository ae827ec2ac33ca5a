/*
 * judge_lifecycle.h - the part of s3_expiry for versioned buckets. A request says that a lifecycle rule has sent it,
 * and the leader cannot know better. This computes from the history whether such a rule could be due.
 */
#ifndef DFS_SIM_S3_JUDGE_LIFECYCLE_H
#define DFS_SIM_S3_JUDGE_LIFECYCLE_H

#include "sim/s3/history.h"

/* Adds a listener. */
void sim_s3_lifecycle_listen(struct sim_s3_history *history);

#endif
