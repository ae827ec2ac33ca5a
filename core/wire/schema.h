/*
 * schema.h - all messages between the machines. Their fields are in schema/, by subject.
 *
 * A message has one row in the table and one list of fields. Structs, the codec, client commands, the dispatch of the
 * metadata server, printers, goldens and the Wireshark dissector are generated from them. Numbers never change, so a new
 * message goes at the end. core/README.md has the recipe for a new request.
 *
 * The fields of messages numbered below 100 never change. The others can grow: a new field goes at the end and must
 * allow zero. A reader ignores fields that it does not know, and reads zeros (empty texts and lists) for fields that an
 * older sender left out.
 *
 * Some messages below 100 have more fields in a second encoding with its own frame type (EXTENDED). Such a message
 * still has one number and one struct, with the fields of both encodings. Its member `is_extended` selects the encoding
 * when it is sent, and is set when it is decoded; fields that the encoding lacks are not sent, and decode as zero. The
 * choice has a meaning for STATUS, CHANGED, PUT_PLAN, PUT_PLACED, BLOCK_READ, BLOCK_DATA, COPY, VERIFY and VERIFY_DONE.
 * All others are sent in the second encoding.
 *
 * HELLO_2 and JOIN_2 offer a range of versions; WELCOME and JOINED_2 name the one that both sides use (version.h).
 *
 * Kinds of field (each is a macro parameter of a field list; its first argument, S, is the struct the field stands in):
 *   NUM(name, type, width, min, max)   unsigned, big endian, refused outside min..max
 *   ID(name)                           16 bytes
 *   ADDR(name)                         struct dfs_addr: 16 bytes and a port
 *   FIXED(name, count)                 bytes of fixed length (tags, fingerprints)
 *   KEY(name, count)                   the same, secret: printers show "***"
 *   TEXT(name, max)                    struct dfs_text: 2 bytes of length, then UTF-8 without NUL; points into the frame
 *   SECRET(name, max)                  the same, secret
 *   PART(name, part)                   a struct of schema/parts.h in place
 *   LIST(name, part, max)              2 bytes of count, then parts; `name` and `name_count`; decoded into the link's arena
 */
#ifndef DFS_CORE_WIRE_SCHEMA_H
#define DFS_CORE_WIRE_SCHEMA_H

#include "core/wire/schema/auth.h"
#include "core/wire/schema/blocks.h"
#include "core/wire/schema/connection.h"
#include "core/wire/schema/content.h"
#include "core/wire/schema/control.h"
#include "core/wire/schema/history.h"
#include "core/wire/schema/members.h"
#include "core/wire/schema/names.h"
#include "core/wire/schema/replicas.h"
#include "core/wire/schema/sessions.h"
#include "core/wire/schema/status.h"
#include "core/wire/schema/storage.h"
#include "core/wire/schema/usage.h"

/* These lists are formatted by hand, because clang-format changes them anew at each run. */
/* clang-format off */

/* Messages ------------------------------------------------------------------------------------------------------------- */

/*
 * The table of messages, in ascending order of their numbers. There are four kinds of row:
 *
 *   MESSAGE(number, NAME, name, encodings, description)
 *       Declares DFS_MSG_NAME and `struct dfs_m_name`, which has the fields DFS_FIELDS_M_NAME.
 *       encodings: ONE, or BOTH for a message that also has an EXTENDED row.
 *   REPLY(the same)
 *       A message that the metadata server sends to a client.
 *   REQUEST(the same, REPLY, admission, flags, verb)
 *       A request of a client that the metadata server answers with one REPLY, or with STATUS. Also declares the client
 *       command DFS_CLIENT_NAME, whose argument is the struct, and the handler meta_on_name.
 *       admission: INTENT: meta_intent_name declares what the request needs (core/meta/admit/admit.h). For a request
 *       that has no path and changes nothing, ADMIN (mode 'a' on the whole cluster) or ANY (a valid token) is enough.
 *       verb: begins the client's error messages.
 *   EXTENDED(type, TYPE, NAME, name, old_fields, description)
 *       The second encoding of the message NAME: frame type DFS_TYPE_TYPE, with the fields DFS_FIELDS_M_TYPE.
 *       old_fields: SUBSET, or VERSION if the first encoding also has the field `version`.
 */
