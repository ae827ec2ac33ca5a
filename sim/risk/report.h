/*
 * report.h - the estimates for one or two clusters as text, as JSON and as an HTML page.
 */
#ifndef DFS_SIM_RISK_REPORT_H
#define DFS_SIM_RISK_REPORT_H

#include "sim/risk/estimate.h"

#include <jansson.h>
#include <stdio.h>

struct sim_risk_report {
    const struct sim_risk_options *options;
    struct sim_risk_estimate estimates[2];
    size_t count;
};

void sim_risk_print(FILE *out, const struct sim_risk_report *report);

/* The total and its causes, beginning in the middle of a sentence. */
void sim_risk_print_causes(FILE *out, const struct sim_risk_estimate *estimate);

/* Both return a new reference. */
json_t *sim_risk_json(const struct sim_risk_report *report);
json_t *sim_risk_estimate_json(const struct sim_risk_estimate *estimate);

/* The text, and a plot of the chance against the failure rate of disks. The caller checks the stream for errors. */
void sim_risk_page(FILE *out, const struct sim_risk_report *report);

#endif
