#include "apps/cli/files/paths.h"

#include "apps/cli/files/below.h"
#include "apps/cli/files/entry.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

static enum dfs_status start(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct paths *paths = ctx;

    job->ctx = paths->ctx;
    job->dfs = session->dfs;
    (void)snprintf(job->what, sizeof job->what, "%s %s", paths->verb, job->file->path);
    paths->start(job);
    return DFS_OK;
}

static void done(const struct transfer_job *job, uint64_t, void *ctx)
{
    const struct paths *paths = ctx;
    const struct dfs_entry *entry = &job->job.result.entry;

    if (!paths->cli->json || job->file->local[0] != '\0')
        return;
    if (entry->entry != 0)
        cli_print_json_line(entry_json(job->file->path, entry));
    else /* nothing is there after rmdir */
        cli_print_json_line(json_pack("{s:s}", "path", job->file->path));
}

/* Gives them a local name, which paths otherwise do not have: so `done` does not print them. */
static void add_parents(struct transfer *files, const char *path)
{
    char above[DFS_PATH_BYTES_MAX + 2];

    (void)snprintf(above, sizeof above, "%s", path);
    for (char *slash = strchr(above, '/'); slash != nullptr; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        transfer_add(files, "parent", above, 0);
        *slash = '/';
    }
}

static enum dfs_status add_below(struct cli_session *session, struct transfer *files, const char *path, bool with_links)
{
    const size_t bytes = strlen(path);
    char folder[DFS_PATH_BYTES_MAX + 2];
    struct below below;
    enum dfs_status status;

    (void)snprintf(folder, sizeof folder, "%.*s", (int)(bytes - (bytes > 0 && path[bytes - 1] == '/')), path);
    status = below_read_folder(session, folder, &below);
    for (size_t i = 0; i < below.count; i++)
        if (with_links || below.entries[i].kind != DFS_KIND_LINK)
            transfer_add(files, "", below.entries[i].path, 0);
    below_close(&below);
    return status;
}

enum dfs_status paths_run(struct paths *paths, int first)
{
    struct cli *cli = paths->cli;
    struct transfer files = {.words = paths->words};
    enum dfs_status status = DFS_OK;

    for (int i = first; i < cli->operands_count && status == DFS_OK; i++) {
        char path[DFS_PATH_BYTES_MAX + 2];

        if (paths->only_folders)
            status = cli_take_folder(cli, cli->operands[i], path);
        else
            status = cli_take_entry(cli, cli->operands[i], path);
        if (status == DFS_OK && paths->with_parents)
            add_parents(&files, path);
        if (status == DFS_OK)
            transfer_add(&files, "", path, 0);
    }
    if (status == DFS_OK)
        status = cli_connect(cli, paths->verb);
    for (size_t i = 0, given = files.count; i < given && paths->recursive && status == DFS_OK; i++)
        status = add_below(&cli->session, &files, files.files[i].path, paths->with_links);
    if (status == DFS_OK)
        status = transfer_run(&cli->session, &files, start, done, paths, true);
    transfer_close(&files);
    return status;
}

enum dfs_status paths_target(const struct cli *cli, const char *typed, const char *path,
                             char ret_target[PATHS_TARGET_BYTES])
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    const size_t bytes = strlen(typed);
    const char *target;
    char *base;
    enum dfs_status status;

    if (bytes == 0 || typed[bytes - 1] != '/') {
        status = cli_take_path(cli, typed, &target);
        if (status == DFS_OK)
            (void)snprintf(ret_target, PATHS_TARGET_BYTES, "%s", target);
        return status;
    }
    status = cli_take_folder(cli, typed, folder);
    if (status != DFS_OK)
        return status;
    base = dfs_path_base(path);
    (void)snprintf(ret_target, PATHS_TARGET_BYTES, "%s%s%s", folder, folder[0] != '\0' ? "/" : "", base);
    dfs_free(base);
    return cli_take_path(cli, ret_target, &target);
}
