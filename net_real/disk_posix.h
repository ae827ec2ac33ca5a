/*
 * disk_posix.h - the env's disk over one directory of a POSIX file system (Linux).
 *
 * CREATE    openat(O_CREAT | O_EXCL | O_NOFOLLOW), then fallocate(KEEP_SIZE). It reserves the room, but the size still
 *           tells how much was written. For a small file that costs more than it saves: its WRITE finds out whether there is
 *           room. If the directory itself was removed, it is made anew first. The flag `suspect` is the sticky bit, which
 *           has no other meaning on a regular file. With `reopens`: openat, fdatasync and POSIX_FADV_DONTNEED.
 * WRITE     pwrite. Every DFS_DISK_EARLY_BYTES, sync_file_range starts the write-back, so that the sync is short. Not for
 *           a file that will not be synced: its write-back would only slow down the writes that follow.
 * SYNC      fdatasync. It covers all that is needed to read the file back; only the times are left out. A failure is
 *           final: Linux marks the pages clean and forgets the error, so a second sync would report success (Rebello et
 *           al., "Can applications recover from fsync failures?", ATC 2020). Then statx checks that the name
 *           still belongs to this file.
 * PUBLISH   renameat2(RENAME_NOREPLACE), or link and unlink where the file system lacks it. Then close.
 * SYNC_DIR  fsync of the directory. Requests that arrive while one runs share the next one. With contents: syncfs, which
 *           reports failed write-backs since Linux 5.8.
 * READ      pread from a limited set of open files. A file that was removed or moved is not read through an old descriptor,
 *           unless it was created with `never_sync` and is still open.
 * REMOVE    unlinkat
 * LIST      readdir and fstatat
 * SPACE     statvfs
 * FORGET    close; fchmod for the flag
 *
 * All of these run in pool threads, except a READ that the kernel can serve from its caches, and a sync that the
 * previous operation has done in advance (`sync_follows`). Each saves two thread wakeups.
 * The directory is locked (flock), so that two daemons cannot share it by accident.
 */
#ifndef DFS_NET_REAL_DISK_POSIX_H
#define DFS_NET_REAL_DISK_POSIX_H

#include "core/base/map.h"
#include "core/env/env.h"
#include "net_real/pool.h"

struct dfs_disk_posix {
    struct dfs_pool *pool;
    int directory;          /* descriptor of the directory; -1: no disk */
    const char *path;       /* its name */
    struct dfs_map files;   /* files with an operation under way or an open descriptor */
    struct dfs_list active; /* files with an operation under way, and open temporary files */
    struct dfs_list idle;   /* files that are only open for reading, least recently read first */
    size_t idle_count;
    bool is_local;              /* on this file system, opening a cached name does not block */
    pthread_mutex_t mutex;      /* protects the members below, and the files' read descriptors */
    struct dfs_list syncs;      /* SYNC_DIRs that wait for an fsync */
    struct dfs_list syncs_done; /* SYNC_DIRs of the fsync under way */
    enum dfs_status syncs_status;
    int syncs_error;
    bool directory_lost; /* a sync of the directory has failed */
    struct dfs_pool_job sync_job;
    /* These belong to the loop's thread. */
    bool sync_submitted;   /* only one fsync runs at a time, because the kernel reports an error to only one */
    unsigned name_changes; /* CREATE, PUBLISH and REMOVE in progress */
    bool is_synced;        /* by the newest of them, once that has ended */

    /* Called on the loop's thread. */
    void (*answer)(void *ctx, const struct dfs_disk_done *done);
    void (*complain)(void *ctx, const char *text);
    void *ctx;
};

/* Sets up an entry without a disk, so that close does no harm. */
void dfs_disk_posix_init(struct dfs_disk_posix *disk, struct dfs_pool *pool);

/* Returns OK, or IO with the reason in ret_words. `directory` must live as long as the disk. */
enum dfs_status dfs_disk_posix_open(struct dfs_disk_posix *disk, const char *directory,
                                    char ret_words[DFS_WORDS_BYTES_MAX]);

/* Closes all files, but not the directory. The pool must have been drained. */
void dfs_disk_posix_forget(struct dfs_disk_posix *disk);

/* Closes everything. The pool must have been drained. */
void dfs_disk_posix_close(struct dfs_disk_posix *disk);

void dfs_disk_posix_submit(struct dfs_disk_posix *disk, const struct dfs_disk_op *what);

#endif
