/* INTERRUPT and STOP at any moment, and the limits of what may be open. */
#include "tests/support/files_test.h"

#define BYTES 30000

static uint8_t content[BYTES];

static void interrupt(const struct host_ask *ask)
{
    const struct dfs_files_interrupt interrupt = {.command = ask->id};

    assert_true(sim_host_command(ask->host->host, 0, DFS_FILES_INTERRUPT, &interrupt, sizeof interrupt));
}

static struct host_ask *begin_stop(struct rig_host *host)
{
    return host_begin(host, DFS_FILES_STOP, NULL, 0);
}

/* STOP ------------------------------------------------------------------------------------------------------------------ */

static void a_stop_stores_what_was_written(void **state)
{
    struct host_file one;
    struct host_file two;

    (void)state;
    assert_ok(host_put(ann, "one", "old"));
    assert_ok(host_open(ann, "one", RIG_WRITES, &one));
    assert_ok(host_write(&one, 0, "new", 3));
    assert_ok(host_open(ann, "two", RIG_WRITES | RIG_CREATES, &two));
    assert_ok(host_write(&two, 0, "made", 4));
    assert_ok(host_end(begin_stop(ann)));
    assert_string_equal(host_get(bob, "one"), "new");
    assert_string_equal(host_get(bob, "two"), "made");
    assert_string_equal(host_get(ann, "one"), "[ABORTED]");
    assert_int_equal(dfs_files_unstored_bytes(sim_host_machine(ann->host)), 0);
}

static void a_stop_that_cannot_store_says_so_and_ends(void **state)
{
    struct host_file file;

    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    files_rig_start(&r);
    assert_ok(host_put(ann, "one", "old"));
    assert_ok(host_open(ann, "one", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    host_is_cut_off(ann, 800 * DFS_SECONDS);
    assert_int_not_equal(host_end(begin_stop(ann)), DFS_OK);
    assert_string_equal(host_get(bob, "one"), "old");
}

/* Many at once -------------------------------------------------------------------------------------------------------------- */

/* Commands that run together: an open file is written, read and closed, another one is moved, and names come and go. */
#define CROWD 13

static void crowd_prepare(struct host_file *written, struct host_file *read)
{
    assert_ok(host_put(ann, "read", "to be read"));
    assert_ok(host_put(ann, "moved", "to be moved"));
    assert_ok(host_put(ann, "gone", "to be removed"));
    assert_ok(host_open(ann, "written", RIG_WRITES | RIG_CREATES | RIG_TRUNCATES, written));
    assert_ok(host_write(written, 0, content, BYTES));
    assert_ok(host_open(ann, "read", RIG_READS, read));
}

static void crowd_begin(const struct host_file *written, const struct host_file *read, struct host_ask *asks[CROWD])
{
    const struct dfs_files_handle handle = {.handle = written->handle};
    const struct dfs_files_read reads = {.handle = read->handle, .bytes = 100};
    const struct dfs_files_read reads_written = {.handle = written->handle, .offset = 100, .bytes = 100};
    const struct dfs_files_name gone = {.parent = DFS_NODE_ROOT, .name = "gone"};
    const struct dfs_files_name look = {.parent = DFS_NODE_ROOT, .name = "moved"};
    const struct dfs_files_rename rename = {
        .parent = DFS_NODE_ROOT, .name = "moved", .to_parent = DFS_NODE_ROOT, .to_name = "there"};
    const struct dfs_files_make folder = {.parent = DFS_NODE_ROOT, .name = "folder", .mode = 0755};
    const struct dfs_files_make file = {
        .parent = DFS_NODE_ROOT, .name = "made", .mode = 0644, .access = {.writes = true}};
    const struct dfs_files_open open = {.node = read->node, .access = {.writes = true, .truncates = true}};
    const struct dfs_files_set set = {.node = read->node, .sets = DFS_SETS_MODE, .attributes = {.mode = 0600}};
    const struct dfs_files_set cut = {.node = written->node, .sets = DFS_FILES_SETS_SIZE, .size_bytes = BYTES / 2};
    size_t count = 0;

    asks[count++] = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
    asks[count++] = host_begin(ann, DFS_FILES_READ, &reads, sizeof reads);
    asks[count++] = host_begin(ann, DFS_FILES_READ, &reads_written, sizeof reads_written);
    asks[count++] = host_begin_write(ann, written->handle, 500, content, 5000);
    asks[count++] = host_begin(ann, DFS_FILES_REMOVE, &gone, sizeof gone);
    asks[count++] = host_begin(ann, DFS_FILES_LOOKUP, &look, sizeof look);
    asks[count++] = host_begin(ann, DFS_FILES_RENAME, &rename, sizeof rename);
    asks[count++] = host_begin(ann, DFS_FILES_MAKE_FOLDER, &folder, sizeof folder);
    asks[count++] = host_begin(ann, DFS_FILES_CREATE, &file, sizeof file);
    asks[count++] = host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set);
    asks[count++] = host_begin(ann, DFS_FILES_OPEN, &open, sizeof open);
    asks[count++] = host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &cut, sizeof cut);
    asks[count++] = host_begin(ann, DFS_FILES_SYNC, &handle, sizeof handle);
    assert_int_equal(count, CROWD);
}

