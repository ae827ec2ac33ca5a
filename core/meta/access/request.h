/*
 * request.h - a client's request, and its intent: what it declares to need before its handler runs (admit/admit.h).
 *
 * In each field of an intent, zero is either the safe choice or fails an assertion, so no rule can be forgotten.
 */
#ifndef DFS_CORE_META_ACCESS_REQUEST_H
#define DFS_CORE_META_ACCESS_REQUEST_H

#include "core/meta/server/conn.h"

#include <string.h>

/* What the result depends on. Write leases on all of it are recalled first. */
enum meta_reach {
    META_REACH_NAME,      /* the directory that contains the path */
    META_REACH_DIRECTORY, /* the names in the directory at the path */
    META_REACH_TREE,      /* everything at or below the path */
    META_REACH_INODE,     /* nothing, if the request gives an entry or a file ID; otherwise as NAME */
    META_REACH_SNAPSHOT   /* as TREE, but the request proceeds without them after a timeout (snapshots/take.h) */
};

/* Whether a path that is only read may lead into a snapshot. */
enum meta_in_snapshot {
    META_LIVE_ONLY,
    META_ALSO_PAST,
    META_ALSO_PAST_PREFIX /* only what precedes its last slash is resolved, and needs the scope */
};

/* A directory in a snapshot, or the index of a live one (tree/view.h). */
struct meta_view {
    uint64_t tick;     /* 0: none; or DFS_TICK_INDEX */
    uint64_t folder;   /* its number */
    uint64_t inode;    /* as clients see it */
    bool checks_modes; /* the index omits snapshots that would let a mount skip a directory that was private */
};

/* A path in a request. The pointers lead into the request's body, where admission replaces a relative path with the
 * whole one, and clears `at` unless the request is about that file itself. */
struct meta_target {
    struct dfs_text *path;     /* NULL: none */
    uint64_t *at;              /* NULL: the message has no such field */
    const struct dfs_id *file; /* names a version instead of the path, unless it is NULL or zero */
    const char *modes;         /* that the scope must allow, such as "rw"; "": none */
    enum meta_reach reach;
    enum meta_in_snapshot past;
    const struct dfs_w_past *within; /* the path is relative to this; NULL: it is not */
    enum dfs_kind kind;              /* what the request expects or creates there */
    bool changes;                    /* a mount may have cached what changes, so all leases are recalled */
    bool touches;                    /* it changes something that no mount caches, but snapshots keep */
    bool adds_name;                  /* the path must be valid, and fit in the name table */
    bool may_hide_index;             /* it may be `.snapshots` itself, in a directory without snapshots of its own */
    bool is_prefix;                  /* the path is the beginning of paths, and may end in '/' */
    bool may_be_file;                /* `at` may be a file, if the path is empty */
    bool may_pass;                   /* a scope on something below the path is enough */
    bool admits_writers;             /* the mode 'w' is enough */
    bool is_in_reply;                /* MADE answers a retry with what is at this path */
};

enum meta_session_rule {
    META_SESSION_CHECKED,  /* if the request names a session, it must be alive */
    META_SESSION_OPTIONAL, /* a session that has ended counts as none */
    META_SESSION_REQUIRED
};

enum meta_appends {
    META_APPENDS_NOTHING, /* asserted */
    META_APPENDS_ALWAYS,  /* the request is refused while the journal accepts no changes */
    META_APPENDS_IF_ABLE  /* the request is served even then, and its handler skips what can wait */
};

/* What the request may do in a versioned bucket (tree/bucket.h). Admission makes a plan for the last three. */
enum meta_versions {
    META_VERSIONS_UNAWARE, /* nothing */
    META_VERSIONS_UNLINK,  /* nothing to an object, but it may remove other files, or the empty bucket */
    META_VERSIONS_REPAIR,  /* an administrator may replace a file in place; the handler checks that it is lost */
    META_VERSIONS_EXEMPT,  /* it changes no version */
    META_VERSIONS_WRITE,
    META_VERSIONS_DELETE,
    META_VERSIONS_TOUCH
};

struct meta_history_plan;

struct meta_intent {
    const struct dfs_id *operation; /* the request is applied once for each; NULL: it may be repeated */
    bool answers_retry;             /* the handler is called for retries too, with `earlier` */
    bool is_admin;                  /* it needs mode 'a' on the whole cluster */
    uint64_t *session;              /* NULL: the message has no such field */
    enum meta_session_rule session_rule;
    struct meta_target target;
    struct meta_target to;
    struct dfs_text required; /* as in PUT_OPEN_2; it needs 'r', unless it is a directory above the target */
    bool relinks;             /* it gives names to existing files, or removes some (sessions/writers.h) */
    struct dfs_text limited;  /* the account whose quota changes; its write leases are recalled first */
    enum meta_versions versions;
    uint64_t object_version; /* that it names; 0: none */
    enum meta_appends appends;
};

/* Lives until its handler returns. */
struct meta_request {
    struct meta_peer *peer;
    uint32_t id;
    uint32_t reply; /* the number of the message that answers it */
    struct meta_intent intent;

    /* What admission has found, or NULL. */
    struct meta_session *session;
    struct meta_version *version;       /* that target.file names */
    const struct meta_outcome *earlier; /* of the same operation */
    struct meta_history_plan *history;  /* the target is a key of a versioned bucket */
    /* The target is in a snapshot, at `in_view` below `view`. Its path is then the one that scopes know, without
     * ".snapshots/NAME", and `typed` is the one that the client sent. */
    struct meta_view view;
    struct dfs_text in_view;
    struct dfs_text typed;
    bool has_given_up; /* waiting for write leases */
};

/* The target that has this path, or NULL. The second one counts only if the request may write there. */
static inline const struct meta_target *meta_request_target(const struct meta_request *request, struct dfs_text path)
{
    const struct meta_target *to = &request->intent.to;
    const struct meta_target *target = &request->intent.target;

    if (to->path != NULL && dfs_text_equal(*to->path, path) && strchr(to->modes, 'w') != NULL)
        return to;
    return target->path != NULL && dfs_text_equal(*target->path, path) ? target : NULL;
}

#endif
