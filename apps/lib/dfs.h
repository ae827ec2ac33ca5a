/*
 * dfs.h - libdfs, the client library of the dfs distributed file system, for C and C++.
 *
 *     struct dfs_fault fault;
 *     struct dfs *dfs;
 *
 *     if (dfs_connect(NULL, &dfs, &fault) != DFS_OK ||
 *         dfs_put_file(dfs, "photo.jpg", "albums/photo.jpg", NULL, NULL, &fault) != DFS_OK)
 *         fprintf(stderr, "%s: %s\n", dfs_status_name(fault.status), fault.words);
 *     dfs_disconnect(dfs);
 *
 * Build with `cc program.c $(pkg-config --cflags --libs dfs)`.
 *
 * Paths. A path in the cluster, such as "albums/photo.jpg", is at most DFS_PATH_BYTES bytes of UTF-8. It consists of
 * names separated by single slashes, with no leading slash and no "." or "..". Files are replaced atomically: readers
 * see either the old or the new version. Missing parent directories are created implicitly, and removed with their last
 * entry. Directories created by dfs_make_folder remain. In identifiers, "folder" means directory.
 * To store a name with control characters or invalid UTF-8, use dfs_escape.
 *
 * Memory. Strings and structs that you pass are read only during the call. Buffers must remain valid until the call
 * completes. You own what is returned through a ret_ parameter. It is set only on success (`ret_fault` is always set),
 * and may be NULL if you do not need it. The exceptions are `ret_dfs`, `ret_file` and `ret_properties`, which are
 * required, and are set to NULL on error. Structs with a `size` field may grow in later versions: zero them, then set
 * `size` to their sizeof.
 *
 * Errors. Each call returns a status, and `ret_fault` describes what failed, where, and what to do. The list of
 * statuses below explains how to handle each. A call fails if it makes no progress for `give_up_after_ms` (see below),
 * or for 30 seconds if the cluster is unreachable. It never blocks indefinitely. If memory runs out or an internal
 * assertion fails, the library prints a line to standard error and aborts the process.
 *
 * Threads. All functions are thread-safe, and can run concurrently on one connection. Each connection has several
 * threads of its own, so share one connection. These threads block all signals. The library installs no signal
 * handlers, raises no SIGPIPE, prints nothing, and does not terminate the process, except as described above. After
 * fork(), the child may only call exec().
 *
 * The process may exit while calls are in progress. They are abandoned, and data written to files that are still open
 * is lost. To make this safe, loading the library disables OpenSSL's cleanup at exit. dfs_connect occupies descriptors
 * 0 to 2 if they are closed; reading and writing them still fails with EBADF.
 *
 * Callbacks (`read`, `write`, `progress`, `done`, `log`) must not longjmp or throw through the library. If they call a
 * blocking function on the same connection, it returns DFS_BAD_USAGE. They may call the dfs_start_ functions and
 * dfs_cancel.
 */
#ifndef DFS_H
#define DFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The version of this header. Headers before 0.4.0 have none of these macros. */
#define DFS_VERSION_MAJOR 0
#define DFS_VERSION_MINOR 7
#define DFS_VERSION_PATCH 0
#define DFS_VERSION_STRING "0.7.0"
/* For comparisons: 0.4.0 is 4000, and 1.2.3 is 1002003. */
#define DFS_VERSION_NUMBER (DFS_VERSION_MAJOR * 1000000 + DFS_VERSION_MINOR * 1000 + DFS_VERSION_PATCH)

/* Return DFS_VERSION_STRING and DFS_VERSION_NUMBER of the library that the program runs with. */
const char *dfs_library_version(void);
uint32_t dfs_library_version_number(void);

#define DFS_PATH_BYTES 1024
#define DFS_TARGET_BYTES 1024 /* maximum length of a symbolic link target */
#define DFS_FAULT_BYTES 512

struct dfs; /* a connection to a cluster, for one account */

/* Statuses --------------------------------------------------------------------------------------------------------- */

#ifndef DFS_STATUS_MAP /* the library's own sources define these elsewhere */
enum dfs_status {
    DFS_OK,

    /* The request was rejected. Retrying does not help. */
    DFS_NOT_FOUND,           /* no such path or version, or no such local file */
    DFS_EXISTS,              /* the path already exists, and `if_absent` was set */
    DFS_PRECONDITION_FAILED, /* the current version is not `if_version`: read the file again */
    DFS_DENIED,              /* permission denied, by the cluster or the local system */

    /* Authentication errors. */
    DFS_LOGIN_FAILED,  /* wrong user or password, or an expired refresh credential: run `dfs login` */
    DFS_RATE_LIMITED,  /* too many failed logins: wait for `retry_after_ms` */
    DFS_TOKEN_MISSING, /* not logged in: run `dfs login`, or pass a user and password */
    DFS_TOKEN_INVALID, /* for this and the following statuses, log in again */
    DFS_TOKEN_EXPIRED,
    DFS_TOKEN_NOT_YET_VALID, /* check that the hosts' clocks agree */
    DFS_TOKEN_WRONG_ISSUER,
    DFS_TOKEN_WRONG_AUDIENCE,
    DFS_TOKEN_NOT_YOURS,
    DFS_TOKEN_REVOKED,

    /* Cluster errors. The library has already retried, but you may retry later. */
    DFS_GRANT_INVALID,
    DFS_GRANT_EXPIRED,
    DFS_RECEIPT_INVALID,
    DFS_LEASE_EXPIRED,
    DFS_UPLOAD_LOST, /* the metadata server restarted, and the source cannot be reread: upload it again */
    DFS_BLOCK_MISSING,
    DFS_BLOCK_CORRUPT,
    DFS_BLOCK_LOST,
    DFS_DATA_LOST, /* a block has no replica left: use an older version or a backup */
    DFS_NO_SPACE,  /* in the cluster, or on the local disk */
    DFS_NOT_ENOUGH_NODES,
    DFS_QUOTA_EXCEEDED,
    DFS_TOO_LARGE,

