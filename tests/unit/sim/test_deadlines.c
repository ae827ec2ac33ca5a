/* Expectations with "by" count only the servers that can serve reads at the deadline. */
#include "sim/run/expect.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

struct outcome {
    bool ok;
    double at_s;
    char message[256];
};

/* Six servers in three zones. The fault begins at 5 s, and repair 30 s after an eviction. Write ' for ". */
static struct outcome outcome_in(const char *cluster, const char *duration, const char *fault, const char *expect)
{
    const struct sim_run_options options = {.seed = 1, .no_audit = true};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char text[1024];

    (void)snprintf(text, sizeof text,
                   "{'dfs_scenario':1,'duration':'%s','settle':'60s','cluster':{'data':6,'zones':3,'clients':2,"
                   "%s,'config':{'repair_grace':'30s','brake_share':1,'rebalance_bandwidth':'1KB/s'}},"
                   "'faults':[{'at':'5s',%s}],'expect':[{%s}]}",
                   duration, cluster, fault, expect);
    for (char *quote; (quote = strchr(text, '\'')) != NULL;)
        *quote = '"';
    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    const struct sim_expectation result = sim_expects_get(run->expects, 0);
    struct outcome outcome = {.ok = result.ok, .at_s = (double)result.at / 1e9};

    (void)snprintf(outcome.message, sizeof outcome.message, "%s", result.message);
    sim_run_free(run);
    sim_scenario_close(&scenario);
    return outcome;
}

#define SMALL_FILES "'holds':{'files':30,'file':'1KB'}"

static struct outcome outcome_of(const char *duration, const char *fault, const char *expect)
{
    return outcome_in(SMALL_FILES, duration, fault, expect);
}

/* Prints instead of failing, so that a test reports all of its wrong rows. */
static unsigned is_missed(const char *duration, const char *fault, const char *expect)
{
    const struct outcome outcome = outcome_of(duration, fault, expect);

    if (!outcome.ok && strstr(outcome.message, "blocks are under-replicated") != NULL)
        return 1;
    print_error("%s with %s: %s\n", expect, fault, outcome.ok ? "met" : outcome.message);
    return 0;
}

/* The leader evicts these servers within seconds. */
static const char *const detected[] = {
    "'crash':'d1'",
    "'pause':'d1'",
    "'partition':['d1','rest']",
    "'partition':['d1','meta']",
    "'partition':['d1','rest'],'one_way':true",
    "'partition':['zone-0','rest']",
    "'link':{'from':'d1','to':'meta','loss':1}",
    "'drop':{'from':'d1','message':'HEARTBEAT'}",
    "'disk_vanish':{'host':'d1'}",
};

/* It evicts these after minutes, or never. */
static const char *const undetected[] = {
    "'disk_slow':{'host':'d1','factor':1000000}",
    "'disk_error':{'host':'d1'}",
    "'disk_error':{'host':'d1','operation':'read','count':1000000}",
    "'disk_error':{'host':'d1','operation':'read','probability':0.9999}",
    "'drop':{'from':'d1','to':'clients','probability':0.9999}",
    "'drop':{'from':'clients','to':'d1','message':'HELLO_2'}",
    "'link':{'from':'d1','to':'clients','bandwidth':'1B/s'}",
    "'link':{'from':'d1','to':'clients','loss':0.9999}",
    "'partition':['data','meta']",
    "'exhaust':'d1'",
    "'partition':['rest','d1'],'one_way':true",
    "'slow':{'host':'d1','factor':1000000}",
    "'delay':{'from':'d1','by':'1m'}",
    "'link':{'from':'d1','to':'clients','latency':'1m'}",
    "'partition':['d1','clients']",
    "'partition':['data','rest']",
    "'crash':'data'",
};

static void a_deadline_before_the_repair_is_missed(void **state)
{
    unsigned missed = 0;

    (void)state;
    for (size_t i = 0; i < COUNT(detected); i++) {
        missed += is_missed("20s", detected[i], "'replicated':'all','by':'5500ms'"); /* before the eviction */
        missed += is_missed("20s", detected[i], "'replicated':'all','by':'15s'");
        missed += is_missed("5200ms", detected[i], "'replicated':'all','by':'15s'"); /* the run seems idle */
    }
    for (size_t i = 0; i < COUNT(undetected); i++)
        missed += is_missed("20s", undetected[i], "'replicated':'all','by':'15s'");
    assert_int_equal(missed, 3 * COUNT(detected) + COUNT(undetected));
}

