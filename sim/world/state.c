#include "sim/world/state.h"

#include "core/base/assert.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Verdicts --------------------------------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    int exit_code;
} verdicts[SIM_VERDICT_COUNT] = {
    [SIM_PASS] = {"pass", 0},
    [SIM_VACUOUS] = {"vacuous", 3},
    [SIM_STUCK] = {"stuck", 4},
    [SIM_FAIL] = {"fail", 1},
    [SIM_NONDETERMINISTIC] = {"nondeterministic", 5},
    [SIM_ABORTED] = {"aborted", 6},
};

const char *sim_verdict_name(enum sim_verdict_kind verdict)
{
    DFS_ASSERT((unsigned)verdict < SIM_VERDICT_COUNT);
    return verdicts[verdict].name;
}

int sim_verdict_exit_code(enum sim_verdict_kind verdict)
{
    DFS_ASSERT((unsigned)verdict < SIM_VERDICT_COUNT);
    return verdicts[verdict].exit_code;
}

void sim_run_verdict(struct sim_run *run, enum sim_verdict_kind verdict, const char *format, ...)
{
    char lines[2][SIM_REASON_BYTES];
    const bool goes_first = run->verdict == SIM_VACUOUS && verdict > SIM_VACUOUS; /* the first line names the cause */
    va_list arguments;

    if (verdict > run->verdict)
        run->verdict = verdict;
    memcpy(lines[goes_first], run->reason, sizeof run->reason);
    va_start(arguments, format);
    (void)vsnprintf(lines[!goes_first], sizeof lines[0], format, arguments);
    va_end(arguments);
    if (snprintf(run->reason, sizeof run->reason, "%s%s%s", lines[0], lines[0][0] != '\0' ? "\n" : "", lines[1]) < 0)
        run->reason[0] = '\0';
}

void sim_run_violation(struct sim_run *run, const char *checker, const struct sim_host *host, const char *format, ...)
{
    va_list arguments;

    /* The ledger of answers speaks for checkers too. */
    if (sim_scenario_without(run->scenario, checker) != NULL)
        return;
    run->verdict = run->verdict > SIM_FAIL ? run->verdict : SIM_FAIL;
    if (run->violations_count == SIM_VIOLATIONS_MAX) {
        run->violations_more++;
        return;
    }
    struct sim_violation *violation = &run->violations[run->violations_count++];

    violation->checker = checker;
    violation->at = sim_run_time(run);
    violation->before_zero = run->zero == DFS_NEVER;
    violation->line = run->line;
    if (host != NULL)
        (void)snprintf(violation->host, sizeof violation->host, "%s", sim_host_name(host));
    va_start(arguments, format);
    (void)vsnprintf(violation->message, sizeof violation->message, format, arguments);
    va_end(arguments);
}

bool sim_run_mark(const struct sim_run *run, unsigned mark, bool is_reached)
{
    DFS_ASSERT(mark < SIM_MARK_COUNT);
    run->marks[mark] += is_reached && run->zero != DFS_NEVER;
    return is_reached;
}

/* Times and hosts -------------------------------------------------------------------------------------------------- */

dfs_time_ns sim_run_time(const struct sim_run *run)
{
    return run->zero == DFS_NEVER ? 0 : sim_world_now(run->world) - run->zero;
}

struct sim_host *sim_run_host(const struct sim_run *run, uint32_t number)
{
    return sim_world_host_get(run->world, number);
}

uint32_t sim_run_host_number(const struct sim_run *run, const struct sim_host *host)
{
    const uint32_t index = sim_host_index(host);

    return index < sim_hosts_count(sim_scenario_hosts(run->scenario)) ? index : UINT32_MAX;
}
