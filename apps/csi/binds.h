/* binds.h - the bind mounts of volumes. They are judged by the mount table alone, which never blocks. */
#ifndef DFS_APPS_CSI_BINDS_H
#define DFS_APPS_CSI_BINDS_H

#include "apps/csi/group.h"

/* `target` is claimed, absolute and without links. `directory` is in the cluster, without a leading '/'.
 * `attributes` are MOUNT_ATTR_ flags. A bind of an earlier mount is replaced, once there is a new mount.
 * Only the first bind applies `group`, and only if it is writable. */
bool csi_bind(struct csi_call *call, const char *directory, const char *target, uint64_t attributes, gid_t group);
/* First waits a few seconds for queued changes. Also removes the mount point, but never any content. */
bool csi_unbind(struct csi_call *call, const char *target);

#endif
