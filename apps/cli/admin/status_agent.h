/* status_agent.h - the findings of this host's control agent in dfs status. */
#ifndef DFS_APPS_CLI_ADMIN_STATUS_AGENT_H
#define DFS_APPS_CLI_ADMIN_STATUS_AGENT_H

#include "apps/cli/cli.h"

/* As dfs_agent_findings_json, for the host that is configured in `directory`. */
json_t *cli_agent_findings(const char *directory);

void cli_print_agent_findings(json_t *findings);

/* Prints a failed request for the status, followed by the findings. `is_own`: the request went to this host's cluster,
 * so they replace the error's general advice. */
void cli_print_status_failure(const struct dfs_fault *fault, json_t *findings, bool is_own, bool as_json);

#endif
