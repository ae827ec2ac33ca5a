#include "core/meta/persist/reread.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint_inside.h"

void meta_reread_close(struct meta_reread *reread)
{
    dfs_buf_unref(reread->buf);
    dfs_free(reread->closed);
}

void meta_reread_add_segment(const struct dfs_meta *meta, struct meta_reread *reread, struct meta_stored_file segment)
{
    size_t kept = 0;

    for (size_t i = 0; i < reread->closed_count; i++) {
        if (reread->closed[i].number >= meta->checkpoint->newest_segment)
            reread->closed[kept++] = reread->closed[i];
    }
    reread->closed = dfs_realloc_array(reread->closed, kept + 1, sizeof *reread->closed);
    reread->closed[kept] = segment;
    reread->closed_count = kept + 1;
}

static struct meta_stored_file extent_of(const struct dfs_meta *meta, const struct meta_reread *reread,
                                         uint64_t segment)
{
    const uint64_t synced = meta_journal_synced_bytes(meta->journal);

    if (segment == meta->journal->segment.number)
        return (struct meta_stored_file){segment, synced, synced};
    for (size_t i = 0; i < reread->closed_count && segment >= meta->checkpoint->newest_segment; i++) {
        if (reread->closed[i].number == segment)
            return reread->closed[i];
    }
    return (struct meta_stored_file){.number = segment};
}

static void begin_file(struct meta_reread *reread, struct meta_stored_file file, bool is_checkpoint)
{
    reread->file = file;
    reread->is_in_checkpoint = is_checkpoint;
    reread->offset = reread->skipped_bytes = reread->last_batch = 0;
    (is_checkpoint ? meta_checkpoint_name : meta_segment_name)(file.number, reread->name);
}

static bool begin_segment_after(const struct dfs_meta *meta, struct meta_reread *reread, uint64_t previous)
{
    const struct numbers *segments = &meta->checkpoint->segments;

    for (size_t i = 0; i < segments->count && !meta_journal_is_shared(meta->journal); i++) {
        if (segments->at[i] > previous) {
            begin_file(reread, extent_of(meta, reread, segments->at[i]), false);
            return true;
        }
    }
    return false;
}

static bool begin_pass(const struct dfs_meta *meta, struct meta_reread *reread)
{
    const struct meta_checkpoint *checkpoint = meta->checkpoint;

    reread->checkpoint = checkpoint->newest;
    reread->pass_bytes = 0;
    if (checkpoint->newest == 0)
        return begin_segment_after(meta, reread, 0);
    begin_file(reread,
               (struct meta_stored_file){checkpoint->newest, checkpoint->newest_bytes, checkpoint->newest_bytes}, true);
    return true;
}

bool meta_reread_submit(struct dfs_meta *meta, struct meta_reread *reread)
{
    DFS_ASSERT(reread->buf == NULL);
    if (!reread->is_in_pass || reread->checkpoint != meta->checkpoint->newest)
        reread->is_in_pass = begin_pass(meta, reread);
    if (!reread->is_in_pass)
        return false;
    reread->wanted = (size_t)dfs_min(reread->file.end - reread->offset, DFS_FRAME_BULK_BYTES_MAX);
    const size_t length = (size_t)dfs_max(reread->wanted, META_SECTOR_BYTES);

    reread->buf = dfs_buf_new_forced(&meta->journal->pool, length);
    const struct dfs_disk_op op = {.verb = DFS_DISK_READ,
                                   .token = META_DISK_TOKEN(META_DISK_PRESENCE, 0),
                                   .name = reread->name,
                                   .buf = reread->buf,
                                   .offset = reread->offset,
                                   .length = length,
                                   .again = true};

    meta->env.disk->submit(meta->env.ctx, &op);
    return true;
}

/* Advances over a piece. false: fewer batches are valid than were before. */
static bool parse_piece(struct meta_reread *reread, size_t count)
{
    const uint64_t magic = reread->is_in_checkpoint ? META_MAGIC_CHECKPOINT : META_MAGIC_JOURNAL;
    uint64_t skipped_bytes = reread->skipped_bytes;
    uint64_t last_batch = reread->last_batch;
    size_t at = 0;

    while (at < reread->wanted) {
        struct meta_batch batch;
        const enum meta_batch_verdict verdict =
            at < count ? meta_batch_parse(reread->buf->bytes + at, count - at, magic, &batch) : META_BATCH_BAD;

        if (verdict == META_BATCH_SHORT && at > 0 && count == DFS_FRAME_BULK_BYTES_MAX)
            break;
        if (verdict == META_BATCH_GOOD && batch.segment == reread->file.number && batch.number > last_batch) {
            last_batch = batch.number;
            at += meta_batch_room(batch.bytes);
        } else {
            skipped_bytes += META_SECTOR_BYTES;
            at += META_SECTOR_BYTES;
        }
    }
    if (skipped_bytes > reread->file.end - reread->file.valid_bytes)
        return false;
    reread->skipped_bytes = skipped_bytes;
    reread->last_batch = last_batch;
    reread->offset += at;
    reread->pass_bytes += at;
    return true;
}

static enum meta_reread_verdict judge(const struct dfs_meta *meta, struct meta_reread *reread,
                                      const struct dfs_disk_done *done)
{
    const bool is_needed = reread->is_in_checkpoint || reread->file.number >= meta->checkpoint->newest_segment;

    /* A checkpoint replaces and removes files. */
    if (done->status == DFS_UNAVAILABLE || meta->checkpoint->asked || meta->checkpoint->phase != CHECKPOINT_IDLE ||
        reread->checkpoint != meta->checkpoint->newest)
        return META_REREAD_MORE;
    if (done->status != DFS_OK && done->status != DFS_NOT_FOUND)
        return META_REREAD_UNREADABLE;
    if (is_needed && (done->status == DFS_NOT_FOUND || !parse_piece(reread, (size_t)done->count)))
        return META_REREAD_DAMAGED;
    if (reread->offset >= reread->file.end)
        reread->is_in_pass = begin_segment_after(meta, reread, reread->is_in_checkpoint ? 0 : reread->file.number);
    return reread->is_in_pass ? META_REREAD_MORE : META_REREAD_INTACT;
}

enum meta_reread_verdict meta_reread_on_disk(const struct dfs_meta *meta, struct meta_reread *reread,
                                             const struct dfs_disk_done *done)
{
    DFS_ASSERT(reread->buf != NULL);
    const enum meta_reread_verdict verdict = judge(meta, reread, done);

    dfs_buf_unref(reread->buf);
    reread->buf = NULL;
    return verdict;
}
