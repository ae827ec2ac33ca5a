#include "apps/cli/local/local.h"

#include "apps/cli/local/local_etcd.h"
#include "apps/common/setup/making.h"
#include "apps/lib/profile.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "core/base/mem.h"
#include "core/conf/keytable.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "net_real/ca.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Below the ports that systems choose for connections (from 32768 on Linux), so that a daemon finds its port free when
 * it is started again. */
#define PORT_FIRST 20000
#define PORT_COUNT 12000

void local_release_ports(struct local_cluster *cluster)
{
    if (cluster->claim >= 0)
        (void)close(cluster->claim);
    cluster->claim = -1;
}

void local_close(struct local_cluster *cluster)
{
    dfs_free(cluster->directory);
    cluster->directory = NULL;
    local_release_ports(cluster);
}

char *local_path(const struct local_cluster *cluster, const char *name, const char *suffix)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s%s", cluster->directory, name, suffix);
    return dfs_conf_text_take(&text);
}

/* Ports ------------------------------------------------------------------------------------------------------------ */

/* Two `dfs local up` must not choose the same ports between finding them free and starting the daemons. Each therefore
 * first binds a name in the abstract namespace, which the system releases when the process ends. If the holder hangs,
 * the others go on without the name after this time. */
#define CLAIM_WAIT_MS 30000
#define CLAIM_RETRY_MS 20

static int claim_ports(void)
{
    static const char name[] = "dfs local up";
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct timespec pause = {.tv_nsec = CLAIM_RETRY_MS * 1000000L};

    memcpy(addr.sun_path + 1, name, sizeof name - 1);
    for (unsigned waited_ms = 0; fd >= 0 && waited_ms < CLAIM_WAIT_MS; waited_ms += CLAIM_RETRY_MS) {
        if (bind(fd, (const struct sockaddr *)&addr,
                 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + sizeof name)) == 0)
            return fd;
        (void)nanosleep(&pause, NULL);
    }
    if (fd >= 0)
        (void)close(fd);
    return -1;
}

static bool is_port_free(int type, unsigned port)
{
    const struct sockaddr_in addr = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    const bool is_free = fd >= 0 && bind(fd, (const struct sockaddr *)&addr, sizeof addr) == 0;

    if (fd >= 0)
        (void)close(fd);
    return is_free;
}

/* Returns the first of `count` successive ports that are free for TCP and UDP on loopback; 0: none found. They are
 * successive so that a new cluster does not take the port of a daemon that is down for a moment: the ports beside it
 * are in use. */
static unsigned find_ports(unsigned count)
{
    for (unsigned tries = 0; tries < 1000; tries++) {
        uint32_t random = 0;
        unsigned first;
        unsigned found = 0;

        making_random(&random, sizeof random);
        first = PORT_FIRST + random % (PORT_COUNT - count);
        while (found < count && is_port_free(SOCK_STREAM, first + found) && is_port_free(SOCK_DGRAM, first + found))
            found++;
        if (found == count)
            return first;
    }
    return 0;
}

enum dfs_status local_choose_ports(struct local_cluster *cluster, unsigned count, unsigned *ret_first,
                                   struct dfs_why *ret_why)
{
    if (cluster->claim < 0)
        cluster->claim = claim_ports();
    *ret_first = find_ports(count);
    if (*ret_first != 0)
        return DFS_OK;
    dfs_why_set(ret_why, "cannot find %u consecutive free ports on 127.0.0.1 between %d and %d", count, PORT_FIRST,
                PORT_FIRST + PORT_COUNT);
    return DFS_IO;
}

size_t local_count(const struct local_cluster *cluster, enum dfs_role role)
{
    size_t count = 0;

    for (size_t i = 0; i < cluster->count; i++)
        count += cluster->daemons[i].role == role;
    return count;
}

