#include "apps/control/request.h"

#include "apps/common/control/host_token.h"

/* Agents change the list too, so a compare-and-swap may fail. */
#define ATTEMPTS 5

enum dfs_status request_reply(struct request *request, json_t *take_reply)
{
    (void)json_object_update_new(request->reply, take_reply);
    return DFS_OK;
}

enum dfs_status request_refresh(struct request *request)
{
    const struct control_hosts known = request->hosts;
    const enum dfs_status status = control_fetch_hosts(request->local, &request->hosts, &request->why);

    if (status == DFS_OK && control_hosts_are_outdated(&request->hosts, &known))
        return REQUEST_REFUSE(request, DFS_UNAVAILABLE, "the list of control hosts is being restored; try again");
    return status;
}

/* Senders ---------------------------------------------------------------------------------------------------------- */

bool request_is_from_metadata(const struct request *request)
{
    return request->peer->kind == DFS_PEER_NODE && request->peer->role == DFS_ROLE_META;
}

static struct dfs_id sender_id(const struct request *request)
{
    if (request_is_from_metadata(request))
        return request->peer->node;
    return control_id_of(request->peer->fingerprint, DFS_ROLE_AUTH);
}

/* Only a witness may use its self-signed certificate. */
bool request_find_sender(struct request *request)
{
    const struct dfs_id id = sender_id(request);
    const int at = control_find_node(&request->hosts, &id);

    request->sender = nullptr;
    if (at >= 0 && control_is(&request->hosts.at[at], DFS_HOST_WITNESS) != request_is_from_metadata(request))
        request->sender = &request->hosts.at[at];
    return request->sender != nullptr;
}

enum dfs_status request_confirm_sender(struct request *request)
{
    const struct dfs_id id = sender_id(request);
    const enum dfs_status status = request_refresh(request);

    if (status != DFS_OK)
        return status;
    if (control_is_revoked(&request->hosts, &id))
        return REQUEST_REFUSE(request, DFS_FENCED, "this control host was removed from the cluster");
    if (!request_find_sender(request))
        return REQUEST_REFUSE(request, DFS_DENIED, "only control hosts may send this request");
    return DFS_OK;
}

static enum dfs_status confirm_forwarder(struct request *request, const char *verb)
{
    const enum dfs_status status = request_confirm_sender(request);

    if (status != DFS_OK)
        return status;
    if (control_is(request->sender, DFS_HOST_WITNESS | CONTROL_HOST_LEAVING))
        return REQUEST_REFUSE(request, DFS_DENIED, "run this command on a control host that stays, and is no witness");
    if (control_find_flag(&request->hosts, DFS_HOST_PRIMARY) !=
        control_find_node(&request->hosts, &request->local->node))
        return REQUEST_REFUSE(request, DFS_UNAVAILABLE, "another host has just become the primary; retry");
    dfs_log(DFS_LOG_INFO, "audit", "command \"%s\" forwarded by %s", verb, request->sender->name);
    return DFS_OK;
}

static enum dfs_status confirm_token(struct request *request)
{
    if (host_token_find(request->local->directory, request->message->user, request->message->secret, &request->token))
        return request_refresh(request);
    dfs_log(DFS_LOG_WARNING, "audit", "join from %s refused: unknown or expired host token", request->from);
    return REQUEST_REFUSE(request, DFS_DENIED,
                          "the token has expired, or %s did not create it; get a new line with: dfs host token",
                          request->local->name);
}

static enum dfs_status authorize(struct request *request, enum request_senders senders, const char *verb)
{
    const bool is_own = request_is_from_metadata(request) && dfs_id_equal(&request->peer->node, &request->local->node);

    if (request->peer->kind == DFS_PEER_NONE || (senders == SENDERS_THIS_HOST && !is_own))
        return REQUEST_REFUSE(request, DFS_DENIED, "the certificate does not authorize this request");
    switch (senders) {
    case SENDERS_CONTROL_HOSTS:
        return request_confirm_sender(request);
    case SENDERS_FORWARDERS:
        return confirm_forwarder(request, verb);
    case SENDERS_HOST_TOKENS:
        return confirm_token(request);
    case SENDERS_THIS_HOST:
    case SENDERS_ANYONE:
        break;
    }
    return DFS_OK;
}

/* Dispatch --------------------------------------------------------------------------------------------------------- */

#define RECORD(...)
#define REQUEST(name, ...) \
    static enum dfs_status handle_##name(struct request *request, json_t *body) \
    { \
        CONTROL_SCOPED(name##_request) ask = control_read_##name##_request(json_incref(body)); \
        if (ask.is_malformed) \
            return REQUEST_REFUSE(request, DFS_BAD_REQUEST, \
                                  "a value of the request \"" #name "\" has the wrong type"); \
        return request_on_##name(request, &ask); \
    }
#include "apps/common/control/schema.def"

static const struct handler {
    const char *verb;
    enum request_senders senders;
    enum dfs_status (*handle)(struct request *request, json_t *body);
} handlers[] = {
#define RECORD(...)
#define REQUEST(name, senders, ...) {#name, SENDERS_##senders, handle_##name},
#include "apps/common/control/schema.def"
    {}};

enum dfs_status request_handle(struct request *request)
{
    const struct dfs_text json = request->message->json;
    CONTROL_SCOPED(envelope) envelope = control_read_envelope(json_loadb(json.at, json.count, 0, nullptr));
    const struct handler *handler = handlers;
    enum dfs_status status = DFS_PRECONDITION_FAILED;

    while (handler->verb != nullptr && strcmp(handler->verb, envelope.verb) != 0)
        handler++;
    if (handler->verb == nullptr)
        return REQUEST_REFUSE(request, DFS_BAD_REQUEST, "unknown request; upgrade dfs on this control host");
    for (int attempt = 0; attempt < ATTEMPTS && status == DFS_PRECONDITION_FAILED; attempt++) {
        control_cached_hosts(request->local->directory, &request->hosts);
        status = authorize(request, handler->senders, handler->verb);
        if (status == DFS_OK)
            status = handler->handle(request, envelope.source);
    }
    control_close_token(&request->token);
    return status;
}
