#include "apps/mount/system/kernel.h"

#include "apps/common/log.h"
#include "apps/mount/mount.h"
#include "apps/mount/system/place.h"
#include "apps/mount/system/remount.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

/* In /proc/mounts: "dfs:/albums /mnt/albums fuse.dfs ...". */
static char *session_options(const struct mount_options *options)
{
    const char *kernel = options->kernel.bytes != NULL ? options->kernel.bytes : "";
    struct dfs_conf_text text = {0};
    char *list = NULL;

    dfs_conf_text_add(&text, "fsname=%s", options->source);
    (void)fuse_opt_add_opt_escaped(&list, text.bytes);
    dfs_conf_text_close(&text);
    /* If other users have access, the kernel must enforce file permissions. */
    dfs_conf_text_add(&text, "subtype=dfs%s%s%s%s", options->read_only ? ",ro" : "",
                      geteuid() == 0 ? ",allow_other" : "",
                      geteuid() == 0 || strstr(kernel, "allow_") != NULL ? ",default_permissions" : "", kernel);
    if (options->writes_behind)
        dfs_conf_text_add(&text, MOUNT_WRITE_BEHIND_MARK "%u", (unsigned)MOUNT_TRANSFER_BYTES);
    (void)fuse_opt_add_opt(&list, text.bytes);
    dfs_conf_text_close(&text);
    return list;
}

static bool open_session(struct mount *mount, struct dfs_why *ret_why)
{
    char *list = session_options(mount->options);
    char *argv[] = {"mount.dfs", "-o", list, NULL};
    struct fuse_args arguments = FUSE_ARGS_INIT(3, argv);
    const struct fuse_lowlevel_ops requests = mount_requests();

    mount->session = fuse_session_new(&arguments, &requests, sizeof requests, mount);
    fuse_opt_free_args(&arguments);
    free(list);
    if (mount->session == NULL)
        dfs_why_set(ret_why, "libfuse rejected the mount options; see the message above");
    return mount->session != NULL;
}

static void use_descriptor(const struct mount *mount, int take_fd)
{
    char name[32];

    (void)snprintf(name, sizeof name, "/dev/fd/%d", take_fd);
    const int rc = fuse_session_mount(mount->session, name);

    DFS_ASSERT(rc == 0); /* for such a name, libfuse only checks that the descriptor is open */
}

/* libfuse and fusermount3 first stat the mount point, which fails on a dead mount. Returns the connection, or -1. */
static int mount_as_root(const char *source, const char *place, unsigned long flags, const char *more)
{
    int fd = geteuid() == 0 ? open("/dev/fuse", O_RDWR | O_CLOEXEC) : -1;
    struct dfs_conf_text data = {0};

    if (fd < 0)
        return -1;
    dfs_conf_text_add(&data, "fd=%d,rootmode=%o,user_id=%u,group_id=%u,allow_other,default_permissions%s", fd,
                      (unsigned)S_IFDIR, getuid(), getgid(), more != NULL ? more : "");
    if (mount(source, place, "fuse.dfs", flags, data.bytes) != 0) {
        (void)close(fd);
        fd = -1;
    }
    dfs_conf_text_close(&data);
    return fd;
}

/* Mounts over the lowest dead mount. false: that is not possible. */
static bool cover(struct mount *mount)
{
    const struct mount_options *options = mount->options;
    const char *kernel = options->kernel.bytes != NULL ? options->kernel.bytes : "";
    const char *context = strstr(kernel, ",context=");
    const unsigned long flags = mount_flags(options) | (strstr(kernel, ",dirsync") != NULL ? MS_DIRSYNC : 0);
    struct dfs_conf_text more = {0};
    struct mount_entry dead = {0};

    if (strstr(kernel, ",auto_unmount") != NULL) /* only fusermount3 implements it */
        return false;
    while (mount_find(mount->place, &dead) && mount_covers_another(&dead) && mount_is_dead(mount->place)) {
        if (mount_unmount(mount->place, true, NULL) != DFS_OK)
            return false;
    }
    if (context != NULL)
        dfs_conf_text_add(&more, ",%.*s", (int)strcspn(context + 1, ","), context + 1);
    if (options->writes_behind)
        dfs_conf_text_add(&more, MOUNT_WRITE_BEHIND_MARK "%u", (unsigned)MOUNT_TRANSFER_BYTES);
    const int fd = mount_as_root(options->source, mount->place, flags, more.bytes);

    dfs_conf_text_close(&more);
    if (fd < 0)
        return false;
    use_descriptor(mount, fd);
    memcpy(mount->covered, dead.device, sizeof mount->covered);
    return true;
}

enum dfs_status mount_kernel_attach(struct mount *mount, struct dfs_why *ret_why)
{
    struct mount_entry entry;
    struct dfs_why why;

    if (!open_session(mount, ret_why))
        return DFS_BAD_USAGE;
    if (!mount_is_dead(mount->place) || !cover(mount)) {
        if (mount_remove_dead(mount->place, &why) != DFS_OK) {
            dfs_why_set(ret_why, "cannot remove the stale mount that a dead mount process left here: %s", why.text);
            return DFS_IO;
        }
        if (fuse_session_mount(mount->session, mount->place) != 0) {
            dfs_why_set(ret_why, "the FUSE mount failed; see the message above");
            return DFS_DENIED;
        }
    }
    if (mount_find(mount->place, &entry))
        memcpy(mount->device, entry.device, sizeof mount->device);
    return DFS_OK;
}

enum dfs_status mount_kernel_replay(struct mount *mount, const void *init, size_t bytes, struct dfs_why *ret_why)
{
    struct fuse_out_header reply;
    int ends[2];

    if (!open_session(mount, ret_why))
        return DFS_BAD_USAGE;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        dfs_why_set(ret_why, "cannot create a pipe: %s", strerror(errno));
        return DFS_IO;
    }
    use_descriptor(mount, ends[1]);
    mount_request_replay(mount, init, bytes);
    const bool is_accepted = read(ends[0], &reply, sizeof reply) == (ssize_t)sizeof reply && reply.error == 0;

    (void)close(ends[0]);
    if (!is_accepted)
        dfs_why_set(ret_why, "libfuse rejected the kernel's FUSE options");
    return is_accepted ? DFS_OK : DFS_REFUSED;
}

static bool is_on_top(const char *place, const char *device)
{
    struct mount_entry entry;

    return mount_find(place, &entry) && strcmp(entry.device, device) == 0;
}

void mount_kernel_detach(const struct mount *mount)
{
    struct dfs_why why;

    if (is_on_top(mount->place, mount->device) && mount_unmount(mount->place, true, &why) != DFS_OK)
        dfs_log(DFS_LOG_WARNING, "unmount", "%s", why.text);
}

void mount_kernel_clear(const struct mount *mount)
{
    if (is_on_top(mount->place, mount->device) || is_on_top(mount->place, mount->covered))
        (void)!mount_remove_dead(mount->place, NULL);
}

void mount_kernel_block(const char *place)
{
    struct mount_entry entry;

    if (!mount_find(place, &entry) || !entry.is_dfs) {
        const int fd = mount_as_root("dfs:/", place, MS_NOSUID | MS_NODEV, NULL);

        if (fd >= 0)
            (void)close(fd);
    }
    if (mount_is_dead(place))
        (void)fprintf(stderr, "dfs: mount: programs get errors at %s until it is mounted again or unmounted\n", place);
}
