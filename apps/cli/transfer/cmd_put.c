/* dfs put: local files, directories or standard input into the cluster. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/entry.h"
#include "apps/cli/transfer/tree_options.h"
#include "apps/cli/transfer/overwrites.h"
#include "apps/cli/transfer/transfer.h"
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

enum {
    PUT_RECURSIVE,
    PUT_ACK,
    PUT_DURABILITY,
    PUT_IF_ABSENT,
    PUT_IF_VERSION,
    PUT_BLOCK_SIZE,
    PUT_GROWING,
    PUT_PARALLEL,
    PUT_TREE,
};

static const struct dfs_option put_list[] = {
    [PUT_RECURSIVE] = {"recursive", 'r', NULL, "upload directories recursively"},
    [PUT_ACK] = {"ack", 0, "all|quorum|available",
                 "wait for all replicas, a majority, or all but absent ones; default: the cluster's setting"},
    [PUT_DURABILITY] = {"durability", 0, "sync|async",
                        "async: acknowledge before the data is synced to disk; default: the cluster's setting"},
    [PUT_IF_ABSENT] = {"if-absent", 0, NULL, "fail if the path already exists"},
    [PUT_IF_VERSION] = {"if-version", 0, "ID", "fail unless the stored file currently has this version number"},
    [PUT_BLOCK_SIZE] = {"block-size", 0, "SIZE", "block size, such as 4MB; default: chosen by the cluster"},
    [PUT_GROWING] = {"growing", 0, NULL,
                     "allow files, such as logs, to grow during the upload; the added data is not stored"},
    [PUT_PARALLEL] = CLI_OPTION_PARALLEL,
    TREE_OPTIONS,
    {"repair", 0, NULL, "with -r: replace only the stored files that have lost blocks"},
    CLI_OPTIONS,
};

struct put {
    struct transfer files, outcomes; /* the latter has only counts, of the files in the trees too */
    struct transfer trees;           /* directories, and files that need the tree engine */
    struct transfer names;           /* all files that are known before the upload */
    struct transfer_left_out devices;
    struct tree_options tree;
    bool nests; /* the sources go below the target, under their own names */
    struct dfs_put_options how;
    bool recursive;
    bool json;
};

/* Options ---------------------------------------------------------------------------------------------------------- */

static enum dfs_status take_option(struct put *put, struct cli *cli, int at)
{
    const char *value = cli->options.value;
    struct dfs_why why;
    int64_t number = 0;
    int word = 0;
    enum dfs_status rc;

    switch (at) {
    case PUT_RECURSIVE:
        put->recursive = true;
        return DFS_OK;
    case PUT_ACK:
        rc = cli_read_word(cli, "ack", "all|quorum|available", &word);
        put->how.ack = (enum dfs_ack)(DFS_ACK_ALL + word);
        return rc;
    case PUT_DURABILITY:
        rc = cli_read_word(cli, "durability", "sync|async", &word);
        put->how.durability = word == 1 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
        return rc;
    case PUT_IF_ABSENT:
        put->how.if_absent = true;
        put->how.if_version = 0;
        return DFS_OK;
    case PUT_IF_VERSION:
        put->how.if_absent = false;
        return cli_read_version(cli, "if-version", &put->how.if_version);
    case PUT_BLOCK_SIZE:
        if (dfs_size_parse(value, &number, &why) != DFS_OK)
            return cli_bad_usage(cli, "--block-size: %s", why.text);
        if (number < DFS_BLOCK_BYTES_MIN || number > DFS_BLOCK_BYTES_MAX)
            return cli_bad_usage(cli, "--block-size: %s must be from %s to %s", dfs_quote_text(value).text,
                                 dfs_size_text(DFS_BLOCK_BYTES_MIN).text, dfs_size_text(DFS_BLOCK_BYTES_MAX).text);
        put->how.block_bytes = (uint32_t)number;
        return DFS_OK;
    case PUT_GROWING:
        put->how.growing = true;
        return DFS_OK;
    case PUT_PARALLEL:
        return cli_read_parallel(cli);
    default:
        return tree_options_take(cli, &put->tree, at - PUT_TREE);
    }
}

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

/* Directories with overlapping targets are merged, unless two of their files collide. Returns -1, or the exit code. */
static enum dfs_status check_overlap(struct put *put, const struct cli *cli, struct cli_session *session)
{
    struct transfer *names = &put->names;
    bool overlaps = false;

    for (size_t i = 0; i < put->trees.count; i++)
        for (size_t k = 0; put->trees.files[i].bytes == 0 && k < put->trees.count + put->files.count; k++)
            overlaps |= k != i &&
                        dfs_tree_contains(
                            put->trees.files[i].path,
                            (k < put->trees.count ? put->trees.files[k] : put->files.files[k - put->trees.count]).path);
    if (overlaps && (put->tree.given & 1u << TREE_DELETE) != 0)
        return cli_bad_usage(cli, "with --delete, each directory needs a target of its own");
    for (size_t i = 0; overlaps && i < put->trees.count; i++)
        (void)tree_run(
            &(struct tree_run){{{{DFS_SITE_LOCAL, .path = put->trees.files[i].local}}, .mode = DFS_SYNC_LIST},
                               {session, NULL},
                               .shown = put->trees.files[i].path,
                               .is_quiet = true,
                               .report = note_file,
                               .ctx = names});
    return transfer_check_names(cli, names, false);
}

