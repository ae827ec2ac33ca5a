/*
 * bench_snapshots.c - what snapshots and clones cost a whole metadata server. Exits with 1 if a goal is missed.
 *
 *   bench_snapshots [FILES]     default: 1,000,000
 */
#include "core/meta/journal/journal.h"
#include "core/meta/snapshots/take.h"
#include "tests/support/sessions_rig.h"
#include "tests/support/timed_rig.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TURNS 100
#define DIRECTORIES 1000
#define OTHER_SNAPSHOTS 100
#define COMMITS 1000
#define PARTS 10000
#define LARGE_PARTS 100
#define LARGE_PART_BYTES 100000000

static struct timed_server plain;
static struct timed_server server;
static struct fake_mount client;
static int missed;

static void report(const char *what, double value, double goal, const char *unit)
{
    (void)printf("%-66s %9.3f %-5s (goal: at most %g)%s\n", what, value, unit, goal, value > goal ? " MISSED" : "");
    missed |= value > goal;
}

static const struct meta_namespace *names(void)
{
    return server.rig.c.n.meta->ns;
}

/* "top/d000/f0000000000000000000": the last name has 20 bytes. */
static const char *path_of(uint64_t file)
{
    static char path[64];

    (void)snprintf(path, sizeof path, "top/d%03u/f%019" PRIu64, (unsigned)(file % DIRECTORIES), file);
    return path;
}

static void ask(uint32_t number, const void *message)
{
    struct fake_conn *conn = fake_conn_of(&server.rig.c.n.f, client.conn);

    (void)crig_ask(client.rig, client.conn, number, message);
    if (client.rig->status != DFS_OK) {
        (void)fprintf(stderr, "bench_snapshots: request %u: %s\n", number, client.rig->words);
        exit(1);
    }
    conn->out_at = conn->out_count = 0;
}

static void set_snapshot(const char *path, const char *name, bool deletes)
{
    ask(DFS_MSG_SET_SNAPSHOT, &(struct dfs_m_set_snapshot){.operation = crig_operation(client.rig),
                                                           .path = dfs_text_of(path),
                                                           .name = dfs_text_of(name),
                                                           .deletes = deletes});
}

static void reconnect(void)
{
    client = (struct fake_mount){.rig = &server.rig.c, .client = 2, .scope = "rw:/"};
    mount_connect(&client);
}

/* Returns the bytes that it has allocated. */
static double fill(struct timed_server *one, uint64_t first, uint64_t count)
{
    const uint64_t before = meta_namespace_bytes(one->rig.c.n.meta->ns);

    timed_charge(one);
    for (uint64_t file = first; file < first + count; file++)
        timed_put(one, path_of(file));
    nrig_live(&one->rig.c.n, NRIG_INTERVAL);
    return (double)(meta_namespace_bytes(one->rig.c.n.meta->ns) - before);
}

/* The two servers take turns, so that other load on the machine affects both alike. */
static void measure_outside(uint64_t files)
{
    double bytes[2] = {0, 0};
    char name[16];

    /* A directory that is younger than all snapshots would be dismissed sooner. */
    (void)fill(&plain, files, DIRECTORIES);
    (void)fill(&server, files, DIRECTORIES);
    for (unsigned i = 0; i < OTHER_SNAPSHOTS; i++) {
        timed_charge(&plain);
        timed_put(&plain, "other/file");
        timed_charge(&server);
        timed_put(&server, "other/file");
        (void)snprintf(name, sizeof name, "s%u", i);
        set_snapshot("other", name, false);
    }
    plain.cpu_ns = server.cpu_ns = 0;
    for (uint64_t turn = 0; turn < TURNS; turn++) {
        for (uint64_t i = 0; i < 2; i++)
            bytes[(turn + i) % 2] +=
                fill((turn + i) % 2 == 0 ? &plain : &server, turn * (files / TURNS), files / TURNS);
    }
    report("files outside 100 snapshots: memory, as a ratio", bytes[1] / bytes[0], 1, "");
    report("files outside 100 snapshots: CPU of a create, as a ratio", server.cpu_ns / plain.cpu_ns, 1.03, "");
    timed_charge(&server);
    reconnect();
}

static void measure_change(const char *what, const char *name, bool deletes)
{
    const struct meta_journal *journal = server.rig.c.n.meta->journal;
    const uint64_t offset = journal->segment.offset;
    char text[80];

    server.cpu_ns = 0;
    set_snapshot("top", name, deletes);
    (void)snprintf(text, sizeof text, "%s a snapshot of all files: CPU", what);
    report(text, server.cpu_ns / 1e6, 1, "ms");
    (void)snprintf(text, sizeof text, "%s a snapshot of all files: journal, padded to a sector", what);
    report(text, (double)(journal->segment.offset - offset), 1000, "bytes");
}

