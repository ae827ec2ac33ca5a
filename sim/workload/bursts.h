/*
 * bursts.h - a round of the exerciser in which one mount changes a tree as fast as tar, rsync and rm do.
 *
 * The mount may then crash or lose its session. What is left must obey the contract of write-behind (docs/mount.md);
 * without write-behind, nothing may be lost.
 */
#ifndef DFS_SIM_WORKLOAD_BURSTS_H
#define DFS_SIM_WORKLOAD_BURSTS_H

#include "sim/workload/exercise_internal.h"

#define BURST_CHANGES 256
#define BURST_FILE_BYTES 6000

/* A file, directory or symbolic link. It is known by the number of the change that created it; 0: the top directory. */
struct burst_item {
    bool exists;
    enum dfs_kind kind;
    uint64_t entry;
    uint32_t parent;
    char name[2];
    uint32_t mode;
    uint64_t modified_ns; /* 0: not known */
    uint32_t content;     /* for burst_content */
};

struct burst_change {
    enum burst_verb { BURST_CREATE, BURST_RENAME, BURST_SET, BURST_REMOVE } verb;
    uint32_t item;
    struct burst_item after;
};

struct burst {
    struct exercise_mount *mount;
    struct burst_item items[BURST_CHANGES];
    struct burst_change changes[BURST_CHANGES]; /* from 1 */
    uint32_t last;
    uint32_t stored; /* the changes up to this one must not be lost */
};

/* Returns the size. */
size_t burst_content(uint32_t content, uint8_t bytes[BURST_FILE_BYTES]);

/* Reads the whole tree through `reader`. Only changes after `stored` may be missing. Returns how many are. */
uint32_t burst_check(const struct burst *burst, struct exercise_mount *reader, uint32_t stored);

#endif
