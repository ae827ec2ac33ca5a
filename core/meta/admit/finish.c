#include "core/meta/admit/finish.h"

#include "core/meta/access/audit.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/session.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/scope.h"
#include "core/wire/object_version.h"

struct meta_result meta_denied(struct dfs_meta *meta)
{
    meta->counters.denied++;
    return meta_status(DFS_DENIED, NULL);
}

struct meta_result meta_answer(struct dfs_meta *meta, const struct meta_request *request, const void *reply)
{
    meta_reply(meta, request->peer, request->id, request->reply, reply);
    return META_ANSWERED;
}

void meta_change_outcome(struct dfs_meta *meta, const struct dfs_id *operation, uint64_t version)
{
    const struct meta_r_outcome outcome = {.operation = *operation, .status = DFS_OK, .version = version};

    meta_append(meta, META_RECORD_OUTCOME, &outcome);
}

void meta_outcome_refused(struct dfs_meta *meta, const struct dfs_id *operation, enum dfs_status status)
{
    meta_outcomes_add(meta->outcomes, &(struct meta_outcome){.operation = *operation, .status = (uint8_t)status});
}

static void send_made(struct dfs_meta *meta, const struct meta_request *request, const struct meta_result *result,
                      struct dfs_text words)
{
    const struct meta_version *left = result->unlinked != 0 ? meta_namespace_entry(meta->ns, result->unlinked) : NULL;
    struct dfs_m_made made = {.status = (uint8_t)result->status,
                              .words = words,
                              .reason = meta_reason_of(result->status, result->words),
                              .lease = result->lease,
                              .unlinked = result->unlinked,
                              .names_left = left != NULL ? (uint16_t)meta_inode_names(meta->ns, left) : 0,
                              .touched_ns = result->has_touched ? meta->wall : 0,
                              .object_version = (result->version & DFS_OBJECT_VERSIONED) != 0 ? result->version : 0};

    meta_session_note_version(meta, request->session, left); /* the mount may have it open */
    if (meta_found_is_any(&result->found)) {
        meta_item_of(meta, request->peer, &result->found, &made.item);
        made.state = meta_state_of_found(meta, &result->found);
    }
    /* The target is the content of a link, and a change needs only write access. */
    if (made.item.target.count > 0 && !meta_claims_cover(meta, request->peer, 'r', result->found.version))
        made.item.target = dfs_text_of("");
    (void)meta_answer(meta, request, &made);
}

static void send_changed(struct dfs_meta *meta, const struct meta_request *request, const struct meta_result *result,
                         struct dfs_text words)
{
    const struct dfs_m_changed changed = {.is_extended = !dfs_previous_lacks_reasons(request->peer->version),
                                          .status = (uint8_t)result->status,
                                          .version = result->version,
                                          .words = words,
                                          .reason = meta_reason_of(result->status, result->words)};

    (void)meta_answer(meta, request, &changed);
}

static void record(struct dfs_meta *meta, const struct meta_request *request, const struct meta_result *result)
{
    const struct dfs_id *operation = request->intent.operation;
    const bool has_words = result->words != nullptr;

    DFS_ASSERT(!result->is_applied || (result->status == DFS_OK && request->earlier == NULL));
    if (operation == NULL || request->earlier != NULL)
        return;
    if (result->is_applied)
        meta_append(meta, META_RECORD_OUTCOME,
                    &(struct meta_r_outcome){
                        .operation = *operation, .version = result->version, .replicas_durable = has_words});
    else if (result->status != DFS_UNAVAILABLE) /* which the client retries */
        meta_outcomes_add(meta->outcomes, &(struct meta_outcome){.operation = *operation,
                                                                 .status = (uint8_t)result->status,
                                                                 .version = result->version,
                                                                 .has_words = has_words});
    meta->counters.changes += result->is_applied;
}

void meta_finish(struct dfs_meta *meta, const struct meta_request *request, const struct meta_result *result)
{
    if (result->is_answered)
        return;
    const struct dfs_text words = dfs_text_of(result->words != NULL ? result->words : dfs_status_words(result->status));

    if (result->audit != NULL)
        meta_audit(meta, request->peer, result->audit, request->intent.target.path->at,
                   request->intent.target.path->count);
    record(meta, request, result);
    if (request->reply == DFS_MSG_MADE)
        send_made(meta, request, result, words);
    else if (request->reply == DFS_MSG_CHANGED)
        send_changed(meta, request, result, words);
    else
        meta_reply_status(meta, request->peer, request->id, result->status, result->words);
}
