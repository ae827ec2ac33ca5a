/* Reads the fault "set": settings that are stored in the running cluster. */
#include "sim/scenario/scenario_internal.h"

#include "core/conf/words.h"
#include "core/meta/persist/settings.h"

static_assert(DFS_META_SETTING_COUNT <= SIM_CHANGES_MAX, "SIM_CHANGES_MAX must cover all cluster-wide settings");

static enum dfs_status refuse_name(struct dfs_key_reader *reader, const struct dfs_json_node *node)
{
    const char *names[DFS_META_SETTING_COUNT];

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        names[i] = meta_setting_name((enum dfs_meta_setting)i);
    return dfs_json_refuse_key(reader->doc, node, reader->error, "is not a cluster-wide setting%s",
                               dfs_words_suggest_see(node->key, names, DFS_META_SETTING_COUNT, "dfs config list").text);
}

enum dfs_status sim_stored_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                const struct dfs_json_node *node, void *field)
{
    struct sim_changes *changes = field;
    struct dfs_settings settings;

    (void)row;
    if (!json_is_object(node->value) || json_object_size(node->value) == 0)
        return dfs_key_refuse(reader, node, "expected at least one setting, such as {\"replication\": 2}");
    dfs_settings_init(&settings);
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        if (meta_setting_find(dfs_text_of(at->key)) == DFS_META_SETTING_COUNT)
            return refuse_name(reader, at);
        const struct dfs_conf_key *setting = dfs_keytable_find(&dfs_settings_table, at->key);
        const enum dfs_status status = json_is_null(at->value) ? DFS_OK : dfs_key_read(reader, setting, at, &settings);

        if (status != DFS_OK)
            return status;
        changes->at[changes->count].setting = (uint32_t)(setting - dfs_settings_table.rows);
        changes->at[changes->count].is_unset = json_is_null(at->value);
        changes->at[changes->count++].value = dfs_key_get(setting, &settings);
    }
    return DFS_OK;
}

json_t *sim_stored_schema(const json_t *settings_schema)
{
    const json_t *all = json_object_get(settings_schema, "properties");
    json_t *properties = json_object();

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        const char *name = meta_setting_name((enum dfs_meta_setting)i);

        (void)json_object_set_new(properties, name,
                                  json_pack("{s:[O, {s:s}]}", "anyOf", json_object_get(all, name), "type", "null"));
    }
    return json_pack("{s:s, s:i, s:b, s:o}", "type", "object", "minProperties", 1, "additionalProperties", 0,
                     "properties", properties);
}

bool sim_scenario_may_seal(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_changes *stored = &scenario->faults[i].stored;

        for (uint32_t j = 0; j < stored->count; j++) {
            if (stored->at[j].setting == DFS_SETTING_AT_data_transport &&
                stored->at[j].value == DFS_SETTING_DATA_TRANSPORT_SEALED)
                return true;
        }
    }
    return scenario->cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED;
}
