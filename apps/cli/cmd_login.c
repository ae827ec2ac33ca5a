/* dfs login, logout, whoami: the token and the certificate that it is bound to. */
#include "apps/cli/calls.h"
#include "apps/cli/login.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "core/auth/base64url.h"
#include "core/base/hex.h"
#include "net_real/ca.h"
#include "net_real/ca_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A login needs only the auth server, so it does not wait longer for the metadata server. */
#define METADATA_WAIT_MS 5000

/* dfs login -------------------------------------------------------------------------------------------------------- */

struct login {
    const char *password_file, *auth, *metadata, *ca_file, *cluster, *fingerprint;

    /* What --cluster has found. */
    char found_auth[DFS_ADDRESS_LIST_BYTES];
    char found_metadata[DFS_ADDRESS_LIST_BYTES];
    char *found_ca; /* its text, for dfs_free */
};

static const struct cli_option login_options[] = {
    CLI_TEXT(login, password_file, "password-file", 0, "FILE",
             "read the password from the first line of FILE instead of prompting"),
    CLI_TEXT(login, auth, "auth", 0, "HOST:PORT[,...]", "auth servers to save in the profile"),
    CLI_TEXT(login, metadata, "metadata", 0, "HOST:PORT[,...]", "metadata servers to save in the profile"),
    CLI_TEXT(login, ca_file, "ca", 0, "FILE", "the cluster's CA certificate, to save in the profile"),
    CLI_TEXT(login, cluster, "cluster", 0, "HOST[:PORT]",
             "fetch the CA certificate from this auth server, and save it in the profile;\n"
             "the metadata server is assumed to be on the same host unless --metadata is given"),
    CLI_TEXT(login, fingerprint, "fingerprint", 0, "HEX",
             "with --cluster: the CA's fingerprint, as printed by dfs cluster init"),
};

/* The keys of the profile that the options set. */
static json_t *keys_of(const struct login *given)
{
    json_t *keys = json_object();

    if (given->auth != nullptr)
        (void)json_object_set_new(keys, "auth", json_string(given->auth));
    if (given->metadata != nullptr)
        (void)json_object_set_new(keys, "metadata", json_string(given->metadata));
    if (given->found_ca != nullptr)
        (void)json_object_set_new(keys, "ca", json_string(given->found_ca));
    if (given->ca_file != nullptr) {
        DFS_OWNED char *path = dfs_path_absolute(given->ca_file);

        (void)json_object_set_new(keys, "ca", json_string(path));
    }
    return keys;
}

/* A profile without a certificate gets its own, to which the tokens are then bound. */
static enum dfs_status prepare_profile(const struct cli *cli, const struct login *given, const char *user)
{
    DFS_OWNED char *file = dfs_profile_path(cli->profile);
    struct dfs_profile profile;
    struct dfs_conf_error error;
    struct dfs_cert cert = {};
    struct dfs_why why;
    enum dfs_status status = dfs_profile_read(file, &profile, &error);
    const bool has_certificate = status == DFS_OK && profile.certificate[0] != '\0';
    const bool has_ca = given->ca_file != nullptr || given->found_ca != nullptr;
    const bool names_cluster = given->auth != nullptr && given->metadata != nullptr && has_ca;

    dfs_profile_close(&profile);
    if (status == DFS_NOT_FOUND && !names_cluster) {
        (void)fprintf(
            stderr,
            "dfs: login: profile %s does not exist; specify the cluster with --cluster HOST --fingerprint HEX, "
            "or with --auth HOST:PORT --metadata HOST:PORT --ca FILE\n",
            file);
        return DFS_BAD_CONFIG;
    }
    if (status != DFS_OK && status != DFS_NOT_FOUND) {
        (void)fprintf(stderr, "dfs: %s\n", error.text);
        return DFS_BAD_CONFIG;
    }
    json_auto_t *keys = keys_of(given);

    if (!has_certificate && dfs_cert_self_signed(user, &cert) == DFS_OK) {
        (void)json_object_set_new(keys, "certificate", json_string(cert.certificate));
        (void)json_object_set_new(keys, "key", json_string(cert.key));
        dfs_cert_close(&cert);
    }
    if (json_object_size(keys) == 0)
        return DFS_OK;
    status = dfs_profile_change(file, json_incref(keys), &why);
    if (status != DFS_OK)
        return cli_fail("login", status, why.text);
    return DFS_OK;
}

/* Fetches the CA of --cluster, and fills in the addresses that were not given. */
static enum dfs_status find_cluster(const struct cli *cli, struct login *given)
{
    struct dfs_ca_fetched fetched = {};
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    struct dfs_why why;

    if (given->cluster == nullptr && given->fingerprint != nullptr)
        return cli_bad_usage(cli, "--fingerprint requires --cluster HOST");
    if (given->cluster == nullptr)
        return DFS_OK;
    if (given->fingerprint == nullptr || !fingerprint_parse(given->fingerprint, fingerprint))
        return cli_bad_usage(cli, "--cluster requires --fingerprint with the CA's fingerprint (64 hexadecimal digits); "
                                  "run dfs ca show on the auth server's host to see it");
    if (cluster_addresses(given->cluster, 0, given->found_auth, &why) != DFS_OK ||
        cluster_addresses(given->cluster, 1, given->found_metadata, &why) != DFS_OK)
        return cli_bad_usage(cli, "--cluster: %s", why.text);
    const enum dfs_status status = cluster_ca(given->found_auth, fingerprint, &fetched, &why);

