#include "core/meta/copies/deep.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/task.h"

#include <string.h>

#define CHECKS_MAX 4

/* Without requests, a check pauses and may be displaced by a new one. Later it is forgotten. */
#define PAUSE_AFTER_NS (15 * DFS_SECONDS)
#define FORGET_AFTER_NS (3600 * DFS_SECONDS)

/* Comparisons at a time: enough to have a read waiting for most servers. */
#define WINDOW_PER_SERVER 4
#define WINDOW_MAX 256

/* About 10 MB. */
#define DAMAGE_MAX 100000

struct meta_deep_checks {
    struct meta_deep_check *at[CHECKS_MAX]; /* by serial modulo CHECKS_MAX */
    uint32_t created;
};

static void deep_checks_init(struct dfs_meta *meta)
{
    meta->deep_checks = dfs_alloc_zero(sizeof *meta->deep_checks);
}

void meta_deep_check_free(struct dfs_meta *meta, struct meta_deep_check *check)
{
    if (check == NULL)
        return;
    meta->deep_checks->at[check->serial % CHECKS_MAX] = NULL;
    dfs_list_each(at, &check->damage) dfs_free(dfs_container_of(at, struct meta_damage, link));
    dfs_map_close(&check->damage_by_block);
    dfs_free(check->selected);
    dfs_free(check);
}

static void deep_checks_close(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < CHECKS_MAX; i++)
        meta_deep_check_free(meta, meta->deep_checks->at[i]);
    dfs_free(meta->deep_checks);
    meta->deep_checks = NULL;
}

static bool is_paused(const struct dfs_meta *meta, const struct meta_deep_check *check)
{
    return meta->fair - check->asked_at >= PAUSE_AFTER_NS;
}

struct meta_deep_check *meta_deep_check_new(struct dfs_meta *meta, const struct dfs_id *id)
{
    struct meta_deep_check **all = meta->deep_checks->at;
    uint32_t slot = 0;

    for (uint32_t i = 1; i < CHECKS_MAX && all[slot] != NULL; i++) {
        if (all[i] == NULL || all[i]->asked_at < all[slot]->asked_at)
            slot = i;
    }
    if (all[slot] != NULL && !is_paused(meta, all[slot]))
        return NULL;
    meta_deep_check_free(meta, all[slot]);
    struct meta_deep_check *check = all[slot] = dfs_alloc(sizeof *check);

    *check = (struct meta_deep_check){
        .id = *id, .serial = ++meta->deep_checks->created * CHECKS_MAX + slot, .asked_at = meta->fair, .next = 1};
    dfs_map_init(&check->damage_by_block, offsetof(struct meta_damage, block), sizeof(struct dfs_block_id), 0);
    dfs_list_init(&check->damage);
    return check;
}

struct meta_deep_check *meta_deep_check_use(struct dfs_meta *meta, const struct dfs_id *id)
{
    for (uint32_t i = 0; i < CHECKS_MAX; i++) {
        struct meta_deep_check *check = meta->deep_checks->at[i];

        if (check != NULL && dfs_id_equal(&check->id, id)) {
            check->asked_at = meta->fair;
            return check;
        }
    }
    return NULL;
}

/* Selection -------------------------------------------------------------------------------------------------------- */

bool meta_deep_is_selected(const struct meta_deep_check *check, meta_block_no block)
{
    return block < check->end && (check->selects_all || (check->selected[block / 8] >> block % 8 & 1) != 0);
}

static uint64_t stored_bytes(const struct dfs_meta *meta, meta_block_no number)
{
    uint64_t bytes = 0;

    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(meta->map, number, no)) != 0;)
        bytes += meta_blockmap_block(meta->map, meta_copy_block(meta->map, no))->length_bytes;
    return bytes;
}

void meta_deep_select(const struct dfs_meta *meta, struct meta_deep_check *check, const struct meta_version *version)
{
    const uint32_t count = meta_version_blocks(meta, version);
    const uint32_t bytes = meta->map->blocks.used / 8 + 1;

    DFS_ASSERT(!check->is_started && !check->selects_all);
    if (bytes > check->end / 8) {
        check->selected = dfs_realloc_array(check->selected, bytes, 1);
        memset(check->selected + check->end / 8, 0, bytes - check->end / 8);
        check->end = bytes * 8;
    }
    for (uint32_t i = 0; i < count; i++) {
        const meta_block_no block = meta_version_block(meta, version, i);

        if (meta_deep_is_selected(check, block))
            continue;
        check->selected[block / 8] |= (uint8_t)(1u << block % 8);
        check->figures.blocks++;
        check->figures.bytes += stored_bytes(meta, block);
    }
}

void meta_deep_select_all(const struct dfs_meta *meta, struct meta_deep_check *check)
{
    check->selects_all = true;
    check->end = meta->map->blocks.used + 1;
    check->figures.blocks = meta_blockmap_count(meta->map);
    check->figures.bytes = meta_blockmap_stored(meta->map);
}

/* Results ---------------------------------------------------------------------------------------------------------- */

const struct meta_damage *meta_deep_damage(const struct dfs_meta *meta, const struct meta_deep_check *check,
                                           meta_block_no block)
{
    struct dfs_block_id id;

    meta_block_id(meta, block, &id);
    return dfs_map_find(&check->damage_by_block, &id);
}

