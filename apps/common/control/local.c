#include "apps/common/control/local.h"

#include "apps/common/control/moves.h"
#include "apps/common/control/record.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES_MAX (256 * 1024)

static struct control_path path_of(const char *text)
{
    struct control_path path;

    (void)snprintf(path.text, sizeof path.text, "%s", text);
    return path;
}

struct control_path control_path(const char *directory, const char *name)
{
    char *joined = dfs_path_join(directory, name);
    const struct control_path path = path_of(joined);

    dfs_free(joined);
    return path;
}

bool control_has(const char *directory, const char *name)
{
    return dfs_file_exists(control_path(directory, name).text);
}

void control_remove(const char *directory, const char *name)
{
    (void)remove(control_path(directory, name).text);
}

json_t *control_read_json(const char *directory, const char *name)
{
    return dfs_json_file_load(control_path(directory, name).text, NULL);
}

json_t *control_read_text(const char *path)
{
    char *text = NULL;

    if (dfs_file_read(path, FILE_BYTES_MAX, &text, NULL, NULL) != DFS_OK)
        return NULL;
    json_t *json = json_string(text);

    dfs_wipe(text, strlen(text));
    dfs_free(text);
    return json;
}

enum dfs_status control_write_text(const char *directory, const char *name, const char *text, struct dfs_why *ret_why)
{
    const struct control_path path = control_path(directory, name);
    json_t *old = control_read_text(path.text);
    const bool is_same = old != NULL && strcmp(json_string_value(old), text) == 0;

    json_decref(old);
    return is_same ? DFS_OK : dfs_file_write(path.text, text, strlen(text), 0600, ret_why);
}

enum dfs_status control_write_json(const char *directory, const char *name, json_t *take_value, struct dfs_why *ret_why)
{
    char *dumped = json_dumps(take_value, JSON_INDENT(2));
    struct dfs_conf_text text = {0};

    json_decref(take_value);
    if (dumped == NULL) {
        dfs_why_set(ret_why, "cannot write %s/%s: a name or path is not valid UTF-8", directory, name);
        return DFS_BAD_CONFIG;
    }
    dfs_conf_text_add(&text, "%s\n", dumped);
    const enum dfs_status status = control_write_text(directory, name, text.bytes, ret_why);

    free(dumped);
    dfs_conf_text_close(&text);
    return status;
}

enum dfs_status control_sync_directory(const char *path, struct dfs_why *ret_why)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum dfs_status status = fd >= 0 && fsync(fd) == 0 ? DFS_OK : dfs_file_failed(path, errno, ret_why);

    if (fd >= 0)
        (void)close(fd);
    return status;
}

enum dfs_status control_set_aside(const char *path, struct dfs_why *ret_why)
{
    struct dfs_conf_text to = {0};

    dfs_conf_text_add(&to, "%s.old-%lld", path, (long long)time(NULL));
    while (dfs_file_exists(to.bytes)) /* twice in one second */
        dfs_conf_text_add(&to, "+");
    const enum dfs_status status =
        rename(path, to.bytes) == 0 || errno == ENOENT ? DFS_OK : dfs_file_failed(path, errno, ret_why);

    dfs_conf_text_close(&to);
    return status;
}

static enum dfs_status read_server(const char *file, enum dfs_role role, struct dfs_daemon_config *ret_config,
                                   struct dfs_addr *ret_listen, struct dfs_why *ret_why)
{
    struct dfs_conf_error error;

    if (dfs_config_read(file, role, ret_config, &error) != DFS_OK) {
        dfs_why_set(ret_why, "%s", error.text);
        return DFS_BAD_CONFIG;
    }
    const enum dfs_status status = dfs_config_identify(ret_config, role, ret_why);

    return status == DFS_OK ? dfs_address_resolve(ret_config->listen, ret_listen, ret_why) : status;
}

static enum dfs_status read_servers(struct control_local *local, struct dfs_why *ret_why)
{
    enum dfs_status status = read_server(control_path(local->directory, "meta.json").text, DFS_ROLE_META, &local->meta,
                                         &local->meta_listen, ret_why);

    if (status == DFS_OK)
        status = read_server(control_path(local->directory, "auth.json").text, DFS_ROLE_AUTH, &local->auth,
                             &local->auth_listen, ret_why);
    local->node = local->meta.node;
    local->ca = path_of(local->meta.ca);
    local->certificate = path_of(local->meta.certificate);
    local->key = path_of(local->meta.key);
    return status;
}

static enum dfs_status read_witness(struct control_local *local, struct dfs_why *ret_why)
{
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];

    local->ca = control_path(local->directory, "ca.pem");
    local->certificate = local->key = control_path(local->directory, CONTROL_JOIN_FILE);
    json_t *pem = control_read_text(local->certificate.text);
    const enum dfs_status status =
        pem != NULL ? dfs_cert_fingerprint(json_string_value(pem), fingerprint) : DFS_BAD_CONFIG;

    if (status == DFS_OK)
        local->node = control_id_of(fingerprint, DFS_ROLE_AUTH);
    else
        dfs_why_set(ret_why, "%s: cannot read a certificate from the file", local->certificate.text);
    json_decref(pem);
    return status;
}

static void describe_first_host(struct control_local *local)
{
    char *beside = dfs_path_beside(local->meta.data_dir, "etcd");
    char *absolute = dfs_path_absolute(beside);

    memcpy(local->name, local->meta.name, sizeof local->name);
    if (!control_name_is_valid(local->name) &&
        (gethostname(local->name, sizeof local->name - 1) != 0 || !control_name_is_valid(local->name)))
        (void)snprintf(local->name, sizeof local->name, "first");
    local->etcd_dir = path_of(absolute);
    dfs_free(beside);
    dfs_free(absolute);
}