const char *local_role_name(const struct local_daemon *daemon)
{
    return daemon->role == LOCAL_ETCD ? "etcd" : daemon->role == LOCAL_S3 ? "s3" : dfs_role_name(daemon->role);
}

/* cluster.json ----------------------------------------------------------------------------------------------------- */

enum dfs_status local_save(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    json_t *daemons = json_array();

    for (size_t i = 0; i < cluster->count; i++) {
        const struct local_daemon *daemon = &cluster->daemons[i];

        (void)json_array_append_new(daemons, json_pack("{s:s, s:s, s:o, s:i, s:i, s:s*}", "name", daemon->name, "role",
                                                       local_role_name(daemon), "node", making_id_json(&daemon->node),
                                                       "port", (int)daemon->port, "http", (int)daemon->http, "ip",
                                                       daemon->role == LOCAL_S3 ? daemon->ip : NULL));
    }
    return making_json(
        cluster->directory, "cluster", ".json",
        json_pack("{s:i, s:o, s:o}", "dfs_local", 1, "cluster", making_id_json(&cluster->cluster), "daemons", daemons),
        ret_why);
}

static bool load_daemon(json_t *from, struct local_daemon *daemon)
{
    const char *name = json_string_value(json_object_get(from, "name"));
    const char *role = json_string_value(json_object_get(from, "role"));
    const char *node = json_string_value(json_object_get(from, "node"));
    const char *ip = json_string_value(json_object_get(from, "ip"));

    if (name == NULL || strlen(name) >= sizeof daemon->name || role == NULL || node == NULL ||
        !dfs_id_parse(node, &daemon->node))
        return false;
    (void)snprintf(daemon->name, sizeof daemon->name, "%s", name);
    (void)snprintf(daemon->ip, sizeof daemon->ip, "%s", ip != NULL ? ip : LOCAL_IP);
    daemon->role = DFS_ROLE_AUTH;
    while (daemon->role < LOCAL_S3 && strcmp(role, local_role_name(daemon)) != 0)
        daemon->role++;
    daemon->port = (uint16_t)json_integer_value(json_object_get(from, "port"));
    daemon->http = (uint16_t)json_integer_value(json_object_get(from, "http"));
    return strcmp(role, local_role_name(daemon)) == 0;
}

enum dfs_status local_load(struct local_cluster *cluster, struct dfs_why *ret_why)
{
    char *path = local_path(cluster, "cluster", ".json");
    char *bytes = NULL;
    const char *id;
    json_t *whole;
    json_t *list;
    json_t *daemon;
    size_t i;
    bool good;
    enum dfs_status status = dfs_file_read(path, DFS_JSON_BYTES_MAX, &bytes, NULL, ret_why);

    if (status != DFS_OK) {
        dfs_free(path);
        return status == DFS_NOT_FOUND ? DFS_NOT_FOUND : DFS_BAD_CONFIG;
    }
    whole = json_loads(bytes, 0, NULL);
    dfs_free(bytes);
    id = json_string_value(json_object_get(whole, "cluster"));
    list = json_object_get(whole, "daemons");
    good = id != NULL && dfs_id_parse(id, &cluster->cluster) && json_array_size(list) >= 3 &&
           json_array_size(list) <= LOCAL_DAEMONS_MAX;
    cluster->count = 0;
    if (good)
        json_array_foreach(list, i, daemon) good = good && load_daemon(daemon, &cluster->daemons[cluster->count++]);
    if (!good)
        dfs_why_set(ret_why, "%s: invalid cluster description; remove the directory and run dfs local up again", path);
    json_decref(whole);
    dfs_free(path);
    return good ? DFS_OK : DFS_BAD_CONFIG;
}

bool local_load_owner(const char *profile, struct local_cluster *ret_cluster)
{
    struct dfs_why why;

    *ret_cluster = (struct local_cluster){.claim = -1};
    if (profile == NULL || profile[0] == '\0')
        return false;
    ret_cluster->directory = dfs_path_absolute(profile);
    char *slash = strrchr(ret_cluster->directory, '/');

    if (slash == NULL)
        return false;
    *slash = '\0';
    return local_load(ret_cluster, &why) == DFS_OK;
}

