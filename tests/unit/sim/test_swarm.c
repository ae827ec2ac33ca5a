/* Checks the scenarios that the seeds of the swarm draw, without running them. */
#include "sim/swarm/swarm.h"

#include "core/wire/message.h"
#include "sim/scenario/scenario_write.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SEEDS 3000

/* More than the number of limits. */
#define BOUNDS_MAX 100

/* What the seeds make of one key of the language. */
struct key {
    const struct dfs_conf_key *row;
    const char *table;
    json_t *first; /* the first value; NULL: no seed had the key */
    uint32_t seeds;
    uint64_t last_seed;
    bool differs;
};

#define KEYS_MAX 1000

struct keys {
    struct key all[KEYS_MAX];
    size_t count;
    uint64_t seed;
};

static struct key *key_of(struct keys *keys, const struct dfs_conf_key *row)
{
    for (size_t i = 0; i < keys->count; i++) {
        if (keys->all[i].row == row)
            return &keys->all[i];
    }
    return NULL;
}

/* The rows of an object's own table, or of the objects in a list. Settings and internal limits have ranges of their own,
 * and tests below. */
static const struct dfs_keytable *inner_table(const struct dfs_conf_key *row)
{
    const struct dfs_keytable *table = row->type == DFS_KEY_LIST ? row->items->table : row->table;

    return table == &dfs_settings_table || table == &sim_bounds_table ? NULL : table;
}

/* Collects the keys of a table and of all tables below it. What is below a key that is left out is left out too. */
static void keys_add(struct keys *keys, const struct dfs_keytable *table)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];

        if (key_of(keys, row) != NULL)
            continue; /* two kinds of fault share a table */
        assert_true(keys->count < KEYS_MAX);
        keys->all[keys->count++] = (struct key){.row = row, .table = table->name};
        if (inner_table(row) != NULL && row->swarm.why_not == NULL)
            keys_add(keys, inner_table(row));
    }
}

static void keys_see(struct keys *keys, const struct dfs_keytable *table, json_t *object)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        const struct dfs_conf_key *row = dfs_keytable_find(table, name);
        struct key *key = key_of(keys, row);
        size_t index;
        json_t *entry;

        if (key == NULL)
            continue;
        key->seeds += key->last_seed != keys->seed;
        key->last_seed = keys->seed;
        if (key->first == NULL)
            key->first = json_incref(value);
        key->differs = key->differs || json_equal(key->first, value) == 0;
        if (inner_table(row) == NULL)
            continue;
        if (json_is_object(value))
            keys_see(keys, inner_table(row), value);
        json_array_foreach(value, index, entry)
        {
            if (json_is_object(entry))
                keys_see(keys, inner_table(row), entry);
        }
    }
}

/* Who adds a key to the language adds a range to its row (SIM_DRAWN), draws it in sim/swarm, or says why the swarm leaves
 * it out (SIM_NOT_DRAWN). A key whose value is always the same is not drawn. */
static void every_key_is_drawn_or_has_a_reason(void **state)
{
    static struct keys keys;
    uint32_t missing = 0;

    (void)state;
    keys_add(&keys, &sim_scenario_table);
    assert_in_range(keys.count, 150, KEYS_MAX);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        json_t *object = sim_scenario_json(&scenario);

        keys.seed = seed;
        keys_see(&keys, &sim_scenario_table, object);
        json_decref(object);
        sim_scenario_close(&scenario);
    }
    for (size_t i = 0; i < keys.count; i++) {
        const struct key *key = &keys.all[i];
        const bool drawn = key->seeds > 0 && (key->differs || key->seeds < SEEDS);

        if (!drawn && key->row->swarm.why_not == NULL) {
            print_error("the swarm never draws \"%s\" of \"%s\", and its row has no reason\n", key->row->name,
                        key->table);
            missing++;
        }
        json_decref(key->first);
    }
    assert_int_equal(missing, 0);
}

/* Every kind of fault is drawn except three. `restart` is the end of a drawn crash, `random` draws faults that the
 * swarm draws itself, and `undrain` is the end of a drawn drain. */
