/*
 * text.h - texts for people, checks of texts that people typed, and the status in an answer.
 *
 * Pure functions on memory of the caller.
 */
#ifndef DFS_CORE_CLIENT_TEXT_H
#define DFS_CORE_CLIENT_TEXT_H

#include "core/env/trouble.h"
#include "core/wire/link.h"

/* An error text; longer ones are cut. */
#define CLIENT_WORDS_BYTES 512
#define CLIENT_PATH_SAID_BYTES 100 /* of a path in such a text */

/* printf into `words`, always terminated. Returns `words`. */
const char *dfs_client_say(char words[CLIENT_WORDS_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Appends at most `max` bytes of `text` to `words`, as far as there is room. Successful operations use it, because printf takes longer than a message. */
void dfs_client_append(char words[CLIENT_WORDS_BYTES], const char *text, size_t max);

/* Writes "VERB SUBJECT: SENTENCE", and returns where the sentence begins. The subject may be empty. */
size_t dfs_client_join(char ret_words[CLIENT_WORDS_BYTES], const char *verb, const char *subject, const char *sentence);

char *dfs_client_copy_text(const char *text); /* the caller frees it with dfs_free */

const char *dfs_client_path_fault(const char *path);
const char *dfs_client_login_fault(const char *user, const char *password);

/* What a STATUS says; OK without a text for any other message. */
struct client_status {
    enum dfs_status status;
    dfs_duration_ns retry_after_ns;
    enum dfs_reason reason;
    char words[CLIENT_WORDS_BYTES];
};
bool dfs_client_is_status(const struct dfs_incoming *in, struct client_status *ret_status);

/* The status refuses the token on the connection, not the request. */
bool dfs_client_is_about_token(enum dfs_status status);

/* A server could not be reached, or could not serve for now. ABORTED is a connection that broke. */
static inline bool dfs_client_is_outage(enum dfs_status status)
{
    return status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_UNAVAILABLE || status == DFS_ABORTED;
}

#endif
