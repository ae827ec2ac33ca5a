/*
 * findings.h - the parts of dfs fsck that concern the content of replicas: deep checks and disputed blocks.
 *
 * Findings are JSON objects, as `dfs fsck --json` prints them. Functions that return an int return 0, or the exit code
 * after printing a failure.
 */
#ifndef DFS_APPS_CLI_ADMIN_FINDINGS_H
#define DFS_APPS_CLI_ADMIN_FINDINGS_H

#include "apps/cli/cli.h"

/* findings.c: replaces the contents of `findings` with all pages of the request. A failure is as in remote.h. */
enum dfs_status cli_findings_read(struct cli_session *session, struct dfs_m_findings request, json_t *findings);
bool cli_finding_differs(json_t *finding);
void cli_findings_print(struct cli_session *session, json_t *findings);

/* deep_check.c */
enum dfs_status cli_deep_check(struct cli_session *session, const char *prefix, struct dfs_m_deep_checked *ret_figures,
                               json_t *findings);

/* resolve.c: rejects the wrong replicas of disputed blocks. `keep`: the data server that is right, or NULL. */
enum dfs_status cli_resolve(struct cli_session *session, const char *prefix, const char *keep, uint64_t *ret_resolved);

#endif
