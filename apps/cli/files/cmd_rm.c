/* dfs rm: files, or a folder with all that is in it. One request for each. */
#include "apps/cli/files/below.h"
#include "apps/cli/transfer/transfer.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/text.h"

#include <stdio.h>
#include <string.h>

struct rm {
    bool recursive;
    bool yes;
    bool force;
    bool dry_run;
};

static const struct cli_option options[] = {
    CLI_FLAG(rm, recursive, "recursive", 'r', "remove directories and their contents, after confirmation"),
    CLI_FLAG(rm, yes, "yes", 0, "with -r: do not ask for confirmation"),
    CLI_FLAG(rm, force, "force", 'f', "ignore missing paths, and ask for confirmation only to remove /"),
    CLI_FLAG(rm, dry_run, "dry-run", 0, "only list what would be removed"),
};

/* With -r, each operand has its own, so that it has its own question and its own command to undo it. */
struct removal {
    struct cli *cli;
    bool dry_run;
    struct transfer files;
    struct transfer folders; /* the innermost first */
    uint64_t *versions;      /* that were removed, for each file; 0: none */
};

static struct removal removal_new(struct cli *cli, const struct rm *given)
{
    static const struct transfer_words words[] = {
        {DFS_IS_A_FOLDER, "is a directory; use -r to remove it with its contents"}, {DFS_OK, nullptr}};

    return (struct removal){
        .cli = cli, .dry_run = given->dry_run, .files = {.words = words, .skips_missing = given->force}};
}

static void removal_close(struct removal *rm)
{
    transfer_close(&rm->files);
    transfer_close(&rm->folders);
    dfs_free(rm->versions);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static void take_version(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_STAT_DONE)
        *(uint64_t *)ctx = ((const struct dfs_m_stat_done *)result->message)->version;
}

static enum dfs_status start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct removal *rm = ctx;

    (void)snprintf(job->what, sizeof job->what, "REMOVE %s", job->file->path);
    if (rm->dry_run)
        cli_session_start(session, &job->job, DFS_CLIENT_STAT,
                          &(struct dfs_m_stat){.path = dfs_text_of(job->file->path)}, take_version,
                          &rm->versions[job->file - rm->files.files]);
    else
        job->job.id = dfs_start_remove(session->dfs, job->file->path, 0, cli_job_done, &job->job);
    return DFS_OK;
}

static void file_done(const struct transfer_job *job, uint64_t, void *ctx)
{
    const struct removal *rm = ctx;
    char shown[CLI_SHOWN_BYTES];
    uint64_t *version = &rm->versions[job->file - rm->files.files];

    if (!rm->dry_run)
        *version = job->job.result.entry.version;
    if (rm->cli->json)
        cli_print_json_line(json_pack("{s:s, s:o}", "path", job->file->path, "version", cli_json_number(*version)));
    else if (rm->dry_run)
        (void)printf("would remove %s\n", cli_shown(job->file->path, shown));
}

/* Folders ---------------------------------------------------------------------------------------------------------- */

/* Unlike dfs_start_remove_folder, this also removes a folder above that exists only because of its contents. */
static enum dfs_status start_folder(struct cli_session *session, struct transfer_job *job, void *)
{
    const struct dfs_m_unlink unlink = {.path = dfs_text_of(job->file->path), .kind = DFS_KIND_FOLDER};

    (void)snprintf(job->what, sizeof job->what, "RMDIR %s", job->file->path);
    cli_session_start(session, &job->job, DFS_CLIENT_UNLINK, &unlink, nullptr, nullptr);
    return DFS_OK;
}

static void add_folders(struct transfer *folders, const struct below *below, const char *folder)
{
    if (below->top.kind != DFS_KIND_FOLDER)
        return;
    folders->gone_is_done = true; /* an implied directory goes with its last file */
    folders->is_bottom_up = true;
    for (size_t i = below->count; i > 0; i--) {
        const char *path = below->entries[i - 1].path;
        char name[DFS_PATH_BYTES_MAX + 1];

        (void)snprintf(name, sizeof name, "%.*s", (int)strlen(path) - 1, path);
        if (below->entries[i - 1].is_folder)
            transfer_add(folders, "", name, 0);
    }
    if (folder[0] != '\0')
        transfer_add(folders, "", folder, 0);
}

static bool is_agreed(struct cli *cli, const char *folder, const struct transfer *files)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];
    uint64_t bytes = 0;

    for (size_t i = 0; i < files->count; i++)
        bytes = cli_size_add(bytes, files->files[i].bytes);
    (void)snprintf(question, sizeof question, "Remove %zu file%s (%s) under %s?", files->count,
                   cli_plural(files->count), cli_size(bytes, size),
                   folder[0] != '\0' ? dfs_quote_text(folder).text : "/ (the entire file system)");
    cli_session_close(&cli->session); /* so that Ctrl-C ends the question */
    return cli_ask(question);
}

/* Takes what is in a folder, after a question unless it is empty. A path without a folder is taken for a file. */
static enum dfs_status take_folder(struct removal *rm, const char *typed, bool yes)
{
    DFS_ASSERT(typed[0] != '\0');
    const bool is_skipped_if_missing = rm->files.skips_missing && typed[strlen(typed) - 1] == '/';
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct below below;
    enum dfs_status status = cli_take_folder(rm->cli, typed, folder);

