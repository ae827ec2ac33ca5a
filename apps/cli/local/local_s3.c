#include "apps/cli/local/local_s3.h"

#include "apps/common/daemon/line_socket.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "apps/common/os/password.h"
#include "apps/common/os/waiting.h"
#include "apps/lib/profile.h"
#include "core/auth/access.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "apps/common/daemon/probe.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define NAME "s3" /* of the daemon and of its account */

#define AUTH_ANSWER_MS 30000

struct local_daemon *local_s3_find(struct local_cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->daemons[i].role == LOCAL_S3)
            return &cluster->daemons[i];
    return NULL;
}

/* NULL: the file is missing or invalid. */
static json_t *load_json(const struct local_cluster *cluster, const char *name, const char *suffix)
{
    char *path = local_path(cluster, name, suffix);
    json_t *value = dfs_json_file_load(path, NULL);

    dfs_free(path);
    return value;
}

/* The account and the key ------------------------------------------------------------------------------------------ */

/* Sends a command of auth_control.h. It counts as done if it fails with the status `harmless`. */
static enum dfs_status tell_auth(const struct local_cluster *cluster, json_t *take_command, enum dfs_status harmless,
                                 struct dfs_why *ret_why)
{
    char *line = json_dumps(take_command, JSON_COMPACT);
    struct dfs_conf_text text = {0};

    json_decref(take_command);
    if (line == NULL) {
        dfs_why_set(ret_why, "the access key and its secret must be valid UTF-8");
        return DFS_BAD_USAGE;
    }
    char *path = local_path(cluster, "auth", ".control");
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: local: waiting for the auth server at %s", path);
    enum dfs_status status = dfs_line_socket_ask(path, line, AUTH_ANSWER_MS, &text, ret_why);

    dfs_waiting_stop(waiting);
    json_t *reply = status == DFS_OK ? json_loads(text.bytes, 0, NULL) : NULL;
    const char *name = json_string_value(json_object_get(reply, "status"));
    const char *words = json_string_value(json_object_get(reply, "error"));

    if (status == DFS_OK && !json_is_true(json_object_get(reply, "ok")) &&
        (name == NULL || strcmp(name, dfs_status_name(harmless)) != 0)) {
        dfs_why_set(ret_why, "cannot set up the S3 gateway's account and access key: %s",
                    words != NULL ? words : "invalid reply from the auth server");
        status = DFS_BAD_CONFIG;
    }
    json_decref(reply);
    dfs_conf_text_close(&text);
    dfs_free(path);
    dfs_wipe(line, strlen(line));
    free(line);
    return status;
}

/* The password is stored first, so that an interrupted attempt can be repeated. */
static enum dfs_status add_account(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    char *path = local_path(cluster, NAME, ".password");
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    const bool is_repeated = dfs_file_exists(path);
    enum dfs_status status;

    if (is_repeated) {
        status = dfs_password_read(path, "", false, password, ret_why);
    } else {
        making_password(password);
        status = making_text(cluster->directory, NAME, ".password", password, ret_why);
    }
    if (status == DFS_OK)
        status = tell_auth(cluster,
                           json_pack("{s:{s:s, s:s, s:s, s:s}}", "gateway_add", "user", NAME, "password", password,
                                     "root", "/" LOCAL_S3_ROOT, "scope", "r:/" LOCAL_S3_ROOT), /* for "public" */
                           is_repeated ? DFS_EXISTS : DFS_OK, ret_why);
    if (status == DFS_BAD_CONFIG && !is_repeated)
        (void)unlink(path);
    dfs_wipe(password, sizeof password);
    dfs_free(path);
    return status;
}

static bool set_key(struct local_s3_key *key, const char *id, const char *secret)
{
    if (id == NULL || secret == NULL || id[0] == '\0' || secret[0] == '\0' || strlen(id) >= sizeof key->id ||
        strlen(secret) >= sizeof key->secret)
        return false;
    (void)snprintf(key->id, sizeof key->id, "%s", id);
    (void)snprintf(key->secret, sizeof key->secret, "%s", secret);
    return true;
}

