#include "core/data/blocks/remove_block.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

/* Blocks of one order that are with the disk at a time: an order that grows old takes no more than these. */
#define AT_ONCE 16

/* The deletion of a packed block. */
struct deletion {
    struct data_append append;
    struct removal *removal;
};

/* One order under way. */
struct removal {
    struct dfs_list at;
    struct data_removals *removals;
    struct data_dir_wait naming;
    uint64_t connection; /* to metadata, by which it came */
    uint32_t request;
    uint64_t heartbeat; /* the newest that metadata had when it judged the order; UINT64_MAX: it did not say */
    uint32_t pending;   /* blocks that are with the disk */
    uint32_t next;      /* the first block that was not looked at */
    bool removed;       /* the disk was asked: the directory has to be synced */
    uint32_t count;
    uint32_t logging;           /* deletions that are with the log, which asks whether the order has grown old */
    struct deletion *deletions; /* by place, or NULL */
    struct dfs_list ios;
    struct dfs_w_removed *results; /* behind the listings, in the same memory */
    uint8_t *reasons;              /* enum dfs_remove_reason; behind the results */
    uint32_t listings[];           /* of the index, when REMOVE began; 0: the block was not in it */
};
static_assert(alignof(struct dfs_w_removed) <= alignof(uint32_t), "results stand behind listings");

static void on_named(struct data_dir_wait *wait, enum dfs_status status);
static void removal_continue(struct removal *removal);
static bool is_old(const struct removal *removal);

static struct removal *removal_new(struct data_removals *removals, uint32_t request, uint32_t count)
{
    struct removal *removal =
        dfs_alloc_zero(sizeof *removal + count * (sizeof removal->listings[0] + sizeof removal->results[0] + 1));

    removal->removals = removals;
    removal->connection = removals->control->connection;
    removal->request = request;
    removal->count = count;
    removal->results = (struct dfs_w_removed *)(void *)(removal->listings + count);
    removal->reasons = (uint8_t *)(removal->results + count);
    data_dir_wait_init(&removal->naming);
    dfs_list_init(&removal->ios);
    dfs_list_init(&removal->at);
    dfs_list_push(&removals->running, &removal->at);
    removals->store->work.removals_count++;
    return removal;
}

static void removal_free(struct removal *removal)
{
    data_io_forget(&removal->ios);
    dfs_list_remove(&removal->naming.link);
    dfs_list_remove(&removal->at);
    removal->removals->store->work.removals_count--;
    dfs_free(removal->deletions);
    dfs_free(removal);
}

static void removal_answer(struct removal *removal)
{
    struct data_removals *removals = removal->removals;
    const struct dfs_m_remove_done message = {.blocks = removal->results, .blocks_count = removal->count};

    if (data_control_obeys(removals->control, removal->connection)) {
        if (removal->deletions != NULL) /* after the reply, their events would count as those of orphans */
            data_control_tell(removals->control);
        dfs_link_send(&removals->control->peer->link, removal->request, DFS_MSG_REMOVE_DONE, &message);
    }
    removal_free(removal);
}

static void on_named(struct data_dir_wait *wait, enum dfs_status status)
{
    struct removal *removal = dfs_container_of(wait, struct removal, naming);

    for (uint32_t i = 0; status != DFS_OK && i < removal->count; i++) {
        if (removal->results[i].status == DFS_OK)
            removal->results[i].status = (uint8_t)status;
    }
    removal_answer(removal);
}

/* The block that REMOVE was for. NULL: the index did not have it, or has been forgotten since. */
static struct data_block *block_removed(const struct removal *removal, uint32_t place)
{
    const struct data_index *index = &removal->removals->store->index;
    const struct dfs_block_id id = data_block_id(&removal->results[place].block);
    struct data_block *block = removal->listings[place] == index->listing ? data_block_find(index, &id) : NULL;

    DFS_ASSERT(block == NULL || block->removing); /* so no write has replaced it */
    return block;
}

