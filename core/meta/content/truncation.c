#include "core/meta/content/truncation.h"

#include "core/base/hash.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/scope.h"
#include "core/wire/acl.h"

/* An empty version has the generation of what follows it, so that alone would not tell them apart. */
static bool has_content(const struct meta_version *inode, uint32_t generation, bool was_empty)
{
    return meta_version_is_regular(inode) && inode->generation == generation && (!was_empty || inode->size_bytes == 0);
}

static bool fits(const struct meta_version *inode, uint32_t generation, bool was_empty)
{
    return inode->trash == 0 && has_content(inode, generation, was_empty);
}

static uint64_t path_hash(const struct dfs_meta *meta, const struct meta_version *inode)
{
    char path[DFS_PATH_BYTES_MAX];

    return dfs_hash64(0, path, meta_path_write(meta->ns, meta_version_path(meta->ns, inode), path));
}

/* The file may have left the scope. That of a session without a connection is unknown. */
static bool is_permitted(const struct dfs_meta *meta, const struct meta_truncation *truncation,
                         const struct meta_version *inode)
{
    const struct meta_peer *peer = meta_peer_find(meta, meta_sessions_find(meta->sessions, truncation->session)->peer);

    return peer != NULL ? meta_claims_cover(meta, peer, 'w', inode) : truncation->path_hash == path_hash(meta, inode);
}

static const struct meta_truncation *pending(const struct dfs_meta *meta, uint64_t session,
                                             const struct meta_version *inode)
{
    const struct meta_truncation *at;

    for (uint64_t after = 0; (at = meta_truncations_of_entry(meta->sessions, inode->entry, after)) != NULL;) {
        /* The host of a lapsed session has probably crashed, and then its truncation must never take effect. */
        if (at->session != session && !at->is_committed && fits(inode, at->generation, at->was_empty) &&
            !meta_sessions_find(meta->sessions, at->session)->has_lapsed && is_permitted(meta, at, inode))
            return at;
        after = at->session;
    }
    return NULL;
}

bool meta_truncation_is_pending(const struct dfs_meta *meta, uint64_t session, const struct meta_version *inode)
{
    return pending(meta, session, inode) != NULL;
}

bool meta_truncation_is_committed(const struct dfs_meta *meta, uint64_t session, uint64_t entry)
{
    const struct meta_truncation *own =
        session == 0 ? NULL : meta_truncations_of_entry(meta->sessions, entry, session - 1);

    return own != NULL && own->session == session && own->is_committed;
}

/* One empty version serves all sessions that have truncated this one. */
static void mark_committed(struct dfs_meta *meta, const struct meta_version *inode)
{
    struct meta_truncation *at;

    for (uint64_t after = 0; (at = meta_truncations_of_entry(meta->sessions, inode->entry, after)) != NULL;) {
        at->is_committed |= fits(inode, at->generation, at->was_empty);
        after = at->session;
    }
}

void meta_truncation_retire_superseded(struct dfs_meta *meta, uint64_t session, const struct meta_version *inode)
{
    struct meta_truncation *at;

    for (uint64_t after = 0; (at = meta_truncations_of_entry(meta->sessions, inode->entry, after)) != NULL;) {
        /* A removed file gets no empty version, but one that is empty needs none. */
        at->is_committed |= at->session != session && (!has_content(inode, at->generation, at->was_empty) ||
                                                       (inode->trash != 0 && at->was_empty));
        after = at->session;
    }
}

static bool has_exclusive_lock(const struct dfs_meta *meta, uint64_t session, uint64_t entry)
{
    const struct meta_hold *hold = meta_holds_find(meta->sessions, session, entry);

    for (uint32_t i = 0; hold != NULL && i < hold->locks.count; i++) {
        if (hold->locks.at[i].type == DFS_LOCK_EXCLUSIVE)
            return true;
    }
    return false;
}

bool meta_truncation_precedes(const struct dfs_meta *meta, const struct meta_upload *upload,
                              const struct dfs_w_edit *edit)
{
    const bool appends = edit->kind == DFS_EDIT_APPEND || (edit->kind == DFS_EDIT_CHANGE && !upload->is_patch &&
                                                           (edit->appended > 0 || edit->merges != 0));

    return appends || (edit->kind == DFS_EDIT_CHANGE && has_exclusive_lock(meta, upload->session, upload->entry));
}

void meta_truncation_commit(struct dfs_meta *meta, const struct meta_request *request, uint64_t session,
                            struct dfs_text path)
{
    const struct meta_version *inode = meta_namespace_current(meta->ns, path.at, path.count);
    const struct meta_truncation *truncation = pending(meta, session, inode);
    const struct meta_attributes kept = meta_version_attributes(meta->ns, inode);
    struct dfs_xattrs_text xattrs;
    struct dfs_id file;

    DFS_ASSERT(truncation != NULL);
    if (!meta_file_id_draw(meta, &file))
        return;
    struct meta_r_file_2 content = meta_content_without_blocks(
        meta, &file, &(struct dfs_w_attributes){.mode = kept.mode, .uid = kept.uid, .gid = kept.gid});

    content.durability = DFS_DURABILITY_SYNC;
    content.generation = dfs_generation_truncated(inode->generation);
    content.account = dfs_text_of(meta_sessions_find(meta->sessions, truncation->session)->user);
    dfs_xattrs_select((struct dfs_text){kept.xattrs, kept.xattrs_bytes}, DFS_XATTRS_ALL & ~DFS_XATTRS_CAPABILITY,
                      kept.mode, &xattrs);
    content.xattrs = dfs_xattrs_view(&xattrs);
    const struct meta_r_unfinished mark =
        meta_completion_mark_after(meta, inode, truncation->is_unfinished ? truncation->session : 0);

    mark_committed(meta, inode);
    meta_inode_keep_readable(meta, path);
    meta_append_group(meta);
    meta_inode_set_content(meta, request, path, &content,
                           inode->size_bytes > 0 ? META_ENDS_REPLACED : META_ENDS_EDITED);
    meta_completion_mark(meta, &file, mark);
}

struct meta_intent meta_intent_truncating(struct dfs_m_truncating *body)
{
    return (struct meta_intent){.session = &body->session, .session_rule = META_SESSION_REQUIRED};
}

struct meta_result meta_on_truncating(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_truncating *body)
{
    const struct meta_version *inode = meta_namespace_entry(meta->ns, body->entry);

    meta_truncations_remove(meta->sessions, body->session, body->entry);
    if (body->withdraws != 0)
        return meta_status(DFS_OK, NULL);
    if (inode == NULL || !meta_claims_cover(meta, request->peer, 'w', inode))
        return meta_status(DFS_NOT_FOUND, NULL);
    if (!fits(inode, body->generation, body->was_empty != 0))
        return meta_status(DFS_PRECONDITION_FAILED, "another host has changed the file");
    if (request->session->truncations_count >= META_SESSION_PINS_MAX)
        return meta_status(DFS_TOO_LARGE, "this client has too many open files; close some");
    struct meta_truncation *truncation = meta_truncations_add(meta->sessions, request->session, body->entry);

    truncation->path_hash = path_hash(meta, inode);
    truncation->generation = body->generation;
    truncation->was_empty = body->was_empty != 0;
    truncation->is_unfinished = body->is_unfinished != 0;
    return meta_status(DFS_OK, NULL);
}
