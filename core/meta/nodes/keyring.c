#include "core/meta/nodes/keyring.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/hash.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <string.h>

/* A member's number of positions changes only when it is off by more than one part in so many: free space that differs a little from one heartbeat to the
 * next must not rebuild the ring. */
#define POSITIONS_SLACK 16

static const struct dfs_keyring_position *position_of(const struct dfs_avl_node *node)
{
    return dfs_container_of_const(node, struct dfs_keyring_position, tree);
}

/* By hash; equal hashes (2^-64, but a seed may find one) by node and number, so that the order is total. */
static int position_compare(const struct dfs_avl_node *left, const struct dfs_avl_node *right)
{
    const struct dfs_keyring_position *a = position_of(left);
    const struct dfs_keyring_position *b = position_of(right);

    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    const int order = dfs_id_compare(&a->node, &b->node);

    if (order != 0)
        return order;
    return a->number == b->number ? 0 : a->number < b->number ? -1 : 1;
}

void dfs_keyring_init(struct dfs_keyring *ring, uint32_t unit)
{
    DFS_ASSERT(unit > 0);
    memset(ring, 0, sizeof *ring);
    dfs_avl_init(&ring->tree, position_compare);
    ring->unit = unit;
}

void dfs_keyring_close(struct dfs_keyring *ring)
{
    for (uint32_t i = 0; i < ring->members_room; i++)
        dfs_free(ring->members[i].positions);
    dfs_free(ring->members);
    ring->members = NULL;
    ring->members_room = 0;
}

static uint64_t position_hash(const struct dfs_id *node, uint32_t number)
{
    uint8_t bytes[DFS_ID_BYTES + 4];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    dfs_wr_bytes(&w, node->bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, number, 4);
    return dfs_hash64(0, bytes, sizeof bytes);
}

static uint32_t positions_for(const struct dfs_keyring *ring, uint64_t capacity_bytes)
{
    uint64_t whole;
    uint64_t rest;
    uint64_t count;

    if (ring->share_bytes == 0)
        return DFS_KEYRING_POSITIONS_MIN;
    /* capacity / share * unit, in parts small enough not to overflow */
    whole = capacity_bytes / ring->share_bytes;
    rest = capacity_bytes % ring->share_bytes;
    if (whole >= DFS_KEYRING_POSITIONS_MAX)
        return DFS_KEYRING_POSITIONS_MAX;
    count = whole * ring->unit;
    if (rest > 0)
        count += rest / (ring->share_bytes / ring->unit + 1);
    if (count < DFS_KEYRING_POSITIONS_MIN)
        return DFS_KEYRING_POSITIONS_MIN;
    return count > DFS_KEYRING_POSITIONS_MAX ? DFS_KEYRING_POSITIONS_MAX : (uint32_t)count;
}

static void members_grow(struct dfs_keyring *ring, uint16_t index)
{
    uint32_t room = ring->members_room == 0 ? 16 : ring->members_room;

    DFS_ASSERT(index < DFS_NODES_MAX);
    while (room <= index)
        room *= 2;
    if (room == ring->members_room)
        return;
    ring->members = dfs_realloc_array(ring->members, room, sizeof *ring->members);
    memset(ring->members + ring->members_room, 0, (room - ring->members_room) * sizeof *ring->members);
    ring->members_room = room;
}

void dfs_keyring_locate(struct dfs_keyring *ring, uint16_t index, struct dfs_domain domain)
{
    DFS_ASSERT(!dfs_keyring_has(ring, index) && domain.zone < DFS_ZONES_MAX && domain.host < DFS_NODES_MAX);
    members_grow(ring, index);
    ring->members[index].domain = domain;
}

