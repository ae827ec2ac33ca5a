/*
 * folders.h - folders, each with a number that it keeps for its whole life. So a folder with a million files gets another name, or another folder around it,
 * by one assignment.
 *
 * A folder is *made* when a client asked for it. Otherwise it is implied by a file that was stored below it, and goes with the last one. A folder is shown
 * when it is made, or has something that is shown. One that has only removed versions is not shown, but keeps their paths.
 * A removed directory also stays, without being shown, while it is in the trash itself or has snapshots.
 */
#ifndef DFS_CORE_META_STATE_FOLDERS_H
#define DFS_CORE_META_STATE_FOLDERS_H

#include "core/base/time.h"
#include "core/meta/state/owners.h"
#include "core/meta/state/paths.h"

#define META_ROOT 1                              /* the folder of all others: its place in the pool, and its number */
#define META_FOLDERS_FIRST (UINT64_C(1) << 52)   /* numbers of folders; those of files are below */
#define META_FOLDERS_IMPLIED (UINT64_C(1) << 63) /* of folders in journals of format 2 and older: a hash of the path */

struct meta_folder_quota {
    struct dfs_avl_node node;
    uint64_t number; /* of its folder */
    struct meta_limits limits;
};

/* Beyond this many directories in the trash, the oldest expire early. */
#define META_TRASHED_FOLDERS_MAX 1000000

/* Of a directory in the trash. Names below it may show it again, as an implied one. */
struct meta_folder_trash {
    struct dfs_avl_node node;
    uint64_t number;             /* of its folder */
    uint64_t removed_ms;         /* wall; never 0 */
    uint64_t served_ms;          /* the service time at its removal */
    uint64_t parent_modified_ns; /* before its removal */
};

struct meta_folder {
    uint64_t number;                 /* what the journal calls it; 0: this slot of the pool is free */
    uint64_t entry;                  /* its inode number: `number`, until it is removed while its trash keeps it */
    uint64_t changed_ns;             /* wall, for programs */
    uint64_t created_ns;             /* wall, for S3 buckets */
    uint64_t moved_ns;               /* wall: its last rename; 0: none, or only by 0.4 or earlier */
    uint64_t birth;                  /* no snapshot before this tick has it in its present place */
    struct meta_usage usage;         /* of everything below it (tally.h) */
    struct meta_folder_quota *quota; /* NULL: none */
    struct meta_folder_trash *trash; /* NULL: it is not in the trash */
    struct meta_attributes attributes;
    char *xattrs;         /* the memory of attributes.xattrs */
    meta_folder_no no;    /* its own */
    meta_folder_no chain; /* the index of numbers */
    meta_folder_no entry_chain;
    meta_path_no path;  /* where it is; 0: the root, or not known yet (during a replay) */
    meta_path_no first; /* root of the order of what is shown in it */
    uint32_t names;     /* records that lie in it, shown or not */
    uint32_t keyed_s;   /* wall: when it last became an S3 key */
    uint16_t longest;   /* no path below it, seen from here, is longer. Folders count with the '/' behind them */
    bool made;
    bool is_keyless; /* it is made only for a quota, snapshots or a schedule, so S3 does not list it */
};

struct meta_folders {
    struct meta_pool pool;
    struct meta_index index;
    struct meta_index by_entry; /* only those whose entry is not their number */
    struct dfs_avl quotas;
    struct dfs_avl trash;   /* the oldest first */
    dfs_time_ns kept_until; /* mono: none of those is due earlier (persist/trash.h) */
    uint64_t xattrs_bytes;
    uint64_t newest; /* number that was given; the next one is higher */
};

void meta_folders_init(struct meta_folders *folders); /* with the root */
void meta_folders_close(struct meta_folders *folders);

static inline struct meta_folder *meta_folder_at(const struct meta_folders *folders, meta_folder_no no)
{
    return meta_pool_at(&folders->pool, no);
}

struct meta_folder *meta_folders_find(const struct meta_folders *folders, uint64_t number); /* or NULL */
struct meta_folder *meta_folders_add(struct meta_folders *folders, uint64_t number);        /* nowhere, and not made */
struct meta_folder *meta_folders_find_entry(const struct meta_folders *folders, uint64_t entry); /* or NULL */
void meta_folders_set_entry(struct meta_folders *folders, struct meta_folder *folder, uint64_t entry);
void meta_folders_set_attributes(struct meta_folders *folders, struct meta_folder *folder,
                                 const struct meta_attributes *attributes); /* copied */
void meta_folders_remove(struct meta_folders *folders, struct meta_folder *folder);

void meta_folders_set_limits(struct meta_folders *folders, struct meta_folder *folder, struct meta_limits limits);

/* `trash` is copied; NULL: the folder is not in the trash. */
void meta_folders_set_trash(struct meta_folders *folders, struct meta_folder *folder,
                            const struct meta_folder_trash *trash);
struct meta_folder *meta_folders_oldest_trashed(const struct meta_folders *folders); /* or NULL */

/* The first folder with a quota whose number is at least this; or NULL. */
struct meta_folder *meta_folders_limited_from(const struct meta_folders *folders, uint64_t number);

static inline struct meta_limits meta_folder_limits(const struct meta_folder *folder)
{
    return folder->quota != NULL ? folder->quota->limits : META_NO_LIMITS;
}

static inline bool meta_folder_is_shown(const struct meta_folder *folder)
{
    return folder->made || folder->first != 0;
}

static inline bool meta_folder_is_key(const struct meta_folder *folder)
{
    return folder->made && !folder->is_keyless;
}

/* Whether clients see it only because of its contents. An empty one never counts, or copies would lose it. */
static inline bool meta_folder_is_implied(const struct meta_folder *folder)
{
    return !folder->made || (folder->is_keyless && folder->first != 0);
}

/* Every folder once, as meta_paths_each: begin with 0; NULL past the end. */
struct meta_folder *meta_folders_each(const struct meta_folders *folders, meta_folder_no *no);

uint64_t meta_folders_bytes(const struct meta_folders *folders); /* allocated */

#endif
