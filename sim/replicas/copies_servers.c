/*
 * Tracks which data servers are members, and which replicas each of them has published.
 */
#include "core/data/data.h"
#include "net_sim/partition.h"
#include "sim/replicas/copies_internal.h"

#include "core/base/assert.h"
#include "sim/replicas/packed.h"
#include "sim/replicas/shards.h"

#include <stdio.h>
#include <string.h>

/* The data server with the identity of this host. */
static uint32_t data_index(const struct sim_run *run, const struct sim_host *host)
{
    const struct sim_node *node = sim_host_user(host);
    const struct sim_node *first = sim_cluster_data_by_id(run->cluster, &node->id);

    DFS_ASSERT(first != NULL);
    return (uint32_t)(first - run->cluster->data);
}

static void holder_add(struct sim_copies *copies, const struct dfs_block_id *id, uint32_t data)
{
    struct sim_block *block = sim_block_of(copies, id);

    sim_shards_link(copies, block);
    if (block->sharers != NULL && sim_copies_owner(copies->run, id, sim_copies_are_kept) == NULL)
        block->is_late = true;
    for (uint32_t i = 0; i < block->holders_count; i++) {
        if (block->holders[i].data == data) {
            if (i < SIM_COPIES_PLACES_MAX)
                block->corrupt &= ~(UINT64_C(1) << i), block->taken &= ~(UINT64_C(1) << i);
            sim_risk_copy(copies->risks, block, data, sim_world_now(copies->run->world));
            return;
        }
    }
    if (block->holders_count == block->holders_room)
        sim_block_grow_holders(block);
    block->holders[block->holders_count++].data = data;
    sim_risk_copy(copies->risks, block, data, sim_world_now(copies->run->world));
}

void sim_copies_hold(struct sim_copies *copies, const struct dfs_id *file, const struct sim_held_block *blocks,
                     uint32_t count)
{
    struct sim_version *version = sim_version_of(copies, file);

    sim_version_resize(version, count);
    for (uint32_t i = 0; i < count; i++) {
        struct sim_block *block = sim_block_of(copies, &blocks[i].id);

        block->length_bytes = blocks[i].length_bytes;
        block->crc32c = blocks[i].crc32c;
        version->blocks[i] = block;
        version->size_bytes += blocks[i].length_bytes;
        for (uint32_t k = 0; k < blocks[i].holders_count; k++) {
            const struct dfs_block_id id = blocks[i].is_coded ? dfs_shard_id(&blocks[i].id, k) : blocks[i].id;

            holder_add(copies, &id, blocks[i].holders[k]);
        }
        version->replication = blocks[i].replication;
        sim_risk_wanted(copies->risks, block, version->replication, sim_world_now(copies->run->world));
    }
}

/* The bit of a data server in sets of copies. 0: it never published the block, or the sets have no room for it. */
static uint64_t bit_of(const struct sim_block *block, uint32_t data)
{
    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++) {
        if (block->holders[i].data == data)
            return UINT64_C(1) << i;
    }
    return 0;
}

static bool is_kept(const struct sim_copies *copies, const struct sim_block *block)
{
    const struct sim_version *own = sim_copies_version_of(copies, &block->id.file);
    bool is_needed = own != NULL && sim_copies_are_kept(copies->run, own);

    for (const struct sim_sharer *at = block->sharers; at != NULL && !is_needed; at = at->next)
        is_needed = sim_copies_are_kept(copies->run, at->version);
    return is_needed;
}

static void holder_gone(struct sim_copies *copies, const struct dfs_block_id *id, uint32_t data)
{
    struct sim_block *block = sim_block_find(copies, id);

    if (block == NULL)
        return;
    struct sim_block *whole = block->whole != NULL ? block->whole : block;

    if (whole->live == 0 && whole->risk.live && !is_kept(copies, whole))
        sim_risk_live(copies->risks, whole, false, sim_world_now(copies->run->world));
    if (block->risk.live && sim_cluster_meta(copies->run->cluster) != NULL)
        sim_commits_note_wanted(copies, block); /* the replica may be surplus since a moment ago */
    sim_risk_copy_gone(copies->risks, block, data, sim_world_now(copies->run->world));
    if (block->holding == 0)
        whole->gone_at = sim_world_now(copies->run->world);
}

