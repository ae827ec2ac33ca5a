/*
 * versions.h - the record that describes an existing version.
 */
#ifndef DFS_CORE_META_PERSIST_VERSIONS_H
#define DFS_CORE_META_PERSIST_VERSIONS_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

enum dfs_kind meta_version_kind(const struct meta_version *version);

/* Empty if it has no account. */
struct dfs_text meta_version_account_name(const struct dfs_meta *meta, const struct meta_version *version);

/* Zeros: it has none. */
struct dfs_w_origin meta_version_origin(const struct dfs_meta *meta, const struct meta_version *version);

/* All of it but `runs`. The version must have a path; texts point into the state. */
void meta_version_record(const struct dfs_meta *meta, const struct meta_version *version,
                         struct meta_r_file_2 *ret_record);

#endif
