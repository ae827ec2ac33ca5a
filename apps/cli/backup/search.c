#include "apps/cli/backup/search.h"

#include "apps/cli/backup/authentic.h"
#include "apps/common/os/file.h"
#include "apps/common/owned.h"
#include "core/base/mem.h"
#include "core/wire/backup.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define IDENTITY_PREFIX "AGE-SECRET-KEY-"

struct candidate {
    char *path;
    uint64_t time_ms; /* only for the order; the archive itself has the time that counts */
};

struct candidates {
    struct candidate *at;
    size_t count;
};

/* Candidates ------------------------------------------------------------------------------------------------------- */

static void add(struct candidates *list, const char *path)
{
    DFS_OWNED char *name = dfs_path_base(path);
    struct candidate candidate = {.path = dfs_path_absolute(path)};
    struct stat facts;

    if (!dfs_archive_name_parse(name, &candidate.time_ms) && stat(path, &facts) == 0)
        candidate.time_ms = (uint64_t)facts.st_mtime * 1000;
    list->at = dfs_grow_array(list->at, list->count, sizeof *list->at);
    list->at[list->count++] = candidate;
}

/* Any of the disks may have failed, so one that cannot be read does not end the search. */
static void add_directory(struct candidates *list, const char *directory)
{
    DIR *names = opendir(directory);
    const struct dirent *entry;
    struct dfs_why why;

    while (names != nullptr && (errno = 0, entry = readdir(names)) != nullptr) {
        if (fnmatch("*.tar.age", entry->d_name, 0) != 0)
            continue;
        DFS_OWNED char *path = dfs_path_join(directory, entry->d_name);

        add(list, path);
    }
    if (errno != 0) {
        (void)dfs_file_failed(directory, errno, &why);
        (void)fprintf(stderr, "dfs: warning: %s\n", why.text);
    }
    if (names != nullptr)
        (void)closedir(names);
}

static void close_candidates(struct candidates *list)
{
    for (size_t i = 0; i < list->count; i++)
        dfs_free(list->at[i].path);
    dfs_free(list->at);
}

static int newest_first(const void *a, const void *b)
{
    const struct candidate *one = a;
    const struct candidate *other = b;

    if (one->time_ms == other->time_ms)
        return strcmp(other->path, one->path);
    return one->time_ms > other->time_ms ? -1 : 1;
}

/* The key ---------------------------------------------------------------------------------------------------------- */

/* age reads the key from a file in memory, which it inherits. The file lives as long as this process. */
static enum dfs_status ask_for_identity(struct search *search, struct dfs_why *ret_why)
{
    char key[DFS_PASSWORD_BYTES_MAX + 1];
    enum dfs_status status = dfs_password_read(nullptr, "backup key: ", false, key, ret_why);

    if (status != DFS_OK || strncmp(key + strspn(key, " \t"), IDENTITY_PREFIX, strlen(IDENTITY_PREFIX)) != 0) {
        dfs_why_set(ret_why, "expected the backup key, which begins with " IDENTITY_PREFIX
                             "; for a key in a file, use --identity FILE");
        status = DFS_BAD_USAGE;
    } else {
        const char *start = key + strspn(key, " \t");
        const int fd = memfd_create("identity", 0);

        if (fd < 0 || dfs_file_write_all(fd, start, strcspn(start, " \t\r")) != 0)
            status = dfs_file_failed("cannot pass the key to age", errno, ret_why);
        (void)snprintf(search->identity, sizeof search->identity, "/proc/self/fd/%d", fd);
    }
    dfs_wipe(key, sizeof key);
    return status;
}

/* The search ------------------------------------------------------------------------------------------------------- */

static enum dfs_status open_one(struct search *search, struct archive *archive, struct backup_options options,
                                const char *path, struct dfs_why *ret_why)
{
    (void)snprintf(search->path, sizeof search->path, "%s", path);
    options.archive = search->path;
    const enum dfs_status status = archive_open(archive, &options, ret_why);

    if (status != DFS_OK || options.fingerprint == nullptr)
        return status;
    return authentic_check(&archive->bundle, options.fingerprint, ret_why);
}

static enum dfs_status open_newest(struct search *search, struct archive *archive, const struct backup_options *options,
                                   const struct candidates *list, struct dfs_why *ret_why)
{
    char shown[CLI_SHOWN_BYTES];
    enum dfs_status first = DFS_OK;
    struct dfs_why why;

    for (const struct candidate *at = list->at; at < list->at + list->count; at++) {
        const enum dfs_status status = open_one(search, archive, *options, at->path, &why);

        if (status == DFS_OK)
            return DFS_OK;
        archive_close(archive);
        *archive = (struct archive){.file = -1};
        (void)fprintf(stderr, "dfs: warning: skipping %s: ", cli_shown(at->path, shown));
        (void)fprintf(stderr, "%s\n", cli_shown(why.text, shown));
        if (search->rejected++ == 0) {
            first = status;
            dfs_why_set(ret_why, "no archive can be used; the newest one: %s", why.text);
        }
    }
    return first;
}

bool search_is_needed(const struct backup_options *options)
{
    return options->sources_count > 1 || dfs_directory_exists(options->sources[0]);
}

enum dfs_status search_archive(struct search *search, struct archive *archive, const struct backup_options *options,
                               struct dfs_why *ret_why)
{
    [[gnu::cleanup(close_candidates)]] struct candidates list = {};
    struct backup_options completed = *options;

    *search = (struct search){.has_searched = search_is_needed(options)};
    *archive = (struct archive){.file = -1};
    if (!search->has_searched)
        return open_one(search, archive, *options, options->sources[0], ret_why);
    for (int i = 0; i < options->sources_count; i++) {
        if (dfs_directory_exists(options->sources[i]))
            add_directory(&list, options->sources[i]);
        else if (dfs_file_exists(options->sources[i]))
            add(&list, options->sources[i]);
        else
            return dfs_file_failed(options->sources[i], errno, ret_why);
    }
    if (list.count == 0) {
        dfs_why_set(ret_why, "no archive was found. Up to three data disks have them, as backup-TIME.tar.age; name all "
                             "disks of this host, or run this command on another one");
        return DFS_NOT_FOUND;
    }
    if (options->identity == nullptr && options->passphrase_file == nullptr) {
        const enum dfs_status status = ask_for_identity(search, ret_why);

        if (status != DFS_OK)
            return status;
        completed.identity = search->identity;
    }
    qsort(list.at, list.count, sizeof *list.at, newest_first);
    return open_newest(search, archive, &completed, &list, ret_why);
}
