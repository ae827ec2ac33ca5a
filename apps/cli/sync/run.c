#include "apps/cli/sync/run.h"

#include "apps/cli/sync/buckets.h"
#include "apps/cli/sync/local.h"
#include "apps/cli/sync/risks.h"
#include "apps/common/os/output.h"
#include "apps/lib/inside.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/os.h"

#include <stdlib.h>
#include <unistd.h>

#define POLL_MS 100
#define WARNINGS_MAX 24
#define CLEANUP_NS (3 * DFS_SECONDS) /* for each request after Ctrl-C */
#define SMALL_BYTES 200000           /* the time for smaller files follows their number */

struct host {
    struct local local;
    struct tree_run *run;
    struct dfs_sync *sync;
    struct dfs_list calls;
    struct cli_progress progress;
    dfs_time_ns syncs_at, cancels_at;
    const struct dfs_sync_risk *risks; /* for which the engine awaits consent; or NULL */
    const char *warnings[WARNINGS_MAX];
    uint64_t warned[WARNINGS_MAX];
    char **lines; /* each a sign, a path, and for a move a newline and the old path */
    size_t lines_count;
    struct buckets buckets;
};

struct call {
    struct dfs_list link;
    struct host *host;
    struct dfs *dfs;
    uint64_t id, number; /* in the engine and in the library */
    bool is_answered;
    struct lib_data data;
    struct dfs_w_exact exact;
};

/* Calls ------------------------------------------------------------------------------------------------------------ */

static void on_success(void *ctx, const struct dfs_client_result *result)
{
    struct call *call = ctx;

    call->is_answered = true;
    dfs_sync_answer(call->host->sync, call->id, result);
}

/* A failed command may use its memory until now. */
static void on_done(void *ctx, struct dfs_result *result)
{
    struct call *call = ctx;
    struct dfs_client_result failure = {.status = result->fault.status, .words = result->fault.words};

    if (result->local_error == DFS_LOCAL_CHANGED) {
        failure.reason = DFS_REASON_SOURCE_CHANGED;
        failure.words = "it changed while it was being read, and was not stored; retry, or use --growing if it is only "
                        "appended to";
    }
    if (!call->is_answered)
        dfs_sync_answer(call->host->sync, call->id, &failure);
    if (call->data.is_upload && call->data.descriptor >= 0)
        (void)close(call->data.descriptor);
    dfs_list_remove(&call->link);
    dfs_free(call);
}

/* The file must not get the permissions of one that had its name when the directory was listed. */
static bool open_upload(struct call *call, const struct dfs_sync_data *data)
{
    const struct dfs_w_attributes *listed = &data->entry->item.attributes;
    struct dfs_result result = {.local_error = 0};
    struct stat is;

    call->data.descriptor = place_open_file(&call->host->local, data->root, data->path, &result.fault.status);
    if (result.fault.status == DFS_OK && fstat(call->data.descriptor, &is) == 0 && S_ISREG(is.st_mode) &&
        (dfs_local_time_ns(&is.st_ctim) == data->entry->item.changed_ns ||
         ((is.st_mode & 07777) == listed->mode && is.st_uid == listed->uid && is.st_gid == listed->gid)))
        return true;
    result.local_error = result.fault.status == DFS_OK ? DFS_LOCAL_CHANGED : 0;
    (void)lib_fault(&result.fault, result.local_error != 0 ? DFS_IO : result.fault.status, fault_words());
    on_done(call, &result);
    return false;
}

static void on_command(void *ctx, uint64_t id, enum dfs_site site, enum dfs_client_command code, const void *argument,
                       const struct dfs_sync_data *data)
{
    struct host *host = ctx;
    const struct tree_run *run = host->run;
    struct call *call = dfs_alloc(sizeof *call);
    struct dfs_client_put put;

    *call = (struct call){
        .host = host, .dfs = (site == DFS_SITE_FIRST ? run->remote.session : run->remote.other)->dfs, .id = id};
    dfs_list_push(&host->calls, &call->link);
    if (data != NULL)
        call->data = (struct lib_data){
            data->bytes,        data->count, data->stage != 0 ? local_stage_descriptor(data->stage) : -1,
            data->root != NULL, run->grows,  run->syncs};
    if (data != NULL && data->root != NULL) {
        if (!open_upload(call, data))
            return;
        argument = memcpy(&put, argument, sizeof put);
        put.exact = put.exact != NULL ? memcpy(&call->exact, put.exact, sizeof call->exact) : NULL;
    }
    call->number = lib_start_with_data(call->dfs, code, argument, &call->data, on_success, call, on_done, call);
}

