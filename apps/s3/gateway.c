#include "apps/s3/gateway.h"

#include "apps/common/daemon/http.h"
#include "apps/common/daemon/monitor.h"
#include "apps/common/daemon/notify.h"
#include "apps/common/daemon/rehearsal.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "apps/common/os/owner.h"
#include "apps/lib/account.h"
#include "apps/s3/config.h"
#include "apps/s3/reporter.h"
#include "apps/s3/rehearsal.h"
#include "apps/s3/server.h"
#include "apps/s3/tls.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

/* Unless the profile says otherwise. One client serves all requests of an account. */
#define PARALLEL_DEFAULT 64
/* Clients such as boto3 wait 60 s for a response, and should get 503 before that. */
#define GIVE_UP_DEFAULT_NS (40 * DFS_SECONDS)
/* Hashing is most of an upload's work, so threads are used even on two CPUs. */
#define IO_THREADS_MIN 2u

/* Beside the connections of S3 clients: those to the cluster and for monitoring. */
#define DESCRIPTORS_WANTED (UINT64_C(4) * SERVER_CONNECTIONS_MAX)

/* A normal start takes less; only then is it worth a warning that the gateway cannot serve yet. */
#define QUIET_START_NS (2 * DFS_SECONDS)

struct gateway {
    const struct gateway_options *options;
    struct gateway_config config;
    struct dfs_addr listen;
    struct dfs_addr monitor_addr;
    struct dfs_real *real;
    struct dfs_s3 *s3;
    struct server *server;
    struct dfs_http *monitor;
    struct reporter *reporter;
    struct gateway_rehearsal *rehearsal;
    dfs_time_ns started;
    bool was_ready;
    char trouble[DFS_WORDS_BYTES_MAX]; /* as last logged; "": none */
    dfs_time_ns drain_until;           /* 0: it is not stopping */
    bool has_stopped;
};

/* Returns the exit code. */
static int refuse(const struct gateway *gateway, enum dfs_status status, const char *key, const char *words)
{
    (void)fprintf(stderr, "%s: key \"%s\": %s\n", gateway->options->config_file, key, words);
    return dfs_status_exit_code(status);
}

/* Monitoring ------------------------------------------------------------------------------------------------------- */

static bool is_ready(const void *ctx)
{
    const struct gateway *gateway = ctx;
    bool is_final;

    return dfs_s3_trouble(gateway->s3, &is_final) == NULL;
}

static void metrics(const void *ctx, dfs_daemon_emit emit, void *emit_ctx)
{
    const struct gateway *gateway = ctx;

    emit(emit_ctx, "dfs_s3_ready", "1 if the gateway can serve requests.", is_ready(gateway));
    dfs_s3_metrics(gateway->s3, emit, emit_ctx);
    server_metrics(gateway->server, emit, emit_ctx);
}

static void answer_monitor(void *ctx, struct dfs_ask *ask, const char *line)
{
    static const struct dfs_daemon_role role = {.metric_prefix = "dfs_s3_", .is_ready = is_ready, .metrics = metrics};
    struct gateway *gateway = ctx;
    const struct dfs_monitored monitored = {.role = &role,
                                            .real = gateway->real,
                                            .machine = gateway->has_stopped ? NULL : gateway,
                                            .stopping = gateway->drain_until != 0};

    dfs_monitor_answer(&monitored, ask, line);
}

/* Logs changes of readiness. false: the gateway will never be able to serve. */
static bool check_trouble(struct gateway *gateway)
{
    bool is_final = false;
    const char *trouble = dfs_s3_trouble(gateway->s3, &is_final);

    if (trouble == NULL) {
        if (!gateway->was_ready || gateway->trouble[0] != '\0')
            dfs_log(DFS_LOG_INFO, "ready", "serving requests");
        if (!gateway->was_ready)
            dfs_notify("READY=1");
        gateway->was_ready = true;
        gateway->trouble[0] = '\0';
        return true;
    }
    if (is_final) {
        dfs_log(DFS_LOG_ERROR, "failed", "%s (profile %s)", trouble, gateway->config.profile);
        return false;
    }
    if (strncmp(trouble, gateway->trouble, sizeof gateway->trouble - 1) != 0 &&
        (gateway->was_ready || dfs_real_mono() - gateway->started >= QUIET_START_NS)) {
        (void)snprintf(gateway->trouble, sizeof gateway->trouble, "%s", trouble);
        dfs_log(DFS_LOG_WARNING, "waiting", "%s", trouble);
    }
    return true;
}

/* Callbacks of the host -------------------------------------------------------------------------------------------- */

static void on_answer(void *ctx, uint64_t exchange, const void *result)
{
    const struct gateway *gateway = ctx;

    (void)result;
    server_changed(gateway->server, exchange);
}