    if (status == DFS_OK)
        status = cli_connect(rm->cli, "REMOVE");
    if (status != DFS_OK)
        return status;
    status = below_read_folder(&rm->cli->session, folder, &below);
    for (size_t i = 0; i < below.count; i++)
        if (!below.entries[i].is_folder)
            transfer_add(&rm->files, "", below.entries[i].path, below.entries[i].size_bytes);
    add_folders(&rm->folders, &below, folder);
    below_close(&below);
    if (status != DFS_OK)
        return status;
    if (rm->files.count > 0 && !yes && !is_agreed(rm->cli, folder, &rm->files))
        return cli_bad_usage(rm->cli, "nothing was removed");
    if (rm->files.count > 0)
        rm->files.gone_is_done = true; /* somebody else may remove them, too */
    else if (rm->folders.count == 0 && folder[0] != '\0' && !is_skipped_if_missing)
        transfer_add(&rm->files, "", folder, 0);
    return DFS_OK;
}

/* The command ------------------------------------------------------------------------------------------------------ */

/* By the metadata server's clock; 0: not known. */
static uint64_t removed_ms_of(struct cli_session *session, const char *path, uint64_t version)
{
    struct cli_job job = {.is_done = false};
    const struct dfs_page *page;
    uint64_t removed_ms = 0;

    job.id = dfs_start_versions(session->dfs, path, cli_job_done, &job);
    cli_session_wait(session, &job);
    page = job.result.page;
    for (size_t i = 0; page != nullptr && i < page->count; i++)
        if (page->entries[i].version == version)
            removed_ms = page->entries[i].removed_ms;
    dfs_page_free(job.result.page);
    return removed_ms;
}

/* When the first file was removed; 0: not known. Requests that run together may overtake each other. */
static uint64_t begin_of_removal(const struct removal *rm)
{
    struct cli_session *session = &rm->cli->session;
    uint64_t first_ms = UINT64_MAX;
    size_t asked = 0;

    for (size_t i = 0; i < rm->files.count && asked < TRANSFER_AT_ONCE && first_ms != 0; i++) {
        if (rm->versions[i] == 0)
            continue;
        if (session->interrupts > 0)
            return 0;
        const uint64_t ms = removed_ms_of(session, rm->files.files[i].path, rm->versions[i]);

        first_ms = dfs_min(ms, first_ms);
        asked++;
    }
    return asked > 0 ? first_ms : 0;
}

static void say_removed(const struct removal *rm, const char *typed)
{
    const struct transfer *files = &rm->files;
    const uint64_t since_ms = begin_of_removal(rm);
    const bool was_missing = files->skips_missing && since_ms == 0 && !files->gone_is_done;
    char since[CLI_TIME_BYTES];
    char folder[CLI_SHOWN_BYTES];

    transfer_say_missing(files, "rm", "removed", nullptr, 0);
    if (files->done == 0 || rm->cli->json || was_missing)
        return;
    (void)printf("%zu file%s removed; to undo: dfs restore -r %s", files->done, cli_plural(files->done),
                 cli_shell_path(typed, folder));
    if (since_ms > 0)
        (void)printf(" --since \"%s\"", cli_time_zoned(since_ms, since));
    (void)printf("\n");
}

static enum dfs_status remove_all(struct removal *rm)
{
    struct cli_session *session = &rm->cli->session;
    char shown[CLI_SHOWN_BYTES];

    rm->versions = dfs_alloc_zero_array(rm->files.count + 1, sizeof *rm->versions);
    enum dfs_status status = cli_connect(rm->cli, "REMOVE");

    if (status != DFS_OK)
        return status;
    if (rm->files.count > 0)
        status = transfer_run(session, &rm->files, start_file, file_done, rm, true);
    for (size_t i = 0; rm->dry_run && !rm->cli->json && i < rm->folders.count; i++)
        (void)printf("would remove %s/\n", cli_shown(rm->folders.files[i].path, shown));
    if (status == DFS_OK && rm->folders.count > 0 && !rm->dry_run)
        status = transfer_run(session, &rm->folders, start_folder, nullptr, rm, true);
    return status;
}

static enum dfs_status remove_tree(struct cli *cli, const struct rm *given, const char *typed)
{
    const bool is_top = cli_path(typed)[0] == '\0';
    const bool yes = given->yes || given->dry_run || (given->force && !is_top);
    struct removal rm = removal_new(cli, given);
    enum dfs_status status = cli_can_ask(cli, yes, "rm -r removes a directory with all its contents");

    if (status == DFS_OK)
        status = take_folder(&rm, typed, yes);
    if (status == DFS_OK) {
        status = remove_all(&rm);
        if (!rm.dry_run)
            say_removed(&rm, typed);
    }
    removal_close(&rm);
    return status;
}

static enum dfs_status remove_trees(struct cli *cli, const struct rm *given)
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    enum dfs_status status = DFS_OK;

    for (int i = 0; i < cli->operands_count && status == DFS_OK; i++)
        status = cli_take_folder(cli, cli->operands[i], folder);
    if (status != DFS_OK)
        return status;
    for (int i = 0; i < cli->operands_count && cli->session.interrupts == 0; i++)
        status = cli_worse(status, remove_tree(cli, given, cli->operands[i]));
    return status;
}

static enum dfs_status remove_operands(struct cli *cli, const struct rm *given)
{
    if (given->recursive)
        return remove_trees(cli, given);
    struct removal rm = removal_new(cli, given);
    enum dfs_status status = DFS_OK;

    for (int i = 0; i < cli->operands_count && status == DFS_OK; i++) {
        const char *path;

        status = cli_take_path(cli, cli->operands[i], &path);
        if (status == DFS_OK)
            transfer_add(&rm.files, "", path, 0);
    }
    if (status == DFS_OK)
        status = remove_all(&rm);
    removal_close(&rm);
    return status;
}

CLI_COMMAND_WITH(rm, remove_operands, rm, options, .required = {"argument PATH"}, .optional = CLI_ANY);
