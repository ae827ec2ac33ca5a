/* Runs in processes of their own, and the program itself: results, verdicts, exit codes. */
#include "sim/job/job.h"
#include "sim/report/report.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[] = "/tmp/dfs-test-job-XXXXXX";

/* Writes a file with this text into the test's folder. The returned name is valid until the next call. */
static const char *file_with(const char *name, const char *text)
{
    static char path[256];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return path;
}

static const char good[] = "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}]}";

static void a_child_reports_its_result(void **state)
{
    struct sim_source source = {.file = "folder/good.json", .bytes = (char *)(uintptr_t)good, .count = sizeof good - 1};
    const struct sim_job job = {.source = &source, .seed = 5, .coverage = true};
    json_t *outcome = sim_job_run(&job);
    const json_t *result = json_object_get(outcome, "result");
    static const char *const keys[] = {"scenario",  "seed",     "verdict",    "trace_hash",   "virtual_ms",
                                       "events",    "messages", "violations", "expectations", "operations",
                                       "evictions", "repairs",  "stats"};

    (void)state;
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        assert_non_null(json_object_get(result, keys[i]));
    assert_int_equal(sim_result_verdict(result), SIM_PASS);
    assert_string_equal(json_string_value(json_object_get(result, "scenario")), "good");
    assert_int_equal(json_integer_value(json_object_get(result, "seed")), 5);
    assert_true(json_array_size(json_object_get(outcome, "coverage")) > 10);
    json_decref(outcome);
}

/* The seed gets a verdict, however the process ends. */
static void an_aborted_child_has_a_verdict(void **state)
{
    struct sim_source source = {.file = "good.json", .bytes = (char *)(uintptr_t)good, .count = sizeof good - 1};
    const struct sim_job job = {.source = &source, .seed = 5};
    struct sim_child child;

    (void)state;
    assert_true(sim_child_start(&child, &job));
    assert_int_equal(kill(child.pid, SIGKILL), 0);
    while (!sim_child_read(&child))
        ;
    json_t *outcome = sim_child_end(&child);
    const json_t *result = json_object_get(outcome, "result");

    assert_int_equal(sim_result_verdict(result), SIM_ABORTED);
    assert_non_null(strstr(json_string_value(json_object_get(result, "reason")), "signal 9"));
    json_decref(outcome);
}

/* --twice: equal hashes keep the verdict. Different hashes give 5, and so does a second run without a result. */
static void two_runs_are_compared(void **state)
{
    struct sim_source source = {.file = "good.json", .bytes = (char *)(uintptr_t)good, .count = sizeof good - 1};
    const struct sim_job job = {.source = &source, .seed = 5};
    const struct sim_job other_job = {.source = &source, .seed = 6};
    json_t *first = sim_job_run(&job);
    json_t *same = sim_job_run(&job);
    json_t *other = sim_job_run(&other_job);
    json_t *none = json_object();
    const json_t *result = json_object_get(first, "result");

    (void)state;
    sim_job_compare(first, same);
    assert_int_equal(sim_result_verdict(result), SIM_PASS);
    sim_job_compare(first, other);
    assert_int_equal(sim_result_verdict(result), SIM_NONDETERMINISTIC);
    assert_int_equal(sim_verdict_exit_code(sim_result_verdict(result)), 5);
    assert_non_null(strstr(json_string_value(json_object_get(result, "reason")),
                           json_string_value(json_object_get(json_object_get(other, "result"), "trace_hash"))));
    sim_job_compare(same, none);
    assert_int_equal(sim_result_verdict(json_object_get(same, "result")), SIM_NONDETERMINISTIC);
    json_decref(first);
    json_decref(same);
    json_decref(other);
    json_decref(none);
}

