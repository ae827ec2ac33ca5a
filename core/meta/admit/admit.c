#include "core/meta/admit/admit.h"

#include "core/meta/access/hello.h"
#include "core/meta/admit/resolve.h"
#include "core/meta/admit/versioned.h"
#include "core/meta/failover/writable.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/mounts.h"
#include "core/meta/sessions/readers.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/sessions/writers.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/history_change.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/save.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#define QUEUE_WORDS "waiting for a mount with --write-behind to store its changes"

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

    if (status == DFS_OK && request->session->is_mount)
        meta_mounts_note(request->peer);
    if (status != DFS_SESSION_ENDED || intent->session_rule != META_SESSION_OPTIONAL)
        return status;
    *intent->session = 0;
    return DFS_OK;
}

/* No request but a read can name such an entry. */
static bool is_in_snapshot(const struct meta_target *target)
{
    return target->at != NULL && dfs_entry_is_past(*target->at);
}

/* For those who cannot read the snapshots that keep it, a version has expired. */
static bool exists_for(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version)
{
    return version->path != 0 &&
           (!meta_version_is_retained(meta->ns, version) || meta_claims_may_read(meta, peer, version));
}

static enum dfs_status find_targets(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (has_file_id(&intent->target)) {
        request->version = meta_namespace_file(meta->ns, intent->target.file);
        return request->version != NULL && exists_for(meta, request->peer, request->version) ? DFS_OK : DFS_NOT_FOUND;
    }
    if (intent->target.file != NULL && intent->target.path == NULL)
        return DFS_NOT_FOUND;
    if (intent->target.past != META_LIVE_ONLY && intent->target.path != NULL)
        return meta_resolve_past(meta, request);
    if (is_in_snapshot(&intent->target) || is_in_snapshot(&intent->to))
        return DFS_READ_ONLY;
    const enum dfs_status status = meta_resolve(meta, request->peer, &intent->target);

    return status != DFS_OK ? status : meta_resolve(meta, request->peer, &intent->to);
}

static bool refuse_read_only(struct dfs_meta *meta, const struct meta_request *request, const char *words)
{
    return finish(meta, request, meta_status(DFS_READ_ONLY, words));
}

/* An outcome does not keep the words of its reply. These take their place, so that a retry gets the same reason. */
static const char *words_again(const struct meta_outcome *earlier)
{
    if (earlier->has_words == 0)
        return nullptr;
    if (earlier->status == DFS_OK)
        return "done, but the text of a warning was lost with the first reply; check the result";
    return dfs_status_words(earlier->status);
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
        return finish(meta, request, meta_status(request->earlier->status, words_again(request->earlier)));
    if (status == DFS_READ_ONLY)
        return refuse_read_only(meta, request, DFS_READ_ONLY_WORDS);
    if (request->intent.operation != NULL)
        meta_outcome_refused(meta, request->intent.operation, status);
    if (status == DFS_DENIED)
        return refuse(meta, request, status, "the session belongs to another account or certificate");
    return refuse(meta, request, status, status == DFS_TOO_LARGE ? "a path must not exceed 1024 bytes" : NULL);
}

static bool is_allowed(const struct dfs_meta *meta, const struct meta_request *request,
                       const struct meta_target *target)
{
    if (has_file_id(target)) {
        DFS_ASSERT(strcmp(target->modes, "r") == 0);
        return meta_claims_may_read(meta, request->peer, request->version);
    }
    if (target->path == NULL)
        return true;
    const struct dfs_text path = target->is_prefix ? meta_folder_of(*target->path) : *target->path;

    DFS_ASSERT(target->modes != NULL && (!target->changes || strchr(target->modes, 'w') != NULL));
    return meta_scope_allows(request->peer, target->modes, path) ||
           (target->admits_writers && meta_scope_allows(request->peer, "w", path)) ||
           (target->may_pass && dfs_scope_leads_through(request->peer->claims.scope, path.at, path.count));
}

static bool may_require(const struct meta_request *request)
{
    const struct dfs_text required = request->intent.required;
    const struct dfs_text directory = meta_folder_of(required);

    if (directory.count == 0)
        return true;
    const struct dfs_text path = *request->intent.target.path;

    return (directory.count < required.count && path.count > required.count &&
            memcmp(path.at, required.at, required.count) == 0) ||
           meta_scope_allows(request->peer, "r", directory);
}

static bool check_scope(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (request->peer->kind == META_PEER_STANDBY) /* its certificate authorizes the rows with DFS_FROM_STANDBY */
        return true;
    if ((!intent->is_admin || meta_scope_allows(request->peer, "a", dfs_text_of(""))) &&
        is_allowed(meta, request, &intent->target) && is_allowed(meta, request, &intent->to) && may_require(request))
        return true;
    return refuse(meta, request, meta_denied(meta).status, NULL);
}

static bool replay(struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_target *shown = request->intent.to.is_in_reply ? &request->intent.to : &request->intent.target;
    struct meta_result result = {.status = request->earlier->status, .version = request->earlier->version};

    result.words = words_again(request->earlier);
    if (shown->is_in_reply && result.status == DFS_OK)
        result.found = meta_find_for(meta, 0, 0, *shown->path, shown->kind);
    return finish(meta, request, result);
}

static bool check_journal(struct dfs_meta *meta, const struct meta_request *request)
{
    return request->intent.appends != META_APPENDS_ALWAYS || !meta_change_must_wait(meta, request->peer, request->id);
}

/* `until` 0: there is nothing to wait for. `words` answer a request that has waited long enough. */
static bool wait_until(struct dfs_meta *meta, const struct meta_request *request, dfs_time_ns until, const char *words)
{
    if (until != 0 && !meta_park(meta, request->peer, request->id, until, meta->now))
        return refuse(meta, request, DFS_UNAVAILABLE, words);
    return until == 0;
}

