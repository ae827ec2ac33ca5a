/* Each acknowledged file that is unreadable at the end fails the run and counts as lost, for every writer. */
#include "sim/run/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

/* Parts of a scenario, with ' for ". */
struct writer {
    const char *cluster;
    const char *workload;
    const char *path; /* of one of its files */
    size_t files;
};

struct outcome {
    enum sim_verdict_kind verdict;
    size_t read;
    size_t lost;
    enum dfs_status status; /* of the writer's path */
};

/* Returns 1 and prints the difference if the run ends otherwise, so that a test reports all of its wrong rows. */
static unsigned differs(const struct writer *writer, const char *faults, const char *rest, struct outcome wanted)
{
    const struct sim_run_options options = {.seed = 1};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;
    enum dfs_status status = DFS_OK;
    char text[2048];

    (void)snprintf(text, sizeof text,
                   "{'dfs_scenario':1,'duration':'20s','cluster':{'data':3,'clients':2%s},'workload':[%s],"
                   "'faults':[%s]%s}",
                   writer->cluster, writer->workload, faults, rest);
    for (char *quote; (quote = strchr(text, '\'')) != NULL;)
        *quote = '"';
    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s: %s", text, error.text);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    for (size_t i = 0; i < run->unread_count; i++)
        status = strcmp(run->unread[i].path, writer->path) == 0 ? run->unread[i].status : status;
    const bool is_right = run->verdict == wanted.verdict && run->violations_count == 0 && run->audited == wanted.read &&
                          run->unread_count == wanted.lost && status == wanted.status;

    if (!is_right)
        print_error("%s\n  %s, %d read, %zu lost, %s: %s %s\n", text, sim_verdict_name(run->verdict), (int)run->audited,
                    run->unread_count, dfs_status_name(status), run->reason,
                    run->violations_count > 0 ? run->violations[0].message : "");
    sim_run_free(run);
    sim_scenario_close(&scenario);
    return !is_right;
}

#define STEP(at, words) "{'at':'" at "','client':'c1'," words "}"
#define WRITE(words) STEP("3s", words)
#define BEHIND ",'mount':{'write_behind':true,'burst_start':1}"

static const struct writer writers[] = {
    {"", WRITE("'put':'f'"), "f", 1},
    {"", WRITE("'append':'f'"), "f", 1},
    {"", WRITE("'edit':'f'"), "f", 1},
    {"", WRITE("'log':'f'"), "f", 1},
    {"", WRITE("'untar':'f'"), "f/2", 3},
    {"", WRITE("'rsync':'f'"), "f/2", 3},
    {"", WRITE("'database':'f'"), "f", 1},
    {"", WRITE("'database':'f'"), "f", 1},
    {BEHIND, WRITE("'untar':'f'"), "f/2", 3},
    {"", WRITE("'calls':'f','script':'open a wc; write 0 64; close'"), "f/a", 1},
    {BEHIND, WRITE("'calls':'f','script':'mkdir d; open d/b wc; write 0 64; close'"), "f/d/b", 1},
    {",'mounts':1", "{'at':'3s','client':'c2','calls':'f','script':'put a 64'}", "f/a", 1},
    /* The writer's mount has the file in its cache. */
    {"", WRITE("'edit':'f'") "," STEP("4s", "'read':'f'"), "f", 1},
    /* No program knows the new name. */
    {"", WRITE("'edit':'f'") "," STEP("4s", "'rename':'f','to_path':'g'"), "g", 1},
    /* With directories, the ledger does not follow paths. */
    {"", WRITE("'put':'d/f'") "," STEP("4s", "'rename':'d','to_path':'e'"), "e/f", 1},
};

#define NEW_DISKS "{'at':'10s','start_on':{'host':'data','disk':'new'}}"
#define BACKUP(taken) "{'at':'10s','start_on':{'host':'meta','disk':'older','taken':'" taken "','restored':true}}"

static void intact_files_are_read_back(void **state)
{
    unsigned wrong = 0;

    (void)state;
    for (const struct writer *writer = writers; writer < writers + COUNT(writers); writer++)
        wrong += differs(writer, "", ",'expect':[{'lost':{'at_most':0}}]",
                         (struct outcome){SIM_PASS, writer->files, 0, DFS_OK});
    assert_int_equal(wrong, 0);
}

static bool is_read_on_a_mount(const struct writer *writer)
{
    return strstr(writer->workload, "put") == NULL && strstr(writer->workload, "append") == NULL;
}