    if (status != DFS_OK)
        return cli_fail("login", status, why.text);
    given->found_ca = fetched.certificate;
    if (given->auth == nullptr)
        given->auth = given->found_auth;
    if (given->metadata == nullptr)
        given->metadata = given->found_metadata;
    return DFS_OK;
}

/* When the login ends, unless it is used before: the second number of the credential, or the end of the token. */
static uint64_t login_end_ms(const struct dfs_profile *profile)
{
    const char *dot = strchr(profile->login, '.');

    return (dot != nullptr ? strtoull(dot + 1, nullptr, 10) : (uint64_t)profile->token_expires_s) * 1000;
}

static void take_seals(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_space_done *space = result->message;
    bool *seals = ctx;

    *seals = result->status == DFS_OK && result->number == DFS_MSG_SPACE_DONE && space->seals != 0;
}

/* Asks the metadata server whether it has files encrypted. false: it did not answer. */
static bool ask_seals(struct cli_session *session, bool *ret_seals)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), METADATA_WAIT_MS * DFS_MILLISECONDS);
    struct cli_job job;

    session->quiet = true;
    cli_session_start(session, &job, DFS_CLIENT_SPACE, nullptr, take_seals, ret_seals);
    while (!job.is_done && session->interrupts == 0 && dfs_real_mono() < until)
        cli_session_poll(session, METADATA_WAIT_MS / 20);
    if (!job.is_done)
        dfs_cancel(session->dfs, job.id);
    cli_session_wait(session, &job);
    session->quiet = false;
    return job.result.fault.status == DFS_OK;
}

/* Sets "require_sealed" in a sealed cluster. An existing value is never changed: false is the user's choice, and true
 * must outlast a metadata server that has lost its setting. */
static enum dfs_status require_sealed(struct cli_session *session, const char *what)
{
    struct dfs_why why;
    bool seals = false;

    if (session->profile.has_require_sealed)
        return DFS_OK;
    if (!ask_seals(session, &seals))
        (void)fprintf(
            stderr,
            "dfs: warning: could not ask the metadata server whether this cluster encrypts files on the client. To "
            "make sure that no file is stored unencrypted, log in again later, or set \"require_sealed\": true in %s\n",
            session->profile.file);
    if (seals && dfs_profile_change(session->profile.file, json_pack("{s:b}", "require_sealed", 1), &why) != DFS_OK)
        return cli_fail(what, DFS_IO, why.text);
    return DFS_OK;
}

static enum dfs_status send_password(struct cli *cli, const char *password_file, const char *user)
{
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    char what[DFS_USER_BYTES_MAX + 16];
    struct dfs_why why;

    (void)snprintf(what, sizeof what, "LOGIN %s", user);
    /* This precedes the session, which would take Ctrl-C for itself. */
    if (dfs_password_read(password_file, "password: ", false, password, &why) != DFS_OK)
        return cli_bad_usage(cli, "%s", why.text);
    enum dfs_status status = cli_session_open(&cli->session, cli, false, what);

    if (status == DFS_OK)
        status = cli_session_login(&cli->session, user, password, what);
    dfs_wipe(password, sizeof password);
    if (status != DFS_OK)
        return status;
    cli_session_keep_login(&cli->session);
    return require_sealed(&cli->session, what);
}

static enum dfs_status sign_in(struct cli *cli, struct login *given, const char *user)
{
    enum dfs_status status = find_cluster(cli, given);

    if (status == DFS_OK)
        status = prepare_profile(cli, given, user);
    dfs_free(given->found_ca);
    if (status != DFS_OK)
        return status;
    return send_password(cli, given->password_file, user);
}

enum dfs_status cli_login_step(void *login)
{
    const struct cli_login *asked = login;
    struct login given = {
        .password_file = asked->password_file, .cluster = asked->cluster, .fingerprint = asked->fingerprint};
    struct cli cli = {.command = cli_find("login"), .profile = asked->profile};

    cli_running()->command = cli.command;
    const enum dfs_status status = sign_in(&cli, &given, asked->user);

    cli_session_close(&cli.session);
    return status;
}

static enum dfs_status log_in(struct cli *cli, struct login *given)
{
    const char *user = cli->operands[0];
    const struct dfs_profile *profile = &cli->session.profile;
    struct dfs_address_list list;
    struct dfs_why why;
    char until[CLI_TIME_BYTES];

    if (user[0] == '\0' || strlen(user) > DFS_USER_BYTES_MAX)
        return cli_bad_usage(cli, "the user name must be 1 to %d bytes long", DFS_USER_BYTES_MAX);
    if (given->auth != nullptr && dfs_address_list_read(given->auth, &list, &why) != DFS_OK)
        return cli_bad_usage(cli, "--auth: %s", why.text);
    if (given->metadata != nullptr && dfs_address_list_read(given->metadata, &list, &why) != DFS_OK)
        return cli_bad_usage(cli, "--metadata: %s", why.text);
    const enum dfs_status status = sign_in(cli, given, user);

