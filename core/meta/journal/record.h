/*
 * record.h - the records of journal and checkpoints, described once, in the language of core/wire/schema.h.
 *
 * Every record assigns a state ("this server is so"), none adds to one: applying it twice, or applying older ones over a newer checkpoint and going on, ends
 * right. The numbers are a disk format: new records go to the end.
 *
 * Records below META_RECORD_OPEN_FIRST never change. Those from there on can grow: a new field goes to the end, must allow zero, and is ignored by a reader
 * that does not know it. A change that an older reader must not ignore raises META_FORMAT and the least reader in FORMAT.
 */
#ifndef DFS_CORE_META_JOURNAL_RECORD_H
#define DFS_CORE_META_JOURNAL_RECORD_H

#include "core/wire/message.h"

/* clang-format off */

/* Parts of records: struct dfs_w_NAME, as the schema's parts are. */
#define META_PART_MAP(X) \
    X(EXTENT, extent) X(LEFT, left) X(STRETCH, stretch) X(PIECE, piece) X(CHILD, child) X(VALUE, value) \
    X(SNAPSHOT_HOLD, snapshot_hold)

#define META_FIELDS_EXTENT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, generation, uint32_t, 4, 1, UINT32_MAX) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    DFS_U32(NUM, S, crc32c)

/* A block of an expired file that other files have. */
#define META_FIELDS_LEFT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, index) PART(S, extent, extent)
/* Consecutive blocks that were uploaded for `file`. */
#define META_FIELDS_STRETCH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U32(NUM, S, first) NUM(S, count, uint32_t, 4, 1, DFS_BLOCKS_PER_FILE_MAX)

/* A slice of the block `index` that was uploaded for `file`. */
#define META_FIELDS_PIECE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, slice, slice) ID(S, file) DFS_U32(NUM, S, index)
#define META_FIELDS_CHILD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, page, uint64_t, 8, 1, UINT64_MAX)

#define META_FIELDS_VALUE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_SETTING_NAME_BYTES_MAX) DFS_U64(NUM, S, value)

#define META_FIELDS_SNAPSHOT_HOLD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, account, DFS_USER_BYTES_MAX) ID(S, holder) DFS_U64(NUM, S, until_ms)

/* X(number, NAME, name): struct meta_r_name, fields META_FIELDS_R_NAME, number META_RECORD_NAME */
#define META_RECORD_MAP(X) \
    X(1, START, start) X(2, BLOCKS, blocks) X(3, FILE, file) X(4, PLACE, place) X(5, EXPIRE, expire) \
    X(6, OUTCOME, outcome) X(7, NODE, node) X(8, KEY, key) X(9, CHECKPOINT, checkpoint) \
    X(10, CHECKPOINT_END, checkpoint_end) X(11, FORMAT, format) X(12, EPOCH, epoch) X(13, SERVED, served) \
    X(14, BACKUP, backup) X(20, TRASHED, trashed) X(21, SERVER, server) \
    X(22, REBALANCE, rebalance) X(23, FOLDER, folder) X(24, FILE_2, file_2) X(25, PLACE_2, place_2) \
    X(26, ATTRIBUTES, attributes) X(27, RUNS, runs) X(28, NAMELESS, nameless) X(29, PROPERTIES, properties) \
    X(30, TERM, term) X(31, BEAT, beat) X(32, TOLD, told) X(33, SESSION, session) X(34, HOLD, hold) \
    X(35, FEATURES, features) X(36, PAGE, page) X(37, ROOT, root) X(38, SETTINGS, settings) X(39, HOSTS, hosts) \
    X(40, QUOTA, quota) X(41, REPLICATION, replication) X(42, SNAPSHOT, snapshot) X(43, SCHEDULE, schedule) \
    X(44, ROW, row) X(45, DISPUTED, disputed) X(46, LABELS, labels) X(47, BUCKET, bucket) \
    X(48, UNFINISHED, unfinished)

#define META_RECORD_NUMBER_MAX 48
#define META_RECORD_OPEN_FIRST 11

