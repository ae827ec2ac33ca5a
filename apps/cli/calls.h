/*
 * calls.h - a typed function for each request to the metadata server, generated from core/wire/schema.h:
 *
 *     enum dfs_status cli_call_NAME(struct cli_session *session, const char *what, const struct dfs_m_NAME *request,
 *                                   struct dfs_m_REPLY **ret_reply);
 *
 * It waits for the reply, and prints a failure as cli_session_end does. On success, it frees *ret_reply and replaces it
 * with a copy of the reply, so that a loop over pages can use one variable. The copy is one allocation, and its texts
 * are terminated. `ret_reply` may be nullptr.
 */
#ifndef DFS_APPS_CLI_CALLS_H
#define DFS_APPS_CLI_CALLS_H

#include "apps/cli/cli.h"
#include "apps/common/owned.h"

/* A copy of a message or of one of its parts, with all its texts and lists, for dfs_free. */
void *cli_copy(const struct dfs_layout *layout, const void *value);

/* For the functions below. */
enum dfs_status cli_call(struct cli_session *session, const char *what, enum dfs_client_command code,
                         const void *request, uint32_t reply_number, void *ret_reply);

#define X(number, NAME, name, ...) typedef struct dfs_m_##name cli_message_##NAME;
DFS_MESSAGE_MAP(X)
#undef X

#define X(number, NAME, name, encodings, description, REPLY, ...) \
    static inline enum dfs_status cli_call_##name(struct cli_session *session, const char *what, \
                                                  const struct dfs_m_##name *request, cli_message_##REPLY **ret_reply) \
    { \
        return cli_call(session, what, DFS_CLIENT_##NAME, request, DFS_MSG_##REPLY, ret_reply); \
    }
DFS_REQUEST_MAP(X)
#undef X

#endif
