/*
 * Tests of the judges: each expectation of the language, crossed with the faults and writers that must make it fail.
 *
 * A cell must fail for the reason of its row, and its control, the same scenario without the fault, must pass. Each
 * row also says whether --real accepts the expectation. Texts are JSON with ' for ", and @ for the writer's path.
 */
#include "sim/real/form.h"
#include "sim/report/report.h"
#include "sim/run/expect.h"
#include "sim/scenario/scenario_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Writers ---------------------------------------------------------------------------------------------------------- */

enum {
    PUT = 1,       /* the plain one */
    WORKLOAD = 2,  /* it writes at 3 s */
    PRELOADED = 4, /* it has written before the run, so each backup has the file */
    TRASH = 8,     /* its file is in the trash */
    FILES = PUT | WORKLOAD | PRELOADED
};

struct writer {
    unsigned kind;
    const char *cluster;
    const char *workload;
    const char *path;
};

#define STEP(at, words) "{'at':'" at "','client':'c1'," words "}"
#define WRITE(words) STEP("3s", words)
#define THEN(words) "," STEP("4s", words)
#define CALLS(script) "'calls':'s','script':'" script "'"
#define BEHIND ",'mount':{'write_behind':true,'burst_start':1}"

static const struct writer writers[] = {
    {PUT, "", WRITE("'put':'f'"), "f"},
    {WORKLOAD, "", WRITE("'put':'f','stream':true"), "f"},
    {WORKLOAD, "", WRITE("'put':'f','sparse':true,'size':'100KB'"), "f"},
    {WORKLOAD, "", WRITE("'append':'f'"), "f"},
    {WORKLOAD, "", WRITE("'put':'e'") THEN("'move':'e','to_path':'f'"), "f"},
    {WORKLOAD, "", WRITE("'put':'d/f'") THEN("'rename':'d','to_path':'e'"), "e/f"},
    {WORKLOAD, "", WRITE("'put':'f'") THEN("'remove':'f'") "," STEP("5s", "'restore':'f'"), "f"},
    {WORKLOAD, "", WRITE("'edit':'f'"), "f"},
    {WORKLOAD, "", WRITE("'log':'f'"), "f"},
    {WORKLOAD, "", WRITE("'untar':'t'"), "t/0"},
    {WORKLOAD, "", WRITE("'rsync':'t'"), "t/0"},
    {WORKLOAD, "", WRITE("'database':'f'"), "f"},
    {WORKLOAD, BEHIND, WRITE("'untar':'t'"), "t/0"},
    {WORKLOAD, BEHIND, WRITE(CALLS("open a wc; write 0 64; fsync")), "s/a"},
    {WORKLOAD, "", WRITE(CALLS("open a wc; write 0 64; close; link a b")), "s/b"},
    {WORKLOAD, ",'mounts':1,'libdfs':true",
     "{'at':'3s','client':'c2'," CALLS("put a 8; open a w; write 0 64; close") "}", "s/a"},
    {PRELOADED, ",'holds':{'files':3,'file':'1KB'}", "", "mix/1"},
    {TRASH, "", WRITE("'put':'f'") THEN("'remove':'f'"), "f"},
    {TRASH, "", WRITE(CALLS("open a wc; write 0 64; close; unlink a")), "s/a"},
};

/* Faults ----------------------------------------------------------------------------------------------------------- */

#define AT(words) "{'at':'10s'," words "}"
#define NEW_DISKS AT("'start_on':{'host':'data','disk':'new'}")
#define DESTROY NEW_DISKS, AT("'crash':'data'"), AT("'bit_rot':{'host':'data','blocks':100}")
#define ROLL_BACK AT("'start_on':{'host':'meta','disk':'older','taken':'1s','restored':true}")
#define SILENCE(host) \
    AT("'crash':'" host "'"), AT("'pause':'" host "','for':'9s'"), AT("'partition':['" host "','rest']"), \
        AT("'drop':{'from':'" host "','message':'HEARTBEAT'}")
#define BLINK(words) AT(words ",'for':'8s'")
#define OUTAGES \
    BLINK("'crash':'meta'"), BLINK("'pause':'meta'"), BLINK("'partition':['meta','clients']"), BLINK("'crash':'data'")
#define DRAIN "{'at':'12s','drain':'d1'}"

/* Rows ------------------------------------------------------------------------------------------------------------- */

