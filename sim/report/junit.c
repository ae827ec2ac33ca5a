#include "sim/report/junit.h"

#include "core/base/assert.h"
#include "sim/report/xml.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

bool sim_junit_open(struct sim_junit *junit, const char *path)
{
    *junit = (struct sim_junit){.file = fopen(path, "we")};
    if (junit->file == NULL)
        return false;
    junit->cases = open_memstream(&junit->cases_text, &junit->cases_bytes);
    DFS_ASSERT(junit->cases != NULL);
    return true;
}

static void facts_write(FILE *file, const char *indent, const char *facts)
{
    if (facts[0] == '\0')
        return;
    (void)fprintf(file, "%s<system-out>", indent);
    sim_xml_text(file, facts);
    (void)fputs("</system-out>\n", file);
}

static void case_begin(struct sim_junit *junit, const char *scenario, uint64_t seed, double seconds)
{
    junit->tests_count++;
    (void)fputs("  <testcase classname=\"", junit->cases);
    sim_xml_text(junit->cases, scenario);
    (void)fprintf(junit->cases, "\" name=\"seed %" PRIu64 "\" time=\"%.3f\"", seed, seconds);
}

static void case_end(struct sim_junit *junit, const char *facts)
{
    facts_write(junit->cases, "    ", facts);
    (void)fputs("  </testcase>\n", junit->cases);
}

void sim_junit_pass(struct sim_junit *junit, const char *scenario, uint64_t seed, double seconds, const char *facts)
{
    case_begin(junit, scenario, seed, seconds);
    (void)fputs(">\n", junit->cases);
    case_end(junit, facts);
}

void sim_junit_fail_begin(struct sim_junit *junit, const char *scenario, uint64_t seed, double seconds,
                          const char *type, const char *message, bool aborted)
{
    case_begin(junit, scenario, seed, seconds);
    junit->failures_count += !aborted;
    junit->errors_count += aborted;
    (void)fprintf(junit->cases, ">\n    <%s type=\"", aborted ? "error" : "failure");
    sim_xml_text(junit->cases, type);
    (void)fputs("\" message=\"", junit->cases);
    sim_xml_text(junit->cases, message);
    (void)fputs("\">", junit->cases);
}

void sim_junit_text(struct sim_junit *junit, const char *text)
{
    sim_xml_text(junit->cases, text);
}

void sim_junit_fail_end(struct sim_junit *junit, bool aborted, const char *facts)
{
    (void)fprintf(junit->cases, "</%s>\n", aborted ? "error" : "failure");
    case_end(junit, facts);
}

/* A case for a file of which no seed has run. `element` is the name of its outcome, with any other attributes. */
static void file_case(struct sim_junit *junit, const char *file, const char *name, const char *element,
                      const char *message)
{
    junit->tests_count++;
    (void)fputs("  <testcase classname=\"", junit->cases);
    sim_xml_text(junit->cases, file);
    (void)fprintf(junit->cases, "\" name=\"%s\" time=\"0\">\n    <%s message=\"", name, element);
    sim_xml_text(junit->cases, message);
    (void)fputs("\"/>\n  </testcase>\n", junit->cases);
}

void sim_junit_mistake(struct sim_junit *junit, const char *file, const char *message)
{
    junit->errors_count++;
    file_case(junit, file, "read", "error type=\"mistake\"", message);
}

void sim_junit_skip(struct sim_junit *junit, const char *file, const char *message)
{
    junit->skipped_count++;
    file_case(junit, file, "run", "skipped", message);
}

bool sim_junit_close(struct sim_junit *junit, double seconds, const char *facts)
{
    bool written = fclose(junit->cases) == 0; /* this completes cases_text */

    written =
        fprintf(junit->file,
                "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                "<testsuite name=\"dfs-sim\" tests=\"%" PRIu64 "\" failures=\"%" PRIu64 "\" errors=\"%" PRIu64
                "\" skipped=\"%" PRIu64 "\" time=\"%.3f\">\n",
                junit->tests_count, junit->failures_count, junit->errors_count, junit->skipped_count, seconds) > 0 &&
        written;
    written = fwrite(junit->cases_text, 1, junit->cases_bytes, junit->file) == junit->cases_bytes && written;
    facts_write(junit->file, "  ", facts);
    written = fputs("</testsuite>\n", junit->file) >= 0 && written;
    free(junit->cases_text);
    return fclose(junit->file) == 0 && written;
}
