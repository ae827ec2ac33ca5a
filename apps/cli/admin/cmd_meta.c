/* dfs meta backup, restore: save the names of all files in a tar, and make a metadata directory of it. */
#include "apps/cli/admin/services.h"
#include "apps/cli/backup/take.h"
#include "apps/common/backup/restore.h"
#include "apps/common/os/output.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* dfs meta backup -------------------------------------------------------------------------------------------------- */

static void print_backup(const struct backup_taken *backup, const char *path, bool as_json)
{
    char size[CLI_SIZE_BYTES];
    char taken[CLI_TIME_BYTES];

    if (as_json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o}", "file", cli_json_name(path), "bytes",
                                 cli_json_number(backup->bytes), "taken_ms", cli_json_number(backup->taken_ms),
                                 "position", cli_json_number(backup->position)));
        return;
    }
    (void)printf("%s: metadata as of %s, %s. It holds no file contents.\n"
                 "Back these up separately: data.secrets (encrypted files cannot be read without it), root.secret,\n"
                 "the CA and its key, and the auth server's data directory (accounts and keys).\n"
                 "To restore, see dfs meta --help and /usr/share/doc/dfs/docs/reference/backups.md.\n",
                 cli_shown(path, (char[CLI_SHOWN_BYTES]){0}), cli_time(backup->taken_ms, taken),
                 cli_size(backup->bytes, size));
}

static enum dfs_status back_up(struct cli *cli)
{
    const char *path = cli->operands[0];
    const struct backup_target target = {.path = strcmp(path, "-") == 0 ? nullptr : path};
    struct backup_taken taken;

    if (target.path == nullptr && (cli->json || isatty(STDOUT_FILENO) == 1))
        return cli_bad_usage(cli, "with the file name \"-\", the backup goes to standard output; redirect it to a file "
                                  "or pipe, and do not use --json");
    enum dfs_status status = cli_connect(cli, "BACKUP");

    if (status != DFS_OK)
        return status;
    status = backup_take(&cli->session, &target, &taken);
    if (cli_service_is_reported(status) && cli_connect(cli, "BACKUP") == DFS_OK)
        cli_service_report_backup(&cli->session, "metadata", 0, status != DFS_OK ? taken.fault.words : nullptr);
    if (status != DFS_OK)
        return cli_fail("BACKUP", taken.fault.status, taken.fault.words);
    if (target.path != nullptr && dfs_output_is_open())
        print_backup(&taken, path, cli->json);
    return DFS_OK;
}

CLI_COMMAND(meta_backup, back_up, .required = {"argument FILE"});

/* dfs meta restore ------------------------------------------------------------------------------------------------ */

struct restore {
    const char *directory;
};

static const struct cli_option restore_options[] = {
    CLI_TEXT(restore, directory, "dir", 0, "DIRECTORY", "the target directory (the \"data_dir\" of dfs-meta)"),
};

static enum dfs_status restore(const struct cli *cli, const struct restore *given)
{
    const char *from = cli->operands[0];
    const char *directory = given->directory;
    struct dfs_restored restored;
    char size[CLI_SIZE_BYTES];
    char as_of[CLI_TIME_BYTES];
    struct dfs_why why;
    enum dfs_status status;

    if (directory == nullptr)
        return cli_bad_usage(cli, "missing option --dir (the \"data_dir\" of dfs-meta)");
    status = dfs_restore_backup(from, directory, &restored, &why);
    if (status != DFS_OK)
        return cli_fail("RESTORE", status, why.text);
    if (restored.has_gap)
        (void)fprintf(stderr,
                      "dfs: warning: the journal files (batches-*) in %s are damaged, so the newest changes are "
                      "missing. If possible, restore from another metadata server's directory.\n",
                      from);
    if (restored.is_inconsistent)
        (void)fprintf(stderr,
                      "dfs: warning: %s has a metadata checkpoint but not the journal files (batches-*) "
                      "that belong to it. Files that changed while the checkpoint was being written may be missing; "
                      "look for them in the trash. If possible, restore from a complete copy of the data directory.\n",
                      from);
    if (cli->json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o}", "directory", cli_json_name(directory), "files",
                                 cli_json_number(restored.files), "bytes", cli_json_number(restored.bytes), "as_of_ms",
                                 cli_json_number(restored.as_of_s * 1000)));
        return DFS_OK;
    }
    (void)printf("%s: metadata as of %s, %s\n"
                 "Start dfs-meta, unless the journal is in etcd. In that case, first stop all metadata servers, move\n"
                 "the other servers' data directories aside, and run this command here:\n"
                 "    dfs-meta --config FILE --move-journal etcd --force\n"
                 "The data servers rejoin automatically. Files created after the backup are not\n"
                 "listed, but their blocks are kept; see dfs lost ls.\n",
                 cli_shown(directory, (char[CLI_SHOWN_BYTES]){0}), cli_time(restored.as_of_s * 1000, as_of),
                 cli_size(restored.bytes, size));
    return DFS_OK;
}

CLI_COMMAND_WITH(meta_restore, restore, restore, restore_options, .required = {"argument FILE"});
