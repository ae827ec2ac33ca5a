#include "core/meta/nodes/table.h"

#include "core/base/mem.h"
#include "core/meta/nodes/placement.h"

#include <stdio.h>
#include <string.h>

/* Init and close ----------------------------------------------------------------------------------------- */

static void table_init(struct dfs_meta *meta)
{
    dfs_keyring_init(&meta->nodes->ring, meta->config.ring_weight_unit);
    dfs_heap_init(&meta->nodes->timers);
}

void meta_nodes_init(struct dfs_meta *meta)
{
    meta->nodes = dfs_alloc_zero(sizeof *meta->nodes);
    table_init(meta);
}

static void node_free(struct dfs_meta *meta, struct meta_node *node)
{
    meta->reports->node_removed(meta, node);
    meta_inventory_free(node->inventory);
    dfs_free(node);
}

static void table_close(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;

    dfs_heap_close(&nodes->timers); /* before the records, whose items it holds */
    for (uint32_t i = 0; i < nodes->count; i++)
        node_free(meta, nodes->by_index[i]);
    dfs_keyring_close(&nodes->ring);
    meta_rooms_close(&nodes->rooms);
}

void meta_nodes_clear(struct dfs_meta *meta)
{
    DFS_ASSERT(!meta_is_serving(meta));
    table_close(meta);
    memset(meta->nodes, 0, sizeof *meta->nodes);
    table_init(meta);
}

void meta_nodes_close(struct dfs_meta *meta)
{
    table_close(meta);
    dfs_free(meta->nodes);
    meta->nodes = NULL;
}

/* The table ---------------------------------------------------------------------------------------------- */

