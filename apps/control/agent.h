/* agent.h - one round of the control agent: it learns the list of hosts, and brings this host in line with it. */
#ifndef DFS_APPS_CONTROL_AGENT_H
#define DFS_APPS_CONTROL_AGENT_H

#include "core/base/status.h"
#include "core/conf/text.h"

struct agent;

/* The caller keeps `directory`. */
struct agent *agent_new(const char *directory);
void agent_free(struct agent *agent); /* stops etcd */

/* Returns the milliseconds until the next round. */
unsigned agent_round(struct agent *agent);

/* Rehearses a restart in the next round. */
void agent_hurry(struct agent *agent);

/* --check-config: starts as far as it can without changing anything. Another agent may be running. */
enum dfs_status agent_check(const char *directory, struct dfs_why *ret_why);

#endif
