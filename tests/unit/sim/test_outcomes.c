/* What a result says about outages, missing replicas, snapshots and S3 requests. */
#include "tests/unit/base/check.h"

#include "sim/report/report.h"
#include "sim/run/run.h"

#include <stdlib.h>
#include <string.h>

/* `keys` has single quotes. The report must contain each phrase, or not contain it if it begins with '!'. */
static void reports(const char *keys, const char *const *phrases)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error = {.text = ""};
    char text[2048];
    char *report = NULL;
    size_t bytes = 0;

    (void)snprintf(text, sizeof text, "{'dfs_scenario':1,'duration':'40s','cluster':{'data':3},%s}", keys);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});
    FILE *out = open_memstream(&report, &bytes);

    sim_run_go(run);
    json_t *result = sim_run_json(run);

    sim_report_run(out, result, "");
    assert_int_equal(fclose(out), 0);
    for (; *phrases != NULL; phrases++) {
        const bool is_unwanted = **phrases == '!';

        if ((strstr(report, *phrases + is_unwanted) != NULL) == is_unwanted)
            fail_msg("expected \"%s\" in:\n%s", *phrases, report);
    }
    free(report);
    json_decref(result);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

#define REPORTS(keys, ...) reports(keys, (const char *const[]){__VA_ARGS__, NULL})
#define PASS "seed 1: pass"
#define FAIL "seed 1: fail"
#define PUT "{'at':'1s','put':'d/a','size':'10KB'}"
#define ONE_FILE "'workload':[" PUT "],"

static void readable_states_and_limits_its_wait(void **state)
{
#define READ ONE_FILE "'faults':[{'at':'5s','crash':'data','for':'25s'}],'expect':[{'readable':'all','at':'10s'"
    (void)state;
    REPORTS(READ "}]", PASS, "reading all files at 10.000 s took 2");
    REPORTS(READ ",'within':'5s'}]", FAIL, "d/a was not read within 5 s");
    REPORTS(READ ",'within':'29s'}]", PASS, "!to limit the wait");
}

static void a_fault_without_attempts_is_unchecked(void **state)
{
#define AROUND "'workload':[" PUT ",{'at':'35s','put':'b'}],"
#define GAP "'expect':[{'operations':'put','longest_gap':'5s'}]"
    (void)state;
    REPORTS(AROUND "'faults':[{'at':'6s','crash':'meta','for':'20s'}]," GAP, "seed 1: vacuous",
            "unchecked    no put that could succeed was attempted during fault 1 (crash) from 6.000 s to 26.000 s");
    REPORTS(AROUND "'faults':[{'at':'6s','crash':'meta'},{'at':'26s','restart':'meta'}]," GAP, "6.000 s to 26.000 s");
    REPORTS(AROUND "'faults':[{'at':'6s','crash':'meta','for':'2s'}]," GAP, PASS, "!unchecked");
    REPORTS(AROUND "'faults':[{'at':'6s','crash':'auth','for':'30s'}]," GAP, PASS, "!unchecked");
    REPORTS("'workload':[" PUT
            ",{'at':'9s','put':'d/b'}],'faults':[{'at':'6s','quota':{'directory':'d','files':1},'for':'20s'}]," GAP,
            "the length of that outage is unknown");
}

static void a_stopped_checker_is_unchecked(void **state)
{
#define CALLS "'workload':[{'to':'1s','rate':5,'paths':1,'mix':{'calls':1}}],"
#define RESTORE "'faults':[{'at':'30s','start_on':{'host':'meta','disk':'older','taken':'29s','restored':true}}]"
    (void)state;
    REPORTS(CALLS RESTORE, PASS, "posix_names.lost_changes: System calls are not compared");
    REPORTS(CALLS RESTORE ",'expect':[{'verified':'all'}]", FAIL);
    REPORTS(CALLS "'faults':[{'at':'30s','crash':'meta','for':'1s'}],'expect':[{'verified':'all'}]", PASS);
}

static void missing_and_damaged_replicas_are_stated(void **state)
{
    (void)state;
    REPORTS(ONE_FILE "'faults':[{'at':'3s','crash':['d1','d2']}],'expect':[{'replicated':'all','by':'19s'}]", PASS,
            "!fully repaired", "1 of 3 replicas intact", "blocks have only 1 of 3 replicas");
    REPORTS(ONE_FILE "'faults':[{'at':'3s','crash':'d1'}],'expect':[{'replicated':'all','by':'19s','at_least':3}]",
            FAIL, "only 2 of at least 3 data servers can serve");
    REPORTS(ONE_FILE "'faults':[{'at':'3s','crash':'d1'}],'expect':[{'replicated':'all','by':'19s','at_least':2}]",
            PASS);
    REPORTS(ONE_FILE "'faults':[{'at':'3s','bit_rot':{'host':['d1','d2']}}]", "!fully repaired",
            "1 of 3 replicas intact", "had at most one replica for 37.");
    REPORTS(ONE_FILE "'operator':{'shutdown':true}", PASS, "fully repaired", "!unrepaired");
}

