#include "core/meta/copies/labels.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/arrival.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/replication.h"
#include "core/meta/state/trees.h"
#include "core/meta/copies/scan.h"
#include "core/base/minmax.h"
#include "core/meta/persist/folders.h"
#include "core/meta/server/task.h"

/* Surveys are a quarter of erasure_after apart, within these limits, and take at most a hundredth of the time. */
#define PAUSE_MIN_NS (5 * DFS_SECONDS)
#define PAUSE_MAX_NS (3600 * DFS_SECONDS)
#define PAUSE_WITH_FAST_DISKS_NS (60 * DFS_SECONDS)
#define PAUSE_TIMES 100
/* An operator accepts figures of this age, or of ten times the survey's duration. */
#define FRESH_NS DFS_SECONDS
#define FRESH_TIMES 10

/* Who uses the blocks of an origin. */
#define USED_UNLABELLED 1u
#define USED_CODED 2u
#define USED_REPLICATED 4u
#define USED_CHOSEN 8u /* a file with a replication of its own */
#define USED_FAST 16u  /* only by current versions, so that the trash and snapshots leave the fast disks */
#define USED_BITS 5

struct note {
    uint16_t serial;     /* the low bits of the origin's, because its number may go to another version */
    uint16_t place : 11; /* of the label that decides, or else of any */
    uint16_t used : USED_BITS;
};

struct survey {
    struct note *notes; /* by the number of the origin; NULL: there is none */
    meta_version_no last;
    struct meta_label_sums *sums;
};

struct meta_labels {
    struct survey done;
    struct survey next;
    uint32_t begun; /* counts the surveys */
    uint32_t ended;
    meta_version_no version; /* the cursors of `next` */
    meta_block_no block;     /* 0 while versions are visited */
    dfs_time_ns began_at;    /* mono */
    dfs_time_ns ended_at;
    bool is_asked;
};

static_assert(META_LABELS_MAX < 1 << 11, "struct note has 11 bits for a label");

static void survey_free(struct survey *survey)
{
    dfs_free(survey->notes);
    dfs_free(survey->sums);
    *survey = (struct survey){.notes = NULL};
}

static void labels_init(struct dfs_meta *meta)
{
    meta->labels = dfs_alloc_zero(sizeof *meta->labels);
}

static void labels_close(struct dfs_meta *meta)
{
    survey_free(&meta->labels->done);
    survey_free(&meta->labels->next);
    dfs_free(meta->labels);
    meta->labels = NULL;
}

/* Labels ----------------------------------------------------------------------------------------------------------- */

uint32_t meta_label_of(const struct dfs_meta *meta, uint64_t folder)
{
    const struct meta_records *records = meta->records;
    uint32_t low = 0;
    uint32_t high = records->labels_count;

    while (low < high) {
        const uint32_t middle = (low + high) / 2;

        if (records->labels[middle].folder == folder)
            return middle + 1;
        if (records->labels[middle].folder < folder)
            low = middle + 1;
        else
            high = middle;
    }
    return 0;
}

bool meta_label_set(struct dfs_meta *meta, uint64_t folder, enum dfs_label label)
{
    const struct meta_records *records = meta->records;
    struct dfs_w_folder_label labels[META_LABELS_MAX + 1];
    uint32_t count = 0;

    for (uint32_t i = 0; i < records->labels_count; i++) {
        if (records->labels[i].folder != folder &&
            meta_folders_find(&meta->ns->folders, records->labels[i].folder) != NULL)
            labels[count++] = records->labels[i];
    }
    if (label != DFS_LABEL_NONE) {
        uint32_t at = count++;

        for (; at > 0 && labels[at - 1].folder > folder; at--)
            labels[at] = labels[at - 1];
        labels[at] = (struct dfs_w_folder_label){.folder = folder, .label = (uint8_t)label};
    }
    if (count > META_LABELS_MAX)
        return false;
    DFS_MARK(&meta->env, STORAGE_LABEL_CHANGED);
    meta_append(meta, META_RECORD_LABELS, &(struct meta_r_labels){.labels = labels, .labels_count = count});
    survey_free(&meta->labels->done);
    survey_free(&meta->labels->next);
    return true;
}

