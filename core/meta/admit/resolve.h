/*
 * resolve.h - turns the paths of a request that are relative to an entry (`at`) into whole ones, before its scope is
 * checked, and refuses changes whose session has ended.
 */
#ifndef DFS_CORE_META_ADMIT_RESOLVE_H
#define DFS_CORE_META_ADMIT_RESOLVE_H

#include "core/meta/server/conn.h"

union meta_resolved {
    struct dfs_m_look look;
    struct dfs_m_read_folder read_folder;
    struct dfs_m_make make;
    struct dfs_m_set_attributes set_attributes;
    struct dfs_m_rename rename;
    struct dfs_m_unlink unlink;
    struct dfs_m_create create;
    struct dfs_m_put_open put_open;
    struct dfs_m_link link;
    struct dfs_m_exchange exchange;
    struct dfs_m_xattrs xattrs;
    struct dfs_m_set_xattr set_xattr;
    struct dfs_m_make_special make_special;
};

/* Returns the body for the handler: `body` itself, or a copy in `room` with texts in the scratch arena. In the copy,
 * `at` stays set only if the request is about that file itself. NULL: the request was answered. */
const void *meta_resolve(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                         const void *body, union meta_resolved *room);

#endif
