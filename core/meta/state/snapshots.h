/*
 * snapshots.h - the snapshots and schedules of all directories.
 *
 * A snapshot is only a directory's number, a name and a tick. The tick is a number of the namespace's sequence that no
 * version has. What the directory held at that tick follows from the live namespace and the rows (past.h).
 */
#ifndef DFS_CORE_META_STATE_SNAPSHOTS_H
#define DFS_CORE_META_STATE_SNAPSHOTS_H

#include "core/base/time.h"
#include "core/meta/state/rows.h"

#define META_PROTECTED_PER_FOLDER_MAX 1024
#define META_UNPROTECTED_PER_ACCOUNT_MAX 256
#define META_UNDO_PER_ACCOUNT_MAX 16384
#define META_TEMPORARY_PER_ACCOUNT_MAX 1024
#define META_SNAPSHOTS_MAX 65536 /* of each class */
/* A dozen hourly mirrors that are all killed for a day leave 1,152. */
#define META_HOLDS_PER_ACCOUNT_MAX 2048
#define META_SCHEDULES_MAX 4096
/* Beyond this, only administrators and schedules create snapshots. */
#define META_ROWS_MANY 50000000

struct meta_snapshot_hold {
    struct meta_account *account;
    struct dfs_id holder;
    uint64_t until_ms; /* service time */
};

struct meta_snapshot {
    struct dfs_avl_node by_tick;
    struct dfs_avl_node by_folder;
    struct dfs_avl_node by_name;
    struct dfs_avl_node by_due;
    uint64_t tick;
    uint64_t folder;
    uint64_t created_ms; /* wall */
    uint64_t shown_ms;   /* wall: the creation time of the snapshot that it is a copy of; 0: none */
    uint64_t due_ms;     /* service time; META_FOREVER: it does not expire */
    uint64_t next_ms;    /* service time: when it expires or a hold lapses; the key of by_due */
    struct meta_account *account;
    struct meta_snapshot_hold *holds;
    uint32_t holds_count;
    bool is_undo;
    bool is_temporary;
    bool is_expired; /* it goes with its last hold */
    bool is_protected;
    uint8_t key_bytes;
    char key[DFS_SNAPSHOT_NAME_BYTES_MAX + 1]; /* its name and a '/', so that it is ordered like a directory */
};

struct meta_schedule {
    struct dfs_avl_node node;
    uint64_t folder;
    uint64_t every_ms;
    uint64_t keep_ms;
    uint64_t period; /* of the wall clock, in which it last made a snapshot */
    struct meta_account *account;
    char name[DFS_SCHEDULE_NAME_BYTES_MAX + 1];
    /* Only the leader knows these. */
    const char *failure;     /* static; NULL: its last run succeeded */
    dfs_time_ns waits_since; /* mono: for write leases; 0: it does not */
};

struct meta_snapshots {
    struct dfs_avl by_tick;
    struct dfs_avl by_folder; /* and by tick */
    struct dfs_avl by_name;   /* within a directory */
    struct dfs_avl by_due;
    struct dfs_avl schedules;
    struct meta_snapshot *due; /* the one with the lowest next_ms; NULL: none ever expires */
    uint32_t counts[META_CLASSES];
    uint32_t listed; /* those that are not temporary */
    uint32_t holds;
    uint64_t schedule_changes; /* counts them */
};

void meta_snapshots_init(struct meta_snapshots *snapshots);
void meta_snapshots_close(struct meta_snapshots *snapshots);
uint64_t meta_snapshots_bytes(const struct meta_snapshots *snapshots); /* allocated */

/* Copies `snapshot`, whose tick must be new, and which has no holds. During a replay, two of a directory may have the
 * same name. */
struct meta_snapshot *meta_snapshots_add(struct meta_snapshots *snapshots, const struct meta_snapshot *snapshot);
/* Assigns all that can change. The holds are copied. */
void meta_snapshots_retain(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot, uint64_t due_ms,
                           bool is_expired, const struct meta_snapshot_hold *holds, uint32_t holds_count);
void meta_snapshots_remove(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot);

enum meta_snapshot_class meta_snapshot_class_of(const struct meta_snapshot *snapshot);

static inline struct meta_slot meta_snapshot_slot(const struct meta_snapshot *snapshot)
{
    return (struct meta_slot){snapshot->folder, snapshot->key, snapshot->key_bytes};
}

/* These return NULL if there is no such snapshot. */

struct meta_snapshot *meta_snapshots_find(const struct meta_snapshots *snapshots, uint64_t tick);
/* The first one at this tick or later; of all, or of one directory. */
struct meta_snapshot *meta_snapshots_from(const struct meta_snapshots *snapshots, uint64_t tick);
struct meta_snapshot *meta_snapshots_of_folder(const struct meta_snapshots *snapshots, uint64_t folder, uint64_t tick);
struct meta_snapshot *meta_snapshots_named(const struct meta_snapshots *snapshots, uint64_t folder, const char *name,
                                           size_t name_bytes);
/* The first one of the slot's directory whose key is greater than the slot's, or with `or_equal` not less. */
struct meta_snapshot *meta_snapshots_after(const struct meta_snapshots *snapshots, struct meta_slot slot,
                                           bool or_equal);
struct meta_snapshot *meta_snapshots_newest(const struct meta_snapshots *snapshots); /* that is not temporary */

/* O(snapshots of the directory). */
uint32_t meta_snapshots_count(const struct meta_snapshots *snapshots, uint64_t folder, enum meta_snapshot_class wanted);
/* Whether the directory has a snapshot that a user or a schedule wants to keep. */
bool meta_snapshots_has_ordinary(const struct meta_snapshots *snapshots, uint64_t folder);

/* The first schedule after this one, by directory and name; NULL past the end. */
struct meta_schedule *meta_schedules_after(const struct meta_snapshots *snapshots, uint64_t folder, const char *name);
struct meta_schedule *meta_schedules_find(const struct meta_snapshots *snapshots, uint64_t folder, const char *name);
/* Finds it, or adds one whose other fields are zero. */
struct meta_schedule *meta_schedules_take(struct meta_snapshots *snapshots, uint64_t folder, const char *name);
void meta_schedules_remove(struct meta_snapshots *snapshots, struct meta_schedule *schedule);

#endif
