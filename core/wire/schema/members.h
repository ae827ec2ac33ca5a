/* members.h - messages between data servers and the leader. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_MEMBERS_H
#define DFS_CORE_WIRE_SCHEMA_MEMBERS_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* data -> metadata, the first message on the control connection. journal_seen: the newest synced journal position that
 * metadata ever told this node; an older journal is answered by OLDER_JOURNAL. store_lost: the node's marker is gone,
 * so it has no blocks. */
#define DFS_FIELDS_M_JOIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, version, uint16_t, 2, 1, UINT16_MAX) \
    ID(S, cluster) \
    ID(S, node) ID(S, boot) ADDR(S, addr) TEXT(S, zone, DFS_ZONE_BYTES_MAX) DFS_U64(NUM, S, capacity_bytes) \
    DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, journal_seen) DFS_BOOL(NUM, S, store_lost)

/* As JOIN. journal_seen: the newest position that metadata ever told this data server. mark_seen: the mark of the
 * epoch of that position; 0: none. accept: follow this journal even if it is older (--accept-older-journal). name:
 * what people call this server. host: its failure domain below the zone; empty: the IP
 * address of `addr`.
 * filesystem: equal for data servers that report the same free space; 0: its space is its own, or that is not known.
 * disk: as filesystem, but also set by a server with a configured capacity.
 * release: see core/wire/release.h. http: see core/meta/targets.h.
 * path, device: of its disk, for people; empty: not known.
 * Answered by JOINED_2 or by STATUS; of these only SUPERSEDED and DFS_REASON_REMOVED end the data server. */
#define DFS_FIELDS_M_JOIN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, least, uint16_t, 2, 1, UINT16_MAX) NUM(S, most, uint16_t, 2, 1, UINT16_MAX) DFS_U64(NUM, S, features) \
    ID(S, cluster) ID(S, node) ID(S, boot) ADDR(S, addr) TEXT(S, zone, DFS_ZONE_BYTES_MAX) \
    DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, journal_seen) \
    DFS_U64(NUM, S, mark_seen) DFS_BOOL(NUM, S, store_lost) DFS_BOOL(NUM, S, accept) DFS_U64(NUM, S, incarnation) \
    TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_U64(NUM, S, filesystem) \
    DFS_U32(NUM, S, release) ADDR(S, http) DFS_BOOL(NUM, S, is_fast) DFS_U64(NUM, S, disk) \
    TEXT(S, path, DFS_DISK_PATH_BYTES_MAX) TEXT(S, device, DFS_DISK_DEVICE_BYTES_MAX)
#define DFS_FIELDS_M_JOINED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, incarnation) \
    DFS_U64(NUM, S, epoch) \
    NUM(S, interval_ns, uint64_t, 8, 1, UINT64_MAX) DFS_U64(NUM, S, journal) KEY(S, heartbeat_key, 32) \
    LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX)

/* journal: the newest synced position; 0 as long as this epoch has changed no file. wall_ms: metadata's wall clock,
 * by which tokens are judged (core/base/token_clock.h). auth_away_ms:
 * for how long auth has not answered metadata; 0: it answers.
 * is_early: the server gets new blocks during its inventory, so it must not hold back BLOCK_EVENTS. */
#define DFS_FIELDS_M_JOINED_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U16(NUM, S, version) DFS_U64(NUM, S, features) DFS_U64(NUM, S, incarnation) DFS_U64(NUM, S, epoch) \
    DFS_U64(NUM, S, mark) NUM(S, interval_ns, uint64_t, 8, 1, UINT64_MAX) DFS_U64(NUM, S, journal) \
    KEY(S, heartbeat_key, 32) LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) \
    LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX) DFS_U64(NUM, S, wall_ms) DFS_U64(NUM, S, auth_away_ms) \
    DFS_BOOL(NUM, S, is_early)

/* metadata -> data: the newest synced position, when the next heartbeat would bring it too late. That is so after the
 * first change of an epoch, and when metadata or the data server stops. Also sent when wall_ms and
 * auth_away_ms, as in JOINED_2, are not what the data server reckons. Not answered.
 * rejected: a reader could not decrypt this replica. The data server records that on its disk and reports it in
 * BLOCK_EVENTS, also after each inventory. It keeps serving the replica until it is overwritten or removed. */
