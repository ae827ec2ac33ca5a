#include "apps/control/certificates.h"

#include "apps/common/control/call.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <string.h>

static enum dfs_status read_pem(const struct control_local *local, const char *name, char **ret_text,
                                struct dfs_why *ret_why)
{
    return dfs_file_read(control_path(local->directory, name).text, DFS_TLS_FILE_BYTES_MAX, ret_text, NULL, ret_why);
}

enum dfs_status certificates_sign(const struct control_local *local, const struct control_host *host,
                                  const char *public_key, char **ret_certificate, struct dfs_why *ret_why)
{
    const uint64_t life_s = (uint64_t)local->auth.settings.certificate_lifetime_ns / DFS_SECONDS;
    struct dfs_addr addrs[1 + CONTROL_FORMER_MAX] = {host->etcd};
    struct dfs_cert ca = {0};
    enum dfs_status status = read_pem(local, CONTROL_ETCD_CA, &ca.certificate, ret_why);

    if (status == DFS_OK)
        status = read_pem(local, CONTROL_ETCD_CA_KEY, &ca.key, ret_why);
    memcpy(addrs + 1, host->former, sizeof host->former);
    if (status == DFS_OK &&
        (status = dfs_ca_sign_host(&ca, public_key, host->name, &host->auth_node, addrs, 1 + (size_t)host->former_count,
                                   life_s, ret_certificate)) != DFS_OK)
        dfs_why_set(ret_why, "cannot issue a certificate for etcd: %s", dfs_ca_reason());
    dfs_cert_close(&ca);
    return status;
}

bool certificates_have_address(const struct control_local *local, const struct control_host *own)
{
    char *pem = NULL;
    const bool has =
        read_pem(local, CONTROL_ETCD_CERTIFICATE, &pem, NULL) == DFS_OK && dfs_cert_has_address(pem, &own->etcd);

    dfs_free(pem);
    return has;
}

bool certificates_are_due(const struct control_local *local, const struct control_host *own)
{
    char *pem = NULL;
    struct dfs_cert_life life;
    const bool is_good = read_pem(local, CONTROL_ETCD_CERTIFICATE, &pem, NULL) == DFS_OK &&
                         dfs_cert_life(pem, &life) == DFS_OK && dfs_cert_has_serial(pem, &own->auth_node);

    dfs_free(pem);
    return !is_good || dfs_cert_is_due_at(&life, dfs_real_wall() / DFS_SECONDS) ||
           !certificates_have_address(local, own);
}

static enum dfs_status ask_for_renewal(const struct control_local *local, const struct control_hosts *hosts,
                                       const char *public_key, struct dfs_why *ret_why)
{
    const struct control_renew_request ask = {.public_key = public_key};
    CONTROL_SCOPED(renew_reply) reply = {};
    enum dfs_status status = DFS_UNREACHABLE;

    for (int i = 0; i < hosts->count; i++) {
        const struct control_route route = control_route_to(local, &hosts->at[i]);

        if (control_serves(&hosts->at[i]) && (status = control_ask_renew(&route, &ask, &reply, ret_why)) == DFS_OK)
            return control_write_text(local->directory, CONTROL_ETCD_CERTIFICATE, reply.certificate, ret_why);
    }
    return status;
}

enum dfs_status certificates_renew(const struct control_local *local, const struct control_hosts *hosts, int own,
                                   struct dfs_why *ret_why)
{
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert pair = {};
    enum dfs_status status = read_pem(local, CONTROL_ETCD_KEY, &pair.key, ret_why);

    if (status != DFS_OK)
        return status;
    DFS_OWNED char *public_key = dfs_cert_public_key(pair.key);

    if (local->is_witness)
        return ask_for_renewal(local, hosts, public_key, ret_why);
    status =
        certificates_sign(local, &hosts->at[own], public_key != NULL ? public_key : "", &pair.certificate, ret_why);
    if (status != DFS_OK)
        return status;
    return control_write_text(local->directory, CONTROL_ETCD_CERTIFICATE, pair.certificate, ret_why);
}

/* A witness has no CA key, so each host signs with its own. etcd trusts the file, and checks no signature. */
enum dfs_status certificates_revoke(const struct control_local *local, const struct control_hosts *hosts,
                                    struct dfs_why *ret_why)
{
    struct dfs_cert own = {0};
    uint8_t *bytes = NULL;
    size_t count = 0;
    enum dfs_status status = read_pem(local, CONTROL_ETCD_CERTIFICATE, &own.certificate, ret_why);

