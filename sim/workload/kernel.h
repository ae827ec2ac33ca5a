/*
 * kernel.h - the kernel between programs and the machine of core/files, on a client that has a mount.
 *
 * It follows the FUSE client of Linux 6.1 without the writeback cache: names and attributes are cached for as long as the
 * machine allows, and pages until they are invalidated. It takes the same inode and page locks, so a machine that would
 * deadlock with a real kernel also hangs here. Each close sends FLUSH, whose answer the program gets, and later RELEASE.
 */
#ifndef DFS_SIM_WORKLOAD_KERNEL_H
#define DFS_SIM_WORKLOAD_KERNEL_H

#include "core/base/heap.h"
#include "core/files/files.h"
#include "sim/world/state.h"

/* A program's last close is over long before the kernel tells the machine. */
#define SIM_RELEASE_NS (20 * DFS_MILLISECONDS)

enum sim_call_kind {
    SIM_CALL_OPEN,
    SIM_CALL_READ,
    SIM_CALL_WRITE,
    SIM_CALL_TRUNCATE,
    SIM_CALL_PUNCH,
    SIM_CALL_ZERO, /* FALLOC_FL_ZERO_RANGE */
    SIM_CALL_SEEK_DATA,
    SIM_CALL_SEEK_HOLE,
    SIM_CALL_SYNC,
    SIM_CALL_CLOSE,
    SIM_CALL_LOCK,
    SIM_CALL_STAT,
    SIM_CALL_MKDIR,
    SIM_CALL_RMDIR,
    SIM_CALL_UNLINK,
    SIM_CALL_RENAME,
    SIM_CALL_READDIR,
    SIM_CALL_CHMOD,
    SIM_CALL_EXCHANGE,
    SIM_CALL_LINK,
    SIM_CALL_MKFIFO,
    SIM_CALL_BIND,
    SIM_CALL_UTIME,
    SIM_CALL_GETXATTR,
    SIM_CALL_SETXATTR,
    SIM_CALL_REMOVEXATTR
};

/* How a program opens a file. */
enum {
    SIM_OPEN_WRITES = 1,
    SIM_OPEN_CREATES = 2,
    SIM_OPEN_TRUNCATES = 4,
    SIM_OPEN_APPENDS = 8,
    SIM_OPEN_EXCLUSIVE = 16, /* also RENAME_NOREPLACE and XATTR_CREATE */
    SIM_OPEN_READS = 32
};

/* An open file. */
struct sim_open {
    uint64_t handle;
    uint64_t node;
    uint64_t entry; /* st_ino */
    bool appends;
    bool is_direct;
};

/* Room for any path of the cluster, and for what programs add to it for a file that is not complete. */
#define SIM_CALL_PATH_BYTES (DFS_PATH_BYTES_MAX + 64)

/* One step of a call that looked up or changed a name, whether the machine or the name cache answered it. */
struct sim_name_step {
    uint32_t code;   /* DFS_FILES_LOOKUP, READ_FOLDER, or a command that changes names */
    uint64_t parent; /* the entry of the directory */
    const char *name;
    uint64_t to_parent; /* RENAME, LINK */
    const char *to_name;
    enum dfs_status status; /* ABORTED if the host went down first */
    uint64_t entry;         /* what was found or made */
    enum dfs_kind kind;
    bool is_cached; /* the name cache answered it with a directory; a file's name must be current */
};

/* The progress of a call along one of its paths. */
struct sim_walk {
    const char *rest; /* behind `name` */
    char name[SIM_CALL_PATH_BYTES];
    uint64_t parent;
    uint64_t node; /* of `name`; 0: it is missing */
    bool is_looked_up;
};

/* A call of a program, which does one at a time. It stays where it is until `done`. Xattr calls use `bytes` and `count`
 * as READ and WRITE do. A seek replaces `offset` by its result, or by DFS_SIZE_UNKNOWN. */
