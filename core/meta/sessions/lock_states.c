#include "core/meta/sessions/lock_states.h"

#include "core/env/derived.h"

static const char *const state_names[META_GRANT_STATE_COUNT] = {"NONE", "JOURNALED", "CACHED", "RECALLED", "EXACT"};

#define TO(state) (1u << META_GRANT_##state)
static const uint32_t state_edges[META_GRANT_STATE_COUNT] = {
    [META_GRANT_NONE] = TO(CACHED) | TO(EXACT),
    [META_GRANT_JOURNALED] = TO(CACHED),
    [META_GRANT_CACHED] = TO(NONE) | TO(RECALLED) | TO(EXACT),
    [META_GRANT_RECALLED] = TO(NONE) | TO(EXACT),
    [META_GRANT_EXACT] = TO(NONE) | TO(CACHED) | TO(RECALLED),
};
static const struct dfs_path paths[] = {
    {META_GRANT_NONE, "lock", TO(NONE) | TO(CACHED) | TO(EXACT)},
    {META_GRANT_JOURNALED, "failover", TO(CACHED)},
    {META_GRANT_CACHED, "lock", TO(NONE) | TO(CACHED) | TO(EXACT)},
    {META_GRANT_CACHED, "wanted", TO(RECALLED)},
    {META_GRANT_CACHED, "session_over", TO(NONE)},
    {META_GRANT_RECALLED, "lock", TO(NONE) | TO(RECALLED) | TO(EXACT)},
    {META_GRANT_RECALLED, "wanted", TO(RECALLED)},
    {META_GRANT_RECALLED, "session_over", TO(NONE)},
    {META_GRANT_EXACT, "lock", TO(NONE) | TO(CACHED) | TO(RECALLED) | TO(EXACT)},
    {META_GRANT_EXACT, "wanted", TO(EXACT)},
    {META_GRANT_EXACT, "session_over", TO(NONE)},
};
#undef TO
const struct dfs_gate meta_lock_grant_gate = {"lock_grant",
                                              state_names,
                                              state_edges,
                                              META_GRANT_STATE_COUNT,
                                              "a mount's locks on a file, on the metadata server",
                                              DFS_GATE_PATHS(paths)};

enum meta_grant_state meta_grant_state(const struct meta_hold *hold)
{
    return hold == NULL || hold->locks.count == 0 ? META_GRANT_NONE
           : hold->is_exact                       ? META_GRANT_EXACT
           : hold->recalled_at != 0               ? META_GRANT_RECALLED
                                                  : META_GRANT_CACHED;
}

void meta_grant_trace(const struct dfs_meta *meta, enum meta_grant_state from, const struct meta_hold *hold,
                      const char *event)
{
    dfs_derived_step(&meta->env, &meta_lock_grant_gate, from, meta_grant_state(hold), event);
}
