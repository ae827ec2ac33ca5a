/* Objects of the S3 gateway, stored by a real client in a whole cluster while programs use the same files. */
#include "tests/support/files_test.h"

#include "core/meta/persist/apply.h"

#define PARTS 10000

static const struct dfs_w_property etag = {{"s3.etag", 7}, {"abc", 3}};

static const struct dfs_meta *server(void)
{
    return sim_host_machine(r.cluster->meta.host);
}

static const struct meta_version *version_of(const char *path)
{
    return meta_namespace_current(server()->ns, path, strlen(path));
}

static uint32_t properties_of(const char *path)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];

    return meta_version_properties(server(), version_of(path), all);
}

static struct dfs_w_source source_of(const char *path, const char *text)
{
    assert_ok(host_put(bob, path, text));
    return (struct dfs_w_source){version_of(path)->file.id, 0, strlen(text)};
}

/* Completes the multipart upload "upload" as the object "k". */
static struct host_ask *begin_object(const struct dfs_w_source *sources, uint32_t count)
{
    const struct dfs_client_clone command = {.put = {.path = "k",
                                                     .is_object = true,
                                                     .required = "/",
                                                     .consumed = "upload",
                                                     .properties = &etag,
                                                     .properties_count = 1},
                                             .sources = sources,
                                             .sources_count = count};

    assert_ok(host_put(bob, "upload", ""));
    return host_begin(ann, DFS_CLIENT_CLONE, &command, sizeof command);
}

static void store_object(const struct dfs_w_source *sources, uint32_t count)
{
    const uint64_t before = version_of("k") != NULL ? version_of("k")->entry : 0;

    assert_ok(host_end(begin_object(sources, count)));
    assert_int_not_equal(version_of("k")->entry, before);
    assert_int_equal(properties_of("k"), 1);
    assert_null(version_of("upload"));
    files_rig_pass(&r, 2 * DFS_LEASE_NS); /* a client's change does not update the caches of its own mount */
}

static void a_clone_of_any_number_of_sources_is_an_object(void **state)
{
    static struct dfs_w_source sources[PARTS];
    static uint8_t bytes[2 * PARTS];
    const struct dfs_w_source empty = source_of("empty", "");
    const struct dfs_w_source part = source_of("part", "01");

    (void)state;
    store_object(NULL, 0);
    assert_string_equal(host_get(bob, "k"), "");
    store_object((struct dfs_w_source[]){empty, empty}, 2);
    assert_string_equal(host_get(bob, "k"), "");
    store_object((struct dfs_w_source[]){empty, part, {part.file, 1, 1}, empty}, 4);
    assert_string_equal(host_get(bob, "k"), "011");
    for (size_t i = 0; i < sizeof bytes; i++) {
        sources[i / 2] = part;
        bytes[i] = (uint8_t)('0' + i % 2);
    }
    store_object(sources, PARTS);
    assert_stored(bob, "k", bytes, sizeof bytes);
}

static void a_crash_never_separates_an_object_from_what_it_consumes(void **state)
{
    const struct dfs_w_source part = source_of("part", "01");
    const struct dfs_w_source sources[] = {part, {part.file, 1, 1}};
    bool has_ended = false;

    (void)state;
    for (uint64_t steps = 1; !has_ended; steps += 2) {
        struct host_ask *ask = begin_object(sources, 2);

        files_rig_steps(&r, steps);
        has_ended = ask->answers > 0;
        files_rig_server_blinks(&r.cluster->meta, 100 * DFS_MILLISECONDS);
        assert_ok(host_end(ask));
        assert_string_equal(host_get(bob, "k"), "011");
        assert_null(version_of("upload"));
        assert_int_equal(properties_of("k"), 1);
        assert_ok(host_cut_path(bob, "k", 0));
    }
}

static void every_edit_removes_the_properties(void **state)
{
    const struct dfs_w_source part = source_of("part", "0123");
    struct host_file file;

    (void)state;
    for (unsigned edit = 0; edit < 6; edit++) {
        static const unsigned how[] = {
            RIG_WRITES, RIG_WRITES | RIG_APPENDS, RIG_WRITES | RIG_TRUNCATES, RIG_WRITES, RIG_WRITES, RIG_WRITES};

        store_object(&part, 1);
        assert_ok(host_open(bob, "k", how[edit], &file));
        if (edit < 2)
            assert_ok(host_write(&file, 1, "x", 1));
        if (edit > 2)
            assert_ok(host_cut(&file, edit == 3 ? 0 : edit == 4 ? 2 : 100000));
        assert_ok(host_close(&file));
        assert_int_equal(properties_of("k"), 0);
    }
}

static void a_copy_onto_an_object_removes_the_properties(void **state)
{
    r.config.bounds.clone = 1;
    files_rig_start(&r);
    const struct dfs_w_source part = source_of("part", "0123");
    const struct dfs_client_clone clone = {.put = {.path = "k"}, .sources = &part, .sources_count = 1};
    struct host_file from;
    struct host_file to;

    (void)state;
    store_object(&part, 1);
    assert_ok(host_end(host_begin(ann, DFS_CLIENT_CLONE, &clone, sizeof clone)));
    assert_int_equal(properties_of("k"), 0);
    store_object(&part, 1);
    assert_ok(host_open(bob, "part", RIG_READS, &from));
    assert_ok(host_open(bob, "k", RIG_WRITES, &to));
    const struct dfs_files_copy copy = {from.handle, 0, to.handle, 2, 4};

    assert_ok(host_end(host_begin(bob, DFS_FILES_COPY, &copy, sizeof copy)));
    assert_ok(host_close(&from));
    assert_ok(host_close(&to));
    assert_string_equal(host_get(bob, "k"), "010123");
    assert_int_equal(properties_of("k"), 0);
}

static void an_open_file_stays_with_the_replaced_inode(void **state)
{
    const struct dfs_w_source part = source_of("part", "new");
    struct host_file file;

    (void)state;
    assert_ok(host_put(bob, "k", "old"));
    assert_ok(host_open(bob, "k", RIG_WRITES, &file));
    assert_ok(host_write(&file, 3, "er", 2));
    store_object(&part, 1);
    assert_ok(host_sync(&file));
    assert_has_text(&file, "older");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "k"), "new");
    assert_int_equal(properties_of("k"), 1);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_clone_of_any_number_of_sources_is_an_object),
        test(a_crash_never_separates_an_object_from_what_it_consumes),
        test_both(every_edit_removes_the_properties),
        test_unstarted(a_copy_onto_an_object_removes_the_properties),
        test(an_open_file_stays_with_the_replaced_inode),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
