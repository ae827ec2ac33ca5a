/* etcd_wal.h - verifies an etcd member's write-ahead log, and prepares a copy of it for a cluster of one. */
#ifndef DFS_APPS_CONTROL_ETCD_WAL_H
#define DFS_APPS_CONTROL_ETCD_WAL_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <dirent.h>
#include <stdint.h>

/* As scandir: the log's files, oldest first. */
int etcd_wal_list(const char *directory, struct dirent ***ret_names);

/* Returns the length of the intact frames at the start of `bytes`, and advances *crc over them. *ret_next_bytes is the
 * length that the following frame claims to have. */
size_t etcd_wal_verify(const uint8_t *bytes, size_t count, uint32_t *crc, uint64_t *ret_next_bytes);

/*
 * Marks all entries as committed. --force-new-cluster discards the others, and a member records a commit only after the
 * leader has acknowledged the change. A log that is damaged before its last record is left for etcd to judge.
 */
enum dfs_status etcd_wal_commit_all(const char *directory, struct dfs_why *ret_why);

#endif
