#include "core/meta/persist/checkpoint_inside.h"

#include "core/base/assert.h"
#include "core/base/gate.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/presence.h"
#include "core/meta/persist/space.h"

#define AUTOMATIC_INTERVAL_MIN_BYTES 64000000

/* A segment reserves at most this; where checkpoints are rarer it grows by itself. */
#define SEGMENT_RESERVE_BYTES_MAX (64u * 1024 * 1024)

/* Reserved beyond that for records that are written while the next segment is created, or cannot be created because the disk is full. */
#define SEGMENT_SLACK_BYTES (1024u * 1024)

/* A checkpoint repairs a broken mirror. While the disk keeps failing, it is retried so often. */
#define MIRROR_REPAIR_EVERY_NS (30 * DFS_SECONDS)

static const char *const phase_names[CHECKPOINT_PHASE_COUNT] = {
#define X(name) #name,
    CHECKPOINT_PHASE_MAP(X)
#undef X
};

#define TO(phase) (1u << CHECKPOINT_##phase)
static const uint32_t phase_edges[CHECKPOINT_PHASE_COUNT] = {
    [CHECKPOINT_IDLE] = TO(ROTATING),
    [CHECKPOINT_ROTATING] = TO(CREATING) | TO(IDLE),
    [CHECKPOINT_CREATING] = TO(WALKING) | TO(GIVING_UP),
    [CHECKPOINT_WALKING] = TO(SETTLING) | TO(GIVING_UP),
    [CHECKPOINT_SETTLING] = TO(SYNCING),
    [CHECKPOINT_SYNCING] = TO(PUBLISHING) | TO(GIVING_UP),
    [CHECKPOINT_PUBLISHING] = TO(NAMING) | TO(GIVING_UP),
    [CHECKPOINT_NAMING] = TO(CLEANING) | TO(IDLE),
    [CHECKPOINT_CLEANING] = TO(IDLE),
    [CHECKPOINT_GIVING_UP] = TO(IDLE),
};
static const struct dfs_path paths[] = {
    {CHECKPOINT_IDLE, "journal", TO(ROTATING)},
    {CHECKPOINT_ROTATING, "disk", TO(CREATING) | TO(IDLE)},
    {CHECKPOINT_CREATING, "disk", TO(WALKING) | TO(GIVING_UP)},
    {CHECKPOINT_WALKING, "disk", TO(SETTLING) | TO(GIVING_UP)},
    {CHECKPOINT_SETTLING, "journal", TO(SYNCING)},
    {CHECKPOINT_SYNCING, "disk", TO(PUBLISHING) | TO(GIVING_UP)},
    {CHECKPOINT_PUBLISHING, "disk", TO(NAMING) | TO(GIVING_UP)},
    {CHECKPOINT_NAMING, "disk", TO(CLEANING) | TO(IDLE)},
    {CHECKPOINT_CLEANING, "disk", TO(IDLE)},
    {CHECKPOINT_GIVING_UP, "disk", TO(IDLE)},
};
#undef TO
const struct dfs_gate meta_checkpoint_gate = {
    "checkpoint", phase_names, phase_edges, CHECKPOINT_PHASE_COUNT, "a metadata checkpoint", DFS_GATE_PATHS(paths)};

/* Init and close ----------------------------------------------------------------------------------------- */

void meta_checkpoint_init(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = dfs_alloc_zero(sizeof *checkpoint);

    checkpoint->interval_min_bytes = AUTOMATIC_INTERVAL_MIN_BYTES;
    meta->checkpoint = checkpoint;
}

void meta_checkpoint_close(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    if (checkpoint == NULL)
        return;
    for (size_t i = 0; i < DFS_META_MOST_checkpoint_writes; i++)
        meta_checkpoint_write_drop(checkpoint, i);
    dfs_free(checkpoint->piece);
    dfs_free(checkpoint->segments.at);
    dfs_free(checkpoint->checkpoints.at);
    dfs_free(checkpoint);
    meta->checkpoint = NULL;
}

