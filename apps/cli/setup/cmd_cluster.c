/* dfs cluster: sets up the first host of a cluster, makes join tokens for the others, and new data secrets. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/recommend.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/backup/commands.h"
#include "apps/cli/calls.h"
#include "apps/cli/host/init.h"
#include "apps/cli/setup/cluster_auth.h"
#include "apps/cli/setup/cluster_metadata.h"
#include "apps/cli/setup/cluster_secret.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/auth/authority.h"
#include "apps/common/setup/service.h"
#include "apps/common/control/local.h"
#include "apps/common/os/file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "apps/common/backup/recipient.h"
#include "apps/cli/local/local.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A join token ends after this time, unless the command says otherwise. */
#define TOKEN_LIFE "24h"
#define PEM_FILE_BYTES_MAX (256 * 1024)
#define HTTP_STEP 10 /* from a daemon's port to that of its /metrics */

/* The options; nullptr: not given. */
struct given {
    bool start;
    const char *backup_recipient;
    const char *zone;
    const char *host;
    const char *address;
    const char *config_dir;
    const char *data_dir;
    const char *ca;
    const char *ca_key;
    bool recommended;
    const char *expires;
    const char *replace;
    const char *out;
    const char *lost;
    const char *passphrase_file;
    const char *recipient;
    const char *keep;
    const char *every;
    const char *identity;
    const char *secrets;
    bool files;
    bool yes;
};

struct plan {
    const struct cli *cli;
    struct given given;
    const char *config_dir;
    char *data_dir; /* absolute, because a relative path in a configuration file starts at that file */
    char address[DFS_ADDRESS_TEXT_BYTES]; /* HOST:PORT of auth */
    unsigned port;
    struct dfs_id cluster;
    struct dfs_cert ca;
    struct host_disks disks;
    char backup_keys[DFS_RECIPIENT_BYTES_MAX + 1];
};

/* What the operator needs next. Shown once. */
struct made {
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    char password[MAKING_PASSWORD_BYTES];
    char token[JOIN_TOKEN_BYTES];
};

/* Such a command prints a line for dfs join instead of a token for dfs node join. */
static bool sets_up_host(const struct plan *plan)
{
    return plan->disks.count > 0 || plan->given.start;
}

/* Making the files ------------------------------------------------------------------------------------------------- */

/* Reads the CA of --ca and --ca-key, or makes one. */
static enum dfs_status take_ca(struct plan *plan, struct dfs_why *ret_why)
{
    enum dfs_status status;

    if (plan->given.ca == NULL)
        return dfs_ca_make("dfs cluster", &plan->ca);
    status = dfs_file_read(plan->given.ca, PEM_FILE_BYTES_MAX, &plan->ca.certificate, NULL, ret_why);
    if (status == DFS_OK)
        status = dfs_file_read(plan->given.ca_key, PEM_FILE_BYTES_MAX, &plan->ca.key, NULL, ret_why);
    return status;
}

/* true: the server has to show the CA. Auth does so for hosts that know only its fingerprint, and each server whose certificate was not signed by the root,
 * since others may have only that. */
static bool shows_ca(const struct plan *plan, enum dfs_role role)
{
    return role == DFS_ROLE_AUTH || strstr(plan->ca.certificate + 1, "-----BEGIN CERTIFICATE-----") != NULL;
}

static enum dfs_status make_server(const struct plan *plan, enum dfs_role role, struct dfs_why *ret_why)
{
    const char *name = dfs_role_name(role);
    const struct dfs_id node = making_id();
    const unsigned port = plan->port + (role == DFS_ROLE_META ? 1 : 0);
    struct dfs_cert cert = {NULL, NULL};
    enum dfs_status status =
        dfs_ca_issue_for(&plan->ca, role, &plan->cluster, &node, dfs_authority_lifetime_s(NULL), &cert);
    char listen[32];
    char http[32];
    char auth[32];
    char *directory = dfs_path_join(plan->data_dir, name);
    json_t *config;

