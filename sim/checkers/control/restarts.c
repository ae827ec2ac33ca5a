#include "sim/checkers/control/restarts.h"

#include "core/base/mem.h"
#include "core/meta/failover/export.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/state/outcomes.h"

#include <string.h>

/* Trial checkpoints ------------------------------------------------------------------------------------------------ */

struct written {
    uint8_t *bytes;
    size_t count;
};

static void append(void *ctx, const struct dfs_disk_op *op)
{
    struct written *written = ctx;

    DFS_ASSERT(op->verb == DFS_DISK_WRITE && op->offset == written->count);
    written->bytes = dfs_realloc_array(written->bytes, written->count + op->length, 1);
    memcpy(written->bytes + written->count, op->buf->bytes, op->length);
    written->count += op->length;
}

/* Thousands of outcomes would be most of the work, and the digests have only the newest. */
static void copy_newest_outcomes(const struct meta_outcomes *all, struct meta_outcomes *ret_newest)
{
    const struct dfs_list *link = &all->all;

    meta_outcomes_init(ret_newest);
    for (uint64_t i = 0; i < all->count && i < SIM_DIGEST_OUTCOMES; i++)
        link = link->prev;
    for (; link != &all->all; link = link->next)
        meta_outcomes_add(ret_newest, dfs_container_of_const(link, struct meta_outcome, age));
}

/* The writer gets a shallow copy of the server, with its own instance of each part that it changes. */
static struct written write_checkpoint(const struct dfs_meta *live, uint64_t number)
{
    static const struct dfs_disk_ops disk_ops = {.submit = append};
    struct written written = {0};
    struct dfs_meta writer = *live;
    struct meta_journal journal = *live->journal;
    struct meta_outcomes outcomes;
    struct meta_checkpoint checkpoint = {
        .number = number, .batch = journal.number_next, .segment = meta_journal_is_shared(&journal) ? 0 : 1};

    dfs_buf_pool_init(&journal.pool, 0);
    copy_newest_outcomes(live->outcomes, &outcomes);
    writer.env = (struct dfs_env){.ctx = &written, .disk = &disk_ops};
    writer.journal = &journal;
    writer.outcomes = &outcomes;
    writer.checkpoint = &checkpoint;
    for (meta_checkpoint_state_begin(&writer); checkpoint.stage != STAGE_DONE;) {
        meta_checkpoint_write_piece(&writer);
        meta_checkpoint_write_drop(&checkpoint, 0);
    }
    dfs_free(checkpoint.piece);
    meta_outcomes_close(&outcomes);
    dfs_buf_pool_close(&journal.pool);
    return written;
}

void sim_restart_from_trial_checkpoint(struct sim_run *run, struct sim_host *host, const struct sim_digests *live)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct written written = write_checkpoint(meta, 1);
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct sim_dry_start start;

    meta_checkpoint_name(1, name);
    const struct sim_dry_file file = {.name = name, .bytes = written.count, .memory = written.bytes};

    sim_dry_start_from(meta, &file, 1, meta_journal_is_shared(meta->journal), &start);
    dfs_free(written.bytes);
    if (start.failure[0] != '\0') {
        sim_run_violation(run, "power_cut", host, "the server would not start from a checkpoint of its state: %s",
                          start.failure);
        return;
    }
    const struct sim_difference difference = sim_digests_difference(live, &start.digests, SIM_SAME_MOMENT);

    if (difference.record != NULL)
        sim_run_violation(run, "power_cut", host,
                          "a restart from a checkpoint of the server's state would change the field %s of %s",
                          difference.field, difference.record);
}

/* Backups ---------------------------------------------------------------------------------------------------------- */

bool sim_restart_from_backup(struct sim_run *run, struct sim_host *host, const struct dfs_m_backup_files *offer,
                             struct sim_dry_start *ret_start)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct sim_disk *disk = sim_host_disk(host);
    char pinned[DFS_FILE_NAME_BYTES_MAX];
    char (*names)[DFS_FILE_NAME_BYTES_MAX] = dfs_alloc_zero_array(offer->files_count, sizeof *names);
    struct sim_dry_file *files = dfs_alloc_zero_array(offer->files_count + 1, sizeof *files);
    bool is_current = false;

    meta_checkpoint_name(meta->checkpoint->pinned, pinned);
    for (uint32_t i = 0; i < offer->files_count; i++) {
        uint64_t number;

        (void)snprintf(names[i], sizeof *names, "%.*s", (int)offer->files[i].name.count, offer->files[i].name.at);
        const bool is_export = meta_journal_is_shared(meta->journal) && meta_segment_name_parse(names[i], &number);

        is_current |= strcmp(names[i], pinned) == 0;
        files[i] = (struct sim_dry_file){.name = names[i],
                                         .bytes = offer->files[i].size_bytes,
                                         .file = sim_disk_find(disk, SIM_NOW, is_export ? META_EXPORT_NAME : names[i])};
    }
    files[offer->files_count].name = META_RESTORED_NAME;
    bool is_comparable = is_current && sim_disk_is_intact(disk);

    if (is_comparable) {
        sim_dry_start_from(meta, files, offer->files_count + 1, false, ret_start);
        is_comparable = sim_dry_start_reaches(run, host, ret_start, offer->position & META_BATCH_MASK,
                                              "after a restore of the backup that it offers");
    }
    dfs_free(files);
    dfs_free(names);
    return is_comparable;
}
