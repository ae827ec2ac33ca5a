/* Finds the command on the command line, reads its options and operands, and runs it. */
#include "apps/cli/cli.h"
#include "core/base/assert.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

enum common { COMMON_PROFILE, COMMON_JSON, COMMON_HELP, COMMON_COUNT };
static const struct dfs_option common[COMMON_COUNT] = {
    [COMMON_PROFILE] = {"profile", 0, "FILE", "client profile; default: $DFS_PROFILE, then ~/.config/dfs/profile.json"},
    [COMMON_JSON] = {"json", 0, nullptr, "print the result as JSON"},
    [COMMON_HELP] = {"help", 'h', nullptr, "show this help"},
};

/* A command's own options, followed by the common ones. */
struct forms {
    struct dfs_option at[DFS_OPTIONS_MAX];
    size_t count;
};

static void add_form(struct forms *forms, const struct dfs_option *form)
{
    for (size_t i = 0; i < forms->count; i++) {
        if (strcmp(forms->at[i].name, form->name) == 0)
            return;
    }
    DFS_ASSERT(forms->count < DFS_OPTIONS_MAX);
    forms->at[forms->count++] = *form;
}

static struct forms forms_of(const struct cli_handler *handler)
{
    struct forms forms = {};

    for (size_t i = 0; i < handler->options_count; i++)
        add_form(&forms, &handler->options[i].form);
    for (size_t i = 0; i < COMMON_COUNT; i++)
        add_form(&forms, &common[i]);
    DFS_ASSERT(forms.count == handler->options_count + COMMON_COUNT); /* no name occurs twice */
    return forms;
}

/* Finding the command ---------------------------------------------------------------------------------------------- */

/* Options may precede a word, and only their list tells their values from it. Returns its index, or argc. */
static int first_word(const struct forms *forms, int argc, char **argv)
{
    struct dfs_options options = {.list = forms->at, .count = forms->count, .is_quiet = true, .stops_early = true};

    while (dfs_options_next(&options, argc, argv) != DFS_OPTIONS_END)
        continue;
    return argc - options.arguments_count;
}

/* The word at `at` takes the place of argv[0], and the options before it stay. */
static void take_word(int at, int *argc, char ***argv)
{
    char **words = *argv;
    char *word = words[at];

    memmove(words + 2, words + 1, (size_t)(at - 1) * sizeof *words);
    words[1] = word;
    --*argc;
    ++*argv;
}

/* nullptr: the command line names none. */
static const struct cli_command *take_subcommand(const struct cli_command *group, int *argc, char ***argv)
{
    for (const struct cli_command *row = group; (row = cli_next_subcommand(row)) != nullptr;) {
        const struct forms forms = forms_of(row->handler);
        const int at = first_word(&forms, *argc, *argv);

        if (at < *argc && cli_find_subcommand(group, (*argv)[at]) == row) {
            take_word(at, argc, argv);
            return row;
        }
    }
    return nullptr;
}

/* Reading its options ---------------------------------------------------------------------------------------------- */

struct parser {
    struct cli *cli;
    const struct cli_handler *handler;
    const struct cli_command *named; /* the group if no subcommand was named; otherwise the command */
    struct forms forms;
    struct dfs_options options;
    bool is_given[DFS_OPTIONS_MAX];
    int argc;
    char **argv;
};

static int next_option(struct parser *parser)
{
    return dfs_options_next(&parser->options, parser->argc, parser->argv);
}

/* Reads the options again, together with those of the other subcommands, so that it can name one of these. */
static enum dfs_status refuse_option(struct parser *parser)
{
    const struct cli_command *command = parser->cli->command;
    const int own = (int)parser->forms.count;
    struct dfs_why program;
    int at;

    for (const struct cli_command *row = cli_group_of(command); (row = cli_next_subcommand(row)) != nullptr;) {
        for (size_t i = 0; i < row->handler->options_count; i++)
            add_form(&parser->forms, &row->handler->options[i].form);
    }
    dfs_why_set(&program, "dfs: %s", command->name);
    parser->options =
        (struct dfs_options){.program = program.text, .list = parser->forms.at, .count = parser->forms.count};
    do {
        at = next_option(parser);
    } while (at >= 0 && at < own);
    parser->options.program = nullptr;
    DFS_ASSERT(at != DFS_OPTIONS_END);
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    return cli_bad_usage(parser->cli, "--%s does not apply to dfs %s", parser->forms.at[at].name, command->name);
}

/* For many Linux commands, -h means something else, so it must not look like success beside operands. */
static enum dfs_status show_help(struct parser *parser)
{
    const bool is_letter = parser->options.is_letter;

    while (next_option(parser) != DFS_OPTIONS_END)
        continue;
    cli_print_help(parser->named, parser->forms.at, parser->forms.count);
    if (is_letter && parser->options.arguments_count > 0)
        return cli_bad_usage(parser->cli, "-h only shows the help; nothing was done");
    return DFS_OK;
}

static enum dfs_status read_own_option(struct parser *parser, size_t at, uint8_t *given)
{
    const struct cli_option *options = parser->handler->options;
    const struct cli_option *option = &options[at];

    for (size_t other = 0; option->group != 0 && other < parser->handler->options_count; other++) {
        if (other != at && parser->is_given[other] && options[other].group == option->group)
            return cli_bad_usage(parser->cli, "--%s and --%s contradict each other; give only one of them",
                                 options[other].form.name, option->form.name);
    }
    parser->is_given[at] = true;
    return option->read(parser->cli, option, parser->options.value, given + option->offset);
}

/* Stops at --help. */
static enum dfs_status read_options(struct parser *parser, void *given, bool *ret_wants_help)
{
    const int own = (int)parser->handler->options_count;
    enum dfs_status status = DFS_OK;

