#include "core/data/store/watch.h"

#include "core/base/assert.h"

/* Between two looks for a marker that was missed; and for one that is known to be gone. */
#define MARKER_PAUSE_NS (300 * DFS_MILLISECONDS)
#define AWAY_LOOK_NS DFS_SECONDS

/* A disk has failed after this long, which outlasts a controller reset or a path failover, and this many checks. */
#define FAILED_AFTER_NS (180 * DFS_SECONDS)
#define FAILED_CHECKS_MIN 5

#define VANISHED_WORDS \
    "the file \"marker\" has disappeared from the data directory; check that the disk is mounted (retrying every second)"

/* Marker ------------------------------------------------------------------------------------------------- */

static void store_vanished(struct data_watch *watch, const char *words)
{
    struct data_marker *marker = watch->marker;

    DFS_ASSERT(marker->found && !marker->away);
    marker->found = false;
    marker->away = true;
    data_upkeep_stop(watch->upkeep);
    data_log_abort(watch->upkeep->log);
    data_index_forget(watch->listing->index);
    dfs_trace_note(&watch->server->env, DFS_STORE_LOST, words);
    watch->probe->events->gone(watch->probe->owner);
}

static void look_later(struct data_watch *watch)
{
    data_timer_set(watch->server, &watch->marker_timer,
                   dfs_time_add(watch->server->now, watch->marker->away ? AWAY_LOOK_NS : MARKER_PAUSE_NS));
}

static void on_loaded(void *owner, enum dfs_status status)
{
    struct data_watch *watch = owner;
    struct data_marker *marker = watch->marker;

    DFS_ASSERT(marker->away && !marker->found);
    watch->looking = false;
    if (status != DFS_OK) {
        look_later(watch);
        return;
    }
    data_listing_finish(watch->listing);
    data_upkeep_begin(watch->upkeep);
    marker->found = true;
    marker->foreign = false;
    marker->misses = 0;
    marker->away = false;
    watch->failures = watch->errors = 0;
    dfs_trace_note(&watch->server->env, DFS_OK, "the data directory and its blocks are available again");
    watch->probe->events->back(watch->probe->owner);
}

static void on_list_back(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_watch *watch = io->owner;

    if (done->status != DFS_OK) {
        on_loaded(watch, done->status);
        return;
    }
    data_listing_take(watch->listing, done);
    data_listing_clean(watch->listing);
    data_load_begin(&watch->listing->load, on_loaded, watch);
}

static void check_failed(struct data_watch *watch)
{
    if (!watch->marker->found)
        return;
    if (watch->failures++ == 0)
        watch->failing_since = watch->server->now;
    if (watch->failures >= FAILED_CHECKS_MIN && watch->server->now - watch->failing_since >= FAILED_AFTER_NS)
        store_vanished(watch, "the data directory has been unreadable for three minutes, so its blocks will be "
                              "re-replicated; check the disk and the kernel log (retrying every second)");
}

/* `status` is IO if the check could read nothing. */
static void check_end(struct data_watch *watch, enum dfs_status status)
{
    watch->looking = false;
    watch->errors = status == DFS_OK ? 0 : watch->errors + (status == DFS_IO);
    if (status == DFS_OK)
        watch->failures = 0;
    else if (status == DFS_IO)
        check_failed(watch);
    if (watch->marker->misses > 0 || watch->marker->away)
        look_later(watch);
}

static void on_sample(const struct data_io *io, const struct dfs_disk_done *done)
{
    /* An empty file can be read without the disk. */
    check_end(io->owner, done->status == DFS_OK && done->count == 0 ? DFS_IO : done->status);
}

