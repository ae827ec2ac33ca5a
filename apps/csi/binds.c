#include "apps/csi/binds.h"

#include "apps/common/log.h"
#include "apps/csi/probe.h"
#include "apps/mount/system/place.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

/* In a pod's directory. */
#define VOLUMES "/volumes/kubernetes.io~csi/"
#define SUBPATHS "/volume-subpaths"

/* Older kubelets forget a volume after a final error, even if it is still mounted. */
static bool fail_for_now(struct csi_call *call, const char *action, const char *path, int error)
{
    return csi_fail(call, GRPC_UNAVAILABLE, "cannot %s %s: %s", action, path, strerror(error));
}

/* The mount table -------------------------------------------------------------------------------------------------- */

static bool is_below(const char *path, const char *directory)
{
    return strncmp(path, directory, strlen(directory)) == 0 && path[strlen(directory)] == '/';
}

static const char *directory_of(const struct mount_entry *entry)
{
    return entry->folder + strspn(entry->folder, "/");
}

/* Finds a dfs mount above the path or, if `device` is not NULL, one of that device below it. */
static bool find_related(const char *path, const char *device, struct mount_entry *ret_entry)
{
    FILE *table = fopen("/proc/self/mountinfo", "re");
    bool is_found = false;

    while (table != NULL && !is_found && mount_next(table, ret_entry))
        is_found = ret_entry->is_dfs &&
                   (device == NULL ? is_below(path, ret_entry->place)
                                   : is_below(ret_entry->place, path) && strcmp(ret_entry->device, device) == 0);
    if (table != NULL)
        (void)fclose(table);
    return is_found;
}

static bool check_target(struct csi_call *call, const char *target)
{
    struct mount_entry entry;

    if (strcmp(target, call->config->mount) == 0 || find_related(target, NULL, &entry))
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "target_path must not lie in a dfs mount");
    return !mount_find(target, &entry) || entry.is_dfs ||
           csi_fail(call, GRPC_FAILED_PRECONDITION, "another file system is mounted at target_path");
}

/* Unbinding -------------------------------------------------------------------------------------------------------- */

static bool detach(struct csi_call *call, const char *path)
{
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) != 0)
        return fail_for_now(call, "unmount", path, errno);
    dfs_log(DFS_LOG_INFO, "unmounted", "%s", path);
    return true;
}

/* The kubelet binds each subPath again, and cannot restart a container while such a bind is dead. */
static bool detach_subpaths(struct csi_call *call, const struct mount_entry *dead)
{
    const char *volumes = strstr(dead->place, VOLUMES);
    struct mount_entry entry;
    char subpaths[PATH_MAX];

    if (volumes == NULL)
        return true;
    const char *name = volumes + strlen(VOLUMES);

    (void)snprintf(subpaths, sizeof subpaths, "%.*s" SUBPATHS "/%.*s", (int)(volumes - dead->place), dead->place,
                   (int)strcspn(name, "/"), name);
    while (find_related(subpaths, dead->device, &entry)) {
        if (!detach(call, entry.place))
            return false;
    }
    return true;
}

static bool detach_all(struct csi_call *call, const char *target)
{
    struct mount_entry entry;

    while (mount_find(target, &entry) && entry.is_dfs) {
        if (!detach_subpaths(call, &entry) || !detach(call, target))
            return false;
    }
    return true;
}

static bool overlaps(const char *one, const char *other)
{
    return one[0] == '\0' || other[0] == '\0' || strcmp(one, other) == 0 || is_below(one, other) ||
           is_below(other, one);
}

static bool has_other_writer(const struct csi_call *call, const struct mount_entry *bind)
{
    FILE *table = fopen("/proc/self/mountinfo", "re");
    struct mount_entry entry;
    bool is_found = false;

    while (table != NULL && !is_found && mount_next(table, &entry)) {
        const bool is_other = strcmp(entry.place, bind->place) != 0 && strcmp(entry.place, call->config->mount) != 0;

        is_found = is_other && !entry.is_read_only && strcmp(entry.device, bind->device) == 0 &&
                   overlaps(directory_of(&entry), directory_of(bind));
    }
    if (table != NULL)
        (void)fclose(table);
    return is_found;
}