/*
 * The newest format that this build reads. Every leader converts an earlier journal (persist/earlier.h). They added:
 *
 *   2  the record FORMAT; FILE and PLACE still name whole paths
 *   3  directories
 *   4  sealed files
 *   5  sessions, slices, hard links, special files, "user." attributes, stored settings, control hosts and quotas
 *   6  ACLs, other extended attributes, the settings mount_mode and metrics_access, changes of replication, and
 *      snapshots
 *   7  holds, undo and temporary snapshots, postponed expiry, directories in the trash, limits on the trash,
 *      trash_when_full and DISPUTED
 *   8  the settings risky_copies, snapshots_directory, write_behind, acknowledged_checks, erasure_after and
 *      retention_max, the stream, LABELS, BUCKET and UNFINISHED
 *   9  ACLs that every leader enforces
 */
#define META_FORMAT 9
/* The journal keeps this format while a server of the previous release is listed (failover/upgrade.h). */
#define META_FORMAT_PREVIOUS 8

/* The first record of every start. */
#define META_FIELDS_R_START(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, wall_ms)

/* Blocks first, first+1, ... of a file whose FILE record follows; without it they mean nothing. */
#define META_FIELDS_R_BLOCKS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U32(NUM, S, first) LIST(S, blocks, extent, META_EXTENTS_PAGE_MAX)
#define META_EXTENTS_PAGE_MAX 4096

/* Of formats 1 and 2. A file: what a commit made, or what a checkpoint found. current 0: in the trash since removed_ms. */
#define META_FIELDS_R_FILE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, current) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, serial) DFS_U64(NUM, S, created_ms) DFS_U64(NUM, S, removed_ms) DFS_U64(NUM, S, size_bytes) \
    DFS_U32(NUM, S, digest) DFS_U32(NUM, S, block_size_bytes) DFS_BOOL(NUM, S, even) \
    NUM(S, blocks, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX) NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) \
    NUM(S, ack, uint8_t, 1, 1, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 1, DFS_DURABILITY_LAST)

/* Of formats 1 and 2. Where a known file is now. */
#define META_FIELDS_R_PLACE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, current) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, removed_ms)

/* The file is gone for good. */
#define META_FIELDS_R_EXPIRE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, file)

/* What a request that changed something was answered: `operation` is its operation id, for a commit the file id.
 * Except in a commit, `replicas_durable` is `has_words` of struct meta_outcome. */
#define META_FIELDS_R_OUTCOME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, version) DFS_U32(NUM, S, blocks) \
    DFS_U8(NUM, S, replicas_durable)

/*
 * Everything of a data server that must survive a restart. `number` is its index in the block map, given once and kept. until_ms: MAINTENANCE, wall of its
 * end.
 */
#define META_FIELDS_R_NODE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, number, uint16_t, 2, 0, DFS_NODES_MAX - 1) ID(S, node) ID(S, boot) DFS_U64(NUM, S, incarnation) \
    NUM(S, state, uint8_t, 1, 0, DFS_NODE_STATE_COUNT - 1) ADDR(S, addr) TEXT(S, zone, DFS_ZONE_BYTES_MAX) \
    DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, until_ms) DFS_BOOL(NUM, S, draining)

/* The newest grant key's number. */
#define META_FIELDS_R_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, key_id)

/* First and last of a checkpoint. `batch`: replay goes on with this batch of the journal, which begins segment
 * `segment`. */
#define META_FIELDS_R_CHECKPOINT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) DFS_U64(NUM, S, number) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, batch) \
    DFS_U64(NUM, S, segment) DFS_U64(NUM, S, position)
#define META_FIELDS_R_CHECKPOINT_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, number) DFS_U64(NUM, S, records) DFS_U64(NUM, S, sequence)

/* Stands first in what each start writes, and in each checkpoint. A build whose META_FORMAT is below `least_reader` must not go on. */
#define META_FIELDS_R_FORMAT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, format) DFS_U32(NUM, S, least_reader)

/* One entry of core/meta/journal/epochs.h. Each start writes the entry of the epoch before it, with its end, and its own. */
#define META_FIELDS_R_EPOCH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, mark) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, batch_end) DFS_U64(NUM, S, ended_ms) \
    DFS_BOOL(NUM, S, cut) DFS_BOOL(NUM, S, released) DFS_BOOL(NUM, S, beyond) DFS_BOOL(NUM, S, restoring)

/* For how long metadata has served, all its starts together: a clock that cannot be set, and that stops while metadata is away. numbers_reserved: clients may
 * know version numbers up to this one, though their versions may be lost (persist/numbers.h). */
