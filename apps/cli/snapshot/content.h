/* content.h - the bytes of files: where they are, which ones differ between two versions, and reading them. */
#ifndef DFS_APPS_CLI_CONTENT_H
#define DFS_APPS_CLI_CONTENT_H

#include "apps/cli/snapshot/tree.h"

/* A file is moved in parts of this size, which are whole blocks. */
#define CONTENT_PART_BYTES (6 * (uint64_t)DFS_BLOCK_BYTES_MAX)

/* Ascending ranges that do not touch. The caller frees `at`, also after a failure. */
struct spans {
    struct dfs_w_span *at;
    size_t count;
};

/* `from` must not precede the last range. */
void spans_add(struct spans *spans, uint64_t from, uint64_t to);
uint64_t spans_bytes(const struct spans *spans);
struct spans spans_common(const struct spans *a, const struct spans *b);
struct spans spans_inverse(const struct spans *spans, uint64_t size_bytes);
/* Closes the smallest gaps. */
void spans_coarsen(struct spans *spans, size_t count_max);
/* The ranges from `offset` on, as far as both limits allow. */
struct spans spans_part(const struct spans *spans, uint64_t offset, uint64_t bytes_max, size_t count_max);

/* Everything but the holes. */
enum dfs_status content_data(const struct remote *remote, const struct tree_item *item, struct spans *ret_spans);

/* Where `item` may differ from `other`, holes included. `other` NULL: everywhere. */
enum dfs_status content_changed(const struct remote *remote, const struct tree_item *item,
                                const struct tree_item *other, struct spans *ret_spans);

/* Counts and limits what all threads read. */
struct meter {
    uint64_t bytes_per_s; /* 0: no limit */
    _Atomic uint64_t bytes;
    _Atomic dfs_time_ns busy_until;
};

/* Reads the ranges, one after the other, into a buffer. */
enum dfs_status content_read(const struct remote *remote, struct meter *meter, const char *path,
                             const struct tree_item *item, const struct spans *spans, uint8_t *ret_bytes);

/* Waits while the buffers of other threads take too much memory, so a thread must hold only one. */
uint8_t *content_buffer(size_t bytes);
void content_buffer_free(uint8_t *take_buffer, size_t bytes);

#endif
