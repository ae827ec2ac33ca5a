#include "apps/common/daemon/data_dir.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/data/data.h"
#include "core/data/store/marker.h"
#include "core/env/directory.h"
#include "core/meta/failover/fetch.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

/* A marker has less than a hundred. */
#define MARKER_BYTES_MAX 4096

/* What file systems keep in a new directory counts as nothing. */
static bool is_nothing(const char *name)
{
    return name[0] == '.' || strcmp(name, "lost+found") == 0;
}

static bool is_of_dfs(const char *name)
{
    const struct dfs_disk_entry entry = {.name = name};
    struct dfs_block_id block;

    return dfs_directory_role(&entry, 1, DFS_ROLE_CLIENT) != DFS_ROLE_NONE || dfs_block_name_parse(name, &block) ||
           strncmp(name, "seen-", 5) == 0 || strncmp(name, "rank-", 5) == 0 || strstr(name, ".tmp") != NULL ||
           strcmp(name, META_FETCHED_NAME) == 0;
}

/* Refuses a directory whose files are all somebody else's. */
static enum dfs_status check_files(const char *directory, struct dfs_why *ret_why)
{
    DIR *open = opendir(directory);
    enum dfs_status status = DFS_OK;
    const struct dirent *entry;

    while (open != NULL && (entry = readdir(open)) != NULL) {
        if (is_nothing(entry->d_name))
            continue;
        if (is_of_dfs(entry->d_name)) {
            status = DFS_OK; /* the machine finds out whose store it is */
            break;
        }
        dfs_why_set(ret_why, "%.300s contains unrelated files, such as \"%.60s\"; use a dedicated directory", directory,
                    dfs_quote_text(entry->d_name).text);
        status = DFS_BAD_CONFIG;
    }
    if (open != NULL)
        (void)closedir(open);
    return status;
}

enum dfs_status dfs_data_dir_begin(const char *directory, bool is_new, bool only_looks, struct dfs_why *ret_why)
{
    if (dfs_file_exists(directory))
        return check_files(directory, ret_why);
    if (errno != ENOENT) {
        dfs_why_set(ret_why, "%.300s: %s; check the path and its disk", directory, strerror(errno));
        return DFS_BAD_CONFIG;
    }
    if (!is_new) {
        dfs_why_set(ret_why,
                    "%.300s does not exist; check that the disk is mounted. "
                    "For a new server only, start once with --fresh-store",
                    directory);
        return DFS_BAD_CONFIG;
    }
    return only_looks || dfs_directory_make(directory, 0700, ret_why) == DFS_OK ? DFS_OK : DFS_BAD_CONFIG;
}

static bool has_files_of(const char *directory, enum dfs_role role)
{
    DIR *open = opendir(directory);
    const struct dirent *entry;
    bool found = false;

    while (open != NULL && !found && (entry = readdir(open)) != NULL) {
        const struct dfs_disk_entry file = {.name = entry->d_name};

        found = dfs_directory_role(&file, 1, DFS_ROLE_CLIENT) == role;
    }
    if (open != NULL)
        (void)closedir(open);
    return found;
}

bool dfs_data_dir_marker(const char *directory, struct dfs_id *ret_cluster, struct dfs_id *ret_node)
{
    char *path = dfs_path_join(directory, DATA_MARKER_NAME);
    char *bytes = NULL;
    size_t count = 0;
    const bool found = dfs_file_read(path, MARKER_BYTES_MAX, &bytes, &count, NULL) == DFS_OK &&
                       data_marker_parse((const uint8_t *)bytes, count, ret_cluster, ret_node);

    dfs_free(bytes);
    dfs_free(path);
    return found;
}

bool dfs_data_dir_owner(const char *directory, struct dfs_id *ret_node)
{
    struct dfs_id cluster;

    return dfs_data_dir_marker(directory, &cluster, ret_node);
}

static bool names_node(const char *directory, const struct dfs_id *node)
{
    struct dfs_id owner;

    return dfs_data_dir_owner(directory, &owner) && dfs_id_equal(&owner, node);
}

/* A server that follows another one writes its first file after some time. */
static bool is_new_standby(const char *directory, enum dfs_role role)
{
    return !has_files_of(directory, role == DFS_ROLE_META ? DFS_ROLE_AUTH : DFS_ROLE_META) &&
           !has_files_of(directory, DFS_ROLE_DATA);
}

bool dfs_data_dir_is_in_use(const char *directory, enum dfs_role role, const struct dfs_id *node)
{
    if (!dfs_directory_is_locked(directory))
        return false;
    if (role == DFS_ROLE_DATA) /* without a listing, which may have millions of names */
        return names_node(directory, node);
    return has_files_of(directory, role) || is_new_standby(directory, role);
}