static void lost_files_fail_the_run_unless_expected(void **state)
{
    static const struct {
        const char *faults;
        enum dfs_status status;
    } losses[] = {
        {NEW_DISKS, DFS_DATA_LOST},
        {"{'at':'10s','crash':'data'}", DFS_DATA_LOST},
        {"{'at':'10s','bit_rot':{'host':'data','blocks':100}}", DFS_DATA_LOST},
        {BACKUP("1s"), DFS_NOT_FOUND},
    };
    unsigned wrong = 0;
    char expect[128];

    (void)state;
    for (const struct writer *writer = writers; writer < writers + COUNT(writers); writer++) {
        (void)snprintf(expect, sizeof expect, ",'expect':[{'lost':'%s'},{'lost':{'at_least':%zu}}]", writer->path,
                       writer->files);
        for (size_t i = 0; i < COUNT(losses); i++) {
            const char *faults = losses[i].faults;
            /* A hard mount waits for servers that are down. */
            const bool waits = strstr(faults, "'crash'") != NULL && is_read_on_a_mount(writer);
            const enum dfs_status status = waits ? DFS_TIMEOUT : losses[i].status;

            wrong += differs(writer, faults, "", (struct outcome){SIM_FAIL, 0, writer->files, status});
            wrong += differs(writer, faults, expect, (struct outcome){SIM_PASS, 0, writer->files, status});
        }
    }
    assert_int_equal(wrong, 0);
}

static void files_that_nobody_can_read_make_the_run_vacuous(void **state)
{
    const struct outcome vacuous = {SIM_VACUOUS, 0, 0, DFS_OK};
    unsigned wrong = 0;

    (void)state;
    for (const struct writer *writer = writers; writer < writers + COUNT(writers); writer++) {
        wrong += differs(writer, "{'at':'10s','crash':'clients'}", "", vacuous);
        wrong += differs(writer, "{'at':'10s','crash':'meta'}", "", vacuous);
    }
    assert_int_equal(wrong, 0);
}

static void a_loss_is_found_without_a_mount_or_the_checker_tree(void **state)
{
    const struct outcome lost = {SIM_FAIL, 0, 1, DFS_DATA_LOST};
    const struct writer editor = {",'mounts':1", WRITE("'edit':'f'"), "f", 1};
    const struct writer uploader = {"", WRITE("'put':'f'") "," WRITE("'mkdir':'d'"), "f", 1};

    (void)state;
    assert_false(differs(&editor, NEW_DISKS ",{'at':'9s','crash':'c1'}", "", lost));
    assert_false(differs(&uploader, NEW_DISKS, ",'without':{'tree':'it may give up'}", lost));
}

static void a_file_counts_after_a_removal_that_never_arrived(void **state)
{
    const struct writer writer = {"", WRITE("'put':'f'") "," STEP("5s", "'remove':'f'"), "f", 1};

    (void)state;
    assert_false(differs(&writer, NEW_DISKS ",{'at':'4s','partition':['c1','meta']},{'at':'6s','crash':'c1'}", "",
                         (struct outcome){SIM_FAIL, 0, 1, DFS_DATA_LOST}));
}

static void a_backup_loses_newer_content_unless_it_is_written_again(void **state)
{
#define TWICE(kind) STEP("1s", "'" kind "':'f'") "," STEP("5s", "'" kind "':'f'")
    const struct writer editor = {"", TWICE("edit"), "f", 1};
    const struct writer again = {"", TWICE("edit") "," STEP("19s", "'edit':'f'"), "f", 1};
    const struct writer logger = {"", TWICE("log") "," STEP("19s", "'log':'f'"), "f", 1};
    const struct outcome lost = {SIM_FAIL, 0, 1, DFS_DATA_LOST};

    (void)state;
    assert_false(differs(&editor, BACKUP("3s"), "", lost));
    assert_false(differs(&again, BACKUP("3s"), "", (struct outcome){SIM_PASS, 1, 0, DFS_OK}));
    assert_false(differs(&logger, BACKUP("3s"), "", lost)); /* the second line is still missing */
#undef TWICE
}

#define BEFORE(words) STEP("1s", words) ","
#define THEN(words) "," STEP("17s", words)
#define SCRIPT(text) "'calls':'s','script':'" text "'"
#define PUT "'put':'f'"
#define APPEND "'append':'f'"
#define REMOVE "'remove':'f'"
#define RENAME "'rename':'f','to_path':'g'"
#define MOVE "'move':'f','to_path':'g'"

