/*
 * cluster_files.h - the files of one more auth or metadata server: copies of those on the first host, and a certificate of its own.
 */
#ifndef DFS_APPS_CLI_CLUSTER_FILES_H
#define DFS_APPS_CLI_CLUSTER_FILES_H

#include "apps/common/setup/making.h"
#include "core/env/env.h"

struct cluster_files {
    const char *config_dir; /* of the first host; its auth has the CA's key */
    const char *out;        /* the new directory */
    const char *name;       /* of the configuration and the certificate: "auth" or "meta" */
    json_t *config;         /* of the server on the first host, and then of the new one */
};

/* Reads the configuration. The caller frees files->config with json_decref. */
enum dfs_status cluster_files_read(struct cluster_files *files, struct dfs_why *ret_why);

/* Copies the file that `key` of the configuration names. `usual`: the file without the key; NULL: then there is none. */
enum dfs_status cluster_files_copy(const struct cluster_files *files, const char *key, const char *name,
                                   const char *usual, struct dfs_why *ret_why);

/* Makes the certificate, and writes the configuration with it. */
enum dfs_status cluster_files_write(const struct cluster_files *files, enum dfs_role role, struct dfs_why *ret_why);

#endif
