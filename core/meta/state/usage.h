/*
 * usage.h - what directories and accounts use, and their limits. Usage is derived from the state and never journaled.
 */
#ifndef DFS_CORE_META_STATE_USAGE_H
#define DFS_CORE_META_STATE_USAGE_H

#include "core/base/avl.h"
#include "core/base/limits.h"

#include <stdint.h>

/* The sizes of a few sparse files can add up to more than 64 bits. */
__extension__ typedef __int128 meta_total __attribute__((aligned(8)));

/* For messages and metrics. */
static inline uint64_t meta_total_saturated(meta_total total)
{
    return total > INT64_MAX ? INT64_MAX : (uint64_t)total;
}

/* A sum, or a change of one. */
struct meta_usage {
    meta_total bytes;
    meta_total trash_bytes; /* the sizes of the versions that can be restored */
    int64_t files;
};

#define META_UNLIMITED UINT64_MAX

struct meta_limits {
    uint64_t files;
    uint64_t bytes;
    uint64_t trash_bytes; /* only of a directory */
};

#define META_NO_LIMITS ((struct meta_limits){META_UNLIMITED, META_UNLIMITED, META_UNLIMITED})

static inline bool meta_is_limited(struct meta_limits limits)
{
    return limits.files != META_UNLIMITED || limits.bytes != META_UNLIMITED || limits.trash_bytes != META_UNLIMITED;
}

static inline void meta_usage_add(struct meta_usage *sum, struct meta_usage more, int sign)
{
    sum->bytes += sign * more.bytes;
    sum->trash_bytes += sign * more.trash_bytes;
    sum->files += sign * more.files;
}

/* Each class of snapshots has its own limits. EXPIRED ones, which only holds keep, have none. */
enum meta_snapshot_class {
    META_CLASS_UNPROTECTED,
    META_CLASS_PROTECTED,
    META_CLASS_UNDO,
    META_CLASS_TEMPORARY,
    META_CLASS_EXPIRED,
    META_CLASS_COPY, /* an unprotected one of a mirror */
    META_CLASSES
};

/* An account that has uploaded something or has a quota. It stays until the namespace is closed. */
struct meta_account {
    struct dfs_avl_node node;
    uint64_t key;            /* from the name, so the same on all servers; never the number of a directory */
    struct meta_usage usage; /* bytes: of its blocks, before encryption and replication */
    struct meta_limits limits;
    int64_t trash_files;              /* its versions that can be restored */
    uint64_t links;                   /* the aliases that it has made */
    uint64_t links_max;               /* or META_UNLIMITED */
    uint64_t refused_at;              /* mono: when its quota last refused a change on this server; 0: never */
    uint32_t snapshots[META_CLASSES]; /* that it has created */
    uint32_t snapshot_holds;
    char name[DFS_USER_BYTES_MAX + 1];
};

static inline bool meta_account_is_limited(const struct meta_account *account)
{
    return meta_is_limited(account->limits) || account->links_max != META_UNLIMITED;
}

void meta_accounts_init(struct dfs_avl *accounts);
void meta_accounts_close(struct dfs_avl *accounts);

/* Names have at most DFS_USER_BYTES_MAX bytes. */
struct meta_account *meta_accounts_find(const struct dfs_avl *accounts, const char *name, size_t bytes); /* or NULL */
struct meta_account *meta_accounts_take(struct dfs_avl *accounts, const char *name, size_t bytes); /* adds a new one */

/* In the order of their keys; NULL past the end. */
struct meta_account *meta_accounts_from(const struct dfs_avl *accounts, uint64_t key);
struct meta_account *meta_account_next(const struct meta_account *account);

#endif
