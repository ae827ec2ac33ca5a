/*
 * servers.h - the data servers of a cluster and their names, for all commands that show or take one.
 *
 * A data server is called by its own name, by a name of the profile, or by its id; the first eight digits of the id are enough.
 */
#ifndef DFS_APPS_CLI_SERVERS_H
#define DFS_APPS_CLI_SERVERS_H

#include "apps/cli/cli.h"
#include "core/conf/text.h"

/* A name, quoted, with a part of the id. */
#define CLI_LABEL_BYTES (DFS_QUOTED_BYTES + 16)

/* All data servers, as `dfs node list --json` prints them. Who may not administrate the cluster gets ids, names and states only. Returns 0, or the exit code after
 * printing a failure. */
enum dfs_status cli_servers_read(struct cli_session *session, const char *what, json_t **ret_servers);

/* The same for commands that only want to show names: without an answer the list is empty. */
json_t *cli_servers_names(struct cli_session *session);

/* What a terminal shows for each server: its name, with a part of the id where another server has the same name.
 * Returns a new reference. */
json_t *cli_server_labels(json_t *servers);

/* One of those labels, or else `id` itself. */
const char *cli_server_label(json_t *labels, const char *id);

/* The server that `typed` means. Returns 0, or the exit code after printing that there is none, or that there are several. */
enum dfs_status cli_server_find(const struct cli_session *session, json_t *servers, const char *what, const char *typed,
                                json_t **ret_server);

/* The same for a server that is to be read from. It reads the list itself. */
enum dfs_status cli_server_find_running(struct cli_session *session, const char *what, const char *typed,
                                        struct dfs_id *ret_node);

/* Members of such an object. A missing one is "" or 0. */
const char *cli_text_of(json_t *object, const char *key);
uint64_t cli_number_of(json_t *object, const char *key);

#endif
