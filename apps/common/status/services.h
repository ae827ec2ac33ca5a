/* services.h - the reports of backups, mirrors and gateways: as they send them, and as JSON. */
#ifndef DFS_APPS_COMMON_STATUS_SERVICES_H
#define DFS_APPS_COMMON_STATUS_SERVICES_H

#include "core/wire/service.h"

#include <jansson.h>

/* The texts of `message` point into it, so it must not be copied. */
struct dfs_service_draft {
    struct dfs_m_report_service message;
    char name[DFS_SERVICE_NAME_BYTES_MAX];
    char error[DFS_WORDS_BYTES_MAX];
    char restart_error[DFS_WORDS_BYTES_MAX];
};

/* Names it KIND@HOST, or KIND@HOST:DETAIL unless `detail` is NULL. A long name is shortened, and stays unique. */
void dfs_service_draft_init(struct dfs_service_draft *draft, enum dfs_service_kind kind, const char *detail,
                            uint64_t period_ms);
/* Sets the state to OK or FAILED. NULL: there is no such error. Any bytes are accepted. */
void dfs_service_draft_set(struct dfs_service_draft *draft, const char *error, const char *restart_error);

/* Both return a new reference. */
json_t *dfs_service_json(const struct dfs_w_service_entry *entry);
json_t *dfs_trash_json(const struct dfs_m_health_done *done);

#endif
