#include "core/meta/reclaim/round.h"

#include "core/base/mem.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/expiry.h"
#include "core/meta/nodes/table.h"
#include "core/meta/reclaim/queue.h"
#include "core/meta/server/observer.h"

/* A margin takes at most this share of the trash. */
#define MARGIN_SHARE 8

struct group_key {
    struct meta_limit_key limit;
    uint64_t account;
};

/* The versions of one account under one limit. */
struct meta_group {
    struct group_key key;
    meta_total weight;
    struct meta_candidates candidates;
};

struct meta_round *meta_round_new(struct dfs_meta *meta)
{
    const bool is_for_write = meta_shortage_is_asked(meta, &meta->reclaim->disks);
    struct meta_exceeded exceeded = meta_exceeded_find(meta);

    if (exceeded.count == 0) {
        meta_exceeded_close(&exceeded);
        return NULL;
    }
    struct meta_round *round = dfs_alloc(sizeof *round);

    *round = (struct meta_round){.meta = meta,
                                 .exceeded = exceeded,
                                 .sequence = meta->ns->sequence,
                                 .is_fresh = true,
                                 .is_for_write = is_for_write};
    dfs_map_init(&round->limits, offsetof(struct meta_limit, key), sizeof(struct meta_limit_key), 0);
    dfs_map_init(&round->groups, offsetof(struct meta_group, key), sizeof(struct group_key), 0);
    for (size_t i = 0; i < exceeded.count; i++) {
        dfs_map_insert(&round->limits, &exceeded.at[i]);
        round->kinds |= 1u << exceeded.at[i].key.kind;
    }
    meta_ranks_init(&round->ranks, meta, ++meta->reclaim->rounds);
    round->stage = round->ranks.blocks != NULL ? META_ROUND_RANKING : META_ROUND_WEIGHING;
    return round;
}

void meta_round_free(struct meta_round *round)
{
    if (round == NULL)
        return;
    dfs_map_close(&round->limits);
    dfs_map_close(&round->groups);
    for (size_t i = 0; i < round->exceeded.count; i++) {
        const struct meta_limit *limit = &round->exceeded.at[i];

        for (size_t k = 0; k < limit->groups_count; k++) {
            dfs_free(limit->groups[k]->candidates.at);
            dfs_free(limit->groups[k]);
        }
        dfs_free(limit->groups);
    }
    for (size_t kind = 0; kind <= META_LIMIT_DISKS; kind++)
        dfs_free(round->holders[kind]);
    meta_exceeded_close(&round->exceeded);
    meta_ranks_close(&round->ranks);
    dfs_free(round);
}

/* Weights ---------------------------------------------------------------------------------------------------------- */

enum action {
    SURVEY, /* the version is in the trash */
    TEST,   /* would its expiry help? */
    CREDIT  /* it expires */
};

struct scale {
    struct meta_round *round;
    struct meta_limit *limit;
    enum action action;
    meta_total weight;
    bool helps_need;
    bool helps_goal;
};

static void put_on(struct scale *scale, struct meta_gauge *gauge, uint32_t amount)
{
    scale->helps_need |= gauge->servers > 0 && gauge->need > 0;
    scale->helps_goal |= gauge->servers > 0 && gauge->goal > 0;
    if (scale->action == SURVEY)
        gauge->available += amount;
    if (scale->action == CREDIT) {
        gauge->need -= amount;
        gauge->goal -= amount;
    }
}

/* A shared block is available once, and is freed with its last holder. A directory's limit counts sizes instead. */
static uint32_t amount_of(const struct scale *scale, meta_block_no block, uint32_t bytes)
{
    struct meta_round *round = scale->round;
    const uint64_t kind = scale->limit->key.kind;
    const uint32_t whole = meta_block_bytes(meta_blockmap_block(round->meta->map, block));

    if (kind == META_LIMIT_DIRECTORY || scale->action == TEST || block >= round->ranks.blocks_count)
        return bytes;
    if (round->holders[kind] == NULL)
        round->holders[kind] = dfs_alloc_zero_array(round->ranks.blocks_count, sizeof(uint32_t));
    uint32_t *holders = &round->holders[kind][block];

    if (scale->action == SURVEY)
        return ++*holders == 1 ? whole : 0;
    return *holders > 0 && --*holders == 0 ? whole : 0;
}

