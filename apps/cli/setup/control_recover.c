#include "apps/cli/setup/control_recover.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/backup/recorded_edition.h"
#include "apps/common/backup/restore.h"
#include "apps/common/control/call.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/following.h"

#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

struct recovery {
    const struct control_local *local;
    struct control_hosts hosts;
    int own;
    bool accepts_loss;
    bool loses_accounts;
    json_t *lost;
    struct dfs_why why;
};

/* Each agent runs an etcd member, so the others could still form a second cluster. NULL: none responds. */
static const char *running_host(const struct recovery *recovery)
{
    if (dfs_directory_is_locked(recovery->local->directory) || dfs_directory_is_locked(recovery->local->meta.data_dir))
        return "this host";
    for (int i = 0; i < recovery->hosts.count; i++) {
        const struct control_route route = control_route_to(recovery->local, &recovery->hosts.at[i]);
        const enum dfs_status status = control_ask_state(&route, nullptr, nullptr, nullptr);

        if (status != DFS_UNREACHABLE && status != DFS_TIMEOUT)
            return recovery->hosts.at[i].name;
    }
    return NULL;
}

static enum dfs_status check(struct recovery *recovery)
{
    control_cached_hosts(recovery->local->directory, &recovery->hosts);
    recovery->own = control_find_node(&recovery->hosts, &recovery->local->node);
    const bool is_pending = control_has(recovery->local->directory, CONTROL_RESTORED_FILE);

    if (recovery->own < 0 || (recovery->local->meta.journal_ca[0] == '\0' && !is_pending)) {
        dfs_why_set(&recovery->why, "this host does not depend on etcd, so it needs no recovery; start its servers");
        return DFS_REFUSED;
    }
    const char *running = running_host(recovery);

    if (running == NULL)
        return DFS_OK;
    dfs_why_set(&recovery->why, "%s is still running; stop dfs-auth, dfs-meta and dfs-control on all control hosts",
                running);
    return DFS_REFUSED;
}

/* The agent's program does it, because only the servers' package can speak to etcd. It prints its own errors. */
static bool export_journal(const char *directory, char *file)
{
    char *program = dfs_program_path("dfs-control");
    char *absolute = dfs_path_absolute(directory);
    char directory_option[] = "--config-dir";
    char export_option[] = "--export-journal";
    char *const argv[] = {program, directory_option, absolute, export_option, file, NULL};
    const pid_t pid = fork();
    int code = 0;

    if (pid == 0)
        dfs_program_become(program, NULL, argv);
    dfs_free(absolute);
    dfs_free(program);
    return pid > 0 && waitpid(pid, &code, 0) == pid && code == 0;
}

/* This host's etcd member may have batches that its metadata server had not read yet. */
static enum dfs_status restore_with_etcd(struct recovery *recovery, const char *copy, struct dfs_restored *ret_restored)
{
    const struct control_local *local = recovery->local;
    const bool uses_etcd = local->meta.journal_ca[0] != '\0';
    struct control_path file;
    enum dfs_status status = DFS_STORE_LOST;

    (void)snprintf(file.text, sizeof file.text, "%s.exported", local->meta.data_dir);
    const bool is_exported = uses_etcd && export_journal(local->directory, file.text);

    if (uses_etcd && !is_exported && !recovery->accepts_loss)
        dfs_why_set(&recovery->why, "cannot read this host's etcd data; fix that, use another control host, "
                                    "or add --force to discard the changes that only etcd has");
    else /* even a failed export leaves only intact batches */
        status = dfs_restore_mirror(local->meta.data_dir, uses_etcd && dfs_file_exists(file.text) ? file.text : NULL,
                                    copy, ret_restored, &recovery->why);
    (void)unlink(file.text);
    return status;
}

static enum dfs_status copy_store(struct recovery *recovery, const char *copy)
{
    const char *store = recovery->local->meta.data_dir;
    struct dfs_restored restored = {0};
    enum dfs_status status = control_set_aside(copy, &recovery->why);

    if (status == DFS_OK)
        status = restore_with_etcd(recovery, copy, &restored);
    if (status != DFS_OK)
        return status;
    recovery->loses_accounts = dfs_stored_edition(&recovery->local->auth) < dfs_recorded_edition_in(copy);
    if (restored.is_inconsistent)
        dfs_why_set(&recovery->why, "the metadata in %s is incomplete; use another control host, or a backup", store);
    else if (restored.has_gap && !recovery->accepts_loss)
        dfs_why_set(&recovery->why,
                    "the journal in %s is damaged, or far behind etcd; use another control host, "
                    "or add --force to discard the newest changes",
                    store);
    else if (recovery->loses_accounts && !recovery->accepts_loss)
        dfs_why_set(&recovery->why,
                    "this host lacks acknowledged account changes, so removed accounts and old passwords would work "
                    "again; use another control host, or add --force and then repeat those changes");
    else
        return control_set_aside(store, &recovery->why);
    dfs_restore_discard(copy);
    return DFS_STORE_LOST;
}