    if (status != DFS_OK)
        dfs_why_set(ret_why, "cannot sign with the CA: %s; check that --ca-key is the private key of --ca",
                    dfs_ca_reason());
    else if (shows_ca(plan, role))
        making_show_ca(&plan->ca, &cert);
    if (status == DFS_OK)
        status = making_cert(plan->config_dir, name, &cert, ret_why);
    (void)snprintf(listen, sizeof listen, "%s:%u", making_wildcard(plan->address), port);
    (void)snprintf(http, sizeof http, "127.0.0.1:%u", port + HTTP_STEP);
    (void)snprintf(auth, sizeof auth, "127.0.0.1:%u", plan->port);
    config = json_pack("{s:s, s:s, s:s, s:s+, s:s+, s:s}", "listen", listen, "http", http, "ca", "ca.pem",
                       "certificate", name, ".pem", "key", name, ".key", "data_dir", directory);
    if (role == DFS_ROLE_AUTH) {
        char *control = dfs_path_join(plan->data_dir, "auth.control");

        (void)json_object_set_new(config, "ca_key", json_string("ca.key"));
        (void)json_object_set_new(config, "control", json_string(control));
        dfs_free(control);
    } else {
        (void)json_object_set_new(config, "auth", json_string(auth));
        (void)json_object_set_new(config, "root_secret", json_string("root.secret"));
    }
    if (status == DFS_OK)
        status = making_json(plan->config_dir, name, ".json", config, ret_why);
    else
        json_decref(config);
    dfs_free(directory);
    dfs_cert_close(&cert);
    return status;
}

static enum dfs_status make_files(struct plan *plan, struct made *made, struct dfs_why *ret_why)
{
    char *ca_file = dfs_path_join(plan->config_dir, "ca.pem");
    enum dfs_status status = making_cert(plan->config_dir, "ca", &plan->ca, ret_why);

    if (status == DFS_OK)
        status = fingerprint_of_file(ca_file, made->fingerprint, ret_why);
    if (status == DFS_OK)
        status = making_secrets(plan->config_dir, ret_why);
    if (status == DFS_OK)
        status = make_server(plan, DFS_ROLE_AUTH, ret_why);
    if (status == DFS_OK)
        status = make_server(plan, DFS_ROLE_META, ret_why);
    dfs_free(ca_file);
    return status;
}

/* Makes the accounts, the join token and metadata's first journal. The daemons' programs say what is wrong. */
static enum dfs_status make_stores(const struct plan *plan, struct made *made)
{
    char *auth = dfs_path_join(plan->config_dir, "auth.json");
    char *meta = dfs_path_join(plan->config_dir, "meta.json");
    const char *const admin[] = {"user", "add", MAKING_ADMIN, "--scope", MAKING_ADMIN_SCOPE, "--config", auth, NULL};
    const char *store[] = {"--config", meta, "--make-store", "--log-level", "error", NULL, NULL, NULL, NULL};
    const char **option = &store[5];
    enum dfs_status rc;

    if (plan->given.recommended)
        *option++ = "--recommended";
    if (plan->backup_keys[0] != '\0') {
        *option++ = "--backup-recipient";
        *option = plan->backup_keys;
    }
    making_password(made->password);
    rc = making_run("dfs-auth", admin, made->password);
    if (rc == DFS_OK && !sets_up_host(plan))
        rc = join_token_make(auth, cli_given_or(plan->given.expires, TOKEN_LIFE), made->fingerprint, NULL, false,
                             made->token);
    if (rc == DFS_OK)
        rc = making_run("dfs-meta", store, NULL);
    dfs_free(auth);
    dfs_free(meta);
    return rc;
}

/* What is shown ---------------------------------------------------------------------------------------------------- */