    if (status == DFS_OK)
        status = read_pem(local, CONTROL_ETCD_KEY, &own.key, ret_why);
    if (status == DFS_OK &&
        (status = dfs_cert_revocation_list(&own, hosts->revoked, hosts->revoked_count, &bytes, &count)) != DFS_OK)
        dfs_why_set(ret_why, "cannot create the revocation list for etcd: %s", dfs_ca_reason());
    if (status == DFS_OK)
        status = dfs_file_write(control_path(local->directory, CONTROL_ETCD_CRL).text, bytes, count, 0600, ret_why);
    dfs_free(bytes);
    dfs_cert_close(&own);
    return status;
}

/* The CA's certificate is written last, and marks the set as complete. */
static enum dfs_status create_keys(const char *directory, struct dfs_why *ret_why)
{
    struct dfs_cert ca = {0};
    struct dfs_cert own = {0};
    enum dfs_status status = DFS_INTERNAL;

    if (dfs_ca_make("dfs etcd", &ca) != DFS_OK || dfs_cert_self_signed("etcd", &own) != DFS_OK)
        dfs_why_set(ret_why, "cannot create etcd's CA: %s", dfs_ca_reason());
    else
        status = control_write_text(directory, CONTROL_ETCD_KEY, own.key, ret_why);
    if (status == DFS_OK)
        status = control_write_text(directory, CONTROL_ETCD_CA_KEY, ca.key, ret_why);
    if (status == DFS_OK)
        status = control_write_text(directory, CONTROL_ETCD_CA, ca.certificate, ret_why);
    dfs_cert_close(&ca);
    dfs_cert_close(&own);
    return status;
}

enum dfs_status certificates_create(const struct control_local *local, const struct control_host *own,
                                    struct dfs_why *ret_why)
{
    const struct control_hosts alone = {.count = 1, .at = {*own}};
    const enum dfs_status status =
        control_has(local->directory, CONTROL_ETCD_CA) ? DFS_OK : create_keys(local->directory, ret_why);

    return status == DFS_OK ? certificates_renew(local, &alone, 0, ret_why) : status;
}

static enum dfs_status check_pem(const struct control_local *local, const char *name, bool is_key,
                                 struct dfs_why *ret_why)
{
    struct dfs_cert file = {0};
    struct dfs_cert_life life;

    if (read_pem(local, name, &file.key, ret_why) != DFS_OK)
        return DFS_BAD_CONFIG;
    char *public_key = is_key ? dfs_cert_public_key(file.key) : NULL;
    const bool is_valid = is_key ? public_key != NULL : dfs_cert_life(file.key, &life) == DFS_OK;

    dfs_why_set(ret_why, "%s: no %s found in the file", control_path(local->directory, name).text,
                is_key ? "private key" : "certificate");
    dfs_free(public_key);
    dfs_cert_close(&file);
    return is_valid ? DFS_OK : DFS_BAD_CONFIG;
}

static enum dfs_status check_signer(const struct control_local *local, struct dfs_why *ret_why)
{
    char *ca = NULL;
    char *own = NULL;
    const bool is_signed = read_pem(local, CONTROL_ETCD_CA, &ca, NULL) == DFS_OK &&
                           read_pem(local, CONTROL_ETCD_CERTIFICATE, &own, NULL) == DFS_OK &&
                           dfs_cert_is_signed_by(own, ca);

    dfs_why_set(ret_why, "%s did not sign " CONTROL_ETCD_CERTIFICATE "; copy it from another control host",
                control_path(local->directory, CONTROL_ETCD_CA).text);
    dfs_free(ca);
    dfs_free(own);
    return is_signed ? DFS_OK : DFS_BAD_CONFIG;
}

enum dfs_status certificates_check(const struct control_local *local, const struct control_host *own,
                                   struct dfs_why *ret_why)
{
    if (check_pem(local, CONTROL_ETCD_CA, false, ret_why) != DFS_OK ||
        check_pem(local, CONTROL_ETCD_KEY, true, ret_why) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (!certificates_are_due(local, own))
        return check_signer(local, ret_why);
    return local->is_witness ? DFS_OK : check_pem(local, CONTROL_ETCD_CA_KEY, true, ret_why);
}
