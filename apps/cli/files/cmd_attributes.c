/* dfs chmod, chown, touch, set: what people and programs say of a file or folder. It gets no new version by that. */
#include "apps/cli/files/entry.h"
#include "apps/cli/files/paths.h"
#include "apps/common/os/mode.h"
#include "core/conf/units.h"
#include "net_real/os.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

struct change {
    struct paths paths;
    struct dfs_attributes attributes;
    const char *mode; /* of chmod, as it was typed */
    uint32_t mask;
    bool only_existing;
};

static struct change *change_of(struct paths *paths)
{
    return dfs_container_of(paths, struct change, paths);
}

static void start_set(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    job->job.id =
        dfs_start_set_attributes(session->dfs, job->file->path, &change_of(paths)->attributes, cli_job_done, &job->job);
}

/* dfs chmod -------------------------------------------------------------------------------------------------------- */

enum { CHANGE_RECURSIVE };
static const struct dfs_option change_list[] = {
    [CHANGE_RECURSIVE] = {"recursive", 'r', NULL, "change directories and their contents recursively"},
    CLI_OPTIONS,
};
static const struct dfs_option chown_list[] = {
    [CHANGE_RECURSIVE] = {"recursive", 'r', NULL, "change directories and their contents recursively"},
    {"no-dereference", 'h', NULL, "change a symbolic link itself, which is the default"},
    CLI_OPTIONS,
};

/* "u+x" changes the mode that is there, so that is asked for first. */
static void looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct change *change = change_of(job->ctx);
    struct dfs_attributes attributes = change->attributes;

    if (result->fault.status != DFS_OK) {
        cli_job_done(&job->job, result);
        return;
    }
    (void)dfs_mode_read(change->mode, result->entry.mode, result->entry.is_folder, change->mask, &attributes.mode);
    job->job.id = dfs_start_set_attributes(job->dfs, job->file->path, &attributes, cli_job_done, &job->job);
}

static void start_chmod(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    const struct change *change = change_of(paths);

    if (strspn(change->mode, "01234567") == strlen(change->mode))
        start_set(session, paths, job);
    else
        job->job.id = dfs_start_stat(session->dfs, job->file->path, 0, looked, &job->job);
}

/* Returns -1, or the exit code. `what`: the first argument. */
static enum dfs_status take_options(struct change *change, const char *what, int argc, char **argv)
{
    struct cli *cli = &change->paths.cli;
    int at;

    while ((at = cli_options_next(cli, argc, argv)) >= 0)
        change->paths.recursive |= at == CHANGE_RECURSIVE;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    return cli_check_arguments(cli, 2, INT32_MAX, cli->operands_count == 0 ? what : "argument PATH");
}

enum dfs_status cli_chmod(int argc, char **argv)
{
    struct change change = {
        .paths = {.verb = "CHMOD", .start = start_chmod},
        .attributes = {.size = sizeof change.attributes, .sets = DFS_SETS_MODE},
    };

    cli_options_init(&change.paths.cli, "chmod", change_list, sizeof change_list / sizeof change_list[0]);
    const enum dfs_status rc = take_options(&change, "argument MODE", argc, argv);

    if (rc != DFS_OK)
        return rc;
    change.mode = change.paths.cli.operands[0];
    change.mask = dfs_os_umask();
    if (!dfs_mode_read(change.mode, 0, false, change.mask, &change.attributes.mode))
        return cli_bad_usage(&change.paths.cli, "invalid mode \"%s\": expected a mode such as 750 or go-rwx",
                             dfs_quote_text(change.mode).text);
    return paths_run(&change.paths, 1);
}

/* dfs chown -------------------------------------------------------------------------------------------------------- */

static bool read_number(const char *text, uint32_t *ret_number)
{
    int64_t number = 0;

    if (dfs_count_parse(text, &number, NULL) != DFS_OK || number < 0 || number >= DFS_NOBODY)
        return false;
    *ret_number = (uint32_t)number;
    return true;
}

/* Reads "ann", "ann:users", ":users", also with numbers. Returns -1, or the exit code. */
static enum dfs_status read_owner(const struct cli *cli, const char *typed, struct dfs_attributes *ret_attributes)
{
    const char *colon = strchr(typed, ':');
    const char *group_name = colon != NULL ? colon + 1 : "";
    char user_name[64];

    (void)snprintf(user_name, sizeof user_name, "%.*s", colon != NULL ? (int)(colon - typed) : 63, typed);
    if (user_name[0] != '\0') {
        const struct passwd *user = getpwnam(user_name);

        ret_attributes->sets |= DFS_SETS_UID;
        if (user != NULL)
            ret_attributes->uid = user->pw_uid;
        else if (!read_number(user_name, &ret_attributes->uid))
            return cli_bad_usage(cli, "unknown user \"%s\" on this host; use a local name or a numeric ID",
                                 dfs_quote_text(user_name).text);
    }
    if (group_name[0] != '\0') {
        const struct group *group = getgrnam(group_name);

        ret_attributes->sets |= DFS_SETS_GID;
        if (group != NULL)
            ret_attributes->gid = group->gr_gid;
        else if (!read_number(group_name, &ret_attributes->gid))
            return cli_bad_usage(cli, "unknown group \"%s\" on this host; use a local name or a numeric ID",
                                 dfs_quote_text(group_name).text);
    }
    return ret_attributes->sets != 0 ? DFS_OK
                                     : cli_bad_usage(cli, "invalid owner \"%s\": expected USER, USER:GROUP or :GROUP",
                                                     dfs_quote_text(typed).text);
}

