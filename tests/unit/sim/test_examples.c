/* Each example of `dfs-sim schema --text` passes when it runs, and the operations that it shows succeed. */
#include "tests/unit/base/check.h"

#include "sim/report/report.h"
#include "sim/scenario/reference.h"

#include <stdio.h>
#include <string.h>

#define PUT "{'at':'1s','put':'a/one','size':'1MB','id':'first'}"
#define GET "{'at':'9s','get':'a/one'}"
#define BUSY \
    PUT ",{'from':'0s','to':'45s','rate':4,'size':'20KB','mix':{'put':1}},{'at':'2s','repeat':'1s','get':'a/one'}"
#define TRIMS "'cluster':{'metadata':2,'config':{'checkpoint_every':'4KiB'}},'workload':[" BUSY "]"

/* What an example needs around it. The first row whose `part` and `text` match applies. */
static const struct context {
    const char *part;
    const char *text;
    const char *keys;   /* the example replaces %s */
    const char *status; /* with which its operation ends, if that is not OK */
} contexts[] = {
    {"workload", "\"first\"", "'workload':[%s]", NULL},
    {"workload", "\"restore\"", "'workload':[" PUT ",{'at':'9s','remove':'a/one'},%s]", NULL},
    {"workload", "\"purge\"", "'workload':[" PUT ",{'at':'9s','remove':'a/one'},%s]", NULL},
    {"workload", "\"rmdir\"", "'workload':[" PUT ",{'at':'2s','mkdir':'a/new'},%s]", NULL},
    {"workload", "\"exchange\"", "'workload':[" PUT ",{'at':'2s','put':'a/two'},%s]", NULL},
    {"workload", "\"hard_link\"", "'workload':[" PUT ",%s]", NULL},
    {"workload", "\"xattr\"", "'workload':[" PUT ",%s]", NULL},
    {"workload", "\"snapshot\"", "'workload':[" PUT ",%s]", NULL},
    {"workload", "\"delete_snapshot\"", "'workload':[" PUT ",{'at':'9s','snapshot':'a/.snapshots/monday'},%s]", NULL},
    {"workload", "\"untar\"", "'workload':[%s]", NULL},
    {"workload", "\"rsync\"", "'workload':[%s]", NULL},
    {"workload", "\"abort_put\"", "'workload':[" PUT ",%s]", "ABORTED"},
    {"workload", "\"expired\"", "'workload':[" PUT ",%s]", "TOKEN_EXPIRED"},
    {"workload", "", "'workload':[" PUT ",%s]", NULL},
    {"faults", "\"restart\"", "'workload':[" BUSY "],'faults':[{'at':'5s','crash':'d3'},%s]", NULL},
    {"faults", "\"undrain\"", "'workload':[" BUSY "],'faults':[{'at':'5s','drain':'d3'},%s]", NULL},
    {"faults", "\"in_turn\"", "'duration':'2m','workload':[" BUSY "],'faults':[%s]", NULL},
    {"faults", "_mount\"", "'workload':[{'at':'1s','client':'c1','calls':'d','script':'open a wc'}],'faults':[%s]",
     NULL},
    {"faults", "\"storage\"",
     "'cluster':{'data':6,'servers_per_host':2,'config':{'erasure_after':'2s'}},"
     "'workload':[{'at':'1s','put':'a/one','size':'500KB'}],'faults':[%s]",
     NULL},
    {"faults", "journal.trimmed", TRIMS ",'faults':[%s]", NULL},
    {"faults", "", "'cluster':{'metadata':2,'auth':2},'workload':[" BUSY "],'faults':[%s]", NULL},
    {"expect", "\"balanced\"",
     "'workload':[{'from':'0s','to':'45s','rate':20,'paths':1000,'size':'2KB','mix':{'put':1}}],'expect':[%s]", NULL},
    {"expect", "\"drained\"", "'workload':[" BUSY "],'faults':[{'at':'5s','drain':'d2'}],'expect':[%s]", NULL},
    {"expect", "\"coded\"",
     "'cluster':{'data':6,'config':{'erasure_after':'1s'}},'workload':[" PUT "],"
     "'faults':[{'at':'2s','storage':'coded'}],'expect':[%s]",
     NULL},
    {"expect", "\"mirror_lag\"", "'workload':[" BUSY "],'mirror':{'interval':'10s'},'expect':[%s]", NULL},
    {"expect", "journal.trimmed", TRIMS ",'expect':[%s]", NULL},
    {"expect", "", "'workload':[" BUSY "],'faults':[{'at':'5s','crash':'d3','for':'20s'}],'expect':[%s]", NULL},
    {"cluster", "\"upgraded\"", "'workload':[" PUT "],'faults':[{'at':'20s','leave':'d1','for':'1s'}],'cluster':%s",
     NULL},
    {"cluster", "", "'workload':[" PUT "," GET "],'cluster':%s", NULL},
    {"operator", "", "'workload':[" PUT "," GET "],'operator':%s", NULL},
    {"s3", "", "'s3':%s", NULL},
    {"trees", "", "'trees':%s", NULL},
    {"mirror", "", "'workload':[" BUSY "],'mirror':%s", NULL},
    {"network", "between_sites", "'cluster':{'sites':2},'workload':[" PUT "," GET "],'network':%s", NULL},
    {"network", "", "'workload':[" PUT "," GET "],'network':%s", NULL},
    {"disk", "", "'workload':[" PUT "," GET "],'disk':%s", NULL},
    {"without", "", "'workload':[" PUT "," GET "],'without':%s", NULL},
};

