/* content.h - uploads, read plans, extents and clones. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_CONTENT_H
#define DFS_CORE_WIRE_SCHEMA_CONTENT_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* block_size_bytes 0: metadata chooses (dfs_blocks_count in core/wire/grant.h). if_version is used with DFS_IF_VERSION
 * only. */
#define DFS_FIELDS_M_PUT_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) \
    DFS_U64(NUM, S, size_bytes) NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) NUM(S, precondition, uint8_t, 1, 0, DFS_IF_LAST) \
    DFS_U64(NUM, S, if_version) NUM(S, block_size_bytes, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX)

/* As PUT_OPEN. With in_folder the file is stored in the folder that is there now, even if that is moved during the
 * upload. composed: the upload has only the new blocks of a file, of any lengths up to block_size_bytes; size_bytes
 * is unknown, and the commit says which blocks the file consists of. Answered by PUT_PLAN. file: continue this
 * upload, which an earlier start of metadata began; `placed`: the first block that was not placed then. Zeros: a new
 * upload. secret: as PUT_PLAN_2 said it of that upload. at: the file that the upload edits or replaces, wherever it
 * is at the commit; `path` and the precondition are then not used. is_patch: see the part EDIT.
 * rewrites: the version of which the upload has unchanged bytes, whose replication and encryption it keeps; or
 * zeros.
 * separates_links: other hard links of the file at `path` keep their content; with DFS_SEPARATES_ALL, so do its open
 * descriptors. fills_reservation: with IF_ABSENT, a name that a mount has only reserved counts as absent. is_object
 * and the next three: see "the S3 gateway" below.
 * is_exact: the commit is REFUSED if its sources use a block only in part, as after a compaction since PLAN_CLONE. */
#define DFS_SEPARATES_ALL 2
#define DFS_FIELDS_M_PUT_OPEN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, size_bytes) \
    NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) \
    NUM(S, precondition, uint8_t, 1, 0, DFS_IF_LAST) DFS_U64(NUM, S, if_version) \
    NUM(S, block_size_bytes, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX) DFS_BOOL(NUM, S, in_folder) \
    DFS_BOOL(NUM, S, composed) ID(S, file) NUM(S, placed, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX) \
    DFS_U32(NUM, S, secret) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_BOOL(NUM, S, is_patch) \
    NUM(S, spare, uint8_t, 1, 0, DFS_SPARE_LAST) ID(S, rewrites) \
    NUM(S, separates_links, uint8_t, 1, 0, DFS_SEPARATES_ALL) DFS_BOOL(NUM, S, fills_reservation) \
    DFS_BOOL(NUM, S, is_object) DFS_BOOL(NUM, S, discards) TEXT(S, required, DFS_PATH_BYTES_MAX + 1) \
    TEXT(S, consumed, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_exact) LIST(S, revives, past, 1) \
    NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL) DFS_BOOL(NUM, S, requires_sealed) \
    DFS_BOOL(NUM, S, knows_versions)

/* `file` and `epoch` name the upload from now on. `grants` are for the first blocks; the client asks for more with
 * PUT_PLACE. If the size is unknown, `blocks` is 0, and the client asks for places as it goes. ack and durability are
 * those that metadata will apply.
 * With a known size, block i has size*(i+1)/blocks - size*i/blocks bytes, so that blocks differ by at most one byte. */
#define DFS_FIELDS_M_PUT_PLAN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, epoch) \
    DFS_U64(NUM, S, lease_ns) DFS_U32(NUM, S, block_size_bytes) DFS_U32(NUM, S, blocks) \
    NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) \
    NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX)

/* As PUT_PLAN, of an upload whose blocks the client seals. key: of the file, from which those of its blocks are
 * derived. secret: the number of the data secret from which metadata has derived it. tag_keys: as in PUT_PLACED_2. */
#define DFS_FIELDS_M_PUT_PLAN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch) \
    DFS_U64(NUM, S, lease_ns) DFS_U32(NUM, S, block_size_bytes) DFS_U32(NUM, S, blocks) \
    NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) \
    NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX) \
    NUM(S, secret, uint32_t, 4, 1, UINT32_MAX) KEY(S, key, 32) \
    LIST(S, tag_keys, tag_key, DFS_PLACEMENT_PAGE_MAX * DFS_REPLICAS_MAX)

/* Asks for places of new blocks in generation 1: first .. first+count-1. With generation > 1 it asks for a new place of
 * block `first`, not on the nodes in `excluded`. */