/* Runs the program. Its output is in the file `out` of the folder. */
static int command(const char *arguments)
{
    char line[1024];
    const int length = snprintf(line, sizeof line, "cd %s && %s/dfs-sim %s >out 2>err", folder, DFS_BIN_DIR, arguments);

    assert_true(length > 0 && (size_t)length < sizeof line);
    const int status = system(line);

    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static json_t *printed(void)
{
    char path[256];

    (void)snprintf(path, sizeof path, "%s/out", folder);
    return json_load_file(path, JSON_DISABLE_EOF_CHECK, NULL);
}

static void exit_codes(void **state)
{
    (void)state;
    (void)file_with("good.json", good);
    (void)file_with("bad.json", "{\"dfs_scenario\":1,\"workloda\":[]}");
    (void)file_with("fail.json", "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}],"
                                 "\"expect\":[{\"evicted\":\"d1\"}]}");
    (void)file_with("vacuous.json",
                    "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}],"
                    "\"faults\":[{\"at\":\"9s\",\"crash\":\"d1\"}]}");
    assert_int_equal(command("run good.json --seed 2"), 0);
    assert_int_equal(command("run good.json --twice"), 0);
    assert_int_equal(command("run fail.json"), 1);
    assert_int_equal(command("run bad.json"), 2);
    assert_int_equal(command("run vacuous.json"), 3);
    assert_int_equal(command("run nothing.json"), 7);
    assert_int_equal(command("run good.json --trace /nowhere/trace"), 7);
    assert_int_equal(command("run"), 2);
    assert_int_equal(command("walk good.json"), 2);
    assert_int_equal(command("run good.json --sede 1"), 2);
    assert_int_equal(command("check good.json fail.json"), 0);
    assert_int_equal(command("check good.json bad.json"), 2);
    assert_int_equal(command("check nothing.json"), 7);
    assert_int_equal(command("schema"), 0);
    assert_int_equal(command("--help"), 0);
    assert_int_equal(command("sweep good.json --seeds 1..3 -j 2"), 0);
    assert_int_equal(command("sweep good.json fail.json vacuous.json --seeds 1..2 -j 2"), 1);
    assert_int_equal(command("sweep good.json vacuous.json --seeds 1..2 -j 2"), 3);
    assert_int_equal(command("sweep bad.json --seeds 1..2"), 2);
    assert_int_equal(command("sweep good.json"), 2);
}

static void a_sweep_sums_up(void **state)
{
    (void)state;
    (void)file_with("good.json", good);
    assert_int_equal(command("sweep good.json --seeds 1..5 -j 2 --json --coverage edges --junit units"), 0);
    json_t *summary = printed();

    assert_int_equal(json_integer_value(json_object_get(summary, "seeds")), 5);
    assert_int_equal(json_integer_value(json_object_get(summary, "failed")), 0);
    assert_int_equal(json_integer_value(json_object_get(summary, "puts_acknowledged")), 5);
    json_decref(summary);
    /* this shard has seeds 2 and 4 */
    assert_int_equal(command("sweep good.json --seeds 1..5 --shard 1/2 --json"), 0);
    summary = printed();
    assert_int_equal(json_integer_value(json_object_get(summary, "seeds")), 2);
    json_decref(summary);
    char path[256];

    (void)snprintf(path, sizeof path, "%s/edges", folder);
    json_t *edge = json_load_file(path, JSON_DISABLE_EOF_CHECK, NULL);

    assert_non_null(json_string_value(json_object_get(edge, "machine")));
    assert_true(json_integer_value(json_object_get(edge, "count")) > 0);
    json_decref(edge);
}

/* Reads what the last command printed, or one of the files that it wrote. */
static const char *written(const char *name)
{
    static char text[65536];
    char path[256];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    return text;
}

/* A client that is cut off from metadata waits in vain. Each form of the result says how long, and with which status it
 * ended. */
static void a_sweep_counts_what_its_passes_left_unchecked(void **state)
{
    (void)state;
    (void)file_with(
        "gap.json",
        "{\"dfs_scenario\":1,\"duration\":\"1s\",\"cluster\":{\"holds\":{\"files\":150,\"file\":\"1KB\"}}}");
    assert_int_equal(command("sweep gap.json --seeds 1..2 --json --junit gaps"), 0);
    json_t *summary = printed();

    assert_int_equal(json_integer_value(json_object_get(json_object_get(summary, "unchecked"), "sample")), 2);
    json_decref(summary);
    assert_non_null(strstr(written("gaps"), "unchecked: sample 2"));
}

static void results_have_times_and_causes(void **state)
{
    (void)state;
    (void)file_with("slow.json",
                    "{\"dfs_scenario\":1,\"duration\":\"60s\",\"cluster\":{\"clients\":2},\"workload\":[{\"at\":\"1s\","
                    "\"put\":\"x\"},{\"at\":\"2s\",\"get\":\"x\"},{\"at\":\"3s\",\"client\":\"c2\",\"get\":\"x\"}],"
                    "\"faults\":[{\"at\":\"2500ms\",\"for\":\"50s\",\"partition\":[[\"c2\"],[\"meta\"]]}]}");
    assert_int_equal(command("run slow.json --json"), 0);
    json_t *result = printed();
    const json_t *get = json_object_get(json_object_get(result, "operations"), "get");
    const json_t *statuses = json_object_get(get, "statuses");

    assert_int_equal(json_integer_value(json_object_get(get, "ok")), 1);
    assert_int_equal(json_integer_value(json_object_get(get, "failed")), 1);
    assert_int_equal(json_integer_value(json_object_get(statuses, "OK")), 1);
    assert_int_equal(json_integer_value(json_object_get(statuses, "TIMEOUT")), 1);
    assert_in_range(json_integer_value(json_object_get(get, "p50_us")), 1, 1000000);
    assert_in_range(json_integer_value(json_object_get(get, "longest_us")), 10000000, 60000000);
    json_decref(result);
    assert_int_equal(command("run slow.json --html page"), 0);
    assert_non_null(strstr(written("out"), "failed: 1 TIMEOUT"));
    assert_non_null(strstr(written("page"), "id=\"times\""));
    assert_int_equal(command("sweep slow.json --seeds 1 --junit report"), 0);
    assert_non_null(strstr(written("report"), "failed: 1 TIMEOUT"));
}

/* In a job of GitHub Actions, the annotation is at the line of the failed expectation, and a hint names the next
 * steps. */
static void a_failure_names_its_line(void **state)
{
    char path[256];
    char text[8192] = {0};

    (void)state;
    (void)file_with("lines.json",
                    "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}],\n"
                    "\"expect\":[{\"never_evicted\":\"d1\"},\n{\"evicted\":\"d1\"}]}");
    assert_int_equal(setenv("GITHUB_ACTIONS", "true", 1), 0);
    assert_int_equal(command("sweep lines.json --seeds 1..1"), 1);
    (void)unsetenv("GITHUB_ACTIONS");
    (void)snprintf(path, sizeof path, "%s/out", folder);
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    (void)fclose(file);
    assert_non_null(strstr(text, "::error file=lines.json,line=3,"));
    assert_non_null(strstr(text, "shrink lines.json --seed 1 -o small.json"));
}

static void read_file(const char *name, char *ret_text, size_t room)
{
    char path[sizeof folder + 32];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    ret_text[fread(ret_text, 1, room - 1, file)] = '\0';
    (void)fclose(file);
}

static void a_failure_that_needs_a_mode_shrinks_as_the_sweep_advises(void **state)
{
    char text[8192];

    (void)state;
    (void)file_with("modes.json",
                    "{\"dfs_scenario\":1,\"duration\":\"12s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}],"
                    "\"faults\":[{\"at\":\"2s\",\"crash\":\"meta\",\"for\":\"8s\"}],"
                    "\"expect\":[{\"event\":\"failover\",\"at_most\":0}]}");
    assert_int_equal(command("sweep modes.json --seeds 1..1 --metadata 2 --sealed"), 1);
    read_file("out", text, sizeof text);
    assert_non_null(strstr(text, "shrink modes.json --seed 1 --metadata 2 --sealed -o small.json"));
    assert_int_equal(command("shrink modes.json --seed 1 --metadata 2 --sealed -o small.json -j 1"), 0);
    assert_int_equal(command("run small.json --seed 1"), 1);
}

static bool is_new(const char *text, uint64_t seed)
{
    const struct sim_source source = {.file = "story",
                                      .bytes = (char *)(uintptr_t)text,
                                      .count = text != NULL ? strlen(text) : 0,
                                      .variant.features = true};
    struct sim_scenario scenario;
    struct dfs_conf_error error;

    assert_int_equal(sim_source_read(&source, seed, &scenario, &error), DFS_OK);
    const bool is_migrated = sim_scenario_is_migrated(&scenario);

    sim_scenario_close(&scenario);
    return !is_migrated;
}

#define SHORT(keys) "{\"dfs_scenario\":1,\"duration\":\"2s\"" keys "}"

static void the_option_features_spares_scenarios_of_older_clusters(void **state)
{
    (void)state;
    assert_true(is_new(SHORT(""), 1));
    assert_false(is_new(SHORT(",\"cluster\":{\"features\":false}"), 1));
    for (uint64_t seed = 1; seed <= 100; seed++)
        assert_true(is_new(NULL, seed));
}

static void the_option_with_selects_seeds_by_their_text(void **state)
{
    const struct sim_source source = {.file = "swarm", .variant.with = "late_commit"};
    char words[SIM_SOURCE_WORDS_BYTES];
    struct dfs_conf_error error;

    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct sim_scenario scenario;

        assert_int_equal(sim_source_read(&source, seed, &scenario, &error), DFS_OK);
        assert_non_null(strstr(scenario.description, "It has the incident late_commit."));
        sim_scenario_close(&scenario);
    }
    sim_source_words(&source, words);
    assert_string_equal(words, " --with late_commit");
    assert_int_equal(command("run swarm --seed 1 --with a/b"), 2);
    assert_int_equal(command("run swarm --seed 1 --with no_such_word"), 2);
}

