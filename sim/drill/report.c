#include "sim/drill/report.h"

#include "sim/drill/words.h"

#include <math.h>
#include <string.h>

#define LINE_COLUMNS 100

enum sim_drill_verdict sim_drill_verdict(const struct sim_drill_result *result)
{
    if (!result->is_judged)
        return result->is_skipped ? SIM_DRILL_SKIPPED : SIM_DRILL_NOT_JUDGED;
    return result->problems != 0 ? SIM_DRILL_FAIL : SIM_DRILL_PASS;
}

enum sim_drill_verdict sim_drill_report_verdict(const struct sim_drill_report *report)
{
    enum sim_drill_verdict worst = report->risk.count > 0 ? SIM_DRILL_PASS : SIM_DRILL_NOT_JUDGED;

    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        const enum sim_drill_verdict verdict = sim_drill_verdict(&report->results[kind]);

        worst = verdict > worst ? verdict : worst;
    }
    return worst;
}

/* Text ------------------------------------------------------------------------------------------------------------- */

/* Breaks lines at spaces, and indents the later ones as far as `first` is long. */
static void print_wrapped(FILE *out, const char *first, const char *text)
{
    const size_t width = LINE_COLUMNS - strlen(first);

    for (const char *prefix = first; *text != '\0'; prefix = "") {
        size_t count = strlen(text) <= width ? strlen(text) : width;

        while (count > 0 && text[count] != ' ' && text[count] != '\0')
            count--;
        count = count > 0 ? count : strcspn(text, " ");
        (void)fprintf(out, "%-*s%.*s\n", (int)strlen(first), prefix, (int)count, text);
        text += count + (text[count] == ' ');
    }
}

static void print_table(FILE *out, const struct sim_drill_report *report)
{
    (void)fprintf(out, "\n%-17s%-10s", "drill", "result");
    for (enum sim_drill_column column = 0; column < SIM_COLUMNS; column++)
        (void)fprintf(out, "%15s", sim_words_heading(column));
    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        const struct sim_drill_result *result = &report->results[kind];

        (void)fprintf(out, "\n%-17s%-10s", sim_drill_title(kind), sim_words_verdict(sim_drill_verdict(result)));
        for (enum sim_drill_column column = 0; column < SIM_COLUMNS; column++)
            (void)fprintf(out, "%15s", sim_words_cell(result, column).text);
    }
    (void)fputs("\n\nTargets:\n", out);
    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        const struct sim_drill_result *result = &report->results[kind];

        if (!result->is_judged) {
            (void)fprintf(out, "  %-17s%s%s\n", sim_drill_title(kind),
                          result->is_skipped ? "" : "not judged: ", result->why.text);
            continue;
        }
        (void)fprintf(out, "  %-17s%s (%s)%s%s\n", sim_drill_title(kind), result->target.name.text,
                      result->target.reason, result->fullest.text[0] != '\0' ? "; fullest afterward: " : "",
                      result->fullest.text);
    }
}

static void print_findings(FILE *out, const struct sim_drill_report *report)
{
    struct sim_finding_words finding;

    for (enum sim_drill_problem problem = 0; problem < SIM_PROBLEMS; problem++) {
        if (!sim_words_finding(report, problem, &finding))
            continue;
        (void)fputc('\n', out);
        print_wrapped(out, "Problem: ", finding.problem.text);
        print_wrapped(out, "Fix:     ", finding.advice.text);
    }
}

static void print_figures(FILE *out, const struct sim_figures *figures, bool is_assumed, const char *heading)
{
    for (size_t i = 0; i < figures->count; i++) {
        const struct sim_figure *figure = &figures->list[i];

        if (figure->is_assumed != is_assumed)
            continue;
        (void)fprintf(out, "%s  %-32s%-19s%s\n", heading, figure->name, figure->value, figure->set_by);
        heading = "";
    }
}

