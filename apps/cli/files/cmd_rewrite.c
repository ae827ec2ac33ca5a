/* dfs rewrite: copies a file onto itself, which replaces its partly used and less protected blocks. */
#include "apps/cli/files/paths.h"

/* The condition keeps it from undoing a write that is committed meanwhile. */
static void on_looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct dfs_attributes kept = {
        .size = sizeof kept, .sets = DFS_SETS_MODIFIED, .modified_ns = result->entry.modified_ns};
    const struct dfs_put_options how = {.size = sizeof how, .if_version = result->entry.version, .attributes = &kept};

    if (result->fault.status == DFS_OK && result->entry.is_folder)
        result->fault = (struct dfs_fault){.status = DFS_IS_A_FOLDER, .words = "it is a directory; name its files"};
    if (result->fault.status == DFS_OK)
        job->job.id = dfs_start_copy(job->dfs, job->file->path, job->file->path, 0, &how, cli_job_done, ctx);
    else
        cli_job_done(ctx, result);
}

static void start(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    (void)paths;
    job->dfs = session->dfs;
    job->job.id = dfs_start_stat(job->dfs, job->file->path, 0, on_looked, &job->job);
}

int cli_rewrite(int argc, char **argv)
{
    static const struct dfs_option list[] = {CLI_OPTIONS};
    struct paths paths = {.verb = "REWRITE", .start = start};

    cli_options_init(&paths.cli, "rewrite", list, sizeof list / sizeof list[0]);
    if (cli_options_next(&paths.cli, argc, argv) == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    const int rc = cli_check_arguments(&paths.cli, 1, INT32_MAX, "argument PATH");

    return rc < 0 ? paths_run(&paths, 0) : rc;
}
