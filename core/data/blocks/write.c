#include "core/data/blocks/write.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/wire/shard.h"

#include <string.h>

static const char *const write_names[] = {
#define X(name) #name,
    DATA_WRITE_PHASES(X)
#undef X
};

#define TO(phase) (1u << DATA_WRITE_##phase)
static const uint32_t write_edges[DATA_WRITE_COUNT] = {
    [DATA_WRITE_RECEIVING] = TO(SYNCING) | TO(PUBLISHING) | TO(COMPARING) | TO(ENDED),
    [DATA_WRITE_SYNCING] = TO(PUBLISHING) | TO(COMPARING) | TO(CHAINING) | TO(ENDED),
    [DATA_WRITE_PUBLISHING] = TO(NAMING) | TO(COMPARING) | TO(CHAINING) | TO(ENDED),
    [DATA_WRITE_COMPARING] = TO(NAMING) | TO(CHAINING) | TO(ENDED),
    [DATA_WRITE_NAMING] = TO(CHAINING) | TO(ENDED),
    [DATA_WRITE_CHAINING] = TO(ENDED),
};
static const struct dfs_path paths[] = {
    /* The sync of a file waits until the last frame is written, so it begins with "disk". */
    {DATA_WRITE_RECEIVING, "block_data", TO(RECEIVING) | TO(SYNCING) | TO(PUBLISHING) | TO(COMPARING) | TO(ENDED)},
    {DATA_WRITE_RECEIVING, "disk", TO(RECEIVING) | TO(SYNCING) | TO(COMPARING) | TO(ENDED)},
    {DATA_WRITE_RECEIVING, "block_write closed timeout", TO(ENDED)},
    {DATA_WRITE_SYNCING, "disk", TO(PUBLISHING) | TO(CHAINING) | TO(ENDED)},
    {DATA_WRITE_SYNCING, "exists", TO(COMPARING)},
    {DATA_WRITE_PUBLISHING, "disk", TO(NAMING) | TO(CHAINING) | TO(ENDED)},
    {DATA_WRITE_PUBLISHING, "exists", TO(COMPARING)},
    {DATA_WRITE_COMPARING, "disk", TO(NAMING) | TO(CHAINING)},
    {DATA_WRITE_COMPARING, "exists", TO(CHAINING) | TO(ENDED)},
    {DATA_WRITE_NAMING, "disk", TO(CHAINING) | TO(ENDED)},
    {DATA_WRITE_CHAINING, "stored disk", TO(ENDED)},
};
#undef TO

const struct dfs_gate data_write_gate = {
    "write", write_names, write_edges, DATA_WRITE_COUNT, "the write of a block", DFS_GATE_PATHS(paths)};

void data_write_enter(struct data_write *write, enum data_write_phase phase, const char *why)
{
    DFS_GATE(&write->writes->server->env, &data_write_gate, write->phase, phase, why);
}

/* The block as the index has it; NULL: it is not published. */
struct data_block *data_write_index_block(const struct data_write *write)
{
    return data_block_find(&write->writes->store->index, &write->busy.block);
}

/* The end ------------------------------------------------------------------------------------------------ */

void data_write_refuse(struct data_writes *writes, struct data_peer *peer, uint32_t request,
                       const struct dfs_w_block *block, uint32_t attempt, enum dfs_status status)
{
    struct dfs_w_failure self = {.node = writes->server->config.node, .status = (uint8_t)status};
    const struct dfs_m_block_written message = {
        .block = *block, .attempt = attempt, .status = (uint8_t)status, .failures = &self, .failures_count = 1};

    writes->server->counters.writes_refused++;
    dfs_link_send(&peer->link, request, DFS_MSG_BLOCK_WRITTEN, &message);
}

