/* dfs versions: the current and the earlier versions of a path. */
#include "apps/cli/calls.h"
#include "apps/cli/trash/backup_name.h"
#include "apps/cli/trash/trash.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct versions {
    struct dfs_w_version *at; /* the newest first */
    size_t count;
};

static void add(struct versions *versions, struct dfs_w_version version)
{
    versions->at = dfs_grow_array(versions->at, versions->count, sizeof version);
    versions->at[versions->count++] = version;
}

/* The trash does not list a version's file id and time of creation. */
static bool add_removed(struct cli_session *session, const struct removed *removed, struct versions *versions)
{
    const struct dfs_m_stat request = {.path = dfs_text_of(removed->path), .version = removed->version};
    DFS_OWNED struct dfs_m_stat_done *stat = nullptr;
    const enum dfs_status status = cli_call_stat(session, "STAT", &request, &stat);

    if (status != DFS_OK)
        return status == DFS_NOT_FOUND; /* it has just expired */
    add(versions,
        (struct dfs_w_version){stat->version, stat->file, stat->size_bytes, stat->created_ms, removed->removed_ms});
    return true;
}

static bool is_same(const char *path, const char *removed_path)
{
    return strcmp(path, removed_path) == 0;
}

/* Only one page answers VERSIONS, so the rest comes from the trash. Unless it is interrupted, a failure only warns. */
static enum dfs_status add_older(struct cli_session *session, const char *path, struct versions *versions)
{
    const struct trash_query query = {.prefix = path, .path = path, .matches = is_same};
    const uint64_t oldest = versions->at[versions->count - 1].version;
    struct trash trash;

    session->quiet = true; /* the first release cannot list its trash */
    bool is_whole = trash_read(session, &query, &trash) == DFS_OK;

    for (size_t i = 0; i < trash.count && is_whole && session->interrupts == 0; i++)
        is_whole = trash.versions[i].version >= oldest || add_removed(session, &trash.versions[i], versions);
    session->quiet = false;
    trash_close(&trash);
    if (session->interrupts > 0)
        return DFS_ABORTED;
    if (!is_whole)
        (void)fprintf(stderr,
                      "dfs: versions: warning: only the newest %zu versions could be listed; "
                      "look for older ones with dfs trash ls\n",
                      versions->count);
    return DFS_OK;
}

static void print_json(const struct versions *versions)
{
    json_t *list = json_array();

    for (size_t i = 0; i < versions->count; i++) {
        const struct dfs_w_version *version = &versions->at[i];

        (void)json_array_append_new(
            list, json_pack("{s:o, s:o, s:o, s:o, s:o}", "version", cli_json_number(version->version), "file",
                            cli_json_id(&version->file), "size", cli_json_number(version->size_bytes), "created_ms",
                            cli_json_number(version->created_ms), "removed_ms", cli_json_number(version->removed_ms)));
    }
    cli_print_json(list);
}

/* `backup_path` is nullptr for a version of the path itself. */
static void print_version(const struct dfs_w_version *version, const char *backup_path)
{
    char size[CLI_SIZE_BYTES];
    char when[CLI_TIME_BYTES];
    char shown[CLI_SHOWN_BYTES];

    (void)printf("%8" PRIu64 "  %10s  %s  ", version->version, cli_size(version->size_bytes, size),
                 cli_time(version->created_ms, when));
    if (backup_path != nullptr)
        (void)printf("removed %s as %s\n", cli_time(version->removed_ms, when), cli_shown(backup_path, shown));
    else if (version->removed_ms != 0)
        (void)printf("replaced or removed %s\n", cli_time(version->removed_ms, when));
    else
        (void)printf("current\n");
}

static void print_text(struct cli_session *session, const char *path, const struct versions *versions)
{
    struct backup_name backup;

    for (size_t i = 0; i < versions->count; i++)
        print_version(&versions->at[i], nullptr);
    backup_name_read(session, path, &backup);
    for (size_t i = 0; i < backup.count; i++)
        print_version(&backup.versions[i], backup.path);
    dfs_free(backup.versions);
}

static enum dfs_status list_versions(struct cli *cli)
{
    DFS_OWNED struct dfs_m_versions_page *page = nullptr;
    struct versions versions = {};
    char what[DFS_PATH_BYTES_MAX + 16];
    const char *path;
    enum dfs_status status = cli_take_path(cli, cli->operands[0], &path);

    if (status != DFS_OK)
        return status;
    (void)snprintf(what, sizeof what, "VERSIONS %s", path);
    status = cli_connect(cli, what);
    if (status == DFS_OK)
        status = cli_call_versions(&cli->session, what, &(struct dfs_m_versions){.path = dfs_text_of(path)}, &page);
    if (status != DFS_OK)
        return status;
    for (uint32_t i = 0; i < page->versions_count; i++)
        add(&versions, page->versions[i]);
    if (versions.count >= DFS_LIST_PAGE_MAX)
        status = add_older(&cli->session, path, &versions);
    if (status == DFS_OK && cli->json)
        print_json(&versions);
    else if (status == DFS_OK)
        print_text(&cli->session, path, &versions);
    dfs_free(versions.at);
    return status;
}

CLI_COMMAND(versions, list_versions, .required = {"argument PATH"});