static enum dfs_status mark_unconfirmed(struct recovery *recovery, const char *copy)
{
    enum dfs_status status = control_write_text(copy, META_UNCONFIRMED_NAME, "", &recovery->why);

    for (size_t i = 0; i < json_array_size(recovery->lost) && status == DFS_OK; i++) {
        char name[DFS_FILE_NAME_BYTES_MAX];

        (void)snprintf(name, sizeof name, META_LOST_PREFIX "%s", json_string_value(json_array_get(recovery->lost, i)));
        status = control_write_text(copy, name, "", &recovery->why);
    }
    return status;
}

/* Turns the copy of the shared journal into a local journal. The original directory is kept. */
static enum dfs_status replace_store(struct recovery *recovery)
{
    const char *store = recovery->local->meta.data_dir;
    struct control_path copy;

    (void)snprintf(copy.text, sizeof copy.text, "%s.recovered", store);
    const bool was_interrupted = !dfs_directory_exists(store) && dfs_directory_exists(copy.text);
    enum dfs_status status = was_interrupted ? DFS_OK : copy_store(recovery, copy.text);

    if (recovery->accepts_loss)
        control_remove(copy.text, META_UNCONFIRMED_NAME);
    else if (status == DFS_OK)
        status = mark_unconfirmed(recovery, copy.text);
    if (status != DFS_OK)
        return status;
    if (rename(copy.text, store) != 0)
        return dfs_file_failed(store, errno, &recovery->why);
    return control_sync_directory(control_path(store, "..").text, &recovery->why);
}

/* The command can be repeated until the agent has removed CONTROL_RESTORED_FILE. */
static enum dfs_status leave_etcd(struct recovery *recovery)
{
    const char *directory = recovery->local->directory;
    const struct control_host *own = &recovery->hosts.at[recovery->own];
    const struct control_address_text address = control_address_text(own->auth);
    const struct control_restored note = {.name = own->name, .address = address.text};
    const enum dfs_status status =
        control_write_json(directory, CONTROL_RESTORED_FILE, control_write_restored(&note), &recovery->why);

    if (status != DFS_OK)
        return status;
    json_t *config = control_read_json(directory, "meta.json");

    if (config == NULL)
        return dfs_file_failed(control_path(directory, "meta.json").text, EIO, &recovery->why);
    control_remove(directory, "meta.json" DFS_ORDER_NEXT);
    control_remove(directory, "meta.json" DFS_ORDER_MOVE);
    control_drop_etcd(config);
    return control_write_json(directory, "meta.json", config, &recovery->why);
}

enum dfs_status control_recover(const struct cli *cli, const struct control_local *local,
                                const struct control_recover_options *options)
{
    const bool is_confirmed = options->is_confirmed;
    const bool accepts_loss = options->accepts_loss;
    struct recovery recovery = {.local = local, .accepts_loss = accepts_loss, .lost = options->lost};
    enum dfs_status status = check(&recovery);

    if (status != DFS_OK)
        return cli_fail("control recover", status, recovery.why.text);
    const enum dfs_status rc = cli_can_ask(cli, is_confirmed, "this revokes all other control hosts");

    if (rc != DFS_OK)
        return rc;
    if (!is_confirmed &&
        !cli_ask(accepts_loss ? "Revoke all other control hosts, and discard the changes that this one lacks?"
                              : "Revoke all other control hosts?"))
        return cli_fail("control recover", DFS_REFUSED, "not confirmed; nothing was changed");
    status = replace_store(&recovery);
    if (status == DFS_OK)
        status = leave_etcd(&recovery);
    if (status != DFS_OK)
        return cli_fail("control recover", status, recovery.why.text);
    if (recovery.loses_accounts)
        (void)fprintf(stderr, "dfs: warning: the latest account changes were lost; repeat all recent removals, logouts "
                              "and password changes\n");
    if (cli->json)
        cli_print_json(json_pack("{s:s}", "recovered", local->name));
    else
        (void)printf("%s will become the only control host%s.\n"
                     "Keep the others' services stopped until they have joined again. Now run:\n"
                     "    systemctl start dfs-auth dfs-meta dfs-control\n"
                     "    dfs status\n",
                     local->name, accepts_loss ? "" : ", once the data servers have confirmed its metadata");
    if (!cli->json && !accepts_loss)
        (void)printf(
            "dfs status names any missing data servers. If they are permanently lost, stop the three services,\n"
            "and repeat this command with --lost NAME for each of them.\n");
    return DFS_OK;
}
