/*
 * note.h - properties of files: merged, checked, appended.
 */
#ifndef DFS_CORE_META_TREE_NOTE_H
#define DFS_CORE_META_TREE_NOTE_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"

/* Notes `wanted` beside what is there already; an empty value removes the name. TOO_LARGE: it would be too much; BAD_REQUEST: a name is empty. Nothing has
 * changed then. Part of the caller's group. */
enum dfs_status meta_note(struct dfs_meta *meta, const struct meta_version *version,
                          const struct dfs_w_property *wanted, uint32_t count);
/* Sets the origin of a version; zeros change nothing. Part of the caller's group. */
void meta_note_origin(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_w_origin *origin);
/* Would that be refused for a new version? */
enum dfs_status meta_note_check(const struct dfs_w_property *wanted, uint32_t count);

/* It is empty if the version lacks it, or is NULL. */
struct dfs_text meta_property_value(const struct dfs_meta *meta, const struct meta_version *version,
                                    struct dfs_text name);

#endif
