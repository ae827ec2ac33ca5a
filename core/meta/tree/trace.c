#include "core/meta/tree/trace.h"

#include "core/meta/server/reply.h"

static void change_synced(struct dfs_meta *meta, const struct meta_after *after)
{
    const struct dfs_trace trace = {.kind = (enum dfs_trace_kind)after->words[2],
                                    .block = {.file = after->id},
                                    .text = after->text.at,
                                    .text2 = after->text2.count == 0 ? NULL : after->text2.at,
                                    .a = after->words[0],
                                    .b = after->words[1]};

    dfs_trace_put(&meta->env, &trace);
}

void meta_trace_change(struct dfs_meta *meta, enum dfs_trace_kind kind, const struct dfs_id *file, struct dfs_text path,
                       struct dfs_text to_path, uint64_t size_bytes, uint64_t number)
{
    const struct meta_after after = {.id = *file, .words = {size_bytes, number, kind}, .text = path, .text2 = to_path};

    meta_after_sync(meta, change_synced, &after);
}

void meta_trace_committed(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, uint64_t size_bytes,
                          uint64_t number)
{
    meta_trace_change(meta, DFS_TRACE_COMMITTED, file, path, (struct dfs_text){.count = 0}, size_bytes, number);
}

void meta_trace_moved(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, struct dfs_text to_path,
                      uint64_t size_bytes, uint64_t number)
{
    meta_trace_change(meta, DFS_TRACE_MOVED, file, path, to_path, size_bytes, number);
}