static void on_local(void *ctx, uint64_t id, const struct dfs_tree_op *op)
{
    struct host *host = ctx;

    (op->verb <= DFS_TREE_READ ? local_read : local_write)(&host->local, host->sync, id, op);
}

/* Reports ---------------------------------------------------------------------------------------------------------- */

/* Each warning is printed once, and its entries are counted. */
static void warn(struct local *local, const char *path, const char *words)
{
    struct host *host = dfs_container_of(local, struct host, local);
    const bool has_path = path != NULL && path[0] != '\0';
    char shown[CLI_SHOWN_BYTES];
    size_t at = 0;

    while (at < WARNINGS_MAX - 1 && host->warnings[at] != NULL && host->warnings[at] != words)
        at++;
    if (host->run->is_quiet)
        return;
    host->warned[at] += path != NULL;
    if (host->warnings[at] == words)
        return;
    host->warnings[at] = words;
    cli_progress_end(&host->progress);
    (void)fprintf(stderr, "dfs: warning: %s%s%s\n", has_path ? cli_shown(path, shown) : "", has_path ? ": " : "",
                  words);
}

static void on_report(void *ctx, const struct dfs_sync_report *report)
{
    struct host *host = ctx;
    struct tree_run *run = host->run;
    const bool is_failure = report->news == DFS_SYNC_OMITTED || report->news == DFS_SYNC_REFUSED;
    char text[DFS_TREE_PATH_BYTES];

    /* A run that has stopped early has not met all names again, which is no sign that the source has changed. */
    if (report->news == DFS_SYNC_WARNING && report->path[0] == '\0' && dfs_sync_view(host->sync)->status != DFS_OK)
        return;
    if (is_failure || (run->report != NULL && host->progress.drawn && isatty(STDOUT_FILENO) == 1))
        cli_progress_end(&host->progress);
    if (run->report != NULL)
        run->report(run, report);
    if (buckets_changes_settings(run, report)) {
        cli_progress_end(&host->progress);
        buckets_warn_of_settings(run, report->path);
    }
    if (report->news == DFS_SYNC_OMITTED && buckets_explain(&host->buckets, run, report->path, report->status)) {
        run->versioned++;
    } else if (is_failure && !run->is_quiet) {
        (void)fault_set(report->status, "%s", report->words);
        (void)fault_report(run->verb, dfs_tree_path(run->shown, report->path, text));
    } else if (report->news == DFS_SYNC_WARNING && (report->status != DFS_DENIED || geteuid() == 0)) {
        warn(&host->local, report->path, report->words); /* only root could have kept the owners */
    } else if (report->news <= DFS_SYNC_MOVED && run->lists) {
        (void)snprintf(text, sizeof text, "%c%s\n%s", "+M-R"[report->news],
                       run->policy.is_file ? run->shown : report->path, report->words != NULL ? report->words : "");
        host->lines = dfs_grow_array(host->lines, host->lines_count, sizeof *host->lines);
        host->lines[host->lines_count++] = lib_copy_text(text);
    }
}

static void on_ask(void *ctx, const struct dfs_sync_risk risks[DFS_RISK_KINDS])
{
    ((struct host *)ctx)->risks = risks;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(*(char *const *)a + 1, *(char *const *)b + 1);
}

static void print_line(char *line, bool json)
{
    char *from = line;
    const char *path = strsep(&from, "\n")[1] != '\0' ? line + 1 : "./";
    const bool is_move = from != NULL && from[0] != '\0';
    char shown[2][CLI_SHOWN_BYTES];

    if (json)
        cli_print_json_line(
            json_pack("{s:s#, s:s, s:s*}", "change", line, 1, "path", path, "from", is_move ? from : NULL));
    else
        (void)printf("%c %s%s%s\n", line[0], is_move ? cli_shown(from, shown[0]) : "", is_move ? " -> " : "",
                     cli_shown(path, shown[1]));
}

