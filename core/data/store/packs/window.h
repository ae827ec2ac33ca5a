/*
 * window.h - reads a log or pack in large pieces, and tells damage from a disk that fails for a while.
 *
 * Records that seem damaged are given up, so a wrong verdict would lose replicas. Bytes count as damaged only after
 * several reads in a row have failed, between which the marker was read correctly.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_WINDOW_H
#define DFS_CORE_DATA_STORE_PACKS_WINDOW_H

#include "core/data/store/marker.h"
#include "core/data/store/packs/table.h"

struct data_window {
    struct data_marker *marker;
    /* A read has ended. After OK, repeat data_window_get. Otherwise the file or the disk cannot be read now. */
    void (*resume)(struct data_window *window, enum dfs_status status);
    uint32_t ahead_bytes; /* set by the owner: how much to read at once; at most DFS_FRAME_BULK_BYTES_MAX */
    bool drops_cache;     /* set by the owner: a read at offset 0 first drops the file from the cache */
    bool is_unreadable;   /* the bytes of the last data_window_get are zeros that stand for bad sectors */

    uint32_t id;
    uint32_t file_bytes;
    struct dfs_list ios;
    struct dfs_buf *buf;
    uint32_t buf_offset; /* in the file */
    uint32_t offset;     /* of the last data_window_get */
    uint32_t count;
    uint32_t ahead_from; /* a large read before this has failed */
    uint32_t failures;   /* at `offset`, since the marker was last unreadable */
    uint32_t attempts;   /* at `offset` */
};

void data_window_init(struct data_window *window, struct data_marker *marker,
                      void (*resume)(struct data_window *window, enum dfs_status status));
/* Begins to read this file, and forgets the previous one. */
void data_window_open(struct data_window *window, const struct data_pack *pack, uint32_t ahead_bytes);
/* Frees its buffer. resume() is not called any more. */
void data_window_close(struct data_window *window);

/* Valid until the next call. Beyond the end of the file are zeros. NULL: resume() follows in a later step. */
const uint8_t *data_window_get(struct data_window *window, uint32_t offset, uint32_t count);
/* Those bytes were wrong. true: resume() follows. false: they are damaged. */
bool data_window_retry(struct data_window *window);

#endif
