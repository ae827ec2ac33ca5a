#include "apps/common/backup/recorded_edition.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/check.h"
#include "core/meta/journal/record.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#define PIECE_BYTES 65536

void dfs_recorded_edition_take(struct dfs_recorded_edition *recorded, const uint8_t *records, size_t count)
{
    struct dfs_rd r = dfs_rd_make(records, count);
    struct dfs_arena arena;

    dfs_arena_init(&arena, DFS_DECODE_BYTES_MAX);
    while (!dfs_rd_done(&r) && !r.bad) {
        struct dfs_rd whole = r;
        const bool is_hosts = dfs_rd_be(&r, 2) == META_RECORD_HOSTS;
        enum meta_record_number number;
        union meta_any_record record;

        (void)dfs_rd_bytes(&r, (size_t)dfs_rd_be(&r, 4));
        if (!is_hosts || meta_record_decode(&whole, &arena, &number, &record) != DFS_OK)
            continue;
        /* Only a new list gives changes up. */
        if (record.hosts.revision > recorded->revision)
            *recorded = (struct dfs_recorded_edition){.revision = record.hosts.revision};
        if (record.hosts.revision == recorded->revision)
            recorded->edition = dfs_max(recorded->edition, record.hosts.auth_edition);
        dfs_arena_reset(&arena);
    }
    dfs_arena_close(&arena);
}

static void on_records(void *ctx, const uint8_t *records, size_t count)
{
    dfs_recorded_edition_take(ctx, records, count);
}

static void take_file(struct dfs_recorded_edition *recorded, int directory, const char *name)
{
    struct dfs_journal_check check;

    if (!dfs_journal_check_begin(&check, name))
        return;
    const int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    uint8_t *piece = dfs_alloc(PIECE_BYTES);
    ssize_t count;

    check.on_records = on_records;
    check.ctx = recorded;
    while (fd >= 0 && (count = read(fd, piece, PIECE_BYTES)) > 0)
        dfs_journal_check_take(&check, piece, (size_t)count);
    (void)dfs_journal_check_end(&check);
    dfs_free(piece);
    if (fd >= 0)
        (void)close(fd);
}

uint64_t dfs_recorded_edition_in(const char *directory)
{
    struct dfs_recorded_edition recorded = {0};
    DIR *names = opendir(directory);
    const struct dirent *entry;

    if (names == NULL)
        return 0;
    while ((entry = readdir(names)) != NULL)
        take_file(&recorded, dirfd(names), entry->d_name);
    (void)closedir(names);
    return recorded.edition;
}
