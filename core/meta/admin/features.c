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
    if (body->enable == 0)
        return (struct meta_intent){.is_admin = true};
    return (struct meta_intent){.is_admin = true, .appends = META_APPENDS_ALWAYS, .format = META_FORMAT_SESSIONS};
}

struct meta_result meta_on_features(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_features *body)
{
    const struct meta_clients *clients = meta->clients;
    struct dfs_w_old_client listed[DFS_OLD_CLIENTS_MAX];

    if ((body->enable & ~DFS_FEATURES_ALL) != 0)
        return meta_status(DFS_REFUSED, "unknown feature; upgrade the metadata servers");
    if ((body->enable & ~meta->records->features) != 0) {
        meta_append_group(meta);
        meta_append_format(meta, META_FORMAT_SESSIONS);
        meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | body->enable});
        meta_audit(meta, request->peer, "feature enabled", "extents", strlen("extents"));
    }
    for (uint32_t i = 0; i < clients->old_count; i++) {
        const struct meta_old_client *old = &clients->old[i];

        listed[i] =
            (struct dfs_w_old_client){dfs_text_of(old->user), old->addr, old->version, old->seen_at / DFS_MILLISECONDS};
    }
    return meta_answer(meta, request,
                       &(struct dfs_m_features_done){.features = meta->records->features,
                                                     .since_ms = clients->begun_wall / DFS_MILLISECONDS,
                                                     .more = clients->has_more_old,
                                                     .clients = listed,
                                                     .clients_count = clients->old_count});
}