/* Blocks are at risk from the moment that a server or its disk fails, whether or not anyone has noticed. */
static void risk_update(struct sim_copies *copies, uint32_t data)
{
    const struct sim_disk *disk = sim_host_disk(copies->hosts[data]);
    const struct dfs_data *server = sim_host_machine(copies->hosts[data]);
    const bool is_usable = copies->members[data].away_since == DFS_NEVER && !copies->members[data].is_stranded &&
                           server != NULL && dfs_data_has_store(server) && sim_disk_vanished_at(disk) == DFS_NEVER &&
                           !sim_disk_is_unreadable(disk);

    sim_risk_server(copies->risks, data, is_usable, sim_world_now(copies->run->world));
}

static bool is_cut_off(const struct sim_copies *copies, uint32_t data)
{
    struct sim_host *server = copies->hosts[data];
    struct sim_host *leader = sim_cluster_meta_host(copies->run->cluster);

    return sim_host_is_paused(server) || sim_partition_blocks(server, leader) || sim_partition_blocks(leader, server);
}

/* Servers that have not joined the leader count as lost since it became ready: all of them, or only those that are
 * plainly cut off. */
static void mark_stranded(struct sim_copies *copies, bool all)
{
    if (copies->are_joins_judged || copies->ready_at == DFS_NEVER)
        return;
    copies->are_joins_judged = true;
    for (uint32_t i = 0; i < copies->run->cluster->options.data; i++) {
        if (copies->active_since[i] != DFS_NEVER || copies->members[i].is_stranded)
            continue;
        if (!all && !is_cut_off(copies, i)) {
            copies->are_joins_judged = false;
            continue;
        }
        copies->members[i].is_stranded = true;
        sim_risk_server(copies->risks, i, false, copies->ready_at);
    }
}

void sim_servers_step(struct sim_copies *copies)
{
    const struct sim_cluster *cluster = copies->run->cluster;
    const dfs_time_ns now = sim_world_now(copies->run->world);
    /* A healthy server may back off, and try every other metadata server, before it finds the leader. */
    const dfs_duration_ns search_ns =
        DFS_REJOIN_INTERVALS_MAX * (dfs_duration_ns)cluster->options.settings.heartbeat_interval_ns +
        sim_cluster_metas(cluster) * (dfs_duration_ns)cluster->options.settings.connect_timeout_ns;

    copies->ready_at = dfs_time_min(copies->ready_at, now);
    mark_stranded(copies, now >= copies->ready_at + search_ns);
}

void sim_servers_on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                          struct sim_host *host, bool begins)
{
    (void)index, (void)begins;
    if (fault->kind == SIM_FAULT_BIT_ROT && host != NULL &&
        ((const struct sim_node *)sim_host_user(host))->role == DFS_ROLE_DATA)
        sim_risk_inspect(run->copies->risks, run, data_index(run, host), false);
    if (fault->kind != SIM_FAULT_DISK_ERROR && fault->kind != SIM_FAULT_DISK_VANISH)
        return;
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        risk_update(*(struct sim_copies **)state, i);
}

/* Metadata has made the data server a member, or has removed it. */
static void on_member(struct sim_run *run, struct sim_copies *copies, const struct dfs_trace *trace)
{
    const struct sim_node *node = sim_cluster_data_by_id(run->cluster, &trace->node);

    if (node == NULL)
        return;
    copies->active_since[node - run->cluster->data] =
        trace->kind == DFS_TRACE_JOINED ? sim_world_now(run->world) : DFS_NEVER;
    copies->members[node - run->cluster->data].is_stranded = false;
    sim_member_change(&copies->members[node - run->cluster->data], trace->kind == DFS_TRACE_JOINED,
                      sim_world_now(run->world));
    risk_update(copies, (uint32_t)(node - run->cluster->data));
}

