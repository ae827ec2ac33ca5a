/*
 * schema.h - all messages between the machines, and their fields.
 *
 * A message has one row in the table and one list of fields. Structs, the codec, client commands, the dispatch of the
 * metadata server, printers, goldens and the Wireshark dissector are generated from them. Numbers never change, so a new
 * message goes at the end. core/README.md has the recipe for a new request.
 *
 * The protocol has versions 1 and 5 to 8. The fields of version 1 messages never change. Later messages can grow: a new
 * field goes at the end and must allow zero. A reader ignores fields that it does not know, and reads zeros (empty texts
 * and lists) for fields that an older sender left out.
 *
 * Version 5 adds fields to some messages of version 1, in a second encoding with its own frame type (EXTENDED). Such a
 * message still has one number and one struct, with the fields of both encodings. Its member `is_extended` selects the
 * encoding when it is sent, and is set when it is decoded; fields that the encoding lacks are not sent, and decode as zero.
 *
 * HELLO_2 and JOIN_2 offer a range of versions; WELCOME and JOINED_2 name the one that both sides use. A server of version
 * 1 closes the connection when it receives HELLO_2 or JOIN_2. The sender then reconnects with HELLO or JOIN.
 *
 * Kinds of field (each is a macro parameter of a field list; its first argument, S, is the struct the field stands in):
 *   NUM(name, type, width, min, max)   unsigned, big endian, refused outside min..max
 *   ID(name)                           16 bytes
 *   ADDR(name)                         struct dfs_addr: 16 bytes and a port
 *   FIXED(name, count)                 bytes of fixed length (tags, fingerprints)
 *   KEY(name, count)                   the same, secret: printers show "***"
 *   TEXT(name, max)                    struct dfs_text: 2 bytes of length, then UTF-8 without NUL; points into the frame
 *   SECRET(name, max)                  the same, secret
 *   PART(name, part)                   a struct of this file in place
 *   LIST(name, part, max)              2 bytes of count, then parts; `name` and `name_count`; decoded into the link's arena
 */
#ifndef DFS_CORE_WIRE_SCHEMA_H
#define DFS_CORE_WIRE_SCHEMA_H

#include "core/wire/schema_parts.h"

/* These lists are formatted by hand, because clang-format changes them anew at each run. */
/* clang-format off */

/* Messages ------------------------------------------------------------------------------------------------------------- */

