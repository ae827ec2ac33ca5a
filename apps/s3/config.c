#include "apps/s3/config.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/conf/keytable.h"
#include "core/s3/format/lists.h"
#include "core/s3/s3.h"

#include <stdio.h>
#include <string.h>

#define LISTEN_DEFAULT "127.0.0.1:7480"
#define HTTP_DEFAULT "127.0.0.1:7490"
#define DOMAIN_DEFAULT "localhost"

/* Lists ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status read_list(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, s3_list_add add, char *field)
{
    struct s3_text list = {0};
    enum dfs_status status = DFS_OK;

    if (!json_is_array(node->value))
        return dfs_key_refuse(reader, node, "must be a list in square brackets, not %s",
                              dfs_json_described(node->value).text);
    for (size_t i = 0; i < json_array_size(node->value) && status == DFS_OK; i++) {
        const json_t *item = json_array_get(node->value, i);

        s3_text_add(&list, i > 0 ? " " : "");
        if (!json_is_string(item) || !add(&list, json_string_value(item)))
            status =
                dfs_key_refuse(reader, node, "each item must be %s, not %s", row->words, dfs_json_described(item).text);
    }
    if (status == DFS_OK && list.count >= GATEWAY_LIST_BYTES)
        status = dfs_key_refuse(reader, node, "the list is longer than %d bytes", GATEWAY_LIST_BYTES - 1);
    (void)snprintf(field, GATEWAY_LIST_BYTES, "%s", s3_text_string(&list));
    s3_text_close(&list);
    return status;
}

static enum dfs_status read_domains(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                    const struct dfs_json_node *node, void *field)
{
    return read_list(reader, row, node, s3_list_add_domain, field);
}

static enum dfs_status read_public(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node, void *field)
{
    return read_list(reader, row, node, s3_list_add_public, field);
}

static enum dfs_status read_origins(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                    const struct dfs_json_node *node, void *field)
{
    return read_list(reader, row, node, s3_list_add_origin, field);
}

/* The keys --------------------------------------------------------------------------------------------------------- */

#define AT(member) .offset = offsetof(struct gateway_config, member)
#define PATH_AT(member) .type = DFS_KEY_TEXT, AT(member), .size = DFS_CONFIG_PATH_BYTES

