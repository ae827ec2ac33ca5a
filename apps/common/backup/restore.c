#include "apps/common/backup/restore.h"

#include "apps/common/os/file.h"
#include "apps/common/backup/mirror_copy.h"
#include "apps/common/os/owner.h"
#include "core/base/mem.h"
#include "core/meta/journal/archive.h"
#include "core/meta/journal/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES 65536

struct restore {
    const char *from;
    const char *path; /* the directory that is filled */
    int directory;
    bool made; /* this restore made the directory */
    struct stat owner;
    struct dfs_restored done;
    bool has_checkpoint;
    bool has_journal;
    struct dfs_journal_check newest; /* of the newest whole checkpoint of a directory; number 0: there is none */
    uint64_t *mirror;                /* the numbers of its files of a shared journal */
    size_t mirror_count;
    const char *newer; /* see dfs_restore_mirror */
    const char *name;  /* of the archive's file that is being written */
    int file;          /* -1: none is */
    struct dfs_why *why;
};

/* The directory ---------------------------------------------------------------------------------------------------- */

static bool is_journal(const char *name)
{
    uint64_t number;

    return meta_segment_name_parse(name, &number);
}

static bool is_checkpoint(const char *name)
{
    uint64_t number;

    return meta_checkpoint_name_parse(name, &number);
}

/* Calls `each` for every name but "." and "..", until it returns a failure. */
static enum dfs_status each_name(struct restore *restore, int directory, const char *path,
                                 enum dfs_status (*each)(struct restore *restore, int directory, const char *name))
{
    const int own = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *names = own < 0 ? NULL : fdopendir(own);
    enum dfs_status status = DFS_OK;
    const struct dirent *entry;

    if (names == NULL) {
        status = dfs_file_failed(path, errno, restore->why);
        if (own >= 0)
            (void)close(own);
        return status;
    }
    while (status == DFS_OK && (entry = readdir(names)) != NULL)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            status = each(restore, directory, entry->d_name);
    (void)closedir(names);
    return status;
}

static enum dfs_status refuse_name(struct restore *restore, int directory, const char *name)
{
    (void)directory;
    if (strcmp(name, "lost+found") == 0)
        return DFS_OK;
    dfs_why_set(restore->why,
                "%s: directory is not empty (contains \"%s\"); specify an empty directory, or move its files "
                "elsewhere first",
                restore->path, dfs_quote_text(name).text);
    return DFS_BAD_USAGE;
}

static enum dfs_status remove_name(struct restore *restore, int directory, const char *name)
{
    (void)restore;
    if (is_journal(name) || is_checkpoint(name) || strcmp(name, META_RESTORED_NAME) == 0)
        (void)unlinkat(directory, name, 0);
    return DFS_OK;
}

/* Removes the files of an unfinished restore; the file that marks it as unfinished goes last. */
static void remove_leftovers(struct restore *restore)
{
    (void)each_name(restore, restore->directory, restore->path, remove_name);
    (void)fsync(restore->directory);
    (void)unlinkat(restore->directory, META_RESTORING_NAME, 0);
}

static enum dfs_status lock(struct restore *restore, int directory, const char *path, int how)
{
    if (flock(directory, how | LOCK_NB) == 0)
        return DFS_OK;
    if (errno != EWOULDBLOCK)
        return dfs_file_failed(path, errno, restore->why);
    dfs_why_set(restore->why, "%s: in use by another process; stop dfs-meta first", path);
    return DFS_BAD_USAGE;
}

static enum dfs_status open_directory(struct restore *restore)
{
    enum dfs_status status;

