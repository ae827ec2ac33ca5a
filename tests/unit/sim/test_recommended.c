/* The key "recommended", the option --recommended and the setting mount_mode, and their share of the swarm. */
#include "core/base/mem.h"
#include "core/setup/recommended.h"
#include "sim/job/job.h"
#include "sim/report/report.h"
#include "sim/scenario/scenario_write.h"
#include "sim/swarm/swarm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SEEDS 1000

/* `keys` are those of "cluster", and `rest` further ones of the scenario. */
static enum dfs_status read_with(const char *keys, const char *rest, bool has_option, struct sim_scenario *scenario,
                                 struct dfs_conf_error *error)
{
    char text[512];
    const int count = snprintf(text, sizeof text, "{\"dfs_scenario\": 1, \"cluster\": {\"mounts\": 2%s%s}%s}",
                               keys[0] != '\0' ? ", " : "", keys, rest);
    const struct sim_source source = {
        .file = "x.json", .bytes = text, .count = (size_t)count, .recommended = has_option};

    return sim_source_read(&source, 1, scenario, error);
}

/* Also checks that the scenario keeps its meaning when it is written, as by shrink and --record. */
static void read_cluster(const char *keys, struct sim_scenario *scenario)
{
    struct dfs_conf_error error;
    struct sim_scenario first;

    if (read_with(keys, "", false, &first, &error) != DFS_OK)
        fail_msg("%s", error.text);
    char *text = sim_scenario_text(&first);

    assert_int_equal(sim_scenario_read(scenario, "x.json", text, strlen(text), 1, &error), DFS_OK);
    assert_memory_equal(&scenario->cluster.settings, &first.cluster.settings, sizeof first.cluster.settings);
    assert_memory_equal(&scenario->cluster.mount, &first.cluster.mount, sizeof first.cluster.mount);
    assert_int_equal(sim_scenario_features(scenario), sim_scenario_features(&first));
    dfs_free(text);
    sim_scenario_close(&first);
}

static bool has_note(const struct sim_scenario *scenario, const char *words)
{
    struct sim_run *run = sim_run_new(scenario, &(struct sim_run_options){.seed = 1});
    json_t *notes = sim_notes_json(run);
    bool found = false;

    for (size_t i = 0; i < json_array_size(notes); i++)
        found |= strstr(json_string_value(json_array_get(notes, i)), words) != NULL;
    json_decref(notes);
    sim_run_free(run);
    return found;
}

static void the_key_gives_a_run_every_row_of_the_table(void **state)
{
    struct sim_scenario scenario;

    (void)state;
    read_cluster("\"recommended\": true", &scenario);
    struct sim_run *run = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});
    const struct dfs_files_config *mount = &run->cluster->clients[1].config.files;

    assert_true(dfs_is_recommended(run->cluster->meta.config.meta.initial_features, &run->cluster->options.settings));
    assert_int_equal(run->cluster->meta.config.meta.ack, DFS_ACK_AVAILABLE);
    assert_true(mount->is_posix && mount->has_acls);
    assert_int_equal(mount->outage, DFS_FILES_OUTAGE_HARD);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

static void other_keys_override_single_rows(void **state)
{
    static const char *const overrides[] = {"\"packs\": false",
                                            "\"acls\": false",
                                            "\"scale\": 10",
                                            "\"config\": {\"ack\": \"all\"}",
                                            "\"config\": {\"trash_when_full\": \"keep\"}",
                                            "\"config\": {\"mount_mode\": \"private\"}",
                                            "\"mount\": {\"posix\": 1}"};

    (void)state;
    for (size_t i = 0; i < sizeof overrides / sizeof overrides[0]; i++) {
        struct sim_scenario scenario;
        char keys[128];

        (void)snprintf(keys, sizeof keys, "\"recommended\": true, %s", overrides[i]);
        read_cluster(keys, &scenario);
        assert_false(sim_scenario_is_recommended(&scenario));
        assert_true(has_note(&scenario, "override") || has_note(&scenario, "packs are off"));
        assert_true(scenario.cluster.features && (scenario.cluster.acls || scenario.cluster.packs));
        sim_scenario_close(&scenario);
    }
}

