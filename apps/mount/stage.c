#include "apps/mount/stage.h"

#include "apps/common/os/file.h"
#include "apps/lib/open.h"
#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Of a name that is made of a path. */
#define NAME_BYTES 200

/* Folders of earlier mounts at the same place that are still storing their last data. */
#define TRIES 64

static char *usual_parent(void)
{
    const char *cache = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");

    if (geteuid() == 0)
        return dfs_path_absolute("/var/cache/dfs");
    if (cache != NULL && cache[0] == '/')
        return dfs_path_join(cache, "dfs");
    return dfs_path_join(home != NULL ? home : "/tmp", ".cache/dfs");
}

/* "/mnt/albums" is "mnt-albums", and then "mnt-albums.2". */
static char *name_of(const char *place, unsigned number)
{
    const size_t bytes = strlen(place);
    struct dfs_conf_text name = {0};

    dfs_conf_text_add(&name, "%s", place + (bytes > NAME_BYTES ? bytes - NAME_BYTES : 1));
    for (char *at = name.bytes; *at != '\0'; at++)
        if (*at == '/')
            *at = '-';
    if (number > 1)
        dfs_conf_text_add(&name, ".%u", number);
    return dfs_conf_text_take(&name);
}

/* The kernel's largest write, and old bytes that a commit has to fetch. */
#define LEAST_BYTES (UINT64_C(2) * DFS_FRAME_BULK_BYTES_MAX)

static void limit(struct mount_stage *stage, int64_t wanted_bytes)
{
    struct statvfs disk;

    stage->bytes = (uint64_t)wanted_bytes;
    if (wanted_bytes == 0 && statvfs(stage->folder, &disk) == 0)
        stage->bytes = disk.f_bavail * disk.f_frsize / 2;
    if (stage->bytes < LEAST_BYTES)
        stage->bytes = LEAST_BYTES;
}

enum dfs_status mount_stage_open(struct mount_stage *stage, const struct mount_options *options, const char *place,
                                 struct dfs_why *ret_why)
{
    char *parent = options->cache != NULL ? dfs_path_absolute(options->cache) : usual_parent();
    enum dfs_status status = DFS_OK;

    for (unsigned number = 1; number <= TRIES; number++) {
        char *name = name_of(place, number);

        dfs_free(stage->folder);
        stage->folder = dfs_path_join(parent, name);
        dfs_free(name);
        status = dfs_directory_make(stage->folder, 0700, ret_why);
        if (status != DFS_OK || !dfs_directory_is_locked(stage->folder))
            break;
    }
    dfs_free(parent);
    if (status == DFS_OK)
        limit(stage, options->cache_bytes);
    return status;
}

void mount_stage_close(struct mount_stage *stage)
{
    lib_stage_remove(stage->folder);
}
