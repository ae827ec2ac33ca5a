/* figures.h - reads what servers report about themselves. */
#ifndef DFS_SIM_WORLD_FIGURES_H
#define DFS_SIM_WORLD_FIGURES_H

#include "sim/world/cluster.h"

/* A metric of a running server. UINT64_MAX: it has none of this name. */
uint64_t sim_metric(struct sim_host *host, const char *name);
void sim_metrics_each(struct sim_host *host,
                      void (*each)(void *arg, const char *name, const char *help, uint64_t value), void *arg);

/* The number of failed health checks with this name, about `node` unless that is NULL. */
uint32_t sim_findings(const struct dfs_m_health_done *health, const char *name, const struct dfs_id *node);

/* Whether a note of the status contains this text. */
bool sim_has_note(const struct dfs_m_health_done *health, const char *text);

/* Whether the description of a failed check with this name contains the text. */
bool sim_check_says(const struct dfs_m_health_done *health, const char *name, const char *text);

#endif
