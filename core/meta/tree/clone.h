/*
 * clone.h - what the trash keeps when a file loses one of several names: a version that shares its content.
 *
 * The stem of a clone's ID is derived from that of the original, so the original leads to its clones without an index
 * or a record, also after a failover. That keeps an open file readable through the name that it has lost (scope.h).
 */
#ifndef DFS_CORE_META_TREE_CLONE_H
#define DFS_CORE_META_TREE_CLONE_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

/* So many clones of one version can be found at a time. Further ones get random IDs. */
#define META_CLONES_FOUND_MAX 64

/* Appends a clone of the current version to the trash of its path, in a new group. It has the same attributes,
 * properties and version number. false: no ID could be drawn, and nothing was appended. */
[[nodiscard]] bool meta_clone_to_trash(struct dfs_meta *meta, const struct meta_version *version,
                                       struct dfs_id *ret_clone);

/* Likewise, but the clone is hidden at the path of an alias, and lasts only while a session needs it. */
void meta_clone_hide_at(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *alias);

/* Describes a version with this ID and the same content, and appends its runs. The caller appends the record. */
void meta_clone_record(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_id *id,
                       struct meta_r_file_2 *ret_record);

/* Iterates over the clones of a version, wherever they are now; begin with *cursor 0. Returns NULL past the end. */
const struct meta_version *meta_clone_next(const struct meta_namespace *ns, const struct meta_version *version,
                                           uint32_t *cursor);

#endif
