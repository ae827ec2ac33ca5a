/* first_servers.h - creates a cluster: its CA, its secrets, and the files of its first auth and metadata servers. */
#ifndef DFS_APPS_CLI_SETUP_FIRST_SERVERS_H
#define DFS_APPS_CLI_SETUP_FIRST_SERVERS_H

#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/server_files.h"

/* The options that take effect only when the cluster is created, for a command that is repeated. */
#define FIRST_OPTIONS_FILE "cluster.options"

/* It is there from the first change until the cluster is complete, and names the data directory. The files in that are
 * then those of an interrupted attempt: nobody saw its passwords, so nobody can have stored anything. */
#define FIRST_BEGUN_FILE "cluster.begun"

struct first_servers {
    const char *config_dir;
    struct server_place place;
    const char *ca; /* files; nullptr: a new CA is created */
    const char *ca_key;
    struct control_creation options;
    const char *token_life; /* of a token for dfs node join; nullptr: none is created */
    struct dfs_id cluster;
    char password[MAKING_PASSWORD_BYTES]; /* of MAKING_ADMIN */
    char token[JOIN_TOKEN_BYTES];         /* the result */
};

/* Takes a struct first_servers, and prints only failures. Root becomes the services' user. */
enum dfs_status first_servers_create(void *first_servers);

#endif
