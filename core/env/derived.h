/*
 * derived.h - state machines whose state is computed from the fields that the code acts on, instead of being stored.
 *
 * Their tables (core/base/gate.h) only describe the code, so a missing edge does not end the process. coverage/paths
 * fails if a test takes a path that is not declared.
 */
#ifndef DFS_CORE_ENV_DERIVED_H
#define DFS_CORE_ENV_DERIVED_H

#include "core/base/gate.h"
#include "core/env/trace.h"

/* Traces that `event` has led from one state to another, or has left the state unchanged. */
static inline void dfs_derived_step(const struct dfs_env *env, const struct dfs_gate *gate, unsigned from, unsigned to,
                                    const char *event)
{
    DFS_ASSERT(from < gate->count && to < gate->count);
    if (from != to)
        dfs_trace_state(env, gate->machine, gate->names[from], gate->names[to], event);
    else
        DFS_GATE_STAY(env, gate, from, event);
}

/* For a state that changes in several steps. Traces a transition if `state` differs from the last one traced. */
static inline void dfs_derived_follow(const struct dfs_env *env, const struct dfs_gate *gate, uint8_t *traced,
                                      unsigned state, const char *event)
{
    if (*traced != state)
        dfs_derived_step(env, gate, *traced, state, event);
    *traced = (uint8_t)state;
}

#endif