void dfs_keyring_add(struct dfs_keyring *ring, uint16_t index, const struct dfs_id *node, uint64_t capacity_bytes)
{
    members_grow(ring, index);
    struct dfs_keyring_member *member = &ring->members[index];

    DFS_ASSERT(!dfs_keyring_has(ring, index));
    if (ring->members_count == 0 || ring->share_bytes == 0)
        ring->share_bytes = capacity_bytes;
    member->positions_count = positions_for(ring, capacity_bytes);
    member->positions = dfs_alloc_zero_array(member->positions_count, sizeof *member->positions);
    for (uint32_t i = 0; i < member->positions_count; i++) {
        struct dfs_keyring_position *position = &member->positions[i];

        position->hash = position_hash(node, i);
        position->node = *node;
        position->number = i;
        position->index = index;
        const struct dfs_avl_node *other = dfs_avl_insert(&ring->tree, &position->tree);

        DFS_ASSERT(other == NULL);
    }
    ring->members_count++;
    ring->domains.zones += ring->zone_members[member->domain.zone]++ == 0;
    ring->domains.hosts += ring->host_members[member->domain.host]++ == 0;
}

void dfs_keyring_remove(struct dfs_keyring *ring, uint16_t index)
{
    DFS_ASSERT(dfs_keyring_has(ring, index));
    struct dfs_keyring_member *member = &ring->members[index];

    for (uint32_t i = 0; i < member->positions_count; i++)
        dfs_avl_remove(&ring->tree, &member->positions[i].tree);
    dfs_free(member->positions);
    member->positions = NULL;
    member->positions_count = 0;
    ring->members_count--;
    ring->domains.zones -= --ring->zone_members[member->domain.zone] == 0;
    ring->domains.hosts -= --ring->host_members[member->domain.host] == 0;
}

void dfs_keyring_weigh(struct dfs_keyring *ring, uint16_t index, uint64_t capacity_bytes)
{
    DFS_ASSERT(dfs_keyring_has(ring, index));
    const struct dfs_keyring_member *member = &ring->members[index];
    const uint32_t before = member->positions_count;
    const struct dfs_id node = member->positions[0].node;
    uint32_t after;

    if (capacity_bytes == 0)
        return;
    if (ring->share_bytes == 0)
        ring->share_bytes = capacity_bytes;
    after = positions_for(ring, capacity_bytes);
    if ((after > before ? after - before : before - after) <= before / POSITIONS_SLACK)
        return;
    dfs_keyring_remove(ring, index);
    dfs_keyring_add(ring, index, &node, capacity_bytes);
}

bool dfs_keyring_has(const struct dfs_keyring *ring, uint16_t index)
{
    return index < ring->members_room && ring->members[index].positions != NULL;
}

const struct dfs_keyring_position *dfs_keyring_at(const struct dfs_keyring *ring, uint64_t hash)
{
    const struct dfs_avl_node *node = ring->tree.root;
    const struct dfs_avl_node *found = NULL;

    while (node != NULL) {
        const bool is_before = position_of(node)->hash < hash;

        if (!is_before)
            found = node;
        node = is_before ? node->right : node->left;
    }
    if (found == NULL)
        found = dfs_avl_first(&ring->tree);
    return found == NULL ? NULL : position_of(found);
}

const struct dfs_keyring_position *dfs_keyring_next(const struct dfs_keyring *ring,
                                                    const struct dfs_keyring_position *position)
{
    const struct dfs_avl_node *next = dfs_avl_next(&position->tree);

    return position_of(next != NULL ? next : dfs_avl_first(&ring->tree));
}

bool dfs_keyring_is_sound(const struct dfs_keyring *ring)
{
    size_t positions = 0;
    uint32_t members = 0;

    if (!dfs_avl_is_sound(&ring->tree))
        return false;
    for (uint32_t i = 0; i < ring->members_room; i++) {
        const struct dfs_keyring_member *member = &ring->members[i];

        if (member->positions == NULL)
            continue;
        members++;
        positions += member->positions_count;
        for (uint32_t k = 0; k < member->positions_count; k++) {
            if (dfs_avl_find(&ring->tree, &member->positions[k].tree) != &member->positions[k].tree)
                return false;
        }
    }
    return members == ring->members_count && positions == ring->tree.count;
}