/* `stored` is NULL without --recommended. */
static void say(const struct plan *plan, const struct made *made, json_t *stored)
{
    const char *host = plan->address;
    char short_host[DFS_ADDRESS_TEXT_BYTES];

    if (plan->port == strtoul(DFS_PORT_AUTH, NULL, 10)) { /* the port is the one that others assume */
        (void)snprintf(short_host, sizeof short_host, "%.*s", (int)(strrchr(host, ':') - host), host);
        host = short_host;
    }
    if (plan->cli->json) {
        char id[DFS_ID_TEXT_BYTES];

        dfs_id_print(&plan->cluster, id);
        cli_print_json(json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:O*}", "cluster", id, "address", host, "fingerprint",
                                 made->fingerprint, "user", MAKING_ADMIN, "password", made->password, "token",
                                 made->token, "recommended", stored));
        return;
    }
    cli_recommend_print_stored(stored);
    (void)printf("The cluster is set up in %s. Save these values; the password and token will not be shown again:\n\n"
                 "  fingerprint of the CA   %s\n"
                 "  password of " MAKING_ADMIN "       %s\n"
                 "  join token (%s)        %s\n\n"
                 "Next, on this host:     systemctl enable --now dfs-auth dfs-meta\n"
                 "or, without systemd:    dfs-auth --config %s/auth.json\n"
                 "                        dfs-meta --config %s/meta.json\n"
                 "                        dfs-control --config-dir %s\n"
                 "on each data host:      dfs node join %s --disk DIR --token TOKEN\n"
                 "on a client:            dfs login " MAKING_ADMIN " --cluster %s --fingerprint FINGERPRINT\n",
                 plan->config_dir, made->fingerprint, made->password, cli_given_or(plan->given.expires, TOKEN_LIFE),
                 made->token, plan->config_dir, plan->config_dir, plan->config_dir, host, host);
}

/* dfs cluster init ------------------------------------------------------------------------------------------------- */

static enum dfs_status fail(enum dfs_status status, const struct dfs_why *why)
{
    return cli_fail("cluster init", status, why->text);
}

static enum dfs_status check_plan(struct plan *plan)
{
    char own[256] = "";
    struct dfs_why why;

    if ((plan->given.ca == NULL) != (plan->given.ca_key == NULL))
        return cli_bad_usage(plan->cli, "--ca and --ca-key must be used together");
    if (plan->given.address == NULL && gethostname(own, sizeof own - 1) != 0)
        return cli_bad_usage(plan->cli, "cannot determine this host's name; use --address HOST");
    if (cluster_address(cli_given_or(plan->given.address, own), 0, plan->address, &why) != DFS_OK)
        return cli_bad_usage(plan->cli, "--address: %s", why.text);
    plan->port = (unsigned)strtoul(strrchr(plan->address, ':') + 1, NULL, 10);
    return DFS_OK;
}

/* This file is there from the first change that `init` makes until the cluster is complete. It names the data directory, whose
 * files are then those of an attempt that did not end: nobody saw its passwords, so nobody can have stored anything. */
#define BEGUN "cluster.begun"

/* The options that take effect only when the cluster is created, for a command that is repeated. */
#define CREATED_WITH "cluster.options"

static bool is_begun(const struct plan *plan)
{
    char *path = dfs_path_join(plan->config_dir, BEGUN);
    char *text = NULL;
    const bool found =
        dfs_file_read(path, DFS_CONFIG_PATH_BYTES, &text, NULL, NULL) == DFS_OK && strcmp(text, plan->data_dir) == 0;

    dfs_free(text);
    dfs_free(path);
    return found;
}

/* Refuses a directory with files in it, or removes them if they are those of an attempt that did not end. */
static enum dfs_status clear(const char *directory, bool is_ours, struct dfs_why *ret_why)
{
    DIR *open = opendir(directory);
    enum dfs_status status = DFS_OK;
    const struct dirent *entry;

