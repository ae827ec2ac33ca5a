/*
 * config.h - the JSON configuration of a daemon: its identity, its addresses, and the settings of its role.
 *
 * core/conf reads it by a table of keys. An unknown key, a wrong type or a value out of range gives one line
 * `FILE:LINE: key "NAME": what is wrong, and the nearest valid value`. Every key has a default. Relative paths in the
 * file count from the file's directory.
 */
#ifndef DFS_APPS_COMMON_CONFIG_H
#define DFS_APPS_COMMON_CONFIG_H

#include "apps/common/address_list.h"
#include "apps/common/log.h"
#include "core/conf/json_doc.h"
#include "core/conf/settings.h"
#include "core/env/env.h"
#include "net_real/clear_bulk.h"
#include "net_real/log_servers.h"

/* A path in a configuration. */
#define DFS_CONFIG_PATH_BYTES 1024

/* The default ports. "HOST:0" lets the system choose one. */
#define DFS_PORT_AUTH "7400"
#define DFS_PORT_META "7401"
#define DFS_PORT_DATA "7402"

/* Where metadata keeps its journal. The words stand in this order. */
enum dfs_journal_kind { DFS_JOURNAL_LOCAL, DFS_JOURNAL_ETCD };
#define DFS_JOURNAL_KINDS "local|etcd"

struct dfs_daemon_config {
    struct dfs_settings settings;
    bool in_file[DFS_SETTING_COUNT]; /* the file names this setting, even if with its default value */
    struct dfs_id cluster;           /* zero: taken from the certificate */
    struct dfs_id node;
    char listen[DFS_ADDRESS_TEXT_BYTES];
    char advertise[DFS_ADDRESS_TEXT_BYTES]; /* "": as listen */
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    char follow[DFS_ADDRESS_LIST_BYTES];      /* auth; "": it is the first */
    char http[DFS_ADDRESS_TEXT_BYTES];        /* "": no HTTP server */
    char name[DFS_SERVER_NAME_BYTES_MAX + 1]; /* "": its host's */
    char zone[DFS_ZONE_BYTES_MAX + 1];
    bool fast;
    char host[DFS_HOST_NAME_BYTES_MAX + 1];
    char issuer[64];
    int64_t capacity_bytes; /* 0: the size of the disk */
    char data_dir[DFS_CONFIG_PATH_BYTES];
    char ca[DFS_CONFIG_PATH_BYTES];
    char certificate[DFS_CONFIG_PATH_BYTES];
    char key[DFS_CONFIG_PATH_BYTES];
    char root_secret[DFS_CONFIG_PATH_BYTES];
    char data_secrets[DFS_CONFIG_PATH_BYTES];
    char control[DFS_CONFIG_PATH_BYTES];
    char ca_key[DFS_CONFIG_PATH_BYTES]; /* "": none */
    int journal;                        /* enum dfs_journal_kind */
    char journal_servers[DFS_LOG_SERVERS_BYTES];
    char journal_ca[DFS_CONFIG_PATH_BYTES]; /* "": as ca; so are the next two */
    char journal_certificate[DFS_CONFIG_PATH_BYTES];
    char journal_key[DFS_CONFIG_PATH_BYTES];
    int log_level;
    int log_format;
};

/*
 * Reads the file. Relative paths come back joined to the file's directory.
 *
 * BAD_CONFIG   ret_error->text is the whole line to print.
 */
enum dfs_status dfs_config_read(const char *file, enum dfs_role role, struct dfs_daemon_config *ret_config,
                                struct dfs_conf_error *ret_error);

/* Two steps of that, for other programs. The caller frees *ret_doc. `path`, the value of the key `name`, has
 * DFS_CONFIG_PATH_BYTES and stays empty if it is. */
enum dfs_status dfs_config_load(const char *file, struct dfs_json_doc **ret_doc, struct dfs_conf_error *ret_error);
enum dfs_status dfs_config_place(const char *file, const char *name, char *path, struct dfs_conf_error *ret_error);

/* Prints the keys for --help-config. */
void dfs_config_help(enum dfs_role role);

/* Fills in cluster and node id from the certificate, where the file gave none. BAD_CONFIG: the certificate names no
 * node of this role, or another cluster or node than the file. */
enum dfs_status dfs_config_identify(struct dfs_daemon_config *config, enum dfs_role role, struct dfs_why *ret_why);

/* For connect_ms of a host: a little less than the machine waits, since the host knows why a connection does not open. */
unsigned dfs_config_connect_ms(const struct dfs_settings *settings);

/* For io_threads of a host. */
unsigned dfs_config_io_threads(const struct dfs_settings *settings);

/* Which block bytes a host with this data_transport lets travel outside TLS. */
enum dfs_clear_bulk dfs_config_clear_bulk(const struct dfs_settings *settings);

/* The server's name: as configured, or the host name. "" if the system has none. */
void dfs_config_name(const struct dfs_daemon_config *config, char ret_name[DFS_SERVER_NAME_BYTES_MAX + 1]);

/* The roles, as bits, whose files may have this key or setting; 0: none. */
unsigned dfs_config_key_roles(const char *name);

/* The role as bits of core/conf/keytable.h. */
unsigned dfs_config_roles(enum dfs_role role);

/* Readers of custom keys, for the tables of other programs (the client's profile). */
struct dfs_key_reader;
struct dfs_conf_key;
enum dfs_status dfs_config_read_address(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                        const struct dfs_json_node *node, void *field);
/* Of metadata or auth: one address, or several (DFS_ADDRESS_LIST_BYTES). */
enum dfs_status dfs_config_read_addresses(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                          const struct dfs_json_node *node, void *field);

#endif
