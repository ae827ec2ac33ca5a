/* checks_data.c - the checks of blocks and data servers. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/admin/outlook.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/scan.h"
#include "core/meta/members/fitness.h"
#include "core/meta/persist/replication.h"
#include "core/meta/state/layouts.h"
#include "core/meta/copies/ack.h"
#include "core/base/minmax.h"
#include "core/meta/admin/machines.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>

/* Lost blocks that one answer looks at, to leave out those of removed files. Further ones count. */
#define LOST_LOOKS_MAX 16384

#define AFFECTED_BYTES 112

/* A disk is nearly full when less than this part of it can still be used. */
#define NEARLY_FULL_PART 10

/* Blocks --------------------------------------------------------------------------------------------------- */

bool meta_is_counting_replicas(const struct dfs_meta *meta)
{
    return !meta->nodes->warm || meta->scans->block != 0;
}

uint64_t meta_lost_blocks(const struct dfs_meta *meta)
{
    const struct meta_repair *repair = meta->repair;
    meta_block_no number = repair->queues[META_QUEUE_LOST].first;
    uint64_t removed = 0;

    for (uint32_t left = LOST_LOOKS_MAX; number != 0 && left > 0; left--) {
        const struct meta_block *block = meta_blockmap_block(meta->map, number);
        const struct meta_version *version = dfs_container_of_const(block->file, struct meta_version, file);

        /* A newer version of the file may share the block. */
        removed += (version->trash != 0 || (version->file.flags & META_FILE_EXPIRING) != 0) &&
                   meta_layouts_holders(meta->layouts, number) == 0 &&
                   !meta_rows_pin(&meta->ns->rows, &version->file.id);
        number = ((const struct meta_queued *)meta_pool_at(&repair->queued, block->queued))->next;
    }
    return repair->lost > removed ? repair->lost - removed : 0;
}

void meta_check_blocks(const struct meta_saying *saying)
{
    const struct meta_repair *repair = saying->meta->repair;
    const uint64_t lost = meta_lost_blocks(saying->meta);
    const uint32_t queued = repair->queues[META_QUEUE_UNPLACED].count;
    /* Each shard of a block is queued separately, and so are those of a conversion. */
    const uint32_t unplaced = repair->map->stripes.count > 0 ? (uint32_t)dfs_min(queued, repair->under) : queued;

    if (!saying->meta->nodes->warm)
        return;
    if (lost > 0)
        meta_say(saying, META_CHECK_LOST_BLOCKS, NULL, "%llu blocks have no replica on any available data server",
                 (unsigned long long)lost);
    if ((meta_outlook(saying->meta, NULL).stops & DFS_STOPS_READS) != 0)
        meta_say(saying, META_CHECK_UNREADABLE_BLOCKS, NULL,
                 "%llu blocks cannot be read: all their replicas are on stopped or failing data servers",
                 (unsigned long long)repair->census.unreadable);
    if (saying->meta->map->closed_count > 0)
        meta_say(saying, META_CHECK_REJECTED_REPLICAS, NULL,
                 "%llu replicas were corrupted or tampered with: clients could not decrypt them, or fsck kept others",
                 (unsigned long long)saying->meta->map->closed_count);
    if (repair->one_copy > 0)
        meta_say(saying, META_CHECK_ONE_COPY, NULL, "%llu blocks have only one replica%s left",
                 (unsigned long long)repair->one_copy, repair->map->stripes.count > 0 ? ", or four shards," : "");
    /* Only that setting promises two hosts. */
    if (saying->meta->config.ack == DFS_ACK_AVAILABLE && meta_repair_on_one_host(repair) > 0)
        meta_say(saying, META_CHECK_ONE_HOST, NULL, "%llu blocks have all their replicas%s on one host",
                 (unsigned long long)meta_repair_on_one_host(repair),
                 repair->map->stripes.count > 0 ? ", or too many of their shards," : "");
    if (unplaced > 0)
        meta_say(saying, META_CHECK_FEW_COPIES, NULL,
                 "%u blocks are under-replicated, and no other data server can accept a replica%s", unplaced,
                 repair->map->stripes.count > 0 ? " or shard" : "");
}