/* The first place in by_id whose id is not below `id`. */
static uint32_t place_of(const struct meta_nodes *nodes, const struct dfs_id *id)
{
    uint32_t low = 0;
    uint32_t high = nodes->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (dfs_id_compare(&nodes->by_index[nodes->by_id[middle]]->id, id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct meta_node *meta_node_by_id(const struct dfs_meta *meta, const struct dfs_id *id)
{
    const struct meta_nodes *nodes = meta->nodes;
    const uint32_t place = place_of(nodes, id);

    if (place == nodes->count)
        return NULL;
    struct meta_node *node = nodes->by_index[nodes->by_id[place]];

    return dfs_id_equal(&node->id, id) ? node : NULL;
}

bool meta_nodes_find(const struct dfs_meta *meta, const struct dfs_id *id, uint16_t *ret_node)
{
    const struct meta_node *node = meta_node_by_id(meta, id);

    if (node == NULL)
        return false;
    *ret_node = node->index;
    return true;
}

static struct meta_node *node_add(struct dfs_meta *meta, const struct dfs_id *id)
{
    struct meta_nodes *nodes = meta->nodes;
    const uint32_t place = place_of(nodes, id);
    struct meta_node *node = dfs_alloc_zero(sizeof *node);

    DFS_ASSERT(nodes->count < DFS_NODES_MAX);
    node->index = (uint16_t)nodes->count;
    node->id = *id;
    node->state = DFS_NODE_EVICTED;
    nodes->states[DFS_NODE_EVICTED]++;
    dfs_heap_item_init(&node->timer);
    memmove(nodes->by_id + place + 1, nodes->by_id + place, (nodes->count - place) * sizeof nodes->by_id[0]);
    nodes->by_id[place] = node->index;
    nodes->by_index[nodes->count++] = node;
    meta->reports->node_added(node);
    return node;
}

const char *meta_node_label(const struct dfs_meta *meta, const struct meta_node *node, char ret_text[META_LABEL_BYTES])
{
    const struct meta_nodes *nodes = meta->nodes;
    char id[DFS_ID_TEXT_BYTES];
    uint32_t same = 0;

    dfs_id_print(&node->id, id);
    for (uint32_t i = 0; node->name[0] != '\0' && i < nodes->count; i++)
        same += !nodes->by_index[i]->forgotten && strcmp(nodes->by_index[i]->name, node->name) == 0;
    if (same == 0)
        (void)snprintf(ret_text, META_LABEL_BYTES, "%.8s", id);
    else if (same == 1)
        (void)snprintf(ret_text, META_LABEL_BYTES, "%s", node->name);
    else
        (void)snprintf(ret_text, META_LABEL_BYTES, "%s (%.8s)", node->name, id);
    return ret_text;
}

/* The zones of removed servers do not count. */
static bool occupies_zone(const struct meta_node *other, const struct meta_node *joining)
{
    return other != joining && !other->forgotten;
}

bool meta_zone_is_allowed(const struct meta_nodes *nodes, const struct meta_node *node, struct dfs_text zone)
{
    const char *names[DFS_ZONES_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        if (!nodes->by_index[i]->forgotten && dfs_text_equal(dfs_text_of(nodes->by_index[i]->zone), zone))
            return true;
    }
    for (uint32_t i = 0; i < nodes->count && count < DFS_ZONES_MAX; i++) {
        const struct meta_node *other = nodes->by_index[i];
        uint32_t at = 0;

        while (at < count && strcmp(names[at], other->zone) != 0)
            at++;
        if (at == count && occupies_zone(other, node))
            names[count++] = other->zone;
    }
    return count < DFS_ZONES_MAX;
}

/* That of another server in the same zone, or one that no other server has. */
static uint16_t zone_number(const struct meta_nodes *nodes, const struct meta_node *node)
{
    bool is_used[DFS_ZONES_MAX] = {false};
    uint16_t number = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct meta_node *other = nodes->by_index[i];
        const uint16_t zone = dfs_keyring_domain(&nodes->ring, other->index).zone;

        if (!occupies_zone(other, node) || !other->is_located)
            continue;
        if (strcmp(node->zone, other->zone) == 0)
            return zone;
        is_used[zone] = true;
    }
    while (number < DFS_ZONES_MAX - 1 && is_used[number])
        number++;
    return number;
}

bool meta_nodes_share_host(const struct meta_node *a, const struct meta_node *b)
{
    if (a->host[0] != '\0' || b->host[0] != '\0')
        return strcmp(a->host, b->host) == 0;
    return memcmp(a->addr.ip, b->addr.ip, sizeof a->addr.ip) == 0;
}

static bool share_disk(const struct meta_node *a, const struct meta_node *b)
{
    return a->disk != 0 && a->disk == b->disk;
}

/* That of another server on the same host or disk, or one that no other server has. So addresses may change for ever. */
static uint16_t shared_number(const struct meta_nodes *nodes, const struct meta_node *node, bool is_of_disk)
{
    bool is_used[DFS_NODES_MAX] = {false};
    uint16_t number = 0;

    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct meta_node *other = nodes->by_index[i];
        const struct dfs_domain domain = dfs_keyring_domain(&nodes->ring, other->index);
        const uint16_t taken = is_of_disk ? domain.disk : domain.host;

        if (other == node || !other->is_located)
            continue;
        if (is_of_disk ? share_disk(node, other) : meta_nodes_share_host(node, other))
            return taken;
        is_used[taken] = true;
    }
    while (is_used[number])
        number++;
    return number;
}

void meta_node_locate(struct meta_nodes *nodes, struct meta_node *node)
{
    const struct dfs_domain domain = {.zone = zone_number(nodes, node),
                                      .host = shared_number(nodes, node, false),
                                      .disk = shared_number(nodes, node, true)};

    dfs_keyring_locate(&nodes->ring, node->index, domain);
    meta_room_filesystem_set(&nodes->rooms, node->index, node->filesystem);
    node->is_located = true;
}

bool meta_nodes_span_hosts(const struct meta_nodes *nodes)
{
    const struct meta_node *first = NULL;

    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct meta_node *node = nodes->by_index[i];

        if (node->forgotten || node->member.draining)
            continue;
        if (first == NULL)
            first = node;
        else if (!meta_nodes_share_host(first, node))
            return true;
    }
    return false;
}

/* Records ------------------------------------------------------------------------------------------------ */

/* `text` may be what `to` holds already. */
static void keep_text(char *to, struct dfs_text text)
{
    if (text.count > 0)
        memmove(to, text.at, text.count);
    to[text.count] = '\0';
}