    /* Invalid calls. */
    DFS_BAD_REQUEST, /* an invalid path, or a range beyond the end of the file */
    DFS_BAD_CONFIG,  /* an invalid profile, or invalid options for dfs_connect */
    DFS_BAD_USAGE,   /* invalid arguments, or a call that is not allowed in this context */

    /* Network errors. The library has already retried, but you may retry later. */
    DFS_UNREACHABLE,
    DFS_TIMEOUT, /* the change may have been applied if only the response was lost: check before retrying */
    DFS_UNAVAILABLE,

    /* Errors between servers. Clients normally see them only in error messages. */
    DFS_STALE_INCARNATION,
    DFS_SUPERSEDED,
    DFS_WRONG_CLUSTER, /* also: a server in the profile belongs to a different cluster */
    DFS_OLDER_JOURNAL,
    DFS_STORE_LOST,
    DFS_FENCED,
    DFS_REFUSED, /* also: the metadata servers must be upgraded for this operation */

    DFS_IO,      /* a local I/O error, or the local file changed during the upload */
    DFS_ABORTED, /* you cancelled the call or closed the connection */
    DFS_INTERNAL,

    /* Directory errors. Retrying does not help. */
    DFS_NOT_A_FOLDER,   /* expected a directory, but found a file */
    DFS_IS_A_FOLDER,    /* expected a file, but found a directory */
    DFS_NOT_EMPTY,      /* the directory is not empty */
    DFS_SESSION_ENDED,  /* mounts only: the session has timed out or was ended */
    DFS_LOCKED,         /* mounts only: another process holds a conflicting lock */
    DFS_TOO_MANY_LINKS, /* the file already has 1024 names */
    DFS_NO_XATTR,       /* no such extended attribute */
    DFS_READ_ONLY       /* the path is in a snapshot */
};

enum dfs_ack { DFS_ACK_DEFAULT, DFS_ACK_ALL, DFS_ACK_QUORUM, DFS_ACK_AVAILABLE };
enum dfs_durability { DFS_DURABILITY_DEFAULT, DFS_DURABILITY_SYNC, DFS_DURABILITY_ASYNC };
enum dfs_kind { DFS_KIND_ANY, DFS_KIND_FILE, DFS_KIND_FOLDER, DFS_KIND_LINK, DFS_KIND_FIFO, DFS_KIND_SOCKET };
enum dfs_xattr_action { DFS_XATTR_SET, DFS_XATTR_CREATE, DFS_XATTR_REPLACE, DFS_XATTR_REMOVE };

/* Flags for dfs_attributes.sets, which select the fields to apply. */
#define DFS_SETS_MODE 1u
#define DFS_SETS_UID 2u
#define DFS_SETS_GID 4u
#define DFS_SETS_MODIFIED 8u

/* The `uid` or `gid` of a file whose owner was never set. */
#define DFS_NOBODY UINT32_MAX

/* Returns a name such as "NOT_FOUND", or "?" for an unknown status. Later versions may add statuses. */
const char *dfs_status_name(enum dfs_status status);

/* Returns a one-sentence description of the status. */
const char *dfs_status_words(enum dfs_status status);
#endif

/* Returns the closest errno value, such as ENOENT: 0 for DFS_OK, and EIO if there is no equivalent. */
int dfs_errno(enum dfs_status status);

struct dfs_fault {
    enum dfs_status status;
    uint64_t retry_after_ms;     /* the delay that the server requests before a retry, or 0 */
    char words[DFS_FAULT_BYTES]; /* the error message, such as "get albums/photo.jpg: ..."; "" on success */
};

/* Connections ------------------------------------------------------------------------------------------------------ */

struct dfs_connect_options {
    size_t size;

    /* The profile, as written by `dfs login`. NULL: $DFS_PROFILE, then ~/.config/dfs/profile.json. */
    const char *profile;

    /* If `metadata` is set, these fields are used instead of a profile. */
    const char *metadata;    /* "HOST:PORT"; several servers: "HOST:PORT,HOST:PORT" */
    const char *auth;        /* same format */
    const char *ca;          /* the cluster's CA certificate, as a file name or PEM text */
    const char *certificate; /* the client certificate, in the same form. NULL: generate one per connection */
    const char *key;
    const char *user;
    const char *password;

    uint64_t give_up_after_ms; /* 0: four times the profile's request_timeout */
    uint32_t parallel;         /* blocks to transfer concurrently. 0: use the profile's setting */

    /* Drive the connection with dfs_dispatch instead of a library thread. See "Event loop integration". */
    bool own_loop;

    /* Receives log messages, such as closed connections. `level` is 0 (error), 1 (warning), 2 (info) or 3 (debug). */
    void (*log)(void *ctx, int level, const char *text);
    void *log_ctx;

    /* The library creates a subdirectory here for buffered writes to open files that do not fit in memory. NULL:
     * $TMPDIR, then /var/tmp. If it cannot be created, all buffered writes must fit in memory. */
    const char *cache;

    /* Fail with DFS_DENIED instead of storing a file unencrypted. false: use the profile's "require_sealed". */
    bool require_sealed;
};

