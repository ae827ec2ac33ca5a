#include "apps/cli/backup/former.h"

#include "apps/common/control/record.h"
#include "apps/common/os/file.h"

#include <stdio.h>
#include <sys/stat.h>

static const char *const roles[] = {"meta", "auth"};

/* Its configuration may name another directory than the restore will use. */
static bool is_running(const char *config_dir, const char *data_dir, const char *role)
{
    char name[sizeof "meta.json"];

    (void)snprintf(name, sizeof name, "%s.json", role);
    CONTROL_SCOPED(config) config = control_load_config(config_dir, name);
    DFS_OWNED char *store = dfs_path_beside(control_path(config_dir, name).text, config.data_dir);
    const bool is_locked = config.data_dir[0] != '\0' && dfs_directory_is_locked(store);

    return is_locked || dfs_directory_is_locked(control_path(data_dir, role).text);
}

/* A mount point cannot be renamed. If a link were, the new data would silently go to another disk. */
static bool is_on_own_disk(const char *data_dir, const char *store)
{
    struct stat parent;
    struct stat facts;

    return stat(data_dir, &parent) == 0 && lstat(store, &facts) == 0 &&
           (S_ISLNK(facts.st_mode) || facts.st_dev != parent.st_dev);
}

enum dfs_status former_check(const char *config_dir, const char *data_dir, struct dfs_why *ret_why)
{
    bool is_in_use = dfs_directory_is_locked(config_dir); /* by dfs-control */

    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++)
        is_in_use |= is_running(config_dir, data_dir, roles[i]);
    if (is_in_use) {
        dfs_why_set(ret_why,
                    "%s already configures a control host, which is running; to replace it, first run: "
                    "systemctl stop dfs-auth dfs-meta dfs-control",
                    config_dir);
        return DFS_EXISTS;
    }
    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++) {
        const struct control_path store = control_path(data_dir, roles[i]);

        if (is_on_own_disk(data_dir, store.text)) {
            dfs_why_set(ret_why,
                        "cannot set %s aside, because it is a mount point or a link; "
                        "use another --data-dir, such as a new directory on that disk",
                        store.text);
            return DFS_EXISTS;
        }
    }
    return DFS_OK;
}

enum dfs_status former_set_aside(const char *config_dir, const char *data_dir, struct dfs_why *ret_why)
{
    /* The configurations go first, so that no server can start on a part of its files. */
    static const char *const names[] = {"meta.json", "auth.json", CONTROL_DIRECTORY, "meta.pem",
                                        "meta.key",  "auth.pem",  "auth.key"};
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < sizeof names / sizeof names[0] && status == DFS_OK; i++)
        status = control_set_aside(control_path(config_dir, names[i]).text, ret_why);
    if (status == DFS_OK)
        status = control_sync_directory(config_dir, ret_why);
    if (status != DFS_OK || !dfs_directory_exists(data_dir))
        return status;
    for (size_t i = 0; i < sizeof roles / sizeof roles[0] && status == DFS_OK; i++)
        status = control_set_aside(control_path(data_dir, roles[i]).text, ret_why);
    return status == DFS_OK ? control_sync_directory(data_dir, ret_why) : status;
}
