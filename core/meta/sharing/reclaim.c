/*
 * reclaim.c - SESSION_RECLAIM: a mount ends the session of its predecessor, once that has stopped renewing.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/sessions/session.h"

#include <string.h>

/* A mount with open files renews seven times in this period. It also outlasts the session's leases. */
#define SILENCE_NS (5 * DFS_SECONDS)
static_assert(SILENCE_NS > 2 * DFS_LEASE_NS, "a live mount could still trust its write leases");

/* After a failover, a live mount must first notice it and find the new leader. */
#define INHERITED_SILENCE_NS (15 * DFS_SECONDS)

/* The last RENEW of a dead mount may arrive this late. */
#define IN_FLIGHT_MS 1000

struct meta_intent meta_intent_session_reclaim(struct dfs_m_session_reclaim *body)
{
    (void)body;
    return (struct meta_intent){.appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_session_reclaim(struct dfs_meta *meta, struct meta_request *request,
                                           const struct dfs_m_session_reclaim *body)
{
    struct meta_session *session = meta_sessions_find(meta->sessions, body->session);
    struct dfs_m_session_reclaimed reply = {.retry_ms = 0};

    if (session == NULL)
        session = meta_session_heir(meta, request->peer, body->session);
    if (session == NULL)
        return meta_answer(meta, request, &reply);
    /* A new process may have a new certificate, so only the account counts. */
    if (!session->is_mount || strcmp(session->user, request->peer->claims.subject) != 0)
        return meta_denied(meta);
    const bool is_inherited = session->heard_at == 0;
    const dfs_duration_ns silent_ns = meta->fair - (is_inherited ? meta->clients->begun_at : session->heard_at);
    const dfs_duration_ns needed_ns = is_inherited ? INHERITED_SILENCE_NS : SILENCE_NS;

    if (!is_inherited && (meta->now - session->heard_mono) / DFS_MILLISECONDS + IN_FLIGHT_MS < body->dead_ms)
        return meta_status(DFS_REFUSED, "it is still in use, probably by the host that this one was cloned from");
    if (silent_ns < needed_ns) {
        reply.retry_ms = (uint32_t)((needed_ns - silent_ns) / DFS_MILLISECONDS + 1);
        reply.has_holds = meta_holds_of_session(meta->sessions, session->id, 0) != NULL;
    } else {
        meta_audit(meta, request->peer, "session ended", session->host, strlen(session->host));
        meta_session_end(meta, session, "session_reclaim");
    }
    return meta_answer(meta, request, &reply);
}
