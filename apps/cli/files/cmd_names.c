/* dfs mkdir, rmdir, ln: names of files, links and folders. */
#include "apps/cli/files/entry.h"
#include "apps/cli/files/link.h"
#include "apps/cli/files/paths.h"
#include "apps/common/os/mode.h"
#include "net_real/os.h"

#include <stdio.h>
#include <string.h>

/* dfs mkdir -------------------------------------------------------------------------------------------------------- */

enum { MKDIR_PARENTS, MKDIR_MODE };
static const struct dfs_option mkdir_list[] = {
    [MKDIR_PARENTS] = {"parents", 'p', NULL, "create missing parent directories; no error if the directory exists"},
    [MKDIR_MODE] = {"mode", 'm', "MODE", "mode, such as 750 or go-rwx; default: 777 minus the umask"},
    CLI_OPTIONS,
};

struct mkdir {
    struct paths paths;
    bool parents;
    struct dfs_attributes attributes;
    struct dfs_attributes of_parents; /* --mode is not for them */
};

/* An account may be refused a folder above its own, which is there mostly. If it is not, the next request fails and says so. */
static void parent_made(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_DENIED)
        result->fault = (struct dfs_fault){.status = DFS_OK};
    cli_job_done(ctx, result);
}

static void start_mkdir(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    const struct mkdir *mkdir = dfs_container_of(paths, struct mkdir, paths);
    const bool is_parent = job->file->local[0] != '\0';

    job->job.id = dfs_start_make_folder(session->dfs, job->file->path, mkdir->parents,
                                        is_parent ? &mkdir->of_parents : &mkdir->attributes,
                                        is_parent ? parent_made : cli_job_done, &job->job);
}

enum dfs_status cli_mkdir(int argc, char **argv)
{
    static const struct transfer_words words[] = {
        {DFS_EXISTS, "a file or directory with this name already exists"},
        {DFS_NOT_FOUND, "the parent directory does not exist; use -p to create it"},
        {DFS_OK, NULL},
    };
    const struct dfs_attributes usual = entry_new(0777);
    struct mkdir mkdir = {.paths = {.verb = "MKDIR", .start = start_mkdir, .words = words, .only_folders = true},
                          .attributes = usual,
                          .of_parents = usual};
    struct cli *cli = &mkdir.paths.cli;
    int at;
    enum dfs_status rc;

    cli_options_init(cli, "mkdir", mkdir_list, sizeof mkdir_list / sizeof mkdir_list[0]);
    while ((at = cli_options_next(cli, argc, argv)) >= 0) {
        if (at == MKDIR_PARENTS)
            mkdir.parents = mkdir.paths.with_parents = true;
        else if (!dfs_mode_read(cli->options.value, 0777, true, dfs_os_umask(), &mkdir.attributes.mode))
            return cli_bad_usage(cli, "--mode: invalid mode \"%s\": expected a mode such as 750 or go-rwx",
                                 dfs_quote_text(cli->options.value).text);
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(cli, 1, INT32_MAX, "argument PATH");
    return rc == DFS_OK ? paths_run(&mkdir.paths, 0) : rc;
}

/* dfs rmdir -------------------------------------------------------------------------------------------------------- */

static const struct dfs_option rmdir_list[] = {CLI_OPTIONS};

/* The server gives a reason of its own if snapshots keep the directory. */
static void on_rmdir(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_NOT_EMPTY && strstr(result->fault.words, dfs_status_words(DFS_NOT_EMPTY)) != NULL)
        result->fault =
            (struct dfs_fault){.status = DFS_NOT_EMPTY,
                               .words = "the directory is not empty; use dfs rm -r to remove it with its contents"};
    cli_job_done(ctx, result);
}

static void start_rmdir(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    (void)paths;
    job->job.id = dfs_start_remove_folder(session->dfs, job->file->path, on_rmdir, &job->job);
}

enum dfs_status cli_rmdir(int argc, char **argv)
{
    struct paths paths = {.verb = "RMDIR", .start = start_rmdir, .only_folders = true};
    enum dfs_status rc;

    cli_options_init(&paths.cli, "rmdir", rmdir_list, sizeof rmdir_list / sizeof rmdir_list[0]);
    if (cli_options_next(&paths.cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&paths.cli, 1, INT32_MAX, "argument PATH");
    return rc == DFS_OK ? paths_run(&paths, 0) : rc;
}

/* dfs ln ----------------------------------------------------------------------------------------------------------- */

enum { LN_SYMBOLIC, LN_FORCE };
static const struct dfs_option ln_list[] = {
    [LN_SYMBOLIC] = {"symbolic", 's', NULL, "create a symbolic link instead of a hard link"},
    [LN_FORCE] = {"force", 'f', NULL, "replace an existing file or link"},
    CLI_OPTIONS,
};

enum dfs_status cli_ln(int argc, char **argv)
{
    struct link_spec link = {.type = LINK_HARD, .attributes = entry_new(0777)};
    char path[PATHS_TARGET_BYTES];
    char what[PATHS_TARGET_BYTES + 8];
    struct cli_session session;
    struct cli cli;
    struct cli_job job = {.is_done = false};
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "ln", ln_list, sizeof ln_list / sizeof ln_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        link.type = at == LN_SYMBOLIC ? LINK_SYMBOLIC : link.type;
        link.replaces = link.replaces || at == LN_FORCE;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 2, 2, cli.operands_count == 0 ? "argument TARGET" : "argument PATH");
    if (rc != DFS_OK)
        return rc;
    link.target = cli.operands[0];
    if (link.type == LINK_HARD)
        rc = cli_take_path(&cli, link.target, &link.target);
    if (rc == DFS_OK)
        rc = paths_target(&cli, cli.operands[1], link.target, path);
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "LINK %s", path);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    link_start(session.dfs, path, &link, cli_job_done, &job);
    cli_session_wait(&session, &job);
    if (job.result.fault.status == DFS_EXISTS && !link.replaces)
        (void)snprintf(job.result.fault.words, sizeof job.result.fault.words,
                       "the path already exists; use -f to replace it");
    rc = cli_session_end(&session, &job, what);
    if (rc == DFS_OK && cli.json) {
        job.result.entry.target = link.type == LINK_SYMBOLIC ? link.target : NULL;
        cli_print_json_line(entry_json(path, &job.result.entry));
    }
    cli_session_close(&session);
    return rc;
}