#define DFS_FIELDS_M_PUT_PLACE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, epoch) \
    DFS_U32(NUM, S, first) NUM(S, count, uint32_t, 4, 1, DFS_PLACEMENT_PAGE_MAX) \
    NUM(S, generation, uint32_t, 4, 1, UINT32_MAX) LIST(S, excluded, failure, 64)
#define DFS_FIELDS_M_PUT_PLACED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, first) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX)

/* As PUT_PLACED. tag_keys: one for each replica of each grant with DFS_GRANT_CHECKED, in their order. The client
 * shows them to no data server. */
#define DFS_FIELDS_M_PUT_PLACED_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, first) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX) \
    LIST(S, tag_keys, tag_key, DFS_PLACEMENT_PAGE_MAX * DFS_REPLICAS_MAX)

/* The receipts of an upload, in pages. The final page has `last`; the others are answered by STATUS. digest: crc32c of
 * the whole file. */
#define DFS_FIELDS_M_PUT_COMMIT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, epoch) \
    DFS_BOOL(NUM, S, last) DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) \
    LIST(S, receipts, receipt, DFS_RECEIPT_PAGE_MAX)

/* As PUT_COMMIT, with attributes of the new version. What is not set stays as it was at this path. Of a composed
 * upload, the runs of the last page are the file; `from` is the path of the versions that they name, empty: the path
 * of the upload. size_bytes, blocks and digest are those of the file. properties: of the new version; those of the
 * one before it are not kept. once: it is a stream, or cannot be sent again. The final page is answered by
 * PUT_DONE_2. edit: of an upload with `at` or `is_patch`. patches: a page of them, from number first_patch on;
 * size_bytes, blocks and digest are then those of the uploaded bytes. sources: one for each CLONE patch of the page,
 * with its length. REFUSED: one has a block that PLAN_CLONE would list even with shares_all. is_unfinished: of an
 * edit, as in FINISH. */
#define DFS_FIELDS_M_PUT_COMMIT_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch) DFS_BOOL(NUM, S, last) DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) \
    DFS_U32(NUM, S, digest) LIST(S, receipts, receipt, DFS_RECEIPT_PAGE_MAX) \
    NUM(S, sets, uint32_t, 4, 0, DFS_SETS_OF_COMMIT) PART(S, attributes, attributes) \
    TEXT(S, from, DFS_PATH_BYTES_MAX) LIST(S, runs, run, DFS_RUNS_PAGE_MAX) \
    LIST(S, properties, property, DFS_PROPERTIES_MAX) DFS_BOOL(NUM, S, once) PART(S, edit, edit) \
    DFS_U32(NUM, S, first_patch) LIST(S, patches, patch, DFS_PATCHES_PAGE_MAX) \
    LIST(S, sources, source, DFS_SOURCES_PAGE_MAX) LIST(S, exact, exact, 1) DFS_BOOL(NUM, S, is_unfinished)

/* With status BLOCK_LOST, `lost` names the blocks to place again. replicas_durable: the number of durable copies of the
 * block with the fewest. */
#define DFS_FIELDS_M_PUT_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) \
    ID(S, file) \
    DFS_U64(NUM, S, version) DFS_U32(NUM, S, blocks) DFS_U8(NUM, S, replicas_durable) LIST(S, lost, number, 1024)

/* As PUT_DONE. item: as it is now, if this version is still the current one, or the commit was an edit; otherwise
 * zeros.
 * previous: the version to which an edit was applied; zeros in the reply to a repeated commit.
 * may_compact: enough has changed that the client should ask EXTENTS for fragmented ranges. words: may explain a
 * refusal.
 * touched_ns: the new time of the directory, in which the file has become visible; or 0.
 * quota_size: as in QUOTA_CHECKED, for a commit by entry. */
#define DFS_FIELDS_M_PUT_DONE_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) ID(S, file) \
    DFS_U64(NUM, S, version) DFS_U32(NUM, S, blocks) DFS_U8(NUM, S, replicas_durable) LIST(S, lost, number, 1024) \
    PART(S, item, item) PART(S, state, state) ID(S, previous) \
    DFS_BOOL(NUM, S, may_compact) \
    TEXT(S, words, DFS_WORDS_BYTES_MAX) DFS_U64(NUM, S, touched_ns) DFS_U64(NUM, S, quota_size) \
    DFS_U64(NUM, S, object_version)
#define DFS_FIELDS_M_PUT_ABORT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch)

