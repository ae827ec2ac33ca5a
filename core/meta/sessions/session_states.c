#include "core/meta/sessions/session_states.h"

#include "core/env/derived.h"

static const char *const state_names[META_SESSION_STATE_COUNT] = {"NONE",    "JOURNALED", "INHERITED", "ACTIVE",
                                                                  "PINNING", "PROBATION", "LAPSED",    "ENDED"};

#define TO(state) (1u << META_SESSION_##state)
static const uint32_t state_edges[META_SESSION_STATE_COUNT] = {
    [META_SESSION_NONE] = TO(ACTIVE) | TO(LAPSED),
    [META_SESSION_JOURNALED] = TO(INHERITED),
    [META_SESSION_INHERITED] = TO(ACTIVE) | TO(PINNING) | TO(PROBATION) | TO(LAPSED) | TO(ENDED),
    [META_SESSION_ACTIVE] = TO(PINNING) | TO(PROBATION) | TO(LAPSED) | TO(ENDED),
    [META_SESSION_PINNING] = TO(ACTIVE) | TO(PROBATION) | TO(LAPSED) | TO(ENDED),
    [META_SESSION_PROBATION] = TO(ACTIVE) | TO(PINNING) | TO(LAPSED) | TO(ENDED),
    [META_SESSION_LAPSED] = TO(ACTIVE) | TO(PINNING) | TO(PROBATION) | TO(ENDED),
};
static const struct dfs_path paths[] = {
    {META_SESSION_NONE, "session_open", TO(ACTIVE)},
    {META_SESSION_NONE, "session_over", TO(LAPSED)},
    {META_SESSION_JOURNALED, "failover", TO(INHERITED)},
    {META_SESSION_INHERITED, "renew", TO(INHERITED) | TO(ACTIVE) | TO(PINNING) | TO(PROBATION)},
    {META_SESSION_INHERITED, "timeout", TO(LAPSED)},
    {META_SESSION_INHERITED, "session_close session_reclaim displaced restored", TO(ENDED)},
    {META_SESSION_ACTIVE, "renew", TO(ACTIVE) | TO(PINNING) | TO(PROBATION)},
    {META_SESSION_ACTIVE, "timeout", TO(LAPSED)},
    {META_SESSION_ACTIVE, "session_close session_reclaim displaced", TO(ENDED)},
    {META_SESSION_PINNING, "renew", TO(ACTIVE) | TO(PINNING) | TO(PROBATION)},
    {META_SESSION_PINNING, "timeout", TO(LAPSED)},
    {META_SESSION_PINNING, "session_close session_reclaim displaced", TO(ENDED)},
    {META_SESSION_PROBATION, "renew", TO(ACTIVE) | TO(PINNING) | TO(PROBATION)},
    {META_SESSION_PROBATION, "timeout", TO(LAPSED)},
    {META_SESSION_PROBATION, "session_close session_reclaim displaced", TO(ENDED)},
    {META_SESSION_LAPSED, "renew", TO(ACTIVE) | TO(PINNING) | TO(PROBATION) | TO(LAPSED)},
    {META_SESSION_LAPSED, "timeout wanted session_close session_reclaim displaced", TO(ENDED)},
};
#undef TO
const struct dfs_gate meta_session_gate = {
    "meta_session",       state_names, state_edges, META_SESSION_STATE_COUNT, "a session on the metadata server",
    DFS_GATE_PATHS(paths)};

enum meta_session_state meta_session_state(const struct meta_session *session)
{
    return session->has_lapsed        ? META_SESSION_LAPSED
           : session->is_on_probation ? META_SESSION_PROBATION
           : session->renewed_at == 0 ? META_SESSION_INHERITED
           : session->pins.count > 0  ? META_SESSION_PINNING
                                      : META_SESSION_ACTIVE;
}

void meta_session_trace(const struct dfs_meta *meta, enum meta_session_state from, const struct meta_session *session,
                        const char *event)
{
    dfs_derived_step(&meta->env, &meta_session_gate, from,
                     session != NULL ? meta_session_state(session) : META_SESSION_ENDED, event);
}
