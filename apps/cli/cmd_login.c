/* dfs login, logout, whoami: the token and the certificate that it is bound to. */
#include "apps/cli/cli.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "core/auth/base64url.h"
#include "core/base/hex.h"
#include "core/base/mem.h"
#include "net_real/ca.h"
#include "net_real/ca_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A login needs only the auth server, so it does not wait longer for the metadata server. */
#define METADATA_WAIT_MS 5000

/* dfs login -------------------------------------------------------------------------------------------------------- */

enum { LOGIN_PASSWORD_FILE, LOGIN_AUTH, LOGIN_METADATA, LOGIN_CA, LOGIN_CLUSTER, LOGIN_FINGERPRINT, LOGIN_OPTIONS };

static const struct dfs_option login_list[] = {
    [LOGIN_PASSWORD_FILE] = {"password-file", 0, "FILE",
                             "read the password from the first line of FILE instead of prompting"},
    [LOGIN_AUTH] = {"auth", 0, "HOST:PORT[,...]", "auth servers to save in the profile"},
    [LOGIN_METADATA] = {"metadata", 0, "HOST:PORT[,...]", "metadata servers to save in the profile"},
    [LOGIN_CA] = {"ca", 0, "FILE", "the cluster's CA certificate, to save in the profile"},
    [LOGIN_CLUSTER] = {"cluster", 0, "HOST[:PORT]",
                       "fetch the CA certificate from this auth server, and save it in the profile;\n"
                       "the metadata server is assumed to be on the same host unless --metadata is given"},
    [LOGIN_FINGERPRINT] = {"fingerprint", 0, "HEX",
                           "with --cluster: the CA's fingerprint, as printed by dfs cluster init"},
    CLI_OPTIONS,
};

/* Writes the given addresses into the profile, and the CA: `ca` is its text, or NULL. A profile without a certificate gets its own, to which the tokens are
 * then bound. */
static enum dfs_status prepare_profile(const char *file, const char *const given[LOGIN_OPTIONS], const char *ca,
                                       const char *user)
{
    struct dfs_profile profile;
    struct dfs_conf_error error;
    struct dfs_cert cert = {NULL, NULL};
    struct dfs_why why;
    json_t *keys = json_object();
    enum dfs_status status = dfs_profile_read(file, &profile, &error);
    const bool has_certificate = status == DFS_OK && profile.certificate[0] != '\0';
    const bool is_new = status == DFS_NOT_FOUND;

    dfs_profile_close(&profile);
    if (status != DFS_OK && !(is_new && given[LOGIN_AUTH] != NULL && given[LOGIN_METADATA] != NULL &&
                              (given[LOGIN_CA] != NULL || ca != NULL))) {
        json_decref(keys);
        if (is_new)
            (void)fprintf(
                stderr,
                "dfs: login: profile %s does not exist; specify the cluster with --cluster HOST --fingerprint HEX, "
                "or with --auth HOST:PORT --metadata HOST:PORT --ca FILE\n",
                file);
        else
            (void)fprintf(stderr, "dfs: %s\n", error.text);
        return DFS_BAD_CONFIG;
    }
    if (given[LOGIN_AUTH] != NULL)
        (void)json_object_set_new(keys, "auth", json_string(given[LOGIN_AUTH]));
    if (given[LOGIN_METADATA] != NULL)
        (void)json_object_set_new(keys, "metadata", json_string(given[LOGIN_METADATA]));
    if (ca != NULL)
        (void)json_object_set_new(keys, "ca", json_string(ca));
    if (given[LOGIN_CA] != NULL) {
        char *path = dfs_path_absolute(given[LOGIN_CA]);

        (void)json_object_set_new(keys, "ca", json_string(path));
        dfs_free(path);
    }
    if (!has_certificate && dfs_cert_self_signed(user, &cert) == DFS_OK) {
        (void)json_object_set_new(keys, "certificate", json_string(cert.certificate));
        (void)json_object_set_new(keys, "key", json_string(cert.key));
        dfs_cert_close(&cert);
    }
    if (json_object_size(keys) == 0) {
        json_decref(keys);
        return DFS_OK;
    }
    status = dfs_profile_change(file, keys, &why);
    return status == DFS_OK ? DFS_OK : cli_fail("login", status, why.text);
}

/* Finds out addresses and CA of --cluster. The texts are the caller's, who frees `ca` with dfs_free. */
struct found {
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    char *ca;
};

static enum dfs_status find_cluster(const struct cli *cli, const char *given[LOGIN_OPTIONS], struct found *found)
{
    struct dfs_ca_fetched fetched = {.certificate = NULL};
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    struct dfs_why why;
    enum dfs_status status;

