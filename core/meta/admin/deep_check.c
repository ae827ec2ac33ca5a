/* DEEP_CHECK: an operator has replicas read and compared (copies/deep.h). */
#include "core/meta/admin/fsck.h"
#include "core/meta/admit/admit.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/tree/view.h"

struct meta_intent meta_intent_deep_check(struct dfs_m_deep_check *body)
{
    if (body->action != DFS_DEEP_SELECT)
        return (struct meta_intent){.is_admin = true};
    return (struct meta_intent){
        .is_admin = true,
        .target = {
            .path = &body->prefix, .modes = "r", .is_prefix = true, .reach = META_REACH_TREE, .past = META_ALSO_PAST}};
}

static struct meta_result select_page(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_deep_check *body, struct meta_deep_check *check)
{
    const struct dfs_m_fsck files = {.prefix = body->prefix, .after = body->after};
    struct dfs_m_fsck_page page = {.more = 0};

    if (check->is_started)
        return meta_status(DFS_BAD_REQUEST, "this deep check has already started");
    if (check->selects_all || (body->prefix.count == 0 && request->view.tick == 0))
        meta_deep_select_all(meta, check);
    else if (!meta_fsck_page(meta, request, &files, check, &page))
        return meta_status(DFS_TOO_LARGE, META_VIEW_PATH_TOO_LONG);
    struct dfs_m_deep_checked reply = check->figures;

    reply.more = page.more;
    if (page.more != 0)
        reply.after = page.paths[page.paths_count - 1].path;
    return meta_answer(meta, request, &reply);
}

static struct meta_result run(struct dfs_meta *meta, struct meta_request *request, struct meta_deep_check *check)
{
    struct dfs_m_deep_checked reply = check->figures;

    /* Replicas that their servers have not reported yet would be left out. */
    check->is_started |= meta_nodes_have_reported(meta);
    if (!check->is_started) {
        meta_reply_retry(meta, request->peer, request->id, DFS_UNAVAILABLE,
                         "data servers are still joining, so their blocks are not known yet",
                         meta->config.heartbeat_interval_ns);
        return META_ANSWERED;
    }
    reply.more = !meta_deep_is_complete(check);
    if (reply.more != 0 && meta_park(meta, request->peer, request->id, DFS_NEVER, meta->now))
        return META_ANSWERED;
    return meta_answer(meta, request, &reply);
}

struct meta_result meta_on_deep_check(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_deep_check *body)
{
    struct meta_deep_check *check = meta_deep_check_use(meta, &body->check);

    if (body->action == DFS_DEEP_END) {
        meta_deep_check_free(meta, check);
        return meta_answer(meta, request, &(struct dfs_m_deep_checked){.more = 0});
    }
    if (check == NULL && (body->action != DFS_DEEP_SELECT || body->after.count > 0))
        return meta_status(DFS_UPLOAD_LOST, META_WORDS_CHECK_LOST);
    if (check == NULL && (check = meta_deep_check_new(meta, &body->check)) == NULL)
        return meta_status(DFS_REFUSED, "four deep checks are already running; wait until one has finished");
    return body->action == DFS_DEEP_SELECT ? select_page(meta, request, body, check) : run(meta, request, check);
}
