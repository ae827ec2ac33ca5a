/* dfs restore: brings back one version from the trash, or a removed tree. */
#include "apps/cli/trash/backup_name.h"
#include "apps/cli/trash/gaps.h"
#include "apps/cli/trash/removals.h"
#include "apps/cli/trash/tree.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

struct restore {
    bool recursive;
    uint64_t since_ms;
    bool only_last;
    bool dry_run;
    uint64_t version;

    struct cli *cli;
    char path[DFS_PATH_BYTES_MAX + 1];
    size_t empty;    /* directories */
    size_t existing; /* paths that are left out because they have a current version */
};

static const struct cli_option options[] = {
    CLI_FLAG(restore, recursive, "recursive", 'r',
             "restore all that was deleted under the directory PATH; existing files are kept"),
    CLI_TIME(restore, since_ms, "since", 0, "TIME",
             "with -r: only files deleted at or after TIME, such as \"2026-03-01 12:00:00.250\" or 10m (ago)"),
    CLI_FLAG(restore, only_last, "last", 0,
             "with -r: only the files deleted since the last pause of 3 s, as by one rm -r"),
    CLI_FLAG(restore, dry_run, "dry-run", 0, "with -r: only list the files and their deletion times"),
    CLI_VERSION(restore, version, "version", 0, "ID", "restore this version; default: the most recently deleted one"),
};

/* Choosing the files ----------------------------------------------------------------------------------------------- */

/* When another directory is renamed to NAME, the metadata server moves the trash of the old one to "NAME (removed 7)".
 * Returns the length of that suffix at `text`, or 0. */
static size_t aside_bytes(const char *text)
{
    static const char start[] = " (removed ";
    const size_t before = sizeof start - 1;
    const size_t digits = strncmp(text, start, before) == 0 ? strspn(text + before, "0123456789") : 0;

    return digits > 0 && text[before + digits] == ')' ? before + digits + 1 : 0;
}

/* The length of the prefix of `removed_path` that is `path`, with or without such suffixes; SIZE_MAX: none. */
static size_t directory_bytes(const char *path, const char *removed_path)
{
    const char *at = removed_path;

    while (*path != '\0') {
        const size_t bytes = strcspn(path, "/");

        if (at != removed_path && *at++ != '/')
            return SIZE_MAX;
        if (strncmp(at, path, bytes) != 0)
            return SIZE_MAX;
        at += bytes;
        at += aside_bytes(at);
        path += bytes + (path[bytes] == '/');
    }
    return at == removed_path || *at == '/' || *at == '\0' ? (size_t)(at - removed_path) : SIZE_MAX;
}

static bool was_in(const char *path, const char *removed_path)
{
    return directory_bytes(path, removed_path) != SIZE_MAX;
}

/* Keeps the newest removed version of each path that has no current one. Without --since, the trash of earlier
 * directories of this name counts only if there is nothing else. */
static void choose(struct restore *restore, struct trash *trash)
{
    bool *keep = dfs_alloc_zero_array(trash->count + trash->folders_count + 1, sizeof *keep);
    const char *last = "";
    bool has_own = false;

    restore->existing = 0;
    for (size_t i = 0; i < trash->count; i++) {
        const struct removed *version = &trash->versions[i];

        if (version->removed_ms < restore->since_ms || strcmp(last, version->path) == 0)
            continue;
        last = version->path;
        keep[i] = !version->replaced;
        restore->existing += version->replaced;
        has_own = has_own || (keep[i] && trash_is_in(restore->path, version->path));
    }
    for (size_t i = 0; i < trash->count && has_own && restore->since_ms == 0; i++)
        keep[i] = keep[i] && trash_is_in(restore->path, trash->versions[i].path);
    trash_keep(trash->versions, &trash->count, keep);
    for (size_t i = 0; i < trash->folders_count; i++) {
        const struct removed *folder = &trash->folders[i];

        keep[i] =
            folder->removed_ms >= restore->since_ms && !folder->replaced && !trash_is_superseded(trash, folder) &&
            (trash_is_in(restore->path, folder->path) || (trash->count > 0 && !(has_own && restore->since_ms == 0)));
    }
    trash_keep(trash->folders, &trash->folders_count, keep);
    restore->empty = trash_survey(trash);
    dfs_free(keep);
}

