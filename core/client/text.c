/* Texts for people and checks of typed texts. */
#include "core/client/text.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *dfs_client_say(char words[CLIENT_WORDS_BYTES], const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(words, CLIENT_WORDS_BYTES, format, arguments);
    va_end(arguments);
    return words;
}

void dfs_client_append(char words[CLIENT_WORDS_BYTES], const char *text, size_t max)
{
    const size_t have = strlen(words);
    const size_t room = CLIENT_WORDS_BYTES - 1 - have;
    size_t count = strnlen(text, max);

    if (count > room)
        count = room;
    memcpy(words + have, text, count);
    words[have + count] = '\0';
}

size_t dfs_client_join(char ret_words[CLIENT_WORDS_BYTES], const char *verb, const char *subject, const char *sentence)
{
    ret_words[0] = '\0';
    dfs_client_append(ret_words, verb, CLIENT_WORDS_BYTES);
    if (subject[0] != '\0')
        dfs_client_append(ret_words, " ", CLIENT_WORDS_BYTES);
    dfs_client_append(ret_words, subject, CLIENT_PATH_SAID_BYTES);
    dfs_client_append(ret_words, ": ", CLIENT_WORDS_BYTES);
    const size_t head_bytes = strlen(ret_words);

    dfs_client_append(ret_words, sentence, CLIENT_WORDS_BYTES);
    return head_bytes;
}

char *dfs_client_copy_text(const char *text)
{
    const size_t bytes = strlen(text) + 1;

    return memcpy(dfs_alloc(bytes), text, bytes);
}

const char *dfs_client_path_fault(const char *path)
{
    const struct dfs_text text = dfs_text_of(path);

    if (text.count > DFS_PATH_BYTES_MAX)
        return "a path must not exceed 1024 bytes";
    return dfs_text_is_utf8(text) ? NULL : "a path must be valid UTF-8";
}

const char *dfs_client_login_fault(const char *user, const char *password)
{
    const struct dfs_m_login m = {.user = dfs_text_of(user), .password = dfs_text_of(password)};

    if (m.user.count > DFS_USER_BYTES_MAX || m.password.count > DFS_PASSWORD_BYTES_MAX)
        return "a user name must not exceed 64 bytes, nor a password 1024 bytes";
    return dfs_text_is_utf8(m.user) && dfs_text_is_utf8(m.password) ? NULL
                                                                    : "the user name and password must be valid UTF-8";
}

bool dfs_client_is_status(const struct dfs_incoming *in, struct client_status *ret_status)
{
    ret_status->status = DFS_OK;
    ret_status->retry_after_ns = 0;
    ret_status->reason = DFS_REASON_NONE;
    ret_status->words[0] = '\0';
    if (in->number != DFS_MSG_STATUS)
        return false;
    const struct dfs_m_status *m = in->body;

    ret_status->status = (enum dfs_status)m->status;
    ret_status->retry_after_ns = m->retry_after_ns;
    ret_status->reason = m->reason;
    if (m->words.count > 0 && m->reason != DFS_REASON_PLAIN)
        dfs_client_append(ret_status->words, m->words.at, m->words.count);
    else
        dfs_client_append(ret_status->words, dfs_status_words(ret_status->status), CLIENT_WORDS_BYTES);
    return true;
}

bool dfs_client_is_about_token(enum dfs_status status)
{
    return status == DFS_TOKEN_MISSING || status == DFS_TOKEN_INVALID || status == DFS_TOKEN_EXPIRED ||
           status == DFS_TOKEN_NOT_YET_VALID || status == DFS_TOKEN_WRONG_ISSUER ||
           status == DFS_TOKEN_WRONG_AUDIENCE || status == DFS_TOKEN_NOT_YOURS || status == DFS_TOKEN_REVOKED;
}