static void every_kind_of_fault_is_drawn(void **state)
{
    uint32_t drawn[SIM_FAULT_COUNT] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_draw(seed, 0, &scenario);
        for (size_t i = 0; i < scenario.faults_count; i++)
            drawn[scenario.faults[i].kind]++;
        sim_scenario_close(&scenario);
    }
    for (uint32_t kind = 0; kind < SIM_FAULT_COUNT; kind++) {
        if (kind == SIM_FAULT_RESTART || kind == SIM_FAULT_RANDOM || kind == SIM_FAULT_UNDRAIN)
            assert_int_equal(drawn[kind], 0);
        else if (drawn[kind] == 0)
            fail_msg("no seed draws %s", sim_fault_name((enum sim_fault_kind)kind));
    }
}

static void false_heartbeats_are_common(void **state)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_FORGE, SIM_FAULT_REPLAY, SIM_FAULT_DUPLICATE};
    uint32_t drawn[SIM_FAULT_COUNT] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        for (size_t i = 0; i < scenario.faults_count; i++)
            drawn[scenario.faults[i].kind] += scenario.faults[i].message == DFS_MSG_HEARTBEAT;
        sim_scenario_close(&scenario);
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        assert_in_range(drawn[kinds[i]], SEEDS / 100, SEEDS);
}

/* Why the swarm leaves a setting at one value. */
static const struct {
    const char *settings; /* with a space on both sides of each */
    const char *reason;
} constant_settings[] = {
    {" scrypt_n ", "it only costs CPU time"},
    {" congestion certificate_lifetime metrics_access ", "only net_real and the daemons use them"},
    {" login_rate login_lifetime follow_limit ", "unit/auth tests them"},
    {" write_behind ", "the swarm draws the mounts' option of that name"},
    {" acknowledged_checks ", "the script status-of-control-hosts tests it"},
    {" snapshots_directory ", "the script index-only-at-the-top tests it"},
};

static const char *why_constant(const char *name)
{
    char word[64];

    (void)snprintf(word, sizeof word, " %s ", name);
    for (size_t i = 0; i < sizeof constant_settings / sizeof constant_settings[0]; i++) {
        if (strstr(constant_settings[i].settings, word) != NULL)
            return constant_settings[i].reason;
    }
    return NULL;
}

/* A new setting needs a range in settings.def, a draw in sim/swarm, or a reason above. */
static void every_setting_is_drawn_or_has_a_reason(void **state)
{
    bool varies[DFS_SETTING_COUNT] = {false};
    struct sim_scenario first;
    uint32_t wrong = 0;

    (void)state;
    sim_swarm_words(0, 0, &first);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        for (size_t i = 0; i < DFS_SETTING_COUNT; i++) {
            const struct dfs_conf_key *row = &dfs_settings_table.rows[i];

            varies[i] |= dfs_key_is_number(row) &&
                         dfs_key_get(row, &scenario.cluster.settings) != dfs_key_get(row, &first.cluster.settings);
        }
        sim_scenario_close(&scenario);
    }
    sim_scenario_close(&first);
    for (size_t i = 0; i < DFS_SETTING_COUNT; i++) {
        const char *name = dfs_settings_table.rows[i].name;

        if (varies[i] == (why_constant(name) != NULL)) {
            print_error("%s: %s\n", name, varies[i] ? "it is drawn; remove its reason" : "never drawn, and no reason");
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

/* With one metadata server or several, every checker judges every seed. */
static void no_checker_is_turned_off(void **state)
{
    static const struct sim_without none;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        assert_memory_equal(&scenario.without, &none, sizeof none);
        sim_scenario_close(&scenario);
    }
}

/* Mistakes with short queues and page ends only appear when these hold one entry. */
static void pages_and_batches_go_down_to_one(void **state)
{
    static struct {
        int64_t least;
        int64_t most;
    } seen[DFS_SETTING_COUNT];

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        for (size_t i = 0; i < DFS_SETTING_COUNT; i++) {
            const struct dfs_conf_key *row = &dfs_settings_table.rows[i];
            int64_t low = 0;
            int64_t high = 0;

            if (!dfs_settings_knob(i, &low, &high))
                continue;
            const int64_t value = dfs_key_get(row, &scenario.cluster.settings);

            seen[i].least = seed == 1 || value < seen[i].least ? value : seen[i].least;
            seen[i].most = seed == 1 || value > seen[i].most ? value : seen[i].most;
        }
        sim_scenario_close(&scenario);
    }
    const enum dfs_setting pages[] = {DFS_SETTING_AT_list_page,      DFS_SETTING_AT_inventory_page,
                                      DFS_SETTING_AT_placement_page, DFS_SETTING_AT_journal_batch,
                                      DFS_SETTING_AT_events_page,    DFS_SETTING_AT_remove_page};

    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        assert_true(seen[pages[i]].least <= 2);
        assert_true(seen[pages[i]].most > seen[pages[i]].least);
    }
}