void meta_nodes_apply_node(struct dfs_meta *meta, const struct meta_r_node *record)
{
    struct meta_nodes *nodes = meta->nodes;
    struct meta_node *node =
        record->number < nodes->count ? nodes->by_index[record->number] : node_add(meta, &record->node);

    /* Numbers are given in order and kept: a record that says otherwise is metadata's own mistake. */
    DFS_ASSERT(node->index == record->number && dfs_id_equal(&node->id, &record->node));
    node->boot = record->boot;
    node->addr = record->addr;
    node->capacity_bytes = record->capacity_bytes;
    node->member.draining = record->draining != 0;
    DFS_ASSERT(record->zone.count < sizeof node->zone);
    keep_text(node->zone, record->zone);
    if (record->incarnation > nodes->incarnation)
        nodes->incarnation = record->incarnation;
    if (meta_is_serving(meta))
        return; /* the caller of meta_append does the rest */
    node->member.incarnation = record->incarnation;
    node->expected = record->state != DFS_NODE_EVICTED && record->state != DFS_NODE_MAINTENANCE;
    node->away_wall_ms = record->state == DFS_NODE_MAINTENANCE ? record->until_ms : 0;
}

void meta_nodes_apply_server(struct dfs_meta *meta, const struct meta_r_server *record)
{
    struct meta_node *node = meta_node_at(meta, record->number);

    DFS_ASSERT(record->name.count < sizeof node->name && record->gone.count < sizeof node->gone);
    keep_text(node->name, record->name);
    keep_text(node->gone, record->gone);
    node->gone_ms = record->gone_ms;
    node->http = record->http;
    keep_text(node->host, record->host);
    keep_text(node->path, record->path);
    keep_text(node->device, record->device);
    meta->nodes->forgotten += (record->forgotten != 0) - (uint32_t)node->forgotten;
    node->forgotten = record->forgotten != 0;
    node->revoked = record->revoked != 0;
    node->replaced_s = record->replaced_s;
}

void meta_server_record(const struct meta_node *node, struct meta_r_server *ret_record)
{
    *ret_record = (struct meta_r_server){.number = node->index,
                                         .name = dfs_text_of(node->name),
                                         .forgotten = node->forgotten,
                                         .revoked = node->revoked,
                                         .gone = dfs_text_of(node->gone),
                                         .gone_ms = node->gone_ms,
                                         .replaced_s = node->replaced_s,
                                         .http = node->http,
                                         .host = dfs_text_of(node->host),
                                         .path = dfs_text_of(node->path),
                                         .device = dfs_text_of(node->device)};
}

void meta_node_gone(const struct dfs_meta *meta, struct meta_node *node, const char *words)
{
    (void)snprintf(node->gone, sizeof node->gone, "%s", words);
    node->gone_ms = meta->wall / DFS_MILLISECONDS;
}

enum dfs_node_state meta_node_reported_state(const struct meta_node *node)
{
    return node->state == DFS_NODE_EVICTED && node->away_until > 0 && node->gone_ms == 0 && !node->forgotten
               ? DFS_NODE_MAINTENANCE
               : node->state;
}

dfs_time_ns meta_node_maintenance_end(const struct meta_node *node)
{
    DFS_ASSERT(meta_node_reported_state(node) == DFS_NODE_MAINTENANCE);
    return node->state == DFS_NODE_MAINTENANCE ? node->member.until : node->away_until;
}

uint32_t meta_nodes_reported(const struct dfs_meta *meta, enum dfs_node_state state)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += !meta->nodes->by_index[i]->forgotten && meta_node_reported_state(meta->nodes->by_index[i]) == state;
    return count;
}

void meta_node_record(const struct dfs_meta *meta, const struct meta_node *node, struct meta_r_node *ret_record)
{
    *ret_record = (struct meta_r_node){
        .number = node->index,
        .node = node->id,
        .boot = node->boot,
        .incarnation = node->member.incarnation,
        .state = (uint8_t)node->state,
        .addr = node->addr,
        .zone = dfs_text_of(node->zone),
        .capacity_bytes = node->capacity_bytes,
        .draining = node->member.draining,
        .until_ms = node->away_wall_ms,
    };
    /* A server that has not joined since this start is still what it was. */
    if (node->expected)
        ret_record->state = DFS_NODE_SUSPECT;
    else if (node->away_until > 0 || node->away_wall_ms > 0)
        ret_record->state = DFS_NODE_MAINTENANCE;
    const dfs_time_ns until = node->state == DFS_NODE_MAINTENANCE ? node->member.until : node->away_until;

    if (ret_record->state == DFS_NODE_MAINTENANCE && until > meta->fair)
        ret_record->until_ms = (meta->wall + (until - meta->fair)) / DFS_MILLISECONDS;
}

bool meta_nodes_record_at(const struct dfs_meta *meta, uint32_t *cursor, struct meta_r_node *ret_record)
{
    if (*cursor >= meta->nodes->count)
        return false;
    meta_node_record(meta, meta->nodes->by_index[(*cursor)++], ret_record);
    return true;
}

