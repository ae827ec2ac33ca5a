#include "core/data/blocks/unsynced.h"

#include "core/base/assert.h"

/* Flags that are cleared at a time: enough to keep up with any rate of writes, too few to delay them. */
#define CLEARS_MAX 16

/* Verifying ---------------------------------------------------------------------------------------------- */

static void say_ready(struct data_unsynced *unsynced)
{
    void (*const ready)(struct data_unsynced *) = unsynced->ready;

    data_timer_stop(unsynced->server, &unsynced->ready_timer);
    unsynced->ready = NULL;
    if (ready != NULL)
        ready(unsynced);
}

static void on_ready_timer(struct data_timer *timer)
{
    say_ready(dfs_container_of(timer, struct data_unsynced, ready_timer));
}

static void on_verified(struct data_check *check, enum dfs_status status);

static void verify_next(struct data_unsynced *unsynced)
{
    struct data_block *block;

    while ((block = data_block_behind(&unsynced->verified)) != NULL) {
        dfs_mark_set(&unsynced->verified, &block->order);
        if (!block->durable && !block->proved && !block->bad && !block->removing) {
            data_check_begin(&unsynced->check, unsynced->sending, block, on_verified);
            return;
        }
    }
    say_ready(unsynced);
}

static void on_verified(struct data_check *check, enum dfs_status status)
{
    struct data_unsynced *unsynced = dfs_container_of(check, struct data_unsynced, check);
    struct data_block *block = data_block_find(&unsynced->store->index, &check->block);

    /* A block that was removed or rewritten meanwhile is not the one that was read. */
    if (block != NULL && !block->removing && !block->proved) {
        unsynced->server->counters.unsynced_verified++;
        if (status == DFS_OK)
            data_block_proved(unsynced->doubts, block, check->footer.crc);
        else /* without a verdict it is in doubt, and is read again */
            (void)data_block_failed(unsynced->doubts, &check->block, status == DFS_UNAVAILABLE ? DFS_IO : status);
    }
    data_check_close(check);
    verify_next(unsynced);
}

void data_unsynced_verify(struct data_unsynced *unsynced, void (*ready)(struct data_unsynced *unsynced))
{
    if (ready != NULL) {
        unsynced->ready = ready;
        data_timer_set(unsynced->server, &unsynced->ready_timer,
                       dfs_time_add(unsynced->server->now, DATA_UNSYNCED_JOIN_NS));
    }
    data_check_close(&unsynced->check);
    dfs_mark_rewind(&unsynced->verified);
    verify_next(unsynced);
}

/* Syncing ------------------------------------------------------------------------------------------------ */

static void on_cleared(const struct data_io *io, const struct dfs_disk_done *done);

/* A damaged or unverified block keeps its flag, so the next start examines it again. */
static void clear_next(struct data_unsynced *unsynced)
{
    while (unsynced->pending < CLEARS_MAX &&
           data_block_before(&unsynced->cleared) != data_block_before(&unsynced->covered)) {
        struct data_block *block = data_block_behind(&unsynced->cleared);
        char name[DFS_FILE_NAME_BYTES_MAX];

        dfs_mark_set(&unsynced->cleared, &block->order);
        if (block->durable || !block->proved || !data_block_is_good(block) || block->removing ||
            data_pack_is_log(block->place.pack))
            continue;
        block->durable = true;
        if (block->place.pack != 0) /* its flag is for another block */
            continue;
        dfs_block_name(&block->id, name);
        unsynced->pending++;
        data_io_submit(unsynced->server, &unsynced->ios, on_cleared, unsynced, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name, .suspect = DFS_DISK_FLAG_CLEAR});
    }
}

/* A flag that cannot be cleared only costs a read at the next start. */
static void on_cleared(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_unsynced *unsynced = io->owner;

    (void)done;
    unsynced->pending--;
    clear_next(unsynced);
}

static void on_synced(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_unsynced *unsynced = io->owner;

    unsynced->pending--;
    if (done->status == DFS_OK) {
        clear_next(unsynced);
        return;
    }
    /* Linux reports lost pages only once, so no later sync says anything about these blocks. */
    dfs_mark_move(&unsynced->cleared, &unsynced->covered);
    dfs_trace_note(&unsynced->server->env, done->status,
                   "cannot sync blocks that were written with durability \"async\"; check the disk. These blocks' "
                   "checksums will be verified at the next start");
}

static void on_sync_timer(struct data_timer *timer)
{
    struct data_unsynced *unsynced = dfs_container_of(timer, struct data_unsynced, sync_timer);
    struct data_index *index = &unsynced->store->index;
    struct data_block *block;

    DFS_ASSERT(unsynced->pending == 0);
    if (data_check_runs(&unsynced->check) || !unsynced->store->marker.found)
        return; /* data_unsynced_arrange tries again */
    while ((block = data_block_behind(&unsynced->covered)) != NULL)
        dfs_mark_set(&unsynced->covered, &block->order);
    index->has_unsynced = false;
    unsynced->pending++;
    data_io_submit(unsynced->server, &unsynced->ios, on_synced, unsynced, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR, .with_contents = true});
}

void data_unsynced_arrange(struct data_unsynced *unsynced)
{
    if (unsynced->store->index.has_unsynced && unsynced->store->marker.found && unsynced->pending == 0 &&
        !dfs_heap_has(&unsynced->sync_timer.item))
        data_timer_set(unsynced->server, &unsynced->sync_timer, dfs_time_add(unsynced->server->now, DATA_UNSYNCED_NS));
}

/* Life --------------------------------------------------------------------------------------------------- */

void data_unsynced_init(struct data_unsynced *unsynced, struct data_server *server, struct data_store *store,
                        struct data_sending *sending, struct data_doubts *doubts)
{
    *unsynced = (struct data_unsynced){.server = server, .store = store, .sending = sending, .doubts = doubts};
    dfs_mark_init(&unsynced->verified, &store->index.blocks);
    dfs_mark_init(&unsynced->cleared, &store->index.blocks);
    dfs_mark_init(&unsynced->covered, &store->index.blocks);
    dfs_list_init(&unsynced->ios);
    data_timer_init(&unsynced->ready_timer, on_ready_timer);
    data_timer_init(&unsynced->sync_timer, on_sync_timer);
}

void data_unsynced_stop(struct data_unsynced *unsynced)
{
    data_check_close(&unsynced->check);
    data_io_forget(&unsynced->ios);
    unsynced->store->index.has_unsynced = false;
}
