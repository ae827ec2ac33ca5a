#include "sim/commands/options.h"

#include "core/base/assert.h"
#include "core/base/time.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "apps/options/options.h"
#include "sim/search/shell_word.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The exit codes for errors of the command line and of the system. */
#define EXIT_USAGE 2
#define EXIT_WORLD 7

static void print_error(const char *format, va_list arguments)
{
    char text[2 * PATH_MAX];

    (void)vsnprintf(text, sizeof text, format, arguments);
    (void)fprintf(stderr, "dfs-sim: %s\n", sim_printable(text).text);
}

int sim_usage_error(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return EXIT_USAGE;
}

int sim_scenario_error(const char *lines)
{
    (void)fprintf(stderr, "dfs-sim: %s\n", lines);
    return EXIT_USAGE;
}

int sim_world_error(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return EXIT_WORLD;
}

bool sim_number_read(const char *text, uint64_t max, uint64_t *ret_value)
{
    char *end = NULL;

    if (*text < '0' || *text > '9')
        return false;
    errno = 0;
    *ret_value = strtoull(text, &end, 10);
    return errno == 0 && *end == '\0' && *ret_value <= max;
}

bool sim_seeds_read(const char *text, uint64_t *ret_first, uint64_t *ret_last)
{
    char first[32];
    const char *dots = strstr(text, "..");

    if (dots == NULL) {
        if (!sim_number_read(text, INT64_MAX, ret_first))
            return false;
        *ret_last = *ret_first;
        return true;
    }
    if ((size_t)(dots - text) >= sizeof first)
        return false;
    memcpy(first, text, (size_t)(dots - text));
    first[dots - text] = '\0';
    if (!sim_number_read(first, INT64_MAX, ret_first))
        return false;
    *ret_last = INT64_MAX;
    return dots[2] == '\0' || (sim_number_read(dots + 2, INT64_MAX, ret_last) && *ret_last >= *ret_first);
}

int sim_options_code(enum sim_options_end end)
{
    DFS_ASSERT(end != SIM_OPTIONS_READ);
    return end == SIM_OPTIONS_HELP ? 0 : EXIT_USAGE;
}

/* Converts the options for dfs_options_next and appends --help. Returns their number. */
static size_t list_of(const struct sim_command *command, struct dfs_option ret_list[DFS_OPTIONS_MAX])
{
    const size_t count = command->options_count;

    DFS_ASSERT(count < DFS_OPTIONS_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct sim_option *option = &command->options[i];

        ret_list[i] = (struct dfs_option){option->name, option->letter, option->argument, option->help};
    }
    ret_list[count] = (struct dfs_option){"help", 'h', NULL, NULL};
    return count + 1;
}

static bool is_bounded(const struct sim_option *option)
{
    return (option->type == SIM_OPTION_NUMBER || option->type == SIM_OPTION_NUMBER_32) && option->max < INT64_MAX;
}

void sim_options_help(const struct sim_command *command)
{
    struct dfs_option list[DFS_OPTIONS_MAX];
    struct dfs_conf_text helps[DFS_OPTIONS_MAX] = {0};
    const size_t count = list_of(command, list);

    (void)fputs(command->before, stdout);
    if (command->options_count > 0)
        (void)putchar('\n');
    for (size_t i = 0; i < command->options_count; i++) {
        const struct sim_option *option = &command->options[i];

        if (option->help == NULL || !is_bounded(option))
            continue;
        dfs_conf_text_add(&helps[i], "%s; %" PRIu64 " to %" PRIu64, option->help, option->min, option->max);
        list[i].help = helps[i].bytes;
    }
    dfs_options_help(list, count);
    for (size_t i = 0; i < count; i++)
        dfs_conf_text_close(&helps[i]);
    if (command->after != NULL)
        (void)printf("\n%s", command->after);
}

/* Reading --------------------------------------------------------------------------------------------------------------- */

static bool read_number(const struct sim_option *option, const char *text, uint64_t *ret_value, struct dfs_why *ret_why)
{
    if (sim_number_read(text, option->max, ret_value) && *ret_value >= option->min)
        return true;
    dfs_why_set(ret_why, "\"%s\" is not a whole number from %" PRIu64 " to %" PRIu64, dfs_quote_text(text).text,
                option->min, option->max);
    return false;
}

static bool read_duration(const struct sim_option *option, const char *text, uint64_t *ret_value,
                          struct dfs_why *ret_why)
{
    struct dfs_why why;
    int64_t value = 0;

    if (dfs_duration_parse(text, &value, &why) == DFS_OK && value >= 0 && (uint64_t)value >= option->min) {
        *ret_value = (uint64_t)value;
        return true;
    }
    dfs_why_set(ret_why, "\"%s\" is not a duration%s; use a number and a unit, such as \"60s\"",
                dfs_quote_text(text).text, option->min > 0 ? " above 0" : "");
    return false;
}