static void weigh_slice(void *ctx, meta_block_no block, uint32_t bytes)
{
    struct scale *scale = ctx;
    const struct dfs_meta *meta = scale->round->meta;
    const struct meta_limit *limit = scale->limit;
    const struct meta_version *origin =
        dfs_container_of(meta_blockmap_block(meta->map, block)->file, struct meta_version, file);

    if (limit->account != NULL && meta_version_account(meta->ns, origin) != limit->account)
        return;
    const uint32_t amount = amount_of(scale, block, bytes);

    scale->weight += bytes;
    if (!meta_limit_is_of_disks(limit)) {
        put_on(scale, limit->gauges, amount);
        return;
    }
    for (meta_copy_no at = 0; (at = meta_blockmap_stored_next(meta->map, block, at)) != 0;) {
        const uint16_t node = meta_blockmap_copy(meta->map, at)->node;
        const uint32_t part = meta_copy_block(meta->map, at) == block ? amount : dfs_shard_cell_bytes(amount);

        if (node < limit->gauges_count && node < meta->nodes->rooms.count)
            put_on(scale, &limit->gauges[meta->nodes->rooms.at[node].first], part);
    }
}

static struct scale weigh(struct meta_round *round, struct meta_limit *limit, const struct meta_version *version,
                          enum action action)
{
    const bool counts_files = limit->key.kind == META_LIMIT_QUOTA_FILES;
    struct scale scale = {.round = round, .limit = limit, .action = action, .weight = counts_files};

    if (counts_files)
        put_on(&scale, limit->gauges, 1);
    else
        meta_ranks_each(&round->ranks, version, limit->ceiling, weigh_slice, &scale);
    return scale;
}

static uint64_t account_key(const struct meta_namespace *ns, const struct meta_version *version)
{
    const struct meta_account *account = meta_version_account(ns, version);

    return account != NULL ? account->key : 0;
}

static struct meta_group *group_of(struct meta_round *round, struct meta_limit *limit, uint64_t account)
{
    const struct group_key key = {limit->key, account};
    struct meta_group *group = dfs_map_find(&round->groups, &key);

    if (group == NULL) {
        group = dfs_alloc_zero(sizeof *group);
        group->key = key;
        dfs_map_insert(&round->groups, group);
        limit->groups = dfs_grow_array(limit->groups, limit->groups_count, sizeof(struct meta_group *));
        limit->groups[limit->groups_count++] = group;
    }
    return group;
}

/* A version that alone exceeds a directory's limit must expire anyway, so it counts as the oldest. */
static uint64_t age_key(const struct meta_namespace *ns, struct meta_limit_key key, const struct meta_version *version,
                        meta_total weight)
{
    const bool is_oversized = key.kind == META_LIMIT_DIRECTORY &&
                              weight > meta_folder_limits(meta_folders_find(&ns->folders, key.of)).trash_bytes;

    return is_oversized ? 0 : meta_version_removed_ms(ns, version);
}

static void count_under(struct meta_round *round, struct meta_limit_key key, const struct meta_version *version,
                        enum meta_rank rank, enum action action)
{
    const struct meta_namespace *ns = round->meta->ns;
    struct meta_limit *limit = (round->kinds >> key.kind & 1) != 0 ? dfs_map_find(&round->limits, &key) : NULL;
    const meta_total weight = limit != NULL && rank <= limit->ceiling ? weigh(round, limit, version, action).weight : 0;

    if (weight == 0)
        return;
    struct meta_group *group = group_of(round, limit, account_key(ns, version));

    group->weight += action == SURVEY ? weight : -weight;
    limit->weight += action == SURVEY ? weight : -weight;
    if (action == SURVEY)
        meta_candidates_push(&group->candidates, (struct meta_candidate){age_key(ns, key, version, weight),
                                                                         version->version, version->number, rank});
}

static const struct meta_folder *folder_of(const struct meta_namespace *ns, const struct meta_version *version)
{
    return meta_folder_at(&ns->folders, meta_version_path(ns, version)->folder);
}