void sim_drill_print(FILE *out, const struct sim_drill_report *report)
{
    (void)fprintf(out, "%s: %s\n%s\n", report->file.text, sim_words_summary(report).text,
                  sim_words_cluster(report->plan).text);
    print_wrapped(out, "", report->plan->real->description);
    print_table(out, report);
    print_findings(out, report);
    if (report->risk.count > 0) {
        (void)fputs("\nRisk*: ", out);
        sim_risk_print_causes(out, &report->risk.estimates[0]);
    } else {
        (void)fprintf(out, "\nRisk: not estimated: %s\n", report->risk_why.text);
    }
    print_figures(out, &report->figures, true, "\n* Assumed, and the scenario's key or the option that sets each:\n");
    print_figures(out, &report->figures, false, "Given:\n");
    (void)fputc('\n', out);
    print_wrapped(out, "", sim_words_method(report->plan).text);
}

/* JSON ------------------------------------------------------------------------------------------------------------- */

static json_t *seconds_json(bool ends, double seconds)
{
    return ends ? json_real(seconds) : json_null();
}

static json_t *result_json(enum sim_drill_kind kind, const struct sim_drill_result *result)
{
    json_t *json =
        json_pack("{s:s, s:s}", "drill", sim_drill_name(kind), "verdict", sim_words_verdict(sim_drill_verdict(result)));

    if (!result->is_judged) {
        (void)json_object_set_new(json, "why", json_string(result->why.text));
        return json;
    }
    (void)json_object_update_new(json,
                                 json_pack("{s:s, s:s, s:{s:o, s:o}, s:o, s:I, s:I}", "target",
                                           result->target.name.text, "reason", result->target.reason, "outage_s",
                                           "reads", seconds_json(!result->reads.is_endless, result->reads.seconds),
                                           "writes", seconds_json(!result->writes.is_endless, result->writes.seconds),
                                           "repair_s", seconds_json(result->is_repaired, result->repair_s),
                                           "unrepaired_bytes", (json_int_t)llround(result->missing_bytes), "lost_bytes",
                                           (json_int_t)llround(result->lost_bytes)));
    (void)json_object_set_new(json, "fullest_disk",
                              result->fullest.text[0] == '\0' ? json_null()
                                                              : json_pack("{s:s, s:f}", "server", result->fullest.text,
                                                                          "used", result->fullest_share));
    return json;
}

static json_t *findings_json(const struct sim_drill_report *report)
{
    json_t *list = json_array();
    struct sim_finding_words finding;

    for (enum sim_drill_problem problem = 0; problem < SIM_PROBLEMS; problem++) {
        if (sim_words_finding(report, problem, &finding))
            (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "id", finding.id, "problem",
                                                        finding.problem.text, "fix", finding.advice.text));
    }
    return list;
}

json_t *sim_drill_json(const struct sim_drill_report *report)
{
    const struct sim_sample *sample = &report->plan->sample;
    json_t *drills = json_array();
    json_t *figures = json_array();

    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++)
        (void)json_array_append_new(drills, result_json(kind, &report->results[kind]));
    for (size_t i = 0; i < report->figures.count; i++) {
        const struct sim_figure *figure = &report->figures.list[i];

        (void)json_array_append_new(figures,
                                    json_pack("{s:s, s:s, s:b, s:s}", "name", figure->name, "value", figure->value,
                                              "assumed", figure->is_assumed, "set_by", figure->set_by));
    }
    return json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "name", report->file.text, "description",
                     report->plan->real->description, "verdict", sim_words_verdict(sim_drill_report_verdict(report)),
                     "data_bytes", (json_int_t)sample->data_bytes, "blocks", (json_int_t)sample->real_blocks,
                     "simulated_blocks", (json_int_t)sample->blocks, "drills", drills, "problems",
                     findings_json(report), "risk",
                     report->risk.count > 0 ? sim_risk_estimate_json(&report->risk.estimates[0])
                                            : json_pack("{s:s}", "why", report->risk_why.text),
                     "figures", figures);
}
