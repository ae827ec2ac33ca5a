/*
 * namespace.h - folders, names, the versions behind them, and the trash.
 *
 * A file and a folder may have the same path, as in an object store: "a" and "a/b" may both exist. A path has at most one current version; replaced and removed
 * ones stay in the trash until they expire.
 *
 * Pure: no env, no clock. Every change is an *assignment* of a whole state ("file F is current in folder D as N, version 7", "folder E lies in D as M"), never
 * a difference. So applying a record twice, or a newer state first and its history again, ends in the same state: that is what lets a checkpoint be written
 * while changes go on (journal.h). Meanwhile things may be where they never were together, even two folders in each other. So during a replay nothing is
 * listed, no whole path is asked for, and no folder goes; meta_namespace_replayed makes up for it.
 *
 * Owns folders, paths and versions. Before meta_namespace_drop the caller has emptied the version's blocks.
 */
#ifndef DFS_CORE_META_STATE_NAMESPACE_H
#define DFS_CORE_META_STATE_NAMESPACE_H

#include "core/base/heap.h"
#include "core/base/id.h"
#include "core/base/status.h"
#include "core/base/time.h"
#include "core/meta/state/folders.h"
#include "core/meta/state/index.h"
#include "core/meta/state/owners.h"
#include "core/meta/state/paths.h"
#include "core/meta/state/pool.h"
#include "core/meta/state/snapshots.h"

#include <stddef.h>
#include <stdint.h>

/* What the block map knows of a file: its blocks by index. Part of a version; blockmap.h fills it. */
struct meta_file {
    struct dfs_id id;
    union {
        uint32_t one;   /* blocks_count 1 */
        uint32_t *many; /* by block index; NULL when there are none */
        char *target;   /* META_FILE_LINK: size_bytes of text, no 0 at the end */
    } blocks;           /* numbers in the block map's pool: meta_file_at() */
    uint32_t blocks_count;
    uint8_t copies_wanted;
    uint8_t ack : 2;        /* enum dfs_ack */
    uint8_t durability : 2; /* enum dfs_durability */
    uint8_t counted : 4;    /* its index in meta_by_replicas; not journaled */
    uint8_t choice;         /* of replication (replication.h) */
    uint8_t flags;          /* META_FILE_... */
};

/* Blocks are equal to within a byte (the size was known); otherwise block_size_bytes each, the last may be shorter. */
#define META_FILE_EVEN 1u
#define META_FILE_EXPIRING 2u /* its EXPIRE record is not synced yet: it has lost its name, but keeps its blocks */
#define META_FILE_LINK 4u     /* a symbolic link; it has no blocks */
#define META_FILE_COMPOSED 8u /* it has a layout (layouts.h); its `blocks` are those that were uploaded for it */
/* It has expired, but layouts have some of its blocks. size_bytes counts those that are left, and the numbers of the others are 0. */
#define META_FILE_NAMELESS 16u
#define META_FILE_SEALED 32u /* the blocks that were uploaded for it are sealed (core/base/seal.h) */
#define META_FILE_SLICED 64u /* it has a tree of slices (trees.h); its `blocks` are those that were uploaded for it */
/* A further name of the current version that has the same entry. It has no content, and is never in the trash. */
#define META_FILE_ALIAS 128u

/* The number of a block in the block map; `index` is below blocks_count. */
static inline uint32_t meta_file_at(const struct meta_file *file, uint32_t index)
{
    return file->blocks_count == 1 ? file->blocks.one : file->blocks.many[index];
}

typedef uint32_t meta_version_no; /* 0: none */
typedef uint32_t meta_trash_no;   /* 0: none */

