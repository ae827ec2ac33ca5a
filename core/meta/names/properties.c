/*
 * PROPERTIES and SET_PROPERTIES: what people and programs have noted of a file.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/history_change.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/retention.h"
#include "core/meta/tree/view.h"

/* A composed version can have blocks under several secrets, and unsealed ones. The lists have room for all numbers. */
static void add_sealing(const struct dfs_meta *meta, const struct meta_version *version,
                        struct dfs_m_properties_done *done)
{
    const bool is_composed = (version->file.flags & (META_FILE_COMPOSED | META_FILE_SLICED)) != 0;
    const uint32_t blocks = meta_version_blocks(meta, version);
    uint32_t blocks_under[DFS_DATA_SECRET_MAX + 1] = {0};

    for (uint32_t i = 0; is_composed && i < blocks; i++)
        blocks_under[meta_seal_number(meta_blockmap_block(meta->map, meta_version_block(meta, version, i)))]++;
    if (!is_composed)
        blocks_under[version->secret] = blocks;
    done->has_sealing = 1;
    done->unsealed_blocks = blocks_under[0];
    for (uint32_t i = 0; meta->map->stripes.count > 0 && i < blocks; i++)
        done->coded_blocks += meta_stripe_of(meta->map, meta_version_block(meta, version, i)) != NULL;
    for (uint32_t number = 1; number <= DFS_DATA_SECRET_MAX; number++) {
        if (blocks_under[number] == 0 && (blocks > 0 || number != version->secret))
            continue;
        done->secrets[done->secrets_count++].value = number;
        if (meta_seal_is_lost(meta, number))
            done->lost_secrets[done->lost_secrets_count++].value = number;
    }
}

struct meta_intent meta_intent_properties(struct dfs_m_properties *body)
{
    return (struct meta_intent){.target = {.path = &body->path,
                                           .modes = "r",
                                           .past = META_ALSO_PAST,
                                           .within = body->within_count > 0 ? body->within : NULL}};
}

struct meta_result meta_on_properties(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_properties *body)
{
    const struct meta_version *version;
    struct meta_seen seen;
    const enum dfs_status status = meta_version_requested(meta, request, body->version, &version, &seen);
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    struct dfs_w_number secrets[DFS_DATA_SECRET_MAX];
    struct dfs_w_number lost_secrets[DFS_DATA_SECRET_MAX];
    struct dfs_m_properties_done done = {.properties = all, .secrets = secrets, .lost_secrets = lost_secrets};

    if (status != DFS_OK)
        return meta_status(status, NULL);
    done.properties_count = request->view.tick != 0 ? meta_past_properties(meta, &seen.past, all)
                                                    : meta_version_properties(meta, version, all);
    add_sealing(meta, version, &done);
    return meta_answer(meta, request, &done);
}

struct meta_intent meta_intent_set_properties(struct dfs_m_set_properties *body)
{
    return (struct meta_intent){
        .operation = &body->operation,
        .appends = META_APPENDS_ALWAYS,
        .versions = body->knows_versions != 0 ? META_VERSIONS_TOUCH : META_VERSIONS_UNAWARE,
        .object_version = body->object_version,
        .target = {.path = &body->path, .modes = "w", .kind = DFS_KIND_FILE, .touches = true, .is_in_reply = true}};
}

/* Only gateways know versions, and their tags belong to the object that they show. */
static struct meta_found find_unversioned(const struct dfs_meta *meta, const struct dfs_m_set_properties *body)
{
    const struct meta_found found = meta_find_for(meta, 0, 0, body->path, DFS_KIND_FILE);

    return body->knows_versions != 0 ? meta_completion_shown(meta, found) : found;
}

struct meta_result meta_on_set_properties(struct dfs_meta *meta, struct meta_request *request,
                                          const struct dfs_m_set_properties *body)
{
    const struct meta_history_plan *plan = request->history;
    const struct meta_found found = plan != NULL ? plan->named.version.found : find_unversioned(meta, body);
    const struct meta_lock_claim claim = {request->peer, body->bypasses != 0, body->now_s};
    const char *words = NULL;

    if (found.version == NULL ||
        (plan != NULL ? (plan->named.version.code & DFS_OBJECT_MARKER) != 0 : dfs_object_has_id(body->object_version)))
        return meta_status(DFS_NOT_FOUND, NULL);
    enum dfs_status status = plan != NULL
                                 ? meta_retention_check_change(meta, &plan->key, found.version, &claim,
                                                               body->properties, body->properties_count, &words)
                                 : DFS_OK;

    if (status != DFS_OK)
        return meta_status(status, words);
    meta_append_group(meta);
    status = meta_note(meta, found.version, body->properties, body->properties_count);
    if (status != DFS_OK)
        return meta_status(
            status, status == DFS_TOO_LARGE ? "a file can have at most 32 properties, totalling 4096 bytes" : NULL);
    if (plan == NULL)
        return (struct meta_result){.is_applied = true, .version = meta->ns->sequence, .found = found};
    meta_retention_grant(meta, &plan->key, found.version, false);
    return (struct meta_result){
        .is_applied = true, .audit = "tags or lock of a version changed", .version = plan->named.version.code};
}
