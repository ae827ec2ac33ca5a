/* dfs mkdir, rmdir, ln: names of files, links and folders. */
#include "apps/cli/files/entry.h"
#include "apps/cli/files/link.h"
#include "apps/cli/files/paths.h"
#include "apps/common/os/mode.h"
#include "apps/lib/inside.h"
#include "net_real/os.h"

#include <stdio.h>
#include <string.h>

/* dfs mkdir -------------------------------------------------------------------------------------------------------- */

struct mkdir {
    bool parents;
    struct dfs_attributes attributes;
    struct dfs_attributes of_parents; /* --mode is not for them */
};

static enum dfs_status read_mode(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    struct dfs_attributes *attributes = field;

    *attributes = entry_new(0777);
    if (!dfs_mode_read(value, 0777, true, dfs_os_umask(), &attributes->mode))
        return cli_bad_usage(cli, "--mode: invalid mode \"%s\": expected a mode such as 750 or go-rwx",
                             dfs_quote_text(value).text);
    return DFS_OK;
}

static const struct cli_option mkdir_options[] = {
    CLI_FLAG(mkdir, parents, "parents", 'p', "create missing parent directories; no error if the directory exists"),
    CLI_READ(mkdir, attributes, struct dfs_attributes, read_mode, "mode", 'm', "MODE",
             "mode, such as 750 or go-rwx; default: 777 minus the umask"),
};

/* An account may be refused a folder above its own. That mostly exists, and otherwise the next request fails. */
static void parent_made(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_DENIED)
        result->fault = (struct dfs_fault){.status = DFS_OK};
    cli_job_done(ctx, result);
}

static void start_mkdir(struct transfer_job *job)
{
    const struct mkdir *given = job->ctx;
    const char *path = job->file->path;
    const bool is_parent = job->file->local[0] != '\0';

    if (is_parent)
        job->job.id = dfs_start_make_folder(job->dfs, path, true, &given->of_parents, parent_made, &job->job);
    else
        job->job.id =
            dfs_start_make_folder(job->dfs, path, given->parents, &given->attributes, cli_job_done, &job->job);
}

static enum dfs_status make_folders(struct cli *cli, struct mkdir *given)
{
    static const struct transfer_words words[] = {
        {DFS_EXISTS, "a file or directory with this name already exists"},
        {DFS_NOT_FOUND, "the parent directory does not exist; use -p to create it"},
        {DFS_OK, nullptr},
    };
    struct paths paths = {.cli = cli,
                          .verb = "MKDIR",
                          .start = start_mkdir,
                          .ctx = given,
                          .words = words,
                          .only_folders = true,
                          .with_parents = given->parents};

    given->of_parents = entry_new(0777);
    if (given->attributes.sets == 0)
        given->attributes = given->of_parents;
    return paths_run(&paths, 0);
}

CLI_COMMAND_WITH(mkdir, make_folders, mkdir, mkdir_options, .required = {"argument PATH"}, .optional = CLI_ANY);

/* dfs rmdir -------------------------------------------------------------------------------------------------------- */

/* The server has words of its own if snapshots keep the directory. */
static void on_rmdir(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_NOT_EMPTY && lib_reason(result) == DFS_REASON_PLAIN)
        result->fault =
            (struct dfs_fault){.status = DFS_NOT_EMPTY,
                               .words = "the directory is not empty; use dfs rm -r to remove it with its contents"};
    cli_job_done(ctx, result);
}

static void start_rmdir(struct transfer_job *job)
{
    job->job.id = dfs_start_remove_folder(job->dfs, job->file->path, on_rmdir, &job->job);
}

static enum dfs_status remove_folders(struct cli *cli)
{
    return paths_run(&(struct paths){.cli = cli, .verb = "RMDIR", .start = start_rmdir, .only_folders = true}, 0);
}

CLI_COMMAND(rmdir, remove_folders, .required = {"argument PATH"}, .optional = CLI_ANY);

/* dfs ln ----------------------------------------------------------------------------------------------------------- */

struct ln {
    bool symbolic;
    bool force;
};

static const struct cli_option ln_options[] = {
    CLI_FLAG(ln, symbolic, "symbolic", 's', "create a symbolic link instead of a hard link"),
    CLI_FLAG(ln, force, "force", 'f', "replace an existing file or link"),
};

static enum dfs_status make_link(struct cli *cli, const struct ln *given)
{
    struct link_spec link = {
        .type = LINK_HARD, .target = cli->operands[0], .attributes = entry_new(0777), .replaces = given->force};
    char path[PATHS_TARGET_BYTES];
    char what[PATHS_TARGET_BYTES + 8];
    struct cli_job job = {};
    enum dfs_status status = DFS_OK;

    if (given->symbolic)
        link.type = LINK_SYMBOLIC;
    else
        status = cli_take_path(cli, link.target, &link.target);
    if (status == DFS_OK)
        status = paths_target(cli, cli->operands[1], link.target, path);
    if (status != DFS_OK)
        return status;
    (void)snprintf(what, sizeof what, "LINK %s", path);
    status = cli_connect(cli, what);
    if (status != DFS_OK)
        return status;
    link_start(cli->session.dfs, path, &link, cli_job_done, &job);
    cli_session_wait(&cli->session, &job);
    if (job.result.fault.status == DFS_EXISTS && !link.replaces)
        return cli_fail(what, DFS_EXISTS, "the path already exists; use -f to replace it");
    status = cli_session_end(&cli->session, &job, what);
    job.result.entry.target = given->symbolic ? link.target : nullptr;
    if (status == DFS_OK && cli->json)
        cli_print_json_line(entry_json(path, &job.result.entry));
    return status;
}

CLI_COMMAND_WITH(ln, make_link, ln, ln_options, .required = {"argument TARGET", "argument PATH"});
