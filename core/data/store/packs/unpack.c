#include "core/data/store/packs/unpack.h"

#include <string.h>

static void copy_next(struct data_unpack *unpack);

static void submit(struct data_unpack *unpack, data_io_done *done, struct dfs_disk_op op)
{
    struct data_server *server = unpack->index->server;

    data_io_submit(server, &server->disk.store_ios, done, unpack, 0, op);
}

/* Each removal is synced, and the oldest file goes first, so that no obsolete record can return. */
static void remove_next(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_unpack *unpack = io->owner;
    struct data_packs *packs = unpack->index->packs;
    struct data_pack *pack = data_pack_next(packs, &packs->logs[DATA_LOGS - 1]);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (pack == NULL)
        pack = data_packs_oldest_log(packs, DATA_PACK_CLOSED);
    if (done->status != DFS_OK && done->status != DFS_NOT_FOUND) {
        unpack->done(unpack->owner, done->status);
    } else if (done->verb == DFS_DISK_REMOVE) {
        submit(unpack, remove_next, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    } else if (pack != NULL) {
        submit(unpack, remove_next,
               (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = data_pack_name(pack->id, name)});
        data_pack_drop(packs, pack);
    } else {
        data_marker_convert(unpack->window.marker, DATA_MARKER_FILES, &packs->server->disk.store_ios, unpack->done,
                            unpack->owner);
    }
}

static void on_copied(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_unpack *unpack = io->owner;

    if (unpack->status == DFS_OK)
        unpack->status = done->status;
    if (--unpack->pending == 0)
        copy_next(unpack);
}

/* The file is flagged as unsynced, so the next start verifies it. */
static void write_file(struct data_unpack *unpack, const struct data_block *block, const uint8_t *image)
{
    struct dfs_buf *buf = dfs_buf_new_forced(&unpack->index->server->store_pool, block->file_bytes);
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_block_name(&block->id, name);
    memcpy(buf->bytes, image, block->file_bytes);
    unpack->pending = 3;
    submit(unpack, on_copied, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = name, .never_sync = true});
    submit(unpack, on_copied,
           (struct dfs_disk_op){.verb = DFS_DISK_WRITE, .name = name, .buf = buf, .length = block->file_bytes});
    submit(unpack, on_copied, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name});
    dfs_buf_unref(buf);
}

static void copy_block(struct data_unpack *unpack, struct data_block *block)
{
    const struct data_entry entry = {.block = block->id, .length_bytes = block->length_bytes};

    if (unpack->window.id != block->place.pack)
        data_window_open(&unpack->window, data_pack_get(unpack->index->packs, block->place.pack),
                         DFS_FRAME_BULK_BYTES_MAX);
    const uint8_t *record =
        data_window_get(&unpack->window, block->place.offset, data_record_bytes(entry.length_bytes));

    if (record == NULL || (!data_record_verifies(&entry, record) && data_window_retry(&unpack->window)))
        return;
    write_file(unpack, block, record + DATA_ENTRY_BYTES);
    unpack->block = data_block_next(unpack->index, block);
    data_block_unlist(unpack->index, block);
}

static void copy_next(struct data_unpack *unpack)
{
    while (unpack->block != NULL && unpack->block->place.pack == 0)
        unpack->block = data_block_next(unpack->index, unpack->block);
    if (unpack->status != DFS_OK)
        unpack->done(unpack->owner, unpack->status);
    else if (unpack->block != NULL)
        copy_block(unpack, unpack->block);
    else
        submit(unpack, remove_next, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR, .with_contents = true});
}

static void on_window(struct data_window *window, enum dfs_status status)
{
    struct data_unpack *unpack = dfs_container_of(window, struct data_unpack, window);

    unpack->status = status;
    copy_next(unpack);
}

void data_unpack_init(struct data_unpack *unpack, struct data_index *index, struct data_marker *marker)
{
    *unpack = (struct data_unpack){.index = index};
    data_window_init(&unpack->window, marker, on_window);
}

void data_unpack_begin(struct data_unpack *unpack, void (*done)(void *owner, enum dfs_status status), void *owner)
{
    unpack->done = done;
    unpack->owner = owner;
    unpack->block = data_block_next(unpack->index, NULL);
    for (uint32_t i = 0; i < DATA_LOGS; i++)
        unpack->index->packs->logs[i].state = DATA_PACK_CLOSED;
    submit(unpack, NULL, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = DATA_RESERVE_NAME});
    copy_next(unpack);
}