static uint32_t nearest_label(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    uint32_t place = 0;

    for (; folder != NULL && place == 0; folder = meta_folder_parent(meta->ns, folder))
        place = meta_label_of(meta, folder->number);
    return place;
}

static enum dfs_label label_at(const struct dfs_meta *meta, uint32_t place)
{
    return place != 0 ? (enum dfs_label)meta->records->labels[place - 1].label : DFS_LABEL_NONE;
}

bool meta_path_is_fast(const struct dfs_meta *meta, struct dfs_text path)
{
    return meta->nodes->rooms.fast > 0 && meta->records->labels_count > 0 &&
           label_at(meta, nearest_label(meta, meta_path_shown_above(meta->ns, path))) == DFS_LABEL_FAST;
}

/* Fates ------------------------------------------------------------------------------------------------------------ */

static const struct meta_version *origin_of(const struct meta_file *file)
{
    return dfs_container_of_const(file, struct meta_version, file);
}

static struct note note_of(const struct survey *survey, const struct meta_file *file)
{
    const struct meta_version *origin = origin_of(file);
    const bool is_noted =
        origin->number <= survey->last && survey->notes[origin->number].serial == (uint16_t)origin->serial;

    return is_noted ? survey->notes[origin->number] : (struct note){.used = 0};
}

/* Why a block is not to be converted to shards; META_FATE_TO_SHARDS: it is. */
static enum meta_fate obstacle_of(const struct dfs_meta *meta, const struct meta_block *block, struct note note)
{
    const uint64_t age_ms = meta->wall / DFS_MILLISECONDS -
                            dfs_min(meta->wall / DFS_MILLISECONDS, meta_version_stored_ms(origin_of(block->file)));

    if ((note.used & USED_CODED) == 0)
        return (note.used & USED_REPLICATED) != 0 ? META_FATE_DONE : META_FATE_UNLABELLED;
    if ((note.used & USED_CHOSEN) != 0 || block->file->copies_wanted < 2 ||
        block->file->copies_wanted > META_STRIPE_REPLICAS)
        return META_FATE_CHOSEN;
    if (note.used != USED_CODED)
        return META_FATE_SHARED;
    if (block->length_bytes < meta->config.bounds.coded_bytes || block->generation > DFS_GENERATION_MAX)
        return META_FATE_SMALL;
    return age_ms < meta->config.erasure_after_ns / DFS_MILLISECONDS ? META_FATE_YOUNG : META_FATE_TO_SHARDS;
}

static enum meta_fate fate_of(const struct dfs_meta *meta, const struct survey *survey, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, number);
    const struct note note = note_of(survey, block->file);
    const enum meta_fate obstacle = obstacle_of(meta, block, note);

    if ((stripe != NULL || obstacle == META_FATE_TO_SHARDS) && meta_block_is_disputed(meta, number))
        return META_FATE_DAMAGED;
    if (stripe == NULL || (stripe->goal == META_GOAL_NONE && meta_stripe_is_empty(meta->map, stripe)))
        return obstacle == META_FATE_TO_SHARDS && block->queue == META_QUEUE_LOST ? META_FATE_DAMAGED : obstacle;
    /* Without a reason for either form, the block keeps the one that is complete. */
    if ((note.used & (USED_REPLICATED | USED_CHOSEN)) != 0 || block->file->copies_wanted > META_STRIPE_REPLICAS ||
        (obstacle != META_FATE_TO_SHARDS && stripe->has_replicas))
        return META_FATE_TO_REPLICAS;
    if (!stripe->can_be_made)
        return META_FATE_DAMAGED;
    return block->copies_count > 0 ? META_FATE_TO_SHARDS : META_FATE_DONE;
}

bool meta_labels_are_surveyed(const struct dfs_meta *meta)
{
    return meta->labels->done.notes != NULL;
}

uint32_t meta_labels_surveys(const struct dfs_meta *meta)
{
    return meta->labels->ended;
}

enum meta_fate meta_block_fate(const struct dfs_meta *meta, meta_block_no block)
{
    return fate_of(meta, &meta->labels->done, block);
}

