/* A cluster that begins with files is, for machines and checkers, one to which the same files were uploaded. */
#include "core/base/mem.h"
#include "core/meta/meta.h"
#include "sim/replicas/copies.h"
#include "sim/run/holds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define FILES 8

/* What clients were answered, without versions, ids and places: those are drawn. */
struct answers {
    char text[8192];
    size_t count;
};

static void on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct answers *answers = state;

    (void)run;
    if (operation->kind != SIM_OP_STAT || result == NULL || result->number != DFS_MSG_STAT_DONE)
        return;
    const struct dfs_m_stat_done *stat = result->message;

    answers->count += (size_t)snprintf(answers->text + answers->count, sizeof answers->text - answers->count,
                                       "%s: %llu bytes, %u blocks of %u, %u copies, ack %u:", operation->path->name,
                                       (unsigned long long)stat->size_bytes, stat->blocks_total, stat->block_size_bytes,
                                       stat->copies_wanted, stat->ack);
    for (uint32_t i = 0; i < stat->blocks_count; i++)
        answers->count += (size_t)snprintf(answers->text + answers->count, sizeof answers->text - answers->count,
                                           " %u on %u", stat->blocks[i].length_bytes, stat->blocks[i].replicas_count);
    answers->count += (size_t)snprintf(answers->text + answers->count, sizeof answers->text - answers->count, "\n");
    assert_true(answers->count < sizeof answers->text);
}

static void attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.answered = on_answered};

    sim_run_listen(run, "answers", &hooks, arg);
}

static struct sim_run *run_new(struct sim_scenario *scenario, const char *text, uint64_t seed, struct answers *answers)
{
    const struct sim_run_options options = {
        .seed = seed, .attach = answers != NULL ? attach : NULL, .attach_arg = answers};
    struct dfs_conf_error error = {.text = ""};

    if (sim_scenario_read(scenario, "story", text, strlen(text), seed, &error) != DFS_OK)
        fail_msg("%s", error.text);
    return sim_run_new(scenario, &options);
}

static void run_close(struct sim_run *run, struct sim_scenario *scenario)
{
    sim_run_free(run);
    sim_scenario_close(scenario);
}

/* A scenario in which each file is asked for and read, after it was put or without that. */
static const char *scenario_text(const char *holds, bool puts, char *text, size_t room)
{
    size_t count = (size_t)snprintf(
        text, room,
        "{\"dfs_scenario\":1,\"duration\":\"10s\",\"cluster\":{\"data\":5,\"clients\":2,\"zones\":3%s},"
        "\"workload\":[{\"at\":\"9s\",\"list\":\"\"}",
        holds);

    for (unsigned i = 0; i < FILES; i++) {
        if (puts)
            count += (size_t)snprintf(text + count, room - count,
                                      ",{\"at\":\"1s\",\"put\":\"mix/%u\",\"size\":\"950KB\"}", i);
        count += (size_t)snprintf(text + count, room - count,
                                  ",{\"at\":\"%us\",\"stat\":\"mix/%u\"},{\"at\":\"5s\",\"get\":\"mix/%u\"}", 3 + i % 2,
                                  i, i);
    }
    (void)snprintf(text + count, room - count, "]}");
    return text;
}

static void files_that_are_there_answer_as_uploaded_ones(void **state)
{
    struct answers answers[2] = {{.count = 0}};
    struct dfs_meta_accounting accounts[2];
    struct sim_copies_count copies[2];
    char text[4096];

    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct sim_scenario scenario;
        struct sim_run *run = run_new(&scenario,
                                      scenario_text(i == 0 ? "" : ",\"holds\":{\"data\":\"7600KB\",\"file\":\"950KB\"}",
                                                    i == 0, text, sizeof text),
                                      3, &answers[i]);

        sim_run_go(run);
        if (run->verdict != SIM_PASS) /* the end compares fsck with the disks */
            fail_msg("%s %s", run->reason, run->violations_count > 0 ? run->violations[0].message : "");
        assert_int_equal(run->ledger.ok[SIM_OP_GET], FILES);
        assert_int_equal(run->ledger.ok[SIM_OP_PUT], i == 0 ? FILES : 0);
        assert_int_equal(run->repair_copies, 0);
        assert_int_equal(run->audited, FILES);
        dfs_meta_account(sim_cluster_meta(run->cluster), &accounts[i]);
        sim_copies_look(run, NULL, &copies[i]);
        run_close(run, &scenario);
    }
    assert_string_equal(answers[0].text, answers[1].text);
    assert_int_equal(accounts[0].blocks, accounts[1].blocks);
    assert_int_equal(accounts[0].blocks_under, accounts[1].blocks_under);
    assert_int_equal(copies[0].blocks, copies[1].blocks);
    assert_int_equal(copies[0].whole, copies[1].whole);
}

/* At time 0 disks, metadata and checkers agree. */
static void everything_is_whole_at_time_0(void **state)
{
    struct sim_scenario scenario;
    struct sim_copies_count count;
    struct dfs_meta_accounting account;
    struct sim_run *run =
        run_new(&scenario,
                "{\"dfs_scenario\":1,\"cluster\":{\"data\":6,\"zones\":3,\"holds\":{\"full\":0.8,\"file\":\"20MB\"}}}",
                3, NULL);

    (void)state;
    assert_true(sim_run_begin(run));
    sim_copies_look(run, NULL, &count);
    assert_int_equal(run->files_held, 80); /* 6 GB * 0.8 / 3 copies / 20 MB */
    assert_int_equal(count.blocks, 80 * 4);
    assert_int_equal(count.whole, count.blocks);
    dfs_meta_account(sim_cluster_meta(run->cluster), &account);
    assert_int_equal(account.blocks, count.blocks);
    assert_int_equal(account.blocks_under, 0);
    assert_int_equal(sim_copies_risk(run->copies).under_ns, 0);
    run_close(run, &scenario);
}

