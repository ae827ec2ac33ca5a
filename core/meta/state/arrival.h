/*
 * arrival.h - when content has arrived at a path, which is the date of an S3 object.
 *
 * The ctime cannot serve: chmod changes it, a rename of a directory above does not, and a mount may choose it. All
 * times here are from the leader's wall clock.
 */
#ifndef DFS_CORE_META_STATE_ARRIVAL_H
#define DFS_CORE_META_STATE_ARRIVAL_H

#include "core/meta/state/namespace.h"

/* When the version was committed or restored. All names of the file share this time. */
uint64_t meta_version_stored_ms(const struct meta_version *version);

/* When the file was renamed or linked to the path of this version or alias; 0: it was created there. The time belongs
 * to the name, so whatever takes the place of another version or alias of the same file takes it over. */
uint64_t meta_version_named_ms(const struct meta_version *version);

/* With stored_ms 0, as in the records of older servers, both become the version's present ctime. */
void meta_version_arrival_set(struct meta_version *version, uint64_t stored_ms, uint64_t named_ms);

/* The date of a name that is shown: the latest of its own times and the renames of the directories above. O(depth). */
uint64_t meta_arrival_ns(const struct meta_namespace *ns, const struct meta_path *name);
/* The same for a version in the trash of such a name. */
uint64_t meta_replaced_arrival_ns(const struct meta_namespace *ns, const struct meta_version *version);

#endif
