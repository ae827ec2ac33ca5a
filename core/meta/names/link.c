/*
 * LINK: a file gets another name, or an unnamed file its first.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/inode.h"

static bool is_first_name(const struct dfs_m_link *body, const struct meta_version *source)
{
    return body->is_unnamed != 0 && source != NULL && meta_version_is_hidden(source) && meta_version_is_regular(source);
}

static bool has_name(const struct dfs_meta *meta, const struct dfs_m_link *body, const struct meta_version *source)
{
    return meta_find(meta, body->to_path, DFS_KIND_FILE).version == source;
}

static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_link *body,
                               const struct meta_found *source, const char **ret_words)
{
    const struct meta_found target = meta_find_obstacle(meta, body->to_path, DFS_KIND_FILE, body->replaces);
    struct meta_folder *around;

    *ret_words = "an unnamed file cannot replace another file";
    if (body->is_unnamed != 0 && body->replaces != 0)
        return DFS_BAD_REQUEST;
    *ret_words = "a directory cannot have hard links";
    if (source->folder != NULL)
        return DFS_IS_A_FOLDER;
    *ret_words = "close or sync this new file before linking it";
    if (source->version != NULL && meta_version_is_reserved(source->version))
        return DFS_PRECONDITION_FAILED;
    *ret_words = NULL;
    if (source->version == NULL || (source->version->trash != 0 && !is_first_name(body, source->version)))
        return DFS_NOT_FOUND;
    if (meta_found_is_any(&target))
        return DFS_EXISTS;
    if (meta_inode_names(meta->ns, source->version) >= DFS_LINKS_MAX && !has_name(meta, body, source->version))
        return DFS_TOO_MANY_LINKS;
    return body->in_folder != 0 ? meta_folder_around(meta, body->to_path, &around) : DFS_OK;
}

struct meta_intent meta_intent_link(struct dfs_m_link *body)
{
    return (struct meta_intent){
        .operation = &body->operation,
        .appends = META_APPENDS_ALWAYS,
        .relinks = true,
        .session = &body->session,
        .target = {.path = &body->path, .at = &body->at, .modes = "rw", .changes = true, .may_be_file = true},
        .to = {.path = &body->to_path,
               .at = &body->to_at,
               .modes = "w",
               .changes = true,
               .kind = DFS_KIND_FILE,
               .adds_name = true,
               .may_hide_index = (body->replaces & DFS_REPLACES_BESIDE) != 0,
               .is_in_reply = true}};
}

struct meta_result meta_on_link(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_link *body)
{
    const struct meta_found file = meta_find_for(meta, body->session, body->at, body->path, DFS_KIND_FILE);
    const struct meta_found source = /* a directory may have the same name */
        file.version != NULL ? file : meta_find_for(meta, body->session, body->at, body->path, DFS_KIND_ANY);
    const bool is_first = is_first_name(body, source.version);
    const char *words;
    enum dfs_status status = refusal(meta, body, &source, &words);
    struct dfs_id id;

    if (status == DFS_OK) {
        words = meta_exposure_of_link(meta, request->peer, body->to_path);
        status = words != NULL ? DFS_DENIED : DFS_OK;
    }
    if (status == DFS_OK && has_name(meta, body, source.version))
        return (struct meta_result){.found = meta_find(meta, body->to_path, DFS_KIND_FILE)};
    if (status == DFS_OK)
        status = is_first ? meta_quota_first_name(meta, request->peer, body->to_path, source.version, &words)
                          : meta_quota_new_name(meta, request->peer, body->to_path, source.version, false, &words);
    if (status == DFS_OK && !is_first)
        status = meta_quota_link(meta, request->peer, &words);
    if (status == DFS_OK && !meta_file_id_draw(meta, &id))
        status = DFS_INTERNAL;
    if (status != DFS_OK)
        return meta_status(status, words);
    if (is_first)
        meta_name_add_first(meta, request, source.version, body->to_path, &id);
    else
        meta_name_add(meta, request, body->path, body->to_path, &id);
    meta_audit(meta, request->peer, "hard link created", body->to_path.at, body->to_path.count);
    return (struct meta_result){
        .is_applied = true, .version = meta->ns->sequence, .found = meta_find(meta, body->to_path, DFS_KIND_FILE)};
}
