/*
 * json.h - the JSON that the commands and the status page share. Every function returns a new reference.
 */
#ifndef DFS_APPS_COMMON_STATUS_JSON_H
#define DFS_APPS_COMMON_STATUS_JSON_H

#include "core/wire/message.h"

#include <jansson.h>

/* The output of dfs status --json. */
json_t *dfs_health_json(const struct dfs_m_health_done *done);
/* The part of it that lists metadata servers, auth servers, etcd members and control hosts. */
json_t *dfs_control_json(const struct dfs_m_health_done *done);
json_t *dfs_session_json(const struct dfs_w_session *session);

json_t *dfs_json_id(const struct dfs_id *id);
json_t *dfs_json_number(uint64_t value);
json_t *dfs_json_text(const struct dfs_text *text); /* invalid UTF-8 is replaced */

#endif
