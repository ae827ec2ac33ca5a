/*
 * files.h - files and folders as programs know them: names, open files, writes at any place, errors at close.
 *
 * One machine for everything that looks like a file system: the mount (apps/mount), the open files of libdfs (apps/lib), and the kernel that dfs-sim simulates.
 * A client machine (core/client) is inside it. Commands of client.h are handed to that one.
 *
 * Promises. What a program closed without an error is stored as `durability` says, and every later open, on any host, finds it. After an error the
 * old version stands. Other hosts never see a part of what is being written; programs of this machine see all of it at once. An open file keeps the version that
 * it was opened at, also when the file is replaced, moved or removed.
 *
 * Nodes. A node is one version of a file, or a folder. Whoever keeps names and data (a kernel) knows them by these numbers. What this machine writes stays in the
 * same node. When another host has stored a new version, the next LOOKUP gives a new node, and an OPEN of the old one ends with PRECONDITION_FAILED:
 * look the name up again, and open that. So data that was read from a node may be kept for as long as somebody wants.
 *
 * A command comes as EV_COMMAND and is answered once, by env.local.answer(command id, struct dfs_files_result *); those without an answer have the id 0.
 */
#ifndef DFS_CORE_FILES_FILES_H
#define DFS_CORE_FILES_FILES_H

#include "core/client/client.h"
#include "core/files/bounds.h"

#define DFS_NODE_ROOT 1

/* READ gives at most so many bytes at a time. */
#define DFS_FILES_READ_BYTES_MAX DFS_FRAME_BULK_BYTES_MAX

struct dfs_files_config {
    struct dfs_client_config client;
    const char *root; /* the folder that is DFS_NODE_ROOT, "": all; copied */
    enum dfs_ack ack; /* of what is stored */
    enum dfs_durability durability;
    /* Written data that waits. When there is more, writes wait while something is being stored, and otherwise end with NO_SPACE. */
    uint64_t stage_bytes;
    uint64_t memory_bytes; /* written data that waits in memory, and data that is read ahead */
    uint32_t uid;          /* shown as the owner of files and folders that have none */
    uint32_t gid;
    dfs_duration_ns keep_ns;        /* for how long names and attributes are believed without asking metadata */
    struct dfs_files_bounds bounds; /* zeros: DFS_FILES_BOUNDS */
};

struct dfs_files;

/* env.disk holds staged data only; what an earlier life has left there is removed at the start. NULL: all that is written has to fit into memory_bytes.
 * Numbers of commands, sources and sinks from outside do not begin with the bytes F1 1E: those are its own. */
struct dfs_files *dfs_files_new(const struct dfs_files_config *config, const struct dfs_env *env);
void dfs_files_free(struct dfs_files *files); /* staged data is lost */
dfs_time_ns dfs_files_step(struct dfs_files *files, const struct dfs_event *event);

/* EV_COMMAND codes; the argument's type beside each. Strings are copied. Each LOOKUP, CREATE, MAKE_FOLDER, MAKE_LINK and each entry of READ_FOLDER with `looks`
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
    DFS_FILES_CREATE,         /* dfs_files_make -> attributes and handle. EXISTS: open it instead */
    DFS_FILES_OPEN,           /* dfs_files_open -> handle */
    DFS_FILES_READ, /* dfs_files_read -> pieces; fewer bytes only at the end of the file, or beyond DFS_FILES_READ_BYTES_MAX */
    DFS_FILES_WRITE,   /* dfs_files_write -> count */
    DFS_FILES_FLUSH,   /* dfs_files_handle: at each close. Stores what was written, and tells whether it is stored */
    DFS_FILES_SYNC,    /* dfs_files_handle: the same, always on stable storage */
    DFS_FILES_RELEASE, /* dfs_files_handle: after the last close; no answer */
    DFS_FILES_OPEN_FOLDER, /* dfs_files_node -> handle */
    DFS_FILES_READ_FOLDER, /* dfs_files_read_folder -> entries; none: the end */
    DFS_FILES_SPACE,       /* no argument -> space. After 2 s without an answer: the last known figures, or TIMEOUT */
    DFS_FILES_INTERRUPT,   /* dfs_files_interrupt: that command ends soon, with ABORTED or as it would; no answer */
    DFS_FILES_STOP /* stores what was written, and closes everything; then answered. New commands end with ABORTED */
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
};
struct dfs_files_forget {
    uint64_t node;
    uint64_t times;
};
struct dfs_files_make {
    uint64_t parent;
    const char *name;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    const char *target; /* of a link */
    bool exclusive;     /* CREATE: the first close ends with EXISTS if another host has made it meanwhile */
    /* CREATE: a LOOKUP for the same call of the program has just found nothing, so metadata need not be asked again. */
    bool is_absent;
};
#define DFS_FILES_SETS_SIZE (1u << 8) /* beside DFS_SETS_... */
struct dfs_files_set {
    uint64_t node;
    uint64_t handle; /* 0: none */
    uint32_t sets;
    struct dfs_w_attributes attributes;
    uint64_t size_bytes;
};
struct dfs_files_rename {
    uint64_t parent;
    const char *name;
    uint64_t to_parent;
    const char *to_name;
    bool if_absent;
};
struct dfs_files_open {
    uint64_t node;
    bool writes;
    bool truncates;
    bool is_unprivileged; /* truncating clears set-user-ID, and set-group-ID if the group may execute the file */
};
struct dfs_files_read {
    uint64_t handle;
    uint64_t offset;
    size_t bytes;
};
struct dfs_files_write {
    uint64_t handle;
    uint64_t offset;
    struct dfs_buf *buf; /* referenced for as long as it is needed; nobody changes it meanwhile */
    size_t buf_offset;
    size_t bytes;
    bool appends; /* ignore `offset` and write at the end, also behind what other hosts have appended meanwhile */
};
struct dfs_files_read_folder {
    uint64_t handle;
    uint64_t cookie; /* of the last entry that the caller took; 0: the first */
    uint32_t most;   /* entries */
    bool looks;      /* as a LOOKUP of each entry does; not for "." and "..", which are not listed here */
};
struct dfs_files_interrupt {
    uint64_t command;
};

struct dfs_files_attributes {
    uint64_t node;
    uint64_t entry; /* st_ino: of all versions of a file the same */
    enum dfs_kind kind;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    uint64_t size_bytes;
    uint64_t modified_ns;
    uint64_t changed_ns;
    dfs_duration_ns keep_ns; /* for how long the name and these may be kept */
    bool is_removed;         /* it has no name any more; who has it open goes on */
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

/* Valid during env.local.answer only. */
struct dfs_files_result {
    enum dfs_status status; /* as dfs_errno in apps/lib maps them for programs */
    const char *words;      /* for the log: what, where, what to do; never NULL */
    struct dfs_files_attributes attributes;
    uint64_t handle;
    bool keeps_data; /* OPEN: what was read from this node before is still right */
    const char *text;
    uint64_t count;
    const struct dfs_files_piece *pieces;
    size_t pieces_count;
    const struct dfs_files_entry *entries;
    size_t entries_count;
    uint64_t capacity_bytes;
    uint64_t usable_bytes;
    uint64_t files;
};

/* The machines inside, beside those of the client; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_files_gates[];

/* The client inside, for its progress and troubles. */
const struct dfs_client *dfs_files_client(const struct dfs_files *files);

/* Written data that is not stored yet, for `df` and the log. */
uint64_t dfs_files_unstored_bytes(const struct dfs_files *files);

#endif
