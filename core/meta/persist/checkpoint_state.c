/*
 * checkpoint_state.c - writes the state as records, in pieces.
 */
#include "core/meta/persist/checkpoint_inside.h"

#include "core/base/mem.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/shared.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/trash.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/services.h"
#include "core/meta/state/trees.h"

#include <stdio.h>
#include <string.h>

/* The disk ----------------------------------------------------------------------------------------------- */

void meta_checkpoint_temporary_name(const struct meta_checkpoint *checkpoint, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    char name[DFS_FILE_NAME_BYTES_MAX - 4];

    meta_checkpoint_name(checkpoint->number, ret_name);
    memcpy(name, ret_name, sizeof name);
    name[sizeof name - 1] = '\0';
    (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, "%s.tmp", name);
}

uint64_t meta_checkpoint_token(const struct meta_checkpoint *checkpoint, size_t slot)
{
    return META_DISK_TOKEN(META_DISK_CHECKPOINT, checkpoint->tokens * DFS_META_MOST_checkpoint_writes + slot);
}

void meta_checkpoint_submit(struct dfs_meta *meta, size_t slot, struct dfs_disk_op op)
{
    op.token = meta_checkpoint_token(meta->checkpoint, slot);
    meta->checkpoint->waiting++;
    meta->env.disk->submit(meta->env.ctx, &op);
}

void meta_checkpoint_write_drop(struct meta_checkpoint *checkpoint, size_t slot)
{
    struct dfs_buf *buf = checkpoint->writes[slot];

    DFS_ASSERT(slot < DFS_META_MOST_checkpoint_writes);
    checkpoint->writes[slot] = NULL;
    dfs_buf_unref(buf);
}

/* Pieces ------------------------------------------------------------------------------------------------- */

static void piece_write(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    struct dfs_buf *buf =
        dfs_buf_new_forced(&meta->journal->pool, meta_batch_room(checkpoint->piece_count - META_BATCH_HEADER_BYTES));
    const struct meta_batch batch = {.magic = META_MAGIC_CHECKPOINT,
                                     .number = ++checkpoint->chunk,
                                     .epoch = checkpoint->epoch,
                                     .synced = checkpoint->stage == STAGE_DONE ? checkpoint->seen : 0,
                                     .segment = checkpoint->number,
                                     .bytes = (uint32_t)(checkpoint->piece_count - META_BATCH_HEADER_BYTES),
                                     .records = checkpoint->piece_records};
    char name[DFS_FILE_NAME_BYTES_MAX];
    size_t slot = 0;
    size_t padded;

    while (checkpoint->writes[slot] != NULL)
        slot++;
    DFS_ASSERT(slot < DFS_META_MOST_checkpoint_writes);
    memcpy(buf->bytes, checkpoint->piece, checkpoint->piece_count);
    padded = meta_batch_seal(&batch, buf->bytes, buf->capacity);
    checkpoint->writes[slot] = buf;
    meta_checkpoint_temporary_name(checkpoint, name);
    meta_checkpoint_submit(
        meta, slot,
        (struct dfs_disk_op){
            .verb = DFS_DISK_WRITE, .name = name, .buf = buf, .offset = checkpoint->offset, .length = padded});
    checkpoint->offset += padded;
    checkpoint->piece_count = META_BATCH_HEADER_BYTES;
    checkpoint->piece_records = 0;
}

/* A record may pass the piece's length by its own: the room is for both. */
#define PIECE_ROOM (DFS_META_MOST_checkpoint_piece + META_RECORD_BYTES_MAX)

static void piece_put(struct dfs_meta *meta, enum meta_record_number number, const void *record)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    struct dfs_wr w = dfs_wr_make(checkpoint->piece + checkpoint->piece_count, PIECE_ROOM - checkpoint->piece_count);

    meta_record_encode(number, record, &w);
    DFS_ASSERT(!w.bad);
    checkpoint->piece_count += dfs_wr_count(&w);
    checkpoint->piece_records++;
    checkpoint->records++;
}

/* The state: each function writes at least one record, or moves the stage or its cursor on --------------- */

/* All servers of a shared journal must continue from its figure, or a failover would age the trash and snapshots. */
static uint64_t recorded_served_ms(const struct dfs_meta *meta)
{
    return meta_lead_is_alone(meta->lead) ? meta_served_ms(meta)
                                          : dfs_time_max(meta->served_ms, meta->records->trashed_ms);
}

