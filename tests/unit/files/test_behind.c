/* Write-behind: what other hosts see, the bounds of a loss, and how programs learn of one. */
#include "tests/support/files_test.h"

#include "core/files/files_internal.h"

#include <stdio.h>

#define AWAY_NS (DFS_SESSION_TIMEOUT_NS + 10 * DFS_SECONDS)

static uint64_t directory; /* ann's node of "d" */

static struct dfs_files *machine(void)
{
    return sim_host_machine(ann->host);
}

/* Gives up one lookup of the directory's node. */
static enum dfs_status sync_node(uint64_t number)
{
    const struct dfs_files_node node = {number};
    struct host_ask *open = host_begin(ann, DFS_FILES_OPEN_FOLDER, &node, sizeof node);

    host_wait(open);
    const struct host_file opened = {.host = ann, .node = node.node, .handle = open->handle};
    const enum dfs_status status = host_sync(&opened);

    assert_ok(host_end(open));
    assert_ok(host_close(&opened));
    return status;
}

static enum dfs_status sync_directory(void)
{
    return sync_node(DFS_NODE_ROOT);
}

static enum dfs_status sync_subdirectory(const char *name)
{
    const struct dfs_files_name wanted = {DFS_NODE_ROOT, name};
    struct host_ask *lookup = host_begin(ann, DFS_FILES_LOOKUP, &wanted, sizeof wanted);

    host_wait(lookup);
    const uint64_t node = lookup->attributes.node;

    assert_ok(host_end(lookup));
    return sync_node(node);
}

/* "top" and "d/old" are stored, and ann has the write lease on "d". */
static int start_leased(void)
{
    const struct dfs_files_make make = {.parent = DFS_NODE_ROOT, .name = "d", .mode = 0755};

    r.config.writes_behind = true;
    r.config.bounds.burst = 1;
    files_rig_start(&r);
    assert_ok(host_put(ann, "top", "top"));
    struct host_ask *ask = host_begin(ann, DFS_FILES_MAKE_FOLDER, &make, sizeof make);

    host_wait(ask);
    directory = ask->attributes.node;
    assert_ok(host_end(ask));
    assert_ok(host_put(ann, "d/old", "old"));
    assert_ok(sync_directory());
    return 0;
}

static int set_up_leased(void **state)
{
    (void)set_up(state);
    return start_leased();
}

static void queue_file(void)
{
    assert_ok(host_put(ann, "d/new", "new"));
    assert_int_equal(machine()->queue.count, 2);
}

static void lose_session(void)
{
    host_is_cut_off(ann, AWAY_NS);
    files_rig_pass(&r, DFS_SESSION_TIMEOUT_NS + 2 * DFS_SECONDS);
    assert_string_equal(host_get(bob, "d/new"), "[NOT_FOUND]");
    files_rig_pass(&r, 20 * DFS_SECONDS);
}

static void assert_survives_a_crash(void)
{
    host_crash(ann);
    files_rig_pass(&r, AWAY_NS);
    assert_string_equal(host_get(bob, "d/new"), "new");
}

/* Returns how many of these changes are acknowledged while no server answers. */
static unsigned make_links(unsigned count, dfs_duration_ns interval)
{
    host_is_cut_off(ann, 3 * DFS_SECONDS);
    for (unsigned i = 0; i < count; i++) {
        char name[16];
        const struct dfs_files_make make = {.parent = directory, .name = name, .target = "t"};

        (void)snprintf(name, sizeof name, "%u", i);
        struct host_ask *ask = host_begin(ann, DFS_FILES_MAKE_LINK, &make, sizeof make);

        files_rig_pass(&r, interval);
        const bool waits = ask->answers == 0;

        assert_ok(host_end(ask));
        if (waits)
            return i;
    }
    return count;
}

static void another_host_cannot_create_a_queued_name(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "d/new", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &file));
    assert_int_equal(machine()->queue.count, 1);
    assert_status(host_open(bob, "d/new", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &file), DFS_EXISTS);
}

static void a_lease_outlasts_a_restart_of_the_metadata_server(void **state)
{
    struct host_file file;

    (void)state;
    queue_file();
    host_is_cut_off(ann, 6 * DFS_SECONDS);
    files_rig_server_blinks(&r.cluster->meta, DFS_SECONDS);
    /* Only a writer waits that long for a silent holder. */
    assert_status(host_open(bob, "d/new", RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &file), DFS_EXISTS);
    assert_string_equal(host_get(bob, "d/new"), "new");
    assert_ok(sync_directory());
}

