/* parts.h - the enums and the structured parts of messages. schema.h explains the lists of fields. */
#ifndef DFS_CORE_WIRE_SCHEMA_PARTS_H
#define DFS_CORE_WIRE_SCHEMA_PARTS_H

#include "core/base/limits.h"
#include "core/base/obstacle.h"

#include <stdint.h>

#define DFS_U8(F, S, name) F(S, name, uint8_t, 1, 0, UINT8_MAX)
#define DFS_U16(F, S, name) F(S, name, uint16_t, 2, 0, UINT16_MAX)
#define DFS_U32(F, S, name) F(S, name, uint32_t, 4, 0, UINT32_MAX)
#define DFS_U64(F, S, name) F(S, name, uint64_t, 8, 0, UINT64_MAX)
#define DFS_BOOL(F, S, name) F(S, name, uint8_t, 1, 0, 1)
#define DFS_STATUS_FIELD(F, S, name) F(S, name, uint8_t, 1, 0, DFS_STATUS_COUNT - 1)

/* Values of small enums on the wire -------------------------------------------------------------------------------- */

/* core/meta/copies/ack.h explains these. */
enum dfs_ack { DFS_ACK_DEFAULT, DFS_ACK_ALL, DFS_ACK_QUORUM, DFS_ACK_AVAILABLE, DFS_ACK_LAST = DFS_ACK_AVAILABLE };
enum dfs_durability {
    DFS_DURABILITY_DEFAULT,
    DFS_DURABILITY_SYNC,
    DFS_DURABILITY_ASYNC,
    DFS_DURABILITY_LAST = DFS_DURABILITY_ASYNC
};
enum dfs_precondition { DFS_IF_ANY, DFS_IF_ABSENT, DFS_IF_VERSION, DFS_IF_LAST = DFS_IF_VERSION };
/* WRITE_QUORUM: as WRITE, and whoever sends the block hears of stored copies before the slowest server has answered
 * (BLOCK_WRITTEN).  SEALED, beside one of the others: the block is
 * sealed, so data servers may send it outside TLS. CHECKED, beside SEALED: each receiver checks the bytes itself. A
 * replica needs the writer's tags (BLOCK_DATA_2), and a reader opens the block. */
enum dfs_grant_operation {
    DFS_GRANT_READ = 1,
    DFS_GRANT_WRITE,
    DFS_GRANT_WRITE_QUORUM,
    DFS_GRANT_SEALED = 16,
    DFS_GRANT_CHECKED = 32,
    DFS_GRANT_LAST = DFS_GRANT_CHECKED | DFS_GRANT_SEALED | DFS_GRANT_WRITE_QUORUM
};
/* Special values of free_bytes in JOIN and HEARTBEAT. NONE: the server takes no writes now, because it is leaving, or
 * its store is lost or cannot be written. FULL: the server would take writes, but has no room. */
#define DFS_ROOM_NONE 0
#define DFS_ROOM_FULL 1

enum dfs_disk_state {
    DFS_DISK_STATE_UNREPORTED,  /* not known */
    DFS_DISK_STATE_UNCONFIRMED, /* it has not completed a write yet, or is slow at present */
    DFS_DISK_STATE_OK,
    DFS_DISK_STATE_NEARLY_FULL,
    DFS_DISK_STATE_FULL,
    DFS_DISK_STATE_FAILING,
    DFS_DISK_STATE_HANGING,
    DFS_DISK_STATE_COUNT
};

/* A service is a program that works for the cluster as one of its clients. */
enum dfs_service_kind { DFS_SERVICE_BACKUP, DFS_SERVICE_MIRROR, DFS_SERVICE_GATEWAY, DFS_SERVICE_KINDS };
/* Only the leader assigns OVERDUE. */
enum dfs_service_state {
    DFS_SERVICE_OK,
    DFS_SERVICE_FAILED,
    DFS_SERVICE_STOPPED,
    DFS_SERVICE_OVERDUE,
    DFS_SERVICE_STATES
};
#define DFS_SERVICE_NAME_BYTES_MAX 128
#define DFS_SERVICES_PAGE_MAX 64

enum dfs_change { DFS_CHANGE_ADDED = 1, DFS_CHANGE_REMOVED, DFS_CHANGE_BAD, DFS_CHANGE_LAST = DFS_CHANGE_BAD };
/* Why metadata orders the removal of a copy. core/meta/copies/deletion.h has the rules. */
enum dfs_remove_reason {
    DFS_REMOVE_ORPHAN = 1,
    DFS_REMOVE_DELETED,
    DFS_REMOVE_EXCESS,
    DFS_REMOVE_BAD,
    DFS_REMOVE_LAST = DFS_REMOVE_BAD
};

/* The states of a data server, as they are sent and printed. */
#define DFS_NODE_STATE_MAP(X) X(JOINING) X(ACTIVE) X(SUSPECT) X(EVICTED) X(DRAINING) X(MAINTENANCE)
enum dfs_node_state {
#define X(name) DFS_NODE_##name,
    DFS_NODE_STATE_MAP(X)
#undef X
        DFS_NODE_STATE_COUNT
};
const char *dfs_node_state_name(enum dfs_node_state state);

#define DFS_SIZE_UNKNOWN UINT64_MAX

/* What a name stands for. In a question, ANY means a folder, or else anything else. */
enum dfs_kind {
    DFS_KIND_ANY,
    DFS_KIND_FILE,
    DFS_KIND_FOLDER,
    DFS_KIND_LINK,
    DFS_KIND_FIFO,
    DFS_KIND_SOCKET,
    DFS_KIND_LAST = DFS_KIND_SOCKET
};

