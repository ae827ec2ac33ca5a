/* dfs get: files and folders of the cluster into local files, folders or standard output. */
#include "apps/cli/admin/servers.h"
#include "apps/cli/files/entry.h"
#include "apps/cli/snapshot/subject.h"
#include "apps/cli/transfer/overwrites.h"
#include "apps/cli/transfer/transfer.h"
#include "apps/cli/transfer/tree_options.h"
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "apps/lib/inside.h"
#include "apps/lib/lib.h"
#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/conf/units.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { GET_RECURSIVE, GET_RANGE, GET_VERSION, GET_PARALLEL, GET_SYNC, GET_PREFER, GET_TREE };

static const struct dfs_option get_list[] = {
    [GET_RECURSIVE] = {"recursive", 'r', NULL, "download a directory recursively into the directory LOCAL"},
    [GET_RANGE] = {"range", 0, "A-B", "download only bytes A to B (zero-based, inclusive); \"A-\" reads to the end"},
    [GET_VERSION] = {"version", 0, "ID", "download this version of the file; default: the current version"},
    [GET_PARALLEL] = CLI_OPTION_PARALLEL,
    [GET_SYNC] = {"sync", 0, NULL, "sync the local file to disk before renaming it into place"},
    [GET_PREFER] = {"prefer", 0, "SERVER", "read the blocks that this data server has only from there"},
    TREE_OPTIONS,
    CLI_OPTIONS,
};

struct get {
    struct dfs_get_options how;
    bool recursive;
    const char *prefer;
    struct tree_options tree;
    struct transfer outcomes; /* of a tree: only the counts */
    bool has_range;
    bool json;
};

static enum dfs_status take_range(struct get *get, const struct cli *cli)
{
    const char *value = cli->options.value;
    const char *dash = strchr(value, '-');
    char first[24] = "";
    int64_t a = 0;
    int64_t b = INT64_MAX;

    if (dash != NULL && dash != value && (size_t)(dash - value) < sizeof first) {
        memcpy(first, value, (size_t)(dash - value));
        if (dfs_count_parse(first, &a, NULL) == DFS_OK && a >= 0 &&
            (dash[1] == '\0' || (dfs_count_parse(dash + 1, &b, NULL) == DFS_OK && b >= a))) {
            get->how.offset = (uint64_t)a;
            get->how.length = dash[1] == '\0' ? 0 : (uint64_t)b - (uint64_t)a + 1;
            return DFS_OK;
        }
    }
    return cli_bad_usage(
        cli, "--range: invalid range \"%s\": expected FIRST-LAST, such as 0-499, or FIRST- to read to the end",
        dfs_quote_text(value).text);
}

static enum dfs_status take_option(struct get *get, struct cli *cli, int at)
{
    switch (at) {
    case GET_RECURSIVE:
        get->recursive = true;
        return DFS_OK;
    case GET_RANGE:
        get->has_range = true;
        return take_range(get, cli);
    case GET_VERSION:
        return cli_read_version(cli, "version", &get->how.version);
    case GET_PREFER:
        get->prefer = cli->options.value;
        return DFS_OK;
    case GET_PARALLEL:
        return cli_read_parallel(cli);
    default:
        get->how.sync |= at == GET_SYNC;
        return at >= GET_TREE ? tree_options_take(cli, &get->tree, at - GET_TREE) : DFS_OK;
    }
}

/* Returns the descriptor that the name stands for; -1: none. Opening /dev/stdout by name would write from the beginning
 * of the file, or replace it while other programs hold it: `dfs get PATH /dev/stdout >> log`. */
static int descriptor_of(const char *local)
{
    static const char *const folders[] = {"/dev/fd/", "/proc/self/fd/"};
    int64_t number = -1;

    if (strcmp(local, "-") == 0 || strcmp(local, "/dev/stdout") == 0)
        return STDOUT_FILENO;
    if (strcmp(local, "/dev/stderr") == 0)
        return STDERR_FILENO;
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
        if (strncmp(local, folders[i], strlen(folders[i])) == 0 &&
            dfs_count_parse(local + strlen(folders[i]), &number, NULL) == DFS_OK && number >= 0 && number <= INT_MAX)
            return (int)number;
    return -1;
}

