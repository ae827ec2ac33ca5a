/*
 * bench_meta.c - what metadata holds for a block, and what it costs to find a path, sum a directory and rename one.
 *
 *   bench_meta [FILES]     one-block files (default 1,000,000); the other rows have as many blocks
 *   bench_meta --growth [FILES]    a whole server's cost per create at FILES files, and at ten times as many
 *   bench_meta --growth-etcd [FILES]    its checkpoint bytes on a control host, whose limits scale with FILES
 *
 * Builds the state that records build (names, block map, three copies on each of 100 nodes in turn), and asks malloc how many bytes
 * it has handed out, its own headers included. Ends with 1 when a block takes META_BENCH_LIMIT or more.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "apps/common/control/plan.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/settings.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/tree/usage.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/state/namespace.h"
#include "tests/support/timed_rig.h"

/* Bytes a block with three copies, of files of one block with paths of PATH_BYTES. */
#define META_BENCH_LIMIT 290
#define USAGE_LIMIT_NS 10e6
#define GROWTH_LIMIT 1.2
#define ETCD_GROWTH_LIMIT 1.5
#define PATH_BYTES 40
#define NODES 100
#define COPIES 3
#define BLOCKS_MAX 64 /* of a file */

static struct meta_namespace ns;
static struct meta_blockmap map;

static double now_ns(void)
{
    struct timespec at;

    (void)clock_gettime(CLOCK_MONOTONIC, &at);
    return (double)at.tv_sec * 1e9 + (double)at.tv_nsec;
}