static dfs_time_ns step(void *ctx, const struct dfs_event *event)
{
    struct gateway *gateway = ctx;
    const struct dfs_event tick = {.kind = DFS_EV_TICK, .mono = event->mono, .wall = event->wall};
    const dfs_time_ns due =
        dfs_s3_step(gateway->s3, gateway_rehearsal_on_event(gateway->rehearsal, event) ? &tick : event);

    return dfs_time_min(due, gateway_rehearsal_step(gateway->rehearsal, event->mono, is_ready(gateway)));
}

static void set_logging(const struct gateway *gateway, const struct gateway_config *config)
{
    if (gateway->options->log_level < 0)
        dfs_log_set_level((enum dfs_log_level)config->log_level);
    server_log_requests(gateway->server, config->access_log ? DFS_LOG_INFO : DFS_LOG_DEBUG);
}

static void reload(const struct gateway *gateway)
{
    struct gateway_config *next = dfs_alloc(sizeof *next);
    struct dfs_conf_error error;
    struct dfs_why why;

    if (gateway_config_read(gateway->options->config_file, next, &error) != DFS_OK) {
        dfs_log(DFS_LOG_ERROR, "reload", "%s; keeping the current configuration", error.text);
    } else {
        set_logging(gateway, next);
        if (tls_is_loaded() != (next->tls_key[0] != '\0'))
            dfs_log(DFS_LOG_ERROR, "reload", "turning HTTPS on or off requires a restart");
        else if (tls_is_loaded() && tls_load(next->tls_certificate, next->tls_key, &why) != DFS_OK)
            dfs_log(DFS_LOG_ERROR, "reload", "%s; keeping the current certificate", why.text);
        else
            dfs_log(DFS_LOG_INFO, "reload", "reloaded log_level%s; other settings require a restart",
                    tls_is_loaded() ? ", access_log and the certificate" : " and access_log");
    }
    dfs_free(next);
}

static void on_signal(void *ctx, int number)
{
    struct gateway *gateway = ctx;

    if (number == SIGHUP) {
        reload(gateway);
        gateway_rehearsal_hurry(gateway->rehearsal);
    } else if (gateway->drain_until != 0) {
        dfs_log(DFS_LOG_WARNING, "signal", "%s received again: exiting immediately", strsignal(number));
        dfs_real_stop(gateway->real);
    } else {
        dfs_log(DFS_LOG_INFO, "signal", "%s: stopping after the current requests", strsignal(number));
        dfs_notify("STOPPING=1");
        gateway->drain_until = dfs_time_add(dfs_real_mono(), GATEWAY_DRAIN_S * DFS_SECONDS);
        server_drain(gateway->server);
    }
}

/* Start; each step returns 0 or the exit code ---------------------------------------------------------------------- */

/* The gateway's user owns the directory of its profile. */
static enum dfs_status become_gateway(const struct gateway *gateway, struct dfs_why *ret_why)
{
    char *directory = dfs_path_beside(gateway->config.profile, ".");
    const enum dfs_status status = dfs_become_daemon(directory, gateway->options->config_file, ret_why);

    dfs_free(directory);
    return status;
}

static int read_config(struct gateway *gateway)
{
    const struct gateway_options *options = gateway->options;
    struct gateway_config *config = &gateway->config;
    struct dfs_conf_error error;
    struct dfs_why why;

    if (gateway_config_read(options->config_file, config, &error) != DFS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        return dfs_status_exit_code(DFS_BAD_CONFIG);
    }
    if (options->only_checks && !dfs_rehearsal_enter_child(NULL) && become_gateway(gateway, &why) != DFS_OK)
        return refuse(gateway, DFS_BAD_CONFIG, "profile", why.text);
    dfs_log_open(GATEWAY_PROGRAM,
                 (enum dfs_log_level)(options->log_level >= 0 ? options->log_level : config->log_level),
                 (enum dfs_log_format)(options->log_format >= 0 ? options->log_format : config->log_format));
    if (dfs_address_resolve(config->listen, &gateway->listen, &why) != DFS_OK)
        return refuse(gateway, DFS_BAD_CONFIG, "listen", why.text);
    if (config->http[0] != '\0' && dfs_address_resolve(config->http, &gateway->monitor_addr, &why) != DFS_OK)
        return refuse(gateway, DFS_BAD_CONFIG, "http", why.text);
    if (config->tls_key[0] != '\0' && tls_load(config->tls_certificate, config->tls_key, &why) != DFS_OK)
        return refuse(gateway, DFS_BAD_CONFIG, "tls_certificate", why.text);
    if (!tls_is_loaded() && !config->allow_http && !dfs_address_is_loopback(&gateway->listen))
        return refuse(gateway, DFS_BAD_CONFIG, "listen",
                      "other hosts can reach this address, so set \"tls_certificate\" and \"tls_key\", or set "
                      "\"allow_http\": true to serve unencrypted HTTP");
    return 0;
}

