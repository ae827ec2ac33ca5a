#include "apps/cli/files/beside.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

static void beside_warn(const char *source, const char *path)
{
    char *name = dfs_path_base(strcmp(source, "-") == 0 ? path : source);
    char inside[2 * DFS_PATH_BYTES_MAX + 2];
    char words[2][CLI_SHOWN_BYTES];

    (void)snprintf(inside, sizeof inside, "%s/%s", path, name);
    (void)fprintf(
        stderr,
        "dfs: %s: warning: \"%s\" is now a file beside the directory \"%s/\", and any earlier such file is in "
        "the trash. To move it into the directory: dfs mv %s %s\n",
        cli_running()->command->name, dfs_quote_text(path).text, dfs_quote_text(path).text,
        cli_shell_path(path, words[0]), cli_shell_path(inside, words[1]));
    dfs_free(name);
}

static bool is_checked(const struct transfer_file *file)
{
    return file->state == TRANSFER_DONE;
}

void beside_check(struct cli_session *session, const struct transfer *transfer)
{
    struct cli_job *jobs = dfs_alloc_zero_array(TRANSFER_AT_ONCE, sizeof *jobs);

    for (size_t first = 0; first < transfer->count && session->interrupts == 0; first += TRANSFER_AT_ONCE) {
        const struct transfer_file *files = transfer->files + first;
        const size_t count = dfs_min(TRANSFER_AT_ONCE, transfer->count - first);

        /* Unlike a plain lookup, this one is not denied, and audited, for an account that may only write. */
        for (size_t i = 0; i < count; i++)
            if (is_checked(&files[i]))
                cli_session_start(
                    session, &jobs[i], DFS_CLIENT_LOOK,
                    &(struct dfs_m_look){.path = dfs_text_of(files[i].path), .kind = DFS_KIND_FOLDER, .is_object = 1},
                    NULL, NULL);
        for (size_t i = 0; i < count; i++) {
            if (!is_checked(&files[i]))
                continue;
            cli_session_wait(session, &jobs[i]);
            if (jobs[i].result.fault.status == DFS_OK)
                beside_warn(files[i].local, files[i].path);
        }
    }
    dfs_free(jobs);
}

void beside_check_directory(struct cli_session *session, const char *path)
{
    struct cli_job job;

    if (path[0] == '\0' || session->interrupts > 0)
        return;
    cli_session_start(session, &job, DFS_CLIENT_LOOK,
                      &(struct dfs_m_look){.path = dfs_text_of(path), .kind = DFS_KIND_FILE}, NULL, NULL);
    cli_session_wait(session, &job);
    if (job.result.fault.status == DFS_OK)
        (void)fprintf(stderr,
                      "dfs: %s: warning: the directory \"%s/\" now hides the file or link of that name in mounts; dfs "
                      "does not follow symbolic links\n",
                      cli_running()->command->name, dfs_quote_text(path).text);
}

void beside_check_parent(struct cli_session *session, const struct transfer *transfer)
{
    const char *path = transfer->count > 0 && is_checked(&transfer->files[0]) ? transfer->files[0].path : "";
    const char *slash = strrchr(path, '/');
    char parent[DFS_PATH_BYTES_MAX + 1];

    (void)snprintf(parent, sizeof parent, "%.*s", slash != NULL ? (int)(slash - path) : 0, path);
    beside_check_directory(session, parent);
}
