/* A scenario about S3 passes only if each step was sent and got its status, and each key had an effect. */
#include "core/base/mem.h"
#include "sim/run/run.h"
#include "sim/s3/s3.h"
#include "sim/scenario/scenario_write.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* The first step is on line 2, and the others are on line 3. */
#define STEPS_WITH(keys, steps) "'s3': {" keys "'steps': [\n{'at': '1s', 'put': 'k', 'id': 'v'}\n" steps "]}"
#define STEPS(steps) STEPS_WITH("", ", " steps)
#define FAULT(keys) ", 'faults': [{" keys "}]"
#define EXPECT(keys) ", 'expect': [{" keys "}]"

/* The keys have single quotes. */
static enum dfs_status read_keys(const char *keys, struct sim_scenario *scenario, struct dfs_conf_error *ret_error)
{
    char text[2048];

    (void)snprintf(text, sizeof text, "{'dfs_scenario': 1, 'cluster': {'data': 3, 'clients': 1}, %s%s}",
                   strstr(keys, "'settle'") == NULL ? "'duration': '8s', " : "", keys);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return sim_scenario_read(scenario, "test", text, strlen(text), 1, ret_error);
}

static void is_refused(const char *keys, const char *words)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;

    if (read_keys(keys, &scenario, &error) == DFS_OK || strstr(error.text, words) == NULL)
        fail_msg("%s: %s", keys, error.text);
    sim_scenario_close(&scenario);
}

/* `words` must be in the reason, or in the first violation. */
static struct sim_s3_counts ends_with(const char *keys, enum sim_verdict_kind verdict, const char *words)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;

    if (read_keys(keys, &scenario, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});

    sim_run_go(run);
    const char *message = run->violations[0].message;
    const struct sim_s3_counts counts = sim_s3_counts(run->s3);

    if (run->verdict != verdict || (strstr(run->reason, words) == NULL && strstr(message, words) == NULL))
        fail_msg("%s: %s: %s %s", keys, sim_verdict_name(run->verdict), run->reason, message);
    sim_run_free(run);
    sim_scenario_close(&scenario);
    return counts;
}

static void impossible_steps_are_refused(void **state)
{
    (void)state;
    is_refused(STEPS("{'at': '8s', 'get': 'k'}"), "test:3: key \"s3.steps[1].at\": is not before the end");
    is_refused(STEPS("{'at': '2s', 'repeat': '1s', 'until': '9s', 'get': 'k'}"), "is not before the end");
    is_refused(STEPS("{'at': '2s', 'repeat': '1m', 'get': 'k'}"), "no time for a second request");
    is_refused(STEPS("{'at': '0s', 'put': 'k'}"), "at least 500ms");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'version': 'w'}"), "no S3 step has the \"id\" \"w\"");
    is_refused(STEPS("{'at': '1s', 'get': 'k', 'version': 'v'}"), "line 2 creates this version too late");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'id': 'g'}, {'at': '3s', 'get': 'k', 'version': 'g'}"), "no version");
    is_refused(STEPS("{'at': '2s', 'put': 'j'}, {'at': '3s', 'get': 'j', 'version': 'v'}"), "another key");
    is_refused(STEPS("{'at': '2s', 'put': 'k', 'id': 'v'}"), "duplicates the id of the step on line 2");
    is_refused(STEPS("{'at': '2s', 'get': 'K', 'status': 404}"), "no S3 step stores this key");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'gateway': 'g3'}"), "g3 does not exist");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'status': 'OK'}"), "expected an HTTP status");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'put': 'k'}"), "cannot be combined");
    is_refused(STEPS("{'at': '2s', 'put': 'k{n}'}"), "no placeholders");
}