static void numbers_push(struct numbers *numbers, uint64_t number)
{
    if (numbers->count == numbers->room) {
        numbers->room = numbers->room == 0 ? 8 : numbers->room * 2;
        numbers->at = dfs_realloc_array(numbers->at, numbers->room, sizeof *numbers->at);
    }
    numbers->at[numbers->count++] = number;
}

void meta_checkpoint_found(struct dfs_meta *meta, const uint64_t *segments, size_t segments_count,
                           const uint64_t *checkpoints, size_t checkpoints_count, uint64_t loaded,
                           uint64_t loaded_segment, uint64_t loaded_bytes)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    for (size_t i = 0; i < segments_count; i++)
        numbers_push(&checkpoint->segments, segments[i]);
    for (size_t i = 0; i < checkpoints_count; i++)
        numbers_push(&checkpoint->checkpoints, checkpoints[i]);
    /* The next one gets a number that no file has, also not one that has gone bad. */
    checkpoint->number = checkpoints_count == 0 ? 0 : checkpoints[checkpoints_count - 1];
    checkpoint->newest = loaded;
    checkpoint->newest_segment = loaded_segment;
    checkpoint->newest_bytes = loaded_bytes;
}

uint64_t meta_checkpoint_batch(const struct dfs_meta *meta)
{
    return meta->checkpoint->newest_batch;
}

void meta_checkpoint_batch_set(struct dfs_meta *meta, uint64_t batch)
{
    meta->checkpoint->newest_batch = batch;
}

uint64_t meta_checkpoint_bytes(const struct dfs_meta *meta)
{
    return meta->checkpoint->newest_bytes;
}

void meta_checkpoint_ask(struct dfs_meta *meta)
{
    meta->checkpoint->asked = true;
}

bool meta_checkpoint_is_running(const struct dfs_meta *meta)
{
    return meta->checkpoint->asked || meta->checkpoint->phase != CHECKPOINT_IDLE;
}

void meta_checkpoint_pin(struct dfs_meta *meta, struct meta_checkpoint_pin *ret_pin)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    DFS_ASSERT(checkpoint->newest == checkpoint->number && checkpoint->newest_segment == meta->journal->segment.number);
    checkpoint->pinned = checkpoint->newest;
    checkpoint->pinned_segment = checkpoint->newest_segment;
    *ret_pin = (struct meta_checkpoint_pin){.checkpoint = checkpoint->newest,
                                            .checkpoint_bytes = checkpoint->offset,
                                            .segment = checkpoint->newest_segment,
                                            .segment_bytes = meta_journal_synced_bytes(meta->journal)};
}

void meta_checkpoint_unpin(struct dfs_meta *meta)
{
    DFS_ASSERT(meta->checkpoint->pinned != 0);
    meta->checkpoint->pinned = 0;
}

bool meta_checkpoint_take_end(struct dfs_meta *meta, enum dfs_status *ret_status)
{
    if (!meta->checkpoint->ended)
        return false;
    meta->checkpoint->ended = false;
    *ret_status = meta->checkpoint->ended_status;
    return true;
}

/* Journal bytes between checkpoints. With a fixed interval, their total cost grows with the square of the state. */
static uint64_t interval_bytes(const struct dfs_meta *meta)
{
    if (meta->config.checkpoint_every_bytes != 0)
        return meta->config.checkpoint_every_bytes;
    return dfs_max(meta->checkpoint->interval_min_bytes, meta->checkpoint->newest_bytes / 2);
}

static uint64_t full_reserve(const struct dfs_meta *meta)
{
    const uint64_t every = interval_bytes(meta);
    const uint64_t most = SEGMENT_RESERVE_BYTES_MAX - SEGMENT_SLACK_BYTES;

    return (every < most ? every : most) + SEGMENT_SLACK_BYTES;
}

