/* dfs cluster backup: writes an archive (archive.h), stores a scheduled one on the data disks, and deletes old ones. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/services.h"
#include "apps/cli/backup/archive.h"
#include "apps/cli/backup/take.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/backup/recorded_edition.h"
#include "apps/common/backup/spread.h"
#include "apps/common/control/call.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/seal.h"
#include "core/meta/content/backup.h"
#include "apps/cli/local/local.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NAME_FORMAT "dfs-%.8s-%s.tar.age" /* the cluster and the time */
/* In place of the time, for the newest archive that no data server has stored. Retries must not displace the others. */
#define UNSENT "unsent"
/* A partial archive that was not written for this long belongs to a command that was killed. */
#define ABANDONED_S (24 * 3600)

struct backup {
    const struct backup_options *options;
    struct control_local local;
    char cluster[DFS_ID_TEXT_BYTES];
    struct dfs_conf_text path;
    struct age_key key;
    struct backup_taken taken;
    struct bundle bundle;
    struct replay replay; /* stays empty; it only recognizes the secrets */
    uint32_t missing_secret;
    uint64_t edition; /* the accounts in the bundle are at least this new */
    struct dfs_recorded_edition recorded;
    struct control_servers servers; /* for a scheduled backup */
    struct spread_result spread;
    enum dfs_backup_place place;
    struct dfs_why why;
};

static enum dfs_status check_host(struct backup *backup)
{
    struct dfs_daemon_config *auth = &backup->local.auth;
    const struct local_cluster *local = backup->options->local;
    const char *directory = local != NULL ? local->directory : backup->options->config_dir;

    if (!control_has(directory, "auth.json") || !control_has(directory, "meta.json")) {
        dfs_why_set(&backup->why,
                    "cannot read auth.json and meta.json in %s; run this command as root on a control host, or use "
                    "dfs meta backup",
                    directory);
        return DFS_BAD_CONFIG;
    }
    const enum dfs_status status = control_local_read(directory, &backup->local, &backup->why);

    if (status != DFS_OK)
        return status;
    dfs_id_print(&auth->cluster, backup->cluster);
    if (auth->ca_key[0] == '\0' && local != NULL) /* an upgraded local cluster may not name the key */
        (void)snprintf(auth->ca_key, sizeof auth->ca_key, "%s/ca.key", directory);
    if (auth->ca_key[0] == '\0') {
        dfs_why_set(&backup->why,
                    "\"ca_key\" is not set in auth.json; use a host that has the CA's key, or dfs meta backup");
        return DFS_BAD_CONFIG;
    }
    const struct dfs_auth_rank rank = dfs_stored_rank(auth);

    if (rank.place == DFS_AUTH_FIRST ||
        (rank.place == DFS_AUTH_FOLLOWS && dfs_data_dir_is_in_use(auth->data_dir, DFS_ROLE_AUTH, &auth->node) &&
         rank.heard_s * DFS_SECONDS + (uint64_t)auth->settings.follow_limit_ns > dfs_real_wall()))
        return DFS_OK;
    dfs_why_set(&backup->why,
                "this host's accounts may be outdated, because its dfs-auth is not following the primary; "
                "start it, or use another control host");
    return DFS_UNAVAILABLE;
}

static bool has_edition(const struct backup *backup, uint64_t edition)
{
    return dfs_stored_edition(&backup->local.auth) >= edition;
}

/* Secondaries copy only from the primary, so one that was down stays behind while the primary is down. */
static enum dfs_status compare_accounts(struct backup *backup)
{
    struct control_hosts hosts;
    bool misses_primary = false;

