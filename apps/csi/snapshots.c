#include "apps/csi/snapshots.h"

#include <stdio.h>
#include <string.h>

/* A directory also shows the snapshots of those above it, whose names an administrator chooses. */
#define NAME_PREFIX "csi-"

struct name {
    char text[sizeof NAME_PREFIX + sizeof(struct csi_id)];
};

static struct name name_of(const struct csi_snapshot *snapshot)
{
    struct name name;

    (void)snprintf(name.text, sizeof name.text, NAME_PREFIX "%s", snapshot->id.text);
    return name;
}

bool csi_snapshot_find(struct csi_call *call, struct csi_snapshot *snapshot)
{
    const struct csi_record *record = &snapshot->record;
    uint64_t inode;

    snapshot->exists = false;
    if (!csi_record_read(call, "snapshot", &snapshot->id, &snapshot->record))
        return false;
    if (!record->exists)
        return true;
    if (!csi_id_parse(record->source, strlen(record->source), &snapshot->volume))
        return csi_fail(call, GRPC_FAILED_PRECONDITION, "the record of the snapshot %s names no volume",
                        snapshot->id.text);
    snapshot->data = csi_path(call, "volumes/%s/.snapshots/%s/data", snapshot->volume.text, name_of(snapshot).text);
    if (!csi_find_directory(call, snapshot->data.text, &inode))
        return false;
    snapshot->exists = inode != 0;
    return true;
}

bool csi_snapshot_create(struct csi_call *call, struct csi_snapshot *snapshot, const struct csi_volume *volume)
{
    const struct csi_path directory = csi_path(call, "volumes/%s", volume->id.text);
    struct dfs_fault fault;

    snapshot->volume = volume->id;
    snapshot->record = (struct csi_record){.number = volume->size_bytes};
    memcpy(snapshot->record.source, volume->id.text, sizeof volume->id.text);
    /* The record of an earlier attempt has an outdated time. */
    if (!csi_record_remove(call, "snapshot", &snapshot->id) ||
        !csi_record_add(call, "snapshot", &snapshot->id, &snapshot->record))
        return false;
    if (csi_step(call,
                 dfs_create_snapshot(call->config->dfs, directory.text, name_of(snapshot).text, 0, DFS_SNAPSHOT_PROTECT,
                                     &fault),
                 DFS_OK, &fault))
        return true;
    if (call->grpc->code != GRPC_UNAVAILABLE)
        (void)csi_record_remove(call, "snapshot", &snapshot->id);
    return false;
}

bool csi_snapshot_delete(struct csi_call *call, struct csi_snapshot *snapshot)
{
    struct dfs_fault fault;

    if (!csi_snapshot_find(call, snapshot))
        return false;
    if (!snapshot->record.exists)
        return true;
    const struct csi_path directory = csi_path(call, "volumes/%s", snapshot->volume.text);

    return csi_step(call, dfs_delete_snapshot(call->config->dfs, directory.text, name_of(snapshot).text, &fault),
                    DFS_NOT_FOUND, &fault) &&
           csi_remove_if_empty(call, directory.text) && csi_record_remove(call, "snapshot", &snapshot->id);
}
