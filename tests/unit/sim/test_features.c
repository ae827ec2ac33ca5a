/* Each feature of the product has machines or marks, a draw in the swarm, and its name in the result. */
#include "sim/report/features.h"

#include "sim/report/report.h"
#include "sim/run/run.h"
#include "sim/scenario/marks.h"
#include "sim/scenario/transitions.h"
#include "sim/swarm/swarm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SEEDS 600
#define FEATURES_MAX 64

#define PUT "'workload': [{'at': '3s', 'put': 'd/f', 'size': '50KB'}]"
#define SNAPSHOTS PUT ", 'operator': {'snapshots': '10ms'}"
#define VERSION "'s3': {'steps': [{'at': '1s', 'put': 'k'}]}"

/* A scenario that uses each feature. The keys have single quotes. */
static const struct {
    const char *feature;
    const char *keys;
} examples[] = {
    {"extents", "'workload': [{'at': '1s', 'put': 'f', 'size': '500KB', 'sparse': true}]"},
    {"acls", PUT ", 'cluster': {'mounts': 2, 'clients': 2}, 'operator': {'lifecycle': 10, 'lifecycle_acls': 60}"},
    {"snapshots", SNAPSHOTS},
    {"format7", SNAPSHOTS},
    {"packs", PUT},
    {"format8", VERSION},
    {"stream", PUT ", 'cluster': {'metadata': 3}"},
    {"stream_pair", PUT ", 'cluster': {'metadata': 2, 'stream_pair': true}"},
    {"erasure", PUT ", 'faults': [{'at': '2s', 'storage': 'coded'}], 'cluster': {'data': 6, "
                    "'bounds': {'meta_coded_bytes': 1000}, 'config': {'erasure_after': '0s'}}"},
    {"versioning", VERSION},
};

static bool is_machine(const char *name)
{
    for (const struct sim_role_gates *role = sim_role_gates; role->role != NULL; role++) {
        for (size_t i = 0; role->gates[i] != NULL; i++) {
            if (strcmp(role->gates[i]->machine, name) == 0)
                return true;
        }
    }
    return false;
}

static void its_marks_and_machines_exist(void **state)
{
    (void)state;
    for (const struct sim_feature *feature = sim_features; feature->name != NULL; feature++) {
        if (feature->marks[0] == NULL)
            fail_msg("%s needs a mark that shows that it is in effect", feature->name);
        for (const char *const *mark = feature->marks; *mark != NULL; mark++) {
            if (sim_mark_find(*mark) >= DFS_MARK_COUNT)
                fail_msg("%s: core has no mark %s", feature->name, *mark);
        }
        for (const char *const *machine = feature->machines; *machine != NULL; machine++) {
            if (!is_machine(*machine))
                fail_msg("%s: core has no machine %s", feature->name, *machine);
        }
    }
}

/* A feature that every seed seems to have is not drawn either. */
static void the_swarm_draws_it(void **state)
{
    uint32_t seeds[FEATURES_MAX] = {};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_draw(seed, 0, &scenario);
        for (size_t i = 0; sim_features[i].name != NULL; i++)
            seeds[i] += sim_features[i].is_asked_for(&scenario);
        sim_scenario_close(&scenario);
    }
    for (size_t i = 0; sim_features[i].name != NULL; i++) {
        if (seeds[i] < SEEDS / 100 || seeds[i] == SEEDS)
            fail_msg("%u of %d seeds draw %s", seeds[i], SEEDS, sim_features[i].name);
    }
}

/* Runs the scenario, and returns its printed result, which the caller frees. */
static char *result_of(const char *keys, struct sim_scenario *ret_scenario)
{
    struct dfs_conf_error error = {.text = ""};
    char text[1024];
    char *printed;
    size_t bytes;

    (void)snprintf(text, sizeof text, "{'dfs_scenario': 1, 'duration': '10s', %s}", keys);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (sim_scenario_read(ret_scenario, "test", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(ret_scenario, &(struct sim_run_options){.seed = 1});
    FILE *out = open_memstream(&printed, &bytes);

    sim_run_go(run);
    json_t *result = sim_run_json(run);

    sim_report_run(out, result, "");
    assert_int_equal(fclose(out), 0);
    json_decref(result);
    sim_run_free(run);
    return printed;
}

static bool names(char *result, const char *feature)
{
    char *line = strstr(result, "\n  features ");

    if (line == NULL)
        return false;
    line[1 + strcspn(line + 1, "\n")] = '\0';
    for (const char *word; (word = strsep(&line, " ,")) != NULL;) {
        if (strcmp(word, feature) == 0)
            return true;
    }
    return false;
}

static const char *example_of(const char *feature)
{
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        if (strcmp(examples[i].feature, feature) == 0)
            return examples[i].keys;
    }
    fail_msg("add a scenario that uses %s to this test", feature);
    return "";
}

static void the_result_names_it_if_it_was_in_effect(void **state)
{
    struct sim_scenario scenario;
    char *plain = result_of(PUT ", 'cluster': {'block_files': true}", &scenario);

    (void)state;
    assert_null(strstr(plain, "\n  features "));
    for (const struct sim_feature *feature = sim_features; feature->name != NULL; feature++)
        assert_false(feature->is_asked_for(&scenario));
    free(plain);
    sim_scenario_close(&scenario);
    for (const struct sim_feature *feature = sim_features; feature->name != NULL; feature++) {
        char *result = result_of(example_of(feature->name), &scenario);

        if (!feature->is_asked_for(&scenario))
            fail_msg("the example of %s does not ask for it", feature->name);
        if (!names(result, feature->name))
            fail_msg("the result does not name %s: %s", feature->name, result);
        free(result);
        sim_scenario_close(&scenario);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_marks_and_machines_exist),
        cmocka_unit_test(the_swarm_draws_it),
        cmocka_unit_test(the_result_names_it_if_it_was_in_effect),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