struct failures {
    uint32_t count;
    struct dfs_w_holder at[DFS_HOLDERS_MAX];
};

static void add_failure(struct failures *failures, const struct meta_node *node, enum dfs_status status)
{
    for (uint32_t i = 0; i < failures->count; i++) {
        if (dfs_id_equal(&failures->at[i].node, &node->id))
            return;
    }
    if (failures->count < DFS_HOLDERS_MAX)
        failures->at[failures->count++] = (struct dfs_w_holder){.node = node->id, .status = (uint8_t)status};
}

/* These were not read again. */
static void add_known_failures(const struct dfs_meta *meta, meta_block_no block, struct failures *failures)
{
    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(meta->map, block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
        const bool is_unreadable = !copy->stays_closed && (copy->flags & META_COPY_UNREAD) != 0;

        if (copy->stays_closed || (copy->flags & META_COPY_BAD) != 0)
            add_failure(failures, meta_node_at(meta, copy->node), is_unreadable ? DFS_IO : DFS_BLOCK_CORRUPT);
    }
}

static void note_damage(struct meta_deep_check *check, const struct dfs_block_id *block,
                        const struct failures *failures)
{
    check->figures.unverified += failures->count == 0;
    for (uint32_t i = 0; i < failures->count; i++) {
        if (failures->at[i].status == DFS_BLOCK_CORRUPT || failures->at[i].status == DFS_BLOCK_MISSING)
            check->figures.corrupt++;
        else
            check->figures.unverified++;
    }
    if (check->damage_by_block.count == DAMAGE_MAX) {
        check->figures.unlisted++;
        return;
    }
    const size_t bytes = failures->count * sizeof failures->at[0];
    struct meta_damage *damage = dfs_alloc_zero(sizeof *damage + bytes);

    damage->block = *block;
    damage->count = failures->count;
    memcpy(damage->holders, failures->at, bytes);
    dfs_list_push(&check->damage, &damage->link);
    dfs_map_insert(&check->damage_by_block, damage);
}

static void tally(const struct dfs_meta *meta, struct meta_deep_check *check, const struct meta_comparison *comparison,
                  meta_block_no block)
{
    struct failures failures = {.count = 0};
    uint32_t verified = 0;

    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct meta_reading *reading = &comparison->readings[i];

        if (reading->numbers != 0 && (reading->status == DFS_OK || reading->status == DFS_BLOCK_CORRUPT))
            continue; /* the wrong shard is among the known failures, or the block is disputed */
        verified += reading->status == DFS_OK;
        if (reading->status != DFS_OK && reading->status != DFS_ABORTED)
            add_failure(&failures, meta_node_at(meta, reading->claim.node), reading->status);
    }
    add_known_failures(meta, block, &failures);
    if (failures.count > 0 || verified == 0)
        note_damage(check, &comparison->block, &failures);
    check->figures.verified += verified;
    check->figures.differing += meta_block_is_disputed(meta, block);
    check->figures.done_bytes += stored_bytes(meta, block);
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

bool meta_deep_is_complete(const struct meta_deep_check *check)
{
    return check->next >= check->end && check->running == 0;
}

static void on_compared(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct meta_deep_check *check = meta->deep_checks->at[comparison->note % CHECKS_MAX];

    if (check == NULL || check->serial != comparison->note)
        return;
    check->running--;
    if (block != 0)
        tally(meta, check, comparison, block);
    if (meta_deep_is_complete(check))
        meta_parked_wake(meta);
}

static bool check_step(struct dfs_meta *meta, struct meta_deep_check *check)
{
    const uint64_t window = dfs_min((uint64_t)WINDOW_PER_SERVER * (meta->nodes->count + 1), WINDOW_MAX);

    for (uint32_t left = meta->config.bounds.walk_slice; check->next < check->end && check->running < window; left--) {
        if (left == 0)
            return true;
        const meta_block_no block = check->next++;

        if (!meta_deep_is_selected(check, block) || meta_blockmap_block(meta->map, block)->file == NULL ||
            meta_block_is_shard(meta->map, block))
            continue;
        const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
        struct meta_replica_list list = {.proves = stripe != NULL};

        meta_replica_list_add(meta, block, 0, &list);
        for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
            meta_replica_list_add(meta, stripe->shards[i], 0, &list);
        meta_compare(meta, block, &list, META_COMPARE_DEEP, on_compared, check->serial);
        check->running++;
    }
    if (!meta_deep_is_complete(check))
        return false;
    meta_parked_wake(meta);
    return true;
}

static dfs_time_ns deep_checks_step(struct dfs_meta *meta)
{
    bool more = false;

    for (uint32_t i = 0; i < CHECKS_MAX; i++) {
        struct meta_deep_check *check = meta->deep_checks->at[i];

        if (check == NULL)
            continue;
        if (meta->fair - check->asked_at >= FORGET_AFTER_NS)
            meta_deep_check_free(meta, check);
        else if (check->is_started && !is_paused(meta, check) && !meta_deep_is_complete(check))
            more |= check_step(meta, check);
    }
    return meta_task_again_if(meta, more);
}

const struct meta_task meta_deep_checks_task = {
    .init = deep_checks_init, .close = deep_checks_close, .step = deep_checks_step};
