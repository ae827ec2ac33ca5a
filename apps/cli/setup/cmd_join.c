/* dfs node join: makes a data server on this host, and admits it to a cluster. */
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/cli/setup/node_join.h"
#include "apps/common/control/host_token.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/service.h"
#include "apps/common/auth/ask_auth.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "apps/common/os/waiting.h"
#include "core/auth/enroll.h"
#include "core/base/assert.h"
#include "core/base/mac.h"
#include "net_real/ca_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>

#define PEM_FILE_BYTES_MAX (256 * 1024)

struct join {
    const struct cli *cli;
    struct node_join_options given;
    const char *typed_token;
    const char *config_dir;
    char *disk;
    char *name;
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    char advertise[DFS_ADDRESS_TEXT_BYTES];
    unsigned port;
    struct join_token token;
    bool is_loopback;    /* the address was not given, and only this host can reach it */
    const char *outcome; /* follows its name */
};

/* Address ---------------------------------------------------------------------------------------------------------- */

/* true: the operator typed a loopback address, and not a host name that /etc/hosts maps to one. */
static bool names_loopback(const char *auth)
{
    return strncmp(auth, "127.", 4) == 0 || strncmp(auth, "[::1]:", 6) == 0 || strncmp(auth, "localhost:", 10) == 0;
}

/* `self` is the local address of the connection to the auth server. */
static enum dfs_status choose_address(struct join *join, struct dfs_addr self, struct dfs_why *ret_why)
{
    if (dfs_address_is_loopback(&self) && !names_loopback(join->auth) && dfs_address_guess(&self) > 1) {
        dfs_why_set(ret_why,
                    "%.200s resolves to a loopback address, and this host has several other addresses; "
                    "specify the one at which clients reach it with --address",
                    join->auth);
        return DFS_BAD_USAGE;
    }
    join->is_loopback = dfs_address_is_loopback(&self);
    self.port = (uint16_t)join->port;
    dfs_address_print(&self, join->advertise);
    return DFS_OK;
}

/* Certificate ------------------------------------------------------------------------------------------------------ */

/* The CA of this host's other servers must be the same one: a host belongs to one cluster. */
static enum dfs_status keep_ca(const struct join *join, const char *ca, struct dfs_why *ret_why)
{
    char *path = dfs_path_join(join->config_dir, "ca.pem");
    char *old = NULL;
    enum dfs_status status = DFS_OK;

    if (dfs_file_read(path, PEM_FILE_BYTES_MAX, &old, NULL, NULL) != DFS_OK) {
        status = making_text(join->config_dir, "ca", ".pem", ca, ret_why);
    } else if (strstr(old, ca) == NULL) {
        dfs_why_set(ret_why, "%.200s is the CA of a different cluster; use another --config-dir", path);
        status = DFS_WRONG_CLUSTER;
    }
    dfs_free(old);
    dfs_free(path);
    return status;
}

/* The caller frees both texts. */
static enum dfs_status enroll(struct join *join, const struct dfs_cert *own, const char *public_key, char **ret_ca,
                              char **ret_certificate, struct dfs_why *ret_why)
{
    struct dfs_ca_fetched ca = {.certificate = NULL};
    struct dfs_enrolled enrolled = {.certificate = NULL};
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: waiting for the auth server at %s", join->auth);
    enum dfs_status status = cluster_ca(join->auth, join->token.fingerprint, &ca, ret_why);

    if (status == DFS_OK && join->advertise[0] == '\0')
        status = choose_address(join, ca.self, ret_why);
    if (status == DFS_OK) {
        const struct dfs_auth_at at = {.servers = join->auth,
                                       .ca = {.text = ca.certificate},
                                       .certificate = {.text = own->certificate},
                                       .key = {.text = own->key}};

        status = dfs_enroll(&at, join->token.name, join->token.secret, public_key, &enrolled, ret_why);
    }
    dfs_waiting_stop(waiting);
    *ret_ca = ca.certificate;
    *ret_certificate = enrolled.certificate;
    return status;
}

/* Gets CA and certificate, and writes them. Certificate and key are in one file, so that they can be replaced at once. */
static enum dfs_status get_certificate(struct join *join, struct dfs_why *ret_why)
{
    const struct node_certifier *certifier = &join->given.certifier;
    struct dfs_cert own = {NULL, NULL};
    char *ca = NULL;
    char *certificate = NULL;
    enum dfs_status status = dfs_cert_self_signed(join->name, &own);

    if (status != DFS_OK)
        return status;
    char *public_key = dfs_cert_public_key(own.key);