static bool read_word(const struct sim_option *option, const char *text, int *ret_position, struct dfs_why *ret_why)
{
    char list[256] = "";
    size_t count = 0;
    size_t used = 0;

    for (; option->words[count] != NULL; count++) {
        if (strcmp(option->words[count], text) == 0) {
            *ret_position = (int)count;
            return true;
        }
        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", used > 0 ? ", " : "", option->words[count]);
        DFS_ASSERT(used < sizeof list);
    }
    dfs_why_set(ret_why, "invalid value \"%s\": expected one of %s%s", dfs_quote_text(text).text, list,
                dfs_words_suggest(text, option->words, count).text);
    return false;
}

/* Reads one option into its field. On false, *ret_why has the error. */
static bool take(const struct sim_option *option, void *base, const char *text, struct dfs_why *ret_why)
{
    char *field = (char *)base + option->offset;
    uint64_t value = 0;
    int position = 0;
    bool taken = true;

    switch (option->type) {
    case SIM_OPTION_FLAG:
        *(bool *)(void *)field = true;
        break;
    case SIM_OPTION_TEXT:
    case SIM_OPTION_INPUT:
    case SIM_OPTION_OUTPUT:
        *(const char **)(void *)field = text;
        break;
    case SIM_OPTION_NUMBER:
        taken = read_number(option, text, &value, ret_why);
        if (taken)
            *(uint64_t *)(void *)field = value;
        break;
    case SIM_OPTION_NUMBER_32:
        DFS_ASSERT(option->max <= UINT32_MAX);
        taken = read_number(option, text, &value, ret_why);
        if (taken)
            *(uint32_t *)(void *)field = (uint32_t)value;
        break;
    case SIM_OPTION_DURATION:
        taken = read_duration(option, text, &value, ret_why);
        if (taken)
            *(uint64_t *)(void *)field = value;
        break;
    case SIM_OPTION_WORD:
        taken = read_word(option, text, &position, ret_why);
        if (taken)
            memcpy(field, &position, sizeof position);
        break;
    case SIM_OPTION_CUSTOM:
        taken = option->read(field, text, ret_why);
        break;
    }
    if (taken && option->seen > 0)
        *(bool *)(void *)((char *)base + option->seen - 1) = true;
    return taken;
}

/* NULL if the option has another type or no value. */
static const char *file_of(const struct sim_option *option, enum sim_option_type type, const void *base)
{
    return option->type == type ? *(const char *const *)(const void *)((const char *)base + option->offset) : NULL;
}

/* Only regular files count: /dev/stdin and /dev/stdout may be the same terminal. */
static bool is_same_file(const char *a, const char *b)
{
    struct stat left;
    struct stat right;

    return a != NULL && b != NULL && stat(a, &left) == 0 && stat(b, &right) == 0 && S_ISREG(left.st_mode) &&
           left.st_dev == right.st_dev && left.st_ino == right.st_ino;
}

static enum sim_options_end check_outputs(const struct sim_command *command, const void *base, char **arguments,
                                          int count)
{
    for (size_t i = 0; i < command->options_count; i++) {
        const char *output = file_of(&command->options[i], SIM_OPTION_OUTPUT, base);
        bool is_input = false;

        for (int k = 0; k < count; k++)
            is_input |= is_same_file(output, arguments[k]);
        for (size_t k = 0; k < command->options_count; k++)
            is_input |= is_same_file(output, file_of(&command->options[k], SIM_OPTION_INPUT, base));
        if (is_input) {
            (void)sim_usage_error("--%s would overwrite the input file %s; choose another file name",
                                  command->options[i].name, output);
            return SIM_OPTIONS_WRONG;
        }
    }
    return SIM_OPTIONS_READ;
}

enum sim_options_end sim_options_read(const struct sim_command *command, int argc, char **argv, void *base,
                                      int *ret_first)
{
    struct dfs_option list[DFS_OPTIONS_MAX];
    struct dfs_options options = {.program = "dfs-sim", .list = list, .count = list_of(command, list)};
    struct dfs_why why;
    int at;

    while ((at = dfs_options_next(&options, argc, argv)) >= 0) {
        if ((size_t)at == command->options_count) {
            sim_options_help(command);
            return SIM_OPTIONS_HELP;
        }
        if (!take(&command->options[at], base, options.value, &why)) {
            (void)sim_usage_error("--%s: %s", command->options[at].name, why.text);
            return SIM_OPTIONS_WRONG;
        }
    }
    *ret_first = argc - options.arguments_count;
    return at == DFS_OPTIONS_END ? check_outputs(command, base, argv + *ret_first, options.arguments_count)
                                 : SIM_OPTIONS_WRONG;
}

unsigned sim_command_seconds(uint64_t timeout_ns)
{
    const uint64_t seconds = (timeout_ns + DFS_SECONDS - 1) / DFS_SECONDS;

    return seconds < UINT32_MAX ? (unsigned)seconds : UINT32_MAX;
}

uint32_t sim_command_workers(uint32_t most)
{
    const long count = sysconf(_SC_NPROCESSORS_ONLN);

    if (count < 1)
        return 1;
    return count > (long)most ? most : (uint32_t)count;
}

int sim_command_flush(int code)
{
    const bool bad = ferror(stdout) != 0;
    const int error = fflush(stdout) == 0 ? 0 : errno;

    if (!bad && error == 0)
        return code;
    const int world =
        sim_world_error("cannot write standard output: %s", error != 0 ? strerror(error) : "incomplete write");

    return code == 0 ? world : code;
}
