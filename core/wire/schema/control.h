/* control.h - control hosts, settings, features and backups. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_CONTROL_H
#define DFS_CORE_WIRE_SCHEMA_CONTROL_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* revision: counts the changes. flags: stored for the control agents. is_shared: the journal is in etcd.
 * ready: a bit for each host whose metadata server responds and has the metadata. auth_edition: as in the journal.
 * in_sync: a bit for each host in the in-sync set; 0: the journal is not streamed. */
#define DFS_FIELDS_M_HOSTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_HOSTS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, revision) DFS_U32(NUM, S, flags) LIST(S, hosts, host, DFS_METADATA_MAX) \
    LIST(S, revoked, member, DFS_REVOKED_MAX) ID(S, leader) DFS_BOOL(NUM, S, is_shared) DFS_U32(NUM, S, ready) \
    DFS_U64(NUM, S, auth_edition) DFS_U32(NUM, S, in_sync)

/* Replaces the list if it still has this revision; otherwise PRECONDITION_FAILED. Identities that leave it are
 * revoked. */
#define DFS_FIELDS_M_SET_HOSTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, revision) DFS_U32(NUM, S, flags) LIST(S, hosts, host, DFS_METADATA_MAX)

/* OK: `node` is the leader, or the leader is now handing over to it. */
#define DFS_FIELDS_M_HAND_OVER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node)

/* The standby `node` returns it with `is_reply`. It has no tag: the nonce ties a reply to its probe. */
#define DFS_FIELDS_M_STANDBY_PROBE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, nonce) DFS_BOOL(NUM, S, is_reply)

/* user and secret: of a join token, or empty if the sender's certificate authorizes it. A refusal is a STATUS. */
#define DFS_FIELDS_M_CONTROL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_PASSWORD_BYTES_MAX) SECRET(S, json, DFS_CONTROL_BYTES_MAX)
#define DFS_FIELDS_M_CONTROL_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, json, DFS_CONTROL_BYTES_MAX)
#define DFS_FIELDS_M_SETTINGS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)

/* in_file: bit N is set if the leader's configuration file names settings[N], even with the default value.
 * backup_recipient: public keys, one on each line; empty: it is not set. webhook: its URL, or empty. */
#define DFS_FIELDS_M_SETTINGS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, settings, setting, DFS_SETTINGS_PAGE_MAX) DFS_U64(NUM, S, in_file) \
    TEXT(S, backup_recipient, DFS_RECIPIENT_BYTES_MAX) SECRET(S, webhook, DFS_WEBHOOK_BYTES_MAX)

/* is_set 0: the configuration files apply again. text: the value of these two, which are not numbers. */
#define DFS_BACKUP_RECIPIENT "backup_recipient"
#define DFS_WEBHOOK "webhook"
#define DFS_FIELDS_M_SET_SETTING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, name, DFS_SETTING_NAME_BYTES_MAX) DFS_BOOL(NUM, S, is_set) DFS_U64(NUM, S, value) \
    SECRET(S, text, DFS_RECIPIENT_BYTES_MAX)

/* See core/meta/admin/webhook.h. is_able: the agent could send now. serial, ledger: its newest list of the problems
 * that were sent. has_delivered, failure: the outcome of its last attempt, if it has not reported that yet. */
#define DFS_FIELDS_M_WEBHOOK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_able) DFS_U64(NUM, S, serial) TEXT(S, ledger, DFS_WEBHOOK_LEDGER_BYTES_MAX) \
    DFS_BOOL(NUM, S, has_delivered) TEXT(S, failure, DFS_WORDS_BYTES_MAX)

/* edition: changes whenever the URL is set. has_failed: the last attempt of any agent. ledger: only if it is newer. */
#define DFS_FIELDS_M_WEBHOOK_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, url, DFS_WEBHOOK_BYTES_MAX) DFS_U64(NUM, S, edition) DFS_BOOL(NUM, S, is_sender) \
    DFS_BOOL(NUM, S, has_failed) DFS_U64(NUM, S, serial) TEXT(S, ledger, DFS_WEBHOOK_LEDGER_BYTES_MAX)

/* enable: DFS_FEATURE_..., which cannot be disabled again; 0 changes nothing. REFUSED: it cannot begin yet. */
#define DFS_FIELDS_M_FEATURES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, enable)

/* since_ms: the wall time at which this server became the leader. more: it has forgotten the least recent clients.
 * clients: those that cannot read extents. mounts, more_mounts: likewise, the newer mounts that do not enforce ACLs. */
#define DFS_FIELDS_M_FEATURES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, features) DFS_U64(NUM, S, since_ms) DFS_BOOL(NUM, S, more) \
    LIST(S, clients, old_client, DFS_OLD_CLIENTS_MAX) \
    DFS_BOOL(NUM, S, more_mounts) LIST(S, mounts, old_client, DFS_OLD_CLIENTS_MAX)

