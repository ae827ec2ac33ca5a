/* The names that a local mirror gives to what a local file system cannot name. */
#include "apps/cli/sync/local.h"
#include "core/base/hash.h"
#include "core/base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define HASH_DIGITS 16

/* Of NAME, NAME.dfs-file, NAME.dfs-file.dfs-file and so on, files take in order those that are no directories. */
static void shadow(int parent, char name[DFS_TREE_PATH_BYTES], bool is_back)
{
    const size_t ending = strlen(LOCAL_SHADOWED);
    size_t end = strlen(name);
    size_t bytes = end;
    size_t taken = 0;
    struct stat found;

    while (bytes > ending && memcmp(name + bytes - ending, LOCAL_SHADOWED, ending) == 0)
        bytes -= ending;
    for (name[bytes] = '\0'; is_back ? bytes < end : bytes <= end + taken; bytes += ending) {
        taken += fstatat(parent, name, &found, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(found.st_mode) ? ending : 0;
        memcpy(name + bytes, LOCAL_SHADOWED, ending + 1);
    }
    name[is_back ? end - taken : end + taken] = '\0';
}

static void print_short(const char *name, char ret_short[NAME_MAX + 1])
{
    int kept = DFS_TREE_NAME_BYTES;

    while (kept > 0 && dfs_utf8_continues(name[kept]))
        kept--;
    (void)snprintf(ret_short, NAME_MAX + 1, "%.*s" DFS_TREE_SHORTENED "%016llx", kept, name,
                   (unsigned long long)dfs_hash64(0, name, strlen(name)));
}

static const char *record_of(const char *shortened, char ret_path[NAME_MAX + 1])
{
    (void)snprintf(ret_path, NAME_MAX + 1, LOCAL_NAMES "/%.16s", shortened + strlen(shortened) - HASH_DIGITS);
    return ret_path;
}

/* S3 keys can be longer than a local name. */
static void shorten(struct local *local, char *name)
{
    char shortened[NAME_MAX + 1];
    char record[NAME_MAX + 1];

    if (strlen(name) <= NAME_MAX)
        return;
    print_short(name, shortened);
    if (local->is_written) {
        (void)mkdirat(local->mirror, LOCAL_NAMES, 0700);
        local->warn(local, NULL,
                    symlinkat(name, local->mirror, record_of(shortened, record)) == 0 || errno == EEXIST
                        ? "names of more than 255 bytes are shortened"
                        : "names of more than 255 bytes are shortened, and the whole names could not be saved");
    }
    memcpy(name, shortened, strlen(shortened) + 1);
}

/* false: the name stays. Anybody may have written the source, so the record must yield this very name. */
static bool lengthen(const struct local *local, char *name)
{
    char whole[DFS_PATH_BYTES_MAX + 1] = "";
    char text[NAME_MAX + 1];

    if (local->source_mirror < 0 || strlen(name) < HASH_DIGITS || strstr(name, DFS_TREE_SHORTENED) == NULL ||
        readlinkat(local->source_mirror, record_of(name, text), whole, sizeof whole - 1) <= NAME_MAX)
        return false;
    print_short(whole, text);
    if (strcmp(text, name) != 0 || strchr(whole, '/') != NULL)
        return false;
    memcpy(name, whole, strlen(whole) + 1);
    return true;
}

void names_to_local(struct local *local, int parent, char name[DFS_TREE_PATH_BYTES], bool is_directory)
{
    if (local->mirror < 0 && local->source_mirror < 0)
        return;
    shorten(local, name);
    if (!is_directory)
        shadow(parent, name, false);
    shorten(local, name);
}

void names_from_local(struct local *local, int parent, char name[DFS_TREE_PATH_BYTES], bool is_directory)
{
    const bool is_in_mirror = local->mirror >= 0 || local->source_mirror >= 0;
    const bool was_shortened = lengthen(local, name);

    if (is_in_mirror && !is_directory)
        shadow(parent, name, true);
    if (was_shortened || lengthen(local, name) || local->mirror >= 0 || local->is_written)
        return;
    if (strstr(name, DFS_TREE_SHORTENED) != NULL || (!is_in_mirror && strstr(name, LOCAL_SHADOWED) != NULL))
        local->warn(local, name, "a mirror may have changed this name; only its whole directory has the original");
}

int names_find_mirror(const char *directory)
{
    char path[PATH_MAX];

    if (realpath(directory, path) == NULL)
        return -1;
    for (char *slash; (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
        const int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);

        if (fd >= 0 && faccessat(fd, LOCAL_MANIFEST, F_OK, 0) == 0 && faccessat(fd, LOCAL_STATE, F_OK, 0) == 0)
            return fd;
        if (fd >= 0)
            (void)close(fd);
    }
    return -1;
}
