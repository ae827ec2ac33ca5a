/* The saved state of a mount: its format, its validation and its size. The scripts mount-handover-* test its use. */
#include "tests/support/files_test.h"

#include "core/base/crc32c.h"
#include "core/base/cursor.h"
#include "core/files/calls/listing.h"
#include "core/files/dirty/dirty.h"
#include "core/files/handover/leaves.h"
#include "core/files/locks/owners.h"
#include "net_sim/replace.h"
#include "tests/support/offline_mount.h"

#include <stdio.h>
#include <time.h>

#define GOLDEN DFS_TESTS_DIR "/golden/mount-state-%u.bin"
#define SAMPLE_BYTES_MAX 4096

static char words[DFS_WORDS_BYTES_MAX];

static struct dfs_files *suspend(void)
{
    const struct host_ask *ask = host_begin(ann, DFS_FILES_SUSPEND, NULL, 0);

    while (dfs_files_suspension(sim_host_machine(ann->host)) != DFS_FILES_SUSPENDED) {
        files_rig_steps(&r, 1);
        assert_int_equal(ask->answers, 0);
    }
    return sim_host_machine(ann->host);
}

/* The handles are numbered from 1, in this order. */
static uint8_t *save_sample(size_t *ret_bytes)
{
    const struct dfs_files_node root = {DFS_NODE_ROOT};
    const struct dfs_files_read_folder listing = {.handle = 4, .most = 3, .looks = true};
    struct host_file frozen, holder, waiter;

    assert_ok(host_put(bob, "db", "0123456789"));
    assert_ok(host_put(bob, "old", "old"));
    assert_ok(host_open(ann, "old", RIG_READS, &frozen));
    assert_ok(host_put(bob, "old", "newer"));
    files_rig_pass(&r, 2 * DFS_SECONDS);
    assert_ok(host_open(ann, "db", RIG_WRITES, &holder));
    assert_ok(host_open(ann, "db", RIG_WRITES, &waiter));
    assert_ok(host_lock(&holder, DFS_LOCK_EXCLUSIVE));
    assert_ok(host_write(&holder, 8, "abcd", 4));
    (void)host_begin_lock(&waiter, DFS_LOCK_SHARED, 5, 7, true);
    assert_ok(host_put(bob, "leaf", "leaf"));
    files_rig_pass(&r, 2 * DFS_SECONDS);
    assert_ok(host_end(host_begin(ann, DFS_FILES_OPEN_FOLDER, &root, sizeof root)));
    assert_ok(host_end(host_begin(ann, DFS_FILES_READ_FOLDER, &listing, sizeof listing)));
    files_rig_pass(&r, DFS_SECONDS);
    return dfs_files_save(suspend(), ret_bytes);
}

static void assert_sample_locks(const struct files_locks *locks)
{
    const struct files_owner *owner = dfs_container_of(locks->owners.next, struct files_owner, link);
    const struct files_lock_request *wait = dfs_container_of(locks->queue.next, struct files_lock_request, base.waits);

    assert_true(owner->handle == 2 && owner->ranges.at[0].type == DFS_LOCK_EXCLUSIVE);
    assert_true(locks->granted.count == 1 && locks->files->lock_waits == 1);
    assert_true(wait->base.id != 0 && wait->base.handle->number == 3);
    assert_true(wait->wanted.range.first == 5 && wait->wanted.range.last == 7);
}

static void assert_is_sample(const uint8_t *saved, size_t bytes)
{
    assert_ok(dfs_files_check(&offline_config, saved, bytes, words));
    struct dfs_files *files = dfs_files_restore(&offline_config, &offline_env, saved, bytes, words);
    const struct files_node *frozen = dfs_files_handle_find(files, 1)->node;
    const struct files_node *db = dfs_files_handle_find(files, 2)->target;
    const struct files_node *leaf = dfs_files_node_find(&files->nodes, files->nodes.number_last);
    const struct files_extent *written = dfs_files_extents_find(&db->dirty->spill.edits.written, 0);

    assert_true(files->session.id != 0 && files->handle_last == 4 && !files->config.is_posix);
    assert_true(frozen->is_frozen && frozen->size_bytes == 3 && dfs_files_node_sibling(frozen)->size_bytes == 5);
    assert_true(db->size_bytes == 10 && db->writers == 2 && db->lockers == 1);
    assert_true(db->dirty->spill.state == FILES_SPILL_PARKED && db->dirty->size_bytes == 12);
    assert_true(written->from == 8 && written->to == 12);
    assert_string_equal(leaf->name, "leaf");
    assert_true(leaf->looks == 1 && leaf->size_bytes == 4);
    assert_string_equal(dfs_files_handle_find(files, 4)->listing->returned[2], "old");
    assert_sample_locks(dfs_map_find(&files->locks, &db->entry));
    dfs_files_free(files);
}

