#include "apps/common/os/tree.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/local_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct walk {
    const struct dfs_tree_visitor *visitor;
    struct dfs_tree_count *count;
    size_t top_bytes; /* length of the folder that was given, with its slash, at the start of each path */
};

static int is_entry(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static const char *kind_of(mode_t mode)
{
    if (S_ISLNK(mode))
        return "a link";
    if (S_ISFIFO(mode))
        return "a pipe";
    return S_ISSOCK(mode) ? "a socket" : "a device";
}

static void visit_folder(const struct walk *walk, const char *path);

static void visit(const struct walk *walk, const char *path)
{
    const struct dfs_tree_visitor *visitor = walk->visitor;
    struct stat stat;

    if (lstat(path, &stat) != 0) {
        walk->count->unreadable++;
        visitor->left_out(visitor->ctx, path, strerror(errno));
    } else if (S_ISDIR(stat.st_mode)) {
        visit_folder(walk, path);
    } else if (S_ISREG(stat.st_mode)) {
        walk->count->files++;
        visitor->file(visitor->ctx, path, path + walk->top_bytes, (uint64_t)stat.st_size);
    } else if (S_ISLNK(stat.st_mode) && visitor->link != NULL) {
        visitor->link(visitor->ctx, path, path + walk->top_bytes);
    } else if ((S_ISFIFO(stat.st_mode) || S_ISSOCK(stat.st_mode)) && visitor->special != NULL) {
        visitor->special(visitor->ctx, path, path + walk->top_bytes);
    } else {
        walk->count->passed_over++;
        visitor->left_out(visitor->ctx, path, kind_of(stat.st_mode));
    }
}

/* A folder that cannot be read to its end counts as unreadable. Otherwise files that were not listed would be left out
 * silently. */
static void visit_folder(const struct walk *walk, const char *path)
{
    struct dirent **entries = NULL;
    const int count = scandir(path, &entries, is_entry, by_name);

    if (count < 0) {
        walk->count->unreadable++;
        walk->visitor->left_out(walk->visitor->ctx, path, strerror(errno));
        return;
    }
    if (walk->visitor->folder != NULL)
        walk->visitor->folder(walk->visitor->ctx, path, strlen(path) < walk->top_bytes ? "" : path + walk->top_bytes);
    for (int i = 0; i < count; i++) {
        char *below = dfs_path_join(path, entries[i]->d_name);

        free(entries[i]);
        visit(walk, below);
        dfs_free(below);
    }
    free(entries);
}

void dfs_tree_walk(const char *folder, const struct dfs_tree_visitor *visitor, struct dfs_tree_count *count)
{
    size_t bytes = strlen(folder);
    char *top = dfs_alloc(bytes + 1);
    struct walk walk = {.visitor = visitor, .count = count};

    memcpy(top, folder, bytes + 1);
    while (bytes > 1 && top[bytes - 1] == '/')
        top[--bytes] = '\0';
    walk.top_bytes = bytes + 1;
    visit_folder(&walk, top);
    dfs_free(top);
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char *dfs_tree_twice(const char *const *names, size_t count)
{
    const char **sorted;
    const char *found = NULL;

    if (count < 2)
        return NULL;
    sorted = dfs_alloc(count * sizeof *sorted);
    memcpy(sorted, names, count * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, compare);
    for (size_t i = 1; i < count && found == NULL; i++)
        if (strcmp(sorted[i - 1], sorted[i]) == 0)
            found = sorted[i];
    dfs_free(sorted);
    return found;
}

const char *dfs_tree_inside(const char *const *names, size_t count, const char *path)
{
    const size_t bytes = strlen(path);
    char *folder = dfs_path_join(path, "");
    size_t low = 0;
    size_t high = count;

    while (low < high) { /* the first name that is not in front of "PATH/" */
        const size_t middle = low + (high - low) / 2;

        if (strcmp(names[middle], folder) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    const char *found = low < count && strncmp(names[low], folder, bytes + 1) == 0 ? names[low] : NULL;

    dfs_free(folder);
    return found;
}

/* Places below a folder ---------------------------------------------------------------------------------------------- */

/* false: a component of the path is empty, "." or "..". */
static bool is_inside(const char *below)
{
    for (;;) {
        const size_t bytes = strcspn(below, "/");

        if (bytes == 0 || (bytes == 1 && below[0] == '.') || (bytes == 2 && below[0] == '.' && below[1] == '.'))
            return false;
        if (below[bytes] == '\0')
            return true;
        below += bytes + 1;
    }
}

static enum dfs_status make_folder(const char *path, mode_t mode, struct dfs_why *why)
{
    struct stat stat;

    if (mkdir(path, mode) == 0)
        return DFS_OK;
    if (errno != EEXIST || lstat(path, &stat) != 0)
        return dfs_file_failed(path, errno, why);
    if (S_ISDIR(stat.st_mode))
        return DFS_OK;
    dfs_why_set(why, "%s: expected a directory, but found %s", path,
                S_ISREG(stat.st_mode) ? "a file" : kind_of(stat.st_mode));
    return DFS_EXISTS;
}

static enum dfs_status check_file(const char *path, struct dfs_why *why)
{
    struct stat stat;

    if (lstat(path, &stat) != 0)
        return errno == ENOENT ? DFS_OK : dfs_file_failed(path, errno, why);
    if (S_ISREG(stat.st_mode))
        return DFS_OK;
    dfs_why_set(why, "%s: expected a file, but found %s", path,
                S_ISDIR(stat.st_mode) ? "a directory" : kind_of(stat.st_mode));
    return DFS_EXISTS;
}

/* Makes the folders above "FOLDER/BELOW". *ret_path is that path, to be freed with dfs_free also after an error. */
static enum dfs_status make_above(const char *folder, const char *below, char **ret_path, struct dfs_why *why)
{
    enum dfs_status status;
    char *path = dfs_path_join(folder, below);

    *ret_path = path;
    if (!is_inside(below)) {
        dfs_why_set(why, "%s: path is outside %s", dfs_quote_text(below).text, folder);
        return DFS_BAD_REQUEST;
    }
    status = dfs_directory_make(folder, 0777, why);
    for (char *slash = strchr(path + strlen(folder) + 1, '/'); slash != NULL && status == DFS_OK;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        status = make_folder(path, 0777, why);
        *slash = '/';
    }
    return status;
}

enum dfs_status dfs_tree_make_place(const char *folder, const char *below, struct dfs_why *ret_why)
{
    char *path;
    enum dfs_status status = make_above(folder, below, &path, ret_why);
    struct stat stat;

    /* They hold no data, and a download would write into or through them. */
    if (status == DFS_OK && lstat(path, &stat) == 0 &&
        (S_ISLNK(stat.st_mode) || S_ISFIFO(stat.st_mode) || S_ISSOCK(stat.st_mode)) && unlink(path) != 0)
        status = dfs_file_failed(path, errno, ret_why);
    if (status == DFS_OK)
        status = check_file(path, ret_why);
    dfs_free(path);
    return status;
}

static enum dfs_status make_below(const char *folder, const char *below, mode_t mode, struct dfs_why *why)
{
    char *path;
    enum dfs_status status;

    if (below[0] == '\0') /* the directories above it get the usual mode */
        return mkdir(folder, mode) == 0 ? DFS_OK : dfs_directory_make(folder, 0777, why);
    status = make_above(folder, below, &path, why);
    if (status == DFS_OK)
        status = make_folder(path, mode, why);
    dfs_free(path);
    return status;
}

struct node {
    mode_t mode; /* with the file type; 0: a hard link */
    const char *target;
    uint64_t modified_ns;
};

/* false: see errno. */
static bool create_node(const char *path, const struct node *node)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, dfs_local_timespec(node->modified_ns)};

    if (node->mode == 0)
        return linkat(AT_FDCWD, node->target, AT_FDCWD, path, 0) == 0;
    if ((S_ISLNK(node->mode) ? symlink(node->target, path) : mknod(path, node->mode, 0)) != 0)
        return false;
    /* Not every file system keeps these. */
    if (!S_ISLNK(node->mode))
        (void)!fchmodat(AT_FDCWD, path, node->mode & 07777, AT_SYMLINK_NOFOLLOW);
    (void)utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW);
    return true;
}

/* Under another name first, so that there is always the old or the new one. */
static enum dfs_status replace_node(const char *path, const struct node *node, struct dfs_why *why)
{
    const char *slash = strrchr(path, '/');
    struct dfs_conf_text text = {0};
    enum dfs_status status = DFS_OK;
    char *temporary;

    /* Not derived from the link's name, which may have the maximum length already. */
    dfs_conf_text_add(&text, "%.*s.dfs-link.part-%ld", slash != NULL ? (int)(slash + 1 - path) : 0, path,
                      (long)getpid());
    temporary = dfs_conf_text_take(&text);
    if (!create_node(temporary, node)) {
        status = dfs_file_failed(path, errno, why);
    } else {
        if (rename(temporary, path) != 0)
            status = dfs_file_failed(path, errno, why);
        (void)unlink(temporary); /* it also remains if both names refer to one file */
    }
    dfs_free(temporary);
    return status;
}

static enum dfs_status make_node(const char *folder, const char *below, const struct node *node,
                                 struct dfs_why *ret_why)
{
    struct stat stat;
    char *path;
    enum dfs_status status = make_above(folder, below, &path, ret_why);

    if (status == DFS_OK &&
        (lstat(path, &stat) != 0 || !(S_ISLNK(stat.st_mode) || S_ISFIFO(stat.st_mode) || S_ISSOCK(stat.st_mode))))
        status = check_file(path, ret_why);
    if (status == DFS_OK)
        status = replace_node(path, node, ret_why);
    dfs_free(path);
    return status;
}

enum dfs_status dfs_tree_make_link(const char *folder, const char *below, const char *target, uint64_t modified_ns,
                                   struct dfs_why *ret_why)
{
    return make_node(folder, below, &(struct node){S_IFLNK, target, modified_ns}, ret_why);
}

enum dfs_status dfs_tree_make_special(const char *folder, const char *below, uint32_t mode, uint64_t modified_ns,
                                      struct dfs_why *ret_why)
{
    return make_node(folder, below, &(struct node){mode, "", modified_ns}, ret_why);
}

enum dfs_status dfs_tree_make_hard_link(const char *folder, const char *below, const char *existing,
                                        struct dfs_why *ret_why)
{
    return make_node(folder, below, &(struct node){.target = existing}, ret_why);
}

enum dfs_status dfs_tree_set_folder(const char *folder, const char *below, uint32_t mode, uint64_t modified_ns,
                                    struct dfs_why *ret_why)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, dfs_local_timespec(modified_ns)};
    const mode_t first_mode = mode != DFS_TREE_MODE_STAYS ? S_IRWXU : 0777;
    enum dfs_status status = make_below(folder, below, first_mode, ret_why); /* it finds links on the way */
    char *path;
    int fd;

    if (status != DFS_OK)
        return status;
    path = dfs_path_join(folder, below);
    /* FOLDER itself may be a link that the caller has named. */
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | (below[0] != '\0' ? O_NOFOLLOW : 0));
    if (fd < 0 || (mode != DFS_TREE_MODE_STAYS && fchmod(fd, mode) != 0) || futimens(fd, times) != 0)
        status = dfs_file_failed(path, errno, ret_why);
    if (fd >= 0)
        (void)close(fd);
    dfs_free(path);
    return status;
}
