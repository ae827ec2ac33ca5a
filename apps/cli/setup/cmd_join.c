/* dfs node join: makes a data server on this host, and admits it to a cluster. */
#include "apps/cli/cli.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/setup/service.h"
#include "apps/common/auth/ask_auth.h"
#include "apps/common/control/local.h"
#include "apps/common/os/file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "net_real/ca_fetch.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HTTP_STEP 10 /* from a daemon's port to that of its /metrics */
#define PEM_FILE_BYTES_MAX (256 * 1024)

enum {
    JOIN_TOKEN,
    JOIN_DISK,
    JOIN_NAME,
    JOIN_ZONE,
    JOIN_HOST,
    JOIN_ADDRESS,
    JOIN_PORT,
    JOIN_METADATA,
    JOIN_CONFIG_DIR,
    JOIN_OPTIONS
};

static const struct dfs_option join_list[] = {
    [JOIN_TOKEN] = {"token", 0, "TOKEN", "the join token, from dfs cluster init or dfs cluster token"},
    [JOIN_DISK] = {"disk", 0, "DIR", "a directory on the disk, for the exclusive use of dfs-data"},
    [JOIN_NAME] = {"name", 0, "NAME",
                   "name of the server and its configuration file; default: derived from the host name and DIR"},
    [JOIN_ZONE] = {"zone", 0, "ZONE", "failure domain, such as a rack"},
    [JOIN_HOST] = {"host", 0, "NAME",
                   "name of this physical machine (replicas are spread across machines); default: its IP address"},
    [JOIN_ADDRESS] =
        {"address", 0, "HOST",
         "the address at which clients reach this host; default: the local address of its connection to the cluster"},
    [JOIN_PORT] = {"port", 0, "PORT",
                   "port to listen on; default: " DFS_PORT_DATA
                   ", or the next port that no data server on this host uses"},
    [JOIN_METADATA] = {"metadata", 0, "HOST:PORT[,...]",
                       "addresses of the metadata servers; default: the auth servers' hosts, on the next higher port"},
    [JOIN_CONFIG_DIR] = {"config-dir", 0, "DIR",
                         "directory for the configuration and certificate; default: " SERVICE_CONFIG_DIR},
    CLI_OPTIONS,
};

struct join {
    const struct cli_options *cli;
    const char *given[JOIN_OPTIONS];
    const char *config_dir;
    char *disk;
    char *name;
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    char advertise[DFS_ADDRESS_TEXT_BYTES];
    unsigned port;
    struct join_token token;
};

/* The host's other servers ----------------------------------------------------------------------------------------- */

static unsigned port_of(json_t *config)
{
    const char *listen = json_string_value(json_object_get(config, "listen"));
    const char *colon = listen != NULL ? strrchr(listen, ':') : NULL;

    return colon != NULL ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;
}

/* true: this host has a data server already, which is called by the host's name. */
static bool has_others(const char *config_dir)
{
    DIR *open = opendir(config_dir);
    const struct dirent *entry;
    bool found = false;

    while (open != NULL && !found && (entry = readdir(open)) != NULL) {
        char *path = dfs_path_join(config_dir, entry->d_name);
        json_t *config = json_load_file(path, 0, NULL);

        found = json_object_get(config, "metadata") != NULL; /* only data servers have this key */
        json_decref(config);
        dfs_free(path);
    }
    if (open != NULL)
        (void)closedir(open);
    return found;
}

