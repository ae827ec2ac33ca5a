/* restart.h - what the rehearsals say about one server. */
#ifndef DFS_CORE_META_ADMIN_RESTART_H
#define DFS_CORE_META_ADMIN_RESTART_H

#include "core/meta/server/server.h"

/* Why this server would not return after a restart, as a clause; NULL: no reason is known. A metadata server stands for
 * its whole control host. The text may name local files, and is valid until the end of the step. */
const char *meta_restart_obstacle(const struct dfs_meta *meta, const struct dfs_id *server);

/* The finding of a running metadata server, or NULL if it has none that counts. */
const struct dfs_obstacle *meta_restart_of_metadata(const struct dfs_meta *meta, const struct dfs_id *server);
/* The same for an auth server, by its index in meta->rehearsal->auths. */
const struct dfs_obstacle *meta_restart_of_auth(const struct dfs_meta *meta, uint32_t index);

#endif
