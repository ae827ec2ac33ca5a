/*
 * dfs cluster auth and dfs cluster metadata: the files of one more server in a cluster without control hosts. They are
 * copies of those on this host, whose auth server has the CA's key, and a certificate of its own.
 */
#include "apps/cli/host/options.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/server_files.h"
#include "apps/common/auth/authority.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define FILE_BYTES_MAX (256 * 1024)

struct another {
    const char *config_dir;
    const char *out;     /* the new directory */
    const char *primary; /* as typed */
    enum dfs_role role;
    struct control_path file;    /* of the server on this host */
    struct control_config model; /* its content */
    json_t *config;              /* of the new server */
    struct dfs_why why;
};

/* A file that a configuration names. */
struct copy {
    const char *key;
    const char *given; /* the model's value */
    const char *name;  /* of the copy */
    bool is_default;   /* without the key, the file has that name too; otherwise there is none */
    bool may_be_missing;
};

static enum dfs_status check_options(const struct cli *cli, struct another *another)
{
    another->config_dir = cli_given_or(another->config_dir, SERVICE_CONFIG_DIR);
    if (another->out == nullptr)
        return cli_refuse_missing(cli, "option --out DIR");
    if (control_has_peers(another->config_dir))
        return cli_bad_usage(cli, "this cluster has control hosts; add one with: dfs control token NAME");
    return DFS_OK;
}

static enum dfs_status read_model(struct another *another, enum dfs_role role, const char *file)
{
    json_error_t error;

    another->role = role;
    another->file = control_path(another->config_dir, file);
    another->model = control_read_config(dfs_json_file_load(another->file.text, &error));
    another->config = json_copy(another->model.source);
    if (another->config != nullptr)
        return DFS_OK;
    dfs_why_set(&another->why, "%.150s: %s", another->file.text, error.text);
    return DFS_BAD_CONFIG;
}

static enum dfs_status copy_file(struct another *another, const struct copy *copy)
{
    const bool is_named = copy->given[0] != '\0';

    if (!is_named && !copy->is_default)
        return DFS_OK;
    DFS_OWNED char *from = dfs_path_beside(another->file.text, is_named ? copy->given : copy->name);
    DFS_OWNED char *text = nullptr;
    enum dfs_status status = dfs_file_read(from, FILE_BYTES_MAX, &text, nullptr, &another->why);

    if (status == DFS_NOT_FOUND && copy->may_be_missing)
        return DFS_OK;
    if (status != DFS_OK)
        return status;
    status = making_text(another->out, copy->name, "", text, &another->why);
    dfs_wipe(text, strlen(text));
    if (is_named)
        (void)json_object_set_new(another->config, copy->key, json_string(copy->name));
    return status;
}

static enum dfs_status make_certificate(struct another *another)
{
    struct dfs_why *why = &another->why;
    const struct control_path file = control_path(another->config_dir, "auth.json");
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert ca = {};
    DFS_OWNED char *chain = nullptr;
    struct dfs_daemon_config auth;
    struct dfs_conf_error error;
    enum dfs_status status = dfs_config_read(file.text, DFS_ROLE_AUTH, &auth, &error);

    if (status != DFS_OK)
        dfs_why_set(why, "%s", error.text);
    if (status == DFS_OK)
        status = dfs_config_identify(&auth, DFS_ROLE_AUTH, why);
    if (status == DFS_OK && auth.ca_key[0] == '\0') {
        dfs_why_set(why,
                    "%.200s: cannot issue certificates on this host, because \"ca_key\" is not set; "
                    "run this command on a host that has the CA's private key",
                    file.text);
        status = DFS_BAD_CONFIG;
    }
    if (status == DFS_OK)
        status = dfs_authority_read(&auth, &ca, why);
    if (status == DFS_OK)
        status = dfs_file_read(auth.ca, FILE_BYTES_MAX, &chain, nullptr, why);
    if (status != DFS_OK)
        return status;
    const struct server_issuer issuer = {.ca = &ca, .chain = chain, .cluster = auth.cluster, .auth = &auth};

    return server_certify(&issuer, another->role, making_id(), another->out, why);
}

/* `copies` ends with an empty one. */
static enum dfs_status write_files(struct another *another, const struct copy *copies)
{
    const char *name = dfs_role_name(another->role);
    enum dfs_status status = DFS_OK;

    if (mkdir(another->out, 0700) != 0)
        return dfs_file_failed(another->out, errno, &another->why);
    for (; copies->key != nullptr && status == DFS_OK; copies++)
        status = copy_file(another, copies);
    if (status != DFS_OK || (status = make_certificate(another)) != DFS_OK)
        return status;
    (void)json_object_del(another->config, "node"); /* the certificate names it */
    (void)json_object_update_new(another->config,
                                 json_pack("{s:s+, s:s+}", "certificate", name, ".pem", "key", name, ".key"));
    return making_json(another->out, name, ".json", json_incref(another->config), &another->why);
}

/* dfs cluster auth ------------------------------------------------------------------------------------------------- */

static enum dfs_status make_auth(struct another *another, const char *address, const char *first)
{
    const enum dfs_status status = read_model(another, DFS_ROLE_AUTH, "auth.json");
    const struct copy copies[] = {{"ca", another->model.ca, "ca.pem", true, false},
                                  {"ca_key", another->model.ca_key, "ca.key", false, false},
                                  {}};
    struct dfs_daemon_config own;
    struct dfs_conf_error error;

