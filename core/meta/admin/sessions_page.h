/*
 * sessions_page.h - a session as administrators see it.
 */
#ifndef DFS_CORE_META_ADMIN_SESSIONS_PAGE_H
#define DFS_CORE_META_ADMIN_SESSIONS_PAGE_H

#include "core/meta/server/server.h"
#include "core/meta/state/sessions.h"

struct dfs_w_session meta_session_describe(const struct dfs_meta *meta, const struct meta_session *session);

#endif
