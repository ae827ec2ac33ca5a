#include "core/data/store/start.h"

#include "core/base/assert.h"

/* A disk that fails at the start is tried again. */
#define RETRY_NS DFS_SECONDS
#define UNREADABLE_WORDS "cannot read the data directory; check the disk and the permissions (retrying)"

static void start_unusable(struct data_start *start, enum dfs_status status, const char *words)
{
    start->marker->loading = false;
    start->events->unusable(start->owner, status, words);
}

static void start_retry(struct data_start *start, enum dfs_status status, const char *words)
{
    dfs_trace_note(&start->server->env, status, words);
    start->failed = true;
    data_timer_set(start->server, &start->timer, dfs_time_add(start->server->now, RETRY_NS));
}

static void on_loaded(void *owner, enum dfs_status status)
{
    struct data_start *start = owner;

    if (status != DFS_OK) {
        start_retry(start, DFS_IO, UNREADABLE_WORDS);
    } else {
        start->failed = false;
        start->marker->loading = false;
        data_listing_finish(start->listing);
        data_watch_begin(start->watch);
        start->events->ready(start->owner);
    }
}

static void on_marker_written(void *owner, enum dfs_status status)
{
    struct data_start *start = owner;

    if (status == DFS_OK)
        data_load_begin(&start->listing->load, on_loaded, start);
    else
        start_retry(start, status,
                    "cannot write the file \"marker\", which identifies the data directory; check the disk (retrying)");
}

/* Everything has answered: is this the store that the node left behind? */
static void start_judge(struct data_start *start)
{
    const struct data_marker *marker = start->marker;
    const bool has_packs = start->listing->index->packs->bytes > 0;
    const bool has_blocks = has_packs || start->listing->found.blocks.count > 0;

    DFS_ASSERT(marker->loading);
    if (start->failed || (marker->found && !start->has_names_synced)) {
        start_retry(start, DFS_IO, UNREADABLE_WORDS);
    } else if (marker->foreign) {
        start_unusable(start, DFS_WRONG_CLUSTER,
                       "the data directory belongs to another data server or cluster; check \"data_dir\"");
    } else if (marker->found) {
        data_listing_clean(start->listing);
        data_load_begin(&start->listing->load, on_loaded, start);
    } else if (start->listing->foreign_count > 0 && !has_blocks) {
        start_unusable(start, DFS_WRONG_CLUSTER, start->listing->foreign_words);
    } else if (start->server->config.fresh_store) {
        /* Blocks that are there stay: each is verified when it is read. */
        data_listing_clean(start->listing);
        data_marker_write(start->marker, on_marker_written, start);
    } else if (has_blocks) {
        start_unusable(start, DFS_STORE_LOST,
                       "the data directory has blocks, but its identity file (\"marker\") is missing or invalid; if "
                       "this is the right disk, start once with --fresh-store, which keeps the blocks");
    } else { /* most often a disk that is not mounted: nothing is written under its mount point */
        start_unusable(start, DFS_BAD_CONFIG,
                       "the data directory is not initialized; mount the disk if it is unmounted. For a replaced "
                       "disk, run dfs node join --replace; for a new server, start once with --fresh-store");
    }
}

static void answered(struct data_start *start)
{
    DFS_ASSERT(start->pending > 0);
    if (--start->pending == 0)
        start_judge(start);
}

static void on_list(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_start *start = io->owner;

    if (done->status == DFS_OK)
        data_listing_take(start->listing, done);
    else
        start->failed = true;
    answered(start);
}

/* An earlier process may have been killed right after it gave a file its name. Without a sync, a power cut could still take a name that is listed now. */
static void on_names_synced(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_start *start = io->owner;

    start->has_names_synced = done->status == DFS_OK;
    answered(start);
}

static void on_space(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_start *start = io->owner;

    if (done->status == DFS_OK)
        data_index_measured(&start->listing->found, done);
    else
        start->failed = true;
    answered(start);
}

static void on_marker(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_start *start = io->owner;
    struct data_marker *marker = start->marker;
    bool ours = false;

    marker->found = false;
    if (done->status == DFS_OK) {
        marker->found = data_marker_decode(marker, io->buf->bytes, done->count, &ours);
        if (!marker->found && ++marker->misses < DATA_MARKER_LOOKS)
            start->failed = true; /* the file is there: perhaps the disk read another one */
    } else if (done->status != DFS_NOT_FOUND) {
        start->failed = true;
    }
    marker->foreign = marker->found && !ours;
    answered(start);
}

void data_start_run(struct data_start *start)
{
    struct data_server *server = start->server;
    struct dfs_list *ios = &server->disk.store_ios;

    DFS_ASSERT(start->pending == 0 && start->marker->loading);
    start->failed = false;
    start->pending = 4;
    data_io_submit(server, ios, on_names_synced, start, 0, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    data_io_submit(server, ios, on_list, start, 0, (struct dfs_disk_op){.verb = DFS_DISK_LIST});
    data_io_submit(server, ios, on_space, start, 0, (struct dfs_disk_op){.verb = DFS_DISK_SPACE});
    if (!data_marker_read(start->marker, on_marker, start)) {
        start->failed = true;
        answered(start);
    }
}

static void on_timer(struct data_timer *timer)
{
    data_start_run(dfs_container_of(timer, struct data_start, timer));
}

void data_start_init(struct data_start *start)
{
    data_timer_init(&start->timer, on_timer);
}
