/*
 * archive.h - reads a metadata backup (core/wire/backup.h) as a stream, and verifies every checksum in it.
 *
 * Both taking and restoring a backup use it. Its files are handed on before they are verified, so the caller must
 * discard them unless meta_archive_end returns OK.
 */
#ifndef DFS_CORE_META_JOURNAL_ARCHIVE_H
#define DFS_CORE_META_JOURNAL_ARCHIVE_H

#include "core/base/status.h"
#include "core/meta/journal/check.h"
#include "core/wire/tar.h"

/* Each may be NULL. A failure ends the reading with that status. */
struct meta_archive_ops {
    enum dfs_status (*begin_file)(void *ctx, const struct dfs_tar_entry *entry);
    enum dfs_status (*write)(void *ctx, const uint8_t *bytes, size_t count);
    enum dfs_status (*end_file)(void *ctx);
    void (*on_records)(void *ctx, const uint8_t *records, size_t count); /* of each intact batch */
};

struct meta_archive {
    /* For the caller to read. */
    bool is_complete;           /* the last entry was read; further bytes are ignored */
    struct dfs_tar_entry entry; /* the newest one. Its time is that of the backup */
    const char *fault;          /* why the archive is invalid, as a static clause; NULL: it is not */

    const struct meta_archive_ops *ops;
    void *ctx;
    enum dfs_status status;
    uint8_t header[DFS_TAR_BLOCK_BYTES];
    size_t header_count;
    uint64_t left;  /* of the entry's content */
    size_t padding; /* still to be skipped */
    bool has_checkpoint;
    bool has_journal;
    struct dfs_journal_check check;
};

/* The caller keeps `ops`, and always calls meta_archive_end. */
void meta_archive_begin(struct meta_archive *archive, const struct meta_archive_ops *ops, void *ctx);

/* Takes the next bytes, in pieces of any size. BAD_CONFIG with `fault`, or a failure of `ops`; the first one stays. */
enum dfs_status meta_archive_take(struct meta_archive *archive, const uint8_t *bytes, size_t count);

/* The stream has ended. Returns as meta_archive_take, and frees the memory. It may be repeated. */
enum dfs_status meta_archive_end(struct meta_archive *archive);

#endif