struct meta_version {
    struct meta_file file; /* first */
    uint64_t size_bytes;   /* of an alias: what its directories count for it */
    /* what clients see; given anew by commit, move and restore, so a path's versions only grow */
    uint64_t version;
    uint64_t serial : 54;     /* the version it was committed as; never changes */
    uint64_t named_ms : 10;   /* to add to named_s */
    uint64_t created_ms : 44; /* wall, for people */
    uint64_t changed_ms : 10; /* to add to changed_s */
    uint64_t stored_ms : 10;  /* to add to stored_s */
    uint32_t stored_s;        /* this and the next: see arrival.h */
    uint32_t named_s;
    /* What programs see beside the content. `entry` stays the same when a new version replaces an old one, and when the file gets another path. */
    uint64_t entry;
    uint64_t modified_ns; /* wall */
    uint32_t digest;
    uint32_t block_size_bytes : 24;
    uint32_t secret : 8;         /* SEALED: the number of the data secret that its keys come from */
    meta_version_no number;      /* its own; 0: this slot of the pool is free */
    meta_version_no chain;       /* of the index of file ids */
    meta_path_no path;           /* 0: nowhere yet */
    meta_trash_no trash;         /* 0: current */
    uint32_t owner;              /* mode and owner: meta_owner_at(); 0: not set yet */
    uint32_t changed_s;          /* wall: when its place or its attributes were changed; 0: not since it was made */
    meta_version_no entry_chain; /* of the index of entries */
    uint32_t generation : 24;    /* counts the replacements of the entry's content, and wraps around */
    uint32_t marks : 8;          /* META_VERSION_... */
};
#define META_GENERATION_MASK 0xffffffu
#define META_SERIAL_MASK ((UINT64_C(1) << 54) - 1) /* real ones are below META_FOLDERS_FIRST */
#define META_CREATED_MASK ((UINT64_C(1) << 44) - 1)

#define META_VERSION_RESERVED 1u /* CREATE made it; while it is current, only the holders of its reservation see it */
#define META_VERSION_HIDDEN 2u   /* in the trash only for sessions that pin it: not listed, and not restorable */
#define META_VERSION_SPILLED 4u  /* a writer's uncommitted data: hidden, and never the content of its entry */
#define META_VERSION_NEWEST 8u   /* the index of entries, or of aliases, leads to it */
#define META_VERSION_SEEN 16u    /* a client that cannot pin it has looked it up; not journaled */
#define META_VERSION_FIFO 32u
#define META_VERSION_SOCKET 64u
#define META_VERSION_CHARGED 128u /* it counts as a file or link of its account (tally.h); not journaled */

/* Not a symbolic link, FIFO or socket. */
static inline bool meta_version_is_regular(const struct meta_version *version)
{
    return (version->file.flags & META_FILE_LINK) == 0 &&
           (version->marks & (META_VERSION_FIFO | META_VERSION_SOCKET)) == 0;
}

static inline bool meta_version_is_sliced(const struct meta_version *version)
{
    return (version->file.flags & META_FILE_SLICED) != 0;
}

static inline bool meta_version_is_reserved(const struct meta_version *version)
{
    return (version->marks & META_VERSION_RESERVED) != 0 && version->trash == 0 && version->path != 0;
}

static inline bool meta_version_is_hidden(const struct meta_version *version)
{
    return (version->marks & META_VERSION_HIDDEN) != 0;
}

/* Whether paths lead to it for clients that hold no reservation. NULL: false. */
static inline bool meta_version_is_public(const struct meta_version *version)
{
    return version != NULL && (version->marks & (META_VERSION_RESERVED | META_VERSION_HIDDEN)) == 0;
}

/* The `entry` of a new file, from the version as which it is committed. 1 is the root's, and those of folders are higher. */
static inline uint64_t meta_entry_of(uint64_t serial)
{
    return serial + META_ROOT;
}

/* What only a removed version needs. */
/* Why a version has left the visible trash. */
enum meta_purge { META_PURGE_NONE, META_PURGE_DUE, META_PURGE_REQUESTED };

struct meta_trash {
    meta_version_no version;
    meta_trash_no newer; /* of the same path, in order of removal; during a replay in any */
    meta_trash_no older;
    struct dfs_heap_item by_due; /* in namespace.due */
    dfs_time_ns due;             /* mono: when it may expire */
    uint64_t removed_ms : 45;    /* wall, for people */
    uint64_t shown_s : 16;       /* namespace.clock_s when a client could last learn of it; not journaled */
    uint64_t is_deferred : 1;    /* it is due, but kept for a backup; not journaled */
    uint64_t purge : 2;          /* enum meta_purge; not journaled */
    uint64_t parent_modified_ns; /* of its directory before the removal; 0: unknown */
    struct dfs_id original;      /* of a removed hard link: the version that it is a clone of; otherwise zeros */
};

