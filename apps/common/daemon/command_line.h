/* command_line.h - the options of dfs-auth, dfs-meta and dfs-data. */
#ifndef DFS_APPS_COMMON_DAEMON_COMMAND_LINE_H
#define DFS_APPS_COMMON_DAEMON_COMMAND_LINE_H

#include "apps/common/backup/recipient.h"
#include "apps/common/daemon/daemon.h"

struct dfs_daemon_options {
    char *config_file; /* the caller frees it; the other texts point into argv */
    int log_level;     /* from --log-level, or -1 */
    int log_format;    /* from --log-format, or -1 */
    const char *fault_socket;
    const char *event_log;
    bool fresh_store;
    bool accept_older_journal;
    bool rehearses;           /* --check-config: starts as far as it can without changing anything, and ends */
    bool make_store;          /* ends as soon as the machine has made its store, and serves nobody */
    const char *move_journal; /* "etcd" or "local": ends as soon as the journal is there, and serves nobody */
    bool force;
    bool recommended;
    char backup_recipient[DFS_RECIPIENT_BYTES_MAX + 1];
};

/* Fills `given`. Returns -1 if the server is to start. Otherwise it has printed the help, the version or a usage error,
 * and returns the exit code. */
int dfs_daemon_options_parse(const struct dfs_daemon_role *role, int argc, char **argv,
                             struct dfs_daemon_options *given);

#endif
