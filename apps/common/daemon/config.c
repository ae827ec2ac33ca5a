#include "apps/common/daemon/config.h"

#include "apps/common/os/file.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/keytable.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* For a certificate with its chain, or a key. net_real has the same limit. */
#define PEM_FILE_BYTES_MAX (256 * 1024)

/* Custom keys ------------------------------------------------------------------------------------------------------- */

/* An address may be empty: the service is then off (`http`), or the address is that of `listen`. */
enum dfs_status dfs_config_read_address(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                        const struct dfs_json_node *node, void *field)
{
    const char *text = json_string_value(node->value);
    struct dfs_why why;

    if (text == NULL)
        return dfs_key_refuse(reader, node, "must be an address such as \"127.0.0.1:7401\", not %s",
                              dfs_json_described(node->value).text);
    if ((row->flags & DFS_KEY_FIXED) != 0 && (text[0] == '\0' || strcmp(text, "off") == 0)) {
        memset(field, 0, DFS_ADDRESS_TEXT_BYTES);
        return DFS_OK;
    }
    if (dfs_address_check(text, &why) != DFS_OK)
        return dfs_key_refuse(reader, node, "%s", why.text);
    (void)snprintf(field, DFS_ADDRESS_TEXT_BYTES, "%s", text);
    return DFS_OK;
}

enum dfs_status dfs_config_read_addresses(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                          const struct dfs_json_node *node, void *field)
{
    const char *text = json_string_value(node->value);
    struct dfs_address_list list;
    struct dfs_why why;

    (void)row;
    if (text == NULL)
        return dfs_key_refuse(reader, node, "must be an address such as \"127.0.0.1:7401\", not %s",
                              dfs_json_described(node->value).text);
    if (dfs_address_list_read(text, &list, &why) != DFS_OK)
        return dfs_key_refuse(reader, node, "%s", why.text);
    (void)snprintf(field, DFS_ADDRESS_LIST_BYTES, "%s", text);
    return DFS_OK;
}

static enum dfs_status read_id(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                               const struct dfs_json_node *node, void *field)
{
    const char *text = json_string_value(node->value);

    (void)row;
    if (text == NULL || !dfs_id_parse(text, field))
        return dfs_key_refuse(reader, node, "must be a UUID such as \"6fa459ea-ee8a-4ca4-894e-db77e160355e\", not %s",
                              dfs_json_described(node->value).text);
    return DFS_OK;
}

static enum dfs_status read_journal_servers(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                            const struct dfs_json_node *node, void *field)
{
    const char *text = json_string_value(node->value);
    struct dfs_log_servers servers;
    char words[DFS_WORDS_BYTES_MAX] = "";

    (void)row;
    if (text == NULL || strlen(text) >= DFS_LOG_SERVERS_BYTES)
        return dfs_key_refuse(reader, node,
                              "must be a list such as \"https://10.0.0.1:2379,https://10.0.0.2:2379\", not %s",
                              dfs_json_described(node->value).text);
    if (dfs_log_servers_read(text, &servers, words) != DFS_OK)
        return dfs_key_refuse(reader, node, "%s", words);
    (void)snprintf(field, DFS_LOG_SERVERS_BYTES, "%s", text);
    return DFS_OK;
}

/* The keys ---------------------------------------------------------------------------------------------------------- */

#define AT(member) .offset = offsetof(struct dfs_daemon_config, member)
#define TEXT_AT(member) AT(member), .size = sizeof(((struct dfs_daemon_config *)NULL)->member)
#define STRING_SCHEMA "{\"type\": \"string\"}"

/* The rows that all roles share, apart from the ports. DFS_KEY_FIXED marks an address that may be "": it has no other
 * use in this table. */
