/* checks_failover.c - the check NO_FAILOVER. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/admin/outlook.h"
#include "core/meta/admin/redundancy.h"
#include "core/meta/copies/ack.h"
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

/* Virtual machines may be separate control hosts, although their data servers name the same host. Returns how many
 * share *ret_machine, or 0 if etcd keeps its majority without any one machine. */
static uint32_t count_sharing(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t *ret_machine)
{
    const uint32_t count = meta->hosts->record.hosts_count;
    uint32_t most = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t sharing = 0;

        for (uint32_t k = 0; k < count; k++)
            sharing += machines->controls[k].machine == machines->controls[i].machine;
        *ret_machine = sharing > most ? machines->controls[i].machine : *ret_machine;
        most = sharing > most ? sharing : most;
    }
    return 2 * most >= count ? most : 0;
}

bool meta_control_hosts_share_machine(const struct dfs_meta *meta)
{
    struct meta_machines machines;
    uint16_t machine = 0;

    meta_machines_init(&machines, meta);
    const bool shares = count_sharing(meta, &machines, &machine) > 0;

    meta_machines_close(&machines);
    return shares;
}

/* Only DFS_ACK_AVAILABLE promises writes without a host. A server that is merely down or unfit has its own check. */
static bool promises_writes(const struct dfs_meta *meta)
{
    if (meta->config.ack != DFS_ACK_AVAILABLE || !meta->nodes->warm)
        return false;
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        if (!meta_node_at(meta, i)->forgotten && !meta_nodes_is_drained(meta, i) && meta_ack_is_absent(meta, i))
            return false;
    }
    return (meta_outlook(meta, NULL).stops & DFS_STOPS_WRITES) == 0;
}

/* A host without which too few others have data servers; NULL: none. */
static const struct meta_machine *vital_for_writes(const struct dfs_meta *meta, const struct meta_machines *machines)
{
    struct meta_stop stop = {.machines = machines};

    for (uint16_t i = 0; i < (uint16_t)machines->count; i++) {
        meta_stop_clear(&stop);
        (void)meta_stop_add(&stop, i);
        const enum meta_shortage shortage = meta_outlook(meta, &stop).shortage;

        if (shortage == META_SHORT_OF_MEMBERS || shortage == META_SHORT_OF_HOSTS)
            return &machines->at[i];
    }
    return NULL;
}

static void check_machines(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    struct meta_machines machines;
    uint16_t fullest = 0;

    meta_machines_init(&machines, meta);
    const uint32_t sharing = count_sharing(meta, &machines, &fullest);
    const struct meta_machine *vital = promises_writes(meta) ? vital_for_writes(meta, &machines) : NULL;

    if (sharing > 0)
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "%u of the %u control hosts run on %s, so the cluster stops if that machine fails", sharing,
                 meta->hosts->record.hosts_count, machines.at[fullest].name);
    else if (vital != NULL)
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL, "too few hosts have data servers, so writes stop if %s fails",
                 vital->name);
    meta_machines_close(&machines);
}

void meta_check_failover(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint32_t joined = meta_control_hosts_joined(meta);

    switch (meta_failover_lack(meta)) {
    case META_LACKS_RETURN:
        meta_say(saying, META_CHECK_NO_FAILOVER, NULL,
                 "the cluster has lost its failover: only 1 of the %d control hosts that it needs is left",
                 META_CONTROL_HOSTS_WANTED);
        break;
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
            check_machines(saying);
        break;
    }
}
