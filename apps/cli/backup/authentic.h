/*
 * authentic.h - whether an archive comes from the cluster with a given fingerprint.
 *
 * Anyone who knows the public backup key and the CA's certificate can make an archive that has both. Only the cluster
 * can add the CA's private key.
 */
#ifndef DFS_APPS_CLI_BACKUP_AUTHENTIC_H
#define DFS_APPS_CLI_BACKUP_AUTHENTIC_H

#include "apps/cli/backup/bundle.h"

/* `fingerprint` is valid for fingerprint_parse. WRONG_CLUSTER: the archive is another cluster's, or forged. */
enum dfs_status authentic_check(const struct bundle *bundle, const char *fingerprint, struct dfs_why *ret_why);

#endif
