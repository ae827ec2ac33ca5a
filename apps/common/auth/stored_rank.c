#include "apps/common/auth/stored_rank.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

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

/* N of the file PREFIX + N; 0: it has another name. */
static uint64_t version_of(const char *name, const char *prefix)
{
    char *end;

    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return 0;
    const uint64_t version = strtoull(name + strlen(prefix), &end, 10);

    return *end == '\0' ? version : 0;
}

struct stored {
    struct dfs_auth_rank rank;
    uint64_t accounts, keys; /* the newest versions */
};

static struct stored read_stored(const struct dfs_daemon_config *config)
{
    struct stored stored = {.rank.place = config->follow[0] != '\0' ? DFS_AUTH_FOLLOWS : DFS_AUTH_FIRST};
    DIR *open = opendir(config->data_dir);
    const struct dirent *entry;
    uint64_t newest = 0;

    while (open != NULL && (entry = readdir(open)) != NULL) {
        const uint64_t version = version_of(entry->d_name, "rank-");

        if (version > newest && read_file(config->data_dir, entry->d_name, &stored.rank))
            newest = version;
        stored.accounts = dfs_max(stored.accounts, version_of(entry->d_name, "accounts-"));
        stored.keys = dfs_max(stored.keys, version_of(entry->d_name, "keys-"));
    }
    if (open != NULL)
        (void)closedir(open);
    return stored;
}

struct dfs_auth_rank dfs_stored_rank(const struct dfs_daemon_config *config)
{
    return read_stored(config).rank;
}

uint64_t dfs_stored_edition(const struct dfs_daemon_config *config)
{
    const struct stored stored = read_stored(config);

    if (stored.rank.place != DFS_AUTH_FOLLOWS)
        return dfs_auth_edition(stored.rank.turn, stored.accounts + stored.keys);
    return stored.rank.heard_s != 0 ? dfs_auth_edition(stored.rank.turn, stored.rank.changes) : 0;
}
