/* The keys of "cluster" whose defaults depend on "recommended" and on the setting mount_mode. */
#include "core/base/assert.h"
#include "core/setup/recommended.h"
#include "core/wire/capability.h"
#include "core/wire/schema/parts.h"
#include "sim/scenario/scenario_internal.h"

/* Returns NULL if the key or its object is missing. */
static const struct dfs_json_node *child(const struct dfs_json_doc *doc, const struct dfs_json_node *object,
                                         const char *key)
{
    return object != NULL ? dfs_json_get(doc, object, key) : NULL;
}

/* Each feature that a new cluster lacks by default has a key of its own, except the journal's format, which follows
 * "recommended". Returns NULL for all other rows. */
static const struct dfs_conf_key *feature_key(const struct dfs_recommendation *recommendation)
{
    if ((recommendation->feature & ~(DFS_FEATURES_DEFAULT | DFS_FEATURE_FORMAT_8)) == 0)
        return NULL;
    const struct dfs_conf_key *key = dfs_keytable_find(sim_scenario_part("cluster"), recommendation->name);

    DFS_ASSERT(key != NULL && key->type == DFS_KEY_FLAG);
    return key;
}

/* Leaves the keys alone that `node`, the document's "cluster", has. It may be NULL. */
static void recommend(struct sim_cluster_words *cluster, const struct dfs_json_doc *doc,
                      const struct dfs_json_node *node)
{
    const struct dfs_json_node *config = child(doc, node, "config");

    cluster->features = true;
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const struct dfs_recommendation *recommendation = &dfs_recommendations[i];
        const struct dfs_conf_key *key = feature_key(recommendation);
        int64_t value;

        if (key != NULL && child(doc, node, key->name) == NULL)
            dfs_key_put(key, cluster, true);
        if (recommendation->feature == 0 && child(doc, config, recommendation->name) == NULL) {
            key = dfs_recommended_setting(recommendation, &value);
            dfs_key_put(key, &cluster->settings, value);
        }
    }
}

/* A real cluster stores the recommended values, so unsetting one brings back the released default. Here they are part
 * of the configuration, so the fault has to store that default. */
static void unset_to_defaults(struct sim_scenario *scenario, const struct dfs_json_doc *doc,
                              const struct dfs_json_node *config)
{
    struct dfs_settings released;

    dfs_settings_init(&released);
    struct dfs_settings recommended = released;

    dfs_recommend_settings(&recommended);
    for (size_t i = 0; i < scenario->faults_count; i++) {
        struct sim_changes *stored = &scenario->faults[i].stored;

        for (uint32_t k = 0; k < stored->count; k++) {
            const struct dfs_conf_key *row = &dfs_settings_table.rows[stored->at[k].setting];
            const bool is_recommended =
                child(doc, config, row->name) == NULL && dfs_key_get(row, &recommended) != dfs_key_get(row, &released);

            if (stored->at[k].is_unset && is_recommended) {
                stored->at[k].is_unset = false;
                stored->at[k].value = dfs_key_get(row, &released);
            }
        }
    }
}

/* Mounts that adopt the posix mode are hard, as with dfs mount. A scenario that chooses the modes keeps its own. */
static void adopt_mount_mode(struct sim_mount_words *mount, int64_t mode, const struct dfs_json_doc *doc,
                             const struct dfs_json_node *node)
{
    if (mode != DFS_MOUNT_POSIX || child(doc, node, "posix") != NULL)
        return;
    mount->posix = SIM_MOUNTS_ALL;
    if (child(doc, node, "hard") == NULL)
        mount->hard = true;
}

/* Such a scenario is about an upgrade, so its cluster was created without the recommended settings. */
static bool has_older_host(const struct sim_cluster_words *cluster)
{
    for (size_t i = 0; i < cluster->owns_count; i++) {
        if (cluster->owns[i].protocol != 0 && cluster->owns[i].protocol < DFS_PROTOCOL_MOST)
            return true;
    }
    return false;
}

enum dfs_status sim_recommended_settle(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                       struct sim_scenario *scenario)
{
    const struct sim_reading *reading = reader->draw_context;
    struct sim_cluster_words *cluster = &scenario->cluster;
    const struct dfs_json_node *features = child(reader->doc, node, "features");
    const bool refuses_features = features != NULL && !cluster->features;
    const bool is_upgraded = refuses_features || scenario->admin.features_ns > 0 || has_older_host(cluster);

    if (reading->overrides.recommended && !is_upgraded && child(reader->doc, node, "recommended") == NULL)
        cluster->recommended = true;
    cluster->declines_recommended = reading->overrides.recommended && !cluster->recommended;
    if (cluster->recommended && refuses_features)
        return dfs_key_refuse(reader, features,
                              "the recommended settings need the features; remove this key, or "
                              "\"recommended\"");
    if (cluster->recommended) {
        recommend(cluster, reader->doc, node);
        unset_to_defaults(scenario, reader->doc, child(reader->doc, node, "config"));
    }
    adopt_mount_mode(&cluster->mount, cluster->settings.mount_mode, reader->doc, child(reader->doc, node, "mount"));
    if (child(reader->doc, child(reader->doc, node, "mount"), "write_behind") == NULL)
        cluster->mount.write_behind = cluster->settings.write_behind != 0;
    return DFS_OK;
}

void sim_recommended_defaults(const struct sim_cluster_words *cluster, struct sim_cluster_words *defaults)
{
    if (cluster->recommended)
        recommend(defaults, NULL, NULL);
    adopt_mount_mode(&defaults->mount, cluster->settings.mount_mode, NULL, NULL);
    defaults->mount.write_behind = cluster->settings.write_behind != 0;
    defaults->mount.hard = defaults->mount.hard && cluster->mount.posix == SIM_MOUNTS_ALL;
}

void sim_scenario_recommend(struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;

    cluster->recommended = true;
    recommend(cluster, NULL, NULL);
    adopt_mount_mode(&cluster->mount, cluster->settings.mount_mode, NULL, NULL);
}

bool sim_scenario_is_recommended(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const uint32_t features = cluster->features ? sim_scenario_features(scenario) : 0;

    return dfs_is_recommended(features, &cluster->settings) && cluster->mount.posix >= sim_scenario_mounts(scenario);
}

bool sim_scenario_has_packs(const struct sim_scenario *scenario)
{
    return scenario->cluster.packs && scenario->cluster.scale == 1;
}

uint32_t sim_scenario_features(const struct sim_scenario *scenario)
{
    return DFS_FEATURES_DEFAULT | (scenario->cluster.acls ? DFS_FEATURE_ACLS : 0) |
           (sim_scenario_has_packs(scenario) ? DFS_FEATURE_PACKS : 0) |
           (scenario->cluster.recommended || scenario->cluster.stream ? DFS_FEATURE_FORMAT_8 : 0) |
           (scenario->cluster.erasure ? DFS_FEATURE_ERASURE | DFS_FEATURE_FORMAT_8 : 0) |
           (scenario->cluster.stream ? DFS_FEATURE_STREAM : 0) |
           (scenario->cluster.stream && scenario->cluster.stream_pair ? DFS_FEATURE_STREAM_PAIR : 0);
}
