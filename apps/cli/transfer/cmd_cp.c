/* dfs cp: copies of files and directories within the cluster. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/paths.h"
#include "apps/cli/snapshot/subject.h"
#include "apps/cli/transfer/transfer.h"

#include <stdio.h>
#include <string.h>

struct cp {
    bool is_recursive, shares_all, is_exact, is_forced;
    int durability;
    struct dfs_put_options how;

    struct cli *cli;
    struct transfer transfer; /* a file's `local` is the path of its source */
    struct transfer directories;
};

static const struct cli_option options[] = {
    CLI_FLAG(cp, is_recursive, "recursive", 'r', "copy directories, with all attributes and hard links"),
    CLI_FLAG(cp, shares_all, "share-all", 0,
             "also share partly used blocks, which reveals their overwritten bytes to readers of the copy"),
    CLI_FLAG(cp, is_exact, "exact", 0,
             "with -r: also remove what the source lacks, and set the attributes of existing directories"),
    CLI_FLAG(cp, how.if_absent, "if-absent", 0, "fail if the target already exists"),
    TRANSFER_DURABILITY(cp, "async: also share data that is not synced to disk; default: the cluster's setting"),
    CLI_FLAG(cp, is_forced, "force", 0,
             "with -r: continue although the copy looks like a mistake, as with --exact and an empty source"),
    CLI_PARALLEL,
};

/* `target` ends in '/' if the copy goes into that directory. */
static enum dfs_status add_file(struct cp *cp, const char *typed, const char *target)
{
    char to_path[PATHS_TARGET_BYTES];
    const char *path;

    if (typed[0] != '\0' && typed[strlen(typed) - 1] == '/')
        return cli_bad_usage(cp->cli, "\"%s\" ends in a slash; name a file, or copy a directory with -r",
                             dfs_quote_text(typed).text);
    enum dfs_status status = cli_take_path(cp->cli, typed, &path);

    if (status == DFS_OK)
        status = paths_target(cp->cli, target, path, to_path);
    if (status != DFS_OK)
        return status;
    if (strcmp(path, to_path) == 0)
        return cli_bad_usage(cp->cli, "\"%s\" is both the source and the target", dfs_quote_text(path).text);
    (void)transfer_add(&cp->transfer, path, to_path, DFS_SIZE_UNKNOWN);
    return DFS_OK;
}

static bool is_out_of_reach(enum dfs_status status)
{
    return status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_ABORTED;
}

/* As add_file, for what may be a directory. With "DIR/.", its contents go into the target itself, as with cp. */
static enum dfs_status add_any(struct cp *cp, char *typed, const char *target)
{
    const size_t bytes = strlen(typed);
    const bool is_contents = bytes >= 2 && strcmp(typed + bytes - 2, "/.") == 0;
    char path[DFS_PATH_BYTES_MAX + 1];
    char to_path[PATHS_TARGET_BYTES];

    if (bytes == 0)
        return add_file(cp, typed, target);
    if (is_contents)
        typed[bytes - 1] = '\0';
    enum dfs_status status = cli_take_folder(cp->cli, typed, path);

    if (status != DFS_OK)
        return status;
    const struct dfs_fault found = cli_session_find_folder(&cp->cli->session, path);

