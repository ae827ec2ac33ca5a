/*
 * resources: each machine's cached counts equal a recount, a machine without work holds nothing, and every connection
 * has a timer that will close it.
 *
 * A wrong count or a leak does no harm until a limit is reached, which takes longer than a run. These properties hold
 * between any two steps, whatever the faults.
 */
#include "core/auth/auth_internal.h"
#include "core/base/mem.h"
#include "core/client/client_internal.h"
#include "core/data/data_internal.h"
#include "core/files/dirty/upload.h"
#include "core/files/files_internal.h"
#include "core/files/locks/grants.h"
#include "core/files/state/request.h"
#include "core/files/state/unfinished.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/copies/verify.h"
#include "core/meta/sessions/session.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/uploads.h"
#include "sim/checkers/checkers.h"
#include "sim/world/exemptions.h"

/* A recount takes time in proportion to the state, so the next one waits for as many steps, plus this many. */
#define STEPS_BETWEEN 16
#define SCRIPT_VISITS_PER_STEP 128

struct recount {
    struct sim_run *run;
    struct sim_host *host;
    uint64_t visited;
    bool may_have_open_files;
    bool has_failed;
};

static void equal(struct recount *recount, const char *name, uint64_t value, uint64_t expected)
{
    if (value == expected || recount->has_failed)
        return;
    recount->has_failed = true;
    sim_run_violation(recount->run, "resources", recount->host, "%s is %llu, but should be %llu", name,
                      (unsigned long long)value, (unsigned long long)expected);
}

static uint64_t length(struct recount *recount, const struct dfs_list *list)
{
    uint64_t count = 0;

    for (const struct dfs_list *at = list->next; at != list; at = at->next, count++)
        DFS_ASSERT(at->next->prev == at);
    recount->visited += count;
    return count;
}

#define EQUAL(value, expected) equal(recount, #value, (value), (expected))
#define LENGTH(list) length(recount, &(list))

static void check_auth(struct recount *recount, const struct dfs_auth *auth)
{
    EQUAL(auth->conns_count, LENGTH(auth->conns));
    EQUAL(auth->followed.count, LENGTH(auth->followed.all));
    EQUAL(auth->registry.jobs_count, LENGTH(auth->registry.jobs));
    if (auth->registry.jobs_count == 0) {
        EQUAL(auth->registry.texts, 0);
        EQUAL(auth->registry.accounts_next.count, 0);
        EQUAL(auth->registry.keys_next.count, 0);
    }
}

/* Metadata server -------------------------------------------------------------------------------------------------- */

static void check_members(struct recount *recount, const struct dfs_meta *meta)
{
    uint64_t states[DFS_NODE_STATE_COUNT] = {0}, forgotten = 0, expected = 0, removals = 0, verifies = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++, recount->visited++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        states[node->state]++;
        forgotten += node->forgotten;
        expected += node->expected;
        removals += node->removals->count;
        verifies += node->verifies->count;
        EQUAL(node->removals->sent_count, LENGTH(node->removals->sent));
        EQUAL(node->removals->count, LENGTH(node->removals->waiting) + node->removals->sent_count);
        EQUAL(node->verifies->count, LENGTH(node->verifies->all));
        if (node->removals->sent_count > 0)
            EQUAL(dfs_heap_has(&node->removals->timer), true);
        if (node->control.peer != NULL)
            EQUAL(node->control.peer->node, i);
    }
    for (size_t state = 0; state < DFS_NODE_STATE_COUNT; state++)
        EQUAL(meta->nodes->states[state], states[state]);
    EQUAL(meta->nodes->forgotten, forgotten);
    EQUAL(meta->nodes->expected, expected);
    EQUAL(meta->removals->count, removals);
    EQUAL(meta->verifies->running, verifies);
    EQUAL(meta->verifies->timers.count, verifies);
    EQUAL(meta->verifies->used, verifies + LENGTH(meta->verifies->free));
    EQUAL(meta->doubts->count, LENGTH(meta->doubts->all));
}

static void check_uploads(struct recount *recount, const struct meta_uploads *uploads)
{
    uint64_t resumed = 0, replicas = 0;

    dfs_list_each(at, &uploads->all)
    {
        const struct meta_upload *upload = dfs_container_of(at, struct meta_upload, all);

        resumed += upload->resumed;
        replicas += (uint64_t)upload->placed_room * upload->copies_wanted;
    }
    EQUAL(uploads->count, LENGTH(uploads->all));
    EQUAL(uploads->by_file.count, uploads->count);
    EQUAL(uploads->by_operation.count, uploads->count);
    EQUAL(uploads->leases.count, uploads->count);
    EQUAL(uploads->resumed, resumed);
    EQUAL(uploads->copies_count, replicas);
}

