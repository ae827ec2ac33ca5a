/* dfs cp: copies of files and directories within the cluster. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/paths.h"
#include "apps/cli/snapshot/subject.h"
#include "apps/cli/transfer/transfer.h"

#include <stdio.h>
#include <string.h>

enum { CP_RECURSIVE, CP_SHARE_ALL, CP_EXACT, CP_IF_ABSENT, CP_DURABILITY, CP_FORCE, CP_PARALLEL };

static const struct dfs_option cp_list[] = {
    [CP_RECURSIVE] = {"recursive", 'r', NULL, "copy directories, with all attributes and hard links"},
    [CP_SHARE_ALL] = {"share-all", 0, NULL,
                      "also share partly used blocks, which reveals their overwritten bytes to readers of the copy"},
    [CP_EXACT] = {"exact", 0, NULL,
                  "with -r: also remove what the source lacks, and set the attributes of existing directories"},
    [CP_IF_ABSENT] = {"if-absent", 0, NULL, "fail if the target already exists"},
    [CP_DURABILITY] = {"durability", 0, "sync|async",
                       "async: also share data that is not synced to disk; default: the cluster's setting"},
    [CP_FORCE] = {"force", 0, NULL,
                  "with -r: continue although the copy looks like a mistake, as with --exact and an empty source"},
    [CP_PARALLEL] = CLI_OPTION_PARALLEL,
    CLI_OPTIONS,
};

/* A file's `local` is the path of its source. */
struct cp {
    struct cli cli;
    struct dfs_put_options how;
    unsigned flags;
    bool is_recursive;
    bool is_exact;
    bool is_forced;
    struct transfer transfer;
    struct transfer directories;
};

static enum dfs_status take_option(struct cp *cp, int at)
{
    int word = 0;
    enum dfs_status rc = DFS_OK;

    if (at == CP_RECURSIVE) {
        cp->is_recursive = true;
    } else if (at == CP_SHARE_ALL) {
        cp->flags |= DFS_COPY_SHARE_ALL;
    } else if (at == CP_EXACT) {
        cp->is_exact = true;
    } else if (at == CP_FORCE) {
        cp->is_forced = true;
    } else if (at == CP_IF_ABSENT) {
        cp->how.if_absent = true;
    } else if (at == CP_DURABILITY) {
        rc = cli_read_word(&cp->cli, "durability", "sync|async", &word);
        cp->how.durability = word == 1 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
    } else {
        rc = cli_read_parallel(&cp->cli);
    }
    return rc;
}

static enum dfs_status refuse_directory(const struct cp *cp, const char *path)
{
    return cli_bad_usage(&cp->cli, "\"%s\" ends in a slash; name a file, or copy a directory with -r",
                         dfs_quote_text(path).text);
}

/* `target` ends in '/' if the copy goes into that directory. Returns -1, or the exit code. */
static enum dfs_status add_file(struct cp *cp, const char *typed, const char *target)
{
    char to_path[PATHS_TARGET_BYTES];
    const char *path;

    if (typed[0] != '\0' && typed[strlen(typed) - 1] == '/')
        return refuse_directory(cp, typed);
    enum dfs_status rc = cli_take_path(&cp->cli, typed, &path);

    if (rc == DFS_OK)
        rc = paths_target(&cp->cli, target, path, to_path);
    if (rc != DFS_OK)
        return rc;
    if (strcmp(path, to_path) == 0)
        return cli_bad_usage(&cp->cli, "\"%s\" is both the source and the target", dfs_quote_text(path).text);
    (void)transfer_add(&cp->transfer, path, to_path, DFS_SIZE_UNKNOWN);
    return DFS_OK;
}

static bool is_out_of_reach(enum dfs_status status)
{
    return status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_ABORTED;
}