/* Under every limit that covers the version. */
static void count(struct meta_round *round, const struct meta_version *version, enum action action)
{
    const struct meta_namespace *ns = round->meta->ns;
    const enum meta_rank rank = meta_rank_of(round->meta, version);

    for (const struct meta_folder *at = folder_of(ns, version); at != NULL; at = meta_folder_parent(ns, at)) {
        if (at->quota != NULL)
            count_under(round, (struct meta_limit_key){META_LIMIT_DIRECTORY, at->number}, version, rank, action);
    }
    for (uint64_t kind = META_LIMIT_QUOTA_SOON; kind <= META_LIMIT_DISKS; kind++)
        count_under(round, (struct meta_limit_key){kind, kind < META_LIMIT_DISKS_SOON ? account_key(ns, version) : 0},
                    version, rank, action);
}

/* The survey ------------------------------------------------------------------------------------------------------- */

static void next_stage(struct meta_round *round)
{
    round->stage++;
    round->cursor = 0;
}

static void rank_next(struct meta_round *round)
{
    const struct meta_namespace *ns = round->meta->ns;

    if (round->cursor == ns->versions.used)
        next_stage(round);
    else if (meta_version_at(ns, ++round->cursor)->path != 0)
        meta_ranks_add(&round->ranks, meta_version_at(ns, round->cursor));
}

/* If the whole trash is not enough for a write or repair, none of it expires. */
static void set_goals(const struct dfs_meta *meta, struct meta_limit *limit)
{
    uint32_t servers = 0;

    for (uint32_t i = 0; i < limit->gauges_count; i++) {
        struct meta_gauge *gauge = &limit->gauges[i];

        if (limit->key.kind == META_LIMIT_DIRECTORY)
            gauge->goal += gauge->available;
        if (limit->key.kind == META_LIMIT_HEADROOM && gauge->goal > gauge->available - gauge->spared)
            gauge->goal = gauge->available - gauge->spared;
        if (limit->shortage != NULL && gauge->goal > gauge->need + gauge->available / MARGIN_SHARE)
            gauge->goal = gauge->need + gauge->available / MARGIN_SHARE;
        if (gauge->available < gauge->need)
            gauge->servers = 0;
        servers += gauge->servers;
    }
    const bool is_hopeless = servers < limit->wanted;

    if (is_hopeless)
        limit->wanted = 0;
    if (limit->shortage != NULL) {
        limit->shortage->judged_at = is_hopeless ? meta->now : 0;
        limit->shortage->unusable = limit->trash - (limit->account != NULL ? limit->gauges[0].available : 0);
    }
}

static void weigh_next(struct meta_round *round)
{
    const struct meta_namespace *ns = round->meta->ns;

    if (round->cursor == ns->trash.used) {
        for (size_t i = 0; i < round->exceeded.count; i++)
            set_goals(round->meta, &round->exceeded.at[i]);
        round->survey_work = round->ranks.work;
        next_stage(round);
        return;
    }
    const meta_version_no slot = meta_trash_at(ns, ++round->cursor)->version;
    const struct meta_version *version = slot != 0 ? meta_version_at(ns, slot) : NULL;

    if (meta_version_is_public(version) && version->version <= round->sequence)
        count(round, version, SURVEY);
}

/* Expiry ----------------------------------------------------------------------------------------------------------- */

static bool goes_before(const struct meta_group *a, const struct meta_group *b)
{
    const bool is_intermediate = a->candidates.at[0].rank == META_RANK_INTERMEDIATE;

    if (is_intermediate != (b->candidates.at[0].rank == META_RANK_INTERMEDIATE))
        return is_intermediate;
    return a->weight > b->weight;
}

/* NULL: the limit has no versions left. */
static struct meta_group *first_group(const struct meta_limit *limit)
{
    struct meta_group *first = NULL;

    for (size_t i = 0; i < limit->groups_count; i++) {
        if (limit->groups[i]->candidates.count > 0 && (first == NULL || goes_before(limit->groups[i], first)))
            first = limit->groups[i];
    }
    return first;
}