struct row {
    const char *expect;
    const char *reason; /* a part of the expectation's message */
    unsigned writers;
    const char *const *faults;
    const char *refusal; /* a part of the message of --real; NULL: it accepts the expectation */
    const char *cluster; /* these three are also in the control; NULL: none */
    const char *workload;
    const char *setting; /* a fault */
    const char *rest;    /* further keys of the scenario */
};

#define MIX "{'from':'1s','to':'19s','rate':5,'paths':3,'size':'1KB','mix':{'put':1,'get':1}}"
#define SOFT ",'mount':{'hard':false}"
#define HELD ",'holds':{'files':20,'file':'10KB'}"
#define ALLOW_LOSS ",{'lost':{'at_most':100}}"
#define MIRROR ",'mirror':{'directory':'d','interval':'2s'}"

static const struct row rows[] = {
    {.expect = "{'lost':{'at_most':0}}", "expected at most 0", FILES | TRASH, LIST(DESTROY), NULL},
    {.expect = "{'lost':{'at_most':0}}", "expected at most 0", PUT | WORKLOAD | TRASH, LIST(ROLL_BACK), NULL},
    /* A loss is counted even if no client is left to read the file, or the checker is off. */
    {.expect = "{'lost':{'at_most':0}}",
     "expected at most 0",
     FILES | TRASH,
     LIST(NEW_DISKS ",{'at':'15s','crash':'clients'}", NEW_DISKS ",{'at':'15s','crash':'meta'}"),
     NULL},
    {.expect = "{'lost':{'at_most':0}}",
     "expected at most 0",
     PUT | TRASH,
     LIST(DESTROY),
     NULL,
     .rest = ",'without':{'acked_data':'a test'}"},
    {.expect = "{'lost':'@'}" ALLOW_LOSS,
     "was not lost",
     FILES | TRASH,
     LIST("{'at':'15s','restart':'data'}"),
     "\"lost\" with a path",
     .setting = AT("'crash':'data'")},
    {.expect = "{'readable':'all','at':'15s'}",
     "was not read",
     FILES,
     LIST(DESTROY, AT("'crash':'meta'"), AT("'crash':'clients'")),
     NULL},
    {.expect = "{'readable':'@','at':'15s'}", "was not read", PUT | WORKLOAD, LIST(NEW_DISKS, ROLL_BACK), NULL},
    {.expect = "{'readable':'f','at':'15s'}" ALLOW_LOSS,
     "older or wrong data",
     PUT,
     LIST(ROLL_BACK),
     NULL,
     .workload = STEP("0s", "'put':'f'")},
    {.expect = "{'readable':'all','at':'15s','client':'c2'}",
     "was not read",
     PUT | PRELOADED,
     LIST(AT("'crash':'c2'"), AT("'partition':['c2','data']"), AT("'partition':['c2','meta']")),
     "with a client"},
    {.expect = "{'replicated':'all','by':'15s'}", "under-replicated", FILES, LIST(DESTROY), NULL},
    {.expect = "{'replicated':'@','by':'15s'}",
     "under-replicated",
     FILES,
     LIST(NEW_DISKS),
     "\"replicated\" with a path"},
    {.expect = "{'replicated':'all','by':'11s'}",
     "under-replicated",
     PUT,
     LIST(AT("'crash':'d1'"), AT("'pause':'d1'"), AT("'partition':['d1','rest']"), AT("'leave':'d1'"),
          AT("'bit_rot':{'host':'d1','blocks':100}")),
     NULL,
     HELD},
    /* The leader crashes during a change of a directory, so the model is uncertain about the older file. */
    {.expect = "{'replicated':'all','by':'19s'}",
     "under-replicated",
     PUT,
     LIST("{'at':'17s','bit_rot':{'host':'data','blocks':1}}"),
     NULL,
     .workload = STEP("5s", "'mkdir':'d'") "," STEP("16s", "'put':'g','size':'0B'"),
     .setting = "{'at':'5s','crash':'meta','for':'1s'}"},
    {.expect = "{'never_evicted':'d1'}",
     "d1 was evicted",
     PUT,
     LIST(SILENCE("d1"), "{'at':'19900ms','crash':'d1'}", "{'at':'18900ms','partition':['d1','rest']}",
          AT("'crash':['meta','d1']") ",{'at':'11s','restart':'meta'}"),
     NULL},
    {.expect = "{'evicted':'d1','from':'11s','to':'14s'}",
     "was not evicted",
     PUT,
     LIST("{'at':'5s','crash':'d1'}", "{'at':'9s','pause':'meta','for':'8s'}"),
     NULL,
     .setting = AT("'partition':['d1','rest']")},
    {.expect = "{'joined':'d1','from':'14s','to':'18s'}",
     "did not become ACTIVE",
     PUT,
     LIST("{'at':'12s','partition':['d1','meta']}", "{'at':'12s','crash':'meta','for':'7s'}",
          "{'at':'12s','drop':{'from':'d1','message':'JOIN'}}"),
     NULL,
     .setting = AT("'crash':'d1','for':'4s'")},
    {.expect = "{'operation':'x','is':'OK'}",
     "x ",
     PUT,
     LIST(DESTROY, ROLL_BACK, AT("'crash':'c1'"), AT("'crash':'meta'")),
     NULL,
     .workload = STEP("15s", "'get':'f','id':'x'")},
    {.expect = "{'operation':'x','is':'OK'}",
     "x ended with",
     PUT,
     LIST(DESTROY),
     NULL,
     SOFT,
     .workload = "{'at':'15s','client':'c2','read':'f','id':'x'}"},
    {.expect = "{'repairs':{'at_most':0}}",
     "expected at most 0",
     PUT,
     LIST(AT("'crash':'d1'"), AT("'drain':'d1'"), AT("'start_on':{'host':'d1','disk':'new'}"),
          "{'at':'19900ms','crash':'d1'}"),
     NULL,
     HELD},
    {.expect = "{'repairs':{'at_least':1}}",
     "expected at least 1",
     PUT,
     LIST("{'at':'10500ms','restart':'d1'}"),
     NULL,
     HELD,
     .setting = AT("'crash':'d1'")},
    {.expect = "{'event':'evicted','at_most':0}", "expected at most 0", PUT, LIST(SILENCE("d1")), NULL},
    /* The window ends long after the cluster has become idle. */
    {.expect = "{'event':'evicted','to':'11m','at_most':0}",
     "expected at most 0",
     PUT,
     LIST(AT("'leave':'d1'")),
     NULL,
     .rest = ",'settle':'15m'"},
    {.expect = "{'event':'get_done','from':'12s','to':'16s','at_least':1}",
     "expected at least 1",
     PUT,
     LIST(OUTAGES),
     "do not log it",
     .workload = MIX},
    {.expect = "{'operations':'put','within':'1s'}", "were expected", PUT, LIST(OUTAGES), NULL, .workload = MIX},
    {.expect = "{'operations':'put','in_time':true}",
     "were expected",
     PUT,
     LIST("{'at':'3s','pause':'meta','for':'16s'}"),
     "in_time",
     .workload = MIX},
    {.expect = "{'operations':'put','within':'1s','clients':'c2'}",
     "were expected",
     PUT,
     LIST(BLINK("'partition':['c2','meta']"), BLINK("'pause':'c2'")),
     NULL,
     .workload = MIX},
    {.expect = "{'operations':'get','succeed':0.9}" ALLOW_LOSS,
     "were expected",
     PUT,
     LIST(AT("'crash':'data'")),
     NULL,
     .workload = MIX},
    {.expect = "{'operations':'put','longest_gap':'5s'}",
     "no put succeeded",
     PUT,
     LIST(OUTAGES),
     NULL,
     .workload = MIX},
    {.expect = "{'operations':'edit','longest_gap':'5s'}",
     "no edit succeeded",
     PUT,
     LIST(OUTAGES),
     NULL,
     .workload = "{'from':'1s','to':'19s','rate':3,'paths':3,'size':'1KB','mix':{'edit':1}}"},
    {.expect = "{'balanced':0.5,'by':'19s'}",
     "than its share",
     PUT,
     LIST("{'at':'1s','crash':'d1'},{'at':'18s','start_on':{'host':'d1','disk':'new'}}"),
     "\"balanced\"",
     HELD},
    {.expect = "{'drained':'d1','by':'19s'}",
     "not fully replicated on other servers",
     FILES | TRASH,
     LIST(AT("'crash':'d2'"), AT("'partition':['d2','rest']")),
     "\"drained\"",
     ",'replication':3",
     .workload = "{'at':'1s','repeat':'100ms','until':'2s','put':'p{n}','size':'1KB'}",
     .setting = DRAIN},
    {.expect = "{'drained':'d1','by':'19s'}",
     "not fully replicated on other servers",
     PUT,
     LIST(AT("'disk_full':'data'"), AT("'drop':{'from':'meta','message':'COPY'},'for':'9500ms'")),
     "\"drained\"",
     HELD,
     .setting = DRAIN},
    {.expect = "{'drained':'d1','by':'19s'}",
     "no leader was draining",
     PUT,
     LIST(AT("'crash':'meta'")),
     "\"drained\"",
     HELD,
     .setting = DRAIN},
    {.expect = "{'mirror_lag':'5s'}",
     "lag reached",
     PUT,
     LIST(BLINK("'crash':'meta'"), BLINK("'pause':'meta'")),
     "\"mirror_lag\"",
     "",
     .workload = STEP("1s", "'put':'d/a'"),
     .rest = MIRROR},
    {.expect = "{'verified':'all'}",
     "were not read back",
     FILES | TRASH,
     LIST(AT("'crash':'clients'"), AT("'crash':'meta'"), AT("'partition':['clients','meta']")),
     "\"verified\""},
    {.expect = "{'verified':'all'}",
     "final steps were skipped",
     PUT,
     LIST(AT("'slow':{'host':'d1'}")),
     "\"verified\"",
     "",
     .rest = ",'operator':{'lifecycle':10,'commands':5,'quotas':5}"},
    {.expect = "{'verified':'all'}",
     "\"bursts\" were skipped",
     PUT,
     LIST(AT("'crash':'d1'")),
     "\"verified\"",
     ",'mounts':2"
     ",'mount':{'exercise':1,'bursts':1}"},
    {.expect = "{'verified':'all'}",
     "were skipped: they need",
     PUT,
     LIST("{'at':'10s','start_on':{'host':'meta','disk':'older','taken':'1s','restored':true}}"),
     "\"verified\"",
     .workload = STEP("2s", CALLS("open a wc; close")) "," STEP("18s", CALLS("open a r; read 0 8"))},
};