static void remove_end(struct removal *removal, uint32_t place, enum dfs_status status)
{
    struct data_removals *removals = removal->removals;
    struct data_block *block = block_removed(removal, place);

    DFS_ASSERT(removal->pending > 0);
    if (status == DFS_OK || status == DFS_NOT_FOUND) {
        removals->server->counters.removes_done += block != NULL || status == DFS_OK;
        if (block != NULL)
            data_block_removed(&removals->store->index, block);
    } else {
        removal->results[place].status = (uint8_t)status;
        if (block != NULL)
            block->removing = false;
    }
    removal->pending--;
    removal->removed = true;
    removal_continue(removal);
}

static void on_marker(const struct data_io *io, const struct dfs_disk_done *done)
{
    remove_end(io->owner, (uint32_t)io->tag, done->status == DFS_NOT_FOUND ? DFS_UNAVAILABLE : DFS_NOT_FOUND);
}

/* A missing file counts as deleted only if the marker is there. Otherwise the disk is unmounted, and still has it. */
static void on_removed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct removal *removal = io->owner;
    struct data_removals *removals = removal->removals;
    const uint32_t place = (uint32_t)io->tag;
    const bool may_be_unmounted = removals->store->marker.misses > 0;

    if (done->status != DFS_NOT_FOUND || (!may_be_unmounted && block_removed(removal, place) == NULL)) {
        remove_end(removal, place, done->status);
        return;
    }
    struct dfs_buf *buf = may_be_unmounted ? NULL : dfs_buf_new(&removals->server->pool, 1);

    if (buf == NULL) {
        remove_end(removal, place, DFS_UNAVAILABLE);
        return;
    }
    data_io_submit(
        removals->server, &removal->ios, on_marker, removal, place,
        (struct dfs_disk_op){.verb = DFS_DISK_READ, .name = DATA_MARKER_NAME, .buf = buf, .length = 1, .again = true});
    dfs_buf_unref(buf);
}

static bool is_cancelled(const struct data_append *append)
{
    return is_old(dfs_container_of_const(append, struct deletion, append)->removal);
}

/* Even a deletion whose write has failed may be on the disk, so the replica must not count any more. One that
 * finds no space takes effect too, or no pack could ever become empty. A restart may undo either. */
static void on_logged(struct data_append *append, enum dfs_status status)
{
    const struct deletion *deletion = dfs_container_of(append, struct deletion, append);
    struct removal *removal = deletion->removal;
    const uint32_t place = (uint32_t)(deletion - removal->deletions);
    struct data_block *block = block_removed(removal, place);

    if (block != NULL)
        block->is_overridden = status == DFS_OK;
    if (block != NULL && (append->place.pack != 0 || (status == DFS_NO_SPACE && !is_old(removal))))
        data_block_removed(&removal->removals->store->index, block);
    else if (block != NULL)
        block->removing = false;
    removal->removals->server->counters.removes_done += status == DFS_OK;
    removal->results[place].status = (uint8_t)status;
    removal->logging--;
    removal_continue(removal);
}

static void log_deletion(struct removal *removal, uint32_t place, const struct dfs_block_id *id)
{
    if (removal->deletions == NULL)
        removal->deletions = dfs_alloc_zero_array(removal->count, sizeof *removal->deletions);
    removal->deletions[place] = (struct deletion){
        {.entry.block = *id, .syncs = true, .is_cancelled = is_cancelled, .done = on_logged}, removal};
    removal->logging++;
    data_log_append(&removal->removals->store->log, &removal->deletions[place].append);
}