static uint64_t mix(uint64_t z)
{
    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

/* Paths in random order, as from many clients. */
static void path_of(uint64_t file, char ret_path[64])
{
    const uint64_t number = mix(file + 1);

    (void)snprintf(ret_path, 64, "home/user%03u/run%02u/%016" PRIx64 ".dat%04u", (unsigned)(number % 1000),
                   (unsigned)(number >> 10 & 63), number, (unsigned)(file % 10000));
    ret_path[PATH_BYTES] = '\0';
}

static void file_add(uint64_t file, uint32_t blocks)
{
    struct meta_extent extents[BLOCKS_MAX];
    struct dfs_id id;
    struct meta_version *version;
    char path[64];

    memcpy(id.bytes, (const uint64_t[2]){mix(2 * file), mix(2 * file + 1)}, sizeof id.bytes);
    path_of(file, path);
    version = meta_namespace_add(&ns, &id, file + 1);
    version->size_bytes = UINT64_C(4096) * blocks;
    meta_version_account_set(&ns, version, path + strlen("home/"), strlen("user000"));
    for (uint32_t i = 0; i < blocks; i++)
        extents[i] = (struct meta_extent){.generation = 1, .length_bytes = 4096, .crc32c = i};
    meta_blockmap_add(&map, &version->file, extents, blocks);
    meta_namespace_place(&ns, version, meta_earlier_place(&ns, path, PATH_BYTES), file + 1);
    for (uint32_t i = 0; i < blocks; i++) {
        for (uint64_t k = 0; k < COPIES; k++)
            (void)meta_blockmap_put(&map, meta_file_at(&version->file, i), (uint16_t)((mix(file) + i + 7 * k) % NODES),
                                    META_COPY_DURABLE);
    }
}

static void all_drop(void)
{
    struct meta_version *version;
    meta_version_no number = 1;

    while ((version = meta_namespace_each(&ns, &number)) != NULL)
        meta_blockmap_drop(&map, &version->file);
    meta_namespace_close(&ns);
    meta_blockmap_close(&map);
}

/* Measures exact look-ups of existing paths in random order. */
static double find_ns(uint64_t files)
{
    const uint64_t count = 1000000;
    const double begin = now_ns();
    char path[64];

    for (uint64_t i = 0; i < count; i++) {
        path_of(mix(i) % files, path);
        if (meta_namespace_current(&ns, path, PATH_BYTES) == NULL)
            abort();
    }
    const double all = now_ns() - begin;
    const double made = now_ns();

    for (uint64_t i = 0; i < count; i++) {
        path_of(mix(i) % files, path);
        __asm__ volatile("" ::"r"(path) : "memory");
    }
    return (all - (now_ns() - made)) / (double)count;
}

/* What the server does for dfs du of all files, once and with cold caches. */
static void usage_measure(uint64_t files)
{
    static struct dfs_meta meta = {.ns = &ns};
    char path[DFS_PATH_BYTES_MAX];
    const double begin = now_ns();
    const struct dfs_w_quota usage = meta_quota_of_folder(&meta, meta_namespace_folder(&ns, "home", 4), path);
    const double time_ns = now_ns() - begin;

    printf("%10" PRIu64 " files below a directory: %.1f us for its usage\n", usage.files, time_ns / 1e3);
    if (usage.files != files || usage.bytes != files * 4096 || time_ns >= USAGE_LIMIT_NS) {
        fprintf(stderr, "bench_meta: the usage is wrong, or took 10 ms or more\n");
        exit(1);
    }
}

/* Returns bytes for each block. */
static double measure(uint64_t blocks, uint32_t blocks_a_file)
{
    const uint64_t files = blocks / blocks_a_file;
    const uint64_t before = timed_held_bytes();
    const double begin = now_ns();

    meta_namespace_init(&ns, 7);
    meta_blockmap_init(&map);
    for (uint64_t i = 0; i < files; i++)
        file_add(i, blocks_a_file);
    const double build_ns = (now_ns() - begin) / (double)files;
    const double bytes = (double)(timed_held_bytes() - before) / (double)(files * blocks_a_file);
    const double own =
        (double)(meta_namespace_bytes(&ns) + meta_blockmap_bytes(&map)) / (double)(files * blocks_a_file);

    printf(
        "%10" PRIu64
        " files of %2u: %7.1f bytes a block (%.1f by our own account), %6.0f ns to add a file, %4.0f ns to find its path\n",
        files, blocks_a_file, bytes, own, build_ns, find_ns(files));
    if (blocks_a_file == 1)
        usage_measure(files);
    all_drop();
    return bytes;
}

/* Gives a folder with many files another name, and another folder around it. */
static void rename_measure(uint32_t files)
{
    static const char *const names[2] = {"one/folder", "two/renamed"};
    double times[2];
    char path[64];

    meta_namespace_init(&ns, 7);
    for (uint32_t i = 0; i < files; i++) {
        const struct dfs_id id = {
            .bytes = {[0] = (uint8_t)i, (uint8_t)(i >> 8), (uint8_t)(i >> 16), (uint8_t)(i >> 24)}};
        const int bytes = snprintf(path, sizeof path, "%s/%08u", names[0], (unsigned)i);

        meta_namespace_place(&ns, meta_namespace_add(&ns, &id, i + 1), meta_earlier_place(&ns, path, (size_t)bytes),
                             i + 1);
    }
    for (unsigned i = 0; i < 2; i++) { /* there and back */
        struct meta_folder *folder = meta_namespace_folder(&ns, names[i], strlen(names[i]));
        const double begin = now_ns();

        meta_namespace_folder_place(&ns, folder, meta_earlier_place(&ns, names[1 - i], strlen(names[1 - i])), false);
        times[i] = now_ns() - begin;
        if (meta_namespace_folder(&ns, names[1 - i], strlen(names[1 - i])) != folder)
            abort();
    }
    printf("%10" PRIu32 " files in a folder: %7.1f us to rename it, %.1f us to rename it back\n", files, times[0] / 1e3,
           times[1] / 1e3);
    meta_namespace_close(&ns);
}

/* Growth: a whole server, with fake peers and a disk that discards writes ---------------------------------- */

#define GROWTH_FACTOR 10
#define GROWTH_TURNS 100
#define FILES_PER_REPORT 100

/* Afterwards a second passes. */
static void server_fill(struct timed_server *server, uint64_t files)
{
    struct nodes_rig *n = &server->rig.c.n;
    char path[64];

    timed_charge(server);
    for (uint64_t i = 0; i < files; i++) {
        path_of(server->files, path);
        timed_put(server, path);
        if (n->f.env.log != NULL && i % FILES_PER_REPORT == 0) {
            server->journal_bytes_max = dfs_max(server->journal_bytes_max, meta_servers_room_used(n->meta));
            shrig_report(&server->rig);
        }
    }
    nrig_live(n, NRIG_INTERVAL);
    DFS_ASSERT(n->meta->map->copies_count == COPIES * server->files);
}

/* Prints its figures, and returns its memory per file. */
static double server_finish(struct timed_server *server)
{
    const double files = (double)server->files;
    const uint64_t checkpoint_bytes = server->rig.c.n.meta->checkpoint->newest_bytes;
    const uint64_t before = timed_held_bytes();

    crig_close(&server->rig.c);
    const double bytes = (double)(before - timed_held_bytes()) / files;

    printf("%10.0f files, each: %.0f bytes of memory, %.2f us of CPU, %.0f checkpoint bytes written; "
           "last checkpoint %" PRIu64 " MB, longest step %.1f ms\n",
           files, bytes, server->cpu_ns / files / 1e3, server->checkpoint_bytes / files, checkpoint_bytes / 1000000,
           server->longest_step_ns / 1e6);
    return bytes;
}

/* The two servers take turns, so that other load on the machine affects both alike. */
static int growth_measure(uint64_t files)
{
    static struct timed_server small;
    static struct timed_server large;

    timed_calibrate();
    timed_start(&small);
    timed_start(&large);
    for (unsigned turn = 0; turn < GROWTH_TURNS; turn++) {
        server_fill(&small, files / GROWTH_TURNS);
        server_fill(&large, files / GROWTH_TURNS * GROWTH_FACTOR);
    }
    const double small_bytes = server_finish(&small);
    const double memory = server_finish(&large) / small_bytes;
    const double cpu = large.cpu_ns / small.cpu_ns / GROWTH_FACTOR;

    printf("ratios: memory %.2f, CPU %.2f; the goal is at most %.2f\n", memory, cpu, GROWTH_LIMIT);
    return memory <= GROWTH_LIMIT && cpu <= GROWTH_LIMIT ? 0 : 1;
}

/* Returns the checkpoint bytes per file that were written until the server had so many. */
static double etcd_cost_at(struct timed_server *server, uint64_t files)
{
    const struct dfs_meta *meta = server->rig.c.n.meta;

    while (server->files < files)
        server_fill(server, dfs_min(files / GROWTH_TURNS, files - server->files));
    printf("%10" PRIu64 " files with etcd, each: %.0f checkpoint bytes written, %" PRIu64 " of journal; "
           "last checkpoint %" PRIu64 " MB, at most %" PRIu64 " MB of journal in a room of %" PRIu64 " MB\n",
           files, server->checkpoint_bytes / (double)files, meta->journal->shared.total / files,
           meta->checkpoint->newest_bytes / 1000000, server->journal_bytes_max / 1000000,
           meta_servers_room(meta) / 1000000);
    return server->checkpoint_bytes / (double)files;
}

/* Bytes do not depend on the load of the machine, so one server gives both figures. */
static int etcd_growth_measure(uint64_t files)
{
    static struct timed_server server;
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    timed_charge(&server);
    timed_init(&server);
    server.rig.c.n.config.journal_room_bytes = (uint64_t)defaults.journal_room_bytes;
    shrig_start(&server.rig, TIMED_NODES, CONTROL_ETCD_QUOTA_BYTES);
    shrig_scale(&server.rig, (double)files / 1e6);
    server.client = crig_client(&server.rig.c, 1, "rw:/");
    const double small = etcd_cost_at(&server, files);
    const double ratio = etcd_cost_at(&server, files * GROWTH_FACTOR) / small;

    crig_close(&server.rig.c);
    printf("ratio: checkpoint bytes %.2f; the goal is at most %.2f\n", ratio, ETCD_GROWTH_LIMIT);
    return ratio <= ETCD_GROWTH_LIMIT ? 0 : 1;
}

int main(int argc, char **argv)
{
    const bool has_etcd = argc > 1 && strcmp(argv[1], "--growth-etcd") == 0;
    const bool is_growth = has_etcd || (argc > 1 && strcmp(argv[1], "--growth") == 0);
    const char *count = argc > 1 + is_growth ? argv[1 + is_growth] : "1000000";
    const uint64_t blocks = strtoull(count, NULL, 10);
    const unsigned least = is_growth ? GROWTH_TURNS : BLOCKS_MAX;
    double worst;

    if (blocks < least) {
        fprintf(stderr, "bench_meta: \"%s\": give at least %u files\n", count, least);
        return 2;
    }
    if (is_growth)
        return has_etcd ? etcd_growth_measure(blocks) : growth_measure(blocks);
    worst = measure(blocks, 1);
    (void)measure(blocks, 4);
    (void)measure(blocks, BLOCKS_MAX);
    rename_measure(100000);
    if (worst >= META_BENCH_LIMIT) {
        fprintf(stderr, "bench_meta: a block takes %.1f bytes, the limit is %d\n", worst, META_BENCH_LIMIT);
        return 1;
    }
    return 0;
}
