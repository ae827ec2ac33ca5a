/*
 * UNLINK and REMOVE: a file loses a name, or an empty directory is removed.
 */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/parked.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"
#include "core/meta/copies/labels.h"
#include "core/meta/persist/apply.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/history_change.h"
#include "core/meta/tree/retention.h"

/* Whether the directory must outlast its key and its contents. */
static bool is_anchored(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    return folder->quota != NULL || meta_label_of(meta, folder->number) != 0 ||
           meta_snapshots_keep_folder(meta, folder) != NULL;
}

/* Directories whose quota or snapshots are gone must go with their last object again, as no listing has their keys. */
static void release_above(struct dfs_meta *meta, struct dfs_text path)
{
    const struct meta_folder *folder = meta_path_shown_above(meta->ns, path);

    for (; !meta_folder_is_key(folder); folder = meta_folder_parent(meta->ns, folder)) {
        if (folder->is_keyless && !is_anchored(meta, folder))
            meta_folder_unmake(meta, folder, true);
    }
}

static bool is_bucket(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    return folder != NULL && meta_buckets_find(&meta->records->buckets, folder->number) != NULL;
}

static bool conditions_hold(const struct dfs_meta *meta, const struct dfs_m_unlink *body,
                            const struct meta_version *version)
{
    return (body->if_version == 0 || body->if_version == version->version) &&
           (body->if_property_count == 0 ||
            dfs_text_equal(meta_property_value(meta, version, body->if_property->name), body->if_property->value));
}

static enum dfs_status refusal(const struct dfs_meta *meta, const struct meta_peer *peer,
                               const struct dfs_m_unlink *body, const struct meta_found *found, const char **ret_words)
{
    if (body->bucket_bytes > 0 &&
        (body->is_object == 0 || body->bucket_bytes >= body->path.count || body->path.at[body->bucket_bytes] != '/')) {
        *ret_words = "the bucket must be a directory above the object";
        return DFS_BAD_REQUEST;
    }
    if (dfs_object_has_id(body->object_version))
        return DFS_NOT_FOUND;
    if (body->is_object != 0 &&
        (found->folder != NULL ? meta_folder_is_implied(found->folder) : found->version == NULL))
        return DFS_NOT_FOUND;
    if (!meta_found_is_any(found)) {
        const struct meta_found other = meta_find_for(meta, body->session, 0, body->path, DFS_KIND_ANY);

        if (other.folder != NULL)
            return DFS_IS_A_FOLDER;
        return other.version != NULL ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND;
    }
    if (found->folder != NULL &&
        ((found->folder->first != 0 && (body->is_object == 0 || is_bucket(meta, found->folder))) ||
         body->path.count == 0))
        return DFS_NOT_EMPTY;
    if (found->folder != NULL && body->is_object != 0)
        return DFS_OK; /* an anchored one only loses its key */
    *ret_words = found->folder != NULL ? meta_snapshots_keep_folder(meta, found->folder) : NULL;
    if (*ret_words != NULL)
        return DFS_NOT_EMPTY;
    if (found->version != NULL && !conditions_hold(meta, body, found->version))
        return DFS_PRECONDITION_FAILED;
    return meta_quota_remove(peer, body->path, found->folder, ret_words);
}

/* A marker that was old when a lifecycle rule listed it may be the latest now, and hide a deleted object. */
static bool uncovers_another(const struct dfs_meta *meta, const struct meta_history_plan *plan)
{
    const uint64_t code = plan->named.version.code;

    return plan->added.version.code == 0 && (code & DFS_OBJECT_LATEST) != 0 &&
           meta_history_before(meta, &plan->key, dfs_object_order(code)).code != 0;
}

static enum dfs_status version_refusal(struct dfs_meta *meta, const struct meta_request *request,
                                       const struct dfs_m_unlink *body, const char **ret_words)
{
    const struct meta_history_plan *plan = request->history;
    const bool adds_marker = body->object_version == 0;
    const struct meta_version *version =
        adds_marker ? meta_object_find(meta, body->path, DFS_KIND_FILE).version : plan->named.version.found.version;
    const struct meta_lock_claim claim = {request->peer, body->bypasses != 0, body->now_s};

    if (version == NULL && (!adds_marker || body->if_version != 0 || body->if_property_count > 0))
        return DFS_NOT_FOUND;
    /* An object can always be deleted, but markers that hide nothing must not grow without a limit. */
    if (version == NULL)
        return meta_quota_new_file(meta, request->peer, plan->added.path, ret_words);
    if (!conditions_hold(meta, body, version) || (body->is_expiry != 0 && uncovers_another(meta, plan)))
        return DFS_PRECONDITION_FAILED;
    return adds_marker ? DFS_OK : meta_retention_check_removal(meta, &plan->key, version, &claim, ret_words);
}