static void check_sessions(struct recount *recount, const struct dfs_meta *meta)
{
    struct dfs_avl_node *next = dfs_avl_first(&meta->sessions->holds_by_session);

    for (struct dfs_avl_node *at = dfs_avl_first(&meta->sessions->all); at != NULL; at = dfs_avl_next(at)) {
        const struct meta_session *session = dfs_container_of(at, struct meta_session, by_id);
        uint64_t ranges = 0, locked_files = 0, reservations = 0, leases = 0;

        for (; next != NULL; next = dfs_avl_next(next), recount->visited++) {
            const struct meta_hold *hold = dfs_container_of(next, struct meta_hold, by_session);

            if (hold->session != session->id)
                break;
            ranges += hold->locks.count;
            locked_files += hold->locks.count > 0;
            reservations += hold->reserves;
        }
        dfs_list_each(lease, &meta->clients->leases.by_age)
        {
            leases += dfs_container_of(lease, struct meta_lease, age)->session == session->id;
            recount->visited++;
        }
        EQUAL(session->ranges, ranges);
        EQUAL(session->locked_files, locked_files);
        EQUAL(session->reservations, reservations);
        EQUAL(session->leases, leases);
    }
    equal(recount, "the number of locks without a session", next != NULL, 0);
}

static void check_meta(struct recount *recount, const struct dfs_meta *meta)
{
    uint64_t clients = 0, servers = 0;

    if (meta->phase != META_SERVING)
        return;
    dfs_list_each(at, &meta->conns->all)
    {
        const struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        recount->visited++;
        clients += peer->kind == META_PEER_CLIENT;
        servers += peer->kind == META_PEER_DATA;
        if (peer->kind == META_PEER_CLIENT)
            EQUAL(dfs_heap_has(&peer->timer), true);
        if (meta->answers->count == 0)
            EQUAL(peer->answers_waiting + peer->answers_bytes, 0);
    }
    EQUAL(meta->conns->clients_count, clients);
    EQUAL(meta->conns->datas_count, servers);
    EQUAL(LENGTH(meta->conns->closed), 0);
    EQUAL(meta->parked->count, LENGTH(meta->parked->all));
    EQUAL(meta->answers->count, LENGTH(meta->answers->waiting));
    if (meta->answers->count == 0)
        EQUAL(meta->answers->unsynced | meta->answers->calls, 0);
    EQUAL(meta->outcomes->by_operation.count, meta->outcomes->count);
    EQUAL(meta->unfinished->by_id.count, LENGTH(meta->unfinished->all));
    EQUAL(meta->clients->leases.all.count, LENGTH(meta->clients->leases.by_age));
    EQUAL(meta->sessions->holds_by_entry.count, meta->sessions->holds_by_session.count);
    if (meta->sessions->all.count == 0)
        EQUAL(meta->sessions->pins.count, 0);
    check_members(recount, meta);
    check_uploads(recount, meta->uploads);
    check_sessions(recount, meta);
}

/* Data server ------------------------------------------------------------------------------------------------------ */

static void check_peers(struct recount *recount, const struct data_peers *peers, const struct data_work *work,
                        const struct data_archives *archives)
{
    for (size_t kind = 0; kind < DATA_PEER_KINDS; kind++) {
        EQUAL(peers->count[kind], LENGTH(peers->all[kind]));
        dfs_list_each(at, &peers->all[kind])
        {
            const struct data_peer *peer = dfs_container_of(at, struct data_peer, at);

            for (size_t i = 0; i < DATA_REQUEST_KINDS; i++) {
                EQUAL(peer->requests_count[i], LENGTH(peer->requests[i]));
                if (i == DATA_REQUEST_ARCHIVE)
                    EQUAL(peer->requests_count[i], archives->request.peer == peer);
                else if (i != DATA_REQUEST_FETCH && work->writes.count + work->copies.count + work->reads_count == 0)
                    EQUAL(peer->requests_count[i], 0);
            }
            if (kind != DATA_PEER_CONTROL)
                EQUAL(dfs_heap_has(&peer->timer.item), true);
        }
    }
    EQUAL(peers->out.count, peers->count[DATA_PEER_OUT]);
    EQUAL(LENGTH(peers->dead), 0);
}

