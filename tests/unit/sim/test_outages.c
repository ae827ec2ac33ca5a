/* What whole runs report after a failover, a change of replication, and a recovery of the journal. */
#include "sim/replicas/copies.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct sim_run *run_passed(struct sim_scenario *scenario, const char *text)
{
    const struct sim_run_options options = {.seed = 1};
    struct dfs_conf_error error = {.text = ""};

    if (sim_scenario_read(scenario, "test", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(scenario, &options);

    sim_run_go(run);
    assert_int_equal(run->verdict, SIM_PASS);
    return run;
}

/* `ret_repaired_at` may be NULL. */
static uint64_t longest_at_risk(const char *text, dfs_time_ns *ret_repaired_at)
{
    struct sim_scenario scenario;
    struct sim_run *run = run_passed(&scenario, text);
    const uint64_t longest = sim_copies_risk(run->copies).under_longest_ns;

    if (ret_repaired_at != NULL)
        *ret_repaired_at = run->repair_last_at;
    sim_run_free(run);
    sim_scenario_close(&scenario);
    return longest;
}

#define HELD(faults) \
    "{\"dfs_scenario\": 1, \"cluster\": {\"data\": 6, \"metadata\": 2," \
    "\"holds\": {\"files\": 30, \"file\": \"10KB\"}}," \
    "\"faults\": [" faults "]}"
#define FAILOVER "{\"at\": \"5s\", \"crash\": \"leader\"}"

static void a_server_that_misses_a_failover_puts_its_blocks_at_risk(void **state)
{
    dfs_time_ns repaired_at;
    const uint64_t longest =
        longest_at_risk(HELD(FAILOVER ", {\"at\": \"5s\", \"partition\": [\"d1\", \"rest\"]}"), &repaired_at);

    (void)state;
    assert_in_range(repaired_at - longest, 5 * DFS_SECONDS, 10 * DFS_SECONDS); /* it begins with the failover */
    assert_int_equal(longest_at_risk(HELD(FAILOVER), NULL), 0);
}

static void blocks_are_at_risk_by_their_own_replication(void **state)
{
    (void)state;
    assert_int_equal(longest_at_risk("{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"3s\", \"put\": \"a\"}],"
                                     "\"faults\": [{\"at\": \"1s\", \"set\": {\"replication\": 2}}]}",
                                     NULL),
                     0);
    assert_int_equal(longest_at_risk(HELD("{\"at\": \"5s\", \"replication\": 2}"), NULL), 0);
    assert_true(longest_at_risk(HELD("{\"at\": \"5s\", \"replication\": 4}"), NULL) > 0);
}

static void the_survivor_recovers_the_journal_and_crashed_servers_stay_down(void **state)
{
    struct sim_scenario scenario;
    struct sim_run *run = run_passed(
        &scenario, "{\"dfs_scenario\": 1, \"duration\": \"100s\", \"cluster\": {\"data\": 4, \"metadata\": 3},"
                   "\"workload\": [{\"at\": \"1s\", \"put\": \"a\"}, {\"at\": \"90s\", \"put\": \"b\", \"id\": \"b\"}],"
                   "\"faults\": [{\"at\": \"20s\", \"crash\": [\"meta\", \"meta2\"]},"
                   "{\"at\": \"20s\", \"journal\": \"lost and recovered\", \"for\": \"10s\"}],"
                   "\"expect\": [{\"operation\": \"b\", \"is\": \"OK\"}]}");

    (void)state;
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(sim_host_lives(sim_cluster_meta_node(run->cluster, i)->host), 1);
    assert_int_equal(sim_copies_risk(run->copies).under_ns, 0);
    assert_ptr_equal(sim_cluster_meta_host(run->cluster), sim_cluster_meta_node(run->cluster, 2)->host);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_misses_a_failover_puts_its_blocks_at_risk),
        cmocka_unit_test(blocks_are_at_risk_by_their_own_replication),
        cmocka_unit_test(the_survivor_recovers_the_journal_and_crashed_servers_stay_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
