/*
 * checks.h - what is wrong with the cluster, in words for an operator. HEALTH_2 and the metrics say the same.
 */
#ifndef DFS_CORE_META_REQUESTS_CHECKS_H
#define DFS_CORE_META_REQUESTS_CHECKS_H

#include "core/meta/persist/servers.h"
#include "core/meta/server/server.h"

/* X(NAME, remedy) */
#define META_CHECK_MAP(X) \
    X(LOST_BLOCKS, \
      "bring back the data servers that are gone; dfs fsck names the files; dfs rm ends the alarm for one that is lost") \
    X(ONE_COPY, "keep all data servers running until these blocks are copied") \
    X(FEW_COPIES, "add a data server, or make room on one; dfs explain says why for a file") \
    X(REJECTED_REPLICAS, "wait: intact replicas replace them. If dfs fsck names a file as BLOCK_LOST, store it again") \
    X(NO_SERVERS, "start the data servers; their logs say why they cannot join") \
    X(FEW_SERVERS, "start the data servers that are gone, or add one") \
    X(CLUSTER_FULL, "add a data server or disk, or remove files and empty the trash") \
    X(CLUSTER_NEARLY_FULL, "add a data server or disk, or remove files") \
    X(SERVER_FULL, "make room on its disk; dfs rebalance moves blocks to emptier data servers") \
    X(SERVER_NEARLY_FULL, "make room on its disk; dfs rebalance moves blocks to emptier data servers") \
    X(SERVER_DISK, "look at its disk, mount and kernel log; its own log says what failed") \
    X(SERVER_GONE, "start it again; if it runs, its log says what is wrong; if it never comes back: dfs node forget") \
    X(UDP_BLOCKED, "let UDP pass to the port of metadata, in every firewall between the two hosts") \
    X(SERVER_SILENT, "if it does not come back by itself, look at its host and log") \
    X(SERVER_SLOW, "look at the load of its host, at its disk and network") \
    X(CERTIFICATE_ENDS, \
      "on its host, run dfs ca renew with its configuration file, then reload it (systemctl reload)") \
    X(STARTING, "wait; data servers join by themselves") \
    X(SAFE_MODE, "look for what the data servers that went have in common; it ends by itself when no more go") \
    X(METADATA_DISK_FULL, "make room on the disk of metadata") \
    X(METADATA_FILES_GONE, "leave the directory of metadata alone; all is written anew") \
    X(OTHER_JOURNAL, "put the newest directory of metadata back, or restore a backup: dfs meta restore") \
    X(STANDBY_GONE, "start it again; its log says what is wrong; if it never comes back: dfs node forget") \
    X(ETCD_LOST_DATA, "stop dfs-meta on that host, and run dfs-meta --recover-journal there") \
    X(JOURNAL_AWAY, \
      "start the members of etcd that are gone; look at their logs, and at the network between them and metadata") \
    X(JOURNAL_MEMBERS, \
      "start the members of etcd that are gone: without more than half of them metadata answers nobody") \
    X(JOURNAL_FULL, \
      "start the metadata servers that are gone, or dfs node forget them: each needs a checkpoint before the journal can be cut") \
    X(ETCD_FULL, META_REMEDY_ETCD_FULL) \
    X(ETCD_NEARLY_FULL, \
      "start etcd with " META_HISTORY_FLAG " and run etcdctl defrag --cluster, or raise its --quota-backend-bytes") \
    X(ETCD_NOT_COMPACTED, "restart the members of etcd, one at a time, with " META_HISTORY_FLAG) \
    X(ETCD_CERTIFICATE, META_REMEDY_ETCD_CERTIFICATE) \
    X(SETTINGS_DIFFER, \
      "give all metadata servers the same settings and restart those that you changed: a failover would change how the " \
      "cluster behaves") \
    X(AUTH_AWAY, "start dfs-auth there; if it runs, look at its log, and at the network between it and metadata") \
    X(FIRST_AUTH_AWAY, "start dfs-auth there; if it never comes back, make another one the first: dfs-auth promote") \
    X(SECOND_AUTH_AWAY, \
      "start dfs-auth there; if it runs, look at its log; if it never comes back, remove it from \"auth\" in the " \
      "configuration of metadata") \
    X(NO_BACKUP, "take one every night: dfs meta backup FILE") \
    X(OLD_BACKUP, "take one every night: dfs meta backup FILE")

enum meta_check_name {
#define X(name, remedy) META_CHECK_##name,
    META_CHECK_MAP(X)
#undef X
        META_CHECK_COUNT
};

/* "LOST_BLOCKS" */
const char *meta_check_name(enum meta_check_name check);
const char *meta_check_remedy(enum meta_check_name check);

/* Calls `say` for everything that is wrong. `node`: the data server that it is about, or NULL. `words` are valid during the call only. */
typedef void (*meta_check_say)(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *words);
void meta_checks(const struct dfs_meta *meta, meta_check_say say, void *ctx);

/* How long the data server needs to answer, so far as is known; 0: not known. What half of them need, about. Whether it needs much longer than that. */
struct meta_node;
dfs_duration_ns meta_node_answer(const struct dfs_meta *meta, const struct meta_node *node);
dfs_duration_ns meta_answers_usual(const struct dfs_meta *meta);
bool meta_node_is_slow(const struct dfs_meta *meta, const struct meta_node *node, dfs_duration_ns usual);

/* Blocks of files that are not removed, without a copy on any data server that is here. */
uint64_t meta_lost_blocks(const struct dfs_meta *meta);

#endif
