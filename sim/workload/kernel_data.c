/* The calls of the simulated kernel on an open file. */
#include "sim/workload/kernel_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

#define READ_AHEAD_PAGES 4
#define WRITE_BYTES ((size_t)1024 * 1024)

static size_t least(uint64_t a, uint64_t b)
{
    return (size_t)(a < b ? a : b);
}

/* Reads ------------------------------------------------------------------------------------------------------------ */

static bool is_changing(struct sim_kernel *kernel, const struct inode *inode)
{
    dfs_list_each(at, &kernel->lockers)
    {
        const struct sim_call *other = dfs_container_of(at, struct sim_call, state.of_lockers);

        if (other->state.locked[0] == inode->node && other->kind != SIM_CALL_SYNC &&
            other->state.code != DFS_FILES_SEEK)
            return true;
    }
    return inode->invalidations_due + inode->invalidations_waiting > 0;
}

static void read_pages(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode, size_t first)
{
    size_t end = first;

    for (; end < first + READ_AHEAD_PAGES && end * PAGE_BYTES < inode->size_bytes; end++) {
        if (inode->pages[end].is_valid || inode->pages[end].is_locked)
            break;
        inode->pages[end].is_locked = true;
    }
    const struct dfs_files_read read = {
        .handle = call->file.handle, .offset = first * PAGE_BYTES, .bytes = (end - first) * PAGE_BYTES};

    call->state.page = first;
    call->state.pages = end - first;
    sim_kernel_send(kernel, call, DFS_FILES_READ, &read, sizeof read);
}

static void read_file(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode)
{
    struct sim_call_state *state = &call->state;
    const struct dfs_files_node node = {.node = inode->node};

    if (!state->has_begun) {
        state->has_begun = true;
        /* Without AUTO_INVAL_DATA, only a read beyond the known size refreshes the attributes. */
        if ((call->offset > inode->size_bytes || call->count > inode->size_bytes - call->offset) &&
            inode->valid_until <= now_of(kernel)) {
            sim_kernel_send(kernel, call, DFS_FILES_GET_ATTRIBUTES, &node, sizeof node);
            return;
        }
    }
    if (state->moved == 0)
        state->began_clock = ++kernel->clock;
    sim_pages_reserve(inode, inode->size_bytes);
    while (state->moved < call->count && call->offset + state->moved < inode->size_bytes) {
        const uint64_t at = call->offset + state->moved;
        const struct page *page = &inode->pages[at / PAGE_BYTES];
        const size_t bytes =
            least(least(call->count - state->moved, inode->size_bytes - at), PAGE_BYTES - at % PAGE_BYTES);

        if (!page->is_valid) {
            if (page->is_locked)
                sim_kernel_block(kernel, call);
            else
                read_pages(kernel, call, inode, (size_t)(at / PAGE_BYTES));
            return;
        }
        state->content = dfs_realloc_array(state->content, state->moved + bytes, 1);
        memcpy(state->content + state->moved, inode->bytes + at, bytes);
        state->moved += bytes;
    }
    /* Linux discards attributes that an invalidation has overtaken, so the read may have ended at an older size. */
    call->is_torn = inode->changed_clock > state->began_clock || is_changing(kernel, inode) || state->has_missed_end ||
                    (state->moved < call->count && inode->valid_until == 0);
    call->bytes = state->content;
    call->count = state->moved;
    sim_kernel_finish(kernel, call, DFS_OK);
}

static void pages_arrived(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode,
                          const struct dfs_files_result *result)
{
    const size_t end = (call->state.page + call->state.pages) * PAGE_BYTES;
    size_t at = call->state.page * PAGE_BYTES;

    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        DFS_ASSERT(piece->bytes <= end - at);
        memcpy(inode->bytes + at, piece->buf->bytes + piece->offset, piece->bytes);
        at += piece->bytes;
    }
    memset(inode->bytes + at, 0, end - at);
    for (size_t i = 0; i < call->state.pages; i++)
        inode->pages[call->state.page + i].is_valid = true;
    /* A short read reveals that the file has shrunk. */
    if (at < end && at < inode->size_bytes && inode->attributes_clock < call->state.clock && !inode->is_resizing) {
        inode->size_bytes = at;
        inode->attributes_clock = inode->changed_clock = ++kernel->clock;
    }
    call->state.has_missed_end |= at < end && at < inode->size_bytes;
}

/* Writes ----------------------------------------------------------------------------------------------------------- */

