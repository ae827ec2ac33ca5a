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
enum dfs_status request_handle(struct request *request);

/* Gets the current list from the leader. */
enum dfs_status request_refresh(struct request *request);

#define REQUEST_REFUSE(request, status, ...) (dfs_why_set(&(request)->why, __VA_ARGS__), (enum dfs_status)(status))

/* Adds the list of hosts to the reply, and what is wrong with each. */
enum dfs_status request_list(struct request *request);

/* admission.c */
/* Whether a host with this name, and the etcd release in the body, could become a control host. */
enum dfs_status request_check_newcomer(struct request *request, const char *name);
/* Creates a control token, and adds it to the reply under the host's name. */
enum dfs_status request_add_token(struct request *request, const char *name, uint64_t life_s);
enum dfs_status request_token(struct request *request);
enum dfs_status request_join(struct request *request);
/* NOT_FOUND: this host has no unused token for the name. */
enum dfs_status request_cancel_token(struct request *request, const char *name);

/* newcomer.c, for dfs join. All but the last need a host token (apps/common/control/host_token.h). */
enum dfs_status request_offer(struct request *request);
enum dfs_status request_admit(struct request *request);
enum dfs_status request_disk(struct request *request);
enum dfs_status request_gateway(struct request *request);
enum dfs_status request_progress(struct request *request);

#endif
