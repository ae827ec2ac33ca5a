/*
 * Draws a way to write a file and a way to read it, and bounds the bytes and requests of the mounts by what these
 * patterns need. DFS_FILES_SEEDS selects the seeds, and DFS_PATTERNS_SHOW prints the figures of each.
 */
#include "tests/support/files_test.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/client/client_internal.h"
#include "core/files/files_internal.h"
#include "net_sim/prf.h"

#include <stdio.h>

#define KIB UINT64_C(1024)
#define FILE_BYTES_MAX (4096 * KIB)
#define RECORDS_MAX 600
#define HEADER_BYTES 4
#define READ_BYTES (128 * KIB) /* the rig splits longer reads, as the kernel does */

/* A sync of a small record may cause the rewriting of twice this much (core/meta/content/fragments.h). */
#define FRAGMENT_BYTES (64 * KIB)

enum order { FORWARD, BACKWARD, SHUFFLED, ORDER_COUNT };
static const char *const order_names[ORDER_COUNT] = {"forward", "backward", "shuffled"};

/* Runs of adjacent records. The runs are visited in `order`, the records of a run forward. */
struct pattern {
    enum order order;
    uint64_t record_bytes;
    uint64_t run_records;
    uint64_t stride_bytes; /* from the start of one run to the next */
    uint64_t runs;
};

struct traffic {
    uint64_t sent_bytes; /* of file content */
    uint64_t received_bytes;
    uint64_t metadata_bytes;
    uint64_t requests;
};

static struct {
    uint64_t seed;
    uint64_t draws;
    bool is_sealed;
    struct traffic traffic;
    uint8_t content[FILE_BYTES_MAX];
    uint8_t found[READ_BYTES];
    uint64_t size_bytes;
    uint64_t records; /* that were written */
    uint64_t writers;
    uint64_t commits;
    char story[512];
} t;
static unsigned excesses;

static uint64_t draw(uint64_t count)
{
    return sim_below(sim_prf(t.seed, 1, ++t.draws), count);
}

/* Each power of two is about equally likely. */
static uint64_t draw_size(uint64_t least, unsigned doublings)
{
    const uint64_t base = least << draw(doublings);

    return base + draw(base);
}

static void count(void *arg, const struct sim_message *message)
{
    (void)arg;
    if (message->from == ann->host || message->from == bob->host) {
        t.traffic.sent_bytes += message->bulk_bytes;
        t.traffic.requests++;
    } else if (message->to == ann->host || message->to == bob->host) {
        t.traffic.received_bytes += message->bulk_bytes;
        t.traffic.metadata_bytes += message->from == r.cluster->meta.host ? message->head_bytes : 0;
    }
}

static void start(uint64_t seed, bool is_sealed, uint64_t pool_bytes)
{
    struct dfs_settings defaults;

    memset(&t, 0, sizeof t);
    t.seed = seed;
    t.is_sealed = is_sealed;
    files_rig_init(&r, seed);
    dfs_settings_init(&defaults);
    r.options.settings.block_min_bytes = defaults.block_min_bytes;
    r.options.settings.block_max_bytes = 512 * KIB;
    r.options.settings.frame_bytes = defaults.frame_bytes;
    r.options.settings.data_transport =
        t.is_sealed ? DFS_SETTING_DATA_TRANSPORT_SEALED : DFS_SETTING_DATA_TRANSPORT_TLS;
    r.config.ack = DFS_ACK_DEFAULT;
    r.config.durability = DFS_DURABILITY_DEFAULT;
    r.config.bounds = DFS_FILES_BOUNDS;
    r.config.bounds.stream = 256 * KIB;
    r.config.memory_bytes = pool_bytes;
    r.options.settings.pool_bytes = (int64_t)pool_bytes;
    files_rig_start(&r);
    sim_world_observe(r.world, &(struct sim_observer){.frame_delivered = count});
}

static struct pattern pattern_draw(uint64_t room_bytes)
{
    struct pattern pattern = {.order = draw(2) == 0 ? FORWARD : (enum order)draw(ORDER_COUNT)};
    const uint64_t record_bytes = draw_size(500, 9);
    const uint64_t run_records = draw(2) == 0 ? 1 : draw_size(2, 5);

    pattern.record_bytes = dfs_min(record_bytes, room_bytes);
    pattern.run_records = dfs_min(run_records, room_bytes / pattern.record_bytes);
    const uint64_t run_bytes = pattern.record_bytes * pattern.run_records;

    pattern.stride_bytes = run_bytes + (draw(2) == 0 ? 0 : draw(8 * run_bytes));
    DFS_ASSERT(pattern.stride_bytes > 0);
    pattern.runs = dfs_min((room_bytes - run_bytes) / pattern.stride_bytes + 1, RECORDS_MAX / pattern.run_records);
    return pattern;
}

static uint64_t pattern_records(const struct pattern *pattern)
{
    return pattern->runs * pattern->run_records;
}

