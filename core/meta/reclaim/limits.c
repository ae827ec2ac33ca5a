#include "core/meta/reclaim/limits.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/garbage.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/scan.h"
#include "core/meta/nodes/table.h"

#include <stdlib.h>

/* Intermediate versions expire from the first level of usage down to the second. */
#define HIGH_PERCENT 80
#define LOW_PERCENT 75
/* Free space, of a disk without its reserve. The first level is above that of SERVER_NEARLY_FULL. */
#define HEADROOM_MIN_PERCENT 12
#define HEADROOM_GOAL_PERCENT 17
/* While this much of the cluster can be written, single full disks delay no write. */
#define AMPLE_PERCENT 25
/* Of a disk: this much trash is not what fills it, and goes only for a waiting write. */
#define SPARED_PERCENT 5
/* Of a disk or quota: freed beyond what a waiting write needs. */
#define MARGIN_PERCENT 2

static meta_total percent_of(uint64_t whole, uint32_t percent)
{
    return (meta_total)whole * percent / 100;
}

bool meta_limit_is_met(const struct meta_limit *limit, bool with_margin)
{
    uint32_t servers = 0;

    for (uint32_t i = 0; i < limit->gauges_count; i++) {
        const struct meta_gauge *gauge = &limit->gauges[i];

        servers += (with_margin ? gauge->goal : gauge->need) <= 0 ? gauge->servers : 0;
    }
    return servers >= limit->wanted;
}

bool meta_reclaim_is_routine(const struct dfs_meta *meta)
{
    const bool is_readable = meta->repair->lost == 0 && meta->repair->census.unreadable == 0;

    return meta_nodes_are_all_here(meta) || (is_readable && !meta_scans_are_running(meta));
}

static struct meta_limit *add(struct meta_exceeded *exceeded, struct meta_limit limit, uint32_t gauges)
{
    limit.gauges = dfs_alloc_zero_array(gauges, sizeof *limit.gauges);
    limit.gauges_count = gauges;
    exceeded->at = dfs_grow_array(exceeded->at, exceeded->count, sizeof limit);
    exceeded->at[exceeded->count] = limit;
    return &exceeded->at[exceeded->count++];
}

static void add_single(struct meta_exceeded *exceeded, struct meta_limit limit, meta_total need, meta_total goal)
{
    limit.wanted = 1;
    add(exceeded, limit, 1)->gauges[0] = (struct meta_gauge){.need = need, .goal = goal, .servers = 1};
}

static bool take_up(struct dfs_meta *meta, struct meta_shortage *shortage)
{
    if (!meta_shortage_is_asked(meta, shortage))
        return false;
    if (meta_shortage_is_freeing(meta, shortage)) {
        meta->reclaim->is_asked = true;
        return false;
    }
    shortage->asked_at = 0;
    return true;
}

/* Directories and accounts ----------------------------------------------------------------------------------------- */

/* The survey adds what the trash really occupies to the goal. */
static void find_directories(const struct meta_namespace *ns, struct meta_exceeded *exceeded)
{
    for (const struct meta_folder *folder = meta_folders_limited_from(&ns->folders, 0); folder != NULL;
         folder = meta_folders_limited_from(&ns->folders, folder->number + 1)) {
        const uint64_t bytes_max = folder->quota->limits.trash_bytes;
        struct meta_limit limit = {.key = {META_LIMIT_DIRECTORY, folder->number}, .ceiling = META_RANK_OUTER};

        if (bytes_max == META_UNLIMITED || folder->usage.trash_bytes <= bytes_max)
            continue;
        for (const struct meta_folder *at = folder; at != NULL; at = meta_folder_parent(ns, at))
            limit.depth++;
        add_single(exceeded, limit, 0, -(meta_total)bytes_max);
    }
}

static void find_waiting(struct dfs_meta *meta, struct meta_exceeded *exceeded, const struct meta_account *account,
                         bool of_files)
{
    struct meta_account_shortage *both = meta_shortage_of(meta, account);
    const struct meta_limit limit = {.key = {of_files ? META_LIMIT_QUOTA_FILES : META_LIMIT_QUOTA_BYTES, account->key},
                                     .account = account,
                                     .shortage = of_files ? &both->files : &both->bytes,
                                     .trash = of_files ? account->trash_files : account->usage.trash_bytes,
                                     .ceiling = META_RANK_BACKUP};
    const uint64_t quota = of_files ? account->limits.files : account->limits.bytes;
    const meta_total need = (of_files ? account->usage.files : account->usage.bytes) - limit.shortage->target;

    if (take_up(meta, limit.shortage) && need > 0 && quota != META_UNLIMITED)
        add_single(exceeded, limit, need, need + percent_of(quota, MARGIN_PERCENT));
}

