/* replicas.h - checking, moving and removing replicas. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_REPLICAS_H
#define DFS_CORE_WIRE_SCHEMA_REPLICAS_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* The file `prefix`, and all files below the folder `prefix`. */
#define DFS_FIELDS_M_FSCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) TEXT(S, after, DFS_PATH_BYTES_MAX)

/* paths: the damaged files, and with status OK those that are whole but have misplaced replicas. With `more`, a last
 * entry with status OK only says where the next page begins. EXISTS: replicas differ. */
#define DFS_FIELDS_M_FSCK_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) \
    DFS_U64(NUM, S, files) \
    DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, whole) DFS_U64(NUM, S, under) DFS_U64(NUM, S, missing) \
    DFS_U64(NUM, S, corrupt) DFS_U64(NUM, S, orphans) LIST(S, paths, fsck_path, DFS_LIST_PAGE_MAX)
#define DFS_FIELDS_M_EXPLAIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U32(NUM, S, first_block)
#define DFS_FIELDS_M_EXPLAIN_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, blocks, explain_block, 64)
#define DFS_FIELDS_M_DRAIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) ID(S, node) DFS_BOOL(NUM, S, on)

/* A data server that is permanently gone leaves the list. force: also if the last copies of blocks may be there.
 * revoke: it may be a member still; it is none from now on, and never again. stays_out: it can return only with
 * a certificate that replaces its present one. Answered by CHANGED. */
#define DFS_FIELDS_M_FORGET(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) ID(S, node) DFS_BOOL(NUM, S, force) DFS_BOOL(NUM, S, revoke) \
    TEXT(S, service, DFS_SERVICE_NAME_BYTES_MAX) /* if not empty, forget this instead of `node` */ \
    DFS_BOOL(NUM, S, stays_out)

/* Begins or ends moving blocks to emptier data servers, or asks how far it is. */
enum dfs_rebalance {
    DFS_REBALANCE_ASK, DFS_REBALANCE_BEGIN, DFS_REBALANCE_END, DFS_REBALANCE_LAST = DFS_REBALANCE_END
};
#define DFS_FIELDS_M_REBALANCE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, action, uint8_t, 1, 0, DFS_REBALANCE_LAST)

/* left_bytes: what some data servers have beyond their shares. shares: of the servers that take part. */
#define DFS_SHARES_MAX 1024
#define DFS_FIELDS_M_REBALANCE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, runs) DFS_U64(NUM, S, left_bytes) DFS_U64(NUM, S, moving) DFS_U64(NUM, S, moved_blocks) \
    DFS_U64(NUM, S, moved_bytes) DFS_U64(NUM, S, bytes_per_s) LIST(S, shares, share, DFS_SHARES_MAX)

/* One page of the file `path` and, if is_recursive, of the files below that directory. SET gives them `replicas`. RAISE
 * gives the cluster's setting to the low files: those that have fewer replicas, but were not set to fewer. Both may be
 * repeated. after: `last` of the previous page. */
enum dfs_replication_action { DFS_REPLICATION_ASK, DFS_REPLICATION_SET, DFS_REPLICATION_RAISE };
#define DFS_FIELDS_M_REPLICATION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, after, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_recursive) \
    NUM(S, action, uint8_t, 1, 0, DFS_REPLICATION_RAISE) NUM(S, replicas, uint8_t, 1, 0, DFS_REPLICAS_MAX)

/* The figures are of this page, after the change. last: empty on the last page. files_with: at index N - 1, the files
 * whose weakest block is to have N replicas. short_blocks, surplus_blocks: have yet to gain or lose replicas.
 * shared_blocks: keep more for another version. low: the low files; status is unused. cluster_low: of all files,
 * if the client may read them all. A walk of the root ends with the old versions, which old_changed and old_low count;
 * `last` then begins with a slash. */
#define DFS_FIELDS_M_REPLICATION_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, last, DFS_PATH_BYTES_MAX) DFS_U32(NUM, S, files) DFS_U32(NUM, S, changed) \
    LIST(S, files_with, number, DFS_REPLICAS_MAX) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, short_blocks) \
    DFS_U64(NUM, S, surplus_blocks) DFS_U64(NUM, S, shared_blocks) LIST(S, low, fsck_path, DFS_LIST_PAGE_MAX) \
    DFS_U8(NUM, S, setting) DFS_U64(NUM, S, cluster_low) DFS_U32(NUM, S, old_changed) DFS_U32(NUM, S, old_low)

/* Lists the blocks that belong to no file, with one group for each epoch. Needs mode 'a' on the whole cluster. */
#define DFS_FIELDS_M_LOST(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, after)
#define DFS_FIELDS_M_LOST_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, groups, lost_group, 256)

/* Removes the blocks of one group at once. Answered by CHANGED. */
#define DFS_FIELDS_M_LOST_REMOVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, mark)

/* is_uncached: the replica is read from the disk, even if it is in memory. digest: its SHA-256, with the status OK. */
#define DFS_DIGEST_BYTES 32
#define DFS_FIELDS_M_VERIFY_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_VERIFY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_BOOL(NUM, S, is_uncached)
#define DFS_FIELDS_M_VERIFY_DONE_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_VERIFY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) FIXED(S, digest, DFS_DIGEST_BYTES)

/*
 * Needs mode 'a' on the whole cluster. check: any ID. Each action may be repeated.
 *
 *   SELECT  adds the blocks of one page of files, as in FSCK. An empty prefix adds all blocks, including those of old
 *           versions. The first page creates the check. REFUSED: too many are running.
 *   RUN     verifies the selected blocks. The reply comes when that is complete, or after a second.
 *   END     forgets the check, as does a long silence.
 *
 * UPLOAD_LOST: the leader does not know the check, so the client must start again.
 */
enum dfs_deep_action { DFS_DEEP_SELECT, DFS_DEEP_RUN, DFS_DEEP_END };
#define DFS_FIELDS_M_DEEP_CHECK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, check) NUM(S, action, uint8_t, 1, 0, DFS_DEEP_END) TEXT(S, prefix, DFS_PATH_BYTES_MAX) \
    TEXT(S, after, DFS_PATH_BYTES_MAX)
/* more: the action must be repeated, SELECT with this `after`. bytes: of all replicas of the selected blocks.
 * verified, corrupt, unverified: count replicas; a block without any counts as one unverified. uncompared: always 0.
 * differing: counts blocks. unlisted: blocks with corrupt or unverified replicas that FINDINGS omits, because there
 * are too many. */
#define DFS_FIELDS_M_DEEP_CHECKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) TEXT(S, after, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, bytes) \
    DFS_U64(NUM, S, done_bytes) DFS_U64(NUM, S, verified) DFS_U64(NUM, S, corrupt) DFS_U64(NUM, S, unverified) \
    DFS_U64(NUM, S, uncompared) DFS_U64(NUM, S, differing) DFS_U64(NUM, S, unlisted)

/* Lists the disputed blocks of all versions at `prefix`, in no order. With `check`, it lists what that deep check has
 * found instead. keep: a data server, or zeros; the replicas that differ from its own are rejected. Both need mode 'a'
 * on the whole cluster. epoch, next: as in the previous page; zeros at first. A new leader starts from the
 * beginning. */
#define DFS_FINDINGS_PAGE_MAX 32
#define DFS_FIELDS_M_FINDINGS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) ID(S, check) ID(S, keep) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, next)
/* next 0: this is the last page. A page may be empty. */
#define DFS_FIELDS_M_FINDINGS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, next) LIST(S, findings, finding, DFS_FINDINGS_PAGE_MAX)

/* clang-format on */

#endif
