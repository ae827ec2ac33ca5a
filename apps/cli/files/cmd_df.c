/* dfs df: how much the cluster holds, and how much more it can. */
#include "apps/cli/calls.h"
#include "core/base/minmax.h"

#include <stdio.h>

/* The trash is mentioned unasked if it holds more than this share of the free space. */
#define TRASH_NOTED_SHARE 10

struct df {
    bool shows_trash;
};

static const struct cli_option options[] = {
    CLI_FLAG(df, shows_trash, "trash", 0, "also show the total size of the versions in the trash"),
    CLI_HUMAN,
};

/* As a mount does, shows the quota that has the fewest bytes left. */
static void apply_quotas(struct dfs_m_space_done *space)
{
    for (uint32_t i = 0; i < space->quotas_count; i++) {
        const struct dfs_w_quota *quota = &space->quotas[i];
        const uint64_t left = quota->bytes_max - dfs_min(quota->bytes, quota->bytes_max);

        if (quota->bytes_max == DFS_UNLIMITED || (i > 0 && left >= space->usable_bytes))
            continue;
        space->usable_bytes = dfs_min(left, space->usable_bytes);
        space->capacity_bytes = quota->bytes + space->usable_bytes;
        space->files = quota->files;
    }
}

static enum dfs_status ask_at(struct cli_session *session, const char *path, struct dfs_m_space_done **ret_space)
{
    char what[DFS_PATH_BYTES_MAX + 16];
    struct cli_job job = {};

    (void)snprintf(what, sizeof what, "df %s", path);
    job.id = dfs_start_stat(session->dfs, path, 0, cli_job_done, &job);
    enum dfs_status status = cli_session_end(session, &job, what);

    if (status == DFS_OK)
        status = cli_call_space(session, what, &(struct dfs_m_space){.path = dfs_text_of(path)}, ret_space);
    if (status == DFS_OK)
        apply_quotas(*ret_space);
    return status;
}

static void print_space(const struct dfs_m_space_done *space)
{
    const uint64_t used = space->capacity_bytes - space->usable_bytes;
    char size[3][CLI_SIZE_BYTES];

    (void)printf("%10s  %10s  %10s  %4s  %10s\n", "size", "used", "free", "use", "files");
    (void)printf("%10s  %10s  %10s  %3llu%%  %10llu\n", cli_size(space->capacity_bytes, size[0]),
                 cli_size(used, size[1]), cli_size(space->usable_bytes, size[2]),
                 (unsigned long long)(space->capacity_bytes > 0 ? (used / (space->capacity_bytes / 100 + 1)) : 0),
                 (unsigned long long)space->files);
}

static void print_trash(const struct dfs_m_space_done *space)
{
    char size[CLI_SIZE_BYTES];

    (void)printf("trash: %s in %llu version%s\n", cli_size(space->trash_bytes, size),
                 (unsigned long long)space->trash_versions, cli_plural(space->trash_versions));
}

/* On standard error, so that the table stays the last output for scripts. */
static void note_trash(const struct dfs_m_space_done *space)
{
    char size[CLI_SIZE_BYTES];

    if (space->trash_bytes <= space->usable_bytes / TRASH_NOTED_SHARE)
        return;
    (void)fflush(stdout);
    (void)fprintf(stderr, "dfs: df: note: deleted and replaced files occupy up to %s until they leave the trash; %s\n",
                  cli_size(space->trash_bytes, size),
                  space->trash.yields != 0 ? "they expire early when writes need the space"
                                           : "free that space now with dfs trash empty");
}

static void print_json(const struct dfs_m_space_done *space)
{
    cli_print_json(json_pack("{s:o, s:o, s:o, s:o, s:o}", "capacity", cli_json_number(space->capacity_bytes), "usable",
                             cli_json_number(space->usable_bytes), "files", cli_json_number(space->files), "trash",
                             cli_json_number(space->trash_bytes), "trash_versions",
                             cli_json_number(space->trash_versions)));
}

static enum dfs_status show_space(struct cli *cli, const struct df *given)
{
    const bool has_path = cli->operands_count > 0;
    DFS_OWNED struct dfs_m_space_done *space = nullptr;
    char path[DFS_PATH_BYTES_MAX + 1];
    enum dfs_status status = DFS_OK;

    if (has_path)
        status = cli_take_folder(cli, cli->operands[0], path);
    if (status == DFS_OK)
        status = cli_connect(cli, "df");
    if (status == DFS_OK && has_path)
        status = ask_at(&cli->session, path, &space);
    else if (status == DFS_OK)
        status = cli_call_space(&cli->session, "df", nullptr, &space);
    if (status != DFS_OK)
        return status;
    if (cli->json) {
        print_json(space);
        return DFS_OK;
    }
    print_space(space);
    if (given->shows_trash)
        print_trash(space);
    else if (!has_path) /* a directory's quota does not count it */
        note_trash(space);
    return DFS_OK;
}

CLI_COMMAND_WITH(df, show_space, df, options, .optional = 1);