static bool recall_for_snapshot(struct dfs_meta *meta, struct meta_request *request)
{
    const dfs_time_ns until = meta_snapshot_recall(meta, *request->intent.target.path);

    request->has_given_up = until != 0 && meta_snapshot_has_waited(meta, request->intent.operation);
    return request->has_given_up || wait_until(meta, request, until, QUEUE_WORDS);
}

static bool recall_for_read(struct dfs_meta *meta, struct meta_request *request, uint64_t session,
                            const struct meta_target *target)
{
    if (target->reach == META_REACH_SNAPSHOT)
        return recall_for_snapshot(meta, request);
    if (target->path == NULL || target->changes || has_file_id(target) || request->view.tick != 0 ||
        (target->reach == META_REACH_INODE && target->at != NULL && *target->at != 0))
        return true;
    /* A request that journals, such as the reservation of a name, could conflict with the holder's queue. */
    const bool is_patient = request->intent.appends == META_APPENDS_ALWAYS || target->adds_name;

    return wait_until(meta, request, meta_recall_for_read(meta, session, target, is_patient),
                      "a mount with --write-behind has not stored its changes to this directory yet; see dfs sessions");
}

static struct dfs_text changed_path(const struct meta_target *target)
{
    return target->changes ? *target->path : (struct dfs_text){.count = 0};
}

static bool recall_leases(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;
    const uint64_t session = intent->session != NULL ? *intent->session : 0;
    struct dfs_text required = meta_folder_of(intent->required);

    if (required.count > 0 && !recall_for_read(meta, request, session, &(struct meta_target){.path = &required}))
        return false;
    if (!recall_for_read(meta, request, session, &intent->target) ||
        !recall_for_read(meta, request, session, &intent->to))
        return false;
    if (intent->limited.count > 0 &&
        !wait_until(meta, request, meta_recall_for_account(meta, intent->limited), QUEUE_WORDS))
        return false;
    if (!intent->target.changes && !intent->to.changes)
        return true;
    return wait_until(meta, request,
                      meta_recall_for_change(meta, session, changed_path(&intent->target), changed_path(&intent->to)),
                      "cannot change this directory yet, because a mount still has it cached; try again in 2 s") &&
           wait_until(meta, request, meta_writers_recall(meta, request),
                      "another host is storing its writes to this file; try again in 5 s");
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

static bool check_writable(struct dfs_meta *meta, const struct meta_request *request)
{
    if (meta_target_is_read_only(meta, &request->intent.target) || meta_target_is_read_only(meta, &request->intent.to))
        return refuse_read_only(meta, request, DFS_READ_ONLY_WORDS);
    return !meta_bypasses_versioning(meta, request) || refuse_read_only(meta, request, META_VERSIONED_WORDS);
}

static bool save(struct dfs_meta *meta, const struct meta_target *target, uint32_t *budget)
{
    return !(target->changes || target->touches) || meta_save(meta, *target->path, budget);
}

/* Nothing waits after this, so that no snapshot can be taken between the rows and the change. */
static bool save_rows(struct dfs_meta *meta, const struct meta_request *request)
{
    uint32_t budget = meta->config.bounds.looks;

    return (save(meta, &request->intent.target, &budget) && save(meta, &request->intent.to, &budget)) ||
           wait_until(meta, request, meta->now, "saving the file's other names for a snapshot; try again");
}

/* The paths in a bucket's history need no scope of their own, but mounts and snapshots may have them too. */
static bool plan_history(struct dfs_meta *meta, struct meta_request *request)
{
    struct meta_history_plan *plan = request->history = meta_history_plan(meta, &request->intent);

    if (plan == NULL)
        return true;
    if (plan->status != DFS_OK)
        return finish(meta, request, meta_status(plan->status, plan->words));
    struct dfs_text *const paths[] = {&plan->kept.path, &plan->named.path, &plan->revived.path, &plan->added.path};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        struct meta_request derived = *request;

        derived.intent = (struct meta_intent){.appends = META_APPENDS_ALWAYS,
                                              .target = {.path = paths[i], .modes = "w", .changes = true}};
        if (paths[i]->count > 0 && !(recall_leases(meta, &derived) && save_rows(meta, &derived)))
            return false;
    }
    return true;
}

static bool note_reader(const struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_target *const targets[] = {&request->intent.target, &request->intent.to};

    for (size_t i = 0; i < 2 && request->view.tick == 0; i++) {
        if (targets[i]->path != NULL && !has_file_id(targets[i]) && targets[i]->modes[0] != '\0')
            meta_readers_note_target(meta, meta_peer_name_of(request->peer), targets[i]);
    }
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
    return check_writable(meta, request) && check_journal(meta, request) && recall_leases(meta, request) &&
           check_new_name(meta, request, &intent->target,
                          "invalid path: it must be UTF-8 without control characters, and no name in it may be "
                          "empty, \".\" or \"..\"") &&
           check_new_name(meta, request, &intent->to, "invalid destination path") && plan_history(meta, request) &&
           save_rows(meta, request) && note_reader(meta, request);
}

bool meta_admit_again(struct dfs_meta *meta, struct meta_request *request, const struct meta_intent *intent)
{
    DFS_ASSERT(intent->target.file == NULL && !intent->target.adds_name);
    request->intent = *intent;
    return check_scope(meta, request) && check_writable(meta, request) && check_journal(meta, request) &&
           recall_leases(meta, request) && plan_history(meta, request) && save_rows(meta, request) &&
           note_reader(meta, request);
}
