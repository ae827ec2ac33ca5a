/*
 * exemptions.h - the named cases in which a checker looks away, and which of them a run has used.
 *
 * exemptions.def has the rows. A result lists those that its run used, and a sweep counts the runs for each.
 */
#ifndef DFS_SIM_WORLD_EXEMPTIONS_H
#define DFS_SIM_WORLD_EXEMPTIONS_H

#include <jansson.h>

struct sim_run;

enum sim_exemption {
#define X(NAME, name, reason) SIM_EXEMPT_##NAME,
#define STOPS X
#include "sim/world/exemptions.def"
#undef STOPS
#undef X
    SIM_EXEMPTION_COUNT
};

const char *sim_exemption_name(enum sim_exemption exemption);
const char *sim_exemption_reason(enum sim_exemption exemption);

/* Returns `applies`, and if it is true records that the run has used the exemption. Where a check is cheap, ask only
 * after it has failed, so that a use means a violation that was not reported. */
bool sim_exempt(const struct sim_run *run, enum sim_exemption exemption, bool applies);
#define SIM_EXEMPT(run, NAME, applies) sim_exempt(run, SIM_EXEMPT_##NAME, applies)

/* Lists each used exemption that has ended a check as unchecked. */
void sim_exemptions_list_stopped(struct sim_run *run);

/* The names of those that the run has used, in the order of the table. The caller owns the array. */
json_t *sim_exemptions_json(const struct sim_run *run);

#endif
