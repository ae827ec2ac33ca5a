#include "apps/cli/host/gateway.h"

#include "apps/cli/host/step.h"
#include "apps/cli/login.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/call.h"
#include "apps/common/daemon/probe.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "apps/common/setup/making.h"
#include "apps/common/setup/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONFIG_FILE "s3.json"
#define USER "dfs-s3"
#define STATE_DIR "/var/lib/dfs-s3"
#define LISTEN_DEFAULT "0.0.0.0:7480"
#define HTTP_DEFAULT "127.0.0.1:7490"

struct setup {
    const struct host_gateway *gateway;
    const char *account;
    const char *password;
    struct control_path state;
};

bool host_gateway_is_configured(const char *config_dir)
{
    return control_has(config_dir, CONFIG_FILE);
}

static enum dfs_status read_tls(const struct host_gateway *gateway, struct dfs_cert *ret_tls, struct dfs_why *ret_why)
{
    if (gateway->tls_certificate == NULL)
        return DFS_OK;
    const enum dfs_status status =
        dfs_file_read(gateway->tls_certificate, DFS_TLS_FILE_BYTES_MAX, &ret_tls->certificate, NULL, ret_why);

    if (status != DFS_OK)
        return status;
    return dfs_file_read(gateway->tls_key, DFS_TLS_FILE_BYTES_MAX, &ret_tls->key, NULL, ret_why);
}

static enum dfs_status check_tls(const struct host_gateway *gateway, struct dfs_why *ret_why)
{
    struct dfs_cert tls = {0};
    enum dfs_status status = read_tls(gateway, &tls, ret_why) == DFS_OK ? DFS_OK : DFS_BAD_USAGE;

    if (status == DFS_OK && tls.key != NULL &&
        (strstr(tls.certificate, "BEGIN CERTIFICATE") == NULL || strstr(tls.key, "PRIVATE KEY") == NULL)) {
        dfs_why_set(ret_why,
                    "--tls-certificate needs a certificate, and --tls-key its private key, both in PEM format");
        status = DFS_BAD_USAGE;
    }
    dfs_cert_close(&tls);
    return status;
}

enum dfs_status host_gateway_check(const struct host_gateway *gateway, struct dfs_why *ret_why)
{
    char *program = dfs_program_path("dfs-s3");
    const bool is_installed = access(program, X_OK) == 0;
    const char *domain = cli_given_or(gateway->domain, "");
    struct dfs_addr addr;

    dfs_free(program);
    if (!is_installed)
        dfs_why_set(ret_why, "this token is for a gateway, but dfs-s3 is not installed; install that package");
    else if ((gateway->tls_certificate == NULL) != (gateway->tls_key == NULL))
        dfs_why_set(ret_why, "--tls-certificate and --tls-key must be used together");
    else if (gateway->tls_certificate == NULL && !gateway->allows_http)
        dfs_why_set(ret_why, "a gateway needs --tls-certificate and --tls-key for HTTPS, or else --allow-http");
    else if (domain[strspn(domain, "abcdefghijklmnopqrstuvwxyz0123456789.-")] != '\0')
        dfs_why_set(ret_why, "--domain must be a lowercase host name without a port, such as s3.example.org");
    else if (gateway->listen == NULL || dfs_address_resolve(gateway->listen, &addr, ret_why) == DFS_OK)
        return check_tls(gateway, ret_why);
    return DFS_BAD_USAGE;
}

/* Runs as the gateway's user, so that no link in its directory can make root overwrite a file. */
static enum dfs_status write_state(void *ctx)
{
    const struct setup *setup = ctx;
    const char *const directories[] = {setup->state.text, NULL};
    const struct control_path profile = control_path(setup->state.text, "profile.json");
    const struct control_path password = control_path(setup->state.text, "password");
    struct cli_login login = {profile.text, setup->account, password.text, setup->gateway->cluster,
                              setup->gateway->fingerprint};
    struct dfs_cert tls = {0};
    struct dfs_why why;
    enum dfs_status status = read_tls(setup->gateway, &tls, &why);

    if (status == DFS_OK)
        status = strcmp(setup->state.text, STATE_DIR) == 0 ? service_become_user(USER, directories, &why)
                                                           : dfs_directory_make(setup->state.text, 0700, &why);
    if (status == DFS_OK && tls.key != NULL)
        status = making_cert(setup->state.text, "tls", &tls, &why);
    dfs_cert_close(&tls);
    if (status == DFS_OK)
        status = making_text(setup->state.text, "password", "", setup->password, &why);
    if (status != DFS_OK)
        return cli_fail("JOIN", status, why.text);
    const enum dfs_status rc = host_step(cli_login_step, &login);

