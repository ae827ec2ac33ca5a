#include "net_real/disk_posix.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/limits.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

/* A file with an operation under way or an open descriptor. The loop's thread makes and frees it; the jobs of its
 * strand change its descriptors. */
struct file {
    char name[DFS_FILE_NAME_BYTES_MAX]; /* padded with zeros: the map's key */
    struct dfs_pool_strand strand;
    unsigned pending; /* belongs to the loop's thread */
    unsigned cached;  /* those of them that it has served itself */

    /* open between CREATE and PUBLISH, REMOVE or FORGET, otherwise -1; only exclusive jobs use it */
    int write_fd;
    bool lost;           /* a sync has failed: its contents cannot be trusted */
    bool never_sync;     /* no sync will wait for the write-back */
    bool is_synced;      /* by the last WRITE */
    uint64_t early_from; /* start of the written bytes for which write-back was not requested yet */
    uint64_t early_to;

    int read_fd;          /* protected by the disk's mutex, because reads run at the same time */
    bool stale;           /* read_fd may belong to a file that was removed */
    struct dfs_list link; /* belongs to the loop's thread */
    bool idle;            /* in the disk's list `idle`, otherwise in `active` */
};

struct operation {
    struct dfs_pool_job job;
    struct dfs_disk_posix *disk;
    struct file *file;
    struct file *file2;
    struct dfs_list link; /* SYNC_DIR */
    struct dfs_disk_done done;
    uint8_t *bytes;
    uint64_t offset;
    uint64_t length;
    bool again;
    bool never_sync;
    bool syncs_ahead;
    enum dfs_disk_flag suspect;
    int error; /* errno of a failure */
    struct dfs_disk_entry *entries;
    char *names;
};

/* Files ------------------------------------------------------------------------------------------------------------ */

static bool name_is_plain(const char *name)
{
    const size_t count = strlen(name);

    return count > 0 && count < DFS_FILE_NAME_BYTES_MAX && name[0] != '.' && strchr(name, '/') == NULL;
}

/* Finds or makes the entry for `name`, and counts one more pending operation. */
static struct file *file_take(struct dfs_disk_posix *disk, const char *name)
{
    char key[DFS_FILE_NAME_BYTES_MAX] = {0};
    struct file *file;

    DFS_ASSERT(name != NULL && name_is_plain(name));
    memcpy(key, name, strlen(name));
    file = dfs_map_find(&disk->files, key);
    if (file == NULL) {
        file = dfs_alloc_zero(sizeof *file);
        memcpy(file->name, key, sizeof key);
        dfs_pool_strand_init(&file->strand);
        dfs_list_push(&disk->active, &file->link);
        file->write_fd = -1;
        file->read_fd = -1;
        dfs_map_insert(&disk->files, file);
    }
    if (file->idle) {
        dfs_list_remove(&file->link);
        dfs_list_push(&disk->active, &file->link);
        disk->idle_count--;
        file->idle = false;
    }
    file->pending++;
    return file;
}