/* Running ---------------------------------------------------------------------------------------------------------- */

#define TEXT_BYTES 2048

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static const char *comma(const char *left, const char *right)
{
    return or_empty(left)[0] != '\0' && or_empty(right)[0] != '\0' ? "," : "";
}

static void read_text(const char *text, const char *path, struct sim_scenario *scenario)
{
    struct dfs_conf_error error = {.text = ""};
    char json[2 * TEXT_BYTES];
    size_t at = 0;

    for (const char *from = text; *from != '\0'; from++) {
        if (*from == '@')
            at += (size_t)snprintf(json + at, sizeof json - at, "%s", path);
        else
            json[at++] = (char)(*from == '\'' ? '"' : *from);
    }
    if (sim_scenario_read(scenario, "cell", json, at, 1, &error) != DFS_OK)
        fail_msg("%s: %s", text, error.text);
}

/* Returns the result as a new reference. */
static json_t *run_text(const char *text, const char *path, void (*attach)(struct sim_run *run, void *arg))
{
    const struct sim_run_options options = {.seed = 1, .attach = attach};
    struct sim_scenario scenario;

    read_text(text, path, &scenario);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    json_t *result = sim_run_json(run);

    sim_run_free(run);
    sim_scenario_close(&scenario);
    return result;
}

