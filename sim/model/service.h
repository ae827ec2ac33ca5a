/*
 * service.h - how well clients were served: which share of their operations succeeded in time, and for how long none
 * did.
 *
 * An answer that is right is no failure: NOT_FOUND where no file stands, or the refusal of a bad token. Such operations
 * are not judged, nor are those whose client went down.
 */
#ifndef DFS_SIM_MODEL_SERVICE_H
#define DFS_SIM_MODEL_SERVICE_H

#include "sim/model/ledger.h"

enum sim_outcome {
    SIM_OUTCOME_SUCCESS,
    SIM_OUTCOME_REFUSED, /* rightly */
    SIM_OUTCOME_FAILURE,
    SIM_OUTCOME_LOST /* the client went down */
};

/* Call it when the operation was just answered or lost: later, its path may have changed. */
enum sim_outcome sim_operation_outcome(const struct sim_operation *operation);

/* Zeroed, nothing was asked. Times are those of the caller. */
struct sim_service {
    uint64_t asked;
    uint64_t judged;  /* of them */
    uint64_t refused; /* correctly, and therefore not judged */
    uint64_t succeeded;
    uint64_t late; /* succeeded, but not within the time */
    uint64_t failed[DFS_STATUS_COUNT];
    bool has_missed;              /* an operation failed or was late, */
    dfs_time_ns first_missed_at;  /* and the earliest of them was issued at this time */
    dfs_duration_ns longest_wait; /* of one counted operation, which other clients' successes may hide from `gap` */
    /* the longest time without a success while somebody wanted one */
    dfs_time_ns gap_from;
    dfs_duration_ns gap;
    /* the present one */
    uint64_t running;
    bool is_waited_for; /* somebody wants a success since: */
    bool has_failed;    /* since then */
    dfs_time_ns since;
    dfs_time_ns last; /* time of the last failure */
};

void sim_service_asked(struct sim_service *service, dfs_time_ns now);
/* `within` is the longest time that is no failure. */
void sim_service_answered(struct sim_service *service, const struct sim_operation *operation, dfs_duration_ns within,
                          dfs_time_ns now);

/* Call it once after the last answer. Operations that still run are failures, and wait until now. */
void sim_service_end(struct sim_service *service, dfs_time_ns now);

#endif
