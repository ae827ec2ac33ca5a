/*
 * dfs.h - files of a dfs cluster, for programs in C and C++.
 *
 *     struct dfs_fault fault;
 *     struct dfs *dfs;
 *
 *     if (dfs_connect(NULL, &dfs, &fault) != DFS_OK || dfs_put_file(dfs, "photo.jpg", "albums/photo.jpg", NULL, NULL, &fault) != DFS_OK)
 *         fprintf(stderr, "%s: %s\n", dfs_status_name(fault.status), fault.words);
 *     dfs_disconnect(dfs);
 *
 * Build it with `cc program.c $(pkg-config --cflags --libs dfs)`.
 *
 * Paths of the cluster are "albums/photo.jpg": UTF-8 of at most DFS_PATH_BYTES bytes, names separated by single '/', none of them "." or "..", and no '/' at
 * the beginning. A file is replaced as a whole: readers see the version before or the new one. The cluster makes folders that are missing on the way to a file, and
 * removes them again with the last thing in them. Folders that dfs_make_folder has made stay.
 *
 * Memory. Texts and structs that you pass are read during the call. Buffers that you pass are lent until the call has ended. What a ret_ parameter gets is
 * yours; it is only set when the call succeeds (`ret_fault` always), and may be NULL where you do not need it. Only `ret_dfs`, `ret_file` and `ret_properties` may
 * not be NULL; after an error they get NULL. Structs with a field `size` grow in later versions: set all to zero, then `size` to sizeof.
 *
 * Errors. Each call returns a status and says in `ret_fault` what failed, where, and what to do. The list of statuses says what the caller does about it.
 * A call ends with an error when it makes no progress for the profile's `give_up_after`, or for 30 seconds if the cluster cannot be reached. It never waits
 * for ever. If memory runs out, or the library finds a mistake of its own, it aborts the process with a line on standard error.
 *
 * Threads. Any thread may call any function, also many at once on one connection. Each connection has some threads of its own, so share one. They get no
 * signals. The library installs no signal handlers, raises no SIGPIPE, prints nothing, and does not end the process, except as above. After fork(), the child
 * may only call exec().
 *
 * The process may exit while calls run; they are abandoned, and what was written to open files and not closed is lost.
 * For that, loading the library turns off OpenSSL's cleanup at exit. dfs_connect occupies descriptors 0 to 2 if they are
 * closed; reading and writing them still fails with EBADF.
 *
 * Your functions (`read`, `write`, `progress`, `done`, `log`) must not jump out of the library, and must not call a function that waits for the same
 * connection: it returns DFS_BAD_USAGE there. The dfs_start_ functions and dfs_cancel may be called from all of them.
 */
#ifndef DFS_H
#define DFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DFS_PATH_BYTES 1024
#define DFS_TARGET_BYTES 1024 /* of a symbolic link */
#define DFS_FAULT_BYTES 512

struct dfs; /* a connection: a cluster, as one account sees it */

/* Statuses ----------------------------------------------------------------------------------------------------------- */

#ifndef DFS_STATUS_MAP /* the library's own sources have these from elsewhere */
enum dfs_status {
    DFS_OK,

    /* The answer is no. Asking again changes nothing. */
    DFS_NOT_FOUND,           /* no such path or version, or no such local file */
    DFS_EXISTS,              /* something is there already, and `if_absent` was set */
    DFS_PRECONDITION_FAILED, /* the file has another version than `if_version`: read it again, and decide anew */
    DFS_DENIED,              /* the account, or the system, does not allow it */

    /* The account. */
    DFS_LOGIN_FAILED,  /* wrong user or password, or a kept login that has ended: `dfs login` again */
    DFS_RATE_LIMITED,  /* too many failed logins: wait for `retry_after_ms` */
    DFS_TOKEN_MISSING, /* not logged in: `dfs login`, or give a user and a password */
    DFS_TOKEN_INVALID, /* this and the next ones: log in again */
    DFS_TOKEN_EXPIRED,
    DFS_TOKEN_NOT_YET_VALID, /* compare the clocks of the hosts */
    DFS_TOKEN_WRONG_ISSUER,
    DFS_TOKEN_WRONG_AUDIENCE,
    DFS_TOKEN_NOT_YOURS,
    DFS_TOKEN_REVOKED,