#define ROWS(port, http_port) \
    { \
        {.name = "$schema", \
         .type = DFS_KEY_IGNORED, \
         .help = "Ignored by dfs; tells text editors where to find the JSON Schema of this file."}, \
        {.name = "cluster", \
         .type = DFS_KEY_CUSTOM, \
         AT(cluster), \
         .read = read_id, \
         .schema = STRING_SCHEMA, \
         .help = "The cluster's UUID; default: taken from the certificate."}, \
        {.name = "node", \
         .type = DFS_KEY_CUSTOM, \
         AT(node), \
         .read = read_id, \
         .schema = STRING_SCHEMA, \
         .help = "This server's UUID; default: taken from the certificate."}, \
        {.name = "listen", \
         .type = DFS_KEY_CUSTOM, \
         AT(listen), \
         .read = dfs_config_read_address, \
         .schema = STRING_SCHEMA, \
         .help = "Address to listen on, as HOST:PORT; default \"0.0.0.0:" port "\"."}, \
        {.name = "advertise", \
         .type = DFS_KEY_CUSTOM, \
         .flags = DFS_KEY_FIXED, \
         .roles = DFS_FOR_META | DFS_FOR_DATA, \
         AT(advertise), \
         .read = dfs_config_read_address, \
         .schema = STRING_SCHEMA, \
         .help = "Address at which clients and other servers reach this server; default: the value of listen. " \
                 "If that is a wildcard address, a data server uses the local address of its route to the " \
                 "metadata servers. A metadata server needs this setting only if its journal is in etcd."}, \
        {.name = "auth", \
         .type = DFS_KEY_CUSTOM, \
         .roles = DFS_FOR_META | DFS_FOR_DATA, \
         AT(auth), \
         .read = dfs_config_read_addresses, \
         .schema = STRING_SCHEMA, \
         .help = "Addresses of the auth servers, which also renew certificates, such as \"auth1:" DFS_PORT_AUTH \
                 ",auth2:" DFS_PORT_AUTH "\"; default \"127.0.0.1:" DFS_PORT_AUTH "\"."}, \
        {.name = "follow", \
         .type = DFS_KEY_CUSTOM, \
         .roles = DFS_FOR_AUTH, \
         AT(follow), \
         .read = dfs_config_read_addresses, \
         .schema = STRING_SCHEMA, \
         .help = "Address of the primary auth server. If set, this server is a secondary that replicates the " \
                 "primary's accounts and keys."}, \
        {.name = "metadata", \
         .type = DFS_KEY_CUSTOM, \
         .roles = DFS_FOR_DATA, \
         AT(metadata), \
         .read = dfs_config_read_addresses, \
         .schema = STRING_SCHEMA, \
         .help = "Addresses of the metadata servers (TCP and UDP), as \"HOST:PORT,HOST:PORT\"; " \
                 "default \"127.0.0.1:" DFS_PORT_META "\"."}, \
        {.name = "http", \
         .type = DFS_KEY_CUSTOM, \
         .flags = DFS_KEY_FIXED, \
         AT(http), \
         .read = dfs_config_read_address, \
         .schema = STRING_SCHEMA, \
         .help = "Address for the HTTP endpoints /livez, /readyz and /metrics, or \"off\"; " \
                 "default \"127.0.0.1:" http_port "\"."}, \
        {.name = "name", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META | DFS_FOR_DATA, \
         TEXT_AT(name), \
         .min = 0, \
         .default_text = "", \
         .help = "This server's name in commands and logs; if empty, the host name."}, \
        {.name = "zone", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_DATA, \
         TEXT_AT(zone), \
         .min = 0, \
         .default_text = "", \
         .help = "This server's failure domain, such as a rack or a room. Replicas are spread across zones."}, \
        {.name = "fast", \
         .type = DFS_KEY_FLAG, \
         .roles = DFS_FOR_DATA, \
         AT(fast), \
         .default_text = "false", \
         .help = "This disk is kept for the directories with the storage label fast."}, \
        {.name = "host", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_DATA, \
         TEXT_AT(host), \
         .min = 0, \
         .default_text = "", \
         .help = "The name of the physical machine that this server runs on; default: the server's advertised " \
                 "IP address. A block's replicas are placed on different machines where possible."}, \
        {.name = "capacity", \
         .type = DFS_KEY_SIZE, \
         .roles = DFS_FOR_DATA, \
         AT(capacity_bytes), \
         .default_text = "0B", \
         .help = "Maximum disk space to use; 0B means the whole disk."}, \
        {.name = "issuer", \
         .type = DFS_KEY_TEXT, \
         TEXT_AT(issuer), \
         .min = 1, \
         .default_text = "dfs", \
         .help = "The issuer name that is written into access tokens and checked by all servers. It must be the " \
                 "same throughout the cluster."}, \
        {.name = "data_dir", \
         .type = DFS_KEY_TEXT, \
         TEXT_AT(data_dir), \
         .min = 1, \
         .default_text = "data", \
         .help = "The server's data directory. It must not contain other files."}, \
        {.name = "ca", \
         .type = DFS_KEY_TEXT, \
         TEXT_AT(ca), \
         .min = 1, \
         .default_text = "ca.pem", \
         .help = "File with the cluster's CA certificate (PEM)."}, \
        {.name = "certificate", \
         .type = DFS_KEY_TEXT, \
         TEXT_AT(certificate), \
         .min = 1, \
         .default_text = "node.pem", \
         .help = "File with this server's certificate (PEM), signed by the cluster's CA."}, \
        {.name = "key", \
         .type = DFS_KEY_TEXT, \
         TEXT_AT(key), \
         .min = 1, \
         .default_text = "node.key", \
         .help = "File with the certificate's private key (PEM)."}, \
        {.name = "root_secret", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META, \
         TEXT_AT(root_secret), \
         .min = 1, \
         .default_text = "root.secret", \
         .help = "File with the root secret (64 hexadecimal digits). The keys that authorize access to blocks " \
                 "are derived from this secret."}, \
        {.name = "data_secrets", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META, \
         TEXT_AT(data_secrets), \
         .min = 1, \
         .default_text = "data.secrets", \
         .help = "File with the master secrets for client-side encryption. Each file's key is derived from " \
                 "one of them. To add a secret, run \"dfs cluster secret\"."}, \
        {.name = "journal", \
         .type = DFS_KEY_CHOICE, \
         .roles = DFS_FOR_META, \
         AT(journal), \
         .words = DFS_JOURNAL_KINDS, \
         .default_text = "local", \
         .help = "Where the journal (the metadata's write-ahead log) is stored: " \
                 "in data_dir, or in etcd, which lets several metadata servers share it and fail over."}, \
        {.name = "journal_servers", \
         .type = DFS_KEY_CUSTOM, \
         .roles = DFS_FOR_META, \
         AT(journal_servers), \
         .read = read_journal_servers, \
         .schema = STRING_SCHEMA, \
         .help = "URLs of all etcd members, as \"https://HOST:2379,...\". Plain http is allowed only for " \
                 "loopback addresses."}, \
        {.name = "journal_ca", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META, \
         TEXT_AT(journal_ca), \
         .min = 0, \
         .default_text = "", \
         .help = "File with etcd's CA certificate (PEM); if empty, the setting \"ca\" is used."}, \
        {.name = "journal_certificate", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META, \
         TEXT_AT(journal_certificate), \
         .min = 0, \
         .default_text = "", \
         .help = "File with the client certificate for etcd (PEM); if empty, the setting \"certificate\" is " \
                 "used. The certificate's common name is the etcd user name."}, \
        {.name = "journal_key", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_META, \
         TEXT_AT(journal_key), \
         .min = 0, \
         .default_text = "", \
         .help = "File with the private key of journal_certificate (PEM); if empty, the setting \"key\" is " \
                 "used."}, \
        {.name = "ca_key", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_AUTH, \
         TEXT_AT(ca_key), \
         .min = 0, \
         .default_text = "", \
         .help = "File with the CA's private key, used to issue server certificates; " \
                 "if empty, this server issues none."}, \
        {.name = "control", \
         .type = DFS_KEY_TEXT, \
         .roles = DFS_FOR_AUTH, \
         TEXT_AT(control), \
         .min = 1, \
         .default_text = "auth.control", \
         .help = "Unix socket through which \"dfs-auth user ...\" reaches the running server. Only the " \
                 "socket's owner can connect."}, \
        {.name = "log_level", \
         .type = DFS_KEY_CHOICE, \
         AT(log_level), \
         .words = DFS_LOG_LEVELS, \
         .default_text = "info", \
         .help = "Minimum severity of logged messages; reloaded on SIGHUP."}, \
        {.name = "log_format", \
         .type = DFS_KEY_CHOICE, \
         AT(log_format), \
         .words = DFS_LOG_FORMATS, \
         .default_text = "text", \
         .help = "Format of log lines; --log-format overrides it."}, \
    }

