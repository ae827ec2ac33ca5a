/* shell.h - words for the commands that messages tell the user to run. */
#ifndef DFS_APPS_COMMON_OS_SHELL_H
#define DFS_APPS_COMMON_OS_SHELL_H

#include <stddef.h>

#define DFS_SHELL_WORD_BYTES_MIN 16 /* the least room for a result */

/* Quotes the text, if necessary, so that a shell passes it on as one word. A result that does not fit into `bytes` is
 * shortened, and still has its closing quote. Returns ret_word. */
const char *dfs_shell_word(const char *text, char *ret_word, size_t bytes);

/* The same for a path in the cluster. One that looks like an option gets a leading slash, which names the same. */
const char *dfs_shell_path(const char *path, char *ret_word, size_t bytes);

#endif
