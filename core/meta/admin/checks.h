/*
 * checks.h - what is wrong with the cluster, in words for an operator. HEALTH_2 and the metrics say the same.
 */
#ifndef DFS_CORE_META_ADMIN_CHECKS_H
#define DFS_CORE_META_ADMIN_CHECKS_H

#include "core/meta/failover/servers.h"
#include "core/meta/server/server.h"

/* X(NAME, remedy) */
#define META_CHECK_MAP(X) \
    X(LOST_BLOCKS, "bring the failed data servers back; dfs fsck lists the affected files, with --snapshots also " \
                   "old ones; delete these files with dfs rm only if those servers are permanently lost") \
    X(UNREADABLE_BLOCKS, "start the data servers that are stopped, and fix those that are unreachable; dfs fsck " \
                         "lists the affected files") \
    X(LOST_SECRET, \
      "if you find the secret, put it back into data.secrets; otherwise delete what dfs fsck --snapshots " \
      "lists, and empty the trash") \
    X(ONE_COPY, "keep all data servers running until these blocks are re-replicated") \
    X(ONE_HOST, "keep that host running while the replicas are moved; if other hosts are full, add space there; " \
                "dfs fsck --snapshots lists the files as MISPLACED") \
    X(FEW_COPIES, \
      "add a data server, or free some space on one; dfs explain PATH shows why a file is under-replicated") \
    X(LOW_REPLICATION, \
      "run dfs replication raise; dfs fsck lists the current files. To keep fewer replicas on purpose, run " \
      "dfs replication set N PATH") \
    X(REJECTED_REPLICAS, "wait until dfs replaces the damaged replicas with intact ones; if dfs fsck reports a file " \
                         "as BLOCK_LOST, store it again") \
    X(REPLICAS_DIFFER, "keep these data servers and their disks; dfs fsck lists the files, and dfs fsck --resolve " \
                       "PATH helps to find the right replicas") \
    X(NO_SERVERS, "start the data servers; if they cannot join, check their logs") \
    X(FEW_SERVERS, "start the data servers that are down, or add one") \
    X(CLUSTER_FULL, "add a data server or disk, or delete files and empty the trash") \
    X(CLUSTER_NEARLY_FULL, "add a data server or disk, or delete files and empty the trash; dfs df shows its size") \
    X(SERVER_FULL, "free some space on the server's disk, or run dfs rebalance to move blocks to emptier data " \
                   "servers") \
    X(SERVER_NEARLY_FULL, "free some space on the server's disk, or run dfs rebalance to move blocks to emptier " \
                          "data servers") \
    X(SERVER_DISK, "check that the disk is mounted and writable; see the kernel log and the data server's log; " \
                   "if the disk works again, restart the server; to replace it, run dfs host token --replace NAME") \
    X(SERVER_GONE, "restart the data server; if it is running, check its log; if it is permanently lost, run dfs " \
                   "node forget, or dfs host remove for its whole host") \
    X(UDP_BLOCKED, "allow UDP to the metadata server's port in every firewall between the two hosts") \
    X(SERVER_SILENT, "if the data server does not recover, check its host and its log") \
    X(SERVER_UNREACHABLE, "allow connections between all data servers, correct \"advertise\" in the configuration, " \
                          "or fix the network's MTU; meanwhile replicas may be unreadable") \
    X(SERVER_READ_ERRORS, "check the kernel log and the disk's SMART data; if the disk is failing, run dfs node " \
                          "drain and replace it") \
    X(SERVER_HUNG, "check the kernel log and the disk's controller; if the disk does not recover, stop the data " \
                   "server, so that its blocks are re-replicated") \
    X(SERVER_SLOW, "check the load, disk and network of the data server's host") \
    X(CERTIFICATE_ENDS, \
      "on that server's host, run dfs ca renew CONFIG, then reload the server with systemctl reload") \
    X(STARTING, "wait; data servers join automatically") \
    X(SAFE_MODE, \
      "look for a common cause of the failures; normal repair resumes automatically once the failures stop") \
    X(METADATA_DISK_FULL, "free some space or inodes on the metadata server's disk") \
    X(METADATA_DISK_NEARLY_FULL, "free some space or inodes on that server's metadata disk, or enlarge it") \
    X(METADATA_DISK_FAILING, \
      "check that the disk is mounted and writable; see the kernel log and the log of dfs-meta " \
      "on that host") \
    X(STANDBY_DISK_FULL, "free some space on that server's metadata disk; until then it cannot replace the leader") \
    X(METADATA_FILES_GONE, "do not touch the metadata directory; the server rewrites the deleted files automatically") \
    X(OTHER_JOURNAL, "put the newest metadata directory back, or restore a backup with dfs meta restore") \
    X(STANDBY_GONE, "restart that metadata server and check its log; if it is permanently lost, run dfs node " \
                    "forget") \
    X(STANDBY_UNREACHABLE, "open that server's port for TCP and UDP in every firewall, or correct \"advertise\" " \
                           "in its configuration; until then a failover to it interrupts the service") \
    X(DUPLICATE_SERVER, "stop one of the two processes; every server needs its own certificate") \
    X(ETCD_LOST_DATA, "stop dfs-meta on that host, and run dfs-meta --recover-journal there") \
    X(JOURNAL_AWAY, "start the etcd members that are down; check their logs and the network between them and the " \
                    "metadata servers") \
    X(JOURNAL_STALLED, "start the standby metadata servers; check their disks, the leader's disk, and the network " \
                       "between them") \
    X(JOURNAL_ONE_COPY, "start the other metadata server; until it has caught up, there is no failover, and the loss " \
                        "of the leader's disk loses changes") \
    X(NO_SPARE, "start the metadata servers that are down, and check their disks and logs; until then, the loss of " \
                "one more blocks all changes") \
    X(NO_FAILOVER, "add a control host: run dfs host token --control, and then dfs join on the new host. To run " \
                   "without failover, use dfs config set acknowledged_checks NO_FAILOVER") \
    X(JOURNAL_MEMBERS, \
      "start the etcd members that are down; dfs still works, but will stop if etcd loses its majority") \
    X(ETCD_PEER_UNREACHABLE, "open that port between all control hosts; until then, etcd may lose its majority " \
                             "with a single host") \
    X(JOURNAL_FULL, "start the metadata servers that are down, or remove them with dfs node forget: old journal " \
                    "entries are deleted only after enough servers have written a metadata checkpoint") \
    X(ETCD_FULL, META_REMEDY_ETCD_FULL) \
    X(ETCD_NEARLY_FULL, "start etcd with " META_HISTORY_FLAG " and run etcdctl defrag --cluster, or raise etcd's " \
                        "--quota-backend-bytes") \
    X(ETCD_NOT_COMPACTED, "restart the etcd members one at a time with " META_HISTORY_FLAG) \
    X(ETCD_CERTIFICATE, META_REMEDY_ETCD_CERTIFICATE) \
    X(SETTINGS_DIFFER, \
      "set them with dfs config set, or use the same files on all metadata servers and restart those that you " \
      "change; otherwise a failover changes the cluster's behavior") \
    X(AUTH_AWAY, "start dfs-auth there; if it is running, check its log and that the metadata server can reach it") \
    X(FIRST_AUTH_AWAY, \
      "start dfs-auth there; if that host is permanently lost, promote a secondary with dfs-auth promote") \
    X(FIRST_AUTH_UNREACHABLE, "open that server's port in every firewall; until then, the next change of an account " \
                              "stops the logins at all secondaries") \
    X(SECOND_AUTH_AWAY, \
      "start dfs-auth there; if it is running, check its log; if that host is permanently lost, remove its " \
      "address from \"auth\" in the metadata server's configuration") \
    X(CANNOT_RESTART, "keep that server running, and correct the cause; its log has the whole error") \
    X(KEY_MISSING, "put the file back; any control host or cluster backup has ca.key. To keep that key elsewhere, " \
                   "remove \"ca_key\" from auth.json") \
    X(CLOCKS_DIFFER, "correct the clock that is wrong, and run NTP on all control hosts; logins depend on them") \
    X(OLD_CLIENT, "upgrade the mounts and libdfs programs of that account") \
    X(QUOTA_NEARLY_FULL, "delete files and empty the trash, or raise the limit with dfs quota set") \
    X(TRASH_EXPIRED_EARLY, "add a disk or raise the account's quota, limit the trash of busy directories with dfs " \
                           "quota set --trash, or shorten trash_keep") \
    X(BACKUP_INCOMPLETE, "take a new backup with dfs cluster backup, or wait for the nightly one") \
    X(SERVICE_FAILED, "check its log on that host, and run or start it again; if it is no longer used, run dfs " \
                      "node forget NAME") \
    X(SCHEDULE_FAILED, "delete snapshots with dfs snapshot delete, or shorten --keep of the directory's schedules") \
    X(SNAPSHOT_LIMIT, "find old snapshots with dfs snapshot list, and delete them") \
    X(NO_BACKUP, "have the control hosts back up the cluster nightly: dfs config set backup_recipient KEY") \
    X(BACKUP_HOST_GONE, "have every control host take backups: dfs config set backup_recipient KEY") \
    X(OLD_BACKUP, "set backup_recipient for nightly backups; if they have stopped, see " \
                  "journalctl -u dfs-control -u dfs-backup")

enum meta_check_name {
#define X(name, remedy) META_CHECK_##name,
    META_CHECK_MAP(X)
#undef X
        META_CHECK_COUNT
};

/* "LOST_BLOCKS" */
const char *meta_check_name(enum meta_check_name check);
const char *meta_check_remedy(const struct dfs_meta *meta, enum meta_check_name check);
/* The check's text without paths and account names. A check that names either needs a case here. */
const char *meta_check_public_words(enum meta_check_name check, const char *words);

/* The limit of HEALTH_2_DONE. The words of later problems do not name their data server. */
#define META_CHECKS_SHOWN_MAX 48

/* Calls `say` for everything that is wrong. `node`: the data server that it is about, or NULL. `words` are valid during the call only. */
typedef void (*meta_check_say)(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *words);
void meta_checks(const struct dfs_meta *meta, meta_check_say say, void *ctx);

/* The same for the checks that would fail, but are left out above because the setting acknowledged_checks names them. */
void meta_checks_acknowledged(const struct dfs_meta *meta, meta_check_say say, void *ctx);

/* Blocks of files that are not removed or are in a snapshot, without a copy on any data server that is here. */
uint64_t meta_lost_blocks(const struct dfs_meta *meta);

#endif