    while (open != NULL && status == DFS_OK && (entry = readdir(open)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            strcmp(entry->d_name, "lost+found") == 0)
            continue;
        if (!is_ours) {
            dfs_why_set(ret_why, "%.200s is not empty; move its files elsewhere, or use another --data-dir", directory);
            status = DFS_EXISTS;
        } else if (unlinkat(dirfd(open), entry->d_name, 0) != 0) {
            status = dfs_file_failed(entry->d_name, errno, ret_why);
        }
    }
    if (open != NULL)
        (void)closedir(open);
    return status;
}

static enum dfs_status begin(const struct plan *plan, struct dfs_why *ret_why)
{
    static const char *const names[] = {"auth", "meta"};
    const bool is_ours = is_begun(plan);
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < sizeof names / sizeof names[0] && status == DFS_OK; i++) {
        char *directory = dfs_path_join(plan->data_dir, names[i]);

        status = clear(directory, is_ours, ret_why);
        dfs_free(directory);
    }
    return status == DFS_OK ? making_text(plan->config_dir, BEGUN, "", plan->data_dir, ret_why) : status;
}

static bool is_complete(const struct plan *plan)
{
    char *config = dfs_path_join(plan->config_dir, "meta.json");
    char *begun = dfs_path_join(plan->config_dir, BEGUN);
    const bool found = dfs_file_exists(config) && !dfs_file_exists(begun);

    dfs_free(config);
    dfs_free(begun);
    return found;
}

static void end(const struct plan *plan)
{
    char *begun = dfs_path_join(plan->config_dir, BEGUN);

    (void)unlink(begun);
    dfs_free(begun);
}

static enum dfs_status init(struct plan *plan)
{
    const char *const directories[] = {plan->config_dir, plan->data_dir, NULL};
    struct made made = {.token = ""};
    struct dfs_why why = {.text = ""};
    enum dfs_status status;
    enum dfs_status rc = check_plan(plan);

    if (rc != DFS_OK)
        return rc;
    if (is_complete(plan))
        return cli_bad_usage(plan->cli, "%s already contains a cluster; to create a join token, run: dfs cluster token",
                             plan->config_dir);
    if (control_has(plan->config_dir, "data.secrets") && !control_has(plan->config_dir, BEGUN))
        return cli_bad_usage(
            plan->cli,
            "%s contains the secrets of a cluster; to rebuild it, use dfs cluster restore, or else move them aside",
            plan->config_dir);
    status = take_ca(plan, &why); /* its key may be readable for root only */
    if (status == DFS_OK)
        status = service_become(directories, &why);
    if (status == DFS_OK)
        status = begin(plan, &why);
    plan->cluster = making_id();
    if (status == DFS_OK)
        status = make_files(plan, &made, &why);
    if (status == DFS_OK)
        status = making_json(
            plan->config_dir, CREATED_WITH, "",
            json_pack("{s:b, s:s}", "recommended", plan->given.recommended, "backup_recipient", plan->backup_keys),
            &why);
    dfs_cert_close(&plan->ca);
    if (status != DFS_OK)
        return fail(status, &why);
    rc = make_stores(plan, &made);
    if (rc == DFS_OK) {
        json_t *stored = plan->given.recommended ? cli_recommend_initial() : NULL;

        end(plan);
        say(plan, &made, stored);
        json_decref(stored);
    }
    dfs_wipe(&made, sizeof made);
    return rc;
}

static enum dfs_status create_for_host(void *ctx, const char *address)
{
    struct plan *plan = ctx;
    const struct cli *own = plan->cli;
    struct cli cli = *own;

    cli.json = true;
    plan->cli = &cli;
    plan->given.address = address;
    const enum dfs_status rc = init(plan);

    plan->cli = own;
    return rc;
}

/* Refuses a repeated command that asks for more than the one that created the cluster. */
static enum dfs_status check_repetition(const struct plan *plan)
{
    json_t *first = control_read_json(plan->config_dir, CREATED_WITH);
    const bool adds_recommended = plan->given.recommended && !json_is_true(json_object_get(first, "recommended"));
    const bool adds_recipient =
        plan->backup_keys[0] != '\0' && strcmp(plan->backup_keys, control_text(first, "backup_recipient")) != 0;

