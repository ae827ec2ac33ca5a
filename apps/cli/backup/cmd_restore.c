/*
 * dfs cluster restore: makes an empty host, or a former control host, the only one of an archive's cluster
 * (../plans/restore.c).
 */
#include "apps/cli/backup/former.h"
#include "apps/cli/backup/search.h"
#include "apps/cli/host/step.h"
#include "apps/cli/host/token.h"
#include "apps/cli/host/units.h"
#include "apps/cli/local/local.h"
#include "apps/cli/plans/plan.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/cli/setup/server_files.h"
#include "apps/common/backup/restore.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/setup/service.h"
#include "core/auth/rank.h"
#include "core/auth/store.h"
#include "core/meta/content/backup.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

/* Written first, and renamed to meta.json last. While it exists, dfs-meta cannot have started, so a retry may
 * discard the data directories. */
#define PENDING "meta.json.restoring"

struct restore {
    const struct backup_options *options;
    const char *directory;
    struct control_path auth_dir;
    struct control_path meta_dir;
    struct dfs_addr addr;
    struct restore_facts facts;
    struct dfs_why obstacle;
    struct search search;
    struct archive archive;
    struct dfs_why why;
};

/* Facts ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status check_address(struct restore *restore)
{
    const enum dfs_status status = dfs_address_resolve(restore->options->address, &restore->addr, &restore->why);

    if (status != DFS_OK)
        return status;
    if (restore->addr.port <= CONTROL_PORT_PEER || restore->addr.port >= UINT16_MAX - NEIGHBORS_HTTP_STEP) {
        dfs_why_set(&restore->why, "--address: the port must be from %d to %d", CONTROL_PORT_PEER + 1,
                    UINT16_MAX - NEIGHBORS_HTTP_STEP - 1);
        return DFS_BAD_USAGE;
    }
    const int error = control_bind_error(&restore->addr);

    if (error == 0)
        return DFS_OK;
    dfs_why_set(&restore->why, "this host cannot listen on %s: %s; see --address", restore->options->address,
                strerror(error));
    return DFS_BAD_CONFIG;
}

/* A data server's ca.pem may have only a part of the chain. */
static bool would_lose(const struct restore *restore, int file)
{
    json_t *old = control_read_text(control_path(restore->directory, bundle_names[file]).text);
    const bool is_contained =
        old != NULL && strstr(restore->archive.bundle.files[file].bytes, json_string_value(old)) != NULL;

    json_decref(old);
    return !is_contained && control_has(restore->directory, bundle_names[file]);
}

static enum dfs_status examine_store(struct restore *restore, const char *path)
{
    bool has_files;
    const enum dfs_status status = server_store_examine(path, &has_files, &restore->why);

    if (restore->facts.locked == nullptr && dfs_directory_is_locked(path))
        restore->facts.locked = path;
    if (restore->facts.filled == nullptr && has_files)
        restore->facts.filled = path;
    return status;
}

static enum dfs_status examine_host(struct restore *restore)
{
    const char *directory = restore->directory;
    CONTROL_SCOPED(config) pending = control_load_config(directory, PENDING);
    struct restore_facts *facts = &restore->facts;

    facts->has_ca = control_has(directory, "ca.pem");
    facts->has_other_ca = would_lose(restore, BUNDLE_CA);
    facts->was_interrupted =
        strcmp(pending.data_dir, restore->meta_dir.text) == 0 && !control_has(directory, "meta.json");
    facts->is_configured = control_has(directory, "meta.json") || control_has(directory, CONTROL_HOST_FILE) ||
                           (control_has(directory, "auth.json") && !facts->was_interrupted);
    for (int file = BUNDLE_CA_KEY; file <= BUNDLE_DATA_SECRETS && facts->secret == nullptr; file++)
        if (would_lose(restore, file))
            facts->secret = bundle_names[file];
    if (former_check(directory, restore->options->data_dir, &restore->obstacle) != DFS_OK)
        facts->obstacle = restore->obstacle.text;
    const enum dfs_status status = examine_store(restore, restore->auth_dir.text);