/* Every limit is drawn at its minimum and far from it; most keep the value of a daemon. */
static void internal_limits_go_down_to_their_minimum(void **state)
{
    static struct {
        int64_t least;
        int64_t most;
    } seen[BOUNDS_MAX];
    uint32_t turned = 0;

    (void)state;
    assert_in_range(sim_bounds_table.count, 40, BOUNDS_MAX);
    for (size_t i = 0; i < sim_bounds_table.count; i++)
        seen[i].least = sim_bounds_table.rows[i].max;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        for (size_t i = 0; i < sim_bounds_table.count; i++) {
            const struct dfs_conf_key *row = &sim_bounds_table.rows[i];
            const int64_t value = dfs_key_get(row, &scenario.cluster.bounds);

            assert_true(value >= row->min && value <= row->max);
            if (value == row->max)
                continue;
            turned++;
            seen[i].least = value < seen[i].least ? value : seen[i].least;
            seen[i].most = value > seen[i].most ? value : seen[i].most;
        }
        sim_scenario_close(&scenario);
    }
    for (size_t i = 0; i < sim_bounds_table.count; i++) {
        const struct dfs_conf_key *row = &sim_bounds_table.rows[i];

        if (seen[i].least > row->min + 1)
            fail_msg("%s is never drawn as %lld", row->name, (long long)row->min);
        if (row->max > 1000 && seen[i].most < row->max / 4)
            fail_msg("%s is never drawn above %lld", row->name, (long long)seen[i].most);
    }
    assert_in_range(turned, SEEDS * 3, SEEDS * 12); /* a few in each seed */
}

static void most_seeds_end_healed_and_with_outages(void **state)
{
    uint32_t with_outages = 0;
    uint32_t unhealed = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        assert_true(scenario.settle_restarts);
        unhealed += !scenario.admin.heal;
        assert_int_equal(scenario.settle_ns, 600 * DFS_SECONDS);
        with_outages += scenario.admin.outages > 0;
        sim_scenario_close(&scenario);
    }
    assert_in_range(unhealed, SEEDS / 100, SEEDS / 15);
    assert_in_range(with_outages, SEEDS * 2 / 3, SEEDS);
}

static void half_are_aimed_and_many_have_standbys(void **state)
{
    uint32_t aimed = 0;
    uint32_t with_standbys = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        aimed += strstr(scenario.description, "aimed at") != NULL;
        with_standbys += scenario.cluster.metadata > 1;
        sim_scenario_close(&scenario);
        sim_swarm_words(seed, 1 + (uint32_t)(seed % 5), &scenario);
        assert_int_equal(scenario.cluster.metadata, 1 + seed % 5);
        sim_scenario_close(&scenario);
    }
    assert_in_range(aimed, 450, 550);
    assert_in_range(with_standbys, 650, 750);
}

/* Sealed files are not the rule, and some of them stand beside plain ones that the cluster holds from the beginning. */
static void some_seeds_seal_and_some_of_these_hold_plain_files(void **state)
{
    uint32_t sealed = 0;
    uint32_t beside_plain = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_scenario scenario;

        sim_swarm_words(seed, 0, &scenario);
        assert_int_not_equal(scenario.cluster.settings.data_transport, DFS_SETTING_DATA_TRANSPORT_PLAIN);
        if (scenario.cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED) {
            sealed++;
            beside_plain += scenario.cluster.holds.files > 0;
        }
        sim_scenario_close(&scenario);
    }
    assert_in_range(sealed, SEEDS / 10, SEEDS / 5);
    assert_in_range(beside_plain, 10, sealed);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key_is_drawn_or_has_a_reason),
        cmocka_unit_test(every_kind_of_fault_is_drawn),
        cmocka_unit_test(false_heartbeats_are_common),
        cmocka_unit_test(every_setting_is_drawn_or_has_a_reason),
        cmocka_unit_test(no_checker_is_turned_off),
        cmocka_unit_test(pages_and_batches_go_down_to_one),
        cmocka_unit_test(internal_limits_go_down_to_their_minimum),
        cmocka_unit_test(most_seeds_end_healed_and_with_outages),
        cmocka_unit_test(half_are_aimed_and_many_have_standbys),
        cmocka_unit_test(some_seeds_seal_and_some_of_these_hold_plain_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
