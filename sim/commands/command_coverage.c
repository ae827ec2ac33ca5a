/* `dfs-sim coverage`: which paths of the machines scenarios take, and how to reach the others. */
#include "core/base/assert.h"
#include "sim/commands/commands.h"
#include "sim/report/cobertura.h"
#include "sim/report/coverage_page.h"
#include "sim/scenario/marks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct coverage_options {
    const char *page;
    const char *cobertura;
    double fail_under; /* percent */
    bool list;
    bool all_marks;
};

static bool read_percent(void *base, const char *text, struct dfs_why *ret_why)
{
    struct coverage_options *wanted = base;
    char *end = NULL;

    wanted->fail_under = strtod(text, &end);
    if (end != text && *end == '\0' && text[strspn(text, "0123456789.")] == '\0' && wanted->fail_under <= 100)
        return true;
    dfs_why_set(ret_why, "\"%s\" is not a number from 0 to 100, such as 80 or 72.5", dfs_quote_text(text).text);
    return false;
}

static const struct sim_option options[] = {
    {.name = "output",
     .letter = 'o',
     .argument = "PAGE",
     .type = SIM_OPTION_OUTPUT,
     .offset = offsetof(struct coverage_options, page),
     .help = "the output file (default: coverage.html)"},
    SIM_OPTION_FILE("cobertura", offsetof(struct coverage_options, cobertura),
                    "also write a Cobertura XML report to FILE"),
    {.name = "fail-under",
     .argument = "PERCENT",
     .type = SIM_OPTION_CUSTOM,
     .read = read_percent,
     .help = "exit with 1 if less than PERCENT of the reachable transitions were taken"},
    {.name = "all-marks",
     .type = SIM_OPTION_FLAG,
     .offset = offsetof(struct coverage_options, all_marks),
     .help = "exit with 1 if a mark was never reached (see `dfs-sim marks`)"},
    {.name = "list",
     .type = SIM_OPTION_FLAG,
     .offset = offsetof(struct coverage_options, list),
     .help = "print each transition and mark, with the command of a run that takes it"},
};

static int write_report(const struct sim_coverage_page *page, const char *name,
                        void (*writer)(const struct sim_coverage_page *page, FILE *file))
{
    FILE *stream = fopen(name, "we");

    if (stream == NULL)
        return sim_world_error("cannot write %s: %s", name, strerror(errno));
    writer(page, stream);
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

static void print_hits(const struct sim_transition *taken)
{
    if (taken->hits == 0)
        (void)puts(taken->is_reachable ? "never taken" : "unreachable");
    else if (taken->repeat == NULL)
        (void)printf("%" PRId64 " taken\n", taken->hits);
    else
        (void)printf("%" PRId64 " taken; repeat with %s\n", taken->hits, taken->repeat);
}

/* Returns the number of marks that were reached. */
static unsigned print_marks(const struct sim_coverage_page *page, const struct coverage_options *wanted)
{
    unsigned reached = 0;

    for (unsigned mark = 0; mark < SIM_MARK_COUNT; mark++) {
        const struct sim_transition taken = sim_coverage_page_mark(page, mark);

        reached += taken.hits > 0;
        if (wanted->list || (wanted->all_marks && taken.hits == 0)) {
            (void)printf("mark %s: ", taken.event);
            print_hits(&taken);
        }
    }
    return reached;
}

static void print_transitions(const struct sim_coverage_page *page, const json_t *machine)
{
    for (size_t i = 0; i < json_array_size(json_object_get(machine, "paths")); i++) {
        const struct sim_transition transition = sim_coverage_page_transition(page, machine, i);

        (void)printf("%s: %s %s -> %s: ", json_string_value(json_object_get(machine, "machine")), transition.from,
                     transition.event, transition.to);
        print_hits(&transition);
    }
}

/* Returns the exit code. */
static int print_summary(const struct sim_coverage_page *page, const struct coverage_options *wanted)
{
    const struct sim_coverage_figure figure = sim_coverage_page_figure(page, NULL);

    DFS_ASSERT(figure.reachable > 0);
    /* Rounded down, so that the printed figure passes as a threshold. */
    const size_t hundredths = 10000 * figure.taken / figure.reachable;
    const double percent = (double)hundredths / 100;

    for (size_t i = 0; wanted->list && i < json_array_size(page->machines); i++)
        print_transitions(page, json_array_get(page->machines, i));
    const unsigned marks = print_marks(page, wanted);

    print_line(page, "clients", "visible to applications");
    print_line(page, "operators", "visible to operators");
    print_line(page, "inside", "internal to the servers");
    (void)printf("%4u of %4u marks\n", marks, (unsigned)SIM_MARK_COUNT);
    (void)printf("coverage: %.2f%% (%zu of %zu reachable transitions; no scenario can trigger the other %zu)\n",
                 percent, figure.taken, figure.reachable, figure.unreachable);
    (void)printf("%s lists the state transitions that were never taken, and how to reach them\n", wanted->page);
    (void)fflush(stdout);
    if (wanted->all_marks && marks < SIM_MARK_COUNT) {
        (void)fprintf(stderr, "dfs-sim: %u marks were never reached; see %s\n", SIM_MARK_COUNT - marks, wanted->page);
        return 1;
    }
    if (percent >= wanted->fail_under)
        return 0;
    (void)fprintf(stderr, "dfs-sim: coverage is %.2f%%, below --fail-under %g; see %s for the missing transitions\n",
                  percent, wanted->fail_under, wanted->page);
    return 1;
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
    if (wanted.cobertura != NULL && strcmp(wanted.cobertura, wanted.page) == 0)
        return sim_usage_error("--cobertura would overwrite the page %s; choose another file name", wanted.page);
    sim_coverage_page_init(&page);
    for (int i = first; i < argc && code == 0; i++) {
        if (!sim_coverage_page_add(&page, argv[i], &why))
            code = sim_world_error("%s", why.text);
    }
    if (code == 0)
        code = write_report(&page, wanted.page, sim_coverage_page_write);
    if (code == 0 && wanted.cobertura != NULL)
        code = write_report(&page, wanted.cobertura, sim_cobertura_write);
    if (code == 0)
        code = print_summary(&page, &wanted);
    sim_coverage_page_close(&page);
    return code;
}

const struct sim_command sim_command_coverage = {
    .name = "coverage",
    .line = "coverage FILE... [-o PAGE] [--cobertura FILE] [--fail-under PERCENT] [--all-marks] [--list]",
    .run = command_coverage,
    SIM_OPTIONS(options),
    .before = "dfs-sim coverage FILE... [-o PAGE]    write an HTML report of the "
              "state transitions that scenarios cover and miss\n\n"
              "FILE is the output of `dfs-sim sweep SCENARIO... --seeds A..B --coverage FILE`.\n",
};
