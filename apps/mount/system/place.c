#include "apps/mount/system/place.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

static bool is_octal(char digit)
{
    return digit >= '0' && digit <= '7';
}

/* The kernel writes blanks and a few others as three octal digits. */
static void unescape(char *text)
{
    char *to = text;

    while (*text != '\0') {
        if (text[0] == '\\' && is_octal(text[1]) && is_octal(text[2]) && is_octal(text[3])) {
            *to++ = (char)((text[1] - '0') * 64 + (text[2] - '0') * 8 + (text[3] - '0'));
            text += 4;
        } else {
            *to++ = *text++;
        }
    }
    *to = '\0';
}

/* 36 35 0:52 / /mnt/albums rw,nosuid - fuse.dfs dfs:/albums rw,user_id=0 */
static bool parse(const char *line, struct mount_entry *entry)
{
    char *rest;
    char mode[sizeof "rw"];
    char type[64] = "";
    char root[PATH_MAX];
    char source[PATH_MAX] = "";
    const char *behind = strstr(line, " - ");

    entry->id = strtoull(line, &rest, 10);
    entry->parent = strtoull(rest, &rest, 10);
    if (behind == NULL || sscanf(rest, "%23s %4095s %4095s %2s", entry->device, root, entry->place, mode) != 4)
        return false;
    entry->is_read_only = strcmp(mode, "ro") == 0;
    unescape(entry->place);
    (void)sscanf(behind, " - %63s %4095s", type, source);
    (void)snprintf(entry->folder, sizeof entry->folder, "%.2047s%.2047s",
                   source + (strncmp(source, "dfs:", 4) == 0 ? 4 : 0), root);
    unescape(entry->folder);
    const char *owner = strstr(strrchr(behind, ' '), ",user_id=");

    entry->owner = owner != NULL ? (uint32_t)strtoul(strchr(owner, '=') + 1, NULL, 10) : 0;
    entry->is_dfs = strcmp(type, "fuse.dfs") == 0;
    entry->writes_behind = strstr(strrchr(behind, ' '), MOUNT_WRITE_BEHIND_MARK) != NULL;
    entry->is_synchronous = strstr(strrchr(behind, ' '), ",sync") != NULL;
    return true;
}

bool mount_next(FILE *table, struct mount_entry *ret_entry)
{
    bool found = false;
    char *line = NULL;
    size_t room = 0;

    while (!found && getline(&line, &room, table) > 0)
        found = parse(line, ret_entry);
    free(line);
    return found;
}

bool mount_find(const char *path, struct mount_entry *ret_entry)
{
    FILE *file = fopen("/proc/self/mountinfo", "re");
    struct mount_entry entry;
    bool found = false;

    while (file != NULL && mount_next(file, &entry))
        if (strcmp(entry.place, path) == 0) { /* the last one is on top */
            *ret_entry = entry;
            found = true;
        }
    if (file != NULL)
        (void)fclose(file);
    return found;
}

bool mount_is_dead(const char *path)
{
    struct mount_entry entry;
    struct statvfs space; /* the kernel would answer a stat from its cache */

    return mount_find(path, &entry) && entry.is_dfs && statvfs(path, &space) != 0 && errno == ENOTCONN;
}

bool mount_covers_another(const struct mount_entry *entry)
{
    FILE *file = fopen("/proc/self/mountinfo", "re");
    struct mount_entry other;
    bool covers = false;

    if (file == NULL)
        return false;
    while (!covers && mount_next(file, &other))
        covers = other.id == entry->parent && other.is_dfs && strcmp(other.place, entry->place) == 0;
    (void)fclose(file);
    return covers;
}

static bool contains(const char *place, const char *path)
{
    const size_t bytes = strlen(place);

    return strncmp(path, place, bytes) == 0 && (path[bytes] == '/' || path[bytes] == '\0');
}

bool mount_would_hide(const char *place, const char *path)
{
    char *target = realpath(path, NULL);
    const bool hides = contains(place, path) || (target != NULL && contains(place, target));

    free(target);
    return hides;
}

enum dfs_status mount_remove_dead(const char *path, struct dfs_why *ret_why)
{
    while (mount_is_dead(path)) {
        const enum dfs_status status = mount_unmount(path, true, ret_why);

        if (status != DFS_OK) /* an exiting mount process may have been faster */
            return mount_is_dead(path) ? status : DFS_OK;
    }
    return DFS_OK;
}

/* A mount whose program has died has no answer for its own place, so only the folder around it is looked up. */
static char *place_of_dead(const char *typed)
{
    char *path = dfs_path_absolute(typed);
    char *place = NULL;
    char *folder;
    char *name;

    name = strrchr(path, '/');
    *name++ = '\0';
    folder = realpath(path[0] != '\0' ? path : "/", NULL);
    if (folder != NULL)
        place = dfs_path_join(folder, name);
    free(folder);
    dfs_free(path);
    return place;
}

char *mount_place(const char *typed, struct dfs_why *ret_why)
{
    size_t bytes = strlen(typed);

    while (bytes > 1 && typed[bytes - 1] == '/') /* or realpath would ask the mount, which blocks in an outage */
        bytes--;
    char *path = memcpy(dfs_alloc_zero(bytes + 1), typed, bytes);
    char *found = realpath(path, NULL);
    char *place = NULL;

    if (found != NULL)
        place = dfs_path_absolute(found);
    else if (errno == ENOTCONN)
        place = place_of_dead(path);
    if (place == NULL)
        dfs_why_set(ret_why, "%s: %s", dfs_quote_text(typed).text, strerror(errno));
    free(found);
    dfs_free(path);
    return place;
}

static enum dfs_status by_helper(const char *path, bool detaches, struct dfs_why *ret_why)
{
    char *const argv[] = {"fusermount3", "-u", detaches ? "-z" : "-q", "--", (char *)(uintptr_t)path, NULL};
    pid_t child;
    int state = 0;

    if (posix_spawnp(&child, argv[0], NULL, NULL, argv, environ) != 0) {
        dfs_why_set(ret_why, "%s: only root can unmount without fusermount3; install the package fuse3", path);
        return DFS_DENIED;
    }
    while (waitpid(child, &state, 0) < 0 && errno == EINTR)
        continue;
    if (WIFEXITED(state) && WEXITSTATUS(state) == 0)
        return DFS_OK;
    dfs_why_set(ret_why, "%s: fusermount3 failed to unmount it; if it is busy, list the processes with: fuser -vm %s",
                path, path);
    return DFS_IO;
}

enum dfs_status mount_unmount(const char *path, bool detaches, struct dfs_why *ret_why)
{
    if (umount2(path, UMOUNT_NOFOLLOW | (detaches ? MNT_DETACH : 0)) == 0)
        return DFS_OK;
    if (errno == EPERM)
        return by_helper(path, detaches, ret_why);
    if (errno == EBUSY) {
        dfs_why_set(ret_why, "%s: the mount is busy; list the processes with: fuser -vm %s", path, path);
        return DFS_BAD_USAGE;
    }
    dfs_why_set(ret_why, "%s: %s", path, strerror(errno));
    return DFS_IO;
}
