#include "apps/mount/system/behind_flag.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

struct name {
    char text[64];
};

static struct name name_of(uint32_t owner, const char *device)
{
    struct name name;

    (void)snprintf(name.text, sizeof name.text, "/dfs-write-behind-%u-%s", owner, device);
    return name;
}

void mount_behind_flag_set(uint32_t owner, const char *device)
{
    const int fd = shm_open(name_of(owner, device).text, O_RDONLY | O_CREAT | O_EXCL, S_IRUSR | S_IWUSR);

    if (fd >= 0)
        (void)close(fd);
}

void mount_behind_flag_remove(uint32_t owner, const char *device)
{
    (void)shm_unlink(name_of(owner, device).text);
}

/* Another user may have put a FIFO there, which must not block. */
bool mount_behind_flag_is_set(uint32_t owner, const char *device)
{
    const int fd = shm_open(name_of(owner, device).text, O_RDONLY | O_NONBLOCK, 0);

    if (fd >= 0)
        (void)close(fd);
    return fd >= 0;
}