/* Which attributes are given. */
#define DFS_SETS_MODE 1u
#define DFS_SETS_UID 2u
#define DFS_SETS_GID 4u
#define DFS_SETS_MODIFIED 8u
#define DFS_SETS_ALL 15u
/* Only in a commit: the file keeps its present mode, but for the bits that a write clears. */
#define DFS_SETS_NO_SET_ID 16u
/* Only in a commit: no program has chosen the modification time, so the server may advance it. */
#define DFS_SETS_WRITE_TIME 32u
#define DFS_SETS_OF_COMMIT (DFS_SETS_ALL | DFS_SETS_NO_SET_ID | DFS_SETS_WRITE_TIME)

/* No program has set the user or the group. A mount shows those of its options instead. */
#define DFS_NOBODY UINT32_MAX

/* What a commit does to the file that its upload names with `at`. */
enum dfs_edit {
    DFS_EDIT_NONE,    /* the upload names a path */
    DFS_EDIT_REPLACE, /* it is the new content, whatever the file holds */
    DFS_EDIT_CHANGE,  /* it is the new content if the file is still `expected`, or has only been appended to */
    DFS_EDIT_APPEND,  /* the upload goes after the end of the newest version */
    DFS_EDIT_SPILL,   /* it becomes a hidden version that the writer's next commit can reuse; the file is unchanged */
    DFS_EDIT_COMPACT, /* it has the same bytes as `base`, and replaces their extents; no version is created */
    DFS_EDIT_REBASE,  /* as SPILL, but its patches go onto `expected`, or with zeros there onto the newest version */
    DFS_EDIT_LAST = DFS_EDIT_REBASE
};

/* A generation has 24 bits, and a replacement adds one. This step therefore tells a mount that its announced truncation
 * was committed for it (TRUNCATING). */
static inline uint32_t dfs_generation_truncated(uint32_t generation)
{
    return (generation + 0x800000u) % 0xffffffu + 1;
}

/* A file is swapped when it gets a whole new content by its path, as from dfs put. That takes this longer step, so that
 * a mount can tell it from any likely number of truncations. */
#define DFS_GENERATION_SWAP 0x1000u

static inline uint32_t dfs_generation_swapped(uint32_t generation)
{
    return (generation + DFS_GENERATION_SWAP - 1) % 0xffffffu + 1;
}

static inline bool dfs_generations_have_swap(uint32_t earlier, uint32_t later)
{
    return (later + 0xffffffu - earlier) % 0xffffffu % 0x800000u >= DFS_GENERATION_SWAP;
}

/* How many inodes a data server's file system has left. Each replica needs one. */
enum dfs_inodes { DFS_INODES_PLENTY, DFS_INODES_FEW, DFS_INODES_NONE };

/* A spare upload has one placed block but no file yet; its commit ends it with UPLOAD_LOST. An
 * empty upload can use one too. */
enum dfs_spare {
    DFS_SPARE_NONE,
    DFS_SPARE_ASK, /* opens one for at most size_bytes; `at` only shows that the client may write somewhere */
    DFS_SPARE_USE, /* the spare of this operation becomes the described upload; UPLOAD_LOST if it does not suit */
    DFS_SPARE_LAST = DFS_SPARE_USE
};
/* Where the bytes of a patch come from: the next ones of the upload, nowhere, the same offsets of `base`, or the
 * commit's next source. */
enum dfs_patch_source {
    DFS_PATCH_UPLOAD,
    DFS_PATCH_HOLE,
    DFS_PATCH_BASE,
    DFS_PATCH_CLONE,
    DFS_PATCH_LAST = DFS_PATCH_CLONE
};
/* Which ranges EXTENTS lists: all but holes, those that were stored without a sync, or those worth compacting.
 * BUSY lists those worth compacting while the file is still being written. */
enum dfs_spans {
    DFS_SPANS_DATA,
    DFS_SPANS_UNSYNCED,
    DFS_SPANS_FRAGMENTED,
    DFS_SPANS_BUSY,
    DFS_SPANS_LAST = DFS_SPANS_BUSY
};
/* CREATE and REPLACE are the flags of setxattr(2). */
enum dfs_xattr_action {
    DFS_XATTR_SET,
    DFS_XATTR_CREATE,
    DFS_XATTR_REPLACE,
    DFS_XATTR_REMOVE,
    DFS_XATTR_LAST = DFS_XATTR_REMOVE
};
/* In the order of the words of the setting mount_mode. */
enum dfs_mount_mode { DFS_MOUNT_PRIVATE, DFS_MOUNT_POSIX };

/* The features of a cluster, in its journal and on the wire. */
#define DFS_FEATURE_ACLS 2u          /* files may have ACLs; it begins when all metadata servers enforce them */
#define DFS_FEATURE_STREAM_PAIR 128u /* the journal leaves etcd with only two metadata servers, which is less durable */
/* Every leader turns these on before it serves. They have names because the previous release tests for them. */
#define DFS_FEATURE_EXTENTS 1u
#define DFS_FEATURE_SNAPSHOTS 4u
#define DFS_FEATURE_FORMAT_7 8u
#define DFS_FEATURE_PACKS 16u
#define DFS_FEATURE_FORMAT_8 32u
#define DFS_FEATURE_STREAM 64u
#define DFS_FEATURE_ERASURE 256u
#define DFS_FEATURES_ALWAYS \
    (DFS_FEATURE_EXTENTS | DFS_FEATURE_SNAPSHOTS | DFS_FEATURE_FORMAT_7 | DFS_FEATURE_PACKS | DFS_FEATURE_FORMAT_8 | \
     DFS_FEATURE_STREAM | DFS_FEATURE_ERASURE)
