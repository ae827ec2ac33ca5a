/*
 * write_publish.c - how a block that was written gets its name, and what happens when the name is taken.
 */
#include "core/data/blocks/write.h"

#include "core/base/assert.h"
#include "core/data/store/block_file.h"

#include <string.h>

/* Stored ------------------------------------------------------------------------------------------------- */

/* Is the file under our name still the index's bad copy, not one that we have published? Its footer says nothing of its bytes, so no receipt may be given for it. */
static bool stands_bad(const struct data_write *write)
{
    const struct data_block *block = data_write_index_block(write);

    return !write->published && block != NULL && !data_block_is_good(block);
}

static void write_stored(struct data_write *write, const char *why)
{
    if (stands_bad(write) || (write->image != NULL && !write->published && data_write_index_block(write) == NULL)) {
        data_write_fail(write, DFS_UNAVAILABLE, why);
        return;
    }
    DFS_ASSERT(!write->temp_made); /* the file has its name, or another one stands for it */
    write->room_taken = write->room_taken && !write->published; /* a copy that was here before used its own room */
    write->published = false;                                   /* the index has it */
    data_block_added(&write->writes->store->index, &write->busy.block, write->length_bytes, write->crc, write->sync,
                     write->append.place);
    if (write->image != NULL)
        write->chain.forward.stream.available = write->length_bytes;
    if (write->image != NULL && data_forward_runs(&write->chain.forward))
        data_stream_pump(&write->chain.forward.stream); /* submits a read at most */
    data_write_enter(write, DATA_WRITE_CHAINING, why);
    data_write_check_done(write);
}

static void on_named(struct data_dir_wait *wait, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(wait, struct data_write, naming);

    if (status == DFS_OK)
        write_stored(write, "disk");
    else
        data_write_fail(write, DFS_IO, "disk");
}

/* The file stands under its own name. */
static void write_named(struct data_write *write)
{
    write->chain.forward.stream.name = write->name;
    write->chain.forward.stream.hold = false;
    if (data_forward_runs(&write->chain.forward))
        data_stream_pump(&write->chain.forward.stream); /* submits a read at most */
    if (!write->sync) {
        write_stored(write, "disk");
        return;
    }
    data_write_enter(write, DATA_WRITE_NAMING, "disk");
    data_dir_sync(&write->writes->store->dir, &write->naming, on_named);
}

static void drop_temp(struct data_write *write)
{
    write->temp_made = false;
    data_io_submit(write->writes->server, NULL, NULL, NULL, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = write->temp});
}

/* The file under our name has our checksums in its footer, and is a good copy: it is taken for the one that was to be stored. */
static void write_same(struct data_write *write)
{
    if (!write->temp_made) {
        write_stored(write, "exists"); /* nothing was written */
        return;
    }
    drop_temp(write);
    write_named(write);
}

static void on_proof(struct data_check *check, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(check, struct data_write, proof);
    struct data_block *block = data_write_index_block(write);

    if (status != DFS_OK)
        (void)data_block_failed(write->writes->doubts, &write->busy.block, status);
    else if (block != NULL)
        data_block_proved(write->writes->doubts, block, check->footer.crc);
    data_check_close(check);
    if (block != NULL && block->proved && data_block_is_good(block))
        write_same(write);
    else
        data_write_fail(write, DFS_UNAVAILABLE, "exists"); /* the sender comes again, and then it is written anew */
}

/* A footer says nothing of the bytes before it. A copy that was listed at the start, or came back with its store, is read whole before a receipt is
 * given for it. */
void data_write_prove(struct data_write *write)
{
    const struct data_block *block = data_write_index_block(write);

    DFS_ASSERT(write->phase == DATA_WRITE_COMPARING);
    if (block == NULL || block->proved) {
        write_same(write);
        return;
    }
    data_check_begin(&write->proof, &write->writes->peers->sending, block, on_proof);
}

static void on_compared(struct data_footer *footer, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(footer, struct data_write, footer);

    if (status != DFS_OK ||
        memcmp(footer->crcs, write->crcs, data_chunks_of(write->length_bytes) * sizeof write->crcs[0]) != 0) {
        data_write_fail(write, status == DFS_IO ? DFS_IO : DFS_EXISTS, "exists");
        return;
    }
    if (stands_bad(write)) {
        data_write_fail(write, DFS_UNAVAILABLE, "exists");
        return;
    }
    data_write_prove(write);
}

static void compare(struct data_write *write)
{
    data_write_enter(write, DATA_WRITE_COMPARING, "exists");
    data_footer_begin(&write->footer, &write->writes->peers->sending, NULL, &write->busy.block, write->length_bytes,
                      false, on_compared);
}

/* Publish ------------------------------------------------------------------------------------------------ */

static void submit_publish(struct data_write *write);
static void wake_waiting(struct data_writes *writes, const struct dfs_block_id *id);

static void on_name_free(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_write *write = io->owner;
    struct data_writes *writes = write->writes;
    const struct dfs_block_id id = write->busy.block;
    const bool is_free = done->status == DFS_OK || done->status == DFS_NOT_FOUND;

    if (write->broken != DFS_OK) {
        data_write_fail(write, write->broken, "disk");
    } else if (!is_free && data_write_index_block(write) == NULL) {
        data_write_disk_failed(write, done->status); /* PUBLISH would find the same file again, for ever */
    } else {
        submit_publish(write); /* if the index's bad copy is still there, it says so */
        return;
    }
    wake_waiting(writes, &id);
}