/*
 * The table of messages, in ascending order of their numbers. There are four kinds of row:
 *
 *   MESSAGE(number, NAME, name, versions, description)
 *       Declares DFS_MSG_NAME and `struct dfs_m_name`, which has the fields DFS_FIELDS_M_NAME.
 *       versions: V1, V5, V6, V7, V8, or BOTH for a message of version 1 that also has an EXTENDED row.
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
    MESSAGE(10, LOGIN, login, V1, "A client logs in with a user name and a password.") \
    MESSAGE(11, REFRESH, refresh, V1, "A client requests a new token before its token expires.") \
    MESSAGE(12, TOKEN, token, V1, "The auth server issues a token.") \
    MESSAGE(13, KEYS_GET, keys_get, V1, "A server requests the public keys that verify tokens.") \
    MESSAGE(14, KEYS, keys, BOTH, "The public keys that verify tokens.") \
    /* Client and metadata server */ \
    MESSAGE(20, PUT_OPEN, put_open, BOTH, "A client begins an upload.") \
    REPLY(21, PUT_PLAN, put_plan, BOTH, "Tells a client where to store the first blocks of an upload.") \
    MESSAGE(22, PUT_PLACE, put_place, V1, "A client asks where to store further blocks, or a block whose write failed.") \
    REPLY(23, PUT_PLACED, put_placed, BOTH, "Tells a client which data servers will store the blocks.") \
    MESSAGE(24, PUT_COMMIT, put_commit, BOTH, "A client has stored all blocks and commits the file.") \
    REPLY(25, PUT_DONE, put_done, BOTH, "The file is committed, or some blocks must be written again.") \
    MESSAGE(26, PUT_ABORT, put_abort, V1, "A client cancels an upload.") \
    MESSAGE(27, GET_OPEN, get_open, BOTH, "A client requests the locations of a file's blocks.") \
    REPLY(28, GET_PLAN, get_plan, BOTH, "A paginated list of a file's blocks and replicas.") \
    MESSAGE(29, BLOCK_BAD, block_bad, BOTH, "A client reports a corrupt, missing or slow replica.") \
    REQUEST(30, STAT, stat, V1, "A client requests the size, version and blocks of a file.", \
            STAT_DONE, INTENT, DFS_QUIET, "stat") \
    REPLY(31, STAT_DONE, stat_done, V1, "The size, version and blocks of a file.") \
    REQUEST(32, LIST, list, V1, "A client lists the paths that begin with a prefix.", \
            LIST_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(33, LIST_PAGE, list_page, V1, "A paginated list of paths.") \
    REQUEST(34, MOVE, move, V1, "A client moves a file.", \
            CHANGED, INTENT, DFS_ONCE, "move") \
    REQUEST(35, REMOVE, remove, V1, "A client moves a file to the trash.", \
            CHANGED, INTENT, DFS_ONCE, "remove") \
    REQUEST(36, RESTORE, restore, V1, "A client restores a version from the trash.", \
            CHANGED, INTENT, DFS_ONCE, "restore") \
    REQUEST(37, VERSIONS, versions, V1, "A client lists the versions of a path.", \
            VERSIONS_PAGE, INTENT, 0, "versions") \
    REPLY(38, VERSIONS_PAGE, versions_page, V1, "The versions of a path.") \
    REQUEST(39, NODES, nodes, V1, "An operator lists the data servers.", \
            NODES_PAGE, ADMIN, 0, "nodes") \
    REPLY(40, NODES_PAGE, nodes_page, V1, "A paginated list of data servers.") \
    REQUEST(41, FSCK, fsck, V1, "A client checks files for missing replicas.", \
            FSCK_PAGE, INTENT, 0, "fsck") \
    REPLY(42, FSCK_PAGE, fsck_page, V1, "Paginated results of a replica check.") \
    REQUEST(43, EXPLAIN, explain, V1, "A client asks why blocks of a file lack replicas.", \
            EXPLAIN_PAGE, INTENT, 0, "explain") \
    REPLY(44, EXPLAIN_PAGE, explain_page, V1, "The repair status of a file's blocks.") \
    REQUEST(45, DRAIN, drain, V1, "An operator starts or stops draining a data server.", \
            STATUS, INTENT, DFS_ONCE, "drain") \
    REPLY(46, CHANGED, changed, V1, "The outcome of a move, removal, restore or other change.") \
    REQUEST(47, HEALTH, health, BOTH, "An operator requests the status of the cluster.", \
            HEALTH_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "status") \
    REPLY(48, HEALTH_DONE, health_done, BOTH, "The status of the cluster.") \
    /* Data server and metadata server */ \
    MESSAGE(60, JOIN, join, BOTH, "A data server joins the cluster.") \
    MESSAGE(61, JOINED, joined, BOTH, "The metadata server admits a data server and sends its keys.") \
    MESSAGE(62, RESUME, resume, V1, "A data server reconnects to the metadata server.") \
    MESSAGE(63, RESUMED, resumed, V1, "Tells a reconnected data server which of its block updates it must send " \
                                      "again.") \
    MESSAGE(64, INVENTORY, inventory, V1, "A paginated list of the blocks on a data server's disk.") \
    MESSAGE(65, INVENTORY_END, inventory_end, V1, "A data server has listed all its blocks.") \
    MESSAGE(66, BLOCK_EVENTS, block_events, V1, "A data server reports added, removed and corrupt replicas.") \
    MESSAGE(67, COPY, copy, V1, "The metadata server orders a block to be copied to another data server.") \
    MESSAGE(68, COPY_DONE, copy_done, V1, "A data server reports the outcome of a copy.") \
    MESSAGE(69, REMOVE_BLOCK, remove_block, BOTH, "The metadata server orders replicas to be deleted.") \
    MESSAGE(70, REMOVE_DONE, remove_done, V1, "A data server reports the outcome of each deletion.") \
    MESSAGE(71, KEYS_UPDATE, keys_update, V1, "The metadata server sends the current keys to a data server.") \
    MESSAGE(72, LEAVE, leave, V1, "A data server announces a clean shutdown.") \
    MESSAGE(73, VERIFY, verify, V1, "The metadata server orders a replica to be read and verified.") \
    MESSAGE(74, VERIFY_DONE, verify_done, V1, "A data server reports whether the replica matches its checksum.") \
    /* Datagrams */ \
    MESSAGE(80, HEARTBEAT, heartbeat, V1, "A data server reports that it is alive (UDP).") \
    MESSAGE(81, HEARTBEAT_ACK, heartbeat_ack, V1, "Acknowledges a heartbeat (UDP), so that the data server may keep accepting writes.") \
    /* Blocks */ \
    MESSAGE(90, BLOCK_WRITE, block_write, V1, "A client starts to send a block, or a data server starts to forward one.") \
    MESSAGE(91, BLOCK_DATA, block_data, BOTH, "Bytes of a block, with checksums.") \
    MESSAGE(92, BLOCK_WRITTEN, block_written, V1, "A data server reports which replicas of a block are stored.") \
    MESSAGE(93, BLOCK_READ, block_read, BOTH, "A client requests a block, or a range of it.") \
    MESSAGE(94, BLOCK_END, block_end, V1, "A data server has sent the requested bytes, or reports an error.") \
    MESSAGE(95, BLOCK_COPY, block_copy, V1, "A data server begins to copy a block to another one.") \
    /* Version 5: negotiation and membership */ \
    EXTENDED(100, HELLO_2, HELLO, hello, VERSION, \
             "Opens a connection and offers a range of protocol versions.") \
    REPLY(101, WELCOME, welcome, V5, "The reply to HELLO_2: the protocol version that both sides use.") \
    EXTENDED(102, JOIN_2, JOIN, join, VERSION, "A data server asks to join the cluster and offers a range of protocol versions.") \
    EXTENDED(103, JOINED_2, JOINED, joined, SUBSET, "The metadata server admits a data server and selects the protocol version.") \
    MESSAGE(104, POSITION, position, V5, "The metadata server tells a data server how far the metadata journal has advanced.") \
    EXTENDED(105, REMOVE_BLOCK_2, REMOVE_BLOCK, remove_block, SUBSET, \
             "The metadata server orders replicas to be deleted; the order is valid for two heartbeat intervals.") \
    /* Administration */ \
    EXTENDED(110, HEALTH_2, HEALTH, health, SUBSET, "An operator requests the detailed cluster status.") \
    EXTENDED(111, HEALTH_2_DONE, HEALTH_DONE, health_done, SUBSET, "The cluster status with failed checks and capacity.") \
    REQUEST(112, LOST, lost, V5, "An operator lists orphaned blocks, which belong to no file.", \
            LOST_PAGE, ADMIN, 0, "lost") \
    REPLY(113, LOST_PAGE, lost_page, V5, "A paginated list of orphaned blocks.") \
    REQUEST(114, LOST_REMOVE, lost_remove, V5, "An operator deletes a group of orphaned blocks, which belong to no file.", \
            CHANGED, INTENT, DFS_ONCE, "lost") \
    REQUEST(115, BACKUP, backup, V5, "An operator begins a backup of the metadata.", \
            BACKUP_FILES, ADMIN, DFS_ONCE | DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REPLY(116, BACKUP_FILES, backup_files, V5, "Lists the files that make up a metadata backup.") \
    REQUEST(117, BACKUP_READ, backup_read, V5, "Requests a chunk of a backup file.", \
            BACKUP_DATA, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REPLY(118, BACKUP_DATA, backup_data, V5, "A chunk of a backup file.") \
    REQUEST(119, BACKUP_END, backup_end, V5, "Completes or cancels a backup.", \
            STATUS, INTENT, DFS_QUIET | DFS_FROM_STANDBY, "backup") \
    REQUEST(120, NODES_2, nodes_2, V5, "A client lists the data servers with their names.", \
            NODES_2_PAGE, ANY, DFS_QUIET | DFS_FROM_STANDBY, "nodes") \
    REPLY(121, NODES_2_PAGE, nodes_2_page, V5, "A paginated list of data servers and their names.") \
    REQUEST(122, WITHOUT, without, V5, "An operator asks what stopping some data servers would affect.", \
            WITHOUT_PAGE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "without") \
    REPLY(123, WITHOUT_PAGE, without_page, V5, "The number of blocks affected if the given data servers stop.") \
    REQUEST(124, FORGET, forget, V5, "An operator removes a server from the cluster.", \
            CHANGED, INTENT, DFS_ONCE, "forget") \
    REQUEST(125, REBALANCE, rebalance, V5, "An operator starts, stops or inspects rebalancing.", \
            REBALANCE_DONE, INTENT, 0, "rebalance") \
    REPLY(126, REBALANCE_DONE, rebalance_done, V5, "The progress of rebalancing.") \
    REQUEST(130, TRASH, trash, V5, "A client lists removed and replaced versions.", \
            TRASH_PAGE, INTENT, DFS_QUIET, "trash") \
    REPLY(131, TRASH_PAGE, trash_page, V5, "A paginated list of versions in the trash.") \
    REQUEST(132, PURGE, purge, V5, "A client permanently deletes a version in the trash.", \
            CHANGED, INTENT, DFS_ONCE, "purge") \
    /* Auth server */ \
    MESSAGE(140, ENROLL, enroll, V5, "A host asks the auth server to issue or renew a server certificate.") \
    MESSAGE(141, ENROLLED, enrolled, V5, "The auth server issues the certificate.") \
    MESSAGE(142, KEEP, keep, V5, "A client requests a refresh credential, which renews its login without the password.") \
    MESSAGE(143, KEPT, kept, V5, "The auth server issues a refresh credential.") \
    MESSAGE(144, LOGIN_AGAIN, login_again, V5, "A client logs in with its refresh credential.") \
    EXTENDED(145, KEYS_2, KEYS, keys, SUBSET, "The public keys that verify tokens, and the auth server's release.") \
    /* Directories, links and attributes */ \
    REQUEST(150, LOOK, look, V5, "A client looks up a path.", \
            LOOKED, INTENT, DFS_QUIET, "look up") \
    REPLY(151, LOOKED, looked, V5, "The reply to LOOK: describes the file, directory or link at a path.") \
    REQUEST(152, READ_FOLDER, read_folder, V5, "A client lists a directory.", \
            FOLDER_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(153, FOLDER_PAGE, folder_page, V5, "A paginated list of directory entries.") \
    REQUEST(154, MAKE, make, V5, "A client creates a directory or a symbolic link.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    REQUEST(155, SET_ATTRIBUTES, set_attributes, V5, "A client sets the mode, owner or modification time.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "set attributes of") \
    REQUEST(156, RENAME, rename, V5, "A client renames a file, link or directory.", \
            MADE, INTENT, DFS_ONCE, "rename") \
    REQUEST(157, UNLINK, unlink, V5, "A client removes a file, link or empty directory.", \
            MADE, INTENT, DFS_ONCE, "remove") \
    REPLY(158, MADE, made, V5, "The result of a request to create, rename or remove a path, or to set its attributes.") \
    EXTENDED(159, PUT_OPEN_2, PUT_OPEN, put_open, SUBSET, \
             "A client begins or resumes the upload of a file, or of its changed parts.") \
    EXTENDED(160, PUT_COMMIT_2, PUT_COMMIT, put_commit, SUBSET, "A client commits a file with its attributes.") \
    EXTENDED(161, PUT_DONE_2, PUT_DONE, put_done, SUBSET, "The outcome of a commit, with the file's attributes.") \
    EXTENDED(162, GET_OPEN_2, GET_OPEN, get_open, SUBSET, "A client requests a file's block locations, by file ID or from a byte offset.") \
    EXTENDED(163, GET_PLAN_2, GET_PLAN, get_plan, SUBSET, \
             "Lists a file's blocks, attributes and encryption keys.") \
    REQUEST(164, SPACE, space, V5, "A client requests the capacity and the free space.", \
            SPACE_DONE, INTENT, DFS_QUIET, "space") \
    REPLY(165, SPACE_DONE, space_done, V5, "The capacity and the free space of the cluster.") \
    REQUEST(166, PROPERTIES, properties, V5, "A client requests the properties of a file.", \
            PROPERTIES_DONE, INTENT, DFS_QUIET, "properties of") \
    REPLY(167, PROPERTIES_DONE, properties_done, V5, "The properties of a file.") \
    REQUEST(168, SET_PROPERTIES, set_properties, V5, "A client sets properties of a file.", \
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
    /* Version 6: sessions, leases and locks */ \
    REQUEST(174, SESSION_OPEN, session_open, V6, "A client with open files begins a session.", \
            SESSION_OPENED, INTENT, DFS_ONCE | DFS_QUIET, "open session of") \
    REPLY(175, SESSION_OPENED, session_opened, V6, "The ID of a new session.") \
    REQUEST(176, RENEW, renew, V6, "A client renews its session and lists the file versions that it has open.", \
            RENEWED, INTENT, DFS_QUIET, "renew session") \
    REPLY(177, RENEWED, renewed, V6, "Confirms that a client's session was renewed, and lists which of the " \
                                     "client's open files have changed.") \
    REQUEST(178, SESSION_CLOSE, session_close, V6, "A client or an operator ends a session.", \
            STATUS, INTENT, DFS_QUIET, "end session") \
    REQUEST(179, SESSIONS, sessions, V6, "An operator lists the client sessions, or one session's locks and reserved file names.", \
            SESSIONS_PAGE, ADMIN, DFS_QUIET, "sessions") \
    REPLY(180, SESSIONS_PAGE, sessions_page, V6, "A paginated list of client sessions, or of locks and reserved file names.") \
    REQUEST(181, CREATE, create, V6, "A mount reserves the name of a new file.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    REQUEST(182, ABANDON, abandon, V6, "A mount releases a reserved file name, because the new file could not be " \
                                       "stored.", \
            STATUS, INTENT, DFS_QUIET, "abandon file") \
    REQUEST(183, LOCK, lock, V6, "A mount acquires, tests or releases locks on a file.", \
            LOCKED, INTENT, DFS_QUIET, "lock") \
    REPLY(184, LOCKED, locked, V6, "The outcome of a lock request.") \
    REPLY(185, RECALL, recall, V6, "The metadata server asks a mount to stop caching a directory or a name, or to release unused locks.") \
    REQUEST(186, LEASE_RETURN, lease_return, V6, "A mount confirms that it has stopped caching a directory or a name, as RECALL requested.", \
            STATUS, INTENT, DFS_QUIET, "return lease") \
    REQUEST(187, LAYOUT, layout, V6, "A mount requests the list of blocks of a file version.", \
            STAT_DONE, INTENT, DFS_QUIET, "list blocks") \
    /* Version 6: extents, hard links and extended attributes */ \
    REQUEST(188, EXTENTS, extents, V6, "A client asks which ranges of a file hold data, are unsynced or are fragmented.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "list extents") \
    REPLY(189, EXTENTS_PAGE, extents_page, V6, "A paginated list of byte ranges.") \
    REQUEST(190, FEATURES, features, V6, "An operator lists or enables the cluster's features.", \
            FEATURES_DONE, INTENT, DFS_QUIET, "features") \
    REPLY(191, FEATURES_DONE, features_done, V6, "The enabled features, and the clients that do not support them.") \
    REQUEST(192, LINK, link, V6, "A client creates a hard link.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "link") \
    REQUEST(193, EXCHANGE, exchange, V6, "A client atomically exchanges two paths.", \
            MADE, INTENT, DFS_ONCE, "exchange") \
    REQUEST(194, XATTRS, xattrs, V6, "A client requests the extended attributes of a file or directory.", \
            XATTRS_DONE, INTENT, DFS_QUIET, "get extended attributes of") \
    REPLY(195, XATTRS_DONE, xattrs_done, V6, "The extended attributes of a file or directory.") \
    REQUEST(196, SET_XATTR, set_xattr, V6, "A client sets or removes an extended attribute.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "set extended attribute of") \
    REQUEST(197, MAKE_SPECIAL, make_special, V6, "A client creates a FIFO or a socket.", \
            MADE, INTENT, DFS_ONCE | DFS_QUIET, "create") \
    /* Version 6: control hosts, settings and quotas */ \
    REPLY(198, CLUSTER_MAP, cluster_map, V6, "A metadata server lists the metadata and auth servers, and names the leader.") \
    REQUEST(199, HOSTS, hosts, V6, "An operator or a control host lists the control hosts.", \
            HOSTS_DONE, ADMIN, DFS_QUIET | DFS_FROM_STANDBY, "control hosts") \
    REPLY(200, HOSTS_DONE, hosts_done, V6, "The control hosts, and the identities that were revoked.") \
    REQUEST(201, SET_HOSTS, set_hosts, V6, "An operator or a control host changes the list of control hosts.", \
            CHANGED, INTENT, DFS_ONCE | DFS_FROM_STANDBY, "control hosts") \
    REQUEST(202, HAND_OVER, hand_over, V6, "An operator makes another metadata server the leader.", \
            STATUS, ADMIN, DFS_FROM_STANDBY, "move the leadership") \
    REQUEST(203, SETTINGS, settings, V6, "An operator lists the cluster-wide settings.", \
            SETTINGS_DONE, ADMIN, DFS_QUIET, "settings") \
    REPLY(204, SETTINGS_DONE, settings_done, V6, "The cluster-wide settings, and where their values come from.") \
    REQUEST(205, SET_SETTING, set_setting, V6, "An operator sets or unsets a cluster-wide setting.", \
            CHANGED, INTENT, DFS_ONCE, "change") \
    REQUEST(206, USAGE, usage, V6, "A client requests the usage of a directory or an account.", \
            USAGE_DONE, INTENT, DFS_QUIET, "usage of") \
    REPLY(207, USAGE_DONE, usage_done, V6, "The usage and quota of a directory or an account.") \
    REQUEST(208, SET_QUOTA, set_quota, V6, "An operator sets or removes a quota.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "set quota of") \
    REQUEST(209, QUOTAS, quotas, V6, "A client lists the quotas that it may see.", \
            QUOTAS_PAGE, ANY, DFS_QUIET, "quotas") \
    REPLY(210, QUOTAS_PAGE, quotas_page, V6, "A paginated list of quotas.") \
    MESSAGE(211, CONTROL, control, V6, "A new or existing control host asks another one for certificates, secrets or its state.") \
    MESSAGE(212, CONTROL_DONE, control_done, V6, "The reply to CONTROL.") \
    /* Version 6: caching and write-behind */ \
    REQUEST(213, LEASES, leases, V6, "A mount asks to keep caching directories that nobody else has changed.", \
            LEASES_DONE, INTENT, DFS_QUIET, "renew leases") \
    REPLY(214, LEASES_DONE, leases_done, V6, "The directories that a mount may keep caching.") \
    REQUEST(215, WRITE_LEASE, write_lease, V6, "A mount acquires or releases the right to change a directory with a delay.", \
            WRITE_LEASED, INTENT, DFS_QUIET, "write lease") \
    REPLY(216, WRITE_LEASED, write_leased, V6, "The outcome of a request for a write lease.") \
    /* Reads during inventories */ \
    MESSAGE(217, LOCATE, locate, V6, "A new leader asks a data server about blocks that readers are waiting for.") \
    MESSAGE(218, LOCATED, located, V6, "A data server lists which of those blocks it has.") \
    EXTENDED(219, STATUS_2, STATUS, status, SUBSET, "The metadata server tells a client why it is unavailable.") \
    REQUEST(220, TRUNCATING, truncating, V7, "A mount announces that it has truncated a file, and will commit that later.", \
            STATUS, INTENT, DFS_QUIET, "announce truncation") \
    REQUEST(221, MOUNT_DEFAULTS, mount_defaults, V7, "A mount that starts asks which options the cluster sets for it.", \
            MOUNT_DEFAULTS_DONE, ANY, DFS_QUIET, "get mount defaults") \
    REPLY(222, MOUNT_DEFAULTS_DONE, mount_defaults_done, V7, "The options that the cluster sets for mounts.") \
    MESSAGE(223, AUTH_REPORT, auth_report, V7, "An auth server tells the metadata leader its role and its edition.") \
    MESSAGE(224, AUTH_ORDER, auth_order, V7, "The metadata leader tells an auth server which one is the primary.") \
    /* Version 7: the health of data servers */ \
    MESSAGE(225, PROBE, probe, V7, "The metadata server asks a data server to connect to another one.") \
    MESSAGE(226, PROBED, probed, V7, "A data server reports whether it has reached the other one.") \
    MESSAGE(227, CONDITION, condition, V7, "A data server reports the condition of its disk.") \
    MESSAGE(228, SCRUB, scrub, V7, "The metadata server lets a data server verify all blocks after read errors.") \
    REQUEST(229, REPLICATION, replication, V7, "A client inspects, or an operator changes, the replication of existing files.", \
            REPLICATION_PAGE, INTENT, 0, "replication of") \
    REPLY(230, REPLICATION_PAGE, replication_page, V7, "Paginated figures on the replication of files.") \
    /* Version 7: dfs cluster scenario */ \
    REQUEST(231, CENSUS, census, V7, "An operator counts the stored files by size and replication.", \
            CENSUS_PAGE, ADMIN, DFS_QUIET, "count files") \
    REPLY(232, CENSUS_PAGE, census_page, V7, "Paginated counts of files, and the settings of the leader's file.") \
    REQUEST(233, DOMAINS, domains, V7, "An operator asks which data servers share a host or a file system.", \
            DOMAINS_PAGE, ADMIN, DFS_QUIET, "list hosts") \
    REPLY(234, DOMAINS_PAGE, domains_page, V7, "A paginated list of the hosts and file systems of data servers.") \
    /* Version 7: differences between versions, and clones */ \
    REQUEST(235, COMPARE, compare, V7, "A client asks in which ranges two versions of a file differ.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "compare versions") \
    REQUEST(236, PLAN_CLONE, plan_clone, V7, "A client asks which bytes of a clone it must copy, and cannot share.", \
            EXTENTS_PAGE, INTENT, DFS_QUIET, "copy") \
    /* Version 7: snapshots */ \
    REQUEST(237, SET_SNAPSHOT, set_snapshot, V7, "A client creates or deletes a snapshot of a directory.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "snapshot of") \
    REQUEST(238, SET_SCHEDULE, set_schedule, V7, "An operator sets or removes a schedule of snapshots.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "schedule of") \
    REQUEST(239, SNAPSHOTS, snapshots, V7, "A client lists snapshots or their schedules.", \
            SNAPSHOTS_PAGE, INTENT, DFS_QUIET, "list snapshots") \
    REPLY(240, SNAPSHOTS_PAGE, snapshots_page, V7, "A paginated list of snapshots or schedules.") \
    /* Version 7: the S3 gateway */ \
    REQUEST(241, LIST_OBJECTS, list_objects, V7, "A gateway lists the files and directories that are S3 objects.", \
            OBJECTS_PAGE, INTENT, DFS_QUIET, "list") \
    REPLY(242, OBJECTS_PAGE, objects_page, V7, "A paginated list of objects.") \
    MESSAGE(243, ACCESS_KEY, access_key, V7, "A gateway asks the auth server about an S3 access key.") \
    MESSAGE(244, ACCESS_KEY_DONE, access_key_done, V7, "The secret of an access key, and a token for its account.") \
    MESSAGE(245, STANDBY_PROBE, standby_probe, V7, "The leader tests the heartbeat port of a standby, which replies (UDP).") \
    /* Version 8: copies of trees */ \
    REQUEST(246, HOLD_SNAPSHOT, hold_snapshot, V8, "A client keeps a snapshot from expiring while it reads it.", \
            CHANGED, INTENT, DFS_ONCE | DFS_QUIET, "hold snapshot") \
    REQUEST(247, KEEP_SNAPSHOT, keep_snapshot, V8, "A client postpones the expiry of a snapshot, or ends its holds.", \
            CHANGED, INTENT, DFS_ONCE, "change snapshot of") \
    REQUEST(248, RESTORE_FOLDER, restore_folder, V8, "A client restores a directory from the trash.", \
            CHANGED, INTENT, DFS_ONCE, "restore") \
    REQUEST(249, PURGE_FOLDER, purge_folder, V8, "A client permanently deletes a directory in the trash.", \
            CHANGED, INTENT, DFS_ONCE, "purge")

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

/* The general answer. retry_after_ns: how long to wait before another try; 0: not given. */
#define DFS_FIELDS_M_STATUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, retry_after_ns) TEXT(S, words, DFS_WORDS_BYTES_MAX)

/* The first message to metadata or a data server. Nodes send no token. Answered by STATUS. Requests may follow at once;
 * the server handles them after it. */
#define DFS_FIELDS_M_HELLO(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, version, uint16_t, 2, 1, UINT16_MAX) SECRET(S, token, DFS_TOKEN_BYTES_MAX)

#define DFS_FIELDS_M_LOGIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, password, DFS_PASSWORD_BYTES_MAX)
#define DFS_FIELDS_M_REFRESH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX)
/* expires_s: seconds since 1970, as in the token */
#define DFS_FIELDS_M_TOKEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, expires_s) TEXT(S, scope, DFS_SCOPE_BYTES_MAX) SECRET(S, token, DFS_TOKEN_BYTES_MAX)
/* Auth servers negotiate no protocol version. The sender asks for KEYS_2 with this value in `reserved`, which servers
 * before release 0.4 ignore. */
#define DFS_WANTS_KEYS_2 1
/* The metadata leader asks for AUTH_REPORT instead. Older servers reply with KEYS. */
#define DFS_WANTS_AUTH_REPORT 2
#define DFS_FIELDS_M_KEYS_GET(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_KEYS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, keys, token_key, DFS_TOKEN_KEYS_MAX)

/* block_size_bytes 0: metadata chooses (dfs_blocks_count in core/wire/grant.h). if_version is used with DFS_IF_VERSION
 * only. */
#define DFS_FIELDS_M_PUT_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) \
    DFS_U64(NUM, S, size_bytes) NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) NUM(S, precondition, uint8_t, 1, 0, DFS_IF_LAST) \
    DFS_U64(NUM, S, if_version) NUM(S, block_size_bytes, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX)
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
/* Asks for places of new blocks in generation 1: first .. first+count-1. With generation > 1 it asks for a new place of
 * block `first`, not on the nodes in `excluded`. */
#define DFS_FIELDS_M_PUT_PLACE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, epoch) \
    DFS_U32(NUM, S, first) NUM(S, count, uint32_t, 4, 1, DFS_PLACEMENT_PAGE_MAX) \
    NUM(S, generation, uint32_t, 4, 1, UINT32_MAX) LIST(S, excluded, failure, 64)
#define DFS_FIELDS_M_PUT_PLACED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, first) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX)
/* The receipts of an upload, in pages. The final page has `last`; the others are answered by STATUS. digest: crc32c of
 * the whole file. */
#define DFS_FIELDS_M_PUT_COMMIT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, epoch) \
    DFS_BOOL(NUM, S, last) DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) \
    LIST(S, receipts, receipt, DFS_RECEIPT_PAGE_MAX)
/* With status BLOCK_LOST, `lost` names the blocks to place again. replicas_durable: the number of durable copies of the
 * block with the fewest. */
#define DFS_FIELDS_M_PUT_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) \
    ID(S, file) \
    DFS_U64(NUM, S, version) DFS_U32(NUM, S, blocks) DFS_U8(NUM, S, replicas_durable) LIST(S, lost, number, 1024)
#define DFS_FIELDS_M_PUT_ABORT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch)

/* version 0: the newest. first_block: the block with which this page begins. */
#define DFS_FIELDS_M_GET_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) DFS_U32(NUM, S, first_block)
#define DFS_FIELDS_M_GET_PLAN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) DFS_U32(NUM, S, first_block) \
    DFS_U64(NUM, S, first_offset) LIST(S, plan, plan_block, DFS_PLACEMENT_PAGE_MAX)
/* client -> metadata: reports a copy that was bad, missing, or not sent in time */
#define DFS_FIELDS_M_BLOCK_BAD(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) ID(S, node) DFS_STATUS_FIELD(NUM, S, status)
#define DFS_FIELDS_M_STAT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) DFS_U32(NUM, S, first_block)
#define DFS_FIELDS_M_STAT_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) \
    DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U64(NUM, S, created_ms) DFS_U32(NUM, S, block_size_bytes) \
    DFS_U8(NUM, S, copies_wanted) NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) DFS_U32(NUM, S, blocks_total) \
    DFS_U32(NUM, S, first_block) LIST(S, blocks, stat_block, 256)
/* Lists paths that begin with `prefix` and come after `after` in byte order. With recursive 0, all paths below the next
 * '/' become one entry that ends in '/'. */
#define DFS_FIELDS_M_LIST(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) \
    TEXT(S, after, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, recursive) NUM(S, limit, uint32_t, 4, 1, DFS_LIST_PAGE_MAX)
#define DFS_FIELDS_M_LIST_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, entries, entry, DFS_LIST_PAGE_MAX)
#define DFS_FIELDS_M_MOVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) \
    TEXT(S, to_path, DFS_PATH_BYTES_MAX) NUM(S, precondition, uint8_t, 1, 0, DFS_IF_ABSENT)
#define DFS_FIELDS_M_REMOVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, if_version)
#define DFS_FIELDS_M_RESTORE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version)
/* The answer to MOVE, REMOVE, RESTORE, PURGE and LOST_REMOVE. */
#define DFS_FIELDS_M_CHANGED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, version) TEXT(S, words, DFS_WORDS_BYTES_MAX)
#define DFS_FIELDS_M_VERSIONS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) TEXT(S, path, DFS_PATH_BYTES_MAX)
#define DFS_FIELDS_M_VERSIONS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, versions, version, DFS_LIST_PAGE_MAX)
#define DFS_FIELDS_M_NODES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, after)
#define DFS_FIELDS_M_NODES_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, nodes, node, 256)
/* The file `prefix`, and all files below the folder `prefix`. */
#define DFS_FIELDS_M_FSCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) TEXT(S, after, DFS_PATH_BYTES_MAX)
/* paths: the damaged files, and with status OK those that are whole but have misplaced replicas. With `more`, a last entry
 * with status OK only says where the next page begins. */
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
#define DFS_FIELDS_M_HEALTH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
/* nodes: how many data servers are in each state, in the order of DFS_NODE_STATE_MAP */
#define DFS_FIELDS_M_HEALTH_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, health, DFS_WORDS_BYTES_MAX) \
    LIST(S, nodes, number, DFS_NODE_STATE_COUNT) \
    DFS_U64(NUM, S, under) DFS_U64(NUM, S, one_copy) DFS_U32(NUM, S, losses_survivable) DFS_U64(NUM, S, repair_queued) \
    DFS_U64(NUM, S, repair_running) DFS_U64(NUM, S, repair_bytes_per_s) DFS_U64(NUM, S, scrub_oldest_ms) \
    DFS_U64(NUM, S, epoch)

/* data -> metadata, the first message on the control connection. journal_seen: the newest synced journal position that
 * metadata ever told this node; an older journal is answered by OLDER_JOURNAL. store_lost: the node's marker is gone,
 * so it has no blocks. */
#define DFS_FIELDS_M_JOIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, version, uint16_t, 2, 1, UINT16_MAX) \
    ID(S, cluster) \
    ID(S, node) ID(S, boot) ADDR(S, addr) TEXT(S, zone, DFS_ZONE_BYTES_MAX) DFS_U64(NUM, S, capacity_bytes) \
    DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, journal_seen) DFS_BOOL(NUM, S, store_lost)
#define DFS_FIELDS_M_JOINED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, incarnation) \
    DFS_U64(NUM, S, epoch) \
    NUM(S, interval_ns, uint64_t, 8, 1, UINT64_MAX) DFS_U64(NUM, S, journal) KEY(S, heartbeat_key, 32) \
    LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX)
/* Continues an incarnation after its control connection broke. `change`: the last change number. */
#define DFS_FIELDS_M_RESUME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) ID(S, node) ID(S, boot) DFS_U64(NUM, S, incarnation) DFS_U64(NUM, S, change)
/* With OK, the data server sends the BLOCK_EVENTS after `applied`. With any other status it must JOIN again. */
#define DFS_FIELDS_M_RESUMED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, applied)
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
#define DFS_FIELDS_M_LOCATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) LIST(S, blocks, block, DFS_INVENTORY_PAGE_MAX)
#define DFS_FIELDS_M_LOCATED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) LIST(S, blocks, stored, DFS_INVENTORY_PAGE_MAX)
/* These four have the request id 0. PROBED repeats `node` and `serial`; UNAVAILABLE: the prober could not try.
 * is_standby: `node` is a metadata server, to which the prober only connects. */
#define DFS_FIELDS_M_PROBE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) ADDR(S, addr) DFS_U64(NUM, S, serial) DFS_BOOL(NUM, S, is_standby)
#define DFS_FIELDS_M_PROBED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, serial) DFS_STATUS_FIELD(NUM, S, status)
/* Holds until the next one or the next JOIN; at first all fields are 0. inodes: enum dfs_inodes. sync_ms: what even the
 * fastest recent sync took, or how long the disk has hung; 0: it is fast. has_read_errors: in many blocks.
 * has_many_readers: at some time in the last few seconds. */
#define DFS_FIELDS_M_CONDITION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, inodes, uint8_t, 1, 0, DFS_INODES_NONE) DFS_U32(NUM, S, sync_ms) DFS_BOOL(NUM, S, has_read_errors) \
    DFS_BOOL(NUM, S, wants_scrub) DFS_BOOL(NUM, S, has_many_readers)
#define DFS_FIELDS_M_SCRUB(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
/* Changes first, first+1, ..., without gaps within an incarnation. The request id is 0 and there is no answer.
 * BAD: the copy is damaged or gone. It stays on the list until metadata orders its removal and REMOVED follows. With
 * length_bytes 0 it was never in the inventory. With crc32c DFS_IO no checksum was wrong, but the copy cannot be read.
 * With crc32c DFS_BLOCK_LOST the copy is intact as far as the server can tell, but metadata has rejected it (POSITION).
 * A bad copy that is written again or can be read again is reported as REMOVED and ADDED. */
#define DFS_FIELDS_M_BLOCK_EVENTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, first) LIST(S, changes, change, DFS_EVENTS_PAGE_MAX)
#define DFS_FIELDS_M_COPY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, order, order) ADDR(S, target_addr)
#define DFS_FIELDS_M_COPY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status) LIST(S, receipts, receipt, 1)
#define DFS_FIELDS_M_REMOVE_BLOCK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) LIST(S, blocks, removal, DFS_REMOVE_PAGE_MAX)
#define DFS_FIELDS_M_REMOVE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) LIST(S, blocks, removed, 256)
/* metadata -> data: the current keys. Answered at once by STATUS, so metadata also uses it to test the connection. */
#define DFS_FIELDS_M_KEYS_UPDATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX)
/* data -> metadata: the data server is about to stop. Answered by STATUS. */
#define DFS_FIELDS_M_LEAVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, incarnation)
/* metadata -> data: asks to read the whole block and check it, before surplus copies elsewhere are removed. */
#define DFS_FIELDS_M_VERIFY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) \
    PART(S, block, block) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) DFS_U32(NUM, S, crc32c)
