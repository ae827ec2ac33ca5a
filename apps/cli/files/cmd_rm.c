/* dfs rm: files, or a folder with all that is in it. One request for each. */
#include "apps/cli/files/below.h"
#include "apps/cli/transfer/transfer.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <stdio.h>
#include <string.h>

enum { RM_RECURSIVE, RM_YES, RM_FORCE, RM_DRY_RUN };
static const struct dfs_option rm_list[] = {
    [RM_RECURSIVE] = {"recursive", 'r', NULL, "remove directories and their contents, after confirmation"},
    [RM_YES] = {"yes", 0, NULL, "with -r: do not ask for confirmation"},
    [RM_FORCE] = {"force", 'f', NULL, "ignore missing paths, and ask for confirmation only to remove /"},
    [RM_DRY_RUN] = {"dry-run", 0, NULL, "only list what would be removed"},
    CLI_OPTIONS,
};

struct rm {
    struct cli cli;
    struct transfer files;
    struct transfer folders; /* the innermost first */
    uint64_t *versions;      /* that were removed, for each file; 0: none */
    bool yes;
    bool dry_run;
    bool is_interrupted;
};

/* Files ------------------------------------------------------------------------------------------------------------ */

static void take_version(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_STAT_DONE)
        *(uint64_t *)ctx = ((const struct dfs_m_stat_done *)result->message)->version;
}

static enum dfs_status start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct rm *rm = ctx;

    (void)snprintf(job->what, sizeof job->what, "REMOVE %s", job->file->path);
    if (rm->dry_run)
        cli_session_start(session, &job->job, DFS_CLIENT_STAT,
                          &(struct dfs_m_stat){.path = dfs_text_of(job->file->path)}, take_version,
                          &rm->versions[job->file - rm->files.files]);
    else
        job->job.id = dfs_start_remove(session->dfs, job->file->path, 0, cli_job_done, &job->job);
    return DFS_OK;
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    const struct rm *rm = ctx;
    char shown[CLI_SHOWN_BYTES];
    uint64_t *version = &rm->versions[job->file - rm->files.files];

    (void)ms;
    if (!rm->dry_run)
        *version = job->job.result.entry.version;
    if (rm->cli.json)
        cli_print_json_line(json_pack("{s:s, s:o}", "path", job->file->path, "version", cli_json_number(*version)));
    else if (rm->dry_run)
        (void)printf("would remove %s\n", cli_shown(job->file->path, shown));
}

/* Folders ---------------------------------------------------------------------------------------------------------- */

/* Not with dfs_start_remove_folder, after which the folder above stays: one that exists only because of what lies in it is to go too. */
static enum dfs_status start_folder(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct dfs_m_unlink unlink = {.path = dfs_text_of(job->file->path), .kind = DFS_KIND_FOLDER};

    (void)ctx;
    (void)snprintf(job->what, sizeof job->what, "RMDIR %s", job->file->path);
    cli_session_start(session, &job->job, DFS_CLIENT_UNLINK, &unlink, NULL, NULL);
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

/* Reads the folder in a session of its own, so that Ctrl-C ends the question that follows. */
static enum dfs_status read_folder(struct rm *rm, const char *folder, struct below *ret_below)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, &rm->cli, true, "REMOVE");

    *ret_below = (struct below){.count = 0};
    if (rc != DFS_OK)
        return rc;
    rc = below_read_folder(&session, folder, ret_below);
    rm->is_interrupted = session.interrupts > 0;
    cli_session_close(&session);
    return rc;
}

static bool is_agreed(const char *folder, const struct transfer *files)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];
    uint64_t bytes = 0;

    for (size_t i = 0; i < files->count; i++)
        bytes = cli_size_add(bytes, files->files[i].bytes);
    (void)snprintf(question, sizeof question, "Remove %zu file%s (%s) under %s?", files->count,
                   files->count == 1 ? "" : "s", cli_size(bytes, size),
                   folder[0] != '\0' ? dfs_quote_text(folder).text : "/ (the entire file system)");
    return cli_ask(question);
}

/* Takes what is in a folder, after a question unless it is empty. A path without a folder is taken for a file. -1: go on. */
static enum dfs_status take_folder(struct rm *rm, const char *typed)
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    const bool names_directory = typed[strlen(typed) - 1] == '/';
    struct below below;
    enum dfs_status rc = cli_take_folder(&rm->cli, typed, folder);

    if (rc != DFS_OK)
        return rc;
    rc = read_folder(rm, folder, &below);
    rc = rc == DFS_OK ? DFS_OK : rc;
    for (size_t i = 0; i < below.count && rc == DFS_OK; i++)
        if (!below.entries[i].is_folder)
            transfer_add(&rm->files, "", below.entries[i].path, below.entries[i].size_bytes);
    if (rc == DFS_OK && rm->files.count > 0 && !rm->yes && !is_agreed(folder, &rm->files))
        rc = cli_bad_usage(&rm->cli, "nothing was removed");
    if (rc == DFS_OK)
        add_folders(&rm->folders, &below, folder);
    if (rc == DFS_OK && rm->files.count > 0)
        rm->files.gone_is_done = true; /* somebody else may remove them, too */
    else if (rc == DFS_OK && rm->folders.count == 0 && folder[0] != '\0' &&
             !(rm->files.skips_missing && names_directory))
        transfer_add(&rm->files, "", folder, 0);
    below_close(&below);
    return rc;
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
    for (size_t i = 0; page != NULL && i < page->count; i++)
        if (page->entries[i].version == version)
            removed_ms = page->entries[i].removed_ms;
    dfs_page_free(job.result.page);
    return removed_ms;
}

