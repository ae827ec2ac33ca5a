/* sessions.h - the sessions, leases and locks of mounts. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_SESSIONS_H
#define DFS_CORE_WIRE_SCHEMA_SESSIONS_H

#include "core/wire/schema/parts.h"

/* A session with more locked ranges has no heir. */
#define DFS_INHERITED_RANGES_MAX 1024

/* clang-format off */

/* A session belongs to an account and a certificate, and outlives connections and failovers. host: for operators.
 * is_mount: it takes leases, locks and reservations; otherwise it only pins versions.
 * wants_heir: if it lapses and must end, its uncontested locks pass to a new session, its heir.
 * succeeds: a session that has ended. If it has an heir, that is opened instead of a new one. */
#define DFS_FIELDS_M_SESSION_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_BOOL(NUM, S, is_mount) \
    DFS_BOOL(NUM, S, wants_heir) DFS_U64(NUM, S, succeeds)

/* block_bytes: the most bytes of a file that one block holds. inherited: the files whose locks an heir has. No other
 * session has had a conflicting lock on them in between. */
#define DFS_FIELDS_M_SESSION_OPENED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U32(NUM, S, block_bytes) \
    DFS_U32(NUM, S, features) LIST(S, inherited, inode, DFS_INHERITED_RANGES_MAX) DFS_BOOL(NUM, S, has_quotas) \
    DFS_BOOL(NUM, S, writes_behind)

/* Lists all versions that the client needs, in pages 0, 1, ...; the list replaces the previous one when its last page
 * arrives. A pin keeps that version and the newest one of its entry. epoch and stamp repeat a RENEWED that the client
 * received before it made the list: it will not open a version that was replaced before then, unless it is listed.
 * Nothing is journaled. has_acls: the mount enforces ACLs. entries: of the open file of each pin, or 0. A version that
 * is restored from the trash may get another entry. digest: of the page, chosen by the client; 0: none. is_repeat: the
 * lists are left out, because this page of the previous list had the same digest. */
#define DFS_FIELDS_M_RENEW(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, stamp) DFS_U32(NUM, S, page) \
    DFS_BOOL(NUM, S, last) LIST(S, pins, pin, DFS_PINS_PAGE_MAX) DFS_BOOL(NUM, S, has_acls) \
    LIST(S, entries, inode, DFS_PINS_PAGE_MAX) DFS_U64(NUM, S, digest) DFS_BOOL(NUM, S, is_repeat)

/* changed: the indexes of this page's pins that are no longer the newest version of their entry. was_repeated: the
 * server has accepted is_repeat; otherwise the client sends the page in full. may_repeat: it will accept that next
 * time. has_quotas: the account or some directory has one. writes_behind: the setting write_behind is on. */
#define DFS_FIELDS_M_RENEWED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, stamp) LIST(S, changed, number, DFS_PINS_PAGE_MAX) \
    DFS_U32(NUM, S, features) DFS_BOOL(NUM, S, was_repeated) DFS_BOOL(NUM, S, may_repeat) \
    DFS_BOOL(NUM, S, has_quotas) DFS_BOOL(NUM, S, writes_behind)

/* Another account's session needs mode 'a' on the whole cluster. NOT_FOUND: it has already ended. */
#define DFS_FIELDS_M_SESSION_CLOSE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session)

/* Ends a session of a mount of the same account, once it has been silent for some seconds. dead_ms: for how long the
 * sender has believed that mount dead. REFUSED: it has renewed its session since. */
#define DFS_FIELDS_M_SESSION_RECLAIM(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, dead_ms)

/* retry_ms: how much longer it must be silent; 0: it has ended. has_holds: it has locks, reservations or write
 * leases. */
#define DFS_FIELDS_M_SESSION_RECLAIMED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, retry_ms) DFS_BOOL(NUM, S, has_holds)

/* session 0: lists the sessions with IDs above `after`. Otherwise lists what that session holds on entries above
 * `after`.
 * open_files: lists the files that it has open instead. */
#define DFS_FIELDS_M_SESSIONS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, after) \
    DFS_BOOL(NUM, S, open_files)
#define DFS_FIELDS_M_SESSIONS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, sessions, session, 64) LIST(S, holds, hold, 32)

/* Makes an empty file that only the sessions which hold its reservation can see, until its first commit. Without
 * `exclusive`, it joins an existing reservation, or returns the file that is there. sequence: as in LOCK. With
 * durability async, a power failure of the metadata server may lose a new reservation. entry, umasked: as in MAKE.
 * is_unnamed: makes an empty file without a name instead, as if it had been removed from `path`. It lasts while a
 * session pins it. publishes: a new file is not reserved, but visible at once. is_unfinished: as in FINISH. */
#define DFS_FIELDS_M_CREATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_U64(NUM, S, sequence) DFS_BOOL(NUM, S, exclusive) PART(S, attributes, attributes) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) DFS_U64(NUM, S, entry) \
    NUM(S, umasked, uint16_t, 2, 0, 0777) DFS_BOOL(NUM, S, is_unnamed) DFS_BOOL(NUM, S, publishes) \
    DFS_BOOL(NUM, S, is_unfinished)

