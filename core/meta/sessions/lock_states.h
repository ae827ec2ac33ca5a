/* lock_states.h - the state machine of one session's locks on one file (core/env/derived.h). */
#ifndef DFS_CORE_META_SESSIONS_LOCK_STATES_H
#define DFS_CORE_META_SESSIONS_LOCK_STATES_H

#include "core/base/gate.h"
#include "core/meta/server/server.h"
#include "core/meta/state/sessions.h"

enum meta_grant_state {
    META_GRANT_NONE,
    META_GRANT_JOURNALED,
    META_GRANT_CACHED,
    META_GRANT_RECALLED,
    META_GRANT_EXACT,
    META_GRANT_STATE_COUNT
};

/* On the leader. `hold` may be NULL. */
enum meta_grant_state meta_grant_state(const struct meta_hold *hold);

/* Traces the step from `from` to the hold's present state. */
void meta_grant_trace(const struct dfs_meta *meta, enum meta_grant_state from, const struct meta_hold *hold,
                      const char *event);

extern const struct dfs_gate meta_lock_grant_gate;

#endif