/* Writes the subject of a sentence, and its "is" or "are". false: nothing is affected. */
static bool describe(struct meta_affected affected, char ret_words[AFFECTED_BYTES])
{
    const unsigned long long files = affected.files;
    const unsigned long long old = affected.old_versions;
    int count = 0;

    if (files > 0)
        count =
            snprintf(ret_words, AFFECTED_BYTES, "%llu file%s %s", files, files == 1 ? "" : "s", old > 0 ? "and " : "");
    if (old > 0)
        count += snprintf(ret_words + count, AFFECTED_BYTES - (size_t)count,
                          "%llu version%s in snapshots or the trash ", old, old == 1 ? "" : "s");
    (void)snprintf(ret_words + count, AFFECTED_BYTES - (size_t)count, "%s", files + old == 1 ? "is" : "are");
    return files + old > 0;
}

void meta_check_files(const struct meta_saying *saying)
{
    char affected[AFFECTED_BYTES];

    if (describe(meta_unreadable_files(saying->meta), affected))
        meta_say(saying, META_CHECK_LOST_SECRET, NULL, "%s encrypted with a data secret that was declared lost",
                 affected);
    if (describe(meta_low_files(saying->meta), affected))
        meta_say(saying, META_CHECK_LOW_REPLICATION, NULL, "%s stored with fewer than the cluster's %u replicas",
                 affected, saying->meta->config.replication);
}

/* Data servers --------------------------------------------------------------------------------------------- */

static void check_disk(const struct meta_saying *saying, const struct meta_node *node)
{
    const struct meta_room *room = &saying->meta->nodes->rooms.at[node->index];

    if (node->store_away)
        meta_say(saying, META_CHECK_SERVER_DISK, node,
                 "the data server is running, but its disk is missing or unreadable");
    else if (node->free_bytes == DFS_ROOM_NONE)
        meta_say(saying, META_CHECK_SERVER_DISK, node, "the data server's disk rejects writes, and may be failing");
    else if (node->evidence.disk.inodes == DFS_INODES_NONE)
        meta_say(saying, META_CHECK_SERVER_FULL, node, "the server's disk has no free inodes; each replica needs one");
    else if (node->free_bytes == DFS_ROOM_FULL || room->free_bytes + room->coming_bytes == 0)
        meta_say(saying, META_CHECK_SERVER_FULL, node, "the server's disk is full");
    else if (room->free_bytes + room->coming_bytes < node->capacity_bytes / NEARLY_FULL_PART)
        meta_say(saying, META_CHECK_SERVER_NEARLY_FULL, node, "the server's disk is nearly full");
    else if (node->evidence.disk.inodes == DFS_INODES_FEW)
        meta_say(saying, META_CHECK_SERVER_NEARLY_FULL, node,
                 "the server's disk has few free inodes; each replica needs one");
}

/* The peers at the other end of a server's broken links in one direction. */
struct broken {
    uint32_t count;
    const struct meta_node *first;
    const char *cause;
};

static struct broken broken_links(const struct dfs_meta *meta, const struct meta_node *node, bool is_inbound)
{
    struct broken broken = {.cause = ""};

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *peer = meta->nodes->by_index[i];
        const struct meta_link *link = meta_link_broken(meta->nodes, is_inbound ? peer->index : node->index,
                                                        is_inbound ? node->index : peer->index);

        if (link == NULL || !peer->member.present || broken.count++ > 0)
            continue;
        broken.first = peer;
        broken.cause = link->cause == DFS_TIMEOUT ? "no response" : "the connection fails";
    }
    return broken;
}

static void check_links(const struct meta_saying *saying, const struct meta_node *node)
{
    const struct broken in = broken_links(saying->meta, node, true);
    const struct broken out = broken_links(saying->meta, node, false);
    const bool is_inbound = in.count >= out.count;
    const struct broken *broken = is_inbound ? &in : &out;
    char label[META_LABEL_BYTES];
    char addr[DFS_HOST_TEXT_BYTES];
    char more[32] = "";

    if (broken->count == 0) /* the blame ends with the next heartbeat */
        return;
    if (broken->count > 1)
        (void)snprintf(more, sizeof more, " and %u more", broken->count - 1);
    (void)meta_node_label(saying->meta, broken->first, label);
    if (is_inbound)
        meta_say(saying, META_CHECK_SERVER_UNREACHABLE, node,
                 "the server sends heartbeats, but data server %s%s cannot reach it at %s (%s)", label, more,
                 dfs_addr_text(&node->addr, addr), broken->cause);
    else
        meta_say(saying, META_CHECK_SERVER_UNREACHABLE, node,
                 "the server sends heartbeats, but cannot reach data server %s at %s%s (%s)", label,
                 dfs_addr_text(&broken->first->addr, addr), more, broken->cause);
}

