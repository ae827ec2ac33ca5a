/* dfs cluster restore: makes an empty host, or a former control host, the only one of an archive's cluster. */
#include "apps/cli/backup/archive.h"
#include "apps/cli/backup/former.h"
#include "apps/cli/setup/control_join.h"
#include "apps/common/auth/authority.h"
#include "apps/common/setup/making.h"
#include "apps/common/setup/service.h"
#include "apps/common/backup/restore.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "core/auth/rank.h"
#include "core/auth/store.h"
#include "core/base/mem.h"
#include "apps/cli/local/local.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* Written first, and renamed to meta.json last. While it exists, dfs-meta cannot have started, so a retry may
 * discard the data directories. */
#define PENDING "meta.json.restoring"

#define HTTP_STEP 10 /* from a daemon's port to that of its /metrics */

struct restore {
    const struct backup_options *options;
    const char *directory;
    struct control_path auth_dir;
    struct control_path meta_dir;
    struct dfs_addr addr;
    bool is_repeated;
    bool is_former; /* files of this cluster's former control host are in the way */
    struct archive archive;
    struct dfs_why why;
};

static enum dfs_status check_address(struct restore *restore)
{
    const enum dfs_status status = dfs_address_resolve(restore->options->address, &restore->addr, &restore->why);

    if (status != DFS_OK)
        return status;
    if (restore->addr.port <= CONTROL_PORT_PEER || restore->addr.port >= UINT16_MAX - HTTP_STEP) {
        dfs_why_set(&restore->why, "--address: the port must be from %d to %d", CONTROL_PORT_PEER + 1,
                    UINT16_MAX - HTTP_STEP - 1);
        return DFS_BAD_USAGE;
    }
    const int error = control_bind_error(&restore->addr);

    if (error == 0)
        return DFS_OK;
    dfs_why_set(&restore->why, "this host cannot listen on %s: %s; see --address", restore->options->address,
                strerror(error));
    return DFS_BAD_CONFIG;
}

static enum dfs_status visit_store(struct restore *restore, const char *path, bool clears)
{
    DIR *names = opendir(path);
    enum dfs_status status = DFS_OK;
    const struct dirent *entry;

    if (names == NULL)
        return errno == ENOENT ? DFS_OK : dfs_file_failed(path, errno, &restore->why);
    if (flock(dirfd(names), LOCK_EX | LOCK_NB) != 0) {
        dfs_why_set(&restore->why, "%s is in use; stop dfs-auth and dfs-meta first", path);
        status = DFS_EXISTS;
    }
    while (status == DFS_OK && (entry = readdir(names)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            strcmp(entry->d_name, "lost+found") == 0)
            continue;
        if (!restore->is_repeated) {
            dfs_why_set(&restore->why, "%s is not empty; move it aside, or use another --data-dir", path);
            status = DFS_EXISTS;
        } else if (clears && unlinkat(dirfd(names), entry->d_name, 0) != 0) {
            status = dfs_file_failed(path, errno, &restore->why);
        }
    }
    (void)closedir(names);
    return status;
}

static enum dfs_status visit_stores(struct restore *restore, bool clears)
{
    const enum dfs_status status = visit_store(restore, restore->auth_dir.text, clears);

    return status == DFS_OK ? visit_store(restore, restore->meta_dir.text, clears) : status;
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

static bool would_lose_secret(const struct restore *restore)
{
    return would_lose(restore, BUNDLE_CA_KEY) || would_lose(restore, BUNDLE_ROOT_SECRET) ||
           would_lose(restore, BUNDLE_DATA_SECRETS);
}

static enum dfs_status check_host(struct restore *restore)
{
    const char *directory = restore->directory;
    json_t *pending = control_read_json(directory, PENDING);

    restore->is_repeated =
        strcmp(control_text(pending, "data_dir"), restore->meta_dir.text) == 0 && !control_has(directory, "meta.json");
    json_decref(pending);
    if (would_lose(restore, BUNDLE_CA)) {
        dfs_why_set(&restore->why, "this host belongs to another cluster: %s/ca.pem does not match the archive",
                    directory);
        return DFS_WRONG_CLUSTER;
    }
    const bool is_configured = control_has(directory, "meta.json") || control_has(directory, CONTROL_HOST_FILE) ||
                               (control_has(directory, "auth.json") && !restore->is_repeated);

