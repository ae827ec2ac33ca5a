#include "sim/workload/successes.h"

#include "sim/model/service.h"

#include <stdio.h>

void sim_successes_add(struct sim_successes *successes, const struct sim_operation *operation, bool must_succeed)
{
    struct sim_kind_answers *kind = &successes->of[operation->kind];
    const bool succeeded = sim_operation_outcome(operation) == SIM_OUTCOME_SUCCESS;

    kind->succeeded += succeeded;
    if (succeeded || !must_succeed)
        return;
    kind->by_status[operation->status]++;
    kind->of_steps += operation->step != UINT32_MAX;
    kind->of_mixes += operation->step == UINT32_MAX;
}

/* Of fewer random operations, all may fail by chance. */
#define MIX_ANSWERS_MIN 10

/* Tells whether an expectation is about all operations of this kind. */
static bool is_kind_expected(const struct sim_scenario *scenario, unsigned kind)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_OPERATIONS &&
            sim_operation_includes((unsigned)scenario->expects[i].operations, kind))
            return true;
    }
    return false;
}

static void say_none_succeeded(struct sim_run *run, const struct sim_kind_answers *kind, const char *name)
{
    char causes[256] = "";
    size_t at = 0;

    for (unsigned status = 0; status < DFS_STATUS_COUNT && at < sizeof causes; status++) {
        if (kind->by_status[status] > 0)
            at +=
                (size_t)snprintf(causes + at, sizeof causes - at, "%s%llu %s", at > 0 ? ", " : "",
                                 (unsigned long long)kind->by_status[status], dfs_status_name((enum dfs_status)status));
    }
    SIM_NOTHING(run, SIM_OF_WORKLOAD, name,
                "no %s succeeded: %s. If this is intended, add the expectation "
                "{\"operations\": \"%s\", \"succeed\": 0}",
                name, causes, name);
}

void sim_successes_judge(const struct sim_successes *successes, struct sim_run *run)
{
    for (unsigned i = 0; i < SIM_OP_COUNT; i++) {
        const struct sim_kind_answers *kind = &successes->of[i];

        if (kind->succeeded == 0 && (kind->of_steps > 0 || kind->of_mixes >= MIX_ANSWERS_MIN) &&
            !is_kind_expected(run->scenario, i))
            say_none_succeeded(run, kind, sim_operation_name((enum sim_operation_kind)i));
    }
}