static void find_account(struct dfs_meta *meta, struct meta_exceeded *exceeded, const struct meta_account *account,
                         bool is_routine)
{
    const struct meta_usage *usage = &account->usage;

    if (is_routine && usage->trash_bytes > 0 && usage->bytes > percent_of(account->limits.bytes, HIGH_PERCENT) &&
        !meta_shortage_is_freeing(meta, &meta_shortage_of(meta, account)->bytes))
        add_single(exceeded, (struct meta_limit){.key = {META_LIMIT_QUOTA_SOON, account->key}, .account = account}, 0,
                   usage->bytes - percent_of(account->limits.bytes, LOW_PERCENT));
    find_waiting(meta, exceeded, account, false);
    find_waiting(meta, exceeded, account, true);
}

/* Disks ------------------------------------------------------------------------------------------------------------ */

/* A backlog of deletions may free enough. */
static bool has_backlog(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->removals->count > meta->config.remove_page || node->removals->forgot;
}

bool meta_limit_lacks_headroom(const struct dfs_meta *meta, const struct meta_node *node, uint64_t coming_bytes)
{
    const uint64_t reserve = meta_node_reserve(meta, node);

    return (meta_total)node->free_bytes + coming_bytes - reserve <
           percent_of(node->capacity_bytes - reserve, HEADROOM_MIN_PERCENT);
}

static bool is_writable(const struct dfs_meta *meta, const struct meta_node *node)
{
    return (meta_room_rights(&meta->nodes->rooms, node->index) & META_RIGHT_TARGET) != 0 &&
           node->free_bytes != DFS_ROOM_NONE;
}

static void drop_if_met(struct meta_exceeded *exceeded, bool with_margin)
{
    if (meta_limit_is_met(&exceeded->at[exceeded->count - 1], with_margin))
        dfs_free(exceeded->at[--exceeded->count].gauges);
}

static void find_filling(const struct dfs_meta *meta, struct meta_exceeded *exceeded, const uint64_t *garbage)
{
    struct meta_limit *limit =
        add(exceeded, (struct meta_limit){.key.kind = META_LIMIT_DISKS_SOON}, meta->nodes->count);

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_ack_is_absent(meta, node->index) || has_backlog(meta, node))
            continue;
        const uint16_t first = meta->nodes->rooms.at[i].first;
        const meta_total used = (meta_total)node->capacity_bytes - node->free_bytes - garbage[first];

        if (used <= percent_of(node->capacity_bytes, HIGH_PERCENT))
            continue;
        struct meta_gauge *gauge = &limit->gauges[first];

        gauge->goal = used - percent_of(node->capacity_bytes, LOW_PERCENT);
        gauge->servers++;
        limit->wanted++;
    }
    drop_if_met(exceeded, true);
}

static bool has_ample_space(const struct dfs_meta *meta)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    const uint32_t copies = (uint32_t)dfs_min(meta->config.replication, rooms->targets);
    meta_total ample = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (is_writable(meta, meta->nodes->by_index[i]) && rooms->at[i].first == i)
            ample += percent_of(meta->nodes->by_index[i]->capacity_bytes, AMPLE_PERCENT);
    }
    return ample > 0 && (meta_total)meta_rooms_usable(rooms, &meta->nodes->ring, copies) * copies >= ample;
}

/* Freeing space takes seconds, and is impossible just after a failover, so some is kept free in advance. */
static void find_headroom(const struct dfs_meta *meta, struct meta_exceeded *exceeded, const uint64_t *garbage)
{
    struct meta_limit *limit = add(
        exceeded, (struct meta_limit){.key.kind = META_LIMIT_HEADROOM, .ceiling = META_RANK_OUTER}, meta->nodes->count);

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_ack_is_absent(meta, node->index) || has_backlog(meta, node))
            continue;
        const uint16_t first = meta->nodes->rooms.at[i].first;

        if (!meta_limit_lacks_headroom(meta, node, garbage[first]))
            continue;
        const uint64_t size = node->capacity_bytes - meta_node_reserve(meta, node);
        const meta_total room = (meta_total)node->free_bytes + garbage[first] - meta_node_reserve(meta, node);
        struct meta_gauge *gauge = &limit->gauges[first];

        gauge->goal = percent_of(size, HEADROOM_GOAL_PERCENT) - room;
        gauge->spared = percent_of(size, SPARED_PERCENT);
        if (gauge->servers++ == 0)
            limit->spared += gauge->spared / meta->config.replication;
        limit->wanted++;
    }
    if (limit->wanted > 0 && (meta_trash_listed_bytes(meta) <= limit->spared || has_ample_space(meta)))
        limit->wanted = 0;
    drop_if_met(exceeded, true);
}

