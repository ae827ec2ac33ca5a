#include "core/meta/nodes/room.h"

#include "core/base/assert.h"
#include "core/base/limits.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/nodes/keyring.h"

#define ROOMS_FIRST 16
#define OVERHEAD_BYTES 8192
#define OVERHEAD_SHARE 64

/* What stays free beside the reserve, in thousandths of the disk. */
#define KEPT_BY_SPARE 250
#define KEPT_FROM_SPARE 200
#define KEPT_BY_OPTIONAL 125
#define KEPT_BY_NEEDED 50

uint64_t meta_block_file_bytes(uint32_t length_bytes)
{
    return (uint64_t)length_bytes + length_bytes / OVERHEAD_SHARE + OVERHEAD_BYTES;
}

void meta_rooms_close(struct meta_rooms *rooms)
{
    dfs_free(rooms->at);
    *rooms = (struct meta_rooms){0};
}

struct meta_room *meta_room_need(struct meta_rooms *rooms, uint16_t index)
{
    uint32_t count = rooms->count == 0 ? ROOMS_FIRST : rooms->count;

    DFS_ASSERT(index < DFS_NODES_MAX);
    while (count <= index)
        count *= 2;
    if (count != rooms->count) {
        rooms->at = dfs_realloc_array(rooms->at, count, sizeof *rooms->at);
        for (uint32_t i = rooms->count; i < count; i++)
            rooms->at[i] = (struct meta_room){.first = (uint16_t)i};
        rooms->count = count;
    }
    return &rooms->at[index];
}

void meta_room_rights_set(struct meta_rooms *rooms, uint16_t index, uint8_t rights)
{
    struct meta_room *room = meta_room_need(rooms, index);

    if ((room->rights & META_RIGHT_TARGET) != 0) {
        DFS_ASSERT(rooms->targets > 0);
        rooms->targets--;
    }
    rooms->targets += (rights & META_RIGHT_TARGET) != 0;
    room->rights = rights;
}

static void firsts_set(struct meta_rooms *rooms, uint64_t filesystem)
{
    struct meta_room *previous = NULL;

    for (uint16_t i = 0; i < (uint16_t)rooms->count; i++) {
        struct meta_room *room = &rooms->at[i];

        if (room->filesystem != filesystem)
            continue;
        room->first = i;
        room->next = 0;
        if (previous != NULL && filesystem != 0) {
            room->first = previous->first;
            previous->next = i;
        }
        previous = room;
    }
}

void meta_room_fitness_set(struct meta_rooms *rooms, uint16_t index, enum meta_verdict fitness)
{
    struct meta_room *room = meta_room_need(rooms, index);

    rooms->impaired -= room->fitness != META_FIT;
    rooms->impaired += fitness != META_FIT;
    room->fitness = (uint8_t)fitness;
}

void meta_room_class_set(struct meta_rooms *rooms, uint16_t index, bool is_fast)
{
    struct meta_room *room = meta_room_need(rooms, index);

    rooms->fast = rooms->fast - room->is_fast + is_fast;
    room->is_fast = is_fast;
}

void meta_room_filesystem_set(struct meta_rooms *rooms, uint16_t index, uint64_t filesystem)
{
    struct meta_room *room = meta_room_need(rooms, index);
    const uint64_t before = room->filesystem;

    if (filesystem == before)
        return;
    room->filesystem = filesystem;
    firsts_set(rooms, before);
    firsts_set(rooms, filesystem);
}

static uint64_t less(uint64_t bytes, uint64_t taken)
{
    return bytes - dfs_min(bytes, taken);
}

/* What is free beyond so many thousandths of the disk. Dead bytes in packs count as free. */
static uint64_t free_beyond(const struct meta_room *room, uint32_t kept)
{
    return less(room->free_bytes + room->coming_bytes, room->reported.capacity_bytes / 1000 * kept);
}

