#include "sim/checkers/kept.h"

#include "core/meta/content/backup.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/sessions/session.h"
#include "core/meta/state/uploads.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/world/settings.h"

/* Once a minute, the leader checks which blocks it has kept long enough, and then asks for an inventory. */
#define SLACK_NS (150 * DFS_SECONDS)

static void note_recovery(void *arg, const struct sim_begun_fault *begun)
{
    *(bool *)arg |= begun->fault->kind == SIM_FAULT_JOURNAL && begun->fault->journal == SIM_JOURNAL_RECOVERED;
}

static bool is_overdue(const struct sim_run *run)
{
    const dfs_time_ns since = sim_copies_metadata_since(run);
    const dfs_duration_ns keep_ns = dfs_time_max(sim_setting_range(run->cluster, DFS_SETTING_AT_lost_keep, since).max,
                                                 (dfs_duration_ns)run->cluster->options.settings.upload_lease_ns);
    bool was_recovered = false;

    sim_nemesis_each(run->nemesis, note_recovery, &was_recovered);
    return !was_recovered && sim_world_now(run->world) - since >= keep_ns + SLACK_NS;
}

uint64_t sim_kept_blocks(const struct sim_run *run, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    uint64_t blocks = 0;

    if (meta == NULL || !dfs_meta_is_ready(meta))
        return UINT64_MAX;
    if (is_overdue(run))
        return 0;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        for (uint32_t k = 0; k < node->lost->count && dfs_id_equal(&node->id, &run->cluster->data[data].id); k++)
            blocks += node->lost->groups[k].blocks;
    }
    return blocks;
}

static bool is_lapsed_pin(const struct dfs_meta *meta, struct meta_pin_key key)
{
    const struct meta_pin *pin = dfs_map_find(&meta->sessions->pins, &key);

    return pin != NULL && pin->lapsed > 0;
}

bool sim_kept_for_lapsed(const struct sim_run *run, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_version *version =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_namespace_file(meta->ns, file) : NULL;

    if (version == NULL || version->path == 0)
        return false;
    return is_lapsed_pin(meta, (struct meta_pin_key){.file = *file}) ||
           is_lapsed_pin(meta, (struct meta_pin_key){*file, META_PIN_CLONE}) ||
           ((version->marks & META_VERSION_NEWEST) != 0 &&
            is_lapsed_pin(meta, (struct meta_pin_key){.entry = version->entry}));
}

bool sim_kept_for_backup(const struct sim_run *run, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_version *version =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_namespace_file(meta->ns, file) : NULL;

    return version != NULL && version->path != 0 && meta_backup_needs(meta, version);
}

bool sim_kept_stream(const struct sim_run *run, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct meta_upload *upload =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_uploads_find(meta->uploads, file) : NULL;
    const struct meta_session *session = upload != NULL ? meta_sessions_find(meta->sessions, upload->session) : NULL;

    return session != NULL && session->is_mount && upload->size_bytes == DFS_SIZE_UNKNOWN &&
           (meta_session_silent_ns(meta, session) > DFS_LEASE_NS ||
            meta->fair - session->returned_at < meta->config.upload_lease_ns);
}
