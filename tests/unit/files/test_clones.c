/* Clones of random ranges are compared with a model, and outlive their sources. DFS_FILES_SEEDS chooses the seeds. */
#include "tests/support/files_test.h"

#include "core/base/minmax.h"
#include "core/meta/persist/slices.h"

#define SEEDS 8
#define ROUNDS 60
#define FILES 4
#define FILE_BYTES 200000
#define SOURCES_MAX 6
#define PARTS 10000

struct model {
    uint8_t bytes[FILE_BYTES];
    uint64_t size;
};

static const char *const names[FILES] = {"a", "b", "c", "d"};
static struct model models[FILES];
static uint64_t seed;
static uint64_t drawn;

static uint64_t draw(uint64_t below)
{
    return sim_below(sim_prf(seed, 1, ++drawn), below);
}

static const struct dfs_meta *server(void)
{
    return sim_host_machine(r.cluster->meta.host);
}

static const struct meta_version *version_of(const char *name)
{
    return meta_namespace_current(server()->ns, name, strlen(name));
}

static struct host_ask *begin_clone(const char *path, const struct dfs_w_source *sources, uint32_t count,
                                    bool shares_all)
{
    const struct dfs_client_clone command = {
        .put = {.path = path}, .sources = sources, .sources_count = count, .shares_all = shares_all};

    return host_begin(ann, DFS_CLIENT_CLONE, &command, sizeof command);
}

static void clone_ranges(uint32_t target)
{
    static struct model made;
    struct dfs_w_source sources[SOURCES_MAX];
    const uint32_t count = 1 + (uint32_t)draw(SOURCES_MAX);

    made.size = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t from = draw(FILES);
        const uint64_t offset = draw(2) == 0 ? 0 : draw(models[from].size + 1);
        const uint64_t left = dfs_min(models[from].size - offset, FILE_BYTES - made.size);

        sources[i] = (struct dfs_w_source){version_of(names[from])->file.id, offset, left};
        sources[i].length = draw(2) == 0 ? left : draw(left + 1);
        memcpy(made.bytes + made.size, models[from].bytes + offset, sources[i].length);
        made.size += sources[i].length;
    }
    assert_ok(host_end(begin_clone(names[target], sources, count, draw(2) == 0)));
    models[target] = made;
}

static void grow(struct model *model, uint64_t size)
{
    if (size > model->size)
        memset(model->bytes + model->size, 0, size - model->size);
    model->size = dfs_max(model->size, size);
}

/* Returns whether the mount has shared the range. */
static bool copy_range(const struct host_file *file, struct model *model, uint32_t from)
{
    const uint64_t from_offset = draw(2) == 0 ? 0 : draw(models[from].size + 1);
    const uint64_t bytes = draw(models[from].size - from_offset + 1);
    const uint64_t offset = draw(2) == 0 ? from_offset : draw(FILE_BYTES - bytes + 1);
    struct host_file source;

    assert_ok(host_open(bob, names[from], RIG_READS, &source));
    const struct dfs_files_copy copy = {source.handle, from_offset, file->handle, offset, bytes};
    const enum dfs_status status = host_end(host_begin(bob, DFS_FILES_COPY, &copy, sizeof copy));

    assert_ok(host_close(&source));
    if (status == DFS_REFUSED)
        return false;
    assert_ok(status);
    grow(model, offset + bytes);
    memcpy(model->bytes + offset, models[from].bytes + from_offset, bytes);
    return true;
}

/* Copies, writes and truncations through one handle. Returns the number of shared ranges. */
static unsigned edit(uint32_t target)
{
    static struct model before;
    struct model *model = &models[target];
    const bool truncates = draw(3) == 0;
    struct host_file file;
    unsigned shared = 0;

    before = *model;
    assert_ok(host_open(bob, names[target], RIG_WRITES | (truncates ? RIG_TRUNCATES : 0), &file));
    model->size = truncates ? 0 : model->size;
    for (uint64_t steps = 1 + draw(6); steps > 0; steps--) {
        const uint64_t offset = draw(FILE_BYTES);
        const uint64_t bytes = dfs_min(1 + draw(5000), FILE_BYTES - offset);
        const uint64_t choice = draw(8);

        if (choice < 4) {
            shared += copy_range(&file, model, (target + 1 + (uint32_t)draw(FILES - 1)) % FILES);
        } else if (choice < 7) {
            grow(model, offset + bytes);
            bytes_make(model->bytes + offset, bytes, (uint32_t)drawn);
            assert_ok(host_write(&file, offset, model->bytes + offset, bytes));
        } else {
            assert_ok(host_cut(&file, offset));
            grow(model, offset);
            model->size = offset;
        }
        if (draw(3) == 0)
            assert_has(&file, model->bytes, model->size);
    }
    assert_stored(ann, names[target], before.bytes, before.size);
    assert_ok(draw(2) == 0 ? host_sync(&file) : DFS_OK);
    assert_ok(host_close(&file));
    return shared;
}

