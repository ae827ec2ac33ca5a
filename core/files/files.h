/*
 * files.h - file system semantics on top of a client: names, open files, writes at any offset, and locks.
 *
 * One machine serves the mount (apps/mount), the open files of libdfs (apps/lib) and the simulated kernel of dfs-sim.
 * Commands of client.h are passed to the client inside it. docs/mount.md states what programs can rely on.
 *
 * A node is a kernel inode: a directory, a symbolic link, a FIFO, a socket, or one generation of a file. Other hosts' edits change a node's
 * content. When another host replaces a file that is open here, its node is frozen at the old content and the name
 * gets a new node with the same `entry`.
 *
 * A command arrives as EV_COMMAND and is answered once, by env.local.answer(command id, struct dfs_files_result *).
 * Commands without an answer have the id 0.
 *
 * A mount's names and link targets are arbitrary bytes, which it escapes (core/base/escape.h).
 *
 * The caller must treat names and pages as a kernel does:
 * - Each use of a path looks up every name, except for as long as `name_keep_ns` allows. OPEN does not check the name.
 * - An answer with the id DFS_FILES_INVALIDATE asks the caller to write back modified pages of `attributes.node`, drop
 *   its attributes, its pages from `stale_from` on and those that overlap `stale`, and then send INVALIDATED.
 *   Meanwhile it must keep passing on READs and WRITEs.
 *   With `awaits_writes`, it must first pass on the WRITEs that it has queued for the node, and get their answers.
 *   If the size that it has cached is below `attributes.size_bytes`, it must also raise it to that.
 */
#ifndef DFS_CORE_FILES_FILES_H
#define DFS_CORE_FILES_FILES_H

#include "core/client/client.h"
#include "core/files/bounds.h"

#define DFS_NODE_ROOT 1

/* The id of answers that no command asked for; only with `is_mount`. */
#define DFS_FILES_INVALIDATE (UINT64_C(0xF11E) << 48)

/* The same for a hint: the caller should drop the name `text` in the directory `attributes.node`, and FORGET its node. */
#define DFS_FILES_EVICT (DFS_FILES_INVALIDATE + 1)

/* The user nobody and its group, as in NFS. */
#define DFS_FILES_SQUASHED_ID 65534

#define DFS_FILES_CACHED_NAMES 500000

/* READ gives at most so many bytes at a time. */
#define DFS_FILES_READ_BYTES_MAX DFS_FRAME_BULK_BYTES_MAX

/* FUSE reports the result of a copy in 32 bits, and older kernels do not limit the request. A multiple of any page. */
#define DFS_FILES_COPY_BYTES_MAX ((UINT64_C(1) << 32) - 65536)

/* Whether calls wait through an outage of any length (hard), or fail after the client's timeout (soft). */
enum dfs_files_outage { DFS_FILES_OUTAGE_HARD, DFS_FILES_OUTAGE_SOFT };

struct dfs_files_process {
    uint32_t id;     /* of the process, if a thread was asked for */
    uint32_t parent; /* 0: none */
    uint32_t group;  /* its process group; 0: unknown */
    bool has_open;   /* the file that was asked for */
};

/* The processes of a mount's host. They are examined after locks were lost (fence.h), and at some closes. */
struct dfs_files_processes {
    void *ctx;
    /* false: it has exited, or cannot be seen. May be NULL. It must not use the mount. */
    bool (*examine)(void *ctx, uint32_t pid, uint64_t entry, struct dfs_files_process *ret_process);
    /* Unlike `examine`, it never repeats an earlier finding. May be NULL, and must be if that is. */
    bool (*has_open)(void *ctx, uint32_t pid, uint64_t entry);
};

