#include "apps/cli/transfer/transfer.h"

#include "apps/common/os/output.h"
#include "apps/lib/inside.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Pause between two updates of the progress bar. */
#define POLL_MS 100

struct transfer_file *transfer_add(struct transfer *transfer, const char *local, const char *path, uint64_t bytes)
{
    if (transfer->count == transfer->capacity) {
        transfer->capacity = 2 * transfer->capacity + 16;
        transfer->files = dfs_realloc_array(transfer->files, transfer->capacity, sizeof *transfer->files);
    }
    transfer->files[transfer->count++] =
        (struct transfer_file){.local = lib_copy_text(local), .path = lib_copy_text(path), .bytes = bytes};
    return &transfer->files[transfer->count - 1];
}

void transfer_close(struct transfer *transfer)
{
    for (size_t i = 0; i < transfer->count; i++) {
        dfs_free(transfer->files[i].local);
        dfs_free(transfer->files[i].path);
    }
    dfs_free(transfer->files);
    *transfer = (struct transfer){0};
}

/* Names that exclude each other -------------------------------------------------------------------------------------- */

static const char *target_of(const struct transfer_file *file, bool is_local)
{
    return is_local ? file->local : file->path;
}

static int by_target(const void *a, const void *b, void *is_local)
{
    const struct transfer_file *const files[] = {*(const void *const *)a, *(const void *const *)b};
    const int order = strcmp(target_of(files[0], *(bool *)is_local), target_of(files[1], *(bool *)is_local));

    return order != 0 ? order : (files[0] > files[1]) - (files[0] < files[1]);
}

enum dfs_status transfer_check_names(const struct cli *cli, const struct transfer *transfer, bool is_local)
{
    const void **files = dfs_alloc_zero_array(transfer->count, sizeof *files);
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < transfer->count; i++)
        files[i] = &transfer->files[i];
    qsort_r(files, transfer->count, sizeof *files, by_target, &is_local);
    for (size_t i = 1; i < transfer->count && status == DFS_OK; i++)
        if (strcmp(target_of(files[i - 1], is_local), target_of(files[i], is_local)) == 0)
            status = cli_bad_usage(cli, "\"%s\" and \"%s\" have the same target \"%s\"; nothing was transferred",
                                   dfs_quote_text(target_of(files[i - 1], !is_local)).text,
                                   dfs_quote_text(target_of(files[i], !is_local)).text,
                                   dfs_quote_text(target_of(files[i], is_local)).text);
    dfs_free(files);
    return status;
}

/* The run ------------------------------------------------------------------------------------------------------------ */

/* NULL: the command leaves this status to its own words. */
static const char *words_of(const struct transfer *transfer, enum dfs_status status)
{
    for (const struct transfer_words *at = transfer->words; at != NULL && at->words != NULL; at++)
        if (at->status == status)
            return at->words;
    return NULL;
}

/* Prints why a file failed. */
static enum dfs_status fail(struct cli_session *session, struct transfer *transfer, const struct transfer_job *job)
{
    const struct dfs_result *result = &job->job.result;
    const char *local = strcmp(job->file->local, "-") == 0 ? "standard input" : job->file->local;
    char words[CLI_WORDS_BYTES];

    if (result->local_error == EPIPE && dfs_output_is_closed())
        return DFS_OK; /* dfs_output_end reports it */
    transfer->failed++;
    if (result->local_error == 0 && words_of(transfer, result->fault.status) != NULL)
        return cli_fail(job->what, result->fault.status, words_of(transfer, result->fault.status));
    if (result->local_error == 0 && result->fault.status == DFS_NOT_FOUND &&
        words_of(transfer, DFS_IS_A_FOLDER) != NULL &&
        cli_session_find_folder(session, job->file->path).status == DFS_OK)
        return cli_fail(job->what, DFS_IS_A_FOLDER, words_of(transfer, DFS_IS_A_FOLDER));
    if (result->fault.status == DFS_NOT_FOUND && transfer->skips_missing) {
        transfer->failed--;
        transfer->done++;
        return DFS_OK;
    }
    if (result->local_error != DFS_LOCAL_CHANGED)
        return cli_fail(job->what, result->fault.status, result->fault.words);
    transfer->changed++;
    (void)snprintf(words, sizeof words,
                   "%.300s changed while it was being read, and was not stored; "
                   "retry, or use --growing if it is only appended to",
                   local);
    return cli_fail(job->what, result->fault.status, words);
}

