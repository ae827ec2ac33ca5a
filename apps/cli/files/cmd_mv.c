/* dfs mv: renames files and directories, or moves them into a directory. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/paths.h"

#include <stdio.h>
#include <string.h>

static const struct dfs_option mv_list[] = {
    {"if-absent", 0, NULL, "fail if the new path already exists"},
    CLI_OPTIONS,
};

struct mv {
    struct cli cli;
    struct cli_session session;
    struct transfer moves; /* `local` is the old path; only files become TRANSFER_DONE */
    bool if_absent;
};

static bool ends_in_slash(const char *typed)
{
    return typed[0] != '\0' && typed[strlen(typed) - 1] == '/';
}

static void warn_of_target(struct cli_session *session, const char *path, bool has_replaced)
{
    if (has_replaced)
        (void)fprintf(stderr,
                      "dfs: mv: warning: this has replaced the empty directory \"%s\", with its attributes and any "
                      "quota; to move into a directory, end its path with /\n",
                      dfs_quote_text(path).text);
    else
        beside_check_directory(session, path);
}

/* A file and a directory can have the same path. The file is meant unless `is_directory`. Returns the exit code. */
static enum dfs_status move(struct mv *mv, struct transfer_file *one, bool is_directory)
{
    struct cli_session *session = &mv->session;
    struct cli_job job = {.result = {.fault = {.status = DFS_NOT_FOUND}}};
    char what[TRANSFER_WHAT_BYTES];

    (void)snprintf(what, sizeof what, "MOVE %s", one->local);
    if (!is_directory) {
        job.id = dfs_start_move(session->dfs, one->local, one->path, mv->if_absent, cli_job_done, &job);
        cli_session_wait(session, &job);
        one->state = job.result.fault.status == DFS_OK ? TRANSFER_DONE : TRANSFER_FAILED;
    }
    if (job.result.fault.status == DFS_NOT_FOUND) {
        struct cli_job rename = {.is_done = false};
        const bool replaces = cli_session_find_folder(session, one->path).status == DFS_OK;

        rename.id = dfs_start_rename(session->dfs, one->local, one->path, mv->if_absent, cli_job_done, &rename);
        cli_session_wait(session, &rename);
        if (rename.result.fault.status == DFS_OK && strcmp(one->local, one->path) != 0)
            warn_of_target(session, one->path, replaces);
        job = rename;
    }
    if (job.result.fault.status == DFS_NOT_EMPTY &&
        strstr(job.result.fault.words, dfs_status_words(DFS_NOT_EMPTY)) != NULL)
        return cli_fail(what, DFS_NOT_EMPTY,
                        "the target is a directory that is not empty; to move into it, end it with /");
    const enum dfs_status rc = cli_session_end(session, &job, what);

    if (rc == DFS_OK && mv->cli.json)
        cli_print_json_line(
            json_pack("{s:s, s:o}", "path", one->path, "version", cli_json_number(job.result.entry.version)));
    return rc;
}

/* Returns -1, or the exit code. */
static enum dfs_status collect(struct mv *mv, int sources, char ret_directory[DFS_PATH_BYTES_MAX + 1])
{
    const char *target = mv->cli.operands[sources];
    char inside[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status rc = sources > 1 ? cli_take_folder(&mv->cli, target, ret_directory) : DFS_OK;

    if (sources > 1 && rc == DFS_OK && target[0] != '\0') {
        (void)snprintf(inside, sizeof inside, "%s/", ret_directory);
        target = inside;
    }
    for (int i = 0; i < sources && rc == DFS_OK; i++) {
        char path[DFS_PATH_BYTES_MAX + 1];
        char to_path[PATHS_TARGET_BYTES];

        rc = cli_take_folder(&mv->cli, mv->cli.operands[i], path);
        if (rc == DFS_OK)
            rc = paths_target(&mv->cli, target, path, to_path);
        if (rc == DFS_OK)
            (void)transfer_add(&mv->moves, path, to_path, 0);
    }
    return rc == DFS_OK ? transfer_check_names(&mv->cli, &mv->moves, false) : rc;
}

static enum dfs_status move_all(struct mv *mv, const char *directory)
{
    const size_t count = mv->moves.count;
    enum dfs_status worst = DFS_OK;

    if (count > 1 && !ends_in_slash(mv->cli.operands[count])) {
        const struct dfs_fault found = cli_session_find_folder(&mv->session, directory);

        if (found.status == DFS_NOT_FOUND)
            return cli_bad_usage(&mv->cli, "the target \"%s\" is not a directory; to create it, end it with /",
                                 dfs_quote_text(directory).text);
        if (found.status != DFS_OK)
            return cli_fail("MOVE", found.status, found.words);
    }
    for (size_t i = 0; i < count; i++) {
        const enum dfs_status rc = mv->session.interrupts > 0
                                       ? DFS_ABORTED
                                       : move(mv, &mv->moves.files[i], ends_in_slash(mv->cli.operands[i]));

        worst = cli_worse(worst, rc);
    }
    beside_check(&mv->session, &mv->moves);
    beside_check_parent(&mv->session, &mv->moves);
    return worst;
}

enum dfs_status cli_mv(int argc, char **argv)
{
    char directory[DFS_PATH_BYTES_MAX + 1] = "";
    struct mv mv = {.if_absent = false};
    int at;

    cli_options_init(&mv.cli, "mv", mv_list, sizeof mv_list / sizeof mv_list[0]);
    while ((at = cli_options_next(&mv.cli, argc, argv)) >= 0)
        mv.if_absent = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    const int given = mv.cli.operands_count;
    enum dfs_status rc = cli_check_arguments(&mv.cli, 2, INT32_MAX, given == 0 ? "argument PATH" : "argument TO");

    if (rc == DFS_OK)
        rc = collect(&mv, given - 1, directory);
    if (rc == DFS_OK && (rc = cli_session_open(&mv.session, &mv.cli, true, "MOVE")) == DFS_OK) {
        rc = move_all(&mv, directory);
        cli_session_close(&mv.session);
    }
    transfer_close(&mv.moves);
    return rc;
}