static void check_fitness(const struct meta_saying *saying, const struct meta_node *node)
{
    const enum meta_slowness slowness = meta_node_slowness(saying->meta, node);

    if (meta_node_is_unreachable(node))
        check_links(saying, node);
    if (meta_node_fails_reads(node))
        meta_say(saying, META_CHECK_SERVER_READ_ERRORS, node, "the server's disk fails to read many replicas");
    if (meta_node_hangs(node))
        meta_say(saying, META_CHECK_SERVER_HUNG, node, "the server's disk takes over %u s for an operation",
                 node->evidence.disk.sync_ms / 1000);
    else if (slowness == META_SLOW_DISK)
        meta_say(saying, META_CHECK_SERVER_SLOW, node,
                 "the server's disk takes over %u ms to sync, much longer than the others",
                 node->evidence.disk.sync_ms);
    else if (slowness == META_SLOW_WRITES && (node->lateness.stores.lasts || node->lateness.sends.lasts))
        meta_say(saying, META_CHECK_SERVER_SLOW, node,
                 "this server stores or acknowledges new blocks much more slowly than the others");
    else if (slowness == META_SLOW_ANSWERS)
        meta_say(saying, META_CHECK_SERVER_SLOW, node,
                 "this server takes %llu ms to respond, much longer than the others",
                 (unsigned long long)(meta_node_answer(saying->meta, node) / DFS_MILLISECONDS));
}

bool meta_node_is_missed(const struct meta_node *node)
{
    const bool is_wanted = !node->forgotten && !node->member.draining;

    return node->state == DFS_NODE_EVICTED && is_wanted && node->gone_ms != 0 && !node->expected;
}

void meta_check_server(const struct meta_saying *saying, const struct meta_node *node)
{
    const struct dfs_meta *meta = saying->meta;

    /* It joins again and again, so its state changes all the time. A host that died after a lost heartbeat looks the
     * same at first, but then stays silent. */
    if (node->udp_blocked && !node->forgotten && node->control.peer != NULL &&
        meta->fair - node->control.peer->heard_at < 2 * meta->config.heartbeat_interval_ns * DFS_REJOIN_INTERVALS_MAX) {
        meta_say(saying, META_CHECK_UDP_BLOCKED, node, "the server is connected, but its UDP heartbeats do not arrive");
        return;
    }
    if (node->state == DFS_NODE_EVICTED) {
        if (meta_node_is_missed(node))
            meta_say(saying, META_CHECK_SERVER_GONE, node, "%s", node->gone);
        return;
    }
    if (node->state == DFS_NODE_MAINTENANCE || node->member.leaving)
        return;
    if (node->state == DFS_NODE_SUSPECT)
        meta_say(saying, META_CHECK_SERVER_SILENT, node,
                 node->control.peer == NULL ? "the server's connection was lost"
                                            : "the server missed its last heartbeat");
    /* Its heartbeats keep it from being evicted, and its peers do not probe it before it has joined. */
    if (node->state == DFS_NODE_JOINING && node->member.fenced)
        meta_say(saying, META_CHECK_SERVER_UNREACHABLE, node,
                 "the server sends heartbeats, but cannot finish joining, because no reply reaches it");
    check_fitness(saying, node);
    check_disk(saying, node);
    meta_check_certificate(saying, node, "", node->control.certificate_s);
}

/* The servers of a host start together, but one may take longer to read its disk. */
#define START_SPREAD_NS (20 * DFS_SECONDS)

