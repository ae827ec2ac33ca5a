/* The expectations about all operations of a kind. The simulator and real clusters judge them in the same way. */
#include "sim/run/expect.h"

#include "net_sim/prf.h"

#include <stdio.h>
#include <string.h>

static bool has_client(const struct sim_host_refs *clients, uint32_t client)
{
    for (uint32_t i = 0; i < clients->count; i++) {
        if (clients->refs[i].kind != SIM_HOST_CLIENT || clients->refs[i].index == client)
            return true;
    }
    return clients->count == 0;
}

bool sim_expect_is_about(const struct sim_expect *expect, const struct sim_operation *operation, dfs_time_ns asked_at)
{
    return expect->kind == SIM_EXPECT_OPERATIONS && !operation->audit &&
           sim_operation_includes((unsigned)expect->operations, operation->kind) &&
           asked_at >= (dfs_time_ns)expect->from_ns && asked_at <= (dfs_time_ns)expect->to_ns &&
           has_client(&expect->clients, operation->client);
}

dfs_duration_ns sim_expect_within(const struct sim_expect *expect)
{
    return expect->within_seen ? (dfs_duration_ns)expect->within_ns : DFS_NEVER;
}

/* Adds "12 late" to a list that begins with a colon. Returns the new length. */
static size_t add_cause(char *text, size_t at, size_t room, uint64_t count, const char *cause)
{
    if (count == 0 || at >= room)
        return at;
    return at +
           (size_t)snprintf(text + at, room - at, "%s%llu %s", at > 0 ? ", " : ": ", (unsigned long long)count, cause);
}

static void name_causes(const struct sim_service *service, char *text, size_t room)
{
    uint64_t running = service->judged - service->succeeded - service->late;
    size_t at = add_cause(text, 0, room, service->late, "late");

    for (unsigned status = 0; status < DFS_STATUS_COUNT; status++) {
        at = add_cause(text, at, room, service->failed[status], dfs_status_name((enum dfs_status)status));
        running -= service->failed[status];
    }
    (void)add_cause(text, at, room, running, "unanswered");
}

static bool has_long_gap(const struct sim_expect *expect, const struct sim_service *service)
{
    return expect->longest_gap_seen && service->gap > (dfs_duration_ns)expect->longest_gap_ns;
}

dfs_time_ns sim_expect_unserved_at(const struct sim_expect *expect, const struct sim_service *service)
{
    if (has_long_gap(expect, service))
        return service->gap_from;
    return service->has_missed ? service->first_missed_at : DFS_NEVER;
}

static bool judge(const struct sim_expect *expect, const struct sim_service *service, char *text, size_t room)
{
    const char *kind = sim_operation_noun((unsigned)expect->operations);
    const bool has_share = expect->succeed_seen || expect->within_seen || expect->in_time || !expect->longest_gap_seen;
    const sim_u128 wanted = (sim_u128)service->judged * (uint64_t)expect->succeed_ppb;
    char causes[256] = "";
    const char *kinds = expect->operations == SIM_OP_ALL ? "operations" : kind;
    char within[64] = "";

    if (has_long_gap(expect, service)) {
        (void)snprintf(text, room, "no %s succeeded from %.3f s to %.3f s", kind, (double)service->gap_from / 1e9,
                       (double)(service->gap_from + service->gap) / 1e9);
        return false;
    }
    if (!has_share) {
        (void)snprintf(text, room, "at most %.3f s without a successful %s; the slowest took %.3f s",
                       (double)service->gap / 1e9, kind, (double)service->longest_wait / 1e9);
        return true;
    }
    if (expect->within_seen)
        (void)snprintf(within, sizeof within, " within %.3f s", (double)expect->within_ns / 1e9);
    if (expect->in_time)
        (void)snprintf(within + strlen(within), sizeof within - strlen(within), " in time");
    if ((sim_u128)service->succeeded * DFS_SHARE_ONE >= wanted) {
        char gap[64] = "";

        if (expect->longest_gap_seen)
            (void)snprintf(gap, sizeof gap, "; at most %.3f s without a success", (double)service->gap / 1e9);
        (void)snprintf(text, room, "%llu of %llu %s succeeded%s%s", (unsigned long long)service->succeeded,
                       (unsigned long long)service->judged, kinds, within, gap);
        return true;
    }
    name_causes(service, causes, sizeof causes);
    (void)snprintf(text, room, "%llu of %llu %s succeeded%s, but %g %% were expected%s",
                   (unsigned long long)service->succeeded, (unsigned long long)service->judged, kinds, within,
                   (double)expect->succeed_ppb / 1e7, causes);
    return false;
}

bool sim_expect_served(const struct sim_expect *expect, const struct sim_service *service, char *text, size_t room)
{
    const bool ok = judge(expect, service, text, room);
    const size_t at = strlen(text);

    if (service->refused > 0)
        (void)snprintf(text + at, room - at, "; not counted: %llu refused with a correct error",
                       (unsigned long long)service->refused);
    return ok;
}

void sim_expect_operations_vacuity(const struct sim_expect *expect, const struct sim_service *service, int64_t duration,
                                   char *text, size_t room)
{
    const int64_t to = expect->to_ns < duration ? expect->to_ns : duration;
    const bool may_all_fail = expect->succeed_seen && expect->succeed_ppb == 0 && !expect->longest_gap_seen;

    if (service->asked == 0)
        (void)snprintf(text, room, "no %s was issued between \"from\" and \"to\"",
                       sim_operation_noun((unsigned)expect->operations));
    else if (service->judged == 0 && !may_all_fail)
        (void)snprintf(text, room,
                       "all %llu operations were correctly refused, as for a missing file, so none counts as a "
                       "success or a failure",
                       (unsigned long long)service->asked);
    else if (expect->longest_gap_seen && expect->longest_gap_ns >= to - expect->from_ns)
        (void)snprintf(text, room,
                       "\"longest_gap\" is at least as long as the whole time window between \"from\" and \"to\"");
}
