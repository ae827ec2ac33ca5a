/*
 * history_change.h - how a request changes the versions of a key (history.h).
 *
 * Admission makes a plan, and treats each path in it like a target. The handler then applies it. All of its records are
 * one atomic group, together with the commit or the outcome that follows.
 */
#ifndef DFS_CORE_META_TREE_HISTORY_CHANGE_H
#define DFS_CORE_META_TREE_HISTORY_CHANGE_H

#include "core/meta/access/request.h"
#include "core/meta/tree/history.h"

/* One file's part in a plan. */
struct meta_history_step {
    struct meta_object_version version; /* its code is 0 if the plan has no such step */
    struct dfs_text path;
    char buffer[META_HISTORY_PATH_BYTES];
};

struct meta_history_plan {
    struct meta_key key;
    enum dfs_status status; /* anything but OK refuses the request with `words` */
    const char *words;

    struct meta_history_step kept;    /* the file at the key moves to this path */
    struct meta_history_step named;   /* this version is deleted or, for META_VERSIONS_TOUCH, gets properties */
    struct meta_history_step revived; /* this version moves to the key */
    struct meta_history_step added;   /* the new version, or the new marker with its path */
    struct dfs_id clone;              /* for the trash, if `named` has hard links */
};

/* The plan for the request's target, in the scratch arena. NULL: it is in no versioned bucket, or needs none. */
struct meta_history_plan *meta_history_plan(struct dfs_meta *meta, const struct meta_intent *intent);

/* Appends what hard links need beforehand. It changes no version, and must precede any staged content. */
void meta_history_prepare(struct dfs_meta *meta, struct meta_history_plan *plan);

/* Begins the group, and makes the moves and the deletion. The key is then free for a new version. */
void meta_history_begin(struct dfs_meta *meta, const struct meta_history_plan *plan);
/* `file`: an unused ID. */
void meta_history_add_marker(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_id *file);
/* Gives the version that was just committed its ID. */
void meta_history_name(struct dfs_meta *meta, const struct meta_version *version, uint64_t code);
/* The group stays open for the outcome, but ends at the next meta_append_group. */
void meta_history_end(struct dfs_meta *meta);

#endif