/*
 * Reads the profile and creates a connection. If `options` is NULL, it uses the default profile. It does not contact
 * the cluster, so an unreachable cluster is reported by the first call. The library connects on demand, reconnects
 * after failures, and renews the token before it expires. With a refresh credential in the profile, or with a password,
 * it also logs in again automatically. On error, *ret_dfs is NULL.
 *
 * DFS_BAD_CONFIG      the profile, a certificate or an address is invalid.
 * DFS_NOT_FOUND       the profile does not exist: create it with `dfs login`.
 * DFS_TOKEN_MISSING   the profile contains no credentials: run `dfs login`.
 * DFS_IO              threads or file descriptors could not be created.
 */
enum dfs_status dfs_connect(const struct dfs_connect_options *options, struct dfs **ret_dfs,
                            struct dfs_fault *ret_fault);

/* Aborts all calls in progress with DFS_ABORTED, waits for callbacks to return, and frees the connection. Do not start
 * calls meanwhile. `dfs` may be NULL. */
void dfs_disconnect(struct dfs *dfs);

/* Entries ---------------------------------------------------------------------------------------------------------- */

/* Attributes of a file or directory. The cluster stores them but does not enforce them: access depends on the scope of
 * the account, not on mode and owner. */
struct dfs_attributes {
    size_t size;
    uint32_t sets; /* such as DFS_SETS_MODE | DFS_SETS_MODIFIED; other fields are ignored */
    uint32_t mode; /* permission bits, as for chmod */
    uint32_t uid;  /* numeric user and group IDs */
    uint32_t gid;
    uint64_t modified_ns; /* since 1970; cast a negative int64_t for an earlier time */
};

struct dfs_entry {
    const char *path; /* set only in a page, otherwise NULL. A directory's path ends in '/' */
    uint64_t size_bytes;
    uint64_t version;     /* increases with every write; 0 for a directory */
    uint64_t modified_ms; /* last change, since 1970, by the metadata server's clock; 0: unknown */
    uint64_t removed_ms;  /* when this version was deleted or replaced; 0 for the current version */
    uint32_t blocks;
    bool is_folder;

    /* The attributes are valid unless `entry` is 0. dfs_list and dfs_versions omit them. */
    uint32_t kind; /* enum dfs_kind. A FIFO or socket is an empty DFS_KIND_FILE with `special` set */
    uint32_t mode;
    uint32_t uid; /* DFS_NOBODY: unknown */
    uint32_t gid;
    uint64_t modified_ns; /* modification time (mtime), which programs can set; read it as an int64_t */
    uint64_t changed_ns;  /* time of the last change to contents or attributes (ctime) */
    uint64_t entry;       /* like an inode number: unchanged by writes and renames */
    const char *target;   /* link target, set only in a page or a dfs_result; see dfs_read_link */

    uint64_t hole_bytes; /* the part of size_bytes that takes no space */
    uint32_t links;      /* number of names. 0: unknown, as after a download; so are hole_bytes and the flags */
    uint8_t special;     /* DFS_KIND_FIFO, DFS_KIND_SOCKET or 0 */
    bool has_xattrs;
    bool has_extents;    /* this version consists of slices of blocks, or has holes */
    uint8_t reserved[1]; /* 0 in this version */
};

struct dfs_page {
    const struct dfs_entry *entries;
    size_t count;
    bool more; /* another page follows: pass the path of this page's last entry as `after` */
};

void dfs_page_free(struct dfs_page *page); /* also frees its entries and paths; `page` may be NULL */

/* Uploads ---------------------------------------------------------------------------------------------------------- */

/* Called about ten times per second on the connection's thread, so it must not block. `total` is UINT64_MAX if unknown.
 * Return 0 to continue, or any other value to abort the call with DFS_ABORTED. */
typedef int dfs_progress(void *ctx, uint64_t done, uint64_t total);

struct dfs_put_options {
    size_t size;
    enum dfs_ack ack;               /* replicas to wait for: all, a majority, or all but those of absent servers */
    enum dfs_durability durability; /* async: the file can be lost if its servers lose power together */
    bool if_absent;                 /* fail with DFS_EXISTS if the path exists */
    uint64_t if_version;            /* fail with DFS_PRECONDITION_FAILED unless this version is current. 0: any */
    bool growing;                   /* let the local file grow, as a log does, and store its initial length */
    dfs_progress *progress;
    void *progress_ctx;
    /* NULL: preserve the local file's mode, owner and time, like cp -p. For buffers and streams, keep the mode and
     * owner of the replaced file, and use the current time. */
    const struct dfs_attributes *attributes;
    uint32_t block_bytes; /* block size; 0: chosen by the cluster */
};

/* Supplies the next bytes of a stream. Write up to `room` bytes to `bytes` and return their number, 0 at the end of the
 * stream, or -1 to abort the call with DFS_ABORTED. It is called sequentially on a library thread, and may block. */
typedef int64_t dfs_reader(void *ctx, void *bytes, size_t room);

/*
 * Upload a file atomically. On success, it is complete and on stable storage. Otherwise the path is unchanged. If `how`
 * is NULL, the defaults apply. dfs_put_file keeps a sparse file sparse.
 *
 * DFS_IO           the local file changed during the upload, or cannot be read. Nothing was stored.
 * DFS_UPLOAD_LOST  only for streams, which cannot be reread; see above.
 */
enum dfs_status dfs_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);
enum dfs_status dfs_put_buffer(struct dfs *dfs, const void *bytes, size_t count, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);
enum dfs_status dfs_put_stream(struct dfs *dfs, dfs_reader *read, void *ctx, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);

/* Also share blocks of which the source uses only a part. Readers of the copy can then get the rest of them, such as
 * bytes that were overwritten or truncated. */
#define DFS_COPY_SHARE_ALL 1u

