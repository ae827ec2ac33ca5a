/* volumes.h - volumes in the cluster. The caller has claimed the ID. Each function can be repeated after a crash. */
#ifndef DFS_APPS_CSI_VOLUMES_H
#define DFS_APPS_CSI_VOLUMES_H

#include "apps/csi/store.h"

struct csi_volume {
    struct csi_id id;
    struct csi_record record;
    bool exists;         /* it has its record and its data */
    uint64_t size_bytes; /* its quota; without one, its usage */
    uint64_t files;
};

/* Fills in the rest for volume->id. The second fails with NOT_FOUND unless it exists. */
bool csi_volume_find(struct csi_call *call, struct csi_volume *volume);
bool csi_volume_require(struct csi_call *call, struct csi_volume *volume);

struct csi_path csi_volume_data(const struct csi_call *call, const struct csi_id *id);

/* Creates one that does not exist, and its record if that is missing. `from`: the directory to copy, or "". */
bool csi_volume_create(struct csi_call *call, struct csi_volume *volume, const char *from);
/* Removes what a failed creation has left, unless the volume exists after all, which makes it fail. */
bool csi_volume_abandon(struct csi_call *call, struct csi_volume *volume);
/* Gives a directory the quotas of the volume. */
bool csi_volume_limit(struct csi_call *call, const struct csi_volume *volume, const char *path);
bool csi_volume_resize(struct csi_call *call, const struct csi_volume *volume); /* to its size_bytes */
bool csi_volume_delete(struct csi_call *call, struct csi_volume *volume);

#endif