static enum dfs_status check_journal(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    const struct dfs_daemon_config *config = base;

    if (config->journal == DFS_JOURNAL_ETCD && config->journal_servers[0] == '\0')
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "journal"),
                              "\"etcd\" requires the key \"journal_servers\"");
    if (config->journal == DFS_JOURNAL_LOCAL && config->journal_servers[0] != '\0')
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "journal_servers"),
                              "requires \"journal\": \"etcd\"");
    return DFS_OK;
}

static const struct dfs_conf_key auth_rows[] = ROWS(DFS_PORT_AUTH, "7410");
static const struct dfs_conf_key meta_rows[] = ROWS(DFS_PORT_META, "7411");
static const struct dfs_conf_key data_rows[] = ROWS(DFS_PORT_DATA, "7412");

#define ROWS_COUNT (sizeof auth_rows / sizeof auth_rows[0])

struct role_keys {
    struct dfs_keytable table;
    unsigned roles;
    const char *listen;
    const char *http;
};

static const struct role_keys keys_of[DFS_ROLE_COUNT] = {
    [DFS_ROLE_AUTH] = {{.name = "daemon",
                        .rows = auth_rows,
                        .count = ROWS_COUNT,
                        .help = "The server's identity, addresses and files."},
                       DFS_FOR_AUTH,
                       "0.0.0.0:" DFS_PORT_AUTH,
                       "127.0.0.1:7410"},
    [DFS_ROLE_META] = {{.name = "daemon",
                        .rows = meta_rows,
                        .count = ROWS_COUNT,
                        .help = "The server's identity, addresses and files.",
                        .check = check_journal},
                       DFS_FOR_META,
                       "0.0.0.0:" DFS_PORT_META,
                       "127.0.0.1:7411"},
    [DFS_ROLE_DATA] = {{.name = "daemon",
                        .rows = data_rows,
                        .count = ROWS_COUNT,
                        .help = "The server's identity, addresses and files."},
                       DFS_FOR_DATA,
                       "0.0.0.0:" DFS_PORT_DATA,
                       "127.0.0.1:7412"},
};

