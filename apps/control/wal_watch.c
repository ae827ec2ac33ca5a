#include "apps/control/wal_watch.h"

#include "apps/common/control/local.h"
#include "apps/common/os/file.h"
#include "apps/control/etcd_wal.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A piece holds any record: etcd limits a request to 1.5 MB. */
#define PIECE_BYTES ((size_t)4 << 20)
#define PIECE_EVERY_NS (2 * DFS_SECONDS)
#define REST_NS (15 * DFS_SECONDS)
#define FAILURES_MIN 2

enum outcome { MORE, END_OF_FILE, FAILED };

static enum outcome damaged(struct wal_watch *watch, const char *name, const char *how)
{
    dfs_why_set(&watch->why, "its log file %s is %s; restart dfs-control there, which replaces the member", name, how);
    return FAILED;
}

static ssize_t read_uncached(const char *path, off_t offset, uint8_t *bytes)
{
    const int fd = access(path, W_OK) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    if (fd < 0)
        return -1;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* the next piece would discard what was read ahead */
    (void)posix_fadvise(fd, offset, (off_t)PIECE_BYTES, POSIX_FADV_DONTNEED);
    const ssize_t count = pread(fd, bytes, PIECE_BYTES, offset);
    const int error = errno;

    (void)close(fd);
    errno = error;
    return count;
}

static bool is_zero(const uint8_t *bytes, size_t count)
{
    return count == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, count - 1) == 0);
}

static enum outcome judge(struct wal_watch *watch, const uint8_t *bytes, size_t count, bool is_last)
{
    uint64_t next_bytes;
    const size_t intact = etcd_wal_verify(bytes, count, &watch->crc, &next_bytes);
    const bool is_cut = next_bytes > count - intact;

    watch->offset += (off_t)intact;
    if (intact > 0)
        watch->failures = 0;
    if (is_cut && count == PIECE_BYTES)
        return intact > 0 ? MORE : damaged(watch, watch->name, "corrupt");
    /* Only the last record may be incomplete. Preallocated zeros follow it. */
    const size_t end = !is_last ? intact : is_cut ? count : intact + (size_t)next_bytes;

    if (watch->offset == 0 || !is_zero(bytes + end, count - end) ||
        (strcmp(watch->name, watch->newest) == 0 && watch->offset < watch->newest_end))
        return damaged(watch, watch->name, "corrupt");
    return END_OF_FILE;
}

static enum outcome read_piece(struct wal_watch *watch, const char *log, bool is_last)
{
    const struct control_path path = control_path(log, watch->name);
    uint8_t *bytes = dfs_alloc(PIECE_BYTES);
    const ssize_t count = read_uncached(path.text, watch->offset, bytes);

    if (count < 0)
        (void)dfs_file_failed(path.text, errno, &watch->why);
    const enum outcome outcome = count < 0 ? FAILED : judge(watch, bytes, (size_t)count, is_last);

    dfs_free(bytes);
    return outcome;
}

static void begin_file(struct wal_watch *watch, const char *name)
{
    (void)snprintf(watch->name, sizeof watch->name, "%s", name);
    watch->offset = 0;
    watch->failures = 0;
}

/* Names begin with consecutive numbers. etcd itself deletes the oldest files. */
static enum outcome advance(struct wal_watch *watch, const char *log, struct dirent **names, int count)
{
    int at = 0;

    if (strcmp(names[count - 1]->d_name, watch->newest) < 0)
        return damaged(watch, watch->newest, "missing");
    for (int i = 1; i < count; i++) {
        if (strtoull(names[i]->d_name, NULL, 16) != strtoull(names[i - 1]->d_name, NULL, 16) + 1)
            return damaged(watch, names[i]->d_name, "preceded by a gap");
        at = strcmp(names[i]->d_name, watch->name) == 0 ? i : at;
    }
    if (strcmp(names[at]->d_name, watch->name) != 0)
        begin_file(watch, names[at]->d_name);
    const enum outcome outcome = read_piece(watch, log, at == count - 1);

    if (outcome != END_OF_FILE)
        return outcome;
    if (at == count - 1) {
        memcpy(watch->newest, watch->name, sizeof watch->newest);
        watch->newest_end = watch->offset;
        watch->due = dfs_time_add(watch->due, REST_NS);
    }
    begin_file(watch, at == count - 1 ? "" : names[at + 1]->d_name);
    return outcome;
}

static enum outcome look(struct wal_watch *watch, const char *directory)
{
    const struct control_path log = control_path(directory, "member/wal");
    const struct control_path database = control_path(directory, "member/snap/db");
    struct dirent **names;

    if (access(database.text, R_OK | W_OK) != 0) {
        (void)dfs_file_failed(database.text, errno, &watch->why);
        return FAILED;
    }
    const int count = etcd_wal_list(log.text, &names);

    if (count < 0) {
        (void)dfs_file_failed(log.text, errno, &watch->why);
        return FAILED;
    }
    const enum outcome outcome = count > 0 ? advance(watch, log.text, names, count) : MORE;

    for (int i = 0; i < count; i++)
        free(names[i]);
    free((void *)names);
    return outcome;
}

const char *wal_watch_step(struct wal_watch *watch, const char *directory, dfs_time_ns now)
{
    if (now >= watch->due) {
        watch->due = dfs_time_add(now, PIECE_EVERY_NS);
        const enum outcome outcome = look(watch, directory);

        watch->failures = outcome == FAILED ? watch->failures + 1 : 0;
    }
    return watch->failures >= FAILURES_MIN ? watch->why.text : NULL;
}
