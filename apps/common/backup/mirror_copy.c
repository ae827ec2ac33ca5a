#include "apps/common/backup/mirror_copy.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/batch.h"
#include "core/meta/journal/names.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* Holds any batch that begins in its first half. */
#define PIECE_BYTES ((size_t)2 * META_BATCH_BYTES_MAX)

static int put(struct dfs_mirror_copy *copy, const uint8_t *bytes, size_t count)
{
    copy->next++;
    copy->bytes += count;
    return dfs_file_write_all(copy->to, bytes, count);
}

/* The first batch of a shared journal is empty, and is in no file. */
static int put_first(struct dfs_mirror_copy *copy)
{
    const struct meta_batch batch = {.magic = META_MAGIC_JOURNAL, .number = 1, .own = 1};
    uint8_t bytes[META_SECTOR_BYTES] = {0};

    return put(copy, bytes, meta_batch_seal(&batch, bytes, sizeof bytes));
}

/* Then the batches that follow it continue another history. */
static bool differs_from_last(const struct dfs_mirror_copy *copy, const uint8_t *header)
{
    static const uint8_t none[sizeof copy->last];

    return memcmp(copy->last, none, sizeof none) != 0 && memcmp(copy->last, header, sizeof copy->last) != 0;
}

/* From the batch `overruled` on, a later file counts. */
static int copy_file(struct dfs_mirror_copy *copy, int from, bool is_newer, uint64_t overruled, uint8_t *piece)
{
    bool is_damaged = false;
    int error = 0;

    for (off_t offset = 0; error == 0;) {
        const ssize_t count = pread(from, piece, PIECE_BYTES, offset);
        size_t at = 0;

        if (count <= 0)
            return count < 0 ? errno : 0;
        while (error == 0 && at < dfs_min((size_t)count, META_BATCH_BYTES_MAX)) {
            struct meta_batch batch;

            if (meta_batch_parse(piece + at, (size_t)count - at, META_MAGIC_JOURNAL, &batch) != META_BATCH_GOOD ||
                at + meta_batch_room(batch.bytes) > (size_t)count) {
                is_damaged = true; /* what follows may be user data that looks like a batch, so it is not copied */
                at += META_SECTOR_BYTES;
                continue;
            }
            if (batch.number >= overruled && !is_damaged)
                return 0;
            is_damaged |= is_newer && batch.number + 1 == copy->next && differs_from_last(copy, piece + at);
            if (batch.number == copy->next && !is_damaged) {
                memcpy(copy->last, piece + at, sizeof copy->last);
                error = put(copy, piece + at, meta_batch_room(batch.bytes));
            }
            copy->newest = dfs_max(copy->newest, batch.number);
            at += meta_batch_room(batch.bytes);
        }
        offset += (off_t)at;
    }
    return error;
}

int dfs_mirror_copy(struct dfs_mirror_copy *copy)
{
    uint8_t *piece = dfs_alloc(PIECE_BYTES);
    int error = copy->next == 1 ? put_first(copy) : 0;

    for (size_t i = 0; error == 0 && i < copy->files_count; i++) {
        char name[DFS_FILE_NAME_BYTES_MAX];

        meta_mirror_name(copy->files[i], name);
        const int from = openat(copy->directory, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

        error = from < 0
                    ? errno
                    : copy_file(copy, from, false, i + 1 < copy->files_count ? copy->files[i + 1] : UINT64_MAX, piece);
        if (from >= 0)
            (void)close(from);
    }
    if (error == 0 && copy->newer != NULL) {
        const int from = open(copy->newer, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

        error = from < 0 ? errno : copy_file(copy, from, true, UINT64_MAX, piece);
        if (from >= 0)
            (void)close(from);
    }
    dfs_free(piece);
    return error;
}