    /* The cluster. The library has tried again by itself. You may repeat the call later. */
    DFS_GRANT_INVALID,
    DFS_GRANT_EXPIRED,
    DFS_RECEIPT_INVALID,
    DFS_LEASE_EXPIRED,
    DFS_UPLOAD_LOST, /* metadata was restarted during the upload, the source cannot be read again, and the upload could not go on: put the file again */
    DFS_BLOCK_MISSING,
    DFS_BLOCK_CORRUPT,
    DFS_BLOCK_LOST,
    DFS_DATA_LOST, /* no copy of a block is left: only an older version or a backup helps */
    DFS_NO_SPACE,  /* in the cluster, or on the local disk */
    DFS_NOT_ENOUGH_NODES,
    DFS_QUOTA_EXCEEDED,
    DFS_TOO_LARGE,

    /* The call is wrong. */
    DFS_BAD_REQUEST, /* a path that is none, or a range behind the end of the file */
    DFS_BAD_CONFIG,  /* the profile, or the options of dfs_connect */
    DFS_BAD_USAGE,   /* the function may not be called here, or so */

    /* The network. The library has tried again by itself. You may repeat the call later. */
    DFS_UNREACHABLE,
    DFS_TIMEOUT, /* a change may have been made all the same, if only its answer was lost: look before you repeat it */
    DFS_UNAVAILABLE,

    /* Between servers. Clients see them in words at most. */
    DFS_STALE_INCARNATION,
    DFS_SUPERSEDED,
    DFS_WRONG_CLUSTER, /* also: the host of the profile belongs to another cluster */
    DFS_OLDER_JOURNAL,
    DFS_STORE_LOST,
    DFS_FENCED,
    DFS_REFUSED, /* also: metadata runs an older version, which cannot do this */

    DFS_IO,      /* the local disk failed, or the local file changed while it was stored */
    DFS_ABORTED, /* you ended the call, or the connection */
    DFS_INTERNAL,

    /* Folders. Asking again changes nothing. */
    DFS_NOT_A_FOLDER, /* there is a file where a folder is needed */
    DFS_IS_A_FOLDER,  /* there is a folder where a file is needed */
    DFS_NOT_EMPTY     /* the folder that is to be removed has entries */
};

enum dfs_ack { DFS_ACK_DEFAULT, DFS_ACK_ALL, DFS_ACK_QUORUM };
enum dfs_durability { DFS_DURABILITY_DEFAULT, DFS_DURABILITY_SYNC, DFS_DURABILITY_ASYNC };
enum dfs_kind { DFS_KIND_ANY, DFS_KIND_FILE, DFS_KIND_FOLDER, DFS_KIND_LINK };

/* For dfs_attributes.sets: the fields that you have set. */
#define DFS_SETS_MODE 1u
#define DFS_SETS_UID 2u
#define DFS_SETS_GID 4u
#define DFS_SETS_MODIFIED 8u

/* The `uid` or `gid` of a file for which no program has set an owner. */
#define DFS_NOBODY UINT32_MAX

/* "NOT_FOUND"; "?" for a number that this version does not know, as later ones may add some. */
const char *dfs_status_name(enum dfs_status status);

/* One sentence. */
const char *dfs_status_words(enum dfs_status status);
#endif

/* The nearest errno value, such as ENOENT. 0 for DFS_OK, EIO for what has none. */
int dfs_errno(enum dfs_status status);

struct dfs_fault {
    enum dfs_status status;
    uint64_t retry_after_ms;     /* a server asks for this pause; 0: for none */
    char words[DFS_FAULT_BYTES]; /* "get albums/photo.jpg: ..."; "" after a success */
};

/* Connections -------------------------------------------------------------------------------------------------------- */

struct dfs_connect_options {
    size_t size;

    /* The file that `dfs login` writes. NULL: the one that the environment variable DFS_PROFILE names, then ~/.config/dfs/profile.json. */
    const char *profile;

