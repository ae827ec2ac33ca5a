/*
 * phase.c - the phases of the metadata server, and how its service ends for good.
 */
#include "core/meta/server/server.h"

#include "core/meta/journal/journal.h"

#include <stdio.h>

static const char *const phase_names[META_PHASE_COUNT] = {
#define X(name) #name,
    META_PHASE_MAP(X)
#undef X
};

#define TO(phase) (1u << META_##phase)
static const uint32_t phase_edges[META_PHASE_COUNT] = {
    [META_IDLE] = TO(BOOTING),
    [META_BOOTING] = TO(OPENING) | TO(FOLLOWING) | TO(STOPPED) | TO(FAILED),
    [META_FOLLOWING] = TO(SERVING) | TO(STOPPED) | TO(FAILED),
    [META_OPENING] = TO(SERVING) | TO(STOPPED) | TO(FAILED),
    [META_SERVING] = TO(STOPPING) | TO(FAILED),
    [META_STOPPING] = TO(STOPPED) | TO(FAILED),
};
static const struct dfs_path paths[] = {
    {META_IDLE, "start", TO(BOOTING)},
    {META_BOOTING, "disk", TO(OPENING) | TO(FAILED)},
    {META_BOOTING, "command", TO(STOPPED)},
    {META_BOOTING, "request", TO(BOOTING)},
    {META_BOOTING, "log", TO(FOLLOWING) | TO(FAILED)},
    {META_FOLLOWING, "log", TO(SERVING) | TO(FAILED)},
    {META_FOLLOWING, "command", TO(STOPPED)},
    {META_FOLLOWING, "request", TO(FOLLOWING)},
    {META_SERVING, "log", TO(FAILED)},
    {META_STOPPING, "log", TO(FAILED)},
    {META_OPENING, "disk", TO(SERVING) | TO(FAILED)},
    {META_OPENING, "command", TO(STOPPED)},
    {META_OPENING, "request", TO(OPENING)},
    {META_SERVING, "command", TO(STOPPING)},
    {META_SERVING, "disk", TO(FAILED)},
    {META_STOPPING, "command", TO(STOPPED)},
    {META_STOPPING, "disk", TO(FAILED)},
    {META_STOPPING, "request", TO(STOPPING)},
    {META_STOPPED, "request", TO(STOPPED)},
    {META_FAILED, "request", TO(FAILED)},
};
#undef TO
const struct dfs_gate meta_phase_gate = {"meta",           phase_names, phase_edges,
                                         META_PHASE_COUNT, "metadata",  DFS_GATE_PATHS(paths)};

void meta_enter(struct dfs_meta *meta, enum meta_phase phase, const char *why)
{
    DFS_GATE(&meta->env, &meta_phase_gate, meta->phase, phase, why);
}

void meta_fail(struct dfs_meta *meta, enum dfs_status status, const char *words)
{
    DFS_ASSERT(status != DFS_OK);
    if (meta->phase == META_FAILED || meta->phase == META_STOPPED)
        return;
    meta->failure = status;
    (void)snprintf(meta->failure_words, sizeof meta->failure_words, "%s", words);
    meta->failure_due = dfs_time_add(meta->now, meta->config.lead_timeout_ns);
    meta_failure_step(meta);
    meta_enter(meta, META_FAILED, meta_lead_is_alone(meta->lead) ? "disk" : "log");
}

void meta_failure_step(struct dfs_meta *meta)
{
    if (meta->failure_due == DFS_NEVER ||
        (meta->now < meta->failure_due && !meta_mirror_is_flushed(&meta->journal->mirror)))
        return;
    meta->failure_due = DFS_NEVER;
    dfs_trace_note(&meta->env, meta->failure, meta->failure_words);
}
