/* store.h - the controller's steps in the cluster. README.md describes the layout. */
#ifndef DFS_APPS_CSI_STORE_H
#define DFS_APPS_CSI_STORE_H

#include "apps/csi/fields.h"
#include "apps/lib/lib.h"

struct csi_path {
    char text[DFS_PATH_BYTES + 1];
};

/* A path below the root. */
struct csi_path csi_path(const struct csi_call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Fails the call unless the status is OK or `tolerated`. */
bool csi_check(struct csi_call *call, enum dfs_status status, enum dfs_status tolerated, const struct dfs_fault *fault);
/* The same for a change, after which a test may kill the controller. */
bool csi_step(struct csi_call *call, enum dfs_status status, enum dfs_status tolerated, const struct dfs_fault *fault);

/* *ret_inode 0: there is no such directory. */
bool csi_find_directory(struct csi_call *call, const char *path, uint64_t *ret_inode);
bool csi_make_directory(struct csi_call *call, const char *path);  /* with its parents, unless it exists */
bool csi_remove_if_empty(struct csi_call *call, const char *path); /* one with snapshots is not empty */

/* These run the dfs command, and may take hours. A tree counts as removed if it is missing, or if snapshots and
 * their schedules keep only directories of it. */
bool csi_copy_tree(struct csi_call *call, const char *from, const char *to);
bool csi_remove_tree(struct csi_call *call, const char *path);

/* What was requested for an ID. */
struct csi_record {
    bool exists;
    uint64_t number; /* of a volume: its trash in percent. Of a snapshot or deletion: the size in bytes */
    char source[sizeof "snapshot:" + sizeof(struct csi_id)];
    int64_t created_s;
};

/* `kind` is "volume", "snapshot" or "deleted". Adding sets the time, and fails if the record exists. */
struct csi_path csi_record_path(const struct csi_call *call, const char *kind, const struct csi_id *id);
bool csi_record_read(struct csi_call *call, const char *kind, const struct csi_id *id, struct csi_record *ret_record);
bool csi_record_add(struct csi_call *call, const char *kind, const struct csi_id *id, struct csi_record *record);
bool csi_record_remove(struct csi_call *call, const char *kind, const struct csi_id *id);

#endif