    json_decref(first);
    if (adds_recommended)
        return cli_bad_usage(plan->cli, "the cluster was created without --recommended; omit that option, and run: "
                                        "dfs config recommend --apply");
    if (adds_recipient)
        return cli_bad_usage(plan->cli, "the cluster was created without this --backup-recipient; omit that option, "
                                        "and run: dfs config set backup_recipient KEY");
    return DFS_OK;
}

static enum dfs_status init_host(struct plan *plan)
{
    const char *recipient = plan->given.backup_recipient;
    struct dfs_why why;

    if (recipient != NULL && dfs_recipient_parse(recipient, plan->backup_keys, &why) != DFS_OK)
        return cli_bad_usage(plan->cli, "--backup-recipient: %s", why.text);
    if (plan->disks.count == 0 && (plan->given.zone != NULL || plan->given.host != NULL))
        return cli_bad_usage(plan->cli, "--zone and --host require --disk");
    if (!sets_up_host(plan))
        return init(plan);
    const enum dfs_status rc = is_complete(plan) ? check_repetition(plan) : DFS_OK;

    if (rc != DFS_OK)
        return rc;
    plan->disks.zone = plan->given.zone;
    plan->disks.machine = plan->given.host;
    return host_init(&(struct host_init){.cli = plan->cli,
                                         .config_dir = plan->config_dir,
                                         .address = plan->given.address,
                                         .life = plan->given.expires,
                                         .zone = plan->given.zone,
                                         .machine = plan->given.host,
                                         .disks = &plan->disks,
                                         .starts = plan->given.start,
                                         .exists = is_complete(plan),
                                         .create = create_for_host,
                                         .ctx = plan});
}

/* dfs cluster token ------------------------------------------------------------------------------------------------ */

/* Warns if some blocks have no replica on another server. A leader that cannot tell must not prevent a replacement. */
static bool warn_of_last_replicas(struct cli_session *session, const struct dfs_id *node, const char *name)
{
    struct dfs_w_member member = {.node = *node};
    CLI_OWNED struct dfs_m_without_page *page = nullptr;
    uint64_t nowhere_else = 0;
    enum dfs_status rc = DFS_OK;

    session->quiet = true;
    for (bool has_more = true; has_more; has_more = page->next != 0 && session->interrupts == 0) {
        const struct dfs_m_without ask = {.nodes = &member, .nodes_count = 1, .next = page != nullptr ? page->next : 0};

        rc = cli_call_without(session, "cluster token", &ask, &page);
        if (rc != DFS_OK)
            break;
        nowhere_else += page->nowhere_else;
    }
    if (nowhere_else > 0)
        (void)fprintf(stderr,
                      "dfs: warning: %s may hold the last replicas of %llu blocks, which a new disk would lack; if its "
                      "disk still works, drain the server first\n",
                      name, (unsigned long long)nowhere_else);
    else if (rc != DFS_OK)
        (void)fprintf(stderr, "dfs: warning: cannot check whether %s holds the last replica of a block\n", name);
    return nowhere_else > 0;
}

/* Finds the data server of --replace. */
static enum dfs_status find_replaced(const struct plan *plan, char ret_id[DFS_ID_TEXT_BYTES],
                                     bool *ret_has_last_replicas)
{
    struct cli_session session;
    CLI_SCOPED(cli_servers) servers = {};
    const struct cli_server *server = nullptr;
    enum dfs_status rc = cli_host_session_begin(plan->config_dir, 0, "cluster token", &session);

    if (rc == DFS_OK)
        rc = cli_servers_fetch(&session, "cluster token", &servers);
    if (rc == DFS_OK)
        rc = cli_servers_pick(&session, &servers, "cluster token", plan->given.replace, &server);
    if (rc == DFS_OK)
        memcpy(ret_id, server->id, DFS_ID_TEXT_BYTES);
    *ret_has_last_replicas =
        rc == DFS_OK && warn_of_last_replicas(&session, &server->record->node, plan->given.replace);
    cli_session_close(&session);
    return rc;
}

