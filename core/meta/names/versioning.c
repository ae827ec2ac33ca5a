/* VERSIONING: a bucket's versioning is enabled or suspended, or it gets an object lock. */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/tree/retention.h"
#include "core/meta/tree/save.h"
#include "core/base/minmax.h"

struct meta_intent meta_intent_versioning(struct dfs_m_versioning *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .target = {.path = &body->path, .modes = "rw", .reach = META_REACH_TREE}};
}

static struct meta_result check(const struct dfs_meta *meta, const struct meta_folder *folder,
                                const struct dfs_w_versioning *result, bool is_new)
{
    const bool has_period = (result->days != 0) + (result->years != 0) == 1;

    if (folder->path == 0 || meta_folder_is_versioned(meta, meta_folder_parent(meta->ns, folder)))
        return meta_status(DFS_BAD_REQUEST, "neither the root nor a directory in a versioned bucket can be versioned");
    if (result->mode != DFS_RETENTION_NONE ? !has_period : result->days + result->years != 0)
        return meta_status(DFS_BAD_REQUEST, "a default retention needs a mode, and either days or years");
    if (result->state == DFS_VERSIONING_OFF || (result->has_lock != 0 && result->state != DFS_VERSIONING_ENABLED))
        return meta_status(DFS_PRECONDITION_FAILED, "a bucket with an object lock must have versioning enabled");
    if (is_new && meta->records->buckets.count == META_BUCKETS_MAX)
        return meta_status(DFS_BAD_REQUEST, "the cluster has 10,000 versioned buckets, which is the limit");
    return meta_status(DFS_OK, NULL);
}

struct meta_result meta_on_versioning(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_versioning *body)
{
    const struct meta_folder *folder = meta_find(meta, body->path, DFS_KIND_FOLDER).folder;

    (void)request;
    if (folder == NULL)
        return meta_status(DFS_NOT_FOUND, NULL);
    const struct meta_r_bucket *present = meta_buckets_find(&meta->records->buckets, folder->number);
    struct meta_r_bucket bucket = present != NULL ? *present : (struct meta_r_bucket){.folder = folder->number};
    const uint8_t state = body->wanted.state != DFS_VERSIONING_OFF ? body->wanted.state : bucket.versioning.state;
    const bool sets_lock = body->wanted.has_lock != 0;

    if (sets_lock) {
        bucket.horizon_s = dfs_max(bucket.horizon_s, (meta->wall + meta->config.retention_max_ns) / DFS_SECONDS);
        bucket.versioning = body->wanted;
    }
    bucket.versioning.state = state;
    struct meta_result result = check(meta, folder, &bucket.versioning, present == NULL);

    if (result.status == DFS_OK && sets_lock)
        result.status = meta_retention_check_default(meta, &bucket.versioning, &result.words);
    if (result.status != DFS_OK)
        return result;
    DFS_MARK(&meta->env, VERSION_BUCKET_CONFIGURED);
    meta_save_implied(meta, folder);
    meta_append_group(meta);
    meta_folder_keep(meta, folder);
    meta_append(meta, META_RECORD_BUCKET, &bucket);
    return (struct meta_result){.is_applied = true,
                                .audit = sets_lock                         ? "object lock configured"
                                         : state == DFS_VERSIONING_ENABLED ? "versioning enabled"
                                                                           : "versioning suspended",
                                .version = meta->ns->sequence};
}