static void found_bad(struct sim_copies *copies, const struct dfs_trace *trace, uint32_t data)
{
    struct sim_block *block = sim_block_find(copies, &trace->block);

    if (block == NULL)
        return;
    block->found_bad = true;
    if (trace->status == DFS_BLOCK_CORRUPT)
        block->corrupt |= bit_of(block, data);
}

void sim_servers_on_trace(struct sim_copies *copies, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_run *run = copies->run;

    switch ((int)trace->kind) {
    case DFS_TRACE_JOINED:
    case DFS_TRACE_EVICTED:
        on_member(run, copies, trace);
        return;
    case DFS_TRACE_REPAIR_STARTED: /* the leader has stopped waiting for servers */
        mark_stranded(copies, true);
        return;
    case DFS_TRACE_PUBLISHED:
        holder_add(copies, &trace->block, data_index(run, host));
        sim_forged_replaced(run, &trace->block, data_index(run, host));
        return;
    case DFS_TRACE_DELETED:
        holder_gone(copies, &trace->block, data_index(run, host));
        return;
    case DFS_TRACE_BLOCK_BAD:
        if (((const struct sim_node *)sim_host_user(host))->role == DFS_ROLE_DATA)
            found_bad(copies, trace, data_index(run, host));
        return;
    default:
        return;
    }
}

struct found {
    struct sim_copies *copies;
    uint32_t data;
};

static bool block_found(void *arg, const char *name, const struct sim_file *file)
{
    const struct found *found = arg;
    struct dfs_block_id id;

    (void)file;
    if (dfs_block_name_parse(name, &id))
        holder_add(found->copies, &id, found->data);
    return true;
}

/* Leaves what is known of copies that were there before. */
static bool block_found_new(void *arg, const char *name, const struct sim_file *file)
{
    const struct found *found = arg;
    struct dfs_block_id id;

    if (!dfs_block_name_parse(name, &id))
        return true;
    const struct sim_block *block = sim_block_find(found->copies, &id);

    return (block != NULL && (block->holding & bit_of(block, found->data)) != 0) || block_found(arg, name, file);
}

/* A disk that was away for a while may have come back with a replica whose write seemed to fail. */
void sim_servers_on_joined(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    struct sim_host *host = seen->message->to;
    struct found found = {.copies = copies, .data = data_index(run, host)};

    (void)when;
    copies->hosts[found.data] = host;
    sim_store_each(sim_host_disk(host), block_found_new, &found);
}

/* A data server has started again. Copies that it was publishing at its crash may be complete, though it could not
 * report them. */
static void copies_left_by_crash(struct sim_run *run, struct sim_copies *copies, struct sim_host *host)
{
    struct found found = {.copies = copies};

    if (sim_host_lives(host) < 2 || ((const struct sim_node *)sim_host_user(host))->role != DFS_ROLE_DATA)
        return;
    found.data = data_index(run, host);
    sim_copies_disk_change(copies, found.data, sim_host_disk(host));
    sim_store_each(sim_host_disk(host), block_found, &found);
    sim_risk_inspect(copies->risks, run, found.data, true);
}

void sim_servers_on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_copies *copies = *(struct sim_copies **)state;

    copies->changed_at = sim_run_time(run);
    if (change == SIM_HOST_STARTED)
        copies_left_by_crash(run, copies, host);
    if ((change == SIM_HOST_CRASHED || change == SIM_HOST_STOPPED) &&
        ((const struct sim_node *)sim_host_user(host))->role == DFS_ROLE_DATA &&
        copies->hosts[data_index(run, host)] == host) {
        if (change == SIM_HOST_CRASHED)
            copies->members[data_index(run, host)].crashed_at = sim_world_now(run->world);
        sim_member_change(&copies->members[data_index(run, host)], false, sim_world_now(run->world));
        risk_update(copies, data_index(run, host));
    }
}

