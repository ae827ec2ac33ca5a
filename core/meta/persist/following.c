#include "core/meta/persist/following.h"

#include "core/base/mem.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/server/task.h"

#include <stdio.h>
#include <string.h>

#define SHORT_ID_DIGITS 8

static struct meta_refusal *find(struct dfs_meta *meta, const struct dfs_id *node)
{
    dfs_list_each(at, &meta->following->refusals)
    {
        struct meta_refusal *refusal = dfs_container_of(at, struct meta_refusal, link);

        if (dfs_id_equal(&refusal->node, node))
            return refusal;
    }
    return NULL;
}

static void remember(struct dfs_meta *meta, const struct dfs_id *node)
{
    struct meta_refusal *refusal = find(meta, node);

    if (refusal == NULL) {
        refusal = dfs_alloc_zero(sizeof *refusal);
        refusal->node = *node;
        dfs_list_init(&refusal->link);
        dfs_list_push(&meta->following->refusals, &refusal->link);
    }
    refusal->heard_at = meta->fair;
}

static void forget(struct dfs_meta *meta, const struct dfs_id *node)
{
    struct meta_refusal *refusal = find(meta, node);

    if (refusal == NULL)
        return;
    dfs_list_remove(&refusal->link);
    dfs_free(refusal);
}

/*
 * A data server has seen more of the epoch with this mark than this journal has. `cut`: this journal goes on without it. false: the mark cannot be
 * distinguished from another one.
 */
static bool remember_beyond(struct dfs_meta *meta, uint64_t mark, bool cut)
{
    const struct meta_epoch *known = meta_epochs_find(meta->epochs, mark);
    struct meta_r_epoch record = {.mark = mark, .ended_ms = meta_served_ms(meta), .beyond = 1, .cut = cut};

    if (known == NULL && meta_epochs_has_stem(meta->epochs, mark))
        return false;
    if (known != NULL) {
        if (known->beyond && known->cut >= cut)
            return true;
        record.epoch = known->number;
        record.batch_end = known->batch_end;
        record.ended_ms = known->ended_ms;
        record.released = known->released;
    }
    meta_append_group(meta);
    meta_append(meta, META_RECORD_EPOCH, &record);
    if (cut)
        dfs_trace_note(&meta->env, DFS_OLDER_JOURNAL,
                       "data servers have blocks of files that are missing from this metadata, for example after a "
                       "restore; list the blocks with dfs lost ls");
    return true;
}

/* A data server that has seen no mark has only a position. One of this epoch must be synced; one of an older epoch must have been read by this start. */
static bool reaches(const struct dfs_meta *meta, uint64_t position)
{
    return position >> 40 >= meta->epoch ? position <= meta_journal_position(meta->journal)
                                         : position <= meta->recovered;
}

static bool follows(struct dfs_meta *meta, const struct dfs_m_join *join)
{
    const bool may_cut = meta->admits_newer || join->accept != 0;

    if (join->mark_seen == 0)
        return may_cut || reaches(meta, join->journal_seen);
    switch (meta_epochs_judge(meta->epochs, join->mark_seen, join->journal_seen, meta->journal->synced)) {
    case META_EPOCHS_FOLLOWS:
    case META_EPOCHS_CUT_OFF:
        return true;
    case META_EPOCHS_MISSES:
        if (may_cut)
            return remember_beyond(meta, join->mark_seen, true);
        /* What it has of that epoch is not deleted by itself, whatever becomes of this journal. */
        if (meta_epochs_find(meta->epochs, join->mark_seen) != NULL)
            (void)remember_beyond(meta, join->mark_seen, false);
        return false;
    }
    return false;
}

/* Another copy of this journal may have given the next incarnations already. Late heartbeats and receipts of those must not count here, so metadata goes on from
 * a number that no copy has reached: the wall clock in milliseconds. It never takes a number from a data server, which could use them up. */
static void skip_incarnations(struct dfs_meta *meta)
{
    const uint64_t wall_ms = meta->wall / DFS_MILLISECONDS;

    if (meta->nodes->incarnation < wall_ms)
        meta->nodes->incarnation = wall_ms;
}

static void following_init(struct dfs_meta *meta)
{
    meta->following = dfs_alloc_zero(sizeof *meta->following);
    dfs_list_init(&meta->following->refusals);
}

static void following_close(struct dfs_meta *meta)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&meta->following->refusals)) != NULL)
        dfs_free(dfs_container_of(at, struct meta_refusal, link));
    dfs_free(meta->following->lost);
    dfs_free(meta->following);
    meta->following = NULL;
}

