#include "sim/report/cobertura.h"

#include "sim/report/path_words.h"
#include "sim/report/xml.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

static const char *text_of(const json_t *machine, const char *key)
{
    return json_string_value(json_object_get(machine, key));
}

static void write_attribute(FILE *file, const char *name, const char *value)
{
    (void)fprintf(file, " %s=\"", name);
    sim_xml_text(file, value);
    (void)fputc('"', file);
}

static void write_rates(FILE *file, size_t taken, size_t reachable)
{
    (void)fprintf(file, " line-rate=\"%.6f\" branch-rate=\"0.0\" complexity=\"0.0\"",
                  reachable > 0 ? (double)taken / (double)reachable : 1.0);
}

static void write_line(FILE *file, size_t index, int64_t hits)
{
    /* Jenkins reads hits as a 32-bit integer. */
    (void)fprintf(file, "<line number=\"%zu\" hits=\"%" PRId64 "\" branch=\"false\"/>", index + 1,
                  hits < INT32_MAX ? hits : INT32_MAX);
}

static void write_method(FILE *file, size_t index, const struct sim_transition *transition)
{
    char name[256];

    (void)snprintf(name, sizeof name, "%s %s -> %s", transition->from, transition->event, transition->to);
    (void)fputs("            <method", file);
    write_attribute(file, "name", name);
    write_attribute(file, "signature", "");
    write_rates(file, transition->hits > 0, 1);
    (void)fputs("><lines>", file);
    write_line(file, index, transition->hits);
    (void)fputs("</lines></method>\n", file);
}

static void write_class(const struct sim_coverage_page *page, const json_t *machine, FILE *file)
{
    const struct sim_coverage_figure figure = sim_coverage_page_figure(page, machine);
    const size_t count = figure.reachable + figure.unreachable;

    (void)fputs("        <class", file);
    write_attribute(file, "name", text_of(machine, "machine"));
    write_attribute(file, "filename", sim_machine_source(text_of(machine, "machine")));
    write_rates(file, figure.taken, figure.reachable);
    (void)fputs(">\n          <methods>\n", file);
    for (size_t i = 0; i < count; i++) {
        const struct sim_transition transition = sim_coverage_page_transition(page, machine, i);

        if (transition.is_reachable)
            write_method(file, i, &transition);
    }
    (void)fputs("          </methods>\n          <lines>\n", file);
    for (size_t i = 0; i < count; i++) {
        const struct sim_transition transition = sim_coverage_page_transition(page, machine, i);

        if (!transition.is_reachable)
            continue;
        (void)fputs("            ", file);
        write_line(file, i, transition.hits);
        (void)fputc('\n', file);
    }
    (void)fputs("          </lines>\n        </class>\n", file);
}

/* The machines of a role are adjacent. Writes those that begin at `first`, and returns the position after them. */
static size_t write_package(const struct sim_coverage_page *page, size_t first, FILE *file)
{
    const char *role = text_of(json_array_get(page->machines, first), "role");
    size_t taken = 0;
    size_t reachable = 0;
    size_t end = first;

    for (; end < json_array_size(page->machines); end++) {
        const json_t *machine = json_array_get(page->machines, end);

        if (strcmp(text_of(machine, "role"), role) != 0)
            break;
        const struct sim_coverage_figure figure = sim_coverage_page_figure(page, machine);

        taken += figure.taken;
        reachable += figure.reachable;
    }
    (void)fputs("    <package", file);
    write_attribute(file, "name", role);
    write_rates(file, taken, reachable);
    (void)fputs(">\n      <classes>\n", file);
    for (size_t i = first; i < end; i++)
        write_class(page, json_array_get(page->machines, i), file);
    (void)fputs("      </classes>\n    </package>\n", file);
    return end;
}

void sim_cobertura_write(const struct sim_coverage_page *page, FILE *file)
{
    const struct sim_coverage_figure figure = sim_coverage_page_figure(page, NULL);

    (void)fputs("<?xml version='1.0' encoding='UTF-8'?>\n"
                "<!DOCTYPE coverage SYSTEM 'http://cobertura.sourceforge.net/xml/coverage-04.dtd'>\n<coverage",
                file);
    write_rates(file, figure.taken, figure.reachable);
    (void)fprintf(
        file,
        " lines-covered=\"%zu\" lines-valid=\"%zu\" branches-covered=\"0\" branches-valid=\"0\" timestamp=\"%lld\"",
        figure.taken, figure.reachable, (long long)time(NULL));
    write_attribute(file, "version", "dfs-sim " DFS_VERSION);
    (void)fputs(">\n  <sources>\n    <source>.</source>\n  </sources>\n  <packages>\n", file);
    for (size_t next = 0; next < json_array_size(page->machines);)
        next = write_package(page, next, file);
    (void)fputs("  </packages>\n</coverage>\n", file);
}
