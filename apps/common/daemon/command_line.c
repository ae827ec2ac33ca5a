#include "apps/common/daemon/command_line.h"

#include "apps/common/backup/recipient.h"
#include "apps/common/daemon/config.h"
#include "apps/common/daemon/daemon.h"
#include "apps/common/os/file.h"
#include "apps/options/options.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <string.h>

/* Where --move-journal moves it. */
#define JOURNAL_PLACES "etcd|local"

enum option {
    OPTION_CONFIG,
    OPTION_CHECK,
    OPTION_LOG_FORMAT,
    OPTION_LOG_LEVEL,
    OPTION_FAULT_SOCKET,
    OPTION_EVENT_LOG,
    OPTION_HELP_CONFIG,
    OPTION_HELP,
    OPTION_VERSION,
    OPTION_FRESH_STORE,
    OPTION_MAKE_STORE,
    OPTION_OWN, /* of the role */
    OPTION_RECOVER,
    OPTION_FORCE,
    OPTION_RECOMMENDED,
    OPTION_BACKUP_RECIPIENT,
    OPTION_COUNT
};

static const struct dfs_option option_list[] = {
    [OPTION_CONFIG] = {"config", 'c', "FILE", "configuration file (JSON); required"},
    [OPTION_CHECK] = {"check-config", 0, NULL,
                      "check the configuration, certificates, host names, ports and data directory, then exit;\n"
                      "nothing is changed"},
    [OPTION_LOG_FORMAT] = {"log-format", 0, "text|json", "log format (overrides the configuration file)"},
    [OPTION_LOG_LEVEL] = {"log-level", 0, "LEVEL", "error, warning, info or debug (overrides the configuration file)"},
    [OPTION_FAULT_SOCKET] = {"fault-socket", 0, "PATH",
                             "accept fault injection commands on this Unix socket, for testing"},
    [OPTION_EVENT_LOG] = {"event-log", 0, "FILE", "append every event to FILE as a line of JSON"},
    [OPTION_HELP_CONFIG] = {"help-config", 0, NULL, "describe all configuration keys"},
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
    [OPTION_VERSION] = {"version", 0, NULL, "show the version"},
    [OPTION_FRESH_STORE] = {"fresh-store", 0, NULL,
                            "for the first start: accept an empty data directory, which is otherwise\n"
                            "rejected because its disk might not be mounted"},
    [OPTION_MAKE_STORE] = {"make-store", 0, NULL, "initialize an empty data directory, then exit"},
};

static const struct dfs_option own_options[DFS_ROLE_COUNT][OPTION_COUNT - OPTION_OWN] = {
    [DFS_ROLE_DATA] = {{"accept-older-journal", 0, NULL,
                        "join the cluster even if the cluster's metadata has been rolled back to an earlier state,\n"
                        "for example by restoring a backup"}},
    [DFS_ROLE_META] = {{"move-journal", 0, "etcd|local",
                        "move the journal from the data directory to etcd, or back, then exit;\n"
                        "all other metadata servers must be stopped"},
                       {"recover-journal", 0, NULL,
                        "after etcd lost data: rebuild the journal in etcd from this server's copy, then exit;\n"
                        "refused if another server has newer metadata"},
                       {"force", 0, NULL,
                        "with --recover-journal or --move-journal etcd: continue even if newer changes may be lost"},
                       {"recommended", 0, NULL,
                        "with --make-store or --fresh-store: store the recommended settings in the new cluster,\n"
                        "except those in the configuration file; see dfs config recommend"},
                       {"backup-recipient", 0, "KEY",
                        "with --make-store or --fresh-store: store this as the new cluster's backup_recipient"}},
};

static void help(const struct dfs_daemon_role *role, const struct dfs_option *list, size_t options)
{
    (void)printf("usage: %s --config FILE [OPTION...]\n%s\n", role->program, role->about);
    dfs_options_help(list, options);
    (void)printf("\n"
                 "SIGTERM shuts down cleanly. SIGHUP reloads keys, certificates and the log level.\n");
}

