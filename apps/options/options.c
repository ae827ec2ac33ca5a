#include "apps/options/options.h"

#include "core/base/assert.h"
#include "core/conf/words.h"
#include "core/conf/text.h"

#include <getopt.h>
#include <stdio.h>
#include <string.h>

/* getopt_long returns this number plus the place of the option. It is above all letters, which are short options. */
#define FOUND_FIRST 256

/* false: `start` does not begin the names of several options. */
static bool refuse_ambiguous(const struct dfs_options *options, const char *start)
{
    struct dfs_conf_text names = {0};
    size_t count = 0;

    for (size_t i = 0; i < options->count; i++)
        if (options->list[i].help != NULL && strncmp(options->list[i].name, start, strlen(start)) == 0)
            dfs_conf_text_add(&names, "%s--%s", count++ > 0 ? " or " : "", options->list[i].name);
    if (count > 1)
        (void)fprintf(stderr, "%s: option --%s is ambiguous; write %s\n", options->program, start, names.bytes);
    dfs_conf_text_close(&names);
    return count > 1;
}

/* No option has the name that was typed: names the nearest one. */
static void refuse_unknown(const struct dfs_options *options, const char *typed)
{
    const char *names[DFS_OPTIONS_MAX];
    const struct dfs_quoted name = dfs_quote(typed, strcspn(typed, "="));
    const char *nearest;

    if (refuse_ambiguous(options, name.text + strspn(name.text, "-")))
        return;
    for (size_t i = 0; i < options->count; i++)
        names[i] = options->list[i].name;
    nearest = dfs_words_nearest(name.text + strspn(name.text, "-"), names, options->count);
    (void)fprintf(stderr, "%s: unknown option %s; %s%s%s\n", options->program, name.text,
                  nearest != NULL ? "did you mean --" : "see --help", nearest != NULL ? nearest : "",
                  nearest != NULL ? "?" : "");
}

/* getopt_long leaves in optopt the letter, or the place of the option, that it complains of; 0: the long name is
 * unknown. */
static void refuse(const struct dfs_options *options, const char *typed, bool value_missing)
{
    if (optopt == 0)
        refuse_unknown(options, typed);
    else if (optopt >= FOUND_FIRST)
        (void)fprintf(stderr, "%s: option --%s %s\n", options->program, options->list[optopt - FOUND_FIRST].name,
                      value_missing ? "needs a value" : "takes no value");
    else if (value_missing)
        (void)fprintf(stderr, "%s: option -%c needs a value\n", options->program, optopt);
    else
        (void)fprintf(stderr, "%s: unknown option -%c; see --help\n", options->program, optopt);
}

static bool is_recursive(const struct dfs_option *option)
{
    return strcmp(option->name, "recursive") == 0;
}

int dfs_options_next(struct dfs_options *options, int argc, char **argv)
{
    struct option longs[DFS_OPTIONS_MAX + 1] = {0};
    char shorts[2 * DFS_OPTIONS_MAX + 4];
    size_t used = 0;
    int found;

    DFS_ASSERT(options->count <= DFS_OPTIONS_MAX);
    if (options->stops_early)
        shorts[used++] = '+';
    shorts[used++] = ':';
    for (size_t i = 0; i < options->count; i++) {
        const struct dfs_option *option = &options->list[i];

        longs[i] = (struct option){.name = option->name,
                                   .has_arg = option->value != NULL ? required_argument : no_argument,
                                   .val = FOUND_FIRST + (int)i};
        if (option->letter != 0)
            shorts[used++] = option->letter;
        if (option->letter != 0 && option->value != NULL)
            shorts[used++] = ':';
        if (is_recursive(option))
            shorts[used++] = 'R';
    }
    shorts[used] = '\0';
    if (!options->started) {
        optind = 0; /* glibc: begin anew, with another argv */
        opterr = 0;
        options->started = true;
    }
    found = getopt_long(argc, argv, shorts, longs, NULL);
    options->value = optarg;
    options->is_letter = found < FOUND_FIRST;
    if (found == -1) {
        options->arguments = argv + optind;
        options->arguments_count = argc - optind;
        return DFS_OPTIONS_END;
    }
    if (found == '?' || found == ':') {
        if (!options->is_quiet)
            refuse(options, argv[optind - 1], found == ':');
        return DFS_OPTIONS_BAD;
    }
    for (size_t i = 0; i < options->count; i++)
        if (found == FOUND_FIRST + (int)i || found == options->list[i].letter ||
            (found == 'R' && is_recursive(&options->list[i])))
            return (int)i;
    dfs_unreachable("getopt returned an option that is not in the option table");
}

/* "-j, --jobs N" */
static size_t form(const struct dfs_option *option, bool letters, char *text, size_t room)
{
    char letter[8] = "";

    if (option->letter != 0)
        (void)snprintf(letter, sizeof letter, "-%c, ", option->letter);
    return (size_t)snprintf(text, room, "%*s--%s%s%s", letters ? 4 : 0, letter, option->name,
                            option->value != NULL ? " " : "", option->value != NULL ? option->value : "");
}

bool dfs_options_collect(struct dfs_options *options, int argc, char **argv, const char *values[])
{
    int at;

    while ((at = dfs_options_next(options, argc, argv)) >= 0) {
        const struct dfs_option *option = &options->list[at];

        values[at] = option->value != nullptr ? options->value : "";
        if (strcmp(option->name, "help") == 0 || strcmp(option->name, "version") == 0)
            break;
    }
    return at != DFS_OPTIONS_BAD;
}

void dfs_options_help(const struct dfs_option *list, size_t count)
{
    char text[64];
    size_t width = 0;
    bool letters = false;

    for (size_t i = 0; i < count; i++)
        letters = letters || (list[i].help != NULL && list[i].letter != 0);
    for (size_t i = 0; i < count; i++) {
        const size_t bytes = list[i].help != NULL ? form(&list[i], letters, text, sizeof text) : 0;

        width = bytes > width ? bytes : width;
    }
    for (size_t i = 0; i < count; i++) {
        struct dfs_option option = list[i];

        if (option.help == NULL)
            continue;
        for (size_t earlier = 0; earlier < i; earlier++)
            if (list[earlier].letter == option.letter)
                option.letter = 0;
        (void)form(&option, letters, text, sizeof text);
        (void)printf("  %-*s  ", (int)width, text);
        for (const char *at = option.help; *at != '\0'; at++) {
            (void)putchar(*at);
            if (*at == '\n')
                (void)printf("%*s", (int)width + 4, "");
        }
        (void)putchar('\n');
    }
}