uint64_t meta_checkpoint_reclaimable_bytes(const struct dfs_meta *meta)
{
    const size_t count = meta->checkpoint->segments.count;

    return count > 2 ? (count - 2) * full_reserve(meta) : 0;
}

uint64_t meta_segment_reserve(const struct dfs_meta *meta)
{
    const uint64_t reserve = full_reserve(meta);
    const uint64_t half = meta->space->free_bytes / 2; /* the checkpoint needs room too */

    return half > 0 && half < reserve ? half : reserve;
}

static void enter(struct dfs_meta *meta, enum checkpoint_phase phase, const char *why)
{
    DFS_GATE(&meta->env, &meta_checkpoint_gate, meta->checkpoint->phase, phase, why);
}

/* The disk ----------------------------------------------------------------------------------------------- */

/* From here on only answers of what is submitted next count. */
static void answers_forget(struct meta_checkpoint *checkpoint)
{
    checkpoint->tokens++;
    checkpoint->waiting = 0;
    checkpoint->broken = false;
}

static void submit_temporary(struct dfs_meta *meta, enum dfs_disk_verb verb)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_checkpoint_temporary_name(meta->checkpoint, name);
    meta_checkpoint_submit(meta, 0, (struct dfs_disk_op){.verb = verb, .name = name});
}

static void checkpoint_end(struct dfs_meta *meta, enum dfs_status status, const char *why)
{
    enter(meta, CHECKPOINT_IDLE, why);
    DFS_ASSERT(!meta->checkpoint->ended);
    meta->checkpoint->ended = true;
    meta->checkpoint->ended_status = status;
}

static void give_up(struct dfs_meta *meta, const char *why)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    dfs_trace_note(&meta->env, DFS_IO,
                   "cannot write a metadata checkpoint; check the disk. Changes are still recorded in the journal");
    answers_forget(checkpoint);
    enter(meta, CHECKPOINT_GIVING_UP, why);
    submit_temporary(meta, DFS_DISK_REMOVE);
}

/* Phases ------------------------------------------------------------------------------------------------- */

static void checkpoint_begin(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_segment *left = &meta->journal->segment;

    if (!meta_journal_is_shared(meta->journal))
        meta_reread_add_segment(meta, &meta->presence->reread,
                                (struct meta_stored_file){left->number, left->offset, left->offset});
    checkpoint->batch = meta_journal_switch(meta->journal);
    checkpoint->segment = meta->journal->segment.number;
    if (meta_journal_is_shared(meta->journal))
        meta_mirror_rotate(&meta->journal->mirror);
    else
        numbers_push(&checkpoint->segments, checkpoint->segment);
    checkpoint->number++;
    meta_checkpoint_state_begin(meta);
    answers_forget(checkpoint);
    enter(meta, CHECKPOINT_CREATING, "disk");
    submit_temporary(meta, DFS_DISK_CREATE);
}

static bool has_damaged_mirror(const struct dfs_meta *meta)
{
    return meta->journal->mirror.broken || meta->journal->mirror.doubt_end > meta->checkpoint->newest_batch;
}

static bool is_due(const struct dfs_meta *meta)
{
    const bool repairs_mirror = has_damaged_mirror(meta) && meta->now >= meta->checkpoint->repair_at;

    /* A standby may have the blocks of a file already, and not the file: the next batch has it. */
    return !meta->records->halfway &&
           (meta->checkpoint->asked || repairs_mirror || meta->journal->bytes_since >= interval_bytes(meta));
}

/* The checkpoint is consistent only with the batches that were written meanwhile, so they must be on this disk too. */
static bool needs_mirror(const struct dfs_meta *meta)
{
    const struct meta_checkpoint *checkpoint = meta->checkpoint;

    return meta_journal_is_shared(meta->journal) && checkpoint->seen >= checkpoint->batch &&
           meta->journal->mirror.synced < checkpoint->seen;
}

