/*
 * Random writes, holes and truncations of one sliced file, compared with a model, while it is compacted and the
 * metadata server restarts from checkpoints. Another host caches the file. DFS_FILES_SEEDS chooses the seeds.
 */
#include "tests/support/files_test.h"

#include "core/base/minmax.h"
#include "core/files/files_internal.h"
#include "core/meta/persist/slices.h"

#define SEEDS 8
#define OPERATIONS 400
#define FILE_BYTES 600000
#define PAGE_ITEMS 8

static uint8_t model[FILE_BYTES];
static uint64_t model_bytes;
static uint64_t seed;
static uint64_t drawn;

/* What a kernel on bob's host would have cached. */
static uint8_t cached[FILE_BYTES];
static bool is_cached[FILE_BYTES];
static uint64_t kept_bytes; /* over changes, in all runs */

static uint64_t draw(uint64_t below)
{
    return sim_below(sim_prf(seed, 1, ++drawn), below);
}

static const struct dfs_meta *server(void)
{
    return sim_host_machine(r.cluster->meta.host);
}

static void assert_balanced(const struct meta_page *page, bool is_last)
{
    assert_in_range(page->count, is_last ? 1 : PAGE_ITEMS / 2, PAGE_ITEMS);
    for (uint32_t i = 0; page->level > 0 && i < page->count; i++)
        assert_balanced(page->children[i], is_last && i + 1 == page->count);
}

static uint64_t seek(const struct host_file *file, uint64_t offset, bool wants_hole)
{
    const struct dfs_files_seek wanted = {file->handle, offset, wants_hole};
    struct host_ask *ask = host_begin(file->host, DFS_FILES_SEEK, &wanted, sizeof wanted);

    host_wait(ask);
    const uint64_t found = ask->count;

    assert_ok(host_end(ask));
    return dfs_min(found, model_bytes);
}

static void assert_next_hole_is_zeros(const struct host_file *file, uint64_t offset)
{
    static const uint8_t zeros[FILE_BYTES];
    const uint64_t from = seek(file, offset, true);

    assert_memory_equal(model + from, zeros, seek(file, from, false) - from);
}

static void change(const struct host_file *file)
{
    const uint64_t offset = draw(FILE_BYTES);
    const uint64_t bytes = dfs_min(1 + draw(draw(8) == 0 ? 40000 : 2000), FILE_BYTES - offset);
    const struct dfs_files_set punch = {.node = file->node,
                                        .handle = file->handle,
                                        .sets = DFS_FILES_SETS_SIZE,
                                        .only_extends = true,
                                        .zeros = {offset, offset + bytes}};
    const uint64_t choice = draw(100);

    if (choice == 0) {
        assert_ok(host_cut(file, offset));
        memset(model + offset, 0, FILE_BYTES - offset);
        model_bytes = offset;
    } else if (choice < 15) {
        assert_ok(host_end(host_begin(file->host, DFS_FILES_SET_ATTRIBUTES, &punch, sizeof punch)));
        memset(model + offset, 0, bytes);
    } else {
        bytes_make(model + offset, bytes, (uint32_t)drawn);
        assert_ok(host_write(file, offset, model + offset, bytes));
        model_bytes = dfs_max(model_bytes, offset + bytes);
    }
}

static void start(void)
{
    files_rig_init(&r, seed);
    r.config.is_mount = seed % 4 != 0;
    r.config.durability = draw(3) == 0 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
    r.config.bounds.patches = draw(2) == 0 ? 4 : DFS_PATCHES_MAX;
    r.config.bounds.whole = FILE_BYTES / 10;
    r.config.bounds.repeat_pins = 1;
    r.config.bounds.compact = draw(2) == 0 ? 10000 : FILE_BYTES;
    r.options.settings.data_transport =
        draw(2) == 0 ? DFS_SETTING_DATA_TRANSPORT_SEALED : DFS_SETTING_DATA_TRANSPORT_TLS;
    r.options.settings.checkpoint_every_bytes = 20000;
    r.options.settings.trash_keep_ns = DFS_SECONDS;
    r.options.bounds.meta_page_items = PAGE_ITEMS;
    r.options.bounds.meta_fragments = 16;
    r.options.bounds.meta_checkpoint_piece = 500;
    files_rig_start(&r);
    memset(model, 0, sizeof model);
    model_bytes = draw(FILE_BYTES);
    bytes_make(model, model_bytes, 0);
    put_bytes(ann, "f", model, model_bytes);
}

static void commit_and_compare(const struct host_file *file)
{
    assert_ok(draw(2) == 0 ? host_sync(file) : host_flush(file));
    if (draw(8) != 0)
        return;
    assert_stored(bob, "f", model, model_bytes);
    const struct meta_version *version = meta_namespace_current(server()->ns, "f", 1);

    if (meta_version_is_sliced(version) && meta_version_root(server(), version) != NULL)
        assert_balanced(meta_version_root(server(), version), true);
}

static void drop_cached(struct dfs_w_span span)
{
    if (span.from < FILE_BYTES)
        memset(is_cached + span.from, 0, dfs_min(span.to, FILE_BYTES) - span.from);
}

