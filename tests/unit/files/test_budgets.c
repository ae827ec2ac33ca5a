/*
 * Budgets of serial round trips, syncs and bytes per file. Only the mounts' links are slow, so the elapsed virtual time
 * counts the round trips that a program waits for.
 */
#include "tests/support/files_test.h"

#include "core/files/cache/dircache.h"

#include <stdio.h>

#define ROUND_TRIP_NS (40 * DFS_MILLISECONDS)
#define FILES 400
#define LARGE_BYTES ((size_t)4 << 20)
#define PAGE_BYTES 4096

struct budget {
    double round_trips;
    double syncs; /* of all servers */
    double bytes; /* that the mounts send and receive */
};

static struct host_file large;
static uint64_t mount_bytes;

static void count_bytes(void *arg, const struct sim_message *message)
{
    (void)arg;
    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        if (message->from == r.hosts[i].host || message->to == r.hosts[i].host)
            mount_bytes += message->head_bytes + message->bulk_bytes;
    }
}

static uint32_t stream_bytes; /* at which `start` lets a file count as large; 0: the default */

static void start(bool writes_behind)
{
    struct sim_link_options slow = r.world_options.link;
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    r.options.settings.block_min_bytes = defaults.block_min_bytes;
    r.options.settings.block_max_bytes = defaults.block_max_bytes;
    r.options.settings.frame_bytes = defaults.frame_bytes;
    r.config.ack = DFS_ACK_DEFAULT;
    r.config.durability = DFS_DURABILITY_DEFAULT;
    r.config.bounds = DFS_FILES_BOUNDS;
    r.config.memory_bytes = r.config.stage_bytes;
    r.config.writes_behind = writes_behind;
    r.config.bounds.burst = 1;
    if (stream_bytes != 0) {
        r.config.bounds.stream = stream_bytes;
        r.config.bounds.memory_file = 3 * stream_bytes;
    }
    files_rig_start(&r);
    sim_world_observe(r.world, &(struct sim_observer){.frame_delivered = count_bytes});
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

/* Keeps the node, as the kernel does. */
static uint64_t keep(struct rig_host *host, uint64_t parent, const char *text)
{
    const struct dfs_files_name name = {.parent = parent, .name = text};
    struct host_ask *ask = host_begin(host, DFS_FILES_LOOKUP, &name, sizeof name);

    host_wait(ask);
    const uint64_t node = ask->attributes.node;

    assert_ok(ask->status);
    host_drop(ask);
    return node;
}

static uint64_t enter(struct rig_host *host)
{
    return keep(host, DFS_NODE_ROOT, "d");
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
    const uint64_t bytes_before = mount_bytes;

    for (unsigned i = 0; i < FILES; i++) {
        char path[16];

        (void)snprintf(path, sizeof path, "d/%04u", i);
        work(i, path);
    }
    const double round_trips = (double)(sim_world_now(r.world) - began) / ROUND_TRIP_NS / FILES;

    files_rig_pass(&r, 2 * DFS_SECONDS); /* queued work counts, too */
    const double syncs = (double)(sim_world_counts(r.world)->syncs - before.syncs) / FILES;
    const double bytes = (double)(mount_bytes - bytes_before) / FILES;

    print_message("%s: %.3f round trips, %.2f syncs, %.0f bytes\n", what, round_trips, syncs, bytes);
    assert_true(round_trips <= budget.round_trips);
    assert_true(syncs <= budget.syncs);
    assert_true(bytes <= budget.bytes);
}

static void set_attributes(uint64_t node)
{
    static const uint32_t calls[] = {DFS_SETS_MODIFIED, DFS_SETS_UID | DFS_SETS_GID, DFS_SETS_MODE};

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        const struct dfs_files_set set = {.node = node, .sets = calls[i], .attributes = {.mode = 0640}};

        assert_ok(host_end(host_begin(ann, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)));
    }
}

static struct host_file create_file(const char *path)
{
    const uint64_t folder = enter(ann);
    struct host_file file;

    assert_ok(host_open(ann, path, RIG_WRITES | RIG_CREATES | RIG_EXCLUSIVE, &file));
    (void)keep(ann, folder, path + strlen("d/"));
    assert_ok(host_write(&file, 0, path, strlen(path)));
    return file;
}

static void untar_file(unsigned number, const char *path)
{
    const struct host_file file = create_file(path);

    (void)number;
    set_attributes(file.node);
    assert_ok(host_close(&file));
}

static void rsync_file(unsigned number, const char *path)
{
    char temporary[16];

    (void)snprintf(temporary, sizeof temporary, "d/.%04u", number);
    const struct host_file file = create_file(temporary);

    assert_ok(host_close(&file));
    set_attributes(file.node);
    assert_ok(host_rename(ann, temporary, path));
}

/* As git status does, without a listing. */
static void look_at_file(unsigned number, const char *path)
{
    (void)number;
    (void)keep(bob, enter(bob), path + strlen("d/"));
}