    if (rc != DFS_OK) {
        (void)fprintf(stderr,
                      "dfs: join: if the account %s has another password, use a token for a new account: "
                      "dfs host token --gateway --account NAME\n",
                      setup->account);
        return rc;
    }
    /* A password does not expire while the gateway is switched off. */
    status = dfs_profile_change(
        profile.text,
        json_pack("{s:s, s:n, s:n, s:n}", "password_file", "password", "login", "token", "token_expires_s"), &why);
    return cli_report("JOIN", status, &why);
}

static json_t *config_of(const struct setup *setup)
{
    const struct host_gateway *gateway = setup->gateway;
    const char *listen = cli_given_or(gateway->listen, LISTEN_DEFAULT);
    json_t *config =
        json_pack("{s:s, s:s}", "listen", listen, "profile", control_path(setup->state.text, "profile.json").text);
    const unsigned http = neighbors_http_port(gateway->config_dir, neighbors_port_of(listen) + NEIGHBORS_HTTP_STEP);

    (void)json_object_set_new(config, "http", json_sprintf("127.0.0.1:%u", http));
    if (gateway->tls_certificate != NULL)
        (void)json_object_update_new(config, json_pack("{s:s, s:s}", "tls_certificate",
                                                       control_path(setup->state.text, "tls.pem").text, "tls_key",
                                                       control_path(setup->state.text, "tls.key").text));
    if (gateway->allows_http)
        (void)json_object_set_new(config, "allow_http", json_true());
    if (gateway->domain != NULL)
        (void)json_object_set_new(config, "domains", json_pack("[s]", gateway->domain));
    return config;
}

/* The directory may belong to the servers' user, so no link is followed. */
static enum dfs_status write_config(const struct setup *setup, struct dfs_why *ret_why)
{
    const char *directory = setup->gateway->config_dir;
    const struct control_path temporary = control_path(directory, CONFIG_FILE ".new");
    json_t *config = config_of(setup);

    (void)unlink(temporary.text);
    const int fd = open(temporary.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    const bool is_written = fd >= 0 && fchmod(fd, 0644) == 0 && json_dumpfd(config, fd, JSON_INDENT(2)) == 0 &&
                            write(fd, "\n", 1) == 1 && fsync(fd) == 0 &&
                            rename(temporary.text, control_path(directory, CONFIG_FILE).text) == 0;
    const enum dfs_status status = is_written ? DFS_OK : dfs_file_failed(temporary.text, errno, ret_why);

    if (fd >= 0)
        (void)close(fd);
    json_decref(config);
    return status == DFS_OK ? control_sync_directory(directory, ret_why) : status;
}

enum dfs_status host_gateway_configure(const struct host_gateway *gateway, const char *account, const char *password)
{
    char *directory = dfs_path_absolute(gateway->config_dir);
    struct setup setup = {gateway, account, password, control_path(directory, "s3")};
    struct dfs_why why;

    dfs_free(directory);
    /* The package creates that directory. */
    if (strcmp(gateway->config_dir, SERVICE_CONFIG_DIR) == 0 && dfs_directory_exists(STATE_DIR))
        (void)snprintf(setup.state.text, sizeof setup.state.text, STATE_DIR);
    const enum dfs_status rc = host_step(write_state, &setup);

    if (rc != DFS_OK)
        return rc;
    enum dfs_status status = dfs_directory_make(gateway->config_dir, 0755, &why);

    if (status == DFS_OK)
        status = write_config(&setup, &why);
    return cli_report("JOIN", status, &why);
}

char *host_gateway_profile(const char *config_dir)
{
    CONTROL_SCOPED(config) config = control_load_config(config_dir, CONFIG_FILE);

    return dfs_path_beside(control_path(config_dir, CONFIG_FILE).text,
                           config.profile[0] != '\0' ? config.profile : STATE_DIR "/profile.json");
}

bool host_gateway_answers(const char *config_dir, const char *path)
{
    CONTROL_SCOPED(config) config = control_load_config(config_dir, CONFIG_FILE);
    struct dfs_addr addr;
    const bool has_checks = dfs_address_resolve(cli_given_or(config.http, HTTP_DEFAULT), &addr, NULL) == DFS_OK;

    return !has_checks || dfs_probe_http(control_own_address(addr), path);
}
