/*
 * archive_files.h - the backup archives in the store's directory, and which of them stay.
 *
 * Two stay: the one that came last, and its predecessor. Each control host sends an archive at night, and each host
 * that joins causes one, so archives of the same hour replace each other. A restore therefore does not at once displace
 * the last archive from before it.
 */
#ifndef DFS_CORE_DATA_STORE_ARCHIVE_FILES_H
#define DFS_CORE_DATA_STORE_ARCHIVE_FILES_H

#include "core/wire/backup.h"

#include <stddef.h>

/* Followed by ".tmp-N" while an archive arrives. */
#define DATA_ARCHIVE_TEMPORARY "backup"

#define DATA_ARCHIVE_FILES_MAX 8

struct data_archive_file {
    uint64_t taken_ms;
    uint64_t bytes;
};

struct data_archive_files {
    struct data_archive_file at[DATA_ARCHIVE_FILES_MAX];
    size_t count;
};

/* A list that is full forgets its last entry, whose file the next start finds again. */
void data_archive_files_add(struct data_archive_files *files, struct data_archive_file file);
struct data_archive_file data_archive_files_take(struct data_archive_files *files, size_t index);

/* Whether the archive of this time is here, or a newer one of the same hour. One from the future does not count. */
bool data_archive_files_cover(const struct data_archive_files *files, uint64_t taken_ms, uint64_t now_ms);

/* The index of the archive that stays beside a new one of this time. The list has only others, at least one. */
size_t data_archive_files_predecessor(const struct data_archive_files *files, uint64_t taken_ms);
size_t data_archive_files_oldest(const struct data_archive_files *files);

#endif