#define DFS_FIELDS_M_VERIFY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status)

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
/* The standby `node` returns it with `is_reply`. It has no tag: the nonce ties a reply to its probe. */
#define DFS_FIELDS_M_STANDBY_PROBE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node) DFS_U64(NUM, S, nonce) DFS_BOOL(NUM, S, is_reply)

/* BLOCK_DATA frames with the same request id follow, in order, up to `length_bytes`. hop: the place of the receiver in
 * grant.replicas. attempt: a higher one replaces a lower one of the same block. */
#define DFS_FIELDS_M_BLOCK_WRITE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) \
    DFS_U32(NUM, S, attempt) \
    NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST)
/* The bulk has the bytes from `offset` on. That is a multiple of DFS_CHUNK_BYTES, except at the beginning of a range.
 * crcs: one checksum for each chunk of the frame. Chunks end at multiples of DFS_CHUNK_BYTES in the block. */
#define DFS_FIELDS_M_BLOCK_DATA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, offset) LIST(S, crcs, crc, DFS_CHUNKS_PER_FRAME_MAX + 1)
/* The answer to BLOCK_WRITE and BLOCK_COPY. Each server of the chain adds its receipt or failure. With status TIMEOUT and
 * no failures it is not the last one: these copies are stored, and the other servers are slow. */
