#include "core/data/store/packs/reset.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"

#include <string.h>

#define ZEROS_BYTES (256u * 1024)

enum step {
    STEP_REMOVE,
    STEP_CREATE,
    STEP_SYNC_NAME,
    STEP_OPEN,
    STEP_FIRST_HEADER,
    STEP_LAST_HEADER,
    STEP_SYNC, /* before the zeros: a crash must not leave just some records of the old pass */
    STEP_ZEROS,
    STEP_REOPEN, /* syncs the zeros, and drops them from the cache */
};

static void run_step(struct data_reset *reset, enum step step);

void data_reset_stop(struct data_reset *reset)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    data_io_forget(&reset->ios);
    if (reset->log != NULL)
        data_io_submit(reset->packs->server, NULL, NULL, NULL, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = data_pack_name(reset->log->id, name)});
    reset->log = NULL;
}

static void finish(struct data_reset *reset, enum dfs_status status)
{
    struct data_pack *log = reset->log;

    log->is_reusable = status == DFS_OK;
    if (status == DFS_OK) {
        log->state = DATA_PACK_OPEN;
        log->header = reset->header;
        log->origin = DATA_ORIGIN_OWN;
        log->stamp = data_packs_stamp(reset->packs);
        log->zeros_from = reset->erases ? DATA_PAGE_BYTES : log->zeros_from;
        log->check_at = 0;
        log->end = DATA_PAGE_BYTES;
        log->first_death = DATA_PASS_NONE;
        reset->log = NULL;
    }
    data_reset_stop(reset);
    reset->done(reset, status);
}

static uint32_t zeros_needed(const struct data_reset *reset)
{
    const struct data_pack *log = reset->log;
    const uint32_t end = (uint32_t)dfs_min(log->zeros_from + DATA_PAGE_BYTES, log->bytes);

    return reset->erases && reset->zeroed + DATA_PAGE_BYTES < end ? end - DATA_PAGE_BYTES - reset->zeroed : 0;
}

static void on_step(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_reset *reset = io->owner;
    struct data_pack *log = reset->log;
    const enum step step = (enum step)io->tag;
    const bool needs_zeros = zeros_needed(reset) > 0;

    if (step == STEP_REMOVE && (done->status == DFS_OK || done->status == DFS_NOT_FOUND)) {
        data_pack_drop(reset->packs, log);
    } else if (done->status != DFS_OK || step == STEP_REOPEN || (step == STEP_SYNC && !needs_zeros)) {
        finish(reset, done->status);
        return;
    }
    if (step == STEP_CREATE)
        data_pack_add(reset->packs, log->id, data_packs_unit(reset->packs))->state = DATA_PACK_SPENT;
    run_step(reset, step == STEP_ZEROS && needs_zeros ? STEP_ZEROS : step + 1);
}

static void write_zeros(const struct data_reset *reset, struct dfs_disk_op *op, uint32_t offset, uint64_t count)
{
    op->verb = DFS_DISK_WRITE;
    op->buf = dfs_buf_new_forced(&reset->packs->server->store_pool, count);
    op->offset = offset;
    op->length = count;
    memset(op->buf->bytes, 0, count);
}

static void run_step(struct data_reset *reset, enum step step)
{
    const struct data_pack *log = reset->log;
    const struct data_stamp stamp = data_packs_stamp(reset->packs);
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_disk_op op = {.verb = DFS_DISK_CREATE, .name = data_pack_name(log->id, name)};

    switch (step) {
    case STEP_REMOVE:
        op.verb = DFS_DISK_REMOVE;
        break;
    case STEP_CREATE:
        op.length = data_packs_unit(reset->packs);
        break;
    case STEP_SYNC_NAME:
        op = (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR};
        break;
    case STEP_OPEN:
    case STEP_REOPEN:
        op.reopens = true;
        break;
    case STEP_FIRST_HEADER:
        write_zeros(reset, &op, 0, DATA_PAGE_BYTES);
        data_header_encode(&reset->header, log->id, op.buf->bytes);
        break;
    case STEP_LAST_HEADER:
        write_zeros(reset, &op, log->bytes - DATA_PAGE_BYTES, DATA_PAGE_BYTES);
        data_trailer_encode(&stamp, &reset->header, log->id, op.buf->bytes + DATA_PAGE_BYTES - DATA_TRAILER_BYTES);
        break;
    case STEP_SYNC:
        op.verb = DFS_DISK_SYNC;
        break;
    case STEP_ZEROS:
        write_zeros(reset, &op, reset->zeroed, dfs_min((uint64_t)ZEROS_BYTES, zeros_needed(reset)));
        reset->zeroed += (uint32_t)op.length;
        break;
    }
    data_io_submit(reset->packs->server, &reset->ios, on_step, reset, step, op);
    dfs_buf_unref(op.buf);
}

static void on_marked(void *owner, enum dfs_status status)
{
    if (status == DFS_OK)
        run_step(owner, STEP_REMOVE);
    else
        finish(owner, status);
}

void data_reset_begin(struct data_reset *reset, struct data_pack *log)
{
    const bool is_reused = log->is_reusable && log->bytes == data_packs_unit(reset->packs);

    DFS_ASSERT(reset->log == NULL && log->state == DATA_PACK_SPENT);
    reset->log = log;
    reset->header = data_packs_new_header(reset->packs);
    reset->zeroed = DATA_PAGE_BYTES;
    reset->erases = !is_reused || log->erase_at <= reset->packs->server->now;
    if (reset->erases)
        log->erase_at = DFS_NEVER;
    if (!is_reused) {
        data_marker_convert(reset->marker, &reset->ios, on_marked, reset);
        return;
    }
    DFS_MARK(&reset->packs->server->env, PACK_LOG_REUSED);
    run_step(reset, STEP_OPEN);
}