static void close_if_open(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

static void file_free(struct dfs_disk_posix *disk, struct file *file)
{
    (void)dfs_map_remove(&disk->files, file->name);
    dfs_list_remove(&file->link);
    close_if_open(&file->write_fd);
    close_if_open(&file->read_fd);
    dfs_free(file);
}

/* Closes idle files, the one least recently read first, until `most` are left. */
static void limit_idle(struct dfs_disk_posix *disk, size_t most)
{
    while (disk->idle_count > most) {
        disk->idle_count--;
        file_free(disk, dfs_container_of(dfs_list_first(&disk->idle), struct file, link));
    }
}

/* Counts one pending operation less. An idle file has no jobs, so the loop's thread may then touch its descriptors. */
static void file_release(struct dfs_disk_posix *disk, struct file *file)
{
    if (file == NULL || --file->pending > 0)
        return;
    if (file->stale)
        close_if_open(&file->read_fd);
    file->stale = false;
    if (file->write_fd >= 0)
        return; /* a temporary file stays open until PUBLISH, REMOVE or FORGET */
    if (file->read_fd < 0) {
        file_free(disk, file);
        return;
    }
    dfs_list_remove(&file->link);
    dfs_list_push(&disk->idle, &file->link);
    disk->idle_count++;
    file->idle = true;
    limit_idle(disk, DFS_DISK_READ_FILES_MAX);
}

/* Pool threads ----------------------------------------------------------------------------------------------------- */

static struct operation *operation_of(struct dfs_pool_job *job)
{
    return dfs_container_of(job, struct operation, job);
}

static enum dfs_status status_of_errno(int error)
{
    switch (error) {
    case ENOENT:
        return DFS_NOT_FOUND;
    case EEXIST:
        return DFS_EXISTS;
    case ENOSPC:
    case EDQUOT:
    case EFBIG: /* beyond "ulimit -f" */
        return DFS_NO_SPACE;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS:
    case EAGAIN:
        return DFS_UNAVAILABLE; /* the process or the machine lacks memory or descriptors; the disk is not at fault */
    default:
        return DFS_IO;
    }
}

static void set_failed(struct operation *op, int error)
{
    op->done.status = status_of_errno(error);
    op->error = error;
}

/* Compares the free room first, because fallocate fills the disk before it fails, and other programs would find it full
 * meanwhile. A file system that reports no size is tried. */
static bool has_room(int directory, uint64_t bytes)
{
    struct statvfs stat;

    return bytes == 0 || fstatvfs(directory, &stat) != 0 || stat.f_blocks == 0 ||
           bytes < (uint64_t)stat.f_bavail * stat.f_frsize;
}

/* Returns whether the name now leads to another file or to none. When that cannot be found out, it returns false. */
static bool is_displaced(int directory, const char *name, int fd)
{
    struct statx ours;
    struct statx named;

    /* Asking for the times would make the next write change them, and its sync write the inode too. */
    if (statx(fd, "", AT_EMPTY_PATH, STATX_INO, &ours) != 0)
        return false;
    if (statx(directory, name, AT_SYMLINK_NOFOLLOW, STATX_INO, &named) != 0)
        return errno == ENOENT;
    return ours.stx_ino != named.stx_ino || ours.stx_dev_major != named.stx_dev_major ||
           ours.stx_dev_minor != named.stx_dev_minor;
}

static bool is_removed(int fd)
{
    struct stat stat;

    return fstat(fd, &stat) == 0 && stat.st_nlink == 0;
}

/* Makes a directory under the old name, locked, and its name durable. Returns its descriptor, or -1. */
static int make_directory(const char *path)
{
    int fd = mkdir(path, 0700) == 0 ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    int parent = fd < 0 ? -1 : openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0 && (parent < 0 || fsync(parent) != 0 || flock(fd, LOCK_EX | LOCK_NB) != 0))
        close_if_open(&fd);
    close_if_open(&parent);
    return fd;
}

/* After somebody has removed the directory itself, no file can be made in it. Returns whether there is a new one. If another has the name by now, it belongs to
 * whoever made it. */
static bool renew_directory(struct dfs_disk_posix *disk)
{
    bool renewed = true;

    pthread_mutex_lock(&disk->mutex);
    if (is_removed(disk->directory)) { /* no other thread was faster */
        int fd = make_directory(disk->path);

        /* The number stays, so that all threads use the new one from now on. */
        renewed = fd >= 0 && dup3(fd, disk->directory, O_CLOEXEC) >= 0;
        close_if_open(&fd);
    }
    pthread_mutex_unlock(&disk->mutex);
    errno = ENOENT; /* as the caller has seen it */
    return renewed;
}

static int create_file(const struct operation *op)
{
    return openat(op->disk->directory, op->file->name, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
                  op->never_sync ? 0640 | S_ISVTX : 0640);
}

