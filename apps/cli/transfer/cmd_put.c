/* dfs put: local files, directories or standard input into the cluster. */
#include "apps/cli/calls.h"
#include "apps/cli/files/beside.h"
#include "apps/cli/files/entry.h"
#include "apps/cli/transfer/tree_options.h"
#include "apps/cli/transfer/overwrites.h"
#include "apps/cli/transfer/transfer.h"
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define GROUP_PRECONDITION (TREE_GROUP_MODE + 1)

struct put {
    bool is_recursive;
    int ack, durability; /* the words are in the order of their enums */
    struct dfs_put_options how;
    struct tree_options tree;

    struct cli *cli;
    struct transfer files, outcomes; /* the latter has only counts, of the files in the trees too */
    struct transfer trees;           /* directories, and files that need the tree engine */
    struct transfer names;           /* all files that are known before the upload */
    struct transfer_left_out devices;
    bool nests; /* the sources go below the target, under their own names */
};

static enum dfs_status read_block_size(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    struct dfs_why why;
    int64_t bytes = 0;

    if (dfs_size_parse(value, &bytes, &why) != DFS_OK)
        return cli_bad_usage(cli, "--block-size: %s", why.text);
    if (bytes < DFS_BLOCK_BYTES_MIN || bytes > DFS_BLOCK_BYTES_MAX)
        return cli_bad_usage(cli, "--block-size: %s must be from %s to %s", dfs_quote_text(value).text,
                             dfs_size_text(DFS_BLOCK_BYTES_MIN).text, dfs_size_text(DFS_BLOCK_BYTES_MAX).text);
    *(uint32_t *)field = (uint32_t)bytes;
    return DFS_OK;
}

static_assert(DFS_ACK_ALL == 1 && DFS_ACK_QUORUM == 2 && DFS_ACK_AVAILABLE == 3);

static const struct cli_option options[] = {
    CLI_FLAG(put, is_recursive, "recursive", 'r', "upload directories recursively"),
    CLI_WORD(put, ack, "all|quorum|available", "ack", 0, "all|quorum|available",
             "wait for all replicas, a majority, or all but absent ones; default: the cluster's setting"),
    TRANSFER_DURABILITY(put, "async: acknowledge before the data is synced to disk; default: the cluster's setting"),
    CLI_FLAG(put, how.if_absent, "if-absent", 0, "fail if the path already exists", .group = GROUP_PRECONDITION),
    CLI_VERSION(put, how.if_version, "if-version", 0, "ID",
                "fail unless the stored file currently has this version number", .group = GROUP_PRECONDITION),
    CLI_READ(put, how.block_bytes, uint32_t, read_block_size, "block-size", 0, "SIZE",
             "block size, such as 4MB; default: chosen by the cluster"),
    CLI_FLAG(put, how.growing, "growing", 0,
             "allow files, such as logs, to grow during the upload; the added data is not stored"),
    CLI_PARALLEL,
    TREE_OPTIONS(put),
    CLI_FLAG(put, tree.repairs, "repair", 0, "with -r: replace only the stored files that have lost blocks"),
};

/* Which local file gets which path --------------------------------------------------------------------------------- */

/* For the progress bar. */
static uint64_t size_of(const char *path)
{
    struct stat stat_of;

    return stat(path, &stat_of) == 0 && S_ISREG(stat_of.st_mode) ? (uint64_t)stat_of.st_size : DFS_SIZE_UNKNOWN;
}

static void note_file(struct tree_run *run, const struct dfs_sync_report *report)
{
    char paths[2][DFS_TREE_PATH_BYTES];

    if (report->news == DFS_SYNC_ADDED && !dfs_tree_is_directory(report->path))
        (void)transfer_add(run->ctx, dfs_tree_path(run->policy.trees[DFS_SOURCE].path, report->path, paths[0]),
                           dfs_tree_path(run->shown, report->path, paths[1]), 0);
}

static bool contains_another(const struct transfer_file *directory, const struct transfer *others)
{
    for (size_t i = 0; i < others->count; i++) {
        if (&others->files[i] != directory && dfs_tree_contains(directory->path, others->files[i].path))
            return true;
    }
    return false;
}

/* Directories with overlapping targets are merged, unless two of their files collide. */
static enum dfs_status check_overlap(struct put *put)
{
    bool overlaps = false;

