#include "core/meta/copies/replication.h"

#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/task.h"

/* Between an operator's request and its survey, so that one survey serves many pages. */
#define SURVEY_SOON_NS DFS_SECONDS
/* A survey is repeated no sooner than this, and than so many times its duration. */
#define SURVEY_AGAIN_NS (60 * DFS_SECONDS)
#define SURVEY_AGAIN_TIMES 100

/* Appending a record counts as so many visits. */
#define RECORD_WORK 16

static struct meta_version *origin_of(const struct dfs_meta *meta, meta_block_no block)
{
    return dfs_container_of(meta_blockmap_block(meta->map, block)->file, struct meta_version, file);
}

static void assign(struct dfs_meta *meta, const struct meta_version *origin, uint8_t copies_wanted, uint8_t choice)
{
    const uint8_t before = origin->file.copies_wanted;

    meta_append_group(meta);
    meta_append(meta, META_RECORD_REPLICATION, &(struct meta_r_replication){origin->file.id, copies_wanted, choice});
    if (copies_wanted < before)
        meta->replication->lowered_batch = meta_journal_newest(meta->journal);
    /* All blocks are evaluated when startup ends. */
    for (uint32_t i = 0; copies_wanted != before && meta->nodes->warm && i < origin->file.blocks_count; i++) {
        if (meta_file_at(&origin->file, i) != 0)
            meta_block_changed(meta, meta_file_at(&origin->file, i));
    }
}

static bool has_shared_block(const struct dfs_meta *meta, const struct meta_file *file)
{
    for (uint32_t i = 0; i < file->blocks_count; i++) {
        if (meta_layouts_holders(meta->layouts, meta_file_at(file, i)) > 0)
            return true;
    }
    return false;
}

bool meta_replication_choose(struct dfs_meta *meta, struct meta_version *version, uint8_t choice)
{
    struct meta_replication *replication = meta->replication;
    const uint8_t replicas = meta_choice_replicas(choice);
    const uint8_t wanted = meta_choice_wanted(choice, meta->config.replication);
    const uint32_t blocks = meta_version_blocks(meta, version);
    const bool is_new = choice != version->file.choice;
    uint8_t own = version->file.copies_wanted;
    bool has_surplus = false;
    bool is_raised = false;

    DFS_ASSERT(choice != 0 && meta_choice_is_valid(choice) && meta_version_is_regular(version));
    if (own < replicas || (own > wanted && !has_shared_block(meta, &version->file)))
        own = wanted;
    /* The choice is recorded last, because it promises that these are done. */
    for (uint32_t i = 0; i < blocks; i++) {
        const struct meta_version *origin = origin_of(meta, meta_version_block(meta, version, i));

        has_surplus |= (origin == version ? own : origin->file.copies_wanted) > wanted;
        if (origin == version || origin->file.copies_wanted >= replicas)
            continue;
        assign(meta, origin, replicas, origin->file.choice);
        is_raised = true;
    }
    if (is_new && (has_surplus || own > wanted)) {
        replication->is_asked = true;
        replication->due = dfs_time_min(replication->due, meta->now + SURVEY_SOON_NS);
    } else if (has_surplus && replication->due == DFS_NEVER) {
        replication->due = meta->now + SURVEY_AGAIN_NS;
    }
    if (!is_new && own == version->file.copies_wanted)
        return is_raised;
    assign(meta, version, own, choice);
    return true;
}

/* Surveys ---------------------------------------------------------------------------------------------------------- */

static void survey_begin(struct dfs_meta *meta)
{
    struct meta_replication *replication = meta->replication;

    replication->survey++;
    replication->last = meta->ns->versions.used;
    replication->notes = dfs_alloc_zero((size_t)replication->last + 1);
    replication->cursor = 1;
    replication->is_lowering = false;
    replication->has_surplus = false;
    replication->began_at = meta->now;
    replication->due = DFS_NEVER;
    replication->was_asked = replication->is_asked;
    replication->is_asked = false;
}

static void survey_end(struct dfs_meta *meta)
{
    struct meta_replication *replication = meta->replication;
    const dfs_duration_ns pause =
        dfs_time_max(SURVEY_AGAIN_NS, SURVEY_AGAIN_TIMES * (meta->now - replication->began_at));

    dfs_free(replication->notes);
    replication->notes = NULL;
    replication->was_asked = false;
    if (replication->has_surplus)
        replication->due = dfs_time_min(replication->due, meta->now + pause);
}

/* A number may have gone to a new version since. That was visited too, so its note is high enough. */
static uint32_t lower(struct dfs_meta *meta, const struct meta_version *origin)
{
    struct meta_replication *replication = meta->replication;
    const uint8_t note = replication->notes[origin->number];
    const uint8_t need = note & META_NEED_MASK;

    if ((note & META_NEED_HAS_SURPLUS) == 0 || (origin->file.flags & META_FILE_EXPIRING) != 0) {
        replication->has_surplus |= (note & META_NEED_HAS_SURPLUS) != 0;
        return 1;
    }
    /* If it is lowered, the next survey shows whether another of its holders needs fewer still. */
    replication->has_surplus = true;
    if (need >= origin->file.copies_wanted)
        return 1;
    assign(meta, origin, need, origin->file.choice);
    return RECORD_WORK + origin->file.blocks_count;
}

static void survey_continue(struct dfs_meta *meta)
{
    struct meta_replication *replication = meta->replication;

    for (uint32_t work = 0; work < meta->config.bounds.fsck_blocks;) {
        const struct meta_version *version = meta_namespace_each(meta->ns, &replication->cursor);

        if (version != NULL && version->number <= replication->last) {
            work += replication->is_lowering ? lower(meta, version) : meta_survey_visit(meta, version);
        } else if (!replication->is_lowering) {
            replication->is_lowering = true;
            replication->cursor = 1;
        } else {
            survey_end(meta);
            return;
        }
    }
}

static void replication_start(struct dfs_meta *meta)
{
    meta->replication->is_asked = meta->replication->has_choices;
    meta->replication->due = meta->replication->has_choices ? meta->now + SURVEY_SOON_NS : DFS_NEVER;
}

static dfs_time_ns replication_step(struct dfs_meta *meta)
{
    struct meta_replication *replication = meta->replication;

    if (replication->lowered_batch != 0 && meta->journal->synced >= replication->lowered_batch) {
        replication->lowered_batch = 0;
        meta->nodes_stirred = true;
    }
    if (replication->notes == NULL && meta->now < replication->due)
        return replication->due;
    if (meta_no_changes_now(meta) != NULL || meta_journal_is_full(meta->journal))
        return meta->now + SURVEY_SOON_NS;
    if (replication->notes == NULL)
        survey_begin(meta);
    survey_continue(meta);
    return replication->notes != NULL ? meta->now : dfs_time_max(replication->due, meta->now);
}

const struct meta_task meta_replication_task = {.start = replication_start, .step = replication_step};
