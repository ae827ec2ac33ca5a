#include "core/data/data_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/member/rehearsal.h"
#include "core/wire/cause.h"
#include "core/data/shards/fetch.h"

#include <string.h>

/* While a part waits for memory the machine looks again this often: the last reference to a buffer may fall between steps. */
#define MEMORY_POLL_NS (10 * DFS_MILLISECONDS)

/* Messages ----------------------------------------------------------------------------------------------- */

static void data_on_position_and_rejected(struct data_control *control, struct data_peer *peer,
                                          const struct dfs_incoming *in)
{
    const struct dfs_m_position *message = in->body;

    data_on_position(control, peer, in);
    for (uint32_t i = 0; i < message->rejected_count; i++) {
        const struct dfs_block_id id = data_block_id(&message->rejected[i]);

        data_block_reject(&control->store->index, &id);
    }
}

static void data_on_packing(struct data_packs *packs, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_packing *message = in->body;

    (void)peer;
    packs->short_until = dfs_time_max(packs->short_until, packs->server->now + message->short_ms * DFS_MILLISECONDS);
    data_packs_hurry(packs, message->urgent_ms * DFS_MILLISECONDS);
}

static void data_on_frame(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in)
{
    if (peer->kind == DATA_PEER_OUT)
        data_on_fetched(writes->peers, peer, in);
    else
        data_on_block_data(writes, peer, in);
}

#define FROM_IN (1u << DATA_PEER_IN)
#define FROM_OUT (1u << DATA_PEER_OUT)
#define FROM_PROBED (1u << DATA_PEER_PROBE)
#define FROM_META (1u << DATA_PEER_CONTROL)

/* X(NAME, name, where it may come from, the part that handles it) */
#define HANDLED(X) \
    X(STATUS, status, FROM_OUT | FROM_PROBED | FROM_META, control) \
    X(HELLO, hello, FROM_IN, control.hello) \
    X(JOINED, joined, FROM_META, control) \
    X(CLUSTER_MAP, cluster_map, FROM_META | FROM_IN, control) \
    X(POSITION, position_and_rejected, FROM_META, control) \
    X(RESUMED, resumed, FROM_META, control) \
    X(COPY, copy, FROM_META, copies) \
    X(REMOVE_BLOCK, remove_block, FROM_META, removals) \
    X(KEYS_UPDATE, keys_update, FROM_META, control) \
    X(VERIFY, verify, FROM_META, verifies) \
    X(LOCATE, locate, FROM_META, control.inventory) \
    X(PROBE, probe, FROM_META, control) \
    X(ECHO, echo, FROM_PROBED, control) \
    X(WELCOME, welcome, FROM_OUT | FROM_PROBED, control) \
    X(SCRUB, scrub, FROM_META, condition) \
    X(DISCARD_PACKS, discard_packs, FROM_META, condition) \
    X(PACKING, packing, FROM_META, store.packs) \
    X(BLOCK_WRITE, block_write, FROM_IN, writes) \
    X(BLOCK_DATA, frame, FROM_IN | FROM_OUT, writes) \
    X(BLOCK_END, fetched, FROM_OUT, peers) \
    X(SHARD_READ, shard_read, FROM_IN, reads) \
    X(VERIFY_SHARDS, verify_shards, FROM_META, verifies) \
    X(BLOCK_COPY, block_copy, FROM_IN, writes) \
    X(BLOCK_READ, block_read, FROM_IN, reads) \
    X(STORE_ARCHIVE, store_archive, FROM_IN, archives) \
    X(BLOCK_WRITTEN, block_written, FROM_OUT, peers)

#define X(NAME, name, where, part) \
    static void handle_##name(struct dfs_data *data, struct data_peer *peer, const struct dfs_incoming *in) \
    { \
        data_on_##name(&data->part, peer, in); \
    }
HANDLED(X)
#undef X

static const struct {
    void (*handle)(struct dfs_data *data, struct data_peer *peer, const struct dfs_incoming *in);
    unsigned from;
} handlers[DFS_MSG_NUMBER_MAX + 1] = {
#define X(NAME, name, where, part) [DFS_MSG_##NAME] = {handle_##name, where},
    HANDLED(X)
#undef X
};

