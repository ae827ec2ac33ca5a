/* exemption_counts.h - how many runs of a sweep used each exemption. */
#ifndef DFS_SIM_SEARCH_EXEMPTION_COUNTS_H
#define DFS_SIM_SEARCH_EXEMPTION_COUNTS_H

#include "sim/world/exemptions.h"

#include <stdint.h>
#include <stdio.h>

/* Zeros: no run yet. Owns its texts; release them with sim_exemption_counts_close(). */
struct sim_exemption_counts {
    uint64_t runs[SIM_EXEMPTION_COUNT];
    json_t *repeat[SIM_EXEMPTION_COUNT]; /* the command of the first such run */
};

void sim_exemption_counts_add(struct sim_exemption_counts *counts, const json_t *result, const char *repeat);
void sim_exemption_counts_close(struct sim_exemption_counts *counts);

/* One paragraph, with the most frequent first. Nothing if no run used one. */
void sim_exemption_counts_print(const struct sim_exemption_counts *counts, FILE *out);

/* All rows, also the unused ones. The caller owns the array. */
json_t *sim_exemption_counts_json(const struct sim_exemption_counts *counts);

#endif
