#include "apps/cli/trash/gaps.h"

#include "apps/cli/calls.h"
#include "apps/cli/trash/trash.h"

#include <stdio.h>

#define WARNING "dfs: restore: warning: files may be missing, because "

static bool limits_trash(const struct dfs_usage *quota, const char *path)
{
    return quota->of == DFS_OF_PATH && quota->max_trash_bytes != DFS_UNLIMITED &&
           (trash_is_in(quota->name, path) || trash_is_in(path, quota->name));
}

static void warn_of_limit(struct cli_session *session, const char *path)
{
    DFS_OWNED struct dfs_quota_page *page = dfs_alloc_zero(sizeof *page);
    const struct dfs_usage *found = nullptr;
    char name[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    do {
        struct cli_job job = {.is_done = false};

        job.id = dfs_start_list_quotas(session->dfs, page->next, page, cli_job_done, &job);
        if (cli_session_end(session, &job, "RESTORE") != DFS_OK)
            break;
        for (size_t i = 0; i < page->count && found == nullptr; i++)
            found = limits_trash(&page->quotas[i], path) ? &page->quotas[i] : nullptr;
    } while (found == nullptr && page->next != 0);
    if (found != nullptr)
        (void)fprintf(stderr, WARNING "the trash of /%s is limited to %s; see also dfs snapshot list\n",
                      cli_shown(found->name, name), cli_size(found->max_trash_bytes, size));
}

void trash_warn_of_gaps(struct cli_session *session, const char *path, uint64_t since_ms)
{
    char until[CLI_TIME_BYTES];
    DFS_OWNED struct dfs_m_space_done *space = nullptr;

    session->quiet = true;
    if (cli_call_space(session, "RESTORE", nullptr, &space) == DFS_OK)
        warn_of_limit(session, path);
    session->quiet = false;
    if (space != nullptr && space->trash.reach_ms != 0 && space->trash.reach_ms >= since_ms)
        (void)fprintf(stderr,
                      WARNING "deletions up to %s have expired early to free space; see also dfs snapshot list\n",
                      cli_time_exact(space->trash.reach_ms, until));
}