static void write_head(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_r_checkpoint head = {.cluster = meta->config.cluster,
                                           .number = checkpoint->number,
                                           .epoch = checkpoint->epoch,
                                           .sequence = meta->ns->sequence,
                                           .batch = checkpoint->batch,
                                           .segment = checkpoint->segment,
                                           .position = meta_journal_position(meta->journal)};
    struct dfs_w_value values[DFS_META_SETTING_COUNT];
    const struct meta_r_settings settings = meta_settings_record(meta->settings, values);
    const struct meta_r_format format = meta_format_record(meta);
    const uint64_t served_ms = recorded_served_ms(meta);

    piece_put(meta, META_RECORD_CHECKPOINT, &head);
    piece_put(meta, META_RECORD_FORMAT, &format);
    piece_put(meta, META_RECORD_SERVED,
              &(struct meta_r_served){.served_ms = served_ms, .numbers_reserved = meta->numbers.reserved});
    piece_put(meta, META_RECORD_BACKUP, &meta->records->backup);
    piece_put(meta, META_RECORD_REBALANCE, &meta->records->rebalance);
    if (meta->records->features != 0)
        piece_put(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features});
    if (settings.values_count > 0 || settings.backup_recipient.count > 0 || settings.webhook.count > 0)
        piece_put(meta, META_RECORD_SETTINGS, &settings);
    if (meta->hosts->record.revision != 0)
        piece_put(meta, META_RECORD_HOSTS, &meta->hosts->record);
    if (meta->records->disputed_count > 0)
        piece_put(meta, META_RECORD_DISPUTED,
                  &(struct meta_r_disputed){.blocks = meta->records->disputed,
                                            .blocks_count = meta->records->disputed_count});
    if (meta->records->labels_count > 0)
        piece_put(
            meta, META_RECORD_LABELS,
            &(struct meta_r_labels){.labels = meta->records->labels, .labels_count = meta->records->labels_count});
    checkpoint->stage = STAGE_EPOCHS;
}

static void write_epoch(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_epoch *epoch;

    if (checkpoint->epoch_cursor >= meta->epochs->count) {
        checkpoint->stage = STAGE_NODES;
        return;
    }
    epoch = meta->epochs->at[checkpoint->epoch_cursor++];
    /* The batches behind the checkpoint tell of a takeover since its beginning. Until then their tags need the older mark. */
    const bool is_taken_over = meta->mark != checkpoint->mark;

    if (is_taken_over && epoch->mark == meta->mark)
        return;
    piece_put(meta, META_RECORD_EPOCH,
              &(struct meta_r_epoch){.mark = epoch->mark,
                                     .epoch = epoch->number,
                                     .batch_end = is_taken_over && epoch->mark == checkpoint->mark ? META_EPOCH_RUNS
                                                                                                   : epoch->batch_end,
                                     .ended_ms = epoch->ended_ms,
                                     .restoring = epoch->restoring,
                                     .cut = epoch->cut,
                                     .released = epoch->released,
                                     .beyond = epoch->beyond});
}

static void write_node(struct dfs_meta *meta)
{
    struct meta_r_node record;
    struct meta_r_server more;

    if (!meta_nodes_record_at(meta, &meta->checkpoint->node_cursor, &record)) {
        meta->checkpoint->stage = STAGE_KEY;
        return;
    }
    piece_put(meta, META_RECORD_NODE, &record);
    meta_server_record(meta_node_at(meta, record.number), &more);
    piece_put(meta, META_RECORD_SERVER, &more);
}

static void write_key(struct dfs_meta *meta)
{
    piece_put(meta, META_RECORD_KEY, &(struct meta_r_key){.key_id = meta->keys->newest});
    meta->checkpoint->account = meta_accounts_from(&meta->ns->accounts, 0);
    meta->checkpoint->stage = STAGE_BUCKETS;
}

static void write_bucket(struct dfs_meta *meta)
{
    const struct meta_r_bucket *bucket = meta_buckets_after(&meta->records->buckets, meta->checkpoint->bucket);

    if (bucket == NULL) {
        meta->checkpoint->stage = STAGE_QUOTAS;
        return;
    }
    piece_put(meta, META_RECORD_BUCKET, bucket);
    meta->checkpoint->bucket = bucket->folder;
}

static void write_quota(struct dfs_meta *meta)
{
    const struct meta_account *account = meta->checkpoint->account;

    if (account == NULL) {
        meta->checkpoint->stage = STAGE_SERVICES;
        return;
    }
    if (meta_account_is_limited(account))
        piece_put(meta, META_RECORD_QUOTA,
                  &(struct meta_r_quota){dfs_text_of(account->name), account->limits.files, account->limits.bytes,
                                         account->links_max != META_UNLIMITED, account->links_max});
    meta->checkpoint->account = meta_account_next(account);
}

