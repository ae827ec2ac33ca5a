/*
 * power_cut: judges the disk of each metadata server as if the power failed now. No crash is needed to find a fault.
 *
 * - Each batch that the server counts as synced, and so may acknowledge, is on stable storage under a durable name.
 * - After a start and after a cleanup, a start from that disk would succeed, and have all those batches.
 * - After a cleanup, that also holds if the newest checkpoint is corrupt, and both starts give the server's state.
 *
 * Cleanups resemble each other, so those of a process are judged at growing intervals: 1, 2, 3, 4, 8, 16, and so on.
 *
 * These promises are about intact files. A disk that has vanished, had vanished during a start, or has a file with a
 * flipped bit, makes none.
 */
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/base/minmax.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/durability/dry_start.h"

#include <string.h>

/* What was seen of one process. */
struct server {
    char syncing[DFS_FILE_NAME_BYTES_MAX]; /* the file whose sync this step reports */
    uint64_t synced_before;                /* the durable batch before this step */
    char file[DFS_FILE_NAME_BYTES_MAX];    /* was verified up to `offset` */
    uint64_t offset;
    bool has_served;
    uint64_t cleaned; /* the newest checkpoint whose cleanup has ended */
    uint64_t cleanups;
    uint64_t gapless_from; /* the local copy of a shared journal has had no gap since this batch; 0: it has one now */
};

struct state {
    struct server servers[SIM_METADATA_MAX];
};

static struct server *server_of(const struct sim_run *run, struct state *state, const struct sim_host *host)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        if (sim_cluster_meta_node(run->cluster, i)->host == host)
            return &state->servers[i];
    }
    return NULL;
}

/* The newest batch that the server believes to be on its own stable storage. */
static uint64_t durable_batch(const struct dfs_meta *meta)
{
    return meta_journal_is_shared(meta->journal) ? meta->journal->mirror.synced : meta->journal->synced;
}

/* Acknowledgements ------------------------------------------------------------------------------------------------- */

/* The server has just synced the file `name`, and counts the batches up to `synced` as durable. */
static void check_synced(struct sim_run *run, struct server *server, struct sim_host *host, const char *name,
                         uint64_t synced)
{
    const struct sim_disk *disk = sim_host_disk(host);
    const struct sim_file *file = sim_surviving_file(disk, name);
    uint64_t found = file != NULL ? UINT64_MAX : 0;

    if (strcmp(server->file, name) != 0)
        server->offset = 0;
    (void)snprintf(server->file, sizeof server->file, "%s", name);
    while (found != 0 && found != synced)
        found = sim_durable_batch(file, &server->offset).number;
    if (found == 0 && sim_disk_is_intact(disk))
        sim_run_violation(run, "power_cut", host,
                          "the server counts journal batch %llu as synced, but a power failure would lose it from %s",
                          (unsigned long long)synced, name);
}

/* A step may both finish a sync and begin the next file, so this is the name from before the step. */
static void before_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event)
{
    const struct dfs_meta *meta = sim_host_machine(host);

    if (event->kind != DFS_EV_DISK || (event->disk.verb != DFS_DISK_SYNC && event->disk.verb != DFS_DISK_CREATE))
        return;
    struct server *server = server_of(run, arg, host);

    if (server == NULL)
        return;
    if (event->disk.verb == DFS_DISK_CREATE && META_DISK_OWNER(event->disk.token) == META_DISK_MIRROR)
        server->file[0] = '\0'; /* the new file may have the same name */
    server->synced_before = durable_batch(meta);
    if (meta_journal_is_shared(meta->journal))
        meta_mirror_name(meta->journal->mirror.file, server->syncing);
    else
        (void)snprintf(server->syncing, sizeof server->syncing, "%s", meta->journal->segment.name);
}

/* Starts ----------------------------------------------------------------------------------------------------------- */

/* The batch that a start must reach if it begins with batch `first`. */
static uint64_t promised_from(const struct server *server, const struct dfs_meta *meta, uint64_t first)
{
    const bool has_gap = server->gapless_from == 0 || server->gapless_from > first;

    return meta_journal_is_shared(meta->journal) && has_gap ? 0 : durable_batch(meta);
}