#define DFS_FIELDS_M_BLOCK_WRITTEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) \
    DFS_U32(NUM, S, attempt) \
    DFS_STATUS_FIELD(NUM, S, status) LIST(S, receipts, receipt, DFS_REPLICAS_MAX) \
    LIST(S, failures, failure, DFS_REPLICAS_MAX)
/* Answered by BLOCK_DATA frames and BLOCK_END, or by BLOCK_END alone when refused. An `offset` inside a chunk asks
 * for the exact range. The data server may still begin at the start of that chunk, as released ones always do. */
#define DFS_FIELDS_M_BLOCK_READ(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) \
    NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) \
    DFS_U32(NUM, S, offset) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX)
#define DFS_FIELDS_M_BLOCK_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) DFS_STATUS_FIELD(NUM, S, status) DFS_U32(NUM, S, crc32c)
/* source -> target; BLOCK_DATA frames follow. Answered by BLOCK_WRITTEN. */
#define DFS_FIELDS_M_BLOCK_COPY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) PART(S, order, order)

/* Version 5 -------------------------------------------------------------------------------------------------------------- */

/* As HELLO, with the oldest and the newest version that the sender speaks. Answered by WELCOME, or by STATUS when it is
 * refused. `features` has no meaning yet. */
#define DFS_FIELDS_M_HELLO_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, least, uint16_t, 2, 1, UINT16_MAX) NUM(S, most, uint16_t, 2, 1, UINT16_MAX) DFS_U64(NUM, S, features) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX)
#define DFS_FIELDS_M_WELCOME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U16(NUM, S, version) DFS_U64(NUM, S, features)

/* As JOIN. journal_seen: the newest position that metadata ever told this data server. mark_seen: the mark of the epoch
 * of that position; 0: none. accept: follow this journal even if it is older (--accept-older-journal). name: what people
 * call this server; empty in older programs. host: its failure domain below the zone; empty: the IP address of `addr`.
 * filesystem: equal for data servers that report the same free space; 0: its space is its own, or that is not known.
 * release: see core/wire/release.h. http: see core/meta/targets.h.
 * Answered by JOINED_2 or by STATUS; of these only SUPERSEDED ends the data server. */
#define DFS_FIELDS_M_JOIN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, least, uint16_t, 2, 1, UINT16_MAX) NUM(S, most, uint16_t, 2, 1, UINT16_MAX) DFS_U64(NUM, S, features) \
    ID(S, cluster) ID(S, node) ID(S, boot) ADDR(S, addr) TEXT(S, zone, DFS_ZONE_BYTES_MAX) \
    DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, journal_seen) DFS_U64(NUM, S, mark_seen) \
    DFS_BOOL(NUM, S, store_lost) DFS_BOOL(NUM, S, accept) \
    DFS_U64(NUM, S, incarnation) TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX) \
    TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_U64(NUM, S, filesystem) DFS_U32(NUM, S, release) ADDR(S, http)
/* journal: the newest synced position; 0 as long as this epoch has changed no file. wall_ms: metadata's wall clock, by
 * which tokens are judged (core/base/token_clock.h); 0: an older metadata server does not tell it. auth_away_ms: for how
 * long auth has not answered metadata; 0: it answers.
 * is_early: the server gets new blocks during its inventory, so it must not hold back BLOCK_EVENTS. */
#define DFS_FIELDS_M_JOINED_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U16(NUM, S, version) DFS_U64(NUM, S, features) DFS_U64(NUM, S, incarnation) DFS_U64(NUM, S, epoch) \
    DFS_U64(NUM, S, mark) NUM(S, interval_ns, uint64_t, 8, 1, UINT64_MAX) DFS_U64(NUM, S, journal) KEY(S, heartbeat_key, 32) \
    LIST(S, grant_keys, grant_key, DFS_GRANT_KEYS_MAX) LIST(S, token_keys, token_key, DFS_TOKEN_KEYS_MAX) \
    DFS_U64(NUM, S, wall_ms) DFS_U64(NUM, S, auth_away_ms) DFS_BOOL(NUM, S, is_early)
/* metadata -> data: the newest synced position, when the next heartbeat would bring it too late. That is so after the
 * first change of an epoch, and when metadata or the data server stops. Also sent when wall_ms and
 * auth_away_ms, as in JOINED_2, are not what the data server reckons. Not answered.
 * rejected: a reader could not decrypt this replica. The data server records that on its disk and reports it in
 * BLOCK_EVENTS, also after each inventory. It keeps serving the replica until it is overwritten or removed. */
#define DFS_FIELDS_M_POSITION(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, journal) DFS_U64(NUM, S, mark) DFS_U64(NUM, S, wall_ms) DFS_U64(NUM, S, auth_away_ms) \
    LIST(S, rejected, block, 1)
/* As REMOVE_BLOCK. heartbeat: the newest of this data server that metadata had when it decided. If the data server has
 * sent two newer ones, it refuses the removals that are left. */
#define DFS_FIELDS_M_REMOVE_BLOCK_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, heartbeat) LIST(S, blocks, removal, DFS_REMOVE_PAGE_MAX)

/* As HEALTH, with notes for an operator. backup_ms: wall time of the newest finished backup; 0: none. checked: metadata is
 * new enough to fill what follows. checks: what is wrong; none: all is well. Of the disks of all members: capacity_bytes,
 * own_bytes of blocks, free_bytes; usable_bytes: how much can still be stored, with the copies that are wanted.
 * rebalances: blocks are being moved, rebalance_bytes: so many are left. metadata: all servers, if several share a journal. That has journal_bytes of
 * journal_room_bytes, and engine_members, of which engine_present answer; 0: not known.
 * hosts, zones: how many have data servers that keep replicas; 0: none, or not known. host_losses, zone_losses: how many of them
 * every block survives. misplaced: blocks that could be spread over more of them.
 * release: of the sender (core/wire/release.h). metadata_releases, auth_releases: one for each of `metadata` and `auth`.
 * data_releases: counts the data servers that are not evicted. disk: the sender's. metadata_disks: one for each of `metadata`.
 * unwritable_bytes: the part of capacity_bytes, beside own_bytes, on disks that accept no writes and so report no free space.
 * snapshot_ms: wall time of the newest snapshot. retained_bytes: the sizes of the versions that only snapshots keep. */
#define DFS_RELEASES_MAX 16
enum dfs_backup_kind { DFS_BACKUP_UNKNOWN, DFS_BACKUP_METADATA, DFS_BACKUP_CLUSTER }; /* of the newest backup */
#define DFS_FIELDS_M_HEALTH_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_HEALTH_2_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, health, DFS_WORDS_BYTES_MAX) LIST(S, nodes, number, DFS_NODE_STATE_COUNT) \
    DFS_U64(NUM, S, under) DFS_U64(NUM, S, one_copy) DFS_U32(NUM, S, losses_survivable) DFS_U64(NUM, S, repair_queued) \
    DFS_U64(NUM, S, repair_running) DFS_U64(NUM, S, repair_bytes_per_s) DFS_U64(NUM, S, scrub_oldest_ms) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, backup_ms) LIST(S, notes, note, 16) \
    DFS_BOOL(NUM, S, checked) LIST(S, checks, check, 48) DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, own_bytes) \
    DFS_U64(NUM, S, free_bytes) DFS_U64(NUM, S, usable_bytes) DFS_BOOL(NUM, S, rebalances) DFS_U64(NUM, S, rebalance_bytes) \
    LIST(S, metadata, metadata_server, DFS_METADATA_MAX) DFS_U64(NUM, S, journal_bytes) DFS_U64(NUM, S, journal_room_bytes) \
    DFS_U32(NUM, S, engine_members) DFS_U32(NUM, S, engine_present) \
    DFS_U32(NUM, S, hosts) DFS_U32(NUM, S, zones) DFS_U32(NUM, S, host_losses) DFS_U32(NUM, S, zone_losses) \
    DFS_U64(NUM, S, misplaced) \
    LIST(S, metadata_names, note, DFS_METADATA_MAX) LIST(S, auth, service, DFS_METADATA_MAX) \
    LIST(S, engine, service, DFS_METADATA_MAX) LIST(S, control_hosts, host, DFS_METADATA_MAX) \
    DFS_U32(NUM, S, release) LIST(S, metadata_releases, number, DFS_METADATA_MAX) \
    LIST(S, auth_releases, number, DFS_METADATA_MAX) LIST(S, data_releases, release_count, DFS_RELEASES_MAX) \
    PART(S, disk, disk) LIST(S, metadata_disks, disk, DFS_METADATA_MAX) DFS_U64(NUM, S, unwritable_bytes) \
    DFS_U32(NUM, S, snapshots) DFS_U32(NUM, S, schedules) DFS_U64(NUM, S, snapshot_ms) DFS_U64(NUM, S, retained_bytes) \
    DFS_U8(NUM, S, backup_kind)

