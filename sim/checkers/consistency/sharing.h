/* sharing.h - recounts what file versions share in a metadata server's private state, for the checker `accounting`. */
#ifndef DFS_SIM_CHECKERS_CONSISTENCY_SHARING_H
#define DFS_SIM_CHECKERS_CONSISTENCY_SHARING_H

#include "core/meta/meta.h"

/* Returns the name of the first inconsistent structure, or NULL. */
const char *sim_sharing_fault(const struct dfs_meta *meta);

#endif