static void write_free(struct data_write *write)
{
    struct data_writes *writes = write->writes;

    data_forward_stop(&write->chain.forward, "aborted");
    data_footer_close(&write->footer);
    data_check_close(&write->proof);
    data_io_forget(&write->ios);
    dfs_list_remove(&write->naming.link);
    data_timeout_stop(writes->server, &write->timer);
    data_timer_stop(writes->server, &write->early);
    if (write->temp_made)
        data_io_submit(writes->server, NULL, NULL, NULL, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = write->temp});
    if (write->room_taken)
        data_room_give(&writes->store->room, write->file_bytes);
    data_request_end(&write->request);
    data_busy_end(&writes->store->work.writes, &write->busy);
    data_tags_close(&write->tags);
    if (write->crcs != write->crcs_inline)
        dfs_free(write->crcs);
    dfs_free(write->image);
    dfs_free(write);
}

static struct data_write *find_rival(const struct data_write *write)
{
    dfs_list_each(at, &write->writes->store->work.writes.items)
    {
        struct data_write *rival = dfs_container_of(at, struct data_write, busy.at);

        if (rival != write && data_block_compare(&rival->busy.block, &write->busy.block) == 0)
            return rival;
    }
    return NULL;
}

/* The write has published the block, and failed all the same: the name may be gone after a crash, so this is no copy to count on. Another write
 * of the same bytes may have found the file, and accounts for it from now on. Otherwise the file is removed as an invalid one. */
static void write_disown(struct data_write *write)
{
    const struct data_block *block = data_write_index_block(write);
    struct data_write *rival = find_rival(write);

    if (block != NULL && data_block_is_good(block))
        write->room_taken = false; /* the file is the index's block now, in our room */
    if (block != NULL || write->writes->store->marker.away)
        return;
    if (rival != NULL) {
        rival->published = true;
        return;
    }
    data_block_invalid(&write->writes->store->index, &write->busy.block, write->file_bytes);
    write->room_taken = false;
}

/* Returns the status for the sender. A failure that nobody expects may mean that the disk is gone, so the server looks. */
static enum dfs_status disk_fault(const struct data_write *write, enum dfs_status status)
{
    if (status == DFS_NO_SPACE || status == DFS_UNAVAILABLE)
        return status;
    data_store_check(&write->writes->store->watch);
    return DFS_IO;
}

void data_write_disk_failed(struct data_write *write, enum dfs_status status)
{
    data_write_fail(write, disk_fault(write, status), "disk");
}

void data_write_fail(struct data_write *write, enum dfs_status status, const char *why)
{
    struct data_writes *writes = write->writes;
    const struct dfs_w_block block = data_w_block(&write->busy.block);

    if (write->published)
        write_disown(write);
    data_write_enter(write, DATA_WRITE_ENDED, why);
    writes->server->counters.writes_failed++;
    if (write->request.peer != NULL) {
        struct dfs_w_failure failures[DFS_REPLICAS_MAX];
        struct dfs_m_block_written message = {.block = block,
                                              .attempt = write->chain.request.attempt,
                                              .status = (uint8_t)status,
                                              .failures = failures,
                                              .failures_count = 1};

        failures[0] = (struct dfs_w_failure){.node = writes->server->config.node, .status = (uint8_t)status};
        for (uint32_t i = 0; i < write->chain.failures_count && message.failures_count < DFS_REPLICAS_MAX; i++)
            failures[message.failures_count++] = write->chain.failures[i];
        dfs_link_send(&write->request.peer->link, write->request.number, DFS_MSG_BLOCK_WRITTEN, &message);
    }
    write_free(write);
    data_invalid_remove(&writes->store->invalid);
}

/* Puts our own receipt in front of those of the chain. Returns their number. */
static uint32_t collect_receipts(const struct data_write *write, const struct data_block *own,
                                 struct dfs_w_receipt ret_receipts[DFS_REPLICAS_MAX])
{
    uint32_t count = 0;

    if (own != NULL)
        data_receipt_make(&write->writes->control->keys, &write->busy.block, write->length_bytes, write->crc,
                          own->change, own->durable, &ret_receipts[count++]);
    for (uint32_t i = 0; i < write->chain.receipts_count && count < DFS_REPLICAS_MAX; i++)
        ret_receipts[count++] = write->chain.receipts[i];
    return count;
}

