#include "apps/common/daemon/daemon.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/daemon/command_line.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/daemon/dial.h"
#include "apps/common/daemon/events.h"
#include "apps/common/daemon/faults.h"
#include "apps/common/daemon/rehearsal.h"
#include "apps/common/daemon/review.h"
#include "apps/common/os/deadline.h"
#include "apps/common/os/file.h"
#include "apps/common/daemon/http.h"
#include "apps/common/daemon/kept_file.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/common/daemon/metrics_access.h"
#include "apps/common/daemon/monitor.h"
#include "apps/common/daemon/notify.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/daemon/route.h"
#include "apps/common/own_address.h"
#include "apps/common/map_file.h"
#include "apps/common/os/owner.h"
#include "apps/common/auth/renewal.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COMMAND_STOP = 1, COMMAND_RELOAD, COMMAND_ADD_SECRET, COMMAND_SET_AUTH_HTTP, COMMAND_SET_HOST };

struct daemon {
    const struct dfs_daemon_role *role;
    struct dfs_daemon_options options;
    struct dfs_daemon_config config;
    bool runs;                          /* it rehearses while a server with this directory runs: that has the ports */
    bool is_child;                      /* it is a rehearsal of the running server */
    struct dfs_held_ports parent_ports; /* with is_child */

    struct dfs_daemon_start *start; /* of the running machine, and for the one that follows a failover */
    struct dfs_kept_file root_file;
    struct dfs_kept_file secrets_file;
    struct dfs_real *real;
    void *machine; /* NULL before the start and after the end */
    struct dfs_addr listen;
    struct dfs_addr http_addr; /* zeros: it is off */
    struct dfs_http *http;
    struct dfs_metrics_sharing *sharing; /* NULL: metrics_access makes no difference */
    struct dfs_auth_beside auth_beside;  /* of a metadata server */
    struct dfs_events *events;
    struct dfs_faults *faults;
    struct dfs_line_socket *fault_line;
    struct dfs_control *control;
    struct dfs_line_socket *control_line;
    struct dfs_renewal *renewal;
    struct dfs_rehearsal *rehearsal;

    struct dfs_orders_timer *orders;
    bool restarts;         /* after a clean stop: by order of the control agent, or at a new address */
    ino_t config_inode;    /* before the file was read */
    bool has_stale_config; /* the file was replaced before the data directory was locked */
    struct dfs_route route;
    bool stopping;
    dfs_time_ns stop_until;
    enum dfs_status failure;
};

/* Callbacks of the host ----------------------------------------------------------------------------------------------- */

void dfs_daemon_log(void *ctx, enum dfs_real_level level, const char *text)
{
    static const enum dfs_log_level levels[] = {[DFS_REAL_ERROR] = DFS_LOG_ERROR,
                                                [DFS_REAL_WARNING] = DFS_LOG_WARNING,
                                                [DFS_REAL_INFO] = DFS_LOG_INFO,
                                                [DFS_REAL_DEBUG] = DFS_LOG_DEBUG};

    (void)ctx;
    dfs_log(levels[level], "host", "%s", text);
}

static void on_trace(void *ctx, const struct dfs_trace *trace)
{
    struct daemon *daemon = ctx;

    if (!daemon->is_child)
        dfs_log_trace(trace);
    if (daemon->events != NULL)
        dfs_events_put(daemon->events, dfs_real_mono(), dfs_real_wall(), trace);
}

static void on_answer(void *ctx, uint64_t command, const void *result)
{
    struct daemon *daemon = ctx;
    const char *words = NULL;
    enum dfs_status status;

    if (command >= DFS_DAEMON_COMMANDS_MAX) {
        daemon->role->control_answer(daemon->control, command, result);
        return;
    }
    status = daemon->role->answered(result, &words);
    if (command == COMMAND_STOP) {
        dfs_log(status == DFS_OK ? DFS_LOG_INFO : DFS_LOG_WARNING, "stopped", "%s%s%s", dfs_status_name(status),
                words != NULL ? ": " : "", words != NULL ? words : "");
        if (daemon->options.move_journal != NULL && daemon->failure == DFS_OK)
            daemon->failure = status; /* it was interrupted, or not completed */
        if (daemon->options.move_journal != NULL && daemon->failure == DFS_OK &&
            strcmp(daemon->options.move_journal, DFS_JOURNAL_RECOVER) != 0)
            dfs_log(DFS_LOG_INFO, "note", "the journal was moved to %s",
                    strcmp(daemon->options.move_journal, "etcd") == 0 ? "etcd" : "the data directory");
        dfs_real_stop(daemon->real);
    } else if (command == COMMAND_RELOAD || status != DFS_OK) {
        dfs_log(status == DFS_OK ? DFS_LOG_INFO : DFS_LOG_ERROR, "reloaded", "%s%s%s", dfs_status_name(status),
                words != NULL ? ": " : "", words != NULL ? words : "");
    }
}

static void begin_stop(struct daemon *daemon)
{
    if (!daemon->restarts)
        dfs_notify("STOPPING=1");
    daemon->stopping = true;
    daemon->stop_until = daemon->options.move_journal != NULL
                             ? DFS_NEVER /* a journal may be long */
                             : dfs_time_add(dfs_real_mono(), DFS_DAEMON_STOP_MS * DFS_MILLISECONDS);
    dfs_real_command(daemon->real, COMMAND_STOP, daemon->role->stop_command, NULL);
}