static int bad_word(const struct dfs_daemon_role *role, const char *option, const char *value, const char *words)
{
    (void)fprintf(stderr, "%s: --%s: invalid value \"%s\": expected %s\n", role->program, option,
                  dfs_quote_text(value).text, dfs_words_listed(words).text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

/* The role's own options follow those that all have. Returns how many there are. */
static size_t options_of(const struct dfs_daemon_role *role, struct dfs_option ret_list[OPTION_COUNT])
{
    size_t count = OPTION_OWN;

    memcpy(ret_list, option_list, sizeof option_list);
    if (role->has_store == NULL) /* not listed, but still recognized, so that the error can name the alternative */
        ret_list[OPTION_MAKE_STORE].help = NULL;
    for (; count < OPTION_COUNT && own_options[role->role][count - OPTION_OWN].name != NULL; count++)
        ret_list[count] = own_options[role->role][count - OPTION_OWN];
    return count;
}

/* Returns -1, or the exit code of a usage error. */
static int take_own(const struct dfs_daemon_role *role, struct dfs_daemon_options *given, const char *value)
{
    if (role->role == DFS_ROLE_DATA) {
        given->accept_older_journal = true;
        return -1;
    }
    if (dfs_words_find(JOURNAL_PLACES, value) < 0)
        return bad_word(role, "move-journal", value, JOURNAL_PLACES);
    given->move_journal = value;
    return -1;
}

/* Returns -1, or the exit code of a usage error. */
static int take_recipient(const struct dfs_daemon_role *role, struct dfs_daemon_options *given, const char *value)
{
    struct dfs_why why;

    if (dfs_recipient_parse(value, given->backup_recipient, &why) == DFS_OK)
        return -1;
    (void)fprintf(stderr, "%s: --backup-recipient: %s\n", role->program, why.text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

/* Returns -1, or the exit code of a usage error. */
static int take_recovery(const struct dfs_daemon_role *role, struct dfs_daemon_options *given, bool recovers)
{
    const char *mistake = NULL;

    if (given->force && !recovers && (given->move_journal == NULL || strcmp(given->move_journal, "etcd") != 0))
        mistake = "--force requires --recover-journal or --move-journal etcd";
    else if (recovers && (given->move_journal != NULL || given->fresh_store || given->rehearses))
        mistake =
            "--recover-journal cannot be combined with options that select another action, such as --move-journal";
    else if (given->recommended && !given->fresh_store)
        mistake =
            "--recommended requires --make-store or --fresh-store; for an existing cluster, run dfs config recommend";
    else if (given->backup_recipient[0] != '\0' && !given->fresh_store)
        mistake = "--backup-recipient requires --make-store or --fresh-store";
    else if (recovers)
        given->move_journal = DFS_JOURNAL_RECOVER;
    if (mistake == NULL)
        return -1;
    (void)fprintf(stderr, "%s: %s; see --help\n", role->program, mistake);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

int dfs_daemon_options_parse(const struct dfs_daemon_role *role, int argc, char **argv,
                             struct dfs_daemon_options *given)
{
    struct dfs_option list[OPTION_COUNT];
    struct dfs_options options = {.program = role->program, .list = list, .count = options_of(role, list)};
    const char *config = NULL;
    bool recovers = false;
    int at;
    int rc;

    *given = (struct dfs_daemon_options){.log_level = -1, .log_format = -1};
    while ((at = dfs_options_next(&options, argc, argv)) >= 0) {
        switch ((enum option)at) {
        case OPTION_CONFIG:
            config = options.value;
            break;
        case OPTION_CHECK:
            given->rehearses = true;
            break;
        case OPTION_LOG_FORMAT:
            given->log_format = dfs_words_find(DFS_LOG_FORMATS, options.value);
            if (given->log_format < 0)
                return bad_word(role, "log-format", options.value, DFS_LOG_FORMATS);
            break;
        case OPTION_LOG_LEVEL:
            given->log_level = dfs_words_find(DFS_LOG_LEVELS, options.value);
            if (given->log_level < 0)
                return bad_word(role, "log-level", options.value, DFS_LOG_LEVELS);
            break;
        case OPTION_FAULT_SOCKET:
            given->fault_socket = options.value;
            break;
        case OPTION_EVENT_LOG:
            given->event_log = options.value;
            break;
        case OPTION_FRESH_STORE:
            given->fresh_store = true;
            break;
        case OPTION_MAKE_STORE:
            if (role->has_store == NULL) {
                (void)fprintf(stderr,
                              "%s: --make-store is not supported; to create the data directory, add the first "
                              "account with: %s user add NAME\n",
                              role->program, role->program);
                return dfs_status_exit_code(DFS_BAD_USAGE);
            }
            given->fresh_store = given->make_store = true;
            break;
        case OPTION_OWN:
        case OPTION_BACKUP_RECIPIENT:
            rc = at == OPTION_OWN ? take_own(role, given, options.value) : take_recipient(role, given, options.value);
            if (rc >= 0)
                return rc;
            break;
        case OPTION_RECOVER:
            recovers = true;
            break;
        case OPTION_FORCE:
            given->force = true;
            break;
        case OPTION_RECOMMENDED:
            given->recommended = true;
            break;
        case OPTION_HELP_CONFIG:
            dfs_config_help(role->role);
            return 0;
        case OPTION_HELP:
            help(role, list, options.count);
            return 0;
        case OPTION_VERSION:
            (void)printf("%s %s\n", role->program, role->version);
            return 0;
        case OPTION_COUNT:
            break;
        }
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (options.arguments_count > 0) {
        (void)fprintf(stderr, "%s: unexpected argument \"%s\"; see --help\n", role->program,
                      dfs_quote_text(options.arguments[0]).text);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if (config == NULL) {
        (void)fprintf(stderr, "%s: missing option --config FILE; --help-config describes its keys\n", role->program);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    given->config_file = dfs_path_beside("", config);
    return take_recovery(role, given, recovers);
}
