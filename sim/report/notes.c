/* Warns where a result does not mean what the scenario's author probably expects. */
#include "sim/report/report.h"

#define HUGE_BYTES 1000000000

static bool inflates_latency(const struct sim_run *run)
{
    const struct sim_cluster_words *cluster = &run->scenario->cluster;

    /* A frame cannot shrink below one chunk. */
    return run->scenario->works_count > 0 && cluster->scale > 1 &&
           cluster->scale * DFS_CHUNK_BYTES > cluster->settings.frame_bytes;
}

static bool has_huge_files(const struct sim_run *run)
{
    const struct sim_scenario *scenario = run->scenario;

    for (size_t i = 0; i < scenario->works_count && scenario->cluster.scale <= 1; i++) {
        if (scenario->works[i].size.high >= HUGE_BYTES)
            return true;
    }
    return false;
}

static bool may_time_out(const struct sim_run *run)
{
    const struct sim_cluster_words *cluster = &run->scenario->cluster;
    const int64_t block_max = sim_holds_block_max(run->scenario);

    for (size_t i = 0; i < run->unread_count && cluster->scale > 1; i++) {
        if (run->unread[i].status == DFS_TIMEOUT)
            return true;
    }
    return cluster->holds.block_bytes > block_max && cluster->holds.file_bytes > block_max;
}

static bool restores_beside_etcd(const struct sim_run *run)
{
    for (size_t i = 0; i < run->scenario->faults_count && run->cluster->log != NULL; i++) {
        if (run->scenario->faults[i].restored)
            return true;
    }
    return false;
}

static bool overrides_mount_mode(const struct sim_run *run)
{
    const struct sim_cluster_words *cluster = &run->scenario->cluster;

    return cluster->settings.mount_mode == DFS_MOUNT_POSIX && cluster->mount.posix < sim_scenario_mounts(run->scenario);
}

static bool sets_for_mounts(const struct sim_run *run, uint32_t setting)
{
    for (size_t i = 0; i < run->scenario->faults_count && sim_scenario_mounts(run->scenario) > 0; i++) {
        const struct sim_changes *stored = &run->scenario->faults[i].stored;

        for (uint32_t k = 0; k < stored->count; k++) {
            if (stored->at[k].setting == setting)
                return true;
        }
    }
    return false;
}

static bool changes_mount_mode(const struct sim_run *run)
{
    return sets_for_mounts(run, DFS_SETTING_AT_mount_mode);
}

static bool changes_write_behind(const struct sim_run *run)
{
    return sets_for_mounts(run, DFS_SETTING_AT_write_behind);
}

static bool scale_disables_packs(const struct sim_run *run)
{
    return !run->scenario->cluster.block_files && !sim_scenario_has_packs(run->scenario);
}

json_t *sim_notes_json(const struct sim_run *run)
{
    static const struct {
        bool (*applies)(const struct sim_run *run);
        const char *text;
    } notes[] = {
        {inflates_latency, "\"scale\" can make latencies under load far too high; measure them without it"},
        {has_huge_files, "files of this size are slow to simulate; \"scale\" in \"cluster\" makes the run faster"},
        {may_time_out,
         "large scaled blocks cause false timeouts and losses; reduce \"block\" in \"holds\", or \"scale\""},
        {restores_beside_etcd,
         "\"restored\" does not roll back etcd; to simulate a restore, use a single metadata server"},
        {overrides_mount_mode, "some mounts are private, because \"posix\" in \"mount\" overrides mount_mode"},
        {changes_mount_mode, "mounts keep their mode when \"set\" changes mount_mode; set it in \"config\" instead"},
        {changes_write_behind, "simulated mounts ignore a \"set\" of write_behind; set it in \"config\" instead"},
        {scale_disables_packs, "packs are off, because \"scale\" would make large blocks look small"},
    };
    json_t *list = json_array();

    for (size_t i = 0; i < sizeof notes / sizeof notes[0]; i++) {
        if (notes[i].applies(run))
            (void)json_array_append_new(list, json_string(notes[i].text));
    }
    return list;
}
