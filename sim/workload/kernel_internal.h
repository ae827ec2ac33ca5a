/* kernel_internal.h - shared by the files of the simulated kernel only. */
#ifndef DFS_SIM_WORKLOAD_KERNEL_INTERNAL_H
#define DFS_SIM_WORKLOAD_KERNEL_INTERNAL_H

#include "core/base/map.h"
#include "sim/workload/kernel.h"

#define PAGE_BYTES ((size_t)4096)

struct page {
    bool is_valid;
    bool is_locked; /* by a READ or WRITE that the machine has not answered */
    bool is_doomed; /* it is dropped as soon as it is unlocked */
};

struct inode {
    struct dfs_list link; /* in `unnamed` */
    struct dfs_list names;
    struct dfs_list children;
    uint64_t serial; /* orders inodes by age */
    uint64_t node;
    uint64_t entry;
    uint64_t lookups; /* for FORGET */
    uint32_t opens;   /* until RELEASE */
    uint64_t size_bytes;
    struct dfs_files_attributes attributes; /* of the last answer that was not outdated */
    dfs_time_ns valid_until;                /* of the attributes */
    uint64_t attributes_clock;      /* answers to requests from before this are outdated; attr_version in Linux */
    uint64_t changed_clock;         /* the last change of cached data or size, or of a name in this directory */
    bool is_resizing;               /* by a running write or truncation; FUSE_I_SIZE_UNSTABLE in Linux */
    uint32_t invalidations_due;     /* requested by the machine, and not begun */
    uint32_t invalidations_waiting; /* for locked pages */
    uint8_t *bytes;
    struct page *pages;
    size_t pages_count;
};

struct dentry_key {
    uint64_t parent;
    uint64_t name_hash;
};

struct dentry {
    struct dfs_list link;
    struct dfs_list of_node;   /* in its `names` */
    struct dfs_list of_parent; /* in its `children` */
    struct dentry_key key;
    uint64_t node;
    dfs_time_ns valid_until;
    char name[];
};

struct sim_kernel {
    bool has_hidden_lockers;
    struct sim_run *run;
    uint32_t client;
    struct dfs_list dentries;
    struct dfs_map dentries_by_key;
    struct dfs_map inodes;
    struct dfs_list unnamed; /* inodes without a dentry, oldest first; only these can be forgotten */
    uint64_t inodes_added;
    /* An audit reads all files at once, so no step may walk all calls. */
    struct dfs_list calls;
    struct dfs_list blocked;   /* calls that wait for the lock of an inode or page */
    struct dfs_list lockers;   /* calls that hold inode locks */
    struct dfs_heap runnable;  /* calls by serial */
    struct dfs_map by_command; /* calls that wait for the machine */
    uint64_t calls_added;
    struct dfs_list timers;
    struct dfs_buf_pool pool;
    bool (*take)(void *arg, uint64_t command, const struct dfs_files_result *result);
    void *take_arg;
    bool is_exercised;
    dfs_time_ns queued_since; /* DFS_NEVER: the write-behind queue is empty */
    dfs_time_ns lost_since;
    uint64_t queue_errors;
    uint64_t queued;  /* changes in the write-behind queue */
    uint64_t dropped; /* those that have failed, or were queued when the mount went down */
    uint64_t clock;   /* orders requests and changes of the caches */
    bool is_running;  /* calls are being advanced further up the stack */
    bool has_garbage; /* an inode may have lost its last user */
};

/* What the mount has asked for with DFS_FILES_INVALIDATE. */
struct sim_invalidation {
    uint64_t grown_to;
    struct dfs_w_span *stale;
    size_t stale_count;
};

static inline dfs_time_ns now_of(const struct sim_kernel *kernel)
{
    return sim_world_now(kernel->run->world);
}

/* kernel.c */
void sim_kernel_send(struct sim_kernel *kernel, struct sim_call *call, uint32_t code, const void *argument,
                     size_t bytes);
void sim_kernel_notify(struct sim_kernel *kernel, uint32_t code, const void *argument, size_t bytes); /* no answer */
void sim_kernel_finish(struct sim_kernel *kernel, struct sim_call *call, enum dfs_status status);
/* Takes the inode locks of both nodes (`other` may be 0) until the call ends. false: it is blocked, and runs again
 * later. */
bool sim_kernel_lock(struct sim_kernel *kernel, struct sim_call *call, uint64_t node, uint64_t other);
void sim_kernel_unlock(struct sim_kernel *kernel, struct sim_call *call);
void sim_kernel_block(struct sim_kernel *kernel, struct sim_call *call);  /* until the next sim_kernel_wake */
void sim_kernel_wake(struct sim_kernel *kernel);                          /* all blocked calls try again */
void sim_kernel_resume(struct sim_kernel *kernel, struct sim_call *call); /* runs it after older runnable calls */
void sim_kernel_sleep(struct sim_kernel *kernel, struct sim_call *call, dfs_duration_ns duration);
void sim_kernel_release_later(struct sim_kernel *kernel, const struct sim_open *file);

/* kernel_cache.c */
struct inode *sim_inode_find(const struct sim_kernel *kernel, uint64_t node);
struct inode *sim_inode_get(const struct sim_kernel *kernel, uint64_t node);
/* Counts a lookup, and caches the attributes. `clock`: when the request was sent. */
struct inode *sim_inode_found(struct sim_kernel *kernel, const struct dfs_files_attributes *attributes, uint64_t clock);
void sim_inode_refresh(struct sim_kernel *kernel, const struct dfs_files_attributes *attributes, uint64_t clock);
void sim_inode_outdate(struct sim_kernel *kernel, struct inode *inode); /* its attributes */
void sim_inodes_collect(struct sim_kernel *kernel);                     /* forgets those without a user */
void sim_pages_reserve(struct inode *inode, uint64_t bytes);
void sim_pages_drop(struct sim_kernel *kernel, struct inode *inode);
void sim_pages_zero(struct inode *inode, uint64_t from, uint64_t to);
void sim_pages_unlock(struct sim_kernel *kernel, struct inode *inode, struct sim_call *call);
void sim_inode_invalidate(struct sim_kernel *kernel, uint64_t node, const struct sim_invalidation *wanted);
struct dentry *sim_dentry_find(const struct sim_kernel *kernel, uint64_t parent, const char *name);
void sim_dentry_set(struct sim_kernel *kernel, uint64_t parent, const char *name, uint64_t node, dfs_time_ns until);
void sim_dentry_drop(struct sim_kernel *kernel, uint64_t parent, const char *name);
void sim_dentries_evict(struct sim_kernel *kernel, uint64_t node);
void sim_caches_clear(struct sim_kernel *kernel);

/* kernel_names.c: calls with a path. kernel_data.c: calls on an open file. */
void sim_names_begin(struct sim_call *call);
void sim_names_advance(struct sim_kernel *kernel, struct sim_call *call);
void sim_names_answered(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result);
void sim_names_report(const struct sim_kernel *kernel, struct sim_call *call, enum dfs_status status,
                      const struct dfs_files_attributes *found);
void sim_data_advance(struct sim_kernel *kernel, struct sim_call *call);
void sim_data_answered(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result);

#endif