static void run_create(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    struct file *file = op->file;
    const int directory = op->disk->directory;
    const bool reserves = op->length >= DFS_DISK_RESERVE_BYTES;
    int fd;

    if (reserves && !has_room(directory, op->length)) {
        set_failed(op, ENOSPC);
        return;
    }
    fd = create_file(op);
    if (fd < 0 && errno == ENOENT && renew_directory(op->disk))
        fd = create_file(op);
    if (fd < 0) {
        set_failed(op, errno);
        return;
    }
    /* posix_fallocate would write zeros on a file system without fallocate. Such a file system answers EOPNOTSUPP, or ENOSYS. */
    if (reserves && fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)op->length) != 0 && errno != EOPNOTSUPP &&
        errno != ENOSYS) {
        set_failed(op, errno);
        (void)close(fd);
        (void)unlinkat(directory, file->name, 0);
        return;
    }
    file->write_fd = fd;
    file->lost = false;
    file->is_synced = false;
    file->never_sync = op->never_sync;
    file->early_from = 0;
    file->early_to = 0;
}

/* Pages that a failed sync has left in the cache are clean, so they are dropped too. */
static void run_reopen(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    struct file *file = op->file;

    if (file->write_fd < 0)
        file->write_fd = openat(op->disk->directory, file->name, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (file->write_fd < 0 || fdatasync(file->write_fd) != 0) {
        set_failed(op, errno);
        close_if_open(&file->write_fd);
        return;
    }
    (void)posix_fadvise(file->write_fd, 0, 0, POSIX_FADV_DONTNEED);
    file->lost = file->is_synced = file->never_sync = false;
    file->early_from = file->early_to = 0;
}

/* WRITE and SYNC need an open file. false: there is none, and the status is set. */
static bool needs_open(struct operation *op)
{
    if (op->file->write_fd < 0) {
        op->done.status = DFS_NOT_FOUND;
        op->error = EBADF;
    } else if (op->file->lost) {
        op->done.status = DFS_IO;
        op->error = EIO;
    }
    return op->done.status == DFS_OK;
}

static void write_back_early(struct file *file, uint64_t from, uint64_t to)
{
    if (file->early_from == file->early_to)
        file->early_from = from;
    file->early_from = from < file->early_from ? from : file->early_from;
    file->early_to = to > file->early_to ? to : file->early_to;
    if (file->early_to - file->early_from < DFS_DISK_EARLY_BYTES)
        return;
    /* This is only a hint, so errors are ignored: the sync reports them. */
    (void)sync_file_range(file->write_fd, (off_t)file->early_from, (off_t)(file->early_to - file->early_from),
                          SYNC_FILE_RANGE_WRITE);
    file->early_from = file->early_to;
}

/* The SYNC that follows reports a failure. */
static void sync_file_ahead(const struct operation *op)
{
    struct file *file = op->file;

    file->lost = fdatasync(file->write_fd) != 0;
    file->is_synced = !file->lost && !is_displaced(op->disk->directory, file->name, file->write_fd);
}

static void run_write(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    uint64_t at = 0;

    op->file->is_synced = false;
    if (!needs_open(op))
        return;
    while (at < op->length) {
        const ssize_t count =
            pwrite(op->file->write_fd, op->bytes + at, (size_t)(op->length - at), (off_t)(op->offset + at));

        if (count < 0 && errno == EINTR)
            continue;
        if (count <= 0) {
            set_failed(op, count < 0 ? errno : EIO);
            return;
        }
        at += (uint64_t)count;
    }
    if (op->syncs_ahead)
        sync_file_ahead(op);
    else if (!op->file->never_sync)
        write_back_early(op->file, op->offset, op->offset + op->length);
}

static void run_sync(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);

    if (!needs_open(op))
        return;
    if (fdatasync(op->file->write_fd) != 0) {
        op->done.status = DFS_IO; /* whatever the reason: it cannot be synced again */
        op->error = errno;
        op->file->lost = true;
    } else if (is_displaced(op->disk->directory, op->file->name, op->file->write_fd)) {
        set_failed(op, ENOENT);
    }
}

/* Renames without replacing, for file systems that know only link(). The file is published once the new name exists. If
 * the temporary name cannot be removed, the next start removes it. */
static int publish_by_link(int directory, const char *from, const char *to)
{
    if (linkat(directory, from, directory, to, 0) != 0)
        return -1;
    (void)unlinkat(directory, from, 0);
    return 0;
}

static void close_reading(struct dfs_disk_posix *disk, struct file *file)
{
    pthread_mutex_lock(&disk->mutex);
    close_if_open(&file->read_fd);
    pthread_mutex_unlock(&disk->mutex);
}