static void stop(struct daemon *daemon, int number)
{
    daemon->restarts = false;
    if (daemon->stopping) {
        dfs_log(DFS_LOG_WARNING, "signal", "%s received again: exiting immediately", strsignal(number));
        dfs_real_stop(daemon->real);
        return;
    }
    dfs_log(DFS_LOG_INFO, "signal", "%s: stopping", strsignal(number));
    begin_stop(daemon);
}

static void reload_secrets(struct daemon *daemon, const char *file)
{
    struct dfs_data_secrets *secrets = &daemon->start->data_secrets;
    const uint32_t before = secrets->count;
    struct dfs_why why;

    if (dfs_data_secrets_extend(file, secrets, &why) != DFS_OK)
        dfs_log(DFS_LOG_ERROR, "reload", "%s; keeping the current data secrets", why.text);
    else
        dfs_kept_file_load(&daemon->secrets_file, file);
    for (uint32_t i = before; i < secrets->count; i++) {
        dfs_real_command(daemon->real, COMMAND_ADD_SECRET, DFS_META_ADD_SECRET, &secrets->list[i]);
        dfs_log(DFS_LOG_INFO, "reload", "loaded data secret %u", (unsigned)secrets->list[i].number);
    }
}

static void reload(struct daemon *daemon)
{
    struct dfs_daemon_config *next = dfs_alloc_zero(sizeof *next);
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_conf_error error;
    enum dfs_status status;

    if (dfs_config_read(daemon->options.config_file, daemon->role->role, next, &error) != DFS_OK) {
        dfs_log(DFS_LOG_ERROR, "reload", "%s; keeping the current configuration", error.text);
    } else {
        const struct dfs_real_pem certificate = {.path = next->certificate};
        const struct dfs_real_pem key = {.path = next->key};
        const struct dfs_real_pem ca = {.path = next->ca};

        if (daemon->options.log_level < 0)
            dfs_log_set_level((enum dfs_log_level)next->log_level);
        status = dfs_real_reload(daemon->real, &certificate, &key, &ca, words);
        if (status == DFS_OK && daemon->renewal != NULL)
            dfs_renewal_loaded(daemon->renewal);
        if (status == DFS_OK)
            dfs_log(DFS_LOG_INFO, "reload",
                    "reloaded the log level and certificates; other settings require a restart");
        else
            dfs_log(DFS_LOG_ERROR, "reload", "%s; keeping the current certificates", words);
        if (daemon->role->role == DFS_ROLE_META)
            reload_secrets(daemon, next->data_secrets);
        if (daemon->role->reload_command != 0)
            dfs_real_command(daemon->real, COMMAND_RELOAD, daemon->role->reload_command, NULL);
    }
    dfs_free(next);
}

static void on_renewed(void *ctx)
{
    reload(ctx);
}

static void on_signal(void *ctx, int number)
{
    struct daemon *daemon = ctx;

    if (number != SIGHUP) {
        stop(daemon, number);
        return;
    }
    reload(daemon);
    dfs_rehearsal_hurry(daemon->rehearsal);
}

/* An auth server gets no cluster map, so it follows the metadata server of its host. */
static void adopt_map_of_meta(const struct daemon *daemon)
{
    if (daemon->role->role != DFS_ROLE_AUTH)
        return;
    const struct dfs_map_key key = dfs_map_key_of_daemon(&daemon->config);
    char *file = dfs_path_beside(daemon->options.config_file, "meta.json");
    struct dfs_learned learned;

    if (dfs_map_file_read(file, &key, &learned))
        dfs_real_adopt(daemon->real, &learned.map);
    dfs_free(file);
}

static void check_orders(struct daemon *daemon)
{
    if (dfs_order_exists(daemon->options.config_file, DFS_ORDER_REMOVED)) {
        dfs_log(DFS_LOG_WARNING, "control", "this control host was removed from the cluster: stopping");
        begin_stop(daemon);
    } else if (dfs_order_take(daemon->options.config_file, DFS_ORDER_NEXT) || daemon->has_stale_config) {
        dfs_log(DFS_LOG_INFO, "control", "restarting with a new configuration");
        daemon->has_stale_config = false;
        daemon->restarts = true;
        begin_stop(daemon);
    } else if (dfs_order_take(daemon->options.config_file, DFS_ORDER_RELOAD)) {
        reload(daemon);
    }
}

static enum dfs_obstacle_kind review(void *ctx, enum dfs_obstacle_kind found, struct dfs_why *why)
{
    const struct daemon *daemon = ctx;

    return dfs_review_files(daemon->start, daemon->role->role, found, why);
}

/* Each time, because a failover makes a new machine. */
static void report_host(const struct daemon *daemon)
{
    const struct dfs_obstacle *own = dfs_rehearsal_result(daemon->rehearsal);
    const struct dfs_meta_host host = {
        .missing_key = own->kind == DFS_OBSTACLE_KEY ? DFS_MISSING_META_KEY : DFS_MISSING_NO_KEY,
        .unreached_member = dfs_order_unreached(daemon->options.config_file),
        .obstacle = own->kind != DFS_OBSTACLE_NONE ? *own : dfs_order_obstacle(daemon->options.config_file)};

    dfs_real_command(daemon->real, COMMAND_SET_HOST, DFS_META_SET_HOST, &host);
}