static enum dfs_status token(struct plan *plan)
{
    char *ca = dfs_path_join(plan->config_dir, "ca.pem");
    char *auth = dfs_path_join(plan->config_dir, "auth.json");
    struct made made = {.token = ""};
    struct dfs_why why;
    const enum dfs_status status = fingerprint_of_file(ca, made.fingerprint, &why);
    const char *life = cli_given_or(plan->given.expires, TOKEN_LIFE);
    const bool replaces = plan->given.replace != NULL;
    bool has_last_replicas = false;
    char id[DFS_ID_TEXT_BYTES];
    enum dfs_status rc = status == DFS_OK ? DFS_OK : cli_fail("cluster token", status, why.text);

    if (rc == DFS_OK && replaces)
        rc = find_replaced(plan, id, &has_last_replicas);
    if (rc == DFS_OK)
        rc = join_token_make(auth, life, made.fingerprint, replaces ? id : NULL, has_last_replicas, made.token);
    if (rc == DFS_OK && plan->cli->json)
        cli_print_json(json_pack("{s:s, s:s}", "token", made.token, "fingerprint", made.fingerprint));
    else if (rc == DFS_OK)
        (void)printf("%s\n", made.token);
    dfs_wipe(&made, sizeof made);
    dfs_free(ca);
    dfs_free(auth);
    return rc;
}

/* dfs cluster backup, verify, restore ------------------------------------------------------------------------------ */

/* A control host's own cluster comes before that of the profile. Close the cluster in any case. */
static bool load_local(const struct plan *plan, struct local_cluster *ret_local)
{
    const bool is_named =
        plan->given.config_dir != NULL || plan->given.data_dir != NULL || control_has(plan->config_dir, "auth.json");
    char *profile = is_named ? dfs_path_join(plan->config_dir, "profile.json") : dfs_profile_path(plan->cli->profile);
    const bool is_found = local_load_owner(profile, ret_local);

    dfs_free(profile);
    return is_found;
}

static enum dfs_status on_archive(struct plan *plan,
                                  enum dfs_status (*run)(const struct cli *cli, const struct backup_options *options))
{
    struct local_cluster local;
    const struct backup_options options = {.archive = plan->cli->operands[0],
                                           .local = load_local(plan, &local) ? &local : nullptr,
                                           .config_dir = plan->config_dir,
                                           .data_dir = plan->data_dir,
                                           .address = plan->address,
                                           .passphrase_file = plan->given.passphrase_file,
                                           .recipient = plan->given.recipient,
                                           .identity = plan->given.identity,
                                           .keep = plan->given.keep,
                                           .every = plan->given.every,
                                           .secrets = plan->given.secrets,
                                           .yes = plan->given.yes,
                                           .lists = plan->given.files};
    const enum dfs_status status = run(plan->cli, &options);

    local_close(&local);
    return status;
}

/* The command line ------------------------------------------------------------------------------------------------- */

#define OPTION_ADDRESS \
    CLI_TEXT(plan, given.address, "address", 0, "HOST[:PORT]", \
             "the name at which others reach this host; default: its host " \
             "name.\n" \
             "The auth server listens on PORT (default: " DFS_PORT_AUTH "), the metadata server on PORT+1.\n" \
             "With several control hosts, etcd and dfs-control use PORT-3 to PORT-1")
#define OPTION_CONFIG_DIR \
    CLI_TEXT(plan, given.config_dir, "config-dir", 0, "DIR", \
             "directory for configuration files, keys and certificates; default: " SERVICE_CONFIG_DIR)
#define OPTION_DATA_DIR \
    CLI_TEXT(plan, given.data_dir, "data-dir", 0, "DIR", "directory for the servers' data; default: " SERVICE_DATA_DIR)