    if (found.status == DFS_NOT_FOUND && dfs_tree_is_directory(typed))
        return cli_fail("COPY", found.status, "the source does not exist");
    if (found.status != DFS_OK && (is_out_of_reach(found.status) || dfs_tree_is_directory(typed))) {
        (void)fault_set(found.status, "%s", found.words);
        return fault_report("COPY", path);
    }
    if (found.status != DFS_OK)
        return add_file(cp, typed, target);
    if (is_contents || path[0] == '\0')
        status = cli_take_folder(cp->cli, target, to_path);
    else
        status = paths_target(cp->cli, target, path, to_path);
    if (status != DFS_OK)
        return status;
    if (dfs_tree_contains(path, to_path))
        return cli_bad_usage(cp->cli, "cannot copy \"/%s\" into itself; choose a target outside it",
                             dfs_quote_text(path).text);
    if (cp->is_exact && dfs_tree_contains(to_path, path))
        return cli_bad_usage(cp->cli,
                             "--exact needs a source outside the target; for a snapshot, use dfs snapshot restore");
    if (cp->is_exact && tree_is_incomplete(path))
        return cli_bad_usage(cp->cli,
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
        (void)remote_look(&(struct remote){session, nullptr}, (struct dfs_w_past){.tick = 0}, files.files[i].local,
                          DFS_KIND_FILE, &entry);
        (void)transfer_add(entry.state.has_xattrs != 0 ? &cp->directories : &cp->transfer, files.files[i].local,
                           files.files[i].path, DFS_SIZE_UNKNOWN);
    }
    transfer_close(&files);
}

static bool is_only_a_file(struct cli_session *session, const char *path)
{
    struct dfs_tree_entry entry;

    return remote_look(&(struct remote){session, nullptr}, (struct dfs_w_past){.tick = 0}, path, DFS_KIND_ANY,
                       &entry) == DFS_OK &&
           entry.item.kind != DFS_KIND_FOLDER;
}

/* Names the targets as cp does. */
static enum dfs_status collect(struct cp *cp)
{
    struct cli *cli = cp->cli;
    const int sources = cli->operands_count - 1;
    const char *typed = cli->operands[sources];
    char folder[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 2];
    struct dfs_fault found = {.status = DFS_OK};
    enum dfs_status status = cli_take_folder(cli, typed, folder);

    if (status != DFS_OK)
        return status;
    if (typed[0] == '\0')
        return cli_bad_usage(cli, "the target is empty; use / for the top directory");
    if (sources == 1 && typed[strlen(typed) - 1] != '/')
        found = cli_session_find_folder(&cli->session, folder);
    if (is_out_of_reach(found.status))
        return cli_fail("COPY", found.status, found.words);
    (void)snprintf(target, sizeof target, "%s%s", folder, found.status == DFS_OK ? "/" : "");
    for (int i = 0; i < sources && status == DFS_OK; i++) {
        if (cp->is_recursive)
            status = add_any(cp, cli->operands[i], target);
        else
            status = add_file(cp, cli->operands[i], target);
    }
    if (status != DFS_OK)
        return status;
    if ((sources > 1 || cp->directories.count > 0) && is_only_a_file(&cli->session, folder))
        return cli_bad_usage(cli, "the target \"%s\" is a file; name a directory", dfs_quote_text(folder).text);
    return transfer_check_names(cli, &cp->transfer, false);
}

static void on_folder(void *ctx, struct dfs_result *result)
{
    if (result->fault.status == DFS_OK && result->entry.is_folder)
        result->fault =
            (struct dfs_fault){.status = DFS_IS_A_FOLDER, .words = "the source is a directory; to copy it, use -r"};
    else
        result->fault = (struct dfs_fault){.status = DFS_NOT_FOUND, .words = "the source does not exist"};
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
    const unsigned flags = cp->shares_all ? DFS_COPY_SHARE_ALL : 0;

    (void)snprintf(job->what, sizeof job->what, "COPY %s", job->file->local);
    job->dfs = session->dfs;
    job->job.id = dfs_start_copy(job->dfs, job->file->local, job->file->path, flags, &cp->how, on_copied, &job->job);
    return DFS_OK;
}

