/* server_files.h - what every new auth or metadata server gets: a certificate, and its host's ports and paths. */
#ifndef DFS_APPS_CLI_SETUP_SERVER_FILES_H
#define DFS_APPS_CLI_SETUP_SERVER_FILES_H

#include "apps/common/control/record.h"
#include "apps/common/setup/making.h"

struct server_issuer {
    const struct dfs_cert *ca;
    const char *chain; /* the text of ca.pem */
    struct dfs_id cluster;
    const struct dfs_daemon_config *auth; /* sets the lifetime; nullptr: the default */
    const char *advice;                   /* in case the CA cannot sign; may be nullptr */
};

/* Writes ROLE.pem and ROLE.key. */
enum dfs_status server_certify(const struct server_issuer *issuer, enum dfs_role role, struct dfs_id node,
                               const char *directory, struct dfs_why *ret_why);

struct server_place {
    bool is_ipv6;
    unsigned auth_port;    /* the metadata server has the next one */
    const char *data_dir;  /* absolute, because a relative path in a configuration starts at that file */
    const char *neighbors; /* a configuration directory whose HTTP ports are avoided; may be nullptr */
};

/* A configuration for this host, with the settings of `model`. It names no other host. A new reference, or nullptr if
 * the data directory is not UTF-8. */
json_t *server_config(const struct control_config *model, enum dfs_role role, const struct server_place *place);

/* Whether the directory of a store has files. One that does not exist has none. */
enum dfs_status server_store_examine(const char *path, bool *ret_has_files, struct dfs_why *ret_why);
/* Deletes them. EXISTS: a server uses the directory. */
enum dfs_status server_store_clear(const char *path, struct dfs_why *ret_why);

#endif
