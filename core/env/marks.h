/*
 * marks.h - names for the branches that matter, such as an error path or one side of a race.
 *
 * A scenario can expect a mark or start a fault on it, and the coverage report shows the marks that no run has reached.
 * A mark changes nothing. Daemons log it at the level `debug`, and it is no part of a simulated run's trace hash.
 */
#ifndef DFS_CORE_ENV_MARKS_H
#define DFS_CORE_ENV_MARKS_H

#include "core/env/env.h"

enum dfs_mark_name {
#define X(NAME, name, words) DFS_MARK_##NAME,
#include "core/env/marks.def"
#undef X
    DFS_MARK_COUNT
};

/* Emits a trace of the kind MARK. */
void dfs_mark(const struct dfs_env *env, enum dfs_mark_name mark);
#define DFS_MARK(env, NAME) dfs_mark(env, DFS_MARK_##NAME)

#endif