/* If nothing is found, a directory above may have been replaced. The account need not be allowed to look there. */
static enum dfs_status find(struct restore *restore, struct trash *ret_trash)
{
    char prefix[DFS_PATH_BYTES_MAX + 1];
    const struct trash_query query = {.prefix = prefix, .path = restore->path, .matches = was_in};
    struct cli_session *session = &restore->cli->session;
    char *slash;
    enum dfs_status status;

    memcpy(prefix, restore->path, sizeof prefix);
    status = trash_read(session, &query, ret_trash);
    choose(restore, ret_trash);
    session->quiet = true;
    for (bool may_look = status == DFS_OK;
         may_look && ret_trash->count + restore->empty == 0 && (slash = strrchr(prefix, '/')) != nullptr;) {
        struct trash above;

        *slash = '\0';
        may_look = trash_read(session, &query, &above) == DFS_OK;
        trash_close(may_look ? ret_trash : &above);
        if (may_look) {
            *ret_trash = above;
            choose(restore, ret_trash);
        }
    }
    session->quiet = false;
    return status;
}

/* A pause may also have been within one rm -r, so the user learns what stays. */
static void choose_last(struct restore *restore, struct trash *trash)
{
    struct removals removals;

    removals_init(&removals, trash);
    const size_t groups = removals_of_last_command(&removals);

    restore->since_ms = removals_since_ms(&removals, groups - 1);
    if (removals.groups > groups) {
        (void)fprintf(stderr, "dfs: restore: earlier deletions stay in the trash; these options restore them too:\n");
        removals_print(&removals, groups, stderr);
    }
    removals_close(&removals);
    choose(restore, trash);
}

/* Messages --------------------------------------------------------------------------------------------------------- */

static void say_groups(const struct restore *restore, const struct trash *trash)
{
    FILE *to = restore->dry_run && !restore->cli->json ? stdout : stderr;
    struct removals removals;

    removals_init(&removals, trash);
    if (removals.groups > 1) {
        (void)fprintf(
            to,
            "%sthese files were deleted at different times, and the earlier deletions may have been intentional. To "
            "restore only the files deleted at or after a given time, add one of these options:\n",
            to == stderr ? "dfs: restore: warning: " : "");
        removals_print(&removals, 0, to);
        if (removals_of_last_command(&removals) < removals.groups)
            (void)fprintf(to, "To undo only the last rm -r, add --last.\n");
    }
    removals_close(&removals);
}

static void say_aside(const struct restore *restore, const struct trash *trash)
{
    char said[DFS_PATH_BYTES_MAX + 1] = "";
    char shown[2][CLI_SHOWN_BYTES];

    for (size_t i = 0; i < trash->count; i++) {
        const char *path = trash->versions[i].path;

        if (trash_is_in(restore->path, path) || (said[0] != '\0' && trash_is_in(said, path)))
            continue;
        (void)snprintf(said, sizeof said, "%.*s", (int)directory_bytes(restore->path, path), path);
        (void)fprintf(stderr,
                      "dfs: restore: another directory now has the name %s, so the deleted files are restored to %s\n",
                      cli_shell_word(restore->path, shown[0]), cli_shell_word(said, shown[1]));
    }
}

static void existing_words(const struct restore *restore, char ret_words[CLI_WORDS_BYTES])
{
    (void)snprintf(
        ret_words, CLI_WORDS_BYTES,
        "%zu path%s a newer file, which was not overwritten; list the deleted versions with dfs trash ls, and restore "
        "one with dfs restore FILE",
        restore->existing, restore->existing == 1 ? " has" : "s have");
}

static void print_files(const struct restore *restore, const struct trash *trash)
{
    for (size_t i = 0; i < trash->count; i++) {
        const struct removed *version = &trash->versions[i];
        char removed[CLI_TIME_BYTES];
        char path[CLI_SHOWN_BYTES];

        if (restore->cli->json)
            cli_print_json_line(json_pack("{s:s, s:o, s:o}", "path", version->path, "version",
                                          cli_json_number(version->version), "removed_ms",
                                          cli_json_number(version->removed_ms)));
        else
            (void)printf("%s  %s\n", cli_time_exact(version->removed_ms, removed), cli_shown(version->path, path));
    }
}

