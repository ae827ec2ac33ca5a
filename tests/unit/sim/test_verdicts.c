/* A verdict must be about the scenario that was written, and say how the run differed from it. */
#include "sim/nemesis/nemesis.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CLUSTER "'cluster': {'data': 3, 'clients': 1}, "
#define WRITES "'workload': [{'at': '1s', 'repeat': '2s', 'put': 'f{n}', 'size': '1KB'}], "
#define VERIFIED "{'verified': 'all'}"
#define SNAPSHOT "{'at': '1s', 'put': 'h/a', 'size': '9KB'}, {'at': '2s', 'snapshot': 'h/.snapshots/s'}, "

/* The keys have single quotes. `words` must be in the reason, or in the JSON of the faults. */
static void ends_with(const char *keys, enum sim_verdict_kind verdict, const char *words)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char text[2048];

    (void)snprintf(text, sizeof text, "{'dfs_scenario': 1, %s}", keys);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (sim_scenario_read(&scenario, "test", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});

    sim_run_go(run);
    json_t *faults = sim_nemesis_faults_json(run->nemesis);

    text[json_dumpb(faults, text, sizeof text - 1, JSON_COMPACT)] = '\0';
    json_decref(faults);
    if (run->verdict != verdict || (strstr(run->reason, words) == NULL && strstr(text, words) == NULL))
        fail_msg("%s: %s %s", sim_verdict_name(run->verdict), run->reason, text);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

#define ZONES \
    "'duration': '40s', 'cluster': {'data': 6, 'zones': 3, 'hosts': [{'host': 'meta', 'zone': " \
    "'zone-0'}]}, " WRITES

static void a_zone_fails_with_all_its_hosts(void **state)
{
    (void)state;
    ends_with(
        ZONES "'faults': [{'at': '4s', 'crash': 'zone-0', 'for': '9s'}], 'expect': [{'joined': 'zone-0'}]", SIM_PASS,
        "\"hosts\":[\"meta\",\"d1\",\"d4\"],\"times\":1,\"succeeded\":4,\"failed\":0,\"from_ms\":4000,\"to_ms\":13000");
    ends_with(ZONES "'faults': [{'at': '4s', 'partition': ['zone-0', 'rest'], 'for': '25s'}], "
                    "'expect': [{'operations': 'put', 'longest_gap': '20s'}]",
              SIM_FAIL, "no put succeeded");
}

static void no_fault_is_cut_short_silently(void **state)
{
    (void)state;
    ends_with(CLUSTER WRITES "'faults': [{'at': '40s', 'crash': 'd1', 'for': '50s'}], 'expect': [" VERIFIED "]",
              SIM_PASS, "\"to_ms\":90000");
    ends_with("'duration': '9s', " CLUSTER WRITES
              "'faults': [{'on': {'event': 'put_acknowledged'}, 'crash': 'd1', 'for': '50s'}]",
              SIM_VACUOUS, "instead of 50.000 s");
}

#define TWO_DIE "'duration': '9s', " CLUSTER WRITES "'faults': [{'at': '4s', 'crash': ['d1', 'd2']}], "

static void failed_operations_need_an_expectation(void **state)
{
    (void)state;
    ends_with(TWO_DIE "'expect': [" VERIFIED "]", SIM_FAIL, "no expectation covers 2 failed operations");
    ends_with(TWO_DIE "'expect': [{'operations': 'put', 'succeed': 0.5}, " VERIFIED "]", SIM_PASS, "");
}

static void refused_reads_cover_no_outage(void **state)
{
    (void)state;
    ends_with("'duration': '20s', " CLUSTER "'workload': [{'at': '1s', 'put': 'a', 'size': '1KB'}, "
              "{'at': '2s', 'get': 'a'}, {'at': '3s', 'repeat': '1s', 'get': 'b'}], "
              "'faults': [{'at': '5s', 'crash': 'data', 'for': '9s'}], "
              "'expect': [{'operations': 'get', 'longest_gap': '2s'}, " VERIFIED "]",
              SIM_FAIL, "no get that could succeed was attempted");
}

static void a_repeated_step_may_miss_some_times(void **state)
{
    (void)state;
    ends_with("'duration': '15s', " CLUSTER WRITES "'faults': [{'at': '0.5s', 'crash': 'all', 'for': '5s'}]", SIM_PASS,
              "");
    ends_with("'duration': '15s', " CLUSTER WRITES "'faults': [{'at': '0.5s', 'crash': 'c1'}]", SIM_VACUOUS,
              "never issued");
}

static void snapshots_count_as_files(void **state)
{
    (void)state;
    ends_with("'duration': '9s', " CLUSTER "'workload': [" SNAPSHOT "{'at': '3s', 'remove': 'h/a'}], "
              "'expect': [{'readable': 'h/.snapshots/s/a', 'at': '5s'}]",
              SIM_PASS, "");
    ends_with("'duration': '9s', " CLUSTER "'workload': [" SNAPSHOT "{'at': '3s', 'put': 'h/b', 'size': '1KB'}], "
              "'expect': [{'readable': 'h/.snapshots/s/b', 'at': '5s'}]",
              SIM_FAIL, "NOT_FOUND");
    ends_with("'duration': '9s', 'cluster': {'data': 4}, 'workload': [" SNAPSHOT
              "{'at': '3s', 'remove': 'h/a'}], 'faults': [{'at': '5s', 'crash': ['d1', 'd2']}, "
              "{'at': '5s', 'crash': 'meta', 'for': '1s'}], 'expect': [{'replicated': 'all', 'by': '7s'}]",
              SIM_FAIL, "1 of 1 blocks are under-replicated");
}

