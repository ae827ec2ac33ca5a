#include "core/data/store/invalid.h"

#include "core/base/assert.h"
#include "core/data/store/block_file.h"

/* A disk that vanishes for less than this may return unnoticed, with the file. */
#define ABSENCE_NS (5 * DFS_SECONDS)

static void on_removed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_invalid *invalid = io->owner;
    struct data_block *block = data_block_find(invalid->index, &invalid->block);

    DFS_ASSERT(invalid->removing);
    invalid->removing = false;
    if (block == NULL || block->length_bytes > 0 || invalid->listing != invalid->index->listing)
        return;
    block->removing = false;
    if (done->status == DFS_NOT_FOUND && invalid->absent_from == 0)
        invalid->absent_from = dfs_time_add(invalid->index->server->now, ABSENCE_NS);
    if (done->status != DFS_OK && (done->status != DFS_NOT_FOUND || invalid->index->server->now < invalid->absent_from))
        return;
    if (data_length_of_file(block->file_bytes) == 0) /* found at the start, not left by a write of our own */
        data_block_say_bad(invalid->index->server, &block->id, DFS_BLOCK_CORRUPT);
    data_block_removed(invalid->index, block);
    data_invalid_remove(invalid);
}

void data_invalid_remove(struct data_invalid *invalid)
{
    struct data_index *index = invalid->index;
    struct data_block *block = index->invalid_count == 0 ? NULL : data_block_next(index, NULL);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (block == NULL)
        invalid->absent_from = 0;
    if (block == NULL || block->removing || invalid->removing || !index->changes->inventory_confirmed)
        return;
    DFS_ASSERT(block->length_bytes == 0); /* they stand in front */
    if (data_busy_has(&invalid->work->writes, &block->id))
        return; /* by a write that replaces it */
    block->removing = true;
    invalid->block = block->id;
    invalid->listing = index->listing;
    invalid->removing = true;
    dfs_block_name(&block->id, name);
    data_io_submit(index->server, &index->server->disk.store_ios, on_removed, invalid, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
}