static const char *text_at(const json_t *object, const char *key)
{
    return or_empty(json_string_value(json_object_get(object, key)));
}

/* `fault` NULL: the control. Returns 1 and prints the cell if it is wrong, so that a test shows all wrong ones. */
static unsigned is_wrong(const struct row *row, const struct writer *writer, const char *fault)
{
    char text[TEXT_BYTES];

    (void)snprintf(text, sizeof text,
                   "{'dfs_scenario':1,'duration':'20s','cluster':{'data':4,'clients':2,'config':{'scrypt_n':16,"
                   "'rebalance_bandwidth':'1KB/s',"
                   "'heartbeat_interval':'1s','repair_grace':'2s'}%s%s},'workload':[%s%s%s],'faults':[%s%s%s],"
                   "'expect':[%s]%s}",
                   writer->cluster, or_empty(row->cluster), writer->workload, comma(writer->workload, row->workload),
                   or_empty(row->workload), or_empty(row->setting), comma(row->setting, fault), or_empty(fault),
                   row->expect, or_empty(row->rest));
    json_t *result = run_text(text, writer->path, NULL);
    const json_t *judged = json_array_get(json_object_get(result, "expectations"), 0);
    const json_t *violation = json_array_get(json_object_get(result, "violations"), 0);
    const bool is_right = fault == NULL ? sim_result_verdict(result) == SIM_PASS
                                        : sim_result_verdict(result) == SIM_FAIL && violation == NULL &&
                                              json_is_false(json_object_get(judged, "ok")) &&
                                              strstr(text_at(judged, "message"), row->reason) != NULL;

    if (!is_right)
        print_error("%s %s\n  %s: %s %s\n", fault == NULL ? "control" : "cell", strstr(text, "'2s'}") + 5,
                    text_at(result, "verdict"), text_at(result, "reason"), text_at(violation, "message"));
    json_decref(result);
    return !is_right;
}

