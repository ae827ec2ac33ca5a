/* dfs mirror: its command line. */
#include "apps/cli/admin/services.h"
#include "apps/cli/calls.h"
#include "apps/cli/snapshot/duration.h"
#include "apps/cli/snapshot/mirror.h"
#include "apps/common/os/file.h"
#include "apps/lib/lib.h"
#include "core/conf/units.h"
#include "core/wire/snapshot.h"
#include "net_real/real.h"

#include <stdio.h>

#define LIFETIME_MS (UINT64_C(10) * 365 * 24 * 3600 * 1000) /* assumed of a mirror without --keep */

struct command {
    const char *to_profile;
    bool is_local, adopts, repairs, allows_unencrypted;
    int64_t bytes_per_s;
    uint64_t age_max_ms; /* 0: any */
    uint64_t period_ms;
    struct mirror mirror; /* the other options are in here */

    struct cli *cli;
    struct cli_session other; /* with the target's cluster */
    bool is_same_cluster;
    char directory[DFS_PATH_BYTES_MAX + 1];
    char target[DFS_PATH_BYTES_MAX + 1];
};

static enum dfs_status read_bandwidth(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    int64_t *bytes_per_s = field;
    struct dfs_why why;

    if (dfs_rate_parse(value, bytes_per_s, &why) != DFS_OK)
        return cli_bad_usage(cli, "--bandwidth: %s", why.text);
    if (*bytes_per_s <= 0)
        return cli_bad_usage(cli, "--bandwidth must be above 0; omit it for no limit");
    return DFS_OK;
}

static const struct cli_option options[] = {
    CLI_TEXT(command, to_profile, "to-profile", 0, "FILE", "TARGET is a directory in the cluster of this profile"),
    CLI_FLAG(command, is_local, "local", 0, "TARGET is a local directory"),
    CLI_FLAG(command, mirror.must_exist, "existing", 0,
             "fail if TARGET is no mirror yet, as when its disk is not mounted"),
    CLI_TEXT(command, mirror.only, "only", 0, "PREFIX",
             "copy, and with --keep remove, only snapshots whose names begin with PREFIX"),
    DURATION_OPTION(command, mirror.keep_ms, "keep",
                    "remove a copy once the source has a snapshot this much newer; default: keep all"),
    DURATION_OPTION(command, age_max_ms, "max-age", "fail, after copying, if the newest snapshot is older than this"),
    DURATION_OPTION(command, period_ms, "every",
                    "how often this mirror runs; dfs status then fails if it fails or stops"),
    CLI_READ(command, bytes_per_s, int64_t, read_bandwidth, "bandwidth", 0, "RATE",
             "read at most this fast from the source, such as 10MB/s"),
    CLI_FLAG(command, mirror.verifies, "verify", 0, "then compare every byte of the newest copy with its snapshot"),
    CLI_FLAG(command, mirror.is_strict, "strict", 0,
             "with --verify: also fail if only attributes differ, instead of warning"),
    CLI_FLAG(command, adopts, "adopt", 0,
             "make the ordinary directory TARGET equal to the newest snapshot, as to move back"),
    CLI_FLAG(command, repairs, "repair", 0, "replace only the lost files of the ordinary directory TARGET"),
    CLI_FLAG(command, mirror.discards, "discard", 0, "overwrite changes that were made on the target"),
    CLI_FLAG(command, allows_unencrypted, "allow-unencrypted", 0,
             "copy client-side encrypted files to a cluster that does not encrypt"),
    CLI_FLAG(command, mirror.is_dry, "dry-run", 0, "list what would be copied and removed, and change nothing"),
};

/* Whether the target is an ordinary directory instead of a mirror. */
static bool is_ordinary(const struct command *command)
{
    return command->adopts || command->repairs;
}

static enum dfs_status check_command(struct command *command)
{
    const struct cli *cli = command->cli;
    const struct mirror *mirror = &command->mirror;
    const bool needs_mirror = command->is_local || mirror->keep_ms != 0 || mirror->must_exist;