/* Metadata has the files in its own journal and checkpoint from then on. */
static void files_outlive_a_restart_of_metadata(void **state)
{
    struct sim_scenario scenario;
    struct sim_run *run = run_new(
        &scenario,
        "{\"dfs_scenario\":1,\"duration\":\"40s\",\"cluster\":{\"data\":4,\"holds\":{\"data\":\"10MB\",\"file\":\"1MB\"}},"
        "\"workload\":[{\"at\":\"1s\",\"remove\":\"mix/3\"},{\"at\":\"2s\",\"put\":\"mix/4\",\"size\":\"100KB\"}],"
        "\"faults\":[{\"at\":\"5s\",\"crash\":\"all\",\"for\":\"2s\"}]}",
        3, NULL);

    (void)state;
    sim_run_go(run);
    if (run->verdict != SIM_PASS)
        fail_msg("%s %s", run->reason, run->violations_count > 0 ? run->violations[0].message : "");
    assert_int_equal(run->audited, 9);
    run_close(run, &scenario);
}

/* How long the repair of a dead server takes, and how much it copies. */
static dfs_duration_ns repair(unsigned scale, uint64_t seed, uint64_t *bytes)
{
    static const char text[] =
        "{\"dfs_scenario\":1,\"duration\":\"30s\",\"cluster\":{\"data\":5,\"capacity\":\"2GB\",\"scale\":%u,"
        "\"config\":{\"repair_grace\":\"0s\"},\"holds\":{\"data\":\"1GB\",\"file\":\"100MB\"}},"
        "\"network\":{\"bandwidth\":\"400Mbps\"},\"disk\":{\"throughput\":\"500MB/s\"},"
        "\"faults\":[{\"at\":\"5s\",\"crash\":\"d2\"}],\"expect\":[{\"replicated\":\"all\",\"by\":\"30s\"}]}";
    char filled[sizeof text + 16];
    struct sim_scenario scenario;

    (void)snprintf(filled, sizeof filled, text, scale);
    struct sim_run *run = run_new(&scenario, filled, seed, NULL);

    sim_run_go(run);
    assert_int_equal(run->verdict, SIM_PASS);
    const dfs_duration_ns taken = run->repair_last_at - run->evictions[0].at;

    *bytes += run->repair_bytes;
    run_close(run, &scenario);
    return taken;
}

/* Which copy waits for which differs, so a single run may be ten per cent off. */
static void a_smaller_scale_takes_as_long(void **state)
{
    dfs_duration_ns full = 0;
    dfs_duration_ns small = 0;
    uint64_t bytes[2] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        full += repair(1, seed, &bytes[0]);
        small += repair(1000, seed, &bytes[1]);
    }
    assert_true(bytes[0] == bytes[1]);
    if (small < full - full / 10 || small > full + full / 10)
        fail_msg("four repairs took %.3f s in full size and %.3f s at scale 1000", (double)full / 1e9,
                 (double)small / 1e9);
}

/* The number of files is what `files` says, whatever their size. */
static void files_are_counted(void **state)
{
    struct sim_scenario scenario;
    struct sim_run *run =
        run_new(&scenario, "{\"dfs_scenario\":1,\"cluster\":{\"holds\":{\"files\":7,\"file\":\"950KB\"}}}", 1, NULL);

    (void)state;
    assert_true(sim_run_begin(run));
    assert_int_equal(run->files_held, 7);
    run_close(run, &scenario);
}

static void refused(const char *cluster, const char *words)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char text[512];

    (void)snprintf(text, sizeof text, "{\"dfs_scenario\":1,\"cluster\":%s}", cluster);
    assert_int_equal(sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error), DFS_BAD_CONFIG);
    if (strstr(error.text, words) == NULL)
        fail_msg("\"%s\" is not in: %s", words, error.text);
    sim_scenario_close(&scenario);
}

static void what_cannot_be_held_is_refused(void **state)
{
    (void)state;
    refused("{\"holds\":{}}", "requires one of \"data\"");
    refused("{\"holds\":{\"data\":\"1GB\",\"full\":0.5}}", "requires one of \"data\"");
    refused("{\"holds\":{\"data\":\"1GB\",\"files\":5}}", "requires one of \"data\"");
    refused("{\"holds\":{\"data\":\"3GB\"}}", "exceeds the disk capacity");
    refused("{\"holds\":{\"data\":\"1MB\"}}", "less than the size of one file");
    refused("{\"capacity\":\"100TB\",\"holds\":{\"data\":\"50TB\"}}",
            "set \"file\": \"500MB\", \"block\": \"500MB\" here, and \"scale\": 100 in \"cluster\"");
    refused("{\"holds\":{\"files\":1000000000}}", "30000000000 block replicas");
    refused("{\"holds\":{\"data\":\"1GB\",\"block\":\"20MB\"}}", "exceed 10MB");
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_that_are_there_answer_as_uploaded_ones),
        cmocka_unit_test(everything_is_whole_at_time_0),
        cmocka_unit_test(files_outlive_a_restart_of_metadata),
        cmocka_unit_test(a_smaller_scale_takes_as_long),
        cmocka_unit_test(files_are_counted),
        cmocka_unit_test(what_cannot_be_held_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
