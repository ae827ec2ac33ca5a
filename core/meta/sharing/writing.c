/*
 * writing.c - WRITING, whose announcements sessions/writers.h uses, and FINISH.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/parked.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/scope.h"

struct meta_intent meta_intent_writing(struct dfs_m_writing *body)
{
    return (struct meta_intent){.session = &body->session, .session_rule = META_SESSION_REQUIRED};
}

static struct meta_result announce(struct dfs_meta *meta, const struct meta_request *request, uint64_t entry)
{
    const struct meta_version *inode = meta_namespace_entry(meta->ns, entry);

    if (inode == NULL || !meta_claims_cover(meta, request->peer, 'w', inode))
        return meta_status(DFS_NOT_FOUND, NULL);
    if (request->session->writers_count >= META_SESSION_PINS_MAX)
        return meta_status(DFS_TOO_LARGE, "this client has too many open files; close some");
    meta_writers_add(meta->sessions, request->session, entry);
    return meta_status(DFS_OK, NULL);
}

struct meta_result meta_on_writing(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_writing *body)
{
    struct meta_writer *writer = meta_writers_after(meta->sessions, body->entry, body->session - 1);

    if (writer == NULL || writer->entry != body->entry || writer->session != body->session)
        return body->withdraws != 0 ? meta_status(DFS_OK, NULL) : announce(meta, request, body->entry);
    if (writer->recalled_at > writer->committed_at)
        meta_parked_wake(meta);
    if (body->withdraws != 0)
        meta_writers_remove(meta->sessions, writer);
    else if (body->serial == writer->recalled_at)
        writer->committed_at = writer->recalled_at;
    return meta_status(DFS_OK, NULL);
}

struct meta_intent meta_intent_finish(struct dfs_m_finish *body)
{
    return (struct meta_intent){
        .session = &body->session, .session_rule = META_SESSION_REQUIRED, .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_finish(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_finish *body)
{
    const struct meta_version *inode = meta_namespace_entry(meta->ns, body->entry);

    if (inode == NULL || !meta_claims_cover(meta, request->peer, 'w', inode))
        return meta_status(DFS_NOT_FOUND, NULL);
    const uint64_t writer = meta_completion_writer(meta, inode);

    if (writer == 0 || writer == body->session) {
        meta_append_group(meta);
        meta_completion_finish(meta, inode);
    }
    return meta_status(DFS_OK, NULL);
}
