/* config.h - the gateway's configuration file. Relative paths in it start from the file's directory. */
#ifndef DFS_APPS_S3_CONFIG_H
#define DFS_APPS_S3_CONFIG_H

#include "apps/common/daemon/config.h"

#define GATEWAY_LIST_BYTES 8192

struct gateway_config {
    char profile[DFS_CONFIG_PATH_BYTES];
    char listen[DFS_ADDRESS_TEXT_BYTES];
    char http[DFS_ADDRESS_TEXT_BYTES];           /* "": no monitoring endpoints */
    char tls_certificate[DFS_CONFIG_PATH_BYTES]; /* "": plain HTTP */
    char tls_key[DFS_CONFIG_PATH_BYTES];
    bool allow_http;
    int64_t buffer_bytes;
    /* In the form of dfs_s3_config. */
    char domains[GATEWAY_LIST_BYTES];
    char public[GATEWAY_LIST_BYTES];
    char cors_origins[GATEWAY_LIST_BYTES];
    int anonymous; /* enum dfs_s3_anonymous */
    bool sandbox;
    bool access_log;
    int log_level;
    int log_format;
};

/* BAD_CONFIG: ret_error->text is the whole line to print. */
enum dfs_status gateway_config_read(const char *file, struct gateway_config *ret_config,
                                    struct dfs_conf_error *ret_error);

/* Prints the keys for --help-config. */
void gateway_config_help(void);

#endif