struct running {
    struct transfer_job jobs[TRANSFER_AT_ONCE];
    uint64_t finished_bytes;
    uint64_t all_bytes; /* DFS_SIZE_UNKNOWN: of some file it is not known yet. 0: nothing to transfer, as in `rm -r` */
    size_t finished;
};

static void show(struct cli_session *session, const struct running *running, const struct transfer *transfer,
                 struct cli_progress *progress)
{
    uint64_t done = running->finished_bytes;
    uint64_t all = running->all_bytes;
    char what[64];

    if (!progress->is_on)
        return;
    for (size_t i = 0; i < TRANSFER_AT_ONCE; i++) {
        uint64_t job_done = 0;
        uint64_t job_total = 0;

        if (!running->jobs[i].is_used || !lib_progress(session->dfs, running->jobs[i].job.id, &job_done, &job_total))
            continue;
        done += job_done;
        if (transfer->count == 1)
            all = job_total;
    }
    if (transfer->count > 1)
        (void)snprintf(what, sizeof what, "%zu of %zu files", running->finished, transfer->count);
    else
        (void)snprintf(what, sizeof what, "%.60s", transfer->files[0].path);
    if (all == 0)
        cli_progress_count(progress, "files", running->finished, transfer->count);
    else
        cli_progress_show(progress, what, done, all);
}

/* A file may remain at the path of a directory. */
static bool is_gone(const struct transfer *transfer, enum dfs_status status)
{
    return status == DFS_NOT_FOUND || (status == DFS_NOT_A_FOLDER && transfer->is_bottom_up);
}

/* Handles jobs that have ended. Returns the worst status so far. */
static enum dfs_status reap(struct cli_session *session, struct transfer *transfer, struct running *running,
                            transfer_done done, void *ctx, struct cli_progress *progress, enum dfs_status worst)
{
    for (size_t i = 0; i < TRANSFER_AT_ONCE; i++) {
        struct transfer_job *job = &running->jobs[i];
        const enum dfs_status *status = &job->job.result.fault.status;

        if (job->is_used && !job->job.is_done && session->cancelled)
            cli_session_leave(session, &job->job);
        if (!job->is_used || !job->job.is_done)
            continue;
        job->is_used = false;
        running->finished++;
        job->file->state = *status == DFS_OK ? TRANSFER_DONE : TRANSFER_FAILED;
        running->finished_bytes += job->file->bytes != DFS_SIZE_UNKNOWN ? job->file->bytes : job->job.result.count;
        cli_progress_end(progress);
        if (*status == DFS_OK || (is_gone(transfer, *status) && transfer->gone_is_done)) {
            transfer->done++;
            transfer->out_of_reach = 0;
            if (done != NULL && dfs_output_is_open())
                done(job, (dfs_real_mono() - job->began) / DFS_MILLISECONDS, ctx);
        } else {
            worst = cli_worse(worst, fail(session, transfer, job));
            transfer->out_of_reach += *status == DFS_UNREACHABLE || *status == DFS_TIMEOUT;
        }
    }
    return worst;
}

/* The server may answer requests out of order, for example while it recalls a mount's lease. */
static bool has_job_below(const struct running *running, const char *directory)
{
    const size_t bytes = strlen(directory);

    for (size_t i = 0; i < TRANSFER_AT_ONCE; i++) {
        const struct transfer_job *job = &running->jobs[i];

        if (job->is_used && strncmp(job->file->path, directory, bytes) == 0 && job->file->path[bytes] == '/')
            return true;
    }
    return false;
}