/* Lists the blocks that belong to no file, with one group for each epoch. Needs mode 'a' on the whole cluster. */
#define DFS_FIELDS_M_LOST(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U64(NUM, S, after)
#define DFS_FIELDS_M_LOST_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, groups, lost_group, 256)
/* Removes the blocks of one group at once. Answered by CHANGED. */
#define DFS_FIELDS_M_LOST_REMOVE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, mark)

/*
 * A backup is the newest checkpoint and the journal after it, read while metadata serves. BACKUP makes a checkpoint and
 * is answered by BACKUP_FILES when the files are complete. BACKUP_READ reads one of them. Metadata keeps the files
 * until BACKUP_END, or until it has not heard of `operation` for long.
 * After a lost connection the client may repeat all three, and gets the same answers. They need mode 'a' on the whole
 * cluster.
 */
/* mark and batch: what a standby that fetches a checkpoint has. Refused (OLDER_JOURNAL) if the journal lacks that. */
#define DFS_FIELDS_M_BACKUP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, mark) DFS_U64(NUM, S, batch)
/* The files contain all that was committed up to `position`, at wall time `taken_ms`. */
#define DFS_FIELDS_M_BACKUP_FILES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, position) DFS_U64(NUM, S, taken_ms) LIST(S, files, backup_file, 64)
#define DFS_FIELDS_M_BACKUP_READ(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, name, DFS_FILE_NAME_BYTES_MAX) DFS_U64(NUM, S, offset)
/* count: bytes of the file from `offset` on. Each item has eight of them, and zeros fill the last item. Fewer than
 * DFS_BACKUP_PAGE_BYTES mean the end of the file. */
#define DFS_FIELDS_M_BACKUP_DATA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, offset) NUM(S, count, uint32_t, 4, 0, DFS_BACKUP_PAGE_BYTES) LIST(S, bytes, bytes_8, DFS_BACKUP_PAGE_BYTES / 8)
/* done: the client has the whole backup on stable storage; it repeats position and time. Answered by STATUS. */
#define DFS_FIELDS_M_BACKUP_END(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_BOOL(NUM, S, done) DFS_U64(NUM, S, position) DFS_U64(NUM, S, taken_ms)

/* As NODES, with what people want to know of each data server. Without mode 'a' on the whole cluster the answer has only
 * ids, names and states. */
#define DFS_FIELDS_M_NODES_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, after)
/* releases: one for each server (core/wire/release.h), or none. */
#define DFS_SERVERS_PAGE_MAX 256
#define DFS_FIELDS_M_NODES_2_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, servers, server, DFS_SERVERS_PAGE_MAX) \
    LIST(S, releases, number, DFS_SERVERS_PAGE_MAX)
/* Asks what the cluster would be without these data servers. Metadata goes through all blocks, from number `next` on; 0
 * begins. Needs mode 'a' on the whole cluster. */
#define DFS_WITHOUT_NODES_MAX 64
#define DFS_FIELDS_M_WITHOUT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, nodes, member, DFS_WITHOUT_NODES_MAX) DFS_U32(NUM, S, next)
/* Counts are of the blocks of this page. next: of the next page; 0: this was the last.
 * unreadable: no other server has a good copy that it can send; `paths` has some of their files. thin: fewer copies than wanted are on
 * other servers that keep them, in thin_bytes the bytes to copy for that. wanted: the most copies that one of them needs.
 * keepers: other servers that keep copies. room_bytes: what those have room for. refusal: why files could not be stored
 * without these servers; empty: they could. nowhere_else: no other server, running or not, has a good copy.
 * orphans: blocks on these servers that only newer metadata knows; the same in each page. */
#define DFS_FIELDS_M_WITHOUT_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, unreadable) DFS_U64(NUM, S, thin) \
    DFS_U64(NUM, S, thin_bytes) DFS_U32(NUM, S, wanted) DFS_U32(NUM, S, keepers) DFS_U64(NUM, S, room_bytes) \
    DFS_U64(NUM, S, repair_bytes_per_s) TEXT(S, refusal, DFS_WORDS_BYTES_MAX) LIST(S, paths, fsck_path, 16) \
    DFS_U64(NUM, S, nowhere_else) DFS_U64(NUM, S, orphans)
/* Begins or ends moving blocks to emptier data servers, or asks how far it is. */
enum dfs_rebalance { DFS_REBALANCE_ASK, DFS_REBALANCE_BEGIN, DFS_REBALANCE_END, DFS_REBALANCE_LAST = DFS_REBALANCE_END };
#define DFS_FIELDS_M_REBALANCE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, action, uint8_t, 1, 0, DFS_REBALANCE_LAST)
/* left_bytes: what some data servers have beyond their shares. shares: of the servers that take part. */
#define DFS_SHARES_MAX 1024
#define DFS_FIELDS_M_REBALANCE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, runs) DFS_U64(NUM, S, left_bytes) DFS_U64(NUM, S, moving) DFS_U64(NUM, S, moved_blocks) \
    DFS_U64(NUM, S, moved_bytes) DFS_U64(NUM, S, bytes_per_s) LIST(S, shares, share, DFS_SHARES_MAX)
/* A data server that is gone for good leaves the list. force: also if the last copies of blocks may be there. revoke: it
 * may be a member still; it is none from now on, and never again. Answered by CHANGED. */
#define DFS_FIELDS_M_FORGET(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) ID(S, node) DFS_BOOL(NUM, S, force) DFS_BOOL(NUM, S, revoke)

/* A host asks for the certificate of a data server, for its public key (PEM). user and secret are those of a join token.
 * A node asks with both empty, on a connection with its present certificate, and gets the next one with the same id and
 * role. Answered by ENROLLED, or by STATUS when it is refused. */
#define DFS_FIELDS_M_ENROLL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_PASSWORD_BYTES_MAX) TEXT(S, public_key, DFS_PEM_BYTES_MAX)
/* certificate: PEM, with the certificates between it and the CA. */
#define DFS_FIELDS_M_ENROLLED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, cluster) ID(S, node) DFS_U64(NUM, S, expires_s) TEXT(S, certificate, DFS_CERTIFICATE_BYTES_MAX)

/* A client that has logged in asks for a credential, with which it can log in later without the password. Answered by
 * KEPT. */
#define DFS_FIELDS_M_KEEP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) SECRET(S, token, DFS_TOKEN_BYTES_MAX)
#define DFS_FIELDS_M_KEPT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, expires_s) SECRET(S, credential, DFS_CREDENTIAL_BYTES_MAX)
/* As LOGIN, with the credential in place of the password. Answered by TOKEN. */
#define DFS_FIELDS_M_LOGIN_AGAIN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, credential, DFS_CREDENTIAL_BYTES_MAX)

/* As KEYS, in reply to DFS_WANTS_KEYS_2. release: see core/wire/release.h. serves_s: for how long a secondary still
 * serves logins without its primary; 0: it is the primary. */
#define DFS_FIELDS_M_KEYS_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, keys, token_key, DFS_TOKEN_KEYS_MAX) DFS_U32(NUM, S, release) DFS_U64(NUM, S, serves_s)

/* Reports and orders alternate; core/auth/README.md has the protocol, and core/auth/rank.h turns and editions.
 * edition: of the accounts and keys on its disk; 0: it has no complete copy. is_managed: as in its rank on disk.
 * settled: the edition that a primary asks to have recorded. recorded: as in its last order. cannot_write: its last
 * write failed. misses_primary: a secondary has not heard from it for DFS_AUTH_LEASE_NS. An order lets a managed server
 * serve logins for DFS_AUTH_LEASE_NS from when it sent the report. */
#define DFS_AUTH_REPORT_EVERY_NS (2 * DFS_SECONDS)
#define DFS_AUTH_LEASE_NS (5 * DFS_SECONDS)
#define DFS_FIELDS_M_AUTH_REPORT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_primary) DFS_BOOL(NUM, S, is_managed) DFS_U64(NUM, S, turn) DFS_U64(NUM, S, edition) \
    DFS_U64(NUM, S, settled) DFS_U64(NUM, S, recorded) DFS_BOOL(NUM, S, cannot_write) DFS_U64(NUM, S, wall_s) \
    DFS_BOOL(NUM, S, misses_primary)
/* is_primary: the receiver is at `primary`. turn, recorded: as auth_turn and auth_edition in the journal's HOSTS.
 * enforced: at most `recorded`; no managed server serves logins from an older edition.
 * has_wrong_clock: the receiver's tokens and revocations would be misdated, so it must make none. */
#define DFS_FIELDS_M_AUTH_ORDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, is_primary) DFS_BOOL(NUM, S, is_managed) DFS_U64(NUM, S, turn) DFS_U64(NUM, S, recorded) \
    DFS_U64(NUM, S, enforced) DFS_BOOL(NUM, S, has_wrong_clock) ADDR(S, primary) TEXT(S, name, DFS_SERVER_NAME_BYTES_MAX)

/* Lists removed and replaced versions whose paths begin with `prefix`, in no order. `next` is `after` of the next page;
 * 0: this is the last one. A page may be empty. wants_trees: with DFS_FEATURE_FORMAT_7, removed directories are listed
 * too, as version 0, and the reply has one DELETION for each entry. */
#define DFS_FIELDS_M_TRASH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, after) DFS_BOOL(NUM, S, wants_trees)
#define DFS_FIELDS_M_TRASH_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, versions, trashed, DFS_LIST_PAGE_MAX) LIST(S, deletions, deletion, DFS_LIST_PAGE_MAX)
/* Removes a version in the trash of a path for good, before its time; version 0: the one that was removed last. Answered
 * by CHANGED. */
#define DFS_FIELDS_M_PURGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version)

/* Directories, links and attributes ---------------------------------------------------------------------------------------- */

/*
 * `in_folder` in a request: as a mount wants it. The folder around the path has to exist (NOT_FOUND, NOT_A_FOLDER), and a file and a folder do not get the same
 * path (IS_A_FOLDER, NOT_A_FOLDER, EXISTS). Otherwise folders that are missing are made, and go with the last file in them.
 * Changes are made once for each `operation`, as those of version 1.
 *
 * Version 6 adds `session` and `at`, which older clients leave zero. With `at`, the path is relative to that entry, as in
 * openat(2); an empty path means the entry itself, which may be a file that has lost its name. The scope is checked
 * against the resulting path. A change whose session has ended is refused with SESSION_ENDED.
 */

/* What is at a path; "" is the root. Answered by LOOKED. is_object: the reply also has properties and is_explicit. */
#define DFS_FIELDS_M_LOOK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    LIST(S, within, past, 1) DFS_BOOL(NUM, S, is_object) \
    DFS_BOOL(NUM, S, wants_details)
/* is_async: the file has blocks, and was stored with durability "async". lease: on the directory that has the name.
 * is_explicit: the directory stays when it is empty. was_truncated: the truncation that this session has announced for
 * the file counts as committed. */
#define DFS_FIELDS_M_LOOKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, item, item) DFS_BOOL(NUM, S, is_async) PART(S, state, state) PART(S, lease, lease) \
    LIST(S, pasts, past, 1) LIST(S, properties, property, DFS_PROPERTIES_MAX) DFS_BOOL(NUM, S, is_explicit) \
    DFS_BOOL(NUM, S, was_truncated) \
    LIST(S, details, details, 1)