struct dfs_files_config {
    struct dfs_client_config client;
    const char *root; /* the folder that is DFS_NODE_ROOT, "": all; copied */
    enum dfs_ack ack; /* of what is stored */
    enum dfs_durability durability;
    enum dfs_files_outage outage; /* of a mount; libdfs is always soft */
    /* Written data that waits. When there is more, writes wait while something is being stored, and otherwise end with NO_SPACE. */
    uint64_t stage_bytes;
    const char *cache_name; /* of env.disk, for the log; not copied; or NULL */
    uint64_t memory_bytes;  /* written data that waits in memory, and data that is read ahead */
    uint32_t uid;           /* shown as the owner of files and folders that have none */
    uint32_t gid;
    dfs_duration_ns keep_ns; /* how long attributes are cached without a lease */
    /* The caller is a kernel, and the process stays responsive (state/front_end.h). Otherwise (libdfs) a node is one
     * version, and only LOOKUP, attributes and open files are supported. */
    bool is_mount;
    bool has_writeback_cache; /* the kernel ignores remote changes of size, so each foreign version gets a new node */
    bool is_posix;            /* one inode has one content on all hosts (state/mode.h); needs `is_mount` */
    bool adopts_mode;         /* the cluster's mount_mode sets `is_posix` (calls/defaults.h) */
    bool has_acls;            /* the caller enforces ACLs; otherwise a mount shows narrower modes (calls/modes.h) */
    bool squashes_root;       /* root has only the rights of DFS_FILES_SQUASHED_ID (calls/squash.h) */
    bool commits_all_by_time; /* not only appends are committed within seconds, but all writes */
    bool writes_behind; /* in bursts, changes of names and closes of new files are answered before they are stored */
    bool adopts_write_behind; /* also while the cluster's setting write_behind is on */
    bool follows_loss;        /* the previous mount died with unconfirmed changes, which a sync must report */
    uint64_t predecessor;     /* the last dfs_files_session_to_record of the previous mount here; 0: none */
    uint32_t cached_names;    /* beyond so many nodes, the least recently used are evicted; 0: DFS_FILES_CACHED_NAMES */
    char host[DFS_HOST_NAME_BYTES_MAX + 1]; /* identifies the session to operators */
    struct dfs_files_processes processes;
    struct dfs_files_bounds bounds; /* zeros: DFS_FILES_BOUNDS */
};

struct dfs_files;

/* env.disk holds staged data only; what an earlier life has left there is removed at the start. NULL: all that is written has to fit into memory_bytes.
 * Numbers of commands, sources and sinks from outside do not begin with the bytes F1 1E: those are its own. */
struct dfs_files *dfs_files_new(const struct dfs_files_config *config, const struct dfs_env *env);
void dfs_files_free(struct dfs_files *files); /* staged data is lost */
dfs_time_ns dfs_files_step(struct dfs_files *files, const struct dfs_event *event);

/* EV_COMMAND codes; the argument's type beside each. Strings are copied. Each LOOKUP, CREATE, MAKE_..., LINK and each entry of READ_FOLDER with `looks`
 * holds the node once more; FORGET lets it go. */