    /* With `metadata`, no profile is read, and these say where the cluster is. */
    const char *metadata;    /* "HOST:PORT"; several servers: "HOST:PORT,HOST:PORT" */
    const char *auth;        /* the same */
    const char *ca;          /* the cluster's certificate: a file, or its text (PEM) */
    const char *certificate; /* of this client, as above. NULL: a new one for each connection */
    const char *key;
    const char *user;
    const char *password;

    uint64_t give_up_after_ms; /* 0: as the profile says */
    uint32_t parallel;         /* blocks under way at a time. 0: as the profile says */

    /* No thread of the library runs the connection, but dfs_dispatch does. See "Programs with a loop of their own". */
    bool own_loop;

    /* For the program's log, such as connections that the other side closed. `level` 0: errors, 1: warnings, 2: information, 3: details. */
    void (*log)(void *ctx, int level, const char *text);
    void *log_ctx;

    /* The library makes a folder of its own in this one, for data that you have written to open files and that is not stored yet, when there is more of it than
     * memory should hold. NULL: TMPDIR, otherwise /var/tmp. If it cannot make one, all such data has to fit into memory. */
    const char *cache;

    /* Fail with DFS_DENIED instead of storing a file unencrypted. false: as "require_sealed" in the profile says. */
    bool require_sealed;
};

/*
 * Reads the profile. `options` NULL: the usual profile. It does not wait for the cluster: if that cannot be reached, the first call says so.
 * The connection is made when it is needed, and again whenever it breaks. The token is renewed in time. With the login that the profile keeps, or with a
 * password, the library also logs in again by itself. After an error, *ret_dfs is NULL.
 *
 * DFS_BAD_CONFIG      the profile, a certificate or an address is wrong.
 * DFS_NOT_FOUND       there is no profile: `dfs login` makes one.
 * DFS_TOKEN_MISSING   the profile has no login: `dfs login` again.
 * DFS_IO              the system gives no threads or descriptors.
 */
enum dfs_status dfs_connect(const struct dfs_connect_options *options, struct dfs **ret_dfs,
                            struct dfs_fault *ret_fault);

/* Ends all calls that run with DFS_ABORTED, and frees the connection. Waits until your functions have returned. Begin no call meanwhile. NULL is fine. */
void dfs_disconnect(struct dfs *dfs);

/* Entries ------------------------------------------------------------------------------------------------------------ */

/* Attributes that programs give to a file or folder. The cluster only keeps them: what an account may do is decided by its rights, and not by mode and owner. */
struct dfs_attributes {
    size_t size;
    uint32_t sets; /* such as DFS_SETS_MODE | DFS_SETS_MODIFIED. Fields that are not named here are ignored */
    uint32_t mode; /* permission bits, as of chmod */
    uint32_t uid;  /* numbers of a user and a group */
    uint32_t gid;
    uint64_t modified_ns; /* since 1970 */
};

struct dfs_entry {
    const char *path; /* in a page; otherwise NULL. That of a folder ends in '/' */
    uint64_t size_bytes;
    uint64_t version;     /* each file that is stored gets a higher one; 0: a folder */
    uint64_t modified_ms; /* last change, since 1970, by the clock of metadata; 0: not known */
    uint64_t removed_ms;  /* of an old version: when it was removed or replaced. 0: it is the current one */
    uint32_t blocks;
    bool is_folder;

    /* The attributes, unless `entry` is 0: dfs_list and dfs_versions do not have them, nor does metadata of an older version. */
    uint32_t kind; /* enum dfs_kind */
    uint32_t mode;
    uint32_t uid; /* DFS_NOBODY: not known */
    uint32_t gid;
    uint64_t modified_ns; /* as programs have set it */
    uint64_t changed_ns;  /* last change of anything here */
    uint64_t entry;       /* the number of the file or folder. It keeps it when it is written or moved */
    const char *target;   /* of a link: in a page, and in a dfs_result; otherwise NULL, see dfs_read_link */
    uint64_t reserved[2]; /* 0 in this version */
};