/* Only heartbeats count here, and not a client's word that a server is full. */
static void find_full(const struct dfs_meta *meta, struct meta_exceeded *exceeded, struct meta_limit wanted)
{
    struct meta_limit *limit = add(exceeded, wanted, meta->nodes->count);
    uint64_t *garbage = meta_garbage_survey(meta, META_GARBAGE_NOW);
    const bool needs_unfit = meta_shortage_servers(meta) < limit->wanted;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (!is_writable(meta, node) || (!needs_unfit && meta_ack_is_absent(meta, node->index)))
            continue;
        const struct meta_room *room = &meta->nodes->rooms.at[i];
        const uint32_t length_bytes =
            limit->key.kind == META_LIMIT_REPAIR ? room->awaited_bytes[META_USE_VITAL] : meta->reclaim->block_bytes;
        const meta_total file_bytes = meta_block_file_bytes(length_bytes);
        struct meta_gauge *gauge = &limit->gauges[room->first];

        if (length_bytes == 0 && limit->key.kind == META_LIMIT_REPAIR)
            continue;
        gauge->servers += gauge->servers < limit->wanted;
        gauge->need = gauge->servers * file_bytes + meta_node_reserve(meta, node) + room->reserved_bytes -
                      node->free_bytes - garbage[room->first];
        gauge->goal = gauge->need + percent_of(node->capacity_bytes, MARGIN_PERCENT);
    }
    dfs_free(garbage);
    drop_if_met(exceeded, false);
}

static bool awaits_room(const struct dfs_meta *meta, enum meta_use use)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    bool is_awaited = false;

    for (uint32_t i = 0; i < rooms->count; i++)
        is_awaited |= rooms->at[i].awaited_bytes[use] > 0;
    return is_awaited && meta->repair->queues[META_QUEUE_UNPLACED].count > 0;
}

/* After a failure, and while blocks are being moved, it is copies that fill the disks. They do not take the trash. */
static bool is_settled(const struct dfs_meta *meta)
{
    const struct meta_repair *repair = meta->repair;
    const uint32_t surplus = repair->queues[META_QUEUE_EXCESS].count + repair->queues[META_QUEUE_MOVED].count +
                             repair->queues[META_QUEUE_TRIMMING].count;

    for (uint16_t i = 0; i < (uint16_t)repair->rooms->count; i++) {
        if (repair->rooms->at[i].is_member && meta_room_is_absent(repair->rooms, i))
            return false;
    }
    return repair->running + surplus == 0 && !awaits_room(meta, META_USE_NEEDED) && !meta_rebalance_runs(meta) &&
           !meta_scans_are_running(meta);
}

static void find_disks(struct dfs_meta *meta, struct meta_exceeded *exceeded, bool is_routine)
{
    struct meta_reclaim *reclaim = meta->reclaim;
    const struct meta_limit write = {.key.kind = META_LIMIT_DISKS,
                                     .shortage = &reclaim->disks,
                                     .trash = meta_trash_listed_bytes(meta),
                                     .ceiling = META_RANK_BACKUP,
                                     .wanted = reclaim->block_servers};

    if (take_up(meta, &reclaim->disks))
        find_full(meta, exceeded, write);
    if (meta_shortage_is_freeing(meta, &reclaim->disks) || write.trash == 0)
        return;
    if (is_routine && is_settled(meta)) {
        uint64_t *garbage = meta_garbage_survey(meta, META_GARBAGE_LATER);

        find_filling(meta, exceeded, garbage);
        find_headroom(meta, exceeded, garbage);
        dfs_free(garbage);
    }
    /* Only a block that is down to one replica may take the trash. */
    if (meta->repair->one_copy > 0 && awaits_room(meta, META_USE_VITAL))
        find_full(meta, exceeded, (struct meta_limit){.key.kind = META_LIMIT_REPAIR, .wanted = 1});
}

/* All -------------------------------------------------------------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
    const struct meta_limit *left = a;
    const struct meta_limit *right = b;

    if (left->key.kind != right->key.kind)
        return left->key.kind < right->key.kind ? -1 : 1;
    if (left->depth != right->depth)
        return left->depth > right->depth ? -1 : 1;
    return (left->key.of > right->key.of) - (left->key.of < right->key.of);
}

struct meta_exceeded meta_exceeded_find(struct dfs_meta *meta)
{
    struct meta_exceeded exceeded = {.count = 0};
    const bool is_routine = meta_reclaim_is_routine(meta);

    meta->reclaim->is_asked = false;
    if (is_routine || meta_shortage_is_asked(meta, &meta->reclaim->disks))
        find_directories(meta->ns, &exceeded);
    for (const struct meta_account *at = meta_accounts_from(&meta->ns->accounts, 0);
         at != NULL && meta->config.trash_yields; at = meta_account_next(at)) {
        if (meta_is_limited(at->limits))
            find_account(meta, &exceeded, at, is_routine);
    }
    if (meta->config.trash_yields && meta->nodes->count > 0)
        find_disks(meta, &exceeded, is_routine);
    if (exceeded.count > 1)
        qsort(exceeded.at, exceeded.count, sizeof *exceeded.at, compare);
    return exceeded;
}

void meta_exceeded_close(struct meta_exceeded *exceeded)
{
    for (size_t i = 0; i < exceeded->count; i++)
        dfs_free(exceeded->at[i].gauges);
    dfs_free(exceeded->at);
}