enum dfs_files_command {
    DFS_FILES_LOOKUP = 1000,  /* dfs_files_name -> attributes */
    DFS_FILES_FORGET,         /* dfs_files_forget; no answer */
    DFS_FILES_GET_ATTRIBUTES, /* dfs_files_node -> attributes */
    DFS_FILES_SET_ATTRIBUTES, /* dfs_files_set -> attributes */
    DFS_FILES_READ_LINK,      /* dfs_files_node -> text */
    DFS_FILES_MAKE_FOLDER,    /* dfs_files_make -> attributes */
    DFS_FILES_MAKE_LINK,      /* dfs_files_make -> attributes */
    DFS_FILES_REMOVE,         /* dfs_files_name: a file or link */
    DFS_FILES_REMOVE_FOLDER,  /* dfs_files_name: an empty one */
    DFS_FILES_RENAME,         /* dfs_files_rename */
    DFS_FILES_CREATE,         /* dfs_files_make -> attributes and handle. EXISTS without `exclusive`: look it up */
    DFS_FILES_OPEN,           /* dfs_files_open -> handle */
    DFS_FILES_READ, /* dfs_files_read -> pieces; fewer bytes only at the end of the file, or beyond DFS_FILES_READ_BYTES_MAX */
    DFS_FILES_WRITE, /* dfs_files_write -> count */
    DFS_FILES_FLUSH, /* dfs_files_handle: at each close. Commits the writes, and drops the owner's POSIX locks */
    DFS_FILES_SYNC, /* dfs_files_handle: commits all writes to the file, always to stable storage. Waits for write-behind; a directory reports its errors */
    DFS_FILES_RELEASE,     /* dfs_files_handle: after the last close. Drops the locks taken through it; no answer */
    DFS_FILES_OPEN_FOLDER, /* dfs_files_node -> handle */
    DFS_FILES_READ_FOLDER, /* dfs_files_read_folder -> entries; none: the end */
    /* dfs_files_node, or NULL for the root -> space within its quotas, and count: how many more files they allow, or
     * DFS_UNLIMITED. After 2 s without an answer: the last known figures, or TIMEOUT. */
    DFS_FILES_SPACE,
    DFS_FILES_INTERRUPT, /* dfs_files_interrupt: that command ends soon, with ABORTED or as it would; no answer */
    /* dfs_files_lock. LOCKED: a conflict, without `waits`. REFUSED: waiting would deadlock on this host.
     * QUOTA_EXCEEDED: too many locks or waits. An INTERRUPT ends a wait at once. */
    DFS_FILES_LOCK,
    DFS_FILES_TEST_LOCK,   /* dfs_files_lock -> lock and pid: a conflicting lock, or one of type NONE */
    DFS_FILES_INVALIDATED, /* dfs_files_node; no answer */
    DFS_FILES_LEAVE,       /* closes the session without committing anything. New commands end with ABORTED */
    DFS_FILES_STOP, /* stores what was written, and closes everything. IO: writes were lost. New commands end with ABORTED */
    DFS_FILES_MAKE_SPECIAL, /* dfs_files_make with `kind` -> attributes */
    DFS_FILES_LINK,         /* dfs_files_link -> attributes. Commits the file first */
    DFS_FILES_SEEK,         /* dfs_files_seek -> count: the offset. DFS_SIZE_UNKNOWN: there is none (ENXIO) */
    DFS_FILES_GET_XATTRS,   /* dfs_files_get_xattrs -> xattrs */
    DFS_FILES_SET_XATTR,    /* dfs_files_xattr; fails as the functions of core/wire/xattrs.h do */
    /* Before the STOP of a mount. Invalidates every node whose pages programs may have modified, and is answered after
     * the last INVALIDATED. From now on only the kernel's writeback and STOP are accepted; the rest, and the READs in
     * progress, end with ABORTED. The caller sends STOP once its kernel has no more WRITEs queued. */
    DFS_FILES_DRAIN,
    /* No argument -> is_posix. Before a mount opens anything, completes its configuration with the cluster's defaults.
     * REFUSED: the metadata servers must be upgraded first. */
    DFS_FILES_ADOPT_DEFAULTS,
    DFS_FILES_SET_CALLER, /* dfs_files_caller: whose commands follow, at first root's; no answer */
    /* dfs_files_copy -> count. As a WRITE of the source's bytes, but shares their blocks. It copies at most
     * DFS_FILES_COPY_BYTES_MAX. REFUSED: nothing was copied, and the caller should read and write instead, which also
     * reveals any error. */
    DFS_FILES_COPY,
    DFS_FILES_SUSPEND,  /* no argument; see handover.h */
    DFS_FILES_RESUME,   /* the same; no answer */
    DFS_FILES_LACK_ACLS /* the same; clears `has_acls` before the first lookup */
};

struct dfs_files_caller {
    uint32_t uid;
    uint32_t pid; /* of the process or thread; 0: not known */
};