static void read_row(const struct row *row, struct sim_scenario *scenario)
{
    const bool has_mirror = strcmp(or_empty(row->rest), MIRROR) == 0;
    char text[TEXT_BYTES];

    (void)snprintf(text, sizeof text,
                   "{'dfs_scenario':1,'settle':'15m','cluster':{'data':4,'clients':2},'workload':[%s],"
                   "\n'expect':[%s]%s}",
                   STEP("1s", "'put':'f','id':'x'"), row->expect, has_mirror ? MIRROR : "");
    read_text(text, "f", scenario);
}

/* Tests ------------------------------------------------------------------------------------------------------------ */

static void each_expectation_of_the_language_has_a_row(void **state)
{
    unsigned kinds = 0;

    (void)state;
    for (size_t i = 0; i < sim_expect_table.count; i++) {
        const struct dfs_conf_key *key = &sim_expect_table.rows[i];
        bool has_row = false;
        char quoted[64];

        (void)snprintf(quoted, sizeof quoted, "'%s':", key->name);
        for (const struct row *row = rows; row < rows + COUNT(rows); row++) {
            const char *found = strstr(row->expect, quoted);

            has_row |= key->group != 0 ? found == row->expect + 1 : found != NULL;
        }
        /* "reaches" can only be vacuous, as test_verdicts.c shows. "coded" needs the cluster of test_features.c. */
        if (!has_row && strcmp(key->name, "reaches") != 0 && strcmp(key->name, "coded") != 0)
            fail_msg("no row shows that \"%s\" can fail", key->name);
        kinds += key->group != 0;
    }
    assert_int_equal(kinds, SIM_EXPECT_COUNT);
}

static void each_cell_fails_and_its_control_passes(void **state)
{
    unsigned cells = 0;
    unsigned controls = 0;
    unsigned wrong = 0;

    (void)state;
    for (const struct row *row = rows; row < rows + COUNT(rows); row++) {
        for (const struct writer *writer = writers; writer < writers + COUNT(writers); writer++) {
            if ((row->writers & writer->kind) == 0)
                continue;
            wrong += is_wrong(row, writer, NULL);
            controls++;
            for (const char *const *fault = row->faults; *fault != NULL; fault++, cells++)
                wrong += is_wrong(row, writer, *fault);
        }
    }
    print_message("%d expectations, %zu rows, %zu writers: %u cells and %u controls\n", SIM_EXPECT_COUNT, COUNT(rows),
                  COUNT(writers), cells, controls);
    assert_int_equal(wrong, 0);
}

static void real_runs_accept_or_refuse_each_row(void **state)
{
    (void)state;
    for (const struct row *row = rows; row < rows + COUNT(rows); row++) {
        struct dfs_why why = {.text = ""};
        struct sim_scenario scenario;

        read_row(row, &scenario);
        const enum dfs_status status = sim_real_form(&scenario, &why);

        if (row->refusal == NULL ? status != DFS_OK
                                 : strstr(why.text, row->refusal) == NULL || strstr(why.text, "line 2: ") == NULL)
            fail_msg("%s: %s", row->expect, status == DFS_OK ? "accepted" : why.text);
        sim_scenario_close(&scenario);
    }
}

/* The final steps -------------------------------------------------------------------------------------------------- */

#define FINAL(cluster, rest) "{'dfs_scenario':1,'duration':'5s','cluster':{'data':3,'clients':2" cluster "}," rest "}"

static json_int_t figure(const json_t *result, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(result, "stats"), name));
}

static void stop_data_servers(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    const bool is_due = change == SIM_HOST_STARTED && strcmp(sim_host_name(host), "auditor") == 0;

    (void)state;
    for (uint32_t i = 0; is_due && i < run->cluster->options.data; i++)
        sim_host_stop(run->cluster->data[i].host);
}

static void attach_stopper(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.host_changed = stop_data_servers};

    sim_run_listen(run, "stopper", &hooks, arg);
}

