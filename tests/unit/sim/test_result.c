/* The result of a run: leaders, balance, the effect of operator actions, and when an expectation failed. */
#include "core/base/mem.h"
#include "sim/report/report.h"
#include "sim/scenario/scenario_write.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static json_t *result;
static char *report;
static bool auth_is_up;

static void read_text(const char *text, struct sim_scenario *scenario)
{
    struct dfs_conf_error error = {.text = ""};

    if (sim_scenario_read(scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
}

static int forget_run(void **state)
{
    (void)state;
    json_decref(result);
    free(report);
    result = NULL;
    report = NULL;
    return 0;
}

/* Runs a scenario whose keys are written with single quotes. It is written out and read again first, as --record and
 * shrink do, so the writer must know every key. */
static void run(const char *keys, enum sim_verdict_kind verdict)
{
    const struct sim_run_options options = {.seed = 1};
    struct sim_scenario scenario;
    char text[1024];
    size_t report_bytes = 0;

    (void)forget_run(NULL);
    (void)snprintf(text, sizeof text, "{'dfs_scenario':1,'name':'story',%s}", keys);
    for (char *at = strchr(text, '\''); at != NULL; at = strchr(at, '\''))
        *at = '"';
    read_text(text, &scenario);
    char *written = sim_scenario_text(&scenario);

    sim_scenario_close(&scenario);
    read_text(written, &scenario);
    dfs_free(written);
    struct sim_run *made = sim_run_new(&scenario, &options);
    FILE *out = open_memstream(&report, &report_bytes);

    sim_run_go(made);
    result = sim_run_json(made);
    auth_is_up = sim_host_is_up(made->cluster->auth.host);
    sim_report_run(out, result, "again");
    assert_int_equal(fclose(out), 0);
    sim_run_free(made);
    sim_scenario_close(&scenario);
    if (sim_result_verdict(result) != verdict)
        fail_msg("expected %s: %s", sim_verdict_name(verdict), report);
}

static void reports(const char *words)
{
    if (strstr(report, words) == NULL)
        fail_msg("\"%s\" is not in: %s", words, report);
}

static json_int_t number_in(const char *list, size_t index, const char *key)
{
    const json_t *value = json_object_get(json_array_get(json_object_get(result, list), index), key);

    return json_is_integer(value) ? json_integer_value(value) : -1;
}

static json_int_t transfers(const char *kind, const char *key)
{
    return json_integer_value(json_object_get(json_object_get(json_object_get(result, "transfers"), kind), key));
}

static void led(const char *wanted)
{
    char names[128] = "";
    size_t index;
    const json_t *term;

    json_array_foreach(json_object_get(result, "leaders"), index, term)(void)
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", index > 0 ? " " : "",
                 json_string_value(json_object_get(term, "host")));
    assert_string_equal(names, wanted);
}

#define TWO "'duration':'30s','cluster':{'data':3,'metadata':2},'workload':[{'at':'1s','put':'x'}],"
#define FAILOVERS(count) ",'expect':[{'event':'failover','at_least':" #count ",'at_most':" #count "}]"

static void the_leader_is_whoever_leads_when_the_fault_starts(void **state)
{
    (void)state;
    run(TWO "'faults':[{'at':'5s','crash':'leader','for':'5s'},{'at':'20s','crash':'leader'}]" FAILOVERS(2), SIM_PASS);
    led("meta meta2 meta");
    assert_int_equal(number_in("leaders", 0, "to_ms"), 5000);
    assert_in_range(number_in("leaders", 1, "from_ms"), 7000, 8100);
    assert_int_equal(number_in("leaders", 1, "to_ms"), 20000);
    assert_int_equal(number_in("leaders", 2, "to_ms"), -1);
    reports("  leaders      meta from 0.000 s to 5.000 s\n               meta2 from 7.");
}

/* The partition must heal for the server that was cut off, which is no longer the leader by then. */
static void an_isolated_leader_leads_until_it_is_replaced(void **state)
{
    (void)state;
    run(TWO "'faults':[{'at':'5s','repeat':'15s','partition':['leader','journal'],'for':'5s'}]" FAILOVERS(2), SIM_PASS);
    led("meta meta2 meta");
    assert_int_equal(number_in("leaders", 0, "to_ms"), number_in("leaders", 1, "from_ms"));
}

static void the_standby_is_another_server(void **state)
{
    (void)state;
    run(TWO "'faults':[{'at':'5s','crash':'standby'},{'at':'9s','restart':'standby'}]" FAILOVERS(0), SIM_PASS);
    led("meta");
    run(TWO "'faults':[{'at':'5s','crash':'meta','for':'5s'},{'at':'15s','crash':'standby'}]" FAILOVERS(1), SIM_PASS);
    run(TWO "'faults':[{'at':'5s','leave':['standby','leader'],'for':'5s','in_turn':'3s'}]" FAILOVERS(1), SIM_PASS);
    assert_in_range(number_in("leaders", 0, "to_ms"), 13000, 14000);
}

static void a_handover_adds_no_term(void **state)
{
    (void)state;
    run(TWO "'faults':[{'at':'5s','leave':'leader','for':'2s'}]", SIM_PASS);
    led("meta meta2");
}

static void a_vacuous_run_names_its_cause(void **state)
{
    (void)state;
    run(TWO "'faults':[{'at':'40s','crash':'d1'}]", SIM_VACUOUS);
    reports("it is due at 40.000 s");
    run(TWO "'faults':[{'on':{'event':'transition','machine':'checkpoint','enters':'PUBLISHING'},'crash':'d1'}]",
        SIM_VACUOUS);
    reports("transition of checkpoint to PUBLISHING occurred 0 times");
    run(TWO "'faults':[{'at':'5s','crash':'metadata'}]", SIM_VACUOUS);
    reports("idle without a metadata server");
    reports("because no metadata server was running");
}

static void an_upgrade_needs_a_later_restart(void **state)
{
#define RESTART_AT(time) \
    "'duration':'20s','cluster':{'data':3,'hosts':[{'host':'d1','protocol':9,'upgraded':'9s'}]}," \
    "'workload':[{'at':'1s','put':'x'}],'faults':[{'at':'" time "','leave':'d1','for':'1s'}]"
    (void)state;
    run(RESTART_AT("10s"), SIM_PASS);
    run(RESTART_AT("3s"), SIM_VACUOUS);
    reports("was not upgraded");
    run("'description':'Shrunk from swarm: fail. Seed 1.'," RESTART_AT("3s"), SIM_PASS);
}

static void a_trigger_can_wait_for_a_role(void **state)
{
#define WHEN_LEADER_CRASHES "{'on':{'event':'crashed','host':'leader'},'pause':'d1','for':'1ms'}]"
    (void)state;
    run(TWO "'faults':[{'at':'5s','crash':'meta'}," WHEN_LEADER_CRASHES, SIM_PASS);
    run(TWO "'faults':[{'at':'5s','crash':'meta2'}," WHEN_LEADER_CRASHES, SIM_VACUOUS);
}

static void a_single_metadata_server_is_the_leader(void **state)
{
    (void)state;
    run("'duration':'9s','workload':[{'at':'1s','put':'x'}],"
        "'faults':[{'at':'5s','crash':'leader','for':'1s'}]",
        SIM_PASS);
    led("");
}

/* 40 files of 100 KB with 3 replicas: d4's share is 30 replicas, which take 15 s at 200 KB/s. */
#define GROWS(faults) \
    "'duration':'40s','cluster':{'data':4,'holds':{'files':40,'file':'100KB'},'hosts':[{'host':'d4','joins':'1s'}]," \
    "'config':{'rebalance_bandwidth':'200KB/s','repair_grace':'1s'}},'faults':[" faults "],"
#define REBALANCE "{'at':'5s','rebalance':true}"

static void balance_is_judged_at_its_deadline(void **state)
{
    (void)state;
    run(GROWS(REBALANCE) "'expect':[{'balanced':0.1,'by':'30s'}]", SIM_PASS);
    assert_in_range(number_in("expectations", 0, "at_ms"), 17000, 20000);
    run(GROWS(REBALANCE) "'expect':[{'balanced':0.1,'by':'12s'}]", SIM_FAIL);
    assert_int_equal(number_in("expectations", 0, "at_ms"), 12000);
    reports("% less than its share; expected at most 10 %");
    run(GROWS("") "'expect':[{'balanced':0.1,'by':'30s'}]", SIM_FAIL); /* it was balanced until d4 joined */
    run("'duration':'5s','expect':[{'balanced':0.1,'by':'5s'}]", SIM_VACUOUS);
}

static void moves_are_reported_apart_from_repairs(void **state)
{
    (void)state;
    run(GROWS(REBALANCE ",{'at':'30s','crash':'d1'}") "'expect':[]", SIM_PASS);
    assert_in_range(transfers("moves", "copies"), 28, 30);
    assert_in_range(transfers("moves", "last_at_ms"), 18000, 22000);
    assert_in_range(transfers("repairs", "copies"), 30, 32);
    assert_true(transfers("repairs", "first_at_ms") > 30000);
    assert_int_equal(json_integer_value(json_object_get(json_object_get(result, "repairs"), "copies")),
                     transfers("moves", "copies") + transfers("repairs", "copies"));
    reports("\n  moves        ");
}

#define RESTART(config) "'leave':'meta','for':'1s','config':{" config "}}"
#define LOSES_D1(changes) \
    "'duration':'60s','cluster':{'data':5,'holds':{'files':40,'file':'100KB'},'config':{'repair_total':1}}," \
    "'faults':[" changes "{'at':'25s','crash':'d1'}]"

/* d1 is evicted at about 27 s, and repair starts repair_grace later. */
static void changed_settings_apply_after_the_restart(void **state)
{
    (void)state;
    run(LOSES_D1(""), SIM_PASS);
    assert_in_range(transfers("repairs", "first_at_ms"), 36000, 38000);
    const json_int_t one_at_a_time_ms = transfers("repairs", "last_at_ms") - transfers("repairs", "first_at_ms");

    /* The second change keeps the first, and the checker `limits` accepts the higher limit. */
    run(LOSES_D1("{'at':'2s'," RESTART("'repair_grace':'3s'") ",{'at':'9s'," RESTART("'repair_total':8") ","),
        SIM_PASS);
    assert_in_range(transfers("repairs", "first_at_ms"), 29000, 31000);
    assert_true(2 * (transfers("repairs", "last_at_ms") - transfers("repairs", "first_at_ms")) < one_at_a_time_ms);
}

/* Right after its restart, the metadata server knows no active server, so no block seems to need a replica. */
static void a_metadata_restart_does_not_count_as_full_replication(void **state)
{
    (void)state;
    run("'duration':'20s','cluster':{'data':5,'holds':{'files':10,'file':'10KB'},'config':{'repair_grace':'30s'}},"
        "'faults':[{'at':'1s','crash':'d1'},{'at':'5s','crash':'meta','for':'2s'}],"
        "'expect':[{'replicated':'all','by':'15s'}]",
        SIM_FAIL);
    reports("are under-replicated on 4 active servers");
}

#define AUTH_DIES(duration, promotion) \
    "'duration':'5m','cluster':{'data':3,'auth':2,'config':{'follow_limit':'15s'}},'workload':[{'at':'1s','put':'x'}," \
    "{'at':'10s','login':true,'id':'early'},{'at':'25s','login':true,'id':'late'}]," \
    "'faults':[{'at':'5s','crash':'auth','for':'" duration "'}" promotion "]," \
    "'expect':[{'operation':'early','is':'OK'},{'operation':'late','is':'OK'}]"

static void a_secondary_auth_server_outlasts_its_limit_only_if_promoted(void **state)
{
    (void)state;
    run(AUTH_DIES("295s", ""), SIM_FAIL);
    reports("expectations 1 of 2 met");
    reports("late ended with ");
    run(AUTH_DIES("25s", ",{'at':'15s','promote':'auth2'}"), SIM_PASS);
    assert_false(auth_is_up); /* the old primary has returned and exited */
}

#define STALLS(expectation) \
    "'duration':'30s','cluster':{'data':4,'config':{'repair_grace':'1s','ack':'all'}}," \
    "'workload':[{'at':'1s','repeat':'1s','put':'{n}'}]," \
    "'faults':[{'at':'7.5s','crash':'meta','for':'4s'},{'at':'20.5s','crash':'d1'}],'expect':[{" expectation "}]"

static void fails_between(const char *keys, json_int_t first_ms, json_int_t last_ms)
{
    run(keys, SIM_FAIL);
    assert_in_range(number_in("expectations", 0, "at_ms"), first_ms, last_ms);
}

static void a_failed_expectation_has_the_time_at_which_it_went_wrong(void **state)
{
    (void)state;
    fails_between(STALLS("'operations':'put','longest_gap':'3s'"), 8000, 8000);
    fails_between(STALLS("'operations':'put','within':'1s'"), 8000, 8000);
    fails_between(STALLS("'evicted':'d2','to':'6s'"), 6000, 6000);
    fails_between(STALLS("'event':'crashed','at_least':1,'to':'6s'"), 6000, 6000);
    fails_between(STALLS("'event':'crashed','at_most':0"), 7500, 7500);
    fails_between(STALLS("'repairs':{'at_most':0}"), 22000, 25000);
    fails_between(STALLS("'readable':'missing','at':'5s'"), 5000, 5000);
}

static void an_expectation_reports_the_refusals_in_its_window(void **state)
{
    (void)state;
    run("'duration':'6s','workload':[{'at':'1s','put':'a'},{'at':'2s','get':'a'},"
        "{'at':'1s','repeat':'1s','until':'4s','get':'missing'}],"
        "'expect':[{'operations':'get','succeed':1,'from':'1500ms'},{'operations':'put','succeed':1}]",
        SIM_PASS);
    reports("1 of 1 get succeeded; not counted: 3 refused with a correct error\n");
    reports("1 of 1 put succeeded\n");
}

static void the_summary_omits_dead_disks_and_counts_files_of_mounts(void **state)
{
    (void)state;
    run("'duration':'10s','cluster':{'data':4,'capacity':'1GB','block_files':true},'faults':[{'at':'1s','crash':'d2'}],"
        "'workload':[{'at':'5s','put':'a','size':'20MB'},{'at':'5s','edit':'b','size':'1KB'}]",
        SIM_PASS);
    reports("disks        2 % (");
    reports("; 2 files read back");
}

static void a_refused_command_has_its_reason(void **state)
{
    (void)state;
    run("'duration':'10s','faults':[{'at':'1s','set':{'replication':7}}]", SIM_VACUOUS);
    reports("never took effect: REFUSED: change replication: the cluster has fewer data servers");
}

#define RESTORE \
    "'workload':[{'at':'1s','put':'old'},{'at':'6s','put':'new'},{'at':'40s','get':'old'}," \
    "{'at':'40s','get':'new','id':'n'}]," \
    "'faults':[{'at':'10s','start_on':{'host':'meta','disk':'older','taken':'5s','restored':true}}]"

static void a_file_newer_than_the_backup_is_not_found(void **state)
{
    (void)state;
    run(RESTORE ",'expect':[{'operation':'n','is':'NOT_FOUND'},{'lost':'new'}]", SIM_PASS);
    reports("failed: 1 NOT_FOUND");
    assert_null(strstr(report, "  note "));
}

static void limits_of_the_model_are_noted(void **state)
{
    (void)state;
    run("'cluster':{'metadata':3}," RESTORE, SIM_PASS);
    reports("does not roll back etcd");
    run("'cluster':{'scale':100},'workload':[{'at':'1s','put':'a'}]", SIM_PASS);
    reports("latencies under load");
    run("'cluster':{'capacity':'1TB','scale':10000,'holds':{'files':1,'file':'900MB','block':'900MB'}}", SIM_PASS);
    reports("false timeouts");
    run("'cluster':{'capacity':'1TB','scale':10000,'holds':{'files':1,'file':'800MB','block':'800MB'},"
        "'block_files':true}",
        SIM_PASS);
    assert_null(strstr(report, "  note "));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_newer_than_the_backup_is_not_found),
        cmocka_unit_test(limits_of_the_model_are_noted),
        cmocka_unit_test(a_refused_command_has_its_reason),
        cmocka_unit_test(the_summary_omits_dead_disks_and_counts_files_of_mounts),
        cmocka_unit_test(an_expectation_reports_the_refusals_in_its_window),
        cmocka_unit_test(the_leader_is_whoever_leads_when_the_fault_starts),
        cmocka_unit_test(an_isolated_leader_leads_until_it_is_replaced),
        cmocka_unit_test(the_standby_is_another_server),
        cmocka_unit_test(a_handover_adds_no_term),
        cmocka_unit_test(a_vacuous_run_names_its_cause),
        cmocka_unit_test(an_upgrade_needs_a_later_restart),
        cmocka_unit_test(a_trigger_can_wait_for_a_role),
        cmocka_unit_test(a_single_metadata_server_is_the_leader),
        cmocka_unit_test(balance_is_judged_at_its_deadline),
        cmocka_unit_test(moves_are_reported_apart_from_repairs),
        cmocka_unit_test(changed_settings_apply_after_the_restart),
        cmocka_unit_test(a_metadata_restart_does_not_count_as_full_replication),
        cmocka_unit_test(a_secondary_auth_server_outlasts_its_limit_only_if_promoted),
        cmocka_unit_test(a_failed_expectation_has_the_time_at_which_it_went_wrong),
    };

    return cmocka_run_group_tests(tests, NULL, forget_run);
}