static void check_data(struct recount *recount, const struct dfs_data *data)
{
    const struct data_work *work = &data->store.work;
    uint64_t operations = 0, free_slots = 0;

    EQUAL(work->writes.count, LENGTH(work->writes.items));
    EQUAL(work->copies.count, LENGTH(work->copies.items));
    EQUAL(work->reads_count, LENGTH(data->reads.running));
    EQUAL(work->removals_count, LENGTH(data->removals.running));
    EQUAL(data->verifies.count, LENGTH(data->verifies.running));
    EQUAL(data->store.index.by_id.count, data->store.index.blocks.count);
    check_peers(recount, &data->peers, work, &data->archives);
    if (work->copies.count + work->reads_count + data->verifies.count == 0)
        EQUAL(data->decoders.pool.bytes_out + LENGTH(data->decoders.waiting), 0);
    for (uint32_t i = 0; i < data->server.disk.count; i++, recount->visited++)
        operations += data->server.disk.ios[i]->busy;
    for (const struct data_io *io = data->server.disk.free; io != NULL; io = io->next_free)
        free_slots++;
    EQUAL(free_slots, data->server.disk.count - operations);
    if (data->control.phase == DATA_NODE_WAITING && !data->server.leaving)
        EQUAL(dfs_heap_has(&data->control.timer.item), true);
    if (data->control.phase == DATA_NODE_JOINING || data->control.phase == DATA_NODE_RESUMING)
        EQUAL(dfs_heap_has(&data->control.answer_timer.item), true);
    if (data->control.phase != DATA_NODE_SERVING || operations > 0)
        return;
    EQUAL(data->unsynced.pending, 0);
    EQUAL(work->removals_count, 0);
    if (work->writes.count == 0 && data->archives.request.peer == NULL && !recount->may_have_open_files)
        equal(recount, "the number of open files without a write", sim_disk_open_files(sim_host_disk(recount->host)),
              0);
}

/* Client and mount ------------------------------------------------------------------------------------------------- */

static void check_session(struct recount *recount, const struct client_session *session)
{
    uint64_t window = 0, unsent = 0;

    dfs_list_each(at, &session->requests)
    {
        const struct client_request *request = dfs_container_of(at, struct client_request, link);

        window += request->id != 0 ? request->weight : 0;
        unsent += request->id == 0 && !request->waiting;
        EQUAL(dfs_heap_has(&request->timer.item), request->id != 0 || request->waiting);
    }
    EQUAL(session->window, window);
    EQUAL(session->unsent, unsent);
    EQUAL(session->is_receiving || session->reset_due, false);
    EQUAL(session->link.conn != 0,
          session->phase == CLIENT_SESSION_CONNECTING || session->phase == CLIENT_SESSION_OPEN);
    /* A back-off may end while there is no token to connect with. */
    if (session->phase != CLIENT_SESSION_WAITING || !dfs_client_identity_is_pending(session->identity))
        EQUAL(dfs_heap_has(&session->timer.item), session->phase != CLIENT_SESSION_IDLE);
    if (session->phase == CLIENT_SESSION_WAITING && dfs_heap_has(&session->timer.item))
        EQUAL(dfs_heap_time(&session->clock->timers, &session->timer.item) <=
                  dfs_time_max(session->clock->now, session->retry_at) + CLIENT_BACK_OFF_MAX_NS,
              true);
}

static void check_links(struct recount *recount, const struct dfs_list *nodes, bool are_retired)
{
    dfs_list_each(at, nodes)
    {
        const struct client_node *node = dfs_container_of(at, struct client_node, link);

        EQUAL(node->retired, are_retired);
        EQUAL(node->streams_count, LENGTH(node->streams));
        EQUAL(node->is_receiving, false);
        EQUAL(node->close_due, DFS_OK);
        EQUAL(node->wire.conn != 0, node->phase != CLIENT_NODE_CLOSED);
        EQUAL(dfs_heap_has(&node->timer.item), node->phase != CLIENT_NODE_CLOSED);
        if (node->phase == CLIENT_NODE_CLOSED)
            EQUAL(node->streams_count + node->frames_count + node->retired, 0);
    }
}

