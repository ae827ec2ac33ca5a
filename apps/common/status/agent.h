/* agent.h - what the control agent of this host has found. It explains outages in which no leader can be asked. */
#ifndef DFS_APPS_COMMON_STATUS_AGENT_H
#define DFS_APPS_COMMON_STATUS_AGENT_H

#include <jansson.h>

/* A list of printable sentences, which is empty if there are none. `config_file` is the metadata server's. */
json_t *dfs_agent_findings_json(const char *config_file);

#endif
