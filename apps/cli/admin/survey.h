/*
 * survey.h - what `dfs cluster scenario` reads from a running cluster. It holds no secret, account or file name.
 */
#ifndef DFS_APPS_CLI_ADMIN_SURVEY_H
#define DFS_APPS_CLI_ADMIN_SURVEY_H

#include "apps/cli/admin/servers.h"
#include "core/conf/settings.h"

CLI_RECORDS(cli_domains, domain);

/* A metadata server or a member of etcd. It points into the survey's `health`. */
struct cli_place {
    const char *name;
    const struct dfs_addr *addr; /* nullptr: a member of an external etcd */
};

struct cli_places {
    struct cli_place *at;
    size_t count;
};

/* Zeroed before use. */
struct cli_survey {
    struct dfs_m_health_done *health;
    struct cli_servers servers;
    struct cli_domains domains; /* their hosts and file systems, where known */
    json_t *settings;           /* an object, as in a configuration file */
    struct cli_places metadata; /* the leader first; empty: the only one has no name or address */
    struct cli_places etcd;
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

/* A failure is printed. Close the survey in any case. */
enum dfs_status cli_survey_take(struct cli_session *session, const char *what, struct cli_survey *survey);
void cli_survey_close(struct cli_survey *survey);

#endif
