#include "core/meta/journal/tail.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"

#include <string.h>

uint64_t meta_tail_position(const struct meta_journal *journal)
{
    const uint64_t last = meta_tail_last(journal);
    struct meta_batch batch = {.epoch = journal->epoch};

    if (meta_backlog_has(&journal->backlog, last))
        (void)meta_backlog_at(&journal->backlog, last, &batch);
    return batch.epoch << 40 | last;
}

bool meta_tail_differs(const struct meta_journal *journal, const struct meta_batch *batch, const uint8_t *bytes)
{
    struct meta_batch own;

    /* The header has the checksum of the records. */
    return meta_backlog_has(&journal->backlog, batch->number) &&
           memcmp(meta_backlog_at(&journal->backlog, batch->number, &own), bytes, META_BATCH_HEADER_BYTES) != 0;
}

static void feed(struct meta_journal *journal)
{
    struct meta_mirror *mirror = &journal->mirror;
    struct meta_batch batch;

    for (uint64_t number = dfs_max(mirror->added + 1, journal->backlog.first);
         number <= meta_tail_last(journal) && !mirror->broken; number++) {
        const uint8_t *bytes = meta_backlog_at(&journal->backlog, number, &batch);

        meta_mirror_add(mirror, number, bytes, meta_batch_room(batch.bytes));
    }
}

void meta_tail_put(struct meta_journal *journal, const struct meta_batch *batch, const uint8_t *bytes)
{
    DFS_ASSERT(batch->number > journal->committed && batch->number <= meta_tail_last(journal) + 1);
    if (meta_tail_differs(journal, batch, bytes)) {
        DFS_MARK(journal->env, STREAM_TAIL_CUT);
        meta_backlog_cut(&journal->backlog, batch->number);
        meta_mirror_cut(&journal->mirror, batch->number);
    }
    if (batch->number <= meta_tail_last(journal))
        return;
    meta_backlog_add(&journal->backlog, bytes, meta_batch_room(batch->bytes));
    feed(journal);
    meta_backlog_trim(&journal->backlog, journal->committed, journal->backlog_bytes);
}

dfs_time_ns meta_tail_step(struct meta_journal *journal, dfs_time_ns now, bool hurry)
{
    struct meta_mirror *mirror = &journal->mirror;
    const bool can_resume = mirror->broken && mirror->is_vital && mirror->added + 1 >= journal->backlog.first;

    if (mirror->added == 0) /* the start is still reading the files into the backlog */
        return DFS_NEVER;
    if (can_resume && now >= mirror->retry_at) {
        DFS_MARK(journal->env, STREAM_WRITE_RETRIED);
        meta_mirror_rotate(mirror);
    }
    feed(journal);
    const dfs_time_ns next = meta_mirror_step(mirror, now, hurry);

    return can_resume && mirror->broken ? dfs_time_min(next, dfs_time_max(mirror->retry_at, now + 1)) : next;
}
