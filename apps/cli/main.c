/* dfs: the command line of clients, and `dfs local`, a cluster for trying. */
#include "apps/cli/cli.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "core/base/assert.h"

#include <commit.h>
#include <stdio.h>
#include <string.h>

static enum dfs_status run(int argc, char **argv)
{
    const char *first = argc > 1 ? argv[1] : "";

    if ((argc == 3 || argc == 4) && strcmp(first, "help") == 0) {
        char option[] = "--help";
        char *words[] = {argv[0], argv[2], argv[3], nullptr, nullptr};

        words[argc - 1] = option;
        return cli_run(argc, words);
    }
    if (strcmp(first, "--help") == 0 || strcmp(first, "-h") == 0 || strcmp(first, "help") == 0) {
        cli_print_overview();
        return DFS_OK;
    }
    if (strcmp(first, "--version") == 0) {
        (void)printf("dfs " DFS_VERSION DFS_COMMIT "\n");
        return DFS_OK;
    }
    return cli_run(argc, argv);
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
    return dfs_output_end("dfs", cli_exit_code(run(argc, argv)));
}
