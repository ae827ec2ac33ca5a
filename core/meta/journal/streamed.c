#include "core/meta/journal/streamed.h"

#include "core/meta/journal/tail.h"

void meta_streamed_send(struct meta_journal *journal)
{
    dfs_list_each(at, &journal->flight)
    {
        struct dfs_buf *buf = dfs_container_of(at, struct dfs_buf, link);
        struct meta_batch batch = meta_journal_header(journal, buf);

        /* A start applies what a later batch attests, and a new leader's inherited tail may never be committed. */
        batch.synced = journal->committed;
        buf->count = meta_batch_seal(&batch, buf->bytes, buf->capacity);
        meta_tail_put(journal, &batch, buf->bytes);
    }
    journal->lead->append_at = dfs_time_max(journal->lead->now, 1);
}

bool meta_streamed_land(struct meta_journal *journal, uint64_t reach)
{
    struct dfs_list *at;

    if (dfs_list_empty(&journal->flight) || reach < meta_tail_last(journal))
        return false;
    while ((at = dfs_list_pop(&journal->flight)) != NULL) {
        struct dfs_buf *buf = dfs_container_of(at, struct dfs_buf, link);

        meta_journal_count_shared(journal, buf->count);
        dfs_buf_unref(buf);
    }
    DFS_ASSERT(meta_tail_last(journal) >= journal->own); /* rule 5: an inherited tail is never committed alone */
    journal->synced = journal->committed = meta_tail_last(journal);
    journal->lead->append_at = 0;
    return true;
}