enum dfs_status transfer_run(struct cli_session *session, struct transfer *transfer, transfer_start start,
                             transfer_done done, void *ctx, bool is_shown)
{
    struct running *running = dfs_alloc_zero(sizeof *running);
    struct cli_progress progress;
    size_t next = 0;
    enum dfs_status worst = DFS_OK;

    transfer->done = transfer->failed = transfer->changed = transfer->out_of_reach = 0;
    for (size_t i = 0; i < transfer->count && running->all_bytes != DFS_SIZE_UNKNOWN; i++)
        running->all_bytes = transfer->files[i].bytes == DFS_SIZE_UNKNOWN
                                 ? DFS_SIZE_UNKNOWN
                                 : running->all_bytes + transfer->files[i].bytes;
    cli_progress_begin(&progress, is_shown);
    for (;;) {
        size_t used = 0;
        int wait_ms = progress.is_on ? POLL_MS : -1;

        for (size_t i = 0; i < TRANSFER_AT_ONCE; i++) {
            struct transfer_job *job = &running->jobs[i];

            while (!job->is_used && next < transfer->count && session->interrupts == 0 &&
                   transfer->out_of_reach < TRANSFER_OUT_OF_REACH_MAX &&
                   !(transfer->is_bottom_up && has_job_below(running, transfer->files[next].path))) {
                *job = (struct transfer_job){.file = &transfer->files[next++], .began = dfs_real_mono()};
                const enum dfs_status status = start(session, job, ctx);

                job->is_used = status == DFS_OK;
                job->file->state = status == DFS_OK ? TRANSFER_PENDING : TRANSFER_FAILED;
                transfer->failed += !job->is_used;
                worst = cli_worse(worst, status);
            }
            used += job->is_used;
            if (job->is_used && job->job.is_done) /* it needed no request */
                wait_ms = 0;
        }
        if (used == 0)
            break;
        cli_session_poll(session, wait_ms);
        worst = reap(session, transfer, running, done, ctx, &progress, worst);
        show(session, running, transfer, &progress);
    }
    cli_progress_end(&progress);
    dfs_free(running);
    if (next < transfer->count && session->interrupts == 0)
        (void)fprintf(stderr, "dfs: the cluster is not responding, so %zu %s skipped; check dfs status, then retry\n",
                      transfer->count - next, transfer->count - next == 1 ? "file was" : "files were");
    if (session->interrupts > 0 && worst == DFS_OK && next < transfer->count)
        worst = DFS_ABORTED;
    return worst;
}

void transfer_say_missing(const struct transfer *transfer, const char *command, const char *done_word,
                          const struct transfer_left_out *left_out, size_t left_out_count)
{
    const struct transfer_left_out outcomes[] = {
        {transfer->changed, "changed while being read"},
        {transfer->failed - transfer->changed, "failed"},
        {transfer->count - transfer->done - transfer->failed, "skipped"},
    };
    const size_t outcomes_count = sizeof outcomes / sizeof outcomes[0];
    struct dfs_conf_text text = {0};
    size_t all = transfer->count;
    size_t missing = 0;

    if (transfer->count > 0 && transfer->done + transfer->failed == 0)
        return;
    for (size_t i = 0; i < outcomes_count + left_out_count; i++) {
        const struct transfer_left_out *part = i < outcomes_count ? &outcomes[i] : &left_out[i - outcomes_count];

        if (part->count > 0)
            dfs_conf_text_add(&text, "%s%zu %s", missing > 0 ? ", " : "", part->count, part->why);
        missing += part->count;
        all += i < outcomes_count ? 0 : part->count;
    }
    if (missing > 0 && all > 1)
        (void)fprintf(stderr, "dfs: %s: %zu %s, %zu not %s (%s)\n", command, transfer->done, done_word, missing,
                      done_word, text.bytes);
    dfs_conf_text_close(&text);
}
