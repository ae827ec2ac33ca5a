/* dfs ca: certificates of nodes, by hand or for a daemon whose certificate ends. */
#include "apps/cli/cli.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/common/setup/service.h"
#include "apps/common/auth/authority.h"
#include "apps/common/auth/ask_auth.h"
#include "apps/common/map_file.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/waiting.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PEM_FILE_BYTES_MAX (256 * 1024)

/* The options; nullptr: not given. */
struct given {
    const char *out;
    const char *node;
    const char *public_key;
    const char *config;
};

struct order {
    struct cli *cli;
    struct given given;
};

static char *join_texts(const char *first, const char *second)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s", first);
    dfs_conf_text_add(&text, "%s", second);
    return dfs_conf_text_take(&text);
}

static void wipe_free(char *text)
{
    if (text != NULL)
        dfs_wipe(text, strlen(text));
    dfs_free(text);
}

static void print_end(const struct order *order, const char *file, const char *certificate)
{
    char time[CLI_TIME_BYTES];
    uint64_t begin_s = 0;
    uint64_t end_s = 0;

    if (dfs_cert_dates(certificate, &begin_s, &end_s) != DFS_OK)
        return;
    if (order->cli->json)
        cli_print_json_line(json_pack("{s:s, s:I}", "file", file, "expires_ms", (json_int_t)end_s * 1000));
    else
        (void)printf("%s: valid until %s\n", file, cli_time(end_s * 1000, time));
}

/* dfs ca show ------------------------------------------------------------------------------------------------------ */

static enum dfs_status show(const struct order *order)
{
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    const char *file = order->cli->operands_count > 0 ? order->cli->operands[0] : SERVICE_CONFIG_DIR "/ca.pem";
    struct dfs_why why;
    char *text = NULL;
    enum dfs_status status = fingerprint_of_file(file, fingerprint, &why);

    if (status == DFS_OK)
        status = dfs_file_read(file, PEM_FILE_BYTES_MAX, &text, NULL, &why);
    if (status != DFS_OK)
        return cli_fail("ca show", status, why.text);
    if (order->cli->json)
        cli_print_json_line(json_pack("{s:s}", "fingerprint", fingerprint));
    else
        (void)printf("fingerprint %s\n", fingerprint);
    print_end(order, file, text);
    dfs_free(text);
    return DFS_OK;
}

/* dfs ca issue ----------------------------------------------------------------------------------------------------- */

static bool find_role(const char *name, enum dfs_role *ret_role)
{
    for (*ret_role = DFS_ROLE_AUTH; *ret_role <= DFS_ROLE_DATA; (*ret_role)++)
        if (strcmp(dfs_role_name(*ret_role), name) == 0)
            return true;
    return false;
}

/* Adds the CA to a certificate of auth, which shows it to hosts that know only its fingerprint. */
static enum dfs_status show_ca(const struct dfs_daemon_config *auth, char **certificate, struct dfs_why *ret_why)
{
    char *alone = *certificate;
    char *ca = NULL;
    const enum dfs_status status = dfs_file_read(auth->ca, PEM_FILE_BYTES_MAX, &ca, NULL, ret_why);

    if (status == DFS_OK) {
        *certificate = join_texts(alone, ca);
        dfs_free(alone);
    }
    dfs_free(ca);
    return status;
}