/*
 * Copies a regular file atomically. The copy shares the blocks of the source, so no data moves, except that of blocks
 * that are less protected than new ones or used only in part. `how` is as for an upload, with the source in the place
 * of the local file. Properties are copied, but extended attributes are not. Without the source's ACL, the group keeps
 * only its own rights.
 *
 * DFS_BAD_REQUEST  the source is a symbolic link, FIFO or socket.
 * DFS_TOO_LARGE    more than 8,192 ranges between holes would have to move.
 */
enum dfs_status dfs_copy(struct dfs *dfs, const char *path, const char *to_path, unsigned flags,
                         const struct dfs_put_options *how, struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);

/* Downloads -------------------------------------------------------------------------------------------------------- */

struct dfs_get_options {
    size_t size;
    uint64_t version; /* 0: the current one */
    uint64_t offset;  /* a nonzero offset at or beyond the end of the file fails with DFS_BAD_REQUEST */
    uint64_t length;  /* maximum number of bytes; 0: to the end */
    bool sync;        /* sync the local file to disk */
    dfs_progress *progress;
    void *progress_ctx;
    /* Give the local file the default mode and the current time, instead of those stored in the cluster. */
    bool no_attributes;
};

/* Receives the next bytes of a stream. Return 0 to continue, or any other value to abort the call with DFS_ABORTED. It
 * is called in the same way as dfs_reader. */
typedef int dfs_writer(void *ctx, const void *bytes, size_t count);

/*
 * Download a file or a part of it, and verify every byte. `ret_entry` receives the version that was read and the size
 * of the whole file.
 *
 * dfs_get_file     replaces the local file only when the download is complete, and keeps holes.
 * dfs_get_buffer   reads at most `room` bytes and returns their number. On error, the buffer is undefined.
 * dfs_get_stream   delivers bytes as soon as they are verified, so a failed call may have delivered some.
 */
enum dfs_status dfs_get_file(struct dfs *dfs, const char *path, const char *local, const struct dfs_get_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);
enum dfs_status dfs_get_buffer(struct dfs *dfs, const char *path, void *bytes, size_t room, size_t *ret_count,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);
enum dfs_status dfs_get_stream(struct dfs *dfs, const char *path, dfs_writer *write, void *ctx,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault);

/* Open files ------------------------------------------------------------------------------------------------------- */

/*
 * Random access to files, as with pread and pwrite.
 *
 *     struct dfs_file *file;
 *
 *     if (dfs_open(dfs, "log", DFS_OPEN_WRITE | DFS_OPEN_CREATE | DFS_OPEN_APPEND, 0644, &file, &fault) == DFS_OK) {
 *         dfs_write_at(file, "began\n", 6, 0, &fault);
 *         if (dfs_close(file, &fault) != DFS_OK) ...
 *
 * dfs_close and dfs_sync commit your writes atomically, as a new version. Until then, or if the call fails, other
 * programs see the previous version. After a failed dfs_sync, the open file still holds your writes, and you may call
 * either function again. However, if the file is larger than the space for `cache`, part of it may have been discarded;
 * both then return DFS_NO_SPACE until you have rewritten that part. After a failed dfs_close, all uncommitted writes
 * are lost.
 *
 * An open file keeps the version that was current when it was opened, even if others replace, rename or delete it. It
 * also survives the emptying of the trash, provided that the program calls the library at least once a minute.
 *
 * A commit follows the file through renames, and keeps what other programs have written to other ranges, unless you
 * have truncated the file to zero bytes since the last commit. Appends go after those of other programs. The open file
 * then shows both. As with cp, dfs_put gives new content to the same file, so your writes then go into that content.
 * If you write an empty or new file beyond the space for `cache`, and another program commits to it first, your commit
 * fails with DFS_PRECONDITION_FAILED.
 *
 * If the file was deleted, the commit goes to the path by which it was opened, with the same mode and owner. Appends
 * continue the file at that path, or begin a new one. If another file is there, other writes replace it only after
 * such a truncation, and otherwise fail with DFS_PRECONDITION_FAILED. A restore of the open version is the same file.
 */
struct dfs_file;

#define DFS_OPEN_READ 1u  /* without DFS_OPEN_WRITE, dfs_write_at and dfs_truncate fail with DFS_BAD_USAGE */
#define DFS_OPEN_WRITE 2u /* also allows reading. All the following flags require DFS_OPEN_WRITE */

#define DFS_OPEN_CREATE 4u /* create the file if it does not exist */
/* With CREATE: fail with DFS_EXISTS if the file exists. If another program creates it later, dfs_sync and dfs_close
 * fail with that status. */
#define DFS_OPEN_EXCLUSIVE 8u
#define DFS_OPEN_TRUNCATE 16u /* start with an empty file */
#define DFS_OPEN_APPEND 32u   /* write at the end of the file, ignoring `offset` */
/* Keep all uncommitted writes in `cache`, so that they can always be merged with those of other programs. A write that
 * does not fit fails. Descriptors of one connection that write the same version all follow the first one's choice.
 * Since 0.5. */
#define DFS_OPEN_MERGE 64u

/*
 * Opens a file, which you must close with dfs_close. `mode` gives the permission bits of a new file.
 *
 * DFS_NOT_FOUND     the file or its parent directory does not exist.
 * DFS_IS_A_FOLDER   the path is a directory.
 * DFS_NOT_A_FOLDER  a parent is not a directory.
 * DFS_BAD_REQUEST   the path is a symbolic link (open its target instead), a FIFO or a socket.
 */
enum dfs_status dfs_open(struct dfs *dfs, const char *path, unsigned how, uint32_t mode, struct dfs_file **ret_file,
                         struct dfs_fault *ret_fault);

