/* dfs chmod, chown, touch, set: what people and programs say of a file or folder. It gets no new version by that. */
#include "apps/cli/files/entry.h"
#include "apps/cli/files/paths.h"
#include "apps/common/os/mode.h"
#include "core/base/assert.h"
#include "core/conf/units.h"
#include "net_real/os.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

struct change {
    bool recursive;
    bool only_existing;
    struct dfs_attributes attributes;
    const char *mode; /* of chmod, as it was typed */
    uint32_t mask;
};

#define RECURSIVE CLI_FLAG(change, recursive, "recursive", 'r', "change directories and their contents recursively")

static void start_set(struct transfer_job *job)
{
    const struct change *change = job->ctx;

    job->job.id = dfs_start_set_attributes(job->dfs, job->file->path, &change->attributes, cli_job_done, &job->job);
}

/* dfs chmod -------------------------------------------------------------------------------------------------------- */

static const struct cli_option chmod_options[] = {RECURSIVE};

/* "u+x" changes the mode that is there, so that is asked for first. */
static void looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct change *change = job->ctx;
    struct dfs_attributes attributes = change->attributes;

    if (result->fault.status != DFS_OK) {
        cli_job_done(&job->job, result);
        return;
    }
    (void)dfs_mode_read(change->mode, result->entry.mode, result->entry.is_folder, change->mask, &attributes.mode);
    job->job.id = dfs_start_set_attributes(job->dfs, job->file->path, &attributes, cli_job_done, &job->job);
}

static void start_chmod(struct transfer_job *job)
{
    const struct change *change = job->ctx;

    if (strspn(change->mode, "01234567") == strlen(change->mode))
        start_set(job);
    else
        job->job.id = dfs_start_stat(job->dfs, job->file->path, 0, looked, &job->job);
}

static enum dfs_status change_mode(struct cli *cli, struct change *change)
{
    struct paths paths = {
        .cli = cli, .verb = "CHMOD", .start = start_chmod, .ctx = change, .recursive = change->recursive};

    change->attributes = (struct dfs_attributes){.size = sizeof change->attributes, .sets = DFS_SETS_MODE};
    change->mode = cli->operands[0];
    change->mask = dfs_os_umask();
    if (!dfs_mode_read(change->mode, 0, false, change->mask, &change->attributes.mode))
        return cli_bad_usage(cli, "invalid mode \"%s\": expected a mode such as 750 or go-rwx",
                             dfs_quote_text(change->mode).text);
    return paths_run(&paths, 1);
}

CLI_COMMAND_WITH(chmod, change_mode, change, chmod_options, .required = {"argument MODE", "argument PATH"},
                 .optional = CLI_ANY);

/* dfs chown -------------------------------------------------------------------------------------------------------- */

static const struct cli_option chown_options[] = {
    RECURSIVE,
    CLI_IGNORED("no-dereference", 'h', "change a symbolic link itself, which is the default"),
};

static bool read_number(const char *text, uint32_t *ret_number)
{
    int64_t number = 0;

    if (dfs_count_parse(text, &number, nullptr) != DFS_OK || number < 0 || number >= DFS_NOBODY)
        return false;
    *ret_number = (uint32_t)number;
    return true;
}

/* Reads "ann", "ann:users", ":users", also with numbers. */
static enum dfs_status read_owner(const struct cli *cli, const char *typed, struct dfs_attributes *ret_attributes)
{
    const size_t user_bytes = strcspn(typed, ":");
    const char *group_name = typed + user_bytes + (typed[user_bytes] == ':');
    char user_name[64];

    (void)snprintf(user_name, sizeof user_name, "%.*s", (int)user_bytes, typed);
    if (user_name[0] != '\0') {
        const struct passwd *user = getpwnam(user_name);

        ret_attributes->sets |= DFS_SETS_UID;
        if (user != nullptr)
            ret_attributes->uid = user->pw_uid;
        else if (!read_number(user_name, &ret_attributes->uid))
            return cli_bad_usage(cli, "unknown user \"%s\" on this host; use a local name or a numeric ID",
                                 dfs_quote_text(user_name).text);
    }
    if (group_name[0] != '\0') {
        const struct group *group = getgrnam(group_name);

        ret_attributes->sets |= DFS_SETS_GID;
        if (group != nullptr)
            ret_attributes->gid = group->gr_gid;
        else if (!read_number(group_name, &ret_attributes->gid))
            return cli_bad_usage(cli, "unknown group \"%s\" on this host; use a local name or a numeric ID",
                                 dfs_quote_text(group_name).text);
    }
    if (ret_attributes->sets == 0)
        return cli_bad_usage(cli, "invalid owner \"%s\": expected USER, USER:GROUP or :GROUP",
                             dfs_quote_text(typed).text);
    return DFS_OK;
}