#define DFS_FEATURES_ALL (DFS_FEATURES_ALWAYS | DFS_FEATURE_ACLS | DFS_FEATURE_STREAM_PAIR)

/* Flags of a control host. WITNESS: it runs only etcd. PRIMARY: its auth server is the primary. JOINING: it has not
 * started its servers yet. LEAVING: it is being removed. Other bits are stored for the control agents. */
#define DFS_HOST_WITNESS 1u
#define DFS_HOST_PRIMARY 2u
#define DFS_HOST_JOINING 4u
#define DFS_HOST_LEAVING 0x100u
/* Flags of the list. MOVED: the journal has arrived in the etcd that the control agents run. MOVED_BEFORE: it had
 * arrived there before a recovery or a restore; the metadata server sets this flag, and keeps it. */
#define DFS_HOSTS_MOVED 2u
#define DFS_HOSTS_MOVED_BEFORE 4u

/* What a new name does to one that is in its way. FILE: it atomically replaces anything but a directory, as a rename
 * does; a directory replaces nothing, and an upload needs no such flag. BESIDE: a file may have the name of a directory
 * and the reverse, and either may hide the index of snapshots. */
#define DFS_REPLACES_FILE 1u
#define DFS_REPLACES_BESIDE 2u
#define DFS_REPLACES_ALL 3u

/* UNDO: it keeps the state before a restore. TEMPORARY: it serves one copy, and is listed only with lists_temporary.
 * Both have limits of their own, and neither keeps its directory from being removed. */
enum dfs_snapshot_use {
    DFS_SNAPSHOT_ORDINARY,
    DFS_SNAPSHOT_UNDO,
    DFS_SNAPSHOT_TEMPORARY,
    DFS_SNAPSHOT_USE_LAST = DFS_SNAPSHOT_TEMPORARY
};

#define DFS_UNLIMITED UINT64_MAX

/* Locks of different classes never conflict. */
enum dfs_lock_class { DFS_LOCK_POSIX, DFS_LOCK_FLOCK, DFS_LOCK_CLASS_LAST = DFS_LOCK_FLOCK };
enum dfs_lock_type { DFS_LOCK_NONE, DFS_LOCK_SHARED, DFS_LOCK_EXCLUSIVE };

/* These lists are formatted by hand, because clang-format changes them anew at each run. */
/* clang-format off */

/* Parts ------------------------------------------------------------------------------------------------------------ */

/* X(NAME, name): the struct is `struct dfs_w_name`, the fields DFS_FIELDS_NAME */
#define DFS_PART_MAP(X) \
    X(BLOCK, block) \
    X(REPLICA, replica) \
    X(GRANT, grant) X(RECEIPT, receipt) X(FAILURE, failure) X(ORDER, order) X(NUMBER, number) X(CRC, crc) \
    X(GRANT_KEY, grant_key) X(TOKEN_KEY, token_key) X(STORED, stored) X(CHANGE, change) X(REMOVAL, removal) \
    X(REMOVED, removed) X(PLAN_BLOCK, plan_block) X(COPY_STATE, copy_state) X(STAT_BLOCK, stat_block) \
    X(ENTRY, entry) X(VERSION, version) X(NODE, node) X(FSCK_PATH, fsck_path) \
    X(EXPLAIN_BLOCK, explain_block) X(NOTE, note) X(LOST_GROUP, lost_group) X(BACKUP_FILE, backup_file) \
    X(BYTES_8, bytes_8) X(SERVER, server) X(MEMBER, member) \
    X(CHECK, check) X(TRASHED, trashed) X(SHARE, share) \
    X(ATTRIBUTES, attributes) X(ITEM, item) X(RUN, run) X(PROPERTY, property) \
    X(METADATA_SERVER, metadata_server) X(SEAL, seal) X(TAG_KEY, tag_key) X(TAG, tag) \
    X(STATE, state) X(LEASE, lease) X(EDIT, edit) X(PIN, pin) X(RANGE, range) X(SESSION, session) X(HOLD, hold) \
    X(SLICE, slice) X(SPAN, span) X(PATCH, patch) X(OLD_CLIENT, old_client) \
    X(DISK, disk) X(ADDRESS, address) X(HOST, host) X(SETTING, setting) X(SERVICE, service) X(QUOTA, quota) \
    X(LABEL, label) X(FOLDER_LABEL, folder_label) X(VERSIONING, versioning) \
    X(RELEASE_COUNT, release_count) X(LINKS, links) X(FILE_CLASS, file_class) X(DOMAIN, domain) X(INODE, inode) \
    X(SERVICE_REPORT, service_report) X(SERVICE_ENTRY, service_entry) X(TRASH_LIMIT, trash_limit) \
    X(TRASH_STATE, trash_state) X(GROWTH, growth) \
    X(SOURCE, source) X(PAST, past) X(SNAPSHOT, snapshot) X(SCHEDULE, schedule) X(OBJECT, object) \
    X(HOLDER, holder) X(FINDING, finding) \
    X(ORIGIN, origin) X(EXACT, exact) X(DETAILS, details) X(RETENTION, retention) X(DELETION, deletion) \
    X(MACHINE, machine)