/* Making a cluster --------------------------------------------------------------------------------------------------- */

/* Makes the first account, whose password is in the file admin.password. */
static enum dfs_status make_admin(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    char password[MAKING_PASSWORD_BYTES];
    char *config = local_path(cluster, "auth", ".json");
    const char *const arguments[] = {"user",     "add",  LOCAL_ADMIN, "--scope", MAKING_ADMIN_SCOPE,
                                     "--config", config, NULL};
    enum dfs_status status;

    making_password(password);
    status = making_text(cluster->directory, LOCAL_ADMIN, ".password", password, ret_why);
    if (status == DFS_OK && making_run("dfs-auth", arguments, password) != 0) {
        dfs_why_set(ret_why, "cannot create the cluster's first account: the command dfs-auth user add failed");
        status = DFS_IO;
    }
    dfs_wipe(password, sizeof password);
    dfs_free(config);
    return status;
}

static json_t *address_json(unsigned port)
{
    char text[32];

    (void)snprintf(text, sizeof text, "127.0.0.1:%u", port);
    return json_string(text);
}

/* "127.0.0.1:20001,127.0.0.1:20003": all metadata servers. */
static json_t *metadata_json(const struct local_cluster *cluster)
{
    struct dfs_conf_text text = {0};
    json_t *list;

    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->daemons[i].role == DFS_ROLE_META)
            dfs_conf_text_add(&text, "%s127.0.0.1:%u", text.count > 0 ? "," : "", cluster->daemons[i].port);
    list = json_string(text.bytes);
    dfs_conf_text_close(&text);
    return list;
}

static json_t *file_json(const char *name, const char *suffix)
{
    char text[32];

    (void)snprintf(text, sizeof text, "%s%s", name, suffix);
    return json_string(text);
}

static enum dfs_status make_daemon(const struct local_cluster *cluster, const struct local_daemon *daemon,
                                   const struct dfs_cert *ca, struct dfs_why *ret_why)
{
    struct dfs_cert cert = {NULL, NULL};
    const bool is_etcd = daemon->role == LOCAL_ETCD; /* its certificate may say anything; data servers may do least */
    enum dfs_status status =
        dfs_ca_issue(ca, is_etcd ? DFS_ROLE_DATA : daemon->role, &cluster->cluster, &daemon->node, &cert);
    json_t *config;

    if (status != DFS_OK) {
        dfs_why_set(ret_why, "cannot create a certificate for %s: %s", daemon->name, dfs_ca_reason());
        return status;
    }
    if (daemon->role == DFS_ROLE_AUTH)
        making_show_ca(ca, &cert);
    status = making_cert(cluster->directory, daemon->name, &cert, ret_why);
    dfs_cert_close(&cert);
    if (status != DFS_OK || is_etcd)
        return status;
    config = json_pack("{s:o, s:o, s:o, s:o, s:s, s:o, s:o, s:s}", "cluster", making_id_json(&cluster->cluster), "node",
                       making_id_json(&daemon->node), "listen", address_json(daemon->port), "http",
                       address_json(daemon->http), "ca", "ca.pem", "certificate", file_json(daemon->name, ".pem"),
                       "key", file_json(daemon->name, ".key"), "data_dir", daemon->name);
    if (daemon->role == DFS_ROLE_AUTH)
        (void)json_object_update_new(config, json_pack("{s:s, s:s}", "control", "auth.control", "ca_key", "ca.key"));
    if (daemon->role == DFS_ROLE_META) {
        (void)json_object_set_new(config, "auth", address_json(cluster->daemons[0].port));
        (void)json_object_set_new(config, "root_secret", json_string("root.secret"));
    }
    if (daemon->role == DFS_ROLE_META && local_count(cluster, LOCAL_ETCD) > 0) {
        char *urls = local_etcd_urls(cluster, false);

        (void)json_object_set_new(config, "name", json_string(daemon->name));
        (void)json_object_set_new(config, "journal", json_string("etcd"));
        (void)json_object_set_new(config, "journal_servers", json_string(urls));
        dfs_free(urls);
    }
    if (daemon->role == DFS_ROLE_DATA) {
        (void)json_object_set_new(config, "metadata", metadata_json(cluster));
        (void)json_object_set_new(config, "name", json_string(daemon->name));
    }
    return making_json(cluster->directory, daemon->name, ".json", config, ret_why);
}

