#include "sim/world/evidence.h"

#include "core/base/assert.h"
#include "sim/world/state.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *sim_evidence_gap(const struct sim_run *run, const char *key)
{
    for (size_t i = 0; i < run->unchecked_count; i++) {
        if (strcmp(run->unchecked[i].what, key) == 0)
            return run->unchecked[i].text;
    }
    return NULL;
}

static void judge(struct sim_run *run, const struct sim_evidence *evidence, const char *why)
{
    if (evidence->done == 0 && evidence->subject != SIM_OF_CHECK)
        sim_run_verdict(run, SIM_VACUOUS, "%s", why);
    if (evidence->gap == NULL || sim_evidence_gap(run, evidence->gap) != NULL)
        return;
    DFS_ASSERT(run->unchecked_count < SIM_UNCHECKED_MAX);
    struct sim_unchecked *unchecked = &run->unchecked[run->unchecked_count++];

    unchecked->what = evidence->gap;
    (void)snprintf(unchecked->text, sizeof unchecked->text, "%.*s", (int)sizeof unchecked->text - 1, why);
}

static json_t *evidence_json(const struct sim_evidence *evidence)
{
    static const char *const subjects[SIM_SUBJECT_COUNT] = {
        [SIM_OF_FAULT] = "fault",     [SIM_OF_WORKLOAD] = "workload", [SIM_OF_EXPECTATION] = "expectation",
        [SIM_OF_FEATURE] = "feature", [SIM_OF_AUDIT] = "audit",       [SIM_OF_CHECK] = "check"};

    return json_pack("{s:s, s:s, s:o, s:I, s:I, s:s?}", "of", subjects[evidence->subject], "name", evidence->name,
                     "line", evidence->line > 0 ? json_integer(evidence->line) : json_null(), "asked",
                     (json_int_t)evidence->asked, "done", (json_int_t)evidence->done, "unchecked", evidence->gap);
}

void sim_evidence_add(struct sim_run *run, struct sim_evidence evidence, const char *format, ...)
{
    char why[SIM_REASON_BYTES];
    va_list arguments;

    DFS_ASSERT(evidence.subject != SIM_OF_CHECK || evidence.gap != NULL);
    /* Some checks report their gap at every step, and a recording has thousands of steps. */
    if (evidence.subject == SIM_OF_CHECK && sim_evidence_gap(run, evidence.gap) != NULL)
        return;
    if (evidence.subject != SIM_OF_WORKLOAD || evidence.done < evidence.asked || evidence.gap != NULL)
        (void)json_array_append_new(run->evidence, evidence_json(&evidence));
    va_start(arguments, format);
    (void)vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    judge(run, &evidence, why);
}