static void a_failure_that_needs_an_option_is_repeated(void **state)
{
    char text[8192];

    (void)state;
    (void)file_with("old.json", SHORT(",\"script\":[\"client a; a MOUNT_DEFAULTS -> mode=1\"]"));
    assert_int_equal(command("sweep old.json --seeds 1"), 0);
    assert_int_equal(command("sweep old.json --seeds 1 --private"), 1);
    read_file("out", text, sizeof text);
    assert_non_null(strstr(text, "run old.json --seed 1 --private"));
    assert_int_equal(command("run old.json --seed 1 --private"), 1);
}

static size_t occurrences(const char *text, const char *words)
{
    size_t count = 0;

    for (const char *at = strstr(text, words); at != NULL; at = strstr(at + 1, words))
        count++;
    return count;
}

/* Twelve seeds of one scenario fail in the same way, and one scenario proves nothing. That makes two causes. */
static void failures_are_grouped_by_cause(void **state)
{
    (void)state;
    (void)file_with("alike.json",
                    "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}],"
                    "\"expect\":[{\"evicted\":\"d1\"}]}");
    (void)file_with("empty.json",
                    "{\"dfs_scenario\":1,\"duration\":\"5s\",\"workload\":[{\"at\":\"9s\",\"put\":\"x\"}]}");
    assert_int_equal(setenv("GITHUB_ACTIONS", "true", 1), 0);
    assert_int_equal(command("sweep alike.json empty.json --seeds 1..12 -j 2 --junit report"), 1);
    (void)unsetenv("GITHUB_ACTIONS");
    assert_int_equal(occurrences(written("out"), "  repeat with  "), 2);
    assert_int_equal(occurrences(written("out"), "::error file="), 2);
    assert_int_equal(occurrences(written("out"), "12 seeds failed in this way."), 2);
    assert_non_null(strstr(written("out"), "12 seeds: fail, expectation 1; reproduce with  "));
    assert_int_equal(occurrences(written("report"), "<failure "), 24);
    assert_int_equal(occurrences(written("report"), "same as seed "), 2 * 22); /* as message and as text */

    assert_int_equal(command("sweep alike.json --seeds 1..1 --json"), 1);
    const char *summary = strstr(written("out"), "{\"seeds\"");
    json_t *object = json_loads(summary, 0, NULL);
    const json_t *cause = json_array_get(json_object_get(object, "causes"), 0);

    assert_int_equal(json_integer_value(json_object_get(cause, "seeds")), 1);
    assert_string_equal(json_string_value(json_object_get(cause, "cause")), "expectation 1");
    assert_non_null(strstr(json_string_value(json_object_get(cause, "repeat")), "run alike.json --seed 1"));
    json_decref(object);
}

