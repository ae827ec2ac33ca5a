/* Expectations about all operations of a kind, and those that could not fail. */
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* Runs the scenario and expects this verdict, with this word in the reason. */
static void ends_with(const char *text, enum sim_verdict_kind verdict, const char *word)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error = {.text = ""};
    const struct sim_run_options options = {.seed = 1};

    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    if (run->verdict != verdict || (word != NULL && strstr(run->reason, word) == NULL))
        fail_msg("%s instead of %s: %s%s", sim_verdict_name(run->verdict), sim_verdict_name(verdict), run->reason,
                 run->violations_count > 0 ? run->violations[0].message : "");
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

#define HEAD "{\"dfs_scenario\":1,\"duration\":\"20s\",\"cluster\":{\"data\":4,\"clients\":2},"
#define MIX \
    "\"workload\":[{\"from\":\"1s\",\"to\":\"19s\",\"rate\":20,\"paths\":3,\"size\":\"10KB\",\"mix\":{\"put\":1,\"get\":2}}]"
#define DEAD ",\"faults\":[{\"at\":\"8s\",\"crash\":\"meta\",\"for\":\"4s\"}]"
#define EXPECT(words) ",\"expect\":[{" words "}]}"

/* Metadata is away for four seconds. Operations wait for it, so all succeed, but some are late. */
static void operations_succeed_within_a_time(void **state)
{
    (void)state;
    ends_with(HEAD MIX EXPECT("\"operations\":\"put\",\"within\":\"1s\""), SIM_PASS, NULL);
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\""), SIM_PASS, NULL);
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"within\":\"1s\""), SIM_FAIL,
              "succeeded within 1.000 s, but 100 % were expected: ");
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"within\":\"1s\",\"succeed\":0.5"), SIM_PASS, NULL);
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"within\":\"1s\",\"to\":\"6s\""), SIM_PASS, NULL);
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"within\":\"1s\",\"from\":\"15s\""), SIM_PASS, NULL);
}

/* Only c2 is cut off from metadata. */
static void operations_are_those_of_the_clients(void **state)
{
#define CUT ",\"faults\":[{\"at\":\"5s\",\"for\":\"10s\",\"partition\":[[\"c2\"],[\"meta\"]]}]"
    (void)state;
    ends_with(HEAD MIX CUT EXPECT("\"operations\":\"get\",\"within\":\"1s\",\"clients\":\"c1\""), SIM_PASS, NULL);
    ends_with(HEAD MIX CUT EXPECT("\"operations\":\"get\",\"within\":\"1s\",\"clients\":\"c2\""), SIM_FAIL, " late");
#undef CUT
}

static void clients_wait_no_longer_than_the_gap(void **state)
{
    (void)state;
    ends_with(HEAD MIX EXPECT("\"operations\":\"put\",\"longest_gap\":\"1s\""), SIM_PASS, NULL);
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"longest_gap\":\"3s\""), SIM_FAIL,
              "no put succeeded from ");
    ends_with(HEAD MIX DEAD EXPECT("\"operations\":\"put\",\"longest_gap\":\"8s\""), SIM_PASS, NULL);
}

/* The named client reads, even if a fault affects it. */
static void a_named_client_reads(void **state)
{
#define PUT \
    "\"workload\":[{\"at\":\"1s\",\"put\":\"x\"},{\"at\":\"3s\",\"client\":\"c2\",\"put\":\"y\"}],\"faults\":[{\"at\":\"3s\",\"partition\":[[\"c2\"],[\"rest\"]]}]"
    (void)state;
    ends_with(HEAD PUT EXPECT("\"readable\":\"x\",\"at\":\"4s\",\"client\":\"c1\""), SIM_PASS, NULL);
    ends_with(HEAD PUT EXPECT("\"readable\":\"x\",\"at\":\"4s\",\"client\":\"c2\""), SIM_FAIL, "was not read within");
#undef PUT
}

#define NO_FILES "\"workload\":[{\"at\":\"1s\",\"list\":\"\"}]"
#define ONE_FILE "\"workload\":[{\"at\":\"5s\",\"put\":\"x\"}]"

static void an_expectation_that_could_not_fail_is_vacuous(void **state)
{
    (void)state;
    ends_with(HEAD NO_FILES EXPECT("\"replicated\":\"all\",\"by\":\"9s\""), SIM_VACUOUS, "no block had been stored");
    ends_with(HEAD ONE_FILE EXPECT("\"replicated\":\"all\",\"by\":\"4s\""), SIM_VACUOUS, "no block had been stored");
    ends_with(HEAD ONE_FILE EXPECT("\"replicated\":\"all\",\"by\":\"9s\""), SIM_PASS, NULL);
    ends_with(HEAD ONE_FILE EXPECT("\"readable\":\"all\",\"at\":\"4s\""), SIM_VACUOUS, "no acknowledged file");
    ends_with(HEAD ONE_FILE EXPECT("\"never_evicted\":\"clients\""), SIM_VACUOUS, "only data servers");
    ends_with(HEAD ONE_FILE EXPECT("\"never_evicted\":\"all\""), SIM_PASS, NULL);
    ends_with(HEAD ONE_FILE EXPECT("\"repairs\":{\"at_least\":0}"), SIM_VACUOUS, "every possible count");
    ends_with(HEAD ONE_FILE EXPECT("\"event\":\"evicted\",\"at_most\":0,\"from\":\"10m\""), SIM_VACUOUS,
              "before this expectation was due");
    ends_with(HEAD NO_FILES EXPECT("\"lost\":{\"at_most\":0}"), SIM_VACUOUS, "none could be lost");
    ends_with(HEAD ONE_FILE EXPECT("\"operations\":\"get\""), SIM_VACUOUS, "no get was issued");
    ends_with(HEAD ONE_FILE EXPECT("\"operations\":\"put\",\"longest_gap\":\"1m\""), SIM_VACUOUS, "longest_gap");
}

