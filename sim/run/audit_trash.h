/* audit_trash.h - reads the versions in the trash at the end of a run. The ledger judges their bytes. */
#ifndef DFS_SIM_RUN_AUDIT_TRASH_H
#define DFS_SIM_RUN_AUDIT_TRASH_H

#include "sim/run/run.h"

/* `client` and the metadata server have no fault. Each version whose replicas are within reach must be readable. */
void sim_audit_trash_read(struct sim_run *run, uint32_t client);

#endif