    if (status != DFS_OK)
        return status;
    return examine_store(restore, restore->meta_dir.text);
}

static enum dfs_status gather(struct restore *restore)
{
    const struct local_cluster *local = restore->options->local;
    const char *data_dir = restore->options->data_dir;
    struct restore_facts *facts = &restore->facts;
    const enum dfs_status status = search_archive(&restore->search, &restore->archive, restore->options, &restore->why);

    replay_close(&restore->archive.replay);
    facts->is_confirmed = restore->options->yes;
    facts->can_ask = isatty(STDIN_FILENO) == 1;
    facts->is_local =
        status == DFS_OK && local != nullptr && dfs_id_equal(&local->cluster, &restore->archive.replay.cluster);
    if (facts->is_local) {
        restore->directory = data_dir = local->directory;
        facts->has_standbys = local_count(local, DFS_ROLE_META) > 1;
        facts->is_running = local_is_running(local);
    }
    facts->config_dir = restore->directory;
    restore->auth_dir = control_path(data_dir, "auth");
    restore->meta_dir = control_path(data_dir, "meta");
    if (status != DFS_OK || facts->is_local)
        return status;
    return examine_host(restore);
}

/* Writing the files ------------------------------------------------------------------------------------------------ */

/* The archive's settings, with this host's addresses and files. */
static json_t *config_of(const struct restore *restore, enum dfs_role role, enum bundle_file file)
{
    const struct server_place place = {.is_ipv6 = !dfs_address_is_ipv4(&restore->addr),
                                       .auth_port = restore->addr.port,
                                       .data_dir = restore->options->data_dir};
    CONTROL_SCOPED(config)
    model = control_read_config(json_loads(restore->archive.bundle.files[file].bytes, 0, nullptr));
    json_t *config = server_config(&model, role, &place);

    if (model.http != nullptr && strcmp(model.http, "off") == 0)
        (void)json_object_set_new(config, "http", json_string("off"));
    return config;
}

/* As after a promotion. Otherwise a surviving auth server with later changes would outrank this one. */
static enum dfs_status write_rank(struct restore *restore)
{
    const struct dfs_auth_rank rank = {.place = DFS_AUTH_FIRST, .turn = dfs_real_wall() / DFS_SECONDS};
    struct dfs_lines lines = {0};
    char cluster[DFS_ID_TEXT_BYTES];

    dfs_id_print(&restore->archive.replay.cluster, cluster);
    dfs_auth_rank_write(&rank, &lines);
    dfs_auth_trailer_add(&lines, "rank", cluster);
    const enum dfs_status status = dfs_file_write(control_path(restore->auth_dir.text, "rank-1").text, lines.text,
                                                  lines.count, 0600, &restore->why);

    dfs_lines_close(&lines);
    return status;
}

static enum dfs_status write_stores(struct restore *restore, int from)
{
    struct dfs_restored restored;
    enum dfs_status status =
        dfs_restore_stream(from, restore->search.path, restore->meta_dir.text, &restored, &restore->why);

    for (int file = BUNDLE_ACCOUNTS; file < BUNDLE_FILES && status == DFS_OK; file++)
        status = making_text(restore->auth_dir.text, bundle_names[file], "", restore->archive.bundle.files[file].bytes,
                             &restore->why);
    if (status == DFS_OK)
        status = write_rank(restore);
    return status;
}

static enum dfs_status write_files(struct restore *restore, int from)
{
    const struct bundle *bundle = &restore->archive.bundle;
    const struct server_issuer issuer = {
        .ca = &bundle->ca, .chain = bundle->files[BUNDLE_CA].bytes, .cluster = restore->archive.replay.cluster};
    const char *const directories[] = {restore->directory, restore->options->data_dir, restore->auth_dir.text,
                                       restore->meta_dir.text, NULL};
    enum dfs_status status = service_become(directories, &restore->why);

