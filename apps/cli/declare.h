/*
 * declare.h - a command declares its options, its operands and its function. driver.c does the rest: it parses, prints
 * the help, closes the session and chooses the exit code. README.md has an example.
 */
#ifndef DFS_APPS_CLI_DECLARE_H
#define DFS_APPS_CLI_DECLARE_H

#include "apps/options/options.h"
#include "core/base/status.h"

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

struct cli;
struct cli_option;

/* Options ---------------------------------------------------------------------------------------------------------- */

/* Stores an option in its field, or refuses it with cli_bad_usage. It is called each time that the option is given.
 * `value` is nullptr for a flag, and otherwise lasts as long as the process. */
typedef enum dfs_status cli_reader(struct cli *cli, const struct cli_option *option, const char *value, void *field);

struct cli_option {
    struct dfs_option form;
    cli_reader *read;
    size_t offset;     /* of its field in the command's struct, which starts zeroed */
    const char *words; /* of CLI_WORD */
    uint8_t group;     /* two options with the same number contradict each other; 0: none */
};

cli_reader cli_option_flag, cli_option_text, cli_option_word, cli_option_version, cli_option_time, cli_option_parallel,
    cli_option_ignored;

/* The offset of a field. It does not compile unless the field has this type. */
#define CLI_FIELD(owner, field, type) _Generic(&((struct owner *)nullptr)->field, type *: offsetof(struct owner, field))

/* In all of these, `owner` is the tag of the command's struct, `letter` is 0 if the option has no short form, and
 * `value` names the option's value in the help. The optional arguments set other members, as in .group = 1. */
#define CLI_READ(owner, field, type, reader, name, letter, value, help, ...) \
    {.form = {name, letter, value, help}, .read = (reader), .offset = CLI_FIELD(owner, field, type), __VA_ARGS__}
#define CLI_FLAG(owner, field, name, letter, ...) \
    CLI_READ(owner, field, bool, cli_option_flag, name, letter, nullptr, __VA_ARGS__)
#define CLI_TEXT(owner, field, ...) CLI_READ(owner, field, const char *, cli_option_text, __VA_ARGS__)
/* The field becomes the position of the value among `choices`, such as "sync|async", counted from 1. */
#define CLI_WORD(owner, field, choices, name, letter, value, help, ...) \
    CLI_READ(owner, field, int, cli_option_word, name, letter, value, help, .words = (choices), __VA_ARGS__)
/* The number of a file's version. */
#define CLI_VERSION(owner, field, ...) CLI_READ(owner, field, uint64_t, cli_option_version, __VA_ARGS__)
/* In milliseconds: a local time as cli_time prints it, or a duration before now. */
#define CLI_TIME(owner, field, ...) CLI_READ(owner, field, uint64_t, cli_option_time, __VA_ARGS__)

#define CLI_IGNORED(name, letter, help) {.form = {name, letter, nullptr, help}, .read = cli_option_ignored}
/* Linux users type it out of habit, and would otherwise get the help. */
#define CLI_HUMAN CLI_IGNORED("human-readable", 'h', "no effect: sizes always have units")
/* It applies to the session. */
#define CLI_PARALLEL \
    {.form = {"parallel", 0, "N", "number of blocks to transfer concurrently; default: the profile's setting"}, \
     .read = cli_option_parallel}

static inline const char *cli_given_or(const char *given, const char *otherwise)
{
    return given != nullptr ? given : otherwise;
}

/* Commands --------------------------------------------------------------------------------------------------------- */

#define CLI_REQUIRED_MAX 3
#define CLI_ANY (INT_MAX - CLI_REQUIRED_MAX)

struct cli_handler {
    enum dfs_status (*run)(struct cli *cli, void *given);
    const struct cli_option *options; /* without --profile, --json and --help */
    size_t options_count;
    size_t given_bytes;
    void (*close)(void *given); /* frees what readers have allocated, also after a mistake; may be nullptr */

    const char *required[CLI_REQUIRED_MAX]; /* each operand as it follows "missing ": "argument PATH" */
    int optional;                           /* so many more may follow, or CLI_ANY */
    bool is_raw; /* every word is an operand, also --help, because another program reads them */
};

/*
 * These define the command that has this symbol in commands.def. `function` takes a struct cli *, and with options
 * also a struct `owner` *. It reports its own failures, as cli_fail does. The optional arguments set `required`,
 * `optional` and `close`.
 */
#define CLI_COMMAND(symbol, function, ...) \
    static enum dfs_status cli_##symbol##_run(struct cli *cli, void *) \
    { \
        return function(cli); \
    } \
    const struct cli_handler cli_##symbol##_handler = {.run = cli_##symbol##_run, __VA_ARGS__}

#define CLI_COMMAND_WITH(symbol, function, owner, list, ...) \
    static enum dfs_status cli_##symbol##_run(struct cli *cli, void *given) \
    { \
        return function(cli, (struct owner *)given); \
    } \
    const struct cli_handler cli_##symbol##_handler = {.run = cli_##symbol##_run, \
                                                       .options = (list), \
                                                       .options_count = sizeof(list) / sizeof(list)[0], \
                                                       .given_bytes = sizeof(struct owner), \
                                                       __VA_ARGS__}

/* Runs the command that follows argv[0], and may reorder argv. */
enum dfs_status cli_run(int argc, char **argv);

#endif
