#include "apps/mount/system/submounts.h"

#include "apps/mount/system/place.h"
#include "core/base/mem.h"
#include "core/client/text.h"
#include "net_real/real.h"

#include <dirent.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define KEEP_NS DFS_SECONDS

struct numbers {
    uint64_t *at;
    size_t count;
};

static bool numbers_have(const struct numbers *numbers, uint64_t number)
{
    for (size_t i = 0; i < numbers->count; i++) {
        if (numbers->at[i] == number)
            return true;
    }
    return false;
}

static void numbers_add(struct numbers *numbers, uint64_t number)
{
    numbers->at = dfs_realloc_array(numbers->at, numbers->count + 1, sizeof *numbers->at);
    numbers->at[numbers->count++] = number;
}

static bool is_listed(const struct mount_submounts *submounts, const char *name)
{
    for (size_t i = 0; i < submounts->count; i++) {
        if (strcmp(submounts->names[i], name) == 0)
            return true;
    }
    return false;
}

static void add_last_name(struct mount_submounts *submounts, const char *path)
{
    const char *slash = strrchr(path, '/');

    if (slash == NULL || slash[1] == '\0' || is_listed(submounts, slash + 1))
        return;
    submounts->names = dfs_realloc_array(submounts->names, submounts->count + 1, sizeof *submounts->names);
    submounts->names[submounts->count++] = dfs_client_copy_text(slash + 1);
}

/* Two passes, because a mount can be listed before its parent. */
static void read_table(struct mount_submounts *submounts, FILE *table, const char *device)
{
    struct numbers ours = {.count = 0};
    struct mount_entry entry;

    clearerr(table);
    if (fseek(table, 0, SEEK_SET) != 0)
        return;
    while (mount_next(table, &entry)) {
        if (strcmp(entry.device, device) == 0)
            numbers_add(&ours, entry.id);
    }
    const bool reads_again = ours.count > 0 && fseek(table, 0, SEEK_SET) == 0;

    while (reads_again && mount_next(table, &entry)) {
        if (numbers_have(&ours, entry.parent))
            add_last_name(submounts, entry.place);
        if (numbers_have(&ours, entry.id))
            add_last_name(submounts, entry.folder);
    }
    dfs_free(ours.at);
}

/* Reads the table of one process in each mount namespace. */
static void read_all_tables(struct mount_submounts *submounts, const char *device)
{
    struct numbers namespaces = {.count = 0};
    DIR *processes = opendir("/proc");
    char path[sizeof "/proc//mountinfo" + NAME_MAX];
    struct stat namespace;

    for (const struct dirent *each; processes != NULL && (each = readdir(processes)) != NULL;) {
        (void)snprintf(path, sizeof path, "/proc/%s/ns/mnt", each->d_name);
        if (stat(path, &namespace) != 0 || numbers_have(&namespaces, namespace.st_ino))
            continue;
        (void)snprintf(path, sizeof path, "/proc/%s/mountinfo", each->d_name);
        FILE *table = fopen(path, "re");

        if (table == NULL)
            continue;
        numbers_add(&namespaces, namespace.st_ino);
        read_table(submounts, table, device);
        (void)fclose(table);
    }
    if (processes != NULL)
        (void)closedir(processes);
    dfs_free(namespaces.at);
}

static void forget(struct mount_submounts *submounts)
{
    while (submounts->count > 0)
        dfs_free(submounts->names[--submounts->count]);
}

bool mount_submounts_have(struct mount_submounts *submounts, const char *device, const char *name)
{
    if (submounts->own == NULL)
        submounts->own = fopen("/proc/self/mountinfo", "re");
    if (submounts->own == NULL)
        return false;
    if (submounts->read_at == 0 || dfs_real_mono() - submounts->read_at >= KEEP_NS) {
        forget(submounts);
        read_all_tables(submounts, device);
        submounts->read_at = dfs_real_mono();
    }
    if (poll(&(struct pollfd){.fd = fileno(submounts->own), .events = POLLPRI}, 1, 0) > 0)
        read_table(submounts, submounts->own, device);
    return is_listed(submounts, name);
}

void mount_submounts_close(struct mount_submounts *submounts)
{
    forget(submounts);
    dfs_free(submounts->names);
    if (submounts->own != NULL)
        (void)fclose(submounts->own);
}
