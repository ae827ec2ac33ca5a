#include "core/meta/persist/hosts.h"

#include <stdio.h>

void meta_hosts_apply(struct meta_hosts *hosts, const struct meta_r_hosts *record)
{
    hosts->record = *record;
    hosts->record.hosts = hosts->at;
    hosts->record.revoked = hosts->revoked;
    for (uint32_t i = 0; i < record->hosts_count; i++) {
        const struct dfs_text name = record->hosts[i].name;

        (void)snprintf(hosts->names[i], sizeof hosts->names[i], "%.*s", (int)name.count, name.at);
        hosts->at[i] = record->hosts[i];
        hosts->at[i].name = dfs_text_of(hosts->names[i]);
    }
    for (uint32_t i = 0; i < record->revoked_count; i++)
        hosts->revoked[i] = record->revoked[i];
}

const struct dfs_w_host *meta_hosts_find(const struct meta_r_hosts *record, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < record->hosts_count && !dfs_id_is_zero(node); i++)
        if (dfs_id_equal(&record->hosts[i].meta_node, node) || dfs_id_equal(&record->hosts[i].auth_node, node))
            return &record->hosts[i];
    return NULL;
}

bool meta_hosts_revokes(const struct meta_hosts *hosts, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < hosts->record.revoked_count; i++)
        if (dfs_id_equal(&hosts->revoked[i].node, node))
            return true;
    return false;
}

uint32_t meta_hosts_serving(const struct dfs_meta *meta, const struct dfs_w_host *ret_hosts[DFS_METADATA_MAX])
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    uint32_t count = 0;

    if (meta_hosts_find(record, &meta->config.node) == NULL)
        return 0;
    for (uint32_t i = 0; i < record->hosts_count; i++) {
        const struct dfs_w_host *host = &record->hosts[i];

        if ((host->flags & (DFS_HOST_WITNESS | DFS_HOST_JOINING)) != 0)
            continue;
        ret_hosts[count] = host;
        if ((host->flags & DFS_HOST_PRIMARY) != 0) {
            ret_hosts[count] = ret_hosts[0];
            ret_hosts[0] = host;
        }
        count++;
    }
    return count;
}

bool meta_has_control_hosts(const struct dfs_meta *meta)
{
    return meta_hosts_find(&meta->hosts->record, &meta->config.node) != NULL;
}
