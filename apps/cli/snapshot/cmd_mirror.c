/* dfs mirror: its command line. */
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/mirror.h"
#include "core/conf/units.h"
#include "net_real/real.h"

#include <stdio.h>

enum {
    MIRROR_TO_PROFILE,
    MIRROR_LOCAL,
    MIRROR_EXISTING,
    MIRROR_ONLY,
    MIRROR_KEEP,
    MIRROR_MAX_AGE,
    MIRROR_BANDWIDTH,
    MIRROR_VERIFY
};

static const struct dfs_option mirror_list[] = {
    [MIRROR_TO_PROFILE] = {"to-profile", 0, "FILE", "TARGET is a directory in the cluster of this profile"},
    [MIRROR_LOCAL] = {"local", 0, NULL, "TARGET is a local directory"},
    [MIRROR_EXISTING] = {"existing", 0, NULL, "fail if TARGET is no mirror yet, as when its disk is not mounted"},
    [MIRROR_ONLY] = {"only", 0, "PREFIX", "copy, and with --keep remove, only snapshots whose names begin with PREFIX"},
    [MIRROR_KEEP] = {"keep", 0, "DURATION", "remove copies made longer ago, except the newest; default: keep all"},
    [MIRROR_MAX_AGE] = {"max-age", 0, "DURATION", "fail, after copying, if the newest snapshot is older than this"},
    [MIRROR_BANDWIDTH] = {"bandwidth", 0, "RATE", "read at most this fast from the source, such as 10MB/s"},
    [MIRROR_VERIFY] = {"verify", 0, NULL, "then compare every byte of the newest copy with its snapshot"},
    CLI_OPTIONS,
};

struct command {
    struct cli_options cli;
    struct mirror_options options;
    const char *to_profile;
    bool is_local;
    bool is_same_cluster;
    int64_t bytes_per_s;
    uint64_t age_max_ms; /* 0: any */
    char directory[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 1];
    struct cli_session source;
    struct cli_session other;
};

static int take_option(struct command *command, int at)
{
    const char *value = command->cli.options.value;
    struct dfs_why why;

    if (at == MIRROR_KEEP)
        return cli_read_duration(&command->cli, "keep", &command->options.keep_ms);
    if (at == MIRROR_MAX_AGE)
        return cli_read_duration(&command->cli, "max-age", &command->age_max_ms);
    if (at == MIRROR_BANDWIDTH && dfs_rate_parse(value, &command->bytes_per_s, &why) != DFS_OK)
        return cli_bad_usage(&command->cli, "--bandwidth: %s", why.text);
    if (at == MIRROR_BANDWIDTH && command->bytes_per_s <= 0)
        return cli_bad_usage(&command->cli, "--bandwidth must be above 0; omit it for no limit");
    if (at == MIRROR_TO_PROFILE)
        command->to_profile = value;
    if (at == MIRROR_ONLY)
        command->options.only = value;
    command->is_local |= at == MIRROR_LOCAL;
    command->options.must_exist |= at == MIRROR_EXISTING;
    command->options.verifies |= at == MIRROR_VERIFY;
    return -1;
}