/* The lowest port from the default one on that no configuration of this host has, for TCP or /metrics. */
static unsigned find_port(const char *config_dir)
{
    bool used[1000] = {false};
    const unsigned first = (unsigned)strtoul(DFS_PORT_DATA, NULL, 10);
    DIR *open = opendir(config_dir);
    const struct dirent *entry;
    unsigned at = 0;

    while (open != NULL && (entry = readdir(open)) != NULL) {
        char *path = dfs_path_join(config_dir, entry->d_name);
        json_t *config = json_load_file(path, 0, NULL);
        const unsigned port = port_of(config);

        for (unsigned step = 0; step <= HTTP_STEP; step += HTTP_STEP)
            if (port + step >= first && port + step - first < sizeof used)
                used[port + step - first] = true;
        json_decref(config);
        dfs_free(path);
    }
    if (open != NULL)
        (void)closedir(open);
    while (at + HTTP_STEP < sizeof used && (used[at] || used[at + HTTP_STEP]))
        at++;
    return first + at;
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

/* Gets CA and certificate, and writes them. Certificate and key are in one file, so that they can be replaced at once. */
static enum dfs_status get_certificate(struct join *join, struct dfs_why *ret_why)
{
    struct dfs_ca_fetched ca = {.certificate = NULL};
    struct dfs_enrolled enrolled = {.certificate = NULL};
    struct dfs_cert own = {NULL, NULL};
    char *public_key = NULL;
    enum dfs_status status = cluster_ca(join->auth, join->token.fingerprint, &ca, ret_why);

    if (status == DFS_OK)
        status = dfs_cert_self_signed(join->name, &own);
    if (status == DFS_OK) {
        const struct dfs_auth_at at = {.servers = join->auth,
                                       .ca = {.text = ca.certificate},
                                       .certificate = {.text = own.certificate},
                                       .key = {.text = own.key}};

        public_key = dfs_cert_public_key(own.key);
        status = dfs_enroll(&at, join->token.name, join->token.secret, public_key, &enrolled, ret_why);
    }
    if (status == DFS_OK && join->advertise[0] == '\0') {
        ca.self.port = (uint16_t)join->port;
        dfs_address_print(&ca.self, join->advertise);
    }
    if (status == DFS_OK)
        status = keep_ca(join, ca.certificate, ret_why);
    if (status == DFS_OK) {
        struct dfs_conf_text both = {0};

        dfs_conf_text_add(&both, "%s", enrolled.certificate);
        dfs_conf_text_add(&both, "%s", own.key);
        status = making_text(join->config_dir, join->name, ".pem", both.bytes, ret_why);
        dfs_wipe(both.bytes, strlen(both.bytes));
        dfs_conf_text_close(&both);
    }
    dfs_free(public_key);
    dfs_free(ca.certificate);
    dfs_free(enrolled.certificate);
    dfs_cert_close(&own);
    return status;
}

static enum dfs_status write_config(const struct join *join, struct dfs_why *ret_why)
{
    char listen[32];
    char http[32];
    json_t *config;

    (void)snprintf(listen, sizeof listen, "%s:%u", making_wildcard(join->advertise), join->port);
    (void)snprintf(http, sizeof http, "127.0.0.1:%u", join->port + HTTP_STEP);
    config = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s+, s:s+, s:s}", "listen", listen, "http", http, "advertise",
                       join->advertise, "auth", join->auth, "metadata", join->metadata, "ca", "ca.pem", "certificate",
                       join->name, ".pem", "key", join->name, ".pem", "data_dir", join->disk);
    /* The first server of a host is called by the host's name, which is the default. */
    if (join->given[JOIN_NAME] != NULL) {
        (void)json_object_set_new(config, "name", json_string(join->name));
    } else if (has_others(join->config_dir)) {
        char name[DFS_SERVER_NAME_BYTES_MAX + 1] = "";
        char own[DFS_SERVER_NAME_BYTES_MAX / 2] = "";

        (void)gethostname(own, sizeof own - 1);
        (void)snprintf(name, sizeof name, "%s-%.*s", own, DFS_SERVER_NAME_BYTES_MAX / 2 - 1, join->name);
        (void)json_object_set_new(config, "name", json_string(name));
    }
    if (join->given[JOIN_ZONE] != NULL)
        (void)json_object_set_new(config, "zone", json_string(join->given[JOIN_ZONE]));
    if (join->given[JOIN_HOST] != NULL)
        (void)json_object_set_new(config, "host", json_string(join->given[JOIN_HOST]));
    return making_json(join->config_dir, join->name, ".json", config, ret_why);
}

/* Joining ---------------------------------------------------------------------------------------------------------- */

static char *file_of(const struct join *join, const char *suffix)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s%s", join->config_dir, join->name, suffix);
    return dfs_conf_text_take(&text);
}

static void say(const struct join *join, const char *what)
{
    if (join->cli->json)
        cli_print_json(json_pack("{s:s, s:s, s:s, s:s}", "name", join->name, "disk", join->disk, "address",
                                 join->advertise, "metadata", join->metadata));
    else
        (void)printf("%s %s. Start it:  systemctl enable --now dfs-data@%s\n"
                     "Without systemd:  dfs-data --config %s/%s.json\n",
                     join->name, what, join->name, join->config_dir, join->name);
}

/* Makes the store on the disk, which tells an empty disk from one that is not mounted. */
static int make_store(const struct join *join)
{
    char *config = file_of(join, ".json");
    const char *const arguments[] = {"--config", config, "--make-store", "--log-level", "error", NULL};
    const int rc = making_run("dfs-data", arguments, NULL);

    /* Without a store there is no server yet: the same command may be typed again. */
    if (rc != 0)
        (void)unlink(config);
    dfs_free(config);
    return rc;
}