/* Orders are for a server that has joined; before that metadata has none to give. */
static bool makes_sense(const struct dfs_data *data, const struct data_peer *peer, uint32_t number)
{
    if (number > DFS_MSG_NUMBER_MAX || (handlers[number].from & 1u << peer->kind) == 0)
        return false;
    if (peer->kind != DATA_PEER_CONTROL || number == DFS_MSG_STATUS || number == DFS_MSG_JOINED ||
        number == DFS_MSG_RESUMED || number == DFS_MSG_CLUSTER_MAP)
        return true;
    return dfs_data_is_joined(data);
}

/* For path coverage: the message was handled, and the machines that it was for are where they were. */
static void say_stays(const struct dfs_data *data, const struct data_peer *peer, uint32_t number,
                      enum data_node_phase phase, enum data_lease_state lease)
{
    const struct dfs_env *env = &data->server.env;
    const bool asks = number == DFS_MSG_BLOCK_WRITE || number == DFS_MSG_BLOCK_READ || number == DFS_MSG_BLOCK_COPY;

    if (data->control.phase == phase && (peer->kind == DATA_PEER_IN || peer->kind == DATA_PEER_CONTROL) &&
        number != DFS_MSG_BLOCK_DATA)
        DFS_GATE_STAY(env, &data_node_gate, phase, dfs_cause_of_message(number));
    if (data->control.lease.state == lease && (asks || number == DFS_MSG_COPY))
        DFS_GATE_STAY(env, &data_lease_gate, lease, dfs_cause_of_message(number));
}

static void on_recv(struct dfs_data *data, struct data_peer *peer)
{
    const enum data_node_phase phase = data->control.phase;
    const enum data_lease_state lease = data->control.lease.state;
    struct dfs_incoming in;
    enum dfs_status status;

    if (peer->dead)
        return;
    status = dfs_link_take(&peer->link, &in);
    if (status == DFS_UNAVAILABLE)
        return;
    if (status == DFS_OK && !makes_sense(data, peer, in.number)) {
        dfs_buf_unref(in.bulk);
        status = DFS_BAD_REQUEST;
    }
    if (status != DFS_OK) {
        data->server.counters.peers_bad++;
        data_peer_close(peer, status);
        return;
    }
    peer->frames++;
    peer->active = data->server.now_fair;
    if (peer->kind == DATA_PEER_CONTROL)
        data_control_tell(&data->control); /* metadata knows all that came before the answer to its order */
    handlers[in.number].handle(data, peer, &in);
    dfs_buf_unref(in.bulk);
    if (data->server.env.trace->stays)
        say_stays(data, peer, in.number, phase, lease);
}

const struct dfs_gate *const dfs_data_gates[] = {&data_node_gate,    &data_lease_gate,   &data_write_gate,
                                                 &data_forward_gate, &data_decoder_gate, NULL};

/* What the store reports --------------------------------------------------------------------------------- */

static void on_unsynced_verified(struct data_unsynced *unsynced)
{
    struct dfs_data *data = dfs_container_of(unsynced, struct dfs_data, unsynced);

    data_scrub_begin(&data->scrub);
    data_control_begin(&data->control);
}

static void on_store_ready(void *owner)
{
    struct dfs_data *data = owner;

    data_unsynced_verify(&data->unsynced, on_unsynced_verified);
}

static void on_store_unusable(void *owner, enum dfs_status status, const char *words)
{
    struct dfs_data *data = owner;

    data_control_stop(&data->control, status, words, "disk");
}

static void on_store_gone(void *owner)
{
    struct dfs_data *data = owner;

    data_control_again(&data->control, false, "disk");
}

static void on_store_back(void *owner)
{
    struct dfs_data *data = owner;

    data_unsynced_verify(&data->unsynced, NULL);
    data_scrub_hurry(&data->scrub);
    data_control_again(&data->control, false, "disk");
}

