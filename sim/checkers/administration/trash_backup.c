#include "sim/checkers/administration/trash_backup.h"

#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/sessions/session.h"

/* Without backup_recipient, a backup holds its files for at least this long. */
#define HELD_MS (UINT64_C(48) * 3600 * 1000)

static void forget(struct sim_backup_blocks *blocks)
{
    dfs_free(blocks->at);
    *blocks = (struct sim_backup_blocks){0};
}

/* A version after `sequence` may have been made in the same step, but after the backup. */
static void note_blocks(const struct dfs_meta *meta, uint64_t sequence, struct sim_backup_blocks *blocks)
{
    const struct meta_version *version;

    forget(blocks);
    blocks->taken_ms = meta->wall / DFS_MILLISECONDS;
    for (meta_version_no number = 1; (version = meta_namespace_each(meta->ns, &number)) != NULL;) {
        if (version->path == 0 || version->trash != 0 || !meta_version_is_public(version) || version->serial > sequence)
            continue;
        for (uint32_t i = 0, count = meta_version_blocks(meta, version); i < count; i++) {
            blocks->at = dfs_grow_array(blocks->at, blocks->count, sizeof *blocks->at);
            meta_block_id(meta, meta_version_block(meta, version, i), &blocks->at[blocks->count++]);
        }
    }
}

static bool lacks_block(const struct dfs_meta *meta, const struct sim_backup_blocks *blocks)
{
    for (size_t i = 0; i < blocks->count; i++)
        if (meta_block_find(meta, &blocks->at[i]) == 0)
            return true;
    return false;
}

static bool may_be_incomplete(const struct sim_trash_backup *self, const struct dfs_meta *meta)
{
    const bool is_old = meta->wall / DFS_MILLISECONDS > self->newest.taken_ms + HELD_MS;
    bool has_lacked_space = meta->clients->full_at != 0;

    for (const struct meta_account *at = meta_accounts_from(&meta->ns->accounts, 0); at != NULL;
         at = meta_account_next(at))
        has_lacked_space |= at->refused_at != 0;
    if (self->has_purged || has_lacked_space)
        return true;
    return meta->settings->backup_recipient[0] == '\0' && (is_old || self->had_no_trash);
}

/* Returns whether the newest backup is another one now. */
static bool follow_backups(struct sim_trash_backup *self, const struct dfs_meta *meta)
{
    const uint64_t recorded_ms = meta->records->backup.wall_ms;
    const uint64_t wall_ms = meta->wall / DFS_MILLISECONDS;

    if (meta->checkpoint->pinned != 0 && meta->checkpoint->pinned != self->pinned)
        note_blocks(meta, self->sequence, &self->begun);
    self->pinned = meta->checkpoint->pinned;
    self->sequence = meta->ns->sequence;
    /* The leader tells by its wall clock whether a version was removed after the backup. */
    if (wall_ms < self->begun.taken_ms)
        forget(&self->begun);
    if (self->newest.taken_ms != 0 && (self->newest.taken_ms != recorded_ms || wall_ms < recorded_ms))
        forget(&self->newest);
    if (self->begun.taken_ms == 0 || self->begun.taken_ms != recorded_ms)
        return false;
    forget(&self->newest);
    self->newest = self->begun;
    self->begun = (struct sim_backup_blocks){0};
    self->is_incomplete = false;
    return true;
}

void sim_trash_backup_after_step(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                                 dfs_time_ns deadline)
{
    struct sim_trash_backup *self = state;
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    (void)event, (void)deadline;
    if (meta == NULL || meta != sim_host_machine(host) || !meta_is_serving(meta))
        return;
    const bool may_have_lost = follow_backups(self, meta) || meta->counters.expired != self->expired;

    self->expired = meta->counters.expired;
    self->had_no_trash |= meta->config.trash_keep_ns == 0;
    if (self->newest.taken_ms == 0)
        return;
    const bool is_incomplete = meta->records->backup.is_incomplete != 0;

    if (is_incomplete && !self->is_incomplete && !may_be_incomplete(self, meta))
        sim_run_violation(
            run, "trash", host,
            "a file of the newest backup left the trash, although nothing was purged and no write lacked space");
    if (!is_incomplete && may_have_lost && lacks_block(meta, &self->newest))
        sim_run_violation(run, "trash", host,
                          "a block of the newest backup was deleted, but the backup does not count as incomplete");
    self->is_incomplete |= is_incomplete;
}

/* The next leader does not know of a backup that its client has not finished. */
void sim_trash_backup_on_metadata(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_trash_backup *self = state;

    (void)run, (void)host, (void)change;
    forget(&self->begun);
}

void sim_trash_backup_on_purge(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    (void)run, (void)seen, (void)when;
    ((struct sim_trash_backup *)state)->has_purged = true;
}

void sim_trash_backup_close(struct sim_run *run, void *state)
{
    struct sim_trash_backup *self = state;

    (void)run;
    forget(&self->begun);
    forget(&self->newest);
}
