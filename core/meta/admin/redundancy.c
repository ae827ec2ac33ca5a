#include "core/meta/admin/redundancy.h"

#include "core/base/minmax.h"
#include "core/meta/failover/stream.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"

uint64_t meta_server_newest(const struct dfs_meta *meta, const struct meta_server *server)
{
    const struct meta_follower *follower = meta_stream_find(meta, &server->id);

    /* The stream knows better than a report, which may be two seconds old. */
    return dfs_max(server->told.applied, follower != NULL ? follower->durable : 0);
}

bool meta_server_is_fetching(const struct dfs_meta *meta, const struct meta_server *server)
{
    const uint64_t newest = meta->journal->synced;

    return !dfs_id_equal(&server->id, &meta->config.node) && newest >= META_RECOVERY_GAP &&
           meta_server_newest(meta, server) <= newest - META_RECOVERY_GAP;
}

static bool are_all_standbys_fetching(const struct dfs_meta *meta)
{
    bool has_one = false;

    for (const struct meta_server *at = meta->servers->at; at < meta->servers->at + meta->servers->count; at++) {
        if (dfs_id_equal(&at->id, &meta->config.node) || !meta_server_is_heard(meta, at))
            continue;
        if (!meta_server_is_fetching(meta, at))
            return false;
        has_one = true;
    }
    return has_one;
}

static uint32_t count_hosts_without(const struct dfs_meta *meta, uint32_t flags)
{
    uint32_t count = 0;

    for (uint32_t i = 0; meta_has_control_hosts(meta) && i < meta->hosts->record.hosts_count; i++)
        count += (meta->hosts->at[i].flags & flags) == 0;
    return count;
}

uint32_t meta_control_hosts_joined(const struct dfs_meta *meta)
{
    return count_hosts_without(meta, DFS_HOST_JOINING | DFS_HOST_LEAVING);
}

/* A new leader knows neither the other servers nor etcd's members until its first report is answered. */
static bool lacks_servers(const struct dfs_meta *meta)
{
    const struct meta_servers *servers = meta->servers;

    return meta_lead_is_alone(meta->lead) || servers->count == 1 ||
           (servers->members > 0 && servers->members < META_CONTROL_HOSTS_WANTED);
}

/* The servers of a new cluster get time for their first reports. After a recovery, they must fetch the metadata. */
static bool lacks_standby(const struct dfs_meta *meta)
{
    const bool has_waited =
        meta->now - meta->servers->begun_at >= META_SERVER_SILENCE_NS || meta->journal->synced >= META_RECOVERY_GAP;

    return !meta_lead_is_alone(meta->lead) && meta->servers->count == 1 && has_waited;
}

/* This also holds for a list from a backup. */
static bool has_had_failover(const struct dfs_meta *meta)
{
    return (meta->hosts->record.flags & (DFS_HOSTS_MOVED | DFS_HOSTS_MOVED_BEFORE)) != 0;
}

enum meta_lack meta_failover_lack(const struct dfs_meta *meta)
{
    if (count_hosts_without(meta, 0) <= 1 && has_had_failover(meta) && lacks_servers(meta))
        return META_LACKS_RETURN;
    if (count_hosts_without(meta, 0) > 1) {
        if (count_hosts_without(meta, DFS_HOST_LEAVING) < META_CONTROL_HOSTS_WANTED)
            return META_LACKS_HOSTS;
        if (meta_control_hosts_joined(meta) < META_CONTROL_HOSTS_WANTED)
            return META_LACKS_JOIN;
        if (lacks_servers(meta))
            return META_LACKS_START;
    }
    if (!meta_has_control_hosts(meta) && !meta->config.has_agent && lacks_standby(meta))
        return META_LACKS_STANDBY;
    return are_all_standbys_fetching(meta) ? META_LACKS_METADATA : META_LACKS_NOTHING;
}
