/*
 * cause.h - the sentence that says why no metadata or auth server serves a client, and what to do about it.
 */
#ifndef DFS_CORE_CLIENT_CAUSE_H
#define DFS_CORE_CLIENT_CAUSE_H

#include "core/auth/auth_client.h"
#include "core/client/text.h"
#include "core/wire/finder.h"

/* Of one round through the metadata servers. Zeros before the first. */
struct client_cause {
    uint32_t rank;                   /* of the remedy: the reason that explains most decides */
    char server[CLIENT_WORDS_BYTES]; /* "HOST (REASON)" of the one that decided */
    char remedy[CLIENT_WORDS_BYTES];
};

/* As dfs_finder_failed; `reason` NULL: the words of the status.
 * true: all were asked, and ret_words is the sentence. */
bool dfs_client_cause_add(struct client_cause *cause, struct dfs_finder *finder, enum dfs_status status,
                          enum dfs_reason outage, const char *reason, char ret_words[CLIENT_WORDS_BYTES]);

/* The sentence for a round that is not over: the server that is being asked counts as silent. */
void dfs_client_cause_silent(const struct client_cause *cause, const struct dfs_finder *finder,
                             char ret_words[CLIENT_WORDS_BYTES]);

/* The sentence for a request to auth that is unanswered, or was given up for that. */
void dfs_client_cause_auth(const struct dfs_auth_client *auth, char ret_words[CLIENT_WORDS_BYTES]);

#endif