static void run_publish(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    const int directory = op->disk->directory;
    int rc;

    if (op->file->lost) {
        op->done.status = DFS_IO;
        op->error = EIO;
        return;
    }
    rc = renameat2(directory, op->file->name, directory, op->file2->name, RENAME_NOREPLACE);
    if (rc != 0 && (errno == EINVAL || errno == ENOSYS))
        rc = publish_by_link(directory, op->file->name, op->file2->name);
    if (rc != 0) {
        set_failed(op, errno);
        return;
    }
    close_if_open(&op->file->write_fd);
    close_reading(op->disk, op->file);
    close_reading(op->disk, op->file2);
    if (op->syncs_ahead && fsync(directory) != 0)
        op->disk->directory_lost = true; /* the SYNC_DIR that follows reports it */
}

static void run_remove(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);

    if (unlinkat(op->disk->directory, op->file->name, 0) != 0)
        set_failed(op, errno);
    if (op->done.status != DFS_OK && op->done.status != DFS_NOT_FOUND)
        return;
    /* Closing the last descriptor frees the file's blocks, which may take long. So a pool thread does it. */
    close_if_open(&op->file->write_fd);
    op->file->lost = false;
    close_reading(op->disk, op->file);
}

static int open_for_reading(struct operation *op)
{
    const int fd = openat(op->disk->directory, op->file->name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0) {
        set_failed(op, errno);
        return -1;
    }
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    (void)fcntl(fd, F_SETFL, O_NOATIME); /* in read_cached, an update could wait for the journal */
    return fd;
}

static void change_flag(struct operation *op)
{
    const mode_t flag = op->suspect == DFS_DISK_FLAG_SET ? S_ISVTX : 0;
    int fd = open_for_reading(op);
    struct stat stat;

    if (fd >= 0 && (fstat(fd, &stat) != 0 || fchmod(fd, (stat.st_mode & 0777) | flag) != 0))
        set_failed(op, errno);
    close_if_open(&fd);
}

static void run_forget(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);

    close_if_open(&op->file->write_fd);
    op->file->lost = false;
    if (op->suspect != DFS_DISK_FLAG_KEEP)
        change_flag(op);
}

/* Returns the shared descriptor, or opens a new one and shares it. *ret_own: only this operation uses it and must close
 * it. */
static int take_reading(struct operation *op, bool *ret_own)
{
    struct dfs_disk_posix *disk = op->disk;
    struct file *file = op->file;
    int kept;
    int fd;

    *ret_own = false;
    if (file->never_sync && file->write_fd >= 0) /* a cache file stays readable if a user clears the cache */
        return file->write_fd;
    pthread_mutex_lock(&disk->mutex);
    kept = file->read_fd;
    pthread_mutex_unlock(&disk->mutex);
    /* A verification opens the file anew, because its permissions may have changed. */
    if (kept >= 0 && !(op->again && op->offset == 0) && !is_displaced(disk->directory, file->name, kept))
        return kept;
    fd = open_for_reading(op);
    pthread_mutex_lock(&disk->mutex);
    if (kept >= 0)
        file->stale = true; /* another read may still use it, so it is closed when all have ended */
    if (fd >= 0 && file->read_fd < 0)
        file->read_fd = fd;
    else
        *ret_own = true;
    pthread_mutex_unlock(&disk->mutex);
    return fd;
}

/* Drops these bytes from the kernel's cache. It drops whole folios only, so the range grows to the largest ones.
 * From offset 0 it drops the whole file, so that a sequential reader need not drop what the kernel has read ahead. */
static void forget_cached(int fd, uint64_t offset, uint64_t length)
{
    const uint64_t page = UINT64_C(2) << 20;
    const uint64_t from = offset / page * page;
    const uint64_t bytes = offset == 0 ? 0 : (offset + length - from + page - 1) / page * page;

    (void)posix_fadvise(fd, (off_t)from, (off_t)bytes, POSIX_FADV_DONTNEED);
}

