/* dfs cp: copies of files within the cluster. */
#include "apps/cli/files/paths.h"
#include "apps/cli/transfer/transfer.h"

#include <stdio.h>
#include <string.h>

enum { CP_SHARE_ALL, CP_IF_ABSENT, CP_DURABILITY, CP_PARALLEL };

static const struct dfs_option cp_list[] = {
    [CP_SHARE_ALL] = {"share-all", 0, NULL,
                      "also share partly used blocks, which reveals their overwritten bytes to readers of the copy"},
    [CP_IF_ABSENT] = {"if-absent", 0, NULL, "fail if the target already exists"},
    [CP_DURABILITY] = {"durability", 0, "sync|async",
                       "async: also share data that is not synced to disk; default: the cluster's setting"},
    [CP_PARALLEL] = CLI_OPTION_PARALLEL,
    CLI_OPTIONS,
};

/* A file's `local` is the path of its source. */
struct cp {
    struct cli_options cli;
    struct dfs_put_options how;
    unsigned flags;
    struct transfer transfer;
};

static int take_option(struct cp *cp, int at)
{
    int word = 0;
    int rc = -1;

    if (at == CP_SHARE_ALL) {
        cp->flags |= DFS_COPY_SHARE_ALL;
    } else if (at == CP_IF_ABSENT) {
        cp->how.if_absent = true;
    } else if (at == CP_DURABILITY) {
        rc = cli_read_word(&cp->cli, "durability", "sync|async", &word);
        cp->how.durability = word == 1 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
    } else {
        rc = cli_read_parallel(&cp->cli);
    }
    return rc;
}

static int refuse_directory(const struct cp *cp, const char *path)
{
    return cli_bad_usage(&cp->cli, "\"%s\" ends in a slash; name a file, or copy a directory with cp -a in a mount",
                         dfs_quote_text(path).text);
}

/* `target` ends in '/' if the copy goes into that directory. Returns -1, or the exit code. */
static int add_file(struct cp *cp, const char *typed, const char *target)
{
    char to_path[PATHS_TARGET_BYTES];
    const char *path;

    if (typed[0] != '\0' && typed[strlen(typed) - 1] == '/')
        return refuse_directory(cp, typed);
    int rc = cli_take_path(&cp->cli, typed, &path);

    if (rc < 0)
        rc = paths_target(&cp->cli, target, path, to_path);
    if (rc >= 0)
        return rc;
    if (strcmp(path, to_path) == 0)
        return cli_bad_usage(&cp->cli, "\"%s\" is both the source and the target", dfs_quote_text(path).text);
    (void)transfer_add(&cp->transfer, path, to_path, DFS_SIZE_UNKNOWN);
    return -1;
}

/* Names the targets as cp does. Returns -1, or the exit code. */
static int collect(struct cp *cp, struct cli_session *session)
{
    const int sources = cp->cli.options.arguments_count - 1;
    const char *typed = cp->cli.options.arguments[sources];
    char folder[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 2];
    int rc = cli_take_folder(&cp->cli, typed, folder);

    if (rc >= 0)
        return rc;
    if (typed[0] == '\0')
        return cli_bad_usage(&cp->cli, "the target is empty; use / for the top directory");
    const bool is_typed = sources > 1 || typed[strlen(typed) - 1] == '/';
    const struct dfs_fault found =
        is_typed ? (struct dfs_fault){.status = DFS_OK} : cli_session_find_folder(session, folder);

    if (found.status == DFS_UNREACHABLE || found.status == DFS_TIMEOUT || found.status == DFS_ABORTED)
        return cli_fail("COPY", found.status, found.words);
    (void)snprintf(target, sizeof target, "%s%s", folder, found.status == DFS_OK ? "/" : "");
    for (int i = 0; i < sources && rc < 0; i++)
        rc = add_file(cp, cp->cli.options.arguments[i], target);
    return rc < 0 ? transfer_check_names(&cp->cli, &cp->transfer, false) : rc;
}

static void on_folder(void *ctx, struct dfs_result *result)
{
    const bool is_folder = result->fault.status == DFS_OK && result->entry.is_folder;

    result->fault = is_folder
                        ? (struct dfs_fault){.status = DFS_IS_A_FOLDER,
                                             .words = "the source is a directory; to copy it, use cp -a in a mount"}
                        : (struct dfs_fault){.status = DFS_NOT_FOUND, .words = "the source does not exist"};
    cli_job_done(ctx, result);
}

static void on_copied(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);

    if (result->fault.status == DFS_EXISTS)
        result->fault = (struct dfs_fault){.status = DFS_EXISTS, .words = "the target already exists"};
    if (result->fault.status == DFS_NOT_FOUND && result->count > 0)
        result->fault = (struct dfs_fault){.status = DFS_NOT_FOUND, .words = "the source was deleted during the copy"};
    if (result->fault.status == DFS_NOT_FOUND && result->count == 0)
        job->job.id = dfs_start_stat(job->dfs, job->file->local, 0, on_folder, ctx);
    else
        cli_job_done(ctx, result);
}

static int start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct cp *cp = ctx;

    (void)snprintf(job->what, sizeof job->what, "COPY %s", job->file->local);
    job->dfs = session->dfs;
    job->job.id =
        dfs_start_copy(job->dfs, job->file->local, job->file->path, cp->flags, &cp->how, on_copied, &job->job);
    return 0;
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    const struct cp *cp = ctx;
    const struct dfs_result *result = &job->job.result;
    char path[CLI_SHOWN_BYTES];
    char sizes[2][CLI_SIZE_BYTES];

    if (cp->cli.json)
        cli_print_json_line(json_pack("{s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "path", job->file->path, "source",
                                      job->file->local, "file", cli_json_file(result), "version",
                                      cli_json_number(result->entry.version), "size", cli_json_number(result->count),
                                      "transferred", cli_json_number(result->copied_bytes), "ms", cli_json_number(ms)));
    else
        (void)printf("%s  version %llu, %s, %s transferred, %llu ms\n", cli_shown(job->file->path, path),
                     (unsigned long long)result->entry.version, cli_size(result->count, sizes[0]),
                     cli_size(result->copied_bytes, sizes[1]), (unsigned long long)ms);
}

int cli_cp(int argc, char **argv)
{
    struct cp cp = {.how = {.size = sizeof cp.how}};
    struct cli_session session;
    int at;
    int rc;

    cli_options_init(&cp.cli, "cp", cp_list, sizeof cp_list / sizeof cp_list[0]);
    while ((at = cli_options_next(&cp.cli, argc, argv)) >= 0) {
        rc = take_option(&cp, at);
        if (rc >= 0)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    rc = cli_check_arguments(&cp.cli, 2, INT32_MAX,
                             cp.cli.options.arguments_count == 0 ? "argument SOURCE" : "argument TARGET");
    if (rc >= 0)
        return rc;
    rc = cli_session_open(&session, &cp.cli, true, "COPY");
    if (rc != 0)
        return rc;
    rc = collect(&cp, &session);
    if (rc < 0) {
        rc = transfer_run(&session, &cp.transfer, start_file, file_done, &cp, !cp.cli.json);
        transfer_say_missing(&cp.transfer, "cp", "copied", NULL, 0);
    }
    cli_session_close(&session);
    transfer_close(&cp.transfer);
    return rc;
}