/* Signs for a new key, or for that of --public-key. */
static enum dfs_status sign(const struct order *order, const struct dfs_daemon_config *auth, enum dfs_role role,
                            const struct dfs_id *node, char **ret_text, struct dfs_why *ret_why)
{
    const char *file = order->given.public_key;
    struct dfs_cert ca = {NULL, NULL};
    struct dfs_cert own = {NULL, NULL};
    char *public_key = NULL;
    char *certificate = NULL;
    enum dfs_status status = dfs_authority_read(auth, &ca, ret_why);

    if (status == DFS_OK && file != NULL)
        status = dfs_file_read(file, PEM_FILE_BYTES_MAX, &public_key, NULL, ret_why);
    else if (status == DFS_OK && (status = dfs_cert_self_signed("dfs", &own)) == DFS_OK)
        public_key = dfs_cert_public_key(own.key);
    if (status == DFS_OK) {
        status = dfs_ca_sign(&ca, public_key, role, &auth->cluster, node, dfs_authority_lifetime_s(auth), &certificate);
        if (status != DFS_OK)
            dfs_why_set(ret_why, "%s (%s)",
                        status == DFS_BAD_REQUEST ? "the public key must be a P-256 key in PEM format"
                                                  : "the CA's private key does not match the CA certificate",
                        dfs_ca_reason());
    }
    if (status == DFS_OK && role == DFS_ROLE_AUTH)
        status = show_ca(auth, &certificate, ret_why);
    if (status == DFS_OK)
        *ret_text = join_texts(certificate, own.key != NULL ? own.key : "");
    dfs_free(certificate);
    dfs_free(public_key);
    dfs_cert_close(&own);
    dfs_cert_close(&ca);
    return status;
}

static enum dfs_status issue(const struct order *order)
{
    const char *config_file = order->given.config != NULL ? order->given.config : SERVICE_CONFIG_DIR "/auth.json";
    struct dfs_daemon_config *auth = dfs_alloc_zero(sizeof *auth);
    struct dfs_id node = making_id();
    struct dfs_conf_error error;
    struct dfs_why why = {.text = ""};
    enum dfs_role role = DFS_ROLE_DATA;
    enum dfs_status status = DFS_OK;
    char *text = NULL;

    if (!find_role(order->cli->operands_count > 0 ? order->cli->operands[0] : "", &role)) {
        dfs_free(auth);
        return cli_bad_usage(order->cli, "specify the kind of server that the certificate is for: data, meta or auth");
    }
    if (order->given.out == NULL || (order->given.node != NULL && !dfs_id_parse(order->given.node, &node))) {
        dfs_free(auth);
        return cli_bad_usage(order->cli, order->given.out == NULL ? "missing option --out FILE"
                                                                  : "--node must be the UUID of a server");
    }
    if (dfs_config_read(config_file, DFS_ROLE_AUTH, auth, &error) != DFS_OK) {
        dfs_why_set(&why, "%s", error.text);
        status = DFS_BAD_CONFIG;
    }
    if (status == DFS_OK)
        status = dfs_config_identify(auth, DFS_ROLE_AUTH, &why);
    if (status == DFS_OK)
        status = sign(order, auth, role, &node, &text, &why);
    if (status == DFS_OK)
        status = dfs_file_write(order->given.out, text, strlen(text), 0600, &why);
    if (status == DFS_OK)
        print_end(order, order->given.out, text);
    wipe_free(text);
    dfs_free(auth);
    return status == DFS_OK ? DFS_OK : cli_fail("ca issue", status, why.text);
}

/* dfs ca renew ----------------------------------------------------------------------------------------------------- */

/* Finds the role whose configuration this is: keys and certificate must fit. */
static enum dfs_status read_any(const char *file, struct dfs_daemon_config *config, enum dfs_role *ret_role,
                                struct dfs_why *ret_why)
{
    struct dfs_conf_error error = {.text = ""};

    for (*ret_role = DFS_ROLE_AUTH; *ret_role <= DFS_ROLE_DATA; (*ret_role)++) {
        if (dfs_config_read(file, *ret_role, config, &error) != DFS_OK)
            dfs_why_set(ret_why, "%s", error.text);
        else if (dfs_config_identify(config, *ret_role, ret_why) == DFS_OK)
            return DFS_OK;
    }
    return DFS_BAD_CONFIG;
}

static bool is_valid_now(const char *certificate)
{
    struct dfs_cert_life life;

    return dfs_cert_life(certificate, &life) == DFS_OK && dfs_cert_is_valid_at(&life, dfs_real_wall() / DFS_SECONDS);
}

/*
 * No auth server accepts a metadata server's certificate that is outside its dates, because an old key would then give
 * access to all metadata. A control host has the CA key itself. false: this is another case.
 */
