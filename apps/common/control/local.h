/* local.h - this control host's own files. Their names are relative to the configuration directory. */
#ifndef DFS_APPS_COMMON_CONTROL_LOCAL_H
#define DFS_APPS_COMMON_CONTROL_LOCAL_H

#include "apps/common/control/hosts.h"
#include "apps/common/daemon/config.h"

#define CONTROL_DIRECTORY "control"
#define CONTROL_HOST_FILE "control/host.json"     /* makes this a control host */
#define CONTROL_HOSTS_FILE "control/hosts.json"   /* the newest list seen; etcd must start before there is a leader */
#define CONTROL_TOKENS_FILE "control/tokens.json" /* hashes of the tokens issued here, by host name */
#define CONTROL_JOIN_FILE "control/join.pem"      /* the self-signed certificate and key with which it joined */
#define CONTROL_REMOVED_FILE "control/removed"
#define CONTROL_RESTORED_FILE "restored.json" /* until the agent has completed a restore or a recovery */
#define CONTROL_ETCD_CA "control/etcd-ca.pem"
#define CONTROL_ETCD_CA_KEY "control/etcd-ca.key"
#define CONTROL_ETCD_CERTIFICATE "control/etcd.pem"
#define CONTROL_ETCD_KEY "control/etcd.key"
#define CONTROL_ETCD_CRL "control/etcd.crl"

#define CONTROL_TOKEN_PREFIX "control-"

struct control_path {
    char text[2 * DFS_CONFIG_PATH_BYTES];
};

struct control_local {
    const char *directory;
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    struct control_path etcd_dir;
    bool is_witness;
    struct dfs_id node; /* finds this host in the list */
    /* With these it calls others: the metadata server's, or a witness's CONTROL_JOIN_FILE. */
    struct control_path ca;
    struct control_path certificate;
    struct control_path key;
    /* Not for a witness: */
    struct dfs_daemon_config auth;
    struct dfs_daemon_config meta;
    struct dfs_addr auth_listen;
    struct dfs_addr meta_listen;
};

struct control_path control_path(const char *directory, const char *name);
bool control_has(const char *directory, const char *name);
void control_remove(const char *directory, const char *name);

/* NULL: the file cannot be read. */
json_t *control_read_json(const char *directory, const char *name);
json_t *control_read_text(const char *path);

/* These replace the file atomically, unless it has this content already. */
enum dfs_status control_write_text(const char *directory, const char *name, const char *text, struct dfs_why *ret_why);
enum dfs_status control_write_json(const char *directory, const char *name, json_t *take_value,
                                   struct dfs_why *ret_why);

/* Renames the path to PATH.old-TIME, if it exists. */
enum dfs_status control_set_aside(const char *path, struct dfs_why *ret_why);
enum dfs_status control_sync_directory(const char *path, struct dfs_why *ret_why);

/* Without CONTROL_HOST_FILE, the result describes the first host of a cluster. The caller keeps `directory`. */
enum dfs_status control_local_read(const char *directory, struct control_local *ret_local, struct dfs_why *ret_why);
/* Writes CONTROL_HOST_FILE. */
enum dfs_status control_local_write(const struct control_local *local, struct dfs_why *ret_why);

/* The list's entry for a first host that others reach at this IP address. */
struct control_host control_local_entry(const struct control_local *local, struct dfs_addr addr);

/* Reads CONTROL_HOSTS_FILE. Without it the list is empty. */
void control_cached_hosts(const char *directory, struct control_hosts *ret_hosts);

/* REFUSED, naming the primary's host: this host was removed, or is being removed. */
enum dfs_status control_check_member(const char *directory, struct dfs_why *ret_why);
/* The same if `hosts` names another host as the primary. */
enum dfs_status control_check_primary(const char *directory, const struct control_hosts *hosts,
                                      struct dfs_why *ret_why);

/* Whether the agent manages this host together with others. */
bool control_has_peers(const char *directory);

/* Sets the keys with which a metadata server keeps its journal in the control hosts' etcd. */
void control_use_etcd(json_t *meta_config, const struct control_hosts *hosts, int own);
void control_drop_etcd(json_t *meta_config);

/* Whether the metadata server is configured for an etcd that the operator runs. */
bool control_has_external_etcd(const char *directory);

#endif