static void start(void)
{
    files_rig_init(&r, seed);
    r.config.is_mount = true;
    r.config.bounds.clone = 1;
    r.options.settings.data_transport =
        seed % 2 == 0 ? DFS_SETTING_DATA_TRANSPORT_SEALED : DFS_SETTING_DATA_TRANSPORT_TLS;
    r.options.settings.checkpoint_every_bytes = 20000;
    r.options.settings.trash_keep_ns = DFS_SECONDS;
    r.options.bounds.meta_page_items = 8;
    r.options.bounds.meta_fsck_blocks = 1 + (int64_t)draw(20);
    files_rig_start(&r);
    for (uint32_t i = 0; i < FILES; i++) {
        models[i].size = 1 + draw(FILE_BYTES);
        bytes_make(models[i].bytes, models[i].size, i);
        put_bytes(ann, names[i], models[i].bytes, models[i].size);
    }
}

static void run(void)
{
    unsigned shared = 0;

    start();
    for (unsigned round = 0; round < ROUNDS; round++) {
        const uint32_t target = (uint32_t)draw(FILES);

        if (draw(2) == 0)
            clone_ranges(target);
        else
            shared += edit(target);
        if (draw(10) == 0)
            files_rig_server_blinks(&r.cluster->meta, 100 * DFS_MILLISECONDS);
        files_rig_pass(&r, 5 * DFS_SECONDS);
        for (uint32_t i = 0; i < FILES; i++)
            assert_stored(ann, names[i], models[i].bytes, models[i].size);
    }
    assert_true(shared > 0);
    for (uint32_t i = 0; i < FILES; i++)
        assert_ok(host_remove(ann, names[i]));
    files_rig_pass(&r, 90 * DFS_SECONDS);
    assert_int_equal(server()->trees->pages.count, 0);
    assert_int_equal(server()->map->blocks.count, 0);
    files_rig_close(&r);
}

static void clones_match_the_model_and_leave_nothing_behind(void **state)
{
    uint64_t last;

    (void)state;
    for (seeds_read(SEEDS, &seed, &last); seed <= last; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        drawn = 0;
        run();
    }
}

static void ten_thousand_whole_parts_share_their_block(void **state)
{
    static struct dfs_w_source sources[PARTS];

    (void)state;
    assert_ok(host_put(ann, "a", "0123456789"));
    for (size_t i = 0; i < PARTS; i++) {
        sources[i] = (struct dfs_w_source){version_of("a")->file.id, 0, 10};
        memcpy(models->bytes + i * 10, "0123456789", 10);
    }
    assert_ok(host_end(begin_clone("b", sources, PARTS, false)));
    assert_int_equal(server()->map->blocks.count, 1);
    assert_false(meta_version_is_sliced(version_of("b")));
    assert_stored(bob, "b", models->bytes, (size_t)PARTS * 10);
}

/* Each source ends in a partial block, and so needs two patches. */
static void too_many_alternating_ranges_are_copied_together(void **state)
{
    static struct dfs_w_source sources[PARTS];

    (void)state;
    assert_ok(host_put(ann, "a", "01"));
    for (size_t i = 0; i < 3; i++)
        sources[i] = (struct dfs_w_source){version_of("a")->file.id, 0, 2};
    assert_ok(host_end(begin_clone("b", sources, 3, false)));
    for (size_t i = 0; i < PARTS; i++) {
        sources[i] = (struct dfs_w_source){version_of("b")->file.id, 0, 5};
        memcpy(models->bytes + i * 5, "01010", 5);
    }
    assert_ok(host_end(begin_clone("c", sources, PARTS, false)));
    assert_stored(bob, "c", models->bytes, (size_t)PARTS * 5);
}

static void a_clone_can_be_cancelled_at_any_step(void **state)
{
    (void)state;
    bytes_make(models->bytes, FILE_BYTES, 1);
    put_bytes(ann, "a", models->bytes, FILE_BYTES);
    const struct dfs_w_source source = {version_of("a")->file.id, 1, FILE_BYTES - 2};
    enum dfs_status status = DFS_ABORTED;

    for (uint64_t steps = 1; status == DFS_ABORTED; steps += 3) {
        struct host_ask *ask = begin_clone("b", &source, 1, false);
        const struct dfs_client_cancel cancel = {ask->id};

        files_rig_steps(&r, steps);
        (void)host_end(host_begin(ann, DFS_CLIENT_CANCEL, &cancel, sizeof cancel));
        status = host_end(ask);
    }
    assert_ok(status);
    assert_stored(bob, "b", models->bytes + 1, FILE_BYTES - 2);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clones_match_the_model_and_leave_nothing_behind),
        test(ten_thousand_whole_parts_share_their_block),
        test(too_many_alternating_ranges_are_copied_together),
        test(a_clone_can_be_cancelled_at_any_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
