/* The HTML page of `dfs-sim risk`. It has no script. */
#include "sim/risk/report.h"

#include "sim/report/html.h"
#include "sim/risk/metadata.h"

#include <math.h>
#include <stdlib.h>

/* The plot covers a tenth to ten times the given failure rate of disks. */
#define POINTS 21

#define LEFT 70
#define TOP 16
#define WIDTH 640
#define HEIGHT 300
#define GRID_LINES_MAX 8

/* Powers of ten. */
struct axis {
    int low;
    int high;
};

static void put_text(FILE *out, const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '<' || *text == '>' || *text == '&' || *text == '"')
            (void)fprintf(out, "&#%d;", *text);
        else
            (void)fputc(*text, out);
    }
}

static double factor_at(int point)
{
    return pow(10, 2.0 * point / (POINTS - 1) - 1);
}

/* The losses of a cause are proportional to the rate of each failure that it takes. */
static double part_at(const struct sim_risk_report *report, size_t index, enum sim_risk_part part, double factor)
{
    const struct sim_risk_estimate *estimate = &report->estimates[index];
    struct sim_risk_options options = *report->options;
    double losses = 0;

    options.failures[SIM_UNIT_DISK] *= factor;
    if (part == SIM_RISK_METADATA)
        return sim_risk_metadata_losses(&estimate->control, &options);
    for (uint32_t i = 0; i < estimate->causes[part].count; i++) {
        const struct sim_risk_cause *cause = &estimate->causes[part].list[i];

        losses += cause->losses * pow(factor, cause->failures[SIM_UNIT_DISK]);
    }
    return losses;
}

static double chance_at(const struct sim_risk_report *report, size_t index, int point)
{
    double losses = 0;

    for (enum sim_risk_part part = 0; part < SIM_RISK_PARTS; part++)
        losses += part_at(report, index, part, factor_at(point));
    return sim_risk_chance(losses);
}

static struct axis axis_of(const struct sim_risk_report *report)
{
    double least = 1;
    double most = 0;

    for (size_t i = 0; i < report->count; i++) {
        if (report->estimates[i].total.mean <= 0)
            continue;
        least = fmin(least, chance_at(report, i, 0));
        most = fmax(most, chance_at(report, i, POINTS - 1));
    }
    if (most <= 0)
        return (struct axis){.low = -1, .high = 0};
    return (struct axis){.low = (int)ceil(log10(least)) - 1, .high = (int)ceil(log10(most))};
}

static double x_of(double factor)
{
    return LEFT + WIDTH * (log10(factor) + 1) / 2;
}

static double y_of(struct axis axis, double chance)
{
    const double share = chance > 0 ? (log10(chance) - axis.low) / (axis.high - axis.low) : 0;

    return TOP + HEIGHT * (1 - fmin(1, fmax(0, share)));
}

static void put_grid(FILE *out, struct axis axis, double disk_failures)
{
    static const double factors[] = {0.1, 0.25, 0.5, 1, 2, 4, 10};

    for (int power = axis.high; power >= axis.low; power -= 1 + (axis.high - axis.low) / GRID_LINES_MAX) {
        const double y = y_of(axis, pow(10, power));

        (void)fprintf(out, "<path d='M%d %.1fh%d'/><text x='%d' y='%.1f' text-anchor='end'>1e%d</text>\n", LEFT, y,
                      WIDTH, LEFT - 8, y + 4, power);
    }
    for (size_t i = 0; i < sizeof factors / sizeof factors[0]; i++)
        (void)fprintf(out, "<path d='M%.1f %dv%d'/><text x='%.1f' y='%d' text-anchor='middle'>%g%%</text>\n",
                      x_of(factors[i]), TOP, HEIGHT, x_of(factors[i]), TOP + HEIGHT + 18,
                      100 * disk_failures * factors[i]);
    (void)fprintf(out, "<text x='%d' y='%d' text-anchor='middle'>disks that fail in a year</text>\n", LEFT + WIDTH / 2,
                  TOP + HEIGHT + 38);
}

static void put_curve(FILE *out, struct axis axis, const struct sim_risk_report *report, size_t index)
{
    const struct sim_risk_estimate *estimate = &report->estimates[index];

    (void)fprintf(out, "<g class='cluster%zu'><polyline points='", index);
    for (int point = 0; point < POINTS; point++)
        (void)fprintf(out, "%.1f,%.1f ", x_of(factor_at(point)), y_of(axis, chance_at(report, index, point)));
    (void)fprintf(out, "'/><path d='M%.1f %.1fV%.1f'/><circle cx='%.1f' cy='%.1f' r='4'/><text x='%d' y='%d'>", x_of(1),
                  y_of(axis, sim_risk_chance(estimate->total.least)), y_of(axis, sim_risk_chance(estimate->total.most)),
                  x_of(1), y_of(axis, sim_risk_chance(estimate->total.mean)), LEFT + 12, TOP + 20 + 18 * (int)index);
    put_text(out, estimate->name.text);
    (void)fputs("</text></g>\n", out);
}

static void put_plot(FILE *out, const struct sim_risk_report *report)
{
    const struct axis axis = axis_of(report);

    (void)fprintf(out,
                  "<h2>Chance of losing data in a year</h2>\n<p class='soft'>The points are the totals of all causes. "
                  "The curves extrapolate them to other failure rates of disks.</p>\n"
                  "<svg role='img' aria-label='Chance of data loss by disk failure rate' viewBox='0 0 %d %d'>\n",
                  LEFT + WIDTH + 30, TOP + HEIGHT + 48);
    put_grid(out, axis, report->options->failures[SIM_UNIT_DISK]);
    for (size_t i = 0; i < report->count; i++)
        put_curve(out, axis, report, i);
    (void)fputs("</svg>\n", out);
}

static void put_summary(FILE *out, const struct sim_risk_report *report)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *memory = open_memstream(&text, &bytes);

    if (memory == NULL)
        return;
    sim_risk_print(memory, report);
    if (fclose(memory) == 0)
        put_text(out, text);
    free(text);
}

void sim_risk_page(FILE *out, const struct sim_risk_report *report)
{
    (void)fprintf(out,
                  "<!doctype html>\n<html lang='en'><meta charset='utf-8'>"
                  "<meta name='viewport' content='width=device-width'><title>Risk of data loss</title>\n<style>%s\n"
                  "main { max-width: 900px; } pre { white-space: pre-wrap; }\n"
                  "svg path { stroke: var(--line); } svg text { fill: var(--soft); font-size: 13px; }\n"
                  ".cluster0 { color: var(--g1); } .cluster1 { color: var(--g4); }\n"
                  "g polyline, svg g path { fill: none; stroke: currentColor; stroke-width: 2; }\n"
                  "g circle, svg g text { fill: currentColor; }\n"
                  "</style>\n<main><h1>Risk of data loss</h1>\n<pre>",
                  sim_page_css);
    put_summary(out, report);
    (void)fputs("</pre>\n", out);
    if (report->options->failures[SIM_UNIT_DISK] > 0)
        put_plot(out, report);
    (void)fputs("</main></html>\n", out);
}