bool meta_checkpoint_waits_for_mirror(const struct dfs_meta *meta)
{
    return meta->checkpoint->phase == CHECKPOINT_SETTLING && needs_mirror(meta) && !meta->journal->mirror.broken;
}

bool meta_checkpoint_is_publishing(const struct dfs_meta *meta)
{
    const enum checkpoint_phase phase = meta->checkpoint->phase;

    return phase == CHECKPOINT_SYNCING || phase == CHECKPOINT_PUBLISHING || phase == CHECKPOINT_NAMING ||
           phase == CHECKPOINT_CLEANING;
}

void meta_checkpoint_step(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    if (meta->journal->failed)
        return;
    if (checkpoint->phase == CHECKPOINT_IDLE && is_due(meta)) {
        checkpoint->asked = false;
        if (has_damaged_mirror(meta))
            checkpoint->repair_at = dfs_time_add(meta->now, MIRROR_REPAIR_EVERY_NS);
        meta->journal->bytes_since = 0; /* a failure is tried again only after as much more */
        enter(meta, CHECKPOINT_ROTATING, "journal");
        meta_journal_rotate(meta->journal, meta_segment_reserve(meta));
    }
    if (checkpoint->phase == CHECKPOINT_ROTATING) {
        if (meta_journal_can_switch(meta->journal)) {
            checkpoint_begin(meta);
        } else if (meta->journal->coming.phase == META_SEGMENT_NONE) {
            dfs_trace_note(&meta->env, DFS_IO,
                           "cannot create the next journal file, so the metadata checkpoint is postponed; "
                           "check the disk");
            checkpoint_end(meta, DFS_IO, "disk");
        }
    }
    if (checkpoint->phase == CHECKPOINT_WALKING && checkpoint->waiting < meta->config.bounds.checkpoint_writes &&
        !checkpoint->broken) {
        if (checkpoint->stage != STAGE_DONE)
            meta_checkpoint_write_piece(meta);
        else if (checkpoint->waiting == 0)
            enter(meta, CHECKPOINT_SETTLING, "disk");
    }
    if (checkpoint->phase == CHECKPOINT_SETTLING && meta->journal->synced >= checkpoint->seen &&
        !meta_checkpoint_waits_for_mirror(meta)) {
        checkpoint->broken = needs_mirror(meta);
        enter(meta, CHECKPOINT_SYNCING, "journal");
        submit_temporary(meta, DFS_DISK_SYNC);
    }
}

static void publish(struct dfs_meta *meta)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    char name2[DFS_FILE_NAME_BYTES_MAX];

    DFS_ASSERT(meta->checkpoint->stage == STAGE_DONE && meta->journal->synced >= meta->checkpoint->seen);
    meta_checkpoint_temporary_name(meta->checkpoint, name);
    meta_checkpoint_name(meta->checkpoint->number, name2);
    enter(meta, CHECKPOINT_PUBLISHING, "disk");
    meta_checkpoint_submit(meta, 0, (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name = name, .name2 = name2});
}

static void numbers_remove_below(struct dfs_meta *meta, struct numbers *numbers, uint64_t floor,
                                 void (*name_of)(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX]))
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    size_t kept = 0;

    for (size_t i = 0; i < numbers->count; i++) {
        if (numbers->at[i] >= floor) {
            numbers->at[kept++] = numbers->at[i];
            continue;
        }
        name_of(numbers->at[i], name);
        meta_checkpoint_submit(meta, 0, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
    }
    numbers->count = kept;
}