    control_cached_hosts(backup->local.directory, &hosts);
    for (int i = 0; i < hosts.count; i++) {
        const struct control_host *host = &hosts.at[i];
        const struct control_route route = control_route_to(&backup->local, host);
        CONTROL_SCOPED(state_reply) state = {};

        if (control_serves(host) && control_ask_state(&route, nullptr, &state, nullptr) != DFS_OK)
            misses_primary |= control_is(host, DFS_HOST_PRIMARY);
        const uint64_t edition = control_is(host, DFS_HOST_PRIMARY) ? 0 : state.accounts;

        if (!has_edition(backup, edition))
            (void)sleep(1); /* the change may be on its way */
        if (!has_edition(backup, edition)) {
            dfs_why_set(&backup->why, "%s has newer accounts than this host; run the backup there", host->name);
            return DFS_UNAVAILABLE;
        }
    }
    if (misses_primary)
        (void)fprintf(stderr, "dfs: warning: the primary auth server's host is not responding; the archive may lack "
                              "its last changes to accounts\n");
    return DFS_OK;
}

static enum dfs_status choose_key(struct backup *backup)
{
    const char *recipient = backup->options->recipient;

    if (recipient == NULL)
        return age_read_passphrase(backup->options->passphrase_file, true, &backup->key, &backup->why);
    const bool is_key =
        !dfs_file_exists(recipient) && (strncmp(recipient, "age1", 4) == 0 || strncmp(recipient, "ssh-", 4) == 0);

    backup->key = (struct age_key){.option = is_key ? "--recipient" : "--recipients-file", .value = recipient};
    return is_key || access(recipient, R_OK) == 0 ? DFS_OK : dfs_file_failed(recipient, errno, &backup->why);
}

static void choose_path(struct backup *backup)
{
    const time_t now = time(NULL);
    char stamp[32];
    struct tm utc;

    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    dfs_conf_text_add(&backup->path, "%s", backup->options->archive);
    if (dfs_directory_exists(backup->options->archive))
        dfs_conf_text_add(&backup->path, "/" NAME_FORMAT, backup->cluster, stamp);
}

static int write_entry(int fd, const char *name, const struct dfs_conf_text *text, uint64_t taken_s)
{
    static const uint8_t zeros[DFS_TAR_BLOCK_BYTES];
    struct dfs_tar_entry entry = {.size_bytes = text->count, .modified_s = taken_s};
    uint8_t header[DFS_TAR_BLOCK_BYTES];

    (void)snprintf(entry.name, sizeof entry.name, "%s", name);
    dfs_tar_encode(&entry, header);
    int error = dfs_file_write_all(fd, header, sizeof header);

    if (error == 0)
        error = dfs_file_write_all(fd, text->bytes, text->count);
    return error == 0 ? dfs_file_write_all(fd, zeros, dfs_tar_padding(text->count)) : error;
}

static void close_bundle(struct backup *backup)
{
    replay_close(&backup->replay);
    bundle_close(&backup->bundle);
}

/* The bundle is read after the snapshot, so that no file in the snapshot has a newer secret. */
static enum dfs_status write_bundle(void *ctx, int fd, uint64_t taken_s, struct dfs_why *ret_why)
{
    struct backup *backup = ctx;

    close_bundle(backup); /* of an earlier attempt */
    backup->missing_secret = 0;
    backup->recorded = (struct dfs_recorded_edition){0};
    backup->edition = dfs_stored_edition(&backup->local.auth);
    backup->replay.cluster = backup->local.meta.cluster;
    enum dfs_status status = bundle_from_host(&backup->bundle, &backup->local, ret_why);

    if (status == DFS_OK)
        status = replay_open(&backup->replay, &backup->bundle, ret_why);
    for (int file = 0; file < BUNDLE_FILES && status == DFS_OK; file++) {
        const int error = write_entry(fd, bundle_names[file], &backup->bundle.files[file], taken_s);

        status = error == 0 ? DFS_OK : dfs_file_failed("age", error, ret_why);
    }
    return status;
}

/* The leader may have a secret that this host lacks. A full replay would need as much memory as the server. */
static void check_secrets(struct backup *backup, const uint8_t *records, size_t count)
{
    struct dfs_rd r = dfs_rd_make(records, count);
    enum meta_record_number number;
    union meta_any_record record;
    struct dfs_arena arena;

    dfs_arena_init(&arena, DFS_DECODE_BYTES_MAX);
    while (!dfs_rd_done(&r) && meta_record_decode(&r, &arena, &number, &record) == DFS_OK) {
        const uint32_t secret = number == META_RECORD_FILE_2     ? record.file_2.secret
                                : number == META_RECORD_NAMELESS ? record.nameless.secret
                                                                 : 0;

        if (secret != 0 && !meta_seal_has(backup->replay.meta, secret) &&
            !meta_seal_is_lost(backup->replay.meta, secret & DFS_DATA_SECRET_MAX))
            backup->missing_secret = secret & DFS_DATA_SECRET_MAX;
        dfs_arena_reset(&arena);
    }
    dfs_arena_close(&arena);
}

