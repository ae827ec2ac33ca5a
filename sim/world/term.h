/* term.h - the terms that metadata servers write to the log, as the simulator reads them. */
#ifndef DFS_SIM_WORLD_TERM_H
#define DFS_SIM_WORLD_TERM_H

#include "core/meta/journal/lead.h"
#include "net_sim/world.h"

/* All zeros if the record is empty. */
struct meta_r_term sim_term_of(struct dfs_log_record record);

/* Whether the log has done a claim that begins or releases a term, and does not merely change the in-sync set. */
bool sim_term_changes_hands(const struct sim_log_event *event);

#endif
