/*
 * order.h - walks the cached names in the orders in which programs read trees.
 */
#ifndef DFS_CORE_FILES_CACHE_ORDER_H
#define DFS_CORE_FILES_CACHE_ORDER_H

#include "core/files/state/nodes.h"

enum files_order {
    FILES_BY_NAME,     /* as listed, entering each directory at its place: grep, tar, find */
    FILES_FILES_FIRST, /* as listed, but subdirectories last: rsync, os.walk */
    FILES_BY_INODE,    /* cp, and GNU tools in large directories */
    FILES_ORDER_COUNT
};

#define FILES_SORTED_FOLDERS 16

/* The inode numbers in the directories that were last walked by inode. Begin with zeros. */
struct files_sorted {
    struct files_sorted_folder {
        uint64_t number;
        uint64_t used;
        dfs_time_ns complete_at; /* of the directory's lease, when it was sorted */
        uint64_t *entries;
        uint32_t count;
    } folders[FILES_SORTED_FOLDERS];
    uint64_t uses;
    dfs_time_ns now;     /* set by the owner */
    dfs_time_ns paid_at; /* when the sorts so far will have been paid for */
};
void dfs_files_sorted_clear(struct files_sorted *sorted);

struct files_cursor {
    const struct files_nodes *nodes;
    struct files_sorted *sorted;
    enum files_order order;
    bool is_recursive; /* it enters subdirectories, and leaves for parents that a program has listed */
    uint32_t looks;    /* how many more names it may examine */
    struct files_node *node;
};

/* Moves to the next name and returns its node. NULL: there is none, or the looks are used up. */
struct files_node *dfs_files_cursor_next(struct files_cursor *cursor);

#endif