static void the_lag_of_a_mirror_is_measured(void **state)
{
#define MIRROR(keys) \
    "'workload':[{'at':'1s','put':'d/a','size':'1MB'}],'mirror':{'directory':'d','interval':'5s'" keys "},"
#define LAG "'expect':[{'mirror_lag':'6s'"
    (void)state;
    REPORTS(MIRROR("") LAG "}]", PASS, "lag reached 5.0");
    REPORTS(MIRROR(",'bandwidth':'100KB/s'") LAG "}]", FAIL, "lag reached 14.", "before its first complete copy");
    REPORTS(MIRROR(",'bandwidth':'100KB/s'") LAG ",'from':'20s'}]", PASS);
    REPORTS(MIRROR("") "'faults':[{'at':'12s','crash':'meta','for':'12s'}]," LAG "}]", FAIL, "lag reached 1");
    REPORTS(MIRROR("") "'faults':[{'at':'12s','crash':'meta','for':'12s'}]," LAG ",'to':'15s'}]", PASS);
    REPORTS(MIRROR("") "'expect':[{'mirror_lag':'40s'}]", "vacuous", "use a longer");
    REPORTS(ONE_FILE "'mirror':{'interval':'5s'}," LAG "}]", FAIL, "it took no snapshot");
}

static void s3_requests_are_operations(void **state)
{
#define S3 "'s3':{'requests':40,'flaws':0,'size':'3KB'},"
#define OUTAGE S3 "'faults':[{'at':'20s','crash':'gateways'}],"
    (void)state;
    REPORTS(OUTAGE "'expect':[{'verified':'all'}]", FAIL, "failed that no expectation covers", "latency      s3_get");
    REPORTS(OUTAGE "'expect':[{'operations':'s3_put','longest_gap':'5s'}]", FAIL, "no s3_put succeeded from 2");
    REPORTS(OUTAGE "'expect':[{'operations':'s3','to':'19s','within':'1s'}]", PASS, "no expectation covers");
    REPORTS(OUTAGE "'expect':[{'operations':'s3','succeed':0.1}]", PASS, "!no expectation covers");
    REPORTS(S3 "'faults':[{'at':'20s','disk_full':'data'}],'expect':[{'operations':'s3_put'}]", FAIL,
            "!refused, 0 failed");
    REPORTS("'s3':{'requests':40,'flaws':0.5},'expect':[{'operations':'s3','within':'1s'},{'verified':'all'}]", PASS);
}

static void a_fault_explains_a_loss_in_a_snapshot(void **state)
{
    (void)state;
    REPORTS(
        "'workload':[" PUT ",{'at':'2s','snapshot':'.snapshots/s'},{'at':'5s','get':'.snapshots/s/d/a','id':'g'}],"
        "'faults':[{'at':'3s','bit_rot':{'host':'data'}}],'expect':[{'lost':'d/a'},{'operation':'g','is':'DATA_LOST'}]",
        PASS);
}

static void a_version_that_only_a_snapshot_keeps_is_audited(void **state)
{
#define PURGED \
    "'workload':[" PUT ",{'at':'2s','snapshot':'.snapshots/s'},{'at':'3s','remove':'d/a'},{'at':'4s','purge':'d/a'}],"
    (void)state;
    REPORTS(PURGED "'faults':[{'at':'6s','crash':'data'}]", FAIL, "kept by a snapshot", "!trash", "!fully repaired");
    REPORTS(PURGED "'faults':[{'at':'6s','crash':'data','for':'34s'}]", PASS);
    REPORTS(PURGED "'faults':[{'at':'6s','crash':['d1','d2']}]", PASS);
    REPORTS(PURGED "'faults':[{'at':'6s','crash':'meta'}]", "(such as d/a) were not read back");
}

static void a_mount_reads_around_the_life_of_a_snapshot(void **state)
{
    (void)state;
    REPORTS("'workload':[" PUT
            ",{'at':'3s','snapshot':'d/.snapshots/s'},{'at':'5s','delete_snapshot':'d/.snapshots/s'},"
            "{'at':'2s','repeat':'50ms','until':'7s','read':'d/.snapshots/s/a'}]",
            PASS);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readable_states_and_limits_its_wait),
        cmocka_unit_test(a_fault_without_attempts_is_unchecked),
        cmocka_unit_test(a_stopped_checker_is_unchecked),
        cmocka_unit_test(missing_and_damaged_replicas_are_stated),
        cmocka_unit_test(the_lag_of_a_mirror_is_measured),
        cmocka_unit_test(s3_requests_are_operations),
        cmocka_unit_test(a_fault_explains_a_loss_in_a_snapshot),
        cmocka_unit_test(a_version_that_only_a_snapshot_keeps_is_audited),
        cmocka_unit_test(a_mount_reads_around_the_life_of_a_snapshot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
