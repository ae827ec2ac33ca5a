/* snapshots.h - snapshots of volumes. The caller has claimed the ID. Each function can be repeated after a crash. */
#ifndef DFS_APPS_CSI_SNAPSHOTS_H
#define DFS_APPS_CSI_SNAPSHOTS_H

#include "apps/csi/volumes.h"

struct csi_snapshot {
    struct csi_id id;
    struct csi_record record;
    bool exists; /* it has its record, and was taken */
    /* With a record. */
    struct csi_id volume;
    struct csi_path data;
};

/* Each needs only snapshot->id. Create only one that does not exist. */
bool csi_snapshot_find(struct csi_call *call, struct csi_snapshot *snapshot);
bool csi_snapshot_create(struct csi_call *call, struct csi_snapshot *snapshot, const struct csi_volume *volume);
bool csi_snapshot_delete(struct csi_call *call, struct csi_snapshot *snapshot);

#endif
