#include "apps/cli/files/older_versions.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/trash/trash.h"

#include <stdio.h>
#include <string.h>

struct adding {
    json_t *list;
    uint64_t removed_ms;
};

static bool is_same(const char *path, const char *removed_path)
{
    return strcmp(path, removed_path) == 0;
}

static void take_stat(void *ctx, const struct dfs_client_result *result)
{
    const struct adding *adding = ctx;
    const struct dfs_m_stat_done *stat = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_STAT_DONE)
        return;
    (void)json_array_append_new(
        adding->list, json_pack("{s:o, s:o, s:o, s:o, s:o}", "version", cli_json_number(stat->version), "file",
                                cli_json_id(&stat->file), "size", cli_json_number(stat->size_bytes), "created_ms",
                                cli_json_number(stat->created_ms), "removed_ms", cli_json_number(adding->removed_ms)));
}

/* The trash does not list a version's file id and time of creation. */
static bool add_one(struct cli_session *session, const struct removed *version, json_t *list)
{
    const struct dfs_m_stat path = {.path = dfs_text_of(version->path), .version = version->version};
    struct adding adding = {.list = list, .removed_ms = version->removed_ms};
    struct cli_job job;

    cli_session_start(session, &job, DFS_CLIENT_STAT, &path, take_stat, &adding);
    cli_session_wait(session, &job);
    return job.result.fault.status == DFS_OK || job.result.fault.status == DFS_NOT_FOUND; /* it has just expired */
}

enum dfs_status older_versions_add(struct cli_session *session, const char *path, json_t *list)
{
    const struct trash_query query = {.prefix = path, .path = path, .matches = is_same};
    struct trash trash;
    uint64_t oldest;
    bool is_whole;

    if (json_array_size(list) < DFS_LIST_PAGE_MAX)
        return DFS_OK;
    oldest = cli_number_of(json_array_get(list, DFS_LIST_PAGE_MAX - 1), "version");
    session->quiet = true; /* the first release cannot list its trash */
    is_whole = trash_read(session, &query, &trash) == DFS_OK;
    for (size_t i = 0; i < trash.count && is_whole; i++)
        is_whole = session->interrupts == 0 &&
                   (trash.versions[i].version >= oldest || add_one(session, &trash.versions[i], list));
    session->quiet = false;
    trash_close(&trash);
    if (session->interrupts > 0)
        return DFS_ABORTED;
    if (!is_whole)
        (void)fprintf(stderr,
                      "dfs: versions: warning: only the newest %zu versions could be listed; "
                      "look for older ones with dfs trash ls\n",
                      json_array_size(list));
    return DFS_OK;
}