static enum dfs_status make_profile(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    struct dfs_cert cert = {NULL, NULL};
    json_t *names = json_object();
    enum dfs_status status = dfs_cert_self_signed(LOCAL_ADMIN, &cert);

    if (status == DFS_OK)
        status = making_cert(cluster->directory, "client", &cert, ret_why);
    dfs_cert_close(&cert);
    for (size_t i = 0; i < cluster->count; i++) {
        char id[DFS_ID_TEXT_BYTES];

        dfs_id_print(&cluster->daemons[i].node, id);
        (void)json_object_set_new(names, id, json_string(cluster->daemons[i].name));
    }
    if (status != DFS_OK) {
        json_decref(names);
        return status;
    }
    return making_json(cluster->directory, "profile", ".json",
                       json_pack("{s:o, s:o, s:s, s:s, s:s, s:s, s:s, s:o}", "auth",
                                 address_json(cluster->daemons[0].port), "metadata", metadata_json(cluster), "ca",
                                 "ca.pem", "certificate", "client.pem", "key", "client.key", "user", LOCAL_ADMIN,
                                 "password_file", LOCAL_ADMIN ".password", "names", names),
                       ret_why);
}

static enum dfs_role role_at(size_t i, unsigned data, unsigned metadata)
{
    if (i == 0)
        return DFS_ROLE_AUTH;
    if (i >= 2 && i < 2 + (size_t)data)
        return DFS_ROLE_DATA;
    return i <= data + (size_t)metadata ? DFS_ROLE_META : LOCAL_ETCD;
}

static void name_daemon(struct local_daemon *daemon, size_t i, unsigned data, unsigned metadata)
{
    if (daemon->role == DFS_ROLE_DATA)
        (void)snprintf(daemon->name, sizeof daemon->name, "d%u", (unsigned)(i - 1) % 1000);
    else if (daemon->role == DFS_ROLE_META && i > 1)
        (void)snprintf(daemon->name, sizeof daemon->name, "meta%u", (unsigned)(i - data) % 10);
    else if (daemon->role == LOCAL_ETCD)
        (void)snprintf(daemon->name, sizeof daemon->name, "etcd%u", (unsigned)(i - data - metadata) % 10);
    else
        (void)snprintf(daemon->name, sizeof daemon->name, "%s", dfs_role_name(daemon->role));
}

static enum dfs_status name_daemons(struct local_cluster *cluster, unsigned data, unsigned metadata,
                                    struct dfs_why *ret_why)
{
    unsigned port;

    cluster->cluster = making_id();
    cluster->count = 1 + data + metadata + (metadata > 1 ? LOCAL_ETCD_MEMBERS : 0);
    if (local_choose_ports(cluster, 2 * (unsigned)cluster->count, &port, ret_why) != DFS_OK)
        return DFS_IO;
    for (size_t i = 0; i < cluster->count; i++) {
        struct local_daemon *daemon = &cluster->daemons[i];

        *daemon = (struct local_daemon){
            .role = role_at(i, data, metadata),
            .node = making_id(),
            .ip = LOCAL_IP,
            .port = (uint16_t)(port + 2 * i),
            .http = (uint16_t)(port + 2 * i + 1),
        };
        name_daemon(daemon, i, data, metadata);
    }
    return DFS_OK;
}