static int run(struct join *join)
{
    const char *const directories[] = {join->config_dir, join->disk, NULL};
    char *config = file_of(join, ".json");
    char *marker = dfs_path_join(join->disk, "marker");
    const bool is_configured = dfs_file_exists(config);
    const bool has_store = dfs_file_exists(marker);
    struct dfs_why why = {.text = ""};
    enum dfs_status status = DFS_OK;
    int rc = 0;

    dfs_free(config);
    dfs_free(marker);
    if (is_configured && has_store) {
        say(join, "is already a data server");
        return 0;
    }
    if (is_configured)
        return cli_bad_usage(
            join->cli,
            "%s/%s.json belongs to another data server; use another --name, or remove this file if you replaced "
            "that server's disk",
            join->config_dir, join->name);
    if (has_store)
        return cli_bad_usage(join->cli,
                             "%s already belongs to a data server; start that server with its own configuration, "
                             "or empty the directory",
                             join->disk);
    status = service_become(directories, &why);
    if (status == DFS_OK)
        status = get_certificate(join, &why);
    if (status == DFS_OK)
        status = write_config(join, &why);
    if (status != DFS_OK)
        return cli_fail("node join", status, why.text);
    rc = make_store(join);
    if (rc == 0)
        say(join, "has been added to the cluster");
    return rc;
}

/* Returns -1 to go on, otherwise the exit code. */
static int take(struct join *join)
{
    const struct cli_options *cli = join->cli;
    const char *cluster = cli->options.arguments[0];
    const char *metadata = join->given[JOIN_METADATA];
    struct dfs_address_list list;
    struct dfs_why why;

    if (join->given[JOIN_TOKEN] == NULL)
        return cli_bad_usage(
            cli, "missing option --token; create a join token on the auth server's host with: dfs cluster token");
    if (join->given[JOIN_DISK] == NULL)
        return cli_bad_usage(cli, "missing option --disk (the directory in which to store blocks)");
    if (join_token_parse(join->given[JOIN_TOKEN], &join->token, &why) != DFS_OK)
        return cli_bad_usage(cli, "--token: %s", why.text);
    if (strncmp(join->token.name, CONTROL_TOKEN_PREFIX, strlen(CONTROL_TOKEN_PREFIX)) == 0)
        return cli_bad_usage(
            cli, "--token: this token is for a control host; create one for data servers with: dfs cluster token");
    if (cluster_addresses(cluster, 0, join->auth, &why) != DFS_OK ||
        cluster_addresses(cluster, 1, join->metadata, &why) != DFS_OK)
        return cli_bad_usage(cli, "\"%s\": %s", dfs_quote_text(cluster).text, why.text);
    if (metadata != NULL && dfs_address_list_read(metadata, &list, &why) != DFS_OK)
        return cli_bad_usage(cli, "--metadata: %s", why.text);
    if (metadata != NULL)
        (void)snprintf(join->metadata, sizeof join->metadata, "%s", metadata);
    join->disk = dfs_path_absolute(join->given[JOIN_DISK]);
    join->name = dfs_path_base(join->given[JOIN_NAME] != NULL ? join->given[JOIN_NAME] : join->disk);
    if (join->name[0] == '\0' || strcmp(join->name, "auth") == 0 || strcmp(join->name, "meta") == 0 ||
        strcmp(join->name, "ca") == 0 || strcmp(join->name, "restored") == 0 ||
        (join->given[JOIN_NAME] != NULL && strchr(join->given[JOIN_NAME], '/') != NULL))
        return cli_bad_usage(cli, "invalid data server name \"%s\"; use another --name",
                             dfs_quote_text(join->name).text);
    join->port = join->given[JOIN_PORT] != NULL ? (unsigned)strtoul(join->given[JOIN_PORT], NULL, 10)
                                                : find_port(join->config_dir);
    if (join->port == 0 || join->port + HTTP_STEP > UINT16_MAX)
        return cli_bad_usage(cli, "--port must be a number from 1 to %d", UINT16_MAX - HTTP_STEP);
    if (join->given[JOIN_ADDRESS] != NULL) {
        (void)snprintf(join->advertise, sizeof join->advertise, "%.200s:%u", join->given[JOIN_ADDRESS], join->port);
        if (dfs_address_check(join->advertise, &why) != DFS_OK)
            return cli_bad_usage(cli, "--address: %s", why.text);
    }
    return -1;
}

int cli_node_join(int argc, char **argv)
{
    struct join join = {.port = 0};
    struct cli_options cli;
    int at;
    int rc;

    cli_options_init(&cli, "node join", join_list, sizeof join_list / sizeof join_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        join.given[at] = cli.options.value;
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    rc = cli_check_arguments(&cli, 1, 1, "argument HOST[:PORT][,...] (the auth server's host)");
    if (rc >= 0)
        return rc;
    join.cli = &cli;
    join.config_dir = join.given[JOIN_CONFIG_DIR] != NULL ? join.given[JOIN_CONFIG_DIR] : SERVICE_CONFIG_DIR;
    rc = take(&join);
    if (rc < 0)
        rc = run(&join);
    dfs_wipe(&join.token, sizeof join.token);
    dfs_free(join.disk);
    dfs_free(join.name);
    return rc;
}
