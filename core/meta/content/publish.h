/*
 * publish.h - the records of a commit: the new version, and what becomes of the one before it.
 */
#ifndef DFS_CORE_META_CONTENT_PUBLISH_H
#define DFS_CORE_META_CONTENT_PUBLISH_H

#include "core/meta/access/request.h"
#include "core/meta/content/compose.h"
#include "core/meta/content/exact.h"

struct meta_commit {
    const struct meta_request *request;
    const struct meta_peer *peer;
    const struct dfs_m_put_commit *body;
    const struct meta_composition *composition;
    struct meta_version *previous;      /* at the upload's path, or the newest of its entry; NULL: none */
    const struct meta_version *revived; /* revive.h; NULL: none */
    const struct meta_draft *draft;
    uint8_t durable; /* replicas of each block */
};

/* It leaves the content of the file unchanged. */
static inline bool meta_edit_is_hidden(const struct dfs_w_edit *edit)
{
    return edit->kind == DFS_EDIT_SPILL || edit->kind == DFS_EDIT_REBASE || edit->kind == DFS_EDIT_COMPACT;
}

/* Whether an edit of this version would leave it in the trash. */
bool meta_edit_keeps(const struct dfs_meta *meta, const struct meta_version *version, bool overwrites);

/* Whether there is a previous version, and it will be hidden instead of staying in the trash. */
bool meta_commit_hides_previous(const struct dfs_meta *meta, const struct meta_upload *upload,
                                const struct meta_commit *commit);

/* The attributes of the new version, except for its times (dates.h). Fails as meta_draft_finish does. */
enum dfs_status meta_commit_draft(const struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit, struct meta_draft *ret_draft,
                                  const char **ret_words);

/* Appends the records as one group, with the outcome, and returns the number of the version. */
uint64_t meta_publish(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit);

#endif
