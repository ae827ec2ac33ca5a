#include "core/data/store/marker.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/cursor.h"
#include "core/data/store/earlier.h"

#include <string.h>

#define TEMP_NAME "marker.tmp-0" /* published whole, so a marker is either there or not */
#define MAGIC 0x4446534du        /* "DFSM" */
#define IDS_OFFSET (4 + 2)

static void encode(const struct data_marker *marker, uint16_t format, uint8_t ret_bytes[DATA_MARKER_BYTES])
{
    struct dfs_wr w = dfs_wr_make(ret_bytes, DATA_MARKER_BYTES);

    dfs_wr_be(&w, MAGIC, 4);
    dfs_wr_be(&w, format, 2);
    dfs_wr_bytes(&w, marker->server->config.cluster.bytes, DFS_ID_BYTES);
    dfs_wr_bytes(&w, marker->server->config.node.bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, dfs_crc32c(0, ret_bytes, dfs_wr_count(&w)), 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
}

bool data_marker_parse(const uint8_t *bytes, size_t count, struct dfs_id *ret_cluster, struct dfs_id *ret_node)
{
    struct dfs_rd r = dfs_rd_make(bytes, count);

    if (count != DATA_MARKER_BYTES || dfs_rd_be(&r, 4) != MAGIC)
        return false;
    r = dfs_rd_make(bytes + DATA_MARKER_BYTES - 4, 4);
    if (dfs_rd_be(&r, 4) != dfs_crc32c(0, bytes, DATA_MARKER_BYTES - 4))
        return false;
    memcpy(ret_cluster->bytes, bytes + IDS_OFFSET, DFS_ID_BYTES);
    memcpy(ret_node->bytes, bytes + IDS_OFFSET + DFS_ID_BYTES, DFS_ID_BYTES);
    return true;
}

bool data_marker_decode(const struct data_marker *marker, const uint8_t *bytes, size_t count, bool *ret_ours)
{
    uint8_t ours[DATA_MARKER_BYTES];
    struct dfs_id cluster;
    struct dfs_id node;

    if (!data_marker_parse(bytes, count, &cluster, &node))
        return false;
    const uint16_t format = dfs_load_be16(bytes + 4);

    encode(marker, data_earlier_is_marker_format(format) ? format : DATA_MARKER_FORMAT, ours);
    *ret_ours = memcmp(ours, bytes, DATA_MARKER_BYTES) == 0;
    return true;
}

bool data_marker_read(struct data_marker *marker, data_io_done *done, void *owner)
{
    struct data_server *server = marker->server;
    struct dfs_buf *buf = dfs_buf_new(&server->pool, DATA_MARKER_BYTES + 1);

    if (buf == NULL)
        return false;
    /* One byte more than a marker has: a longer file is none. */
    data_io_submit(server, &server->disk.store_ios, done, owner, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_READ,
                                        .name = DATA_MARKER_NAME,
                                        .buf = buf,
                                        .length = DATA_MARKER_BYTES + 1,
                                        .again = true});
    dfs_buf_unref(buf);
    return true;
}

/* Write -------------------------------------------------------------------------------------------------- */

/* STEP_REMOVE: a file that is there and is no marker is in the way. */
enum step { STEP_CREATE, STEP_WRITE, STEP_SYNC, STEP_REMOVE, STEP_PUBLISH, STEP_SYNC_DIR };

static void write_step(struct data_marker *marker, enum step step);

static void write_failed(struct data_marker *marker, enum dfs_status status)
{
    marker->writing = false;
    data_io_submit(marker->server, NULL, NULL, NULL, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = TEMP_NAME});
    marker->written(marker->owner, status);
}

static void on_step(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_marker *marker = io->owner;

    DFS_ASSERT(marker->writing);
    if (done->status != DFS_OK && !(io->tag == STEP_REMOVE && done->status == DFS_NOT_FOUND)) {
        write_failed(marker, done->status);
        return;
    }
    if (io->tag != STEP_SYNC_DIR) {
        write_step(marker, (enum step)(io->tag + 1));
        return;
    }
    marker->found = true;
    marker->writing = false;
    marker->written(marker->owner, DFS_OK);
}

static void write_step(struct data_marker *marker, enum step step)
{
    struct data_server *server = marker->server;
    struct dfs_disk_op op = {.name = TEMP_NAME};

    switch (step) {
    case STEP_CREATE:
        op.verb = DFS_DISK_CREATE;
        break;
    case STEP_WRITE:
        op.verb = DFS_DISK_WRITE;
        op.buf = dfs_buf_new(&server->pool, DATA_MARKER_BYTES);
        op.length = DATA_MARKER_BYTES;
        if (op.buf == NULL) {
            write_failed(marker, DFS_UNAVAILABLE);
            return;
        }
        encode(marker, DATA_MARKER_FORMAT, op.buf->bytes);
        break;
    case STEP_SYNC:
        op.verb = DFS_DISK_SYNC;
        break;
    case STEP_REMOVE:
        op = (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = DATA_MARKER_NAME};
        break;
    case STEP_PUBLISH:
        op.verb = DFS_DISK_PUBLISH;
        op.name2 = DATA_MARKER_NAME;
        break;
    case STEP_SYNC_DIR:
        op = (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR};
        break;
    }
    data_io_submit(server, &server->disk.store_ios, on_step, marker, step, op);
    dfs_buf_unref(op.buf);
}

void data_marker_write(struct data_marker *marker, void (*written)(void *owner, enum dfs_status status), void *owner)
{
    /* Only the start may do that: later, the directory may be the one below a mount point. */
    DFS_ASSERT(marker->loading && !marker->writing && !marker->foreign);
    marker->writing = true;
    marker->written = written;
    marker->owner = owner;
    write_step(marker, STEP_CREATE);
}

static void convert_next(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_marker *marker = io->owner;
    struct dfs_disk_op op = {.verb = DFS_DISK_SYNC, .name = DATA_MARKER_NAME};

    if (done->status != DFS_OK || done->verb == DFS_DISK_SYNC) {
        op.verb = DFS_DISK_FORGET;
        data_io_submit(marker->server, NULL, NULL, NULL, 0, op);
        marker->written(marker->owner, done->status);
        return;
    }
    if (done->verb == DFS_DISK_CREATE) {
        op.verb = DFS_DISK_WRITE;
        op.buf = dfs_buf_new_forced(&marker->server->store_pool, DATA_MARKER_BYTES);
        op.length = DATA_MARKER_BYTES;
        encode(marker, DATA_MARKER_FORMAT, op.buf->bytes);
    }
    data_io_submit(marker->server, marker->ios, convert_next, marker, 0, op);
    dfs_buf_unref(op.buf);
}

void data_marker_convert(struct data_marker *marker, struct dfs_list *ios,
                         void (*written)(void *owner, enum dfs_status status), void *owner)
{
    DFS_ASSERT(marker->found && !marker->writing && !marker->foreign);
    marker->ios = ios;
    marker->written = written;
    marker->owner = owner;
    data_io_submit(marker->server, ios, convert_next, marker, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = DATA_MARKER_NAME, .reopens = true});
}
