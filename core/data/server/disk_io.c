#include "core/data/server/server.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#define IOS_ROOM_FIRST 16

static struct data_io *io_new(struct data_disk *disk)
{
    struct data_io *io = disk->free;

    if (io != NULL) {
        DFS_ASSERT(!io->busy && io->buf == NULL);
        disk->free = io->next_free;
        return io;
    }
    if (disk->count == disk->room) {
        disk->room = disk->room == 0 ? IOS_ROOM_FIRST : 2 * disk->room;
        disk->ios = dfs_realloc_array(disk->ios, disk->room, sizeof(struct data_io *));
    }
    io = dfs_alloc_zero(sizeof *io);
    dfs_list_init(&io->link);
    io->slot = disk->count;
    disk->ios[disk->count++] = io;
    return io;
}

static enum data_io_kind kind_of(const struct dfs_disk_op *op)
{
    if (op->verb == DFS_DISK_LIST || op->with_contents)
        return DATA_IO_UNTIMED;
    if (op->verb == DFS_DISK_SYNC || op->verb == DFS_DISK_SYNC_DIR)
        return DATA_IO_SYNCS;
    return op->verb == DFS_DISK_CREATE || op->verb == DFS_DISK_WRITE ? DATA_IO_WRITES : DATA_IO_ANY;
}

static bool is_of_kind(const struct data_io *io, unsigned kind)
{
    return io->kind == kind || (kind == DATA_IO_ANY && io->kind != DATA_IO_UNTIMED);
}

void data_io_submit(struct data_server *server, struct dfs_list *owner_list, data_io_done *done, void *owner,
                    uint64_t tag, struct dfs_disk_op op)
{
    struct data_io *io;

    DFS_ASSERT(done == NULL || owner_list != NULL);
    if (server->ending)
        return;
    io = io_new(&server->disk);
    io->generation++;
    io->busy = true;
    io->done = done;
    io->owner = owner;
    io->tag = tag;
    io->submitted_at = server->now_fair;
    io->kind = kind_of(&op);
    for (unsigned kind = 0; kind < DATA_IO_UNTIMED; kind++) {
        if (is_of_kind(io, kind) && server->disk.progress[kind].pending++ == 0)
            server->disk.progress[kind].at = server->now_fair;
    }
    io->buf = op.buf == NULL ? NULL : dfs_buf_ref(op.buf);
    if (done != NULL)
        dfs_list_push(owner_list, &io->link);
    op.token = (uint64_t)io->generation << 32 | io->slot;
    server->env.disk->submit(server->env.ctx, &op);
}

void data_io_forget(struct dfs_list *owner_list)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(owner_list)) != NULL)
        dfs_container_of(link, struct data_io, link)->done = NULL;
}

bool data_io_expects(const struct data_server *server, const struct dfs_disk_done *done)
{
    const uint32_t slot = (uint32_t)done->token;

    return slot < server->disk.count && server->disk.ios[slot]->busy &&
           server->disk.ios[slot]->generation == (uint32_t)(done->token >> 32);
}

dfs_duration_ns data_io_duration(const struct data_server *server, const struct dfs_disk_done *done)
{
    DFS_ASSERT(data_io_expects(server, done));
    return server->now_fair - server->disk.ios[(uint32_t)done->token]->submitted_at;
}

dfs_duration_ns data_io_silence(const struct data_server *server, enum data_io_kind kind)
{
    const struct data_io_progress *progress = &server->disk.progress[kind];

    return progress->pending > 0 ? server->now_fair - progress->at : 0;
}

dfs_duration_ns data_io_hang(const struct data_server *server)
{
    return dfs_max(data_io_silence(server, DATA_IO_ANY),
                   dfs_max(data_io_silence(server, DATA_IO_WRITES), data_io_silence(server, DATA_IO_SYNCS)));
}

void data_io_answer(struct data_server *server, const struct dfs_disk_done *done)
{
    struct data_io *io;
    struct data_io old;

    DFS_ASSERT(data_io_expects(server, done));
    io = server->disk.ios[(uint32_t)done->token];
    old = *io;
    for (unsigned kind = 0; kind < DATA_IO_UNTIMED; kind++) {
        server->disk.progress[kind].pending -= is_of_kind(io, kind);
        if (kind == DATA_IO_ANY || kind == io->kind)
            server->disk.progress[kind].at = server->now_fair;
    }
    io->busy = false;
    io->done = NULL;
    io->buf = NULL;
    dfs_list_remove(&io->link);
    io->next_free = server->disk.free;
    server->disk.free = io;
    if (old.done != NULL)
        old.done(&old, done);
    dfs_buf_unref(old.buf);
}

void data_io_close(struct data_server *server)
{
    struct data_disk *disk = &server->disk;

    for (uint32_t i = 0; i < disk->count; i++) {
        dfs_buf_unref(disk->ios[i]->buf);
        dfs_free(disk->ios[i]);
    }
    dfs_free(disk->ios);
    disk->ios = NULL;
    disk->count = 0;
}
