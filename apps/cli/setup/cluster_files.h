/*
 * cluster_files.h - the files of one more auth or metadata server: copies of those on the first host, and a certificate of its own.
 */
#ifndef DFS_APPS_CLI_CLUSTER_FILES_H
#define DFS_APPS_CLI_CLUSTER_FILES_H

#include "apps/cli/setup/server_files.h"

struct cluster_files {
    const char *config_dir;      /* of the first host; its auth has the CA's key */
    const char *out;             /* the new directory */
    const char *name;            /* of the configuration and the certificate: "auth" or "meta" */
    struct control_config model; /* of the server on the first host */
    json_t *config;              /* of the new one */
};

/* Reads the configuration. Close the files in any case. */
enum dfs_status cluster_files_read(struct cluster_files *files, struct dfs_why *ret_why);
void cluster_files_close(struct cluster_files *files);

/* Copies the file `given`, which is the model's value of `key`, to `name`. Without it, the file of that name is copied
 * if it `is_default`, and otherwise none. */
enum dfs_status cluster_files_copy(const struct cluster_files *files, const char *key, const char *given,
                                   const char *name, bool is_default, struct dfs_why *ret_why);

/* Makes the certificate, and writes the configuration with it. */
enum dfs_status cluster_files_write(const struct cluster_files *files, enum dfs_role role, struct dfs_why *ret_why);

#endif
