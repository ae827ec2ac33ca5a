#include "apps/cli/commands.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define HEADING(text)
#define GROUP(...)
#define COMMAND(symbol, ...) extern const struct cli_handler cli_##symbol##_handler;
#include "apps/cli/commands.def"
#undef HEADING
#undef GROUP
#undef COMMAND

/* Rows without a name are headings. */
static const struct cli_command commands[] = {
#define HEADING(text) {.name = "", .help = (text)},
#define GROUP(name_, usage_, ...) {.name = (name_), .usage = (usage_), .help = __VA_ARGS__},
#define COMMAND(symbol, name_, usage_, ...) \
    {.handler = &cli_##symbol##_handler, .name = (name_), .usage = (usage_), .help = __VA_ARGS__},
#include "apps/cli/commands.def"
#undef HEADING
#undef GROUP
#undef COMMAND
};

#define COUNT (sizeof commands / sizeof commands[0])

/* Words that people try, and that are no misspelling of a command. */
static const struct {
    const char *words;
    const char *advice;
    const char *group; /* in which they are tried as a subcommand; NULL: as a command */
} hints[] = {
    {"cat", .advice = "to print a file, run: dfs get PATH -"},
    {"list|dir|find|tree", .advice = "to list files, run: dfs ls [-r] PATH"},
    {"remove|delete", .advice = "to remove files, run: dfs rm PATH"},
    {"upload|sync", .advice = "to upload a directory, run: dfs put -r LOCAL PATH"},
    {"download", .advice = "to download a directory, run: dfs get -r PATH LOCAL"},
    {"user|users|useradd|passwd", .advice = "accounts are managed on the auth server; see dfs-auth user --help"},
    {"backup", .advice = "see dfs cluster backup --help"},
    {"health", .advice = "see dfs status"},
    {"version", .advice = "see dfs --version"},
    {"nodes", .advice = "run: dfs node list"},
    {"drain", .advice = "run: dfs node drain NAME"},
    {"undrain", .advice = "run: dfs node undrain NAME"},
    {"revoke", .advice = "run: dfs node forget NAME --revoke", .group = "ca"},
};

/* Finding ---------------------------------------------------------------------------------------------------------- */

static bool is_subcommand(const struct cli_command *row)
{
    return row < commands + COUNT && strchr(row->name, ' ') != NULL;
}

bool cli_is_group(const struct cli_command *command)
{
    return !is_subcommand(command) && is_subcommand(command + 1);
}

const char *cli_last_word(const struct cli_command *command)
{
    return is_subcommand(command) ? strchr(command->name, ' ') + 1 : command->name;
}

const struct cli_command *cli_find(const char *name)
{
    for (size_t i = 0; i < COUNT && name[0] != '\0'; i++)
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    return NULL;
}

static bool are_synonyms(const char *a, const char *b)
{
    static const char *const synonyms[] = {"list|ls", "remove|rm|delete"};

    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
        if (dfs_words_find(synonyms[i], a) >= 0 && dfs_words_find(synonyms[i], b) >= 0)
            return true;
    return strcmp(a, b) == 0;
}

const struct cli_command *cli_next_subcommand(const struct cli_command *row)
{
    return is_subcommand(row + 1) ? row + 1 : nullptr;
}

const struct cli_command *cli_group_of(const struct cli_command *command)
{
    while (is_subcommand(command))
        command--;
    return command;
}

const struct cli_command *cli_find_subcommand(const struct cli_command *group, const char *word)
{
    for (const struct cli_command *row = group + 1; cli_is_group(group) && is_subcommand(row); row++)
        if (are_synonyms(cli_last_word(row), word))
            return row;
    return NULL;
}

struct dfs_why cli_suggest_command(const struct cli_command *group, const char *word)
{
    const char *names[COUNT];
    struct dfs_why why;
    size_t count = 0;

    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        const struct cli_command *its_group = hints[i].group != NULL ? cli_find(hints[i].group) : NULL;

        if (its_group == group && dfs_words_find(hints[i].words, word) >= 0) {
            dfs_why_set(&why, "; %s", hints[i].advice);
            return why;
        }
    }
    for (const struct cli_command *row = group; row != NULL && is_subcommand(row + 1); row++)
        names[count++] = cli_last_word(row + 1);
    if (group != NULL)
        return dfs_words_suggest(word, names, count);
    for (const struct cli_command *row = commands; row < commands + COUNT; row++)
        if (row->name[0] != '\0' && !is_subcommand(row))
            names[count++] = row->name;
    return dfs_words_suggest_see(word, names, count, "dfs --help");
}

/* Help ------------------------------------------------------------------------------------------------------------- */

/* A long name takes its room from the usage, so that the descriptions stay aligned. */
static int usage_width(const char *name)
{
    return strlen(name) > 9 ? 47 - (int)strlen(name) : 38;
}

void cli_print_overview(void)
{
    (void)printf("usage: dfs COMMAND [OPTION...] ...\n");
    for (const struct cli_command *row = commands; row < commands + COUNT; row++) {
        if (row->name[0] == '\0')
            (void)printf("\n%s:\n", row->help);
        else if (!is_subcommand(row))
            (void)printf("  %-9s %-*s %s\n", row->name, usage_width(row->name), row->usage, row->help);
    }
    (void)printf("\n"
                 "Every command accepts --help, --profile FILE and --json. "
                 "Put \"--\" before names that start with \"-\".\n"
                 "Exit codes: 0 success; 1 a check found problems; 2 usage or configuration error; "
                 "3 the operation failed.\n");
}

static void print_subcommands(const struct cli_command *group)
{
    uint64_t name_width = 0;
    uint64_t width = 0;

    for (const struct cli_command *row = group + 1; is_subcommand(row); row++) {
        name_width = dfs_max(name_width, strlen(cli_last_word(row)));
        width = dfs_max(width, strlen(row->usage));
    }
    for (const struct cli_command *row = group + 1; is_subcommand(row); row++)
        (void)printf("  %-*s %-*s %s\n", (int)name_width, cli_last_word(row), (int)width, row->usage, row->help);
    (void)printf("\n");
    if (group->note != NULL)
        (void)printf("%s\n", group->note);
    (void)printf("For the options of a subcommand, see dfs %s SUBCOMMAND --help.\n", group->name);
}

void cli_print_help(const struct cli_command *command, const struct dfs_option *list, size_t count)
{
    (void)printf("usage: dfs %s%s%s\n%s\n\n", command->name, command->usage[0] != '\0' ? " " : "", command->usage,
                 command->help);
    if (cli_is_group(command)) {
        print_subcommands(command);
        return;
    }
    dfs_options_help(list, count);
    if (command->note != NULL)
        (void)printf("\n%s\n", command->note);
}
