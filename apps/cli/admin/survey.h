/*
 * survey.h - what `dfs cluster scenario` reads from a running cluster. It holds no secret, account or file name.
 */
#ifndef DFS_APPS_CLI_ADMIN_SURVEY_H
#define DFS_APPS_CLI_ADMIN_SURVEY_H

#include "apps/cli/cli.h"
#include "core/conf/settings.h"

/* Zeroed before use. */
struct cli_survey {
    json_t *servers;  /* as cli_servers_read, with "host" and "filesystem" where known */
    json_t *settings; /* an object, as in a configuration file */
    json_t *metadata; /* objects with "name" and "address", the leader first; empty: the only one has neither */
    json_t *etcd;     /* the same for the members of etcd; those of an external one have no address */
    struct dfs_w_file_class classes[DFS_CENSUS_CLASSES];
    struct dfs_w_file_class coded[DFS_CENSUS_CLASSES]; /* the part of each class that depends on shards */
    uint32_t auth_servers;
    uint32_t metadata_down; /* servers that do not respond are only counted, and appear in nothing above */
    uint32_t etcd_down;
    uint32_t auth_down;
    bool has_control_hosts;
    uint64_t unsafe_blocks; /* that are under-replicated or misplaced */
    bool is_streamed;
};

/* Returns 0, or the exit code after printing a failure. Close the survey in either case. */
enum dfs_status cli_survey_take(struct cli_session *session, const char *what, struct cli_survey *survey);
void cli_survey_close(struct cli_survey *survey);

/* The subcommand of `dfs cluster`, whose options have been read. */
enum dfs_status cli_cluster_scenario(const struct cli *cli);

#endif
