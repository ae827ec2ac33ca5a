/*
 * local.h - a whole cluster on loopback in one directory: the files that `dfs local` keeps there.
 *
 *     cluster.json           the daemons: name, role, node id, ports
 *     ca.pem ca.key          the cluster's CA
 *     root.secret            what node keys are derived from
 *     data.secrets           what the keys of sealed files are derived from
 *     admin.password         of the user "admin", who may do everything
 *     profile.json           for dfs: DFS_PROFILE=DIR/profile.json
 *     variables.sh           sets that variable in a shell, and those of S3 clients
 *     NAME.json .pem .key    configuration and certificate of a daemon: auth, meta, d1, d2, ...; with several metadata servers also
 *                            meta2, ... and etcd1 ...
 *     NAME/                  its disk
 *     NAME.log NAME.pid      its standard error, its process id
 *     NAME.fault NAME.events with --faults: its fault socket and event log
 *     new                    removed when all daemons of the new cluster are active; empty, or "recommended"
 */
#ifndef DFS_APPS_CLI_LOCAL_H
#define DFS_APPS_CLI_LOCAL_H

#include "apps/common/setup/making.h"
#include "apps/common/daemon/config.h"

#include <sys/types.h>

/* The most data servers of a cluster on one machine. */
#define LOCAL_DATA_MAX 64
/* The account that a new cluster has. Its password is in the file admin.password. */
#define LOCAL_ADMIN MAKING_ADMIN

/* The members of etcd, of which one may be gone. Only several metadata servers need it. */
#define LOCAL_ETCD_MEMBERS 3

/* auth, data and metadata servers, etcd, the S3 gateway */
#define LOCAL_DAEMONS_MAX (1 + LOCAL_DATA_MAX + DFS_METADATA_MAX + LOCAL_ETCD_MEMBERS + 1)

#define LOCAL_IP "127.0.0.1"

/* The role of a member of etcd. A local cluster runs no client, so the role is free. */
#define LOCAL_ETCD DFS_ROLE_CLIENT
/* The role of the S3 gateway (local_s3.h). */
#define LOCAL_S3 DFS_ROLE_COUNT

struct local_daemon {
    char name[8];       /* "auth", "meta", "d1", "meta2", "etcd1", "s3" */
    enum dfs_role role; /* or LOCAL_ETCD, or LOCAL_S3 */
    struct dfs_id node;
    char ip[48]; /* for `port`; only the gateway may have another than LOCAL_IP */
    uint16_t port;
    uint16_t http; /* of etcd: for its peers */
    pid_t child;   /* 0: this process has not started it */
};

struct local_cluster {
    char *directory; /* absolute */
    struct dfs_id cluster;
    struct local_daemon daemons[LOCAL_DAEMONS_MAX]; /* auth, meta, the data servers, more metadata servers, etcd, s3 */
    size_t count;
    bool is_foreground; /* daemons log to standard error, and stop when this process ends */
    int claim; /* the right to choose ports, which one `dfs local up` has at a time: a descriptor; -1: not held */
};

void local_close(struct local_cluster *cluster);

/* Returns "DIR/NAMESUFFIX", to be freed with dfs_free. */
char *local_path(const struct local_cluster *cluster, const char *name, const char *suffix);

/* NOT_FOUND: there is no cluster. BAD_CONFIG: ret_why says what is wrong with it. */
enum dfs_status local_load(struct local_cluster *cluster, struct dfs_why *ret_why);
/* Loads the cluster whose directory contains the file `profile`. false: there is none. Close it in any case. */
bool local_load_owner(const char *profile, struct local_cluster *ret_cluster);

enum dfs_status local_save(const struct local_cluster *cluster, struct dfs_why *ret_why);

/* Finds `count` consecutive free ports. No other `dfs local up` chooses any until local_release_ports. */
enum dfs_status local_choose_ports(struct local_cluster *cluster, unsigned count, unsigned *ret_first,
                                   struct dfs_why *ret_why);
void local_release_ports(struct local_cluster *cluster);

size_t local_count(const struct local_cluster *cluster, enum dfs_role role);

/* "auth", "meta", "data", "etcd", "s3" */
const char *local_role_name(const struct local_daemon *daemon);

/* Makes all files of a cluster and the account "admin", but starts no process. Overwrites the files of a failed
 * attempt. */
enum dfs_status local_make(struct local_cluster *cluster, unsigned data, unsigned metadata, struct dfs_why *ret_why);

/* Writes KEY=VALUE into the configuration of each daemon that knows this key, and into the profile if `dfs` knows it.
 * BAD_USAGE: there is no such key, or the value is out of range. */
enum dfs_status local_configure(const struct local_cluster *cluster, const char *pair, struct dfs_why *ret_why);

/* Returns the process of a daemon; 0: it does not run. */
pid_t local_pid(const struct local_cluster *cluster, const struct local_daemon *daemon);
bool local_is_running(const struct local_cluster *cluster); /* any of its daemons */

/* Whether the cluster is still being created, possibly by an earlier attempt. */
bool local_is_new(const struct local_cluster *cluster);

/* Makes a new cluster start with the recommended settings, even if a later attempt lacks the option. */
enum dfs_status local_mark_recommended(const struct local_cluster *cluster, struct dfs_why *ret_why);
/* false once the cluster is complete. */
bool local_is_marked_recommended(const struct local_cluster *cluster);

/* Call this when all daemons of a new cluster are active. From then on a daemon refuses to start in an empty directory,
 * because its disk may not be mounted. */
void local_mark_complete(const struct local_cluster *cluster);

/* Starts the daemon's program, which is in the directory of this program. */
enum dfs_status local_start(const struct local_cluster *cluster, struct local_daemon *daemon, bool faults,
                            struct dfs_why *ret_why);

/* An option of the commands that create a cluster. */
#define CLI_RECOMMENDED(owner, field) \
    CLI_FLAG(owner, field, "recommended", 0, "pin the defaults of a new cluster, so that meta.json cannot change them")

#endif