/* Every byte that bob was not told to drop is still right. He then caches the whole file. */
static void check_cache(const struct host_file *viewer)
{
    files_rig_pass(&r, DFS_SECONDS);
    const bool has_changed = memcmp(cached, model, FILE_BYTES) != 0;

    for (size_t i = 0; i < FILE_BYTES; i++) {
        if (is_cached[i] && (i >= model_bytes || cached[i] != model[i]))
            fail_msg("seed %llu: byte %zu is stale", (unsigned long long)seed, i);
        kept_bytes += has_changed && is_cached[i];
        is_cached[i] = i < model_bytes;
    }
    assert_has(viewer, model, model_bytes);
    memcpy(cached, model, FILE_BYTES);
}

static void run(void)
{
    struct host_file file;
    struct host_file viewer;

    start();
    memset(is_cached, 0, sizeof is_cached);
    bob->drops = drop_cached;
    assert_ok(host_open(ann, "f", RIG_WRITES, &file));
    assert_ok(host_open(bob, "f", RIG_READS, &viewer));
    for (unsigned i = 0; i < OPERATIONS; i++) {
        change(&file);
        assert_next_hole_is_zeros(&file, draw(FILE_BYTES));
        if (draw(3) == 0) {
            commit_and_compare(&file);
            if (r.config.is_mount && draw(4) == 0)
                check_cache(&viewer);
        }
        if (draw(50) == 0)
            assert_has(&file, model, model_bytes);
        if (draw(100) == 0) {
            files_rig_server_blinks(&r.cluster->meta, 100 * DFS_MILLISECONDS);
            files_rig_pass(&r, 5 * DFS_SECONDS);
        }
    }
    assert_ok(host_close(&viewer));
    assert_ok(host_close(&file));
    files_rig_pass(&r, 20 * DFS_SECONDS);
    assert_stored(bob, "f", model, model_bytes);
    assert_ok(host_put(ann, "f", ""));
    files_rig_pass(&r, 90 * DFS_SECONDS);
    assert_int_equal(server()->trees->pages.count, 0);
    assert_int_equal(server()->map->blocks.count, 0);
    files_rig_close(&r);
}

static void a_sliced_file_matches_the_model_and_leaves_nothing_behind(void **state)
{
    uint64_t last;

    (void)state;
    for (seeds_read(SEEDS, &seed, &last); seed <= last; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        drawn = 0;
        run();
    }
    assert_true(kept_bytes > 0 || getenv("DFS_FILES_SEEDS") != NULL);
}

static void fragment_and_close(const char *path)
{
    struct host_file file;

    assert_ok(host_open(ann, path, RIG_WRITES, &file));
    for (uint64_t offset = 0; offset < FILE_BYTES; offset += 2000)
        assert_ok(host_write(&file, offset, model + offset, 1));
    assert_ok(host_close(&file));
}

static uint64_t slices_count(const char *path)
{
    const struct meta_version *version = meta_namespace_current(server()->ns, path, strlen(path));
    struct meta_slices slices = meta_slices_of(server(), version, 0, FILE_BYTES);
    struct meta_slice slice;
    uint64_t count = 0;

    while (meta_slices_next(&slices, &slice))
        count++;
    return count;
}

static void start_mounts(void)
{
    files_rig_init(&r, 1);
    r.config.is_mount = true;
    r.config.bounds.patches = DFS_PATCHES_MAX;
    r.config.bounds.compact = 10000;
    r.options.settings.trash_keep_ns = DFS_SECONDS;
    files_rig_start(&r);
}

static void closed_files_are_compacted_although_another_host_edits_them(void **state)
{
    struct host_file file;

    (void)state;
    start_mounts();
    bytes_make(model, FILE_BYTES, 0);
    for (char path[] = "a"; path[0] <= 'z'; path[0]++)
        put_bytes(ann, path, model, FILE_BYTES);
    for (char path[] = "a"; path[0] <= 'z'; path[0]++)
        fragment_and_close(path);
    assert_ok(host_open(bob, "z", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, model, 1));
    assert_ok(host_close(&file));
    assert_true(slices_count("z") >= 600);
    files_rig_pass(&r, 300 * DFS_SECONDS);
    assert_in_range(slices_count("z"), 1, 256);
    assert_stored(bob, "z", model, FILE_BYTES);
    files_rig_close(&r);
}

static void the_write_that_exceeds_the_extent_limit_fails_and_earlier_ones_are_kept(void **state)
{
    const uint8_t byte = 'x';
    struct host_file file;

    (void)state;
    start_mounts();
    assert_ok(host_put(ann, "f", "abcde"));
    assert_ok(host_open(ann, "f", RIG_WRITES, &file));
    struct dfs_files *files = sim_host_machine(ann->host);

    dfs_files_node_find(&files->nodes, file.node)->blocks = 999999; /* writing that many would take too long */
    assert_ok(host_write(&file, 1, &byte, 1));
    assert_int_equal(host_write(&file, 3, &byte, 1), DFS_TOO_LARGE);
    assert_ok(host_close(&file));
    assert_stored(bob, "f", (const uint8_t *)"axcde", 5);
    files_rig_close(&r);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sliced_file_matches_the_model_and_leaves_nothing_behind),
        cmocka_unit_test(closed_files_are_compacted_although_another_host_edits_them),
        cmocka_unit_test(the_write_that_exceeds_the_extent_limit_fails_and_earlier_ones_are_kept)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