static bool read_own_auth(const char *file, const struct dfs_daemon_config *meta, struct dfs_daemon_config *ret_auth)
{
    char *path = dfs_path_beside(file, "auth.json");
    char *certificate = NULL;
    struct dfs_conf_error error;
    struct dfs_why why;
    const bool found = dfs_file_read(meta->certificate, PEM_FILE_BYTES_MAX, &certificate, NULL, NULL) == DFS_OK &&
                       !is_valid_now(certificate) && dfs_config_read(path, DFS_ROLE_AUTH, ret_auth, &error) == DFS_OK &&
                       dfs_config_identify(ret_auth, DFS_ROLE_AUTH, &why) == DFS_OK &&
                       dfs_id_equal(&ret_auth->cluster, &meta->cluster) && ret_auth->ca_key[0] != '\0';

    wipe_free(certificate);
    dfs_free(path);
    return found;
}

/* Gets the next certificate. It is signed here if `signer` has the CA's key; otherwise an auth server is asked. */
static enum dfs_status next_certificate(const struct dfs_daemon_config *config, enum dfs_role role,
                                        const struct dfs_daemon_config *signer, const char *public_key,
                                        char **ret_certificate, struct dfs_why *ret_why)
{
    const struct dfs_auth_authority authority = dfs_authority_of(signer);
    struct dfs_auth_at at = {
        .ca = {.path = config->ca}, .certificate = {.path = config->certificate}, .key = {.path = config->key}};
    struct dfs_enrolled enrolled = {.certificate = NULL};
    enum dfs_status status;

    if (role == DFS_ROLE_AUTH && authority.issue == NULL && config->follow[0] == '\0') {
        dfs_why_set(
            ret_why,
            "cannot renew the auth server's certificate: its configuration has no \"ca_key\" (the CA's private key)");
        return DFS_BAD_CONFIG;
    }
    if (authority.issue != NULL) {
        uint64_t expires_s;

        dfs_why_set(ret_why, "cannot sign the certificate; check that \"ca_key\" is the private key of the CA");
        enrolled.certificate = dfs_alloc_zero(DFS_CERTIFICATE_BYTES_MAX + 1);
        status = authority.issue(authority.ctx, public_key, role, &config->node, (struct dfs_tenure){0},
                                 enrolled.certificate, &expires_s);
    } else {
        at.servers = role == DFS_ROLE_AUTH ? config->follow : config->auth;
        struct dfs_waiting *waiting = dfs_waiting_start("dfs: waiting for the auth server at %s", at.servers);

        status = dfs_enroll(&at, "", "", public_key, &enrolled, ret_why);
        dfs_waiting_stop(waiting);
    }
    if (status == DFS_OK && !is_valid_now(enrolled.certificate)) {
        dfs_why_set(ret_why, "the new certificate is not valid by this host's clock, so the old one was kept; "
                             "check the clocks of this host and of the auth server");
        status = DFS_REFUSED;
    }
    if (status == DFS_OK && role == DFS_ROLE_AUTH)
        status = show_ca(config, &enrolled.certificate, ret_why);
    if (status == DFS_OK)
        *ret_certificate = enrolled.certificate;
    else
        dfs_free(enrolled.certificate);
    return status;
}

/* One file for both is replaced at once. Of two, the key comes first: a daemon that starts in between is told so. */
static enum dfs_status replace(const struct dfs_daemon_config *config, const char *certificate, const char *key,
                               struct dfs_why *ret_why)
{
    const bool is_one = strcmp(config->certificate, config->key) == 0;
    char *text = join_texts(certificate, is_one ? key : "");
    enum dfs_status status = is_one ? DFS_OK : dfs_file_write(config->key, key, strlen(key), 0600, ret_why);

    if (status == DFS_OK)
        status = dfs_file_write(config->certificate, text, strlen(text), 0600, ret_why);
    wipe_free(text);
    return status;
}

static enum dfs_status renew_one(const struct order *order, const char *file)
{
    struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
    struct dfs_cert own = {NULL, NULL};
    struct dfs_why why = {.text = ""};
    enum dfs_role role;
    char *certificate = NULL;
    char *public_key = NULL;
    enum dfs_status status = read_any(file, config, &role, &why);