    /* Only the files of an interrupted restore may be deleted, and the plan is older than the confirmation. */
    restore->facts.filled = nullptr;
    if (status == DFS_OK && (status = examine_store(restore, restore->auth_dir.text)) == DFS_OK)
        status = examine_store(restore, restore->meta_dir.text);
    if (status == DFS_OK && restore->facts.filled != nullptr && !restore->facts.was_interrupted) {
        dfs_why_set(&restore->why, "%s is not empty; move it aside, or use another --data-dir", restore->facts.filled);
        return DFS_EXISTS;
    }
    if (status == DFS_OK)
        status = control_write_json(restore->directory, PENDING, config_of(restore, DFS_ROLE_META, BUNDLE_META_CONFIG),
                                    &restore->why);
    if (status == DFS_OK)
        status = server_store_clear(restore->auth_dir.text, &restore->why);
    if (status == DFS_OK)
        status = server_store_clear(restore->meta_dir.text, &restore->why);
    if (status == DFS_OK)
        status = write_stores(restore, from);
    for (int file = 0; file <= BUNDLE_DATA_SECRETS && status == DFS_OK; file++)
        status = making_text(restore->directory, bundle_names[file], "", bundle->files[file].bytes, &restore->why);
    /* The servers get new identities, because the old ones are about to be revoked. */
    if (status == DFS_OK)
        status = server_certify(&issuer, DFS_ROLE_AUTH, making_id(), restore->directory, &restore->why);
    if (status == DFS_OK)
        status = server_certify(&issuer, DFS_ROLE_META, making_id(), restore->directory, &restore->why);
    return status;
}

static enum dfs_status commit(struct restore *restore)
{
    static const char *const stale[] = {
        "auth.json" DFS_ORDER_NEXT,    "auth.json" DFS_ORDER_REMOVED, "auth.json.map", "meta.json" DFS_ORDER_NEXT,
        "meta.json" DFS_ORDER_REMOVED, "meta.json" DFS_ORDER_MOVE,    "meta.json.map"};
    const char *directory = restore->directory;
    char name[DFS_SERVER_NAME_BYTES_MAX + 1] = "";
    const struct control_restored note = {.name = name, .address = restore->options->address};

    for (size_t i = 0; i < sizeof stale / sizeof stale[0]; i++)
        control_remove(directory, stale[i]);
    (void)gethostname(name, sizeof name - 1);
    enum dfs_status status = control_write_json(directory, "auth.json",
                                                config_of(restore, DFS_ROLE_AUTH, BUNDLE_AUTH_CONFIG), &restore->why);

    if (status == DFS_OK)
        status = control_write_json(directory, CONTROL_RESTORED_FILE, control_write_restored(&note), &restore->why);
    if (status == DFS_OK)
        status = control_sync_directory(restore->options->data_dir, &restore->why);
    if (status == DFS_OK &&
        rename(control_path(directory, PENDING).text, control_path(directory, "meta.json").text) != 0)
        status = dfs_file_failed(directory, errno, &restore->why);
    if (status == DFS_OK)
        status = control_sync_directory(directory, &restore->why);
    return status;
}

/* age starts before this process gives up root, which it may need to read the private key. */
static enum dfs_status unpack(struct restore *restore, enum dfs_status (*write)(struct restore *restore, int from))
{
    int from;
    enum dfs_status status = archive_begin(&restore->archive, &from, &restore->why);

    if (status == DFS_OK)
        status = write(restore, from);
    return archive_end(&restore->archive, status, &restore->why);
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

/* The operator has not chosen this archive, and another host's disks may have a newer one. */
static enum dfs_status confirm_choice(struct restore *restore)
{
    const uint64_t taken_ms = restore->archive.replay.taken_ms;
    const bool is_old = dfs_real_wall() / DFS_MILLISECONDS > taken_ms + META_OLD_CLUSTER_BACKUP_MS;
    const char *doubt = is_old ? "is over two days old" : "is not the newest";
    char shown[CLI_SHOWN_BYTES];
    char taken[CLI_TIME_BYTES];