/* version 0: the newest. first_block: the block with which this page begins. */
#define DFS_FIELDS_M_GET_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) DFS_U32(NUM, S, first_block)

/* As GET_OPEN. file: this one, wherever it is now, also in the trash; zeros: what is at the path. offset: the page
 * begins with the block that has this byte, and first_block is not used; 0: it is. A sliced version is always paged
 * by offset, and not beyond `end` unless that is 0. */
#define DFS_FIELDS_M_GET_OPEN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) ID(S, file) DFS_U32(NUM, S, first_block) \
    DFS_U64(NUM, S, offset) DFS_U64(NUM, S, end)
#define DFS_FIELDS_M_GET_PLAN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) DFS_U32(NUM, S, first_block) \
    DFS_U64(NUM, S, first_offset) LIST(S, plan, plan_block, DFS_PLACEMENT_PAGE_MAX)

/* As GET_PLAN. The blocks may have ids of other files, and any lengths. Lengths are those of the file's bytes; a
 * sealed block is longer on data servers, and its checksum is that of the bytes there. seals: one for each block of
 * `plan`; empty: none of them is sealed.
 * is_sliced: the page describes first_offset..end_offset, with one slice for each block of `plan` and holes between
 * them. There is no digest.
 * Compaction may change the slices of a version between two pages, but not its bytes.
 * is_partial: data servers are down or still reporting their blocks, so a later plan may name more replicas. */
#define DFS_FIELDS_M_GET_PLAN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) DFS_U32(NUM, S, first_block) \
    DFS_U64(NUM, S, first_offset) LIST(S, plan, plan_block, DFS_PLACEMENT_PAGE_MAX) PART(S, item, item) \
    LIST(S, seals, seal, DFS_PLACEMENT_PAGE_MAX) \
    DFS_BOOL(NUM, S, is_sliced) DFS_U64(NUM, S, end_offset) LIST(S, slices, slice, DFS_PLACEMENT_PAGE_MAX) \
    DFS_BOOL(NUM, S, is_partial)

/* client -> metadata: reports a copy that was bad, missing, or not sent in time */
#define DFS_FIELDS_M_BLOCK_BAD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) ID(S, node) DFS_STATUS_FIELD(NUM, S, status)

/* As BLOCK_BAD. stays_closed: the checksums of the copy were right, and it came through TLS, but it does not open
 * with the key of the block. */
#define DFS_FIELDS_M_BLOCK_BAD_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) ID(S, node) DFS_STATUS_FIELD(NUM, S, status) DFS_BOOL(NUM, S, stays_closed)
#define DFS_FIELDS_M_STAT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) DFS_U32(NUM, S, first_block)
#define DFS_FIELDS_M_STAT_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, created_ms) DFS_U32(NUM, S, block_size_bytes) \
    DFS_U8(NUM, S, copies_wanted) NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) DFS_U32(NUM, S, blocks_total) \
    DFS_U32(NUM, S, first_block) LIST(S, blocks, stat_block, 256)

/* As STAT, for a version in any place. */
#define DFS_FIELDS_M_LAYOUT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U32(NUM, S, first_block)
#define DFS_FIELDS_M_EXTENTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, which, uint8_t, 1, 0, DFS_SPANS_LAST) DFS_U64(NUM, S, offset)

/* The ranges between `offset` and `next`, where the next page begins. UINT64_MAX: this is the last page. */
#define DFS_FIELDS_M_EXTENTS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, spans, span, DFS_SPANS_PAGE_MAX)

/* Outside the listed ranges, both versions have the same bytes up to the end of the shorter one. Inside them, they may
 * too, because stored blocks are compared, not their content. NOT_FOUND: one of the versions is gone. */
#define DFS_FIELDS_M_COMPARE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) ID(S, other) DFS_U64(NUM, S, offset)

/* Lists the ranges that cannot be shared, as offsets in the concatenation of the sources, from `offset` on. Without
 * shares_all, these include blocks that their source does not use completely. Two ranges are joined if at most
 * join_bytes and no hole lie between them. NOT_FOUND: a source is gone. BAD_REQUEST: it is shorter, or no regular
 * file. */
#define DFS_FIELDS_M_PLAN_CLONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, sources, source, DFS_SOURCES_PAGE_MAX) DFS_U64(NUM, S, offset) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) DFS_BOOL(NUM, S, shares_all) DFS_U64(NUM, S, join_bytes)

/* clang-format on */

#endif
