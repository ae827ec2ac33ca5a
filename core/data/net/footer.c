#include "core/data/net/footer.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

static void footer_read(struct data_footer *footer);

static bool takes_whole(const struct data_footer *footer)
{
    return footer->whole && footer->length_bytes <= footer->sending->server->frame_bytes;
}

static void footer_done(struct data_footer *footer, enum dfs_status status)
{
    footer->done(footer, status);
}

/* The footer out of what was read; the buffer is kept if it holds the data. */
static bool parse(struct data_footer *footer, struct dfs_buf *buf, uint64_t count)
{
    const uint32_t footer_bytes = data_footer_bytes(footer->length_bytes);
    const uint32_t data_bytes = takes_whole(footer) ? footer->length_bytes : 0;

    if (count != (uint64_t)data_bytes + footer_bytes)
        return false;
    return data_footer_decode(buf->bytes + data_bytes, footer_bytes, &footer->block, footer->length_bytes, &footer->crc,
                              footer->crcs);
}

static void on_read(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_footer *footer = io->owner;
    enum dfs_status status = done->status;

    DFS_ASSERT(footer->buf == NULL); /* it ends once */
    if (status == DFS_OK && !parse(footer, io->buf, done->count))
        status = DFS_BLOCK_CORRUPT;
    if (status == DFS_OK && takes_whole(footer)) {
        footer->buf = io->buf; /* with the share of sending->bytes, and a reference of our own */
        footer_done(footer, DFS_OK);
        return;
    }
    data_sending_drop(footer->sending, footer->share, io->buf);
    if (status == DFS_OK) {
        footer_done(footer, DFS_OK);
    } else if (status == DFS_NOT_FOUND) {
        footer_done(footer, DFS_BLOCK_MISSING);
    } else if (data_vain_is_enough(&footer->vain, status)) {
        footer_done(footer, status);
    } else {
        footer_read(footer);
    }
}

static void footer_read(struct data_footer *footer)
{
    const uint32_t footer_bytes = data_footer_bytes(footer->length_bytes);
    const uint32_t data_bytes = takes_whole(footer) ? footer->length_bytes : 0;
    /* The footer goes into the slack behind a whole block. */
    struct dfs_buf *buf =
        data_sending_take(footer->sending, footer->share, data_bytes > 0 ? data_bytes : footer_bytes, &footer->wait);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (buf == NULL)
        return;
    dfs_block_name(&footer->block, name);
    data_block_read(footer->sending->index, &footer->ios, on_read, footer, 0,
                    (struct dfs_disk_op){.verb = DFS_DISK_READ,
                                         .name = name,
                                         .buf = buf,
                                         .offset = footer->length_bytes - data_bytes,
                                         .length = (uint64_t)data_bytes + footer_bytes,
                                         .again = footer->is_uncached || footer->vain.wrong > 0});
}

static void run(struct data_buf_wait *wait)
{
    footer_read(dfs_container_of(wait, struct data_footer, wait));
}

void data_footer_begin(struct data_footer *footer, struct data_sending *sending, struct data_share *share,
                       const struct dfs_block_id *block, uint32_t length_bytes, bool whole,
                       void (*done)(struct data_footer *, enum dfs_status))
{
    DFS_ASSERT(length_bytes > 0 && length_bytes <= DFS_BLOCK_BYTES_MAX);
    *footer = (struct data_footer){.sending = sending,
                                   .share = share,
                                   .block = *block,
                                   .length_bytes = length_bytes,
                                   .whole = whole,
                                   .is_uncached = footer->is_uncached,
                                   .done = done};
    data_buf_wait_init(&footer->wait, run);
    dfs_list_init(&footer->ios);
    footer->crcs = dfs_alloc(data_chunks_of(length_bytes) * sizeof footer->crcs[0]);
    footer_read(footer);
}

void data_footer_close(struct data_footer *footer)
{
    if (footer->sending == NULL)
        return;
    dfs_list_remove(&footer->wait.link);
    /* The buffer of a read under way counts for the share: it is given back here, since its answer will call no function. */
    dfs_list_each(at, &footer->ios)
        data_sending_drop(footer->sending, footer->share, dfs_container_of(at, struct data_io, link)->buf);
    data_io_forget(&footer->ios);
    if (footer->buf != NULL)
        data_sending_drop(footer->sending, footer->share, footer->buf);
    dfs_free(footer->crcs);
    footer->sending = NULL;
}
