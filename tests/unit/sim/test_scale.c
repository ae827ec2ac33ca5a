/* With `scale`, every size and rate of a scenario has the effect that it has in full size. */
#include "core/conf/keytable.h"
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SCALE 50

#define HOLDS "\"holds\":{\"files\":12,\"file\":\"2MB\"}"
#define ONE_DRAINED "\"faults\":[{\"at\":\"0s\",\"drain\":\"d1\"}]"
#define ONE_PUT "\"workload\":[{\"at\":\"0s\",\"client\":\"c1\",\"put\":\"f\",\"size\":\"12MB\"}]"
#define MANY_PUTS \
    "\"workload\":[{\"at\":\"0s\",\"client\":\"c1\",\"put\":\"f{n}\",\"size\":\"2MB\",\"repeat\":\"2s\"," \
    "\"until\":\"15s\"}]"
#define MANY_EDITS \
    "\"workload\":[{\"at\":\"0s\",\"client\":\"c1\",\"edit\":\"f\",\"size\":\"6MB\",\"repeat\":\"1s\"," \
    "\"until\":\"5s\"},{\"at\":\"9s\",\"client\":\"c1\",\"edit\":\"g\",\"size\":\"1KB\"}]"
/* A scaled block passes a server as a whole, so the last one of a large upload ends later. */
#define SMALL_BLOCKS "\"block_max\":\"200KB\""
#define SLOW_NETWORK ",\"network\":{\"bandwidth\":\"10MB/s\"}"

/* In each, the key decides how long the work takes, or how much of it is done. The exception is pool_bytes: it
 * cannot shrink, because a buffer holds at least one chunk, so the runs agree only while it is not the limit. */
static const struct story {
    const char *key;
    const char *cluster;
    const char *rest;
} stories[] = {
    {"rebalance_bandwidth",
     HOLDS ",\"config\":{\"rebalance_bandwidth\":\"2MB/s\"},\"hosts\":[{\"host\":\"d4\",\"joins\":\"1ms\"}]",
     "\"faults\":[{\"at\":\"2s\",\"rebalance\":true}]"},
    {"repair_bandwidth", HOLDS ",\"config\":{\"repair_bandwidth\":\"1MB/s\"}", ONE_DRAINED},
    {"block_min", HOLDS ",\"config\":{\"block_min\":\"1MB\"}", ONE_DRAINED SLOW_NETWORK},
    {"block_max", HOLDS ",\"config\":{\"block_max\":\"250KB\"}", ONE_DRAINED SLOW_NETWORK},
    {"frame", "\"config\":{\"frame\":\"100KB\"," SMALL_BLOCKS "}", ONE_PUT SLOW_NETWORK},
    {"pool_bytes", "\"config\":{\"pool_bytes\":\"8MiB\"," SMALL_BLOCKS "}", ONE_PUT SLOW_NETWORK},
    {"uplink", "\"zones\":2,\"uplink\":\"5MB/s\",\"config\":{" SMALL_BLOCKS "}", ONE_PUT},
    {"bandwidth of a host", "\"hosts\":[{\"host\":\"c1\",\"bandwidth\":\"5MB/s\"}]", ONE_PUT},
    {"throughput", HOLDS, ONE_DRAINED ",\"disk\":{\"throughput\":\"5MB/s\"}"},
    {"capacity", "\"capacity\":\"7MB\",\"block_files\":true", MANY_PUTS},
    {"stage of a mount", "\"mounts\":1,\"mount\":{\"stage\":\"100KB\"}", MANY_EDITS},
    {"memory of a mount", "\"mounts\":1,\"mount\":{\"memory\":\"100KB\"}", MANY_EDITS},
};

/* These limit the journal, whose records keep their size. */
static const char *const of_metadata[] = {"checkpoint_every", "journal_room"};

struct outcome {
    dfs_time_ns done_at; /* the last copy or successful operation */
    uint64_t count;      /* of these */
};

static void note(struct sim_run *run, struct outcome *outcome)
{
    if (run->zero == DFS_NEVER || sim_run_time(run) >= (dfs_time_ns)run->scenario->duration_ns)
        return;
    outcome->done_at = sim_run_time(run);
    outcome->count++;
}

static void on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    (void)result;
    if (operation->status == DFS_OK)
        note(run, state);
}

static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)host;
    if (trace->status == DFS_OK)
        note(run, state);
}

static void attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {
        .answered = on_answered, .traces = 1u << DFS_TRACE_REPAIR_DONE, .trace = on_trace};

    sim_run_listen(run, "outcome", &hooks, arg);
}

static struct outcome outcome_of(const struct story *story, unsigned scale)
{
    struct outcome outcome = {0};
    const struct sim_run_options options = {.seed = 1, .attach = attach, .attach_arg = &outcome};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char text[1024];

    (void)snprintf(text, sizeof text,
                   "{\"dfs_scenario\":1,\"duration\":\"30s\",\"cluster\":{\"data\":4,\"scale\":%u,%s},%s}", scale,
                   story->cluster, story->rest);
    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s: %s", story->key, error.text);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    if (run->verdict != SIM_PASS)
        fail_msg("%s at scale %u: %s", story->key, scale, run->reason);
    sim_run_free(run);
    sim_scenario_close(&scenario);
    return outcome;
}

static bool is_near(uint64_t a, uint64_t b)
{
    return a > 0 && a <= b + b / 8 && b <= a + a / 8;
}

static void scaled_and_full_runs_agree(void **state)
{
    unsigned wrong = 0;

    (void)state;
    for (size_t i = 0; i < sizeof stories / sizeof stories[0]; i++) {
        const struct outcome full = outcome_of(&stories[i], 1);
        const struct outcome small = outcome_of(&stories[i], SCALE);

        if (is_near(full.done_at, small.done_at) && is_near(full.count, small.count))
            continue;
        print_error("%s: %llu done after %.3f s in full size, %llu after %.3f s scaled\n", stories[i].key,
                    (unsigned long long)full.count, (double)full.done_at / 1e9, (unsigned long long)small.count,
                    (double)small.done_at / 1e9);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void every_size_and_rate_of_the_settings_is_covered(void **state)
{
    (void)state;
    for (size_t i = 0; i < dfs_settings_table.count; i++) {
        const struct dfs_conf_key *row = &dfs_settings_table.rows[i];
        bool is_covered = row->type != DFS_KEY_SIZE && row->type != DFS_KEY_RATE;

        for (size_t k = 0; k < sizeof stories / sizeof stories[0]; k++)
            is_covered = is_covered || strcmp(stories[k].key, row->name) == 0;
        for (size_t k = 0; k < sizeof of_metadata / sizeof of_metadata[0]; k++)
            is_covered = is_covered || strcmp(of_metadata[k], row->name) == 0;
        if (!is_covered)
            fail_msg("%s: scale it in sim_settings_scale if it counts bytes of files, and add it here", row->name);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scaled_and_full_runs_agree),
        cmocka_unit_test(every_size_and_rate_of_the_settings_is_covered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