static void check_client(struct recount *recount, const struct dfs_client *client)
{
    EQUAL(client->commands.count, LENGTH(client->commands.all));
    EQUAL(client->nodes.known_count, LENGTH(client->nodes.known));
    EQUAL(client->nodes.by_id.count, client->nodes.known_count);
    check_session(recount, &client->session);
    check_links(recount, &client->nodes.known, false);
    check_links(recount, &client->nodes.retired, true);
    if (client->commands.count > 0)
        return;
    EQUAL(client->commands.by_id.count, 0);
    EQUAL(LENGTH(client->session.requests), 0);
    EQUAL(client->budget.slots, 0);
    EQUAL(client->budget.reserved_bytes, 0);
}

static void check_extents(struct recount *recount, const struct files_extents *extents)
{
    uint64_t bytes = 0, end = 0;

    for (struct dfs_avl_node *at = dfs_avl_first(&extents->all); at != NULL; at = dfs_avl_next(at)) {
        const struct files_extent *extent = dfs_container_of(at, struct files_extent, at);

        recount->visited++;
        EQUAL(end <= extent->from && extent->from < extent->to, true);
        bytes += dfs_files_extent_is_zeros(extent) ? 0 : extent->to - extent->from;
        end = extent->to;
    }
    EQUAL(extents->bytes, bytes);
}

static void check_stage(struct recount *recount, const struct files_stage *stage)
{
    uint64_t used = 0, staying = 0;

    for (uint32_t i = 0; i < stage->chunks_count; i++, recount->visited++) {
        const struct files_chunk *chunk = &stage->chunks[i];

        if (i < stage->first && chunk->buf != NULL && !stage->is_stuck)
            EQUAL(chunk->is_leaving, true);
        used += chunk->used;
        staying += chunk->buf != NULL && !chunk->is_leaving ? chunk->buf->capacity : 0;
    }
    EQUAL(stage->held, used);
    EQUAL(stage->staying, staying);
}

static bool has_fence(const struct files_fences *fences, uint64_t entry)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry == entry)
            return true;
    }
    return false;
}

static bool has_fenced_handle(const struct dfs_files *files, uint64_t entry)
{
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->is_fenced && handle->node->entry == entry)
            return true;
    }
    return false;
}

static void check_handles(struct recount *recount, const struct dfs_files *files)
{
    struct {
        uint64_t handles, readers, viewers, followers;
    } cached = {0}, counted = {0};

    dfs_list_each(at, &files->nodes.all)
    {
        const struct files_node *node = dfs_container_of(at, struct files_node, link);

        cached.handles += node->handles;
        cached.readers += node->readers;
        cached.viewers += node->viewers;
        cached.followers += node->followers;
        if (files->handles.count == 0 && dfs_list_empty(&files->requests))
            EQUAL(node->writers + node->lease.changing, 0);
    }
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *handle = dfs_container_of(at, struct files_handle, link);
        const struct dfs_files_access *access = &handle->access;

        counted.handles++;
        counted.readers += access->reads;
        counted.viewers += handle->listing == NULL && !access->writes;
        counted.followers += access->reads && access->writes && access->appends;
        if (handle->is_fenced)
            EQUAL(has_fence(&files->fences, handle->node->entry), true);
    }
    EQUAL(files->handles.count, counted.handles);
    for (uint32_t i = 0; i < files->fences.count; i++)
        EQUAL(has_fenced_handle(files, files->fences.at[i].entry), true);
    EQUAL(cached.handles, counted.handles);
    EQUAL(cached.readers, counted.readers);
    EQUAL(cached.viewers, counted.viewers);
    EQUAL(cached.followers, counted.followers);
}

/* Each reference is weighted by the number of its node, so that two errors do not cancel. */
static uint64_t weight(const struct files_node *node)
{
    return node != NULL ? node->number : 0;
}

/* Requests and rewrites have private references, so there must be none. */
static void check_node_uses(struct recount *recount, const struct dfs_files *files)
{
    uint64_t uses = 0, references = 0, writers = 0, targets = 0, lockers = 0, owners = 0;

    dfs_list_each(at, &files->nodes.all)
    {
        const struct files_node *node = dfs_container_of(at, struct files_node, link);

        uses += weight(node) * node->uses;
        writers += weight(node) * node->writers;
        lockers += node->lockers;
        references += weight(node->parent) + weight(node) * (node->handles + node->writers + node->lockers +
                                                             (node->dirty != NULL) + (node->invalidating != 0));
        EQUAL(node->lease.changing | node->lease.creating, 0);
        EQUAL(node->is_refreshing, false);
    }
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        targets += weight(handle->target);
        EQUAL(handle->uses, 0);
    }
    dfs_list_each(at, &files->compaction.deferred) references +=
        weight(dfs_container_of(at, struct files_node, compacts));
    dfs_list_each(at, &files->finishing) references +=
        weight(dfs_container_of(at, struct files_unfinished, link)->node);
    dfs_list_each(at, &files->locks_all)
    {
        const struct files_locks *locks = dfs_container_of(at, struct files_locks, link);

        references += weight(locks->node);
        owners += LENGTH(locks->owners);
        EQUAL(locks->uses, 0);
    }
    EQUAL(writers, targets);
    EQUAL(lockers, owners);
    EQUAL(uses, references);
}

