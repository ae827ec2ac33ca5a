/* dfs local: a whole cluster on loopback, for trying and testing. */
#include "apps/cli/admin/recommend.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/cli.h"
#include "apps/cli/local/local.h"
#include "apps/cli/local/local_etcd.h"
#include "apps/cli/local/local_s3.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "apps/common/os/waiting.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/s3/format/names.h"
#include "apps/cli/local/local_s3_settings.h"
#include "apps/cli/local/advice.h"
#include "apps/common/setup/local_directory.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define DATA_DEFAULT 4

/* Default of the setting `replication`. */
#define REPLICATION_DEFAULT 3

/* Under sanitizers on a busy machine a start takes some seconds; one that takes longer has failed. */
#define UP_MS 60000

/* A daemon ends within DFS_DAEMON_STOP_MS; what does not is killed. */
#define DOWN_MS 10000

#define POLL_MS 50
/* The journal is streamed from this many metadata servers on. */
#define STREAM_SERVERS 3

/* --config and --bucket may be given this often. */
#define PAIRS_MAX 64

/* The values of an option that can be repeated. */
struct words {
    const char *at[PAIRS_MAX];
    size_t count;
};

struct listen {
    bool is_given;
    struct dfs_addr addr;
};

struct local_options {
    struct cli *cli;
    struct local_cluster cluster;
    int64_t data; /* 0: not given */
    int64_t metadata;
    const char *directory;
    struct words pairs;
    bool faults;
    bool wants_recommended;
    json_t *stored; /* what --recommended has stored in the new cluster; NULL: it does not apply */
    bool wants_s3;
    struct listen s3_listen;
    struct words buckets;
    struct local_s3_key key;
};

static void pause_ms(unsigned ms)
{
    const struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    (void)nanosleep(&time, NULL);
}

static enum dfs_status fail(enum dfs_status status, const struct dfs_why *why)
{
    return cli_fail("local", status, why->text);
}

/* Stopping --------------------------------------------------------------------------------------------------------- */

/* Sends the signal to all daemons of a role and waits. Returns how many still run. */
static size_t stop_role(const struct local_cluster *cluster, enum dfs_role role, int number, unsigned wait_ms)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), wait_ms * DFS_MILLISECONDS);
    size_t left = 0;

    for (size_t i = 0; i < cluster->count; i++) {
        const pid_t pid = cluster->daemons[i].role == role ? local_pid(cluster, &cluster->daemons[i]) : 0;

        if (pid != 0)
            (void)kill(pid, number);
    }
    for (;;) {
        left = 0;
        for (size_t i = 0; i < cluster->count; i++)
            left += cluster->daemons[i].role == role && local_pid(cluster, &cluster->daemons[i]) != 0;
        if (left == 0 || dfs_real_mono() >= until)
            return left;
        pause_ms(POLL_MS);
    }
}

/* Returns how many had to be killed. */
static size_t stop_role_surely(const struct local_cluster *cluster, enum dfs_role role)
{
    const size_t left = stop_role(cluster, role, SIGTERM, DOWN_MS);

    return left > 0 ? left - stop_role(cluster, role, SIGKILL, DOWN_MS) : 0;
}

static size_t stop_all(const struct local_cluster *cluster)
{
    /* Data servers report their stop to metadata, and that writes to etcd: so each stops after those that need it. */
    static const enum dfs_role order[] = {LOCAL_S3, DFS_ROLE_DATA, DFS_ROLE_META, DFS_ROLE_AUTH, LOCAL_ETCD};
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: local: waiting for the servers to stop");
    size_t killed = 0;

    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++)
        killed += stop_role_surely(cluster, order[i]);
    dfs_waiting_stop(waiting);
    for (size_t i = 0; i < cluster->count; i++) {
        char *pid_file = local_path(cluster, cluster->daemons[i].name, ".pid");

        (void)unlink(pid_file);
        dfs_free(pid_file);
    }
    if (killed > 0)
        (void)fprintf(stderr, "dfs: local: %zu servers did not stop within %d s and were killed\n", killed,
                      DOWN_MS / 1000);
    return killed;
}

/* up ----------------------------------------------------------------------------------------------------------------- */

