/* request.h - a CONTROL request, and its handlers. They run one at a time on the listener's thread, and may block. */
#ifndef DFS_APPS_CONTROL_REQUEST_H
#define DFS_APPS_CONTROL_REQUEST_H

#include "apps/common/control/call.h"

/* The second column of a REQUEST in schema.def. request_handle refuses all other senders. */
enum request_senders : uint8_t {
    SENDERS_THIS_HOST,     /* a command with this host's metadata key */
    SENDERS_CONTROL_HOSTS, /* by the leader's list; also witnesses */
    SENDERS_FORWARDERS,    /* those that stay and are no witnesses, while this host runs the primary auth server */
    SENDERS_HOST_TOKENS,   /* any sender with a host token that was created here */
    SENDERS_ANYONE         /* the handler checks the sender itself */
};

struct request {
    const struct control_local *local;
    const struct dfs_peer *peer;
    struct dfs_addr addr; /* the peer's */
    const char *from;     /* the same as text */
    const struct dfs_m_control *message;
    struct control_hosts hosts;  /* the leader's list once a sender is confirmed, or after request_refresh */
    struct control_host *sender; /* in `hosts`, for CONTROL_HOSTS and FORWARDERS */
    struct control_token token;  /* for HOST_TOKENS */
    json_t *reply;
    struct dfs_why why;
};

/* The handlers. One that returns PRECONDITION_FAILED is run again, with a newer list. */
#define RECORD(...)
#define REQUEST(name, ...) \
    enum dfs_status request_on_##name(struct request *request, const struct control_##name##_request *ask);
#include "apps/common/control/schema.def"

/* A handler returns one of these, or DFS_OK if its reply has no fields. The last argument points to the reply. */
#define REQUEST_REPLY(request, name, ...) request_reply(request, control_write_##name##_reply(__VA_ARGS__))
#define REQUEST_REFUSE(request, status, ...) (dfs_why_set(&(request)->why, __VA_ARGS__), (enum dfs_status)(status))
enum dfs_status request_reply(struct request *request, json_t *take_reply);

/* Authorizes and handles it. Fills in `reply`, or `why` on failure. */
enum dfs_status request_handle(struct request *request);

/* Gets the current list from the leader. */
enum dfs_status request_refresh(struct request *request);

bool request_is_from_metadata(const struct request *request);
/* Sets `sender` from the list at hand. false: the sender is not in it. */
bool request_find_sender(struct request *request);
/* The same with the leader's list, because the sender may just have joined or been removed. */
enum dfs_status request_confirm_sender(struct request *request);

/* peers.c: the fields `primary` and `accounts` of this host. */
struct control_state_reply request_auth_state(const struct control_local *local);

/* roster.c: the list of hosts, and what is wrong with each. The result is CONTROL_SCOPED. */
struct control_list_reply request_survey(struct request *request);

/* admission.c */
/* Whether a host with this name and release of etcd could become a control host. */
enum dfs_status request_check_newcomer(struct request *request, const char *name, const char *etcd);
/* Creates control tokens, and replies with them. */
enum dfs_status request_add_tokens(struct request *request, const struct control_token_request *ask);
/* NOT_FOUND: this host has no unused token for the name. */
enum dfs_status request_cancel_token(struct request *request, const char *name);

#endif
