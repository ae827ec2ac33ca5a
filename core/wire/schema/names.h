/* names.h - directories, links, attributes and objects. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_NAMES_H
#define DFS_CORE_WIRE_SCHEMA_NAMES_H

#include "core/wire/schema/parts.h"

/* clang-format off */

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

/*
 * `in_folder` in a request: as a mount wants it. The folder around the path has to exist (NOT_FOUND, NOT_A_FOLDER), and
 * a file and a folder do not get the same path (IS_A_FOLDER, NOT_A_FOLDER, EXISTS). Otherwise folders that are missing
 * are made, and go with the last file in them.
 * Changes are made once for each `operation`.
 *
 * `session` and `at` may be zero. With `at`, the path is relative to that entry, as
 * in openat(2); an empty path means the entry itself, which may be a file that has lost its name. The scope is checked
 * against the resulting path. A change whose session has ended is refused with SESSION_ENDED.
 *
 * These fields occur in several requests.
 *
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
 */

/* What is at a path; "" is the root. Answered by LOOKED. is_object: the reply also has properties and is_explicit.
 * upload: write access suffices for an object that the account has stored by the multipart upload with this ID. */
#define DFS_FIELDS_M_LOOK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    LIST(S, within, past, 1) DFS_BOOL(NUM, S, is_object) \
    DFS_BOOL(NUM, S, wants_details) TEXT(S, upload, 32) \
    DFS_BOOL(NUM, S, knows_versions) DFS_U64(NUM, S, object_version)

/* is_async: the file has blocks, and was stored with durability "async". lease: on the directory that has the name.
 * is_explicit: the directory stays when it is empty. was_truncated: the truncation that this session has announced for
 * the file counts as committed. writer: with is_object, the account that committed the file's version.
 * reports_writers: the server knows that field. */
#define DFS_FIELDS_M_LOOKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, item, item) DFS_BOOL(NUM, S, is_async) PART(S, state, state) PART(S, lease, lease) \
    LIST(S, pasts, past, 1) LIST(S, properties, property, DFS_PROPERTIES_MAX) DFS_BOOL(NUM, S, is_explicit) \
    DFS_BOOL(NUM, S, was_truncated) \
    LIST(S, details, details, 1) \
    TEXT(S, writer, DFS_USER_BYTES_MAX) DFS_BOOL(NUM, S, reports_writers) \
    DFS_U64(NUM, S, object_version) PART(S, versioning, versioning)

/* What lies in a folder, behind the name `after`; that of a folder ends in '/'. */
#define DFS_FIELDS_M_READ_FOLDER(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) TEXT(S, after, DFS_PATH_BYTES_MAX) \
    NUM(S, limit, uint32_t, 4, 1, DFS_LIST_PAGE_MAX) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    LIST(S, within, past, 1) DFS_BOOL(NUM, S, wants_details)

/* states: one for each item. folder: the directory itself, without its name.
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

/* As MAKE. */
#define DFS_FIELDS_M_MAKE_SPECIAL(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, DFS_KIND_FIFO, DFS_KIND_SOCKET) \
    PART(S, attributes, attributes) DFS_BOOL(NUM, S, in_folder) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    NUM(S, umasked, uint16_t, 2, 0, 0777) \
    LIST(S, exact, exact, 1) NUM(S, replaces, uint8_t, 1, 0, DFS_REPLACES_ALL)

/* sets: DFS_SETS_... entry: only if this is still at the path; 0: whatever is there. */
#define DFS_FIELDS_M_SET_ATTRIBUTES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    DFS_U64(NUM, S, entry) NUM(S, sets, uint32_t, 4, 0, DFS_SETS_ALL) PART(S, attributes, attributes) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) LIST(S, exact, exact, 1)

/* A file, link or folder with all that is in it gets another path, at once. It replaces a file, or an empty folder,
 * unless `if_absent`. */
#define DFS_FIELDS_M_RENAME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, 0, DFS_KIND_LAST) \
    TEXT(S, to_path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, if_absent) DFS_BOOL(NUM, S, in_folder) \
    DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) DFS_U64(NUM, S, to_at)

/* Removes a file or link (kind FILE), which goes to the trash, or an empty folder. in_folder: the folder around it
 * stays, even if it becomes empty.
 * if_version: only this version; 0: any. is_object and the next two: see "the S3 gateway" below.
 * if_property: only a file whose property has this value; an absent one is empty. */
#define DFS_FIELDS_M_UNLINK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) NUM(S, kind, uint8_t, 1, DFS_KIND_FILE, DFS_KIND_FOLDER) \
    DFS_BOOL(NUM, S, in_folder) DFS_U64(NUM, S, if_version) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at) \
    DFS_BOOL(NUM, S, is_object) DFS_BOOL(NUM, S, discards) DFS_U16(NUM, S, bucket_bytes) \
    LIST(S, if_property, property, 1) \
    DFS_BOOL(NUM, S, knows_versions) DFS_U64(NUM, S, object_version) DFS_BOOL(NUM, S, bypasses) \
    DFS_U64(NUM, S, now_s) DFS_BOOL(NUM, S, is_expiry)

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

/* item: as it is now; zeros after a refusal and after UNLINK. is_new: CREATE has made the file. lease: on a new
 * directory, or on the parent of that file.
 * unlinked: the entry of a file that has lost this name, and has `names_left` others; 0: none, or this is a retry.
 * touched_ns: the time that the change has given the directories around it; 0: not known.
 * quota_size: as in QUOTA_CHECKED, after a CREATE. reason: enum dfs_reason. */