struct dfs_files_name {
    uint64_t parent; /* node */
    const char *name;
};
struct dfs_files_node {
    uint64_t node;
};
struct dfs_files_handle {
    uint64_t handle;
    uint64_t owner; /* FLUSH: as in dfs_files_lock */
};
struct dfs_files_forget {
    uint64_t node;
    uint64_t times;
};
/* How a program opens a file. */
struct dfs_files_access {
    bool reads;
    bool writes;
    bool appends; /* O_APPEND; each WRITE still says whether it appends */
    bool truncates;
    bool syncs;           /* O_DSYNC, for COPY; after a WRITE, the caller sends SYNC */
    bool is_unprivileged; /* truncating clears set-user-ID, and set-group-ID if the group may execute the file */
    bool merges; /* libdfs: nothing is streamed, so that a commit can always be applied to what others have written */
};
struct dfs_files_make {
    uint64_t parent;
    const char *name;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    const char *target; /* of a link */
    enum dfs_kind kind; /* MAKE_SPECIAL: FIFO or SOCKET */
    /* CREATE fails with EXISTS if the name is taken. In libdfs, so does the first commit. */
    bool exclusive;
    struct dfs_files_access access; /* CREATE */
    uint32_t umask;                 /* applies unless the directory has a default ACL */
    bool is_unnamed; /* CREATE in a mount, for O_TMPFILE: `name` is not used, and only LINK keeps the file */
};
#define DFS_FILES_SETS_SIZE (1u << 8) /* beside DFS_SETS_... */
struct dfs_files_set {
    uint64_t node;
    uint64_t handle; /* 0: none */
    uint32_t sets;
    struct dfs_w_attributes attributes;
    uint64_t size_bytes;
    bool only_extends;       /* as fallocate(2): a longer file keeps its length */
    struct dfs_w_span zeros; /* with only_extends: what the file then has of this range becomes a hole */
    /* Of an unprivileged caller, or NULL. A file loses set-group-ID if its group is none of them. */
    const uint32_t *groups;
    size_t groups_count;
};
struct dfs_files_rename {
    uint64_t parent;
    const char *name;
    uint64_t to_parent;
    const char *to_name;
    bool if_absent;
    bool exchanges; /* RENAME_EXCHANGE; commits both files first */
};

struct dfs_files_link {
    uint64_t node;
    uint64_t to_parent;
    const char *to_name;
};

/* Zeros may count as data, and the end of the file is a hole. */
struct dfs_files_seek {
    uint64_t handle;
    uint64_t offset;
    bool wants_hole; /* SEEK_HOLE; otherwise SEEK_DATA */
};

struct dfs_files_get_xattrs {
    uint64_t node;
    /* The one class (DFS_XATTRS_...) that the caller will look at; 0: any. The kernel asks for ACLs and capabilities
     * in its own checks, so those are cached like the mode. */
    unsigned class;
};
struct dfs_files_xattr {
    uint64_t node;
    enum dfs_xattr_action action;
    const char *name;
    const void *value;
    size_t value_bytes;
    /* An access ACL clears set-group-ID if the caller is unprivileged, and the file's group is none of its groups. */
    bool is_unprivileged;
    const uint32_t *groups;
    size_t groups_count;
};
struct dfs_files_open {
    uint64_t node;
    struct dfs_files_access access;
};
struct dfs_files_lock {
    uint64_t handle;
    uint64_t owner;           /* the process, or the open file description; a holder never conflicts with itself */
    uint32_t pid;             /* of the locker, which TEST_LOCK reports; 0: not known */
    struct dfs_w_range range; /* type NONE unlocks; an flock covers 0..UINT64_MAX */
    bool waits;
    bool is_ofd; /* many threads can act for its owner, so a cycle of waits through it is no deadlock */
};
struct dfs_files_read {
    uint64_t handle;
    uint64_t offset;
    size_t bytes;
};
struct dfs_files_copy {
    uint64_t from_handle;
    uint64_t from_offset;
    uint64_t handle;
    uint64_t offset;
    uint64_t bytes;
};
struct dfs_files_write {
    uint64_t handle;
    uint64_t offset;
    struct dfs_buf *buf; /* referenced for as long as it is needed; nobody changes it meanwhile */
    size_t buf_offset;
    size_t bytes;
    bool appends;   /* write at the end, also after what other hosts append; `offset` is where the kernel expects it */
    bool is_mapped; /* the kernel writes back pages that were modified through mmap */
    bool is_unprivileged; /* as in dfs_files_access, but of the process that writes */
};
struct dfs_files_read_folder {
    uint64_t handle;
    uint64_t cookie; /* of the last entry that the caller took; 0: the first */
    uint32_t most;   /* entries */
    bool looks;      /* as a LOOKUP of each entry does; not for "." and "..", which are not listed here */
};
struct dfs_files_interrupt {
    uint64_t command;
    bool is_fatal; /* the program is being killed, so that writes and all lock calls end too */
};

