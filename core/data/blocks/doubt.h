/*
 * doubt.h - what follows when a copy has a wrong checksum, or cannot be read.
 *
 * A copy with a wrong checksum is bad and not used any more. One that cannot be read is in doubt: it is tried again after pauses until that succeeds, or the copy
 * is replaced or removed.
 *
 * That a read failed says nothing about the bytes: a cable, a controller or a mount may come back, and the copy with it. So the file stays, is still
 * offered to readers, and is read again for ever. A copy that failed several times in succession is reported to metadata, which has a replacement made and
 * removes the copy afterwards. Once it was read whole metadata hears that it is back. One file is read at a time. When one of them can be read again, the
 * others follow without a pause: mostly the whole disk was away.
 */
#ifndef DFS_CORE_DATA_BLOCKS_DOUBT_H
#define DFS_CORE_DATA_BLOCKS_DOUBT_H

#include "core/data/blocks/check.h"
#include "core/data/member/control.h"

struct data_doubts {
    struct data_server *server;
    struct data_store *store;
    struct data_sending *sending;
    const struct data_control *control;
    struct dfs_list waiting; /* struct doubt (doubt.c), by the time of the next try */
    struct data_timer timer;
    struct data_check check; /* of the first of them */
    bool disk_is_back;       /* the last one could be read: the next one is tried at once */
    uint32_t count;          /* of `waiting` */
    uint32_t failed;         /* replicas, since there was last a quiet period */
    dfs_time_ns failed_at;   /* the last of them */
    bool has_news;           /* of errors, so that other replicas may be damaged too; a scrub resets it */
};

void data_doubts_init(struct data_doubts *doubts, struct data_server *server, struct data_store *store,
                      struct data_sending *sending, const struct data_control *control);
void data_doubts_stop(struct data_doubts *doubts);
void data_doubts_close(struct data_doubts *doubts);

/*
 * A read of the block has failed twice. Returns what others are to hear.
 *
 * BLOCK_CORRUPT      the copy is bad, which is reported and traced once. It is not used any more.
 * BLOCK_MISSING, IO  the copy is in doubt. Returns IO. A missing file also starts a search (store/missing.h).
 * UNAVAILABLE        this process lacked memory or descriptors, which says nothing about the copy.
 *
 * BLOCK_MISSING is returned for a block that is not in the index, or is being removed.
 */
enum dfs_status data_block_failed(struct data_doubts *doubts, const struct dfs_block_id *id, enum dfs_status status);

/* Whether so many replicas are unreadable, or have failed recently, that the disk itself is suspect. */
bool data_doubts_are_many(const struct data_doubts *doubts);

/* The copy was read whole, and verifies: metadata hears so if it had been told otherwise. */
void data_block_proved(struct data_doubts *doubts, struct data_block *block, uint32_t crc);

#endif