static const struct dfs_conf_key rows[] = {
    {.name = "profile",
     PATH_AT(profile),
     .min = 1,
     .default_text = "/var/lib/dfs-s3/profile.json",
     .help = "Client profile with the cluster's addresses, the gateway's account and password_file, and any client "
             "settings."},
    {.name = "listen",
     .type = DFS_KEY_CUSTOM,
     AT(listen),
     .read = dfs_config_read_address,
     .help = "Address for S3 requests, as HOST:PORT; default \"" LISTEN_DEFAULT "\". Any but a loopback address "
             "requires tls_certificate or allow_http."},
    {.name = "tls_certificate",
     PATH_AT(tls_certificate),
     .default_text = "",
     .help = "File with the certificate for HTTPS, followed by its chain (PEM); reloaded on SIGHUP."},
    {.name = "tls_key",
     PATH_AT(tls_key),
     .default_text = "",
     .help = "File with the private key of tls_certificate (PEM); reloaded on SIGHUP."},
    {.name = "allow_http",
     .type = DFS_KEY_FLAG,
     AT(allow_http),
     .default_text = "false",
     .help = "Serve unencrypted HTTP to other hosts, such as a proxy that terminates TLS."},
    {.name = "http",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED, /* dfs_config_read_address then accepts "off" */
     AT(http),
     .read = dfs_config_read_address,
     .help = "Address for the HTTP endpoints /livez, /readyz and /metrics, or \"off\"; default \"" HTTP_DEFAULT "\"."},
    {.name = "buffers",
     .type = DFS_KEY_SIZE,
     AT(buffer_bytes),
     .default_text = "1GiB",
     .help = "Maximum memory for the bodies of requests and responses. One account may use about half of it."},
    {.name = "domains",
     .type = DFS_KEY_CUSTOM,
     AT(domains),
     .read = read_domains,
     .words = "a lowercase host name without a port, such as \"s3.example.org\"",
     .help = "List of domains under which the host name BUCKET.DOMAIN selects a bucket; "
             "default [\"" DOMAIN_DEFAULT "\"]."},
    {.name = "public",
     .type = DFS_KEY_CUSTOM,
     AT(public),
     .read = read_public,
     .words = "\"BUCKET\" or \"BUCKET/PREFIX\"",
     .help = "List of \"BUCKET\" or \"BUCKET/PREFIX\" whose objects anyone may read without a signature. The "
             "gateway's account needs read permission for them."},
    {.name = "anonymous",
     .type = DFS_KEY_CHOICE,
     AT(anonymous),
     .words = "none|read|write",
     .default_text = "none",
     .help = "The most that bucket policies may grant to everybody."},
    {.name = "cors_origins",
     .type = DFS_KEY_CUSTOM,
     AT(cors_origins),
     .read = read_origins,
     .words = "\"*\" or a lowercase origin without a path, such as \"https://example.org\"",
     .help = "List of origins, such as \"https://example.org\", whose web pages may send requests; "
             "* allows all, and \"http://HOST:*\" any port, but both without credentials."},
    {.name = "sandbox",
     .type = DFS_KEY_FLAG,
     AT(sandbox),
     .default_text = "true",
     .help = "Keep browsers from running scripts in HTML, SVG and XML files that were not stored through S3."},
    {.name = "access_log",
     .type = DFS_KEY_FLAG,
     AT(access_log),
     .default_text = "false",
     .help = "Log each request at the level info instead of debug; reloaded on SIGHUP."},
    {.name = "log_level",
     .type = DFS_KEY_CHOICE,
     AT(log_level),
     .words = DFS_LOG_LEVELS,
     .default_text = "info",
     .help = "Minimum severity of logged messages; reloaded on SIGHUP."},
    {.name = "log_format",
     .type = DFS_KEY_CHOICE,
     AT(log_format),
     .words = DFS_LOG_FORMATS,
     .default_text = "text",
     .help = "Format of log lines; --log-format overrides it."},
};

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    const struct gateway_config *config = base;
    const bool has_key = config->tls_key[0] != '\0';
    const uint64_t least = dfs_s3_buffer_min(&DFS_S3_LIMITS);
    const uint64_t mebibyte = 1u << 20;

    if (has_key != (config->tls_certificate[0] != '\0'))
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, has_key ? "tls_key" : "tls_certificate"),
                              "requires the key \"%s\"", has_key ? "tls_certificate" : "tls_key");
    if ((uint64_t)config->buffer_bytes < least)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "buffers"), "must be at least %lluMiB",
                              (unsigned long long)((least + mebibyte - 1) / mebibyte));
    return DFS_OK;
}

static const struct dfs_keytable table = {.name = "gateway",
                                          .rows = rows,
                                          .count = sizeof rows / sizeof rows[0],
                                          .help = "The gateway's addresses, files and limits.",
                                          .check = check};

void gateway_config_help(void)
{
    const struct dfs_keytable *const tables[] = {&table};
    struct dfs_conf_text text = {0};

    dfs_keytable_help(tables, 1, 0, &text);
    (void)fputs(text.bytes, stdout);
    dfs_conf_text_close(&text);
}

enum dfs_status gateway_config_read(const char *file, struct gateway_config *ret_config,
                                    struct dfs_conf_error *ret_error)
{
    const struct dfs_key_part part = {&table, ret_config};
    struct dfs_key_reader reader = {.error = ret_error};
    struct dfs_json_doc *doc = NULL;

    *ret_config = (struct gateway_config){.listen = LISTEN_DEFAULT, .http = HTTP_DEFAULT, .domains = DOMAIN_DEFAULT};
    enum dfs_status status = dfs_config_load(file, &doc, ret_error);

    if (status != DFS_OK)
        return status;
    reader.doc = doc;
    status = dfs_keytable_read(&reader, dfs_json_root(doc), &part, 1);
    dfs_json_doc_free(doc);
    if (status == DFS_OK)
        status = dfs_config_place(file, "profile", ret_config->profile, ret_error);
    if (status == DFS_OK)
        status = dfs_config_place(file, "tls_certificate", ret_config->tls_certificate, ret_error);
    return status == DFS_OK ? dfs_config_place(file, "tls_key", ret_config->tls_key, ret_error) : status;
}
