/*
 * legacy_plan.h - shows a version to clients of earlier protocols in the form that they know, wherever that is exact.
 *
 * Protocol 5 knows files of whole blocks. Protocol 1 also requires that these were uploaded together.
 */
#ifndef DFS_CORE_META_CONTENT_LEGACY_PLAN_H
#define DFS_CORE_META_CONTENT_LEGACY_PLAN_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

/* Adjusts a plan that lists a page of meta_version_block. Returns why this client cannot read it, or NULL. For a sliced
 * version, the first page takes O(slices), and other pages are judged by their own slices. */
const char *meta_legacy_plan(const struct dfs_meta *meta, const struct meta_version *version,
                             struct dfs_m_get_plan *plan);

#endif
