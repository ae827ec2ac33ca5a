/* dfs-control: the agent of a control host. */
#include "apps/common/daemon/rehearsal.h"
#include "apps/common/setup/service.h"
#include "apps/common/daemon/notify.h"
#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/program.h"
#include "apps/control/agent.h"
#include "apps/control/backups.h"
#include "apps/control/export.h"
#include "apps/control/webhook.h"
#include "apps/options/options.h"
#include "core/base/mem.h"
#include "net_real/etcd/call.h"

#include <commit.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>

#define PROGRAM "dfs-control"

enum { OPTION_CONFIG_DIR, OPTION_CHECK, OPTION_EXPORT, OPTION_HELP, OPTION_VERSION, OPTION_COUNT };

static const struct dfs_option option_list[] = {
    [OPTION_CONFIG_DIR] = {"config-dir", 0, "DIR", "this host's configuration directory; default: " SERVICE_CONFIG_DIR},
    [OPTION_CHECK] = {"check-config", 0, NULL,
                      "check the configuration, the certificates and etcd's program, then exit"},
    [OPTION_EXPORT] = {"export-journal", 0, "FILE",
                       "copy the journal from the stopped etcd member, and exit; for dfs control recover"},
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
    [OPTION_VERSION] = {"version", 0, NULL, "show the version"},
};

/* The lock lasts until the process ends. */
static enum dfs_status take_directory(const char *directory, struct dfs_why *ret_why)
{
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return dfs_file_failed(directory, errno, ret_why);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        dfs_why_set(ret_why, "%s: in use by another " PROGRAM, directory);
        return DFS_IO;
    }
    char *ca = dfs_path_join(directory, "ca.pem");
    const enum dfs_status status = dfs_become_owner(ca, ca, ret_why);

    dfs_free(ca);
    return status;
}

static void serve(const char *directory)
{
    struct agent *agent = agent_new(directory);
    struct backups *backups = backups_new(directory);
    sigset_t signals;
    int received;

    /* Before the first thread starts, so that all inherit the mask. */
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)sigaddset(&signals, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    dfs_log_open(PROGRAM, DFS_LOG_INFO, DFS_LOG_TEXT);
    dfs_log(DFS_LOG_INFO, "started", "version " DFS_VERSION DFS_COMMIT);
    struct webhook *webhook = webhook_start(directory);

    dfs_notify("READY=1");
    do {
        const unsigned ms = agent_round(agent);
        const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};

        backups_tend(backups);
        dfs_notify("WATCHDOG=1");
        received = sigtimedwait(&signals, NULL, &pause);
        if (received == SIGHUP)
            agent_hurry(agent);
    } while (received != SIGTERM && received != SIGINT);
    dfs_notify("STOPPING=1");
    webhook_stop(webhook);
    backups_free(backups);
    agent_free(agent);
    dfs_log_flush();
}

static int check(const char *directory)
{
    char *itself = dfs_path_join(directory, ".");
    struct dfs_why why;
    enum dfs_status status = dfs_file_exists(itself) ? DFS_OK : dfs_file_failed(directory, errno, &why);

    if (status == DFS_OK && !dfs_rehearsal_enter_child(NULL))
        status = dfs_become_daemon(directory, itself, &why);
    dfs_free(itself);
    if (status != DFS_OK || agent_check(directory, &why) != DFS_OK) {
        (void)fprintf(stderr, PROGRAM ": %s\n", why.text);
        return dfs_status_exit_code(DFS_BAD_CONFIG);
    }
    (void)printf("%s: configuration is valid\n", directory);
    return 0;
}

static int run(int argc, char **argv)
{
    struct dfs_options options = {.program = PROGRAM, .list = option_list, .count = OPTION_COUNT};
    const char *values[OPTION_COUNT] = {[OPTION_CONFIG_DIR] = SERVICE_CONFIG_DIR};
    struct dfs_why why;

    if (!dfs_options_collect(&options, argc, argv, values))
        return dfs_status_exit_code(DFS_BAD_USAGE);
    const char *directory = values[OPTION_CONFIG_DIR];
    const char *export_file = values[OPTION_EXPORT];

    if (values[OPTION_HELP] != nullptr) {
        (void)printf("usage: " PROGRAM " [OPTION...]\n"
                     "The control agent runs this host's etcd member, and carries out the dfs control commands.\n"
                     "It sends the cluster's problems to the setting webhook.\n"
                     "It also writes the nightly backups, if the cluster has the setting backup_recipient.\n\n");
        dfs_options_help(option_list, OPTION_COUNT);
        return 0;
    }
    if (values[OPTION_VERSION] != nullptr) {
        (void)printf(PROGRAM " " DFS_VERSION DFS_COMMIT "\n");
        return 0;
    }
    if (options.arguments_count > 0) {
        (void)fprintf(stderr, PROGRAM ": unexpected argument \"%s\"; see --help\n",
                      dfs_quote_text(options.arguments[0]).text);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if (values[OPTION_CHECK] != nullptr)
        return check(directory);
    enum dfs_status status = take_directory(directory, &why);

    if (status == DFS_OK && export_file != NULL)
        status = export_journal(directory, export_file, &why);
    else if (status == DFS_OK)
        serve(directory);
    if (status != DFS_OK)
        (void)fprintf(stderr, PROGRAM ": %s\n", why.text);
    return dfs_status_exit_code(status);
}

int main(int argc, char **argv)
{
    dfs_output_begin();
    dfs_program_hide_memory();
    dfs_etcd_calls_prepare();
    return dfs_output_end(PROGRAM, run(argc, argv));
}