static void write_service(struct dfs_meta *meta)
{
    struct meta_service *service = meta_services_after(meta->services, meta->checkpoint->service);
    struct meta_r_backup record = meta->records->backup;

    if (service == NULL) {
        meta->checkpoint->stage = STAGE_FOLDERS;
        return;
    }
    record.service = &service->entry;
    record.service_count = 1;
    record.reporter = service->reporter;
    piece_put(meta, META_RECORD_BACKUP, &record);
    meta->checkpoint->service = service->key;
}

/* A folder that is made after this one was passed is in the journal. */
static void write_folder(struct dfs_meta *meta)
{
    const struct meta_folder *folder = meta_folders_each(&meta->ns->folders, &meta->checkpoint->folder);
    struct meta_r_folder record;

    if (folder == NULL) {
        meta->checkpoint->stage = STAGE_PAGES;
        return;
    }
    meta_folder_record(meta->ns, folder, &record);
    piece_put(meta, META_RECORD_FOLDER, &record);
}

/* Newer pages are in the journal. */
static void write_page(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_page *page = meta_trees_page_from(meta->trees, checkpoint->page + 1);
    struct dfs_w_piece pieces[META_PAGE_ITEMS_MAX];
    struct dfs_w_child children[META_PAGE_ITEMS_MAX];

    if (page == NULL || page->id > checkpoint->page_last) {
        checkpoint->stage = STAGE_VERSIONS;
        return;
    }
    struct meta_r_page record = {.id = page->id, .level = (uint8_t)page->level, .pieces = pieces, .children = children};

    checkpoint->page = page->id;
    if (page->holders == 0)
        return;
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->level == 0)
            pieces[record.pieces_count++] = meta_slice_piece(meta->map, &page->slices[i]);
        else
            children[record.children_count++].page = page->children[i]->id;
    }
    piece_put(meta, META_RECORD_PAGE, &record);
}

static void put_blocks(struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    struct dfs_w_extent extents[DFS_META_MOST_checkpoint_extents];
    struct meta_r_blocks record = {.file = version->file.id, .first = checkpoint->block, .blocks = extents};

    while (record.blocks_count < meta->config.bounds.checkpoint_extents &&
           checkpoint->block < version->file.blocks_count) {
        const struct meta_block *block =
            meta_blockmap_block(meta->map, meta_file_at(&version->file, checkpoint->block++));

        extents[record.blocks_count++] = (struct dfs_w_extent){
            .generation = block->generation, .length_bytes = block->length_bytes, .crc32c = block->crc32c};
    }
    piece_put(meta, META_RECORD_BLOCKS, &record);
}

/* A page of whole runs. */
static void put_runs(struct dfs_meta *meta, const struct meta_version *version, const struct meta_layout *layout)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    struct dfs_w_stretch runs[DFS_META_MOST_checkpoint_extents];
    struct meta_r_runs record = {.file = version->file.id, .first = checkpoint->run, .runs = runs};

    while (record.runs_count < meta->config.bounds.checkpoint_extents && checkpoint->run < layout->runs_count) {
        const struct meta_run run = meta_layout_run(layout, checkpoint->run++);

        runs[record.runs_count++] = (struct dfs_w_stretch){.file = run.file, .first = run.first, .count = run.count};
    }
    piece_put(meta, META_RECORD_RUNS, &record);
}

/* A page of the blocks that others have of an expired file. */
static void put_left(struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    struct dfs_w_left left[DFS_META_MOST_checkpoint_extents];
    struct meta_r_nameless record = {.file = version->file.id,
                                     .blocks = version->file.blocks_count,
                                     .copies_wanted = version->file.copies_wanted,
                                     .ack = version->file.ack,
                                     .durability = version->file.durability,
                                     .secret = meta_seal_name(meta, version->secret),
                                     .account = meta_version_account_name(meta, version),
                                     .left = left};

    while (record.left_count < meta->config.bounds.checkpoint_extents &&
           checkpoint->block < version->file.blocks_count) {
        const uint32_t index = checkpoint->block++;
        const meta_block_no number = meta_file_at(&version->file, index);
        const struct meta_block *block = number == 0 ? NULL : meta_blockmap_block(meta->map, number);

        if (block != NULL)
            left[record.left_count++] = (struct dfs_w_left){.index = index,
                                                            .extent = {.generation = block->generation,
                                                                       .length_bytes = block->length_bytes,
                                                                       .crc32c = block->crc32c}};
    }
    piece_put(meta, META_RECORD_NAMELESS, &record);
}