static void print_log_end(const struct local_cluster *cluster, const struct local_daemon *daemon)
{
    char *path = local_path(cluster, daemon->name, ".log");
    char *bytes = NULL;
    size_t count = 0;
    size_t at;
    unsigned lines = 0;

    if (dfs_file_read(path, 64 * 1024 * 1024, &bytes, &count, NULL) == DFS_OK) {
        for (at = count; at > 0 && (bytes[at - 1] != '\n' || at == count || ++lines < 3);)
            at--;
        (void)fprintf(stderr, "%s", bytes + at);
    }
    dfs_free(bytes);
    dfs_free(path);
}

static void report_failed_start(const struct local_cluster *cluster, const struct local_daemon *daemon)
{
    if (cluster->is_foreground) {
        (void)fprintf(stderr, "dfs: local: %s failed to start; see its messages above\n", daemon->name);
        return;
    }
    (void)fprintf(stderr, "dfs: local: %s failed to start; last lines of %s/%s.log:\n", daemon->name,
                  cluster->directory, daemon->name);
    print_log_end(cluster, daemon);
}

/* NULL: all are running. The gateway starts last, and does not count before that. */
static struct local_daemon *first_exited(struct local_cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++)
        if ((cluster->daemons[i].role != LOCAL_S3 || cluster->daemons[i].child != 0) &&
            local_pid(cluster, &cluster->daemons[i]) == 0)
            return &cluster->daemons[i];
    return NULL;
}

/* A daemon that was killed just before this command may have looked alive, or still have held its port when its
 * successor started. So each gets a second start. If it exits again, prints the end of its log and returns false. */
static bool keep_running(struct local_options *local, bool restarted[LOCAL_DAEMONS_MAX])
{
    struct local_cluster *cluster = &local->cluster;
    struct local_daemon *daemon;
    struct dfs_why why;

    while ((daemon = first_exited(cluster)) != NULL) {
        if (restarted[daemon - cluster->daemons] || local_start(cluster, daemon, local->faults, &why) != DFS_OK) {
            report_failed_start(cluster, daemon);
            return false;
        }
        restarted[daemon - cluster->daemons] = true;
        pause_ms(POLL_MS);
    }
    return true;
}

struct states {
    size_t active;
};

static void take_states(void *ctx, const struct dfs_client_result *result)
{
    struct states *states = ctx;
    const struct dfs_m_nodes_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_NODES_PAGE)
        return;
    states->active = 0; /* a request that was given up may be answered too */
    for (uint32_t i = 0; i < page->nodes_count; i++)
        states->active += page->nodes[i].state == DFS_NODE_ACTIVE || page->nodes[i].state == DFS_NODE_DRAINING;
}

/* Counts the data servers that have joined. Gives up when a daemon has exited, for which the request would wait. */
static void ask_states(struct cli_session *session, struct local_cluster *cluster, struct states *states)
{
    const struct dfs_m_nodes nodes = {.after = {{0}}};
    dfs_time_ns checked = dfs_real_mono();
    struct cli_job job;
    bool is_up = true;

    cli_session_start(session, &job, DFS_CLIENT_NODES, &nodes, take_states, states);
    while (!job.is_done && is_up && session->interrupts == 0) {
        cli_session_poll(session, POLL_MS);
        if (dfs_real_mono() - checked >= POLL_MS * DFS_MILLISECONDS) {
            is_up = first_exited(cluster) == NULL;
            checked = dfs_real_mono();
        }
    }
    cli_session_leave(session, &job);
}

/* Logs in with the account of the profile. If the profile has none (after a logout), uses the cluster's own account and
 * leaves the profile as it is. */
static enum dfs_status login(struct cli_session *session, const struct local_cluster *cluster)
{
    const bool by_profile = session->profile.password_file[0] != '\0';
    char *own = local_path(cluster, LOCAL_ADMIN, ".password");
    const char *file = by_profile ? session->profile.password_file : own;
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct dfs_why why;
    enum dfs_status rc = DFS_OK;

    if (dfs_password_read(file, "", false, password, &why) != DFS_OK)
        rc = session->quiet ? DFS_BAD_CONFIG : cli_fail("local up", DFS_NOT_FOUND, why.text);
    dfs_free(own);
    if (rc == DFS_OK && by_profile) {
        rc = cli_session_login(session, session->profile.user, password, "local up");
    } else if (rc == DFS_OK) {
        const struct dfs_client_login as_admin = {.user = LOCAL_ADMIN, .password = password};

        rc = cli_session_do(session, "local up", DFS_CLIENT_LOGIN, &as_admin, NULL, NULL);
    }
    dfs_wipe(password, sizeof password);
    return rc;
}