/* Our copy is stored, and the replicas behind us have answered or were given up. */
static void write_finish(struct data_write *write)
{
    struct data_writes *writes = write->writes;
    const struct data_block *block = data_write_index_block(write);
    struct dfs_w_receipt receipts[DFS_REPLICAS_MAX];

    if (block == NULL || block->bad) { /* it went bad, or with the whole store, while we waited for the replicas */
        data_write_fail(write, block == NULL ? DFS_BLOCK_MISSING : DFS_BLOCK_CORRUPT, "disk");
        return;
    }
    data_write_enter(write, DATA_WRITE_ENDED, "stored");
    writes->server->counters.writes_stored++;
    dfs_times_add(&writes->server->write_times, writes->server->now - write->began);
    if (write->request.peer != NULL) {
        const struct dfs_m_block_written message = {.block = data_w_block(&write->busy.block),
                                                    .attempt = write->chain.request.attempt,
                                                    .receipts = receipts,
                                                    .receipts_count = collect_receipts(write, block, receipts),
                                                    .failures = write->chain.failures,
                                                    .failures_count = write->chain.failures_count};

        dfs_link_send(&write->request.peer->link, write->request.number, DFS_MSG_BLOCK_WRITTEN, &message);
    }
    write_free(write);
}

/* Early answers ------------------------------------------------------------------------------------------ */

/* Our own copy, if it is stored. */
static const struct data_block *own_copy(const struct data_write *write)
{
    const struct data_block *block = write->phase == DATA_WRITE_CHAINING ? data_write_index_block(write) : NULL;

    return block == NULL || block->bad ? NULL : block;
}

/* More copies are stored than the sender knows of, and a client would have a majority of them. */
static bool has_news(const struct data_write *write)
{
    const struct dfs_m_block_write *request = &write->chain.request;
    const uint32_t count = (own_copy(write) != NULL) + write->chain.receipts_count;

    return dfs_grant_operation(&request->grant) == DFS_GRANT_WRITE_QUORUM && write->request.peer != NULL &&
           count > write->told && (request->hop > 0 || count > request->grant.replicas_count / 2);
}

static void on_early(struct data_timer *timer)
{
    struct data_write *write = dfs_container_of(timer, struct data_write, early);
    struct dfs_w_receipt receipts[DFS_REPLICAS_MAX];

    if (!has_news(write))
        return;
    const struct dfs_m_block_written message = {.block = data_w_block(&write->busy.block),
                                                .attempt = write->chain.request.attempt,
                                                .status = DFS_TIMEOUT,
                                                .receipts = receipts,
                                                .receipts_count = collect_receipts(write, own_copy(write), receipts)};

    write->told = message.receipts_count;
    dfs_link_send(&write->request.peer->link, write->request.number, DFS_MSG_BLOCK_WRITTEN, &message);
}

/* The others get as much time again as these copies took. So a cluster of equal servers answers once, with all copies. */
static void answer_early(struct data_write *write)
{
    struct data_server *server = write->writes->server;

    if (has_news(write))
        data_timer_set(server, &write->early, dfs_time_add(server->now, server->now - write->began));
}

void data_write_check_done(struct data_write *write)
{
    if (write->phase == DATA_WRITE_CHAINING && data_chain_has_ended(&write->chain))
        write_finish(write);
    else
        answer_early(write);
}

static void on_chain_stored(struct data_chain *chain)
{
    answer_early(dfs_container_of(chain, struct data_write, chain));
}

static void on_chain_ended(struct data_chain *chain)
{
    data_write_check_done(dfs_container_of(chain, struct data_write, chain));
}

/* The file is taking its name: it needs an owner until that is done. */
static bool is_taking_name(const struct data_write *write)
{
    return write->phase == DATA_WRITE_PUBLISHING && !write->waits;
}

/* The first fault counts: others follow from it. */
static void taking_name_failed(struct data_write *write, enum dfs_status status)
{
    if (write->broken == DFS_OK)
        write->broken = status;
}