/* The slower network shows in the times. The table needs two scenarios, or another program. */
static void two_scenarios_are_compared(void **state)
{
    (void)state;
    (void)file_with("good.json", good);
    (void)file_with("far.json", "{\"dfs_scenario\":1,\"duration\":\"5s\",\"network\":{\"latency\":\"20ms\"},"
                                "\"workload\":[{\"at\":\"1s\",\"put\":\"x\"}]}");
    assert_int_equal(command("compare good.json far.json --seeds 1..4 --json"), 0);
    json_t *comparison = printed();
    const json_t *put = json_array_get(json_object_get(comparison, "figures"), 0);

    assert_string_equal(json_string_value(json_object_get(put, "name")), "put p50");
    assert_true(json_is_true(json_object_get(put, "differs")));
    json_decref(comparison);
    assert_int_equal(command("compare good.json --with " DFS_BIN_DIR "/dfs-sim --seeds 1..2"), 0);
    assert_null(strstr(written("out"), "differs"));
    assert_int_equal(command("compare good.json"), 2);
    assert_int_equal(command("compare good.json nothing.json"), 7);
}

/* A mistake in one file stops the sweep before it begins. Every such file is an error. */
static void all_files_are_read_first(void **state)
{
    (void)state;
    (void)file_with("good.json", good);
    (void)file_with("typo.json", "{\"dfs_scenario\":1,\n\"workloda\":[]}");
    assert_int_equal(setenv("GITHUB_ACTIONS", "true", 1), 0);
    assert_int_equal(command("sweep good.json typo.json nothing.json --seeds 1..2 --junit report"), 2);
    (void)unsetenv("GITHUB_ACTIONS");
    assert_non_null(strstr(written("report"), "tests=\"2\" failures=\"0\" errors=\"2\""));
    assert_non_null(strstr(written("out"), "::error file=typo.json,line=2,"));
    assert_non_null(strstr(written("out"), "::error file=nothing.json,line=1,"));
    assert_non_null(strstr(written("err"), "typo.json:2: "));
    assert_int_equal(command("sweep good.json nothing.json --seeds 1..2"), 7);
}