struct sim_call {
    enum sim_call_kind kind;
    char path[SIM_CALL_PATH_BYTES];
    char to_path[SIM_CALL_PATH_BYTES]; /* RENAME, EXCHANGE, LINK. Or the name of an xattr */
    unsigned how;                      /* OPEN, RENAME */
    struct sim_open file;              /* the result of OPEN; STAT sets its node and entry */
    uint64_t offset;                   /* READ, WRITE. TRUNCATE, STAT: the size. CHMOD: the new time, in microseconds */
    const uint8_t *bytes;              /* WRITE: to be written. READ: the result, valid during `done` */
    size_t count;                      /* READ: at most so many, then the result */
    dfs_duration_ns stall_ns;          /* WRITE: the program is preempted for this long between two requests */
    dfs_duration_ns pause_ns;          /* before the call begins; the kernel resets it */
    struct dfs_w_range range;          /* LOCK; each open file is its own lock owner */
    bool waits;
    int64_t modified_ns; /* UTIME */
    /* The machine's latest answer about the file at `path`. OPEN and xattr calls fail with BAD_REQUEST if it is a FIFO or socket. */
    struct dfs_files_attributes found;
    bool is_torn; /* after READ: the cached file changed during the call, so the bytes may be of two versions */
    struct dfs_files_caller caller; /* zeros: root, in a process that the machine cannot see */
    void (*done)(struct sim_call *call, enum dfs_status status);
    /* Both may be NULL. A READDIR has one step for each name that it lists. */
    void (*step_begins)(struct sim_call *call);
    void (*step_ends)(struct sim_call *call, const struct sim_name_step *step);
    void *arg;

    struct sim_call_state { /* the kernel's */
        struct dfs_list link;
        struct dfs_list of_blocked;
        struct dfs_list of_lockers;
        struct dfs_heap_item of_runnable;
        uint64_t serial;  /* orders calls by age */
        uint64_t command; /* to the machine, not answered yet */
        uint32_t code;
        bool is_retry;
        bool has_begun;
        bool has_missed_end; /* a concurrent write made the kernel ignore a short read */
        struct sim_walk walks[2];
        struct sim_walk *walk; /* that of the running LOOKUP */
        uint64_t locked[2];    /* nodes whose inode locks it holds */
        uint64_t clock;        /* the kernel's, when the request was sent */
        uint64_t began_clock;
        uint64_t position; /* in the file, or the cookie of a directory */
        size_t moved;      /* bytes read or written */
        size_t page;       /* it has locked `pages` pages from here */
        size_t pages;
        uint8_t *content;
        struct dfs_buf *buf;
    } state;
};

static inline bool sim_call_found_special(const struct sim_call *call)
{
    return call->found.kind == DFS_KIND_FIFO || call->found.kind == DFS_KIND_SOCKET;
}

struct sim_kernel;

struct sim_kernel *sim_kernel_new(struct sim_run *run, uint32_t client);
void sim_kernel_free(struct sim_kernel *kernel);

void sim_kernel_call(struct sim_kernel *kernel, struct sim_call *call);

/* The machine has answered a command, or asks for an invalidation. false: it was none of the kernel's. */
bool sim_kernel_answered(struct sim_kernel *kernel, uint64_t command, const struct dfs_files_result *result);

/* Offers the machine's answers to `take` first, which returns whether one was its own. NULL ends that. */
void sim_kernel_intercept(struct sim_kernel *kernel,
                          bool (*take)(void *arg, uint64_t command, const struct dfs_files_result *result), void *arg);

/* The same for a real kernel that takes this one's place. Changes that write-behind loses are still counted. */
void sim_kernel_replace(struct sim_kernel *kernel,
                        bool (*take)(void *arg, uint64_t command, const struct dfs_files_result *result), void *arg);

/* Whether such a process has ever asked for a lock. */
bool sim_kernel_has_hidden_lockers(const struct sim_kernel *kernel);

/* Makes sim_kernel_lost_since work. `kernels`: one for each mount, borrowed. */
void sim_kernels_watch(struct sim_run *run, struct sim_kernel **kernels);
/* The world's time from which write-behind may have lost changes of this mount; usually DFS_NEVER. */
dfs_time_ns sim_kernel_lost_since(const struct sim_kernel *kernel);

/* Forgets all names and unused inodes. Returns whether only the root is left, and nothing is in progress. */
bool sim_kernel_drop_caches(struct sim_kernel *kernel);

/* The host went down: nothing is kept, and no call is ever done. */
void sim_kernel_down(struct sim_kernel *kernel);

#endif