/* OK: REMOVE is under way, or there is nothing to remove. */
static enum dfs_status remove_one(struct data_removals *removals, struct removal *removal, uint32_t place)
{
    const struct dfs_block_id id = data_block_id(&removal->results[place].block);
    struct data_block *block = data_block_find(&removals->store->index, &id);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (data_busy_has(&removals->store->work.writes, &id) || data_busy_has(&removals->store->work.copies, &id))
        return DFS_REFUSED;
    /* Repair has overwritten the corrupt replica while the order was on its way, or just before a rejoin. */
    if (removal->reasons[place] == DFS_REMOVE_BAD && block != NULL && (block->change != 0 || block->published) &&
        data_block_is_good(block)) {
        data_block_say_replaced(&removals->store->index, block);
        return DFS_REFUSED;
    }
    if (block == NULL && !removals->store->marker.found)
        return DFS_OK; /* the store is away. If it comes back with the block, the inventory says so */
    if (block != NULL && block->removing)
        return DFS_UNAVAILABLE; /* by an earlier batch */
    if (block != NULL) {
        block->removing = true;
        removal->listings[place] = removals->store->index.listing;
    }
    if (block != NULL && block->place.pack != 0) {
        log_deletion(removal, place, &id);
        return DFS_OK;
    }
    removal->pending++;
    dfs_block_name(&id, name);
    data_io_submit(removals->server, &removal->ios, on_removed, removal, place,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
    return DFS_OK;
}

/*
 * Metadata judged the order by what it knew at a heartbeat. A server that has sent two more since, or whose lease is over, may be taken for dead by now: others'
 * copies may have been removed, or not made, with its copy in mind. And after the connection by which the order came, another metadata server may lead, which
 * counts the copies that this server tells it.
 */
static bool is_old(const struct removal *removal)
{
    const struct data_removals *removals = removal->removals;

    return !data_control_obeys(removals->control, removal->connection) ||
           (removal->heartbeat != UINT64_MAX && (removals->control->heartbeat.sequence >= removal->heartbeat + 2 ||
                                                 removals->control->lease.state != DATA_LEASE_HELD));
}

/* Looks at the next blocks, as many as the disk may have; at the end syncs the directory and answers. */
static void removal_continue(struct removal *removal)
{
    struct data_removals *removals = removal->removals;

    while (removal->next < removal->count && removal->pending < AT_ONCE) {
        const uint32_t place = removal->next++;
        const enum dfs_status status = is_old(removal) ? DFS_REFUSED : remove_one(removals, removal, place);

        removal->results[place].status = (uint8_t)status;
        removals->server->counters.removes_refused += status != DFS_OK;
    }
    if (removal->pending + removal->logging > 0)
        return;
    if (removal->removed)
        data_dir_sync(&removals->store->dir, &removal->naming, on_named);
    else
        removal_answer(removal);
}

static void refuse_all(struct data_removals *removals, struct data_peer *peer, uint32_t request,
                       const struct dfs_m_remove_block *order)
{
    struct dfs_w_removed *results = dfs_alloc_zero_array(order->blocks_count, sizeof results[0]);
    const struct dfs_m_remove_done message = {.blocks = results, .blocks_count = order->blocks_count};

    for (uint32_t i = 0; i < order->blocks_count; i++)
        results[i] = (struct dfs_w_removed){.block = order->blocks[i].block, .status = DFS_UNAVAILABLE};
    removals->server->counters.removes_refused += order->blocks_count;
    dfs_link_send(&peer->link, request, DFS_MSG_REMOVE_DONE, &message);
    dfs_free(results);
}

void data_on_remove_block(struct data_removals *removals, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_remove_block *order = in->body;
    struct removal *removal;

    /* While the inventory is being told, what it tells stays. */
    if (removals->control->phase != DATA_NODE_SERVING ||
        removals->store->work.removals_count >= removals->server->config.bounds.removals) {
        refuse_all(removals, peer, in->request, order);
        return;
    }
    removal = removal_new(removals, in->request, order->blocks_count);
    removal->heartbeat = order->heartbeat;
    for (uint32_t i = 0; i < order->blocks_count; i++) {
        removal->results[i].block = order->blocks[i].block;
        removal->reasons[i] = order->blocks[i].reason;
    }
    removal_continue(removal);
}

void data_removals_init(struct data_removals *removals, struct data_server *server, struct data_store *store,
                        struct data_control *control)
{
    *removals = (struct data_removals){.server = server, .store = store, .control = control};
    dfs_list_init(&removals->running);
}

void data_removals_stop(struct data_removals *removals)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&removals->running)) != NULL)
        removal_free(dfs_container_of(link, struct removal, at));
    DFS_ASSERT(removals->store->work.removals_count == 0);
}
