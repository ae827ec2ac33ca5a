/* The reference for people: its examples are scenarios, and nothing of the language is missing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/message.h"
#include "sim/scenario/reference.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/scenario_internal.h"

#include <stdio.h>
#include <string.h>

/* The keys without which the example would have no effect. */
static const char *context_of(const struct sim_example *example)
{
    if (strcmp(example->part, "faults") == 0)
        return "\"cluster\": {\"metadata\": 2, \"auth\": 2}, ";
    if (strstr(example->text, "mirror_lag") != NULL)
        return "\"mirror\": {\"interval\": \"1s\"}, ";
    if (strstr(example->text, "between_sites") != NULL)
        return "\"cluster\": {\"sites\": 2}, ";
    if (strstr(example->text, "{\"coded\": \"all\"") != NULL)
        return "\"faults\": [{\"at\": \"1s\", \"storage\": \"coded\"}], ";
    return "";
}

static void every_example_is_read(void **state)
{
    (void)state;
    for (const struct sim_example *example = sim_examples; example->part != NULL; example++) {
        const bool is_list = strcmp(example->part, "workload") == 0 || strcmp(example->part, "faults") == 0 ||
                             strcmp(example->part, "expect") == 0;
        const bool is_work = strcmp(example->part, "workload") == 0;
        struct dfs_conf_text text = {0};
        struct dfs_conf_error error = {.text = ""};
        struct sim_scenario scenario;

        dfs_conf_text_add(&text, "{\"dfs_scenario\": 1, %s\"%s\": %s%s%s%s}", context_of(example), example->part,
                          is_list ? "[" : "", example->text, is_list ? "]" : "",
                          is_work ? "" : ", \"workload\": [{\"at\": \"1s\", \"put\": \"a/one\", \"id\": \"first\"}]");
        if (sim_scenario_read(&scenario, "example", text.bytes, text.count, 1, &error) != DFS_OK)
            fail_msg("%s\n%s", error.text, text.bytes);
        sim_scenario_close(&scenario);
        dfs_conf_text_close(&text);
    }
}

static bool has_example(const char *part, const char *key)
{
    char quoted[64];

    (void)snprintf(quoted, sizeof quoted, "\"%s\":", key);
    for (const struct sim_example *example = sim_examples; example->part != NULL; example++) {
        if (strcmp(example->part, part) == 0 && strstr(example->text, quoted) != NULL)
            return true;
    }
    return false;
}

static void every_fault_operation_and_expectation_has_an_example(void **state)
{
    (void)state;
    static const struct {
        const char *part;
        const struct dfs_keytable *table;
    } lists[] = {{"faults", &sim_fault_table}, {"expect", &sim_expect_table}};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (size_t j = 0; j < lists[i].table->count; j++) {
            const struct dfs_conf_key *row = &lists[i].table->rows[j];

            if (row->group != 0 && !has_example(lists[i].part, row->name))
                fail_msg("\"%s\" needs an example in sim/scenario/reference_examples.c", row->name);
        }
    }
    for (unsigned i = 0; i < SIM_OP_COUNT; i++) {
        if (!has_example("workload", sim_operation_name((enum sim_operation_kind)i)))
            fail_msg("\"%s\" needs an example in sim/scenario/reference_examples.c",
                     sim_operation_name((enum sim_operation_kind)i));
    }
}

static void every_message_has_a_sentence(void **state)
{
    (void)state;
    for (uint32_t i = 0; i <= DFS_MSG_NUMBER_MAX; i++) {
        if ((dfs_message_layout(i) == NULL) != (dfs_message_words(i) == NULL))
            fail_msg("%s needs a sentence in core/wire/message_words.c", dfs_message_name(i));
    }
    assert_null(dfs_message_words(DFS_MSG_NUMBER_MAX + 1));
}

/* The page of `word` has each of these. */
static void page_has(const char *word, const char *const *parts)
{
    struct dfs_conf_text text = {0};
    struct dfs_why why = {.text = ""};

    if (!sim_reference_add(&text, word, &why))
        fail_msg("%s", why.text);
    for (; *parts != NULL; parts++) {
        if (strstr(text.bytes, *parts) == NULL)
            fail_msg("\"%s\" is not in the page of %s:\n%s", *parts, word != NULL ? word : "all topics", text.bytes);
    }
    dfs_conf_text_close(&text);
}

#define PAGE_HAS(word, ...) \
    do { \
        static const char *const parts[] = {__VA_ARGS__, NULL}; \
        page_has(word, parts); \
    } while (0)