/* The backup is taken at 2 s, so it lacks the change at 3 s. `files` counts those that are still read back. */
static const struct writer older[] = {
    {"", BEFORE(PUT) WRITE(PUT), "f", 0},
    {"", BEFORE(PUT) WRITE(PUT) THEN("'get':'f'"), "f", 0},
    {"", BEFORE(APPEND) WRITE(APPEND), "f", 0},
    {"", BEFORE(APPEND) WRITE(APPEND) THEN(APPEND), "f", 0},
    {",'holds':{'files':3,'file':'1KB'}", WRITE("'put':'mix/1'"), "mix/1", 2},
    {"", BEFORE(SCRIPT("open b wc; write 0 64; close; open a wc; write 0 128; close")) WRITE(SCRIPT("rename b a")),
     "s/a", 1},
};

/* The same, but the name is missing at the end. */
static const struct writer missing[] = {
    {"", BEFORE(PUT) WRITE(MOVE), "g", 1},
    {"", BEFORE(PUT) WRITE(RENAME), "g", 1},
    {"", BEFORE("'put':'d/f'") WRITE("'rename':'d','to_path':'e'"), "e/f", 1},
    {"", BEFORE(PUT) WRITE(PUT) THEN(RENAME), "f", 1},
    {"", BEFORE(SCRIPT("open a wc; write 0 64; close")) WRITE(SCRIPT("link a b")), "s/b", 1},
    {"", BEFORE(PUT) WRITE(PUT) THEN(REMOVE), "f", 0}, /* it removes only the older version */
    /* The removal is refused with NOT_FOUND. */
    {"", BEFORE("'put':'x'") WRITE(PUT) THEN(REMOVE), "f", 1},
    {"", BEFORE("'mkdir':'d'") WRITE(PUT) THEN(REMOVE), "f", 0},
};

static void changes_that_a_backup_rolls_back_are_lost(void **state)
{
    unsigned wrong = 0;

    (void)state;
    for (const struct writer *writer = older; writer < older + COUNT(older); writer++)
        wrong += differs(writer, BACKUP("2s"), "", (struct outcome){SIM_FAIL, writer->files, 1, DFS_DATA_LOST});
    for (const struct writer *writer = missing; writer < missing + COUNT(missing); writer++)
        wrong += differs(writer, BACKUP("2s"), "", (struct outcome){SIM_FAIL, writer->files, 1, DFS_NOT_FOUND});
    assert_int_equal(wrong, 0);
}

static void a_rollback_that_no_longer_matters_is_no_loss(void **state)
{
    static const struct writer superseded[] = {
        {"", BEFORE(PUT) WRITE(PUT) THEN(PUT), "f", 1},
        {"", BEFORE(PUT) WRITE(RENAME) THEN(RENAME), "g", 1},
        {"", BEFORE(PUT) WRITE(RENAME) THEN(RENAME) "," STEP("18s", "'rename':'g','to_path':'h'"), "g", 1},
        {"", BEFORE(PUT) STEP("1500ms", RENAME), "g", 1}, /* the backup has it */
    };
    unsigned wrong = 0;

    (void)state;
    for (const struct writer *writer = superseded; writer < superseded + COUNT(superseded); writer++)
        wrong += differs(writer, BACKUP("2s"), "", (struct outcome){SIM_PASS, writer->files, 0, DFS_OK});
    assert_int_equal(wrong, 0);
}

/* With write-behind, a successful close does not acknowledge the file. */
static void files_that_are_only_queued_do_not_count(void **state)
{
    const struct writer writer = {BEHIND, WRITE("'untar':'f','id':'tar'"), "f/2", 3};

    (void)state;
    assert_false(differs(&writer, "{'at':'2s','drop':{'from':'c1','message':'PUT_COMMIT'}},{'at':'4s','crash':'c1'}",
                         ",'expect':[{'operation':'tar','is':'OK'}]", (struct outcome){SIM_PASS, 0, 0, DFS_OK}));
}

static void preloaded_files_outside_the_sample_count(void **state)
{
    const struct writer writer = {",'holds':{'files':150,'file':'1KB'}", "", "mix/0", 150};

    (void)state;
    assert_false(differs(&writer, NEW_DISKS, "", (struct outcome){SIM_FAIL, 0, 150, DFS_DATA_LOST}));
}

/* No fault makes only the mount fail, so this replaces the result of its read. */
static void spoil_mount_read(struct sim_run *run, void *state, const struct sim_operation *operation,
                             const struct dfs_client_result *result)
{
    (void)run, (void)state, (void)result;
    if (operation->audit && operation->kind == SIM_OP_READ)
        operation->path->mount_status = DFS_IO;
}

