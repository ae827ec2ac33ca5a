/* Copies that are left after a deletion or a fault, read from disks and servers after small runs. */
#include "sim/replicas/copies.h"
#include "sim/run/run.h"
#include "sim/nemesis/loss.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct story {
    struct sim_scenario scenario;
    struct sim_run *run;
};

/* Runs three servers with a copy each of the only block of "x", and these faults. */
static void play(struct story *story, const char *config, const char *faults)
{
    struct dfs_conf_error error = {.text = ""};
    const struct sim_run_options options = {.seed = 1, .no_audit = true};
    char text[1024];

    (void)snprintf(text, sizeof text,
                   "{\"dfs_scenario\":1,\"duration\":\"20s\",\"settle\":\"1s\",\"cluster\":{\"data\":3,\"clients\":1,"
                   "\"config\":{\"heartbeat_interval\":\"500ms\"%s}},"
                   "\"workload\":[{\"at\":\"1s\",\"put\":\"x\",\"size\":\"20KB\"}],\"faults\":[%s]}",
                   config, faults);
    if (sim_scenario_read(&story->scenario, "story", text, strlen(text), 1, &error) != DFS_OK)
        fail_msg("%s", error.text);
    story->run = sim_run_new(&story->scenario, &options);
    sim_run_go(story->run);
}

static void end(struct story *story)
{
    sim_run_free(story->run);
    sim_scenario_close(&story->scenario);
}

static const struct sim_version *version_of(const struct story *story)
{
    const struct sim_version *version = sim_copies_version_next(story->run->copies, NULL);

    assert_non_null(version);
    assert_string_equal(version->path, "x");
    return version;
}

/* Returns the copies that would be left if d3 removed its copy now. */
static struct sim_copies_left left_by_d3(const struct story *story)
{
    struct sim_copies_left left;

    assert_true(
        sim_copies_removed(story->run, 2, story->run->cluster->data[2].disk, version_of(story)->blocks[0], &left));
    return left;
}

static void copies_count_on_disks_of_members(void **state)
{
    static const struct {
        const char *what;
        const char *faults;
        uint32_t members;
        uint32_t anywhere;
        bool was_good;
    } cases[] = {
        {"nothing", "", 2, 2, true},
        {"a dead server", "{\"at\":\"3s\",\"crash\":\"d1\"}", 1, 2, true},
        {"a server that died a moment ago", "{\"at\":\"19500ms\",\"crash\":\"d1\"}", 2, 2, true},
        {"a server that has left", "{\"at\":\"3s\",\"leave\":\"d1\"}", 1, 2, true},
        {"a drained server", "{\"at\":\"3s\",\"drain\":\"d1\"}", 1, 2, true},
        {"a server that came back", "{\"at\":\"3s\",\"crash\":\"d1\",\"for\":\"5s\"}", 2, 2, true},
        {"a vanished disk", "{\"at\":\"3s\",\"disk_vanish\":\"d1\"}", 1, 1, true},
        {"a disk that was away", "{\"at\":\"3s\",\"disk_vanish\":\"d1\",\"for\":\"100ms\"}", 2, 2, true},
        {"rot elsewhere", "{\"at\":\"3s\",\"bit_rot\":{\"host\":\"d1\",\"blocks\":1}}", 1, 1, true},
        {"rot here", "{\"at\":\"3s\",\"bit_rot\":{\"host\":\"d3\",\"blocks\":1}}", 2, 2, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct story story;

        play(&story, "", cases[i].faults);
        const struct sim_copies_left left = left_by_d3(&story);

        if (left.members + left.just_lost != cases[i].members || left.anywhere != cases[i].anywhere ||
            left.was_good != cases[i].was_good)
            fail_msg("%s: %u on members, %u anywhere, %s", cases[i].what, left.members + left.just_lost, left.anywhere,
                     left.was_good ? "good" : "bad");
        end(&story);
    }
}

/* A copy that its server never reported belongs to no file. */
static void only_published_copies_count(void **state)
{
    struct sim_copies_left left;
    struct story story;

    (void)state;
    play(&story, ",\"replication\":2", "");
    const struct sim_block *block = version_of(&story)->blocks[0];
    uint32_t without = 0;

    while (sim_copies_has(story.run, without, block))
        without++;
    assert_in_range(without, 0, 2);
    assert_false(sim_copies_removed(story.run, without, story.run->cluster->data[without].disk, block, &left));
    end(&story);
}

static void files_in_the_trash_are_kept(void **state)
{
    struct sim_version removed;
    struct story story;

    (void)state;
    play(&story, ",\"trash_keep\":\"1m\"", "");
    removed = *version_of(&story);
    assert_true(sim_copies_are_kept(story.run, &removed));
    removed.removed = true;
    removed.removed_at = sim_world_now(story.run->world) - 50 * DFS_SECONDS;
    assert_true(sim_copies_are_kept(story.run, &removed));
    removed.removed_at = sim_world_now(story.run->world) - 60 * DFS_SECONDS;
    assert_false(sim_copies_are_kept(story.run, &removed));
    removed.removed = false;
    removed.committed = false;
    assert_false(sim_copies_are_kept(story.run, &removed));
    end(&story);
}

/* A fault excuses only the copies that it destroyed. */
static void faults_excuse_the_copies_that_they_destroyed(void **state)
{
    static const struct {
        const char *faults;
        bool taken;
    } cases[] = {
        {"", false},
        {"{\"at\":\"3s\",\"crash\":\"d1\"}", false},
        {"{\"at\":\"3s\",\"disk_stale\":{\"host\":\"d1\",\"count\":1}}", false},
        {"{\"at\":\"3s\",\"disk_vanish\":\"d1\",\"for\":\"100ms\"}", false},
        {"{\"at\":\"3s\",\"disk_vanish\":\"d1\"}", true},
        {"{\"at\":\"3s\",\"bit_rot\":{\"host\":\"d1\",\"blocks\":1}}", true},
        {"{\"at\":\"3s\",\"start_on\":{\"host\":\"d1\",\"disk\":\"empty\"}}", true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct story story;

        play(&story, "", cases[i].faults);
        if (sim_copies_was_taken(story.run, version_of(&story)->blocks[0]) != cases[i].taken)
            fail_msg("%s", cases[i].faults);
        end(&story);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_count_on_disks_of_members),
        cmocka_unit_test(only_published_copies_count),
        cmocka_unit_test(files_in_the_trash_are_kept),
        cmocka_unit_test(faults_excuse_the_copies_that_they_destroyed),
    };

    json_object_seed(1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