    if (certifier->issue != nullptr)
        status = certifier->issue(certifier->ctx, public_key, &certificate, ret_why);
    else
        status = enroll(join, &own, public_key, &ca, &certificate, ret_why);
    if (status == DFS_OK)
        status = keep_ca(join, cli_given_or(certifier->ca, ca), ret_why);
    if (status == DFS_OK) {
        struct dfs_conf_text both = {0};

        dfs_conf_text_add(&both, "%s", certificate);
        dfs_conf_text_add(&both, "%s", own.key);
        status = making_text(join->config_dir, join->name, ".pem", both.bytes, ret_why);
        dfs_wipe(both.bytes, strlen(both.bytes));
        dfs_conf_text_close(&both);
    }
    dfs_free(public_key);
    dfs_free(ca);
    dfs_free(certificate);
    dfs_cert_close(&own);
    return status;
}

/* The first server of a host is called by the host's name, which is the default. nullptr stands for that. */
static json_t *name_of(const struct join *join)
{
    CONTROL_SCOPED(configs) others = neighbors_data_servers(join->config_dir);
    char own[DFS_SERVER_NAME_BYTES_MAX / 2] = "";

    if (join->given.server_name != nullptr || others.by_name.count == 0)
        return json_string(join->given.server_name);
    (void)gethostname(own, sizeof own - 1);
    return json_sprintf("%s-%.*s", own, DFS_SERVER_NAME_BYTES_MAX / 2 - 1, join->name);
}

/* A server that is replaced on its own host keeps its `old` configuration, except for what the options change. jansson
 * skips a value that is nullptr. */
static enum dfs_status write_config(const struct join *join, json_t *old, struct dfs_why *ret_why)
{
    const struct node_join_options *given = &join->given;
    const bool is_new = old == nullptr;
    json_t *config = json_object();

    (void)json_object_update(config, old);
    if (is_new || given->port != nullptr || given->address != nullptr) {
        const char *wildcard = making_wildcard(join->advertise[0] != '\0' ? join->advertise : join->auth);

        (void)json_object_set_new(config, "listen", json_sprintf("%s:%u", wildcard, join->port));
        (void)json_object_del(config, "advertise"); /* the server then follows its host's address */
    }
    if (is_new || given->port != nullptr)
        (void)json_object_set_new(config, "http", json_sprintf("127.0.0.1:%u", join->port + NEIGHBORS_HTTP_STEP));
    if (given->address != nullptr)
        (void)json_object_set_new(config, "advertise", json_string(join->advertise));
    if (is_new)
        (void)json_object_update_new(
            config, json_pack("{s:s, s:s, s:s}", "auth", join->auth, "metadata", join->metadata, "ca", "ca.pem"));
    else if (given->metadata != nullptr)
        (void)json_object_set_new(config, "metadata", json_string(join->metadata));
    (void)json_object_update_new(config, json_pack("{s:s+, s:s+, s:s}", "certificate", join->name, ".pem", "key",
                                                   join->name, ".pem", "data_dir", join->disk));
    if (is_new || given->file_name != nullptr) {
        (void)json_object_del(config, "name");
        (void)json_object_set_new(config, "name", name_of(join));
    }
    if (given->is_fast)
        (void)json_object_set_new(config, "fast", json_true());
    (void)json_object_set_new(config, "zone", json_string(given->zone));
    (void)json_object_set_new(config, "host", json_string(given->host));
    return making_json(join->config_dir, join->name, is_new ? NODE_JOIN_UNFINISHED : ".json", config, ret_why);
}

/* Joining ---------------------------------------------------------------------------------------------------------- */

static char *file_of(const struct join *join, const char *suffix)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s%s", join->config_dir, join->name, suffix);
    return dfs_conf_text_take(&text);
}

static struct control_config load(const struct join *join, const char *suffix)
{
    DFS_OWNED char *file = file_of(join, suffix);

    return control_read_config(dfs_json_file_load(file, nullptr));
}

static void say(const struct join *join)
{
    if (join->cli->json)
        cli_print_json(json_pack("{s:s, s:s, s:s, s:s}", "name", join->name, "disk", join->disk, "address",
                                 join->advertise, "metadata", join->metadata));
    else
        (void)printf("%s %s. Start it:  systemctl enable --now dfs-data@%s\n"
                     "Without systemd:  dfs-data --config %s/%s.json\n",
                     join->name, join->outcome, join->name, join->config_dir, join->name);
    if (!join->cli->json && join->is_loopback)
        (void)printf("Only this host can reach it, at %s. For other hosts, set \"advertise\" in that file.\n",
                     join->advertise);
}