struct dfs_page {
    const struct dfs_entry *entries;
    size_t count;
    bool more; /* another page follows. Its `after` is the path of the last entry of this one */
};

void dfs_page_free(struct dfs_page *page); /* with its entries and their paths. NULL is fine */

/* Storing ------------------------------------------------------------------------------------------------------------ */

/* Called about ten times a second, on the thread that runs the connection, so it must not wait. `total` UINT64_MAX: not known.
 * Return 0 to go on. With anything else the call ends with DFS_ABORTED. */
typedef int dfs_progress(void *ctx, uint64_t done, uint64_t total);

struct dfs_put_options {
    size_t size;
    enum dfs_ack ack;               /* copies to wait for: all, or a majority */
    enum dfs_durability durability; /* async: the file may be lost when the servers lose power at once */
    bool if_absent;                 /* only if nothing is at the path; otherwise DFS_EXISTS */
    uint64_t if_version;            /* only if this is the current version; otherwise DFS_PRECONDITION_FAILED. 0: any */
    bool growing; /* a local file, such as a log, may grow meanwhile: stores what it has at the start */
    dfs_progress *progress;
    void *progress_ctx;
    /* NULL: the file gets mode, owner and time of the local file, as with cp -p. Buffers and streams have none, so mode and owner stay those of the file that is
     * replaced, and the time is now. */
    const struct dfs_attributes *attributes;
    uint32_t block_bytes; /* of each block; 0: the cluster's rule */
};

/* Gives the next bytes of a stream: stores up to `room` of them at `bytes`, and returns how many. 0: the end. -1: the call ends with DFS_ABORTED.
 * It is called on a thread of the library, one call after the other, and may wait. */
typedef int64_t dfs_reader(void *ctx, void *bytes, size_t room);

/*
 * These store a file. It is there, whole and on stable storage, when they succeed. Otherwise the path has what it had before. `how` NULL: the usual way.
 *
 * DFS_IO          the local file was written to while it was read, or cannot be read. Nothing was stored.
 * DFS_UPLOAD_LOST only of streams, which cannot be read again: see above.
 */
enum dfs_status dfs_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);
enum dfs_status dfs_put_buffer(struct dfs *dfs, const void *bytes, size_t count, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);
enum dfs_status dfs_put_stream(struct dfs *dfs, dfs_reader *read, void *ctx, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);

/* Reading ------------------------------------------------------------------------------------------------------------ */

struct dfs_get_options {
    size_t size;
    uint64_t version; /* 0: the current one */
    uint64_t offset;  /* where to begin. DFS_BAD_REQUEST: at or behind the end of the file, unless it is 0 */
    uint64_t length;  /* at most so many bytes; 0: to the end */
    bool sync;        /* the local file is on stable storage at the end */
    dfs_progress *progress;
    void *progress_ctx;
    /* The local file gets the mode and time of any new file. Without this, it gets those that the file has in the cluster. */
    bool no_attributes;
};

/* Takes the next bytes. Return 0, or anything else to end the call with DFS_ABORTED. It is called as dfs_reader is. */
typedef int dfs_writer(void *ctx, const void *bytes, size_t count);

/*
 * These read a file, or a part of it. Each byte was verified. `ret_entry` gets the version that was read, and the size of the whole file.
 *
 * dfs_get_file replaces the local file when all bytes are there; otherwise the old one stays.
 * dfs_get_buffer reads at most `room` bytes and says how many there were. After an error the buffer has anything.
 * dfs_get_stream gives bytes as soon as they are verified, so a call that fails has mostly given some already.
 */
enum dfs_status dfs_get_file(struct dfs *dfs, const char *path, const char *local, const struct dfs_get_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);
enum dfs_status dfs_get_buffer(struct dfs *dfs, const char *path, void *bytes, size_t room, size_t *ret_count,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);
enum dfs_status dfs_get_stream(struct dfs *dfs, const char *path, dfs_writer *write, void *ctx,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);

/* Open files ---------------------------------------------------------------------------------------------------------- */