static FILE *open_golden(uint32_t version, const char *mode)
{
    char path[sizeof GOLDEN + 16];

    (void)snprintf(path, sizeof path, GOLDEN, version);
    return fopen(path, mode);
}

/* The file of a released format must never change. */
static void write_golden(const uint8_t *saved, size_t bytes)
{
    if (getenv("DFS_GOLDEN_WRITE") == NULL)
        return;
    FILE *file = open_golden(dfs_load_be32(saved + 4), "wb");

    assert_true(file != NULL && fwrite(saved, 1, bytes, file) == bytes && fclose(file) == 0);
}

static void the_current_format_is_restored(void **state)
{
    size_t bytes;
    uint8_t *saved = save_sample(&bytes);

    (void)state;
    assert_is_sample(saved, bytes);
    assert_int_equal(dfs_load_be32(saved + 4), 3);
    write_golden(saved, bytes);
    dfs_free(saved);
}

static size_t read_golden(uint32_t version, uint8_t ret_saved[SAMPLE_BYTES_MAX])
{
    FILE *file = open_golden(version, "rb");

    assert_non_null(file);
    const size_t bytes = fread(ret_saved, 1, SAMPLE_BYTES_MAX, file);

    assert_true(fclose(file) == 0 && bytes < SAMPLE_BYTES_MAX);
    return bytes;
}

static void seal(uint8_t *saved, size_t bytes)
{
    dfs_store_be32(saved + bytes - 4, dfs_crc32c(0, saved, bytes - 4));
}

/* The samples of formats 1 and 2 are from a cluster without extents. This clears the flag that says so, which is the
 * seventh byte after the leaves. */
static size_t read_upgraded(uint32_t version, uint8_t ret_saved[SAMPLE_BYTES_MAX])
{
    const size_t bytes = read_golden(version, ret_saved);
    uint8_t *lacks_extents = ret_saved + 16 + dfs_load_be32(ret_saved + 12) + 6;

    assert_int_equal(*lacks_extents, 1);
    *lacks_extents = 0;
    seal(ret_saved, bytes);
    return bytes;
}

static void released_formats_are_restored(void **state)
{
    uint8_t saved[SAMPLE_BYTES_MAX];

    (void)state;
    assert_is_sample(saved, read_upgraded(1, saved));
    assert_is_sample(saved, read_golden(3, saved));
}

static void assert_has_refused_writes(const uint8_t *saved, size_t bytes)
{
    struct dfs_files *files = dfs_files_restore(&offline_config, &offline_env, saved, bytes, words);

    assert_non_null(files);
    assert_non_null(files->cargoes);
    assert_int_equal(dfs_files_handle_find(files, 1)->target->dirty->edits.written.bytes, strlen("refused"));
    assert_non_null(memmem(saved, bytes, "refused", strlen("refused")));
    dfs_files_free(files);
}

static void refused_writes_are_restored(void **state)
{
    const struct dfs_m_set_quota quota = {.path = dfs_text_of("d"), .sets_bytes = 1, .bytes_max = 1};
    uint8_t golden[SAMPLE_BYTES_MAX];
    struct host_file file;
    size_t bytes;

    (void)state;
    assert_ok(host_make_folder(bob, "d"));
    assert_ok(host_open(ann, "d/f", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "refused", strlen("refused")));
    assert_ok(host_end(host_begin(bob, DFS_CLIENT_SET_QUOTA, &quota, sizeof quota)));
    uint8_t *saved = dfs_files_save(suspend(), &bytes);

    assert_has_refused_writes(saved, bytes);
    dfs_free(saved);
    assert_has_refused_writes(golden, read_upgraded(2, golden));
}

static void assert_rejected(const struct dfs_files_config *config, const uint8_t *saved, size_t bytes, const char *why)
{
    assert_status(dfs_files_check(config, saved, bytes, words), DFS_REFUSED);
    assert_non_null(strstr(words, why));
    assert_null(dfs_files_restore(config, &offline_env, saved, bytes, words));
}

static void an_unsuitable_state_is_rejected(void **state)
{
    uint8_t saved[SAMPLE_BYTES_MAX];
    const size_t bytes = read_golden(3, saved);
    struct dfs_files_config config = offline_config;

    (void)state;
    assert_rejected(&config, saved, 0, "damaged");
    assert_rejected(&config, saved, bytes - 1, "damaged");
    config.root = "other";
    assert_rejected(&config, saved, bytes, "mounted directory");
    for (size_t shorter = bytes - 1; shorter >= 12; shorter--) {
        seal(saved, shorter);
        assert_rejected(&offline_config, saved, shorter, "unexpected");
    }
    saved[7] = 99;
    seal(saved, bytes);
    assert_rejected(&offline_config, saved, bytes, "format 99");
    assert_rejected(&offline_config, saved, read_golden(1, saved), "upgrade the metadata servers first");
}

