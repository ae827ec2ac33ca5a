/* dfs mirror: its command line. */
#include "apps/cli/admin/services.h"
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/mirror.h"
#include "apps/common/os/file.h"
#include "apps/lib/lib.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/wire/snapshot.h"
#include "net_real/real.h"

#include <stdio.h>

#define LIFETIME_MS (UINT64_C(10) * 365 * 24 * 3600 * 1000) /* assumed of a mirror without --keep */

enum {
    TO_PROFILE,
    LOCAL,
    EXISTING,
    ONLY,
    KEEP,
    MAX_AGE,
    EVERY,
    BANDWIDTH,
    VERIFY,
    STRICT,
    ADOPT,
    REPAIR,
    DISCARD,
    ALLOW_UNENCRYPTED,
    DRY_RUN
};

static const struct dfs_option mirror_list[] = {
    [TO_PROFILE] = {"to-profile", 0, "FILE", "TARGET is a directory in the cluster of this profile"},
    [LOCAL] = {"local", 0, NULL, "TARGET is a local directory"},
    [EXISTING] = {"existing", 0, NULL, "fail if TARGET is no mirror yet, as when its disk is not mounted"},
    [ONLY] = {"only", 0, "PREFIX", "copy, and with --keep remove, only snapshots whose names begin with PREFIX"},
    [KEEP] = {"keep", 0, "DURATION", "remove a copy once the source has a snapshot this much newer; default: keep all"},
    [MAX_AGE] = {"max-age", 0, "DURATION", "fail, after copying, if the newest snapshot is older than this"},
    [EVERY] = {"every", 0, "DURATION", "how often this mirror runs; dfs status then fails if it fails or stops"},
    [BANDWIDTH] = {"bandwidth", 0, "RATE", "read at most this fast from the source, such as 10MB/s"},
    [VERIFY] = {"verify", 0, NULL, "then compare every byte of the newest copy with its snapshot"},
    [STRICT] = {"strict", 0, NULL, "with --verify: also fail if only attributes differ, instead of warning"},
    [ADOPT] = {"adopt", 0, NULL, "make the ordinary directory TARGET equal to the newest snapshot, as to move back"},
    [REPAIR] = {"repair", 0, NULL, "replace only the lost files of the ordinary directory TARGET"},
    [DISCARD] = {"discard", 0, NULL, "overwrite changes that were made on the target"},
    [ALLOW_UNENCRYPTED] = {"allow-unencrypted", 0, NULL,
                           "copy client-side encrypted files to a cluster that does not encrypt"},
    [DRY_RUN] = {"dry-run", 0, NULL, "list what would be copied and removed, and change nothing"},
    CLI_OPTIONS,
};

struct command {
    struct cli cli;
    struct mirror mirror;
    const char *to_profile;
    bool has[DRY_RUN + 1];
    bool is_same_cluster;
    int64_t bytes_per_s;
    uint64_t age_max_ms; /* 0: any */
    uint64_t period_ms;
    char directory[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 1];
    struct cli_session source;
    struct cli_session other;
};

static enum dfs_status take_option(struct command *command, int at)
{
    const char *value = command->cli.options.value;
    struct dfs_why why;

    command->has[at] = true;
    if (at == KEEP)
        return cli_read_duration(&command->cli, "keep", &command->mirror.keep_ms);
    if (at == EVERY)
        return cli_read_duration(&command->cli, "every", &command->period_ms);
    if (at == MAX_AGE)
        return cli_read_duration(&command->cli, "max-age", &command->age_max_ms);
    if (at == BANDWIDTH && dfs_rate_parse(value, &command->bytes_per_s, &why) != DFS_OK)
        return cli_bad_usage(&command->cli, "--bandwidth: %s", why.text);
    if (at == BANDWIDTH && command->bytes_per_s <= 0)
        return cli_bad_usage(&command->cli, "--bandwidth must be above 0; omit it for no limit");
    if (at == TO_PROFILE)
        command->to_profile = value;
    if (at == ONLY)
        command->mirror.only = value;
    return DFS_OK;
}

static enum dfs_status read_command(struct command *command, int argc, char **argv)
{
    struct cli *cli = &command->cli;
    enum dfs_status rc = DFS_OK;
    int at = DFS_OPTIONS_END;