static void assert_audited(json_t *result, const char *text, bool is_lost)
{
    const json_int_t read = figure(result, "files_read_back") + figure(result, "trash_read_back");

    if (is_lost ? figure(result, "files_lost") == 0 || sim_result_verdict(result) != SIM_FAIL
                : read == 0 || sim_result_verdict(result) != SIM_PASS)
        fail_msg("%s: %s, %d read: %s", text, text_at(result, "verdict"), (int)read, text_at(result, "reason"));
    json_decref(result);
}

/* These write after the last fault of a scenario, so the test stops the data servers just before the audit. */
static void files_of_the_final_steps_are_audited(void **state)
{
    static const char *const scenarios[] = {
        FINAL("", "'operator':{'lifecycle':20}"),
        FINAL("", "'operator':{'quotas':20}"),
        FINAL("", "'operator':{'commands':20}"),
        FINAL(",'mounts':2,'mount':{'exercise':2,'unmount':true}", "'workload':[]"),
        FINAL(",'mounts':2,'mount':{'bursts':2,'write_behind':true}", "'workload':[]"),
    };

    (void)state;
    for (size_t i = 0; i < COUNT(scenarios); i++) {
        assert_audited(run_text(scenarios[i], "", NULL), scenarios[i], false);
        assert_audited(run_text(scenarios[i], "", attach_stopper), scenarios[i], true);
    }
}

static void files_of_scripts_are_audited(void **state)
{
    static const char *const writes[] = {
        "client a; a PUT path=f data=a10",
        "client a; a PUT path=f data=a10; a REMOVE path=f",
        "mount m; m GET_ATTRIBUTES node=1; m CREATE name=f as f; m WRITE @f data=a9; m SYNC @f",
    };
    static const char *const endings[] = {"sleep 1s", "data load new; data start; sleep 5s",
                                          "data load new; data start; meta stop",
                                          "meta load old; meta touch restored; meta start; sleep 20s"};
    char text[TEXT_BYTES];

    (void)state;
    for (size_t i = 0; i < COUNT(writes) * COUNT(endings); i++) {
        (void)snprintf(text, sizeof text, FINAL("", "'script':['meta save old','%s','%s']"), writes[i / COUNT(endings)],
                       endings[i % COUNT(endings)]);
        assert_audited(run_text(text, "@", NULL), text, i % COUNT(endings) != 0);
    }
}

/* Asserts the verdict, and a part of the result's JSON. */
static void shows(const char *text, enum sim_verdict_kind verdict, const char *part)
{
    json_t *result = run_text(text, "", NULL);
    char *json = json_dumps(result, JSON_COMPACT);

    if (sim_result_verdict(result) != verdict || strstr(json, part) == NULL)
        fail_msg("%s: no %s in %s: %s", text, part, text_at(result, "verdict"), strstr(json, "\"lost\""));
    free(json);
    json_decref(result);
}

static void a_result_says_what_was_not_checked(void **state)
{
#define MANY ",'holds':{'files':150,'file':'1KB'}"
    (void)state;
    shows(FINAL(MANY, "'workload':[]"), SIM_PASS, "\"unchecked\":{\"sample\":");
    shows(FINAL(MANY, "'expect':[{'verified':'all'}]"), SIM_PASS, "\"files_read_back\":150");
    shows(FINAL("", "'script':['client a; a PUT path=f data=a10; meta stop']"), SIM_PASS, "\"last_files\":\"1 ");
    shows(FINAL("", "'expect':[{'never_evicted':'c1'}],'script':['client a; a GET path=f']"), SIM_FAIL, "NOT_FOUND");
    shows(FINAL("", "'description':'Seed 1.','settle':'5s','expect':[{'event':'evicted','to':'1h','at_most':0}]"),
          SIM_PASS, "\"window\":");
    shows(FINAL("", "'workload':[" WRITE(CALLS("write 0 8; close")) "]"), SIM_VACUOUS, "all calls of the step");
    shows(FINAL("", "'operator':{'snapshots':'100ms'},'workload':[],'faults':[{'at':'0s','crash':'meta','for':'5s'}]"),
          SIM_PASS, "took no snapshot");
    shows(FINAL("", "'s3':{'within':'1ns','exchanges':32}"), SIM_VACUOUS, "no request was held to");
#undef MANY
}