#define META_FIELDS_R_SERVED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, served_ms) DFS_U64(NUM, S, numbers_reserved)

/* The newest backup that a client has finished: when, by the wall clock, and up to which position.
 * host: the metadata server of the control host that took it; zeros: another client.
 *
 * The other fields serve the status. They are here, where older readers ignore them, so that every format keeps them.
 * sequence: no newer version is in the backup; 0: unknown. is_incomplete, reach_ms: as in the part TRASH_STATE.
 * yielded_ms: the service time of that expiry. service: assigns, or with `forgets` removes, an entry of
 * state/services.h. reporter: the metadata server of the control host that has reported it; otherwise zeros.
 * place: as in BACKUP_END. safe_ms: with DFS_BACKUP_ON_SYSTEM_DISK, the time of the newest backup elsewhere. */
#define META_FIELDS_R_BACKUP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, wall_ms) DFS_U64(NUM, S, position) ID(S, host) \
    DFS_U64(NUM, S, sequence) DFS_BOOL(NUM, S, is_incomplete) DFS_U64(NUM, S, reach_ms) DFS_U64(NUM, S, yielded_ms) \
    LIST(S, service, service_entry, 1) DFS_BOOL(NUM, S, forgets) ID(S, reporter) \
    NUM(S, place, uint8_t, 1, 0, DFS_BACKUP_ON_DATA_DISKS) DFS_U64(NUM, S, safe_ms)

/* Behind the FILE or PLACE that says that a version is in the trash: what metadata had served in all (SERVED) when it went there. Without this record, in
 * journals of format 1, removed_ms decides. is_hidden: it is kept only for the sessions that pin it.
 * The last two: as in struct meta_trash. */
#define META_FIELDS_R_TRASHED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, file) DFS_U64(NUM, S, served_ms) \
    DFS_BOOL(NUM, S, is_hidden) DFS_U64(NUM, S, parent_modified_ns) ID(S, original)

/* Whether metadata moves blocks to emptier data servers. */
#define META_FIELDS_R_REBALANCE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_BOOL(NUM, S, on)

/* The blocks whose replicas the next leader must compare again (copies/recheck.c). It replaces the previous list. */
#define META_DISPUTED_MAX 64
#define META_FIELDS_R_DISPUTED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, blocks, block, META_DISPUTED_MAX)

/* The storage labels, by ascending number of their directories (copies/labels.h). It replaces the previous list. */
#define META_LABELS_MAX 1000
#define META_FIELDS_R_LABELS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, labels, folder_label, META_LABELS_MAX)

/* The versioning of the directory with this number (state/buckets.h). The state OFF removes it. */
#define META_FIELDS_R_BUCKET(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, folder) PART(S, versioning, versioning) DFS_U64(NUM, S, horizon_s)

/* A known version is unfinished (tree/completion.h). session: of its writer; 0: it is finished. shown: the object that it
 * has replaced; zeros: none. */
#define META_FIELDS_R_UNFINISHED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, session) ID(S, shown)

/* What NODE has no room for, behind the NODE record of that number. name: what people call the data server.
 * forgotten: it is gone for good, and in no list until it joins again. revoked: it may not join again. gone: why it was evicted, as far as was known, at wall
 * time gone_ms; 0: it was not. http: for core/meta/targets.h. host: as in JOIN_2; 0.4 stored it only with http.
 * replaced_s: hosts that had its identity before this time may not join. path, device: as in JOIN_2. */
#define META_FIELDS_R_SERVER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, number, uint16_t, 2, 0, DFS_NODES_MAX - 1) TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) DFS_BOOL(NUM, S, forgotten) \
    DFS_BOOL(NUM, S, revoked) TEXT(S, gone, META_GONE_BYTES_MAX) DFS_U64(NUM, S, gone_ms) \
    ADDR(S, http) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_U64(NUM, S, replaced_s) \
    TEXT(S, path, DFS_DISK_PATH_BYTES_MAX) TEXT(S, device, DFS_DISK_DEVICE_BYTES_MAX)
#define META_GONE_BYTES_MAX 200

