/*
 * daemon.h - what the three daemons share: options, start, signals, log, metrics, stop.
 *
 *     SIGTERM, SIGINT   stop cleanly within DFS_DAEMON_STOP_MS; a second signal ends the process at once
 *     SIGHUP            reads the configuration again: log level, certificates, keys, new data secrets, and what the role reloads
 *
 * A metadata server that another one has replaced (SUPERSEDED, with a journal in etcd) does not end: the process goes on with a new
 * machine, which follows the other one.
 *
 * Exit codes: 0 stopped by a signal; 2 wrong command line or configuration; 3 the system refuses (a broken disk, a port
 * in use, an identity that another process took over).
 */
#ifndef DFS_APPS_COMMON_DAEMON_H
#define DFS_APPS_COMMON_DAEMON_H

#include "apps/common/daemon/config.h"
#include "apps/common/daemon/secrets.h"
#include "core/env/cluster_map.h"
#include "core/env/others.h"
#include "net_real/real.h"

#include <signal.h>

struct dfs_ask;
struct dfs_control;
struct dfs_http_site;

/* Time for a clean stop: a data server finishes its writes, metadata writes a checkpoint. Shorter than the ten seconds
 * after which supervisors kill a process. */
#define DFS_DAEMON_STOP_MS 8000

#define DFS_JOURNAL_RECOVER "recover"

/* The machine of a role is made from these, beside its settings. Valid only during the call of `make`. */
struct dfs_daemon_start {
    const char *config_file;
    const struct dfs_daemon_config *config;
    struct dfs_addr addr; /* the address that others are given; not for auth, nor for metadata with a local journal */
    struct dfs_servers_at auth;           /* metadata; auth servers that follow: the first one */
    struct dfs_servers_at metadata;       /* data servers */
    struct dfs_cluster_map map;           /* as the host has last learned it */
    struct dfs_addr http;                 /* metadata and data servers: see core/meta/targets.h */
    struct dfs_addr auth_http;            /* metadata: the same for the auth server of its host */
    struct dfs_key root;                  /* metadata */
    struct dfs_data_secrets data_secrets; /* metadata */
    bool fresh_store;
    bool accept_older_journal;
    /* Metadata: "etcd" or "local", where the journal goes, or DFS_JOURNAL_RECOVER; NULL: it stays. */
    const char *move_journal;
    bool force;                   /* with move_journal */
    bool recommended;             /* likewise */
    const char *backup_recipient; /* likewise, or NULL; it stays valid */
};

typedef void (*dfs_daemon_emit)(void *ctx, const char *name, const char *help, uint64_t value);

struct dfs_daemon_role {
    enum dfs_role role;
    const char *program;
    const char *version; /* DFS_VERSION with the commit */
    /* for --help: one sentence, and the other commands of the program; ends with a line end */
    const char *about;
    const char *metric_prefix;            /* put in front of metrics that do not begin with "dfs_" */
    const struct dfs_log_engine *journal; /* for the key "journal": "etcd"; NULL: the role has no such key */
    const struct dfs_http_site *site;     /* further pages of the HTTP port, or NULL */
    uint32_t stop_command;
    uint32_t reload_command;   /* 0: none */
    uint32_t obstacle_command; /* takes a struct dfs_obstacle; 0: the role has DFS_META_SET_HOST */
    void *(*make)(const struct dfs_daemon_start *start, const struct dfs_env *env);
    void (*free)(void *machine);
    dfs_time_ns (*step)(void *machine, const struct dfs_event *event);
    bool (*is_ready)(const void *machine);
    /* The directory is accepted, which is all that --check-config waits for. NULL: as is_ready. */
    bool (*has_read)(const void *machine);
    /* true: the new store is on the disk (--make-store). NULL: the role has no such option. */
    bool (*has_store)(const void *machine);
    /* Not OK: the machine has failed for good. NULL: it never does. */
    enum dfs_status (*failure)(const void *machine, const char **ret_words);
    /* Whether the failure is the server's removal, after which the program succeeds. May be NULL. */
    bool (*is_removed)(const void *machine);
    void (*metrics)(const void *machine, dfs_daemon_emit emit, void *ctx);
    /* Whether this metric only grows, though its name does not end in "_total". NULL: none of them. */
    bool (*is_counter)(const char *name);
    /* Status and text of the answer to a command. */
    enum dfs_status (*answered)(const void *result, const char **ret_words);
    /* Takes a line of the control socket; NULL: the role has none. Ends in dfs_ask_done, perhaps after an answer of the
     * machine. */
    struct dfs_control *(*control_new)(struct dfs_real *real);
    void (*control_free)(struct dfs_control *control);
    void (*control_line)(void *control, struct dfs_ask *ask, const char *line);
    void (*control_answer)(struct dfs_control *control, uint64_t command, const void *result);
};

/* Ids of commands that daemon.c posts. Those of a control socket are higher. */
#define DFS_DAEMON_COMMANDS_MAX 16

/* The main of a daemon. Returns the exit code. */
int dfs_daemon_main(const struct dfs_daemon_role *role, int argc, char **argv);

/* For `log` of a host's configuration. */
void dfs_daemon_log(void *ctx, enum dfs_real_level level, const char *text);

/* Fills the host's configuration from the daemon's: certificates, disk, cluster and node. The caller sets `listens` and
 * the members after it. */
void dfs_daemon_real_config(const struct dfs_daemon_config *config, enum dfs_role role,
                            struct dfs_real_config *ret_config);

#endif
