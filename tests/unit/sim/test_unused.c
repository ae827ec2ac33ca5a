/* A scenario means what it says: etcd shares the faults of its hosts, and nothing goes unused in a pass. */
#include "tests/unit/base/check.h"

#include "sim/report/html_parts.h"
#include "sim/report/report.h"

#include <stdlib.h>
#include <string.h>

/* `keys` has single quotes. */
static enum dfs_status read_keys(struct sim_scenario *scenario, const char *keys, struct dfs_conf_error *ret_error)
{
    char text[2048];

    (void)snprintf(text, sizeof text, "{'dfs_scenario':1,'duration':'20s',%s}", keys);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return sim_scenario_read(scenario, "story", text, strlen(text), 1, ret_error);
}

static struct sim_run *run_keys(struct sim_scenario *scenario, const char *keys)
{
    struct dfs_conf_error error = {.text = ""};

    if (read_keys(scenario, keys, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(scenario, &(struct sim_run_options){.seed = 1});

    sim_run_go(run);
    return run;
}

static void reports(const char *keys, const char *const *phrases)
{
    struct sim_scenario scenario;
    struct sim_run *run = run_keys(&scenario, keys);
    json_t *result = sim_run_json(run);
    char *report = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&report, &bytes);

    sim_report_run(out, result, "");
    assert_int_equal(fclose(out), 0);
    for (; *phrases != NULL; phrases++) {
        if (strstr(report, *phrases) == NULL)
            fail_msg("expected \"%s\" in:\n%s", *phrases, report);
    }
    free(report);
    json_decref(result);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

static void refuses(const char *keys, const char *phrase)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error = {.text = ""};

    if (read_keys(&scenario, keys, &error) == DFS_OK || strstr(error.text, phrase) == NULL)
        fail_msg("expected \"%s\" for %s, found \"%s\"", phrase, keys, error.text);
    sim_scenario_close(&scenario);
}

#define REPORTS(keys, ...) reports(keys, (const char *const[]){__VA_ARGS__, NULL})
#define PASS "seed 1: pass"
#define FAIL "seed 1: fail"
#define VACUOUS "seed 1: vacuous"

#define CLUSTER(keys) "'cluster':{'data':3,'clients':1," keys "},"
#define PUT "{'at':'1s','put':'a','size':'1KB'}"
#define WRITES "'workload':[{'at':'3s','repeat':'500ms','put':'f{n}','size':'1KB'}],"
#define WITHIN(time) "'expect':[{'operations':'put','within':'" time "'},{'verified':'all'}]"
#define OUTAGE(keys) WRITES "'faults':[{'at':'4s','for':'14s'," keys "}]," WITHIN("11s")

/* The leader and one standby in sync remain, so only etcd decides whether there is a failover. */
#define THREE_OF_FIVE "['meta','meta4','meta5']"

static void etcd_stops_with_most_of_its_hosts(void **state)
{
    (void)state;
    REPORTS(CLUSTER("'metadata':5") OUTAGE("'crash':" THREE_OF_FIVE), FAIL, "on meta, meta2, meta3, meta4, meta5");
    REPORTS(CLUSTER("'metadata':5") OUTAGE("'pause':" THREE_OF_FIVE), FAIL);
    REPORTS(CLUSTER("'metadata':5") OUTAGE("'crash':['leader','spare']"), PASS);
    REPORTS(CLUSTER("'metadata':5,'journal':{'external':true}") OUTAGE("'crash':" THREE_OF_FIVE), PASS, "external");
    REPORTS(CLUSTER("'metadata':5,'zones':2,'hosts':[{'host':'data','zone':'zone-0'},{'host':" THREE_OF_FIVE
                    ",'zone':'zone-1'}]") OUTAGE("'crash':'zone-1'"),
            FAIL);
}

static void etcd_shares_the_network_of_its_hosts(void **state)
{
#define APART "'partition':[['meta'],['meta4'],['meta5'],['rest']]"
#define CUT \
    WRITES "'faults':[{'at':'3s','link':{'from':['meta4','meta5'],'to':'all','loss':1},'for':'15s'}," \
           "{'at':'5s','crash':'meta','for':'13s'}]," WITHIN("11s")
    (void)state;
    REPORTS(CLUSTER("'metadata':5") OUTAGE(APART), FAIL);
    REPORTS(CLUSTER("'metadata':5,'journal':{'external':true}") OUTAGE(APART), PASS);
    REPORTS(CLUSTER("'metadata':3") OUTAGE("'partition':[['leader'],['rest']]"), PASS);
    REPORTS(CLUSTER("'metadata':5") CUT, FAIL);
    REPORTS(CLUSTER("'metadata':5,'journal':{'external':true}") CUT, PASS);
    REPORTS(CLUSTER("'metadata':5") OUTAGE("'link':{'from':['meta4','meta5'],'to':'all','loss':1}"), PASS);
}

static void two_servers_have_a_witness(void **state)
{
#define PAIR "'metadata':2,'hosts':[{'host':'meta','machine':'a'},{'host':'meta2','machine':'b'}]"
    (void)state;
    REPORTS(CLUSTER(PAIR) OUTAGE("'crash':'machine:a'"), PASS, "on meta, meta2, a witness");
    REPORTS(CLUSTER(PAIR ",'journal':{'machines':['a','b']}") OUTAGE("'crash':'machine:a'"), FAIL);
    REPORTS(CLUSTER(PAIR ",'journal':{'machines':['a','b','c'],'down':1}") OUTAGE("'crash':'machine:a'"), FAIL);
}

static void the_standby_is_in_sync(void **state)
{
#define HANGS(role) \
    CLUSTER("'metadata':3") \
    "'workload':[{'at':'14s','repeat':'50ms','until':'17s','put':'f{n}','size':'1KB'}]," \
    "'faults':[{'at':'3s','crash':'meta2','for':'2s'},{'at':'15s','pause':'" role "','for':'2s'}]," \
    "'expect':[{'operations':'put','within':'100ms','from':'14s'}]"
    (void)state;
    REPORTS(HANGS("standby"), FAIL, "pause (line 1): meta3", "in sync: meta2 from 1.", ", then meta3 from 3.");
    REPORTS(HANGS("spare"), PASS, "pause (line 1): meta2", "stream       from 1.");
    REPORTS(CLUSTER("'metadata':3") WRITES "'faults':[{'at':'5s','crash':['d1','spare','spare'],'for':'1s'}]", VACUOUS,
            "fault 1 (line 1, crash) names the role \"spare\", which no server had");
    refuses(CLUSTER("'metadata':2") "'faults':[{'at':'5s','crash':'spare'}]", "at least three metadata servers");
}

#define CODING(after, faults) \
    "'cluster':{'data':6,'clients':1,'config':{'erasure_after':'" after "'}}," \
    "'workload':[{'at':'1s','put':'cold','size':'500KB'}],'faults':[{'at':'2s','storage':'coded'}" faults "]"
/* Missing shards then stay missing. */
#define NO_REPAIR ",{'at':'16s','disk_full':'data'}"

static void faults_must_meet_coded_blocks(void **state)
{
#define EARLY ",{'at':'3s','crash':'d1','for':'1s'}"
#define LATE ",{'at':'18s','crash':'d1','for':'1s'}"
    (void)state;
    REPORTS(CODING("8s", EARLY), VACUOUS, "fault 2 (line 1, crash) met no coded block", "coded blocks: 0");
    REPORTS(CODING("1s", LATE), PASS, "coded blocks: 1", "label coded", "with 6 of 6 shards intact");
    REPORTS(CODING("8s", EARLY LATE), PASS, "unchecked    fault 2 (line 1, crash) met no coded block");
    REPORTS(CODING("1s", NO_REPAIR ",{'at':'18s','crash':'d1'}"), "5 of 6 shards intact");
    REPORTS("'cluster':{'data':7,'hosts':[{'host':'d7','joins':'15s'}],'config':{'erasure_after':'1s'}},"
            "'workload':[{'at':'1s','put':'cold','size':'500KB'}],'expect':[{'coded':'all','by':'14s'}],"
            "'faults':[{'at':'2s','storage':'coded'},{'at':'18s','crash':'d7','for':'1s'}]",
            VACUOUS, "coded blocks: 0");
    REPORTS(CODING("8s", "") ",'expect':[{'coded':'cold','by':'5s'}]", FAIL, "0 of 1 blocks were coded at 5.000 s");
    REPORTS(CODING("1s", "") ",'expect':[{'coded':'all','by':'18s'}]", PASS, "1 of 1 blocks were coded");
    REPORTS(CODING("1s", "") ",'expect':[{'coded':'other','by':'18s'}]", FAIL, "no block had been stored");
}

static void reads_must_meet_coded_blocks(void **state)
{
#define READS(path, kind) \
    "'cluster':{'data':6,'clients':1,'config':{'erasure_after':'1s'}}," \
    "'workload':[{'at':'1s','put':'cold','size':'500KB'}," PUT ",{'at':'18s','get':'" path "'}]," \
    "'faults':[{'at':'2s','storage':'coded'},{'at':'17s','crash':'d1','for':'2s'}]," \
    "'expect':[{'operations':'" kind "'},{'verified':'all'}]"
    (void)state;
    REPORTS(READS("cold", "get"), PASS);
    REPORTS(READS("a", "get"), FAIL, "covers no read of a coded block");
    REPORTS(READS("a", "all"), FAIL, "covers no read of a coded block");
}

/* Compares the figures of the last sample after its time and its servers: lost, under, over, whole coded, coded. */
static void page_counts(const char *keys, const char *expected)
{
    struct sim_scenario scenario;
    struct sim_run *run = run_keys(&scenario, keys);
    struct sim_html_blocks *blocks = sim_html_blocks_new(run);

    sim_html_blocks_look(blocks);
    json_t *samples = sim_html_blocks_samples(blocks);

    for (size_t i = 0; expected[i] != '\0'; i++)
        assert_int_equal(json_integer_value(json_array_get(json_array_get(samples, 0), 2 + i)), expected[i] - '0');
    json_decref(samples);
    sim_html_blocks_free(blocks);
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

static void the_page_counts_shards(void **state)
{
    (void)state;
    page_counts(CODING("1s", ""), "00011");
    page_counts(CODING("1s", NO_REPAIR ",{'at':'18s','crash':['d1','d2']}"), "01001");
    page_counts(CODING("1s", ",{'at':'18s','crash':['d1','d2','d3']}"), "11001");
}

static void times_after_the_end_are_refused(void **state)
{
#define AFTER "the scenario ends at 20s"
    (void)state;
    refuses("'workload':[{'at':'1s','repeat':'5s','until':'10m','put':'a'}]", AFTER);
    refuses("'workload':[{'to':'21s','rate':1,'paths':1,'mix':{'put':1}}]", AFTER);
    refuses("'faults':[{'at':'15s','crash':'d1','for':'6s'}]", AFTER);
    refuses("'faults':[{'at':'1s','repeat':'5s','until':'1m','crash':'d1','for':'1s'}]", AFTER);
    refuses("'faults':[{'random':{'kinds':['crash'],'count':2,'to':'1m'}}]", AFTER);
    refuses("'faults':[{'random':{'kinds':['crash'],'count':2},'to':'1m'}]", AFTER);
    refuses("'expect':[{'operations':'put','to':'10m'}]", AFTER);
    refuses("'expect':[{'event':'evicted','at_most':0,'to':'10m'}]", "the latest end of the run");
    refuses("'cluster':{'hosts':[{'host':'d1','protocol':9,'upgraded':'30s'}]}", AFTER);
    refuses("'operator':{'features':'30s'}", AFTER);
    REPORTS("'workload':[" PUT "],'faults':[{'on':{'event':'put_acknowledged'},'pause':'d1','for':'1m'}]", VACUOUS,
            "instead of 60.000 s");
}

static void keys_without_effect_are_refused(void **state)
{
#define WITH(keys) CLUSTER(keys) "'workload':[" PUT "]"
    (void)state;
    refuses(WITH("'stream':true"), "requires three metadata servers");
    refuses(WITH("'stream':true,'metadata':2"), "requires three metadata servers");
    refuses(WITH("'stream_pair':true"), "one metadata server");
    refuses(WITH("'journal':{'external':true}"), "one metadata server");
    refuses(WITH("'erasure':true"), "nothing is stored as coded");
    refuses(WITH("'config':{'erasure_after':'1s'}"), "nothing is stored as coded");
    refuses(WITH("'auth_handover':true,'auth':2,'metadata':3"), "control_hosts");
    refuses(WITH("'mounts':1,'mount':{'write_behind':true}"), "no step uses a mount");
    refuses(WITH("'sites':1") ",'network':{'between_sites':{'latency':'9ms'}}", "one site");
    refuses("'faults':[{'at':'1s','storage':'fast'}]", "no data server is fast");
    refuses("'expect':[{'coded':'all','by':'5s'}]", "nothing is stored as coded");
    refuses("'expect':[{'event':'failover','at_most':0}]", "one metadata server");
}

static void features_that_no_fault_meets_are_vacuous(void **state)
{
#define NO_PRIMARY(steps) \
    CLUSTER("'auth':2") "'workload':[" PUT steps "],'faults':[{'at':'5s','crash':'auth','for':'12s'}]"
#define FAST(at) \
    "'cluster':{'data':6,'hosts':[{'host':['d4','d5','d6'],'fast':true}]},'workload':[{'at':'3s','put':'a'}]," \
    "'faults':[{'at':'" at "','storage':'fast'},{'at':'10s','crash':'d4','for':'1s'}]"
    (void)state;
    REPORTS(NO_PRIMARY(""), VACUOUS, "no client asked auth2");
    REPORTS(CLUSTER("'auth':2") "'workload':[" PUT
                                "],'faults':[{'at':'5s','crash':'auth'},{'at':'6s','promote':'auth2'}]",
            VACUOUS, "no client asked auth2");
    REPORTS(CLUSTER("'auth':2") "'workload':[" PUT "],'faults':[{'at':'5s','crash':'auth2','for':'5s'}]", VACUOUS,
            "nobody logged in afterward");
    REPORTS(NO_PRIMARY(",{'at':'7s','login':'c1'}"), PASS, "auth2        1 request");
    REPORTS(CLUSTER("'metadata':3,'stream':true") WRITES "'faults':[{'at':'0s','crash':'spare'}]", VACUOUS);
    REPORTS(CLUSTER("'metadata':3,'stream':true") WRITES "'faults':[{'at':'0s','crash':'d1','for':'1s'}]", VACUOUS,
            "before the journal was streamed");
    REPORTS(FAST("2s"), PASS, "1 of 1 blocks have a replica on a fast server");
    REPORTS(FAST("15s"), VACUOUS, "met no block with the label fast");
    REPORTS(CLUSTER("'hosts':[{'host':'data','protocol':9,'upgraded':'1s'}]") WRITES
            "'faults':[{'at':'5s','crash':'d1','for':'1s'}]",
            VACUOUS, "d2 was not upgraded");
}

static void faults_must_meet_the_workload(void **state)
{
#define PAUSED(fault) \
    CLUSTER("'metadata':3") \
    "'workload':[{'at':'3s','repeat':'1s','until':'4s','put':'f{n}'},{'at':'15s','repeat':'1s','put':'g{n}'}]," \
    "'faults':[{'at':'5s'," fault "}],'expect':[{'operations':'put','within':'1s'}]"
#define STEPS(fault) "'s3':{'steps':[{'at':'2s','put':'k'}]},'faults':[{'at':'5s','for':'1s','crash':'" fault "'}]"
    (void)state;
    REPORTS(PAUSED("'crash':'leader'"), VACUOUS, "no put that could succeed was attempted during fault 1");
    REPORTS(CLUSTER("'metadata':3") WRITES "'faults':[{'at':'5s','hand_over':'meta'}]", VACUOUS, "already the leader");
    REPORTS(CLUSTER("'metadata':3") WRITES "'faults':[{'at':'5s','hand_over':'meta2'}]", PASS);
    REPORTS(WRITES "'faults':[{'at':'5s','crash':'c2','for':'1s'}]", VACUOUS, "that no step or request uses");
    REPORTS(STEPS("g2"), VACUOUS, "that no step or request uses");
    REPORTS(STEPS("d1"), "unchecked    no S3 step was sent after fault 1");
    REPORTS("'s3':{'steps':[{'at':'2s','put':'k'},{'at':'8s','get':'k'}]},"
            "'faults':[{'at':'4s','crash':'d1','for':'1s'},{'at':'12s','crash':'meta','for':'1s'}]",
            "unchecked    no S3 step was sent after fault 2");
#define USING(gateway) \
    "'s3':{'steps':[{'at':'2s','put':'k','gateway':'g2'},{'at':'8s','get':'k','gateway':'" gateway "'}]}," \
    "'faults':[{'at':'5s','for':'1s','crash':'g2'}],'expect':[{'verified':'all'}]"
    REPORTS(USING("g1"), FAIL, "no S3 step used the gateway of fault 1");
    REPORTS(USING("g2"), PASS);
    REPORTS("'cluster':{'data':3},'workload':[" PUT
            "],'faults':[{'at':'5s','drain':'d1'}],'expect':[{'verified':'all'}]",
            FAIL, "the drain of d1 has not ended");
}

static void a_bypass_must_meet_a_retention(void **state)
{
#define BYPASS(length) \
    "'cluster':{'config':{'retention_max':'1h'}},'s3':{'steps':[" \
    "{'at':'2s','put':'k','id':'v','retention':'governance','for':'" length "'}," \
    "{'at':'15s','delete':'k','version':'v','bypass':true}]}"
    (void)state;
    REPORTS(BYPASS("5s"), VACUOUS, "bypassed nothing");
    REPORTS(BYPASS("5m"), PASS);
}

static void expected_reads_must_meet_coded_blocks(void **state)
{
#define READS_FROM(time) \
    "'cluster':{'data':6,'config':{'erasure_after':'1s'}}," \
    "'workload':[{'at':'1s','put':'a','size':'500KB'},{'at':'13s','get':'a'},{'at':'19s','get':'a'}]," \
    "'faults':[{'at':'2s','storage':'coded'},{'at':'12s','crash':'d1','for':'2s'}]," \
    "'expect':[{'operations':'get','from':'" time "'},{'verified':'all'}]"
    (void)state;
    REPORTS(READS_FROM("12s"), PASS);
    REPORTS(READS_FROM("16s"), FAIL, "covers no read of a coded block");
}

static void operations_end_in_time(void **state)
{
#define IN_TIME(fault) \
    CLUSTER("'metadata':3") \
    WRITES "'faults':[{'at':'4s','for':'14s'," fault "}]," \
           "'expect':[{'operations':'put','in_time':true}]"
    (void)state;
    REPORTS(IN_TIME("'crash':'leader'"), PASS, "put succeeded in time");
    REPORTS(IN_TIME("'pause':'d1'"), PASS);
    REPORTS(IN_TIME("'pause':['meta','meta2']"), FAIL);
    REPORTS("'workload':[" PUT ",{'at':'3s','get':'a'},{'at':'5s','get':'missing'}],"
            "'faults':[{'at':'4s','pause':'meta','for':'3s'}],'expect':[{'operations':'get','within':'1s'}]",
            FAIL, "1 late");
}

static void the_operator_heals_and_then_fails_hosts(void **state)
{
#define DEAD CLUSTER("'metadata':1") "'workload':[" PUT "],'faults':[{'at':'3s','crash':'d1'}]"
    (void)state;
    REPORTS(DEAD, PASS, "repairs      0 replicas");
    REPORTS(DEAD ",'operator':{'heal':true}", PASS, "repairs      1 replica");
    REPORTS(CLUSTER("'metadata':3") "'workload':[" PUT "],'operator':{'heal':true,'outages':3},"
                                    "'expect':[{'verified':'all'}]",
            PASS);
    REPORTS("'cluster':{'data':1,'replication':1},'workload':[" PUT "],'operator':{'heal':true,'outages':1}",
            "no host was called safe to stop");
    refuses("'operator':{'outages':1}", "heal");
}

static void machines_may_name_shared_hosts(void **state)
{
#define SHARED(hosts) "'cluster':{'data':6,'servers_per_host':2,'hosts':[{'host':" hosts ",'machine':'a'}]},"
    (void)state;
    REPORTS(SHARED("['auth','d1','d2']") WRITES "'faults':[{'at':'5s','crash':'machine:a','for':'1s'}]", PASS,
            "auth, d1, d2, from");
    refuses(SHARED("'d1'") "'workload':[]", "puts d1 and d2 on one host");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(etcd_stops_with_most_of_its_hosts),
        cmocka_unit_test(etcd_shares_the_network_of_its_hosts),
        cmocka_unit_test(two_servers_have_a_witness),
        cmocka_unit_test(the_standby_is_in_sync),
        cmocka_unit_test(faults_must_meet_coded_blocks),
        cmocka_unit_test(reads_must_meet_coded_blocks),
        cmocka_unit_test(the_page_counts_shards),
        cmocka_unit_test(times_after_the_end_are_refused),
        cmocka_unit_test(keys_without_effect_are_refused),
        cmocka_unit_test(features_that_no_fault_meets_are_vacuous),
        cmocka_unit_test(faults_must_meet_the_workload),
        cmocka_unit_test(a_bypass_must_meet_a_retention),
        cmocka_unit_test(expected_reads_must_meet_coded_blocks),
        cmocka_unit_test(operations_end_in_time),
        cmocka_unit_test(the_operator_heals_and_then_fails_hosts),
        cmocka_unit_test(machines_may_name_shared_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