    /* Only ca.pem shows that the files are this cluster's. It stays in place, also after an interruption. */
    restore->is_former = control_has(directory, "ca.pem") &&
                         (is_configured || would_lose_secret(restore) || visit_stores(restore, false) == DFS_EXISTS);
    if (restore->is_former)
        return former_check(directory, restore->options->data_dir, &restore->why);
    if (is_configured) {
        dfs_why_set(&restore->why,
                    "%s already configures a control host, and has no ca.pem to tell of which cluster; "
                    "move the directory aside",
                    directory);
        return DFS_EXISTS;
    }
    for (int file = BUNDLE_CA_KEY; file <= BUNDLE_DATA_SECRETS; file++) {
        if (would_lose(restore, file)) {
            dfs_why_set(&restore->why, "%s/%s has a secret that the archive lacks; move the file aside", directory,
                        bundle_names[file]);
            return DFS_EXISTS;
        }
    }
    return visit_stores(restore, false);
}

/* The archive's settings, with this host's addresses and files. */
static json_t *config_of(const struct restore *restore, enum dfs_role role)
{
    static const char *const dropped[] = {"node", "name", "advertise", "follow", "data_secrets"};
    const bool is_auth = role == DFS_ROLE_AUTH;
    const char *name = dfs_role_name(role);
    const int port = restore->addr.port + !is_auth;
    json_t *config =
        json_loads(restore->archive.bundle.files[is_auth ? BUNDLE_AUTH_CONFIG : BUNDLE_META_CONFIG].bytes, 0, NULL);
    const char *http = control_text(config, "http");
    const char *any = dfs_address_is_ipv4(&restore->addr) ? "0.0.0.0" : "[::]";

    if (strcmp(http, "off") != 0)
        (void)json_object_set_new(
            config, "http",
            json_sprintf("%s:%d", strncmp(http, "0.0.0.0:", 8) == 0 ? "0.0.0.0" : "127.0.0.1", port + HTTP_STEP));
    for (size_t i = 0; i < sizeof dropped / sizeof dropped[0]; i++)
        (void)json_object_del(config, dropped[i]);
    control_drop_etcd(config);
    (void)json_object_update_new(config,
                                 json_pack("{s:o, s:s, s:s+, s:s+, s:s}", "listen", json_sprintf("%s:%d", any, port),
                                           "ca", "ca.pem", "certificate", name, ".pem", "key", name, ".key", "data_dir",
                                           is_auth ? restore->auth_dir.text : restore->meta_dir.text));
    if (is_auth)
        (void)json_object_update_new(
            config, json_pack("{s:s, s:s+}", "ca_key", "ca.key", "control", restore->auth_dir.text, ".control"));
    else
        (void)json_object_update_new(config, json_pack("{s:s, s:o}", "root_secret", "root.secret", "auth",
                                                       json_sprintf("127.0.0.1:%d", restore->addr.port)));
    return config;
}

/* A new identity, because the old ones are about to be revoked. */
static enum dfs_status write_certificate(struct restore *restore, enum dfs_role role)
{
    const struct bundle *bundle = &restore->archive.bundle;
    const struct dfs_id node = making_id();
    struct dfs_conf_text chain = {0};
    struct dfs_cert pair = {0};
    char *certificate = NULL;
    enum dfs_status status = dfs_cert_self_signed("dfs", &pair);
    char *public_key = status == DFS_OK ? dfs_cert_public_key(pair.key) : NULL;

    if (status == DFS_OK)
        status = dfs_ca_sign(&bundle->ca, public_key, role, &restore->archive.replay.cluster, &node,
                             dfs_authority_lifetime_s(NULL), &certificate);
    if (status == DFS_OK) {
        /* Auth shows the CA to hosts that know only its fingerprint. */
        dfs_conf_text_add(&chain, "%s%s", certificate, role == DFS_ROLE_AUTH ? bundle->files[BUNDLE_CA].bytes : "");
        status = making_cert(restore->directory, dfs_role_name(role), &(struct dfs_cert){chain.bytes, pair.key},
                             &restore->why);
    } else {
        dfs_why_set(&restore->why, "cannot sign with the cluster's CA: %s", dfs_ca_reason());
    }
    dfs_conf_text_close(&chain);
    dfs_free(certificate);
    dfs_free(public_key);
    dfs_cert_close(&pair);
    return status;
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
        dfs_restore_stream(from, restore->options->archive, restore->meta_dir.text, &restored, &restore->why);