static bool crowd_is_done(struct host_ask *const asks[CROWD])
{
    for (size_t i = 0; i < CROWD; i++)
        if (asks[i]->answers == 0)
            return false;
    return true;
}

static void crowd_forget(void)
{
    static const char *const names[] = {"read", "moved", "there", "made", "written", "gone"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        (void)host_remove(bob, names[i]);
    (void)host_remove_folder(bob, "folder");
}

static void crowd_end(struct host_ask *const asks[CROWD])
{
    for (size_t i = 0; i < CROWD; i++)
        (void)host_end(asks[i]);
}

/* Calls `act`, which ends the crowd, when that has just begun, after four events, and so on, until all commands are answered before. */
static void at_any_moment(void (*act)(struct host_ask *const asks[CROWD]))
{
    bool was_early = false;

    for (uint64_t moment = 0; !was_early; moment += 4) {
        struct host_ask *asks[CROWD];
        struct host_file written;
        struct host_file read;

        crowd_prepare(&written, &read);
        crowd_begin(&written, &read, asks);
        files_rig_steps(&r, moment);
        was_early = crowd_is_done(asks);
        act(asks);
        host_crash(ann);
        host_restart(ann);
        crowd_forget();
    }
}

static void stop_crowd(struct host_ask *const asks[CROWD])
{
    struct host_ask *stop = begin_stop(ann);

    crowd_end(asks);
    assert_ok(host_end(stop));
}

static void a_stop_may_come_at_any_moment(void **state)
{
    (void)state;
    at_any_moment(stop_crowd);
}

static void interrupt_all(struct host_ask *const asks[CROWD])
{
    for (size_t i = 0; i < CROWD; i++)
        interrupt(asks[i]);
}

static void interrupt_crowd(struct host_ask *const asks[CROWD])
{
    interrupt_all(asks);
    crowd_end(asks);
    assert_ok(host_end(begin_stop(ann)));
}

static void interrupts_may_come_at_any_moment(void **state)
{
    (void)state;
    at_any_moment(interrupt_crowd);
}

static void kill_crowd(struct host_ask *const asks[CROWD])
{
    host_crash(ann);
    crowd_end(asks);
}

static void a_host_may_be_killed_at_any_moment(void **state)
{
    (void)state;
    at_any_moment(kill_crowd);
}

/* INTERRUPT ------------------------------------------------------------------------------------------------------------------ */

static void an_interrupt_ends_what_waits_for_servers_that_are_away(void **state)
{
    struct host_ask *asks[CROWD];
    struct host_file written;
    struct host_file read;
    dfs_time_ns begin;

    (void)state;
    crowd_prepare(&written, &read);
    files_rig_pass(&r, 2 * DFS_SECONDS);
    host_is_cut_off(ann, 100 * DFS_SECONDS);
    crowd_begin(&written, &read, asks);
    files_rig_pass(&r, DFS_SECONDS);
    assert_false(crowd_is_done(asks));
    begin = sim_world_now(r.world);
    interrupt_all(asks);
    for (size_t i = 0; i < CROWD; i++)
        host_wait(asks[i]);
    assert_in_range(sim_world_now(r.world) - begin, 0, 10 * DFS_SECONDS);
    assert_int_equal(asks[0]->status, DFS_ABORTED);
    for (size_t i = 0; i < CROWD; i++)
        host_drop(asks[i]);
    files_rig_pass(&r, 200 * DFS_SECONDS);
    assert_ok(host_close(&written)); /* the work goes on: an interrupted close may be closed again */
    assert_ok(host_close(&read));
}

/* Signals reach programs at any time. A close that gets on must not fail for them, since the file is stored all the same. */
static void an_interrupted_close_waits_while_it_gets_on(void **state)
{
    static uint8_t bytes[300000];
    struct sim_link_options slow = *sim_world_link_get(r.world);
    struct host_file file;
    struct host_ask *flush;
    dfs_time_ns begin;

    (void)state;
    assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 1, bytes, sizeof bytes)); /* not from its beginning, so the close sends all of it */
    slow.bytes_per_second = 20000;
    sim_world_link_set(r.world, &slow);
    begin = sim_world_now(r.world);
    const struct dfs_files_handle handle = {.handle = file.handle};

    flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
    files_rig_pass(&r, DFS_SECONDS);
    interrupt(flush);
    assert_ok(host_end(flush));
    assert_true(sim_world_now(r.world) - begin > 8 * DFS_SECONDS);
}