static void a_loss_names_its_fault(void **state)
{
#define AFTER(fault) \
    FINAL("", "'workload':[" STEP( \
                  "2s", "'put':'f'") "],'faults':[{'at':'1s','slow':{'host':'d1'},'for':'2s'},{'at':'4s'," fault "}]")
    (void)state;
    shows(AFTER("'start_on':{'host':'data','disk':'new'}"), SIM_FAIL, "\"fault 2, start_on at 4.000 s\"");
    shows(AFTER("'crash':'data'"), SIM_FAIL, "\"fault 2, crash at 4.000 s\"");
    shows(AFTER("'bit_rot':{'host':'data','blocks':9}"), SIM_FAIL, "\"fault 2, bit_rot at 4.000 s\"");
    shows(AFTER("'start_on':{'host':'meta','disk':'older','taken':'1s','restored':true}"), SIM_FAIL,
          "\"fault 2, start_on at 4.000 s\"");
#undef AFTER
}

#define SCENARIO(cluster, workload, faults, rest) \
    "{'dfs_scenario':1,'duration':'20s','cluster':{'data':3,'clients':2" cluster "},'workload':[" workload \
    "],'faults':[" faults "]" rest "}"
#define EXPECT(list) ",'expect':[" list "]"
#define VERIFIED EXPECT("{'verified':'all'}")
#define PUT_F STEP("0s", "'put':'f'")
#define LATER(words) "," STEP("16s", words)
#define LAST(words) "," STEP("18s", words)

static void only_new_content_cancels_a_rollback(void **state)
{
#define EDITED(cluster, later) \
    SCENARIO(cluster, \
             STEP("0s", CALLS("open a wc; write 0 4096; close")) THEN(CALLS("open a w; write 0 64; close")) later, \
             ROLL_BACK, "")
#define REPLACED(later) SCENARIO("", PUT_F THEN("'put':'f'") later, ROLL_BACK, "")
#define OLDER(path) "{\"path\":\"" path "\",\"status\":\"DATA_LOST\""
    (void)state;
    shows(EDITED("", LATER(CALLS("open a w; write 1024 8; close"))), SIM_FAIL, OLDER("s/a"));
    shows(EDITED("", LATER(CALLS("open a w; write 1024 8; close"))), SIM_FAIL, OLDER("s/a"));
    shows(EDITED("", LATER(CALLS("open a w; truncate 2048; close"))), SIM_FAIL, OLDER("s/a"));
    shows(EDITED("", LATER(CALLS("rename a b; open b w; write 1024 8; close"))), SIM_FAIL, "\"path\":\"s/a\"");
    shows(EDITED(",'mounts':1,'libdfs':true", ",{'at':'16s','client':'c2'," CALLS("open a w; write 1024 8; close") "}"),
          SIM_FAIL, OLDER("s/a"));
    shows(EDITED("", LATER(CALLS("open a wt; write 0 8; close"))), SIM_PASS, "\"lost\":[]");
    shows(REPLACED(LATER("'remove':'f'") LAST("'restore':'f'")), SIM_FAIL, OLDER("f"));
    shows(REPLACED(LATER("'put':'f'")), SIM_PASS, "\"lost\":[]");
    shows(REPLACED("," STEP("5s", "'stat':'f'")), SIM_FAIL, OLDER("f"));
    shows(SCENARIO("", PUT_F THEN("'put':'f'"), ROLL_BACK ",{'at':'15s','crash':'clients'}", ""), SIM_FAIL,
          "\"unchecked\":{}");
#undef EDITED
#undef REPLACED
#undef OLDER
}