static void on_records(void *ctx, const uint8_t *records, size_t count)
{
    struct backup *backup = ctx;

    check_secrets(backup, records, count);
    dfs_recorded_edition_take(&backup->recorded, records, count);
}

static enum dfs_status approve(void *ctx, struct dfs_why *ret_why)
{
    const struct backup *backup = ctx;

    if (backup->edition < backup->recorded.edition) {
        dfs_why_set(ret_why, "this host lacks the latest account changes; start its dfs-auth and see dfs status, or "
                             "run the backup on the primary auth server's host");
        return DFS_UNAVAILABLE;
    }
    if (backup->missing_secret == 0)
        return DFS_OK;
    dfs_why_set(ret_why, "files are encrypted with data secret %u, which is not in %s; use another control host",
                backup->missing_secret, backup->local.meta.data_secrets);
    return DFS_BAD_CONFIG;
}

static enum dfs_backup_place place_archive(void *ctx, int file, uint64_t taken_ms)
{
    struct backup *backup = ctx;
    struct stat archive;
    struct stat metadata;

    backup->spread = spread_archive(&backup->local, &backup->servers, file, taken_ms);
    if (backup->spread.copies > 0)
        backup->place = DFS_BACKUP_ON_DATA_DISKS;
    else if (fstat(file, &archive) == 0 && stat(backup->local.meta.data_dir, &metadata) == 0 &&
             archive.st_dev != metadata.st_dev)
        backup->place = DFS_BACKUP_ELSEWHERE;
    else
        backup->place = DFS_BACKUP_ON_SYSTEM_DISK;
    return backup->place;
}

/* An archive that is taken by hand may have another key, and must not displace those that a restore expects. */
static enum dfs_status list_servers(struct backup *backup, struct cli_session *session, struct dfs_fault *ret_fault)
{
    CLI_SCOPED(cli_servers) servers = {};

    if (backup->options->every == NULL)
        return DFS_OK;
    const enum dfs_status status = cli_servers_fetch(session, "cluster backup", &servers);

    for (size_t i = 0; i < servers.count; i++)
        CONTROL_ADD(backup->servers, control_server_of(servers.at[i].record, servers.at[i].flags));
    if (status != DFS_OK) {
        *ret_fault = session->fault;
        cli_session_close(session);
    }
    return status;
}

/* With swapped operands, the path would name the private key. */
static bool is_other_file(const char *path)
{
    static const char *const beginnings[] = {"age-encryption.org/", "-----BEGIN AGE ENCRYPTED"};
    char head[32] = "";
    struct stat facts;
    FILE *file = stat(path, &facts) == 0 && S_ISREG(facts.st_mode) ? fopen(path, "re") : NULL;
    bool is_other = file != NULL && fread(head, 1, sizeof head - 1, file) > 0;

    for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++)
        is_other &= strncmp(head, beginnings[i], strlen(beginnings[i])) != 0;
    if (file != NULL)
        (void)fclose(file);
    return is_other;
}

static enum dfs_status write_archive(struct backup *backup)
{
    choose_path(backup);
    if (is_other_file(backup->path.bytes)) {
        dfs_why_set(&backup->why, "%.300s exists, and is no archive; choose another name", backup->path.bytes);
        return DFS_EXISTS;
    }
    const struct backup_target target = {.path = backup->path.bytes,
                                         .key = &backup->key,
                                         .ctx = backup,
                                         .write_preface = write_bundle,
                                         .on_records = on_records,
                                         .approve = approve,
                                         .place = place_archive};
    struct dfs_fault *fault = &backup->taken.fault;
    struct cli_session session;
    enum dfs_status status = cli_host_session_open(&backup->local, META_BACKUP_TIMEOUTS, &session, fault);

