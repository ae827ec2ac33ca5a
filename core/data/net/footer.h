/*
 * footer.h - the first look into a block file: its footer, and with a small block the whole file in one read.
 */
#ifndef DFS_CORE_DATA_NET_FOOTER_H
#define DFS_CORE_DATA_NET_FOOTER_H

#include "core/data/net/sending.h"
#include "core/data/store/block_file.h"

/* Failed reads of one piece. Only the second one for the same reason counts: a disk may answer one read wrongly, or fail it, and do the next one well. */
struct data_vain {
    uint8_t wrong;  /* the checksum was */
    uint8_t failed; /* nothing was read */
};

static inline bool data_vain_is_enough(struct data_vain *vain, enum dfs_status status)
{
    return ++*(status == DFS_BLOCK_CORRUPT ? &vain->wrong : &vain->failed) == 2;
}

struct data_footer {
    struct data_sending *sending; /* NULL: closed */
    struct data_share *share;
    struct data_buf_wait wait;
    struct dfs_list ios;
    struct dfs_block_id block;
    uint32_t length_bytes;
    bool whole;       /* wanted: data too if small */
    bool is_uncached; /* set by the owner before it begins: reads bypass the page cache */
    struct data_vain vain;
    uint32_t crc;
    uint32_t *crcs;
    struct dfs_buf *buf;
    void (*done)(struct data_footer *footer, enum dfs_status status);
};

/*
 * Reads the footer of a published block into memory that counts for `share`. done() is called once, in a later step, and may close the footer.
 *
 * OK                                          crc and crcs are those of the block. With `whole`, `buf` has all its data if that fits into one frame. A
 *                                             callee that takes it sets footer->buf to NULL, and gives it back by data_sending_drop.
 * BLOCK_MISSING                               there is no such file.
 * BLOCK_CORRUPT, UNAVAILABLE, IO              the second read has failed as the first one did.
 */
void data_footer_begin(struct data_footer *footer, struct data_sending *sending, struct data_share *share,
                       const struct dfs_block_id *block, uint32_t length_bytes, bool whole,
                       void (*done)(struct data_footer *footer, enum dfs_status status));
void data_footer_close(struct data_footer *footer); /* harmless on a zeroed one */

#endif
