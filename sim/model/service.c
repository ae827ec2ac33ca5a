#include "sim/model/service.h"

/* Tells whether no file had to be where the operation looked for one. */
static bool is_absent(const struct sim_operation *operation)
{
    const bool is_of_newest =
        operation->kind != SIM_OP_RESTORE && operation->kind != SIM_OP_PURGE && operation->wanted_version == 0;

    if (operation->path == NULL || !is_of_newest)
        return true;
    return !operation->path->is_rolled_back && (!operation->floor_present || !sim_path_must_exist(operation->path));
}

/* Tells whether the status is the right answer to a request that does not fit the folders, files and links that are there. The
 * checker `tree` reports a wrong one. */
static bool is_refused_by_names(const struct sim_operation *operation)
{
    switch ((int)operation->status) {
    case DFS_NOT_A_FOLDER:
    case DFS_IS_A_FOLDER:
    case DFS_NOT_EMPTY:
    case DFS_NO_XATTR:
    case DFS_READ_ONLY:
        return true;
    case DFS_EXISTS:
        return operation->if_absent || operation->kind == SIM_OP_RESTORE || operation->kind == SIM_OP_MKDIR ||
               operation->kind == SIM_OP_LINK || operation->kind == SIM_OP_HARD_LINK ||
               operation->kind == SIM_OP_XATTR || operation->kind == SIM_OP_SNAPSHOT;
    case DFS_DENIED:
    case DFS_PRECONDITION_FAILED:
        return sim_operation_is_s3(operation->kind);
    case DFS_BAD_REQUEST:
        return operation->kind == SIM_OP_RENAME || operation->kind == SIM_OP_EXCHANGE; /* a folder into itself */
    default:
        return false;
    }
}

enum sim_outcome sim_operation_outcome(const struct sim_operation *operation)
{
    if (operation->lost)
        return SIM_OUTCOME_LOST;
    if (operation->status == DFS_OK || (operation->kind == SIM_OP_ABORT_PUT && operation->status == DFS_ABORTED))
        return SIM_OUTCOME_SUCCESS;
    if (operation->token != SIM_TOKEN_GOOD || (operation->status == DFS_NOT_FOUND && is_absent(operation)) ||
        is_refused_by_names(operation))
        return SIM_OUTCOME_REFUSED;
    return SIM_OUTCOME_FAILURE;
}

static void gap_end(struct sim_service *service, dfs_time_ns now)
{
    if (service->is_waited_for && now - service->since > service->gap) {
        service->gap = now - service->since;
        service->gap_from = service->since;
    }
    service->is_waited_for = service->running > 0;
    service->has_failed = false;
    service->since = now;
}

void sim_service_asked(struct sim_service *service, dfs_time_ns now)
{
    if (!service->is_waited_for) {
        service->is_waited_for = true;
        service->since = now;
    }
    service->running++;
    service->asked++;
    service->judged++;
}

static void note_miss(struct sim_service *service, const struct sim_operation *operation, dfs_time_ns now)
{
    const dfs_time_ns asked_at = now - (operation->answered_at - operation->asked_at);

    if (!service->has_missed || asked_at < service->first_missed_at)
        service->first_missed_at = asked_at;
    service->has_missed = true;
}

void sim_service_answered(struct sim_service *service, const struct sim_operation *operation, dfs_duration_ns within,
                          dfs_time_ns now)
{
    const bool is_late = operation->answered_at - operation->asked_at > within;
    enum sim_outcome outcome = sim_operation_outcome(operation);

    if (outcome == SIM_OUTCOME_REFUSED && is_late) /* a correct error is due in time too */
        outcome = SIM_OUTCOME_SUCCESS;
    service->running--;
    service->refused += outcome == SIM_OUTCOME_REFUSED;
    if (outcome == SIM_OUTCOME_SUCCESS || outcome == SIM_OUTCOME_FAILURE)
        service->longest_wait = dfs_time_max(service->longest_wait, operation->answered_at - operation->asked_at);
    switch (outcome) {
    case SIM_OUTCOME_SUCCESS:
        service->succeeded += !is_late;
        service->late += is_late;
        if (is_late)
            note_miss(service, operation, now);
        gap_end(service, now);
        break;
    case SIM_OUTCOME_FAILURE:
        service->failed[operation->status]++;
        note_miss(service, operation, now);
        service->has_failed = true;
        service->last = now;
        break;
    case SIM_OUTCOME_REFUSED:
    case SIM_OUTCOME_LOST:
        service->judged--;
        /* Nobody else waits: it is as if it had not been asked. */
        service->is_waited_for = service->running > 0 || service->has_failed;
        break;
    }
}

void sim_service_end(struct sim_service *service, dfs_time_ns now)
{
    const dfs_time_ns until = service->running > 0 ? now : service->last;

    if (service->running > 0 || service->has_failed)
        gap_end(service, until);
}
