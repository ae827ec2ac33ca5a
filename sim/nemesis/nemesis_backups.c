/*
 * Metadata backups. An operator's client takes them with the command of `dfs meta backup`, and the reader of
 * `dfs meta restore` unpacks them. Every file that a restored backup lists must still have its blocks.
 */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/journal/archive.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/server/server.h"
#include "sim/nemesis/loss.h"

#include <string.h>

#define ADDRESS 0x20010u
#define RETRY_NS (500 * DFS_MILLISECONDS)

struct bytes {
    uint8_t *at;
    size_t count;
};

/* Its index in `all` is that of its fault; the last one is the operator's regular one. Plus 1, the index numbers the
 * command and the sink. */
struct backup {
    struct sim_backups *backups;
    struct bytes tar;
    bool is_wanted;
    dfs_time_ns taken_at; /* when the server fixed its contents, in the world's time; 0: it is not complete */
};

struct sim_backups {
    struct sim_run *run;
    struct sim_node node; /* its host is added for the first backup */
    struct backup *all;
    size_t count;
    struct backup *running; /* the server serves one at a time */
    uint64_t pinned;        /* the checkpoint that it keeps for that one; 0: none */
    dfs_time_ns pinned_at;
    bool has_restored; /* and the restored files are yet to be checked */
};

static void append(struct bytes *bytes, const uint8_t *more, size_t count)
{
    bytes->at = dfs_realloc_array(bytes->at, bytes->count + count, 1);
    memcpy(bytes->at + bytes->count, more, count);
    bytes->count += count;
}

/* Taking ----------------------------------------------------------------------------------------------------------- */

static void take_next(void *arg, struct sim_world *world)
{
    struct sim_backups *backups = arg;

    (void)world;
    for (size_t i = 0; i < backups->count && backups->running == NULL && !backups->run->nemesis->stopped; i++) {
        const struct dfs_client_backup command = {.sink = i + 1};

        if (!backups->all[i].is_wanted)
            continue;
        backups->running = &backups->all[i];
        backups->running->tar.count = 0;
        (void)sim_host_command(backups->node.host, i + 1, DFS_CLIENT_TAKE_BACKUP, &command, sizeof command);
    }
}

static enum dfs_status on_accept(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    struct bytes *tar = &((struct sim_backups *)arg)->all[sink - 1].tar;

    DFS_ASSERT(offset == tar->count);
    append(tar, bytes, count);
    return DFS_OK;
}

static enum dfs_status read_tar(const struct bytes *tar, const struct meta_archive_ops *ops,
                                struct meta_archive *archive, void *ctx)
{
    meta_archive_begin(archive, ops, ctx);
    const enum dfs_status status = meta_archive_take(archive, tar->at, tar->count);

    DFS_ASSERT(status == DFS_OK || archive->fault != NULL);
    return meta_archive_end(archive);
}

static enum dfs_status on_finish(void *arg, uint64_t sink, bool commit)
{
    static const struct meta_archive_ops only_verify;
    struct meta_archive archive;

    return commit ? read_tar(&((struct sim_backups *)arg)->all[sink - 1].tar, &only_verify, &archive, NULL) : DFS_OK;
}

static void on_answer(void *arg, uint64_t command, const void *answer)
{
    const struct dfs_client_result *result = answer;
    struct sim_backups *backups = arg;
    struct sim_world *world = backups->run->world;
    const bool is_complete = result->number == DFS_MSG_BACKUP_END;

    if (command > backups->count)
        return; /* SET_TOKEN */
    if (is_complete) {
        backups->running->taken_at = backups->pinned_at;
        backups->running->is_wanted = false;
    }
    backups->running = NULL;
    sim_world_call(world, sim_world_now(world) + (is_complete ? 0 : RETRY_NS), take_next, backups);
}

static void add_host(struct sim_backups *backups)
{
    static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};
    static const struct sim_local_ops local = {.accept = on_accept, .finish = on_finish, .answer = on_answer};
    struct sim_run *run = backups->run;
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS);

    options.peer.kind = DFS_PEER_CLIENT;
    sim_client_fingerprint(run->cluster, ADDRESS, options.peer.fingerprint);
    options.local = &local;
    options.local_arg = backups;
    backups->node = (struct sim_node){.cluster = run->cluster,
                                      .role = DFS_ROLE_NONE,
                                      .host = sim_host_add(run->world, "backup", &addr, &options),
                                      .config.client = sim_cluster_operator_config(run->cluster)};
    sim_host_user_set(backups->node.host, &backups->node);
    sim_host_start(backups->node.host, sim_cluster_machine_ops(DFS_ROLE_CLIENT), &backups->node);
    (void)sim_host_command(backups->node.host, backups->count + 1, DFS_CLIENT_SET_TOKEN, &credentials,
                           sizeof credentials);
}

static void on_due(void *arg, struct sim_world *world)
{
    struct backup *backup = arg;

    if (backup->backups->node.host == NULL)
        add_host(backup->backups);
    backup->is_wanted = true;
    take_next(backup->backups, world);
}

static void on_regular(void *arg, struct sim_world *world)
{
    struct backup *backup = arg;
    const struct sim_run *run = backup->backups->run;

    if (run->nemesis->stopped)
        return;
    on_due(backup, world);
    sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)run->scenario->admin.backups_ns, on_regular, backup);
}

/* Restoring -------------------------------------------------------------------------------------------------------- */

struct unpacking {
    struct meta_archive archive;
    struct sim_disk *disk;
    struct bytes file;
};