    for (int file = BUNDLE_ACCOUNTS; file < BUNDLE_FILES && status == DFS_OK; file++)
        status = making_text(restore->auth_dir.text, bundle_names[file], "", restore->archive.bundle.files[file].bytes,
                             &restore->why);
    return status == DFS_OK ? write_rank(restore) : status;
}

static enum dfs_status write_files(struct restore *restore, int from)
{
    const char *const directories[] = {restore->directory, restore->options->data_dir, restore->auth_dir.text,
                                       restore->meta_dir.text, NULL};
    enum dfs_status status = service_become(directories, &restore->why);

    if (status == DFS_OK)
        status = control_write_json(restore->directory, PENDING, config_of(restore, DFS_ROLE_META), &restore->why);
    if (status == DFS_OK)
        status = visit_stores(restore, true);
    if (status == DFS_OK)
        status = write_stores(restore, from);
    for (int file = 0; file <= BUNDLE_DATA_SECRETS && status == DFS_OK; file++)
        status = making_text(restore->directory, bundle_names[file], "", restore->archive.bundle.files[file].bytes,
                             &restore->why);
    if (status == DFS_OK)
        status = write_certificate(restore, DFS_ROLE_AUTH);
    return status == DFS_OK ? write_certificate(restore, DFS_ROLE_META) : status;
}

static enum dfs_status commit(struct restore *restore)
{
    static const char *const stale[] = {
        "auth.json" DFS_ORDER_NEXT,    "auth.json" DFS_ORDER_REMOVED, "auth.json.map", "meta.json" DFS_ORDER_NEXT,
        "meta.json" DFS_ORDER_REMOVED, "meta.json" DFS_ORDER_MOVE,    "meta.json.map"};
    const char *directory = restore->directory;
    char name[DFS_SERVER_NAME_BYTES_MAX + 1] = "";

    for (size_t i = 0; i < sizeof stale / sizeof stale[0]; i++)
        control_remove(directory, stale[i]);
    (void)gethostname(name, sizeof name - 1);
    enum dfs_status status =
        control_write_json(directory, "auth.json", config_of(restore, DFS_ROLE_AUTH), &restore->why);

    if (status == DFS_OK)
        status = control_write_json(directory, CONTROL_RESTORED_FILE,
                                    json_pack("{s:s, s:s}", "name", name, "address", restore->options->address),
                                    &restore->why);
    if (status == DFS_OK)
        status = control_sync_directory(restore->options->data_dir, &restore->why);
    if (status == DFS_OK &&
        rename(control_path(directory, PENDING).text, control_path(directory, "meta.json").text) != 0)
        status = dfs_file_failed(directory, errno, &restore->why);
    return status == DFS_OK ? control_sync_directory(directory, &restore->why) : status;
}

static enum dfs_status confirm(struct restore *restore)
{
    char taken[CLI_TIME_BYTES];

    if (restore->options->yes)
        return DFS_OK;
    if (isatty(STDIN_FILENO) != 1) {
        dfs_why_set(&restore->why, "%s already configures a control host; to set its files aside, use --yes",
                    restore->directory);
        return DFS_EXISTS;
    }
    (void)fprintf(stderr,
                  "This was a control host of the cluster, and may have newer metadata than the archive of %s.\n",
                  cli_time(restore->archive.replay.taken_ms, taken));
    if (cli_ask("Rename its files to NAME.old-TIME, and restore the archive?"))
        return DFS_OK;
    dfs_why_set(&restore->why, "not confirmed; nothing was changed");
    return DFS_ABORTED;
}

static enum dfs_status replace_former(struct restore *restore)
{
    enum dfs_status status = confirm(restore);

    if (status == DFS_OK) /* the answer may have taken long */
        status = former_check(restore->directory, restore->options->data_dir, &restore->why);
    if (status != DFS_OK)
        return status;
    /* It would let a retry discard the old data directories. */
    control_remove(restore->directory, PENDING);
    restore->is_repeated = false;
    status = former_set_aside(restore->directory, restore->options->data_dir, &restore->why);
    for (int file = BUNDLE_CA_KEY; file <= BUNDLE_DATA_SECRETS && status == DFS_OK; file++)
        if (would_lose(restore, file))
            status = control_set_aside(control_path(restore->directory, bundle_names[file]).text, &restore->why);
    return status;
}

/* It keeps its configuration and certificates, so only the two stores are replaced. */
static enum dfs_status replace_local_stores(struct restore *restore)
{
    const struct local_cluster *local = restore->options->local;
    int from;

