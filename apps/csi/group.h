/*
 * group.h - gives a volume to a pod's fsGroup.
 *
 * The kubelet would do that after every repeated NodePublishVolume, and so undo the modes that a running pod has set.
 */
#ifndef DFS_APPS_CSI_GROUP_H
#define DFS_APPS_CSI_GROUP_H

#include "apps/csi/call.h"

#include <sys/types.h>

#define CSI_NO_GROUP ((gid_t) - 1)

/* Reads volume_mount_group, which may be empty. */
bool csi_read_group(struct csi_call *call, const char *text, gid_t *ret_group);

/* Gives every entry to the group, which may then read and write it, unless the top directory shows that this was done.
 * `top` is a descriptor of `directory`. It blocks during an outage. */
bool csi_apply_group(struct csi_call *call, int top, const char *directory, gid_t group);

#endif