#define OPTION_EXPIRES \
    CLI_TEXT(plan, given.expires, "expires", 0, "TIME", \
             "lifetime of the join token; default: " TOKEN_LIFE ", or 1h with --disk or --start")
#define OPTION_OUT CLI_TEXT(plan, given.out, "out", 0, "DIR", "write the new server's files to this new directory")
#define OPTION_PASSPHRASE_FILE \
    CLI_TEXT(plan, given.passphrase_file, "passphrase-file", 0, "FILE", \
             "read the passphrase from FILE; default: ask for it", .group = 1)
#define OPTION_IDENTITY \
    CLI_TEXT(plan, given.identity, "identity", 0, "FILE", "the private key of a recipient", .group = 1)
#define OPTION_SECRETS \
    CLI_TEXT(plan, given.secrets, "secrets", 0, "DIR", "for a file of dfs meta backup, the CA, secrets and auth/", \
             .group = 1)

static const struct cli_option init_options[] = {
    CLI_READ(plan, disks, struct host_disks, host_option_disk, "disk", 0, "DIR",
             "an empty directory on a disk, for this host's blocks; can be repeated"),
    CLI_READ(plan, disks, struct host_disks, host_option_fast_disk, "fast-disk", 0, "DIR",
             "the same for a disk, usually an SSD, that is kept for the storage label fast"),
    CLI_FLAG(plan, given.start, "start", 0, "enable and start the servers with systemd, and wait until they work"),
    CLI_TEXT(plan, given.backup_recipient, "backup-recipient", 0, "KEY",
             "take nightly backups for this age or SSH public key, or for all keys in this file"),
    CLI_TEXT(plan, given.zone, "zone", 0, "ZONE", "with --disk: failure domain, such as a rack"),
    CLI_TEXT(plan, given.host, "host", 0, "NAME", "with --disk: the physical machine, if other hosts share it"),
    OPTION_ADDRESS,
    OPTION_CONFIG_DIR,
    OPTION_DATA_DIR,
    CLI_TEXT(plan, given.ca, "ca", 0, "FILE",
             "use your own CA certificate chain, with the root last; default: create a CA"),
    CLI_TEXT(plan, given.ca_key, "ca-key", 0, "FILE", "the private key of the first certificate in --ca"),
    CLI_RECOMMENDED(plan, given.recommended),
    OPTION_EXPIRES,
};

static const struct cli_option token_options[] = {
    OPTION_CONFIG_DIR,
    OPTION_EXPIRES,
    CLI_TEXT(plan, given.replace, "replace", 0, "NAME",
             "for dfs node join --replace, as the existing data server NAME"),
};

static const struct cli_option backup_options[] = {
    OPTION_CONFIG_DIR,
    OPTION_PASSPHRASE_FILE,
    CLI_TEXT(plan, given.recipient, "recipient", 0, "KEY",
             "encrypt to this age or SSH public key, or to all keys in this file", .group = 1),
    CLI_TEXT(plan, given.keep, "keep", 0, "N", "with DIR: delete all but this cluster's newest N archives"),
    CLI_TEXT(plan, given.every, "every", 0, "DURATION",
             "how often this backup runs, so that dfs status notices when it stops"),
};

static const struct cli_option verify_options[] = {
    OPTION_CONFIG_DIR,
    OPTION_PASSPHRASE_FILE,
    OPTION_IDENTITY,
    OPTION_SECRETS,
    CLI_FLAG(plan, given.files, "files", 0, "list the files instead of a summary"),
};

static const struct cli_option restore_options[] = {
    OPTION_ADDRESS,
    OPTION_CONFIG_DIR,
    OPTION_DATA_DIR,
    OPTION_PASSPHRASE_FILE,
    OPTION_IDENTITY,
    OPTION_SECRETS,
    CLI_FLAG(plan, given.yes, "yes", 0, "on a former control host, set its old files aside without asking"),
};

static const struct cli_option secret_options[] = {
    OPTION_CONFIG_DIR,
    CLI_TEXT(plan, given.lost, "lost", 0, "NUMBER", "mark secret NUMBER as lost, so that dfs-meta starts without it"),
};