static void put_properties(struct dfs_meta *meta, const struct meta_version *version)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    const struct meta_r_properties record = {.file = version->file.id,
                                             .properties = all,
                                             .properties_count = meta_version_properties(meta, version, all),
                                             .origin = meta_version_origin(meta, version)};

    if (record.properties_count > 0 || meta_origin_is_set(&record.origin))
        piece_put(meta, META_RECORD_PROPERTIES, &record);
}

static void put_unfinished(struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_r_unfinished *mark = meta_incomplete_find(&meta->records->incomplete, &version->file.id);

    if (mark != NULL)
        piece_put(meta, META_RECORD_UNFINISHED, mark);
}

static void version_begin(struct meta_checkpoint *checkpoint)
{
    checkpoint->block = 0;
    checkpoint->nameless = false;
    checkpoint->run = 0;
}

static void put_trashed(struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_trash *trash = meta_trash_at(meta->ns, version->trash);

    piece_put(meta, META_RECORD_TRASHED,
              &(struct meta_r_trashed){.file = version->file.id,
                                       .served_ms =
                                           dfs_time_min(meta_trash_since_ms(meta, version), recorded_served_ms(meta)),
                                       .is_hidden = meta_version_is_hidden(version),
                                       .parent_modified_ns = trash->parent_modified_ns,
                                       .original = trash->original});
}

static void write_version(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_version *version;
    struct meta_r_file_2 record;

    if (checkpoint->version > checkpoint->version_last) {
        checkpoint->stage = STAGE_SNAPSHOTS;
        return;
    }
    version = meta_version_at(meta->ns, checkpoint->version);
    /* Since a part of it was written, it may have gone, and another one come to its place. */
    if (!dfs_id_equal(&checkpoint->file, &version->file.id)) {
        version_begin(checkpoint);
        checkpoint->file = version->file.id;
    }
    /* Or it has expired. While that is on its way to the disk, newer versions may already be the only ones that have its blocks. */
    if ((version->file.flags & (META_FILE_NAMELESS | META_FILE_EXPIRING)) != 0 && !checkpoint->nameless) {
        version_begin(checkpoint);
        checkpoint->nameless = true;
    }
    if (checkpoint->nameless && checkpoint->block < version->file.blocks_count) {
        put_left(meta, version);
        return;
    }
    /* Not a free number, not an expiring version, and not a newer one, which is in the journal. */
    if (version->path != 0 && version->serial <= checkpoint->serial_last) {
        if (checkpoint->block < version->file.blocks_count) {
            put_blocks(meta, version);
            return;
        }
        const struct meta_layout *layout =
            (version->file.flags & META_FILE_COMPOSED) == 0 ? NULL : meta_layouts_find(meta->layouts, version->number);

        if (layout != NULL && checkpoint->run < layout->runs_count) {
            put_runs(meta, version, layout);
            return;
        }
        meta_version_record(meta, version, &record);
        record.runs = layout == NULL ? 0 : layout->runs_count;
        piece_put(meta, META_RECORD_FILE_2, &record);
        put_properties(meta, version);
        put_unfinished(meta, version);
        if (version->trash != 0)
            put_trashed(meta, version);
    }
    checkpoint->version++;
    version_begin(checkpoint);
}

static void write_snapshot(struct dfs_meta *meta)
{
    const struct meta_snapshot *snapshot = meta_snapshots_from(&meta->ns->snapshots, meta->checkpoint->tick + 1);

    if (snapshot == NULL) {
        meta->checkpoint->stage = STAGE_SCHEDULES;
        return;
    }
    struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];
    const struct meta_r_snapshot record = meta_snapshot_record(snapshot, holds);

    piece_put(meta, META_RECORD_SNAPSHOT, &record);
    meta->checkpoint->tick = snapshot->tick;
}

static void write_schedule(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_schedule *schedule =
        meta_schedules_after(&meta->ns->snapshots, checkpoint->schedule_folder, checkpoint->schedule_name);

    if (schedule == NULL) {
        checkpoint->stage = STAGE_ROWS;
        return;
    }
    const struct meta_r_schedule record = meta_schedule_record(schedule);

    piece_put(meta, META_RECORD_SCHEDULE, &record);
    checkpoint->schedule_folder = schedule->folder;
    memcpy(checkpoint->schedule_name, schedule->name, sizeof checkpoint->schedule_name);
}

static void write_row(struct dfs_meta *meta)
{
    const struct meta_row *row = meta_row_cursor_next(&meta->ns->rows, &meta->checkpoint->row);
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];

    if (row == NULL) {
        meta->checkpoint->stage = STAGE_SESSIONS;
        return;
    }
    const struct meta_past past = meta_past_of_row(row);
    const struct meta_r_row record = meta_row_record(meta, &past, properties);

    piece_put(meta, META_RECORD_ROW, &record);
}

