#include "core/meta/persist/replication.h"

#include "core/base/minmax.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/slices.h"
#include "core/meta/state/tally.h"

bool meta_choice_is_valid(uint8_t choice)
{
    const uint8_t replicas = meta_choice_replicas(choice);

    return choice == 0 || (replicas >= 1 && replicas <= DFS_REPLICAS_MAX && choice <= (META_CHOICE_BELOW | replicas));
}

/* Counting --------------------------------------------------------------------------------------------------------- */

static void recount(struct dfs_meta *meta, struct meta_version *version)
{
    const bool is_lowered = (version->file.choice & META_CHOICE_BELOW) != 0;
    const uint8_t least = meta_seal_lost_secret_of(meta, version) != 0 ? META_COUNTED_UNREADABLE
                          : is_lowered ? 0
                                       : meta_version_traits(meta, version).copies_least;

    if (least == version->file.counted)
        return;
    meta_tally_version(meta->ns, version, -1);
    version->file.counted = least & META_CHOICE_REPLICAS;
    meta_tally_version(meta->ns, version, 1);
}

bool meta_version_is_low(const struct dfs_meta *meta, const struct meta_version *version)
{
    return version->file.counted != 0 && version->file.counted < meta->config.replication;
}

static struct meta_affected counted_in(const struct meta_namespace *ns, uint32_t from, uint32_t to)
{
    struct meta_affected affected = {.files = 0};

    for (uint32_t i = from; i < to; i++) {
        affected.files += ns->by_replicas.current[i];
        affected.old_versions += ns->snapshots.by_tick.count > 0 ? ns->by_replicas.old[i] : 0;
    }
    return affected;
}

struct meta_affected meta_low_files(const struct dfs_meta *meta)
{
    return counted_in(meta->ns, 1, meta->config.replication);
}

struct meta_affected meta_unreadable_files(const struct dfs_meta *meta)
{
    return counted_in(meta->ns, META_COUNTED_UNREADABLE, META_COUNTED_UNREADABLE + 1);
}

/* Surveys ---------------------------------------------------------------------------------------------------------- */

static void note(struct meta_replication *replication, const struct meta_file *file, uint8_t need)
{
    const meta_version_no number = dfs_container_of_const(file, struct meta_version, file)->number;

    if (number > replication->last)
        return;
    const unsigned before = replication->notes[number];
    const unsigned surplus = need < file->copies_wanted ? META_NEED_HAS_SURPLUS : before & META_NEED_HAS_SURPLUS;

    replication->notes[number] = (uint8_t)(dfs_max(before & META_NEED_MASK, need) | surplus);
}

/* Versions share most of their pages. One that was visited with a higher need is visited again, to note its surplus. */
static uint32_t visit_page(struct dfs_meta *meta, struct meta_page *page, uint8_t need)
{
    struct meta_replication *replication = meta->replication;
    uint32_t work = page->count;

    if (page->survey == replication->survey && page->survey_need == need)
        return 0;
    page->survey = replication->survey;
    page->survey_need = need;
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->level > 0)
            work += visit_page(meta, page->children[i], need);
        else
            note(replication, meta_blockmap_block(meta->map, page->slices[i].block)->file, need);
    }
    return work;
}

uint32_t meta_survey_visit(struct dfs_meta *meta, const struct meta_version *version)
{
    const uint8_t choice = version->file.choice;
    const uint8_t need = choice != 0 ? meta_choice_wanted(choice, meta->config.replication) : META_NEED_UNCHANGED;

    if (version->path == 0)
        return 1;
    note(meta->replication, &version->file, need);
    if (meta_version_is_sliced(version)) {
        struct meta_page *root = meta_trees_find(meta->trees, version->number)->root;

        return 1 + (root != NULL ? visit_page(meta, root, need) : 0);
    }
    if ((version->file.flags & META_FILE_COMPOSED) == 0)
        return 1;
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);

    for (uint32_t i = 0; i < layout->runs_count; i++)
        note(meta->replication, layout->parts[i].file, need);
    return 1 + layout->runs_count;
}

/* Records ---------------------------------------------------------------------------------------------------------- */

void meta_replication_changed(struct dfs_meta *meta, struct meta_version *version)
{
    meta->replication->has_choices |= version->file.choice != 0;
    if (meta->ns->replaying || version->path == 0)
        return;
    recount(meta, version);
    if (meta->replication->notes != NULL)
        (void)meta_survey_visit(meta, version);
}

void meta_replication_replayed(struct dfs_meta *meta)
{
    struct meta_version *version;
    meta_version_no number = 1;

    while ((version = meta_namespace_each(meta->ns, &number)) != NULL) {
        if (version->path != 0)
            recount(meta, version);
    }
}

enum dfs_status meta_replication_apply(struct dfs_meta *meta, const struct meta_r_replication *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);

    if (!meta_choice_is_valid(record->choice))
        return DFS_BAD_REQUEST;
    if (version == NULL)
        return DFS_OK; /* it expired before the checkpoint reached it */
    version->file.copies_wanted = record->copies_wanted;
    version->file.choice = record->choice;
    meta_replication_changed(meta, version);
    return DFS_OK;
}

void meta_replication_inherit(const struct dfs_meta *meta, const struct meta_version *previous,
                              struct meta_r_file_2 *content)
{
    const uint8_t choice = previous->file.choice;
    const uint32_t setting = meta->config.replication;

    if (choice == 0 || content->choice != 0) /* a revived version has its own */
        return;
    if (choice != meta_choice_replicas(choice) || content->runs > 0 || content->is_sliced != 0) {
        content->choice = choice;
        content->copies_wanted = meta_choice_wanted(choice, setting);
    } else { /* the upload may have been opened before the setting and the file were raised */
        content->copies_wanted = (uint8_t)dfs_max(content->copies_wanted, dfs_min(choice, setting));
    }
}