static void on_tick(void *ctx)
{
    struct daemon *daemon = ctx;

    if (daemon->stopping)
        return;
    adopt_map_of_meta(daemon);
    if (daemon->sharing != NULL)
        dfs_metrics_sharing_set(daemon->sharing, dfs_real_map(daemon->real)->shares_metrics);
    if (daemon->role->role == DFS_ROLE_META &&
        dfs_auth_beside_update(&daemon->auth_beside, daemon->options.config_file))
        dfs_real_command(daemon->real, COMMAND_SET_AUTH_HTTP, DFS_META_SET_AUTH_HTTP, &daemon->auth_beside.http);
    if (dfs_rehearsal_tend(daemon->rehearsal) && daemon->role->obstacle_command != 0)
        dfs_real_command(daemon->real, COMMAND_SET_HOST, daemon->role->obstacle_command,
                         dfs_rehearsal_result(daemon->rehearsal));
    if (daemon->role->role == DFS_ROLE_META)
        report_host(daemon);
    check_orders(daemon);
    if (!daemon->stopping && dfs_route_has_changed(&daemon->route, dfs_real_map(daemon->real), dfs_real_mono())) {
        dfs_log(DFS_LOG_WARNING, "address", "this host's address has changed: restarting");
        daemon->restarts = true;
        begin_stop(daemon);
    }
    dfs_kept_file_check(&daemon->root_file, dfs_real_mono());
    dfs_kept_file_check(&daemon->secrets_file, dfs_real_mono());
}

/* Another server has taken over. Whoever shares a journal goes on as its standby. */
static bool is_replaced(const struct daemon *daemon)
{
    return daemon->failure == DFS_SUPERSEDED && dfs_real_env(daemon->real).log != NULL;
}

static bool is_removed(const struct daemon *daemon)
{
    return daemon->role->is_removed != NULL && daemon->role->is_removed(daemon->machine);
}

/* The machine has logged these failures itself, and a supervisor must not restart the program for them. */
static bool has_ended_in_order(const struct daemon *daemon)
{
    return is_replaced(daemon) || is_removed(daemon);
}

static int exit_code_of(const struct daemon *daemon)
{
    return has_ended_in_order(daemon) ? 0 : dfs_status_exit_code(daemon->failure);
}

static dfs_time_ns step(void *ctx, const struct dfs_event *event)
{
    struct daemon *daemon = ctx;
    const dfs_time_ns deadline = daemon->role->step(daemon->machine, event);
    const char *words = NULL;

    if (daemon->role->failure != NULL && daemon->failure == DFS_OK) {
        daemon->failure = daemon->role->failure(daemon->machine, &words);
        if (daemon->failure != DFS_OK) {
            if (daemon->is_child) /* its parent reports this line */
                (void)fprintf(stderr, "%s\n", words != NULL ? words : dfs_status_words(daemon->failure));
            else if (!has_ended_in_order(daemon))
                dfs_log(DFS_LOG_ERROR, "failed", "%s: %s", dfs_status_name(daemon->failure),
                        words != NULL ? words : dfs_status_words(daemon->failure));
            dfs_real_stop(daemon->real);
        }
    }
    return deadline;
}

static void answer_http(void *ctx, struct dfs_ask *ask, const char *line)
{
    const struct daemon *daemon = ctx;
    const struct dfs_monitored monitored = {.role = daemon->role,
                                            .config = &daemon->config,
                                            .real = daemon->real,
                                            .machine = daemon->machine,
                                            .renewal = daemon->renewal,
                                            .stopping = daemon->stopping};

    dfs_monitor_answer(&monitored, ask, line);
}

/* Start ---------------------------------------------------------------------------------------------------------------- */

static int refuse(const struct daemon *daemon, const char *key, const char *words)
{
    (void)fprintf(stderr, "%s: key \"%s\": %s\n", daemon->options.config_file, key, words);
    return dfs_status_exit_code(DFS_BAD_CONFIG);
}

/* Prints why the host could not be opened: with its status when the system is the cause, otherwise with the
 * configuration file. */
static int cannot_open(const struct daemon *daemon, enum dfs_status status, const char *words)
{
    const int rc = dfs_status_exit_code(status);
    const bool is_world = rc != dfs_status_exit_code(DFS_BAD_CONFIG);

    (void)fprintf(stderr, "%s: %s: %s%s%s\n", daemon->role->program, daemon->options.config_file,
                  is_world ? dfs_status_name(status) : "", is_world ? ": " : "", words);
    return rc;
}

void dfs_daemon_real_config(const struct dfs_daemon_config *config, enum dfs_role role,
                            struct dfs_real_config *ret_config)
{
    dfs_real_config_init(ret_config);
    ret_config->role = role;
    ret_config->cluster = config->cluster;
    ret_config->node = config->node;
    ret_config->certificate.path = config->certificate;
    ret_config->key.path = config->key;
    ret_config->ca.path = config->ca;
    ret_config->disk_directory = config->data_dir;
    ret_config->congestion = config->settings.congestion;
    ret_config->io_threads = role == DFS_ROLE_DATA ? dfs_config_io_threads(&config->settings) : 0;
    ret_config->clear_bulk = dfs_config_clear_bulk(&config->settings);
    ret_config->follows_transport = !config->in_file[DFS_SETTING_AT_data_transport];
    /* An eighth of the places is for nodes. So the host, which knows how to refuse, does it before the machine. */
    ret_config->connections_max = (unsigned)(config->settings.conns_max - config->settings.conns_max / 8);
    ret_config->connect_ms = dfs_config_connect_ms(&config->settings);
}

/* How often the log repeats that a name does not resolve, and the system is asked for it. */
#define WAITING_SAID_S 60
#define RESOLVE_EVERY_S 1

/* Resolves an address of this server itself. After a power cut, its name server may start later than this host. */
static enum dfs_status resolve_own(const struct daemon *daemon, const char *text, struct dfs_addr *ret_addr,
                                   struct dfs_why *ret_why)
{
    enum dfs_status status;