/* Reads `room` bytes, or fewer at the end of the file. Reads of 100 KB or more are the most efficient. */
enum dfs_status dfs_read_at(struct dfs_file *file, void *bytes, size_t room, uint64_t offset, size_t *ret_count,
                            struct dfs_fault *ret_fault);

/* Writes all `count` bytes. If `offset` is beyond the end of the file, the gap is filled with zeros. DFS_NO_SPACE means
 * that too many writes are buffered, or that the cluster is full: call dfs_sync to flush them. */
enum dfs_status dfs_write_at(struct dfs_file *file, const void *bytes, size_t count, uint64_t offset,
                             struct dfs_fault *ret_fault);

/* Truncates the file, or extends it with zeros. */
enum dfs_status dfs_truncate(struct dfs_file *file, uint64_t size_bytes, struct dfs_fault *ret_fault);

/* Replaces a range with zeros, which take no space. The size is unchanged. */
enum dfs_status dfs_punch_hole(struct dfs_file *file, uint64_t offset, uint64_t length, struct dfs_fault *ret_fault);

/* Finds the first data or hole at or after `offset`, like lseek. Zeros may count as data, and the end of the file is a
 * hole. Fails with DFS_NOT_FOUND if no data follows, or if `offset` is at or beyond the end. */
enum dfs_seek_to { DFS_SEEK_DATA, DFS_SEEK_HOLE };
enum dfs_status dfs_seek(struct dfs_file *file, uint64_t offset, enum dfs_seek_to to, uint64_t *ret_offset,
                         struct dfs_fault *ret_fault);

/* Returns the attributes and size of the open file, including uncommitted writes. `version`, `blocks`,
 * `has_xattrs` and `has_extents` are 0. */
enum dfs_status dfs_stat_file(struct dfs_file *file, struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);

/* Commits all writes so far to stable storage. */
enum dfs_status dfs_sync(struct dfs_file *file, struct dfs_fault *ret_fault);

/*
 * Commits all writes, and closes the file even if the commit fails. `file` is invalid as soon as this call starts, so
 * wait for all other calls on it first. The file remains open only after DFS_BAD_USAGE, when called from a callback.
 *
 * dfs_disconnect closes any files that are still open, and discards their uncommitted writes.
 */
enum dfs_status dfs_close(struct dfs_file *file, struct dfs_fault *ret_fault);

/* Names ------------------------------------------------------------------------------------------------------------ */

/* Convert a path or link target between arbitrary bytes and the form in which mounts and `dfs put` store it: each
 * control or invalid byte becomes U+10FF00 + byte. No other function escapes anything. `path` needs room for
 * DFS_PATH_BYTES + 1 bytes; a longer result fails with DFS_TOO_LARGE. dfs_unescape works in place and returns `path`.
 * It never adds a '/' or '.', but its result is not safe to print on a terminal. */
enum dfs_status dfs_escape(const char *local, char *path);
char *dfs_unescape(char *path);

/* Returns the entry of a file or directory. `version` 0 selects the current version; older versions have no attributes.
 * A file and a directory can have the same path: "a" is then the file, and "a/" the directory. */
enum dfs_status dfs_stat(struct dfs *dfs, const char *path, uint64_t version, struct dfs_entry *ret_entry,
                         struct dfs_fault *ret_fault);

/* Returns one page of the files whose paths start with `prefix` and sort after `after`, in byte order. The prefix
 * "albums/" lists a directory, and "" lists everything. Pass "" as `after` for the first page. Unless `recursive` is
 * set, each subdirectory is a single entry. If nothing matches, the page is empty. */
enum dfs_status dfs_list(struct dfs *dfs, const char *prefix, const char *after, bool recursive,
                         struct dfs_page **ret_page, struct dfs_fault *ret_fault);

/* Returns the existing versions of a path, newest first, up to 1,000 (`dfs versions` lists all). Their entries have no
 * path. */
enum dfs_status dfs_versions(struct dfs *dfs, const char *path, struct dfs_page **ret_page,
                             struct dfs_fault *ret_fault);

/* Renames a file. An existing target is replaced; with `if_absent`, the call fails with DFS_EXISTS instead. */
enum dfs_status dfs_move(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                         struct dfs_fault *ret_fault);

/* Moves a file to the trash. If `if_version` is not 0, it must be the current version. */
enum dfs_status dfs_remove(struct dfs *dfs, const char *path, uint64_t if_version, struct dfs_fault *ret_fault);

/* Makes a deleted or replaced version current again. `version` 0 selects the most recently deleted one. */
enum dfs_status dfs_restore(struct dfs *dfs, const char *path, uint64_t version, struct dfs_fault *ret_fault);

/* Directories, links and attributes -------------------------------------------------------------------------------- */

/*
 * Returns one page of a directory's entries, in byte order. `path` "" is the root directory. Pass "" as `after` for the
 * first page, and the path of a page's last entry for the next.
 *
 * DFS_NOT_FOUND, DFS_NOT_A_FOLDER
 */
enum dfs_status dfs_read_folder(struct dfs *dfs, const char *path, const char *after, struct dfs_page **ret_page,
                                struct dfs_fault *ret_fault);

/*
 * Creates a directory. With `parents`, it also creates missing parents, and succeeds if the directory exists. If
 * `attributes` is NULL, the directory has mode 0755 and no owner.
 *
 * DFS_EXISTS       the path already exists.
 * DFS_NOT_FOUND    the parent directory does not exist.
 */
enum dfs_status dfs_make_folder(struct dfs *dfs, const char *path, bool parents,
                                const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                                struct dfs_fault *ret_fault);

/* Removes an empty directory, or fails with DFS_NOT_EMPTY. The parent directory remains. */
enum dfs_status dfs_remove_folder(struct dfs *dfs, const char *path, struct dfs_fault *ret_fault);

