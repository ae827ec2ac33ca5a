#include "apps/cli/local/local_etcd.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Entries of its log after which etcd writes a snapshot and forgets them. It keeps them in memory, and one has up to half a
 * megabyte here. */
#define SNAPSHOT_COUNT 5000

char *local_etcd_program(void)
{
    const char *at = getenv("PATH");

    while (at != NULL && *at != '\0') {
        const size_t count = strcspn(at, ":");
        struct dfs_conf_text path = {0};

        dfs_conf_text_add(&path, "%.*s/etcd", (int)count, at);
        if (access(path.bytes, X_OK) == 0)
            return dfs_conf_text_take(&path);
        dfs_conf_text_close(&path);
        at += count + (at[count] == ':');
    }
    return NULL;
}

char *local_etcd_urls(const struct local_cluster *cluster, bool peers)
{
    struct dfs_conf_text text = {0};

    for (size_t i = 0; i < cluster->count; i++) {
        const struct local_daemon *daemon = &cluster->daemons[i];

        if (daemon->role != LOCAL_ETCD)
            continue;
        if (text.count > 0)
            dfs_conf_text_add(&text, ",");
        if (peers)
            dfs_conf_text_add(&text, "%s=", daemon->name);
        dfs_conf_text_add(&text, "https://127.0.0.1:%u", peers ? daemon->http : daemon->port);
    }
    return dfs_conf_text_take(&text);
}

static json_t *url_json(unsigned port)
{
    return json_sprintf("https://127.0.0.1:%u", port);
}

/* Everybody needs a certificate of the cluster's CA. */
static json_t *security_json(const struct local_cluster *cluster, const struct local_daemon *etcd)
{
    char *ca = local_path(cluster, "ca", ".pem");
    char *certificate = local_path(cluster, etcd->name, ".pem");
    char *key = local_path(cluster, etcd->name, ".key");
    json_t *security = json_pack("{s:s, s:s, s:s, s:b}", "trusted-ca-file", ca, "cert-file", certificate, "key-file",
                                 key, "client-cert-auth", 1);

    dfs_free(ca);
    dfs_free(certificate);
    dfs_free(key);
    return security;
}

enum dfs_status local_etcd_configure(const struct local_cluster *cluster, const struct local_daemon *etcd,
                                     struct dfs_why *ret_why)
{
    char *data = local_path(cluster, etcd->name, "");
    char *members = local_etcd_urls(cluster, true);
    json_t *config = json_pack("{s:s, s:s, s:i, s:s, s:s, s:s, s:s, s:s}", "name", etcd->name, "data-dir", data,
                               "snapshot-count", SNAPSHOT_COUNT, "initial-cluster", members, "initial-cluster-state",
                               "new", "initial-cluster-token", "dfs-local", "logger", "zap", "log-level", "warn");

    (void)json_object_set_new(config, "heartbeat-interval", json_integer(200)); /* ms, as on control hosts */
    dfs_free(members);
    dfs_free(data);
    (void)json_object_set_new(config, "listen-client-urls", url_json(etcd->port));
    (void)json_object_set_new(config, "advertise-client-urls", url_json(etcd->port));
    (void)json_object_set_new(config, "listen-peer-urls", url_json(etcd->http));
    (void)json_object_set_new(config, "initial-advertise-peer-urls", url_json(etcd->http));
    (void)json_object_set_new(config, "client-transport-security", security_json(cluster, etcd));
    (void)json_object_set_new(config, "peer-transport-security", security_json(cluster, etcd));
    return making_json(cluster->directory, etcd->name, ".json", config, ret_why);
}