/*
 * Once its pods are gone, a node may be switched off, so write-behind must have stored their changes. A sync reports a
 * loss only once, so it is left to the last writer of the directory. A failure must not keep a pod from ending, and
 * the mount keeps what it could not send.
 */
static void store_queued(const struct csi_call *call, const char *target)
{
    struct mount_entry bind;

    if (!mount_find(target, &bind) || bind.is_read_only || has_other_writer(call, &bind))
        return;
    const int error = csi_probe_sync(target);

    if (error != 0)
        dfs_log(DFS_LOG_WARNING, "sync", "the last changes to /%s may not be stored: %s; see the log of dfs-mount",
                directory_of(&bind), strerror(error));
}

bool csi_unbind(struct csi_call *call, const char *target)
{
    if (!check_target(call, target))
        return false;
    store_queued(call, target);
    return detach_all(call, target) &&
           (rmdir(target) == 0 || errno == ENOENT || fail_for_now(call, "remove", target, errno));
}

/* Binding ---------------------------------------------------------------------------------------------------------- */

/* The attributes are set before the bind is attached, because a later remount would not propagate to the host. */
static bool attach(struct csi_call *call, int directory, const char *target, uint64_t attributes)
{
    struct mount_attr wanted = {.attr_set = attributes, .propagation = MS_PRIVATE};
    const int tree = open_tree(directory, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
    bool is_done = (tree >= 0 && mount_setattr(tree, "", AT_EMPTY_PATH, &wanted, sizeof wanted) == 0) ||
                   csi_fail(call, GRPC_UNAVAILABLE, "cannot bind the volume, which needs root and Linux 5.12: %s",
                            strerror(errno));

    /* A bind on top of a dead one would propagate to other pods. */
    is_done = is_done && detach_all(call, target) &&
              (mkdir(target, 0) == 0 || errno == EEXIST || fail_for_now(call, "create", target, errno)) &&
              (move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) == 0 ||
               fail_for_now(call, "mount", target, errno));
    if (tree >= 0)
        (void)close(tree);
    return is_done;
}

static bool fail_to_open(struct csi_call *call, const char *directory, int error)
{
    if (error == ELOOP || error == EXDEV || error == ENOTDIR)
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "/%s must be a directory, without symbolic links in its path",
                        directory);
    if (error == ENOENT || error == EACCES)
        return csi_fail(call, GRPC_NOT_FOUND, "/%s does not exist, or the node's account may not read it", directory);
    return fail_for_now(call, "use the dfs mount at", call->config->mount, error);
}

bool csi_bind(struct csi_call *call, const char *directory, const char *target, uint64_t attributes, gid_t group)
{
    const char *place = call->config->mount;
    struct mount_entry mount;
    struct mount_entry bind;
    struct csi_probed probed;

    if (!check_target(call, target))
        return false;
    if (!mount_find(place, &mount) || !mount.is_dfs || directory_of(&mount)[0] != '\0')
        return csi_fail(call, GRPC_UNAVAILABLE,
                        "the top of the cluster is not mounted at %s; see the log of this node's dfs-mount pod", place);
    const bool is_bound = mount_find(target, &bind);
    const bool is_read_only = mount.is_read_only || (attributes & MOUNT_ATTR_RDONLY) != 0;

    if (is_bound && strcmp(bind.device, mount.device) == 0 && strstr(directory_of(&bind), "//deleted") == NULL) {
        return (strcmp(directory_of(&bind), directory) == 0 && bind.is_read_only == is_read_only) ||
               csi_fail(call, GRPC_ALREADY_EXISTS, "target_path has /%s, %s", directory_of(&bind),
                        bind.is_read_only ? "read-only" : "writable");
    }
    const int error = csi_probe(place, directory[0] != '\0' ? directory : ".", &probed);

    if (error != 0)
        return is_bound ? fail_for_now(call, "reopen", directory, error) : fail_to_open(call, directory, error);
    const bool needs_group = group != CSI_NO_GROUP && !is_bound && !is_read_only;
    const bool is_done = (!needs_group || csi_apply_group(call, probed.fd, directory, group)) &&
                         attach(call, probed.fd, target, attributes);

    (void)close(probed.fd);
    if (is_done)
        dfs_log(DFS_LOG_INFO, "mounted", "/%s at %s", directory, target);
    return is_done;
}
