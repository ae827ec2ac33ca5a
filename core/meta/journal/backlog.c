#include "core/meta/journal/backlog.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

#define ROOM_FIRST_BYTES 8192
#define STARTS_FIRST 16

void meta_backlog_close(struct meta_backlog *backlog)
{
    dfs_free(backlog->bytes);
    dfs_free(backlog->starts);
    *backlog = (struct meta_backlog){.first = 0};
}

void meta_backlog_reset(struct meta_backlog *backlog, uint64_t next)
{
    DFS_ASSERT(next > 0);
    backlog->first = next;
    backlog->count = 0;
    backlog->batches = 0;
}

/* `number` may be the next batch. */
static size_t start_of(const struct meta_backlog *backlog, uint64_t number)
{
    DFS_ASSERT(number >= backlog->first && number - backlog->first <= backlog->batches);
    return meta_backlog_has(backlog, number) ? backlog->starts[number - backlog->first] : backlog->count;
}

static void resize(struct meta_backlog *backlog, size_t room)
{
    backlog->room = dfs_max(room, ROOM_FIRST_BYTES);
    backlog->bytes = dfs_realloc_array(backlog->bytes, backlog->room, 1);
}

void meta_backlog_add(struct meta_backlog *backlog, const uint8_t *bytes, size_t count)
{
    struct meta_batch batch;

    meta_batch_noted(bytes, &batch);
    DFS_ASSERT(batch.number == meta_backlog_last(backlog) + 1 && count == meta_batch_room(batch.bytes));
    if (backlog->count + count > backlog->room)
        resize(backlog, 2 * (backlog->count + count));
    if (backlog->batches == backlog->starts_room) {
        backlog->starts_room = dfs_max(2 * backlog->batches, STARTS_FIRST);
        backlog->starts = dfs_realloc_array(backlog->starts, backlog->starts_room, sizeof *backlog->starts);
    }
    backlog->starts[backlog->batches++] = backlog->count;
    memcpy(backlog->bytes + backlog->count, bytes, count);
    backlog->count += count;
}

void meta_backlog_cut(struct meta_backlog *backlog, uint64_t number)
{
    backlog->count = start_of(backlog, number);
    backlog->batches = (size_t)(number - backlog->first);
}

void meta_backlog_trim(struct meta_backlog *backlog, uint64_t droppable, size_t bytes_max)
{
    uint64_t first = backlog->first;

    if (backlog->count < 2 * bytes_max)
        return;
    while (first <= droppable && backlog->count - start_of(backlog, first) > bytes_max)
        first++;
    const size_t dropped = (size_t)(first - backlog->first);
    const size_t bytes = start_of(backlog, first);

    if (dropped == 0)
        return;
    backlog->first = first;
    backlog->batches -= dropped;
    backlog->count -= bytes;
    memmove(backlog->bytes, backlog->bytes + bytes, backlog->count);
    for (size_t i = 0; i < backlog->batches; i++)
        backlog->starts[i] = backlog->starts[i + dropped] - bytes;
    if (backlog->room > 8 * dfs_max(backlog->count, ROOM_FIRST_BYTES)) /* after a very large commit */
        resize(backlog, 4 * backlog->count);
}

const uint8_t *meta_backlog_at(const struct meta_backlog *backlog, uint64_t number, struct meta_batch *ret_batch)
{
    DFS_ASSERT(meta_backlog_has(backlog, number));
    const uint8_t *bytes = backlog->bytes + start_of(backlog, number);

    meta_batch_noted(bytes, ret_batch);
    return bytes;
}

size_t meta_backlog_span(const struct meta_backlog *backlog, uint64_t first, uint64_t *last, size_t bytes_max)
{
    const size_t start = start_of(backlog, first);
    uint64_t end = first + 1;

    DFS_ASSERT(first <= *last && meta_backlog_has(backlog, *last));
    while (end <= *last && start_of(backlog, end + 1) - start <= bytes_max)
        end++;
    *last = end - 1;
    return start_of(backlog, end) - start;
}