static void print_file(const struct cp *cp, const char *source, const char *target, const struct dfs_result *result,
                       uint64_t ms)
{
    char path[CLI_SHOWN_BYTES];
    char sizes[2][CLI_SIZE_BYTES];

    if (cp->cli->json)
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

/* With -r, a file that is named itself keeps as much as one in a directory. */
static enum dfs_status copy_tree(const struct cp *cp, const struct transfer_file *tree)
{
    struct dfs_sync_report last = {.path = nullptr};
    struct tree_run run = {
        {{{DFS_SITE_FIRST, .path = tree->local}, {DFS_SITE_FIRST, .path = tree->path}},
         .put = {.durability = cp->how.durability, .precondition = cp->how.if_absent ? DFS_IF_ABSENT : DFS_IF_ANY},
         .spares = cp->is_exact ? DFS_SPARES_NONE : DFS_SPARES_ALL,
         .removes = cp->is_exact && tree->bytes == 0,
         .is_file = tree->bytes != 0,
         .overwrites = true,
         .shares_all = cp->shares_all,
         .weighs_risks = true,
         .nests = tree->is_nested,
         .freezes = true},
        {&cp->cli->session, nullptr},
        "COPY",
        tree->path,
        .json = cp->cli->json,
        .is_forced = cp->is_forced,
        .ctx = &last};
    enum dfs_status status = subject_check_path(&run.remote, tree->local);

    if (status != DFS_OK)
        return status;
    if (run.policy.is_file)
        run.report = keep_report;
    status = tree_run(&run);
    const unsigned long long entries = run.view.seen - 1;
    struct dfs_result result = tree_result(&last.stored, 0);
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    result.copied_bytes = run.view.transferred_bytes;
    if (status != DFS_OK && tree_run_changes(&run) > 0 && !tree_run_lacks_only_buckets(&run))
        (void)fprintf(stderr, "dfs: cp: the copy is incomplete; to finish it, copy \"%s/.\" to \"%s\"\n",
                      dfs_quote_text(tree->local).text, dfs_quote_text(tree->path).text);
    else if (status == DFS_OK && run.policy.is_file)
        print_file(cp, tree->local, tree->path, &result, last.took_ns / DFS_MILLISECONDS);
    else if (status == DFS_OK && run.json)
        cli_print_json_line(json_pack("{s:s, s:s, s:o, s:o}", "path", tree->path, "source", tree->local, "entries",
                                      cli_json_number(entries), "transferred", cli_json_number(result.copied_bytes)));
    else if (status == DFS_OK)
        (void)printf("%s/  %llu entr%s, %s transferred\n", cli_shown(tree->path, shown), entries,
                     entries == 1 ? "y" : "ies", cli_size(result.copied_bytes, size));
    return status;
}

static enum dfs_status copy_all(struct cp *cp)
{
    struct cli_session *session = &cp->cli->session;
    enum dfs_status worst = transfer_run(session, &cp->transfer, start_file, file_done, cp, !cp->cli->json);

    beside_check(session, &cp->transfer);
    beside_check_parent(session, &cp->transfer);
    transfer_say_missing(&cp->transfer, "cp", "copied", nullptr, 0);
    for (size_t i = 0; i < cp->directories.count; i++) {
        if (session->cancelled)
            return cli_worse(worst, DFS_ABORTED);
        worst = cli_worse(worst, copy_tree(cp, &cp->directories.files[i]));
    }
    return worst;
}

static enum dfs_status run_cp(struct cli *cli, struct cp *cp)
{
    cp->cli = cli;
    cp->how.size = sizeof cp->how;
    cp->how.durability = (enum dfs_durability)cp->durability;
    if (cp->is_exact && (!cp->is_recursive || cp->how.if_absent || cli->operands_count > 2))
        return cli_bad_usage(cli, "--exact needs -r and a single source, and cannot be used with --if-absent");
    if (cp->is_forced && !cp->is_recursive)
        return cli_bad_usage(cli, "--force needs -r");
    enum dfs_status status = cli_connect(cli, "COPY");

    if (status == DFS_OK)
        status = collect(cp);
    if (status == DFS_OK && cp->is_recursive)
        find_xattrs(cp, &cli->session);
    if (status == DFS_OK)
        status = copy_all(cp);
    transfer_close(&cp->transfer);
    transfer_close(&cp->directories);
    return status;
}

CLI_COMMAND_WITH(cp, run_cp, cp, options, .required = {"argument SOURCE", "argument TARGET"}, .optional = CLI_ANY);