/* After the check the old process is gone, so the restore must not fail. */
static void what_passes_the_check_is_restored(void **state)
{
    static const uint8_t values[] = {0, 1, 2, 3, 4, 0x7F, 0x80};
    uint8_t saved[SAMPLE_BYTES_MAX];
    const size_t bytes = read_golden(3, saved);

    (void)state;
    for (size_t at = 0; at < bytes - 4; at++) {
        const uint8_t before = saved[at];

        for (size_t i = 0; i < sizeof values; i++) {
            saved[at] = values[i];
            seal(saved, bytes);
            struct dfs_files *files = dfs_files_restore(&offline_config, &offline_env, saved, bytes, words);

            assert_true(dfs_files_check(&offline_config, saved, bytes, words) != DFS_OK || files != NULL);
            dfs_files_free(files);
        }
        saved[at] = before;
    }
}

static bool is_invalidated(struct sim_host *host, uint32_t code)
{
    (void)host;
    return code == DFS_FILES_INVALIDATED;
}

static void requests_are_served_while_an_invalidation_is_blocked(void **state)
{
    const struct dfs_files *files = sim_host_machine(ann->host);
    struct host_file reader, writer;

    (void)state;
    assert_ok(host_put(bob, "file", "old"));
    assert_ok(host_open(ann, "file", RIG_READS, &reader));
    (void)suspend();
    sim_host_defer_commands(ann->host, is_invalidated);
    assert_ok(host_open(bob, "file", RIG_WRITES, &writer));
    assert_ok(host_write(&writer, 0, "new", 3));
    assert_ok(host_close(&writer));
    files_rig_pass(&r, DFS_SECONDS);
    assert_int_equal(dfs_files_suspension(files), DFS_FILES_SERVING);
    assert_has_text(&reader, "new");
    sim_host_deliver_deferred(ann->host);
    assert_int_equal(dfs_files_suspension(files), DFS_FILES_SUSPENDED);
}

static void add_nodes(struct dfs_files *files, uint64_t count)
{
    struct files_name name = {.parent = files->nodes.root};

    for (uint64_t i = 0; i < count; i++) {
        const bool is_folder = i % 50 == 0;
        struct files_node *node = dfs_files_node_new(&files->nodes, is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE);

        node->looks = 1;
        node->version = node->size_bytes = i;
        node->changed_ns = node->attributes.modified_ns = files->clock.wall;
        name.parent = is_folder ? files->nodes.root : name.parent;
        (void)snprintf(name.text, sizeof name.text, "name-%llu.c", (unsigned long long)i);
        dfs_files_node_promote(&files->nodes, node, 1000 + i);
        dfs_files_node_place(&files->nodes, node, &name);
        name.parent = is_folder ? node : name.parent;
    }
}

static long lap_ms(void)
{
    static clock_t last;
    const clock_t before = last;

    last = clock();
    return (long)((last - before) * 1000 / CLOCKS_PER_SEC);
}

/* DFS_HANDOVER_NODES sets their number, for measurements. */
static void many_inodes_are_restored(void **state)
{
    const char *wanted = getenv("DFS_HANDOVER_NODES");
    const uint64_t count = wanted != NULL ? strtoull(wanted, NULL, 10) : 5000;
    struct dfs_files *old = suspend();
    size_t bytes;

    (void)state;
    add_nodes(old, count);
    (void)lap_ms();
    uint8_t *saved = dfs_files_save(old, &bytes);

    print_message("%zu bytes; CPU time: save %ld ms", bytes, lap_ms());
    assert_ok(dfs_files_check(&offline_config, saved, bytes, words));
    print_message(", check %ld ms", lap_ms());
    struct dfs_files *files = dfs_files_restore(&offline_config, &offline_env, saved, bytes, words);

    print_message(", restore %ld ms\n", lap_ms());
    assert_true(files->nodes.by_number.count < count / 10);
    assert_string_equal(dfs_files_node_primary(&files->nodes, 1000 + 77)->name, "name-77.c");
    assert_string_equal(dfs_files_node_find(&files->nodes, 80)->parent->name, "name-50.c");
    for (dfs_files_leaves_schedule(files, 0); files->nodes.undecoded != NULL; files->clock.now += DFS_SECONDS)
        dfs_client_clock_fire(&files->clock);
    assert_int_equal(files->nodes.by_number.count, count + 1);
    assert_int_equal(files->nodes.by_entry.count, count + 1);
    assert_true(bytes < 1000 + 140 * count);
    dfs_files_free(files);
    dfs_free(saved);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(the_current_format_is_restored),
        cmocka_unit_test(released_formats_are_restored),
        test(refused_writes_are_restored),
        cmocka_unit_test(an_unsuitable_state_is_rejected),
        cmocka_unit_test(what_passes_the_check_is_restored),
        test(requests_are_served_while_an_invalidation_is_blocked),
        test(many_inodes_are_restored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