static void kept_blocks_are_repaired_before_the_end(void **state)
{
    (void)state;
    ends_with("'duration': '6s', 'cluster': {'data': 5, 'config': "
              "{'repair_bandwidth': '1KB/s'}}, 'workload': [" SNAPSHOT "{'at': '3s', 'remove': 'h/a'}], "
              "'faults': [{'at': '5s', 'crash': ['d1', 'd2']}], 'expect': [{'repairs': {'at_least': 1}}]",
              SIM_PASS, "");
}

static void a_mark_starts_a_fault_and_can_be_expected(void **state)
{
    (void)state;
    ends_with("'duration': '9s', " CLUSTER WRITES "'faults': [{'at': '2s', 'crash': 'meta', 'for': '1s'}, "
              "{'on': {'event': 'mark', 'mark': 'journal.tail_carried'}, 'pause': 'd1', 'for': '1s'}], "
              "'expect': [{'reaches': 'journal.tail_carried'}]",
              SIM_PASS, "\"hosts\":[\"d1\"],\"times\":1");
    ends_with("'duration': '4s', " CLUSTER WRITES "'expect': [{'reaches': 'journal.disk_full'}]", SIM_VACUOUS,
              "did not reach the mark journal.disk_full");
}

static void a_machine_fails_with_all_its_hosts(void **state)
{
    (void)state;
    ends_with("'duration': '9s', 'cluster': {'data': 4, 'hosts': [{'host': ['d2', 'd3'], 'machine': 'a'}, "
              "{'host': 'meta', 'machine': 'a'}]}, " WRITES
              "'faults': [{'at': '4s', 'crash': 'machine:a', 'for': '1s'}]",
              SIM_PASS, "\"hosts\":[\"meta\",\"d2\",\"d3\"]");
}

static void a_fault_that_changes_nothing_is_vacuous(void **state)
{
    (void)state;
    ends_with("'duration': '9s', " CLUSTER WRITES "'faults': [{'at': '5.2s', 'disk_full': 'd2', 'for': '10ms'}]",
              SIM_VACUOUS, "no disk operation met the fault");
    ends_with("'duration': '9s', " CLUSTER WRITES "'faults': [{'at': '4s', 'disk_full': 'd2', 'for': '3s'}]", SIM_PASS,
              "");
    ends_with("'duration': '9s', " CLUSTER WRITES
              "'faults': [{'at': '2s', 'drain': 'd2'}, {'at': '4s', 'undrain': 'd3'}]",
              SIM_VACUOUS, "no fault drains this server");
}

static void ordinary_paths_work(void **state)
{
    (void)state;
    ends_with("'duration': '5s', " CLUSTER "'workload': [{'at': '1s', 'put': '/a/b', 'size': '1KB'}, "
              "{'at': '1s', 'log': 'var/log/app'}, {'at': '2s', 'untar': '/src/new/tree'}], "
              "'expect': [{'readable': '/a/b', 'at': '4s'}, " VERIFIED "]",
              SIM_PASS, "");
}

#define CODED(size) \
    "'duration': '25s', 'cluster': {'data': 6, 'servers_per_host': 2, " \
    "'config': {'erasure_after': '2s'}}, 'workload': [{'at': '1s', 'put': 'a', 'size': '" size "'}], " \
    "'expect': [{'replicated': 'all', 'by': '24s'}], 'faults': [{'at': '2s', 'storage': 'coded'}"

static void coded_blocks_need_all_their_shards(void **state)
{
    (void)state;
    ends_with(CODED("500KB") "]", SIM_PASS, "");
    ends_with(CODED("500KB") ", {'at': '14s', 'disk_full': 'data'}, {'at': '15s', 'crash': ['d1', 'd2']}]", SIM_FAIL,
              "have only 4 of 6 shards");
    ends_with(CODED("100KB") "]", SIM_VACUOUS, "no block was coded");
}

static void coding_is_no_repair(void **state)
{
    (void)state;
    ends_with(CODED("500KB") ", {'on': {'event': 'repair_started'}, 'crash': 'd1'}]", SIM_VACUOUS, "");
}

static void keys_without_effect_are_reported(void **state)
{
    (void)state;
    ends_with(WRITES "'duration': '5s', 'cluster': {'data': 3, 'mounts': 1, 'mount': {'bursts': 20}}", SIM_VACUOUS,
              "two mounts");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_zone_fails_with_all_its_hosts),
        cmocka_unit_test(no_fault_is_cut_short_silently),
        cmocka_unit_test(failed_operations_need_an_expectation),
        cmocka_unit_test(refused_reads_cover_no_outage),
        cmocka_unit_test(a_repeated_step_may_miss_some_times),
        cmocka_unit_test(snapshots_count_as_files),
        cmocka_unit_test(kept_blocks_are_repaired_before_the_end),
        cmocka_unit_test(a_mark_starts_a_fault_and_can_be_expected),
        cmocka_unit_test(a_machine_fails_with_all_its_hosts),
        cmocka_unit_test(ordinary_paths_work),
        cmocka_unit_test(coded_blocks_need_all_their_shards),
        cmocka_unit_test(coding_is_no_repair),
        cmocka_unit_test(keys_without_effect_are_reported),
        cmocka_unit_test(a_fault_that_changes_nothing_is_vacuous),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