/* What we wrote cannot be read back: our own copy is the one that failed. */
static void on_source_failed(struct data_chain *chain, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(chain, struct data_write, chain);

    if (is_taking_name(write)) {
        taking_name_failed(write, status);
        return;
    }
    if (write->phase == DATA_WRITE_CHAINING || write->matching)
        status = data_block_failed(write->writes->doubts, &write->busy.block, status);
    data_write_fail(write, status == DFS_BLOCK_MISSING ? DFS_IO : status, "disk");
}

/* Receive ------------------------------------------------------------------------------------------------ */

static void on_synced(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_write *write = io->owner;

    if (done->status != DFS_OK) { /* never synced again: what is on the disk is unknown */
        data_write_disk_failed(write, DFS_IO);
        return;
    }
    data_write_publish(write, "disk");
}

/* Goes on when all bytes came, and all were compared, or written if they are to be synced. */
static void write_advance(struct data_write *write, const char *why)
{
    if (write->phase != DATA_WRITE_RECEIVING)
        return;
    if (write->received < write->length_bytes || (write->sync && write->writing > 0) ||
        (write->matching && !write->matched)) {
        DFS_GATE_STAY(&write->writes->server->env, &data_write_gate, DATA_WRITE_RECEIVING, why);
        return;
    }
    if (write->matching) {
        data_write_enter(write, DATA_WRITE_COMPARING, why);
        if (memcmp(write->footer.crcs, write->crcs, data_chunks_of(write->length_bytes) * sizeof write->crcs[0]) != 0)
            data_write_fail(write, DFS_EXISTS, "exists");
        else if (data_write_index_block(write) == NULL)
            data_write_fail(write, DFS_UNAVAILABLE, "exists"); /* went with the whole store */
        else
            data_write_prove(write);
        return;
    }
    if (write->image != NULL) {
        data_write_enter(write, DATA_WRITE_SYNCING, why);
        data_footer_encode(&write->busy.block, write->length_bytes, write->crc, write->crcs,
                           write->image + write->length_bytes);
        data_write_log(write);
        return;
    }
    if (!write->sync) {
        data_write_publish(write, why);
        return;
    }
    data_write_enter(write, DATA_WRITE_SYNCING, why);
    data_io_submit(write->writes->server, &write->ios, on_synced, write, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = write->temp});
}

static void on_matched(struct data_footer *footer, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(footer, struct data_write, footer);

    if (status != DFS_OK) { /* not as good as it looked: the sender comes again, and then it is written anew */
        (void)data_block_failed(write->writes->doubts, &write->busy.block, status);
        data_write_fail(write, DFS_UNAVAILABLE, "disk");
        return;
    }
    write->matched = true;
    write->chain.forward.stream.name = write->name;
    write->chain.forward.stream.crcs = footer->crcs;
    write->chain.forward.stream.available = write->tags.each > 0 ? write->received : write->length_bytes;
    data_chain_begin(&write->chain); /* cannot finish the write: it is not CHAINING yet */
    write_advance(write, "disk");
}

static void on_disk_write_done(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_write *write = io->owner;

    DFS_ASSERT(write->writing > 0);
    write->writing--;
    if (done->status != DFS_OK && !is_taking_name(write)) {
        data_write_disk_failed(write, done->status);
        return;
    }
    if (done->status != DFS_OK)
        taking_name_failed(write, disk_fault(write, done->status));
    if (write->is_renamed && write->writing == 0)
        data_write_renamed(write, write->renamed);
    else
        write_advance(write, "disk");
}

static void on_created(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_write *write = io->owner;

    if (done->status == DFS_OK)
        return; /* the WRITEs are on their way behind it */
    write->temp_made = false;
    if (is_taking_name(write))
        taking_name_failed(write, disk_fault(write, done->status));
    else
        data_write_disk_failed(write, done->status);
}

static bool frame_is_next(const struct data_write *write, const struct dfs_m_block_data *message, size_t count)
{
    const uint32_t left = write->length_bytes - write->received;

    return message->offset == write->received && count > 0 && count <= left &&
           (count == left || count % DFS_CHUNK_BYTES == 0) && message->crcs_count == data_chunks_of((uint32_t)count) &&
           message->tags_count == message->crcs_count * write->tags.each;
}