enum dfs_status control_local_read(const char *directory, struct control_local *ret_local, struct dfs_why *ret_why)
{
    CONTROL_SCOPED(identity) own = control_load_identity(directory, CONTROL_HOST_FILE);

    *ret_local =
        (struct control_local){.directory = directory, .etcd_dir = path_of(own.etcd_dir), .is_witness = own.witness};
    (void)snprintf(ret_local->name, sizeof ret_local->name, "%s", own.name);
    const bool is_described = control_name_is_valid(ret_local->name) && ret_local->etcd_dir.text[0] == '/';

    if (!is_described && control_has(directory, CONTROL_HOST_FILE)) {
        dfs_why_set(ret_why, "%s/" CONTROL_HOST_FILE " is damaged or unreadable", directory);
        return DFS_BAD_CONFIG;
    }
    const enum dfs_status status =
        ret_local->is_witness ? read_witness(ret_local, ret_why) : read_servers(ret_local, ret_why);

    if (status == DFS_OK && !is_described)
        describe_first_host(ret_local);
    return status;
}

enum dfs_status control_local_write(const struct control_local *local, struct dfs_why *ret_why)
{
    const enum dfs_status status =
        dfs_directory_make(control_path(local->directory, CONTROL_DIRECTORY).text, 0700, ret_why);

    if (status != DFS_OK)
        return status;
    return control_write_json(local->directory, CONTROL_HOST_FILE,
                              json_pack("{s:s, s:s, s:b}", "name", local->name, "etcd_dir", local->etcd_dir.text,
                                        "witness", local->is_witness),
                              ret_why);
}

struct control_host control_local_entry(const struct control_local *local, struct dfs_addr addr)
{
    struct control_host host = {
        .flags = DFS_HOST_PRIMARY, .meta_node = local->meta.node, .auth_node = local->auth.node};

    memcpy(host.name, local->name, sizeof host.name);
    host.meta = host.auth = host.etcd = addr;
    host.meta.port = local->meta_listen.port;
    host.auth.port = local->auth_listen.port;
    host.etcd.port = (uint16_t)(host.auth.port - CONTROL_PORT_ETCD);
    return host;
}

void control_cached_hosts(const char *directory, struct control_hosts *ret_hosts)
{
    json_t *json = control_read_json(directory, CONTROL_HOSTS_FILE);

    if (!control_hosts_from_json(json, ret_hosts))
        *ret_hosts = (struct control_hosts){0};
    json_decref(json);
    control_moves_apply(directory, ret_hosts);
}

/* NULL: the list names this host, or none. */
static const char *other_primary(const char *directory, const struct control_hosts *hosts)
{
    CONTROL_SCOPED(identity) own = control_load_identity(directory, CONTROL_HOST_FILE);
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);

    if (primary < 0 || primary == control_find_name(hosts, own.name))
        return nullptr;
    return hosts->at[primary].name;
}

enum dfs_status control_check_member(const char *directory, struct dfs_why *ret_why)
{
    struct control_hosts hosts;

    if (control_has(directory, CONTROL_RESTORED_FILE) ||
        (!control_has(directory, CONTROL_REMOVED_FILE) && !control_has(directory, "auth.json" DFS_ORDER_REMOVED)))
        return DFS_OK;
    control_cached_hosts(directory, &hosts);
    const char *primary = other_primary(directory, &hosts);

    dfs_why_set(ret_why,
                "this host was removed from the cluster; run this command on the host of the primary auth server%s%s; "
                "dfs status names the current one",
                primary != NULL ? ", which was " : "", primary != NULL ? primary : "");
    return DFS_REFUSED;
}

enum dfs_status control_check_primary(const char *directory, const struct control_hosts *hosts, struct dfs_why *ret_why)
{
    const char *primary = other_primary(directory, hosts);

    if (primary == NULL)
        return DFS_OK;
    dfs_why_set(ret_why, "run this command on %s, the host of the primary auth server", primary);
    return DFS_REFUSED;
}

bool control_has_peers(const char *directory)
{
    struct control_hosts hosts;

    control_cached_hosts(directory, &hosts);
    return hosts.count > 1 && !control_has_external_etcd(directory);
}

void control_use_etcd(json_t *meta_config, const struct control_hosts *hosts, int own)
{
    /* A metadata server advertises a loopback address only if it listens nowhere else. */
    if (dfs_address_is_loopback(&hosts->at[own].meta))
        (void)json_object_set_new(meta_config, "listen", control_address_json("", hosts->at[own].meta));
    (void)json_object_update_new(meta_config, json_pack("{s:o, s:s, s:o, s:s, s:s, s:s}", "advertise",
                                                        control_address_json("", hosts->at[own].meta), "journal",
                                                        "etcd", "journal_servers", control_journal_servers(hosts, own),
                                                        "journal_ca", CONTROL_ETCD_CA, "journal_certificate",
                                                        CONTROL_ETCD_CERTIFICATE, "journal_key", CONTROL_ETCD_KEY));
}

void control_drop_etcd(json_t *meta_config)
{
    static const char *const keys[] = {"journal", "journal_servers", "journal_ca", "journal_certificate",
                                       "journal_key"};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        (void)json_object_del(meta_config, keys[i]);
}

bool control_has_external_etcd(const char *directory)
{
    CONTROL_SCOPED(config) meta = control_load_config(directory, "meta.json");

    return strcmp(meta.journal, "etcd") == 0 && strcmp(meta.journal_ca, CONTROL_ETCD_CA) != 0;
}
