/* agent.h - one round of the control agent: it learns the list of hosts, and brings this host in line with it. */
#ifndef DFS_APPS_CONTROL_AGENT_H
#define DFS_APPS_CONTROL_AGENT_H

struct agent;

/* The caller keeps `directory`. */
struct agent *agent_new(const char *directory);
void agent_free(struct agent *agent); /* stops etcd */

/* Returns the milliseconds until the next round. */
unsigned agent_round(struct agent *agent);

#endif
