/* The list of snapshots, which the server sends in pages. */
#include "apps/cli/snapshot/commands.h"
#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct reading {
    struct cli_snapshots *snapshots;
    bool more;
    uint64_t after;
    char after_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 2];
};

static void add(struct cli_snapshots *snapshots, const struct dfs_w_snapshot *listed)
{
    snapshots->at = dfs_grow_array(snapshots->at, snapshots->count, sizeof *snapshots->at);
    struct cli_snapshot *snapshot = &snapshots->at[snapshots->count++];

    *snapshot = (struct cli_snapshot){.path = dfs_alloc(listed->path.count + 1u),
                                      .tick = listed->tick,
                                      .folder = listed->folder,
                                      .created_ms = listed->created_ms,
                                      .due_ms = listed->due_ms,
                                      .is_protected = listed->is_protected != 0};
    (void)snprintf(snapshot->path, listed->path.count + 1u, "%.*s", (int)listed->path.count, listed->path.at);
    (void)snprintf(snapshot->name, sizeof snapshot->name, "%.*s", (int)listed->name.count, listed->name.at);
    (void)snprintf(snapshot->account, sizeof snapshot->account, "%.*s", (int)listed->account.count, listed->account.at);
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_snapshots_page *page = result->message;
    struct reading *reading = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_SNAPSHOTS_PAGE)
        return;
    for (uint32_t i = 0; i < page->snapshots_count; i++)
        add(reading->snapshots, &page->snapshots[i]);
    reading->snapshots->cluster = page->cluster;
    reading->more = page->more != 0;
    reading->after = page->after;
    (void)snprintf(reading->after_name, sizeof reading->after_name, "%.*s", (int)page->after_name.count,
                   page->after_name.at);
}

static int by_tick(const void *a, const void *b)
{
    const struct cli_snapshot *left = a;
    const struct cli_snapshot *right = b;

    return (left->tick > right->tick) - (left->tick < right->tick);
}

int cli_snapshots_read(struct cli_session *session, const char *folder, struct cli_snapshots *ret_snapshots)
{
    struct reading reading = {.snapshots = ret_snapshots, .more = true};
    char what[DFS_PATH_BYTES_MAX + 16];
    int rc = 0;

    *ret_snapshots = (struct cli_snapshots){.count = 0};
    (void)snprintf(what, sizeof what, "SNAPSHOTS /%s", folder != NULL ? folder : "");
    while (rc == 0 && reading.more) {
        const struct dfs_m_snapshots request = {.path = dfs_text_of(folder != NULL ? folder : ""),
                                                .is_all = folder == NULL,
                                                .after = reading.after,
                                                .after_name = dfs_text_of(reading.after_name)};

        reading.more = false;
        rc = cli_session_do(session, what, DFS_CLIENT_SNAPSHOTS, &request, take_page, &reading);
    }
    if (ret_snapshots->count > 1)
        qsort(ret_snapshots->at, ret_snapshots->count, sizeof *ret_snapshots->at, by_tick);
    return rc;
}

void cli_snapshots_close(struct cli_snapshots *snapshots)
{
    for (uint32_t i = 0; i < snapshots->count; i++)
        dfs_free(snapshots->at[i].path);
    dfs_free(snapshots->at);
    *snapshots = (struct cli_snapshots){.count = 0};
}

const struct cli_snapshot *cli_snapshots_named(const struct cli_snapshots *snapshots, const char *name)
{
    for (uint32_t i = 0; i < snapshots->count; i++) {
        if (strcmp(snapshots->at[i].name, name) == 0)
            return &snapshots->at[i];
    }
    return NULL;
}