static void run_read(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    bool own;
    int fd = take_reading(op, &own);
    uint64_t at = 0;

    if (fd >= 0 && op->again)
        forget_cached(fd, op->offset, op->length);
    while (fd >= 0 && at < op->length) {
        const ssize_t count = pread(fd, op->bytes + at, (size_t)(op->length - at), (off_t)(op->offset + at));

        if (count < 0 && errno == EINTR)
            continue;
        if (count < 0)
            set_failed(op, errno);
        if (count <= 0)
            break;
        at += (uint64_t)count;
    }
    op->done.count = at;
    if (own)
        close_if_open(&fd);
}

struct listed_name {
    ino_t inode;
    size_t position; /* in `names`, which moves while it grows */
};

/* `names` holds all names one after the other, each with its NUL. */
struct listing {
    char *names;
    size_t names_count;
    size_t names_capacity;
    struct listed_name *found;
    size_t found_count;
    struct dfs_disk_entry *entries;
    size_t count;
};

static void listing_add(struct listing *list, const struct dirent *entry)
{
    const size_t length = strlen(entry->d_name) + 1;

    if (list->names_count + length > list->names_capacity) {
        list->names_capacity = 2 * list->names_capacity + 4096;
        list->names = dfs_realloc_array(list->names, list->names_capacity, 1);
    }
    memcpy(list->names + list->names_count, entry->d_name, length);
    list->found = dfs_grow_array(list->found, list->found_count, sizeof list->found[0]);
    list->found[list->found_count++] = (struct listed_name){.inode = entry->d_ino, .position = list->names_count};
    list->names_count += length;
}

static int compare_inodes(const void *a, const void *b)
{
    const ino_t left = ((const struct listed_name *)a)->inode;
    const ino_t right = ((const struct listed_name *)b)->inode;

    return (left > right) - (left < right);
}

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct dfs_disk_entry *)a)->name, ((const struct dfs_disk_entry *)b)->name);
}

static DIR *open_listing(int directory)
{
    const int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (dir == NULL && fd >= 0)
        (void)close(fd);
    return dir;
}

/* Returns 0 or errno. A file that was removed between readdir and fstatat is left out. */
static int stat_all(int directory, struct listing *list)
{
    if (list->found_count == 0)
        return 0;
    /* readdir returns names in hash order, which would read the inode tables at random. */
    qsort(list->found, list->found_count, sizeof list->found[0], compare_inodes);
    list->entries = dfs_alloc_zero_array(list->found_count, sizeof list->entries[0]);
    for (size_t i = 0; i < list->found_count; i++) {
        const char *name = list->names + list->found[i].position;
        struct stat stat;

        if (fstatat(directory, name, &stat, AT_SYMLINK_NOFOLLOW) == 0)
            list->entries[list->count++] = (struct dfs_disk_entry){
                .name = name, .bytes = (uint64_t)stat.st_size, .suspect = (stat.st_mode & S_ISVTX) != 0};
        else if (errno != ENOENT)
            return errno;
    }
    return 0;
}

/* Returns 0 or errno. */
static int list_all(DIR *dir, int directory, struct listing *list)
{
    for (;;) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(dir);
        if (entry == NULL)
            return errno != 0 ? errno : stat_all(directory, list);
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            listing_add(list, entry);
    }
}

static void run_list(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    struct listing list = {0};
    DIR *dir = open_listing(op->disk->directory);
    const int error = dir == NULL ? errno : list_all(dir, op->disk->directory, &list);

    if (dir != NULL)
        (void)closedir(dir);
    if (error != 0) {
        set_failed(op, error);
        if (op->done.status != DFS_UNAVAILABLE)
            op->done.status = DFS_IO; /* never NOT_FOUND: the caller would take a missing directory for an empty one */
        list.count = 0;
    }
    dfs_free(list.found);
    if (list.count > 0)
        qsort(list.entries, list.count, sizeof list.entries[0], compare_entries);
    op->names = list.names;
    op->entries = list.entries;
    op->done.entries = list.entries;
    op->done.count = list.count;
}

