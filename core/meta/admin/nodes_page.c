/*
 * nodes_page.c - NODES and NODES_2: present and former members, in order of id, a page at a time.
 */
#include "core/meta/admin/nodes_page.h"

#include "core/meta/admin/machines.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/members/fitness.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/tree/read.h"
#include "core/base/minmax.h"

static uint64_t silent_ms(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->heard_mono == 0 || node->heard_mono > meta->now ? 0
                                                                 : (meta->now - node->heard_mono) / DFS_MILLISECONDS;
}

static void fill(const struct dfs_meta *meta, const struct meta_node *node, struct dfs_w_node *ret_node)
{
    *ret_node = (struct dfs_w_node){
        .node = node->id,
        .state = (uint8_t)meta_node_reported_state(node),
        .incarnation = node->member.incarnation,
        .zone = dfs_text_of(node->zone),
        .addr = node->addr,
        .capacity_bytes = node->capacity_bytes,
        .used_bytes = node->capacity_bytes > node->free_bytes ? node->capacity_bytes - node->free_bytes : 0,
        .blocks = meta_blockmap_node(meta->map, node->index).count,
        .last_heartbeat_ms = silent_ms(meta, node),
        .fenced = node->member.fenced,
    };
}

struct meta_result meta_on_nodes(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_nodes *ask)
{
    const struct meta_nodes *nodes = meta->nodes;
    struct dfs_m_nodes_page page = {0};
    uint32_t at = 0;

    page.nodes = dfs_arena_take(&meta->scratch, meta->config.bounds.nodes_page, sizeof page.nodes[0]);
    DFS_ASSERT(page.nodes != NULL);
    while (at < nodes->count && dfs_id_compare(&nodes->by_index[nodes->by_id[at]]->id, &ask->after) <= 0)
        at++;
    for (; at < nodes->count && page.nodes_count < meta->config.bounds.nodes_page; at++) {
        const struct meta_node *node = nodes->by_index[nodes->by_id[at]];

        if (!node->forgotten)
            fill(meta, node, &page.nodes[page.nodes_count++]);
    }
    page.more = at < nodes->count;
    return meta_answer(meta, request, &page);
}

/* What everybody may know. */
static void fill_server(const struct meta_node *node, struct dfs_w_server *ret_server)
{
    *ret_server = (struct dfs_w_server){.node = node->id,
                                        .name = dfs_text_of(node->name),
                                        .state = (uint8_t)meta_node_reported_state(node),
                                        .addr = node->addr};
}

static void fill_facts(const struct dfs_meta *meta, const struct meta_node *node, struct dfs_w_server *server)
{
    const struct meta_node_copies copies = meta_blockmap_node(meta->map, node->index);

    server->incarnation = node->member.incarnation;
    server->zone = dfs_text_of(node->zone);
    server->capacity_bytes = node->capacity_bytes;
    server->free_bytes = node->free_bytes;
    server->own_bytes = copies.bytes + meta_lost_bytes(node);
    server->blocks = copies.count;
    server->last_heartbeat_ms = silent_ms(meta, node);
    server->fenced = node->member.fenced;
    server->draining = node->member.draining;
    server->certificate_ends_ms = node->control.certificate_s * 1000;
    server->answer_us = meta_node_answer(meta, node) / DFS_MICROSECONDS;
    server->slow = meta_node_slowness(meta, node) != META_SLOW_NOT;
    if (server->state != DFS_NODE_EVICTED)
        return;
    server->gone = dfs_text_of(node->gone);
    server->gone_ms = node->gone_ms;
}

uint64_t meta_node_overhead(const struct dfs_meta *meta, const struct meta_node *node)
{
    const uint64_t known = node->free_bytes + meta_blockmap_node(meta->map, node->index).bytes + meta_lost_bytes(node);

    if (node->free_bytes == DFS_ROOM_NONE || known > node->capacity_bytes)
        return 0;
    return dfs_min(node->evidence.disk.overhead_bytes, node->capacity_bytes - known);
}

