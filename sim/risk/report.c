#include "sim/risk/report.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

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
    if (sample->levels[SIM_LEVEL_CODED].blocks > 0)
        (void)fprintf(out, "  coded        %.0f%% of the data; four shards count as the last replica\n",
                      100 * sample->levels[SIM_LEVEL_CODED].data_bytes / (double)sample->data_bytes);
    if (sample->stretch > 1)
        (void)fprintf(out,
                      "  simulated    %" PRIu64
                      " blocks as a sample; the measured repair times are scaled up by a factor of %.4g\n",
                      sample->blocks, sample->time_stretch);
}

static void print_part(FILE *out, const char *label, const struct sim_risk_estimate *estimate, enum sim_risk_part part,
                       const char *what)
{
    const struct sim_risk_causes *causes = &estimate->causes[part];
    const double losses = estimate->parts[part].mean;

    (void)fprintf(out, "  %-12s %-8s %s\n", label, chance_words(losses).text, what);
    for (uint32_t i = 0; i < causes->count && causes->list[i].losses >= SHARE_LEAST * losses; i++)
        (void)fprintf(out, "%26s%.0f%%: failure of %s\n", "", 100 * causes->list[i].losses / losses,
                      cause_words(&causes->list[i]).text);
}

void sim_risk_print_causes(FILE *out, const struct sim_risk_estimate *estimate)
{
    const struct words least = chance_words(estimate->total.least);
    const struct words most = chance_words(estimate->total.most);

    (void)fprintf(out, "the chance of losing data in a year is %s at the assumed failure rates\n",
                  chance_words(estimate->total.mean).text);
    if (strcmp(least.text, most.text) != 0)
        (void)fprintf(out, "  precision    %s to %s (95%% interval of the simulation, if those rates are exact)\n",
                      least.text, most.text);
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        if (estimate->never_fails[kind])
            (void)fprintf(out, "  left out     %ss are assumed never to fail; see --%s-failures\n", sim_unit_name(kind),
                          sim_unit_name(kind));
    }
    print_part(out, "causes", estimate, SIM_RISK_FAILURES, "failures destroy all replicas of a block");
    print_part(out, "", estimate, SIM_RISK_SECTORS, "a repair finds an unreadable sector in the last replica");
    (void)fprintf(out, "  %-12s %-8s the metadata is lost (%u metadata server%s)\n", "",
                  chance_words(estimate->parts[SIM_RISK_METADATA].mean).text, estimate->metadata_servers,
                  estimate->metadata_servers == 1 ? "" : "s");
}

static void print_estimate(FILE *out, const struct sim_risk_estimate *estimate)
{
    const char *label = "repair";

    (void)fprintf(out, "%s: ", estimate->name.text);
    sim_risk_print_causes(out, estimate);
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        if (estimate->repair_s[kind] <= 0)
            continue;
        (void)fprintf(out, "  %-12s %s after a %s fails\n", label, time_words(estimate->repair_s[kind]).text,
                      sim_unit_name(kind));
        label = "";
    }
    print_cluster(out, estimate);
}

static void print_comparison(FILE *out, const char *label, const struct sim_risk_report *report,
                             struct sim_risk_losses first, struct sim_risk_losses second)
{
    const bool is_first_safer = first.mean < second.mean;
    const struct sim_risk_losses safer = is_first_safer ? first : second;
    const struct sim_risk_losses other = is_first_safer ? second : first;
    const char *safer_name = report->estimates[is_first_safer ? 0 : 1].name.text;
    const char *other_name = report->estimates[is_first_safer ? 1 : 0].name.text;

    if (safer.most >= other.least)
        (void)fprintf(out, "%s: the intervals overlap, so neither cluster is clearly safer.\n", label);
    else if (other.mean < safer.mean * (1 + SHARE_LEAST))
        (void)fprintf(out, "%s: both clusters lose data about equally often.\n", label);
    else if (safer.mean > 0)
        (void)fprintf(out, "%s: %s loses data %.3g times as often as %s.\n", label, other_name, other.mean / safer.mean,
                      safer_name);
    else
        (void)fprintf(out, "%s: %s is safer.\n", label, safer_name);
}