    cli_options_init(cli, "mirror", mirror_list, sizeof mirror_list / sizeof mirror_list[0]);
    while (rc == DFS_OK && (at = cli_options_next(cli, argc, argv)) >= 0)
        rc = take_option(command, at);
    if (rc != DFS_OK || at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(cli, 2, 2, cli->operands_count == 0 ? "argument DIR" : "argument TARGET");
    if (rc != DFS_OK)
        return rc;
    if (command->has[LOCAL] == (command->to_profile != NULL))
        return cli_bad_usage(cli, "say where TARGET is, with either --local or --to-profile FILE");
    if ((command->has[ADOPT] || command->has[REPAIR]) &&
        (command->has[LOCAL] || command->has[KEEP] || command->has[EXISTING] ||
         (command->has[REPAIR] && (command->has[ADOPT] || command->has[VERIFY]))))
        return cli_bad_usage(
            cli, "--adopt and --repair exclude each other, --local, --keep and --existing, and --repair also --verify");
    if (command->has[ALLOW_UNENCRYPTED] && command->has[LOCAL])
        return cli_bad_usage(cli, "--allow-unencrypted requires --to-profile; a local copy is never encrypted");
    if (command->has[STRICT] && !command->has[VERIFY])
        return cli_bad_usage(cli, "--strict requires --verify");
    command->mirror.is_strict = command->has[STRICT];
    command->mirror.store.path = cli->operands[1];
    if (command->mirror.store.path[0] == '\0' || (!command->has[LOCAL] && command->to_profile[0] == '\0'))
        return cli_bad_usage(cli, "the target or its profile is empty; name a new or empty directory");
    rc = cli_take_folder(cli, cli->operands[0], command->directory);
    return rc != DFS_OK || command->has[LOCAL] ? rc : cli_take_folder(cli, command->mirror.store.path, command->target);
}

static void take_cluster(void *ctx, const struct dfs_client_result *result)
{
    *(struct dfs_id *)ctx = ((const struct dfs_m_snapshots_page *)result->message)->cluster;
}

/* Finds what would otherwise show only after hours of copying. */
static enum dfs_status check_other(struct command *command, const struct dfs_id *source)
{
    const struct remote remote = {.session = &command->other};
    struct dfs_id cluster;
    const enum dfs_status status =
        remote_call(&remote, DFS_CLIENT_SNAPSHOTS, &(struct dfs_m_snapshots){.is_all = 1}, take_cluster, &cluster);

    if (status != DFS_OK)
        return status;
    command->is_same_cluster = dfs_id_equal(&cluster, source);
    if (command->is_same_cluster && (dfs_tree_contains(command->directory, command->target) ||
                                     dfs_tree_contains(command->target, command->directory)))
        return fault_set(DFS_BAD_USAGE, "the directory and the target overlap; choose a target outside the directory");
    return DFS_OK;
}

static void take_seals(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = ((const struct dfs_m_space_done *)result->message)->seals != 0;
}

/* A source that has stopped encrypting may still have sealed files, which only the walk finds. */
static enum dfs_status check_sealing(struct command *command)
{
    const struct dfs_m_space request = {.path = dfs_text_of("")};
    struct mirror *mirror = &command->mirror;
    bool target_seals = false;
    bool source_seals = false;
    enum dfs_status status = remote_call(&mirror->store.remote, DFS_CLIENT_SPACE, &request, take_seals, &target_seals);

    if (status != DFS_OK || target_seals)
        return status;
    mirror->how.policy.keeps_sealed = true;
    status = remote_call(&mirror->how.remote, DFS_CLIENT_SPACE, &request, take_seals, &source_seals);
    if (status == DFS_OK && source_seals)
        return fault_set(DFS_REFUSED, DFS_SEALED_REFUSED_WORDS);
    return status;
}

/* The limit may be years away, but whoever sets up the timer should hear of it. No copy is removed to stay below it. */
static void warn_of_limit(const struct command *command)
{
    const uint64_t keep_ms = command->mirror.keep_ms;

    /* A new copy is made before the one that it makes expire is removed. */
    if (command->period_ms == 0 ||
        (keep_ms != 0 ? keep_ms : LIFETIME_MS) / command->period_ms + 2 <= DFS_SNAPSHOT_COPIES_MAX)
        return;
    (void)fprintf(stderr,
                  "dfs: mirror: warning: with a copy in each run, the mirror will stop at the target's limit of 16,384 "
                  "copies; %s --keep\n",
                  keep_ms != 0 ? "shorten" : "add");
}

/* A timer must not report success while nothing is protected, or after the snapshots have stopped. */
static enum dfs_status check_newest(const struct mirror *mirror, uint64_t age_max_ms)
{
    const struct tree_snapshot *newest = mirror_newest(mirror);

    if (newest == NULL && mirror->snapshots.count > 0)
        return fault_set(DFS_NOT_FOUND, "no snapshot's name begins with \"%s\"; see dfs snapshot list", mirror->only);
    if (newest == NULL)
        return fault_set(DFS_NOT_FOUND,
                         "the directory has no snapshots; use dfs snapshot create or dfs snapshot schedule");
    if (age_max_ms > 0 && newest->created_ms + age_max_ms < dfs_real_wall() / DFS_MILLISECONDS)
        return fault_set(DFS_NOT_FOUND,
                         "the newest snapshot is older than --max-age; check its schedule with dfs snapshot list");
    return DFS_OK;
}

static enum dfs_status run(struct command *command)
{
    struct mirror *mirror = &command->mirror;
    struct store *store = &mirror->store;
    const bool *has = command->has;

