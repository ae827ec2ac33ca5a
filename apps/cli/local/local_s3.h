/*
 * local_s3.h - the S3 gateway of a local cluster. Its files are beside those of local.h:
 *
 *     s3.json s3.log s3.pid  as for the other daemons
 *     s3.password            of the gateway's account, "s3"
 *     s3.profile.json        derived from profile.json before each start
 *     s3.access.json         the access key, which belongs to the account "admin"
 */
#ifndef DFS_APPS_CLI_LOCAL_S3_H
#define DFS_APPS_CLI_LOCAL_S3_H

#include "apps/cli/local/local.h"

#define LOCAL_S3_LISTEN "127.0.0.1:7480"
#define LOCAL_S3_ROOT "s3"
#define LOCAL_S3_REGION "us-east-1"

struct local_s3_key {
    char id[256];
    char secret[256];
};

/* NULL: the cluster has no gateway. */
struct local_daemon *local_s3_find(struct local_cluster *cluster);

/* From DFS_S3_ACCESS_KEY and DFS_S3_SECRET_KEY; empty if neither is set. BAD_USAGE: only one is, or it is too long. */
enum dfs_status local_s3_key_from_environment(struct local_s3_key *ret_key, struct dfs_why *ret_why);

/*
 * Adds the gateway if there is none, and brings its files up to date. The auth server must be running.
 *
 * `listen` NULL: as before, or the default. Port 0: a free one. An empty *key becomes the previous or a new key.
 * *ret_has_changed: a running gateway has to be restarted.
 */
enum dfs_status local_s3_prepare(struct local_cluster *cluster, const struct dfs_addr *listen, struct local_s3_key *key,
                                 bool *ret_has_changed, struct dfs_why *ret_why);

bool local_s3_is_ready(const struct local_daemon *gateway);

/* The URL for clients on this host, to be freed with dfs_free. */
char *local_s3_endpoint(const struct local_daemon *gateway);

#endif
