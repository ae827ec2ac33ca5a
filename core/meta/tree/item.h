/*
 * item.h - what is at a path, as programs see it.
 */
#ifndef DFS_CORE_META_TREE_ITEM_H
#define DFS_CORE_META_TREE_ITEM_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"

/* One of the two, or neither. */
struct meta_found {
    struct meta_folder *folder;
    struct meta_version *version;
    const struct meta_path *name; /* under which the version was found; NULL: unknown */
};

/* What listings show at a path. ANY: the folder, if there is one; FILE means all other kinds. "" is the root. */
struct meta_found meta_find(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind);

static inline bool meta_found_is_any(const struct meta_found *found)
{
    return found->folder != NULL || found->version != NULL;
}

/* The same for one session (0: none), which does not see the reservations of others. `at`: as admission leaves it. */
struct meta_found meta_find_for(const struct dfs_meta *meta, uint64_t session, uint64_t at, struct dfs_text path,
                                enum dfs_kind kind);

/* Something must have been found. */
enum dfs_kind meta_found_kind(const struct meta_found *found);

/* What keeps a new entry of this kind from getting the path, despite `replaces` (DFS_REPLACES_...). */
struct meta_found meta_find_obstacle(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                     uint8_t replaces);

/* A version of a path, current or in its trash; number 0: the one that was removed last. NULL: there is none. */
struct meta_version *meta_version_removed(const struct dfs_meta *meta, struct dfs_text path, uint64_t number);

bool meta_version_is_visible(const struct dfs_meta *meta, const struct meta_version *version, uint64_t session);

struct dfs_w_state meta_state_of(const struct dfs_meta *meta, const struct meta_version *version);

struct dfs_w_state meta_state_of_found(const struct dfs_meta *meta, const struct meta_found *found);

/* As this client understands it. Texts point into the namespace. `name`: as in meta_found. The item never shows
 * another name, which may be outside the client's scope. */
void meta_item_of_version(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version,
                          const struct meta_path *name, struct dfs_w_item *ret_item);
void meta_item_of(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_found *found,
                  struct dfs_w_item *ret_item);
/* The attributes for a reply to this peer. */
struct dfs_w_attributes meta_attributes_shown(const struct dfs_meta *meta, const struct meta_peer *peer,
                                              struct meta_attributes attributes);

struct meta_attributes meta_found_attributes(const struct dfs_meta *meta, const struct meta_found *found);

/* `sets` of `wanted`, and the rest as it was. */
struct meta_attributes meta_attributes_merge(struct meta_attributes before, const struct dfs_w_attributes *wanted,
                                             uint32_t sets);

/* For requests with `in_folder`: why nothing can be put at this path, or OK. *ret_folder: the one in which it will lie. */
enum dfs_status meta_folder_around(const struct dfs_meta *meta, struct dfs_text path, struct meta_folder **ret_folder);

#endif
