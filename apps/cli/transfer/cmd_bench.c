/* dfs bench: measures how fast this machine stores and reads files of the cluster, without the local disk. */
#include "apps/cli/transfer/transfer.h"
#include "apps/lib/inside.h"
#include "core/base/mem.h"
#include "core/conf/units.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* Bytes that cannot be compressed, repeated. Making new ones all the time would be measured too. */
#define PATTERN_BYTES (1024 * 1024)

#define SIZE_DEFAULT (64 * 1000 * 1000)
#define FILES_DEFAULT 4
#define FILES_MAX 10000

enum { BENCH_SIZE, BENCH_FILES, BENCH_DURABILITY, BENCH_PARALLEL };

static const struct dfs_option bench_list[] = {
    [BENCH_SIZE] = {"size", 0, "SIZE", "size of each file; default: 64MB"},
    [BENCH_FILES] = {"files", 0, "N", "number of files; default: 4"},
    [BENCH_DURABILITY] = {"durability", 0, "sync|async",
                          "whether writes are synced to disk (sync) or not (async); default: the cluster's setting"},
    [BENCH_PARALLEL] = CLI_OPTION_PARALLEL,
    CLI_OPTIONS,
};

struct bench {
    uint8_t *pattern;
    uint64_t file_bytes;
    int64_t size;
    int64_t files;
    enum dfs_durability durability;
    atomic_bool differs; /* set in a pool thread */
    uint64_t *times_us;  /* of the files of this lap */
    size_t times_count;
};

/* Source and sink: the pattern, without any file ------------------------------------------------------------------------ */

static enum dfs_status read_pattern(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    const struct bench *bench = ctx;
    size_t done = 0;

    if (offset >= bench->file_bytes)
        length = 0;
    else if (length > bench->file_bytes - offset)
        length = (size_t)(bench->file_bytes - offset);
    while (done < length) {
        const size_t at = (size_t)((offset + done) % PATTERN_BYTES);
        const size_t count = length - done < PATTERN_BYTES - at ? length - done : PATTERN_BYTES - at;

        memcpy(bytes + done, bench->pattern + at, count);
        done += count;
    }
    *ret_count = length;
    return DFS_OK;
}

static enum dfs_status check_pattern(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct bench *bench = ctx;

    for (size_t done = 0; done < length;) {
        const size_t at = (size_t)((offset + done) % PATTERN_BYTES);
        const size_t count = length - done < PATTERN_BYTES - at ? length - done : PATTERN_BYTES - at;

        if (memcmp(bytes + done, bench->pattern + at, count) != 0)
            atomic_store(&bench->differs, true);
        done += count;
    }
    return DFS_OK;
}

static enum dfs_status start_put(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    static const struct dfs_local_source_ops ops = {.read = read_pattern};
    const struct bench *bench = ctx;
    const struct dfs_put_options how = {.size = sizeof how, .durability = bench->durability};

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->job.id = lib_start_put_source(session->dfs, &ops, ctx, bench->file_bytes, job->file->path, &how, cli_job_done,
                                       &job->job);
    return DFS_OK;
}

static enum dfs_status start_get(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    static const struct dfs_local_sink_ops ops = {.write = check_pattern};

    (void)snprintf(job->what, sizeof job->what, "GET %s", job->file->path);
    job->job.id = lib_start_get_sink(session->dfs, job->file->path, &ops, ctx, NULL, cli_job_done, &job->job);
    return DFS_OK;
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    struct bench *bench = ctx;

    (void)ms;
    bench->times_us[bench->times_count++] = (dfs_real_mono() - job->began) / DFS_MICROSECONDS;
}

/* The command ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status take_option(struct bench *bench, struct cli *cli, int at)
{
    struct dfs_why why;
    int word = 0;
    enum dfs_status rc;

    switch (at) {
    case BENCH_SIZE:
        if (dfs_size_parse(cli->options.value, &bench->size, &why) != DFS_OK)
            return cli_bad_usage(cli, "--size: %s", why.text);
        return bench->size >= 1 ? DFS_OK : cli_bad_usage(cli, "--size: must be at least 1B");
    case BENCH_FILES:
        if (dfs_count_parse(cli->options.value, &bench->files, &why) != DFS_OK)
            return cli_bad_usage(cli, "--files: %s", why.text);
        if (bench->files < 1 || bench->files > FILES_MAX)
            return cli_bad_usage(cli, "--files: must be from 1 to %d", FILES_MAX);
        return DFS_OK;
    case BENCH_DURABILITY:
        rc = cli_read_word(cli, "durability", "sync|async", &word);
        bench->durability = word == 1 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
        return rc;
    default:
        return cli_read_parallel(cli);
    }
}

struct lap {
    uint64_t ms; /* at least 1 */
    uint64_t p50_us;
    uint64_t p99_us;
    enum dfs_status rc;
};

