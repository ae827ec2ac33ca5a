#include "apps/common/setup/service.h"

#include "apps/common/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE_USER "dfs"
#define DEPTH_MAX 4

/* Closes `fd`. Follows no link, and leaves root's lost+found alone. Returns 0, or an errno. */
static int give_entries(int fd, const struct passwd *user, unsigned depth)
{
    DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry;
    struct stat facts;
    int error = directory == NULL ? errno : 0;

    while (directory != NULL && error == 0 && (entry = readdir(directory)) != NULL) {
        const char *name = entry->d_name;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0)
            continue;
        if (fstatat(fd, name, &facts, AT_SYMLINK_NOFOLLOW) != 0 ||
            (facts.st_uid != user->pw_uid && fchownat(fd, name, user->pw_uid, user->pw_gid, AT_SYMLINK_NOFOLLOW) != 0))
            error = errno;
        else if (S_ISDIR(facts.st_mode) && depth < DEPTH_MAX)
            error = give_entries(openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), user, depth + 1);
    }
    if (directory != NULL)
        (void)closedir(directory);
    return error;
}

enum dfs_status service_adopt(const char *directory, struct dfs_why *ret_why)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam(SERVICE_USER) : NULL;
    const int error = user != NULL ? give_entries(open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC), user, 0) : 0;

    return error == 0 ? DFS_OK : dfs_file_failed(directory, error, ret_why);
}

enum dfs_status service_become(const char *const directories[], struct dfs_why *ret_why)
{
    return service_become_user(SERVICE_USER, directories, ret_why);
}

enum dfs_status service_become_user(const char *name, const char *const directories[], struct dfs_why *ret_why)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam(name) : NULL;

    for (size_t i = 0; directories[i] != NULL; i++) {
        const enum dfs_status status = dfs_directory_make(directories[i], 0750, ret_why);

        if (status != DFS_OK)
            return status;
        if (user != NULL && chown(directories[i], user->pw_uid, user->pw_gid) != 0)
            return dfs_file_failed(directories[i], errno, ret_why);
    }
    if (user != NULL &&
        (initgroups(name, user->pw_gid) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)) {
        dfs_why_set(ret_why, "cannot switch to the user %s: %s", name, strerror(errno));
        return DFS_DENIED;
    }
    return DFS_OK;
}