    for (size_t i = 0; i < put->trees.count; i++) {
        const struct transfer_file *tree = &put->trees.files[i];

        overlaps |= tree->bytes == 0 && (contains_another(tree, &put->trees) || contains_another(tree, &put->files));
    }
    if (overlaps && put->tree.deletes)
        return cli_bad_usage(put->cli, "with --delete, each directory needs a target of its own");
    for (size_t i = 0; overlaps && i < put->trees.count; i++)
        (void)tree_run(
            &(struct tree_run){{{{DFS_SITE_LOCAL, .path = put->trees.files[i].local}}, .mode = DFS_SYNC_LIST},
                               {&put->cli->session, nullptr},
                               .shown = put->trees.files[i].path,
                               .is_quiet = true,
                               .report = note_file,
                               .ctx = &put->names});
    return transfer_check_names(put->cli, &put->names, false);
}

/* "." and ".." are no names to store under: the files in them go right below the path. */
static bool has_name(const char *base)
{
    return base[0] != '\0' && strcmp(base, ".") != 0 && strcmp(base, "..") != 0;
}

/* As with rsync, patterns see a directory's own name if it is stored under that name, and was typed without a slash. */
static const char *top_of(const struct put *put, const char *local, char ret_top[PATH_MAX])
{
    DFS_OWNED char *base = dfs_path_base(local);

    ret_top[0] = '\0';
    if (put->nests && has_name(base) && !dfs_tree_is_directory(local))
        (void)snprintf(ret_top, PATH_MAX, "%s/", base);
    return ret_top;
}

static bool is_excluded(const struct put *put, const char *local)
{
    DFS_OWNED char *base = dfs_path_base(local);
    char top[PATH_MAX];
    const char *name = base;

    if (dfs_directory_exists(local))
        name = top_of(put, local, top);
    return name[0] != '\0' && patterns_exclude(&put->tree.patterns, name);
}

static enum dfs_status add_source(struct put *put, const char *local, const char *path)
{
    DFS_OWNED char *base = dfs_path_base(local);
    const bool is_input = strcmp(local, "-") == 0;
    const bool is_directory = !is_input && dfs_directory_exists(local);
    const bool is_nested = put->nests && has_name(base);
    const char *name = "";
    char room[PATH_MAX];
    char target[DFS_TREE_PATH_BYTES];

    if (is_input && put->nests)
        return cli_bad_usage(put->cli, "to upload standard input, the target must be the path of a file, not \"%s\"",
                             dfs_quote_text(path).text);
    if (is_directory && !put->is_recursive)
        return cli_bad_usage(put->cli, "%s is a directory; use -r to upload it", dfs_quote_text(local).text);
    if (is_nested) /* A name that is too long stays as it is, and fails when it is stored. */
        name = dfs_path_escape(base, room) ? room : base;
    (void)dfs_tree_path(path, name, target);
    const uint64_t bytes = size_of(local);
    const bool keeps_xattrs =
        put->is_recursive && !is_input && bytes != DFS_SIZE_UNKNOWN && listxattr(local, nullptr, 0) > 0;

    if (is_directory || keeps_xattrs || tree_options_any(&put->tree)) {
        const char *source = local;

        if (!is_directory && realpath(local, room) != nullptr)
            source = room;
        transfer_add(&put->trees, source, target, !is_directory)->is_nested = is_nested;
    } else {
        transfer_add(&put->files, local, target, bytes);
    }
    if (!is_directory)
        transfer_add(&put->names, local, target, 0);
    return DFS_OK;
}

/* Names the targets as cp does: several files, or a path that ends in "/", go below the path under their own names. */
static enum dfs_status collect(struct put *put)
{
    const struct cli *cli = put->cli;
    const int locals = cli->operands_count - 1;
    const char *typed = cli->operands[locals];
    const char *path = cli_path(typed);
    char folder[DFS_PATH_BYTES_MAX + 1];
    enum dfs_status status;

    /* With -r, "." is more likely the operand of a get, and --delete would then empty the cluster. */
    if (!put->is_recursive && (strcmp(typed, ".") == 0 || strcmp(typed, "./") == 0))
        path = "";
    const bool is_folder = path[0] == '\0' || path[strlen(path) - 1] == '/';

    if (is_folder) {
        status = cli_take_folder(cli, path, folder);
        path = folder;
    } else {
        status = cli_take_path(cli, path, &path);
    }
    put->nests = locals > 1 || is_folder;
    for (int i = 0; i < locals && status == DFS_OK; i++) {
        if (put->tree.patterns.count == 0 || !is_excluded(put, cli->operands[i]))
            status = add_source(put, cli->operands[i], path);
    }
    if (status != DFS_OK)
        return status;
    return transfer_check_names(cli, &put->names, false);
}

