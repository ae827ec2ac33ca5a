#include "core/meta/admin/checks.h"

#include "core/meta/admin/checks_inside.h"
#include "core/meta/admin/nodes_page.h"
#include "core/meta/admin/redundancy.h"
#include "core/meta/admin/replicas.h"
#include "core/meta/content/backup.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/admin/storage.h"
#include "core/meta/admin/webhook.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"

static const struct {
    const char *name;
    const char *remedy;
} checks[META_CHECK_COUNT] = {
#define X(name_, meaning_, remedy_) {.name = #name_, .remedy = (remedy_)},
    META_CHECK_MAP(X)
#undef X
};

#define OR_REMOVE(remedy) (remedy "; if that host is permanently lost, run dfs host remove NAME")
#define MANAGED_ETCD "dfs-control compacts and defragments etcd; check journalctl -u dfs-control on the control hosts"
#define START_AGENT \
    "start dfs-control on that host, which also replaces a damaged member, or check its log; if the host is lost, " \
    "run dfs host remove NAME. "
#define WITHOUT_MAJORITY "Without etcd's majority there is no failover"

/* For clusters with control hosts, whose servers and etcd members are not configured by hand. */
static const char *const control_remedies[META_CHECK_COUNT] = {
    [META_CHECK_OTHER_JOURNAL] =
        ("if those data servers joined an abandoned recovery, restart them with --accept-older-journal; otherwise "
         "put the newest metadata directory back, or restore a backup with dfs cluster restore"),
    [META_CHECK_STANDBY_GONE] = OR_REMOVE("restart dfs-meta there and check its log"),
    [META_CHECK_DUPLICATE_SERVER] = "stop one of the two processes; add hosts with dfs join, not by copying one",
    [META_CHECK_JOURNAL_AWAY] =
        "start the control hosts that are down, and check the network between them; if most of them are permanently lost, run dfs control recover",
    [META_CHECK_JOURNAL_MEMBERS] = (START_AGENT "dfs stops if etcd loses its majority"),
    [META_CHECK_JOURNAL_FULL] =
        OR_REMOVE("start the metadata server that is down, so that old journal entries can be deleted"),
    [META_CHECK_ETCD_FULL] = META_REMEDY_MANAGED_ETCD_FULL,
    [META_CHECK_ETCD_NEARLY_FULL] = MANAGED_ETCD,
    [META_CHECK_ETCD_NOT_COMPACTED] = MANAGED_ETCD,
    [META_CHECK_ETCD_CERTIFICATE] = "dfs-control renews this certificate; check journalctl -u dfs-control on that host",
    [META_CHECK_FIRST_AUTH_AWAY] = OR_REMOVE("start dfs-auth there; if it is running, check its log"),
    [META_CHECK_SECOND_AUTH_AWAY] = OR_REMOVE("start dfs-auth there; if it is running, check its log"),
};

const char *meta_check_name(enum meta_check_name check)
{
    return checks[check].name;
}

static const char *failover_remedy(const struct dfs_meta *meta)
{
    switch (meta_failover_lack(meta)) {
    case META_LACKS_JOIN:
        return "wait for the join; if it was interrupted, run dfs join on that host again, or cancel it with dfs host "
               "remove NAME";
    case META_LACKS_START:
        return "wait if a host has just joined; otherwise start dfs-auth and dfs-meta on each control host that dfs "
               "host list shows as down or not ready, and check journalctl -u dfs-control there";
    case META_LACKS_STANDBY:
        return "start another metadata server, or wait until it has fetched the metadata. To run without failover, use "
               "dfs config set acknowledged_checks NO_FAILOVER";
    case META_LACKS_METADATA:
        return "wait; if this persists, check the logs of the standby metadata servers";
    case META_LACKS_NOTHING:
        if (!meta_control_hosts_share_machine(meta))
            return "add disks on another host: run dfs host token, and then dfs join there. To accept that writes "
                   "stop, use dfs config set acknowledged_checks NO_FAILOVER";
        return "join a control host on another machine with dfs host token --control and dfs join; then remove one "
               "of those that share a machine with dfs control remove NAME";
    case META_LACKS_RETURN:
    case META_LACKS_HOSTS:
        break;
    }
    return checks[META_CHECK_NO_FAILOVER].remedy;
}