/* Versions by the replication of their weakest block. At 0: those without blocks, or lowered on purpose. */
#define META_COUNTED_UNREADABLE (DFS_REPLICAS_MAX + 1) /* those that need a lost data secret */
struct meta_by_replicas {
    uint64_t current[META_COUNTED_UNREADABLE + 1];
    uint64_t old[META_COUNTED_UNREADABLE + 1]; /* in the trash, or hidden */
};

struct meta_namespace {
    struct meta_paths paths;
    struct meta_folders folders;
    struct meta_owners owners;
    struct dfs_avl accounts;
    struct meta_rows rows;
    struct meta_snapshots snapshots;
    struct meta_pool versions;
    struct meta_pool trash;
    struct meta_index files;   /* file id -> version */
    struct meta_index entries; /* entry -> its newest version; empty during a replay */
    struct meta_index aliases; /* entry -> all its aliases; the same */
    struct dfs_heap due;       /* meta_trash.by_due */
    uint64_t sequence;         /* the newest version number given */
    meta_total trash_bytes;    /* the sum of the sizes of the versions in the trash */
    meta_total retained_bytes; /* the part of that, and the number of versions, which only snapshots keep */
    uint32_t retained;
    uint32_t deferred; /* versions in the trash */
    struct meta_by_replicas by_replicas;
    uint32_t nameless; /* versions */
    uint16_t clock_s;  /* mono, in seconds; it wraps */
    bool replaying;
};

/* A name in a folder. */
struct meta_place {
    meta_folder_no folder;
    const char *name;
    size_t name_bytes;
};

/* `seed` is a secret from clients, which choose paths. The namespace stays where it is. */
void meta_namespace_init(struct meta_namespace *ns, uint64_t seed);
void meta_namespace_close(struct meta_namespace *ns); /* frees versions with their (already emptied) files */

/* UTF-8, 1..DFS_PATH_BYTES_MAX bytes, no empty component, no "." or "..", no '/' at either end, no control
 * characters. */
bool meta_path_is_valid(const char *path, size_t path_bytes);

/* Exact questions are O(1). NULL when no such path has a current version. */
struct meta_version *meta_namespace_current(const struct meta_namespace *ns, const char *path, size_t path_bytes);
/* The path itself, if only trash is left as well. */
struct meta_path *meta_namespace_path(const struct meta_namespace *ns, const char *path, size_t path_bytes);
/* The folder of this path, shown or not; "" is the root. NULL: there is none. */
struct meta_folder *meta_namespace_folder(const struct meta_namespace *ns, const char *path, size_t path_bytes);
/* Follows a path as far as folders exist. The name in *ret_place is the last component when all of them do; otherwise it is the first that is missing, with
 * all that is behind it. */
void meta_namespace_follow(const struct meta_namespace *ns, const char *path, size_t path_bytes,
                           struct meta_place *ret_place);
/* Current or in the trash of that path. */
struct meta_version *meta_namespace_version(const struct meta_namespace *ns, const char *path, size_t path_bytes,
                                            uint64_t version);
struct meta_version *meta_namespace_file(const struct meta_namespace *ns, const struct dfs_id *file);
/* A version whose ID has the same first bytes, or NULL. O(1), because the index hashes only those. */
#define META_FILE_STEM_BYTES 12
struct meta_version *meta_namespace_file_by_stem(const struct meta_namespace *ns, const struct dfs_id *file);

/* The newest version of a file: the current one, or the last one in the trash. NULL: there is none. */
struct meta_version *meta_namespace_entry(const struct meta_namespace *ns, uint64_t entry);
/* The next alias of an entry; begin with NULL. The order differs between servers. NULL: there are no more. */
struct meta_version *meta_namespace_alias(const struct meta_namespace *ns, uint64_t entry,
                                          const struct meta_version *after);
