#include "core/data/store/packs/window.h"

#include "core/base/minmax.h"

#include <string.h>

/* If half of all reads fail at random, about one verdict in 20,000 is wrong. */
#define FAILURES_MAX 8
#define ATTEMPTS_MAX 64

static void on_read(const struct data_io *io, const struct dfs_disk_done *done);

void data_window_init(struct data_window *window, struct data_marker *marker,
                      void (*resume)(struct data_window *window, enum dfs_status status))
{
    *window = (struct data_window){.marker = marker, .resume = resume};
    dfs_list_init(&window->ios);
}

void data_window_close(struct data_window *window)
{
    data_io_forget(&window->ios);
    dfs_buf_unref(window->buf);
    data_window_init(window, window->marker, window->resume);
}

void data_window_open(struct data_window *window, const struct data_pack *pack, uint32_t ahead_bytes)
{
    data_window_close(window);
    window->id = pack->id;
    window->file_bytes = pack->bytes;
    window->ahead_bytes = ahead_bytes;
}

static void read_bytes(struct data_window *window, uint32_t count)
{
    struct data_server *server = window->marker->server;
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_buf_unref(window->buf);
    window->buf = dfs_buf_new_forced(&server->store_pool, count);
    window->buf->count = count;
    window->buf_offset = window->offset;
    data_io_submit(server, &window->ios, on_read, window, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_READ,
                                        .name = data_pack_name(window->id, name),
                                        .buf = window->buf,
                                        .offset = window->offset,
                                        .length = count,
                                        .again = window->attempts > 0 || (window->drops_cache && window->offset == 0)});
}

static void on_read(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_window *window = io->owner;
    const size_t count = done->status == DFS_OK ? (size_t)done->count : 0;

    window->is_unreadable = done->status == DFS_IO;
    if (window->is_unreadable && io->buf->count > window->count) {
        window->ahead_from = window->offset + (uint32_t)io->buf->count;
        read_bytes(window, window->count);
    } else if (!window->is_unreadable || !data_window_retry(window)) {
        memset(io->buf->bytes + count, 0, io->buf->count - count);
        window->resume(window, window->is_unreadable ? DFS_OK : done->status);
    }
}

const uint8_t *data_window_get(struct data_window *window, uint32_t offset, uint32_t count)
{
    const bool has_moved = offset != window->offset;

    DFS_ASSERT(dfs_list_empty(&window->ios) && count > 0);
    if (has_moved)
        window->failures = window->attempts = 0;
    window->offset = offset;
    window->count = count;
    if (window->buf != NULL && !(has_moved && window->is_unreadable) && offset >= window->buf_offset &&
        offset + count <= window->buf_offset + window->buf->count)
        return window->buf->bytes + (offset - window->buf_offset);
    if (offset >= window->ahead_from && offset < window->file_bytes)
        count = (uint32_t)dfs_max(count, dfs_min(window->ahead_bytes, window->file_bytes - offset));
    read_bytes(window, count);
    return NULL;
}

static void on_marker(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_window *window = io->owner;
    bool is_ours = false;

    if (done->status != DFS_OK || !data_marker_decode(window->marker, io->buf->bytes, done->count, &is_ours) ||
        !is_ours)
        window->failures = 0;
    if (++window->attempts < ATTEMPTS_MAX)
        read_bytes(window, window->count);
    else
        window->resume(window, DFS_UNAVAILABLE);
}

bool data_window_retry(struct data_window *window)
{
    struct data_server *server = window->marker->server;

    if (++window->failures >= FAILURES_MAX)
        return false;
    struct dfs_buf *buf = dfs_buf_new_forced(&server->store_pool, DATA_MARKER_BYTES);

    data_io_submit(
        server, &window->ios, on_marker, window, 0,
        (struct dfs_disk_op){
            .verb = DFS_DISK_READ, .name = DATA_MARKER_NAME, .buf = buf, .length = DATA_MARKER_BYTES, .again = true});
    dfs_buf_unref(buf);
    return true;
}