/* State -------------------------------------------------------------------------------------------------- */

bool meta_nodes_serves(const struct dfs_meta *meta, uint16_t index)
{
    const struct meta_node *node = meta_node_at(meta, index);

    switch (node->state) {
    case DFS_NODE_ACTIVE:
    case DFS_NODE_SUSPECT:
    case DFS_NODE_DRAINING:
        return true;
    case DFS_NODE_JOINING:
        return node->member.inventory_done; /* the map agrees with its disk again */
    case DFS_NODE_MAINTENANCE:
    case DFS_NODE_EVICTED:
        return false;
    case DFS_NODE_STATE_COUNT:
        break;
    }
    dfs_unreachable("unexpected data server state");
}

bool meta_nodes_replica(const struct dfs_meta *meta, uint16_t index, struct dfs_w_replica *ret_replica)
{
    const struct meta_node *node = meta_node_at(meta, index);

    *ret_replica =
        (struct dfs_w_replica){.node = node->id, .incarnation = node->member.incarnation, .addr = node->addr};
    return node->member.present;
}

bool meta_nodes_is_present(const struct dfs_meta *meta, uint16_t index, uint64_t incarnation)
{
    const struct meta_node *node = meta_node_at(meta, index);

    /* The end of an inventory may take back what the server said before, unless the server is early. */
    return node->member.present && (node->member.inventory_done || node->is_early) &&
           node->member.incarnation == incarnation;
}

bool meta_nodes_is_early(const struct dfs_meta *meta, uint16_t index)
{
    const struct meta_node *node = meta_node_at(meta, index);

    return node->state == DFS_NODE_JOINING && node->is_early && !node->member.join_pending;
}

bool meta_nodes_has_backlog(const struct dfs_meta *meta, uint16_t index)
{
    const struct meta_inventory *inventory = meta_node_at(meta, index)->inventory;

    return inventory != NULL && inventory->early_count > 0;
}

bool meta_nodes_is_listing(const struct dfs_meta *meta, uint16_t index)
{
    const struct meta_node *node = meta_node_at(meta, index);

    return node->state == DFS_NODE_JOINING && (node->counts || node->is_early || node->expected);
}

bool meta_nodes_is_drained(const struct dfs_meta *meta, uint16_t index)
{
    return meta_node_at(meta, index)->member.draining;
}

bool meta_nodes_have_reported(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;

    for (uint32_t i = 0; i < nodes->count && nodes->states[DFS_NODE_JOINING] > 0; i++) {
        const struct meta_node *node = nodes->by_index[i];

        /* A server whose heartbeats are blocked rejoins endlessly, and never becomes active. */
        if (node->state == DFS_NODE_JOINING && !(node->udp_blocked && node->member.inventory_done))
            return false;
    }
    return nodes->warm;
}

bool meta_nodes_are_all_here(const struct dfs_meta *meta)
{
    const uint32_t *states = meta->nodes->states;

    if (!meta->nodes->warm || states[DFS_NODE_JOINING] > 0 || states[DFS_NODE_EVICTED] > meta->nodes->forgotten ||
        states[DFS_NODE_MAINTENANCE] > 0)
        return false;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (meta_node_at(meta, (uint16_t)i)->store_away)
            return false;
    }
    return true;
}

/* Room for new uploads ----------------------------------------------------------------------------------- */

struct place_rule {
    const struct dfs_meta *meta;
    const uint16_t *excluded;
    uint32_t excluded_count;
    uint32_t length_bytes;
};

static bool is_among(uint16_t index, const uint16_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] == index)
            return true;
    }
    return false;
}

static bool may_take(void *ctx, uint16_t index)
{
    const struct place_rule *rule = ctx;
    const struct meta_rooms *rooms = &rule->meta->nodes->rooms;

    if (is_among(index, rule->excluded, rule->excluded_count))
        return false;
    return (meta_room_rights(rooms, index) & META_RIGHT_TARGET) != 0 &&
           meta_room_fits(rooms, index, rule->length_bytes);
}

static dfs_duration_ns chain_rank(const struct dfs_meta *meta, uint16_t index)
{
    return meta_room_fitness(&meta->nodes->rooms, index) * (DFS_NEVER / 4) +
           meta_lateness_rank(&meta_node_at(meta, index)->lateness);
}