/* Creates a symbolic link. The cluster stores the target but never follows it. Only the owner in `attributes` is used;
 * NULL means no owner. Fails with DFS_EXISTS if the path exists. */
enum dfs_status dfs_make_link(struct dfs *dfs, const char *path, const char *target,
                              const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                              struct dfs_fault *ret_fault);

/* Copies the link's target to `target`, with a terminating NUL. Fails with DFS_BAD_REQUEST if `path` is not a link, or
 * with DFS_TOO_LARGE if the buffer is too small; DFS_TARGET_BYTES + 1 is always enough. There is no
 * dfs_start_read_link, because the result of dfs_start_stat includes the target. */
enum dfs_status dfs_read_link(struct dfs *dfs, const char *path, char *target, size_t room,
                              struct dfs_fault *ret_fault);

/* Gives a file another name. The account must be allowed to read and write `path`, and to write `new_path`. Fails with
 * DFS_EXISTS, DFS_IS_A_FOLDER or DFS_TOO_MANY_LINKS. */
enum dfs_status dfs_make_hard_link(struct dfs *dfs, const char *path, const char *new_path, struct dfs_entry *ret_entry,
                                   struct dfs_fault *ret_fault);

/* Creates a DFS_KIND_FIFO or DFS_KIND_SOCKET with the mode and owner in `attributes`; NULL means 0644 and no owner.
 * Fails with DFS_EXISTS if the path exists. */
enum dfs_status dfs_make_special(struct dfs *dfs, const char *path, enum dfs_kind kind,
                                 const struct dfs_attributes *attributes, struct dfs_entry *ret_entry,
                                 struct dfs_fault *ret_fault);

/* Changes the mode, owner or time of a file, link or directory, without creating a version. "a/" selects the directory,
 * as in dfs_stat. */
enum dfs_status dfs_set_attributes(struct dfs *dfs, const char *path, const struct dfs_attributes *attributes,
                                   struct dfs_entry *ret_entry, struct dfs_fault *ret_fault);

/*
 * Renames a file, link or directory atomically. A file replaces an existing file, and a directory replaces an empty
 * directory. With `if_absent`, the call fails with DFS_EXISTS instead.
 *
 * DFS_NOT_EMPTY    the target is a directory that is not empty.
 * DFS_BAD_REQUEST  the target is inside the directory that is being renamed.
 */
enum dfs_status dfs_rename(struct dfs *dfs, const char *path, const char *to_path, bool if_absent,
                           struct dfs_fault *ret_fault);

/* Atomically exchanges two existing paths, which may be of different kinds. */
enum dfs_status dfs_exchange(struct dfs *dfs, const char *path, const char *other_path, struct dfs_fault *ret_fault);

/*
 * Extended attributes of a regular file or a directory ("a/", as in dfs_stat). Unlike properties, they carry over to
 * new versions and hold arbitrary bytes. Names start with "user.". A file can have 32, with 4096 bytes in total.
 * ACLs are the attributes "system.posix_acl_access" and "system.posix_acl_default", as Linux encodes them; setting one
 * fails with DFS_REFUSED until all metadata servers run 0.7, and with DFS_BAD_REQUEST if it is invalid.
 *
 * dfs_get_xattr    copies the value and returns its length. With `room` 0, it only returns the length.
 * dfs_list_xattrs  does the same for all names, each of which ends in a NUL.
 * dfs_set_xattr    sets or removes one. DFS_XATTR_CREATE and DFS_XATTR_REPLACE work as in setxattr.
 *
 * DFS_NO_XATTR, DFS_EXISTS   the attribute is missing, or already exists.
 * DFS_TOO_LARGE              the buffer is too small, or the name exceeds 255 bytes.
 * DFS_NO_SPACE               the file's limit would be exceeded.
 */
enum dfs_status dfs_get_xattr(struct dfs *dfs, const char *path, const char *name, void *value, size_t room,
                              size_t *ret_count, struct dfs_fault *ret_fault);
enum dfs_status dfs_list_xattrs(struct dfs *dfs, const char *path, char *names, size_t room, size_t *ret_count,
                                struct dfs_fault *ret_fault);
enum dfs_status dfs_set_xattr(struct dfs *dfs, const char *path, const char *name, const void *value, size_t count,
                              enum dfs_xattr_action action, struct dfs_fault *ret_fault);

/* Properties are user-defined strings attached to a file, such as "image/jpeg" under the name "content-type". They
 * belong to one version, and a new version starts with none. A version can have 32, with 4096 bytes in total. */
struct dfs_property {
    const char *name;
    const char *value;
};
struct dfs_properties {
    const struct dfs_property *all;
    size_t count;
};
void dfs_properties_free(struct dfs_properties *properties); /* also frees the strings; NULL is allowed */

/* `version` 0 selects the current version. */
enum dfs_status dfs_get_properties(struct dfs *dfs, const char *path, uint64_t version,
                                   struct dfs_properties **ret_properties, struct dfs_fault *ret_fault);

/* Adds properties to the current version, replacing any with the same name. An empty value removes the property. */
enum dfs_status dfs_set_properties(struct dfs *dfs, const char *path, const struct dfs_property *properties,
                                   size_t count, struct dfs_fault *ret_fault);

struct dfs_space {
    uint64_t capacity_bytes; /* size of the stored files plus usable_bytes, not counting extra replicas */
    uint64_t usable_bytes;   /* file data that can still be stored */
    uint64_t files;
    uint64_t reserved[5];
};

/* Returns the cluster's capacity and available space, as shown by `df`. */
enum dfs_status dfs_space(struct dfs *dfs, struct dfs_space *ret_space, struct dfs_fault *ret_fault);

