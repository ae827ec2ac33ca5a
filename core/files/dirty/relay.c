#include "core/files/dirty/relay.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

struct fetch {
    struct dfs_list link; /* relay->fetches */
    struct files_adapter *adapter;
    struct files_call call;
    struct files_pipe pipe;
    struct files_join *join;
    uint8_t *bytes; /* in the pull's buffer */
    uint64_t count;
};

static void fetch_end(struct fetch *fetch, enum dfs_status status)
{
    dfs_files_call_drop(fetch->adapter, &fetch->call);
    dfs_files_pipe_close(fetch->adapter, &fetch->pipe);
    dfs_list_remove(&fetch->link);
    dfs_files_joined(fetch->join, status);
    dfs_free(fetch);
}

static void on_push(struct files_pipe *pipe, const struct files_push *push)
{
    struct fetch *fetch = dfs_container_of(pipe, struct fetch, pipe);

    DFS_ASSERT(push->offset + push->bytes <= fetch->count);
    memcpy(fetch->bytes + push->offset, push->buf->bytes + push->buf_offset, push->bytes);
    dfs_files_pushed(fetch->adapter, push->token, DFS_OK);
}

static void on_done(struct files_call *call, const struct dfs_client_result *result)
{
    /* NOT_FOUND would tell the commit to try again without reusing the base, which needs the same bytes. */
    fetch_end(dfs_container_of(call, struct fetch, call), result->status == DFS_NOT_FOUND ? DFS_IO : result->status);
}

static void fetch_start(struct files_relay *relay, struct fetch *fetch, uint64_t from)
{
    static const struct files_pipe_ops ops = {.push = on_push};
    char path[DFS_PATH_BYTES_MAX + 1];

    fetch->join->open++;
    dfs_list_push(&relay->fetches, &fetch->link);
    dfs_files_pipe_open(fetch->adapter, &fetch->pipe, &ops);
    const struct dfs_client_get get = {.path =
                                           dfs_files_path_said(&relay->dirty->files->nodes, relay->dirty->node, path),
                                       .file = relay->base,
                                       .sink = fetch->pipe.number,
                                       .first = from,
                                       .last = from + fetch->count - 1,
                                       .use = DFS_GET_FOR_PUT};

    dfs_files_call_start(fetch->adapter, &fetch->call, DFS_CLIENT_GET, &get, on_done);
}

void dfs_files_relay_init(struct files_relay *relay, struct files_dirty *dirty)
{
    *relay = (struct files_relay){.dirty = dirty, .base = dirty->base};
    dfs_files_extents_init(&relay->ranges);
    dfs_list_init(&relay->fetches);
}

void dfs_files_relay_close(struct files_relay *relay)
{
    dfs_list_each(at, &relay->fetches) fetch_end(dfs_container_of(at, struct fetch, link), DFS_ABORTED);
    dfs_files_extents_close(&relay->ranges);
}

void dfs_files_relay_add(struct files_relay *relay, uint64_t from, uint64_t to, uint64_t at)
{
    for (uint64_t first = from, end; dfs_files_dirty_misses(relay->dirty, first, to, &first, &end); first = end)
        dfs_files_extents_put(&relay->ranges, at + (first - from), at + (end - from), first);
}

void dfs_files_relay_pull(struct files_relay *relay, const struct files_pull *pull, uint64_t bytes,
                          struct files_join *join)
{
    const uint64_t end = pull->offset + bytes;

    for (const struct files_extent *range = dfs_files_extents_find(&relay->ranges, pull->offset);
         bytes > 0 && range != NULL && range->from < end; range = dfs_files_extents_next(range)) {
        const uint64_t from = dfs_max(range->from, pull->offset);
        struct fetch *fetch = dfs_alloc(sizeof *fetch);

        *fetch = (struct fetch){.adapter = &relay->dirty->files->adapter,
                                .join = join,
                                .bytes = pull->buf->bytes + pull->buf_offset + (from - pull->offset),
                                .count = dfs_min(range->to, end) - from};
        fetch_start(relay, fetch, range->position + (from - range->from));
    }
}
