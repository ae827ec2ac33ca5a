#include "sim/model/closes.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/model/ledger.h"

#include <string.h>

struct file {
    struct dfs_list link;
    struct sim_path_key key;
    struct dfs_list versions; /* or lines, in the order in which they began */
    bool is_torn;
    bool is_shared;
    uint32_t writers[SIM_CLIENTS_MAX];
    dfs_time_ns written_at[SIM_CLIENTS_MAX]; /* when the last of them has closed it */
    char path[];
};

void sim_closes_init(struct sim_closes *closes)
{
    dfs_list_init(&closes->files);
    dfs_map_init(&closes->by_path, offsetof(struct file, key), sizeof(struct sim_path_key), 0);
    closes->lost_since = DFS_NEVER;
}

void sim_closes_close(struct sim_closes *closes)
{
    dfs_map_close(&closes->by_path);
    for (struct dfs_list *at; (at = dfs_list_pop(&closes->files)) != NULL;) {
        struct file *file = dfs_container_of(at, struct file, link);

        for (struct dfs_list *version; (version = dfs_list_pop(&file->versions)) != NULL;)
            dfs_free(dfs_container_of(version, struct sim_closed, link));
        dfs_free(file);
    }
}

static struct file *file_of(struct sim_closes *closes, const char *path)
{
    const struct sim_path_key key = sim_path_key(path);
    struct file *file = dfs_map_find(&closes->by_path, &key);

    if (file != NULL)
        return file;
    file = dfs_alloc_zero(sizeof *file + strlen(path) + 1);
    file->key = key;
    memcpy(file->path, path, strlen(path));
    dfs_list_init(&file->versions);
    dfs_list_push(&closes->files, &file->link);
    dfs_map_insert(&closes->by_path, file);
    return file;
}

struct sim_closed *sim_closes_begin(struct sim_closes *closes, const char *path, uint64_t number, const uint8_t *bytes,
                                    size_t count, bool is_line, dfs_time_ns now)
{
    struct sim_closed *closed = dfs_alloc_zero(sizeof *closed);

    *closed = (struct sim_closed){.number = number,
                                  .hash = dfs_hash64(0, bytes, count),
                                  .size_bytes = count,
                                  .is_line = is_line,
                                  .began_at = now,
                                  .ended_at = DFS_NEVER};
    dfs_list_init(&closed->link);
    dfs_list_push(&file_of(closes, path)->versions, &closed->link);
    return closed;
}

void sim_closes_end(struct sim_closed *closed, enum dfs_status status, dfs_time_ns now)
{
    if (status == DFS_OK)
        closed->ended_at = now;
    else
        closed->is_refused = !sim_status_leaves_open(status);
}

static bool is_written_since(const struct file *file, uint32_t client, dfs_time_ns since)
{
    return file->writers[client] > 0 || file->written_at[client] >= since;
}

static bool is_shared_and_written_since(const struct file *file, dfs_time_ns since)
{
    for (uint32_t client = 0; client < SIM_CLIENTS_MAX && file->is_shared; client++) {
        if (is_written_since(file, client, since))
            return true;
    }
    return false;
}

void sim_closes_share(struct sim_closes *closes, const char *path)
{
    file_of(closes, path)->is_shared = true;
}

void sim_closes_writes(struct sim_closes *closes, const char *path, uint32_t client, bool begins, dfs_time_ns at)
{
    struct file *file = file_of(closes, path);

    file->is_torn |= begins && is_shared_and_written_since(file, at + 1);
    file->writers[client] = begins ? file->writers[client] + 1 : file->writers[client] - 1;
    file->written_at[client] = dfs_time_max(file->written_at[client], at);
}

void sim_closes_torn(struct sim_closes *closes, const char *path)
{
    file_of(closes, path)->is_torn = true;
}

void sim_closes_each(struct sim_closes *closes, void (*each)(void *arg, const char *path), void *arg)
{
    dfs_list_each(at, &closes->files)
    {
        const struct file *file = dfs_container_of(at, struct file, link);

        if (!dfs_list_empty(&file->versions))
            each(arg, file->path);
    }
}

/* A version that was certainly stored before `opened_at`, and after this one. NULL as `before`: any. */
static const struct sim_closed *newer_than(const struct file *file, const struct sim_closed *before,
                                           dfs_time_ns opened_at)
{
    for (const struct dfs_list *at = file->versions.next; at != &file->versions; at = at->next) {
        const struct sim_closed *closed = dfs_container_of_const(at, struct sim_closed, link);

        if (closed->ended_at < opened_at && (before == NULL || closed->began_at > before->ended_at))
            return closed;
    }
    return NULL;
}