#define DFS_FIELDS_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    NUM(S, index, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX - 1) NUM(S, generation, uint32_t, 4, 1, UINT32_MAX)

/* The place of a copy. `mac` is the grant's tag, made with that node's grant key. */
#define DFS_FIELDS_REPLICA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, incarnation) ADDR(S, addr) FIXED(S, mac, 16)

/* metadata -> client -> data: permits the bearer one operation on one block (core/wire/grant.h) */
#define DFS_FIELDS_GRANT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) \
    NUM(S, length_max_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    NUM(S, operation, uint8_t, 1, DFS_GRANT_READ, DFS_GRANT_LAST) \
    FIXED(S, bearer, 32) DFS_U64(NUM, S, epoch) DFS_U32(NUM, S, key_id) LIST(S, replicas, replica, DFS_REPLICAS_MAX)

/* data -> client -> metadata: proves that this node has stored this block (core/wire/grant.h) */
#define DFS_FIELDS_RECEIPT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) \
    NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    DFS_U32(NUM, S, crc32c) ID(S, node) DFS_U64(NUM, S, incarnation) DFS_U64(NUM, S, change) DFS_BOOL(NUM, S, durable) \
    DFS_U32(NUM, S, key_id) FIXED(S, mac, 16)

#define DFS_FIELDS_FAILURE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_STATUS_FIELD(NUM, S, status)

/* metadata -> source -> target: copy this block; a tag for each of the two */
#define DFS_FIELDS_ORDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) \
    NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    DFS_U32(NUM, S, crc32c) ID(S, source) DFS_U64(NUM, S, source_incarnation) ID(S, target) \
    DFS_U64(NUM, S, target_incarnation) DFS_U64(NUM, S, epoch) DFS_U32(NUM, S, key_id) FIXED(S, source_mac, 16) \
    FIXED(S, target_mac, 16)

#define DFS_FIELDS_NUMBER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, value)
#define DFS_FIELDS_CRC(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, crc32c)
#define DFS_FIELDS_GRANT_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, key_id) KEY(S, key, 32)
#define DFS_FIELDS_TOKEN_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, kid, DFS_KID_BYTES_MAX) TEXT(S, pem, DFS_PEM_BYTES_MAX)
#define DFS_FIELDS_STORED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX)
#define DFS_FIELDS_CHANGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, kind, uint8_t, 1, DFS_CHANGE_ADDED, DFS_CHANGE_LAST) \
    PART(S, block, block) NUM(S, length_bytes, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX) DFS_U32(NUM, S, crc32c)
#define DFS_FIELDS_REMOVAL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) NUM(S, reason, uint8_t, 1, DFS_REMOVE_ORPHAN, DFS_REMOVE_LAST)
#define DFS_FIELDS_REMOVED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status)
/* lost: no server has a copy, not even one that is away, so the client need not ask again. */
#define DFS_FIELDS_PLAN_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) DFS_U32(NUM, S, crc32c) DFS_BOOL(NUM, S, lost) \
    PART(S, grant, grant)
#define DFS_FIELDS_COPY_STATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) NUM(S, state, uint8_t, 1, 0, DFS_NODE_STATE_COUNT - 1)
#define DFS_FIELDS_STAT_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, index) \
    DFS_U32(NUM, S, generation) DFS_U32(NUM, S, length_bytes) DFS_U32(NUM, S, crc32c) LIST(S, replicas, copy_state, 64)
#define DFS_FIELDS_ENTRY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) \
    DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, version) DFS_U64(NUM, S, modified_ms) DFS_U32(NUM, S, blocks)
#define DFS_FIELDS_VERSION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, version) \
    ID(S, file) DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, created_ms) DFS_U64(NUM, S, removed_ms)
#define DFS_FIELDS_NODE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) \
    NUM(S, state, uint8_t, 1, 0, DFS_NODE_STATE_COUNT - 1) \
    DFS_U64(NUM, S, incarnation) TEXT(S, zone, DFS_ZONE_BYTES_MAX) ADDR(S, addr) DFS_U64(NUM, S, capacity_bytes) \
    DFS_U64(NUM, S, used_bytes) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, last_heartbeat_ms) \
    DFS_BOOL(NUM, S, fenced)
#define DFS_FIELDS_FSCK_PATH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_STATUS_FIELD(NUM, S, status)
#define DFS_FIELDS_EXPLAIN_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, index) \
    DFS_U32(NUM, S, copies) \
    DFS_U32(NUM, S, wanted) TEXT(S, why, DFS_WORDS_BYTES_MAX) TEXT(S, queue, DFS_WORDS_BYTES_MAX) \
    DFS_U64(NUM, S, position) DFS_U64(NUM, S, eta_ms)

/* The fields of a part never change. A message that needs more adds a list of another part. */
#define DFS_FIELDS_NOTE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) TEXT(S, words, DFS_WORDS_BYTES_MAX)
/* Blocks on data servers that no file has, by the epoch that drew their file ids (core/meta/copies/deletion.h). due_ms:
 * wall time at which metadata removes them by itself; 0: only an operator does. */
#define DFS_FIELDS_LOST_GROUP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, mark) DFS_U64(NUM, S, epoch) DFS_BOOL(NUM, S, foreign) DFS_U64(NUM, S, blocks) \
    DFS_U64(NUM, S, bytes) \
    DFS_U64(NUM, S, due_ms)
