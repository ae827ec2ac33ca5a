#include "core/meta/admit/admit.h"

#include "core/meta/access/hello.h"
#include "core/meta/admit/resolve.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/features.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"

/* Each stage returns false after it has answered or parked the request. */

static bool refuse(struct dfs_meta *meta, const struct meta_request *request, enum dfs_status status, const char *words)
{
    meta_reply_status(meta, request->peer, request->id, status, words);
    return false;
}

static bool finish(struct dfs_meta *meta, const struct meta_request *request, struct meta_result result)
{
    meta_finish(meta, request, &result);
    return false;
}

static bool has_file_id(const struct meta_target *target)
{
    return target->file != NULL && !dfs_id_is_zero(target->file);
}

static enum dfs_status find_session(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    DFS_ASSERT(intent->session != NULL || intent->session_rule == META_SESSION_CHECKED);
    if (intent->session == NULL || (*intent->session == 0 && intent->session_rule != META_SESSION_REQUIRED))
        return DFS_OK;
    const enum dfs_status status = meta_session_find(meta, request->peer, *intent->session, &request->session);

    if (status != DFS_SESSION_ENDED || intent->session_rule != META_SESSION_OPTIONAL)
        return status;
    *intent->session = 0;
    return DFS_OK;
}

static enum dfs_status find_targets(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (has_file_id(&intent->target)) {
        request->version = meta_namespace_file(meta->ns, intent->target.file);
        return request->version != NULL && request->version->path != 0 ? DFS_OK : DFS_NOT_FOUND;
    }
    if (intent->target.file != NULL && intent->target.path == NULL)
        return DFS_NOT_FOUND;
    const enum dfs_status status = meta_resolve(meta, request->peer, &intent->target);

    return status != DFS_OK ? status : meta_resolve(meta, request->peer, &intent->to);
}

/* Finds the session and the targets. A change that was made before they went is still answered as it was then. */
static bool resolve(struct dfs_meta *meta, struct meta_request *request)
{
    enum dfs_status status = find_session(meta, request);

    if (status == DFS_OK)
        status = find_targets(meta, request);
    if (status == DFS_OK)
        return true;
    if (request->earlier != NULL)
        return finish(meta, request, meta_status(request->earlier->status, NULL));
    if (request->intent.operation != NULL)
        meta_outcome_refused(meta, request->intent.operation, status, 0);
    if (status == DFS_DENIED)
        return refuse(meta, request, status, "the session belongs to another account or certificate");
    return refuse(meta, request, status, status == DFS_TOO_LARGE ? "a path must not exceed 1024 bytes" : NULL);
}

static bool is_allowed(const struct dfs_meta *meta, const struct meta_request *request,
                       const struct meta_target *target)
{
    if (has_file_id(target))
        return meta_claims_name(meta, request->peer, target->modes, request->version) != NULL;
    if (target->path == NULL)
        return true;
    const struct dfs_text path = target->is_prefix ? meta_folder_of(*target->path) : *target->path;

    DFS_ASSERT(target->modes != NULL && (!target->changes || strchr(target->modes, 'w') != NULL));
    return meta_scope_allows(request->peer, target->modes, path) ||
           (target->may_pass && dfs_scope_leads_through(request->peer->claims.scope, path.at, path.count));
}

static bool check_scope(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (request->peer->kind == META_PEER_STANDBY) /* its certificate authorizes the rows with DFS_FROM_STANDBY */
        return true;
    if ((!intent->is_admin || meta_scope_allows(request->peer, "a", dfs_text_of(""))) &&
        is_allowed(meta, request, &intent->target) && is_allowed(meta, request, &intent->to))
        return true;
    return refuse(meta, request, meta_denied(meta).status, NULL);
}

static bool replay(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_target *shown = request->intent.to.is_in_reply ? &request->intent.to : &request->intent.target;
    struct meta_result result = {.status = request->earlier->status, .version = request->earlier->version};

    if (shown->is_in_reply && result.status == DFS_OK)
        result.found = meta_find_for(meta, 0, 0, *shown->path, shown->kind);
    return finish(meta, request, result);
}