    if (command->is_local == (command->to_profile != nullptr))
        return cli_bad_usage(cli, "say where TARGET is, with either --local or --to-profile FILE");
    if ((is_ordinary(command) && needs_mirror) || (command->repairs && (command->adopts || mirror->verifies)))
        return cli_bad_usage(
            cli, "--adopt and --repair exclude each other, --local, --keep and --existing, and --repair also --verify");
    if (command->allows_unencrypted && command->is_local)
        return cli_bad_usage(cli, "--allow-unencrypted requires --to-profile; a local copy is never encrypted");
    if (mirror->is_strict && !mirror->verifies)
        return cli_bad_usage(cli, "--strict requires --verify");
    if (!command->is_local && command->to_profile[0] == '\0')
        return cli_bad_usage(cli, "the target or its profile is empty; name a new or empty directory");
    const enum dfs_status status = cli_take_folder(cli, cli->operands[0], command->directory);

    if (status != DFS_OK || command->is_local)
        return status;
    return cli_take_folder(cli, cli->operands[1], command->target);
}

/* A source that has stopped encrypting may still have sealed files, which only the walk finds. */
static enum dfs_status check_sealing(struct command *command, const char *what)
{
    const struct dfs_m_space request = {.path = dfs_text_of("")};
    DFS_OWNED struct dfs_m_space_done *space = nullptr;
    enum dfs_status status = cli_call_space(&command->other, what, &request, &space);

    if (status != DFS_OK || space->seals != 0)
        return status;
    command->mirror.how.policy.keeps_sealed = true;
    status = cli_call_space(&command->cli->session, what, &request, &space);
    if (status == DFS_OK && space->seals != 0)
        return cli_fail(what, DFS_REFUSED, DFS_SEALED_REFUSED_WORDS);
    return status;
}

/* Finds what would otherwise show only after hours of copying. */
static enum dfs_status check_other(struct command *command)
{
    DFS_OWNED struct dfs_m_snapshots_page *page = nullptr;
    char what[DFS_PATH_BYTES_MAX + 16];

    (void)snprintf(what, sizeof what, "MIRROR %s", command->target);
    const enum dfs_status status =
        cli_call_snapshots(&command->other, what, &(struct dfs_m_snapshots){.is_all = 1}, &page);
    const bool overlaps = dfs_tree_contains(command->directory, command->target) ||
                          dfs_tree_contains(command->target, command->directory);

    if (status != DFS_OK)
        return status;
    command->is_same_cluster = dfs_id_equal(&page->cluster, &command->mirror.snapshots.cluster);
    if (command->is_same_cluster && overlaps)
        return cli_fail(what, DFS_BAD_USAGE,
                        "the directory and the target overlap; choose a target outside the directory");
    if (command->allows_unencrypted)
        return DFS_OK;
    return check_sealing(command, what);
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

    if (newest == nullptr && mirror->snapshots.count > 0)
        return fault_set(DFS_NOT_FOUND, "no snapshot's name begins with \"%s\"; see dfs snapshot list", mirror->only);
    if (newest == nullptr)
        return fault_set(DFS_NOT_FOUND,
                         "the directory has no snapshots; use dfs snapshot create or dfs snapshot schedule");
    if (age_max_ms > 0 && newest->created_ms + age_max_ms < dfs_real_wall() / DFS_MILLISECONDS)
        return fault_set(DFS_NOT_FOUND,
                         "the newest snapshot is older than --max-age; check its schedule with dfs snapshot list");
    return DFS_OK;
}