/* With the streamed journal, the leader is IN_SYNC too. */
enum dfs_standby_role { DFS_STANDBY_OF_ETCD, DFS_STANDBY_IN_SYNC, DFS_STANDBY_SPARE };

/* One of several metadata servers. behind: batches of the journal that it has not applied. unsaved: batches since its
 * newest checkpoint; UINT64_MAX: it has none. silent_ms: since it said something last. nodes: data servers that it
 * hears. */
#define DFS_FIELDS_METADATA_SERVER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) ADDR(S, addr) DFS_BOOL(NUM, S, leads) DFS_U64(NUM, S, behind) DFS_U64(NUM, S, unsaved) \
    DFS_U64(NUM, S, silent_ms) \
    DFS_U32(NUM, S, nodes)
#define DFS_FIELDS_BACKUP_FILE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_FILE_NAME_BYTES_MAX) DFS_U64(NUM, S, size_bytes)
/* A removed or replaced version. due_ms: wall time at which it expires. replaced: the path has a
 * current version. */
#define DFS_FIELDS_TRASHED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, removed_ms) \
    DFS_U64(NUM, S, due_ms) DFS_BOOL(NUM, S, replaced)
/* Eight bytes of a file as one number; the first byte is the highest. */
#define DFS_FIELDS_BYTES_8(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, value)
/* Something that is wrong. name: such as LOST_BLOCKS. node: the data server that it is about, or zeros. remedy: what to
 * do. */
#define DFS_FIELDS_CHECK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_CHECK_NAME_BYTES_MAX) ID(S, node) TEXT(S, words, DFS_WORDS_BYTES_MAX) \
    TEXT(S, remedy, DFS_WORDS_BYTES_MAX)
/* What a data server has of all blocks, and what would be its share. */
#define DFS_FIELDS_SHARE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, has_bytes) DFS_U64(NUM, S, share_bytes)
/* Names a data server in a list. */
#define DFS_FIELDS_MEMBER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, node)
/* A data server, for people. name: empty when it never told one. free_bytes: of its disk. own_bytes: of the blocks that
 * metadata knows there. gone: why it is not there, as far as metadata knows; gone_ms: since when, by the wall clock; 0:
 * it is there. certificate_ends_ms: wall time, 0: not known. answer_us: how long it takes to answer, 0: not known;
 * slow: longer than the others. */
#define DFS_FIELDS_SERVER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) NUM(S, state, uint8_t, 1, 0, DFS_NODE_STATE_COUNT - 1) \
    DFS_U64(NUM, S, incarnation) TEXT(S, zone, DFS_ZONE_BYTES_MAX) ADDR(S, addr) DFS_U64(NUM, S, capacity_bytes) \
    DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, own_bytes) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, last_heartbeat_ms) \
    DFS_BOOL(NUM, S, fenced) DFS_BOOL(NUM, S, draining) TEXT(S, gone, DFS_WORDS_BYTES_MAX) DFS_U64(NUM, S, gone_ms) \
    DFS_U64(NUM, S, certificate_ends_ms) DFS_U64(NUM, S, answer_us) DFS_BOOL(NUM, S, slow)

/* What programs may set. mode: permission bits. modified_ns: since 1970, as an int64_t. */
#define DFS_FIELDS_ATTRIBUTES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, mode, uint32_t, 4, 0, 07777) DFS_U32(NUM, S, uid) DFS_U32(NUM, S, gid) DFS_U64(NUM, S, modified_ns)
/* What programs see of a name. kind: not ANY. entry: stays the same while the file or folder exists,
 * whatever is written to it and wherever it is moved; no other one has it. changed_ns: the last change of anything
 * here. target: of a link. The fields from size_bytes on are zeros for a folder. */
#define DFS_FIELDS_ITEM(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) DFS_U64(NUM, S, entry) \
    PART(S, attributes, attributes) DFS_U64(NUM, S, changed_ns) TEXT(S, target, DFS_TARGET_BYTES_MAX) \
    DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, version) ID(S, file) DFS_U32(NUM, S, blocks)

/* Blocks of which a new version consists, in order. version 0: of this upload; otherwise of that version of the path
 * that the message names. */
#define DFS_FIELDS_RUN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, version) DFS_U32(NUM, S, first) NUM(S, count, uint32_t, 4, 1, DFS_BLOCKS_PER_FILE_MAX)

/* A name and a text that somebody has given a version of a file. */
#define DFS_FIELDS_PROPERTY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_PROPERTY_NAME_BYTES_MAX) TEXT(S, value, DFS_PROPERTIES_BYTES_MAX)

/* The key of a sealed block; zeros: the block is not sealed. */
#define DFS_FIELDS_SEAL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) KEY(S, key, 32)

/* The key of the tags for one replica of a block, and the tag of one chunk for it (core/wire/grant.h). */
#define DFS_FIELDS_TAG_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) KEY(S, key, 32)
#define DFS_FIELDS_TAG(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) FIXED(S, bytes, 16)

/* Complements the item of a file. generation: changes when the content is replaced, not when it is edited.
 * is_reserved: it has not been committed yet. is_removed: it has no name any more. is_async: as in LOOKED.
 * is_read_only: the account may not write it; only lookups and listings say so.
 * is_sliced: it consists of slices and holes, and the item's `blocks` counts the slices. other_names: its hard links,
 * less one. Of a directory, only has_xattrs is set. */