/* Since the survey, an operator may have lifted the limit, a directory may have moved, or a server may have failed. */
static bool still_applies(const struct meta_round *round, const struct meta_limit *limit,
                          const struct meta_version *version)
{
    const struct dfs_meta *meta = round->meta;
    const struct meta_folder *at = folder_of(meta->ns, version);

    if (limit->key.kind != META_LIMIT_DIRECTORY)
        return meta->config.trash_yields &&
               (limit->shortage != NULL || limit->key.kind == META_LIMIT_REPAIR || meta_reclaim_is_routine(meta));
    while (at != NULL && at->number != limit->key.of)
        at = meta_folder_parent(meta->ns, at);
    return at != NULL && at->usage.trash_bytes > meta_folder_limits(at).trash_bytes &&
           (round->is_for_write || meta_reclaim_is_routine(meta));
}

static void expire(struct meta_round *round, struct meta_limit *limit, struct meta_version *version,
                   enum meta_rank rank)
{
    struct dfs_meta *meta = round->meta;
    const struct meta_account *account = meta_version_account(meta->ns, version);
    const struct meta_early_expiry expiry = {version, (enum meta_limit_kind)limit->key.kind, limit->key.of,
                                             round->is_fresh};

    META_OBSERVE(meta, expiring, &expiry);
    count(round, version, CREDIT);
    if (rank > limit->taken)
        limit->taken = rank;
    /* A busy directory must not keep other limits from ever being judged. */
    if (meta_limit_is_of_disks(limit) || !meta_shortage_is_freeing(meta, &meta->reclaim->disks))
        meta_shortage_freeing(meta, &meta->reclaim->disks);
    for (int of_files = 0; of_files < 2 && account != NULL && meta_is_limited(account->limits); of_files++) {
        struct meta_account_shortage *both = meta_shortage_of(meta, account);
        struct meta_shortage *shortage = of_files != 0 ? &both->files : &both->bytes;

        if (limit->account != NULL || !meta_shortage_is_freeing(meta, shortage))
            meta_shortage_freeing(meta, shortage);
    }
    if (limit->key.kind != META_LIMIT_DIRECTORY && rank != META_RANK_INTERMEDIATE)
        meta_backup_note_expiry(meta, version);
    meta_version_purge(meta, version, META_PURGE_DUE);
    meta->reclaim->expired++;
    round->expired++;
}

static void try_first(struct meta_round *round, struct meta_limit *limit, struct meta_group *group)
{
    struct meta_candidate candidate = meta_candidates_pop(&group->candidates);
    struct meta_version *version = meta_version_at(round->meta->ns, candidate.slot);

    if (version->version != candidate.version || !meta_version_is_listed(version) ||
        !still_applies(round, limit, version))
        return;
    const enum meta_rank rank = meta_rank_of(round->meta, version);

    if (rank > limit->ceiling)
        return;
    if (rank > candidate.rank) {
        candidate.rank = rank;
        meta_candidates_push(&group->candidates, candidate);
        return;
    }
    const struct scale scale = weigh(round, limit, version, TEST);

    if (!(limit->shortage != NULL && rank > limit->taken ? scale.helps_need : scale.helps_goal))
        return;
    if (limit->spared > 0 && rank != META_RANK_INTERMEDIATE && limit->weight - scale.weight < limit->spared)
        limit->wanted = 0; /* the remaining versions are more valuable than this one */
    else
        expire(round, limit, version, rank);
}

static void expire_next(struct meta_round *round)
{
    struct meta_limit *limit = &round->exceeded.at[round->cursor];
    struct meta_group *group = first_group(limit);
    /* A margin never costs more valuable versions than the write itself did. */
    const bool with_margin = limit->shortage == NULL || (group != NULL && group->candidates.at[0].rank <= limit->taken);

    round->ranks.work += limit->groups_count + limit->gauges_count;
    if (group != NULL && !meta_limit_is_met(limit, with_margin))
        try_first(round, limit, group);
    else if (++round->cursor == round->exceeded.count)
        next_stage(round);
}

void meta_round_step(struct meta_round *round)
{
    const struct dfs_meta_bounds *bounds = &round->meta->config.bounds;
    const uint64_t work_max = round->ranks.work + bounds->walk_slice;
    const uint64_t expired_max = round->expired + bounds->uploads_ended;

    for (; round->stage != META_ROUND_OVER && round->ranks.work < work_max && round->expired < expired_max;
         round->ranks.work++) {
        if (round->stage == META_ROUND_RANKING)
            rank_next(round);
        else if (round->stage == META_ROUND_WEIGHING)
            weigh_next(round);
        else
            expire_next(round);
    }
    round->is_fresh = false;
}
