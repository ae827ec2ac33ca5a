/*
 * tally.h - keeps the usage of directories and accounts in step with the assignments of namespace.c.
 *
 * Each change costs O(depth) for each name of the file. Nothing is counted during a replay, when directories may not
 * form a tree. The bytes of an account follow its blocks instead (persist/sharing.h).
 */
#ifndef DFS_CORE_META_STATE_TALLY_H
#define DFS_CORE_META_STATE_TALLY_H

#include "core/meta/state/namespace.h"

/* What a name adds to each directory above it while it leads to this version. NULL: nothing. */
struct meta_usage meta_usage_of_name(const struct meta_version *version);

/* Add (1) or subtract (-1) a version or a whole directory at its present place. */
void meta_tally_version(struct meta_namespace *ns, const struct meta_version *version, int sign);
void meta_tally_folder(struct meta_namespace *ns, const struct meta_folder *folder, int sign);

/* Updates META_VERSION_CHARGED, and its account's files or links, after a change of the path or marks. */
void meta_tally_charge(struct meta_namespace *ns, struct meta_version *version);

/* Forgets the sums, so that all versions can be added again. */
void meta_tally_reset(struct meta_namespace *ns);

/* Recounts every directory. O(n). */
bool meta_tally_is_sound(const struct meta_namespace *ns);

#endif