static void the_queue_outlasts_a_long_outage_of_the_metadata_server(void **state)
{
    (void)state;
    queue_file();
    files_rig_server_blinks(&r.cluster->meta, 45 * DFS_SECONDS);
    files_rig_pass(&r, AWAY_NS);
    assert_ok(sync_directory());
    assert_string_equal(host_get(bob, "d/new"), "new");
}

static void at_most_512_changes_are_queued(void **state)
{
    (void)state;
    assert_int_equal(make_links(600, DFS_MILLISECONDS / 10), 512);
    assert_ok(sync_directory());
}

static void queued_changes_lie_within_one_second(void **state)
{
    (void)state;
    assert_int_equal(make_links(20, 110 * DFS_MILLISECONDS), 10);
}

static void an_edit_stores_earlier_changes(void **state)
{
    (void)state;
    queue_file();
    assert_ok(host_put(ann, "top", ""));
    assert_survives_a_crash();
}

static void a_truncation_stores_earlier_changes(void **state)
{
    (void)state;
    queue_file();
    assert_ok(host_cut_path(ann, "top", 0));
    assert_survives_a_crash();
}

static struct host_file lock_top(void)
{
    struct host_file file;

    assert_ok(host_open(ann, "top", RIG_WRITES, &file));
    assert_ok(host_lock(&file, DFS_LOCK_EXCLUSIVE));
    return file;
}

static void an_unlock_stores_earlier_changes(void **state)
{
    const struct host_file file = lock_top();

    (void)state;
    queue_file();
    assert_ok(host_lock(&file, DFS_LOCK_NONE));
    assert_survives_a_crash();
}

static void an_unlock_fails_if_the_session_ends_while_it_waits(void **state)
{
    const struct host_file file = lock_top();

    (void)state;
    queue_file();
    struct host_ask *unlock = host_begin_lock(&file, DFS_LOCK_NONE, 0, UINT64_MAX, false);

    lose_session();
    assert_status(host_end(unlock), DFS_SESSION_ENDED);
}

static void nothing_is_removed_or_renamed_until_a_loss_is_reported(void **state)
{
    (void)state;
    queue_file();
    lose_session();
    assert_status(host_remove(ann, "top"), DFS_IO);
    assert_status(host_rename(ann, "d", "done"), DFS_IO);
    assert_string_equal(host_get(ann, "d/new"), "[NOT_FOUND]");
    assert_status(sync_directory(), DFS_IO);
    assert_ok(sync_directory());
    assert_ok(host_remove(ann, "top"));
}

static void the_first_sync_reports_a_loss_in_another_directory(void **state)
{
    (void)state;
    assert_ok(host_make_folder(ann, "other"));
    queue_file();
    lose_session();
    assert_status(sync_subdirectory("other"), DFS_IO);
    assert_ok(sync_subdirectory("other"));
    assert_status(sync_subdirectory("d"), DFS_IO);
    assert_ok(sync_subdirectory("d"));
}

static void unmounting_reports_a_loss(void **state)
{
    (void)state;
    queue_file();
    lose_session();
    files_rig_pass(&r, AWAY_NS);
    assert_ok(host_remove(ann, "top"));
    assert_status(host_end(host_begin(ann, DFS_FILES_STOP, NULL, 0)), DFS_IO);
}

static void unmounting_stores_the_queue(void **state)
{
    (void)state;
    queue_file();
    assert_ok(host_end(host_begin(ann, DFS_FILES_STOP, NULL, 0)));
    assert_survives_a_crash();
}

static void fsync_reports_a_lost_rename_once(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "d/old", RIG_READS, &file));
    assert_ok(host_rename(ann, "d/old", "d/new"));
    lose_session();
    assert_status(host_sync(&file), DFS_IO);
    assert_ok(host_sync(&file));
    assert_string_equal(host_get(ann, "d/old"), "old");
}