/* Prints why `dfs local up` fails: it was interrupted, or not all data servers became active in time. */
static enum dfs_status fail_inactive(struct cli_session *session, const struct local_cluster *cluster, size_t active,
                                     bool logged_in)
{
    char words[CLI_WORDS_BYTES];

    if (session->interrupts > 0)
        return cli_fail("local up", DFS_ABORTED,
                        "interrupted; run dfs local down to stop the servers that were started");
    session->quiet = false;
    if (!logged_in && login(session, cluster) != DFS_OK) /* the failed login says why their state is not known */
        return DFS_TIMEOUT;
    (void)snprintf(words, sizeof words, "only %zu of %zu data servers are active after %d s; see the logs in %.300s",
                   active, local_count(cluster, DFS_ROLE_DATA), UP_MS / 1000, cluster->directory);
    return cli_fail("local up", DFS_TIMEOUT, words);
}

/* Without a stored owner, the directories belong to the user who mounts them. */
static enum dfs_status make_buckets(const struct local_options *local, struct cli_session *session)
{
    enum dfs_status rc = DFS_OK;

    session->quiet = false;
    for (size_t i = 0; i <= local->buckets.count && rc == DFS_OK; i++) {
        char *path = i > 0 ? dfs_path_join(LOCAL_S3_ROOT, local->buckets.at[i - 1]) : NULL;
        struct cli_job job = {.is_done = false};

        job.id = dfs_start_make_folder(session->dfs, i > 0 ? path : LOCAL_S3_ROOT, true, NULL, cli_job_done, &job);
        rc = cli_session_end(session, &job, "local up");
        dfs_free(path);
    }
    return rc;
}

/* A stored setting overrides the files, so a --config for it has no effect. */
static void warn_if_overridden(const struct local_options *local, json_t *row)
{
    const char *name = cli_text_of(row, "name");
    const size_t count = strlen(name);

    if (strcmp(cli_text_of(row, "source"), "cluster") != 0)
        return;
    for (size_t i = 0; i < local->pairs.count; i++)
        if (strncmp(local->pairs.at[i], name, count) == 0 && local->pairs.at[i][count] == '=')
            (void)fprintf(stderr,
                          "dfs: local: warning: the cluster stores %s %s, which overrides --config; to remove it, "
                          "run: dfs config unset %s\n",
                          name, cli_text_of(row, "value"), name);
}

/* At a restart, the profile's account may be no administrator. Only the warnings are lost then. */
static enum dfs_status check_recommended(struct local_options *local, struct cli_session *session)
{
    const bool is_marked = local_is_marked_recommended(&local->cluster);
    const bool is_restart = !local_is_new(&local->cluster);
    json_t *rows = NULL;

    if (!is_marked && !(is_restart && local->pairs.count > 0))
        return DFS_OK;
    session->quiet = !is_marked;
    const enum dfs_status rc = cli_recommend_compare(session, "local up", &rows);

    if (rc == DFS_OK && is_marked)
        local->stored = cli_recommend_stored(rows);
    for (size_t i = 0; rc == DFS_OK && i < json_array_size(rows); i++)
        warn_if_overridden(local, json_array_get(rows, i));
    json_decref(rows);
    return is_marked ? rc : DFS_OK;
}

static void take_streamed(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_health_done *done = result->message;

    if (result->status == DFS_OK && result->number == DFS_MSG_HEALTH_DONE)
        *(bool *)ctx = done->metadata_roles_count > 0 && done->metadata_roles[0].value != DFS_STANDBY_OF_ETCD;
}

/* A new cluster begins with its journal in etcd, and works meanwhile, so a timeout is no failure. */
static void await_stream(const struct local_options *local, struct cli_session *session, dfs_time_ns until)
{
    const bool is_expected =
        local_is_new(&local->cluster) && local_count(&local->cluster, DFS_ROLE_META) >= STREAM_SERVERS;
    bool is_streamed = false;

    while (is_expected && dfs_real_mono() < until && session->interrupts == 0 &&
           cli_session_do(session, "local up", DFS_CLIENT_HEALTH, NULL, take_streamed, &is_streamed) == DFS_OK &&
           !is_streamed)
        pause_ms(POLL_MS);
}