/* The disk has its store. */
static enum dfs_status finish_config(const struct join *join)
{
    DFS_OWNED char *file = file_of(join, NODE_JOIN_UNFINISHED);
    CONTROL_SCOPED(config) config = load(join, NODE_JOIN_UNFINISHED);
    struct dfs_why why;

    if (strcmp(config.data_dir, join->disk) != 0)
        return DFS_OK;
    enum dfs_status status = service_become((const char *const[]){join->config_dir, NULL}, &why);

    if (status == DFS_OK)
        status = making_json(join->config_dir, join->name, ".json", json_incref(config.source), &why);
    if (status == DFS_OK)
        (void)unlink(file);
    return cli_report("JOIN", status, &why);
}

/* dfs-data would wait for such a disk indefinitely. */
static enum dfs_status check_writable(const char *disk, struct dfs_why *ret_why)
{
    struct statvfs space;

    if (faccessat(AT_FDCWD, disk, W_OK | X_OK, AT_EACCESS) != 0)
        dfs_why_set(ret_why, "%.300s: %s; make it writable for the user %u, and retry", disk, strerror(errno),
                    geteuid());
    else if (statvfs(disk, &space) == 0 && space.f_blocks > 0 && space.f_bavail == 0)
        dfs_why_set(ret_why, "%.300s is full; free some space, and retry", disk);
    else
        return DFS_OK;
    return DFS_IO;
}

/* Makes the store on the disk, which tells an empty disk from one that is not mounted. */
static enum dfs_status make_store(const struct join *join, bool is_new)
{
    char *config = file_of(join, is_new ? NODE_JOIN_UNFINISHED : ".json");
    const char *const arguments[] = {"--config", config, "--make-store", "--log-level", "error", NULL};
    const enum dfs_status rc = making_run("dfs-data", arguments, NULL);

    /* Without a store there is no server yet: the same command may be typed again. */
    if (rc != DFS_OK && is_new)
        (void)unlink(config);
    dfs_free(config);
    return rc == DFS_OK && is_new ? finish_config(join) : rc;
}

/* Whether the configuration in `file` is that of the server which is replaced. It may have lost its certificate. */
static bool configures_replaced(const struct join *join, const char *file)
{
    struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
    struct dfs_conf_error error;
    struct dfs_why why;
    const bool is_same =
        dfs_config_read(file, DFS_ROLE_DATA, config, &error) == DFS_OK &&
        (dfs_config_identify(config, DFS_ROLE_DATA, &why) == DFS_OK ? dfs_id_equal(&config->node, &join->given.replaced)
                                                                    : strcmp(config->data_dir, join->disk) == 0);

    dfs_free(config);
    return is_same;
}

/* Checks that nothing of another server would be overwritten. */
static enum dfs_status check_owners(const struct join *join, const char *config, bool has_store)
{
    const bool replaces = join->given.replaces;
    const bool is_configured = dfs_file_exists(config);
    char id[DFS_ID_TEXT_BYTES] = "NAME";
    struct dfs_id owner;
    const bool has_owner = dfs_data_dir_owner(join->disk, &owner);

    if (is_configured && !(replaces && configures_replaced(join, config)))
        return cli_bad_usage(join->cli,
                             "%s belongs to another data server; use another --name. To give that server a new disk, "
                             "use --replace with a token from: dfs cluster token --replace NAME",
                             config);
    if (has_owner)
        dfs_id_print(&owner, id);
    if (has_store && (!replaces || (has_owner && !dfs_id_equal(&owner, &join->given.replaced))))
        return cli_bad_usage(join->cli,
                             "%s already belongs to a data server%s; to adopt it with its blocks, use --replace with "
                             "a token from: dfs cluster token --replace %s. If that server was removed, use dfs join",
                             join->disk, replaces ? " other than the token's" : "", id);
    if (dfs_directory_is_locked(join->disk))
        return cli_bad_usage(join->cli, "%s is in use by a running server; stop it, and retry", join->disk);
    return DFS_OK;
}

static bool replaces_last_replicas(const struct join *join)
{
    const char *end = strrchr(join->token.name, '-');

    return join->given.replaces && end != NULL && strcmp(end, JOIN_TOKEN_LAST_REPLICAS) == 0;
}

static enum dfs_status add(struct join *join, const struct control_config *old, bool has_store)
{
    const char *const directories[] = {join->config_dir, join->disk, NULL};
    struct dfs_why why = {.text = ""};
    enum dfs_status status = DFS_OK;