/* Removes files that nothing needs: older than the second newest checkpoint, and than the one that a backup reads. */
static void clean(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const bool pinned = checkpoint->pinned != 0 && checkpoint->pinned < checkpoint->older;

    /* What is left of a journal that was moved to the shared one. */
    if (meta_journal_is_shared(meta->journal)) {
        numbers_remove_below(meta, &checkpoint->checkpoints, pinned ? checkpoint->pinned : checkpoint->older,
                             meta_checkpoint_name);
        meta_mirror_trim(&meta->journal->mirror, checkpoint->older_batch);
        /* Before this server has led, the move may still fail. */
        if (meta->lead->has_led)
            numbers_remove_below(meta, &checkpoint->segments, UINT64_MAX, meta_segment_name);
        return;
    }

    numbers_remove_below(meta, &checkpoint->checkpoints, pinned ? checkpoint->pinned : checkpoint->older,
                         meta_checkpoint_name);
    numbers_remove_below(meta, &checkpoint->segments, pinned ? checkpoint->pinned_segment : checkpoint->older_segment,
                         meta_segment_name);
}

/* The checkpoint is on stable storage. The one before is kept with its segments, in case this one goes bad; older ones are removed. */
static void published(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct dfs_trace trace = {.kind = DFS_TRACE_CHECKPOINT, .a = meta_journal_position(meta->journal)};

    DFS_ASSERT(checkpoint->number > checkpoint->newest);
    checkpoint->older = checkpoint->newest;
    checkpoint->older_segment = checkpoint->newest_segment;
    checkpoint->older_batch = checkpoint->newest_batch;
    checkpoint->newest = checkpoint->number;
    checkpoint->newest_segment = checkpoint->segment;
    checkpoint->newest_batch = checkpoint->batch;
    checkpoint->newest_bytes = checkpoint->offset;
    dfs_trace_put(&meta->env, &trace);
    enter(meta, CHECKPOINT_CLEANING, "disk");
    if (checkpoint->older != 0 || meta_journal_is_shared(meta->journal))
        clean(meta);
    if (checkpoint->waiting == 0)
        checkpoint_end(meta, DFS_OK, "disk");
}

void meta_checkpoint_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    const uint64_t slot = done->token - meta_checkpoint_token(checkpoint, 0);

    if (slot >= DFS_META_MOST_checkpoint_writes || checkpoint->waiting == 0)
        return;
    checkpoint->waiting--;
    checkpoint->broken = checkpoint->broken || done->status != DFS_OK;
    switch (checkpoint->phase) {
    case CHECKPOINT_CREATING:
        if (checkpoint->broken)
            give_up(meta, "disk");
        else
            enter(meta, CHECKPOINT_WALKING, "disk");
        return;
    case CHECKPOINT_WALKING:
        meta_checkpoint_write_drop(checkpoint, (size_t)slot);
        if (checkpoint->broken && checkpoint->waiting == 0)
            give_up(meta, "disk");
        return;
    case CHECKPOINT_SYNCING:
        if (checkpoint->broken)
            give_up(meta, "disk");
        else
            publish(meta);
        return;
    case CHECKPOINT_PUBLISHING:
        if (checkpoint->broken) {
            give_up(meta, "disk");
            return;
        }
        numbers_push(&checkpoint->checkpoints, checkpoint->number);
        enter(meta, CHECKPOINT_NAMING, "disk");
        meta_checkpoint_submit(meta, 0, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
        return;
    case CHECKPOINT_NAMING:
        /* Not on stable storage for certain: nothing older may go, and this one may yet vanish. */
        if (checkpoint->broken)
            checkpoint_end(meta, DFS_IO, "disk");
        else
            published(meta);
        return;
    case CHECKPOINT_CLEANING:
        /* A name that could not be removed is met again at the next start. */
        if (checkpoint->waiting == 0)
            checkpoint_end(meta, DFS_OK, "disk");
        return;
    case CHECKPOINT_GIVING_UP:
        checkpoint_end(meta, DFS_IO, "disk");
        return;
    case CHECKPOINT_IDLE:
    case CHECKPOINT_ROTATING:
    case CHECKPOINT_SETTLING:
        return; /* nothing was asked */
    case CHECKPOINT_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected checkpoint state");
}
