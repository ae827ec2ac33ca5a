/* sparse.h - the ranges of a local file that hold data. A sparse upload sends only those, one after the other. */
#ifndef DFS_NET_REAL_SPARSE_H
#define DFS_NET_REAL_SPARSE_H

#include <stddef.h>
#include <stdint.h>

struct dfs_sparse_range {
    uint64_t from;
    uint64_t to;
    uint64_t position; /* the sum of the lengths of all earlier ranges */
};

struct dfs_sparse {
    struct dfs_sparse_range *ranges;
    size_t count;
    uint64_t data_bytes;
};

/* Scans `bytes` bytes from `start`, to which the ranges are relative. The smallest holes count as data if there would
 * be more than `most` ranges. NULL: the holes are unknown, or too small to be worth a list of extents.
 * The descriptor keeps its position. */
struct dfs_sparse *dfs_sparse_scan(int fd, uint64_t start, uint64_t bytes, size_t most);
void dfs_sparse_free(struct dfs_sparse *sparse);

/* The range that contains this position, which is below data_bytes. */
const struct dfs_sparse_range *dfs_sparse_find(const struct dfs_sparse *sparse, uint64_t position);

#endif