/* As add_file, for what may be a directory. With "DIR/.", its contents go into the target itself, as with cp. */
static enum dfs_status add_any(struct cp *cp, struct cli_session *session, char *typed, const char *target)
{
    const size_t bytes = strlen(typed);
    const bool is_contents = bytes >= 2 && strcmp(typed + bytes - 2, "/.") == 0;
    char path[DFS_PATH_BYTES_MAX + 1];
    char to_path[PATHS_TARGET_BYTES];

    if (is_contents)
        typed[bytes - 1] = '\0';
    enum dfs_status rc = bytes > 0 ? cli_take_folder(&cp->cli, typed, path) : add_file(cp, typed, target);

    if (rc != DFS_OK || bytes == 0)
        return rc;
    const struct dfs_fault found = cli_session_find_folder(session, path);

    if (found.status != DFS_OK && (is_out_of_reach(found.status) || dfs_tree_is_directory(typed)))
        return cli_fail("COPY", found.status,
                        found.status == DFS_NOT_FOUND ? "the source does not exist" : found.words);
    if (found.status != DFS_OK)
        return add_file(cp, typed, target);
    rc = is_contents || path[0] == '\0' ? cli_take_folder(&cp->cli, target, to_path)
                                        : paths_target(&cp->cli, target, path, to_path);
    if (rc != DFS_OK)
        return rc;
    if (dfs_tree_contains(path, to_path))
        return cli_bad_usage(&cp->cli, "cannot copy \"/%s\" into itself; choose a target outside it",
                             dfs_quote_text(path).text);
    if (cp->is_exact && dfs_tree_contains(to_path, path))
        return cli_bad_usage(&cp->cli,
                             "--exact needs a source outside the target; for a snapshot, use dfs snapshot restore");
    if (cp->is_exact && tree_is_incomplete(path))
        return cli_bad_usage(&cp->cli,
                             "the source is an incomplete copy of a mirror; omit --exact, and use a new target");
    transfer_add(&cp->directories, path, to_path, 0)->is_nested =
        !is_contents && path[0] != '\0' && dfs_tree_is_directory(target);
    return DFS_OK;
}

/* Moves the files that have extended attributes to the directories, which the tree engine copies. */
static void find_xattrs(struct cp *cp, struct cli_session *session)
{
    struct transfer files = cp->transfer;
    struct dfs_tree_entry entry;

    cp->transfer = (struct transfer){0};
    for (size_t i = 0; i < files.count; i++) {
        (void)remote_look(&(struct remote){session, NULL}, (struct dfs_w_past){.tick = 0}, files.files[i].local,
                          DFS_KIND_FILE, &entry);
        (void)transfer_add(entry.state.has_xattrs != 0 ? &cp->directories : &cp->transfer, files.files[i].local,
                           files.files[i].path, DFS_SIZE_UNKNOWN);
    }
    transfer_close(&files);
}

static bool is_only_a_file(struct cli_session *session, const char *path)
{
    struct dfs_tree_entry entry;

    return remote_look(&(struct remote){session, NULL}, (struct dfs_w_past){.tick = 0}, path, DFS_KIND_ANY, &entry) ==
               DFS_OK &&
           entry.item.kind != DFS_KIND_FOLDER;
}

