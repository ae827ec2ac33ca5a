/* The HTML page of `dfs-sim drill`. It has no script. */
#include "sim/drill/words.h"
#include "sim/report/html.h"
#include "sim/report/xml.h"

/* All text that may come from the scenario passes through here. */
static void put(FILE *out, const char *before, const char *text, const char *after)
{
    (void)fputs(before, out);
    sim_xml_text(out, text);
    (void)fputs(after, out);
}

static void put_verdict(FILE *out, enum sim_drill_verdict verdict)
{
    (void)fprintf(out, "<span class='verdict %s'>%s</span>",
                  verdict == SIM_DRILL_NOT_JUDGED || verdict == SIM_DRILL_SKIPPED ? "vacuous"
                                                                                  : sim_words_verdict(verdict),
                  sim_words_verdict(verdict));
}

static void put_findings(FILE *out, const struct sim_drill_report *report)
{
    struct sim_finding_words finding;

    for (enum sim_drill_problem problem = 0; problem < SIM_PROBLEMS; problem++) {
        if (!sim_words_finding(report, problem, &finding))
            continue;
        put(out, "<div class='box problem'><p><b>", finding.problem.text, "</b></p>");
        put(out, "<p>", finding.advice.text, "</p></div>\n");
    }
}

static bool is_bad(const struct sim_drill_result *result, enum sim_drill_column column)
{
    return result->is_judged && ((column == SIM_COLUMN_READS && result->reads.is_endless) ||
                                 (column == SIM_COLUMN_WRITES && result->writes.is_endless) ||
                                 (column == SIM_COLUMN_REPAIR && !result->is_repaired) ||
                                 (column == SIM_COLUMN_LOST && result->lost_bytes > 0));
}

static void put_drill(FILE *out, enum sim_drill_kind kind, const struct sim_drill_result *result)
{
    (void)fprintf(out, "<tr id='%s'><th>%s</th><td>", sim_drill_name(kind), sim_drill_title(kind));
    put_verdict(out, sim_drill_verdict(result));
    put(out, "</td><td class='target'><b>", result->is_judged ? result->target.name.text : "", "</b>");
    put(out, "<small>", result->is_judged ? result->target.reason : result->why.text, "</small></td>");
    for (enum sim_drill_column column = 0; column < SIM_COLUMNS; column++) {
        put(out, is_bad(result, column) ? "<td class='number harm'>" : "<td class='number'>",
            sim_words_cell(result, column).text, "");
        if (column == SIM_COLUMN_FULLEST && result->is_judged)
            put(out, "<small>", result->fullest.text, "</small>");
        (void)fputs("</td>", out);
    }
    (void)fputs("</tr>\n", out);
}

static void put_drills(FILE *out, const struct sim_drill_report *report)
{
    (void)fputs("<h2>Drills</h2>\n<div class='wide'><table><thead><tr><th>drill</th><th>result</th><th>target</th>",
                out);
    for (enum sim_drill_column column = 0; column < SIM_COLUMNS; column++)
        put(out, "<th class='number'>", sim_words_heading(column), "</th>");
    (void)fputs("</tr></thead>\n", out);
    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++)
        put_drill(out, kind, &report->results[kind]);
    put(out, "</table></div>\n<p class='soft'>* Depends on the assumed <a href='#figures'>figures</a>. ",
        sim_words_method(report->plan).text, "</p>\n");
}

static void put_risk(FILE *out, const struct sim_drill_report *report)
{
    (void)fputs("<h2>Yearly risk*</h2>\n<pre id='risk' class='box'>", out);
    if (report->risk.count > 0)
        sim_risk_print_causes(out, &report->risk.estimates[0]); /* it has only numbers and fixed words */
    else
        put(out, "not estimated: ", report->risk_why.text, "");
    (void)fputs("</pre>\n", out);
}

static void put_figures(FILE *out, const struct sim_figures *figures)
{
    (void)fputs("<h2>Figures</h2>\n<table id='figures'><thead><tr><th>figure</th><th>value</th><th>source</th>"
                "<th>set by this key or option</th></tr></thead>\n",
                out);
    for (size_t i = 0; i < figures->count; i++) {
        const struct sim_figure *figure = &figures->list[i];

        put(out, "<tr><td>", figure->name, "</td>");
        put(out, "<td>", figure->value, figure->is_assumed ? "</td><td class='assumed'>assumed*" : "</td><td>given");
        put(out, "</td><td><code>", figure->set_by, "</code></td></tr>\n");
    }
    (void)fputs("</table>\n", out);
}

void sim_drill_page(FILE *out, const struct sim_drill_report *report)
{
    (void)fprintf(
        out,
        "<!doctype html>\n<html lang='en'><meta charset='utf-8'>"
        "<meta name='viewport' content='width=device-width'><title>Drills</title>\n<style>%s\n"
        "main { max-width: 1100px; } a { color: var(--accent); } pre { white-space: pre-wrap; margin: 0; }\n"
        "h1, .problem, .target { overflow-wrap: anywhere; } .wide { overflow-x: auto; }\n"
        ".wide th, .wide td { padding: 7px 8px; } .wide th { white-space: nowrap; } .target { min-width: 12em; }\n"
        "td .verdict { font-size: 11px; white-space: nowrap; } small { display: block; color: var(--soft); }\n"
        ".problem { border-left: 4px solid var(--bad); margin-top: 10px; }\n"
        ".harm { color: var(--bad); font-weight: 650; } .assumed { color: var(--warn-ink); font-weight: 650; }\n"
        "</style>\n",
        sim_page_css);
    put(out, "<main><h1>Drills for ", report->file.text, " ");
    put_verdict(out, sim_drill_report_verdict(report));
    put(out, "</h1>\n<p id='summary'>", sim_words_summary(report).text, ".</p>\n");
    put(out, "<p class='soft'>", sim_words_cluster(report->plan).text, ". ");
    put(out, "", report->plan->real->description, "</p>\n");
    put_findings(out, report);
    put_drills(out, report);
    put_risk(out, report);
    put_figures(out, &report->figures);
    (void)fputs("</main></html>\n", out);
}