#define DFS_FIELDS_STATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, generation) DFS_BOOL(NUM, S, is_reserved) DFS_BOOL(NUM, S, is_removed) DFS_BOOL(NUM, S, is_async) \
    DFS_BOOL(NUM, S, is_read_only) \
    DFS_BOOL(NUM, S, is_sliced) DFS_U64(NUM, S, hole_bytes) DFS_U16(NUM, S, other_names) DFS_BOOL(NUM, S, has_xattrs)

/* Nothing in the directory `entry` changes for DFS_LEASE_NS, except by this session or after a RECALL. The ID stays the
 * same as long as other clients have changed only names that were recalled singly, also beyond the lease's end. ID 0:
 * there is no lease. */
#define DFS_FIELDS_LEASE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, entry) DFS_U64(NUM, S, id)

/* base: the version whose blocks the runs reuse. appended: the last so many blocks of a CHANGE go after whatever others
 * have appended. keeps_previous: the version before it stays in the trash. changed_ns: the ctime that the writer
 * shows.
 *
 * An upload with `is_patch` takes the first keep_bytes of `base`, extends them with a hole to least_bytes, applies the
 * commit's patches, and appends the uploaded bytes that those have not used. merges: a CHANGE starts from the newest
 * version instead, provided that it has this generation.
 *
 * For TRUNCATING, `merges` means two more things. A REPLACE conflicts if the newest version has this generation.
 * A CHANGE without patches only appends, although it sends the whole file. */
#define DFS_FIELDS_EDIT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, kind, uint8_t, 1, 0, DFS_EDIT_LAST) ID(S, base) ID(S, expected) DFS_U32(NUM, S, appended) \
    DFS_BOOL(NUM, S, keeps_previous) DFS_U64(NUM, S, changed_ns) \
    NUM(S, keep_bytes, uint64_t, 8, 0, INT64_MAX) NUM(S, least_bytes, uint64_t, 8, 0, INT64_MAX) \
    DFS_BOOL(NUM, S, merges) DFS_U32(NUM, S, generation)

#define DFS_FIELDS_PIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file)
#define DFS_FIELDS_INODE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, entry)

/* Uncommitted writes that extend the file `entry` to `size_bytes`, by at most `growth_bytes`, and store `new_bytes`. */
#define DFS_FIELDS_GROWTH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, entry) DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, growth_bytes) DFS_U64(NUM, S, new_bytes)
#define DFS_GROWTHS_MAX 32

/* A lock on the bytes first..last. */
#define DFS_FIELDS_RANGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, lock_class, uint8_t, 1, 0, DFS_LOCK_CLASS_LAST) NUM(S, type, uint8_t, 1, DFS_LOCK_NONE, DFS_LOCK_EXCLUSIVE) \
    DFS_U64(NUM, S, first) DFS_U64(NUM, S, last)

/* A session, for operators. silent_ms: since it was last renewed. locks, reservations: numbers of files. */
#define DFS_FIELDS_SESSION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, id) TEXT(S, user, DFS_USER_BYTES_MAX) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) \
    DFS_BOOL(NUM, S, is_mount) DFS_U64(NUM, S, silent_ms) DFS_U32(NUM, S, pins) DFS_U32(NUM, S, locks) \
    DFS_U32(NUM, S, reservations)

/* What a session holds on one file. ranges: how many it has locked; `range` is the first. */
#define DFS_FIELDS_HOLD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, entry) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, reserves) DFS_U32(NUM, S, ranges) \
    PART(S, range, range)

/* The bytes of a file at `offset` are those of a block from `skip` on. */
#define DFS_FIELDS_SLICE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, offset, uint64_t, 8, 0, INT64_MAX) NUM(S, skip, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX) \
    NUM(S, length, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX)
/* The bytes from..to of a file, without `to`. */
#define DFS_FIELDS_SPAN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, from, uint64_t, 8, 0, INT64_MAX) NUM(S, to, uint64_t, 8, 0, INT64_MAX)
/* A range that a commit overwrites. The patches of a commit ascend, are not empty, and end within least_bytes. */
#define DFS_FIELDS_PATCH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, from, uint64_t, 8, 0, INT64_MAX) NUM(S, to, uint64_t, 8, 0, INT64_MAX) \
    NUM(S, source, uint8_t, 1, 0, DFS_PATCH_LAST)
/* Bytes of a version that a clone takes. */
#define DFS_FIELDS_SOURCE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, offset, uint64_t, 8, 0, INT64_MAX) NUM(S, length, uint64_t, 8, 0, INT64_MAX)
/* Where an item of a snapshot is. tick: of the snapshot, or DFS_TICK_INDEX (snapshot.h). folder: the number of the
 * directory itself, or of the one that contains the file. These two address it in requests. entry: its inode number in
 * the live tree. until: neither it nor anything below it changed before this tick. */
#define DFS_FIELDS_PAST(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, tick, uint64_t, 8, 1, UINT64_MAX) DFS_U64(NUM, S, folder) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, until)
/* path: of the directory that has it. folder: the number that the requested directory has in it, for the part PAST.
 * due_ms: the wall time at which it expires if the service is not interrupted; 0: never. */
#define DFS_FIELDS_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_SNAPSHOT_NAME_BYTES_MAX) DFS_U64(NUM, S, tick) \
    DFS_U64(NUM, S, folder) TEXT(S, account, DFS_USER_BYTES_MAX) DFS_U64(NUM, S, created_ms) DFS_U64(NUM, S, due_ms) \
    DFS_BOOL(NUM, S, is_protected)