    if (status != DFS_OK)
        return status;
    if (dfs_config_read(another->file.text, DFS_ROLE_AUTH, &own, &error) == DFS_OK &&
        dfs_stored_rank(&own).place != DFS_AUTH_FIRST) {
        dfs_why_set(&another->why,
                    "this host's auth server is a secondary; run this command on the host of the primary auth server");
        return DFS_BAD_CONFIG;
    }
    (void)json_object_update_new(another->config, json_pack("{s:s+, s:s}", "listen", making_wildcard(address),
                                                            strrchr(address, ':'), "follow", first));
    return write_files(another, copies);
}

static enum dfs_status run_auth(struct cli *cli, struct another *another)
{
    const char *out = another->out;
    char first[DFS_ADDRESS_TEXT_BYTES];
    char address[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = check_options(cli, another);

    if (status != DFS_OK || (status = cluster_take_address(cli, another->primary, first)) != DFS_OK)
        return status;
    if (cluster_address(cli->operands[0], 0, address, &another->why) != DFS_OK)
        return cli_bad_usage(cli, "auth: %s", another->why.text);
    status = make_auth(another, address, first);
    if (status != DFS_OK)
        return cli_fail("cluster auth", status, another->why.text);
    if (cli->json) {
        cli_print_json(json_pack("{s:s, s:s, s:s}", "directory", out, "address", address, "follow", first));
        return DFS_OK;
    }
    (void)printf("%s contains the files for the auth server %s, a secondary of %s.\n"
                 "The files include private keys. Copy the files to the new host, then delete them from this host.\n\n"
                 "  on the new host:          install -o dfs -g dfs -m 600 FILE... /etc/dfs\n"
                 "                            systemctl enable --now dfs-auth\n"
                 "  on all other hosts:       add %s to the \"auth\" setting in each configuration file and profile\n"
                 "  optional:                 if the new server should not issue certificates, delete its ca.key and "
                 "\"ca_key\" setting\n",
                 out, address, first, address);
    return DFS_OK;
}

/* dfs cluster metadata --------------------------------------------------------------------------------------------- */

/* The first metadata server knows the auth server beside it by a loopback address. Others find it at that host. */
static void name_auth(struct another *another)
{
    const char *auth = another->model.auth;
    const char *own = another->model.advertise;
    const char *port = strchr(auth, ':');
    const char *end = strrchr(own, ':');
    const bool is_loopback = strncmp(auth, "127.", 4) == 0 || strncmp(auth, "localhost:", 10) == 0;

    if (is_loopback && port != nullptr && end != nullptr)
        (void)json_object_set_new(another->config, "auth", json_sprintf("%.*s%s", (int)(end - own), own, port));
}

static enum dfs_status make_metadata(struct another *another, const char *address)
{
    const enum dfs_status status = read_model(another, DFS_ROLE_META, "meta.json");
    const struct control_config *model = &another->model;
    const struct copy copies[] = {
        {"ca", model->ca, "ca.pem", true, false},
        {"root_secret", model->root_secret, "root.secret", true, false},
        {"data_secrets", model->data_secrets, "data.secrets", true, true}, /* only sealed files need it */
        {"journal_ca", model->journal_ca, "journal-ca.pem", false, false},
        {"journal_certificate", model->journal_certificate, "journal.pem", false, false},
        {"journal_key", model->journal_key, "journal.key", false, false},
        {},
    };

    if (status != DFS_OK)
        return status;
    if (strcmp(model->journal, "etcd") != 0 || model->advertise[0] == '\0') {
        dfs_why_set(&another->why,
                    "multiple metadata servers require a journal in etcd, but this host's journal is local; "
                    "set \"journal\", \"journal_servers\" and \"advertise\", then run dfs-meta --move-journal etcd");
        return DFS_BAD_CONFIG;
    }
    name_auth(another);
    (void)json_object_del(another->config, "name");
    (void)json_object_set_new(another->config, "advertise", json_string(address));
    return write_files(another, copies);
}

static enum dfs_status run_metadata(struct cli *cli, struct another *another)
{
    const char *out = another->out;
    const char *typed = cli->operands[0];
    char address[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = check_options(cli, another);

    if (status != DFS_OK)
        return status;
    (void)snprintf(address, sizeof address, "%s%s", typed, strchr(typed, ':') == nullptr ? ":" DFS_PORT_META : "");
    status = make_metadata(another, address);
    if (status != DFS_OK)
        return cli_fail("cluster metadata", status, another->why.text);
    if (cli->json) {
        cli_print_json(json_pack("{s:s, s:s}", "directory", out, "address", address));
        return DFS_OK;
    }
    (void)printf("%s contains the files for the metadata server %s.\n"
                 "The files include secret keys. Copy the files to the new host, then delete them from this "
                 "host.\n\n"
                 "  on the new host:             install -o dfs -g dfs -m 600 FILE... /etc/dfs\n"
                 "                               systemctl enable --now dfs-meta\n"
                 "  on data hosts and clients:   add %s to the \"metadata\" setting in each configuration file and "
                 "profile\n",
                 out, address, address);
    return DFS_OK;
}

/* The command line ------------------------------------------------------------------------------------------------- */

#define OPTION_OUT CLI_TEXT(another, out, "out", 0, "DIR", "write the new server's files to this new directory")

static const struct cli_option metadata_options[] = {CLUSTER_CONFIG_DIR(another, config_dir), OPTION_OUT};
static const struct cli_option auth_options[] = {CLUSTER_ADDRESS(another, primary),
                                                 CLUSTER_CONFIG_DIR(another, config_dir), OPTION_OUT};

static void close_another(void *given)
{
    struct another *another = given;

    control_close_config(&another->model);
    json_decref(another->config);
}

CLI_COMMAND_WITH(cluster_metadata, run_metadata, another, metadata_options, .close = close_another,
                 .required = {"argument HOST"});
CLI_COMMAND_WITH(cluster_auth, run_auth, another, auth_options, .close = close_another, .required = {"argument HOST"});