    if (has_store)
        status = service_adopt(join->disk, &why);
    if (status == DFS_OK)
        status = service_become(directories, &why);
    if (status == DFS_OK && !has_store)
        status = check_writable(join->disk, &why);
    if (old->source != nullptr && join->given.port == NULL && join->given.address == NULL)
        (void)snprintf(join->advertise, sizeof join->advertise, "%s", old->advertise);
    if (status == DFS_OK)
        status = get_certificate(join, &why);
    if (status == DFS_OK)
        status = write_config(join, old->source, &why);
    if (status != DFS_OK)
        return cli_fail("JOIN", status, why.text);
    const enum dfs_status rc = make_store(join, old->source == nullptr);

    if (rc == DFS_OK && !has_store && replaces_last_replicas(join))
        (void)fprintf(stderr, "dfs: warning: the old disk may hold the last replicas of some blocks; keep it until "
                              "dfs fsck finds no lost files, or adopt it by repeating this command with it\n");
    if (!join->given.replaces)
        join->outcome = "has been added to the cluster";
    else if (has_store)
        join->outcome = "has been adopted with its blocks";
    else
        join->outcome = "has a new, empty disk";
    return rc;
}

static enum dfs_status run(struct join *join)
{
    DFS_OWNED char *config = file_of(join, ".json");
    CONTROL_SCOPED(config) old = load(join, ".json");
    const bool has_store = control_has(join->disk, "marker");
    const bool is_repeated = has_store && !join->given.replaces;
    enum dfs_status status;

    if (is_repeated && old.source == nullptr && (status = finish_config(join)) != DFS_OK)
        return status;
    join->outcome = "is already a data server";
    if (is_repeated && dfs_file_exists(config))
        return DFS_OK;
    status = check_owners(join, config, has_store);
    if (status != DFS_OK)
        return status;
    return add(join, &old, has_store);
}

/* By default, the port of the server that is replaced on its own host, or else a free one. */
static unsigned choose_port(const struct join *join)
{
    CONTROL_SCOPED(config) old = load(join, ".json");

    if (join->given.port != nullptr)
        return (unsigned)strtoul(join->given.port, nullptr, 10);
    if (join->given.replaces && neighbors_port_of(old.listen) != 0)
        return neighbors_port_of(old.listen);
    return neighbors_data_port(join->config_dir);
}

bool node_join_name_is_free(const char *name)
{
    return name[0] != '\0' && dfs_words_find("auth|meta|ca|restored", name) < 0;
}

static enum dfs_status take_token(struct join *join)
{
    const struct cli *cli = join->cli;
    struct dfs_why why;

    if (join->typed_token == NULL)
        return cli_bad_usage(
            cli, "missing option --token; create a join token on the auth server's host with: dfs cluster token");
    if (join->given.disk == NULL)
        return cli_bad_usage(cli, "missing option --disk (the directory in which to store blocks)");
    if (join_token_parse(join->typed_token, &join->token, &why) != DFS_OK)
        return cli_bad_usage(cli, "--token: %s", why.text);
    if (strncmp(join->token.name, CONTROL_TOKEN_PREFIX, strlen(CONTROL_TOKEN_PREFIX)) == 0)
        return cli_bad_usage(
            cli, "--token: this token is for a control host; create one for data servers with: dfs cluster token");
    if (strncmp(join->token.name, HOST_TOKEN_PREFIX, strlen(HOST_TOKEN_PREFIX)) == 0)
        return cli_bad_usage(cli, "--token: this token is for a whole host; use it with dfs join");
    const bool token_replaces = dfs_auth_token_replaces(dfs_text_of(join->token.name), &join->given.replaced);

    if (join->given.replaces && !token_replaces)
        return cli_bad_usage(cli, "--replace requires a token for that server: dfs cluster token --replace NAME");
    if (token_replaces && !join->given.replaces)
        return cli_bad_usage(cli, "--token: this token replaces an existing data server; add --replace");
    return DFS_OK;
}

static enum dfs_status take(struct join *join)
{
    const char *cluster = join->given.cluster;
    const struct cli *cli = join->cli;
    const char *metadata = join->given.metadata;
    struct dfs_address_list list;
    struct dfs_why why;