static bool frame_verifies(const struct dfs_m_block_data *message, const struct dfs_buf *bulk)
{
    for (uint32_t i = 0; i < message->crcs_count; i++) {
        const size_t at = (size_t)i * DFS_CHUNK_BYTES;
        const size_t count = bulk->count - at < DFS_CHUNK_BYTES ? bulk->count - at : DFS_CHUNK_BYTES;

        if (dfs_crc32c(0, bulk->bytes + at, count) != message->crcs[i].crc32c)
            return false;
    }
    return true;
}

/* Writes the frame from where it lies. The footer goes out behind the last one, in the slack of the same buffer. */
static void write_frame(struct data_write *write, struct dfs_buf *bulk, uint32_t offset)
{
    size_t count = bulk->count;

    if (write->received == write->length_bytes) {
        const uint32_t footer_bytes = data_footer_bytes(write->length_bytes);

        DFS_ASSERT(bulk->capacity - count >= footer_bytes);
        data_footer_encode(&write->busy.block, write->length_bytes, write->crc, write->crcs, bulk->bytes + count);
        count += footer_bytes;
    }
    write->writing++;
    data_io_submit(write->writes->server, &write->ios, on_disk_write_done, write, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_WRITE,
                                        .name = write->temp,
                                        .buf = bulk,
                                        .offset = offset,
                                        .length = count,
                                        .sync_follows = write->sync && bulk->count == write->length_bytes});
}

static void take_frame(struct data_write *write, const struct dfs_m_block_data *message, struct dfs_buf *bulk)
{
    const uint32_t count = (uint32_t)bulk->count;

    DFS_ASSERT(write->phase == DATA_WRITE_RECEIVING);
    for (uint32_t i = 0; i < message->crcs_count; i++)
        write->crcs[message->offset / DFS_CHUNK_BYTES + i] = message->crcs[i].crc32c;
    write->received += count;
    write->progress = write->writes->server->now_fair;
    write->writes->server->counters.writes_bytes += count;
    if (write->received == write->length_bytes) {
        data_timeout_stop(write->writes->server, &write->timer);
        write->crc = data_crc_of_chunks(write->crcs, write->length_bytes);
        if (write->ordered && write->crc != write->order_crc) {
            data_write_fail(write, DFS_BLOCK_CORRUPT, "block_data"); /* each frame is whole, the block is another one */
            return;
        }
    }
    if (!write->matching) {
        if (write->image != NULL) { /* a frame that cannot be forwarded now is read back once the block is logged */
            memcpy(write->image + message->offset, bulk->bytes, count);
        } else {
            write_frame(write, bulk, message->offset);
            write->chain.forward.stream.available = write->received;
        }
        if (data_forward_runs(&write->chain.forward) &&
            !data_stream_forward(&write->chain.forward.stream, bulk, message->offset, count))
            write->writes->server->counters.frames_lagged++;
        if (data_forward_runs(&write->chain.forward))
            data_stream_pump(&write->chain.forward.stream); /* submits a read at most */
    } else if (write->matched && write->tags.each > 0) {    /* our own copy goes on as far as its tags have come */
        write->chain.forward.stream.available = write->received;
        if (data_forward_runs(&write->chain.forward))
            data_stream_pump(&write->chain.forward.stream);
    }
    write_advance(write, "block_data");
}

void data_on_block_data(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_block_data *message = in->body;
    struct data_request *request = data_request_find(peer, DATA_REQUEST_WRITE, in->request);
    struct data_write *write;

    if (request == NULL) {
        writes->server->counters.frames_discarded++; /* its request was refused or has ended */
        return;
    }
    write = dfs_container_of(request, struct data_write, request);
    if (in->bulk == NULL || !frame_is_next(write, message, in->bulk->count)) {
        writes->server->counters.peers_bad++;
        data_peer_close(peer, DFS_BAD_REQUEST);
        return;
    }
    if (!frame_verifies(message, in->bulk)) {
        writes->server->counters.frames_corrupt++;
        data_write_fail(write, DFS_BLOCK_CORRUPT, "block_data");
        return;
    }
    if (!data_tags_take(&write->tags, &writes->server->tagger, message, in->bulk)) {
        writes->server->counters.frames_forged++;
        data_write_fail(write, DFS_BLOCK_CORRUPT, "block_data");
        return;
    }
    take_frame(write, message, in->bulk);
}

