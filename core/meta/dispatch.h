/*
 * dispatch.h - messages: which handler gets each of them, from whom and in which phase (server/handlers.h).
 */
#ifndef DFS_CORE_META_DISPATCH_H
#define DFS_CORE_META_DISPATCH_H

#include "core/meta/server/server.h"

/* EV_OPEN, EV_RECV or EV_CLOSED of a connection. One whose peer is closed already is ignored. */
void meta_dispatch(struct dfs_meta *meta, const struct dfs_event *event);

/* Why a server with a shared journal does not serve, as it tells its clients. */
enum dfs_reason meta_dispatch_outage(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