    restore->directory = local->directory;
    restore->auth_dir = control_path(local->directory, "auth");
    restore->meta_dir = control_path(local->directory, "meta");
    if (local_count(local, DFS_ROLE_META) > 1) {
        dfs_why_set(&restore->why,
                    "the cluster in %s has several metadata servers, so it cannot be restored in place; "
                    "use another --config-dir and --data-dir",
                    local->directory);
        return DFS_BAD_CONFIG;
    }
    if (local_is_running(local)) {
        dfs_why_set(&restore->why, "the cluster in %s is running; stop it with dfs local down", local->directory);
        return DFS_EXISTS;
    }
    enum dfs_status status = confirm(restore);

    if (status == DFS_OK)
        status = control_set_aside(restore->meta_dir.text, &restore->why);
    if (status == DFS_OK)
        status = control_set_aside(restore->auth_dir.text, &restore->why);
    if (status == DFS_OK)
        status = dfs_directory_make(restore->auth_dir.text, 0700, &restore->why);
    if (status != DFS_OK)
        return status;
    status = archive_begin(&restore->archive, &from, &restore->why);
    return archive_end(&restore->archive, status == DFS_OK ? write_stores(restore, from) : status, &restore->why);
}

static bool is_of_local_cluster(const struct restore *restore)
{
    const struct local_cluster *local = restore->options->local;

    return local != NULL && dfs_id_equal(&local->cluster, &restore->archive.replay.cluster);
}

static enum dfs_status run(struct restore *restore)
{
    enum dfs_status status = archive_open(&restore->archive, restore->options, &restore->why);
    int from;

    replay_close(&restore->archive.replay);
    if (status == DFS_OK && is_of_local_cluster(restore))
        return replace_local_stores(restore);
    if (status == DFS_OK)
        status = check_host(restore);
    if (status == DFS_OK)
        status = check_address(restore);
    if (status == DFS_OK && restore->is_former)
        status = replace_former(restore);
    if (status != DFS_OK)
        return status;
    /* age starts before this process gives up root, which it may need to read the private key. */
    status = archive_begin(&restore->archive, &from, &restore->why);
    status = archive_end(&restore->archive, status == DFS_OK ? write_files(restore, from) : status, &restore->why);
    return status == DFS_OK ? commit(restore) : status;
}

static void print_result(const struct restore *restore, bool as_json)
{
    const struct replay *replay = &restore->archive.replay;
    char taken[CLI_TIME_BYTES];

    if (as_json) {
        cli_print_json(json_pack("{s:o, s:o, s:s}", "cluster", cli_json_id(&replay->cluster), "taken_ms",
                                 cli_json_number(replay->taken_ms), "address", restore->options->address));
        return;
    }
    if (is_of_local_cluster(restore)) {
        char word[CLI_SHOWN_BYTES];

        (void)printf("Restored the cluster as of %s; its former auth and meta were renamed to NAME.old-TIME.\n"
                     "To start it: dfs local up --dir %s\n",
                     cli_time(replay->taken_ms, taken), cli_shell_word(restore->directory, word));
        return;
    }
    if (restore->is_former)
        (void)printf("The former files in %s and %s were renamed to NAME.old-TIME.\n", restore->directory,
                     restore->options->data_dir);
    (void)printf("Restored the cluster as of %s, at %s.\n"
                 "A backup holds no file contents: those come from the data servers' disks.\n"
                 "Other former control hosts must keep their servers stopped until they join again.\n"
                 "On those hosts:   systemctl disable --now dfs-auth dfs-meta dfs-control dfs-backup.timer\n"
                 "On this host:     systemctl enable --now dfs-auth dfs-meta\n"
                 "Without systemd:  dfs-control --config-dir %s\n"
                 "                  dfs-auth --config %s/auth.json\n"
                 "                  dfs-meta --config %s/meta.json\n"
                 "Data servers that still run reconnect. For reinstalled hosts, and to get failover back, run:\n"
                 "On this host:     dfs host token --control\n"
                 "On every host:    the line that it prints, with a --disk for each of that host's data disks\n",
                 cli_time(replay->taken_ms, taken), restore->options->address, restore->directory, restore->directory,
                 restore->directory);
}

enum dfs_status cluster_restore(const struct cli *cli, const struct backup_options *options)
{
    struct restore restore = {.options = options,
                              .directory = options->config_dir,
                              .auth_dir = control_path(options->data_dir, "auth"),
                              .meta_dir = control_path(options->data_dir, "meta")};
    const enum dfs_status status = run(&restore);

    if (status == DFS_OK)
        print_result(&restore, cli->json);
    archive_close(&restore.archive);
    return status == DFS_OK ? DFS_OK : cli_fail("cluster restore", status, restore.why.text);
}
