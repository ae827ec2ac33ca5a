/* dfs df: how much the cluster holds, and how much more it can. */
#include "apps/cli/cli.h"
#include "core/base/minmax.h"

#include <stdio.h>

/* The trash is mentioned unasked if it holds more than this share of the free space. */
#define TRASH_NOTED_SHARE 10

enum { DF_TRASH };
static const struct dfs_option df_list[] = {
    [DF_TRASH] = {"trash", 0, NULL, "also show the total size of the versions in the trash"},
    CLI_OPTION_HUMAN,
    CLI_OPTIONS,
};

static void take_space(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_SPACE_DONE)
        *(struct dfs_m_space_done *)ctx = *(const struct dfs_m_space_done *)result->message;
}

/* As a mount does, shows the quota that has the fewest bytes left. */
static void take_space_at(void *ctx, const struct dfs_client_result *result)
{
    struct dfs_m_space_done *space = ctx;

    take_space(space, result);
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

static enum dfs_status ask_at(struct cli_session *session, const char *path, struct dfs_m_space_done *ret_space)
{
    char what[DFS_PATH_BYTES_MAX + 16];
    struct cli_job job = {.is_done = false};

    (void)snprintf(what, sizeof what, "df %s", path);
    job.id = dfs_start_stat(session->dfs, path, 0, cli_job_done, &job);
    const enum dfs_status rc = cli_session_end(session, &job, what);

    return rc != DFS_OK ? rc
                        : cli_session_do(session, what, DFS_CLIENT_SPACE,
                                         &(struct dfs_m_space){.path = dfs_text_of(path)}, take_space_at, ret_space);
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
                 (unsigned long long)space->trash_versions, space->trash_versions == 1 ? "" : "s");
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

enum dfs_status cli_df(int argc, char **argv)
{
    struct dfs_m_space_done space = {.files = 0};
    struct cli_session session;
    struct cli cli;
    char path[DFS_PATH_BYTES_MAX + 1];
    bool shows_trash = false;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "df", df_list, sizeof df_list / sizeof df_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        shows_trash = shows_trash || at == DF_TRASH;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 0, 1, "argument PATH");
    if (rc == DFS_OK && cli.operands_count > 0)
        rc = cli_take_folder(&cli, cli.operands[0], path);
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, &cli, true, "df");
    if (rc != DFS_OK)
        return rc;
    rc = cli.operands_count > 0 ? ask_at(&session, path, &space)
                                : cli_session_do(&session, "df", DFS_CLIENT_SPACE, NULL, take_space, &space);
    if (rc == DFS_OK && cli.json)
        print_json(&space);
    else if (rc == DFS_OK)
        print_space(&space);
    if (rc == DFS_OK && !cli.json && shows_trash)
        print_trash(&space);
    else if (rc == DFS_OK && !cli.json && cli.operands_count == 0) /* a directory's quota does not count it */
        note_trash(&space);
    cli_session_close(&session);
    return rc;
}
