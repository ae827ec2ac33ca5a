/* Commands whose first argument is a subcommand with options of its own. */
#include "apps/cli/cli.h"
#include "core/base/minmax.h"
#include "core/conf/words.h"

#include <string.h>

#define SUBCOMMANDS_MAX 16

const struct cli_command *cli_group_find(const struct cli_group *group, const char *name)
{
    for (size_t i = 0; i < group->count; i++) {
        if (strcmp(group->commands[i].name, name) == 0)
            return &group->commands[i];
    }
    return NULL;
}

static int help(const struct cli_group *group)
{
    uint64_t name_width = 0;
    uint64_t usage_width = 0;

    for (size_t i = 0; i < group->count; i++) {
        name_width = dfs_max(name_width, strlen(group->commands[i].name));
        usage_width = dfs_max(usage_width, strlen(group->commands[i].usage));
    }
    (void)printf("usage: dfs %s COMMAND [OPTION...] ...\n\n", group->name);
    for (const struct cli_command *at = group->commands; at < group->commands + group->count; at++)
        (void)printf("  %-*s %-*s %s\n", (int)name_width, at->name, (int)usage_width, at->usage, at->help);
    (void)printf("\n%s\nEvery command accepts --help, --profile FILE and --json.\n", group->note);
    return 0;
}

int cli_group_run(const struct cli_group *group, int argc, char **argv)
{
    const char *names[SUBCOMMANDS_MAX];

    DFS_ASSERT(group->count <= SUBCOMMANDS_MAX);
    if (argc < 2) {
        (void)fprintf(stderr, "dfs: %s: missing subcommand; see dfs %s --help\n", group->name, group->name);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)
        return help(group);
    const struct cli_command *command = cli_group_find(group, argv[1]);

    if (command != NULL)
        return command->run(argc - 1, argv + 1);
    for (size_t i = 0; i < group->count; i++)
        names[i] = group->commands[i].name;
    (void)fprintf(stderr, "dfs: %s: unknown command \"%s\"%s\n", group->name, dfs_quote_text(argv[1]).text,
                  dfs_words_suggest(argv[1], names, group->count).text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}
