/* chat.h - a message for the webhook, in the form that the service at its URL accepts. It does no I/O. */
#ifndef DFS_APPS_COMMON_STATUS_CHAT_H
#define DFS_APPS_COMMON_STATUS_CHAT_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <jansson.h>

/* Discord accepts no more. */
#define DFS_CHAT_TEXT_BYTES_MAX 2000

/* BAD_CONFIG: it is no HTTP or HTTPS URL. The reason does not quote it. */
enum dfs_status dfs_chat_check_url(const char *url, struct dfs_why *ret_why);

struct dfs_chat_message {
    const char *content_type;
    char *body; /* for dfs_free */
};

/*
 * `news` is from dfs_alarms_news, with the texts "cluster", "sender" and, optionally, "remark", and the list "next" of
 * the status. The problems that do not fit are removed from it, but one always fits.
 */
struct dfs_chat_message dfs_chat_message(const char *url, json_t *news);

#endif