/*
 * A folder: the only record that is written when it is made, moved or changed, whatever lies in it. An empty folder that lay at its new place is gone. made 0:
 * it is there because of what lies in it, and goes with that. number 1, parent 0: the root, of which only the attributes mean something. touched_ns: when
 * a name came or went in the folder `parent`, and in `from` if that is not 0; 0: none did. newest: the highest number that any folder was
 * given. entry: its inode number; 0: the same as `number`. xattrs: see core/wire/xattrs.h.
 * birth: see state/folders.h. The next three: as in struct meta_folder_trash, unless removed_ms is 0 or it is made.
 * From created_ns on: as in struct meta_folder. Older readers ignore them. created_ns, keyed_s 0: at changed_ns. */
#define META_FIELDS_R_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, number) DFS_U64(NUM, S, parent) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, made) \
    NUM(S, mode, uint32_t, 4, 0, 07777) DFS_U32(NUM, S, uid) DFS_U32(NUM, S, gid) DFS_U64(NUM, S, modified_ns) \
    DFS_U64(NUM, S, changed_ns) DFS_U64(NUM, S, touched_ns) DFS_U64(NUM, S, newest) DFS_U64(NUM, S, from) \
    DFS_U64(NUM, S, entry) \
    TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) \
    DFS_BOOL(NUM, S, has_quota) DFS_U64(NUM, S, files_max) DFS_U64(NUM, S, bytes_max) DFS_U64(NUM, S, birth) \
    DFS_U64(NUM, S, removed_ms) DFS_U64(NUM, S, served_ms) DFS_U64(NUM, S, parent_modified_ns) \
    PART(S, trash_limit, trash_limit) \
    DFS_U64(NUM, S, created_ns) DFS_U64(NUM, S, moved_ns) DFS_U32(NUM, S, keyed_s) DFS_BOOL(NUM, S, is_keyless)

/* The milliseconds to add to changed_s. Older readers ignore them, which only makes a ctime less precise. */
#define META_CHANGED_MS(NUM, S) NUM(S, changed_ms, uint16_t, 2, 0, 999)

/* As in state/arrival.h. Older readers ignore them. stored_ms 0: both are the ctime. */
#define META_ARRIVAL(NUM, S) DFS_U64(NUM, S, stored_ms) DFS_U64(NUM, S, named_ms)

/* As FILE, with a name in a folder, and what programs see of the file. entry: its number for them. changed_s 0: nothing since it was made. touched_ns: as in
 * FOLDER. target: of a symbolic link; others have none. runs: of its layout, which RUNS before it have; `blocks` are those that were uploaded for it. 0: these
 * are the file. secret: the name of the data secret from which the keys of its blocks come (core/meta/persist/seal.h); 0: they are not sealed.
 * generation: counts the replacements of the entry. is_reserved, is_spilled, is_alias: as in state/namespace.h.
 * is_sliced: its content is the tree below the PAGE `root`; 0: one hole. special: FIFO, SOCKET or 0.
 * account: that is charged for it and its blocks; empty: none. linker: the same for an alias, which older readers would count as a file.
 * choice: as in REPLICATION. */
#define META_FIELDS_R_FILE_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, folder) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, current) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, serial) DFS_U64(NUM, S, created_ms) DFS_U64(NUM, S, removed_ms) DFS_U64(NUM, S, size_bytes) \
    DFS_U32(NUM, S, digest) DFS_U32(NUM, S, block_size_bytes) DFS_BOOL(NUM, S, even) \
    NUM(S, blocks, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX) NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) \
    NUM(S, ack, uint8_t, 1, 1, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 1, DFS_DURABILITY_LAST) \
    DFS_U64(NUM, S, entry) NUM(S, mode, uint32_t, 4, 0, 07777) DFS_U32(NUM, S, uid) DFS_U32(NUM, S, gid) \
    DFS_U64(NUM, S, modified_ns) DFS_U32(NUM, S, changed_s) DFS_U64(NUM, S, touched_ns) TEXT(S, target, DFS_TARGET_BYTES_MAX) \
    NUM(S, runs, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX) DFS_U32(NUM, S, secret) \
    DFS_U32(NUM, S, generation) DFS_BOOL(NUM, S, is_reserved) DFS_BOOL(NUM, S, is_spilled) \
    DFS_BOOL(NUM, S, is_sliced) DFS_U64(NUM, S, root) DFS_BOOL(NUM, S, is_alias) \
    NUM(S, special, uint8_t, 1, 0, DFS_KIND_LAST) TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) \
    TEXT(S, account, DFS_USER_BYTES_MAX) TEXT(S, linker, DFS_USER_BYTES_MAX) META_CHANGED_MS(NUM, S) \
    DFS_U8(NUM, S, choice) META_ARRIVAL(NUM, S)