/* Names the targets as cp does. Returns -1, or the exit code. */
static enum dfs_status collect(struct cp *cp, struct cli_session *session)
{
    const int sources = cp->cli.operands_count - 1;
    const char *typed = cp->cli.operands[sources];
    char folder[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status rc = cli_take_folder(&cp->cli, typed, folder);

    if (rc != DFS_OK)
        return rc;
    if (typed[0] == '\0')
        return cli_bad_usage(&cp->cli, "the target is empty; use / for the top directory");
    const bool is_typed = sources > 1 || typed[strlen(typed) - 1] == '/';
    const struct dfs_fault found =
        is_typed ? (struct dfs_fault){.status = DFS_OK} : cli_session_find_folder(session, folder);

    if (is_out_of_reach(found.status))
        return cli_fail("COPY", found.status, found.words);
    (void)snprintf(target, sizeof target, "%s%s", folder, found.status == DFS_OK ? "/" : "");
    for (int i = 0; i < sources && rc == DFS_OK; i++)
        rc = cp->is_recursive ? add_any(cp, session, cp->cli.operands[i], target)
                              : add_file(cp, cp->cli.operands[i], target);
    if (rc == DFS_OK && (sources > 1 || cp->directories.count > 0) && is_only_a_file(session, folder))
        return cli_bad_usage(&cp->cli, "the target \"%s\" is a file; name a directory", dfs_quote_text(folder).text);
    return rc == DFS_OK ? transfer_check_names(&cp->cli, &cp->transfer, false) : rc;
}

static void on_folder(void *ctx, struct dfs_result *result)
{
    const bool is_folder = result->fault.status == DFS_OK && result->entry.is_folder;

    result->fault = is_folder ? (struct dfs_fault){.status = DFS_IS_A_FOLDER,
                                                   .words = "the source is a directory; to copy it, use -r"}
                              : (struct dfs_fault){.status = DFS_NOT_FOUND, .words = "the source does not exist"};
    cli_job_done(ctx, result);
}

static void on_copied(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);

    if (result->fault.status == DFS_EXISTS)
        result->fault = (struct dfs_fault){.status = DFS_EXISTS, .words = "the target already exists"};
    if (result->fault.status == DFS_NOT_FOUND && result->count > 0)
        result->fault = (struct dfs_fault){.status = DFS_NOT_FOUND, .words = "the source was deleted during the copy"};
    if (result->fault.status == DFS_NOT_FOUND && result->count == 0)
        job->job.id = dfs_start_stat(job->dfs, job->file->local, 0, on_folder, ctx);
    else
        cli_job_done(ctx, result);
}

static enum dfs_status start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct cp *cp = ctx;

    (void)snprintf(job->what, sizeof job->what, "COPY %s", job->file->local);
    job->dfs = session->dfs;
    job->job.id =
        dfs_start_copy(job->dfs, job->file->local, job->file->path, cp->flags, &cp->how, on_copied, &job->job);
    return DFS_OK;
}

static void print_file(const struct cp *cp, const char *source, const char *target, const struct dfs_result *result,
                       uint64_t ms)
{
    char path[CLI_SHOWN_BYTES];
    char sizes[2][CLI_SIZE_BYTES];

    if (cp->cli.json)
        cli_print_json_line(json_pack("{s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "path", target, "source", source, "file",
                                      cli_json_file(result), "version", cli_json_number(result->entry.version), "size",
                                      cli_json_number(result->count), "transferred",
                                      cli_json_number(result->copied_bytes), "ms", cli_json_number(ms)));
    else
        (void)printf("%s  version %llu, %s, %s transferred, %llu ms\n", cli_shown(target, path),
                     (unsigned long long)result->entry.version, cli_size(result->count, sizes[0]),
                     cli_size(result->copied_bytes, sizes[1]), (unsigned long long)ms);
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    print_file(ctx, job->file->local, job->file->path, &job->job.result, ms);
}

static void keep_report(struct tree_run *run, const struct dfs_sync_report *report)
{
    *(struct dfs_sync_report *)run->ctx = *report;
}

