/*
 * mount.h - inside mount.dfs: one mount, and the threads around it.
 *
 *     kernel ──► receiver ──► loop: requests.c ──► core/files ──► loop: replies to the kernel
 *
 * The receiver reads requests from /dev/fuse into buffers that the machine can keep. While there is much data in them, a thread does that. The loop steps the machine, which answers each command
 * once, and replies. Nothing is decided here: what a request does is said in core/files/files.h.
 */
#ifndef DFS_APPS_MOUNT_MOUNT_H
#define DFS_APPS_MOUNT_MOUNT_H

#include "apps/lib/lib.h"
#include "apps/mount/host.h"
#include "apps/mount/invalidation.h"
#include "apps/mount/invalidator.h"
#include "apps/mount/login.h"
#include "apps/mount/options.h"
#include "apps/mount/spin.h"
#include "apps/mount/stage.h"
#include "core/base/map.h"
#include "core/files/files.h"

#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>
#include <semaphore.h>

/* The kernel's largest write and read. It fills the largest buffer. */
#define MOUNT_TRANSFER_BYTES DFS_FRAME_BULK_BYTES_MAX

/* A reply with more pieces is put together first: the kernel takes 1,024. */
#define MOUNT_PIECES_MAX 256

/* Requests for read-ahead and writeback that the kernel releases at a time. It queues the others. */
#define MOUNT_BACKGROUND 64

/* Requests that may wait between thread and loop. The rest waits in the kernel. */
#define MOUNT_SLOTS 8

struct mount;

/* One request from the kernel. */
struct mount_slot {
    struct mount *mount;
    struct dfs_buf *buf; /* NULL: there was no memory for one */
    size_t count;
};

struct mount_receiver {
    pthread_t thread;
    bool is_running;
    struct mount_slot slots[MOUNT_SLOTS];
    struct mount_slot *free[MOUNT_SLOTS]; /* a ring: the loop puts them in, the receiver takes them out */
    size_t put;                           /* of the loop */
    size_t taken;                         /* of whoever reads */
    sem_t free_count;
    atomic_uint unhandled;        /* requests that the thread is reading, or has passed to the loop */
    sem_t turn;                   /* tells the thread to read */
    struct dfs_real_watch *watch; /* while the loop reads; NULL: the thread does, or the loop waits for a free slot */
    bool is_waiting;              /* the second of these */
    struct dfs_buf_pool pool;     /* of the loop */
    struct dfs_buf_waiter waiter;
};

struct mount {
    const struct mount_options *options;
    const char *place;
    struct mount_stage stage;
    struct dfs_real *real;
    struct dfs_files *files;
    struct fuse_session *session;
    struct mount_receiver receiver;
    struct mount_spin spin;
    struct mount_invalidator invalidator;
    struct mount_invalidator evictor; /* apart, because it waits for directory locks, and nothing may wait for it */

    struct mount_login login;
    atomic_uint_fast64_t numbers; /* of commands */
    struct dfs_map calls;         /* commands that the machine has not answered, by their numbers */
    struct dfs_list running;      /* the same ones */
    struct dfs_list interrupted;  /* those whose program has received a signal */
    dfs_time_ns interrupts_due;
    struct dfs_list empty_reads; /* calls beyond the end of a file, which wait for the reads before them */
    uint32_t caller;             /* the user whom the machine was last told of */
    struct dfs_list invalidated; /* jobs of the invalidator that wait for the kernel's queued WRITEs */
    struct dfs_buf *received;    /* of the request that is being handled */

    bool is_posix;                    /* from the options or the cluster; final before the kernel is attached */
    bool has_acls;                    /* the same */
    struct dfs_files_attributes root; /* as last seen */
    uint64_t cluster_hash;            /* of its CA certificate; tells its inode numbers from another cluster's */

    char device[24]; /* of the file system, as mount_entry has it; "": nothing is mounted */
    pthread_t detacher;
    bool has_detacher;
    bool has_virtual_time; /* so the kernel, which counts real time, must not cache names or attributes */
    bool has_seen_direct;  /* some program has used O_DIRECT */
    bool ignores_hangup;   /* nohup(1) has started it */
    bool is_signalled;
    bool is_answering; /* the kernel has said hello: programs get answers */
    bool is_ending;    /* the machine collects and stores what is left */
    bool is_drained;   /* the kernel has queued its modified pages; STOP follows their WRITEs */
    bool is_over;      /* it has */
    bool is_lost;      /* something of that could not be stored */
    dfs_time_ns complained;
    enum dfs_status complaint;
    uint64_t complaints; /* that were not logged since then */
};

/* Requests (requests.c, calls.c) ------------------------------------------------------------------------------------- */