enum dfs_usage_of { DFS_OF_PATH, DFS_OF_ACCOUNT };

#define DFS_UNLIMITED UINT64_MAX
#define DFS_UNCHANGED (UINT64_MAX - 1)

/* What a directory with everything below it, or an account, uses and may use. */
struct dfs_usage {
    uint64_t files; /* `files` and `bytes` include the trash only for an account */
    uint64_t bytes;
    uint64_t trash_bytes;
    uint64_t uploading_bytes; /* of an account's uploads in progress */
    uint64_t max_files;       /* or DFS_UNLIMITED */
    uint64_t max_bytes;
    uint64_t links;           /* the hard links that an account has made; since 0.4 */
    uint64_t max_links;       /* or DFS_UNLIMITED; since 0.4 */
    uint64_t max_trash_bytes; /* of a directory, or DFS_UNLIMITED; since 0.5 */
    uint64_t reserved[1];
    enum dfs_usage_of of;
    char name[DFS_PATH_BYTES + 1];
};

#define DFS_QUOTA_PAGE 32

struct dfs_quota_page {
    uint64_t next; /* pass it as `after` for the next page, even if this one is empty; 0: there is none */
    size_t count;
    struct dfs_usage quotas[DFS_QUOTA_PAGE];
};

/*
 * dfs_get_usage       takes constant time. The name "" means the root directory, or your own account.
 * dfs_set_quota       is for administrators. Each limit may be DFS_UNLIMITED or DFS_UNCHANGED.
 * dfs_set_link_quota  is the same for an account's hard links.
 * dfs_set_trash_quota is the same for a directory's trash, whose excess expires early.
 * dfs_list_quotas     lists the quotas that apply to you, or all for an administrator. Begin with `after` 0.
 *
 * For the asynchronous versions, `ret_usage` and `ret_page` must stay valid until `done` is called.
 */
enum dfs_status dfs_get_usage(struct dfs *dfs, enum dfs_usage_of of, const char *name, struct dfs_usage *ret_usage,
                              struct dfs_fault *ret_fault);
enum dfs_status dfs_set_quota(struct dfs *dfs, enum dfs_usage_of of, const char *name, uint64_t max_bytes,
                              uint64_t max_files, struct dfs_fault *ret_fault);
enum dfs_status dfs_set_link_quota(struct dfs *dfs, const char *account, uint64_t max_links,
                                   struct dfs_fault *ret_fault);
enum dfs_status dfs_set_trash_quota(struct dfs *dfs, const char *path, uint64_t max_bytes, struct dfs_fault *ret_fault);
enum dfs_status dfs_list_quotas(struct dfs *dfs, uint64_t after, struct dfs_quota_page *ret_page,
                                struct dfs_fault *ret_fault);

/* Replication of existing files; since 0.4 ------------------------------------------------------------------------- */

#define DFS_REPLICATION_MAX 9
#define DFS_RAISE 0 /* as `replicas`: gives the low files the cluster's setting, and leaves the others alone */

/* The figures of one page of files. */
struct dfs_replication {
    uint64_t files;
    uint64_t changed_files;
    uint64_t low_files; /* have fewer replicas than the cluster's setting, but were not set to fewer */
    uint64_t files_with[DFS_REPLICATION_MAX + 1]; /* by the number of replicas that their weakest block is to have */
    uint64_t blocks;
    uint64_t short_blocks;   /* have yet to gain replicas */
    uint64_t surplus_blocks; /* have yet to lose replicas */
    uint64_t shared_blocks;  /* keep more replicas, because another version needs them */
    uint64_t reserved[4];
    char next[DFS_PATH_BYTES + 1]; /* pass it as `after` for the next page; "": there is none */
};

/*
 * Both cover the file at `path` and all files below that directory, one page for each call. Begin with `after` NULL.
 * dfs_set_replication is for administrators. Replicas are added or deleted in the background, until `short_blocks` and
 * `surplus_blocks` are 0. For the asynchronous versions, `ret_page` must stay valid until `done` is called.
 */
enum dfs_status dfs_get_replication(struct dfs *dfs, const char *path, const char *after,
                                    struct dfs_replication *ret_page, struct dfs_fault *ret_fault);
enum dfs_status dfs_set_replication(struct dfs *dfs, const char *path, unsigned replicas, const char *after,
                                    struct dfs_replication *ret_page, struct dfs_fault *ret_fault);

/* Snapshots -------------------------------------------------------------------------------------------------------- */

#define DFS_SNAPSHOT_PROTECT 1u /* only an administrator may create or delete it */

/*
 * A snapshot of the directory `path` ("" is the top one) appears as PATH/.snapshots/NAME, where all functions that read
 * can list and open it. It is deleted after `keep_ms` of service; 0: never.
 *
 * DFS_EXISTS           the name is taken, or the directory has a real entry named ".snapshots".
 * DFS_QUOTA_EXCEEDED   there are too many snapshots.
 */
enum dfs_status dfs_create_snapshot(struct dfs *dfs, const char *path, const char *name, uint64_t keep_ms,
                                    unsigned flags, struct dfs_fault *ret_fault);
enum dfs_status dfs_delete_snapshot(struct dfs *dfs, const char *path, const char *name, struct dfs_fault *ret_fault);

/* Asynchronous calls ----------------------------------------------------------------------------------------------- */

