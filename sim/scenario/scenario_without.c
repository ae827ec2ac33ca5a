/* "without": checkers that are off in this scenario, each with its reason. */
#include "sim/scenario/scenario_internal.h"

#include "core/base/assert.h"
#include "core/conf/words.h"

#include <string.h>

static const struct dfs_conf_key rows[] = {
#define X(checker) \
    {.name = #checker, \
     .type = DFS_KEY_TEXT, \
     .flags = DFS_KEY_FIXED, \
     .offset = offsetof(struct sim_without, checker), \
     .size = SIM_WITHOUT_BYTES, \
     .min = 1, \
     .help = "The reason for disabling this checker."},
    SIM_CHECKER_MAP(X)
#undef X
};

const struct dfs_keytable sim_without_table = {
    .name = "without", SIM_ROWS(rows), .help = "Checkers to disable in this scenario, each with a reason."};

const char *sim_scenario_without(const struct sim_scenario *scenario, const char *checker)
{
    const struct dfs_conf_key *row = dfs_keytable_find(&sim_without_table, checker);

    DFS_ASSERT(scenario != NULL);
    const char *reason = row != NULL ? (const char *)&scenario->without + row->offset : "";

    if (reason[0] != '\0')
        return reason;
    if (scenario->cluster.holds.store[0] != '\0' &&
        dfs_words_find("cluster_settings|orphans|sealed|snapshots", checker) >= 0)
        return "its model lacks what the store already contains";
    return NULL;
}

json_t *sim_scenario_without_json(const struct sim_scenario *scenario)
{
    json_t *object = json_object();

    for (size_t i = 0; i < sim_without_table.count; i++) {
        const char *reason = sim_scenario_without(scenario, sim_without_table.rows[i].name);

        if (reason != NULL)
            (void)json_object_set_new(object, sim_without_table.rows[i].name, json_string(reason));
    }
    return object;
}