/*
 * Files that are read and written at any place, as with pread and pwrite.
 *
 *     struct dfs_file *file;
 *
 *     if (dfs_open(dfs, "log", DFS_OPEN_WRITE | DFS_OPEN_CREATE | DFS_OPEN_APPEND, 0644, &file, &fault) == DFS_OK) {
 *         dfs_write_at(file, "began\n", 6, 0, &fault);
 *         if (dfs_close(file, &fault) != DFS_OK) ...
 *
 * dfs_close and dfs_sync store what you have written, as a new version. Until then other programs see the version before, and never a part of the new one. They see
 * the version before also when one of these two calls fails. After dfs_sync has failed, the open file still has what you have written, and you may call either of
 * them again. Only of a file that is larger than the room for `cache` a part may be gone; then they say DFS_NO_SPACE until you have written it again. After dfs_close
 * has failed, all that was not stored is lost.
 *
 * An open file stays at the version that was there when you opened it, whatever others store, move or remove meanwhile.
 */
struct dfs_file;

#define DFS_OPEN_READ 1u  /* without DFS_OPEN_WRITE, dfs_write_at and dfs_truncate end with DFS_BAD_USAGE */
#define DFS_OPEN_WRITE 2u /* you may read the file too. All that follow need DFS_OPEN_WRITE */

#define DFS_OPEN_CREATE 4u /* makes the file if there is none */
/* With CREATE: DFS_EXISTS if there is a file. If another program makes one later, dfs_sync and dfs_close end so. */
#define DFS_OPEN_EXCLUSIVE 8u
#define DFS_OPEN_TRUNCATE 16u /* the file begins empty */
#define DFS_OPEN_APPEND 32u   /* each write goes to the end of the file, whatever `offset` is */

/*
 * `mode`: permission bits of a new file. Close it with dfs_close.
 *
 * DFS_NOT_FOUND     there is no such file, or no folder for it.
 * DFS_IS_A_FOLDER, DFS_NOT_A_FOLDER
 * DFS_BAD_REQUEST   it is a symbolic link: open what it leads to.
 * DFS_REFUSED       metadata runs an older version, which knows no open files.
 */
enum dfs_status dfs_open(struct dfs *dfs, const char *path, unsigned how, uint32_t mode, struct dfs_file **ret_file,
                         struct dfs_fault *ret_fault);

/* Reads `room` bytes, or fewer if the file ends there. Pieces of 100 KB and more are fast. */
enum dfs_status dfs_read_at(struct dfs_file *file, void *bytes, size_t room, uint64_t offset, size_t *ret_count,
                            struct dfs_fault *ret_fault);

/* Writes all `count` bytes. If `offset` lies behind the end, the file gets zeros up to there. DFS_NO_SPACE: too much waits to be stored; dfs_sync makes room. */
enum dfs_status dfs_write_at(struct dfs_file *file, const void *bytes, size_t count, uint64_t offset,
                             struct dfs_fault *ret_fault);

/* Makes the file shorter, or longer with zeros. */
enum dfs_status dfs_truncate(struct dfs_file *file, uint64_t size_bytes, struct dfs_fault *ret_fault);

/* Gives attributes and size of the open file, with all that you have written. `version` and `blocks` are 0. */
enum dfs_status dfs_stat_file(struct dfs_file *file, struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);

/* Stores what you have written until now, on stable storage. */
enum dfs_status dfs_sync(struct dfs_file *file, struct dfs_fault *ret_fault);

/*
 * Stores what you have written, and closes the file, also when the storing fails. `file` is invalid from the begin of this call on, so wait for all other calls on it
 * first. Only after DFS_BAD_USAGE, because one of your functions made the call, is it still open.
 *
 * dfs_disconnect closes files that are still open, and does not store what you have written to them.
 */
enum dfs_status dfs_close(struct dfs_file *file, struct dfs_fault *ret_fault);

/* Names -------------------------------------------------------------------------------------------------------------- */

/* `version` 0: the current one, or a folder. Of an older version, the entry has no attributes. A file and a folder may have the same path: then "a" is the file,
 * and "a/" the folder. */
