#include "apps/cli/setup/first_servers.h"

#include "apps/cli/cli.h"
#include "apps/common/os/file.h"
#include "apps/common/setup/service.h"

#define PEM_FILE_BYTES_MAX (256 * 1024)

static enum dfs_status take_ca(const struct first_servers *first, struct dfs_cert *ret_ca, struct dfs_why *ret_why)
{
    if (first->ca == nullptr)
        return dfs_ca_make("dfs cluster", ret_ca);
    const enum dfs_status status = dfs_file_read(first->ca, PEM_FILE_BYTES_MAX, &ret_ca->certificate, nullptr, ret_why);

    if (status != DFS_OK)
        return status;
    return dfs_file_read(first->ca_key, PEM_FILE_BYTES_MAX, &ret_ca->key, nullptr, ret_why);
}

/* Refuses a store with files, unless they are those of an interrupted attempt. */
static enum dfs_status clear_store(const struct first_servers *first, const char *name, struct dfs_why *ret_why)
{
    const struct control_path store = control_path(first->place.data_dir, name);
    json_auto_t *begun = control_read_text(control_path(first->config_dir, FIRST_BEGUN_FILE).text);
    bool has_files;

    if (begun != nullptr && strcmp(json_string_value(begun), first->place.data_dir) == 0)
        return server_store_clear(store.text, ret_why);
    const enum dfs_status status = server_store_examine(store.text, &has_files, ret_why);

    if (!has_files)
        return status;
    dfs_why_set(ret_why, "%.200s is not empty; move its files elsewhere, or use another --data-dir", store.text);
    return DFS_EXISTS;
}

static enum dfs_status make_server(const struct first_servers *first, const struct dfs_cert *ca, enum dfs_role role,
                                   struct dfs_why *ret_why)
{
    const struct server_issuer issuer = {.ca = ca,
                                         .chain = ca->certificate,
                                         .cluster = first->cluster,
                                         .advice = "check that --ca-key is the private key of --ca"};
    const enum dfs_status status = server_certify(&issuer, role, making_id(), first->config_dir, ret_why);

    if (status != DFS_OK)
        return status;
    return making_json(first->config_dir, dfs_role_name(role), ".json",
                       server_config(&(struct control_config){}, role, &first->place), ret_why);
}

static enum dfs_status make_files(const struct first_servers *first, char ret_fingerprint[FINGERPRINT_TEXT_BYTES],
                                  struct dfs_why *ret_why)
{
    const char *const directories[] = {first->config_dir, first->place.data_dir, nullptr};
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert ca = {};
    enum dfs_status status = take_ca(first, &ca, ret_why); /* its key may be readable for root only */

    if (status == DFS_OK)
        status = service_become(directories, ret_why);
    if (status == DFS_OK)
        status = clear_store(first, "auth", ret_why);
    if (status == DFS_OK)
        status = clear_store(first, "meta", ret_why);
    if (status == DFS_OK)
        status = making_text(first->config_dir, FIRST_BEGUN_FILE, "", first->place.data_dir, ret_why);
    if (status == DFS_OK)
        status = making_cert(first->config_dir, "ca", &ca, ret_why);
    if (status == DFS_OK)
        status = fingerprint_of_file(control_path(first->config_dir, "ca.pem").text, ret_fingerprint, ret_why);
    if (status == DFS_OK)
        status = making_secrets(first->config_dir, ret_why);
    if (status == DFS_OK)
        status = make_server(first, &ca, DFS_ROLE_AUTH, ret_why);
    if (status == DFS_OK)
        status = make_server(first, &ca, DFS_ROLE_META, ret_why);
    if (status == DFS_OK)
        status =
            making_json(first->config_dir, FIRST_OPTIONS_FILE, "", control_write_creation(&first->options), ret_why);
    return status;
}

/* Creates the accounts, the join token and the first journal. The servers' programs print what is wrong. */
static enum dfs_status make_stores(struct first_servers *first, const char *fingerprint)
{
    const struct control_path auth = control_path(first->config_dir, "auth.json");
    const struct control_path meta = control_path(first->config_dir, "meta.json");
    const char *const admin[] = {"user",     "add",     MAKING_ADMIN, "--scope", MAKING_ADMIN_SCOPE,
                                 "--config", auth.text, nullptr};
    const char *store[9] = {"--config", meta.text, "--make-store", "--log-level", "error"};
    const char **option = &store[5];
    enum dfs_status status = making_run("dfs-auth", admin, first->password);

    if (first->options.recommended)
        *option++ = "--recommended";
    if (first->options.backup_recipient[0] != '\0') {
        *option++ = "--backup-recipient";
        *option = first->options.backup_recipient;
    }
    if (status == DFS_OK && first->token_life != nullptr)
        status = join_token_make(auth.text, first->token_life, fingerprint, nullptr, false, first->token);
    if (status == DFS_OK)
        status = making_run("dfs-meta", store, nullptr);
    return status;
}

enum dfs_status first_servers_create(void *first_servers)
{
    struct first_servers *first = first_servers;
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    struct dfs_why why = {};
    enum dfs_status status = cli_report("INIT", make_files(first, fingerprint, &why), &why);

    if (status == DFS_OK)
        status = make_stores(first, fingerprint);
    if (status == DFS_OK)
        control_remove(first->config_dir, FIRST_BEGUN_FILE);
    return status;
}