unsigned dfs_config_roles(enum dfs_role role)
{
    return keys_of[role].roles;
}

unsigned dfs_config_key_roles(const char *name)
{
    const struct dfs_conf_key *setting = dfs_keytable_find(&dfs_settings_table, name);
    const struct dfs_conf_key *row = setting != NULL ? setting : dfs_keytable_find(&keys_of[DFS_ROLE_META].table, name);

    if (row == NULL)
        return 0;
    return row->roles != 0 ? row->roles : DFS_FOR_SERVERS;
}

void dfs_config_name(const struct dfs_daemon_config *config, char ret_name[DFS_SERVER_NAME_BYTES_MAX + 1])
{
    memcpy(ret_name, config->name, sizeof config->name);
    if (ret_name[0] == '\0' && gethostname(ret_name, DFS_SERVER_NAME_BYTES_MAX) != 0)
        ret_name[0] = '\0';
    ret_name[DFS_SERVER_NAME_BYTES_MAX] = '\0';
}

unsigned dfs_config_connect_ms(const struct dfs_settings *settings)
{
    return (unsigned)(settings->connect_timeout_ns / (int64_t)DFS_MILLISECONDS * 9 / 10);
}

unsigned dfs_config_io_threads(const struct dfs_settings *settings)
{
    const uint64_t most = 8; /* beyond that, the main thread is the limit */
    uint64_t count = (uint64_t)settings->io_threads;
    cpu_set_t cpus;

    if (count == 0)
        count = sched_getaffinity(0, sizeof cpus, &cpus) == 0 ? dfs_min((uint64_t)CPU_COUNT(&cpus) / 2, most) : most;
    return count > 1 ? (unsigned)count : 0;
}

