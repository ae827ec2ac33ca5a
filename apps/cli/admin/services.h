/* services.h - backups and mirrors report their outcome; dfs status shows them, the gateways and the trash. */
#ifndef DFS_APPS_CLI_ADMIN_SERVICES_H
#define DFS_APPS_CLI_ADMIN_SERVICES_H

#include "apps/cli/admin/records.h"
#include "apps/common/status/services.h"

/* Whether a backup that has ended with this status can and should tell the cluster. */
static inline bool cli_service_is_reported(enum dfs_status status)
{
    return status != DFS_BAD_USAGE && status != DFS_ABORTED && status != DFS_UNREACHABLE;
}

/* Waits a few seconds at most, and only warns of a failure. */
void cli_service_report(struct cli_session *session, const struct dfs_service_draft *draft);
/* The outcome of a backup. `error` NULL: it has succeeded. Closes the session. */
void cli_service_report_backup(struct cli_session *session, const char *detail, uint64_t period_ms, const char *error);

CLI_RECORDS(cli_services, service_entry);

/* Appends all services. */
enum dfs_status cli_services_fetch(struct cli_session *session, struct cli_services *services);

/* Adds the key "services" to the JSON of dfs status. */
enum dfs_status cli_services_read(struct cli_session *session, json_t *health);
void cli_services_print(json_t *health);
void cli_trash_state_print(json_t *health);

/* dfs node forget, for the name of a service. */
enum dfs_status cli_service_forget(struct cli *cli, const char *name, bool revokes);

#endif