/*
 * A backup is the newest checkpoint and the journal after it, read while metadata serves. BACKUP makes a checkpoint and
 * is answered by BACKUP_FILES when the files are complete. BACKUP_READ reads one of them. Metadata keeps the files
 * until BACKUP_END, or until it has not heard of `operation` for long.
 * After a lost connection the client may repeat all three, and gets the same answers. They need mode 'a' on the whole
 * cluster.
 */
/* mark and batch: what a standby that fetches a checkpoint has. Refused (OLDER_JOURNAL) if the journal lacks that.
 * wants_progress: the reply may be BACKUP_PENDING, after which the client asks again. */
#define DFS_FIELDS_M_BACKUP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, mark) DFS_U64(NUM, S, batch) DFS_BOOL(NUM, S, wants_progress)
#define DFS_FIELDS_M_BACKUP_PENDING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)

/* The files contain all that was committed up to `position`, at wall time `taken_ms`. */
#define DFS_FIELDS_M_BACKUP_FILES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, position) DFS_U64(NUM, S, taken_ms) LIST(S, files, backup_file, 64)
#define DFS_FIELDS_M_BACKUP_READ(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, name, DFS_FILE_NAME_BYTES_MAX) DFS_U64(NUM, S, offset)

/* count: bytes of the file from `offset` on. Each item has eight of them, and zeros fill the last item. Fewer than
 * DFS_BACKUP_PAGE_BYTES mean the end of the file. */
#define DFS_FIELDS_M_BACKUP_DATA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, offset) NUM(S, count, uint32_t, 4, 0, DFS_BACKUP_PAGE_BYTES) \
    LIST(S, bytes, bytes_8, DFS_BACKUP_PAGE_BYTES / 8)

/* done: the client has the whole backup on stable storage; it repeats position and time. Answered by STATUS.
 * place: where it is. One that is only on a control host's system disk does not count in the status. */
enum dfs_backup_place { DFS_BACKUP_ELSEWHERE, DFS_BACKUP_ON_SYSTEM_DISK, DFS_BACKUP_ON_DATA_DISKS };
#define DFS_FIELDS_M_BACKUP_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_BOOL(NUM, S, done) DFS_U64(NUM, S, position) DFS_U64(NUM, S, taken_ms) \
    NUM(S, place, uint8_t, 1, 0, DFS_BACKUP_ON_DATA_DISKS)

/* The chunks of an archive go in order over one connection, each after the reply to the previous one. They are encoded
 * as in BACKUP_DATA. The first has count 0, and offers the archive. UNAVAILABLE: another one is arriving. REFUSED: the
 * store is on the system disk, which the sender does not accept. It needs a metadata server's certificate, and
 * protocol 10. */
#define DFS_FIELDS_M_STORE_ARCHIVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, taken_ms, uint64_t, 8, 1, INT64_MAX) NUM(S, size_bytes, uint64_t, 8, 1, INT64_MAX) \
    DFS_BOOL(NUM, S, accepts_system_disk) DFS_U64(NUM, S, offset) \
    NUM(S, count, uint32_t, 4, 0, DFS_BACKUP_PAGE_BYTES) LIST(S, bytes, bytes_8, DFS_BACKUP_PAGE_BYTES / 8)

/* offset: of the next chunk. At size_bytes, this archive or a slightly newer one is on stable storage.
 * is_on_system_disk: the store shares its file system with the server's configuration. */
#define DFS_FIELDS_M_ARCHIVE_STORED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, offset) DFS_BOOL(NUM, S, is_on_system_disk)

/* The bulk, if any, has whole batches from `first` on. The standby's batches before `first` are the leader's; 0: that
 * is not known yet. epoch, draw, revision: as in the term. ask: grows with each message. is_stuck: this is no sign of
 * life. must_fetch: the leader cannot send the next batch. See core/meta/failover/stream.h. */
#define DFS_FIELDS_M_STREAM(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, draw) DFS_U64(NUM, S, revision) DFS_U64(NUM, S, ask) \
    DFS_U64(NUM, S, committed) DFS_U64(NUM, S, first) DFS_BOOL(NUM, S, is_stuck) DFS_BOOL(NUM, S, must_fetch)

/* ask: of the newest STREAM. matched: up to this batch, the standby has the leader's journal. durable: and up to this
 * one on stable storage; 0: its files have a gap. streams: it has read a term with an in-sync set.
 * applied, mark: its newest committed batch, and the epoch of that. position: of its newest batch. */
#define DFS_FIELDS_M_STREAM_ACK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, ask) DFS_U64(NUM, S, matched) DFS_U64(NUM, S, durable) DFS_BOOL(NUM, S, streams) \
    DFS_U64(NUM, S, applied) DFS_U64(NUM, S, mark) DFS_U64(NUM, S, position)

/* mark and batch: as in BACKUP. checkpoint 0: answered by BACKUP_FILES, or by NOT_FOUND if the leader has none that is
 * of use. Otherwise by BACKUP_DATA. Unlike a backup, it works while nothing can be committed. */
#define DFS_FIELDS_M_FETCH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, mark) DFS_U64(NUM, S, batch) DFS_U64(NUM, S, checkpoint) DFS_U64(NUM, S, offset)

/* clang-format on */

#endif
