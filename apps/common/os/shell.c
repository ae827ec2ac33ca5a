#include "apps/common/os/shell.h"

#include "core/base/assert.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+,:@%"

/* Ends the quotation, and begins another one after the quote. */
#define QUOTE "'\\''"

const char *dfs_shell_word(const char *text, char *ret_word, size_t bytes)
{
    const size_t count = strlen(text);
    const bool is_plain = count > 0 && count < bytes && strspn(text, PLAIN) == count;
    char *at = ret_word;

    DFS_ASSERT(bytes > sizeof QUOTE + 2);
    if (is_plain)
        return memcpy(ret_word, text, count + 1);
    *at++ = '\'';
    for (const char *from = text; *from != '\0' && at + sizeof QUOTE + 1 < ret_word + bytes; from++) {
        if (*from == '\'')
            at = stpcpy(at, QUOTE);
        else
            *at++ = *from;
    }
    memcpy(at, "'", sizeof "'");
    return ret_word;
}

const char *dfs_shell_path(const char *path, char *ret_word, size_t bytes)
{
    const size_t prefix_bytes = path[0] == '-' ? 1 : 0;

    DFS_ASSERT(bytes >= DFS_SHELL_WORD_BYTES_MIN);
    ret_word[0] = '/';
    (void)dfs_shell_word(path, ret_word + prefix_bytes, bytes - prefix_bytes);
    return ret_word;
}
