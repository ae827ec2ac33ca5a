#include "apps/cli/setup/server_files.h"

#include "apps/cli/declare.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "core/conf/words.h"

#include <dirent.h>
#include <errno.h>
#include <sys/file.h>
#include <unistd.h>

enum dfs_status server_certify(const struct server_issuer *issuer, enum dfs_role role, struct dfs_id node,
                               const char *directory, struct dfs_why *ret_why)
{
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert pair = {};
    [[gnu::cleanup(dfs_conf_text_close)]] struct dfs_conf_text shown = {};
    DFS_OWNED char *public_key = nullptr;
    DFS_OWNED char *certificate = nullptr;
    enum dfs_status status = dfs_cert_self_signed("dfs", &pair);

    if (status == DFS_OK) {
        public_key = dfs_cert_public_key(pair.key);
        status = dfs_ca_sign(issuer->ca, public_key, role, &issuer->cluster, &node,
                             dfs_authority_lifetime_s(issuer->auth), &certificate);
    }
    if (status != DFS_OK) {
        dfs_why_set(ret_why, "cannot sign with the CA: %s; %s", dfs_ca_reason(),
                    cli_given_or(issuer->advice, "check that its key matches its certificate"));
        return status;
    }
    dfs_conf_text_add(&shown, "%s", certificate);
    /* Auth shows the CA to hosts that know only its fingerprint. */
    if (role == DFS_ROLE_AUTH)
        dfs_conf_text_add(&shown, "%s", issuer->chain);
    return making_cert(directory, dfs_role_name(role), &(struct dfs_cert){shown.bytes, pair.key}, ret_why);
}

json_t *server_config(const struct control_config *model, enum dfs_role role, const struct server_place *place)
{
    static const char *const of_other_host[] = {"node", "name", "advertise", "follow", "data_secrets"};
    const char *name = dfs_role_name(role);
    const unsigned port = place->auth_port + (role == DFS_ROLE_META);
    unsigned http_port = port + NEIGHBORS_HTTP_STEP;
    const char *http_host = "127.0.0.1";
    json_auto_t *config = json_object();

    if (place->neighbors != nullptr)
        http_port = neighbors_http_port(place->neighbors, http_port);
    if (model->http != nullptr && strncmp(model->http, "0.0.0.0:", strlen("0.0.0.0:")) == 0)
        http_host = "0.0.0.0";
    (void)json_object_update(config, model->source);
    for (size_t i = 0; i < sizeof of_other_host / sizeof of_other_host[0]; i++)
        (void)json_object_del(config, of_other_host[i]);
    control_drop_etcd(config);
    if (json_object_update_new(config, json_pack("{s:o, s:o, s:s, s:s+, s:s+, s:s}", "listen",
                                                 json_sprintf("%s:%u", place->is_ipv6 ? "[::]" : "0.0.0.0", port),
                                                 "http", json_sprintf("%s:%u", http_host, http_port), "ca", "ca.pem",
                                                 "certificate", name, ".pem", "key", name, ".key", "data_dir",
                                                 control_path(place->data_dir, name).text)) != 0)
        return nullptr;
    if (role == DFS_ROLE_AUTH)
        (void)json_object_update_new(config, json_pack("{s:s, s:s}", "ca_key", "ca.key", "control",
                                                       control_path(place->data_dir, "auth.control").text));
    else
        (void)json_object_update_new(config,
                                     json_pack("{s:o, s:s}", "auth", json_sprintf("127.0.0.1:%u", place->auth_port),
                                               "root_secret", "root.secret"));
    return json_incref(config);
}

static enum dfs_status visit_store(const char *path, bool clears, bool *ret_has_files, struct dfs_why *ret_why)
{
    DIR *names = opendir(path);
    enum dfs_status status = DFS_OK;

    *ret_has_files = false;
    if (names == nullptr && errno == ENOENT)
        return DFS_OK;
    if (names == nullptr)
        return dfs_file_failed(path, errno, ret_why);
    if (clears && flock(dirfd(names), LOCK_EX | LOCK_NB) != 0) {
        dfs_why_set(ret_why, "%s is in use; stop dfs-auth and dfs-meta first", path);
        status = DFS_EXISTS;
    }
    for (const struct dirent *entry; status == DFS_OK && (entry = readdir(names)) != nullptr;) {
        if (dfs_words_find(".|..|lost+found", entry->d_name) >= 0)
            continue;
        *ret_has_files = true;
        if (clears && unlinkat(dirfd(names), entry->d_name, 0) != 0)
            status = dfs_file_failed(control_path(path, entry->d_name).text, errno, ret_why);
    }
    (void)closedir(names);
    return status;
}

enum dfs_status server_store_examine(const char *path, bool *ret_has_files, struct dfs_why *ret_why)
{
    return visit_store(path, false, ret_has_files, ret_why);
}

enum dfs_status server_store_clear(const char *path, struct dfs_why *ret_why)
{
    return visit_store(path, true, &(bool){}, ret_why);
}
