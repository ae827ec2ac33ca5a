#include "apps/common/auth/stored_rank.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "rank-"
#define FILE_BYTES_MAX 4096

static bool read_file(const char *directory, const char *name, struct dfs_auth_rank *ret_rank)
{
    char *path = dfs_path_join(directory, name);
    char *text = NULL;
    size_t count = 0;
    const bool is_read = dfs_file_read(path, FILE_BYTES_MAX, &text, &count, NULL) == DFS_OK &&
                         dfs_auth_rank_read(text, count, ret_rank) == DFS_OK;

    dfs_free(text);
    dfs_free(path);
    return is_read;
}

struct dfs_auth_rank dfs_stored_rank(const struct dfs_daemon_config *config)
{
    struct dfs_auth_rank rank = {.place = config->follow[0] != '\0' ? DFS_AUTH_FOLLOWS : DFS_AUTH_FIRST};
    DIR *open = opendir(config->data_dir);
    const struct dirent *entry;
    uint64_t newest = 0;

    while (open != NULL && (entry = readdir(open)) != NULL) {
        char *end;

        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) != 0)
            continue;
        const uint64_t version = strtoull(entry->d_name + strlen(PREFIX), &end, 10);

        if (*end == '\0' && version > newest && read_file(config->data_dir, entry->d_name, &rank))
            newest = version;
    }
    if (open != NULL)
        (void)closedir(open);
    return rank;
}
