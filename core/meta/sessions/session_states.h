/* session_states.h - the state machine of a session on the metadata server (core/env/derived.h). */
#ifndef DFS_CORE_META_SESSIONS_SESSION_STATES_H
#define DFS_CORE_META_SESSIONS_SESSION_STATES_H

#include "core/base/gate.h"
#include "core/meta/server/server.h"
#include "core/meta/state/sessions.h"

enum meta_session_state {
    META_SESSION_NONE,
    META_SESSION_JOURNALED,
    META_SESSION_INHERITED,
    META_SESSION_ACTIVE,
    META_SESSION_PINNING,
    META_SESSION_PROBATION,
    META_SESSION_LAPSED,
    META_SESSION_ENDED,
    META_SESSION_STATE_COUNT
};

/* On the leader. */
enum meta_session_state meta_session_state(const struct meta_session *session);

/* Traces the step from `from` to the session's present state. NULL: it has ended. */
void meta_session_trace(const struct dfs_meta *meta, enum meta_session_state from, const struct meta_session *session,
                        const char *event);

extern const struct dfs_gate meta_session_gate;

#endif