/* While this file exists, the daemons may start with empty directories, because the cluster was never complete. */
#define NEW_NAME "new"
#define NEW_RECOMMENDED "recommended\n"

static enum dfs_status mark_new(const struct local_cluster *cluster, const char *text, struct dfs_why *ret_why)
{
    char *path = local_path(cluster, NEW_NAME, "");
    const enum dfs_status status = dfs_file_write(path, text, strlen(text), 0600, ret_why);

    dfs_free(path);
    return status;
}

enum dfs_status local_make(struct local_cluster *cluster, unsigned data, unsigned metadata, struct dfs_why *ret_why)
{
    struct dfs_cert ca = {NULL, NULL};
    enum dfs_status status = dfs_directory_make(cluster->directory, 0700, ret_why);

    if (status == DFS_OK)
        status = name_daemons(cluster, data, metadata, ret_why);
    if (status == DFS_OK) {
        status = dfs_ca_make("dfs local cluster", &ca);
        if (status == DFS_OK)
            status = making_cert(cluster->directory, "ca", &ca, ret_why);
    }
    if (status == DFS_OK)
        status = making_secrets(cluster->directory, ret_why);
    for (size_t i = 0; i < cluster->count && status == DFS_OK; i++)
        status = make_daemon(cluster, &cluster->daemons[i], &ca, ret_why);
    dfs_cert_close(&ca);
    if (status == DFS_OK)
        status = make_profile(cluster, ret_why);
    if (status == DFS_OK)
        status = make_admin(cluster, ret_why);
    if (status == DFS_OK)
        status = mark_new(cluster, "", ret_why);
    /* Written last: a directory with this file is a complete cluster. */
    return status == DFS_OK ? local_save(cluster, ret_why) : status;
}

bool local_is_new(const struct local_cluster *cluster)
{
    char *path = local_path(cluster, NEW_NAME, "");
    const bool found = dfs_file_exists(path);

    dfs_free(path);
    return found;
}

enum dfs_status local_mark_recommended(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    return mark_new(cluster, NEW_RECOMMENDED, ret_why);
}

bool local_is_marked_recommended(const struct local_cluster *cluster)
{
    char *path = local_path(cluster, NEW_NAME, "");
    char *text = NULL;
    const bool found = dfs_file_read(path, 64, &text, NULL, NULL) == DFS_OK && strcmp(text, NEW_RECOMMENDED) == 0;

    dfs_free(text);
    dfs_free(path);
    return found;
}

void local_mark_complete(const struct local_cluster *cluster)
{
    char *path = local_path(cluster, NEW_NAME, "");

    (void)unlink(path);
    dfs_free(path);
}

/* --config --------------------------------------------------------------------------------------------------------- */

static enum dfs_status set_everywhere(const struct local_cluster *cluster, unsigned roles, const char *key,
                                      json_t *value, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i <= cluster->count && status == DFS_OK; i++) {
        const bool is_profile = i == cluster->count;
        const bool is_gateway = !is_profile && cluster->daemons[i].role == LOCAL_S3;
        const unsigned bit = is_profile ? DFS_FOR_CLIENT : is_gateway ? 0 : dfs_config_roles(cluster->daemons[i].role);
        char *path = local_path(cluster, is_profile ? "profile" : cluster->daemons[i].name, ".json");

        if ((roles & bit) != 0 || (is_gateway && strcmp(key, "log_level") == 0))
            status = dfs_profile_change(path, json_pack("{s:O}", key, value), ret_why);
        dfs_free(path);
    }
    return status;
}

enum dfs_status local_configure(const struct local_cluster *cluster, const char *pair, struct dfs_why *ret_why)
{
    const char *equals = strchr(pair, '=');
    struct dfs_settings settings;
    const struct dfs_conf_key *row;
    char key[64] = "";
    json_t *all;
    json_t *value;
    enum dfs_status status;

