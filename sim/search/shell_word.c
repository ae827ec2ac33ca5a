#include "sim/search/shell_word.h"

#include "core/conf/text.h"

#include <stdio.h>
#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./,:=+@%"
#define QUOTE "'\\''" /* ends the quotes, adds a quoted quote, and begins them again */

struct sim_shell_word sim_printable(const char *text)
{
    struct sim_shell_word said;

    dfs_quote_into(said.text, sizeof said.text, text, strlen(text));
    return said;
}

static struct sim_shell_word escaped(const char *word)
{
    struct sim_shell_word said = {"$'"};
    size_t at = strlen(said.text);

    for (; *word != '\0' && at + sizeof "\\377'" < sizeof said.text; word++)
        at += (size_t)snprintf(said.text + at, sizeof said.text - at, strchr(PLAIN, *word) != NULL ? "%c" : "\\%03o",
                               (unsigned char)*word);
    said.text[at] = '\'';
    return said;
}

struct sim_shell_word sim_shell_word(const char *word)
{
    const size_t last = SIM_SHELL_WORD_BYTES - sizeof QUOTE - 1;
    struct sim_shell_word said;
    size_t at = 0;

    if (word[0] != '\0' && word[strspn(word, PLAIN)] == '\0' && strlen(word) < SIM_SHELL_WORD_BYTES) {
        memcpy(said.text, word, strlen(word) + 1);
        return said;
    }
    if (strncmp(sim_printable(word).text, word, SIM_SHELL_WORD_BYTES / 2) != 0)
        return escaped(word);
    said.text[at++] = '\'';
    for (; *word != '\0' && at < last; word++) {
        if (*word != '\'') {
            said.text[at++] = *word;
            continue;
        }
        memcpy(said.text + at, QUOTE, sizeof QUOTE - 1);
        at += sizeof QUOTE - 1;
    }
    said.text[at++] = '\'';
    said.text[at] = '\0';
    return said;
}