/* 150 of 150 GETs may fail and nobody notice. */
static void some_operation_of_each_kind_succeeds(void **state)
{
#define GETS \
    "\"workload\":[{\"at\":\"1s\",\"put\":\"x\",\"id\":\"put\"},{\"from\":\"2s\",\"rate\":5,\"paths\":3,\"mix\":{\"get\":1}}"
    (void)state;
    ends_with(HEAD GETS "]}", SIM_VACUOUS, "no get succeeded: 90 NOT_FOUND");
    ends_with(HEAD GETS "]" EXPECT("\"operations\":\"get\",\"succeed\":0"), SIM_PASS, NULL);
    ends_with(HEAD GETS ",{\"at\":\"2s\",\"get\":\"x\"}]}", SIM_PASS, NULL);
    ends_with(HEAD "\"workload\":[{\"at\":\"1s\",\"put\":\"x\"},{\"at\":\"2s\",\"get\":\"y\"}]}", SIM_VACUOUS,
              "no get succeeded: 1 NOT_FOUND");
    ends_with(HEAD "\"workload\":[{\"at\":\"1s\",\"put\":\"x\"},{\"at\":\"2s\",\"get\":\"y\",\"id\":\"get\"}]" EXPECT(
                  "\"operation\":\"get\",\"is\":\"NOT_FOUND\""),
              SIM_PASS, NULL);
    ends_with(HEAD "\"workload\":[{\"at\":\"1s\",\"put\":\"x\"},{\"at\":\"2s\",\"get\":\"x\",\"token\":\"forged\"}]}",
              SIM_PASS, NULL);
#undef GETS
}

/* Clients never send anything to each other. */
static void a_partition_stops_something(void **state)
{
#define CUT(groups) ",\"faults\":[{\"at\":\"3s\",\"for\":\"5s\",\"partition\":" groups "}]}"
    (void)state;
    ends_with(HEAD ONE_FILE CUT("[[\"c1\"],[\"c2\"]]"), SIM_VACUOUS, "between the partitioned groups");
    ends_with(HEAD ONE_FILE CUT("[[\"d1\"],[\"meta\"]]"), SIM_PASS, NULL);
#undef CUT
}

static void a_script_fails_at_its_first_wrong_step(void **state)
{
#define SCRIPT(line) HEAD "\"script\":[\"client a; a PUT path=f data=a2b3\",\"" line "\"]}"
    (void)state;
    ends_with(SCRIPT("a GET path=f -> data=a2b3 bytes=5..5 words~get as f; a STAT path=f -> file=$f.file"), SIM_PASS,
              NULL);
    ends_with(SCRIPT("a GET path=f -> data=a5"), SIM_FAIL, "found data='a2b3'");
    ends_with(SCRIPT("a GET path=f -> bytes=6.. bytes=0..4 data!~b"), SIM_FAIL, "bytes='5' bytes='5' data=");
    ends_with(SCRIPT("a GET path=f -> typo!=1"), SIM_FAIL, "no field typo");
    ends_with(SCRIPT("a GET path=f -> IO|DENIED"), SIM_FAIL, "found OK");
    ends_with(SCRIPT("within 1s a GET path=g"), SIM_FAIL, "found NOT_FOUND");
    ends_with(SCRIPT("d1 crash; for 5s a HEALTH -> checks="), SIM_FAIL, "SERVER_SILENT");
    ends_with(SCRIPT("d1 drop LOGIN"), SIM_FAIL, "never applied");
    ends_with(SCRIPT("a GET typo=1"), SIM_FAIL, "unknown field");
    ends_with(SCRIPT("a GET path=$typo"), SIM_FAIL, "unknown variable");
    ends_with(SCRIPT("d9 crash"), SIM_FAIL, "unknown host");
    ends_with(SCRIPT("d1 crash; d1 crash"), SIM_FAIL, "is down");
    ends_with(SCRIPT("repeat 2"), SIM_FAIL, "has no \"end\"");
#undef SCRIPT
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_succeed_within_a_time),
        cmocka_unit_test(operations_are_those_of_the_clients),
        cmocka_unit_test(clients_wait_no_longer_than_the_gap),
        cmocka_unit_test(a_named_client_reads),
        cmocka_unit_test(an_expectation_that_could_not_fail_is_vacuous),
        cmocka_unit_test(some_operation_of_each_kind_succeeds),
        cmocka_unit_test(a_partition_stops_something),
        cmocka_unit_test(a_script_fails_at_its_first_wrong_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
