/* bundle.h - the small files of an archive, held in memory: CA, secrets, configurations, accounts and signing keys. */
#ifndef DFS_APPS_CLI_BACKUP_BUNDLE_H
#define DFS_APPS_CLI_BACKUP_BUNDLE_H

#include "apps/common/control/local.h"
#include "apps/common/daemon/secrets.h"
#include "net_real/ca.h"

enum bundle_file {
    BUNDLE_CA,
    BUNDLE_CA_KEY,
    BUNDLE_ROOT_SECRET,
    BUNDLE_DATA_SECRETS,
    BUNDLE_AUTH_CONFIG,
    BUNDLE_META_CONFIG,
    BUNDLE_ACCOUNTS,
    BUNDLE_KEYS,
    BUNDLE_FILES
};

extern const char *const bundle_names[BUNDLE_FILES];

struct bundle {
    struct dfs_conf_text files[BUNDLE_FILES];
    /* Set by bundle_check: */
    struct dfs_cert ca;
    struct dfs_data_secrets secrets;
    struct dfs_daemon_config meta;
};

enum dfs_status bundle_from_host(struct bundle *bundle, const struct control_local *local, struct dfs_why *ret_why);
/* From copies that an operator has kept, or from an unpacked archive. */
enum dfs_status bundle_from_directory(struct bundle *bundle, const char *directory, struct dfs_why *ret_why);

/* Whether servers of this cluster could start with the files. */
enum dfs_status bundle_check(struct bundle *bundle, const struct dfs_id *cluster, struct dfs_why *ret_why);
void bundle_close(struct bundle *bundle);

#endif