/*
 * Copies the next bytes into the page cache, and returns how many. A page that is written in part and was not cached
 * stays locked and ends the request. So an unaligned append is split after its first page.
 */
static size_t fill_pages(struct sim_call *call, struct inode *inode, size_t most)
{
    struct sim_call_state *state = &call->state;
    size_t filled = 0;

    sim_pages_reserve(inode, state->position + most);
    while (filled < most && state->pages == 0) {
        const uint64_t at = state->position + filled;
        struct page *page = &inode->pages[at / PAGE_BYTES];
        const size_t bytes = least(most - filled, PAGE_BYTES - at % PAGE_BYTES);

        memcpy(inode->bytes + at, call->bytes + state->moved + filled, bytes);
        filled += bytes;
        page->is_valid |= bytes == PAGE_BYTES;
        if (!page->is_valid) {
            page->is_locked = true;
            state->page = (size_t)(at / PAGE_BYTES);
            state->pages = 1;
        }
    }
    return filled;
}

static bool has_locked_page(const struct inode *inode, uint64_t offset, size_t bytes)
{
    for (uint64_t i = offset / PAGE_BYTES; i < inode->pages_count && i * PAGE_BYTES < offset + bytes; i++) {
        if (inode->pages[i].is_locked)
            return true;
    }
    return false;
}

/* Linux takes the bytes between its size and a write beyond it for a hole, even if that size is stale. */
static void zero_gap(struct inode *inode, uint64_t offset)
{
    const size_t end = least(offset, inode->pages_count * PAGE_BYTES);

    if (end > inode->size_bytes)
        memset(inode->bytes + inode->size_bytes, 0, end - inode->size_bytes);
}

static void write_file(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode)
{
    struct sim_call_state *state = &call->state;
    size_t bytes = least(call->count - state->moved, WRITE_BYTES);

    if (!state->has_begun) {
        state->has_begun = true;
        state->position = call->file.appends ? inode->size_bytes : call->offset;
        inode->is_resizing = !call->file.is_direct && state->position + call->count > inode->size_bytes;
        zero_gap(inode, state->position);
    }
    if (!call->file.is_direct) {
        if (has_locked_page(inode, state->position, bytes)) {
            sim_kernel_block(kernel, call);
            return;
        }
        bytes = fill_pages(call, inode, bytes);
    }
    inode->changed_clock = ++kernel->clock;
    state->buf = dfs_buf_new(&kernel->pool, bytes);
    DFS_ASSERT(state->buf != NULL);
    memcpy(state->buf->bytes, call->bytes + state->moved, bytes);
    state->buf->count = bytes;
    const struct dfs_files_write write = {.handle = call->file.handle,
                                          .offset = state->position,
                                          .buf = state->buf,
                                          .bytes = bytes,
                                          .appends = call->file.appends};

    sim_kernel_send(kernel, call, DFS_FILES_WRITE, &write, sizeof write);
}

static void written(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode, enum dfs_status status)
{
    struct sim_call_state *state = &call->state;
    const size_t bytes = state->buf->count;

    dfs_buf_unref(state->buf);
    state->buf = NULL;
    sim_pages_unlock(kernel, inode, call);
    if (status == DFS_OK) {
        state->position += bytes;
        state->moved += bytes;
    } else {
        sim_pages_drop(kernel, inode);
    }
    if (status == DFS_OK && state->moved < call->count) {
        if (call->stall_ns > 0)
            sim_kernel_sleep(kernel, call, call->stall_ns);
        else
            sim_kernel_resume(kernel, call);
        return;
    }
    if (state->moved > 0 && state->position > inode->size_bytes)
        inode->size_bytes = state->position;
    inode->is_resizing = false;
    sim_inode_outdate(kernel, inode);
    inode->changed_clock = kernel->clock;
    sim_kernel_finish(kernel, call, status);
}

static void truncated(struct sim_kernel *kernel, struct inode *inode, const struct dfs_files_result *result)
{
    inode->is_resizing = false;
    inode->changed_clock = ++kernel->clock;
    if (result->status == DFS_OK)
        sim_inode_refresh(kernel, &result->attributes, kernel->clock);
}

static void punch(struct sim_kernel *kernel, struct sim_call *call, struct inode *inode)
{
    const uint64_t end = call->offset + call->count;
    const struct dfs_files_set set = {.node = inode->node,
                                      .handle = call->file.handle,
                                      .sets = DFS_FILES_SETS_SIZE,
                                      .size_bytes = call->kind == SIM_CALL_ZERO ? end : 0,
                                      .only_extends = true,
                                      .zeros = {call->offset, end}};

    inode->is_resizing = call->kind == SIM_CALL_ZERO;
    sim_kernel_send(kernel, call, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set);
}