void sim_risk_print(FILE *out, const struct sim_risk_report *report)
{
    const struct sim_risk_options *options = report->options;

    for (size_t i = 0; i < report->count; i++) {
        print_estimate(out, &report->estimates[i]);
        if (options->failures[SIM_UNIT_ZONE] > 0 && report->estimates[i].units[SIM_UNIT_ZONE] == 1)
            (void)fprintf(out, "  note         all data servers are in one zone, so a zone failure loses all data; "
                               "see \"zones\" in \"cluster\"\n");
        if (report->estimates[i].replication == 1)
            (void)fprintf(out, "  note         with one replica, any unreadable sector loses data; "
                               "that is not included, because it needs no repair\n");
    }
    if (report->count == 2) {
        print_comparison(out, "In total", report, report->estimates[0].total, report->estimates[1].total);
        print_comparison(out, "Apart from the metadata", report, report->estimates[0].blocks,
                         report->estimates[1].blocks);
    }
    (void)fprintf(out,
                  "Assumptions:\n"
                  "  Each year, %g%% of disks, %g%% of hosts and %g%% of zones fail permanently and independently.\n"
                  "  If a repair needs the failed disks, they are replaced after %s.\n"
                  "  Disks have %g unreadable sectors per bit read (assumed; see --sector-errors).\n"
                  "  Each metadata server has one disk. A failed control host is replaced after %s\n"
                  "  (assumed; see --replace-control).\n"
                  "  Losing the metadata loses all files. With a backup it is as likely, but loses only the changes\n"
                  "  since that backup.\n"
                  "  Not included: client load, bugs and operator errors.\n",
                  100 * options->failures[SIM_UNIT_DISK], 100 * options->failures[SIM_UNIT_HOST],
                  100 * options->failures[SIM_UNIT_ZONE], time_words(options->replace_s).text, options->sector_errors,
                  time_words(options->replace_control_s).text);
}

/* JSON ------------------------------------------------------------------------------------------------------------- */

static json_t *by_kind(const double values[SIM_UNIT_KINDS])
{
    return json_pack("{s:f, s:f, s:f}", "disk", values[SIM_UNIT_DISK], "host", values[SIM_UNIT_HOST], "zone",
                     values[SIM_UNIT_ZONE]);
}

static json_t *losses_json(struct sim_risk_losses losses)
{
    return json_pack("{s:f, s:[f, f], s:f, s:[f, f]}", "chance", sim_risk_chance(losses.mean), "chance_interval",
                     sim_risk_chance(losses.least), sim_risk_chance(losses.most), "losses", losses.mean,
                     "losses_interval", losses.least, losses.most);
}

static json_t *part_json(const struct sim_risk_estimate *estimate, enum sim_risk_part part)
{
    json_t *json = losses_json(estimate->parts[part]);
    json_t *causes = json_array();

    for (uint32_t i = 0; i < estimate->causes[part].count; i++) {
        const struct sim_risk_cause *cause = &estimate->causes[part].list[i];

        (void)json_array_append_new(causes, json_pack("{s:i, s:i, s:i, s:f}", "disks", cause->failures[SIM_UNIT_DISK],
                                                      "hosts", cause->failures[SIM_UNIT_HOST], "zones",
                                                      cause->failures[SIM_UNIT_ZONE], "losses", cause->losses));
    }
    (void)json_object_set_new(json, "causes", causes);
    return json;
}

/* The figures at the top level are those of failures alone, as in earlier releases. */
json_t *sim_risk_estimate_json(const struct sim_risk_estimate *estimate)
{
    json_t *json = json_pack("{s:s}", "name", estimate->name.text);

    (void)json_object_update_new(json, part_json(estimate, SIM_RISK_FAILURES));
    (void)json_object_update_new(
        json, json_pack("{s:o, s:o, s:o, s:o, s:I, s:I}", "sectors", part_json(estimate, SIM_RISK_SECTORS), "metadata",
                        losses_json(estimate->parts[SIM_RISK_METADATA]), "total", losses_json(estimate->total),
                        "repair_s", by_kind(estimate->repair_s), "blocks", (json_int_t)estimate->sample.real_blocks,
                        "simulated_blocks", (json_int_t)estimate->sample.blocks));
    return json;
}

json_t *sim_risk_json(const struct sim_risk_report *report)
{
    json_t *clusters = json_array();

    for (size_t i = 0; i < report->count; i++)
        (void)json_array_append_new(clusters, sim_risk_estimate_json(&report->estimates[i]));
    return json_pack("{s:o, s:f, s:f, s:f, s:o}", "failures", by_kind(report->options->failures), "replace_s",
                     report->options->replace_s, "replace_control_s", report->options->replace_control_s,
                     "sector_errors", report->options->sector_errors, "clusters", clusters);
}
