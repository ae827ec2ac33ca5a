/*
 * The copies of a mirror share their inodes, so they share one manifest, which is an array by inode number, split into
 * files. A record is written only after its file was synced, and its checksum covers the file's size and times. So one
 * that is damaged, or belongs to an edited file or to an earlier one with that number, is merely absent.
 */
#include "apps/cli/sync/local.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <fcntl.h>
#include <unistd.h>

#define RECORDS_PER_FILE 4096
#define RECORD_BYTES offsetof(struct manifest_record, inode)

struct manifest_record {
    struct dfs_w_origin origin;
    uint64_t checksum;
    uint64_t inode; /* not stored */
};

static uint64_t checksum_of(const struct statx *file, const struct dfs_w_origin *origin)
{
    const uint64_t facts[] = {file->stx_ino,
                              file->stx_size,
                              (uint64_t)file->stx_mtime.tv_sec,
                              file->stx_mtime.tv_nsec,
                              (uint64_t)file->stx_btime.tv_sec,
                              file->stx_btime.tv_nsec};

    return dfs_hash64(dfs_hash64(0, origin, sizeof *origin), facts, sizeof facts);
}

static bool access_record(const struct local *local, struct manifest_record *record, bool writes)
{
    const off_t offset = (off_t)(record->inode % RECORDS_PER_FILE * RECORD_BYTES);
    char name[sizeof LOCAL_MANIFEST + 20];

    (void)snprintf(name, sizeof name, LOCAL_MANIFEST "/%llx", (unsigned long long)(record->inode / RECORDS_PER_FILE));
    const int fd = openat(local->mirror, name, (writes ? O_WRONLY | O_CREAT : O_RDONLY) | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    const ssize_t bytes = writes ? pwrite(fd, record, RECORD_BYTES, offset) : pread(fd, record, RECORD_BYTES, offset);

    return close(fd) == 0 && bytes == RECORD_BYTES;
}

struct dfs_w_origin manifest_find(const struct local *local, const struct statx *file)
{
    struct manifest_record record = {.inode = file->stx_ino};

    if (local->mirror >= 0 && S_ISREG(file->stx_mode) && access_record(local, &record, false) &&
        record.checksum == checksum_of(file, &record.origin))
        return record.origin;
    return (struct dfs_w_origin){.key = {{0}}};
}

void manifest_add(struct local *local, int fd, const struct dfs_w_origin *origin)
{
    struct statx file;

    if (dfs_id_is_zero(&origin->file) || statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &file) != 0)
        return;
    const struct dfs_w_origin known = manifest_find(local, &file);

    if (memcmp(&known, origin, sizeof known) == 0)
        return;
    local->unsynced = dfs_grow_array(local->unsynced, local->unsynced_count, sizeof *local->unsynced);
    local->unsynced[local->unsynced_count++] =
        (struct manifest_record){*origin, checksum_of(&file, origin), file.stx_ino};
}

enum dfs_status manifest_sync(struct local *local)
{
    enum dfs_status status = local->unsynced_count == 0 || syncfs(local->mirror) == 0 ? DFS_OK : fault_errno("syncfs");

    for (size_t i = 0; status == DFS_OK && i < local->unsynced_count; i++)
        if (!access_record(local, &local->unsynced[i], true))
            status = fault_errno(LOCAL_MANIFEST);
    dfs_free(local->unsynced);
    local->unsynced = NULL;
    local->unsynced_count = 0;
    return status;
}