static int read_command(struct command *command, int argc, char **argv)
{
    struct cli_options *cli = &command->cli;
    int rc = -1;
    int at = DFS_OPTIONS_END;

    cli_options_init(cli, "mirror", mirror_list, sizeof mirror_list / sizeof mirror_list[0]);
    while (rc < 0 && (at = cli_options_next(cli, argc, argv)) >= 0)
        rc = take_option(command, at);
    if (rc >= 0 || at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    rc = cli_check_arguments(cli, 2, 2, cli->options.arguments_count == 0 ? "argument DIR" : "argument TARGET");
    if (rc >= 0)
        return rc;
    if (command->is_local == (command->to_profile != NULL))
        return cli_bad_usage(cli, "say where TARGET is, with either --local or --to-profile FILE");
    command->options.target = cli->options.arguments[1];
    if (command->options.target[0] == '\0' || (!command->is_local && command->to_profile[0] == '\0'))
        return cli_bad_usage(cli, "the target or its profile is empty; name a new or empty directory");
    rc = cli_take_folder(cli, cli->options.arguments[0], command->directory);
    return rc >= 0 || command->is_local ? rc : cli_take_folder(cli, command->options.target, command->target);
}

static void take_cluster(void *ctx, const struct dfs_client_result *result)
{
    *(struct dfs_id *)ctx = ((const struct dfs_m_snapshots_page *)result->message)->cluster;
}

static void take_features(void *ctx, const struct dfs_client_result *result)
{
    *(uint32_t *)ctx = ((const struct dfs_m_features_done *)result->message)->features;
}

/* Finds what would otherwise show only after hours of copying. */
static enum dfs_status check_other(struct command *command, const struct dfs_id *source)
{
    const struct remote remote = {.session = &command->other};
    uint32_t features = DFS_FEATURE_SNAPSHOTS; /* only administrators can ask */
    struct dfs_id cluster;
    const enum dfs_status status =
        remote_call(&remote, DFS_CLIENT_SNAPSHOTS, &(struct dfs_m_snapshots){.is_all = 1}, take_cluster, &cluster);

    if (status != DFS_OK)
        return status;
    command->is_same_cluster = dfs_id_equal(&cluster, source);
    if (command->is_same_cluster &&
        (tree_contains(command->directory, command->target) || tree_contains(command->target, command->directory)))
        return fault_set(DFS_BAD_USAGE, "the directory and the target overlap; choose a target outside the directory");
    (void)remote_call(&remote, DFS_CLIENT_FEATURES, NULL, take_features, &features);
    if ((features & DFS_FEATURE_SNAPSHOTS) == 0)
        return fault_set(DFS_REFUSED,
                         "the target's cluster has no snapshots; run there: dfs features enable snapshots");
    return DFS_OK;
}

/* A timer must not report success while nothing is protected. */
static enum dfs_status check_any(const struct tree_snapshots *snapshots, const char *only)
{
    for (size_t i = 0; i < snapshots->count; i++)
        if (strncmp(snapshots->at[i].name, only, strlen(only)) == 0)
            return DFS_OK;
    if (snapshots->count > 0)
        return fault_set(DFS_NOT_FOUND, "no snapshot's name begins with \"%s\"; see dfs snapshot list", only);
    return fault_set(DFS_NOT_FOUND, "the directory has no snapshots; use dfs snapshot create or dfs snapshot schedule");
}

/* A timer must not report success after the snapshots have stopped. */
static enum dfs_status check_age(const struct tree_snapshots *snapshots, const char *only, uint64_t age_max_ms)
{
    const uint64_t now_ms = dfs_real_wall() / DFS_MILLISECONDS;

    for (size_t i = 0; i < snapshots->count; i++)
        if (strncmp(snapshots->at[i].name, only, strlen(only)) == 0 &&
            snapshots->at[i].created_ms + age_max_ms >= now_ms)
            return DFS_OK;
    return fault_set(DFS_NOT_FOUND,
                     "the newest snapshot is older than --max-age; check its schedule with dfs snapshot list");
}

static int run(void *ctx)
{
    struct command *command = ctx;
    struct mirror_options options = command->options;
    struct tree_snapshots snapshots;
    int rc;

    options.source = &(struct remote){.session = &command->source};
    options.directory = command->directory;
    options.json = command->cli.json;
    options.store = command->is_local ? store_local(options.target) : store_cluster(&command->other, command->target);
    options.store->target->meter.bytes_per_s = (uint64_t)command->bytes_per_s;
    if (mirror_snapshots(&options, &snapshots) != DFS_OK || check_any(&snapshots, options.only) != DFS_OK)
        rc = fault_report("MIRROR", options.directory);
    else if (!command->is_local && check_other(command, &snapshots.cluster) != DFS_OK)
        rc = fault_report("MIRROR", options.target);
    else
        rc = mirror_run(&options, &snapshots);
    if (rc == 0 && command->age_max_ms > 0 && check_age(&snapshots, options.only, command->age_max_ms) != DFS_OK)
        rc = fault_report("MIRROR", options.directory);
    if (rc == 0 && command->is_same_cluster)
        (void)fputs("dfs: mirror: warning: the target is in the same cluster, and would be lost with it\n", stderr);
    options.store->ops->close(options.store);
    tree_snapshots_close(&snapshots);
    return rc;
}

int cli_mirror(int argc, char **argv)
{
    struct command command = {.options.only = ""};
    int rc = read_command(&command, argc, argv);

    if (rc >= 0)
        return rc;
    struct cli_options other = command.cli;

    other.profile = command.to_profile;
    rc = cli_session_open(&command.source, &command.cli, true, "MIRROR");
    if (rc != 0)
        return rc;
    if (!command.is_local)
        rc = cli_session_open(&command.other, &other, true, "MIRROR (target)");
    if (rc == 0)
        rc = remote_run(&command.source, command.is_local ? NULL : &command.other, run, &command);
    if (command.other.dfs != NULL)
        cli_session_close(&command.other);
    cli_session_close(&command.source);
    return rc;
}