static uint64_t pattern_offset(const struct pattern *pattern, uint64_t record)
{
    uint64_t run = record / pattern->run_records;

    if (pattern->order == BACKWARD)
        run = pattern->runs - 1 - run;
    else if (pattern->order == SHUFFLED)
        run = (run + 1) * 1009 % pattern->runs; /* a prime above RECORDS_MAX */
    return run * pattern->stride_bytes + record % pattern->run_records * pattern->record_bytes;
}

static void tell(const char *verb, const struct pattern *pattern)
{
    const size_t at = strlen(t.story);

    (void)snprintf(t.story + at, sizeof t.story - at, "; %s %llu runs of %llu x %llu bytes, %llu apart, %s", verb,
                   (unsigned long long)pattern->runs, (unsigned long long)pattern->run_records,
                   (unsigned long long)pattern->record_bytes, (unsigned long long)pattern->stride_bytes,
                   order_names[pattern->order]);
}

static void assert_at_most(const char *what, uint64_t found, uint64_t most)
{
    if (found > most || getenv("DFS_PATTERNS_SHOW") != NULL)
        print_message("%.2f %s: %llu of at most %llu; seed %llu: %s\n", (double)found / (double)dfs_max(most, 1), what,
                      (unsigned long long)found, (unsigned long long)most, (unsigned long long)t.seed, t.story);
    excesses += found > most;
}

static void write_record(const struct host_file *file, uint64_t offset, uint64_t bytes)
{
    bytes_make(t.content + offset, bytes, (uint32_t)++t.records);
    assert_ok(host_write(file, offset, t.content + offset, bytes));
    t.size_bytes = dfs_max(t.size_bytes, offset + bytes);
    files_rig_pass(&r, DFS_MILLISECONDS); /* a stream gets on meanwhile */
}

/* One writer, or two that take turns by runs. A single one may fill in a header at the end. */
static void write_file(void)
{
    const struct pattern pattern = pattern_draw(FILE_BYTES_MAX);
    const uint64_t writers = draw(2) == 0 ? 1 : 2;
    const uint64_t sync_every = draw(3) == 0 ? draw_size(1, 8) : UINT64_MAX;
    const bool has_header = writers == 1 && draw(2) == 0;
    const uint64_t written = pattern_records(&pattern) * pattern.record_bytes;
    const uint64_t syncs = pattern_records(&pattern) / sync_every;
    struct host_file files[2];

    (void)snprintf(t.story, sizeof t.story, "%s, %u writers, %u syncs, %s", t.is_sealed ? "sealed" : "TLS",
                   (unsigned)writers, (unsigned)syncs, has_header ? "a header" : "no header");
    tell("writes", &pattern);
    if (writers > 1)
        assert_ok(host_put(ann, "f", ""));
    for (uint64_t i = 0; i < writers; i++)
        assert_ok(host_open(&r.hosts[i], "f", RIG_WRITES | RIG_CREATES, &files[i]));
    t.traffic = (struct traffic){0};
    for (uint64_t i = 0; i < pattern_records(&pattern); i++) {
        const struct host_file *file = &files[i / pattern.run_records % writers];

        write_record(file, pattern_offset(&pattern, i), pattern.record_bytes);
        if ((i + 1) % sync_every == 0)
            assert_ok(host_sync(file));
    }
    if (has_header)
        write_record(&files[0], 0, HEADER_BYTES);
    for (uint64_t i = 0; i < writers; i++) {
        if (draw(2) == 0)
            assert_ok(host_sync(&files[i]));
        assert_ok(host_close(&files[i]));
    }
    files_rig_pass(&r, 3 * DFS_SECONDS); /* compaction counts, too */

    /* Extents of 64 KiB and more are never rewritten, and smaller ones at most once for each commit. */
    const uint64_t run_bytes = pattern.record_bytes * dfs_min(pattern.run_records, sync_every);
    const bool is_solid = writers == 1 && syncs == 0 && written == t.size_bytes;
    const uint64_t commits = syncs + writers;
    const uint64_t extents = dfs_min(pattern_records(&pattern), pattern.runs + syncs);
    const uint64_t filled = dfs_min(t.size_bytes, 4 * written); /* a rewrite fills small holes */
    const uint64_t rewritten =
        is_solid || run_bytes >= FRAGMENT_BYTES ? 0 : dfs_min(commits * filled, 2 * FRAGMENT_BYTES * extents);
    const uint64_t slack = written / 16 + 64 * KIB;

    t.writers = writers;
    t.commits = commits;
    assert_at_most("bytes uploaded by writers", t.traffic.sent_bytes, written + rewritten + slack);
    assert_at_most("bytes downloaded by writers", t.traffic.received_bytes, rewritten + slack);
    assert_at_most("requests of writers", t.traffic.requests, 20 + 8 * commits + (written + rewritten) / (16 * KIB));
}

/* What data servers must send for a read of these bytes. Sealed chunks are whole, in each writer's block. */
static uint64_t needed_for(uint64_t bytes)
{
    return t.is_sealed ? bytes + 2 * t.writers * DFS_CHUNK_BYTES : bytes;
}