static const char *version_read(const struct file *file, const uint8_t *bytes, size_t count, dfs_time_ns opened_at,
                                struct dfs_why *ret_why)
{
    const uint64_t hash = dfs_hash64(0, bytes, count);
    const char *checker = "close_to_open";

    dfs_why_set(ret_why, "%zu bytes that differ from every version of the file that programs had written and closed",
                count);
    for (const struct dfs_list *at = file->versions.next; at != &file->versions; at = at->next) {
        const struct sim_closed *closed = dfs_container_of_const(at, struct sim_closed, link);
        const struct sim_closed *newer;

        if (closed->hash != hash || closed->size_bytes != count)
            continue;
        if (closed->is_refused) {
            dfs_why_set(
                ret_why,
                "the data of operation %llu, which should be invisible because that operation failed to close the file",
                (unsigned long long)closed->number);
            checker = "close_told";
            continue;
        }
        newer = newer_than(file, closed, opened_at);
        if (newer == NULL)
            return NULL;
        dfs_why_set(ret_why, "stale data from operation %llu, although operation %llu closed the file later",
                    (unsigned long long)closed->number, (unsigned long long)newer->number);
        checker = "close_to_open";
    }
    return checker;
}

static uint64_t number_at(const uint8_t *bytes, size_t count)
{
    uint64_t number = 0;

    for (size_t i = 0; i < count; i++)
        number = number << 8 | bytes[i];
    return number;
}

static struct sim_closed *line_of(struct file *file, const uint8_t *bytes, size_t count)
{
    const uint64_t hash = dfs_hash64(0, bytes, count);

    dfs_list_each(at, &file->versions)
    {
        struct sim_closed *line = dfs_container_of(at, struct sim_closed, link);

        if (line->size_bytes == count && line->hash == hash)
            return line;
    }
    return NULL;
}

static const char *log_read(struct file *file, const uint8_t *bytes, size_t count, dfs_time_ns opened_at,
                            struct dfs_why *ret_why)
{
    dfs_list_each(at, &file->versions) dfs_container_of(at, struct sim_closed, link)->is_seen = false;
    for (size_t at = 0; at < count;) {
        const size_t left = count - at;
        const uint64_t size = left < SIM_LINE_HEAD_BYTES ? left : SIM_LINE_HEAD_BYTES + number_at(bytes + at + 8, 4);
        struct sim_closed *line = size > left ? NULL : line_of(file, bytes + at, (size_t)size);

        if (line == NULL || line->is_seen || line->is_refused) {
            dfs_why_set(ret_why, "%s at byte %zu",
                        line == NULL    ? "an incomplete line"
                        : line->is_seen ? "a duplicate line"
                                        : "a log line that should be invisible, because its writer failed to "
                                          "close the file",
                        at);
            return "append_once";
        }
        line->is_seen = true;
        at += (size_t)size;
    }
    dfs_list_each(at, &file->versions)
    {
        const struct sim_closed *line = dfs_container_of(at, struct sim_closed, link);

        if (line->is_seen || line->ended_at >= opened_at)
            continue;
        dfs_why_set(ret_why,
                    "a log file that lacks the line appended by operation %llu, which had already closed the file",
                    (unsigned long long)line->number);
        return "append_once";
    }
    return NULL;
}

const char *sim_closes_read(struct sim_closes *closes, const char *path, uint32_t client, enum dfs_status status,
                            const uint8_t *bytes, size_t count, dfs_time_ns opened_at, struct dfs_why *ret_why)
{
    struct file *file = file_of(closes, path);
    const struct sim_closed *first =
        dfs_list_empty(&file->versions) ? NULL : dfs_container_of(file->versions.next, struct sim_closed, link);
    /* Changes of a file that was stored before are synchronous. */
    const bool may_be_lost = newer_than(file, NULL, closes->lost_since) == NULL;
    const dfs_time_ns due_at = may_be_lost ? 0 : opened_at;

    if (file->is_torn || is_written_since(file, client, opened_at) || is_shared_and_written_since(file, opened_at))
        return NULL;
    if (file->is_shared && closes->lost_since != DFS_NEVER) /* write-behind may have stored a part */
        return NULL;
    if (status != DFS_OK) {
        const struct sim_closed *newer = status == DFS_NOT_FOUND ? newer_than(file, NULL, due_at) : NULL;

        if (newer != NULL)
            dfs_why_set(ret_why, "nothing: the file was missing, although operation %llu had written and closed it",
                        (unsigned long long)newer->number);
        return newer != NULL ? "close_told" : NULL;
    }
    return first != NULL && first->is_line ? log_read(file, bytes, count, due_at, ret_why)
                                           : version_read(file, bytes, count, opened_at, ret_why);
}
