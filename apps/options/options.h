/*
 * options.h - options of the command line, for all programs: getopt_long with the nearest option on a mistake, and the
 * list for --help.
 *
 * `--name VALUE`, `--name=VALUE`, a name cut short where that is unambiguous, one letter where the row has one, and
 * arguments between them. Of two rows with one letter, the first has it. --recursive is also -R, as in Linux.
 */
#ifndef DFS_APPS_OPTIONS_OPTIONS_H
#define DFS_APPS_OPTIONS_OPTIONS_H

#include <stddef.h>

/* Of the longest list (dfs put) and some more. */
#define DFS_OPTIONS_MAX 48

struct dfs_option {
    const char *name;  /* without "--" */
    char letter;       /* of the short form, 0: none */
    const char *value; /* what the value is called in the help; NULL: takes none */
    const char *help;  /* lines; NULL: not listed */
};

/*
 * Walks argv (argv[0] is the program or command). The struct is made with {0} and the named members.
 *
 *     struct dfs_options options = {.program = "dfs: put", .list = list, .count = N};
 *     while ((at = dfs_options_next(&options, argc, argv)) >= 0) switch (at) ...     position in the list
 *     if (at == DFS_OPTIONS_BAD) return 2;                                           the line was printed
 *     the arguments that are no options are options.arguments[0 .. options.arguments_count - 1]
 */
struct dfs_options {
    const char *program; /* begins the line of a mistake */
    const struct dfs_option *list;
    size_t count;
    bool is_quiet;     /* a mistake is not printed */
    bool stops_early;  /* the first argument ends the options */
    const char *value; /* of the option just found */
    bool is_letter;    /* that option was given in its short form */
    char **arguments;
    int arguments_count;
    bool started;
};

#define DFS_OPTIONS_END (-1)
#define DFS_OPTIONS_BAD (-2)

int dfs_options_next(struct dfs_options *options, int argc, char **argv);

/* For a program whose options need no reader. Stores each value at the option's position in the list, and "" for a
 * flag. It reads nothing after --help or --version. false: it has printed a mistake. */
bool dfs_options_collect(struct dfs_options *options, int argc, char **argv, const char *values[]);

/* Prints the list to standard output, aligned. */
void dfs_options_help(const struct dfs_option *list, size_t count);

#endif
