/*
 * leases.h - which sessions may cache the names of which directories. In memory only.
 *
 * A lease outlives its end for a minute, so that its holder can renew it and keep its cache if nothing has changed.
 */
#ifndef DFS_CORE_META_STATE_LEASES_H
#define DFS_CORE_META_STATE_LEASES_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/base/time.h"

#include <stdint.h>

/* Session 0 stands for the directory itself: it exists for a while after a recall or a move. */
struct meta_lease {
    struct dfs_avl_node at;
    struct dfs_list age;
    uint64_t folder;
    uint64_t session;
    uint64_t id;
    dfs_time_ns used_at;     /* mono: when it was last granted or updated */
    dfs_time_ns recalled_at; /* mono; 0: it was not. Of session 0: when a holder last stopped using the directory */
    /* Only of session 0: */
    dfs_time_ns contended_until; /* mono: no lease is granted before this */
    dfs_time_ns moved_at;        /* mono: when a mount last moved the directory to another parent; 0: none has */
    uint64_t moved_by;           /* that mount's session */
};

struct meta_leases {
    struct dfs_avl all;
    struct dfs_list by_age; /* least recently used first */
    uint64_t granted;       /* so many IDs */
};

void meta_leases_init(struct meta_leases *leases);
void meta_leases_close(struct meta_leases *leases);

/* These return NULL if there is none. */
struct meta_lease *meta_leases_find(const struct meta_leases *leases, uint64_t folder, uint64_t session);
struct meta_lease *meta_leases_after(const struct meta_leases *leases, uint64_t folder, uint64_t session);
struct meta_lease *meta_leases_oldest(struct meta_leases *leases);

/* Finds or adds the lease, and sets `used_at`. A new one has ID 0. */
struct meta_lease *meta_leases_use(struct meta_leases *leases, uint64_t folder, uint64_t session, dfs_time_ns now);
void meta_leases_remove(struct meta_leases *leases, struct meta_lease *lease);

#endif
