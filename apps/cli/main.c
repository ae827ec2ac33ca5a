/* dfs: the command line of clients, and `dfs local`, a cluster for trying. */
#include "apps/cli/cli.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "core/base/assert.h"

#include <commit.h>
#include <stdio.h>
#include <string.h>

/* argv[0] is the command. */
static int dispatch(int argc, char **argv)
{
    const struct cli_command *command = strchr(argv[0], ' ') == NULL ? cli_find(argv[0]) : NULL;

    if (command == NULL) {
        (void)fprintf(stderr, "dfs: unknown command \"%s\"%s\n", dfs_quote_text(argv[0]).text,
                      cli_suggest_command(NULL, argv[0]).text);
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    const struct cli_command *subcommand = argc > 1 ? cli_find_subcommand(command, argv[1]) : NULL;

    if (subcommand != NULL && subcommand->run != NULL)
        return cli_exit_code(subcommand->run(argc - 1, argv + 1));
    return cli_exit_code(command->run(argc, argv));
}

static int run(int argc, char **argv)
{
    if (argc < 2) {
        (void)fprintf(stderr, "dfs: missing command; see dfs --help\n");
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if ((argc == 3 || argc == 4) && strcmp(argv[1], "help") == 0) {
        char option[] = "--help";
        char *words[] = {argv[2], argv[3], NULL, NULL};

        words[argc - 2] = option;
        return dispatch(argc - 1, words);
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "help") == 0) {
        cli_print_overview();
        return 0;
    }
    if (strcmp(argv[1], "--version") == 0) {
        (void)printf("dfs " DFS_VERSION DFS_COMMIT "\n");
        return 0;
    }
    return dispatch(argc - 1, argv + 1);
}

static void print_panic(const char *line)
{
    (void)fprintf(stderr, "dfs: %s\n", line);
}

int main(int argc, char **argv)
{
    dfs_panic_hook = print_panic;
    dfs_output_begin();
    dfs_program_hide_memory();
    return dfs_output_end("dfs", run(argc, argv));
}