static void on_block_unreadable(void *owner, const struct dfs_block_id *id)
{
    struct dfs_data *data = owner;

    if (data->store.watch.bad_markers == 0) /* otherwise the whole disk is failing, which watch.h handles */
        (void)data_block_failed(&data->doubts, id, DFS_IO);
}

static void on_shard_unreadable(void *owner, const struct dfs_block_id *shard, enum dfs_status status)
{
    (void)data_block_failed(owner, shard, status);
}

static void on_store_searched(void *owner)
{
    struct dfs_data *data = owner;

    data_verifies_on_searched(&data->verifies);
}

static void on_room_changed(void *owner)
{
    struct dfs_data *data = owner;

    data_control_news(&data->control);
}

static const struct data_store_events store_events = {.ready = on_store_ready,
                                                      .unusable = on_store_unusable,
                                                      .gone = on_store_gone,
                                                      .back = on_store_back,
                                                      .unreadable = on_block_unreadable,
                                                      .searched = on_store_searched,
                                                      .room_changed = on_room_changed};

/* Begin and end --------------------------------------------------------------------------------------------------- */

struct dfs_data *dfs_data_new(const struct dfs_data_config *config, const struct dfs_env *env)
{
    struct dfs_data *data = dfs_alloc_zero(sizeof *data);
    struct data_server *server = &data->server;
    struct data_store *store = &data->store;
    struct data_peers *peers = &data->peers;
    struct data_control *control = &data->control;
    struct data_doubts *doubts = &data->doubts;

    data_server_init(server, config, env);
    data_store_init(store, server, &store_events, data);
    data_peers_init(peers, server);
    peers->sending.index = &store->index;
    data_control_init(control, server, store, peers);
    data_leave_init(&data->leave, server, store, control);
    data_doubts_init(doubts, server, store, &peers->sending, control);
    data_decoders_init(&data->decoders, peers, control);
    data->decoders.unreadable = on_shard_unreadable;
    data->decoders.owner = doubts;
    data->writes = (struct data_writes){server, store, peers, control, doubts};
    data->copies = (struct data_copies){server, store, peers, control, doubts, &data->decoders};
    data_reads_init(&data->reads, server, store, peers, control, doubts);
    data_removals_init(&data->removals, server, store, control);
    data_verifies_init(&data->verifies, server, store, &peers->sending, control, doubts);
    data->reads.decoders = data->verifies.decoders = &data->decoders;
    data_scrub_init(&data->scrub, server, store, &peers->sending, doubts);
    data_unsynced_init(&data->unsynced, server, store, &peers->sending, doubts);
    data->condition = (struct data_condition){.control = control, .doubts = doubts, .scrub = &data->scrub};
    data_archives_init(&data->archives, server, store);
    data->rehearsal = dfs_alloc_zero(sizeof *data->rehearsal);
    return data;
}

/* Stopped or left: ends all work, connections and timers. */
static void retire(struct dfs_data *data)
{
    data_writes_stop(&data->writes);
    data_reads_stop(&data->reads);
    data_copies_stop(&data->copies);
    data_doubts_stop(&data->doubts);
    data_scrub_stop(&data->scrub);
    data_unsynced_stop(&data->unsynced);
    data_verifies_stop(&data->verifies);
    data_removals_stop(&data->removals);
    data_archives_stop(&data->archives);
    data_control_halt(&data->control);
    data_peers_stop(&data->peers);
    data_store_stop(&data->store);
    data_timers_forget(&data->server);
}

void dfs_data_free(struct dfs_data *data)
{
    if (data == NULL)
        return;
    data->server.ending = true;
    retire(data);
    data_doubts_close(&data->doubts);
    data_decoders_close(&data->decoders);
    data_control_close(&data->control);
    data_peers_close(&data->peers);
    data_store_close(&data->store);
    data_server_close(&data->server);
    dfs_free(data->rehearsal);
    dfs_free(data);
}

/* Step --------------------------------------------------------------------------------------------------- */

