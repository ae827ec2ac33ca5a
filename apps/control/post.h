/* post.h - delivers one message to the webhook. */
#ifndef DFS_APPS_CONTROL_POST_H
#define DFS_APPS_CONTROL_POST_H

#include "apps/common/status/chat.h"

#include <stdatomic.h>

#define POST_TIMEOUT_S 8

/* Blocks until the service has accepted it, or *is_cancelled is set. A reason has no part of the URL. */
bool post_message(const char *url, const struct dfs_chat_message *message, atomic_bool *is_cancelled,
                  struct dfs_why *ret_why);

#endif