/* The changes that a versioned bucket would refuse are not listed, but count as omitted. */
static void print_lines(struct host *host)
{
    struct tree_run *run = host->run;
    const bool is_dry = run->policy.mode == DFS_SYNC_DRY_RUN;
    char paths[2][DFS_TREE_PATH_BYTES];

    if (host->lines_count > 0)
        qsort(host->lines, host->lines_count, sizeof *host->lines, by_path);
    for (size_t i = 0; i < host->lines_count && run->view.status == DFS_OK; i++) {
        char *line = host->lines[i];
        const char *previous = i > 0 ? paths[(i - 1) % 2] : NULL;

        (void)snprintf(paths[i % 2], sizeof paths[0], "%.*s", (int)strcspn(line + 1, "\n"), line + 1);
        if (is_dry && !remote_is_stopped(&run->remote) &&
            buckets_would_refuse(&host->buckets, run, paths[i % 2], previous)) {
            run->view.counts[DFS_SYNC_OMITTED]++;
            run->versioned++;
        } else if (dfs_output_is_open()) {
            print_line(line, run->json);
        }
    }
}

static void show_progress(struct host *host, const struct dfs_sync_view *view)
{
    uint64_t bytes = view->bytes_done;
    char what[64];

    if (view->is_planned && !host->run->view.is_planned)
        host->progress.began = dfs_real_mono();
    host->run->view.is_planned = view->is_planned;
    dfs_list_each(at, &host->calls)
    {
        const struct call *call = dfs_container_of(at, struct call, link);
        uint64_t counts[2];

        bytes += call->data.descriptor > 0 && lib_progress(call->dfs, call->number, counts, counts + 1) ? counts[0] : 0;
    }
    (void)snprintf(what, sizeof what, "%llu of %llu files", (unsigned long long)view->entries_done,
                   (unsigned long long)view->entries_planned);
    if (view->entries_planned == 0 || !view->is_planned)
        cli_progress_count(&host->progress, "names examined", view->seen, DFS_SIZE_UNKNOWN);
    else if (view->bytes_planned / view->entries_planned < SMALL_BYTES)
        cli_progress_count(&host->progress, "files", view->entries_done, view->entries_planned);
    else
        cli_progress_show(&host->progress, what, bytes, view->bytes_planned);
}

/* The run ---------------------------------------------------------------------------------------------------------- */

/* Syncs take at most a fifth of the time. Returns false after it has printed a failure. */
static bool tend(struct host *host)
{
    const dfs_time_ns now = dfs_real_mono();
    enum dfs_status status = host->run->tend != NULL ? host->run->tend(host->run->tend_ctx) : DFS_OK;

    if (status == DFS_OK && now >= host->syncs_at) {
        status = manifest_sync(&host->local);
        host->syncs_at = now + dfs_max(DFS_SECONDS, 5 * (dfs_real_mono() - now));
    }
    return status == DFS_OK || fault_report(host->run->verb, host->run->shown) == DFS_OK;
}

static bool loop(struct host *host)
{
    const struct dfs_sync_view *view = dfs_sync_view(host->sync);
    const struct remote *remote = &host->run->remote;
    bool is_good = true;

    while (!view->is_over || !dfs_list_empty(&host->calls)) {
        if (host->risks != NULL) {
            cli_progress_end(&host->progress);
            dfs_sync_consent(host->sync, risks_are_accepted(host->run, host->risks));
            host->risks = NULL;
        }
        is_good = is_good && tend(host);
        const dfs_time_ns now = dfs_real_mono();

        if ((!is_good || remote_is_stopped(remote) || view->status != DFS_OK) && now >= host->cancels_at) {
            dfs_sync_cancel(host->sync);
            host->cancels_at = remote_is_stopped(remote) ? now + CLEANUP_NS : DFS_NEVER;
            dfs_list_each(at, &host->calls)
            {
                const struct call *call = dfs_container_of(at, struct call, link);

                if (!view->is_closing || remote_is_stopped(remote))
                    dfs_cancel(call->dfs, call->number);
            }
        }
        const dfs_time_ns next = dfs_max(dfs_sync_step(host->sync, now), now);

        if (host->progress.is_on)
            show_progress(host, view);
        remote_poll(remote, view->is_over || next == now || host->risks != NULL
                                ? 0
                                : (int)dfs_min((next - now) / DFS_MILLISECONDS + 1, POLL_MS));
    }
    host->syncs_at = 0;
    return is_good && tend(host);
}

/* A repetition takes over the holds of the run that it repeats. */
static void choose_holder(struct dfs_sync_policy *policy)
{
    const char *target = policy->trees[DFS_TARGET].path;

    if (policy->mode == DFS_SYNC_COPY)
        dfs_store_be64(policy->holder.bytes, dfs_hash64(policy->trees[DFS_TARGET].site, target, strlen(target)));
    else
        dfs_os_random(&policy->holder, sizeof policy->holder);
}