/* As PLACE, with a name in a folder. touched_ns and from: as in FOLDER. entry, generation: as in FILE_2; 0: as before. */
#define META_FIELDS_R_PLACE_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, folder) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, current) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, removed_ms) DFS_U32(NUM, S, changed_s) DFS_U64(NUM, S, touched_ns) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, from) \
    DFS_U32(NUM, S, generation) META_CHANGED_MS(NUM, S) META_ARRIVAL(NUM, S)

/* Runs first, first+1, ... of a composed file whose FILE_2 record follows; without it they mean nothing. */
#define META_FIELDS_R_RUNS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U32(NUM, S, first) LIST(S, runs, stretch, META_RUNS_PAGE_MAX)
#define META_RUNS_PAGE_MAX 2048
/* In checkpoints: a file that has expired, and some of its blocks, which other files have. Further blocks may follow in the same way. secret: as in
 * FILE_2. */
#define META_FIELDS_R_NAMELESS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, blocks, uint32_t, 4, 1, DFS_BLOCKS_PER_FILE_MAX) NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) \
    NUM(S, ack, uint8_t, 1, 1, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 1, DFS_DURABILITY_LAST) \
    LIST(S, left, left, META_RUNS_PAGE_MAX) DFS_U32(NUM, S, secret) TEXT(S, account, DFS_USER_BYTES_MAX)

/* What programs have set of a known file. */
#define META_FIELDS_R_ATTRIBUTES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, mode, uint32_t, 4, 0, 07777) DFS_U32(NUM, S, uid) DFS_U32(NUM, S, gid) DFS_U64(NUM, S, modified_ns) \
    DFS_U32(NUM, S, changed_s) \
    TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) META_CHANGED_MS(NUM, S)

/* copies_wanted: of the blocks that were uploaded for a known file, even an expired one. choice: what an operator has
 * chosen for this version (state/replication.h). */
#define META_FIELDS_R_REPLICATION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) DFS_U8(NUM, S, choice)

/* All that is noted of a known file. Older readers drop the origin, which only makes a mirror send the file again. */
#define META_FIELDS_R_PROPERTIES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) LIST(S, properties, property, DFS_PROPERTIES_MAX) PART(S, origin, origin)

/* A session of a client with open files. bearer: the fingerprint of its certificate. An ended one loses its holds.
 * first_entry: as in WRITE_LEASED; 0: it has never had a write lease. wants_heir: as in SESSION_OPEN; an older reader
 * ends the session without one. */
#define META_FIELDS_R_SESSION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, id) DFS_BOOL(NUM, S, ended) TEXT(S, user, DFS_USER_BYTES_MAX) FIXED(S, bearer, DFS_FINGERPRINT_BYTES) \
    TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_BOOL(NUM, S, is_mount) \
    DFS_U64(NUM, S, first_entry) DFS_BOOL(NUM, S, wants_heir)

/* All that a known session holds on one file: a share in its reservation, and locks.
 * The reservation of a directory is its write lease. */
#define META_FIELDS_R_HOLD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_BOOL(NUM, S, reserves) LIST(S, locks, range, DFS_LOCK_RANGES_FILE_MAX)

/* The enabled DFS_FEATURE_... */
#define META_FIELDS_R_FEATURES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, features)
/* An immutable page of a tree of slices (state/trees.h): `pieces` at level 0, otherwise `children`. It is dropped unless a
 * version leads to it. */
#define META_PAGE_ITEMS_MAX 32
#define META_PAGE_LEVELS 12
#define META_FIELDS_R_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, id, uint64_t, 8, 1, UINT64_MAX) NUM(S, level, uint8_t, 1, 0, META_PAGE_LEVELS - 1) \
    LIST(S, pieces, piece, META_PAGE_ITEMS_MAX) LIST(S, children, child, META_PAGE_ITEMS_MAX)
/* Compaction has given a known version another tree with the same bytes. A hidden version keeps the old one. */
#define META_FIELDS_R_ROOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, root)

/* All settings that are stored in the cluster. backup_recipient needs format 8, and webhook format 9; empty: it
 * is not set. webhook_edition: as in WEBHOOK_DONE. */
