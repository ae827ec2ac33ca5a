/* A mount at the limits of docs/reference/limits.md, in a cluster with three metadata servers. */
#include "tests/support/files_test.h"

#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/sessions.h"
#include "tests/support/limits_test.h"

#define METADATA 3
#define NAME_BYTES 255

static int set_up_shared(void **state)
{
    (void)set_up(state);
    r.options.metadata = METADATA;
    files_rig_start(&r);
    return 0;
}

/* Creates the directories of the longest path, and returns it with a trailing slash. */
static const char *make_deep_directory(void)
{
    static char path[DFS_PATH_BYTES_MAX];
    size_t bytes = 0;

    while (bytes + NAME_BYTES < DFS_PATH_BYTES_MAX) {
        const size_t left = DFS_PATH_BYTES_MAX - NAME_BYTES - bytes - 1;

        bytes += (size_t)snprintf(path + bytes, sizeof path - bytes, "%s", long_text("", 0, left < 200 ? left : 200));
        assert_ok(host_make_folder(ann, path));
        path[bytes++] = '/';
        path[bytes] = '\0';
    }
    return path;
}

static void assert_all_servers_have(uint32_t versions)
{
    for (uint32_t i = 0; i < METADATA; i++) {
        const struct dfs_meta *meta = sim_host_machine(sim_cluster_meta_node(r.cluster, i)->host);

        assert_int_equal(meta->ns->versions.count, versions);
    }
}

static void restart_the_leader(void)
{
    files_rig_server_blinks(sim_cluster_node(r.cluster, sim_cluster_meta_host(r.cluster)), 5 * DFS_SECONDS);
    files_rig_pass(&r, 20 * DFS_SECONDS);
}

/* The first quarter of the files is locked. Returns their directory. */
static const char *open_new_files(unsigned count)
{
    const char *directory = make_deep_directory();
    struct host_file file;

    for (unsigned i = 0; i < count; i++) {
        assert_ok(host_open(ann, longest_path(directory, i), RIG_WRITES | RIG_CREATES, &file));
        if (i < count / 4)
            assert_ok(host_lock(&file, DFS_LOCK_EXCLUSIVE));
    }
    if (count / 4 == DFS_LOCK_RANGES_MAX)
        assert_status(host_lock(&file, DFS_LOCK_EXCLUSIVE), DFS_QUOTA_EXCEEDED);
    return directory;
}

/* Another mount ends the session by creating one of its files. The leader crashes before it has removed the others. */
static void kill_the_mount(const char *directory, unsigned count)
{
    restart_the_leader();
    assert_all_servers_have(count);
    host_crash(ann);
    files_rig_pass(&r, DFS_SESSION_TIMEOUT_NS + 5 * DFS_SECONDS);
    assert_ok(host_put(bob, longest_path(directory, 0), "taken"));
    restart_the_leader();
    files_rig_pass(&r, 20 * DFS_SECONDS);
    assert_all_servers_have(1);
    assert_string_equal(host_get(bob, longest_path(directory, 0)), "taken");
}

static void a_mount_dies_with_many_new_files(void **state)
{
    (void)state;
    kill_the_mount(open_new_files(1000), 1000);
}

static void a_mount_dies_with_the_most_files_and_locks(void **state)
{
    struct host_file file;

    (void)state;
    skip_unless_slow_tests_are_wanted();
    const char *directory = open_new_files(r.config.bounds.handles);

    assert_status(host_open(ann, "one more", RIG_WRITES | RIG_CREATES, &file), DFS_UNAVAILABLE);
    kill_the_mount(directory, r.config.bounds.handles);
}

/* Adds directories to the server's root directly, because that is much faster. */
static void add_directories(unsigned count)
{
    struct dfs_meta *meta = sim_cluster_meta(r.cluster);

    for (unsigned i = 0; i < count; i++) {
        const struct meta_r_folder record = {.number = meta->ns->folders.newest + 1,
                                             .parent = META_ROOT,
                                             .name = dfs_text_of(long_text("", i, 8)),
                                             .made = 1};

        meta_append_group(meta);
        meta_append(meta, META_RECORD_FOLDER, &record);
        if (meta_journal_is_busy(meta->journal) || i + 1 == count)
            files_rig_pass(&r, DFS_SECONDS);
    }
}

/* As a kernel does that keeps the inode. */
static enum dfs_status look_up(unsigned number, uint64_t *ret_node)
{
    const struct dfs_files_name name = {.parent = DFS_NODE_ROOT, .name = long_text("", number, 8)};
    struct host_ask *ask = host_begin(ann, DFS_FILES_LOOKUP, &name, sizeof name);

    host_wait(ask);
    if (ask->status == DFS_OK)
        *ret_node = ask->attributes.node;
    return host_end(ask);
}

static void track_the_most_inodes(void)
{
    const unsigned most = r.config.bounds.nodes - 1; /* the root is one */
    struct dfs_files_forget forget = {.times = 1};

    files_rig_start(&r);
    add_directories(most + 1);
    for (unsigned i = 0; i < most; i++)
        assert_ok(look_up(i, &forget.node));
    assert_status(look_up(most, &forget.node), DFS_UNAVAILABLE);
    assert_true(sim_host_command(ann->host, 0, DFS_FILES_FORGET, &forget, sizeof forget));
    assert_ok(look_up(most, &forget.node));
}

static void a_mount_tracks_inodes_up_to_its_bound(void **state)
{
    (void)state;
    r.config.bounds.nodes = 5000;
    track_the_most_inodes();
}

static void a_mount_tracks_the_most_inodes(void **state)
{
    (void)state;
    skip_unless_slow_tests_are_wanted();
    track_the_most_inodes();
}

#define test_shared(name) cmocka_unit_test_setup_teardown(name, set_up_shared, tear_down)

/* Tier: gate. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_shared(a_mount_dies_with_many_new_files),
        test_shared(a_mount_dies_with_the_most_files_and_locks),
        test_unstarted(a_mount_tracks_inodes_up_to_its_bound),
        test_unstarted(a_mount_tracks_the_most_inodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
