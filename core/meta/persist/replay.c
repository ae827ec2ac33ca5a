#include "core/meta/persist/replay.h"

#include "core/env/marks.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/replication.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/trash.h"
#include "core/meta/server/observer.h"

#include <stdio.h>

void meta_replay_newer(struct dfs_meta *meta)
{
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words,
                   "the journal was written by a newer version of dfs (format %u or later), but this version "
                   "supports up to format %u; run the newer version",
                   meta->records->format > META_FORMAT ? (unsigned)meta->records->format : META_FORMAT + 1u,
                   META_FORMAT);
    meta_fail(meta, DFS_REFUSED, words);
}

static enum dfs_status apply_records(struct dfs_meta *meta, struct dfs_arena *arena, const uint8_t *bytes, size_t count)
{
    struct dfs_rd r = dfs_rd_make(bytes, count);

    while (!dfs_rd_done(&r)) {
        enum meta_record_number number;
        union meta_any_record record;
        enum dfs_status status;

        dfs_arena_reset(arena);
        status = meta_record_decode(&r, arena, &number, &record);
        if (status == DFS_OK)
            status = meta_apply(meta, number, &record);
        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

bool meta_replay_records(struct dfs_meta *meta, struct dfs_arena *arena, const uint8_t *bytes, size_t count,
                         const char *where)
{
    char words[DFS_WORDS_BYTES_MAX];
    const enum dfs_status status = apply_records(meta, arena, bytes, count);

    if (status == DFS_OK)
        return true;
    if (status == DFS_WRONG_CLUSTER) {
        meta_fail(meta, status, META_WORDS_ANOTHER_CLUSTER);
    } else if (status == DFS_REFUSED) {
        meta_replay_newer(meta);
    } else {
        (void)snprintf(words, sizeof words,
                       "the journal is corrupt; restore a backup (dfs meta restore). There is an invalid record in %s",
                       where);
        meta_fail(meta, DFS_IO, words);
    }
    return false;
}

bool meta_replay_backlog(struct dfs_meta *meta, struct dfs_arena *arena, uint64_t number, struct meta_batch *ret_batch)
{
    const uint8_t *bytes = meta_backlog_at(&meta->journal->backlog, number, ret_batch);
    char where[64];

    (void)snprintf(where, sizeof where, "batch %llu of the shared journal", (unsigned long long)number);
    return meta_replay_records(meta, arena, bytes + META_BATCH_HEADER_BYTES, ret_batch->bytes, where);
}

bool meta_replay_end(struct dfs_meta *meta)
{
    if (!meta_sharing_replayed(meta) || !meta_namespace_replayed(meta->ns)) {
        meta_fail(meta, DFS_IO,
                  "the journal is corrupt: directories form a cycle, or a file refers to unknown blocks; restore a "
                  "backup (dfs meta restore)");
        return false;
    }
    meta_replication_replayed(meta);
    if (!meta_seal_check(meta))
        return false;
    meta_seal_log_unreadable(meta);
    meta_trash_replayed(meta);
    return true;
}

/* A mark whose stem no other one has: file ids carry the stem alone. */
static uint64_t mark_draw(struct dfs_meta *meta)
{
    uint64_t mark = 0;

    do
        meta->env.rng->random(meta->env.ctx, DFS_RNG_ID, &mark, sizeof mark);
    while (mark == 0 || meta_epochs_has_stem(meta->epochs, mark));
    return mark;
}

static void store_initial_settings(struct dfs_meta *meta)
{
    struct meta_settings next = *meta->settings;
    struct dfs_w_value values[DFS_META_SETTING_COUNT];

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        if (!meta->config.initial_settings[i].is_set)
            continue;
        next.at[i].is_set = true;
        next.at[i].value = meta->config.initial_settings[i].value;
    }
    struct meta_r_settings record = meta_settings_record(&next, values);

    if (meta->config.initial_backup_recipient != NULL)
        record.backup_recipient = dfs_text_of(meta->config.initial_backup_recipient);
    if (record.values_count > 0 || record.backup_recipient.count > 0)
        meta_append(meta, META_RECORD_SETTINGS, &record);
}

void meta_epoch_begin(struct dfs_meta *meta)
{
    const struct meta_epoch *last = meta_epochs_find(meta->epochs, meta->mark);
    const bool is_new_cluster = last == NULL && meta->nodes->count == 0 && meta->ns->sequence == 0;
    const uint64_t last_mark = meta->mark;
    const struct meta_r_format format = meta_format_record(meta);

    meta->admits_newer = !meta->unconfirmed && (meta->restored || (last != NULL && last->restoring));
    meta_numbers_begin(meta);
    meta_append(meta, META_RECORD_FORMAT, &format);
    meta_append(meta, META_RECORD_START,
                &(struct meta_r_start){
                    .cluster = meta->config.cluster, .epoch = meta->epoch, .wall_ms = meta->wall / DFS_MILLISECONDS});
    if (last != NULL) {
        /* The epoch may have continued after the backup. Data servers cannot tell once they have seen a later one. */
        const struct meta_r_epoch ended = {.mark = last->mark,
                                           .epoch = last->number,
                                           .batch_end = meta->recovered & META_BATCH_MASK,
                                           .ended_ms = meta->served_ms,
                                           .cut = last->cut,
                                           .released = last->released,
                                           .beyond = last->beyond || meta->restored};

        meta_append(meta, META_RECORD_EPOCH, &ended);
    }
    meta_append(meta, META_RECORD_EPOCH,
                &(struct meta_r_epoch){.mark = mark_draw(meta),
                                       .epoch = meta->epoch,
                                       .batch_end = META_EPOCH_RUNS,
                                       .ended_ms = meta->served_ms,
                                       .restoring = meta->admits_newer});
    if (!is_new_cluster && meta_earlier_is_pending(meta))
        DFS_MARK(&meta->env, UPGRADE_MIGRATED);
    meta_append_migration(meta, meta_earlier_first_step(meta, is_new_cluster));
    if (is_new_cluster)
        store_initial_settings(meta);
    if (meta->restored)
        meta_numbers_skip(meta);
    META_OBSERVE(meta, began, last_mark, meta->recovered & META_BATCH_MASK);
}
