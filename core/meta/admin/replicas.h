/* replicas.h - what the status and drains report about the verification of replicas. */
#ifndef DFS_CORE_META_ADMIN_REPLICAS_H
#define DFS_CORE_META_ADMIN_REPLICAS_H

#include "core/meta/admin/checks_inside.h"
#include "core/meta/state/blockmap.h"

/* REPLICAS_DIFFER, and DUPLICATE_SERVER for data servers. */
void meta_check_replicas(const struct meta_saying *saying);

/* Fills scrubbed, unscrubbed and scrub_oldest_ms. */
void meta_report_scrubs(const struct dfs_meta *meta, struct dfs_m_health_done *done);

/* Adds the block to uncompared, incomparable and disputed. `is_asked`: by the index of a server. */
void meta_count_comparisons(const struct dfs_meta *meta, meta_block_no block, const bool *is_asked,
                            struct dfs_m_without_page *page);

#endif