/* The number of aliases that lead to this version. */
uint32_t meta_version_aliases(const struct meta_namespace *ns, const struct meta_version *version);

static inline struct meta_version *meta_version_at(const struct meta_namespace *ns, meta_version_no number)
{
    return meta_pool_at(&ns->versions, number);
}

static inline struct meta_trash *meta_trash_at(const struct meta_namespace *ns, meta_trash_no number)
{
    return meta_pool_at(&ns->trash, number);
}

/* The file that the name leads to, through an alias too. NULL: only trash. Not during a replay. */
static inline struct meta_version *meta_path_current(const struct meta_namespace *ns, const struct meta_path *path)
{
    struct meta_version *version = path->current == 0 ? NULL : meta_version_at(ns, path->current);

    return version != NULL && (version->file.flags & META_FILE_ALIAS) != 0 ? meta_namespace_entry(ns, version->entry)
                                                                           : version;
}

/* NULL: nowhere yet. */
static inline struct meta_path *meta_version_path(const struct meta_namespace *ns, const struct meta_version *version)
{
    return version->path == 0 ? NULL : meta_path_at(&ns->paths, version->path);
}

/* NULL: it is older than quotas, or is a clone. That of an alias has made the link. */
static inline struct meta_account *meta_version_account(const struct meta_namespace *ns,
                                                        const struct meta_version *version)
{
    return version->owner == 0 ? NULL : meta_owner_at(&ns->owners, version->owner)->account;
}

/* NULL: it is the root. */
static inline struct meta_folder *meta_folder_parent(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder->path == 0 ? NULL : meta_folder_at(&ns->folders, meta_path_at(&ns->paths, folder->path)->folder);
}

/* Whether names, removed versions or snapshots depend on the folder, so that no other one may simply replace it. */
static inline bool meta_folder_is_in_use(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder->names > 0 || meta_snapshots_of_folder(&ns->snapshots, folder->number, 0) != NULL;
}

/* When a version was removed; 0: it is current. */
static inline uint64_t meta_version_removed_ms(const struct meta_namespace *ns, const struct meta_version *version)
{
    return version->trash == 0 ? 0 : meta_trash_at(ns, version->trash)->removed_ms;
}

/* Whether it would have expired, but rows name it. Only snapshots lead to it then, not its entry or its path. */
static inline bool meta_version_is_retained(const struct meta_namespace *ns, const struct meta_version *version)
{
    return version->trash != 0 && meta_version_is_hidden(version) &&
           meta_trash_at(ns, version->trash)->due == DFS_NEVER;
}

/* For a directory that gets a place now. Without snapshots any birth will do, and 0 needs no new journal format. */
static inline uint64_t meta_birth(const struct meta_namespace *ns)
{
    return ns->snapshots.by_tick.count > 0 ? ns->sequence + 1 : 0;
}

/* Every version once, in no order that means anything: the first of a number >= *number (begin with 1), which is set behind
 * it; NULL past the end. What is added or dropped meanwhile is met or not. */
struct meta_version *meta_namespace_each(const struct meta_namespace *ns, meta_version_no *number);

/* What may expire first; NULL: the trash is empty. */
struct meta_trash *meta_namespace_due(const struct meta_namespace *ns);
/* The version's EXPIRE record was appended. Its name, and implied folders around it, go now, as they do on a standby
 * that applies the record. */
void meta_namespace_expiring(struct meta_namespace *ns, struct meta_version *version);

/* The whole path of a name. Returns its length. Not during a replay. */
size_t meta_path_write(const struct meta_namespace *ns, const struct meta_path *path,
                       char ret_text[DFS_PATH_BYTES_MAX]);

/* Whether all paths below the folder, those in the trash too, stay valid if its own path gets this length. O(1), but
 * O(all paths) if a path that would be too long has ever been there. Not during a replay. */
bool meta_folder_fits(const struct meta_namespace *ns, const struct meta_folder *folder, size_t path_bytes);

/* The attributes that programs have set, and the usual ones where none has. */
struct meta_attributes meta_version_attributes(const struct meta_namespace *ns, const struct meta_version *version);
uint64_t meta_version_changed_ns(const struct meta_version *version);

