/* stage.h - the folder on a local disk where written data waits that does not fit in memory. Each mount has one of its own, and removes it at the end. */
#ifndef DFS_APPS_MOUNT_SYSTEM_STAGE_H
#define DFS_APPS_MOUNT_SYSTEM_STAGE_H

#include "apps/mount/options.h"
#include "core/base/status.h"

struct mount_stage {
    char *folder;   /* NULL: none was claimed */
    int claim;      /* a descriptor of it, whose lock keeps other mounts away */
    uint64_t bytes; /* may be used */
    char *mark;     /* a file beside the folder, which exists while write-behind has unconfirmed changes */
    bool is_hidden; /* by the mount itself */
    bool is_marked; /* at first: an earlier mount has left it */
};

/* Makes the folder for the mount at `place`, or takes over that of an earlier mount there which has died. DENIED, NO_SPACE, IO: ret_why says where, and what to
 * do. Close it also after an error. */
enum dfs_status mount_stage_open(struct mount_stage *stage, const struct mount_options *options, const char *place,
                                 struct dfs_why *ret_why);

/* Creates and claims the directory again if somebody has removed it. If that fails, nothing changes. */
void mount_stage_repair(struct mount_stage *stage);

/* A path of the claimed directory, even if that was removed or renamed. Free it with dfs_free. */
char *mount_stage_path(const struct mount_stage *stage);

/* Creates or removes the mark. It is meant to outlast the process, not the host, so it is not synced. */
void mount_stage_mark(struct mount_stage *stage, bool is_wanted);

/* Leaves the mark as it is. */
void mount_stage_close(struct mount_stage *stage);

#endif
