/*
 * figures.h - the figures on which the drills depend, and whether each is known or assumed.
 */
#ifndef DFS_SIM_DRILL_FIGURES_H
#define DFS_SIM_DRILL_FIGURES_H

#include "core/conf/json_doc.h"
#include "sim/drill/drill.h"
#include "sim/risk/estimate.h"

#define SIM_FIGURES_MAX 32

/* The texts are static, except `value`. */
struct sim_figure {
    const char *name;
    char value[96];
    const char *set_by; /* a key of the scenario, or an option */
    bool is_assumed;    /* neither the scenario nor the command line gives it */
};

struct sim_figures {
    struct sim_figure list[SIM_FIGURES_MAX];
    size_t count;
};

/* The options that were given. */
struct sim_figures_given {
    bool failures[SIM_UNIT_KINDS];
    bool replace;
    bool replace_control;
    bool sector_errors;
    bool restart;
};

/* Gives the scenario a link speed if it has none, because unlimited links would flatter the repair. */
void sim_figures_complete(struct sim_scenario *scenario);

/* `doc` is the scenario's file. */
void sim_figures_list(const struct sim_scenario *scenario, const struct dfs_json_doc *doc,
                      const struct sim_drill_options *drill, const struct sim_risk_options *risk,
                      const struct sim_figures_given *given, struct sim_figures *ret_figures);

#endif