static enum dfs_status wait_active(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), UP_MS * DFS_MILLISECONDS);
    char *profile = local_path(cluster, "profile", ".json");
    struct cli cli = *local->cli;
    struct states states = {.active = 0};
    struct cli_session session;
    bool restarted[LOCAL_DAEMONS_MAX] = {false};
    bool logged_in = false;
    enum dfs_status rc;

    cli.profile = profile;
    rc = cli_session_open(&session, &cli, false, "local up");
    dfs_free(profile);
    if (rc != DFS_OK)
        return rc;
    session.quiet = true;
    /* A server that refuses its configuration or its directory ends at once. */
    pause_ms(POLL_MS);
    if (!keep_running(local, restarted)) {
        cli_session_close(&session);
        return DFS_IO;
    }
    struct dfs_waiting *waiting = dfs_waiting_start(
        "dfs: local: waiting for all data servers to be active; see the logs in %s", cluster->directory);

    for (;;) {
        if (!logged_in)
            logged_in = login(&session, cluster) == DFS_OK;
        states.active = 0;
        if (logged_in)
            ask_states(&session, cluster, &states);
        if (states.active == local_count(cluster, DFS_ROLE_DATA))
            break;
        if (!keep_running(local, restarted)) {
            rc = DFS_IO;
            break;
        }
        if (dfs_real_mono() > until || session.interrupts > 0) {
            rc = fail_inactive(&session, cluster, states.active, logged_in);
            break;
        }
        pause_ms(POLL_MS);
    }
    dfs_waiting_stop(waiting);
    if (rc == DFS_OK)
        rc = check_recommended(local, &session);
    if (rc == DFS_OK && local->wants_s3)
        rc = make_buckets(local, &session);
    if (rc == DFS_OK)
        await_stream(local, &session, until);
    cli_session_close(&session);
    return rc;
}

/* Starts those that do not run: etcd, or the servers. */
static enum dfs_status start_some(struct local_options *local, bool etcd)
{
    struct local_cluster *cluster = &local->cluster;
    struct dfs_why why;

    for (size_t i = 0; i < cluster->count; i++) {
        enum dfs_status status;

        if (cluster->daemons[i].role == LOCAL_S3 || (cluster->daemons[i].role == LOCAL_ETCD) != etcd ||
            local_pid(cluster, &cluster->daemons[i]) != 0)
            continue;
        status = local_start(cluster, &cluster->daemons[i], local->faults, &why);
        if (status != DFS_OK)
            return fail(status, &why);
    }
    return DFS_OK;
}

static enum dfs_status start_gateway(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), UP_MS * DFS_MILLISECONDS);
    bool restarted[LOCAL_DAEMONS_MAX] = {false};
    bool has_changed;
    struct dfs_why why;
    enum dfs_status status = local_s3_prepare(cluster, local->s3_listen.is_given ? &local->s3_listen.addr : NULL,
                                              &local->key, &has_changed, &why);

    if (status != DFS_OK)
        return fail(status, &why);
    struct local_daemon *gateway = local_s3_find(cluster);

    if (has_changed)
        (void)stop_role_surely(cluster, LOCAL_S3);
    while (local_pid(cluster, gateway) == 0 || !local_s3_is_ready(gateway)) {
        if (gateway->child == 0 && local_pid(cluster, gateway) == 0)
            status = local_start(cluster, gateway, false, &why);
        if (status != DFS_OK)
            return fail(status, &why);
        if (!keep_running(local, restarted))
            return DFS_IO;
        if (dfs_real_mono() > until) {
            dfs_why_set(&why, "the S3 gateway is not ready after %d s; see the logs in %.300s", UP_MS / 1000,
                        cluster->directory);
            return fail(DFS_TIMEOUT, &why);
        }
        pause_ms(POLL_MS);
    }
    return DFS_OK;
}

/* A path as a word of the shell, for lines that people copy. To be freed with dfs_free. */
static char *shell_word(const char *path)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
    struct dfs_conf_text text = {0};

    if (path[strspn(path, plain)] == '\0') {
        dfs_conf_text_add(&text, "%s", path);
        return dfs_conf_text_take(&text);
    }
    dfs_conf_text_add(&text, "'");
    for (; *path != '\0'; path++) {
        if (*path == '\'')
            dfs_conf_text_add(&text, "'\\''");
        else
            dfs_conf_text_add(&text, "%c", *path);
    }
    dfs_conf_text_add(&text, "'");
    return dfs_conf_text_take(&text);
}

