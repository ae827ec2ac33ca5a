/*
 * LINK: a file gets another name (tree/links.h).
 */
#include "core/meta/access/hello.h"
#include "core/meta/content/quota.h"
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/features.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/tree/change.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/links.h"

static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_link *body,
                               const struct meta_found *source, const char **ret_words)
{
    const struct meta_found target = meta_find(meta, body->to_path, DFS_KIND_ANY);
    struct meta_folder *around;

    *ret_words = "invalid destination path";
    if (!meta_path_is_valid(body->to_path.at, body->to_path.count))
        return DFS_BAD_REQUEST;
    *ret_words = META_PATHS_FULL;
    if (meta_paths_are_full(&meta->ns->paths))
        return DFS_NO_SPACE;
    *ret_words = "a directory cannot have hard links";
    if (source->folder != NULL)
        return DFS_IS_A_FOLDER;
    *ret_words = "close or sync this new file before linking it";
    if (source->version != NULL && meta_version_is_reserved(source->version))
        return DFS_PRECONDITION_FAILED;
    *ret_words = NULL;
    if (source->version == NULL || source->version->trash != 0)
        return DFS_NOT_FOUND;
    if (meta_found_is_any(&target))
        return DFS_EXISTS;
    if (meta_version_aliases(meta->ns, source->version) + 1 >= DFS_LINKS_MAX)
        return DFS_TOO_MANY_LINKS;
    return body->in_folder != 0 ? meta_folder_around(meta, body->to_path, &around) : DFS_OK;
}

void meta_on_link(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_link *body)
{
    const char *words;
    struct dfs_id alias;

    if (!meta_claims_allow(meta, peer, request, 'r', body->path.at, body->path.count) ||
        !meta_claims_allow(meta, peer, request, 'w', body->to_path.at, body->to_path.count) ||
        meta_made_before(meta, peer, request, &body->operation, body->to_path, DFS_KIND_FILE) ||
        !meta_format_admits(meta, peer, request) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){body->session, body->path, body->to_path}))
        return;
    struct meta_found found = meta_find_for(meta, body->session, body->at, body->path, DFS_KIND_ANY);
    const struct meta_version *version = found.version;
    enum dfs_status status = refusal(meta, body, &found, &words);

    if (status == DFS_OK)
        status = meta_quota_new_name(meta, peer, body->to_path, version, &words);
    if (status == DFS_OK && !meta_file_id_draw(meta, &alias))
        status = DFS_INTERNAL;
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    struct meta_r_file_2 record = meta_blockless_record(meta, &alias, body->to_path, &(struct dfs_w_attributes){0});

    record.is_alias = 1;
    record.entry = version->entry;
    meta_append_format(meta);
    meta_append(meta, META_RECORD_FILE_2, &record);
    meta_name_take(meta, version, version, record.version);
    meta_change_outcome(meta, &body->operation, record.version);
    meta_trace_change(meta, DFS_TRACE_LINKED, &version->file.id, body->path, body->to_path, version->size_bytes,
                      record.version);
    meta_audit(meta, peer, "hard link created", body->to_path.at, body->to_path.count);
    found = meta_find(meta, body->to_path, DFS_KIND_FILE);
    meta_made_send(meta, peer, request, DFS_OK, &found, NULL);
}