/* Removes the file under our name, and publishes then. */
static void submit_replace(struct data_write *write)
{
    data_io_submit(write->writes->server, &write->ios, on_name_free, write, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = write->name});
}

/*
 * The name is taken. The file may be the index's, or another write's that has published it: then it is compared. If nothing accounts
 * for it, an earlier process left it, or a store that was away, and it is replaced. As long as the PUBLISH of another write is not answered, the
 * file may be of that one.
 */
static void write_exists(struct data_write *write)
{
    bool is_published = data_write_index_block(write) != NULL;
    bool is_publishing = false;

    DFS_ASSERT(write->phase == DATA_WRITE_PUBLISHING && write->temp_made);
    dfs_list_each(at, &write->writes->store->work.writes.items)
    {
        const struct data_write *other = dfs_container_of(at, struct data_write, busy.at);

        if (other == write || data_block_compare(&other->busy.block, &write->busy.block) != 0)
            continue;
        is_published = is_published || other->published;
        is_publishing = is_publishing || (other->phase == DATA_WRITE_PUBLISHING && !other->waits);
    }
    write->waits = !is_published && is_publishing;
    if (is_published) {
        compare(write);
    } else if (!is_publishing) {
        submit_replace(write);
    }
}

/* A PUBLISH was answered: writes that had found the name taken look again. */
static void wake_waiting(struct data_writes *writes, const struct dfs_block_id *id)
{
    dfs_list_each(at, &writes->store->work.writes.items)
    {
        struct data_write *write = dfs_container_of(at, struct data_write, busy.at);

        if (write->waits && data_block_compare(&write->busy.block, id) == 0)
            (write->image != NULL ? data_write_log : write_exists)(write);
    }
}

void data_write_renamed(struct data_write *write, enum dfs_status status)
{
    struct data_writes *writes = write->writes;
    const struct dfs_block_id id = write->busy.block;

    write->is_renamed = false;
    if (status == DFS_OK) {
        write->temp_made = false;
        write->published = true;
    }
    if (write->broken != DFS_OK)
        data_write_fail(write, write->broken, "disk");
    else if (status == DFS_OK)
        write_named(write);
    else if (status == DFS_EXISTS)
        write_exists(write);
    else
        data_write_disk_failed(write, status);
    wake_waiting(writes, &id);
}

static void on_published(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_write *write = io->owner;

    write->is_renamed = true;
    write->renamed = done->status;
    if (write->writing == 0)
        data_write_renamed(write, done->status);
}

static void submit_publish(struct data_write *write)
{
    const bool is_alone = write->writes->store->work.writes.count == 1; /* several writes share a directory sync */

    data_io_submit(write->writes->server, &write->ios, on_published, write, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH,
                                        .name = write->temp,
                                        .name2 = write->name,
                                        .sync_follows = write->sync && is_alone});
}

/* Another write of the block that removes the bad copy, or has put its own file there. */
static bool is_replaced(const struct data_write *write)
{
    dfs_list_each(at, &write->writes->store->work.writes.items)
    {
        const struct data_write *other = dfs_container_of(at, struct data_write, busy.at);

        if (other != write && (other->phase == DATA_WRITE_PUBLISHING || other->phase == DATA_WRITE_NAMING) &&
            data_block_compare(&other->busy.block, &write->busy.block) == 0)
            return true;
    }
    return false;
}

void data_write_publish(struct data_write *write, const char *why)
{
    const struct data_block *block = data_write_index_block(write);
    const bool replaces = block != NULL && !data_block_is_good(block) && !block->removing;
    const bool is_second = replaces && is_replaced(write);

    DFS_ASSERT(!write->matching && write->received == write->length_bytes && !(write->sync && write->writing > 0));
    data_write_enter(write, DATA_WRITE_PUBLISHING, why);
    write->chain.forward.stream.hold = true; /* until it is known under which name the file stands */
    if (is_second) /* its REMOVE could take the file that the other one is about to give a receipt for */
        data_write_fail(write, DFS_UNAVAILABLE, "disk");
    else if (replaces)
        submit_replace(write);
    else
        submit_publish(write);
}

/* Log ---------------------------------------------------------------------------------------------------- */

static void on_logged(struct data_append *append, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(append, struct data_write, append);
    struct data_writes *writes = write->writes;
    const struct dfs_block_id id = write->busy.block;

    write->published = status == DFS_OK;
    if (status == DFS_OK)
        write_stored(write, "disk");
    else
        data_write_disk_failed(write, status);
    wake_waiting(writes, &id);
}

static bool is_logged_by_other(const struct data_write *write)
{
    dfs_list_each(at, &write->writes->store->work.writes.items)
    {
        const struct data_write *other = dfs_container_of(at, struct data_write, busy.at);

        if (other->phase == DATA_WRITE_SYNCING && other->append.done != NULL &&
            data_block_compare(&other->busy.block, &write->busy.block) == 0)
            return true;
    }
    return false;
}

void data_write_log(struct data_write *write)
{
    const struct data_block *block = data_write_index_block(write);

    write->waits = is_logged_by_other(write);
    if (write->waits)
        return;
    if (block != NULL && data_block_is_good(block)) {
        compare(write);
        return;
    }
    write->append = (struct data_append){.entry = {.block = write->busy.block, .length_bytes = write->length_bytes},
                                         .image = write->image,
                                         .syncs = write->sync || block != NULL, /* a bad replica must not return */
                                         .done = on_logged};
    data_log_append(&write->writes->store->log, &write->append);
}