/* After a restart of the whole cluster, data servers that were slow to start have not failed. */
static bool may_servers_join(const struct dfs_meta *meta)
{
    return meta_nodes_present(meta->nodes) == 0 || meta->nodes->states[DFS_NODE_JOINING] > 0 ||
           meta->safety->awaits_late || meta_following_refusals(meta) > 0;
}

static bool has_failed_data_server(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_node_is_missed(node) || meta_node_has_failed_disk(node))
            return true;
    }
    return false;
}

static bool is_about_space(enum meta_check_name check)
{
    return check == META_CHECK_CLUSTER_FULL || check == META_CHECK_CLUSTER_NEARLY_FULL ||
           check == META_CHECK_SERVER_FULL || check == META_CHECK_SERVER_NEARLY_FULL;
}

/* For the states of the data servers in which the table's remedy would be refused, or miss the cause. NULL: none. */
static const char *disk_remedy(const struct dfs_meta *meta, enum meta_check_name check)
{
    const bool has_no_spare = meta_nodes_present(meta->nodes) <= meta_servers_needed(meta);

    if ((is_about_space(check) || check == META_CHECK_FEW_COPIES) && has_failed_data_server(meta))
        return "first bring back or replace the data server or disk that has failed; if space is still short then, "
               "add a disk, or delete files and empty the trash";
    if (check == META_CHECK_FEW_SERVERS && has_failed_data_server(meta))
        return "bring back or replace the data servers or disks that have failed, or add one";
    if ((check == META_CHECK_SERVER_FULL || check == META_CHECK_SERVER_NEARLY_FULL) && has_no_spare)
        return "free some space on the server's disk, or add a disk and run dfs rebalance; until then, each data "
               "server needs room for all blocks";
    if (check == META_CHECK_SERVER_READ_ERRORS && has_no_spare && meta_nodes_present(meta->nodes) > 1)
        return "check the kernel log and the disk's SMART data; if the disk is failing, " META_REMEDY_REPLACE_DISK;
    if (check == META_CHECK_SERVER_GONE && meta->repair->census.unstored > 0)
        return "restart the data server, and check its log. It may hold the last replicas of files in the trash; to "
               "give those up, run dfs node forget NAME --yes";
    if (check == META_CHECK_SERVER_GONE && meta_nodes_reported(meta, DFS_NODE_MAINTENANCE) > 0)
        return "mount the data server's disk, restart the server, and check its log; for a new disk, run the line "
               "from dfs host token --replace NAME";
    return NULL;
}

