/* scenario_s3.h - what scenario_s3.c needs of scenario_s3_steps.c, and what the reader and the writer need of both. */
#ifndef DFS_SIM_SCENARIO_SCENARIO_S3_H
#define DFS_SIM_SCENARIO_SCENARIO_S3_H

#include "sim/scenario/scenario_internal.h"

#define SIM_S3_SIZE_MAX (10 * SIM_MB)
#define SIM_S3_TOO_LATE "is not before the end of the scenario; choose an earlier time, or raise \"duration\""

/* The latest time that the key "s3" names; 0: none. */
int64_t sim_s3_last_time(const struct sim_s3_words *words);

/* Completes and returns `object`, which has the numbers of "s3". It adds the steps, and removes the keys that have no
 * effect in this scenario, because the reader would refuse them. */
json_t *sim_s3_json(const struct sim_scenario *scenario, json_t *object);

/* scenario_s3_steps.c */
extern const struct dfs_conf_key sim_s3_step_item;
void *sim_s3_steps_grow(struct dfs_key_reader *reader, void *field, size_t index);
enum dfs_status sim_s3_steps_check(struct dfs_key_reader *reader, const struct dfs_json_node *list,
                                   const struct sim_scenario *scenario);
json_t *sim_s3_step_json(const struct sim_s3_step *step); /* a new reference */

#endif
