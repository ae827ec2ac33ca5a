/*
 * backup.h - what a client that takes a metadata backup and the metadata server agree on, besides the messages.
 *
 * A backup is a tar (tar.h) of the files that BACKUP_FILES lists, followed by the empty file DFS_BACKUP_LAST_NAME.
 * Unpacked, it is a directory from which a metadata server starts as restored.
 */
#ifndef DFS_CORE_WIRE_BACKUP_H
#define DFS_CORE_WIRE_BACKUP_H

#include "core/base/limits.h"

#include <stdint.h>

#define DFS_BACKUP_LAST_NAME "restored"

/* BACKUP's `batch`, with mark 0: the sender is not a standby, even if it has a metadata server's certificate. */
#define DFS_BACKUP_OF_OPERATOR UINT64_MAX

/* The first protocol in which data servers accept STORE_ARCHIVE. */
#define DFS_ARCHIVE_PROTOCOL 10

/* The file of an encrypted cluster backup in a data server's directory: backup-MILLISECONDS.tar.age. */
void dfs_archive_name(uint64_t taken_ms, char ret_name[DFS_FILE_NAME_BYTES_MAX]);
bool dfs_archive_name_parse(const char *name, uint64_t *ret_taken_ms);

#endif