/* With -r, a file that is named itself keeps as much as one in a directory. Returns the exit code. */
static enum dfs_status copy_tree(const struct cp *cp, struct cli_session *session, const struct transfer_file *tree)
{
    struct dfs_sync_report last = {.path = NULL};
    struct tree_run run = {
        {{{DFS_SITE_FIRST, .path = tree->local}, {DFS_SITE_FIRST, .path = tree->path}},
         .put = {.durability = cp->how.durability, .precondition = cp->how.if_absent ? DFS_IF_ABSENT : DFS_IF_ANY},
         .spares = cp->is_exact ? DFS_SPARES_NONE : DFS_SPARES_ALL,
         .removes = cp->is_exact && tree->bytes == 0,
         .is_file = tree->bytes != 0,
         .overwrites = true,
         .shares_all = (cp->flags & DFS_COPY_SHARE_ALL) != 0,
         .weighs_risks = true,
         .nests = tree->is_nested,
         .freezes = true},
        {session, NULL},
        "COPY",
        tree->path,
        .json = cp->cli.json,
        .is_forced = cp->is_forced,
        .report = tree->bytes != 0 ? keep_report : NULL,
        .ctx = &last};
    const enum dfs_status rc = subject_check_path(&run.remote, tree->local) ? tree_run(&run) : DFS_EXISTS;
    const unsigned long long entries = run.view.seen - 1;
    struct dfs_result result = tree_result(&last.stored, 0);
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    result.copied_bytes = run.view.transferred_bytes;
    if (rc != DFS_OK && tree_run_changes(&run) > 0 && !tree_run_lacks_only_buckets(&run))
        (void)fprintf(stderr, "dfs: cp: the copy is incomplete; to finish it, copy \"%s/.\" to \"%s\"\n",
                      dfs_quote_text(tree->local).text, dfs_quote_text(tree->path).text);
    else if (rc == DFS_OK && run.policy.is_file)
        print_file(cp, tree->local, tree->path, &result, last.took_ns / DFS_MILLISECONDS);
    else if (rc == DFS_OK && run.json)
        cli_print_json_line(json_pack("{s:s, s:s, s:o, s:o}", "path", tree->path, "source", tree->local, "entries",
                                      cli_json_number(entries), "transferred", cli_json_number(result.copied_bytes)));
    else if (rc == DFS_OK)
        (void)printf("%s/  %llu entr%s, %s transferred\n", cli_shown(tree->path, shown), entries,
                     entries == 1 ? "y" : "ies", cli_size(result.copied_bytes, size));
    return rc;
}

static enum dfs_status copy_all(struct cp *cp, struct cli_session *session)
{
    enum dfs_status worst = transfer_run(session, &cp->transfer, start_file, file_done, cp, !cp->cli.json);

    beside_check(session, &cp->transfer);
    beside_check_parent(session, &cp->transfer);
    transfer_say_missing(&cp->transfer, "cp", "copied", NULL, 0);
    for (size_t i = 0; i < cp->directories.count; i++) {
        const enum dfs_status rc = session->cancelled ? DFS_ABORTED : copy_tree(cp, session, &cp->directories.files[i]);

        worst = cli_worse(worst, rc);
    }
    return worst;
}

enum dfs_status cli_cp(int argc, char **argv)
{
    struct cp cp = {.how = {.size = sizeof cp.how}};
    struct cli_session session;
    int at;
    enum dfs_status rc;

    cli_options_init(&cp.cli, "cp", cp_list, sizeof cp_list / sizeof cp_list[0]);
    while ((at = cli_options_next(&cp.cli, argc, argv)) >= 0) {
        rc = take_option(&cp, at);
        if (rc != DFS_OK)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cp.cli, 2, INT32_MAX, cp.cli.operands_count == 0 ? "argument SOURCE" : "argument TARGET");
    if (rc != DFS_OK)
        return rc;
    if (cp.is_exact && (!cp.is_recursive || cp.how.if_absent || cp.cli.operands_count > 2))
        return cli_bad_usage(&cp.cli, "--exact needs -r and a single source, and cannot be used with --if-absent");
    if (cp.is_forced && !cp.is_recursive)
        return cli_bad_usage(&cp.cli, "--force needs -r");
    rc = cli_session_open(&session, &cp.cli, true, "COPY");
    if (rc != DFS_OK)
        return rc;
    rc = collect(&cp, &session);
    if (rc == DFS_OK && cp.is_recursive)
        find_xattrs(&cp, &session);
    if (rc == DFS_OK)
        rc = copy_all(&cp, &session);
    cli_session_close(&session);
    transfer_close(&cp.transfer);
    transfer_close(&cp.directories);
    return rc;
}
