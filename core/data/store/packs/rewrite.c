#include "core/data/store/packs/rewrite.h"

#include "core/base/mem.h"
#include "core/env/marks.h"

#include <stdio.h>
#include <string.h>

#define PIECE_BYTES (256u * 1024)

struct data_move {
    struct data_entry entry; /* in the new pack */
    struct data_place from;
};

static void plan_next(struct data_rewrite *rewrite);
static void on_disk(const struct data_io *io, const struct dfs_disk_done *done);

static void submit(struct data_rewrite *rewrite, struct dfs_disk_op op)
{
    op.name = op.verb == DFS_DISK_SYNC_DIR ? NULL : rewrite->temp;
    data_io_submit(rewrite->index->server, &rewrite->ios, on_disk, rewrite, 0, op);
}

void data_rewrite_stop(struct data_rewrite *rewrite)
{
    if (rewrite->temp[0] != '\0')
        submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE});
    data_io_forget(&rewrite->ios);
    data_window_close(&rewrite->scan.window);
    data_window_close(&rewrite->window);
    dfs_buf_unref(rewrite->out);
    dfs_free(rewrite->moves);
    rewrite->out = NULL;
    rewrite->moves = NULL;
    rewrite->temp[0] = '\0';
    rewrite->scanned = rewrite->moves_count = rewrite->parts = rewrite->written_bytes = 0;
    rewrite->has_damage = false;
}

static void finish(struct data_rewrite *rewrite, enum dfs_status status)
{
    data_rewrite_stop(rewrite);
    rewrite->done(rewrite, status);
}

/* NULL: it is a deletion, or the block was deleted or replaced. */
static struct data_block *block_of(const struct data_rewrite *rewrite, const struct data_move *move)
{
    struct data_block *block = data_block_find(rewrite->index, &move->entry.block);

    return block != NULL && block->place.pack == move->from.pack && block->place.offset == move->from.offset &&
                   block->length_bytes == move->entry.length_bytes
               ? block
               : NULL;
}

static uint32_t pack_bytes(const struct data_header *header)
{
    return header->index_offset + header->entries * DATA_ENTRY_BYTES + DATA_TRAILER_BYTES;
}

/* Publishing ------------------------------------------------------------------------------------------------------- */

static void adopt(struct data_rewrite *rewrite, struct data_pack *pack)
{
    DFS_MARK(&rewrite->index->server->env, PACK_PUBLISHED);
    pack->header = rewrite->header;
    pack->origin = DATA_ORIGIN_OWN;
    pack->stamp = data_packs_stamp(rewrite->index->packs);
    for (const struct data_move *move = rewrite->moves; move < rewrite->moves + rewrite->moves_count; move++) {
        const struct data_pack *source = data_pack_get(rewrite->index->packs, move->from.pack);
        struct data_block *block = block_of(rewrite, move);

        data_pack_note(pack, &move->entry);
        if (block != NULL) {
            data_block_move(rewrite->index, block, (struct data_place){pack->id, move->entry.offset});
        } else if (move->entry.length_bytes > 0) { /* it died during the rewrite */
            DFS_MARK(&rewrite->index->server->env, PACK_DELETED_DURING_REWRITE);
            pack->first_death = source->first_death < pack->first_death ? source->first_death : pack->first_death;
            data_pack_note_death(rewrite->index->packs, pack,
                                 (struct data_death){move->entry.offset, move->entry.length_bytes},
                                 !source->needs_rewrite);
        }
    }
}

/* After a failure, the new pack may exist or not. Either is consistent, and it is removed next. */
static void on_published(struct data_rewrite *rewrite, enum dfs_status status)
{
    struct data_packs *packs = rewrite->index->packs;

    if (rewrite->moves_count > 0) {
        struct data_pack *pack = data_pack_add(packs, rewrite->header.number, pack_bytes(&rewrite->header));

        packs->server->counters.packs_written_bytes += pack->bytes;
        if (status == DFS_OK) {
            adopt(rewrite, pack);
        } else {
            DFS_MARK(&rewrite->index->server->env, PACK_PUBLICATION_FAILED);
            data_pack_spend(pack);
        }
    }
    for (uint32_t i = 0; i < rewrite->sources_count && status == DFS_OK; i++)
        data_pack_spend(rewrite->sources[i]);
    if (status == DFS_OK)
        packs->covered = rewrite->header.covers;
    finish(rewrite, status);
}

/* Copying ---------------------------------------------------------------------------------------------------------- */

static void read_failed(struct data_rewrite *rewrite, uint32_t source, enum dfs_status status)
{
    DFS_MARK(&rewrite->index->server->env, PACK_SOURCE_UNREADABLE);
    rewrite->unreadable = data_pack_get(rewrite->index->packs, source);
    finish(rewrite, status);
}