static const struct context *context_of(const struct sim_example *example)
{
    for (size_t i = 0; i < sizeof contexts / sizeof contexts[0]; i++) {
        if (strcmp(contexts[i].part, example->part) == 0 && strstr(example->text, contexts[i].text) != NULL)
            return &contexts[i];
    }
    fail_msg("the examples of \"%s\" need a context", example->part);
    return NULL;
}

/* Keys are written with single quotes. */
static json_t *run(const char *keys, const char *example)
{
    const char *mark = strstr(keys, "%s");
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    char text[1024];

    (void)snprintf(text, sizeof text, "{'dfs_scenario':1,%.*s%s%s}", (int)(mark - keys), keys, example, mark + 2);
    for (char *at = strchr(text, '\''); at != NULL; at = strchr(at, '\''))
        *at = '"';
    if (sim_scenario_read(&scenario, "example", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s\n%s", error.text, text);
    struct sim_run *made = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});

    sim_run_go(made);
    json_t *result = sim_run_json(made);

    sim_run_free(made);
    sim_scenario_close(&scenario);
    return result;
}

/* A status other than OK and `wanted` with which an operation has ended, or NULL. */
static const char *other_status(json_t *result, const char *wanted)
{
    const char *kind, *status;
    json_t *operations, *count;

    json_object_foreach(json_object_get(result, "operations"), kind, operations)
    {
        json_object_foreach(json_object_get(operations, "statuses"), status, count)
        {
            if (strcmp(status, "OK") != 0 && (wanted == NULL || strcmp(status, wanted) != 0))
                return status;
        }
    }
    return NULL;
}

static void every_example_passes(void **state)
{
    unsigned failed = 0;

    (void)state;
    for (const struct sim_example *example = sim_examples; example->part != NULL; example++) {
        const struct context *context = context_of(example);
        const bool is_step = strcmp(example->part, "workload") == 0 && strstr(example->text, "\"mix\"") == NULL;
        json_t *result = run(context->keys, example->text);
        const char *wrong = sim_result_verdict(result) != SIM_PASS
                                ? json_string_value(json_object_get(result, "reason"))
                            : is_step ? other_status(result, context->status)
                                      : NULL;

        if (wrong != NULL)
            print_error("%s: %s\n", example->text, wrong);
        failed += wrong != NULL || sim_result_verdict(result) != SIM_PASS;
        json_decref(result);
    }
    assert_int_equal(failed, 0);
}

static void file_count_sets_the_size_of_an_archive(void **state)
{
    static const char *const steps[] = {"'untar':'t','file_count':5", "'rsync':'t','file_count':5"};

    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        json_t *result = run("'workload':[{'at':'1s',%s},{'at':'5s','read':'t/4','id':'last'},"
                             "{'at':'5s','read':'t/5','id':'none'}],"
                             "'expect':[{'operation':'last','is':'OK'},{'operation':'none','is':'NOT_FOUND'}]",
                             steps[i]);

        assert_int_equal(sim_result_verdict(result), SIM_PASS);
        json_decref(result);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_example_passes),
        cmocka_unit_test(file_count_sets_the_size_of_an_archive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
