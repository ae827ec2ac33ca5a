/*
 * check.h - reads a block whole, and says whether it verifies. Nothing is sent.
 */
#ifndef DFS_CORE_DATA_BLOCKS_CHECK_H
#define DFS_CORE_DATA_BLOCKS_CHECK_H

#include "core/data/net/stream.h"
#include "core/data/shards/decoder.h"
#include "core/data/store/packs/audit.h"

/* Part of the struct that wants to know. */
struct data_check {
    struct data_sending *sending; /* NULL: not under way */
    struct dfs_block_id block;
    uint32_t length_bytes;
    bool is_uncached; /* set by the owner: reads bypass the page cache */
    /* The owner may set this, and audit.age_max_ns. A packed block then fails with UNAVAILABLE unless a start would
     * find it. */
    struct data_audits *audits;
    struct data_audit audit;
    bool has_failed_audit;
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct data_footer footer;
    struct data_decoder *decoder; /* in place of the file */
    struct data_stream stream;
    void (*done)(struct data_check *check, enum dfs_status status);
};

/*
 * done() is called once, in a later step, and closes the check. OK: all bytes have the checksums of the footer, and footer.crc is that of the whole.
 * BLOCK_MISSING, BLOCK_CORRUPT, IO, UNAVAILABLE: see footer.h.
 */
void data_check_begin(struct data_check *check, struct data_sending *sending, const struct data_block *block,
                      void (*done)(struct data_check *check, enum dfs_status status));
/* The same for the block that the four shards of the set `numbers` yield. It is a proof (decoder.h), unless that is 0. */
void data_check_decode(struct data_check *check, struct data_decoders *decoders, const struct dfs_w_grant *grant,
                       uint32_t numbers, void (*done)(struct data_check *check, enum dfs_status status));
void data_check_close(struct data_check *check); /* harmless when none is under way */

static inline bool data_check_runs(const struct data_check *check)
{
    return check->sending != NULL;
}

#endif