    if (status == DFS_OK)
        status = dfs_become_owner(config->certificate, config->key, &why);
    if (status == DFS_OK)
        status = dfs_cert_self_signed("dfs", &own);
    if (status == DFS_OK) {
        struct dfs_daemon_config *auth = dfs_alloc_zero(sizeof *auth);
        const bool signs_here = role == DFS_ROLE_META && read_own_auth(file, config, auth);

        dfs_map_file_extend_auth(file, config);
        public_key = dfs_cert_public_key(own.key);
        status = next_certificate(config, role, signs_here ? auth : config, public_key, &certificate, &why);
        dfs_free(auth);
    }
    if (status == DFS_OK)
        status = replace(config, certificate, own.key, &why);
    if (status == DFS_OK)
        print_end(order, config->certificate, certificate);
    dfs_free(certificate);
    dfs_free(public_key);
    dfs_cert_close(&own);
    dfs_free(config);
    return status == DFS_OK ? DFS_OK : cli_fail("ca renew", status, why.text);
}

static enum dfs_status renew(struct cli *cli)
{
    enum dfs_status status = DFS_OK;

    for (int i = 0; i < cli->operands_count; i++)
        status = cli_worse(status, renew_one(&(struct order){.cli = cli}, cli->operands[i]));
    return status;
}

/* dfs ca list ------------------------------------------------------------------------------------------------------ */

/* Data servers with the end of their certificates, as metadata sees them on its connections. */
static enum dfs_status list(const struct order *order)
{
    struct cli *cli = order->cli;
    CLI_SCOPED(cli_servers) servers = {};
    enum dfs_status status;

    if (order->given.config != nullptr) {
        DFS_OWNED char *directory = dfs_path_beside(order->given.config, ".");

        status = cli_host_session_begin(directory, 0, "CERTIFICATES", &cli->session);
    } else {
        status = cli_connect(cli, "CERTIFICATES");
    }
    if (status == DFS_OK)
        status = cli_servers_fetch(&cli->session, "CERTIFICATES", &servers);
    if (status != DFS_OK)
        return status;
    if (cli->json) {
        cli_print_json(cli_servers_json(&servers));
        return DFS_OK;
    }
    for (size_t i = 0; i < servers.count; i++) {
        const struct dfs_w_server *record = servers.at[i].record;
        char end[CLI_TIME_BYTES];

        (void)printf("%-22s  %-11s  certificate valid until %s\n", cli_label_of(&servers, &record->node).text,
                     dfs_node_state_name((enum dfs_node_state)record->state),
                     cli_time(record->certificate_ends_ms, end));
    }
    return DFS_OK;
}

/* The command line ------------------------------------------------------------------------------------------------- */

#define OPTION_CONFIG \
    CLI_TEXT(order, given.config, "config", 'c', "FILE", \
             "this control host's auth.json; to issue, the default is " SERVICE_CONFIG_DIR "/auth.json.\n" \
             "To list, the host's certificate then replaces a login")

static const struct cli_option list_options[] = {
    OPTION_CONFIG,
};

static const struct cli_option issue_options[] = {
    CLI_TEXT(order, given.out, "out", 0, "FILE", "write the certificate and its private key to this new file"),
    CLI_TEXT(order, given.node, "node", 0, "ID", "the ID of an existing server; default: a new ID"),
    CLI_TEXT(order, given.public_key, "public-key", 0, "FILE",
             "sign this public key (PEM) instead of generating a key pair"),
    OPTION_CONFIG,
};

static enum dfs_status run_list(struct cli *cli, struct order *order)
{
    order->cli = cli;
    return list(order);
}

static enum dfs_status run_issue(struct cli *cli, struct order *order)
{
    order->cli = cli;
    return issue(order);
}

static enum dfs_status run_show(struct cli *cli)
{
    return show(&(struct order){.cli = cli});
}

CLI_COMMAND_WITH(ca_list, run_list, order, list_options);
CLI_COMMAND(ca_renew, renew, .required = {"argument CONFIG, such as " SERVICE_CONFIG_DIR "/meta.json"},
            .optional = CLI_ANY);
CLI_COMMAND_WITH(ca_issue, run_issue, order, issue_options, .optional = 1);
CLI_COMMAND(ca_show, run_show, .optional = 1);