/* rm need not wait for what is being stored. */
static void a_file_may_be_removed_at_any_moment_of_its_close(void **state)
{
    const struct dfs_files_name name = {.parent = DFS_NODE_ROOT, .name = "film"};
    bool was_early = false;

    (void)state;
    for (uint64_t moment = 0; !was_early; moment += 2) {
        struct host_file file;
        struct host_ask *flush;
        struct host_ask *removal;

        assert_ok(host_open(ann, "film", RIG_WRITES | RIG_CREATES, &file));
        assert_ok(host_write(&file, 0, content, BYTES));
        const struct dfs_files_handle handle = {.handle = file.handle};

        flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
        files_rig_steps(&r, moment);
        was_early = flush->answers > 0;
        removal = host_begin(ann, DFS_FILES_REMOVE, &name, sizeof name);
        assert_ok(host_end(removal));
        assert_ok(host_end(flush));
        assert_ok(host_close(&file));
        assert_string_equal(host_get(ann, "film"), "[NOT_FOUND]");
        assert_string_equal(host_get(bob, "film"), "[NOT_FOUND]");
    }
}

static void an_interrupted_open_keeps_nothing_open(void **state)
{
    struct dfs_files_attributes found;
    struct host_file file;

    (void)state;
    r.config.bounds.handles = 2;
    r.config.keep_ns = 0;
    files_rig_start(&r);
    assert_ok(host_put(ann, "notes", "text"));
    assert_ok(host_look(ann, "notes", &found));
    const struct dfs_files_name name = {.parent = DFS_NODE_ROOT, .name = "notes"};
    struct host_ask *look = host_begin(ann, DFS_FILES_LOOKUP, &name, sizeof name);

    host_wait(look);
    const struct dfs_files_open open = {.node = look->attributes.node, .access = {.writes = true}};

    files_rig_pass(&r, 3 * DFS_SECONDS); /* the OPEN has to ask */
    for (unsigned i = 0; i < 5; i++) {
        struct host_ask *ask;

        host_is_cut_off(ann, 10 * DFS_SECONDS);
        ask = host_begin(ann, DFS_FILES_OPEN, &open, sizeof open);
        files_rig_pass(&r, DFS_MILLISECONDS);
        interrupt(ask);
        assert_status(host_end(ask), DFS_ABORTED);
        files_rig_pass(&r, 30 * DFS_SECONDS);
    }
    host_drop(look);
    assert_ok(host_open(ann, "notes", RIG_WRITES, &file));
    assert_ok(host_close(&file));
}

/* Limits ----------------------------------------------------------------------------------------------------------------------- */

static void only_so_many_files_are_open(void **state)
{
    struct host_file files[4];

    (void)state;
    r.config.bounds.handles = 3;
    files_rig_start(&r);
    assert_ok(host_put(ann, "notes", "text"));
    for (unsigned i = 0; i < 3; i++)
        assert_ok(host_open(ann, "notes", RIG_READS, &files[i]));
    assert_status(host_open(ann, "notes", RIG_READS, &files[3]), DFS_UNAVAILABLE);
    assert_status(host_open(ann, "new", RIG_WRITES | RIG_CREATES, &files[3]), DFS_UNAVAILABLE);
    assert_string_equal(host_get(bob, "new"), "[NOT_FOUND]");
    assert_ok(host_close(&files[1]));
    assert_string_equal(host_get(ann, "new"), "[NOT_FOUND]"); /* what could not be opened was not made */
    assert_ok(host_open(ann, "notes", RIG_READS, &files[1]));
}

