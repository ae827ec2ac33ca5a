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
#include "apps/mount/connect.h"
#include "apps/mount/host.h"
#include "apps/mount/handlers/invalidation.h"
#include "apps/mount/invalidator.h"
#include "apps/mount/login.h"
#include "apps/mount/options.h"
#include "apps/mount/system/predecessor.h"
#include "apps/mount/replace/replace.h"
#include "apps/mount/spin.h"
#include "apps/mount/system/stage.h"
#include "core/base/map.h"
#include "core/files/files.h"

#define FUSE_USE_VERSION 310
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

/* The size of a FUSE_SETLKW request, and the most of a FUSE_INIT that is kept. */
#define MOUNT_LOCK_REQUEST_BYTES 88
#define MOUNT_INIT_REQUEST_BYTES 512

struct mount;

/* In this order. A mount that never connects goes straight to the last. */
enum mount_phase {
    MOUNT_CONNECTING, /* the cluster's mode is unknown, so no call is served */
    MOUNT_SERVING,
    MOUNT_DRAINING, /* the kernel is asked for its modified pages */
    MOUNT_DRAINED,  /* it has queued them, and their WRITEs are arriving */
    MOUNT_STORING,  /* the machine stores what is left */
    MOUNT_OVER
};

/* The kernel's first request and its outcome, which are fixed until the file system is unmounted. */
struct mount_init {
    uint8_t request[MOUNT_INIT_REQUEST_BYTES];
    size_t bytes; /* 0: it has not arrived */
    unsigned capabilities;
};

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
    struct dfs_real_watch *watch; /* while the loop reads; NULL: the thread does, or nobody */
    bool is_waiting;              /* nobody reads: there is no free slot, or `is_paused` is set */
    atomic_bool is_paused;
    struct dfs_buf_pool pool; /* of the loop */
    struct dfs_buf_waiter waiter;
};

struct mount {
    const struct mount_options *options;
    const char *place;
    enum mount_phase phase;
    struct mount_stage stage;
    struct mount_predecessor predecessor;
    struct dfs_real *real;
    struct dfs_files *files;
    struct fuse_session *session;
    struct mount_init init;
    struct mount_connect connect;
    struct mount_replace replace;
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
    struct dfs_list empty_reads;       /* calls beyond the end of a file, which wait for the reads before them */
    struct mount_processes *processes; /* processes.h; NULL: none has been examined */
    uint32_t caller_pid;
    uint32_t caller;                       /* the user whom the machine was last told of */
    struct dfs_list invalidated;           /* jobs of the invalidator that wait for the kernel's queued WRITEs */
    struct dfs_buf *received;              /* of the request that is being handled */
    const struct fuse_buf *request;        /* that request */
    const struct mount_lock_wait *resumed; /* if the machine already has its command */

    bool is_posix;                    /* from the options or the cluster, as last logged */
    bool has_acls;                    /* the kernel enforces them; assumed until its first request */
    bool shows_entries;               /* as the inode numbers of directories too, because a mount of 0.6 has begun so */
    struct dfs_files_attributes root; /* as last seen */
    uint64_t cluster_hash;            /* of its CA certificate; tells its inode numbers from another cluster's */

    bool is_flagged;  /* see behind_flag.h */
    char device[24];  /* of the file system, as mount_entry has it; "": nothing is mounted */
    char covered[24]; /* the same for a dead mount beneath it */
    pthread_t detacher;
    bool has_detacher;
    bool has_virtual_time; /* so the kernel, which counts real time, must not cache names or attributes */
    bool has_seen_direct;  /* some program has used O_DIRECT */
    bool ignores_hangup;   /* nohup(1) has started it */
    bool is_signalled;
    bool keeps_place; /* the dead mount stays after the exit, so that programs cannot reach the local directory */
    bool is_lost;     /* some writes could not be stored at the shutdown */
    dfs_time_ns complained;
    enum dfs_status complaint;
    uint64_t complaints; /* that were not logged since then */
};

/* Requests (requests.c, calls.c) ------------------------------------------------------------------------------------- */

/* What libfuse calls for a request, on the loop. The context is the mount. */
struct fuse_lowlevel_ops mount_requests(void);

/* Handles the request at `offset`. The machine may keep a reference to the buffer. */
void mount_request_handle(struct mount *mount, struct dfs_buf *buf, size_t offset, size_t count);

/* The same for a saved request without file data, before the machine holds any buffer. */
void mount_request_replay(struct mount *mount, const void *request, size_t count);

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
    uint8_t lock_request[MOUNT_LOCK_REQUEST_BYTES];
    bool is_lock_wait; /* any signal ends it */

    char xattr[DFS_XATTR_NAME_BYTES_MAX + 1]; /* GET_XATTRS: the wanted name */
};

/* Initializes the lists and the map `calls`. */
void mount_calls_init(struct mount *mount);

/* Makes a call, and gives it to the machine. `reply` is called during this or a later step; then the call is freed. */
struct mount_call *mount_call_new(struct mount *mount, fuse_req_t request,
                                  void (*reply)(struct mount_call *call, const struct dfs_files_result *result));
void mount_call_start(struct mount_call *take_call, enum dfs_files_command code, const void *argument);

/* Only waits for the answer to a command that the machine already has. */
void mount_call_enlist(struct mount_call *take_call, enum dfs_files_command code);

/* mount_call_start during a step, for which the argument is copied. */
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

/* A waiting lock call in a saved state. Other releases read this layout. */
struct mount_lock_wait {
    uint64_t command;
    uint64_t is_ofd;
    uint8_t request[MOUNT_LOCK_REQUEST_BYTES];
};

/* Recreates the call, whose command is part of the machine's restored state. */
void mount_lock_resume(struct mount *mount, const struct mount_lock_wait *wait);

void mount_on_getlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock);
void mount_on_setlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock, int waits);
void mount_on_flock(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, int operation);

/* Signals to programs (interrupts.c) --------------------------------------------------------------------------------- */

/* For fuse_req_interrupt_func; `ctx` is the call. */
void mount_on_interrupt(fuse_req_t request, void *ctx);

/* Whether the signal that a waiting thread received at that time will terminate it. */
bool mount_is_being_killed(const struct mount *mount, pid_t thread, dfs_time_ns signalled_at);

/* Interrupts the calls that must end. Returns the milliseconds after which to call it again, or -1. */
int mount_interrupts_tend(struct mount *mount);

/* The receiver (receiver.c) ------------------------------------------------------------------------------------------ */

/* `memory_bytes`: of buffers that the machine may keep. */
void mount_receiver_init(struct mount *mount, size_t memory_bytes);
void mount_receiver_close(struct mount *mount); /* after the machine has gone, which had buffers */

/* Starts the thread. Returns 0, or the error number of pthread_create. */
int mount_receiver_start(struct mount *mount);
void mount_receiver_stop(struct mount *mount); /* harmless if it does not run */

/* Leaves new requests in the kernel, or reads them again. A pause has taken effect once `is_waiting` is set. */
void mount_receiver_pause(struct mount *mount, bool is_paused);

/* Whether every request that the kernel has released so far has been handled. */
bool mount_receiver_is_idle(struct mount *mount);

/* st_ino. */
uint64_t mount_inode_number(const struct mount *mount, uint64_t entry);

#endif
