#include "core/base/map.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <string.h>

#define MAP_CAPACITY_MIN 16

/* Slots of the old table that one insertion or removal moves at least. Two would be enough, because the new table has
 * room for half as many more entries as the old one has slots. Eight finish sooner and are two cache lines. */
#define MAP_MOVE_SLOTS 8

void dfs_map_init(struct dfs_map *map, size_t key_offset, size_t key_bytes, uint64_t seed)
{
    *map = (struct dfs_map){.key_offset = key_offset, .key_bytes = key_bytes, .seed = seed};
}

void dfs_map_close(struct dfs_map *map)
{
    dfs_free(map->table.slots);
    dfs_free(map->old.slots);
    dfs_map_init(map, map->key_offset, map->key_bytes, map->seed);
}

static const void *key_of(const struct dfs_map *map, const void *value)
{
    return (const uint8_t *)value + map->key_offset;
}

static uint64_t hash_of(const struct dfs_map *map, const void *key)
{
    return dfs_hash64(map->seed, key, map->key_bytes);
}

/* One table ------------------------------------------------------------------------------------------------------- */

/* A place comes from the upper bits of the hash, so that doubling reads and writes the tables from front to back. */
static size_t home_of(const struct dfs_map_table *table, uint64_t hash)
{
    return (size_t)(hash >> table->shift);
}

static size_t after(const struct dfs_map_table *table, size_t place)
{
    return (place + 1) & (table->capacity - 1);
}

/* How many places `place` comes after `from`, counted round the end of the table. */
static size_t distance(const struct dfs_map_table *table, size_t from, size_t place)
{
    return (place - from) & (table->capacity - 1);
}

/* Returns the slot with the key, or the empty slot that ends the search. The table must have slots and is never
 * full. */
static struct dfs_map_slot *search(const struct dfs_map *map, const struct dfs_map_table *table, uint64_t hash,
                                   const void *key)
{
    for (size_t place = home_of(table, hash);; place = after(table, place)) {
        struct dfs_map_slot *slot = &table->slots[place];

        if (slot->value == NULL || (slot->hash == hash && memcmp(key_of(map, slot->value), key, map->key_bytes) == 0))
            return slot;
    }
}

static void put(struct dfs_map_table *table, const struct dfs_map_slot *entry)
{
    size_t place = home_of(table, entry->hash);

    while (table->slots[place].value != NULL)
        place = after(table, place);
    table->slots[place] = *entry;
}

/* Fills the hole with later entries that a search would otherwise no longer reach (Knuth, TAOCP 3, 6.4, algorithm
 * R). */
static void close_hole(struct dfs_map_table *table, size_t hole)
{
    for (size_t place = after(table, hole); table->slots[place].value != NULL; place = after(table, place)) {
        const size_t home = home_of(table, table->slots[place].hash);

        if (distance(table, home, place) >= distance(table, hole, place)) {
            table->slots[hole] = table->slots[place];
            hole = place;
        }
    }
    table->slots[hole] = (struct dfs_map_slot){0};
}

/* Takes the value out of its slot; NULL for an empty one. */
static void *take(struct dfs_map_table *table, const struct dfs_map_slot *slot)
{
    void *value = slot->value;

    if (value != NULL)
        close_hole(table, (size_t)(slot - table->slots));
    return value;
}

/* Growth ---------------------------------------------------------------------------------------------------------- */

/*
 * Moves entries from the old table, from its first slot on, and always up to an empty slot. So no entry that is left
 * has its home in the part that has moved, and a search in the old table still works. A run of entries that wraps round
 * the end loses its tail first; entries before the tail do not need it. Nothing is inserted into the old table.
 */
static void move_some(struct dfs_map *map)
{
    struct dfs_map_table *old = &map->old;

    if (old->slots == NULL)
        return;
    for (unsigned i = 0; i < MAP_MOVE_SLOTS || old->slots[map->old_place].value != NULL; i++) {
        struct dfs_map_slot *slot = &old->slots[map->old_place];

        if (slot->value != NULL) {
            put(&map->table, slot);
            *slot = (struct dfs_map_slot){0};
            map->old_count--;
        }
        map->old_place = after(old, map->old_place);
    }
    if (map->old_count == 0) {
        dfs_free(old->slots);
        *old = (struct dfs_map_table){0};
    }
}

static void grow(struct dfs_map *map)
{
    const size_t capacity = map->table.capacity == 0 ? MAP_CAPACITY_MIN : 2 * map->table.capacity;

    DFS_ASSERT(map->old.slots == NULL);
    map->old = map->table;
    map->old_count = map->count;
    map->old_place = 0;
    map->table.capacity = capacity;
    map->table.shift = 64 - (unsigned)__builtin_ctzll(capacity);
    map->table.slots = dfs_alloc_zero_array(capacity, sizeof map->table.slots[0]);
}

/* The map --------------------------------------------------------------------------------------------------------- */

static void *find(const struct dfs_map *map, uint64_t hash, const void *key)
{
    void *value = search(map, &map->table, hash, key)->value;

    if (value == NULL && map->old.slots != NULL)
        value = search(map, &map->old, hash, key)->value;
    return value;
}

void *dfs_map_find(const struct dfs_map *map, const void *key)
{
    return map->count == 0 ? NULL : find(map, hash_of(map, key), key);
}

void dfs_map_insert(struct dfs_map *map, void *value)
{
    struct dfs_map_slot entry = {.value = value};

    DFS_ASSERT(value != NULL);
    move_some(map);
    if (map->count >= map->table.capacity / 2)
        grow(map);
    entry.hash = hash_of(map, key_of(map, value));
    DFS_ASSERT(find(map, entry.hash, key_of(map, value)) == NULL);
    put(&map->table, &entry);
    map->count++;
}

void *dfs_map_remove(struct dfs_map *map, const void *key)
{
    const uint64_t hash = hash_of(map, key);
    void *value;

    if (map->count == 0)
        return NULL;
    move_some(map);
    value = take(&map->table, search(map, &map->table, hash, key));
    if (value == NULL && map->old.slots != NULL) {
        value = take(&map->old, search(map, &map->old, hash, key));
        map->old_count -= value != NULL;
    }
    map->count -= value != NULL;
    return value;
}