static void measure_rows(uint64_t files)
{
    uint64_t rows = names()->rows.by_slot.count;

    for (unsigned i = 0; i < COMMITS; i++)
        timed_put(&server, path_of(0));
    report("rows for 1,000 commits to a file two directories deep", (double)(names()->rows.by_slot.count - rows), 3,
           "");
    for (uint64_t file = 1; file < files; file++)
        ask(DFS_MSG_SET_ATTRIBUTES, &(struct dfs_m_set_attributes){.operation = crig_operation(client.rig),
                                                                   .path = dfs_text_of(path_of(file)),
                                                                   .sets = DFS_SETS_MODE,
                                                                   .attributes.mode = 0600});
    const uint64_t held = timed_held_bytes();

    rows = names()->rows.by_slot.count;
    server.cpu_ns = server.longest_step_ns = 0;
    set_snapshot("top", "kept", true);
    while (server.rig.c.n.meta->taking->passes > 0)
        nrig_live(&server.rig.c.n, DFS_MILLISECONDS);
    rows -= names()->rows.by_slot.count;
    report("a row with a name of 20 bytes, and its pin", (double)(held - timed_held_bytes()) / (double)rows, 220,
           "bytes");
    (void)printf("sweeping %" PRIu64 " rows: %.0f ms of CPU, in steps of at most %.1f ms\n", rows, server.cpu_ns / 1e6,
                 server.longest_step_ns / 1e6);
}

/* Sends what a client would: plans, then an upload without bytes, whose commit has the sources. */
static void measure_clone(const char *what, const char *path, struct dfs_w_source *sources, uint32_t count)
{
    const uint64_t blocks = server.rig.c.n.meta->map->blocks.count;
    struct dfs_m_put_open open = crig_open_message(client.rig, path, 0);
    struct dfs_w_patch patches[DFS_SOURCES_PAGE_MAX];
    uint64_t bytes = 0;

    open.is_extended = true;
    open.is_patch = 1;
    server.cpu_ns = 0;
    if (crig_open_2(client.rig, client.conn, &open) != DFS_OK)
        abort();
    for (uint32_t first = 0; first < count; first += DFS_SOURCES_PAGE_MAX) {
        const uint32_t page = count - first < DFS_SOURCES_PAGE_MAX ? count - first : DFS_SOURCES_PAGE_MAX;
        struct dfs_m_put_commit commit = crig_commit_message(client.rig);

        ask(DFS_MSG_PLAN_CLONE, &(struct dfs_m_plan_clone){.sources = sources + first, .sources_count = page});
        for (uint32_t i = 0; i < page; bytes += sources[first + i++].length)
            patches[i] = (struct dfs_w_patch){bytes, bytes + sources[first + i].length, DFS_PATCH_CLONE};
        commit.is_extended = true;
        commit.last = first + page == count;
        commit.edit.least_bytes = bytes;
        commit.first_patch = first;
        commit.patches = patches;
        commit.sources = sources + first;
        commit.patches_count = commit.sources_count = page;
        ask(DFS_MSG_PUT_COMMIT, &commit);
    }
    if (meta_namespace_current(names(), path, strlen(path))->size_bytes != bytes ||
        server.rig.c.n.meta->map->blocks.count != blocks)
        abort();
    report(what, server.cpu_ns / 1e6, 100, "ms");
}

static struct dfs_w_source source_of(const char *path)
{
    const struct meta_version *version = meta_namespace_current(names(), path, strlen(path));

    return (struct dfs_w_source){version->file.id, 0, version->size_bytes};
}

static void measure_clones(void)
{
    static struct dfs_w_source sources[PARTS];

    for (unsigned i = 0; i < LARGE_PARTS; i++) {
        if (crig_put(client.rig, server.client, path_of(i), LARGE_PART_BYTES) != DFS_OK)
            abort();
        sources[i] = source_of(path_of(i));
    }
    measure_clone("a clone of 10 GB, without new blocks: CPU", "large", sources, LARGE_PARTS);
    for (unsigned i = 0; i < PARTS; i++)
        sources[i] = source_of(path_of(i));
    measure_clone("a clone of 10,000 parts, without new blocks: CPU", "parts", sources, PARTS);
}

int main(int argc, char **argv)
{
    const uint64_t files = (argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000) / TURNS * TURNS;

    if (files < PARTS) {
        (void)fprintf(stderr, "bench_snapshots: give at least %d files\n", PARTS);
        return 2;
    }
    timed_calibrate();
    timed_start(&plain);
    timed_start(&server);
    reconnect();
    measure_outside(files);
    measure_change("creating", "kept", false);
    set_snapshot("top", "deleted", false);
    measure_change("deleting", "deleted", true);
    measure_rows(files);
    measure_clones();
    return missed;
}