#define DFS_MESSAGES(MESSAGE, REPLY, REQUEST, EXTENDED) \
    /* Any stream */ \
    MESSAGE(1, STATUS, status, BOTH, "The general reply: success, or the reason for a failure.") \
    MESSAGE(2, HELLO, hello, BOTH, "Opens a connection to a metadata or data server and identifies the sender.") \
    /* Client and auth server */ \
    MESSAGE(10, LOGIN, login, ONE, "A client logs in with a user name and a password.") \
    MESSAGE(11, REFRESH, refresh, ONE, "A client requests a new token before its token expires.") \
    MESSAGE(12, TOKEN, token, ONE, "The auth server issues a token.") \
    MESSAGE(13, KEYS_GET, keys_get, ONE, "A server requests the public keys that verify tokens.") \
    MESSAGE(14, KEYS, keys, BOTH, "The public keys that verify tokens.") \
    /* Client and metadata server */ \
    MESSAGE(20, PUT_OPEN, put_open, BOTH, "A client begins an upload.") \
    REPLY(21, PUT_PLAN, put_plan, BOTH, "Tells a client where to store the first blocks of an upload.") \
    MESSAGE(22, PUT_PLACE, put_place, ONE, "A client asks where to store further blocks, or a block whose write failed.") \
    REPLY(23, PUT_PLACED, put_placed, BOTH, "Tells a client which data servers will store the blocks.") \
    MESSAGE(24, PUT_COMMIT, put_commit, BOTH, "A client has stored all blocks and commits the file.") \
    REPLY(25, PUT_DONE, put_done, BOTH, "The file is committed, or some blocks must be written again.") \
    MESSAGE(26, PUT_ABORT, put_abort, ONE, "A client cancels an upload.") \
    MESSAGE(27, GET_OPEN, get_open, BOTH, "A client requests the locations of a file's blocks.") \
    REPLY(28, GET_PLAN, get_plan, BOTH, "A paginated list of a file's blocks and replicas.") \
    MESSAGE(29, BLOCK_BAD, block_bad, BOTH, "A client reports a corrupt, missing or slow replica.") \
    REQUEST(30, STAT, stat, ONE, "A client requests the size, version and blocks of a file.", \
            STAT_DONE, INTENT, DFS_QUIET, "stat") \
    REPLY(31, STAT_DONE, stat_done, ONE, "The size, version and blocks of a file.") \
    REQUEST(32, LIST, list, ONE, "A client lists the paths that begin with a prefix.", \
            LIST_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(33, LIST_PAGE, list_page, ONE, "A paginated list of paths.") \
    REQUEST(34, MOVE, move, ONE, "A client moves a file.", \
            CHANGED, INTENT, DFS_ONCE, "move") \
    REQUEST(35, REMOVE, remove, ONE, "A client moves a file to the trash.", \
            CHANGED, INTENT, DFS_ONCE, "remove") \
    REQUEST(36, RESTORE, restore, ONE, "A client restores a version from the trash.", \
            CHANGED, INTENT, DFS_ONCE, "restore") \
    REQUEST(37, VERSIONS, versions, ONE, "A client lists the versions of a path.", \
            VERSIONS_PAGE, INTENT, 0, "versions") \
    REPLY(38, VERSIONS_PAGE, versions_page, ONE, "The versions of a path.") \
    REQUEST(39, NODES, nodes, ONE, "An operator lists the data servers.", \
            NODES_PAGE, ADMIN, 0, "nodes") \
    REPLY(40, NODES_PAGE, nodes_page, ONE, "A paginated list of data servers.") \
    REQUEST(41, FSCK, fsck, ONE, "A client checks files for missing replicas.", \
            FSCK_PAGE, INTENT, 0, "fsck") \
    REPLY(42, FSCK_PAGE, fsck_page, ONE, "Paginated results of a replica check.") \
    REQUEST(43, EXPLAIN, explain, ONE, "A client asks why blocks of a file lack replicas.", \
            EXPLAIN_PAGE, INTENT, 0, "explain") \
    REPLY(44, EXPLAIN_PAGE, explain_page, ONE, "The repair status of a file's blocks.") \
    REQUEST(45, DRAIN, drain, ONE, "An operator starts or stops draining a data server.", \
            STATUS, INTENT, DFS_ONCE, "drain") \
    REPLY(46, CHANGED, changed, BOTH, "The outcome of a move, removal, restore or other change.") \
    REQUEST(47, HEALTH, health, BOTH, "An operator requests the status of the cluster.", \
            HEALTH_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "status") \
    REPLY(48, HEALTH_DONE, health_done, BOTH, "The status of the cluster.") \
    /* Data server and metadata server */ \
    MESSAGE(60, JOIN, join, BOTH, "A data server joins the cluster.") \
    MESSAGE(61, JOINED, joined, BOTH, "The metadata server admits a data server and sends its keys.") \
    MESSAGE(62, RESUME, resume, ONE, "A data server reconnects to the metadata server.") \
    MESSAGE(63, RESUMED, resumed, ONE, "Tells a reconnected data server which of its block updates it must send " \
                                      "again.") \
    MESSAGE(64, INVENTORY, inventory, ONE, "A paginated list of the blocks on a data server's disk.") \
    MESSAGE(65, INVENTORY_END, inventory_end, ONE, "A data server has listed all its blocks.") \
    MESSAGE(66, BLOCK_EVENTS, block_events, ONE, "A data server reports added, removed and corrupt replicas.") \
    MESSAGE(67, COPY, copy, BOTH, "The metadata server orders a block to be copied to another data server.") \
    MESSAGE(68, COPY_DONE, copy_done, ONE, "A data server reports the outcome of a copy.") \
    MESSAGE(69, REMOVE_BLOCK, remove_block, BOTH, "The metadata server orders replicas to be deleted.") \
    MESSAGE(70, REMOVE_DONE, remove_done, ONE, "A data server reports the outcome of each deletion.") \
    MESSAGE(71, KEYS_UPDATE, keys_update, ONE, "The metadata server sends the current keys to a data server.") \
    MESSAGE(72, LEAVE, leave, ONE, "A data server announces a clean shutdown.") \
    MESSAGE(73, VERIFY, verify, BOTH, "The metadata server orders a replica to be read and verified.") \
    MESSAGE(74, VERIFY_DONE, verify_done, BOTH, "A data server reports whether the replica matches its checksum.") \
    /* Datagrams */ \
    MESSAGE(80, HEARTBEAT, heartbeat, ONE, "A data server reports that it is alive (UDP).") \
    MESSAGE(81, HEARTBEAT_ACK, heartbeat_ack, ONE, "Acknowledges a heartbeat (UDP), so that the data server may keep accepting writes.") \
    /* Blocks */ \
    MESSAGE(90, BLOCK_WRITE, block_write, ONE, "A client starts to send a block, or a data server starts to forward one.") \
    MESSAGE(91, BLOCK_DATA, block_data, BOTH, "Bytes of a block, with checksums.") \
    MESSAGE(92, BLOCK_WRITTEN, block_written, ONE, "A data server reports which replicas of a block are stored.") \
    MESSAGE(93, BLOCK_READ, block_read, BOTH, "A client requests a block, or a range of it.") \
    MESSAGE(94, BLOCK_END, block_end, ONE, "A data server has sent the requested bytes, or reports an error.") \
    MESSAGE(95, BLOCK_COPY, block_copy, ONE, "A data server begins to copy a block to another one.") \
    /* Negotiation and membership */ \
    EXTENDED(100, HELLO_2, HELLO, hello, VERSION, \
             "Opens a connection and offers a range of protocol versions.") \
    REPLY(101, WELCOME, welcome, ONE, "The reply to HELLO_2: the protocol version that both sides use.") \
    EXTENDED(102, JOIN_2, JOIN, join, VERSION, "A data server asks to join the cluster and offers a range of protocol versions.") \
    EXTENDED(103, JOINED_2, JOINED, joined, SUBSET, "The metadata server admits a data server and selects the protocol version.") \
    MESSAGE(104, POSITION, position, ONE, "The metadata server tells a data server how far the metadata journal has advanced.") \
    EXTENDED(105, REMOVE_BLOCK_2, REMOVE_BLOCK, remove_block, SUBSET, \
             "The metadata server orders replicas to be deleted; the order is valid for two heartbeat intervals.") \
    /* Administration */ \
    EXTENDED(110, HEALTH_2, HEALTH, health, SUBSET, "An operator requests the detailed cluster status.") \
    EXTENDED(111, HEALTH_2_DONE, HEALTH_DONE, health_done, SUBSET, "The cluster status with failed checks and capacity.") \
    REQUEST(112, LOST, lost, ONE, "An operator lists orphaned blocks, which belong to no file.", \
            LOST_PAGE, ADMIN, 0, "lost") \
    REPLY(113, LOST_PAGE, lost_page, ONE, "A paginated list of orphaned blocks.") \
    REQUEST(114, LOST_REMOVE, lost_remove, ONE, "An operator deletes a group of orphaned blocks, which belong to no file.", \
            CHANGED, INTENT, DFS_ONCE, "lost") \
    REQUEST(115, BACKUP, backup, ONE, "An operator begins a backup of the metadata.", \
            BACKUP_FILES, ADMIN, DFS_ONCE | DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REPLY(116, BACKUP_FILES, backup_files, ONE, "Lists the files that make up a metadata backup.") \
    REQUEST(117, BACKUP_READ, backup_read, ONE, "Requests a chunk of a backup file.", \
            BACKUP_DATA, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REPLY(118, BACKUP_DATA, backup_data, ONE, "A chunk of a backup file.") \
    REQUEST(119, BACKUP_END, backup_end, ONE, "Completes or cancels a backup.", \
            STATUS, INTENT, DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REQUEST(120, NODES_2, nodes_2, ONE, "A client lists the data servers with their names.", \
            NODES_2_PAGE, ANY, DFS_QUIET | DFS_FROM_STANDBY, "nodes") \
    REPLY(121, NODES_2_PAGE, nodes_2_page, ONE, "A paginated list of data servers and their names.") \
    REQUEST(122, WITHOUT, without, ONE, "An operator asks what stopping some data servers would affect.", \
            WITHOUT_PAGE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "safe-to-stop") \
    REPLY(123, WITHOUT_PAGE, without_page, ONE, "The number of blocks affected if the given data servers stop.") \
    REQUEST(124, FORGET, forget, ONE, "An operator removes a server from the cluster.", \
            CHANGED, INTENT, DFS_ONCE, "forget") \
    REQUEST(125, REBALANCE, rebalance, ONE, "An operator starts, stops or inspects rebalancing.", \
            REBALANCE_DONE, INTENT, 0, "rebalance") \
    REPLY(126, REBALANCE_DONE, rebalance_done, ONE, "The progress of rebalancing.") \
    REQUEST(130, TRASH, trash, ONE, "A client lists removed and replaced versions.", \
            TRASH_PAGE, INTENT, DFS_QUIET, "trash") \
    REPLY(131, TRASH_PAGE, trash_page, ONE, "A paginated list of versions in the trash.") \
    REQUEST(132, PURGE, purge, ONE, "A client permanently deletes a version in the trash.", \
            CHANGED, INTENT, DFS_ONCE, "purge") \
    /* Auth server */ \
    MESSAGE(140, ENROLL, enroll, ONE, "A host asks the auth server to issue or renew a server certificate.") \
    MESSAGE(141, ENROLLED, enrolled, ONE, "The auth server issues the certificate.") \
    MESSAGE(142, KEEP, keep, ONE, "A client requests a refresh credential, which renews its login without the password.") \
    MESSAGE(143, KEPT, kept, ONE, "The auth server issues a refresh credential.") \
    MESSAGE(144, LOGIN_AGAIN, login_again, ONE, "A client logs in with its refresh credential.") \
    EXTENDED(145, KEYS_2, KEYS, keys, SUBSET, "The public keys that verify tokens, and the auth server's release.") \
    /* Directories, links and attributes */ \
    REQUEST(150, LOOK, look, ONE, "A client looks up a path.", \
            LOOKED, INTENT, DFS_QUIET, "look up") \
    REPLY(151, LOOKED, looked, ONE, "The reply to LOOK: describes the file, directory or link at a path.") \
    REQUEST(152, READ_FOLDER, read_folder, ONE, "A client lists a directory.", \
            FOLDER_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(153, FOLDER_PAGE, folder_page, ONE, "A paginated list of directory entries.") \
    REQUEST(154, MAKE, make, ONE, "A client creates a directory or a symbolic link.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    REQUEST(155, SET_ATTRIBUTES, set_attributes, ONE, "A client sets the mode, owner or modification time.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "set attributes of") \
    REQUEST(156, RENAME, rename, ONE, "A client renames a file, link or directory.", \
            MADE, INTENT, DFS_ONCE, "rename") \
    REQUEST(157, UNLINK, unlink, ONE, "A client removes a file, link or empty directory.", \
            MADE, INTENT, DFS_ONCE, "remove") \
    REPLY(158, MADE, made, ONE, "The result of a request to create, rename or remove a path, or to set its attributes.") \
    EXTENDED(159, PUT_OPEN_2, PUT_OPEN, put_open, SUBSET, \
             "A client begins or resumes the upload of a file, or of its changed parts.") \
    EXTENDED(160, PUT_COMMIT_2, PUT_COMMIT, put_commit, SUBSET, "A client commits a file with its attributes.") \
    EXTENDED(161, PUT_DONE_2, PUT_DONE, put_done, SUBSET, "The outcome of a commit, with the file's attributes.") \
    EXTENDED(162, GET_OPEN_2, GET_OPEN, get_open, SUBSET, "A client requests a file's block locations, by file ID or from a byte offset.") \
    EXTENDED(163, GET_PLAN_2, GET_PLAN, get_plan, SUBSET, \
             "Lists a file's blocks, attributes and encryption keys.") \
    REQUEST(164, SPACE, space, ONE, "A client requests the capacity and the free space.", \
            SPACE_DONE, INTENT, DFS_QUIET, "space") \
    REPLY(165, SPACE_DONE, space_done, ONE, "The capacity and the free space of the cluster.") \
    REQUEST(166, PROPERTIES, properties, ONE, "A client requests the properties of a file.", \
            PROPERTIES_DONE, INTENT, DFS_QUIET, "properties of") \
    REPLY(167, PROPERTIES_DONE, properties_done, ONE, "The properties of a file.") \
    REQUEST(168, SET_PROPERTIES, set_properties, ONE, "A client sets properties of a file.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "set properties of") \
    /* Client-side encryption */ \
    EXTENDED(169, PUT_PLAN_2, PUT_PLAN, put_plan, SUBSET, "Tells a client where to store an upload, and which key to encrypt it with.") \
    EXTENDED(170, PUT_PLACED_2, PUT_PLACED, put_placed, SUBSET,  \
        "Tells a client where to store further blocks, and provides the keys for authenticating the block data.") \
    EXTENDED(171, BLOCK_BAD_2, BLOCK_BAD, block_bad, SUBSET, \
             "A client reports a replica that it cannot decrypt.") \
    EXTENDED(172, BLOCK_DATA_2, BLOCK_DATA, block_data, SUBSET, \
             "Bytes of a block, with authentication codes that prove who wrote them.") \
    EXTENDED(173, BLOCK_READ_2, BLOCK_READ, block_read, SUBSET, "A client requests an encrypted block over TLS.") \
    /* Sessions, leases and locks */ \
    REQUEST(174, SESSION_OPEN, session_open, ONE, "A client with open files begins a session.", \
            SESSION_OPENED, INTENT, DFS_ONCE | DFS_QUIET, "open session of") \
    REPLY(175, SESSION_OPENED, session_opened, ONE, "The ID of a new session.") \
    REQUEST(176, RENEW, renew, ONE, "A client renews its session and lists the file versions that it has open.", \
            RENEWED, INTENT, DFS_QUIET, "renew session") \
    REPLY(177, RENEWED, renewed, ONE, "Confirms that a client's session was renewed, and lists which of the " \
                                     "client's open files have changed.") \
    REQUEST(178, SESSION_CLOSE, session_close, ONE, "A client or an operator ends a session.", \
            STATUS, INTENT, DFS_QUIET, "end session") \
    REQUEST(179, SESSIONS, sessions, ONE, "An operator lists the client sessions, or one session's locks and reserved file names.", \
            SESSIONS_PAGE, ADMIN, DFS_QUIET, "sessions") \
    REPLY(180, SESSIONS_PAGE, sessions_page, ONE, "A paginated list of client sessions, or of locks and reserved file names.") \
    REQUEST(181, CREATE, create, ONE, "A mount reserves the name of a new file.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    REQUEST(182, ABANDON, abandon, ONE, "A mount releases a reserved file name, because the new file could not be " \
                                       "stored.", \
            STATUS, INTENT, DFS_QUIET, "abandon file") \
    REQUEST(183, LOCK, lock, ONE, "A mount acquires, tests or releases locks on a file.", \
            LOCKED, INTENT, DFS_QUIET, "lock") \
    REPLY(184, LOCKED, locked, ONE, "The outcome of a lock request.") \
    REPLY(185, RECALL, recall, ONE, "The metadata server asks a mount to stop caching a directory or a name, or to release unused locks.") \
    REQUEST(186, LEASE_RETURN, lease_return, ONE, "A mount confirms that it has stopped caching a directory or a name, as RECALL requested.", \
            STATUS, INTENT, DFS_QUIET, "return lease") \
    REQUEST(187, LAYOUT, layout, ONE, "A mount requests the list of blocks of a file version.", \
            STAT_DONE, INTENT, DFS_QUIET, "list blocks") \
    /* Extents, hard links and extended attributes */ \
    REQUEST(188, EXTENTS, extents, ONE, "A client asks which ranges of a file hold data, are unsynced or are fragmented.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "list extents") \
    REPLY(189, EXTENTS_PAGE, extents_page, ONE, "A paginated list of byte ranges.") \
    REQUEST(190, FEATURES, features, ONE, "An operator lists or enables the cluster's features.", \
            FEATURES_DONE, INTENT, DFS_QUIET, "features") \
    REPLY(191, FEATURES_DONE, features_done, ONE, "The enabled features, and the clients that do not support them.") \
    REQUEST(192, LINK, link, ONE, "A client creates a hard link.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "link") \
    REQUEST(193, EXCHANGE, exchange, ONE, "A client atomically exchanges two paths.", \
            MADE, INTENT, DFS_ONCE, "exchange") \
    REQUEST(194, XATTRS, xattrs, ONE, "A client requests the extended attributes of a file or directory.", \
            XATTRS_DONE, INTENT, DFS_QUIET, "get extended attributes of") \
    REPLY(195, XATTRS_DONE, xattrs_done, ONE, "The extended attributes of a file or directory.") \
    REQUEST(196, SET_XATTR, set_xattr, ONE, "A client sets or removes an extended attribute.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "set extended attribute of") \
    REQUEST(197, MAKE_SPECIAL, make_special, ONE, "A client creates a FIFO or a socket.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    /* Control hosts, settings and quotas */ \
    REPLY(198, CLUSTER_MAP, cluster_map, ONE, "A metadata server lists the metadata and auth servers, and names the leader.") \
    REQUEST(199, HOSTS, hosts, ONE, "An operator or a control host lists the control hosts.", \
            HOSTS_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "control hosts") \
    REPLY(200, HOSTS_DONE, hosts_done, ONE, "The control hosts, and the identities that were revoked.") \
    REQUEST(201, SET_HOSTS, set_hosts, ONE, "An operator or a control host changes the list of control hosts.", \
            CHANGED, INTENT, DFS_ONCE | DFS_FROM_STANDBY, "control hosts") \
    REQUEST(202, HAND_OVER, hand_over, ONE, "An operator makes another metadata server the leader.", \
            STATUS, ADMIN, DFS_FROM_STANDBY, "move the leadership") \
    REQUEST(203, SETTINGS, settings, ONE, "An operator lists the cluster-wide settings.", \
            SETTINGS_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "settings") \
    REPLY(204, SETTINGS_DONE, settings_done, ONE, "The cluster-wide settings, and where their values come from.") \
    REQUEST(205, SET_SETTING, set_setting, ONE, "An operator sets or unsets a cluster-wide setting.", \
            CHANGED, INTENT, DFS_ONCE, "change") \
    REQUEST(206, USAGE, usage, ONE, "A client requests the usage of a directory or an account.", \
            USAGE_DONE, INTENT, DFS_QUIET, "usage of") \
    REPLY(207, USAGE_DONE, usage_done, ONE, "The usage and quota of a directory or an account.") \
    REQUEST(208, SET_QUOTA, set_quota, ONE, "An operator sets or removes a quota.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "set quota of") \
    REQUEST(209, QUOTAS, quotas, ONE, "A client lists the quotas that it may see.", \
            QUOTAS_PAGE, ANY, DFS_QUIET, "quotas") \
    REPLY(210, QUOTAS_PAGE, quotas_page, ONE, "A paginated list of quotas.") \
    MESSAGE(211, CONTROL, control, ONE, "A new or existing control host asks another one for certificates, secrets or its state.") \
    MESSAGE(212, CONTROL_DONE, control_done, ONE, "The reply to CONTROL.") \
    /* Caching and write-behind */ \
    REQUEST(213, LEASES, leases, ONE, "A mount asks to keep caching directories that nobody else has changed.", \
            LEASES_DONE, INTENT, DFS_QUIET, "renew leases") \
    REPLY(214, LEASES_DONE, leases_done, ONE, "The directories that a mount may keep caching.") \
    REQUEST(215, WRITE_LEASE, write_lease, ONE, "A mount acquires or releases the right to change a directory with a delay.", \
            WRITE_LEASED, INTENT, DFS_QUIET, "write lease") \
    REPLY(216, WRITE_LEASED, write_leased, ONE, "The outcome of a request for a write lease.") \
    /* Reads during inventories */ \
    MESSAGE(217, LOCATE, locate, ONE, "A new leader asks a data server about blocks that readers are waiting for.") \
    MESSAGE(218, LOCATED, located, ONE, "A data server lists which of those blocks it has.") \
    EXTENDED(219, STATUS_2, STATUS, status, SUBSET, "The metadata server replies with a reason that programs act on.") \
    REQUEST(220, TRUNCATING, truncating, ONE, "A mount announces that it has truncated a file, and will commit that later.", \
            STATUS, INTENT, DFS_QUIET, "announce truncation") \
    REQUEST(221, MOUNT_DEFAULTS, mount_defaults, ONE, "A mount that starts asks which options the cluster sets for it.", \
            MOUNT_DEFAULTS_DONE, ANY, DFS_QUIET, "get mount defaults") \
    REPLY(222, MOUNT_DEFAULTS_DONE, mount_defaults_done, ONE, "The options that the cluster sets for mounts.") \
    MESSAGE(223, AUTH_REPORT, auth_report, ONE, "An auth server tells the metadata leader its role and its edition.") \
    MESSAGE(224, AUTH_ORDER, auth_order, ONE, "The metadata leader tells an auth server which one is the primary.") \
    /* The health of data servers */ \
    MESSAGE(225, PROBE, probe, ONE, "The metadata server asks a data server to connect to another one.") \
    MESSAGE(226, PROBED, probed, ONE, "A data server reports whether it has reached the other one.") \
    MESSAGE(227, CONDITION, condition, ONE, "A data server reports the condition of its disk.") \
    MESSAGE(228, SCRUB, scrub, ONE, "The metadata server lets a data server verify all blocks after read errors.") \
    REQUEST(229, REPLICATION, replication, ONE, "A client inspects, or an operator changes, the replication of existing files.", \
            REPLICATION_PAGE, INTENT, 0, "replication of") \
    REPLY(230, REPLICATION_PAGE, replication_page, ONE, "Paginated figures on the replication of files.") \
    /* dfs cluster scenario */ \
    REQUEST(231, CENSUS, census, ONE, "An operator counts the stored files by size and replication.", \
            CENSUS_PAGE, ADMIN, DFS_QUIET, "count files") \
    REPLY(232, CENSUS_PAGE, census_page, ONE, "Paginated counts of files, and the settings of the leader's file.") \
    REQUEST(233, DOMAINS, domains, ONE, "An operator asks which data servers share a host or a file system.", \
            DOMAINS_PAGE, ADMIN, DFS_QUIET, "list hosts") \
    REPLY(234, DOMAINS_PAGE, domains_page, ONE, "A paginated list of the hosts and file systems of data servers.") \
    /* Differences between versions, and clones */ \
    REQUEST(235, COMPARE, compare, ONE, "A client asks in which ranges two versions of a file differ.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "compare versions") \
    REQUEST(236, PLAN_CLONE, plan_clone, ONE, "A client asks which bytes of a clone it must copy, and cannot share.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "copy") \
    /* Snapshots */ \
    REQUEST(237, SET_SNAPSHOT, set_snapshot, ONE, "A client creates or deletes a snapshot of a directory.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "snapshot of") \
    REQUEST(238, SET_SCHEDULE, set_schedule, ONE, "An operator sets or removes a schedule of snapshots.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "schedule of") \
    REQUEST(239, SNAPSHOTS, snapshots, ONE, "A client lists snapshots or their schedules.", \
            SNAPSHOTS_PAGE, INTENT, DFS_QUIET, "list snapshots") \
    REPLY(240, SNAPSHOTS_PAGE, snapshots_page, ONE, "A paginated list of snapshots or schedules.") \
    /* The S3 gateway */ \
    REQUEST(241, LIST_OBJECTS, list_objects, ONE, "A gateway lists the files and directories that are S3 objects.", \
            OBJECTS_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(242, OBJECTS_PAGE, objects_page, ONE, "A paginated list of objects.") \
    MESSAGE(243, ACCESS_KEY, access_key, ONE, "A gateway asks the auth server about an S3 access key.") \
    MESSAGE(244, ACCESS_KEY_DONE, access_key_done, ONE, "The secret of an access key, and a token for its account.") \
    MESSAGE(245, STANDBY_PROBE, standby_probe, ONE, "The leader tests the heartbeat port of a standby, which replies (UDP).") \
    /* Copies of trees */ \
    REQUEST(246, HOLD_SNAPSHOT, hold_snapshot, ONE, "A client keeps a snapshot from expiring while it reads it.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "hold snapshot") \
    REQUEST(247, KEEP_SNAPSHOT, keep_snapshot, ONE, "A client postpones the expiry of a snapshot, or ends its holds.", \
            CHANGED, INTENT, DFS_ONCE, "change snapshot of") \
    REQUEST(248, RESTORE_FOLDER, restore_folder, ONE, "A client restores a directory from the trash.", \
            CHANGED, INTENT, DFS_ONCE, "restore") \
    REQUEST(249, PURGE_FOLDER, purge_folder, ONE, "A client permanently deletes a directory in the trash.", \
            CHANGED, INTENT, DFS_ONCE, "purge") \
    /* Rehearsals of a restart */ \
    MESSAGE(250, ECHO, echo, ONE, "A server tests a new connection with a large message, which the peer returns.") \
    MESSAGE(251, REHEARSED, rehearsed, ONE, "A data server reports whether it could restart.") \
    /* Comparison of replicas */ \
    EXTENDED(253, VERIFY_2, VERIFY, verify, SUBSET, "The metadata server orders a replica to be verified and hashed.") \
    EXTENDED(254, VERIFY_DONE_2, VERIFY_DONE, verify_done, SUBSET, "A data server reports the digest of a replica.") \
    REQUEST(255, DEEP_CHECK, deep_check, ONE, "An operator has replicas read from the disks and compared.", \
            DEEP_CHECKED, INTENT, 0, "deep check of") \
    REPLY(256, DEEP_CHECKED, deep_checked, ONE, "The progress of a deep check.") \
    REQUEST(257, FINDINGS, findings, ONE, "A client lists differing or damaged replicas, or chooses which to keep.", \
            FINDINGS_PAGE, INTENT, 0, "fsck") \
    REPLY(258, FINDINGS_PAGE, findings_page, ONE, "A paginated list of blocks with differing or damaged replicas.") \
    /* Backups, mirrors and gateways in the status */ \
    REQUEST(259, REPORT_SERVICE, report_service, ONE, "A backup, mirror or gateway reports its state.", \
            SERVICE_NOTED, INTENT, DFS_QUIET | DFS_FROM_STANDBY, "report") \
    REPLY(260, SERVICE_NOTED, service_noted, ONE, "The metadata server has recorded the state of a service.") \
    REQUEST(261, SERVICES, services, ONE, "An operator lists the backups, mirrors and gateways.", \
            SERVICES_PAGE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "services") \
    REPLY(262, SERVICES_PAGE, services_page, ONE, "A paginated list of backups, mirrors and gateways.") \
    /* Mounts */ \
    REQUEST(263, SESSION_RECLAIM, session_reclaim, ONE, "A mount ends the session of its dead predecessor.", \
            SESSION_RECLAIMED, INTENT, DFS_QUIET, "end the previous mount's session") \
    REPLY(264, SESSION_RECLAIMED, session_reclaimed, ONE, "That session has ended, or must stay silent for longer.") \
    REQUEST(265, WRITING, writing, ONE, "A mount reports that it writes a file, or has committed it after a RECALL.", \
            STATUS, INTENT, DFS_QUIET, "announce writer") \
    /* Small blocks */ \
    MESSAGE(266, PACKING, packing, ONE, "The metadata server tells a data server how soon to erase deleted blocks from packs.") \
    /* Mounts */ \
    REQUEST(267, QUOTA_CHECK, quota_check, ONE, "A mount asks whether a write fits the quotas.", \
            QUOTA_CHECKED, ANY, DFS_QUIET, "write") \
    REPLY(268, QUOTA_CHECKED, quota_checked, ONE, "The write fits the quotas.") \
    /* The streamed journal */ \
    MESSAGE(269, STREAM, stream, ONE, "The leader sends journal batches, or a heartbeat, to a standby.") \
    MESSAGE(270, STREAM_ACK, stream_ack, ONE, "A standby confirms the leader's epoch, and how much of the journal it has.") \
    MESSAGE(271, FETCH, fetch, ONE, "A standby downloads the leader's newest checkpoint.") \
    /* Damaged packs */ \
    MESSAGE(272, PACK_DAMAGE, pack_damage, ONE, "A data server reports damaged logs and packs.") \
    MESSAGE(273, DISCARD_PACKS, discard_packs, ONE, "Repair has finished, so a data server may remove its corrupt packs.") \
    /* Erasure coding */ \
    MESSAGE(274, SHARD_READ, shard_read, ONE, "A data server requests a range of another one's shard.") \
    EXTENDED(275, COPY_2, COPY, copy, SUBSET, "The metadata server orders a shard or a replica to be computed.") \
    MESSAGE(276, VERIFY_SHARDS, verify_shards, ONE, "The metadata server orders a block to be decoded and hashed.") \
    MESSAGE(277, SHARD_BAD, shard_bad, ONE, "A data server reports a shard that does not match its block.") \
    REQUEST(278, STORAGE, storage, ONE, "An operator lists or changes the storage labels of directories.", \
            STORAGE_PAGE, INTENT, 0, "storage of") \
    REPLY(279, STORAGE_PAGE, storage_page, ONE, "The storage labels, and the progress of their conversion.") \
    /* Versioned buckets */ \
    REQUEST(280, VERSIONING, versioning, ONE, "A gateway changes the versioning or the object lock of a bucket.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "set the versioning of") \
    /* Unfinished files */ \
    REQUEST(281, FINISH, finish, ONE, "A mount reports that the writer of a new content has closed or synced the file.", \
            STATUS, INTENT, DFS_QUIET, "finish") \
    EXTENDED(282, CHANGED_2, CHANGED, changed, SUBSET, "The outcome of a change, with a reason that programs act on.") \
    /* Backups */ \
    REPLY(283, BACKUP_PENDING, backup_pending, ONE, "A backup's checkpoint has advanced, but is not complete yet.") \
    MESSAGE(284, STORE_ARCHIVE, store_archive, ONE, "A control host sends a chunk of a backup archive.") \
    MESSAGE(285, ARCHIVE_STORED, archive_stored, ONE, "A data server reports how much of a backup archive it has.") \
    /* The webhook */ \
    REQUEST(286, WEBHOOK, webhook, ONE, "A control agent asks whether it is to send the cluster's problems to the webhook.", \
            WEBHOOK_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "webhook") \
    REPLY(287, WEBHOOK_DONE, webhook_done, ONE, "The webhook, its sender, and the problems that it has been sent.")

/* The flags of a REQUEST. */
#define DFS_ONCE 1u         /* the client draws the field `operation`, so that a retry is not applied twice */
#define DFS_QUIET 2u        /* it changes nothing for data servers, unless its handler sets meta->nodes_stirred */
#define DFS_FROM_STANDBY 4u /* a peer with a metadata server's certificate may send it too */

/* Selections from the table. X must be variadic. */
#define DFS_SKIP(...)
#define DFS_MESSAGE_MAP(X) DFS_MESSAGES(X, X, X, DFS_SKIP)
#define DFS_REPLY_MAP(X) DFS_MESSAGES(DFS_SKIP, X, DFS_SKIP, DFS_SKIP)
#define DFS_REQUEST_MAP(X) DFS_MESSAGES(DFS_SKIP, DFS_SKIP, X, DFS_SKIP)
#define DFS_EXTENDED_MAP(X) DFS_MESSAGES(DFS_SKIP, DFS_SKIP, DFS_SKIP, X)
#define DFS_TYPE_MAP(X) DFS_MESSAGES(X, X, X, X)

/* From here on messages can grow. */
#define DFS_MSG_OPEN_FIRST 100

/* clang-format on */

#endif
