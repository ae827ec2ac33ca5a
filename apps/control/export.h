/* export.h - reads the journal from this host's stopped etcd member, for dfs control recover. */
#ifndef DFS_APPS_CONTROL_EXPORT_H
#define DFS_APPS_CONTROL_EXPORT_H

#include "core/base/status.h"
#include "core/conf/text.h"

/*
 * Writes the member's batches to `file`, in the format of core/meta/journal/mirror.h; none if the host has no etcd
 * data. It runs etcd on a copy of that data, and changes the working directory.
 */
enum dfs_status export_journal(const char *directory, const char *file, struct dfs_why *ret_why);

#endif