enum dfs_status dfs_stat(struct dfs *dfs, const char *path, uint64_t version, struct dfs_entry *ret_entry,
                         struct dfs_fault *ret_fault);

/* One page of the files whose paths begin with `prefix` and follow `after`, in the order of their bytes. "albums/" lists a folder, "" everything, and `after`
 * "" begins. All files below a further folder are one entry, unless `recursive`. A prefix that nothing has gives an empty page. */
enum dfs_status dfs_list(struct dfs *dfs, const char *prefix, const char *after, bool recursive,
                         struct dfs_page **ret_page, struct dfs_fault *ret_fault);

/* The versions of a path that still exist, the newest first, and at most 1,000 (`dfs versions` lists all).
 * Their entries have no path. */
enum dfs_status dfs_versions(struct dfs *dfs, const char *path, struct dfs_page **ret_page,
                             struct dfs_fault *ret_fault);

/* Gives a file another path. A file that is there already is replaced, or with `if_absent` the answer is DFS_EXISTS. */
enum dfs_status dfs_move(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                         struct dfs_fault *ret_fault);

/* Moves a file to the trash. `if_version`: only if this is the current version; 0: any. */
enum dfs_status dfs_remove(struct dfs *dfs, const char *path, uint64_t if_version, struct dfs_fault *ret_fault);

/* Makes a removed or replaced version the current one. `version` 0: the last removed one. */
enum dfs_status dfs_restore(struct dfs *dfs, const char *path, uint64_t version, struct dfs_fault *ret_fault);

/* Folders, links and attributes -------------------------------------------------------------------------------------- */

/* If metadata runs an older version, dfs_read_folder gives entries without attributes, and all other functions of this part end with DFS_REFUSED. */

/*
 * Gives one page of what lies in a folder, in the order of the paths' bytes. `path` "" is the topmost folder. `after` "" gives the first page, and the path of a
 * page's last entry the next one.
 *
 * DFS_NOT_FOUND, DFS_NOT_A_FOLDER
 */
enum dfs_status dfs_read_folder(struct dfs *dfs, const char *path, const char *after, struct dfs_page **ret_page,
                                struct dfs_fault *ret_fault);

/*
 * Makes a folder. `parents`: makes those too that are missing above it, and succeeds if the folder is there already. `attributes` NULL: mode 0755, no owner.
 *
 * DFS_EXISTS       something is there.
 * DFS_NOT_FOUND    the folder above is missing.
 */
enum dfs_status dfs_make_folder(struct dfs *dfs, const char *path, bool parents,
                                const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                                struct dfs_fault *ret_fault);

/* Removes an empty folder; otherwise DFS_NOT_EMPTY. The one above stays. */
enum dfs_status dfs_remove_folder(struct dfs *dfs, const char *path, struct dfs_fault *ret_fault);

/* Makes a symbolic link. The cluster keeps its text, and does not follow it. Of `attributes` it takes the owner only; NULL: no owner. DFS_EXISTS: something is there. */
enum dfs_status dfs_make_link(struct dfs *dfs, const char *path, const char *target,
                              const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                              struct dfs_fault *ret_fault);

/* Writes the link's text, with a NUL behind it, to `target`. DFS_BAD_REQUEST: there is no link at `path`. DFS_TOO_LARGE: the text needs more room;
 * DFS_TARGET_BYTES + 1 are enough. There is no dfs_start_read_link, because the result of dfs_start_stat has the text. */
enum dfs_status dfs_read_link(struct dfs *dfs, const char *path, char *target, size_t room,
                              struct dfs_fault *ret_fault);

/* Changes mode, owner or time of a file, link or folder. The file keeps its version. "a/" is the folder, as for dfs_stat. */
enum dfs_status dfs_set_attributes(struct dfs *dfs, const char *path, const struct dfs_attributes *attributes,
                                   struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);

/*
 * Gives a file, a link, or a folder with all that is in it another path, at once. What is there already is replaced: a file by a file, or an empty folder by a
 * folder. `if_absent`: then the answer is DFS_EXISTS.
 *
 * DFS_NOT_EMPTY    a folder is there, with something in it.
 * DFS_BAD_REQUEST  the new path lies in the folder itself.
 */