#define DFS_FIELDS_M_POSITION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, journal) DFS_U64(NUM, S, mark) DFS_U64(NUM, S, wall_ms) DFS_U64(NUM, S, auth_away_ms) \
    LIST(S, rejected, block, 1)

/* Continues an incarnation after its control connection broke. `change`: the last change number. */
#define DFS_FIELDS_M_RESUME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) ID(S, node) ID(S, boot) DFS_U64(NUM, S, incarnation) DFS_U64(NUM, S, change)

/* With OK, the data server sends the BLOCK_EVENTS after `applied`. With any other status it must JOIN again. */
#define DFS_FIELDS_M_RESUMED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, applied)

/* metadata -> data: the current keys. Answered at once by STATUS, so metadata also uses it to test the connection. */
#define DFS_FIELDS_M_KEYS_UPDATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX)

/* data -> metadata: the data server is about to stop. Answered by STATUS. */
#define DFS_FIELDS_M_LEAVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, incarnation)

/* `mac` comes last in HEARTBEAT and HEARTBEAT_ACK. It is the tag over all bytes before it, made with the heartbeat key
 * of the incarnation. */
#define DFS_FIELDS_M_HEARTBEAT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) \
    DFS_U64(NUM, S, incarnation) \
    DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, free_bytes) DFS_U32(NUM, S, load) \
    DFS_U64(NUM, S, change) DFS_U64(NUM, S, digest) DFS_U64(NUM, S, blocks) DFS_BOOL(NUM, S, fenced) \
    FIXED(S, mac, 16)

/* applied: metadata's map has all changes up to this number, so the data server may forget them. */
#define DFS_FIELDS_M_HEARTBEAT_ACK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) \
    DFS_U64(NUM, S, incarnation) \
    DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, journal) DFS_U64(NUM, S, applied) \
    FIXED(S, mac, 16)

/* The list of all blocks on the disk, in pages 0, 1, ..., bad copies included. INVENTORY_END has the change number
 * `change` for which the list is right. BLOCK_EVENTS after `change` follow it.
 * Each page and the end are answered by STATUS. The data server has at most eight unanswered pages. Only if the end was
 * answered with OK can it RESUME later; otherwise it JOINs again.
 * digest: the exclusive-or of dfs_block_digest over all listed blocks. ADDED and REMOVED change it, BAD does not. */
#define DFS_FIELDS_M_INVENTORY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, page) LIST(S, blocks, stored, DFS_INVENTORY_PAGE_MAX)
#define DFS_FIELDS_M_INVENTORY_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, pages) DFS_U64(NUM, S, count) DFS_U64(NUM, S, digest) DFS_U64(NUM, S, change)

/* LOCATED names the good replicas among `blocks` that belong to the inventory under way. */
#define DFS_FIELDS_M_LOCATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, blocks, block, DFS_INVENTORY_PAGE_MAX)
#define DFS_FIELDS_M_LOCATED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, blocks, stored, DFS_INVENTORY_PAGE_MAX)

/* Changes first, first+1, ..., without gaps within an incarnation. The request id is 0 and there is no answer.
 * BAD: the copy is damaged or gone. It stays on the list until metadata orders its removal and REMOVED follows. With
 * length_bytes 0 it was never in the inventory. With crc32c DFS_IO no checksum was wrong, but the copy cannot be read.
 * With crc32c DFS_BLOCK_LOST the copy is intact as far as the server can tell, but metadata has rejected it (POSITION).
 * A bad copy that is written again or can be read again is reported as REMOVED and ADDED. */
#define DFS_FIELDS_M_BLOCK_EVENTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, first) LIST(S, changes, change, DFS_EVENTS_PAGE_MAX)

/* These four have the request id 0. PROBED repeats `node` and `serial`; UNAVAILABLE: the prober could not try.
 * is_standby: `node` is a metadata server, to which the prober only connects, unless `echoes` asks for an ECHO.
 * Port 0 then means the address at which it has joined. TOO_LARGE: the connection opened, but no ECHO returned. */