/* What lies in a folder, behind the name `after`; that of a folder ends in '/'. */
#define DFS_FIELDS_M_READ_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, after, DFS_PATH_BYTES_MAX) NUM(S, limit, uint32_t, 4, 1, DFS_LIST_PAGE_MAX) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    LIST(S, within, past, 1) \
    DFS_BOOL(NUM, S, wants_details)
/* states: one for each item, for clients of version 6. folder: the directory itself, without its name.
 * is_filtered: the scope may hide some names. implied: the positions of the directories that exist only while they are
 * not empty; it is left empty for a session. */
#define DFS_FIELDS_M_FOLDER_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, items, item, DFS_LIST_PAGE_MAX) \
    LIST(S, states, state, DFS_LIST_PAGE_MAX) PART(S, lease, lease) \
    PART(S, folder, item) PART(S, folder_state, state) DFS_BOOL(NUM, S, is_filtered) \
    LIST(S, pasts, past, DFS_LIST_PAGE_MAX) LIST(S, implied, number, DFS_LIST_PAGE_MAX) \
    LIST(S, details, details, DFS_LIST_PAGE_MAX)
/* Makes a folder or a symbolic link. Like the next three it is answered by MADE.
 * entry: an inode number from WRITE_LEASED, or 0. A directory that is made with one comes with its write lease.
 * umasked: the bits that the umask has removed from the mode. A default ACL of the parent gives them back.
 * is_object, required: see "the S3 gateway" below. */
#define DFS_FIELDS_M_MAKE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, DFS_KIND_FOLDER, DFS_KIND_LINK) \
    PART(S, attributes, attributes) TEXT(S, target, DFS_TARGET_BYTES_MAX) DFS_BOOL(NUM, S, in_folder) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_U64(NUM, S, entry) NUM(S, umasked, uint16_t, 2, 0, 0777) \
    DFS_BOOL(NUM, S, is_object) TEXT(S, required, DFS_PATH_BYTES_MAX + 1) \
    LIST(S, exact, exact, 1) NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL)
/* sets: DFS_SETS_... entry: only if this is still at the path; 0: whatever is there. */
#define DFS_FIELDS_M_SET_ATTRIBUTES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) DFS_U64(NUM, S, entry) \
    NUM(S, sets, uint32_t, 4, 0, DFS_SETS_ALL) PART(S, attributes, attributes) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    LIST(S, exact, exact, 1)
/* A file, link or folder with all that is in it gets another path, at once. It replaces a file, or an empty folder, unless `if_absent`. */
#define DFS_FIELDS_M_RENAME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    TEXT(S, to_path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, if_absent) DFS_BOOL(NUM, S, in_folder) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_U64(NUM, S, to_at)
/* Removes a file or link (kind FILE), which goes to the trash, or an empty folder. in_folder: the folder around it stays, even if it becomes empty.
 * if_version: only this version; 0: any. is_object and the next two: see "the S3 gateway" below. */
#define DFS_FIELDS_M_UNLINK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, DFS_KIND_FILE, DFS_KIND_FOLDER) \
    DFS_BOOL(NUM, S, in_folder) DFS_U64(NUM, S, if_version) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_BOOL(NUM, S, is_object) DFS_BOOL(NUM, S, discards) DFS_U16(NUM, S, bucket_bytes)
/* item: as it is now; zeros after a refusal and after UNLINK. is_new: CREATE has made the file. lease: on a new directory, or on the parent of that file.
 * unlinked: the entry of a file that has lost this name, and has `names_left` others; 0: none, or this is a retry.
 * touched_ns: the time that the change has given the directories around it; 0: not known. */
#define DFS_FIELDS_M_MADE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) TEXT(S, words, DFS_WORDS_BYTES_MAX) PART(S, item, item) \
    PART(S, state, state) DFS_BOOL(NUM, S, is_new) PART(S, lease, lease) \
    DFS_U64(NUM, S, unlinked) DFS_U16(NUM, S, names_left) \
    DFS_U64(NUM, S, touched_ns)

/* As PUT_OPEN. With in_folder the file is stored in the folder that is there now, even if that is moved during the upload. composed: the upload has
 * only the new blocks of a file, of any lengths up to block_size_bytes; size_bytes is unknown, and the commit says which blocks the file consists of. Answered
 * by PUT_PLAN. file: go on with this upload, which an earlier start of metadata began; `placed`: the first block that was not placed then. Zeros: a new
 * upload. secret: as PUT_PLAN_2 said it of that upload. at: the file that the upload edits or replaces, wherever it is at the
 * commit; `path` and the precondition are then not used. is_patch: see the part EDIT; REFUSED without DFS_FEATURE_EXTENTS.
 * rewrites: the version of which the upload has unchanged bytes, whose replication and encryption it keeps; or zeros.
 * separates_links: other hard links of the file at `path` keep their content; with DFS_SEPARATES_ALL, so do its open
 * descriptors. fills_reservation: with IF_ABSENT, a name that a mount has only reserved counts as absent. is_object and
 * the next three: see "the S3 gateway" below.
 * is_exact: the commit is REFUSED if its sources use a block only in part, as after a compaction since PLAN_CLONE. */
#define DFS_SEPARATES_ALL 2
#define DFS_FIELDS_M_PUT_OPEN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) \
    DFS_U64(NUM, S, size_bytes) NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) NUM(S, precondition, uint8_t, 1, 0, DFS_IF_LAST) \
    DFS_U64(NUM, S, if_version) NUM(S, block_size_bytes, uint32_t, 4, 0, DFS_BLOCK_BYTES_MAX) DFS_BOOL(NUM, S, in_folder) DFS_BOOL(NUM, S, composed) \
    ID(S, file) NUM(S, placed, uint32_t, 4, 0, DFS_BLOCKS_PER_FILE_MAX) DFS_U32(NUM, S, secret) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_BOOL(NUM, S, is_patch) NUM(S, spare, uint8_t, 1, 0, DFS_SPARE_LAST) ID(S, rewrites) \
    NUM(S, separates_links, uint8_t, 1, 0, DFS_SEPARATES_ALL) DFS_BOOL(NUM, S, fills_reservation) \
    DFS_BOOL(NUM, S, is_object) DFS_BOOL(NUM, S, discards) TEXT(S, required, DFS_PATH_BYTES_MAX + 1) \
    TEXT(S, consumed, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_exact) \
    LIST(S, revives, past, 1) NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL) DFS_BOOL(NUM, S, requires_sealed)
/* As PUT_PLAN, of an upload whose blocks the client seals. key: of the file, from which those of its blocks are derived. secret: the number of the data secret
 * from which metadata has derived it. tag_keys: as in PUT_PLACED_2. */
#define DFS_FIELDS_M_PUT_PLAN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch) \
    DFS_U64(NUM, S, lease_ns) DFS_U32(NUM, S, block_size_bytes) DFS_U32(NUM, S, blocks) \
    NUM(S, ack, uint8_t, 1, 0, DFS_ACK_LAST) NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) \
    NUM(S, copies_wanted, uint8_t, 1, 1, DFS_REPLICAS_MAX) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX) \
    NUM(S, secret, uint32_t, 4, 1, UINT32_MAX) KEY(S, key, 32) \
    LIST(S, tag_keys, tag_key, DFS_PLACEMENT_PAGE_MAX * DFS_REPLICAS_MAX)
/* As PUT_COMMIT, with attributes of the new version. What is not set stays as it was at this path. Of a composed upload, the runs of
 * the last page are the file; `from` is the path of the versions that they name, empty: the path of the upload. size_bytes, blocks and digest are those of
 * the file. properties: of the new version; those of the one before it are not kept. once: the client cannot send lost blocks again. The final page is answered
 * by PUT_DONE_2. edit: of an upload with `at` or `is_patch`. patches: a page of them, from number first_patch on; size_bytes, blocks and
 * digest are then those of the uploaded bytes. sources: one for each CLONE patch of the page, with its length. REFUSED:
 * one has a block that PLAN_CLONE would list even with shares_all. */
#define DFS_FIELDS_M_PUT_COMMIT_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, epoch) \
    DFS_BOOL(NUM, S, last) DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) \
    LIST(S, receipts, receipt, DFS_RECEIPT_PAGE_MAX) NUM(S, sets, uint32_t, 4, 0, DFS_SETS_ALL | DFS_SETS_NO_SET_ID) \
    PART(S, attributes, attributes) \
    TEXT(S, from, DFS_PATH_BYTES_MAX) LIST(S, runs, run, DFS_RUNS_PAGE_MAX) LIST(S, properties, property, DFS_PROPERTIES_MAX) \
    DFS_BOOL(NUM, S, once) PART(S, edit, edit) \
    DFS_U32(NUM, S, first_patch) LIST(S, patches, patch, DFS_PATCHES_PAGE_MAX) \
    LIST(S, sources, source, DFS_SOURCES_PAGE_MAX) \
    LIST(S, exact, exact, 1)
/* As PUT_DONE. item: as it is now, if this version is still the current one, or the commit was an edit; otherwise zeros.
 * previous: the version to which an edit was applied; zeros in the reply to a repeated commit.
 * may_compact: enough has changed that the client should ask EXTENTS for fragmented ranges. words: may explain a refusal.
 * touched_ns: the new time of the directory, in which the file has become visible; or 0. */
#define DFS_FIELDS_M_PUT_DONE_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) ID(S, file) \
    DFS_U64(NUM, S, version) DFS_U32(NUM, S, blocks) DFS_U8(NUM, S, replicas_durable) LIST(S, lost, number, 1024) \
    PART(S, item, item) PART(S, state, state) ID(S, previous) \
    DFS_BOOL(NUM, S, may_compact) \
    TEXT(S, words, DFS_WORDS_BYTES_MAX) DFS_U64(NUM, S, touched_ns)
/* As GET_OPEN. file: this one, wherever it is now, also in the trash; zeros: what is at the path. offset: the page begins with the block that has this byte,
 * and first_block is not used; 0: it is. A sliced version is always paged by offset, and not beyond `end` unless that is 0. */
#define DFS_FIELDS_M_GET_OPEN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) ID(S, file) DFS_U32(NUM, S, first_block) DFS_U64(NUM, S, offset) \
    DFS_U64(NUM, S, end)
/* As GET_PLAN. The blocks may have ids of other files, and any lengths. Lengths are those of the file's bytes; a sealed block is longer on data servers, and its
 * checksum is that of the bytes there. seals: one for each block of `plan`; empty: none of them is sealed.
 * is_sliced: the page describes first_offset..end_offset, with one slice for each block of `plan` and holes between them. There is no digest.
 * Compaction may change the slices of a version between two pages, but not its bytes.
 * is_partial: data servers are still reporting their blocks, so a later plan may name more replicas. */
#define DFS_FIELDS_M_GET_PLAN_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U64(NUM, S, version) \
    DFS_U64(NUM, S, size_bytes) DFS_U32(NUM, S, blocks) DFS_U32(NUM, S, digest) DFS_U32(NUM, S, first_block) \
    DFS_U64(NUM, S, first_offset) LIST(S, plan, plan_block, DFS_PLACEMENT_PAGE_MAX) PART(S, item, item) \
    LIST(S, seals, seal, DFS_PLACEMENT_PAGE_MAX) \
    DFS_BOOL(NUM, S, is_sliced) DFS_U64(NUM, S, end_offset) LIST(S, slices, slice, DFS_PLACEMENT_PAGE_MAX) \
    DFS_BOOL(NUM, S, is_partial)

/* How much there is and can still be stored, with the copies that are wanted. For anybody.
 * seals: clients get keys to encrypt new files; 0: they do not, or the metadata server is too old to report it.
 * has_trash: the server fills the fields after it. trash_bytes: the sum of the sizes of the versions in the trash.
 * quotas: the tightest that apply to this account at `path`. */
#define DFS_FIELDS_M_SPACE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at)
#define DFS_FIELDS_M_SPACE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, usable_bytes) DFS_U64(NUM, S, files) DFS_BOOL(NUM, S, seals) \
    DFS_BOOL(NUM, S, has_trash) DFS_U64(NUM, S, trash_versions) DFS_U64(NUM, S, trash_bytes) \
    LIST(S, quotas, quota, 4)

/* What was noted of a version of a file; version 0: the current one. */
#define DFS_FIELDS_M_PROPERTIES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) \
    LIST(S, within, past, 1)
