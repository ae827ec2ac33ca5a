/* dfs get: files and folders of the cluster into local files, folders or standard output. */
#include "apps/cli/admin/servers.h"
#include "apps/cli/calls.h"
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
#include "core/conf/units.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct range {
    bool is_given;
    uint64_t offset;
    uint64_t length; /* 0: to the end */
};

struct get {
    bool is_recursive;
    struct range range;
    struct dfs_get_options how;
    const char *prefer;
    struct tree_options tree;

    struct cli *cli;
    struct transfer files;
    struct transfer outcomes; /* of a tree: only the counts */
};

static enum dfs_status read_range(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    const char *dash = strchr(value, '-');
    char digits[24] = "";
    int64_t first = 0;
    int64_t last = 0;

    if (dash != nullptr && dash != value && (size_t)(dash - value) < sizeof digits) {
        memcpy(digits, value, (size_t)(dash - value));
        const bool has_first = dfs_count_parse(digits, &first, nullptr) == DFS_OK && first >= 0;
        const bool is_open = dash[1] == '\0';

        if (has_first && (is_open || (dfs_count_parse(dash + 1, &last, nullptr) == DFS_OK && last >= first))) {
            *(struct range *)field = (struct range){true, (uint64_t)first, is_open ? 0 : (uint64_t)(last - first) + 1};
            return DFS_OK;
        }
    }
    return cli_bad_usage(
        cli, "--range: invalid range \"%s\": expected FIRST-LAST, such as 0-499, or FIRST- to read to the end",
        dfs_quote_text(value).text);
}

static const struct cli_option options[] = {
    CLI_FLAG(get, is_recursive, "recursive", 'r', "download a directory recursively into the directory LOCAL"),
    CLI_READ(get, range, struct range, read_range, "range", 0, "A-B",
             "download only bytes A to B (zero-based, inclusive); \"A-\" reads to the end"),
    CLI_VERSION(get, how.version, "version", 0, "ID",
                "download this version of the file; default: the current version"),
    CLI_PARALLEL,
    CLI_FLAG(get, how.sync, "sync", 0, "sync the local file to disk before renaming it into place"),
    CLI_TEXT(get, prefer, "prefer", 0, "SERVER", "read the blocks that this data server has only from there"),
    TREE_OPTIONS(get),
};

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
            dfs_count_parse(local + strlen(folders[i]), &number, nullptr) == DFS_OK && number >= 0 && number <= INT_MAX)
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
    const bool is_special = entry->target != nullptr || entry->special != 0;
    char shown[2][CLI_SHOWN_BYTES];

    if (get->cli->json && is_special)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:s*, s:s}", "path", path, "local", cli_json_name(local),
                                      "version", cli_json_number(entry->version), "target", entry->target, "kind",
                                      entry_kind_name(entry)));
    else if (get->cli->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:o, s:o, s:o}", "path", path, "local", cli_json_name(local),
                                      "file", cli_json_file(result), "version", cli_json_number(entry->version), "size",
                                      cli_json_number(result->count), "ms", cli_json_number(ms)));
    else if (entry->target != nullptr)
        (void)printf("%s  link to %s\n", cli_shown(local, shown[0]), cli_shown(entry->target, shown[1]));
    else if (is_special)
        (void)printf("%s  %s\n", cli_shown(local, shown[0]), entry_kind_name(entry));
    else
        (void)printf("%s  version %llu, %s, %llu ms\n", cli_shown(local, shown[0]), (unsigned long long)entry->version,
                     cli_size(result->count, shown[1]), (unsigned long long)ms);
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    if (descriptor_of(job->file->local) != STDOUT_FILENO) /* or standard output carries the file */
        print_file(ctx, job->file->path, job->file->local, &job->job.result, ms);
}

static enum dfs_status collect(const struct cli *cli, struct transfer *transfer)
{
    const int paths = cli->operands_count - 1;
    const char *local = cli->operands[paths];
    const bool is_output = descriptor_of(local) >= 0;
    const bool is_below = !is_output && dfs_directory_exists(local);

