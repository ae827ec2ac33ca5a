/* checks_failover.c - the check NO_FAILOVER. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/admin/machines.h"
#include "core/meta/admin/redundancy.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/hosts.h"

/* The first host that is still joining. */
static const char *joining_name(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->hosts->record.hosts_count; i++) {
        if ((meta->hosts->at[i].flags & DFS_HOST_JOINING) != 0)
            return meta->hosts->names[i];
    }
    dfs_unreachable("no control host is joining");
}

static const char *what_has_not_started(const struct dfs_meta *meta)
{
    if (meta_lead_is_alone(meta->lead))
        return "the journal has not moved to etcd";
    return meta->servers->count == 1 ? "no standby metadata server has started" : "etcd has fewer than three members";
}

/* Virtual machines may be separate control hosts, although their data servers name the same host. */
static void check_shared_host(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint32_t count = meta->hosts->record.hosts_count;
    struct meta_machines machines;
    uint16_t fullest = 0;
    uint32_t most = 0;

    meta_machines_init(&machines, meta);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t sharing = 0;

        for (uint32_t k = 0; k < count; k++)
            sharing += machines.controls[k].machine == machines.controls[i].machine;
        fullest = sharing > most ? machines.controls[i].machine : fullest;
        most = sharing > most ? sharing : most;
    }
    if (2 * most >= count)
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "%u of the %u control hosts run on %s, so the cluster stops if that machine fails", most, count,
                 machines.at[fullest].name);
    meta_machines_close(&machines);
}

void meta_check_failover(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint32_t joined = meta_control_hosts_joined(meta);

    switch (meta_failover_lack(meta)) {
    case META_LACKS_HOSTS:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "the cluster has %u of the %d control hosts that it needs to survive the loss of one", joined,
                 META_CONTROL_HOSTS_WANTED);
        break;
    case META_LACKS_JOIN:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "there is no failover yet: the control host %s has not finished joining", joining_name(meta));
        break;
    case META_LACKS_START:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL, "there is no failover yet: %s", what_has_not_started(meta));
        break;
    case META_LACKS_STANDBY:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "the journal is in etcd, but no standby metadata server is ready");
        break;
    case META_LACKS_METADATA:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "there is no failover yet: the standbys are still fetching the metadata from the leader");
        break;
    case META_LACKS_NOTHING:
        if (joined >= META_CONTROL_HOSTS_WANTED)
            check_shared_host(saying);
        break;
    }
}