    *ret_wants_help = false;
    for (int at; status == DFS_OK && !*ret_wants_help && (at = next_option(parser)) != DFS_OPTIONS_END;) {
        if (at == DFS_OPTIONS_BAD)
            status = refuse_option(parser);
        else if (at < own)
            status = read_own_option(parser, (size_t)at, given);
        else if (at == own + COMMON_PROFILE)
            parser->cli->profile = parser->options.value;
        else if (at == own + COMMON_JSON)
            parser->cli->json = true;
        else
            *ret_wants_help = true;
    }
    parser->cli->operands = parser->options.arguments;
    parser->cli->operands_count = parser->options.arguments_count;
    return status;
}

/* Checking its operands -------------------------------------------------------------------------------------------- */

enum dfs_status cli_refuse_missing(const struct cli *cli, const char *what)
{
    return cli_bad_usage(cli, "missing %s; usage: dfs %s %s", what, cli->command->name, cli->command->usage);
}

enum dfs_status cli_refuse_surplus(const struct cli *cli, const char *operand)
{
    const struct cli_command *command = cli->command;

    return cli_bad_usage(cli, "unexpected argument \"%s\"; usage: dfs %s%s%s", dfs_quote_text(operand).text,
                         command->name, command->usage[0] != '\0' ? " " : "", command->usage);
}

static enum dfs_status check_operands(const struct cli *cli, const struct cli_handler *handler)
{
    int required = 0;

    for (int i = 0; cli->command->refuses_empty && i < cli->operands_count; i++) {
        if (cli->operands[i][0] == '\0')
            return cli_bad_usage(cli, "an argument is empty; for the top directory, use /");
    }
    for (; required < CLI_REQUIRED_MAX && handler->required[required] != nullptr; required++) {
        if (required == cli->operands_count)
            return cli_refuse_missing(cli, handler->required[required]);
    }
    if (cli->operands_count > required + handler->optional)
        return cli_refuse_surplus(cli, cli->operands[required + handler->optional]);
    return DFS_OK;
}

/* Running it ------------------------------------------------------------------------------------------------------- */

struct cli_running *cli_running(void)
{
    static struct cli_running running;

    return &running;
}

static enum dfs_status refuse_subcommand(const struct cli *cli, const struct cli_command *group)
{
    const struct cli named = {.command = group};

    if (cli->operands_count == 0)
        return cli_bad_usage(&named, "missing subcommand; usage: dfs %s %s", group->name, group->usage);
    return cli_bad_usage(&named, "unknown command \"%s\"%s", dfs_quote_text(cli->operands[0]).text,
                         cli_suggest_command(group, cli->operands[0]).text);
}

static enum dfs_status parse_and_run(struct parser *parser, void *given)
{
    struct cli *cli = parser->cli;
    const bool lacks_subcommand = parser->named->handler == nullptr;
    bool wants_help;

    if (parser->handler->is_raw) {
        cli->operands = parser->argv + 1;
        cli->operands_count = parser->argc - 1;
        return parser->handler->run(cli, given);
    }
    enum dfs_status status = read_options(parser, given, &wants_help);

    if (status != DFS_OK)
        return status;
    if (wants_help)
        return show_help(parser);
    if (lacks_subcommand && (cli->operands_count > 0 || parser->named->fallback == nullptr))
        return refuse_subcommand(cli, parser->named);
    status = check_operands(cli, parser->handler);
    if (status != DFS_OK)
        return status;
    return parser->handler->run(cli, given);
}

static enum dfs_status run_named(const struct cli_command *named, int argc, char **argv)
{
    static const struct cli_handler of_group;
    const bool falls_back = named->handler == nullptr && named->fallback != nullptr;
    struct cli cli = {.command = falls_back ? cli_find_subcommand(named, named->fallback) : named};
    const struct cli_handler *handler = cli.command->handler != nullptr ? cli.command->handler : &of_group;
    struct parser parser = {
        .cli = &cli, .handler = handler, .named = named, .forms = forms_of(handler), .argc = argc, .argv = argv};
    void *given = dfs_alloc_zero(handler->given_bytes);

    parser.options = (struct dfs_options){.list = parser.forms.at, .count = parser.forms.count, .is_quiet = true};
    *cli_running() = (struct cli_running){.command = cli.command, .absent = cli_group_of(named)->absent};
    const enum dfs_status status = parse_and_run(&parser, given);

    cli_session_close(&cli.session);
    if (handler->close != nullptr)
        handler->close(given);
    dfs_free(given);
    return status;
}

enum dfs_status cli_run(int argc, char **argv)
{
    struct dfs_options options = {.program = "dfs", .list = common, .count = COMMON_COUNT, .stops_early = true};
    int found;

    do { /* the command reads these again */
        found = dfs_options_next(&options, argc, argv);
    } while (found >= 0);
    if (found == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    if (options.arguments_count == 0) {
        (void)fprintf(stderr, "dfs: missing command; see dfs --help\n");
        return DFS_BAD_USAGE;
    }
    take_word(argc - options.arguments_count, &argc, &argv);
    const struct cli_command *command = cli_find(argv[0]);

    if (command == nullptr || cli_group_of(command) != command) {
        (void)fprintf(stderr, "dfs: unknown command \"%s\"%s\n", dfs_quote_text(argv[0]).text,
                      cli_suggest_command(nullptr, argv[0]).text);
        return DFS_BAD_USAGE;
    }
    const struct cli_command *subcommand = take_subcommand(command, &argc, &argv);

    return run_named(subcommand != nullptr ? subcommand : command, argc, argv);
}