/* has_sealing: the metadata server fills the fields after it. secrets: the numbers of the data secrets under which
 * blocks of the version are sealed, ascending. lost_secrets: those among them that were declared lost. */
#define DFS_FIELDS_M_PROPERTIES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, properties, property, DFS_PROPERTIES_MAX) DFS_BOOL(NUM, S, has_sealing) DFS_U32(NUM, S, unsealed_blocks) \
    LIST(S, secrets, number, 255) LIST(S, lost_secrets, number, 255)
/* Notes these of the current version, beside what is noted already. An empty value removes the name. Answered by MADE. */
#define DFS_FIELDS_M_SET_PROPERTIES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) LIST(S, properties, property, DFS_PROPERTIES_MAX)

/* Each receiver of a sealed block checks it itself ----------------------------------------------------------------------------- */

/* As PUT_PLACED. tag_keys: one for each replica of each grant with DFS_GRANT_CHECKED, in their order. The client shows them to no data server. */
#define DFS_FIELDS_M_PUT_PLACED_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, first) LIST(S, grants, grant, DFS_PLACEMENT_PAGE_MAX) \
    LIST(S, tag_keys, tag_key, DFS_PLACEMENT_PAGE_MAX * DFS_REPLICAS_MAX)
/* As BLOCK_BAD. stays_closed: the checksums of the copy were right, and it came through TLS, but it does not open with the key of the block. */
#define DFS_FIELDS_M_BLOCK_BAD_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, block, block) ID(S, node) DFS_STATUS_FIELD(NUM, S, status) DFS_BOOL(NUM, S, stays_closed)
/* As BLOCK_DATA, of a write with DFS_GRANT_CHECKED. tags: chunk by chunk, one for each replica of the grant. Data servers forward them as they came. */
#define DFS_FIELDS_M_BLOCK_DATA_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, offset) LIST(S, crcs, crc, DFS_CHUNKS_PER_FRAME_MAX + 1) \
    LIST(S, tags, tag, DFS_CHUNKS_PER_FRAME_MAX * DFS_REPLICAS_MAX)
/* As BLOCK_READ, for a grant with DFS_GRANT_CHECKED. in_tls: the data server sends the bytes as if they were not sealed. */
#define DFS_FIELDS_M_BLOCK_READ_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, grant, grant) NUM(S, hop, uint8_t, 1, 0, DFS_REPLICAS_MAX - 1) \
    DFS_U32(NUM, S, offset) NUM(S, length_bytes, uint32_t, 4, 1, DFS_BLOCK_BYTES_MAX) DFS_BOOL(NUM, S, in_tls)

/* Version 6: sessions, leases and locks ---------------------------------------------------------------------------------- */

/* A session belongs to an account and a certificate, and outlives connections and failovers. host: for operators.
 * is_mount: it takes leases, locks and reservations; otherwise it only pins versions. */
#define DFS_FIELDS_M_SESSION_OPEN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, host, DFS_HOST_NAME_BYTES_MAX) DFS_BOOL(NUM, S, is_mount)

/* block_bytes: the most bytes of a file that one block holds. */
#define DFS_FIELDS_M_SESSION_OPENED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U32(NUM, S, block_bytes) \
    DFS_U32(NUM, S, features)

/* Lists all versions that the client needs, in pages 0, 1, ...; the list replaces the previous one when its last page
 * arrives. A pin keeps that version and the newest one of its entry. epoch and stamp repeat a RENEWED that the client
 * received before it made the list: it will not open a version that was replaced before then, unless it is listed.
 * Nothing is journaled. has_acls: the mount enforces ACLs. entries: of the open file of each pin, or 0. A version that
 * is restored from the trash may get another entry. digest: of the page, chosen by the client; 0: none. is_repeat: the
 * lists are left out, because this page of the previous list had the same digest. */
#define DFS_FIELDS_M_RENEW(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, stamp) DFS_U32(NUM, S, page) DFS_BOOL(NUM, S, last) \
    LIST(S, pins, pin, DFS_PINS_PAGE_MAX) DFS_BOOL(NUM, S, has_acls) LIST(S, entries, inode, DFS_PINS_PAGE_MAX) \
    DFS_U64(NUM, S, digest) DFS_BOOL(NUM, S, is_repeat)

/* changed: the indexes of this page's pins that are no longer the newest version of their entry. was_repeated: the
 * server has accepted is_repeat; otherwise the client sends the page in full. may_repeat: it will accept that next time. */
#define DFS_FIELDS_M_RENEWED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, stamp) LIST(S, changed, number, DFS_PINS_PAGE_MAX) \
    DFS_U32(NUM, S, features) DFS_BOOL(NUM, S, was_repeated) DFS_BOOL(NUM, S, may_repeat)

/* Another account's session needs mode 'a' on the whole cluster. NOT_FOUND: it has already ended. */
#define DFS_FIELDS_M_SESSION_CLOSE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session)

/* session 0: lists the sessions with IDs above `after`. Otherwise lists what that session holds on entries above `after`.
 * open_files: lists the files that it has open instead. */
#define DFS_FIELDS_M_SESSIONS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, after) \
    DFS_BOOL(NUM, S, open_files)

#define DFS_FIELDS_M_SESSIONS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, sessions, session, 64) LIST(S, holds, hold, 32)

/* Makes an empty file that only the sessions which hold its reservation can see, until its first commit. Without
 * `exclusive`, it joins an existing reservation, or returns the file that is there. sequence: as in LOCK. With durability
 * async, a power failure of the metadata server may lose a new reservation. entry, umasked: as in MAKE.
 * is_unnamed: makes an empty file without a name instead, as if it had been removed from `path`. It lasts while a
 * session pins it. publishes: a new file is not reserved, but visible at once. */
#define DFS_FIELDS_M_CREATE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_U64(NUM, S, sequence) DFS_BOOL(NUM, S, exclusive) PART(S, attributes, attributes) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) \
    DFS_U64(NUM, S, entry) NUM(S, umasked, uint16_t, 2, 0, 0777) DFS_BOOL(NUM, S, is_unnamed) DFS_BOOL(NUM, S, publishes)

/* The mount has truncated the file to zero bytes, or has created it with O_TRUNC. Another session's append or exclusive
 * lock commits that truncation first, as an empty version with dfs_generation_truncated(generation). The announcement
 * is not journaled, and ends with the session's next commit to the file, or with `withdraws`. generation, was_empty: of
 * the version that was truncated. PRECONDITION_FAILED: the file is no longer like that. */
#define DFS_FIELDS_M_TRUNCATING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U32(NUM, S, generation) DFS_BOOL(NUM, S, was_empty) \
    DFS_BOOL(NUM, S, withdraws)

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

/* conflicts: empty if `wanted` was granted. is_certain: the holder is using that range; otherwise it has not yet answered
 * the recall. */
#define DFS_FIELDS_M_LOCKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, conflicts, range, 1) DFS_BOOL(NUM, S, is_certain) DFS_U64(NUM, S, ticket)

/* Sent with request ID 0. With a lease: `entry` is a directory, and the client answers with LEASE_RETURN. Otherwise it is
 * a file, and the client answers with an exact LOCK.
 * name, serial: from version 7 on, only this name may be recalled. A client that returns the serial keeps the lease, which
 * does not cover that name or the directory's times for DFS_EXCLUDED_NS. With serial 0 it returns the whole lease. */
#define DFS_FIELDS_M_RECALL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, lease) \
    DFS_U64(NUM, S, serial) TEXT(S, name, DFS_PATH_BYTES_MAX)

#define DFS_FIELDS_M_LEASE_RETURN(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, entry) DFS_U64(NUM, S, lease) DFS_U64(NUM, S, serial)

/* As STAT, for a version in any place. */
#define DFS_FIELDS_M_LAYOUT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) DFS_U32(NUM, S, first_block)

/* Version 6: extents, hard links and extended attributes ----------------------------------------------------------- */

#define DFS_FIELDS_M_EXTENTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) NUM(S, which, uint8_t, 1, 0, DFS_SPANS_LAST) DFS_U64(NUM, S, offset)
/* The ranges between `offset` and `next`, where the next page begins. UINT64_MAX: this is the last page. */
#define DFS_FIELDS_M_EXTENTS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, spans, span, DFS_SPANS_PAGE_MAX)
/* enable: DFS_FEATURE_..., which cannot be disabled again; 0 changes nothing. REFUSED: a standby is too old. */
#define DFS_FIELDS_M_FEATURES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, enable)
/* since_ms: the wall time at which this server became the leader. more: it has forgotten the least recent clients.
 * clients: those that cannot read extents. mounts, more_mounts: likewise, the newer mounts that do not enforce ACLs. */
#define DFS_FIELDS_M_FEATURES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, features) DFS_U64(NUM, S, since_ms) DFS_BOOL(NUM, S, more) \
    LIST(S, clients, old_client, DFS_OLD_CLIENTS_MAX) \
    DFS_BOOL(NUM, S, more_mounts) LIST(S, mounts, old_client, DFS_OLD_CLIENTS_MAX)
/* Gives the file at `path` the additional name `to_path`. Needs 'r' and 'w' on the first, and 'w' on the second.
 * is_unnamed: the file `at` was created without a name, and may get its first. */
#define DFS_FIELDS_M_LINK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, to_path, DFS_PATH_BYTES_MAX) \
    DFS_BOOL(NUM, S, in_folder) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_U64(NUM, S, to_at) \
    DFS_BOOL(NUM, S, is_unnamed) \
    NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL)
/* Both paths must exist, and may be of different kinds. The reply has no item. */
#define DFS_FIELDS_M_EXCHANGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, to_path, DFS_PATH_BYTES_MAX) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_U64(NUM, S, to_at)
/* `xattrs` and `xattr` are encoded as core/wire/xattrs.h says; the latter holds exactly one attribute. Clients
 * before version 7 get only "user." attributes. may_pass: a directory above the scope is not refused, but shows only
 * its ACLs. clears_set_group: setting an access ACL also clears the set-group-ID bit. */
#define DFS_FIELDS_M_XATTRS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_BOOL(NUM, S, may_pass) \
    LIST(S, within, past, 1)
#define DFS_FIELDS_M_XATTRS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, xattrs, DFS_XATTRS_TEXT_BYTES)
#define DFS_FIELDS_M_SET_XATTR(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    NUM(S, action, uint8_t, 1, 0, DFS_XATTR_LAST) TEXT(S, xattr, DFS_XATTRS_TEXT_BYTES) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_BOOL(NUM, S, clears_set_group)
/* As MAKE. */
#define DFS_FIELDS_M_MAKE_SPECIAL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, DFS_KIND_FIFO, DFS_KIND_SOCKET) \
    PART(S, attributes, attributes) DFS_BOOL(NUM, S, in_folder) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    NUM(S, umasked, uint16_t, 2, 0, 0777) \
    LIST(S, exact, exact, 1) NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL)

/* As STATUS, for UNAVAILABLE, to a client of version 7 or later. outage: enum dfs_outage (outage.h). */
#define DFS_FIELDS_M_STATUS_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_STATUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, outage)

/* Version 6: control hosts, settings and quotas --------------------------------------------------------------------- */

/* Sent with request ID 0: before the reply to HELLO_2 or JOIN_2 unless the map is empty, and whenever it changes. A leader
 * also sends it to absent data servers, on a connection of its own. The fields are those of core/env/cluster_map.h.
 * leader: a standby's hint; port 0: none. */
#define DFS_FIELDS_M_CLUSTER_MAP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, from_leader) ADDR(S, leader) LIST(S, meta, address, DFS_METADATA_MAX) \
    LIST(S, auth, address, DFS_METADATA_MAX) DFS_U8(NUM, S, transport) LIST(S, revoked, member, DFS_REVOKED_MAX) \
    DFS_BOOL(NUM, S, shares_metrics)

/* revision: counts the changes. flags: stored for the control agents. is_shared: the journal is in etcd.
 * ready: a bit for each host whose metadata server responds and has the metadata. auth_edition: as in the journal. */
#define DFS_FIELDS_M_HOSTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_HOSTS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, revision) DFS_U32(NUM, S, flags) LIST(S, hosts, host, DFS_METADATA_MAX) \
    LIST(S, revoked, member, DFS_REVOKED_MAX) ID(S, leader) DFS_BOOL(NUM, S, is_shared) DFS_U32(NUM, S, ready) \
    DFS_U64(NUM, S, auth_edition)

