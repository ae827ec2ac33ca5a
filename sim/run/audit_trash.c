#include "sim/run/audit_trash.h"

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/nemesis/loss.h"
#include "sim/workload/workload.h"
#include "sim/world/settings.h"

#define SLICE_NS (10 * DFS_MILLISECONDS)
#define READS_MAX 16

/* Longer than a client retries. */
#define PATIENCE_NS (300 * DFS_SECONDS)

/* The checker `copies` has judged each deletion of a replica, so faults explain a version that is out of reach. */
static bool must_be_readable(struct sim_run *run, uint32_t client, const struct meta_version *stored)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, &stored->file.id);
    const struct sim_node *leader = sim_host_user(sim_cluster_meta_host(run->cluster));
    const bool is_old = leader->protocol != 0 || run->cluster->clients[client].protocol != 0;

    if (version == NULL || !version->committed || !version->removed || (is_old && meta_version_is_sliced(stored)))
        return false;
    const dfs_duration_ns keep = sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, version->removed_at).min;
    const bool may_expire = sim_world_now(run->world) - version->removed_at + 2 * PATIENCE_NS > keep;

    return !may_expire && sim_loss_of(run, version, 0) == SIM_LOSS_NONE;
}

/* Begins to read the next version after `*next`. NULL: none is left. */
static struct sim_operation *read_next(struct sim_run *run, uint32_t client, meta_version_no *next)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_version *stored;
    char path[DFS_PATH_BYTES_MAX + 1];

    while (meta != NULL && dfs_meta_is_ready(meta) && (stored = meta_namespace_each(meta->ns, next)) != NULL) {
        if (stored->path == 0 || stored->trash == 0 || !meta_version_is_public(stored) ||
            !meta_version_is_regular(stored) || !must_be_readable(run, client, stored))
            continue;
        path[meta_path_write(meta->ns, meta_version_path(meta->ns, stored), path)] = '\0';
        struct sim_operation *get = sim_workload_get(run->workload, client, path, stored->version);

        if (get != NULL)
            get->listed = stored->file.id;
        return get;
    }
    return NULL;
}

static void judge(struct sim_run *run, const struct sim_operation *get)
{
    const enum dfs_status status = get->answered_at != DFS_NEVER ? get->status : DFS_TIMEOUT;

    if (status != DFS_OK)
        sim_run_violation(run, "acked_data", run->cluster->clients[get->client].host,
                          "version %llu in the trash of %s cannot be read back at the end of the run: %s",
                          (unsigned long long)get->wanted_version, get->path->name, dfs_status_name(status));
}

void sim_audit_trash_read(struct sim_run *run, uint32_t client)
{
    struct sim_operation *gets[READS_MAX];
    meta_version_no next = 1;

    for (size_t count = READS_MAX; count == READS_MAX && run->verdict == SIM_PASS;) {
        const dfs_time_ns limit = sim_world_now(run->world) + PATIENCE_NS;

        for (count = 0; count < READS_MAX && (gets[count] = read_next(run, client, &next)) != NULL;)
            count++;
        while (count > 0 && sim_workload_running(run->workload) > 0 && sim_world_now(run->world) < limit) {
            if (sim_world_run(run->world, sim_world_now(run->world) + SLICE_NS) == SIM_END_BUDGET)
                return;
        }
        for (size_t i = 0; i < count; i++)
            judge(run, gets[i]);
    }
}