static enum dfs_status file_write(void *ctx, const uint8_t *bytes, size_t count)
{
    append(&((struct unpacking *)ctx)->file, bytes, count);
    return DFS_OK;
}

static enum dfs_status file_end(void *ctx)
{
    struct unpacking *unpacking = ctx;

    sim_disk_put(unpacking->disk, unpacking->archive.entry.name, unpacking->file.at, unpacking->file.count);
    unpacking->file.count = 0;
    return DFS_OK;
}

struct sim_disk *sim_backup_unpack(const struct sim_planned *plan, const struct sim_node *node)
{
    static const struct meta_archive_ops ops = {.write = file_write, .end_file = file_end};
    struct sim_backups *backups = plan->nemesis->backups;
    struct unpacking unpacking = {.disk = sim_cluster_disk_new(backups->run->cluster, node, NULL)};

    DFS_ASSERT(sim_backup_is_complete(plan));
    const enum dfs_status status = read_tar(&backups->all[plan->index].tar, &ops, &unpacking.archive, &unpacking);

    DFS_ASSERT(status == DFS_OK); /* it was verified when it was taken */
    dfs_free(unpacking.file.at);
    backups->has_restored = true;
    return unpacking.disk;
}

static void check_version(struct sim_run *run, const struct dfs_meta *meta, const struct meta_version *version)
{
    for (uint32_t i = 0, count = meta_version_blocks(meta, version); i < count; i++) {
        const struct meta_block *listed = meta_blockmap_block(meta->map, meta_version_block(meta, version, i));
        const struct dfs_block_id id = {listed->file->id, listed->index, listed->generation};
        const struct sim_block *block = sim_copies_block(run->copies, &id);
        const struct sim_version *known = sim_copies_version_of(run->copies, &version->file.id);

        if (block == NULL || !sim_loss_of_block_is_unexcused(run, block))
            continue;
        sim_run_violation(run, "acked_data", run->cluster->meta.host,
                          "the restored backup lists \"%s\", but all replicas of its block %u were deleted",
                          known != NULL ? known->path : "", i);
        return;
    }
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct sim_backups *backups = arg;
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_version *version;

    (void)host, (void)event, (void)deadline;
    if (meta == NULL)
        return;
    if (meta->checkpoint->pinned != 0 && meta->checkpoint->pinned != backups->pinned)
        backups->pinned_at = sim_world_now(run->world);
    backups->pinned = meta->checkpoint->pinned;
    if (!backups->has_restored || !dfs_meta_is_ready(meta))
        return;
    backups->has_restored = false;
    for (meta_version_no number = 1; (version = meta_namespace_each(meta->ns, &number)) != NULL;)
        if (version->path != 0 && version->trash == 0)
            check_version(run, meta, version);
}

/* Begin and end ---------------------------------------------------------------------------------------------------- */

bool sim_backup_is_restored_by(const struct sim_planned *plan)
{
    return plan->fault->kind == SIM_FAULT_START_ON && plan->fault->restored && plan->nemesis->run->cluster->log == NULL;
}

bool sim_backup_is_complete(const struct sim_planned *plan)
{
    return plan->nemesis->backups->all[plan->index].taken_at != 0;
}

dfs_time_ns sim_nemesis_taken_at(const struct sim_nemesis *nemesis, size_t index)
{
    const struct sim_planned *plan = &nemesis->planned[index];

    return sim_backup_is_restored_by(plan) && sim_backup_is_complete(plan)
               ? nemesis->backups->all[index].taken_at
               : sim_run_world_time(nemesis->run, (dfs_time_ns)plan->fault->taken_ns);
}

void sim_backups_listen(struct sim_nemesis *nemesis)
{
    static const struct sim_hooks hooks = {.steps = 1u << DFS_ROLE_META, .after_step = after_step};
    bool has_backups = nemesis->run->scenario->admin.backups_ns > 0;

    for (size_t i = 0; i < nemesis->planned_count; i++)
        has_backups |= nemesis->planned[i].fault->restored;
    if (!has_backups)
        return;
    nemesis->backups = dfs_alloc_zero(sizeof *nemesis->backups);
    nemesis->backups->run = nemesis->run;
    nemesis->backups->count = nemesis->planned_count + 1;
    nemesis->backups->all = dfs_alloc_zero_array(nemesis->backups->count, sizeof *nemesis->backups->all);
    sim_run_listen(nemesis->run, "backups", &hooks, nemesis->backups);
}

void sim_backups_schedule_regular(struct sim_nemesis *nemesis)
{
    struct sim_backups *backups = nemesis->backups;
    const dfs_time_ns first = (dfs_time_ns)nemesis->run->scenario->admin.backups_ns;

    if (first == 0)
        return;
    backups->all[backups->count - 1].backups = backups;
    sim_world_call(backups->run->world, sim_run_world_time(backups->run, first), on_regular,
                   &backups->all[backups->count - 1]);
}

void sim_backup_schedule(const struct sim_planned *plan)
{
    struct sim_backups *backups = plan->nemesis->backups;

    backups->all[plan->index].backups = backups;
    sim_world_call(backups->run->world, sim_run_world_time(backups->run, (dfs_time_ns)plan->fault->taken_ns), on_due,
                   &backups->all[plan->index]);
}

void sim_backups_free(struct sim_backups *backups)
{
    if (backups == NULL)
        return;
    for (size_t i = 0; i < backups->count; i++)
        dfs_free(backups->all[i].tar.at);
    dfs_free(backups->all);
    dfs_free(backups);
}