static void only_so_many_files_are_known(void **state)
{
    struct host_ask *asks[6];
    char name[8];

    (void)state;
    r.config.bounds.nodes = 5; /* with the root */
    files_rig_start(&r);
    for (unsigned i = 0; i < 6; i++) {
        (void)snprintf(name, sizeof name, "f%u", i);
        assert_ok(host_put(bob, name, name));
    }
    for (unsigned i = 0; i < 6; i++) {
        const struct dfs_files_name look = {.parent = DFS_NODE_ROOT, .name = name};

        (void)snprintf(name, sizeof name, "f%u", i);
        asks[i] = host_begin(ann, DFS_FILES_LOOKUP, &look, sizeof look);
        host_wait(asks[i]);
        assert_int_equal(asks[i]->status, i < 4 ? DFS_OK : DFS_UNAVAILABLE);
    }
    assert_string_equal(host_get(ann, "f5"), "[UNAVAILABLE]");
    const struct dfs_files_forget forget = {.node = asks[0]->attributes.node, .times = 1};

    assert_true(sim_host_command(ann->host, 0, DFS_FILES_FORGET, &forget, sizeof forget));
    assert_string_equal(host_get(ann, "f5"), "f5");
    for (unsigned i = 0; i < 6; i++)
        host_drop(asks[i]);
}

static void the_space_of_the_cluster_is_known_while_metadata_is_away(void **state)
{
    struct host_ask *before = host_begin(ann, DFS_FILES_SPACE, NULL, 0);
    struct host_ask *after;

    (void)state;
    host_wait(before);
    assert_int_equal(before->status, DFS_OK);
    assert_in_range(before->usable_bytes, 1, before->capacity_bytes);
    host_is_cut_off(ann, 100 * DFS_SECONDS);
    files_rig_pass(&r, 50 * DFS_SECONDS);
    after = host_begin(ann, DFS_FILES_SPACE, NULL, 0);
    files_rig_pass(&r, 3 * DFS_SECONDS);
    assert_int_equal(after->answers, 1);
    assert_int_equal(after->capacity_bytes, before->capacity_bytes);
    assert_ok(host_end(after));
    after = host_begin(ann, DFS_FILES_SPACE, NULL, 0); /* only the first one has waited */
    (void)sim_world_run(r.world, sim_world_now(r.world));
    assert_int_equal(after->answers, 1);
    assert_int_equal(after->status, DFS_OK);
    assert_int_equal(after->capacity_bytes, before->capacity_bytes);
    host_drop(before);
    host_drop(after);
}

static void the_space_is_current_after_a_pause(void **state)
{
    struct host_ask *after;

    (void)state;
    assert_ok(host_end(host_begin(ann, DFS_FILES_SPACE, NULL, 0)));
    assert_ok(host_put(bob, "new", "text"));
    files_rig_pass(&r, 2 * DFS_SECONDS);
    after = host_begin(ann, DFS_FILES_SPACE, NULL, 0);
    host_wait(after);
    assert_int_equal(after->files, 1);
    assert_ok(host_end(after));
}

static void the_first_question_for_space_does_not_wait_long(void **state)
{
    const dfs_time_ns begin = sim_world_now(r.world);

    (void)state;
    host_is_cut_off(ann, 100 * DFS_SECONDS);
    assert_status(host_end(host_begin(ann, DFS_FILES_SPACE, NULL, 0)), DFS_TIMEOUT);
    assert_in_range(sim_world_now(r.world) - begin, 0, 5 * DFS_SECONDS);
    files_rig_pass(&r, 200 * DFS_SECONDS);
    assert_ok(host_end(host_begin(ann, DFS_FILES_SPACE, NULL, 0)));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both(a_stop_stores_what_was_written),
        test_both_unstarted(a_stop_that_cannot_store_says_so_and_ends),
        test(a_stop_may_come_at_any_moment),
        test(interrupts_may_come_at_any_moment),
        test(a_host_may_be_killed_at_any_moment),
        test(an_interrupt_ends_what_waits_for_servers_that_are_away),
        test_both(an_interrupted_close_waits_while_it_gets_on),
        test(a_file_may_be_removed_at_any_moment_of_its_close),
        test_unstarted(an_interrupted_open_keeps_nothing_open),
        test_both_unstarted(only_so_many_files_are_open),
        test_both_unstarted(only_so_many_files_are_known),
        test(the_space_of_the_cluster_is_known_while_metadata_is_away),
        test(the_space_is_current_after_a_pause),
        test(the_first_question_for_space_does_not_wait_long),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
