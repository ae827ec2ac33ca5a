#include "apps/common/os/owner.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Files that are looked at: a daemon that ran as root owns all of them. */
#define LOOKS_MAX 64

static bool find_owner(const char *path, struct stat *ret_facts)
{
    char *at = dfs_path_absolute(path);
    bool found;

    while (!(found = stat(at, ret_facts) == 0) && strrchr(at, '/') != at)
        *strrchr(at, '/') = '\0';
    dfs_free(at);
    return found;
}

static bool has_files_of(const char *path, uid_t user)
{
    DIR *open = opendir(path);
    const struct dirent *entry;
    struct stat facts;
    bool found = false;

    for (unsigned i = 0; open != NULL && !found && i < LOOKS_MAX && (entry = readdir(open)) != NULL; i++)
        found = fstatat(dirfd(open), entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(facts.st_mode) &&
                facts.st_uid == user;
    if (open != NULL)
        (void)closedir(open);
    return found;
}

static enum dfs_status become(const char *path, const struct stat *facts, gid_t further_group, struct dfs_why *ret_why)
{
    const struct passwd *user = getpwuid(facts->st_uid);

    if ((user == NULL ? setgroups(1, &further_group) : initgroups(user->pw_name, further_group)) == 0 &&
        setgid(facts->st_gid) == 0 && setuid(facts->st_uid) == 0)
        return DFS_OK;
    dfs_why_set(ret_why, "%.200s belongs to user %u, but switching to that user failed: %s", path,
                (unsigned)facts->st_uid, strerror(errno));
    return DFS_DENIED;
}

static bool belongs_to(const char *path, uid_t user)
{
    struct stat facts;

    return stat(path, &facts) == 0 && facts.st_uid == user;
}

enum dfs_status dfs_become_owner(const char *path, const char *key, struct dfs_why *ret_why)
{
    struct stat facts;

    if (geteuid() != 0 || !find_owner(path, &facts) || facts.st_uid == 0 || !belongs_to(key, facts.st_uid) ||
        has_files_of(path, 0))
        return DFS_OK;
    return become(path, &facts, facts.st_gid, ret_why);
}

enum dfs_status dfs_become_daemon(const char *directory, const char *config_file, struct dfs_why *ret_why)
{
    struct stat facts;
    struct stat config_facts;

    if (geteuid() != 0 || stat(directory, &facts) != 0 || facts.st_uid == 0 ||
        (has_files_of(directory, 0) && !has_files_of(directory, facts.st_uid)))
        return DFS_OK;
    char *config_directory = dfs_path_beside(config_file, ".");
    const bool has_group = stat(config_directory, &config_facts) == 0 && config_facts.st_gid != 0;

    dfs_free(config_directory);
    if (become(directory, &facts, has_group ? config_facts.st_gid : facts.st_gid, ret_why) != DFS_OK)
        return DFS_DENIED;
    if (access(config_file, R_OK) == 0)
        return DFS_OK;
    dfs_why_set(ret_why, "%.200s: %s for user %u, who owns %.200s", config_file, strerror(errno),
                (unsigned)facts.st_uid, directory);
    return DFS_DENIED;
}

void dfs_give_to_owner(const char *directory)
{
    char *folder = dfs_path_absolute(directory);
    struct stat facts;

    if (strrchr(folder, '/') != folder)
        *strrchr(folder, '/') = '\0';
    /* If this fails, root keeps it, and the daemon's start says so. */
    if (geteuid() == 0 && stat(folder, &facts) == 0)
        (void)!chown(directory, facts.st_uid, facts.st_gid);
    dfs_free(folder);
}
