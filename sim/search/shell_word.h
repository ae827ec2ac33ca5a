/*
 * shell_word.h - quotes a word of a command line that users copy into a shell.
 */
#ifndef DFS_SIM_SEARCH_SHELL_WORD_H
#define DFS_SIM_SEARCH_SHELL_WORD_H

#include <stddef.h>

/* Longer words are cut. No name of an existing file is longer. */
#define SIM_SHELL_WORD_BYTES 8192

/* Room for a command with two such words: the program and the scenario. */
#define SIM_REPEAT_BYTES (2 * SIM_SHELL_WORD_BYTES + 256)

struct sim_shell_word {
    char text[SIM_SHELL_WORD_BYTES];
};

/* Puts the word into single quotes if it has characters that a shell would interpret. A word with control
 * characters, or that is not UTF-8, gets the escapes of $'...'. */
struct sim_shell_word sim_shell_word(const char *word);

/* As dfs_quote_text, with room for file names. */
struct sim_shell_word sim_printable(const char *text);

#endif