static void print_up_json(const struct local_options *local, const char *profile, const char *endpoint)
{
    const struct local_cluster *cluster = &local->cluster;
    json_t *s3 = endpoint == NULL ? NULL
                                  : json_pack("{s:s, s:s, s:s, s:s}", "endpoint", endpoint, "region", LOCAL_S3_REGION,
                                              "access_key", local->key.id, "secret_key", local->key.secret);

    cli_print_json(json_pack("{s:s, s:s, s:i, s:o*, s:O*}", "dir", cluster->directory, "profile", profile, "data",
                             (int)local_count(cluster, DFS_ROLE_DATA), "s3", s3, "recommended", local->stored));
}

/* `indent` is for the terminal, which must not get control characters. */
static void add_export(struct dfs_conf_text *text, const char *indent, const char *name, const char *value)
{
    char shown[CLI_SHOWN_BYTES];
    char *word = shell_word(value);

    dfs_conf_text_add(text, "%sexport %s=%s\n", indent, name, indent[0] != '\0' ? cli_shown(word, shown) : word);
    dfs_free(word);
}

static void add_s3_exports(struct dfs_conf_text *text, const char *indent, const struct local_s3_key *key,
                           const char *endpoint)
{
    add_export(text, indent, "AWS_ENDPOINT_URL", endpoint);
    add_export(text, indent, "AWS_ACCESS_KEY_ID", key->id);
    add_export(text, indent, "AWS_SECRET_ACCESS_KEY", key->secret);
    add_export(text, indent, "AWS_REGION", LOCAL_S3_REGION);
    add_export(text, indent, "AWS_DEFAULT_REGION", LOCAL_S3_REGION);
}

static void save_variables(const struct local_options *local, const char *profile, const char *endpoint)
{
    char *path = local_path(&local->cluster, "variables", ".sh");
    struct dfs_conf_text text = {0};
    struct dfs_why why;

    add_export(&text, "", "DFS_PROFILE", profile);
    if (endpoint != NULL)
        add_s3_exports(&text, "", &local->key, endpoint);
    if (dfs_file_write(path, text.bytes, text.count, 0600, &why) != DFS_OK)
        (void)fprintf(stderr, "dfs: local: warning: %s\n", why.text);
    dfs_conf_text_close(&text);
    dfs_free(path);
}

static void print_up_text(const struct local_options *local, const char *profile, const char *endpoint)
{
    const struct local_cluster *cluster = &local->cluster;
    char *directory = shell_word(cluster->directory);
    char shown[CLI_SHOWN_BYTES];
    struct dfs_conf_text text = {0};

    cli_recommend_print_stored(local->stored);
    dfs_conf_text_add(&text, "%zu data servers are active. Try:\n\n", local_count(cluster, DFS_ROLE_DATA));
    add_export(&text, "  ", "DFS_PROFILE", profile);
    dfs_conf_text_add(&text, "  dfs put /etc/hostname first\n  dfs ls -l\n  dfs node list\n");
    if (endpoint != NULL) {
        dfs_conf_text_add(&text, "\nThe S3 gateway serves the directories in /" LOCAL_S3_ROOT
                                 " as buckets. For S3 clients:\n\n");
        add_s3_exports(&text, "  ", &local->key, endpoint);
    }
    (void)printf("%s\nTo set the variables: . %s/variables.sh\n", text.bytes, cli_shown(directory, shown));
    dfs_conf_text_close(&text);
    if (cluster->is_foreground)
        (void)printf("To stop the cluster, press Ctrl-C or send SIGTERM.\n");
    else
        (void)printf("To stop the cluster: dfs local down --dir %s\n", cli_shown(directory, shown));
    dfs_free(directory);
}

static void print_up(struct local_options *local)
{
    const struct local_daemon *gateway = local_s3_find(&local->cluster);
    char *profile = local_path(&local->cluster, "profile", ".json");
    char *endpoint = gateway != NULL ? local_s3_endpoint(gateway) : NULL;

    save_variables(local, profile, endpoint);
    if (local->cli->json)
        print_up_json(local, profile, endpoint);
    else
        print_up_text(local, profile, endpoint);
    dfs_free(endpoint);
    dfs_free(profile);
}