struct dfs_w_server meta_node_describe(const struct dfs_meta *meta, const struct meta_node *node)
{
    struct dfs_w_server server;

    fill_server(node, &server);
    fill_facts(meta, node, &server);
    return server;
}

bool meta_node_has_failed_disk(const struct meta_node *node)
{
    return node->member.present && (node->store_away || node->free_bytes == DFS_ROOM_NONE || meta_node_hangs(node) ||
                                    meta_node_fails_reads(node));
}

static uint32_t flags_of(const struct dfs_meta *meta, const struct meta_node *node)
{
    return (meta_node_has_failed_disk(node) ? DFS_SERVER_DISK_FAILED : 0) | (node->revoked ? DFS_SERVER_REVOKED : 0) |
           (meta_room_is_fast(&meta->nodes->rooms, node->index) ? DFS_SERVER_FAST : 0);
}

struct meta_result meta_on_nodes_2(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_nodes_2 *ask)
{
    const struct meta_nodes *nodes = meta->nodes;
    struct dfs_w_number releases[DFS_SERVERS_PAGE_MAX];
    struct dfs_w_number overheads[DFS_SERVERS_PAGE_MAX];
    struct dfs_w_number flags[DFS_SERVERS_PAGE_MAX];
    struct dfs_w_note hosts[DFS_SERVERS_PAGE_MAX];
    struct dfs_w_note paths[DFS_SERVERS_PAGE_MAX];
    struct dfs_w_note devices[DFS_SERVERS_PAGE_MAX];
    struct dfs_m_nodes_2_page page = {.releases = releases,
                                      .overheads = overheads,
                                      .flags = flags,
                                      .hosts = hosts,
                                      .paths = paths,
                                      .devices = devices};
    struct meta_machines machines;
    size_t bytes = 0;
    uint32_t at = 0;

    const bool all =
        request->peer->kind == META_PEER_STANDBY || dfs_scope_allows(request->peer->claims.scope, 'a', "", 0);

    page.servers = dfs_arena_take(&meta->scratch, meta->config.bounds.nodes_page, sizeof page.servers[0]);
    DFS_ASSERT(page.servers != NULL);
    meta_machines_init(&machines, meta);
    while (at < nodes->count && dfs_id_compare(&nodes->by_index[nodes->by_id[at]]->id, &ask->after) <= 0)
        at++;
    for (; at < nodes->count && page.servers_count < meta->config.bounds.nodes_page; at++) {
        const struct meta_node *node = nodes->by_index[nodes->by_id[at]];
        struct dfs_w_server *server = &page.servers[page.servers_count];

        if (node->forgotten && !(all && node->revoked && ask->with_revoked != 0))
            continue;
        fill_server(node, server);
        if (all)
            fill_facts(meta, node, server);
        bytes += dfs_encoded_bytes(&dfs_layout_server, server) + sizeof releases[0].value + sizeof overheads[0].value +
                 sizeof flags[0].value;
        const struct dfs_w_note host = {dfs_text_of(meta_machine_name_of(&machines, node))};
        const struct dfs_w_note path = {dfs_text_of(node->path)};
        const struct dfs_w_note device = {dfs_text_of(node->device)};

        bytes += dfs_encoded_bytes(&dfs_layout_note, &host) + dfs_encoded_bytes(&dfs_layout_note, &path) +
                 dfs_encoded_bytes(&dfs_layout_note, &device);
        if (bytes > META_PAGE_BYTES_MAX)
            break;
        page.servers_count++;
        if (all) {
            releases[page.releases_count++].value = node->release;
            overheads[page.overheads_count++].value =
                (uint32_t)dfs_min(meta_node_overhead(meta, node) / DFS_OVERHEAD_UNIT_BYTES, UINT32_MAX);
            flags[page.flags_count++].value = flags_of(meta, node);
            hosts[page.hosts_count++] = host;
            paths[page.paths_count++] = path;
            devices[page.devices_count++] = device;
        }
    }
    page.more = at < nodes->count;
    const struct meta_result result = meta_answer(meta, request, &page);

    meta_machines_close(&machines);
    return result;
}