/* Uploading -------------------------------------------------------------------------------------------------------- */

static void store(struct transfer_job *job, const struct dfs_put_options *how)
{
    const struct transfer_file *file = job->file;
    struct cli_job *call = &job->job;

    if (strcmp(file->local, "-") == 0)
        call->id = lib_start_put_descriptor(job->dfs, STDIN_FILENO, "-", file->path, how, cli_job_done, call);
    else
        call->id = dfs_start_put_file(job->dfs, file->local, file->path, how, cli_job_done, call);
}

/* A new file that comes from a pipe has the mode and owner that the shell would give one. */
static void looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct put *put = job->ctx;
    const struct dfs_attributes usual = entry_new(0666);
    struct dfs_put_options how = put->how;

    if (result->fault.status == DFS_NOT_FOUND || result->entry.is_folder)
        how.attributes = &usual;
    if (result->fault.status == DFS_UNREACHABLE || result->fault.status == DFS_TIMEOUT)
        cli_job_done(ctx, result);
    else
        store(job, &how);
}

static enum dfs_status start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct put *put = ctx;

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->dfs = session->dfs;
    job->ctx = ctx;
    if (job->file->bytes == DFS_SIZE_UNKNOWN)
        job->job.id = dfs_start_stat(job->dfs, job->file->path, 0, looked, &job->job);
    else
        store(job, &put->how);
    return DFS_OK;
}

static void print_file(const struct put *put, const char *path, const struct dfs_result *result, uint64_t ms)
{
    const struct dfs_entry *entry = &result->entry;
    const bool is_file = entry->kind != DFS_KIND_LINK && entry->special == 0;
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    if (put->cli->json && is_file)
        cli_print_json_line(json_pack("{s:s, s:o*, s:o, s:o, s:o, s:o, s:o}", "path", path, "file",
                                      cli_json_file(result), "version", cli_json_number(entry->version), "size",
                                      cli_json_number(result->count), "blocks", cli_json_number(entry->blocks),
                                      "replicas_durable", cli_json_number(result->copies), "ms", cli_json_number(ms)));
    else if (put->cli->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:o, s:s*, s:o}", "path", path, "version",
                                      cli_json_number(entry->version), "size", cli_json_number(result->count), "blocks",
                                      cli_json_number(entry->blocks), "kind", entry_kind_name(entry), "ms",
                                      cli_json_number(ms)));
    else if (is_file && result->copies == 0 && tree_options_any(&put->tree))
        (void)printf("%s  version %llu, %s, %llu ms\n", cli_shown(path, shown), (unsigned long long)entry->version,
                     cli_size(result->count, size), (unsigned long long)ms);
    else if (is_file)
        (void)printf("%s  version %llu, %s in %u block%s, %u durable replica%s, %llu ms\n", cli_shown(path, shown),
                     (unsigned long long)entry->version, cli_size(result->count, size), entry->blocks,
                     cli_plural(entry->blocks), result->copies, cli_plural(result->copies), (unsigned long long)ms);
    else
        (void)printf("%s  %s, %llu ms\n", cli_shown(path, shown), entry_kind_name(entry), (unsigned long long)ms);
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    print_file(ctx, job->file->path, &job->job.result, ms);
}

static void entry_done(struct tree_run *run, const struct dfs_sync_report *report)
{
    struct put *put = run->ctx;
    const uint8_t kind = report->source->item.kind;
    const struct dfs_result result = tree_result(&report->stored, report->replicas);
    char path[DFS_TREE_PATH_BYTES];

    if (report->news == DFS_SYNC_OMITTED && report->status == DFS_REFUSED && kind == DFS_KIND_DEVICE) {
        put->devices.count++;
    } else if (report->news == DFS_SYNC_OMITTED) {
        put->outcomes.failed++;
        put->outcomes.changed += report->reason == DFS_REASON_SOURCE_CHANGED;
    } else if (report->news <= DFS_SYNC_MODIFIED && kind != DFS_KIND_FOLDER && dfs_output_is_open()) {
        put->outcomes.done++;
        print_file(put, dfs_tree_path(run->shown, report->path, path), &result, report->took_ns / DFS_MILLISECONDS);
    }
}