/* Slow servers go behind the others, the slowest last: nobody waits for what the last one of a chain passes on. A server that only waited for a slow one before it
 * may count as slow, too. */
static void put_slow_last(const struct dfs_meta *meta, uint16_t *nodes, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        const uint16_t node = nodes[i];
        const dfs_duration_ns rank = chain_rank(meta, node);
        uint32_t at = i;

        for (; at > 0 && chain_rank(meta, nodes[at - 1]) > rank; at--)
            nodes[at] = nodes[at - 1];
        nodes[at] = node;
    }
}

static struct meta_lag *lag_on_trial(struct meta_node *node)
{
    return node->lateness.stores.is_late ? &node->lateness.stores : &node->lateness.sends;
}

/* A server that is avoided only for late blocks gets one now and then, since nothing else could clear it. */
static struct meta_node *next_on_trial(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;

    for (uint16_t i = 0; i < nodes->count && nodes->rooms.impaired > 0; i++) {
        struct meta_node *node = nodes->by_index[i];

        if (meta_room_fitness(&nodes->rooms, i) == META_SLOW && meta_lateness_is_slow(&node->lateness) &&
            node->evidence.disk.sync_ms * DFS_MILLISECONDS < META_SLOW_NS && meta->fair >= lag_on_trial(node)->trial_at)
            return node;
    }
    return NULL;
}

/* A slow sender is first in the chain, since the last server sends nothing. */
static void begin_trial(const struct dfs_meta *meta, struct meta_node *node, uint16_t *chain, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (chain[i] != node->index)
            continue;
        meta_lag_begin_trial(lag_on_trial(node), meta->fair);
        if (!node->lateness.stores.is_late) {
            memmove(chain + 1, chain, i * sizeof *chain);
            chain[0] = node->index;
        }
        return;
    }
}

uint32_t meta_nodes_place(struct dfs_meta *meta, const struct dfs_block_id *block, uint32_t length_bytes,
                          bool wants_fast, uint32_t count, const uint16_t *excluded, uint32_t excluded_count,
                          uint16_t *ret_nodes)
{
    struct place_rule rule = {
        .meta = meta, .excluded = excluded, .excluded_count = excluded_count, .length_bytes = length_bytes};
    struct meta_node *trial = next_on_trial(meta);
    const struct dfs_placement_rule placement = {.ctx = &rule,
                                                 .eligible = may_take,
                                                 .wants_fast = wants_fast,
                                                 .rooms = &meta->nodes->rooms,
                                                 .on_trial = trial != NULL ? &trial->index : NULL};
    const uint64_t hash = dfs_placement_hash(&block->file, block->index, block->generation);

    DFS_ASSERT(count <= DFS_REPLICAS_MAX);
    count = dfs_placement_choose(&meta->nodes->ring, hash, count, &placement, ret_nodes);
    put_slow_last(meta, ret_nodes, count);
    if (trial != NULL)
        begin_trial(meta, trial, ret_nodes, count);
    if (meta->nodes->rooms.impaired > 0)
        meta_links_order(meta->nodes, ret_nodes, count);
    return count;
}

uint32_t meta_nodes_with_room(const struct dfs_meta *meta, uint32_t length_bytes, const uint16_t *excluded,
                              uint32_t excluded_count)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        count += meta_member_in_ring(node->state) && !is_among(node->index, excluded, excluded_count) &&
                 (node->free_bytes == DFS_ROOM_NONE || meta_room_fits(&meta->nodes->rooms, node->index, length_bytes));
    }
    return count;
}

uint32_t meta_nodes_unfit(const struct dfs_meta *meta)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += meta->nodes->by_index[i]->member.present && !meta_nodes_is_drained(meta, (uint16_t)i) &&
                 meta_room_fitness(&meta->nodes->rooms, (uint16_t)i) == META_UNFIT;
    return count;
}

bool meta_node_takes_blocks(const struct dfs_meta *meta, uint16_t index)
{
    return may_take(&(struct place_rule){.meta = meta, .length_bytes = meta->config.block_min_bytes}, index);
}

uint32_t meta_nodes_usable(const struct dfs_meta *meta)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += meta_node_takes_blocks(meta, (uint16_t)i) &&
                 meta_room_fitness(&meta->nodes->rooms, (uint16_t)i) != META_UNFIT;
    return count;
}

uint32_t meta_nodes_placeable(const struct dfs_meta *meta)
{
    return meta->nodes->rooms.targets;
}