/* "." and ".." are no names to store under: the files in them go right below the path. */
static bool has_name(const char *base)
{
    return base[0] != '\0' && strcmp(base, ".") != 0 && strcmp(base, "..") != 0;
}

/* As with rsync, patterns see a directory's own name if it is stored under that name, and was typed without a slash. */
static const char *top_of(const struct put *put, const char *local, char ret_top[PATH_MAX])
{
    char *base = dfs_path_base(local);
    const bool is_named = put->nests && has_name(base) && !dfs_tree_is_directory(local);

    (void)snprintf(ret_top, PATH_MAX, "%s%s", is_named ? base : "", is_named ? "/" : "");
    dfs_free(base);
    return ret_top;
}

static bool is_excluded(const struct put *put, const char *local)
{
    char *base = dfs_path_base(local);
    char top[PATH_MAX];
    const char *name = dfs_directory_exists(local) ? top_of(put, local, top) : base;
    const bool is_excluded = name[0] != '\0' && patterns_exclude(&put->tree.patterns, name);

    dfs_free(base);
    return is_excluded;
}

/* Names the targets as cp does: several files, or a path that ends in "/", go below the path under their own names.
 * Returns -1, or the exit code. */
static enum dfs_status collect(struct put *put, const struct cli *cli)
{
    const int locals = cli->operands_count - 1;
    const char *typed = cli->operands[locals];
    /* With -r, "." is more likely the operand of a get, and --delete would then empty the cluster. */
    const bool is_top = !put->recursive && (strcmp(typed, ".") == 0 || strcmp(typed, "./") == 0);
    const char *path = is_top ? "" : cli_path(typed);
    const size_t bytes = strlen(path);
    const bool is_folder = bytes == 0 || path[bytes - 1] == '/';
    const bool is_below = locals > 1 || is_folder;
    char folder[DFS_PATH_BYTES_MAX + 1];
    enum dfs_status rc = is_folder ? cli_take_folder(cli, path, folder) : cli_take_path(cli, path, &path);

    if (is_folder && rc == DFS_OK)
        path = folder;
    put->nests = is_below;
    for (int i = 0; i < locals && rc == DFS_OK; i++) {
        const char *local = cli->operands[i];

        if (put->tree.patterns.count > 0 && is_excluded(put, local))
            continue;
        const bool is_input = strcmp(local, "-") == 0;
        char *base = dfs_path_base(local);
        const bool is_directory = !is_input && dfs_directory_exists(local);
        char name[PATH_MAX];
        char target[DFS_TREE_PATH_BYTES];

        /* A name that is too long stays as it is, and fails when it is stored. */
        (void)dfs_tree_path(path,
                            !is_below || !has_name(base)  ? ""
                            : dfs_path_escape(base, name) ? name
                                                          : base,
                            target);
        if (is_input && is_below)
            rc = cli_bad_usage(cli, "to upload standard input, the target must be the path of a file, not \"%s\"",
                               dfs_quote_text(path).text);
        else if (is_directory && !put->recursive)
            rc = cli_bad_usage(cli, "%s is a directory; use -r to upload it", dfs_quote_text(local).text);
        else if (is_directory || put->tree.given != 0 ||
                 (put->recursive && !is_input && size_of(local) != DFS_SIZE_UNKNOWN && listxattr(local, NULL, 0) > 0))
            transfer_add(&put->trees, !is_directory && realpath(local, name) != NULL ? name : local, target,
                         !is_directory)
                ->is_nested = is_below && has_name(base);
        else
            transfer_add(&put->files, local, target, size_of(local));
        if (!is_directory)
            transfer_add(&put->names, local, target, 0);
        dfs_free(base);
    }
    return rc == DFS_OK ? transfer_check_names(cli, &put->names, false) : rc;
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

    if (put->json)
        cli_print_json_line(json_pack(
            "{s:s, s:o*, s:o, s:o, s:o, s:o*, s:s*, s:o}", "path", path, "file", is_file ? cli_json_file(result) : NULL,
            "version", cli_json_number(entry->version), "size", cli_json_number(result->count), "blocks",
            cli_json_number(entry->blocks), "replicas_durable", is_file ? cli_json_number(result->copies) : NULL,
            "kind", is_file ? NULL : entry_kind_name(entry), "ms", cli_json_number(ms)));
    else if (is_file && result->copies == 0 && put->tree.given != 0)
        (void)printf("%s  version %llu, %s, %llu ms\n", cli_shown(path, shown), (unsigned long long)entry->version,
                     cli_size(result->count, size), (unsigned long long)ms);
    else if (is_file)
        (void)printf("%s  version %llu, %s in %u block%s, %u durable replica%s, %llu ms\n", cli_shown(path, shown),
                     (unsigned long long)entry->version, cli_size(result->count, size), entry->blocks,
                     entry->blocks == 1 ? "" : "s", result->copies, result->copies == 1 ? "" : "s",
                     (unsigned long long)ms);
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
        put->outcomes.changed += strcmp(report->words, TREE_CHANGED_WORDS) == 0;
    } else if (report->news <= DFS_SYNC_MODIFIED && kind != DFS_KIND_FOLDER && dfs_output_is_open()) {
        put->outcomes.done++;
        print_file(put, dfs_tree_path(run->shown, report->path, path), &result, report->took_ns / DFS_MILLISECONDS);
    }
}

