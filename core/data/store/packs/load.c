#include "core/data/store/packs/load.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/data/store/earlier.h"
#include "core/env/marks.h"

/* The age of deleted bytes is not stored, and a server may be restarted daily. */
#define ERASE_NS (3600 * DFS_SECONDS)

struct data_import {
    struct data_pack *pack;
    struct data_entry entry;
};

static void load_next(struct data_load *load);

static void report(const struct data_load *load, enum dfs_status status, const char *problem)
{
    data_damage_log(&load->index->packs->damage, load->pack->id, status, problem);
}

void data_load_stop(struct data_load *load)
{
    data_io_forget(&load->ios);
    data_window_close(&load->scan.window);
    dfs_free(load->files);
    dfs_free(load->imports);
    load->files = NULL;
    load->imports = NULL;
    load->files_count = load->imports_count = 0;
}

static void finish(struct data_load *load, enum dfs_status status)
{
    data_load_stop(load);
    load->done(load->owner, status);
}

static void list_block(struct data_load *load, const struct data_pack *pack, const struct data_entry *entry,
                       bool is_unverified)
{
    if (entry->length_bytes > 0)
        data_block_listed(load->index, &entry->block, data_record_bytes(entry->length_bytes) - DATA_ENTRY_BYTES,
                          is_unverified, (struct data_place){pack->id, entry->offset});
}

static void apply(struct data_load *load, const struct data_pack *pack, const struct data_entry *entry)
{
    struct data_block *block = data_block_find(load->index, &entry->block);

    if (block != NULL && block->place.pack == 0) {
        load->files = dfs_grow_array(load->files, load->files_count, sizeof *load->files);
        load->files[load->files_count++] = *block;
    }
    load->index->packs->pass = entry->pass;
    if (block != NULL) {
        block->is_overridden = !data_pack_is_log(pack->id) || !pack->is_suspect;
        data_block_unlist(load->index, block);
    }
    list_block(load, pack, entry, pack->is_suspect);
}

/* The block is verified, because the other store may have erased it. */
static void import(struct data_load *load, const struct data_pack *pack, const struct data_entry *entry)
{
    struct data_block *block = data_block_find(load->index, &entry->block);
    const struct data_pack *holder = block != NULL ? data_pack_find(load->index->packs, block->place.pack) : NULL;
    const bool is_same_store =
        holder != NULL && holder->origin == DATA_ORIGIN_FOREIGN && dfs_id_equal(&holder->stamp.node, &pack->stamp.node);

    if (is_same_store)
        data_block_unlist(load->index, block);
    if (is_same_store || block == NULL)
        list_block(load, pack, entry, true);
}

static void apply_log(struct data_load *load, struct data_pack *log)
{
    const bool is_foreign = log->origin == DATA_ORIGIN_FOREIGN;

    if (log->bytes == 0)
        data_pack_drop(load->index->packs, log);
    else if (log->entries_count == 0 || (!is_foreign && log->header.number <= load->index->packs->covered))
        data_pack_spend(log);
    for (uint32_t i = 0; i < log->entries_count && !is_foreign; i++)
        apply(load, log, &log->entries[i]);
}

static void import_log(struct data_load *load, const struct data_pack *log)
{
    for (uint32_t i = 0; i < log->entries_count && log->origin == DATA_ORIGIN_FOREIGN; i++)
        import(load, log, &log->entries[i]);
}