struct dfs_files_attributes {
    uint64_t node;
    uint64_t entry; /* st_ino: of all versions of a file the same */
    enum dfs_kind kind;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    uint32_t links; /* 0 if is_removed; directories have 1 */
    uint64_t size_bytes;
    uint64_t data_bytes;  /* without holes; may be too high while the file is being written */
    uint64_t modified_ns; /* an int64_t */
    uint64_t changed_ns;
    dfs_duration_ns keep_ns;      /* how long these may be cached */
    dfs_duration_ns name_keep_ns; /* how long the name may be cached; 0 except for directories, and in listings */
    bool is_removed;              /* unlinked, but open handles keep working */
};
struct dfs_files_piece {
    struct dfs_buf *buf;
    size_t offset;
    size_t bytes;
};
struct dfs_files_entry {
    const char *name;
    uint64_t cookie;
    struct dfs_files_attributes attributes; /* node 0: without `looks` */
};

/* Who has answered DENIED: the cluster, or this machine to a squashed root. */
enum dfs_files_denial { DFS_FILES_DENIED_BY_SCOPE, DFS_FILES_DENIED_BY_MODE, DFS_FILES_DENIED_NOT_OWNER };

/* Valid during env.local.answer only. */
struct dfs_files_result {
    enum dfs_status status; /* as dfs_errno in apps/lib maps them for programs */
    const char *words;      /* for the log: what, where, what to do; never NULL */
    enum dfs_files_denial denial;
    struct dfs_files_attributes attributes;
    uint64_t handle;
    bool keeps_data;     /* OPEN: cached pages of this node are still valid */
    bool is_direct;      /* OPEN, CREATE, WRITE: writes of this handle must bypass the page cache */
    bool awaits_writes;  /* INVALIDATE: see above */
    uint64_t stale_from; /* the same */
    bool is_immutable;   /* READ: the pieces stay as they are while the caller has references to their buffers */
    bool is_presumed;    /* LOOKUP: the server did not respond, and this directory had the name before */
    bool has_no_handle;  /* with UNAVAILABLE: too many files are open */
    bool is_posix;       /* ADOPT_DEFAULTS: as in the configuration from now on */
    const struct dfs_w_span *stale; /* INVALIDATE */
    size_t stale_count;
    struct dfs_w_range lock;
    uint32_t pid; /* of the lock's holder; 0: it is on another host */
    const char *text;
    struct dfs_text xattrs; /* core/wire/xattrs.h */
    uint64_t count;
    const struct dfs_files_piece *pieces;
    size_t pieces_count;
    const struct dfs_files_entry *entries;
    size_t entries_count;
    uint64_t own_entries[2]; /* READ_FOLDER: of "." and ".." */
    uint64_t capacity_bytes;
    uint64_t usable_bytes;
    uint64_t files;
};

/* The machines inside, beside those of the client; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_files_gates[];

/* The mode, which changes at ADOPT_DEFAULTS, and may do so after a handover. */
bool dfs_files_is_posix(const struct dfs_files *files);

/* The client inside, for its progress and troubles. */
const struct dfs_client *dfs_files_client(const struct dfs_files *files);

/* Written data that is not stored yet, for `df` and the log. */
uint64_t dfs_files_unstored_bytes(const struct dfs_files *files);

/* Whether write-behind is on, by the configuration or by the cluster's setting, or has left something unconfirmed. */
bool dfs_files_writes_behind(const struct dfs_files *files);

/* Whether write-behind has queued changes, or has lost some that no sync has reported. */
bool dfs_files_has_unconfirmed(const struct dfs_files *files);

/* The session that the next mount should end if this one dies now; 0: none. It changes before any lock is taken. */
uint64_t dfs_files_session_to_record(const struct dfs_files *files);

/* Whether the kernel may hold modified pages that it has not written back. */
bool dfs_files_has_kernel_writes(const struct dfs_files *files);

#endif
