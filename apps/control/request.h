/* request.h - a CONTROL request, and its handlers. They run one at a time on the listener's thread, and may block. */
#ifndef DFS_APPS_CONTROL_REQUEST_H
#define DFS_APPS_CONTROL_REQUEST_H

#include "apps/common/control/call.h"

struct request {
    const struct control_local *local;
    const struct dfs_peer *peer;
    const char *from; /* the peer's address */
    const struct dfs_m_control *message;
    json_t *body;
    struct control_hosts hosts; /* the cached list, until request_refresh */
    json_t *reply;
    struct dfs_why why;
};

/* Authorizes and handles it. Fills in `reply`, or `why` on failure. */
enum dfs_status request_handle(struct request *request) DFS_MUST_CHECK;

/* Gets the current list from the leader. */
enum dfs_status request_refresh(struct request *request) DFS_MUST_CHECK;

#define REQUEST_REFUSE(request, status, ...) (dfs_why_set(&(request)->why, __VA_ARGS__), (enum dfs_status)(status))

/* admission.c */
enum dfs_status request_token(struct request *request) DFS_MUST_CHECK;
enum dfs_status request_join(struct request *request) DFS_MUST_CHECK;
/* NOT_FOUND: this host has no unused token for the name. */
enum dfs_status request_cancel_token(struct request *request, const char *name) DFS_MUST_CHECK;

#endif
