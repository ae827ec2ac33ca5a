/*
 * Budgets of serial round trips, syncs and bytes per file. Only the mounts' links are slow, so the elapsed virtual time
 * counts the round trips that a program waits for.
 */
#include "tests/support/files_test.h"

#include <stdio.h>

#define ROUND_TRIP_NS (40 * DFS_MILLISECONDS)
#define FILES 400
#define LARGE_BYTES ((size_t)4 << 20)
#define PAGE_BYTES 4096

struct budget {
    double round_trips;
    double syncs; /* of all servers */
    double bytes; /* on all links */
};

static struct host_file large;

static void start(bool writes_behind)
{
    struct sim_link_options slow = r.world_options.link;
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    r.options.settings.block_min_bytes = defaults.block_min_bytes;
    r.options.settings.block_max_bytes = defaults.block_max_bytes;
    r.options.settings.frame_bytes = defaults.frame_bytes;
    r.config.bounds = DFS_FILES_BOUNDS;
    r.config.memory_bytes = r.config.stage_bytes;
    r.config.writes_behind = writes_behind;
    files_rig_start(&r);
    slow.latency.min = slow.latency.max = ROUND_TRIP_NS / 2;
    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        for (unsigned k = 0; k <= RIG_DATA; k++) {
            struct sim_host *server = k < RIG_DATA ? r.cluster->data[k].host : r.cluster->meta.host;

            sim_link_set(r.hosts[i].host, server, &slow);
            sim_link_set(server, r.hosts[i].host, &slow);
        }
    }
    assert_ok(host_make_folder(ann, "d"));
}

/* Keeps the directory's node, as the kernel does. */
static void enter(struct rig_host *host)
{
    const struct dfs_files_name name = {.parent = DFS_NODE_ROOT, .name = "d"};

    assert_ok(host_end(host_begin(host, DFS_FILES_LOOKUP, &name, sizeof name)));
}

static void list(struct rig_host *host)
{
    char names[FILES * 8];

    assert_ok(host_list(host, "d", names, sizeof names));
}

static void assert_within(const char *what, void (*work)(unsigned number, const char *path), struct budget budget)
{
    const struct sim_counts before = *sim_world_counts(r.world);
    const dfs_time_ns began = sim_world_now(r.world);

    for (unsigned i = 0; i < FILES; i++) {
        char path[16];

        (void)snprintf(path, sizeof path, "d/%04u", i);
        work(i, path);
    }
    const double round_trips = (double)(sim_world_now(r.world) - began) / ROUND_TRIP_NS / FILES;

    files_rig_pass(&r, 2 * DFS_SECONDS); /* queued work counts, too */
    const double syncs = (double)(sim_world_counts(r.world)->syncs - before.syncs) / FILES;
    const double bytes = (double)(sim_world_counts(r.world)->frame_bytes - before.frame_bytes) / FILES;

    print_message("%s: %.3f round trips, %.2f syncs, %.0f bytes\n", what, round_trips, syncs, bytes);
    assert_true(round_trips <= budget.round_trips);
    assert_true(syncs <= budget.syncs);
    assert_true(bytes <= budget.bytes);
}

static void create_file(unsigned number, const char *path)
{
    if (number == 0)
        enter(ann);
    assert_ok(host_put(ann, path, path));
}

static void read_file(unsigned number, const char *path)
{
    if (number == 0) {
        enter(bob);
        list(bob);
    }
    assert_string_equal(host_get(bob, path), path);
}

static void stat_file(unsigned number, const char *path)
{
    struct dfs_files_attributes attributes;

    if (number == 0)
        list(bob);
    assert_ok(host_look(bob, path, &attributes));
}

static void remove_file(unsigned number, const char *path)
{
    if (number == 0)
        list(ann);
    assert_ok(host_remove(ann, path));
}

static uint64_t scattered(unsigned number)
{
    return (uint64_t)(number + 1) * 389 * PAGE_BYTES % LARGE_BYTES;
}

static void write_page(unsigned number, const char *path)
{
    uint8_t page[PAGE_BYTES];

    (void)path;
    bytes_make(page, sizeof page, number);
    assert_ok(host_write(&large, scattered(number), page, sizeof page));
    assert_ok(host_sync(&large));
}

static void read_page(unsigned number, const char *path)
{
    uint8_t page[PAGE_BYTES];
    size_t count;

    (void)path;
    assert_ok(host_read(&large, scattered(number), page, sizeof page, &count));
    assert_int_equal(count, sizeof page);
}

static void small_files(void **state)
{
    (void)state;
    start(false);
    assert_within("create", create_file, (struct budget){5.3, 9, 7500});
    assert_within("read", read_file, (struct budget){0.2, 0.1, 1100});
    assert_within("stat", stat_file, (struct budget){0.01, 0.1, 150});
    assert_within("remove", remove_file, (struct budget){1.2, 1.1, 400});
}

static void small_files_with_write_behind(void **state)
{
    (void)state;
    start(true);
    assert_within("create", create_file, (struct budget){0.1, 7, 3200});
    assert_within("remove", remove_file, (struct budget){0.2, 0.7, 450});
}

static void random_access(void **state)
{
    uint8_t *bytes = dfs_alloc(LARGE_BYTES);

    (void)state;
    start(false);
    bytes_make(bytes, LARGE_BYTES, 0);
    put_bytes(ann, "large", bytes, LARGE_BYTES);
    dfs_free(bytes);
    assert_ok(host_open(bob, "large", RIG_WRITES, &large));
    assert_within("read", read_page, (struct budget){1.1, 0.1, 5000});
    assert_within("write and fsync", write_page, (struct budget){5.3, 9.5, 520000});
    assert_ok(host_close(&large));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        test_unstarted(small_files),
        test_unstarted(small_files_with_write_behind),
        test_unstarted(random_access),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
