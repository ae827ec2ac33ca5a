/* control_join.h - dfs control join: redeems a control token, and sets this host up. */
#ifndef DFS_APPS_CLI_CONTROL_JOIN_H
#define DFS_APPS_CLI_CONTROL_JOIN_H

#include "apps/cli/cli.h"

struct control_join_options {
    const char *host; /* that created the token */
    const char *token;
    const char *address; /* NULL: the local address of the connection */
    const char *config_dir;
    const char *data_dir; /* nullptr: the default */
    bool is_witness;
};

#define CONTROL_WITNESS(owner, field) \
    CLI_FLAG(owner, field, "witness", 0, "the new host runs only etcd, and receives no secrets")

/* Prints only failures. Root becomes the services' user. */
enum dfs_status control_join(const struct control_join_options *options);

/* FORMER: it has the files of a control host, but the cluster does not list it. */
enum control_standing { CONTROL_STRANGER, CONTROL_MEMBER, CONTROL_FORMER };

/* These change nothing, and use only the fingerprint of the token, which may be of any kind. */
enum dfs_status control_join_standing(const struct control_join_options *options, enum control_standing *ret_standing,
                                      struct dfs_why *ret_why);
/* Whether this host has etcd, empty directories and free ports. */
enum dfs_status control_join_check(const struct control_join_options *options, enum control_standing standing,
                                   struct dfs_why *ret_why);

/* Returns 0, or why no server could listen there. */
int control_bind_error(const struct dfs_addr *addr);

#endif