    if (status == DFS_OK)
        status = list_servers(backup, &session, fault);
    if (status == DFS_OK)
        status = backup_take(&session, &target, &backup->taken);
    close_bundle(backup);
    if (backup->taken.is_written && status != DFS_OK)
        (void)fprintf(stderr,
                      "dfs: warning: the archive is complete, but dfs status may not show it as the last backup\n");
    if (backup->taken.is_written)
        return DFS_OK;
    dfs_why_set(&backup->why, "%s%s", fault->words,
                status == DFS_UNREACHABLE ? "; if dfs-meta predates dfs cluster backup, use dfs meta backup" : "");
    return status;
}

/* A backup that should be on the data disks, and is on none, has failed, and will be retried. */
static enum dfs_status judge_copies(struct backup *backup)
{
    const bool is_in_directory = dfs_directory_exists(backup->options->archive);
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/" NAME_FORMAT, backup->options->archive, backup->cluster, UNSENT);
    DFS_OWNED char *unsent = dfs_conf_text_take(&text);

    if (backup->spread.failures > 0 && backup->spread.stored == 0) {
        if (is_in_directory)
            (void)rename(backup->path.bytes, unsent);
        dfs_why_set(&backup->why, "the archive is on no data disk: %s", backup->spread.first.text);
        return DFS_IO;
    }
    if (backup->spread.failures > 0)
        (void)fprintf(stderr, "dfs: warning: a data server has not stored the archive: %s\n",
                      backup->spread.first.text);
    if (is_in_directory && backup->options->every != NULL)
        (void)unlink(unsent);
    return DFS_OK;
}

static bool is_abandoned(const char *path)
{
    struct stat facts;

    return lstat(path, &facts) == 0 && facts.st_mtime + ABANDONED_S < time(NULL);
}

/* The new archive always stays, even if the clock was set back. */
static enum dfs_status prune(struct backup *backup, int64_t keep)
{
    const char *directory = backup->options->archive;
    const char *own = backup->path.bytes + strlen(directory) + 1;
    enum dfs_status status = DFS_OK;
    struct dirent **entries;
    char pattern[64];
    char partial[sizeof pattern + sizeof ".new-??????"];
    int count = scandir(directory, &entries, NULL, alphasort);

    if (count < 0)
        return dfs_file_failed(directory, errno, &backup->why);
    (void)snprintf(pattern, sizeof pattern, NAME_FORMAT, backup->cluster, "????????T??????Z");
    (void)snprintf(partial, sizeof partial, "%s.new-??????", pattern);
    while (count-- > 0) {
        const char *name = entries[count]->d_name;
        const struct control_path path = control_path(directory, name);
        const bool is_old = fnmatch(pattern, name, 0) == 0 && strcmp(name, own) != 0 && --keep <= 0;
        const bool is_left_over = fnmatch(partial, name, 0) == 0 && is_abandoned(path.text);

        if ((is_old || is_left_over) && unlink(path.text) != 0 && errno != ENOENT)
            status = dfs_file_failed(path.text, errno, &backup->why);
        free(entries[count]);
    }
    free(entries);
    return status;
}

static void print_result(const struct backup *backup, bool as_json)
{
    char taken[CLI_TIME_BYTES];

    if (as_json)
        cli_print_json(json_pack("{s:o, s:s, s:o, s:i}", "file", cli_json_name(backup->path.bytes), "cluster",
                                 backup->cluster, "taken_ms", cli_json_number(backup->taken.taken_ms), "data_disks",
                                 (int)backup->spread.copies));
    else if (dfs_output_is_open() && backup->spread.copies > 0)
        (void)printf("%s: the cluster as of %s, without file contents; it is also on %u data disk%s\n",
                     backup->path.bytes, cli_time(backup->taken.taken_ms, taken), backup->spread.copies,
                     cli_plural(backup->spread.copies));
    else if (dfs_output_is_open())
        (void)printf("%s: the cluster as of %s, without file contents, which dfs mirror copies. Copy it to another "
                     "machine.\n",
                     backup->path.bytes, cli_time(backup->taken.taken_ms, taken));
}