static void run_space(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    struct statvfs space;

    if (fstatvfs(op->disk->directory, &space) != 0) {
        set_failed(op, errno);
        return;
    }
    /* Without the blocks that are reserved for root: nobody else may ever use them. */
    op->done.capacity_bytes = (uint64_t)(space.f_blocks - space.f_bfree + space.f_bavail) * space.f_frsize;
    op->done.free_bytes = (uint64_t)space.f_bavail * space.f_frsize;
    op->done.inodes = space.f_files;
    op->done.free_inodes = space.f_favail;
}

/* It may take seconds, so it does not share the job of the other SYNC_DIRs, for which writers wait. */
static void run_sync_contents(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);

    if (syncfs(op->disk->directory) != 0) {
        op->done.status = DFS_IO;
        op->error = errno;
    }
}

/* Answers all SYNC_DIRs that wait now with one fsync. They were submitted before it, so it covers their changes. */
static void run_sync_dir(struct dfs_pool_job *job)
{
    struct dfs_disk_posix *disk = dfs_container_of(job, struct dfs_disk_posix, sync_job);
    struct dfs_list *link;

    pthread_mutex_lock(&disk->mutex);
    while ((link = dfs_list_pop(&disk->syncs)) != NULL)
        dfs_list_push(&disk->syncs_done, link);
    pthread_mutex_unlock(&disk->mutex);
    disk->syncs_status = DFS_OK;
    disk->syncs_error = 0;
    if (disk->directory_lost || fsync(disk->directory) != 0) {
        disk->syncs_error = disk->directory_lost ? EIO : errno;
        disk->syncs_status = DFS_IO;
        disk->directory_lost = true;
    }
}

/* Loop's thread ---------------------------------------------------------------------------------------------------- */

static void complain(const struct operation *op)
{
    char text[DFS_WORDS_BYTES_MAX];

    (void)snprintf(text, sizeof text, "disk: %s %s: %s", dfs_disk_verb_name(op->done.verb),
                   op->file != NULL ? op->file->name : "(directory)", strerror(op->error));
    op->disk->complain(op->disk->ctx, text);
}

/* The files are released before the answer, because the machine may submit new operations on them at once. */
static void operation_end(struct operation *op)
{
    struct dfs_disk_posix *disk = op->disk;

    if (op->done.status == DFS_IO || op->done.status == DFS_NO_SPACE || op->done.status == DFS_UNAVAILABLE)
        complain(op);
    file_release(disk, op->file);
    file_release(disk, op->file2);
    if (op->done.status == DFS_UNAVAILABLE)
        limit_idle(disk, 0); /* idle files may hold the descriptors that are missing; the next try can use them */
    disk->answer(disk->ctx, &op->done);
    dfs_free(op->entries);
    dfs_free(op->names);
    dfs_free(op);
}

static void submit_sync_dir(struct dfs_disk_posix *disk)
{
    disk->sync_submitted = true;
    dfs_pool_submit(disk->pool, &disk->sync_job, NULL, NULL);
}

static void sync_dir_ended(struct dfs_disk_posix *disk)
{
    pthread_mutex_lock(&disk->mutex);
    const bool more = !dfs_list_empty(&disk->syncs);

    pthread_mutex_unlock(&disk->mutex);
    disk->sync_submitted = false;
    if (more)
        submit_sync_dir(disk);
}

static bool changes_name(enum dfs_disk_verb verb)
{
    return verb == DFS_DISK_CREATE || verb == DFS_DISK_PUBLISH || verb == DFS_DISK_REMOVE;
}

static void on_done(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);
    struct dfs_disk_posix *disk = op->disk;

    disk->name_changes -= changes_name(op->done.verb);
    if (op->syncs_ahead && op->done.verb == DFS_DISK_PUBLISH) {
        disk->is_synced = disk->is_synced && op->done.status == DFS_OK && !disk->directory_lost;
        sync_dir_ended(disk);
    }
    operation_end(op);
}