/* When the first file was removed; 0: not known. Requests that run together may overtake each other. */
static uint64_t begin_of_removal(struct cli_session *session, const struct rm *rm)
{
    uint64_t first_ms = UINT64_MAX;
    size_t asked = 0;

    for (size_t i = 0; i < rm->files.count && asked < TRANSFER_AT_ONCE && first_ms != 0; i++) {
        if (rm->versions[i] == 0)
            continue;
        const uint64_t ms =
            session->interrupts > 0 ? 0 : removed_ms_of(session, rm->files.files[i].path, rm->versions[i]);

        first_ms = ms < first_ms ? ms : first_ms;
        asked++;
    }
    return asked > 0 ? first_ms : 0;
}

/* `ret_since_ms` may be NULL. */
static enum dfs_status remove_all(struct rm *rm, uint64_t *ret_since_ms)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, &rm->cli, true, "REMOVE");

    if (rc != DFS_OK)
        return rc;
    rm->versions = dfs_alloc_zero_array(rm->files.count + 1, sizeof *rm->versions);
    if (rm->files.count > 0)
        rc = transfer_run(&session, &rm->files, start_file, file_done, rm, true);
    for (size_t i = 0; rm->dry_run && !rm->cli.json && i < rm->folders.count; i++)
        (void)printf("would remove %s/\n", cli_shown(rm->folders.files[i].path, (char[CLI_SHOWN_BYTES]){0}));
    if (rc == DFS_OK && rm->folders.count > 0 && !rm->dry_run)
        rc = transfer_run(&session, &rm->folders, start_folder, NULL, rm, true);
    if (ret_since_ms != NULL && !rm->dry_run)
        *ret_since_ms = begin_of_removal(&session, rm);
    rm->is_interrupted = session.interrupts > 0;
    dfs_free(rm->versions);
    cli_session_close(&session);
    return rc;
}

static void say_removed(const struct rm *rm, const char *typed, uint64_t since_ms)
{
    const struct transfer *files = &rm->files;
    char since[CLI_TIME_BYTES];
    char folder[CLI_SHOWN_BYTES];

    transfer_say_missing(files, "rm", "removed", NULL, 0);
    if (files->done == 0 || rm->cli.json || (files->skips_missing && since_ms == 0 && !files->gone_is_done))
        return;
    (void)printf("%zu file%s removed; to undo: dfs restore -r %s", files->done, files->done == 1 ? "" : "s",
                 cli_shell_path(typed, folder));
    if (since_ms > 0)
        (void)printf(" --since \"%s\"", cli_time_zoned(since_ms, since));
    (void)printf("\n");
}

static enum dfs_status take_file(struct rm *rm, const char *typed)
{
    const char *path;
    const enum dfs_status rc = cli_take_path(&rm->cli, typed, &path);

    if (rc == DFS_OK)
        transfer_add(&rm->files, "", path, 0);
    return rc;
}

/* `rm` is a copy, so that each directory has its own question and its own command to undo the removal. */
static enum dfs_status remove_tree(struct rm rm, const char *typed, bool *ret_is_interrupted)
{
    uint64_t since_ms = 0;

    rm.yes = rm.yes || (rm.files.skips_missing && cli_path(typed)[0] != '\0');
    enum dfs_status rc = cli_can_ask(&rm.cli, rm.yes, "rm -r removes a directory with all its contents");

    if (rc == DFS_OK)
        rc = take_folder(&rm, typed);
    if (rc == DFS_OK) {
        rc = rm.files.count + rm.folders.count > 0 ? remove_all(&rm, &since_ms) : DFS_OK;
        if (!rm.dry_run)
            say_removed(&rm, typed, since_ms);
    }
    *ret_is_interrupted = rm.is_interrupted;
    transfer_close(&rm.files);
    transfer_close(&rm.folders);
    return rc;
}

static enum dfs_status remove_trees(const struct rm *rm)
{
    const struct dfs_options *options = &rm->cli.options;
    char folder[DFS_PATH_BYTES_MAX + 1];
    bool is_interrupted = false;
    enum dfs_status rc = DFS_OK;

    for (int i = 0; i < options->arguments_count && rc == DFS_OK; i++)
        rc = cli_take_folder(&rm->cli, options->arguments[i], folder);
    if (rc != DFS_OK)
        return rc;
    for (int i = 0; i < options->arguments_count && !is_interrupted; i++) {
        const enum dfs_status one = remove_tree(*rm, options->arguments[i], &is_interrupted);

        rc = cli_worse(rc, one);
    }
    return rc;
}

enum dfs_status cli_rm(int argc, char **argv)
{
    static const struct transfer_words words[] = {
        {DFS_IS_A_FOLDER, "is a directory; use -r to remove it with its contents"}, {DFS_OK, NULL}};
    struct rm rm = {.files = {.words = words}};
    bool recursive = false;
    int at;

    cli_options_init(&rm.cli, "rm", rm_list, sizeof rm_list / sizeof rm_list[0]);
    while ((at = cli_options_next(&rm.cli, argc, argv)) >= 0) {
        recursive = recursive || at == RM_RECURSIVE;
        rm.dry_run = rm.dry_run || at == RM_DRY_RUN;
        rm.yes = rm.yes || rm.dry_run || at == RM_YES;
        rm.files.skips_missing = rm.files.skips_missing || at == RM_FORCE;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    enum dfs_status rc = cli_check_arguments(&rm.cli, 1, INT32_MAX, "argument PATH");

    if (rc == DFS_OK && recursive)
        return remove_trees(&rm);
    for (int i = 0; i < rm.cli.operands_count && rc == DFS_OK; i++)
        rc = take_file(&rm, rm.cli.operands[i]);
    if (rc == DFS_OK)
        rc = remove_all(&rm, NULL);
    transfer_close(&rm.files);
    return rc;
}
