/*
 * Scenarios against real daemons: which ones are refused, and how the answers of commands are judged. A script replaces
 * the `dfs` command here.
 */
#include "core/base/mem.h"
#include "sim/real/clients.h"
#include "sim/real/form.h"
#include "sim/real/judge.h"
#include "sim/real/mounts.h"
#include "sim/report/report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void read_good(const char *text, struct sim_scenario *scenario)
{
    struct dfs_conf_error error = {.text = ""};

    if (sim_scenario_read(scenario, "test.json", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
}

static void no_form(const char *text, const char *word)
{
    struct sim_scenario scenario;
    struct dfs_why why;

    read_good(text, &scenario);
    assert_int_equal(sim_real_form(&scenario, &why), DFS_BAD_CONFIG);
    if (strstr(why.text, word) == NULL)
        fail_msg("\"%s\" is not in: %s", word, why.text);
    sim_scenario_close(&scenario);
}

static void faults_that_only_the_simulator_can_do_are_refused_with_their_line(void **state)
{
    struct sim_scenario scenario;
    struct dfs_why why;

    (void)state;
    no_form("{\"dfs_scenario\": 1,\n\"faults\": [{\"at\": \"1s\", \"clock\": {\"host\": \"d1\", \"offset\": \"5s\"}}]}",
            "line 2");
    no_form("{\"dfs_scenario\": 1,\n\"faults\": [{\"on\": {\"event\": \"evicted\"}, \"crash\": \"d1\"}]}", "\"on\"");
    no_form("{\"dfs_scenario\": 1,\n\n\"workload\": [{\"at\": \"1s\", \"put\": \"a\", \"token\": \"forged\"}]}",
            "line 3");
    read_good("{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"1s\", \"put\": \"a\"}],"
              "\"faults\": [{\"at\": \"1s\", \"crash\": \"d1\"}]}",
              &scenario);
    assert_int_equal(sim_real_form(&scenario, &why), DFS_OK);
    sim_scenario_close(&scenario);
}

static void several_metadata_servers_are_supported_unless_cut_from_the_journal(void **state)
{
#define CUT(groups) \
    "{\"dfs_scenario\": 1, \"cluster\": {\"metadata\": 2},\n\"faults\": [{\"at\": \"1s\", \"partition\": " groups "}]}"
    struct sim_scenario scenario;
    struct dfs_why why;

    (void)state;
    no_form(CUT("[\"leader\", \"rest\"]"), "line 2: --real cannot separate");
    no_form(CUT("[[\"leader\", \"journal\"], \"rest\"]"), "line 2: --real cannot separate");
    read_good(CUT("[\"d1\", \"rest\"]"), &scenario);
    assert_int_equal(sim_real_form(&scenario, &why), DFS_OK);
    sim_scenario_close(&scenario);
#undef CUT
}

static void unsupported_uses_of_mounts_are_refused(void **state)
{
#define EDIT(rest) "{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"edit\": \"a\"}],\n" rest "}"
    (void)state;
    no_form(EDIT("\"faults\": [{\"at\": \"1s\", \"crash\": \"c1\"}]"), "line 2: --real does not support faults on");
    no_form(EDIT("\"faults\": [{\"at\": \"1s\", \"partition\": [\"d1\", \"rest\"]}]"), "client with a mount");
    no_form(EDIT("\"cluster\": {\"clients\": 64}"), "at most 63 mounts");
    no_form(EDIT("\"cluster\": {\"mount\": {\"unmount\": true}}"), "\"unmount\"");
    no_form(EDIT("\"cluster\": {\"config\": {\"durability\": \"async\"}}"), "\"async\"");
    no_form("{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"calls\": \"a\"}]}", "this step");
    no_form("{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"edit\": \"../a\"}]}", "\"..\"");
#undef EDIT
}

/* A `dfs` script that keeps files under their names. The test decides what `put` and `get` do. */
struct stage {
    struct sim_real_site home; /* folder of the script */
    struct sim_real_site site;
    struct sim_scenario scenario;
    struct sim_real_clients clients;
};

static void stage_open(struct stage *stage, const char *scenario, const char *put, const char *get)
{
    char program[SIM_REAL_PATH_BYTES];
    struct dfs_why why;

    assert_int_equal(sim_real_site_open(&stage->home, "./dfs-sim", &why), DFS_OK);
    sim_real_path(&stage->home, program, "dfs");
    FILE *file = fopen(program, "w");

    assert_non_null(file);
    (void)fprintf(file, "#!/bin/sh\nhere=${0%%/*}\ncase $1 in\nput) %s ;;\nget) %s ;;\nesac\n", put, get);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(program, 0700), 0);
    assert_int_equal(sim_real_site_open(&stage->site, program, &why), DFS_OK);
    read_good(scenario, &stage->scenario);
    sim_real_clients_init(&stage->clients, &stage->site, &stage->scenario, 1);
}

static void stage_run(struct stage *stage)
{
    while (!sim_real_clients_all_answered(&stage->clients) && sim_real_now(&stage->site) < 600 * DFS_SECONDS) {
        sim_real_clients_step(&stage->clients);
        sim_real_clients_wait(&stage->clients);
    }
    assert_true(sim_real_clients_all_answered(&stage->clients));
}

static void stage_close(struct stage *stage)
{
    sim_real_clients_close(&stage->clients);
    sim_scenario_close(&stage->scenario);
    sim_real_site_close(&stage->site);
    sim_real_site_close(&stage->home);
}

static const char *message(const struct stage *stage, size_t number)
{
    return json_string_value(json_object_get(json_array_get(stage->clients.violations, number), "message"));
}

#define TWO_FILES \
    "{\"dfs_scenario\": 1, \"workload\": [" \
    "{\"at\": \"0s\", \"put\": \"a\", \"size\": \"1KB\"}, {\"at\": \"0s\", \"put\": \"b\", \"size\": \"2KB\"}," \
    "{\"at\": \"1s\", \"get\": \"a\", \"id\": \"a\"}, {\"at\": \"1s\", \"get\": \"b\", \"id\": \"b\"}]}"

/* `dfs put` has stored the file, but its answer was lost. So version and file id are unknown, and only the bytes
 * identify it. */
static void files_of_puts_that_timed_out_may_be_read(void **state)
{
    struct stage stage;

    (void)state;
    stage_open(&stage, TWO_FILES,
               "cp \"$3\" \"$here/$4\"; echo \"dfs: put $4: TIMEOUT: no answer in time\" >&2; exit 3",
               "cp \"$here/$2\" \"$3\"");
    stage_run(&stage);
    if (json_array_size(stage.clients.violations) > 0)
        fail_msg("%s", message(&stage, 0));
    assert_int_equal(sim_real_clients_operation(&stage.clients, "a")->status, DFS_OK);
    assert_int_equal(sim_real_clients_operation(&stage.clients, "b")->status, DFS_OK);
    assert_int_equal(stage.clients.ledger.failed[SIM_OP_PUT], 2);
    stage_close(&stage);
}

static void bytes_of_no_put_are_a_violation(void **state)
{
    struct stage stage;

    (void)state;
    stage_open(&stage, TWO_FILES, "cp \"$3\" \"$here/$4\"; echo \"[{\\\"version\\\": 1}]\"",
               "head -c 500 \"$here/$2\" >\"$3\"");
    stage_run(&stage);
    assert_int_equal(json_array_size(stage.clients.violations), 2);
    assert_non_null(strstr(message(&stage, 0), "never written"));
    stage_close(&stage);
}

static void acknowledged_files_that_are_gone_are_found_by_the_audit(void **state)
{
    struct stage stage;

    (void)state;
    stage_open(&stage, "{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"put\": \"a\"}]}",
               "echo \"[{\\\"version\\\": 1}]\"", "echo \"dfs: get $2: UNREACHABLE: no connection\" >&2; exit 3");
    stage_run(&stage);
    assert_int_equal(json_array_size(stage.clients.violations), 0);
    sim_real_clients_audit_begin(&stage.clients);
    sim_real_clients_audit_end(&stage.clients); /* not answered yet */
    assert_int_equal(json_array_size(stage.clients.violations), 1);
    stage_run(&stage);
    sim_real_clients_audit_end(&stage.clients);
    assert_int_equal(json_array_size(stage.clients.violations), 2);
    stage_close(&stage);
}

/* Runs programs in a local directory, which stands for the mounts of c1 and of the audit. */
static void stage_run_programs(struct stage *stage)
{
    char path[SIM_REAL_PATH_BYTES];

    stage_open(stage,
               "{\"dfs_scenario\": 1, \"cluster\": {\"clients\": 1}, \"workload\": ["
               "{\"at\": \"0s\", \"edit\": \"a\", \"size\": \"2MB\"}, {\"at\": \"0s\", \"log\": \"b\"},"
               "{\"at\": \"0s\", \"database\": \"c\"}, {\"at\": \"0s\", \"untar\": \"d\"},"
               "{\"at\": \"0s\", \"rsync\": \"e\"}, {\"at\": \"0s\", \"put\": \"ab\"}]}",
               "cp \"$3\" \"$here/$4\"; echo \"[{\\\"version\\\": 1}]\"", "cp \"$here/$2\" \"$3\"");
    for (uint32_t i = 0; i < 2; i++) {
        sim_real_mount_path(&stage->site, i, path);
        assert_int_equal(symlink(stage->home.top, path), 0);
    }
    stage_run(stage);
    for (unsigned kind = SIM_OP_EDIT; kind <= SIM_OP_DATABASE; kind++)
        assert_int_equal(stage->clients.ledger.ok[kind], 1);
}

static void the_audit_finds_exactly_the_damaged_file_among_those_of_programs(void **state)
{
    static const struct {
        const char *path;
        bool is_unreadable; /* otherwise it is emptied */
        const char *message;
    } cases[] = {{"a", false, "differ from every version"},
                 {"b", false, "lacks the line"},
                 {"d/2", false, "differ from every version"},
                 {"e/1", true, "cannot be read back"},
                 {"ab", false, "never written"}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct stage stage;
        char path[SIM_REAL_PATH_BYTES];

        stage_run_programs(&stage);
        sim_real_path(&stage.home, path, "%s", cases[i].path);
        assert_true(cases[i].is_unreadable ? unlink(path) == 0 && mkdir(path, 0700) == 0 : truncate(path, 0) == 0);
        sim_real_clients_audit_begin(&stage.clients);
        stage_run(&stage);
        sim_real_clients_audit_end(&stage.clients);
        assert_int_equal(json_array_size(stage.clients.violations), 1);
        assert_non_null(strstr(message(&stage, 0), cases[i].message));
        stage_close(&stage);
    }
}

static void the_result_has_the_measured_values(void **state)
{
    struct stage stage;
    struct sim_real_events events = {.evictions = json_array(), .copies = 4, .copies_first = 30 * DFS_SECONDS};
    const struct sim_real_course course = {.scenario = &stage.scenario, .events = &events, .clients = &stage.clients};
    const char *measured = NULL;
    const char *reason = NULL;
    int first_ms = 0;

    (void)state;
    stage_open(&stage,
               "{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"put\": \"a\"}],"
               "\"expect\": [{\"operations\": \"put\"}, {\"repairs\": {\"at_most\": 3}}]}",
               "echo \"[{\\\"version\\\": 1}]\"", ":");
    stage_run(&stage);
    json_t *result = sim_real_judge(&course);

    assert_int_equal(json_unpack(result, "{s:[{s:s}], s:s, s:{s:i}}", "expectations", "message", &measured, "reason",
                                 &reason, "repairs", "first_at_ms", &first_ms),
                     0);
    assert_string_equal(measured, "1 of 1 put succeeded");
    assert_string_equal(reason, "the expectation on line 1 was not met: 4 replicas were created by repair or moved");
    assert_int_equal(first_ms, 30000);
    json_decref(result);
    json_decref(events.evictions);
    stage_close(&stage);
}

static void expectations_with_another_meaning_are_refused(void **state)
{
#define EXPECT(text) "{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"put\": \"a\"}],\n\"expect\": [" text "]}"
    (void)state;
    no_form(EXPECT("{\"readable\": \"all\", \"at\": \"5s\", \"client\": \"c1\"}"),
            "line 2: --real does not support the expectation");
    no_form(EXPECT("{\"replicated\": \"a\", \"by\": \"5s\"}"), "\"replicated\" with a path");
    no_form(EXPECT("{\"event\": \"crashed\", \"at_most\": 0}"), "do not log it");
#undef EXPECT
}

static void the_scenario_of_init_is_accepted(void **state)
{
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    struct dfs_why why;
    size_t count;
    char *text;

    (void)state;
    assert_int_equal(sim_file_load(DFS_SOURCE_DIR "/sim/scenario/first.json", &text, &count, &why), DFS_OK);
    assert_int_equal(sim_scenario_read(&scenario, "first.json", text, count, 1, &error), DFS_OK);
    assert_int_equal(sim_real_form(&scenario, &why), DFS_OK);
    sim_scenario_close(&scenario);
    dfs_free(text);
    no_form("{\"dfs_scenario\": 1, \"cluster\": {\"holds\": {\"files\": 1001, \"file\": \"1KB\"}}}",
            "at most 1000 files");
    no_form("{\"dfs_scenario\": 1, \"faults\": [{\"at\": \"1s\", \"crash\": [\"meta\", \"d1\"]}],"
            "\"expect\": [{\"never_evicted\": \"d1\"}]}",
            "about evictions");
}

/* Judges an idle run of 10 s with one expectation. *ret_waits: whether it would still be running at 20 s. */
static enum sim_verdict_kind verdict_of(const char *expectation, bool *ret_waits)
{
    struct stage stage;
    struct sim_real_events events = {.evictions = json_array()};
    const struct sim_real_course course = {
        .scenario = &stage.scenario, .events = &events, .clients = &stage.clients, .end = 20 * DFS_SECONDS};
    char text[256];

    (void)snprintf(text, sizeof text, "{\"dfs_scenario\": 1, \"duration\": \"10s\", \"expect\": [%s]}", expectation);
    stage_open(&stage, text, ":", ":");
    stage_run(&stage);
    *ret_waits = sim_real_judge_waits(&course, course.end);
    json_t *result = sim_real_judge(&course);
    const enum sim_verdict_kind verdict = sim_result_verdict(result);

    json_decref(result);
    json_decref(events.evictions);
    stage_close(&stage);
    return verdict;
}

static void windows_are_awaited_and_trivial_expectations_are_vacuous(void **state)
{
    static const struct {
        const char *expectation;
        enum sim_verdict_kind verdict;
        bool waits;
    } cases[] = {
        {"{\"event\": \"evicted\", \"to\": \"30s\", \"at_most\": 0}", SIM_PASS, true},
        {"{\"event\": \"evicted\", \"to\": \"30s\", \"at_least\": 1}", SIM_FAIL, true},
        {"{\"event\": \"evicted\", \"to\": \"15s\", \"at_least\": 1}", SIM_FAIL, false},
        {"{\"event\": \"evicted\", \"at_least\": 0}", SIM_VACUOUS, false},
        {"{\"operations\": \"get\"}", SIM_VACUOUS, false},
        {"{\"readable\": \"all\", \"at\": \"0s\"}", SIM_VACUOUS, false},
        {"{\"readable\": \"a\", \"at\": \"0s\"}", SIM_FAIL, false},
        {"{\"replicated\": \"all\", \"by\": \"5s\"}", SIM_VACUOUS, false},
        {"{\"lost\": {\"at_most\": 0}}", SIM_VACUOUS, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        bool waits;

        if (verdict_of(cases[i].expectation, &waits) != cases[i].verdict || waits != cases[i].waits)
            fail_msg("%s", cases[i].expectation);
    }
}

/* Judges one expectation of a run in which d1 crashed at 3 s, the only repair ended at 30 s, a move at 90 s, and
 * the final check was slow. */
static bool is_met(const char *expectation)
{
    struct stage stage;
    struct sim_real_event repair = {SIM_EVENT_REPAIR_DONE, 1, 30 * DFS_SECONDS};
    struct sim_real_events events = {.list = &repair,
                                     .count = 1,
                                     .evictions = json_array(),
                                     .copies = 1,
                                     .copies_last = 90 * DFS_SECONDS,
                                     .repairs_last = repair.at};
    const struct sim_real_faults faults = {.took_effect = (bool[]){true}};
    const struct sim_real_course course = {.scenario = &stage.scenario,
                                           .faults = &faults,
                                           .events = &events,
                                           .clients = &stage.clients,
                                           .replicated_at = 100 * DFS_SECONDS};
    char text[256];
    int ok = 0;

    (void)snprintf(text, sizeof text,
                   "{\"dfs_scenario\": 1, \"workload\": [{\"at\": \"0s\", \"put\": \"a\"}],"
                   "\"faults\": [{\"at\": \"3s\", \"crash\": \"d1\"}], \"expect\": [%s]}",
                   expectation);
    stage_open(&stage, text, ":", ":");
    json_t *result = sim_real_judge(&course);

    assert_int_equal(json_unpack(result, "{s:[{s:b}]}", "expectations", "ok", &ok), 0);
    json_decref(result);
    json_decref(events.evictions);
    stage_close(&stage);
    return ok != 0;
}

static void deadlines_and_windows_are_judged_by_the_times_of_events(void **state)
{
    (void)state;
    assert_false(is_met("{\"replicated\": \"all\", \"by\": \"20s\"}"));
    assert_true(is_met("{\"replicated\": \"all\", \"by\": \"40s\"}"));
    assert_false(is_met("{\"event\": \"repair_done\", \"to\": \"20s\", \"at_least\": 1}"));
    assert_true(is_met("{\"event\": \"repair_done\", \"to\": \"29s\", \"at_least\": 1}"));
    assert_true(is_met("{\"event\": \"repair_done\", \"from\": \"40s\", \"at_least\": 0, \"at_most\": 0}"));
    assert_false(is_met("{\"event\": \"repair_done\", \"from\": \"20s\", \"at_least\": 0, \"at_most\": 0}"));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(expectations_with_another_meaning_are_refused),
        cmocka_unit_test(deadlines_and_windows_are_judged_by_the_times_of_events),
        cmocka_unit_test(the_scenario_of_init_is_accepted),
        cmocka_unit_test(windows_are_awaited_and_trivial_expectations_are_vacuous),
        cmocka_unit_test(the_result_has_the_measured_values),
        cmocka_unit_test(faults_that_only_the_simulator_can_do_are_refused_with_their_line),
        cmocka_unit_test(several_metadata_servers_are_supported_unless_cut_from_the_journal),
        cmocka_unit_test(files_of_puts_that_timed_out_may_be_read),
        cmocka_unit_test(bytes_of_no_put_are_a_violation),
        cmocka_unit_test(acknowledged_files_that_are_gone_are_found_by_the_audit),
        cmocka_unit_test(unsupported_uses_of_mounts_are_refused),
        cmocka_unit_test(the_audit_finds_exactly_the_damaged_file_among_those_of_programs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