/* Each session is followed by its holds. */
static void write_session(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_hold *hold = meta_holds_of_session(meta->sessions, checkpoint->session, checkpoint->hold);
    const struct meta_session *next = meta_sessions_after(meta->sessions, checkpoint->session);

    if (hold != NULL) {
        const struct meta_r_hold record = meta_hold_record(hold);

        piece_put(meta, META_RECORD_HOLD, &record);
        checkpoint->hold = hold->entry;
    } else if (next != NULL) {
        const struct meta_r_session record = meta_session_record(next);

        piece_put(meta, META_RECORD_SESSION, &record);
        checkpoint->session = next->id;
        checkpoint->hold = 0;
    } else {
        checkpoint->stage = STAGE_OUTCOMES;
        meta_outcomes_first(meta->outcomes);
    }
}

static void write_outcome(struct dfs_meta *meta)
{
    const struct meta_outcome *outcome = meta_outcomes_next(meta->outcomes);

    if (outcome == NULL) {
        meta->checkpoint->stage = STAGE_END;
        return;
    }
    piece_put(meta, META_RECORD_OUTCOME,
              &(struct meta_r_outcome){.operation = outcome->operation,
                                       .status = outcome->status,
                                       .version = outcome->version,
                                       .blocks = outcome->blocks,
                                       .replicas_durable = outcome->replicas_durable});
}

static void write_end(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct meta_r_checkpoint_end end = {
        .number = checkpoint->number, .records = checkpoint->records, .sequence = meta->ns->sequence};

    piece_put(meta, META_RECORD_CHECKPOINT_END, &end);
    checkpoint->seen = meta_journal_newest(meta->journal);
    checkpoint->stage = STAGE_DONE;
}

void meta_checkpoint_write_piece(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    while (checkpoint->stage != STAGE_DONE && checkpoint->piece_count < meta->config.bounds.checkpoint_piece) {
        switch (checkpoint->stage) {
        case STAGE_HEAD:
            write_head(meta);
            break;
        case STAGE_EPOCHS:
            write_epoch(meta);
            break;
        case STAGE_NODES:
            write_node(meta);
            break;
        case STAGE_KEY:
            write_key(meta);
            break;
        case STAGE_BUCKETS:
            write_bucket(meta);
            break;
        case STAGE_QUOTAS:
            write_quota(meta);
            break;
        case STAGE_SERVICES:
            write_service(meta);
            break;
        case STAGE_FOLDERS:
            write_folder(meta);
            break;
        case STAGE_PAGES:
            write_page(meta);
            break;
        case STAGE_VERSIONS:
            write_version(meta);
            break;
        case STAGE_SNAPSHOTS:
            write_snapshot(meta);
            break;
        case STAGE_SCHEDULES:
            write_schedule(meta);
            break;
        case STAGE_ROWS:
            write_row(meta);
            break;
        case STAGE_SESSIONS:
            write_session(meta);
            break;
        case STAGE_OUTCOMES:
            write_outcome(meta);
            break;
        case STAGE_END:
            write_end(meta);
            break;
        case STAGE_DONE:
            break;
        }
    }
    piece_write(meta);
}

void meta_checkpoint_state_begin(struct dfs_meta *meta)
{
    struct meta_checkpoint *checkpoint = meta->checkpoint;

    checkpoint->records = 0;
    checkpoint->chunk = 0;
    checkpoint->offset = 0;
    checkpoint->stage = STAGE_HEAD;
    checkpoint->epoch = meta->epoch;
    checkpoint->mark = meta_shared_mark_for(meta->journal, checkpoint->batch, meta->mark);
    checkpoint->epoch_cursor = 0;
    checkpoint->node_cursor = 0;
    checkpoint->bucket = 0;
    checkpoint->service = 0;
    checkpoint->folder = 0;
    checkpoint->page = 0;
    checkpoint->page_last = meta->trees->newest;
    checkpoint->tick = 0;
    checkpoint->schedule_folder = 0;
    checkpoint->row = (struct meta_row_cursor){.parent = 0};
    checkpoint->session = 0;
    checkpoint->version = 1;
    checkpoint->version_last = meta->ns->versions.used;
    checkpoint->serial_last = meta->ns->sequence;
    version_begin(checkpoint);
    checkpoint->piece_count = META_BATCH_HEADER_BYTES;
    checkpoint->piece_records = 0;
    if (checkpoint->piece == NULL)
        checkpoint->piece = dfs_alloc(PIECE_ROOM);
}