    for (unsigned tries = 0; (status = dfs_address_resolve(text, ret_addr, ret_why)) == DFS_UNREACHABLE; tries++) {
        if (daemon->options.rehearses)
            return status;
        if (tries % (WAITING_SAID_S / RESOLVE_EVERY_S) == 0)
            dfs_log(DFS_LOG_WARNING, "waiting", "cannot resolve the host name %s yet (retrying): %s", text,
                    ret_why->text);
        (void)sleep(RESOLVE_EVERY_S);
    }
    return status;
}

static bool has_shared_journal(const struct daemon *daemon)
{
    return daemon->role->journal != NULL && daemon->config.journal == DFS_JOURNAL_ETCD;
}

/* After a power cut, the network may come up later than this server. */
static void await_route(struct daemon *daemon, struct dfs_addr *addr)
{
    for (unsigned tries = 0; !dfs_route_find(&daemon->route, daemon->options.config_file, &daemon->config, addr);
         tries++) {
        if (tries % (WAITING_SAID_S / RESOLVE_EVERY_S) == 0)
            dfs_log(DFS_LOG_WARNING, "waiting", "this host has no network address yet (retrying)");
        (void)sleep(RESOLVE_EVERY_S);
    }
    *addr = dfs_address_with_ip_of(*addr, &daemon->route.own);
}

/* The addresses at which this server listens, and is reached. Returns 0, or the exit code. */
static int resolve(struct daemon *daemon, struct dfs_addr *ret_listen, struct dfs_daemon_start *start)
{
    const struct dfs_daemon_config *config = &daemon->config;
    struct dfs_why why;

    if (resolve_own(daemon, config->listen, ret_listen, &why) != DFS_OK)
        return refuse(daemon, "listen", why.text);
    if (daemon->role->role != DFS_ROLE_DATA && !has_shared_journal(daemon))
        return 0;
    start->addr = *ret_listen;
    if (config->advertise[0] != '\0' && resolve_own(daemon, config->advertise, &start->addr, &why) != DFS_OK)
        return refuse(daemon, "advertise", why.text);
    if (daemon->role->role == DFS_ROLE_DATA && config->advertise[0] == '\0' && dfs_address_is_wildcard(ret_listen)) {
        if (!daemon->options.rehearses)
            await_route(daemon, &start->addr);
        return 0;
    }
    if (dfs_address_is_wildcard(&start->addr))
        return refuse(daemon, "advertise",
                      "must be set to the address at which other hosts reach this server, because \"listen\" is a "
                      "wildcard address");
    if (has_shared_journal(daemon) && dfs_address_is_loopback(&start->addr) && !dfs_address_is_loopback(ret_listen))
        return refuse(daemon, "advertise",
                      "resolves to a loopback address, which other metadata servers cannot reach; "
                      "use this host's IP address (/etc/hosts may map its name to 127.0.1.1)");
    return 0;
}

/* Where this server and the auth server beside it offer their metrics. Returns 0, or the exit code. */
static int resolve_http(struct daemon *daemon, struct dfs_daemon_start *start)
{
    struct dfs_why why;

    if (daemon->config.http[0] != '\0' && resolve_own(daemon, daemon->config.http, &daemon->http_addr, &why) != DFS_OK)
        return refuse(daemon, "http", why.text);
    start->http = dfs_metrics_address(&daemon->http_addr);
    if (daemon->role->role == DFS_ROLE_META &&
        dfs_auth_beside_update(&daemon->auth_beside, daemon->options.config_file))
        start->auth_http = daemon->auth_beside.http;
    return 0;
}

/* For --check-config. A start needs only one of the servers, and may have saved the addresses of others. */
static bool finds_any(const struct daemon *daemon, const char *text, const struct dfs_addrs *saved,
                      struct dfs_why *ret_why)
{
    struct dfs_addr found[DFS_METADATA_MAX];

    if (daemon->is_child) /* nobody would read its warning, and a lookup may be slow */
        return saved->count > 0 || dfs_address_list_resolve(text, false, found, ret_why) == DFS_OK;
    if (dfs_address_list_resolve(text, true, found, ret_why) == DFS_OK)
        return true;
    const struct dfs_why first = *ret_why;

    if (saved->count == 0 && dfs_address_list_resolve(text, false, found, ret_why) != DFS_OK)
        return false;
    dfs_log(DFS_LOG_WARNING, "address", "%s; the server would use its other addresses", first.text);
    return true;
}

static struct dfs_peer_keys peer_keys(const struct daemon *daemon)
{
    const struct dfs_daemon_config *config = &daemon->config;
    struct dfs_peer_keys peers = {
        {{"auth", config->auth}, {"journal_servers", has_shared_journal(daemon) ? config->journal_servers : ""}}};

    if (daemon->role->role == DFS_ROLE_AUTH)
        peers.at[0] = (struct dfs_peer_key){"follow", config->follow};
    else if (daemon->role->role == DFS_ROLE_DATA)
        peers.at[0] = (struct dfs_peer_key){"metadata", config->metadata};
    return peers;
}

/* An edit discards the saved addresses (map_file.h), but control hosts find their auth servers in the journal. */
static int try_edited_peers(const struct daemon *daemon, const struct dfs_cluster_map *saved)
{
    struct dfs_peer_keys peers = peer_keys(daemon);
    char *control = dfs_path_beside(daemon->options.config_file, "control");
    struct dfs_why why;

    if (daemon->role->role == DFS_ROLE_META && saved->auth.count > 0 && dfs_directory_exists(control))
        peers.at[0].servers = "";
    if (daemon->role->role == DFS_ROLE_AUTH && dfs_stored_rank(&daemon->config).is_managed)
        peers.at[0].servers = "";
    dfs_free(control);
    const char *key = dfs_rehearsal_wrong_key(&peers, &why);

    return key != NULL ? refuse(daemon, key, why.text) : 0;
}

