#include "core/data/store/missing.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Listing a large store takes minutes, so a pause of this many times its duration follows. */
#define PAUSE_FACTOR 4
/* All packs are opened within so many checks, unless there are more than that many for each. */
#define ROUNDS_MIN 4
#define OPENED_MAX 64

void data_missing_init(struct data_missing *missing, struct data_index *index, struct data_probe *probe,
                       const struct data_work *work)
{
    *missing = (struct data_missing){.index = index, .probe = probe, .work = work};
    dfs_mark_init(&missing->sampled, &index->blocks);
    dfs_mark_init(&missing->listed, &index->blocks);
}

/* Whether this server may have deleted the file itself. */
static bool is_changing(const struct data_missing *missing, const struct data_block *block)
{
    return block->removing || block->length_bytes == 0 || data_busy_has(&missing->work->writes, &block->id);
}

static int compare_name(const void *name, const void *entry)
{
    return strcmp(name, ((const struct dfs_disk_entry *)entry)->name);
}

static bool has_file(const struct dfs_disk_done *listing, const char *name)
{
    return listing->count > 0 &&
           bsearch(name, listing->entries, (size_t)listing->count, sizeof *listing->entries, compare_name) != NULL;
}

static void drop_unlisted(struct data_missing *missing, const struct dfs_disk_done *listing, dfs_time_ns began)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    char words[DFS_WORDS_BYTES_MAX];
    unsigned long long count = 0;
    bool has_packed = false;
    struct data_block *block;

    while ((block = data_block_before(&missing->listed)) != NULL) {
        dfs_mark_set(&missing->listed, block->order.prev);
        data_block_file_name(block, name);
        if (has_file(listing, name) || is_changing(missing, block) ||
            (block->place.pack != 0 && data_pack_get(missing->index->packs, block->place.pack)->since >= began))
            continue;
        has_packed |= block->place.pack != 0;
        data_block_say_bad(missing->probe->server, &block->id, DFS_BLOCK_MISSING);
        data_block_removed(missing->index, block);
        count++;
    }
    if (has_packed)
        data_damage_count(&missing->index->packs->damage);
    if (count == 0)
        return;
    (void)snprintf(words, sizeof words,
                   "%llu block file%s disappeared from the data directory and will be re-replicated; "
                   "if you put files back, restart this server",
                   count, count == 1 ? "" : "s");
    dfs_trace_note(&missing->probe->server->env, DFS_BLOCK_MISSING, words);
}

static void on_listed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_missing *missing = io->owner;
    const dfs_time_ns now = missing->probe->server->now_fair;

    missing->is_searching = false;
    missing->search_from = dfs_time_add(now, PAUSE_FACTOR * (now - io->submitted_at));
    /* Without the marker, the disk is unmounted and may still have the files. */
    if (done->status == DFS_OK && has_file(done, DATA_MARKER_NAME))
        drop_unlisted(missing, done, io->submitted_at);
    missing->probe->events->searched(missing->probe->owner);
}

void data_missing_search(struct data_missing *missing)
{
    struct data_probe *probe = missing->probe;

    if (missing->is_searching || !probe->marker->found || probe->marker->misses > 0)
        return;
    missing->is_postponed = probe->server->now_fair < missing->search_from;
    if (missing->is_postponed)
        return;
    missing->is_searching = true;
    dfs_mark_set(&missing->listed, missing->index->blocks.items.prev);
    data_io_submit(probe->server, &probe->server->disk.store_ios, on_listed, missing, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_LIST});
}

static void on_sampled(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_missing *missing = io->owner;
    const struct data_block *block = data_block_find(missing->index, &missing->sample);
    const bool has_failed = done->status == DFS_IO && block != NULL && !is_changing(missing, block);
    const bool was_repeated = io->tag != 0;

    missing->is_sampling = false;
    missing->repeats_sample = has_failed && !was_repeated;
    if (has_failed && was_repeated)
        missing->probe->events->unreadable(missing->probe->owner, &missing->sample);
    if (done->status == DFS_NOT_FOUND && block != NULL && !is_changing(missing, block))
        data_missing_search(missing);
}

/* Passes the blocks that share a file with the last sample. */
static void skip_same_file(struct data_missing *missing)
{
    const struct data_block *last = data_block_before(&missing->sampled);
    struct data_block *block;

    if (last == NULL || last->place.pack == 0)
        return;
    while ((block = data_block_behind(&missing->sampled)) != NULL && block->place.pack == last->place.pack)
        dfs_mark_set(&missing->sampled, &block->order);
}

static void sample_next(struct data_missing *missing)
{
    struct data_server *server = missing->probe->server;
    char name[DFS_FILE_NAME_BYTES_MAX];

    skip_same_file(missing);
    if (data_block_behind(&missing->sampled) == NULL)
        dfs_mark_rewind(&missing->sampled);
    const bool repeats = missing->repeats_sample;
    struct data_block *block =
        repeats ? data_block_find(missing->index, &missing->sample) : data_block_behind(&missing->sampled);

    missing->repeats_sample = false;
    if (block == NULL)
        return;
    dfs_mark_set(&missing->sampled, &block->order);
    /* Unreadable blocks have their own schedule of retries. */
    struct dfs_buf *buf = data_block_is_good(block) ? dfs_buf_new(&server->pool, 1) : NULL;

    if (buf == NULL)
        return;
    missing->sample = block->id;
    missing->is_sampling = true;
    dfs_block_name(&block->id, name);
    data_block_read(missing->index, &server->disk.store_ios, on_sampled, missing, repeats,
                    (struct dfs_disk_op){.verb = DFS_DISK_READ, .name = name, .buf = buf, .length = 1, .again = true});
    dfs_buf_unref(buf);
}

static void on_opened(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_missing *missing = io->owner;
    const struct data_pack *pack = data_pack_find(missing->index->packs, (uint32_t)io->tag);

    DFS_ASSERT(missing->opening > 0);
    missing->opening--;
    if (done->status == DFS_NOT_FOUND && pack != NULL && pack->block_bytes > 0)
        data_missing_search(missing);
}

/* An empty read tells whether the file exists, and usually needs no disk access. */
static void open_pack(struct data_missing *missing, const struct data_pack *pack)
{
    struct data_server *server = missing->probe->server;
    struct dfs_buf *buf = dfs_buf_new_forced(&server->store_pool, 1);
    char name[DFS_FILE_NAME_BYTES_MAX];

    missing->opening++;
    data_io_submit(server, &server->disk.store_ios, on_opened, missing, pack->id,
                   (struct dfs_disk_op){.verb = DFS_DISK_READ, .name = data_pack_name(pack->id, name), .buf = buf});
    dfs_buf_unref(buf);
}

static void open_packs(struct data_missing *missing)
{
    const struct data_packs *packs = missing->index->packs;
    const uint32_t period = (uint32_t)dfs_max((uint64_t)ROUNDS_MIN, packs->by_id.count / OPENED_MAX + 1);
    uint32_t position = missing->rounds++;

    for (const struct data_pack *pack = NULL; (pack = data_pack_next(packs, pack)) != NULL; position++) {
        if (pack->block_bytes > 0 && (data_pack_is_log(pack->id) || position % period == 0))
            open_pack(missing, pack);
    }
}

void data_missing_check(struct data_missing *missing)
{
    if (missing->opening == 0)
        open_packs(missing);
    if (missing->is_postponed)
        data_missing_search(missing);
    else if (!missing->is_sampling)
        sample_next(missing);
}
