/* dfs mv: renames files and directories, or moves them into a directory. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/paths.h"
#include "apps/cli/sync/remote.h"
#include "apps/lib/inside.h"

#include <stdio.h>
#include <string.h>

struct mv {
    bool if_absent;
    struct transfer moves; /* `local` is the old path; only files become TRANSFER_DONE */
};

static const struct cli_option options[] = {
    CLI_FLAG(mv, if_absent, "if-absent", 0, "fail if the new path already exists"),
};

static bool ends_in_slash(const char *typed)
{
    return typed[0] != '\0' && typed[strlen(typed) - 1] == '/';
}

static void warn_of_target(struct cli_session *session, const char *path, bool has_replaced)
{
    if (has_replaced)
        (void)fprintf(stderr,
                      "dfs: mv: warning: this has replaced the empty directory \"%s\", with its attributes and any "
                      "quota; to move into a directory, end its path with /\n",
                      dfs_quote_text(path).text);
    else
        beside_check_directory(session, path);
}

/* The server has words of its own if snapshots keep the target. */
static void on_renamed(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_NOT_EMPTY && lib_reason(result) == DFS_REASON_PLAIN)
        (void)lib_fault(&result->fault, DFS_NOT_EMPTY,
                        "the target is a directory that is not empty; to move into it, end it with /");
    cli_job_done(ctx, result);
}

/* A file and a directory can have the same path. The file is meant unless `is_directory`. */
static enum dfs_status move(struct cli *cli, const struct mv *mv, struct transfer_file *one, bool is_directory)
{
    struct cli_session *session = &cli->session;
    struct cli_job job = {.result = {.fault = {.status = DFS_NOT_FOUND}}};
    char what[TRANSFER_WHAT_BYTES];

    (void)snprintf(what, sizeof what, "MOVE %s", one->local);
    if (!is_directory) {
        job.id = dfs_start_move(session->dfs, one->local, one->path, mv->if_absent, cli_job_done, &job);
        cli_session_wait(session, &job);
        one->state = job.result.fault.status == DFS_OK ? TRANSFER_DONE : TRANSFER_FAILED;
    }
    if (job.result.fault.status == DFS_NOT_FOUND) {
        struct cli_job rename = {.is_done = false};
        const bool replaces = cli_session_find_folder(session, one->path).status == DFS_OK;

        rename.id = dfs_start_rename(session->dfs, one->local, one->path, mv->if_absent, on_renamed, &rename);
        cli_session_wait(session, &rename);
        if (rename.result.fault.status == DFS_OK && strcmp(one->local, one->path) != 0)
            warn_of_target(session, one->path, replaces);
        job = rename;
    }
    const enum dfs_status status = cli_session_end(session, &job, what);

    if (status == DFS_OK && cli->json)
        cli_print_json_line(
            json_pack("{s:s, s:o}", "path", one->path, "version", cli_json_number(job.result.entry.version)));
    return status;
}

static enum dfs_status collect(const struct cli *cli, struct mv *mv, char ret_directory[DFS_PATH_BYTES_MAX + 1])
{
    const int sources = cli->operands_count - 1;
    const char *target = cli->operands[sources];
    char inside[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status status = DFS_OK;

    if (sources > 1)
        status = cli_take_folder(cli, target, ret_directory);
    if (sources > 1 && status == DFS_OK && target[0] != '\0') {
        (void)snprintf(inside, sizeof inside, "%s/", ret_directory);
        target = inside;
    }
    for (int i = 0; i < sources && status == DFS_OK; i++) {
        char path[DFS_PATH_BYTES_MAX + 1];
        char to_path[PATHS_TARGET_BYTES];

        status = cli_take_folder(cli, cli->operands[i], path);
        if (status == DFS_OK)
            status = paths_target(cli, target, path, to_path);
        if (status == DFS_OK)
            (void)transfer_add(&mv->moves, path, to_path, 0);
    }
    if (status == DFS_OK)
        status = transfer_check_names(cli, &mv->moves, false);
    return status;
}

static enum dfs_status move_all(struct cli *cli, struct mv *mv, const char *directory)
{
    const size_t count = mv->moves.count;
    enum dfs_status worst = DFS_OK;

    if (count > 1 && !ends_in_slash(cli->operands[count])) {
        const struct dfs_fault found = cli_session_find_folder(&cli->session, directory);

        if (found.status == DFS_NOT_FOUND)
            return cli_bad_usage(cli, "the target \"%s\" is not a directory; to create it, end it with /",
                                 dfs_quote_text(directory).text);
        if (found.status != DFS_OK) {
            (void)fault_set(found.status, "%s", found.words);
            return fault_report("MOVE", directory);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (cli->session.interrupts > 0)
            worst = cli_worse(worst, DFS_ABORTED);
        else
            worst = cli_worse(worst, move(cli, mv, &mv->moves.files[i], ends_in_slash(cli->operands[i])));
    }
    beside_check(&cli->session, &mv->moves);
    beside_check_parent(&cli->session, &mv->moves);
    return worst;
}

static enum dfs_status move_operands(struct cli *cli, struct mv *mv)
{
    char directory[DFS_PATH_BYTES_MAX + 1] = "";
    enum dfs_status status = collect(cli, mv, directory);

    if (status == DFS_OK)
        status = cli_connect(cli, "MOVE");
    if (status == DFS_OK)
        status = move_all(cli, mv, directory);
    transfer_close(&mv->moves);
    return status;
}

CLI_COMMAND_WITH(mv, move_operands, mv, options, .required = {"argument PATH", "argument TO"}, .optional = CLI_ANY);