static void check_nodes(struct recount *recount, const struct dfs_files *files)
{
    uint64_t named = 0, primary = 0, fetching = 0, dirty = 0;

    dfs_list_each(at, &files->nodes.all)
    {
        const struct files_node *node = dfs_container_of(at, struct files_node, link);

        named += node->is_named;
        primary += node->is_primary;
        fetching += node->lease.is_fetching;
        dirty += node->dirty != NULL;
        EQUAL(node->siblings.next->prev == &node->siblings, true);
        EQUAL(dfs_files_node_sibling(node)->entry, node->entry);
        if (node->lease.is_exclusive)
            EQUAL(dfs_map_find(&files->write_leases.by_entry, &node->entry) != NULL, true);
        if (files->queue.count == 0)
            EQUAL(node->queued | node->unready | node->is_unborn | node->is_closing, 0);
    }
    EQUAL(files->nodes.by_name.count, named);
    EQUAL(files->nodes.by_entry.count, primary);
    EQUAL(files->prefetch.running, fetching);
    EQUAL(LENGTH(files->dirty_files), dirty);
    if (dfs_list_empty(&files->requests) && dfs_list_empty(&files->released) && files->compaction.rewrite == NULL &&
        files->nodes.undecoded == NULL)
        check_node_uses(recount, files);
}

static void check_locks(struct recount *recount, const struct dfs_files *files)
{
    uint64_t waits = 0, parked = 0;

    dfs_list_each(at, &files->locks_all)
    {
        const struct files_locks *locks = dfs_container_of(at, struct files_locks, link);

        waits += LENGTH(locks->queue);
        parked += locks->may_be_parked;
    }
    EQUAL(files->lock_waits, waits);
    EQUAL(files->lock_parked, parked);
}

static void check_write_behind(struct recount *recount, const struct files_queue *queue,
                               const struct files_write_leases *leases)
{
    EQUAL(queue->count, LENGTH(queue->changes));
    EQUAL(LENGTH(queue->ready), 0);
    EQUAL(queue->is_due || queue->is_urgent || queue->answering != NULL, false);
    if (queue->released < queue->newest)
        EQUAL(dfs_heap_has(&queue->timer.item), true);
    if (queue->count == 0) {
        EQUAL(queue->bytes + LENGTH(queue->draining) + LENGTH(queue->blocked), 0);
        EQUAL(queue->settled, queue->newest);
    }
    EQUAL(leases->by_entry.count, LENGTH(leases->all));
    if (leases->by_entry.count > 0)
        EQUAL(dfs_heap_has(&leases->timer.item), true);
}

/* Background work: read-ahead, prefetching and compaction. */
static void check_background(struct recount *recount, const struct dfs_files *files)
{
    if (dfs_list_empty(&files->ahead))
        EQUAL(files->ahead_bytes | files->guesses, 0);
    if (files->handles.count == 0 && dfs_list_empty(&files->released) && files->scans == NULL)
        EQUAL(files->readers + LENGTH(files->ahead), 0);
    if (files->prefetch.running == 0)
        EQUAL(LENGTH(files->prefetch.waiting), 0);
    if (files->compaction.rewrite != NULL)
        return;
    EQUAL(LENGTH(files->compaction.queue), 0);
    EQUAL(dfs_id_equal(&files->compaction.file, &(struct dfs_id){{0}}), true);
    if (dfs_list_empty(&files->ahead) && dfs_list_empty(&files->dirty_files) && dfs_list_empty(&files->requests))
        EQUAL(files->adapter.pipes.count, 0);
}

