/* dfs snapshot du: the bytes that each snapshot has and the next one lacks. The live tree follows the newest. */
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/subject.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

struct inode {
    uint64_t entry;
    struct inode *next;
    struct dfs_w_source old, moved, replacement; /* whole versions: it was, it is under any name, and is at its path */
    int64_t names_left;
    bool has_holes;
};

struct usage {
    struct dfs_map inodes;
    struct inode *last;
    struct dfs_spans_list *spans;
    uint64_t offset, bytes, files;
};

static struct inode *inode_of(struct usage *usage, uint64_t entry)
{
    struct inode *inode = dfs_map_find(&usage->inodes, &entry);

    if (inode == NULL) {
        *(inode = dfs_alloc(sizeof *inode)) = (struct inode){entry, .next = usage->last};
        dfs_map_insert(&usage->inodes, usage->last = inode);
    }
    return inode;
}

static void note_change(struct tree_run *run, const struct dfs_sync_report *report)
{
    const struct dfs_w_item *now = &report->source->item;
    const struct dfs_w_source version = {now->file, 0, now->kind == DFS_KIND_FILE ? now->size_bytes : 0};

    if (now->kind == DFS_KIND_FILE)
        inode_of(run->ctx, now->entry)->moved = version;
    if (report->target->item.kind != DFS_KIND_FILE)
        return;
    struct inode *inode = inode_of(run->ctx, report->target->item.entry);

    inode->names_left = dfs_id_is_zero(&inode->old.file) ? report->target->other_names : inode->names_left - 1;
    inode->old = (struct dfs_w_source){report->target->item.file, 0, report->target->item.size_bytes};
    inode->replacement = version;
    inode->has_holes = report->target->has_holes;
}

static void take_spans(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_extents_page *page = result->message;
    struct usage *usage = ctx;

    for (uint32_t i = 0; i < page->spans_count; i++)
        dfs_spans_add(usage->spans, page->spans[i].from, page->spans[i].to);
    usage->offset = page->next;
}

static enum dfs_status count_inode(const struct remote *remote, struct usage *usage, const struct inode *inode)
{
    const struct dfs_w_source *old = &inode->old;
    const struct dfs_w_source *now = !dfs_id_is_zero(&inode->moved.file) ? &inode->moved
                                     : inode->names_left > 0             ? old
                                                                         : &inode->replacement;
    struct dfs_spans_list lost = {.at = NULL};
    struct dfs_spans_list data = {.at = NULL};
    enum dfs_status status = DFS_OK;

    if (dfs_id_equal(&old->file, &now->file))
        return DFS_OK;
    for (usage->spans = &lost, usage->offset = 0;
         status == DFS_OK && usage->offset < dfs_min(old->length, now->length);)
        status = remote_call(remote, DFS_CLIENT_COMPARE, &(struct dfs_m_compare){old->file, now->file, usage->offset},
                             take_spans, usage);
    dfs_spans_add(&lost, now->length, old->length);
    for (usage->spans = &data, usage->offset = 0; status == DFS_OK && inode->has_holes && usage->offset < old->length;)
        status = remote_call(remote, DFS_CLIENT_EXTENTS,
                             &(struct dfs_m_extents){old->file, DFS_SPANS_DATA, usage->offset}, take_spans, usage);
    usage->spans = NULL;
    if (inode->has_holes)
        dfs_spans_intersect(&lost, &data);
    usage->bytes += dfs_spans_bytes(&lost);
    usage->files += lost.count > 0;
    dfs_free(lost.at);
    dfs_free(data.at);
    return status;
}

static enum dfs_status measure(struct tree_run run, const struct tree_snapshot *snapshot,
                               const struct tree_snapshot *next)
{
    struct usage usage = {.last = NULL};
    char size[CLI_SIZE_BYTES];
    char shown[CLI_SHOWN_BYTES];

    dfs_map_init(&usage.inodes, offsetof(struct inode, entry), sizeof(uint64_t), 0);
    run.policy.trees[DFS_SOURCE] = tree_snapshot_tree(DFS_SITE_FIRST, run.shown, next);
    run.policy.trees[DFS_TARGET] = tree_snapshot_tree(DFS_SITE_FIRST, run.shown, snapshot);
    run.report = note_change;
    run.ctx = &usage;
    enum dfs_status rc = tree_run(&run);

    for (struct inode *inode; (inode = usage.last) != NULL; dfs_free(inode)) {
        usage.last = inode->next;
        if (rc == DFS_OK && count_inode(&run.remote, &usage, inode) != DFS_OK)
            rc = fault_report(run.verb, run.shown);
    }
    dfs_map_close(&usage.inodes);
    if (rc == DFS_OK && run.json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o}", "name", snapshot->name, "bytes", cli_json_number(usage.bytes),
                                      "files", cli_json_number(usage.files)));
    else if (rc == DFS_OK)
        (void)printf("%10s  %8llu  %s\n", cli_size(usage.bytes, size), (unsigned long long)usage.files,
                     cli_shown(snapshot->name, shown));
    return rc;
}

static enum dfs_status measure_all(struct subject *subject, struct tree_run *run)
{
    const struct tree_snapshots *list = &subject->snapshots;
    enum dfs_status rc = DFS_OK;

    if (!run->json)
        (void)printf("%10s  %8s  %s\n", "SIZE", "FILES", "SNAPSHOT");
    for (size_t i = 0; rc == DFS_OK && i < list->count; i++)
        rc = measure(*run, &list->at[i], i + 1 < list->count ? &list->at[i + 1] : NULL);
    return rc;
}

enum dfs_status cli_snapshot_du(int argc, char **argv)
{
    return subject_run(&(struct subject){"snapshot du", "DU", {"argument DIR"}, 1, .run = measure_all}, argc, argv);
}