enum dfs_status tree_run(struct tree_run *run)
{
    const struct dfs_sync_view *view = &run->view;
    const bool is_written = run->policy.trees[DFS_TARGET].site == DFS_SITE_LOCAL && run->policy.mode == DFS_SYNC_COPY;
    struct host host = {{run->mirror != NULL ? *run->mirror : -1, is_written, &run->remote, .warn = warn}, .run = run};
    const struct dfs_sync_tree *source = &run->policy.trees[DFS_SOURCE];
    uint64_t more = 0;

    host.local.source_mirror = source->site == DFS_SITE_LOCAL ? names_find_mirror(source->path) : -1;
    host.local.cluster = run->remote.session->dfs->cluster;
    run->versioned = 0;
    choose_holder(&run->policy);
    dfs_list_init(&host.calls);
    cli_progress_begin(&host.progress, !run->json);
    host.sync =
        dfs_sync_new(&run->policy, &(struct dfs_sync_host){&host, on_command, on_local, on_report, on_ask, NULL});
    const bool is_good = loop(&host);

    cli_progress_end(&host.progress);
    run->view = *dfs_sync_view(host.sync);
    run->view.status = is_good ? view->status : DFS_ABORTED;
    dfs_sync_free(host.sync);
    local_forget(&host.local);
    print_lines(&host);
    for (size_t i = 0; i < host.lines_count; i++)
        dfs_free(host.lines[i]);
    dfs_free(host.lines);
    const bool is_in_bucket = is_good && buckets_explain(&host.buckets, run, "", view->status);

    buckets_close(&host.buckets);
    for (size_t i = 0; i < WARNINGS_MAX; i++)
        more += host.warned[i] - (host.warned[i] > 0);
    if (more > 0)
        (void)fprintf(stderr, "dfs: warning: the warnings above apply to further entries: %llu\n",
                      (unsigned long long)more);
    if (view->has_kept_extras && view->status == DFS_OK)
        (void)fputs("dfs: warning: because of these failures, what the source lacks was not removed\n", stderr);
    if (is_in_bucket) {
        run->versioned++;
        return view->status;
    }
    if (view->status != DFS_OK && is_good && fault_set(view->status, "%s", view->words) != DFS_OK && !run->is_quiet)
        return fault_report(run->verb, run->shown);
    return view->status != DFS_OK || view->counts[DFS_SYNC_OMITTED] > 0 ? DFS_IO : DFS_OK;
}

struct dfs_result tree_result(const struct dfs_w_item *item, uint8_t replicas)
{
    struct dfs_result result = {.entry = lib_entry(item, NULL), .count = item->size_bytes, .copies = replicas};

    memcpy(result.file_id, item->file.bytes, sizeof result.file_id);
    return result;
}

bool tree_run_lacks_only_buckets(const struct tree_run *run)
{
    return run->versioned > 0 && run->versioned == run->view.counts[DFS_SYNC_OMITTED] + (run->view.status != DFS_OK);
}

uint64_t tree_run_changes(const struct tree_run *run)
{
    return run->view.counts[DFS_SYNC_ADDED] + run->view.counts[DFS_SYNC_MODIFIED] + run->view.counts[DFS_SYNC_REMOVED];
}

void tree_run_print(const struct tree_run *run, const char *head, const char *name, json_t *take_object)
{
    static const char *const keys[] = {"added", "modified", "removed", "moved", "omitted"};
    struct dfs_conf_text text = {0};
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    for (size_t i = 0; i <= DFS_SYNC_OMITTED; i++)
        if (i <= DFS_SYNC_REMOVED || run->view.counts[i] > 0) {
            (void)json_object_set_new(take_object, keys[i], cli_json_number(run->view.counts[i]));
            dfs_conf_text_add(&text, "%llu %s, ", (unsigned long long)run->view.counts[i], keys[i]);
        }
    (void)json_object_set_new(take_object, "transferred", cli_json_number(run->view.transferred_bytes));
    if (run->json)
        cli_print_json_line(json_incref(take_object));
    else
        (void)printf("%s %s: %s%s transferred\n", head, cli_shown(name, shown), text.bytes,
                     cli_size(run->view.transferred_bytes, size));
    (void)fflush(stdout);
    json_decref(take_object);
    dfs_conf_text_close(&text);
}

bool tree_is_incomplete(const char *path)
{
    const char *end = path + strlen(path) - dfs_min(strlen(path), strlen(TREE_INCOMPLETE));

    return strcmp(end, TREE_INCOMPLETE) == 0 || strstr(path, TREE_INCOMPLETE "/") != NULL;
}