static void print_folders(const struct restore *restore, const struct trash *trash)
{
    for (size_t i = 0; i < trash->folders_count; i++) {
        const struct removed *folder = &trash->folders[i];
        char removed[CLI_TIME_BYTES];
        char path[CLI_SHOWN_BYTES];

        if (folder->is_empty && restore->cli->json)
            cli_print_json_line(json_pack("{s:s+, s:i, s:o*}", "path", folder->path, "/", "version", 0, "removed_ms",
                                          restore->dry_run ? cli_json_number(folder->removed_ms) : nullptr));
        else if (folder->is_empty && restore->dry_run)
            (void)printf("%s  %s/\n", cli_time_exact(folder->removed_ms, removed), cli_shown(folder->path, path));
    }
    if (restore->empty > 0 && !restore->cli->json)
        (void)printf("%zu empty director%s %srestored\n", restore->empty, restore->empty == 1 ? "y" : "ies",
                     restore->dry_run ? "would be " : "");
}

/* The command ------------------------------------------------------------------------------------------------------ */

static enum dfs_status restore_chosen(struct restore *restore, const struct trash *trash)
{
    char words[CLI_WORDS_BYTES] = "no deleted files found; see dfs trash ls";
    size_t done = trash->count;
    enum dfs_status status = DFS_OK;

    if (restore->existing > 0)
        existing_words(restore, words);
    if (trash->count + restore->empty == 0)
        return cli_fail("RESTORE", DFS_NOT_FOUND, words);
    if (trash->count > 0 && (restore->since_ms == 0 || restore->dry_run || restore->only_last))
        say_groups(restore, trash);
    if (restore->since_ms != 0 && restore->existing > 0)
        (void)fprintf(stderr, "dfs: restore: %s\n", words);
    say_aside(restore, trash);
    if (restore->dry_run)
        print_files(restore, trash);
    else
        status = trash_restore_tree(restore->cli, trash, &done);
    if (status == DFS_OK)
        print_folders(restore, trash);
    if (done > 0 && !restore->cli->json)
        (void)printf("%zu file%s %srestored\n", done, cli_plural(done), restore->dry_run ? "would be " : "");
    return status;
}

static enum dfs_status restore_directory(struct cli *cli, struct restore *restore)
{
    struct trash trash = {};
    enum dfs_status status = cli_take_folder(cli, cli->operands[0], restore->path);

    restore->cli = cli;
    if (status == DFS_OK)
        status = cli_connect(cli, "RESTORE");
    if (status == DFS_OK)
        status = find(restore, &trash);
    if (status == DFS_OK) {
        trash_warn_of_gaps(&cli->session, restore->path, restore->since_ms);
        if (restore->only_last && trash.count > 0)
            choose_last(restore, &trash);
        status = restore_chosen(restore, &trash);
    }
    trash_close(&trash);
    return status;
}

static enum dfs_status restore_file(struct cli *cli, struct restore *restore)
{
    struct removed version = {.path = restore->path, .version = restore->version};
    const char *path;
    bool is_backup = false;
    size_t done;
    enum dfs_status status = cli_take_path(cli, cli->operands[0], &path);

    if (status == DFS_OK)
        status = cli_connect(cli, "RESTORE");
    if (status == DFS_OK)
        status = backup_name_restore(cli, path, restore->version, &is_backup);
    if (status != DFS_OK || is_backup)
        return status;
    (void)snprintf(restore->path, sizeof restore->path, "%s", path);
    return trash_change(cli, DFS_CLIENT_RESTORE, &(struct trash){.versions = &version, .count = 1}, &done);
}

static enum dfs_status restore_operand(struct cli *cli, struct restore *restore)
{
    if (restore->recursive && restore->version != 0)
        return cli_bad_usage(cli, "--version cannot be used with -r");
    if (restore->only_last && (!restore->recursive || restore->since_ms != 0))
        return cli_bad_usage(cli, "--last requires -r, and cannot be used with --since");
    if (restore->recursive)
        return restore_directory(cli, restore);
    if (restore->dry_run)
        return cli_bad_usage(cli, "--dry-run requires -r");
    if (restore->since_ms != 0)
        return cli_bad_usage(cli, "--since requires -r");
    return restore_file(cli, restore);
}

CLI_COMMAND_WITH(restore, restore_operand, restore, options, .required = {"argument PATH"});