static void settle_file(struct data_index *index, const struct data_block *file)
{
    struct data_block *packed = data_block_find(index, &file->id);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (packed != NULL && (packed->durable || !file->durable)) {
        dfs_block_name(&file->id, name);
        data_io_submit(index->server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
        return;
    }
    if (packed != NULL) { /* no deletion covers this record */
        data_pack_erase_by(index->packs, data_pack_get(index->packs, packed->place.pack), index->server->now);
        data_block_unlist(index, packed);
    }
    data_block_listed(index, &file->id, file->file_bytes, !file->durable, file->place);
}

static void on_all_read(struct data_load *load)
{
    struct data_packs *packs = load->index->packs;
    const bool is_second_older = packs->logs[1].header.number < packs->logs[0].header.number;

    apply_log(load, &packs->logs[is_second_older]);
    apply_log(load, &packs->logs[!is_second_older]);
    packs->pass = 0;
    for (size_t i = 0; i < load->files_count; i++)
        settle_file(load->index, &load->files[i]);
    for (size_t i = 0; i < load->imports_count; i++)
        import(load, load->imports[i].pack, &load->imports[i].entry);
    import_log(load, &packs->logs[is_second_older]);
    import_log(load, &packs->logs[!is_second_older]);
    for (struct data_pack *pack = NULL; (pack = data_pack_next(packs, pack)) != NULL;) {
        if (data_pack_is_log(pack->id) || pack->erase_at != DFS_NEVER)
            data_pack_erase_by(packs, pack, dfs_time_add(packs->server->now, ERASE_NS));
    }
    finish(load, DFS_OK);
}

static void on_entry(struct data_scan *scan, const struct data_entry *entry)
{
    struct data_load *load = dfs_container_of(scan, struct data_load, scan);
    struct data_pack *pack = scan->pack;

    if (data_earlier_is_foreign(load->index->packs, pack))
        pack->origin = DATA_ORIGIN_FOREIGN;
    if (data_pack_is_log(pack->id)) {
        data_pack_note(pack, entry);
    } else if (pack->origin == DATA_ORIGIN_FOREIGN) {
        load->imports = dfs_grow_array(load->imports, load->imports_count, sizeof *load->imports);
        load->imports[load->imports_count++] = (struct data_import){pack, *entry};
    } else {
        data_pack_note(pack, entry);
        apply(load, pack, entry);
    }
}

static void skip_pack(struct data_load *load, enum dfs_status status)
{
    struct data_damage *damage = &load->index->packs->damage;

    load->skipped++;
    if (status == DFS_BLOCK_CORRUPT) {
        report(load, status,
               "has no valid header, so its blocks will be re-replicated; it will be removed once repair has finished. "
               "Check the disk");
        data_damage_add_corrupt(damage, load->pack->id);
        return;
    }
    report(load, status,
           "is unreadable, so its blocks will be re-replicated; check its permissions and the disk and restart this "
           "server, or delete the file once repair has finished");
    damage->unreadable++;
}

static void keep_file(struct data_load *load)
{
    struct data_packs *packs = load->index->packs;
    struct data_pack *pack = load->pack;

    if (load->scan.is_damaged) {
        DFS_MARK(&packs->server->env, PACK_DAMAGED_AT_START);
        report(load, DFS_BLOCK_CORRUPT, "is damaged or incomplete; its intact blocks are kept");
        data_damage_count(&packs->damage);
    } else if (pack->origin == DATA_ORIGIN_FOREIGN) {
        report(load, DFS_WRONG_CLUSTER, "comes from another data server; the blocks that this one lacks are imported");
    }
    if (load->scan.is_damaged || pack->origin == DATA_ORIGIN_FOREIGN)
        data_pack_replace(packs, pack);
    packs->number = (uint32_t)dfs_max(packs->number, pack->header.number);
    /* A log that was copied already is just copied again, whereas a foreign claim would discard its blocks. */
    if (pack->origin == DATA_ORIGIN_OWN)
        packs->covered = (uint32_t)dfs_max(packs->covered, pack->header.covers);
}

static void on_scanned(struct data_scan *scan, enum dfs_status status)
{
    struct data_load *load = dfs_container_of(scan, struct data_load, scan);
    struct data_packs *packs = load->index->packs;
    struct data_pack *pack = load->pack;
    const bool is_log = data_pack_is_log(pack->id);
    const bool is_skipped = !is_log && (status == DFS_IO || status == DFS_BLOCK_CORRUPT);

    if (is_skipped) {
        skip_pack(load, status);
    } else if (status == DFS_OK || status == DFS_BLOCK_CORRUPT) { /* a log that was being created has no header */
        keep_file(load);
    } else {
        report(load, status,
               "cannot be read; check the disk and the permissions. If you delete the file, its blocks "
               "are re-replicated");
        finish(load, status);
        return;
    }
    if (!is_log && (pack->origin == DATA_ORIGIN_UNSTAMPED || pack->origin == DATA_ORIGIN_UNKNOWN))
        packs->last_unstamped = pack->id;
    pack->is_reusable &= status == DFS_OK;
    load->pack = data_pack_next(packs, pack);
    if (is_skipped)
        data_pack_drop(packs, pack);
    load_next(load);
}

/* A read-only disk still serves the log's blocks. */
static void on_log_opened(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_load *load = io->owner;

    load->pack->is_reusable = done->status == DFS_OK;
    load->pack->is_suspect = done->status != DFS_OK;
    data_scan_begin(&load->scan, load->pack);
}

static void load_next(struct data_load *load)
{
    struct data_server *server = load->index->server;
    char name[DFS_FILE_NAME_BYTES_MAX];

    while (load->pack != NULL && data_pack_is_log(load->pack->id) && load->pack->bytes == 0)
        load->pack = data_pack_next(load->index->packs, load->pack);
    if (load->pack == NULL) {
        on_all_read(load);
    } else if (data_pack_is_log(load->pack->id)) { /* an earlier process may have left records unsynced */
        data_io_submit(server, &load->ios, on_log_opened, load, 0,
                       (struct dfs_disk_op){
                           .verb = DFS_DISK_CREATE, .name = data_pack_name(load->pack->id, name), .reopens = true});
        data_io_submit(server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name});
    } else {
        data_scan_begin(&load->scan, load->pack);
    }
}

static void on_names_synced(const struct data_io *io, const struct dfs_disk_done *done)
{
    if (done->status == DFS_OK)
        load_next(io->owner);
    else
        finish(io->owner, done->status);
}

void data_load_init(struct data_load *load, struct data_index *index, struct data_marker *marker)
{
    *load = (struct data_load){.index = index};
    dfs_list_init(&load->ios);
    data_scan_init(&load->scan, marker, on_entry, on_scanned);
}

void data_load_begin(struct data_load *load, void (*done)(void *owner, enum dfs_status status), void *owner)
{
    load->done = done;
    load->owner = owner;
    load->skipped = 0;
    load->pack = data_pack_next(load->index->packs, NULL);
    if (load->index->packs->bytes == 0)
        load_next(load);
    else /* a new pack makes its sources obsolete, so its name must be durable */
        data_io_submit(load->index->server, &load->ios, on_names_synced, load, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
}
