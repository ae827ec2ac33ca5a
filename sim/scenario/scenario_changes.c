/* Reads "config" of a fault: settings that take effect when the server starts again. */
#include "sim/scenario/scenario_internal.h"

#include "core/conf/words.h"

#include <string.h>

/* The checkers and the workload treat most settings as constants of a run. These are the ones that they either do not
 * use or read from the running server, and that no rule of dfs_settings_check ties to another setting. */
static const char *const changeable[] = {
    "repair_bandwidth", "rebalance_bandwidth", "repair_grace", "repair_per_source", "repair_per_target",
    "repair_total",     "maintenance",         "warmup",       "brake_share",       "brake_nodes",
    "checkpoint_every", "journal_batch",       "conns_max",    "token_cache",       "login_rate",
};
#define CHANGEABLE_COUNT (sizeof changeable / sizeof changeable[0])
static_assert(CHANGEABLE_COUNT <= SIM_CHANGES_MAX,
              "SIM_CHANGES_MAX must be at least the number of settings that a fault can change");

static bool is_changeable(const char *name)
{
    for (size_t i = 0; i < CHANGEABLE_COUNT; i++) {
        if (strcmp(changeable[i], name) == 0)
            return true;
    }
    return false;
}

static enum dfs_status refuse_fixed(struct dfs_key_reader *reader, const struct dfs_json_node *node)
{
    struct dfs_conf_text names = {0};
    const bool is_setting = dfs_keytable_find(&dfs_settings_table, node->key) != NULL;
    const char *nearest = is_setting ? NULL : dfs_words_nearest(node->key, changeable, CHANGEABLE_COUNT);

    if (nearest != NULL)
        return dfs_json_refuse_key(reader->doc, node, reader->error, "unknown key; did you mean \"%s\"?", nearest);
    for (size_t i = 0; i < CHANGEABLE_COUNT; i++)
        dfs_conf_text_add(&names, "%s%s", i > 0 ? ", " : "", changeable[i]);
    const enum dfs_status status = dfs_json_refuse_key(
        reader->doc, node, reader->error, "%s; expected one of %s",
        is_setting ? "the simulator cannot change this setting during a run" : "unknown key", names.bytes);

    dfs_conf_text_close(&names);
    return status;
}

enum dfs_status sim_changes_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    struct sim_changes *changes = field;
    struct dfs_settings settings;

    (void)row;
    if (!json_is_object(node->value) || json_object_size(node->value) == 0)
        return dfs_key_refuse(reader, node,
                              "expected at least one setting, such as {\"repair_bandwidth\": \"50MB/s\"}");
    dfs_settings_init(&settings);
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        if (!is_changeable(at->key))
            return refuse_fixed(reader, at);
        const struct dfs_conf_key *setting = dfs_keytable_find(&dfs_settings_table, at->key);
        const enum dfs_status status = dfs_key_read(reader, setting, at, &settings);

        if (status != DFS_OK)
            return status;
        changes->at[changes->count].setting = (uint32_t)(setting - dfs_settings_table.rows);
        changes->at[changes->count++].value = dfs_key_get(setting, &settings);
    }
    return DFS_OK;
}

/* The program that runs on these hosts. 0: clients, or different programs. */
static unsigned program_of(struct sim_host_ref ref)
{
    if (ref.kind == SIM_HOST_META || ref.kind == SIM_HOST_ALL_META || sim_host_ref_is_role(ref))
        return DFS_FOR_META;
    if (ref.kind == SIM_HOST_DATA || ref.kind == SIM_HOST_ALL_DATA || ref.kind == SIM_HOST_ZONE)
        return DFS_FOR_DATA;
    return ref.kind == SIM_HOST_AUTH ? DFS_FOR_AUTH : 0;
}

enum dfs_status sim_changes_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct sim_fault *fault)
{
    const struct dfs_json_node *config = dfs_json_get(reader->doc, object, "config");
    char name[SIM_HOST_NAME_BYTES];

    if (config == NULL)
        return DFS_OK;
    if (fault->kind != SIM_FAULT_RESTART &&
        ((fault->kind != SIM_FAULT_LEAVE && fault->kind != SIM_FAULT_CRASH) || !fault->for_seen))
        return dfs_json_refuse_key(
            reader->doc, config, reader->error,
            "takes effect when the server restarts, so it requires a \"restart\" fault, or a \"leave\" or \"crash\" "
            "fault with a duration (\"for\")");
    for (uint32_t h = 0; h < fault->hosts.count; h++) {
        const unsigned program = program_of(fault->hosts.refs[h]);

        sim_host_ref_print(fault->hosts.refs[h], name);
        if (program == 0)
            return dfs_json_refuse_key(reader->doc, config, reader->error,
                                       "is only valid for servers, such as \"metadata\" or \"data\", but not for %s",
                                       name);
        for (uint32_t i = 0; i < fault->changes.count; i++) {
            const struct dfs_conf_key *setting = &dfs_settings_table.rows[fault->changes.at[i].setting];

            if ((setting->roles & program) == 0)
                return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, config, setting->name), reader->error,
                                           "is not a setting of %s", name);
        }
    }
    return DFS_OK;
}

json_t *sim_changes_schema(const json_t *settings_schema)
{
    const json_t *all = json_object_get(settings_schema, "properties");
    json_t *properties = json_object();

    for (size_t i = 0; i < CHANGEABLE_COUNT; i++)
        (void)json_object_set(properties, changeable[i], json_object_get(all, changeable[i]));
    return json_pack("{s:s, s:i, s:b, s:o}", "type", "object", "minProperties", 1, "additionalProperties", 0,
                     "properties", properties);
}