static enum dfs_status start_all(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    enum dfs_status rc = start_some(local, true);

    if (rc == DFS_OK)
        rc = start_some(local, false);
    if (rc == DFS_OK)
        rc = wait_active(local);
    if (rc == DFS_OK)
        local_mark_complete(cluster);
    if (rc == DFS_OK && (local->wants_s3 || local_s3_find(cluster) != NULL))
        rc = start_gateway(local);
    local_release_ports(cluster);
    if (rc == DFS_OK)
        print_up(local);
    return rc;
}

/* The signals are blocked from the start, so that none is lost, even in the first process of a container. */
static enum dfs_status run_in_foreground(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    sigset_t awaited;
    int number = SIGCHLD;

    (void)sigemptyset(&awaited);
    (void)sigaddset(&awaited, SIGTERM);
    (void)sigaddset(&awaited, SIGINT);
    (void)sigaddset(&awaited, SIGCHLD);
    (void)sigprocmask(SIG_BLOCK, &awaited, NULL);
    enum dfs_status rc = start_all(local);

    (void)fflush(stdout);
    while (rc == DFS_OK && number == SIGCHLD) {
        const struct local_daemon *exited = first_exited(cluster);

        if (exited != NULL) {
            (void)fprintf(stderr, "dfs: local: %s has exited; stopping the cluster\n", exited->name);
            rc = DFS_IO;
        } else {
            (void)sigwait(&awaited, &number);
        }
    }
    (void)stop_all(cluster);
    return rc;
}

/* Several metadata servers need etcd. Says so before anything is made. */
static enum dfs_status check_etcd(const struct local_options *local)
{
    char *program = local->metadata > 1 ? local_etcd_program() : NULL;
    const bool is_missing = local->metadata > 1 && program == NULL;

    dfs_free(program);
    return is_missing ? cli_fail("local up", DFS_BAD_CONFIG, LOCAL_ETCD_MISSING) : DFS_OK;
}

/* Whether the cluster has another number of these servers than was asked for (0: no number was). Says so. */
static bool is_other(struct local_options *local, int64_t wanted, enum dfs_role role, const char *name)
{
    const size_t count = local_count(&local->cluster, role);

    if (wanted == 0 || (size_t)wanted == count)
        return false;
    (void)cli_bad_usage(local->cli,
                        "the cluster in %s has %zu %s servers; to use a different number of servers, create a new "
                        "cluster with another --dir",
                        local->cluster.directory, count, name);
    return true;
}

static enum dfs_status up(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    struct dfs_why why;
    enum dfs_status status = local_load(cluster, &why);
    const bool is_new = status == DFS_NOT_FOUND;
    char replication[32];
    enum dfs_status rc;

    if ((local->wants_s3 || (status == DFS_OK && local_s3_find(cluster) != NULL)) &&
        local_s3_key_from_environment(&local->key, &why) != DFS_OK)
        return cli_bad_usage(local->cli, "%s", why.text);
    if (is_new) {
        rc = check_etcd(local);
        if (rc != DFS_OK)
            return rc;
        status = local_make(cluster, local->data != 0 ? (unsigned)local->data : DATA_DEFAULT,
                            local->metadata != 0 ? (unsigned)local->metadata : 1, &why);
    } else if (status == DFS_OK && is_other(local, local->data, DFS_ROLE_DATA, "data")) {
        return DFS_BAD_USAGE;
    } else if (status == DFS_OK && is_other(local, local->metadata, DFS_ROLE_META, "metadata")) {
        return DFS_BAD_USAGE;
    }
    if (status == DFS_OK && local->wants_recommended && local_is_new(cluster))
        status = local_mark_recommended(cluster, &why);
    if (status == DFS_OK && local->wants_recommended)
        status = local_s3_recommend(cluster, &why);
    if (status == DFS_OK && local->s3_listen.is_given && !dfs_address_is_loopback(&local->s3_listen.addr))
        status = local_s3_leave_loopback(cluster, &why);
    if (status != DFS_OK)
        return fail(status, &why);
    if (local->pairs.count > 0 && local_is_running(cluster))
        return cli_bad_usage(local->cli,
                             "the cluster in %s is running; stop it with dfs local down before changing its settings",
                             cluster->directory);
    if (cluster->is_foreground && local_is_running(cluster))
        return cli_bad_usage(local->cli, "--foreground: the cluster in %s is running; stop it with dfs local down",
                             cluster->directory);
    if (is_new && local_count(cluster, DFS_ROLE_DATA) < REPLICATION_DEFAULT) {
        /* With fewer servers than copies, nothing could be stored. A --config below may still set another number. */
        (void)snprintf(replication, sizeof replication, "replication=%zu", local_count(cluster, DFS_ROLE_DATA));
        status = local_configure(cluster, replication, &why);
        if (status != DFS_OK)
            return fail(status, &why);
    }
    for (size_t i = 0; i < local->pairs.count; i++) {
        status = local_s3_has_setting(local->pairs.at[i]) ? local_s3_configure(cluster, local->pairs.at[i], &why)
                                                          : local_configure(cluster, local->pairs.at[i], &why);
        if (status == DFS_BAD_USAGE)
            return cli_bad_usage(local->cli, "--config: %s", why.text);
        if (status != DFS_OK)
            return fail(status, &why);
    }
    return cluster->is_foreground ? run_in_foreground(local) : start_all(local);
}