enum dfs_status local_s3_key_from_environment(struct local_s3_key *ret_key, struct dfs_why *ret_why)
{
    const char *id = getenv("DFS_S3_ACCESS_KEY");
    const char *secret = getenv("DFS_S3_SECRET_KEY");

    *ret_key = (struct local_s3_key){.id = ""};
    if (((id == NULL || id[0] == '\0') && (secret == NULL || secret[0] == '\0')) || set_key(ret_key, id, secret))
        return DFS_OK;
    dfs_why_set(ret_why, "set both DFS_S3_ACCESS_KEY and DFS_S3_SECRET_KEY (under %zu bytes each), or neither",
                sizeof ret_key->id);
    return DFS_BAD_USAGE;
}

static void generate_key(struct local_s3_key *ret_key)
{
    uint8_t random[DFS_ACCESS_RANDOM_BYTES];
    struct dfs_access_key made;

    making_random(random, sizeof random);
    dfs_access_key_make(random, &made);
    (void)set_key(ret_key, made.id, made.secret);
    dfs_wipe(random, sizeof random);
    dfs_wipe(&made, sizeof made);
}

static enum dfs_status add_key(const struct local_cluster *cluster, const struct local_s3_key *key,
                               struct dfs_why *ret_why)
{
    return tell_auth(cluster,
                     json_pack("{s:{s:s, s:s, s:s, s:s}}", "access_add", "user", LOCAL_ADMIN, "gateway", NAME, "key",
                               key->id, "secret", key->secret),
                     DFS_OK, ret_why);
}

/* The old key goes first, because the new one may have the same ID. It returns if the new one is refused. */
static enum dfs_status replace_key(const struct local_cluster *cluster, const struct local_s3_key *old,
                                   const struct local_s3_key *key, struct dfs_why *ret_why)
{
    const bool has_old = old->id[0] != '\0';
    enum dfs_status status = DFS_OK;

    if (has_old)
        status = tell_auth(cluster, json_pack("{s:{s:s}}", "access_remove", "key", old->id), DFS_NOT_FOUND, ret_why);
    if (status == DFS_OK)
        status = add_key(cluster, key, ret_why);
    if (status == DFS_OK)
        return making_json(cluster->directory, NAME, ".access.json",
                           json_pack("{s:s, s:s}", "key", key->id, "secret", key->secret), ret_why);
    if (has_old)
        (void)add_key(cluster, old, &(struct dfs_why){""});
    return status;
}

static enum dfs_status settle_key(const struct local_cluster *cluster, struct local_s3_key *key, bool *has_changed,
                                  struct dfs_why *ret_why)
{
    json_t *stored = load_json(cluster, NAME, ".access.json");
    struct local_s3_key old = {.id = ""};
    enum dfs_status status = DFS_OK;

    (void)set_key(&old, json_string_value(json_object_get(stored, "key")),
                  json_string_value(json_object_get(stored, "secret")));
    json_decref(stored);
    if (key->id[0] == '\0')
        *key = old;
    if (key->id[0] == '\0')
        generate_key(key);
    if (strcmp(key->id, old.id) != 0 || strcmp(key->secret, old.secret) != 0) {
        status = replace_key(cluster, &old, key, ret_why);
        *has_changed = true; /* the gateway caches keys */
    }
    dfs_wipe(&old, sizeof old);
    return status;
}

/* Configuration ---------------------------------------------------------------------------------------------------- */

/* The gateway gets the client settings of --config this way. */
static enum dfs_status write_profile(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    static const char *const personal[] = {"token", "token_expires_s", "login", "certificate", "key", "names"};
    json_t *profile = load_json(cluster, "profile", ".json");

    if (!json_is_object(profile)) {
        dfs_why_set(ret_why, "cannot read %.300s/profile.json", cluster->directory);
        json_decref(profile);
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < sizeof personal / sizeof personal[0]; i++)
        (void)json_object_del(profile, personal[i]);
    (void)json_object_set_new(profile, "user", json_string(NAME));
    (void)json_object_set_new(profile, "password_file", json_string(NAME ".password"));
    return making_json(cluster->directory, NAME, ".profile.json", profile, ret_why);
}

