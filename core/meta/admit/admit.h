/*
 * admit.h - the one path by which a client's request reaches its handler.
 *
 * The stages run in this order: token, session, resolution of paths, scope, earlier outcome, read-only paths, journal
 * space, leases, new names, rows for snapshots. Each takes what it needs from the request's intent
 * (access/request.h), and may answer or park the request. The handler only decides and appends. Its result goes to
 * finish.h.
 *
 * Each REQUEST of core/wire/schema.h and each row below has two functions, so a missing one fails to link:
 *
 *   meta_intent_NAME   looks only at the body. Rows with the admission ADMIN or ANY have none.
 *   meta_on_NAME       gets the body with whole paths. The body lives until it returns.
 */
#ifndef DFS_CORE_META_ADMIT_ADMIT_H
#define DFS_CORE_META_ADMIT_ADMIT_H

#include "core/meta/admit/finish.h"

/* X(NAME, name, REPLY, flags): the messages of uploads and downloads, which the client sends without a REQUEST row. */
#define META_TRANSFER_MAP(X) \
    X(PUT_OPEN, put_open, PUT_PLAN, DFS_QUIET) \
    X(PUT_PLACE, put_place, PUT_PLACED, DFS_QUIET) \
    X(PUT_COMMIT, put_commit, PUT_DONE, DFS_QUIET) \
    X(PUT_ABORT, put_abort, STATUS, 0) \
    X(GET_OPEN, get_open, GET_PLAN, DFS_QUIET) \
    X(BLOCK_BAD, block_bad, STATUS, 0)

#define X(NAME, name, ...) \
    struct meta_intent meta_intent_##name(struct dfs_m_##name *body); \
    struct meta_result meta_on_##name(struct dfs_meta *meta, struct meta_request *request, \
                                      const struct dfs_m_##name *body);
#define REQUEST(number, NAME, name, ...) X(NAME, name, 0)
META_TRANSFER_MAP(X)
DFS_REQUEST_MAP(REQUEST)
#undef REQUEST
#undef X

/* Runs all stages. false: the request was answered or parked. */
[[nodiscard]] bool meta_admit(struct dfs_meta *meta, struct meta_request *request);

/* For a handler that learns its intent from the server's state: replaces the intent, whose paths must be whole, and
 * runs the stages for scope, journal, leases and snapshots. false: the request was answered or parked. */
[[nodiscard]] bool meta_admit_again(struct dfs_meta *meta, struct meta_request *request,
                                    const struct meta_intent *intent);

#endif