static int setup(void **state)
{
    (void)state;
    return mkdtemp(folder) == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    char line[64];

    (void)state;
    (void)snprintf(line, sizeof line, "rm -r %s", folder);
    return system(line);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_reports_its_result),
        cmocka_unit_test(an_aborted_child_has_a_verdict),
        cmocka_unit_test(two_runs_are_compared),
        cmocka_unit_test(exit_codes),
        cmocka_unit_test(a_sweep_sums_up),
        cmocka_unit_test(a_sweep_counts_what_its_passes_left_unchecked),
        cmocka_unit_test(results_have_times_and_causes),
        cmocka_unit_test(a_failure_names_its_line),
        cmocka_unit_test(a_failure_that_needs_a_mode_shrinks_as_the_sweep_advises),
        cmocka_unit_test(the_option_features_spares_scenarios_of_older_clusters),
        cmocka_unit_test(the_option_with_selects_seeds_by_their_text),
        cmocka_unit_test(a_failure_that_needs_an_option_is_repeated),
        cmocka_unit_test(failures_are_grouped_by_cause),
        cmocka_unit_test(all_files_are_read_first),
        cmocka_unit_test(two_scenarios_are_compared),
    };

    json_object_seed(1);
    return cmocka_run_group_tests(tests, setup, teardown);
}
