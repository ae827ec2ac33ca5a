#include "apps/cli/snapshot/listing.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

struct pages {
    struct tree_snapshots *list;
    bool may_be_removed;
    bool more;
    uint64_t after;
    char after_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 2];
};

static void add_snapshot(struct tree_snapshots *list, const struct dfs_w_snapshot *listed, struct dfs_w_retention kept)
{
    list->at = dfs_grow_array(list->at, list->count, sizeof *list->at);
    struct tree_snapshot *snapshot = &list->at[list->count++];

    *snapshot = (struct tree_snapshot){.path = dfs_alloc(listed->path.count + 1u),
                                       .tick = listed->tick,
                                       .folder = listed->folder,
                                       .created_ms = listed->created_ms,
                                       .due_ms = listed->due_ms,
                                       .held_ms = kept.held_ms,
                                       .holds = kept.holds,
                                       .use = (enum dfs_snapshot_use)kept.use,
                                       .is_expired = kept.is_expired != 0,
                                       .is_protected = listed->is_protected != 0};
    (void)snprintf(snapshot->path, listed->path.count + 1u, "%.*s", (int)listed->path.count, listed->path.at);
    (void)snprintf(snapshot->name, sizeof snapshot->name, "%.*s", (int)listed->name.count, listed->name.at);
    (void)snprintf(snapshot->account, sizeof snapshot->account, "%.*s", (int)listed->account.count, listed->account.at);
    (void)snprintf(snapshot->holder, sizeof snapshot->holder, "%.*s", (int)kept.holder.count, kept.holder.at);
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_snapshots_page *page = result->message;
    struct pages *pages = ctx;

    pages->list->cluster = page->cluster;
    for (uint32_t i = 0; i < page->snapshots_count; i++)
        add_snapshot(pages->list, &page->snapshots[i],
                     i < page->retentions_count ? page->retentions[i] : (struct dfs_w_retention){.holder.at = ""});
    pages->more = page->more != 0;
    pages->after = page->after;
    (void)snprintf(pages->after_name, sizeof pages->after_name, "%.*s", (int)page->after_name.count,
                   page->after_name.at);
}

static enum dfs_status read_pages(const struct remote *remote, const char *directory, struct pages *pages)
{
    enum dfs_status status;

    do {
        const struct dfs_m_snapshots request = {.path = dfs_text_of(directory != NULL ? directory : ""),
                                                .is_all = directory == NULL,
                                                .may_be_removed = pages->may_be_removed,
                                                .after = pages->after,
                                                .after_name = dfs_text_of(pages->after_name)};

        status = remote_call(remote, DFS_CLIENT_SNAPSHOTS, &request, take_page, pages);
    } while (status == DFS_OK && pages->more);
    return status;
}

enum dfs_status tree_snapshots(const struct remote *remote, const char *directory, struct tree_snapshots *ret_list)
{
    *ret_list = (struct tree_snapshots){.at = NULL};
    return read_pages(remote, directory, &(struct pages){.list = ret_list});
}

enum dfs_status tree_snapshots_ever(const struct remote *remote, const char *directory, struct tree_snapshots *ret_list)
{
    *ret_list = (struct tree_snapshots){.at = NULL};
    return read_pages(remote, directory, &(struct pages){.list = ret_list, .may_be_removed = true});
}

void tree_snapshots_close(struct tree_snapshots *list)
{
    for (size_t i = 0; i < list->count; i++)
        dfs_free(list->at[i].path);
    dfs_free(list->at);
    *list = (struct tree_snapshots){.at = NULL};
}

const struct tree_snapshot *tree_snapshot_named(const struct tree_snapshots *list, const char *name)
{
    const struct tree_snapshot *nearest = NULL;

    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->at[i].name, name) == 0 &&
            (nearest == NULL || strlen(list->at[i].path) > strlen(nearest->path)))
            nearest = &list->at[i];
    return nearest;
}

bool tree_snapshot_is_outdated(const struct remote *remote, const struct tree_snapshot *snapshot)
{
    struct dfs_tree_entry root;

    return remote_look(remote, tree_snapshot_tree(DFS_SITE_FIRST, "", snapshot).past, "", DFS_KIND_FOLDER, &root) ==
               DFS_OK &&
           root.past.until != UINT64_MAX;
}

void tree_snapshots_keep_own(struct tree_snapshots *list, const char *directory)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->at[i].path, directory) == 0 && list->at[i].use != DFS_SNAPSHOT_UNDO)
            list->at[count++] = list->at[i];
        else
            dfs_free(list->at[i].path);
    }
    list->count = count;
}
