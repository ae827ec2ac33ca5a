#include "apps/common/auth/authority.h"

#include "apps/common/os/file.h"
#include "apps/common/log.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <stdio.h>
#include <string.h>

/* A key and some certificates. */
#define PEM_FILE_BYTES_MAX (256 * 1024)

enum dfs_status dfs_authority_read(const struct dfs_daemon_config *config, struct dfs_cert *ret_ca,
                                   struct dfs_why *ret_why)
{
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    char *public_key;
    enum dfs_status status = dfs_file_read(config->ca_key, PEM_FILE_BYTES_MAX, &ret_ca->key, NULL, ret_why);

    ret_ca->certificate = NULL;
    if (status != DFS_OK)
        return DFS_BAD_CONFIG;
    status = dfs_file_read(dfs_cert_fingerprint(ret_ca->key, fingerprint) == DFS_OK ? config->ca_key : config->ca,
                           PEM_FILE_BYTES_MAX, &ret_ca->certificate, NULL, ret_why);
    public_key = status == DFS_OK ? dfs_cert_public_key(ret_ca->key) : NULL;
    if (status == DFS_OK && public_key == NULL)
        dfs_why_set(ret_why, "%.300s: no private key found in the file", config->ca_key);
    if (public_key != NULL) {
        dfs_free(public_key);
        return DFS_OK;
    }
    dfs_cert_close(ret_ca);
    return DFS_BAD_CONFIG;
}

uint64_t dfs_authority_lifetime_s(const struct dfs_daemon_config *config)
{
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    return (uint64_t)(config != NULL ? &config->settings : &defaults)->certificate_lifetime_ns / DFS_SECONDS;
}

static enum dfs_status issue(void *ctx, const char *public_key, enum dfs_role role, const struct dfs_id *node,
                             struct dfs_tenure tenure, char ret_certificate[DFS_CERTIFICATE_BYTES_MAX + 1],
                             uint64_t *ret_expires_s)
{
    const struct dfs_daemon_config *config = ctx;
    struct dfs_cert ca = {NULL, NULL};
    struct dfs_why why = {.text = ""};
    char *certificate = NULL;
    uint64_t begin_s;
    enum dfs_status status = dfs_authority_read(config, &ca, &why);

    if (status == DFS_OK) {
        status = dfs_ca_sign_tenure(&ca, public_key, role, &config->cluster, node, tenure,
                                    dfs_authority_lifetime_s(config), &certificate);
        if (status == DFS_BAD_CONFIG)
            dfs_why_set(&why, "%.300s: the private key does not match the CA certificate (%s)", config->ca_key,
                        dfs_ca_reason());
    }
    if (status == DFS_OK)
        status = strlen(certificate) <= DFS_CERTIFICATE_BYTES_MAX ? dfs_cert_dates(certificate, &begin_s, ret_expires_s)
                                                                  : DFS_TOO_LARGE;
    if (status == DFS_OK) {
        char id[DFS_ID_TEXT_BYTES];

        memcpy(ret_certificate, certificate, strlen(certificate) + 1);
        dfs_id_print(node, id);
        dfs_log(DFS_LOG_INFO, "certificate", "issued to the %s server %s", dfs_role_name(role), id);
    } else if (status == DFS_BAD_CONFIG) {
        dfs_log(DFS_LOG_ERROR, "certificate", "%s", why.text);
    }
    dfs_free(certificate);
    dfs_cert_close(&ca);
    return status;
}

struct dfs_auth_authority dfs_authority_of(const struct dfs_daemon_config *config)
{
    union {
        const struct dfs_daemon_config *lent;
        void *any;
    } ctx = {.lent = config};

    return config->ca_key[0] == '\0' ? (struct dfs_auth_authority){.issue = NULL}
                                     : (struct dfs_auth_authority){.ctx = ctx.any, .issue = issue};
}