    if (given[LOGIN_CLUSTER] == NULL)
        return given[LOGIN_FINGERPRINT] == NULL ? DFS_OK : cli_bad_usage(cli, "--fingerprint requires --cluster HOST");
    if (given[LOGIN_FINGERPRINT] == NULL || !fingerprint_parse(given[LOGIN_FINGERPRINT], fingerprint))
        return cli_bad_usage(cli, "--cluster requires --fingerprint with the CA's fingerprint (64 hexadecimal digits); "
                                  "run dfs ca show on the auth server's host to see it");
    if (cluster_addresses(given[LOGIN_CLUSTER], 0, found->auth, &why) != DFS_OK ||
        cluster_addresses(given[LOGIN_CLUSTER], 1, found->metadata, &why) != DFS_OK)
        return cli_bad_usage(cli, "--cluster: %s", why.text);
    status = cluster_ca(found->auth, fingerprint, &fetched, &why);
    if (status != DFS_OK)
        return cli_fail("login", status, why.text);
    found->ca = fetched.certificate;
    if (given[LOGIN_AUTH] == NULL)
        given[LOGIN_AUTH] = found->auth;
    if (given[LOGIN_METADATA] == NULL)
        given[LOGIN_METADATA] = found->metadata;
    return DFS_OK;
}

/* When the login ends, unless it is used before: the second number of the credential, or the end of the token. */
static uint64_t login_end_ms(const struct dfs_profile *profile)
{
    const char *dot = strchr(profile->login, '.');

    return (dot != NULL ? strtoull(dot + 1, NULL, 10) : (uint64_t)profile->token_expires_s) * 1000;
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
    cli_session_start(session, &job, DFS_CLIENT_SPACE, NULL, take_seals, ret_seals);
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

enum dfs_status cli_login(int argc, char **argv)
{
    const char *given[LOGIN_OPTIONS] = {NULL};
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct cli_session session;
    struct cli cli;
    struct dfs_why why;
    struct found found = {.ca = NULL};
    struct dfs_address_list list;
    const char *user;
    char *file;
    char what[DFS_USER_BYTES_MAX + 16];
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "login", login_list, sizeof login_list / sizeof login_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        given[at] = cli.options.value;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, 1, "argument USER");
    if (rc != DFS_OK)
        return rc;
    user = cli.operands[0];
    if (user[0] == '\0' || strlen(user) > DFS_USER_BYTES_MAX)
        return cli_bad_usage(&cli, "the user name must be 1 to %d bytes long", DFS_USER_BYTES_MAX);
    if (given[LOGIN_AUTH] != NULL && dfs_address_list_read(given[LOGIN_AUTH], &list, &why) != DFS_OK)
        return cli_bad_usage(&cli, "--auth: %s", why.text);
    if (given[LOGIN_METADATA] != NULL && dfs_address_list_read(given[LOGIN_METADATA], &list, &why) != DFS_OK)
        return cli_bad_usage(&cli, "--metadata: %s", why.text);
    rc = find_cluster(&cli, given, &found);
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "LOGIN %s", user);
    file = dfs_profile_path(cli.profile);
    rc = prepare_profile(file, given, found.ca, user);
    dfs_free(file);
    dfs_free(found.ca);
    if (rc != DFS_OK)
        return rc;
    /* Before the session, which would take Ctrl-C for itself. */
    if (dfs_password_read(given[LOGIN_PASSWORD_FILE], "password: ", false, password, &why) != DFS_OK)
        return cli_bad_usage(&cli, "%s", why.text);
    rc = cli_session_open(&session, &cli, false, what);
    if (rc != DFS_OK) {
        dfs_wipe(password, sizeof password);
        return rc;
    }
    rc = cli_session_login(&session, user, password, what);
    dfs_wipe(password, sizeof password);
    if (rc == DFS_OK) {
        cli_session_keep_login(&session);
        rc = require_sealed(&session, what);
    }
    if (rc == DFS_OK && cli.json)
        cli_print_json(
            json_pack("{s:s, s:I}", "user", user, "expires_ms", (json_int_t)session.profile.token_expires_s * 1000));
    else if (rc == DFS_OK) {
        char until[CLI_TIME_BYTES];

        (void)printf("logged in as %s until %s\n", user, cli_time(login_end_ms(&session.profile), until));
    }
    cli_session_close(&session);
    return rc;
}

/* dfs logout ------------------------------------------------------------------------------------------------------- */

static const struct dfs_option common_list[] = {CLI_OPTIONS};

