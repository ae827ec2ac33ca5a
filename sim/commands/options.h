/*
 * options.h - the options of a command of dfs-sim. One table describes them for the parser, for `--help` and for error
 * messages.
 *
 * Options are read as by getopt_long: `--name VALUE`, `--name=VALUE`, or an abbreviation that only one name begins
 * with. Some have a letter as well. Arguments may stand between options. Every command has --help.
 */
#ifndef DFS_SIM_COMMANDS_OPTIONS_H
#define DFS_SIM_COMMANDS_OPTIONS_H

#include "core/conf/text.h"

#include <stddef.h>
#include <stdint.h>

/* The type of an option's field in the command's struct. */
enum sim_option_type {
    SIM_OPTION_FLAG,      /* bool; no value */
    SIM_OPTION_TEXT,      /* const char *, points into argv */
    SIM_OPTION_INPUT,     /* TEXT that names a file to read */
    SIM_OPTION_OUTPUT,    /* TEXT that names a file to write; refused if an argument or INPUT is the same file */
    SIM_OPTION_NUMBER,    /* uint64_t */
    SIM_OPTION_NUMBER_32, /* uint32_t */
    SIM_OPTION_DURATION,  /* uint64_t, nanoseconds */
    SIM_OPTION_WORD,      /* an enum; its value is the position in `words` */
    SIM_OPTION_CUSTOM     /* read by the function `read` */
};

/* One option. Members that a type does not need stay 0. */
struct sim_option {
    const char *name;     /* without the dashes */
    char letter;          /* of the short form, 0: none */
    const char *argument; /* the name of its value in --help; NULL: it takes none */
    enum sim_option_type type;
    size_t offset;            /* of the field in the command's struct */
    size_t seen;              /* SIM_OPTION_SEEN_AT, or 0 */
    uint64_t min;             /* of numbers; of durations: 1 if 0 is not allowed */
    uint64_t max;             /* of numbers; INT64_MAX: the largest number of JSON */
    const char *const *words; /* WORD: the choices; NULL ends the list */
    /* CUSTOM: reads `text` into what is at `offset`. On false, *ret_why has the error to print after "--name: ". */
    bool (*read)(void *base, const char *text, struct dfs_why *ret_why);
    const char *help; /* lines; NULL: not listed */
};

/* The place of a bool in the struct, which is set when the option is given. */
#define SIM_OPTION_SEEN_AT(type, member) (offsetof(type, member) + 1)

struct sim_command {
    const char *name;
    const char *line; /* its line in `dfs-sim --help`, without "dfs-sim " */
    int (*run)(const struct sim_command *command, const char *program, int argc,
               char **argv); /* argv[0] is the command's name */
    const struct sim_option *options;
    size_t options_count;
    const char *before; /* the text of --help above the options; `after` is the text below */
    const char *after;
};

#define SIM_OPTIONS(table) .options = (table), .options_count = sizeof(table) / sizeof((table)[0])

/* The results of sim_options_read. */
enum sim_options_end {
    SIM_OPTIONS_READ, /* argv[*ret_first] is the first argument that is no option; all others follow it */
    SIM_OPTIONS_HELP, /* --help was printed; the program ends with exit code 0 */
    SIM_OPTIONS_WRONG /* an error was printed on standard error; the program ends with exit code 2 */
};

/* Reads the options into the struct at `base`, which has the defaults. Moves all arguments that are no options to the
 * end of argv. */
enum sim_options_end sim_options_read(const struct sim_command *command, int argc, char **argv, void *base,
                                      int *ret_first);

/* The exit code for HELP or WRONG. */
int sim_options_code(enum sim_options_end end);

/* Prints the help of a command on standard output. */
void sim_options_help(const struct sim_command *command);

/* Reads a whole number. Returns false if the text has anything but digits, or the number is above `max`. */
bool sim_number_read(const char *text, uint64_t max, uint64_t *ret_value);

/* Reads seeds: "A..B", "A" or "A..". The last has no end, which is INT64_MAX. */
bool sim_seeds_read(const char *text, uint64_t *ret_first, uint64_t *ret_last);

/* Both print "dfs-sim: ..." on standard error. They return the exit code for wrong usage (2), and for a file, process
 * or memory that could not be used (7). */
int sim_usage_error(const char *format, ...) __attribute__((format(printf, 1, 2)));
int sim_world_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints the errors of a scenario file, whose text the reader has quoted. Returns the exit code. */
int sim_scenario_error(const char *lines);

/* Flushes standard output. Returns `code`, or 7 instead of 0 if some output could not be written. */
int sim_command_flush(int code);

/* The default of --jobs: one process for each processor, but not more than `most`. */
uint32_t sim_command_workers(uint32_t most);

/* Converts a --timeout to whole seconds, rounded up. */
unsigned sim_command_seconds(uint64_t timeout_ns);

#endif
