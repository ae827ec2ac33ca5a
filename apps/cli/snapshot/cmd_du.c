/* dfs snapshot du: the bytes that each snapshot has and the next one lacks. The live tree follows the newest. */
#include "apps/cli/calls.h"
#include "apps/cli/snapshot/subject.h"
#include "core/base/map.h"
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
    uint64_t bytes, files;
};

static struct inode *inode_of(struct usage *usage, uint64_t entry)
{
    struct inode *inode = dfs_map_find(&usage->inodes, &entry);

    if (inode == nullptr) {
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

/* Returns the offset of the next page. */
static uint64_t add_spans(struct dfs_spans_list *spans, const struct dfs_m_extents_page *page)
{
    for (uint32_t i = 0; i < page->spans_count; i++)
        dfs_spans_add(spans, page->spans[i].from, page->spans[i].to);
    return page->next;
}

static const struct dfs_w_source *successor_of(const struct inode *inode)
{
    if (!dfs_id_is_zero(&inode->moved.file))
        return &inode->moved;
    if (inode->names_left > 0)
        return &inode->old;
    return &inode->replacement;
}

static enum dfs_status count_inode(const struct tree_run *run, struct usage *usage, const struct inode *inode)
{
    struct cli_session *session = run->remote.session;
    const struct dfs_w_source *old = &inode->old;
    const struct dfs_w_source *now = successor_of(inode);
    DFS_OWNED struct dfs_m_extents_page *page = nullptr;
    struct dfs_spans_list lost = {.at = nullptr};
    struct dfs_spans_list data = {.at = nullptr};
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status status = DFS_OK;

    if (dfs_id_equal(&old->file, &now->file))
        return DFS_OK;
    (void)snprintf(what, sizeof what, "%s %s", run->verb, run->shown);
    for (uint64_t offset = 0; status == DFS_OK && offset < dfs_min(old->length, now->length);) {
        status = cli_call_compare(session, what, &(struct dfs_m_compare){old->file, now->file, offset}, &page);
        if (status == DFS_OK)
            offset = add_spans(&lost, page);
    }
    dfs_spans_add(&lost, now->length, old->length);
    for (uint64_t offset = 0; status == DFS_OK && inode->has_holes && offset < old->length;) {
        status = cli_call_extents(session, what, &(struct dfs_m_extents){old->file, DFS_SPANS_DATA, offset}, &page);
        if (status == DFS_OK)
            offset = add_spans(&data, page);
    }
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
    struct usage usage = {.last = nullptr};
    char size[CLI_SIZE_BYTES];
    char shown[CLI_SHOWN_BYTES];

    dfs_map_init(&usage.inodes, offsetof(struct inode, entry), sizeof(uint64_t), 0);
    run.policy.trees[DFS_SOURCE] = tree_snapshot_tree(DFS_SITE_FIRST, run.shown, next);
    run.policy.trees[DFS_TARGET] = tree_snapshot_tree(DFS_SITE_FIRST, run.shown, snapshot);
    run.report = note_change;
    run.ctx = &usage;
    enum dfs_status status = tree_run(&run);

    for (struct inode *inode; (inode = usage.last) != nullptr; dfs_free(inode)) {
        usage.last = inode->next;
        if (status == DFS_OK)
            status = count_inode(&run, &usage, inode);
    }
    dfs_map_close(&usage.inodes);
    if (status == DFS_OK && run.json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o}", "name", snapshot->name, "bytes", cli_json_number(usage.bytes),
                                      "files", cli_json_number(usage.files)));
    else if (status == DFS_OK)
        (void)printf("%10s  %8llu  %s\n", cli_size(usage.bytes, size), (unsigned long long)usage.files,
                     cli_shown(snapshot->name, shown));
    return status;
}

static enum dfs_status run_du(struct cli *cli)
{
    [[gnu::cleanup(subject_close)]] struct subject subject = {};
    const struct tree_snapshots *list = &subject.snapshots;
    enum dfs_status status = subject_open(&subject, cli, "DU");

    if (status == DFS_OK && !cli->json)
        (void)printf("%10s  %8s  %s\n", "SIZE", "FILES", "SNAPSHOT");
    for (size_t i = 0; status == DFS_OK && i < list->count; i++)
        status = measure(subject.run, &list->at[i], i + 1 < list->count ? &list->at[i + 1] : nullptr);
    return status;
}

CLI_COMMAND(snapshot_du, run_du, .required = {"argument DIR"});