static void compare(struct sim_run *run, struct sim_host *host, const struct sim_digests *restarted,
                    const struct sim_digests *other, const char *other_words)
{
    const struct sim_difference difference = sim_digests_difference(restarted, other, SIM_SAME_BATCH);

    if (difference.record != NULL)
        sim_run_violation(run, "power_cut", host,
                          "a start from the newest checkpoint would differ from %s in the field %s of %s", other_words,
                          difference.field, difference.record);
}

static void check_cleanup(struct sim_run *run, const struct server *server, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct meta_checkpoint *checkpoint = meta->checkpoint;
    const struct sim_disk *disk = sim_host_disk(host);
    struct sim_dry_start usual;
    struct sim_dry_start fallback;
    char newest[DFS_FILE_NAME_BYTES_MAX];

    meta_checkpoint_name(checkpoint->newest, newest);
    sim_dry_start(meta, disk, NULL, &usual);
    sim_dry_start(meta, disk, newest, &fallback);
    if (!sim_dry_start_reaches(run, host, &usual, promised_from(server, meta, checkpoint->newest_batch),
                               "after a power failure") ||
        !sim_dry_start_reaches(run, host, &fallback,
                               promised_from(server, meta, dfs_max(checkpoint->older_batch, META_SHARED_FIRST)),
                               "after a power failure that also corrupts the newest checkpoint") ||
        !usual.is_consistent)
        return;
    if (fallback.is_consistent && fallback.batch == usual.batch)
        compare(run, host, &usual.digests, &fallback.digests, "a replay of the journal");
    if (sim_dry_start_is_level_with(&usual, meta)) {
        struct sim_digests live;

        sim_digests_of(meta, &live);
        compare(run, host, &usual.digests, &live, "the running server");
    }
}

static void check_first_sync(struct sim_run *run, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct sim_dry_start start;

    sim_dry_start(meta, sim_host_disk(host), NULL, &start);
    (void)sim_dry_start_reaches(run, host, &start, durable_batch(meta), "after a power failure");
}

/* Hooks ------------------------------------------------------------------------------------------------------------ */

static void on_mark(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct server *server = server_of(run, arg, host);

    if (server != NULL && trace->a == DFS_MARK_JOURNAL_LOCAL_COPY_BROKEN)
        server->gapless_from = 0;
}

static void follow_mirror(struct server *server, const struct meta_journal *journal)
{
    if (journal->mirror.broken || journal->lead->replaces)
        server->gapless_from = 0;
    else if (server->gapless_from == 0)
        server->gapless_from = journal->number_next;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct server *server = server_of(run, arg, host);

    (void)deadline;
    if (server == NULL)
        return;
    if (event->kind == DFS_EV_START)
        *server = (struct server){.synced_before = 0};
    if (meta->phase == META_BOOTING || meta->phase == META_FAILED)
        return;
    const bool is_shared = meta_journal_is_shared(meta->journal);
    const bool has_synced = event->kind == DFS_EV_DISK && event->disk.verb == DFS_DISK_SYNC;
    const bool has_cleaned =
        server->cleaned != meta->checkpoint->newest && meta->checkpoint->phase != CHECKPOINT_CLEANING;
    const bool is_first_look = !server->has_served && meta->phase != META_OPENING;

    server->cleanups += has_cleaned && server->has_served;
    const bool is_cleanup_judged =
        has_cleaned && server->has_served && (server->cleanups < 4 || __builtin_popcountll(server->cleanups) == 1);

    if (is_shared)
        follow_mirror(server, meta->journal);
    if (has_synced && durable_batch(meta) > server->synced_before)
        check_synced(run, server, host, server->syncing, durable_batch(meta));
    if (is_first_look && !is_shared && meta->epoch > 1 && sim_disk_is_intact(sim_host_disk(host)))
        check_first_sync(run, host);
    else if (is_cleanup_judged && sim_disk_is_intact(sim_host_disk(host)))
        check_cleanup(run, server, host);
    server->has_served |= is_first_look;
    if (has_cleaned)
        server->cleaned = meta->checkpoint->newest;
}

const struct sim_checker sim_checker_power_cut = {.name = "power_cut",
                                                  .state_bytes = sizeof(struct state),
                                                  .hooks = {.traces = 1u << DFS_TRACE_MARK,
                                                            .traces_of = 1u << DFS_ROLE_META,
                                                            .trace = on_mark,
                                                            .steps = 1u << DFS_ROLE_META,
                                                            .before_step = before_step,
                                                            .after_step = after_step}};