const struct meta_label_sums *meta_label_sums(const struct dfs_meta *meta, uint32_t place)
{
    DFS_ASSERT(place <= meta->records->labels_count);
    return &meta->labels->done.sums[place];
}

uint64_t meta_labels_waiting(const struct dfs_meta *meta)
{
    const struct meta_label_sums *sums = meta->labels->done.sums;
    uint64_t bytes = 0;

    for (uint32_t i = 0; sums != NULL && i <= meta->records->labels_count; i++)
        bytes += sums[i].bytes[META_FATE_TO_SHARDS] + sums[i].bytes[META_FATE_TO_REPLICAS];
    return bytes;
}

static void move_bytes(struct dfs_meta *meta, struct survey *survey, meta_block_no number, enum meta_fate from)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct note note = note_of(survey, block->file);
    const enum meta_fate to = from == META_FATE_TO_SHARDS ? META_FATE_DONE : obstacle_of(meta, block, note);
    uint64_t *bytes = survey->sums[note.place].bytes;
    const uint64_t moved = dfs_min(bytes[from], block->length_bytes);

    bytes[from] -= moved;
    bytes[to] += moved;
}

void meta_labels_converted(struct dfs_meta *meta, meta_block_no block, enum meta_fate fate)
{
    if (meta_labels_are_surveyed(meta))
        move_bytes(meta, &meta->labels->done, block, fate);
}

/* Surveys ---------------------------------------------------------------------------------------------------------- */

static void add_use(struct survey *survey, const struct meta_file *file, struct note use)
{
    const struct meta_version *origin = origin_of(file);
    struct note note = note_of(survey, file);

    if (origin->number > survey->last)
        return;
    if (use.place != 0 && (note.used & USED_REPLICATED) == 0)
        note.place = use.place;
    note.used |= use.used;
    note.serial = (uint16_t)origin->serial;
    survey->notes[origin->number] = note;
}

/* Versions share most of their pages, so a page remembers the uses that this survey has noted for it. */
static uint32_t visit_page(struct dfs_meta *meta, struct meta_page *page, struct note use) // NOLINT(misc-no-recursion)
{
    const uint32_t stamp = meta->labels->begun << USED_BITS;
    const uint32_t before = page->labelled >> USED_BITS << USED_BITS == stamp ? page->labelled : stamp;
    uint32_t work = page->count;

    if ((before | use.used) == before)
        return 0;
    page->labelled = before | use.used;
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->level > 0)
            work += visit_page(meta, page->children[i], use);
        else
            add_use(&meta->labels->next, meta_blockmap_block(meta->map, page->slices[i].block)->file, use);
    }
    return work;
}

/* Returns a measure of the work. */
static uint32_t visit(struct dfs_meta *meta, const struct meta_version *name)
{
    const bool is_alias = (name->file.flags & META_FILE_ALIAS) != 0;
    const struct meta_version *version = is_alias ? meta_namespace_entry(meta->ns, name->entry) : name;

    if (name->path == 0 || version == NULL || !meta_version_is_regular(version))
        return 1;
    const uint32_t place =
        nearest_label(meta, meta_folder_at(&meta->ns->folders, meta_version_path(meta->ns, name)->folder));
    const enum dfs_label label = label_at(meta, place);
    uint32_t used = label == DFS_LABEL_CODED ? USED_CODED : label == DFS_LABEL_NONE ? USED_UNLABELLED : USED_REPLICATED;

    used |= label == DFS_LABEL_FAST && name->trash == 0 ? USED_FAST : 0;
    used |= version->file.choice != meta_choice_replicas(version->file.choice) ? USED_CHOSEN : 0;
    const struct note use = {.place = place & 0x7ffu, .used = used & 0x1fu};

    add_use(&meta->labels->next, &version->file, use);
    if (meta_version_is_sliced(version)) {
        struct meta_page *root = meta_trees_find(meta->trees, version->number)->root;

        return 1 + (root != NULL ? visit_page(meta, root, use) : 0);
    }
    if ((version->file.flags & META_FILE_COMPOSED) == 0)
        return 1;
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);

    for (uint32_t i = 0; i < layout->runs_count; i++)
        add_use(&meta->labels->next, layout->parts[i].file, use);
    return 1 + layout->runs_count;
}