/* What libfuse calls for a request, on the loop. The context is the mount. */
struct fuse_lowlevel_ops mount_requests(const struct mount *mount);

/* Handles the request at `offset`. The machine may keep a reference to the buffer. */
void mount_request_handle(struct mount *mount, struct dfs_buf *buf, size_t offset, size_t count);

/* A command on its way, and who waits for it. */
struct mount_call {
    struct dfs_list link;
    uint64_t id;
    enum dfs_files_command code;
    struct mount *mount;
    fuse_req_t request; /* NULL: mount.dfs itself has asked */
    void (*reply)(struct mount_call *call, const struct dfs_files_result *result);
    struct fuse_file_info file; /* OPEN, CREATE, OPEN_FOLDER, WRITE */
    size_t room;                /* READ, READ_FOLDER, GET_XATTRS: of the answer. WRITE: its bytes */
    uint64_t offset;            /* READ, READ_FOLDER */
    bool has_attributes;        /* READ_FOLDER: the kernel wants them */
    fuse_ino_t written_back;    /* WRITE: the node, if the kernel writes its pages back */
    void *ctx;                  /* for `reply` */
    fuse_ino_t node;            /* READ */
    struct dfs_list interrupted;
    pid_t thread; /* that has received a signal; 0: it is outside the mount's PID namespace */
    dfs_time_ns signalled_at;
    struct dfs_files_lock lock; /* LOCK */
    bool is_lock_wait;          /* any signal ends it */

    char xattr[DFS_XATTR_NAME_BYTES_MAX + 1]; /* GET_XATTRS: the wanted name */
};

/* Initializes the lists and the map `calls`. */
void mount_calls_init(struct mount *mount);

/* Makes a call, and gives it to the machine. `reply` is called during this or a later step; then the call is freed. */
struct mount_call *mount_call_new(struct mount *mount, fuse_req_t request,
                                  void (*reply)(struct mount_call *call, const struct dfs_files_result *result));
void mount_call_start(struct mount_call *take_call, enum dfs_files_command code, const void *argument);

/* The same during a step, for which the argument is copied. */
void mount_call_start_later(struct mount_call *take_call, enum dfs_files_command code, const void *argument,
                            size_t bytes);

/* Whether a WRITE has not been answered yet. */
bool mount_calls_are_writing(const struct mount *mount);

/* Whether the kernel may hold back a WRITE of this node's pages, or one has not been answered yet. */
bool mount_calls_delay_writeback(const struct mount *mount, uint64_t node);

/* Completes the call with this number, if there is one. */
void mount_on_answer(struct mount *mount, uint64_t id, const struct dfs_files_result *result);

/* Ends the calls that the machine will never answer. */
void mount_calls_abort(struct mount *mount);

/* Sends a command without an answer, after this step. The argument is copied. */
void mount_send_later(struct mount *mount, enum dfs_files_command code, const void *argument, size_t bytes);

/* The errno for a program. Logs the reason of an unusual failure. */
int mount_errno(struct mount *mount, const struct dfs_files_result *result);

/* Locks (locks.c) ---------------------------------------------------------------------------------------------------- */

void mount_on_getlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock);
void mount_on_setlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock, int waits);
void mount_on_flock(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, int operation);

/* Signals to programs (interrupts.c) --------------------------------------------------------------------------------- */

/* For fuse_req_interrupt_func; `ctx` is the call. */
void mount_on_interrupt(fuse_req_t request, void *ctx);

/* Interrupts the calls that must end. Returns the milliseconds after which to call it again, or -1. */
int mount_interrupts_tend(struct mount *mount);

/* The receiver (receiver.c) ------------------------------------------------------------------------------------------ */

/* `memory_bytes`: of buffers that the machine may keep. */
void mount_receiver_init(struct mount *mount, size_t memory_bytes);
void mount_receiver_close(struct mount *mount); /* after the machine has gone, which had buffers */

/* Starts the thread. Returns 0, or the error number of pthread_create. */
int mount_receiver_start(struct mount *mount);
void mount_receiver_stop(struct mount *mount); /* harmless if it does not run */

/* Whether every request that the kernel has released so far has been handled. */
bool mount_receiver_is_idle(struct mount *mount);

/* The loop (loop.c) -------------------------------------------------------------------------------------------------- */

struct mount_caller {
    bool (*is_wanted)(void); /* somebody still waits for the mount */
    void (*ready)(void);     /* programs get answers */
};

/* Mounts the cluster at `place`, and answers programs until somebody unmounts it or a signal comes. Returns the exit code, after a message on standard error if
 * something went wrong. */
int mount_run(const struct mount_options *options, const char *place, const struct mount_caller *caller);

/* Begins the shutdown, unless it has begun. The machine stores what is left, and then mount_run returns. */
void mount_end(struct mount *mount);

#endif
