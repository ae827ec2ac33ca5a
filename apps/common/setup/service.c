#include "apps/common/setup/service.h"

#include "apps/common/os/file.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#define SERVICE_USER "dfs"

enum dfs_status service_become(const char *const directories[], struct dfs_why *ret_why)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam(SERVICE_USER) : NULL;

    for (size_t i = 0; directories[i] != NULL; i++) {
        const enum dfs_status status = dfs_directory_make(directories[i], 0750, ret_why);

        if (status != DFS_OK)
            return status;
        if (user != NULL && chown(directories[i], user->pw_uid, user->pw_gid) != 0)
            return dfs_file_failed(directories[i], errno, ret_why);
    }
    if (user != NULL &&
        (initgroups(SERVICE_USER, user->pw_gid) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)) {
        dfs_why_set(ret_why, "cannot switch to the user " SERVICE_USER ": %s", strerror(errno));
        return DFS_DENIED;
    }
    return DFS_OK;
}
