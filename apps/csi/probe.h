/* probe.h - opens a directory of a mount with a time limit, because a hard mount blocks during an outage. */
#ifndef DFS_APPS_CSI_PROBE_H
#define DFS_APPS_CSI_PROBE_H

#include <sys/statvfs.h>

struct csi_probed {
    int fd; /* O_PATH; the caller closes it */
    struct statvfs space;
};

/* Returns 0 or an errno, such as ETIMEDOUT. ELOOP or EXDEV: `relative` has a symbolic link, or leaves the mount. */
int csi_probe(const char *mount, const char *relative, struct csi_probed *ret_probed);
/* Syncs a directory, within the same time. Returns 0 or an errno. */
int csi_probe_sync(const char *directory);

#endif