/* Repair can fill a small disk between two reports, so it also counts what it has sent to the file system since. */
static uint64_t left_beyond(const struct meta_rooms *rooms, const struct meta_room *room, uint32_t kept)
{
    uint64_t left = free_beyond(room, kept);

    for (const struct meta_room *at = &rooms->at[room->first];; at = &rooms->at[at->next]) {
        left = less(left, at->reserved_bytes + at->copied_bytes);
        if (at->next == 0)
            return dfs_min(left, less(room->free_bytes, room->reserved_bytes));
    }
}

uint64_t meta_room_for(const struct meta_rooms *rooms, uint16_t index, enum meta_use use)
{
    const struct meta_room *room = &rooms->at[index];

    DFS_ASSERT(index < rooms->count);
    switch (use) {
    case META_USE_SPARE:
        return left_beyond(rooms, room, KEPT_BY_SPARE);
    case META_USE_OPTIONAL:
        return left_beyond(rooms, room, KEPT_BY_OPTIONAL);
    case META_USE_NEEDED:
        return left_beyond(rooms, room, KEPT_BY_NEEDED);
    case META_USE_VITAL:
        return less(room->free_bytes, room->reserved_bytes);
    case META_USE_CODING:
        return less(room->reported.free_bytes, room->reserved_bytes + room->reported.reserve_bytes / 2);
    case META_USE_CODING_BESIDE:
        return less(room->reported.free_bytes, room->reserved_bytes);
    case META_USE_NONE:
    case META_USES:
        break;
    }
    return 0;
}

void meta_room_report(struct meta_rooms *rooms, uint16_t index, struct meta_room_report space)
{
    struct meta_room *room = meta_room_need(rooms, index);

    room->reported = space;
    room->free_bytes = less(space.free_bytes, space.reserve_bytes);
    room->copied_bytes = 0;
    room->is_filling = !space.rejects_writes && free_beyond(room, KEPT_FROM_SPARE) == 0;
}

bool meta_room_was_full(const struct meta_rooms *rooms, uint16_t index)
{
    return rooms->at[index].is_filling && free_beyond(&rooms->at[index], KEPT_BY_NEEDED) == 0;
}

void meta_room_reserve(struct meta_rooms *rooms, uint16_t index, uint32_t bytes)
{
    DFS_ASSERT(index < rooms->count);
    rooms->at[index].reserved_bytes += bytes;
}

void meta_room_release(struct meta_rooms *rooms, uint16_t index, uint32_t bytes)
{
    DFS_ASSERT(index < rooms->count && rooms->at[index].reserved_bytes >= bytes);
    rooms->at[index].reserved_bytes -= bytes;
}

uint64_t meta_rooms_reserved(const struct meta_rooms *rooms)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < rooms->count; i++)
        bytes += rooms->at[i].reserved_bytes;
    return bytes;
}

/* A file system or a failure domain, and its servers that take blocks. */
struct space {
    uint64_t free_bytes;
    uint32_t servers;
};

static uint64_t saturated_sum(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

static bool takes_blocks(const struct meta_room *room)
{
    return (room->rights & META_RIGHT_TARGET) != 0 && (room->free_bytes > 0 || room->coming_bytes > 0);
}

/* One for each room, by meta_room.first. The caller frees them. `absent` may be NULL. */
static struct space *spaces_of(const struct meta_rooms *rooms, const bool *absent)
{
    struct space *spaces = dfs_alloc_zero_array(rooms->count + 1, sizeof *spaces);

    for (uint32_t i = 0; i < rooms->count; i++) {
        const struct meta_room *room = &rooms->at[i];
        struct space *space = &spaces[room->first];

        if (!takes_blocks(room) || (absent != NULL && absent[i]))
            continue;
        /* They measure at different moments. The lowest figure is the safe one. */
        if (space->servers++ == 0 || room->free_bytes < space->free_bytes)
            space->free_bytes = room->free_bytes;
    }
    for (uint32_t i = 0; i < rooms->count; i++) {
        struct space *space = &spaces[rooms->at[i].first];

        if (takes_blocks(&rooms->at[i]) && (absent == NULL || !absent[i]))
            space->free_bytes = saturated_sum(space->free_bytes, rooms->at[i].coming_bytes);
    }
    for (uint32_t i = 0; i < rooms->count; i++) {
        const uint64_t reserved = rooms->at[i].reserved_bytes;
        struct space *space = &spaces[rooms->at[i].first];

        space->free_bytes -= reserved < space->free_bytes ? reserved : space->free_bytes;
    }
    return spaces;
}

/* How many bytes of replicas they take of `bytes` of files. A server has at most one replica of each byte. */
static uint64_t taken_of(const struct space *spaces, uint32_t count, uint64_t bytes)
{
    uint64_t taken = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct space *space = &spaces[i];

        if (space->servers == 0)
            continue;
        const uint64_t part = space->free_bytes / space->servers < bytes ? space->free_bytes : space->servers * bytes;

        taken = saturated_sum(taken, part);
    }
    return taken;
}