#define META_FIELDS_R_SETTINGS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, values, value, DFS_SETTINGS_PAGE_MAX) TEXT(S, backup_recipient, DFS_RECIPIENT_BYTES_MAX) \
    SECRET(S, webhook, DFS_WEBHOOK_BYTES_MAX) DFS_U64(NUM, S, webhook_edition)

/* The limits of an account; each may be DFS_UNLIMITED. Those of a directory are in its FOLDER record. */
#define META_FIELDS_R_QUOTA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, account, DFS_USER_BYTES_MAX) DFS_U64(NUM, S, files_max) DFS_U64(NUM, S, bytes_max) \
    DFS_BOOL(NUM, S, limits_links) DFS_U64(NUM, S, links_max)

/* As in state/snapshots.h. Of one that is gone, only the tick counts. */
#define META_FIELDS_R_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, tick, uint64_t, 8, 1, UINT64_MAX) DFS_BOOL(NUM, S, is_gone) DFS_U64(NUM, S, folder) \
    TEXT(S, name, DFS_SNAPSHOT_NAME_BYTES_MAX) TEXT(S, account, DFS_USER_BYTES_MAX) DFS_U64(NUM, S, created_ms) \
    DFS_U64(NUM, S, due_ms) DFS_BOOL(NUM, S, is_protected) \
    DFS_U64(NUM, S, shown_ms) NUM(S, use, uint8_t, 1, 0, DFS_SNAPSHOT_USE_LAST) DFS_BOOL(NUM, S, is_expired) \
    LIST(S, holds, snapshot_hold, META_HOLDS_PER_SNAPSHOT_MAX)
#define META_HOLDS_PER_SNAPSHOT_MAX 256
/* Likewise. every_ms 0: it is gone. */
#define META_FIELDS_R_SCHEDULE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, folder) TEXT(S, name, DFS_SCHEDULE_NAME_BYTES_MAX) TEXT(S, account, DFS_USER_BYTES_MAX) \
    NUM(S, every_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) \
    DFS_U64(NUM, S, period)
/* As in state/rows.h; `number` is for a directory, and `file` for anything else. Of a row that is gone, only the fields
 * up to `until` count. */
#define META_FIELDS_R_ROW(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, parent) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_folder) \
    NUM(S, until, uint64_t, 8, 1, UINT64_MAX) DFS_BOOL(NUM, S, is_gone) DFS_U64(NUM, S, since) DFS_U64(NUM, S, number) \
    ID(S, file) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, version) DFS_U64(NUM, S, size_bytes) DFS_U16(NUM, S, names) \
    NUM(S, mode, uint32_t, 4, 0, 07777) DFS_U32(NUM, S, uid) DFS_U32(NUM, S, gid) DFS_U64(NUM, S, modified_ns) \
    DFS_U64(NUM, S, changed_ns) TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) LIST(S, properties, property, DFS_PROPERTIES_MAX) \
    DFS_BOOL(NUM, S, is_implied)
/* As HOSTS_DONE. auth_turn: of the primary auth server. auth_edition: includes every acknowledged change of accounts and
 * keys; 0: editions are not recorded. */
#define META_FIELDS_R_HOSTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, revision) DFS_U32(NUM, S, flags) LIST(S, hosts, host, DFS_METADATA_MAX) \
    LIST(S, revoked, member, DFS_REVOKED_MAX) DFS_U64(NUM, S, auth_turn) DFS_U64(NUM, S, auth_edition)

/*
 * Three records are in no batch, but stand beside the batches of a journal that several servers share (lead.h).
 *
 * Who may write it. draw: a random number of this claim. root: shows whether another server has the same root secret. released: the server has stopped, and
 * another one may claim at once. successor: this one should; zeros: any. was_isolated: data servers reach only the successor.
 * revision: counts the changes of the in-sync set, which is `node` and those of the two standbys that are not zeros.
 * 0: there is none, and the batches are in etcd.
 */
#define META_FIELDS_R_TERM(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, epoch) ID(S, node) ADDR(S, addr) DFS_U64(NUM, S, timeout_ns) DFS_U64(NUM, S, draw) DFS_U64(NUM, S, root) \
    DFS_BOOL(NUM, S, released) \
    ID(S, successor) DFS_BOOL(NUM, S, was_isolated) \
    DFS_U64(NUM, S, revision) ID(S, standby_1) ID(S, standby_2)

