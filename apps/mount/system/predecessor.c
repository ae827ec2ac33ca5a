#include "apps/mount/system/predecessor.h"

#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A decimal number and a newline. Session IDs are random, so a damaged one names no other session. */
#define RECORD_BYTES 24

/* Users clear their caches, so the record is written again if it is missing. */
#define CHECK_NS (5 * DFS_SECONDS)

static uint64_t read_session(const char *path)
{
    char *text;
    char *end;

    if (dfs_file_read(path, RECORD_BYTES, &text, NULL, NULL) != DFS_OK)
        return 0;
    const uint64_t session = strtoull(text, &end, 10);
    const bool is_complete = strcmp(end, "\n") == 0;

    dfs_free(text);
    return is_complete ? session : 0;
}

/* The new name must survive a power failure too. */
static enum dfs_status sync_directory(const char *directory, struct dfs_why *ret_why)
{
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum dfs_status status = fd >= 0 && fsync(fd) == 0 ? DFS_OK : dfs_file_failed(directory, errno, ret_why);

    if (fd >= 0)
        (void)close(fd);
    return status;
}

static enum dfs_status write_session(const char *path, uint64_t session, struct dfs_why *ret_why)
{
    char *directory = dfs_path_beside(path, ".");
    enum dfs_status status = dfs_directory_make(directory, 0700, ret_why);
    char text[RECORD_BYTES];

    (void)snprintf(text, sizeof text, "%" PRIu64 "\n", session);
    if (status == DFS_OK)
        status = dfs_file_write(path, text, strlen(text), 0600, ret_why);
    if (status == DFS_OK)
        status = sync_directory(directory, ret_why);
    dfs_free(directory);
    return status;
}

uint64_t mount_predecessor_open(struct mount_predecessor *predecessor, const char *stage_folder)
{
    char *base = dfs_path_base(stage_folder);
    struct dfs_conf_text name = {0};

    dfs_conf_text_add(&name, ".%s.session", base);
    predecessor->path = dfs_path_beside(stage_folder, name.bytes);
    predecessor->session = read_session(predecessor->path);
    dfs_conf_text_close(&name);
    dfs_free(base);
    return predecessor->session;
}

void mount_predecessor_record(struct mount_predecessor *predecessor, uint64_t session, dfs_time_ns now)
{
    const bool is_new = session != predecessor->session;
    struct dfs_why why;

    predecessor->session = session;
    if (session == 0 || predecessor->path == NULL || (!is_new && now - predecessor->checked_at < CHECK_NS))
        return;
    predecessor->checked_at = now;
    if (!is_new && dfs_file_exists(predecessor->path))
        return;
    if (write_session(predecessor->path, session, &why) == DFS_OK || predecessor->has_warned)
        return;
    predecessor->has_warned = true;
    dfs_log(DFS_LOG_WARNING, "cache", "cannot record the session, so its locks would outlast a crash by a minute: %s",
            why.text);
}

void mount_predecessor_close(struct mount_predecessor *predecessor)
{
    if (predecessor->path != NULL && predecessor->session == 0)
        (void)unlink(predecessor->path);
    dfs_free(predecessor->path);
    predecessor->path = NULL;
}