static enum dfs_status change_owner(struct cli *cli, struct change *change)
{
    struct paths paths = {.cli = cli,
                          .verb = "CHOWN",
                          .start = start_set,
                          .ctx = change,
                          .recursive = change->recursive,
                          .with_links = true};
    const enum dfs_status status = read_owner(cli, cli->operands[0], &change->attributes);

    if (status != DFS_OK)
        return status;
    change->attributes.size = sizeof change->attributes;
    return paths_run(&paths, 1);
}

CLI_COMMAND_WITH(chown, change_owner, change, chown_options, .required = {"argument USER[:GROUP]", "argument PATH"},
                 .optional = CLI_ANY);

/* dfs touch -------------------------------------------------------------------------------------------------------- */

static struct dfs_attributes modified_at(uint64_t ns)
{
    return (struct dfs_attributes){.size = sizeof(struct dfs_attributes), .sets = DFS_SETS_MODIFIED, .modified_ns = ns};
}

static enum dfs_status read_date(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    struct timespec time = {};
    const enum dfs_status status = cli_parse_time(cli, option->form.name, value, true, &time);

    *(struct dfs_attributes *)field = modified_at(dfs_local_time_ns(&time));
    return status;
}

static const struct cli_option touch_options[] = {
    CLI_READ(change, attributes, struct dfs_attributes, read_date, "date", 'd', "TIME",
             "use this time, such as 2026-03-01 or \"2026-03-01 12:00:00\", instead of now"),
    CLI_FLAG(change, only_existing, "no-create", 'c', "do not create missing files"),
};

/* Makes an empty file where there is nothing. */
static void touched(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct change *change = job->ctx;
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

static void start_touch(struct transfer_job *job)
{
    const struct change *change = job->ctx;

    job->job.id = dfs_start_set_attributes(job->dfs, job->file->path, &change->attributes, touched, &job->job);
}

static enum dfs_status touch(struct cli *cli, struct change *change)
{
    if (change->attributes.sets == 0)
        change->attributes = modified_at(dfs_real_wall());
    return paths_run(&(struct paths){.cli = cli, .verb = "TOUCH", .start = start_touch, .ctx = change}, 0);
}

CLI_COMMAND_WITH(touch, touch, change, touch_options, .required = {"argument PATH"}, .optional = CLI_ANY);

/* dfs set ---------------------------------------------------------------------------------------------------------- */

static enum dfs_status set_properties(struct cli *cli)
{
    struct dfs_property properties[DFS_PROPERTIES_MAX];
    const size_t count = (size_t)cli->operands_count - 1;
    struct cli_job job = {};
    const char *path;
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status status = cli_take_path(cli, cli->operands[0], &path);

    if (status != DFS_OK)
        return status;
    DFS_ASSERT(count <= DFS_PROPERTIES_MAX);
    for (size_t i = 0; i < count; i++) {
        char *typed = cli->operands[i + 1];
        char *equals = strchr(typed, '=');

        if (equals == nullptr || equals == typed)
            return cli_bad_usage(cli, "invalid property \"%s\": expected NAME=VALUE, or NAME= to remove it",
                                 dfs_quote_text(typed).text);
        *equals = '\0';
        properties[i] = (struct dfs_property){.name = typed, .value = equals + 1};
    }
    (void)snprintf(what, sizeof what, "SET %s", path);
    status = cli_connect(cli, what);
    if (status != DFS_OK)
        return status;
    job.id = dfs_start_set_properties(cli->session.dfs, path, properties, count, cli_job_done, &job);
    status = cli_session_end(&cli->session, &job, what);
    if (status == DFS_OK && cli->json)
        cli_print_json_line(entry_json(path, &job.result.entry));
    return status;
}

CLI_COMMAND(set, set_properties, .required = {"argument PATH", "argument NAME=VALUE"},
            .optional = DFS_PROPERTIES_MAX - 1);