static int compare(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

/* The time within which so many of a hundred files were done. The times are sorted. */
static uint64_t percentile(const struct bench *bench, size_t percent)
{
    return bench->times_count == 0 ? 0 : bench->times_us[(bench->times_count * percent + 99) / 100 - 1];
}

static struct lap run_lap(struct cli_session *session, struct transfer *transfer, transfer_start start,
                          struct bench *bench)
{
    const dfs_time_ns began = dfs_real_mono();
    struct lap lap;

    bench->times_count = 0;
    lap.rc = transfer_run(session, transfer, start, file_done, bench, true);
    lap.ms = (dfs_real_mono() - began) / DFS_MILLISECONDS + 1;
    qsort(bench->times_us, bench->times_count, sizeof *bench->times_us, compare);
    lap.p50_us = percentile(bench, 50);
    lap.p99_us = percentile(bench, 99);
    return lap;
}

static void remove_files(struct cli_session *session, struct transfer *transfer)
{
    session->quiet = true;
    for (size_t i = 0; i < transfer->count; i++) {
        const struct dfs_m_remove path = {.path = dfs_text_of(transfer->files[i].path)};

        (void)cli_session_do(session, "REMOVE", DFS_CLIENT_REMOVE, &path, NULL, NULL);
    }
}

static json_t *lap_json(const struct bench *bench, const struct lap *lap)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "ms", cli_json_number(lap->ms), "bytes_per_s",
                     cli_json_number(bench->file_bytes * (uint64_t)bench->files / lap->ms * 1000), "p50_us",
                     cli_json_number(lap->p50_us), "p99_us", cli_json_number(lap->p99_us));
}

static void print_lap(const char *name, const struct bench *bench, const struct lap *lap)
{
    char rate[CLI_SIZE_BYTES];

    (void)printf("%s  %s/s  %.1f files/s  %llu ms; per file: p50 %.1f ms, p99 %.1f ms\n", name,
                 cli_size(bench->file_bytes * (uint64_t)bench->files / lap->ms * 1000, rate),
                 (double)bench->files * 1000 / (double)lap->ms, (unsigned long long)lap->ms, (double)lap->p50_us / 1000,
                 (double)lap->p99_us / 1000);
}

static enum dfs_status measure(struct cli_session *session, const struct cli *cli, struct transfer *transfer,
                               struct bench *bench)
{
    const struct lap put = run_lap(session, transfer, start_put, bench);
    struct lap get = {.ms = 1, .rc = put.rc};
    char size[CLI_SIZE_BYTES];

    if (put.rc == DFS_OK)
        get = run_lap(session, transfer, start_get, bench);
    remove_files(session, transfer);
    if (get.rc != DFS_OK)
        return get.rc;
    if (atomic_load(&bench->differs))
        return cli_fail("bench", DFS_BLOCK_CORRUPT, "the data that was read differs from the data that was written");
    if (cli->json) {
        cli_print_json(json_pack(
            "{s:o, s:o, s:o, s:o}", "size", cli_json_number(bench->file_bytes * (uint64_t)bench->files), "files",
            cli_json_number((uint64_t)bench->files), "put", lap_json(bench, &put), "get", lap_json(bench, &get)));
        return DFS_OK;
    }
    (void)printf("%lld file%s, %s each\n", (long long)bench->files, cli_plural((uint64_t)bench->files),
                 cli_size(bench->file_bytes, size));
    print_lap("PUT", bench, &put);
    print_lap("GET", bench, &get);
    return DFS_OK;
}

enum dfs_status cli_bench(int argc, char **argv)
{
    struct bench bench = {.size = SIZE_DEFAULT, .files = FILES_DEFAULT};
    struct transfer transfer = {0};
    struct cli_session session;
    struct cli cli;
    uint32_t random = 0;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "bench", bench_list, sizeof bench_list / sizeof bench_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        rc = take_option(&bench, &cli, at);
        if (rc != DFS_OK)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 0, 0, "nothing");
    if (rc != DFS_OK)
        return rc;
    if (bench.size > INT64_MAX / bench.files)
        return cli_bad_usage(&cli, "the total size (--size times --files) is too large");
    rc = cli_session_open(&session, &cli, true, "bench");
    if (rc != DFS_OK)
        return rc;
    bench.file_bytes = (uint64_t)bench.size;
    bench.pattern = dfs_alloc(PATTERN_BYTES);
    bench.times_us = dfs_alloc_zero_array((size_t)bench.files, sizeof *bench.times_us);
    for (size_t filled = 0; filled < PATTERN_BYTES;) {
        const ssize_t got = getrandom(bench.pattern + filled, PATTERN_BYTES - filled, 0);

        filled += got > 0 ? (size_t)got : 0;
    }
    memcpy(&random, bench.pattern, sizeof random);
    for (int64_t i = 0; i < bench.files; i++) {
        char path[64];

        (void)snprintf(path, sizeof path, "dfs-bench-%08x/%lld", random, (long long)i);
        transfer_add(&transfer, "", path, bench.file_bytes);
    }
    rc = measure(&session, &cli, &transfer, &bench);
    cli_session_close(&session);
    transfer_close(&transfer);
    dfs_free(bench.times_us);
    dfs_free(bench.pattern);
    return rc;
}