static void attach_spoiler(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.answered = spoil_mount_read};

    sim_run_listen(run, "spoiler", &hooks, arg);
}

static void a_file_that_only_a_get_can_read_is_lost(void **state)
{
    static const char text[] = "{\"dfs_scenario\":1,\"duration\":\"2s\",\"cluster\":{\"data\":3},"
                               "\"workload\":[{\"at\":\"1s\",\"edit\":\"f\"}],\"expect\":[{\"lost\":\"f\"}]}";
    const struct sim_run_options options = {.seed = 1, .attach = attach_spoiler};
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;

    (void)state;
    assert_int_equal(sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error), DFS_OK);
    struct sim_run *run = sim_run_new(&scenario, &options);

    sim_run_go(run);
    assert_int_equal(run->audited, 0);
    assert_int_equal(run->unread_count, 1);
    assert_int_equal(run->violations_count, 1); /* "lost" does not excuse it, because the replicas are intact */
    assert_non_null(strstr(run->violations[0].message, "f cannot be read back through a mount"));
    sim_run_free(run);
    sim_scenario_close(&scenario);
}

static enum sim_verdict_kind verdict_of(const char *text)
{
    struct dfs_conf_error error = {.text = ""};
    struct sim_scenario scenario;

    if (sim_scenario_read(&scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    struct sim_run *run = sim_run_new(&scenario, &(struct sim_run_options){.seed = 1});

    sim_run_go(run);
    const enum sim_verdict_kind verdict = run->verdict;

    sim_run_free(run);
    sim_scenario_close(&scenario);
    return verdict;
}

static enum sim_verdict_kind verdict_with_gateways(const char *faults)
{
    char text[512];

    (void)snprintf(text, sizeof text,
                   "{\"dfs_scenario\":1,\"duration\":\"20s\",\"cluster\":{\"data\":3,\"clients\":1},"
                   "\"s3\":{\"requests\":60,\"flaws\":0,\"size\":{\"between\":[\"1KB\",\"20KB\"]}},\"faults\":[%s]}",
                   faults);
    return verdict_of(text);
}

#define STOP_GATEWAYS "{\"at\":\"19s\",\"crash\":\"gateways\"}"
#define ROT "{\"at\":\"19500ms\",\"bit_rot\":{\"host\":\"data\",\"blocks\":500,\"undetectable\":true}}"

static void the_bytes_of_s3_objects_are_compared(void **state)
{
    (void)state;
    assert_int_equal(verdict_with_gateways(STOP_GATEWAYS), SIM_PASS);
    assert_int_equal(verdict_with_gateways(STOP_GATEWAYS "," ROT), SIM_FAIL);
    assert_int_equal(verdict_with_gateways("{\"at\":\"1ms\",\"disk_full\":\"data\"}"), SIM_VACUOUS);
}

#define IN_SNAPSHOT \
    "{\"dfs_scenario\":1,\"duration\":\"1s\",\"cluster\":{\"data\":1,\"clients\":1,\"replication\":1}," \
    "\"script\":[\"client a; a PUT path=d/f data=a100; a SET_SNAPSHOT path=d name=s\"," \
    "\"a REMOVE path=d/f; a PURGE path=d/f"

static void a_file_that_only_a_snapshot_keeps_counts(void **state)
{
    (void)state;
    assert_int_equal(verdict_of(IN_SNAPSHOT "\"]}"), SIM_PASS);
    assert_int_equal(verdict_of(IN_SNAPSHOT "; d1 damage *-00000000-* -1; d1 delete *-00000000-*\"]}"), SIM_FAIL);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(intact_files_are_read_back),
        cmocka_unit_test(lost_files_fail_the_run_unless_expected),
        cmocka_unit_test(files_that_nobody_can_read_make_the_run_vacuous),
        cmocka_unit_test(a_loss_is_found_without_a_mount_or_the_checker_tree),
        cmocka_unit_test(a_file_counts_after_a_removal_that_never_arrived),
        cmocka_unit_test(a_backup_loses_newer_content_unless_it_is_written_again),
        cmocka_unit_test(changes_that_a_backup_rolls_back_are_lost),
        cmocka_unit_test(a_rollback_that_no_longer_matters_is_no_loss),
        cmocka_unit_test(files_that_are_only_queued_do_not_count),
        cmocka_unit_test(preloaded_files_outside_the_sample_count),
        cmocka_unit_test(a_file_that_only_a_get_can_read_is_lost),
        cmocka_unit_test(a_file_that_only_a_snapshot_keeps_counts),
        cmocka_unit_test(the_bytes_of_s3_objects_are_compared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
