/*
 * servers.h - the data servers of a cluster and their names, for all commands that show or take one.
 *
 * A data server is called by its own name, by a name of the profile, or by its id; eight digits of the id are enough.
 */
#ifndef DFS_APPS_CLI_SERVERS_H
#define DFS_APPS_CLI_SERVERS_H

#include "apps/cli/admin/records.h"
#include "apps/common/address.h"
#include "core/conf/text.h"

struct cli_server {
    struct dfs_w_server *record; /* a server without a name has that of the profile, or the first digits of its id */
    char id[DFS_ID_TEXT_BYTES];
    char address[DFS_ADDRESS_TEXT_BYTES];
    char host[DFS_QUOTED_BYTES]; /* these three are printable; "": not known */
    char path[DFS_WORDS_BYTES_MAX];
    char device[DFS_QUOTED_BYTES];
    uint32_t release;
    uint32_t flags; /* DFS_SERVER_... */
    uint64_t overhead_bytes;
    bool has_flags; /* an older leader reports neither of these two */
    bool has_overhead;
};

/* It starts zeroed. */
struct cli_servers {
    struct cli_server *at;
    size_t count;
};

/* Appends a copy of the record. The result is valid until the next server is added. */
struct cli_server *cli_servers_add(struct cli_servers *servers, const struct dfs_w_server *record);
void cli_servers_close(struct cli_servers *servers);

/* Fills an empty list with all data servers. It stays empty after a failure, which is printed. A user who may not
 * administer the cluster gets only ids, names and states. */
enum dfs_status cli_servers_fetch(struct cli_session *session, const char *what, struct cli_servers *servers);

/* The same for commands that only want to show names, so a failure is not printed. */
struct cli_servers cli_servers_fetch_quietly(struct cli_session *session);

/* As `dfs node list --json` prints them. */
json_t *cli_servers_json(const struct cli_servers *servers);

/* What a terminal shows for a server: its name, with a part of the id if another server has the same name. A server
 * that is not in the list is shown by its id. */
struct cli_label {
    char text[DFS_QUOTED_BYTES + 16];
};
struct cli_label cli_label_of(const struct cli_servers *servers, const struct dfs_id *node);

/* Finds the server that `typed` means, or prints that there is none, or that there are several. */
enum dfs_status cli_servers_pick(const struct cli_session *session, const struct cli_servers *servers, const char *what,
                                 const char *typed, const struct cli_server **ret_server);

/* The same for a server that is to be read from. It fetches the list itself. */
enum dfs_status cli_server_find_running(struct cli_session *session, const char *what, const char *typed,
                                        struct dfs_id *ret_node);

/* Members of an object, such as the report of dfs status. A missing one is "" or 0. */
const char *cli_text_of(json_t *object, const char *key);
uint64_t cli_number_of(json_t *object, const char *key);

#endif