enum dfs_status dfs_rename(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                           struct dfs_fault *ret_fault);

/* Properties are texts that programs keep with a file, such as "image/jpeg" under the name "content-type". They belong to one version of the file: the next one begins
 * without any. A version has up to 32, of 4096 bytes together. */
struct dfs_property {
    const char *name;
    const char *value;
};
struct dfs_properties {
    const struct dfs_property *all;
    size_t count;
};
void dfs_properties_free(struct dfs_properties *properties); /* with their texts. NULL is fine */

/* `version` 0: of the current one. */
enum dfs_status dfs_get_properties(struct dfs *dfs, const char *path, uint64_t version,
                                   struct dfs_properties **ret_properties, struct dfs_fault *ret_fault);

/* Adds these to the properties of the current version, or replaces those of the same name. An empty value removes the property. */
enum dfs_status dfs_set_properties(struct dfs *dfs, const char *path, const struct dfs_property *properties,
                                   size_t count, struct dfs_fault *ret_fault);

struct dfs_space {
    uint64_t capacity_bytes; /* of the files that are stored, and usable_bytes. Copies are not counted */
    uint64_t usable_bytes;   /* of files that can still be stored */
    uint64_t files;
    uint64_t reserved[5];
};

/* How large the cluster is, as `df` shows it. */
enum dfs_status dfs_space(struct dfs *dfs, struct dfs_space *ret_space, struct dfs_fault *ret_fault);

/* Calls that do not wait --------------------------------------------------------------------------------------------- */

/* Valid while `done` runs. */
struct dfs_result {
    struct dfs_fault fault;
    struct dfs_entry
        entry;      /* of what was stored, read or asked for. After a move, removal or restore only its `version` */
    uint64_t count; /* bytes that were read */
    struct dfs_page *page; /* of lists. To keep it, set this to NULL, and free it later */
    struct dfs_space space;
    uint8_t file_id[16]; /* of what was stored or read, as `dfs stat` shows it */
    uint32_t copies;     /* of what was stored: those on stable storage */
    int local_error; /* errno, if the call failed because of the local file; -1: that was changed while it was read */
    struct dfs_file *file;             /* of dfs_start_open. Yours: close it */
    struct dfs_properties *properties; /* to keep them, as with `page` */
};

/* Called once for every call that was started, on the thread that runs the connection. So it must not wait. It may be called before dfs_start_ returns. */
typedef void dfs_done(void *ctx, struct dfs_result *result);

/* Each does what the function above with its name does, but returns at once: with a number for dfs_cancel, which is never 0. Every error comes to `done`.
 * Keep lent buffers until then. `done` may be NULL. The functions with a local file open it at once, so `ulimit -n` limits how many of them run. */
uint64_t dfs_start_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                            dfs_done *done, void *done_ctx);
uint64_t dfs_start_put_buffer(struct dfs *dfs, const void *bytes, size_t count, const char *path,
                              const struct dfs_put_options *how, dfs_done *done, void *done_ctx);
uint64_t dfs_start_put_stream(struct dfs *dfs, dfs_reader *read, void *ctx, const char *path,
                              const struct dfs_put_options *how, dfs_done *done, void *done_ctx);
uint64_t dfs_start_get_file(struct dfs *dfs, const char *path, const char *local, const struct dfs_get_options *how,
                            dfs_done *done, void *done_ctx);
uint64_t dfs_start_get_buffer(struct dfs *dfs, const char *path, void *bytes, size_t room,
                              const struct dfs_get_options *how, dfs_done *done, void *done_ctx);
uint64_t dfs_start_get_stream(struct dfs *dfs, const char *path, dfs_writer *write, void *ctx,
                              const struct dfs_get_options *how, dfs_done *done, void *done_ctx);
uint64_t dfs_start_open(struct dfs *dfs, const char *path, unsigned how, uint32_t mode, dfs_done *done, void *done_ctx);
uint64_t dfs_start_read_at(struct dfs_file *file, void *bytes, size_t room, uint64_t offset, dfs_done *done,
                           void *done_ctx);