static void warn_of_risks(const struct gateway *gateway, const struct dfs_profile *profile)
{
    const struct gateway_config *config = &gateway->config;
    const char *const secrets[] = {config->tls_key, profile->password_file};

    for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i++)
        if (secrets[i][0] != '\0' && dfs_file_is_public(secrets[i]))
            dfs_log(DFS_LOG_WARNING, "key", "%s is readable by all users on this host; restrict it with chmod 600",
                    secrets[i]);
    if (profile->password_file[0] == '\0')
        dfs_log(DFS_LOG_WARNING, "login", "%s has no \"password_file\", so the gateway stops when its login expires",
                config->profile);
    if (!tls_is_loaded() && !dfs_address_is_loopback(&gateway->listen))
        dfs_log(DFS_LOG_WARNING, "listen", "objects and presigned URLs travel unencrypted to and from %s",
                config->listen);
    if (config->http[0] != '\0' && !dfs_address_is_loopback(&gateway->monitor_addr))
        dfs_log(DFS_LOG_WARNING, "http", "/metrics is served without authentication to anyone who can reach %s",
                config->http);
    if (dfs_real_raise_descriptor_limit() < DESCRIPTORS_WANTED)
        dfs_log(DFS_LOG_WARNING, "limit", "the limit on open files is too low for %d connections; raise it to %llu",
                SERVER_CONNECTIONS_MAX, (unsigned long long)DESCRIPTORS_WANTED);
}

static void set_client_defaults(const char *profile, struct dfs_client_config *client)
{
    json_t *keys = dfs_json_file_load(profile, NULL);

    if (json_object_get(keys, "parallel") == NULL)
        client->parallel = PARALLEL_DEFAULT;
    if (json_object_get(keys, "request_timeout") == NULL) {
        client->give_up_after_ns = GIVE_UP_DEFAULT_NS;
        client->request_timeout_ns = dfs_time_min(client->request_timeout_ns, GIVE_UP_DEFAULT_NS / 2);
    }
    client->is_long_lived = true;
    json_decref(keys);
}

static int try_edited_peers(const struct gateway *gateway, const struct dfs_peer_keys *peers)
{
    struct dfs_why why;
    const char *key = dfs_rehearsal_wrong_key(peers, &why);

    if (key == NULL)
        return 0;
    (void)fprintf(stderr, "%s: key \"%s\": %s\n", gateway->config.profile, key, why.text);
    return dfs_status_exit_code(DFS_BAD_CONFIG);
}

static int make_machine(struct gateway *gateway, const struct lib_account *account)
{
    const struct gateway_config *config = &gateway->config;
    struct dfs_s3_config machine = {.limits = DFS_S3_LIMITS,
                                    .domains = config->domains[0] != '\0' ? config->domains : NULL,
                                    .public = config->public[0] != '\0' ? config->public : NULL,
                                    .cors_origins = config->cors_origins[0] != '\0' ? config->cors_origins : NULL,
                                    .anonymous = (enum dfs_s3_anonymous)config->anonymous,
                                    .is_https = config->tls_certificate[0] != '\0',
                                    .runs_guessed_types = !config->sandbox};
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config host;
    struct dfs_fault fault;

    dfs_real_config_init(&host);
    lib_account_host(account, &host);
    host.keeps_frames = host.io_threads == 0; /* on so few CPUs, moving frames to threads slows downloads */
    if (account->profile.settings.io_threads == 0)
        host.io_threads = (unsigned)dfs_max(host.io_threads, IO_THREADS_MIN);
    host.ctx = gateway;
    host.log = dfs_daemon_log;
    host.answer = on_answer;
    host.signal = on_signal;
    const enum dfs_status status = dfs_real_new(&host, words, &gateway->real);

    if (status != DFS_OK)
        return refuse(gateway, status, "profile", words);
    if (lib_account_client(account, gateway->real, &machine.client, &fault) != DFS_OK)
        return refuse(gateway, DFS_BAD_CONFIG, "profile", fault.words);
    set_client_defaults(config->profile, &machine.client);
    machine.limits.buffer_bytes = (uint64_t)config->buffer_bytes;
    machine.limits.probe_ns = 5 * DFS_SECONDS;
    const struct dfs_env env = dfs_real_env(gateway->real);

    gateway->s3 = dfs_s3_new(&machine, &env);
    const struct dfs_peer_keys peers = {{{"auth", account->profile.auth}, {"metadata", account->profile.metadata}}};

    if (gateway->options->only_checks)
        return try_edited_peers(gateway, &peers);
    gateway->rehearsal = gateway_rehearsal_new(gateway->options->config_file, &peers, gateway->real, &machine.client);
    return 0;
}