/* down --------------------------------------------------------------------------------------------------------------- */

static enum dfs_status load(struct local_cluster *cluster)
{
    struct dfs_why why;
    const enum dfs_status status = local_load(cluster, &why);

    if (status == DFS_NOT_FOUND)
        (void)snprintf(why.text, sizeof why.text, "no cluster found in %.300s; create one with: dfs local up",
                       cluster->directory);
    return status == DFS_OK ? DFS_OK : fail(status, &why);
}

static enum dfs_status down(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    const enum dfs_status rc = load(cluster);

    if (rc != DFS_OK)
        return rc;
    const bool was_running = local_is_running(cluster);
    const size_t killed = stop_all(cluster);
    char word[CLI_SHOWN_BYTES];

    if (local->cli->json)
        cli_print_json(json_pack("{s:s, s:i}", "dir", cluster->directory, "killed", (int)killed));
    else
        (void)printf("%sstopped; the data remains in %s; to restart: dfs local up --dir %s\n",
                     was_running ? "" : "already ", cluster->directory, cli_shell_word(cluster->directory, word));
    if (was_running && !local->cli->json)
        local_advise_unmount();
    return DFS_OK;
}

/* status ------------------------------------------------------------------------------------------------------------- */

static enum dfs_status status_of(struct local_options *local)
{
    struct local_cluster *cluster = &local->cluster;
    json_t *list;
    enum dfs_status rc = load(cluster);

    if (rc != DFS_OK)
        return rc;
    list = json_array();
    if (!local->cli->json)
        (void)printf("%-6s  %-8s  %-21s  %-21s  %s\n", "NAME", "PROCESS", "ADDRESS", "HTTP", "NODE");
    for (size_t i = 0; i < cluster->count; i++) {
        const struct local_daemon *daemon = &cluster->daemons[i];
        const pid_t pid = local_pid(cluster, daemon);
        char id[DFS_ID_TEXT_BYTES];
        char address[64];
        char http[32];
        char process[16] = "down";

        dfs_id_print(&daemon->node, id);
        (void)snprintf(address, sizeof address, "%s:%u", daemon->ip, daemon->port);
        (void)snprintf(http, sizeof http, "127.0.0.1:%u", daemon->http);
        if (pid != 0)
            (void)snprintf(process, sizeof process, "%d", (int)pid);
        else
            rc = CLI_ANSWER_NO; /* the command worked, but not all daemons run */
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:i, s:b, s:s, s:s}", "name", daemon->name, "role",
                                                    local_role_name(daemon), "node", id, "pid", (int)pid, "running",
                                                    pid != 0, "address", address, "http", http));
        if (!local->cli->json)
            (void)printf("%-6s  %-8s  %-21s  %-21s  %s\n", daemon->name, process, address, http, id);
    }
    if (local->cli->json)
        cli_print_json(json_incref(list));
    json_decref(list);
    return rc;
}

/* The command -------------------------------------------------------------------------------------------------------- */

static enum dfs_status read_servers(const struct cli *cli, const struct cli_option *option, const char *value, int most,
                                    int64_t *ret_count)
{
    struct dfs_why why;

    if (dfs_count_parse(value, ret_count, &why) != DFS_OK)
        return cli_bad_usage(cli, "--%s: %s", option->form.name, why.text);
    if (*ret_count < 1 || *ret_count > most)
        return cli_bad_usage(cli, "--%s: %s must be from 1 to %d", option->form.name, dfs_quote_text(value).text, most);
    return DFS_OK;
}

