#include "apps/csi/recover.h"

#include "apps/csi/command.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* Reads a record, and restores it first if it is in the trash. */
static bool restore_record(struct csi_call *call, const char *kind, const struct csi_id *id,
                           struct csi_record *ret_record)
{
    const struct csi_path path = csi_record_path(call, kind, id);
    const char *const words[] = {"restore", "--", path.text, NULL};
    struct dfs_fault fault;

    if (!csi_record_read(call, kind, id, ret_record))
        return false;
    if (ret_record->exists)
        return true;
    if (!csi_step(call, csi_command(call->config->profile, words, &fault), DFS_NOT_FOUND, &fault) ||
        !csi_record_read(call, kind, id, ret_record))
        return false;
    return ret_record->exists ||
           csi_fail(call, GRPC_NOT_FOUND,
                    "the trash has no record /%s; dfs restore -r --dry-run %s/volumes shows which files it still has",
                    path.text, call->config->root);
}

/* Files that pods had deleted must not return. The record's time is by the same clock as those of the trash. */
static bool restore_files(struct csi_call *call, const struct csi_id *id, const char *directory)
{
    char seconds[sizeof "2000-01-01T00:00:00"];
    char since[sizeof seconds + sizeof ".000Z"];
    const char *const words[] = {"restore", "-r", "--since", since, "--", directory, NULL};
    struct dfs_fault fault;
    struct dfs_entry entry;
    struct tm parts;

    if (!csi_check(call, dfs_stat(call->config->dfs, csi_record_path(call, "deleted", id).text, 0, &entry, &fault),
                   DFS_OK, &fault))
        return false;
    const time_t began = (time_t)(entry.modified_ns / 1000000000);

    (void)strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", gmtime_r(&began, &parts));
    (void)snprintf(since, sizeof since, "%s.%03uZ", seconds, (unsigned)(entry.modified_ns / 1000000 % 1000));
    return csi_step(call, csi_command(call->config->profile, words, &fault), DFS_NOT_FOUND, &fault) &&
           csi_make_directory(call, directory);
}

static bool rebuild(struct csi_call *call, struct csi_volume *volume, uint64_t size_bytes)
{
    const struct csi_path gone = csi_path(call, "volumes/%s/gone", volume->id.text);
    const struct csi_path data = csi_volume_data(call, &volume->id);
    struct dfs_fault fault;

    volume->size_bytes = size_bytes;
    return restore_record(call, "volume", &volume->id, &volume->record) &&
           restore_files(call, &volume->id, gone.text) && csi_volume_limit(call, volume, gone.text) &&
           csi_step(call, dfs_rename(call->config->dfs, gone.text, data.text, true, &fault), DFS_OK, &fault) &&
           csi_volume_require(call, volume);
}

bool csi_volume_recover(struct csi_call *call, struct csi_volume *volume)
{
    const struct csi_id *id = &volume->id;
    struct csi_record deletion;

    if (!csi_volume_find(call, volume) || !csi_record_read(call, "deleted", id, &deletion))
        return false;
    if (volume->exists && !deletion.exists)
        return csi_fail(call, GRPC_ALREADY_EXISTS, "the volume %s exists; to restore files in it, use dfs restore",
                        id->text);
    if (!restore_record(call, "deleted", id, &deletion) ||
        (!volume->exists && !rebuild(call, volume, deletion.number)) || !csi_record_remove(call, "deleted", id))
        return false;
    const unsigned long long files = strtoull(deletion.source, NULL, 10);

    return volume->files >= files ||
           csi_fail(call, GRPC_DATA_LOSS, "the volume %s exists again, but the trash had only %llu of its %llu files",
                    id->text, (unsigned long long)volume->files, files);
}
