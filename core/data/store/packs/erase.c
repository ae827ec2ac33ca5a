#include "core/data/store/packs/erase.h"

#include "core/base/mem.h"
#include "core/env/marks.h"

#include <stdlib.h>
#include <string.h>

#define FAILURES_MAX 3

static void on_disk(const struct data_io *io, const struct dfs_disk_done *done);

static void submit(struct data_erase *erase, data_io_done *done, struct dfs_disk_op op)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    op.name = data_pack_name(erase->pack->id, name);
    data_io_submit(erase->packs->server, &erase->ios, done, erase, 0, op);
}

void data_erase_stop(struct data_erase *erase)
{
    data_io_forget(&erase->ios);
    data_window_close(&erase->window);
    if (erase->pack != NULL)
        submit(erase, NULL, (struct dfs_disk_op){.verb = DFS_DISK_FORGET});
    erase->pack = NULL;
}

static void forget_deaths(struct data_pack *pack, uint32_t count)
{
    DFS_ASSERT(count <= pack->deaths_count);
    pack->deaths_count -= count;
    if (pack->deaths_count > 0) {
        memmove(pack->deaths, pack->deaths + count, pack->deaths_count * sizeof *pack->deaths);
        return;
    }
    dfs_free(pack->deaths);
    pack->deaths = NULL;
}

static void finish(struct data_erase *erase, enum dfs_status status)
{
    struct data_pack *pack = erase->pack;

    pack->failures = status == DFS_OK ? 0 : pack->failures + 1;
    if (status == DFS_OK)
        forget_deaths(pack, erase->count);
    else if (status == DFS_BLOCK_CORRUPT || pack->failures >= FAILURES_MAX)
        data_pack_replace(erase->packs, pack);
    else
        data_pack_erase_by(erase->packs, pack, erase->packs->server->now);
    data_erase_stop(erase);
    erase->done(erase, status);
}

static void write_zeros(struct data_erase *erase, struct data_death death)
{
    struct data_server *server = erase->packs->server;
    const uint32_t count = data_record_bytes(death.length_bytes) - DATA_ENTRY_BYTES;
    struct dfs_buf *buf = dfs_buf_new_forced(&server->store_pool, count);

    memset(buf->bytes, 0, count);
    server->counters.packs_written_bytes += count;
    erase->has_written = true;
    submit(erase, on_disk,
           (struct dfs_disk_op){
               .verb = DFS_DISK_WRITE, .buf = buf, .offset = death.offset + DATA_ENTRY_BYTES, .length = count});
    dfs_buf_unref(buf);
}

static bool is_record_of(const struct data_pack *pack, struct data_death death, const uint8_t *record)
{
    struct data_entry entry;

    return data_entry_decode(record, pack->header.salt, &entry) && entry.offset == death.offset &&
           entry.length_bytes == death.length_bytes;
}

/* Each record is read first: an earlier process may have erased it, or somebody may have replaced the file. */
static void erase_next(struct data_erase *erase)
{
    while (erase->next < erase->count) {
        const struct data_death death = erase->pack->deaths[erase->next];
        const uint32_t count = data_record_bytes(death.length_bytes);
        const uint8_t *record = data_window_get(&erase->window, death.offset, count);

        if (record == NULL)
            return;
        if (!is_record_of(erase->pack, death, record)) {
            if (!data_window_retry(&erase->window))
                finish(erase, DFS_BLOCK_CORRUPT);
            return;
        }
        erase->next++;
        if (!data_are_zeros(record + DATA_ENTRY_BYTES, count - DATA_ENTRY_BYTES)) {
            write_zeros(erase, death);
            return;
        }
    }
    if (!erase->has_written) {
        finish(erase, DFS_OK);
        return;
    }
    DFS_MARK(&erase->packs->server->env, PACK_ERASED);
    submit(erase, on_disk, (struct dfs_disk_op){.verb = DFS_DISK_SYNC});
}

static void on_disk(const struct data_io *io, const struct dfs_disk_done *done)
{
    if (done->status != DFS_OK || done->verb == DFS_DISK_SYNC)
        finish(io->owner, done->status);
    else
        erase_next(io->owner);
}

static void on_window(struct data_window *window, enum dfs_status status)
{
    struct data_erase *erase = dfs_container_of(window, struct data_erase, window);

    if (status == DFS_OK)
        erase_next(erase);
    else
        finish(erase, status);
}

void data_erase_init(struct data_erase *erase, struct data_packs *packs, struct data_marker *marker,
                     void (*done)(struct data_erase *erase, enum dfs_status status))
{
    *erase = (struct data_erase){.packs = packs, .done = done};
    dfs_list_init(&erase->ios);
    data_window_init(&erase->window, marker, on_window);
}

static int compare_offsets(const void *a, const void *b)
{
    const uint32_t left = ((const struct data_death *)a)->offset;
    const uint32_t right = ((const struct data_death *)b)->offset;

    return (left > right) - (left < right);
}

void data_erase_begin(struct data_erase *erase, struct data_pack *pack)
{
    DFS_ASSERT(erase->pack == NULL && pack->state == DATA_PACK_CLOSED && !pack->needs_rewrite);
    DFS_ASSERT(!data_pack_is_log(pack->id) && pack->deaths_count > 0);
    erase->pack = pack;
    erase->count = pack->deaths_count;
    erase->next = 0;
    erase->has_written = false;
    pack->erase_at = DFS_NEVER;
    qsort(pack->deaths, pack->deaths_count, sizeof *pack->deaths, compare_offsets);
    data_window_open(&erase->window, pack, 0);
    submit(erase, on_disk, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .reopens = true});
}
