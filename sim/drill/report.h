/*
 * report.h - the results of all drills as text, as JSON and as an HTML page.
 */
#ifndef DFS_SIM_DRILL_REPORT_H
#define DFS_SIM_DRILL_REPORT_H

#include "sim/drill/figures.h"
#include "sim/risk/report.h"

struct sim_drill_report {
    struct dfs_quoted file;
    const struct sim_drill_plan *plan;
    struct sim_drill_result results[SIM_DRILL_KINDS];
    struct sim_figures figures;
    struct sim_risk_report risk; /* count 0: there is no estimate, because of `risk_why` */
    struct dfs_why risk_why;
};

enum sim_drill_verdict { SIM_DRILL_SKIPPED, SIM_DRILL_PASS, SIM_DRILL_NOT_JUDGED, SIM_DRILL_FAIL };

enum sim_drill_verdict sim_drill_verdict(const struct sim_drill_result *result);

/* The worst of all. Without an estimate of the risk, it is at best NOT_JUDGED. */
enum sim_drill_verdict sim_drill_report_verdict(const struct sim_drill_report *report);

void sim_drill_print(FILE *out, const struct sim_drill_report *report);

/* A new reference. */
json_t *sim_drill_json(const struct sim_drill_report *report);

/* The caller checks the stream for errors. */
void sim_drill_page(FILE *out, const struct sim_drill_report *report);

#endif
