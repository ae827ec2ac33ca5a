/* The default cluster of a scenario, the keys that depart from it, and their shares of the swarm. */
#include "core/base/mem.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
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
        .file = "x.json", .bytes = text, .count = (size_t)count, .variant.recommended = has_option};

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
    assert_int_equal(sim_scenario_in_file(scenario), sim_scenario_in_file(&first));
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

/* Returns the run at time 0. */
static struct sim_run *begin(const char *keys, struct sim_scenario *scenario)
{
    read_cluster(keys, scenario);
    struct sim_run *run = sim_run_new(scenario, &(struct sim_run_options){.seed = 1});

    assert_true(sim_run_begin(run));
    return run;
}

static void end(struct sim_run *run, struct sim_scenario *scenario)
{
    sim_run_free(run);
    sim_scenario_close(scenario);
}

static void assert_defaults(const struct sim_run *run)
{
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);

    assert_int_equal(leader->records->features, DFS_FEATURES_ALWAYS | DFS_FEATURE_ACLS);
    assert_int_equal(leader->config.ack, DFS_ACK_AVAILABLE);
    assert_int_equal(leader->config.mount_mode, DFS_MOUNT_POSIX);
    assert_true(leader->config.trash_yields && leader->config.refuses_risks);
}

static void a_scenario_without_keys_has_the_defaults_of_the_product(void **state)
{
    struct sim_scenario scenario;
    struct sim_run *run = begin("", &scenario);
    const struct dfs_files_config *mount = &run->cluster->clients[1].config.files;

    (void)state;
    assert_true(sim_scenario_is_default(&scenario));
    assert_defaults(run);
    assert_true(mount->is_posix && mount->has_acls);
    assert_int_equal(mount->outage, DFS_FILES_OUTAGE_HARD);
    assert_int_not_equal(run->cluster->data[0].config.data.packed_bytes_max, 0);
    end(run, &scenario);
}

static void a_journal_that_lacks_features_is_migrated(void **state)
{
    static const char *const cases[] = {"\"features\": false",
                                        "\"acls\": false",
                                        "\"packs\": false",
                                        "\"stream\": false",
                                        "\"erasure\": false",
                                        "\"features\": false, \"metadata\": 3",
                                        "\"features\": false, \"holds\": {\"files\": 3, \"file\": \"1KB\"}"};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sim_scenario scenario;
        struct sim_run *run = begin(cases[i], &scenario);

        assert_true(sim_scenario_is_migrated(&scenario));
        (void)sim_world_run(run->world, sim_world_now(run->world) + 30 * DFS_SECONDS);
        assert_defaults(run);
        end(run, &scenario);
    }
}

static void a_leader_of_the_previous_release_has_its_defaults_unless_the_file_chooses(void **state)
{
    struct sim_scenario scenario;
    struct sim_run *run = begin("\"acls\": false, \"hosts\": [{\"host\": \"meta\", \"protocol\": 9}], "
                                "\"config\": {\"mount_mode\": \"posix\"}",
                                &scenario);
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);

    (void)state;
    assert_int_equal(leader->records->features, DFS_FEATURES_ALWAYS);
    assert_int_equal(leader->config.ack, DFS_ACK_ALL);
    assert_int_equal(leader->config.mount_mode, DFS_MOUNT_POSIX);
    assert_false(leader->config.trash_yields || leader->config.refuses_risks);
    end(run, &scenario);
}

static void recommended_stores_the_defaults_that_the_file_does_not_name(void **state)
{
#define RECOMMENDED "\"recommended\": true, \"config\": {\"ack\": \"all\"}"
    static const char *const cases[] = {RECOMMENDED, RECOMMENDED ", \"holds\": {\"files\": 3, \"file\": \"1KB\"}"};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sim_scenario scenario;
        struct sim_run *run = begin(cases[i], &scenario);
        const struct dfs_meta *leader = sim_cluster_meta(run->cluster);

        assert_true(leader->settings->at[DFS_META_SETTING_mount_mode].is_set);
        assert_false(leader->settings->at[DFS_META_SETTING_ack].is_set);
        assert_int_equal(leader->config.ack, DFS_ACK_ALL);
        end(run, &scenario);
    }
}