static void download(struct transfer_job *job)
{
    const struct get *get = job->ctx;
    const struct transfer_file *file = job->file;
    const int descriptor = descriptor_of(file->local);
    struct cli_job *call = &job->job;

    if (descriptor >= 0)
        call->id =
            lib_start_get_descriptor(job->dfs, file->path, descriptor, file->local, &get->how, cli_job_done, call);
    else
        call->id = dfs_start_get_file(job->dfs, file->path, file->local, &get->how, cli_job_done, call);
}

/* The server presents a FIFO or socket to a download as an empty file. */
static void source_looked(void *ctx, struct dfs_result *result)
{
    const enum dfs_status status = result->fault.status;
    const bool is_special = status == DFS_OK && result->entry.special != 0;

    if (is_special)
        (void)lib_fault(&result->fault, DFS_BAD_REQUEST, "is a FIFO or socket; use -r on its directory to recreate it");
    if (is_special || status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_ABORTED)
        cli_job_done(ctx, result);
    else
        download(transfer_job_of(ctx));
}

static enum dfs_status start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct get *get = ctx;
    const struct transfer_file *file = job->file;

    (void)snprintf(job->what, sizeof job->what, "GET %s", file->path);
    job->ctx = ctx;
    job->dfs = session->dfs;
    if (get->how.version == 0)
        job->job.id = dfs_start_stat(job->dfs, file->path, 0, source_looked, &job->job);
    else
        download(job);
    return DFS_OK;
}

static void print_file(const struct get *get, const char *path, const char *local, const struct dfs_result *result,
                       uint64_t ms)
{
    const struct dfs_entry *entry = &result->entry;
    const bool is_special = entry->target != NULL || entry->special != 0;
    char shown[2][CLI_SHOWN_BYTES];

    if (get->json && is_special)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:s*, s:s}", "path", path, "local", cli_json_name(local),
                                      "version", cli_json_number(entry->version), "target", entry->target, "kind",
                                      entry_kind_name(entry)));
    else if (get->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:o, s:o, s:o}", "path", path, "local", cli_json_name(local),
                                      "file", cli_json_file(result), "version", cli_json_number(entry->version), "size",
                                      cli_json_number(result->count), "ms", cli_json_number(ms)));
    else if (is_special)
        (void)printf("%s  %s%s\n", cli_shown(local, shown[0]), entry->target != NULL ? "link to " : "",
                     entry->target != NULL ? cli_shown(entry->target, shown[1]) : entry_kind_name(entry));
    else
        (void)printf("%s  version %llu, %s, %llu ms\n", cli_shown(local, shown[0]), (unsigned long long)entry->version,
                     cli_size(result->count, shown[1]), (unsigned long long)ms);
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    if (descriptor_of(job->file->local) != STDOUT_FILENO) /* or standard output carries the file */
        print_file(ctx, job->file->path, job->file->local, &job->job.result, ms);
}

/* -1, or the exit code. */
static enum dfs_status collect(const struct cli *cli, struct transfer *transfer)
{
    const int paths = cli->operands_count - 1;
    const char *local = cli->operands[paths];
    const bool is_output = descriptor_of(local) >= 0;
    const bool is_below = !is_output && dfs_directory_exists(local);

    if (paths > 1 && !is_below)
        return cli_bad_usage(cli,
                             is_output ? "only one file can be written to standard output; unexpected argument \"%s\""
                                       : "target \"%s\" is not a directory, but several paths were given",
                             dfs_quote_text(is_output ? cli->operands[1] : local).text);
    for (int i = 0; i < paths; i++) {
        const char *path;
        const enum dfs_status bad = cli_take_path(cli, cli->operands[i], &path);
        char *base = bad == DFS_OK ? dfs_path_base(path) : NULL;
        char *target = is_below && bad == DFS_OK ? dfs_path_join(local, dfs_path_unescape(base)) : NULL;

        if (bad != DFS_OK)
            return bad;

        transfer_add(transfer, target != NULL ? target : local, path, DFS_SIZE_UNKNOWN);
        dfs_free(target);
        dfs_free(base);
    }
    return transfer_check_names(cli, transfer, true);
}