static void prepare(struct command *command)
{
    struct cli *cli = command->cli;
    struct mirror *mirror = &command->mirror;
    struct store *store = &mirror->store;

    *store = (struct store){&store_local, cli->operands[1], {&command->other, &cli->session}, .fd = -1};
    mirror->how = (struct tree_run){{.staging = store->staging,
                                     .bytes_per_s = (uint64_t)command->bytes_per_s,
                                     .put.durability = DFS_DURABILITY_SYNC,
                                     .mode = mirror->is_dry ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY,
                                     .removes = true,
                                     .repairs = command->repairs},
                                    {&cli->session, nullptr},
                                    "MIRROR",
                                    "",
                                    &store->fd,
                                    .json = cli->json,
                                    .lists = mirror->is_dry,
                                    .tend = lease_tend,
                                    .tend_ctx = &store->lease};
    if (!command->is_local) {
        store->ops = &store_cluster;
        store->path = command->target;
        mirror->how.remote.other = &command->other;
    }
    mirror->directory = command->directory;
    if (mirror->only == nullptr)
        mirror->only = "";
    if (mirror->is_dry) /* there is no copy to compare */
        mirror->verifies = false;
}

static enum dfs_status copy(struct command *command)
{
    struct mirror *mirror = &command->mirror;
    enum dfs_status status = DFS_OK;

    if (mirror_snapshots(mirror) != DFS_OK || check_newest(mirror, 0) != DFS_OK)
        return fault_report("MIRROR", mirror->directory);
    if (!command->is_local)
        status = check_other(command);
    if (status != DFS_OK)
        return status;
    if (!command->is_local && !is_ordinary(command))
        warn_of_limit(command);
    status = is_ordinary(command) ? mirror_adopt(mirror) : mirror_run(mirror);
    if (status == DFS_OK && command->age_max_ms > 0 && check_newest(mirror, command->age_max_ms) != DFS_OK)
        return fault_report("MIRROR", mirror->directory);
    if (status == DFS_OK && command->is_same_cluster)
        (void)fputs("dfs: mirror: warning: the target is in the same cluster, and would be lost with it\n", stderr);
    return status;
}

/* The target identifies a mirror, together with the profile of its cluster and the snapshots that it copies. */
static void report(struct command *command, enum dfs_status status)
{
    DFS_OWNED char *path = dfs_path_absolute(command->is_local ? command->mirror.store.path : command->to_profile);
    const char *failure = cli_last_failure();
    size_t bytes = strlen(path);
    struct dfs_conf_text detail = {};
    struct dfs_service_draft draft;

    if (status == DFS_OK)
        failure = nullptr;
    else if (failure[0] == '\0')
        failure = "a copy is incomplete or differs";
    while (bytes > 1 && path[bytes - 1] == '/')
        bytes--;
    dfs_conf_text_add(&detail, "%.*s", (int)bytes, path);
    if (!command->is_local)
        dfs_conf_text_add(&detail, ":%s", command->target);
    if (command->mirror.only[0] != '\0')
        dfs_conf_text_add(&detail, ",%s", command->mirror.only);
    dfs_service_draft_init(&draft, DFS_SERVICE_MIRROR, detail.bytes, command->period_ms);
    dfs_service_draft_set(&draft, failure, nullptr);
    cli_service_report(&command->cli->session, &draft);
    dfs_conf_text_close(&detail);
}

static enum dfs_status run_mirror(struct cli *cli, struct command *command)
{
    const struct cli of_target = {.command = cli->command, .profile = command->to_profile};

    command->cli = cli;
    enum dfs_status status = check_command(command);

    if (status == DFS_OK)
        status = cli_connect(cli, "MIRROR");
    if (status != DFS_OK)
        return status;
    prepare(command);
    if (!command->is_local)
        status = cli_session_open(&command->other, &of_target, true, "MIRROR (target)");
    if (status == DFS_OK)
        status = copy(command);
    if (!command->mirror.is_dry && !is_ordinary(command) && cli->session.interrupts + command->other.interrupts == 0)
        report(command, status);
    tree_snapshots_close(&command->mirror.snapshots);
    cli_session_close(&command->other);
    return status;
}

CLI_COMMAND_WITH(mirror, run_mirror, command, options, .required = {"argument DIR", "argument TARGET"});