/* The servers that this one needs. Their names may resolve later, and to something else. */
static int name_others(const struct daemon *daemon, struct dfs_daemon_start *start)
{
    const bool needs_metadata = daemon->role->role == DFS_ROLE_DATA;
    const struct dfs_peer_keys peers = peer_keys(daemon);
    const char *key = peers.at[0].name;
    const char *text = peers.at[0].servers;
    const struct dfs_addrs *saved = needs_metadata ? &start->map.meta : &start->map.auth;
    struct dfs_why why;

    if (text[0] == '\0') /* this auth server is the first */
        return 0;
    if ((daemon->options.rehearses && !finds_any(daemon, text, saved, &why)) ||
        dfs_address_list_name(text, daemon->real, NULL, needs_metadata ? &start->metadata : &start->auth, &why) !=
            DFS_OK)
        return refuse(daemon, key, why.text);
    return 0;
}

static const char *or_else(const char *path, const char *other)
{
    return path[0] != '\0' ? path : other;
}

static void set_journal(const struct daemon *daemon, struct dfs_real_journal *journal)
{
    const struct dfs_daemon_config *config = &daemon->config;

    journal->engine = daemon->role->journal;
    journal->servers = config->journal_servers;
    journal->ca.path = or_else(config->journal_ca, config->ca);
    journal->certificate.path = or_else(config->journal_certificate, config->certificate);
    journal->key.path = or_else(config->journal_key, config->key);
    journal->lead_timeout_ns = (dfs_duration_ns)config->settings.lead_timeout_ns;
}

/* Opens the host with what the previous process had learned. */
static enum dfs_status new_real(struct daemon *daemon, struct dfs_real_config config, struct dfs_cluster_map *ret_map,
                                char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(&daemon->config);
    struct dfs_learned learned;

    (void)dfs_map_file_read(daemon->options.config_file, &key, &learned);
    if (daemon->role->role == DFS_ROLE_META) /* its journal decides */
        learned.map.transport = DFS_TRANSPORT_UNSET;
    config.journal.learned_servers = learned.journal_servers;
    const enum dfs_status status = dfs_real_new(&config, ret_words, &daemon->real);

    if (status != DFS_OK)
        return status;
    *ret_map = learned.map;
    dfs_real_remember(daemon->real, &learned, dfs_map_file_store(daemon->options.config_file, &key));
    adopt_map_of_meta(daemon);
    return DFS_OK;
}

/* The running server has its directory locked, so an unlocked one is another, perhaps a stale copy. */
static int check_beside_parent(const struct daemon *daemon)
{
    const struct dfs_daemon_config *config = &daemon->config;
    struct dfs_addr http = daemon->http_addr;

    if (access(config->data_dir, R_OK) == 0 && !dfs_directory_is_locked(config->data_dir))
        return refuse(daemon, "data_dir", "is not the directory in use, and may lack recent changes");
    if (http.port == daemon->parent_ports.http)
        http.port = 0;
    const int error = config->http[0] != '\0' ? dfs_try_bind(&http) : 0;

    return error != 0 ? refuse(daemon, "http", strerror(error)) : 0;
}

static int open_real(struct daemon *daemon, struct dfs_daemon_start *start)
{
    struct dfs_real_config config;
    char words[DFS_WORDS_BYTES_MAX] = "";
    enum dfs_status status;
    int rc = daemon->options.make_store ? 0 : resolve(daemon, &daemon->listen, start);

    if (rc == 0 && !daemon->options.make_store)
        rc = resolve_http(daemon, start);
    if (rc == 0 && daemon->is_child)
        rc = check_beside_parent(daemon);
    if (rc != 0)
        return rc;
    dfs_daemon_real_config(&daemon->config, daemon->role->role, &config);
    config.listens = !daemon->options.make_store;
    config.listen = daemon->listen;
    config.udp = daemon->options.make_store            ? DFS_REAL_UDP_NONE
                 : daemon->role->role == DFS_ROLE_META ? DFS_REAL_UDP_SAME_PORT
                 : daemon->role->role == DFS_ROLE_DATA ? DFS_REAL_UDP_EPHEMERAL
                                                       : DFS_REAL_UDP_NONE;
    config.only_looks = daemon->options.rehearses;
    if (has_shared_journal(daemon))
        set_journal(daemon, &config.journal);
    else if (daemon->options.move_journal != NULL)
        return refuse(daemon, "journal",
                      "must be \"etcd\", with \"journal_servers\" set, to move or recover the journal");
    /* The address must still be one of this host's. */
    if (daemon->is_child ? config.listen.port == daemon->parent_ports.listen : daemon->runs)
        config.listen.port = 0;
    if (daemon->is_child || daemon->runs)
        config.udp = daemon->runs || config.udp == DFS_REAL_UDP_NONE ? DFS_REAL_UDP_NONE : DFS_REAL_UDP_EPHEMERAL;
    if (daemon->runs || !dfs_file_exists(daemon->config.data_dir))
        config.disk_directory = NULL; /* of a rehearsal only */
    config.ctx = daemon;
    config.log = dfs_daemon_log;
    config.trace = on_trace;
    config.answer = on_answer;
    config.signal = on_signal;
    status = new_real(daemon, config, &start->map, words);
    if (status != DFS_OK)
        return cannot_open(daemon, status, words);
    if (start->addr.port == 0)
        start->addr.port = dfs_real_port(daemon->real);
    rc = name_others(daemon, start);
    return rc == 0 && daemon->is_child ? try_edited_peers(daemon, &start->map) : rc;
}