/* failure: why its last run made no snapshot; empty: it did. */
#define DFS_FIELDS_SCHEDULE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_SCHEDULE_NAME_BYTES_MAX) DFS_U64(NUM, S, every_ms) \
    DFS_U64(NUM, S, keep_ms) TEXT(S, failure, DFS_WORDS_BYTES_MAX)
/* An entry of OBJECTS_PAGE. The item's name is its whole path, and that of a directory ends in '/'. */
#define DFS_FIELDS_OBJECT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, item, item) LIST(S, properties, property, DFS_OBJECT_PROPERTIES_MAX)
/* A client that should be upgraded. The port of `addr` is 0. seen_ms: the wall time of its last message. */
#define DFS_FIELDS_OLD_CLIENT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) ADDR(S, addr) DFS_U16(NUM, S, version) DFS_U64(NUM, S, seen_ms)

#define DFS_FIELDS_ADDRESS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ADDR(S, addr)

/* A control host: the identities and addresses of its servers. A witness has port 0 for `meta` and `auth`. */
#define DFS_FIELDS_HOST(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) DFS_U32(NUM, S, flags) ID(S, meta_node) ADDR(S, meta) \
    ID(S, auth_node) ADDR(S, auth) ADDR(S, etcd) DFS_U64(NUM, S, etcd_member)

/* A cluster-wide setting, as numbers of core/conf/settings.h. is_set: `value` is stored in the cluster. Otherwise it
 * equals file_value, which is from the leader's configuration file or the default. */
#define DFS_FIELDS_SETTING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_SETTING_NAME_BYTES_MAX) DFS_U64(NUM, S, value) DFS_BOOL(NUM, S, is_set) \
    DFS_U64(NUM, S, file_value)

/* An auth server or etcd member. is_first: the primary, or etcd's leader. failure: empty if it responds. */
#define DFS_FIELDS_SERVICE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_WORDS_BYTES_MAX) DFS_BOOL(NUM, S, is_first) TEXT(S, failure, DFS_WORDS_BYTES_MAX)

/* The usage and limits of a directory or an account. A limit may be DFS_UNLIMITED. pending_bytes: of open uploads. */
#define DFS_FIELDS_QUOTA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_account) TEXT(S, name, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, files) DFS_U64(NUM, S, bytes) \
    DFS_U64(NUM, S, trash_bytes) DFS_U64(NUM, S, pending_bytes) DFS_U64(NUM, S, files_max) DFS_U64(NUM, S, bytes_max)

/* The limit on a directory's trash. Zeros: none. */
#define DFS_FIELDS_TRASH_LIMIT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_limited) DFS_U64(NUM, S, bytes)

/* bytes: the sizes of the listed versions. yields: trash_when_full is "expire". reach_ms: versions that were removed
 * up to this time have expired for a write; 0: none within trash_keep. backup_is_incomplete: the newest backup lists
 * such a version. */
#define DFS_FIELDS_TRASH_STATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, bytes) DFS_U64(NUM, S, keep_ms) DFS_BOOL(NUM, S, yields) DFS_U64(NUM, S, reach_ms) \
    DFS_BOOL(NUM, S, backup_is_incomplete)

/* period_ms: the time between two reports; 0: as before, at first none. restart_error: why a gateway could not
 * restart. http: as in core/meta/targets.h. */
#define DFS_FIELDS_SERVICE_REPORT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, kind, uint8_t, 1, 0, DFS_SERVICE_KINDS - 1) TEXT(S, name, DFS_SERVICE_NAME_BYTES_MAX) \
    NUM(S, state, uint8_t, 1, 0, DFS_SERVICE_STATES - 1) TEXT(S, error, DFS_WORDS_BYTES_MAX) DFS_U32(NUM, S, release) \
    NUM(S, period_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) TEXT(S, restart_error, DFS_WORDS_BYTES_MAX) ADDR(S, http)

/* account: empty for a control host. The times are wall times; succeeded_ms 0: never. */
#define DFS_FIELDS_SERVICE_ENTRY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, report, service_report) TEXT(S, account, DFS_USER_BYTES_MAX) DFS_U64(NUM, S, reported_ms) \
    DFS_U64(NUM, S, succeeded_ms)

/* The hard links that an account has made, and their limit. Zeros for a directory. */
#define DFS_FIELDS_LINKS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, count) DFS_BOOL(NUM, S, is_limited) DFS_U64(NUM, S, max)

/* Files with the same replication and a similar size. size: 0 is below 10 KB, and each next one ten times as large; the
 * last has no limit. bytes: of one replica of each block. */
#define DFS_CENSUS_SIZES 8
#define DFS_CENSUS_CLASSES 72
#define DFS_FIELDS_FILE_CLASS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, replicas, uint8_t, 1, 1, DFS_REPLICAS_MAX) NUM(S, size, uint8_t, 1, 0, DFS_CENSUS_SIZES - 1) \
    DFS_U64(NUM, S, files) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, bytes)
/* Where a data server runs. host: empty if its IP address names the host. filesystem: equal for servers that share
 * their free space; 0: it has its own. */
#define DFS_FIELDS_DOMAIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_U64(NUM, S, filesystem)
/* The disk of a metadata server. state: enum dfs_disk_state; newer servers may report others. */
#define DFS_FIELDS_DISK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, state) DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, free_bytes)

/* How many servers run a release (core/wire/release.h). */
#define DFS_FIELDS_RELEASE_COUNT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, release) DFS_U32(NUM, S, servers)

/* The content key and the ID of a version, usually in another cluster, that a file was copied from. The server stores
 * them without checking, and drops them with any change of the content. Zeros: none. */
