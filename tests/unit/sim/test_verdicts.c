/* A verdict must be about the scenario that was written, and say how the run differed from it. */
#include "sim/run/fault_records.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CLUSTER "'cluster': {'data': 3, 'clients': 1, 'recommended': true}, "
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
    json_t *faults = sim_fault_records_json(run);

    text[json_dumpb(faults, text, sizeof text - 1, JSON_COMPACT)] = '\0';
    json_decref(faults);
    if (run->verdict != verdict || (strstr(run->reason, words) == NULL && strstr(text, words) == NULL))
        fail_msg("%s: %s %s", sim_verdict_name(run->verdict), run->reason, text);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

#define ZONES \
    "'duration': '40s', 'cluster': {'data': 6, 'zones': 3, 'recommended': true, 'hosts': [{'host': 'meta', 'zone': " \
    "'zone-0'}]}, " WRITES

static void a_zone_fails_with_all_its_hosts(void **state)
{
    (void)state;
    ends_with(ZONES "'faults': [{'at': '4s', 'crash': 'zone-0', 'for': '9s'}], 'expect': [{'joined': 'zone-0'}]",
              SIM_PASS, "\"hosts\":[\"meta\",\"d1\",\"d4\"],\"times\":1,\"to_ms\":13000,\"from_ms\":4000");
    ends_with(ZONES "'faults': [{'at': '4s', 'partition': ['zone-0', 'rest'], 'for': '25s'}], "
                    "'expect': [{'operations': 'put', 'longest_gap': '20s'}]",
              SIM_FAIL, "no put succeeded");
}

static void no_fault_is_cut_short_silently(void **state)
{
    (void)state;
    ends_with(CLUSTER WRITES "'faults': [{'at': '40s', 'crash': 'd1', 'for': '50s'}], 'expect': [" VERIFIED "]",
              SIM_PASS, "\"to_ms\":90000");
    ends_with("'duration': '9s', " CLUSTER WRITES "'faults': [{'at': '4s', 'crash': 'd1', 'for': '50s'}], "
              "'expect': [" VERIFIED "]",
              SIM_FAIL, "lasted 5.000 s instead of 50.000 s");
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
              SIM_FAIL, "no get was attempted");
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
    ends_with("'duration': '9s', 'cluster': {'data': 4, 'recommended': true}, 'workload': [" SNAPSHOT
              "{'at': '3s', 'remove': 'h/a'}], 'faults': [{'at': '5s', 'crash': ['d1', 'd2']}, "
              "{'at': '5s', 'crash': 'meta', 'for': '1s'}], 'expect': [{'replicated': 'all', 'by': '7s'}]",
              SIM_FAIL, "1 of 1 blocks are under-replicated");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_zone_fails_with_all_its_hosts),       cmocka_unit_test(no_fault_is_cut_short_silently),
        cmocka_unit_test(failed_operations_need_an_expectation), cmocka_unit_test(refused_reads_cover_no_outage),
        cmocka_unit_test(a_repeated_step_may_miss_some_times),   cmocka_unit_test(snapshots_count_as_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
