/* history.h - old versions, the trash and snapshots. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_HISTORY_H
#define DFS_CORE_WIRE_SCHEMA_HISTORY_H

#include "core/wire/schema/parts.h"

/* clang-format off */

#define DFS_FIELDS_M_VERSIONS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) TEXT(S, path, DFS_PATH_BYTES_MAX)
#define DFS_FIELDS_M_VERSIONS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, versions, version, DFS_LIST_PAGE_MAX)

/* Lists removed and replaced versions whose paths begin with `prefix`, in no order. `next` is `after` of the next page;
 * 0: this is the last one. A page may be empty. wants_trees: removed directories are listed
 * too, as version 0, and the reply has one DELETION for each entry. */
#define DFS_FIELDS_M_TRASH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, after) DFS_BOOL(NUM, S, wants_trees)
#define DFS_FIELDS_M_TRASH_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, versions, trashed, DFS_LIST_PAGE_MAX) LIST(S, deletions, deletion, DFS_LIST_PAGE_MAX)
#define DFS_FIELDS_M_RESTORE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version)

/* Permanently removes a version from the trash of a path; version 0: the one that was removed last.
 * Answered by CHANGED. */
#define DFS_FIELDS_M_PURGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version)

/* Both need 'w', and concern only the directory itself, not the trash below it. NOT_FOUND: it is not in the trash. */
#define DFS_FIELDS_M_RESTORE_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX)
#define DFS_FIELDS_M_PURGE_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX)

/*
 * Requests that read a path also find it below `.snapshots` (snapshot.h). Those with the list `within` may instead
 * start at a directory of a snapshot. Their path is then relative to it, and `at` is the inode number that it was shown
 * with.
 * Replies about a snapshot have one PAST for each item. Requests by file ID need nothing more: the server looks for a
 * snapshot in which the client may read that version.
 *
 * use in SET_SNAPSHOT: enum dfs_snapshot_use. created_ms: the time to show, for a copy of a snapshot; 0: now.
 * A time more than an hour ahead also means now.
 *
 * may_be_removed in SNAPSHOTS: the directory need not exist any more; the snapshots that contain its path are listed.
 * SNAPSHOTS_PAGE has one RETENTION for each snapshot.
 */

/* Needs 'w' on the directory, and 'a' for a protected snapshot. keep_ms 0: it does not expire. adds_tick: the name gets
 * "-TICK" appended. tick: deletes only that one; 0: any. The reply's version is the tick, and its words may warn. */
#define DFS_FIELDS_M_SET_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, deletes) \
    NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) DFS_BOOL(NUM, S, is_protected) DFS_BOOL(NUM, S, adds_tick) \
    DFS_U64(NUM, S, tick) \
    NUM(S, use, uint8_t, 1, 0, DFS_SNAPSHOT_USE_LAST) DFS_U64(NUM, S, created_ms)

/* Needs 'a' on the directory. every_ms 0: removes the schedule, but not its snapshots. */
#define DFS_FIELDS_M_SET_SCHEDULE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_PATH_BYTES_MAX) \
    NUM(S, every_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX)

/* Lists what the index of the directory has, even if a real name hides the index, or the schedules that cover the
 * directory. is_all: those of all directories that the client may read instead. after, after_name: as in the previous
 * reply; zeros at first. A page may be empty. */
#define DFS_FIELDS_M_SNAPSHOTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_all) DFS_BOOL(NUM, S, of_schedules) DFS_U64(NUM, S, after) \
    TEXT(S, after_name, DFS_SNAPSHOT_NAME_BYTES_MAX + 1) \
    DFS_BOOL(NUM, S, lists_temporary) DFS_BOOL(NUM, S, may_be_removed)
#define DFS_FIELDS_M_SNAPSHOTS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) DFS_U64(NUM, S, after) TEXT(S, after_name, DFS_SNAPSHOT_NAME_BYTES_MAX + 1) ID(S, cluster) \
    LIST(S, snapshots, snapshot, DFS_SNAPSHOTS_PAGE_MAX) LIST(S, schedules, schedule, DFS_SNAPSHOTS_PAGE_MAX) \
    LIST(S, retentions, retention, DFS_SNAPSHOTS_PAGE_MAX)

/* Keeps a snapshot for at least keep_ms from now, unless it is deleted; 0 releases the hold. Needs 'r' on the directory
 * `within`, of which only `tick` and `folder` count. holder: any ID; an account has one hold for each ID and snapshot.
 * NOT_FOUND: the snapshot is gone. QUOTA_EXCEEDED: too many holds. */
#define DFS_FIELDS_M_HOLD_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, within, past) ID(S, holder) NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX)

/* The snapshot expires no sooner than keep_ms from now. Needs 'w' on its directory, and 'a' for a protected snapshot or
 * for ends_holds. The reply's version is the tick. */
#define DFS_FIELDS_M_KEEP_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_PATH_BYTES_MAX) \
    NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) DFS_BOOL(NUM, S, ends_holds)

/* clang-format on */

#endif