    if (status == DFS_OK && cli->json)
        cli_print_json(
            json_pack("{s:s, s:I}", "user", user, "expires_ms", (json_int_t)profile->token_expires_s * 1000));
    else if (status == DFS_OK)
        (void)printf("logged in as %s until %s\n", user, cli_time(login_end_ms(profile), until));
    return status;
}

CLI_COMMAND_WITH(login, log_in, login, login_options, .required = {"argument USER"});

/* dfs logout ------------------------------------------------------------------------------------------------------- */

/* Reads only the profile of cli->session, which the driver closes. */
static enum dfs_status read_profile(struct cli *cli)
{
    DFS_OWNED char *file = dfs_profile_path(cli->profile);
    struct dfs_conf_error error;

    if (dfs_profile_read(file, &cli->session.profile, &error) == DFS_OK)
        return DFS_OK;
    (void)fprintf(stderr, "dfs: %s\n", error.text);
    return DFS_BAD_CONFIG;
}

static enum dfs_status log_out(struct cli *cli)
{
    const struct dfs_profile *profile = &cli->session.profile;
    struct dfs_why why;
    enum dfs_status status = read_profile(cli);

    if (status != DFS_OK)
        return status;
    /* Removes the password file from the profile too: the next command would otherwise log in again by itself. */
    status = dfs_profile_change(
        profile->file, json_pack("{s:n, s:n, s:n, s:n}", "token", "token_expires_s", "password_file", "login"), &why);
    if (status != DFS_OK)
        return cli_fail("logout", status, why.text);
    (void)printf("logged out%s%s; any copy of the token remains valid until it expires\n",
                 profile->user[0] != '\0' ? ": " : "", profile->user);
    return DFS_OK;
}

CLI_COMMAND(logout, log_out);

/* dfs whoami ------------------------------------------------------------------------------------------------------- */

/* Reads the claims of a token without verifying it, for display. nullptr: it is no JWT. */
static json_t *claims_of(const char *token)
{
    const char *dot = strchr(token, '.');
    uint8_t text[DFS_TOKEN_BYTES_MAX];

    if (dot == nullptr)
        return nullptr;
    const size_t chars = strcspn(dot + 1, ".");

    if (chars > sizeof text || !dfs_base64url_decode(dot + 1, chars, text))
        return nullptr;
    return json_loadb((const char *)text, chars * 3 / 4, 0, nullptr);
}

/* Leaves `ret_hex` as it is if the certificate cannot be read. */
static void certificate_fingerprint(const struct dfs_profile *profile, char ret_hex[2 * DFS_FINGERPRINT_BYTES + 1])
{
    const struct dfs_real_pem pem = dfs_profile_pem(profile->certificate);
    uint8_t bytes[DFS_FINGERPRINT_BYTES];
    DFS_OWNED char *read = nullptr;
    const char *text = pem.text;

    if (text == nullptr && pem.path != nullptr &&
        dfs_file_read(pem.path, DFS_TLS_FILE_BYTES_MAX, &read, nullptr, nullptr) == DFS_OK)
        text = read;
    if (text != nullptr && dfs_cert_fingerprint(text, bytes) == DFS_OK)
        dfs_hex_encode(bytes, sizeof bytes, ret_hex);
}

static enum dfs_status show_user(struct cli *cli)
{
    const struct dfs_profile *profile = &cli->session.profile;
    char hex[2 * DFS_FINGERPRINT_BYTES + 1] = "";
    char until[CLI_TIME_BYTES];
    const enum dfs_status status = read_profile(cli);

    if (status != DFS_OK)
        return status;
    json_auto_t *claims = claims_of(profile->token);
    const char *user = json_string_value(json_object_get(claims, "sub"));
    const char *scope = json_string_value(json_object_get(claims, "scope"));
    const uint64_t expires_ms = (uint64_t)profile->token_expires_s * 1000;
    const bool expired = expires_ms * DFS_MILLISECONDS < dfs_real_wall();

    if (user == nullptr)
        return cli_fail("whoami", DFS_TOKEN_MISSING, "not logged in; log in with: dfs login USER");
    if (scope == nullptr)
        scope = "";
    certificate_fingerprint(profile, hex);
    if (cli->json)
        cli_print_json(json_pack("{s:s, s:s, s:o, s:b, s:s, s:s, s:s}", "user", user, "scope", scope, "expires_ms",
                                 cli_json_number(expires_ms), "expired", expired, "certificate_sha256", hex, "profile",
                                 profile->file, "metadata", profile->metadata));
    else
        (void)printf("%s, scope \"%s\", token %s %s\ncertificate %s\nprofile %s, metadata %s\n", user, scope,
                     expired ? "expired at" : "valid until", cli_time(expires_ms, until), hex, profile->file,
                     profile->metadata);
    return DFS_OK;
}

CLI_COMMAND(whoami, show_user);