static void pages(void **state)
{
    (void)state;
    PAGE_HAS(NULL, "  cluster ", "  faults ", "  settings ", "  events ");
    PAGE_HAS("cluster", "  replication ", "whole number", "default 3", "\"cluster\": {\"data\": 6");
    PAGE_HAS("settings", "heartbeat_interval=1s");
    PAGE_HAS("heartbeat_interval", "cluster.config.heartbeat_interval:", "heartbeats");
    PAGE_HAS("crash", "faults.crash:", "\"crash\": \"d3\"");
    PAGE_HAS("kill", "faults.crash:");
    PAGE_HAS("backup", "faults.start_on:");
    PAGE_HAS("rack", "cluster.hosts.zone:");
    PAGE_HAS("tls", "These entries mention it:", "cluster.config.data_transport ");
    PAGE_HAS("bandwidth", "network.bandwidth:", "faults.link.bandwidth:");
    PAGE_HAS("TIMEOUT", "a status: timed out");
    PAGE_HAS("evicted", "expect.evicted:", "an event:");
}

/* The error must cite a page of the reference, and that page must have `omitted`, which the error leaves out. */
static void error_leads_to(const char *keys, const char *omitted)
{
    static const char command[] = " more (see `" SIM_REFERENCE;
    struct dfs_conf_text text = {0};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char topic[64] = "";

    dfs_conf_text_add(&text, "{\"dfs_scenario\": 1, %s}", keys);
    assert_int_equal(sim_scenario_read(&scenario, "story", text.bytes, text.count, 1, &error), DFS_BAD_CONFIG);
    const char *cited = strstr(error.text, command);

    if (cited == NULL || strstr(error.text, omitted) != NULL)
        fail_msg("%s", error.text);
    else
        (void)sscanf(cited + strlen(command), " %63[^`]", topic);
    page_has(topic[0] != '\0' ? topic : NULL, (const char *const[]){omitted, NULL});
    sim_scenario_close(&scenario);
    dfs_conf_text_close(&text);
}

static void an_error_that_shortens_a_list_says_where_the_rest_is(void **state)
{
    (void)state;
    error_leads_to("\"xyzzy\": 1", "workload");
    error_leads_to("\"cluster\": {\"config\": {\"xyzzy\": 1}}", "follow_limit");
    error_leads_to("\"workload\": [{\"xyzzy\": 1}]", "rsync");
    error_leads_to("\"faults\": [{\"at\": \"1s\", \"crash\": \"d1\", \"xyzzy\": 1}]", "in_turn");
    error_leads_to("\"faults\": [{\"at\": \"1s\", \"crash\": \"xyzzy\"}]", "standby");
    error_leads_to("\"faults\": [{\"at\": \"1s\", \"drop\": {\"message\": \"xyzzy\"}}]", "HEARTBEAT_ACK");
    error_leads_to("\"faults\": [{\"random\": {\"kinds\": [\"xyzzy\"], \"count\": 1}}]", "sync_slow");
    error_leads_to("\"expect\": [{\"event\": \"xyzzy\", \"at_most\": 1}]", "failover");
    error_leads_to("\"workload\": [{\"at\": \"1s\", \"put\": \"a\", \"id\": \"a\"}], "
                   "\"expect\": [{\"operation\": \"a\", \"is\": \"xyzzy\"}]",
                   "DATA_LOST");
}

/* Any key that a page names has a page of its own. */
static void every_key_has_a_page(void **state)
{
    (void)state;
    for (size_t i = 0; i < sim_fault_table.count + sim_expect_table.count + sim_work_table.count; i++) {
        const size_t faults = sim_fault_table.count;
        const size_t both = faults + sim_expect_table.count;
        const struct dfs_conf_key *row = i < faults ? &sim_fault_table.rows[i]
                                         : i < both ? &sim_expect_table.rows[i - faults]
                                                    : &sim_work_table.rows[i - both];

        PAGE_HAS(row->name, ":");
    }
}

static void an_unknown_word_is_answered_with_the_nearest(void **state)
{
    (void)state;
    struct dfs_conf_text text = {0};
    struct dfs_why why = {.text = ""};

    assert_false(sim_reference_add(&text, "krash", &why));
    assert_non_null(strstr(why.text, "did you mean \"crash\"?"));
    assert_int_equal(text.count, 0);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_example_is_read),
        cmocka_unit_test(every_fault_operation_and_expectation_has_an_example),
        cmocka_unit_test(every_message_has_a_sentence),
        cmocka_unit_test(pages),
        cmocka_unit_test(an_error_that_shortens_a_list_says_where_the_rest_is),
        cmocka_unit_test(every_key_has_a_page),
        cmocka_unit_test(an_unknown_word_is_answered_with_the_nearest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