static void a_failed_commit_cancels_later_removals(void **state)
{
    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    (void)start_leased();
    for (unsigned i = 0; i < RIG_DATA; i++)
        files_rig_server_blinks(&r.cluster->data[i], 600 * DFS_SECONDS);
    queue_file();
    assert_ok(host_remove(ann, "d/old"));
    files_rig_pass(&r, 630 * DFS_SECONDS);
    assert_int_not_equal(sync_directory(), DFS_OK);
    assert_string_equal(host_get(ann, "d/new"), "[NOT_FOUND]");
    assert_string_equal(host_get(ann, "d/old"), "old");
}

static void a_used_up_range_of_inode_numbers_is_replaced(void **state)
{
    const uint64_t first = machine()->write_leases.first_entry;

    (void)state;
    machine()->write_leases.entries_used = DFS_ENTRY_RANGE - 1;
    assert_ok(host_put(ann, "d/last", "last"));
    assert_ok(host_make_folder(ann, "d/e"));
    assert_ok(host_put(ann, "d/e/next", "next"));
    assert_ok(sync_directory());
    assert_int_not_equal(machine()->write_leases.first_entry, first);
    assert_string_equal(host_get(bob, "d/last"), "last");
    assert_string_equal(host_get(bob, "d/e/next"), "next");
}

static void nothing_is_queued_in_a_directory_that_is_being_removed(void **state)
{
    const struct dfs_files_name name = {DFS_NODE_ROOT, "d"};
    const struct dfs_files_make make = {.parent = directory, .name = "late", .target = "t"};

    (void)state;
    assert_ok(host_remove(ann, "d/old"));
    assert_ok(sync_directory());
    struct host_ask *removal = host_begin(ann, DFS_FILES_REMOVE_FOLDER, &name, sizeof name);

    assert_status(host_end(host_begin(ann, DFS_FILES_MAKE_LINK, &make, sizeof make)), DFS_NOT_FOUND);
    assert_ok(host_end(removal));
}

static void a_file_that_is_being_linked_is_removed_synchronously(void **state)
{
    const struct dfs_files_name name = {directory, "old"};
    struct dfs_files_attributes old;

    (void)state;
    assert_ok(host_look(ann, "d/old", &old));
    const struct dfs_files_link link = {old.node, DFS_NODE_ROOT, "link"};
    struct host_ask *linking = host_begin(ann, DFS_FILES_LINK, &link, sizeof link);

    assert_ok(host_end(host_begin(ann, DFS_FILES_REMOVE, &name, sizeof name)));
    assert_int_equal(machine()->queue.count, 0);
    assert_ok(host_end(linking));
}

/* The server dates the reservation later than the write, and the first commit may set that time back. */
static void a_new_file_keeps_its_ctime_until_its_first_commit(void **state)
{
    struct dfs_files_attributes written;
    struct dfs_files_attributes seen;
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "d/new", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    assert_ok(host_look(ann, "d/new", &written));
    files_rig_pass(&r, 200 * DFS_MILLISECONDS);
    assert_string_equal(host_get(bob, "d/old"), "old"); /* this ends the lease, so that ann asks the server again */
    files_rig_pass(&r, 2 * DFS_SECONDS);
    assert_ok(host_look(ann, "d/new", &seen));
    assert_int_equal(seen.changed_ns, written.changed_ns);
    assert_ok(host_close(&file));
}

#define leased(name) cmocka_unit_test_setup_teardown(name, set_up_leased, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        leased(another_host_cannot_create_a_queued_name),
        leased(a_lease_outlasts_a_restart_of_the_metadata_server),
        leased(the_queue_outlasts_a_long_outage_of_the_metadata_server),
        leased(at_most_512_changes_are_queued),
        leased(queued_changes_lie_within_one_second),
        leased(an_edit_stores_earlier_changes),
        leased(a_truncation_stores_earlier_changes),
        leased(an_unlock_stores_earlier_changes),
        leased(an_unlock_fails_if_the_session_ends_while_it_waits),
        leased(nothing_is_removed_or_renamed_until_a_loss_is_reported),
        leased(the_first_sync_reports_a_loss_in_another_directory),
        leased(unmounting_reports_a_loss),
        leased(unmounting_stores_the_queue),
        leased(fsync_reports_a_lost_rename_once),
        test_unstarted(a_failed_commit_cancels_later_removals),
        leased(a_used_up_range_of_inode_numbers_is_replaced),
        leased(nothing_is_queued_in_a_directory_that_is_being_removed),
        leased(a_file_that_is_being_linked_is_removed_synchronously),
        leased(a_new_file_keeps_its_ctime_until_its_first_commit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
