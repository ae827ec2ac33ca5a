#include "apps/cli/setup/cluster_files.h"

#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX (256 * 1024)

static char *config_file(const struct cluster_files *files)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s.json", files->config_dir, files->name);
    return dfs_conf_text_take(&text);
}

enum dfs_status cluster_files_read(struct cluster_files *files, struct dfs_why *ret_why)
{
    char *file = config_file(files);
    json_error_t error;

    files->config = dfs_json_file_load(file, &error);
    if (files->config == NULL)
        dfs_why_set(ret_why, "%.150s: %s", file, error.text);
    dfs_free(file);
    return files->config != NULL ? DFS_OK : DFS_BAD_CONFIG;
}

enum dfs_status cluster_files_copy(const struct cluster_files *files, const char *key, const char *name,
                                   const char *usual, struct dfs_why *ret_why)
{
    const char *given = json_string_value(json_object_get(files->config, key));
    const char *path = given != NULL ? given : usual;
    char *config;
    char *from;
    char *text = NULL;
    enum dfs_status status;

    if (path == NULL || path[0] == '\0')
        return DFS_OK;
    config = config_file(files);
    from = dfs_path_beside(config, path);
    status = dfs_file_read(from, FILE_BYTES_MAX, &text, NULL, ret_why);
    if (status == DFS_OK) {
        status = making_text(files->out, name, "", text, ret_why);
        dfs_wipe(text, strlen(text));
        if (given != NULL || strcmp(name, usual) != 0) /* a default needs no key */
            (void)json_object_set_new(files->config, key, json_string(name));
    }
    dfs_free(text);
    dfs_free(from);
    dfs_free(config);
    return status;
}

/* Auth shows the CA to hosts that know only its fingerprint. */
static enum dfs_status show_ca(const struct dfs_daemon_config *auth, struct dfs_cert *cert, struct dfs_why *ret_why)
{
    struct dfs_conf_text text = {0};
    char *ca = NULL;
    const enum dfs_status status = dfs_file_read(auth->ca, FILE_BYTES_MAX, &ca, NULL, ret_why);

    if (status == DFS_OK) {
        dfs_conf_text_add(&text, "%s", cert->certificate);
        dfs_conf_text_add(&text, "%s", ca);
        dfs_free(cert->certificate);
        cert->certificate = dfs_conf_text_take(&text);
    }
    dfs_free(ca);
    return status;
}

static enum dfs_status make_certificate(const struct cluster_files *files, enum dfs_role role, struct dfs_why *ret_why)
{
    struct dfs_daemon_config *auth = dfs_alloc_zero(sizeof *auth);
    char *file = dfs_path_join(files->config_dir, "auth.json");
    const struct dfs_id node = making_id();
    struct dfs_cert ca = {NULL, NULL};
    struct dfs_cert cert = {NULL, NULL};
    struct dfs_conf_error error;
    enum dfs_status status = dfs_config_read(file, DFS_ROLE_AUTH, auth, &error);

    if (status != DFS_OK)
        dfs_why_set(ret_why, "%s", error.text);
    if (status == DFS_OK)
        status = dfs_config_identify(auth, DFS_ROLE_AUTH, ret_why);
    if (status == DFS_OK && auth->ca_key[0] == '\0') {
        dfs_why_set(ret_why,
                    "%.200s: cannot issue certificates on this host, because \"ca_key\" is not set; "
                    "run this command on a host that has the CA's private key",
                    file);
        status = DFS_BAD_CONFIG;
    }
    if (status == DFS_OK)
        status = dfs_authority_read(auth, &ca, ret_why);
    if (status == DFS_OK &&
        (status = dfs_ca_issue_for(&ca, role, &auth->cluster, &node, dfs_authority_lifetime_s(auth), &cert)) != DFS_OK)
        dfs_why_set(ret_why, "cannot sign with the CA: %s; check that its key matches its certificate",
                    dfs_ca_reason());
    /* Others may have only the root, and need what is between it and the certificate. */
    if (status == DFS_OK &&
        (role == DFS_ROLE_AUTH || strstr(ca.certificate + 1, "-----BEGIN CERTIFICATE-----") != NULL))
        status = show_ca(auth, &cert, ret_why);
    if (status == DFS_OK)
        status = making_cert(files->out, files->name, &cert, ret_why);
    dfs_cert_close(&cert);
    dfs_cert_close(&ca);
    dfs_free(file);
    dfs_free(auth);
    return status;
}

enum dfs_status cluster_files_write(const struct cluster_files *files, enum dfs_role role, struct dfs_why *ret_why)
{
    const enum dfs_status status = make_certificate(files, role, ret_why);

    if (status != DFS_OK)
        return status;
    (void)json_object_del(files->config, "node"); /* the certificate names it */
    (void)json_object_set_new(files->config, "certificate", json_sprintf("%s.pem", files->name));
    (void)json_object_set_new(files->config, "key", json_sprintf("%s.key", files->name));
    return making_json(files->out, files->name, ".json", json_incref(files->config), ret_why);
}
