/*
 * PUT_ABORT: the client gives an upload up; what it has placed is removed.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/put.h"
#include "core/meta/copies/unfinished.h"

struct meta_intent meta_intent_put_abort(struct dfs_m_put_abort *body)
{
    (void)body;
    return (struct meta_intent){0}; /* the upload has the target */
}

struct meta_result meta_on_put_abort(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_put_abort *body)
{
    struct meta_upload *upload = meta_uploads_find(meta->uploads, &body->file);

    /* Gone already, committed or not: there is nothing to give up, and saying it twice is fine. But no late request may go on with it. */
    if (upload == NULL) {
        if (meta_unfinished_may_go_on(meta, &body->file))
            meta_outcome_refused(meta, &body->file, DFS_LEASE_EXPIRED);
        return meta_status(DFS_OK, NULL);
    }
    upload = meta_upload_of(meta, request->peer, request->id, &body->file, body->epoch);
    if (upload == NULL)
        return META_ANSWERED;
    meta_upload_end(meta, upload, false);
    return meta_status(DFS_OK, NULL);
}
