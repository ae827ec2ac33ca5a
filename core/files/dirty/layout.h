/*
 * layout.h - the blocks of a stored version, so that the next one can consist of them too.
 */
#ifndef DFS_CORE_FILES_DIRTY_LAYOUT_H
#define DFS_CORE_FILES_DIRTY_LAYOUT_H

#include "core/files/state/adapter.h"

struct files_block {
    uint64_t end; /* of its bytes in the file */
    uint32_t crc32c;
};

struct files_layout {
    struct dfs_id file; /* whose blocks these are; zeros: of none */
    uint64_t version;
    struct files_block *blocks;
    uint32_t count;
    uint32_t room;
    uint32_t longest_bytes; /* of a block */

    /* While metadata is asked. */
    struct files_adapter *adapter;
    struct files_call call;
    char *path; /* NULL: it is asked for by `wanted` */
    struct dfs_id wanted;
    void (*done)(struct files_layout *layout, enum dfs_status status, const char *words);
};

/* Asks for the blocks of this version of a path or, if that is NULL, of `file`. NOT_FOUND: it is gone, or has more blocks than can be used again. */
void dfs_files_layout_ask(struct files_layout *layout, struct files_adapter *adapter, const char *path,
                          uint64_t version, const struct dfs_id *file,
                          void (*done)(struct files_layout *layout, enum dfs_status status, const char *words));
void dfs_files_layout_drop(struct files_layout *layout); /* also while metadata is asked: then `done` is not called */

static inline uint64_t dfs_files_block_begins(const struct files_layout *layout, uint32_t index)
{
    return index == 0 ? 0 : layout->blocks[index - 1].end;
}

#endif