/* Begin -------------------------------------------------------------------------------------------------- */

static void on_write_timer(struct data_timer *timer)
{
    struct data_write *write = dfs_container_of(timer, struct data_write, timer);
    struct data_server *server = write->writes->server;

    if (data_timeout_is_over(server, timer, write->progress, server->config.request_timeout_ns))
        data_write_fail(write, DFS_TIMEOUT, "timeout");
}

static void on_sender_lost(struct data_request *request, enum dfs_status status)
{
    struct data_write *write = dfs_container_of(request, struct data_write, request);

    (void)status;
    if (write->received < write->length_bytes)
        data_write_fail(write, DFS_ABORTED, "closed"); /* otherwise it is finished: a retry then finds it done */
}

enum dfs_status data_write_contest(struct data_writes *writes, const struct dfs_block_id *block, uint32_t attempt,
                                   int sender)
{
    dfs_list_each(at, &writes->store->work.writes.items)
    {
        struct data_write *write = dfs_container_of(at, struct data_write, busy.at);

        if (data_block_compare(&write->busy.block, block) != 0 || write->received == write->length_bytes)
            continue; /* do not interrupt a complete write: the first rename wins */
        if (attempt < write->chain.request.attempt)
            return DFS_ABORTED;
        if (attempt == write->chain.request.attempt && sender > write->sender)
            return DFS_UNAVAILABLE; /* a replica before this sender has skipped it and writes here itself */
        data_write_fail(write, DFS_ABORTED, "block_write");
    }
    return DFS_OK;
}

/* Whether the block is, or is about to be, packed, although this length is too large for that. */
static bool has_other_form(struct data_writes *writes, const struct dfs_block_id *id, const struct data_block *block,
                           uint32_t length_bytes)
{
    if (length_bytes < DFS_BLOCK_BYTES_MIN)
        return false;
    dfs_list_each(at, &writes->store->work.writes.items)
    {
        const struct data_write *write = dfs_container_of(at, struct data_write, busy.at);

        if (write->image != NULL && data_block_compare(&write->busy.block, id) == 0)
            return true;
    }
    return block != NULL && block->place.pack != 0;
}

/* Full disks could never be converted if shards had to leave the reserve alone. */
static bool take_room(struct data_store *store, const struct dfs_block_id *id, uint64_t file_bytes)
{
    const struct dfs_block_id block = dfs_shard_block(id);

    if (!dfs_generation_is_shard(id->generation))
        return data_room_take(&store->room, file_bytes);
    return data_room_borrow(&store->room, file_bytes, data_block_find(&store->index, &block) != NULL);
}

enum dfs_status data_write_prepare(struct data_writes *writes, const struct dfs_block_id *id, uint32_t length_bytes,
                                   bool *ret_matching)
{
    struct data_block *block = data_block_find(&writes->store->index, id);

    *ret_matching = block != NULL && data_block_is_good(block);
    if (block != NULL && block->removing)
        return DFS_UNAVAILABLE;
    if (*ret_matching)
        return block->length_bytes == length_bytes ? DFS_OK : DFS_EXISTS;
    /* One of the two would be a file and the other a record, and neither would notice the other. */
    if (writes->store->packs.is_enabled && has_other_form(writes, id, block, length_bytes))
        return DFS_EXISTS;
    if (writes->store->probe.refused)
        return DFS_IO;
    if (take_room(writes->store, id, (uint64_t)length_bytes + data_footer_bytes(length_bytes)))
        return DFS_OK;
    data_room_short(&writes->store->probe);
    return DFS_NO_SPACE;
}

