/* shards.h - the part of the checker `shards` that judges deletions, for copies.c. */
#ifndef DFS_SIM_CHECKERS_DURABILITY_SHARDS_H
#define DFS_SIM_CHECKERS_DURABILITY_SHARDS_H

#include "sim/replicas/shards.h"

/* Whether a copy of this block or shard is needless because of the block's other form. Otherwise *ret_lack says what
 * that form lacks, unless the block never had shards. */
bool sim_other_form_stands(struct sim_run *run, const struct sim_block *block, const char **ret_lack);

#endif
