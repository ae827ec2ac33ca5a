#include "core/data/server/server.h"

#include "core/base/assert.h"

/* Until the first JOINED says how long the heartbeat interval is. */
#define STALL_TOLERANCE_FIRST_NS DFS_SECONDS

static uint32_t whole_chunks(uint32_t frame_bytes)
{
    if (frame_bytes < DFS_CHUNK_BYTES)
        return DFS_CHUNK_BYTES;
    if (frame_bytes > DFS_FRAME_BULK_BYTES_MAX)
        return DFS_FRAME_BULK_BYTES_MAX;
    return frame_bytes / DFS_CHUNK_BYTES * DFS_CHUNK_BYTES;
}

/* What it keeps for reuse. */
#define STORE_POOL_BYTES ((size_t)640 * 1024)

void data_server_init(struct data_server *server, const struct dfs_data_config *config, const struct dfs_env *env)
{
    *server = (struct data_server){.env = *env, .config = *config};
    server->frame_bytes = whole_chunks(config->frame_bytes);
    dfs_stall_init(&server->stall, STALL_TOLERANCE_FIRST_NS);
    dfs_list_init(&server->disk.store_ios);
    dfs_heap_init(&server->timers);
    dfs_heap_init(&server->timeouts);
    dfs_buf_pool_init(&server->pool, config->pool_bytes);
    dfs_buf_pool_init(&server->store_pool, STORE_POOL_BYTES);
}

void data_server_close(struct data_server *server)
{
    DFS_ASSERT(server->ending);
    data_io_close(server);
    dfs_buf_pool_close(&server->pool);
    dfs_buf_pool_close(&server->store_pool);
    dfs_tagger_close(&server->tagger);
    dfs_heap_close(&server->timers);
    dfs_heap_close(&server->timeouts);
}

void data_server_step(struct data_server *server, const struct dfs_event *event)
{
    (void)dfs_stall_step(&server->stall, event->mono);
    server->now = event->mono;
    server->now_fair = event->mono - server->stall.total_ns;
    server->wall = event->wall;
}