void sim_servers_on_block_bad(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_block_bad *report = sim_seen_body(run, seen);

    (void)state, (void)when;
    if (report == NULL || report->stays_closed == 0)
        return;
    const struct dfs_block_id id = {report->block.file, report->block.index, report->block.generation};
    const struct sim_block *block = sim_block_find(run->copies, &id);
    const struct sim_node *node = sim_cluster_data_by_id(run->cluster, &report->node);

    if (block != NULL && node != NULL &&
        sim_copies_active_since(run, (uint32_t)(node - run->cluster->data)) != DFS_NEVER)
        sim_forged_reported(run, block, (uint32_t)(node - run->cluster->data));
}

/* The name was free, so an earlier replica is gone: a crash may have taken it. The new one counts once reported. */
void sim_servers_on_renamed(struct sim_run *run, void *state, const struct sim_disk_event *event)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_block_id id;

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(event->name, "."), event->name); /* without ".tmp-N" */
    if (event->done->status == DFS_OK && dfs_block_name_parse(name, &id))
        holder_gone(*(struct sim_copies **)state, &id, data_index(run, event->host));
}

/* A drain counts from its confirmation, because a metadata server that is failing may never act on it. */
void sim_servers_on_drain(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_m_drain *drain = seen->body;
    const struct sim_node *node = drain == NULL ? NULL : sim_cluster_data_by_id(run->cluster, &drain->node);

    (void)when;
    if (node == NULL)
        return;
    struct sim_member *member = &copies->members[node - run->cluster->data];

    if (!dfs_id_is_zero(&drain->operation) && dfs_id_equal(&drain->operation, &member->drained_by))
        return;
    member->drain_operation = drain->operation;
    member->drain_conn = seen->message->conn;
    member->drain_request = drain->on ? seen->request : 0;
    if (!drain->on)
        member->drained_since = DFS_NEVER;
}

void sim_servers_on_status(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_m_status *reply = seen->body;

    (void)when;
    for (uint32_t i = 0; reply != NULL && reply->status == DFS_OK && i < run->cluster->options.data; i++) {
        struct sim_member *member = &copies->members[i];

        if (member->drain_conn != seen->message->conn || member->drain_request != seen->request)
            continue;
        member->drained_by = member->drain_operation;
        member->drained_since = dfs_time_min(member->drained_since, sim_world_now(run->world));
    }
}

uint32_t sim_copies_active(struct sim_run *run, struct sim_host_set *ret_set)
{
    struct sim_copies *copies = run->copies;
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;
    uint32_t count = 0;

    if (meta != NULL && dfs_meta_is_ready(meta)) {
        memset(&copies->active, 0, sizeof copies->active);
        memset(&copies->maintained, 0, sizeof copies->maintained);
        for (size_t i = 0; dfs_meta_node_at(meta, i, &view); i++) {
            const struct sim_node *node = sim_cluster_data_by_id(run->cluster, &view.node);

            if (node != NULL && view.state == DFS_NODE_ACTIVE)
                sim_host_set_add(&copies->active, sim_run_host_number(run, node->host));
            if (node != NULL && view.state == DFS_NODE_MAINTENANCE)
                sim_host_set_add(&copies->maintained, sim_run_host_number(run, node->host));
        }
    }
    *ret_set = copies->active;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (!sim_host_set_has(ret_set, 2 + i))
            continue;
        if (sim_host_is_up(copies->hosts[i]) && !sim_disk_is_unreadable(sim_host_disk(copies->hosts[i])))
            count++;
        else
            sim_host_set_remove(ret_set, 2 + i);
    }
    return count;
}

bool sim_copies_is_maintained(const struct sim_run *run, uint32_t data)
{
    return sim_host_set_has(&run->copies->maintained, 2 + data);
}

struct sim_host *sim_copies_host(const struct sim_run *run, uint32_t data)
{
    return run->copies->hosts[data];
}

dfs_time_ns sim_copies_active_since(const struct sim_run *run, uint32_t data)
{
    const struct sim_copies *copies = run->copies;

    return sim_host_is_up(copies->hosts[data]) ? copies->active_since[data] : DFS_NEVER;
}
