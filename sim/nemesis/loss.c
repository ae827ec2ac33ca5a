#include "sim/nemesis/loss.h"

#include "sim/nemesis/nemesis_internal.h"
#include "sim/world/settings.h"
#include "sim/world/exemptions.h"
#include "sim/replicas/shards.h"

#include <string.h>

/* Twice the longest back-off of a client between two requests for a plan. */
#define BACK_OFF_NS (4 * DFS_SECONDS)

dfs_duration_ns sim_loss_timeout(const struct sim_run *run)
{
    return (dfs_duration_ns)run->cluster->options.settings.request_timeout_ns + BACK_OFF_NS;
}

static bool is_within_reach(struct sim_run *run, uint32_t data, dfs_duration_ns lately)
{
    const dfs_time_ns since = sim_copies_active_since(run, data);

    return since != DFS_NEVER && sim_world_now(run->world) - since >= lately &&
           !sim_nemesis_touches(run->nemesis, 2 + data, lately);
}

static enum sim_loss loss_of_block(struct sim_run *run, const struct sim_block *block, dfs_duration_ns lately)
{
    enum sim_loss loss = SIM_LOSS_GONE;

    for (uint32_t i = 0; i < block->holders_count && loss != SIM_LOSS_NONE; i++) {
        const uint32_t data = block->holders[i].data;

        if (sim_copies_has(run, data, block))
            loss = is_within_reach(run, data, lately) ? SIM_LOSS_NONE : SIM_LOSS_REACH;
    }
    if (loss != SIM_LOSS_NONE && sim_shards_on(run, block, NULL) >= DFS_SHARDS_NEEDED) {
        struct sim_host_set reached = {{0}};

        for (uint32_t data = 0; data < run->cluster->options.data; data++) {
            if (is_within_reach(run, data, lately))
                sim_host_set_add(&reached, 2 + data);
        }
        loss = sim_shards_on(run, block, &reached) >= DFS_SHARDS_NEEDED ? SIM_LOSS_NONE : SIM_LOSS_REACH;
    }
    return loss;
}

enum sim_loss sim_loss_of(struct sim_run *run, const struct sim_version *version, dfs_duration_ns lately)
{
    enum sim_loss worst = SIM_LOSS_NONE;

    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] == NULL)
            continue;
        const enum sim_loss loss = loss_of_block(run, version->blocks[i], lately);

        worst = loss > worst ? loss : worst;
    }
    return worst;
}

/* Is it there, or was it moved away since then? A reader goes on with what it has found. */
static bool was_at(const struct sim_version *version, const char *path, dfs_time_ns since)
{
    const struct sim_stay *stay = version->stays;

    while (stay != NULL && stay->until >= since && strcmp(stay->path, path) != 0)
        stay = stay->before;
    return sim_version_has_name(version, path) || (stay != NULL && stay->until >= since);
}

enum sim_loss sim_loss_of_path(struct sim_run *run, const char *path, dfs_time_ns since, dfs_duration_ns lately)
{
    const dfs_duration_ns trash = sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, since).min;
    const dfs_time_ns now = sim_world_now(run->world);
    enum sim_loss worst = SIM_LOSS_NONE;

    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!(version->committed || version->is_stranded) || !was_at(version, path, since))
            continue;
        if (version->removed && version->removed_at < since)
            continue;
        if (version->removed && (now - version->removed_at >= trash || version->is_purged))
            return SIM_LOSS_GONE; /* removed while it was read */
        const enum sim_loss loss = sim_loss_of(run, version, lately);

        worst = loss > worst ? loss : worst;
    }
    return worst;
}

static bool is_purged(const struct sim_run *run, const struct sim_version *version)
{
    (void)run;
    return version->is_purged;
}

/* What a backup lists is kept for trash_keep after it was replaced or removed, unless the trash is emptied. */
static bool has_outlived_backup(const struct sim_run *run, const struct sim_block *block)
{
    const dfs_time_ns taken_at = run->nemesis->restores.oldest_taken_at;

    if (taken_at == 0 || block->gone_at == 0)
        return false;
    return block->gone_at >= taken_at + sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, taken_at).min ||
           sim_copies_owner(run, &block->id, is_purged) != NULL;
}

static bool was_public(const struct sim_run *run, const struct sim_version *version)
{
    (void)run;
    return version->committed && (!version->is_hidden || version->changed_by->request.verb != SIM_TREE_TRASH);
}

static bool is_kept_after_restore(const struct sim_run *run, const struct sim_version *version)
{
    return version->committed && sim_copies_are_kept(run, version);
}

bool sim_loss_has_expired_since_restore(const struct sim_run *run, const struct dfs_block_id *block)
{
    const dfs_time_ns first_at = run->nemesis->restores.first_at;

    if (first_at == 0)
        return false;
    const dfs_duration_ns keep = sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, first_at).min;

    /* The clock of the metadata server may be a little fast. */
    const bool may_have_expired = sim_world_now(run->world) >= first_at + keep - keep / 100;

    return (may_have_expired || sim_copies_owner(run, block, is_purged) != NULL) &&
           sim_copies_owner(run, block, was_public) != NULL &&
           sim_copies_owner(run, block, is_kept_after_restore) == NULL;
}

bool sim_loss_of_block_is_unexcused(struct sim_run *run, const struct sim_block *block)
{
    return loss_of_block(run, block, 0) == SIM_LOSS_GONE && !sim_copies_was_taken(run, block) &&
           !SIM_EXEMPT(run, ACKED_BACKUP_OUTLIVED, has_outlived_backup(run, block));
}

bool sim_loss_of_version_is_by_faults(struct sim_run *run, const struct sim_version *version)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        const struct sim_block *block = version->blocks[i];

        if (block != NULL && sim_loss_of_block_is_unexcused(run, block))
            return false;
    }
    return true;
}

bool sim_loss_is_by_faults(struct sim_run *run, const char *path)
{
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (sim_version_is_live(version) && sim_version_has_name(version, path) &&
            !sim_loss_of_version_is_by_faults(run, version))
            return false;
    }
    return true;
}