enum dfs_clear_bulk dfs_config_clear_bulk(const struct dfs_settings *settings)
{
    static const enum dfs_clear_bulk meanings[] = {
        [DFS_SETTING_DATA_TRANSPORT_TLS] = DFS_CLEAR_NONE,
        [DFS_SETTING_DATA_TRANSPORT_PLAIN] = DFS_CLEAR_ALL,
        [DFS_SETTING_DATA_TRANSPORT_SEALED] = DFS_CLEAR_SEALED,
    };

    return meanings[settings->data_transport];
}

void dfs_config_help(enum dfs_role role)
{
    const struct dfs_keytable *const tables[] = {&keys_of[role].table, &dfs_settings_table};
    struct dfs_conf_text text = {0};

    DFS_ASSERT(keys_of[role].roles != 0);
    dfs_keytable_help(tables, 2, keys_of[role].roles, &text);
    (void)fputs(text.bytes != NULL ? text.bytes : "", stdout);
    dfs_conf_text_close(&text);
}

/* Reading ----------------------------------------------------------------------------------------------------------- */

enum dfs_status dfs_config_load(const char *file, struct dfs_json_doc **ret_doc, struct dfs_conf_error *ret_error)
{
    struct dfs_why why;
    char *bytes = NULL;
    size_t count = 0;

    if (dfs_file_read(file, DFS_JSON_BYTES_MAX, &bytes, &count, &why) != DFS_OK) {
        ret_error->status = DFS_BAD_CONFIG;
        (void)snprintf(ret_error->text, sizeof ret_error->text, "%s", why.text);
        return DFS_BAD_CONFIG;
    }
    const enum dfs_status status = dfs_json_doc_new(file, bytes, count, ret_doc, ret_error);

    dfs_free(bytes);
    return status;
}

enum dfs_status dfs_config_place(const char *file, const char *name, char *path, struct dfs_conf_error *ret_error)
{
    char *whole;
    size_t count;

    if (path[0] == '\0') /* a key of another role */
        return DFS_OK;
    whole = dfs_path_beside(file, path);
    count = strlen(whole);
    if (count < DFS_CONFIG_PATH_BYTES)
        memcpy(path, whole, count + 1);
    dfs_free(whole);
    if (count < DFS_CONFIG_PATH_BYTES)
        return DFS_OK;
    ret_error->status = DFS_BAD_CONFIG;
    (void)snprintf(ret_error->text, sizeof ret_error->text, "%.512s: key \"%s\": the path is longer than %d bytes",
                   file, name, DFS_CONFIG_PATH_BYTES - 1);
    return DFS_BAD_CONFIG;
}

static enum dfs_status place_all(const char *file, struct dfs_daemon_config *config, struct dfs_conf_error *ret_error)
{
    struct {
        const char *name;
        char *path;
    } const paths[] = {
        {"data_dir", config->data_dir},       {"ca", config->ca},
        {"certificate", config->certificate}, {"key", config->key},
        {"root_secret", config->root_secret}, {"data_secrets", config->data_secrets},
        {"control", config->control},         {"ca_key", config->ca_key},
        {"journal_ca", config->journal_ca},   {"journal_certificate", config->journal_certificate},
        {"journal_key", config->journal_key},
    };

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        if (dfs_config_place(file, paths[i].name, paths[i].path, ret_error) != DFS_OK)
            return DFS_BAD_CONFIG;
    return DFS_OK;
}

enum dfs_status dfs_config_read(const char *file, enum dfs_role role, struct dfs_daemon_config *ret_config,
                                struct dfs_conf_error *ret_error)
{
    const struct role_keys *keys = &keys_of[role];
    struct dfs_key_part parts[] = {{&keys->table, ret_config}, {&dfs_settings_table, &ret_config->settings}};
    struct dfs_json_doc *doc = NULL;
    struct dfs_key_reader reader = {.roles = keys->roles, .error = ret_error};
    enum dfs_status status;

