#include "core/meta/journal/archive.h"

#include "core/meta/journal/journal.h"

#include <string.h>

void meta_archive_begin(struct meta_archive *archive, const struct meta_archive_ops *ops, void *ctx)
{
    *archive = (struct meta_archive){.ops = ops, .ctx = ctx};
}

static enum dfs_status invalid(struct meta_archive *archive, const char *fault)
{
    archive->fault = fault;
    return DFS_BAD_CONFIG;
}

static enum dfs_status end_file(struct meta_archive *archive)
{
    if (!dfs_journal_check_end(&archive->check))
        return invalid(archive, "the backup is corrupt (checksum mismatch)");
    return archive->ops->end_file != NULL ? archive->ops->end_file(archive->ctx) : DFS_OK;
}

static enum dfs_status begin_file(struct meta_archive *archive)
{
    const struct meta_archive_ops *ops = archive->ops;

    if (!dfs_journal_check_begin(&archive->check, archive->entry.name))
        return invalid(archive, "the backup contains an unexpected file");
    archive->check.on_records = ops->on_records;
    archive->check.ctx = archive->ctx;
    archive->has_checkpoint |= archive->check.magic == META_MAGIC_CHECKPOINT;
    archive->has_journal |= archive->check.magic == META_MAGIC_JOURNAL;
    archive->left = archive->entry.size_bytes;
    archive->padding = dfs_tar_padding(archive->entry.size_bytes);
    const enum dfs_status status = ops->begin_file != NULL ? ops->begin_file(archive->ctx, &archive->entry) : DFS_OK;

    return status == DFS_OK && archive->left == 0 ? end_file(archive) : status;
}

static enum dfs_status on_header(struct meta_archive *archive)
{
    const enum dfs_tar_verdict verdict = dfs_tar_decode(archive->header, &archive->entry);

    archive->header_count = 0;
    if (verdict == DFS_TAR_BAD)
        return invalid(archive, archive->has_checkpoint || archive->has_journal
                                    ? "the backup is corrupt"
                                    : "not a backup created by dfs meta backup");
    if (verdict == DFS_TAR_END)
        return invalid(archive, "the backup is truncated");
    if (strcmp(archive->entry.name, META_RESTORED_NAME) != 0)
        return begin_file(archive);
    if (!archive->has_checkpoint || !archive->has_journal)
        return invalid(archive, "the backup lacks the metadata checkpoint (checkpoint-*) or the journal");
    archive->is_complete = true;
    return DFS_OK;
}

static enum dfs_status on_content(struct meta_archive *archive, const uint8_t *bytes, size_t count)
{
    const enum dfs_status status =
        archive->ops->write != NULL ? archive->ops->write(archive->ctx, bytes, count) : DFS_OK;

    dfs_journal_check_take(&archive->check, bytes, count);
    archive->left -= count;
    return status == DFS_OK && archive->left == 0 ? end_file(archive) : status;
}

static size_t at_most(size_t count, uint64_t most)
{
    return count < most ? count : (size_t)most;
}

enum dfs_status meta_archive_take(struct meta_archive *archive, const uint8_t *bytes, size_t count)
{
    while (count > 0 && archive->status == DFS_OK && !archive->is_complete) {
        size_t part;

        if (archive->left > 0) {
            part = at_most(count, archive->left);
            archive->status = on_content(archive, bytes, part);
        } else if (archive->padding > 0) {
            part = at_most(count, archive->padding);
            archive->padding -= part;
        } else {
            part = at_most(count, sizeof archive->header - archive->header_count);
            memcpy(archive->header + archive->header_count, bytes, part);
            archive->header_count += part;
            if (archive->header_count == sizeof archive->header)
                archive->status = on_header(archive);
        }
        bytes += part;
        count -= part;
    }
    return archive->status;
}

enum dfs_status meta_archive_end(struct meta_archive *archive)
{
    (void)dfs_journal_check_end(&archive->check);
    if (archive->status == DFS_OK && !archive->is_complete)
        archive->status = invalid(archive, "the backup is truncated");
    return archive->status;
}