static void block_files_and_scale_turn_packs_off(void **state)
{
    static const char *const cases[] = {"\"block_files\": true", "\"scale\": 10"};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sim_scenario scenario;
        struct sim_run *run = begin(cases[i], &scenario);

        assert_int_equal(run->cluster->data[0].config.data.packed_bytes_max, 0);
        assert_int_equal(has_note(&scenario, "packs are off"), !scenario.cluster.block_files);
        end(run, &scenario);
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
        {"", SIM_MOUNTS_ALL, true, false},
        {"\"mount\": {\"hard\": false}", SIM_MOUNTS_ALL, false, false},
        {"\"mount\": {\"posix\": 1}", 1, true, true},
        {"\"mount\": {\"posix\": 0}", 0, true, true},
        {"\"config\": {\"mount_mode\": \"private\"}", 0, true, false},
        {"\"config\": {\"mount_mode\": \"private\"}, \"mount\": {\"posix\": 2}", 2, true, false},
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

static void the_option_yields_to_the_key(void **state)
{
    struct dfs_conf_error error;
    struct sim_scenario scenario;

    (void)state;
    assert_int_equal(read_with("", "", true, &scenario, &error), DFS_OK);
    assert_true(scenario.cluster.recommended);
    sim_scenario_close(&scenario);
    assert_int_equal(read_with("\"recommended\": false", "", true, &scenario, &error), DFS_OK);
    assert_false(scenario.cluster.recommended);
    sim_scenario_close(&scenario);
}

static void the_swarm_draws_mostly_the_default_cluster_and_each_alternative(void **state)
{
    enum { DEFAULT, THREE, TWO, ONE, PRIVATE, SOFT, ALL, QUORUM, KEEP, BLOCK_FILES, ROLLING, EARLIER, KINDS };
    uint32_t counts[KINDS] = {};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;
        const struct sim_cluster_words *cluster = &scenario.cluster;

        sim_swarm_draw(seed, 0, &scenario);
        counts[DEFAULT] += sim_scenario_is_default(&scenario);
        counts[THREE] += cluster->metadata == 3;
        counts[TWO] += cluster->metadata == 2;
        counts[ONE] += cluster->metadata == 1;
        counts[PRIVATE] += cluster->settings.mount_mode == DFS_MOUNT_PRIVATE;
        counts[SOFT] += !cluster->mount.hard;
        counts[ALL] += cluster->settings.ack == DFS_SETTING_ACK_ALL;
        counts[QUORUM] += cluster->settings.ack == DFS_SETTING_ACK_QUORUM;
        counts[KEEP] += cluster->settings.trash_when_full == 0;
        counts[BLOCK_FILES] += cluster->block_files;
        counts[ROLLING] += sim_scenario_has_previous_metadata(&scenario);
        counts[EARLIER] += sim_scenario_is_migrated(&scenario) && !sim_scenario_has_previous_metadata(&scenario);
        sim_scenario_close(&scenario);
    }
    for (size_t kind = 0; kind < KINDS; kind++) {
        print_message("%u ", counts[kind]);
        assert_in_range(counts[kind], kind <= THREE ? SEEDS / 2 : SEEDS / 50, SEEDS);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scenario_without_keys_has_the_defaults_of_the_product),
        cmocka_unit_test(a_journal_that_lacks_features_is_migrated),
        cmocka_unit_test(a_leader_of_the_previous_release_has_its_defaults_unless_the_file_chooses),
        cmocka_unit_test(recommended_stores_the_defaults_that_the_file_does_not_name),
        cmocka_unit_test(block_files_and_scale_turn_packs_off),
        cmocka_unit_test(mounts_follow_mount_mode_unless_the_scenario_chooses),
        cmocka_unit_test(the_option_yields_to_the_key),
        cmocka_unit_test(the_swarm_draws_mostly_the_default_cluster_and_each_alternative),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