static void start(struct dfs_data *data)
{
    struct data_server *server = &data->server;

    server->env.rng->random(server->env.ctx, DFS_RNG_ID, data->control.boot.bytes, DFS_ID_BYTES);
    dfs_id_make_random(&data->control.boot);
    data->scrub.finished = server->now; /* its age is counted from here until there was a pass */
    data_start_run(&data->store.start);
}

static void on_disk(struct dfs_data *data, const struct dfs_disk_done *done)
{
    if (!data_io_expects(&data->server, done))
        return;
    data->server.counters.disk_errors += done->status == DFS_IO;
    if (done->status != DFS_OK && done->verb <= DFS_DISK_SYNC_DIR)
        data_write_failed(&data->store.probe, done->status);
    data_speed_note(&data->condition.speed, done, data_io_duration(&data->server, done));
    data_io_answer(&data->server, done);
}

static void dispatch(struct dfs_data *data, const struct dfs_event *event)
{
    switch (event->kind) {
    case DFS_EV_START:
        start(data);
        return;
    case DFS_EV_TICK:
        return;
    case DFS_EV_ACCEPT:
        data_peer_accept(&data->peers, event);
        return;
    case DFS_EV_OPEN:
        data_peer_opened(event->net.user, event->net.peer);
        return;
    case DFS_EV_RECV:
        on_recv(data, event->net.user);
        return;
    case DFS_EV_SENT:
        data_peer_sent(event->net.user, event->net.bulk);
        return;
    case DFS_EV_CLOSED:
        data_peer_lost(event->net.user, event->net.status, event->net.words);
        return;
    case DFS_EV_DATAGRAM:
        data_control_datagram(&data->control, event->datagram.bytes, event->datagram.count);
        return;
    case DFS_EV_DISK:
        on_disk(data, &event->disk);
        return;
    case DFS_EV_COMMAND:
        if (event->command.code == DFS_DATA_LEAVE)
            data_leave_begin(&data->leave, event->command.id);
        else if (event->command.code == DFS_DATA_RECONNECT)
            data_control_reconnect(&data->control, event->command.id);
        else if (event->command.code == DFS_DATA_SET_OBSTACLE)
            data_rehearsal_on_command(data->rehearsal, &data->server.env, event);
        return;
    case DFS_EV_SOURCE:
        data_verifies_on_hashed(&data->verifies, event->local.token);
        return;
    case DFS_EV_SINK:
    case DFS_EV_LOG:
        return; /* a data server has no local files */
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

static void leave(struct dfs_data *data)
{
    data_control_left(&data->control);
    retire(data);
    data_leave_answer(&data->leave);
}

static dfs_time_ns next_deadline(const struct dfs_data *data)
{
    const struct data_server *server = &data->server;
    dfs_time_ns next = data_timers_next(server);

    if (!dfs_list_empty(&data->peers.sending.waiting) || !dfs_list_empty(&server->pool.waiters))
        next = dfs_time_min(next, dfs_time_add(server->now, MEMORY_POLL_NS));
    return next;
}

dfs_time_ns dfs_data_step(struct dfs_data *data, const struct dfs_event *event)
{
    struct data_server *server = &data->server;

    data_server_step(server, event);
    data_lease_test(&data->control.lease);
    dispatch(data, event);
    if (data->control.phase == DATA_NODE_STOPPED && !data->peers.closed)
        retire(data);
    data_timers_run(server);
    data_sending_feed(&data->peers.sending);
    if (server->leaving && data_leave_is_done(&data->leave))
        leave(data);
    data_unsynced_arrange(&data->unsynced);
    data_condition_step(&data->condition);
    data_rehearsal_step(data->rehearsal, &data->control);
    data_control_flush(&data->control);
    data_peers_settle(&data->peers);
    dfs_links_resume_due(&data->peers.links);

    server->stall.deadline = next_deadline(data);
    return server->stall.deadline;
}

/* For the host ------------------------------------------------------------------------------------------- */

bool dfs_data_is_joined(const struct dfs_data *data)
{
    return data->control.phase == DATA_NODE_REPORTING || data->control.phase == DATA_NODE_SERVING;
}

bool dfs_data_has_store(const struct dfs_data *data)
{
    return data->store.marker.found && !data->store.marker.foreign;
}

enum dfs_status dfs_data_failure(const struct dfs_data *data, const char **ret_words)
{
    if (ret_words != NULL)
        *ret_words = data->control.failure_words;
    return data->control.failure;
}

bool dfs_data_is_removed(const struct dfs_data *data)
{
    return data_control_is_removed(&data->control);
}

void dfs_data_metrics(const struct dfs_data *data,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct data_server *server = &data->server;
    const struct data_store *store = &data->store;

#define X(field, help) emit(ctx, "dfs_data_" #field, help, server->counters.field);
    DATA_COUNTERS(X)
#undef X
    dfs_times_emit(&server->write_times, "dfs_data_block_ms", "write", "Duration of block operations, in ms.", emit,
                   ctx);
    dfs_times_emit(&server->read_times, "dfs_data_block_ms", "read", "Duration of block operations, in ms.", emit, ctx);
    emit(ctx, "dfs_data_joined_now", "1 while this server is a member of the cluster", dfs_data_is_joined(data));
    emit(ctx, "dfs_data_is_fenced",
         "1 while this server rejects writes because the metadata server has not acknowledged its heartbeats",
         data->control.lease.state == DATA_LEASE_FENCED);
    emit(ctx, "dfs_data_join_attempts",
         "Failed attempts to join the cluster since the metadata server last acknowledged a heartbeat",
         data->control.attempts);
    emit(ctx, "dfs_data_incarnation", "A number that increases each time this data server joins or rejoins the cluster",
         server->incarnation);
    emit(ctx, "dfs_data_blocks", "Blocks stored", store->index.blocks.count);
    emit(ctx, "dfs_data_blocks_bytes", "Total size of the block files", store->index.bytes);
    emit(ctx, "dfs_data_packed_bytes", "Total size of the blocks that are stored in logs and packs",
         store->index.packed_bytes);
    emit(ctx, "dfs_data_packs_bytes", "Total size of the logs and packs, including deleted blocks", store->packs.bytes);
    emit(ctx, "dfs_data_capacity_bytes", "Capacity of the disk, or the configured capacity",
         store->room.capacity_bytes);
    emit(ctx, "dfs_data_free_bytes", "Free space for blocks", store->room.free_bytes);
    emit(ctx, "dfs_data_write_refused",
         "1 while the data directory is not writable, so that this server receives no new blocks",
         store->probe.refused);
    emit(ctx, "dfs_data_writes_running", "Block writes in progress", store->work.writes.count);
    emit(ctx, "dfs_data_reads_running", "Block reads in progress", store->work.reads_count);
    emit(ctx, "dfs_data_copies_running", "Repair transfers in progress", store->work.copies.count);
    emit(ctx, "dfs_data_peers", "Open incoming connections", data->peers.count[DATA_PEER_IN]);
    emit(ctx, "dfs_data_memory_bytes", "Memory in use for block buffers", server->pool.bytes_out);
    emit(ctx, "dfs_data_memory_peak_bytes", "Peak memory used for block buffers", server->pool.bytes_peak);
    emit(ctx, "dfs_data_changes_kept",
         "Block additions and removals on this server that the metadata server has not acknowledged yet",
         store->changes.count);
    emit(ctx, "dfs_data_files_foreign", "Unrecognized files in the data directory", store->listing.foreign_count);
    emit(ctx, "dfs_data_stalled_ns",
         "Total time for which this process was unable to run, for example because it was suspended",
         server->stall.total_ns);
    emit(ctx, "dfs_data_scrub_age_ns",
         "Time since the last complete checksum scan (scrub) of all blocks, or since startup if none has completed",
         server->now - data->scrub.finished);
}

bool dfs_data_metric_is_counter(const char *name)
{
    static const char *const counters[] = {
#define X(field, help) "dfs_data_" #field,
        DATA_COUNTERS(X)
#undef X
            "dfs_data_stalled_ns"};

    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        if (strcmp(counters[i], name) == 0)
            return true;
    return false;
}
