/* quotas.h - the operator's tests of usage and quotas. They need the administrator's login, and run the world. */
#ifndef DFS_SIM_OPERATOR_QUOTAS_H
#define DFS_SIM_OPERATOR_QUOTAS_H

#include "sim/operator/console.h"

/* Runs random commands under changing limits. A model predicts each refusal and each sum. */
void sim_quotas_check(struct sim_console *console, uint32_t count);

/* Three new mounts fill one quota concurrently. Free the result, which may be NULL, after the world. */
struct sim_quota_race *sim_quota_race_run(struct sim_console *console);
void sim_quota_race_free(struct sim_quota_race *race);

/* For both. `path` NULL: the administrator's account. */
void sim_quota_set(struct sim_console *console, const char *path, uint64_t files_max, uint64_t bytes_max);
struct dfs_w_quota sim_quota_get(struct sim_console *console, const char *path); /* without a valid name */
bool sim_quota_has_room(struct sim_console *console, uint64_t bytes);            /* in the cluster */
bool sim_quota_keeps_trash(const struct sim_console *console); /* so an account's usage is predictable */

/* Whether it stays predictable at a limit. Otherwise the trash yields there, which the checker `trash` judges. */
bool sim_quota_may_limit_account(const struct sim_console *console);

#endif