static bool check_journal(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (intent->appends == META_APPENDS_ALWAYS && meta_change_must_wait(meta, request->peer, request->id))
        return false;
    return intent->format == 0 || meta_format_is_readable(meta, intent->format) ||
           refuse(meta, request, DFS_REFUSED,
                  "a standby metadata server is too old for this client; upgrade that standby, "
                  "or remove it with dfs node forget");
}

/* `until` 0: there is nothing to wait for. `words` answer a request that has waited long enough. */
static bool wait_until(struct dfs_meta *meta, const struct meta_request *request, dfs_time_ns until, const char *words)
{
    if (until != 0 && !meta_park(meta, request->peer, request->id, until, meta->now))
        return refuse(meta, request, DFS_UNAVAILABLE, words);
    return until == 0;
}

static bool recall_for_read(struct dfs_meta *meta, const struct meta_request *request, uint64_t session,
                            const struct meta_target *target)
{
    if (target->path == NULL || target->changes || has_file_id(target) ||
        (target->reach == META_REACH_INODE && target->at != NULL && *target->at != 0))
        return true;
    return wait_until(meta, request, meta_recall_for_read(meta, session, target),
                      "a mount with --write-behind has not stored its changes to this directory yet; if its host is "
                      "down, wait 60 s or end its session (see dfs sessions)");
}

static struct dfs_text changed_path(const struct meta_target *target)
{
    return target->changes ? *target->path : (struct dfs_text){.count = 0};
}

static bool recall_leases(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;
    const uint64_t session = intent->session != NULL ? *intent->session : 0;

    if (!recall_for_read(meta, request, session, &intent->target) ||
        !recall_for_read(meta, request, session, &intent->to))
        return false;
    if (!intent->target.changes && !intent->to.changes)
        return true;
    return wait_until(meta, request,
                      meta_recall_for_change(meta, session, changed_path(&intent->target), changed_path(&intent->to)),
                      "cannot change this directory yet, because a mount still has it cached; try again in 2 s");
}

static bool check_new_name(struct dfs_meta *meta, const struct meta_request *request, const struct meta_target *target,
                           const char *invalid)
{
    if (!target->adds_name)
        return true;
    const struct dfs_text path = *target->path;

    if (!meta_path_is_valid(path.at, path.count))
        return finish(meta, request, meta_status(DFS_BAD_REQUEST, invalid));
    /* A file reuses the name of the one that it replaces. */
    if (meta_paths_are_full(&meta->ns->paths) &&
        (target->kind != DFS_KIND_FILE || meta_namespace_path(meta->ns, path.at, path.count) == NULL))
        return finish(meta, request, meta_status(DFS_NO_SPACE, META_PATHS_FULL));
    return true;
}

bool meta_admit(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (request->peer->kind != META_PEER_STANDBY && !meta_claims_hold(meta, request->peer, request->id))
        return false;
    request->earlier = intent->operation != NULL ? meta_outcomes_find(meta->outcomes, intent->operation) : NULL;
    if (!resolve(meta, request) || !check_scope(meta, request))
        return false;
    if (request->earlier != NULL)
        return intent->answers_retry || replay(meta, request);
    return check_journal(meta, request) && recall_leases(meta, request) &&
           check_new_name(meta, request, &intent->target,
                          "invalid path: it must be UTF-8 without control characters, and no name in it may be "
                          "empty, \".\" or \"..\"") &&
           check_new_name(meta, request, &intent->to, "invalid destination path");
}

bool meta_admit_again(struct dfs_meta *meta, struct meta_request *request, const struct meta_intent *intent)
{
    DFS_ASSERT(intent->target.file == NULL && !intent->target.adds_name);
    request->intent = *intent;
    return check_scope(meta, request) && check_journal(meta, request) && recall_leases(meta, request);
}
