/* control_remove.h - the work of dfs control remove, for dfs host remove. */
#ifndef DFS_APPS_CLI_SETUP_CONTROL_REMOVE_H
#define DFS_APPS_CLI_SETUP_CONTROL_REMOVE_H

#include "apps/common/control/local.h"

/* Removes a control host through the agent in `directory`, and prints only problems. Root becomes the agent's user. */
enum dfs_status control_remove_quietly(const char *directory, const char *name);

/* What a removed control host knew, as an array of phrases. A new reference. */
json_t *control_secrets_known(const struct control_local *local, bool was_witness);

#endif