/* false: the rewrite waits for the disk, or has failed. */
static bool copy_block(struct data_rewrite *rewrite, const struct data_move *move, uint8_t *ret_record)
{
    struct data_window *window = &rewrite->window;
    const uint32_t count = data_record_bytes(move->entry.length_bytes);

    if (window->id != move->from.pack)
        data_window_open(window, data_pack_get(rewrite->index->packs, move->from.pack), PIECE_BYTES);
    const uint8_t *record = data_window_get(window, move->from.offset, count);
    const bool is_intact = record != NULL && data_record_verifies(&move->entry, record);

    if (!is_intact && (record == NULL || data_window_retry(window)))
        return false;
    if (!is_intact && block_of(rewrite, move) != NULL) {
        DFS_MARK(&rewrite->index->server->env, PACK_DAMAGED_RECORD_COPIED);
        rewrite->has_damage = true;
        rewrite->probe->events->unreadable(rewrite->probe->owner, &move->entry.block);
        /* The sector may recover, so a pack waits until repair has replaced the block. A log is needed for that. */
        if (window->is_unreadable && !data_pack_is_log(window->id)) {
            read_failed(rewrite, window->id, DFS_IO);
            return false;
        }
    }
    memcpy(ret_record, record, count);
    return true;
}

/* Fills `out`, and writes it. */
static void copy_next(struct data_rewrite *rewrite)
{
    struct dfs_buf *out = rewrite->out;
    const uint32_t moves = rewrite->moves_count;

    for (; rewrite->parts < 2 * moves; rewrite->parts++) {
        const struct data_move *move =
            &rewrite->moves[rewrite->parts < moves ? rewrite->parts : rewrite->parts - moves];
        const uint32_t count = data_record_bytes(rewrite->parts < moves ? move->entry.length_bytes : 0);

        if (out->count + count + DATA_TRAILER_BYTES > out->capacity)
            break;
        if (count > DATA_ENTRY_BYTES && !copy_block(rewrite, move, out->bytes + out->count))
            return;
        data_entry_encode(&move->entry, rewrite->header.salt, out->bytes + out->count);
        out->count += count;
    }
    if (rewrite->parts == 2 * moves) {
        const struct data_stamp stamp = data_packs_stamp(rewrite->index->packs);

        data_trailer_encode(&stamp, &rewrite->header, rewrite->header.number, out->bytes + out->count);
        out->count += DATA_TRAILER_BYTES;
    }
    submit(rewrite, (struct dfs_disk_op){
                        .verb = DFS_DISK_WRITE, .buf = out, .offset = rewrite->written_bytes, .length = out->count});
    rewrite->written_bytes += (uint32_t)out->count;
    out->count = 0;
}

static void on_window(struct data_window *window, enum dfs_status status)
{
    struct data_rewrite *rewrite = dfs_container_of(window, struct data_rewrite, window);

    if (status == DFS_OK)
        copy_next(rewrite);
    else
        read_failed(rewrite, window->id, status);
}

static void on_disk(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_rewrite *rewrite = io->owner;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (done->verb == DFS_DISK_SYNC_DIR ||
        (done->verb == DFS_DISK_PUBLISH && done->status != DFS_OK && done->status != DFS_EXISTS)) {
        on_published(rewrite, done->status);
    } else if (done->status != DFS_OK) {
        finish(rewrite, done->status);
    } else if (rewrite->written_bytes < pack_bytes(&rewrite->header)) {
        copy_next(rewrite);
    } else if (done->verb == DFS_DISK_WRITE) {
        submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_SYNC});
    } else if (done->verb == DFS_DISK_SYNC && rewrite->has_damage) {
        submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .suspect = DFS_DISK_FLAG_SET});
    } else if (done->verb != DFS_DISK_PUBLISH) {
        submit(rewrite,
               (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name2 = data_pack_name(rewrite->header.number, name)});
    } else {
        rewrite->temp[0] = '\0';
        submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    }
}

static void create(struct data_rewrite *rewrite)
{
    struct data_packs *packs = rewrite->index->packs;
    struct data_header *header = &rewrite->header;
    const struct data_pack *first = rewrite->sources[0];
    const bool is_own_log = data_pack_is_log(first->id) && first->origin != DATA_ORIGIN_FOREIGN;
    char name[DFS_FILE_NAME_BYTES_MAX];

    *header = data_packs_new_header(packs);
    header->covers = is_own_log ? first->header.number : packs->covered;
    header->entries = rewrite->moves_count;
    header->index_offset = DATA_HEADER_BYTES;
    for (uint32_t i = 0; i < rewrite->moves_count; i++) {
        rewrite->moves[i].entry.offset = header->index_offset;
        rewrite->moves[i].entry.ends_group = false;
        header->index_offset += data_record_bytes(rewrite->moves[i].entry.length_bytes);
    }
    if (rewrite->moves_count == 0) { /* deletions are dropped, so the removal of their targets must be durable */
        submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
        return;
    }
    rewrite->out = dfs_buf_new_forced(&packs->server->store_pool,
                                      pack_bytes(header) < PIECE_BYTES ? pack_bytes(header) : PIECE_BYTES);
    rewrite->out->count = DATA_HEADER_BYTES;
    data_header_encode(header, header->number, rewrite->out->bytes);
    (void)snprintf(rewrite->temp, sizeof rewrite->temp, "%.20s.tmp-0", data_pack_name(header->number, name));
    submit(rewrite, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .length = pack_bytes(header)});
}

