/* The keys of "cluster" whose defaults depend on others, and how a cluster differs from the default one. */
#include "core/setup/setup.h"
#include "core/wire/previous.h"
#include "core/wire/schema/parts.h"
#include "sim/scenario/new_defaults.h"
#include "sim/scenario/scenario_internal.h"

/* Returns NULL if the key or its object is missing. */
static const struct dfs_json_node *child(const struct dfs_json_doc *doc, const struct dfs_json_node *object,
                                         const char *key)
{
    return object != NULL ? dfs_json_get(doc, object, key) : NULL;
}

void sim_mount_defaults(const struct dfs_settings *settings, struct sim_mount_words *mount)
{
    mount->posix = settings->mount_mode == DFS_MOUNT_POSIX ? SIM_MOUNTS_ALL : 0;
    mount->write_behind = settings->write_behind != 0;
}

static void settle_mount(struct sim_cluster_words *cluster, const struct dfs_json_doc *doc,
                         const struct dfs_json_node *node)
{
    struct sim_mount_words defaults = {};

    sim_mount_defaults(&cluster->settings, &defaults);
    if (child(doc, node, "posix") == NULL)
        cluster->mount.posix = defaults.posix;
    if (child(doc, node, "write_behind") == NULL)
        cluster->mount.write_behind = defaults.write_behind;
}

void sim_defaults_settle(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                         struct sim_cluster_words *cluster)
{
    const struct sim_reading *reading = reader->draw_context;
    const struct dfs_json_node *config = child(reader->doc, node, "config");
    const struct dfs_json_node *mount = child(reader->doc, node, "mount");
    const bool chooses_modes =
        child(reader->doc, config, "mount_mode") != NULL || child(reader->doc, mount, "posix") != NULL;

    if (reading->overrides.is_private && !chooses_modes)
        cluster->settings.mount_mode = DFS_MOUNT_PRIVATE;
    if (reading->overrides.recommended && child(reader->doc, node, "recommended") == NULL)
        cluster->recommended = true;
    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        if (child(reader->doc, config, sim_new_default_row(i)->name) != NULL)
            cluster->named |= sim_new_default_bit(i);
    }
    settle_mount(cluster, reader->doc, mount);
    if (reading->overrides.metadata == 0) /* otherwise the command line has chosen another cluster */
        cluster->asks_for_stream =
            cluster->stream_pair || (cluster->stream && child(reader->doc, node, "stream") != NULL);
}

enum dfs_status sim_upgrade_check(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                  const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const bool lacks_stream = !cluster->features || !cluster->stream;
    const bool is_first_previous = sim_scenario_has(scenario, 1).protocol == DFS_PROTOCOL_PREVIOUS;

    if (cluster->stream_pair && lacks_stream && scenario->admin.features_ns == 0)
        return dfs_key_refuse(reader, child(reader->doc, node, "stream_pair"),
                              "the first journal lacks the stream; set \"features\" in \"operator\" to the time at "
                              "which the two servers begin it");
    if (sim_scenario_has_previous_metadata(scenario) && !is_first_previous)
        return dfs_key_refuse(reader, child(reader->doc, node, "hosts"),
                              "a metadata server of protocol %d cannot join a cluster that a newer one has created; "
                              "give \"meta\" that protocol too, and upgrade it first",
                              DFS_PROTOCOL_PREVIOUS);
    return DFS_OK;
}

uint64_t sim_scenario_in_file(const struct sim_scenario *scenario)
{
    uint64_t in_file = scenario->cluster.named;
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        const struct dfs_conf_key *row = sim_new_default_row(i);

        if (dfs_key_get(row, &scenario->cluster.settings) != dfs_key_get(row, &defaults))
            in_file |= sim_new_default_bit(i);
    }
    return in_file;
}

bool sim_scenario_has_previous_metadata(const struct sim_scenario *scenario)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);

    for (uint32_t i = 0; i < sim_metas_count(counts); i++) {
        if (sim_scenario_has(scenario, sim_host_meta(counts, i)).protocol == DFS_PROTOCOL_PREVIOUS)
            return true;
    }
    return false;
}

bool sim_scenario_is_migrated(const struct sim_scenario *scenario)
{
    const uint32_t all = DFS_FEATURES_ALWAYS | DFS_FEATURE_ACLS;

    return (sim_scenario_features(scenario) & all) != all || sim_scenario_has_previous_metadata(scenario);
}

bool sim_scenario_is_default(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const bool has_default_mounts = cluster->mount.hard && cluster->mount.posix >= sim_scenario_mounts(scenario);

    return has_default_mounts && sim_scenario_in_file(scenario) == 0 && !cluster->block_files &&
           !sim_scenario_is_migrated(scenario);
}

bool sim_scenario_has_packs(const struct sim_scenario *scenario)
{
    return !scenario->cluster.block_files && scenario->cluster.scale == 1;
}

bool sim_scenario_sets_label(const struct sim_scenario *scenario, int label)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_STORAGE && scenario->faults[i].label == label)
            return true;
    }
    return false;
}

bool sim_scenario_asks_for_coding(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->cluster.holds.groups_count; i++) {
        if (scenario->cluster.holds.groups[i].coded)
            return true;
    }
    return sim_scenario_sets_label(scenario, DFS_LABEL_CODED);
}

bool sim_scenario_may_code(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_STORAGE)
            return true;
    }
    return sim_scenario_asks_for_coding(scenario) || scenario->script[0] != '\0';
}

uint32_t sim_scenario_features(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    uint32_t features = DFS_FEATURE_EXTENTS | DFS_FEATURE_SNAPSHOTS | DFS_FEATURE_FORMAT_7;

    if (!cluster->features)
        return 0;
    if (cluster->acls)
        features |= DFS_FEATURE_ACLS;
    if (cluster->packs)
        features |= DFS_FEATURE_PACKS;
    if (cluster->erasure)
        features |= DFS_FEATURE_ERASURE | DFS_FEATURE_FORMAT_8;
    if (cluster->stream)
        features |= DFS_FEATURE_STREAM | DFS_FEATURE_FORMAT_8;
    if (cluster->stream_pair && scenario->admin.features_ns == 0)
        features |= DFS_FEATURE_STREAM_PAIR;
    return features;
}