/* In a versioned bucket, this adds a delete marker, or deletes the version that the request names. */
static struct meta_result unlink_version(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_unlink *body)
{
    static const char *const deeds[2][2] = {{"version removed", "version expired by a lifecycle rule"},
                                            {"delete marker added", "delete marker added by a lifecycle rule"}};
    struct meta_history_plan *plan = request->history;
    const bool adds_marker = body->object_version == 0;
    const char *words = NULL;
    const enum dfs_status status = version_refusal(meta, request, body, &words);
    struct dfs_id file;

    if (status != DFS_OK)
        return meta_status(status, words);
    if (adds_marker && !meta_file_id_draw(meta, &file))
        return meta_status(DFS_INTERNAL, NULL);
    if (body->is_expiry != 0)
        DFS_MARK(&meta->env, VERSION_EXPIRED);
    meta_history_prepare(meta, plan);
    meta_append_group(meta);
    release_above(meta, body->path);
    meta_history_begin(meta, plan);
    if (adds_marker)
        meta_history_add_marker(meta, request, &file);
    meta_history_end(meta);
    return (struct meta_result){.is_applied = true,
                                .audit = deeds[adds_marker][body->is_expiry != 0],
                                .version = (adds_marker ? &plan->added : &plan->named)->version.code};
}

static enum meta_versions versions_of(const struct dfs_m_unlink *body)
{
    if (body->is_object != 0 && body->kind == DFS_KIND_FOLDER)
        return META_VERSIONS_EXEMPT;
    return body->is_object != 0 && body->knows_versions != 0 ? META_VERSIONS_DELETE : META_VERSIONS_UNLINK;
}

struct meta_intent meta_intent_unlink(struct dfs_m_unlink *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .relinks = true,
                                .session = &body->session,
                                .versions = versions_of(body),
                                .object_version = body->object_version,
                                .target = {.path = &body->path, .at = &body->at, .modes = "w", .changes = true}};
}

struct meta_result meta_on_unlink(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_unlink *body)
{
    if (request->history != NULL)
        return unlink_version(meta, request, body);
    const struct meta_found found = body->is_object != 0
                                        ? meta_object_find(meta, body->path, (enum dfs_kind)body->kind)
                                        : meta_find_for(meta, body->session, 0, body->path, (enum dfs_kind)body->kind);
    const uint64_t number = found.version != NULL ? found.version->version : 0;
    const char *words = NULL;
    const enum dfs_status status = refusal(meta, request->peer, body, &found, &words);
    struct meta_folder *around;

    if (status != DFS_OK)
        return meta_status(status, words);
    meta_append_group(meta);
    if (body->in_folder != 0 && meta_folder_around(meta, body->path, &around) == DFS_OK)
        meta_folder_keep(meta, around);
    if (body->bucket_bytes > 0)
        meta_folder_keep(meta, meta_namespace_folder(meta->ns, body->path.at, body->bucket_bytes));
    if (body->is_object != 0)
        release_above(meta, body->path);
    if (is_bucket(meta, found.folder))
        meta_append(meta, META_RECORD_BUCKET, &(struct meta_r_bucket){.folder = found.folder->number});
    if (found.folder != NULL && body->is_object != 0 && is_anchored(meta, found.folder))
        meta_folder_keep_keyless(meta, found.folder);
    else if (found.folder != NULL)
        meta_folder_unmake(meta, found.folder, body->discards != 0);
    else
        meta_name_drop(meta, request, body->path);
    if (body->discards != 0 && found.version != NULL)
        meta_name_skip_trash(meta, body->path, number);
    return (struct meta_result){.is_applied = true,
                                .audit = found.folder != NULL   ? "folder removed"
                                         : body->is_expiry != 0 ? "file expired by a lifecycle rule"
                                                                : "file removed",
                                .version = meta->ns->sequence,
                                .has_touched = true,
                                .unlinked = found.version != NULL ? found.version->entry : 0};
}

/* As UNLINK, for files only. Its reply has the version that was at the path. */
struct meta_intent meta_intent_remove(struct dfs_m_remove *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .relinks = true,
                                .versions = META_VERSIONS_UNLINK,
                                .target = {.path = &body->path, .modes = "w", .changes = true}};
}

struct meta_result meta_on_remove(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_remove *body)
{
    const struct dfs_m_unlink unlink = {.path = body->path, .kind = DFS_KIND_FILE, .if_version = body->if_version};
    const struct meta_version *current = meta_namespace_current(meta->ns, body->path.at, body->path.count);

    if (!meta_version_is_public(current))
        return meta_status(DFS_NOT_FOUND, NULL);
    const uint64_t number = current->version;
    struct meta_result result = meta_on_unlink(meta, request, &unlink);

    result.version = number;
    return result;
}