static void keys_without_effect_are_refused(void **state)
{
    (void)state;
    is_refused(STEPS("{'at': '2s', 'put': 'k', 'retention': 'governance'}"), "needs a period");
    is_refused(STEPS("{'at': '2s', 'put': 'k', 'for': '1h'}"), "requires the \"retention\"");
    is_refused(STEPS("{'at': '2s', 'get': 'k', 'legal_hold': true}"), "requires \"put\" or \"lock\"");
    is_refused(STEPS("{'at': '2s', 'delete': 'k', 'bypass': true}"), "requires \"delete\" with \"version\"");
    is_refused(STEPS("{'at': '2s', 'lock': 'k'}"), "needs either");
    is_refused(STEPS_WITH("'flaws': 0.5, ", ""), "only to random requests");
    is_refused(STEPS_WITH("'remove_key': '2s', ", ""), "only random requests use that access key");
    is_refused("'s3': {'remove_key': '8s'}", "is not before the end");
    is_refused("'s3': {'programs': 5}", "need a mount");
    is_refused("'s3': {'requests': 0}", "would get no request");
}

static void a_wrong_status_fails(void **state)
{
    (void)state;
    (void)ends_with(STEPS("{'at': '2s', 'delete': 'k', 'version': 'v', 'status': [403, 404]}"), SIM_FAIL,
                    "line 3: the delete of version v of \"k\" returned 204; expected 403 or 404");
    (void)ends_with(STEPS("{'at': '2s', 'delete': 'k'}, {'at': '3s', 'get': 'k'}"), SIM_FAIL, "404 NoSuchKey");
    (void)ends_with(STEPS("{'at': '2s', 'put': 'k', 'retention': 'compliance', 'for': '1h'}"), SIM_FAIL,
                    "retention_max");
    (void)ends_with(STEPS("{'at': '3s', 'get': 'k'}") FAULT("'at': '3001ms', 'crash': 'g1'"), SIM_FAIL,
                    "no complete response");
    (void)ends_with(STEPS("{'at': '3s', 'get': 'k'}") FAULT("'at': '2s', 'pause': 'g1'"), SIM_FAIL, "no response");
    (void)ends_with(STEPS_WITH("'within': '1ms', ", ""), SIM_FAIL, "exceeds \"within\"");
}

static void a_step_that_is_not_sent_is_vacuous(void **state)
{
    (void)state;
    (void)ends_with(STEPS("{'at': '2s', 'repeat': '1s', 'get': 'k'}")
                        FAULT("'at': '4500ms', 'crash': 'g1', 'for': '1s'"),
                    SIM_VACUOUS, "line 3 (get) was not sent: at 5.000 s g1 was down");
    (void)ends_with(STEPS("{'at': '3s', 'get': 'k', 'status': 'any'}") FAULT("'at': '2s', 'crash': 'g1'"), SIM_VACUOUS,
                    "never succeeded");
    (void)ends_with(STEPS("{'at': '1001ms', 'get': 'k', 'version': 'v'}"), SIM_VACUOUS, "line 2 had not returned");
    (void)ends_with(STEPS_WITH("", "") FAULT("'at': '0s', 'pause': 'meta', 'for': '2s'"), SIM_VACUOUS, "the bucket");
}

static void a_key_that_had_no_effect_is_vacuous(void **state)
{
    (void)state;
    (void)ends_with("'s3': {'requests': 20, 'remove_key': '7500ms'}" FAULT("'at': '6s', 'crash': 'auth', 'for': '2s'"),
                    SIM_VACUOUS, "no access key was removed");
    (void)ends_with("'s3': {'requests': 0, 'vault_requests': 1}", SIM_VACUOUS, "no version was stored");
    (void)ends_with(STEPS_WITH("'within': '1s', ", "") FAULT("'at': '0s', 'crash': 'g2'"), SIM_VACUOUS, "\"within\"");
}

#define OUTAGE FAULT("'at': '4s', 'crash': 'gateways', 'for': '3s'")
#define ALL_SUCCEED EXPECT("'operations': 's3', 'succeed': 1")