/* As a compiler does in each include directory. */
static void search_file(unsigned number, const char *path)
{
    struct dfs_files_attributes attributes;
    char header[24];

    (void)number;
    (void)snprintf(header, sizeof header, "%s.h", path);
    (void)enter(bob);
    assert_int_equal(host_look(bob, header, &attributes), DFS_NOT_FOUND);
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
    assert_within("untar", untar_file, (struct budget){3.3, 9, 2600});
    assert_within("read", read_file, (struct budget){0.2, 0.1, 1100});
    assert_within("stat", stat_file, (struct budget){0.01, 0.1, 150});
    host_crash(bob);
    host_restart(bob);
    assert_within("git status", look_at_file, (struct budget){0.2, 0.1, 150});
    assert_within("git status again", look_at_file, (struct budget){0.02, 0.1, 150});
    host_crash(bob);
    host_restart(bob);
    assert_within("absent names", search_file, (struct budget){0.1, 0.1, 150});
    assert_within("remove", remove_file, (struct budget){1.2, 1.1, 400});
    assert_within("rsync", rsync_file, (struct budget){7.3, 13, 3800});
}

static void small_files_with_write_behind(void **state)
{
    (void)state;
    start(true);
    assert_within("untar", untar_file, (struct budget){0.1, 7, 2100});
    assert_within("remove", remove_file, (struct budget){0.2, 0.7, 450});
    assert_within("rsync", rsync_file, (struct budget){0.1, 8, 2400});
}

static void write_file(unsigned number, const char *path)
{
    const struct host_file file = create_file(path);

    (void)number;
    assert_ok(host_close(&file));
}

static void rewrite_file(unsigned number, const char *path)
{
    struct host_file file;

    (void)number;
    (void)enter(ann);
    assert_ok(host_open(ann, path, RIG_WRITES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, path, strlen(path)));
    assert_ok(host_close(&file));
}

static void whole_files(void **state)
{
    (void)state;
    start(false);
    assert_within("create", write_file, (struct budget){3.3, 9, 2600});
    assert_within("rewrite", rewrite_file, (struct budget){2.3, 8, 2400});
}

/* A truncation is a commit of its own. */
static void whole_files_with_posix(void **state)
{
    (void)state;
    r.config.is_posix = true;
    start(false);
    assert_within("create", write_file, (struct budget){3.3, 9, 2600});
    assert_within("rewrite", rewrite_file, (struct budget){3.3, 9, 3300});
}

static void look_at_any_file(unsigned number, const char *path)
{
    char name[16];

    (void)path;
    (void)snprintf(name, sizeof name, "%04u", number * 247 % FILES);
    (void)keep(bob, enter(bob), name);
}

/* As find does with a slow -exec. The directory has four pages. */
static void names_that_outlive_their_listing(void **state)
{
    (void)state;
    start(false);
    assert_within("create", write_file, (struct budget){3.3, 9, 2600});
    bob->config.bounds.folder_page = FILES / 4;
    host_crash(bob);
    host_restart(bob);
    assert_ok(host_open(bob, "d/0000", RIG_READS, &large)); /* keeps the session */
    list(bob);
    files_rig_pass(&r, FILES_CACHED_MAX_NS);
    assert_within("stat in order", look_at_file, (struct budget){0.2, 0.1, 300});
    files_rig_pass(&r, FILES_CACHED_MAX_NS);
    assert_within("stat out of order", look_at_any_file, (struct budget){0.4, 0.1, 500});
    assert_ok(host_close(&large));
}

static void medium_files_have_one_block(void **state)
{
    enum { BYTES = 400000 };
    uint8_t *bytes = dfs_alloc(BYTES);

    (void)state;
    start(false);
    bytes_make(bytes, BYTES, 0);
    put_bytes(ann, "d/small", bytes, PAGE_BYTES);
    const uint64_t before = sim_world_counts(r.world)->syncs;

    put_bytes(ann, "d/medium", bytes, BYTES);
    dfs_free(bytes);
    assert_in_range(sim_world_counts(r.world)->syncs - before, 1, 9); /* as for a small file */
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
    /* Nearly all of the bytes are those that compaction reads and writes. */
    assert_within("write and fsync", write_page, (struct budget){2.3, 8, 140000});
    assert_ok(host_close(&large));
}

/* Returns how many files the mount has made on its cache disk for a long write. */
static uint64_t write_long_file(bool is_outage)
{
    uint8_t *bytes = dfs_alloc_zero(LARGE_BYTES / 4);
    const struct dfs_files *files = sim_host_machine(ann->host);
    struct host_file file;

    assert_ok(host_open(ann, "long", RIG_WRITES | RIG_CREATES | RIG_TRUNCATES, &file));
    for (unsigned i = 0; i < RIG_DATA && is_outage; i++)
        sim_host_pause(r.cluster->data[i].host);
    for (uint64_t i = 0; i < 24; i++)
        assert_ok(host_write(&file, i * (LARGE_BYTES / 4), bytes, LARGE_BYTES / 4));
    for (unsigned i = 0; i < RIG_DATA && is_outage; i++)
        sim_host_resume(r.cluster->data[i].host);
    assert_ok(host_close(&file));
    dfs_free(bytes);
    return files->stages.file_last;
}

static void long_writes_use_the_cache_disk_only_if_uploads_are_slow(void **state)
{
    (void)state;
    r.config.is_posix = true;
    stream_bytes = LARGE_BYTES / 2;
    start(false);
    stream_bytes = 0;
    assert_int_equal(write_long_file(false), 0);
    assert_int_not_equal(write_long_file(true), 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_unstarted(small_files),
        test_unstarted(small_files_with_write_behind),
        test_unstarted(whole_files),
        test_unstarted(whole_files_with_posix),
        test_unstarted(random_access),
        test_unstarted(names_that_outlive_their_listing),
        test_unstarted(medium_files_have_one_block),
        test_unstarted(long_writes_use_the_cache_disk_only_if_uploads_are_slow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
