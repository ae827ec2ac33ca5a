/*
 * batch.h - the atomic unit of the journal: a header with number and checksum, and records.
 */
#ifndef DFS_CORE_META_JOURNAL_BATCH_H
#define DFS_CORE_META_JOURNAL_BATCH_H

#include "core/base/limits.h"

#include <stddef.h>
#include <stdint.h>

#define META_BATCH_HEADER_BYTES 64

/* Batches begin at multiples of this, the smallest unit that a disk tears at. */
#define META_SECTOR_BYTES 512

/* A batch with its header; half of the largest buffer, so that a read which begins at a batch always holds
 * it whole. */
#define META_BATCH_BYTES_MAX (DFS_FRAME_BULK_BYTES_MAX / 2)

#define META_MAGIC_JOURNAL UINT64_C(0x4446534a524e4c31)    /* "DFSJRNL1" */
#define META_MAGIC_CHECKPOINT UINT64_C(0x444653434b505431) /* "DFSCKPT1" */

struct meta_batch {
    uint64_t magic;
    uint64_t number;
    uint64_t epoch;
    /* The newest batch known to be on stable storage when this was sealed. In the last piece of a checkpoint: the
     * batch up to which it must be replayed to be consistent; 0: not known. */
    uint64_t synced;
    uint64_t
        /* the first batch that this start has written of its own; those before it are carried from older ones */
        own;
    uint64_t segment; /* its segment, or checkpoint */
    uint32_t bytes;   /* of the records */
    uint32_t records;
};

/* Header over `bytes` (header room and records already in place); `room` is the padded length: what is
 * behind the records is zeroed. */
size_t meta_batch_seal(const struct meta_batch *batch, uint8_t *bytes, size_t room);
static inline size_t meta_batch_room(size_t record_bytes)
{
    return (META_BATCH_HEADER_BYTES + record_bytes + META_SECTOR_BYTES - 1) / META_SECTOR_BYTES * META_SECTOR_BYTES;
}

/* Notes number, records and the like in the header room of a batch that waits, and reads them again. Such a batch is not sealed. */
void meta_batch_note(const struct meta_batch *batch, uint8_t *bytes);
void meta_batch_noted(const uint8_t *bytes, struct meta_batch *ret_batch);

enum meta_batch_verdict {
    META_BATCH_GOOD,
    META_BATCH_SHORT, /* may be whole when more bytes are read */
    META_BATCH_BAD    /* nothing, or torn, or rotten */
};
enum meta_batch_verdict meta_batch_parse(const uint8_t *bytes, size_t count, uint64_t magic,
                                         struct meta_batch *ret_batch);

#endif