uint64_t dfs_start_write_at(struct dfs_file *file, const void *bytes, size_t count, uint64_t offset, dfs_done *done,
                            void *done_ctx);
uint64_t dfs_start_truncate(struct dfs_file *file, uint64_t size_bytes, dfs_done *done, void *done_ctx);
uint64_t dfs_start_stat_file(struct dfs_file *file, dfs_done *done, void *done_ctx);
uint64_t dfs_start_sync(struct dfs_file *file, dfs_done *done, void *done_ctx);
uint64_t dfs_start_close(struct dfs_file *file, dfs_done *done, void *done_ctx);
uint64_t dfs_start_stat(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx);
uint64_t dfs_start_list(struct dfs *dfs, const char *prefix, const char *after, bool recursive, dfs_done *done,
                        void *done_ctx);
uint64_t dfs_start_versions(struct dfs *dfs, const char *path, dfs_done *done, void *done_ctx);
uint64_t dfs_start_move(struct dfs *dfs, const char *path, const char *to_path, bool if_absent, dfs_done *done,
                        void *done_ctx);
uint64_t dfs_start_remove(struct dfs *dfs, const char *path, uint64_t if_version, dfs_done *done, void *done_ctx);
uint64_t dfs_start_restore(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx);
uint64_t dfs_start_read_folder(struct dfs *dfs, const char *path, const char *after, dfs_done *done, void *done_ctx);
uint64_t dfs_start_make_folder(struct dfs *dfs, const char *path, bool parents, const struct dfs_attributes *attributes,
                               dfs_done *done, void *done_ctx);
uint64_t dfs_start_remove_folder(struct dfs *dfs, const char *path, dfs_done *done, void *done_ctx);
uint64_t dfs_start_make_link(struct dfs *dfs, const char *path, const char *target,
                             const struct dfs_attributes *attributes, dfs_done *done, void *done_ctx);
uint64_t dfs_start_set_attributes(struct dfs *dfs, const char *path, const struct dfs_attributes *attributes,
                                  dfs_done *done, void *done_ctx);
uint64_t dfs_start_rename(struct dfs *dfs, const char *path, const char *to_path, bool if_absent, dfs_done *done,
                          void *done_ctx);
uint64_t dfs_start_get_properties(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx);
uint64_t dfs_start_set_properties(struct dfs *dfs, const char *path, const struct dfs_property *properties,
                                  size_t count, dfs_done *done, void *done_ctx);
uint64_t dfs_start_space(struct dfs *dfs, dfs_done *done, void *done_ctx);

/* The call soon ends with DFS_ABORTED, unless it is over before. A change may have been made. Numbers of calls that have ended are ignored. */
void dfs_cancel(struct dfs *dfs, uint64_t call);

/* Programs with a loop of their own ---------------------------------------------------------------------------------- */

/*
 * After dfs_connect with `own_loop`, `done`, `progress` and `log` are called in dfs_dispatch only. `read` and `write` run on threads of the library all the
 * same. One thread calls dfs_dispatch, dfs_timeout_ms, dfs_disconnect and the functions that wait; those dispatch too, while they wait. The dfs_start_
 * functions and dfs_cancel may be called from any thread.
 *
 *     struct pollfd ready = {.fd = dfs_descriptor(dfs), .events = POLLIN};
 *
 *     for (;;) {
 *         poll(&ready, 1, dfs_timeout_ms(dfs));
 *         dfs_dispatch(dfs);
 *     }
 */

/* Readable (EPOLLIN, POLLIN) when dfs_dispatch has something to do. It stays the same, and belongs to the library. */
int dfs_descriptor(const struct dfs *dfs);

/* Call dfs_dispatch after so many milliseconds at the latest; -1: only when the descriptor is readable. Ask before each wait. */
int dfs_timeout_ms(const struct dfs *dfs);

/* Does what there is to do, without waiting. */
void dfs_dispatch(struct dfs *dfs);

#ifdef __cplusplus
}
#endif

#endif
