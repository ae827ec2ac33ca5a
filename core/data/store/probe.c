#include "core/data/store/probe.h"

#include "core/base/assert.h"

#include <string.h>

/* Temporaries by their names: what a crash leaves of them goes at the next start. */
#define TEMP_NAME "probe.tmp-0"
#define NAMED_NAME "probe.tmp-1"
#define PROBE_BYTES 512
#define PROBE_LOOKS 3 /* one answer of a disk decides nothing */

uint64_t data_room_offered(const struct data_probe *probe)
{
    const bool takes = probe->marker->found && !probe->refused && !probe->server->leaving;

    if (!takes)
        return DFS_ROOM_NONE;
    return probe->room->free_bytes > DFS_ROOM_FULL ? probe->room->free_bytes : DFS_ROOM_FULL;
}

uint64_t data_room_tell(struct data_probe *probe)
{
    probe->room_told = data_room_offered(probe);
    return probe->room_told;
}

/* The next regular check comes soon: others wait for this store. */
static void check_soon(struct data_probe *probe)
{
    struct data_server *server = probe->server;
    const dfs_time_ns at = dfs_time_add(server->now, DATA_STORE_SHORT_NS);

    if (dfs_heap_has(&probe->check_timer->item) && dfs_heap_time(&server->timers, &probe->check_timer->item) > at)
        data_timer_set(server, probe->check_timer, at);
}

/* Writes ------------------------------------------------------------------------------------------------- */

static void probe_step(struct data_probe *probe, enum data_probe_step step);

static void remove_file(struct data_probe *probe, const char *name)
{
    data_io_submit(probe->server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
}

static void probe_end(struct data_probe *probe, bool refused)
{
    const bool news = refused != probe->refused;

    DFS_ASSERT(probe->running);
    probe->running = false;
    probe->refused = refused;
    if (refused)
        check_soon(probe);
    remove_file(probe, TEMP_NAME);
    remove_file(probe, NAMED_NAME);
    if (!news)
        return;
    dfs_trace_note(&probe->server->env, refused ? DFS_IO : DFS_OK,
                   refused ? "the data directory is not writable; this server receives no new blocks until the "
                             "directory is writable again"
                           : "the data directory is writable again");
    probe->events->room_changed(probe->owner);
}

static void on_probed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_probe *probe = io->owner;

    DFS_ASSERT(probe->running && io->tag < DATA_PROBE_COUNT);
    if (done->status == DFS_UNAVAILABLE && io->tag >= DATA_PROBE_CREATE) { /* says nothing about the disk */
        probe_end(probe, probe->refused);
    } else if (done->status != DFS_IO || io->tag < DATA_PROBE_CREATE) {
        probe->failures[io->tag] = 0;
        if (io->tag + 1 == DATA_PROBE_COUNT || done->status == DFS_NO_SPACE) /* a full disk is another matter */
            probe_end(probe, false);
        else
            probe_step(probe, (enum data_probe_step)(io->tag + 1));
    } else if (++probe->failures[io->tag] < PROBE_LOOKS) {
        probe_step(probe, DATA_PROBE_CLEAR_TEMP);
    } else {
        probe->failures[io->tag] = 0;
        probe_end(probe, true);
    }
}

static void probe_step(struct data_probe *probe, enum data_probe_step step)
{
    static const enum dfs_disk_verb verbs[DATA_PROBE_COUNT] = {
        DFS_DISK_REMOVE, DFS_DISK_REMOVE,  DFS_DISK_CREATE,   DFS_DISK_WRITE,
        DFS_DISK_SYNC,   DFS_DISK_PUBLISH, DFS_DISK_SYNC_DIR,
    };
    struct data_server *server = probe->server;
    struct dfs_disk_op op = {.verb = verbs[step], .name = step == DATA_PROBE_CLEAR_NAMED ? NAMED_NAME : TEMP_NAME};

    if (step == DATA_PROBE_PUBLISH)
        op.name2 = NAMED_NAME;
    if (step == DATA_PROBE_SYNC_DIR)
        op.name = NULL;
    if (step == DATA_PROBE_WRITE) {
        op.buf = dfs_buf_new(&server->pool, PROBE_BYTES);
        op.length = PROBE_BYTES;
        if (op.buf == NULL) { /* no memory for it: the next write that fails, or the next check, asks again */
            probe_end(probe, probe->refused);
            return;
        }
        memset(op.buf->bytes, 0, PROBE_BYTES);
    }
    data_io_submit(server, &server->disk.store_ios, on_probed, probe, step, op);
    dfs_buf_unref(op.buf);
}

void data_probe_run(struct data_probe *probe)
{
    if (probe->running)
        return;
    probe->running = true;
    memset(probe->failures, 0, sizeof probe->failures);
    probe_step(probe, DATA_PROBE_CLEAR_TEMP);
}

/* Room --------------------------------------------------------------------------------------------------- */

static void on_room(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_probe *probe = io->owner;

    DFS_ASSERT(probe->room_asked);
    probe->room_asked = false;
    if (done->status != DFS_OK)
        return;
    data_index_measured(probe->index, done);
    if (!data_room_suffices(probe->room, probe->room->free_bytes))
        data_room_short(probe);
    else
        data_room_back(probe);
}

void data_room_ask(struct data_probe *probe)
{
    struct data_server *server = probe->server;

    if (probe->room_asked)
        return;
    probe->room_asked = true;
    data_io_submit(server, &server->disk.store_ios, on_room, probe, 0, (struct dfs_disk_op){.verb = DFS_DISK_SPACE});
}

void data_room_back(struct data_probe *probe)
{
    if (data_room_suffices(probe->room, data_room_offered(probe)) && !data_room_suffices(probe->room, probe->room_told))
        probe->events->room_changed(probe->owner);
}

/* Once between two heartbeats that come by themselves: a server that is filling up refuses many writes. */
void data_room_short(struct data_probe *probe)
{
    check_soon(probe);
    if (probe->short_told || probe->room_told <= data_room_offered(probe))
        return;
    probe->short_told = true;
    probe->events->room_changed(probe->owner);
}

void data_room_short_over(struct data_probe *probe)
{
    probe->short_told = false;
}

void data_write_failed(struct data_probe *probe, enum dfs_status status)
{
    if (probe->marker->loading || probe->marker->away)
        return; /* not known yet, or known for worse */
    if (status == DFS_NO_SPACE)
        data_room_ask(probe);
    else if (status == DFS_IO && !probe->refused)
        data_probe_run(probe);
}
