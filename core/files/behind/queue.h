/*
 * queue.h - changes that programs believe to be done, on their way to the metadata server.
 *
 * They are ordinary requests, released in batches and sent concurrently. A change waits for earlier ones that concern
 * the same name or node, and is dropped if one of those fails. A removal also waits for all earlier changes that are no
 * removals, so that a crash cannot keep the removal of a file and lose what was made from it. They touch only
 * directories under this mount's write leases, so the server never makes them wait for another host.
 */
#ifndef DFS_CORE_FILES_BEHIND_QUEUE_H
#define DFS_CORE_FILES_BEHIND_QUEUE_H

#include "core/base/gate.h"
#include "core/files/state/request.h"

/* A change, as its command describes it. */
struct files_change {
    enum dfs_client_command code; /* CREATE, MAKE, UNLINK, RENAME or SET_ATTRIBUTES; PUT: the commit of a closed file */
    const void *message;
    struct files_node *node;       /* what is changed; NULL: it is not known, or does not exist yet */
    const struct files_name *name; /* that comes or goes; or NULL */
    const struct files_name *to;   /* of a RENAME */
    uint64_t handle;               /* of a PUT: the one that is being closed */
    bool is_queued;                /* see behind.h */
    struct dfs_text parent_xattrs; /* of a queued creation; valid until it starts */
};

#define FILES_BEHIND_FAILED "write-behind could not store some changes; the mount's log names them"

void dfs_files_queue_init(struct dfs_files *files);

/* true: it has room. Otherwise request->go is called with OK when it may have. */
bool dfs_files_queue_admits(struct files_request *request);
/* Copies the change, which must have its node. */
void dfs_files_queue_add(struct dfs_files *files, const struct files_change *change);

/* Call this before a write. A shell closes a duplicate of a new file's descriptor before it writes, so the commit of
 * the empty file is taken back if it still waits. The last close queues another. */
void dfs_files_queue_withdraw(struct dfs_files *files, const struct files_handle *handle);

/* When queue.is_due. */
void dfs_files_queue_advance(struct dfs_files *files);
/* The session has ended, so all changes fail. */
void dfs_files_queue_abort(struct dfs_files *files);

extern const struct dfs_gate dfs_files_queue_gate;

#endif