/* Keeps the keys that the user has added. */
static enum dfs_status write_config(const struct local_cluster *cluster, const struct local_daemon *gateway,
                                    const struct dfs_addr *listen, struct dfs_why *ret_why)
{
    char *path = local_path(cluster, NAME, ".json");
    json_t *auth = load_json(cluster, "auth", ".json");
    json_t *keys = json_pack("{s:s, s:o, s:o, s:b, s:O*}", "profile", NAME ".profile.json", "listen",
                             json_sprintf("%s:%u", gateway->ip, gateway->port), "http",
                             json_sprintf(LOCAL_IP ":%u", gateway->http), "allow_http",
                             !dfs_address_is_loopback(listen), "log_level", json_object_get(auth, "log_level"));
    const enum dfs_status status = dfs_profile_change(path, keys, ret_why);

    json_decref(auth);
    dfs_free(path);
    return status;
}

static enum dfs_status add_daemon(struct local_cluster *cluster, struct dfs_why *ret_why)
{
    unsigned port;
    enum dfs_status status = add_account(cluster, ret_why);

    if (status == DFS_OK)
        status = local_choose_ports(cluster, 2, &port, ret_why);
    if (status == DFS_OK)
        cluster->daemons[cluster->count++] = (struct local_daemon){
            .name = NAME, .role = LOCAL_S3, .node = making_id(), .port = (uint16_t)port, .http = (uint16_t)(port + 1)};
    return status;
}

/* Port 0 stands for the first of the two that add_daemon has chosen. */
static enum dfs_status set_address(const struct local_cluster *cluster, struct local_daemon *gateway,
                                   const struct dfs_addr *listen, bool *has_changed, struct dfs_why *ret_why)
{
    const uint16_t port = listen->port != 0 ? listen->port : (uint16_t)(gateway->http - 1);
    char ip[DFS_ADDRESS_TEXT_BYTES];

    dfs_address_print(listen, ip);
    *strrchr(ip, ':') = '\0';
    if (port == gateway->port && strcmp(ip, gateway->ip) == 0)
        return DFS_OK;
    *has_changed = true;
    gateway->port = port;
    (void)snprintf(gateway->ip, sizeof gateway->ip, "%.*s", (int)sizeof gateway->ip - 1, ip);
    const enum dfs_status status = write_config(cluster, gateway, listen, ret_why);

    return status == DFS_OK ? local_save(cluster, ret_why) : status;
}

enum dfs_status local_s3_prepare(struct local_cluster *cluster, const struct dfs_addr *listen, struct local_s3_key *key,
                                 bool *ret_has_changed, struct dfs_why *ret_why)
{
    struct dfs_addr usual;
    enum dfs_status status = DFS_OK;

    *ret_has_changed = false;
    if (local_s3_find(cluster) == NULL) {
        status = dfs_address_resolve(LOCAL_S3_LISTEN, &usual, ret_why);
        listen = listen != NULL ? listen : &usual;
        if (status == DFS_OK)
            status = add_daemon(cluster, ret_why);
    }
    if (status == DFS_OK && listen != NULL)
        status = set_address(cluster, local_s3_find(cluster), listen, ret_has_changed, ret_why);
    if (status == DFS_OK)
        status = settle_key(cluster, key, ret_has_changed, ret_why);
    return status == DFS_OK ? write_profile(cluster, ret_why) : status;
}

/* The running gateway ---------------------------------------------------------------------------------------------- */

bool local_s3_is_ready(const struct local_daemon *gateway)
{
    return dfs_probe_http((struct dfs_addr){.ip = {[10] = 0xff, 0xff, 127, 0, 0, 1}, .port = gateway->http}, "/readyz");
}

char *local_s3_endpoint(const struct local_daemon *gateway)
{
    const bool is_wildcard = strcmp(gateway->ip, "0.0.0.0") == 0 || strcmp(gateway->ip, "[::]") == 0;
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "http://%s:%u", is_wildcard ? LOCAL_IP : gateway->ip, gateway->port);
    return dfs_conf_text_take(&text);
}
