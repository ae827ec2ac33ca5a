#include "sim/risk/report.h"

#include <inttypes.h>
#include <math.h>

/* Causes with a smaller share are not printed. */
#define SHARE_LEAST 0.01

struct words {
    char text[96];
};

static struct words chance_words(double losses)
{
    const double chance = sim_risk_chance(losses);
    struct words words;

    if (chance >= 0.001 || chance == 0)
        (void)snprintf(words.text, sizeof words.text, "%.3g%%", chance * 100);
    else
        (void)snprintf(words.text, sizeof words.text, "%.1e", chance);
    return words;
}

static struct words time_words(double seconds)
{
    struct words words;

    if (seconds < 120)
        (void)snprintf(words.text, sizeof words.text, "%.0f s", seconds);
    else if (seconds < 7200)
        (void)snprintf(words.text, sizeof words.text, "%.0f min", seconds / 60);
    else
        (void)snprintf(words.text, sizeof words.text, "%.1f h", seconds / 3600);
    return words;
}

/* "2 disks and 1 host" */
static struct words cause_words(const struct sim_risk_cause *cause)
{
    struct words words = {""};
    size_t at = 0;

    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        const unsigned count = cause->failures[kind];

        if (count > 0)
            at += (size_t)snprintf(words.text + at, sizeof words.text - at, "%s%u %s%s", at > 0 ? " and " : "", count,
                                   sim_unit_name(kind), count == 1 ? "" : "s");
    }
    return words;
}

static void print_cluster(FILE *out, const struct sim_risk_estimate *estimate)
{
    const struct sim_sample *sample = &estimate->sample;
    const bool is_large = sample->data_bytes >= UINT64_C(1000000000000);

    (void)fprintf(out, "  cluster      %u disks on %u hosts, replication %u, %.4g %s in %" PRIu64 " blocks\n",
                  estimate->units[SIM_UNIT_DISK], estimate->units[SIM_UNIT_HOST], estimate->replication,
                  (double)sample->data_bytes / (is_large ? 1e12 : 1e9), is_large ? "TB" : "GB", sample->real_blocks);
    if (sample->stretch > 1)
        (void)fprintf(out,
                      "  simulated    %" PRIu64
                      " blocks as a sample; the measured repair times are scaled up by a factor of %.4g\n",
                      sample->blocks, sample->stretch);
}

static void print_estimate(FILE *out, const struct sim_risk_estimate *estimate)
{
    const char *label = "causes";

    (void)fprintf(out, "%s: the chance of losing data in a year is %s (95%% interval: %s to %s)\n", estimate->name.text,
                  chance_words(estimate->losses).text, chance_words(estimate->losses_least).text,
                  chance_words(estimate->losses_most).text);
    for (uint32_t i = 0; i < estimate->causes_count && estimate->causes[i].losses >= SHARE_LEAST * estimate->losses;
         i++, label = "")
        (void)fprintf(out, "  %-12s %.0f%%: failure of %s\n", label,
                      100 * estimate->causes[i].losses / estimate->losses, cause_words(&estimate->causes[i]).text);
    label = "repair";
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        if (estimate->repair_s[kind] <= 0)
            continue;
        (void)fprintf(out, "  %-12s %s after a %s fails\n", label, time_words(estimate->repair_s[kind]).text,
                      sim_unit_name(kind));
        label = "";
    }
    print_cluster(out, estimate);
}

static void print_comparison(FILE *out, const struct sim_risk_estimate *a, const struct sim_risk_estimate *b)
{
    const struct sim_risk_estimate *safer = a->losses < b->losses ? a : b;
    const struct sim_risk_estimate *other = safer == a ? b : a;

    if (safer->losses_most >= other->losses_least)
        (void)fprintf(out, "The intervals overlap, so neither cluster is clearly safer.\n");
    else if (safer->losses > 0)
        (void)fprintf(out, "%s loses data %.3g times as often as %s.\n", other->name.text,
                      other->losses / safer->losses, safer->name.text);
    else
        (void)fprintf(out, "%s is safer.\n", safer->name.text);
}

void sim_risk_print(FILE *out, const struct sim_risk_report *report)
{
    const struct sim_risk_options *options = report->options;

    for (size_t i = 0; i < report->count; i++) {
        print_estimate(out, &report->estimates[i]);
        if (options->failures[SIM_UNIT_ZONE] > 0 && report->estimates[i].units[SIM_UNIT_ZONE] == 1)
            (void)fprintf(out, "  note         all data servers are in one zone, so a zone failure loses all data; "
                               "see \"zones\" in \"cluster\"\n");
    }
    if (report->count == 2)
        print_comparison(out, &report->estimates[0], &report->estimates[1]);
    (void)fprintf(out,
                  "Assumptions:\n"
                  "  Each year, %g%% of disks, %g%% of hosts and %g%% of zones fail permanently and independently.\n"
                  "  If a repair needs the failed disks, they are replaced after %s.\n"
                  "  Not included: client load, unreadable sectors, loss of metadata, bugs and operator errors.\n",
                  100 * options->failures[SIM_UNIT_DISK], 100 * options->failures[SIM_UNIT_HOST],
                  100 * options->failures[SIM_UNIT_ZONE], time_words(options->replace_s).text);
}

/* JSON ------------------------------------------------------------------------------------------------------------- */

static json_t *by_kind(const double values[SIM_UNIT_KINDS])
{
    return json_pack("{s:f, s:f, s:f}", "disk", values[SIM_UNIT_DISK], "host", values[SIM_UNIT_HOST], "zone",
                     values[SIM_UNIT_ZONE]);
}

static json_t *estimate_json(const struct sim_risk_estimate *estimate)
{
    json_t *causes = json_array();

    for (uint32_t i = 0; i < estimate->causes_count; i++) {
        const struct sim_risk_cause *cause = &estimate->causes[i];

        (void)json_array_append_new(causes, json_pack("{s:i, s:i, s:i, s:f}", "disks", cause->failures[SIM_UNIT_DISK],
                                                      "hosts", cause->failures[SIM_UNIT_HOST], "zones",
                                                      cause->failures[SIM_UNIT_ZONE], "losses", cause->losses));
    }
    return json_pack("{s:s, s:f, s:[f, f], s:f, s:[f, f], s:o, s:o, s:I, s:I}", "name", estimate->name.text, "chance",
                     sim_risk_chance(estimate->losses), "chance_interval", sim_risk_chance(estimate->losses_least),
                     sim_risk_chance(estimate->losses_most), "losses", estimate->losses, "losses_interval",
                     estimate->losses_least, estimate->losses_most, "causes", causes, "repair_s",
                     by_kind(estimate->repair_s), "blocks", (json_int_t)estimate->sample.real_blocks,
                     "simulated_blocks", (json_int_t)estimate->sample.blocks);
}

json_t *sim_risk_json(const struct sim_risk_report *report)
{
    json_t *clusters = json_array();

    for (size_t i = 0; i < report->count; i++)
        (void)json_array_append_new(clusters, estimate_json(&report->estimates[i]));
    return json_pack("{s:o, s:f, s:o}", "failures", by_kind(report->options->failures), "replace_s",
                     report->options->replace_s, "clusters", clusters);
}