    (void)fprintf(stderr, "dfs: found %s, taken %s\n", cli_shown(restore->search.path, shown),
                  cli_time(taken_ms, taken));
    if (restore->options->yes || (!is_old && restore->search.rejected == 0))
        return DFS_OK;
    dfs_why_set(&restore->why, "this archive %s; look for a newer one on the other hosts' disks, or use --yes", doubt);
    if (!restore->facts.can_ask)
        return DFS_REFUSED;
    (void)fprintf(stderr, "This archive %s. The disks of another host may have a newer one.\n", doubt);
    if (cli_ask("Restore it anyway?"))
        return DFS_OK;
    return DFS_ABORTED;
}

static enum dfs_status confirm(struct restore *restore)
{
    char taken[CLI_TIME_BYTES];

    (void)fprintf(stderr,
                  "This was a control host of the cluster, and may have newer metadata than the archive of %s.\n",
                  cli_time(restore->archive.replay.taken_ms, taken));
    if (cli_ask("Rename its files to NAME.old-TIME, and restore the archive?"))
        return DFS_OK;
    dfs_why_set(&restore->why, "not confirmed; nothing was changed");
    return DFS_ABORTED;
}

static enum dfs_status set_aside(struct restore *restore)
{
    /* The confirmation may have taken long. */
    enum dfs_status status = former_check(restore->directory, restore->options->data_dir, &restore->why);

    if (status != DFS_OK)
        return status;
    /* It would let a retry discard the old data directories. */
    control_remove(restore->directory, PENDING);
    restore->facts.was_interrupted = false;
    status = former_set_aside(restore->directory, restore->options->data_dir, &restore->why);
    for (int file = BUNDLE_CA_KEY; file <= BUNDLE_DATA_SECRETS && status == DFS_OK; file++)
        if (would_lose(restore, file))
            status = control_set_aside(control_path(restore->directory, bundle_names[file]).text, &restore->why);
    return status;
}

/* A cluster of dfs local keeps its configuration and certificates. */
static enum dfs_status replace_stores(struct restore *restore)
{
    enum dfs_status status = control_set_aside(restore->meta_dir.text, &restore->why);

    if (status == DFS_OK)
        status = control_set_aside(restore->auth_dir.text, &restore->why);
    if (status == DFS_OK)
        status = dfs_directory_make(restore->auth_dir.text, 0700, &restore->why);
    if (status == DFS_OK)
        status = unpack(restore, write_stores);
    return status;
}

static enum dfs_status write_host(void *ctx)
{
    struct restore *restore = ctx;
    enum dfs_status status = unpack(restore, write_files);

    if (status == DFS_OK)
        status = commit(restore);
    return cli_report("RESTORE", status, &restore->why);
}

/* It prints a failure. */
static enum dfs_status apply(struct restore *restore, enum restore_action action)
{
    switch (action) {
    case RESTORE_CONFIRM:
        return cli_report("RESTORE", confirm(restore), &restore->why);
    case RESTORE_SET_ASIDE:
        return cli_report("RESTORE", set_aside(restore), &restore->why);
    case RESTORE_REPLACE_STORES:
        return cli_report("RESTORE", replace_stores(restore), &restore->why);
    case RESTORE_WRITE:
        break;
    }
    return host_step(write_host, restore); /* this process needs root to start the servers */
}

/* The result ------------------------------------------------------------------------------------------------------- */

static void print_restored(const struct restore *restore, const struct plan *plan)
{
    const struct replay *replay = &restore->archive.replay;
    char taken[CLI_TIME_BYTES];

    if (restore->facts.is_local) {
        char word[CLI_SHOWN_BYTES];

        (void)printf("Restored the cluster as of %s; its former auth and meta were renamed to NAME.old-TIME.\n"
                     "To start it: dfs local up --dir %s\n",
                     cli_time(replay->taken_ms, taken), cli_shell_word(restore->directory, word));
        return;
    }
    if (plan_has(plan, RESTORE_SET_ASIDE))
        (void)printf("The former files in %s and %s were renamed to NAME.old-TIME.\n", restore->directory,
                     restore->options->data_dir);
    (void)printf("Restored the cluster as of %s, at %s.\n"
                 "A backup holds no file contents: those come from the data servers' disks.\n"
                 "Other former control hosts must keep their servers stopped until they join again.\n"
                 "On those hosts:   systemctl disable --now dfs-auth dfs-meta dfs-control dfs-backup.timer\n",
                 cli_time(replay->taken_ms, taken), restore->options->address);
}

static void print_next(const struct restore *restore)
{
    (void)printf("On this host:     systemctl enable --now dfs-auth dfs-meta\n"
                 "Without systemd:  dfs-control --config-dir %s\n"
                 "                  dfs-auth --config %s/auth.json\n"
                 "                  dfs-meta --config %s/meta.json\n"
                 "Data servers that still run reconnect. For reinstalled hosts, and to get failover back, run:\n"
                 "On this host:     dfs host token --control\n"
                 "On every host:    the line that it prints, with a --disk for each of that host's data disks\n",
                 restore->directory, restore->directory, restore->directory);
}

static enum dfs_status start_and_invite(const struct restore *restore, bool as_json, json_t *result)
{
    static const struct host_disks no_disks;
    const struct host_roles roles = {.config_dir = restore->directory, .is_control = true, .disks = &no_disks};
    char address[DFS_ADDRESS_TEXT_BYTES];
    CLI_SCOPED(host_invitation) invitation = {};
    enum dfs_status status = host_units_start(&roles);