static void read_file(const struct host_file *file)
{
    const struct pattern pattern = pattern_draw(t.size_bytes);
    const uint64_t records = pattern_records(&pattern);
    const uint64_t wanted = records * pattern.record_bytes;
    uint8_t *found = dfs_alloc(pattern.record_bytes);

    tell("reads", &pattern);
    t.traffic = (struct traffic){0};
    for (uint64_t i = 0; i < records; i++) {
        const uint64_t offset = pattern_offset(&pattern, i);
        size_t got;

        assert_ok(host_read(file, offset, found, pattern.record_bytes, &got));
        assert_int_equal(got, pattern.record_bytes);
        assert_true(memcmp(found, t.content + offset, got) == 0);
    }
    dfs_free(found);
    files_rig_pass(&r, DFS_SECONDS / 10); /* so does what was read ahead */
    /* Read-ahead at most doubles a forward scan, and adds a quarter to runs elsewhere. */
    const uint64_t first_run = pattern.run_records * pattern.record_bytes;
    const uint64_t ahead = pattern.order == FORWARD || pattern.runs <= 3 ? 3 * wanted / 2 : wanted / 4 + 2 * first_run;
    const uint64_t whole = r.config.bounds.read_whole; /* a smaller file is read at once */
    const uint64_t reads = records * ((pattern.record_bytes + READ_BYTES - 1) / READ_BYTES);
    const uint64_t most = t.size_bytes <= whole ? needed_for(whole) : reads * needed_for(0) + wanted + ahead;

    assert_at_most("bytes downloaded by the reader", t.traffic.received_bytes, most);
    assert_at_most("requests of the reader", t.traffic.requests,
                   20 + t.commits + 3 * records + (wanted + ahead) / (8 * KIB)); /* each commit leaves a block */
}

static uint64_t seek(const struct host_file *file, uint64_t offset, bool wants_hole)
{
    const struct dfs_files_seek wanted = {.handle = file->handle, .offset = offset, .wants_hole = wants_hole};
    struct host_ask *ask = host_begin(file->host, DFS_FILES_SEEK, &wanted, sizeof wanted);

    host_wait(ask);
    const uint64_t found = ask->count;

    assert_ok(ask->status);
    host_drop(ask);
    return dfs_min(found, t.size_bytes);
}

/* As cp does, to keep the holes. */
static void walk_extents(const struct host_file *file)
{
    t.traffic = (struct traffic){0};
    for (uint64_t at = 0; at < t.size_bytes; at = seek(file, at, true)) {
        for (const uint64_t data = seek(file, at, false); at < data; at++)
            assert_true(t.content[at] == 0);
    }
    assert_at_most("metadata bytes for the extents", t.traffic.metadata_bytes, KIB + 20 * t.records);
}

static void traffic_is_bounded_by_what_a_pattern_needs(void **state)
{
    uint64_t first;
    uint64_t last;

    (void)state;
    seeds_read(60, &first, &last);
    for (uint64_t seed = first; seed <= last; seed++) {
        struct host_file file;

        start(seed, seed % 3 == 0, 65536 * KIB);
        write_file();
        host_crash(bob); /* so that it has nothing cached */
        host_restart(bob);
        assert_ok(host_open(bob, "f", RIG_READS, &file));
        read_file(&file);
        walk_extents(&file);
        assert_ok(host_close(&file));
        files_rig_close(&r);
    }
    assert_int_equal(excesses, 0);
}

/* Each extent arrives in a buffer of its own, which is many times its size. */
static void tiny_extents_fit_into_the_configured_memory(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        const uint64_t bytes = seed <= 2 ? 32 : 5000;
        struct host_file file;

        start(seed, seed % 2 == 0, 1024 * KIB);
        assert_ok(host_open(ann, "f", RIG_WRITES | RIG_CREATES, &file));
        for (uint64_t at = 0; at + bytes <= dfs_min(3000 * 8 * bytes, FILE_BYTES_MAX); at += 8 * bytes)
            write_record(&file, at, bytes);
        assert_ok(host_sync(&file));
        host_crash(ann); /* before it compacts the file */
        const dfs_time_ns began = sim_world_now(r.world);

        assert_ok(host_open(bob, "f", RIG_READS, &file));
        assert_int_equal(seek(&file, 0, true), bytes);
        for (uint64_t at = 0; at < t.size_bytes; at += sizeof t.found) {
            size_t got;

            assert_ok(host_read(&file, at, t.found, sizeof t.found, &got));
            assert_int_equal(got, dfs_min(sizeof t.found, t.size_bytes - at));
            assert_true(memcmp(t.found, t.content + at, got) == 0);
        }
        assert_in_range(sim_world_now(r.world) - began, 0, 2 * DFS_SECONDS);
        const struct dfs_files *reader = sim_host_machine(bob->host);

        assert_in_range(reader->adapter.client->budget.pool.bytes_peak, 0,
                        r.config.memory_bytes + (uint64_t)r.options.settings.pool_bytes);
        assert_ok(host_close(&file));
        files_rig_close(&r);
    }
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(traffic_is_bounded_by_what_a_pattern_needs),
                                       cmocka_unit_test(tiny_extents_fit_into_the_configured_memory)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