static int open_ports(struct gateway *gateway)
{
    struct dfs_why why;
    enum dfs_status status = server_open(&gateway->listen, gateway->real, gateway->s3, &gateway->server, &why);

    if (status != DFS_OK)
        return refuse(gateway, status, "listen", why.text);
    set_logging(gateway, &gateway->config);
    if (gateway->config.http[0] != '\0')
        status = dfs_http_open(&gateway->monitor_addr, gateway->real, answer_monitor, gateway, NULL, NULL,
                               &gateway->monitor, &why);
    return status == DFS_OK ? 0 : refuse(gateway, status, "http", why.text);
}

static void log_in(struct gateway *gateway, const struct lib_account *account)
{
    const struct dfs_client_token token = lib_account_token(account);
    char address[DFS_ADDRESS_TEXT_BYTES];

    gateway->reporter =
        reporter_new(gateway->real, gateway->s3, &gateway->listen, gateway->monitor, &gateway->monitor_addr);
    gateway->listen.port = server_port(gateway->server);
    dfs_address_print(&gateway->listen, address);
    dfs_log(DFS_LOG_INFO, "started", "version %s, account %s, endpoint %s://%s, http %s", gateway->options->version,
            account->profile.user, tls_is_loaded() ? "https" : "http", address,
            gateway->config.http[0] != '\0' ? gateway->config.http : "off");
    gateway->started = dfs_real_mono();
    dfs_real_start(gateway->real, step, gateway);
    dfs_real_command(gateway->real, 0, DFS_S3_LOGIN, &token);
}

static int start(struct gateway *gateway)
{
    const struct dfs_connect_options from = {.size = sizeof from, .profile = gateway->config.profile};
    struct lib_account *account = dfs_alloc(sizeof *account);
    struct dfs_fault fault;
    int rc = lib_account_open(account, &from, &fault) == DFS_OK
                 ? make_machine(gateway, account)
                 : refuse(gateway, DFS_BAD_CONFIG, "profile", fault.words);

    if (rc == 0)
        warn_of_risks(gateway, &account->profile);
    if (rc == 0 && !gateway->options->only_checks) {
        rc = open_ports(gateway);
        if (rc == 0)
            log_in(gateway, account);
    }
    lib_account_close(account);
    dfs_free(account);
    return rc;
}

/* The loop --------------------------------------------------------------------------------------------------------- */

static bool has_drained(const struct gateway *gateway)
{
    const size_t left = server_connections(gateway->server);

    if (gateway->drain_until == 0 || (left > 0 && dfs_real_mono() < gateway->drain_until))
        return false;
    if (left > 0)
        dfs_log(DFS_LOG_WARNING, "stopped", "%zu requests did not finish within %d s", left, GATEWAY_DRAIN_S);
    else
        dfs_log(DFS_LOG_INFO, "stopped", "all requests have finished");
    return true;
}

static int serve(struct gateway *gateway)
{
    do {
        if (!check_trouble(gateway))
            return dfs_status_exit_code(DFS_BAD_CONFIG);
        reporter_tend(gateway->reporter, gateway_rehearsal_failure(gateway->rehearsal));
        server_tend(gateway->server);
    } while (!has_drained(gateway) && dfs_real_poll(gateway->real, -1)); /* the server's timer ends each wait */
    return 0;
}

int gateway_run(const struct gateway_options *options)
{
    struct gateway *gateway = dfs_alloc_zero(sizeof *gateway);

    gateway->options = options;
    (void)signal(SIGPIPE, SIG_IGN);
    int rc = read_config(gateway);

    if (rc == 0)
        rc = start(gateway);
    if (rc == 0 && options->only_checks)
        (void)printf("%s: configuration is valid\n", options->config_file);
    else if (rc == 0)
        rc = serve(gateway);
    if (gateway->reporter != NULL)
        reporter_finish(gateway->reporter, rc == 0);
    gateway->has_stopped = true;
    server_stop(gateway->server);
    if (gateway->real != NULL)
        dfs_real_end(gateway->real);
    reporter_free(gateway->reporter);
    dfs_http_close(gateway->monitor);
    gateway_rehearsal_free(gateway->rehearsal);
    dfs_s3_free(gateway->s3);
    dfs_real_free(gateway->real);
    server_free(gateway->server);
    tls_unload();
    dfs_log_flush();
    dfs_free(gateway);
    return rc;
}
