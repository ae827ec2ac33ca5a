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

#include <stddef.h>
#include <stdint.h>

/* A name that was recalled singly. Once the holder has confirmed that, others may change it for a while. */
struct meta_exclusion {
    struct meta_exclusion *older;
    uint64_t serial;
    dfs_time_ns sent_at; /* mono */
    bool is_confirmed;
    size_t name_bytes;
    char name[];
};

/* Session 0 stands for the directory itself: it exists for a while after a recall or a move. */
struct meta_lease {
    struct dfs_avl_node at;
    struct dfs_list age;
    uint64_t folder;
    uint64_t session;
    uint64_t id;
    dfs_time_ns used_at;     /* mono: when it was last granted or updated */
    dfs_time_ns recalled_at; /* mono; 0: it was not. Of session 0: when a holder last stopped using the directory */
    struct meta_exclusion *exclusions; /* the newest */
    uint64_t listed;                   /* names in the holder's listings, less the price of its exclusions */
    bool is_large;                     /* the holder has listed enough names for an exclusion */
    /* Only of session 0: */
    dfs_time_ns contended_until; /* mono: only large leases are granted before this */
    dfs_time_ns closed_until;    /* mono: none is */
    dfs_time_ns moved_at;        /* mono: when a mount last moved the directory to another parent; 0: none has */
    uint64_t moved_by;           /* that mount's session */
};

struct meta_leases {
    struct dfs_avl all;
    struct dfs_list by_age; /* least recently used first */
    uint64_t granted;       /* so many IDs */
    uint64_t excluded;      /* so many serials */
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

/* Adds an exclusion that is not confirmed yet. */
struct meta_exclusion *meta_exclusions_add(struct meta_leases *leases, struct meta_lease *lease, const char *name,
                                           size_t name_bytes, dfs_time_ns now);
/* NULL: there is none. */
struct meta_exclusion *meta_exclusions_find(const struct meta_lease *lease, const char *name, size_t name_bytes);
/* Removes those that were sent up to this time, and returns how many are left. */
uint32_t meta_exclusions_prune(struct meta_lease *lease, dfs_time_ns sent_by);

#endif
