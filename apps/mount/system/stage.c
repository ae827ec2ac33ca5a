#include "apps/mount/system/stage.h"

#include "apps/common/os/file.h"
#include "apps/lib/open.h"
#include "apps/mount/system/place.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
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

static bool has_path(int fd, const char *path)
{
    struct stat opened;
    struct stat named;

    return stat(path, &named) == 0 && fstat(fd, &opened) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* The disk's flock(2) begins after the directory was chosen and ends before it is removed, so a lock of another kind
 * covers all that time. Only shared ones can be set on a directory, so it is set first and then tested for others. */
static bool is_sole_user(int fd, const char *path)
{
    struct flock own = {.l_type = F_RDLCK};
    struct flock other = {.l_type = F_WRLCK};

    if (fcntl(fd, F_OFD_SETLK, &own) == 0 && fcntl(fd, F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK)
        return false;
    /* Its last user may have removed it just now. Mounts of earlier releases have only the disk's lock. */
    return has_path(fd, path) && !dfs_directory_is_locked(path);
}

/* Sets stage->folder, unless another mount uses that directory or is removing it. */
static enum dfs_status claim(struct mount_stage *stage, const char *parent, const char *name, struct dfs_why *ret_why)
{
    char *path = dfs_path_join(parent, name);
    const bool exists = mkdir(path, 0700) == 0 || errno == EEXIST;
    const int fd = exists ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    const enum dfs_status status =
        fd >= 0 || (exists && errno == ENOENT) ? DFS_OK : dfs_file_failed(path, errno, ret_why);

    if (fd >= 0 && is_sole_user(fd, path)) {
        struct dfs_conf_text mark = {0};

        dfs_conf_text_add(&mark, "%s/.%s.unconfirmed", parent, name);
        *stage = (struct mount_stage){.folder = path, .claim = fd, .mark = dfs_conf_text_take(&mark)};
        stage->is_marked = dfs_file_exists(stage->mark);
        return DFS_OK;
    }
    if (fd >= 0)
        (void)close(fd);
    dfs_free(path);
    return status;
}

enum dfs_status mount_stage_open(struct mount_stage *stage, const struct mount_options *options, const char *place,
                                 struct dfs_why *ret_why)
{
    char *parent = options->cache != NULL ? dfs_path_absolute(options->cache) : usual_parent();
    enum dfs_status status = dfs_directory_make(parent, 0700, ret_why);

    for (unsigned number = 1; number <= TRIES && status == DFS_OK && stage->folder == NULL; number++) {
        char *name = name_of(place, number);

        status = claim(stage, parent, name, ret_why);
        dfs_free(name);
    }
    if (stage->folder != NULL) {
        limit(stage, options->cache_bytes);
        stage->is_hidden = mount_would_hide(place, stage->folder);
    } else if (status == DFS_OK) {
        dfs_why_set(ret_why, "%s: %d earlier mounts at this mount point still use it", parent, TRIES);
        status = DFS_IO;
    }
    dfs_free(parent);
    return status;
}

void mount_stage_repair(struct mount_stage *stage)
{
    if (has_path(stage->claim, stage->folder) || dfs_directory_make(stage->folder, 0700, NULL) != DFS_OK)
        return;
    const int fd = open(stage->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return;
    if (is_sole_user(fd, stage->folder))
        (void)dup3(fd, stage->claim, O_CLOEXEC);
    (void)close(fd);
}

char *mount_stage_path(const struct mount_stage *stage)
{
    struct dfs_conf_text path = {0};

    if (has_path(stage->claim, stage->folder))
        dfs_conf_text_add(&path, "%s", stage->folder);
    else
        dfs_conf_text_add(&path, "/proc/self/fd/%d", stage->claim);
    return dfs_conf_text_take(&path);
}

void mount_stage_mark(struct mount_stage *stage, bool is_wanted)
{
    if (is_wanted == stage->is_marked)
        return;
    stage->is_marked = is_wanted;
    /* If that fails, only the report after a crash is missing. */
    (void)(is_wanted ? mknod(stage->mark, S_IFREG | 0600, 0) : unlink(stage->mark));
}

void mount_stage_close(struct mount_stage *stage)
{
    if (stage->folder == NULL)
        return;
    dfs_free(stage->mark);
    lib_stage_remove(stage->folder);
    (void)close(stage->claim);
}
