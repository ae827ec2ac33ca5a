#include "apps/cli/setup/cluster_files.h"

#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "apps/common/os/json_file.h"
#include "core/base/mac.h"

#define FILE_BYTES_MAX (256 * 1024)

static char *config_file(const struct cluster_files *files)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s/%s.json", files->config_dir, files->name);
    return dfs_conf_text_take(&text);
}

enum dfs_status cluster_files_read(struct cluster_files *files, struct dfs_why *ret_why)
{
    DFS_OWNED char *file = config_file(files);
    json_error_t error;

    files->model = control_read_config(dfs_json_file_load(file, &error));
    files->config = json_copy(files->model.source);
    if (files->config != nullptr)
        return DFS_OK;
    dfs_why_set(ret_why, "%.150s: %s", file, error.text);
    return DFS_BAD_CONFIG;
}

void cluster_files_close(struct cluster_files *files)
{
    control_close_config(&files->model);
    json_decref(files->config);
}

enum dfs_status cluster_files_copy(const struct cluster_files *files, const char *key, const char *given,
                                   const char *name, bool is_default, struct dfs_why *ret_why)
{
    if (given[0] == '\0' && !is_default)
        return DFS_OK;
    DFS_OWNED char *config = config_file(files);
    DFS_OWNED char *from = dfs_path_beside(config, given[0] != '\0' ? given : name);
    DFS_OWNED char *text = nullptr;
    enum dfs_status status = dfs_file_read(from, FILE_BYTES_MAX, &text, NULL, ret_why);

    if (status != DFS_OK)
        return status;
    status = making_text(files->out, name, "", text, ret_why);
    dfs_wipe(text, strlen(text));
    if (given[0] != '\0') /* a default needs no key */
        (void)json_object_set_new(files->config, key, json_string(name));
    return status;
}

static enum dfs_status make_certificate(const struct cluster_files *files, enum dfs_role role, struct dfs_why *ret_why)
{
    const struct control_path file = control_path(files->config_dir, "auth.json");
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert ca = {};
    DFS_OWNED char *chain = nullptr;
    struct dfs_daemon_config auth;
    struct dfs_conf_error error;
    enum dfs_status status = dfs_config_read(file.text, DFS_ROLE_AUTH, &auth, &error);

    if (status != DFS_OK)
        dfs_why_set(ret_why, "%s", error.text);
    if (status == DFS_OK)
        status = dfs_config_identify(&auth, DFS_ROLE_AUTH, ret_why);
    if (status == DFS_OK && auth.ca_key[0] == '\0') {
        dfs_why_set(ret_why,
                    "%.200s: cannot issue certificates on this host, because \"ca_key\" is not set; "
                    "run this command on a host that has the CA's private key",
                    file.text);
        status = DFS_BAD_CONFIG;
    }
    if (status == DFS_OK)
        status = dfs_authority_read(&auth, &ca, ret_why);
    if (status == DFS_OK)
        status = dfs_file_read(auth.ca, FILE_BYTES_MAX, &chain, nullptr, ret_why);
    if (status != DFS_OK)
        return status;
    const struct server_issuer issuer = {.ca = &ca, .chain = chain, .cluster = auth.cluster, .auth = &auth};

    return server_certify(&issuer, role, making_id(), files->out, ret_why);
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
