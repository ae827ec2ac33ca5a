/* Reads a command's options, and finds its subcommand. */
#include "apps/cli/cli.h"
#include "apps/common/os/output.h"
#include "core/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct cli_running running;

struct cli_running *cli_running(void)
{
    return &running;
}

static void set_running(const struct cli_command *command)
{
    char group[16];

    (void)snprintf(group, sizeof group, "%.*s", (int)strcspn(command->name, " "), command->name);
    running.command = command;
    running.absent = cli_find(group)->absent;
}

void cli_options_init(struct cli *cli, const char *command, const struct dfs_option *list, size_t count)
{
    DFS_ASSERT(count >= CLI_OPTIONS_COMMON && cli_find(command) != NULL);
    *cli = (struct cli){.command = cli_find(command), .subcommand = ""};
    (void)snprintf(cli->program, sizeof cli->program, "dfs: %s", command);
    cli->options = (struct dfs_options){.program = cli->program, .list = list, .count = count};
    set_running(cli_find(command));
}

bool cli_is(const struct cli *cli, const char *subcommand)
{
    return strcmp(cli->subcommand, subcommand) == 0;
}

static const struct cli_command *typed_subcommand(const struct cli *cli)
{
    return cli->options.arguments_count > 0 ? cli_find_subcommand(cli->command, cli->options.arguments[0]) : NULL;
}

/* For many Linux commands, -h means something else, so it must not look like success beside arguments. */
[[noreturn]] static void show_help(struct cli *cli, int argc, char **argv)
{
    const bool is_letter = cli->options.is_letter;
    enum dfs_status rc = DFS_OK;

    while (dfs_options_next(&cli->options, argc, argv) >= 0)
        continue;
    const struct cli_command *subcommand = typed_subcommand(cli);
    const bool is_shared = subcommand != NULL && subcommand->run == NULL;

    cli_print_help(is_shared ? subcommand : cli->command, cli->options.list, cli->options.count, CLI_OPTIONS_COMMON);
    if (is_letter && cli->options.arguments_count > (subcommand != NULL))
        rc = cli_bad_usage(cli, "-h only shows the help; nothing was done");
    exit(dfs_output_end("dfs", cli_exit_code(rc)));
}

static bool check_options(const struct cli *cli, const struct cli_command *subcommand)
{
    for (size_t i = 0; i + CLI_OPTIONS_COMMON < cli->options.count; i++) {
        const char *name = cli->options.list[i].name;

        if ((cli->given >> i & 1) == 0 || cli_has_option(subcommand, name))
            continue;
        (void)cli_bad_usage(cli, "--%s does not apply to dfs %s", name, subcommand->name);
        return false;
    }
    return true;
}

/* false: the reason was printed. */
static bool take_subcommand(struct cli *cli)
{
    const struct cli_command *group = cli->command;
    const char *word = cli->options.arguments_count > 0 ? cli->options.arguments[0] : group->fallback;
    const struct cli_command *subcommand = word != NULL ? cli_find_subcommand(group, word) : NULL;

    if (subcommand != NULL && subcommand->run == NULL) {
        cli->subcommand = cli_last_word(subcommand);
        set_running(subcommand);
        return check_options(cli, subcommand);
    }
    if (!cli_is_group(group) || (group->fallback != NULL && group->fallback[0] == '\0'))
        return true;
    if (word == NULL)
        (void)cli_bad_usage(cli, "missing subcommand; usage: dfs %s %s", group->name, group->usage);
    else if (subcommand != NULL)
        (void)cli_bad_usage(cli, "put the options after \"%s\"", cli_last_word(subcommand));
    else
        (void)cli_bad_usage(cli, "unknown command \"%s\"%s", dfs_quote_text(word).text,
                            cli_suggest_command(group, word).text);
    return false;
}

static bool check_empty(const struct cli *cli)
{
    for (int i = 0; running.command->refuses_empty && i < cli->options.arguments_count; i++) {
        if (cli->options.arguments[i][0] == '\0') {
            (void)cli_bad_usage(cli, "an argument is empty; for the top directory, use /");
            return false;
        }
    }
    return true;
}

int cli_options_next(struct cli *cli, int argc, char **argv)
{
    const int first = (int)cli->options.count - CLI_OPTIONS_COMMON;
    int at;

    cli->options.program = cli->program; /* the struct may have been copied */
    while ((at = dfs_options_next(&cli->options, argc, argv)) >= first) {
        if (at - first == CLI_OPTION_PROFILE)
            cli->profile = cli->options.value;
        else if (at - first == CLI_OPTION_JSON)
            cli->json = true;
        else
            show_help(cli, argc, argv);
    }
    if (at >= 0) {
        cli->given |= UINT32_C(1) << at;
        if (strcmp(cli->options.list[at].name, "version") == 0)
            running.absent = "no such file or version; see dfs versions";
    }
    cli->operands = cli->options.arguments;
    cli->operands_count = cli->options.arguments_count;
    return at == DFS_OPTIONS_END && !(take_subcommand(cli) && check_empty(cli)) ? DFS_OPTIONS_BAD : at;
}

enum dfs_status cli_group(int argc, char **argv)
{
    static const struct dfs_option list[] = {CLI_OPTIONS};
    struct cli cli;

    cli_options_init(&cli, argv[0], list, sizeof list / sizeof list[0]);
    const int at = cli_options_next(&cli, argc, argv);

    DFS_ASSERT(at == DFS_OPTIONS_BAD);
    return DFS_BAD_USAGE;
}