static void on_sync_dir_done(struct dfs_pool_job *job)
{
    struct dfs_disk_posix *disk = dfs_container_of(job, struct dfs_disk_posix, sync_job);
    const enum dfs_status status = disk->syncs_status;
    const int error = disk->syncs_error;
    struct dfs_list batch;
    struct dfs_list *link;

    dfs_list_init(&batch);
    while ((link = dfs_list_pop(&disk->syncs_done)) != NULL)
        dfs_list_push(&batch, link);
    sync_dir_ended(disk);
    while ((link = dfs_list_pop(&batch)) != NULL) {
        struct operation *op = dfs_container_of(link, struct operation, link);

        op->done.status = status;
        op->error = error;
        operation_end(op);
    }
}

static void submit_to_directory(struct dfs_disk_posix *disk, struct operation *op)
{
    const bool is_done = disk->is_synced && !disk->sync_submitted;

    disk->is_synced = false;
    if (is_done) {
        dfs_pool_complete(disk->pool, &op->job);
        return;
    }
    pthread_mutex_lock(&disk->mutex);
    dfs_list_push(&disk->syncs, &op->link);
    pthread_mutex_unlock(&disk->mutex);
    if (!disk->sync_submitted)
        submit_sync_dir(disk);
}

static void (*const runs[DFS_DISK_VERB_COUNT])(struct dfs_pool_job *job) = {
    [DFS_DISK_CREATE] = run_create, [DFS_DISK_WRITE] = run_write,
    [DFS_DISK_SYNC] = run_sync,     [DFS_DISK_PUBLISH] = run_publish,
    [DFS_DISK_READ] = run_read,     [DFS_DISK_REMOVE] = run_remove,
    [DFS_DISK_LIST] = run_list,     [DFS_DISK_SPACE] = run_space,
    [DFS_DISK_FORGET] = run_forget, [DFS_DISK_SYNC_DIR] = run_sync_contents,
};

static bool is_brief(const struct dfs_disk_op *what)
{
    return (what->verb == DFS_DISK_CREATE && !what->reopens) || what->verb == DFS_DISK_PUBLISH ||
           (what->verb == DFS_DISK_WRITE && what->length < DFS_DISK_BRIEF_BYTES);
}

static bool has_name(enum dfs_disk_verb verb)
{
    return verb != DFS_DISK_SYNC_DIR && verb != DFS_DISK_LIST && verb != DFS_DISK_SPACE;
}

static bool is_local(int directory)
{
    struct statfs stat;

    if (fstatfs(directory, &stat) != 0)
        return false;
    const uint32_t type = (uint32_t)stat.f_type;

    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC;
}

/* Waking a thread, and being woken by it, costs more than copying from the page cache. Anything unusual is left to a
 * thread, and so is a file for which one has work. A thread also opens each file: the call that does so without
 * waiting, openat2, is not available under the RestrictSUIDSGID of the units. */
static bool read_cached(const struct operation *op)
{
    struct file *file = op->file;
    const struct iovec into = {.iov_base = op->bytes, .iov_len = (size_t)op->length};

    if (!op->disk->is_local || op->again || file->pending > file->cached + 1)
        return false;
    return file->read_fd >= 0 && !is_displaced(op->disk->directory, file->name, file->read_fd) &&
           preadv2(file->read_fd, &into, 1, (off_t)op->offset, RWF_NOWAIT) == (ssize_t)op->length;
}

static void on_read_cached(struct dfs_pool_job *job)
{
    struct operation *op = operation_of(job);

    op->file->cached--;
    op->done.count = op->length;
    operation_end(op);
}

/* Decides whether the operation also does the sync that follows it. */
static bool begin_sync_ahead(struct dfs_disk_posix *disk, const struct dfs_disk_op *what)
{
    if (!changes_name(what->verb))
        return what->sync_follows && is_brief(what);
    disk->is_synced =
        what->sync_follows && what->verb == DFS_DISK_PUBLISH && disk->name_changes == 0 && !disk->sync_submitted;
    disk->sync_submitted |= disk->is_synced;
    disk->name_changes++;
    return disk->is_synced;
}

/* Only while no other operation on the file is pending may the loop's thread look at it. */
static bool take_synced(struct file *file)
{
    if (file->pending > 1 || !file->is_synced || file->write_fd < 0 || file->lost)
        return false;
    file->is_synced = false;
    return true;
}

