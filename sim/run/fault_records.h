/* fault_records.h - what each fault that a scenario file names has really done. */
#ifndef DFS_SIM_RUN_FAULT_RECORDS_H
#define DFS_SIM_RUN_FAULT_RECORDS_H

#include "sim/world/state.h"

#include <jansson.h>

struct sim_fault_records;

/* The run's listeners own the result. */
struct sim_fault_records *sim_fault_records_new(struct sim_run *run);

/* Lists as unchecked the first fault that the end of the workload has cut short. */
void sim_fault_records_judge(struct sim_run *run);

/* The key "faults" of a result's "stats". The repetitions of a fault share one item. */
json_t *sim_fault_records_json(const struct sim_run *run);

#endif
