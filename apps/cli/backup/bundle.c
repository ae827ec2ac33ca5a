#include "apps/cli/backup/bundle.h"

#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "core/auth/store.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define READ_ATTEMPTS 10

const char *const bundle_names[BUNDLE_FILES] = {"ca.pem",    "ca.key",    "root.secret", "data.secrets",
                                                "auth.json", "meta.json", "accounts-1",  "keys-1"};

static const char *family_of(int file)
{
    return file == BUNDLE_ACCOUNTS ? "accounts" : "keys";
}

static enum dfs_status load(struct bundle *bundle, int file, const char *path, struct dfs_why *ret_why)
{
    struct dfs_conf_text *text = &bundle->files[file];
    const enum dfs_status status = dfs_file_read(path, DFS_AUTH_STORE_BYTES_MAX, &text->bytes, &text->count, ret_why);

    if (status != DFS_NOT_FOUND || file < BUNDLE_DATA_SECRETS || file > BUNDLE_META_CONFIG)
        return status;
    dfs_conf_text_add(text, "%s\n", file == BUNDLE_DATA_SECRETS ? "" : "{}");
    return DFS_OK;
}

static enum dfs_status load_newest(struct bundle *bundle, int file, const char *directory, struct dfs_why *ret_why)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    const size_t prefix = (size_t)snprintf(name, sizeof name, "%s-", family_of(file));
    DIR *names = opendir(directory);
    const struct dirent *entry;
    unsigned long long newest = 1;

    if (names == NULL)
        return dfs_file_failed(directory, errno, ret_why);
    while ((entry = readdir(names)) != NULL) {
        char *end;

        if (strncmp(entry->d_name, name, prefix) != 0)
            continue;
        const unsigned long long version = strtoull(entry->d_name + prefix, &end, 10);

        if (*end == '\0' && version > newest)
            newest = version;
    }
    (void)closedir(names);
    (void)snprintf(name, sizeof name, "%s-%llu", family_of(file), newest);
    return load(bundle, file, control_path(directory, name).text, ret_why);
}

static enum dfs_status load_auth(struct bundle *bundle, const char *directory, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;

    for (int file = BUNDLE_ACCOUNTS; file <= BUNDLE_KEYS && status == DFS_OK; file++) {
        /* A running server may replace the version that was just listed. */
        status = DFS_NOT_FOUND;
        for (int i = 0; i < READ_ATTEMPTS && status == DFS_NOT_FOUND; i++)
            status = load_newest(bundle, file, directory, ret_why);
    }
    return status;
}

enum dfs_status bundle_from_host(struct bundle *bundle, const struct control_local *local, struct dfs_why *ret_why)
{
    const struct control_path auth = control_path(local->directory, "auth.json");
    const struct control_path meta = control_path(local->directory, "meta.json");
    const char *const paths[BUNDLE_ACCOUNTS] = {local->auth.ca,           local->auth.ca_key, local->meta.root_secret,
                                                local->meta.data_secrets, auth.text,          meta.text};
    enum dfs_status status = DFS_OK;

    for (int file = 0; file < BUNDLE_ACCOUNTS && status == DFS_OK; file++)
        status = load(bundle, file, paths[file], ret_why);
    return status == DFS_OK ? load_auth(bundle, local->auth.data_dir, ret_why) : status;
}

enum dfs_status bundle_from_directory(struct bundle *bundle, const char *directory, struct dfs_why *ret_why)
{
    const struct control_path auth = control_path(directory, "auth");
    enum dfs_status status = DFS_OK;

    for (int file = 0; file < BUNDLE_ACCOUNTS && status == DFS_OK; file++)
        status = load(bundle, file, control_path(directory, bundle_names[file]).text, ret_why);
    return status == DFS_OK ? load_auth(bundle, dfs_directory_exists(auth.text) ? auth.text : directory, ret_why)
                            : status;
}

static enum dfs_status check_auth(const struct bundle *bundle, int file, const struct dfs_id *cluster,
                                  struct dfs_why *ret_why)
{
    struct dfs_lines lines = {0};
    char id[DFS_ID_TEXT_BYTES];
    bool is_ours = false;

    dfs_id_print(cluster, id);
    dfs_lines_add(&lines, bundle->files[file].bytes, bundle->files[file].count);
    const bool is_intact = dfs_auth_trailer_cut(&lines, family_of(file), id, &is_ours);

