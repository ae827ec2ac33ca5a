#include "apps/mount/system/remount.h"

#include "apps/mount/system/place.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>

static const struct {
    const char *set;
    const char *clear;
    unsigned long flag;
} switches[] = {{"nosuid", "suid", MS_NOSUID},
                {"nodev", "dev", MS_NODEV},
                {"noexec", "exec", MS_NOEXEC},
                {"sync", "async", MS_SYNCHRONOUS}};

static bool is_word(const char *text, size_t bytes, const char *word)
{
    return bytes == strlen(word) && memcmp(text, word, bytes) == 0;
}

unsigned long mount_flags(const struct mount_options *options)
{
    unsigned long flags =
        MS_NOSUID | MS_NODEV | (options->read_only ? MS_RDONLY : 0) | (options->no_atime ? MS_NOATIME : MS_RELATIME);

    for (const char *comma = options->kernel.bytes; comma != NULL && *comma == ',';) {
        const size_t bytes = strcspn(comma + 1, ",");

        for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
            if (is_word(comma + 1, bytes, switches[i].set))
                flags |= switches[i].flag;
            if (is_word(comma + 1, bytes, switches[i].clear))
                flags &= ~switches[i].flag;
        }
        comma += 1 + bytes;
    }
    return flags;
}

static int refuse(const char *place, const char *why)
{
    (void)fprintf(stderr, "dfs: mount: cannot remount %s: %s\n", place, why);
    return dfs_status_exit_code(DFS_IO);
}

int mount_remount(const struct mount_options *options, const char *place)
{
    struct mount_entry entry;

    if (!mount_find(place, &entry) || !entry.is_dfs)
        return refuse(place, "it is not a dfs mount; mount it without \"remount\"");
    if (options->only_checks || mount(NULL, place, NULL, MS_REMOUNT | mount_flags(options), NULL) == 0)
        return 0;
    return refuse(place, errno == EBUSY   ? "files are open for writing; list the processes with fuser -vm"
                         : errno == EPERM ? "only root can do that; unmount it and mount it again"
                                          : strerror(errno));
}
