#include "core/meta/failover/upgrade.h"

#include "core/env/marks.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/server/task.h"

/* This server's own report may still be that of its previous process. */
static bool cannot_read(const struct dfs_meta *meta, const struct meta_server *server, uint32_t format)
{
    return server->told.format < format && !dfs_id_equal(&server->id, &meta->config.node);
}

const struct meta_server *meta_upgrade_too_old(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (cannot_read(meta, server, META_FORMAT_PREVIOUS) && meta_server_is_heard(meta, server))
            return server;
    }
    return NULL;
}

const struct meta_server *meta_upgrade_awaited(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        if (cannot_read(meta, &meta->servers->at[i], META_FORMAT))
            return &meta->servers->at[i];
    }
    return NULL;
}

static dfs_time_ns upgrade_step(struct dfs_meta *meta)
{
    if (!meta_earlier_is_pending(meta) || meta->servers->hearings == 0 || meta_upgrade_awaited(meta) != NULL)
        return DFS_NEVER;
    DFS_MARK(&meta->env, UPGRADE_COMPLETED);
    meta_append_group(meta);
    meta_append_migration(meta, meta_earlier_last_step());
    dfs_trace_note(&meta->env, DFS_OK, "all metadata servers are upgraded, so ACLs and journal format 9 have begun");
    return DFS_NEVER;
}

const struct meta_task meta_upgrade_task = {.step = upgrade_step};
