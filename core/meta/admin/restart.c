#include "core/meta/admin/restart.h"

const char *meta_restart_obstacle(const struct dfs_meta *meta, const struct dfs_id *server)
{
    const struct dfs_obstacle *own = &meta->config.host.obstacle;

    return dfs_id_equal(server, &meta->config.node) && own->kind == DFS_OBSTACLE_START ? own->words : NULL;
}