static int open_beside(struct daemon *daemon)
{
    struct dfs_why why;

    if (daemon->options.event_log != NULL && !daemon->options.rehearses &&
        dfs_events_open(daemon->options.event_log, daemon->role->role, &daemon->config.node, &daemon->events, &why) !=
            DFS_OK)
        goto failed;
    if (daemon->config.http[0] != '\0') {
        const enum dfs_status status = dfs_http_open(&daemon->http_addr, daemon->real, answer_http, daemon,
                                                     daemon->role->site, &daemon->machine, &daemon->http, &why);

        if (status == DFS_UNAVAILABLE) {
            char words[DFS_WORDS_BYTES_MAX + 128];

            (void)snprintf(words, sizeof words, "key \"http\": %.100s: %.200s", daemon->config.http, why.text);
            return cannot_open(daemon, status, words);
        }
        if (status != DFS_OK)
            return refuse(daemon, "http", why.text);
        if (!dfs_address_is_loopback(&daemon->http_addr))
            dfs_log(DFS_LOG_WARNING, "http", "%s served without authentication to anyone who can reach %s",
                    daemon->role->site != NULL ? "/metrics and the status page are" : "/metrics is",
                    daemon->config.http);
    }
    if (!daemon->options.rehearses)
        daemon->renewal =
            dfs_renewal_new(daemon->real, daemon->config.certificate, daemon->options.config_file, on_renewed, daemon);
    if (!daemon->options.rehearses && daemon->options.move_journal == NULL) {
        const struct dfs_peer_keys peers = peer_keys(daemon);
        const struct dfs_held_ports ports = {.listen = dfs_real_port(daemon->real), .http = daemon->http_addr.port};

        daemon->sharing = dfs_metrics_sharing_new(daemon->http, &daemon->http_addr, &daemon->listen);
        daemon->rehearsal = dfs_rehearsal_new(&(struct dfs_rehearsal_config){.program = daemon->role->program,
                                                                             .option = "--config",
                                                                             .path = daemon->options.config_file,
                                                                             .ports = ports,
                                                                             .peers = &peers,
                                                                             .review = review,
                                                                             .ctx = daemon});
        daemon->orders = dfs_orders_timer_new(daemon->real, on_tick, daemon);
    }
    if (daemon->options.fault_socket != NULL && !daemon->options.rehearses) {
        daemon->faults = dfs_faults_new(daemon->real);
        if (dfs_line_socket_open(daemon->options.fault_socket, daemon->real, dfs_faults_line, daemon->faults,
                                 &daemon->fault_line, &why) != DFS_OK)
            goto failed;
        dfs_log(DFS_LOG_WARNING, "faults", "fault injection is enabled (--fault-socket); use it only for testing");
    }
    if (daemon->role->control_new != NULL) {
        daemon->control = daemon->role->control_new(daemon->real);
        if (dfs_line_socket_open(daemon->config.control, daemon->real, daemon->role->control_line, daemon->control,
                                 &daemon->control_line, &why) != DFS_OK)
            return refuse(daemon, "control", why.text);
    }
    return 0;
failed:
    (void)fprintf(stderr, "%s: %s\n", daemon->role->program, why.text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

static void close_beside(struct daemon *daemon)
{
    dfs_line_socket_close(daemon->fault_line);
    dfs_line_socket_close(daemon->control_line);
    dfs_metrics_sharing_free(daemon->sharing);
    dfs_http_close(daemon->http);
    dfs_renewal_free(daemon->renewal);
    dfs_rehearsal_free(daemon->rehearsal);
    daemon->rehearsal = NULL;
    dfs_faults_free(daemon->faults);
    dfs_orders_timer_free(daemon->orders);
    if (daemon->control != NULL)
        daemon->role->control_free(daemon->control);
}

static int wait_ms(const struct daemon *daemon)
{
    dfs_time_ns now;

    if (!daemon->stopping || daemon->stop_until == DFS_NEVER)
        return -1;
    now = dfs_real_mono();
    return now >= daemon->stop_until ? 0 : (int)((daemon->stop_until - now) / DFS_MILLISECONDS) + 1;
}

/* How long a stopped daemon waits for disk operations in progress. On a hung disk they never end. */
#define DISK_WAIT_NS (2 * DFS_SECONDS)

static void run(struct daemon *daemon)
{
    dfs_real_start(daemon->real, step, daemon);
    dfs_notify("READY=1"); /* it listens; whether it may serve is what /readyz says */
    while (dfs_real_poll(daemon->real, wait_ms(daemon))) {
        if ((daemon->options.make_store || daemon->options.move_journal != NULL) && !daemon->stopping &&
            daemon->role->has_store(daemon->machine))
            begin_stop(daemon);
        if (daemon->stopping && dfs_real_mono() >= daemon->stop_until) {
            dfs_log(DFS_LOG_WARNING, "stopped", "shutdown did not complete within %d ms; exiting anyway",
                    DFS_DAEMON_STOP_MS);
            break;
        }
    }
    if (daemon->stopping && daemon->options.move_journal == NULL && !daemon->options.make_store)
        dfs_deadline_set(dfs_time_add(dfs_real_mono(), DISK_WAIT_NS), "", exit_code_of(daemon));
    dfs_real_end(daemon->real);
    dfs_deadline_clear();
}

/* Runs a new machine in place of one that another server has replaced. Health and metrics go on. */
static void run_next(struct daemon *daemon, struct dfs_daemon_start *start)
{
    const struct dfs_env env = dfs_real_env(daemon->real);

    daemon->role->free(daemon->machine);
    daemon->failure = DFS_OK;
    start->fresh_store = false;
    start->map = *dfs_real_map(daemon->real);
    start->auth_http = daemon->auth_beside.http;
    dfs_real_renew(daemon->real);
    daemon->machine = daemon->role->make(start, &env);
    run(daemon);
}

/* Until the machine has accepted the directory or refused it. */
static void rehearse(struct daemon *daemon)
{
    const struct dfs_daemon_role *role = daemon->role;
    bool (*const has_read)(const void *machine) = role->has_read != NULL ? role->has_read : role->is_ready;

    dfs_real_start(daemon->real, step, daemon);
    while (!has_read(daemon->machine) && (role->has_store == NULL || !role->has_store(daemon->machine)) &&
           dfs_real_poll(daemon->real, -1)) {
        /* it reads */
    }
    dfs_real_end(daemon->real);
}

/* Whoever reads a key can be this server. */
static void warn_of_public_keys(const struct daemon *daemon)
{
    const char *const files[] = {daemon->config.key, daemon->config.root_secret, daemon->config.data_secrets};

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        if (files[i][0] != '\0' && dfs_file_is_public(files[i]))
            dfs_log(DFS_LOG_WARNING, "key", "%s is readable by all users on this host; restrict it with chmod 600",
                    files[i]);
}

/* Of metadata. Returns 0, or the exit code. */
static int read_secrets(const struct daemon *daemon, struct dfs_daemon_start *start)
{
    const struct dfs_daemon_config *config = &daemon->config;
    struct dfs_why why;

    if (dfs_root_secret_read(config->root_secret, &start->root, &why) != DFS_OK)
        return refuse(daemon, "root_secret", why.text);
    if (dfs_data_secrets_read(config->data_secrets, &start->data_secrets, &why) != DFS_OK)
        return refuse(daemon, "data_secrets", why.text);
    if (config->settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED && start->data_secrets.count == 0) {
        const char *slash = strrchr(daemon->options.config_file, '/');

        dfs_why_set(
            &why,
            "%.140s contains no encryption secret, but \"data_transport\": \"sealed\" requires one. "
            "If the file was lost, restore it. If there never was a secret, run: dfs cluster secret --config-dir %.*s",
            config->data_secrets, slash != NULL ? (int)(slash - daemon->options.config_file) : 1,
            slash != NULL ? daemon->options.config_file : ".");
        return refuse(daemon, "data_secrets", why.text);
    }
    return 0;
}

/* Other servers have what stands in the directory: an auth server that follows, and metadata with a shared journal, fill an empty one by themselves. */
static bool fills_directory(const struct daemon *daemon)
{
    return daemon->config.follow[0] != '\0' || has_shared_journal(daemon);
}

/* 0: the file cannot be examined. */
static ino_t inode_of(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 ? facts.st_ino : 0;
}

static int serve(struct daemon *daemon)
{
    struct dfs_daemon_start start = {
        .config = &daemon->config,
        .config_file = daemon->options.config_file,
        .fresh_store = daemon->options.fresh_store,
        .accept_older_journal = daemon->options.accept_older_journal,
        .move_journal = daemon->options.move_journal,
        .force = daemon->options.force,
        .recommended = daemon->options.recommended,
        .backup_recipient = daemon->options.backup_recipient[0] != '\0' ? daemon->options.backup_recipient : NULL};
    struct dfs_why why;
    struct dfs_env env;
    void *machine;
    int rc = 0;

    if (dfs_become_owner(daemon->config.data_dir, daemon->config.key, &why) != DFS_OK)
        return refuse(daemon, "data_dir", why.text);
    if (dfs_config_identify(&daemon->config, daemon->role->role, &why) != DFS_OK)
        return refuse(daemon, "certificate", why.text);
    rc = daemon->role->role == DFS_ROLE_META ? read_secrets(daemon, &start) : 0;
    if (rc != 0)
        return rc;
    if (dfs_data_dir_begin(daemon->config.data_dir, daemon->options.fresh_store || fills_directory(daemon),
                           daemon->options.rehearses, &why) != DFS_OK)
        return refuse(daemon, "data_dir", why.text);
    daemon->runs = daemon->options.rehearses &&
                   dfs_data_dir_is_in_use(daemon->config.data_dir, daemon->role->role, &daemon->config.node);
    if (daemon->runs && access(daemon->config.data_dir, W_OK | X_OK) != 0 && errno == EACCES) {
        (void)dfs_file_failed(daemon->config.data_dir, errno, &why);
        return refuse(daemon, "data_dir", why.text);
    }
    dfs_log_open(daemon->role->program,
                 (enum dfs_log_level)(daemon->options.log_level >= 0 ? daemon->options.log_level
                                      : daemon->options.rehearses    ? (int)DFS_LOG_WARNING
                                                                     : daemon->config.log_level),
                 (enum dfs_log_format)(daemon->options.log_format >= 0 ? daemon->options.log_format
                                                                       : daemon->config.log_format));
    if (!daemon->is_child)
        warn_of_public_keys(daemon);
    if (!daemon->options.rehearses)
        dfs_renewal_at_start(&daemon->config, daemon->role->role, daemon->options.config_file);
    (void)dfs_real_raise_descriptor_limit();
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN); /* a write beyond "ulimit -f" then fails, as on a full disk */
    daemon->start = &start;
    if (daemon->role->role == DFS_ROLE_META) {
        dfs_kept_file_load(&daemon->root_file, daemon->config.root_secret);
        dfs_kept_file_load(&daemon->secrets_file, daemon->config.data_secrets);
    }
    rc = open_real(daemon, &start);
    /* dfs host reconnect gives a data server no order until it holds its lock. */
    daemon->has_stale_config =
        daemon->role->role == DFS_ROLE_DATA && inode_of(daemon->options.config_file) != daemon->config_inode;
    if (rc == 0 && dfs_real_env(daemon->real).disk != NULL) {
        char self[DFS_ID_TEXT_BYTES];

        env = dfs_real_env(daemon->real);
        machine = daemon->role->make(&start, &env);
        daemon->machine = machine;
        rc = daemon->options.make_store || daemon->is_child ? 0 : open_beside(daemon);
        if (rc == 0 && daemon->options.rehearses) {
            rehearse(daemon);
            rc = dfs_status_exit_code(daemon->failure);
        } else if (rc == 0) {
            dfs_id_print(&daemon->config.node, self);
            dfs_log(DFS_LOG_INFO, "started", "node %s, version %s, port %u, http %s", self, daemon->role->version,
                    dfs_real_port(daemon->real), daemon->config.http[0] != '\0' ? daemon->config.http : "off");
            (void)dfs_order_take(daemon->options.config_file, DFS_ORDER_REJOIN);
            run(daemon);
            while (is_replaced(daemon) && !daemon->stopping)
                run_next(daemon, &start);
            machine = daemon->machine;
            rc = exit_code_of(daemon);
            if (is_removed(daemon))
                dfs_order_give(daemon->options.config_file, DFS_ORDER_REJOIN);
        }
        daemon->machine = NULL; /* requests that are still open get "stopping" */
        close_beside(daemon);
        daemon->role->free(machine);
    }
    dfs_real_free(daemon->real);
    dfs_events_close(daemon->events);
    dfs_log_flush();
    daemon->start = NULL;
    dfs_kept_file_close(&daemon->root_file);
    dfs_kept_file_close(&daemon->secrets_file);
    dfs_wipe(&start, sizeof start);
    return rc;
}

/* A restart replaces the program in this process, so that the supervisor sees no exit. */
static int serve_as_ordered(struct daemon *daemon, char **argv)
{
    const struct dfs_daemon_options *options = &daemon->options;
    const bool only_serves = !options->rehearses && !options->make_store && options->move_journal == NULL;
    const bool moves =
        only_serves && has_shared_journal(daemon) && dfs_order_exists(options->config_file, DFS_ORDER_MOVE);

    if (dfs_order_exists(daemon->options.config_file, DFS_ORDER_REMOVED))
        return cannot_open(daemon, DFS_BAD_CONFIG,
                           "this control host was removed from the cluster; to add it again, run dfs control join");
    /* Force only repeats an interrupted move: no standby can lead before it has fetched a snapshot from this server. */
    if (moves) {
        daemon->options.move_journal = "etcd";
        daemon->options.force = daemon->restarts = true;
    }
    const int rc = serve(daemon);

    if (rc != 0 || !daemon->restarts)
        return rc;
    if (moves && !dfs_order_take(daemon->options.config_file, DFS_ORDER_MOVE))
        return cannot_open(daemon, DFS_IO, "cannot delete the " DFS_ORDER_MOVE " file beside it");
    char *program = dfs_program_path(daemon->role->program);

    (void)closefrom(3);
    (void)execv(program, argv);
    perror(program);
    dfs_free(program);
    return dfs_status_exit_code(DFS_IO);
}

/* Returns 0, or the exit code. */
static int read_config(struct daemon *daemon)
{
    struct dfs_conf_error error;
    struct dfs_why why;

    daemon->config_inode = inode_of(daemon->options.config_file);
    if (dfs_config_read(daemon->options.config_file, daemon->role->role, &daemon->config, &error) != DFS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        return dfs_status_exit_code(DFS_BAD_CONFIG);
    }
    if (daemon->options.rehearses && !daemon->is_child &&
        dfs_become_daemon(daemon->config.data_dir, daemon->options.config_file, &why) != DFS_OK) {
        (void)fprintf(stderr, "%s: %s\n", daemon->role->program, why.text);
        return dfs_status_exit_code(DFS_BAD_CONFIG);
    }
    return 0;
}

int dfs_daemon_main(const struct dfs_daemon_role *role, int argc, char **argv)
{
    struct daemon *daemon = dfs_alloc_zero(sizeof *daemon);
    int rc;

    dfs_output_begin();
    dfs_program_hide_memory();
    daemon->role = role;
    rc = dfs_daemon_options_parse(role, argc, argv, &daemon->options);
    if (rc < 0) {
        daemon->is_child = daemon->options.rehearses && dfs_rehearsal_enter_child(&daemon->parent_ports);
        rc = read_config(daemon);
        if (rc == 0)
            rc = serve_as_ordered(daemon, argv);
        if (rc == 0 && daemon->options.rehearses)
            (void)printf("%s: configuration is valid%s\n", daemon->options.config_file,
                         daemon->runs ? "; the server is running, so its data directory and ports were not checked"
                                      : "");
    }
    dfs_free(daemon->options.config_file);
    dfs_free(daemon);
    return dfs_output_end(role->program, rc);
}