#define DFS_FIELDS_M_MADE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) TEXT(S, words, DFS_WORDS_BYTES_MAX) PART(S, item, item) \
    PART(S, state, state) DFS_BOOL(NUM, S, is_new) PART(S, lease, lease) \
    DFS_U64(NUM, S, unlinked) DFS_U16(NUM, S, names_left) \
    DFS_U64(NUM, S, touched_ns) DFS_U64(NUM, S, quota_size) DFS_U64(NUM, S, object_version) DFS_U8(NUM, S, reason)

/* What was noted of a version of a file; version 0: the current one. */
#define DFS_FIELDS_M_PROPERTIES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, version) \
    LIST(S, within, past, 1)

/* has_sealing: the metadata server fills the fields after it. secrets: the numbers of the data secrets under which
 * blocks of the version are sealed, ascending. lost_secrets: those among them that were declared lost. */
#define DFS_FIELDS_M_PROPERTIES_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, properties, property, DFS_PROPERTIES_MAX) DFS_BOOL(NUM, S, has_sealing) DFS_U32(NUM, S, unsealed_blocks) \
    LIST(S, secrets, number, 255) LIST(S, lost_secrets, number, 255) DFS_U32(NUM, S, coded_blocks)

/* Notes these of the current version, beside what is noted already. An empty value removes the name. Answered by
 * MADE. */
#define DFS_FIELDS_M_SET_PROPERTIES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) LIST(S, properties, property, DFS_PROPERTIES_MAX) \
    DFS_BOOL(NUM, S, knows_versions) DFS_U64(NUM, S, object_version) DFS_BOOL(NUM, S, bypasses) DFS_U64(NUM, S, now_s)

/* `xattrs` and `xattr` are encoded as core/wire/xattrs.h says; the latter holds exactly one attribute.
 * may_pass: a directory above the scope is not refused, but shows only its ACLs. clears_set_group: setting an access
 * ACL also clears the set-group-ID bit. */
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

/*
 * Fields for the S3 gateway.
 *
 * is_object in PUT_OPEN_2: the commit acts like a rename onto the path, so it creates a new inode, which takes its
 * owner and mode from the replaced file or from its directory. In MAKE: the directory takes them from its parent, and
 * one that exists becomes explicit (EXISTS only if it is already). New parents do the same in both. In UNLINK: only a
 * regular file is found, and a directory that is not empty becomes implied. bucket_bytes: unless it is 0, this much of
 * the path names a directory that becomes explicit, so that it outlasts its last object.
 *
 * required: this path must exist when the change is applied, or it fails with NOT_FOUND. It names a directory if it
 * ends in '/', and otherwise a regular file. consumed: the same for a file that the commit also removes, without the
 * trash. discards: the version that is replaced or removed does not go to the trash.
 *
 * Any change of a file in a versioned bucket (core/wire/object_version.h) is refused with READ_ONLY,
 * unless it has knows_versions. A commit then keeps the previous version, and an UNLINK adds a delete marker. LOOK also
 * finds the marker that hides a key.
 *
 * object_version in a request: it is about this version. Without versioning, only the null version exists. In a reply:
 * the version that was found, committed or deleted, or the new marker. versioning: of the directory that was found.
 *
 * READ_ONLY also means that the version is locked. bypasses: governance retention does not count, if the account may
 * bypass it. now_s: the sender's clock; retention ends only once both clocks have passed its date. is_expiry: a
 * lifecycle rule asks for this, which the audit log then says.
 */

/* Changes a bucket's versioning. `wanted` sets the state unless that is OFF, and the default retention if it has_lock.
 * PRECONDITION_FAILED: the lock needs the state ENABLED, and can never be removed. */
#define DFS_FIELDS_M_VERSIONING(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) PART(S, wanted, versioning)

/* Lists, in byte order, the paths that begin with `prefix` and come after `after`: regular files and explicit
 * directories, whose paths end in '/'. Unless it is recursive, any directory beyond the prefix stands for all that is
 * below it. skips_below: also leaves out the paths that begin with `after`. names: the properties to return.
 * wants_versions: in a versioned bucket, each key is followed by its older versions and delete markers. after_version:
 * the page begins with those of the key `after` that are older than this one. */
#define DFS_FIELDS_M_LIST_OBJECTS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, prefix, DFS_PATH_BYTES_MAX + 1) TEXT(S, after, DFS_PATH_BYTES_MAX + 1) DFS_BOOL(NUM, S, skips_below) \
    DFS_BOOL(NUM, S, recursive) NUM(S, limit, uint32_t, 4, 1, DFS_LIST_PAGE_MAX) \
    LIST(S, names, note, DFS_OBJECT_PROPERTIES_MAX) \
    DFS_BOOL(NUM, S, wants_created) /* changed_ns of a directory is then the time of its creation */ \
    DFS_BOOL(NUM, S, wants_versions) DFS_U64(NUM, S, after_version)

/* With `more`, the next page has `next` as its `after`, and skips_below 0. A page may be empty.
 * now_ms: the server's wall time. versions: none, or the code of each object, which is 0 for a
 * directory. next_version: the next page's after_version. */
#define DFS_FIELDS_M_OBJECTS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) TEXT(S, next, DFS_PATH_BYTES_MAX + 1) LIST(S, objects, object, DFS_LIST_PAGE_MAX) \
    DFS_U64(NUM, S, now_ms) LIST(S, versions, bytes_8, DFS_LIST_PAGE_MAX) DFS_U64(NUM, S, next_version)

/* clang-format on */

#endif
