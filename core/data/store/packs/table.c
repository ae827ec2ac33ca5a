#include "core/data/store/packs/table.h"

#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

/* Leaves time to finish within a day. */
#define ERASE_NS (DFS_SECONDS * 3600 * 20)
#define URGENT_ERASE_NS (30 * DFS_SECONDS)

/* During a mass deletion, a half-dead pack is usually empty a moment later. */
#define REVIEW_NS DFS_SECONDS

/* A pack is reported as unremovable after about half a minute. */
#define STUCK_FAILURES 8

/* The logs and the reserve then take at most 2% of a disk. */
#define UNITS_PER_DISK 256
#define UNIT_BYTES_MIN (4 * DATA_PAGE_BYTES)

static void insert(struct data_packs *packs, struct data_pack *pack, uint32_t id)
{
    *pack = (struct data_pack){.id = id, .first_death = DATA_PASS_NONE, .erase_at = DFS_NEVER};
    dfs_list_init(&pack->link);
    dfs_list_push(&packs->all, &pack->link);
    dfs_map_insert(&packs->by_id, pack);
}

void data_packs_init(struct data_packs *packs, struct data_server *server, struct data_room *room)
{
    *packs = (struct data_packs){.server = server, .room = room, .damage.server = server, .number = DATA_LOGS};
    packs->is_enabled = server->config.packed_bytes_max > 0;
    dfs_list_init(&packs->all);
    dfs_map_init(&packs->by_id, offsetof(struct data_pack, id), sizeof(uint32_t), 0);
    for (uint32_t i = 0; i < DATA_LOGS; i++)
        insert(packs, &packs->logs[i], i + 1);
}

void data_packs_close(struct data_packs *packs)
{
    data_packs_forget(packs);
    dfs_map_close(&packs->by_id);
}

void data_packs_forget(struct data_packs *packs)
{
    dfs_list_each(at, &packs->all) data_pack_drop(packs, dfs_container_of(at, struct data_pack, link));
    DFS_ASSERT(packs->bytes == 0);
    packs->is_loaded = false;
    packs->reserve = DATA_RESERVE_NONE;
    packs->pass = packs->covered = packs->last_unstamped = 0;
    data_damage_forget(&packs->damage);
}

struct data_pack *data_pack_add(struct data_packs *packs, uint32_t id, uint32_t bytes)
{
    if (!data_pack_is_log(id))
        insert(packs, dfs_alloc(sizeof(struct data_pack)), id);
    struct data_pack *pack = data_pack_get(packs, id);

    DFS_ASSERT(pack->bytes == 0 && bytes <= DATA_PACK_BYTES_MAX);
    pack->state = DATA_PACK_CLOSED;
    pack->bytes = pack->zeros_from = bytes;
    pack->since = packs->server->now_fair;
    packs->bytes += bytes;
    packs->number = (uint32_t)dfs_max(packs->number, id);
    packs->is_enabled = true;
    return pack;
}

void data_pack_drop(struct data_packs *packs, struct data_pack *pack)
{
    packs->damage.stuck -= pack->state == DATA_PACK_SPENT && pack->failures >= STUCK_FAILURES;
    data_pack_spend(pack);
    packs->bytes -= pack->bytes;
    if (data_pack_is_log(pack->id)) {
        *pack = (struct data_pack){
            .link = pack->link, .id = pack->id, .first_death = DATA_PASS_NONE, .erase_at = DFS_NEVER};
        return;
    }
    dfs_list_remove(&pack->link);
    (void)dfs_map_remove(&packs->by_id, &pack->id);
    dfs_free(pack);
}

struct data_pack *data_pack_find(const struct data_packs *packs, uint32_t id)
{
    return dfs_map_find(&packs->by_id, &id);
}

struct data_pack *data_pack_get(const struct data_packs *packs, uint32_t id)
{
    struct data_pack *pack = data_pack_find(packs, id);

    DFS_ASSERT(pack != NULL);
    return pack;
}

struct data_pack *data_pack_next(const struct data_packs *packs, const struct data_pack *pack)
{
    struct dfs_list *next = pack == NULL ? packs->all.next : pack->link.next;

    return next == &packs->all ? NULL : dfs_container_of(next, struct data_pack, link);
}

struct data_pack *data_packs_oldest_log(struct data_packs *packs, enum data_pack_state state)
{
    struct data_pack *oldest = NULL;

    for (struct data_pack *log = packs->logs; log < packs->logs + DATA_LOGS; log++) {
        if (log->state == state && (oldest == NULL || log->header.number < oldest->header.number))
            oldest = log;
    }
    return oldest;
}

void data_pack_note(struct data_pack *pack, const struct data_entry *entry)
{
    if (entry->length_bytes == 0) {
        pack->deletion_bytes += data_packed_bytes(0);
        pack->last_deletion = (uint32_t)dfs_max(pack->last_deletion, entry->pass);
    }
    if (!data_pack_is_log(pack->id))
        return;
    pack->entries = dfs_grow_array(pack->entries, pack->entries_count, sizeof *pack->entries);
    pack->entries[pack->entries_count++] = *entry;
}

