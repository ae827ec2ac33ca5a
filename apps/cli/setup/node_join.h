/* node_join.h - the work of dfs node join, for the commands that set up a whole host. */
#ifndef DFS_APPS_CLI_SETUP_NODE_JOIN_H
#define DFS_APPS_CLI_SETUP_NODE_JOIN_H

#include "apps/cli/cli.h"

/* Where a data server's certificate comes from, instead of the auth server. */
struct node_certifier {
    const char *ca; /* PEM */
    /* The caller frees *ret_certificate with dfs_free. */
    enum dfs_status (*issue)(void *ctx, const char *public_key, char **ret_certificate, struct dfs_why *ret_why);
    void *ctx;
};

/* Optional texts are NULL. */
struct node_join_options {
    const char *config_dir;
    const char *cluster; /* HOST[:PORT] of an auth server */
    const char *disk;
    const char *file_name;
    const char *server_name;
    bool is_fast;
    const char *zone;
    const char *host;
    const char *address;
    const char *port;
    const char *metadata;
    bool replaces;
    struct dfs_id replaced;          /* the server whose store or configuration is there */
    struct node_certifier certifier; /* without a function: the auth server */
};

/* Writes the configuration and the certificate, and creates the store. It prints only problems. Root
 * becomes the services' user. */
enum dfs_status node_join(const struct cli *cli, const struct node_join_options *options);

/* Whether a data server's files may have this name. */
bool node_join_name_is_free(const char *name);

/* A new server's configuration has this ending until its store exists, so that an interrupted join can be repeated. */
#define NODE_JOIN_UNFINISHED ".joining"

#endif
