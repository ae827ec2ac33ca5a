#include "apps/mount/system/processes.h"

#include "apps/mount/handlers/thread.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "net_real/os.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/* While a fence lasts, every change asks about all ancestors of its process. Reading their descriptors each time would
 * slow down the programs that are not fenced. */
#define REMEMBERED 256
#define REMEMBER_NS DFS_SECONDS

/* PF_KTHREAD. The NFS server's threads act for processes on other hosts. */
#define FLAG_KERNEL_THREAD 0x00200000UL

struct mount_processes {
    struct finding {
        uint32_t pid;
        uint64_t entry;
        dfs_time_ns at;
        struct dfs_files_process process;
    } findings[REMEMBERED];
};

static bool read_id(uint32_t pid, uint32_t *ret_id)
{
    FILE *status = mount_thread_open((pid_t)pid, "status");
    char line[256];

    *ret_id = 0;
    while (status != NULL && *ret_id == 0 && fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, "Tgid:", strlen("Tgid:")) == 0)
            *ret_id = (uint32_t)strtoul(line + strlen("Tgid:"), NULL, 10);
    }
    if (status != NULL)
        (void)fclose(status);
    return *ret_id != 0;
}

/* The command's name can contain any character, so the fields are counted from the last parenthesis. */
static bool read_family(uint32_t pid, struct dfs_files_process *process)
{
    enum { PARENT, GROUP, FLAGS = 5, FIELDS };
    FILE *file = mount_thread_open((pid_t)pid, "stat");
    char text[512] = "";
    unsigned long fields[FIELDS];

    if (file == NULL)
        return false;
    (void)!fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    char *at = strrchr(text, ')');

    if (at == NULL || strlen(at) < strlen(") S 0"))
        return false;
    const bool has_exited = at[2] == 'Z' || at[2] == 'X';

    at += strlen(") S");
    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = strtoul(at, &at, 10);
    process->parent = (uint32_t)fields[PARENT];
    process->group = (uint32_t)fields[GROUP];
    return !has_exited && (fields[FLAGS] & FLAG_KERNEL_THREAD) == 0;
}

bool mount_process_has_open(void *ctx, uint32_t pid, uint64_t entry)
{
    const struct mount *mount = ctx;
    const uint64_t inode = mount_inode_number(mount, entry);
    char text[64];
    bool is_found = false;

    (void)snprintf(text, sizeof text, "/proc/%u/fd", pid);
    DIR *descriptors = opendir(text);

    for (const struct dirent *each; descriptors != NULL && !is_found && (each = readdir(descriptors)) != NULL;) {
        struct statx is;

        /* Without this flag, the kernel would ask the file system, which may be this very thread. */
        if (statx(dirfd(descriptors), each->d_name, AT_STATX_DONT_SYNC, STATX_INO, &is) != 0 || is.stx_ino != inode)
            continue;
        (void)snprintf(text, sizeof text, "%u:%u", is.stx_dev_major, is.stx_dev_minor);
        is_found = strcmp(text, mount->device) == 0;
    }
    if (descriptors != NULL)
        (void)closedir(descriptors);
    return is_found;
}

bool mount_process_examine(void *ctx, uint32_t pid, uint64_t entry, struct dfs_files_process *ret_process)
{
    struct mount *mount = ctx;
    const dfs_time_ns now = dfs_real_mono();

    if (mount->processes == NULL)
        mount->processes = dfs_alloc_zero(sizeof *mount->processes);
    struct finding *finding = &mount->processes->findings[dfs_hash64(pid, &entry, sizeof entry) % REMEMBERED];

    if (finding->pid != pid || finding->entry != entry || now - finding->at > REMEMBER_NS) {
        /* The descriptors are read first, so that those of a process that exits meanwhile do not count as closed. */
        struct dfs_files_process process = {.has_open = entry != 0 && mount_process_has_open(mount, pid, entry)};

        if (mount->device[0] == '\0' || !read_id(pid, &process.id) || !read_family(pid, &process))
            return false;
        *finding = (struct finding){pid, entry, now, process};
    }
    *ret_process = finding->process;
    return true;
}
