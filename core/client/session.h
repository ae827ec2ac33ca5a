/*
 * session.h - the connection to metadata, and the requests on it.
 *
 * A request belongs to a command. The session sends it over every new connection until it is answered, so a command sees no broken connections, only
 * its own time-out. While metadata answers UNAVAILABLE, the session asks again with back-off.
 *
 * With several metadata servers it goes on to the next one when one of them is away, silent or a standby. There is one connection at a time, and a server gets
 * requests only after it has shown that it leads: one that has been left must not get what the next one is asked.
 */
#ifndef DFS_CORE_CLIENT_SESSION_H
#define DFS_CORE_CLIENT_SESSION_H

#include "core/base/gate.h"
#include "core/client/cause.h"
#include "core/client/identity.h"
#include "core/wire/discovery.h"
#include "core/wire/finder.h"

#define CLIENT_SESSION_PHASES(X) X(IDLE) X(CONNECTING) X(OPEN) X(WAITING)

enum client_session_phase {
#define X(name) CLIENT_SESSION_##name,
    CLIENT_SESSION_PHASES(X)
#undef X
        CLIENT_SESSION_PHASE_COUNT
};

struct client_session {
    const struct dfs_env *env;
    const struct dfs_client_config *config;
    struct client_clock *clock;
    struct dfs_links *links;
    struct client_identity *identity;
    /* Is offered each PUT_PLAN that no request waits for. false: the upload is aborted. */
    bool (*accepts_plan)(struct client_session *session, const struct dfs_incoming *in);

    enum client_session_phase phase;
    struct dfs_link link;
    struct dfs_finder finder; /* the metadata server that is asked */
    struct dfs_discovery discovery;
    struct client_cause cause; /* why those of this round do not serve */
    bool goes_on;              /* it does not serve: the next connection goes to another one, at once */
    uint32_t silences;         /* how often it was left because it was silent, since one answered quickly */
    uint32_t wrong_hosts;      /* servers in a row whose certificate was refused */
    struct dfs_list requests;  /* in the order in which they became ready to be sent: so a large one gets its turn */
    uint32_t window;           /* weight of the requests on the connection */
    uint32_t unsent;           /* requests that are neither on the connection nor waiting for their time */
    struct client_timer timer; /* CONNECTING: timeout; WAITING: back-off; OPEN: idle */
    uint32_t hello;            /* request id of HELLO; 0: answered */
    uint16_t version;          /* of the protocol, as last agreed with metadata; 0: none was */
    uint64_t serial;           /* of the token that this connection showed */
    uint32_t tries;            /* connections since the last answer */
    uint64_t refresh;          /* of the token, for which the next HELLO waits; 0: none */
    dfs_time_ns retry_at;      /* a server that refused HELLO has asked to wait until then */
    dfs_time_ns heard_at;
    bool is_receiving;                /* a message is being handled: the link must stay open until that is done */
    bool reset_due;                   /* then it is closed */
    bool reached;                     /* metadata has answered once */
    char trouble[CLIENT_WORDS_BYTES]; /* why it has not; "": nothing is known yet */
};

/* A request takes one more unit of the session's window for each so many bytes. A full window therefore fits into the
 * send queue, even if the server reads nothing. */
#define CLIENT_WEIGHT_BYTES 2048
static_assert(DFS_CLIENT_MOST_session_window * CLIENT_WEIGHT_BYTES + DFS_FRAME_BODY_BYTES_MAX <
                  DFS_SEND_QUEUE_BYTES_MAX,
              "the window, and the request that exceeds it");

struct client_request {
    struct dfs_list link; /* session->requests; unlinked: not running */
    struct client_session *session;
    struct client_command *command;
    uint32_t id;               /* on the present connection; 0: not sent on it */
    uint32_t weight;           /* of the session's window, while it is on the connection */
    struct client_timer timer; /* sent: silence of metadata; waiting: when to send it (again) */
    dfs_time_ns sent_at;
    bool waiting;
    uint32_t tries;
    uint64_t refresh; /* of the token, for which it waits since metadata called the token expired; 0: none */
    void (*send)(struct client_request *request); /* makes the message and calls dfs_client_request_send */
    /* The request has ended, and may be started again. `in` is valid during the call. May free the request. */
    void (*answered)(struct client_request *request, const struct dfs_incoming *in);
};

/* The caller owns all arguments, and keeps them until the session is closed. */
void dfs_client_session_init(struct client_session *session, const struct dfs_env *env,
                             const struct dfs_client_config *config, struct client_clock *clock,
                             struct dfs_links *links, struct client_identity *identity);
void dfs_client_session_close(struct client_session *session); /* after all requests */
void dfs_client_session_on_event(struct client_session *session, const struct dfs_event *event);

/* The token has changed, or a login was given up: connects if requests wait for that; closes an idle connection that showed another token. */
void dfs_client_session_kick(struct client_session *session);
void dfs_client_session_reset(struct client_session *session);      /* connects anew, at once, with the present token */
void dfs_client_session_disconnect(struct client_session *session); /* requests stay, and lead to a new connection */

/* Sends a message that needs no answer. It is lost when there is no connection. */
void dfs_client_session_notify(struct client_session *session, uint32_t number, const void *message);

void dfs_client_request_init(struct client_request *request, struct client_session *session,
                             struct client_command *command, void (*send)(struct client_request *),
                             void (*answered)(struct client_request *, const struct dfs_incoming *));
void dfs_client_request_start(struct client_request *request); /* harmless when it is running */
void dfs_client_request_start_after(struct client_request *request, dfs_duration_ns wait_ns);
/* In `send` only. */
void dfs_client_request_send(struct client_request *request, uint32_t number, const void *message);
void dfs_client_request_stop(struct client_request *request); /* no answer will come; harmless when it is not running */
/* Makes the server that the request waits for the error of its command, unless a failure is known that says more. */
void dfs_client_request_note_wait(struct client_request *request);
static inline bool dfs_client_request_is_running(const struct client_request *request)
{
    return dfs_list_linked(&request->link);
}

extern const struct dfs_gate dfs_client_session_gate;

#endif