/* Valid only until `done` returns. */
struct dfs_result {
    struct dfs_fault fault;
    struct dfs_entry entry; /* after a move, removal or restore, only `version` is set */
    uint64_t count;         /* bytes that were read, or the offset that dfs_start_seek found */
    struct dfs_page *page;  /* for listings. To keep it, set this field to NULL and free the page later */
    struct dfs_space space;
    uint8_t file_id[16];   /* of the uploaded or downloaded file, as shown by `dfs stat` */
    uint32_t copies;       /* after an upload: the number of replicas on stable storage */
    int local_error;       /* errno if the local file caused the failure; -1 if it changed while being read */
    struct dfs_file *file; /* from dfs_start_open; you must close it */
    struct dfs_properties *properties; /* can be kept in the same way as `page` */
    uint64_t copied_bytes;             /* after a copy: the part of `count` that could not be shared */
};

/* Called exactly once for each started call, on the connection's thread, so it must not block. It may be called before
 * the dfs_start_ function returns. */
typedef void dfs_done(void *ctx, struct dfs_result *result);

/* Asynchronous versions of the functions above. Each returns immediately with a nonzero call ID for dfs_cancel. All
 * errors are reported to `done`, which may be NULL. Buffers must remain valid until the call completes. Functions with
 * a local file open it immediately, so `ulimit -n` limits how many can be in progress. */
uint64_t dfs_start_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                            dfs_done *done, void *done_ctx);
uint64_t dfs_start_copy(struct dfs *dfs, const char *path, const char *to_path, unsigned flags,
                        const struct dfs_put_options *how, dfs_done *done, void *done_ctx);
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
uint64_t dfs_start_make_hard_link(struct dfs *dfs, const char *path, const char *new_path, dfs_done *done,
                                  void *done_ctx);
uint64_t dfs_start_make_special(struct dfs *dfs, const char *path, enum dfs_kind kind,
                                const struct dfs_attributes *attributes, dfs_done *done, void *done_ctx);
uint64_t dfs_start_exchange(struct dfs *dfs, const char *path, const char *other_path, dfs_done *done, void *done_ctx);
uint64_t dfs_start_get_xattr(struct dfs *dfs, const char *path, const char *name, void *value, size_t room,
                             dfs_done *done, void *done_ctx);
uint64_t dfs_start_list_xattrs(struct dfs *dfs, const char *path, char *names, size_t room, dfs_done *done,
                               void *done_ctx);
uint64_t dfs_start_set_xattr(struct dfs *dfs, const char *path, const char *name, const void *value, size_t count,
                             enum dfs_xattr_action action, dfs_done *done, void *done_ctx);
uint64_t dfs_start_punch_hole(struct dfs_file *file, uint64_t offset, uint64_t length, dfs_done *done, void *done_ctx);
uint64_t dfs_start_seek(struct dfs_file *file, uint64_t offset, enum dfs_seek_to to, dfs_done *done, void *done_ctx);
uint64_t dfs_start_space(struct dfs *dfs, dfs_done *done, void *done_ctx);
uint64_t dfs_start_get_usage(struct dfs *dfs, enum dfs_usage_of of, const char *name, struct dfs_usage *ret_usage,
                             dfs_done *done, void *done_ctx);
uint64_t dfs_start_set_quota(struct dfs *dfs, enum dfs_usage_of of, const char *name, uint64_t max_bytes,
                             uint64_t max_files, dfs_done *done, void *done_ctx);
uint64_t dfs_start_set_trash_quota(struct dfs *dfs, const char *path, uint64_t max_bytes, dfs_done *done,
                                   void *done_ctx);
uint64_t dfs_start_set_link_quota(struct dfs *dfs, const char *account, uint64_t max_links, dfs_done *done,
                                  void *done_ctx);
uint64_t dfs_start_get_replication(struct dfs *dfs, const char *path, const char *after,
                                   struct dfs_replication *ret_page, dfs_done *done, void *done_ctx);
uint64_t dfs_start_set_replication(struct dfs *dfs, const char *path, unsigned replicas, const char *after,
                                   struct dfs_replication *ret_page, dfs_done *done, void *done_ctx);
uint64_t dfs_start_create_snapshot(struct dfs *dfs, const char *path, const char *name, uint64_t keep_ms,
                                   unsigned flags, dfs_done *done, void *done_ctx);
uint64_t dfs_start_delete_snapshot(struct dfs *dfs, const char *path, const char *name, dfs_done *done, void *done_ctx);
uint64_t dfs_start_list_quotas(struct dfs *dfs, uint64_t after, struct dfs_quota_page *ret_page, dfs_done *done,
                               void *done_ctx);

/* Aborts a call with DFS_ABORTED, unless it completes first. Its change may already have been applied. IDs of completed
 * calls are ignored. */
void dfs_cancel(struct dfs *dfs, uint64_t call);

/* Event loop integration ------------------------------------------------------------------------------------------- */

/*
 * If dfs_connect was called with `own_loop`, then `done`, `progress` and `log` run only inside dfs_dispatch. `read` and
 * `write` still run on library threads. Call dfs_dispatch, dfs_timeout_ms, dfs_disconnect and the blocking functions
 * from a single thread; blocking functions dispatch while they wait. The dfs_start_ functions and dfs_cancel may be
 * called from any thread.
 *
 *     struct pollfd ready = {.fd = dfs_descriptor(dfs), .events = POLLIN};
 *
 *     for (;;) {
 *         poll(&ready, 1, dfs_timeout_ms(dfs));
 *         dfs_dispatch(dfs);
 *     }
 */

/* Returns a descriptor that is readable (POLLIN) when dfs_dispatch has work. It never changes; do not close it. */
int dfs_descriptor(const struct dfs *dfs);

/* Returns the maximum time to wait before calling dfs_dispatch, or -1 for no limit. Call it before each wait. */
int dfs_timeout_ms(const struct dfs *dfs);

/* Processes pending work without blocking. */
void dfs_dispatch(struct dfs *dfs);

#ifdef __cplusplus
}
#endif

#endif
