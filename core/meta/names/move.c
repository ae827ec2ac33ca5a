/*
 * MOVE: a file gets another path, at once; what was there goes to the trash.
 */
#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/tree/links.h"
#include "core/meta/content/quota.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/server/handlers.h"

void meta_on_move(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_move *body)
{
    struct meta_version *source;
    struct meta_version *target;
    uint64_t number;

    if (!meta_claims_allow(meta, peer, request, 'w', body->to_path.at, body->to_path.count))
        return;
    if (meta_change_answered(meta, peer, request, &body->operation) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.path = body->path, .to_path = body->to_path}))
        return;
    if (!meta_path_is_valid(body->to_path.at, body->to_path.count)) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_BAD_REQUEST, 0, "invalid destination path");
        return;
    }
    source = meta_namespace_current(meta->ns, body->path.at, body->path.count);
    target = meta_namespace_current(meta->ns, body->to_path.at, body->to_path.count);
    if (!meta_version_is_public(source)) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_NOT_FOUND, 0, NULL);
        return;
    }
    if (meta_paths_are_full(&meta->ns->paths)) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_NO_SPACE, 0, META_PATHS_FULL);
        return;
    }
    if (target != NULL && body->precondition == DFS_IF_ABSENT) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_EXISTS, target->version,
                            "a file already exists at the destination");
        return;
    }
    if (source == target) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_OK, source->version, NULL);
        return;
    }
    const char *forbidden = meta_claims_forbid_move(meta, peer, body->path, body->to_path, false);
    const struct meta_renaming move = {body->path, body->to_path, {.version = source}, {.version = target}, false};
    const enum dfs_status status = forbidden != NULL ? DFS_DENIED : meta_quota_move(meta, peer, &move, &forbidden);

    if (status != DFS_OK) {
        meta_change_refused(meta, peer, request, &body->operation, status, 0, forbidden);
        return;
    }
    meta_audit(meta, peer, "file renamed", body->path.at, body->path.count);
    number = meta_version_move(meta, source, target, body->path, body->to_path);
    meta_change_outcome(meta, &body->operation, number);
    meta_changed_send(meta, peer, request, DFS_OK, number, NULL);
}