/* The reply to FALLOCATE has no attributes. */
static void punched(struct sim_kernel *kernel, const struct sim_call *call, struct inode *inode, bool is_ok)
{
    const uint64_t end = call->offset + call->count;

    inode->is_resizing = false;
    inode->changed_clock = ++kernel->clock;
    if (!is_ok)
        return;
    if (call->kind == SIM_CALL_ZERO && end > inode->size_bytes) {
        zero_gap(inode, end);
        inode->size_bytes = end;
    }
    sim_pages_zero(inode, call->offset, end);
    sim_inode_outdate(kernel, inode);
}

/* All -------------------------------------------------------------------------------------------------------------- */

void sim_data_advance(struct sim_kernel *kernel, struct sim_call *call)
{
    struct inode *inode = sim_inode_get(kernel, call->file.node);
    const struct dfs_files_handle handle = {.handle = call->file.handle, .owner = call->file.handle};
    const struct dfs_files_lock lock = {.handle = handle.handle,
                                        .owner = handle.owner,
                                        .pid = call->caller.pid,
                                        .range = call->range,
                                        .waits = call->waits};
    const struct dfs_files_set set = {
        .node = inode->node, .handle = handle.handle, .sets = DFS_FILES_SETS_SIZE, .size_bytes = call->offset};
    const struct dfs_files_seek seek = {handle.handle, call->offset, call->kind == SIM_CALL_SEEK_HOLE};

    if (call->kind != SIM_CALL_READ && call->kind != SIM_CALL_LOCK && !sim_kernel_lock(kernel, call, inode->node, 0))
        return;
    switch ((int)call->kind) {
    case SIM_CALL_READ:
        read_file(kernel, call, inode);
        return;
    case SIM_CALL_WRITE:
        write_file(kernel, call, inode);
        return;
    case SIM_CALL_TRUNCATE:
        inode->is_resizing = true;
        sim_kernel_send(kernel, call, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set);
        return;
    case SIM_CALL_PUNCH:
    case SIM_CALL_ZERO:
        punch(kernel, call, inode);
        return;
    case SIM_CALL_SEEK_DATA:
    case SIM_CALL_SEEK_HOLE:
        sim_kernel_send(kernel, call, DFS_FILES_SEEK, &seek, sizeof seek);
        return;
    case SIM_CALL_SYNC:
        sim_kernel_send(kernel, call, DFS_FILES_SYNC, &handle, sizeof handle);
        return;
    case SIM_CALL_CLOSE: /* it waits for running writes, but does not hold up later ones */
        sim_kernel_unlock(kernel, call);
        sim_kernel_send(kernel, call, DFS_FILES_FLUSH, &handle, sizeof handle);
        return;
    case SIM_CALL_LOCK:
        sim_kernel_send(kernel, call, DFS_FILES_LOCK, &lock, sizeof lock);
        return;
    default:
        dfs_unreachable("unexpected system call");
    }
}

void sim_data_answered(struct sim_kernel *kernel, struct sim_call *call, const struct dfs_files_result *result)
{
    struct inode *inode = sim_inode_get(kernel, call->file.node);
    const bool is_ok = result->status == DFS_OK;

    switch (call->state.code) {
    case DFS_FILES_WRITE:
        written(kernel, call, inode, result->status);
        return;
    case DFS_FILES_GET_ATTRIBUTES:
        if (is_ok)
            sim_inode_refresh(kernel, &result->attributes, call->state.clock);
        break;
    case DFS_FILES_READ:
        if (is_ok)
            pages_arrived(kernel, call, inode, result);
        sim_pages_unlock(kernel, inode, call);
        break;
    case DFS_FILES_SET_ATTRIBUTES:
        if (call->kind == SIM_CALL_TRUNCATE)
            truncated(kernel, inode, result);
        else
            punched(kernel, call, inode, is_ok);
        break;
    case DFS_FILES_SEEK:
        call->offset = result->count;
        break;
    case DFS_FILES_FLUSH:
        sim_kernel_release_later(kernel, &call->file);
        break;
    default:
        break;
    }
    if (is_ok && call->kind == SIM_CALL_READ)
        sim_kernel_resume(kernel, call);
    else
        sim_kernel_finish(kernel, call, result->status);
}