/* Replaces the list if it still has this revision; otherwise PRECONDITION_FAILED. Identities that leave it are revoked. */
#define DFS_FIELDS_M_SET_HOSTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) DFS_U64(NUM, S, revision) DFS_U32(NUM, S, flags) LIST(S, hosts, host, DFS_METADATA_MAX)

/* OK: `node` is the leader, or the leader is now handing over to it. */
#define DFS_FIELDS_M_HAND_OVER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, node)

#define DFS_FIELDS_M_SETTINGS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)
/* in_file: bit N is set if the leader's configuration file names settings[N], even with the default value. */
#define DFS_FIELDS_M_SETTINGS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, settings, setting, DFS_SETTINGS_PAGE_MAX) DFS_U64(NUM, S, in_file)
/* is_set 0: the configuration files apply again. */
#define DFS_FIELDS_M_SET_SETTING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, name, DFS_SETTING_NAME_BYTES_MAX) DFS_BOOL(NUM, S, is_set) DFS_U64(NUM, S, value)

/* is_account: `path` is the name of an account; empty: the sender's. */
#define DFS_FIELDS_M_USAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_account)
#define DFS_FIELDS_M_USAGE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, usage, quota) PART(S, links, links)
/* Changes the limits that are selected. A quota whose limits are all DFS_UNLIMITED is removed. Only an account
 * can have links_max, which an older server ignores. */
#define DFS_FIELDS_M_SET_QUOTA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_account) \
    DFS_BOOL(NUM, S, sets_files) DFS_U64(NUM, S, files_max) DFS_BOOL(NUM, S, sets_bytes) DFS_U64(NUM, S, bytes_max) \
    DFS_BOOL(NUM, S, sets_links) DFS_U64(NUM, S, links_max)
/* `next` is `after` of the next page; 0: this is the last one. links: one for each quota; none from an older server. */
#define DFS_FIELDS_M_QUOTAS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, after)
#define DFS_FIELDS_M_QUOTAS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, quotas, quota, DFS_QUOTAS_PAGE_MAX) LIST(S, links, links, DFS_QUOTAS_PAGE_MAX)

/* user and secret: of a join token, or empty if the sender's certificate authorizes it. A refusal is a STATUS. */
#define DFS_FIELDS_M_CONTROL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, user, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_PASSWORD_BYTES_MAX) SECRET(S, json, DFS_CONTROL_BYTES_MAX)
#define DFS_FIELDS_M_CONTROL_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, json, DFS_CONTROL_BYTES_MAX)

/* Version 6: caching and write-behind ------------------------------------------------------------------------------- */

/* The reply has those leases that still had the same ID, and were extended. */
#define DFS_FIELDS_M_LEASES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) LIST(S, leases, lease, DFS_LEASES_PAGE_MAX)
#define DFS_FIELDS_M_LEASES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, leases, lease, DFS_LEASES_PAGE_MAX)

/* While a session has the write lease on a directory, all other clients wait before they read or change a name in it, and
 * the holder gets a RECALL with this ID. The lease is journaled, and lasts like a lock.
 * sequence: a release is ignored if the lease was acquired with a higher one. used_up: the session needs new inode
 * numbers in place of the range that begins here. */
#define DFS_WRITE_LEASE_ID UINT64_MAX
#define DFS_FIELDS_M_WRITE_LEASE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, sequence) DFS_U64(NUM, S, entry) DFS_BOOL(NUM, S, releases) \
    DFS_U64(NUM, S, used_up)
/* lease: a read lease; ID 0: the write lease was not granted. item: the directory. first_entry: begins the session's
 * DFS_ENTRY_RANGE inode numbers, for CREATE and MAKE. */
#define DFS_FIELDS_M_WRITE_LEASED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, lease, lease) PART(S, item, item) PART(S, state, state) DFS_U64(NUM, S, first_entry)

/* Version 7: defaults of mounts ------------------------------------------------------------------------------------- */

#define DFS_FIELDS_M_MOUNT_DEFAULTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, reserved)
/* mode: enum dfs_mount_mode. features: DFS_FEATURE_... */
#define DFS_FIELDS_M_MOUNT_DEFAULTS_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U8(NUM, S, mode) DFS_U32(NUM, S, features)

/* Version 7: replication of existing files -------------------------------------------------------------------------- */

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

/* Version 7: dfs cluster scenario ----------------------------------------------------------------------------------- */

/* In all four, `next` is 0 for the first page, and in the reply of the last one. */
#define DFS_FIELDS_M_CENSUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, next)
/* classes: of the blocks of this page, including the trash. settings: those that shape failure handling and placement,
 * but cannot be stored in the cluster. */
#define DFS_FIELDS_M_CENSUS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) LIST(S, classes, file_class, DFS_CENSUS_CLASSES) \
    LIST(S, settings, setting, DFS_SETTINGS_PAGE_MAX)
#define DFS_FIELDS_M_DOMAINS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, next)
#define DFS_FIELDS_M_DOMAINS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) LIST(S, servers, domain, DFS_SERVERS_PAGE_MAX)

/* Version 7: differences between versions, and clones --------------------------------------------------------------- */

/* Outside the listed ranges, both versions have the same bytes up to the end of the shorter one. Inside them, they may
 * too, because stored blocks are compared, not their content. NOT_FOUND: one of the versions is gone. */
#define DFS_FIELDS_M_COMPARE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, file) ID(S, other) DFS_U64(NUM, S, offset)

/* Lists the ranges that cannot be shared, as offsets in the concatenation of the sources, from `offset` on. Without
 * shares_all, these include blocks that their source does not use completely. Two ranges are joined if at most
 * join_bytes and no hole lie between them. NOT_FOUND: a source is gone. BAD_REQUEST: it is shorter, or no regular file.
 * REFUSED without DFS_FEATURE_EXTENTS. */
#define DFS_FIELDS_M_PLAN_CLONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, sources, source, DFS_SOURCES_PAGE_MAX) DFS_U64(NUM, S, offset) \
    NUM(S, durability, uint8_t, 1, 0, DFS_DURABILITY_LAST) DFS_BOOL(NUM, S, shares_all) DFS_U64(NUM, S, join_bytes)

/* Version 7: snapshots ---------------------------------------------------------------------------------------------- */

/*
 * Requests that read a path also find it below `.snapshots` (snapshot.h). Those with the list `within` may instead start
 * at a directory of a snapshot. Their path is then relative to it, and `at` is the inode number that it was shown with.
 * Replies about a snapshot have one PAST for each item. Requests by file ID need nothing more: the server looks for a
 * snapshot in which the client may read that version.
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

/* Version 7: the S3 gateway ---------------------------------------------------------------------------------------- */

/*
 * is_object in PUT_OPEN_2: the commit acts like a rename onto the path, so it creates a new inode, which takes its owner
 * and mode from the replaced file or from its directory. In MAKE: the directory takes them from its parent, and one that
 * exists becomes explicit (EXISTS only if it is already). New parents do the same in both. In UNLINK: only a regular
 * file is found, and a directory that is not empty becomes implied. bucket_bytes: unless it is 0, this much of the path
 * names a directory that becomes explicit, so that it outlasts its last object.
 *
 * required: this path must exist when the change is applied, or it fails with NOT_FOUND. It names a directory if it
 * ends in '/', and otherwise a regular file. consumed: the same for a file that the commit also removes, without the
 * trash. discards: the version that is replaced or removed does not go to the trash.
 */

/* Lists, in byte order, the paths that begin with `prefix` and come after `after`: regular files and explicit
 * directories, whose paths end in '/'. Unless it is recursive, any directory beyond the prefix stands for all that is
 * below it. skips_below: also leaves out the paths that begin with `after`. names: the properties to return. */
#define DFS_FIELDS_M_LIST_OBJECTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX + 1) TEXT(S, after, DFS_PATH_BYTES_MAX + 1) DFS_BOOL(NUM, S, skips_below) \
    DFS_BOOL(NUM, S, recursive) NUM(S, limit, uint32_t, 4, 1, DFS_LIST_PAGE_MAX) \
    LIST(S, names, note, DFS_OBJECT_PROPERTIES_MAX)
/* With `more`, the next page has `next` as its `after`, and skips_below 0. A page may be empty. */
#define DFS_FIELDS_M_OBJECTS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) TEXT(S, next, DFS_PATH_BYTES_MAX + 1) LIST(S, objects, object, DFS_LIST_PAGE_MAX)
/* token: the gateway's own. An empty key asks only for the root. Answered by ACCESS_KEY_DONE. DENIED: the account is no
 * gateway. NOT_FOUND: there is no such key for this gateway. */
#define DFS_FIELDS_M_ACCESS_KEY(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX) TEXT(S, key, DFS_ACCESS_KEY_BYTES_MAX)
/* root: the directory of the gateway's buckets, without a '/' at either end. token: for the key's account, with this
 * scope, and bound to the gateway's certificate. It cannot be renewed. For an empty key, expires_s is the time now. */
#define DFS_FIELDS_M_ACCESS_KEY_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, root, DFS_PATH_BYTES_MAX) TEXT(S, account, DFS_USER_BYTES_MAX) SECRET(S, secret, DFS_ACCESS_KEY_BYTES_MAX) \
    TEXT(S, scope, DFS_SCOPE_BYTES_MAX) DFS_U64(NUM, S, expires_s) SECRET(S, token, DFS_TOKEN_BYTES_MAX)

/* Version 8: copies of trees ---------------------------------------------------------------------------------------- */

/*
 * wants_details in LOOK and READ_FOLDER: the reply has one DETAILS for each item.
 *
 * exact in MAKE, MAKE_SPECIAL, PUT_COMMIT_2 and SET_ATTRIBUTES: the entry gets these extended attributes in the same
 * change as its mode, owner and time. REFUSED: the cluster cannot store one of their classes; nothing has changed.
 *
 * replaces in MAKE, MAKE_SPECIAL, LINK and PUT_OPEN_2: DFS_REPLACES_...
 *
 * revives in PUT_OPEN_2: the commit's only source is the whole version that this directory of a snapshot has under the
 * same name. With 'r' and 'w' on both, and if the path is the one that it had there, the new version shares every
 * block, and keeps the replication and durability. REFUSED otherwise, and the client then makes an ordinary clone.
 * That is also the answer if a block is lost, or with requires_sealed if one is not sealed.
 *
 * use in SET_SNAPSHOT: enum dfs_snapshot_use. created_ms: the time to show, for a copy of a snapshot; 0: now.
 * A time more than an hour ahead also means now. Without DFS_FEATURE_FORMAT_7, UNDO means ORDINARY, and TEMPORARY is
 * REFUSED.
 *
 * may_be_removed in SNAPSHOTS: the directory need not exist any more; the snapshots that contain its path are listed.
 * SNAPSHOTS_PAGE has one RETENTION for each snapshot.
 */

/* Keeps a snapshot for at least keep_ms from now, unless it is deleted; 0 releases the hold. Needs 'r' on the directory
 * `within`, of which only `tick` and `folder` count. holder: any ID; an account has one hold for each ID and snapshot.
 * NOT_FOUND: the snapshot is gone. QUOTA_EXCEEDED: too many holds. REFUSED: the journal cannot store holds yet. */
#define DFS_FIELDS_M_HOLD_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) PART(S, within, past) ID(S, holder) NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX)
/* The snapshot expires no sooner than keep_ms from now. Needs 'w' on its directory, and 'a' for a protected snapshot or
 * for ends_holds. The reply's version is the tick. REFUSED without DFS_FEATURE_FORMAT_7. */
#define DFS_FIELDS_M_KEEP_SNAPSHOT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, name, DFS_PATH_BYTES_MAX) \
    NUM(S, keep_ms, uint64_t, 8, 0, DFS_KEEP_MS_MAX) DFS_BOOL(NUM, S, ends_holds)
/* Both need 'w', and concern only the directory itself, not the trash below it. NOT_FOUND: it is not in the trash. */
#define DFS_FIELDS_M_RESTORE_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX)
#define DFS_FIELDS_M_PURGE_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX)

/* clang-format on */

#endif