enum dfs_status cli_chown(int argc, char **argv)
{
    struct change change = {
        .paths = {.verb = "CHOWN", .start = start_set, .with_links = true},
        .attributes = {.size = sizeof change.attributes},
    };

    cli_options_init(&change.paths.cli, "chown", chown_list, sizeof chown_list / sizeof chown_list[0]);
    enum dfs_status rc = take_options(&change, "argument USER[:GROUP]", argc, argv);

    if (rc == DFS_OK)
        rc = read_owner(&change.paths.cli, change.paths.cli.operands[0], &change.attributes);
    return rc == DFS_OK ? paths_run(&change.paths, 1) : rc;
}

/* dfs touch -------------------------------------------------------------------------------------------------------- */

enum { TOUCH_DATE, TOUCH_NO_CREATE };
static const struct dfs_option touch_list[] = {
    [TOUCH_DATE] = {"date", 'd', "TIME",
                    "use this time, such as 2026-03-01 or \"2026-03-01 12:00:00\", instead of now"},
    [TOUCH_NO_CREATE] = {"no-create", 'c', NULL, "do not create missing files"},
    CLI_OPTIONS,
};

/* Makes an empty file where there is nothing. */
static void touched(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct change *change = change_of(job->ctx);
    struct dfs_attributes attributes = entry_new(0666);
    const struct dfs_put_options how = {.size = sizeof how, .if_absent = true, .attributes = &attributes};
    const char *path = job->file->path;
    const bool is_folder = path[0] == '\0' || path[strlen(path) - 1] == '/';

    if (result->fault.status != DFS_NOT_FOUND || is_folder) {
        cli_job_done(&job->job, result);
    } else if (change->only_existing) {
        result->fault.status = DFS_OK;
        cli_job_done(&job->job, result);
    } else {
        attributes.sets |= DFS_SETS_MODIFIED;
        attributes.modified_ns = change->attributes.modified_ns;
        job->job.id = dfs_start_put_buffer(job->dfs, "", 0, path, &how, cli_job_done, &job->job);
    }
}

static void start_touch(struct cli_session *session, struct paths *paths, struct transfer_job *job)
{
    job->job.id =
        dfs_start_set_attributes(session->dfs, job->file->path, &change_of(paths)->attributes, touched, &job->job);
}

enum dfs_status cli_touch(int argc, char **argv)
{
    struct change change = {
        .paths = {.verb = "TOUCH", .start = start_touch},
        .attributes = {.size = sizeof change.attributes, .sets = DFS_SETS_MODIFIED, .modified_ns = dfs_real_wall()},
    };
    struct cli *cli = &change.paths.cli;
    int at;
    enum dfs_status rc;

    cli_options_init(cli, "touch", touch_list, sizeof touch_list / sizeof touch_list[0]);
    while ((at = cli_options_next(cli, argc, argv)) >= 0) {
        rc = at == TOUCH_DATE ? cli_read_mtime(cli, "date", &change.attributes.modified_ns) : DFS_OK;
        if (rc != DFS_OK)
            return rc;
        change.only_existing = change.only_existing || at == TOUCH_NO_CREATE;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(cli, 1, INT32_MAX, "argument PATH");
    return rc == DFS_OK ? paths_run(&change.paths, 0) : rc;
}

/* dfs set ---------------------------------------------------------------------------------------------------------- */

static const struct dfs_option set_list[] = {CLI_OPTIONS};

enum dfs_status cli_set(int argc, char **argv)
{
    struct dfs_property properties[DFS_PROPERTIES_MAX];
    struct cli_job job = {.is_done = false};
    const char *path = NULL;
    size_t count = 0;
    struct cli_session session;
    struct cli cli;
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status rc;

    cli_options_init(&cli, "set", set_list, sizeof set_list / sizeof set_list[0]);
    if (cli_options_next(&cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 2, DFS_PROPERTIES_MAX + 1,
                             cli.operands_count == 0 ? "argument PATH" : "argument NAME=VALUE");
    if (rc == DFS_OK)
        rc = cli_take_path(&cli, cli.operands[0], &path);
    for (int i = 1; i < cli.operands_count && rc == DFS_OK; i++) {
        char *typed = cli.operands[i];
        char *equals = strchr(typed, '=');

        if (equals == NULL || equals == typed)
            return cli_bad_usage(&cli, "invalid property \"%s\": expected NAME=VALUE, or NAME= to remove it",
                                 dfs_quote_text(typed).text);
        *equals = '\0';
        properties[count++] = (struct dfs_property){.name = typed, .value = equals + 1};
    }
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "SET %s", path);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    job.id = dfs_start_set_properties(session.dfs, path, properties, count, cli_job_done, &job);
    rc = cli_session_end(&session, &job, what);
    if (rc == DFS_OK && cli.json)
        cli_print_json_line(entry_json(path, &job.result.entry));
    cli_session_close(&session);
    return rc;
}
