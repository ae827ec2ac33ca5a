/*
 * earlier.h - all that the metadata server knows about the journals of earlier releases.
 *
 * A journal is migrated in two steps. Each is one atomic group, so after a crash the next leader repeats it.
 *
 * 1. Every leader begins its epoch with the features that are always on. The previous release can still read and lead
 *    that journal, so a shared one also stores the defaults that have changed, unless somebody has chosen a value.
 * 2. Once no such server is listed, format 9 and ACLs begin. A new or local journal takes both steps at once.
 */
#ifndef DFS_CORE_META_PERSIST_EARLIER_H
#define DFS_CORE_META_PERSIST_EARLIER_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

/* What the journal has after a step. meta_append_migration appends the part that it lacks. */
struct meta_migration {
    uint32_t least_reader;
    uint32_t features;
    uint64_t stored; /* bit N: the setting N is stored with the value that it has on this server */
};

struct meta_migration meta_earlier_first_step(const struct dfs_meta *meta, bool is_new_cluster);
struct meta_migration meta_earlier_last_step(void);
/* Whether the last step has yet to be taken. */
bool meta_earlier_is_pending(const struct dfs_meta *meta);

/* The newest format that this server reports. A simulated one may stand for the previous release. */
uint32_t meta_earlier_own_format(const struct dfs_meta *meta);

/* Whether this server has a new default for the setting, and a leader of the previous release would use the old one. */
bool meta_earlier_default_differs(const struct dfs_meta *meta, enum dfs_meta_setting setting);

/* Whether the journal comes from a cluster without the stream. Its files `batches-N` then have only committed batches,
 * and are mere copies of etcd. */
bool meta_earlier_precedes_stream(const struct dfs_meta *meta);

/* Formats 1 and 2 name whole paths, which must be valid. These add the missing directories, and return the record of
 * today that means the same. It refers to the path. */
struct meta_r_file_2 meta_earlier_file(struct meta_namespace *ns, const struct meta_r_file *record);
struct meta_r_place_2 meta_earlier_move(struct meta_namespace *ns, const struct meta_r_place *record);
/* The place of such a path. The numbers of the directories that it adds follow from their paths. */
struct meta_place meta_earlier_place(struct meta_namespace *ns, const char *path, size_t path_bytes);

#endif