/* A directory of archives is where a timer puts them, so nobody reads the advice to copy each one. */
static void warn_of_shared_disk(const struct backup *backup)
{
    if (backup->place == DFS_BACKUP_ON_SYSTEM_DISK)
        (void)fprintf(stderr,
                      "dfs: warning: %s is on the same disk as the metadata, and would be lost with it; "
                      "mount remote storage there, or copy the archives to another machine\n",
                      backup->options->archive);
}

/* Without the host's configuration, there is no cluster to tell. A run by hand does not speak for the nightly one. */
static void report(const struct backup *backup, enum dfs_status status, uint64_t period_ms)
{
    struct cli_session session;
    struct dfs_fault fault;

    if (period_ms == 0 && control_has(backup->options->config_dir, CONTROL_BACKUP_KEYS_FILE))
        return;
    if (backup->cluster[0] != '\0' && cli_service_is_reported(status) &&
        cli_host_session_open(&backup->local, 1, &session, &fault) == DFS_OK)
        cli_service_report_backup(&session, NULL, period_ms, status != DFS_OK ? backup->why.text : NULL);
}

/* Nobody reads the error of a scheduled backup, so the status shows it too. */
static enum dfs_status refuse_directory(const struct cli *cli, const struct backup_options *options, uint64_t period_ms)
{
    struct backup *backup = dfs_alloc_zero(sizeof *backup);

    backup->options = options;
    if (period_ms != 0)
        (void)check_host(backup);
    dfs_why_set(&backup->why, "%s is not a directory; create it, and let the user dfs write to it", options->archive);
    report(backup, DFS_NOT_FOUND, period_ms);
    dfs_wipe(backup, sizeof *backup);
    dfs_free(backup);
    return cli_bad_usage(cli, "--keep: %s is not a directory", options->archive);
}

enum dfs_status cluster_backup(const struct cli *cli, const struct backup_options *options)
{
    int64_t keep = 0;
    int64_t period_ns = 0;

    if (options->every != NULL &&
        (dfs_duration_parse(options->every, &period_ns, NULL) != DFS_OK || period_ns < (int64_t)DFS_SECONDS ||
         (uint64_t)period_ns / DFS_MILLISECONDS > DFS_KEEP_MS_MAX))
        return cli_bad_usage(cli, "--every: expected a duration between 1s and 100 years, such as 1d");
    if (options->keep != NULL && (dfs_count_parse(options->keep, &keep, NULL) != DFS_OK || keep < 1))
        return cli_bad_usage(cli, "--keep: expected a number of at least 1");
    if (keep > 0 && !dfs_directory_exists(options->archive))
        return refuse_directory(cli, options, (uint64_t)period_ns / DFS_MILLISECONDS);
    if (strcmp(options->archive, "-") == 0)
        return cli_bad_usage(cli, "-: not a regular file or a directory");
    struct backup *backup = dfs_alloc_zero(sizeof *backup);

    backup->options = options;
    enum dfs_status status = check_host(backup);

    if (status == DFS_OK && dfs_stored_rank(&backup->local.auth).place == DFS_AUTH_FOLLOWS)
        status = compare_accounts(backup);
    if (status == DFS_OK)
        status = choose_key(backup);
    if (status == DFS_OK)
        status = write_archive(backup);
    if (status == DFS_OK)
        status = judge_copies(backup);
    if (status == DFS_OK)
        print_result(backup, cli->json);
    if (status == DFS_OK && keep > 0) {
        warn_of_shared_disk(backup);
        status = prune(backup, keep);
    }
    const enum dfs_status rc = status == DFS_OK ? DFS_OK : cli_fail("cluster backup", status, backup->why.text);

    report(backup, status, (uint64_t)period_ns / DFS_MILLISECONDS);
    dfs_conf_text_close(&backup->path);
    control_servers_close(&backup->servers);
    dfs_wipe(backup, sizeof *backup);
    dfs_free(backup);
    return rc;
}