static void a_pass_hides_no_doubt(void **state)
{
#define NONE_LOST EXPECT("{'lost':{'at_most':0}}")
    (void)state;
    shows(SCENARIO("", PUT_F THEN("'mkdir':'d'"), ROLL_BACK, ""), SIM_PASS, "\"rollback\":");
    shows(SCENARIO("", STEP("0s", "'mkdir':'d'"), ROLL_BACK, VERIFIED), SIM_PASS, "\"unchecked\":{}");
    shows(SCENARIO(BEHIND ",'block_files':true", WRITE("'untar':'t'"), "{'at':'3020ms','disk_full':'data'}", VERIFIED),
          SIM_FAIL, "not confirmed 3 changes");
    shows(SCENARIO(BEHIND, WRITE("'untar':'t'"), "{'at':'3020ms','crash':'data','for':'9s'},{'at':'5s','crash':'c1'}",
                   VERIFIED),
          SIM_FAIL, "not confirmed 3 changes");
    shows(SCENARIO("", PUT_F, AT("'disk_vanish':'meta'"), NONE_LOST), SIM_FAIL, "cannot be counted");
    shows(SCENARIO("", PUT_F, AT("'disk_error':{'host':'meta'}"), VERIFIED), SIM_FAIL, "\"metadata\":");
    shows(SCENARIO("", PUT_F, AT("'start_on':{'host':'meta','disk':'empty'}"), NONE_LOST), SIM_FAIL, "at most 0");
    shows(
        SCENARIO("", PUT_F THEN("'get':'f','id':'x'"), NEW_DISKS, EXPECT("{'operation':'x','is':['OK','DATA_LOST']}")),
        SIM_FAIL, "cannot be read at the end");
    shows(SCENARIO("", PUT_F, AT("'replication':2"), EXPECT("{'replicated':'all','by':'10001ms'}")), SIM_FAIL,
          "had not finished");
    shows(SCENARIO("", PUT_F, AT("'replication':2"), EXPECT("{'replicated':'all','by':'15s'}")), SIM_PASS, "");
    shows(SCENARIO("", WRITE("'put':'f'"), ROLL_BACK, EXPECT("{'replicated':'f','by':'19s'},{'lost':'f'}")), SIM_FAIL,
          "does not have the acknowledged version");
    shows(SCENARIO("", PUT_F, AT("'quota':{'directory':'other','files':1}"), ""), SIM_VACUOUS, "limits nothing");
    shows(SCENARIO("", PUT_F, AT("'quota':{'account':'nobody','files':1}"), ""), SIM_VACUOUS, "limits nothing");
#undef NONE_LOST
}

static void a_lasting_fault_is_not_blamed_on_dfs(void **state)
{
#define QUOTA AT("'quota':{'account':'c1','files':1}")
    (void)state;
    shows(SCENARIO("", PUT_F, QUOTA, ",'operator':{'quotas':5}"), SIM_PASS, "lasting quota");
    shows(SCENARIO(",'mounts':2,'mount':{'exercise':2}", PUT_F, QUOTA, ""), SIM_PASS, "\"exercise\":");
    shows(SCENARIO(",'holds':{'files':150,'file':'1KB'}", "", AT("'partition':['clients','data']"), ""), SIM_VACUOUS,
          "\"lost\":[]");
    shows(SCENARIO("", PUT_F, AT("'start_on':{'host':'auth','disk':'empty'}"), ""), SIM_VACUOUS, "\"lost\":[]");
#undef QUOTA
}

static void a_reason_names_the_cause(void **state)
{
    (void)state;
    shows(SCENARIO("", PUT_F, "", EXPECT("{'replicated':'g','by':'19s'}")), SIM_FAIL, "no acknowledged file existed");
    shows(SCENARIO("", PUT_F, AT("'crash':'meta'"), EXPECT("{'lost':{'at_most':0}}")), SIM_VACUOUS,
          "no file could be read back");
    shows(SCENARIO("", PUT_F, "{'on':{'event':'put_acknowledged'},'after':'25s','crash':'d1'}", ""), SIM_VACUOUS,
          "was triggered, but");
}

/* The repair of the other blocks cannot end within `settle`. */
static void a_run_that_is_stuck_counts_its_losses(void **state)
{
    (void)state;
    shows(
        "{'dfs_scenario':1,'duration':'5s','settle':'10s','cluster':{'data':5,'replication':2,"
        "'holds':{'files':50,'file':'1KB'},'config':{'repair_grace':'1h'}},'faults':[{'at':'1s','crash':['d1','d2']}]}",
        SIM_FAIL, "\"lost\":[{");
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_expectation_of_the_language_has_a_row),
        cmocka_unit_test(each_cell_fails_and_its_control_passes),
        cmocka_unit_test(real_runs_accept_or_refuse_each_row),
        cmocka_unit_test(files_of_the_final_steps_are_audited),
        cmocka_unit_test(files_of_scripts_are_audited),
        cmocka_unit_test(a_result_says_what_was_not_checked),
        cmocka_unit_test(a_loss_names_its_fault),
        cmocka_unit_test(only_new_content_cancels_a_rollback),
        cmocka_unit_test(a_pass_hides_no_doubt),
        cmocka_unit_test(a_lasting_fault_is_not_blamed_on_dfs),
        cmocka_unit_test(a_reason_names_the_cause),
        cmocka_unit_test(a_run_that_is_stuck_counts_its_losses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
