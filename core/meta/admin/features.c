/*
 * features.c - FEATURES.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/sessions/session.h"

#include <string.h>

struct meta_intent meta_intent_features(struct dfs_m_features *body)
{
    return (struct meta_intent){.is_admin = true,
                                .appends = body->enable != 0 ? META_APPENDS_ALWAYS : META_APPENDS_NOTHING};
}

static void list(const struct meta_old_clients *clients, struct dfs_w_old_client ret_listed[DFS_OLD_CLIENTS_MAX])
{
    for (uint32_t i = 0; i < clients->count; i++) {
        const struct meta_old_client *old = &clients->at[i];

        ret_listed[i] =
            (struct dfs_w_old_client){dfs_text_of(old->user), old->addr, old->version, old->seen_at / DFS_MILLISECONDS};
    }
}

struct meta_result meta_on_features(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_features *body)
{
    const struct meta_clients *clients = meta->clients;
    const uint32_t missing = body->enable & ~meta->records->features;
    struct dfs_w_old_client listed[DFS_OLD_CLIENTS_MAX];

    if ((body->enable & ~DFS_FEATURES_ALL) != 0)
        return meta_status(DFS_REFUSED, "unknown feature; upgrade the metadata servers");
    if ((missing & DFS_FEATURE_ACLS) != 0)
        return meta_status(DFS_REFUSED,
                           "ACLs begin by themselves once all metadata servers are upgraded; see dfs features");
    if ((missing & DFS_FEATURE_STREAM_PAIR) != 0) {
        meta_append_group(meta);
        meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | missing});
        meta_audit(meta, request->peer, "feature enabled", "stream", strlen("stream"));
    }
    list(&clients->without_acls, listed);
    return meta_answer(meta, request,
                       &(struct dfs_m_features_done){.features = meta->records->features,
                                                     .since_ms = clients->begun_wall / DFS_MILLISECONDS,
                                                     .more_mounts = clients->without_acls.has_more,
                                                     .mounts = listed,
                                                     .mounts_count = clients->without_acls.count});
}