/* A ctime as versions and records hold it. */
struct meta_ctime {
    uint32_t s;
    uint16_t ms;
};

/* The ctime for a change at `wall_ns`. It is never before the last one, which may come from another host's clock. */
struct meta_ctime meta_version_next_ctime(const struct meta_version *version, uint64_t wall_ns);

uint64_t meta_namespace_bytes(const struct meta_namespace *ns); /* allocated, the files' block lists not included */

/* Assignments -------------------------------------------------------------------------------------------- */

/* A version for `file` (new to the namespace: asserted), nowhere yet; meta_namespace_place follows. blocks
 * stay NULL. */
struct meta_version *meta_namespace_add(struct meta_namespace *ns, const struct dfs_id *file, uint64_t serial);

/* Once, before the new version gets attributes or blocks. An empty name means no account. */
void meta_version_account_set(struct meta_namespace *ns, struct meta_version *version, const char *name,
                              size_t name_bytes);

/* The version belongs to another file from now on; meta_namespace_place follows. */
void meta_version_entry_set(struct meta_namespace *ns, struct meta_version *version, uint64_t entry);

void meta_version_ctime_set(struct meta_version *version, struct meta_ctime ctime);

void meta_version_attributes_set(struct meta_namespace *ns, struct meta_version *version,
                                 const struct meta_attributes *attributes);
/* The version, which has no blocks, becomes a symbolic link; the text is copied. */
void meta_version_link_set(struct meta_version *version, const char *target, size_t target_bytes);

/* The version is the current one at `to`, as number `version`. */
void meta_namespace_place(struct meta_namespace *ns, struct meta_version *version, struct meta_place to,
                          uint64_t number);

/* The version is in the trash of `at`, since removed_ms, until `due`. Again with the same place keeps its `due`. */
void meta_namespace_trash(struct meta_namespace *ns, struct meta_version *version, struct meta_place at,
                          uint64_t number, uint64_t removed_ms, dfs_time_ns due);

/* The folder lies at `to`; an empty one that lay there is gone. One that is not made goes with the last name in it; a new one stays until it had one. */
void meta_namespace_folder_place(struct meta_namespace *ns, struct meta_folder *folder, struct meta_place to,
                                 bool made);

/* The snapshot is gone, and so is a removed directory that only it has kept. */
void meta_namespace_snapshot_drop(struct meta_namespace *ns, struct meta_snapshot *snapshot);

/* A version in the trash is hidden, and can never be restored. */
void meta_namespace_hide(struct meta_namespace *ns, struct meta_version *version);

/* Another time at which a version in the trash may expire. */
void meta_namespace_due_set(struct meta_namespace *ns, const struct meta_version *version, dfs_time_ns due);
/* A version that is due leaves the queue, until it gets another time or meta_namespace_resume is called. */
void meta_namespace_defer(struct meta_namespace *ns, const struct meta_version *version);
/* All deferred versions are due again. This visits the whole trash, if there are any. */
void meta_namespace_resume(struct meta_namespace *ns);

/* A replay is over. Folders go that nobody has made and that are empty. Listings are made, and removed versions come in order, since a checkpoint names files
 * in no order. O(n log n). false: folders do not make a tree, so what was replayed is damaged. */
[[nodiscard]] bool meta_namespace_replayed(struct meta_namespace *ns);

/* The version has expired, but other versions have some of its blocks: it leaves its path. */
void meta_namespace_unname(struct meta_namespace *ns, struct meta_version *version);

/* The version is gone. Its path too, when nothing else is there. */
void meta_namespace_drop(struct meta_namespace *ns, struct meta_version *version);

/* For tests and checkers: trees, lists and counts agree. O(n). */
bool meta_namespace_is_sound(const struct meta_namespace *ns);

/* A client is told the version's ID, with which it can open it. */
void meta_version_note_shown(const struct meta_namespace *ns, const struct meta_version *version);
/* For at least this long, the version has been in the trash, and no client has been told its ID. */
dfs_duration_ns meta_version_unseen_ns(const struct meta_namespace *ns, const struct meta_version *version);

#endif
