/*
 * data_secrets.h - copies new data secrets between control hosts.
 *
 * A host asks only for numbers above its highest, so an old secret that the operator has deleted does not come back.
 */
#ifndef DFS_APPS_CONTROL_DATA_SECRETS_H
#define DFS_APPS_CONTROL_DATA_SECRETS_H

#include "apps/common/control/local.h"

enum dfs_status data_secrets_highest(const struct control_local *local, uint32_t *ret_number, struct dfs_why *ret_why);

/* The lines of the secrets above this number, as one string; NULL: there are none. */
json_t *data_secrets_above(const struct control_local *local, uint64_t number);

/* Appends such lines, and has the metadata server load them. */
enum dfs_status data_secrets_append(const struct control_local *local, const char *lines, struct dfs_why *ret_why);

#endif