    if (status == DFS_OK)
        status = host_token_after_restore(restore->directory, address, &invitation);
    if (status != DFS_OK) {
        (void)fprintf(stderr, "dfs: the archive is restored, so do not repeat this command; start dfs-auth, dfs-meta "
                              "and dfs-control, and run: dfs host token --control\n");
        return status;
    }
    (void)json_object_update_missing_new(result, host_invitation_json(&invitation));
    if (!as_json)
        (void)printf("\nOn every host, including this one, run this line within " HOST_INVITE_CONTROL_LIFE
                     ", with a --disk for each of\nthat host's data disks. Keep it secret.\n\n  %s\n",
                     invitation.line.bytes);
    return DFS_OK;
}

static enum dfs_status finish(const struct cli *cli, const struct restore *restore, const struct plan *plan)
{
    const struct replay *replay = &restore->archive.replay;
    json_t *result = json_pack("{s:o, s:o, s:s, s:o}", "cluster", cli_json_id(&replay->cluster), "taken_ms",
                               cli_json_number(replay->taken_ms), "address", restore->options->address, "file",
                               cli_json_name(restore->search.path));
    enum dfs_status status = DFS_OK;

    if (!cli->json)
        print_restored(restore, plan);
    if (!restore->facts.is_local && restore->options->starts && host_units_apply(restore->directory))
        status = start_and_invite(restore, cli->json, result);
    else if (!restore->facts.is_local && !cli->json)
        print_next(restore);
    if (cli->json)
        cli_print_json(result);
    else
        json_decref(result);
    return status;
}

static enum dfs_status run(const struct cli *cli, struct restore *restore)
{
    enum dfs_status status = gather(restore);

    if (status != DFS_OK)
        return cli_fail("RESTORE", status, restore->why.text);
    const struct plan plan = plan_restore(&restore->facts);

    if (plan.status != DFS_OK)
        return plan_report(&plan, cli, "RESTORE");
    if (plan_has(&plan, RESTORE_WRITE))
        status = check_address(restore);
    if (status == DFS_OK && restore->search.has_searched)
        status = confirm_choice(restore);
    if (status != DFS_OK)
        return cli_fail("RESTORE", status, restore->why.text);
    for (int i = 0; i < plan.count && status == DFS_OK; i++)
        status = apply(restore, plan.at[i].action);
    if (status != DFS_OK)
        return status;
    return finish(cli, restore, &plan);
}

enum dfs_status cluster_restore(const struct cli *cli, const struct backup_options *options)
{
    /* Anyone who can write to a data disk could have put an archive there. */
    if (search_is_needed(options) && options->fingerprint == nullptr)
        return cli_bad_usage(cli, "missing option --fingerprint, which a search for the archive requires; it was shown "
                                  "with the backup key, and dfs ca show prints it for any copy of ca.pem");
    struct restore restore = {.options = options, .directory = options->config_dir};
    const enum dfs_status status = run(cli, &restore);

    archive_close(&restore.archive);
    return status;
}
