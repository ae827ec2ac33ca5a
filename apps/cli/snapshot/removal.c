#include "apps/cli/snapshot/removal.h"

#include "apps/cli/admin/servers.h"

#include <stdio.h>

struct removal {
    const struct diff *diff;
    uint64_t after; /* of the list of quotas */
    bool is_safe;
};

static void check(struct removal *removal, const char *directory, const char *what)
{
    const char *top = removal->diff->old->path;
    char path[TREE_PATH_BYTES];

    if (!tree_contains(top, directory) || strcmp(top, directory) == 0)
        return;
    (void)snprintf(path, sizeof path, "%s/", directory + strlen(top) + (top[0] != '\0'));
    const struct change *change = diff_find(removal->diff, path);

    if (change == NULL || change->new.kind != DFS_KIND_ANY)
        return;
    removal->is_safe = false;
    (void)fault_set(DFS_NOT_EMPTY,
                    "the snapshot lacks this directory, which has %s; first move it back with dfs mv, or elsewhere",
                    what);
    (void)fault_report("RESTORE", directory);
}

static void take_quotas(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_quotas_page *page = result->message;
    struct removal *removal = ctx;
    char directory[DFS_PATH_BYTES_MAX + 1];

    removal->after = page->next;
    for (uint32_t i = 0; i < page->quotas_count; i++) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)page->quotas[i].name.count, page->quotas[i].name.at);
        if (page->quotas[i].is_account == 0)
            check(removal, directory, "a quota");
    }
}

bool removal_is_safe(const struct diff *diff)
{
    const struct remote *remote = diff->old->remote;
    struct removal removal = {.diff = diff, .is_safe = true};
    struct tree_snapshots snapshots;
    json_t *schedules = json_array();
    enum dfs_status status = tree_snapshots(remote, NULL, &snapshots);

    for (size_t i = 0; i < snapshots.count && removal.is_safe; i++)
        check(&removal, snapshots.at[i].path, "snapshots of its own");
    if (status == DFS_OK)
        status = tree_schedules(remote, NULL, schedules);
    for (size_t i = 0; i < json_array_size(schedules) && removal.is_safe; i++)
        check(&removal, cli_text_of(json_array_get(schedules, i), "path"), "a schedule");
    for (bool more = true; status == DFS_OK && more; more = removal.after != 0)
        status = remote_call(remote, DFS_CLIENT_QUOTAS, &(struct dfs_m_quotas){removal.after}, take_quotas, &removal);
    if (status != DFS_OK)
        (void)fault_report("RESTORE", diff->old->path);
    tree_snapshots_close(&snapshots);
    json_decref(schedules);
    return status == DFS_OK && removal.is_safe;
}