/* Reads options and profile of a command that only reads the profile; -1: go on. */
static enum dfs_status open_profile(struct cli *cli, const char *name, int argc, char **argv,
                                    struct dfs_profile *profile)
{
    struct dfs_conf_error error;
    char *file;
    enum dfs_status status;
    enum dfs_status rc;

    cli_options_init(cli, name, common_list, sizeof common_list / sizeof common_list[0]);
    if (cli_options_next(cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(cli, 0, 0, "nothing");
    if (rc != DFS_OK)
        return rc;
    file = dfs_profile_path(cli->profile);
    status = dfs_profile_read(file, profile, &error);
    dfs_free(file);
    if (status == DFS_OK)
        return DFS_OK;
    (void)fprintf(stderr, "dfs: %s\n", error.text);
    dfs_profile_close(profile);
    return DFS_BAD_CONFIG;
}

enum dfs_status cli_logout(int argc, char **argv)
{
    struct dfs_profile profile = {.file = NULL};
    struct cli cli;
    struct dfs_why why;
    enum dfs_status status;
    enum dfs_status rc = open_profile(&cli, "logout", argc, argv, &profile);

    if (rc != DFS_OK)
        return rc;
    /* Removes the password file from the profile too: the next command would otherwise log in again by itself. */
    status = dfs_profile_change(
        profile.file, json_pack("{s:n, s:n, s:n, s:n}", "token", "token_expires_s", "password_file", "login"), &why);
    rc = status == DFS_OK ? DFS_OK : cli_fail("logout", status, why.text);
    if (rc == DFS_OK)
        (void)printf("logged out%s%s; any copy of the token remains valid until it expires\n",
                     profile.user[0] != '\0' ? ": " : "", profile.user);
    dfs_profile_close(&profile);
    return rc;
}

/* dfs whoami ------------------------------------------------------------------------------------------------------- */

/* Reads the claims of a token without verifying it, for display. NULL: it is no JWT. */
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

static bool certificate_fingerprint(const struct dfs_profile *profile, char ret_hex[2 * DFS_FINGERPRINT_BYTES + 1])
{
    const struct dfs_real_pem pem = dfs_profile_pem(profile->certificate);
    uint8_t bytes[DFS_FINGERPRINT_BYTES];
    char *text = NULL;
    bool good;

    if (pem.text == NULL &&
        (pem.path == NULL || dfs_file_read(pem.path, DFS_TLS_FILE_BYTES_MAX, &text, NULL, NULL) != DFS_OK))
        return false;
    good = dfs_cert_fingerprint(pem.text != NULL ? pem.text : text, bytes) == DFS_OK;
    if (good)
        dfs_hex_encode(bytes, sizeof bytes, ret_hex);
    dfs_free(text);
    return good;
}

enum dfs_status cli_whoami(int argc, char **argv)
{
    struct dfs_profile profile = {.file = NULL};
    struct cli cli;
    char hex[2 * DFS_FINGERPRINT_BYTES + 1] = "";
    char until[CLI_TIME_BYTES];
    const char *user;
    const char *scope;
    json_t *claims;
    bool expired;
    enum dfs_status rc = open_profile(&cli, "whoami", argc, argv, &profile);

    if (rc != DFS_OK)
        return rc;
    claims = claims_of(profile.token);
    user = json_string_value(json_object_get(claims, "sub"));
    scope = json_string_value(json_object_get(claims, "scope"));
    expired = (uint64_t)profile.token_expires_s * DFS_SECONDS < dfs_real_wall();
    if (user == NULL) {
        rc = cli_fail("whoami", DFS_TOKEN_MISSING, "not logged in; log in with: dfs login USER");
    } else {
        (void)certificate_fingerprint(&profile, hex);
        rc = DFS_OK;
        if (cli.json)
            cli_print_json(json_pack("{s:s, s:s, s:I, s:b, s:s, s:s, s:s}", "user", user, "scope",
                                     scope != NULL ? scope : "", "expires_ms",
                                     (json_int_t)profile.token_expires_s * 1000, "expired", expired,
                                     "certificate_sha256", hex, "profile", profile.file, "metadata", profile.metadata));
        else
            (void)printf("%s, scope \"%s\", token %s %s\ncertificate %s\nprofile %s, metadata %s\n", user,
                         scope != NULL ? scope : "", expired ? "expired at" : "valid until",
                         cli_time((uint64_t)profile.token_expires_s * 1000, until), hex, profile.file,
                         profile.metadata);
    }
    json_decref(claims);
    dfs_profile_close(&profile);
    return rc;
}
