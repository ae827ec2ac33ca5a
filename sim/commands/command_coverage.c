/* `dfs-sim coverage`: which paths of the machines scenarios take, and how to reach the others. */
#include "sim/commands/commands.h"
#include "sim/report/coverage_page.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct coverage_options {
    const char *page;
};

static const struct sim_option options[] = {
    {.name = "output",
     .letter = 'o',
     .argument = "PAGE",
     .type = SIM_OPTION_OUTPUT,
     .offset = offsetof(struct coverage_options, page),
     .help = "the output file (default: coverage.html)"},
};

static int write_page(const struct sim_coverage_page *page, const char *name)
{
    FILE *stream = fopen(name, "we");

    if (stream == NULL)
        return sim_world_error("cannot write %s: %s", name, strerror(errno));
    sim_coverage_page_write(page, stream);
    const bool failed = ferror(stream) != 0;

    if (fclose(stream) != 0 || failed)
        return sim_world_error("cannot write %s: %s", name, strerror(errno));
    return 0;
}

static void print_line(const struct sim_coverage_page *page, const char *noticed_by, const char *words)
{
    size_t taken = 0;
    size_t all = 0;

    sim_coverage_page_count(page, noticed_by, &taken, &all);
    (void)printf("%4zu of %4zu state transitions %s\n", taken, all, words);
}

static int command_coverage(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct coverage_options wanted = {.page = "coverage.html"};
    struct sim_coverage_page page;
    struct dfs_why why;
    int first = 0;
    int code = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (first == argc)
        return sim_usage_error("coverage requires a FILE written by `dfs-sim sweep --coverage FILE`");
    sim_coverage_page_init(&page);
    for (int i = first; i < argc && code == 0; i++) {
        if (!sim_coverage_page_add(&page, argv[i], &why))
            code = sim_world_error("%s", why.text);
    }
    if (code == 0)
        code = write_page(&page, wanted.page);
    if (code == 0) {
        print_line(&page, "clients", "visible to applications");
        print_line(&page, "operators", "visible to operators");
        print_line(&page, "inside", "internal to the servers");
        (void)printf("%s lists the state transitions that were never taken, and how to reach them\n", wanted.page);
    }
    sim_coverage_page_close(&page);
    return code;
}

const struct sim_command sim_command_coverage = {
    .name = "coverage",
    .line = "coverage FILE... [-o PAGE]",
    .run = command_coverage,
    SIM_OPTIONS(options),
    .before = "dfs-sim coverage FILE... [-o PAGE]    write an HTML report of the "
              "state transitions that scenarios cover and miss\n\n"
              "FILE is the output of `dfs-sim sweep SCENARIO... --seeds A..B --coverage FILE`.\n",
};