uint64_t meta_rooms_free(const struct meta_rooms *rooms, const bool *absent)
{
    struct space *spaces = spaces_of(rooms, absent);
    const uint64_t bytes = taken_of(spaces, rooms->count, UINT64_MAX);

    dfs_free(spaces);
    return bytes;
}

uint64_t meta_rooms_for_repair(const struct meta_rooms *rooms, const bool *absent)
{
    struct space *spaces = spaces_of(rooms, absent);
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < rooms->count; i++) {
        const uint64_t kept = rooms->at[i].reported.capacity_bytes / 1000 * KEPT_BY_NEEDED;

        bytes = saturated_sum(bytes, less(spaces[i].free_bytes, kept));
    }
    dfs_free(spaces);
    return bytes;
}

/* The zones or the hosts, by their numbers. */
struct domains {
    struct space *at;
    uint32_t count;
};

static void add_server(struct domains *domains, uint16_t number, uint64_t free_bytes)
{
    for (; domains->count <= number; domains->count++) {
        domains->at = dfs_grow_array(domains->at, domains->count, sizeof *domains->at);
        domains->at[domains->count] = (struct space){0};
    }
    domains->at[number].free_bytes = saturated_sum(domains->at[number].free_bytes, free_bytes);
    domains->at[number].servers++;
}

/* Replicas share a domain only when every other one has a replica or is full. So either the domains have space for
 * spread replicas of all `bytes`, or the small ones fill up first, and the others must have enough servers. */
static bool domains_take(const struct domains *domains, uint64_t bytes, uint32_t copies)
{
    uint64_t spread = 0;
    uint32_t servers_left = 0;

    for (uint32_t i = 0; i < domains->count; i++) {
        spread = saturated_sum(spread, dfs_min(domains->at[i].free_bytes, bytes));
        servers_left += domains->at[i].free_bytes >= bytes ? domains->at[i].servers : 0;
    }
    return spread / copies >= bytes || servers_left >= copies;
}

uint64_t meta_rooms_usable(const struct meta_rooms *rooms, const struct dfs_keyring *ring, uint32_t copies)
{
    DFS_ASSERT(copies > 0);
    struct space *spaces = spaces_of(rooms, NULL);
    struct domains zones = {0};
    struct domains hosts = {0};
    uint64_t low = 0;
    uint64_t high = taken_of(spaces, rooms->count, UINT64_MAX) / copies;

    for (uint32_t i = 0; i < rooms->count; i++) {
        const struct space *space = &spaces[rooms->at[i].first];
        const struct dfs_domain domain = dfs_keyring_domain(ring, (uint16_t)i);

        if (!takes_blocks(&rooms->at[i]))
            continue;
        const uint64_t share = space->free_bytes / space->servers + (space->free_bytes % space->servers != 0);

        add_server(&zones, domain.zone, share);
        add_server(&hosts, domain.host, share);
    }
    while (low < high) {
        const uint64_t middle = high - (high - low) / 2;

        if (taken_of(spaces, rooms->count, middle) / copies >= middle && domains_take(&zones, middle, copies) &&
            domains_take(&hosts, middle, copies))
            low = middle;
        else
            high = middle - 1;
    }
    dfs_free(hosts.at);
    dfs_free(zones.at);
    dfs_free(spaces);
    return low;
}