#define DFS_FIELDS_M_PROBE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) ADDR(S, addr) DFS_U64(NUM, S, serial) DFS_BOOL(NUM, S, is_standby) DFS_BOOL(NUM, S, echoes)
#define DFS_FIELDS_M_PROBED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, serial) DFS_STATUS_FIELD(NUM, S, status)

/* The reply has the same padding. That of an auth server also has its struct dfs_obstacle. */
#define DFS_ECHO_BYTES 16384
#define DFS_FIELDS_M_ECHO(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, padding, DFS_ECHO_BYTES) DFS_U8(NUM, S, obstacle) TEXT(S, words, DFS_OBSTACLE_BYTES_MAX)
/* A struct dfs_obstacle. It has the request id 0, and holds until the next one or the end of the process. */
#define DFS_FIELDS_M_REHEARSED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, obstacle) TEXT(S, words, DFS_OBSTACLE_BYTES_MAX)
/* Holds until the next one or the next JOIN; at first all fields are 0. inodes: enum dfs_inodes. sync_ms: what even the
 * fastest recent sync took, or how long the disk has hung; 0: it is fast. has_read_errors: in many blocks.
 * has_many_readers: at some time in the last few seconds.
 * scrubbed_s: wall time at which the last complete scrub ended; 0: none.
 * overhead_bytes: roughly what the store takes on the disk beyond the lengths of its blocks.
 * eventual_bytes: the free space once packs have been rewritten; 0: no rewrite would free any. Unlike the number of
 * dead bytes, this stays right while rewrites change the free space that heartbeats report. */
#define DFS_FIELDS_M_CONDITION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, inodes, uint8_t, 1, 0, DFS_INODES_NONE) DFS_U32(NUM, S, sync_ms) DFS_BOOL(NUM, S, has_read_errors) \
    DFS_BOOL(NUM, S, wants_scrub) DFS_BOOL(NUM, S, has_many_readers) \
    DFS_U64(NUM, S, scrubbed_s) DFS_U64(NUM, S, overhead_bytes) DFS_U64(NUM, S, eventual_bytes)
/* urgent_ms: for so long, deleted blocks are to be erased from packs promptly.
 * short_ms: for so long, a write or repair waits for the space that rewrites can free. */
#define DFS_FIELDS_M_PACKING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, urgent_ms) DFS_U32(NUM, S, short_ms)
/* Counts logs and packs, and holds like CONDITION. damaged: found damaged or missing recently. unreadable: the start
 * could not read them. corrupt: they have no usable record; while there are any, the message is repeated. stuck: they
 * are obsolete, but cannot be removed. */
#define DFS_FIELDS_M_PACK_DAMAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, damaged) DFS_U32(NUM, S, unreadable) DFS_U32(NUM, S, corrupt) DFS_U32(NUM, S, stuck)
#define DFS_FIELDS_M_DISCARD_PACKS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_SCRUB(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_COPY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, order, order) ADDR(S, target_addr)
#define DFS_FIELDS_M_COPY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status) LIST(S, receipts, receipt, 1)
#define DFS_FIELDS_M_REMOVE_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, blocks, removal, DFS_REMOVE_PAGE_MAX)

/* As REMOVE_BLOCK. heartbeat: the newest of this data server that metadata had when it decided. If the data server has
 * sent two newer ones, it refuses the removals that are left. */
#define DFS_FIELDS_M_REMOVE_BLOCK_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, heartbeat) LIST(S, blocks, removal, DFS_REMOVE_PAGE_MAX)
#define DFS_FIELDS_M_REMOVE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) LIST(S, blocks, removed, 256)

/* metadata -> data: asks to read the whole block and check it, before surplus copies elsewhere are removed. */
#define DFS_FIELDS_M_VERIFY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) \
    PART(S, block, block) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) DFS_U32(NUM, S, crc32c)
#define DFS_FIELDS_M_VERIFY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status)

/* clang-format on */

#endif
