/* etcd_wal.h - prepares a copy of an etcd member's write-ahead log for a cluster of one. */
#ifndef DFS_APPS_CONTROL_ETCD_WAL_H
#define DFS_APPS_CONTROL_ETCD_WAL_H

#include "core/base/status.h"
#include "core/conf/text.h"

/*
 * Marks all entries as committed. --force-new-cluster discards the others, and a member records a commit only after the
 * leader has acknowledged the change. A log that is damaged before its last record is left for etcd to judge.
 */
enum dfs_status etcd_wal_commit_all(const char *directory, struct dfs_why *ret_why) DFS_MUST_CHECK;

#endif