    dfs_lines_close(&lines);
    if (is_intact && is_ours)
        return DFS_OK;
    dfs_why_set(ret_why, "the auth server's %s %s", family_of(file),
                is_intact ? "belong to another cluster than the metadata" : "are damaged");
    return is_intact ? DFS_WRONG_CLUSTER : DFS_BAD_CONFIG;
}

/* Uses the servers' own readers. Returns the first invalid file, or BUNDLE_FILES. */
static enum bundle_file parse(struct bundle *bundle, char paths[BUNDLE_ACCOUNTS][32], const struct dfs_id *cluster)
{
    struct dfs_daemon_config auth;
    struct dfs_conf_error error;
    struct dfs_cert trial = {0};
    struct dfs_key root;
    struct dfs_why why;

    if (dfs_config_read(paths[BUNDLE_AUTH_CONFIG], DFS_ROLE_AUTH, &auth, &error) != DFS_OK)
        return BUNDLE_AUTH_CONFIG;
    if (dfs_config_read(paths[BUNDLE_META_CONFIG], DFS_ROLE_META, &bundle->meta, &error) != DFS_OK)
        return BUNDLE_META_CONFIG;
    if (dfs_data_secrets_read(paths[BUNDLE_DATA_SECRETS], &bundle->secrets, &why) != DFS_OK)
        return BUNDLE_DATA_SECRETS;
    if (dfs_root_secret_read(paths[BUNDLE_ROOT_SECRET], &root, &why) != DFS_OK)
        return BUNDLE_ROOT_SECRET;
    dfs_wipe(&root, sizeof root);
    memcpy(auth.ca, paths[BUNDLE_CA], sizeof paths[0]);
    memcpy(auth.ca_key, paths[BUNDLE_CA_KEY], sizeof paths[0]);
    if (dfs_authority_read(&auth, &bundle->ca, &why) != DFS_OK ||
        dfs_ca_issue(&bundle->ca, DFS_ROLE_META, cluster, cluster, &trial) != DFS_OK)
        return BUNDLE_CA_KEY;
    dfs_cert_close(&trial);
    return BUNDLE_FILES;
}

enum dfs_status bundle_check(struct bundle *bundle, const struct dfs_id *cluster, struct dfs_why *ret_why)
{
    char paths[BUNDLE_ACCOUNTS][32] = {""};
    int fds[BUNDLE_ACCOUNTS];
    enum dfs_status status = check_auth(bundle, BUNDLE_ACCOUNTS, cluster, ret_why);

    if (status == DFS_OK)
        status = check_auth(bundle, BUNDLE_KEYS, cluster, ret_why);
    /* The readers take paths, and secrets must not reach a disk. */
    for (int file = 0; file < BUNDLE_ACCOUNTS; file++) {
        fds[file] = memfd_create(bundle_names[file], MFD_CLOEXEC);
        if (fds[file] < 0 || dfs_file_write_all(fds[file], bundle->files[file].bytes, bundle->files[file].count) != 0)
            status = dfs_file_failed(bundle_names[file], errno, ret_why);
        (void)snprintf(paths[file], sizeof paths[file], "/proc/self/fd/%d", fds[file]);
    }
    const enum bundle_file invalid = status == DFS_OK ? parse(bundle, paths, cluster) : BUNDLE_FILES;

    for (int file = 0; file < BUNDLE_ACCOUNTS; file++)
        if (fds[file] >= 0)
            (void)close(fds[file]);
    if (invalid == BUNDLE_FILES)
        return status;
    dfs_why_set(ret_why, "%s %s", bundle_names[invalid],
                invalid == BUNDLE_CA_KEY ? "is not the private key of ca.pem" : "is not valid for this version of dfs");
    return DFS_BAD_CONFIG;
}

void bundle_close(struct bundle *bundle)
{
    for (int file = 0; file < BUNDLE_FILES; file++) {
        if (bundle->files[file].bytes != NULL)
            dfs_wipe(bundle->files[file].bytes, bundle->files[file].count);
        dfs_free(bundle->files[file].bytes);
    }
    dfs_cert_close(&bundle->ca);
    dfs_wipe(bundle, sizeof *bundle);
}
