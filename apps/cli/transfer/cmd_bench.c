/* dfs bench: measures how fast this machine stores and reads files of the cluster, without the local disk. */
#include "apps/cli/calls.h"
#include "apps/cli/transfer/transfer.h"
#include "apps/lib/inside.h"
#include "core/base/minmax.h"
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

struct bench {
    uint64_t file_bytes, files; /* 0: the default */
    int durability;

    uint8_t *pattern;
    atomic_bool differs; /* set in a pool thread */
    uint64_t *times_us;  /* of the files of this lap */
    size_t times_count;
};

static enum dfs_status read_size(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    struct dfs_why why;
    int64_t bytes = 0;

    if (dfs_size_parse(value, &bytes, &why) != DFS_OK)
        return cli_bad_usage(cli, "--size: %s", why.text);
    if (bytes < 1)
        return cli_bad_usage(cli, "--size: must be at least 1B");
    *(uint64_t *)field = (uint64_t)bytes;
    return DFS_OK;
}

static enum dfs_status read_files(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    struct dfs_why why;
    int64_t files = 0;

    if (dfs_count_parse(value, &files, &why) != DFS_OK)
        return cli_bad_usage(cli, "--files: %s", why.text);
    if (files < 1 || files > FILES_MAX)
        return cli_bad_usage(cli, "--files: must be from 1 to %d", FILES_MAX);
    *(uint64_t *)field = (uint64_t)files;
    return DFS_OK;
}

static const struct cli_option options[] = {
    CLI_READ(bench, file_bytes, uint64_t, read_size, "size", 0, "SIZE", "size of each file; default: 64MB"),
    CLI_READ(bench, files, uint64_t, read_files, "files", 0, "N", "number of files; default: 4"),
    TRANSFER_DURABILITY(bench,
                        "whether writes are synced to disk (sync) or not (async); default: the cluster's setting"),
    CLI_PARALLEL,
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
        const size_t count = dfs_min(length - done, PATTERN_BYTES - at);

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
        const size_t count = dfs_min(length - done, PATTERN_BYTES - at);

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
    const struct dfs_put_options how = {.size = sizeof how, .durability = (enum dfs_durability)bench->durability};

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->job.id = lib_start_put_source(session->dfs, &ops, ctx, bench->file_bytes, job->file->path, &how, cli_job_done,
                                       &job->job);
    return DFS_OK;
}

static enum dfs_status start_get(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    static const struct dfs_local_sink_ops ops = {.write = check_pattern};

    (void)snprintf(job->what, sizeof job->what, "GET %s", job->file->path);
    job->job.id = lib_start_get_sink(session->dfs, job->file->path, &ops, ctx, nullptr, cli_job_done, &job->job);
    return DFS_OK;
}

static void file_done(const struct transfer_job *job, uint64_t, void *ctx)
{
    struct bench *bench = ctx;

    bench->times_us[bench->times_count++] = (dfs_real_mono() - job->began) / DFS_MICROSECONDS;
}

/* The command ------------------------------------------------------------------------------------------------------------ */

struct lap {
    uint64_t ms; /* at least 1 */
    uint64_t p50_us;
    uint64_t p99_us;
    enum dfs_status status;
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
    lap.status = transfer_run(session, transfer, start, file_done, bench, true);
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

        (void)cli_call_remove(session, "REMOVE", &path, nullptr);
    }
}

static json_t *lap_json(const struct bench *bench, const struct lap *lap)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "ms", cli_json_number(lap->ms), "bytes_per_s",
                     cli_json_number(bench->file_bytes * bench->files / lap->ms * 1000), "p50_us",
                     cli_json_number(lap->p50_us), "p99_us", cli_json_number(lap->p99_us));
}

static void print_lap(const char *name, const struct bench *bench, const struct lap *lap)
{
    char rate[CLI_SIZE_BYTES];

    (void)printf("%s  %s/s  %.1f files/s  %llu ms; per file: p50 %.1f ms, p99 %.1f ms\n", name,
                 cli_size(bench->file_bytes * bench->files / lap->ms * 1000, rate),
                 (double)bench->files * 1000 / (double)lap->ms, (unsigned long long)lap->ms, (double)lap->p50_us / 1000,
                 (double)lap->p99_us / 1000);
}

static enum dfs_status measure(struct cli *cli, struct transfer *transfer, struct bench *bench)
{
    struct cli_session *session = &cli->session;
    const struct lap put = run_lap(session, transfer, start_put, bench);
    struct lap get = {.ms = 1, .status = put.status};
    char size[CLI_SIZE_BYTES];

    if (put.status == DFS_OK)
        get = run_lap(session, transfer, start_get, bench);
    remove_files(session, transfer);
    if (get.status != DFS_OK)
        return get.status;
    if (atomic_load(&bench->differs))
        return cli_fail("bench", DFS_BLOCK_CORRUPT, "the data that was read differs from the data that was written");
    if (cli->json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o}", "size", cli_json_number(bench->file_bytes * bench->files),
                                 "files", cli_json_number(bench->files), "put", lap_json(bench, &put), "get",
                                 lap_json(bench, &get)));
        return DFS_OK;
    }
    (void)printf("%llu file%s, %s each\n", (unsigned long long)bench->files, cli_plural(bench->files),
                 cli_size(bench->file_bytes, size));
    print_lap("PUT", bench, &put);
    print_lap("GET", bench, &get);
    return DFS_OK;
}

static enum dfs_status run_bench(struct cli *cli, struct bench *bench)
{
    struct transfer transfer = {};
    uint32_t random = 0;

    if (bench->file_bytes == 0)
        bench->file_bytes = SIZE_DEFAULT;
    if (bench->files == 0)
        bench->files = FILES_DEFAULT;
    if (bench->file_bytes > INT64_MAX / bench->files)
        return cli_bad_usage(cli, "the total size (--size times --files) is too large");
    enum dfs_status status = cli_connect(cli, "bench");

    if (status != DFS_OK)
        return status;
    bench->pattern = dfs_alloc(PATTERN_BYTES);
    bench->times_us = dfs_alloc_zero_array(bench->files, sizeof *bench->times_us);
    for (size_t filled = 0; filled < PATTERN_BYTES;) {
        const ssize_t got = getrandom(bench->pattern + filled, PATTERN_BYTES - filled, 0);

        filled += got > 0 ? (size_t)got : 0;
    }
    memcpy(&random, bench->pattern, sizeof random);
    for (size_t i = 0; i < bench->files; i++) {
        char path[64];

        (void)snprintf(path, sizeof path, "dfs-bench-%08x/%zu", random, i);
        transfer_add(&transfer, "", path, bench->file_bytes);
    }
    status = measure(cli, &transfer, bench);
    transfer_close(&transfer);
    dfs_free(bench->times_us);
    dfs_free(bench->pattern);
    return status;
}

CLI_COMMAND_WITH(bench, run_bench, bench, options);