/* Planning --------------------------------------------------------------------------------------------------------- */

static void plan(struct data_rewrite *rewrite, struct data_move move)
{
    rewrite->moves = dfs_grow_array(rewrite->moves, rewrite->moves_count, sizeof *rewrite->moves);
    rewrite->moves[rewrite->moves_count++] = move;
}

/* A deletion must not overtake a new record of its block in a pack. One in a log comes later anyway, and might be
 * lost in a crash, which must not bring back the erased one. */
static bool is_deletion_needed(const struct data_rewrite *rewrite, const struct data_entry *entry)
{
    const struct data_block *block = data_block_find(rewrite->index, &entry->block);
    const bool is_packed = block != NULL && block->place.pack != 0 && !data_pack_is_log(block->place.pack);

    return rewrite->scan.pack->origin != DATA_ORIGIN_FOREIGN && entry->pass >= rewrite->horizon && !is_packed;
}

static void on_entry(struct data_scan *scan, const struct data_entry *entry)
{
    struct data_rewrite *rewrite = dfs_container_of(scan, struct data_rewrite, scan);
    const struct data_move move = {*entry, {scan->pack->id, entry->offset}};

    if (entry->length_bytes > 0 ? block_of(rewrite, &move) != NULL : is_deletion_needed(rewrite, entry))
        plan(rewrite, move);
}

/* Entries that were damaged after the start are known only to the index, which is slow to search. */
static void plan_unlisted(struct data_rewrite *rewrite, const struct data_pack *source)
{
    uint32_t bytes = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < rewrite->moves_count; i++) {
        if (rewrite->moves[i].from.pack == source->id && block_of(rewrite, &rewrite->moves[i]) != NULL)
            bytes += data_packed_bytes(rewrite->moves[i].entry.length_bytes);
    }
    if (bytes == source->block_bytes)
        return;
    for (uint32_t i = 0; i < rewrite->moves_count; i++) {
        if (rewrite->moves[i].from.pack != source->id || rewrite->moves[i].entry.length_bytes == 0)
            rewrite->moves[kept++] = rewrite->moves[i];
    }
    rewrite->moves_count = kept;
    for (const struct data_block *block = NULL; (block = data_block_next(rewrite->index, block)) != NULL;) {
        if (block->place.pack == source->id)
            plan(rewrite, (struct data_move){{.block = block->id, .length_bytes = block->length_bytes}, block->place});
    }
}

static void on_scanned(struct data_scan *scan, enum dfs_status status)
{
    struct data_rewrite *rewrite = dfs_container_of(scan, struct data_rewrite, scan);

    /* Lost deletions only bring back replicas that the metadata server deletes again. */
    if (status == DFS_UNAVAILABLE || (status != DFS_OK && scan->pack->block_bytes > 0)) {
        read_failed(rewrite, scan->pack->id, status);
        return;
    }
    plan_unlisted(rewrite, scan->pack);
    plan_next(rewrite);
}

static void plan_next(struct data_rewrite *rewrite)
{
    while (rewrite->scanned < rewrite->sources_count) {
        struct data_pack *source = rewrite->sources[rewrite->scanned++];

        DFS_ASSERT(source->state == DATA_PACK_CLOSED);
        rewrite->horizon =
            source->deletion_bytes > 0 ? data_packs_horizon(rewrite->index->packs, source) : DATA_PASS_NONE;
        if (source->block_bytes > 0 || source->last_deletion >= rewrite->horizon) {
            data_scan_begin(&rewrite->scan, source);
            return;
        }
    }
    create(rewrite);
}

void data_rewrite_init(struct data_rewrite *rewrite, struct data_index *index, struct data_probe *probe,
                       struct data_marker *marker, void (*done)(struct data_rewrite *rewrite, enum dfs_status status))
{
    *rewrite = (struct data_rewrite){.index = index, .probe = probe, .done = done};
    dfs_list_init(&rewrite->ios);
    data_scan_init(&rewrite->scan, marker, on_entry, on_scanned);
    data_window_init(&rewrite->window, marker, on_window);
}

void data_rewrite_begin(struct data_rewrite *rewrite)
{
    DFS_ASSERT(rewrite->sources_count > 0 && rewrite->scanned == 0);
    rewrite->unreadable = NULL;
    plan_next(rewrite);
}