const char *meta_check_remedy(const struct dfs_meta *meta, enum meta_check_name check)
{
    if (check == META_CHECK_NO_FAILOVER && meta->lead != NULL)
        return failover_remedy(meta);
    if (check == META_CHECK_LOST_BLOCKS && may_servers_join(meta))
        return "do not delete the files that dfs fsck lists: their blocks may be intact on the data servers that "
               "have not joined; get those servers to join first";
    if (check == META_CHECK_JOURNAL_MEMBERS && meta->lead != NULL && meta_lead_streams(meta->lead))
        return meta_has_control_hosts(meta) ? START_AGENT WITHOUT_MAJORITY
                                            : "start the etcd members that are down. " WITHOUT_MAJORITY;
    if (check == META_CHECK_NO_SERVERS && meta->nodes->warm && meta_discovery_is_deserted(meta))
        return "data servers are running, so check their logs; if the cluster was restored on another host, point "
               "the clients there, and disable dfs-auth, dfs-meta and dfs-control on the former control hosts";
    if (check == META_CHECK_OTHER_JOURNAL && meta->unconfirmed && !dfs_list_empty(&meta->following->refusals))
        return "stop this control host, and recover a more recent one, "
               "or accept the loss with dfs control recover --force";
    if (check == META_CHECK_OTHER_JOURNAL && meta->unconfirmed)
        return "start all data servers. If some are permanently lost, stop this control host, and run "
               "dfs control recover again, with --lost NAME for each";
    if ((check == META_CHECK_SERVER_GONE || check == META_CHECK_STANDBY_GONE) && meta_following_trouble(meta) != NULL)
        return "start that server. If it is permanently lost, resolve OTHER_JOURNAL first: no server can be removed "
               "while changes are blocked";
    if (check == META_CHECK_SERVER_GONE && meta_lost_blocks(meta) > 0)
        return "restart the data server, or adopt its disk on another host with dfs host token --replace NAME and dfs "
               "join; do not remove it, because it may hold the last replicas of some blocks";
    if (check == META_CHECK_METADATA_DISK_FULL && meta->servers->count > 1)
        return "free some space on that server's disk; the leadership moves automatically as soon as a standby can "
               "write to its own disk";
    if (check == META_CHECK_FEW_COPIES && meta_nodes_placeable(meta) < meta_servers_needed(meta) &&
        meta->nodes->count - meta->nodes->forgotten > meta_nodes_present(meta->nodes))
        return "start the data servers that are down, or add one; repair then completes these blocks";
    if (check == META_CHECK_JOURNAL_FULL && meta->lead != NULL && meta_has_control_hosts(meta) &&
        meta_journal_is_full(meta->journal))
        return "start the metadata server that is down. If its host is permanently lost, run dfs node forget ID, with "
               "the server's ID from dfs status --json; once changes work again, run dfs host remove NAME";
    const char *for_disks = disk_remedy(meta, check);

    if (for_disks != NULL)
        return for_disks;
    const bool is_about_backups =
        check == META_CHECK_NO_BACKUP || check == META_CHECK_OLD_BACKUP || check == META_CHECK_BACKUP_HOST_GONE;

    if (is_about_backups && meta_backup_is_scheduled(meta))
        return "see journalctl -u dfs-control -u dfs-backup on a control host; if all data is on system disks, add a "
               "data disk with dfs join, or mount remote storage at /var/backups/dfs";
    if (control_remedies[check] != NULL && meta_has_control_hosts(meta))
        return control_remedies[check];
    return checks[check].remedy;
}

const char *meta_check_public_words(enum meta_check_name check, const char *words)
{
    if (check == META_CHECK_CANNOT_RESTART)
        return "a running server could not start or reconnect; dfs status names it and the cause";
    if (check == META_CHECK_KEY_MISSING)
        return "a control host lacks a key or certificate; dfs status names the file";
    if (check == META_CHECK_SERVICE_FAILED)
        return "a backup, mirror or gateway has failed or is overdue; dfs status has the reason";
    if (check == META_CHECK_REPLICAS_DIFFER)
        return "the replicas of some blocks differ";
    if (check == META_CHECK_QUOTA_NEARLY_FULL)
        return "a directory or an account has used most or all of its quota";
    return words;
}

static void run_checks(const struct dfs_meta *meta, bool wants_acknowledged, meta_check_say say_one, void *ctx)
{
    uint32_t labels = 0;
    struct meta_machines machines = {};
    const struct meta_saying saying = {.meta = meta,
                                       .say = say_one,
                                       .ctx = ctx,
                                       .wants_acknowledged = wants_acknowledged,
                                       .labels = &labels,
                                       .machines = &machines};

    if (!meta_is_serving(meta))
        return;
    meta_check_metadata(&saying);
    meta_check_blocks(&saying);
    meta_check_replicas(&saying);
    meta_check_room(&saying);
    meta_check_shared(&saying);
    meta_check_auth(&saying);
    meta_check_failover(&saying);
    meta_check_quotas(&saying);
    meta_check_trash(&saying);
    meta_check_services(&saying);
    meta_check_snapshots(&saying);
    meta_check_files(&saying);
    /* After those: an answer has room for a limited number of checks. */
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        meta_check_server(&saying, meta->nodes->by_index[meta->nodes->by_id[i]]);
    meta_check_left_behind(&saying);
    meta_check_restarts(&saying);
    meta_check_backup(&saying);
    meta_check_webhook(&saying);
    meta_machines_close(&machines);
}

void meta_checks(const struct dfs_meta *meta, meta_check_say say_one, void *ctx)
{
    run_checks(meta, false, say_one, ctx);
}

void meta_checks_acknowledged(const struct dfs_meta *meta, meta_check_say say_one, void *ctx)
{
    if (meta->config.acknowledged_checks != 0)
        run_checks(meta, true, say_one, ctx);
}
