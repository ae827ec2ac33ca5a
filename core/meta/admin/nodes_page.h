/*
 * nodes_page.h - a data server as administrators see it.
 */
#ifndef DFS_CORE_META_ADMIN_NODES_PAGE_H
#define DFS_CORE_META_ADMIN_NODES_PAGE_H

#include "core/meta/server/server.h"

struct dfs_w_server meta_node_describe(const struct dfs_meta *meta, const struct meta_node *node);

/* The part of its used space that it has reported as overhead, in bytes. */
uint64_t meta_node_overhead(const struct dfs_meta *meta, const struct meta_node *node);
/* The server runs, but its disk is missing, rejects writes, hangs or fails many reads. */
bool meta_node_has_failed_disk(const struct meta_node *node);

#endif