static void all_requests_count(void **state)
{
    (void)state;
    const struct sim_s3_counts counts = ends_with(
        STEPS("{'at': '2s', 'repeat': '1s', 'get': 'k'}, {'at': '3s', 'delete': 'k', 'version': 'v', 'status': "
              "403}, {'at': '2s', 'lock': 'k', 'legal_hold': true}") ALL_SUCCEED,
        SIM_PASS, "");

    assert_int_equal(counts.accepted, 9); /* with the creation of the bucket */
    assert_int_equal(counts.refused, 1);
    assert_int_equal(counts.failed + counts.uncertain, 0);
    assert_int_equal(counts.objects, 1);
    assert_true(ends_with("'s3': {'requests': 0, 'vault_requests': 60}" ALL_SUCCEED, SIM_PASS, "").accepted > 20);
    assert_true(ends_with("'s3': {'requests': 0, 'site_requests': 60}" ALL_SUCCEED, SIM_PASS, "").accepted > 20);
    (void)ends_with("'s3': {'requests': 0, 'vault_requests': 60}" OUTAGE ALL_SUCCEED, SIM_FAIL, "");
    (void)ends_with("'s3': {'requests': 0, 'site_requests': 60}" OUTAGE ALL_SUCCEED, SIM_FAIL, "");
    (void)ends_with(STEPS("{'at': '2s', 'repeat': '1s', 'get': 'k', 'status': 'any'}") OUTAGE ALL_SUCCEED, SIM_FAIL,
                    "");
}

static void only_a_named_status_covers_a_failure(void **state)
{
    (void)state;
    (void)ends_with(STEPS("{'at': '3s', 'put': 'k', 'status': 503}") FAULT("'at': '2s', 'crash': 'data', 'for': '3m'")
                        EXPECT("'verified': 'all'") ", 'settle': '10m'",
                    SIM_PASS, "");
    (void)ends_with(STEPS("{'at': '2s', 'repeat': '1s', 'get': 'k', 'status': 'any'}")
                        OUTAGE EXPECT("'verified': 'all'"),
                    SIM_FAIL, "");
}

static void steps_are_written_as_they_were_read(void **state)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario first;
    struct sim_scenario second;

    (void)state;
    assert_int_equal(
        read_keys(STEPS("{'at': '2s', 'put': 'k', 'size': '0B', 'retention': 'compliance', 'for': '1h', 'status': 400},"
                        "{'at': '3s', 'lock': 'k', 'version': 'v', 'retention': 'none', 'bypass': true},"
                        "{'at': '4s', 'lock': 'k', 'legal_hold': false, 'gateway': 'g2', 'status': [200, 503]},"
                        "{'at': '5s', 'repeat': '1s', 'until': '2m', 'head': 'k', 'status': 'any'}") ", 'settle': '1m'",
                  &first, &error),
        DFS_OK);
    assert_true(first.duration_ns > 120 * (int64_t)DFS_SECONDS);
    char *text = sim_scenario_text(&first);

    if (sim_scenario_read(&second, "test", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    assert_int_equal(second.s3.requests + second.s3.programs, 0);
    assert_int_equal(second.s3.steps_count, 5);
    for (size_t i = 0; i < second.s3.steps_count; i++)
        second.s3.steps[i].line = first.s3.steps[i].line;
    assert_memory_equal(first.s3.steps, second.s3.steps, sizeof first.s3.steps);
    dfs_free(text);
    sim_scenario_close(&first);
    sim_scenario_close(&second);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(impossible_steps_are_refused),
        cmocka_unit_test(keys_without_effect_are_refused),
        cmocka_unit_test(a_wrong_status_fails),
        cmocka_unit_test(a_step_that_is_not_sent_is_vacuous),
        cmocka_unit_test(a_key_that_had_no_effect_is_vacuous),
        cmocka_unit_test(all_requests_count),
        cmocka_unit_test(only_a_named_status_covers_a_failure),
        cmocka_unit_test(steps_are_written_as_they_were_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