    if (equals == NULL || equals == pair || (size_t)(equals - pair) >= sizeof key) {
        dfs_why_set(ret_why, "invalid setting \"%s\": expected KEY=VALUE, such as repair_grace=0s",
                    dfs_quote_text(pair).text);
        return DFS_BAD_USAGE;
    }
    memcpy(key, pair, (size_t)(equals - pair));
    if (strcmp(key, "log_level") == 0) {
        if (dfs_words_find(DFS_LOG_LEVELS, equals + 1) < 0) {
            dfs_why_set(ret_why, "log_level must be %s", dfs_words_listed(DFS_LOG_LEVELS).text);
            return DFS_BAD_USAGE;
        }
        value = json_string(equals + 1);
        status = set_everywhere(cluster, DFS_FOR_SERVERS, key, value, ret_why);
        json_decref(value);
        return status;
    }
    if (strcmp(key, "capacity") == 0) {
        int64_t bytes = 0;

        if (dfs_size_parse(equals + 1, &bytes, ret_why) != DFS_OK)
            return DFS_BAD_USAGE;
        value = json_string(equals + 1);
        status = set_everywhere(cluster, DFS_FOR_DATA, key, value, ret_why);
        json_decref(value);
        return status;
    }
    dfs_settings_init(&settings);
    if (dfs_settings_set(&settings, key, equals + 1, false, ret_why) != DFS_OK)
        return DFS_BAD_USAGE;
    row = dfs_keytable_find(&dfs_settings_table, key);
    all = dfs_settings_export(&settings);
    status =
        set_everywhere(cluster, row->roles != 0 ? row->roles : DFS_FOR_ALL, key, json_object_get(all, key), ret_why);
    if (status == DFS_OK && strcmp(key, "data_transport") == 0) {
        const bool is_sealed = settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED;

        status =
            set_everywhere(cluster, DFS_FOR_CLIENT, "require_sealed", is_sealed ? json_true() : json_null(), ret_why);
    }
    json_decref(all);
    return status;
}

/* Processes -------------------------------------------------------------------------------------------------------- */

/* The directory may have been written in another way when the daemon was started: "." or with a link. */
static bool is_file(const struct stat *file, const char *path)
{
    struct stat other;

    return path[0] == '/' && stat(path, &other) == 0 && other.st_ino == file->st_ino && other.st_dev == file->st_dev;
}

static bool runs_config(pid_t pid, const char *config)
{
    struct stat file;
    char path[64];
    char *bytes = NULL;
    size_t count = 0;
    bool found = false;

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    if (stat(config, &file) != 0 || dfs_file_read(path, 65536, &bytes, &count, NULL) != DFS_OK)
        return false;
    for (size_t at = 0; at < count; at += strlen(bytes + at) + 1)
        found = found || is_file(&file, bytes + at);
    dfs_free(bytes);
    return found;
}

pid_t local_pid(const struct local_cluster *cluster, const struct local_daemon *daemon)
{
    /* The command line of a starting daemon proves nothing: it is empty during each exec, also that of a wrapper. */
    if (daemon->child != 0 && waitpid(daemon->child, NULL, WNOHANG) == 0)
        return daemon->child;

    char *path = local_path(cluster, daemon->name, ".pid");
    char *config = local_path(cluster, daemon->name, ".json");
    char *bytes = NULL;
    pid_t pid = 0;

    if (dfs_file_read(path, 64, &bytes, NULL, NULL) == DFS_OK)
        pid = (pid_t)strtol(bytes, NULL, 10);
    if (pid > 0 && !runs_config(pid, config))
        pid = 0; /* it ended, and another process may have the number now */
    dfs_free(bytes);
    dfs_free(config);
    dfs_free(path);
    return pid > 0 ? pid : 0;
}