/* When the last data or metadata server of this host came back; 0: none has. */
static dfs_time_ns last_return(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t machine)
{
    dfs_time_ns last = 0;

    for (uint16_t at = machines->at[machine].first; at != META_NODE_NONE; at = machines->next[at])
        if (meta_node_at(meta, at)->member.present && !meta_node_at(meta, at)->member.leaving)
            last = dfs_time_max(last, meta_node_at(meta, at)->absence.returned_at);
    for (uint32_t i = 0; i < machines->duties_count && meta->servers != NULL; i++) {
        const struct meta_duty *duty = &machines->duties[i];
        const bool is_here = duty->kind == META_DUTY_METADATA && duty->machine == machine && duty->is_running;
        const struct meta_server *server = is_here ? meta_servers_find(meta->servers, &duty->id) : NULL;

        if (server != NULL)
            last = dfs_time_max(last, server->restarted_at);
    }
    return last;
}

void meta_check_left_behind(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    struct meta_machines machines;

    if (meta_nodes_reported(meta, DFS_NODE_MAINTENANCE) == 0)
        return;
    meta_machines_init(&machines, meta);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->forgotten || node->member.draining || meta_node_reported_state(node) != DFS_NODE_MAINTENANCE)
            continue;
        const dfs_time_ns returned_at = last_return(meta, &machines, machines.of_node[i]);
        const bool is_after_shutdown = returned_at != 0 && dfs_time_add(returned_at, meta->config.maintenance_ns) >
                                                               meta_node_maintenance_end(node);

        if (is_after_shutdown && meta->fair - returned_at >= START_SPREAD_NS)
            meta_say(saying, META_CHECK_SERVER_GONE, node,
                     "its host has restarted without this server; check that its disk is mounted");
    }
    meta_machines_close(&machines);
}

/* The cluster ---------------------------------------------------------------------------------------------- */

static bool is_nearly_full(const struct meta_nodes *nodes)
{
    uint64_t capacity_bytes = 0;
    uint64_t room_bytes = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        if ((meta_room_rights(&nodes->rooms, (uint16_t)i) & META_RIGHT_TARGET) == 0)
            continue;
        capacity_bytes += nodes->by_index[i]->capacity_bytes;
        room_bytes += nodes->rooms.at[i].free_bytes + nodes->rooms.at[i].coming_bytes;
    }
    return room_bytes < capacity_bytes / NEARLY_FULL_PART;
}

/* With unequal disks or hosts, the small ones limit the cluster while the large ones still have much space. */
static bool has_little_usable(const struct dfs_meta *meta, uint32_t copies)
{
    const uint64_t stored_bytes = meta_blockmap_stored(meta->map) / meta->config.replication;

    return meta_rooms_usable(&meta->nodes->rooms, &meta->nodes->ring, copies) < stored_bytes / (NEARLY_FULL_PART - 1);
}

void meta_check_room(const struct meta_saying *saying)
{
    static const char *const conditions[META_SHORT_OF_HOSTS] = {"accept blocks", "have a writable disk",
                                                                "have free space", "have free space and are reachable"};
    const struct meta_nodes *nodes = saying->meta->nodes;
    const struct meta_outlook now = meta_outlook(saying->meta, NULL);

    if (meta_nodes_present(nodes) == 0)
        meta_say(saying, META_CHECK_NO_SERVERS, NULL, "no data servers are connected: nothing can be read or stored");
    else if (nodes->warm && now.shortage < META_SHORT_OF_HOSTS)
        meta_say(saying, now.shortage == META_SHORT_OF_SPACE ? META_CHECK_CLUSTER_FULL : META_CHECK_FEW_SERVERS, NULL,
                 "files cannot be stored: %u data servers %s, but %u are required", now.found, conditions[now.shortage],
                 now.needed);
    else if (nodes->warm && now.shortage == META_SHORT_OF_HOSTS)
        meta_say(saying, META_CHECK_FEW_SERVERS, NULL,
                 "files cannot be stored: the %u data servers that accept blocks share one host", now.found);
    else if (is_nearly_full(nodes) || (nodes->warm && has_little_usable(saying->meta, now.needed)))
        meta_say(saying, META_CHECK_CLUSTER_NEARLY_FULL, NULL, "the cluster's disks are nearly full");
}
