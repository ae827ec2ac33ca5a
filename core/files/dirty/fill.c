#include "core/files/dirty/fill.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/files/dirty/backpressure.h"

#include <stdio.h>

/* What is there already is fetched once more if it is shorter than this: one request for many small gaps. */
#define SKIP_BYTES (UINT64_C(4) << 20)

struct files_fill {
    struct dfs_list link; /* dirty->fills */
    struct files_dirty *dirty;
    struct files_call call;
    struct files_pipe pipe;
    uint64_t from;
    uint64_t to;
};

/* Bytes on their way into the stage. The client may send more when they are there. */
struct arrival {
    struct files_join join;
    struct files_dirty *dirty;
    uint64_t token;
    uint64_t from;
    uint64_t to;
    bool is_incomplete; /* the stage had no room for some of them: they are not lost, but missing as before */
};

static void fill_free(struct files_fill *fill)
{
    struct dfs_files *files = fill->dirty->files;

    dfs_files_call_drop(&files->adapter, &fill->call);
    dfs_files_pipe_close(&files->adapter, &fill->pipe);
    dfs_list_remove(&fill->link);
    dfs_free(fill);
}

void dfs_files_fills_drop(struct files_dirty *dirty)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&dirty->fills)) != NULL)
        fill_free(dfs_container_of(at, struct files_fill, link));
}

static void on_arrived(struct files_join *join)
{
    struct arrival *arrival = dfs_container_of(join, struct arrival, join);
    struct files_dirty *dirty = arrival->dirty;

    if (join->status != DFS_OK)
        dfs_files_dirty_lose(dirty, arrival->from, arrival->to, join->status);
    dfs_files_pushed(&dirty->files->adapter, arrival->token, arrival->is_incomplete ? DFS_NO_SPACE : join->status);
    dirty->pins--;
    dfs_files_dirty_due(dirty);
    dfs_free(arrival);
}

/* Takes what is missing still: a program may have written there meanwhile. */
static void on_push(struct files_pipe *pipe, const struct files_push *push)
{
    struct files_fill *fill = dfs_container_of(pipe, struct files_fill, pipe);
    struct files_dirty *dirty = fill->dirty;
    struct arrival *arrival = dfs_alloc_zero(sizeof *arrival);
    uint64_t from;
    uint64_t to;

    *arrival = (struct arrival){.join = {.open = 1, .done = on_arrived},
                                .dirty = dirty,
                                .token = push->token,
                                .from = fill->from + push->offset,
                                .to = fill->from + push->offset + push->bytes};
    dirty->pins++;
    from = arrival->from;
    while (dfs_files_dirty_misses(dirty, from, arrival->to, &from, &to)) {
        uint64_t position;

        if (!dfs_files_stage_take(dirty->stage, to - from, &position)) {
            arrival->is_incomplete = true;
            break;
        }
        dfs_files_extents_put(&dirty->extents, from, to, position);
        dfs_files_stage_write(dirty->stage, position, push->buf, push->buf_offset + (from - arrival->from), to - from,
                              &arrival->join);
        from = to;
    }
    dfs_files_joined(&arrival->join, DFS_OK);
}

static const struct files_pipe_ops pipe_ops = {.push = on_push};

static void on_done(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_fill *fill = dfs_container_of(call, struct files_fill, call);
    struct files_dirty *dirty = fill->dirty;

    /* Programs may have filled the stage since the fetch began. A commit then relays the bytes instead. */
    dirty->fill_status = result->status == DFS_NO_SPACE ? DFS_OK : result->status;
    (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s", result->words);
    fill_free(fill);
    dfs_files_dirty_due(dirty);
    dfs_files_wake(&dirty->waiting, result->status, dirty->fill_words);
}

/* Goes on over what is there already, as long as that is short. */
static uint64_t end_of(const struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    uint64_t end = from;
    uint64_t gap_from = from;
    uint64_t gap_to;

    while (dfs_files_dirty_misses(dirty, gap_from, to, &gap_from, &gap_to) && gap_from - end <= SKIP_BYTES) {
        end = gap_to;
        gap_from = gap_to;
    }
    return end;
}

void dfs_files_fill(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    struct dfs_files *files = dirty->files;
    char path[DFS_PATH_BYTES_MAX + 1];
    struct files_fill *fill;

    DFS_ASSERT(from < to && from < dirty->base_bytes);
    dfs_list_each(at, &dirty->fills)
    {
        const struct files_fill *running = dfs_container_of(at, struct files_fill, link);

        if (running->from <= from && from < running->to)
            return;
    }
    if (to < from + files->config.bounds.fill && dfs_files_stage_can_spare(files, files->config.bounds.fill))
        to = from + files->config.bounds.fill;
    fill = dfs_alloc_zero(sizeof *fill);
    fill->dirty = dirty;
    fill->from = from;
    fill->to = end_of(dirty, from, to);
    dfs_list_push(&dirty->fills, &fill->link);
    dfs_files_pipe_open(&files->adapter, &fill->pipe, &pipe_ops);
    const struct dfs_client_get get = {.path = dfs_files_path_said(&files->nodes, dirty->node, path),
                                       .file = dirty->base,
                                       .sink = fill->pipe.number,
                                       .first = fill->from,
                                       .last = fill->to - 1,
                                       .ordered = true,
                                       .use = DFS_GET_OPEN_FILE};

    dfs_files_call_start(&files->adapter, &fill->call, DFS_CLIENT_GET, &get, on_done);
}