bool meta_following_admit(struct dfs_meta *meta, const struct dfs_m_join *join)
{
    if (!follows(meta, join)) {
        remember(meta, &join->node);
        return false;
    }
    forget(meta, &join->node);
    if (meta->admits_newer || join->accept != 0 || join->incarnation > meta->nodes->incarnation)
        skip_incarnations(meta);
    if (join->accept != 0)
        meta_numbers_skip(meta);
    return true;
}

/* An empty store has seen nothing, so it says nothing about this journal. */
static uint32_t count_followers(const struct meta_nodes *nodes)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < nodes->count; i++)
        count += nodes->by_index[i]->member.present && nodes->by_index[i]->has_past;
    return count;
}

void meta_following_found(struct dfs_meta *meta, const char *file)
{
    struct meta_following *following = meta->following;

    if (strncmp(file, META_LOST_PREFIX, strlen(META_LOST_PREFIX)) != 0)
        return;
    following->lost = dfs_realloc_array(following->lost, following->lost_count + 1, sizeof *following->lost);
    (void)snprintf(following->lost[following->lost_count++], sizeof *following->lost, "%s",
                   file + strlen(META_LOST_PREFIX));
}

bool meta_following_awaits(const struct dfs_meta *meta, const struct meta_node *node)
{
    char id[DFS_ID_TEXT_BYTES];

    if (!meta->unconfirmed || node->forgotten || node->member.present)
        return false;
    dfs_id_print(&node->id, id);
    for (size_t i = 0; i < meta->following->lost_count; i++) {
        const char *lost = meta->following->lost[i];

        if (strcmp(lost, node->name) == 0 || (strlen(lost) >= SHORT_ID_DIGITS && strncmp(lost, id, strlen(lost)) == 0))
            return false;
    }
    return true;
}

static void try_confirm(struct dfs_meta *meta)
{
    const struct dfs_disk_op remove = {
        .verb = DFS_DISK_REMOVE, .token = META_DISK_TOKEN(META_DISK_BOOT, 0), .name = META_UNCONFIRMED_NAME};

    if (!dfs_list_empty(&meta->following->refusals))
        return;
    /* A majority would not do: one host may have most of the disks, and one server may have seen the last change. */
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (meta_following_awaits(meta, meta->nodes->by_index[i]))
            return;
    }
    meta->unconfirmed = false;
    meta->env.disk->submit(meta->env.ctx, &remove);
    dfs_trace_note(&meta->env, DFS_OK, "the data servers have confirmed the recovered metadata");
}

static dfs_time_ns following_step(struct dfs_meta *meta)
{
    const struct meta_epoch *epoch = meta->admits_newer ? meta_epochs_find(meta->epochs, meta->mark) : NULL;

    if (meta->unconfirmed)
        try_confirm(meta);
    if (epoch == NULL || !epoch->restoring || !meta->nodes->warm || meta->nodes->states[DFS_NODE_ACTIVE] == 0)
        return DFS_NEVER;
    meta_append_group(meta);
    meta_append(
        meta, META_RECORD_EPOCH,
        &(struct meta_r_epoch){
            .mark = epoch->mark, .epoch = epoch->number, .batch_end = epoch->batch_end, .ended_ms = epoch->ended_ms});
    return DFS_NEVER;
}

uint32_t meta_following_refusals(const struct dfs_meta *meta)
{
    const dfs_duration_ns timeout_ns = META_REFUSAL_INTERVALS * meta->config.heartbeat_interval_ns;
    uint32_t count = 0;

    dfs_list_each(at, &meta->following->refusals)
    {
        const struct meta_refusal *refusal = dfs_container_of(at, struct meta_refusal, link);

        count += meta->fair < dfs_time_add(refusal->heard_at, timeout_ns);
    }
    return count;
}

const char *meta_following_trouble(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    const uint32_t refusals = dfs_list_empty(&meta->following->refusals) ? 0 : meta_following_refusals(meta);
    uint32_t joined = 0;
    uint32_t absent = 0;

    if (meta->unconfirmed)
        return dfs_list_empty(&meta->following->refusals)
                   ? "changes are blocked until all data servers have confirmed the recovered metadata"
                   : "changes are blocked, because the recovered metadata lacks changes that data servers have seen";
    if (refusals == 0 && nodes->warm)
        return NULL;
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        joined += node->member.present;
        absent += node->expected && !node->member.present;
    }
    if (refusals > 0 && count_followers(nodes) <= refusals)
        return "data servers have seen newer metadata than the metadata server has: "
               "changes and deletions are blocked until you put the newest metadata directory back or restore a backup";
    /* Data servers that have not joined yet may refuse this journal. */
    if (!nodes->warm && joined < absent)
        return "the metadata server has just started: changes are blocked until half of the data "
               "servers have joined";
    return NULL;
}

const struct meta_task meta_following_task = {.init = following_init, .close = following_close, .step = following_step};