struct data_write *data_write_new(struct data_writes *writes, struct data_peer *sender, uint32_t request,
                                  const struct dfs_block_id *block, uint32_t length_bytes, bool matching)
{
    const uint32_t chunks = data_chunks_of(length_bytes);
    struct data_write *write = dfs_alloc_zero(sizeof *write);

    DFS_ASSERT(length_bytes > 0 && length_bytes <= DFS_BLOCK_BYTES_MAX);
    write->writes = writes;
    write->matching = matching;
    write->room_taken = !matching;
    write->phase = DATA_WRITE_RECEIVING;
    write->length_bytes = length_bytes;
    write->file_bytes = (uint64_t)length_bytes + data_footer_bytes(length_bytes);
    write->crcs = chunks <= DATA_CRCS_INLINE ? write->crcs_inline : dfs_alloc(chunks * sizeof write->crcs[0]);
    write->progress = writes->server->now_fair;
    dfs_list_init(&write->ios);
    data_dir_wait_init(&write->naming);
    data_timer_init(&write->timer, on_write_timer);
    data_timer_init(&write->early, on_early);
    write->began = writes->server->now;
    data_chain_init(&write->chain, writes->peers, on_chain_ended, on_chain_stored, on_source_failed);
    write->chain.forward.stream.length_bytes = length_bytes;
    dfs_block_name(block, write->name);
    data_busy_begin(&writes->store->work.writes, &write->busy, block);
    data_request_begin(&write->request, sender, DATA_REQUEST_WRITE, request, on_sender_lost);
    return write;
}

/* "NAME.tmp-1f" */
static void temp_name(const char *name, uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    static const char mark[] = ".tmp-";
    const size_t name_bytes = strlen(name);
    char *at = ret_name + name_bytes;
    unsigned digits = 1;

    DFS_ASSERT(name_bytes + sizeof mark + 16 <= DFS_FILE_NAME_BYTES_MAX);
    memcpy(ret_name, name, name_bytes);
    memcpy(at, mark, sizeof mark - 1);
    at += sizeof mark - 1;
    while (digits < 16 && number >> 4 * digits != 0)
        digits++;
    while (digits-- > 0)
        *at++ = "0123456789abcdef"[number >> 4 * digits & 15];
    *at = '\0';
}

/* A block has one form at a time, so a write follows the other writes of it, and the replica that it replaces. */
static bool goes_to_log(const struct data_write *write)
{
    const struct data_block *block = data_write_index_block(write);

    if (write->length_bytes >= DFS_BLOCK_BYTES_MIN)
        return false;
    if (block != NULL)
        return block->place.pack != 0;
    const struct data_write *rival = write->writes->store->packs.is_enabled ? find_rival(write) : NULL;

    return rival != NULL ? rival->image != NULL : data_log_accepts(&write->writes->store->log, write->length_bytes);
}

static void create_temp(struct data_write *write)
{
    temp_name(write->name, write->writes->store->listing.temp_next++, write->temp);
    write->temp_made = true;
    data_io_submit(
        write->writes->server, &write->ios, on_created, write, 0,
        (struct dfs_disk_op){
            .verb = DFS_DISK_CREATE, .name = write->temp, .length = write->file_bytes, .never_sync = !write->sync});
}

void data_write_begin(struct data_write *write)
{
    struct data_writes *writes = write->writes;

    writes->server->counters.writes_started++;
    data_timeout_set(writes->server, &write->timer, writes->server->config.request_timeout_ns);
    if (write->matching) {
        data_footer_begin(&write->footer, &write->writes->peers->sending, NULL, &write->busy.block, write->length_bytes,
                          false, on_matched);
        return;
    }
    if (goes_to_log(write))
        write->image = dfs_alloc(write->file_bytes);
    else
        create_temp(write);
    write->chain.forward.stream.name = write->image != NULL ? write->name : write->temp;
    write->chain.forward.stream.crcs = write->crcs;
    data_chain_begin(&write->chain); /* cannot finish the write: it is not CHAINING yet */
}

void data_writes_stop(struct data_writes *writes)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&writes->store->work.writes.items)) != NULL)
        write_free(dfs_container_of(link, struct data_write, busy.at));
}
