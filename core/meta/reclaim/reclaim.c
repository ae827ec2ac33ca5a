#include "core/meta/reclaim/reclaim.h"

#include "core/base/mem.h"
#include "core/meta/copies/safety.h"
#include "core/meta/reclaim/collect.h"
#include "core/meta/reclaim/round.h"
#include "core/meta/reclaim/settle.h"
#include "core/meta/reclaim/thin.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/session.h"

#define POLL_NS (50 * DFS_MILLISECONDS)
#define ROUTINE_NS (250 * DFS_MILLISECONDS)

/* One step frees all versions that a sync covers, so a slow journal must not collect more. */
#define UNSYNCED_MAX 1024

/* The pause after a round, for each unit of its survey's work, which takes about 300 ns. */
#define URGENT_PAUSE_NS 300
#define ROUTINE_PAUSE_NS 3000
#define FRUITLESS_PAUSE_NS 30000

static void reclaim_close(struct dfs_meta *meta)
{
    meta_round_free(meta->reclaim->round);
    meta_shortages_close(meta);
}

static bool may_expire(struct dfs_meta *meta)
{
    return !meta_deletions_are_held(meta) && meta_may_append(meta);
}

static void follow_commits(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    for (size_t i = 0; i < reclaim->commits_count; i++) {
        const struct meta_version *version = meta_namespace_file(meta->ns, &reclaim->commits[i].file);

        if (version == NULL || version->path == 0)
            continue;
        if (reclaim->round != NULL) /* the survey may have passed its slot */
            meta_ranks_add(&reclaim->round->ranks, version);
        if (reclaim->commits[i].has_overwritten && meta->config.trash_yields && may_expire(meta) &&
            meta_reclaim_is_routine(meta))
            meta_thin(meta, version);
    }
    dfs_free(reclaim->commits);
    reclaim->commits = NULL;
    reclaim->commits_count = 0;
}

static void end_round(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;
    const uint64_t work = reclaim->round->survey_work;

    reclaim->urgent_at = meta->now + POLL_NS + work * URGENT_PAUSE_NS;
    reclaim->routine_at =
        meta->now + ROUTINE_NS + work * (reclaim->round->expired > 0 ? ROUTINE_PAUSE_NS : FRUITLESS_PAUSE_NS);
    meta_round_free(reclaim->round);
    reclaim->round = NULL;
}

/* Routine rounds need no timer, because heartbeats wake the leader. */
static void poll_limits(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    reclaim->urgent_at = meta->now + POLL_NS;
    meta_collect_step(meta);
    reclaim->is_settling = meta_settle_step(meta);
    if ((!reclaim->is_asked && meta->now < reclaim->routine_at) || !may_expire(meta))
        return;
    reclaim->routine_at = meta->now + ROUTINE_NS;
    reclaim->round = meta_round_new(meta);
}

static dfs_time_ns reclaim_step(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    if (reclaim->commits_count > 0)
        follow_commits(meta);
    if (reclaim->round == NULL && meta->now >= reclaim->urgent_at)
        poll_limits(meta);
    if (reclaim->round == NULL)
        return reclaim->is_asked || reclaim->is_settling ? reclaim->urgent_at : DFS_NEVER;
    if (may_expire(meta) && meta->answers->calls < UNSYNCED_MAX)
        meta_round_step(reclaim->round);
    else if (!meta_deletions_are_held(meta))
        return meta->now + POLL_NS;
    if (reclaim->round->stage != META_ROUND_OVER && !meta_deletions_are_held(meta))
        return meta->now;
    end_round(meta);
    return reclaim->is_asked || reclaim->is_settling ? reclaim->urgent_at : DFS_NEVER;
}

const struct meta_task meta_reclaim_task = {.init = meta_shortages_init, .close = reclaim_close, .step = reclaim_step};