/* The answer is no if only devices and the like were left out. */
static enum dfs_status put_tree(struct put *put, const struct transfer_file *tree)
{
    const struct dfs_put_options *how = &put->how;
    struct tree_run run = {{{{DFS_SITE_LOCAL, .path = tree->local}, {DFS_SITE_FIRST, .path = tree->path}},
                            .put = {.ack = how->ack,
                                    .durability = how->durability,
                                    .precondition = DFS_IF_ANY,
                                    .if_version = how->if_version,
                                    .block_size_bytes = how->block_bytes},
                            .is_file = tree->bytes != 0,
                            .nests = tree->is_nested},
                           {&put->cli->session, nullptr},
                           "PUT",
                           tree->path,
                           .json = put->cli->json,
                           .grows = how->growing,
                           .report = entry_done,
                           .ctx = put};
    const struct dfs_sync_view *view = &run.view;
    char top[PATH_MAX];

    if (how->if_absent)
        run.policy.put.precondition = DFS_IF_ABSENT;
    else if (how->if_version != 0)
        run.policy.put.precondition = DFS_IF_VERSION;
    const enum dfs_status status = tree_options_run(&run, &put->tree, top_of(put, tree->local, top));

    if (view->status != DFS_OK && view->status != DFS_REFUSED && view->entries_planned > view->entries_done)
        put->outcomes.count += view->entries_planned - view->entries_done;
    if (view->status == DFS_OK && view->counts[DFS_SYNC_OMITTED] > 0 && put->outcomes.failed == 0 && !run.lists)
        return CLI_ANSWER_NO;
    return status;
}

static enum dfs_status put_all(struct put *put)
{
    struct cli_session *session = &put->cli->session;
    struct transfer *outcomes = &put->outcomes;
    enum dfs_status worst = DFS_OK;

    for (size_t i = 0; i < put->trees.count; i++)
        worst = cli_worse(worst, session->cancelled ? DFS_ABORTED : put_tree(put, &put->trees.files[i]));
    worst = cli_worse(worst, transfer_run(session, &put->files, start_file, file_done, put, !put->cli->json));
    beside_check(session, &put->files);
    if (isatty(STDERR_FILENO) == 1) /* for a job that may only write, each lookup would be audited as denied */
        beside_check_parent(session, &put->files);
    outcomes->count += outcomes->done + outcomes->failed + put->files.count;
    outcomes->done += put->files.done;
    outcomes->failed += put->files.failed;
    outcomes->changed += put->files.changed;
    transfer_say_missing(outcomes, "put", "stored", &put->devices, 1);
    return worst;
}

/* With -r, files get their owners as part of an import. */
static enum dfs_status check_owners(struct put *put)
{
    const char *target = put->cli->operands[put->cli->operands_count - 1];

    if (put->is_recursive || put->how.if_absent || put->tree.is_forced)
        return DFS_OK;
    const enum dfs_status status = overwrites_check_put(&put->cli->session, &put->files, target + strspn(target, "/"));

    if (put->files.failed > 0)
        transfer_say_missing(&put->files, "put", "stored", &put->devices, 1);
    return status;
}

static enum dfs_status run_put(struct cli *cli, struct put *put)
{
    char what[TRANSFER_WHAT_BYTES] = "PUT ";
    enum dfs_status status = tree_options_check(cli, &put->tree, put->is_recursive);

    put->cli = cli;
    put->devices.why = "devices";
    put->how.size = sizeof put->how;
    put->how.ack = (enum dfs_ack)put->ack;
    put->how.durability = (enum dfs_durability)put->durability;
    if (status == DFS_OK)
        status = collect(put);
    if (put->files.count > 0)
        (void)snprintf(what, sizeof what, "PUT %s", put->files.files[0].path);
    if (status == DFS_OK)
        status = cli_connect(cli, what);
    if (status == DFS_OK)
        status = check_overlap(put);
    if (status == DFS_OK)
        status = check_owners(put);
    if (status != DFS_OK)
        return status;
    return put_all(put);
}

static void close_put(void *given)
{
    struct put *put = given;

    transfer_close(&put->files);
    transfer_close(&put->trees);
    transfer_close(&put->names);
    patterns_close(&put->tree.patterns);
}

CLI_COMMAND_WITH(put, run_put, put, options, .required = {"argument LOCAL", "argument PATH"}, .optional = CLI_ANY,
                 .close = close_put);