    if (cluster_addresses(cluster, 0, join->auth, &why) != DFS_OK ||
        cluster_addresses(cluster, 1, join->metadata, &why) != DFS_OK)
        return cli_bad_usage(cli, "\"%s\": %s", dfs_quote_text(cluster).text, why.text);
    if (metadata != NULL && dfs_address_list_read(metadata, &list, &why) != DFS_OK)
        return cli_bad_usage(cli, "--metadata: %s", why.text);
    if (metadata != NULL)
        (void)snprintf(join->metadata, sizeof join->metadata, "%s", metadata);
    join->config_dir = cli_given_or(join->given.config_dir, SERVICE_CONFIG_DIR);
    join->disk = dfs_path_absolute(join->given.disk);
    join->name = dfs_path_base(cli_given_or(join->given.file_name, join->disk));
    json_auto_t *texts = json_pack("[s, s, s, s]", join->disk, join->name, cli_given_or(join->given.zone, ""),
                                   cli_given_or(join->given.host, ""));

    if (texts == nullptr)
        return cli_bad_usage(cli, "the path of --disk, --name, --zone and --host must be valid UTF-8");
    if (!node_join_name_is_free(join->name) ||
        (join->given.file_name != NULL && strchr(join->given.file_name, '/') != NULL))
        return cli_bad_usage(cli, "invalid data server name \"%s\"; use another --name",
                             dfs_quote_text(join->name).text);
    join->port = choose_port(join);
    if (join->port == 0 || join->port + NEIGHBORS_HTTP_STEP > UINT16_MAX)
        return cli_bad_usage(cli, "--port must be a number from 1 to %d", UINT16_MAX - NEIGHBORS_HTTP_STEP);
    if (join->given.address != NULL) {
        (void)snprintf(join->advertise, sizeof join->advertise, "%.200s:%u", join->given.address, join->port);
        if (dfs_address_check(join->advertise, &why) != DFS_OK)
            return cli_bad_usage(cli, "--address: %s", why.text);
    }
    return DFS_OK;
}

static void close_join(void *given)
{
    struct join *join = given;

    dfs_free(join->disk);
    dfs_free(join->name);
    dfs_wipe(&join->token, sizeof join->token);
}

enum dfs_status node_join(const struct cli *cli, const struct node_join_options *options)
{
    struct join join = {.cli = cli, .given = *options};
    enum dfs_status status = take(&join);

    if (status == DFS_OK)
        status = run(&join);
    close_join(&join);
    return status;
}

/* The command line ------------------------------------------------------------------------------------------------- */

static const struct cli_option option_list[] = {
    CLI_TEXT(join, typed_token, "token", 0, "TOKEN", "the join token, from dfs cluster init or dfs cluster token"),
    CLI_TEXT(join, given.disk, "disk", 0, "DIR", "a directory on the disk, for the exclusive use of dfs-data"),
    CLI_FLAG(join, given.replaces, "replace", 0,
             "become the server for which the token was created, by dfs cluster token --replace NAME;\n"
             "DIR is that server's disk with its blocks, or a new disk"),
    CLI_TEXT(join, given.file_name, "name", 0, "NAME",
             "name of the server and its configuration file; default: derived from the host name and DIR"),
    CLI_FLAG(join, given.is_fast, "fast", 0,
             "keep this disk, usually an SSD, for the directories with the storage label fast"),
    CLI_TEXT(join, given.zone, "zone", 0, "ZONE", "failure domain, such as a rack"),
    CLI_TEXT(join, given.host, "host", 0, "NAME",
             "name of this physical machine (replicas are spread across machines); default: its IP address"),
    CLI_TEXT(
        join, given.address, "address", 0, "HOST",
        "the address at which clients reach this host; default: the local address of its connection to the cluster"),
    CLI_TEXT(join, given.port, "port", 0, "PORT",
             "port to listen on; default: " DFS_PORT_DATA ", or the next one that no server of this host needs"),
    CLI_TEXT(join, given.metadata, "metadata", 0, "HOST:PORT[,...]",
             "addresses of the metadata servers; default: the auth servers' hosts, on the next higher port"),
    CLI_TEXT(join, given.config_dir, "config-dir", 0, "DIR",
             "directory for the configuration and certificate; default: " SERVICE_CONFIG_DIR),
};

static enum dfs_status run_join(struct cli *cli, struct join *join)
{
    join->cli = cli;
    join->given.cluster = cli->operands[0];
    join->given.server_name = join->given.file_name;
    enum dfs_status status = take_token(join);

    if (status == DFS_OK)
        status = take(join);
    if (status == DFS_OK)
        status = run(join);
    if (status == DFS_OK)
        say(join);
    return status;
}

CLI_COMMAND_WITH(node_join, run_join, join, option_list, .close = close_join,
                 .required = {"argument HOST[:PORT][,...] (the auth server's host)"});
