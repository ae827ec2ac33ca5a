/* local_etcd.h - the etcd of `dfs local up --metadata N`: three members, in which the metadata servers keep their journal. */
#ifndef DFS_APPS_CLI_LOCAL_ETCD_H
#define DFS_APPS_CLI_LOCAL_ETCD_H

#include "apps/cli/local/local.h"

#define LOCAL_ETCD_MISSING \
    "multiple metadata servers require etcd, which is not installed; install it (Debian: " \
    "apt install etcd-server), or omit --metadata"

/* The path of the program, to be freed with dfs_free. NULL: it is not installed. */
char *local_etcd_program(void);

/* "https://127.0.0.1:20015,...": where the members listen. With `peers`: "etcd1=https://127.0.0.1:20016,...", where they
 * hear each other. To be freed with dfs_free. */
char *local_etcd_urls(const struct local_cluster *cluster, bool peers);

/* Writes NAME.json for a member. It holds absolute paths, so it is written anew at each start. */
enum dfs_status local_etcd_configure(const struct local_cluster *cluster, const struct local_daemon *etcd,
                                     struct dfs_why *ret_why);

#endif