static enum dfs_status read_data(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    return read_servers(cli, option, value, LOCAL_DATA_MAX, field);
}

static enum dfs_status read_metadata(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    return read_servers(cli, option, value, DFS_METADATA_MAX, field);
}

static enum dfs_status read_word(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    struct words *words = field;

    if (words->count == PAIRS_MAX)
        return cli_bad_usage(cli, "--%s can be given at most %d times", option->form.name, PAIRS_MAX);
    words->at[words->count++] = value;
    return DFS_OK;
}

static enum dfs_status read_bucket(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    if (!s3_bucket_name_is_valid(value))
        return cli_bad_usage(cli,
                             "--bucket: invalid name \"%s\": use 3 to 63 lowercase letters, digits, hyphens and dots",
                             dfs_quote_text(value).text);
    return read_word(cli, option, value, field);
}

static enum dfs_status read_listen(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    struct listen *listen = field;
    struct dfs_why why;

    if (dfs_address_resolve(value, &listen->addr, &why) != DFS_OK)
        return cli_bad_usage(cli, "--s3-listen: %s", why.text);
    listen->is_given = true;
    return DFS_OK;
}

#define OPTION_DIR \
    CLI_TEXT(local_options, directory, "dir", 0, "DIR", "the cluster's directory; default: ~/.local/share/dfs/local")

static const struct cli_option up_options[] = {
    CLI_RECOMMENDED(local_options, wants_recommended),
    CLI_READ(local_options, data, int64_t, read_data, "data", 0, "N",
             "number of data servers in a new cluster; default: 4"),
    CLI_READ(local_options, metadata, int64_t, read_metadata, "metadata", 0, "N",
             "number of metadata servers in a new cluster; default: 1; more than one requires etcd"),
    OPTION_DIR,
    CLI_READ(local_options, pairs, struct words, read_word, "config", 0, "KEY=VALUE",
             "change a setting in every program that uses it; can be repeated"),
    CLI_FLAG(local_options, wants_s3, "s3", 0,
             "add an S3 gateway, and print its access key;\n"
             "$DFS_S3_ACCESS_KEY and $DFS_S3_SECRET_KEY replace the random key"),
    CLI_READ(local_options, s3_listen, struct listen, read_listen, "s3-listen", 0, "ADDRESS",
             "with --s3: serve HTTP at this HOST:PORT; default: " LOCAL_S3_LISTEN "; port 0 picks one"),
    CLI_READ(local_options, buckets, struct words, read_bucket, "bucket", 0, "NAME",
             "with --s3: create this bucket unless it exists; can be repeated"),
    CLI_FLAG(local_options, cluster.is_foreground, "foreground", 0,
             "log to standard error until SIGTERM or Ctrl-C; fail if a server exits"),
    CLI_FLAG(local_options, faults, "faults", 0,
             "let tests inject faults into the servers, and log all events to files"),
};

static const struct cli_option dir_options[] = {
    OPTION_DIR,
};

static enum dfs_status on_cluster(struct cli *cli, struct local_options *local,
                                  enum dfs_status (*run)(struct local_options *local))
{
    local->cli = cli;
    local->cluster.claim = -1;
    if (local->directory != nullptr) {
        local->cluster.directory = dfs_path_absolute(local->directory);
    } else {
        local->cluster.directory = dfs_local_default_directory();
        local_advise_directory(&local->cluster, cli_last_word(cli->command));
    }
    const enum dfs_status status = run(local);

    local_close(&local->cluster);
    json_decref(local->stored);
    dfs_wipe(&local->key, sizeof local->key);
    return status;
}

static enum dfs_status run_up(struct cli *cli, struct local_options *local)
{
    local->wants_s3 |= local->s3_listen.is_given || local->buckets.count > 0;
    return on_cluster(cli, local, up);
}

static enum dfs_status run_down(struct cli *cli, struct local_options *local)
{
    return on_cluster(cli, local, down);
}

static enum dfs_status run_status(struct cli *cli, struct local_options *local)
{
    return on_cluster(cli, local, status_of);
}

CLI_COMMAND_WITH(local_up, run_up, local_options, up_options);
CLI_COMMAND_WITH(local_down, run_down, local_options, dir_options);
CLI_COMMAND_WITH(local_status, run_status, local_options, dir_options);