static void check_mount(struct recount *recount, const struct dfs_files *files)
{
    check_client(recount, files->adapter.client);
    EQUAL(files->nodes.by_number.count, LENGTH(files->nodes.all));
    EQUAL(files->locks.count, LENGTH(files->locks_all));
    EQUAL(LENGTH(files->adapter.posts), 0);
    if (files->session.heir == FILES_HEIR_SOUGHT) /* commits and locks wait for that reply */
        EQUAL(dfs_files_call_runs(&files->session.call), true);
    else
        EQUAL(LENGTH(files->due) + LENGTH(files->due_locks), 0);
    check_nodes(recount, files);
    check_locks(recount, files);
    check_write_behind(recount, &files->queue, &files->write_leases);
    check_background(recount, files);
    if (dfs_list_empty(&files->released))
        check_handles(recount, files);
    dfs_list_each(at, &files->dirty_files)
    {
        const struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        EQUAL(dirty->node->dirty == dirty, true);
        if (dfs_list_empty(&files->stages.asked) &&
            (dirty->upload == NULL || dfs_list_empty(&dirty->upload->relay.fetches)))
            EQUAL(dirty->pins, 0);
        check_extents(recount, &dirty->extents);
        check_extents(recount, &dirty->edits.written);
        if (dirty->stage != NULL)
            check_stage(recount, dirty->stage);
    }
    if (dfs_list_empty(&files->dirty_files) && dfs_list_empty(&files->stages.asked))
        EQUAL(files->stages.bytes + files->stages.memory + files->stages.ios.count, 0);
}

/* Schedule --------------------------------------------------------------------------------------------------------- */

struct state {
    uint64_t *steps_left;                /* by host: until its next recount */
    uint64_t script_steps_left;          /* the same for all clients of a script together */
    struct sim_host_set failed_to_close; /* a fault has kept a file from being removed or forgotten */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->steps_left = dfs_alloc_zero_array(sim_hosts_count(sim_scenario_hosts(run->scenario)), sizeof(uint64_t));
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->steps_left);
}

static void on_disk(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    const uint32_t number = sim_run_host_number(run, event->host);
    struct state *state = arg;

    if (number != UINT32_MAX && event->done->status != DFS_OK && event->done->status != DFS_NOT_FOUND)
        sim_host_set_add(&state->failed_to_close, number);
}

/* A script reaches each of its states only once, so small machines are checked after every step. */
static void check_script_client(struct recount *recount, struct state *state, const struct sim_node *node)
{
    if (!node->is_scripted || state->script_steps_left-- > 0)
        return;
    if (node->is_mount)
        check_mount(recount, sim_host_machine(recount->host));
    else
        check_client(recount, sim_host_machine(recount->host));
    state->script_steps_left = recount->has_failed ? UINT64_MAX : recount->visited / SCRIPT_VISITS_PER_STEP;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const uint32_t number = sim_run_host_number(run, host);
    const struct sim_node *node = sim_host_user(host);
    struct recount recount = {.run = run, .host = host};
    struct state *state = arg;

    (void)deadline;
    if (number == UINT32_MAX) {
        check_script_client(&recount, state, node);
        return;
    }
    if (node->gateway != NULL)
        return; /* sim/s3 checks its usage */
    /* A client that goes idle takes few further steps, so each of its timeouts is checked. */
    if (state->steps_left[number] > 0 && (node->role != DFS_ROLE_CLIENT || event->kind != DFS_EV_TICK)) {
        state->steps_left[number]--;
        return;
    }
    recount.may_have_open_files =
        SIM_EXEMPT(run, RESOURCES_DISK_ERROR, sim_host_set_has(&state->failed_to_close, number));
    if (node->role == DFS_ROLE_AUTH)
        check_auth(&recount, sim_host_machine(host));
    else if (node->role == DFS_ROLE_META)
        check_meta(&recount, sim_host_machine(host));
    else if (node->role == DFS_ROLE_DATA)
        check_data(&recount, sim_host_machine(host));
    else if (node->is_mount)
        check_mount(&recount, sim_host_machine(host));
    else
        check_client(&recount, sim_host_machine(host));
    state->steps_left[number] = recount.has_failed ? UINT64_MAX : STEPS_BETWEEN + recount.visited;
}

const struct sim_checker sim_checker_resources = {
    .name = "resources",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .steps = 1u << DFS_ROLE_AUTH | 1u << DFS_ROLE_META | 1u << DFS_ROLE_DATA | 1u << DFS_ROLE_CLIENT |
                       1u << DFS_ROLE_NONE,
              .after_step = after_step,
              .disk_done_verbs = 1u << DFS_DISK_REMOVE | 1u << DFS_DISK_FORGET,
              .disk_done = on_disk}};