/* Carries out --sync for a file that the caller has opened. Pipes and terminals cannot be synced, and need not be. */
static enum dfs_status sync_descriptor(const char *what, const char *local)
{
    const int descriptor = descriptor_of(local);

    if (descriptor < 0 || fsync(descriptor) == 0 || errno == EINVAL || errno == ENOTSUP)
        return DFS_OK;
    return cli_fail(what, DFS_IO, strerror(errno));
}

/* dfs get ---------------------------------------------------------------------------------------------------------- */

static enum dfs_status get_files(struct get *get, const struct cli *cli)
{
    static const struct transfer_words words[] = {{DFS_IS_A_FOLDER, "is a directory; use -r to download it"},
                                                  {DFS_OK, NULL}};
    const char *local = cli->operands[cli->operands_count - 1];
    struct transfer transfer = {.words = words};
    struct cli_session session;
    char what[TRANSFER_WHAT_BYTES];
    enum dfs_status rc = collect(cli, &transfer);

    if (rc == DFS_OK) {
        DFS_ASSERT(transfer.files != NULL);
        (void)snprintf(what, sizeof what, "GET %s", transfer.files[0].path);
        rc = cli_session_open(&session, cli, true, what);
        if (rc == DFS_OK) {
            if (get->prefer != NULL)
                rc = cli_server_find_running(&session, what, get->prefer, &session.dfs->prefer);
            /* A user who names only the directory may not know which files it has. */
            if (rc == DFS_OK && (get->tree.given & 1u << TREE_FORCE) == 0 && dfs_directory_exists(local))
                rc = overwrites_check_get(&session, &transfer, local);
            if (rc == DFS_OK)
                rc = transfer_run(&session, &transfer, start_file, file_done, get, !cli->json);
            if (rc == DFS_OK && get->how.sync)
                rc = sync_descriptor(what, transfer.files[0].local);
            cli_session_close(&session);
        }
    }
    transfer_close(&transfer);
    return rc;
}

/* dfs get -r ------------------------------------------------------------------------------------------------------- */

static void entry_done(struct tree_run *run, const struct dfs_sync_report *report)
{
    struct get *get = run->ctx;
    const struct dfs_w_item *item = &report->source->item;
    struct dfs_result result = tree_result(item, 0);
    char paths[2][DFS_TREE_PATH_BYTES];

    get->outcomes.failed += report->news == DFS_SYNC_OMITTED;
    if (report->news > DFS_SYNC_MODIFIED || item->kind == DFS_KIND_FOLDER || !dfs_output_is_open())
        return;
    get->outcomes.done++;
    result.entry.target = item->kind == DFS_KIND_LINK ? item->target.at : NULL;
    (void)dfs_tree_path("", report->path, paths[0]);
    (void)dfs_tree_path(run->policy.trees[DFS_TARGET].path, dfs_path_unescape(paths[0]), paths[1]);
    print_file(get, dfs_tree_path(run->shown, report->path, paths[0]), paths[1], &result,
               report->took_ns / DFS_MILLISECONDS);
}

static enum dfs_status write_tree(struct get *get, struct cli_session *session, const char *path, const char *local,
                                  bool is_file)
{
    struct tree_run run = {{{{DFS_SITE_FIRST, .path = path}, {DFS_SITE_LOCAL, .path = local}}, .is_file = is_file},
                           {session, NULL},
                           "GET",
                           path,
                           .json = get->json,
                           .syncs = get->how.sync,
                           .report = entry_done,
                           .ctx = get};
    enum dfs_status rc = subject_check_path(&run.remote, path) ? tree_options_run(&run, &get->tree, "") : DFS_EXISTS;
    const int fd = run.syncs && run.view.has_changed ? open(local, O_RDONLY | O_CLOEXEC) : -1;

    if (run.syncs && run.view.has_changed && syncfs(fd) != 0) /* for the names */
        rc = cli_fail("GET", DFS_IO, strerror(errno));
    if (fd >= 0)
        (void)close(fd);
    get->outcomes.count = get->outcomes.done + get->outcomes.failed;
    transfer_say_missing(&get->outcomes, "get", "written", NULL, 0);
    return rc;
}