static void count_block(struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    struct survey *survey = &meta->labels->next;

    if (block->file == NULL || meta_block_is_shard(meta->map, number))
        return;
    const struct note note = note_of(survey, block->file);

    if (note.used != 0 && (meta->nodes->rooms.fast > 0 || meta->repair->census.misclassed > 0))
        meta_repair_class_set(meta->repair, number,
                              (note.used & USED_FAST) != 0 ? META_CLASS_FAST : META_CLASS_STANDARD);
    const enum meta_fate fate = fate_of(meta, survey, number);
    const bool is_moved = fate == META_FATE_DONE && meta_repair_is_misclassed(meta->repair, number);

    survey->sums[note.place].bytes[is_moved ? META_FATE_TO_CLASS : fate] += block->length_bytes;
}

static void survey_begin(struct dfs_meta *meta)
{
    struct meta_labels *labels = meta->labels;

    labels->next.last = meta->ns->versions.used;
    labels->next.notes = dfs_alloc_zero_array((size_t)labels->next.last + 1, sizeof *labels->next.notes);
    labels->next.sums = dfs_alloc_zero_array((size_t)meta->records->labels_count + 1, sizeof *labels->next.sums);
    labels->begun++;
    labels->version = 1;
    labels->block = 0;
    labels->began_at = meta->now;
}

static void survey_end(struct dfs_meta *meta)
{
    struct meta_labels *labels = meta->labels;

    survey_free(&labels->done);
    labels->done = labels->next;
    labels->next = (struct survey){.notes = NULL};
    labels->ended++;
    labels->ended_at = meta->now;
    labels->is_asked = false;
    meta->nodes_stirred = true;
}

static void survey_continue(struct dfs_meta *meta)
{
    struct meta_labels *labels = meta->labels;

    for (uint32_t work = 0; work < meta->config.bounds.fsck_blocks; work++) {
        if (labels->block > meta->map->blocks.used) {
            survey_end(meta);
            return;
        }
        if (labels->block > 0) {
            count_block(meta, labels->block++);
            continue;
        }
        const struct meta_version *version = meta_namespace_each(meta->ns, &labels->version);

        if (version != NULL)
            work += visit(meta, version) - 1;
        else
            labels->block = 1;
    }
}

bool meta_labels_refresh(struct dfs_meta *meta)
{
    struct meta_labels *labels = meta->labels;
    const dfs_duration_ns took_ns = labels->ended_at - dfs_time_min(labels->ended_at, labels->began_at);

    labels->is_asked =
        !meta_labels_are_surveyed(meta) || meta->now - labels->ended_at > dfs_time_max(FRESH_NS, FRESH_TIMES * took_ns);
    return !labels->is_asked;
}

static dfs_time_ns survey_due(const struct dfs_meta *meta)
{
    const struct meta_labels *labels = meta->labels;
    const bool has_fast_disks = meta->nodes->rooms.fast > 0;
    const dfs_duration_ns pause_ns = dfs_time_min(dfs_time_max(meta->config.erasure_after_ns / 4, PAUSE_MIN_NS),
                                                  has_fast_disks ? PAUSE_WITH_FAST_DISKS_NS : PAUSE_MAX_NS);

    if (!labels->is_asked && meta->records->labels_count == 0 && meta->map->stripes.count == 0 && !has_fast_disks)
        return DFS_NEVER;
    if (labels->is_asked || !meta_labels_are_surveyed(meta))
        return meta->now;
    return labels->ended_at + dfs_time_max(pause_ns, PAUSE_TIMES * (labels->ended_at - labels->began_at));
}

static dfs_time_ns labels_step(struct dfs_meta *meta)
{
    struct meta_labels *labels = meta->labels;

    if (labels->next.notes == NULL) {
        /* The forms of the blocks are known only after the start, whose end causes another step. */
        if (!meta->nodes->warm || meta->scans->block != 0)
            return DFS_NEVER;
        if (meta->now < survey_due(meta))
            return survey_due(meta);
        survey_begin(meta);
    }
    survey_continue(meta);
    return meta->now;
}

const struct meta_task meta_labels_task = {.init = labels_init, .close = labels_close, .step = labels_step};
