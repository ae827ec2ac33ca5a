/*
 * pins.h - turns a page of a RENEW into pins.
 *
 * A mount with thousands of open files renews its session more than once a second. If all files of a page are current
 * and readable, the mount may send only its digest next time, and the server then checks only their version numbers.
 */
#ifndef DFS_CORE_META_SHARING_PINS_H
#define DFS_CORE_META_SHARING_PINS_H

#include "core/meta/server/conn.h"
#include "core/meta/state/sessions.h"

/* Adds the page to session->next_pins, and fills `changed` (in the scratch arena), `was_repeated` and `may_repeat`.
 * A repeated page that the server does not have adds nothing. false: the session would have too many files. */
[[nodiscard]] bool meta_pins_take_page(struct dfs_meta *meta, const struct meta_peer *peer,
                                       struct meta_session *session, const struct dfs_m_renew *body,
                                       struct dfs_m_renewed *renewed);

#endif