    restore->made = mkdir(restore->path, 0700) == 0;
    if (restore->made)
        dfs_give_to_owner(restore->path);
    restore->directory = open(restore->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (restore->directory < 0 || fstat(restore->directory, &restore->owner) != 0)
        return dfs_file_failed(restore->path, errno, restore->why);
    status = lock(restore, restore->directory, restore->path, LOCK_EX);
    if (status != DFS_OK)
        return status;
    if (faccessat(restore->directory, META_RESTORING_NAME, F_OK, 0) == 0)
        remove_leftovers(restore);
    return each_name(restore, restore->directory, restore->path, refuse_name);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status failed_in(const struct restore *restore, const char *name)
{
    const int error = errno;
    char *path = dfs_path_join(restore->path, name);
    const enum dfs_status status = dfs_file_failed(path, error, restore->why);

    dfs_free(path);
    return status;
}

/* Makes a file that belongs to the directory's owner, so that dfs-meta can read it after a restore by root. */
static enum dfs_status file_create(const struct restore *restore, const char *name, int *ret_fd)
{
    *ret_fd = openat(restore->directory, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (*ret_fd < 0)
        return failed_in(restore, name);
    if (geteuid() == 0 && fchown(*ret_fd, restore->owner.st_uid, restore->owner.st_gid) != 0)
        return failed_in(restore, name);
    return DFS_OK;
}

static enum dfs_status file_finish(const struct restore *restore, const char *name, int fd, enum dfs_status status)
{
    if (fd < 0)
        return status;
    if (status == DFS_OK && fsync(fd) != 0)
        status = failed_in(restore, name);
    if (close(fd) != 0 && status == DFS_OK)
        status = failed_in(restore, name);
    return status;
}

/* Reads up to `count` bytes of the source. false: it cannot be read. */
static bool read_some(int fd, uint8_t *bytes, size_t count, size_t *ret_count)
{
    *ret_count = 0;
    while (*ret_count < count) {
        const ssize_t got = read(fd, bytes + *ret_count, count - *ret_count);

        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return got == 0;
        *ret_count += (size_t)got;
    }
    return true;
}

static enum dfs_status not_whole(const struct restore *restore, const char *what)
{
    dfs_why_set(restore->why, "%s: %s; nothing was restored; use another backup", restore->from, what);
    return DFS_BAD_CONFIG;
}

static enum dfs_status file_write(struct restore *restore, const char *name, int fd, const uint8_t *bytes, size_t count)
{
    restore->done.bytes += count;
    return dfs_file_write_all(fd, bytes, count) == 0 ? DFS_OK : failed_in(restore, name);
}

/* Copies the source into a new file. `check` gets the bytes too, unless it is NULL. */
static enum dfs_status file_copy(struct restore *restore, int from, const char *name, struct dfs_journal_check *check)
{
    uint8_t *piece = dfs_alloc(PIECE_BYTES);
    size_t count = 1;
    int fd;
    enum dfs_status status = file_create(restore, name, &fd);

    while (status == DFS_OK && count > 0) {
        status = read_some(from, piece, PIECE_BYTES, &count) ? file_write(restore, name, fd, piece, count)
                                                             : dfs_file_failed(restore->from, errno, restore->why);
        if (check != NULL)
            dfs_journal_check_take(check, piece, count);
    }
    dfs_free(piece);
    restore->done.files++;
    restore->has_checkpoint = restore->has_checkpoint || is_checkpoint(name);
    restore->has_journal = restore->has_journal || is_journal(name);
    return file_finish(restore, name, fd, status);
}

/* From a tar ------------------------------------------------------------------------------------------------------- */

static enum dfs_status entry_begin(void *ctx, const struct dfs_tar_entry *entry)
{
    struct restore *restore = ctx;

    restore->name = entry->name;
    restore->done.files++;
    return file_create(restore, entry->name, &restore->file);
}

static enum dfs_status entry_write(void *ctx, const uint8_t *bytes, size_t count)
{
    struct restore *restore = ctx;

    return file_write(restore, restore->name, restore->file, bytes, count);
}

static enum dfs_status entry_end(void *ctx)
{
    struct restore *restore = ctx;
    const int fd = restore->file;

    restore->file = -1;
    return file_finish(restore, restore->name, fd, DFS_OK);
}

static enum dfs_status from_tar(struct restore *restore, int from)
{
    static const struct meta_archive_ops ops = {.begin_file = entry_begin, .write = entry_write, .end_file = entry_end};
    uint8_t *piece = dfs_alloc(PIECE_BYTES);
    struct meta_archive archive;
    enum dfs_status status = DFS_OK;

    meta_archive_begin(&archive, &ops, restore);
    for (size_t count = 1; status == DFS_OK && count > 0 && !archive.is_complete;)
        status = read_some(from, piece, PIECE_BYTES, &count) ? meta_archive_take(&archive, piece, count)
                                                             : dfs_file_failed(restore->from, errno, restore->why);
    const bool has_failed_locally = status != DFS_OK && archive.fault == NULL;

    if (meta_archive_end(&archive) != DFS_OK && !has_failed_locally)
        status = not_whole(restore, archive.fault);
    if (restore->file >= 0)
        (void)close(restore->file);
    restore->done.as_of_s = archive.entry.modified_s;
    dfs_free(piece);
    return status;
}

/* From a directory ------------------------------------------------------------------------------------------------- */

static enum dfs_status take_file(struct restore *restore, int from, const char *name)
{
    struct dfs_journal_check check;
    uint64_t number;

    if (meta_mirror_name_parse(name, &number)) {
        restore->mirror = dfs_realloc_array(restore->mirror, restore->mirror_count + 1, sizeof number);
        restore->mirror[restore->mirror_count++] = number;
        return DFS_OK;
    }
    if (!is_checkpoint(name) || !dfs_journal_check_begin(&check, name))
        return file_copy(restore, from, name, NULL);
    const enum dfs_status status = file_copy(restore, from, name, &check);

    if (dfs_journal_check_end(&check) && check.number > restore->newest.number)
        restore->newest = check;
    return status;
}

static enum dfs_status take_name(struct restore *restore, int directory, const char *name)
{
    uint64_t number;
    enum dfs_status status;
    struct stat stat = {.st_mode = 0};
    int from;

    if (strcmp(name, META_RESTORING_NAME) == 0)
        return not_whole(restore, "the directory contains an incomplete restore");
    if (!is_journal(name) && !is_checkpoint(name) && !meta_mirror_name_parse(name, &number))
        return DFS_OK;
    from = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (from < 0 || fstat(from, &stat) != 0) {
        status = dfs_file_failed(restore->from, errno, restore->why);
    } else {
        if ((uint64_t)stat.st_mtime > restore->done.as_of_s)
            restore->done.as_of_s = (uint64_t)stat.st_mtime;
        status = take_file(restore, from, name);
    }
    if (from >= 0)
        (void)close(from);
    return status;
}

static int compare_numbers(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* The directory of a server with a shared journal: the batches after its newest checkpoint become a segment. */
static enum dfs_status take_mirror(struct restore *restore, int from)
{
    struct dfs_mirror_copy copy = {.directory = from,
                                   .files = restore->mirror,
                                   .files_count = restore->mirror_count,
                                   .newer = restore->newer,
                                   .to = -1,
                                   .next = restore->newest.number == 0 ? 1 : restore->newest.first};
    char name[DFS_FILE_NAME_BYTES_MAX];
    enum dfs_status status = DFS_OK;

    if (restore->mirror_count > 0)
        qsort(restore->mirror, restore->mirror_count, sizeof *restore->mirror, compare_numbers);
    if (restore->mirror_count > 0 || restore->newer != NULL) {
        meta_segment_name(0, name);
        status = file_create(restore, name, &copy.to);
        if (status == DFS_OK && (errno = dfs_mirror_copy(&copy)) != 0)
            status = failed_in(restore, name);
        status = file_finish(restore, name, copy.to, status);
        restore->has_journal = copy.next > 2;
        restore->done.files++;
        restore->done.bytes += copy.bytes;
    }
    restore->done.is_inconsistent = restore->newest.needed >= copy.next;
    restore->done.has_gap = copy.newest >= copy.next;
    return status;
}

/* A crash may leave a file with an incomplete end. It is copied as it is: metadata checks it at its start. */
static enum dfs_status from_directory(struct restore *restore, int from)
{
    enum dfs_status status = lock(restore, from, restore->from, LOCK_SH);

    if (status == DFS_OK)
        status = each_name(restore, from, restore->from, take_name);
    if (status == DFS_OK && !restore->has_journal && (restore->newest.number == 0 || restore->newest.first != 0))
        status = take_mirror(restore, from);
    if (status == DFS_OK && !restore->has_journal && !restore->has_checkpoint)
        status = not_whole(restore, "the directory contains no metadata journal or checkpoint");
    return status;
}

/* All together ----------------------------------------------------------------------------------------------------- */

static enum dfs_status fill(struct restore *restore, int from)
{
    struct stat stat = {.st_mode = 0};
    int fd;
    enum dfs_status status = file_create(restore, META_RESTORING_NAME, &fd);

    status = file_finish(restore, META_RESTORING_NAME, fd, status);
    if (status == DFS_OK && (fsync(restore->directory) != 0 || fstat(from, &stat) != 0))
        status = dfs_file_failed(restore->path, errno, restore->why);
    if (status == DFS_OK)
        status = S_ISDIR(stat.st_mode) ? from_directory(restore, from) : from_tar(restore, from);
    if (status == DFS_OK &&
        (fsync(restore->directory) != 0 ||
         renameat(restore->directory, META_RESTORING_NAME, restore->directory, META_RESTORED_NAME) != 0 ||
         fsync(restore->directory) != 0))
        status = dfs_file_failed(restore->path, errno, restore->why);
    return status;
}

static enum dfs_status restore_from(int source, const char *from, const char *newer, const char *directory,
                                    struct dfs_restored *ret_restored, struct dfs_why *ret_why)
{
    struct restore restore = {
        .from = from, .newer = newer, .path = directory, .directory = -1, .file = -1, .why = ret_why};
    enum dfs_status status = open_directory(&restore);

    if (status == DFS_OK) {
        status = fill(&restore, source);
        if (status != DFS_OK)
            remove_leftovers(&restore);
    }
    if (status != DFS_OK && restore.made)
        (void)rmdir(directory);
    if (restore.directory >= 0)
        (void)close(restore.directory);
    dfs_free(restore.mirror);
    *ret_restored = restore.done;
    return status;
}

enum dfs_status dfs_restore_stream(int source, const char *from, const char *directory,
                                   struct dfs_restored *ret_restored, struct dfs_why *ret_why)
{
    return restore_from(source, from, NULL, directory, ret_restored, ret_why);
}

enum dfs_status dfs_restore_mirror(const char *from, const char *newer, const char *directory,
                                   struct dfs_restored *ret_restored, struct dfs_why *ret_why)
{
    const int source = strcmp(from, "-") == 0 ? dup(STDIN_FILENO) : open(from, O_RDONLY | O_CLOEXEC);

    if (source < 0)
        return dfs_file_failed(from, errno, ret_why);
    const enum dfs_status status = restore_from(source, from, newer, directory, ret_restored, ret_why);

    (void)close(source);
    return status;
}

enum dfs_status dfs_restore_backup(const char *from, const char *directory, struct dfs_restored *ret_restored,
                                   struct dfs_why *ret_why)
{
    return dfs_restore_mirror(from, NULL, directory, ret_restored, ret_why);
}

void dfs_restore_discard(const char *directory)
{
    struct restore restore = {.path = directory, .directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};

    if (restore.directory < 0)
        return;
    remove_leftovers(&restore);
    (void)close(restore.directory);
    (void)rmdir(directory);
}