void data_pack_spend(struct data_pack *pack)
{
    DFS_ASSERT(pack->block_bytes == 0);
    dfs_free(pack->entries);
    dfs_free(pack->deaths);
    pack->entries = NULL;
    pack->deaths = NULL;
    pack->deaths_count = pack->dead_records = pack->failures = pack->audited_to = 0;
    pack->needs_rewrite = pack->is_damaged = false;
    pack->entries_count = pack->deletion_bytes = pack->last_deletion = 0;
    pack->first_death = 0; /* a restart would still find its records */
    pack->state = DATA_PACK_SPENT;
}

void data_pack_erase_by(struct data_packs *packs, struct data_pack *pack, dfs_time_ns at)
{
    pack->erase_at = dfs_time_min(pack->erase_at, at);
    data_packs_review_by(packs, at);
}

void data_pack_replace(struct data_packs *packs, struct data_pack *pack)
{
    pack->needs_rewrite = true;
    data_pack_erase_by(packs, pack, packs->server->now);
}

void data_pack_note_stuck(struct data_packs *packs, struct data_pack *pack)
{
    DFS_ASSERT(pack->state == DATA_PACK_SPENT && !data_pack_is_log(pack->id));
    if (++pack->failures != STUCK_FAILURES)
        return;
    packs->damage.stuck++;
    data_damage_log(&packs->damage, pack->id, DFS_IO,
                    "is obsolete, but cannot be removed; check its attributes and the disk (retrying)");
}

void data_pack_note_death(struct data_packs *packs, struct data_pack *pack, struct data_death death, bool is_final)
{
    const dfs_time_ns now = packs->server->now;
    const dfs_time_ns at = dfs_time_add(now, now < packs->urgent_until ? URGENT_ERASE_NS : ERASE_NS);

    if (!data_pack_is_log(pack->id)) {
        pack->deaths = dfs_grow_array(pack->deaths, pack->deaths_count, sizeof *pack->deaths);
        pack->deaths[pack->deaths_count++] = death;
        pack->dead_records++;
        pack->died_at = now;
    }
    pack->needs_rewrite |= !is_final; /* a start would take the zeros for a replica */
    pack->first_death = (uint32_t)dfs_min(pack->first_death, packs->pass);
    data_pack_erase_by(packs, pack, at);
    for (uint32_t i = 0; i < DATA_LOGS; i++) /* an earlier pass may have left the same bytes */
        data_pack_erase_by(packs, &packs->logs[i], at);
    data_packs_review_by(packs, dfs_time_add(now, REVIEW_NS));
}

struct data_stamp data_packs_stamp(const struct data_packs *packs)
{
    return (struct data_stamp){.node = packs->server->config.node, .last_unstamped = packs->last_unstamped};
}

struct data_header data_packs_new_header(struct data_packs *packs)
{
    const struct dfs_env *env = &packs->server->env;
    uint8_t salt[8];

    env->rng->random(env->ctx, DFS_RNG_KEY, salt, sizeof salt);
    salt[0] |= 0x80; /* a search then skips zeros and text quickly */
    return (struct data_header){.number = ++packs->number, .salt = dfs_load_be64(salt)};
}

uint32_t data_packs_unit(const struct data_packs *packs)
{
    const uint64_t most = dfs_min(packs->server->config.bounds.log_bytes, packs->room->capacity_bytes / UNITS_PER_DISK);

    return UINT32_C(1) << (63 - __builtin_clzll(dfs_max(most, (uint64_t)UNIT_BYTES_MIN)));
}

uint32_t data_packs_reserve_bytes(const struct data_packs *packs)
{
    return (DATA_LOGS + 1) * data_packs_unit(packs);
}

uint32_t data_packs_horizon(const struct data_packs *packs, const struct data_pack *except)
{
    uint32_t horizon = DATA_PASS_NONE;

    for (const struct data_pack *pack = NULL; (pack = data_pack_next(packs, pack)) != NULL;) {
        if (pack != except && pack->first_death < horizon)
            horizon = pack->first_death;
    }
    return horizon;
}

void data_packs_review_by(struct data_packs *packs, dfs_time_ns at)
{
    struct data_server *server = packs->server;

    if (packs->is_loaded && packs->is_enabled && at != DFS_NEVER &&
        (!dfs_heap_has(&packs->review->item) || at < dfs_heap_time(&server->timers, &packs->review->item)))
        data_timer_set(server, packs->review, at);
}

void data_packs_hurry(struct data_packs *packs, dfs_duration_ns urgent_ns)
{
    const dfs_time_ns now = packs->server->now;

    packs->urgent_until = dfs_time_max(packs->urgent_until, dfs_time_add(now, urgent_ns));
    for (struct data_pack *pack = NULL; urgent_ns > 0 && (pack = data_pack_next(packs, pack)) != NULL;) {
        if (pack->erase_at != DFS_NEVER)
            data_pack_erase_by(packs, pack, dfs_time_add(now, URGENT_ERASE_NS));
    }
    data_packs_review_by(packs, now);
}