#define DFS_FIELDS_ORIGIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, key) ID(S, file)
/* xattrs: are all set. classes: DFS_XATTRS_...; of these, the entry keeps and inherits no others. The mode is stored as
 * given, unless a default ACL is inherited as the access ACL. origin: of a regular file; zeros change nothing. */
#define DFS_FIELDS_EXACT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, classes) TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) PART(S, origin, origin)
/* key: of a regular file, a hash of its size and slices. Files with equal keys have equal bytes. A clone that shares
 * every block has the key of its source. is_lost: a block has no replica that can be read. has_old_secret: a block
 * is sealed, but not with the current secret. xattrs, properties: as XATTRS and PROPERTIES return them. */
#define DFS_FIELDS_DETAILS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, key) PART(S, origin, origin) DFS_BOOL(NUM, S, is_lost) DFS_BOOL(NUM, S, has_old_secret) \
    TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES) LIST(S, properties, property, DFS_PROPERTIES_MAX)
/* Why a snapshot exists. is_expired: only holds keep it. held_ms, holder: the wall time at which the last of its holds
 * lapses, and the account of that hold. */
#define DFS_FIELDS_RETENTION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, use) DFS_BOOL(NUM, S, is_expired) DFS_U32(NUM, S, holds) DFS_U64(NUM, S, held_ms) \
    TEXT(S, holder, DFS_USER_BYTES_MAX)
/* More about an entry of the trash. parent_modified_ns: the time that its directory had before the removal; 0:
 * unknown. original: the version that the name led to. It differs from `file` if that version kept other names,
 * so entries with the same original were hard links. linked: a name that the original still has; empty: none. */
#define DFS_FIELDS_DELETION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, parent_modified_ns) ID(S, file) ID(S, original) \
    TEXT(S, linked, DFS_PATH_BYTES_MAX)

/* A replica in a FINDING. status: the outcome of reading it. Replicas with the same content have the same group, which
 * counts from 1; 0: the content is not known. */
#define DFS_HOLDERS_MAX 32

enum dfs_versioning { DFS_VERSIONING_OFF, DFS_VERSIONING_ENABLED, DFS_VERSIONING_SUSPENDED };
enum dfs_retention_mode { DFS_RETENTION_NONE, DFS_RETENTION_GOVERNANCE, DFS_RETENTION_COMPLIANCE };

/* Of a bucket. mode, and either days or years: the retention that new versions get by default. */
#define DFS_RETENTION_DAYS_MAX 36500
#define DFS_FIELDS_VERSIONING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, state, uint8_t, 1, 0, DFS_VERSIONING_SUSPENDED) DFS_BOOL(NUM, S, has_lock) \
    NUM(S, mode, uint8_t, 1, 0, DFS_RETENTION_COMPLIANCE) NUM(S, days, uint16_t, 2, 0, DFS_RETENTION_DAYS_MAX) \
    NUM(S, years, uint8_t, 1, 0, DFS_RETENTION_DAYS_MAX / 365)

/* The form in which the blocks below a directory are to be stored. This is a disk format. */
enum dfs_label {
    DFS_LABEL_NONE, DFS_LABEL_CODED, DFS_LABEL_REPLICATED, DFS_LABEL_FAST, DFS_LABEL_LAST = DFS_LABEL_FAST
};

/* For the journal. folder: the directory's number. */
#define DFS_FIELDS_FOLDER_LABEL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, folder) DFS_U8(NUM, S, label)

/* A labelled directory, or with the label NONE the coded blocks that are below none. The figures are bytes of blocks.
 * done: in the label's form. waiting: to be converted. The others keep their replicas because they are too young, too
 * small, also used outside of coded directories, of files with a replication of their own, or damaged. */
#define DFS_FIELDS_LABEL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U8(NUM, S, label) DFS_U64(NUM, S, done) DFS_U64(NUM, S, waiting) \
    DFS_U64(NUM, S, young) DFS_U64(NUM, S, small) DFS_U64(NUM, S, shared) DFS_U64(NUM, S, chosen) \
    DFS_U64(NUM, S, damaged)
#define DFS_FIELDS_HOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_STATUS_FIELD(NUM, S, status) DFS_U8(NUM, S, group)
/* A block of the version `file`, in which it supplies the bytes from `offset` on. is_old: that version is not current.
 * kept: the outcome of `keep`. NOT_FOUND: that server has no verified replica. UNAVAILABLE: some replicas are still
 * being compared. */
#define DFS_FIELDS_FINDING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) ID(S, file) DFS_U64(NUM, S, version) DFS_BOOL(NUM, S, is_old) \
    DFS_U64(NUM, S, offset) DFS_U32(NUM, S, length_bytes) DFS_BOOL(NUM, S, is_sealed) DFS_BOOL(NUM, S, is_disputed) \
    DFS_STATUS_FIELD(NUM, S, kept) LIST(S, holders, holder, DFS_HOLDERS_MAX)

/* A host. stops: the services that would stop without it. is_stoppable: it can be rebooted now. */
enum { DFS_STOPS_READS = 1, DFS_STOPS_WRITES = 2, DFS_STOPS_METADATA = 4, DFS_STOPS_LOGINS = 8 };
#define DFS_FIELDS_MACHINE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) DFS_U8(NUM, S, stops) DFS_BOOL(NUM, S, is_down) \
    DFS_BOOL(NUM, S, is_stoppable)

/* clang-format on */

#endif