/* Returns the exit code, which is 1 if only devices and the like were left out. */
static enum dfs_status put_tree(struct put *put, struct cli_session *session, const struct transfer_file *tree)
{
    const struct dfs_put_options *how = &put->how;
    struct tree_run run = {{{{DFS_SITE_LOCAL, .path = tree->local}, {DFS_SITE_FIRST, .path = tree->path}},
                            .put = {.ack = how->ack,
                                    .durability = how->durability,
                                    .precondition = how->if_absent         ? DFS_IF_ABSENT
                                                    : how->if_version != 0 ? DFS_IF_VERSION
                                                                           : DFS_IF_ANY,
                                    .if_version = how->if_version,
                                    .block_size_bytes = how->block_bytes},
                            .is_file = tree->bytes != 0,
                            .nests = tree->is_nested},
                           {session, NULL},
                           "PUT",
                           tree->path,
                           .json = put->json,
                           .grows = how->growing,
                           .report = entry_done,
                           .ctx = put};
    char top[PATH_MAX];
    const enum dfs_status rc = tree_options_run(&run, &put->tree, top_of(put, tree->local, top));

    if (run.view.status != DFS_OK && run.view.status != DFS_REFUSED && run.view.entries_planned > run.view.entries_done)
        put->outcomes.count += run.view.entries_planned - run.view.entries_done;
    return run.view.status == DFS_OK && run.view.counts[DFS_SYNC_OMITTED] > 0 && put->outcomes.failed == 0 && !run.lists
               ? CLI_ANSWER_NO
               : rc;
}

static enum dfs_status put_all(struct put *put, struct cli_session *session)
{
    struct transfer *outcomes = &put->outcomes;
    enum dfs_status worst = DFS_OK;

    for (size_t i = 0; i < put->trees.count; i++)
        worst = cli_worse(worst, session->cancelled ? DFS_ABORTED : put_tree(put, session, &put->trees.files[i]));
    worst = cli_worse(worst, transfer_run(session, &put->files, start_file, file_done, put, !put->json));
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

/* Returns -1, or the exit code. With -r, files get their owners as part of an import. */
static enum dfs_status check_owners(struct put *put, const struct cli *cli, struct cli_session *session)
{
    const bool may_replace = !put->recursive && !put->how.if_absent && (put->tree.given & 1u << TREE_FORCE) == 0;
    const char *target = cli->operands[cli->operands_count - 1];
    const enum dfs_status rc =
        may_replace ? overwrites_check_put(session, &put->files, target + strspn(target, "/")) : DFS_OK;

    if (put->files.failed > 0)
        transfer_say_missing(&put->files, "put", "stored", &put->devices, 1);
    return rc != DFS_OK ? rc : DFS_OK;
}

static enum dfs_status run_command(struct put *put, int argc, char **argv)
{
    struct cli_session session;
    char what[TRANSFER_WHAT_BYTES];
    struct cli cli;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "put", put_list, sizeof put_list / sizeof put_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        rc = take_option(put, &cli, at);
        if (rc != DFS_OK)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    put->json = cli.json;
    rc = cli_check_arguments(&cli, 2, INT32_MAX, cli.operands_count == 0 ? "argument LOCAL" : "argument PATH");
    if (rc != DFS_OK || (rc = tree_options_check(&cli, &put->tree, put->recursive)) != DFS_OK)
        return rc;
    rc = collect(put, &cli);
    (void)snprintf(what, sizeof what, "PUT %s", put->files.count > 0 ? put->files.files[0].path : "");
    if (rc == DFS_OK && (rc = cli_session_open(&session, &cli, true, what)) == DFS_OK) {
        rc = check_overlap(put, &cli, &session);
        rc = rc == DFS_OK ? check_owners(put, &cli, &session) : rc;
        rc = rc == DFS_OK ? put_all(put, &session) : rc;
        cli_session_close(&session);
    }
    return rc;
}

enum dfs_status cli_put(int argc, char **argv)
{
    struct put put = {.devices = {0, "devices"}, .how = {.size = sizeof put.how}};
    const enum dfs_status rc = run_command(&put, argc, argv);

    transfer_close(&put.files);
    transfer_close(&put.trees);
    transfer_close(&put.names);
    patterns_close(&put.tree.patterns);
    return rc;
}