static const struct cli_option metadata_options[] = {
    OPTION_CONFIG_DIR,
    OPTION_OUT,
};

static const struct cli_option auth_options[] = {
    OPTION_ADDRESS,
    OPTION_CONFIG_DIR,
    OPTION_OUT,
};

static struct plan *with_defaults(const struct cli *cli, struct plan *plan)
{
    plan->cli = cli;
    plan->config_dir = cli_given_or(plan->given.config_dir, SERVICE_CONFIG_DIR);
    plan->data_dir = dfs_path_absolute(cli_given_or(plan->given.data_dir, SERVICE_DATA_DIR));
    return plan;
}

static void close_plan(void *given)
{
    struct plan *plan = given;

    host_disks_close(&plan->disks);
    dfs_free(plan->data_dir);
}

static enum dfs_status run_init(struct cli *cli, struct plan *plan)
{
    return init_host(with_defaults(cli, plan));
}

static enum dfs_status run_token(struct cli *cli, struct plan *plan)
{
    return token(with_defaults(cli, plan));
}

static enum dfs_status run_backup(struct cli *cli, struct plan *plan)
{
    return on_archive(with_defaults(cli, plan), cluster_backup);
}

static enum dfs_status run_verify(struct cli *cli, struct plan *plan)
{
    return on_archive(with_defaults(cli, plan), cluster_verify);
}

static enum dfs_status run_restore(struct cli *cli, struct plan *plan)
{
    const enum dfs_status status = check_plan(with_defaults(cli, plan));

    return status == DFS_OK ? on_archive(plan, cluster_restore) : status;
}

static enum dfs_status run_secret(struct cli *cli, struct plan *plan)
{
    return cluster_secret(cli, with_defaults(cli, plan)->config_dir, plan->given.lost);
}

static enum dfs_status check_other_server(const struct plan *plan)
{
    if (plan->given.out == nullptr)
        return cli_refuse_missing(plan->cli, "option --out DIR");
    if (control_has_peers(plan->config_dir))
        return cli_bad_usage(plan->cli, "this cluster has control hosts; add one with: dfs control token NAME");
    return DFS_OK;
}

static enum dfs_status run_metadata(struct cli *cli, struct plan *plan)
{
    const enum dfs_status status = check_other_server(with_defaults(cli, plan));

    if (status != DFS_OK)
        return status;
    return cluster_metadata(cli, plan->config_dir, cli->operands[0], plan->given.out);
}

static enum dfs_status run_auth(struct cli *cli, struct plan *plan)
{
    enum dfs_status status = check_other_server(with_defaults(cli, plan));

    if (status == DFS_OK)
        status = check_plan(plan);
    if (status != DFS_OK)
        return status;
    return cluster_auth(cli, plan->config_dir, cli->operands[0], plan->address, plan->given.out);
}

CLI_COMMAND_WITH(cluster_init, run_init, plan, init_options, .close = close_plan);
CLI_COMMAND_WITH(cluster_token, run_token, plan, token_options, .close = close_plan);
CLI_COMMAND_WITH(cluster_backup, run_backup, plan, backup_options, .close = close_plan, .required = {"argument FILE"});
CLI_COMMAND_WITH(cluster_verify, run_verify, plan, verify_options, .close = close_plan, .required = {"argument FILE"});
CLI_COMMAND_WITH(cluster_restore, run_restore, plan, restore_options, .close = close_plan,
                 .required = {"argument FILE"});
CLI_COMMAND_WITH(cluster_secret, run_secret, plan, secret_options, .close = close_plan);
CLI_COMMAND_WITH(cluster_metadata, run_metadata, plan, metadata_options, .close = close_plan,
                 .required = {"argument HOST"});
CLI_COMMAND_WITH(cluster_auth, run_auth, plan, auth_options, .close = close_plan, .required = {"argument HOST"});
