/*
 * folders.h - folders as records, and the folders that a new path needs.
 */
#ifndef DFS_CORE_META_PERSIST_FOLDERS_H
#define DFS_CORE_META_PERSIST_FOLDERS_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/wire/xattrs.h"

/* The folder as it is now; its name points into the namespace. */
void meta_folder_record(const struct meta_namespace *ns, const struct meta_folder *folder,
                        struct meta_r_folder *ret_record);

/* Where records put something. */
struct meta_spot {
    uint64_t folder; /* its number */
    struct dfs_text name;
};

struct meta_spot meta_spot_of(const struct meta_namespace *ns, const struct meta_path *path);

/* Begins a group of records, and returns the spot that a valid path names. Missing folders are appended as implied ones.
 * The caller fills the spot in the same group: a replay that ended in between would drop the empty folders, while other
 * servers keep them. */
struct meta_spot meta_spot_make(struct dfs_meta *meta, struct dfs_text path);

/* The same, but missing directories get these attributes. Those that only their trash keeps get the owner and mode. */
struct meta_spot meta_spot_make_with(struct dfs_meta *meta, struct dfs_text path,
                                     const struct meta_attributes *attributes);

/* The deepest directory above the path that listings show. */
const struct meta_folder *meta_path_shown_above(const struct meta_namespace *ns, struct dfs_text path);

/* Of the directories above the path that only their trash keeps, the topmost whose ACLs differ from those that an implied
 * one would inherit, and the length of its path. NULL: there is none. */
const struct meta_folder *meta_path_unfit_folder(const struct meta_namespace *ns, struct dfs_text path,
                                                 size_t *ret_path_bytes);

/* dfs_acl_inherit for a new inode at this path, whose parent need not exist yet. */
bool meta_path_inherit(const struct meta_namespace *ns, struct dfs_text path, enum dfs_kind kind, uint32_t umasked,
                       uint32_t *mode, struct dfs_xattrs_text *ret_xattrs);

/* Appends: the folder stays when the last name in it goes, and is an S3 key. */
void meta_folder_keep(struct dfs_meta *meta, const struct meta_folder *folder);
/* The same as part of a record that the caller appends. */
void meta_folder_record_keep(const struct dfs_meta *meta, struct meta_r_folder *record);

/* Appends: it stays likewise, but is no key. */
void meta_folder_keep_keyless(struct dfs_meta *meta, const struct meta_folder *folder);

static inline struct dfs_w_trash_limit meta_trash_limit(struct meta_limits limits)
{
    const bool is_limited = limits.trash_bytes != META_UNLIMITED;

    return (struct dfs_w_trash_limit){is_limited, is_limited ? limits.trash_bytes : 0};
}

#endif