void dfs_disk_posix_submit(struct dfs_disk_posix *disk, const struct dfs_disk_op *what)
{
    struct operation *op = dfs_alloc_zero(sizeof *op);

    DFS_ASSERT(disk->directory >= 0 && what->verb < DFS_DISK_VERB_COUNT);
    op->disk = disk;
    op->done.verb = what->verb;
    op->done.token = what->token;
    op->offset = what->offset;
    op->length = what->length;
    op->again = what->again;
    op->never_sync = what->never_sync;
    op->suspect = what->suspect;
    op->syncs_ahead = begin_sync_ahead(disk, what);
    op->job.done = on_done;
    dfs_list_init(&op->link);
    if (what->verb == DFS_DISK_SYNC_DIR && !what->with_contents) {
        submit_to_directory(disk, op);
        return;
    }
    if (what->buf != NULL) {
        DFS_ASSERT(what->buf_offset + what->length <= what->buf->capacity);
        op->bytes = what->buf->bytes + what->buf_offset;
    }
    if (has_name(what->verb))
        op->file = file_take(disk, what->name);
    if (what->verb == DFS_DISK_PUBLISH)
        op->file2 = file_take(disk, what->name2);
    if (what->verb == DFS_DISK_READ && read_cached(op)) {
        op->file->cached++;
        op->job.done = on_read_cached;
        dfs_pool_complete(disk->pool, &op->job);
        return;
    }
    if (what->verb == DFS_DISK_SYNC && take_synced(op->file)) {
        dfs_pool_complete(disk->pool, &op->job);
        return;
    }
    op->job.shared = what->verb == DFS_DISK_READ;
    op->job.slow = op->syncs_ahead || what->reopens || what->verb == DFS_DISK_SYNC || what->verb == DFS_DISK_SYNC_DIR ||
                   what->verb == DFS_DISK_LIST;
    op->job.brief = is_brief(what);
    op->job.run = what->reopens ? run_reopen : runs[what->verb];
    dfs_pool_submit(disk->pool, &op->job, op->file == NULL ? NULL : &op->file->strand,
                    op->file2 == NULL ? NULL : &op->file2->strand);
}

/* Start and end ---------------------------------------------------------------------------------------------------- */

void dfs_disk_posix_init(struct dfs_disk_posix *disk, struct dfs_pool *pool)
{
    *disk = (struct dfs_disk_posix){.pool = pool, .directory = -1};
    disk->sync_job = (struct dfs_pool_job){.slow = true, .run = run_sync_dir, .done = on_sync_dir_done};
    dfs_map_init(&disk->files, offsetof(struct file, name), DFS_FILE_NAME_BYTES_MAX, 0);
    dfs_list_init(&disk->active);
    dfs_list_init(&disk->idle);
    dfs_list_init(&disk->syncs);
    dfs_list_init(&disk->syncs_done);
    pthread_mutex_init(&disk->mutex, NULL);
}

enum dfs_status dfs_disk_posix_open(struct dfs_disk_posix *disk, const char *directory,
                                    char ret_words[DFS_WORDS_BYTES_MAX])
{
    disk->directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (disk->directory < 0) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.150s: %s", directory, strerror(errno));
        return DFS_IO;
    }
    if (flock(disk->directory, LOCK_EX | LOCK_NB) == 0) {
        disk->path = directory;
        disk->is_local = is_local(disk->directory);
        return DFS_OK;
    }
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.150s: %s", directory,
                   errno == EWOULDBLOCK ? "in use by another process" : strerror(errno));
    close_if_open(&disk->directory);
    return DFS_IO;
}

static void free_all(struct dfs_disk_posix *disk, struct dfs_list *files)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(files)) != NULL)
        file_free(disk, dfs_container_of(link, struct file, link));
}

void dfs_disk_posix_forget(struct dfs_disk_posix *disk)
{
    free_all(disk, &disk->active);
    free_all(disk, &disk->idle);
    disk->idle_count = 0;
}

void dfs_disk_posix_close(struct dfs_disk_posix *disk)
{
    dfs_disk_posix_forget(disk);
    dfs_map_close(&disk->files);
    close_if_open(&disk->directory);
    pthread_mutex_destroy(&disk->mutex);
}