    *store = (struct store){has[LOCAL] ? &store_local : &store_cluster,
                            has[LOCAL] ? store->path : command->target,
                            {&command->other, &command->source},
                            .fd = -1};
    mirror->how = (struct tree_run){{.staging = store->staging,
                                     .bytes_per_s = (uint64_t)command->bytes_per_s,
                                     .put.durability = DFS_DURABILITY_SYNC,
                                     .mode = has[DRY_RUN] ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY,
                                     .removes = true,
                                     .repairs = has[REPAIR]},
                                    {&command->source, has[LOCAL] ? NULL : &command->other},
                                    "MIRROR",
                                    "",
                                    &store->fd,
                                    command->cli.json,
                                    has[DRY_RUN],
                                    .tend = lease_tend,
                                    .tend_ctx = &store->lease};
    mirror->directory = command->directory;
    mirror->must_exist = has[EXISTING];
    mirror->verifies = has[VERIFY] && !has[DRY_RUN];
    mirror->discards = has[DISCARD];
    mirror->is_dry = has[DRY_RUN];
    if (mirror_snapshots(mirror) != DFS_OK || check_newest(mirror, 0) != DFS_OK)
        return fault_report("MIRROR", mirror->directory);
    if (!has[LOCAL] && check_other(command, &mirror->snapshots.cluster) != DFS_OK)
        return fault_report("MIRROR", store->path);
    if (!has[LOCAL] && !has[ALLOW_UNENCRYPTED] && check_sealing(command) != DFS_OK)
        return fault_report("MIRROR", store->path);
    if (!has[LOCAL] && !has[ADOPT] && !has[REPAIR])
        warn_of_limit(command);
    const enum dfs_status rc = has[ADOPT] || has[REPAIR] ? mirror_adopt(mirror) : mirror_run(mirror);

    if (rc == DFS_OK && has[MAX_AGE] && check_newest(mirror, command->age_max_ms) != DFS_OK)
        return fault_report("MIRROR", mirror->directory);
    if (rc == DFS_OK && command->is_same_cluster)
        (void)fputs("dfs: mirror: warning: the target is in the same cluster, and would be lost with it\n", stderr);
    return rc;
}

/* The target identifies a mirror, together with the profile of its cluster and the snapshots that it copies. */
static void report(struct command *command, enum dfs_status rc)
{
    const char *only = command->mirror.only;
    const char *failure = cli_last_failure()[0] != '\0' ? cli_last_failure() : "a copy is incomplete or differs";
    char *path = dfs_path_absolute(command->has[LOCAL] ? command->mirror.store.path : command->to_profile);
    size_t bytes = strlen(path);
    struct dfs_conf_text detail = {0};
    struct dfs_service_draft draft;

    while (bytes > 1 && path[bytes - 1] == '/')
        bytes--;
    dfs_conf_text_add(&detail, "%.*s%s%s%s%s", (int)bytes, path, command->has[LOCAL] ? "" : ":", command->target,
                      only[0] != '\0' ? "," : "", only);
    dfs_service_draft_init(&draft, DFS_SERVICE_MIRROR, detail.bytes, command->period_ms);
    dfs_service_draft_set(&draft, rc != DFS_OK ? failure : NULL, NULL);
    cli_service_report(&command->source, &draft);
    dfs_conf_text_close(&detail);
    dfs_free(path);
}

enum dfs_status cli_mirror(int argc, char **argv)
{
    struct command command = {.mirror.only = ""};
    enum dfs_status rc = read_command(&command, argc, argv);

    if (rc != DFS_OK)
        return rc;
    struct cli other = command.cli;

    other.profile = command.to_profile;
    rc = cli_session_open(&command.source, &command.cli, true, "MIRROR");
    if (rc != DFS_OK)
        return rc;
    if (!command.has[LOCAL])
        rc = cli_session_open(&command.other, &other, true, "MIRROR (target)");
    if (rc == DFS_OK)
        rc = run(&command);
    if (!command.has[DRY_RUN] && !command.has[ADOPT] && !command.has[REPAIR] &&
        command.source.interrupts + command.other.interrupts == 0)
        report(&command, rc);
    tree_snapshots_close(&command.mirror.snapshots);
    if (command.other.dfs != NULL)
        cli_session_close(&command.other);
    cli_session_close(&command.source);
    return rc;
}
