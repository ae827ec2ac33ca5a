/* recover.h - brings a deleted volume back from the trash. */
#ifndef DFS_APPS_CSI_RECOVER_H
#define DFS_APPS_CSI_RECOVER_H

#include "apps/csi/volumes.h"

/* Fills in the rest for volume->id. It can be repeated after a crash. If the trash has lost some of the files, it
 * recovers the others and fails. */
bool csi_volume_recover(struct csi_call *call, struct csi_volume *volume);

#endif