    if (paths > 1 && is_output)
        return cli_bad_usage(cli, "only one file can be written to standard output; unexpected argument \"%s\"",
                             dfs_quote_text(cli->operands[1]).text);
    if (paths > 1 && !is_below)
        return cli_bad_usage(cli, "target \"%s\" is not a directory, but several paths were given",
                             dfs_quote_text(local).text);
    for (int i = 0; i < paths; i++) {
        const char *path;
        const enum dfs_status status = cli_take_path(cli, cli->operands[i], &path);

        if (status != DFS_OK)
            return status;
        DFS_OWNED char *base = dfs_path_base(path);
        DFS_OWNED char *below = dfs_path_join(local, dfs_path_unescape(base));

        transfer_add(transfer, is_below ? below : local, path, DFS_SIZE_UNKNOWN);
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

static enum dfs_status get_files(struct get *get)
{
    static const struct transfer_words words[] = {{DFS_IS_A_FOLDER, "is a directory; use -r to download it"},
                                                  {DFS_OK, nullptr}};
    struct cli *cli = get->cli;
    struct cli_session *session = &cli->session;
    const char *local = cli->operands[cli->operands_count - 1];
    char what[TRANSFER_WHAT_BYTES];

    DFS_ASSERT(get->files.count > 0);
    get->files.words = words;
    (void)snprintf(what, sizeof what, "GET %s", get->files.files[0].path);
    enum dfs_status status = cli_connect(cli, what);

    if (status == DFS_OK && get->prefer != nullptr)
        status = cli_server_find_running(session, what, get->prefer, &session->dfs->prefer);
    /* A user who names only the directory may not know which files it has. */
    if (status == DFS_OK && !get->tree.is_forced && dfs_directory_exists(local))
        status = overwrites_check_get(session, &get->files, local);
    if (status == DFS_OK)
        status = transfer_run(session, &get->files, start_file, file_done, get, !cli->json);
    if (status == DFS_OK && get->how.sync)
        status = sync_descriptor(what, get->files.files[0].local);
    return status;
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
    result.entry.target = item->kind == DFS_KIND_LINK ? item->target.at : nullptr;
    (void)dfs_tree_path("", report->path, paths[0]);
    (void)dfs_tree_path(run->policy.trees[DFS_TARGET].path, dfs_path_unescape(paths[0]), paths[1]);
    print_file(get, dfs_tree_path(run->shown, report->path, paths[0]), paths[1], &result,
               report->took_ns / DFS_MILLISECONDS);
}

static enum dfs_status write_tree(struct get *get, const char *path, const char *local, bool is_file)
{
    struct tree_run run = {{{{DFS_SITE_FIRST, .path = path}, {DFS_SITE_LOCAL, .path = local}}, .is_file = is_file},
                           {&get->cli->session, nullptr},
                           "GET",
                           path,
                           .json = get->cli->json,
                           .syncs = get->how.sync,
                           .report = entry_done,
                           .ctx = get};
    enum dfs_status status = subject_check_path(&run.remote, path);

    if (status == DFS_OK)
        status = tree_options_run(&run, &get->tree, "");
    if (run.syncs && run.view.has_changed) {
        const int fd = open(local, O_RDONLY | O_CLOEXEC);

        if (syncfs(fd) != 0) /* for the names */
            status = cli_fail("GET", DFS_IO, strerror(errno));
        if (fd >= 0)
            (void)close(fd);
    }
    get->outcomes.count = get->outcomes.done + get->outcomes.failed;
    transfer_say_missing(&get->outcomes, "get", "written", nullptr, 0);
    return status;
}

static enum dfs_status check_folder(const struct get *get)
{
    const struct cli *cli = get->cli;
    const char *local = cli->operands[1];

    if (get->range.is_given || get->how.version != 0)
        return cli_bad_usage(cli, "--range and --version cannot be used with -r");
    if (get->prefer != nullptr)
        return cli_bad_usage(cli, "--prefer cannot be used with -r");
    /* To cp and rsync, "DIR/" and "." mean "into", so the user may not mean this directory itself. */
    if (get->tree.deletes && (dfs_tree_is_directory(local) || local[strlen(local) - 1] == '.'))
        return cli_bad_usage(cli,
                             "--delete would remove everything else in \"%s\"; name the copy itself, as in "
                             "PARENT/NAME, without a final slash or dot",
                             dfs_quote_text(local).text);
    if (descriptor_of(local) >= 0 || (dfs_file_exists(local) && !dfs_directory_exists(local)))
        return cli_bad_usage(cli, "target \"%s\" must be a directory when -r is used", dfs_quote_text(local).text);
    return DFS_OK;
}

/* Writes everything below a folder of the cluster. A path without a folder may be a file. */
static enum dfs_status get_folder(struct get *get)
{
    struct cli *cli = get->cli;
    const struct remote remote = {&cli->session, nullptr};
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct dfs_tree_entry entry;
    enum dfs_status status = cli_take_folder(cli, cli->operands[0], folder);

    if (status == DFS_OK)
        status = check_folder(get);
    if (status == DFS_OK)
        status = cli_connect(cli, "GET");
    if (status != DFS_OK)
        return status;
    if (remote_look(&remote, (struct dfs_w_past){.tick = 0}, folder, DFS_KIND_ANY, &entry) != DFS_OK)
        return fault_report("GET", folder);
    if (entry.item.kind == DFS_KIND_FOLDER)
        return write_tree(get, folder, cli->operands[1], false);
    const char *slash = strrchr(folder, '/');

    if (patterns_exclude(&get->tree.patterns, slash != nullptr ? slash + 1 : folder))
        return DFS_OK;
    status = collect(cli, &get->files);
    if (status != DFS_OK)
        return status;
    if (entry.state.has_xattrs != 0 || tree_options_any(&get->tree))
        return write_tree(get, folder, get->files.files[0].local, true);
    return get_files(get);
}

static enum dfs_status run_get(struct cli *cli, struct get *get)
{
    get->cli = cli;
    get->how.size = sizeof get->how;
    get->how.offset = get->range.offset;
    get->how.length = get->range.length;
    if (get->is_recursive && cli->operands_count > 2)
        return cli_refuse_surplus(cli, cli->operands[2]);
    enum dfs_status status = tree_options_check(cli, &get->tree, get->is_recursive);

    if (status != DFS_OK)
        return status;
    if (get->is_recursive)
        return get_folder(get);
    if (get->how.version != 0 && cli->operands_count > 2)
        return cli_bad_usage(cli, "--version cannot be used with several paths");
    status = collect(cli, &get->files);
    if (status != DFS_OK)
        return status;
    return get_files(get);
}

static void close_get(void *given)
{
    struct get *get = given;

    transfer_close(&get->files);
    patterns_close(&get->tree.patterns);
}

CLI_COMMAND_WITH(get, run_get, get, options, .required = {"argument PATH", "argument LOCAL"}, .optional = CLI_ANY,
                 .close = close_get);