static void mounts_follow_mount_mode_unless_the_scenario_chooses(void **state)
{
    static const struct {
        const char *keys;
        int64_t posix;
        bool is_hard;
        bool has_note;
    } cases[] = {
        {"\"config\": {\"mount_mode\": \"posix\"}", SIM_MOUNTS_ALL, true, false},
        {"\"config\": {\"mount_mode\": \"posix\"}, \"mount\": {\"hard\": false}", SIM_MOUNTS_ALL, false, false},
        {"\"config\": {\"mount_mode\": \"posix\"}, \"mount\": {\"posix\": 1}", 1, false, true},
        {"\"config\": {\"mount_mode\": \"posix\"}, \"mount\": {\"posix\": 0}", 0, false, true},
        {"\"config\": {\"mount_mode\": \"posix\"}, \"mount\": {\"posix\": 0, \"hard\": true}", 0, true, true},
        {"\"mount\": {\"posix\": 2}", 2, false, false},
        {"", 0, false, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sim_scenario scenario;

        read_cluster(cases[i].keys, &scenario);
        assert_int_equal(scenario.cluster.mount.posix, cases[i].posix);
        assert_int_equal(scenario.cluster.mount.hard, cases[i].is_hard);
        assert_int_equal(has_note(&scenario, "mount_mode"), cases[i].has_note);
        sim_scenario_close(&scenario);
    }
}

static void the_option_spares_upgrades_and_released_defaults(void **state)
{
    static const struct {
        const char *keys;
        const char *rest;
        bool is_recommended;
    } cases[] = {
        {"", "", true},
        {"\"features\": true", "", true},
        {"\"features\": false", "", false},
        {"\"recommended\": false", "", false},
        {"\"hosts\": [{\"host\": \"d1\", \"protocol\": 8}]", "", false},
        {"\"hosts\": [{\"host\": \"d1\", \"protocol\": 9}]", "", true},
        {"", ", \"operator\": {\"features\": \"5s\"}", false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct dfs_conf_error error;
        struct sim_scenario scenario;

        assert_int_equal(read_with(cases[i].keys, cases[i].rest, true, &scenario, &error), DFS_OK);
        assert_int_equal(sim_scenario_is_recommended(&scenario), cases[i].is_recommended);
        assert_int_equal(has_note(&scenario, "--recommended had no effect"), !cases[i].is_recommended);
        sim_scenario_close(&scenario);
    }
}

static void unsetting_a_recommended_setting_restores_the_released_default(void **state)
{
    struct dfs_conf_error error;
    struct sim_scenario scenario;

    (void)state;
    assert_int_equal(read_with("\"recommended\": true",
                               ", \"faults\": [{\"at\": \"1s\", \"set\": {\"ack\": null, \"replication\": null}}]",
                               false, &scenario, &error),
                     DFS_OK);
    const struct sim_changes *stored = &scenario.faults[0].stored;

    assert_false(stored->at[0].is_unset);
    assert_int_equal(stored->at[0].value, DFS_SETTING_ACK_ALL);
    assert_true(stored->at[1].is_unset);
    sim_scenario_close(&scenario);
}

static void contradictions_are_refused(void **state)
{
    static const char *const cases[] = {"\"recommended\": true, \"features\": false", "\"acls\": true"};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct dfs_conf_error error;
        struct sim_scenario scenario;

        assert_int_equal(read_with(cases[i], "", false, &scenario, &error), DFS_BAD_CONFIG);
        assert_non_null(strstr(error.text, "features"));
        sim_scenario_close(&scenario);
    }
}

static void half_of_the_swarm_is_recommended_and_half_of_that_has_failover(void **state)
{
    uint32_t recommended = 0;
    uint32_t with_failover = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_draw(seed, 0, &scenario);
        if (sim_scenario_is_recommended(&scenario)) {
            recommended++;
            with_failover += scenario.cluster.metadata >= 3;
        }
        sim_scenario_close(&scenario);
    }
    print_message("%u of %d seeds are recommended, and %u of those have failover\n", recommended, SEEDS, with_failover);
    assert_in_range(recommended, SEEDS / 2, SEEDS * 55 / 100);
    assert_in_range(with_failover, recommended / 2, recommended * 57 / 100);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_gives_a_run_every_row_of_the_table),
        cmocka_unit_test(other_keys_override_single_rows),
        cmocka_unit_test(mounts_follow_mount_mode_unless_the_scenario_chooses),
        cmocka_unit_test(the_option_spares_upgrades_and_released_defaults),
        cmocka_unit_test(unsetting_a_recommended_setting_restores_the_released_default),
        cmocka_unit_test(contradictions_are_refused),
        cmocka_unit_test(half_of_the_swarm_is_recommended_and_half_of_that_has_failover),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