static void read_sample(struct data_watch *watch)
{
    struct data_server *server = watch->server;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (data_block_behind(&watch->sampled) == NULL)
        dfs_mark_rewind(&watch->sampled);
    struct data_block *block = data_block_behind(&watch->sampled);
    struct dfs_buf *buf = block == NULL ? NULL : dfs_buf_new(&server->pool, 1);

    if (buf == NULL) {
        check_end(watch, block == NULL ? DFS_IO : DFS_UNAVAILABLE);
        return;
    }
    dfs_mark_set(&watch->sampled, &block->order);
    dfs_block_name(&block->id, name);
    data_block_read(watch->listing->index, &server->disk.store_ios, on_sample, watch, 0,
                    (struct dfs_disk_op){.verb = DFS_DISK_READ, .name = name, .buf = buf, .length = 1, .again = true});
    dfs_buf_unref(buf);
}

static void on_marker(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_watch *watch = io->owner;
    struct data_server *server = watch->server;
    struct data_marker *marker = watch->marker;
    bool ours = false;
    const bool found = done->status == DFS_OK && data_marker_decode(marker, io->buf->bytes, done->count, &ours);

    watch->bad_markers = !found && (done->status == DFS_OK || done->status == DFS_IO) ? watch->bad_markers + 1 : 0;
    if (found && ours && marker->away) {
        data_io_submit(server, &server->disk.store_ios, on_list_back, watch, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_LIST});
        return;
    }
    if (found && ours) {
        marker->misses = 0;
    } else if (marker->found && found) { /* another disk is mounted here */
        marker->foreign = true;
        store_vanished(watch, VANISHED_WORDS);
    } else if (marker->found && done->status == DFS_NOT_FOUND && ++marker->misses == DATA_MARKER_LOOKS) {
        store_vanished(watch, VANISHED_WORDS);
    }
    if (done->status == DFS_IO)
        read_sample(watch);
    else
        check_end(watch, done->status);
}

static void look_for_marker(struct data_watch *watch)
{
    watch->looking = data_marker_read(watch->marker, on_marker, watch);
    if (!watch->looking)
        look_later(watch);
}

static void on_marker_timer(struct data_timer *timer)
{
    look_for_marker(dfs_container_of(timer, struct data_watch, marker_timer));
}

void data_store_check(struct data_watch *watch)
{
    /* One look at a time; none for a store that is known to be away, or before it was known at all. */
    if (watch->looking || !watch->marker->found || watch->marker->loading || dfs_heap_has(&watch->marker_timer.item))
        return;
    watch->marker->misses = 0;
    look_for_marker(watch);
}

/* Regular checks ----------------------------------------------------------------------------------------- */

static void on_space(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_watch *watch = io->owner;

    if (done->status != DFS_OK)
        return;
    data_index_measured(watch->probe->index, done);
    data_room_back(watch->probe);
}

static void on_check_timer(struct data_timer *timer)
{
    struct data_watch *watch = dfs_container_of(timer, struct data_watch, check_timer);
    struct data_server *server = watch->server;
    struct data_probe *probe = watch->probe;
    const bool is_short = probe->refused || !data_room_suffices(probe->room, probe->room->free_bytes);

    data_timer_set(server, timer, dfs_time_add(server->now, is_short ? DATA_STORE_SHORT_NS : DATA_STORE_CHECK_NS));
    data_io_submit(server, &server->disk.store_ios, on_space, watch, 0, (struct dfs_disk_op){.verb = DFS_DISK_SPACE});
    if (probe->refused && watch->marker->found)
        data_probe_run(probe);
    if (watch->looking) /* a hung disk returns no errors */
        check_failed(watch);
    data_store_check(watch);
    data_missing_check(watch->missing);
    data_invalid_remove(watch->invalid);
}

void data_watch_init(struct data_watch *watch)
{
    data_timer_init(&watch->check_timer, on_check_timer);
    data_timer_init(&watch->marker_timer, on_marker_timer);
    dfs_mark_init(&watch->sampled, &watch->listing->index->blocks);
    watch->probe->check_timer = &watch->check_timer;
}

void data_watch_begin(struct data_watch *watch)
{
    DFS_ASSERT(watch->marker->found && !watch->marker->loading);
    data_upkeep_begin(watch->upkeep);
    data_timer_set(watch->server, &watch->check_timer, dfs_time_add(watch->server->now, DATA_STORE_CHECK_NS));
}