bool local_is_running(const struct local_cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (local_pid(cluster, &cluster->daemons[i]) != 0)
            return true;
    return false;
}

/* In a child of `dfs local up --foreground`, which blocks signals and may itself be killed. */
static void follow_parent(void)
{
    sigset_t none;

    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
}

/* `log` NULL: in the foreground. Returns when the child runs the program: before that, it looks like this process,
 * and not like the daemon (local_pid). */
static pid_t start_program(const char *program, const char *log, char *const argv[])
{
    int ends[2] = {-1, -1};
    char nothing;
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    pid = fork();
    if (pid == 0 && log == NULL)
        follow_parent();
    if (pid == 0)
        dfs_program_become(program, log, argv); /* closes both ends */
    (void)close(ends[1]);
    while (pid > 0 && read(ends[0], &nothing, 1) < 0 && errno == EINTR) {
        /* again */
    }
    (void)close(ends[0]);
    return pid;
}

enum dfs_status local_start(const struct local_cluster *cluster, struct local_daemon *daemon, bool faults,
                            struct dfs_why *ret_why)
{
    char name[16];
    char *config = local_path(cluster, daemon->name, ".json");
    char *log = local_path(cluster, daemon->name, ".log");
    char *pid_file = local_path(cluster, daemon->name, ".pid");
    char *fault = local_path(cluster, daemon->name, ".fault");
    char *events = local_path(cluster, daemon->name, ".events");
    const bool is_etcd = daemon->role == LOCAL_ETCD;
    const bool is_server = !is_etcd && daemon->role != LOCAL_S3;
    char option_config[] = "--config";
    char option_etcd[] = "--config-file";
    char option_fresh[] = "--fresh-store";
    char option_recommended[] = "--recommended";
    char option_fault[] = "--fault-socket";
    char option_events[] = "--event-log";
    char *program;
    char *argv[10];
    size_t argc = 0;
    char text[24];
    enum dfs_status status = DFS_OK;
    pid_t pid;

    (void)snprintf(name, sizeof name, "dfs-%s", local_role_name(daemon));
    program = is_etcd ? local_etcd_program() : dfs_program_path(name);
    argv[argc++] = program;
    argv[argc++] = is_etcd ? option_etcd : option_config;
    argv[argc++] = config;
    if (faults && is_server) {
        argv[argc++] = option_fault;
        argv[argc++] = fault;
        argv[argc++] = option_events;
        argv[argc++] = events;
    }
    if (daemon->role != DFS_ROLE_AUTH && is_server && local_is_new(cluster))
        argv[argc++] = option_fresh;
    if (daemon->role == DFS_ROLE_META && local_is_marked_recommended(cluster))
        argv[argc++] = option_recommended;
    argv[argc] = NULL;
    if (is_etcd)
        status = local_etcd_configure(cluster, daemon, ret_why);
    if (status == DFS_OK && program == NULL) {
        dfs_why_set(ret_why, LOCAL_ETCD_MISSING);
        status = DFS_BAD_CONFIG;
    } else if (status == DFS_OK && access(program, X_OK) != 0) {
        dfs_why_set(ret_why, "%s: %s", program, strerror(errno));
        status = DFS_IO;
    } else if (status == DFS_OK) {
        pid = start_program(program, cluster->is_foreground ? NULL : log, argv);
        (void)snprintf(text, sizeof text, "%d\n", (int)pid);
        if (pid < 0) {
            dfs_why_set(ret_why, "cannot start %s: %s", daemon->name, strerror(errno));
            status = DFS_IO;
        } else {
            daemon->child = pid;
            status = dfs_file_write(pid_file, text, strlen(text), 0600, ret_why);
        }
    }
    dfs_free(program);
    dfs_free(config);
    dfs_free(log);
    dfs_free(pid_file);
    dfs_free(fault);
    dfs_free(events);
    return status;
}
