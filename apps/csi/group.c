#include "apps/csi/group.h"

#include "apps/common/log.h"
#include "core/conf/text.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* What Kubernetes adds to the modes. */
#define FILE_BITS 0660
#define DIRECTORY_BITS (S_ISGID | 0770)

struct walk {
    gid_t group;
    uint64_t changed;
    uint64_t refused;
};

bool csi_read_group(struct csi_call *call, const char *text, gid_t *ret_group)
{
    const unsigned long long number = strtoull(text, NULL, 10);

    *ret_group = text[0] != '\0' ? (gid_t)number : CSI_NO_GROUP;
    return (text[strspn(text, "0123456789")] == '\0' && number < CSI_NO_GROUP) ||
           csi_fail(call, GRPC_INVALID_ARGUMENT, "volume_mount_group must be a numeric group ID, not \"%s\"",
                    dfs_quote_text(text).text);
}

static mode_t bits_for(const struct stat *status)
{
    if (S_ISLNK(status->st_mode))
        return 0;
    return S_ISDIR(status->st_mode) ? DIRECTORY_BITS : FILE_BITS;
}

static bool belongs_to(const struct stat *status, gid_t group)
{
    return status->st_gid == group && (status->st_mode & bits_for(status)) == bits_for(status);
}

/* The walk ---------------------------------------------------------------------------------------------------------
 * Pods may change the tree meanwhile, so it works on O_PATH descriptors, which no symbolic link can redirect. These
 * functions return 0 or an errno. */

static int change(struct walk *walk, int fd, const struct stat *status)
{
    char path[sizeof "/proc/self/fd/2147483647"];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd); /* fchmod rejects O_PATH */
    if (status->st_gid != walk->group && fchownat(fd, "", (uid_t)-1, walk->group, AT_EMPTY_PATH) != 0)
        return errno;
    if (!S_ISLNK(status->st_mode) && chmod(path, (status->st_mode & ALLPERMS) | bits_for(status)) != 0)
        return errno;
    walk->changed++;
    return 0;
}

/* As with the kubelet, a pod starts even if the node's account may not change its volume. */
static int tolerate(struct walk *walk, int error)
{
    const bool is_refused = error == EACCES || error == EPERM || error == EROFS;

    walk->refused += is_refused;
    return is_refused || error == ENOENT || error == ESTALE ? 0 : error;
}

static int visit(struct walk *walk, int parent, const char *name);

static int visit_entries(struct walk *walk, int directory)
{
    const int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = fd >= 0 ? fdopendir(fd) : NULL;
    int error = listing != NULL ? 0 : errno;

    while (listing != NULL && error == 0) {
        errno = 0;
        const struct dirent *entry = readdir(listing);

        if (entry == NULL) {
            error = errno;
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            error = visit(walk, fd, entry->d_name);
    }
    if (listing != NULL)
        (void)closedir(listing);
    else if (fd >= 0)
        (void)close(fd);
    return error;
}

/* A directory comes after its entries, so an interrupted walk is repeated. The length of a path bounds the depth. */
static int visit(struct walk *walk, int parent, const char *name)
{
    const int fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat status = {0};

    if (fd < 0)
        return tolerate(walk, errno);
    int error = fstat(fd, &status) == 0 ? 0 : errno;

    if (error == 0 && S_ISDIR(status.st_mode))
        error = visit_entries(walk, fd);
    if (error == 0 && !belongs_to(&status, walk->group))
        error = change(walk, fd, &status);
    (void)close(fd);
    return tolerate(walk, error);
}

static bool is_applied(int top, gid_t group)
{
    struct stat status;

    return fstat(top, &status) == 0 && belongs_to(&status, group);
}

bool csi_apply_group(struct csi_call *call, int top, const char *directory, gid_t group)
{
    struct walk walk = {.group = group};

    if (is_applied(top, group))
        return true;
    /* Of two pods that start together, one would already be working while the other's walk continues. */
    if (!csi_claim(call, "directory", directory, CSI_CHANGES))
        return false;
    if (is_applied(top, group))
        return true;
    const int error = visit(&walk, top, ".");

    if (error != 0)
        return csi_fail(call, GRPC_UNAVAILABLE, "cannot give /%s to the group %u: %s", directory, group,
                        strerror(error));
    if (walk.refused > 0)
        dfs_log(DFS_LOG_WARNING, "group", "the node's account may not give %llu entries of /%s to the group %u",
                (unsigned long long)walk.refused, directory, group);
    dfs_log(DFS_LOG_INFO, "group", "gave %llu entries of /%s to the group %u", (unsigned long long)walk.changed,
            directory, group);
    return true;
}
