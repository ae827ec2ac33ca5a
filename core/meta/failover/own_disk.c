#include "core/meta/failover/own_disk.h"

#include "core/env/marks.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/space.h"

/* A disk that takes this long for one operation is no longer known to work, and then counts as hanging. */
#define SLOW_NS (3 * DFS_SECONDS)
#define HANG_NS (20 * DFS_SECONDS)

/* Between the checkpoints that show whether the disk works again. A broken mirror has its own (checkpoint.c). */
#define RETRY_NS (30 * DFS_SECONDS)

const char *meta_disk_trouble(uint8_t state)
{
    DFS_ASSERT(meta_disk_is_unfit(state));
    return state == DFS_DISK_STATE_FULL      ? "is full"
           : state == DFS_DISK_STATE_FAILING ? "rejects writes"
                                             : "is not responding";
}

static bool has_waited(const struct dfs_meta *meta, dfs_duration_ns duration)
{
    const struct meta_own_disk *disk = meta->own_disk;

    return (disk->writing_since != 0 && meta->fair >= disk->writing_since + duration) ||
           (disk->asking_since != 0 && meta->fair >= disk->asking_since + duration);
}

static enum dfs_disk_state state_of(const struct dfs_meta *meta)
{
    if (meta->space->is_short)
        return DFS_DISK_STATE_FULL;
    if (has_waited(meta, HANG_NS))
        return DFS_DISK_STATE_HANGING;
    if (meta->own_disk->has_failed)
        return DFS_DISK_STATE_FAILING;
    if (!meta->own_disk->has_written || meta->space->capacity_bytes == 0 || has_waited(meta, SLOW_NS))
        return DFS_DISK_STATE_UNCONFIRMED;
    return meta_space_is_low(meta) ? DFS_DISK_STATE_NEARLY_FULL : DFS_DISK_STATE_OK;
}

struct dfs_w_disk meta_own_disk_report(const struct dfs_meta *meta)
{
    return (struct dfs_w_disk){.state = (uint8_t)state_of(meta),
                               .capacity_bytes = meta->space->capacity_bytes,
                               .free_bytes = meta->space->free_bytes};
}

struct meta_sync_time meta_sync_time_of(const struct dfs_meta *meta, const struct meta_server *server)
{
    if (server == nullptr || dfs_id_equal(&server->id, &meta->config.node))
        return meta->own_disk->speed.figure;
    return (struct meta_sync_time){.ms = server->told.sync_ms, .is_slow = server->told.is_slow != 0};
}

bool meta_disk_lags(const struct dfs_meta *meta, const struct meta_server *server)
{
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *other = &meta->servers->at[i];

        if (meta_server_is_heard(meta, other) &&
            meta_sync_is_much_slower(meta_sync_time_of(meta, server), meta_sync_time_of(meta, other)))
            return true;
    }
    return false;
}

static void time_operation(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_own_disk *disk = meta->own_disk;
    const bool is_local = META_DISK_OWNER(done->token) == META_DISK_JOURNAL;
    const dfs_time_ns since = is_local ? disk->syncing_since : disk->writing_since;

    if (since == 0 || done->status != DFS_OK)
        return;
    if (done->verb == DFS_DISK_WRITE && !is_local)
        disk->write_ns = meta->fair - since;
    if (done->verb != DFS_DISK_SYNC)
        return;
    meta_disk_speed_note(&disk->speed, meta->fair, disk->write_ns + (meta->fair - since));
    disk->write_ns = 0;
    disk->syncing_since = 0;
}

void meta_own_disk_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_own_disk *disk = meta->own_disk;
    const unsigned owner = META_DISK_OWNER(done->token);

    if (owner == META_DISK_SPACE)
        disk->asking_since = 0;
    if (owner != META_DISK_MIRROR && owner != META_DISK_JOURNAL)
        return;
    time_operation(meta, done);
    disk->writing_since = 0;
    disk->has_written |= done->verb == DFS_DISK_SYNC && done->status == DFS_OK;
    disk->has_failed |= meta->journal->mirror.broken && done->status != DFS_OK && done->status != DFS_NO_SPACE;
}

