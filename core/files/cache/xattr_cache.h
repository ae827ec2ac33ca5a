/*
 * xattr_cache.h - the extended attributes that a node keeps, so that the kernel's checks of ACLs cost no round trip.
 *
 * They are valid for as long as the lease under which they were fetched. The server answers in order, so a reply is
 * never older than what the node has seen before it.
 */
#ifndef DFS_CORE_FILES_CACHE_XATTR_CACHE_H
#define DFS_CORE_FILES_CACHE_XATTR_CACHE_H

#include "core/files/state/request.h"

enum files_freshness {
    FILES_CURRENT, /* a lease proves it */
    FILES_RECENT,  /* or they are as new as the node's mode, and at most `keep_ns` old */
    FILES_ANY      /* whatever was last seen */
};

/* false: the server must be asked. The text is valid until the node changes. */
[[nodiscard]] bool dfs_files_xattrs_cached(const struct dfs_files *files, const struct files_node *node,
                                           enum files_freshness freshness, struct dfs_text *ret_xattrs);

/* Caches what the node has now, if there is room. `tag`: that of its directory's lease, or 0. */
void dfs_files_xattrs_keep(struct dfs_files *files, struct files_node *node, struct dfs_text xattrs, uint64_t tag);

/* Sends XATTRS for request->node. The callback passes its result to dfs_files_xattrs_take. */
void dfs_files_xattrs_ask(struct files_request *request, const struct files_address *address,
                          void (*done)(struct files_call *call, const struct dfs_client_result *result));
/* Returns the attributes in the reply, which are empty after a failure. */
struct dfs_text dfs_files_xattrs_take(const struct files_request *request, const struct dfs_client_result *result);

/* Tries to cache those of request->node, and then calls request->go. A refusal is not passed on. */
void dfs_files_xattrs_fetch(struct files_request *request);

#endif
