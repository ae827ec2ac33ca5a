#include "apps/common/daemon/kept_file.h"

#include "apps/common/daemon/secrets.h"
#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <errno.h>
#include <sys/stat.h>

#define MISSING_NS (3 * DFS_SECONDS)

void dfs_kept_file_load(struct dfs_kept_file *kept, const char *path)
{
    struct dfs_kept_file next = {0};

    if (dfs_file_read(path, DFS_SECRETS_FILE_BYTES_MAX, &next.bytes, &next.count, NULL) != DFS_OK || next.count == 0) {
        dfs_kept_file_close(&next);
        return;
    }
    next.path = dfs_path_absolute(path);
    dfs_kept_file_close(kept);
    *kept = next;
}

static bool is_missing(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 ? S_ISREG(facts.st_mode) && facts.st_size == 0 : errno == ENOENT;
}

void dfs_kept_file_check(struct dfs_kept_file *kept, dfs_time_ns now)
{
    struct dfs_why why;

    if (kept->path == NULL || !is_missing(kept->path)) {
        kept->missing_since = 0;
        kept->has_warned = false;
        return;
    }
    if (kept->missing_since == 0)
        kept->missing_since = now;
    if (now - kept->missing_since < MISSING_NS)
        return;
    kept->missing_since = 0;
    if (dfs_file_write(kept->path, kept->bytes, kept->count, 0600, &why) == DFS_OK) {
        dfs_log(DFS_LOG_WARNING, "key", "%s was deleted or emptied; recreated it from memory", kept->path);
    } else if (!kept->has_warned) {
        kept->has_warned = true;
        dfs_log(DFS_LOG_ERROR, "key",
                "a file of secrets was deleted and cannot be recreated: %s; do not stop this server until it is back",
                why.text);
    }
}

void dfs_kept_file_close(struct dfs_kept_file *kept)
{
    if (kept->bytes != NULL)
        dfs_wipe(kept->bytes, kept->count);
    dfs_free(kept->bytes);
    dfs_free(kept->path);
    *kept = (struct dfs_kept_file){0};
}
