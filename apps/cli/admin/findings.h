/*
 * findings.h - the parts of dfs fsck that concern the content of replicas: deep checks and disputed blocks.
 *
 * cli_deep_check and cli_resolve print their failures.
 */
#ifndef DFS_APPS_CLI_ADMIN_FINDINGS_H
#define DFS_APPS_CLI_ADMIN_FINDINGS_H

#include "apps/cli/admin/records.h"

#define CLI_REPLICAS_DIFFER "REPLICAS_DIFFER"

CLI_RECORDS(cli_findings, finding);

/* Counts the blocks with a damaged replica. */
uint64_t cli_findings_damaged(const struct cli_findings *findings);

/* findings.c: replaces the contents of `findings` with all pages of the request. A failure is as in remote.h. */
enum dfs_status cli_findings_read(struct cli_session *session, struct dfs_m_findings request,
                                  struct cli_findings *findings);
json_t *cli_findings_json(const struct cli_findings *findings);
void cli_findings_print(struct cli_session *session, const struct cli_findings *findings);

/* deep_check.c */
enum dfs_status cli_deep_check(struct cli_session *session, const char *prefix, struct dfs_m_deep_checked *ret_figures,
                               struct cli_findings *findings);

/* resolve.c: rejects the wrong replicas of disputed blocks. `keep`: the data server that is right, or nullptr. */
enum dfs_status cli_resolve(struct cli_session *session, const char *prefix, const char *keep, uint64_t *ret_resolved);

#endif
