/*
 * earlier.h - all that the metadata server knows about the journals of earlier releases.
 *
 * A journal is migrated in two steps. Each is one atomic group, so after a crash the next leader repeats it.
 *
 * 1. Every leader begins its epoch with the features that are always on. The previous release can still read and lead
 *    that journal, so a shared one also stores the defaults that have changed, unless somebody has chosen a value.
 * 2. Once no such server is listed, format 9 and ACLs begin. A new or local journal takes this step at once.
 */
#ifndef DFS_CORE_META_PERSIST_EARLIER_H
#define DFS_CORE_META_PERSIST_EARLIER_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"

/* The newest format that this server reports and writes. A simulated one may stand for the previous release. */
uint32_t meta_earlier_own_format(const struct dfs_meta *meta);

/* Appends step 1, and step 2 if no other server can read this journal. It does nothing to a migrated journal. */
void meta_earlier_migrate(struct dfs_meta *meta, bool is_new_cluster);
/* Whether step 2 has yet to be taken. */
bool meta_earlier_is_pending(const struct dfs_meta *meta);
/* Appends step 2. */
void meta_earlier_finish(struct dfs_meta *meta);

/* Whether this server has a new default for the setting, and a leader of the previous release would use the old one. */
bool meta_earlier_default_differs(const struct dfs_meta *meta, enum dfs_meta_setting setting);

/* Whether the journal comes from a cluster without the stream. Its files `batches-N` then have only committed batches,
 * and are mere copies of etcd. */
bool meta_earlier_precedes_stream(const struct dfs_meta *meta);

#endif