void meta_own_disk_on_checkpoint(struct dfs_meta *meta, enum dfs_status status)
{
    struct meta_own_disk *disk = meta->own_disk;
    const bool is_well = status == DFS_OK && !meta->journal->mirror.broken;

    meta_disk_speed_step(&disk->speed, meta->fair, false); /* the next checkpoint may begin in the same step */
    disk->retry_at = is_well ? 0 : dfs_time_add(meta->now, RETRY_NS);
    disk->has_written |= status == DFS_OK;
    if (is_well)
        disk->has_failed = false;
    /* A local journal tests the disk with every change, and each attempt would begin another segment. */
    else if (status != DFS_OK && !meta->space->is_short && !meta_lead_is_alone(meta->lead))
        disk->has_failed = true;
}

static void time_wait(const struct dfs_meta *meta, dfs_time_ns *since, bool is_pending)
{
    if (!is_pending)
        *since = 0;
    else if (*since == 0)
        *since = meta->fair;
}

static bool is_standby_fit(const struct dfs_meta *meta, const struct meta_server *server)
{
    return meta_disk_is_fit(server->told.disk.state) && server->told.ahead == 0 && meta_server_is_heard(meta, server) &&
           !dfs_id_equal(&server->id, &meta->config.node) && !dfs_id_equal(&server->id, &meta->lead->term.node);
}

static bool is_any_disk_suspect(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (meta_server_is_heard(meta, server) && meta_sync_is_suspect(meta_sync_time_of(meta, server)))
            return true;
    }
    return false;
}

static void tend_speed(struct dfs_meta *meta)
{
    struct meta_own_disk *disk = meta->own_disk;
    const bool is_running = meta->phase == META_SERVING || meta->phase == META_FOLLOWING;

    meta_disk_speed_step(&disk->speed, meta->fair, meta_checkpoint_is_running(meta));
    time_wait(meta, &disk->syncing_since, meta->journal->flight_syncing);
    if (!is_running || meta->space->is_short || !meta_disk_speed_is_idle(&disk->speed, meta->fair))
        return;
    if (is_any_disk_suspect(meta) && meta_mirror_test(&meta->journal->mirror))
        DFS_MARK(&meta->env, JOURNAL_DISK_TESTED);
}

void meta_own_disk_step(struct dfs_meta *meta)
{
    struct meta_own_disk *disk = meta->own_disk;
    const struct meta_journal *journal = meta->journal;
    const bool is_alone = meta_lead_is_alone(meta->lead);
    bool has_fit_standby = false;
    bool is_needed = false;

    tend_speed(meta);
    time_wait(meta, &disk->asking_since, meta->space->asked);
    time_wait(meta, &disk->writing_since,
              is_alone ? !meta_journal_is_synced(journal) && !journal->blocked : journal->mirror.busy);
    disk->report = meta_own_disk_report(meta);
    if (is_alone || (meta->phase != META_SERVING && meta->phase != META_FOLLOWING))
        return;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        has_fit_standby |= is_standby_fit(meta, server);
        is_needed |= server->told.leads != 0 && meta_disk_is_unfit(server->told.disk.state);
    }
    meta->lead->yields = has_fit_standby && meta_disk_is_unfit((uint8_t)state_of(meta));
    meta->space->is_urgent = is_needed;
    /* A leader whose disk is full appends nothing, so a restarted standby has nothing else to prove its disk with. */
    if ((disk->has_failed || (is_needed && !disk->has_written)) && meta->now >= disk->retry_at &&
        !meta->space->is_short && !journal->mirror.broken && !meta_checkpoint_is_running(meta))
        meta_checkpoint_ask(meta);
}
