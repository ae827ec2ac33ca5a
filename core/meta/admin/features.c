/*
 * features.c - FEATURES.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/sessions/session.h"
#include "core/meta/copies/packing.h"
#include "core/meta/nodes/table.h"

#include <string.h>

static uint32_t with_implied(uint32_t features)
{
    features |= (features & DFS_FEATURE_STREAM_PAIR) != 0 ? DFS_FEATURE_STREAM : 0;
    features |= (features & (DFS_FEATURE_STREAM | DFS_FEATURE_ERASURE)) != 0 ? DFS_FEATURE_FORMAT_8 : 0;
    features |= (features & (DFS_FEATURE_PACKS | DFS_FEATURE_FORMAT_8)) != 0 ? DFS_FEATURE_FORMAT_7 : 0;
    return features | ((features & DFS_FEATURE_SNAPSHOTS) != 0 ? DFS_FEATURE_EXTENTS : 0);
}

static uint32_t format_of(uint32_t features)
{
    if ((features & DFS_FEATURE_FORMAT_8) != 0)
        return META_FORMAT_8;
    if ((features & (DFS_FEATURE_FORMAT_7 | DFS_FEATURE_PACKS)) != 0)
        return META_FORMAT_7;
    if ((features & DFS_FEATURE_SNAPSHOTS) != 0)
        return META_FORMAT_SNAPSHOTS;
    return (features & DFS_FEATURE_ACLS) != 0 ? META_FORMAT_ACLS : META_FORMAT_SESSIONS;
}

struct meta_intent meta_intent_features(struct dfs_m_features *body)
{
    if (body->enable == 0)
        return (struct meta_intent){.is_admin = true};
    return (struct meta_intent){
        .is_admin = true, .appends = META_APPENDS_ALWAYS, .format = format_of(with_implied(body->enable))};
}

static void enable(struct dfs_meta *meta, const struct meta_request *request, uint32_t features)
{
    meta_append_group(meta);
    meta_append_format(meta, request->intent.format);
    meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | features});
    if ((features & DFS_FEATURE_EXTENTS) != 0)
        meta_audit(meta, request->peer, "feature enabled", "extents", strlen("extents"));
    if ((features & DFS_FEATURE_ACLS) != 0)
        meta_audit(meta, request->peer, "feature enabled", "acls", strlen("acls"));
    if ((features & DFS_FEATURE_SNAPSHOTS) != 0)
        meta_audit(meta, request->peer, "feature enabled", "snapshots", strlen("snapshots"));
    if ((features & DFS_FEATURE_FORMAT_7) != 0)
        meta_audit(meta, request->peer, "feature enabled", "format7", strlen("format7"));
    if ((features & DFS_FEATURE_FORMAT_8) != 0)
        meta_audit(meta, request->peer, "feature enabled", "format8", strlen("format8"));
    if ((features & (DFS_FEATURE_STREAM | DFS_FEATURE_STREAM_PAIR)) != 0)
        meta_audit(meta, request->peer, "feature enabled", "stream", strlen("stream"));
    if ((features & DFS_FEATURE_ERASURE) != 0)
        meta_audit(meta, request->peer, "feature enabled", "erasure", strlen("erasure"));
    if ((features & DFS_FEATURE_PACKS) != 0) {
        meta_audit(meta, request->peer, "feature enabled", "packs", strlen("packs"));
        meta_packing_tell_all(meta);
    }
}

/* Older ones could not join any more. */
static bool are_data_servers_new(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (!node->forgotten && node->version < DFS_SINCE_SHARDS)
            return false;
    }
    return true;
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
    const uint32_t wanted = with_implied(body->enable);
    struct dfs_w_old_client listed[2][DFS_OLD_CLIENTS_MAX];

    if ((body->enable & ~DFS_FEATURES_ALL) != 0)
        return meta_status(DFS_REFUSED, "unknown feature; upgrade the metadata servers");
    if ((wanted & ~meta->records->features & DFS_FEATURE_ERASURE) != 0 && !are_data_servers_new(meta))
        return meta_status(DFS_REFUSED,
                           "erasure coding needs release 0.6 or later on all data servers, and they must be "
                           "running; see dfs node list");
    if ((wanted & ~meta->records->features) != 0)
        enable(meta, request, wanted & ~meta->records->features);
    list(&clients->without_extents, listed[0]);
    list(&clients->without_acls, listed[1]);
    return meta_answer(meta, request,
                       &(struct dfs_m_features_done){.features = meta->records->features,
                                                     .since_ms = clients->begun_wall / DFS_MILLISECONDS,
                                                     .more = clients->without_extents.has_more,
                                                     .clients = listed[0],
                                                     .clients_count = clients->without_extents.count,
                                                     .more_mounts = clients->without_acls.has_more,
                                                     .mounts = listed[1],
                                                     .mounts_count = clients->without_acls.count});
}