static void a_later_deadline_reports_the_end_of_the_repair(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT(detected); i++) {
        const struct outcome outcome = outcome_of("6s", detected[i], "'replicated':'all','by':'60s'");

        if (!outcome.ok || outcome.at_s < 35 || outcome.at_s > 55)
            fail_msg("%s: at %.3f s: %s", detected[i], outcome.at_s, outcome.message);
    }
}

static void servers_that_still_serve_count(void **state)
{
    static const char *const harmless[] = {
        "'disk_slow':{'host':'d1','factor':10}",
        "'disk_slow':{'host':'d1','factor':30000}",
        "'disk_error':{'host':'d1','operation':'read','count':2}",
        "'disk_error':{'host':'d1','operation':'read','probability':0.1}",
        "'drop':{'from':'d1','to':'clients','probability':0.1}",
        "'link':{'from':'d1','to':'clients','bandwidth':'10KB/s'}",
        "'disk_full':{'host':'d1'}",
        "'slow':{'host':'d1','factor':10}",
        "'partition':['d1','d2']",
        "'partition':['d1','c1']",
        "'partition':['clients','rest']",
        "'link':{'from':'d1','to':'clients','loss':0.1}",
        "'partition':['d1','rest'],'for':'1s'",
        "'crash':'meta'},{'at':'6s','crash':'c2'",
    };

    (void)state;
    for (size_t i = 0; i < COUNT(harmless); i++) {
        const struct outcome outcome = outcome_of("20s", harmless[i], "'replicated':'all','by':'15s'");

        if (!outcome.ok || outcome.at_s > 10)
            fail_msg("%s: at %.3f s: %s", harmless[i], outcome.at_s, outcome.message);
    }
}

static void the_verdict_depends_on_the_cluster(void **state)
{
    static const struct {
        const char *cluster;
        const char *fault;
        bool ok;
    } rows[] = {
        /* The same disk is fast enough for small blocks. */
        {"'holds':{'files':4,'file':'10MB','block':'10MB'}", "'disk_slow':{'host':'data','factor':30000}", false},
        {SMALL_FILES, "'crash':'meta'", true},
        {SMALL_FILES, "'partition':['meta','rest']", true},
        {SMALL_FILES ",'metadata':2", "'crash':'leader'", true},
        {SMALL_FILES ",'metadata':2", "'partition':['leader','rest']", true},
        {SMALL_FILES ",'metadata':2", "'partition':['leader','rest']},{'at':'5s','crash':'d1'", false},
    };
    unsigned wrong = 0;

    (void)state;
    for (size_t i = 0; i < 2 * COUNT(rows); i++) {
        const char *expect = i % 2 == 0 ? "'replicated':'all','by':'5500ms'" : "'replicated':'all','by':'15s'";
        const struct outcome outcome = outcome_in(rows[i / 2].cluster, "20s", rows[i / 2].fault, expect);

        if (outcome.ok != rows[i / 2].ok)
            print_error("%s with %s: %s\n", expect, rows[i / 2].fault, outcome.ok ? "met" : outcome.message);
        wrong += outcome.ok != rows[i / 2].ok;
    }
    assert_int_equal(wrong, 0);
}

/* The new disk fills slowly, so the cluster is balanced exactly if its server does not count. */
static void balance_ignores_a_failed_server_before_its_eviction(void **state)
{
#define EMPTY "'crash':'d1'},{'at':'45s','start_on':{'host':'d1','disk':'new'}"
    static const char expect[] = "'balanced':0.8,'by':'46500ms'";

    (void)state;
    assert_false(outcome_of("50s", EMPTY, expect).ok);
    assert_true(outcome_of("50s", EMPTY "},{'at':'46s','crash':'d1'", expect).ok);
    assert_true(outcome_of("50s", EMPTY "},{'at':'46s','partition':['d1','rest']", expect).ok);
#undef EMPTY
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deadline_before_the_repair_is_missed),
        cmocka_unit_test(a_later_deadline_reports_the_end_of_the_repair),
        cmocka_unit_test(servers_that_still_serve_count),
        cmocka_unit_test(the_verdict_depends_on_the_cluster),
        cmocka_unit_test(balance_ignores_a_failed_server_before_its_eviction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
