/* gateway.h - the files of an S3 gateway that joins with dfs join. */
#ifndef DFS_APPS_CLI_HOST_GATEWAY_H
#define DFS_APPS_CLI_HOST_GATEWAY_H

#include "apps/cli/cli.h"

/* Optional texts are NULL. */
struct host_gateway {
    const char *config_dir;
    const char *cluster;     /* HOST[:PORT] of an auth server */
    const char *fingerprint; /* of the CA */
    const char *listen;
    const char *domain;
    const char *tls_certificate;
    const char *tls_key;
    bool allows_http;
};

bool host_gateway_is_configured(const char *config_dir);

/* Checks the options, and that the gateway is installed. It changes nothing. */
enum dfs_status host_gateway_check(const struct host_gateway *gateway, struct dfs_why *ret_why);

/* Logs in with the account, and writes the profile and s3.json. */
enum dfs_status host_gateway_configure(const struct host_gateway *gateway, const char *account, const char *password);

/* The path of the configured gateway's profile, for dfs_free. */
char *host_gateway_profile(const char *config_dir);

/* Whether the configured gateway answers this health check, such as "/readyz", with success. */
bool host_gateway_answers(const char *config_dir, const char *path);

#endif