/* The mount has truncated the file to zero bytes, or has created it with O_TRUNC. Another session's append or exclusive
 * lock commits that truncation first, as an empty version with dfs_generation_truncated(generation). The announcement
 * is not journaled, and ends with the session's next commit to the file, or with `withdraws`. generation, was_empty: of
 * the version that was truncated. PRECONDITION_FAILED: the file is no longer like that. is_unfinished: as in FINISH. */
#define DFS_FIELDS_M_TRUNCATING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U32(NUM, S, generation) DFS_BOOL(NUM, S, was_empty) \
    DFS_BOOL(NUM, S, withdraws) DFS_BOOL(NUM, S, is_unfinished)

/* A version is unfinished if its CREATE, TRUNCATING or commit has said so: the program that created or truncated the
 * file has neither closed nor synced it. Such a version is no object. This request finishes the newest one, as a
 * commit without the flag would. It does nothing while another session is writing that. */
#define DFS_FIELDS_M_FINISH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry)

/* The mount has the file open for writing, until it `withdraws` that. Before another client renames, links or removes
 * the file, the mount gets a RECALL with this lease ID. It then commits what its timer would commit, and repeats this
 * request with the serial of the RECALL. Nothing is journaled. */
#define DFS_WRITER_LEASE_ID (UINT64_MAX - 1)
#define DFS_FIELDS_M_WRITING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, serial) DFS_BOOL(NUM, S, withdraws)

/* The file is removed when no session holds its reservation any more. sequence: as in LOCK. */
#define DFS_FIELDS_M_ABANDON(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, entry)

/*
 * Reduces the session's locks on a file to `keep`, and then adds `wanted` if no other session's locks conflict.
 * sequence: grows with each request of the session. One that is not the highest so far is refused with SUPERSEDED, so a
 * delayed request cannot undo a later one. is_exact: programs use all of these ranges, and the client will report each
 * unlock at once; otherwise it may be caching some, and gets a RECALL when another session wants them.
 * waits: the server holds the request for up to a second. ticket: from the last LOCKED, to keep the place in the queue.
 * is_test: only reports a conflict.
 */
#define DFS_FIELDS_M_LOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, entry) \
    LIST(S, keep, range, DFS_LOCK_RANGES_FILE_MAX) LIST(S, wanted, range, 1) DFS_BOOL(NUM, S, is_exact) \
    DFS_BOOL(NUM, S, waits) DFS_U64(NUM, S, ticket) DFS_BOOL(NUM, S, is_test)

/* conflicts: empty if `wanted` was granted. is_certain: the holder is using that range; otherwise it has not yet
 * answered the recall. */
#define DFS_FIELDS_M_LOCKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, conflicts, range, 1) DFS_BOOL(NUM, S, is_certain) DFS_U64(NUM, S, ticket)

/* Sent with request ID 0. With a lease: `entry` is a directory, and the client answers with LEASE_RETURN. Otherwise
 * it is a file, and the client answers with an exact LOCK.
 * name, serial: only this name may be recalled. A client that returns the serial keeps the lease,
 * which does not cover that name or the directory's times for DFS_EXCLUDED_NS. With serial 0 it returns the whole
 * lease. */
#define DFS_FIELDS_M_RECALL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, lease) \
    DFS_U64(NUM, S, serial) TEXT(S, name, DFS_PATH_BYTES_MAX)
#define DFS_FIELDS_M_LEASE_RETURN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, lease) DFS_U64(NUM, S, serial)

/* The reply has those leases that still had the same ID, and were extended. */
#define DFS_FIELDS_M_LEASES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) LIST(S, leases, lease, DFS_LEASES_PAGE_MAX)
#define DFS_FIELDS_M_LEASES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, leases, lease, DFS_LEASES_PAGE_MAX)

/* While a session has the write lease on a directory, all other clients wait before they read or change a name in
 * it, and the holder gets a RECALL with this ID. The lease is journaled, and lasts like a lock.
 * sequence: a release is ignored if the lease was acquired with a higher one. used_up: the session needs new inode
 * numbers in place of the range that begins here. */
#define DFS_WRITE_LEASE_ID UINT64_MAX
#define DFS_FIELDS_M_WRITE_LEASE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, entry) DFS_BOOL(NUM, S, releases) \
    DFS_U64(NUM, S, used_up)

/* lease: a read lease; ID 0: the write lease was not granted. item: the directory. first_entry: begins the session's
 * DFS_ENTRY_RANGE inode numbers, for CREATE and MAKE. has_quotas: as in RENEWED. */
#define DFS_FIELDS_M_WRITE_LEASED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, lease, lease) PART(S, item, item) PART(S, state, state) DFS_U64(NUM, S, first_entry) \
    DFS_BOOL(NUM, S, has_quotas)
#define DFS_FIELDS_M_MOUNT_DEFAULTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)

/* mode: enum dfs_mount_mode. features: DFS_FEATURE_... refuses_risks: the setting risky_copies is "refuse". */
#define DFS_FIELDS_M_MOUNT_DEFAULTS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, mode) DFS_U32(NUM, S, features) DFS_BOOL(NUM, S, refuses_risks) DFS_BOOL(NUM, S, writes_behind)

/* clang-format on */

#endif
