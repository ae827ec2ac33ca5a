/*
 * Moves the bytes of a file from a cluster to another site, or compares them, in parts.
 *
 * In a cluster, a file that fits one part and has no donor is a single PUT. Otherwise the changed ranges are staged as
 * sparse files, and one clone joins them with the ranges of the donor.
 */
#include "core/base/crc32c.h"
#include "core/sync/inside.h"

/* Together they keep the clone below DFS_CLONE_PATCHES_MAX sources. */
#define CHANGES_MAX 2048
#define PARTS_MAX 4096

#define BUFFERED_PARTS 4
#define READS_PER_S 4 /* under a limit, so that bursts are short */
#define PART_NAME_BYTES (3 * DFS_ID_TEXT_BYTES)

static uint64_t size_of(const struct sync_job *job)
{
    return job->at[DFS_SOURCE]->item.size_bytes;
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

static void free_buffer(struct sync_job *job)
{
    job->sync->buffered_bytes -= job->content.buffer_bytes;
    dfs_free(job->content.buffer);
    job->content.buffer = NULL;
    job->content.buffer_bytes = 0;
    sync_unblock(job->sync);
}

static void next_part(struct sync_job *job, uint64_t bytes_max)
{
    struct sync_content *content = &job->content;
    const uint64_t last = content->wanted.count > 0 ? content->wanted.at[content->wanted.count - 1].to : 0;

    free_buffer(job);
    dfs_free(content->part.at);
    content->part = dfs_spans_part(&content->wanted, content->range.to, bytes_max, DFS_PATCHES_MAX);
    const uint64_t end = content->part.count > 0 ? content->part.at[content->part.count - 1].to : last;

    content->range = (struct dfs_w_span){content->range.to, end < last ? end : size_of(job)};
    content->side = DFS_SOURCE;
    content->span = content->at = content->filled = 0;
}

static void take_buffer(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    const size_t bytes = dfs_spans_bytes(&job->content.part) * (job->policy->mode == DFS_SYNC_VERIFY ? 2 : 1);

    if (sync->buffered_bytes > 0 && sync->buffered_bytes + bytes > BUFFERED_PARTS * job->policy->limits.part_bytes) {
        SYNC_DO(job, take_buffer);
        sync_wait(job, &sync->blocked);
        return;
    }
    sync->buffered_bytes += job->content.buffer_bytes = bytes;
    job->content.buffer = dfs_alloc(bytes);
}

static void take_bytes(struct sync_job *job, const struct dfs_client_result *result)
{
    if (result->bytes != job->data.count)
        sync_fail(job, DFS_IO, "the file is shorter than listed");
}

static void count_piece(struct sync_job *job)
{
    const uint64_t holes = job->data.count == size_of(job) ? job->at[DFS_SOURCE]->state.hole_bytes : 0;
    const uint64_t bytes = job->content.side == DFS_SOURCE ? job->data.count - holes : 0;

    job->content.at += job->data.count;
    job->content.filled += job->data.count;
    job->counted_bytes += bytes;
    job->sync->view.bytes_done += bytes;
    job->sync->view.transferred_bytes += bytes;
}

static void read_piece(struct sync_job *job)
{
    const enum dfs_sync_side side = job->content.side;
    const struct dfs_w_item *item = &job->at[side]->item;
    const char *root = job->policy->trees[side].path;
    char path[DFS_TREE_PATH_BYTES];
    const bool has_id = !dfs_id_is_zero(&item->file);
    const bool is_long = strlen(dfs_tree_path(root, job->path, path)) > DFS_PATH_BYTES_MAX;
    const struct dfs_client_get get = {
        .path = has_id && is_long ? item->name.at : path,
        .version = has_id ? 0 : item->version,
        .first = job->content.at,
        .last = job->data.count < item->size_bytes ? job->content.at + job->data.count - 1 : DFS_SIZE_UNKNOWN,
        .skips_holes = job->data.stage != 0,
        .file = item->file};

    if (sync_is_local(job, side))
        sync_call_local(job, (struct dfs_tree_op){DFS_TREE_READ, root, .offset = get.first, .bytes = job->data.bytes,
                                                  .count = job->data.count});
    else
        sync_call(job, side, DFS_CLIENT_GET, &get, take_bytes);
}

/* Reads content.part into the buffer or the stage. */
static void read_part(struct sync_job *job)
{
    struct sync_content *content = &job->content;
    const uint64_t rate = content->side == DFS_SOURCE ? job->policy->bytes_per_s : 0;

    content->span += content->span < content->part.count && content->at == content->part.at[content->span].to;
    if (content->span == content->part.count)
        return;
    content->at = dfs_max(content->at, content->part.at[content->span].from);
    job->data = (struct dfs_sync_data){.bytes = content->buffer != NULL ? content->buffer + content->filled : NULL,
                                       .count = content->part.at[content->span].to - content->at,
                                       .stage = content->stage};
    SYNC_DO(job, read_piece, count_piece, read_part);
    if (rate == 0)
        return;
    job->data.count = dfs_min(job->data.count, dfs_max(rate / READS_PER_S, DFS_CHUNK_BYTES));
    job->wakes_at = dfs_max(job->sync->reads_at, job->sync->now);
    job->sync->reads_at = job->wakes_at + job->data.count * DFS_SECONDS / rate;
    sync_wait(job, &job->sync->sleeping);
}

static void write_new(struct sync_job *job)
{
    sync_write(job, SYNC_WRITE_NEW);
}

/* To a local tree -------------------------------------------------------------------------------------------------- */

static void mark_stage(struct sync_job *job)
{
    if (job->content.range.to < size_of(job))
        sync_call_local(
            job, (struct dfs_tree_op){DFS_TREE_MARK, .stage = job->content.stage, .offset = job->content.range.to});
}

static void fill_stage(struct sync_job *job)
{
    if (job->content.range.to >= size_of(job))
        return;
    next_part(job, job->policy->staging != NULL ? job->policy->limits.part_bytes : UINT64_MAX);
    SYNC_DO(job, read_part, mark_stage, fill_stage);
}

static void drop_stage(struct sync_job *job)
{
    if (job->content.stage != 0)
        sync_call_local(job, (struct dfs_tree_op){DFS_TREE_DROP, .stage = job->content.stage});
}

static void download(struct sync_job *job)
{
    struct sync_content *content = &job->content;
    struct dfs_tree_op op = {DFS_TREE_STAGE, .from = content->donor_path};

    content->part = dfs_spans_part(&content->changed, 0, UINT64_MAX, SIZE_MAX);
    dfs_spans_invert(&content->part, size_of(job));
    dfs_spans_intersect(&content->part, &content->wanted);
    dfs_spans_intersect(&content->wanted, &content->changed);
    sync_keep(job, &job->found, job->at[DFS_SOURCE]);
    job->found->details.origin = sync_origin(job);
    op.entry = job->found;
    op.spans = content->part;
    op.from_root = content->donor != NULL ? content->donor_tree->path : NULL;
    sync_catch(job, drop_stage);
    SYNC_DO(job, fill_stage, write_new);
    sync_call_local(job, op);
}

/* To a cluster ----------------------------------------------------------------------------------------------------- */

static void add_source(struct sync_content *content, const struct dfs_id *file, uint64_t offset, uint64_t length)
{
    content->sources = dfs_grow_array(content->sources, content->sources_count, sizeof *content->sources);
    content->sources[content->sources_count++] = (struct dfs_w_source){*file, offset, length};
}

/* Of the range whose changed bytes are in job->stored. */
static void add_sources(struct sync_job *job)
{
    struct sync_content *content = &job->content;
    const struct dfs_w_span range = content->range;
    uint64_t at = range.from;

    for (size_t i = 0; i < content->changed.count; i++) {
        const uint64_t from = dfs_max(content->changed.at[i].from, range.from);
        const uint64_t to = dfs_min(content->changed.at[i].to, range.to);

        if (from >= to)
            continue;
        if (at < from)
            add_source(content, &content->donor->item.file, at, from - at);
        add_source(content, &job->stored.file, from - range.from, to - from);
        at = to;
    }
    if (at < range.to)
        add_source(content, &content->donor->item.file, at, range.to - at);
}

/* The name determines the content, so a part that exists is finished. */
static const char *part_name(const struct sync_job *job, char ret_name[PART_NAME_BYTES])
{
    const struct sync_content *content = &job->content;
    const size_t bytes = content->part.count * sizeof *content->part.at;
    char id[DFS_ID_TEXT_BYTES];

    dfs_id_print(&job->at[DFS_SOURCE]->item.file, id);
    (void)snprintf(ret_name, PART_NAME_BYTES, "%s-%llx-%llx-%08x", id, (unsigned long long)content->range.from,
                   (unsigned long long)content->range.to, bytes > 0 ? dfs_crc32c(0, content->part.at, bytes) : 0);
    return ret_name;
}

static void put_part(struct sync_job *job)
{
    char name[PART_NAME_BYTES];
    char path[DFS_TREE_PATH_BYTES];

    job->sync->view.has_changed = true;
    sync_put_part(job, (struct dfs_client_put){.path = dfs_tree_path(job->policy->staging, part_name(job, name), path),
                                               .durability = job->policy->put.durability,
                                               .sets = DFS_SETS_MODE,
                                               .attributes.mode = 0600});
}

static void on_part_looked(struct sync_job *job)
{
    job->stored.file = job->found->item.file;
    if (job->found->item.kind != DFS_KIND_FILE || job->found->details.is_lost)
        SYNC_DO(job, take_buffer, read_part, put_part);
    else
        sync_mark(job, DFS_MARK_TREE_PART_RESUMED);
}

static void upload_parts(struct sync_job *job)
{
    const struct dfs_sync_tree staging = {job->policy->trees[DFS_TARGET].site, .path = job->policy->staging};
    const uint64_t part_bytes = job->policy->limits.part_bytes;
    struct sync_content *content = &job->content;
    char name[PART_NAME_BYTES];

    next_part(job, part_bytes * (1 + dfs_spans_bytes(&content->wanted) / part_bytes / PARTS_MAX));
    if (content->donor == NULL && content->range.to - content->range.from == size_of(job)) {
        SYNC_DO(job, take_buffer, read_part);
    } else if (content->range.from < size_of(job)) {
        SYNC_DO(job, on_part_looked, add_sources, upload_parts);
        sync_look(job, DFS_TARGET, &staging, part_name(job, name), &job->found);
    }
}

static void upload(struct sync_job *job)
{
    struct dfs_spans_list *changed = &job->content.changed;

    for (uint64_t gap = 1; changed->count > CHANGES_MAX; gap *= 2) {
        size_t last = 0;

        for (size_t i = 1; i < changed->count; i++)
            if (changed->at[i].from - changed->at[last].to <= gap)
                changed->at[last].to = changed->at[i].to;
            else
                changed->at[++last] = changed->at[i];
        changed->count = last + 1;
    }
    dfs_spans_intersect(&job->content.wanted, changed);
    SYNC_DO(job, upload_parts, write_new);
}

void sync_transfer(struct sync_job *job)
{
    struct sync_content *content = &job->content;
    const bool is_download = sync_is_local(job, DFS_TARGET);

    if (content->donor == NULL)
        dfs_spans_add(&content->changed, 0, size_of(job));
    if (!is_download && content->donor != NULL && content->changed.count == 0)
        add_source(content, &content->donor->item.file, 0, size_of(job));
    if (content->sources != NULL || sync_is_local(job, DFS_SOURCE)) {
        write_new(job);
        return;
    }
    SYNC_DO(job, is_download ? download : upload);
    if (is_download && content->donor == NULL && job->policy->staging == NULL)
        dfs_spans_add(&content->wanted, 0, size_of(job)); /* one GET, which skips the holes */
    else
        sync_read_extents(job, DFS_SOURCE, &content->wanted);
}

static void take_part(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_folder_page *page = result->message;

    sync_keep(job, &job->found, page->items_count > 0 ? &(struct dfs_tree_entry){.item = page->items[0]} : NULL);
}

static void remove_part(struct sync_job *job)
{
    char path[DFS_TREE_PATH_BYTES];

    if (!sync_exists(job->found))
        return;
    sync_mark(job, DFS_MARK_TREE_PART_SWEPT);
    job->sync->view.has_changed = job->is_touched = true;
    SYNC_DO(job, sync_sweep_parts);
    sync_call(
        job, DFS_TARGET, DFS_CLIENT_UNLINK,
        &(struct dfs_m_unlink){.path = dfs_text_of(dfs_tree_path(job->policy->staging, job->found->item.name.at, path)),
                               .kind = DFS_KIND_FILE,
                               .discards = 1},
        NULL);
}

void sync_sweep_parts(struct sync_job *job)
{
    SYNC_DO(job, remove_part);
    sync_call(job, DFS_TARGET, DFS_CLIENT_READ_FOLDER,
              &(struct dfs_m_read_folder){.path = dfs_text_of(job->policy->staging), .after = {"", 0}, .limit = 1},
              take_part);
}

/* Verifying -------------------------------------------------------------------------------------------------------- */

static void turn_to_target(struct sync_job *job)
{
    job->content.side = DFS_TARGET;
    job->content.span = job->content.at = 0;
}

static void verify_parts(struct sync_job *job)
{
    const struct sync_content *content = &job->content;
    const size_t half = content->buffer_bytes / 2;

    if (half > 0 && memcmp(content->buffer, content->buffer + half, half) != 0) {
        job->differs |= DFS_DIFFERS_CONTENT;
    } else if (content->range.to < size_of(job)) {
        next_part(job, dfs_min(job->policy->limits.part_bytes, DFS_BLOCK_BYTES_MAX));
        SYNC_DO(job, take_buffer, read_part, turn_to_target, read_part, verify_parts);
    }
}

/* What is a hole on both sides is not read. */
static void join_extents(struct sync_job *job)
{
    dfs_spans_invert(&job->content.wanted, size_of(job));
    dfs_spans_invert(&job->content.changed, size_of(job));
    dfs_spans_intersect(&job->content.wanted, &job->content.changed);
    dfs_spans_invert(&job->content.wanted, size_of(job));
}

static void read_target_extents(struct sync_job *job)
{
    sync_read_extents(job, DFS_TARGET, &job->content.changed);
}

void sync_verify(struct sync_job *job)
{
    SYNC_DO(job, read_target_extents, join_extents, verify_parts);
    sync_read_extents(job, DFS_SOURCE, &job->content.wanted);
}
