/*
 * backup.h - what a client that takes a metadata backup and the metadata server agree on, besides the messages.
 *
 * A backup is a tar (tar.h) of the files that BACKUP_FILES lists, followed by the empty file DFS_BACKUP_LAST_NAME.
 * Unpacked, it is a directory from which a metadata server starts as restored.
 */
#ifndef DFS_CORE_WIRE_BACKUP_H
#define DFS_CORE_WIRE_BACKUP_H

#include <stdint.h>

#define DFS_BACKUP_LAST_NAME "restored"

/* BACKUP's `batch`, with mark 0: the sender is not a standby, even if it has a metadata server's certificate. */
#define DFS_BACKUP_OF_OPERATOR UINT64_MAX

#endif