/* A heartbeat of that server: the `count`-th of this claim. committed: with an in-sync set, a batch that each
 * leader must have. */
#define META_FIELDS_R_BEAT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, draw) DFS_U64(NUM, S, count) DFS_U64(NUM, S, committed)

/* What a metadata server tells the others. applied: its newest batch. checkpoint: replay over its newest checkpoint begins with this batch; 0: it has none.
 * count: grows each time. nodes: data servers that it hears. certificate_s: when its certificate for etcd expires (wall time); 0: not known. settings:
 * fingerprints of those that all servers should share (failover/agreement.h); zeros: not known. ahead: it has batches that the journal has lost.
 * format: the newest that it reads; 0: it is older than 5. boot: identifies the process. twin: the address of another
 * process with this identity; port 0: none. secret: the name of its newest data secret. is_called: data servers have asked
 * this standby for the leader since its last report. release: see core/wire/release.h.
 * http, auth_http: as in struct dfs_meta_config. wall_s: its clock; 0: not known.
 * missing_key, unreached_member: struct dfs_meta_host. echoes: it answers ECHO. The next two: struct dfs_obstacle.
 * position: see meta_tail_position; 0: not known. sync_ms, is_slow: struct meta_sync_time. */
#define META_TOLD_SETTINGS_BYTES 80
#define META_FIELDS_R_TOLD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ADDR(S, addr) DFS_U64(NUM, S, applied) DFS_U64(NUM, S, checkpoint) DFS_U64(NUM, S, count) DFS_U32(NUM, S, nodes) DFS_BOOL(NUM, S, leads) \
    DFS_U64(NUM, S, certificate_s) FIXED(S, settings, META_TOLD_SETTINGS_BYTES) DFS_BOOL(NUM, S, ahead) \
    DFS_U32(NUM, S, format) \
    DFS_U64(NUM, S, boot) ADDR(S, twin) DFS_U32(NUM, S, secret) DFS_BOOL(NUM, S, is_called) \
    TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) DFS_U32(NUM, S, release) PART(S, disk, disk) \
    ADDR(S, http) ADDR(S, auth_http) DFS_U64(NUM, S, wall_s) DFS_U8(NUM, S, missing_key) ADDR(S, unreached_member) \
    DFS_BOOL(NUM, S, echoes) DFS_U8(NUM, S, obstacle) TEXT(S, obstacle_words, DFS_OBSTACLE_BYTES_MAX) \
    DFS_U64(NUM, S, position) DFS_U32(NUM, S, sync_ms) DFS_BOOL(NUM, S, is_slow)

/* clang-format on */

#define X(NAME, name) \
    struct dfs_w_##name { \
        DFS_EXPAND(META_FIELDS_##NAME, 0, DFS_S_ALL) \
    };
META_PART_MAP(X)
#undef X

#define X(number, NAME, name) \
    struct meta_r_##name { \
        DFS_EXPAND(META_FIELDS_R_##NAME, 0, DFS_S_ALL) \
    };
META_RECORD_MAP(X)
#undef X

enum meta_record_number {
#define X(number, NAME, name) META_RECORD_##NAME = (number),
    META_RECORD_MAP(X)
#undef X
};

union meta_any_record {
#define X(number, NAME, name) struct meta_r_##name name;
    META_RECORD_MAP(X)
#undef X
};

/* In front of each record: u16 number, u32 bytes of the body. */
#define META_RECORD_HEADER_BYTES 6

/* The largest record: a page of blocks. */
#define META_RECORD_BYTES_MAX 65536

/* NULL for a number that is no record. */
const struct dfs_layout *meta_record_layout(uint32_t number);

/* What it takes with its header. */
size_t meta_record_bytes(enum meta_record_number number, const void *record);
void meta_record_encode(enum meta_record_number number, const void *record, struct dfs_wr *w);

/*
 * The next record of `r`, lists in the arena (reset by the caller).
 *
 * BAD_REQUEST  no record: the disk is damaged.
 * REFUSED      a record with a number that this build does not know: a newer one wrote it.
 */
enum dfs_status meta_record_decode(struct dfs_rd *r, struct dfs_arena *arena, enum meta_record_number *ret_number,
                                   union meta_any_record *ret_record);

#endif