static enum dfs_status check_folder(const struct get *get, const struct cli *cli)
{
    const char *local = cli->operands[1];

    if (get->has_range || get->how.version != 0)
        return cli_bad_usage(cli, "--range and --version cannot be used with -r");
    if (get->prefer != NULL)
        return cli_bad_usage(cli, "--prefer cannot be used with -r");
    /* To cp and rsync, "DIR/" and "." mean "into", so the user may not mean this directory itself. */
    if ((get->tree.given & 1u << TREE_DELETE) != 0 && (dfs_tree_is_directory(local) || local[strlen(local) - 1] == '.'))
        return cli_bad_usage(
            cli,
            "--delete would remove everything else in \"%s\"; name the copy itself, as in PARENT/NAME, without a final slash or dot",
            dfs_quote_text(local).text);
    if (descriptor_of(local) >= 0 || (dfs_file_exists(local) && !dfs_directory_exists(local)))
        return cli_bad_usage(cli, "target \"%s\" must be a directory when -r is used", dfs_quote_text(local).text);
    return DFS_OK;
}

/* Writes everything below a folder of the cluster. A path without a folder may be a file. */
static enum dfs_status get_folder(struct get *get, const struct cli *cli)
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct transfer single = {0};
    struct dfs_tree_entry entry;
    struct cli_session session;
    enum dfs_status rc = cli_take_folder(cli, cli->operands[0], folder);

    if (rc == DFS_OK)
        rc = check_folder(get, cli);
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, cli, true, "GET");
    if (rc != DFS_OK)
        return rc;
    const struct remote remote = {&session, NULL};
    const enum dfs_status status = remote_look(&remote, (struct dfs_w_past){.tick = 0}, folder, DFS_KIND_ANY, &entry);

    const char *slash = strrchr(folder, '/');
    bool is_plain_file = false;

    if (entry.item.kind == DFS_KIND_FOLDER) {
        rc = write_tree(get, &session, folder, cli->operands[1], false);
    } else if (status != DFS_OK) {
        rc = fault_report("GET", folder);
    } else if (!patterns_exclude(&get->tree.patterns, slash != NULL ? slash + 1 : folder)) {
        rc = collect(cli, &single);
        is_plain_file = single.count == 0 || (entry.state.has_xattrs == 0 && get->tree.given == 0);
        if (rc == DFS_OK && !is_plain_file)
            rc = write_tree(get, &session, folder, single.files[0].local, true);
    }
    transfer_close(&single);
    cli_session_close(&session);
    return rc == DFS_OK && is_plain_file ? get_files(get, cli) : rc;
}

static enum dfs_status run_command(struct get *get, int argc, char **argv)
{
    struct cli cli;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "get", get_list, sizeof get_list / sizeof get_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        rc = take_option(get, &cli, at);
        if (rc != DFS_OK)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    get->json = cli.json;
    rc = cli_check_arguments(&cli, 2, get->recursive ? 2 : INT32_MAX,
                             cli.operands_count == 0 ? "argument PATH" : "argument LOCAL");
    if (rc != DFS_OK || (rc = tree_options_check(&cli, &get->tree, get->recursive)) != DFS_OK)
        return rc;
    if (get->recursive)
        return get_folder(get, &cli);
    if (get->how.version != 0 && cli.operands_count > 2)
        return cli_bad_usage(&cli, "--version cannot be used with several paths");
    return get_files(get, &cli);
}

enum dfs_status cli_get(int argc, char **argv)
{
    struct get get = {.how = {.size = sizeof get.how}};
    const enum dfs_status rc = run_command(&get, argc, argv);

    patterns_close(&get.tree.patterns);
    return rc;
}