    DFS_ASSERT(keys->roles != 0);
    memset(ret_config, 0, sizeof *ret_config);
    dfs_settings_init(&ret_config->settings);
    (void)snprintf(ret_config->listen, sizeof ret_config->listen, "%s", keys->listen);
    (void)snprintf(ret_config->http, sizeof ret_config->http, "%s", keys->http);
    (void)snprintf(ret_config->auth, sizeof ret_config->auth, "127.0.0.1:" DFS_PORT_AUTH);
    (void)snprintf(ret_config->metadata, sizeof ret_config->metadata, "127.0.0.1:" DFS_PORT_META);
    status = dfs_config_load(file, &doc, ret_error);
    if (status != DFS_OK)
        return status;
    reader.doc = doc;
    status = dfs_keytable_read(&reader, dfs_json_root(doc), parts, 2);
    for (size_t i = 0; i < DFS_SETTING_COUNT; i++)
        ret_config->in_file[i] = json_object_get(dfs_json_root(doc)->value, dfs_settings_table.rows[i].name) != NULL;
    dfs_json_doc_free(doc);
    if (status == DFS_OK)
        status = place_all(file, ret_config, ret_error);
    return status;
}

/* The certificate --------------------------------------------------------------------------------------------------- */

static X509 *certificate_read(const char *file, struct dfs_why *ret_why)
{
    char *bytes = NULL;
    size_t count = 0;
    X509 *found = NULL;
    BIO *bio;

    if (dfs_file_read(file, PEM_FILE_BYTES_MAX, &bytes, &count, ret_why) != DFS_OK)
        return NULL;
    bio = BIO_new_mem_buf(bytes, (int)count);
    if (bio != NULL)
        found = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    BIO_free(bio);
    dfs_free(bytes);
    if (found == NULL)
        dfs_why_set(ret_why, "%s: no certificate found in the file", file);
    return found;
}

/* Reads "urn:dfs:CLUSTER:ROLE:NODE". */
static bool identity_parse(const char *uri, enum dfs_role role, struct dfs_id *ret_cluster, struct dfs_id *ret_node)
{
    char cluster[DFS_ID_TEXT_BYTES] = "";
    char name[8] = "";
    char node[DFS_ID_TEXT_BYTES] = "";

    return sscanf(uri, "urn:dfs:%36[0-9a-fA-F-]:%7[a-z]:%36[0-9a-fA-F-]", cluster, name, node) == 3 &&
           strcmp(name, dfs_role_name(role)) == 0 && dfs_id_parse(cluster, ret_cluster) && dfs_id_parse(node, ret_node);
}

static bool identity_find(X509 *cert, enum dfs_role role, struct dfs_id *ret_cluster, struct dfs_id *ret_node)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    bool found = false;

    for (int i = 0; !found && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_URI) {
            char uri[128];

            (void)snprintf(uri, sizeof uri, "%.*s", ASN1_STRING_length(name->d.uniformResourceIdentifier),
                           (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier));
            found = identity_parse(uri, role, ret_cluster, ret_node);
        }
    }
    GENERAL_NAMES_free(names);
    return found;
}

enum dfs_status dfs_config_identify(struct dfs_daemon_config *config, enum dfs_role role, struct dfs_why *ret_why)
{
    X509 *cert = certificate_read(config->certificate, ret_why);
    struct dfs_id cluster = {{0}};
    struct dfs_id node = {{0}};
    bool found;

    if (cert == NULL)
        return DFS_BAD_CONFIG;
    found = identity_find(cert, role, &cluster, &node);
    X509_free(cert);
    if (!found) {
        dfs_why_set(ret_why, "%s: not a certificate for a %s server", config->certificate, dfs_role_name(role));
        return DFS_BAD_CONFIG;
    }
    if (dfs_id_is_zero(&config->cluster))
        config->cluster = cluster;
    if (dfs_id_is_zero(&config->node))
        config->node = node;
    if (!dfs_id_equal(&config->cluster, &cluster) || !dfs_id_equal(&config->node, &node)) {
        dfs_why_set(ret_why,
                    "%s: the cluster ID or server ID in the certificate differs from the keys \"cluster\" and \"node\" "
                    "in the configuration; correct or remove these keys",
                    config->certificate);
        return DFS_BAD_CONFIG;
    }
    return DFS_OK;
}
