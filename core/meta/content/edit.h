/*
 * edit.h - commits that name a file by its entry. They apply to its newest version, wherever that is.
 */
#ifndef DFS_CORE_META_CONTENT_EDIT_H
#define DFS_CORE_META_CONTENT_EDIT_H

#include "core/meta/content/compose.h"
#include "core/meta/sessions/session.h"

/* Finds the newest version of the upload's entry, and gives the upload its path.
 * NOT_FOUND: the file is gone; SESSION_ENDED; DENIED. */
enum dfs_status meta_edit_target(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                 struct meta_version **ret_newest);

/* Turns the composition that the client has described into that of the new version, with what the file holds now.
 * PRECONDITION_FAILED: another edit conflicts, and this session has the next turn. Others as meta_compose. */
enum dfs_status meta_edit_apply(struct dfs_meta *meta, const struct meta_upload *upload, const struct dfs_w_edit *edit,
                                const struct meta_version *newest, struct meta_composition *composition,
                                const char **ret_words);

/* The same for an upload with patches, which may also name a path; `newest` is then what is there, or NULL. */
enum dfs_status meta_edit_patch(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *upload,
                                const struct dfs_w_edit *edit, const struct meta_version *newest,
                                struct meta_composition *composition, const char **ret_words);

/* An edit was committed. The client may have given up earlier ones, which must not be merged over it if they arrive. */
void meta_edit_note_commit(const struct dfs_meta *meta, const struct meta_upload *upload);

/* An edit has been opened: if its session has the turn, it keeps it during the upload. */
void meta_turn_note_upload(struct dfs_meta *meta, const struct meta_upload *upload);

/* true: another session has the turn, and the commit was parked or answered. */
bool meta_turn_must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct meta_upload *upload);

#endif
